"""The rows that compare few items with many on the reference deployment: `pleiad status`, and KV reads.

Storing the items takes most of the time, so one pass measures both rows. BENCH_ITEMS sets the larger size.
"""
import functools
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import deployment
import kv
from custody import observe
from report import Row

SIZES, QUICK_SIZES = (660, int(os.environ.get('BENCH_ITEMS', 6600))), (22, 44)
ITEMS_PER_KEY, CREATORS = 11, 8


def keys_among(items: int) -> int:
    return items // ITEMS_PER_KEY


def secrets_among(items: int) -> int:
    return items - keys_among(items)


def grow(w: Any, home: str, before: int, items: int) -> None:
    """Other members store the items, so the first administrator knows them only from the team's records."""
    def create(n: int) -> None:
        w.run(['pleiad', 'key', 'create', '--type', 'ed25519', '--name', f'key-{n}', '--dir', f'{home}/ben',
               *(('--threshold', '2') if n % 2 else ('--replicas', '3'))])
    print(f'  storing {items - before:,} items', file=sys.stderr)
    with ThreadPoolExecutor(CREATORS) as pool:
        list(pool.map(create, range(keys_among(before), keys_among(items))))
    kv.fill(w, home, range(secrets_among(before), secrets_among(items)))


def measure_status(w: Any, home: str, items: int) -> tuple[float, float]:
    """Seconds, and peak memory in MiB, of a run that finds every item healthy."""
    printed, seconds, memory = observe(w, ['pleiad', 'status', '--json', '--dir', home])
    status = json.loads(printed)
    if (status['keys']['ok'], status['secrets']['ok']) != (keys_among(items) + 1, secrets_among(items)):  # the KV key
        raise RuntimeError(f'of {items} items, status counts the keys {status["keys"]} and secrets {status["secrets"]}')
    return seconds, memory


def measure_listings(row: Row, w: Any, home: str, server: kv.Server, secrets: int) -> None:
    for which in 'first', 'next':
        begin = time.monotonic()
        if len(server.request(0, 'LIST', 'secret/metadata/1')['keys']) != len(range(1, secrets, 100)):
            raise RuntimeError('a listing is incomplete')
        row.put(f'{which} listing of a folder', 'pleiad', 'ms', [(time.monotonic() - begin) * 1000])
        row.put(f'{which} `pleiad key list`', 'pleiad', 'ms',
                [w.timed(['pleiad', 'key', 'list', '--json', '--dir', home])])


@functools.cache
def both_rows(b: Any) -> tuple[Row, Row]:
    """Of every 11 items, 10 are KV secrets that an agent wrote, and one is a key that another administrator created.
    Half of the keys have three replicas, and half are threshold keys. The figures of `status` are the command's elapsed
    time and its own memory, and each run must find every item healthy. Its first run fetches the new items, and nothing
    changes before the repeated runs. In `kv-growth`, each read picks a secret at random. A first listing fetches all of
    the team's records, and later ones only the changes."""
    status = Row('status', '`pleiad status`, on the reference deployment', ['pleiad status --json'],
                 'a repeated run takes at most twice as long with ten times the items')
    growth = Row('kv-growth', 'KV reads among many secrets, on the reference deployment', ['pleiad-agent --kv secret'],
                 'a read among many secrets costs at most 1.5 times what it does among few')
    (few, many), rounds, reads = (QUICK_SIZES, 1, 20) if b.quick else (SIZES, kv.ROUNDS, kv.READS)
    with deployment.reference(b.w) as home, kv.agent(b.w, home) as server:
        for before, items, prefix in (0, few, ''), (few, many, 'pleiad, '):
            grow(b.w, home, before, items)
            status.put('time of the first run', f'{prefix}{items:,} items', 's', [measure_status(b.w, home, items)[0]])
            runs, secrets = [measure_status(b.w, home, items) for _ in range(rounds)], secrets_among(items)
            status.put('time of a repeated run', f'{prefix}{items:,} items', 's', [seconds for seconds, _ in runs])
            status.put('peak memory', f'{prefix}{items:,} items', 'MiB', [memory for _, memory in runs])
            server.read_rate(secrets, reads // 4)
            growth.put('processor time of a read', f'{prefix}{secrets:,} secrets', 'us',
                       [1e6 / server.read_rate(secrets, reads) for _ in range(rounds)])
        measure_listings(growth, b.w, home, server, secrets_among(many))
    return status, growth


ROWS = {'status': lambda b: both_rows(b)[0], 'kv-growth': lambda b: both_rows(b)[1]}
