"""The rows of typed keys: a vault through the SDK, beside Vault's Transit engine and the floor program."""
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import deployment
import profiles
import transit
from report import Row

SERVER_CPU, LOAD_CPU = 0, 1
ROUNDS, ROUND_MS, CONNECTIONS, BATCH, BATCH_CONNECTIONS = 3, 1000, 64, 256, 4
MODULE_THREADS, IN_FLIGHT = 16, 256
OPERATIONS = {'ed25519': ('Ed25519 sign', 'ed25519'), 'p256': ('P-256 sign', 'p256'),
              'wrap': ('AES-256-GCM wrap', 'aes256_gcm'), 'mac': ('HMAC-SHA-256', 'hmac_sha256')}
Contenders = dict[str, Callable[[], float]]


class Servers:
    """Four new vaults that witness each other, with a key for each operation at the first;
    the floor program; and Vault if it can run."""

    def __init__(self, bench: Any, with_peer: bool) -> None:
        self.b, self.w = bench, bench.w
        self.ms = 200 if bench.quick else ROUND_MS
        self.home = tempfile.mkdtemp(prefix='typed.', dir=self.w.dir)
        self.start_vaults()
        self.floor, self.floor_port = self.w.floor('bench_floor', 'h2', self.w.dir, '1', cpu=bench.cpu(SERVER_CPU))
        self.peer = None
        if with_peer and not bench.quick:
            if transit.why_not():
                print(f'  skipped Vault: {transit.why_not()}', flush=True)
            else:
                self.peer = transit.Transit(self.w, bench.cpu(SERVER_CPU))

    def pleiad(self, *args: str) -> str:
        return str(self.w.run(['pleiad', *args, '--dir', self.home]))

    def start_vaults(self) -> None:
        self.w.authority()
        shutil.copytree(self.w.path('authority'), f'{self.home}/authority')
        self.w.homes.add(self.home)
        self.up('--witnesses')
        deployment.require(self.w, self.home, deployment.WITNESSED)
        for name, (_, key_type) in OPERATIONS.items():
            self.create(key_type, name)

    def up(self, *options: str) -> None:
        """Starts the vaults that are not running. All share one core, so the witnesses' time counts."""
        self.pleiad('dev', 'up', *options)
        vaults = json.loads(self.pleiad('dev', 'status', '--json'))['vaults']
        self.first, self.pid = vaults[0]['vault_id'], int(vaults[0]['vault_pid'])
        self.pids = '+'.join(str(v['vault_pid']) for v in vaults)
        for pid in self.pids.split('+') if self.b.cpu(SERVER_CPU) is not None else []:
            self.w.run(['taskset', '--all-tasks', '--cpu-list', '--pid', str(SERVER_CPU), pid])

    def create(self, key_type: str, name: str) -> None:
        self.pleiad('key', 'create', '--type', key_type, '--name', name, '--vault', self.first)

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
            for name in ('transit.token', 'transit.ciphertext') if self.peer else ():
                shutil.copy(self.w.path(name), scratch)
            return str(self.w.run(['env', '-C', scratch, *env, 'bench_typed', *map(str, args)],
                                  cpu=self.b.cpu(LOAD_CPU) if pinned else None))

    def contenders(self, value: Callable[[Any], float], op: str, batch: int, connections: int) -> Contenders:
        def load(driver: str, target: str, pid: object) -> Callable[[], float]:
            return lambda: value(json.loads(self.client(driver, target, op, batch, connections, self.ms, pid)))
        found = {'pleiad': load('sdk', self.home, self.pids)}
        if self.peer:
            found[self.peer.name] = load('transit', self.peer.address, self.peer.pid)
        if batch > 1:
            found['floor: the library alone'] = lambda: value(json.loads(self.client('bare', op, self.ms // 4)))
        elif op in OPERATIONS:
            found['floor'] = load('floor', f'127.0.0.1:{self.floor_port}', self.floor.pid)
        return found

    def profile(self, row: Row, workload: str, load: tuple[object, ...], agent_pid: str = '', key: str = '') -> None:
        """Samples the servers during one more round. `load` is the arguments of bench_typed before MS."""
        roles = {pid: 'the other vaults' for pid in self.pids.split('+')}
        roles.update({str(self.pid): 'the first vault', **({agent_pid: 'the agent'} if agent_pid else {})})
        env = ('BENCH_KEY=' + key,) if key else ()
        if not self.b.quick:
            profiles.take(self.w, row, workload, roles,
                          lambda ms, started: self.client(*load, ms, self.pid, env=(*env, 'BENCH_STARTED=' + started)))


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


def median_latency(got: Any) -> float:
    return float(got['p50_us'])


def per_cpu_second(got: Any) -> float:
    return float(got['operations'] / got['cpu_seconds'])


def operations(bench: Any) -> Row:
    row = Row('typed-operations', 'Sign, wrap and MAC on 64 connections, with witnesses',
              [f'bench_typed sdk|transit|floor TARGET OP 1 {CONNECTIONS} MS PID'],
              "for signing, 8 times Vault's rate or 0.9 of the floor's; "
              "otherwise 12 times Vault's and 0.75 of the floor's")
    with servers(bench) as s:
        for op, (workload, _) in OPERATIONS.items():
            bench.turns(row, workload, '1/cpu-s', s.contenders(per_cpu_second, op, 1, CONNECTIONS))
            s.profile(row, workload, ('sdk', s.home, op, 1, CONNECTIONS))
    return row


def batches(bench: Any) -> Row:
    row = Row('typed-batches', 'Sign, wrap and MAC in batches of 256, with witnesses',
              [f'bench_typed sdk|transit TARGET OP {BATCH} {BATCH_CONNECTIONS} MS PID', 'bench_typed bare OP MS'],
              "for wrap and MAC, 15 times Vault's rate")
    with servers(bench) as s:
        for op, (workload, _) in OPERATIONS.items():
            bench.turns(row, workload, '1/cpu-s', s.contenders(per_cpu_second, op, BATCH, BATCH_CONNECTIONS))
            if op in ('wrap', 'mac'):
                s.profile(row, workload, ('sdk', s.home, op, BATCH, BATCH_CONNECTIONS))
    return row


def rsa(bench: Any) -> Row:
    row = Row('typed-rsa', 'RSA signatures on 64 connections, with witnesses',
              [f'bench_typed sdk|transit TARGET rsa2048|rsa3072 1 {CONNECTIONS} MS PID', 'openssl speed -mr TYPE'],
              "0.8 of `openssl speed`, and more than Vault's rate")
    with servers(bench) as s:
        def speed(key_type: str) -> Callable[[], float]:
            command = ['openssl', 'speed', '-mr', '-seconds', '1', key_type]
            return lambda: float(s.w.run(command, cpu=bench.cpu(SERVER_CPU)).split('+F2:')[1].split(':')[2])
        s.ms = ROUND_MS  # a shorter round could end before any response
        for key_type in 'rsa2048', 'rsa3072':
            s.create(key_type, key_type)
            contenders = s.contenders(per_cpu_second, key_type, 1, CONNECTIONS)
            bench.turns(row, f'RSA-{key_type[3:]} sign', '1/cpu-s', {**contenders, 'openssl speed': speed(key_type)})
    return row


def latency(bench: Any) -> Row:
    row = Row('typed-latency', 'One client, one signature at a time, with witnesses',
              ['bench_typed sdk|transit|floor TARGET ed25519 1 1 MS PID'], "1.25 times the floor's latency")
    with servers(bench) as s:
        bench.turns(row, 'Ed25519 sign, median latency', 'us', s.contenders(median_latency, 'ed25519', 1, 1))
    return row


def creation(bench: Any) -> Row:
    row = Row('typed-creation', 'Key creation on 64 connections, with witnesses',
              [f'bench_typed sdk|transit TARGET create 1 {CONNECTIONS} MS PID'], "8 times Vault's rate")
    with servers(bench) as s:
        bench.turns(row, 'Ed25519 keys', '1/cpu-s', s.contenders(per_cpu_second, 'create', 1, CONNECTIONS))
        s.profile(row, 'Ed25519 keys', ('sdk', s.home, 'create', 1, CONNECTIONS))
    return row


def replicas(bench: Any) -> Row:
    row = Row('typed-replicas', 'Signatures with one and three replicas, with witnesses',
              [f'bench_typed threads FOLDER ed25519 1 {CONNECTIONS} MS PID'], 'nearly 3 times as many with three')
    with servers(bench, with_peer=False) as s:
        def load() -> float:
            return per_cpu_second(json.loads(s.client('threads', s.home, 'ed25519', 1, CONNECTIONS, 2 * s.ms, s.pid)))
        bench.turns(row, 'one replica, by the time of the first vault', '1/cpu-s', {'pleiad': load})
        os.remove(f'{s.home}/keys/ed25519.key')
        s.pleiad('key', 'create', '--type', 'ed25519', '--name', 'ed25519', '--vault', s.first, '--replicas', '3')
        bench.turns(row, 'three replicas, by the time of the first vault', '1/cpu-s', {'pleiad': load})
    return row


def threshold_load(s: Servers, op: str, connections: int) -> Any:
    return json.loads(s.client('sdk', s.home, op, 1, connections, s.ms, s.pids, env=('BENCH_KEY=joint',)))


def threshold_signing(bench: Any) -> Row:
    row = Row('typed-threshold-sign', 'Threshold signatures, 2 of 4, with witnesses',
              [f'BENCH_KEY=joint bench_typed sdk FOLDER ed25519 1 {CONNECTIONS}|1 MS PID', 'bench_typed bare frost MS'],
              "half of Vault's rate and 0.7 of the arithmetic's; a latency within 4 times a whole key's")
    with servers(bench) as s:
        s.pleiad('key', 'create', '--type', 'ed25519', '--name', 'joint', '--threshold', '2')
        rates = s.contenders(per_cpu_second, 'ed25519', 1, CONNECTIONS)
        del rates['floor']
        rates['pleiad'] = lambda: per_cpu_second(threshold_load(s, 'ed25519', CONNECTIONS))
        rates['floor: the arithmetic alone'] = lambda: per_cpu_second(
            json.loads(s.client('bare', 'frost', s.ms // 4))) / 2  # a signature needs that of two signers
        bench.turns(row, 'signatures', '1/cpu-s', rates)
        bench.turns(row, 'one signature at a time, median latency', 'us', {
            'pleiad': lambda: median_latency(threshold_load(s, 'ed25519', 1)),
            'a whole key': s.contenders(median_latency, 'ed25519', 1, 1)['pleiad']})
        s.profile(row, 'signatures', ('sdk', s.home, 'ed25519', 1, CONNECTIONS), key='joint')
    return row


def threshold_client(bench: Any) -> Row:
    row = Row('typed-threshold-client', "The client's arithmetic for a threshold signature, 2 of 4",
              ['bench_typed bare frost-combine|frost-aggregate MS'], "a fifth of the full aggregation's time")

    def microseconds(op: str) -> Callable[[], float]:
        command = ['bench_typed', 'bare', op, str(ROUND_MS // 4)]
        return lambda: 1e6 / per_cpu_second(json.loads(bench.w.run(command, cpu=bench.cpu(LOAD_CPU))))
    bench.turns(row, 'processor time for one signature', 'us', {
        'pleiad': microseconds('frost-combine'), 'the full aggregation': microseconds('frost-aggregate')})
    return row


def threshold_agreement(bench: Any) -> Row:
    row = Row('typed-threshold-agree', 'Threshold X25519, 2 of 4, with witnesses',
              [f'BENCH_KEY=joint bench_typed sdk FOLDER x25519 1 {CONNECTIONS}|1 MS PID'], '')
    with servers(bench, with_peer=False) as s:
        def contenders(value: Callable[[Any], float], connections: int) -> Contenders:
            return {'pleiad': lambda: value(threshold_load(s, 'x25519', connections)),
                    'a whole key': s.contenders(value, 'x25519', 1, connections)['pleiad']}
        s.ms = ROUND_MS  # a shorter round could end before any response
        s.create('x25519', 'x25519')
        s.pleiad('key', 'create', '--type', 'x25519', '--name', 'joint', '--threshold', '2')
        bench.turns(row, 'shared secrets', '1/cpu-s', contenders(per_cpu_second, CONNECTIONS))
        bench.turns(row, 'one secret at a time, median latency', 'us', contenders(median_latency, 1))
    return row


def threshold_rsa(bench: Any) -> Row:
    row = Row('typed-threshold-rsa', 'Threshold RSA-2048 signatures, 2 of 4, with witnesses',
              ['BENCH_KEY=joint bench_typed sdk FOLDER rsa2048 1 1 MS PID'], '')
    with servers(bench, with_peer=False) as s:
        def contenders(value: Callable[[Any], float]) -> Contenders:
            return {'pleiad': lambda: value(threshold_load(s, 'rsa2048', 1)),
                    'a whole key': s.contenders(value, 'rsa2048', 1, 1)['pleiad']}
        s.ms = ROUND_MS  # a shorter round could end before any response
        s.create('rsa2048', 'rsa2048')
        s.pleiad('key', 'create', '--type', 'rsa2048', '--name', 'joint', '--threshold', '2')
        bench.turns(row, 'signatures, one at a time', '1/cpu-s', contenders(per_cpu_second))
        bench.turns(row, 'median latency', 'us', contenders(median_latency))
    return row


def threshold_wrapping(bench: Any) -> Row:
    row = Row('typed-threshold-wrap', 'Threshold encryption, 2 of 4, on 64 connections, with witnesses',
              [f'BENCH_KEY=joint bench_typed sdk|transit TARGET wrap|unwrap 1 {CONNECTIONS} MS PID'], "Vault's rate")
    with servers(bench) as s:
        def rate(op: str) -> Callable[[], float]:
            return lambda: per_cpu_second(threshold_load(s, op, CONNECTIONS))
        s.pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'joint', '--threshold', '2')
        for op in 'wrap', 'unwrap':
            contenders = {**s.contenders(per_cpu_second, op, 1, CONNECTIONS), 'pleiad': rate(op)}
            contenders.pop('floor', None)
            bench.turns(row, op, '1/cpu-s', contenders)
    return row


def agent_transit(bench: Any) -> Row:
    row = Row('agent-transit', 'Transit through the agent on 64 connections, with witnesses',
              [f'bench_typed transit SOCKET|ADDRESS OP 1 {CONNECTIONS} MS PID+PID'], "3 times Vault's rate")
    with servers(bench) as s, agent(s) as variables:
        def load(op: str, target: str, pids: object) -> Callable[[], float]:
            return lambda: per_cpu_second(json.loads(s.client('transit', target, op, 1, CONNECTIONS, s.ms, pids)))
        path, both = variables['VAULT_ADDR'].removeprefix('unix://'), f'{s.pids}+{variables["PLEIAD_AGENT_PID"]}'
        for op, (workload, _) in OPERATIONS.items():
            contenders = {'pleiad': load(op, path, both)}
            if s.peer:
                contenders[s.peer.name] = load(op, s.peer.address, s.peer.pid)
            bench.turns(row, workload, '1/cpu-s', contenders)
    return row


def agent_busy(bench: Any) -> Row:
    row = Row('agent-busy', f'One agent with {IN_FLIGHT} requests in flight, with witnesses',
              [f'bench_typed transit SOCKET|ADDRESS wrap 1 {IN_FLIGHT} MS PID+PID'],
              "10 times Vault's rate, and a 99th percentile within 5 times the median")
    with servers(bench) as s, agent(s) as variables:
        def load(target: str, pids: object) -> Callable[[], Any]:
            return lambda: json.loads(s.client('transit', target, 'wrap', 1, IN_FLIGHT, s.ms, pids))
        path, both = variables['VAULT_ADDR'].removeprefix('unix://'), f'{s.pids}+{variables["PLEIAD_AGENT_PID"]}'
        contenders = {'pleiad': load(path, both)}
        if s.peer:
            contenders[s.peer.name] = load(s.peer.address, s.peer.pid)
        for name, runs in bench.samples(row.key, contenders).items():
            row.put('encryptions', name, '1/s', [r['operations'] / r['seconds'] for r in runs])
            row.put('median latency', name, 'us', [r['p50_us'] for r in runs])
            row.put('99th percentile', name, 'us', [r['p99_us'] for r in runs])
        s.profile(row, 'encryptions', ('transit', path, 'wrap', 1, IN_FLIGHT), str(variables['PLEIAD_AGENT_PID']))
    return row


def agent_pkcs11(bench: Any) -> Row:
    row = Row('agent-pkcs11', f'P-256 signatures through PKCS#11 on {MODULE_THREADS} threads, with witnesses',
              [f'bench_typed pkcs11|threads MODULE|FOLDER p256 1 {MODULE_THREADS} MS 0+PID[+PID]'],
              "half of the direct SDK's rate")
    with servers(bench, with_peer=False) as s, agent(s) as variables:
        def load(driver: str, target: str, pids: str) -> Callable[[], float]:
            return lambda: per_cpu_second(json.loads(s.client(driver, target, 'p256', 1, MODULE_THREADS, s.ms, pids,
                                                              env=('PLEIAD_AGENT=' + variables['PLEIAD_AGENT'],))))
        module = os.path.join(s.w.build, 'integrations/pkcs11/pleiad-pkcs11.so')
        bench.turns(row, 'P-256 sign, all processes', '1/cpu-s', {
            'pleiad': load('pkcs11', module, f'0+{s.pids}+{variables["PLEIAD_AGENT_PID"]}'),
            'the direct SDK': load('threads', s.home, f'0+{s.pids}')})
    return row


ROWS = {'typed-operations': operations, 'typed-batches': batches, 'typed-creation': creation,
        'typed-replicas': replicas, 'typed-latency': latency, 'typed-rsa': rsa,
        'typed-threshold-client': threshold_client, 'typed-threshold-agree': threshold_agreement,
        'typed-threshold-rsa': threshold_rsa,
        'typed-threshold-sign': threshold_signing, 'typed-threshold-wrap': threshold_wrapping,
        'agent-busy': agent_busy, 'agent-transit': agent_transit, 'agent-pkcs11': agent_pkcs11}
