#!/usr/bin/python3
"""One table of calls, which runs against the module and against SoftHSM2.

Each row has the module's result. If the module refuses what the OASIS text allows or what SoftHSM2 accepts, the row
also quotes the reason from pleiad-pkcs11(7). Every function, and every mechanism that the module lists, must have rows.
"""
import ctypes
import os
import ssl
from collections import namedtuple
from ctypes import byref, c_ulong
from functools import partial

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils

MODULE = os.path.abspath(os.environ['MODULE'])
MANUAL = os.path.abspath(os.path.dirname(__file__) + '/../../../docs/man/pleiad-pkcs11.7')
SOFTHSM = '/usr/lib/softhsm/libsofthsm2.so'

from harness import native_socket as native  # noqa: E402
from harness.agents import must  # noqa: E402
from harness.cryptoki import FUNCTIONS, NUMBERS, Module, Session, mechanism, result, template, words  # noqa: E402
from harness.reference import Agent, Reference, end, ok, path, play, read, skip, write  # noqa: E402

Row = namedtuple('Row', 'name action expected reason', defaults=('OK', None))
INVALID = 'MECHANISM_PARAM_INVALID'
DIGEST = bytes(range(1, 33))
DIGEST_INFO = bytes.fromhex('3031300d060960864801650304020105000420') + DIGEST
PEER = ec.generate_private_key(ec.SECP256R1()).public_key()
POINT = PEER.public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
P256 = bytes.fromhex('06082a8648ce3d030107')
SHARED = {'CLASS': 'CKO_SECRET_KEY', 'KEY_TYPE': 'CKK_GENERIC_SECRET', 'SENSITIVE': False, 'EXTRACTABLE': True}
# For each kind of key, the mechanism that generates it, and the attributes that it needs.
KEYS = {'rsa': ('RSA_PKCS_KEY_PAIR_GEN', {'MODULUS_BITS': 2048}), 'ec': ('EC_KEY_PAIR_GEN', {'EC_PARAMS': P256}),
        'ed': ('EC_EDWARDS_KEY_PAIR_GEN', {'EC_PARAMS': bytes.fromhex('06032b6570')}),
        'x': ('EC_MONTGOMERY_KEY_PAIR_GEN', {'EC_PARAMS': bytes.fromhex('06032b656e')}),
        'ml': ('ML_DSA_KEY_PAIR_GEN', {'PARAMETER_SET': 2}),
        'aes': ('AES_KEY_GEN', {'VALUE_LEN': 32}), 'hmac': ('GENERIC_SECRET_KEY_GEN', {'VALUE_LEN': 32})}


def pss(bits=256, salt=32, mgf=None):
    return words(f'CKM_SHA{bits}', f'CKG_MGF1_SHA{mgf or bits}', salt)


def oaep(mgf='CKG_MGF1_SHA1', source=1, label=b''):
    return words('CKM_SHA_1', mgf, source, label or 0, len(label))


def gcm(iv=b'twelve bytes', tag=128, associated=b''):
    return words(iv, len(iv), 8 * len(iv), associated or 0, len(associated), tag)


def ecdh(point=POINT, kdf='CKD_NULL'):
    return words(kdf, 0, 0, len(point), point)


class Token:
    """A module with one key of each kind, which is generated when a row needs it."""

    def __init__(self, file):
        self.module, self.keys = Module(file), {}
        self.module.call('Initialize', None)
        self.slots = self.module.numbers('GetSlotList', 1)
        self.owners = [Session(self.module, slot) for slot in self.slots[:2 if file == MODULE else 1]]
        self.owners[0].Login(1, b'123456', 6)
        self.mechanisms = {m for s in self.owners for m in self.module.numbers('GetMechanismList', s.slot)}

    def owner(self, kind):
        return self.owners[-1 if kind in ('ed', 'x', 'ml') else 0]

    def session(self, kind='rsa', flags=6):
        return Session(self.module, self.owner(kind).slot, flags)

    def generate(self, kind, parameter=None, needed=None, **more):
        """The public and the private handle, which are the same for a secret key."""
        how, needed = mechanism(KEYS[kind][0], parameter), needed or KEYS[kind][1]
        if 'VALUE_LEN' in needed:
            return (self.owner(kind).number('GenerateKey', how, *template(**needed, **more)),) * 2
        return self.owner(kind).pair(how, {**needed, 'TOKEN': more.get('TOKEN', False)}, more)

    def key(self, kind):
        """Only session keys take any IV, and both sign and derive."""
        if kind not in self.keys:
            more = {'rsa': {'TOKEN': True, 'DECRYPT': True}, 'ec': {'SIGN': True, 'DERIVE': True}, 'aes': {}}
            self.keys[kind] = self.generate(kind, **more.get(kind, {'TOKEN': True}))
        return self.keys[kind]


# ---- Mechanisms ----

def whole(s, name, data):
    return s.output(name, data)


def after_asking(s, name, data):
    """A query for the length and a short buffer both leave the operation active."""
    n = s.number(name, data, len(data), None)
    assert result(partial(s.output, room=1), name, data) == 'BUFFER_TOO_SMALL'
    return s.output(name, data, room=n)


def in_place(s, name, data):
    buffer, n = ctypes.create_string_buffer(data, 8192), c_ulong(8192)
    getattr(s, name)(buffer, len(data), buffer, byref(n))
    return buffer.raw[:n.value]


def in_parts(s, name, data):
    out = b''
    for part in data[:5], b'', data[5:]:
        if name in ('Encrypt', 'Decrypt'):
            out += s.output(name + 'Update', part)
        else:
            getattr(s, name + 'Update')(part, len(part))
    return out + s.output(name + 'Final')


def signs(t, kind, name, parameter=None, data=DIGEST, style=whole):
    s, (public, private) = t.session(kind), t.key(kind)
    s.SignInit(mechanism(name, parameter), private)
    signature = style(s, 'Sign', data)
    s.VerifyInit(mechanism(name, parameter), public)
    if style is in_parts:
        s.VerifyUpdate(data, len(data))
        s.VerifyFinal(signature, len(signature))
    else:
        s.Verify(data, len(data), signature, len(signature))
    return signature


def encrypts(t, kind, name, parameter=None, data=DIGEST, style=whole):
    s, (public, private) = t.session(kind), t.key(kind)
    s.EncryptInit(mechanism(name, parameter), public)
    sealed = style(s, 'Encrypt', data)
    s.DecryptInit(mechanism(name, parameter), private)
    assert style(s, 'Decrypt', sealed) == data


def digests(t, kind, name, parameter=None, data=DIGEST, style=whole):
    s = t.session()
    s.DigestInit(mechanism(name, parameter))
    expected = hashes.Hash(getattr(hashes, name.replace('_', ''))())
    expected.update(data)
    assert style(s, 'Digest', data) == expected.finalize()


def derives(t, kind, name, parameter=None, **more):
    return t.owner(kind).number('DeriveKey', mechanism(name, parameter), t.key(kind)[1], *template(**SHARED | more))


def generates(t, kind, name, parameter=None):
    t.generate(kind, parameter)


# What each mechanism does, with which key, and its parameter if it must have one.
MECHANISMS = [
    *((generates, kind, name, None) for kind, (name, _) in KEYS.items()),
    *((digests, None, name, None) for name in ('SHA_1', 'SHA224', 'SHA256', 'SHA384', 'SHA512')),
    *((signs, 'ec', 'ECDSA' + suffix, None) for suffix in ('', '_SHA256', '_SHA384', '_SHA512')),
    *((signs, 'rsa', prefix + 'RSA_PKCS', None) for prefix in ('', 'SHA256_', 'SHA384_', 'SHA512_')),
    *((signs, 'rsa', f'SHA{bits}_RSA_PKCS_PSS', pss(bits)) for bits in (256, 384, 512)),
    (signs, 'rsa', 'RSA_PKCS_PSS', pss()), (signs, 'ed', 'EDDSA', None), (signs, 'ml', 'ML_DSA', None),
    (signs, 'hmac', 'SHA256_HMAC', None), (signs, 'hmac', 'SHA256_HMAC_GENERAL', words(16)),
    (encrypts, 'rsa', 'RSA_PKCS', None), (encrypts, 'rsa', 'RSA_PKCS_OAEP', oaep()),
    (encrypts, 'aes', 'AES_GCM', gcm()), (derives, 'ec', 'ECDH1_DERIVE', ecdh()),
]


def row(what, use, kind, name, parameter=None, expected='OK', reason=None, **more):
    return Row(f'{name} {use.__name__} {what}', partial(use, kind=kind, name=name, parameter=parameter, **more),
               expected, reason)


def mechanism_rows(use, kind, name, parameter):
    data = {'data': DIGEST_INFO} if name == 'RSA_PKCS' else {}
    case = partial(row, use=use, kind=kind, name=name, **data)
    yield case('plainly', parameter=parameter)
    if parameter:
        yield case('without its parameter', expected=INVALID)
        yield case('with a null parameter', parameter=(0, len(parameter)), expected=INVALID)
        yield case('with a short parameter', parameter=parameter[:-1], expected=INVALID)
    else:
        yield case('with a stray length', parameter=(0, 1 << 31))
        yield case('with a stray pointer', parameter=(8, 0))
        if kind not in ('ed', 'ml') or use is generates:  # those two have optional parameters
            yield case('with an uninitialised parameter', parameter=(8, 1 << 31))
    if use in (signs, encrypts, digests):
        for style in after_asking, in_place, in_parts:
            yield case(style.__name__.replace('_', ' '), parameter=parameter, style=style)
        if use is not signs or name not in ('RSA_PKCS', 'RSA_PKCS_PSS'):
            yield case('with empty input', parameter=parameter, data=b'')


WHOLE_MESSAGE, HASHES = 'a request to a vault must hold', 'The vaults have only these schemes'
PARAMETERS = [
    *(row(f'{n} bytes', signs, 'ec', 'ECDSA', data=b'x' * n) for n in (1, 19, 20, 64, 65, 128, 1000)),
    *(row(f'with a salt of {n}', signs, 'rsa', 'RSA_PKCS_PSS', pss(salt=n)) for n in (0, 20, 222)),
    *(row(f'with a salt of {n}', signs, 'rsa', 'RSA_PKCS_PSS', pss(salt=n), INVALID) for n in (223, 1 << 32)),
    row('a short digest', signs, 'rsa', 'RSA_PKCS_PSS', pss(), 'DATA_LEN_RANGE', data=DIGEST[1:]),
    row('with another hash', signs, 'rsa', 'SHA256_RSA_PKCS_PSS', pss(384), INVALID),
    row('with SHA-224', signs, 'rsa', 'RSA_PKCS_PSS', pss(224), INVALID, HASHES, data=DIGEST[:28]),
    row('with another MGF', signs, 'rsa', 'RSA_PKCS_PSS', pss(mgf=1), INVALID, HASHES),
    row('any bytes', signs, 'rsa', 'RSA_PKCS', None, 'DATA_INVALID', 'signatures over SHA-1 can be forged'),
    row('without a source', encrypts, 'rsa', 'RSA_PKCS_OAEP', oaep(source=0)),
    row('with a label', encrypts, 'rsa', 'RSA_PKCS_OAEP', oaep(label=b'label')),
    row('with a long label', encrypts, 'rsa', 'RSA_PKCS_OAEP', oaep(label=bytes(4097)), INVALID, WHOLE_MESSAGE),
    row('with another MGF', encrypts, 'rsa', 'RSA_PKCS_OAEP', oaep('CKG_MGF1_SHA256'), INVALID, HASHES),
    row('the most', encrypts, 'rsa', 'RSA_PKCS', data=bytes(245)),
    row('too much', encrypts, 'rsa', 'RSA_PKCS', None, 'DATA_LEN_RANGE', data=bytes(246)),
    row('with an empty context', signs, 'ed', 'EDDSA', words(0, 0, 0)),
    row('with a context', signs, 'ed', 'EDDSA', words(0, 1, b'x'), INVALID, HASHES),
    row('a hash', signs, 'ed', 'EDDSA', words(1, 0, 0), INVALID, HASHES),
    row('a long message', signs, 'ed', 'EDDSA', None, 'DATA_LEN_RANGE', WHOLE_MESSAGE, data=bytes(131073)),
    row('with an empty context', signs, 'ml', 'ML_DSA', words(0, 0, 0)),
    row('with a context', signs, 'ml', 'ML_DSA', words(0, b'x', 1), INVALID, HASHES),
    row('a long message', signs, 'hmac', 'SHA256_HMAC', None, 'DATA_LEN_RANGE', WHOLE_MESSAGE, data=bytes(131073)),
    row('with a short tag', signs, 'hmac', 'SHA256_HMAC_GENERAL', words(15), INVALID, 'easier to forge'),
    row('with a short tag', encrypts, 'aes', 'AES_GCM', gcm(tag=96), INVALID, 'easier to forge'),
    *(row(f'with an IV of {n}', encrypts, 'aes', 'AES_GCM', gcm(b'x' * n)) for n in (1, 16, 128)),
    row('with an IV of zeros', encrypts, 'aes', 'AES_GCM', gcm(bytes(12)), INVALID, 'would repeat it'),
    row('with much associated data', encrypts, 'aes', 'AES_GCM', gcm(associated=bytes(4097)), INVALID, WHOLE_MESSAGE),
    row('with a point in DER', derives, 'ec', 'ECDH1_DERIVE', ecdh(b'\4A' + POINT)),
    row('a shorter secret', derives, 'ec', 'ECDH1_DERIVE', ecdh(), VALUE_LEN=16),
    row('with a KDF', derives, 'ec', 'ECDH1_DERIVE', ecdh(kdf=2), INVALID, HASHES),
    row('a sensitive secret', derives, 'ec', 'ECDH1_DERIVE', ecdh(), 'TEMPLATE_INCONSISTENT',
        'returns a shared secret to the application', SENSITIVE=True),
]


def decrypts_into(t, name, parameter):
    """A buffer need only hold the actual plaintext, and the repeated call may bring another ciphertext."""
    s, (public, private), sealed = t.session(), t.key('rsa'), []
    for text in b'first', b'second':
        s.EncryptInit(mechanism(name, parameter), public)
        sealed.append(s.output('Encrypt', text))
    for last, text in zip(sealed, (b'first', b'second')):
        s.DecryptInit(mechanism(name, parameter), private)
        assert result(partial(s.output, room=4), 'Decrypt', sealed[0]) == 'BUFFER_TOO_SMALL'
        assert s.output('Decrypt', last, room=len(text)) == text


# ---- Objects and the other functions ----

STORAGE = 'CLASS TOKEN PRIVATE MODIFIABLE LABEL COPYABLE DESTROYABLE ID START_DATE END_DATE '
KEY = STORAGE + 'KEY_TYPE DERIVE LOCAL KEY_GEN_MECHANISM ALLOWED_MECHANISMS '
PUBLIC = KEY + 'SUBJECT ENCRYPT VERIFY VERIFY_RECOVER WRAP TRUSTED WRAP_TEMPLATE PUBLIC_KEY_INFO '
HIDDEN = KEY + 'SENSITIVE DECRYPT SIGN UNWRAP EXTRACTABLE ALWAYS_SENSITIVE NEVER_EXTRACTABLE WRAP_WITH_TRUSTED ' \
               'UNWRAP_TEMPLATE '
PRIVATE = HIDDEN + 'SUBJECT SIGN_RECOVER ALWAYS_AUTHENTICATE PUBLIC_KEY_INFO '
ATTRIBUTES = [('rsa', 0, PUBLIC + 'MODULUS MODULUS_BITS PUBLIC_EXPONENT'), ('rsa', 1, PRIVATE + 'MODULUS'),
              ('ec', 0, PUBLIC + 'EC_PARAMS EC_POINT'), ('ec', 1, PRIVATE + 'EC_PARAMS'),
              ('aes', 0, HIDDEN + 'ENCRYPT VERIFY WRAP TRUSTED WRAP_TEMPLATE VALUE_LEN')]


def has_attributes(t, kind, half, names):
    for name in names.split():
        t.owner(kind).attribute(t.key(kind)[half], name)


def stores_certificate(t):
    s, der = t.session(), x509.load_pem_x509_certificate(read('some.crt').encode())
    made = s.number('CreateObject', *template(CLASS='CKO_CERTIFICATE', CERTIFICATE_TYPE=0,
                                              SUBJECT=der.subject.public_bytes(),
                                              VALUE=der.public_bytes(serialization.Encoding.DER)))
    for name in (STORAGE + 'CERTIFICATE_TYPE TRUSTED CERTIFICATE_CATEGORY SUBJECT ISSUER SERIAL_NUMBER VALUE URL '
                 'HASH_OF_SUBJECT_PUBLIC_KEY HASH_OF_ISSUER_PUBLIC_KEY JAVA_MIDP_SECURITY_DOMAIN').split():
        s.attribute(made, name)


def names_generator(t):
    for kind in 'rsa', 'hmac':
        assert t.owner(kind).attribute(t.key(kind)[1], 'KEY_GEN_MECHANISM') == words('CKM_' + KEYS[kind][0])


def copies_state(t):
    """With PSS, the state includes the salt's length, which may be 0."""
    first, second, private = t.session(), t.session(), t.key('rsa')[1]
    how = mechanism('SHA256_RSA_PKCS_PSS', pss(salt=0))
    first.SignInit(how, private)
    first.SignUpdate(b'text', 4)
    state = first.output('GetOperationState')
    second.SetOperationState(state, len(state), 0, 0)
    assert second.output('SignFinal') == first.output('SignFinal')


def recovers(t):
    s, signature = t.session(), signs(t, 'rsa', 'RSA_PKCS', data=DIGEST_INFO)
    s.VerifyRecoverInit(mechanism('RSA_PKCS'), t.key('rsa')[0])
    assert after_asking(s, 'VerifyRecover', signature) == DIGEST_INFO


def digests_key(t, key):
    s = t.session()
    s.DigestInit(mechanism('SHA256'))
    s.DigestKey(key)


def logs_in(t, user):
    t.owners[0].Logout()
    try:
        t.owners[0].Login(user, b'123456', 6)
    finally:
        result(t.owners[0].Login, 1, b'123456', 6)


def initialises(t, *members):
    result(t.module.call, 'Finalize', None)
    t.module.call('Initialize', words(*members))


def new(**attributes):
    return lambda t: t.generate('ec', **attributes)


def changes(**attributes):
    return lambda t: t.owners[0].SetAttributeValue(t.generate('ec', SIGN=True)[1], *template(**attributes))


def space():
    return ctypes.create_string_buffer(1024)


LACKS, TYPES, FIXED = 'FUNCTION_NOT_SUPPORTED', 'The vaults have only these types', 'fixed when a key is created'
LOCK = ctypes.CFUNCTYPE(c_ulong, ctypes.c_void_p)(lambda mutex: 0)
HANDSHAKE = {'TOKEN': True, 'DERIVE': True, 'SIGN': True, 'UNWRAP': True, 'ID': b'sixteen bytes ..'}
CALLS = [
    *(Row(f'{name} into an exact buffer', partial(decrypts_into, name=name, parameter=parameter))
      for name, parameter in (('RSA_PKCS', None), ('RSA_PKCS_OAEP', oaep()))),
    *(Row(f'the attributes of {kind} key {half}', partial(has_attributes, kind=kind, half=half, names=names))
      for kind, half, names in ATTRIBUTES),
    Row('the attributes of a certificate', stores_certificate),
    Row('the mechanism that generated a key', names_generator),
    Row('a template with that mechanism', new(KEY_GEN_MECHANISM=1), 'ATTRIBUTE_READ_ONLY'),
    Row("a handshake's token key", new(**HANDSHAKE), 'TEMPLATE_INCONSISTENT', 'never destroys it'),
    Row('the same for X25519', lambda t: t.generate('x', **HANDSHAKE), 'TEMPLATE_INCONSISTENT', 'never destroys it'),
    *(Row(f'the same with another {name}', new(**HANDSHAKE | {name: value})) for name, value in
      (('LABEL', b'kept'), ('ID', b'1'), ('UNWRAP', False), ('TOKEN', False))),
    Row('the same without DERIVE', new(**HANDSHAKE | {'DERIVE': False, 'ID': b'16 further bytes'})),
    Row('a key with a date', new(END_DATE=b'20400101'), 'ATTRIBUTE_VALUE_INVALID', 'would not enforce'),
    Row('a key that needs a PIN', new(ALWAYS_AUTHENTICATE=True), 'ATTRIBUTE_VALUE_INVALID', 'would not enforce'),
    Row('a key with a long label', new(LABEL=bytes(1025)), 'ATTRIBUTE_VALUE_INVALID', WHOLE_MESSAGE),
    Row('AES-128', lambda t: t.generate('aes', needed={'VALUE_LEN': 16}), 'ATTRIBUTE_VALUE_INVALID', TYPES),
    Row('RSA-1024', lambda t: t.generate('rsa', needed={'MODULUS_BITS': 1024}), 'KEY_SIZE_RANGE', TYPES),
    Row('the exponent 3', lambda t: t.generate('rsa', needed={'MODULUS_BITS': 2048, 'PUBLIC_EXPONENT': b'\3'}),
        'ATTRIBUTE_VALUE_INVALID', TYPES),
    Row('P-521', lambda t: t.generate('ec', needed={'EC_PARAMS': bytes.fromhex('06052b81040023')}),
        'CURVE_NOT_SUPPORTED', TYPES),
    Row('a data object', lambda t: t.session().number('CreateObject', *template(CLASS='CKO_DATA')),
        'ATTRIBUTE_VALUE_INVALID', 'has no place for a data object'),
    Row('a new label', changes(LABEL=b'new')),
    Row('an empty change', changes()),
    Row('a new restriction', changes(SIGN=False), 'ATTRIBUTE_READ_ONLY', FIXED),
    Row('a copy of a session key', lambda t: t.session().number('CopyObject', t.key('aes')[0], *template())),
    Row('a copy of a private key', lambda t: t.session().number('CopyObject', t.key('rsa')[1], *template()),
        'ACTION_PROHIBITED', 'has no place for'),
    Row('a session key in a read-only session', lambda t: t.session(flags=4).DestroyObject(t.generate('aes')[0])),
    Row('a token key in one', lambda t: t.session(flags=4).DestroyObject(t.key('rsa')[1]), 'SESSION_READ_ONLY'),
    Row("an object's size", lambda t: t.session().number('GetObjectSize', t.key('rsa')[0])),
    Row('no attributes', lambda t: t.session().GetAttributeValue(t.key('rsa')[0], None, 0)),
    Row('an empty search', lambda t: t.session().FindObjectsInit(None, 0)),
    Row('a search for what no object has', lambda t: t.session().find(APPLICATION=b'x')),
    Row('a saved state', copies_state),
    Row('recovery', recovers),
    Row('the digest of a shared secret', lambda t: digests_key(t, derives(t, 'ec', 'ECDH1_DERIVE', ecdh()))),
    Row('the digest of a key', lambda t: digests_key(t, t.key('hmac')[0]), 'KEY_INDIGESTIBLE', 'cannot read a key'),
    Row('no random bytes', lambda t: t.session().GenerateRandom(None, 0)),
    Row('a seed', lambda t: t.session().SeedRandom(b'seed', 4), 'RANDOM_SEED_NOT_SUPPORTED', 'kernel seeds itself'),
    Row('C_GetInfo', lambda t: t.module.call('GetInfo', space())),
    Row('C_GetFunctionList', lambda t: t.module.call('GetFunctionList', space())),
    Row('C_GetSessionInfo', lambda t: t.session().GetSessionInfo(space())),
    *(Row('C_' + name, lambda t, name=name: t.module.call(name, t.slots[0], space()))
      for name in ('GetSlotInfo', 'GetTokenInfo')),
    Row('C_GetMechanismInfo', lambda t: t.module.call('GetMechanismInfo', t.slots[0], NUMBERS['CKM_ECDSA'], space())),
    Row('a short list', lambda t: t.module.number('GetMechanismList', t.slots[0], space()), 'BUFFER_TOO_SMALL'),
    Row('a parallel session', lambda t: t.session(flags=2), 'SESSION_PARALLEL_NOT_SUPPORTED'),
    *(Row('C_' + name, lambda t, name=name: getattr(t.session(), name)(), 'FUNCTION_NOT_PARALLEL')
      for name in ('GetFunctionStatus', 'CancelFunction')),
    *(Row('C_' + name, lambda t, name=name: getattr(t.session(), name)(*[None] * 7), LACKS, reason)
      for names, reason in (('InitToken InitPIN SetPIN', 'no PIN to manage'),
                            ('WrapKey UnwrapKey', 'cannot read a key'), ('SignRecoverInit SignRecover', HASHES),
                            ('DigestEncryptUpdate DecryptDigestUpdate SignEncryptUpdate DecryptVerifyUpdate',
                             'makes them optional')) for name in names.split()),
    Row('a slot event', lambda t: t.module.call('WaitForSlotEvent', 1, space(), None), LACKS, 'makes them optional'),
    Row("the officer's login", lambda t: logs_in(t, 0), 'USER_TYPE_INVALID', 'no PIN to manage'),
    Row('C_CloseSession', lambda t: t.session().CloseSession()),
    # These end all sessions.
    Row('C_CloseAllSessions', lambda t: t.module.call('CloseAllSessions', t.slots[0])),
    Row("the system's locks", lambda t: initialises(t, 0, 0, 0, 0, 2, 0)),
    Row('a reserved pointer', lambda t: initialises(t, 0, 0, 0, 0, 0, 8), 'ARGUMENTS_BAD'),
    Row("the application's locks", lambda t: initialises(t, *[ctypes.cast(LOCK, ctypes.c_void_p).value] * 4, 0, 0),
        'CANT_LOCK', 'waits on condition variables'),
]
TABLE = [*(r for m in MECHANISMS for r in mechanism_rows(*m)), *PARAMETERS, *CALLS]


def open_softhsm():
    if not os.path.exists(SOFTHSM):
        return skip('the comparison with SoftHSM2', 'SoftHSM2 is not installed')
    os.mkdir('tokens')
    os.environ['SOFTHSM2_CONF'] = path(write('softhsm2.conf', f'directories.tokendir = {path("tokens")}\n'))
    must('softhsm2-util', '--init-token', '--free', '--label', 'peer', '--pin', '123456', '--so-pin', '654321')
    return Token(SOFTHSM)


def outcome(r, token):
    try:
        return result(r.action, token)
    except AssertionError as e:
        return f'a wrong result {e}'


def compare(ours, theirs):
    manual = ' '.join(read(MANUAL).split())
    has_ml_dsa = ssl.OPENSSL_VERSION_INFO >= (3, 5)
    if not has_ml_dsa:
        skip('the rows of ML-DSA', 'OpenSSL is older than 3.5')
    for r in (r for r in TABLE if has_ml_dsa or not r.name.startswith('ML_DSA')):
        got, other = outcome(r, ours), outcome(r, theirs) if theirs else 'absent'
        explained = r.reason in manual if r.reason else got == 'OK' or other != 'OK'
        ok(f'{r.name}: {r.expected}' + (f' (SoftHSM2: {other})' if other != got else ''),
           got == r.expected and explained, got, r.reason)
    if theirs:
        result(theirs.module.call, 'Finalize', None)  # or it would call LOCK after Python has ended
    ok('every function has a row', ours.module.called == set(FUNCTIONS), set(FUNCTIONS) - ours.module.called)
    ok('every mechanism has rows', ours.mechanisms == {NUMBERS['CKM_' + m[2]] for m in MECHANISMS})


# ---- Results that another library checks ----

def salts(s, what, public, private):
    key = rsa.RSAPublicNumbers(65537, int.from_bytes(s.attribute(public, 'MODULUS'), 'big')).public_key()
    for algorithm in hashes.SHA256(), hashes.SHA384(), hashes.SHA512():
        n, verdicts = algorithm.digest_size, []
        lengths = 0, 1, n - 1, n, n + 1, key.key_size // 8 - n - 2
        how = {salt: mechanism(f'SHA{8 * n}_RSA_PKCS_PSS', pss(8 * n, salt)) for salt in lengths}
        for salt in lengths:
            s.SignInit(how[salt], private)
            signature = s.output('Sign', b'text')
            key.verify(signature, b'text', padding.PSS(padding.MGF1(algorithm), salt), algorithm)
            for demanded in lengths:
                s.VerifyInit(how[demanded], public)
                verdicts.append(result(s.Verify, b'text', 4, signature, len(signature)))
        ok(f'a {what} key signs with any salt and {algorithm.name}, and verifies only the length that is asked for',
           verdicts == ['OK' if a == b else 'SIGNATURE_INVALID' for a in lengths for b in lengths], verdicts)


def truncation(t):
    key = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(),
                                                       t.owners[0].attribute(t.key('ec')[0], 'EC_POINT')[2:])
    for data in b'short', bytes(range(1, 200)):
        raw = signs(t, 'ec', 'ECDSA', data=data)
        der = utils.encode_dss_signature(int.from_bytes(raw[:32], 'big'), int.from_bytes(raw[32:], 'big'))
        key.verify(der, data[:32].rjust(32, b'\0'), ec.ECDSA(utils.Prehashed(hashes.SHA256())))


def agent_checks_salts(agent):
    pss_sha256, pkcs1_sha256 = 0x71, 0x41  # with the flag for a digest
    statuses = [agent.native(native.SIGN_SALTED, 'joint', data, flags=flags)[0] for data, flags in (
        (b'\0\0\0\xde' + DIGEST, pss_sha256), (b'\0\0\0\xdf' + DIGEST, pss_sha256),
        (b'\0\0\0\0' + DIGEST, pkcs1_sha256), (b'\0', pss_sha256))]
    ok('the agent refuses a salt that does not fit its scheme', statuses == [native.OK] + [native.INVALID] * 3,
       statuses)


def test():
    team = Reference()
    team.does('agent1', 'key', 'create', '--type', 'rsa2048', '--name', 'joint', '--threshold', '2')
    agent = Agent('run', '--dir', team.folder('agent1'))
    os.environ['PLEIAD_AGENT'] = agent.env['PLEIAD_AGENT']
    must('openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-keyout', 'some.key', '-subj', '/CN=x', '-out',
         'some.crt')
    ours = Token(MODULE)
    s = ours.session()
    salts(s, 'whole', *ours.key('rsa'))
    salts(s, 'session', *ours.generate('rsa'))
    salts(s, 'threshold', *(s.find(CLASS=kind, LABEL=b'joint') for kind in ('CKO_PUBLIC_KEY', 'CKO_PRIVATE_KEY')))
    agent_checks_salts(agent)
    ok('ECDSA pads a short digest, and truncates a long one', result(truncation, ours) == 'OK')
    compare(ours, open_softhsm())


play(test, end)
