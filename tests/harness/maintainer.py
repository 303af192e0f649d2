"""A maintainer's service, as its operator sees it."""
import os
import subprocess
import time

from harness.reference import read
from harness.agents import start

PATIENCE_S = float(os.environ.get('PATIENCE_S', 300))


def eventually(condition):
    """The service rests for nine times as long as it has worked, which takes a while on a slow machine."""
    deadline = time.monotonic() + PATIENCE_S
    while not (result := condition()) and time.monotonic() < deadline:
        time.sleep(1)
    return result


def is_safe(team, busy_secrets=0):
    status = team.status()
    return status['status'] == 'ok' and status['may_fail'] == 1 and status['not_backed_up'] <= busy_secrets


class Service:
    def __init__(self, team, *options, interval_s=1):
        self.file = team.new_name('service')
        with open(self.file + '.log', 'w') as log:
            self.process = start(team.program, 'maintain', '--dir', team.folder('maintainer'), '--metrics', self.file,
                                 f'--interval={interval_s}', *options, stdout=log, stderr=subprocess.STDOUT)

    def log(self):
        return read(self.file + '.log')[-6000:]

    def metric(self, name, step=None):
        series = f'pleiad_{name}' + (f'{{step="{step}"}} ' if step else ' ')
        lines = read(self.file).splitlines() if os.path.exists(self.file) else []
        return next((int(line.split()[-1]) for line in lines if line.startswith(series)), None)

    def fails(self, step):
        return eventually(lambda: self.metric('maintain_failing', step))

    def await_passes(self, count):
        for _ in range(count):
            before = self.metric('maintain_pass_timestamp_seconds')
            eventually(lambda: self.metric('maintain_pass_timestamp_seconds') != before)

    def kill(self):
        self.process.kill()
        self.process.wait()
