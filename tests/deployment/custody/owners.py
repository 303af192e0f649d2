#!/usr/bin/python3
"""Who may copy and move a key."""
import base64
import hashlib
import json
import os
import shutil

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

from harness.constellation import PLEIAD, end, holders, ok, play, pleiad, read, replace, run, said, vaults, write

OWNERS = {'by': ['owner/*']}


def policy(mutability, **more):
    return {'pleiad_policy': 1, 'principals': {'owner': {'me': {'kind': 'key'}}}, 'mutability': mutability,
            'operations': [{'id': 'use', 'to': ['owner/*'], 'allow': ['sign', 'describe', 'list', 'audit']}], **more}


def create(name, document, *options):
    return run(PLEIAD, 'key', 'create', '--type', 'ed25519', '--name', name, '--policy',
               write(name + '.json', json.dumps(document)), *options)


def policy_of(name):
    return json.loads(pleiad('policy', 'render', '--key', name, '--json'))[0]['policy']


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


def co_owned(quorum, **more):
    """A policy whose second owner is ben.pem."""
    document = policy({**dict.fromkeys(('principals.owner', 'owner_quorum', 'vault_profiles', 'lifecycle'), OWNERS)},
                      owner_quorum=quorum, **more)
    document['principals']['owner']['ben'] = {'kind': 'key', 'spki_sha256': digest('ben.pem')}
    return document


def digest(key):
    run('openssl', 'pkey', '-in', key, '-pubout', '-outform', 'DER', '-out', 'spki')
    with open('spki', 'rb') as spki:
        return hashlib.sha256(spki.read()).hexdigest()


def signs(name):
    return run(PLEIAD, 'sign', '--json', '--key', name, input='message').returncode == 0


def approved(*command):
    """Runs a command with ben's approval of it."""
    for name in 'ask.json', 'yes.json':
        if os.path.exists(name):
            os.remove(name)
    pleiad(*command, '--request', 'ask.json')
    pleiad('approval', 'sign', 'ask.json', '--identity', 'ben.pem', '--yes', '--out', 'yes.json')
    return run(PLEIAD, *command, '--approval', 'yes.json')


def several_owners():
    run('openssl', 'genpkey', '-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256', '-out', 'ben.pem')
    done = create('shared', co_owned(1), '--replicas', '2')
    ok('a key with two owners is created with replicas', len(holders('shared')) == 2 and signs('shared'), said(done))
    target = spare('shared')
    done = run(PLEIAD, 'key', 'hand-over', '--key', 'shared', '--from', holders('shared')[0], '--to', target)
    ok('and handed over', target in holders('shared') and signs('shared'), said(done))
    secret = co_owned(1)
    secret['operations'][0]['allow'] = ['export', 'describe', 'list']
    pleiad('key', 'split', '--name', 'secret', '-k', '2', '-n', '3', '--policy', write('p.json', json.dumps(secret)),
           input='words')
    done = run(PLEIAD, 'key', 'reshare', '--key', 'secret', '--replace', holders('secret')[0])
    ok('a secret with two owners is split and reshared', not done.returncode
       and pleiad('key', 'recover', '--key', 'secret') == 'words'
       and 'ben' in policy_of('secret')['principals']['owner'], said(done))


def certified(statement):
    """The owner's signature over a certificate."""
    def b64(data):
        return base64.urlsafe_b64encode(data).rstrip(b'=').decode()
    key = serialization.load_pem_private_key(read('.pleiad/owner.pem').encode(), None)
    header = b64(b'{"alg":"ES256","typ":"pleiad-owner-1"}')
    text = header + '.' + b64(json.dumps(statement, sort_keys=True, separators=(',', ':')).encode())
    r, s = utils.decode_dss_signature(key.sign(text.encode(), ec.ECDSA(hashes.SHA256())))
    spki = key.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    jws = {'protected': header, 'signature': b64(r.to_bytes(32, 'big') + s.to_bytes(32, 'big'))}
    return {'proof': {'jws': jws, 'spki': b64(spki)}, 'statement': statement}


def certificates():
    """The other owner could create a key under the same name and policy, but has no certificate for it."""
    original = json.loads(read('.pleiad/keys/shared.key'))
    os.rename('.pleiad/keys', 'aside')
    create('shared', co_owned(1), '--vault', original['vaults'][0]['vault_id'])
    twin = json.loads(read('.pleiad/keys/shared.key'))
    shutil.rmtree('.pleiad/keys')
    os.rename('aside', '.pleiad/keys')
    entry = twin['vaults'][0]
    statement = entry['certificate']['statement']
    ok('the certificate names the handle', statement['handle'] == entry['handle'])
    entry['certificate'] = original['vaults'][0]['certificate']
    ok('and is refused for another key', not signs(write('./twin.key', json.dumps(twin))))
    twin['vaults'][0]['certificate'] = certified(statement)
    ok('the same signed again is accepted', signs(write('./twin.key', json.dumps(twin))))
    del statement['handle']
    twin['vaults'][0]['certificate'] = certified(statement)
    ok("but not without the handle, as in a grant", not signs(write('./twin.key', json.dumps(twin))))


def quorum_of_two():
    create('joint', co_owned(1), '--replicas', '2')
    both = {**policy_of('joint'), 'owner_quorum': 2, 'lifecycle': {'replicas': 3}}
    ok('the quorum is raised', set_policy('joint', both).returncode == 0)
    source, target = holders('joint')[0], spare('joint')
    move = 'key', 'hand-over', '--key', 'joint', '--from', source, '--to', target
    ok('one of two owners cannot move the key', run(PLEIAD, *move).returncode and target not in holders('joint'))
    done = approved(*move)
    ok("with the other's approval it moves", target in holders('joint') and signs('joint'), said(done))
    target = next(v for v in vaults() if v not in holders('joint') + [source])
    done = approved('key', 'replicate', '--key', 'joint', '--to', target)
    ok('and is replicated', len(holders('joint')) == 3, said(done))


def lost_vault():
    lost = next(v for v in holders('fixed') if v in holders('shared'))
    replace(lost)
    done = run(PLEIAD, 'repair', '--key', 'fixed')
    ok('a repair restores the replicas', len(set(holders('fixed')) - {lost}) == 3, said(done))
    done = run(PLEIAD, 'repair', '--key', 'shared')
    ok('also of a key with two owners', len(set(holders('shared')) - {lost}) == 2, said(done))


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '-n', '4')
    for case in fixed_builds, attestations, several_owners, certificates, quorum_of_two, lost_vault:
        case()


play(test, end)
