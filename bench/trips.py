"""The round trips of agents and commands, counted by delaying every link to and between the vaults."""
import contextlib
import functools
import itertools
import time
from collections.abc import Callable
from typing import Any

import deployment
import kv
from links import DistantVaults, Links
from report import Row

ROUND_TRIP_S, QUICK_ROUND_TRIP_S, ROUNDS = 0.2, 0.01, 3
WARM_UPS, IDLE_S = 30, 5
COMMANDS = {'a new `pleiad sign` process': ('sign', '--key', 'release', '--json'),
            'a new `pleiad kv get` process': ('kv', 'get', 'secret/db')}


def requests(agent: kv.Server, other: kv.Server) -> dict[str, Callable[[], Any]]:
    """Each function prepares a request, and returns it. HMAC keys have replicas, and Ed25519 keys members."""
    numbers = itertools.count()

    def put(path: str, **body: Any) -> Callable[[], Any]:
        return lambda: agent.request(0, 'POST', path, body)

    def read_changed() -> Callable[[], Any]:
        other.request(0, 'POST', 'secret/data/db', {'data': {'password': str(next(numbers))}})
        return lambda: agent.request(0, 'GET', 'secret/data/db')

    def repeated(request: Callable[[], Any]) -> Callable[[], Any]:
        request()
        return request

    def rotation(kind: str) -> Callable[[], Any]:
        path = f'transit/keys/{kind}-{next(numbers)}'
        put(path, type=kind)()
        return put(path + '/rotate')

    def idle_use() -> Callable[[], Any]:
        request = repeated(put('transit/encrypt/idle', plaintext='aGk='))
        time.sleep(IDLE_S)
        return request

    return {'encryption with an idle key': idle_use,
            'KV read, cold': read_changed,
            'KV read': lambda: repeated(read_changed()),
            'KV first write': lambda: put(f'secret/data/new-{next(numbers)}', data={'password': 'x'}),
            'KV overwrite': lambda: repeated(put('secret/data/own', data={'password': 'x'})),
            'create a key with 3 replicas': lambda: put(f'transit/keys/hmac-{next(numbers)}', type='hmac'),
            'rotate a key with 3 replicas': lambda: rotation('hmac'),
            'create a 2-of-4 threshold key': lambda: put(f'transit/keys/ed25519-{next(numbers)}', type='ed25519'),
            'rotate a 2-of-4 threshold key': lambda: rotation('ed25519')}


def count(links: Links, request: Callable[[], Any], round_trip_s: float) -> float:
    time.sleep(round_trip_s)  # the agent and the witnesses finish what came before
    links.delay(round_trip_s)
    begun = time.monotonic()
    request()
    elapsed_s = time.monotonic() - begun
    links.delay(0)
    return elapsed_s / round_trip_s


def measure(b: Any) -> Row:
    row = Row('round-trips', 'Round trips, on the reference deployment', ['pleiad-agent --kv secret'],
              "a KV read takes 1, or 2 if cold; a write 4, or 3 to overwrite; a rotation 6; `sign` 6, and `kv get` 8")
    w = b.w
    round_trip_s, rounds = (QUICK_ROUND_TRIP_S, 1) if b.quick else (ROUND_TRIP_S, ROUNDS)
    with deployment.reference(w) as home, contextlib.ExitStack() as stack:
        agent, other = (stack.enter_context(kv.agent(w, home, 1, f'run-{member}', member, ['--client-timeout', '600']))
                        for member in ('agent1', 'agent2'))
        links = stack.enter_context(Links(w))
        DistantVaults(links, home)
        for name, prepare in requests(agent, other).items():
            for _ in range(WARM_UPS if 'create' in name and not b.quick else 1):
                prepare()()  # opens the connections, also those from each target to each source
            row.put(name, 'pleiad', 'round trips', [count(links, prepare(), round_trip_s) for _ in range(rounds)])
        agent.request(0, 'POST', 'transit/keys/release', {'type': 'ed25519'})
        for name, args in COMMANDS.items():
            command = functools.partial(w.run, ['pleiad', *args, '--dir', f'{home}/agent1'], input='text')
            command()
            row.put(name, 'pleiad', 'round trips', [count(links, command, round_trip_s) for _ in range(rounds)])
        deployment.require_custody(w, f'{home}/agent1', 'hmac-*', deployment.REPLICATED)
        deployment.require_custody(w, f'{home}/agent1', 'ed25519-*', deployment.THRESHOLD)
    return row


ROWS = {'round-trips': measure}
