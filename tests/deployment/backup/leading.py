#!/usr/bin/python3
"""`pleiad restore` on the reference deployment.

usage: leading.py STORY
"""
import glob
import json
import os
import re
import shutil
import sys

from harness.agents import events
from harness.constellation import stop, vaults
from harness.killing import can_kill, kill
from harness.reference import (APP, CUSTODIANS, HOME, Reference, end, ok, path, play, policy, read, refused, said,
                               until, works, write)
from harness.vault_host import Host
from stepped import once, take

FILE = 'restore.json'
# The leader's connections fail for the three seconds of its second exchange of holds, which precedes the pages.
HOLDS_CUT_OFF = {'SIMULATION_NODE': 'cut-off',
                 'SIMULATION_FAULT': 'reset for=3500 nth=5 at=send:*:POST:/v1/team/holds/exchange'}


class Disaster(Reference):
    """Whoever has no folder of the deployment works on an empty laptop, with Cy's key."""

    def set_up(self, *options):
        super().set_up(*options)
        self.id = json.loads(read(HOME + '/team.json'))['team']
        self.does('ann', 'key', 'create', '--type=aes256_gcm', '--name=data')
        self.does('agent1', 'kv', 'put', 'secret/db', '--policy', policy('kv'), input='{"password": "kept"}')
        self.blob = self.does('ann', 'wrap', '--key=data', input='text')

    def back_up(self):
        self.at('maintainer', 'constellation', 'backup', 'backups')
        return max(glob.glob('backups/2*'))

    def lose(self, count=4):
        self.does('ann', 'dev', 'lose', *[str(vault['number']) for vault in vaults().values()][:count])

    def add_dan(self):
        """Only Cy's folder learns of this change."""
        self.does('cy', 'identity', 'new', '--no-passphrase', '--out', 'dan.pem')
        self.does('cy', 'team', 'add', 'dan=dan.pem.pub', *self.quorum('cy'))

    def lead(self, who, *options, backups='backups', **more):
        laptop = () if who in self.folders else ('--team', self.id, '--identity', self.folder('cy') + '/identity.pem')
        return self.at(who, 'restore', backups, '--yes', '--json', *laptop, *options, **more)

    def approve(self, who='ben', **more):
        return self.at(who, 'approve', FILE, '--yes', **more)

    def open(self, custodian, *options, **more):
        return self.at(custodian, 'restore', '--open', FILE, '--yes', '--json', *options, **more)

    def finish(self, leader, *options, **more):
        """The steps after the leader's first."""
        works('a colleague approves the new vaults', self.approve())
        turn('open', self.open(CUSTODIANS[0]))
        turn('restore', self.open(CUSTODIANS[2]))
        turn('approve', self.lead(leader, *options, **more))
        works('and the confirmation', self.approve())
        self.check_keys()

    def check_keys(self):
        ok('the key and the secret are back', self.does('ann', 'unwrap', '--key=data', input=self.blob) == 'text' and
           'kept' in self.does('agent1', 'kv', 'get', 'secret/db'))
        works('and repaired', self.at('ann', 'wrap', '--key=data', input='text'))

    def has_dan(self, who):
        return '\ndan ' in self.does(who, 'team', 'show')


def turn(step, done):
    ok(f'the next step is "{step}"', done.returncode == 0 and json.loads(done.stdout) == {'next': step}, said(done))


def count_restored():
    return sum(bool(events(read(log), 'restored')) for log in glob.glob(HOME + '/log/vault-*.log'))


def empty():
    """No participant has a folder, so the instance id can come only from the backup."""
    team = Disaster()
    agent = team.agent()
    instance = json.loads(read(HOME + '/team.json'))['instance_id']
    os.makedirs(team.folder('maintainer') + '/roots/tpm')
    team.does('elsewhere', 'tpm', 'certify', '--self', '--out', team.folder('maintainer') + '/roots/tpm/loose.pem')
    team.does('ann', 'team', 'suspend', 'agent2')
    team.add_dan()  # Its annex keeps the suspension, so the new vaults need both.
    backup = team.back_up()
    ok('a backup has no instance id in the clear', not any(instance in read(f) for f in glob.glob(backup + '/*.json')))
    refused('vaults that serve are not restored', team.lead('ann'), 'have their quorum')
    team.lose()
    done = team.at('laptop', 'restore', 'backups')
    ok("an empty laptop needs the team's id", done.returncode == 2 and '--team' in done.stderr, said(done))
    refused("and an administrator's key", team.at('laptop', 'restore', 'backups', '--team', team.id, '--identity',
                                                  team.folder('agent1') + '/identity.pem'), 'TEAM_ROLE')
    turn('approve', team.lead('laptop'))
    ok('a root that the quorum has not signed is not trusted',
       os.path.exists(backup + '/roots/tpm/loose.pem') and not os.path.exists('laptop/roots'))
    for command in ('team', 'invite'), ('team', 'anchor'), ('constellation', 'confirm', '--no-restore'):
        refused(f'{command[1]} needs the instance id', team.at('laptop', *command), 'instance id')
    first = read(FILE)
    turn('approve', team.lead('laptop'))
    ok('a repeated command keeps its request', read(FILE) == first)
    refused('custodians wait for the quorum', team.open(CUSTODIANS[0]), 'ROSTER_QUORUM')
    write(FILE, first[:len(first) // 2])
    refused('half a restore file is refused', team.lead('laptop'), FILE, 'get it again')
    write(FILE, '\ufeff' + json.dumps(json.loads(first), indent=2).replace('\n', '\r\n'))
    team.does('bens', 'join', FILE, '--identity', team.folder('ben') + '/identity.pem')
    works('a colleague approves a reformatted one', team.approve('bens'))
    turn('open', team.lead('laptop'))
    ok('nobody has the instance id yet', instance not in read(FILE))
    for custodian, step in zip(CUSTODIANS, ('open', 'restore')):
        turn(step, team.open(custodian, '--dir', custodian + '-laptop', '--team', team.id))
    if can_kill('a restore whose holds do not arrive', ok):
        done = team.lead('laptop', env=HOLDS_CUT_OFF)
        lacking = done.stderr.count("has not confirmed the team's restrictions")
        ok('a vault gets no page until it has the holds',
           done.returncode == 3 and lacking and count_restored() + lacking <= 4, count_restored(), said(done))
    turn('approve', team.lead('laptop'))
    ok('and afterwards each gets them', count_restored() == 4)
    works('the colleague confirms', team.approve('bens'))
    ok('the running agent serves again', until(lambda: agent.http('GET', '/v1/secret/data/db')[0] == 200))
    team.check_keys()
    turn('done', team.lead('laptop'))
    refused('the suspension is still in force', team.at('agent2', 'kv', 'get', 'secret/db'), 'suspend')
    works('`dev up` follows the new vaults', team.at('ann', 'dev', 'up'))
    ok('and has four', len(vaults()) == 4, vaults())


def absent():
    """Only Ann knows of a suspension, and the others restore without her."""
    team = Disaster()
    agent = team.agent()
    team.back_up()
    team.does('ann', 'team', 'suspend', 'agent2')
    team.lose()
    told = said(team.lead('laptop'))
    ok('the leader is told who has not signed', 'Have ann, ben run `pleiad status` once' in told, told)
    told = works('Ben approves the new vaults', team.approve())
    ok('and is told of Ann', 'Have ann run `pleiad status` once' in told, told)
    done = team.at('ben', 'key', 'create', '--type=ed25519', '--name=early')
    ok('a creation advises the restore', done.returncode == 1 and '`pleiad restore` [RECORD_LOST]' in done.stderr and
       'accept-loss' not in done.stderr, said(done))
    ok('and so does an agent', until(lambda: '`pleiad restore`' in str(agent.http('GET', '/v1/secret/data/db'))))
    turn('open', team.lead('laptop'))
    refused('a copy without a request is not called altered', team.approve(), FILE + ': this copy', 'APPROVAL_FILE')
    turn('open', team.open(CUSTODIANS[0]))
    turn('restore', team.open(CUSTODIANS[1]))
    turn('approve', team.lead('laptop'))
    told = said(team.at('ben', 'approve', FILE))
    ok('the confirmation names Ann and suspensions',
       'Have ann run `pleiad status` before' in told and 'undoes each later suspension, retirement' in told, told)
    team.at('ann', 'status')
    works('Ben confirms once she has', team.approve())
    refused('the suspension is in force', team.at('agent2', 'kv', 'get', 'secret/db'), 'suspend')
    team.does('ann', 'constellation', 'backup', 'later')
    refused('vaults that serve are not restored again', team.lead('laptop', backups='later'), 'nothing was restored')
    team.back_up()
    ok('a repeated command claims no restore', 'nothing more was restored' in team.does('laptop', 'restore', 'backups'))


def faulty():
    team = Disaster()
    whole = team.back_up()
    team.add_dan()
    newest = team.back_up()
    team.lose()
    file = glob.glob(newest + '/*.backup')[0]
    for what, name, change in [('damaged', file, lambda data: data[:-500] + bytes([data[-500] ^ 1]) + data[-499:]),
                               ('truncated', file, lambda data: data[:-500]),
                               ('altered', newest + '/instance.json', lambda data: b'{}'),
                               ('half-indexed', newest + '/index', lambda data: data[:-1])]:
        os.rename(name, 'intact')
        with open('intact', 'rb') as intact, open(name, 'wb') as out:
            out.write(change(intact.read()))
        refused(f'a backup that is {what} is named, and another offered', team.lead('laptop'), name,
                'the newest whole backup is ' + whole)
        os.replace('intact', name)
    refused("so is another team's", team.at('laptop', 'restore', 'backups', '--team', '1' * 64, '--identity=dan.pem'),
            newest, 'another team')
    ok('nothing has changed', not os.path.exists('laptop') and not os.path.exists(FILE))
    os.remove(file)
    refused('a half-uploaded backup is refused', team.lead('laptop'), file, whole)
    turn('approve', team.lead('laptop', backups=whole))
    team.finish('laptop', backups=whole)
    ok('the roster is still the newest one', team.has_dan('ann'))


def newer():
    """The team has changed since its last backup."""
    team = Disaster()
    team.does('ben', 'team', 'show')
    team.back_up()
    take('overtaken', first=once(team.add_dan))
    team.does('cy', 'team', 'add', '--role=admin', 'dan=dan.pem.pub', *team.quorum('cy'))
    addresses = [vault['endpoint'] for vault in vaults().values()]
    team.lose()
    team.does('ben', 'constellation', 'add', *addresses, *('--replace=' + a for a in addresses), '--yes', '--out=add')
    for command in ('approve', 'add'), ('approval', 'sign', 'add', '--out=signed'):
        refused(f'{command[0]} exports a newer roster', team.at('cy', *command, '--yes'), 'ROSTER_STALE', 'team-')
        os.remove(*glob.glob('team-*.json'))
    refused("a roster below the vaults' serial is refused", team.lead('laptop', backups='overtaken'), 'no source has')
    ok('--force warns of that', 'UNDOES' in said(team.lead('laptop', '--force', '--out=forced', backups='overtaken')))
    turn('approve', team.lead('laptop'))
    refused('a colleague who knows a newer roster refuses', team.approve('cy'), 'ROSTER_STALE')
    export, = glob.glob('team-*.json')
    ok('their file has no instance id', 'instance_id' not in read(export))
    turn('approve', team.lead('laptop', '--from', export))
    team.finish('laptop')
    ok('the change stays, and nobody is on another history', team.has_dan('ben') and team.has_dan('cy'))
    team.back_up()
    ok('verifying a backup updates a stale folder',
       'has taken roster' in said(team.at(CUSTODIANS[1], 'constellation', 'backup', '--verify', 'backups')))


def fork():
    """No signer knows of the last change."""
    team = Disaster()
    team.back_up()
    team.add_dan()
    team.join(CUSTODIANS[1], 'cy')
    team.does('cy', 'constellation', 'backup', 'withheld')
    team.does('cy', 'team', 'set', '--replicas=4', *team.quorum('cy'))
    team.does('cy', 'team', 'suspend', 'agent2')
    team.lose()
    turn('approve', team.lead('laptop'))
    works('the restore begins', team.approve())
    shown = team.at('cy', 'join', FILE)
    refused('a member sees that a suspension would end', shown, 'END 1 of the suspensions')
    outdated = re.search(r'--abandon (\w+)', shown.stderr)[1]
    refused('a custodian who knows of it sends nothing', team.open(CUSTODIANS[1]), 'ROSTER_FORK', 'dan', 'team-')
    team.join(CUSTODIANS[0], 'ben')
    refused('nor does anybody for a backup that has it',
            team.at(CUSTODIANS[0], 'constellation', 'recover', '--backup=withheld', '--yes'), 'ROSTER_FORK')
    refused('which does not verify either', team.at('ben', 'constellation', 'backup', '--verify', 'withheld'),
            'ROSTER_FORK')
    turn('open', team.open(CUSTODIANS[0]))
    turn('restore', team.open(CUSTODIANS[2]))
    turn('done', team.lead('laptop', *team.quorum()))
    for replicas in '2', '3':
        team.does('laptop', 'team', 'set', '--replicas', replicas, *team.quorum())
    ok('a forked member does not follow silently', team.has_dan('cy'))
    invitation = write('invitation.json', team.does('ben', 'team', 'invite'))
    for who, file in ('cy', invitation), (CUSTODIANS[1], FILE):
        done = team.at(who, 'join', file, '--abandon', outdated)
        refused(f'{file} shows what was undone', done, 'ROSTER_FORK', 'dan')
        digest = re.search(r'--abandon (\w+)', done.stderr)[1]
        works('the right digest abandons it', team.at(who, 'join', file, '--abandon', digest))
        ok('and keeps a copy', not team.has_dan(who) and glob.glob(team.folder(who) + '/abandoned.*'))
    works('the member works again', team.at('cy', 'key', 'freeze', '--key=data'))


def with_survivors(count):
    team = Disaster()
    team.back_up()
    team.add_dan()
    team.lose(4 - count)
    turn('approve', team.lead('laptop'))
    team.finish('laptop')
    ok("the survivors' roster has counted", team.has_dan('ben'))
    turn('done', team.lead('laptop'))


def one_survivor():
    with_survivors(1)


def two_survivors():
    with_survivors(2)


def outage():
    """One vault was down before the others were lost."""
    team = Disaster()
    team.back_up()
    team.does('ann', 'key', 'split', '--name=late', input='a secret')
    stop(next(iter(vaults())))
    ok('the last backup lacks a vault', len(glob.glob(team.back_up() + '/*.backup')) == 3)
    team.lose()
    ok('the leader is told', 'a vault was down' in said(team.lead('laptop')))
    team.finish('laptop')
    ok('it is restored', team.does('ann', 'key', 'recover', '--key=late') == 'a secret')
    turn('done', team.lead('laptop'))


def elsewhere():
    """The new hosts have other addresses, and no source has the last configuration."""
    team = Disaster('--spare=4')
    team.back_up()
    team.does('cy', 'constellation', 'set', '--allow', '1' * 64, '--yes', *team.quorum('cy'))
    write('invitation.json', team.does('cy', 'team', 'invite'))
    hosts = [spare['endpoint'] for spare in json.loads(team.does('ann', 'dev', 'status', '--json'))['spares']]
    team.does('ann', 'dev', 'build')
    for vault in vaults():
        stop(vault)
    team.does('ann', 'dev', 'update', '1')
    refused('a locked vault is not given up', team.lead('laptop', *hosts), 'may not be lost')
    stop(next(iter(vaults())))
    done = team.lead('laptop', *hosts[:3])
    ok('each lost vault needs a host', done.returncode == 2 and 'each needs' in done.stderr, said(done))
    done = team.lead('laptop', *hosts, '--from=invitation.json')
    ok("the backup's configuration goes on", done.returncode == 0 and "backup's settings" in done.stderr, said(done))
    works('a colleague approves', team.approve())
    os.remove(FILE)
    turn('open', team.lead('laptop', *hosts))
    turn('open', team.open(CUSTODIANS[0]))
    turn('restore', team.open(CUSTODIANS[1]))
    turn('done', team.lead('laptop', *hosts, *team.quorum()))
    for who in 'ann', 'agent1':
        team.does(who, 'join', FILE)
    team.check_keys()


def rated():
    """Intel rates the new hosts in two ways, neither of which the roster accepts."""
    team = Disaster()
    team.back_up()
    for vault in vaults():
        stop(vault)
    ratings = 'ConfigurationAndSWHardeningNeeded', 'OutOfDate'
    hosts = [Host(11 + i, admin_folder=team.folder('ann'), tcb=ratings[i % 2]).endpoint for i in range(4)]
    both = [word for rating in ratings for word in ('--tcb', rating)]
    refused('the error names both options', team.lead('ann', *hosts), ' '.join(both) + ' to this command')
    refused('one is not enough', team.lead('ann', *hosts, *both[:2]), 'PROFILE_TCB')
    done = team.open(CUSTODIANS[0], *both)
    ok('a custodian takes none', done.returncode == 2 and '--tcb does not go with --open' in done.stderr, said(done))
    turn('approve', team.lead('ann', *hosts, *both))
    done = team.approve()
    ok('the colleague sees the ratings', done.returncode == 0 and all(map(said(done).count, ratings)), said(done))
    turn('open', team.open(CUSTODIANS[0]))
    turn('restore', team.open(CUSTODIANS[1]))
    turn('done', team.lead('ann', *hosts, *both, *team.quorum()))
    team.does('agent1', 'join', FILE)
    team.check_keys()


def misled():
    """The restore file brings a false instance id, and a newer backup appears in the middle."""
    team = Disaster()
    opened = team.back_up()
    late = team.back_up()
    os.rename(late, 'late')
    team.lose(2)
    turn('approve', team.lead('laptop'))
    shutil.copy(FILE, 'old.json')
    works('a colleague approves', team.approve())
    done = team.at(CUSTODIANS[0], 'restore', FILE)
    ok('a custodian who forgets --open is told', done.returncode == 2 and '--open' in done.stderr, said(done))
    refused('a signer without a folder is told to join', team.approve('nowhere'), 'pleiad join')
    forged = json.loads(read(FILE))
    forged['anchor']['instance_id'] = 'A' * 43
    turn('open', team.open(CUSTODIANS[0]))
    turn('restore', team.open(CUSTODIANS[1]))
    os.rename('late', late)
    write(FILE, json.dumps(forged))
    refused('a folder refuses another instance id', team.lead('ben'), 'another instance id')
    refused('a false one confirms nothing, even with --force', team.lead('laptop', '--force'), 'opens none')
    team.does('laptop', 'join', HOME + '/invitation.json')
    os.remove(FILE)
    refused('another backup is refused', team.lead('laptop', backups=late), 'has opened the backup of')
    ok('the one that is open is restored', 'this restores ' + opened in said(team.lead('laptop')))
    ok('an old copy of the file confirms nothing', 'NOT confirmed' in said(team.at('ben', 'approve', 'old.json')))
    works('the quorum confirms', team.approve())
    refused('a backup that comes too late is not reported as restored', team.lead('laptop', backups=late),
            'nothing comes from this backup')
    turn('done', team.lead('laptop', backups=opened))
    team.check_keys()


def false_invitation():
    """The leader has a false instance id from the start, and no vault survives."""
    team = Disaster()
    team.back_up()
    team.lose()
    forged = json.loads(read(HOME + '/invitation.json'))
    forged['anchor']['instance_id'] = 'A' * 43
    turn('open', team.lead('laptop', '--from', write('forged.json', json.dumps(forged)), *team.quorum()))
    team.at('laptop', 'status')  # It must not mark the new vaults under that id.
    for custodian, step in zip(CUSTODIANS, ('open', 'restore')):
        turn(step, team.open(custodian, '--dir', custodian + '-laptop', '--team', team.id))
    refused('the restore stops', team.lead('laptop'), 'opens none')
    refused('so does a forced confirmation', team.at('laptop', 'constellation', 'confirm', '--force'), 'opens none')
    os.remove(FILE)
    turn('done', team.lead('ann', *team.quorum()))
    team.check_keys()


def roots():
    """The team has no keys, and replaces a root of trust after its backup."""
    def trust(label):
        pem = team.does(label, 'tpm', 'certify', '--self')
        cert = ''.join(pem.splitlines()[1:-1]).translate(str.maketrans('+/', '-_', '='))
        listed = [*first, {'cert': cert, 'label': label, 'tee': 'tpm', 'trust': 'custom'}]
        team.does('ann', 'constellation', 'set', '--with', write('with.json', json.dumps({'roots': listed})), '--yes',
                  *team.quorum())

    team = Reference()
    first = json.loads(read(HOME + '/config.json'))['config']['roots']
    trust('old')
    team.does('ann', 'constellation', 'backup', 'backups')
    named, = glob.glob('backups/2*')
    trust('new')
    team.does('ann', 'constellation', 'backup', 'backups')
    team.does('ann', 'dev', 'lose', *'1234')
    done = team.at('laptop', 'restore', named, '--team', json.loads(read(HOME + '/team.json'))['team'], '--identity',
                   HOME + '/identity.pem', '--yes')
    refused('an empty laptop plans no restore without keys', done, 'has no key')
    ok('it trusts the roots of the newest configuration', os.listdir('laptop/roots/tpm') == ['new.pem'])


def kills():
    """Each step is killed in the middle, and somebody else goes on."""
    def dies(done):
        ok('a command is killed', done.returncode == -9, done.returncode, said(done))

    if not can_kill('an interrupted restore', ok):
        return
    team = Disaster()
    team.back_up()
    team.lose()
    for nth in 2, 4, 8:
        dies(team.lead('first', env=kill('file:*', nth)))
    turn('approve', team.lead('first'))
    shutil.rmtree(path('first'))
    dies(team.approve(env=kill('send:*:PUT:/v1/team/roster', 3)))
    dies(team.lead('second', env=kill('send:*:@(PUT|POST):/v1/config', 3)))
    turn('open', team.lead('third'))
    turn('open', team.open(CUSTODIANS[0]))
    dies(team.open(CUSTODIANS[1], env=kill('send:*:POST:/v1/restore/part', 3)))
    turn('open', team.lead('third'))
    turn('restore', team.open(CUSTODIANS[2]))
    dies(team.lead('third', env=kill('send:*:POST:/v1/restore/page', 2)))
    turn('approve', team.lead('fourth'))
    dies(team.approve(env=kill('send:*:PUT:/v1/team/roster', 2)))
    turn('done', team.lead('ann'))
    team.check_keys()


def late_split():
    """A split that the backup lists as unfinished may have come into use afterwards."""
    if not can_kill('an unfinished split in a backup', ok):
        return
    team = Disaster()
    split = 'key', 'split', '--grant', policy('secret'), '--name', 'late'
    team.at(APP, *split, input='a secret', env=kill('send:*:POST:/v1/keys/*/activate', 4))
    ok('the shares of an unfinished split are accounted for', not team.status()['unaccounted'])
    team.back_up()
    team.does(APP, *split, input='a secret')
    team.lose()
    turn('approve', team.lead('ann'))
    team.finish('ann')
    ok('but not after a restore, so that their vaults stay', team.status()['unaccounted'] == 4, team.status())


def dated_ahead():
    """The first of two backups is named as if the site's clock had been years ahead."""
    team = Disaster()
    older = team.back_up()
    os.rename(older, first := 'backups/29' + os.path.basename(older)[2:])
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=later')
    ok('the older backup has the later name', team.back_up() == first and len(glob.glob('backups/2*')) == 2)
    team.lose()
    turn('approve', team.lead('ann'))
    team.finish('ann')
    works('and so is the later key', team.at('ann', 'sign', '--key=later', input='text'))


def lost_keys():
    """Two keys that had one replica each are lost, one after the other, while the vaults keep their quorum."""
    team = Disaster()
    hosts = list(vaults().items())

    def create(name, vault):
        team.does('ann', 'key', 'create', '--type=p256', '--name', name, '--replicas=1', '--vault', vault)

    def replace(vault, host):
        stop(vault)
        team.does('ann', 'dev', 'up', '--team', '--no-maintainer', '--replace', str(host['number']))
        team.at('ann', 'repair', '--all')

    shutil.copytree(team.back_up(), 'earlier/' + os.path.basename(max(glob.glob('backups/2*'))))
    for name, (vault, _) in zip(('one', 'other'), hosts):
        create(name, vault)
    team.back_up()
    refused('nothing is restored while nothing is lost', team.lead('ann'))
    replace(*hosts[0])
    team.back_up()
    replace(*hosts[1])
    ok('the status names the command', '--from BACKUPS' in team.at('ann', 'status').stdout)
    refused('a backup without the keys is refused', team.lead('ann', backups='earlier'), 'no backup there has it')
    told = team.does('ann', 'restore', 'backups', '--yes')
    ok('the leader is told who does what next', '2 more custodians must open the backup' in told and
       f'`pleiad restore --open {FILE}`' in told and 'new vaults' not in told, told)
    for _ in 'the newest backup has one of the keys', 'an older one has the other':
        turn('open', team.lead('ann'))
        turn('open', team.open(CUSTODIANS[0]))
        turn('restore', team.open(CUSTODIANS[1]))
        turn('approve', team.lead('ann'))
        works('a colleague confirms the restore', team.approve())
    for name in 'one', 'other':
        works(f'the key {name} signs again', team.at('ann', 'sign', '--key', name, input='text'))
    team.check_keys()


play(globals()[sys.argv[1]], end)
