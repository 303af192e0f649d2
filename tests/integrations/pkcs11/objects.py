#!/usr/bin/python3
"""Labels, session objects, imports and restricting attributes, through PyKCS11. python3-cryptography checks results."""
import json
import os

import PyKCS11 as P
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from harness import native_socket as native
from harness.reference import HOME, Agent, Reference, b64, end, ok, play, read
from harness.transit_api import verifies

MODULE = os.path.abspath(os.environ['MODULE'])
P256, ED25519 = bytes.fromhex('06082a8648ce3d030107'), bytes.fromhex('06032b6570')
TOKEN = (P.CKA_TOKEN, True)
RSA_KEY = rsa.generate_private_key(65537, 2048)
OAEP = P.RSAOAEPMechanism(P.CKM_SHA256, P.CKG_MGF1_SHA256)
KEYS = HOME + '/agent1/keys'
library = P.PyKCS11Lib()


def start_agent(team):
    return Agent('run', '--dir', team.folder('agent1'))


def session(slot=0, flags=P.CKF_RW_SESSION):
    return library.openSession(slot, flags)


def error(call, *args):
    """The name of the call's return value."""
    try:
        call(*args)
    except P.PyKCS11Error as e:
        return {**P.CKR, 0x1b: 'CKR_ACTION_PROHIBITED'}[e.value]
    return 'CKR_OK'


def pair(s, *private, public=()):
    return s.generateKeyPair([(P.CKA_EC_PARAMS, P256), *public], list(private), P.MechanismECGENERATEKEYPAIR)


def get(s, key, *types):
    return s.getAttributeValue(key, list(types))


def find(s, label, kind=P.CKO_PRIVATE_KEY):
    return s.findObjects([(P.CKA_CLASS, kind), (P.CKA_LABEL, label)])


def names():
    return {file[:-len('.key')] for file in os.listdir(KEYS) if file.endswith('.key')}


def big(number):
    return number.to_bytes((number.bit_length() + 7) // 8, 'big')


def public_key(s, key):
    point = bytes(get(s, key, P.CKA_EC_POINT)[0])[2:]
    return ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), point)


def signs(s, private, public):
    raw = bytes(s.sign(private, b'text', P.Mechanism(P.CKM_ECDSA_SHA256)))
    der = utils.encode_dss_signature(int.from_bytes(raw[:32], 'big'), int.from_bytes(raw[32:], 'big'))
    return verifies(public, der, b'text', ec.ECDSA(hashes.SHA256()))


def import_rsa(s, *more):
    n = RSA_KEY.private_numbers()
    numbers = {P.CKA_MODULUS: n.public_numbers.n, P.CKA_PUBLIC_EXPONENT: 65537, P.CKA_PRIVATE_EXPONENT: n.d,
               P.CKA_PRIME_1: n.p, P.CKA_PRIME_2: n.q}
    return s.createObject([(P.CKA_CLASS, P.CKO_PRIVATE_KEY), (P.CKA_KEY_TYPE, P.CKK_RSA),
                           *((kind, big(value)) for kind, value in numbers.items()), *more])


def labels(s, agent):
    for label in 'Root CA', '../up', 'a\nb', 'Schlüssel', '☃', 'x' * 1024:
        public, private = pair(s, TOKEN, (P.CKA_LABEL, label))
        found = find(s, label)
        ok(f'a key has the label {label[:12]!a}', len(found) == 1 and signs(s, found[0], public_key(s, public)))
    ok('its name follows the label', any(name.startswith('Root-CA-') for name in names()), names())
    ok('a longer label is refused', error(pair, s, TOKEN, (P.CKA_LABEL, 'x' * 1025)) == 'CKR_ATTRIBUTE_VALUE_INVALID')
    twins = [pair(s, TOKEN, (P.CKA_LABEL, 'twice'), (P.CKA_ID, [n]))[0] for n in (1, 2)]
    ok('two keys have one label', sorted(get(s, key, P.CKA_ID)[0] for key in find(s, 'twice')) == [(1,), (2,)]
       and get(s, twins[0], P.CKA_EC_POINT) != get(s, twins[1], P.CKA_EC_POINT))
    pair(s, TOKEN, (P.CKA_LABEL, 'secret half'), (P.CKA_SUBJECT, b'0\0'), public=[(P.CKA_LABEL, 'open half')])
    ok('a public key keeps its own label', len(find(s, 'open half', P.CKO_PUBLIC_KEY)) == 1
       and not find(s, 'open half') and bytes(get(s, find(s, 'secret half')[0], P.CKA_SUBJECT)[0]) == b'0\0')


def origins(s, team):
    past = P.CKA_LOCAL, P.CKA_ALWAYS_SENSITIVE, P.CKA_NEVER_EXTRACTABLE
    team.does('agent1', 'key', 'create', '--type', 'p256', '--name', 'replicated', '--replicas', '2')
    for what, key, expected in (('generated', pair(s, TOKEN)[1], [True, True, True]),
                                ('replicated', find(s, 'replicated')[0], [True, True, True]),
                                ('extractable', pair(s, TOKEN, (P.CKA_EXTRACTABLE, True))[1], [True, True, False]),
                                ('imported', import_rsa(s, TOKEN), [False, False, False]),
                                ('session', pair(s)[1], [False, False, False])):
        ok(f'the past of a key: {what}', get(s, key, *past) == expected, get(s, key, *past))


def imports(s):
    key = import_rsa(s, TOKEN, (P.CKA_DECRYPT, True), (P.CKA_LABEL, 'imported'))
    ok('an imported RSA key signs', bytes(s.sign(key, b'text', P.Mechanism(P.CKM_SHA256_RSA_PKCS)))
       == RSA_KEY.sign(b'text', padding.PKCS1v15(), hashes.SHA256()))
    for text in b'', b'text', bytes(245):
        ok(f'and decrypts {len(text)} bytes with PKCS#1 v1.5',
           bytes(s.decrypt(key, RSA_KEY.public_key().encrypt(text, padding.PKCS1v15()))) == text)
    ok('a wrong padding is no error', bytes(s.decrypt(key, b'\1' * 256)) == bytes(s.decrypt(key, b'\1' * 256)))
    ok('a wrong length is one', error(s.decrypt, key, bytes(255)) == 'CKR_ENCRYPTED_DATA_LEN_RANGE')
    short = ec.derive_private_key(1 << 200, ec.SECP256R1())
    curve = [(P.CKA_CLASS, P.CKO_PRIVATE_KEY), (P.CKA_KEY_TYPE, P.CKK_EC), (P.CKA_EC_PARAMS, P256), TOKEN]
    ok('an EC key without its leading zeros signs',
       signs(s, s.createObject([*curve, (P.CKA_VALUE, big(1 << 200))]), short.public_key()))
    before = names()
    ok('invalid keys are refused',
       [error(s.createObject, [*curve, (P.CKA_VALUE, value)]) for value in (bytes(32), b'\xff' * 32, b'\1' * 33)]
       == ['CKR_ATTRIBUTE_VALUE_INVALID'] * 3 and error(s.createObject, curve) == 'CKR_TEMPLATE_INCOMPLETE'
       and names() == before)
    second, seed = session(1), os.urandom(32)
    key = second.createObject([(P.CKA_CLASS, P.CKO_PRIVATE_KEY), (P.CKA_KEY_TYPE, 0x40), (P.CKA_EC_PARAMS, ED25519),
                               (P.CKA_VALUE, seed), TOKEN])
    ok('an Ed25519 key signs', bytes(second.sign(key, b'text', P.Mechanism(0x1057)))
       == ed25519.Ed25519PrivateKey.from_private_bytes(seed).sign(b'text'))


def restrictions(s, agent, team):
    key = import_rsa(s, TOKEN, (P.CKA_LABEL, 'decrypts'), (P.CKA_SIGN, False))
    for where, handle in ('its first handle', key), ('a search', find(s, 'decrypts')[0]):
        ok(f'CKA_SIGN false holds for {where}', get(s, handle, P.CKA_SIGN, P.CKA_DECRYPT) == [False, True]
           and error(s.sign, handle, b'x', P.Mechanism(P.CKM_SHA256_RSA_PKCS)) == 'CKR_KEY_FUNCTION_NOT_PERMITTED')
    ok('and for Transit', agent.put('sign/decrypts', input=b64(b'x'))[0] == 403
       and agent.put('sign/imported', input=b64(b'x'))[0] == 200)
    ok('and cannot be lifted', error(s.setAttributeValue, key, [(P.CKA_SIGN, True)]) == 'CKR_ATTRIBUTE_READ_ONLY')
    ok('the file has the restriction',
       json.loads(read(KEYS + '/decrypts.labels')) == {'labels2': ['decrypts'], 'forbidden': ['sign']})
    key = import_rsa(s, TOKEN, (P.CKA_LABEL, 'signs'), (P.CKA_DECRYPT, False))
    ok('CKA_DECRYPT false holds', error(s.decrypt, key, bytes(256), OAEP) == 'CKR_KEY_FUNCTION_NOT_PERMITTED'
       and 'unwrap_pkcs1' not in team.does('ann', 'policy', 'render', '--key', 'signs'))
    only = (P.CKA_ALLOWED_MECHANISMS, P.CKM_ECDSA_SHA256.to_bytes(8, 'little'))
    public, private = pair(s, TOKEN, (P.CKA_LABEL, 'narrow'), only, public=[(P.CKA_VERIFY, False)])
    ok('CKA_ALLOWED_MECHANISMS holds', signs(s, find(s, 'narrow')[0], public_key(s, public))
       and error(s.sign, private, bytes(32), P.Mechanism(P.CKM_ECDSA)) == 'CKR_MECHANISM_INVALID'
       and agent.put('sign/narrow', input=b64(b'x'))[0] == 403)
    ok('CKA_VERIFY false holds', error(s.verify, public, b'x', bytes(64), P.Mechanism(P.CKM_ECDSA_SHA256))
       == 'CKR_KEY_FUNCTION_NOT_PERMITTED')
    for kind, more in ('token', [TOKEN]), ('session', []):
        key = pair(s, *more, (P.CKA_LABEL, 'fixed'), (P.CKA_MODIFIABLE, False), (P.CKA_DESTROYABLE, b'\0'))[1]
        ok(f'a {kind} key can be neither modifiable nor destroyable',
           error(s.setAttributeValue, key, [(P.CKA_LABEL, 'other')]) == error(s.destroyObject, key)
           == 'CKR_ACTION_PROHIBITED')
    key = native.entries(agent.native(*native.listing('decrypts'))[2])
    ok('the agent enforces them too', 'decrypts' in key
       and agent.native(native.SIGN, 'decrypts', b'x')[0] == native.DENIED)
    before = names()
    for attribute, expected in (((P.CKA_ALWAYS_AUTHENTICATE, True), 'CKR_ATTRIBUTE_VALUE_INVALID'),
                                ((P.CKA_WRAP_WITH_TRUSTED, True), 'CKR_ATTRIBUTE_VALUE_INVALID'),
                                ((P.CKA_END_DATE, b'20300101'), 'CKR_ATTRIBUTE_VALUE_INVALID'),
                                ((P.CKA_START_DATE, b'20300101'), 'CKR_ATTRIBUTE_VALUE_INVALID'),
                                ((P.CKA_LOCAL, True), 'CKR_ATTRIBUTE_READ_ONLY'),
                                ((P.CKA_ALWAYS_SENSITIVE, True), 'CKR_ATTRIBUTE_READ_ONLY'),
                                ((P.CKA_TOKEN, False), 'CKR_TEMPLATE_INCONSISTENT'),
                                ((P.CKA_NEVER_EXTRACTABLE, True), 'CKR_ATTRIBUTE_READ_ONLY'),
                                ((0x80001234, b'\1'), 'CKR_ATTRIBUTE_TYPE_INVALID')):
        ok(f'attribute {attribute[0]:#x} is refused', error(pair, s, TOKEN, attribute) == expected
           and names() == before)


def single_restrictions(s):
    """Each attribute reaches the agent as its own restriction, and the module refuses nothing else for it."""
    for word, attribute in (('encrypt', (P.CKA_ENCRYPT, False)), ('decrypt', (P.CKA_DECRYPT, False)),
                            ('modify', (P.CKA_MODIFIABLE, False)), ('copy', (P.CKA_COPYABLE, b'\0')),
                            ('destroy', (P.CKA_DESTROYABLE, b'\0'))):
        s.generateKey([TOKEN, (P.CKA_LABEL, word), attribute])
        ok(f'a token key forbids only to {word}', json.loads(read(f'{KEYS}/{word}.labels'))['forbidden'] == [word])
        key, gcm = s.generateKey([attribute]), P.AES_GCM_Mechanism(bytes(12), b'head', 128)
        errors = {'encrypt': error(s.encrypt, key, b'text', gcm), 'decrypt': error(s.decrypt, key, bytes(20), gcm),
                  'modify': error(s.setAttributeValue, key, [(P.CKA_LABEL, 'other')]),
                  'destroy': error(s.destroyObject, key)}
        ok('and so does a session key', {use for use, name in errors.items() if name in (
            'CKR_KEY_FUNCTION_NOT_PERMITTED', 'CKR_ACTION_PROHIBITED')} == {word} - {'copy'}, errors)
    public, private = pair(s, TOKEN, (P.CKA_LABEL, 'lasting'), public=[(P.CKA_EXTRACTABLE, True)])
    ok("the public key's template makes no private key extractable", get(s, private, P.CKA_EXTRACTABLE) == [False])
    s.destroyObject(public)
    ok("neither a read-only session nor the public key's destruction deletes a key",
       error(session(flags=0).destroyObject, private) == 'CKR_SESSION_READ_ONLY' and 'lasting' in names())


def session_objects(s, agent, team):
    before, owner = names(), session(flags=0)
    public, private = pair(owner, (P.CKA_LABEL, 'brief'))
    ok('a read-only session generates a key that another one uses',
       get(s, private, P.CKA_TOKEN) == [False] and signs(s, find(s, 'brief')[0], public_key(s, public)))
    ok('the other token does not have it', not find(session(1), 'brief'))
    peer = ec.generate_private_key(ec.SECP256R1())
    point = peer.public_key().public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
    verifier = s.createObject([(P.CKA_CLASS, P.CKO_PUBLIC_KEY), (P.CKA_KEY_TYPE, P.CKK_EC), (P.CKA_EC_PARAMS, P256),
                               (P.CKA_EC_POINT, b'\x04\x41' + point)])
    signature = b''.join(n.to_bytes(32, 'big')
                         for n in utils.decode_dss_signature(peer.sign(b'text', ec.ECDSA(hashes.SHA256()))))
    ok("somebody else's public key verifies",
       [s.verify(verifier, text, signature, P.Mechanism(P.CKM_ECDSA_SHA256)) for text in (b'text', b'other')]
       == [True, False])
    value, iv = os.urandom(32), os.urandom(12)
    aes = s.createObject([(P.CKA_CLASS, P.CKO_SECRET_KEY), (P.CKA_KEY_TYPE, P.CKK_AES), (P.CKA_VALUE, value),
                          (P.CKA_ENCRYPT, True), (P.CKA_DECRYPT, True)])
    gcm, sealed = P.AES_GCM_Mechanism(iv, b'head', 128), AESGCM(value).encrypt(iv, b'text', b'head')
    ok('an AES key encrypts and decrypts', bytes(s.encrypt(aes, b'text', gcm)) == sealed
       and bytes(s.decrypt(aes, sealed, gcm)) == b'text'
       and error(s.decrypt, aes, sealed[::-1], gcm) == 'CKR_ENCRYPTED_DATA_INVALID')
    ok('an RSA key decrypts',
       bytes(s.decrypt(import_rsa(s), RSA_KEY.public_key().encrypt(b'text', padding.PKCS1v15()))) == b'text')
    owner.closeSession()
    ok('objects end with their session, and no vault had them', not find(s, 'brief') and names() == before
       and error(s.sign, private, b'x', P.Mechanism(P.CKM_ECDSA_SHA256)) == 'CKR_KEY_HANDLE_INVALID')
    agent.stop()
    start_agent(team)
    ok('and with the agent', error(s.encrypt, aes, b'text', gcm) == 'CKR_KEY_HANDLE_INVALID')


def test():
    team = Reference()
    team.does('ann', 'team', 'set', '--threshold', '1', *team.quorum())  # Only a whole key signs deterministically.
    agent = start_agent(team)
    os.environ['PLEIAD_AGENT'] = agent.env['PLEIAD_AGENT']
    library.load(MODULE)
    s = session()
    labels(s, agent)
    origins(s, team)
    imports(s)
    restrictions(s, agent, team)
    single_restrictions(s)
    session_objects(s, agent, team)


play(test, end)
