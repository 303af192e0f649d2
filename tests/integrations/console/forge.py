#!/usr/bin/python3
"""forge.py FILE: a request that lies about the policy at its first vault, and is valid at the others.

In that policy every build has the measurement 11...11, and the first client's key is the requester's."""
import base64
import hashlib
import json
import sys


def canonical(value):
    return json.dumps(value, sort_keys=True, separators=(',', ':')).encode()


def decode(text):
    return base64.urlsafe_b64decode(text + '==')


def target(statement, vault):
    parts = [b'pleiad target 1', decode(statement['nonce']), bytes.fromhex(vault['vault_id']), decode(vault['handle']),
             vault['policy_version'].to_bytes(8, 'big'), hashlib.sha256(canonical(vault['policy'])).digest(),
             hashlib.sha256(b'{}').digest()]
    if vault.get('restrictions'):
        parts.append(vault['restrictions'].to_bytes(8, 'big'))
    return base64.urlsafe_b64encode(hashlib.sha256(b''.join(parts)).digest()).decode().rstrip('=')


def forge(text):
    file = json.loads(text)
    statement, vault = file['statement'], file['vaults'][0]
    statement['targets'].remove(target(statement, vault))
    for profile in vault['policy']['profiles'].values():
        profile['measurements']['mrenclave'] = ['1' * 64]
    next(iter(vault['policy']['principals']['clients'].values()))['spki_sha256'] = statement['requester']
    statement['targets'] = sorted([*statement['targets'], target(statement, vault)], key=decode)
    return canonical(file).decode()


if __name__ == '__main__':
    with open(sys.argv[1]) as request:
        print(forge(request.read()))
