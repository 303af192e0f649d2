"""Starts a simulation, and reads its trace."""
import os
import re
import signal
import subprocess
import tempfile
import threading
from typing import NamedTuple

NO_NAMESPACES = 126
EVENTS, POINTS, STEPS = 1, 2, 3
# Nothing of the caller's environment gets in, so that a run does not depend on who starts it.
ENVIRONMENT = {'PATH': '/usr/sbin:/usr/bin:/sbin:/bin', 'LC_ALL': 'C.UTF-8', 'TZ': 'UTC',
               'PYTHONDONTWRITEBYTECODE': '1'}
running, interrupted = set(), threading.Event()


class Line(NamedTuple):
    time: float
    node: str
    process: str
    kind: str
    text: str


class Run(NamedTuple):
    status: int
    output: str  # with standard error
    hash: str  # of every choice of a thread and every byte on a socket
    trace: list
    processor_s: float


def obstacle(simulator):
    """Why nothing can be simulated here, or None."""
    if not os.path.exists(simulator):
        return 'the simulator is built only for x86-64, without sanitizers'
    done = subprocess.run([simulator, 'true'], capture_output=True, text=True)
    return 'the simulator cannot create namespaces here' if done.returncode == NO_NAMESPACES else None


def interrupt():
    """Ends all runs, including those that begin later."""
    interrupted.set()
    for pid in list(running):
        os.kill(pid, signal.SIGKILL)


def measured(command, env, **more):
    """Returns the status, the output and the processor time of a command."""
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors='replace', cwd='/', **more) as process:
        running.add(process.pid)
        if interrupted.is_set():
            os.kill(process.pid, signal.SIGKILL)
        output = process.stdout.read()
        running.discard(process.pid)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    return process.returncode, output, usage.ru_utime + usage.ru_stime


def simulate(simulator, *command, seed=1, step_us=50, detail=EVENTS, limit_s=86400, folders=None, env=None, **more):
    """`folders` maps names to the folders that appear as /mnt/NAME. Put a folder before any that contains it."""
    with tempfile.NamedTemporaryFile('r', prefix='pleiad-trace.') as trace:
        if 'user' in more:
            os.chown(trace.name, more['user'], -1)
        options = [f'--seed={seed}', f'--step={step_us}', f'--limit={limit_s}', f'--detail={detail}',
                   f'--trace={trace.name}', *(f'--bind={name}={path}' for name, path in (folders or {}).items())]
        status, output, processor_s = measured([simulator, *options, *command], {**ENVIRONMENT, **(env or {})}, **more)
        lines = [Line(float(time), *rest) for time, *rest in (line.rstrip('\n').split('\t', 4) for line in trace)]
    summary = re.search(r'^simulate: seed \d+, trace (\w+),.*\n', output, re.M)
    return Run(status, output.replace(summary[0], '') if summary else output, summary[1] if summary else '', lines,
               processor_s)
