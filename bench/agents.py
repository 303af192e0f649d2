"""The rows that load one agent of the reference deployment. Its processor time counts with that of the vaults."""
import os
import time
from typing import Any

import deployment
import kv
from deployment import REPLICATED, THRESHOLD
from report import Row
from servers import Load, Servers, http_load
from typed import CONNECTIONS, OPERATIONS

FEW_IN_FLIGHT, IN_FLIGHT = 16, 256
IDLE_KEYS, IDLE_S = 400, 6


def transit(bench: Any) -> Row:
    row = Row('agent-transit', 'Replicas through the agent on 64 connections, on the reference deployment',
              [f'bench_typed transit ADDRESS OP 1 {CONNECTIONS} MS PID+PID'], "3 times Vault's rate")
    with Servers(bench) as s:
        agent = s.agent()
        for op, workload in OPERATIONS.items():
            s.compare(row, workload, {'pleiad': http_load(agent, op, CONNECTIONS, s.key(op, REPLICATED)),
                                      **s.vault(op, CONNECTIONS)})
    return row


def busy(bench: Any) -> Row:
    row = Row('agent-busy', f'A threshold key with {IN_FLIGHT} requests in flight, on the reference deployment',
              [f'bench_typed transit ADDRESS wrap|unwrap 1 {IN_FLIGHT} MS PID+PID'], "4 times Vault's rate")
    with Servers(bench) as s:
        agent = s.agent()
        for op in 'unwrap', 'wrap':
            ours = http_load(agent, op, IN_FLIGHT, s.key(op, THRESHOLD))
            s.compare(row, op, {'pleiad': ours, **s.vault(op, IN_FLIGHT)})
        s.profile(row, 'wrap', ours)
        row.put('memory of the agent', 'pleiad', 'MiB', [kv.largest_mib(agent.pids[:1])])
        row.put('memory of a vault', 'pleiad', 'MiB', [kv.largest_mib(s.vaults)])
    return row


def idle(bench: Any) -> Row:
    row = Row('agent-idle', f'Threshold keys that have been idle, {FEW_IN_FLIGHT} at once, on the reference deployment',
              ['pleiad-agent'], "Vault's rate")
    keys = range(FEW_IN_FLIGHT if bench.quick else IDLE_KEYS)

    def use_each(server: kv.Server) -> float:
        return server.rate(lambda i, n: server.request(i, 'POST', f'transit/encrypt/idle-{n}', {'plaintext': 'aGk='}),
                           keys)
    with Servers(bench) as s:
        servers = {'pleiad': s.agent(), **({s.peer.name: s.peer.client()} if s.peer else {})}
        rates: dict[str, list[float]] = {name: [] for name in servers}
        for server in servers.values():
            use_each(server)  # The first encryption creates the key.
        deployment.require_custody(s.w, s.folder, 'idle-*', THRESHOLD)
        time.sleep(IDLE_S)
        use_each(servers['pleiad'])  # The agent reads each new record once.
        for _ in range(s.rounds):
            time.sleep(IDLE_S)
            for name, server in servers.items():
                rates[name].append(use_each(server))
        for name, samples in rates.items():
            row.put('wrap', name, '1/cpu-s', samples)
    return row


def creation(bench: Any) -> Row:
    row = Row('agent-creation', f'Creation of keys, {FEW_IN_FLIGHT} at once, on the reference deployment',
              [f'bench_typed transit ADDRESS create 1 {FEW_IN_FLIGHT} MS PID+PID'])
    with Servers(bench) as s:
        ours = http_load(s.agent(), 'create', FEW_IN_FLIGHT)
        s.compare(row, 'Ed25519 keys', {'pleiad': ours, **s.vault('create', FEW_IN_FLIGHT)})
        s.profile(row, 'Ed25519 keys', ours)
        deployment.require_custody(s.w, s.folder, 'new-*', THRESHOLD)
    return row


def secrets(bench: Any) -> Row:
    row = Row('kv-requests', 'KV secrets through the agent, on the reference deployment',
              [f'bench_typed transit ADDRESS kv-read|kv-write 1 {FEW_IN_FLIGHT}|{IN_FLIGHT} MS PID+PID'],
              f"reads at Vault's rate and writes at 0.3 of it; with {IN_FLIGHT} in flight, 2 times and 1 times")
    with Servers(bench) as s:
        agent = s.agent()
        for op, workload in ('kv-read', 'read'), ('kv-write', 'write a new secret'):
            loads = {'pleiad': http_load(agent, op, IN_FLIGHT), **s.vault(op, IN_FLIGHT)}
            deployment.require_kv_custody(s.w, s.folder, THRESHOLD)
            for n in FEW_IN_FLIGHT, IN_FLIGHT:
                s.compare(row, f'{workload}, {n} in flight',
                          {name: load._replace(connections=n) for name, load in loads.items()})
            s.profile(row, workload, loads['pleiad'])
    return row


def pkcs11(bench: Any) -> Row:
    row = Row('agent-pkcs11', f'PKCS#11 on {FEW_IN_FLIGHT} threads, on the reference deployment',
              [f'bench_typed pkcs11|threads MODULE|FOLDER p256 1 {FEW_IN_FLIGHT} MS 0+PID[+PID]'],
              "half of the direct SDK's rate")
    with Servers(bench) as s:
        direct = s.sdk('p256', FEW_IN_FLIGHT)._replace(driver='threads', pids=[0, *s.pids])
        module = Load('pkcs11', os.path.join(s.w.build, 'integrations/pkcs11/pleiad-pkcs11.so'), 'p256', 1,
                      FEW_IN_FLIGHT, [0, *s.agent().pids], (f'PLEIAD_AGENT={s.home}/kv-agent/agent.sock',))
        s.compare(row, 'P-256 sign, all processes', {'pleiad': module, 'the direct SDK': direct})
    return row


ROWS = {'agent-busy': busy, 'agent-idle': idle, 'agent-creation': creation, 'agent-transit': transit,
        'agent-pkcs11': pkcs11, 'kv-requests': secrets}
