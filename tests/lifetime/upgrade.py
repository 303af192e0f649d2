#!/usr/bin/python3
"""A team of release 0.2.0 is updated and upgraded while clients and agents of both releases work. TAP.

    upgrade.py RELEASED NEW     the `pleiad` of each, in its build folder; released.sh runs it
"""
import json
import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait

OLD, NEW = map(os.path.realpath, sys.argv[1:])
OLD_VAULT, NEW_VAULT = (os.path.normpath(each + '/../../daemons/vaultd/pleiad-vaultd-sim') for each in (OLD, NEW))
os.environ['PLEIAD'] = OLD
sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'fixture'))
from by_hand import ByHand  # noqa: E402
from reference import HANG_S, Agent, Failed, Host, end, ok, play, policy, read, said, write  # noqa: E402

HELLO = 'aGVsbG8='
KINDS = {'whole': (), 'joint': ('--threshold', '2')}


class Team(ByHand):
    """at() and does() run the released program."""

    def new_at(self, who, *args, input=''):
        return subprocess.run([NEW, *args], input=input, errors='replace', capture_output=True, timeout=HANG_S,
                              env={**os.environ, 'PLEIAD_HOME': self.folder(who)})

    def new_does(self, who, *args, **more):
        done = self.new_at(who, *args, **more)
        if done.returncode:
            raise Failed(done.returncode, f'{who}: {" ".join(args)}\n{said(done)}')
        return done.stdout

    def agent(self, who):
        return Agent(self.new_name('run'), '--dir', self.folder(who), '--policy', policy('transit'), '--kv', 'secret',
                     '--kv-policy', policy('kv'), command=(OLD if who == 'agent1' else NEW, 'agent'))


def expect(found, wanted):
    if found != wanted:
        raise Failed(0, f'{found!r} instead of {wanted!r}')


class Caller(threading.Thread):
    """Repeats its calls, and never retries one. It also creates things while `writes` is set."""

    def __init__(self, name):
        super().__init__(name=name, daemon=True)
        self.rounds, self.failures, self.writes, self.ending = 0, [], False, threading.Event()
        self.longest_s = 0
        self.start()

    def run(self):
        while not self.ending.wait(0.1):
            began = time.monotonic()
            try:
                self.use()
                if self.writes:
                    self.create(f'{self.who}-{self.rounds}')
            except Failed as failure:
                self.failures.append(failure)
            self.longest_s = max(self.longest_s, time.monotonic() - began)
            self.rounds += 1


class Client(Caller):
    def __init__(self, name, team, who, does):
        self.team, self.who, self.does = team, who, does
        for kind, options in KINDS.items():
            team.does(who, 'key', 'create', '--type', 'ed25519', '--name', f'{who}-{kind}', *options)
        team.does(who, 'key', 'split', '--name', who + '-split', '-k', '2', '-n', '4', input='a secret')
        super().__init__(name)

    def use(self):
        for kind in KINDS:
            self.does(self.who, 'sign', '--key', f'{self.who}-{kind}', input='a message')
        # Released vaults fail a recovery that a roster overtakes, such as the one that begins their update.
        if any(host.build == NEW_VAULT for host in self.team.hosts):
            expect(self.does(self.who, 'key', 'recover', '--key', self.who + '-split'), 'a secret')

    def create(self, name):
        self.does(self.who, 'key', 'create', '--type', 'ed25519', '--name', name)
        if self.does == self.team.new_does:  # a released client does not start an overtaken ceremony again
            self.does(self.who, 'key', 'create', '--type', 'ed25519', '--name', name + '-joint', *KINDS['joint'])


class Application(Caller):
    def __init__(self, name, team, who):
        self.team, self.who = team, who
        self.create(who)
        super().__init__(name)

    def call(self, *request, **body):
        return self.team.request(self.who, *request, **body)

    def use(self):
        sealed = self.call('POST', 'transit/encrypt/' + self.who, plaintext=HELLO)['ciphertext']
        expect(self.call('POST', 'transit/decrypt/' + self.who, ciphertext=sealed)['plaintext'], HELLO)
        expect(self.call('GET', 'secret/data/' + self.who)['data'], {'name': self.who})

    def create(self, name):
        self.call('POST', 'transit/keys/' + name, type='aes256-gcm96')
        self.call('POST', 'secret/data/' + name, data={'name': name})


def check(callers, step):
    for caller, seen in [(caller, caller.rounds) for caller in callers]:
        while caller.is_alive() and caller.rounds <= seen + 1:  # each call has a timeout of its own
            caller.join(0.1)
        failures, caller.failures = caller.failures, []
        ok(f'{step}: {caller.name} has had no failed call in {caller.rounds} rounds of up to {caller.longest_s:.0f} s',
           caller.is_alive() and not failures, len(failures), *failures[:3])


def update(team):
    profile = write('new.profile', team.new_does('ann', 'sim', 'measure', '--as', 'vault', '--', NEW_VAULT))
    with ThreadPoolExecutor() as pool:
        command = pool.submit(team.new_does, 'ann', 'constellation', 'update', '--build', profile, '--wait', '300',
                              '--run', 'touch "update-$PLEIAD_ENDPOINT"', *team.quorum())
        while wait([command], 0.05).not_done:
            for host in team.hosts:
                if host.build != NEW_VAULT and os.path.exists('update-' + host.endpoint):
                    restart_updated(team, host)
        command.result()


def restart_updated(team, host):
    if sum(other.build != NEW_VAULT for other in team.hosts) == 1:
        done = team.new_at('cy', 'team', 'upgrade')
        ok('the upgrade names a vault that is not updated',
           done.returncode == 1 and host.endpoint + ' runs a release' in done.stderr, said(done))
    process = host.process
    process.terminate()
    process.wait()
    host.kill()
    host.build = NEW_VAULT
    host.start()


def upgrade(team):
    ok('status asks for the upgrade', 'pleiad team upgrade' in team.new_at('ann', 'status').stdout)
    done = team.new_at('ann', 'team', 'upgrade', '--out', 'upgrade.json')
    ok('which shows the names that are not pinned', done.returncode == 0 and 'ben-whole' in done.stderr, said(done))
    ok('a released program does not sign it', team.at('ben', 'approval', 'sign', 'upgrade.json', '--yes').returncode)
    team.new_does('ben', 'approval', 'sign', 'upgrade.json', '--yes', '--out', 'signed.json')
    team.new_does('ann', 'team', 'apply', 'signed.json')
    ok('status asks no more', 'pleiad team upgrade' not in team.new_at('ann', 'status').stdout)


def released_keys(team):
    def sign(name, does=team.does):
        return does('ben', 'sign', '--key', name, input='a message')
    for kind, options in KINDS.items():
        team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', kind, *options)
        team.does('ben', 'key', 'rotate', '--key', kind)
        ok(f'a released client creates, rotates and uses a {kind} key', sign(kind) and sign(kind, team.new_does))

    def holders(name):
        return [vault['vault_id'] for vault in json.loads(read(f'{team.folder("ben")}/keys/{name}.key'))['vaults']]
    shown = json.loads(team.does('ben', 'policy', 'show', '--key', 'whole', '--json'))[0]['policy']
    team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', 'single', '--vault', holders('whole')[0],
              '--policy', write('three.json', json.dumps(shown)))
    before = holders('single')
    team.does('ben', 'key', 'replicate', '--key', 'single', '--replicas', '3')
    ok('it replicates a key', (len(before), len(holders('single'))) == (1, 3) and sign('single'))
    team.does('ben', 'key', 'reshare', '--key', 'ben-split')
    ok('it reshares a secret', team.new_does('ben', 'key', 'recover', '--key', 'ben-split') == 'a secret')
    for name in 'whole', 'joint', 'ben-whole':
        team.does('ben', 'key', 'delete', '--key', name,
                  *team.approval('ben', 'approval', 'request', '--op', 'delete', '--key', name))
        ok(f'it deletes {name}', team.at('ben', 'sign', '--key', name, input='a message').returncode == 1)


def rebuilt_shares(team):
    """Cy's secret is from the released vaults, and the last repair gave it its cards."""
    for _ in range(3):
        old = team.hosts.pop(0)
        old.switch_off()
        team.hosts.append(Host(team.hosts[-1].number + 2, old.endpoint, NEW_VAULT))
        team.new_does('ann', 'constellation', 'add', '--yes', old.endpoint, '--replace', old.endpoint, *team.quorum())
        team.insist(team.new_does, 'ann', 'repair', '--all')
        team.new_does('cy', 'team', 'show')
    ok('a released client recovers from rebuilt shares',
       team.does('cy', 'key', 'recover', '--key', 'cy-split') == 'a secret')
    done = team.at('cy', 'audit', 'read', '--key', 'cy-split')
    ok('and verifies their logs', done.returncode == 0 and 'ceremony' in done.stdout, said(done))


def released_rosters(team):
    team.does('ann', 'team', 'add', *team.members('job'), *team.quorum())
    ok('a released program changes the roster', 'job' in team.new_does('cy', 'team', 'show'))
    done = team.at('ann', 'team', 'remove', '--policy', 'pleiad.annex', *team.quorum())
    ok('but cannot drop the annex', done.returncode and 'pleiad.annex' in team.does('cy', 'team', 'show'), said(done))
    done = team.new_at('ann', 'constellation', 'add', '--yes', Host(5).endpoint, '--build',
                       write('old.profile', team.does('ann', 'sim', 'measure', '--as', 'vault', '--', OLD_VAULT)),
                       *team.quorum())
    ok('a released vault cannot join', done.returncode and 'cannot serve an upgraded' in done.stderr, said(done))


def test():
    team = Team(patience_s=120, verbose=False)
    callers = [Client('the released client', team, 'ben', team.does),
               Client('the new client', team, 'cy', team.new_does),
               Application('the released agent', team, 'agent1'), Application('the new agent', team, 'agent2')]
    update(team)
    check(callers, 'update')
    for caller in callers:
        caller.writes = True
    upgrade(team)
    check(callers, 'upgrade')
    team.new_does('ann', 'team', 'add', *team.members('dan'), *team.quorum())
    for role in 'admin', 'user':
        team.new_does('ann', 'team', 'add', '--role', role, 'dan', *team.quorum())
        check(callers, 'a change of administrators')
    for caller in callers:
        caller.ending.set()
        caller.join()
    team.new_does('ann', 'repair', '--all')
    done = team.new_at('ann', 'status')
    ok('all is well after a repair', done.returncode == 0, said(done))
    released_keys(team)
    released_rosters(team)
    team.new_does('ann', 'repair', '--all')
    rebuilt_shares(team)


play(test, end)
