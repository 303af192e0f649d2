"""What the tests of threshold keys ask a development constellation."""
import base64
import json
import os

from cryptography.hazmat.primitives.serialization import load_pem_public_key

from harness.constellation import (PLEIAD, Agent, Application, end, holders, ok, play, pleiad, read,  # noqa: F401
                                   replace, run, said, stop, stray_files, until, vaults, write)
from harness.ecdsa_keys import is_ecdsa_signature
from harness.transit_api import verifies

MESSAGE = 'a message'


def decoded(text):
    return base64.urlsafe_b64decode(text + '==')


class Key:
    """A threshold key, and what must keep working: its first public key, or its first blob."""

    def __init__(self, name, kind, *options, create=True):
        self.name, self.kind, self.signs = name, kind, kind != 'aes256_gcm'
        if create:
            pleiad('key', 'create', '--type', kind, '--name', name, '--threshold', '2', *options)
        if self.signs:
            self.public = load_pem_public_key(pleiad('key', 'public', '--key', name).encode())
        else:
            self.blob = self.wrapped()

    def call(self, *command):
        return run(PLEIAD, *command, '--key', self.name)

    def wrapped(self):
        done = self.call('wrap', '--json', write('message', MESSAGE))
        return decoded(json.loads(done.stdout)['blob']) if done.returncode == 0 else None

    def opens(self, blob):
        return blob and self.call('unwrap', write('blob', blob)).stdout == MESSAGE

    def has_signed(self, done):
        if done.returncode:
            return False
        signature = decoded(json.loads(done.stdout)['signature'])
        if self.kind == 'p256':
            return is_ecdsa_signature(self.public, signature, MESSAGE.encode())
        return verifies(self.public, signature, MESSAGE.encode())

    def works(self):
        if self.signs:
            return self.has_signed(self.call('sign', '--json', '--key-version', '1', write('message', MESSAGE)))
        return self.opens(self.blob) and self.opens(self.wrapped())

    def reshare(self, *options):
        return self.call('key', 'reshare', *options)

    def members(self):
        return holders(self.name)

    def spare(self):
        return min(v for v in vaults() if v not in self.members())

    def is_whole(self, n=4):
        """It works, and a repair finds nothing to do."""
        return (self.works() and len(self.members()) == n and set(self.members()) <= set(vaults())
                and '1 as wanted' in self.call('repair').stdout)


def both(name, *options):
    return [Key(name + '-sign', 'ed25519', *options), Key(name + '-wrap', 'aes256_gcm', *options)]


def forget_all():
    for file in os.listdir('.pleiad/keys'):
        os.remove('.pleiad/keys/' + file)


def refused(done, code):
    return done.returncode != 0 and f'[{code}]' in done.stderr
