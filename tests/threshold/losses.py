#!/usr/bin/python3
"""Sequences of interruptions and outages after which a repair must not lose the key."""
import json
import os

from members import PLEIAD, Key, end, ok, play, pleiad, replace, run, said, stop, vaults


def interrupted_after_one_vote(name):
    """Three of four members are to make way for two. Returns the key, the voter and the newcomers."""
    low, high = 0, 160
    for attempt in range(60):
        key, at = Key(f'{name}-{attempt}', 'ed25519', '-n', '4'), (low + high) // 2
        old = key.members()
        run(PLEIAD, 'key', 'reshare', '--key', key.name, '-n', '3', *(f'--replace={v}' for v in old[1:]),
            env={'LD_PRELOAD': os.environ['KILL_LIBS'], 'KILL_AT_MESSAGE': str(at)})
        report = json.loads(key.call('drill', '--json').stdout)['vaults']
        unready = [v for v in report if v['error']]
        if [v['error'] for v in unready] == ['RESHARE_UNFINISHED']:
            return key, unready[0]['vault_id'], [v for v in vaults() if v not in old]
        # The number of messages varies a little, so the interval never closes.
        low, high = (min(low, at - 2), at) if unready or key.members() != old else (at, max(high, at + 2))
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


def test():
    pleiad('dev', 'up', '-n', '6')
    voter_is_down()
    newcomers_are_lost()


play(test, end)
