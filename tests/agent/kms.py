"""The socket for Kubernetes, through an HTTP/2 client. vault_clients.py runs the real API server."""
import struct

import h2.connection
import h2.events

from world import Agent, connect, is_closed, ok, pleiad, read

SERVICE = '/v2.KeyManagementService/'


def length(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128, n >> 7])


def encode(fields):
    """Protocol Buffers, for fields of less than 16 KiB."""
    return b''.join(bytes([number << 3 | 2]) + length(len(value)) + value for number, value in fields.items())


def decode(data):
    fields = {}
    while data:
        start, n = (2, data[1]) if data[1] < 128 else (3, data[1] & 127 | data[2] << 7)
        fields[data[0] >> 3], data = data[start:start + n], data[start + n:]
    return fields


class Client:
    def __init__(self, agent):
        self.socket, self.h2 = connect(agent.dir + '/kms.sock'), h2.connection.H2Connection()
        self.h2.initiate_connection()

    def send(self, method, parts, end=True):
        stream = self.h2.get_next_available_stream_id()
        self.h2.send_headers(stream, [(':method', 'POST'), (':scheme', 'http'), (':authority', 'localhost'),
                                      (':path', SERVICE + method), ('content-type', 'application/grpc')])
        for part in parts:
            self.h2.send_data(stream, part)
        if end:
            self.h2.end_stream(stream)
        self.socket.sendall(self.h2.data_to_send())

    def call(self, method, message=b''):
        """The gRPC status, and the response's fields."""
        self.send(method, [struct.pack('>BI', 0, len(message)) + message])
        headers, body = {}, b''
        while b'grpc-status' not in headers:
            data = self.socket.recv(65536)
            assert data, 'the agent closed the connection'
            for event in self.h2.receive_data(data):
                headers.update(getattr(event, 'headers', ()))
                body += event.data if isinstance(event, h2.events.DataReceived) else b''
        return int(headers[b'grpc-status']), decode(body[5:])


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
