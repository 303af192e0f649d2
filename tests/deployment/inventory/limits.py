#!/usr/bin/python3
"""The status warns when a team has used four fifths of a limit, and a change beyond the limit is refused."""
from harness.listed_app import ListedApp
from harness.reference import Reference, end, ok, play, policy, refused


def warnings(team):
    return [piece['text'] for piece in team.status()['advice'] if 'and the limit is' in piece['text']]


def test():
    team = Reference()
    app = ListedApp(team, kinds=['secret'])
    for version in range(25):
        app.promote(version)
    ok('there is no warning below four fifths', warnings(team) == [], warnings(team))
    app.promote(25)
    ok('a long list of builds is named', any('shop' in text and '26 builds' in text for text in warnings(team)),
       warnings(team))

    for number in range(64):
        done = team.at('ann', 'team', 'add', '--policy', policy('signing'), f'policy-{number}', *team.quorum())
        if done.returncode:
            break
    refused('a policy beyond the limit is refused', done, 'at most 63 policies', 'pleiad team remove')
    ok('the status shows it', any('63 approved policies, and the limit is 63' in text for text in warnings(team)),
       warnings(team))
    ok('such warnings are only notes', team.status()['status'] == 'ok')


play(test, end)
