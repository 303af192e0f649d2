"""A realistic day: many default keys and secrets, of which few are busy. BENCH_KEYS sets the number of keys."""
import os
import re
import signal
import sys
import time
from pathlib import Path
from typing import Any

import deployment
import growth
import kv
from links import wait_until
from report import Row
from servers import Load, Result, Servers, is_idle, per_cpu_second, settle

KEYS, QUICK_KEYS, SECRETS_PER_KEY = int(os.environ.get('BENCH_KEYS', 2000)), 8, 10
IN_FLIGHT = 64
STEADY_RATE, STEADY_CONNECTIONS = 100, 16
LATENCIES = {'median latency': 'p50_us', '99th percentile': 'p99_us', 'median of a KV write': 'write_p50_us'}
CATCH_UP_S = 3600
ROUNDS, ROUND_MS = 5, 20000
LIVE_MS = 120000  # The maintainer archives twice in this time.
# An entry gets its receipt with the next public checkpoint, and the maintainer looks for receipts once a minute.
RECEIPT_DELAY_S = 60 + 10
ARCHIVE_DELAY_S = RECEIPT_DELAY_S + 60 + 5
TIDY_S, TIDY_MARGIN_S = 600, 5  # The first is INTERVAL_S of daemons/agent/kv/tidy.c.


def fill(server: kv.Server, keys: int) -> list[str]:
    """A quarter of the keys sign, and the others encrypt. Returns a ciphertext of each of the latter."""
    signing, secrets = keys // 4, keys * SECRETS_PER_KEY
    ciphertexts = [''] * (keys - signing)

    def create_cipher(i: int, n: int) -> None:
        server.request(i, 'POST', f'transit/keys/day-cipher-{n}', {'type': 'aes256-gcm96'})
        ciphertexts[n] = server.request(i, 'POST', f'transit/encrypt/day-cipher-{n}',
                                        {'plaintext': 'A' * 43 + '='})['ciphertext']
    print(f'  storing {keys:,} keys and {secrets:,} secrets', file=sys.stderr)
    server.rate(create_cipher, range(len(ciphertexts)))
    server.rate(lambda i, n: server.request(i, 'POST', f'transit/keys/day-signer-{n}', {'type': 'ed25519'}),
                range(signing))
    server.rate(server.write, range(secrets))
    return ciphertexts


def load_of(server: kv.Server, keys: int, ciphertexts: list[str]) -> Load:
    return Load('transit', server.address, 'day', 1, IN_FLIGHT, server.pids,
                (f'BENCH_SIGNERS={keys - len(ciphertexts)}', f'BENCH_SECRETS={keys * SECRETS_PER_KEY}'),
                {'transit.token': server.token, 'transit.ciphertext': ''.join(text + '\n' for text in ciphertexts)})


def use_each_key(server: kv.Server, keys: int) -> None:
    """An agent opens each key and fetches its record once. The maintainer's first pass has written those records."""
    signing = keys // 4
    server.rate(lambda i, n: server.request(i, 'POST', f'transit/encrypt/day-cipher-{n}', {'plaintext': 'aGk='}),
                range(keys - signing))
    server.rate(lambda i, n: server.request(i, 'POST', f'transit/sign/day-signer-{n}', {'input': 'aGk='}),
                range(signing))


def wait_for_archive(s: Servers, delay_s: int = ARCHIVE_DELAY_S) -> None:
    """Waits for a pass that leaves no backlog. After the default delay, that includes all entries logged so far."""
    metrics = Path(s.home, 'maintainer/metrics.prom')
    due_s = time.time() + (0 if s.b.quick else delay_s)

    def has_caught_up() -> bool:
        text = metrics.read_text() if metrics.exists() else ''
        values = dict(re.findall(r'^pleiad_maintain_(\S+) (\d+)$', text, re.M))
        return (int(values.get('pass_timestamp_seconds', 0)) >= due_s and
                values.get('archive_behind') == values.get('failing{step="archive"}') == '0')
    wait_until(has_caught_up, 'an archive without a backlog', CATCH_UP_S)


def start_maintainer(s: Servers) -> int:
    """Returns its process id."""
    s.pleiad('dev', 'up', '--team')
    return int(next(Path(s.home, 'run').glob('maintainer*.pid')).read_text().split()[0])


def put_latencies(row: Row, results: dict[str, list[Result]], suffix: str = '') -> None:
    for name, rounds in results.items():
        for what, field in LATENCIES.items():
            row.put(what + suffix, name, 'ms', [got[field] / 1000 for got in rounds])


def measure_first_tidying(s: Servers, row: Row, pids: list[int], due: float) -> None:
    """An agent reads every secret's record once, ten minutes after its start. That must not fall into a round."""
    early_s = due - TIDY_MARGIN_S - time.monotonic()
    if early_s > 0:
        time.sleep(early_s)
    before_s = sum(map(kv.cpu_s, pids))
    time.sleep(2 * TIDY_MARGIN_S)
    wait_until(lambda: is_idle(pids, TIDY_MARGIN_S), "the agent's first tidying", CATCH_UP_S)
    if early_s > 0:  # On a slow machine, it has begun during the preparations.
        row.put("processor time of an agent's first tidying", 'pleiad', 's', [sum(map(kv.cpu_s, pids)) - before_s])


def measure_rates(s: Servers, row: Row, loads: dict[str, Load]) -> dict[str, list[Result]]:
    """Both rates come from the same rounds, so that a change of the machine's speed does not pass for the archive's
    cost. The maintainer is suspended during the rounds, and then gets as much time as they took."""
    pids = [*loads['pleiad'].pids, s.maintainer]
    os.kill(s.maintainer, signal.SIGSTOP)
    try:
        results = s.take_turns({**loads}, 1 if s.b.quick else ROUNDS)
        time.sleep(0 if s.b.quick else RECEIPT_DELAY_S)
        before_s = sum(map(kv.cpu_s, pids))
    finally:
        os.kill(s.maintainer, signal.SIGCONT)
    wait_for_archive(s, round(sum(got['seconds'] for got in results['pleiad'])))
    each_s = (sum(map(kv.cpu_s, pids)) - before_s) / sum(got['operations'] for got in results['pleiad'])
    for workload, ours_s in ('with the archive', each_s), ('without the archive', 0):
        for name, rounds in results.items():
            more_s = ours_s if name == 'pleiad' else 0
            row.put(workload, name, '1/cpu-s', [1 / (1 / per_cpu_second(got) + more_s) for got in rounds])
    row.put('processor time of the archive for one request', 'pleiad', 'us', [1e6 * each_s])
    return results


def measure_steady(s: Servers, row: Row, loads: dict[str, Load]) -> None:
    steady = {name: load._replace(connections=STEADY_CONNECTIONS, env=(*load.env, f'BENCH_RATE={STEADY_RATE}'))
              for name, load in loads.items()}
    results = s.compare(row, f'at {STEADY_RATE} a second', {**steady})
    if any(got['failed'] for rounds in results.values() for got in rounds):
        raise RuntimeError('requests failed at the steady rate')
    put_latencies(row, results, f' at {STEADY_RATE} a second')


def measure(bench: Any) -> Row:
    row = Row('day', 'A realistic day through an agent, on the reference deployment',
              [f'bench_typed transit ADDRESS day 1 {IN_FLIGHT} MS PID+PID'],
              f"0.85 of Vault's rate, 1.1 without the archive, and 0.65 at {STEADY_RATE} a second")
    keys = QUICK_KEYS if bench.quick else KEYS
    with Servers(bench, pinned=False) as s:
        with kv.agent(s.w, s.home, name='filler') as filler:
            ciphertexts = fill(filler, keys)
        agent, tidying_due = s.agent(), time.monotonic() + TIDY_S
        servers, loads = [agent], {'pleiad': load_of(agent, keys, ciphertexts)}
        if s.peer:
            servers.append(s.peer.client())
            loads[s.peer.name] = load_of(servers[-1], keys, fill(servers[-1], keys))
        deployment.require_custody(s.w, s.folder, 'day-*', deployment.THRESHOLD)
        s.maintainer = start_maintainer(s)
        wait_for_archive(s, 0)
        for server in servers:
            use_each_key(server, keys)
        s.share_one_core([s.maintainer, *(pid for load in loads.values() for pid in load.pids)])
        s.ms = s.ms if bench.quick else ROUND_MS
        for load in loads.values():
            s.run(load, s.ms // 4)
        if not bench.quick:
            wait_for_archive(s)
            measure_first_tidying(s, row, agent.pids, tidying_due)
        wait_for_archive(s, 0)
        results = measure_rates(s, row, loads)
        put_latencies(row, results | {'pleiad': [s.run(loads['pleiad'], s.ms if bench.quick else LIVE_MS)]})
        os.kill(s.maintainer, signal.SIGTERM)
        settle(agent.pids)
        s.profile(row, 'without the archive', loads['pleiad'])
        s.ms //= 2
        measure_steady(s, row, loads)
        row.put('memory of the agent', 'pleiad', 'MiB', [kv.largest_mib(agent.pids[:1])])
        row.put('memory of a vault', 'pleiad', 'MiB', [kv.largest_mib(s.vaults)])
        row.put('processor time of a start', 'pleiad', 'ms', [growth.restart(s)[2] for _ in range(s.rounds)])
    return row


ROWS = {'day': measure}
