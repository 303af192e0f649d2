#!/usr/bin/env python3
"""Clients of two agents use the same KV secrets while vaults are killed, stopped, cut off and replaced. What they
record must be linearizable, with each request taking effect at most once."""
import collections
import contextlib
import http.client
import itertools
import json
import math
import random
import signal
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from hosted import Hosted, end, ok, play
from world import free_port

CLIENTS, PATHS = 4, 2
ANSWERS = 40  # before, during and after each fault
HANG_S = 300
ABSENT = 0, None  # a state is the newest version, and its value unless that is deleted
UNKNOWN, FAILED = 'unknown', 'failed'  # a request that has failed must never take effect

Call = collections.namedtuple('Call', 'start end kind value cas result')


# ---- What must hold

def perform(state, call):
    """Returns the next state and the result, as one server would."""
    version, value = state
    if call.kind == 'get':
        return state, state if value else None
    if call.kind == 'put':
        return ((version + 1, call.value), version + 1) if call.cas in (None, version) else (state, None)
    return (version, None) if call.kind == 'delete' else ABSENT, None


def is_linearizable(calls):
    """The search of Wing and Gong. A call with an unknown outcome never ends, and may be left out."""
    calls = sorted(calls, key=lambda call: call.start)
    todo, seen = [(0, ABSENT)], set()
    while todo:
        done, state = todo.pop()
        left = [(i, call) for i, call in enumerate(calls) if not done >> i & 1]
        first_end = min((call.end for _, call in left), default=math.inf)
        if first_end == math.inf:
            return True
        for i, call in left:
            if call.start > first_end:
                break
            after, result = perform(state, call)
            fits = after != state if call.result == UNKNOWN else call.result == result
            if fits and (done | 1 << i, after) not in seen:
                seen.add((done | 1 << i, after))
                todo.append((done | 1 << i, after))
    return False


def check_the_check():
    def call(start, kind, value, result):
        return Call(start, math.inf if result == UNKNOWN else start + 1, kind, value, None, result)

    twice = [call(0, 'put', 'a', 1), call(2, 'delete', None, UNKNOWN), call(4, 'get', None, None),
             call(6, 'put', 'b', 2), call(8, 'get', None, None)]
    ok('the check refuses a deletion that acts twice', is_linearizable(twice[:-1]) and not is_linearizable(twice))
    ok('and a stale read', not is_linearizable([twice[0], twice[3], call(8, 'get', None, (1, 'a'))]))


# ---- Clients

def request(agent, path, kind, value, cas):
    method = {'get': 'GET', 'put': 'POST'}.get(kind, 'DELETE')
    body = {'data': {'v': value}, 'options': {} if cas is None else {'cas': cas}}
    try:
        status, answer = agent.http(method, f'/v1/secret/{"metadata" if kind == "remove" else "data"}/{path}',
                                    json.dumps(body) if kind == 'put' else None)
    except (OSError, http.client.HTTPException):
        return UNKNOWN
    if status >= 500:
        print(f'# {kind} {path}: {status} {answer}', flush=True)
        return FAILED if kind == 'get' or '[RECORD_FEW]' in str(answer) else UNKNOWN
    if status == 200:
        data = answer['data']
        return data['version'] if kind == 'put' else (data['metadata']['version'], data['data']['v'])
    if status != {'get': 404, 'put': 400}.get(kind, 204) or (kind == 'put' and 'check-and-set' not in str(answer)):
        raise RuntimeError(f'{kind} {path}: {status} {answer}')
    return None


class Load:
    def __init__(self, agents, name):
        self.agents, self.calls = agents, {f'{name}/{i}': [] for i in range(PATHS)}
        self.values, self.answers = itertools.count(1), 0
        self.stop = threading.Event()

    def client(self, number):
        dice, versions = random.Random(number), collections.Counter()
        while not self.stop.is_set():
            path = dice.choice(list(self.calls))
            kind, = dice.choices(('get', 'put', 'delete', 'remove'), (5, 5, 1, 1))
            value, cas, start = str(next(self.values)), dice.choice((None, versions[path])), time.monotonic()
            result = request(self.agents[number % len(self.agents)], path, kind, value, cas)
            if result == FAILED:
                self.stop.wait(1)
                continue
            self.calls[path].append(
                Call(start, math.inf if result == UNKNOWN else time.monotonic(), kind, value, cas, result))
            self.answers += result != UNKNOWN
            if result and result != UNKNOWN:
                versions[path] = result if kind == 'put' else result[0]
            self.stop.wait(1 if result == UNKNOWN else dice.random() / 20)

    def proceed(self, answers=ANSWERS):
        goal, deadline = self.answers + answers, time.monotonic() + HANG_S
        while self.answers < goal and not self.stop.wait(0.02):
            if time.monotonic() > deadline:
                raise RuntimeError('the agents have stopped answering')


# ---- Faults

class Relay:
    """Takes over a vault's address. While it is cut, requests still arrive and responses are lost."""

    def __init__(self, host):
        host.kill()
        self.listener = socket.create_server(('127.0.0.1', int(host.endpoint.split(':')[1])))
        self.port, self.is_cut = free_port(), False
        host.endpoint = f'127.0.0.1:{self.port}'
        host.start()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            with contextlib.suppress(OSError):
                caller, vault = self.listener.accept()[0], socket.create_connection(('127.0.0.1', self.port))
                for args in (caller, vault, False), (vault, caller, True):
                    threading.Thread(target=self.carry, args=args, daemon=True).start()

    def carry(self, sender, receiver, responses):
        with contextlib.suppress(OSError):
            receiver.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (data := sender.recv(65536)) and not (responses and self.is_cut):
                receiver.sendall(data)
        with contextlib.suppress(OSError):
            receiver.shutdown(socket.SHUT_RDWR)


def killed(team, load):
    for host in team.hosts[:2]:
        host.kill()
        load.proceed()
        host.start()
        team.await_vaults()
    for host in team.hosts:
        host.kill()
    for host in team.hosts:
        host.start()


def stopped(team, load):
    team.hosts[2].process.send_signal(signal.SIGSTOP)
    load.proceed()
    team.hosts[3].process.send_signal(signal.SIGSTOP)
    time.sleep(3)
    for host in team.hosts[2:]:
        host.process.send_signal(signal.SIGCONT)
        load.proceed()


def replaced(team, load):
    for _ in range(2):
        team.replace(team.hosts[0])
        team.insist('ann', 'repair', '--all')
        load.proceed()


def cut_off(team, load):
    relays = [Relay(host) for host in team.hosts]
    for count in 1, 2, 4, 3, 4:
        load.proceed(ANSWERS // 2)
        for relay in relays[:count]:
            relay.is_cut = True
        time.sleep(0.3)
        for relay in relays:
            relay.is_cut = False


def record(team, agents, fault):
    load = Load(agents, fault.__name__)
    with ThreadPoolExecutor(CLIENTS) as pool:
        clients = [pool.submit(load.client, number) for number in range(CLIENTS)]
        for client in clients:
            client.add_done_callback(lambda _: load.stop.set())
        try:
            load.proceed()
            fault(team, load)
            team.await_vaults()
            load.proceed()
        finally:
            load.stop.set()
    for client in clients:
        client.result()
    return load.calls


def test():
    check_the_check()
    team = Hosted()
    agents = [team.agent(who) for who in ('agent1', 'agent2')]
    if team.at('agent1', 'kv', 'migrate', 'secret').returncode:  # its new key needs a backup
        team.insist('ann', 'constellation', 'backup', 'backups')
        team.insist('agent1', 'kv', 'migrate', 'secret')
    for fault in killed, stopped, replaced, cut_off:
        for path, calls in record(team, agents, fault).items():
            unknown = sum(call.result == UNKNOWN for call in calls)
            ok(f'{path}: {len(calls)} calls, {unknown} with an unknown outcome, are linearizable',
               is_linearizable(calls), '\n'.join(map(str, calls)))


play(test, end)
