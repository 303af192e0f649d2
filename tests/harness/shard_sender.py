#!/usr/bin/python3
"""A holder's side of the shard protocol that shares no code with Pleiad. It uses gpg for OpenPGP.

    shard_sender.py BUNDLE HOST:PORT ROOT.pem PCR0 POSITION [corrupt | stranger]

GNUPGHOME has the holder's key. `corrupt` flips one bit of the shard, and `stranger` sends an invented shard.
Prints the enclave's answer."""
import base64
import hashlib
import json
import os
import socket
import struct
import subprocess
import sys

import cbor2
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils, x25519
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

RAW = serialization.Encoding.Raw, serialization.PublicFormat.Raw


def gpg(home, *args, data=b'', check=True):
    done = subprocess.run(['gpg', '--homedir', home, '--batch', '--no-tty', '--disable-dirmngr', *args], input=data,
                          capture_output=True)
    if check and done.returncode:
        raise RuntimeError(f'gpg {args}: {done.stderr.decode(errors="replace")}')
    return done


def compact(value):
    return json.dumps(value, separators=(',', ':')).encode()


def dearmor(text):
    lines = text.strip().splitlines()
    return base64.b64decode(''.join(line for line in lines[lines.index('') + 1:-1] if not line.startswith('=')))


def packets(data):
    """(tag, bytes with the header, first part of the body) of each packet."""
    at = 0
    while at < len(data):
        start, head, body, partial = at, data[at], None, True
        at += 1
        while partial:
            first, partial = data[at], False
            if not head & 0x40:
                width = 1 << (head & 3)
                length = int.from_bytes(data[at:at + width], 'big')
            elif first < 192:
                width, length = 1, first
            elif first < 224:
                width, length = 2, ((first - 192) << 8) + data[at + 1] + 192
            elif first < 255:
                width, length, partial = 1, 1 << (first & 31), True
            else:
                width, length = 5, int.from_bytes(data[at + 1:at + 5], 'big')
            body = body or data[at + width:at + width + length]
            at += width + length
        yield head & 0x3f if head & 0x40 else head >> 2 & 15, data[start:at], body


def messages(shardfile):
    found = [b'']
    for tag, whole, _ in packets(dearmor(shardfile)):
        found[-1] += whole
        if tag == 18:
            found.append(b'')
    return found[:-1]


def open_shard(home, bundle, position):
    """(share, threshold). gpg fails on the signature, whose key it lacks, but it still decrypts."""
    parts = messages(bundle.get('data', bundle.get('original', bundle))['shardfile'])
    metadata = gpg(home, '--try-all-secrets', '--decrypt', data=parts[0], check=False).stdout
    share = gpg(home, '--try-all-secrets', '--decrypt', data=parts[position], check=False).stdout
    assert metadata[0] == 1 and len(share) == 33
    return share, metadata[1]


def frame(data):
    return struct.pack('>I', 32 + len(data)) + hashlib.sha256(data).digest() + data


def read_frame(connection):
    with connection.makefile('rb') as stream:
        length, = struct.unpack('>I', stream.read(4))
        digest, data = stream.read(32), stream.read(length - 32)
    assert digest == hashlib.sha256(data).digest()
    return json.loads(data)


def connect(address):
    host, port = address.rsplit(':', 1)
    return socket.create_connection((host, int(port)), timeout=60)


def verify_document(document, root_path):
    """The payload of a Nitro attestation document whose chain begins with this root."""
    protected, _, payload, signature = cbor2.loads(document)
    fields = cbor2.loads(payload)
    chain = [x509.load_der_x509_certificate(der) for der in fields['cabundle'] + [fields['certificate']]]
    with open(root_path, 'rb') as f:
        assert chain[0] == x509.load_pem_x509_certificate(f.read())
    for issuer, subject in zip(chain, chain[1:]):
        issuer.public_key().verify(subject.signature, subject.tbs_certificate_bytes,
                                   ec.ECDSA(subject.signature_hash_algorithm))
    der = utils.encode_dss_signature(int.from_bytes(signature[:48], 'big'), int.from_bytes(signature[48:], 'big'))
    chain[-1].public_key().verify(der, cbor2.dumps(['Signature1', protected, b'', payload]), ec.ECDSA(hashes.SHA384()))
    return fields


def attest(connection, root_path, pcr0):
    """The enclave's key for this connection."""
    nonce = os.urandom(12).hex()
    connection.sendall(frame(compact({'nonce': nonce})))
    answer = read_frame(connection)
    assert list(answer) == ['attestation'], answer
    fields = verify_document(bytes(answer['attestation']), root_path)
    assert fields['nonce'] == nonce.encode() and fields['pcrs'][0].hex() == pcr0
    return fields['user_data']


def seal(enclave_key, share, threshold):
    own = x25519.X25519PrivateKey.generate()
    shared = own.exchange(x25519.X25519PublicKey.from_public_bytes(enclave_key))
    key, nonce = (HKDF(hashes.SHA256(), n, b'', info).derive(shared) for n, info in ((32, b'key'), (12, b'nonce')))
    ciphertext = AESGCM(key).encrypt(nonce, compact({'shard': list(share), 'threshold': threshold}), None)
    return compact({'encrypted_payload': ciphertext.hex(), 'public_key': list(own.public_key().public_bytes(*RAW))})


def sign(home, payload, *options):
    return gpg(home, *options, '--armor', '--detach-sign', data=payload).stdout.decode()


def submit(connection, payload, signature):
    connection.sendall(frame(compact({'signed_payload': payload.decode(), 'signature': signature})))
    return read_frame(connection)


def corrupt(share):
    return share[:-1] + bytes([share[-1] ^ 1])


def main(bundle_path, address, root_path, pcr0, position, mode=''):
    home = os.environ['GNUPGHOME']
    with open(bundle_path) as f:
        bundle = json.load(f)
    invented = bytes([int(position)]) + os.urandom(32), 2
    share, threshold = invented if mode == 'stranger' else open_shard(home, bundle, int(position))
    with connect(address) as connection:
        payload = seal(attest(connection, root_path, pcr0), corrupt(share) if mode == 'corrupt' else share, threshold)
        answer = submit(connection, payload, sign(home, payload))
    print(json.dumps(answer))
    return int('Accepted' not in answer)


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
