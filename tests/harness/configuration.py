"""Configurations for vaults that a test starts by hand, written and signed as core/policy/config.h describes."""
import glob
import hashlib
import json
import os
from base64 import b64encode, urlsafe_b64decode, urlsafe_b64encode

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

DER = serialization.Encoding.DER


def b64u(data):
    return urlsafe_b64encode(data).decode().rstrip('=')


def canonical(value):
    return json.dumps(value, sort_keys=True, separators=(',', ':'), ensure_ascii=False).encode()


def read(path):
    with open(path, 'rb') as f:
        return f.read()


def operator(home):
    key = serialization.load_pem_private_key(read(f'{home}/operator.pem'), None)
    return key, b64u(key.public_key().public_bytes(DER, serialization.PublicFormat.SubjectPublicKeyInfo))


def verifier_key(identity, use):
    """The verifier key of a vault's "log" or "witness", from the answer of /v1/identity."""
    name = "pleiad/vault/" + identity["vault_id"]
    kind = {"log": 1, "witness": 4}[use]
    raw = bytes([kind]) + urlsafe_b64decode(identity["key_list"]["statement"][use] + "=")[-32:]
    key_id = hashlib.sha256(name.encode() + b"\n" + raw).hexdigest()[:8]
    return f"{name}+{key_id}+{b64encode(raw).decode()}"


def witness(endpoint, evidence):
    return {'key': evidence['witness_key'], 'log': evidence['log_key'], 'url': f'https://{endpoint}/witness'}


def witnesses(listed):
    """A majority of the other vaults cosigns each log, and none may lie."""
    others = max(len(listed) - 1, 0)
    return {'f': 0, 'w': others and others // 2 + 1, 'list': listed}


def roots(home):
    found = [('dev', 'sgx', 'dev', path) for path in glob.glob(f'{home}/authority/root.pem')]
    found += [(os.path.basename(path)[:-4], 'tpm', 'custom', path) for path in glob.glob(f'{home}/roots/tpm/*.pem')]
    return [{'label': label, 'tee': tee, 'trust': trust,
             'cert': b64u(x509.load_pem_x509_certificate(read(path)).public_bytes(DER))}
            for label, tee, trust, path in found]


def first(home, listed):
    return {'pleiad_config': 1, 'serial': 1, 'name': 'development', 'time': 'host', 'labels': [],
            'witnesses': witnesses(listed), 'roots': roots(home), 'create': {'allow': [{'kind': 'anyone'}]},
            'authority': {'at_least': 1, 'keys': [operator(home)[1]]}}


def load(path):
    return json.loads(read(path))['config']


def root(config):
    leaves = (bytes([len(name)]) + name.encode() + hashlib.sha256(canonical(value)).digest()
              for name, value in sorted(config.items()))
    return hashlib.sha256(b'pleiad config root 1\0' + b''.join(leaves)).hexdigest()


def successor(old, changes):
    return {**old, **changes, 'serial': old['serial'] + 1, 'replaces': root(old)}


def retiring(old, logs, joining=()):
    """The changes that retire the vaults with these log keys."""
    staying = [each for each in old['witnesses']['list'] if each['log'] not in logs]
    return {'retired': old.get('retired', []) + list(logs), 'witnesses': witnesses([*joining, *staying])}


def write(path, config, *homes):
    """Has the operator of each of these folders sign it."""
    signatures = []
    for key, spki in map(operator, homes):
        r, s = utils.decode_dss_signature(key.sign(b'pleiad config 1\0' + canonical(config), ec.ECDSA(hashes.SHA256())))
        signatures.append({'signature': b64u(r.to_bytes(32, 'big') + s.to_bytes(32, 'big')), 'spki': spki})
    with open(path, 'wb') as f:
        f.write(canonical({'config': config, 'signatures': signatures}))
