"""The socket of the PKCS#11 module, through a client written from its header."""
import datetime
import hashlib
import json

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

from harness.transit_api import verifies
from harness.agents import ok, pleiad, read, vec, write
from harness.native_socket import (AES, CALLER_IV, CERTIFICATES, CERTIFIED, DECRYPT, DENIED, DIGEST, ENCRYPT,
                                   INVALID, LIST, MAC, MAC_VERIFY, MISMATCH, NO_KEY, OK, P256, SIGN, STORE,
                                   TOO_LARGE, UNSUPPORTED, VERIFY, creation, entries, listing)


def certificate(public_key):
    name, now = x509.Name.from_rfc4514_string('CN=test'), datetime.datetime.now()
    builder = x509.CertificateBuilder(name, name, public_key, 1, now, now + datetime.timedelta(1))
    return builder.sign(ec.generate_private_key(ec.SECP256R1()), hashes.SHA256()).public_bytes(
        serialization.Encoding.DER)


def certificates(agent, key):
    own, other = certificate(key), certificate(ec.generate_private_key(ec.SECP256R1()).public_key())
    chain, file = vec(own) + vec(other), '.pleiad/keys/web.crt'
    ok('a chain is stored', agent.native(STORE, 'web', chain)[0] == OK
       and entries(agent.native(*listing('web'))[2])['web']['flags'] & CERTIFIED)
    ok("another key's certificate is not", agent.native(STORE, 'web', vec(other))[0] == INVALID)
    ok('the chain is still there', agent.native(CERTIFICATES, 'web')[2] == chain)
    write(file, '\ufeff' + read(file).replace('\n', '\r\n') + '\r\n')
    ok('also with a BOM and CRLF', agent.native(CERTIFICATES, 'web')[2] == chain)
    write(file, own)
    ok('a file may be DER', agent.native(CERTIFICATES, 'web')[2] == vec(own))
    write(file, own[:-1])
    ok('a damaged file is named', b'web.crt' in agent.native(CERTIFICATES, 'web')[2])
    ok('an empty chain removes it', agent.native(STORE, 'web')[0] == OK
       and agent.native(CERTIFICATES, 'web') == (OK, 0, b''))


def older_versions(agent):
    """The policy does not allow `describe`. Failed attempts count against its quota."""
    policy = json.loads(pleiad('key', 'attest', '--key', 'gcm'))['policy']
    policy['operations'] = [{'id': 'use', 'allow': ['wrap', 'unwrap', 'rotate'], 'to': ['owner/*']}]
    policy['quotas'] = [{'id': 'few', 'ops': ['unwrap'], 'max': 6, 'per': '1d', 'by': 'key'}]
    pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'narrow', '--policy',
           write('narrow.json', json.dumps(policy)))
    sealed = agent.native(ENCRYPT, 'narrow', b'hello')[2]
    agent.put('keys/narrow/rotate')
    got = agent.native(DECRYPT, 'narrow', sealed)
    ok('an older version decrypts although the key cannot be described', got == (OK, 1, b'hello'), got)
    got = agent.native(DECRYPT, 'narrow', sealed, b'other')
    ok('the search ends after the newest version', got[0] == MISMATCH, got)
    got = agent.native(DECRYPT, 'narrow', sealed)
    ok('a denial during the search is not a mismatch', got[0] == DENIED, got)


def test(agent):
    created = entries(agent.native(*creation('web', P256, b'\x01\xff'))[2])['web']
    ok('a new key is listed with its id', created['id'] == b'\x01\xff'
       and entries(agent.native(*listing())[2])['web'] == created, created)
    key = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), created['point'])
    digest = hashlib.sha384(b'hello').digest()
    raw = agent.native(SIGN, 'web', digest, flags=DIGEST)[2]
    der = utils.encode_dss_signature(int.from_bytes(raw[:32], 'big'), int.from_bytes(raw[32:], 'big'))
    ok('it signs a SHA-384 digest', verifies(key, der, b'hello', ec.ECDSA(hashes.SHA384())))
    ok('and verifies it', agent.native(VERIFY, 'web', digest, raw, DIGEST)[0] == OK)
    agent.native(*creation('gcm', AES))
    sealed = agent.native(ENCRYPT, 'gcm', b'hello', b'header')[2]
    agent.put('keys/gcm/rotate')
    ok('AES-GCM decrypts after a rotation', agent.native(DECRYPT, 'gcm', sealed, b'header') == (OK, 1, b'hello'))
    tag = agent.native(MAC, 'hook', b'hello')[2]
    agent.put('keys/hook/rotate')
    ok('a tag verifies, also after a rotation', agent.native(MAC_VERIFY, 'hook', b'hello', tag[:16])[0] == OK)
    for name, status, request in (('other associated data', MISMATCH, (DECRYPT, 'gcm', sealed)),
                                  ('a wrong tag', MISMATCH, (MAC_VERIFY, 'hook', b'', tag)),
                                  ("the caller's IV for an ordinary key", INVALID,
                                   (ENCRYPT, 'gcm', vec(b'i' * 12), b'', CALLER_IV)),
                                  ('an unknown key', NO_KEY, (SIGN, 'none')),
                                  ('a path', INVALID, (SIGN, '../web')),
                                  ('an unknown operation', UNSUPPORTED, (200, 'web')),
                                  ('a digest for Ed25519', UNSUPPORTED, (SIGN, 'ed', digest, b'', DIGEST)),
                                  ('a large message', TOO_LARGE, (MAC, 'hook', bytes(200000)))):
        got = agent.native(*request)
        ok(f'{name} has its status', got[0] == status, got)
    status, _, message = agent.native(LIST)
    ok('the first request of an older module names the way forward',
       status == INVALID and b'older than release 0.6.0' in message, status, message)
    certificates(agent, key)
    older_versions(agent)
