"""The rows of typed keys through the SDK, beside Vault's Transit engine and the floor program."""
import json
from collections.abc import Callable
from functools import partial
from typing import Any

from deployment import REPLICATED, SINGLE, THRESHOLD
from report import Row
from servers import LOAD_CPU, ROUND_MS, SERVER_CPU, Result, Servers, median_latency, per_cpu_second

CONNECTIONS, BATCH, BATCH_CONNECTIONS = 64, 256, 4
OPERATIONS = {'ed25519': 'Ed25519 sign', 'p256': 'P-256 sign', 'wrap': 'AES-256-GCM wrap', 'mac': 'HMAC-SHA-256'}


def bare(bench: Any, op: str, parts: int = 1) -> Result:
    """The library alone, for an operation that consists of so many calls."""
    got = json.loads(bench.w.run(['bench_typed', 'bare', op, str(ROUND_MS // 4)], cpu=bench.cpu(LOAD_CPU)))
    return {**got, 'operations': got['operations'] / parts}


def operations(bench: Any) -> Row:
    row = Row('typed-operations', 'Replicas: sign, wrap and MAC on 64 connections, on the reference deployment',
              [f'bench_typed sdk|transit|floor TARGET OP 1 {CONNECTIONS} MS PID'],
              "for signing, 0.9 of the floor's rate; otherwise 12 times Vault's")
    with Servers(bench) as s:
        for op, workload in OPERATIONS.items():
            ours = s.sdk(op, CONNECTIONS)
            s.compare(row, workload, {'pleiad': ours, **s.vault(op, CONNECTIONS), 'floor': s.floor(op, CONNECTIONS)})
            if op in ('ed25519', 'wrap'):
                s.profile(row, workload, ours)
    return row


def batches(bench: Any) -> Row:
    row = Row('typed-batches', 'Replicas: sign, wrap and MAC in batches of 256, on the reference deployment',
              [f'bench_typed sdk|transit TARGET OP {BATCH} {BATCH_CONNECTIONS} MS PID', 'bench_typed bare OP MS'],
              "for wrap and MAC, 15 times Vault's rate")
    with Servers(bench) as s:
        for op, workload in OPERATIONS.items():
            ours = s.sdk(op, BATCH_CONNECTIONS, batch=BATCH)
            s.compare(row, workload, {'pleiad': ours, **s.vault(op, BATCH_CONNECTIONS, BATCH),
                                      'floor: the library alone': partial(bare, bench, op)})
            if op == 'wrap':
                s.profile(row, workload, ours)
    return row


def rsa(bench: Any) -> Row:
    row = Row('typed-rsa', 'Replicas: RSA signatures on 64 connections, on the reference deployment',
              [f'bench_typed sdk|transit TARGET rsa2048|rsa3072 1 {CONNECTIONS} MS PID', 'openssl speed -mr TYPE'],
              "0.8 of `openssl speed`, and more than Vault's rate")

    def speed(op: str) -> Result:
        printed = bench.w.run(['openssl', 'speed', '-mr', '-seconds', '1', op], cpu=bench.cpu(SERVER_CPU))
        return {'operations': float(printed.split('+F2:')[1].split(':')[2]), 'cpu_seconds': 1}
    with Servers(bench) as s:
        for op in 'rsa2048', 'rsa3072':
            s.compare(row, f'RSA-{op[3:]} sign', {'pleiad': s.sdk(op, CONNECTIONS), **s.vault(op, CONNECTIONS),
                                                  'openssl speed': partial(speed, op)})
    return row


def latency(bench: Any) -> Row:
    """Pleiad and the floor wait for a durable write. Pleiad's figure includes the SDK."""
    row = Row('typed-latency', 'Replicas: one signature at a time, on the reference deployment',
              ['bench_typed sdk|transit|floor TARGET ed25519 1 1 MS PID'], "1.25 times the floor's latency")
    with Servers(bench) as s:
        s.compare(row, 'Ed25519 sign, median latency', {'pleiad': s.sdk('ed25519', 1), **s.vault('ed25519', 1),
                                                        'floor': s.floor('ed25519', 1)}, 'us', median_latency)
    return row


def replicas(bench: Any) -> Row:
    """One client signs on 64 threads. Counting only the first vault shows what replicas on their own cores would
    serve."""
    row = Row('typed-replicas', 'Signatures with one and three replicas, on the reference deployment',
              [f'bench_typed threads FOLDER ed25519 1 {CONNECTIONS} MS PID'], 'nearly 3 times as many with three')
    with Servers(bench) as s:
        for name, custody in ('one replica', SINGLE), ('three replicas', REPLICATED):
            load = s.sdk('ed25519', CONNECTIONS, custody)._replace(driver='threads', pids=s.vaults[:1])
            s.compare(row, f'{name}, by the time of the first vault', {'pleiad': load})
    return row


def beside_whole(s: Servers, op: str, connections: int) -> dict[str, Any]:
    return {'pleiad': s.sdk(op, connections, THRESHOLD), 'a whole key': s.sdk(op, connections)}


def threshold_signing(bench: Any) -> Row:
    row = Row('typed-threshold-sign', 'Threshold signatures, 2 of 4, on the reference deployment',
              [f'bench_typed sdk FOLDER ed25519 1 {CONNECTIONS}|1 MS PID', 'bench_typed bare frost MS'],
              "half of Vault's rate and 0.7 of the arithmetic's; a latency within 4 times a whole key's")
    with Servers(bench) as s:
        ours = s.sdk('ed25519', CONNECTIONS, THRESHOLD)
        s.compare(row, 'signatures', {
            'pleiad': ours, **s.vault('ed25519', CONNECTIONS),
            'floor: the arithmetic alone': partial(bare, bench, 'frost', THRESHOLD.threshold)})
        s.compare(row, 'one signature at a time, median latency', beside_whole(s, 'ed25519', 1), 'us', median_latency)
        s.profile(row, 'signatures', ours)
    return row


def threshold_ecdsa(bench: Any) -> Row:
    """Three of the four members sign, in three rounds. The rate counts finished signatures, for 64 clients, and only
    the vaults' time. HashiCorp Vault signs with a whole ecdsa-p256 key."""
    row = Row('typed-threshold-p256', 'Threshold P-256 signatures, 2 of 4, on the reference deployment',
              [f'bench_typed sdk FOLDER p256 1 {CONNECTIONS}|1 MS PID'], "0.4 of Vault's rate")
    with Servers(bench) as s:
        ours = s.sdk('p256', CONNECTIONS, THRESHOLD)
        s.compare(row, 'signatures', {'pleiad': ours, **s.vault('p256', CONNECTIONS)})
        s.compare(row, 'one signature at a time, median latency', beside_whole(s, 'p256', 1), 'us', median_latency)
        s.profile(row, 'signatures', ours)
    return row


def threshold_client(bench: Any) -> Row:
    """The client adds the signature shares and verifies the result. The full aggregation, `pl_frost_aggregate`, also
    checks the signers' commitments and computes the group commitment."""
    row = Row('typed-threshold-client', "The client's arithmetic for a threshold signature, 2 of 4",
              ['bench_typed bare frost-combine|frost-aggregate MS'], "a fifth of the full aggregation's time")

    def microseconds(op: str) -> Callable[[], float]:
        return lambda: 1e6 / per_cpu_second(bare(bench, op))
    bench.turns(row, 'processor time for one signature', 'us', {
        'pleiad': microseconds('frost-combine'), 'the full aggregation': microseconds('frost-aggregate')})
    return row


def threshold_agreement(bench: Any) -> Row:
    """Two vaults compute a part and its proof, and each waits for its witnesses. The rate counts only the vaults' time.
    The latency also includes the client, which checks two proofs."""
    row = Row('typed-threshold-agree', 'Threshold X25519, 2 of 4, on the reference deployment',
              [f'bench_typed sdk FOLDER x25519 1 {CONNECTIONS}|1 MS PID'], '')
    with Servers(bench) as s:
        s.compare(row, 'shared secrets', beside_whole(s, 'x25519', CONNECTIONS))
        s.compare(row, 'one secret at a time, median latency', beside_whole(s, 'x25519', 1), 'us', median_latency)
    return row


def threshold_rsa(bench: Any) -> Row:
    row = Row('typed-threshold-rsa', 'Threshold RSA-2048 signatures, 2 of 4, on the reference deployment',
              ['bench_typed sdk FOLDER rsa2048 1 1 MS PID'], '')
    with Servers(bench) as s:
        results = s.compare(row, 'median latency', beside_whole(s, 'rsa2048', 1), 'us', median_latency)
        row.put('signatures, one at a time', 'pleiad', '1/cpu-s', list(map(per_cpu_second, results['pleiad'])))
    return row


def threshold_wrapping(bench: Any) -> Row:
    row = Row('typed-threshold-wrap', 'Threshold encryption, 2 of 4, on 64 connections, on the reference deployment',
              [f'bench_typed sdk|transit TARGET wrap|unwrap 1 {CONNECTIONS} MS PID'], "3 times Vault's rate")
    with Servers(bench) as s:
        for op in 'wrap', 'unwrap':
            s.compare(row, op, {'pleiad': s.sdk(op, CONNECTIONS, THRESHOLD), **s.vault(op, CONNECTIONS)})
        s.profile(row, 'wrap', s.sdk('wrap', CONNECTIONS, THRESHOLD))
    return row


ROWS = {'typed-threshold-sign': threshold_signing, 'typed-threshold-p256': threshold_ecdsa,
        'typed-threshold-wrap': threshold_wrapping,
        'typed-threshold-client': threshold_client, 'typed-threshold-agree': threshold_agreement,
        'typed-threshold-rsa': threshold_rsa, 'typed-operations': operations, 'typed-batches': batches,
        'typed-replicas': replicas, 'typed-latency': latency, 'typed-rsa': rsa}
