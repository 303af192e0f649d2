#!/usr/bin/python3
"""Who may copy and move a key."""
import json

from constellation import PLEIAD, end, holders, ok, play, pleiad, replace, run, said, vaults, write

OWNERS = {'by': ['owner/*']}


def policy(mutability, **more):
    return {'pleiad_policy': 1, 'principals': {'owner': {'me': {'kind': 'key'}}}, 'mutability': mutability,
            'operations': [{'id': 'use', 'to': ['owner/*'], 'allow': ['sign', 'describe', 'list', 'audit']}], **more}


def create(name, document, *options):
    return run(PLEIAD, 'key', 'create', '--type', 'ed25519', '--name', name, '--policy',
               write(name + '.json', json.dumps(document)), *options)


def policy_of(name):
    return json.loads(pleiad('policy', 'show', '--key', name, '--json'))[0]['policy']


def set_policy(name, document, *options):
    return run(PLEIAD, 'policy', 'set', '--yes', '--key', name, write('policy.json', json.dumps(document)), *options)


def spare(name):
    return next(v for v in vaults() if v not in holders(name))


def fixed_builds():
    done = create('fixed', policy({'lifecycle': OWNERS, 'transfer': OWNERS}), '--replicas', '2')
    ok('a key has replicas although nobody can add a build', len(holders('fixed')) == 2, said(done))
    wider = policy_of('fixed')
    wider['vault_profiles']['more'] = {**next(iter(wider['vault_profiles'].values())), 'config_root': ['ab' * 32]}
    ok('its vault profiles cannot change', set_policy('fixed', wider).returncode != 0)
    pleiad('key', 'replicate', '--key', 'fixed', '--replicas', '3', '--update-policy')
    ok('it gets another replica', len(holders('fixed')) == 3)
    done = create('sealed', policy({'transfer': OWNERS}, lifecycle={'sealed': True}), '--replicas', '2')
    ok('so does a sealed key', len(holders('sealed')) == 2, said(done))
    done = create('still', policy({'vault_profiles': OWNERS, 'transfer': {'by': []}}), '--replicas', '2')
    ok('`transfer` decides where it is listed', done.returncode and 'nobody may replicate' in done.stderr, said(done))


def lost_vault():
    lost = holders('fixed')[0]
    replace(lost)
    done = run(PLEIAD, 'repair', '--key', 'fixed')
    ok('a repair restores the replicas', len(set(holders('fixed')) - {lost}) == 3, said(done))


def test():
    pleiad('dev', 'up', '-n', '4')
    for case in fixed_builds, lost_vault:
        case()


play(test, end)
