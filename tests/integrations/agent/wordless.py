#!/usr/bin/env python3
"""An approval and a repair, at vaults whose refusals have only meaningless words."""
import glob
import json
import os
from concurrent.futures import ThreadPoolExecutor

from harness.reference import Agent, WithVaults, constellation, end, ok, play, read, said, until, write


def approval(team):
    policy = json.loads(team.does('ann', 'policy', 'new', 'signing', '--client', 'agent1', '--approver', 'ben'))
    rule, = [rule for rule in policy['operations'] if 'sign' in rule['allow']]
    rule['when'] = {'any': [{'time': {'until': '2025-01-01T00:00:00Z'}}, rule['when']]}
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'tag', '--policy',
              write('policy.json', json.dumps(policy)))
    # This use can leave no request, so the command reports the vaults' denial.
    refused = team.at('agent1', 'sign', '--key', 'tag', '--format', 'openpgp', input='text')
    ok('the refusals have no meaningful words', 'lorem ipsum' in refused.stderr, said(refused))
    agent = Agent('run', '--dir', team.folder('agent1'))
    call = ThreadPoolExecutor().submit(agent.put, 'sign/tag', input='')
    until(lambda: call.done() or agent.events('approval-needed'))
    for request in glob.glob(agent.dir + '/approvals/*.json'):
        team.does('ben', 'approval', 'sign', request, '--yes', '--out', request + '.ben')
    ok('an agent asks for an approval, and signs', call.result()[0] == 200 and agent.stop(), read(agent.log))


def repair(team):
    team.does('ann', 'key', 'create', '--type', 'p256', '--name', 'whole', '--replicas', '2')
    lost = constellation.vaults()[constellation.holders('whole')[0]]['number']
    team.does('ann', 'dev', 'up', '--replace', str(lost))
    done = team.at('ann', 'repair', '--all')
    verdicts = {item['name']: item['verdict'] for item in team.status()['items']}
    ok('a repair gives a successor the copies that it lacks',
       done.returncode == 0 and verdicts == {'whole': 'ok', 'tag': 'ok'}, (said(done), verdicts))


def test():
    team = WithVaults(os.environ['WORDLESS'])
    approval(team)
    repair(team)


play(test, end)
