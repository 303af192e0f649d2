"""Checks a witness's page, whose last line is its cosignature (C2SP tlog-cosignature)."""
import base64

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey


def is_cosigned(page, witness_key):
    text, lines = page.split('\n\n')
    raw = base64.b64decode(lines.split()[-1])
    key = Ed25519PublicKey.from_public_bytes(base64.b64decode(witness_key.split('+', 2)[2])[1:])
    try:
        key.verify(raw[12:], f'cosignature/v1\ntime {int.from_bytes(raw[4:12], "big")}\n{text}\n'.encode())
    except InvalidSignature:
        return False
    return True
