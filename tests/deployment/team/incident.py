#!/usr/bin/python3
"""A thief of Cy's key does everything in the incident guide's tables, and the team finds and undoes all of it.

    incident.py first|last      when the quorum removes the thief
"""
import base64
import json
import os
import re
import sys
from typing import Callable, NamedTuple

from harness.gnupg import custodians_replies, stop_agents
from harness.listed_app import ListedApp
from harness.reference import CUSTODIANS, Reference, end, ok, play, policy, read, run, write
from harness.waiting import approve, ask

GUIDE = os.path.dirname(os.path.abspath(__file__)) + '/../../../docs/guides/incident.md'
LOGINS = {'pleiad_logins': 2, 'agents': 'agents', 'mounts': {},
          'policies': {'all': [{'paths': ['secret/*'], 'operations': ['read']}]}}


class Row(NamedTuple):
    """`trace` matches an act of the thief, as `KIND KEY TEXT`. The theft must change `state`."""
    steal: Callable
    trace: str | None
    undo: Callable
    state: Callable


def alone(*command, who='cy'):
    return lambda: team.does(who, *command)


def with_quorum(*command, who='ann'):
    def change():
        done = approve(team, 'ben', ask(team, who, *command))
        assert done.returncode == 0, done.stderr
    return change


def by_deceit(*command):
    return with_quorum(*command, who='cy')


def in_turn(*steps):
    return lambda: [step() for step in steps]


def shown(*options):
    return json.loads(team.does('ann', 'team', 'show', '--json', *options))


def roster(field, name):
    return lambda: [each for each in shown()['roster'][field] if each['name'] == name]


def succeeds(who, *command):
    return lambda: team.at(who, *command, input='text').returncode == 0


def signs(who, key):
    return succeeds(who, 'sign', '--key', key)


def state_of(build):
    return lambda: dict(app.states()).get(build) in ('listed', 'staged')


def digest(build):
    return next(each['sha256'] for each in app.builds() if each['name'] == build)


def usable(key):
    return lambda: any(each.get('name') == key and each['state'] == 'active'
                       for each in json.loads(team.does('ann', 'key', 'list', '--json')))


def min_version():
    return json.loads(team.does('ann', 'key', 'describe', '--key', 'versioned', '--json'))[0]['min_version']


def role_by_key(*folders):
    """The role of the member who has the key of one of these folders. A withdrawn key never returns."""
    points = [base64.b64decode(read(team.folder(who) + '/identity.pem.pub').split()[1])[-65:] for who in folders]
    return [member['role'] for member in shown()['roster']['members']
            if base64.urlsafe_b64decode(member['key'] + '==')[-65:] in points]


def team_rows():
    """None stands for a row that history.py and the tests of `pleiad constellation` cover."""
    def stage(*options):
        return 'profile', *options, '--app', 'shop'
    certificates = ''.join(run('gpg', '--homedir', team.folder(who) + '/gnupg', '--armor', '--export').stdout
                           for who in CUSTODIANS)
    keys = {who: team.folder(who) + '/identity.pem.pub' for who in ('dan2', 'eve2', 'planted', 'bot')}
    return {
        'Added a member': Row(
            by_deceit('team', 'add', 'bot=' + keys['bot'], '--role', 'creator'), 'ROSTER .*Add bot as a creator',
            with_quorum('team', 'remove', 'bot'), roster('members', 'bot')),
        "Changed a member's key": Row(
            by_deceit('team', 'add', 'dan=' + keys['planted'], '--role', 'creator'), r'ROSTER .*key \w+ as dan',
            with_quorum('team', 'add', 'dan=' + keys['dan2'], '--role', 'user', '--drop-passkeys'),
            lambda: role_by_key('dan', 'dan2')),
        'Put a member into a group': Row(
            by_deceit('team', 'add', 'fay', '--group', 'auditors'), 'ROSTER .*fay to the group auditors',
            with_quorum('team', 'remove', '--group', 'auditors', 'fay'), roster('groups', 'auditors')),
        'Removed a member': Row(
            by_deceit('team', 'remove', 'eve'), 'ROSTER .*Remove eve, a user',
            with_quorum('team', 'add', 'eve2=' + keys['eve2']), lambda: role_by_key('eve', 'eve2')),
        'Approved a policy': Row(
            by_deceit('team', 'add', '--policy', policy('signing'), 'planted'), 'ROSTER .*policy planted',
            with_quorum('team', 'remove', '--policy', 'planted'), roster('policies', 'planted')),
        'Approved logins': Row(
            by_deceit('team', 'add', '--logins', write('logins.json', json.dumps(LOGINS)), 'door'), 'ROSTER .*door',
            with_quorum('team', 'remove', '--logins', 'door'), lambda: shown('--logins')),
        'Changed the quorum or a default': Row(
            by_deceit('team', 'set', '--replicas', '1'), 'ROSTER .*1 replicas',
            with_quorum('team', 'set', '--replicas', '3'), lambda: shown()['roster']['replicas']),
        'Changed the custodians': Row(
            lambda: by_deceit('team', 'add', *custodians_replies(team, 'Mal'))(),
            'ROSTER .*Add Mal .*CUSTODIAN', with_quorum('team', 'custodians', write('right.asc', certificates)),
            lambda: sorted(each['name'] for each in shown()['roster']['custodians'])),
        'Added a vault': None,
        'Resumed a member': Row(
            by_deceit('team', 'resume', 'agent2'), 'ROSTER .*End this restriction: ann suspended agent2',
            alone('team', 'suspend', 'agent2', who='ann'), lambda: 'agent2' in team.at('ann', 'team', 'show').stderr),
        'Staged a build': Row(
            alone(*stage('stage'), '--name', 'shop-v3', app.profile(3)), None,
            lambda: state_of('shop-v3')() and team.does('ann', *stage('revoke'), 'shop-v3'), state_of('shop-v3')),
        'Promoted a build': Row(
            by_deceit(*stage('promote'), '--name', 'shop-v2', app.profile(2)), 'ROSTER .*build shop-v2',
            alone(*stage('retire'), '--yes', 'shop-v2', who='ann'), state_of('shop-v2')),
        'Retired a build': Row(
            alone(*stage('retire'), '--yes', 'shop-v1'), 'HOLD .*retired the build shop-v1 of shop',
            with_quorum(*stage('promote'), '--yes', '--seen', digest('shop-v1'), 'shop-v1'), state_of('shop-v1')),
        'Given a right': Row(
            by_deceit('key', 'allow', '--key', 'lent', '--to', 'ben', '--op', 'sign'), 'UPDATE_POLICY lent',
            alone('key', 'disallow', '--key', 'lent', '--to', 'ben', '--op', 'sign', who='ann'), signs('ben', 'lent')),
        'Unfrozen or restored a key': Row(
            by_deceit('key', 'unfreeze', '--key', 'cold'), 'UNFREEZE cold',
            alone('key', 'freeze', '--key', 'cold', who='ann'), usable('cold')),
        'Suspended a member or everything': Row(
            in_turn(alone('team', 'suspend', 'agent1'), alone('team', 'suspend', '--all')),
            'HOLD .*suspended agent1(?s:.*)HOLD .*suspended all keys',
            in_turn(with_quorum('team', 'resume', 'agent1'), with_quorum('team', 'resume', '--all')),
            lambda: re.findall(r'cy suspended (\w+)|former admin', team.at('ann', 'team', 'show').stderr)),
    }


def key_rows():
    """The guide's other rows are about agents, and protections.py and pkcs11/rotation.py follow those."""
    revive = 'key', 'rotate', '--key', 'versioned', '--min-version', '1'
    return {
        'Created or imported a key': Row(
            alone('key', 'create', '--type', 'ed25519', '--name', 'planted'), 'CREATE planted',
            with_quorum('key', 'delete', '--key', 'planted', '--yes'), usable('planted')),
        'Deleted a key': Row(
            by_deceit('key', 'delete', '--key', 'doomed', '--yes'), 'DELETE doomed',
            in_turn(with_quorum('key', 'restore', '--key', 'doomed'),
                    with_quorum('key', 'unfreeze', '--key', 'doomed')), usable('doomed')),
        'Frozen a key': Row(
            alone('key', 'freeze', '--key', 'warm'), 'FREEZE warm', with_quorum('key', 'unfreeze', '--key', 'warm'),
            usable('warm')),
        'Taken a right away': Row(
            alone('key', 'disallow', '--key', 'narrowed', '--to', 'ann', '--op', 'sign'), 'UPDATE_POLICY narrowed',
            with_quorum('key', 'allow', '--key', 'narrowed', '--to', 'ann', '--op', 'sign'), signs('ann', 'narrowed')),
        'Retired versions': Row(
            in_turn(alone('key', 'rotate', '--key', 'versioned'),
                    alone('key', 'rotate', '--key', 'versioned', '--min-version', '2')), 'ROTATE versioned',
            in_turn(with_quorum(*revive), alone(*revive, who='ann')), min_version),
    }


def guide_rows(heading):
    table = read(GUIDE).partition(f'### {heading}\n')[2].partition('\n#')[0]
    return re.findall(r'^\| (.*?) \|', table, re.M)[1:]


def set_up():
    for who in 'dan', 'dan2', 'eve', 'eve2', 'fay', 'planted', 'bot':
        team.join(who)
    team.does('ann', 'team', 'add', *(f'{who}={who}/identity.pem.pub' for who in ('dan', 'eve', 'fay')), *team.quorum())
    app.promote(1)
    for key in 'lent', 'cold', 'doomed', 'warm', 'narrowed', 'versioned':
        team.does('ann', 'key', 'create', '--type', 'p256', '--name', key)
    team.does('ann', 'key', 'freeze', '--key', 'cold')
    team.does('ann', 'team', 'suspend', 'agent2')


def check_traces(rows, when):
    acts = map(json.loads, team.does('ann', 'audit', 'read', '--all', '--by', 'cy', '--json').splitlines())
    told = '\n'.join(f'{act["kind"]} {act.get("key", "")} {act["text"]}' for act in acts if 'kind' in act)
    for name, row in rows.items():
        if row.trace:
            ok(f'{when}, the audit finds: {name}', re.search('^' + row.trace, told, re.M), told)


def test(removal):
    global team, app
    team = Reference()
    app = ListedApp(team, kinds=('signing',))
    set_up()
    of_keys, of_team = key_rows(), team_rows()
    listed = guide_rows('Changes of the team')
    ok("each of the guide's changes of the team has a row here",
       len(listed) == len(of_team) and all(any(row.startswith(name) for row in listed) for name in of_team), listed)
    listed = guide_rows('Changes of keys and secrets')
    ok('the guide has each change of a key', all(any(row.startswith(name) for row in listed) for name in of_keys))

    rows = {name: row for name, row in (of_keys | of_team).items() if row}
    before = {}
    for name, row in rows.items():
        before[name] = row.state()
        row.steal()
        ok(f'the thief has: {name}', row.state() != before[name], before[name])
    remove = with_quorum('team', 'remove', 'cy')
    if removal == 'first':
        remove()
    check_traces(rows, 'before the repairs')
    # The repairs of the team go in one order for each test, and those of keys in the guide's.
    order = [name for name in of_team if name in rows]
    for name in (order[::-1] if removal == 'first' else order) + list(of_keys):
        rows[name].undo()
    if removal == 'last':
        remove()
    for name, row in rows.items():
        ok(f'the guide has undone: {name}', row.state() == before[name], before[name], row.state())
    check_traces(rows, 'afterwards')
    ok('the application creates keys again', app.create(1, 'release').returncode == 0)


def stop():
    stop_agents()
    end()


play(lambda: test(sys.argv[1]), stop)
