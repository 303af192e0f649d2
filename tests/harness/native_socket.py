"""The messages of the agent's socket for the PKCS#11 module, written from its header."""
import struct

from harness.agents import take_vec

LIST, CREATE, SIGN, VERIFY, ENCRYPT, DECRYPT, MAC, MAC_VERIFY, CERTIFICATES, STORE, PING, SET, DELETE = range(1, 14)
OK, INVALID, UNSUPPORTED, TOO_LARGE, NO_KEY, EXISTS, DENIED, MISMATCH, UNAVAILABLE = range(9)
P256, AES, DIGEST, CERTIFIED = b'\2', b'\4', 1, 4
BY_LABEL, BY_ID, SET_LABEL, CALLER_IV, DETAILED = b'\2', b'\3', b'\2', 4, 8
CREATE_OBJECT, SIGN_SALTED, COMPLETE = 15, 17, 32


def entries(data):
    found = {}
    while data:
        kind, flags, version = struct.unpack_from('>BBI', data)
        name, data = take_vec(data[6:])
        key_id, data = take_vec(data)
        point, data = take_vec(data)
        found[name.decode()] = {'type': kind, 'flags': flags, 'version': version, 'id': key_id, 'point': point}
        for field in ('label', 'certificate_label', 'identity') if flags & DETAILED else ():
            found[name.decode()][field], data = take_vec(data)
    return found
