#!/usr/bin/python3
"""`pleiad policy simulate` and `simulate` decide as the vaults do when a team's members approve a signature. TAP."""
import copy
import json

from harness.reference import Reference, end, ok, play, policy, said, write

ADMINS, ANN = 'managers/admins', 'clients/ann'


def approvals(count, of=ADMINS, **more):
    return {'approvals': {'of': [of], 'at_least': count, 'fresh_for': '15m', **more}}


def signing_when(base, condition):
    """Writes the policy with this condition on signing. With None, nobody may sign."""
    document = copy.deepcopy(base)
    document['operations'][0]['allow'].remove('sign')
    if condition:
        document['operations'].append({'id': 'signing', 'allow': ['sign'], 'to': [ADMINS], 'when': condition})
    return write('policy.json', json.dumps(document))


def sign_with(team, *approvers):
    request, options = team.new_name('request'), []
    team.does('ann', 'approval', 'request', '--op=sign', '--key=release', '--out', request, write('message', 'text'))
    for who in approvers:
        team.does(who, 'approval', 'sign', request, '--yes', '--out', request + who)
        options += ['--approval', request + who]
    return team.at('ann', 'sign', '--json', '--key=release', *options, 'message').returncode == 0


def what_if(team, base):
    change = 'policy', 'set', '--key=release', '--yes', signing_when(base, approvals(2))
    team.does('ann', *change, *team.approval('ann', *change))
    ok('the vaults need two colleagues', sign_with(team, 'ben', 'cy') and not sign_with(team, 'ann', 'ben'))
    for what, condition, expected in (('the same policy', approvals(2), set()),
                                      ('a policy without signing', None, {('sign', 'deny')}),
                                      ('a third approval', approvals(3), {('sign', 'deny')}),
                                      ("counting the caller's approval", approvals(2, self=True), {('sign', 'allow')})):
        done = team.at('ann', 'policy', 'simulate', '--json', '--key=release', signing_when(base, condition))
        found = {(group['op'], group['now']) for group in json.loads(done.stdout)}
        ok(f'what-if judges {what}', found == expected and done.returncode == len(expected), said(done))
    ok('it names what it cannot compare', '`update_policy` were not compared' in done.stderr, said(done))
    for what, condition in (('a confirmation', {'step_up': {'fresh_for': '15m'}}),
                            ('a vendor', {'vault': {'vendor': 'amd'}})):
        done = team.at('ann', 'policy', 'simulate', '--key=release', signing_when(base, condition))
        ok(f'it does not guess {what}', done.returncode == 0 and '`sign` were not compared' in done.stderr
           and 'more could not be compared' in done.stdout, said(done))


def other_keys(team):
    def ask(key, without=None):
        document = json.loads(team.does('ann', 'policy', 'render', '--key', key, '--json'))[0]['policy']
        for rule in document['operations']:
            rule['allow'] = [op for op in rule['allow'] if op != without]
        return team.at('ann', 'policy', 'simulate', '--json', '--key', key, write('other.json', json.dumps(document)))

    team.does('ann', 'key', 'create', '--type=ed25519', '--name=threshold')
    team.does('ann', 'key', 'rotate', '--key=threshold')
    done = ask('threshold', without='rotate')
    ok("it compares a threshold key's rotation", {g['op'] for g in json.loads(done.stdout)} == {'rotate'}, said(done))
    assert team.at('maintainer', 'key', 'freeze', '--key=threshold').returncode
    done = ask('threshold')
    ok("a maintainer's refusal stays one", done.returncode == 0, said(done))
    team.does('ann', 'key', 'create', '--type=rsa2048', '--name=rsa', '--replicas=1')
    blob = team.does('ann', 'wrap', '--key=rsa', input='text')
    team.does('ann', 'unwrap', '--key=rsa', input=blob)
    assert 'DENIED' in team.at('ann', 'unwrap', '--key=rsa', '--scheme=pkcs1', '--key-version=1', input=blob).stderr
    team.does('agent1', 'kv', 'put', 'secret/db', '--policy', policy('kv'), input='{"password": "text"}')
    kv_key, = (item['name'] for item in team.status()['items'] if item['name'].startswith('pleiad.kv.'))
    for key, skipped in ('rsa', 'unwrap_pkcs1'), (kv_key, 'wrap'):
        done = ask(key)
        ok(f'it does not guess the decision about {skipped}',
           done.returncode == 0 and f'`{skipped}` were not compared' in done.stderr, said(done))


def simulate(team, base):
    confirmed = {'step_up': {'fresh_for': '15m'}}
    for name, condition, facts, expected in (
            ('two members of a group', approvals(2), {'approved': [{'by': ADMINS}] * 2}, 'allow'),
            ('one member of a group', approvals(2), {'approved': [{'by': ADMINS}]}, 'deny'),
            ('a named member', approvals(1, ANN), {'approved': [{'by': ANN}]}, 'allow'),
            ("a member's own approval", approvals(1, ANN), {'approved': [{'by': ANN}], 'as': [ADMINS, ANN]}, 'deny'),
            ('a recent confirmation', confirmed, {'ago': 60}, 'allow'),
            ('an old confirmation', confirmed, {'ago': 3600}, 'deny'),
            ('no confirmation', confirmed, {}, 'deny')):
        case = {'name': name, 'op': 'sign', 'as': [ADMINS], 'expect': expected, **facts}
        cases = write('cases.json', json.dumps({'typ': 'pleiad-scenario-1', 'at': '2026-03-02T12:00:00Z',
                                                'cases': [case]}))
        done = team.at('ann', 'policy', 'simulate', signing_when(base, condition), cases)
        ok(f'simulate judges {name}', done.returncode == 0, said(done))


def test():
    team = Reference()
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=release', '--replicas=1')
    base = json.loads(team.does('ann', 'policy', 'render', '--key=release', '--json'))[0]['policy']
    what_if(team, base)
    other_keys(team)
    simulate(team, base)


play(test, end)
