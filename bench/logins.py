"""What logins and their tokens cost, on the reference deployment."""
import contextlib
import hashlib
import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import deployment
import kv
from report import Row

REQUESTS, ROUNDS, LOGINS = 3000, 20, 1000000
STATIC = 'the-token-of-a-static-client'
RULES = [{'keys': ['orders'], 'operations': ['create', 'encrypt']}]


@contextlib.contextmanager
def agent(w: Any) -> Iterator[tuple[kv.Server, Callable[[int], str]]]:
    """Also yields a function that logs in on one of the server's connections, and returns the token."""
    with deployment.reference(w) as home:
        secret = Path(home, 'secret-id')
        secret.unlink(missing_ok=True)
        entry = json.loads(w.run(['pleiad', 'team', 'secret-id', 'host', '--out', str(secret)]))
        role = {'role_id': 'shop', 'secret_ids': [entry], 'policies': ['shop']}
        Path(home, 'logins.json').write_text(json.dumps({
            'pleiad_logins': 1, 'agents': 'agents', 'policies': {'shop': RULES},
            'mounts': {'approle': {'type': 'approle', 'roles': {'shop': role}}}}))
        Path(home, 'clients.json').write_text(json.dumps({'clients': {'shop': {
            'token_sha256': hashlib.sha256(STATIC.encode()).hexdigest(), 'allow': RULES}}}))
        w.run(['pleiad', 'team', 'add', '--dir', home, '--logins', f'{home}/logins.json', 'main',
               '--sign-with', f'{home}/ben/identity.pem'])
        body = {'role_id': 'shop', 'secret_id': secret.read_text()}
        with kv.agent(w, home, options=['--logins', 'main', '--clients', f'{home}/clients.json',
                                        '--listen-token', f'{home}/kv-agent/token']) as server:
            yield server, lambda i: str(server.request(i, 'POST', 'auth/approle/login', body, 'auth')['client_token'])


def token_cost(b: Any) -> Row:
    """One agent serves both tokens in turn, and counts together with the vaults. The added cost compares the two within
    each of 20 rounds, whose order alternates. The agent verifies a token's signature once and remembers up to 4,096
    tokens, so the row does not show the cost of a token's first request."""
    row = Row('agent-login-token', "A login's token beside a static one, on the reference deployment",
              ['pleiad-agent --logins main'], "a login's token adds less than 5% to a request")
    with agent(b.w) as (server, log_in):
        def encrypt(i: int, _: int) -> None:
            server.request(i, 'POST', 'transit/encrypt/orders', {'plaintext': 'aGk='})
        tokens = {'a static token': STATIC, "a login's token": log_in(0)}
        rates: dict[str, list[float]] = {name: [] for name in tokens}
        encrypt(0, 0)
        server.rate(encrypt, range(100))
        for n in range(2 if b.quick else ROUNDS):
            for name, server.token in sorted(tokens.items(), reverse=n % 2 == 1):
                rates[name].append(server.rate(encrypt, range(32 if b.quick else REQUESTS)))
    for name in tokens:
        row.put(f'encrypt with {name}', 'pleiad', '1/cpu-s', rates[name])
    row.put("cost that a login's token adds", 'pleiad', '%',
            [100 * (static / login - 1) for static, login in zip(*rates.values())])
    return row


def many_logins(b: Any) -> Row:
    """Every login issues a new token. The figure is the agent's resident memory."""
    row = Row('agent-login-memory', 'The agent during a million logins, on the reference deployment',
              ['pleiad-agent --logins main'], 'memory stays flat')
    step, rates = 8 if b.quick else LOGINS // 10, []
    with agent(b.w) as (server, log_in):
        for n in range(1, 11):
            rates.append(server.rate(lambda i, _: log_in(i), range(step)))
            if n in (1, 10):
                kib = int(Path(f'/proc/{server.pids[0]}/status').read_text().split('VmRSS:')[1].split()[0])
                row.put(f'memory after {n * step:,} logins', 'pleiad', 'MiB', [kib / 1024])
    row.put('AppRole login', 'pleiad', '1/cpu-s', rates)
    return row


ROWS = {'agent-login-token': token_cost, 'agent-login-memory': many_logins}
