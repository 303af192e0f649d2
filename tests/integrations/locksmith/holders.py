"""Holders with their own GnuPG, a simulated machine and the locksmith's programs, in a private folder."""
import json
import os
import subprocess
import sys

sys.dont_write_bytecode = True
from harness import shard_sender as sender  # noqa: E402
from harness.gnupg import ALGORITHMS, LONG_AGO, Holder, Home, keyring, stop_agents, write  # noqa: E402,F401
from harness.e2e_scene import event, events, ok, path, play, until, work  # noqa: E402

HERE = os.path.dirname(os.path.abspath(__file__))
BUILD = os.path.abspath(os.environ['BUILD'])
V0 = '.caution/secrets/bundle.json'
ROOT = path('.pleiad/authority/root.pem')
processes = []

os.chdir(work)
for variable in [v for v in os.environ if v.startswith(('PLEIAD_', 'KEYMAKER_', 'LOCKSMITH_'))]:
    del os.environ[variable]
os.environ['PATH'] = ':'.join([f'{BUILD}/tools', f'{BUILD}/integrations/locksmith', f'{BUILD}/daemons/simd',
                               os.environ['PATH']])
os.environ['no_proxy'] = '*'


def read(name):
    with open(name, newline='') as f:
        return f.read()


def run(*args, data=b'', holder=None, env=None):
    """The finished process, with its output as text in .out and .err."""
    home = holder.home if holder else path('no-gnupg')
    done = subprocess.run(args, input=data, capture_output=True, timeout=120, start_new_session=True,
                          env={**os.environ, 'GNUPGHOME': home, **(env or {})})
    done.out, done.err = done.stdout.decode(errors='replace'), done.stderr.decode(errors='replace')
    return done


def secret(*args, **more):
    return run('pleiad', 'secret', *args, **more)


def succeeds(name, done, *words):
    return ok(name, done.returncode == 0 and all(w in done.out for w in words), done.out, done.err)


def fails(name, done, *words):
    return ok(name, done.returncode in (1, 2, 3) and all(w in done.err for w in words), done.out, done.err)


def rejected(name, answer, *words):
    return ok(name, 'Rejected' in answer and all(w in answer['Rejected']['reason'] for w in words), answer)


def start(args, log, **more):
    with open(log, 'w') as f:
        processes.append(subprocess.Popen(args, stdin=subprocess.DEVNULL, stderr=f, **more))
    return processes[-1]


def stop(process):
    process.terminate()
    return process.wait(60)


def machine(name='machine-0', *options):
    """Starts a simulated machine and returns its socket."""
    if not os.path.exists(ROOT):
        os.mkdir('.pleiad', 0o700)
        run('pleiad-simd', '--new-authority', '.pleiad/authority').check_returncode()
    os.mkdir(f'.pleiad/{name}', 0o700)
    ready, tell = os.pipe()
    start(['pleiad-simd', '--dir', f'.pleiad/{name}', '--authority', '.pleiad/authority', '--ready-fd', str(tell),
           *options], f'{name}.log', pass_fds=[tell])
    os.close(tell)
    assert os.read(ready, 1), read(f'{name}.log')
    os.close(ready)
    return f'.pleiad/{name}/simd.sock'


def profile(program='pleiad-locksmithd', tee='nitro', app='app'):
    name = f'{program}-{tee}-{app}.profile'
    if not os.path.exists(name):
        done = run('pleiad', 'sim', 'measure', '--tee', tee, '--as', app, '--', program)
        assert done.returncode == 0, done.err
        write(name, done.out)
    return name


class Daemon:
    """A program in a simulated enclave, listening on a free loopback port."""

    def __init__(self, program, *args, tee='nitro', sim=(), listen='127.0.0.1:0'):
        self.log, self.profile = f'daemon-{len(processes)}.log', profile(program, tee)
        self.process = start(['pleiad', 'sim', 'run', '--tee', tee, '--as', 'app', *sim, '--', program,
                              '--listen', listen, *args], self.log)
        until(lambda: event(read(self.log), 'ready') or self.process.poll() is not None)
        assert self.process.poll() is None, read(self.log)
        self.address = event(read(self.log), 'ready')['listen']

    def events(self, name):
        return events(read(self.log), name)

    def stop(self):
        ok('the daemon exits cleanly', stop(self.process) == 0, read(self.log))


class Locksmith(Daemon):
    def __init__(self, *args, bundle=V0, **more):
        self.bundle, self.socket = bundle, f'keys-{len(processes)}.sock'
        super().__init__('pleiad-locksmithd', '--bundle', bundle, '--socket', self.socket, *args, **more)

    def send(self, holder, *args, verb='send', expect=None, bundle=None):
        """With `pleiad secret`."""
        return secret(verb, '--to', self.address, '--profile', expect or self.profile, '--bundle',
                      bundle or self.bundle, '--yes', *args, holder=holder)

    def session(self):
        """(connection, the enclave's key) of the independent sender."""
        connection = sender.connect(self.address)
        return connection, sender.attest(connection, ROOT, json.loads(read(self.profile))['measurements']['pcr0'][0])

    def shard(self, holder, position):
        return sender.open_shard(holder.home, json.loads(read(self.bundle)), position)[0]

    def deliver(self, holder, share, threshold=2, options=(), edit=lambda signature: signature):
        """With the independent sender."""
        connection, key = self.session()
        with connection:
            payload = sender.seal(key, share, threshold)
            return sender.submit(connection, payload, edit(sender.sign(holder.home, payload, *options)))

    def status(self):
        return json.loads(secret('status', '--json', '--socket', self.socket).out)

    def oneshot(self, folder='.caution/secrets', *args):
        return run('pleiad-locksmith-oneshot', '--socket', self.socket, '--secrets', folder, *args)


def multiply(a, b):
    product = 0
    for bit in range(8):
        product ^= a * (b >> bit & 1)
        a = a << 1 ^ 0x11d * (a >> 7)
    return product


def combine(a, b):
    """The root from two shares of threshold 2."""
    inverse = next(i for i in range(256) if multiply(i, a[0] ^ b[0]) == 1)
    return bytes(multiply(multiply(p, b[0]) ^ multiply(q, a[0]), inverse) for p, q in zip(a[1:], b[1:]))


def clean_up():
    for process in reversed(processes):
        stop(process)
    stop_agents()


def main(test):
    play(test, clean_up)
