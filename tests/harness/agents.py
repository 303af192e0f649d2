"""A development constellation, agents in front of it, and clients for their sockets."""
import base64
import ctypes
import http.client
import json
import os
import socket
import struct
import subprocess

from harness.e2e_scene import WAIT_S, events, free_port, ok, path, play, until, work  # noqa: F401

PLEIAD = os.path.abspath(os.environ['PLEIAD'])
AGENT = os.path.join(os.path.dirname(PLEIAD), 'pleiad-agent')
LATER = os.path.abspath(os.environ.get('LATER', AGENT))  # see tests/integrations/agent/later.c
EXAMPLES = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', '..', 'examples')
CLONE_NEWNET = 0x40000000
QUIET = {'SNOWFLAKE_DISABLE_PLATFORM_DETECTION': 'true', 'CHECKPOINT_DISABLE': '1',
         'AWS_EC2_METADATA_DISABLED': 'true', 'SOPS_DISABLE_VERSION_CHECK': '1'}
processes = []

os.chdir(work)
for variable in [v for v in os.environ if v.startswith(('PLEIAD_', 'VAULT_', 'SSH_', 'GIT_', 'SOPS_', 'COSIGN_'))
                 or v.lower().endswith(('_proxy', '_ca_bundle'))]:
    del os.environ[variable]
os.environ['HOME'] = work


def skip(name, reason):
    ok(f'{name} # SKIP {reason}', True)


def write(name, data, mode=0o644):
    with open(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode), 'wb') as f:
        f.write(data if isinstance(data, bytes) else data.encode())
    return name


def read(name):
    with open(name) as f:
        return f.read()


def b64(data):
    return base64.b64encode(data).decode()


def run(*command, env=None, **more):
    more.setdefault('input', '')
    return subprocess.run(command, capture_output=True, text=True, env={**os.environ, **(env or {})},
                          timeout=4 * WAIT_S, **more)


def must(*command, **more):
    done = run(*command, **more)
    if done.returncode:
        raise RuntimeError(f'{command}: {done.stderr}')
    return done.stdout


def isolate():
    """Moves this process into a network namespace that has nothing but loopback. False if it cannot."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        return False
    must('ip', 'link', 'set', 'lo', 'up')
    os.environ.update(QUIET)
    return [name for _, name in socket.if_nameindex()] == ['lo']


def pleiad(*args, **more):
    return must(PLEIAD, *args, **more)


def start(*command, **more):
    processes.append(subprocess.Popen(command, **more))
    return processes[-1]


def end():
    for process in processes:
        process.kill()
        process.wait()
    run(PLEIAD, 'dev', 'down')


class UnixHTTP(http.client.HTTPConnection):
    def __init__(self, name):
        super().__init__('localhost')
        self.sock = connect(name)


def connect(name):
    s = socket.socket(socket.AF_UNIX)
    s.settimeout(WAIT_S)
    s.connect(name)
    return s


def vec(data):
    return struct.pack('>I', len(data)) + data


def take_vec(data):
    n = 4 + struct.unpack_from('>I', data)[0]
    return data[4:n], data[n:]


def receive_frame(s):
    return s.recv(struct.unpack('>I', s.recv(4, socket.MSG_WAITALL))[0], socket.MSG_WAITALL)


def is_closed(s):
    """Reads to the end of the stream, which must come within the socket's timeout."""
    try:
        while s.recv(65536):
            pass
    except ConnectionResetError:
        pass
    except TimeoutError:
        return False
    return True


class Agent:
    def __init__(self, name, *options, command=(PLEIAD, 'agent'), **more):
        self.dir, self.log = path(name), path(name + '.log')
        with open(self.log, 'w') as log:
            self.process = start(*command, '--socket-dir', name, '--json', *options, stdout=subprocess.PIPE,
                                 stderr=log, **more)
        line = self.process.stdout.readline()
        if not line:
            raise RuntimeError('the agent did not start: ' + read(self.log))
        self.env = {**json.loads(line), 'VAULT_TOKEN': 'unused'}

    def events(self, name):
        return events(read(self.log), name)

    def stop(self):
        """Whether it ended cleanly, which under a sanitizer includes having leaked nothing."""
        self.process.terminate()
        return self.process.wait(WAIT_S) == 0

    def http(self, method, route, body=None, headers=None):
        connection = UnixHTTP(self.dir + '/transit.sock')
        connection.request(method, route, body, headers or {})
        response = connection.getresponse()
        return response.status, json.loads(response.read() or 'null')

    def put(self, route, **body):
        """The status, and `data` or else the whole response."""
        status, response = self.http('PUT', '/v1/transit/' + route, json.dumps(body))
        return status, response.get('data', response)

    def get(self, route):
        status, response = self.http('GET', '/v1/transit/' + route)
        return status, response.get('data', response)

    def native(self, op, name='', data=b'', extra=b'', flags=0, version=0):
        """The status, version and data of a request on the PKCS#11 module's socket."""
        with connect(self.env['PLEIAD_AGENT']) as s:
            s.sendall(vec(struct.pack('>BBI', op, flags, version) + vec(name.encode()) + vec(data) + vec(extra)))
            s.settimeout(None)
            frame = receive_frame(s)
        return (*struct.unpack_from('>BI', frame), take_vec(frame[5:])[0])
