#!/usr/bin/python3
"""RSA keys are generated beside the workers, survive a restart, and agree at a replica that catches up. TAP."""
import json
import os
import signal
import subprocess

from harness.agents import PLEIAD, end, ok, play, pleiad, read, run, start, write


def at_each_replica(name):
    descriptor = json.loads(read(f'.pleiad/keys/{name}.key'))
    return [pleiad('key', 'public', '--key', write('alone.key', json.dumps({**descriptor, 'vaults': [vault]})),
                   '--format', 'jwks') for vault in descriptor['vaults']]


def last_version():
    with open('oldest', 'wb') as blob:
        subprocess.run([PLEIAD, 'wrap', '--key', 'key0'], input=b'text', stdout=blob, check=True)
    for _ in range(59):
        pleiad('key', 'rotate', '--key', 'key0')
    done = run(PLEIAD, 'key', 'rotate', '--key', 'key0')
    ok('an rsa2048 key has up to 60 versions', 'KEY_VERSIONS_FULL' in done.stderr, done.stderr)
    ok('a decryption tries them all', pleiad('unwrap', '--key', 'key0', 'oldest') == 'text')
    pleiad('key', 'replicate', '--key', 'key0', '--replicas', '2', '--update-policy')
    first, second = at_each_replica('key0')
    ok('and a new replica gets them all', first == second and len(json.loads(first)['keys']) == 60)


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '2')
    vaults = json.loads(pleiad('dev', 'status', '--json'))['vaults']
    first = vaults[0]
    pleiad('key', 'create', '--type', 'rsa2048', '--name', 'rsa', '--replicas', '2')
    creations = [start(PLEIAD, 'key', 'create', '--type', 'rsa2048', '--name', f'key{i}', '--vault', first['vault_id'],
                       stdout=subprocess.DEVNULL) for i in range(4)]
    ok('several keys are generated at once', [process.wait() for process in creations] == [0] * 4)
    ok('and each is another', len({pleiad('key', 'public', '--key', f'key{i}') for i in range(4)}) == 4)

    policy = json.loads(pleiad('key', 'attest', '--key', 'key0'))['policy']
    policy['quotas'] = [{'id': 'daily', 'ops': ['rotate'], 'max': 1, 'per': '1d', 'by': 'key'}]
    pleiad('key', 'create', '--type', 'rsa2048', '--name', 'timed', '--policy', write('timed.json', json.dumps(policy)))
    done = run(PLEIAD, 'key', 'rotate', '--key', 'timed')
    ok('a rotation is decided twice, but counts once against a quota', 'version 2' in done.stdout, done.stderr)
    done = run(PLEIAD, 'key', 'rotate', '--key', 'timed')
    ok('the next one is denied', 'DENIED' in done.stderr, done.stderr)

    second = json.loads(read('.pleiad/keys/rsa.key'))['vaults'][1]['vault_id']
    os.kill(next(vault['vault_pid'] for vault in vaults if vault['vault_id'] == second), signal.SIGKILL)
    done = run(PLEIAD, 'key', 'rotate', '--key', 'rsa')
    ok('a rotation reports the replica that is down', 'REPLICA_LAGS' in done.stderr, done.stderr)
    before = pleiad('key', 'public', '--key', 'rsa', '--format', 'jwks')
    pleiad('dev', 'down')
    pleiad('dev', 'up')
    pleiad('key', 'rotate', '--key', 'rsa')
    ok('after a restart it catches up to the same key', at_each_replica('rsa') == [before] * 2
       and len(json.loads(before)['keys']) == 2)
    last_version()


play(test, end)
