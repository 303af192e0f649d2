#!/usr/bin/env python3
"""An agent with too many HTTP connections answers 503 on the surplus ones, and serves again once some have ended."""
import http.client
import resource

from harness.reference import Reference, end, ok, play, policy, read, until
from harness.agents import WAIT_S, UnixHTTP, is_closed

LIMIT = 512


def overload(name, connect, token):
    def send(connection, plaintext='aGk='):
        connection.request('PUT', '/v1/transit/encrypt/orders', f'{{"plaintext": "{plaintext}"}}',
                           {'X-Vault-Token': token})
        return connection

    def receive(connection):
        response = connection.getresponse()
        response.read()
        return response

    held = [send(connect()) for _ in range(LIMIT)]
    ok(f'{name}: {LIMIT} requests at once are served', {receive(c).status for c in held} == {200})
    refused = [receive(send(connect(), 'AAAA' * size)) for size in (1, 200000)]
    ok(f'{name}: a further connection gets 503, also for a large body, and is closed',
       all(r.status == 503 and r.will_close and r.getheader('Retry-After') for r in refused))
    idle = [connect() for _ in range(2 * LIMIT)]
    ok(f'{name}: surplus connections displace each other', is_closed(idle[0].sock))
    ok(f'{name}: the earlier ones still work', receive(send(held[0])).status == 200)
    held.pop().close()
    ok(f'{name}: a free place is used again', until(lambda: receive(send(connect())).status == 200))
    for connection in held + idle:
        connection.close()


def test():
    def over_tcp():
        connection = http.client.HTTPConnection(agent.env['VAULT_ADDR'].removeprefix('http://'), timeout=WAIT_S)
        connection.connect()
        return connection

    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    team = Reference()
    team.does('agent1', 'key', 'create', '--name', 'orders', '--type', 'aes256_gcm', '--policy', policy('transit'))
    agent = team.agent('agent1', '--listen', '127.0.0.1:0', '--client-timeout', '600')
    overload('Unix socket', lambda: UnixHTTP(agent.dir + '/transit.sock'), 'unused')
    overload('TCP', over_tcp, read(agent.dir + '/token').strip())
    ok('the agent ends cleanly', agent.stop())


play(test, end)
