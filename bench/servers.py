"""The servers that rows compare, and the load on them: the reference deployment, Vault, and the floor program."""
import contextlib
import functools
import json
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import deployment
import kv
import profiles
import transit
from deployment import REPLICATED, Custody
from report import Row

SERVER_CPU, LOAD_CPU = 0, 1
ROUNDS, ROUND_MS, QUICK_MS = 3, 1000, 200
SETTLE_S, IDLE_SHARE, SETTLE_TRIES = 0.1, 0.1, 100
WARM_UP_CALLS = 80  # a client connects to the other replicas after 64, which it does not reach in a round of RSA
KEY_TYPES = {'wrap': 'aes256_gcm', 'mac': 'hmac_sha256'}
Result = dict[str, float]  # what bench_typed prints


class Load(NamedTuple):
    """The arguments of bench_typed, and the files that it reads."""
    driver: str
    target: str
    op: str
    batch: int
    connections: int
    pids: list[int]
    env: tuple[str, ...] = ()
    files: dict[str, str] = {}


def per_cpu_second(got: Result) -> float:
    return got['operations'] / got['cpu_seconds']


def median_latency(got: Result) -> float:
    return got['p50_us']


def http_load(server: kv.Server, op: str, connections: int, key: str = '', batch: int = 1) -> Load:
    """The agent and Vault get the same requests. Stores first what these requests read."""
    files = {'transit.token': server.token}
    server.connections[0].close()  # it may have been idle for too long
    if op == 'unwrap':
        wrapped = server.request(0, 'POST', f'transit/encrypt/{key}', {'plaintext': 'A' * 43 + '='})
        files['transit.ciphertext'] = wrapped['ciphertext']
    if op == 'kv-read':
        server.rate(server.write, range(kv.FEW))
    return Load('transit', server.address, op, batch, connections, server.pids, (f'BENCH_KEY={key}',), files)


def is_idle(pids: list[int], seconds: float) -> bool:
    """Watches the processes for this long."""
    before = sum(map(kv.cpu_s, pids))
    time.sleep(seconds)
    return sum(map(kv.cpu_s, pids)) - before < seconds * IDLE_SHARE


def settle(pids: list[int]) -> None:
    """Waits until the servers have finished the requests that a load left behind."""
    for _ in range(SETTLE_TRIES):
        if is_idle(pids, SETTLE_S):
            return


class Servers(contextlib.ExitStack):
    """If `pinned`, all servers share one core, and the load has the other. The client is the team's first agent."""

    def __init__(self, bench: Any, pinned: bool = True, program: str = 'pleiad') -> None:
        super().__init__()
        self.b, self.w = bench, bench.w
        self.cpu = bench.cpu(SERVER_CPU) if pinned else None
        self.load_cpu = bench.cpu(LOAD_CPU) if pinned else None
        self.ms, self.rounds = (QUICK_MS, 1) if bench.quick else (ROUND_MS, ROUNDS)
        self.home = self.enter_context(deployment.reference(self.w, program))
        self.folder = f'{self.home}/agent1'
        self.maintainer = 0  # its process id, if a row has started it
        self.find_processes()

    def pleiad(self, *args: str) -> str:
        return str(self.w.run(['pleiad', *args, '--dir', self.home]))

    def pin(self, pid: int) -> None:
        if self.cpu is not None:
            self.w.run(['taskset', '--all-tasks', '--cpu-list', '--pid', str(self.cpu), str(pid)])

    def share_one_core(self, pids: list[int]) -> None:
        """For a row that has used all cores to fill its store."""
        self.cpu, self.load_cpu = self.b.cpu(SERVER_CPU), self.b.cpu(LOAD_CPU)
        for pid in pids:
            self.pin(pid)

    def find_processes(self) -> None:
        status = json.loads(self.pleiad('dev', 'status', '--json'))
        self.vaults: list[int] = [vault['vault_pid'] for vault in status['vaults']]
        self.first: str = status['vaults'][0]['vault_id']
        self.pids = [*self.vaults, *(vault['machine_pid'] for vault in status['vaults']), status['registry']['pid']]
        for pid in self.pids:
            self.pin(pid)

    def key(self, op: str, custody: Custody) -> str:
        """The name of a key for this operation. It has the agents' policy, unless that lacks the operation."""
        stem = op.removeprefix('un')
        name = stem if custody == REPLICATED else f'{stem}-{custody.threshold}-of-{custody.vaults}'
        if not Path(self.folder, 'keys', name + '.key').exists():
            options = ['--threshold', str(custody.threshold)]
            if custody.threshold == 1:
                options = ['--replicas', str(custody.vaults), '--vault', self.first]
            if op != 'x25519':
                options += ['--policy', f'{self.home}/policies/transit.json']
            self.w.run(['pleiad', 'key', 'create', '--type', KEY_TYPES.get(stem, stem), '--name', name, *options,
                        '--dir', self.folder])
            deployment.require_custody(self.w, self.folder, name, custody)
        return name

    def agent(self, *options: str) -> kv.Server:
        server = self.enter_context(kv.agent(self.w, self.home, options=options))
        self.pin(server.pids[0])
        server.pids[1:] = self.pids
        return server

    @functools.cached_property
    def peer(self) -> transit.Transit | None:
        if not transit.may_run(self.b.quick):
            return None
        return self.enter_context(contextlib.closing(transit.Transit(self.w, self.cpu)))

    def sdk(self, op: str, connections: int, custody: Custody = REPLICATED, batch: int = 1) -> Load:
        spreads = custody == REPLICATED and not op.startswith('rsa') and not self.b.quick
        env = 'BENCH_KEY=' + self.key(op, custody), *([f'BENCH_WARM_UP={WARM_UP_CALLS}'] if spreads else [])
        return Load('sdk', self.folder, op, batch, connections, self.pids, env)

    def vault(self, op: str, connections: int, batch: int = 1) -> dict[str, Load]:
        """Vault as a contender, if it can run."""
        if not self.peer:
            return {}
        return {self.peer.name: http_load(self.peer.client(), op, connections, op.removeprefix('un'), batch)}

    def floor(self, op: str, connections: int) -> Load:
        process, port = self.w.floor('bench_floor', 'h2', self.w.dir, '1', cpu=self.cpu)
        self.callback(self.w.floor_end, process)
        return Load('floor', f'127.0.0.1:{port}', op, 1, connections, [process.pid])

    @contextlib.contextmanager
    def scratch(self, files: dict[str, str]) -> Iterator[list[str]]:
        """The start of a command that runs in a folder in memory, so that its fsync calls do not delay a server's."""
        with tempfile.TemporaryDirectory(prefix='pleiad-bench.', dir='/dev/shm') as folder:
            for name, text in files.items():
                Path(folder, name).write_text(text)
            yield ['env', '-C', folder]

    def run(self, load: Load, ms: int = 0, *env: str) -> Result:
        args = [load.driver, load.target, load.op, load.batch, load.connections, ms or self.ms,
                '+'.join(map(str, load.pids))]
        with self.scratch(load.files) as start:
            got: Result = json.loads(self.w.run([*start, *load.env, *env, 'bench_typed', *map(str, args)],
                                                cpu=self.load_cpu, start_new_session=True))
        settle(load.pids)
        return got

    def take_turns(self, loads: dict[str, Load | Callable[[], Result]], rounds: int = 0) -> dict[str, list[Result]]:
        """The contenders take turns, round after round."""
        results: dict[str, list[Result]] = {name: [] for name in loads}
        for _ in range(rounds or self.rounds):
            for name, load in loads.items():
                results[name].append(self.run(load) if isinstance(load, Load) else load())
        return results

    def compare(self, row: Row, workload: str, loads: dict[str, Load | Callable[[], Result]], unit: str = '1/cpu-s',
                value: Callable[[Result], float] = per_cpu_second) -> dict[str, list[Result]]:
        results = self.take_turns(loads)
        for name, got in results.items():
            row.put(workload, name, unit, list(map(value, got)))
        return results

    def profile(self, row: Row, workload: str, load: Load) -> None:
        """Samples the servers during one more round."""
        roles = {str(pid): 'the vaults' if pid in self.pids else 'the maintainer' if pid == self.maintainer
                 else 'the agent' for pid in load.pids}
        if self.b.profiled:
            profiles.take(self.w, row, workload, roles,
                          lambda ms, started: self.run(load, ms, 'BENCH_STARTED=' + started))
