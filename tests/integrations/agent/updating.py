#!/usr/bin/env python3
"""An agent whose roster is from before the quorum accepted a build, while the vaults are updated to that build."""
from harness.reference import Reference, end, ok, play, read, until, write


def test():
    team = Reference()
    profile = write('next.profile', team.does('ann', 'dev', 'build'))
    team.does('ann', 'constellation', 'update', '--build', profile, '--out', 'request.json')
    team.does('ben', 'approval', 'sign', 'request.json', '--yes', '--out', 'signed.json')
    agent = team.agent()
    ok('the agent works under the earlier roster', agent.put('keys/first', type='ecdsa-p256')[0] == 200)
    team.does('ann', 'team', 'apply', 'signed.json')
    for host in '123':  # The first vault is refused for its build, while the others refuse the agent's roster.
        team.does('ann', 'dev', 'update', host)
        until(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
        answers = [agent.put(f'keys/signer{host}', type='ecdsa-p256'), agent.put('keys/first/rotate'),
                   agent.put(f'keys/cipher{host}')]
        ok(f'after the update of host {host}, it creates and rotates keys',
           all(status == 200 for status, _ in answers), answers)
    ok('it stops cleanly', agent.stop(), read(agent.log))


play(test, end)
