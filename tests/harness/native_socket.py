"""The messages of the agent's socket for the PKCS#11 module, written from its header."""
import struct

from harness.agents import take_vec, vec

LIST = 1
SIGN, VERIFY, ENCRYPT, DECRYPT, MAC, MAC_VERIFY, CERTIFICATES, STORE, PING, SET, DELETE = range(3, 14)
OK, INVALID, UNSUPPORTED, TOO_LARGE, NO_KEY, EXISTS, DENIED, MISMATCH, UNAVAILABLE = range(9)
P256, AES, DIGEST, CERTIFIED = b'\2', b'\4', 1, 4
ANY, BY_LABEL, BY_ID, SET_LABEL, CALLER_IV, DETAILED = b'\1', b'\2', b'\3', b'\2', 4, 8
CREATE_OBJECT, SIGN_SALTED, COMPLETE = 15, 17, 32
ALL_TYPES = 255


def listing(name='', search=ANY):
    """The arguments of Agent.native() for a listing."""
    return LIST, name, search, b'\1', 0, ALL_TYPES


def creation(label, kind, key_id=b''):
    """The same for generating a key."""
    fields = b'', key_id, b'', label.encode(), b'', b''
    key = struct.pack('>cBI', kind, DETAILED | COMPLETE, 0) + b''.join(map(vec, fields)) + b'\0' + vec(b'') * 4
    return CREATE_OBJECT, '', key


def entries(data):
    """The keys of a response by their names, each with its first label."""
    found = {}
    while data:
        key = dict(zip(('type', 'flags', 'version'), struct.unpack_from('>BBI', data)))
        data = data[6:]
        for field in 'name', 'id', 'point', 'label', 'certificate_label', 'identity':
            key[field], data = take_vec(data)
        key['restrictions'], data = data[0], data[1:]
        for field in 'mechanisms', 'public_label', 'subject', 'sealed':
            key[field], data = take_vec(data)
        found.setdefault(key['name'].decode(), key)
    return found
