"""The rows of the agent's KV engine, on the reference deployment. The vaults' time counts with the agent's."""
import contextlib
import http.client
import json
import os
import random
import ssl
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import deployment
from report import Row
from world import memory_kib

CONNECTIONS, LARGE, FILLERS = 16, 32, 2
MANY, CHURN = int(os.environ.get('BENCH_SECRETS', 100000)), int(os.environ.get('BENCH_CHURN', 20000))
FEW, READS, ROUNDS, PATIENT_REPEATS = 100, 400, 3, 10


def cpu_s(pid: int) -> float:
    """Of all its threads, also those that have ended."""
    return time.clock_gettime((~pid << 3) | 2)


class WrongAnswer(ValueError):
    """A request has succeeded, but its result is wrong."""


class Server:
    """Either server, over TLS and with a token."""
    repeats = 0  # of a request that gets a 503

    def __init__(self, address: str, certificate: str, token: str, pids: list[int], n: int = CONNECTIONS) -> None:
        self.address, self.token, self.pids = address, token, pids
        self.context = ssl.create_default_context(cafile=certificate)
        self.connections = [http.client.HTTPSConnection(address, context=self.context) for _ in range(n)]

    def request(self, i: int, method: str, path: str, body: Any = None, member: str = 'data') -> Any:
        for _ in range(1 + self.repeats):
            self.connections[i].request(method, '/v1/' + path, body and json.dumps(body), {'X-Vault-Token': self.token})
            response = self.connections[i].getresponse()
            text = response.read()
            if response.status != 503 or not self.repeats:
                break
            print(f'  {method} {path}: 503', file=sys.stderr)
        if response.status not in (200, 204):
            raise RuntimeError(f'{method} {path}: {response.status} {text[:300]!r}')
        return json.loads(text)[member] if text else None

    def write(self, i: int, n: int) -> None:
        self.request(i, 'POST', f'secret/data/{n % 100}/{n}', {'data': {'password': f'{n:032}'}})

    def read(self, i: int, n: int) -> None:
        if self.request(i, 'GET', f'secret/data/{n % 100}/{n}')['data'] != {'password': f'{n:032}'}:
            raise WrongAnswer(f'secret {n} has another value')

    def rate(self, job: Callable[[int, int], object], numbers: Iterable[int]) -> float:
        """Requests for each second of the servers' processor time, without the handshakes."""
        todo, threads = list(numbers), len(self.connections)
        for connection in self.connections:
            connection.close()
            connection.connect()

        def work(i: int) -> None:
            for n in todo[i::threads]:
                job(i, n)
        before = sum(map(cpu_s, self.pids))
        with ThreadPoolExecutor(threads) as pool:
            list(pool.map(work, range(threads)))
        return len(todo) / (sum(map(cpu_s, self.pids)) - before)

    def read_rate(self, secrets: int, reads: int) -> float:
        return self.rate(self.read, (random.randrange(secrets) for _ in range(reads)))


def certificate(w: Any) -> str:
    """The file of every server's certificate. Its key is kv.key."""
    if not os.path.exists(w.path('kv.crt')):
        w.run(['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-subj',
               '/CN=localhost', '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', 'kv.key', '-out', 'kv.crt'])
    return str(w.path('kv.crt'))


@contextlib.contextmanager
def agent(w: Any, home: str, connections: int = CONNECTIONS, name: str = 'kv-agent',
          member: str = 'agent1', options: Iterable[str] = (), prefix: Iterable[str] = ()) -> Iterator[Server]:
    """An agent of the reference deployment in `home`. Its process is the first of the server's `pids`."""
    with open(w.path(name + '.log'), 'w') as log:
        process = w.start([*prefix, 'pleiad-agent', '--dir', f'{home}/{member}', '--socket-dir', f'{home}/{name}',
                           '--json', '--policy', f'{home}/policies/transit.json', '--kv', 'secret', '--kv-policy',
                           f'{home}/policies/kv.json', '--listen', '127.0.0.1:0', '--tls-cert', certificate(w),
                           '--tls-key', 'kv.key', *options], stdout=subprocess.PIPE, stderr=log)
    address = json.loads(process.stdout.readline())['VAULT_ADDR'].removeprefix('https://')
    status = json.loads(w.run(['pleiad', 'dev', 'status', '--json', '--dir', home]))
    pids = [process.pid, *(vault['vault_pid'] for vault in status['vaults'])]
    with open(f'{home}/{name}/token') as token:
        server = Server(address, certificate(w), token.read().strip(), pids, connections)
    yield server
    w.stop(process)


def fill(w: Any, home: str, numbers: range) -> None:
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(FILLERS) as pool:
        servers = [stack.enter_context(agent(w, home, name=f'kv-filler-{i}', member='agent2')) for i in range(FILLERS)]
        list(pool.map(lambda i: servers[i].rate(servers[i].write, numbers[i::FILLERS]), range(FILLERS)))


def large_requests(b: Any) -> Row:
    row = Row('kv-memory', 'The agent with 32 large requests at once, on the reference deployment',
              ['pleiad-agent --kv secret'], 'under 256 MiB')
    size, n = (70000, 2) if b.quick else (1000000, LARGE)
    text = os.urandom(size // 2).hex()
    jobs = {'Transit encryptions': ('POST', 'transit/encrypt/large', {'plaintext': text}),
            'KV writes': ('POST', 'secret/data/large-{}', {'data': {'value': text}}),
            'KV reads': ('GET', 'secret/data/large-{}', None)}
    with deployment.reference(b.w) as home, agent(b.w, home, n) as server:
        server.request(0, 'POST', 'transit/keys/large', {'type': 'aes256-gcm96'})
        for name, (method, path, body) in jobs.items():
            with open(f'/proc/{server.pids[0]}/clear_refs', 'w') as f:
                f.write('5')  # resets the peak
            server.rate(lambda i, _: server.request(i, method, path.format(i), body), range(n))
            with open(f'/proc/{server.pids[0]}/status') as f:
                row.put(f'peak memory, {name}', 'pleiad', 'MiB', [int(f.read().split('VmHWM:')[1].split()[0]) / 1024])
    return row


def largest_mib(pids: list[int]) -> float:
    return max(float(memory_kib(pid)) for pid in pids) / 1024  # type: ignore[no-untyped-call]


def many_secrets(b: Any) -> Row:
    """Each secret has one short version, and each read picks one at random. Memory is resident memory, of the largest
    vault. Among 100 secrets nearly every read is warm, and among 100,000 most are cold. `BENCH_SECRETS` sets the larger
    number. The row repeats a request that gets a 503, and prints that."""
    row = Row('kv-many', 'A large KV store, on the reference deployment', ['pleiad-agent --kv secret'],
              'a read among 100,000 secrets costs what it does among 100, and a vault needs at most 200 MiB more')
    few, many, reads = (10, 40, 20) if b.quick else (FEW, MANY, READS)
    with deployment.reference(b.w) as home, agent(b.w, home) as server:
        server.repeats = PATIENT_REPEATS
        for before, secrets, prefix in (0, few, ''), (few, many, 'pleiad, '):
            for first in range(before, secrets, 5000):
                print(f'  {first:,} secrets are stored', file=sys.stderr)
                server.rate(server.write, range(first, min(first + 5000, secrets)))
            column = f'{prefix}{secrets:,} secrets'
            row.put('processor time of a read', column, 'us',
                    [1e6 / server.read_rate(secrets, reads) for _ in range(ROUNDS)])
            row.put('memory of a vault', column, 'MiB', [largest_mib(server.pids[1:])])
            row.put('memory of the agent', column, 'MiB', [largest_mib(server.pids[:1])])
    return row


def churn(b: Any) -> Row:
    """Each path is written once and removed with its metadata. The agent frees records after every thousand removals,
    so up to about that many are waiting. `BENCH_CHURN` sets the number of paths. The row repeats a request that gets a
    503, and prints that."""
    row = Row('kv-churn', 'Writing and removing KV secrets, on the reference deployment', ['pleiad-agent --kv secret'],
              'memory and the number of records stay flat, without a repair')
    step = 5 if b.quick else CHURN // 4
    with deployment.reference(b.w) as home, agent(b.w, home) as server:
        server.repeats = PATIENT_REPEATS

        def write_and_remove(i: int, n: int) -> None:
            server.write(i, n)
            server.request(i, 'DELETE', f'secret/metadata/{n % 100}/{n}')
        for done in range(step, 5 * step, step):
            server.rate(write_and_remove, range(done - step, done))
            status = json.loads(b.w.run(['pleiad', 'status', '--json', '--dir', home]))
            row.put(f'after {done:,}: in a vault', 'pleiad', 'records', [status['secret_records']])
            row.put(f'after {done:,}: memory of a vault', 'pleiad', 'MiB', [largest_mib(server.pids[1:])])
            row.put(f'after {done:,}: memory of the agent', 'pleiad', 'MiB', [largest_mib(server.pids[:1])])
    return row


ROWS = {'kv-memory': large_requests, 'kv-many': many_secrets, 'kv-churn': churn}
