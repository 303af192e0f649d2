"""OpenPGP packets that no installed program writes (RFC 9580), for the Ed25519 keys of harness/gnupg.py."""
import hashlib
import os
import struct

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

SIGNATURE, PRIMARY, USER_ID, SUBKEY, PHOTO, PADDING = 2, 6, 13, 14, 17, 21
CERTIFICATION, BINDING, DIRECT, REVOCATION, SUBKEY_REVOCATION = 0x13, 0x18, 0x1f, 0x20, 0x28
LATER = struct.pack('>I', 1609459200)  # a year after the keys were made


def packet(tag, body):
    return bytes([0xc0 | tag, 255]) + struct.pack('>I', len(body)) + body


def bodies(data):
    """The body of each packet that gpg has exported."""
    while data:
        assert data[0] & 0xc3 in (0x80, 0x81), 'the header has the old format and a short length'
        start = 2 + (data[0] & 1)
        end = start + int.from_bytes(data[1:start], 'big')
        yield data[start:end]
        data = data[end:]


def subpacket(kind, value):
    return b'\xff' + struct.pack('>IB', len(value) + 1, kind) + value


def area(subpackets):
    return struct.pack('>H', len(subpackets)) + subpackets


def number(value):
    return struct.pack('>H', int.from_bytes(value, 'big').bit_length()) + value.lstrip(b'\0')


def framed(key):
    return b'\x99' + area(key)


def framed_name(tag, name):
    return {USER_ID: b'\xb4', PHOTO: b'\xd1'}[tag] + struct.pack('>I', len(name)) + name


ENCRYPTS, EXPIRED = subpacket(27, b'\x0c'), subpacket(9, struct.pack('>I', 2 * 365 * 86400))
SIGNS, UNKNOWN_AND_CRITICAL = subpacket(27, b'\x03'), subpacket(0x80 | 99, b'?')


def new_key(version, algorithm, size):
    """The body of a key whose material is not valid."""
    return bytes([version]) + LATER + bytes([algorithm]) + struct.pack('>I', size) * (version > 4) + b'\x09' * size


def foreign_signature(kind, version=4, size=0, subpackets=b''):
    """It names an issuer that nobody has, and is not valid."""
    hashed = subpacket(2, LATER) + subpacket(33, bytes([version]) + os.urandom(20 if version == 4 else 32)) + subpackets
    if size:
        hashed += subpacket(100, bytes(size))
    if version == 6:
        return packet(SIGNATURE, bytes([6, kind, 27, 10]) + struct.pack('>I', len(hashed)) + hashed + bytes(6) +
                      b'\x20' + os.urandom(32 + 64))
    return packet(SIGNATURE, bytes([version, kind, 22, 10]) + area(hashed) + area(subpacket(16, os.urandom(8))) +
                  bytes(2) + number(os.urandom(32)) + number(os.urandom(32)))


class Owner:
    """Signs with the primary key of a Holder who has one user id and one subkey."""

    def __init__(self, holder):
        self.cert, self.secret = holder.gpg('--export').stdout, holder.gpg('--export-secret-keys').stdout
        self.primary, self.user_id, certification, self.subkey, binding = bodies(self.cert)
        self.head = packet(PRIMARY, self.primary) + packet(USER_ID, self.user_id) + packet(SIGNATURE, certification)
        self.binding = packet(SIGNATURE, binding)
        self.tail = packet(SUBKEY, self.subkey) + self.binding
        self.fingerprint = bytes.fromhex(holder.fingerprint)
        scalar = next(bodies(self.secret))[len(self.primary) + 3:-2]
        self.key = Ed25519PrivateKey.from_private_bytes(scalar.rjust(32, b'\0'))

    def sign(self, kind, subject=b'', subpackets=b'', names_issuer=True):
        """`subject` is what the signature covers after the primary key."""
        hashed = subpacket(2, LATER) + subpacket(33, b'\4' + self.fingerprint) * names_issuer + subpackets
        head = bytes([4, kind, 22, 8]) + area(hashed)
        digest = hashlib.sha256(framed(self.primary) + subject + head + b'\4\xff' + struct.pack('>I', len(head)))
        value = self.key.sign(digest.digest())
        return packet(SIGNATURE, head + area(subpacket(16, self.fingerprint[-8:]) * names_issuer) +
                      digest.digest()[:2] + number(value[:32]) + number(value[32:]))

    def bind(self, subkey):
        return packet(SUBKEY, subkey) + self.sign(BINDING, framed(subkey), ENCRYPTS)

    def certify(self, subpackets):
        return self.sign(CERTIFICATION, framed_name(USER_ID, self.user_id), SIGNS + subpackets)

    def photo(self, size, subpackets=b''):
        body = subpacket(1, b'\x10\0\1\1' + bytes(12) + b'\xff\xd8' + bytes(size))
        return packet(PHOTO, body) + self.sign(CERTIFICATION, framed_name(PHOTO, body), SIGNS + subpackets)

    def certificate(self, after_user_id=b'', at_end=b''):
        return self.head + after_user_id + self.tail + at_end
