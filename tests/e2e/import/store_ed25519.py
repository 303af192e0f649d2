"""Stores an Ed25519 seed in a SoftHSM2 token as a key that is not sensitive, which pkcs11-tool cannot do.

    store_ed25519.py MODULE SLOT PIN LABEL < SEED
"""
import ctypes
import sys
from ctypes import byref, c_char_p, c_ulong

CLASS, TOKEN, LABEL, VALUE, KEY_TYPE, SENSITIVE, EXTRACTABLE, EC_PARAMS = 0, 1, 3, 0x11, 0x100, 0x103, 0x162, 0x180
PRIVATE_KEY, EC_EDWARDS, SERIAL_READ_WRITE, USER = 3, 0x40, 6, 1


class Attribute(ctypes.Structure):
    _fields_ = [('type', c_ulong), ('value', c_char_p), ('length', c_ulong)]


module, slot, pin, label = sys.argv[1:]
values = {CLASS: bytes(c_ulong(PRIVATE_KEY)), KEY_TYPE: bytes(c_ulong(EC_EDWARDS)), TOKEN: b'\1', SENSITIVE: b'\0',
          EXTRACTABLE: b'\1', LABEL: label.encode(), EC_PARAMS: bytes.fromhex('06032b6570'),
          VALUE: sys.stdin.buffer.read()}
template = (Attribute * len(values))(*(Attribute(kind, value, len(value)) for kind, value in values.items()))
token, session, key = ctypes.CDLL(module), c_ulong(), c_ulong()
sys.exit(token.C_Initialize(None)
         or token.C_OpenSession(c_ulong(int(slot)), c_ulong(SERIAL_READ_WRITE), None, None, byref(session))
         or token.C_Login(session, c_ulong(USER), pin.encode(), c_ulong(len(pin)))
         or token.C_CreateObject(session, template, c_ulong(len(values)), byref(key))
         or token.C_Finalize(None))
