"""Runs a suite or a test under a supervising process, to which the kernel gives every process that it orphans.

The supervisor therefore counts the processor time of detached daemons too, and finds those that are left behind."""
import contextlib
import ctypes
import multiprocessing
import multiprocessing.connection
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
SLOW = float(os.environ.get('CHECK_SLOW', '2'))  # scales every time limit
GRACE_S = 15 * SLOW  # for daemons that are still ending when the command is over


@dataclass
class Command:
    words: list[str]
    folder: Path
    env: dict[str, str]
    temporary: Path  # becomes TMPDIR, contains HOME, and is removed afterwards
    limit_s: float
    output: Path
    errors: Path  # may be the same file


@dataclass
class Outcome:
    status: int | None  # None if the command was stopped at its time limit
    seconds: float
    processor_seconds: float
    problems: list[str]  # each is a failure, whatever the command printed


def children() -> dict[int, str]:
    """Returns the names of this process's children, by process id."""
    found = {}
    for pid in filter(str.isdigit, os.listdir('/proc')):
        with contextlib.suppress(OSError):
            name, _, fields = Path('/proc', pid, 'stat').read_text(errors='replace').partition('(')[2].rpartition(')')
            if fields and int(fields.split()[1]) == os.getpid():
                found[int(pid)] = name
    return found


def reap(seconds: float, wanted: int | None = None) -> int | None:
    """Collects children until none is left or the time is over. If `wanted` ends, returns its status at once."""
    deadline = time.monotonic() + seconds
    with contextlib.suppress(ChildProcessError):
        while (left := deadline - time.monotonic()) > 0:
            pid, status = os.waitpid(-1, os.WNOHANG)
            if pid == wanted:
                return os.waitstatus_to_exitcode(status)
            if pid == 0:
                signal.sigtimedwait([signal.SIGCHLD], min(left, 60))
    return None


def kill_descendants() -> list[str]:
    """Returns their names. The children of a killed process become the supervisor's, and are killed in turn."""
    names: list[str] = []
    with contextlib.suppress(ChildProcessError):
        while True:
            os.waitpid(-1, os.WNOHANG)  # raises once there is no child
            for pid, name in children().items():
                os.kill(pid, signal.SIGKILL)
                os.waitpid(pid, 0)
                names.append(name)
    return names


def run(command: Command) -> Outcome:
    start, home, problems = time.monotonic(), command.temporary / 'home', []
    home.mkdir(parents=True)
    with command.output.open('ab') as output, command.errors.open('ab') as errors:
        process = subprocess.Popen(command.words, cwd=command.folder, start_new_session=True,
                                   env={**command.env, 'TMPDIR': str(command.temporary), 'HOME': str(home)},
                                   stdin=subprocess.DEVNULL, stdout=output, stderr=errors)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
    status = reap(command.limit_s, process.pid)
    seconds = time.monotonic() - start
    if status is None:
        kill_descendants()
        problems.append(f'stopped after {command.limit_s:.0f} s; if it does not hang, set CHECK_SLOW={2 * SLOW:g}')
    else:
        reap(GRACE_S)
        if names := kill_descendants():
            problems.append('left processes behind: ' + ' '.join(names))
        if files := [f.name for f in (*command.temporary.glob('*'), *home.glob('*')) if f != home]:
            problems.append('left files behind: ' + ' '.join(sorted(files)))
    used = os.times()
    return Outcome(status, seconds, used.children_user + used.children_system, problems)


def supervise(command: Command, report: multiprocessing.connection.Connection) -> None:
    """The supervisor's main function. Ctrl-C reaches its parent, which then stops it with SIGTERM."""
    signal.signal(signal.SIGINT, lambda *_: None)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, *map(ctypes.c_ulong, (1, 0, 0, 0))) != 0:
            raise OSError(ctypes.get_errno(), 'the supervisor cannot adopt orphans')
        outcome = run(command)
    except OSError as error:
        outcome = Outcome(1, 0, 0, [f'could not be run: {error}'])
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        kill_descendants()
        shutil.rmtree(command.temporary, ignore_errors=True)
    report.send(outcome)


class Job:
    """A command that is running."""

    def __init__(self, command: Command) -> None:
        self.command, self.start = command, time.monotonic()
        command.output.write_bytes(b'')
        command.errors.write_bytes(b'')
        self.report, sender = multiprocessing.Pipe(duplex=False)
        self.supervisor = multiprocessing.get_context('fork').Process(target=supervise, args=(command, sender))
        self.supervisor.start()
        sender.close()

    def outcome(self) -> Outcome:
        """Waits for the command's end."""
        outcome: Outcome = self.report.recv()
        self.supervisor.join()
        self.report.close()
        return outcome

    def stop(self) -> None:
        self.supervisor.terminate()
        self.supervisor.join()


def ended(jobs: Iterable[Job], seconds: float | None = None) -> list[Job]:
    """Waits until one of the jobs has ended or the time is over, and returns those that have ended."""
    by_report = {job.report: job for job in jobs}
    ready = multiprocessing.connection.wait(by_report, seconds)
    return [job for report, job in by_report.items() if report in ready]


def lines_of(file: Path) -> list[str]:
    return file.read_text(errors='replace').splitlines()
