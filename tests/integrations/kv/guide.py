#!/usr/bin/python3
"""The commands of the guide on moving from Vault, in their order, beside a real Vault server. TAP.

Vault looks for cloud metadata, so all of this runs in a network namespace that has nothing but loopback.
"""
import json
import os
import re
import shutil
import signal
import subprocess
from urllib.parse import quote

import hvac

from store import PLEIAD, end, must, ok, path, play, pleiad, read, run, said, skip, start, stop, until, vaults
from harness.certificates import certify
from harness.agents import b64, isolate

GUIDE = os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../../docs/guides/move-from-vault.md')
OLD, NEW, HELLO = 'http://127.0.0.1:8300', 'https://127.0.0.1:8200', b64(b'hello')
SECRETS = {'shop/db': {'password': 'one two'}, 'deep/er/b c': {'n': [1234567890123, {'x': None}]},
           'field': {'data': 'inner', 'other': '2'}, 'object': {'data': {'k': 'a\\nb'}, 'other': '2'}}
agents = []


def fill_vault():
    with open('dev.log', 'w') as log:
        start('vault', 'server', '-dev', '-dev-root-token-id=root', '-dev-listen-address=' + OLD[7:], stdout=log,
              stderr=subprocess.STDOUT)
    until(lambda: run('vault', 'secrets', 'enable', 'transit', env={'VAULT_ADDR': OLD}).returncode == 0)
    old = hvac.Client(OLD, 'root')
    until(lambda: run('vault', 'read', 'secret/config', env={'VAULT_ADDR': OLD}).returncode == 0)
    for name, data in {**SECRETS, 'deleted': {'a': 'b'}}.items():
        old.secrets.kv.v2.create_or_update_secret(name, data)
    old.secrets.kv.v2.delete_latest_version_of_secret('deleted')
    old.secrets.transit.create_key('cards', exportable=True)
    return [old.secrets.transit.encrypt_data(key, HELLO)['data']['ciphertext'] for key in ('orders', 'cards')]


def test():
    if not isolate() or not shutil.which('vault'):
        return skip('the guide', 'there is no vault on PATH' if not shutil.which('vault') else
                    'no network of its own can be made here')
    os.environ['PATH'] = os.path.dirname(PLEIAD) + ':' + os.environ['PATH']
    stored, card = fill_vault()
    pleiad('team', 'init', 'ann', '--threshold', '1', '--no-passphrase')
    pleiad('dev', 'up', '--witnesses')
    certify('tls-ca', issuer=None)
    certify('server', 'subjectAltName=IP:127.0.0.1')
    script = ''.join(re.findall(r'^```sh\n(.*?)^```', read(GUIDE), re.M | re.S))
    script = script.replace('https://vault.example.org:8200', OLD).replace('0.0.0.0', '127.0.0.1')
    done = run('sh', '-ec', 'trap \'echo "PLEIAD_AGENT_PID=$PLEIAD_AGENT_PID"\' EXIT\n' + script,
               env={'stored': stored, 'card': card})
    agents.extend(int(pid) for pid in re.findall(r"PLEIAD_AGENT_PID='?(\d+)", done.stdout))
    ok("the guide's commands succeed in their order", done.returncode == 0, done.stderr)

    local = {'VAULT_ADDR': 'unix://' + path('run/transit.sock'), 'VAULT_TOKEN': 'unused'}
    copied = {name: json.loads(must('curl', '-s', '--unix-socket', 'run/transit.sock',
                                    'http://agent/v1/secret/data/' + quote(name)))['data']['data'] for name in SECRETS}
    ok('the secrets are copied exactly', copied == SECRETS, copied)

    shop = {'VAULT_ADDR': NEW, 'VAULT_CACERT': 'tls-ca.crt'}
    must('vault', 'login', '-', input=read('shop.token').strip(), env=shop)
    ok('an application logs in and reads its secret',
       run('vault', 'kv', 'get', '-field=password', 'secret/shop/db', env=shop).stdout == 'one two')
    moved = re.search(r'vault:v\d+:[\w+/=]+', must('vault', 'write', 'transit/encrypt/orders', 'plaintext=' + HELLO,
                                                   env=shop))[0]
    victim = next(iter(vaults()))
    stop(victim)
    pleiad('dev', 'up', '--replace', str(vaults()[victim]['number']))
    done = run(PLEIAD, 'repair', '--all')
    ok('the administrator repairs keys and secrets after a lost vault', done.returncode == 0, said(done))
    reads = [run('vault', 'kv', 'get', '-field=password', 'secret/shop/db', env={**env, 'VAULT_MAX_RETRIES': '0'})
             for env in (shop, local)]
    ok("an agent's first read succeeds, although the witnesses in every vault's configuration have changed",
       [done.stdout for done in reads] == ['one two'] * 2, *(done.stderr for done in reads))
    ok('and the keys go on decrypting', all(
        HELLO in run('vault', 'write', 'transit/decrypt/' + key, 'ciphertext=' + text, env=env).stdout
        for key, text, env in (('orders', moved, shop), ('cards-copy', card, local))))


def finish():
    for pid in agents:
        os.kill(pid, signal.SIGTERM)
    end()


play(test, finish)
