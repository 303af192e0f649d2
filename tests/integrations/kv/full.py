#!/usr/bin/python3
"""A store that fills up, on vaults that have room for 16 records. TAP."""
import os

from store import PLEIAD
from writers import Team, end, ok, play, until, write

ROOM = 16


def test():
    team = Team()
    profile = write('crowded.profile', team.does('ann', 'dev', 'build', '--program', os.environ['CROWDED_VAULT']))
    team.does('ann', 'constellation', 'update', '--build', profile, '--wait', '300', *team.quorum(),
              '--run', f'"{PLEIAD}" dev update "$PLEIAD_ENDPOINT"')
    agent = team.store()
    ok('status warns while writes still succeed', agent.store('0', 'first')[0] == 200 and
       'of their room in the vaults' in team.advice(), team.advice())
    answers = [agent.store(str(n), f'text {n}') for n in range(1, ROOM + 1)]
    ok('a full store refuses a new secret, and says why', answers[0][0] == 200 and answers[-1][0] == 400 and
       'no room for more KV secrets' in str(answers[-1]), answers)
    ok('the refused secret does not exist', agent.value(str(ROOM))[0] == 404)
    ok('reads keep working', agent.value('1') == 'text 1')
    ok('so do the creation and the use of a key', agent.put('keys/new')[0] in (200, 204) and
       agent.put('encrypt/new', plaintext='aGk=')[0] == 200)
    ok('a removal succeeds', agent.call('DELETE', 'secret/metadata/1')[0] == 204)
    ok('and the agent frees its room unasked', until(lambda: agent.store('later', 'text')[0] == 200))
    agent.stop()


play(test, end)
