"""The rows of typed keys: a vault through the SDK, beside Vault's Transit engine and the floor program."""
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import transit
from report import Row
from world import memory_kib

SERVER_CPU, LOAD_CPU = 0, 1
ROUNDS, ROUND_MS, CONNECTIONS, BATCH, BATCH_CONNECTIONS, GRANTS = 3, 1000, 64, 256, 4, 8
MODULE_THREADS = 16
OPERATIONS = {'ed25519': ('Ed25519 sign', 'ed25519'), 'p256': ('P-256 sign', 'p256'),
              'wrap': ('AES-256-GCM wrap', 'aes256_gcm'), 'mac': ('HMAC-SHA-256', 'hmac_sha256')}
Contenders = dict[str, Callable[[], float]]


class Servers:
    """A new vault with one key for each operation, the floor program, and Vault if it can run."""

    def __init__(self, bench: Any, with_peer: bool) -> None:
        self.b, self.w = bench, bench.w
        self.ms = 200 if bench.quick else ROUND_MS
        self.home = tempfile.mkdtemp(prefix='typed.', dir=self.w.dir)
        self.pid = self.start_vault()
        self.floor, self.floor_port = self.w.floor('bench_floor', 'h2', self.w.dir, '1', cpu=bench.cpu(SERVER_CPU))
        self.peer = None
        if with_peer and not bench.quick:
            if transit.why_not():
                print(f'  skipped Vault: {transit.why_not()}', flush=True)
            else:
                self.peer = transit.Transit(self.w, bench.cpu(SERVER_CPU))

    def pleiad(self, *args: str) -> str:
        return str(self.w.run(['pleiad', *args, '--dir', self.home]))

    def start_vault(self) -> int:
        self.w.authority()
        shutil.copytree(self.w.path('authority'), f'{self.home}/authority')
        self.w.run(['bench_load', 'config', f'{self.home}/authority/root.pem', f'{self.home}/operator.pem',
                    f'{self.home}/config.json', 'anyone'])
        self.w.homes.add(self.home)
        self.pleiad('dev', 'up', '--vaults', '1')
        with open(f'{self.home}/run/vault-1.pid') as f:
            pid = f.read().split()[0]
        if self.b.cpu(SERVER_CPU) is not None:
            self.w.run(['taskset', '--all-tasks', '--cpu-list', '--pid', str(SERVER_CPU), pid])
        for name, (_, key_type) in OPERATIONS.items():
            self.pleiad('key', 'create', '--type', key_type, '--name', name)
        return int(pid)

    def close(self) -> None:
        if self.peer:
            self.peer.close()
        self.w.floor_end(self.floor)
        self.pleiad('dev', 'down')
        self.w.homes.remove(self.home)
        shutil.rmtree(self.home)

    def client(self, *args: object, pinned: bool = True, env: tuple[str, ...] = ()) -> str:
        """The client's descriptors go to memory, so that its fsync calls do not delay the server's."""
        with tempfile.TemporaryDirectory(prefix='pleiad-bench.', dir='/dev/shm') as scratch:
            if self.peer:
                shutil.copy(self.w.path('transit.token'), scratch)
            return str(self.w.run(['env', '-C', scratch, *env, 'bench_typed', *map(str, args)],
                                  cpu=self.b.cpu(LOAD_CPU) if pinned else None))

    def contenders(self, value: Callable[[Any], float], op: str, batch: int, connections: int) -> Contenders:
        def load(driver: str, target: str, pid: int) -> Callable[[], float]:
            return lambda: value(json.loads(self.client(driver, target, op, batch, connections, self.ms, pid)))
        found = {'pleiad': load('sdk', self.home, self.pid)}
        if self.peer:
            found[self.peer.name] = load('transit', self.peer.address, self.peer.pid)
        if batch > 1:
            found['floor: the library alone'] = lambda: value(json.loads(self.client('bare', op, self.ms // 4)))
        elif op in OPERATIONS:
            found['floor'] = load('floor', f'127.0.0.1:{self.floor_port}', self.floor.pid)
        return found


@contextmanager
def servers(bench: Any, with_peer: bool = True) -> Iterator[Servers]:
    rounds, bench.rounds = bench.rounds, min(bench.rounds, ROUNDS)
    s = Servers(bench, with_peer)
    try:
        yield s
    finally:
        bench.rounds = rounds
        s.close()


@contextmanager
def agent(s: Servers) -> Iterator[dict[str, str]]:
    """The variables of an agent that shares the vault's core."""
    process = s.w.start(['pleiad', 'agent', '--dir', s.home, '--socket-dir', f'{s.home}/agent', '--json'],
                        cpu=s.b.cpu(SERVER_CPU), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        yield json.loads(process.stdout.readline())
    finally:
        s.w.stop(process)


def resident_mib(pid: int) -> float:
    return float(memory_kib(pid)) / 1024  # type: ignore[no-untyped-call]


def median_latency(got: Any) -> float:
    return float(got['p50_us'])


def per_cpu_second(got: Any) -> float:
    return float(got['operations'] / got['cpu_seconds'])


def operations(bench: Any) -> Row:
    row = Row('typed-operations', 'Sign, wrap and MAC on 64 connections',
              [f'bench_typed sdk|transit|floor TARGET OP 1 {CONNECTIONS} MS PID'],
              "7 times Vault's rate, and 0.75 of the floor's")
    with servers(bench) as s:
        for op, (workload, _) in OPERATIONS.items():
            bench.turns(row, workload, '1/cpu-s', s.contenders(per_cpu_second, op, 1, CONNECTIONS))
    return row


def batches(bench: Any) -> Row:
    row = Row('typed-batches', 'Sign, wrap and MAC in batches of 256',
              [f'bench_typed sdk|transit TARGET OP {BATCH} {BATCH_CONNECTIONS} MS PID', 'bench_typed bare OP MS'],
              "twice Vault's rate, and for signing 0.7 of the library's")
    with servers(bench) as s:
        for op, (workload, _) in OPERATIONS.items():
            bench.turns(row, workload, '1/cpu-s', s.contenders(per_cpu_second, op, BATCH, BATCH_CONNECTIONS))
    return row


def rsa(bench: Any) -> Row:
    row = Row('typed-rsa', 'RSA signatures on 64 connections',
              [f'bench_typed sdk|transit TARGET rsa2048|rsa3072 1 {CONNECTIONS} MS PID', 'openssl speed -mr TYPE'],
              "0.8 of `openssl speed`, and more than Vault's rate")
    with servers(bench) as s:
        def speed(key_type: str) -> Callable[[], float]:
            command = ['openssl', 'speed', '-mr', '-seconds', '1', key_type]
            return lambda: float(s.w.run(command, cpu=bench.cpu(SERVER_CPU)).split('+F2:')[1].split(':')[2])
        for key_type in 'rsa2048', 'rsa3072':
            s.pleiad('key', 'create', '--type', key_type, '--name', key_type)
            contenders = s.contenders(per_cpu_second, key_type, 1, CONNECTIONS)
            bench.turns(row, f'RSA-{key_type[3:]} sign', '1/cpu-s', {**contenders, 'openssl speed': speed(key_type)})
    return row


def latency(bench: Any) -> Row:
    row = Row('typed-latency', 'One client, one signature at a time',
              ['bench_typed sdk|transit|floor TARGET ed25519 1 1 MS PID'], "1.25 times the floor's latency")
    with servers(bench) as s:
        bench.turns(row, 'Ed25519 sign, median latency', 'us', s.contenders(median_latency, 'ed25519', 1, 1))
    return row


def creation(bench: Any) -> Row:
    row = Row('typed-creation', 'Key creation on 64 connections',
              [f'bench_typed sdk|transit TARGET create 1 {CONNECTIONS} MS PID'], "8 times Vault's rate")
    with servers(bench) as s:
        bench.turns(row, 'Ed25519 keys', '1/cpu-s', s.contenders(per_cpu_second, 'create', 1, CONNECTIONS))
    return row


def agent_transit(bench: Any) -> Row:
    row = Row('agent-transit', 'Transit through the agent on 64 connections',
              [f'bench_typed transit SOCKET|ADDRESS OP 1 {CONNECTIONS} MS PID+PID'], "3 times Vault's rate")
    with servers(bench) as s, agent(s) as variables:
        def load(op: str, target: str, pids: object) -> Callable[[], float]:
            return lambda: per_cpu_second(json.loads(s.client('transit', target, op, 1, CONNECTIONS, s.ms, pids)))
        socket, both = variables['VAULT_ADDR'].removeprefix('unix://'), f'{s.pid}+{variables["PLEIAD_AGENT_PID"]}'
        for op, (workload, _) in OPERATIONS.items():
            contenders = {'pleiad': load(op, socket, both)}
            if s.peer:
                contenders[s.peer.name] = load(op, s.peer.address, s.peer.pid)
            bench.turns(row, workload, '1/cpu-s', contenders)
    return row


def agent_pkcs11(bench: Any) -> Row:
    row = Row('agent-pkcs11', f'P-256 signatures through PKCS#11 on {MODULE_THREADS} threads',
              [f'bench_typed pkcs11|threads MODULE|FOLDER p256 1 {MODULE_THREADS} MS 0+PID[+PID]'],
              "half of the direct SDK's rate")
    with servers(bench, with_peer=False) as s, agent(s) as variables:
        def load(driver: str, target: str, pids: str) -> Callable[[], float]:
            return lambda: per_cpu_second(json.loads(s.client(driver, target, 'p256', 1, MODULE_THREADS, s.ms, pids,
                                                              env=('PLEIAD_AGENT=' + variables['PLEIAD_AGENT'],))))
        module = os.path.join(s.w.build, 'integrations/pkcs11/pleiad-pkcs11.so')
        bench.turns(row, 'P-256 sign, all processes', '1/cpu-s', {
            'pleiad': load('pkcs11', module, f'0+{s.pid}+{variables["PLEIAD_AGENT_PID"]}'),
            'the direct SDK': load('threads', s.home, f'0+{s.pid}')})
    return row


def fill_under_grants(s: Servers, keys: int) -> None:
    """A vault remembers 30,000 requests of one caller for a day, so each grant goes to a new client key."""
    policy, client_key = f'{s.home}/policy.json', f'{s.home}/client.pem'
    with open(policy, 'w') as f:
        json.dump(json.loads(s.pleiad('key', 'attest', '--key', 'ed25519'))['policy'], f)
    for _ in range(GRANTS):
        s.w.run(['bench_load', 'key', client_key])
        s.client('fill', s.home, keys // GRANTS, policy, pinned=False)
        os.remove(client_key)


def memory(bench: Any) -> Row:
    row = Row('typed-memory', 'Memory of a vault with typed keys', ['bench_typed fill FOLDER KEYS'], '15 MiB idle')
    keys = bench.keys // 10
    with servers(bench) as s:
        row.put('idle', 'pleiad', 'MiB', [resident_mib(s.pid)])
        if s.peer:
            row.put('idle', s.peer.name, 'MiB', [resident_mib(s.peer.pid)])
        s.client('fill', s.home, keys, pinned=False)
        row.put(f'{keys:,} keys with a policy each', 'pleiad', 'MiB', [resident_mib(s.pid)])
    return row


def many_keys(bench: Any) -> Row:
    row = Row('many-keys', 'Memory with 100,000 typed keys', ['bench_typed fill FOLDER KEYS POLICY'], '100 MiB')
    with servers(bench, with_peer=False) as s:
        fill_under_grants(s, bench.keys)
        row.put(f'{bench.keys:,} keys under {GRANTS} grants', 'pleiad', 'MiB', [resident_mib(s.pid)])
    return row


ROWS = {'typed-operations': operations, 'typed-batches': batches, 'typed-latency': latency,
        'typed-rsa': rsa, 'typed-creation': creation, 'typed-memory': memory, 'many-keys': many_keys,
        'agent-transit': agent_transit, 'agent-pkcs11': agent_pkcs11}
