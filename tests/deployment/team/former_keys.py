#!/usr/bin/python3
"""A search of the audit history by a member's name does not silently leave out that member's earlier key."""
import re

from harness.reference import Reference, end, ok, play, policy, said


def test():
    def history(name, selection='--key=*'):
        return team.at('ann', 'audit', 'read', selection, '--by', name)

    team = Reference()
    team.does('agent1', 'key', 'create', '--type', 'ed25519', '--name', 'orders', '--policy', policy('transit'))
    team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', 'other')
    done = history('agent1')
    ok('a member is found without a warning', 'orders' in done.stdout and 'warning' not in done.stderr, said(done))
    team.does('ann', 'team', 'remove', 'agent1', *team.quorum())
    done = history('agent1', '--all')
    ok('the whole logs have the rosters that name a former member',
       re.search(r'orders +agent1 \(former\)', done.stdout) and 'warning' not in done.stderr, said(done))
    done = history('agent1')
    keys = re.findall('add `--by ([0-9a-f]+)`', done.stderr)
    ok('in the logs of single keys, one warning names its key', len(keys) == 1, said(done))
    done = history(keys[0])
    ok('which finds the entries', 'orders' in done.stdout and 'warning' not in done.stderr, said(done))

    others = [f'host{i}' for i in range(17)]
    team.does('ann', 'team', 'add', '--role', 'creator', *(f'{who}={team.join(who)}' for who in others), *team.quorum())
    for who in others:
        team.does(who, 'key', 'create', '--type', 'ed25519', '--name', who)
    team.does('ann', 'team', 'remove', *others, *team.quorum())
    done = history('agent1')
    ok('of many such keys, 16 are named',
       done.stderr.count('add `--by') == 16 and done.stderr.count('there are more such keys') == 1, said(done))


play(test, end)
