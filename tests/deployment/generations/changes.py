#!/usr/bin/python3
"""The administrators change at awkward moments. The arguments name the scenarios."""
import itertools
import json
import os
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from changing import main, restart
from harness.reference import Failed, b64, ok, run, said, until, write
from harness.killing import CEREMONY, can_kill, kill
from harness.vault_host import start_machine

HOLD = os.path.join(os.environ['SOURCE_ROOT'], 'packaging', 'pleiad-hold')
DAY_S = 24 * 3600


def warnings(team):
    old, = team.signatures
    team.does('ben', 'key', 'split', '--name', 'password', input='secret')
    ok('the reference deployment has nothing that its quorum leaves unprotected', not team.advice('quorum'))
    time.sleep(1.1)  # Dates are in seconds.
    output = team.change()
    ok('a change returns once all peers have new parts',
       all(host.events('generation') and team.peers_with_parts(host) == 3 for host in team.hosts)
       and 'could not open' not in output, output)
    done = team.at('ben', 'sign', '--key', old, input='text', env={'COMPAT_CLOCK_SHIFT': '-45'})
    ok('a client whose clock is behind accepts their new certificates', done.returncode == 0, said(done))
    ok('a further administrator leaves no former quorum', not team.advice('former quorum'))
    team.change()
    team.new_key()
    status = team.status()
    ok('one who leaves does, so the status warns about the older keys, and only those', status['status'] == 'ok'
       and any(piece['text'].startswith(f'{old}: made before') for piece in status['advice']), status)
    ok('for secrets, it gives the time', team.advice('first stored before'), status)


def lifts_hold(host):
    for folder in 'pleiad-hold', 'pleiad-vaultd':
        os.makedirs('root/var/lib/' + folder, exist_ok=True)
    write('root/var/lib/pleiad-hold/tee', 'tpm')
    shutil.copy(host.disk + '/root.parts', 'root/var/lib/pleiad-vaultd')
    return run(HOLD, 'lift', env={'DPKG_ROOT': os.path.abspath('root')})


def absence(team):
    away, other, build = team.hosts[3], team.hosts[0], team.accept_build()
    away.kill()
    output = team.change()
    ok('a change warns that peers could not open the three that run', output.count('could not open') == 3, output)
    done = team.at('ann', 'constellation', 'update', '--reboot', '--wait', '1', '--run', 'touch rebooted')
    ok('an update reboots no host then', done.returncode == 3 and not os.path.exists('rebooted'), said(done))
    done = lifts_hold(other)
    ok('and the hosts keep their packages on hold', done.returncode == 1 and 'too few peers' in done.stderr, said(done))
    for _ in range(5):
        team.change()
    away.start()
    ok('a vault returns after six changes', team.is_whole() and lifts_hold(other).returncode == 0)
    away.kill()
    for _ in range(3):
        team.change()
    restart(away, build)
    ok('one that returns updated after three is opened by its peers', team.is_whole() and away.events('opened'))


def witnessed_time(team):
    team.does('ann', 'constellation', 'set', '--with', write('time.json', '{"time": "witnessed"}'), '--yes',
              *team.quorum())
    team.change()
    ok('vaults with witnessed time follow a change',
       team.is_whole() and team.http(team.hosts[0], '/v1/status')['time'] == 'witnessed')
    build = team.accept_build()
    team.hosts[0].kill()
    team.change()
    for host in team.hosts:
        host.kill()
    for host in team.hosts:
        host.start()
    ok('also if one has missed it, and all start without knowing the time', team.is_whole())
    restart(team.hosts[0], build)
    ok('and they open an updated one', team.is_whole() and team.hosts[0].events('opened'))


def expired_collateral(team):
    """The simulated vendor's collateral lasts 30 days, and one host has stopped fetching it."""
    late, current = team.hosts[2], team.hosts[2].collateral
    late.collateral = shutil.copytree(current, 'old-collateral')
    for host in team.hosts:
        host.switch_off()
    os.environ['COMPAT_CLOCK_SHIFT'] = str(32 * DAY_S)
    for host in team.hosts:
        host.machine = start_machine(host.number)
        host.start()
    shutil.copytree(current, team.folder('ben') + '/authority/collateral', dirs_exist_ok=True)
    team.eventually('ann', 'constellation', 'status')
    serial, request = team.serial(), team.request()
    done = team.at('ann', 'team', 'apply', request)
    ok('a change is refused while a vault has expired collateral', done.returncode != 0 and team.serial() == serial
       and f'{late.endpoint} could not verify' in done.stderr and 'fetch' in done.stderr, said(done))
    late.kill()
    team.does('ann', 'team', 'apply', request)
    late.start()
    ok('if it was down instead, the status names it', until(lambda: team.advice(late.endpoint)), team.status())
    late.collateral = current
    restart(late)
    ok('it catches up with new collateral', team.is_whole())


def members(team, name):
    """Each member's error, by its id."""
    report = json.loads(team.at('ben', 'drill', '--key', name, '--json').stdout)
    return {vault['vault_id']: vault['error'] for vault in report['vaults']}


def interrupt_after_vote(team, kind):
    """Returns a threshold key for whose reshare a member has voted, one of its results, and the member that leaves."""
    low, high = 0, 64
    for _ in range(6):
        name, at = team.new_name(kind), (low + high) // 2
        team.does('ben', 'key', 'create', '--type', kind, '--name', name, '--threshold', '2', '-n', '3')
        result = team.does('ben', 'sign' if kind == 'ed25519' else 'wrap', '--key', name, input='text')
        leaver = min(members(team, name))
        reshare = 'key', 'reshare', '--key', name, '--replace', leaver
        team.does('ben', *reshare, '--request', name + '.json')
        team.does('cy', 'approval', 'sign', name + '.json', '--yes', '--out', name + '.signed')
        done = team.at('ben', *reshare, '--approval', name + '.signed', env=kill(CEREMONY, at))
        if done.returncode > 0:
            raise Failed(done.returncode, said(done))
        errors = members(team, name)
        if 'RESHARE_UNFINISHED' in errors.values():
            return name, result, leaver
        too_late = any(errors.values()) or leaver not in errors
        low, high = (low, at) if too_late else (at, high)
    raise RuntimeError('no kill fell between the vote and the commit')


def ceremony(team):
    if not can_kill('a change during a ceremony', ok):
        return
    for kind in 'ed25519', 'aes256_gcm':
        name, result, leaver = interrupt_after_vote(team, kind)
        team.change()
        team.does('ben', 'repair', '--key', name)
        errors = members(team, name)
        if kind == 'ed25519':
            works = team.at('ben', 'sign', '--key', name, input='text').returncode == 0
        else:
            works = team.does('ben', 'unwrap', '--key', name, input=result) == 'text'
        ok(f'the reshare of an {kind} key is finished under other administrators',
           works and leaver not in errors and not any(errors.values()), errors)


def load(team):
    agent, key, ending = team.agent(), team.new_key(), threading.Event()
    team.does('cy', 'key', 'split', '--name', 'split', input='secret')

    def request(method, route, **body):
        status, response = agent.http(method, '/v1/' + route, json.dumps(body) if body else None)
        if status >= 300:
            raise Failed(status, f'{route}: {response}')

    def create(name, *options):
        team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', name, *options)

    def repeat(call):
        failures = []
        for n in itertools.count():
            if ending.wait(0.02):
                return n, failures
            try:
                call(n)
            except (Failed, OSError) as failure:
                failures.append(failure)

    request('PUT', 'transit/keys/data', type='aes256-gcm96')
    request('PUT', 'secret/data/fixed', data={'n': 0})
    calls = {
        'signatures': lambda n: team.does('ben', 'sign', '--key', key, input='text'),
        'recoveries': lambda n: team.does('cy', 'key', 'recover', '--key', 'split'),
        'new replicated keys': lambda n: create(f'replicated-{n}', '--replicas', '3'),
        'new threshold keys': lambda n: create(f'threshold-{n}', '--threshold', '2'),
        'new Transit keys': lambda n: request('PUT', f'transit/keys/transit-{n}', type='aes256-gcm96'),
        'encryptions': lambda n: request('PUT', 'transit/encrypt/data', plaintext=b64(b'text')),
        'KV writes': lambda n: request('PUT', f'secret/data/path-{n % 3}', data={'n': n}),
        'KV reads': lambda n: request('GET', 'secret/data/fixed'),
    }
    with ThreadPoolExecutor(len(calls)) as pool:
        results = pool.map(repeat, calls.values())
        try:
            for _ in range(6):
                team.change()
                time.sleep(1)
        finally:
            ending.set()
    for name, (count, failures) in zip(calls, results):
        ok(f'none of {count} {name} fails during six changes', count and not failures, *failures[:4])


main(warnings, absence, witnessed_time, expired_collateral, ceremony, load)
