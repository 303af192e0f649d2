#!/usr/bin/python3
"""One change of many keys in three commands, and the history that it leaves. The argument names the part to run."""
import glob
import json
import os
import shutil
import subprocess
import sys
import time

from harness.desks import http
from harness.parcel import Courier
from harness.reference import HOME, PLEIAD, Reference, constellation, end, ok, play, policy, read, said, works, write
from harness.waiting import CODE, Typed, approve, ask, waiting

team = None


def create(*names, options=()):
    for name in names:
        team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', name, *options)


def states(name):
    return {v['state'] for v in json.loads(team.does('ann', 'key', 'status', '--key', name, '--json'))}


def signs(who, name):
    return team.at(who, 'sign', '--key', name, input='text').returncode == 0


def outcomes(*command):
    done = team.at('ann', *command, '--yes', '--json')
    found = {key['key']: key['outcome'] for key in json.loads(done.stdout or '[]')}
    return found, said(done)


def in_three_commands(names, *command, again='already'):
    signed = team.approval('ann', *command, *(['--yes'] if 'allow' in command else []))
    title = ' '.join(command[:2])
    found, text = outcomes(*command, *signed)
    ok(f'{title} changes every key', found == dict.fromkeys(names, 'changed'), text)
    found, text = outcomes(*command, *signed)
    ok(f'{title} can be repeated', found == dict.fromkeys(names, again), text)


def in_two_commands(names, *command, again='already'):
    """The same through a waiting request, if the change needs the quorum at all."""
    title = ' '.join(command[:2])
    ann = Typed(team, 'ann', *command, typing='yes\n')
    if code := ann.shows(CODE.pattern + r'|\d+ failed')[1]:
        works(f'{title} is approved', approve(team, 'ben', code))
    ok(f'{title} ends well', ann.ends() == 0 and ' 0 failed' in ann.screen and waiting(team) == [], ann.screen)
    if command[1] not in ('rotate', 'reshare', 'replicate'):  # A key does not show whether it has had these.
        found, text = outcomes(*command)
        ok(f'{title} has changed every key', found == dict.fromkeys(names, again), text)


def refused(title, cause, who, *command):
    done = team.at(who, *command)
    ok(title, done.returncode != 0 and cause in done.stdout + done.stderr, said(done))


def request_of(folder, name):
    return next(file for file in glob.glob(folder + '/*.json') if json.loads(read(file))['name'] == name)


def history(*options, who='ben'):
    return [json.loads(line) for line in team.at(who, 'audit', 'read', '--json', *options).stdout.splitlines()]


def eventually(condition):
    deadline = time.monotonic() + 300
    while not condition() and time.monotonic() < deadline:
        time.sleep(0.5)
    return condition()


def signing():
    create('old-1', 'old-2', 'prod')
    delete = 'key', 'delete', '--key', 'old-*'
    refused('one administrator is told to ask', 'pleiad approve', 'ann', *delete, '--yes')
    refused('a pattern must match', 'NAME_UNKNOWN', 'ann', *delete, '--key', 'odl-*', '--out', 'none')
    team.does('ann', *delete, '--out', 'asked')
    refused('a folder is not filled twice', 'has requests already', 'ann', *delete, '--out', 'asked')
    refused('unsigned requests are named', 'nobody has signed', 'ann', *delete, '--approval', 'asked')
    ok('nothing has changed so far', states('old-1') == {'active'} and not os.path.exists('none'))

    shutil.copytree('asked', 'mixed')
    other = json.loads(team.does('ann', 'approval', 'request', '--op', 'destroy', '--key', 'prod'))
    write('mixed/other.json', json.dumps({**other, 'name': 'old-1'}))
    for who, what in ('ben', 'mixed'), ('cy', 'mixed/other.json'):
        refused(f'a false name in {what} is found out', 'acts on the key prod', who, 'approval', 'sign', what, '--yes')
    ok('and nothing is signed', not json.loads(read(request_of('mixed', 'old-2')))['approvals'])
    relabelled = write(HOME + '/ben/keys/scratch.key',
                       json.dumps({**json.loads(read(HOME + '/keys/prod.key')), 'name': 'scratch'}))
    write('mixed/other.json', json.dumps({**other, 'name': 'scratch'}))
    refused('also with a relabelled descriptor', 'acts on the key prod', 'ben', 'approval', 'show', 'mixed')
    os.remove(relabelled)
    write('mixed/other.json', json.dumps(other))
    shown = team.does('ben', 'approval', 'show', 'mixed')
    ok('the summary ends with every distinct change', shown.split('In all:\n')[1].splitlines() == [
        'Change 1: delete, for 2 keys, requested by ann', 'Change 2: destroy, for 1 key, requested by ann'], shown)
    shown = team.does('nowhere', 'approval', 'show', 'asked')
    ok('without a folder, names are claims', 'NOT VERIFIED' in shown and 'claimed to be old-1' in shown, shown)

    team.does('ben', 'approval', 'sign', 'asked', '--yes', '--out', 'signed')
    second = request_of('signed', 'old-2')
    whole = read(second)
    write(second, whole[:100])
    found, text = outcomes(*delete, '--key', 'prod', '--approval', 'signed')
    ok('a damaged or missing request fails only its key', second in text and 'no request' in text and found == {
        'old-1': 'changed', 'old-2': 'failed', 'prod': 'failed'}, text)
    write(second, whole)
    found, text = outcomes(*delete, '--approval', 'signed')
    ok('the same command does the rest', found == {'old-1': 'already', 'old-2': 'changed'}, text)
    ok('only those keys are deleted', (states('old-2'), states('prod')) == ({'deleted'}, {'active'}))

    large = json.loads(team.does('ann', 'policy', 'render', '--key', 'prod', '--json'))[0]['policy']
    for i in range(40):
        large['principals']['clients'][f'c{i}'] = {'kind': 'key', 'spki_sha256': f'{i + 1:064x}'}
    large['operations'].append({'id': 'all', 'allow': ['sign'], 'to': ['clients/*', 'managers/admins']})
    change = 'policy', 'set', '--key', 'prod', write('large.json', json.dumps(large))
    signed = team.approval('ann', *change)
    shown = team.does('ben', 'approval', 'show', signed[1])
    ok('a large change is shown whole', all(f'WIDENS /principals/clients/c{i}.' in shown for i in range(40)), shown)
    large['principals']['clients']['c39']['spki_sha256'] = 'ab' * 32
    refused('its approval covers no other large change', '1 failed', 'ann', *change[:-1],
            write('other.json', json.dumps(large)), *signed, '--yes')
    team.does('ann', *change, *signed, '--yes')
    ok('and it takes effect', signs('cy', 'prod') and signs('cy', 'prod'))

    acts = history('--all', '--by', 'ben')
    ok('the log has one line for an act, with its people', [
        (a['key'], a['member'], a['approved_by'], len(a['vaults'])) for a in acts if a['kind'] == 'DELETE'] == [
        ('old-1', 'ann', 'ben', 4), ('old-2', 'ann', 'ben', 4)], acts)
    ok('--by leaves out the others', not any(a['kind'] in ('CREATE', 'USE') for a in acts), acts)
    ok('equal uses stay apart', [a['kind'] for a in history('--key', 'prod', '--by', 'cy')].count('USE') == 2)
    ok('--since leaves out the past', history('--key', 'prod', '--since', '2999-01-01') == [])
    refused('a key that cannot be read is named', 'prod: its log is not read', 'agent1', 'audit', 'read', '--key', 'p*')


def commands(change=in_three_commands):
    names, keys = ['a', 'b'], ('--key', 'a,b')
    create(*names, options=('--replicas', '3'))
    change(names, 'key', 'allow', *keys, '--to', 'cy', '--op', 'sign')
    team.does('cy', 'key', 'freeze', *keys)
    ok('several keys are frozen', not signs('cy', 'a') and not signs('cy', 'b'))
    change(names, 'key', 'unfreeze', *keys)
    ok('and unfrozen', signs('cy', 'a') and signs('cy', 'b'))

    create('t1', 't2', options=('--threshold', '2', '-n', '3'))
    for name in 's1', 's2':
        team.does('ann', 'key', 'split', '--name', name, input=name)
    change(['s1', 's2', 't1', 't2'], 'key', 'reshare', '--key', '[st]?', '-k', '3', '-n', '4')
    ok('the new shares work', signs('ann', 't2') and len(constellation.holders('t2')) == 4
       and team.does('ann', 'key', 'recover', '--key', 's2') == 's2')
    change(['t1', 't2'], 'key', 'rotate', '--key', 't?')

    first, second, third, _ = constellation.vaults()
    singles, one = ['m1', 'm2'], ('--key', 'm?')
    create(*singles, options=('--replicas', '1', '--vault', first))
    strict = json.loads(team.does('ann', 'policy', 'render', '--key', 'a', '--json'))[0]['policy']
    strict['mutability']['transfer'] = {'by': ['owner/*']}
    for rule in strict['operations']:
        rule['allow'] = [op for op in rule['allow'] if op != 'rotate']
    strict['operations'].append({'id': 'rotate', 'allow': ['rotate'], 'to': ['owner/*']})
    app = json.loads(read(policy('signing')))
    strict['principals']['apps'], strict['profiles'] = app['principals']['apps'], app['profiles']
    change(names + singles, 'policy', 'set', *keys, *one, write('strict.json', json.dumps(strict)))
    refused('rotating now needs the quorum', 'pleiad approve', 'ann', 'key', 'rotate', *keys)
    change(names, 'key', 'rotate', *keys)
    ok('one version was added', json.loads(team.does('ann', 'sign', '--key', 'b', '--json'))['version'] == 2)
    change(names, 'key', 'rotate', *keys, '--min-version', '2')
    ok('the first is retired', team.at('ann', 'sign', '--key', 'b', '--key-version', '1').returncode == 1)
    move = 'key', 'hand-over', *one, '--from', first, '--to', second
    change(singles, *move)
    in_three_commands(singles, *move, '--destroy-source')
    change(singles, 'key', 'replicate', *one, '--to', third)
    ok('the copies have moved', set(constellation.holders('m2')) == {second, third})

    for build in 'v2', 'v3':
        profile = write(build, team.does('ann', 'sim', 'measure', '--as', build, '--', PLEIAD))
        team.does('ann', 'profile', 'stage', *keys, '--app', *app['principals']['apps'], '--name', build, profile)
    proposal = json.loads(team.does('ann', 'profile', 'review', *keys, '--json', '--out', 'seen', 'v2'))[0]['id']
    refused('an approval does not replace the review of a name', '--reviewed', 'ann', 'profile', 'promote', *keys, 'v2',
            '--yes', *team.approval('ann', 'profile', 'promote', *keys, 'v2'))
    change(names, 'profile', 'promote', *keys, '--reviewed', 'seen', proposal)
    change(names, 'profile', 'revoke', *keys, 'v3', again='skipped')
    change(names, 'profile', 'retire', *keys, 'v2', again='skipped')

    refused('a live key is not destroyed', 'not deleted', 'ann', 'key', 'destroy', *keys, '--out', 'early')
    change(names, 'key', 'delete', *keys)
    change(names, 'key', 'restore', '--key', '[ab]')
    unfreeze = 'key', 'unfreeze', '--all', '--include-deliberate'
    if change is in_two_commands:
        works('--all waits too', approve(team, 'ben', ask(team, 'ann', *unfreeze, '--yes')))
        return ok('and unfreezes the keys', states('a') == states('b') == {'active'})
    team.does('ann', *unfreeze, *team.approval('ann', *unfreeze))
    ok('--all takes a folder too', states('a') == states('b') == {'active'})

    team.take_over_hosts()
    eventually(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
    team.does('ann', 'key', 'freeze', *keys)
    endpoint = json.loads(read(HOME + '/keys/a.key'))['vaults'][0]['endpoints'][0]
    host = next(host for host in team.hosts if host.endpoint == endpoint)
    for verb in 'unfreeze', 'delete', 'destroy':
        command = 'key', verb, *keys, '--yes', *team.approval('ann', 'key', verb, *keys)
        host.kill()
        done = team.at('ann', *command)
        if verb == 'delete':  # A hold stands in for that vault.
            ok('delete succeeds, and names a silent vault', done.returncode == 0 and 'has not confirmed' in done.stderr,
               said(done))
        else:
            ok(f'{verb} names the key of a silent vault', done.returncode == 3 and 'answer' in done.stdout, said(done))
        host.start()
        eventually(lambda: team.at('ann', 'key', 'status', '--key', 't1').returncode == 0)
        done = team.at('ann', *command)
        ok('and finishes with the same folder', done.returncode == 0, said(done))
    ok('the keys are gone', not os.path.exists(HOME + '/keys/a.key') and team.at('ann', *command).returncode == 0)


def destroyed_twice():
    """The first attempt destroys every copy, but cannot ask the fourth vault for a further one."""
    for name in 'a', 'b', 'kept':
        team.does('ann', 'key', 'create', '--type', 'p256', '--name', name, '--replicas', '1',
                  '--vault', next(iter(constellation.vaults())))
    keys = '--key', 'a', '--key', 'b'
    team.does('ann', 'key', 'delete', *keys, '--yes', *team.approval('ann', 'key', 'delete', *keys))
    holder = json.loads(read(HOME + '/keys/a.key'))['vaults'][0]['endpoints'][0]
    team.take_over_hosts()
    eventually(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
    host = next(host for host in team.hosts if host.endpoint != holder)
    denied = team.at('ann', 'key', 'destroy', '--key', 'kept', '--yes')
    ok('a destruction that the vaults deny still fails', denied.returncode and states('kept') == {'active'})
    command = 'key', 'destroy', *keys, '--yes', *team.approval('ann', 'key', 'destroy', *keys)
    host.kill()
    done = team.at('ann', *command)
    ok('a silent vault leaves the destruction unfinished', done.returncode and 'further copy' in said(done), said(done))
    host.start()
    eventually(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
    done = team.at('ann', *command)
    ok('the repetition succeeds', done.returncode == 0 and not os.path.exists(HOME + '/keys/a.key'), said(done))


def reshared():
    for name in 's1', 's2':
        team.does('ann', 'key', 'split', '--name', name, input=name)
    team.does('ann', 'key', 'recover', '--key', 's1')
    team.does('ben', 'key', 'list')
    keys = '--key', 's?'
    team.does('ann', 'key', 'reshare', *keys, '-k', '3', '-n', '4', '--yes')
    retired, = glob.glob(HOME + '/keys/s1.key.retired-' + '?' * 8)
    team.does('ann', 'key', 'delete', '--key', retired, '--out', 'old')
    ok('a signer is told of retired shares', 'retired shares' in team.does('ben', 'approval', 'show', 'old')
       and 'retired shares' in team.at('cy', 'approval', 'show', request_of('old', 's1')).stderr)
    acts = history('--all')
    ok('the history reaches back before a reshare', not any('problem' in a for a in acts)
       and {('s1@0', 'EXPORT'), ('s1', 'CREATE')} <= {(a.get('key'), a['kind']) for a in acts}, acts)
    acts = history('--key', shutil.copy(HOME + '/keys/s1.key', 'alone.key'), '--since', '2000-01-01')
    ok('or says that it does not', any(a.get('problem') == 'RESHARED' for a in acts)
       and 'last reshare' in team.at('ann', 'audit', 'read', '--key', 's1').stderr, acts)

    refused('one request does not delete retired shares', 'also requests retired shares', 'ann', 'key', 'delete',
            '--key', 's2', *team.approval('ann', 'approval', 'request', '--op', 'delete', '--key', 's2'))
    refused('and the status says so', 's2: deleted, but its former copies are not', 'ann', 'status')
    destroy = 'key', 'destroy', '--key', 's2', '--yes'
    refused('nor is it destroyed before them', 'not deleted yet', 'ann', *destroy, *team.approval('ann', *destroy))
    ok('so its shares remain', states('s2') == {'deleted'})
    for verb, secrets in ('delete', '1 key'), ('destroy', '2 keys'):
        signed = team.approval('ann', 'key', verb, *keys)
        shown = team.does('ben', 'approval', 'show', signed[1])
        ok('the signer sees secrets and retired shares apart',
           f'{verb}, for {secrets},' in shown and f'{verb}, for 2 sets of retired shares,' in shown, shown)
        done = team.at('ann', 'key', verb, *keys, *signed, '--yes')
        ok(f'{verb} includes retired shares', done.returncode == 0 and '0 not concerned' in done.stdout, said(done))
        team.does('ann', 'repair', '--all')
        status = team.at('ann', 'status')
        ok('and leaves none', status.returncode == 0 and 'no unaccounted copies' in status.stdout, said(status))
    ok('the names are free', not glob.glob(HOME + '/keys/s?.key') + glob.glob(HOME + '/keys/*.retired-*'),
       os.listdir(HOME + '/keys'))
    ok('the signer learns where their history stays', 'audit read --all' in done.stdout, done.stdout)
    ok('and it does', ('s1@former', 'DESTROY') in {(a.get('key'), a.get('kind')) for a in history('--all', who='ann')})


def whole_logs():
    def logged(who):
        lines = team.at(who, 'audit', 'read', '--all', '--json').stdout.splitlines()
        return [act for act in map(json.loads, lines) if 'kind' in act and 'key' in act]

    create('live', 'ended', 'private', options=('--threshold', '2'))
    names = {name: '#' + json.loads(read(f'{HOME}/keys/{name}.key'))['vaults'][0]['handle']
             for name in ('ended', 'private')}
    for name in 'live', 'ended', 'private':
        team.does('ann', 'sign', '--key', name, input='text')
    ok('a colleague reads a key while its policy allows that', 'private' in {a['key'] for a in logged('ben')})
    command = 'key', 'disallow', '--key', 'private', '--to', 'admins', '--op', 'audit'
    team.does('ann', *command, *team.approval('ann', *command))
    for verb in 'delete', 'destroy':
        command = 'key', verb, '--key', 'ended,private'
        team.does('ann', *command, '--yes', *team.approval('ann', *command))
    destroyed = {(a['key'], a['member'], a['approved_by'], len(a['vaults']))
                 for a in logged('ann') if a['kind'] == 'DESTROY'}
    ok('a destruction is one act', destroyed == {(name + '@former', 'ann', 'ben', 4) for name in names}, destroyed)
    for who, ended in ('ben', 'ended@former'), ('cy', names['ended']):
        acts = logged(who)
        ok(f'{who} reads what the last policies allow', {a['key'] for a in acts} == {'live', ended}, acts)
    ok('a member without the right reads nothing', logged('agent1') == [])
    own = team.does('ann', 'audit', 'read', '--key', 'live', '--json')
    ok('no request was made for a single key', own.count('"AUDIT"') == 4, own)
    alone = [a for a in history('--key', 'live', '--since', '2000-01-01') if a.get('kind') == 'USE']
    ok('both ways give the same uses', alone and [a['operation'] for a in alone] == [
        a['operation'] for a in acts if (a['key'], a['kind']) == ('live', 'USE')], alone, acts)


def auditors():
    """More members than a vault keeps scans for ask in turn. Each restart adds a file to the log."""
    names = [f'auditor{i}' for i in range(17)]
    invitation = write('invitation.json', team.does('ann', 'team', 'invite'))
    for name in names:
        team.does(name, 'join', invitation, '--no-passphrase')
    team.does('ann', 'team', 'add', '--role', 'creator', *(f'{name}={name}/identity.pem.pub' for name in names),
              *team.quorum())
    for _ in range(2):
        team.does('ann', 'dev', 'down')
        team.does('ann', 'dev', 'up')
    vault, described = next(iter(constellation.vaults().items()))
    waiting = [Courier(team, name, {vault: described['endpoint']}, f'127.0.1.{number}')
               for number, name in enumerate(names, 1)]
    for _ in range(20):
        waiting = [caller for caller in waiting if caller.call(vault, 'audit').get('next') == 0]
    ok('each of many auditors gets past the first page', not waiting, len(waiting))


def moved():
    first, second, *_ = constellation.vaults()
    create('m1', 'm2', options=('--replicas', '1', '--vault', first))
    team.does('ann', 'sign', '--key', 'm1', input='text')
    swapped = json.loads(team.does('ann', 'policy', 'render', '--key', 'm1', '--json'))[0]['policy']
    for rule in swapped['operations']:
        rule['allow'] = ['unwrap' if op == 'sign' else op for op in rule['allow']]
    team.does('ann', 'policy', 'set', '--key', 'm?', write('swapped.json', json.dumps(swapped)), '--out', 'swap')
    shown = team.does('ben', 'approval', 'show', 'swap')
    ok('a signer sees what a widening removes', 'removes    "sign" from /operations/' in shown, shown)
    swapped['owner_quorum'] = 1
    for name, digit in ('m1', '1'), ('m2', '2'):
        swapped['principals']['owner']['other'] = {'kind': 'key', 'spki_sha256': digit * 64}
        team.does('ann', 'policy', 'set', '--key', name, write('owned.json', json.dumps(swapped)), '--out', 'o' + digit)
    shutil.copy(request_of('o2', 'm2'), 'o1')
    ok('policies with other owners are shown apart', 'Policy 2,' in team.does('ben', 'approval', 'show', 'o1'))

    between = '--from', first, '--to', second
    earlier = shutil.copy(HOME + '/keys/m2.key', 'earlier.key')
    team.does('ann', 'key', 'hand-over', '--key', 'm1', *between)
    acts = history('--all')
    ok('the history reaches back before a move', ('m1', 'USE') in {(a.get('key'), a.get('kind')) for a in acts}, acts)
    for verb in 'delete', 'destroy':
        command = 'key', verb, '--key', 'm1', '--yes'
        done = team.at('ann', *command, *team.approval('ann', *command))
        ok(f'{verb} includes the source', done.returncode == 0 and '0 not concerned' in done.stdout, said(done))
    ok('the name is free', not os.path.exists(HOME + '/keys/m1.key'))

    # The source seals its parcel, which never arrives.
    endpoint = {vault_id: vault['endpoint'] for vault_id, vault in constellation.vaults().items()}
    handle = json.loads(read(earlier))['vaults'][0]['handle']
    order = {'offer': http(endpoint[second], '/v1/import-key'), 'vault_id': second}
    http(endpoint[first], f'/v1/keys/{handle}/hand_over', order, 'POST', 'ann')
    ok('an interrupted move leaves its source frozen', states(earlier) == {'frozen'})
    write(earlier + '.hand-over', f'{first} {second}\n')
    abort = 'key', 'hand-over', '--key', earlier, *between, '--abort'
    done = team.at('ann', *abort, *team.approval('ann', *abort))
    ok('--abort takes a folder', done.returncode == 0 and states(earlier) == {'active'}, said(done))


def unfinished():
    def restart():
        host.start()
        eventually(lambda: team.at('ann', 'constellation', 'status').returncode == 0)

    names, keys = ['a', 'b'], ('--key', 'a,b')
    create(*names, 'probe', options=('--replicas', '4'))
    access = *keys, '--to', 'cy', '--op', 'sign', '--yes'
    team.does('ann', 'key', 'allow', *access, *team.approval('ann', 'key', 'allow', *access))
    strict = json.loads(team.does('ann', 'policy', 'render', '--key', 'a', '--json'))[0]['policy']
    strict['mutability']['narrow'] = {'by': ['owner/*']}
    for rule in strict['operations']:
        rule['allow'] = [op for op in rule['allow'] if op != 'rotate']
    strict['operations'].append({'id': 'rotate', 'allow': ['rotate'], 'to': ['owner/*']})
    change = 'policy', 'set', *keys, write('strict.json', json.dumps(strict))
    team.does('ann', *change, *team.approval('ann', *change), '--yes')
    signed = team.approval('ann', 'key', 'disallow', *access)
    ok('a request to disallow changes nothing', signs('cy', 'a'))
    team.does('ann', 'key', 'disallow', *access, *signed)
    ok('disallow takes a folder', not signs('cy', 'a') and not signs('cy', 'b'))

    signed = team.approval('ann', 'key', 'rotate', *keys)
    unmarked = shutil.copytree(signed[1], 'unmarked')
    team.does('ann', 'key', 'rotate', *keys, *signed)
    refused('an interrupted rotation does not ask for another', 'probably has the change', 'ann', 'key', 'rotate',
            *keys, '--approval', unmarked)

    team.take_over_hosts()
    host = team.hosts[0]
    eventually(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
    delete = 'key', 'delete', *keys
    host.kill()
    done = team.at('ann', *delete, '--out', 'partial')
    ok('requests that omit a vault come with a warning', '2 of the requests cannot' in done.stderr, said(done))
    restart()
    team.does('ben', 'approval', 'sign', 'partial', '--yes')
    done = team.at('ann', *delete, '--approval', 'partial')
    ok('applying them stops the copies there', done.returncode == 0 and 'has not confirmed' in done.stderr, said(done))
    refused('and the status asks for new requests', 'repeat `pleiad key delete`', 'ann', 'status')
    signed = team.approval('ann', *delete)
    team.does('ann', *delete, *signed)
    ok('new requests finish the deletion', states('a') == states('b') == {'deleted'})
    before = [a for a in history(*keys) if a.get('op') == 'delete']
    team.does('ann', *delete, *signed)
    ok('a finished key is not sent again', len([a for a in history(*keys) if a.get('op') == 'delete']) == len(before))

    team.does('ann', 'key', 'restore', *keys, '--out', 'left')
    team.does('ann', 'approval', 'sign', 'left', '--yes', '--out', 'own')
    refused("the requester's signature is named as the cause", 'own signature', 'ann', 'key', 'restore', *keys,
            '--approval', 'own')
    team.does('cy', 'approval', 'sign', 'left', '--yes')
    team.does('ann', 'team', 'remove', 'cy', *team.quorum())
    restore = 'key', 'restore', *keys, '--approval', 'left'
    refused("a leaver's signature is named as the cause", 'has left the team', 'ann', *restore)
    team.does('ben', 'approval', 'sign', 'left', '--yes')
    team.does('ann', *restore)
    refused('a restored key is not taken for finished', '2 failed', 'ann', *delete, *signed)


def following():
    def lines():
        return [json.loads(line) for line in read('followed').split('\n')[:-1]]

    def acts(kind, key):
        return [a for a in lines() if (a.get('kind'), a.get('key')) == (kind, key)]

    def entries(some):
        return sorted((v['vault_id'], v['index']) for a in some if a.get('key') in ('first', 'later', 'disk')
                      for v in a.get('vaults', []))

    follow = 'audit', 'follow', '--all', '--state', 'state'
    create('first', options=('--replicas', '4'))
    create('brief')
    team.does('ann', 'key', 'split', '--name', 'disk', '--descriptor', 'outside.key', input='secret')
    team.does('ann', 'key', 'track', 'outside.key', '--name', 'disk')
    team.take_over_hosts()
    eventually(lambda: team.at('ann', 'key', 'status', '--key', 'first').returncode == 0)
    with open('followed', 'w') as out:
        follower = subprocess.Popen([PLEIAD, *follow, '--every', '2', '--dir', team.folder('ben')], stdout=out)
    try:
        team.does('ann', 'key', 'delete', '--key', 'brief', *team.approval('ann', 'key', 'delete', '--key', 'brief'))
        team.hosts[0].kill()
        ok('a silent vault is reported', eventually(lambda: any('vault_id' in a for a in lines())), lines())
        refused('also by audit read', 'incomplete', 'ann', 'audit', 'read', '--all')
        team.hosts[0].start()
        ok('and so is its return', eventually(lambda: any('resolved' in a for a in lines())), lines())
        eventually(lambda: team.at('ann', 'key', 'status', '--key', 'first').returncode == 0)
        destroy = 'key', 'destroy', '--key', 'brief', '--yes'
        team.does('ann', *destroy, *team.approval('ann', *destroy))
        create('later')
        team.does('cy', 'key', 'freeze', '--key', 'first,later')
        ok('a new key is picked up', eventually(lambda: acts('FREEZE', 'later') and acts('FREEZE', 'first')), lines())
        ok('an act is one line', [(a['member'], len(a['vaults'])) for a in acts('FREEZE', 'first')] == [('cy', 4)],
           acts('FREEZE', 'first'))
        ok('a tracked key is included', bool(acts('CREATE', 'disk')))
        ok('a destroyed key leaves its deletion and a notice', acts('DELETE', 'brief') and any(
            (a.get('problem'), a.get('key')) == ('GONE', 'brief') for a in lines()), lines())
        logged = entries(history('--all', who='ann'))
        ok('every entry is printed once', eventually(lambda: set(entries(lines())) >= set(logged))
           and len(entries(lines())) == len(set(entries(lines()))))
        saved = os.stat('state').st_mtime_ns
        eventually(lambda: os.stat('state').st_mtime_ns != saved)
    finally:
        follower.kill()
        follower.wait()
    rest = [json.loads(line) for line in team.does('ben', *follow, '--once').splitlines()]
    ok('a new follower continues there', not set(entries(rest)) & set(logged), rest)
    write('state', ''.join(line[:-64] + '0' * 64 + '\n' for line in read('state').splitlines()))
    refused('a log that contradicts the state is reported', 'AUDIT_FORKED', 'ben', *follow, '--once')
    write('state', 'nonsense\n')
    refused('a damaged state is refused', 'AUDIT_STATE', 'ben', *follow, '--once')
    team.does('ann', 'team', 'remove', 'cy', *team.quorum())
    ok('a former administrator keeps their name', eventually(lambda: [
        (a['member'], a.get('former')) for a in history('--key', 'first', '--by', 'cy') if a.get('kind') == 'FREEZE']
        == [('cy', True)]))


def test():
    global team
    team = Reference()
    {'signing': signing, 'commands': commands, 'following': following, 'reshared': reshared, 'whole_logs': whole_logs,
     'moved': moved, 'unfinished': unfinished, 'auditors': auditors, 'destroyed_twice': destroyed_twice,
     'approved': lambda: commands(in_two_commands)}[sys.argv[1]]()


play(test, end)
