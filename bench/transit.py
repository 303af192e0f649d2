"""HashiCorp Vault's Transit and KV engines as a peer: Raft storage, TLS, a file audit device, and a token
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

import kv
from links import Links, free_port, wait_until

CLONE_NEWNET = 0x40000000
QUIET = ['SNOWFLAKE_DISABLE_PLATFORM_DETECTION=true', 'CHECKPOINT_DISABLE=1', 'AWS_EC2_METADATA_DISABLED=true',
         'SOPS_DISABLE_VERSION_CHECK=1']
KEYS = {'ed25519': {'type': 'ed25519'}, 'p256': {'type': 'ecdsa-p256'}, 'wrap': {'type': 'aes256-gcm96'},
        'mac': {'type': 'hmac', 'key_size': 32}, 'rsa2048': {'type': 'rsa-2048'}, 'rsa3072': {'type': 'rsa-3072'}}
POLICY = '''path "transit/*" { capabilities = ["create", "update"] }
path "secret/*" { capabilities = ["create", "update", "read", "list"] }'''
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


def may_run(quick: bool) -> bool:
    """Whether a row has Vault beside it. If not, this prints why."""
    reason = 'this is a quick run' if quick else why_not()
    if reason:
        print(f'  skipped Vault: {reason}', flush=True)
    return not reason


class Node:
    """One server. With `links`, clients and other nodes reach it through relays."""

    def __init__(self, world: Any, folder: str, cpu: int | None, links: Links | None) -> None:
        self.w, self.dir, self.cpu, self.token = world, folder, cpu, ''
        self.port, cluster_port = free_port(), free_port()
        self.address, cluster = (f'127.0.0.1:{links.add(p) if links else p}' for p in (self.port, cluster_port))
        os.makedirs(f'{folder}/raft')
        listener = {'address': f'127.0.0.1:{self.port}', 'cluster_address': f'127.0.0.1:{cluster_port}',
                    'tls_cert_file': kv.certificate(world), 'tls_key_file': world.path('kv.key')}
        with open(f'{folder}/config.json', 'w') as f:
            json.dump({'storage': {'raft': {'path': f'{folder}/raft', 'performance_multiplier': '1'}},
                       'listener': {'tcp': listener}, 'api_addr': f'https://{self.address}',
                       'cluster_addr': f'https://{cluster}', 'disable_mlock': True}, f)
        self.start()

    def start(self) -> None:
        if why_not():
            raise RuntimeError('Vault must not run: ' + why_not())
        with open(f'{self.dir}/server.log', 'w') as log:
            self.process = self.w.start(['env', '-i', f'HOME={self.dir}', *QUIET, shutil.which('vault'), 'server',
                                         f'-config={self.dir}/config.json'], cpu=self.cpu, stdout=log, stderr=log)
        self.version = self.wait_for('sys/seal-status')['version']

    def call(self, path: str, body: Any = None) -> Any:
        text = self.exchange(path, None if body is None else json.dumps(body).encode())
        return json.loads(text) if text else None

    def exchange(self, path: str, body: bytes | None = None) -> bytes:
        context = ssl.create_default_context(cafile=kv.certificate(self.w))
        connection = http.client.HTTPSConnection('127.0.0.1', self.port, context=context, timeout=WAIT_S)
        try:
            connection.request('GET' if body is None else 'POST', '/v1/' + path, body, {'X-Vault-Token': self.token})
            response = connection.getresponse()
            text = response.read()
        finally:
            connection.close()
        if response.status >= 300:
            raise RuntimeError(f'Vault: {path}: {response.status} {text[:300]!r}')
        return text

    def initialise(self) -> dict[str, str]:
        """Takes the new root token, and returns the request that unseals the node."""
        secrets = self.call('sys/init', {'secret_shares': 1, 'secret_threshold': 1})
        self.token = secrets['root_token']
        return {'key': secrets['keys'][0]}

    def lose(self) -> None:
        """Destroys the node's data, and starts an empty node at its address."""
        self.w.stop(self.process, patience=0)
        shutil.rmtree(f'{self.dir}/raft')
        os.mkdir(f'{self.dir}/raft')
        self.start()

    def wait_for(self, path: str) -> Any:
        end = time.monotonic() + WAIT_S
        while time.monotonic() < end and self.process.poll() is None:
            try:
                return self.call(path)
            except (OSError, RuntimeError):
                time.sleep(0.1)
        with open(f'{self.dir}/server.log') as log:
            raise RuntimeError('Vault did not start: ' + log.read()[-2000:])


class Transit:
    """A new, unsealed cluster with a KV mount, and one key for each operation. The first of `nodes` is active."""

    def __init__(self, world: Any, cpu: int | None, nodes: int = 1, links: Links | None = None) -> None:
        self.w, self.dir = world, world.path('transit')
        self.nodes = [Node(world, f'{self.dir}/{i}', cpu, links) for i in range(nodes)]
        first = self.nodes[0]
        self.name = f'Vault {first.version}'
        self.unseal = first.initialise()
        for node in self.nodes:
            if node is not first:
                with open(kv.certificate(world)) as f:
                    node.call('sys/storage/raft/join',
                              {'leader_api_addr': f'https://{first.address}', 'leader_ca_cert': f.read()})
            node.call('sys/unseal', self.unseal)
            node.token = first.token
            first.wait_for('sys/mounts')
        self.set_up(first)
        self.recover()

    def set_up(self, node: Node) -> None:
        node.call('sys/audit/file', {'type': 'file', 'options': {'file_path': f'{self.dir}/audit.log'}})
        node.call('sys/mounts/transit', {'type': 'transit'})
        node.call('sys/mounts/secret', {'type': 'kv', 'options': {'version': '2'}})
        for name, options in KEYS.items():
            node.call('transit/keys/' + name, options)
        node.wait_for('secret/config')
        node.call('sys/policies/acl/bench', {'policy': POLICY})
        token = node.call('auth/token/create', {'policies': ['bench'], 'no_default_policy': True})
        self.token = token['auth']['client_token']

    def recover(self) -> None:
        """Starts the nodes that were killed, and waits until all of them vote and have caught up."""
        def voters() -> int:
            servers = self.nodes[0].wait_for('sys/storage/raft/configuration')['data']['config']['servers']
            return sum(server['voter'] for server in servers)

        def applied(node: Node) -> int:
            return int(node.wait_for('sys/leader').get('raft_applied_index', 0))
        for node in self.nodes:
            if node.process.poll() is not None:
                node.start()
                node.call('sys/unseal', self.unseal)
        wait_until(lambda: voters() == len(self.nodes) and len(set(map(applied, self.nodes))) == 1, "Vault's cluster")
        wait_until(lambda: any(node.call('sys/leader')['is_self'] for node in self.nodes), "Vault's election")
        self.nodes.sort(key=lambda node: not node.call('sys/leader')['is_self'])

    def snapshot(self) -> bytes:
        return self.nodes[0].exchange('sys/storage/raft/snapshot')

    def restore(self, snapshot: bytes) -> None:
        """Restores a single node that was lost. The snapshot has other keys, so the node seals itself once more."""
        node, = self.nodes
        root_token = node.token
        node.call('sys/unseal', node.initialise())
        node.wait_for('sys/mounts')
        node.exchange('sys/storage/raft/snapshot-force', snapshot)
        wait_until(lambda: node.call('sys/seal-status')['sealed'], "Vault's restore")
        node.token = root_token
        node.call('sys/unseal', self.unseal)
        node.wait_for('sys/mounts')

    def client(self, connections: int = kv.CONNECTIONS) -> kv.Server:
        return kv.Server(self.nodes[0].address, kv.certificate(self.w), self.token,
                         [node.process.pid for node in self.nodes], connections)

    def audit_bytes_of_use(self, uses: int = 100) -> float:
        before = os.path.getsize(f'{self.dir}/audit.log')
        for _ in range(uses):
            self.nodes[0].call('transit/encrypt/wrap', {'plaintext': 'aGk='})
        return (os.path.getsize(f'{self.dir}/audit.log') - before) / uses

    def close(self) -> None:
        for node in self.nodes:
            self.w.stop(node.process, patience=0)
        shutil.rmtree(self.dir)
