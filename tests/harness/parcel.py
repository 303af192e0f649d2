"""An administrator who calls the vaults' routes directly, to keep a parcel or to deliver it without a record."""
import json
import socket
import ssl
import subprocess

from harness.reference import Failed, read
from harness.agents import must


class Courier:
    """`endpoints` maps vault ids to addresses. Each call returns the response, or raises Failed.

    A vault limits the work for each address, so give each of many callers a `source` address of its own."""

    def __init__(self, team, admin, endpoints, source=None):
        self.key, self.certificate = team.folder(admin) + '/identity.pem', team.new_name('certificate')
        self.endpoints, self.source = endpoints, source
        must('openssl', 'req', '-x509', '-key', self.key, '-subj', '/CN=' + admin, '-days', '1',
             '-out', self.certificate)

    def call(self, vault, route, body=None, method=None, version=None):
        command = ['curl', '-sS', '-m', '60', '--noproxy', '*', '--insecure', '--http2', '-w', '\n%{http_code}',
                   '--key', self.key, '--cert', self.certificate, f'https://{self.endpoints[vault]}/v1/{route}']
        command += ['--interface', self.source] if self.source else []
        command += ['-X', method] if method else []
        command += ['-H', f'If-Match: {version}'] if version else []
        done = subprocess.run(command + ['--json', '@-'] * (body is not None), capture_output=True, text=True,
                              input=json.dumps(body, sort_keys=True, separators=(',', ':')))
        text, _, status = done.stdout.rpartition('\n')
        if not status.startswith('2'):
            raise Failed(int(status) or 503, text + done.stderr)
        return json.loads(text)

    def seal(self, handle, source, target, route='replicate'):
        request = {'offer': self.call(target, 'import-key'), 'vault_id': target}
        sealed = self.call(source, f'keys/{handle}/{route}', request)
        return {name: sealed[name] for name in ('parcel', 'policy', 'type', 'voucher')}

    def deliver(self, target, parcel):
        return self.call(target, 'keys', parcel)

    def state(self, vault, handle):
        """None if the vault has no copy."""
        try:
            return self.call(vault, 'keys/' + handle)['state']
        except Failed as failure:
            if failure.status != 403:
                raise
            return None


class Connection:
    """One HTTP/2 connection of a Courier, for small POST requests. Only the responses' bodies are read."""
    DATA, HEADERS, SETTINGS, END_STREAM, END_HEADERS = 0, 1, 4, 1, 4

    def __init__(self, courier, vault):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(courier.certificate, courier.key)
        context.set_alpn_protocols(['h2'])
        host, port = courier.endpoints[vault].rsplit(':', 1)
        self.socket = context.wrap_socket(socket.create_connection((host, int(port)), timeout=60))
        self.input, self.stream, self.bodies, self.ended = self.socket.makefile('rb'), -1, {}, set()
        self.socket.sendall(b'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n' + self.frame(self.SETTINGS, 0, 0, b'')
                            + self.frame(self.SETTINGS, 1, 0, b''))
        self.call('status', {})  # A vault soon closes a connection without a request.

    @staticmethod
    def frame(kind, flags, stream, payload):
        return len(payload).to_bytes(3, 'big') + bytes([kind, flags]) + stream.to_bytes(4, 'big') + payload

    def send(self, route, body):
        fields = {':method': 'POST', ':scheme': 'https', ':authority': 'vault', ':path': '/v1/' + route,
                  'content-type': 'application/json'}
        block = b''.join(bytes([0, len(name), *name.encode(), len(value), *value.encode()])
                         for name, value in fields.items())
        text = json.dumps(body, sort_keys=True, separators=(',', ':')).encode()
        self.stream += 2
        self.socket.sendall(self.frame(self.HEADERS, self.END_HEADERS, self.stream, block)
                            + self.frame(self.DATA, self.END_STREAM, self.stream, text))
        return self.stream

    def receive(self, wanted):
        while wanted not in self.ended:
            head = self.input.read(9)
            if not head:
                raise Failed(503, 'the vault has closed the connection')
            payload, stream = self.input.read(int.from_bytes(head[:3], 'big')), int.from_bytes(head[5:], 'big')
            if head[3] == self.DATA:
                self.bodies[stream] = self.bodies.get(stream, b'') + payload
            if head[3] == self.DATA and head[4] & self.END_STREAM:
                self.ended.add(stream)
        return json.loads(self.bodies[wanted])

    def call(self, route, body):
        return self.receive(self.send(route, body))


def copies(descriptor):
    """The handle at each vault that the file names."""
    file = json.loads(read(descriptor))
    return {vault['vault_id']: vault['handle'] for vault in file.get('descriptor', file)['vaults']}
