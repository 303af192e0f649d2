"""The row for suspensions and holds. BENCH_KEYS sets the larger number of keys."""
import os
import signal
import sys
import time
from pathlib import Path
from typing import Any

import deployment
from report import Row
from servers import Servers
from tally import Tally

FEW_KEYS, MANY_KEYS, HOLDS = 10, int(os.environ.get('BENCH_KEYS', 10_000)), 200
QUICK_KEYS, QUICK_HOLDS = 20, 3
ROUNDS, CONNECTIONS = 9, 16
PAUSE_S = 0.1  # between freezes, because the vaults limit the work of each address


def create_keys(s: Servers, count: int) -> None:
    print(f'  creating {count:,} keys', file=sys.stderr)
    s.w.run(['bench_custody', s.home, str(count), '1'])


def count_requests(s: Servers) -> float:
    tally = Tally(s.w)
    s.w.run([*tally.prefix, 'pleiad', 'team', 'suspend', '--all', '--dir', s.home])
    return tally.take().requests


def measure_suspension(row: Row, s: Servers, keys: int) -> None:
    def resume() -> None:
        s.pleiad('team', 'resume', '--all', '--sign-with', f'{s.home}/ben/identity.pem')

    requests, times = [], []
    for _ in range(s.rounds):
        requests.append(count_requests(s))
        resume()
        times.append(s.w.timed(['pleiad', 'team', 'suspend', '--all', '--dir', s.home]))
        resume()
    row.put(f'a suspension with {keys:,} keys', 'pleiad', 'requests', requests)
    row.put(f'a suspension with {keys:,} keys', 'pleiad', 'ms', times)


def make_holds(s: Servers, count: int) -> None:
    """Each freeze misses the last vault, and so signs a hold. A further hold suspends the other agent."""
    os.kill(s.vaults[-1], signal.SIGKILL)
    for number in range(count - 1):
        s.pleiad('key', 'freeze', '--key', f'held-{number}')
        time.sleep(PAUSE_S)
    s.pleiad('team', 'suspend', 'agent2')
    s.pleiad('dev', 'up', '--team', '--no-maintainer')
    s.find_processes()
    if (found := len(list(Path(s.home, 'holds').glob('*.jsonl')))) != count:
        raise RuntimeError(f'the row claims {count} holds, but there are {found}')


def measure(b: Any) -> Row:
    """The keys have one replica each. Two deployments take turns in the comparison, and both have the 199 further keys.
    In the first, each of those was frozen while a vault was down, and the other agent is suspended."""
    row = Row('holds', 'Suspensions and holds, on the reference deployment',
              ['pleiad team suspend --all', f'bench_typed sdk FOLDER wrap 1 {CONNECTIONS} MS PID'],
              'as many requests with 10,000 keys as with 10; 200 holds slow other keys by less than 5%')
    many, holds = (QUICK_KEYS, QUICK_HOLDS) if b.quick else (MANY_KEYS, HOLDS)
    for keys in FEW_KEYS, many:
        with Servers(b, pinned=False) as s:
            create_keys(s, keys)
            measure_suspension(row, s, keys)
    with Servers(b) as held, Servers(b) as free:
        for s in held, free:
            for number in range(holds - 1):
                s.pleiad('key', 'create', '--type', 'ed25519', '--name', f'held-{number}', '--replicas', '1',
                         '--vault', s.first)
        make_holds(held, holds)
        deployment.require(b.w, held.home, deployment.REFERENCE)
        held.rounds = 1 if b.quick else ROUNDS
        ours, others = held.sdk('wrap', CONNECTIONS), free.sdk('wrap', CONNECTIONS)
        held.compare(row, f'wraps with another key, beside {holds} holds', {'pleiad': ours, 'without holds': others})
    return row


ROWS = {'holds': measure}
