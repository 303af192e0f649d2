"""Requests that wait in a team's records, for tests of the reference deployment."""
import fcntl
import json
import os
import re
import select
import signal
import subprocess
import termios
import time

from harness.reference import PLEIAD, Failed, said

CODE = re.compile(r'request (\w{4}-\w{4}-\w{4}) waits')


def ask(team, who, *command, **more):
    """Runs a command that needs the quorum, as a script would. Returns the code of its waiting request."""
    done = team.at(who, *command, **more)
    found = CODE.search(done.stderr)
    if done.returncode != 1 or not found:
        raise Failed(done.returncode, f'{who}: {" ".join(command)} has left no request\n{said(done)}', who)
    return found[1]


def id_in(listed, request):
    """The id for `--yes`, from the output of `pleiad approve --json`. A file, or a code that is not listed, stays."""
    entries = json.loads(listed or '[]')
    entries += [each['joint'] for each in entries if 'joint' in each]
    return next((each['id'] for each in entries if each['code'] == request), request)


def joined(team):
    """The codes of the requests that a joint one stands for."""
    return {each['code'] for each in json.loads(team.does('ben', 'approve', '--json')) if 'joint' in each}


def id_of(team, who, request):
    return id_in(team.at(who, 'approve', '--json').stdout, request) if len(request) == 14 else request


def approve(team, who, code, *options, **more):
    return team.at(who, 'approve', id_of(team, who, code), '--yes', *options, **more)


def waiting(team, who='ann'):
    """The codes that `pleiad status` shows."""
    return [request['code'] for request in team.status(who)['requests']]


class Typed:
    """A command that a person types at a terminal, where a shell makes it the foreground process group."""
    SHELL = 'sh', '-mc', '"$@"; exit $?', 'sh'

    def __init__(self, team, who, *args, typing='', shell=SHELL):
        self.keyboard, terminal = os.openpty()
        self.screen = ''
        os.write(self.keyboard, typing.encode())
        self.process = subprocess.Popen(
            [*shell, team.program, *args], env={**os.environ, 'PLEIAD_HOME': team.folder(who)}, stdin=terminal,
            stdout=terminal, stderr=terminal, start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))
        self.terminal = terminal

    def read(self):
        while select.select([self.keyboard], [], [], 0)[0]:
            self.screen += os.read(self.keyboard, 65536).decode()
        return self.screen

    def shows(self, pattern, seconds=120):
        """Waits for text on the screen, and returns its match."""
        deadline = time.monotonic() + seconds
        while not (found := re.search(pattern, self.read())):
            if time.monotonic() > deadline:
                raise Failed(self.process.poll(), f'the terminal does not show {pattern}:\n{self.screen}')
            time.sleep(0.5)
        return found

    def ends(self, seconds=120):
        """Waits for the command's end, and returns its exit status."""
        deadline = time.monotonic() + seconds
        while self.process.poll() is None and time.monotonic() < deadline:
            self.read()
            time.sleep(0.5)
        time.sleep(0.5)
        self.read()
        if self.process.poll() is None:
            os.killpg(os.tcgetpgrp(self.keyboard), signal.SIGKILL)
        os.close(self.keyboard)
        os.close(self.terminal)
        return self.process.wait()


class Records:
    """The records of waiting requests, as a member who writes them directly sees them."""

    def __init__(self, team, who, env=None):
        program = os.path.dirname(PLEIAD) + '/../tests/deployment/requests/request_records'
        self.team, self.command, self.env = team, [program, team.folder(who)], {**os.environ, **(env or {})}

    def run(self, *args):
        done = subprocess.run([*self.command, *args], env=self.env, capture_output=True, text=True)
        if done.returncode:
            raise Failed(done.returncode, done.stderr)
        return done.stdout

    def read(self):
        """The contents of each by its name; a head comes before its parts."""
        return {name: bytes.fromhex(digits) for name, digits in map(str.split, self.run('list').splitlines())}

    def write(self, records):
        """Empty contents remove a record."""
        for name, contents in records.items():
            path = self.team.new_name('record')
            with open(path, 'wb') as file:
                file.write(contents)
            self.run('put', name, path)
            os.unlink(path)


def restore_secret(team, who, *args):
    """Runs `pleiad kv restore`, and again after two administrators have approved its request, if it leaves one."""
    done = team.at(who, 'kv', 'restore', *args)
    found = CODE.search(done.stderr)
    if not found:
        return done
    for admin in team.admins[:2]:
        team.does(admin, 'approve', id_of(team, admin, found[1]), '--yes')
    return team.at(who, 'kv', 'restore', *args)
