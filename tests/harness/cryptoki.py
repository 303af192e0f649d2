"""Calls the PKCS#11 module directly, for types of keys that no program of Debian 12 knows."""
import ctypes

from harness.key_commands import MODULE

WORD = ctypes.c_ulong
POSITIONS = {'Initialize': 1, 'Finalize': 2, 'OpenSession': 13, 'DestroyObject': 23, 'GetAttributeValue': 25,
             'FindObjectsInit': 27, 'FindObjects': 28, 'FindObjectsFinal': 29, 'SignInit': 43, 'Sign': 44,
             'VerifyInit': 49, 'Verify': 50, 'GenerateKeyPair': 60, 'DeriveKey': 63}


class Module:
    """A session with the second token. Every argument is a word, and so is every address."""

    def __enter__(self):
        self.functions, self.kept = ctypes.POINTER(ctypes.c_void_p)(), []
        ctypes.CDLL(MODULE).C_GetFunctionList(ctypes.byref(self.functions))
        session = self.words(0)
        self.call('Initialize', 0)
        self.call('OpenSession', 1, 6, 0, 0, session)
        self.session = self.value(session)
        return self

    def __exit__(self, *_):
        self.call('Finalize', 0)

    def words(self, *values):
        self.kept.append((WORD * len(values))(*values))
        return ctypes.addressof(self.kept[-1])

    def buffer(self, data):
        self.kept.append(ctypes.create_string_buffer(data))
        return ctypes.addressof(self.kept[-1]), len(data)

    def call(self, name, *args):
        return ctypes.CFUNCTYPE(WORD, *[WORD] * len(args))(self.functions[POSITIONS[name]])(*args)

    @staticmethod
    def value(address):
        return WORD.from_address(address).value

    def find(self, kind, label):
        found = self.words(0)
        self.call('FindObjectsInit', self.session, self.words(0, self.words(kind), 8, 3, *self.buffer(label)), 2)
        self.call('FindObjects', self.session, found, 1, self.words(0))
        self.call('FindObjectsFinal', self.session)
        return self.value(found)

    def attribute(self, handle, kind):
        """None if the object lacks it."""
        room = self.buffer(bytes(4096))
        template = self.words(kind, *room)
        if self.call('GetAttributeValue', self.session, handle, template, 1):
            return None
        return ctypes.string_at(room[0], self.value(template + 16))

    def sign(self, mechanism, key, message):
        """The result, and the signature."""
        room, n = self.buffer(bytes(4096))[0], self.words(4096)
        result = self.call('SignInit', self.session, mechanism, key) or self.call(
            'Sign', self.session, *self.buffer(message), room, n)
        return result, ctypes.string_at(room, self.value(n))

    def verify(self, mechanism, key, message, signature):
        return self.call('VerifyInit', self.session, mechanism, key) or self.call(
            'Verify', self.session, *self.buffer(message), *self.buffer(signature))


def derive_x25519(label, peer):
    """The result of C_DeriveKey, and the secret. No program of Debian 12 knows this type of key."""
    with Module() as m:
        derived, parameter = m.words(0), m.words(1, 0, 0, *reversed(m.buffer(peer)))
        result = m.call('DeriveKey', m.session, m.words(0x1050, parameter, 40), m.find(3, label), 0, 0, derived)
        secret = m.attribute(m.value(derived), 0x11)
        gone = [m.call('DestroyObject', m.session, m.value(derived)) for _ in range(2)] == [0, 0x82]
    return result, gone and secret
