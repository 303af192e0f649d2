#!/usr/bin/python3
"""The quorum tries to extract keys under examples/unextractable.json. The argument names the kind of vault.

The changes and the move first succeed with a key under the default policy."""
import json
import os
import re
import shutil
import sys

from harness.parcel import Courier, copies
from harness.reference import HOME, Failed, Reference, constellation, end, ok, play, read, refused, said, works, write
from harness.vault_host import program

POLICY = os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../../examples/unextractable.json')
KEYS = {'shared': 'ed25519', 'whole': 'p256'}


def create(team, name):
    return team.at('ann', 'key', 'create', '--type', KEYS[name], '--name', name, '--policy', POLICY)


def attestation(team, key, *options):
    file = write(team.new_name('attestation'), team.does('ann', 'key', 'attest', '--key', key))
    return team.does('ann', 'key', 'verify-attestation', file, *options)


def as_quorum(team, *command, option='--out'):
    """Runs a command with Ben's approval."""
    request = team.new_name('request')
    done = team.at('ann', *command, option, request)
    if done.returncode:
        return done
    team.does('ben', 'approval', 'sign', request, '--yes', '--out', request + '.signed')
    return team.at('ann', *command, '--approval', request + '.signed')


def holders(key):
    return copies(f'{HOME}/keys/{key}.key')


def change(team, key, field, members):
    policy = json.loads(team.does('ann', 'policy', 'render', '--key', key, '--json'))[0]['policy']
    old = policy.get(field, type(members)())
    policy[field] = old + members if isinstance(members, list) else {**old, **members}
    return as_quorum(team, 'policy', 'set', '--yes', '--key', key, write(team.new_name('policy'), json.dumps(policy)))


def policy_changes(team):
    default = json.loads(team.does('ann', 'policy', 'render', '--key', 'default', '--json'))[0]['policy']
    quorum = {'by': ['owner/*']}
    for field, members in (
            ('vault_profiles', {'ours': json.loads(read(HOME + '/vaults.profile'))}),
            ('lifecycle', {'unlock': default['vault_profiles']['team']}),
            ('mutability', {'transfer': quorum})):
        works(f'the quorum changes {field} of a default key', change(team, 'default', field, members))
        for key in KEYS:
            refused(f'but not of the {key} key', change(team, key, field, members), 'nobody')
    for key in KEYS:
        refused(f'it cannot let the {key} key into backups', change(team, key, 'lifecycle', {'recoverable': True}),
                'nobody')


def exports(team):
    rule = [{'id': 'out', 'allow': ['export'], 'to': ['managers/admins']}]
    for key in KEYS:
        works(f'the quorum adds a rule that allows the export of the {key} key', change(team, key, 'operations', rule))
        refused('which exports nothing', team.at('ann', 'key', 'export', '--key', key), 'export')


def add_quorums_build(team):
    with open(shutil.copy(program('pleiad-vaultd-sim'), 'other-build'), 'ab') as build:
        build.write(b'\0')
    write(HOME + '/vaults-next.profile', json.dumps({
        **json.loads(read(HOME + '/vaults.profile')),
        **json.loads(team.does('ann', 'sim', 'measure', '--as', 'vault', '--', './other-build'))}))
    before = set(constellation.vaults())
    team.does('ann', 'dev', 'up', '--add', '1', '--sealed', '--program', '5=' + os.path.abspath('other-build'))
    return (set(constellation.vaults()) - before).pop()


def moves(team, target):
    def hand_over(key):
        return as_quorum(team, 'key', 'hand-over', '--key', key, '--from', next(iter(holders(key))), '--to', target,
                         option='--request')

    works("a default key moves to the quorum's build", hand_over('default'))
    refused('the whole key does not', hand_over('whole'), 'nobody')
    refused('nor can it be allowed a replica there',
            as_quorum(team, 'key', 'replicate', '--key', 'whole', '--replicas', '2', '--to', target, '--update-policy',
                      option='--request'), 'nobody')
    refused('nor does that build get a share of the shared key',
            as_quorum(team, 'key', 'reshare', '--key', 'shared', '--to', target, '-n', '5', option='--request'),
            'nobody')
    ann = Courier(team, 'ann', {vault: about['endpoint'] for vault, about in constellation.vaults().items()})
    for key in KEYS:
        source, handle = next(iter(holders(key).items()))
        for route in 'replicate', 'hand_over':
            try:
                ok(f'the route {route} gives no parcel of the {key} key', False,
                   ann.seal(handle, source, target, route))
            except Failed as failure:
                ok(f'the route {route} gives no parcel of the {key} key', failure.status in (400, 403), failure.text)


def backups(team):
    done = team.at('ann', 'constellation', 'backup', 'backups')
    ok('sealed vaults take no backup', done.returncode != 0 and 'sealed' in done.stderr, said(done))
    before = set(constellation.vaults())
    team.does('ann', 'dev', 'up', '--add', '1')
    unlockable = (set(constellation.vaults()) - before).pop()
    refused('and a vault that takes backups does not get the key',
            as_quorum(team, 'key', 'hand-over', '--key', 'whole', '--from', next(iter(holders('whole'))),
                      '--to', unlockable, option='--request'), 'nobody')


def sealed():
    team = Reference('--sealed')
    team.does('ann', 'key', 'create', '--type', 'p256', '--name', 'default')
    ok('the quorum can extract a default key', "2 of the team's administrators" in attestation(team, 'default'))
    for key in KEYS:
        works(f'one command creates the {key} key', create(team, key))
    ok('the shared key has four members', len(holders('shared')) == 4)
    status = team.does('ann', 'status')
    ok('the status calls only the default key AT RISK', ' - default: AT RISK' in status and '1 item AT RISK' in status,
       status)
    ok('and names the key that has no copy to spare', re.search(r' - .*whole.*: .*spare', status), status)
    policy_changes(team)
    exports(team)
    moves(team, add_quorums_build(team))
    backups(team)
    for key in KEYS:
        text = attestation(team, key)
        ok(f'the attestation of the {key} key says that nobody can extract it', 'extract it   nobody\n' in text, text)
        works('and the key still signs', team.at('ben', 'sign', '--key', key, '--json', input='text'))


def unlockable():
    team = Reference()
    for key in KEYS:
        refused(f'no {key} key is created', create(team, key), 'the team can open this vault', 'use a sealed vault')
    ok('and none is left', json.loads(team.does('ann', 'key', 'list', '--json')) == [])


play(globals()[sys.argv[1]], end)
