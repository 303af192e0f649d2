#!/usr/bin/python3
"""The team looks after its data owners' keys while the owners are offline. The argument names the story."""
import contextlib
import glob
import json
import os
import re
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness.reference import (CUSTODIANS, HOME, PLEIAD, Host, constellation, end, ok, play, read, said, skip, until,
                               vault_host, write)
from harness.maintainer import Service
from harness.parcel import Courier, copies
from harness.simulator_control import IS_SIMULATED, arm, fired
from harness.waiting import id_of
from users import V1, PasskeyUser, Provider, User, use_fake_time


class Operated(Provider):
    def set_up(self, *options):
        super().set_up(*options)
        self.endpoints = {vault: about['endpoint'] for vault, about in constellation.vaults().items()}

    def counts(self):
        return {verdict: n for verdict, n in self.status()['data_owners']['notes'].items() if n}

    def await_vaults(self):
        until(lambda: self.at('ann', 'constellation', 'status').returncode == 0)

    def first_holders(self, user):
        return [host for host in self.hosts if host.endpoint in map(self.endpoints.get, user.holders)]

    def new_host(self, **more):
        return Host(len(vault_host.hosts) + 1, **more)

    def replace(self, old, new, *options):
        done = self.at('ann', 'constellation', 'add', '--yes', *(host.endpoint for host in new), *options,
                       *(f'--replace={host.endpoint}' for host in old), *self.quorum())
        if done.returncode == 0:
            for host in old:
                host.switch_off()
            self.hosts = [host for host in self.hosts if host not in old] + new
        return done

    @contextlib.contextmanager
    def without(self, host):
        host.kill()
        yield
        host.start()
        self.await_vaults()

    def recover(self):
        for who in CUSTODIANS[:2]:
            self.join(who)
            self.does(who, 'constellation', 'recover', '--backup', 'backups', '--yes')

    def confirm(self):
        done = self.at('ann', 'constellation', 'confirm', *self.quorum())
        self.join(self.folder(V1))
        return done

    def restore(self):
        self.recover()
        done = self.confirm()
        assert done.returncode == 0, said(done)
        return said(done)

    def lose(self, vaults):
        numbers = [constellation.vaults()[vault]['number'] for vault in vaults]
        for vault in vaults:
            constellation.stop(vault)
        self.does('ann', 'dev', 'up', *(f'--replace={number}' for number in numbers))

    def next_build(self):
        build = os.path.abspath(shutil.copy(vault_host.program('pleiad-vaultd-sim'), 'next-vaultd'))
        with open(build, 'ab') as program:
            program.write(b'\0')
        return build, write('next.profile', self.does('ann', 'sim', 'measure', '--as', 'vault', '--', build))


def is_refused_everywhere(team, user, grant, state):
    """The application asks each vault first, with a grant from before the owner's decision. Three have the key."""
    newest, user.grant = user.grant, grant
    answers = [user.read(first=vault['vault_id']) for vault in team.status()['vaults']]
    user.grant = newest
    return all(done.returncode for done in answers) and sum(state in done.stderr for done in answers) >= 3


def acceptance():
    team = Operated()
    alice, bob = User(team, 'alice').enrol(), User(team, 'bob').enrol()
    bob.decides('--state', 'frozen')
    shown = team.does('ann', 'status')
    ok('the status has one row for the application',
       'notes: 1 healthy, 1 frozen' in shown and 'no unaccounted' in shown and 'AT RISK' in shown, shown)
    lost = next(vault for vault in alice.holders if vault in bob.holders)
    team.does('ann', 'dev', 'up', '--replace', str(constellation.vaults()[lost]['number']))
    planned = team.at('ann', 'repair', '--all', '--dry-run')
    ok('a lost vault degrades both, and a dry run leaves that',
       'replicas of 2 keys' in planned.stdout and team.counts() == {'degraded': 2}, said(planned))
    team.does('maintainer', 'maintain', '--once', '--backup', 'backups', '--metrics', 'metrics')
    wanted = [f'pleiad_data_owner_keys{{application="notes",status="{status}"}} 1' for status in ('ok', 'suspended')]
    ok('the maintainer copies them, backs them up and counts them',
       {*wanted, 'pleiad_not_backed_up 0'} <= set(read('metrics').splitlines()), read('metrics'))
    team.does('ann', 'constellation', 'update', '--build', team.file(team.does('ann', 'dev', 'build')), *team.quorum(),
              '--run', f'"{PLEIAD}" dev update $PLEIAD_ENDPOINT')
    ok('an update keeps them', alice.readable())
    team.does('ann', 'dev', 'up', *(f'--replace={vault["number"]}' for vault in constellation.vaults().values()))
    team.restore()
    ok('and so does a restore', alice.readable() and not bob.readable() and team.counts() == {'ok': 1, 'suspended': 1})


def hosts():
    team = Operated()
    alice, bob, carol = (User(team, name).enrol() for name in ('alice', 'bob', 'carol'))
    earlier = {user: user.grant for user in (bob, carol)}
    team.take_over_hosts()
    team.await_vaults()
    with team.without(next(host for host in team.first_holders(bob) if host in team.first_holders(carol))):
        bob.amend('--state', 'frozen').relay()
        carol.amend('--state', 'deleted').relay()
        done = team.at('ann', 'repair', '--all')
        ok('no copy takes the place of a silent one', done.returncode and 'missing replicas' not in said(done), done)
    done = team.at('ann', 'status')
    ok('the status finds the copies that missed a grant',
       done.returncode == 1 and '2 keys have a copy' in done.stdout, done)
    team.does('ann', 'repair', '--all')
    ok('a repair relays the deletion', is_refused_everywhere(team, carol, earlier[carol], 'deleted'))

    order = sorted(team.hosts, key=lambda host: host not in team.first_holders(alice))
    new = [team.new_host() for _ in order]
    done = [team.replace([order[i]], [new[i]]) for i in range(3)]
    ok('the last copy is not removed',
       [one.returncode for one in done] == [0, 0, 1] and 'last current copy' in done[2].stderr, *map(said, done))
    for i in 2, 3:
        team.does('ann', 'repair', '--all')
        assert alice.readable()
        done = team.replace([order[i]], [new[i]])
        assert done.returncode == 0, said(done)
    team.does('ann', 'repair', '--all')
    ok('the first descriptor works after all hosts were replaced', alice.readable(), alice.read())
    ok('the freeze has followed, and the deleted key has not',
       team.counts() == {'ok': 1, 'suspended': 1} and is_refused_everywhere(team, bob, earlier[bob], 'frozen'))


def restore():
    team = Operated()
    alice, bob, carol, dave = (User(team, name).enrol() for name in ('alice', 'bob', 'carol', 'dave'))
    earlier = {user: user.grant for user in (bob, carol, dave)}
    team.take_over_hosts()
    team.await_vaults()
    dave.decides('--state', 'frozen')
    team.does('ann', 'constellation', 'backup', 'backups')
    bob.decides('--state', 'frozen')
    carol.decides('--state', 'deleted')
    survivor = next(host for host in team.first_holders(bob) if host in team.first_holders(carol))
    lost = [host for host in team.hosts if host is not survivor]
    for host in lost:
        host.kill()
    done = team.replace(lost, [team.new_host() for _ in lost])
    ok('an approved template alone causes no warning',
       done.returncode == 0 and 'data owners' not in done.stderr, said(done))
    report = team.restore()
    ok('the report counts the keys that remain', 'notes (data owners): 3 keys found' in report, report)
    ok('a restore brings the keys back', alice.readable() and team.counts() == {'ok': 1, 'suspended': 2},
       team.at('ann', 'status').stdout)
    for user, state in (bob, 'frozen'), (carol, 'deleted'), (dave, 'frozen'):
        ok(f"{user.name}'s stays {state}", is_refused_everywhere(team, user, earlier[user], state))

    template, roster = json.loads(read(team.first)), json.loads(team.does('ann', 'team', 'show', '--json'))['roster']
    alice.decides('--policy', team.file({**template, 'vault_profiles': {'pinned': roster['vault_profiles'][0]}}))
    update = 'constellation', 'update', '--build', team.next_build()[1], '--run', 'false', *team.quorum()
    done, forced = team.at('ann', *update), team.at('ann', *update, '--force')
    ok('only a forced update strands an owner who has pinned the build',
       '1 of these keys' in done.stderr and 'updating' not in done.stderr and 'updating' in forced.stderr, done, forced)


def destroyed():
    use_fake_time()
    team = Operated()
    alice, bob = (PasskeyUser(team, name).enrol() for name in ('alice', 'bob'))
    team.does('ann', 'constellation', 'backup', 'backups')
    bob.decides(state='deleted')
    team.restart_after(8)
    until(lambda: 'has deleted the key' in bob.relay(team.file(bob.signed(serial=1))).stderr)
    team.lose(set(constellation.vaults()) - {bob.holders[0]})
    team.recover()
    done = team.confirm()
    ok('no restore is confirmed with a key that a survivor has destroyed',
       done.returncode and 'has deleted the key' in said(done) and bob.handle in said(done), said(done))
    bob.relay()
    done = team.confirm()
    ok('until the last grant is applied again',
       done.returncode == 0 and alice.readable() and not bob.readable(), said(done))


def listed():
    """Alice's key is lost with its vaults, one after the other. Bob has deleted his since the backup."""
    team = Operated()
    alice, bob = (User(team, name).enrol() for name in ('alice', 'bob'))
    team.does('ann', 'constellation', 'backup', 'backups')
    for vault in alice.holders:
        if vault == alice.holders[-1]:
            bob.decides('--state', 'deleted')
        team.lose([vault])
    team.join(team.folder(V1))
    ok('a key is lost', not alice.readable())
    lead = 'ann', 'key', 'restore', 'notes (data owners)', '--from', *glob.glob('backups/2*'), '--yes'
    team.does(*lead)
    for who in CUSTODIANS[:2]:
        team.does(who, 'restore', '--open', 'restore.json', '--yes')
    team.does(*lead)
    ok('it stays unusable until the quorum confirms its restore', not alice.readable())
    done = team.at('ben', 'approve', 'restore.json', '--yes')
    ok('the signer is told whose keys come back', 'notes (data owners) comes back' in said(done), said(done))
    ok('the lost key works again', alice.readable(), said(alice.read()))
    ok('and the deleted one does not', not bob.readable())


def limited_backups():
    if not IS_SIMULATED:
        return skip('restrictions while backups are limited', 'waiting for minutes needs the simulator')
    team = Operated()
    alice, bob = (PasskeyUser(team, name).enrol() for name in ('alice', 'bob'))
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=release')
    service = Service(team, '--backup=backups')
    while 'backups are now 120 s apart' not in service.log():
        team.does('ann', 'key', 'rotate', '--key=release')
        time.sleep(3)
    earlier = bob.grant
    for what, restrict in (('a freeze', lambda: team.does('cy', 'key', 'freeze', '--key=release')),
                           ('a hold', lambda: team.does('cy', 'team', 'suspend', 'agent1')),
                           ("an owner's freeze", lambda: bob.decides(state='frozen'))):
        time.sleep(10)
        before = set(glob.glob('backups/2*'))
        restrict()
        time.sleep(10)
        ok(f'{what} gets a backup despite the limit', set(glob.glob('backups/2*')) - before, service.log())
    service.kill()
    team.lose(list(constellation.vaults()))
    team.restore()
    ok("the owner's key stays frozen", alice.readable() and is_refused_everywhere(team, bob, earlier, 'frozen'))


def overlapping_creation():
    if not IS_SIMULATED:
        return skip('a repair during a creation', 'pausing the application needs the simulator')
    team = Operated()
    users = [User(team, f'user{number}') for number in range(6)]
    for user in users:
        pause = arm('pause on=app for=3000 at=send:*:POST:/v1/keys/*/replicate')
        with ThreadPoolExecutor(1) as pool:
            creation = pool.submit(user.enrol, env={'SIMULATION_NODE': 'app'})
            until(lambda: fired(pause))
            report = team.does('ann', 'repair', '--all')
            assert 'replicas of 1 key' in report and not creation.done(), report
            creation.result()
    answers = [user.relay().stdout for user in users]
    ok('a repair during a creation adds no fourth replica', all('all 3 copies' in text for text in answers), answers)
    ok('and the keys work', all(user.readable() for user in users) and team.counts() == {'ok': len(users)})


def restored_rival():
    team = Operated()
    jo = PasskeyUser(team, 'jo').enrol()
    team.does('ann', 'constellation', 'backup', 'backups')
    for vault in jo.holders[1:]:
        team.lose([vault])
    constellation.stop(jo.holders[0])
    second = jo.misdated().enrol()
    team.does('ann', 'dev', 'up')
    jo.decides()
    team.restore()
    done = jo.amend(state='frozen').relay()
    ok('a freeze reaches a key that was restored beside another from its grant',
       'all 6 copies' in done.stdout and team.counts() == {'suspended': 2} and not second.readable(), said(done))


def frozen_team_key():
    team = Operated()
    team.does('ann', 'key', 'create', '--type', 'aes256_gcm', '--name', 'cold', '--replicas', '3')
    blob = team.does('ann', 'wrap', '--key', 'cold', input='data')
    team.does('ann', 'key', 'freeze', '--key', 'cold')
    for vault in copies(HOME + '/keys/cold.key'):
        team.lose([vault])
        team.does('maintainer', 'repair', '--all')
    states = [copy['state'] for copy in json.loads(team.does('ann', 'key', 'list', '--json'))
              if copy.get('name') == 'cold']
    ok("like an owner's, the team's frozen key outlasts its hosts", states == ['frozen'] * 3, states)
    approval = team.approval('ann', 'approval', 'request', '--op', 'unfreeze', '--key', 'cold')
    team.does('ann', 'key', 'unfreeze', '--key', 'cold', *approval)
    ok('and opens its data once it is unfrozen', team.does('ann', 'unwrap', '--key', 'cold', input=blob) == 'data')


def sealed_successors():
    team = Operated('--sealed')
    User(team, 'alice').enrol()
    for number in '1', '2':
        team.does('ann', 'dev', 'up', '--replace', number)
        team.does('ann', 'repair', '--all')
    ok('`dev up --replace` keeps the vaults sealed', team.counts() == {'ok': 1}, team.counts())
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'own')
    status = team.at('ann', 'status').stdout
    ok('the status advises no backup that they would refuse',
       'sealed vaults take none' in status and 'constellation backup' not in status, status)


def sealed():
    team = Operated('--sealed')
    alice, bob = User(team, 'alice').enrol(), User(team, 'bob').enrol()
    team.take_over_hosts()
    team.await_vaults()
    build, profile = team.next_build()
    first, second, third, _ = team.hosts
    done = team.replace([first], [team.new_host(sealed=True, build=build)], '--build', profile)
    ok('a new build may join while three accepted vaults stay', done.returncode == 0, said(done))
    team.does('ann', 'repair', '--all')
    done = team.replace([second], [team.new_host()])
    ok('an unlockable successor is refused', done.returncode == 1 and '2 of these keys' in done.stderr, said(done))
    done = team.replace([second], [team.new_host(sealed=True)])
    team.does('ann', 'repair', '--all')
    ok('a sealed one of the old build needs no owner', done.returncode == 0 and team.counts() == {'ok': 2}, said(done))

    template, successor = team.template(V1), team.new_host(sealed=True, build=build)
    alice.decides('--policy', template)
    done = team.replace([third], [successor])
    ok('one owner who has not agreed stops the next replacement',
       done.returncode == 1 and '1 of these keys' in done.stderr and 'strand' in done.stderr, said(done))
    bob.decides('--policy', template)
    _, request = team.approval('ann', 'constellation', 'add', '--yes', successor.endpoint, '--replace', third.endpoint)
    bob.decides('--policy', team.first)
    done = team.at('ann', 'team', 'apply', request)
    ok('and so does one who withdraws while the request waits',
       done.returncode == 1 and '1 of these keys' in done.stderr and 'strand' in done.stderr, said(done))
    third.kill()
    done = team.replace([third], [successor])
    ok('but not that of a dead host', done.returncode == 0 and '1 of these keys' in done.stderr, said(done))
    done = team.at('ann', 'repair', '--all')
    ok('a repair leaves that key to its owner', done.returncode == 1 and '1 key has too few vaults' in said(done) and
       team.counts() == {'ok': 1, 'degraded': 1}, done, team.counts())
    bob.decides('--policy', template)
    team.does('ann', 'repair', '--all')
    ok('and copies it once they agree', team.counts() == {'ok': 2} and alice.readable() and bob.readable())


ITEM = 'notes (data owners)'
GIVE_UP = 'repair', '--give-up', '--key', ITEM


def enrol_with_one_copy(team, name):
    template = json.loads(read(team.first))
    template['lifecycle']['replicas'] = 1
    template = team.file(template)
    team.approve(template)
    user = User(team, name, template).enrol()
    return user, team.first_holders(user)[0]


def readers_of_the_status(team, verdict):
    """Each reader's report, and what it says about one key with this verdict."""
    maintainer = team.at('maintainer', 'maintain', '--once', '--metrics', 'metrics')
    words = {'lost': '1 key is lost', 'unavailable': 'only in vaults that do not serve'}[verdict]
    return [('the status', team.at('ann', 'status').stdout, words),
            ("a colleague's status", team.at('ben', 'status').stdout, words),
            ('JSON', json.dumps(team.counts()), f'"{verdict}": 1'),
            ('the maintainer', said(maintainer), words),
            ('a metric', read('metrics'), f'pleiad_data_owner_keys{{application="notes",status="{verdict}"}} 1'),
            ('a repair', said(team.at('ann', 'repair', '--all')), words if verdict == 'lost' else 'does not serve')]


def remembered():
    team = Operated('--sealed')
    User(team, 'alice').enrol()
    team.take_over_hosts()
    team.await_vaults()
    _, holder = enrol_with_one_copy(team, 'bob')
    done = team.at('ann', *GIVE_UP)
    ok('healthy keys are not given up', done.returncode == 1 and 'known to be lost' in done.stderr, said(done))
    team.does('maintainer', 'maintain', '--once')
    with team.without(holder):
        for reader, text, words in readers_of_the_status(team, 'unavailable'):
            ok(f'{reader} remembers a key whose holder is down', words in text, text)
        ok('which is not given up', team.at('ann', *GIVE_UP).returncode == 1)
    ok('the key is healthy once its holder returns', team.counts() == {'ok': 2}, team.counts())

    successor = team.new_host(sealed=True)
    team.does('ann', 'constellation', 'add', '--yes', team.new_host(sealed=True).endpoint, *team.quorum())
    team.await_vaults()
    holder.kill()
    replace = 'constellation', 'add', '--yes', successor.endpoint, '--replace', holder.endpoint
    remove = 'constellation', 'remove', '--yes', holder.endpoint
    request = 'forced.signed'
    team.does('ann', *replace, '--force', '--out', 'forced')
    team.does('ben', 'approval', 'sign', 'forced', '--yes', '--force', '--out', request)
    asked = team.at('ann', *replace, '--force')
    code = re.search(r'\w{4}-\w{4}-\w{4}', said(asked))[0]
    for command in (('ann', *replace, *team.quorum()), ('ann', *remove, *team.quorum()),
                    ('ann', 'team', 'apply', request), ('ben', 'approve', '--yes', id_of(team, 'ben', code))):
        done = team.at(*command)
        ok(f'{command[1]} {command[2]} keeps the last holder although it is down',
           done.returncode == 1 and f'{ITEM}: this change loses the last current copy of 1' in done.stderr, said(done))
    ok('the signers of a forced change are told', f'starting with {ITEM}' in json.loads(read(request))['reason'])
    team.does('ann', 'team', 'apply', request, '--force')
    team.at('ann', 'constellation', 'resume')
    for _ in range(2):
        for reader, text, words in readers_of_the_status(team, 'lost'):
            ok(f'{reader} reports the loss, also after a repair', words in text, text)
    ok('the status fails', team.at('ann', 'status').returncode != 0)
    ok('the maintainer cannot give the key up', team.at('maintainer', *GIVE_UP).returncode == 1)
    with team.without(successor):
        done = team.at('ann', *GIVE_UP)
        ok('nor can anybody while a vault that may have it is down',
           done.returncode == 1 and 'may have one of these keys' in done.stderr, said(done))
    team.does('ann', *GIVE_UP)
    team.does('ann', 'repair', '--all')
    ok('an administrator acknowledges the loss',
       team.counts() == {'ok': 1} and team.at('ann', 'status').returncode == 0, team.at('ann', 'status').stdout)


def outdated_record():
    team = Operated('--sealed')
    team.take_over_hosts()
    team.await_vaults()
    bob, holder = enrol_with_one_copy(team, 'bob')
    team.does('ann', 'repair', '--all')
    bob.decides('--policy', team.first)
    ann = Courier(team, 'ann', team.endpoints)
    bob.copy(ann, bob.holders[0], bob.spare(ann))
    holder.kill()
    done = team.replace([holder], [team.new_host(sealed=True)])
    ok('a key that was copied after the record is not missed',
       done.returncode == 0 and team.counts() == {'degraded': 1}, said(done), team.counts())


def signers():
    """Each change, and what it must and must not tell those who sign it."""
    sealed = sys.argv[2:] == ['sealed']
    team = Operated(*['--sealed'] * sealed)
    User(team, 'alice').enrol()
    team.take_over_hosts()
    team.await_vaults()
    configure = 'constellation', 'set', '--yes'
    stops, freezes = 'STOPS the other owners in create.allow (abababab)', 'FREEZES 1 key of data owners'
    done = team.at('ann', *configure, '--allow', 'ab' * 32, *team.quorum())
    ok('the first admission stops nobody', done.returncode == 0 and 'STOPS' not in said(done), said(done))
    changes = [((*configure, '--allow', 'cd' * 32), [stops], ['FREEZES', 'cdcdcdcd,']),
               ((*configure, '--disallow', 'ab' * 32), [stops], ['FREEZES']),
               ((*configure, '--pin-witnesses'), [stops] + [freezes] * sealed, ['FREEZES'] * (not sealed)),
               (('constellation', 'add', '--yes', team.new_host(sealed=sealed).endpoint), [stops], ['FREEZES'])]
    if not sealed:
        changes.append((('constellation', 'update', '--build', team.next_build()[1], '--wait', '1'),
                        ['READ the keys of the other owners in create.allow (abababab), and STOPS',
                         'READ 1 key of data owners'], []))
    for command, present, absent in changes:
        file = team.new_name('request')
        asked = said(team.at('ann', *command, '--out', file))
        signed = said(team.at('ben', 'approval', 'sign', file, '--yes', '--out', file + '.signed'))
        code = re.search(r'\w{4}-\w{4}-\w{4}', said(team.at('ann', *command)))[0]
        offered = said(team.at('ben', 'approve', code))
        for path, text in ('the requester', asked), ('approval sign', signed), ('approve', offered):
            text = ' '.join(text.split())
            ok(f'{path} tells the effect of {command[1]} {command[3]:.15} on other owners',
               all(words in text for words in present) and not any(words in text for words in absent), text)
        team.does('ann', 'approve', '--decline', code)


play(globals()[sys.argv[1]], end)
