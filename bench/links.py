"""Distant links on loopback: relays that delay the traffic to a server, and vaults that run behind them."""
import contextlib
import json
import os
import resource
import signal
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

WAIT_S = 120


def free_port() -> int:
    with socket.create_server(('127.0.0.1', 0)) as spare:
        return int(spare.getsockname()[1])


def wait_until(condition: Callable[[], object], what: str, limit_s: float = WAIT_S) -> None:
    deadline = time.monotonic() + limit_s
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f'{what} took more than {limit_s} s')
        time.sleep(0.1)


class Links(contextlib.ExitStack):
    """Relays that all have the same round trip, which is zero at first."""

    def __init__(self, w: Any) -> None:
        super().__init__()
        self.w, self.round_trip_s = w, 0.0
        self.relays: list[Any] = []

    def add(self, target: int, port: int = 0) -> int:
        """Returns the port that leads to the port `target`."""
        port = port or free_port()
        relay = self.w.start(['bench_relay', str(port), str(target)], stdin=subprocess.PIPE,
                             stdout=subprocess.PIPE, text=True)
        self.callback(self.w.stop, relay)
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.prlimit(relay.pid, resource.RLIMIT_NOFILE, (files, files))
        self.relays.append(relay)
        self.delay(self.round_trip_s)
        return port

    def delay(self, round_trip_s: float) -> None:
        self.round_trip_s = round_trip_s
        for relay in self.relays:
            print(round(round_trip_s * 1e6), file=relay.stdin, flush=True)
            if not relay.stdout.readline():
                raise RuntimeError('a relay has ended')


class DistantVaults:
    """Restarts each vault on another port, and puts a relay at the address that clients and witnesses know."""

    def __init__(self, links: Links, home: str) -> None:
        self.w, self.links, self.home = links.w, links, home
        vaults = json.loads(self.w.run(['pleiad', 'dev', 'status', '--json', '--dir', home]))['vaults']
        self.processes = [self.move(vault) for vault in vaults]
        self.recover()

    def move(self, vault: dict[str, Any]) -> Any:
        pid, port = vault['vault_pid'], free_port()
        command = Path(f'/proc/{pid}/cmdline').read_text().split('\0')[:-1]
        command[command.index('--listen') + 1] = f'127.0.0.1:{port}'
        os.kill(pid, signal.SIGTERM)
        wait_until(lambda: not os.path.exists(f'/proc/{pid}/exe'), 'stopping a vault')
        self.links.add(port, int(vault['endpoint'].rsplit(':', 1)[1]))
        return self.start([*self.w.attested(f'{self.home}/machine-{vault["number"]}', 'vault'), *command])

    def start(self, command: list[str]) -> Any:
        with Path(self.home, 'distant.log').open('a') as log:
            process = self.w.start(command, stderr=log)
        self.links.callback(self.w.stop, process)
        return process

    def recover(self) -> None:
        """Starts those that were killed, and waits until all serve."""
        def serving() -> int:
            done = subprocess.run(['pleiad', 'status', '--json', '--dir', self.home], env=self.w.env,
                                  capture_output=True)
            return int(json.loads(done.stdout or '{}').get('serving', 0))
        self.processes = [p if p.poll() is None else self.start(p.args) for p in self.processes]
        wait_until(lambda: serving() == len(self.processes), 'restarting the vaults')
