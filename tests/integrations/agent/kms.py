"""The socket for Kubernetes, through an HTTP/2 client. vault_clients.py runs the real API server."""
from harness.agents import Agent, is_closed, ok, pleiad, read
from harness.kms_client import Client, encode


def test(_):
    pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'k8s')
    agent = Agent('kms', '--kms-key', 'k8s', '--client-timeout', '1')
    client, stalled, large = Client(agent), Client(agent), Client(agent)
    stalled.send('Encrypt', [b'\0'], end=False)
    large.send('Encrypt', [bytes(16000)] * 3, end=False)
    status = client.call('Status')[1]
    sealed = client.call('Encrypt', encode({1: b'seed', 2: b'uid'}))[1]
    ok('KMS is healthy, and encrypts under the key id of its status', status == {1: b'v2', 2: b'ok', 3: sealed[2]},
       status)
    pleiad('key', 'rotate', '--key', 'k8s')
    ok('a rotation changes that id', client.call('Status')[1][3] != sealed[2])
    request = {1: sealed[1], 2: b'uid', 3: sealed[2], 4: encode({1: b'an annotation'})}
    ok('older data decrypts', client.call('Decrypt', encode(request)) == (0, {1: b'seed'}))
    for name, code, method, message in (('an altered ciphertext', 3, 'Decrypt',
                                         encode({**request, 1: sealed[1] + b'x'})),
                                        ('a missing key id', 3, 'Decrypt', encode({1: sealed[1]})),
                                        ('a malformed message', 3, 'Encrypt', b'\x0a\x7f'),
                                        ('an unknown method', 12, 'Version', b'')):
        got = client.call(method, message)
        ok(f'{name} gets the status {code}', got == (code, {}), got)
    ok('a stalled or oversized call loses its connection', is_closed(stalled.socket) and is_closed(large.socket))
    pleiad('key', 'freeze', '--key', 'k8s')
    ok('an idle one stays, and a frozen key is unhealthy', client.call('Status') == (7, {}))
    ok('that agent ends cleanly', agent.stop(), read(agent.log))
