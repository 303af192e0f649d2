#!/usr/bin/python3
"""The status warns before a team runs out of room, or out of the copies of a deleted key."""
import json
import sys

from harness.held_team import Team
from harness.listed_app import ListedApp
from harness.reference import Reference, end, ok, play, said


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
    team = Team()
    agent = team.agent()
    agent.put('keys/old', type='ed25519')
    agent.put('keys/old/config', deletion_allowed=True)
    ok('an agent deletes a key', agent.http('DELETE', '/v1/transit/keys/old')[0] == 204)
    agent.put('keys/old', type='ed25519')
    for number in range(5):
        assert agent.http('POST', f'/v1/secret/data/{number}', json.dumps({'data': {'v': 'x'}}))[0] == 200
    agent.stop()
    for left, host in zip((3, 2, 1), list(team.hosts)):
        team.replace(host)
        team.does('ann', 'repair', '--all')
        ok(f'the replacement that leaves {left} of its shares warns only if they are too few',
           ('warning: the deleted key old.deleted-' in team.told) == (left == 1), team.told)
        ok('the status says so', (f'only {left} of its 4' if left > 1 else 'too few of its copies') in team.advice(),
           team.advice())

    for host in team.hosts[1:]:
        host.kill()
    ok('an outage counts each secret once', '4 more: unavailable' in team.advice(), team.advice())
    team.hosts[0].kill()
    told = said(team.at('ann', 'status'))
    ok('without vaults, the secrets are unknown', 'Secrets   unknown' in told, told)


play({'room': room, 'deleted': deleted}[sys.argv[1]], end)
