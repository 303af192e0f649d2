"""A simulated host whose vault a test starts, signals and kills."""
import os
import signal
import subprocess
import threading
import time

from harness.agents import PLEIAD, events, free_port, pleiad, read, start

HOME = '.pleiad'
AUTHORITY = HOME + '/authority'
ENDPOINTS = 'endpoints.json'  # of the vaults that `pleiad dev` had started, by their numbers
RESTART, HOPELESS = 75, (0, 2, 78)
START_S = 300
hosts = []


def program(name, folder=None):
    """A daemon from the build folder of the `pleiad` under test."""
    folder = folder or name.split('-')[1]
    return os.path.realpath(f'{os.path.dirname(os.path.realpath(PLEIAD))}/../daemons/{folder}/{name}')


def start_machine(number, *options, authority=AUTHORITY):
    folder = f'{HOME}/machine-{number}'
    os.makedirs(folder, 0o700, exist_ok=True)
    with open(f'machine-{number}.log', 'a') as log:
        machine = start(program('pleiad-simd'), '--dir', folder, '--authority', authority, '--ready-fd', '1', *options,
                        stdout=subprocess.PIPE, stderr=log)
    if not machine.stdout.read(1):
        raise RuntimeError('the machine did not start: ' + read(log.name))
    return machine


class Host:
    """A number that the folder has not used gives a new machine with an empty vault."""
    provider = None
    restarts_on_request, restarts_after_failure = True, False

    def __init__(self, number, endpoint=None, build=None, admin_folder=HOME, sealed=False, *, operator=None,
                 authority=AUTHORITY, tee='sgx', tcb='UpToDate'):
        self.number, self.endpoint = number, endpoint or f'127.0.0.1:{free_port()}'
        self.node = self.place = f'vault-{number}'  # its name in the simulator, and that of the first host in its place
        self.build = build or program('pleiad-vaultd-sim')
        self.disk, self.log = f'{HOME}/vault-{number}', f'vault-{number}.log'
        self.record = os.path.abspath(self.node)  # where a build with tests/client/witness.c writes what it learns
        self.authority, self.collateral = authority, authority + '/collateral'
        self.tee, self.tcb = tee, tcb
        self.operator = operator or pleiad('vault', 'operator', '--dir', admin_folder, *['--sealed'] * sealed).strip()
        self.machine = self.switch_on()
        self.options = []  # further options of the vault, from its next start
        self.lock, self.process, self.status = threading.Lock(), None, None
        hosts.append(self)
        self.start()

    def switch_on(self):
        """Returns the machine's process."""
        return start_machine(self.number, '--tcb-status', self.tcb, authority=self.authority)

    def launcher(self):
        """The command that runs a program on this machine."""
        return [PLEIAD, 'sim', 'run', '--tee', self.tee, '--as', 'vault',
                '--socket', f'{HOME}/machine-{self.number}/simd.sock', '--']

    def start(self):
        """Returns when the vault listens or has exited. It may still be locked, or wait for its witnesses."""
        open(self.log, 'w').close()
        self._spawn()
        deadline = time.monotonic() + START_S
        while self.process and not any(map(self.events, ('ready', 'locked', 'waiting-for-witnesses'))):
            if time.monotonic() > deadline:
                raise RuntimeError('the vault did not start: ' + read(self.log))
            time.sleep(0.02)

    def _spawn(self):
        # SIGXFSZ stays ignored, so that a limit on the size of files acts as a full disk.
        with open(self.log, 'a') as log:
            self.process = subprocess.Popen(
                [*self.launcher(), self.build, '--dir', self.disk, '--workers', '1', '--listen', self.endpoint,
                 '--operator', self.operator, '--collateral', self.collateral, *self.options],
                stdout=log, stderr=log, restore_signals=False,
                env={**os.environ, 'SIMULATION_NODE': self.node, 'PL_RECORD': self.record})
        threading.Thread(target=self._supervise, args=[self.process], daemon=True).start()

    def _supervise(self, process):
        """Restarts the vault when it asks for that, as its systemd unit does."""
        status = process.wait()
        has_failed = self.restarts_after_failure and status not in (RESTART, *HOPELESS)
        if has_failed:
            time.sleep(1)
        with self.lock:
            if self.process is process and (status == RESTART and self.restarts_on_request or has_failed):
                self._spawn()
            elif self.process is process:
                self.status = status
                self.process = None

    def wait(self):
        """Returns the exit status, once the vault has exited by itself and is not restarted."""
        deadline = time.monotonic() + START_S
        while self.process:
            if time.monotonic() > deadline:
                raise RuntimeError('the vault did not exit: ' + read(self.log))
            time.sleep(0.02)
        return self.status

    def events(self, name):
        """Those since the last start()."""
        return events(read(self.log), name)

    def keep_disk(self, copy):
        """Copies the running vault's directory, as a snapshot of its host's disk would."""
        self.process.send_signal(signal.SIGSTOP)
        subprocess.run(['cp', '-a', '--sparse=always', self.disk, copy], check=True)
        self.process.send_signal(signal.SIGCONT)
        return copy

    def kill(self):
        with self.lock:
            process, self.process = self.process, None
        if process:
            process.kill()
            process.wait()

    def switch_off(self):
        self.kill()
        self.machine.kill()
        self.machine.wait()

    def rate(self, tcb):
        """Restarts the vault on the same machine, which now has another TCB status."""
        self.kill()
        self.machine.terminate()
        self.machine.wait()
        self.tcb = tcb
        self.machine = self.switch_on()
        self.start()


def kill_all():
    while hosts:
        hosts.pop().kill()
