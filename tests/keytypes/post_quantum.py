#!/usr/bin/python3
"""The hybrid key exchange, with conda-forge's OpenSSL 3.5 at run time beside the system's older one. TAP.

OPENSSL_3_5 may name a prefix that has it already.
"""
import json
import os
import shutil
import sys

sys.path[1:1] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', name) for name in ('agent', 'e2e')]

from world import PLEIAD, end, must, ok, path, play, pleiad, run, skip, write  # noqa: E402


def libraries(prefix):
    os.mkdir('lib')
    for name in ('libssl.so.3', 'libcrypto.so.3'):
        os.symlink(f'{prefix}/lib/{name}', 'lib/' + name)
    return {'LD_LIBRARY_PATH': path('lib')}


def endpoint():
    return json.loads(pleiad('dev', 'status', '--json'))['vaults'][0]['endpoint']


def is_hybrid(env):
    return json.loads(pleiad('vault', 'status', '--json', endpoint(), env=env))['post_quantum']


def restart(env):
    pleiad('dev', 'down')
    pleiad('dev', 'up', env=env)


def test():
    prefix = os.environ.get('OPENSSL_3_5')
    if not prefix and not shutil.which('micromamba'):
        return skip('the channel prefers X25519MLKEM768', 'micromamba is not installed')
    if not prefix:
        prefix = path('openssl')
        must('micromamba', 'create', '-q', '-y', '-p', prefix, '-c', 'conda-forge', 'openssl=3.5')
    new, old, sign = libraries(prefix), {}, (PLEIAD, 'sign', '--json', '--key', 'rsa')
    pleiad('dev', 'up', '--vaults', '1')
    pleiad('key', 'create', '--type', 'rsa2048', '--name', 'rsa')
    ok('a new client falls back at an old vault', not is_hybrid(new) and run(*sign, env=new).returncode == 0)
    restart(new)
    ok('two new ones use the hybrid group', is_hybrid(new) and run(*sign, env=new).returncode == 0)
    ok('an old client still works', not is_hybrid(old) and run(*sign).returncode == 0)
    done = run(prefix + '/bin/openssl', 's_client', '-alpn', 'h2', '-connect', endpoint(), '-groups',
               'X25519:X25519MLKEM768', errors='replace')
    ok("the vault's preference wins over s_client's", 'group: X25519MLKEM768' in done.stdout, done.stdout)

    pleiad('vault', 'config', '--replaces', '.pleiad/config.json', '--with',
           write('with.json', '{"post_quantum": true}'), '--out', 'next.json')
    os.replace('next.json', '.pleiad/config.json')
    restart(new)
    done = run(*sign, env=new)
    ok('once it is required, a new client signs', done.returncode == 0, done.stderr)
    done = run(*sign)
    ok('an old one is told why it cannot', 'TLS_POST_QUANTUM' in done.stderr, done.stderr)
    done = run('curl', '-sk', '--http2', f'https://{endpoint()}/v1/keys/{"A" * 22}')
    ok('so is one that starts no session', 'tls-post-quantum' in done.stdout, done.stdout)


play(test, end)
