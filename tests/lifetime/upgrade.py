#!/usr/bin/python3
"""A team of the last release, with every kind of thing, takes the steps of UPGRADING.md under load. TAP.

    upgrade.py RELEASED NEW    the `pleiad` of each, in its build folder; released.sh runs it

The administrators' commands come from the page. The simulated machines measure the vault's program, so step 2 takes
the page's form for SGX. tests/deployment/hosts/upgrade.py runs the commands for packages and services.

No call is repeated. While one host is down, each of the other three needs both of its peers as witnesses. The KV
writes of that time therefore show that old and new vaults witness each other.

The released programs must do everything until the team's upgrade in step 5. Afterwards they must still use keys,
secrets and disks, also under a closing roster, which they are not shown.
"""
import copy
import glob
import json
import os
import shlex
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial

OLD, NEW = map(os.path.realpath, sys.argv[1:])
NEW_VAULT = os.path.normpath(NEW + '/../../daemons/vaultd/pleiad-vaultd-sim')
os.environ['PLEIAD'] = OLD
sys.dont_write_bytecode = True
from harness.reference import (AGENTS, Build, Failed, Host, end, ok, play, policy, read, refused, said,  # noqa: E402
                               write)

from harness.founded import upgrade_steps  # noqa: E402
from user_model import Violation  # noqa: E402
from operators import Operators  # noqa: E402
from released_things import create_all  # noqa: E402
from things import Attested  # noqa: E402
from upgrade_load import KINDS, Application, Client, Phase, User, check  # noqa: E402
from harness.maintainer import Service, eventually, is_safe  # noqa: E402

USERS = 3  # the callers that share the things between them
WORK_RATE = 11 * 512  # A vault's default is for one machine, but the deployment's 11 machines share an address here.
BACKUPS, ARCHIVE = ('--backup', 'maintained'), ('--archive', 'archive')


class Upgrade:
    """`old` runs the released programs, and `team` is the same team with the new ones."""
    AUDITED = 'ben-joint'
    LASTING_ADVICE = 'dropped, earlier, joint and 1 more: deleted, and to be destroyed'

    def __init__(self):
        self.old = old = Operators()
        old.is_released = True
        self.phase = phase = Phase()
        self.page = upgrade_steps()
        for host in old.hosts:
            host.kill()
            host.options = '--work-rate', str(WORK_RATE)
            host.start()
        old.await_vaults()
        self.things = create_all(old, 'ann')
        self.team = team = copy.copy(old)
        team.program, team.is_released, team.uses_files = NEW, False, False
        team.released = old.released = old
        old.new = team
        self.attested = [thing for thing in self.things if isinstance(thing, Attested)]
        self.released_things = list(map(copy.copy, self.things))
        self.applications = [Application('the application of ' + who, phase, old, who) for who in AGENTS]
        self.callers = [Client('the released client', phase, old, 'ben'), Client('the new client', phase, team, 'cy'),
                        *self.applications,
                        *(User(f'user {i + 1}', phase, self.released_things[i::USERS]) for i in range(USERS))]
        self.released_build = old.hosts[0].build
        old.does('ben', 'key', 'create', '--type', 'ed25519', '--name', 'earlier', *KINDS['whole'])
        old.does('ben', 'key', 'split', '--name', 'earlier-split', '-k', '2', '-n', '4', input='a secret')
        self.restrict()
        self.maintainer = Service(old, *BACKUPS, *ARCHIVE)
        self.await_backup()
        self.await_archive(old)

    def restrict(self):
        """Gives the team a suspended member, frozen and deleted items, and waiting requests."""
        old = self.old
        old.change_roster('ann', 'team', 'add', '--role', 'creator', 'eve=' + old.join('eve'))
        old.does('ann', 'team', 'suspend', 'eve')
        for name in 'lent', 'frozen', 'refrozen':
            old.does('ann', 'key', 'create', '--type', 'ed25519', '--name', name)
        old.does('ann', 'key', 'split', '--name', 'hidden', '--unlinkable', input='a secret')
        for name in 'frozen', 'refrozen', 'hidden':
            old.does('ann', 'key', 'freeze', '--key', name)
        self.lending = old.ask('ann', 'key', 'allow', '--key', 'lent', '--to', 'cy', '--op', 'sign')
        self.unfreezing = old.ask('ann', 'key', 'unfreeze', '--key', 'refrozen')
        old.does('agent1', 'key', 'create', '--type', 'ed25519', '--name', 'dropped', '--policy', policy('transit'))
        old.does('agent1', 'key', 'delete', '--key', 'dropped', '--yes')

    def run(self):
        for caller in self.callers:
            caller.start()
        for step in (self.install, self.update_vaults, self.check_restrictions, self.update_maintainer,
                     self.promote_application, self.update_agents, self.manage_with_release, self.finish,
                     self.check_sharing, self.end_restrictions, self.check_health, self.change_administrators,
                     self.suspend_member):
            step()
            self.check(step.__name__, uses_all=step == self.update_vaults)
        for caller in self.callers:
            caller.ending.set()
        for caller in self.callers:
            caller.join()
        failures = [failure for caller in self.callers for failure in caller.failures]
        ok('the last calls succeed too', not failures, *failures)
        self.verify()
        self.check_archive()
        self.replace_hosts()
        self.check_released_agent()

    def check(self, step, uses_all=False):
        check(self.callers, step, uses_all)

    def commands(self, step):
        """Who runs each `pleiad` command of that step, and its arguments."""
        return [(who.lower(), *shlex.split(line, comments=True)[1:])
                for who, line in self.page[step] if line.startswith('pleiad ')]

    def follow(self, step):
        """Returns the status with which the step ends, and for which the suspension is a problem."""
        team, request = self.team, None
        *commands, status = self.commands(step)
        for who, *command in commands:
            if command == ['approve']:
                team.approve(who, request)
            else:
                request = team.ask(who, *command)
        done = team.at(*status)
        ok(f'step {step}: all vaults serve, and the status has the suspension and the request',
           all(text in done.stdout for text in ('4 of 4 serving', 'ann suspended eve', self.lending)), said(done))
        return done.stdout

    def install(self):
        """The administrators use the new programs from now on, except in the released callers."""
        for thing in self.things:
            if thing.user in self.team.admins:
                thing.team = self.team
        ok('the status advises the upgrade', 'pleiad team upgrade' in self.follow(1))
        self.refuse_upgrade()

    def refuse_upgrade(self):
        released = [host for host in self.team.hosts if host.build != NEW_VAULT]
        refused(f'the upgrade is refused while {len(released)} of the vaults run the release',
                self.team.at('cy', 'team', 'upgrade', *self.team.quorum('cy')), 'runs an earlier release')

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
                        self.restart_updated(host)
            command.result()
        phase.busy = False
        ok('every vault is updated', all(host.build == NEW_VAULT for host in team.hosts))

    def restart_updated(self, host):
        """The host stays down until everything has been used without it."""
        if all(other.build == NEW_VAULT for other in self.team.hosts if other is not host):
            self.refuse_upgrade()
        process = host.process
        process.terminate()
        process.wait()
        self.phase.busy = False
        host.kill()
        self.check(host.node + ' is down', uses_all=True)
        host.build, self.phase.busy = NEW_VAULT, True
        host.start()

    def check_restrictions(self):
        for name, team in ('released', self.old), ('new', self.team):
            refused(f'the key is frozen for a {name} client',
                    team.at('ann', 'sign', '--key', 'frozen', input='text'), 'frozen')
            refused('and so is the secret', team.at('ann', 'key', 'recover', '--key', 'hidden'), 'frozen')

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

    def manage_with_release(self):
        released_keys(self.old)

    def roster(self):
        return json.loads(self.team.does('ann', 'team', 'show', '--json'))['roster']

    def accepts(self, build):
        profile = json.loads(self.team.does('ann', 'sim', 'measure', '--as', 'vault', '--', build))
        measurement, = profile['measurements']['mrenclave']
        return measurement in json.dumps(self.roster()['vault_profiles'])

    def finish(self):
        ok('the update has left the previous build accepted', self.accepts(self.released_build))
        self.phase.busy = True
        status = self.follow(5)
        self.phase.busy = False
        ok('the team needs no further upgrade', 'pleiad team upgrade' not in status, status)
        ok('it accepts only the new build', self.accepts(NEW_VAULT) and not self.accepts(self.released_build))
        note = 'could come back without the quorum'
        ok('the status names the KV values that an agent has yet to convert', note in status, status)
        self.team.does(AGENTS[0], 'kv', 'migrate', 'secret')
        ok('and no longer once they are converted', note not in self.team.at('ann', 'status').stdout)

    def check_sharing(self):
        for creator, other in zip(self.applications, reversed(self.applications)):
            creator.create('upgraded')
            creator.write('upgraded')
            ok(f'{other.who} uses the keys and secrets of {creator.who}, from before the upgrade and after it',
               *works(partial(use, f'{creator.who}-{suffix}') for use in (other.encrypt, other.read)
                      for suffix in ('first', 'upgraded')))

    def end_restrictions(self):
        team, create = self.team, ('eve', 'key', 'create', '--type', 'ed25519', '--name', 'eves')
        refused('the member is still suspended', team.at(*create), 'suspended')
        refused('the waiting request has had no effect', team.at('cy', 'sign', '--key', 'lent', input='text'), 'DENIED')
        team.approve('ben', self.lending)
        ok('a second signature completes it', team.does('cy', 'sign', '--key', 'lent', input='text'))
        self.phase.change(team.change_roster, 'ann', 'team', 'resume', 'eve')
        done = team.at(*create)
        ok('the quorum ends the suspension', done.returncode == 0, said(done))
        self.old.does('cy', 'key', 'freeze', '--key', 'refrozen')
        refused("a later freeze voids the release's request", team.at('ben', 'approve', self.unfreezing, '--yes'),
                'CHANGE_OVERTAKEN')
        for name in 'frozen', 'refrozen', 'hidden':
            self.phase.change(team.approve, 'ben', team.ask('ann', 'key', 'unfreeze', '--key', name))
        ok('the quorum unfreezes what the release has frozen',
           self.old.does('ann', 'sign', '--key', 'frozen', input='text') and
           self.old.does('ann', 'key', 'recover', '--key', 'hidden') == 'a secret')

    def await_backup(self):
        ok('the maintainer takes a backup', eventually(lambda: 'is complete and rehearsed' in self.maintainer.log()),
           self.maintainer.log())

    def check_health(self):
        """Writes pause, so that the backups can catch up."""
        team, maintainer = self.team, self.maintainer
        self.phase.writes = False
        self.check('without writes')
        ok('status finds no problem, everything is backed up, and one vault may fail',
           eventually(lambda: is_safe(team)), maintainer.log())
        left = [piece for piece in team.status()['advice'] if self.LASTING_ADVICE not in piece['text']]
        ok('it advises nothing more', not left, *left)
        ok('the maintainer keeps the archive',
           eventually(lambda: maintainer.metric('maintain_failing', 'archive') == 0 and os.listdir('archive')),
           maintainer.log())
        maintainer.kill()
        self.phase.writes = True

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

    def check_archive(self):
        team, command = self.team, ('ann', 'audit', 'read', '--key', self.AUDITED, '--archive', 'archive')
        changed = [name for name, text in self.released_archive.items() if text not in read(name)]
        ok("the archive has kept the release's entries", self.released_archive and not changed, *changed)
        for name, auditor in ('released', self.old), ('new', team):
            done = auditor.at(*command)
            ok(f'a {name} auditor verifies all entries', done.returncode == 0 and '[GAP]' not in done.stderr,
               said(done))

    def repair(self):
        self.team.does('ann', 'repair', '--all')

    def replace_hosts(self):
        """Three hosts are lost in turn, so that everything depends on copies that the new vaults have made."""
        old, team = self.old, self.team
        self.repair()
        for number in range(3):
            serial, lost = self.roster()['serial'], team.hosts.pop(0)
            lost.switch_off()
            team.hosts.append(Host(team.hosts[-1].number + 2, lost.endpoint, NEW_VAULT))
            team.does('ann', 'constellation', 'add', '--yes', lost.endpoint, '--replace', lost.endpoint, *team.quorum())
            ok('a closing roster follows the replacement', self.roster()['serial'] == serial + 2, self.roster())
            self.repair()
            team.does('cy', 'team', 'show')
            team.rest()
            if number == 0:
                self.check_released_uses()
        ok('everything outlives three hosts', *works(partial(each.verify, each.results[0]) for each in self.things))
        ok('a released client recovers from rebuilt shares',
           old.does('cy', 'key', 'recover', '--key', 'cy-split') == 'a secret')
        done = old.at('cy', 'audit', 'read', '--key', 'cy-split')
        ok('and verifies their logs', done.returncode == 0 and 'ceremony' in done.stdout, said(done))

    def check_released_uses(self):
        for thing in self.released_things:
            ok(f'{thing.kind}: released programs use it under a closing roster',
               *works([partial(thing.verify, thing.results[0])]))

    def check_released_agent(self):
        application = self.applications[0]
        self.old.restart_agent(application.who)
        ok('a released agent still uses its keys',
           *works(partial(application.encrypt, f'{application.who}-{suffix}') for suffix in ('first', 'upgraded')))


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
    team.does('ben', 'key', 'reshare', '--key', 'earlier-split')
    ok('it reshares a secret', team.new.does('ben', 'key', 'recover', '--key', 'earlier-split') == 'a secret')
    for name in 'whole', 'joint', 'earlier':
        team.does('ben', 'key', 'delete', '--key', name,
                  *team.approval('ben', 'approval', 'request', '--op', 'delete', '--key', name))
        ok(f'it deletes {name}', team.at('ben', 'sign', '--key', name, input='a message').returncode == 1)


def test():
    upgrade = Upgrade()
    upgrade.run()
    upgrade.old.stop()


play(test, end)
