"""Keys of HashiCorp Vault and what it did with them: live, or as recorded in vault_keys.json."""
import os

from harness.transit_api import HELLO
from harness.agents import b64

RECORDED = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'vault_keys.json')
CONTEXT, ASSOCIATED = {'context': b64(b'tenant')}, {'associated_data': b64(b'row')}
# The settings of each key, and the further fields of each of its uses.
KEYS = {
    'aes': ({}, ASSOCIATED),
    'aes128': ({'type': 'aes128-gcm96', 'derived': True}, CONTEXT),
    'chacha': ({'type': 'chacha20-poly1305', 'derived': True}, CONTEXT),
    'p256': ({'type': 'ecdsa-p256'}, {}),
    'ed25519': ({'type': 'ed25519'}, {}),
    'hmac': ({'type': 'hmac', 'key_size': 32}, {}),
}
# The route that uses a key, the field of its result, and the kind of export.
USES = {'ecdsa-p256': ('sign', 'signature', 'signing-key'), 'ed25519': ('sign', 'signature', 'signing-key'),
        'hmac': ('hmac', 'hmac', 'hmac-key')}


def use_of(name):
    return USES.get(KEYS[name][0].get('type'), ('encrypt', 'ciphertext', 'encryption-key'))


def record(call):
    """Has a Vault use three versions of each key. call(route, body) returns a response's data."""
    recorded = {}
    for name, (settings, fields) in KEYS.items():
        route, field, kind = use_of(name)
        call(f'keys/{name}', {**settings, 'exportable': True, 'allow_plaintext_backup': True})
        results = []
        for version in range(1, 4):
            if version > 1:
                call(f'keys/{name}/rotate', {})
            results.append(call(f'{route}/{name}', {'plaintext': HELLO, 'input': HELLO, **fields})[field])
        export = call(f'export/{kind}/{name}', None)
        call(f'keys/{name}/config', {'min_decryption_version': 2})
        recorded[name] = {'results': results, 'export': export, 'backup': call(f'backup/{name}', None)['backup']}
    return recorded


def accepts(agent, key, name, result):
    """Whether the key decrypts or verifies this result of Vault's key `name`."""
    route, field, _ = use_of(name)
    if route == 'encrypt':
        return agent.put(f'decrypt/{key}', ciphertext=result, **KEYS[name][1]) == (200, {'plaintext': HELLO})
    return agent.put(f'verify/{key}', input=HELLO, **{field: result}) == (200, {'valid': True})
