"""An HTTP/2 client for the agent's socket for Kubernetes."""
import struct

import h2.connection
import h2.events

from harness.agents import connect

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
