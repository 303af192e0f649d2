"""The rows that compare the bindings with C: 64 callers wrap with one key of the reference deployment."""
import contextlib
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from functools import partial
from typing import Any

import deployment
from report import Row

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), '../ci/rules'))
from bindings import Toolchains  # noqa: E402

CALLERS, SERIES = 64, 4
COMMANDS = ['bench_languages', 'sdk/*/examples/load']


def rate(process: Any, calls: int) -> float:
    each, begin = -(-calls // CALLERS), time.monotonic()
    print(each, file=process.stdin, flush=True)
    if process.stdout.readline() != 'done\n':
        raise RuntimeError(f'{process.args[-1]} has failed')
    return each * CALLERS / (time.monotonic() - begin)


@contextlib.contextmanager
def programs(b: Any) -> Iterator[dict[str, Any]]:
    """Each language's program, with its connections open."""
    tools = Toolchains(b.w.build)
    commands = {'C': ['bench_languages'],
                **{name: tools.example(name.lower(), 'load', not b.quick) for name in ('Go', 'Rust', 'Python')}}
    with deployment.reference(b.w) as home:
        b.w.run(['pleiad', 'key', 'create', '--type=aes256_gcm', '--name=load', '--threshold=1', '--dir', home])
        env = ['env', f'PLEIAD_HOME={home}', *map('='.join, tools.run_env.items())]
        started = {name: b.w.start(env + command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
                   for name, command in commands.items()}
        for process in started.values():
            rate(process, 200 if b.quick else 5000)
        yield started
        for process in started.values():
            b.w.stop(process)


def rates(b: Any) -> Row:
    """One process shares a replicated AES key between 64 threads or goroutines, which wrap 32 bytes at a time. The
    languages take twenty short turns each, and share the cores with the four vaults. The floor is the same program in
    C."""
    row = Row('sdk-rates', 'The bindings with 64 callers, on the reference deployment', COMMANDS,
              "Go and Rust reach 0.9 of C's rate")
    with programs(b) as started:
        turns = {name: partial(rate, p, 1000 if b.quick else 20000) for name, p in started.items()}
        series = [b.samples(row.key, turns) for _ in range(SERIES)]
    got = {name: [sample for one in series for sample in one[name]] for name in turns}
    for name in 'Go', 'Rust', 'Python':
        row.put(f'wraps from {name}', 'pleiad', '1/s', got[name])
        row.put(f'wraps from {name}', 'floor, from C', '1/s', got['C'])
    return row


def memory(b: Any) -> Row:
    """This is the resident memory of the programs of `sdk-rates`."""
    row = Row('sdk-memory', 'Memory of the bindings over a million calls, on the reference deployment', COMMANDS,
              'no growth')
    first, more = (100, 1000) if b.quick else (100000, 1000000)
    with programs(b) as started:
        for name in 'Go', 'Rust', 'Python':
            for calls, total in (first, first), (more, first + more):
                rate(started[name], calls)
                with open(f'/proc/{started[name].pid}/status') as f:
                    kib = int(f.read().split('VmRSS:')[1].split()[0])
                row.put(f'{name} after {total:,} calls', 'pleiad', 'MiB', [kib / 1024])
    return row


ROWS = {'sdk-rates': rates, 'sdk-memory': memory}
