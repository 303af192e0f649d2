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


def verdict(name):
    pleiad('key', 'attest', '--key', name, '--out', name + '.attestation')
    report = json.loads(pleiad('key', 'verify-attestation', '--json', name + '.attestation'))
    return report['mobility']['transfer'], [(way['act'], way['who']) for way in report['extraction']]


def attestations():
    me = 'owner/me'
    export = {'id': 'out', 'to': ['owner/*'], 'allow': ['export']}
    stay = {'id': 'stay', 'deny': ['hand_over', 'replicate'], 'to': ['*']}
    signer = next(iter(policy_of('fixed')['vault_profiles'].values()))
    signer['measurements'] = {'signer': [{'mrsigner': 'ab' * 32, 'isv_prod_id': 1}]}
    for name, entries, rule, more, expected in (
            ('rules', ['operations'], None, {}, ('never', [])),
            ('builds', ['vault_profiles', 'mutability'], None, {}, ('after_change', [('add_build', me)])),
            ('guards', ['mutability'], None, {}, ('after_change', [('change_mutability', me)])),
            ('denied', ['vault_profiles'], stay, {}, ('never', [])),
            ('undenied', ['vault_profiles', 'operations'], stay, {}, ('after_change', [('add_build', me)])),
            ('signer', ['quotas', 'transfer'], None, {'vault_profiles': {'any': signer}},
             ('now', [('sign_build', 'whoever has the signing key that vault profile any names')])),
            ('out', ['quotas'], export, {}, ('never', [('export', me)])),
            ('out-later', ['operations'], None, {}, ('never', [('allow_export', me)]))):
        document = policy(dict.fromkeys(entries, OWNERS), **more)
        document['operations'] += [rule] if rule else []
        done = create(name, document, *['--exportable'] * name.startswith('out'))
        ok(f'who can extract "{name}"', not done.returncode and verdict(name) == expected, said(done))
    ok('replicas alone let nobody extract a key', verdict('fixed') == ('now', []))
    ok('the report says so in words', all(
        words in pleiad('key', 'verify-attestation', name + '.attestation') for name, words in (
            ('rules', 'extract it   nobody\n'), ('fixed', 'nobody under this policy'),
            ('builds', 'owner/me, by adding a build to `vault_profiles` and moving the key there'))))


def lost_vault():
    lost = holders('fixed')[0]
    replace(lost)
    done = run(PLEIAD, 'repair', '--key', 'fixed')
    ok('a repair restores the replicas', len(set(holders('fixed')) - {lost}) == 3, said(done))


def test():
    pleiad('dev', 'up', '-n', '4')
    for case in fixed_builds, attestations, lost_vault:
        case()


play(test, end)
