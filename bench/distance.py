"""What a user feels: latency at half of the peak rate between distant sites, also while a server is killed."""
import contextlib
import functools
import os
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import deployment
import kv
import transit
from agents import IN_FLIGHT
from deployment import REPLICATED, THRESHOLD
from links import DistantVaults, Links, wait_until
from report import Row
from servers import Load, Result, Servers, http_load

ROUND_TRIP_S, RAFT_NODES, VAULT_TRIES = 0.02, 3, 3
PEAK_ROUNDS, STEADY_ROUNDS, KILL_ROUNDS = 2, 3, 6  # the length of each run; the kill follows the first round
WORKLOADS = {'threshold sign': ('ed25519', THRESHOLD), 'threshold wrap': ('wrap', THRESHOLD),
             'replica wrap': ('wrap', REPLICATED), 'KV read': ('kv-read', None), 'KV write': ('kv-write', None)}


def put(row: Row, workload: str, name: str, rate: int, steady: Result, killed: Result) -> None:
    print(f'  {workload}, {name}: {steady}; one killed: {killed}', flush=True)
    row.put(f'{workload}: rate', name, '1/s', [rate])
    for case, got in (workload, steady), (f'{workload}, one killed', killed):
        row.put(f'{case}: median', name, 'ms', [got['p50_us'] / 1000])
        row.put(f'{case}: 99th percentile', name, 'ms', [got['p99_us'] / 1000])
        row.put(f'{case}: failed', name, 'calls', [got['failed']])


def with_kill(s: Servers, load: Load, victims: list[Any]) -> Result:
    """Kills the process of `victims` that has worked most for this load."""
    started = s.w.path(f'started-{time.monotonic_ns()}')
    with ThreadPoolExecutor() as pool:
        running = pool.submit(s.run, load, KILL_ROUNDS * s.ms, 'BENCH_STARTED=' + started)
        wait_until(lambda: os.path.exists(started) or running.done(), 'starting the load')
        before = {process: kv.cpu_s(process.pid) for process in victims}
        time.sleep(s.ms / 1000)
        victim = max(victims, key=lambda process: kv.cpu_s(process.pid) - before[process])
        victim.kill()
        got = running.result()
    victim.wait()  # only now, because the load reads its processor time
    return got


def at_half_of_peak(s: Servers, links: Links, load: Load, victims: list[Any]) -> tuple[int, Result, Result]:
    """The rate, and the results without and with a kill."""
    links.delay(ROUND_TRIP_S)
    try:
        peak = s.run(load, PEAK_ROUNDS * s.ms)
        rate = max(1, round(peak['operations'] / peak['seconds'] / 2))
        paced = load._replace(env=(*load.env, f'BENCH_RATE={rate}'))
        return rate, s.run(paced, STEADY_ROUNDS * s.ms), with_kill(s, paced, victims)
    finally:
        links.delay(0)


@functools.cache  # Vault has one kind of key for both of ours
def of_vault(s: Servers, links: Links, peer: transit.Transit, op: str) -> tuple[int, Result, Result]:
    """Nodes that share cores can miss their heartbeats at the peak, which separate hosts would not."""
    for failures in range(VAULT_TRIES):
        try:
            peer.recover()
            load = http_load(peer.client(), op, IN_FLIGHT >> failures, op)
            return at_half_of_peak(s, links, load._replace(target=','.join(node.address for node in peer.nodes)),
                                   [peer.nodes[0].process])
        except RuntimeError as e:
            print(f'  Vault failed: {e}', flush=True)
    raise RuntimeError(f'Vault failed {VAULT_TRIES} times')


def measure(b: Any) -> Row:
    row = Row('distance', 'Latency at half of the peak rate with 20 ms between sites, on the reference deployment',
              [f'BENCH_RATE=N bench_typed transit ADDRESS OP 1 {IN_FLIGHT} MS PID', 'bench_relay PORT TARGET_PORT'])
    with Servers(b, pinned=False) as s:
        agent, links, peer = s.agent(), s.enter_context(Links(b.w)), None
        loads = {workload: http_load(agent, op, kv.CONNECTIONS if b.quick else IN_FLIGHT,
                                     s.key(op, custody) if custody else '')
                 for workload, (op, custody) in WORKLOADS.items()}
        deployment.require_kv_custody(b.w, s.folder, THRESHOLD)
        vaults = DistantVaults(links, s.home)
        if transit.may_run(s.b.quick):
            peer = s.enter_context(contextlib.closing(transit.Transit(b.w, None, RAFT_NODES, links)))
        for workload, load in list(loads.items())[:1 if b.quick else None]:
            load = load._replace(pids=[agent.pids[0], *(process.pid for process in vaults.processes)])
            put(row, workload, 'pleiad', *at_half_of_peak(s, links, load, vaults.processes))
            vaults.recover()
            if peer:
                put(row, workload, peer.name, *of_vault(s, links, peer, load.op))
    return row


ROWS = {'distance': measure}
