"""The maintainer with many keys and secrets, on the reference deployment."""
import json
import os
import shutil
import subprocess
import sys
import time
from typing import Any

import deployment
import kv
from report import Row

KEYS = int(os.environ.get('BENCH_KEYS', 10000))
SECRETS_PER_KEY, CONNECTIONS, IDLE_S, HOUR_S, DAY_S = 10, 64, 60, 3600, 86400
TYPES = 'aes256-gcm96', 'ed25519', *['ecdsa-p256'] * 18


def fill(w: Any, home: str, keys: range) -> None:
    with kv.agent(w, home, CONNECTIONS) as server:
        server.repeats = kv.PATIENT_REPEATS
        for first in keys[::500]:
            print(f'  {first:,} keys are stored', file=sys.stderr)
            last = min(first + 500, keys.stop)
            server.rate(lambda i, n: server.request(i, 'POST', f'transit/keys/key-{n}', {'type': TYPES[n % 20]}),
                        range(first, last))
            server.rate(server.write, range(first * SECRETS_PER_KEY, last * SECRETS_PER_KEY))


def cost(w: Any, home: str, *args: str) -> tuple[float, float, float]:
    """Of a maintainer's command: the elapsed time, its processor time, and that of the vaults."""
    status = json.loads(w.run(['pleiad', 'dev', 'status', '--json', '--dir', home]))
    pids = [vault['vault_pid'] for vault in status['vaults'] if vault['vault_pid']]

    def clocks() -> list[float]:
        return [time.monotonic(), sum(os.times()[2:4]), sum(map(kv.cpu_s, pids))]
    before = clocks()
    w.run(['pleiad', *args, '--dir', home + '/maintainer'], timeout=4 * HOUR_S)
    elapsed, own, vaults = (now - then for now, then in zip(clocks(), before))
    print(f'  {" ".join(args[:3])}: {elapsed:.1f} s, {own:.1f} + {vaults:.1f} processor seconds', file=sys.stderr)
    return elapsed, own, vaults


def idle_share(w: Any, home: str, seconds: int) -> float:
    """The first pass of a service does the work that it repeats daily. The caller adds the hourly work."""
    metrics = home + '/maintain.prom'
    service = w.start(['pleiad', 'maintain', '--dir', home + '/maintainer', '--backup', home + '/backups',
                       '--metrics', metrics], stdout=subprocess.DEVNULL)
    while not os.path.exists(metrics) and service.poll() is None:
        time.sleep(0.2)
    first = kv.cpu_s(service.pid)
    time.sleep(seconds)
    polling = kv.cpu_s(service.pid) - first
    w.stop(service)
    os.remove(metrics)
    return float(first / DAY_S + polling / seconds)


def measure(b: Any, row: Row, home: str, column: str, victim: int) -> None:
    w, backups = b.w, home + '/backups'
    shutil.rmtree(backups, ignore_errors=True)
    began = time.monotonic()
    w.run(['pleiad', 'dev', 'up', '--replace', str(victim), '--dir', home], timeout=4 * HOUR_S)
    row.put('replacement, which copies the records', column, 's', [time.monotonic() - began])

    def put(name: str, *args: str, rounds: int = 1) -> float:
        """Returns the command's own processor time."""
        costs = [cost(w, home, *args) for _ in range(rounds)]
        row.put(name, column, 's', [elapsed for elapsed, _, _ in costs])
        row.put(name + ', processor time', column, 's', [own + vaults for _, own, vaults in costs])
        return costs[0][1]
    put('repair after a replacement', 'repair', '--all')
    put('repair with nothing to do', 'repair', '--all')
    daily = put('backup', 'constellation', 'backup', backups, '--keep', '1', rounds=1 if b.quick else 3)
    daily += put('rehearsal', 'constellation', 'backup', '--rehearse', backups)
    hourly = put('status', 'status') + cost(w, home, 'constellation', 'backup', '--verify', backups)[1]
    share = idle_share(w, home, 1 if b.quick else IDLE_S) + hourly / HOUR_S + daily / DAY_S
    row.put('idle service, of one core', column, '%', [100 * share])


def growth(b: Any) -> Row:
    row = Row('maintain', 'The maintainer, with ten KV secrets for each key', ['pleiad maintain'],
              'idle under 2% of a core; ten times the items take at most 12 times as long; status, or a repair with '
              'nothing to do, takes 0.05 of a full repair')
    few, many = (1, 3) if b.quick else (KEYS // 10, KEYS)
    with deployment.reference(b.w) as home:
        for victim, keys, prefix in (1, range(few), ''), (2, range(few, many), 'pleiad, '):
            fill(b.w, home, keys)
            measure(b, row, home, f'{prefix}{keys.stop:,} keys', victim)
    return row


ROWS = {'maintain': growth}
