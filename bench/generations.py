"""The row that compares a change of administrators with a snapshot. BENCH_KEYS sets the number of keys."""
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import deployment
from report import Row

KEYS, QUICK_KEYS = int(os.environ.get('BENCH_KEYS', 2000)), 4
ROUNDS, WAIT_S = 5, 120


def durations(log: Path, event: str) -> list[float]:
    """Events give whole milliseconds, so less than one counts as one."""
    lines = log.read_text().split('\n')[:-1]
    return [max(float(json.loads(line)['ms']), 1) for line in lines if f'"event":"{event}"' in line]


def change_administrators(w: Any, home: str, changes: int) -> list[float]:
    """A fourth administrator joins and leaves in turns. Returns the time of each command."""
    w.run(['pleiad', 'team', 'invite', '--dir', home, '--out', f'{home}/dee.json'])
    w.run(['pleiad', 'join', f'{home}/dee.json', '--dir', f'{home}/dee', '--no-passphrase'])
    steps = ['add', '--role', 'admin', f'dee={home}/dee/identity.pem.pub'], ['remove', 'dee']
    return [w.timed(['pleiad', 'team', *steps[n % 2], '--dir', home, '--sign-with', f'{home}/ben/identity.pem'])
            for n in range(changes)]


def take_snapshots(w: Any, home: str, count: int) -> list[float]:
    """`dev up` has no option for frequent snapshots, so this restarts the first vault itself."""
    pid = json.loads(w.run(['pleiad', 'dev', 'status', '--json', '--dir', home]))['vaults'][0]['vault_pid']
    command = Path(f'/proc/{pid}/cmdline').read_text().split('\0')[:-1]
    log, deadline = Path(home, 'snapshots.log'), time.monotonic() + WAIT_S
    os.kill(pid, signal.SIGTERM)
    while os.path.exists(f'/proc/{pid}/exe') and time.monotonic() < deadline:
        time.sleep(0.05)
    with log.open('w') as out:
        vault = w.start([*w.attested(f'{home}/machine-1', 'vault'), *command, '--snapshot-every', '16'], stderr=out)
    while len(durations(log, 'snapshot')) < count:
        if vault.poll() is not None or time.monotonic() > deadline:
            raise RuntimeError('the vault took too few snapshots: ' + log.read_text()[-2000:])
        # This adds entries. It fails while the vault is starting.
        subprocess.run(['pleiad', 'drill', '--key', 'key-0', '--dir', home], env=w.env, capture_output=True)
        time.sleep(0.1)
    w.stop(vault)
    return durations(log, 'snapshot')[:count]


def measure(b: Any) -> Row:
    """The vault reports both durations, by the wall clock. A new generation is a snapshot and two small files, the root
    and its parts. Requests wait for it, whereas an ordinary snapshot is written beside them. The whole command also
    checks the vaults first, and waits for the new parts."""
    row = Row('generation', 'A change of administrators, on the reference deployment',
              ['pleiad team add --role admin', 'pleiad team remove'], 'it costs each vault no more than a snapshot')
    keys, rounds = (QUICK_KEYS, 1) if b.quick else (KEYS, ROUNDS)
    with deployment.reference(b.w) as home:
        print(f'  creating {keys:,} keys', file=sys.stderr)
        b.w.run(['bench_custody', home, str(keys), str(deployment.REFERENCE.vaults)])
        row.put('the whole command', 'pleiad', 'ms', change_administrators(b.w, home, rounds))
        workload = f'one vault with {keys:,} keys'
        row.put(workload, 'pleiad', 'ms', durations(Path(home, 'log/vault-1.log'), 'generation')[-rounds:])
        row.put(workload, 'a snapshot', 'ms', take_snapshots(b.w, home, rounds))
    return row


ROWS = {'generation': measure}
