"""What the tests of the agent's Transit API share."""
import base64

from cryptography.exceptions import InvalidSignature

from harness.agents import b64, ok

HELLO = b64(b'hello')


def payload(text):
    return base64.urlsafe_b64decode(text.split(':')[2] + '==')


def verifies(key, *args):
    try:
        key.verify(*args)
    except InvalidSignature:
        return False
    return True


def refused(name, got, words, status=400):
    ok(name, got[0] == status and words in got[1]['errors'][0], got)
