"""Where the servers' processor time goes under a load, by process and by library. It needs `perf`."""
import collections
import os
import shutil
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from report import Row

SAMPLE_S, LOAD_MS = 1, 1600
PARTS = {'[kernel': 'kernel', '[vdso': 'kernel', 'libcrypto': 'OpenSSL', 'libssl': 'OpenSSL', 'libsodium': 'libsodium',
         'libnghttp2': 'nghttp2', 'libmicrohttpd': 'libmicrohttpd', 'libjansson': 'jansson', 'libc.': 'libc',
         'pleiad': 'own code'}


def shares(counts: 'collections.Counter[str]') -> str:
    percent = [(name, round(100 * n / counts.total())) for name, n in counts.most_common()]
    return ', '.join(f'{name} {p}%' for name, p in percent if p >= 3)


def take(world: Any, row: Row, workload: str, roles: dict[str, str], load: Callable[[int, str], object]) -> None:
    """Adds a line to the row's profiles. `roles` names each process id. `load` creates a file once it is steady,
    and then runs for so many milliseconds."""
    if not shutil.which('perf'):
        print('  skipped the profile: there is no `perf` on PATH', flush=True)
        return
    data, started = world.path('perf.data'), world.path('started')
    with ThreadPoolExecutor() as pool:
        running = pool.submit(load, LOAD_MS, started)
        while not os.path.exists(started) and not running.done():
            time.sleep(0.01)
        perf = subprocess.run(['perf', 'record', '--no-buildid', '--no-bpf-event', '-o', data, '-p', ','.join(roles),
                               '--', 'sleep', str(SAMPLE_S)], capture_output=True, text=True)
        running.result()
    os.remove(started)
    if perf.returncode:
        print(f'  skipped the profile: perf failed: {perf.stderr}', flush=True)
        return
    processes: collections.Counter[str] = collections.Counter()
    parts: collections.Counter[str] = collections.Counter()
    for line in world.run(['perf', 'script', '-i', data, '-F', 'pid,ip,dso']).splitlines():
        pid, library = line.split()[0], line.split('(', 1)[1].rsplit('/', 1)[-1]
        processes[roles[pid]] += 1
        parts[next((part for prefix, part in PARTS.items() if library.startswith(prefix)), 'other')] += 1
    if processes:
        row.profiles.append(f'{workload}: {shares(parts)}; {shares(processes)}.')
