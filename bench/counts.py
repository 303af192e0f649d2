"""What common jobs cost in requests, bytes and syncs, at two sizes of the store. BENCH_ITEMS sets the larger one."""
import json
import os
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import deployment
import kv
from report import Row
from tally import Counted, Tally

ITEMS, QUICK_ITEMS = int(os.environ.get('BENCH_ITEMS', 2500)), 40
ITEMS_PER_KEY, IDLE_S, SETTLE_S, SAMPLES, CREATIONS, VERSIONS = 5, 6, 0.3, 20, 160, 10


def explain(name: str, counted: Counted, each: float = 1) -> Counted:
    routes = ', '.join(f'{n / each:.3g} {route}' for route, n in counted.routes.most_common() if n / each >= 0.1)
    print(f'  {name}: {routes}', file=sys.stderr)
    return counted


class Store:
    """A reference deployment whose keys have replicas, and the figures for one size of it."""

    def __init__(self, w: Any, home: str, row: Row, column: str) -> None:
        self.w, self.home, self.row, self.column, self.tally = w, home, row, column, Tally(w)

    def put(self, workload: str, unit: str, value: float) -> None:
        self.row.put(workload, self.column, unit, [value])

    def processor_s(self) -> float:
        """Of the vaults, and of the commands that have ended."""
        pids = [int(file.read_text().split()[0]) for file in Path(self.home, 'run').glob('vault-*.pid')]
        return sum(os.times()[2:4]) + sum(kv.cpu_s(pid) for pid in pids if os.path.exists(f'/proc/{pid}'))

    def command(self, member: str, *args: str) -> tuple[Counted, float]:
        """Also returns the processor time."""
        before = self.processor_s()
        self.w.run([*self.tally.prefix, 'pleiad', *args, '--dir', f'{self.home}/{member}'], timeout=7200)
        return explain(' '.join(args[:2]), self.tally.take()), self.processor_s() - before

    def repeated(self, member: str, *args: str) -> tuple[Counted, float]:
        self.w.run(['pleiad', *args, '--dir', f'{self.home}/{member}'])
        return self.command(member, *args)

    def fill(self, keys: int, secrets: int) -> None:
        with kv.agent(self.w, self.home) as agent:
            agent.rate(lambda i, n: agent.request(i, 'POST', f'transit/keys/key-{n}', {'type': 'ecdsa-p256'}),
                       range(keys))
            agent.rate(agent.write, range(secrets))

    def count_reads(self) -> None:
        status, seconds = self.repeated('ben', 'status')
        self.put('a repeated `status`', 'KB', status.received / 1000)
        self.put('a repeated `status`', 'requests', status.requests)
        self.put('a repeated `status`, processor time', 's', seconds)
        self.put('a repeated listing', 'KB', self.repeated('agent1', 'kv', 'get', 'secret/1/')[0].received / 1000)
        backup, _ = self.repeated('maintainer', 'constellation', 'backup', f'{self.home}/backups')
        newest = max((path for path in Path(self.home, 'backups').iterdir() if path.is_dir()), key=os.path.getmtime)
        self.put('a backup, for each byte that it writes', 'bytes received',
                 backup.received / sum(file.stat().st_size for file in newest.rglob('*') if file.is_file()))

    def count_repairs(self, keys: int) -> None:
        self.w.run(['pleiad', 'repair', '--all', '--dir', f'{self.home}/maintainer'])  # It notes each key's policy.
        idle, _ = self.repeated('maintainer', 'repair', '--all')
        self.put('a repair with nothing to do, for each key', 'requests', idle.requests / keys)
        lost = json.loads(self.w.run(['pleiad', 'dev', 'status', '--json', '--dir', self.home]))['vaults'][0]
        files = Path(self.home, 'agent1/keys').glob('key-*.key')
        damaged = sum(lost['vault_id'] in file.read_text() for file in files)
        self.w.run(['pleiad', 'dev', 'up', '--replace', str(lost['number']), '--dir', self.home], timeout=7200)
        repair, seconds = self.command('maintainer', 'repair', '--all')
        explain('for each damaged key', repair, damaged)
        self.put('a repair after a replacement', 'requests', repair.requests)
        self.put('a repair after a replacement, processor time', 's', seconds)
        self.put('that repair, for each damaged key', 'requests', repair.requests / damaged)
        self.put('that repair, for each damaged key', 'syncs', repair.syncs / damaged)

    def count_requests(self) -> None:
        with kv.agent(self.w, self.home, 1, options=['--client-timeout', '600'], prefix=self.tally.prefix) as agent:
            def sample(name: str, request: Callable[[int], object], pause_s: float = SETTLE_S) -> Counted:
                time.sleep(pause_s)
                self.tally.take()
                for n in range(SAMPLES):
                    request(n)
                time.sleep(SETTLE_S)
                return explain(name, self.tally.take(), SAMPLES)

            def encrypt(n: int) -> None:
                agent.request(0, 'POST', f'transit/encrypt/idle-{n}', {'plaintext': 'aGk='})
            sample('a new threshold key', encrypt)
            idle = sample('an idle key', encrypt, IDLE_S)
            self.put('an encryption with an idle key', 'KB', idle.received / SAMPLES / 1000)
            for _ in range(VERSIONS):
                agent.request(0, 'POST', 'secret/data/long', {'data': {'text': 'x' * 2000}})
            agent.request(0, 'GET', 'secret/data/long')
            read = sample('a KV read', lambda _: agent.request(0, 'GET', 'secret/data/long'))
            self.put('a repeated KV read, with ten versions of 2 KB', 'KB', read.received / SAMPLES / 1000)

    def count_creations(self, keys: int) -> None:
        """The vaults' status and import offers are shared by the creations of one second."""
        with kv.agent(self.w, self.home, prefix=self.tally.prefix) as agent:
            def create(i: int, n: int) -> None:
                agent.request(i, 'POST', f'transit/keys/new-{n}', {'type': 'ecdsa-p256'})
            agent.rate(create, range(keys, keys + kv.CONNECTIONS))
            self.tally.take()
            agent.rate(create, range(keys))
            made = explain('a new key with replicas', self.tally.take(), keys)
        self.put('a new key with replicas, 16 at once', 'requests', made.requests / keys)
        self.put('a new key with replicas, 16 at once', 'syncs', made.syncs / keys)


def measure(b: Any) -> Row:
    """The store has 2,500 items, or `BENCH_ITEMS`. A fifth of them are keys with three replicas, and the others are
    secrets. The figures count what the command or the agent sends, receives and syncs, without TLS. Those for each key
    divide the whole command's count, and those of an agent are the mean of 20 requests in a row, or of 160 creations. A
    creation's fraction is its share of the vaults' status and import offers, which an agent fetches once a second.
    Processor time includes the vaults'."""
    row = Row('counts', 'Requests, received bytes and syncs, on the reference deployment',
              ['pleiad status', 'pleiad kv get', 'pleiad constellation backup', 'pleiad repair --all'],
              'ten times the items take at most 11 times the requests, and 12 times the processor time')
    sizes = [(QUICK_ITEMS, 'pleiad')] if b.quick else [(ITEMS // 10, f'{ITEMS // 10:,} items'), (ITEMS, 'pleiad')]
    for items, column in sizes:
        with deployment.reference(b.w) as home:
            store, keys = Store(b.w, home, row, column), items // ITEMS_PER_KEY
            store.fill(keys, items - keys)
            store.count_reads()
            store.count_repairs(keys)
            store.count_requests()
            store.count_creations(SAMPLES if b.quick else CREATIONS)
    return row


ROWS = {'counts': measure}
