#!/usr/bin/python3
"""The console in the folders of a team's members, with passkeys in software. TAP."""
import json
import re
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
from harness.consoles import ok, play, pleiad, start  # noqa: E402
from harness.console_user import Administrator, must, until  # noqa: E402
from harness.passkeys import Passkey  # noqa: E402


def ask(a, *words):
    """Starts a command that waits at the console, and returns it with its request's id."""
    Path('token').write_text(a.console.token)
    command = start(*words, '--to', a.console.url, '--to-token', 'token',
                    stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    seen = ''
    for line in command.stderr:
        seen += line
        if line.startswith('Approve at'):
            return command, re.search('[0-9a-f]{64}', line)[0]
    raise RuntimeError(f'{words}: {seen}')


def ends(command, name, status=0, text=''):
    output = ''.join(command.communicate(timeout=120))
    ok(command.returncode == status and text in output, name, output)


def roster():
    return json.loads(must('team', 'show', '--json'))['roster']


def members():
    return {member['name'] for member in roster()['members']}


def counts(record):
    return record['summary']['needed'], record['summary']['missing']


def signed(*words):
    must(*words, '--sign-with', 'bob/identity.pem', '--sign-with', 'cy/identity.pem')


def reads(folder, key):
    return pleiad('policy', 'render', '--key', key, '--dir', folder).returncode == 0


def check_auditors():
    must('team', 'add', 'console=server/identity.pem.pub', '--group', 'auditors')
    must('policy', 'new', 'signing', '--client', 'ann', '--out', 'signing.json')
    for name, options in ('default', []), ('drafted', ['--policy', 'signing.json']):
        must('key', 'create', '--type', 'ed25519', '--name', name, *options)
        ok(reads('server', name) and not reads('dee', name), f'of the users, only auditors read a {name} policy')
        used = pleiad('sign', '--key', name, '--dir', 'server', '--json', 'signing.json')
        ok('DENIED' in used.stderr, 'and they cannot use the key', used.stderr)
    for option in '--auditor', '--client':
        ok(must('policy', 'new', 'signing', option, 'auditors').count('"group": "auditors"') == 1,
           f'{option} can still name that group')
    ok(not reads('server', 'release'), 'older keys do not name it')
    must('key', 'allow', '--all', '--yes', '--to', 'auditors', '--op', 'describe,list,read_policy,audit')
    ok(reads('server', 'release'), "until the guide's command adds it")


def check_folders():
    refused = pleiad('console', '--listen', '127.0.0.1:0', '--url', 'https://localhost')
    ok('the administrator ann' in refused.stderr, "a server refuses an administrator's folder", refused.stderr)
    a = Administrator('--dir', 'server')
    ok(a.api('session')['team'] and a.api('team')['own']['role'] == 'user', "it runs in a user's", a.api('team'))
    a.console.refuses('the roster needs a session', 'SESSION', '/api/team')
    ok(until(lambda: [vault.get('trusted') for vault in a.api('overview').get('vaults', [])] == [True] * 3),
       "the overview has the roster's vaults", a.api('overview'))
    return a


def check_enrolment(a):
    """Nobody has a passkey yet, so the second administrator signs at a terminal."""
    passkeys = {name: Passkey(a, name) for name in ('ann', 'bob', 'cy', 'dee', 'nobody')}
    command, request = ask(a, 'team', 'add', 'bob', '--passkey', 'bob.json')
    early = passkeys['bob'].tap(request)
    ok(early['state'] == 'waiting' and counts(early) == (2, 1), 'a passkey cannot vote itself in', early)
    Path('saved.json').write_text(json.dumps(a.api(f'requests/{request}/file'), indent=1))
    must('approval', 'sign', 'saved.json', '--dir', 'cy', '--yes', '--out', 'signed.json')
    must('team', 'apply', 'signed.json', '--dir', 'cy')
    ends(command, 'a request that was signed at a terminal ends the waiting command', text='is in force')
    ok(a.api(f'requests/{request}')['state'] == 'done', 'and is closed')
    for name in 'ann', 'cy', 'dee':
        signed('team', 'add', name, '--passkey', f'{name}.json')
    ok(until(lambda: len(a.api('team')['roster']['passkeys']) == 4), 'the console follows the roster', a.api('team'))
    return passkeys


def check_change(a, passkeys):
    command, request = ask(a, 'team', 'add', 'ci=ci/identity.pem.pub', '--group', 'jobs')
    shown = a.api(f'requests/{request}')
    ok('Add ci to the group jobs.' in shown['summary']['display'] and counts(shown) == (2, 1),
       'a change is shown in words, with the signature of the administrator who asks', shown)
    for name, code, answer in (("a user's passkey", 'TEAM_ROLE', passkeys['dee'].tap(request)),
                               ('a passkey that is not listed', 'FIDO2_PERSON', passkeys['nobody'].tap(request)),
                               ("the requester's own passkey", 'APPROVAL_TWICE', passkeys['ann'].tap(request)),
                               ('another origin', 'TEAM_ROLE', passkeys['bob'].tap(request, 'http://localhost:1'))):
        ok(answer.get('code') == code, f'{name} is refused', answer)
    a.restart()
    ok(passkeys['bob'].tap(request).get('state') == 'done', "another administrator's tap applies it, after a restart")
    ends(command, 'the command reports the new roster', text='is in force')
    ok('ci' in members(), 'the vaults have it')

    command, request = ask(a, 'team', 'set', '--replicas', '2', '--dir', 'dee')
    ok(counts(passkeys['ann'].tap(request)) == (2, 1), "a user's request needs two administrators")
    command.kill()
    ok(passkeys['cy'].tap(request).get('state') == 'done' and roster()['replicas'] == 2, 'and no waiting command')


def check_endings(a, passkeys):
    command, request = ask(a, 'team', 'remove', 'jobs')
    a.api(f'requests/{request}/decline', {'reason': 'still needed'})
    ends(command, 'a declined change fails with the reason', 1, 'still needed')
    command, request = ask(a, 'team', 'remove', 'ci')
    must('team', 'remove', 'dee', '--out', 'stale.json')
    signed('team', 'set', '--replicas', '3')
    ends(command, 'a request that another roster overtakes fails', 1, 'ROSTER_STALE')
    ok(a.api(f'requests/{request}')['state'] == 'superseded' and 'ci' in members(), 'and changes nothing')
    a.console.refuses('a stale request is refused', 'ROSTER_STALE', '/inbox', Path('stale.json').read_text(),
                      a.console.token)
    must('team', 'remove', 'ci', '--out', 'file.json')
    stick = pleiad('approval', 'sign', 'file.json', '--yes', '--fido2', 'team/bob', '--fido2-device', 'missing')
    ok('FIDO2_OPEN' in stick.stderr, "--fido2 looks for the security key with a member's passkey", stick.stderr)
    command, request = ask(a, 'team', 'apply', 'file.json')
    passkeys['cy'].tap(request)
    ends(command, 'a request in a file can be sent to the console', text='is in force')


def check_keys(a, passkeys):
    signed('team', 'set', '--quorum', '3')
    command, request = ask(a, 'approval', 'request', '--op', 'delete', '--key', 'old', '--out', 'approved.json')
    ok(until(lambda: counts(a.api(f'requests/{request}')) == (2, 2)), 'a quorum of three needs two approvals')
    shown = [counts(passkeys[name].tap(request))[1] for name in ('ann', 'dee', 'bob', 'cy')]
    ok(shown == [2, 2, 1, 0], 'neither the requester nor a user counts', shown)
    ends(command, 'the command waits for both')
    a.console.refuses("the file of a key's request is not offered", 'NOT_FOUND', f'/api/requests/{request}/file')
    must('key', 'delete', '--key', 'old', '--approval', 'approved.json')
    ok(pleiad('sign', '--key', 'old', 'token').returncode != 0, 'the vaults accept the passkeys')
    signed('team', 'set', '--quorum', '2')


def check_removal(a, passkeys):
    signed('dev', 'up', '--add', '2')
    vault = json.loads(must('dev', 'status', '--json'))['vaults'][-1]
    must('constellation', 'remove', '--yes', vault['endpoint'], '--out', 'removal.json')
    command, request = ask(a, 'team', 'apply', 'removal.json')
    must('key', 'create', '--type', 'ed25519', '--name', 'late', '--vault', vault['vault_id'])
    answer = passkeys['bob'].tap(request)
    ok('late would be lost' in json.dumps(answer), "a vault's removal is judged again at the last tap", answer)
    a.api(f'requests/{request}/decline', {'reason': 'it loses a key'})
    ends(command, 'so the command gets no approval', 1, 'it loses a key')
    ok(len(roster()['vaults']) == 5, 'and the vault stays')


def check_own_folder():
    a = Administrator()
    bob = Passkey(a, 'bob-desk')
    signed('team', 'add', 'bob', '--passkey', 'bob-desk.json')
    until(lambda: len(a.api('team')['roster']['passkeys']) == 5)
    frozen = a.change('release', 'freeze')
    ok(frozen == {'note': ''}, "an administrator's console freezes a key alone", frozen)
    asked = a.change('release', 'unfreeze')
    ok('id' in asked and counts(a.api(f'requests/{asked["id"]}')) == (1, 1), 'unfreezing goes to the inbox', asked)
    ok(bob.tap(asked['id']).get('state') == 'done', "and is applied at another administrator's tap")
    must('sign', '--key', 'release', '--json', 'token')
    asked = a.change('release', 'add_passkey', passkey='bob-desk', group='auditors')
    ok('id' in asked and bob.tap(asked['id']).get('state') == 'done', 'so is a wider policy', asked)
    ok(a.console.stop() == 0, 'the console ends cleanly')


def check_all():
    must('team', 'init', 'ann', '--threshold', '1', '--no-passphrase')
    must('dev', 'up', '--vaults', '3')
    for name in 'release', 'old':
        must('key', 'create', '--type', 'ed25519', '--name', name)
    must('team', 'invite', '--out', 'invitation.json')
    for name in 'bob', 'cy', 'dee', 'ci', 'server':
        must('join', 'invitation.json', '--dir', name, '--no-passphrase')
    must('team', 'add', 'dee=dee/identity.pem.pub')
    check_auditors()
    signed('team', 'add', '--role', 'admin', '--quorum', '2', 'bob=bob/identity.pem.pub', 'cy=cy/identity.pem.pub')
    a = check_folders()
    passkeys = check_enrolment(a)
    check_change(a, passkeys)
    check_endings(a, passkeys)
    check_keys(a, passkeys)
    check_removal(a, passkeys)
    ok(a.console.stop() == 0, "the server's console ends cleanly")
    check_own_folder()


if __name__ == '__main__':
    play(check_all)
