"""The rows that show how a vault's memory, disk and start grow with its keys and uses."""
import glob
import json
import os
import time
from typing import Any

from report import Row
from typed import BATCH, BATCH_CONNECTIONS, CONNECTIONS, Servers, servers
from world import WAIT_S, memory_kib

MIB = 1 << 20
# The formula of docs/guides/deployment.md for one day, during which nothing is archived.
FIXED_BYTES, USE_BYTES = 10**9 + 2 * 3 * 10**6, 270 + 64


def resident_mib(pid: int) -> float:
    return float(memory_kib(pid)) / 1024  # type: ignore[no-untyped-call]


def wrap(s: Servers, uses: int, batch: int = 1, connections: int = 1) -> int:
    """Returns how many were made, which may be a few more."""
    return int(json.loads(s.client('repeat', s.home, 'wrap', batch, connections, -(-uses // batch)))['operations'])


def disk_bytes(s: Servers, *patterns: str) -> int:
    """Of the first vault's files, once only its open segment is not packed."""
    folder, deadline = f'{s.home}/vault-1', time.monotonic() + 5 * WAIT_S
    while len(glob.glob(f'{folder}/log.' + '?' * 16)) > 1:
        if time.monotonic() > deadline:
            raise RuntimeError('the vault did not pack its log')
        time.sleep(0.1)
    return sum(os.stat(f).st_blocks * 512 for pattern in patterns for f in glob.glob(f'{folder}/{pattern}'))


def restart(s: Servers) -> tuple[float, float]:
    """The MiB that the first vault reads to start, and the milliseconds of its processor time."""
    s.pleiad('dev', 'down')
    s.up()
    ms = time.clock_gettime(~s.pid << 3 | 2) * 1000  # the clock that clock_getcpuclockid(3) returns
    with open(f'/proc/{s.pid}/io') as f:
        return int(f.read().split()[1]) / MIB, ms


def memory(bench: Any) -> Row:
    row = Row('growth-memory', 'Memory of a vault with typed keys, with witnesses',
              ['bench_typed fill FOLDER KEYS'], '15 MiB idle, and 100 MiB with 100,000 keys')
    with servers(bench) as s:
        row.put('idle', 'pleiad', 'MiB', [resident_mib(s.pid)])
        if s.peer:
            row.put('idle', s.peer.name, 'MiB', [resident_mib(s.peer.pid)])
        for _ in range(4):  # in parts, since each program has a time limit
            s.client('fill', s.home, bench.keys // 4, pinned=False)
        row.put(f'{bench.keys:,} keys', 'pleiad', 'MiB', [resident_mib(s.pid)])
    return row


def log(bench: Any) -> Row:
    row = Row('growth-log', 'Disk for one use, with witnesses',
              ['bench_typed repeat FOLDER wrap 1 1 USES'], '300 bytes')
    with servers(bench) as s:
        uses = wrap(s, 300 if bench.quick else 20000)
        restart(s)
        row.put('a use', 'pleiad', 'bytes', [disk_bytes(s, 'log.*-*', 'tree.*') / uses])
        if s.peer:
            row.put('a use', s.peer.name, 'bytes', [s.peer.audit_bytes_of_use()])
    return row


def start(bench: Any) -> Row:
    row = Row('growth-start', 'A start after many uses, with witnesses',
              [f'bench_typed repeat FOLDER wrap {BATCH} {BATCH_CONNECTIONS} REQUESTS', 'pleiad dev up'],
              '1.3 times the time and bytes after ten times as many uses')
    with servers(bench, with_peer=False) as s:
        uses = 0
        for total in (1000, 10000) if bench.quick else (100000, 1000000):
            uses += wrap(s, max(total - uses, 1), BATCH, BATCH_CONNECTIONS)
            starts = [restart(s) for _ in range(bench.rounds)]
            row.put(f'after {total:,} uses: read', 'pleiad', 'MiB', [mib for mib, _ in starts])
            row.put(f'after {total:,} uses: processor time', 'pleiad', 'ms', [ms for _, ms in starts])
    return row


def endurance(bench: Any) -> Row:
    row = Row('growth-endurance', 'Ten million operations, with witnesses',
              [f'bench_typed repeat FOLDER wrap 1|{BATCH} {CONNECTIONS}|{BATCH_CONNECTIONS} REQUESTS'],
              'flat memory, and a disk within the sizing formula')
    step, uses = 2000 if bench.quick else 1000000, 0
    with servers(bench, with_peer=False) as s:
        for steps in range(1, 11):
            uses += wrap(s, step // 20, 1, 4 if bench.quick else CONNECTIONS)
            uses += wrap(s, max(steps * step - uses, 1), BATCH, BATCH_CONNECTIONS)
            if steps in (1, 5, 10):
                row.put(f'memory after {steps * step:,}', 'pleiad', 'MiB', [resident_mib(s.pid)])
        row.put('disk at the end', 'pleiad', 'MiB', [disk_bytes(s, '*') / MIB])
        row.put('disk at the end', 'the sizing formula', 'MiB', [(FIXED_BYTES + USE_BYTES * uses) / MIB])
    return row


ROWS = {'growth-memory': memory, 'growth-log': log, 'growth-start': start, 'growth-endurance': endurance}
