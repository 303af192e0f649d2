#!/usr/bin/python3
"""A team of an earlier release, with every kind of thing, takes the steps of UPGRADING.md under load. TAP.

    upgrade.py 0.2.0|0.3.0|0.4.0|0.5.0 RELEASED NEW    the `pleiad` of each, in its build folder; released.sh runs it
"""
import copy
import glob
import json
import os
import shlex
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial

RELEASE = sys.argv[1]
OLD, NEW = map(os.path.realpath, sys.argv[2:])
OLD_VAULT, NEW_VAULT = (os.path.normpath(each + '/../../daemons/vaultd/pleiad-vaultd-sim') for each in (OLD, NEW))
os.environ['PLEIAD'] = OLD
sys.dont_write_bytecode = True
from harness.reference import (AGENTS, Build, Failed, Host, end, ok, play, policy, read, refused, said,  # noqa: E402
                               write)

from by_hand import ByHand  # noqa: E402
from harness.founded import upgrade_steps  # noqa: E402
from harness.gnupg import Holder, keyring, stop_agents  # noqa: E402
from harness.parcel import Courier  # noqa: E402
from user_model import Violation  # noqa: E402
from operators import Operators  # noqa: E402
from released_things import OutsideKey, create_all  # noqa: E402
from things import Attested  # noqa: E402
from upgrade_load import KINDS, Application, Client, Phase, User, check  # noqa: E402
from harness.maintainer import Service, eventually, is_safe  # noqa: E402

USERS = 3  # the callers that share the things between them
WORK_RATE = 11 * 512  # A vault's default is for one machine, but the deployment's 11 machines share an address here.
BACKUPS, ARCHIVE = ('--backup', 'maintained'), ('--archive', 'archive')


class Upgrade:
    """What the upgrades from all releases share. A subclass has the steps that UPGRADING.md gives for its release.

    `old` runs the released programs, and `team` is the same team with the new ones."""
    lasting_advice = ()  # what the status still notes after the last step
    vaults_take_upgrade = False  # whether the release's vaults can serve an upgraded team

    def __init__(self, old, phase):
        for host in old.hosts:
            host.kill()
            host.options = '--work-rate', str(WORK_RATE)
            host.start()
        old.await_vaults()
        self.old, self.phase, self.things = old, phase, create_all(old, 'ann', RELEASE)
        self.team = team = copy.copy(old)
        team.program, team.uses_files = NEW, False
        team.released = old.released = old
        old.new = team
        self.attested = [thing for thing in self.things if isinstance(thing, Attested)]
        self.released_things = list(map(copy.copy, self.things))
        self.applications = [Application('the application of ' + who, phase, old, who) for who in AGENTS]
        self.callers = [Client('the released client', phase, old, 'ben'), Client('the new client', phase, team, 'cy'),
                        *self.applications,
                        *(User(f'user {i + 1}', phase, self.released_things[i::USERS]) for i in range(USERS))]

    def run(self):
        for caller in self.callers:
            caller.start()
        for step in *self.steps(), self.check_health, self.change_administrators, self.suspend_member:
            step()
            self.check(step.__name__, uses_all=step in (self.update_vaults, self.upgrade_team))
        for caller in self.callers:
            caller.ending.set()
        for caller in self.callers:
            caller.join()
        failures = [failure for caller in self.callers for failure in caller.failures]
        ok('the last calls succeed too', not failures, *failures)
        self.verify()
        released_keys(self.old)
        self.check_released_programs()
        self.replace_hosts()

    def check(self, step, uses_all=False):
        check(self.callers, step, uses_all)

    def install(self):
        """The administrators use the new programs from now on, except in the released callers."""
        for thing in self.things:
            if thing.user in self.team.admins:
                thing.team = self.team

    def update_vaults(self):
        team, phase = self.team, self.phase
        profile = write('new.profile', team.does('ann', 'sim', 'measure', '--as', 'vault', '--', NEW_VAULT))
        update = ('ann', 'constellation', 'update', '--build', profile, '--wait', '300',
                  '--run', 'touch "update-$PLEIAD_ENDPOINT"')
        phase.busy = True
        team.change_roster(*update)
        with ThreadPoolExecutor() as pool:
            command = pool.submit(team.does, *update)
            while wait([command], 0.05).not_done:
                for host in team.hosts:
                    if host.build != NEW_VAULT and os.path.exists('update-' + host.endpoint):
                        phase.recovers = phase.writes = True
                        self.restart_updated(host)
            command.result()
        phase.busy, phase.creates = False, True
        ok('every vault is updated', all(host.build == NEW_VAULT for host in team.hosts))

    def restart_updated(self, host):
        """The host stays down until everything has been used without it."""
        if not self.vaults_take_upgrade and sum(other.build != NEW_VAULT for other in self.team.hosts) == 1:
            refused('the upgrade names a vault that is not updated', self.team.at('cy', 'team', 'upgrade'),
                    host.endpoint + ' runs a release')
        process = host.process
        self.phase.stops += 1
        process.terminate()
        process.wait()
        self.phase.stops += 1
        self.phase.busy = False
        host.kill()
        self.check(host.node + ' is down', uses_all=True)
        host.build, self.phase.busy = NEW_VAULT, True
        host.start()

    def upgrade_team(self, warning='cannot request or sign'):
        team = self.team
        ok('status asks for the upgrade', 'pleiad team upgrade' in team.at('ann', 'status').stdout)
        refused('until then, nobody is suspended', team.at('ann', 'team', 'suspend', 'agent2'), 'team upgrade')
        team.does('ann', 'team', 'upgrade', '--out', file := team.new_name('upgrade'))
        ok('a released program does not sign the upgrade',
           self.old.at('ben', 'approval', 'sign', file, '--yes').returncode)
        request = team.ask('ann', 'team', 'upgrade')
        ok(f'the command warns of "{warning}"', team.has_said(warning))
        self.phase.change(team.approve, 'ben', request)

    def restart_agent(self, who, team):
        """The other agent takes its calls meanwhile, as it would behind a load balancer."""
        team.agents[who], = (team.agents[other] for other in AGENTS if other != who)
        self.check(who + ' takes no calls')
        team.restart_agent(who)

    def update_agents(self):
        for who in AGENTS:
            self.restart_agent(who, self.team)

    def promote_application(self):
        """Its released build keeps its rights."""
        build = Build('billing-v2')
        for thing in self.attested:
            thing.team = self.team
            thing.stage('ann', build)
            thing.promote('ann', build)
            thing.user = build

    def install_maintainer(self):
        """Runs the commands of `pleiad-service enable maintainer --join`, and has the quorum accept the reply."""
        team = self.team
        team.does('ann', 'team', 'invite', '--out', 'team.json')
        team.does('maintainer', 'join', '--no-passphrase', '--role', 'maintainer', '--out', 'maintainer.reply',
                  'team.json')
        self.maintainer = Service(team, *BACKUPS, *ARCHIVE)
        self.phase.change(team.change_roster, 'ann', 'team', 'add', 'maintainer.reply')
        self.await_backup()

    def await_backup(self):
        ok('the maintainer takes a backup', eventually(lambda: 'is complete and rehearsed' in self.maintainer.log()),
           self.maintainer.log())

    def check_health(self):
        """Writes pause, so that the backups can catch up."""
        team, maintainer = self.team, self.maintainer
        self.phase.writes = self.phase.creates = False
        self.check('without writes')
        ok('status finds no problem, everything is backed up, and one vault may fail',
           eventually(lambda: is_safe(team)), maintainer.log())
        left = [piece for piece in team.status()['advice']
                if not any(text in piece['text'] for text in self.lasting_advice)]
        ok('it advises nothing more', not left, *left)
        ok('the maintainer keeps the archive',
           eventually(lambda: maintainer.metric('maintain_failing', 'archive') == 0 and os.listdir('archive')),
           maintainer.log())
        maintainer.kill()
        self.phase.writes = self.phase.creates = True

    def change_administrators(self):
        team = self.team
        team.change_roster('ann', 'team', 'add', 'dan=' + team.join('dan'))
        for role in 'admin', 'user':
            self.phase.change(team.change_roster, 'ann', 'team', 'add', '--role', role, 'dan')

    def suspend_member(self):
        self.phase.change(self.team.does, 'ann', 'team', 'suspend', 'dan')

    def verify(self):
        for thing, released in zip(self.things, self.released_things):
            ok(f'{thing.kind}: every result verifies ({len(thing.results)}), and released programs still use it',
               *works([*(partial(thing.verify, result) for result in thing.results),
                       partial(released.verify, thing.results[0])]))
        for caller in self.callers:
            if caller.created:
                ok(f'the {len(caller.created)} creations of {caller.name} work', *works(caller.created))

    def check_released_programs(self):
        old = self.old
        done = old.at('ann', 'audit', 'read', '--key', 'ben-joint')
        ok('a released auditor verifies a log with holds', done.returncode == 0 and 'sign' in done.stdout, said(done))
        if self.vaults_take_upgrade:
            return
        profile = write('old.profile', old.does('ann', 'sim', 'measure', '--as', 'vault', '--', OLD_VAULT))
        done = self.team.at('ann', 'constellation', 'add', '--yes', Host(5).endpoint, '--build', profile, *old.quorum())
        ok('a released vault cannot join', done.returncode and 'cannot serve' in done.stderr, said(done))

    def repair(self):
        self.team.does('ann', 'repair', '--all')

    def replace_hosts(self):
        """Three hosts are lost in turn, so that everything depends on copies that the new vaults have made."""
        old, team = self.old, self.team
        self.repair()
        for _ in range(3):
            lost = team.hosts.pop(0)
            lost.switch_off()
            team.hosts.append(Host(team.hosts[-1].number + 2, lost.endpoint, NEW_VAULT))
            team.does('ann', 'constellation', 'add', '--yes', lost.endpoint, '--replace', lost.endpoint, *team.quorum())
            self.repair()
            team.does('cy', 'team', 'show')
            team.rest()
        ok('everything outlives three hosts', *works(partial(each.verify, each.results[0]) for each in self.things))
        ok('a released client recovers from rebuilt shares',
           old.does('cy', 'key', 'recover', '--key', 'cy-split') == 'a secret')
        done = old.at('cy', 'audit', 'read', '--key', 'cy-split')
        ok('and verifies their logs', done.returncode == 0 and 'ceremony' in done.stdout, said(done))


class From050(Upgrade):
    """The team also has frozen items, a narrowing that one vault has missed, and waiting requests to unfreeze.

    The maintainer starts late, since it would deliver that narrowing before the upgrade."""
    FROZEN = 'frozen', 'thawed', 'refrozen'

    def __init__(self):
        old = Operators()
        super().__init__(old, Phase(excuses_stops=False))
        shared = write('shared.json', old.does('ann', 'policy', 'new', 'signing', '--client', 'ann', '--client', 'ben'))
        for name in 'hidden', 'hidden-frozen':
            old.does('ann', 'key', 'split', '--name', name, '--unlinkable', input='a secret')
        for name in self.FROZEN:
            old.does('ann', 'key', 'create', '--type', 'ed25519', '--name', name)
        for name in *self.FROZEN, 'hidden-frozen':
            old.does('ann', 'key', 'freeze', '--key', name)
        old.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'narrowed', '--replicas', '3',
                 '--policy', shared)
        holders = old.does('ann', 'key', 'status', '--key', 'narrowed')
        away = next(host for host in old.hosts if host.endpoint in holders)
        away.kill()
        old.does('ann', 'key', 'disallow', '--key', 'narrowed', '--to', 'ben', '--op', 'sign')
        away.start()
        old.await_vaults()
        self.requests = {name: old.ask('ann', 'key', 'unfreeze', '--key', name) for name in self.FROZEN[1:]}

    def steps(self):
        return (self.install, self.update_vaults, self.check_restrictions, self.upgrade_team, self.check_restrictions,
                self.end_waiting, self.start_maintainer, self.update_agents, self.check_restrictions, self.unfreeze)

    def check_restrictions(self):
        for name, team in ('released', self.old), ('new', self.team):
            refused(f'the key is frozen for a {name} client',
                    team.at('ann', 'sign', '--key', 'frozen', input='text'), 'frozen')
            refused('and so is the secret', team.at('ann', 'key', 'recover', '--key', 'hidden-frozen'), 'frozen')
            ok('the other secret opens', team.does('ann', 'key', 'recover', '--key', 'hidden') == 'a secret')
        served = {who: self.count_serving(who, 'narrowed') for who in ('ann', 'ben')}
        ok('no vault serves the removed client', served['ann'] >= 2 and served['ben'] == 0, served)

    def count_serving(self, who, name):
        key = json.loads(read(f'{self.team.folder("ann")}/keys/{name}.key'))
        listed = json.loads(self.team.does('ann', 'constellation', 'status', '--json'))['vaults']
        courier = Courier(self.team, who, {vault['vault_id']: vault['endpoint'] for vault in listed})
        uses = [partial(courier.call, vault['vault_id'], f'keys/{vault["handle"]}/sign', {'data': 'dGV4dA'})
                for vault in key['vaults']]
        return sum(works([use])[0] for use in uses)

    def upgrade_team(self):
        team = self.team
        ok('status asks for the upgrade', 'pleiad team upgrade' in team.at('ann', 'status').stdout)
        request = team.ask('ann', 'team', 'upgrade')
        ok('the command warns about released programs', team.has_said('cannot sign a change of the team'))
        self.phase.change(team.approve, 'ben', request)

    def end_waiting(self):
        team = self.team
        team.approve('ben', self.requests['thawed'])
        ok("the release's request outlasts the upgrade", self.old.does('ann', 'sign', '--key', 'thawed', input='text'))
        self.old.does('cy', 'key', 'freeze', '--key', 'refrozen')
        refused('but not a later freeze',
                team.at('ben', 'approve', self.requests['refrozen'], '--yes'), 'CHANGE_OVERTAKEN')

    def start_maintainer(self):
        self.maintainer = Service(self.team, *BACKUPS, *ARCHIVE)
        self.await_backup()

    def unfreeze(self):
        team = self.team
        for name in 'frozen', 'refrozen', 'hidden-frozen':
            self.phase.change(team.approve, 'ben', team.ask('ann', 'key', 'unfreeze', '--key', name))
        ok('the quorum unfreezes what the release has frozen',
           self.old.does('ann', 'sign', '--key', 'frozen', input='text') and
           self.old.does('ann', 'key', 'recover', '--key', 'hidden-frozen') == 'a secret')


class From040(Upgrade):
    """The team also has a suspended member, a waiting request and an audit archive. No call is repeated.

    The administrators' commands come from the page. The simulated machines measure the vault's program, so step 2 takes
    the page's form for SGX. tests/deployment/hosts/upgrade.py runs the commands for packages and services.

    While one host is down, each of the other three needs both of its peers as witnesses. The KV writes of that time
    therefore show that old and new vaults witness each other."""
    vaults_take_upgrade = True
    lasting_advice = (*Upgrade.lasting_advice, 'dropped: deleted, and to be destroyed')
    AUDITED = 'ben-joint'

    def __init__(self):
        old = Operators()
        super().__init__(old, Phase(excuses_stops=False))
        self.page = upgrade_steps()
        old.change_roster('ann', 'team', 'add', '--role', 'creator', 'eve=' + old.join('eve'))
        old.does('ann', 'team', 'suspend', 'eve')
        old.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'lent')
        self.request = old.ask('ann', 'key', 'allow', '--key', 'lent', '--to', 'cy', '--op', 'sign')
        old.does('agent1', 'key', 'create', '--type', 'ed25519', '--name', 'dropped', '--policy', policy('transit'))
        old.does('agent1', 'key', 'delete', '--key', 'dropped', '--yes')
        self.maintainer = Service(old, *BACKUPS, *ARCHIVE)
        self.await_backup()
        self.await_archive(old)

    def steps(self):
        return (self.install, self.update_vaults, self.update_maintainer, self.upgrade_team, self.promote_application,
                self.update_agents, self.finish, self.end_waiting)

    def commands(self, step):
        """Who runs each `pleiad` command of that step, and its arguments."""
        return [(who.lower(), *shlex.split(line, comments=True)[1:])
                for who, line in self.page[step] if line.startswith('pleiad ')]

    def follow(self, step):
        """The step ends with the status, for which the suspension is a problem."""
        *commands, status = self.commands(step)
        for command in commands:
            self.team.does(*command)
        done = self.team.at(*status)
        ok(f'step {step}: all vaults serve, and the status has the suspension and the request',
           all(text in done.stdout for text in ('4 of 4 serving', 'ann suspended eve', self.request)), said(done))

    def install(self):
        super().install()
        self.follow(1)

    def await_archive(self, team):
        """Waits until the archive has a signature that is made now."""
        def is_archived():
            return max(map(os.path.getmtime, archive_files()), default=0) > os.path.getmtime('signature')
        write('signature', os.fsencode(team.does('ben', 'sign', '--key', self.AUDITED, input='a message')))
        ok('the maintainer adds to the archive', eventually(is_archived), self.maintainer.log())
        self.maintainer.await_passes(2)
        ok('and does not fail', self.maintainer.metric('maintain_failing', 'archive') == 0, self.maintainer.log())

    def update_maintainer(self):
        self.await_archive(self.old)  # The released maintainer also reads the updated vaults.
        self.maintainer.kill()
        self.released_archive = {name: read(name).partition('\n')[2] for name in archive_files()}
        self.maintainer = Service(self.team, *BACKUPS, *ARCHIVE)
        self.await_archive(self.team)

    def upgrade_team(self):
        team = self.team
        ok('status asks for the upgrade', 'pleiad team upgrade' in team.at('ann', 'status').stdout)
        asking, (colleague, *approving) = self.commands(4)
        assert approving == ['approve']
        self.phase.change(team.approve, colleague, team.ask(*asking))
        ok('and then no longer does', 'pleiad team upgrade' not in team.at('ann', 'status').stdout)
        refused('an agent can no longer destroy a key',
                team.at('agent1', 'key', 'destroy', '--key', 'dropped', '--yes', '-v'),
                'before its seven days are over')

    def finish(self):
        self.follow(6)

    def end_waiting(self):
        team, create = self.team, ('eve', 'key', 'create', '--type', 'ed25519', '--name', 'eves')
        refused('the member is still suspended', team.at(*create), 'suspended')
        refused('the waiting request has had no effect', team.at('cy', 'sign', '--key', 'lent', input='text'), 'DENIED')
        team.approve('ben', self.request)
        ok('a second signature completes it', team.does('cy', 'sign', '--key', 'lent', input='text'))
        self.phase.change(team.change_roster, 'ann', 'team', 'resume', 'eve')
        done = team.at(*create)
        ok('the quorum ends the suspension', done.returncode == 0, said(done))

    def check_released_programs(self):
        super().check_released_programs()
        self.check_archive()

    def check_archive(self):
        team, command = self.team, ('ann', 'audit', 'read', '--key', self.AUDITED, '--archive', 'archive')
        changed = [name for name, text in self.released_archive.items() if text not in read(name)]
        ok("the archive has kept the release's entries", self.released_archive and not changed, *changed)
        ok('and continues with chained receipts', any('"chained"' in read(name) for name in archive_files()))
        done = team.at(*command)
        ok('old and new entries verify together', done.returncode == 0 and '[GAP]' not in done.stderr, said(done))


class From030(Upgrade):
    """Keys are created and secrets are written throughout, and no call is repeated."""

    def __init__(self):
        super().__init__(Operators(), Phase())
        self.maintainer = Service(self.old, *BACKUPS)
        self.await_backup()

    def steps(self):
        """The last one is optional. The alerts and the TPMs have no part in a simulated deployment."""
        return (self.install, self.update_vaults, self.update_maintainer, self.upgrade_team, self.reinstall_maintainer,
                self.update_agents, self.promote_application)

    def update_maintainer(self):
        self.old.change_roster('ann', 'team', 'set', '--replicas', '3')  # The release can still change the team.
        self.maintainer.kill()
        self.maintainer = Service(self.team, *BACKUPS, *ARCHIVE)
        ok('the archive fails without its key', self.maintainer.fails('archive'), self.maintainer.log())
        self.await_backup()

    def reinstall_maintainer(self):
        self.maintainer.kill()
        self.install_maintainer()

    def suspend_member(self):
        """One agent goes back to the release, which must also work with a hold."""
        self.restart_agent('agent1', self.old)
        super().suspend_member()

    def check_released_programs(self):
        super().check_released_programs()
        old, team = self.old, self.team
        done = old.at('ann', 'team', 'add', 'late=' + team.join('late'), *old.quorum())
        ok('a released program cannot change the team', done.returncode, said(done))
        team.does('ann', 'team', 'suspend', 'agent2')
        refused('a released agent is suspended', old.at('agent2', 'kv', 'get', 'secret/agent1-first'), 'DENIED')
        team.change_roster('ann', 'team', 'resume', 'agent2')
        missed_freeze(old, team)


class From020(Upgrade):
    """The load avoids or repeats the three kinds of call that UPGRADING.md excepts."""
    lasting_advice = 'a former quorum that kept',

    def __init__(self):
        old = ByHand()
        self.custodians = list(map(Holder, ('Dee', 'Eli', 'Fay')))
        old.change_roster('ann', 'team', 'custodians', keyring('custodians.asc', *self.custodians))
        super().__init__(old, Phase(creates=False, repeats=True))
        self.outside_key, = (thing for thing in self.things if isinstance(thing, OutsideKey))
        self.team.restart_agent('agent2')  # It is updated from the start.
        self.applications[1].is_released = False

    def steps(self):
        return (self.install, self.replicate, self.update_vaults, self.add_annex, self.track, self.update_applications,
                self.migrate, self.upgrade_team, self.install_maintainer, self.renew_custodians)

    def back_up(self):
        self.team.does('ann', 'constellation', 'backup', 'backups')

    def replicate(self):
        self.team.does('ann', 'key', 'replicate', '--key', self.outside_key.key, '--replicas', '3')
        self.back_up()
        # Released vaults fail a recovery that a roster overtakes, such as the one that begins their update.
        self.phase.recovers = False

    def add_annex(self):
        """The first upgrade does no more, because of the KV mount. It lists the names that are not pinned."""
        self.upgrade_team('ben-whole')
        ok('status asks no more for the annex', 'can get around' not in self.team.at('ann', 'status').stdout)

    def track_one(self, thing):
        self.team.does('ann', 'key', 'track', thing.key, '--name', thing.label)

    def track(self):
        for thing in self.attested:
            self.track_one(thing)
        super().repair()
        self.back_up()

    def update_applications(self):
        """The released agent goes on serving Transit."""
        agents = self.team.agents
        agents.update(released=agents['agent1'], updated=self.team.agent('agent1'))
        self.applications[0].agents = {'transit': 'released', 'secret': 'updated'}
        agents['agent1'] = agents['updated']
        self.promote_application()

    def migrate(self):
        team, command = self.team, ('kv', 'migrate', 'secret')
        done = team.at('agent1', *command)
        ok('the first run waits for a backup', done.returncode and 'constellation backup' in said(done), said(done))
        self.back_up()
        done = team.at('agent1', *command)
        ok("the next one names the other writer's secrets", 'another member first wrote it' in said(done), said(done))
        team.does('agent2', *command)
        self.back_up()
        status, _ = team.agents['released'].http('GET', '/v1/secret/data/agent1-first')
        ok('the released agent can no longer read the mount', status >= 400, status)

    def renew_custodians(self):
        team = self.team
        ok('status asks the custodians to renew their keys', 'custodians --renew' in team.at('ann', 'status').stdout)
        for custodian in self.custodians:
            who, request = custodian.name, custodian.name + '.request'
            team.join(who)
            team.does(who, 'team', 'custodians', '--renew', '--out', request, env={'GNUPGHOME': custodian.home})
            for admin in 'ann', 'ben':
                team.does(admin, 'approval', 'sign', request, '--yes', '--out', f'{request}.{admin}')
                request += '.' + admin
            team.does('ann', 'team', 'apply', request)

    def check_released_programs(self):
        """This release does not read the annex, and passes it on unchanged."""
        super().check_released_programs()
        old, team = self.old, self.team
        old.change_roster('ann', 'team', 'add', *old.members('job'))
        ok('a released program still changes the roster', 'job' in team.does('cy', 'team', 'show'))
        done = old.at('ann', 'team', 'remove', '--policy', 'pleiad.annex', *old.quorum())
        ok('but cannot drop the annex',
           done.returncode and 'pleiad.annex' in old.does('cy', 'team', 'show'), said(done))
        advice = [piece['text'] for piece in team.status()['advice']]
        ok('and the suspension stays', any('dan' in text and 'suspended' in text for text in advice), *advice)

    def repair(self):
        self.team.does('ann', 'repair', '--key', self.outside_key.key)
        self.track_one(self.outside_key)
        super().repair()


def archive_files():
    return glob.glob('archive/*/*.jsonl')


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


def missed_freeze(old, team):
    old.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'missed', '--replicas', '3')
    away = next(host for host in team.hosts if host.endpoint in old.does('ann', 'key', 'status', '--key', 'missed'))
    away.kill()
    team.does('cy', 'key', 'freeze', '--key', 'missed')
    away.start()
    team.await_vaults()
    ok('a released client cannot use a copy that has missed a freeze',
       old.at('ann', 'sign', '--key', 'missed', input='text').returncode)
    old.does('ann', 'repair', '--all')
    old.does('ann', 'key', 'unfreeze', '--key', 'missed', *old.approval('ann', 'key', 'unfreeze', '--key', 'missed'))
    done = old.at('ann', 'drill', '--key', 'missed')
    ok('it repairs and unfreezes that key',
       done.returncode == 0 and old.does('ann', 'sign', '--key', 'missed'), said(done))
    ok('which frees the copy', 'missed' not in ' '.join(piece['text'] for piece in team.status()['advice']
                                                        if piece['status'] != 'ok'))


def test():
    upgrade = {'0.2.0': From020, '0.3.0': From030, '0.4.0': From040, '0.5.0': From050}[RELEASE]()
    upgrade.run()
    upgrade.old.stop()


play(test, lambda: (end(), stop_agents()))
