#!/usr/bin/python3
"""A team's console, which does not have the owner's key: its set-up, and what it can and cannot do. TAP."""
import json
import os
import shlex
import subprocess
from pathlib import Path

from harness.consoles import ok, play, pleiad, start
from harness.console_user import Administrator, errors, has_profile, must, split, stage, states, until

FOLDER = "the team's"
PRINCIPAL = f'{FOLDER}/console/principal.json'


def printed(output, beginning):
    """The arguments of the command in `output` that begins so."""
    return next(shlex.split(line)[1:] for line in output.splitlines() if line.startswith(f'  pleiad {beginning}'))


def statuses(a):
    return {key['name']: key['status'] for key in a.api('overview').get('keys', [])}


def check_export():
    Path('home/roots/tpm').mkdir(parents=True)
    Path('home/roots/tpm/ca.key').write_bytes(Path('ann/owner.pem').read_bytes())
    Path('home/vaults-next.profile').write_bytes(Path('home/vaults.profile').read_bytes())
    output = must('console', '--export', FOLDER)
    secrets = [str(path) for path in Path(FOLDER).rglob('*') if path.is_file() and b'PRIVATE KEY' in path.read_bytes()]
    ok(secrets == [f'{FOLDER}/console/client.pem'], "the export's only private key is the console's", secrets)
    principal = Path(PRINCIPAL).read_text()
    Path('home/vaults-next.profile').unlink()
    must('console', '--export', FOLDER)
    ok(not Path(FOLDER, 'vaults-next.profile').exists() and Path(PRINCIPAL).read_text() == principal,
       "a second export removes a profile that is gone, and keeps the console's key")
    for name, target in ("the owner's folder", 'home'), ('a folder with other files', '.'):
        refused = pleiad('console', '--export', target)
        ok('FILE_EXISTS' in refused.stderr, f'{name} is no target', refused.stderr)
    return printed(output, 'console --dir')


def check_listing(a, command):
    ok(a.api('session')['owner'] is False, 'the console is not the owner')
    ok(a.api('keys/disk').get('code') == 'DENIED', 'it reads no key that does not list it', a.api('keys/disk'))
    refused = pleiad('console', '--add-auditor', 'v1.profile')
    ok('v1.profile is not a principal' in refused.stderr, 'another file is not listed', refused.stderr)
    first = pleiad(*command)
    ok(first.returncode != 0 and 'disk: lists' in first.stdout and 'typed: lists' in first.stdout
       and 'guarded: needs approvals' in first.stdout, 'the printed command lists it where the owner may do so alone',
       first)
    c = a.console
    known = {'URL': c.url, 'TOKEN': f'{FOLDER}/console/token'}
    asking = start(*(known.get(word, word) for word in printed(first.stdout, 'approval request')),
                   stderr=subprocess.DEVNULL)
    a.approve(until(lambda: a.api('requests')['requests'])[0]['id'])
    ok(asking.wait(120) == 0, "the console's inbox carries the approval for the other key")
    must(*printed(first.stdout, 'policy set'), '--yes')
    before = must('policy', 'render', '--key', 'disk')
    Path('saved.json').write_bytes(b'\xef\xbb\xbf' + Path(PRINCIPAL).read_bytes() + b'\r\n')
    again = json.loads(must('console', '--add-auditor', 'saved.json', '--allow-freeze', '--json'))['keys']
    ok(all(key['listed'] for key in again.values()) and must('policy', 'render', '--key', 'disk') == before,
       'then every key lists it, and repeating the command changes nothing', again)


def check_rights(a):
    ok(until(lambda: statuses(a) == dict.fromkeys(['disk', 'guarded', 'typed'], 'ok')), 'the overview has every key',
       statuses(a))
    ok(errors(a.api('keys/disk/history')) == [''] * 4, 'the history verifies')
    stage('disk', 'v2')
    ok(all(vault['staged'] for vault in a.api('keys/disk')['vaults']), 'a staged build is shown')
    for key in 'disk', 'typed':
        ok(a.change(key, 'freeze') == {'note': ''} and set(states(key)) == {'frozen'}, f'it freezes {key}')
    for action, more in ('unfreeze', {}), ('promote', {'profile': 'v2'}):
        answer = a.change('disk', action, **more)
        ok(answer.get('code') == 'NOT_OWNER', f'it cannot {action}', answer)
        words = shlex.split(answer['message'].split('can run: pleiad ')[1])
        if action == 'promote':
            becomes = json.loads(must('profile', 'review', '--key', 'disk', '--json', 'v2'))[0]['becomes']
            words += ['--yes', '--seen', becomes]
        must(*words)
    ok(states('disk') == ['active'] * 4 and all(has_profile('disk', 'v2')), "the owner's commands that it shows work")


def check_new_key(a):
    must('policy', 'new', 'signing', '--auditor', f'console={PRINCIPAL}', '--out', 'other.policy')
    must('dev', 'up', '--add', '1')
    must('key', 'create', '--name', 'other', '--type', 'p256', '--replicas', '1', '--policy', 'other.policy')
    must('console', '--export', FOLDER)
    ok(until(lambda: statuses(a).get('other') == 'ok' and errors(a.api('overview')) == [''] * 5),
       'a new key and a new vault appear after the next export', a.api('overview'))
    ok(a.change('other', 'freeze').get('code') == 'NOT_OWNER', 'a mere auditor cannot freeze')
    used = pleiad('sign', '--dir', FOLDER, '--identity', f'{FOLDER}/console/client.pem', '--key', 'other', 'v1.profile')
    ok('DENIED' in used.stderr, "nor can the console's key sign", used.stderr)


def check_fixed_policies():
    policy = json.loads(must('policy', 'new', 'signing'))
    guards = policy.pop('mutability')
    Path('bare.policy').write_text(json.dumps(policy))
    del guards['principals.auditors']
    Path('fixed.policy').write_text(json.dumps({**policy, 'mutability': guards}))
    for name in 'bare', 'fixed':
        must('key', 'create', '--name', name, '--type', 'p256', '--policy', f'{name}.policy')
    done = pleiad('console', '--add-auditor', PRINCIPAL, '--allow-freeze', '--json')
    keys = json.loads(done.stdout)['keys']
    ok(done.returncode != 0 and 'cannot freeze' in keys['bare']['note'], 'a key that it cannot freeze is named', keys)
    ok('DENIED' in keys['fixed']['note'], 'so is one whose auditors cannot change', keys)


def check_encrypted_owner():
    Path('passphrase').write_text('battery staple\n')
    subprocess.run('openssl pkey -in home/owner.pem -aes256 -passout file:passphrase -out new.pem'.split(), check=True)
    Path('new.pem').replace('home/owner.pem')
    os.environ['PLEIAD_PASSPHRASE_FILE'] = 'passphrase'
    a = Administrator()
    Path(os.environ.pop('PLEIAD_PASSPHRASE_FILE')).unlink()
    ok(a.api('session')['owner'] and errors(a.api('keys/fixed')) == ['']
       and until(lambda: statuses(a))['fixed'] == 'ok',
       "at the owner's desk the console is the owner, and needs their passphrase once", a.api('keys/fixed'))


def check_identity():
    """The handles that are opened later need the passphrase again, when its file is gone."""
    Path('passphrase').write_text('correct horse\n')
    subprocess.run('openssl pkey -in ann/owner.pem -aes256 -passout file:passphrase -out ann.pem'.split(), check=True)
    must('identity', 'anchor', '--out', 'anchor.json')
    os.environ['PLEIAD_PASSPHRASE_FILE'] = 'passphrase'
    a = Administrator('--dir', FOLDER, '--identity', 'ann.pem', '--anchor', 'anchor.json')
    Path(os.environ.pop('PLEIAD_PASSPHRASE_FILE')).unlink()
    ok(errors(a.api('keys/guarded')) == [''] * 4 and a.api('keys/disk').get('code') == 'DENIED',
       'with an encrypted --identity it has the rights of that key', a.api('keys/guarded'))
    ok(a.console.stop() == 0, 'and ends cleanly')


def check_all():
    must('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '4')
    must('identity', 'new', '--dir', 'ann')
    split('disk')
    split('guarded', '--approver', 'ann')
    must('key', 'create', '--name', 'typed', '--type', 'p256', '--replicas', '2')
    command = check_export()
    a = Administrator('--dir', FOLDER)
    check_listing(a, command)
    check_rights(a)
    check_new_key(a)
    a.console.stop()
    check_fixed_policies()
    check_identity()
    check_encrypted_owner()


if __name__ == '__main__':
    play(check_all)
