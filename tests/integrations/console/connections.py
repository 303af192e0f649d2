#!/usr/bin/python3
"""Callers without credentials cannot take all TCP connections of an agent or a console, with or without TLS."""
import http.client
import json
import resource
import socket
import ssl
import subprocess

from harness.reference import PLEIAD, Agent, Reference, end, ok, play, read, until, write
from harness.agents import WAIT_S, is_closed, must, start

AGENT_SLOTS, CONSOLE_SLOTS = 4096, 512  # for authenticated connections
AGENT_SPARE = 512  # only for anonymous ones
TLS = '--tls-cert', 'tls.pem', '--tls-key', 'tls.key'


class Listener:
    """A server on loopback. With the token, a GET of `path` has the status `expected`."""

    def __init__(self, name, url, token, path, expected, slots, spare=0):
        self.token, self.path, self.expected = token, path, expected
        self.slots, self.capacity = slots, slots + spare
        self.port = int(url.rsplit(':', 1)[1])
        self.tls = ssl.create_default_context(cafile='tls.pem') if url.startswith('https') else None
        self.name = name + ' with TLS' * bool(self.tls)

    def connect(self, source='127.0.0.1'):
        return socket.create_connection(('127.0.0.1', self.port), WAIT_S, (source, 0))

    def secure(self, connection):
        return self.tls.wrap_socket(connection, server_hostname='localhost') if self.tls else connection

    def request(self, path, token='wrong'):
        return f'GET {path} HTTP/1.1\r\nHost: localhost:{self.port}\r\nAuthorization: Bearer {token}\r\n\r\n'.encode()

    def ask(self, connection, *request):
        """Returns the status, or None if the connection has ended."""
        try:
            connection.sendall(self.request(*request))
            response = http.client.HTTPResponse(connection)
            response.begin()
            response.read()
            return response.status
        except OSError:
            return None

    def serves(self, connection):
        return self.ask(connection, self.path, self.token) == self.expected


def crowd(server):
    """Idle connections, unfinished requests or handshakes, and requests with a wrong token."""
    known, distant = server.secure(server.connect()), server.connect('127.0.0.2')
    server.serves(known)
    held = []
    for number in range(server.capacity + 30):
        held.append(server.connect())
        if number % 20 == 2:
            held[-1] = server.secure(held[-1])
            server.ask(held[-1], '/icon.svg')
        elif number % 2:
            held[-1].sendall(b'\x16\x03' if server.tls else server.request('/')[:-2])
    late = server.secure(server.connect())
    ok(f'{server.name}: a new client is served', server.serves(late))
    ok(f'{server.name}: the oldest connections without credentials have made way', all(map(is_closed, held[:3])))
    ok(f'{server.name}: an authenticated connection stays', server.serves(known))
    distant = server.secure(distant)
    ok(f'{server.name}: so does an older one from another address', server.serves(distant))
    for connection in known, distant, late, *held:
        connection.close()


def full(server):
    held = []

    def admitted():
        held.append(server.connect())
        return server.serves(held[-1]) or held.pop().close()
    ok(f'{server.name}: authenticated clients get every slot', all(until(admitted) for _ in range(server.slots)))
    ok(f'{server.name}: and no more', not admitted())
    server.ask(held[0], '/icon.svg')
    anonymous = [server.connect() for _ in range(server.capacity - server.slots)]
    ok(f'{server.name}: a connection whose token is no longer valid makes way', admitted() and is_closed(held[0]))
    for connection in held + anonymous:
        connection.close()


def test():
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    team = Reference()
    must(*'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost '
         '-addext subjectAltName=DNS:localhost -keyout tls.key -out tls.pem'.split())
    token = write('token', 'a-token-of-some-length', 0o600)
    for tls in (), TLS:
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 1024), most))  # a service's usual limit
        # Filling its slots can take longer than the default timeout, which would close connections too.
        agent = Agent('agent', '--dir', team.folder('agent1'), '--listen', '127.0.0.1:0', '--listen-token', token,
                      '--client-timeout', '600', *tls)
        with socket.create_server(('127.0.0.1', 0)) as free:
            port = free.getsockname()[1]
        console = start(PLEIAD, 'console', '--dir', team.folder('agent2'), '--listen', f'127.0.0.1:{port}', '--json',
                        *(tls and (*tls, '--url', f'https://localhost:{port}')), stdout=subprocess.PIPE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 8192), most))
        for server in (Listener('the agent', agent.env['VAULT_ADDR'], read(token), '/v1/auth/token/lookup-self', 200,
                                AGENT_SLOTS, AGENT_SPARE),
                       Listener('the console', json.loads(console.stdout.readline())['url'],
                                read(team.folder('agent2') + '/console/token'), '/inbox/none', 404, CONSOLE_SLOTS)):
            crowd(server)
            if not tls:
                full(server)
        console.terminate()
        ok('both end cleanly', agent.stop() and console.wait(WAIT_S) == 0)


play(test, end)
