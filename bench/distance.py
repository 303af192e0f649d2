"""What a user feels: latency at half of the peak rate between distant sites, also while a server is killed."""
import contextlib
import os
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import deployment
import kv
import transit
from agents import IN_FLIGHT
from deployment import REPLICATED, THRESHOLD
from links import DistantVaults, Links, wait_until
from report import Row
from servers import LOAD_CPU, SERVER_CPU, Load, Result, Servers, http_load

ROUND_TRIP_S, RAFT_NODES = 0.02, 3
STEADY_ROUNDS, KILL_ROUNDS = 3, 6  # the length of each run; the kill follows the first round
WORKLOADS = {'threshold sign': ('ed25519', THRESHOLD), 'threshold wrap': ('wrap', THRESHOLD),
             'replica wrap': ('wrap', REPLICATED), 'KV read': ('kv-read', None), 'KV write': ('kv-write', None)}


def put(row: Row, workload: str, name: str, got: Result) -> None:
    row.put(f'{workload}: median', name, 'ms', [got['p50_us'] / 1000])
    row.put(f'{workload}: 99th percentile', name, 'ms', [got['p99_us'] / 1000])
    row.put(f'{workload}: failed', name, 'calls', [got['failed']])


def with_kill(s: Servers, load: Load, victims: list[Any]) -> Result:
    """Kills the process of `victims` that has worked most for this load."""
    started = s.w.path('started')
    with ThreadPoolExecutor() as pool:
        running = pool.submit(s.run, load, KILL_ROUNDS * s.ms, 'BENCH_STARTED=' + started)
        wait_until(lambda: os.path.exists(started) or running.done(), 'starting the load')
        before = {process: kv.cpu_s(process.pid) for process in victims}
        time.sleep(s.ms / 1000)
        victim = max(victims, key=lambda process: kv.cpu_s(process.pid) - before[process])
        victim.kill()
        got = running.result()
    victim.wait()  # only now, because the load reads its processor time
    os.remove(started)
    return got


def measure(b: Any) -> Row:
    row = Row('distance', 'Latency at half of the peak rate with 20 ms between sites, on the reference deployment',
              [f'BENCH_RATE=N bench_typed transit ADDRESS OP 1 {IN_FLIGHT} MS PID', 'bench_relay PORT TARGET_PORT'])

    def run(workload: str, name: str, load: Load, victims: list[Any], recover: Callable[[], None]) -> None:
        links.delay(ROUND_TRIP_S)
        peak = s.run(load)
        rate = max(1, round(peak['operations'] / peak['seconds'] / 2))
        paced = load._replace(env=(*load.env, f'BENCH_RATE={rate}'))
        row.put(f'{workload}: rate', name, '1/s', [rate])
        put(row, workload, name, s.run(paced, STEADY_ROUNDS * s.ms))
        put(row, f'{workload}, one killed', name, with_kill(s, paced, victims))
        links.delay(0)
        recover()

    with Servers(b) as s:
        agent, links, peer = s.agent(), s.enter_context(Links(b.w, b.cpu(LOAD_CPU))), None
        loads = {workload: http_load(agent, op, kv.CONNECTIONS if b.quick else IN_FLIGHT,
                                     s.key(op, custody) if custody else '')
                 for workload, (op, custody) in WORKLOADS.items()}
        deployment.require_kv_custody(b.w, s.folder, THRESHOLD)
        vaults = DistantVaults(links, s.home, b.cpu(SERVER_CPU))
        if s.may_run_peer():
            peer = s.enter_context(contextlib.closing(transit.Transit(b.w, b.cpu(SERVER_CPU), RAFT_NODES, links)))
        for workload, load in list(loads.items())[:1 if b.quick else None]:
            pids = [agent.pids[0], *(process.pid for process in vaults.processes)]
            run(workload, 'pleiad', load._replace(pids=pids), vaults.processes, vaults.recover)
            if peer:
                theirs = http_load(peer.client(), load.op, IN_FLIGHT, load.op)
                run(workload, peer.name, theirs._replace(target=','.join(node.address for node in peer.nodes)),
                    [peer.nodes[0].process], peer.recover)
    return row


ROWS = {'distance': measure}
