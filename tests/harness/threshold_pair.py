"""Threshold keys of both kinds, and what shows that they are still the same keys."""
import json
import os
import subprocess

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.serialization import load_pem_public_key

from harness.desks import PLEIAD, at, does, folder, holders, ok, read, said, vaults

MESSAGE = b'release 1.0'


def binary(member, *args, data=b''):
    """The output, or None after a failure, whose message goes into the test's log."""
    done = subprocess.run([PLEIAD, *args, '--dir', folder(member)], input=data, capture_output=True, timeout=120)
    if done.returncode:
        print('#', member, *args, done.stderr.decode().replace('\n', '\n# '))
    return None if done.returncode else done.stdout


def threshold_of(name, member='ann'):
    return json.loads(read(f'{folder(member)}/keys/{name}.key')).get('threshold')


def reshare_by_quorum(name, *options):
    """Ann asks, and Ben agrees."""
    command, request = ('key', 'reshare', '--key', name, *options), f'request-{len(os.listdir())}'
    does('ann', *command, '--request', request)
    does('ben', 'approval', 'sign', '--yes', request, '--out', request + '.signed')
    return at('ann', *command, '--approval', request + '.signed')


class Pair:
    """A signing key and an encryption key, with the public key and a blob of each version."""

    def __init__(self, name, *options, member='ann'):
        self.member, self.names = member, (name + '-signer', name + '-data')
        self.signer, self.data = self.names
        self.public, self.blobs = [], []
        for key, kind in zip(self.names, ('ed25519', 'aes256_gcm')):
            does(member, 'key', 'create', '--type', kind, '--name', key, *options)
        self.remember()

    def remember(self):
        self.public.append(load_pem_public_key(does(self.member, 'key', 'public', '--key', self.signer).encode()))
        self.blobs.append(binary(self.member, 'wrap', '--key', self.data, data=MESSAGE))

    def rotate(self, member=None, options=()):
        for key in self.names:
            does(member or self.member, 'key', 'rotate', '--key', key, *options)
        self.remember()

    def forget_rotation(self):
        del self.public[-1], self.blobs[-1]

    def verifies(self, signature):
        try:
            self.public[-1].verify(signature or b'', MESSAGE)
        except InvalidSignature:
            return False
        return True

    def signs(self, member=None):
        command = 'sign', '--key', self.signer, '--format', 'raw'
        return self.verifies(binary(member or self.member, *command, data=MESSAGE))

    def unwraps(self, member=None, *more):
        return all(blob and binary(member or self.member, 'unwrap', '--key', self.data, data=blob) == MESSAGE
                   for blob in (*self.blobs, *more))

    def works(self, member=None):
        blob = binary(member or self.member, 'wrap', '--key', self.data, data=MESSAGE)
        return self.signs(member) and self.unwraps(member, blob)

    def is_healthy(self, name):
        """Four listed vaults are members, and the drill has nothing to report."""
        drilled = [at(self.member, 'drill', '--key', key) for key in self.names]
        members = [set(holders(key, folder(self.member))) for key in self.names]
        ok(name, self.works() and all(len(ids & set(vaults())) == 4 for ids in members) and
           not any(done.returncode for done in drilled), *map(said, drilled))
