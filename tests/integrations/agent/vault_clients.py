#!/usr/bin/python3
"""HashiCorp Vault's command and server, sops, cosign, and Kubernetes' API server.

They are optional (conda-forge: vault, go-sops, cosign, kubernetes-server). They look for services on the internet
and for cloud metadata, so they run only in a network namespace that has nothing but loopback.
"""
import base64
import json
import os
import shutil
import signal
import subprocess
import sys

import hvac

import vault_migration
from harness import vault_keys
from harness.agents import Agent, b64, end, isolate, must, ok, path, play, pleiad, read, run, skip, start, until, write


def vault_command(agent):
    def vault(*args):
        return must('vault', *args, env=agent.env).strip()
    ok('vault status finds it unsealed', json.loads(vault('status', '-format=json'))['sealed'] is False)
    vault('write', '-f', 'transit/keys/orders')
    sealed = vault('write', '-field=ciphertext', 'transit/encrypt/orders', 'plaintext=' + b64(b'hello'))
    ok('vault write rotates', vault('write', '-f', '-field=latest_version', 'transit/keys/orders/rotate') == '2')
    sealed = vault('write', '-field=ciphertext', 'transit/rewrap/orders', 'ciphertext=' + sealed)
    ok('encrypts, rewraps and decrypts', sealed.startswith('vault:v2:')
       and vault('write', '-field=plaintext', 'transit/decrypt/orders', 'ciphertext=' + sealed) == b64(b'hello'))
    ok('vault list and read show the key', 'orders' in vault('list', 'transit/keys').split()
       and vault('read', '-field=type', 'transit/keys/orders') == 'aes256-gcm96')
    failed = run('vault', 'write', 'transit/decrypt/orders', 'ciphertext=x', env=agent.env)
    ok('and it prints an error of the agent', '* invalid ciphertext: no prefix' in failed.stderr, failed.stderr)


def vault_server(agent):
    """The server's address is a Unix socket, and so is that of its seal."""
    agent.put('keys/unseal')
    write('server.json', json.dumps({
        'storage': {'file': {'path': path('storage')}}, 'disable_mlock': True,
        'listener': {'unix': {'address': path('server.sock')}},
        'seal': {'transit': {'address': agent.env['VAULT_ADDR'], 'token': 'unused', 'mount_path': 'transit/',
                             'key_name': 'unseal'}}}))
    env = {'VAULT_ADDR': 'unix://' + path('server.sock')}

    def boot():
        with open('server.log', 'w') as log:
            return start('vault', 'server', '-config=server.json', stdout=log, stderr=subprocess.STDOUT)

    def status():
        return json.loads(run('vault', 'status', '-format=json', env=env).stdout or '{}')

    def stop(server):
        server.terminate()
        server.wait()
    server = boot()
    ok('a Vault server starts with its seal at the agent', until(status), read('server.log'))
    env['VAULT_TOKEN'] = json.loads(must('vault', 'operator', 'init', '-format=json', env=env))['root_token']
    until(lambda: run('vault', 'write', 'cubbyhole/note', 'text=kept', env=env).returncode == 0)
    stop(server)
    agent.put('keys/unseal/rotate')
    server = boot()
    ok('after a restart and a rotation it unseals itself',
       until(lambda: run('vault', 'read', '-field=text', 'cubbyhole/note', env=env).stdout == 'kept'),
       read('server.log'))
    stop(server)
    pleiad('key', 'freeze', '--key', 'unseal')
    server = boot()
    ok('but not once the key is frozen', server.wait(60) != 0 and 'permission denied' in read('server.log'),
       read('server.log'))


def moving_from_vault(agent):
    """With --record, this also renews the file that the short test reads."""
    vault = {'VAULT_ADDR': 'http://127.0.0.1:8200', 'VAULT_TOKEN': 'root'}
    with open('dev.log', 'w') as log:
        start('vault', 'server', '-dev', '-dev-root-token-id=root', stdout=log, stderr=subprocess.STDOUT)
    until(lambda: run('vault', 'secrets', 'enable', 'transit', env=vault).returncode == 0)
    client = hvac.Client(vault['VAULT_ADDR'], 'root')

    def call(route, body):
        return client.adapter.request('GET' if body is None else 'POST', '/v1/transit/' + route, json=body)['data']
    recorded = vault_keys.record(call)
    if '--record' in sys.argv:
        write(vault_keys.RECORDED, json.dumps(recorded, indent=1) + '\n')
    vault_migration.check(agent, recorded)
    large = b64(os.urandom(500000))
    call('keys/files', {'exportable': True, 'allow_plaintext_backup': True})
    sealed = call('encrypt/files', {'plaintext': large})['ciphertext']
    for _ in range(3):
        call('keys/files/rotate', {})
    backup = must('vault', 'read', '-field=backup', 'transit/backup/files', env=vault)
    must('vault', 'write', 'transit/restore/files', 'backup=-', input=backup + '\n', env=agent.env)
    ok("the vault command moves a key, and a large ciphertext of Vault's decrypts",
       agent.put('decrypt/files', ciphertext=sealed) == (200, {'plaintext': large}))
    call('keys/rsa', {'type': 'rsa-2048', 'exportable': True})
    first = call('encrypt/rsa', {'plaintext': b64(b'hello')})['ciphertext']
    call('keys/rsa/rotate', {})
    key = agent.put('restore', export=call('export/encryption-key/rsa', None))
    moved = agent.put('rewrap/rsa', ciphertext=first)[1].get('ciphertext', '')
    ok("an RSA key's older version decrypts, and its latest stays the same",
       moved.startswith('vault:v2:') and call('decrypt/rsa', {'ciphertext': moved})['plaintext'] == b64(b'hello'), key)
    sealed = call('encrypt/files', {'plaintext': large, 'key_version': 3})['ciphertext']
    call('keys/files/config', {'min_decryption_version': 4, 'min_encryption_version': 4, 'auto_rotate_period': '720h'})
    call('keys/files/trim', {'min_available_version': 3})
    key = agent.put('restore/trimmed', backup=call('backup/files', None)['backup'])[1]
    agent.put('keys/trimmed/config', min_decryption_version=1)
    ok('a trimmed key keeps its settings and remaining versions', key['auto_rotate_period'] == 720 * 3600
       and agent.put('decrypt/trimmed', ciphertext=sealed) == (200, {'plaintext': large}), key)


def sops(agent):
    agent.put('keys/sops')
    write('plain.yaml', 'password: hunter2\n')
    write('sealed.yaml', must('sops', 'encrypt', '--hc-vault-transit', 'http://pleiad/v1/transit/keys/sops',
                              'plain.yaml', env=agent.env))
    ok('sops encrypts a file', 'hunter2' not in read('sealed.yaml') and 'vault:v1:' in read('sealed.yaml'))
    ok('and decrypts it', must('sops', 'decrypt', 'sealed.yaml', env=agent.env) == read('plain.yaml'))
    pleiad('key', 'freeze', '--key', 'sops')
    ok('but not once the key is frozen', '403' in run('sops', 'decrypt', 'sealed.yaml', env=agent.env).stderr)


def cosign(agent):
    key = 'hashivault://images'
    must('cosign', 'generate-key-pair', '--kms', key, env=agent.env)
    ok('cosign creates a key', read('cosign.pub') == pleiad('key', 'public', '--key', 'images', '--format', 'pem'))
    write('signing.json', must('cosign', 'signing-config', 'create'))
    write('root.json', must('cosign', 'trusted-root', 'create'))
    write('image.tar', 'image')
    must('cosign', 'sign-blob', '--key', key, '--signing-config', 'signing.json', '--trusted-root', 'root.json',
         '--oidc-disable-ambient-providers', '--bundle', 'image.bundle', '--yes', 'image.tar', env=agent.env)

    def verifies(public_key, file):
        return run('cosign', 'verify-blob', '--key', public_key, '--bundle', 'image.bundle', '--trusted-root',
                   'root.json', '--insecure-ignore-tlog', file, env=agent.env).returncode == 0
    ok('its signature verifies with the public key', verifies('cosign.pub', 'image.tar'))
    ok('and through the agent', verifies(key, 'image.tar'))
    ok('but not for another file', not verifies(key, write('other.tar', 'other')))


def kubernetes(_):
    """With a threshold key. Leaves a vault down, so it comes last."""
    pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'cluster', '--threshold', '2')
    agent = Agent('kms', '--kms-key', 'cluster')
    etcd, api = 'http://127.0.0.1:2379', 'https://127.0.0.1:6443'
    must('openssl', 'genrsa', '-out', 'accounts.key')
    write('tokens.csv', 'admin-token,admin,1,system:masters\n')
    write('encryption.json', json.dumps({
        'apiVersion': 'apiserver.config.k8s.io/v1', 'kind': 'EncryptionConfiguration',
        'resources': [{'resources': ['secrets'], 'providers': [
            {'kms': {'apiVersion': 'v2', 'name': 'pleiad', 'endpoint': f'unix://{agent.dir}/kms.sock'}}]}]}))
    log = open('kubernetes.log', 'w')
    start('etcd', '--data-dir', 'etcd', '--unsafe-no-fsync', stdout=log, stderr=log)

    def request(route, *options):
        return run('curl', '-fsk', '-H', 'Authorization: Bearer admin-token', api + route, *options).stdout

    def boot():
        server = start('kube-apiserver', '--etcd-servers', etcd, '--cert-dir', 'certs', '--token-auth-file',
                       'tokens.csv',
                       '--bind-address', '127.0.0.1', '--advertise-address', '127.0.0.1', '--endpoint-reconciler-type',
                       'none', '--service-account-issuer', api, '--service-account-key-file', 'accounts.key',
                       '--service-account-signing-key-file', 'accounts.key', '--encryption-provider-config',
                       'encryption.json', stdout=log, stderr=log)
        ok('kube-apiserver becomes ready',
           until(lambda: request('/readyz') == 'ok' and request('/api/v1/namespaces/default')),
           read('kubernetes.log')[-2000:])
        return server

    def store(name):
        """Returns what etcd then holds."""
        request('/api/v1/namespaces/default/secrets', '--json',
                json.dumps({'metadata': {'name': name}, 'stringData': {'password': 'hunter2'}}))
        found = must('curl', '-fs', etcd + '/v3/kv/range', '-d',
                     json.dumps({'key': b64(b'/registry/secrets/default/' + name.encode())}))
        return base64.b64decode(json.loads(found)['kvs'][0]['value'])
    server = boot()
    stored = store('first')
    ok('it stores a Secret under the threshold key', stored.startswith(b'k8s:enc:kms:v2:pleiad:')
       and b'PLT\1' in stored and b'hunter2' not in stored, stored)
    server.kill()
    server.wait()
    pleiad('key', 'rotate', '--key', 'cluster')
    first = json.loads(read('.pleiad/keys/cluster.key'))['vaults'][0]['vault_id']
    vaults = json.loads(pleiad('dev', 'status', '--json'))['vaults']
    os.kill(next(vault['vault_pid'] for vault in vaults if vault['vault_id'] == first), signal.SIGKILL)
    server = boot()
    ok('and reads it after a rotation, a restart and the loss of a vault',
       b64(b'hunter2') in request('/api/v1/namespaces/default/secrets/first'))
    ok('new Secrets use the new version', b'/v2' in store('second'))
    server.kill()
    ok('that agent ends cleanly', agent.stop(), read(agent.log))


def test():
    if not isolate():
        return skip("Vault's clients", 'no network of its own can be made here')
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '4')
    agent = Agent('run')
    for program, part in (('vault', vault_command), ('vault', vault_server), ('vault', moving_from_vault),
                          ('sops', sops), ('cosign', cosign), ('kube-apiserver', kubernetes)):
        if shutil.which(program):
            part(agent)
        else:
            skip(part.__name__, f'there is no {program} on PATH')
    ok('the agent ends cleanly', agent.stop(), read(agent.log))


play(test, end)
