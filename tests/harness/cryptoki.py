"""Calls a PKCS#11 module without a binding's own checks, so that a test can pass any pointer and any length."""
import contextlib
import ctypes
import re
import struct
from ctypes import byref, c_ulong, c_void_p

from harness.agents import must, read
from harness.key_commands import MODULE

HEADER = read(must('pkg-config', '--variable=includedir', 'p11-kit-1').strip() + '/p11-kit-1/p11-kit/pkcs11.h')
FUNCTIONS = re.findall(r'CK_C_\w+ (C_\w+);', HEADER.partition('struct ck_function_list\n{')[2].partition('};')[0])
NUMBERS = {name: int(value, 0)
           for name, value in re.findall(r'#define (CK\w+)\s+\(?(0x[0-9a-fA-F]+|\d+)U?L?\)?\n', HEADER)}
NUMBERS.update(CKM_ML_DSA_KEY_PAIR_GEN=0x1c, CKM_ML_DSA=0x1d, CKM_EC_MONTGOMERY_KEY_PAIR_GEN=0x1056,
               CKA_PARAMETER_SET=0x61d, CKA_WRAP_TEMPLATE=0x40000211, CKA_UNWRAP_TEMPLATE=0x40000212,
               CKA_ALLOWED_MECHANISMS=0x40000600)
RESULTS = {value: name[len('CKR_'):] for name, value in NUMBERS.items() if name.startswith('CKR_')}
buffers = []  # what the structures point to


class Refused(Exception):
    """Its argument is the name of a return value."""


def address(data):
    buffers.append(ctypes.create_string_buffer(data, len(data) + 1))
    return ctypes.addressof(buffers[-1])


def words(*values):
    """A structure of numbers, of constants given by name, and of pointers to bytes."""
    numbers = [address(v) if isinstance(v, bytes) else NUMBERS[v] if isinstance(v, str) else v for v in values]
    return struct.pack(f'{len(numbers)}L', *numbers)


def mechanism(name, parameter=None):
    """`parameter` is its bytes, or a pointer and a length."""
    return words('CKM_' + name, *((parameter, len(parameter)) if isinstance(parameter, bytes) else parameter or (0, 0)))


def template(**attributes):
    """The two arguments for a template, whose values are booleans, bytes or what words() takes."""
    values = {name: bytes([v]) if isinstance(v, bool) else v if isinstance(v, bytes) else words(v)
              for name, v in attributes.items()}
    return b''.join(words('CKA_' + name, v, len(v)) for name, v in values.items()), len(values)


class Module:
    def __init__(self, file):
        table = c_void_p()
        ctypes.CDLL(file).C_GetFunctionList(byref(table))
        pointers = ctypes.cast(table, ctypes.POINTER(c_void_p))
        self.functions = {name: ctypes.CFUNCTYPE(c_ulong)(pointers[i]) for i, name in enumerate(FUNCTIONS, 1)}
        self.called = set()

    def call(self, name, *args):
        """Raises Refused unless the function C_name returns CKR_OK."""
        self.called.add('C_' + name)
        rv = self.functions['C_' + name](*(c_ulong(a) if isinstance(a, int) else a for a in args))
        if rv:
            raise Refused(RESULTS.get(rv, hex(rv)))

    def number(self, name, *args):
        """Calls a function whose last argument receives a number."""
        out = c_ulong()
        self.call(name, *args, byref(out))
        return out.value

    def numbers(self, name, *args):
        out, n = (c_ulong * 200)(), c_ulong(200)
        self.call(name, *args, out, byref(n))
        return out[:n.value]


class Session:
    """session.Name(...) calls C_Name with the session's handle."""

    def __init__(self, module, slot, flags=6):
        self.module, self.slot = module, slot
        self.handle = module.number('OpenSession', slot, flags, None, None)

    def __getattr__(self, name):
        return lambda *args: self.module.call(name, self.handle, *args)

    def number(self, name, *args):
        return self.module.number(name, self.handle, *args)

    def output(self, name, *inputs, room=8192):
        """Calls a function that takes some bytes, and returns others in a buffer of this size."""
        out, n = ctypes.create_string_buffer(room + 1), c_ulong(room)
        self.module.call(name, self.handle, *(a for data in inputs for a in (data, len(data))), out, byref(n))
        assert out.raw[room] == 0, f'C_{name} wrote beyond its buffer'
        return out.raw[:n.value]

    def attribute(self, key, name):
        value = address(bytes(4096))
        entry = ctypes.create_string_buffer(words('CKA_' + name, value, 4096))
        self.GetAttributeValue(key, entry, 1)
        return ctypes.string_at(value, struct.unpack_from('3L', entry)[2])

    def find(self, **attributes):
        found = c_ulong()
        self.FindObjectsInit(*template(**attributes))
        self.number('FindObjects', byref(found), 1)
        self.FindObjectsFinal()
        return found.value

    def pair(self, how, public, private):
        out = c_ulong(), c_ulong()
        self.GenerateKeyPair(how, *template(**public), *template(**private), *map(byref, out))
        return out[0].value, out[1].value


def result(action, *args):
    """OK, or the name of the first other return value."""
    try:
        action(*args)
    except Refused as e:
        return e.args[0]
    return 'OK'


@contextlib.contextmanager
def second_token():
    """A session with the token whose types of keys no program of Debian 12 knows."""
    module = Module(MODULE)
    module.call('Initialize', None)
    try:
        yield Session(module, 1)
    finally:
        module.call('Finalize', None)


def derive_x25519(label, peer):
    """The result of C_DeriveKey, and the secret."""
    with second_token() as s:
        derived = c_ulong()
        outcome = result(s.DeriveKey, mechanism('ECDH1_DERIVE', words('CKD_NULL', 0, 0, len(peer), peer)),
                         s.find(CLASS='CKO_PRIVATE_KEY', LABEL=label), None, 0, byref(derived))
        secret = outcome == 'OK' and s.attribute(derived.value, 'VALUE')
        gone = [result(s.DestroyObject, derived.value) for _ in range(2)] == ['OK', 'OBJECT_HANDLE_INVALID']
    return outcome, gone and secret
