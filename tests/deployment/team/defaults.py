#!/usr/bin/python3
"""Which keys are threshold keys by default, how large they are, and what their creators are told.

Usage: defaults.py SCENARIO
"""
import json
import os
import re
import sys

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from harness.native_socket import creation
from harness.reference import APP, HOME, Reference, b64, constellation, end, ok, play, policy, read, refused
from harness.reference import ANCHOR, PLEIAD, run, said, write

from harness import kms_client as kms

TEXT = b64(b'text')
WHOLE = 'this key is whole in each of its 3 vaults, because '
RESTORED_VERSIONS_MAX = 100
SHARED = 'ed25519', 'x25519', 'aes256_gcm'
ED25519, AES = 1, 4  # of agent_protocol.h


class SoleOwner(Reference):
    def set_up(self, *options):
        self.does('ann', 'dev', 'up', '--sole-owner', *options)

    def folder(self, who):
        return HOME


class TeamOfOne(Reference):
    def set_up(self, *options):
        self.does('ann', 'team', 'init', 'ann', '--no-passphrase')
        self.does('ann', 'dev', 'up', *options)


def size(name, folder=HOME):
    """The threshold, which is 1 for a whole key, and the number of vaults."""
    descriptor = json.loads(read(f'{folder}/keys/{name}.key'))
    return descriptor.get('threshold', 1), len(descriptor['vaults'])


def creates(title, team, options, wanted, warning=None, who='ann'):
    """`options` start with the name and the type. Returns what the command said."""
    name, kind, *rest = options.split()
    done = team.at(who, 'key', 'create', '--name', name, '--type', kind, *rest)
    warnings = re.findall('warning: (.*)', done.stderr)
    ok(title, done.returncode == 0 and size(name, team.folder(who)) == wanted and
       len(warnings) == bool(warning) and all(warning in line for line in warnings), said(done))
    return said(done)


def approved(team, kind):
    return '--policy ' + write(kind + '.json',
                               team.does('ann', 'policy', 'new', kind, '--client=ann', '--approver=ben'))


def commands():
    team = Reference('--tee', 'sgx,sgx,sgx,snp')
    vendors = 'amd has 1 member, intel has 3; intel alone can use this key\n'
    created = creates('a signing key is 2 of 4', team, 'signer ed25519', (2, 4))
    creates("so is an application's key", team, 'own aes256_gcm --grant ' + policy('encryption'), (2, 4), who=APP)
    creates('an ECDSA key is whole', team, 'ecdsa p256', (1, 3),
            WHOLE + 'its type makes threshold keys only with --threshold')
    creates('so is an exportable one', team, 'loose ed25519 --exportable', (1, 3), WHOLE + 'it is exportable')
    creates('with approvals, any two sets of signers overlap', team, 'once ed25519 ' + approved(team, 'signing'),
            (2, 3))
    creates('four vaults are too few for that if the key encrypts', team,
            'twice aes256_gcm ' + approved(team, 'encryption'), (2, 4))

    status = team.at('ann', 'status').stdout
    attestation = team.does('ann', 'key', 'attest', '--key', 'signer')
    ok('a creation is silent about a vendor that could use every key', 'intel' not in created, created)
    for command, text in {'status': status,
                          'a drill': team.does('ann', 'drill', '--key', 'signer'),
                          'an attestation': team.does('ann', 'key', 'verify-attestation', input=attestation)}.items():
        ok(f'{command} names the vendor that could use the key', vendors in text, text)
    listed = team.does('ann', 'key', 'list')
    ok('the list marks the whole keys', re.findall(r'(?m)^(\w+) .* whole$', listed) == ['ecdsa', 'loose'], listed)
    ok('so does status', 'Custody   ecdsa, loose: whole' in status and
       {item['name'] for item in team.status()['items'] if item['whole']} == {'ecdsa', 'loose'}, status)


def restored(plain, whole, folder):
    key, nonce = os.urandom(32), os.urandom(12)
    old = 'vault:v1:' + b64(nonce + AESGCM(key).encrypt(nonce, b'text', None))
    for versions, agent, wanted in ((RESTORED_VERSIONS_MAX + 1, plain, None),
                                    (RESTORED_VERSIONS_MAX + 1, whole, (1, 3)),
                                    (RESTORED_VERSIONS_MAX, plain, (2, 4))):
        name = f'moved-{versions}-{bool(wanted)}'
        export = {'type': 'aes256-gcm96', 'keys': {v + 1: b64(key) for v in range(versions)}}
        got = agent.http('PUT', '/v1/transit/restore/' + name, json.dumps({'export': export, 'ciphertext': old}))
        if not wanted:
            ok('one with more versions would be whole, and is refused', got[0] == 400 and '--replicas' in str(got), got)
            continue
        ok(f'a key from Vault with {versions} versions is {wanted}, and decrypts', got[0] == 200 and
           size(name, folder) == wanted and
           (WHOLE in str(got[1]['warnings'])) == (wanted[0] == 1) and
           agent.put('decrypt/' + name, ciphertext=old)[1].get('plaintext') == TEXT, got)
    private = Ed25519PrivateKey.from_private_bytes(key)
    pair = b64(key + private.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw))
    got = agent.put('restore/signer', export={'type': 'ed25519', 'keys': {1: pair, 2: pair}})
    ok('a signing key from Vault is shared, and verifies its signatures', got[0] == 200 and
       size('signer', folder) == (2, 4) and
       all(agent.put('verify/signer', input=TEXT, signature=f'vault:v{v}:' + b64(private.sign(b'text')))[1]['valid']
           for v in (1, 2)), got)


def transit_uses(agent, other):
    one, two = b64(b'one'), b64(b'two')
    batch = agent.put('encrypt/derived', batch_input=[{'plaintext': TEXT, 'context': c} for c in (one, two)])[1]
    first, second = (item['ciphertext'] for item in batch['batch_results'])
    ok('another agent decrypts a batch, with the right context only',
       other.put('decrypt/derived', ciphertext=second, context=two)[1]['plaintext'] == TEXT and
       other.put('decrypt/derived', ciphertext=first, context=two)[0] == 400)
    again = agent.put('rewrap/derived', ciphertext=first, context=one)[1]['ciphertext']
    ok('a rewrapped ciphertext decrypts',
       other.put('decrypt/derived', ciphertext=again, context=one)[1]['plaintext'] == TEXT)
    data_key = agent.put('datakey/plaintext/cluster')[1]
    ok('so does a data key',
       other.put('decrypt/cluster', ciphertext=data_key['ciphertext'])[1]['plaintext'] == data_key['plaintext'])
    tag = agent.put('hmac/index', input=TEXT)[1]['hmac']
    ok('an HMAC verifies', other.put('verify/index', input=TEXT, hmac=tag)[1]['valid'])


def agents():
    team = Reference()
    agent, folder = team.agent('agent1', '--kms-key', 'cluster', '--ssh-keys', 'login'), team.folder('agent1')
    for route, body, cause in (('keys/derived', {'derived': True}, None), ('keys/login', {'type': 'ed25519'}, None),
                               ('encrypt/cluster', {'plaintext': TEXT}, None),
                               ('keys/index', {'type': 'hmac'}, 'its type has no threshold form'),
                               ('keys/loose', {'exportable': True}, 'it is exportable')):
        got = agent.http('PUT', '/v1/transit/' + route, json.dumps(body))
        ok(f'{route} makes a {"whole key, and warns" if cause else "threshold key"}', got[0] == 200 and
           (size(route.split('/')[1], folder),
            got[1]['warnings']) == (((1, 3), [WHOLE + cause]) if cause else ((2, 4), None)),
           got)
    for name, kind in ('token-signer', ED25519), ('token-cipher', AES):
        agent.native(*creation(name, bytes([kind])))
    ok('PKCS#11 makes a threshold signing key, and no whole AES key', size('token-signer', folder) == (2, 4) and
       not os.path.exists(folder + '/keys/token-cipher.key') and
       'because PKCS#11 encrypts' in agent.events('key-custody')[-1]['text'], read(agent.log))
    whole = team.agent('agent1', '--replicas', '3')
    whole.native(*creation('token-cipher', bytes([AES])))
    ok('unless the agent was told to make replicas', size('token-cipher', folder) == (1, 3), read(whole.log))
    restored(agent, whole, folder)

    constellation.stop(next(iter(constellation.vaults())))
    transit_uses(agent, team.agent('agent2'))
    client = kms.Client(agent)
    sealed = client.call('Encrypt', kms.encode({1: bytes(32)}))[1]
    ok('KMS encrypts and decrypts',
       client.call('Decrypt', kms.encode({1: sealed[1], 3: sealed[2]})) == (0, {1: bytes(32)}))
    os.environ['SSH_AUTH_SOCK'] = agent.env['SSH_AUTH_SOCK']
    done = run('ssh-add', '-T', write('login.pub', run('ssh-add', '-L').stdout))
    ok('ssh-agent signs', done.returncode == 0, said(done))


def two_vaults():
    team = Reference('--vaults', '2')
    for kind in SHARED:
        refused(f'an {kind} key is refused', team.at('ann', 'key', 'create', '--name', kind, '--type', kind),
                'threshold keys need three vaults', '--threshold 1')
        creates('unless it is to be whole', team, f'{kind} {kind} --threshold 1', (1, 2), 'whole key was requested')
    put = 'agent1', 'kv', 'put', 'secret/db'
    refused('so is a KV key', team.at(*put, input='{}'), 'threshold keys need three vaults', 'team set --threshold 1')
    team.does('ann', 'team', 'set', '--threshold', '1', *team.quorum())
    ok('unless the team has chosen whole keys', team.at(*put, input='{}').returncode == 0)
    creates('two members need a threshold', team, 'pair ed25519 --threshold 2', (2, 2), 'needs all 2 of its members;')


def seven_vaults():
    team = Reference('--vaults', '7', '--tee', 'sgx,sgx,sgx,sgx,snp,snp,snp')
    creates('a signing key is 2 of 4', team, 'signer ed25519', (2, 4))
    creates('an AES key is 2 of 5', team, 'data aes256_gcm', (2, 5))
    creates('or 3 of 6', team, 'more aes256_gcm --threshold 3', (3, 6))
    creates('a signing key with approvals is 3 of 5', team, 'once ed25519 ' + approved(team, 'signing'), (3, 5))
    creates('a size that is given stays', team, 'given ed25519 -n 6 --policy signing.json', (2, 6))
    creates('a pair of two vendors', team, 'pair ed25519 -n 2 --diversity vendor:2', (2, 2), 'needs all 2')
    text = team.does('ann', 'drill', '--key', 'pair')
    ok('is within reach of the vendor that has most vaults',
       'amd has 1 member, intel has 1; intel alone can use this key, because its vaults can open the others\n' in text,
       text)
    for vault in list(constellation.holders('data'))[:2]:
        constellation.stop(vault)
    ok('the AES key wraps without two members', team.at('ann', 'wrap', '--key', 'data', input='text').returncode == 0)
    drilled = team.at('ann', 'drill', '--key', 'data').stdout
    ok('whose vendors are unknown', '2 are in vaults that do not answer' in drilled, drilled)


def every_way(owner):
    """Each way of making a key gives any owner the same custody."""
    for kind in SHARED:
        creates(f'an {kind} key is 2 of 4', owner, f'{kind} {kind}', (2, 4))
    for kind in 'p256', 'hmac_sha256', 'bip32_seed':
        creates(f'a {kind} key has three replicas, and says so', owner, f'{kind} {kind}', (1, 3), WHOLE)
    write('own.json', owner.does('ann', 'policy', 'new', 'signing', '--client', 'job=' + write(
        'job.pub', run('openssl', 'pkey', '-pubout', input=run('openssl', 'genpkey', '-algorithm', 'ed25519').stdout)
        .stdout), *(('--client=ann',) if isinstance(owner, TeamOfOne) else ())))
    creates('so does one with a policy of its own', owner, 'ruled p256 --policy own.json', (1, 3), WHOLE)
    owner.does('ann', 'derive', '--key', 'bip32_seed', '--path', "m/0'", '--name', 'child')
    ok('and a derived one', size('child') == (1, 3))
    write('material', '1' * 32, 0o600)
    for kind in SHARED:
        for way in ('key', 'import', '--format', 'raw', 'material'), ('import', 'prepare'):
            name = f'{way[1]}-{kind}'
            command = 'ann', *way, '--type', kind, '--name', name
            done = owner.at(*command)
            if way[0] == 'key' and kind != 'aes256_gcm':
                ok(f'an imported {kind} key is 2 of 4', done.returncode == 0 and size(name) == (2, 4), said(done))
                continue
            refused(f'{way[1]} of an {kind} key is refused', done, 'would be whole', '--threshold 1')
            made = owner.does(*command, '--threshold', '1')
            if way[0] == 'import':
                owner.does('ann', 'import', 'load', input=owner.does(
                    'ann', 'import', 'seal', '--offer', write('offer', made), '--format', 'raw', 'material'))
            ok('unless it is to be whole', size(name) == (1, 3))


def team_of_one():
    every_way(TeamOfOne())


def grants():
    owner = SoleOwner()
    every_way(owner)
    owner.does('ann', 'identity', 'anchor', '--out', 'anchor.json')
    os.replace('anchor.json', ANCHOR)
    write('app.profile', owner.does('ann', 'sim', 'measure', '--as', APP, '--measured', ANCHOR, '--', PLEIAD))
    write('app.json', owner.does('ann', 'policy', 'new', 'signing', '--app', 'app.profile'))
    for kind in 'ed25519', 'p256':
        owner.does('ann', 'grant', 'issue', '--type', kind, '--policy', 'app.json', '--out', kind + '.grant')
    creates("an application's key is 2 of 4", owner, 'granted ed25519 --grant ed25519.grant', (2, 4), who=APP)
    refused('one that would have a single copy is refused',
            owner.at(APP, 'key', 'create', '--name', 'single', '--type', 'p256', '--grant', 'p256.grant'),
            'only one copy', '--replicas 1')
    creates('unless that is asked for', owner, 'single p256 --grant p256.grant --replicas 1', (1, 1),
            'whole in its vault', who=APP)


def sole_owner():
    owner = SoleOwner('--vaults', '3', '--tee', 'sgx,snp,sgx')
    creates('three vaults are all needed to wrap', owner, 'data aes256_gcm --threshold 2', (2, 3),
            'needs all 3 of its members to encrypt')
    text = creates('a key that is 3 of 3', owner, 'all ed25519 --threshold 3', (3, 3), 'needs all 3')
    ok("is out of one vendor's reach", 'vendors: amd has 1 member, intel has 2\n' in text, text)
    owner.does('ann', 'dev', 'up', '--replicas', '1', '--threshold', '1')
    creates('an owner who has chosen single whole keys gets them without a warning', owner, 'plain ed25519', (1, 1))
    ok('and the list has no column for custody', owner.does('ann', 'key', 'list').splitlines()[0].endswith('MARGIN'))


play(globals()[sys.argv[1]], end)
