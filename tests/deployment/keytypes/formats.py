#!/usr/bin/python3
"""Key sets, recovery ids, the one encoding of a DER signature, and key files from other programs. TAP."""
import base64
import hashlib
import hmac
import json
import os

import jwt
from cryptography.hazmat.primitives.asymmetric import utils
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from harness.key_commands import contents, public, refused, to_file
from harness.agents import PLEIAD, end, must, ok, path, play, pleiad, read, run, write

FIELD = 2**256 - 2**32 - 977
ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141
BASE = (0x79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798,
        0x483ada7726a3c4655da4fbfc0e1108a8fd17b448a68554199c47d08ffb10d4b8)


def key_sets():
    for kind, algorithm in (('ed25519', 'EdDSA'), ('p256', 'ES256'), ('rsa2048', 'RS256')):
        pleiad('key', 'create', '--type', kind, '--name', kind)
        tokens = []
        for _ in range(2):
            tokens.append(pleiad('sign', '--key', kind, '--format', 'jws', input='{"sub":"u1"}').strip())
            pleiad('key', 'rotate', '--key', kind)
        write('jwks.json', pleiad('key', 'public', '--key', kind, '--format', 'jwks'))
        client = jwt.PyJWKClient('file://' + path('jwks.json'))
        ok(f'PyJWT finds the {kind} key of an old and a new token in the set', all(
            jwt.decode(token, client.get_signing_key_from_jwt(token).key, algorithms=[algorithm]) for token in tokens))
        key = json.loads(pleiad('key', 'public', '--key', kind, '--format', 'jwk'))
        kid = key.pop('kid')
        thumbprint = hashlib.sha256(json.dumps(key, sort_keys=True, separators=(',', ':')).encode()).digest()
        ok('kid is the thumbprint', base64.urlsafe_b64decode(kid + '=') == thumbprint)
    pleiad('key', 'rotate', '--key', 'p256', '--min-version', '2')
    ok('a retired version leaves the set',
       len(json.loads(pleiad('key', 'public', '--key', 'p256', '--format', 'jwks'))['keys']) == 2)
    policy = json.loads(pleiad('key', 'attest', '--key', 'p256'))['policy']
    for rule in policy['operations']:
        rule['allow'] = [op for op in rule['allow'] if op != 'describe']
    pleiad('key', 'create', '--type', 'p256', '--name', 'blind', '--policy', write('blind.json', json.dumps(policy)))
    done = run(PLEIAD, 'sign', '--key', 'blind', '--format', 'jws', input='{}')
    ok('a signer who may not describe the key gets a token without kid, and is told',
       jwt.get_unverified_header(done.stdout.strip()) == {'alg': 'ES256'} and 'no kid' in done.stderr, done.stderr)


def add(a, b):
    if not a or not b:
        return a or b
    rise, distance = (3 * a[0] ** 2, 2 * a[1]) if a == b else (b[1] - a[1], b[0] - a[0])
    slope = rise * pow(distance, -1, FIELD)
    x = (slope * slope - a[0] - b[0]) % FIELD
    return x, (slope * (a[0] - x) - a[1]) % FIELD


def times(k, point):
    return add(times(k // 2, add(point, point)), point if k % 2 else None) if k else None


def recover(digest, signature):
    """SEC 1 section 4.1.6."""
    r, s, z = (int.from_bytes(part, 'big') for part in (signature[:32], signature[32:64], digest))
    y = pow(r**3 + 7, (FIELD + 1) // 4, FIELD)
    nonce, inverse = (r, y if y % 2 == signature[64] else FIELD - y), pow(r, -1, ORDER)
    x, y = add(times(s * inverse % ORDER, nonce), times(-z * inverse % ORDER, BASE))
    return b'\4' + x.to_bytes(32, 'big') + y.to_bytes(32, 'big')


def secp256k1():
    pleiad('key', 'create', '--type', 'secp256k1', '--name', 'coin', '--fault-check')
    point = contents(to_file('point', 'key', 'public', '--key', 'coin', '--format', 'raw'))
    options = ('--key', 'coin', '--scheme', 'ecdsa_recoverable', '--digest', write('digest', bytes(range(32))))
    signatures = [contents(to_file('sig', 'sign', *options)) for _ in range(8)]
    ok('the recovery id leads to the public key', all(recover(contents('digest'), s) == point for s in signatures))
    ok('pleiad verifies it', pleiad('verify', '--signature', 'sig', *options))
    other = write('other', signatures[0][:64] + bytes([signatures[0][64] ^ 1]))
    refused('but not with the other id', 'SIGNATURE', 'verify', '--signature', other, *options)

    der = contents(to_file('sig', 'sign', '--key', 'coin', '--format', 'der', 'digest'))
    verify = ('verify', '--key', 'coin', '--format', 'der', 'digest', '--signature')
    ok('DER verifies, also as text', all(pleiad(*verify, write('sig', form))
                                         for form in (der, der.hex() + '\n', base64.b64encode(der) + b'\r\n')))
    for name, form in (('zeros', der + b'\0\0'), ('a newline', der + b'\n'), ('zeros in hex', der.hex() + '00')):
        refused(f'but not with {name} behind it', 'SIGNATURE_FORM', *verify, write('sig', form))
    r, s = utils.decode_dss_signature(der)
    refused('a high s is named', 'high s', *verify, write('sig', utils.encode_dss_signature(r, ORDER - s)))


def key_files():
    def imports(name, file):
        done = run(PLEIAD, 'key', 'import', '--type', 'rsa2048', '--name', name, '--passphrase-file', 'pw', file)
        ok(f'{name} imports', done.returncode == 0 and read(public(name)) == expected, done.stderr)

    def named(title, words, file, kind='rsa2048', passphrase='pw'):
        refused(title + ' is named', words, 'key', 'import', '--type', kind, '--name', 'no', '--passphrase-file',
                passphrase, file)

    def openssl(*args):
        must('openssl', *args, '-out', 'made')
        return 'made'

    write('pw', 'correct horse\n', 0o600)
    must('openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=x', '-keyout', 'k.pem', '-out',
         'c.pem')
    expected = must('openssl', 'pkey', '-in', 'k.pem', '-pubout')
    pkcs12 = ('pkcs12', '-export', '-inkey', 'k.pem', '-in', 'c.pem')
    legacy = ('-provider', 'legacy', '-provider', 'default', '-in', 'k.pem', '-passout', 'file:pw')
    imports('pkcs12', openssl(*pkcs12, '-passout', 'file:pw'))
    imports('pkcs12-without-mac', openssl(*pkcs12, '-nomac', '-passout', 'file:pw'))
    named('its wrong passphrase', 'IMPORT_PASSPHRASE', 'made', passphrase=write('wrong', 'wrong\n', 0o600))
    imports('pkcs12-rc2-empty-passphrase', openssl(*pkcs12, '-legacy', '-passout', 'pass:'))
    imports('pkcs12-rc2', openssl(*pkcs12, '-legacy', '-passout', 'file:pw'))
    named('a wrong passphrase', 'IMPORT_PASSPHRASE', 'made', passphrase=write('wrong', 'wrong\n', 0o600))
    imports('pkcs8-des', openssl('pkcs8', '-topk8', '-v1', 'PBE-MD5-DES', *legacy))
    imports('traditional-des', openssl('rsa', '-traditional', '-des', *legacy))
    imports('rsa-public-key', openssl('rsa', '-in', 'k.pem', '-RSAPublicKey_out'))
    refused('a public key is not rotated into a private one', 'KEY_PUBLIC_ONLY', 'key', 'rotate', '--key',
            'rsa-public-key')
    refused('RSA does not sign with ECDSA', 'SIGN_SCHEME', 'sign', '--key', 'pkcs12', '--scheme', 'ecdsa', 'pw')
    imports('after-a-certificate', write('made', read('c.pem') + read('k.pem')))
    imports('on-one-line', write('made', must('openssl', 'rsa', '-traditional', '-in', 'k.pem').replace('\n', '\\n')))
    named('a PKCS#12 file without a key', 'has no private key',
          openssl('pkcs12', '-export', '-nokeys', '-in', 'c.pem', '-passout', 'file:pw'))
    named('a certificate', 'it is a certificate', 'c.pem')
    named('one in DER', 'it is a certificate', openssl('x509', '-in', 'c.pem', '-outform', 'der'), 'p256')
    named('a second private key', 'several private keys', write('two', read('k.pem') * 2))
    named('another size', 'it is rsa2048, not rsa3072', 'k.pem', 'rsa3072')
    named('a size that no type has', 'RSA with 1024 bits', openssl('genpkey', '-algorithm', 'rsa', '-pkeyopt',
                                                                   'rsa_keygen_bits:1024'))
    named('a small exponent', '65537', openssl('genpkey', '-algorithm', 'rsa', '-pkeyopt', 'rsa_keygen_pubexp:3'))
    named('a third prime', 'more than two', openssl('genpkey', '-algorithm', 'rsa', '-pkeyopt', 'rsa_keygen_primes:3'))
    named("PuTTY's format", 'puttygen', write('made', 'PuTTY-User-Key-File-3: ssh-rsa\n'), 'hmac_sha256')
    named('a key set', 'set of JSON Web Keys', 'jwks.json')
    a, b = (contents(openssl('ecparam', '-genkey', '-noout', '-name', 'P-256', '-outform', 'der')) for _ in 'ab')
    named('a public half of another key', 'does not match', write('made', a[:-64] + b[-64:]), 'p256')
    for kind, curve in ('p256', 'ES256'), ('ed25519', 'EdDSA'):
        algorithm = jwt.algorithms.get_default_algorithms()[curve]
        a, b = (json.loads(algorithm.to_jwk(algorithm.prepare_key(read(openssl(
            'genpkey', '-algorithm', *(['ec', '-pkeyopt', 'group:P-256'] if kind == 'p256' else [kind]))))))
            for _ in 'ab')
        named(f'the same in a JWK for {curve}', 'does not match', write('made', json.dumps({**a, 'd': b['d']})), kind)
        pleiad('key', 'import', '--type', kind, '--name', 'jwk-' + kind, write('made', json.dumps(a)))
    secret = os.urandom(32)
    write('made', json.dumps({'kty': 'oct', 'k': base64.urlsafe_b64encode(secret).decode().rstrip('=')}))
    pleiad('key', 'import', '--type', 'hmac_sha256', '--name', 'oct', 'made')
    ok('a symmetric JWK gives the key that it encodes',
       pleiad('mac', '--key', 'oct', 'pw').strip() == hmac.new(secret, contents('pw'), 'sha256').hexdigest())
    named('one for another type', 'symmetric', 'made', 'p256')


def der(tag, *parts):
    body = b''.join(parts)
    size = len(body).to_bytes(1 + (len(body) > 255), 'big')
    return bytes([tag] + [0x80 + len(size)] * (len(body) > 127)) + size + body


def pem(label, body):
    return f'-----BEGIN {label}-----\n{base64.encodebytes(body).decode()}-----END {label}-----\n'


def pkcs(arcs, *parts):
    """A sequence that starts with an identifier below 1.2.840.113549.1."""
    return der(0x30, der(6, bytes.fromhex('2a864886f70d01'), bytes(arcs)), *parts)


def encrypted(plain):
    salt, pad = bytes(16), 16 - len(plain) % 16
    aes = Cipher(algorithms.AES(hashlib.pbkdf2_hmac('sha1', b'correct horse', salt, 1, 16)), modes.CBC(salt))
    scheme = der(0x30, pkcs((5, 12), der(0x30, der(4, salt), der(2, b'\1'))),
                 der(0x30, der(6, bytes.fromhex('608648016503040102')), der(4, salt)))
    return der(0x30, pkcs((5, 13), scheme), der(4, aes.encryptor().update(plain + bytes([pad] * pad))))


def keystore(*keys):
    def data(*parts):
        return pkcs((7, 1), der(0xa0, der(4, der(0x30, *parts))))
    return der(0x30, der(2, b'\3'), data(data(*(pkcs((12, 10, 1, 2), der(0xa0, encrypted(key))) for key in keys))))


def library_forms():
    """With the first key of RFC 8032 section 7.1."""
    seed = bytes.fromhex('9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60')
    point = bytes.fromhex('d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a')

    def pkcs8(*more):
        return der(0x30, der(2, bytes([bool(more)])), bytes.fromhex('300506032b6570'), der(4, der(4, seed)), *more)

    def command(name, form, kind='ed25519'):
        return 'key', 'import', '--type', kind, '--name', name, '--passphrase-file', 'pw', write('made', form)

    def imports(name, form, kind='ed25519', expected=point):
        done = run(PLEIAD, *command(name, form, kind))
        ok(f'{name} imports', done.returncode == 0
           and contents(to_file('point', 'key', 'public', '--key', name, '--format', 'raw')) == expected, done.stderr)

    jwk = {'kty': 'OKP', 'crv': 'Ed25519', 'd': base64.urlsafe_b64encode(seed).decode()}
    imports('libsodium', base64.b64encode(seed + point))
    imports('solana', json.dumps(list(seed + point)))
    imports('version-2', pkcs8(der(0xa0), der(0x81, b'\0', point)))
    imports('ring', pem('PRIVATE KEY', pkcs8(der(0xa1, der(3, b'\0', point)))))
    imports('encrypted-version-2', pem('ENCRYPTED PRIVATE KEY', encrypted(pkcs8(der(0x81, b'\0', point)))))
    imports('no-break-spaces', pem('PRIVATE KEY', pkcs8()).replace(' ', '\xa0').encode())
    imports('set-of-one', json.dumps({'keys': [jwk]}))
    imports('keystore-of-one', keystore(pkcs8()))
    base = b'\4' + b''.join(number.to_bytes(32, 'big') for number in BASE)
    imports('point-and-scalar', base + bytes(31) + b'\1', 'secp256k1', base)
    for title, words, form in (
            ('64 bytes of two keys', 'does not match', seed + seed),
            ('version 2 with another public key', 'does not match', pkcs8(der(0x81, b'\0', seed))),
            ('an array with a large number', '0 to 255', json.dumps([256] * 32)),
            ('a keystore with two keys', 'holds 2 keys', keystore(pkcs8(), pkcs8())),
            ('DER twice', 'several private', pkcs8() * 2),
            ('PEM twice, in base64', 'several private', base64.b64encode(pem('PRIVATE KEY', pkcs8()).encode() * 2)),
            ('PEM with an age identity', 'several private', pem('PRIVATE KEY', pkcs8()) + 'AGE-SECRET-KEY-1'),
            ('a JWK on each line', 'set of JSON Web Keys', (json.dumps(jwk) + '\n') * 2),
            ('a list of public keys', 'several public', read(public('ring')) * 2)):
        refused(title + ' is refused', words, *command('no', form))


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '1')
    key_sets()
    secp256k1()
    key_files()
    library_forms()


play(test, end)
