#!/usr/bin/python3
"""Requests that wait in the team's records, and `pleiad approve`. The argument names a scenario."""
import glob
import json
import os
import re
import shutil
import sys
import time

from harness.constellation import stop, vaults
from harness.killing import can_kill, kill
from harness.reference import HOME, Reference, end, ok, play, read, refused, said, works, write
from harness.simulator_control import IS_SIMULATED
from harness.waiting import CODE, Records, Typed, approve, ask, id_of, joined, waiting

PASSKEY_EXAMPLE = os.path.dirname(os.path.abspath(__file__)) + '/../../../examples/disk-passkey-approval.json'


def create(team, *names, kind='ed25519'):
    for name in names:
        team.does('ann', 'key', 'create', '--type', kind, '--name', name)


def signs(team, who, key):
    return team.at(who, 'sign', '--key', key, input='message').returncode == 0


def members(team):
    return team.does('cy', 'team', 'show')


def stray_files():
    return set(os.listdir()) - {HOME}


def with_quorum_of_three(team):
    team.does('ann', 'team', 'set', '--quorum', '3', *team.quorum(), '--sign-with', team.folder('cy') + '/identity.pem')


def wider_policy(team, key, member):
    """The key's policy, with a rule that lets this member sign."""
    document = json.loads(team.does('ann', 'policy', 'render', '--key', key, '--json'))[0]['policy']
    clients = document['principals']['clients']
    clients[member] = {**next(who for who in clients.values() if who.get('member') == 'ann'), 'member': member}
    document['operations'].append({'id': 'guest', 'allow': ['sign'], 'to': ['clients/' + member]})
    return write(team.new_name('policy'), json.dumps(document))


def two_commands():
    """People at terminals add a member, unfreeze twenty keys and change a policy."""
    team = Reference()
    keys = [f'key-{i:02}' for i in range(20)]
    create(team, *keys)
    team.does('cy', 'key', 'freeze', '--key', 'key-*', '--yes')
    public, wider = team.join('dora'), wider_policy(team, 'key-00', 'cy')
    files = stray_files()

    ann = Typed(team, 'ann', 'team', 'add', 'dora=' + public)
    ok('adding a member leaves a request', ann.ends() == 1 and CODE.search(ann.screen), ann.screen)
    code = CODE.search(ann.screen)[1]
    status = team.at('ben', 'status')
    ok('the status shows it, and is still well', status.returncode == 0 and f'{code} from ann' in status.stdout,
       said(status))
    ben = Typed(team, 'ben', 'approve', typing='yes\n')
    ok('a colleague completes it', ben.ends() == 0 and 'dora' in members(team), ben.screen)

    ann = Typed(team, 'ann', 'key', 'unfreeze', '--key', 'key-*', typing='yes\n')
    ann.shows('waiting for that')
    ok('twenty keys take more than one record', len(Records(team, 'cy').read()) > 2)
    ok('nothing is unfrozen before the approval', not signs(team, 'ann', 'key-07'))
    ben = Typed(team, 'ben', 'approve', typing='yes\n')
    ok('a colleague unfreezes twenty keys', ben.ends() == 0 and all(signs(team, 'ann', key) for key in keys),
       ben.screen)
    ok('after a summary of a few lines', ben.screen.count('\n') < 16 and 'unfreeze 20 keys' in ben.screen, ben.screen)
    ok("the requester's command then ends", ann.ends() == 0 and '20 unfrozen' in ann.screen, ann.screen)

    ann = Typed(team, 'ann', 'policy', 'set', '--key', 'key-00', wider, typing='yes\n')
    ann.shows('waiting for that')
    ben = Typed(team, 'ben', 'approve', typing='no\n')
    ok('a colleague who says no changes nothing', ben.ends() == 1 and not signs(team, 'cy', 'key-00'), ben.screen)
    ben = Typed(team, 'ben', 'approve', typing='yes\n')
    ok('a colleague changes a policy', ben.ends() == 0 and signs(team, 'cy', 'key-00'), ben.screen)
    ok("the requester's command then ends", ann.ends() == 0 and 'is complete' in ann.screen, ann.screen)
    ok('no file was written', stray_files() == files, stray_files() - files)
    ok('no record is left', Records(team, 'cy').read() == {})
    ok('all is well', team.at('ben', 'status').returncode == 0)


def scripts():
    """A script gets its files and exit status, and each kind of change waits as well."""
    team = Reference()
    create(team, 'release')
    code = ask(team, 'ann', 'team', 'add', 'dora=' + team.join('dora'))
    file, = glob.glob('roster-*.json')
    time.sleep(2)  # so that the next roster has another date
    ok('a repetition leaves no second request',
       ask(team, 'ann', 'team', 'add', f'dora={team.folder("dora")}/identity.pem.pub') == code and
       waiting(team) == [code])
    team.does('ann', 'maintain', '--once', '--dir', team.folder('maintainer'), '--metrics', 'metrics')
    ok('a metric counts it', 'pleiad_requests_waiting 1\n' in read('metrics'), read('metrics'))
    team.does('ben', 'approval', 'sign', file, '--yes', '--out', 'signed.json')
    team.does('ann', 'team', 'apply', 'signed.json')
    ok("the script's file still works", 'dora' in members(team))
    works('and the waiting copy is then only removed', approve(team, 'cy', code))

    code = ask(team, 'ann', 'key', 'allow', '--key', 'release', '--to', 'dora', '--op', 'sign')
    ok('key allow writes its file too', len(glob.glob('allow-*.json')) == 1)
    done = team.at('ben', 'approve', '--yes')
    ok('--yes needs a request', done.returncode == 2 and not signs(team, 'dora', 'release'), said(done))
    refused('and its whole id, which a loosely typed code shows',
            team.at('ben', 'approve', code.lower().replace('-', ''), '--yes'), id_of(team, 'ben', code) + ' --yes')
    refused('without a terminal, nothing is signed', team.at('ben', 'approve', input='yes\n'), code, 'terminal')
    ok('the requester cannot approve it', 'waits for 1 more' in said(approve(team, 'ann', code)) and
       not signs(team, 'dora', 'release'))
    refused('nor can a user', approve(team, 'dora', code), 'you cannot approve it')
    works('a colleague approves it', approve(team, 'ben', code))
    ok('and gives the right', signs(team, 'dora', 'release'))
    refused('a completed request is gone', approve(team, 'cy', code), 'completed')

    listed = team.at('ann', 'key', 'delete', '--key', 'rel*', '--yes', '--json')
    ok('JSON still reports a denial as a failure',
       listed.returncode == 1 and json.loads(listed.stdout)[0]['outcome'] == 'failed', said(listed))
    works('a deletion waits', approve(team, 'ben', CODE.search(listed.stderr)[1]))
    for change, state in ('restore', 'frozen'), ('unfreeze', 'active'), ('delete', 'deleted'):
        works(change, approve(team, 'cy', ask(team, 'ben', 'key', change, '--key', 'release')))
        rows = json.loads(team.does('ann', 'key', 'status', '--key', 'release', '--json'))
        ok(f'the key is then {state}', {row['state'] for row in rows} == {state}, rows)
    works('a repetition of a complete change asks nobody', team.at('ben', 'key', 'delete', '--key', 'release'))
    works('destroy', approve(team, 'cy', ask(team, 'ben', 'key', 'destroy', '--key', 'release', '--yes')))
    ok('nothing is left of the key', 'release' not in team.does('ann', 'key', 'list') and waiting(team) == [])

    code = ask(team, 'ann', 'team', 'remove', 'dora')
    works('a colleague declines', team.at('ben', 'approve', code, '--decline'))
    ok('and nothing changes', waiting(team) == [] and 'dora' in members(team))


def unattended():
    """Programs that run a command on a terminal get its file and status, and do not wait."""
    team = Reference()
    create(team, 'release')
    for who, shell, options in ('ben', (), ()), ('cy', Typed.SHELL, ('--yes',)):
        ann = Typed(team, 'ann', 'key', 'allow', '--key', 'release', '--to', who, '--op', 'sign', *options,
                    shell=shell, typing='yes\n')
        ok(f'a command {"with --yes" if options else "that leads a session"} does not wait',
           ann.ends() == 1 and os.path.exists(f'allow-{CODE.search(ann.screen)[1][:4]}.json'), ann.screen)


def retired():
    """Retired shares are deleted only after a colleague's yes, and count as deleted only then."""
    team = Reference()
    for name in 'one', 'other':
        team.does('ann', 'key', 'split', '--name', name, input=name)
        team.does('ann', 'key', 'reshare', '--key', name, '--yes')
    files = sorted(glob.glob(HOME + '/keys/*.key.retired-' + '?' * 8))

    def states(file):
        return {row['state'] for row in json.loads(team.does('ann', 'key', 'status', '--key', file, '--json'))}

    def is_asked(what, code):
        refused(f'{what}: without a yes, nothing is signed', team.at('ben', 'approve'), code, 'nothing was signed')
        ok('and nothing is deleted', all(states(file) == {'frozen'} for file in files) and waiting(team) == [code])

    ann = Typed(team, 'ann', 'key', 'delete', '--key', files[0], '--key', files[1], typing='yes\n')
    code = ann.shows(CODE)[1]
    time.sleep(60 * IS_SIMULATED)
    ok('the requester goes on waiting', ann.process.poll() is None, ann.read())
    is_asked('two sets of retired shares', code)
    works('decline', team.at('ben', 'approve', code, '--decline'))
    ok('the requester is not told of a deletion', ann.ends() == 1, ann.screen)

    team.at('ann', 'key', 'delete', '--key', 'one', *team.approval('ann', 'approval', 'request', '--op', 'delete',
                                                                   '--key', 'one'))
    refused('the status advises a deletion', team.at('ann', 'status'), 'Run: pleiad key delete --key NAME')
    code = ask(team, 'ann', 'key', 'delete', '--key', 'one')
    is_asked('the retired shares of a deleted key', code)
    works('a colleague deletes them', approve(team, 'ben', code))
    ok('and only them', [states(file) for file in files] == [{'deleted'}, {'frozen'}])


def moved():
    """A deletion covers former copies too, and does not count as complete while the key has other copies."""
    def copies(key):
        rows = json.loads(team.does('ann', 'key', 'status', '--key', key, '--json'))
        return {row['vault_id']: row['state'] for row in rows}

    team = Reference()
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'one', '--replicas', '1')
    source, = copies('one')
    target = min(set(vaults()) - {source})
    code = ask(team, 'ann', 'key', 'delete', '--key', 'one')
    team.does('ann', 'key', 'hand-over', '--key', 'one', '--from', source, '--to', target)
    former, = glob.glob(HOME + '/keys/one.key.removed-' + '?' * 8)
    refused('a deletion that a move has overtaken', approve(team, 'ben', code), 'has moved')
    ok('it deletes nothing', signs(team, 'ann', 'one') and copies(former) == {source: 'frozen'})
    works('a new request', approve(team, 'ben', ask(team, 'ann', 'key', 'delete', '--key', 'one')))
    ok('it deletes both copies', {**copies('one'), **copies(former)} == {source: 'deleted', target: 'deleted'})
    kept = shutil.copy(former, './former.key')
    works('a destruction', approve(team, 'ben', ask(team, 'ann', 'key', 'destroy', '--key', 'one', '--yes')))
    refused('the vault of the former copy no longer knows it', team.at('ann', 'key', 'status', '--key', kept),
            '[DENIED]')

    team.does('ann', 'key', 'split', '--name', 'secret', input='value')
    code = ask(team, 'ann', 'key', 'delete', '--key', 'secret')
    team.does('ann', 'key', 'reshare', '--key', 'secret', '--yes')
    refused('a deletion that a reshare has overtaken', approve(team, 'ben', code), 'new shares')

    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'three', '--replicas', '3')
    target, = set(vaults()) - set(copies('three'))
    ann = Typed(team, 'ann', 'key', 'delete', '--key', 'three', typing='yes\n')
    code = ann.shows(CODE)[1]
    team.does('cy', 'key', 'hand-over', '--key', 'three', '--from', min(copies('three')), '--to', target)
    approve(team, 'ben', code)
    ok('the requester learns that a moved replica is not deleted',
       ann.ends() == 1 and 'does not name' in ann.screen and copies('three')[target] != 'deleted', ann.screen)


def destructions():
    """A destruction ends the key's record, so only its vaults can show that it is complete."""
    team = Reference()
    create(team, 'named')
    team.does('ann', 'key', 'split', '--name', 'outside', '--descriptor', './outside.key', input='secret')
    for key in 'named', './outside.key':
        team.does('ann', 'key', 'delete', '--key', key,
                  *team.approval('ann', 'approval', 'request', '--op', 'delete', '--key', key))
    ann = Typed(team, 'ann', 'key', 'destroy', '--key', 'named', typing='yes\n')
    works('a colleague destroys a key', approve(team, 'ben', ann.shows(CODE)[1]))
    ok('and the waiting command ends well', ann.ends() == 0 and 'is complete' in ann.screen, ann.screen)

    ann = Typed(team, 'ann', 'key', 'destroy', '--key', './outside.key', typing='yes\n')
    ok('a key without a record cannot wait', ann.ends() == 1 and 'is not tracked' in ann.screen, ann.screen)
    team.does('ann', 'approval', 'request', '--op', 'destroy', '--key', './outside.key', '--out', 'outside.json')
    Records(team, 'ann').run('post', 'outside.json')
    refused('nor does a colleague take it for destroyed', team.at('ben', 'approve'), 'is not tracked')

    team.does('ann', 'key', 'split', '--name', 'old', input='secret')
    team.does('ann', 'key', 'reshare', '--key', 'old', '--yes')
    file, = glob.glob(HOME + '/keys/old.key.retired-' + '?' * 8)
    team.does('ann', 'approval', 'request', '--op', 'destroy', '--key', file, '--out', 'early.json')
    Records(team, 'ann').run('post', 'early.json')
    done = approve(team, 'ben', *waiting(team))
    ok('retired shares that refuse their destruction leave the request unfinished',
       done.returncode == 3 and 'retired shares of old lack the change' in done.stderr, said(done))


def three():
    """With a quorum of three, the first colleague's signatures wait too."""
    team = Reference()
    create(team, 'release')
    public = team.join('dora')
    with_quorum_of_three(team)
    team.does('cy', 'key', 'freeze', '--key', 'release')
    for command, is_done in ((('team', 'add', 'dora=' + public), lambda: 'dora' in members(team)),
                             (('key', 'unfreeze', '--key', 'release'), lambda: signs(team, 'ann', 'release'))):
        code = ask(team, 'ann', *command)
        ok('two signatures change nothing', 'waits for 1 more' in works('approve', approve(team, 'ben', code)) and
           not is_done())
        ok('nor does signing twice', 'waits for 1 more' in said(approve(team, 'ben', code)) and not is_done())
        ok('a repetition keeps the signatures', ask(team, 'ann', *command) == code)
        works('the third completes it', approve(team, 'cy', code))
        ok('and the change is made', is_done())


def requesters_turn():
    """Only the requester can present the approvals of a rotation."""
    team = Reference()
    create(team, 'one', 'other')
    for key in 'one', 'other':
        team.does('ann', 'key', 'rotate', '--key', key)
        team.does('ann', 'key', 'rotate', '--key', key, '--min-version', '2')
    lower = 'key', 'rotate', '--key', 'one', '--min-version', '1'
    code = ask(team, 'ann', *lower)
    ok('the approver is told who goes on', "ann's command" in works('approve', approve(team, 'ben', code)))
    works('the repeated command uses the approval', team.at('ann', *lower))
    ann = Typed(team, 'ann', 'key', 'rotate', '--key', 'oth*', '--min-version', '1', typing='yes\n')
    works('approve', approve(team, 'cy', ann.shows(CODE)[1]))
    ok('so does a command that waits', ann.ends() == 0 and '1 changed' in ann.screen, ann.screen)
    ok('nothing waits afterwards', waiting(team) == [])
    with_quorum_of_three(team)
    team.does('ann', 'key', 'rotate', '--key', 'one', '--min-version', '2')
    code = ask(team, 'ann', *lower)
    ok('an act that is reserved for the quorum waits for all of it',
       'waits for 1 more' in said(approve(team, 'ben', code)) and ask(team, 'ann', *lower) == code)
    works('approve', approve(team, 'cy', code))
    works('and is then carried out', team.at('ann', *lower))


def update():
    """The requester's own command runs on the hosts, once a colleague has accepted the build."""
    team = Reference()
    team.take_over_hosts()
    time.sleep(15)  # until the vaults serve
    build = os.path.abspath(shutil.copy(team.hosts[0].build, 'new-vaultd'))
    with open(build, 'ab') as program:
        program.write(b'\0')
    profile = write('profile', team.does('ann', 'sim', 'measure', '--as', 'vault', '--', build))
    ann = Typed(team, 'ann', 'constellation', 'update', '--build', profile, '--run', 'touch "due-$PLEIAD_ENDPOINT"')
    works('a colleague accepts the build', approve(team, 'ben', ann.shows(CODE)[1]))
    deadline = time.monotonic() + 600
    while ann.process.poll() is None and time.monotonic() < deadline:
        for host in team.hosts:
            if host.build != build and os.path.exists('due-' + host.endpoint):
                host.kill()
                host.build = build
                host.start()
        ann.read()
        time.sleep(0.5)
    ok('the waiting command updates every host', ann.ends() == 0 and {host.build for host in team.hosts} == {build},
       ann.screen)
    works('all is well', team.at('ben', 'status'))


def unwrapped(typed):
    return ' '.join(typed.screen.split())


def overtaken_requests(team):
    return [piece['text'].split()[1] for piece in team.status()['advice'] if 'is overtaken' in piece['text']]


def overtaken():
    team = Reference()
    create(team, 'release')
    first = ask(team, 'ann', 'team', 'add', 'dora=' + team.join('dora'))
    file, = glob.glob('roster-*.json')
    before = read(file)
    told = said(team.at('ben', 'team', 'add', 'eli=' + team.join('eli')))
    second = CODE.search(told)[1]
    ok('the second requester is told of the first', f"ann's request {first} also changes the team" in told, told)
    ok('whose file is kept', read(file + '.1') == before and 'eli' in read(file) and
       f'{file} had an earlier request' in told, told)
    refused('a signer is warned before the question', team.at('cy', 'approve', second), f'request {first} also changes')
    told = works('one of two rivals is approved', approve(team, 'cy', second))
    ok('and its signer learns that the other is overtaken', f'request {first} from ann is now overtaken' in told and
       told.count('now overtaken') == 1, told)
    ok('as does the status', waiting(team) == [] and overtaken_requests(team) == [first], team.status())
    before = Records(team, 'cy').read()
    refused('a script is refused', approve(team, 'cy', first), 'ROSTER_STALE', 'at a terminal')
    works("it does not fail a colleague's script", team.at('cy', 'approve'))
    ok('and neither has signed anything', Records(team, 'cy').read() == before)
    cy = Typed(team, 'cy', 'approve', first, typing='yes\n')
    ok('a person asks for the change again', cy.ends() == 0 and 'Add dora' in cy.screen, cy.screen)
    ok("its requester's earlier signature does not count", 'dora' not in members(team) and not overtaken_requests(team))
    works('any other administrator completes it', approve(team, 'ann', CODE.search(cy.screen)[1]))
    ok('both changes are in force', 'dora' in members(team) and 'eli' in members(team))

    applied = ask(team, 'ann', 'team', 'add', '--group', 'first', 'ben')
    team.does('ben', 'approve', next(name for name in glob.glob('roster-*.json') if '"first"' in read(name)), '--yes')
    removal = ask(team, 'cy', 'team', 'remove', 'dora')
    told = said(team.at('ann', 'team', 'add', '--role', 'creator', 'dora', *team.quorum()))
    ok('a change that has its quorum at once names what it overtakes', f'request {removal} from cy is now' in told,
       told)
    ok('a request that was completed from its file is not called overtaken',
       overtaken_requests(team) == [removal] and applied not in told, team.status())
    ben = Typed(team, 'ben', 'approve', removal)
    ok('a conflicting request is not renewed', ben.ends() == 1 and 'member dora' in unwrapped(ben), ben.screen)
    works("it does not fail a colleague's further approvals", team.at('ben', 'approve'))
    team.does('cy', 'approve', '--decline', removal)
    ok('the advised command removes the note', overtaken_requests(team) == [])
    team.does('ann', 'team', 'add', '--group', 'third', 'ben', *team.quorum())
    ok('the next change removes the completed request', team.does('cy', 'approve', '--json').strip() == '[]')

    first = ask(team, 'ann', 'key', 'allow', '--key', 'release', '--to', 'cy', '--op', 'sign')
    second = ask(team, 'ben', 'key', 'allow', '--key', 'release', '--to', 'eli', '--op', 'sign')
    works('approve', approve(team, 'cy', second))
    refused('a request for an earlier policy is refused', approve(team, 'ben', first), 'another policy')

    team.does('cy', 'key', 'freeze', '--key', 'release')
    code = ask(team, 'ann', 'key', 'unfreeze', '--key', 'release')
    team.does('cy', 'key', 'freeze', '--key', 'release')
    refused('a repeated freeze overtakes an unfreeze', approve(team, 'ben', code), 'frozen by cy after')
    ann = Typed(team, 'ann', 'key', 'unfreeze', '--key', 'release')
    ann.shows('waiting for that')
    team.does('cy', 'key', 'freeze', '--key', 'release')
    ok('and ends a waiting command', ann.ends() == 1 and 'frozen by cy after' in ann.screen, ann.screen)
    ok('the key stays frozen, and nothing waits', not signs(team, 'ann', 'release') and waiting(team) == [])

    code = ask(team, 'ann', 'key', 'unfreeze', '--key', 'release')
    team.does('ben', 'team', 'add', f'ann={team.join("laptop")}', '--sign-with', team.folder('cy') + '/identity.pem')
    refused("the request of a key that has left is refused", team.at('ben', 'approve'), 'present member')


def roster(team):
    return json.loads(team.does('cy', 'team', 'show', '--json'))['roster']


def groups(team):
    return {group['name']: group['members'] for group in roster(team)['groups']}


def approves_all(team, who, questions=1):
    typed = Typed(team, who, 'approve', typing='yes\n' * questions)
    ok(f'{who} answers {questions} time(s)', typed.ends() == 0 and typed.screen.count('Type yes') == questions,
       typed.screen)
    return typed.screen


def several():
    """Changes that are asked for while Ben is away."""
    team = Reference()
    create(team, 'release')
    team.does('ann', 'team', 'add', 'dora=' + team.join('dora'), 'fay=' + team.join('fay'), *team.quorum())
    team.does('cy', 'team', 'suspend', 'agent1', 'agent2')
    team.does('ann', 'policy', 'new', 'signing', '--client', 'dora', '--out', 'dora.json')
    serial = roster(team)['serial']
    ask(team, 'ann', 'team', 'add', 'eli=' + team.join('eli'), '--group', 'builders', '--reason', 'new colleague')
    declined = ask(team, 'ann', 'team', 'add', '--role', 'admin', 'dora')
    ask(team, 'ann', 'team', 'resume', 'agent1')
    ask(team, 'ann', 'team', 'add', '--policy', 'dora.json', 'for-dora')
    withdrawn = ask(team, 'ann', 'team', 'set', '--replicas', '2')
    ask(team, 'ann', 'team', 'remove', 'fay')
    ok('the status lists each change once', len(waiting(team)) == 6, team.status())
    own, other = (team.at(who, 'team', 'set', '--replicas', '3') for who in ('ann', 'ben'))
    ok('a command that changes nothing says how to withdraw each of its own', own.returncode == 0 and
       f'`pleiad approve --decline {withdrawn}`' in own.stderr and own.stderr.count('--decline') == 6 and
       '--decline' not in other.stderr, said(own), said(other))
    team.does('ann', 'approve', '--decline', withdrawn)
    team.does('ben', 'approve', '--decline', declined)
    screen = approves_all(team, 'ben')
    ok('Ben has seen the four that are left', all(text in screen for text in (
        'Add eli', 'new colleague', 'agent1', 'for-dora', 'Remove fay')) and 'ADMIN' not in screen, screen)
    now = roster(team)
    roles = {member['name']: member['role'] for member in now['members']}
    ok('one roster has exactly those', now['serial'] == serial + 1 and groups(team)['builders'] == ['eli'] and
       'fay' not in roles and 'for-dora' in members(team) and (roles['dora'], now['replicas']) == ('user', 3), now)
    ok('only the resumed agent works again', [team.at(agent, 'key', 'create', '--type', 'ed25519', '--name', agent)
                                              .returncode == 0 for agent in ('agent1', 'agent2')] == [True, False])
    ok('no request is left in the records', not Records(team, 'cy').read())
    shown = Typed(team, 'cy', 'team', 'show')
    ok('the team shows who is still suspended', shown.ends() == 0 and
       re.findall(r'(?m)^(\w+) +\w+, SUSPENDED', shown.screen) == ['agent2'], shown.screen)

    ask(team, 'ann', 'team', 'add', '--role', 'creator', 'eli')
    told = said(team.at('ann', 'team', 'remove', 'eli'))
    listed = json.loads(team.does('ben', 'approve', '--json'))
    ok('conflicting changes are not joined', len(listed) == 2 and 'also changes the team' in told, listed, told)
    for request in listed:
        team.does('ann', 'approve', '--decline', request['code'])
    write('limits.json', '{"limits": {"log_days": 200}}')
    limits = ask(team, 'ann', 'constellation', 'set', '--with', 'limits.json', '--yes')
    codes = {ask(team, 'ann', 'team', 'add', '--group', group, 'eli') for group in ('one', 'two')}
    ok('nor is a change of a field that has no merge', joined(team) == codes, joined(team))
    team.does('ann', 'approve', '--decline', limits)
    parts = json.loads(team.does('ben', 'approve', '--json'))
    joint = parts[0]['joint']
    ok('a script counts each change once, and finds their joint request',
       len(parts) == 2 and sorted(joint['joins']) == sorted(part['id'] for part in parts), parts)
    team.does('ben', 'approve', '--decline', joint['code'])
    ok('declining that declines its parts', not Records(team, 'cy').read())

    for who, group in ('ann', 'a1'), ('ann', 'a2'), ('cy', 'c1'), ('cy', 'c2'), ('ben', 'b1'):
        ask(team, who, 'team', 'add', '--group', group, 'eli')
    approves_all(team, 'ben', questions=4)
    ok("no administrator has signed another's change unseen", len({'a1', 'a2', 'c1', 'c2'} & set(groups(team))) == 2)
    approves_all(team, 'ann')
    ok("three administrators' changes take one further approval", {'a1', 'a2', 'c1', 'c2', 'b1'} <= set(groups(team)))
    ok('and nothing waits', team.does('cy', 'approve', '--json').strip() == '[]')


def put_back():
    """Withdrawn requests come back into the records."""
    team = Reference()
    eve = ask(team, 'ann', 'team', 'add', 'eve=' + team.join('eve'))
    copy = Records(team, 'cy').read()
    team.does('ann', 'approve', '--decline', eve)
    Records(team, 'cy').write(copy)
    one = ask(team, 'ann', 'team', 'add', '--group', 'one', 'ben')
    ok('a folder does not join what it has withdrawn', not joined(team) and eve in waiting(team), waiting(team))
    told = said(team.at('ann', 'team', 'add', '--group', 'two', 'ben'))
    ok('it joins the others', len(joined(team)) == 2 and eve not in joined(team), told)
    ok('and shows each part that it signs', re.search(f'includes your request {one}:\n(.*\n)*.*\\bone\\b', told), told)
    for code in waiting(team):
        team.does('ann', 'approve', '--decline', code)

    eve = ask(team, 'ann', 'team', 'add', 'eve=' + team.folder('eve') + '/identity.pem.pub', '--group', 'late')
    copy = Records(team, 'cy').read()
    team.does('ben', 'approve', '--decline', eve)
    Records(team, 'agent1').write(copy)
    one = ask(team, 'ann', 'team', 'add', '--group', 'one', 'ben')
    ok("nor a creator's copy of what was removed elsewhere", not joined(team) and eve in waiting(team), waiting(team))
    two = ask(team, 'ann', 'team', 'add', '--group', 'two', 'ben')
    both = Records(team, 'cy').read()
    ok('two changes are joined', joined(team) == {one, two}, waiting(team))
    team.does('ann', 'approve', '--decline', two)
    Records(team, 'agent1').write({name: text for name, text in both.items() if name not in Records(team, 'cy').read()})
    ok("a creator's copy of their joint request is not offered", not joined(team), waiting(team))
    team.does('ann', 'approve', '--decline', one)
    head = next(iter(copy.values()))
    Records(team, 'agent1').write({f'pleiad.request.{slot}': head for slot in range(32)})
    works('copies in every slot stop no administrator',
          approve(team, 'ben', ask(team, 'ann', 'team', 'add', '--group', 'three', 'ben')))


def later_suspension():
    """Cy suspends Bob while a change of Bob waits, and another roster then overtakes that request."""
    team = Reference()
    team.does('ann', 'team', 'add', 'bob=' + team.join('bob'), *team.quorum())
    for i, change in enumerate((['bob=' + team.join('./laptop')], ['--role', 'admin', 'bob'])):
        code = ask(team, 'ann', 'team', 'add', *change)
        team.does('cy', 'team', 'suspend', 'bob')
        team.does('cy', 'team', 'add', '--group', f'rival{i}', 'ben', *team.quorum('cy'))
        ben = Typed(team, 'ben', 'approve', code, typing='yes\nyes\n')
        ok('the renewal is refused', ben.ends() == 1 and 'CHANGE_OVERTAKEN' in ben.screen and
           'cy suspended bob' in unwrapped(ben) and waiting(team) == [], ben.screen)
        team.does('ann', 'approve', '--decline', code)
        team.does('ann', 'team', 'resume', 'bob', *team.quorum())

    group = ask(team, 'ann', 'team', 'add', '--group', 'earlier', 'ben')
    team.does('cy', 'team', 'suspend', 'bob')
    key = ask(team, 'ann', 'team', 'add', 'bob=laptop/identity.pem.pub')
    ok('a new key that follows the suspension is joined with an earlier change', joined(team) == {group, key})
    team.does('ann', 'approve', '--decline', group)
    team.does('cy', 'team', 'add', '--group', 'rival', 'ben', *team.quorum('cy'))
    ben = Typed(team, 'ben', 'approve', key, typing='yes\nyes\n')
    ok('and is renewed', ben.ends() == 0 and len(waiting(team)) == 1, ben.screen)
    team.does('ann', 'approve', '--decline', *waiting(team))

    policy = json.loads(read(PASSKEY_EXAMPLE))
    passkey = next(who for group in policy['principals'].values() for who in group.values() if who['kind'] == 'passkey')
    code = ask(team, 'ann', 'team', 'add', '--passkey', write('passkey.json', json.dumps(passkey)), 'bob')
    team.does('cy', 'team', 'add', 'bob=' + team.join('./replacement'), *team.quorum('cy'))
    ben = Typed(team, 'ben', 'approve', code, typing='yes\nyes\n')
    ok('a passkey is not renewed for a member who has got a new key',
       ben.ends() == 1 and 'the member bob' in unwrapped(ben), ben.screen)


def application():
    team = Reference()
    write('v1.profile', team.does('ann', 'sim', 'measure', '--as', 'shop', '--', team.program))
    promote = 'profile', 'promote', '--app', 'shop', '--template', 'signing', '--template', 'disk', 'v1.profile'
    refused("a first build's name is checked", team.at('ann', *promote, '--name=-rf'), '-rf')
    write('shop-disk.json', 'mine')
    refused('no other file is replaced', team.at('ann', *promote, '--name=v1'), 'shop-disk.json', 'FILE_EXISTS')
    ok('neither has left a request', waiting(team) == [] and read('shop-disk.json') == 'mine')
    os.remove('shop-disk.json')
    works('one approval sets the application up', approve(team, 'ben', ask(team, 'ann', *promote, '--name=v1')))
    ok('with its templates and its build', all(text in members(team) for text in (
        'shop-signing is approved', 'shop-disk is approved', 'shop lists the build v1\n')), members(team))
    ok('the files are those of `policy new`',
       read('shop-disk.json') == team.does('ann', 'policy', 'new', 'disk', '--application', 'shop'))
    ok('repeating it changes nothing', 'already lists' in team.does('ann', *promote, '--name=v1'))
    team.does('ann', 'profile', 'retire', '--app', 'shop', '--yes', 'v1')
    shown = Typed(team, 'cy', 'team', 'show')
    ok('a terminal shows a retirement', shown.ends() == 0 and 'v1, which is RETIRED' in shown.screen, shown.screen)
    ok('so does a pipe', 'shop lists the build v1, which is RETIRED\n' in members(team), members(team))
    code = ask(team, 'ann', *promote, '--name=v1')
    again = team.at('cy', 'profile', 'retire', '--app', 'shop', '--yes', 'v1')
    team.does('cy', 'team', 'add', '--group', 'rival', 'ben', *team.quorum('cy'))
    ben = Typed(team, 'ben', 'approve', code, typing='yes\nyes\n')
    ok('a readmission is not renewed after a further retirement',
       ben.ends() == 1 and 'CHANGE_OVERTAKEN' in ben.screen, said(again), ben.screen)


def tampering():
    team = Reference()
    create(team, 'release')
    team.does('cy', 'key', 'freeze', '--key', 'release')
    records = Records(team, 'cy')
    code = ask(team, 'ann', 'key', 'unfreeze', '--key', 'release')
    genuine = records.read()
    head, part = genuine

    records.write({head: genuine[head].replace(b'"op":"unfreeze"', b'"op":"describe"')})
    ok('the status does not show a forged request', waiting(team) == [])
    refused('approve names the forgery', team.at('ben', 'approve'), 'signature does not verify')
    records.write({**genuine, part: genuine[part].replace(b'"name":"release"', b'"name":"harmles"')})
    refused('altered contents are refused', approve(team, 'ben', code), 'not what its requester has signed')
    records.write({**genuine, part: b''})
    refused('so are missing ones', approve(team, 'ben', code), 'not what its requester has signed')
    records.write({head: b'\x01rubbish'})
    refused('and rubbish', team.at('ben', 'approve'), 'forged or damaged')
    ok('each is removed, and the key stays frozen', head not in records.read() and not signs(team, 'ann', 'release'))

    false_proof = b'{"oidc":{"token":"a.b.c"}}'
    records.write({**genuine, head: genuine[head] + bytes(4) + len(false_proof).to_bytes(4, 'big') + false_proof})
    works('a false signature beside a genuine request is ignored', approve(team, 'ben', code))
    team.does('cy', 'key', 'freeze', '--key', 'release')
    records.write(genuine)
    refused('a completed request that is put back undoes no later freeze', approve(team, 'ben', code),
            'frozen by cy after')

    code = ask(team, 'ann', 'key', 'unfreeze', '--key', 'release')
    works('a request can be withdrawn', team.at('ann', 'approve', code, '--decline'))
    Records(team, 'agent1').write({f'pleiad.request.{slot}': b'\x01rubbish' for slot in range(32)})
    works('a creator who fills every slot stops no administrator',
          approve(team, 'ben', ask(team, 'ann', 'key', 'unfreeze', '--key', 'release')))


def full():
    team = Reference()
    create(team, 'release')
    team.does('cy', 'key', 'freeze', '--key', 'release')
    for i in range(32):
        ask(team, 'ann', 'team', 'add', '--group', f'group{i}', 'ben')
    done = team.at('ann', 'key', 'unfreeze', '--key', 'release')
    refused('a further request goes into a file', done, '32 requests wait', 'pleiad approve request-')
    file, = glob.glob('request-*.json')
    write('saved.json', '\ufeff' + json.dumps(json.loads(read(file)), indent=2).replace('\n', '\r\n'))
    write('cut.json', read(file)[:-200])
    refused('a truncated file is refused', approve(team, 'ben', 'cut.json'), 'cut.json')
    works('a colleague completes it from a file that an editor has saved', approve(team, 'ben', 'saved.json'))
    ok('the key works', signs(team, 'ann', 'release'))
    team.does('ann', 'team', 'add', 'dora=' + team.join('dora'), '--out', 'dora.json')
    works("and a roster from the file of --out", approve(team, 'ben', 'dora.json'))
    works('which can be repeated', approve(team, 'ben', 'dora.json'))
    works('overtaken requests free their slots', approve(team, 'ben', ask(team, 'ann', 'team', 'remove', 'dora')))
    team.does('ann', 'key', 'delete', '--key', 'release', '--out', 'folder')
    refused("a request without its requester's signature is not for approve",
            approve(team, 'ben', glob.glob('folder/*.json')[0]), 'pleiad approval sign')


def expiry():
    if not IS_SIMULATED:
        return ok('requests expire # SKIP waiting for hours needs the simulator', True)
    team = Reference()
    create(team, 'left', 'watched', 'refrozen')
    team.does('cy', 'key', 'freeze', '--key', 'left,watched,refrozen')
    left = ask(team, 'ann', 'key', 'unfreeze', '--key', 'left')
    refrozen = ask(team, 'ann', 'key', 'unfreeze', '--key', 'refrozen')
    ann = Typed(team, 'ann', 'key', 'unfreeze', '--key', 'watched')
    ann.shows('waiting for that')
    time.sleep(3500)
    works('a waiting command renews its request', approve(team, 'ben', ann.shows(r'now waits as (\S+)')[1]))
    ok('and ends with it', ann.ends() == 0 and signs(team, 'ann', 'watched'), ann.screen)
    refused('the requester is told of an expiry', approve(team, 'ann', left), 'has expired')
    taken = works('a colleague takes an expired request over', approve(team, 'ben', left))
    ok('which changes nothing yet', 'has expired' in taken and not signs(team, 'ann', 'left'), taken)
    works('any other administrator completes that', approve(team, 'ann', CODE.search(taken)[1]))
    ok('the key works', signs(team, 'ann', 'left'))
    team.does('cy', 'key', 'freeze', '--key', 'refrozen')
    refused('nobody takes over a request that a freeze has overtaken', approve(team, 'ben', refrozen),
            'frozen by cy after')


def sweep(what, prepare, command, is_done, team, who):
    """Kills a command at every third message, and repeats it."""
    kills = 0
    for nth in range(1, 2000, 3):
        arguments = command(prepare())
        if team.at(who, *arguments, env=kill('send:*:@(POST|PUT|DELETE):*', nth)).returncode != -9:
            break
        kills += 1
        again = team.at(who, *arguments)
        if not is_done(again):
            return ok(f'{what} can be repeated after a kill at write {nth}', False, said(again))
    ok(f'{what} can be repeated after each of {kills} kills', kills > 2)


def interrupted():
    if not can_kill('interrupted commands', ok):
        return
    team = Reference()
    create(team, 'release')
    unfreeze = 'key', 'unfreeze', '--key', 'release'
    joins = False

    def frozen():
        team.does('cy', 'key', 'freeze', '--key', 'release')

    def requested():
        frozen()
        return ask(team, 'ann', *unfreeze)

    def regrouped():
        """The sweep has more steps than a team may have groups, so Ben joins and leaves the same one."""
        nonlocal joins
        joins = not joins
        return ask(team, 'ann', 'team', 'add' if joins else 'remove', '--group', 'swept', 'ben')

    def is_regrouped(_):
        groups = json.loads(team.does('cy', 'team', 'show', '--json'))['roster'].get('groups', [])
        is_member = any(group['name'] == 'swept' and 'ben' in group['members'] for group in groups)
        return is_member == joins and waiting(team) == []

    sweep('an approval of keys', requested, lambda code: ('approve', id_of(team, 'ben', code), '--yes'),
          lambda _: signs(team, 'ann', 'release') and waiting(team) == [], team, 'ben')
    sweep('an approval of a roster', regrouped, lambda code: ('approve', id_of(team, 'ben', code), '--yes'),
          is_regrouped, team, 'ben')


def void_roster():
    """An unfreeze that ends a hold includes a roster. Another change of the team overtakes only that roster."""
    team = Reference()
    create(team, 'release')
    stop(next(iter(vaults())))
    team.does('cy', 'key', 'freeze', '--key', 'release')
    team.does('ann', 'dev', 'up', '--team', '--no-maintainer')
    team.does('ann', 'repair', '--all')
    ann = Typed(team, 'ann', 'key', 'unfreeze', '--key', 'release', typing='yes\n')
    ann.shows(CODE.pattern)
    team.does('ben', 'team', 'add', '--group', 'rivals', 'ben', *team.quorum('ben'))
    works('one colleague still completes the unfreeze', approve(team, 'ben', CODE.search(ann.screen)[1]))
    ok('the waiting command succeeds', ann.ends() == 0, ann.screen)
    ok('the key then signs', signs(team, 'ann', 'release'))


def maintainer():
    """The maintainer finishes what the last signer has left, and signs nothing."""
    if not can_kill('the maintainer', ok):
        return
    team = Reference()
    create(team, 'release')
    unsigned = ask(team, 'ann', 'key', 'delete', '--key', 'release')
    write('limits.json', '{"limits": {"log_days": 200}}')
    code = ask(team, 'ann', 'constellation', 'set', '--with', 'limits.json', '--yes')
    done = approve(team, 'ben', code, env=kill('send:*:PUT:/v1/team/roster'))
    ok('the last signer is killed before the roster is in force', done.returncode == -9, said(done))
    team.start_maintainer()
    time.sleep(300)
    ok('the maintainer finishes the change, and leaves the unsigned one', waiting(team) == [unsigned] and
       signs(team, 'ann', 'release'))
    works('all vaults have the configuration', team.at('cy', 'constellation', 'status'))


play(globals()[sys.argv[1]], end)
