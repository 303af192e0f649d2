#!/usr/bin/python3
"""From the loss of most vaults to the confirmation: who waits, what the quorum reads, and what later calls say."""
import json
import os
import shutil
import sys
import time

from harness.reference import APP, CUSTODIANS, Host, Reference, end, ok, play, policy, said, until, write
from harness.constellation import holders, replace, stop, vaults
from harness.disaster import desks, format_disk, luks

LOST_AFTER_S = 600 + 90  # The vaults notice a silent peer at their next checkpoint, which is up to a minute away.


class Team(Reference):
    def create(self, who, name, type='ed25519', *options):
        self.does(who, 'key', 'create', '--type', type, '--name', name, *options)

    def back_up(self, folder='backups'):
        self.does('ann', 'constellation', 'backup', folder)

    def lose(self, lost):
        numbers = [str(vaults()[vault]['number']) for vault in lost]
        for vault in lost:
            stop(vault)
        return said(self.at('ann', 'dev', 'up', *[word for number in numbers for word in ('--replace', number)]))

    def recover(self):
        for who in CUSTODIANS[:2]:
            self.join(who)
            self.does(who, 'constellation', 'recover', '--backup', 'backups', '--yes')

    def confirm(self, *options):
        return self.at('ann', 'constellation', 'confirm', *options, *self.quorum())


def put(agent, name, value):
    return agent.http('PUT', '/v1/secret/data/' + name, json.dumps({'data': {'value': value}}))


def get(agent, name):
    return agent.http('GET', '/v1/secret/data/' + name)


def has_value(agent, name, value):
    status, answer = get(agent, name)
    return status == 200 and answer['data']['data'] == {'value': value}


def is_named_lost(response):
    return response[0] == 404 and 'lost with the vaults before 20' in str(response[1])


def encrypt(agent, key):
    return agent.http('POST', '/v1/transit/encrypt/' + key, '{"plaintext": "AA=="}')


def check_waiting(agent, when):
    until(lambda: 'RESTORE_AWAITED' in str(get(agent, 'db')))
    responses = [get(agent, 'db'), get(agent, 'unused'), put(agent, 'db', 'early'), put(agent, 'unused', 'early'),
                 agent.http('DELETE', '/v1/secret/metadata/db'), agent.http('LIST', '/v1/secret/metadata/'),
                 agent.http('LIST', '/v1/transit/keys'), agent.http('GET', '/v1/transit/keys/unused'),
                 agent.http('POST', '/v1/transit/keys/unused', '{}'), encrypt(agent, 'unused'),
                 encrypt(agent, 'cards')]
    ok(f'{when}, every request gets 503', all(status == 503 for status, _ in responses),
       [(i, response) for i, response in enumerate(responses) if response[0] != 503])


def check_called_lost(team, when):
    for *command, key in (('sign', 'invoices'), ('key', 'describe', 'whole'), ('key', 'rotate', 'whole'),
                          ('key', 'recover', 'password'), ('policy', 'render', 'whole'),
                          ('policy', 'explain', 'sign', 'invoices'), ('key', 'freeze', 'whole'),
                          ('key', 'status', 'invoices')):
        done = team.at('ann', *command, '--key', key, input='text')
        ok(f'{when}, {command[-1]} fails for the loss of {key}, and not as a denial', done.returncode and
           f'pleiad: {key}: ' in done.stderr and f'{key} was lost with' in done.stderr and
           '127.0.0.1:' in done.stderr and 'backup may have it' in done.stderr and
           'denied' not in said(done).lower(), said(done))
    for command in ('drill', '--key', 'invoices'), ('key', 'freeze', '--key', 'whole', '--key', 'invoices', '--yes'):
        done = team.at('ann', *command)
        ok(f'{when}, the table of {" ".join(command[:2])} calls no lost key denied',
           done.returncode and 'it is lost' in done.stdout and 'denied' not in said(done).lower(), said(done))


def total():
    team = Team()
    agent = team.agent()
    team.create('ann', 'release')
    team.create('ben', 'orders', 'aes256_gcm')
    agent.http('POST', '/v1/transit/keys/cards', '{}')
    put(agent, 'db', 'saved')
    desks.folders.update(team.folders)
    format_disk()
    team.does('ann', 'key', 'track', 'disk.img')
    for name in 'stopped', 'narrowed':
        team.create('ben', name)
    team.back_up()
    team.does('ann', 'key', 'freeze', '--key', 'disk.img')
    for options in (), ('--fresh',), ():
        team.does('ann', 'key', 'rotate', '--key', 'release', *options)
    team.create('ann', 'invoices')
    team.create('ann', 'whole', 'p256')
    team.does('ann', 'key', 'split', '--name', 'password', input='text')
    put(agent, 'db', 'unsaved')
    put(agent, 'indexed', 'unsaved')
    agent.http('POST', '/v1/transit/keys/late', '{}')
    time.sleep(1)  # Backups are ordered by their dates, which count whole seconds.
    team.back_up('newer')
    team.does('ben', 'key', 'split', '--name', 'private', input='text')
    team.does('ben', 'key', 'freeze', '--key', 'stopped')
    team.does('ben', 'key', 'disallow', '--key', 'narrowed', '--to', 'ben', '--op', 'sign')

    text = team.lose(list(vaults()))
    ok('the replacement says that agents wait', 'now wait for a restore' in text, text)
    check_waiting(agent, 'before the restore')
    check_waiting(team.agent('ann'), "under an administrator's identity")
    status = team.status()
    ok('the status says so', status['awaiting_restore'] and status['status'] == 'unavailable', status)
    ok('and so does that of the vaults', 'AWAIT A RESTORE' in team.does('ann', 'constellation', 'status'))
    ok('the new vaults cannot know of a backup', status['backup_unknown'] and
       'Backup    unknown' in team.at('ann', 'status').stdout, status)
    ok('nobody is advised to give anything up yet', '--give-up' not in str(status), status)
    check_called_lost(team, 'before the restore')
    done = team.confirm()
    ok('there is nothing to confirm yet', done.returncode and '--no-restore' in done.stderr, said(done))
    team.recover()
    check_waiting(agent, 'before the confirmation')
    done = give_up(team, 'ann', 'disk.img')
    ok('no disk is given up meanwhile', done.returncode and '[RESTORE_AWAITED]' in done.stderr, said(done))
    done = team.at('ben', 'sign', '--key', 'stopped', input='text')
    ok('a restored key names one remedy', 'constellation confirm' in done.stderr and 'key unfreeze' not in done.stderr,
       said(done))
    ok('a restored backup cannot be passed over', team.confirm('--no-restore').returncode == 2)

    done = team.at('ann', 'constellation', 'confirm', '--backup', 'newer', '--out', 'request')
    ok('a disk that this desk froze is named', 'disk.img stays frozen' in done.stderr, said(done))
    ok('the requester is warned of other tracked items', '(tracked items)' in done.stderr, said(done))
    done = team.at('ben', 'approval', 'sign', 'request', '--yes', '--out', 'signed')
    report, _, further = done.stderr.partition('further losses')
    for line in ('LOST      invoices', 'BEHIND    release: a repair derives version 2 again', 'LOST      late',
                 'LOST      release: versions 3 to 4', 'LOST      secret/db: version 2', 'LOST      secret/indexed'):
        ok(f'the signer reads "{line}"', line + '\n' in report, said(done))
    ok("and what only the signer's folder knows", further.count('LOST') == 1 and 'private' in further, said(done))
    team.does('ann', 'team', 'apply', 'signed')
    team.does('ann', 'constellation', 'confirm')
    ok('the disk stays shut', luks('open', '--test').returncode == 1)
    for name in 'stopped', 'narrowed':
        ok(f'the key that the signer {name} stays frozen', f'CHANGED   {name} stays frozen' in further and
           'frozen' in team.at('ann', 'drill', '--key', name, '--json').stdout and
           team.at('ben', 'sign', '--key', name, input='text').returncode, further)
    done = team.at('ben', 'key', 'recover', '--key', 'private')
    ok("the stored report has the signer's loss", 'private was lost with the vaults' in done.stderr, said(done))
    check_called_lost(team, 'after the confirmation')
    done, response = team.at('ben', 'wrap', '--key', 'orders', input='data'), encrypt(agent, 'cards')
    ok('wraps succeed before the repair', done.returncode == 0 and response[0] == 200, done.stderr, response)
    team.at('ann', 'repair', '--all')

    done, response = team.at('ben', 'wrap', '--key', 'orders', input='data'), encrypt(agent, 'cards')
    ok('the first wraps after the repair succeed', done.returncode == 0 and response[0] == 200, done.stderr, response)
    ok('the saved value is back', has_value(agent, 'db', 'saved'))
    for who, use, key in ('ann', 'sign', 'invoices'), ('cy', 'wrap', 'late'):
        done = team.at(who, use, '--key', key, input='text')
        ok(f'a call on {key} says that it was lost', f'{key} was lost with the vaults' in done.stderr, said(done))
    for response in get(agent, 'db?version=2'), get(agent, 'indexed'), encrypt(agent, 'late'):
        ok('so does the agent', is_named_lost(response), response)
    for response in get(agent, 'unused'), agent.http('GET', '/v1/secret/metadata/unused'):
        ok('a path that no report can know may have been lost', is_named_lost(response) and 'if one was written' in
           str(response), response)
    numbers = [put(agent, name, 'new')[1]['data']['version'] for name in ('db', 'db', 'unused', 'unused')]
    ok('numbers skip once, and only where some may be lost', numbers == [1000002, 1000003, 1, 2], numbers)
    agent.http('DELETE', '/v1/secret/metadata/unused')
    ok('a path that was removed since is just absent', get(agent, 'unused') == (404, {'errors': []}))
    ok('skipping keeps the history', has_value(agent, 'db?version=1', 'saved'))
    ok('a skipped number is explained', is_named_lost(get(agent, 'db?version=7')))
    ok("every member's status has the report", 'LOST      invoices' in team.at('cy', 'status').stdout)


def stale_survivor():
    team = Team()
    agent = team.agent()
    survivor, *others = vaults()
    team.create('ann', 'everywhere', 'ed25519', '--replicas', '4')
    for name in 'frozen', 'active':
        team.does('ann', 'key', 'split', '--name', name, '--descriptor', name + '.key', input=name)
        team.does('ann', 'key', 'track', name + '.key')
    put(agent, 'db', 'stale')
    for name in 'again', 'removed':
        put(agent, name, 'first')
    agent.http('DELETE', '/v1/secret/metadata/again')
    for name in 'rotated', 'stopped':
        team.create('ben', name, 'aes256_gcm', '--replicas', '4')
    stop(survivor)
    for name in 'db', 'again':
        put(agent, name, 'saved')
    team.at('ben', 'key', 'rotate', '--key', 'rotated')
    team.at('ben', 'key', 'freeze', '--key', 'stopped')
    blob = team.does('ben', 'wrap', '--key', 'rotated', input='data')
    agent.stop()
    team.does('ann', 'dev', 'up')
    team.does('maintainer', 'constellation', 'backup', 'backups')
    team.does('agent1', 'kv', 'delete', '--all', 'secret/removed')
    team.does('ann', 'key', 'freeze', '--descriptor', 'frozen.key')
    team.lose(others)
    done = team.at('ann', 'repair', '--all')
    ok('a repair says that it waits', done.returncode and 'no lost copy is replaced' in said(done), said(done))
    done = give_up(team, 'ann', 'active.key')
    ok('so does giving up a tracked item', done.returncode and '[RESTORE_AWAITED]' in done.stderr, said(done))
    team.does('ann', 'constellation', 'confirm', '--no-restore', '--out', 'unsigned')
    ok('a surviving key keeps working', team.at('ann', 'sign', '--key', 'everywhere', input='text').returncode == 0)
    team.recover()
    done = team.confirm('--backup', 'backups')
    ok('the quorum reads of a later removal', done.stderr.count('REMOVED') == 1 and
       'REMOVED   secret/removed' in done.stderr, said(done))
    ok('tracked descriptors tell similar shares apart', done.returncode == 0 and 'frozen stays frozen' in done.stderr,
       said(done))
    codes = [team.at('ann', 'key', 'recover', '--descriptor', name + '.key').returncode
             for name in ('frozen', 'active')]
    ok('only the frozen one stays frozen', codes[0] and not codes[1], codes)
    agent = team.agent()
    ok('the backup outranks a survivor that missed a write', has_value(agent, 'db', 'saved'), get(agent, 'db'))
    ok('and an earlier removal', has_value(agent, 'again', 'saved'), get(agent, 'again'))
    ok('but no later one', get(agent, 'removed')[0] == 404, get(agent, 'removed'))
    repair = said(team.at('ann', 'repair', '--all'))
    done = team.at('ben', 'unwrap', '--key', 'rotated', input=blob)
    ok('a rotation that the survivor missed is back', done.stdout == 'data', said(done), repair)
    done = team.at('ben', 'wrap', '--key', 'stopped', input='data')
    ok('so is a freeze', done.returncode and 'frozen' in done.stderr, done.stderr, repair)


def lost_versions():
    team = Team()
    agent = team.agent()
    put(agent, 'db', 'saved')
    put(agent, 'other', 'saved')
    agent.stop()
    team.create('ann', 'unrecorded', 'ed25519', '--threshold', '2')
    kv_key, = (item['name'] for item in team.status()['items'] if item['name'].startswith('pleiad.kv.'))
    team.back_up()
    team.does('ann', 'key', 'rotate', '--fresh', '--key', kv_key)
    copy = shutil.copy(team.folder('ann') + '/keys/unrecorded.key', '.')
    team.does('ann', 'key', 'rotate', '--fresh', '--key', copy)
    agent = team.agent()
    put(agent, 'db', 'unreadable')
    team.lose(list(vaults())[1:])
    team.recover()
    done = team.confirm()
    for name in kv_key, 'secret/db', 'unrecorded':
        ok(f'the quorum reads that {name} lost a version', f'LOST      {name}: version 2\n' in done.stderr, said(done))
    lost = [item['name'] for item in team.status()['items'] if item['verdict'] == 'lost']
    ok('the status counts only that secret as lost', lost == ['secret/db'], lost)

    restored = done.stderr
    team.back_up()
    team.lose(sorted(vaults(), key=lambda vault: vault[:16] in restored)[:3])
    team.recover()
    done = team.confirm()
    ok('a survivor of an earlier restore is not counted', 'restore of 3 vaults' in done.stdout, said(done))


def only_survivor():
    team = Team()
    agent = team.agent()
    put(agent, 'db', 'unreadable')
    team.create('ann', 'everywhere', 'ed25519', '--replicas', '4')
    team.lose(list(vaults())[1:])
    done = team.at('ann', 'constellation', 'confirm', '--no-restore', '--out', 'request')
    ok("the report has the survivor's secret", 'LOST      secret/db' in done.stderr, said(done))
    team.does('ben', 'approval', 'sign', 'request', '--yes', '--out', 'signed')
    team.does('ann', 'team', 'apply', 'signed')
    response = agent.http('GET', '/v1/secret/metadata/db')
    ok('its record is copied once the quorum has signed', response[0] == 200, response)
    repair = said(team.at('ann', 'repair', '--all'))
    ok('a repair copies the key', team.at('ann', 'drill', '--key', 'everywhere').returncode == 0, repair)


def is_frozen(team, key, use='sign'):
    done = team.at('ben', *use.split(), '--key', key, input='text')
    return done.returncode and 'frozen' in done.stderr


def check_replacement_warns(team):
    lost = vaults()
    for vault in lost:
        stop(vault)
    new = [spare['endpoint'] for spare in json.loads(team.at('ann', 'dev', 'status', '--json').stdout)['spares']]
    old = [word for vault in lost.values() for word in ('--replace', vault['endpoint'])]
    asked = team.at('requester', 'constellation', 'add', *new, *old, '--yes', '--out', 'replacement')
    signed = team.at('signer', 'approval', 'sign', 'replacement', '--yes')
    for who, done in ('requester', asked), ('signer', signed):
        ok(f"the replacement's {who} is told of their freeze",
           done.returncode == 0 and f'pleiad key freeze --key {who}' in done.stderr, done.stderr)


def frozen_elsewhere():
    """Each freeze is known to one folder, which did not fill the new vaults."""
    team = Team('--spare', '4')
    team.does('ben', 'key', 'split', '--name', 'tracked', '--descriptor', 'tracked.key', input='text')
    team.does('ben', 'key', 'track', 'tracked.key', '--name', 'outside')
    for name in 'requester', 'signer', 'cosigner', 'thawed', 'active', 'deleted':
        team.create('ben', name)
    team.back_up()
    team.does('ann', 'key', 'freeze', '--key', 'deleted')
    team.does('cy', 'key', 'freeze', '--key', 'thawed')
    team.does('ann', 'key', 'unfreeze', '--key', 'thawed', *team.approval('ann', 'key', 'unfreeze', '--key', 'thawed'))
    team.status('ann')
    team.status('ben')
    for who, admin in ('requester', 'ben'), ('signer', 'cy'):
        team.folders[who] = shutil.copytree(team.folder(admin), who + '-folder')
        team.does(who, 'key', 'freeze', '--key', who)
    team.does('signer', 'key', 'freeze', '--key', 'outside')
    team.does('signer', 'key', 'delete', '--key', 'deleted', '--out', 'deletion')
    for who in 'signer', 'ben':
        team.at(who, 'approval', 'sign', 'deletion', '--yes')
    team.does('signer', 'key', 'delete', '--key', 'deleted', '--approval', 'deletion')
    team.does('ben', 'key', 'freeze', '--key', 'cosigner')
    check_replacement_warns(team)
    team.lose(list(vaults()))
    for name in 'requester', 'signer', 'deleted':  # Ann's writes make these records look newer than the changes.
        for text in 'one', 'two', 'three', 'four':
            write(f'{team.folder("ann")}/keys/{name}.labels', json.dumps({'labels': [text]}))
            team.status('ann')
    for who in 'requester', 'signer':
        team.join(who)
        team.status(who)
    team.recover()
    done = team.at('requester', 'constellation', 'confirm', '--out', 'request')
    ok('the requester reads of their freeze', 'requester stays frozen' in done.stderr, said(done))
    ok('an earlier freeze does not replace a deletion',
       "deleted stays frozen, because the team's record says that it was deleted" in done.stderr, said(done))

    silent = list(vaults())[0]
    stop(silent)
    done = team.at('signer', 'approval', 'sign', 'request', '--yes', '--out', 'signed')
    ok('a signer who cannot keep a freeze does not sign', done.returncode and not os.path.exists('signed') and
       'pleiad key freeze --key signer' in done.stderr, said(done))
    ok('a deletion counts like a freeze', 'this deletion: pleiad key freeze --key deleted' in done.stderr, said(done))
    team.does('ann', 'dev', 'up')
    until(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
    team.does('requester', 'constellation', 'confirm', '--sign-with', 'signer-folder/identity.pem')
    team.at('ann', 'repair', '--all')
    for who in 'requester', 'signer', 'cosigner':
        ok(f"the {who}'s freeze stays in force", is_frozen(team, who))
    ok('so does one by a tracked name', is_frozen(team, 'tracked.key', 'key recover'))
    for name in 'thawed', 'active':
        ok(f'{name} signs', team.at('ben', 'sign', '--key', name, input='text').returncode == 0)


def taken_name():
    team = Team()
    team.create('cy', 'release')
    public = team.does('cy', 'key', 'public', '--key', 'release')
    team.does('cy', 'constellation', 'backup', 'backups')
    team.lose(list(vaults()))
    done = team.at('agent1', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    ok('a creator waits', 'RESTORE_AWAITED' in done.stderr, said(done))
    done = team.at('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    ok('an administrator is warned', done.returncode == 0 and 'awaits a restore' in done.stderr, said(done))
    team.recover()
    team.at('ann', 'repair', '--all')
    done = team.at('ben', 'constellation', 'confirm', *team.quorum('ben'))
    ok('the requester reads of both keys', done.returncode == 0 and 'release@displaced' in done.stderr, said(done))
    team.at('ann', 'repair', '--all')
    ok('the restored key has its name in every folder, and signs',
       all(team.does(who, 'key', 'public', '--key', 'release') == public for who in team.admins) and
       team.at('cy', 'sign', '--key', 'release', input='text').returncode == 0)
    verdicts = {item['name']: item['verdict'] for item in team.status('ben')['items']}
    ok('the team keeps both', all(verdicts.get(name, 'lost') != 'lost' for name in ('release', 'release@displaced')),
       verdicts)


def no_backup():
    team = Team()
    agent = team.agent()
    team.lose(list(vaults())[:2])
    ok('the loss of half the vaults makes nobody wait', not team.status()['awaiting_restore'])
    team.does('ann', 'key', 'split', '--name', 'password', input='text')
    until(lambda: put(agent, 'db', 'lost')[0] == 200)
    team.lose(list(vaults()))
    team.does('ann', 'constellation', 'confirm', '--no-restore', '--out', 'request')
    ok('one administrator cannot end the wait', team.status()['awaiting_restore'])
    done = team.confirm('--no-restore')
    ok('the quorum can', done.returncode == 0 and 'WITHOUT A BACKUP' in done.stderr, said(done))
    done = team.at('ann', 'key', 'recover', '--key', 'password')
    ok('a split secret says that it was lost', 'password was lost with the vaults' in done.stderr, said(done))
    until(lambda: get(agent, 'db')[0] == 404)
    response = put(agent, 'db', 'new')
    ok('the agent writes again', response[0] == 200 and has_value(agent, 'db', 'new'), response)


def give_up(team, who, name):
    return team.at(who, 'repair', '--give-up', '--key', name)


def unrepaired():
    """The vaults are replaced one by one, so nobody awaits a restore, and no report names the losses."""
    team = Team()
    agent = team.agent()
    team.create('ann', 'invoices', 'ed25519', '--threshold', '3', '-n', '4')
    team.create('ann', 'whole', 'p256', '--replicas', '2')
    team.create('ann', 'moved', 'p256', '--replicas', '4')
    team.does('ann', 'key', 'split', '--name', 'password', input='text')
    team.does(APP, 'key', 'create', '--type', 'ed25519', '--name', 'own', '--grant', policy('signing'))
    for disk in 'first', 'second':
        team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', '--name', disk, disk + '.img')
    agent.http('POST', '/v1/transit/keys/cards', '{}')
    put(agent, 'db', 'value')
    copy = shutil.copy(team.folder('ann') + '/keys/moved.key', '.')
    label = {item['name'].split('/')[-1].split('-')[0]: item['name'] for item in team.status()['items']}
    done = give_up(team, 'ann', 'first.img')
    ok('a healthy disk cannot be given up', done.returncode and 'not known to be lost' in done.stderr, said(done))
    first = sorted(vaults(), key=lambda vault: vault not in holders('whole'))
    hosts = sorted(vaults()[vault]['endpoint'] for vault in first[:2])

    for vault in first[:2]:
        replace(vault)
    done = team.at('ann', 'sign', '--key', 'whole', input='text')
    ok('a lost key is named with its hosts', f'whole was lost with {hosts[0]} and {hosts[1]}; a backup may have it'
       in done.stderr and 'RESTORE_LOST' in done.stderr and done.returncode == 1, said(done))
    stop(first[2])
    done = give_up(team, 'ann', 'first.img')
    ok('a disk that a silent vault may save cannot be given up', done.returncode, said(done))
    done = team.at('ann', 'key', 'recover', '--key', 'password')
    ok('nor is such a secret called lost', done.returncode and 'lost with' not in done.stderr, said(done))
    replace(first[2])
    team.at('ann', 'repair', '--all', '--accept-loss')

    check_called_lost(team, 'without a restore')
    done = team.at('ann', 'repair', '--key', 'whole')
    ok('a repair names the hosts too', f'was lost with {hosts[0]}' in done.stdout and '--give-up' in done.stdout,
       said(done))
    for response in encrypt(agent, 'cards'), agent.http('GET', '/v1/transit/keys/cards'):
        ok('so does the agent', response[0] == 404 and 'was lost with 127.0.0.1:' in str(response), response)
    response = get(agent, 'db')
    ok('a secret that a restore could bring back does not look absent',
       response[0] == 503 and 'was lost with 127.0.0.1:' in str(response), response)
    done = team.at('agent1', 'kv', 'get', 'secret/db')
    ok('a KV secret is called by its path', 'secret/db is unreadable' in done.stderr, said(done))
    for done in (team.at(APP, 'luks', 'open', '--test', 'first.img'), team.at(APP, 'sign', '--key', 'own', input='a')):
        ok('an application, which cannot know, hears of both causes', done.returncode == 1 and 'either ' in done.stderr
           and 'was lost with 127.0.0.1:' in done.stderr and 'denied' not in done.stderr, said(done))

    done = give_up(team, 'ann', label['first'])
    ok('one administrator cannot give up a share that is left', done.returncode and 'key delete' in done.stderr,
       said(done))
    team.does('ann', 'key', 'delete', '--key', label['first'], '--out', 'requests')
    team.does('ben', 'approval', 'sign', 'requests', '--yes')
    team.at('ann', 'key', 'delete', '--key', label['first'], '--approval', 'requests')
    team.at('ann', 'repair', '--all')
    ok('the quorum can', team.status()['disks']['lost'] == 1, team.status())
    replace(first[3])
    team.at('ann', 'repair', '--all', '--accept-loss')
    for who in 'agent2', 'maintainer':
        team.join(who)
    done = team.at('agent2', 'sign', '--key', copy, input='text')
    ok('a refusal by the successors is no loss', 'DENIED' in done.stderr and 'lost' not in done.stderr, said(done))
    ok('the status advises giving up the disk',
       any(label['second'] in piece['text'] and '--give-up' in piece['text'] for piece in team.status()['advice']),
       team.status())
    for who in 'agent1', 'maintainer':
        done = give_up(team, who, label['second'])
        ok(f'{who} may not', done.returncode and 'only an administrator' in done.stderr, said(done))
    done = give_up(team, 'ben', 'second.img')
    ok('an administrator may, and keeps its descriptor', done.returncode == 0 and
       os.path.exists(done.stderr.split()[-1]), said(done))
    team.at('ann', 'repair', '--all')
    status = team.status()
    ok('no disk is left to report', not any(status['disks'].values()) and not status['unaccounted'], status)


def advice():
    team = Team()
    team.create('ann', 'release')
    shown = team.does('ann', 'status')
    ok('a note is no problem', ': no problems; 1 note\n' in shown and 'Backup    none yet' in shown and
       'status:\n - release: AT RISK' in shown, shown)
    team.take_over_hosts()
    until(lambda: team.at('ben', 'status').returncode == 0)
    dead = team.hosts[:2]
    for host in dead:
        host.kill()
    shown = team.at('ben', 'status').stdout
    ok('problems come first, and explain the headline', 'UNAVAILABLE, because of' in shown and
       0 < shown.find('first:\n1. 127.0.0.1:') < shown.find('Notes'), shown)
    ok('silent vaults may know of a backup', 'Backup    unknown' in shown and 'no backup' not in shown, shown)
    ok('no replacement is advised at first', '--replace' not in shown, shown)
    time.sleep(LOST_AFTER_S)
    command, = (piece['command'] for piece in team.status('ben')['advice'] if '--replace' in piece['command'])
    sealed = Host(9, sealed=True)
    new = {'NEW1': Host(8).endpoint, 'NEW2': sealed.endpoint}
    done = team.at('ben', *[new.get(word, word) for word in command.split()[1:]], '--yes', *team.quorum('ben'))
    ok('one command replaces two dead hosts', done.returncode == 0, command, said(done))
    for when in 'serves', 'is down':
        status = team.status('ben')
        ok(f'no backup is advised while a sealed vault {when}', status['not_backed_up'] and
           not any('constellation backup' in piece['command'] for piece in status['advice']), status)
        sealed.kill()


if __name__ == '__main__':
    play({'total': total, 'stale': stale_survivor,
          'taken': taken_name, 'none': no_backup, 'survived': only_survivor,
          'versions': lost_versions, 'unrepaired': unrepaired, 'advice': advice,
          'frozen': frozen_elsewhere}[sys.argv[1]], end)
