#!/usr/bin/python3
"""Bundles that Pleiad did not write: no share hashes, no stated threshold, and expired quorum and signer keys.
They are assembled here with gpg, for the root of 32 bytes 07."""
import base64
import hashlib
import hmac
import json
import os
import struct

from cryptography.hazmat.primitives.asymmetric import ed25519, x25519

from harness import shard_sender as sender
import holders as w
from holders import Holder, Locksmith, fails, ok, rejected, secret, succeeds

MNEMONIC = 'alpha deal scrub asthma idea logic bright thought ' * 2 + 'alpha deal scrub asthma idea logic bright truly'
SHARES = [bytes([x]) + bytes(7 ^ w.multiply(slope, x) for slope in range(100, 132)) for x in range(1, 5)]


def derive(*path):
    node = hmac.digest(b'ed25519 seed', hashlib.pbkdf2_hmac('sha512', MNEMONIC.encode(), b'mnemonic', 2048), 'sha512')
    for index in path:
        node = hmac.digest(node[32:], b'\0' + node[:32] + struct.pack('>I', index | 2**31), 'sha512')
    return node[:32]


def mpi(value):
    number = int.from_bytes(value, 'big')
    return struct.pack('>H', number.bit_length()) + value.lstrip(b'\0')


def packet(tag, body):
    return bytes([0xc0 | tag, 255]) + struct.pack('>I', len(body)) + body


def armor(kind, data):
    return f'-----BEGIN PGP {kind}-----\n\n{base64.encodebytes(data).decode()}-----END PGP {kind}-----\n'


def quorum_certificate():
    """The primary key and the encryption subkey, which both expired one day after their creation."""
    key = ed25519.Ed25519PrivateKey.from_private_bytes(derive(7366512, 0, 0))
    point = x25519.X25519PrivateKey.from_private_bytes(derive(7366512, 0, 2)).public_key().public_bytes(*sender.RAW)
    primary = bytes.fromhex('040000000116092b06010401da470f01') + mpi(b'\x40' +
                                                                      key.public_key().public_bytes(*sender.RAW))
    subkey = bytes.fromhex('0400000001120a2b060104019755010501') + mpi(b'\x40' + point) + bytes.fromhex('03010807')
    prefix = b'\x99' + struct.pack('>H', len(primary)) + primary

    def binding(kind, subject, flags):
        hashed = struct.pack('>BBIBBIBBB', 5, 2, 2, 5, 9, 86400, 2, 27,
                             flags) + b'\x16\x21\4' + hashlib.sha1(prefix).digest()
        head = bytes([4, kind, 22, 10, 0, len(hashed)]) + hashed
        digest = hashlib.sha512(prefix + subject + head + b'\4\xff' + struct.pack('>I', len(head))).digest()
        signature = key.sign(digest)
        return packet(2, head + b'\0\0' + digest[:2] + mpi(signature[:32]) + mpi(signature[32:]))

    return armor('PUBLIC KEY BLOCK', packet(6, primary) + packet(13, b'q') + binding(0x13, b'\xb4\0\0\0\1q', 1) +
                 packet(14, subkey) + binding(0x18, b'\x99' + struct.pack('>H', len(subkey)) + subkey, 12))


def make_bundle(holders):
    signer = Holder('keyfork-sss', expires='1d', subkeys=0)
    certs = [h.gpg('--export').stdout for h in holders]
    signer_cert = signer.gpg('--export').stdout
    signer.gpg(*w.LONG_AGO, '--import', data=b''.join(certs))

    def message(recipients, data, *options):
        hidden = [word for h in recipients for word in ('--hidden-recipient', h.fingerprint)]
        done = signer.gpg(*w.LONG_AGO, '--cipher-algo', 'AES256', '-z', '0', *hidden, *options, '--encrypt', data=data)
        return done.stdout

    shardfile = message(holders, b'\1\2' + signer_cert + b''.join(certs))
    shardfile += b''.join(message([h], share, '--digest-algo', 'SHA512', '--sign') for h, share in zip(holders, SHARES))
    keyring = armor('PUBLIC KEY BLOCK', b''.join(certs))
    return {'label': {}, 'keyring': keyring, 'keyring_hash': list(hashlib.sha256(keyring.encode()).digest()),
            'shardfile': armor('MESSAGE', shardfile), 'public_key': quorum_certificate(), 'necroproof': []}


def subsets(alice, bob, carol):
    enclave = Locksmith('--allow', "m/44'")
    ok('the threshold is not known at first', enclave.status()['remaining'] is None)
    answer = enclave.deliver(bob, sender.corrupt(SHARES[1]), 1)
    ok('a corrupt shard that claims threshold 1 unlocks nothing', answer == {'Accepted': {'remaining': 1}}, answer)
    succeeds('nor does it with one good shard', enclave.send(alice), '1 more')
    fails('a repeated shard is named', enclave.send(alice), 'SHARD_REPEATED', 'Alice')
    succeeds('a second good shard unlocks', enclave.send(carol), 'unlocked')
    states = [h['shard'] for h in enclave.status()['holders']]
    ok('the corrupt shard is then named', states == ['used', 'corrupt', 'used', 'missing'] and
       ['Bob' in e['holder'] for e in enclave.events('shard-corrupt')] == [True], states)
    succeeds('a secret for the expired quorum key decrypts', enclave.oneshot(), "export token='value'")
    succeeds('derivation agrees with an independent SLIP-10',
             secret('derive', '--socket', enclave.socket, '--path', "m/44'/5'/2147483647'"),
             derive(44, 5, 2**31 - 1).hex())
    enclave.stop()


def expiry(alice, dave, bundle):
    w.write('imported.json', json.dumps(bundle, indent=1))
    enclave = Locksmith(bundle='imported.json')
    ok('an expired holder is logged at the start',
       ['Dave' in e['holder'] for e in enclave.events('holder-certificate')] == [True])
    rejected('an expired key with a back-dated signature', enclave.deliver(dave, SHARES[3], options=w.LONG_AGO), 'Dave',
             'expired')
    dave.gpg('--quick-set-expire', dave.fingerprint, 'never')
    fails('a renewal that the enclave does not know', enclave.send(dave), 'HOLDER_SIGNATURE', 'expired')
    enclave.stop()
    enclave = Locksmith('--refresh', w.keyring('renewed.asc', dave), bundle='imported.json')
    enclave.deliver(alice, sender.corrupt(SHARES[0]))
    succeeds('with --refresh the renewed key counts', enclave.send(dave), '1 more')
    succeeds('a holder can replace a corrupt shard', enclave.send(alice), 'unlocked')
    enclave.stop()


def passkey_holder(dave, imported):
    """The bundle has Dave's expired certificate, and he signs with the same key today."""
    keyring = imported['keyring'][:3] + [{'WebAuthn': imported['keyring'][3]['OpenPGP']}]
    data = {'version': 'V1', 'bundle_id': [0] * 16, 'threshold': 2, 'max': 4, 'keyring': keyring,
            **{name: imported['original'][name] for name in ('label', 'shardfile', 'public_key')}}
    enclave = Locksmith(bundle=w.write('v1.json', json.dumps({'data': data, 'necroproof': []})))
    connection, key = enclave.session()
    with connection:
        payload = sender.seal(key, SHARES[3], 2)
        rejected("a passkey holder's signature of other data",
                 sender.submit(connection, payload + b' ', sender.sign(dave.home, payload)), 'HOLDER_')
    answer = enclave.deliver(dave, SHARES[3])
    ok("a passkey holder's certificate may have expired", answer == {'Accepted': {'remaining': 1}}, answer)
    enclave.stop()


def damage(v0, imported):
    for name, bundle, word in (
            ('a changed keyring', {**v0, 'keyring': v0['keyring'] + '\n'}, 'keyring_hash'),
            ('a damaged V1 with all fields of V0', {**v0, 'data': {}}, 'BUNDLE_FORMAT'),
            ('fewer holders than shards', {**imported, 'keyring': imported['keyring'][:3]}, '4 shards for 3 holders'),
            ('an unknown field', {**imported, 'extra': 1}, 'extra')):
        fails(name, secret('inspect', '--bundle', w.write('bad.json', json.dumps(bundle))), 'bad.json', word)


def test():
    w.machine()
    holders = alice, bob, carol, dave = Holder('Alice'), Holder('Bob'), Holder('Carol'), Holder('Dave', expires='1y')
    v0 = make_bundle(holders)
    imported = {'format': 'ImportedV0', 'original': v0, 'threshold': 2,
                'keyring': [{'OpenPGP': {'cert': h.cert()}} for h in holders]}
    w.write(w.V0, '\ufeff' + json.dumps(v0) + '\r\n')
    succeeds('inspect', secret('inspect'), '15B0E570536A4B00A90151DB726E3FCA18892D05', 'only by the holders',
             'has expired')
    succeeds('add', secret('add', 'token', data=b'value'))
    subsets(alice, bob, carol)
    expiry(alice, dave, imported)
    passkey_holder(dave, imported)
    damage(v0, imported)
    both = w.Home('both')
    both.gpg('--import', data=b''.join(h.gpg('--export-secret-keys').stdout for h in (alice, bob)))
    enclave = Locksmith(tee='tdx')
    fails('one GnuPG with two holders must choose', enclave.send(both), '--holder', 'Alice', 'Bob')
    succeeds('by name, to simulated TDX', enclave.send(both, '--holder', 'bob@'), 'sim-tdx', '1 more')
    succeeds('or by fingerprint', enclave.send(both, '--holder', alice.fingerprint), 'unlocked')
    enclave.stop()
    ok('the socket is removed', not os.path.exists(enclave.socket))


w.main(test)
