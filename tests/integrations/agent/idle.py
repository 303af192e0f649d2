#!/usr/bin/python3
"""An agent gets no request while every host is replaced by one with another address. TAP."""
import time

from harness.reference import Reference, constellation, end, ok, play, read

WATCH_S = 9


def test():
    team = Reference()
    agent, before = team.agent(), constellation.vaults()
    for vault in before.values():
        begun = time.monotonic()
        team.does('ann', 'dev', 'up', '--replace', str(vault['number']))
        time.sleep(max(0, begun + WATCH_S / 2 - time.monotonic()))
    ok('no address remains', not {vault['endpoint'] for vault in before.values()} &
       {vault['endpoint'] for vault in constellation.vaults().values()})
    answer = agent.http('PUT', '/v1/transit/keys/late', '{"type": "hmac"}')
    ok('the agent creates a key at the new vaults', answer[0] == 200, answer, read(agent.log))


play(test, end)
