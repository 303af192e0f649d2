#!/usr/bin/env python3
"""An agent with too many HTTP connections answers 503 on the surplus ones, except to probes, and serves again once some
have ended."""
import errno
import http.client
import resource
import socket
import ssl

from harness.reference import Reference, end, ok, play, policy, read, until
from harness.agents import WAIT_S, UnixHTTP, is_closed, isolate, skip
from harness.certificates import certify
from harness.seccomp import fail_call

UNIX_LIMIT, TCP_LIMIT, SPARE = 512, 4096, 512
AT_ONCE = 512


def overload(name, limit, connect, token):
    def send(connection, plaintext='aGk='):
        connection.request('PUT', '/v1/transit/encrypt/orders', f'{{"plaintext": "{plaintext}"}}',
                           {'X-Vault-Token': token})
        return connection

    def receive(connection):
        response = connection.getresponse()
        response.read()
        return response

    def probe(connection, name, **headers):
        connection.request('GET', '/v1/sys/' + name, headers=headers)
        return receive(connection).status

    held, statuses = [], set()
    while len(held) < limit:
        held += [send(connect()) for _ in range(AT_ONCE)]
        statuses |= {receive(c).status for c in held[-AT_ONCE:]}
    ok(f'{name}: {limit} connections are served, {AT_ONCE} requests at once', statuses == {200})
    refused = [receive(send(connect(), 'AAAA' * size)) for size in (1, 200000)]
    ok(f'{name}: a further connection gets 503, also for a large body, and is closed',
       all(r.status == 503 and r.will_close and r.getheader('Retry-After') for r in refused))
    ok(f'{name}: probes are answered, also with a token',
       {probe(connect(), path, **headers) for path in ('init', 'health')
        for headers in ({}, {'X-Vault-Token': token})} == {200})
    ok(f'{name}: other paths below sys are not', probe(connect(), 'mounts', **{'X-Vault-Token': token}) == 503)
    idle = [connect() for _ in range(2 * SPARE)]
    ok(f'{name}: surplus connections displace each other', is_closed(idle[0].sock))
    ok(f'{name}: the earlier ones still work', receive(send(held[0])).status == 200)
    # Connections are accepted in order, so after this response no idle one can still take a free place.
    ok(f'{name}: a probe is answered among them', probe(connect(), 'init') == 200)
    held.pop().close()
    ok(f'{name}: a free place is used again', until(lambda: receive(send(connect())).status == 200))
    for connection in idle:
        connection.close()
    slow = connect()
    held += [connect() for _ in range(8)]
    receive(send(held[-1]))
    ok(f'{name}: later connections do not displace a probe that came for the last place', probe(slow, 'init') == 200)
    for connection in *held, slow:
        connection.close()


def on_every_address(team, kernel, hosts, **more):
    """The chart's address. The test's network namespace has only loopback."""
    agent = team.agent('agent1', '--listen', '[::]:0', '--tls-cert', 'server.crt', '--tls-key', 'server.key', **more)
    port = agent.env['VAULT_ADDR'].rpartition(':')[2]
    trust = ssl.create_default_context(cafile='tls-ca.crt')
    for host in hosts:
        connection = http.client.HTTPSConnection(host, int(port), context=trust)
        connection.request('GET', '/v1/transit/keys/orders')
        ok(f'{kernel}, [::] serves {host}, and logs that address',
           connection.getresponse().status == 403 and agent.events('denied')[-1]['address'] == host)
        connection.close()
    agent.stop()


def both_families(team):
    certify('tls-ca', issuer=None)
    certify('server', 'subjectAltName=IP:127.0.0.1,IP:::1')
    on_every_address(team, 'with IPv6', ['127.0.0.1', '::1'])
    on_every_address(team, 'on a double of a kernel without IPv6', ['127.0.0.1'],
                     preexec_fn=lambda: fail_call('socket', errno.EAFNOSUPPORT, socket.AF_INET6))


def test():
    def over_tcp():
        connection = http.client.HTTPConnection(agent.env['VAULT_ADDR'].removeprefix('http://'), timeout=WAIT_S)
        connection.connect()
        return connection

    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    isolated = isolate()
    team = Reference()
    team.does('agent1', 'key', 'create', '--name', 'orders', '--type', 'aes256_gcm', '--policy', policy('transit'))
    agent = team.agent('agent1', '--listen', '127.0.0.1:0', '--client-timeout', '600')
    overload('Unix socket', UNIX_LIMIT, lambda: UnixHTTP(agent.dir + '/transit.sock'), 'unused')
    overload('TCP', TCP_LIMIT, over_tcp, read(agent.dir + '/token').strip())
    ok('the agent ends cleanly', agent.stop())
    if isolated:
        both_families(team)
    else:
        skip('both address families', 'no network of its own can be made here')


play(test, end)
