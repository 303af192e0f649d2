"""Every kind of thing that the last release can create, in the form of the table in things.py."""
import os

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from harness.reference import Failed, write
from things import THINGS, Cipher, Imported, Key, RsaSigner


class AnySigner(Key):
    def sign(self):
        return self.team.does(self.user, 'sign', '--key', self.key, input='text')

    def use(self):
        return write(self.team.new_name('signature'), os.fsencode(self.sign())), self.public()

    def public(self):
        return self.team.does(self.user, 'key', 'public', '--key', self.key)

    def verify(self, result):
        """An old signature verifies without the private key, so this also asks for a new one."""
        for signature, public in result, self.use():
            self.expect(public, result[1])
            self.team.does(self.user, 'verify', '--key', self.key, '--signature', signature, input='text')


class Deterministic(Key):
    """Its use always gives the same result."""

    def verify(self, result):
        self.expect(self.use(), result)


class Mac(Deterministic):
    def use(self):
        return self.team.does(self.user, 'mac', '--key', self.key, input='text')


class Agreer(Deterministic):
    PEERS = {'x25519': X25519PrivateKey.generate(), 'p256_ecdh': ec.generate_private_key(ec.SECP256R1()),
             'p384_ecdh': ec.generate_private_key(ec.SECP384R1())}

    def use(self):
        peer = self.PEERS[self.kind].public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
        return self.team.does(self.user, 'agree', '--key', self.key, input=peer.decode())


TYPES = {AnySigner: 'ed25519 p256 p384 secp256k1 bip32_seed rsa2048 rsa4096 ml_dsa_65',
         Cipher: 'aes256_gcm aes256_gcm_caller_iv rsa3072', Mac: 'hmac_sha256', Agreer: 'x25519 p256_ecdh p384_ecdh'}
ROTATED = 'aes256_gcm', 'threshold-signer', 'threshold-cipher', 'threshold-agreer', 'transit-key'
RELEASED_THINGS = {
    **{name: (kind, f'--type {name} --replicas 3') for kind, names in TYPES.items() for name in names.split()},
    **{f'threshold-rsa{bits}': (RsaSigner, f'--type rsa{bits} --threshold 2') for bits in (2048, 3072, 4096)},
    'imported-threshold-key': (Imported, '--type ed25519 --threshold 2'),
    **{name: THINGS[name] for name in ('threshold-signer', 'threshold-cipher', 'threshold-agreer', 'threshold-ecdsa',
                                       'imported-key', 'split-secret', 'disk', 'transit-key', 'kv-secret', 'login-role',
                                       'application-key', 'application-replicas', 'data-owners-key')},
}


def create_all(team, admin):
    """Returns the things, each with the result of one use of each version."""
    things = []
    for name, (kind, options) in RELEASED_THINGS.items():
        thing = kind(team, name, admin, options)
        try:
            thing.create()
        except Failed as failure:
            if 'NO_POST_QUANTUM' not in failure.text:
                raise
            print(f'# {name} is left out, because it needs OpenSSL 3.5', flush=True)
            continue
        thing.results.append(thing.use())
        if name in ROTATED:
            thing.rotate(admin)
            thing.rotations += 1
            thing.results.append(thing.use())
        things.append(thing)
    return things
