"""A team with a development constellation. Ann's folder is the default one, and each other member has their own."""
import hashlib
import json
import os
import signal
from base64 import urlsafe_b64decode, urlsafe_b64encode
from contextlib import contextmanager

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

from harness.constellation import (PLEIAD, Agent, end, holders, ok, play, pleiad, read, run, said, stop,  # noqa: F401
                                   until, vaults, write)

folders = {'ann': '.pleiad'}  # any other member's folder has their name


def folder(member):
    return folders.get(member, member)


def key_of(member):
    return folder(member) + '/identity.pem'


def at(member, *args, **more):
    return run(PLEIAD, *args, env={'PLEIAD_HOME': folder(member)}, **more)


def does(member, *args, **more):
    return pleiad(*args, env={'PLEIAD_HOME': folder(member)}, **more)


def refused(name, done, *causes):
    ok(name, done.returncode != 0 and all(cause in said(done) for cause in causes), done.returncode, said(done))


def join(member):
    pleiad('join', 'invitation.json', '--dir', member, '--no-passphrase')
    return f'{member}={key_of(member)}.pub'


def found(*options):
    """Ann, Ben and Cy are administrators, and two of them are the quorum."""
    pleiad('team', 'init', 'ann', '--threshold', '1', '--no-passphrase')
    pleiad('dev', 'up', *options)
    pleiad('team', 'invite', '--out', 'invitation.json')
    change('add', '--role', 'admin', '--quorum', '2', join('ben'), join('cy'))


def change(*args):
    return pleiad('team', *args, '--sign-with', key_of('ben'))


def policy_of(name):
    return json.loads(pleiad('policy', 'render', '--key', name, '--json'))[0]['policy']


def policy_file(document):
    return write('policy.json', json.dumps(document))


def send(number, *to):
    for vault in to:
        os.kill(vault['vault_pid'], number)


@contextmanager
def paused(vault_ids):
    """These vaults neither send nor answer."""
    chosen = [vault for vault_id, vault in vaults().items() if vault_id in vault_ids]
    send(signal.SIGSTOP, *chosen)
    try:
        yield
    finally:
        send(signal.SIGCONT, *chosen)


# ---- Rosters, as a program that is not ours would read and write them

def canonical(value):
    return json.dumps(value, sort_keys=True, separators=(',', ':'), ensure_ascii=False)


def digest(roster):
    return hashlib.sha256(canonical(roster).encode()).hexdigest()


ANNEX = {'typ': 'pleiad-annex-1'}


def annex_entry(annex):
    text = 'pleiad annex 1\0' + canonical(annex)
    return {'name': 'pleiad.annex', 'sha256': hashlib.sha256(text.encode()).hexdigest()}


def b64u(data):
    return urlsafe_b64encode(data).decode().rstrip('=')


def unb64u(text):
    return urlsafe_b64decode(text + '==')


def private_key(member):
    return serialization.load_pem_private_key(read(key_of(member)).encode(), None)


def proof(roster, key, typ='pleiad-roster-1'):
    protected = b64u(canonical({'alg': 'ES256', 'typ': typ}).encode())
    signed = f'{protected}.{b64u(canonical(roster).encode())}'.encode()
    r, s = utils.decode_dss_signature(key.sign(signed, ec.ECDSA(hashes.SHA256())))
    spki = key.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return {'jws': {'protected': protected, 'signature': b64u(r.to_bytes(32, 'big') + s.to_bytes(32, 'big'))},
            'spki': b64u(spki)}


def signed(roster, *members):
    return {'roster': roster, 'proofs': [proof(roster, private_key(member)) for member in members]}


def http(endpoint, path, body=None, method='PUT', member=None):
    options = ['-X', method, '-H', 'content-type: application/json', '--data-binary', '@-'] if body else []
    if member:
        run('openssl', 'req', '-x509', '-key', key_of(member), '-subj', '/CN=m', '-days', '1', '-out', 'member.crt')
        options += ['--key', key_of(member), '--cert', 'member.crt']
    done = run('curl', '--silent', '--insecure', '--http2', *options, f'https://{endpoint}{path}',
               input=canonical(body) if body else '')
    return json.loads(done.stdout)


def chain_at(vault):
    return http(vault['endpoint'], '/v1/team/rosters/1')['rosters']


def serial_at(vault):
    return chain_at(vault)[-1]['roster']['serial']
