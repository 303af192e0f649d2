"""A realistic day: many default keys and secrets, of which few are busy. BENCH_KEYS sets the number of keys."""
import os
import sys
from pathlib import Path
from typing import Any

import deployment
import kv
from links import wait_until
from report import Row
from servers import Load, Servers, settle

KEYS, QUICK_KEYS, SECRETS_PER_KEY = int(os.environ.get('BENCH_KEYS', 2000)), 8, 10
IN_FLIGHT = 64
FIRST_PASS_S = 3600
ROUND_MS = 20000  # Three rounds make a minute, which is the period of the maintainer's audit archive.


def prepare(server: kv.Server, keys: int) -> Load:
    """A quarter of the keys sign, and the others encrypt."""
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
    return Load('transit', server.address, 'day', 1, IN_FLIGHT, server.pids,
                (f'BENCH_SIGNERS={signing}', f'BENCH_SECRETS={secrets}'),
                {'transit.token': server.token, 'transit.ciphertext': ''.join(text + '\n' for text in ciphertexts)})


def use_each_key(server: kv.Server, keys: int) -> None:
    """The maintainer's first pass writes each key's record, which an agent then fetches once."""
    signing = keys // 4
    server.rate(lambda i, n: server.request(i, 'POST', f'transit/encrypt/day-cipher-{n}', {'plaintext': 'aGk='}),
                range(keys - signing))
    server.rate(lambda i, n: server.request(i, 'POST', f'transit/sign/day-signer-{n}', {'input': 'aGk='}),
                range(signing))


def start_maintainer(s: Servers) -> int:
    """Returns its process id, once it has done its daily work and has archived the filling of the store."""
    s.pleiad('dev', 'up', '--team')
    metrics = Path(s.home, 'maintainer/metrics.prom')
    wait_until(lambda: metrics.exists() and 'pleiad_maintain_archive_behind 0' in metrics.read_text(),
               "the maintainer's first pass", FIRST_PASS_S)
    return int(next(Path(s.home, 'run').glob('maintainer*.pid')).read_text().split()[0])


def measure(bench: Any) -> Row:
    row = Row('day', 'A realistic day through an agent, on the reference deployment',
              [f'bench_typed transit ADDRESS day 1 {IN_FLIGHT} MS PID+PID'], "Vault's rate")
    keys = QUICK_KEYS if bench.quick else KEYS
    with Servers(bench, pinned=False) as s:
        agent = s.agent()
        servers = {'pleiad': agent, **({s.peer.name: s.peer.client()} if s.peer else {})}
        loads = {name: prepare(server, keys) for name, server in servers.items()}
        deployment.require_custody(s.w, s.folder, 'day-*', deployment.THRESHOLD)
        s.maintainer = start_maintainer(s)
        agent.pids.append(s.maintainer)
        for server in servers.values():
            use_each_key(server, keys)
        settle(agent.pids)
        s.share_one_core([pid for load in loads.values() for pid in load.pids])
        s.ms = s.ms if bench.quick else ROUND_MS
        for load in loads.values():
            s.run(load, s.ms // 4)
        for name, results in s.compare(row, 'all requests', {**loads}).items():
            row.put('median latency', name, 'ms', [got['p50_us'] / 1000 for got in results])
            row.put('99th percentile', name, 'ms', [got['p99_us'] / 1000 for got in results])
        s.profile(row, 'all requests', loads['pleiad'])
        row.put('memory of the agent', 'pleiad', 'MiB', [kv.largest_mib(agent.pids[:1])])
    return row


ROWS = {'day': measure}
