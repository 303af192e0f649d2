#!/usr/bin/python3
"""A team of release 0.2.0, with every kind of thing, takes the steps of the release notes under load. TAP.

    upgrade.py RELEASED NEW     the `pleiad` of each, in its build folder; released.sh runs it
"""
import copy
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial

OLD, NEW = map(os.path.realpath, sys.argv[1:])
OLD_VAULT, NEW_VAULT = (os.path.normpath(each + '/../../daemons/vaultd/pleiad-vaultd-sim') for each in (OLD, NEW))
os.environ['PLEIAD'] = OLD
sys.dont_write_bytecode = True
from harness.reference import Agent, Build, Failed, Host, end, ok, play, policy, read, said, write  # noqa: E402

from by_hand import ByHand  # noqa: E402
from harness.gnupg import Holder, keyring, stop_agents  # noqa: E402
from user_model import Violation  # noqa: E402
from operators import Operators  # noqa: E402
from released_things import OutsideKey, create_all  # noqa: E402
from things import Attested  # noqa: E402
from upgrade_load import KINDS, Application, Client, Phase, User, check  # noqa: E402
from harness.maintainer import Service, eventually, is_safe  # noqa: E402


class Team(ByHand):
    """It runs the released programs. `new` is the same team with the new ones."""
    track = Operators.track

    def set_up(self):
        super().set_up()
        self.custodians = list(map(Holder, ('Dee', 'Eli', 'Fay')))
        self.does('ann', 'team', 'custodians', keyring('custodians.asc', *self.custodians), *self.quorum())
        self.new = copy.copy(self)
        self.new.program = NEW

    def agent(self, who):
        """The second agent is updated from the start."""
        return Agent(self.new_name('run'), '--dir', self.folder(who), '--policy', policy('transit'), '--kv', 'secret',
                     '--kv-policy', policy('kv'), command=(NEW if who == 'agent2' else self.program, 'agent'))

    def by_quorum(self, *command):
        self.does('ann', 'team', 'apply', self.approval('ann', *command)[1])

    def back_up(self):
        self.does('ann', 'constellation', 'backup', 'backups')

    def renew(self, custodian):
        request = custodian.name + '.request'
        self.join(custodian.name)
        self.does(custodian.name, 'team', 'custodians', '--renew', '--out', request, env={'GNUPGHOME': custodian.home})
        for admin in 'ann', 'ben':
            self.does(admin, 'approval', 'sign', request, '--yes', '--out', f'{request}.{admin}')
            request += '.' + admin
        self.does('ann', 'team', 'apply', request)


class Upgrade:
    """The steps of "Upgrading from 0.2.0" in CHANGELOG.md."""

    def __init__(self):
        self.old = old = Team()
        self.team = team = old.new
        team.agents = old.agents
        self.things, self.phase = create_all(old, 'ann'), Phase()
        self.outside = [thing for thing in self.things if isinstance(thing, Attested)]
        self.outside_key, = (thing for thing in self.things if isinstance(thing, OutsideKey))
        self.first_application = Application('the released agent', self.phase, old, 'agent1')
        self.user = User('the user of all things', self.phase, self.things)
        self.callers = [Client('the released client', self.phase, old, 'ben'),
                        Client('the new client', self.phase, team, 'cy'), self.first_application,
                        Application('the new agent', self.phase, team, 'agent2'), self.user]
        for caller in self.callers:
            caller.start()

    def install(self):
        """The administrators use the new programs from now on, except in the released callers."""
        for thing in self.things:
            if thing.user in self.team.admins:
                thing.team = self.team

    def back_up(self):
        self.team.does('ann', 'key', 'replicate', '--key', self.outside_key.key, '--replicas', '3')
        self.team.back_up()

    def update_vaults(self):
        team, phase = self.team, self.phase
        profile = write('new.profile', team.does('ann', 'sim', 'measure', '--as', 'vault', '--', NEW_VAULT))
        # Released vaults fail a recovery that a roster overtakes, such as the one that begins their update.
        phase.recovers = False
        check(self.callers, 'before the update')
        with ThreadPoolExecutor() as pool:
            command = pool.submit(team.does, 'ann', 'constellation', 'update', '--build', profile, '--wait', '300',
                                  '--run', 'touch "update-$PLEIAD_ENDPOINT"', *team.quorum())
            while wait([command], 0.05).not_done:
                for host in team.hosts:
                    if host.build != NEW_VAULT and os.path.exists('update-' + host.endpoint):
                        phase.recovers = phase.writes = phase.busy = True
                        self.restart_updated(host)
            command.result()
        phase.busy, phase.creates = False, True

    def restart_updated(self, host):
        if sum(other.build != NEW_VAULT for other in self.team.hosts) == 1:
            done = self.team.at('cy', 'team', 'upgrade')
            ok('the upgrade names a vault that is not updated',
               done.returncode == 1 and host.endpoint + ' runs a release' in done.stderr, said(done))
        process = host.process
        process.terminate()
        process.wait()
        host.kill()
        host.build = NEW_VAULT
        host.start()

    def upgrade_team(self):
        team = self.team
        ok('status asks for the upgrade', 'pleiad team upgrade' in team.at('ann', 'status').stdout)
        done = team.at('ann', 'team', 'upgrade', '--out', 'upgrade.json')
        ok('which shows the names that are not pinned', done.returncode == 0 and 'ben-whole' in done.stderr, said(done))
        ok('a released program does not sign it',
           self.old.at('ben', 'approval', 'sign', 'upgrade.json', '--yes').returncode)
        team.does('ben', 'approval', 'sign', 'upgrade.json', '--yes', '--out', 'signed.json')
        self.phase.change(team.does, 'ann', 'team', 'apply', 'signed.json')
        team.does('ann', 'repair', '--all')
        ok('status asks no more for the annex', 'can get around' not in team.at('ann', 'status').stdout)

    def track(self):
        for thing in self.outside:
            thing.team = self.team
            thing.follow_up('ann')
        self.team.does('ann', 'repair', '--all')
        self.team.back_up()

    def update_applications(self):
        """The released agent goes on serving Transit, and the application's released build keeps its rights."""
        team = self.team
        team.agents.update(released=team.agents['agent1'], updated=team.agent('agent1'))
        self.first_application.agents = {'transit': 'released', 'secret': 'updated'}
        team.agents['agent1'] = team.agents['updated']
        build = Build('billing-v2')
        for thing in self.outside:
            thing.stage('ann', build)
            thing.promote('ann', build)
            thing.user = build

    def migrate(self):
        team, command = self.team, ('kv', 'migrate', 'secret')
        done = team.at('agent1', *command)
        ok('the first run waits for a backup', done.returncode and 'constellation backup' in said(done), said(done))
        team.back_up()
        done = team.at('agent1', *command)
        ok("the next one names the other writer's secrets", 'another member first wrote it' in said(done), said(done))
        team.does('agent2', *command)
        team.back_up()
        status, _ = team.agents['released'].http('GET', '/v1/secret/data/agent1-first')
        ok('the released agent can no longer read the mount', status >= 400, status)

    def maintain(self):
        team = self.team
        team.by_quorum('team', 'add', '--role', 'maintainer', 'keeper=' + team.join('maintainer'))
        service = Service(team, '--backup', 'maintained')
        ok('the maintainer takes a backup', eventually(lambda: 'is complete and rehearsed' in service.log()),
           service.log())
        self.phase.writes = self.phase.creates = False
        check(self.callers, 'the maintainer')
        ok('status asks the custodians to renew their keys', 'custodians --renew' in team.at('ann', 'status').stdout)
        for custodian in team.custodians:
            team.renew(custodian)
        ok('status finds no problem, everything is backed up, and one vault may fail',
           eventually(lambda: is_safe(team)), service.log())
        left = [piece for piece in team.status()['advice'] if 'a former quorum that kept' not in piece['text']
                and 'nobody can be suspended' not in piece['text']]
        ok('status notes only what is older than the upgrade, and the next upgrade', not left, *left)
        service.kill()

    def take_steps(self):
        for number, step in enumerate((self.install, self.back_up, self.update_vaults, self.upgrade_team, self.track,
                                       self.update_applications, self.migrate, self.maintain), 1):
            step()
            check(self.callers, f'step {number}')

    def change_administrators(self):
        self.phase.writes = self.phase.creates = True
        self.team.by_quorum('team', 'add', *self.team.members('dan'))
        for role in 'admin', 'user':
            self.phase.change(self.team.by_quorum, 'team', 'add', '--role', role, 'dan')
            check(self.callers, 'a change of administrators')

    def verify(self):
        for caller in self.callers:
            caller.ending.set()
        for caller in self.callers:
            caller.join()
        for thing, released in zip(self.things, self.user.things):
            ok(f'{thing.kind}: it still works with both releases',
               *works(partial(each.verify, each.results[0]) for each in (thing, released)))
        for caller in self.callers:
            if caller.created:
                ok(f'so do the {len(caller.created)} creations of {caller.name}', *works(caller.created))


def works(uses):
    """Returns the verdict, and any reason."""
    try:
        for use in uses:
            use()
    except (Failed, Violation) as failure:
        return False, failure
    return True, ''


def released_keys(team):
    def sign(name, does=team.does):
        return does('ben', 'sign', '--key', name, input='a message')
    for kind, options in KINDS.items():
        team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', kind, *options)
        team.does('ben', 'key', 'rotate', '--key', kind)
        ok(f'a released client creates, rotates and uses a {kind} key', sign(kind) and sign(kind, team.new.does))

    def holders(name):
        return [vault['vault_id'] for vault in json.loads(read(f'{team.folder("ben")}/keys/{name}.key'))['vaults']]
    shown = json.loads(team.does('ben', 'policy', 'show', '--key', 'whole', '--json'))[0]['policy']
    team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', 'single', '--vault', holders('whole')[0],
              '--policy', write('three.json', json.dumps(shown)))
    before = holders('single')
    team.does('ben', 'key', 'replicate', '--key', 'single', '--replicas', '3')
    ok('it replicates a key', (len(before), len(holders('single'))) == (1, 3) and sign('single'))
    team.does('ben', 'key', 'reshare', '--key', 'ben-split')
    ok('it reshares a secret', team.new.does('ben', 'key', 'recover', '--key', 'ben-split') == 'a secret')
    for name in 'whole', 'joint', 'ben-whole':
        team.does('ben', 'key', 'delete', '--key', name,
                  *team.approval('ben', 'approval', 'request', '--op', 'delete', '--key', name))
        ok(f'it deletes {name}', team.at('ben', 'sign', '--key', name, input='a message').returncode == 1)


def rebuilt_shares(team, outside_key):
    """Cy's secret is from the released vaults, and the last repair gave it its cards."""
    for _ in range(3):
        old = team.hosts.pop(0)
        old.switch_off()
        team.hosts.append(Host(team.hosts[-1].number + 2, old.endpoint, NEW_VAULT))
        team.new.does('ann', 'constellation', 'add', '--yes', old.endpoint, '--replace', old.endpoint, *team.quorum())
        team.new.does('ann', 'repair', '--key', outside_key.key)
        outside_key.follow_up('ann')
        team.new.does('ann', 'repair', '--all')
        team.new.does('cy', 'team', 'show')
    ok('a released client recovers from rebuilt shares',
       team.does('cy', 'key', 'recover', '--key', 'cy-split') == 'a secret')
    done = team.at('cy', 'audit', 'read', '--key', 'cy-split')
    ok('and verifies their logs', done.returncode == 0 and 'ceremony' in done.stdout, said(done))


def released_rosters(team):
    team.does('ann', 'team', 'add', *team.members('job'), *team.quorum())
    ok('a released program changes the roster', 'job' in team.new.does('cy', 'team', 'show'))
    done = team.at('ann', 'team', 'remove', '--policy', 'pleiad.annex', *team.quorum())
    ok('but cannot drop the annex', done.returncode and 'pleiad.annex' in team.does('cy', 'team', 'show'), said(done))
    done = team.new.at('ann', 'constellation', 'add', '--yes', Host(5).endpoint, '--build',
                       write('old.profile', team.does('ann', 'sim', 'measure', '--as', 'vault', '--', OLD_VAULT)),
                       *team.quorum())
    ok('a released vault cannot join', done.returncode and 'cannot serve an upgraded' in done.stderr, said(done))


def test():
    upgrade = Upgrade()
    upgrade.take_steps()
    upgrade.change_administrators()
    upgrade.verify()
    team = upgrade.old
    released_keys(team)
    released_rosters(team)
    team.new.does('ann', 'repair', '--all')
    rebuilt_shares(team, upgrade.outside_key)


play(test, lambda: (end(), stop_agents()))
