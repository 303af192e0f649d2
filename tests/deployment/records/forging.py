"""Invents the vaults' statements in a descriptor."""
import base64
import json

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551  # of P-256
FORGER = ec.generate_private_key(ec.SECP256R1())


def b64u(data):
    return base64.urlsafe_b64encode(data).decode().rstrip('=')


def canonical(document):
    return json.dumps(document, separators=(',', ':'), sort_keys=True)


def stated(entry):
    return entry['statement']['statement']


def forged(entry, **changes):
    """A descriptor's entry for one vault, with a changed statement that Cy has signed."""
    statement, protected = {**stated(entry), **changes}, entry['statement']['proof']['jws']['protected']
    text = f'{protected}.{b64u(canonical(statement).encode())}'
    r, s = utils.decode_dss_signature(FORGER.sign(text.encode(), ec.ECDSA(hashes.SHA256())))
    signature = r.to_bytes(32, 'big') + min(s, ORDER - s).to_bytes(32, 'big')
    spki = FORGER.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    proof = {'jws': {'protected': protected, 'signature': b64u(signature)}, 'spki': b64u(spki)}
    return {**entry, 'vault_id': statement['vault_id'], 'statement': {'proof': proof, 'statement': statement}}
