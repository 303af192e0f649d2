#!/usr/bin/python3
"""Threshold keys under unmodified clients: first with a member that lies, and then with that vault stopped.

Without MODULE, as under the sanitizers, the programs that would load the PKCS#11 module are left out.
"""
import base64
import json
import os
import signal
import time

for variable in {'LYING', 'MODULE'} & set(os.environ):
    os.environ[variable] = os.path.abspath(os.environ[variable])

import hvac  # noqa: E402
import jwt  # noqa: E402
from cryptography.hazmat.primitives import serialization  # noqa: E402

import kms  # noqa: E402
from harness import vault_keys  # noqa: E402
from harness.ecdsa_keys import ECDSA, SHA256, THRESHOLD  # noqa: E402
import openssh  # noqa: E402
from harness.transit_api import HELLO, payload, refused, verifies  # noqa: E402
from harness.agents import (PLEIAD, Agent, b64, end, free_port, must, ok, path, play, pleiad, read, run,  # noqa: E402
                            until, write)

MODULE = os.environ.get('MODULE')
PKCS11_TOOL = ('pkcs11-tool', '--module', MODULE)
EDWARDS = (*PKCS11_TOOL, '--token-label', 'pleiad-ed25519')
GPG = ('gpg', '--batch', '--no-autostart', '--homedir', path('gnupg'))
MESSAGE = '{"sub":"u1"}'
ENCRYPT, UNSUPPORTED = 5, 2  # of agent_protocol.h


def threshold_of(name):
    return json.loads(read(f'.pleiad/keys/{name}.key')).get('threshold', 0)


def public_key(name):
    return serialization.load_pem_public_key(pleiad('key', 'public', '--key', name).encode())


def contents(name):
    with open(name, 'rb') as f:
        return f.read()


def creation(agent, transit):
    transit.create_key('release', key_type='ed25519')
    sealed = transit.encrypt_data('orders', HELLO)['data']['ciphertext']
    ok("Transit's new keys follow the folder's threshold", threshold_of('release') == threshold_of('orders') == 2)
    transit.create_key('portable', exportable=True)
    transit.create_key('curve', key_type='ecdsa-p256')
    recorded = json.loads(read(vault_keys.RECORDED))
    for name in ('aes', 'ed25519'):
        transit.restore_key(recorded[name]['backup'], name)
        ok(f"Vault's {name} key works", vault_keys.accepts(agent, name, name, recorded[name]['results'][-1]))
    joint = {name[:-4] for name in os.listdir('.pleiad/keys') if name.endswith('.key') and threshold_of(name[:-4])}
    ok('restored keys follow it too, but exportable keys and other types stay whole',
       sorted(name.split('.')[0] for name in joint) == ['aes', *['ed25519'] * 3, 'orders', 'release'], joint)
    return sealed


def rotation(agent, transit, first):
    signature = transit.sign_data('release', HELLO)['data']['signature']
    versions = [transit.rotate_key(name)['data']['latest_version'] for name in ('release', 'orders')]
    ok('hvac rotates both', versions == [2, 2], versions)
    ok('an old signature verifies', transit.verify_signed_data('release', HELLO, signature=signature)['data']['valid'])
    older = transit.sign_data('release', HELLO, key_version=1)['data']['signature']
    ok('and an older version signs', transit.verify_signed_data('release', HELLO, signature=older)['data']['valid']
       and older.startswith('vault:v1:'))
    refused('the prefix must name the version', agent.put('decrypt/orders', ciphertext=first.replace('v1', 'v2', 1)),
            'authentication failed')
    key = transit.update_key_configuration('orders', min_decryption_version=2)['data']
    ok('a version can be retired', list(key['keys']) == ['2'], key)
    refused('and then decrypts nothing', agent.put('decrypt/orders', ciphertext=first), 'retired')
    transit.update_key_configuration('orders', min_decryption_version=1)
    transit.create_key('brief')
    transit.update_key_configuration('brief', deletion_allowed=True)
    transit.delete_key('brief')
    ok('a key can be deleted', agent.get('keys/brief')[0] == 404)


def sizes(agent):
    for size in (0, 65536, 65537, 760 * 1024):
        sealed = agent.put('encrypt/orders', plaintext=b64(bytes(size)), context=HELLO)[1]['ciphertext']
        moved = agent.put('rewrap/orders', ciphertext=sealed, context=HELLO)[1].get('ciphertext')
        ok(f'{size} bytes come back after a rewrap',
           agent.put('decrypt/orders', ciphertext=moved, context=HELLO) == (200, {'plaintext': b64(bytes(size))}))
    inputs = [{'plaintext': b64(b'%d' % i), 'context': b64(bytes(450)), 'reference': str(i)} for i in range(260)]
    status, sealed = agent.put('encrypt/orders', batch_input=inputs)
    opened = agent.put('decrypt/orders', batch_input=[{**item, 'context': inputs[0]['context']}
                                                      for item in sealed.get('batch_results', ())])
    ok('a batch beyond one request to a vault comes back in order', status == 200 and opened[0] == 200
       and [item['plaintext'] for item in opened[1]['batch_results']] == [item['plaintext'] for item in inputs],
       sealed, opened)


def refusals(agent):
    good = agent.put('encrypt/orders', plaintext=HELLO)[1]['ciphertext']
    blob = payload(good)
    altered = [blob[:at] + bytes([blob[at] ^ 1]) + blob[at + 1:] for at in (0, 8, 9, 140, len(blob) - 1)]
    bad = [{'ciphertext': 'vault:v2:' + b64(data)} for data in (*altered, blob[:100], b'PLE\1' + blob, b'')]
    status, opened = agent.put('decrypt/orders', batch_input=[*bad, {'ciphertext': good, 'context': HELLO},
                                                              {'ciphertext': good}])
    ok('bad ciphertexts of a batch fail alone', status == 400
       and [item.get('plaintext') for item in opened.get('batch_results', ())] == [None] * 9 + [HELLO], opened)
    got = [agent.put('decrypt/orders', **item) for item in bad]
    ok("and each is the client's error", all(status == 400 for status, _ in got), got)
    key = agent.get('keys/orders')[1]
    ok('the key advertises no export or backup', key['exportable'] is key['allow_plaintext_backup'] is False, key)
    refused('and cannot be made exportable', agent.put('keys/orders/config', exportable=True), 'exportable is fixed')
    got = agent.native(ENCRYPT, 'orders', b'hello')
    ok('plain AES-GCM is refused', got[0] == UNSUPPORTED and b'KEY_THRESHOLD' in got[2], got)


def pkcs11_objects(agent):
    must(*EDWARDS, '--keypairgen', '--key-type', 'EC:edwards25519', '--label', 'token', '--id', '01')
    ok("PKCS#11 follows the folder's threshold", threshold_of('token') == 2)
    done = run(*PKCS11_TOOL, '--keygen', '--key-type', 'AES:32', '--label', 'gcm')
    ok('and refuses an AES key, which would be whole', done.returncode != 0
       and not os.path.exists('.pleiad/keys/gcm.key')
       and 'because PKCS#11 encrypts' in agent.events('key-custody')[-1]['text'], done.stderr)


def pkcs11_uses():
    must(*EDWARDS, '--sign', '--id', '01', '-m', 'EDDSA', '-i', 'message', '-o', 'token.sig')
    ok('pkcs11-tool signs', verifies(public_key('token'), contents('token.sig'), MESSAGE.encode()))


def transit_uses(agent, transit, first):
    ok('hvac lists the keys', {'orders', 'release'} < set(transit.list_keys()['data']['keys']))
    key, described = public_key('release'), transit.read_key('release')['data']
    ok('and reads them', list(transit.read_key('orders')['data']['keys']) == ['1', '2']
       and base64.b64decode(described['keys']['2']['public_key'])
       == key.public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw), described)
    messages = [b'', b'hello', bytes(128 * 1024)]
    signed = [transit.sign_data('release', b64(m))['data'] for m in messages]
    ok('it signs', all(verifies(key, payload(s['signature']), m) for s, m in zip(signed, messages)))
    verdicts = [transit.verify_signed_data('release', HELLO, signature=s['signature'])['data']['valid'] for s in signed]
    ok('and verifies', verdicts == [False, True, False], verdicts)
    signed = agent.put('sign/release', batch_input=[{'input': b64(m)} for m in messages[:2]])[1]['batch_results']
    ok('a batch is signed too', [verifies(key, payload(s['signature']), b'hello') for s in signed] == [False, True])
    sealed = transit.encrypt_data('orders', '', batch_input=[{'plaintext': HELLO}, {'plaintext': ''}])['data']
    opened = transit.decrypt_data('orders', '', batch_input=sealed['batch_results'])['data']['batch_results']
    ok('hvac encrypts and decrypts a batch', [item['plaintext'] for item in opened] == [HELLO, ''], opened)
    moved = transit.rewrap_data('orders', first)['data']['ciphertext']
    ok('it rewraps and decrypts', moved.startswith('vault:v2:')
       and transit.decrypt_data('orders', moved)['data']['plaintext'] == HELLO)
    made = transit.generate_data_key('orders', 'plaintext')['data']
    ok('it makes a data key',
       transit.decrypt_data('orders', made['ciphertext'])['data']['plaintext'] == made['plaintext'])


def ecdsa_uses(agent, transit):
    signed = transit.sign_data('ca', HELLO)['data']['signature']
    ok('hvac signs with P-256', verifies(public_key('ca'), payload(signed), b'hello', ECDSA(SHA256())))
    write('ca.pub', pleiad('key', 'public', '--key', 'ca', '--format', 'ssh'))
    openssh.commits(agent, ['ca'])


def ssh_uses(agent):
    write('authorized', read(write('release.pub', pleiad('key', 'public', '--key', 'release', '--format', 'ssh'))))
    if openssh.can_log_in():
        openssh.configure('')
        done = openssh.log_in(agent)
        ok('ssh logs in', 'logged in' in done.stdout, done.stderr)
    openssh.commits(agent, ['release'])


def formats():
    def sign(form):
        must('sh', '-c', 'exec "$@" > signed', 'sh', PLEIAD, 'sign', '--key', 'release', '--format', form, 'message')
        return 'signed'
    key = public_key('release')
    ok('pleiad signs in the raw format', verifies(key, contents(sign('raw')), MESSAGE.encode()))
    ok('as a JWS', jwt.decode(read(sign('jws')).strip(), key, algorithms=['EdDSA']) == json.loads(MESSAGE))
    done = run('ssh-keygen', '-Y', 'verify', '-f', 'signers', '-I', 'dev@example.org', '-n', 'file', '-s', sign('ssh'),
               input=MESSAGE)
    ok('for ssh-keygen', done.returncode == 0, done.stderr)
    os.makedirs('gnupg', 0o700, exist_ok=True)
    must(*GPG, '--import', input=pleiad('key', 'public', '--key', 'release', '--format', 'openpgp', '--user-id', 'Dev'))
    for form, data in (('openpgp', ['message']), ('openpgp-clear', [])):
        done = run(*GPG, '--status-fd', '1', '--verify', sign(form), *data)
        ok(f'and as {form} for gpg', '[GNUPG:] GOODSIG' in done.stdout, done.stderr)


def kubernetes(agent):
    client = kms.Client(agent)
    status, sealed = client.call('Status')[1], client.call('Encrypt', kms.encode({1: bytes(32)}))[1]
    ok('KMS is healthy, encrypts and decrypts', status == {1: b'v2', 2: b'ok', 3: sealed[2]}
       and client.call('Decrypt', kms.encode({1: sealed[1], 3: sealed[2]})) == (0, {1: bytes(32)}), status)
    ok('it makes no ciphertext that Kubernetes would refuse',
       client.call('Encrypt', kms.encode({1: bytes(700)})) == (3, {})
       and 'at most 1024' in agent.events('failed')[-1]['reason'])


def uses(agent, transit, first):
    transit_uses(agent, transit, first)
    ecdsa_uses(agent, transit)
    ssh_uses(agent)
    formats()
    kubernetes(agent)
    if MODULE:
        pkcs11_uses()


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--program', '4=' + os.environ['LYING'])
    liar = json.loads(pleiad('dev', 'status', '--json'))['vaults'][3]
    write('.pleiad/vaults-next.profile', read('.pleiad/vault-4.profile'))  # the folder then trusts that build too
    write('.pleiad/threshold', '2\n')
    write('message', MESSAGE)
    agent = Agent('run', '--listen', f'127.0.0.1:{free_port()}', '--kms-key', 'orders')
    started = time.monotonic()
    os.environ['PLEIAD_AGENT'] = agent.env['PLEIAD_AGENT']
    transit = hvac.Client(agent.env['VAULT_ADDR'], read('run/token').strip()).secrets.transit
    first = creation(agent, transit)
    pleiad('key', 'create', *THRESHOLD, '--name', 'ca')
    rotation(agent, transit, first)
    sizes(agent)
    refusals(agent)
    if MODULE:
        pkcs11_objects(agent)
    uses(agent, transit, first)
    ok('the log names the member that lies',
       until(lambda: transit.decrypt_data('orders', first) and agent.events('faulty-member')))
    ok('at most once a minute', len(agent.events('faulty-member')) <= 1 + (time.monotonic() - started) // 60)

    os.kill(liar['vault_pid'], signal.SIGKILL)
    print('# With one vault of four stopped:')
    uses(agent, transit, first)
    got = agent.put('keys/orders/rotate')
    ok('three members derive the next version', got[0] == 200
       and transit.encrypt_data('orders', HELLO)['data']['key_version'] == 3, got)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))
    ok('and has blamed no other member', {e['vault'] for e in agent.events('faulty-member')} == {liar['vault_id']},
       agent.events('faulty-member'))


play(test, end)
