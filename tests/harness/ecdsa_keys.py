"""What the tests of threshold P-256 keys share."""
import json
import os

from cryptography.hazmat.primitives.asymmetric.ec import ECDSA
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import load_pem_public_key

from harness.agents import pleiad, write
from harness.transit_api import verifies

THRESHOLD = '--type', 'p256', '--threshold', '2'
ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551
MESSAGE = 'a message'


def halves(signature):
    return int.from_bytes(signature[:32], 'big'), int.from_bytes(signature[32:], 'big')


def is_ecdsa_signature(public, signature, message):
    """The signature is r followed by s."""
    return verifies(public, encode_dss_signature(*halves(signature)), message, ECDSA(SHA256()))


def policy_with_quota(signatures):
    """The file of a policy under which Ann makes so many signatures a day."""
    policy = json.loads(pleiad('policy', 'new', 'signing', '--client=ann'))
    policy['quotas'] = [{'id': 'daily', 'ops': ['sign'], 'max': signatures, 'per': '1d', 'by': 'key'}]
    return write('quota.json', json.dumps(policy))


class Key:
    """A key of Ann's, and the public key that its signatures must fit."""

    def __init__(self, team, name, *options, verb='create'):
        self.team, self.name = team, name
        self.created = team.at('ann', 'key', verb, *THRESHOLD, '--name', name, *options)
        if self.created.returncode:
            raise RuntimeError(self.created.stderr)
        self.remember()

    def remember(self):
        self.pem = self.team.does('ann', 'key', 'public', '--key', self.name)
        self.public = load_pem_public_key(self.pem.encode())

    def call(self, *command, **more):
        return self.team.at('ann', *command, '--key', self.name, **more)

    def sign(self, *options):
        return self.call('sign', *options, input=MESSAGE)

    def has_signed(self, done):
        return done.returncode == 0 and is_ecdsa_signature(self.public, os.fsencode(done.stdout), MESSAGE.encode())

    def signs(self, *options):
        return self.has_signed(self.sign(*options))

    def approval(self, *options, input=MESSAGE):
        return self.team.approval('ann', 'approval', 'request', '--op', 'sign', '--key', self.name, *options,
                                  input=input)
