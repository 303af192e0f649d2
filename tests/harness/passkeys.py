"""A passkey in software, which an administrator registers at a console."""
import hashlib
import json
import os
from pathlib import Path

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from harness.console_user import encode


class Passkey:
    def __init__(self, a, name):
        self.private = ec.generate_private_key(ec.SECP256R1())
        point = self.private.public_key().public_numbers()
        cose = (bytes.fromhex('a5010203262001215820') + point.x.to_bytes(32, 'big') +
                bytes.fromhex('225820') + point.y.to_bytes(32, 'big'))
        self.a, self.id = a, encode(os.urandom(16))
        registered = a.api('passkeys', {'name': name, 'credential_id': self.id, 'public_key': encode(cose)})
        Path(f'{name}.json').write_text(json.dumps(registered['principal'], indent=2))

    def sign(self, challenge, origin=None):
        client = json.dumps({'type': 'webauthn.get', 'challenge': challenge,
                             'origin': origin or self.a.console.url}).encode()
        data = hashlib.sha256(b'localhost').digest() + b'\x05' + bytes(4)
        signature = self.private.sign(data + hashlib.sha256(client).digest(), ec.ECDSA(hashes.SHA256()))
        return {'credential_id': self.id, 'authenticator_data': encode(data), 'client_data': encode(client),
                'signature': encode(signature)}

    def spki_sha256(self):
        return hashlib.sha256(self.private.public_key().public_bytes(
            serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)).hexdigest()

    def tap(self, request, origin=None):
        return self.a.api(f'requests/{request}/approve', self.sign(encode(bytes.fromhex(request)), origin))
