#!/usr/bin/python3
"""The status warns before a team runs out of room, and no replacement ends a deleted key unawares."""
import json
import sys

from harness.held_team import Team
from harness.listed_app import ListedApp
from harness.reference import Host, Reference, end, ok, play, refused, said, works


def warnings(team):
    return [piece['text'] for piece in team.status()['advice'] if 'and the limit is' in piece['text']]


def room():
    team = Reference()
    app = ListedApp(team, kinds=['secret'])
    for version in range(25):
        app.promote(version)
    ok('there is no warning below four fifths', warnings(team) == [], warnings(team))
    app.promote(25)
    ok('a long list of builds is named', any('shop' in text and '26 builds' in text for text in warnings(team)),
       warnings(team))
    ok('such warnings are only notes', team.status()['status'] == 'ok')


def deleted():
    """Each key has four shares, and needs two."""
    team = Team()
    agent = team.agent()
    for name in 'old', 'wanted':
        agent.put(f'keys/{name}', type='ed25519')
        agent.put(f'keys/{name}/config', deletion_allowed=True)
        ok('an agent deletes a key', agent.http('DELETE', f'/v1/transit/keys/{name}')[0] == 204)
    agent.put('keys/old', type='ed25519')
    for number in range(5):
        assert agent.http('POST', f'/v1/secret/data/{number}', json.dumps({'data': {'v': 'x'}}))[0] == 200
    agent.stop()
    *others, third, _ = team.hosts
    for left, host in zip((3, 2), others):
        team.replace(host)
        team.does('ann', 'repair', '--all')
        ok(f'the replacement that leaves {left} shares does not warn', 'deleted key' not in team.told, team.told)
        ok('the status counts them', f'only {left} of its 4' in team.advice(), team.advice())

    spare = Host(99)
    replacement = 'constellation', 'add', '--yes', spare.endpoint, '--replace', team.id_of(third)
    refused('a running host does not leave with a share that is needed', team.at('ann', *replacement, *team.quorum()),
            'deleted key old.deleted-', 'deleted key wanted', '2 deleted keys would be lost', 'pleiad key restore')
    for verb in 'restore', 'unfreeze':
        command = 'key', verb, '--key', 'wanted'
        works(f'the quorum can {verb} one', team.at('ann', *command, *team.approval('ann', *command)))
        team.does('ann', 'repair', '--all')
    refused('and only the other is then at stake', team.at('ann', *replacement, *team.quorum()),
            '1 deleted key would be lost')
    shown = works('--force accepts that', team.at('ann', *replacement, '--force', '--out', 'forced.json'))
    ok('and tells the signers', 'LOSES 1 of' in shown, shown)
    refused('who need --force too', team.at('ben', 'approve', 'forced.json', '--yes'), '1 deleted key would be lost')
    spare.kill()

    third.kill()
    team.replace(third)
    team.does('ann', 'repair', '--all')
    ok('a dead host is replaced with a warning', 'warning: the deleted key old.deleted-' in team.told, team.told)
    ok('the status says so', 'too few of its copies' in team.advice(), team.advice())
    team.replace(team.hosts[0])
    team.does('ann', 'repair', '--all')
    ok('what is lost already prevents nothing', 'deleted key' not in team.told, team.told)
    works('the restored key has outlasted its vaults', team.sign('wanted', 'agent1'))

    for host in team.hosts[1:]:
        host.kill()
    ok('an outage counts each secret once', '5 more: unavailable' in team.advice(), team.advice())
    team.hosts[0].kill()
    told = said(team.at('ann', 'status'))
    ok('without vaults, the secrets are unknown', 'Secrets   unknown' in told, told)


play({'room': room, 'deleted': deleted}[sys.argv[1]], end)
