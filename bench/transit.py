"""HashiCorp Vault's Transit engine as a peer: one raft node, TLS, a file audit device, and a token
without the default policy. Vault is optional and never shipped.

Its binary looks for cloud metadata services, so it runs only in a network namespace that has nothing
but loopback.
"""
import ctypes
import http.client
import json
import os
import shutil
import socket
import ssl
import subprocess
import time
from typing import Any

CLONE_NEWNET = 0x40000000
QUIET = ['SNOWFLAKE_DISABLE_PLATFORM_DETECTION=true', 'CHECKPOINT_DISABLE=1', 'AWS_EC2_METADATA_DISABLED=true',
         'SOPS_DISABLE_VERSION_CHECK=1']
KEYS = {'ed25519': {'type': 'ed25519'}, 'p256': {'type': 'ecdsa-p256'}, 'wrap': {'type': 'aes256-gcm96'},
        'mac': {'type': 'hmac', 'key_size': 32}, 'rsa2048': {'type': 'rsa-2048'}, 'rsa3072': {'type': 'rsa-3072'}}
POLICY = 'path "transit/*" { capabilities = ["create", "update"] }'
WAIT_S = 60


def isolate() -> None:
    """Moves this process, and so all that it starts, into a new network namespace if Vault is installed."""
    if shutil.which('vault') and ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0:
        subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)


def why_not() -> str:
    """Why Vault cannot run; empty if it can."""
    if not shutil.which('vault'):
        return 'there is no `vault` on PATH'
    if [name for _, name in socket.if_nameindex()] != ['lo']:
        return 'this process has a network besides loopback, and may not make a namespace without one'
    return ''


def free_port() -> int:
    with socket.socket() as s:
        s.bind(('127.0.0.1', 0))
        return int(s.getsockname()[1])


class Transit:
    """A new, unsealed server with one key for each operation."""

    def __init__(self, world: Any, cpu: int | None) -> None:
        if why_not():
            raise RuntimeError('Vault must not run: ' + why_not())
        self.w, self.dir, self.port, self.token = world, world.path('transit'), free_port(), ''
        self.address = f'127.0.0.1:{self.port}'
        os.makedirs(f'{self.dir}/raft')
        self.write_config()
        with open(f'{self.dir}/server.log', 'w') as log:
            self.process = world.start(['env', '-i', f'HOME={self.dir}', *QUIET, shutil.which('vault'), 'server',
                                        f'-config={self.dir}/config.json'], cpu=cpu, stdout=log, stderr=log)
        self.pid = self.process.pid
        self.name = 'Vault ' + self.wait_for('sys/seal-status')['version']
        self.set_up()

    def write_config(self) -> None:
        self.w.run(['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes',
                    '-subj', '/CN=localhost', '-addext', 'subjectAltName=IP:127.0.0.1',
                    '-keyout', f'{self.dir}/key.pem', '-out', f'{self.dir}/cert.pem'])
        cluster = f'127.0.0.1:{free_port()}'
        listener = {'address': self.address, 'cluster_address': cluster, 'tls_cert_file': f'{self.dir}/cert.pem',
                    'tls_key_file': f'{self.dir}/key.pem'}
        with open(f'{self.dir}/config.json', 'w') as f:
            json.dump({'storage': {'raft': {'path': f'{self.dir}/raft', 'performance_multiplier': '1'}},
                       'listener': {'tcp': listener}, 'api_addr': f'https://{self.address}',
                       'cluster_addr': f'https://{cluster}', 'disable_mlock': True}, f)

    def call(self, path: str, body: Any = None) -> Any:
        context = ssl.create_default_context(cafile=f'{self.dir}/cert.pem')
        connection = http.client.HTTPSConnection('127.0.0.1', self.port, context=context, timeout=WAIT_S)
        try:
            connection.request('GET' if body is None else 'POST', '/v1/' + path,
                               None if body is None else json.dumps(body), {'X-Vault-Token': self.token})
            response = connection.getresponse()
            text = response.read()
        finally:
            connection.close()
        if response.status >= 300:
            raise RuntimeError(f'Vault: {path}: {response.status} {text[:300]!r}')
        return json.loads(text) if text else None

    def wait_for(self, path: str) -> Any:
        end = time.monotonic() + WAIT_S
        while time.monotonic() < end and self.process.poll() is None:
            try:
                return self.call(path)
            except (OSError, RuntimeError):
                time.sleep(0.1)
        with open(f'{self.dir}/server.log') as log:
            raise RuntimeError('Vault did not start: ' + log.read()[-2000:])

    def set_up(self) -> None:
        secrets = self.call('sys/init', {'secret_shares': 1, 'secret_threshold': 1})
        self.call('sys/unseal', {'key': secrets['keys'][0]})
        self.token = secrets['root_token']
        self.wait_for('sys/mounts')
        self.call('sys/audit/file', {'type': 'file', 'options': {'file_path': f'{self.dir}/audit.log'}})
        self.call('sys/mounts/transit', {'type': 'transit'})
        for name, options in KEYS.items():
            self.call('transit/keys/' + name, options)
        self.call('sys/policies/acl/bench', {'policy': POLICY})
        token = self.call('auth/token/create', {'policies': ['bench'], 'no_default_policy': True})
        with open(self.w.path('transit.token'), 'w') as f:
            f.write(token['auth']['client_token'])
        with open(self.w.path('transit.ciphertext'), 'w') as f:
            f.write(self.call('transit/encrypt/wrap', {'plaintext': 'A' * 43 + '='})['data']['ciphertext'])

    def audit_bytes_of_use(self, uses: int = 100) -> float:
        before = os.path.getsize(f'{self.dir}/audit.log')
        for _ in range(uses):
            self.call('transit/encrypt/wrap', {'plaintext': 'aGk='})
        return (os.path.getsize(f'{self.dir}/audit.log') - before) / uses

    def close(self) -> None:
        self.w.stop(self.process, patience=2)
        shutil.rmtree(self.dir)
