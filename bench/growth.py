"""The rows that show how a vault's memory, disk and start grow with its keys and uses."""
import glob
import json
import os
import time
from pathlib import Path
from typing import Any

from deployment import SINGLE, THRESHOLD, Custody
from kv import cpu_s, largest_mib
from report import Row
from servers import Servers
from typed import BATCH, BATCH_CONNECTIONS, CONNECTIONS
from world import WAIT_S

MIB = 1 << 20
ITEMS, QUICK_ITEMS = int(os.environ.get('BENCH_ITEMS', 10000)), 100
# The formula of docs/guides/sizing.md for one day, during which nothing is archived.
FIXED_BYTES, USE_BYTES = 10**9 + 2 * 3 * 10**6, 270 + 64


def wrap(s: Servers, uses: int, batch: int = 1, connections: int = 1, custody: Custody = SINGLE) -> int:
    """By default, only the first vault has the key. Returns how many uses were made, which may be a few more."""
    printed = s.w.run(['env', 'BENCH_KEY=' + s.key('wrap', custody), 'bench_typed', 'repeat', s.folder, 'wrap',
                       *map(str, (batch, connections, -(-uses // batch)))], cpu=s.load_cpu)
    return int(json.loads(printed)['operations'])


def disk_bytes(s: Servers, *patterns: str, vault: int = 1) -> int:
    """Of a vault's files, once only its open segment is not packed."""
    folder, deadline = f'{s.home}/vault-{vault}', time.monotonic() + 5 * WAIT_S
    while len(glob.glob(f'{folder}/log.' + '?' * 16)) > 1:
        if time.monotonic() > deadline:
            raise RuntimeError('the vault did not pack its log')
        time.sleep(0.1)
    return sum(os.stat(f).st_blocks * 512 for pattern in patterns for f in glob.glob(f'{folder}/{pattern}'))


def restart(s: Servers) -> tuple[float, float, float]:
    """The seconds until all vaults serve, the MiB that the first reads, and the milliseconds of its processor time."""
    s.pleiad('dev', 'down')
    began = time.monotonic()
    s.pleiad('dev', 'up', '--team', '--no-maintainer')
    seconds = time.monotonic() - began
    s.find_processes()
    ms = cpu_s(s.vaults[0]) * 1000
    with open(f'/proc/{s.vaults[0]}/io') as f:
        return seconds, int(f.read().split()[1]) / MIB, ms


def memory(bench: Any) -> Row:
    row = Row('growth-memory', 'Memory of a vault with keys and secrets, on the reference deployment',
              ['bench_typed fill FOLDER KEYS', 'pleiad-agent --kv secret'])
    items = QUICK_ITEMS if bench.quick else ITEMS
    with Servers(bench, pinned=False) as s:
        with s.scratch({}) as start:
            for _ in range(4):  # in parts, since each program has a time limit
                s.w.run([*start, 'bench_typed', 'fill', s.home, str(items // 4)])
        row.put(f'{items:,} keys', 'pleiad', 'MiB', [largest_mib(s.vaults)])
        agent = s.agent()
        agent.rate(agent.write, range(items))
        row.put(f'{items:,} keys and {items:,} secrets', 'pleiad', 'MiB', [largest_mib(s.vaults)])
    return row


def stored_bytes(s: Servers) -> tuple[int, int]:
    """The size of all vaults' logs, and that of the archive. A start packs the logs and gives every entry a receipt."""
    restart(s)
    archive = Path(s.home, 'archive')
    s.w.run(['pleiad', 'maintain', '--once', '--archive', str(archive), '--dir', f'{s.home}/maintainer'])
    return (sum(disk_bytes(s, 'log.*-*', 'tree.*', vault=n + 1) for n in range(len(s.vaults))),
            sum(file.stat().st_blocks * 512 for file in archive.rglob('*') if file.is_file()))


def log(bench: Any) -> Row:
    row = Row('growth-log', 'Idle memory, and disk for one encryption, on the reference deployment',
              ['bench_typed repeat FOLDER wrap 1 1 USES', 'pleiad maintain --once --archive FOLDER'],
              '15 MiB, and 2,000 bytes of archive')
    with Servers(bench) as s:
        row.put('idle', 'pleiad', 'MiB', [largest_mib(s.vaults)])
        s.key('wrap', THRESHOLD)
        before = stored_bytes(s)
        uses = wrap(s, 300 if bench.quick else 20000, custody=THRESHOLD)
        logs, archive = ((now - then) / uses for now, then in zip(stored_bytes(s), before))
        row.put('an encryption', 'pleiad', 'bytes', [logs + archive])
        row.put("the four vaults' logs", 'pleiad', 'bytes', [logs])
        row.put('the archive', 'pleiad', 'bytes', [archive])
        if s.peer:
            row.put('idle', s.peer.name, 'MiB', [largest_mib(s.peer.client().pids)])
            row.put('an encryption', s.peer.name, 'bytes', [s.peer.audit_bytes_of_use()])
    return row


def start(bench: Any) -> Row:
    row = Row('growth-start', 'A start after many uses, on the reference deployment',
              [f'bench_typed repeat FOLDER wrap {BATCH} {BATCH_CONNECTIONS} REQUESTS', 'pleiad dev up'],
              '1.3 times the time and bytes after ten times as many uses')
    with Servers(bench) as s:
        uses = 0
        for total in (1000, 10000) if bench.quick else (100000, 1000000):
            uses += wrap(s, max(total - uses, 1), BATCH, BATCH_CONNECTIONS)
            starts = [restart(s) for _ in range(s.rounds)]
            for i, (what, unit) in enumerate((('until all serve', 's'), ('read', 'MiB'), ('processor time', 'ms'))):
                row.put(f'after {total:,} uses: {what}', 'pleiad', unit, [figures[i] for figures in starts])
    return row


def endurance(bench: Any) -> Row:
    """A twentieth of the operations are single requests, and the rest are in batches of 256. The figures are the
    serving vault's, beside the formula of docs/guides/sizing.md for one day."""
    row = Row('growth-endurance', 'Ten million operations, on the reference deployment',
              [f'bench_typed repeat FOLDER wrap 1|{BATCH} {CONNECTIONS}|{BATCH_CONNECTIONS} REQUESTS'],
              'flat memory, and a disk within the sizing formula')
    step, uses = 2000 if bench.quick else 1000000, 0
    with Servers(bench) as s:
        for steps in range(1, 11):
            uses += wrap(s, step // 20, 1, 4 if bench.quick else CONNECTIONS)
            uses += wrap(s, max(steps * step - uses, 1), BATCH, BATCH_CONNECTIONS)
            if steps in (1, 5, 10):
                row.put(f'memory after {steps * step:,}', 'pleiad', 'MiB', [largest_mib(s.vaults)])
        row.put('disk at the end', 'pleiad', 'MiB', [disk_bytes(s, '*') / MIB])
        row.put('disk at the end', 'the sizing formula', 'MiB', [(FIXED_BYTES + USE_BYTES * uses) / MIB])
    return row


ROWS = {'growth-memory': memory, 'growth-log': log, 'growth-start': start, 'growth-endurance': endurance}
