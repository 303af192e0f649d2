#!/usr/bin/python3
"""People who sign in at a real provider approve at four running vaults; a program asks them with access tokens that the
provider bound to its certificate.

    vaults.py FOLDER     with the provider's packages (npm ci)"""
import json
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, '..', 'e2e'))

from callers import PLEIAD, SOURCE, Client, env, main, ok, path, pleiad, work  # noqa: E402
from provider import Providers, install  # noqa: E402

SECRET = b'signed in, or nobody reads this'


def run(*args):
    return subprocess.run([PLEIAD, *args], env=env, cwd=work, capture_output=True, timeout=60)


def save(name, text):
    with open(path(name), 'w', encoding='ascii') as f:
        f.write(text)


def split(issuers, asker):
    with open(os.path.join(SOURCE, 'tests', 'e2e', 'disk.json'), encoding='ascii') as f:
        policy = json.load(f)
    policy['principals']['managers'] = {i.host.split('.')[0]: {'kind': 'oidc', 'issuer': i.url, 'sub': 'alice'} for i in issuers}
    policy['principals']['clients'] = {'asker': {'kind': 'key', 'spki_sha256': asker.spki},
                                       'program': {'kind': 'oidc', 'issuer': issuers[0].url, 'sub': 'program'}}
    one = {'approvals': {'of': ['managers/*'], 'at_least': 1, 'fresh_for': '1h'}}
    policy['operations'] += [{'id': 'signed-in', 'allow': ['export'], 'to': ['clients/asker'], 'when': one},
                             {'id': 'program', 'allow': ['export'], 'to': ['clients/program']},
                             {'id': 'read', 'allow': ['read_policy'], 'to': ['clients/asker']}]
    save('policy.json', json.dumps(policy))
    pleiad('key', 'split', '-n', '4', '--anchor', 'anchor.json', '--policy', 'policy.json', '--name', 'key',
           '--descriptor', 'key', input=SECRET)


def recover(*who):
    return run('key', 'recover', '--anchor', 'anchor.json', '--descriptor', 'key', '--linger', '3000', *who)


def approve(issuer, asker, account):
    """What comes of asking, when this account signs in for it."""
    name = issuer.host.split('.')[0] + '-' + account
    pleiad('approval', 'request', '--identity', asker.key, '--anchor', 'anchor.json', '--descriptor', 'key', '--minutes', '50',
           '--out', name + '.ask')
    nonce = json.loads(pleiad('approval', 'show', '--json', name + '.ask').stdout)['challenge']
    save(name + '.jwt', issuer.sign_in(account, nonce))
    pleiad('approval', 'sign', name + '.ask', '--token', name + '.jwt', '--yes', '--out', name)
    return recover('--identity', asker.key, '--approval', name), name


def test():
    install(sys.argv[1])
    with Providers(sys.argv[1]) as providers:
        issuers = [providers.issuer(name) for name in providers.ports]
        save('issuers.json', json.dumps([i.row() for i in issuers]))
        pleiad('dev', 'up', '--sole-owner', '--vaults', '4', '--issuers', 'issuers.json')
        pleiad('identity', 'anchor', '--out', 'anchor.json')
        asker = Client('asker')
        split(issuers, asker)
        for issuer in issuers:
            got, _ = approve(issuer, asker, 'bob')
            ok(f'{issuer.host}: bob signs in, who is no manager', got.returncode == 1 and not got.stdout, got.stderr)
            got, name = approve(issuer, asker, 'alice')
            ok(f'{issuer.host}: alice signs in: the secret', got.returncode == 0 and got.stdout == SECRET, got.stderr)
            got = recover('--identity', asker.key, '--approval', name)
            ok(f'{issuer.host}: once at each of four vaults', got.returncode == 1 and b'all 4 vaults: ' in got.stderr and b'[STATEMENT_SPENT]' in got.stderr, got.stderr)
        program(issuers)


def program(issuers):
    key = Client('program').key
    certificate = pleiad('identity', 'show', '--certificate', '--identity', key).stdout
    with open(key, 'ab') as f:
        f.write(certificate)
    with open(path('key'), encoding='ascii') as f:
        vaults = [v['vault_id'] for v in json.load(f)['descriptor']['vaults']]
    for issuer in issuers[:2]:
        save('tokens', '\n'.join(issuer.access(v, certificate.decode()) for v in vaults))
        got = recover('--identity', key, '--token', 'tokens')
        if issuer is issuers[0]:
            ok('a program with bound access tokens, one for each vault: the secret', got.returncode == 0 and got.stdout == SECRET, got.stderr)
        else:
            ok('by another issuer it is nobody', got.returncode == 1 and not got.stdout, got.stderr)


main(test)
