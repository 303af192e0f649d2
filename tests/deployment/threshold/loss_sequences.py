#!/usr/bin/python3
"""Sequences of interruptions and outages after which a repair must not lose the key."""
import json
import os

from joint_keys import PLEIAD, Key, end, ok, play, pleiad, refused, replace, run, said, stop, vaults, write
from harness.killing import CEREMONY, can_kill, kill


def interrupted_after_one_vote(name):
    """Three of four members are to make way for two. Returns the key, the voter and the newcomers."""
    low, high = 0, 64
    for attempt in range(6):
        key, at = Key(f'{name}-{attempt}', 'ed25519', '-n', '4'), (low + high) // 2
        old = key.members()
        run(PLEIAD, 'key', 'reshare', '--key', key.name, '-n', '3', *(f'--replace={v}' for v in old[1:]),
            env=kill(CEREMONY, at))
        report = json.loads(key.call('drill', '--json').stdout)['vaults']
        unready = [v for v in report if v['error']]
        if [v['error'] for v in unready] == ['RESHARE_UNFINISHED']:
            return key, unready[0]['vault_id'], [v for v in vaults() if v not in old]
        low, high = (low, at) if unready or key.members() != old else (at, high)
    raise RuntimeError('no kill left exactly one vote')


def voter_is_down():
    key, voter, _ = interrupted_after_one_vote('down')
    stop(voter)
    first = key.call('repair')
    pleiad('dev', 'up')
    done = key.call('repair')
    ok('new members are kept while the only voter is down', done.returncode == 0 and key.is_whole(3),
       said(first), said(done))


def newcomers_are_lost():
    key, _, newcomers = interrupted_after_one_vote('lost')
    for vault in newcomers:
        replace(vault)
    done = key.call('repair')
    ok('a reshare to lost vaults is not finished', done.returncode == 0 and key.is_whole(), said(done))


def survivors_differ():
    """Two members are left, of which one has missed two rotations and a retirement that nothing records."""
    key = Key('apart', 'ed25519', '-n', '4')
    lagging, _, *lost = key.members()
    stop(lagging)
    for options in (), (), ('--min-version', '2'):
        key.call('key', 'rotate', *options)
    os.remove('.pleiad/keys/apart.key.wanted')
    pleiad('dev', 'up')
    for vault in lost:
        stop(vault)
    leaving = [f'--replace={vault}' for vault in lost]
    done = key.reshare(*leaving)
    ok('a reshare does not go back unasked', refused(done, 'THRESHOLD_FEW'), said(done))
    done = key.reshare('--force', *leaving)
    newest = json.loads(key.call('sign', '--json', write('message', 'text')).stdout or '{}').get('version')
    ok('a forced one goes back to the version that both have', not done.returncode and newest == 1 and key.works(),
       said(done))
    pleiad('dev', 'up')


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '-n', '6')
    survivors_differ()
    if can_kill('a reshare that ends after one vote', ok):
        voter_is_down()
        newcomers_are_lost()


play(test, end)
