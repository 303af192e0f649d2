"""The round trips of requests through an agent, counted by delaying every link to and between the vaults."""
import contextlib
import itertools
import json
import os
import queue
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import deployment
import kv
from report import Row

ROUND_TRIP_S, QUICK_ROUND_TRIP_S, ROUNDS, WAIT_S = 0.4, 0.01, 3, 120
WARM_UPS = 30
Line = queue.SimpleQueue[tuple[float, bytes]]


def spawn(job: Callable[..., None], *args: Any) -> None:
    threading.Thread(target=job, args=args, daemon=True).start()


class Relay:
    """Forwards connections, and delays each direction by half of `round_trip_s`."""
    round_trip_s = 0.0

    def serve(self, listener: socket.socket, port: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                spawn(self.connect, listener.accept()[0], port)

    def connect(self, near: socket.socket, port: int) -> None:
        with near, contextlib.suppress(OSError), socket.create_connection(('127.0.0.1', port)) as far:
            spawn(self.forward, near, far)
            self.forward(far, near)

    def receive(self, source: socket.socket, line: Line) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                line.put((time.monotonic() + self.round_trip_s / 2, data))
        line.put((0, b''))

    def forward(self, source: socket.socket, target: socket.socket) -> None:
        line: Line = queue.SimpleQueue()
        spawn(self.receive, source, line)
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for due, data in iter(line.get, (0, b'')):
                time.sleep(max(0, due - time.monotonic()))
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)


def wait_until(condition: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + WAIT_S
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f'{what} took more than {WAIT_S} s')
        time.sleep(0.1)


@contextlib.contextmanager
def relayed(w: Any, home: str, vault: dict[str, Any], relay: Relay) -> Iterator[None]:
    """Restarts the vault on another port, and puts the relay at the address that clients and witnesses know."""
    pid, number = vault['vault_pid'], vault['number']
    command = Path(f'/proc/{pid}/cmdline').read_text().split('\0')[:-1]
    os.kill(pid, signal.SIGTERM)
    wait_until(lambda: not os.path.exists(f'/proc/{pid}/exe'), 'stopping a vault')
    with socket.create_server(('127.0.0.1', int(vault['endpoint'].rsplit(':', 1)[1]))) as listener:
        with socket.create_server(('127.0.0.1', 0)) as spare:
            port = spare.getsockname()[1]
        command[command.index('--listen') + 1] = f'127.0.0.1:{port}'
        with Path(home, f'relayed-{number}.log').open('w') as log:
            process = w.start([*w.attested(f'{home}/machine-{number}', 'vault'), *command], stderr=log)
        spawn(relay.serve, listener, port)
        yield
        w.stop(process)
        listener.shutdown(socket.SHUT_RDWR)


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
        path = f'transit/keys/key-{next(numbers)}'
        put(path, type=kind)()
        return put(path + '/rotate')

    return {'KV read, cold': read_changed,
            'KV read': lambda: repeated(read_changed()),
            'KV first write': lambda: put(f'secret/data/new-{next(numbers)}', data={'password': 'x'}),
            'KV overwrite': lambda: repeated(put('secret/data/own', data={'password': 'x'})),
            'create a key with 3 replicas': lambda: put(f'transit/keys/key-{next(numbers)}', type='hmac'),
            'rotate a key with 3 replicas': lambda: rotation('hmac'),
            'create a 2-of-4 threshold key': lambda: put(f'transit/keys/key-{next(numbers)}', type='ed25519'),
            'rotate a 2-of-4 threshold key': lambda: rotation('ed25519')}


def count(relay: Relay, request: Callable[[], Any], round_trip_s: float) -> float:
    time.sleep(round_trip_s)  # the agent and the witnesses finish what came before
    relay.round_trip_s, begun = round_trip_s, time.monotonic()
    request()
    relay.round_trip_s = 0
    return (time.monotonic() - begun) / round_trip_s


def measure(b: Any) -> Row:
    row = Row('round-trips', 'Round trips through an agent, on the reference deployment', ['pleiad-agent --kv secret'],
              "a KV read takes 1, or 2 if cold; a write 4; a replicated key's creation 8; a rotation 6")
    w, relay = b.w, Relay()
    round_trip_s, rounds = (QUICK_ROUND_TRIP_S, 1) if b.quick else (ROUND_TRIP_S, ROUNDS)
    with deployment.reference(w) as home, contextlib.ExitStack() as stack:
        agent, other = (stack.enter_context(kv.agent(w, home, 1, f'run-{member}', member, ['--client-timeout', '600']))
                        for member in ('agent1', 'agent2'))
        for vault in json.loads(w.run(['pleiad', 'dev', 'status', '--json', '--dir', home]))['vaults']:
            stack.enter_context(relayed(w, home, vault, relay))
        wait_until(lambda: subprocess.run(['pleiad', 'status', '--dir', home], env=w.env,
                                          capture_output=True).returncode == 0, 'restarting the vaults')
        for name, prepare in requests(agent, other).items():
            for _ in range(WARM_UPS if 'create' in name and not b.quick else 1):
                prepare()()  # opens the connections, also those from each target to each source
            row.put(name, 'pleiad', 'round trips', [count(relay, prepare(), round_trip_s) for _ in range(rounds)])
    return row


ROWS = {'round-trips': measure}
