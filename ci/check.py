#!/usr/bin/python3
"""Runs the suites of ci/suites.tsv and counts their TAP; see ./check.

The suites of one lane run one after another. The tiers `check` and `parallel` have a lane each, and run at the same
time. The tier `long` follows in two lanes, of which the first that is free takes the next suite."""
import contextlib
import hashlib
import itertools
import os
import re
import shutil
import signal
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
LOGS = os.path.join(ROOT, 'build', 'log')
PASSED = os.path.join(ROOT, 'build', 'passed')  # for each suite that passed: the tree's digest, and then its log
SLOW = float(os.environ.get('CHECK_SLOW', '2'))  # scales every time limit
# A lane is named after its TMPDIR in build/, which is short because tests make sockets below it. ./check may keep
# build/t in memory.
LANES = {'check': ['t/c'], 'parallel': ['t/p'], 'long': ['t/l', 't/m']}
SIZE = 'size() { if [[ $CHECK_FULL ]]; then echo "$2"; else echo "$1"; fi; }; '  # see ci/suites.tsv
SOURCES = ['--', '.', ':!tests/fuzz/campaigns.tsv']  # the fuzzing suites write that file


def table(name):
    with open(os.path.join(ROOT, 'ci', name)) as f:
        return [line.rstrip('\n').split('\t') for line in f if line.strip() and line[0] != '#']


def temporary(lane):
    return os.path.join(ROOT, 'build', lane)


def mark(lane):
    return f'PL_CHECK={os.getpid()}-{lane}'


def environment(lane=LANES['check'][0]):
    """The same for everyone: nothing of the caller's settings, no file outside build/."""
    env = {'PATH': '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', 'LC_ALL': 'C.UTF-8',
           'TZ': 'UTC', 'TMPDIR': temporary(lane), 'HOME': os.path.join(temporary(lane), 'home'),
           'PYTHONDONTWRITEBYTECODE': '1',
           'GIT_CONFIG_COUNT': '1', 'GIT_CONFIG_KEY_0': 'safe.directory', 'GIT_CONFIG_VALUE_0': '*'}
    env.update({k: os.environ[k] for k in ('CHECK_FULL', 'CHECK_WERROR', 'CI', 'PL_SHARED', 'TERM') if k in os.environ})
    env.update([mark(lane).split('='), ('PL_PLANTED_LIMIT', f'{300 * SLOW:.0f}'), ('CHECK_SLOW', f'{SLOW:g}')])
    return env


def leftovers(lane):
    """Processes that a suite started and did not end, found by a mark in their environment."""
    found = []
    for pid in filter(str.isdigit, os.listdir('/proc')):
        try:
            with open(f'/proc/{pid}/environ', 'rb') as f:
                if mark(lane).encode() in f.read().split(b'\0'):
                    with open(f'/proc/{pid}/comm') as comm:
                        found.append((int(pid), comm.read().strip()))
        except OSError:
            continue
    return found


def kill_leftovers(lane):
    names = []
    for pid, name in leftovers(lane):
        try:
            os.kill(pid, signal.SIGKILL)
            names.append(name)
        except ProcessLookupError:
            pass
    return names


def skip_remedy(suite, reason):
    """What makes a skipped test run. None unless ci/skips.txt has the reason and its condition holds."""
    for pattern, condition, *remedy in table('skips.txt'):
        if re.search(pattern, reason) and subprocess.run(['bash', '-c', condition], cwd=ROOT,
                                                         env={**environment(), 'SUITE': suite}).returncode == 0:
            return ''.join(remedy)
    return None


class Counts:
    def __init__(self, suite=''):
        self.suite = suite
        self.passed = self.failed = 0
        self.notes, self.skips = [], []  # a skip is (reason, remedy, test)

    @property
    def skipped(self):
        return len(self.skips)

    def fail(self, note):
        self.failed += 1
        self.notes.append(note)

    def add(self, other: 'Counts') -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.skips += other.skips

    def read(self, lines):
        """Counts TAP; keeps the diagnostics that precede and follow a failure."""
        context, failed = [], False
        for line in lines + ['']:
            m = re.match(r'(not )?ok\b(?:[\s\d-]*(.*?)\s*# SKIP\s*(.*))?', line)
            if failed and not line.startswith('#'):
                self.notes += context[:30]
                context, failed = [], False
            if m and m[1]:
                self.notes += context[-30:]
                failed = True
                self.fail(line)
            elif m and m[3] is not None:
                if (remedy := skip_remedy(self.suite, m[3])) is not None:
                    self.skips.append((m[3], remedy, m[2]))
                else:
                    self.fail(f'{line} (not in ci/skips.txt, or its condition does not hold)')
            elif m:
                self.passed += 1
            context = [] if m else context + [line]

    def __str__(self):
        return f'{self.passed} passed, {self.failed} failed, {self.skipped} skipped'


class Suite:
    """A running suite. Exceeding its budget is only reported; far beyond that it is taken to hang."""

    def __init__(self, row, lane):
        self.lane, self.row = lane, row
        self.name, _, budget, _, self.command = row
        self.budget, self.tmp, self.log = int(budget), temporary(self.lane), os.path.join(LOGS, self.name + '.log')
        self.limit = SLOW * max(600, 4 * self.budget) * (10 if os.environ.get('CHECK_FULL') else 1)
        shutil.rmtree(self.tmp, ignore_errors=True)
        os.makedirs(os.path.join(self.tmp, 'home'))
        self.start = time.monotonic()
        with open(self.log, 'w') as out:
            self.process = subprocess.Popen(['bash', '-c', SIZE + self.command], cwd=ROOT, env=environment(self.lane),
                                            stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT,
                                            start_new_session=True)

    def took(self):
        return time.monotonic() - self.start

    def over(self):
        return self.process.poll() is not None or self.took() > self.limit

    def stop(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def finish(self):
        counts, status = Counts(self.name), self.process.poll()
        self.stop()
        with open(self.log, errors='replace') as f:
            lines = f.read().splitlines()
        counts.read(lines)
        if status is None:
            counts.fail(f'stopped after {self.limit:.0f} s; if it does not hang, set CHECK_SLOW={2 * SLOW:g}')
        elif status != 0 and not counts.failed:
            counts.notes += lines[-30:]
            counts.fail(f'status {status}: {self.command}')
        elif counts.passed + counts.failed + counts.skipped == 0:
            counts.fail('ran no test')
        if names := kill_leftovers(self.lane):
            counts.fail('left processes behind: ' + ' '.join(names))
        if files := [f for f in os.listdir(self.tmp) if f != 'home'] + os.listdir(os.path.join(self.tmp, 'home')):
            counts.fail('left files behind: ' + ' '.join(sorted(files)))
        shutil.rmtree(self.tmp, ignore_errors=True)
        return counts


def uses_roots(row):
    """Suites that install packages share the Debian roots and the packages in build/, so they run one at a time."""
    return 'install' in row[3].split(',')


def finished(rows):
    """Runs the rows and yields each suite when it is over. A terminal shows what is running meanwhile."""
    waiting, running = list(rows), {}
    try:
        while waiting or running:
            for row in list(waiting):
                early = row[1] == 'long' and (running.keys() - LANES['long'] or any(r[1] != 'long' for r in waiting))
                free = [lane for lane in LANES[row[1]] if lane not in running]
                if free and not early and not (uses_roots(row) and any(uses_roots(s.row) for s in running.values())):
                    running[free[0]] = Suite(row, free[0])
                    waiting.remove(row)
            if sys.stdout.isatty():
                print(', '.join(f'{s.name} {s.took():.0f} s' for s in running.values()), end='\033[K\r', flush=True)
            time.sleep(0.2)
            for suite in [s for s in running.values() if s.over()]:
                print('\033[K' * sys.stdout.isatty(), end='')
                yield suite
                del running[suite.lane]
    finally:
        for suite in running.values():
            suite.stop()


def git(*args):
    return subprocess.run(['git', *args], cwd=ROOT, env=environment(), capture_output=True, text=True).stdout


def git_status():
    return git('status', '--porcelain', *SOURCES)


def tree_digest() -> str | None:
    """Identifies the files that git does not ignore, committed or not, and the settings that change what suites do.
    Returns None outside a git checkout."""
    names = git('ls-files', '-z', '--cached', '--others', '--exclude-standard', *SOURCES).split('\0')[:-1]
    digest = hashlib.sha256(repr([os.environ.get(name, '') for name in ('CHECK_FULL', 'PL_SHARED')]).encode())
    for name in sorted(names):
        path = os.path.join(ROOT, name)
        if os.path.islink(path):
            digest.update(repr((name, os.readlink(path))).encode())
        elif os.path.isfile(path):
            with open(path, 'rb') as f:
                digest.update(repr((name, os.access(path, os.X_OK), hashlib.sha256(f.read()).digest())).encode())
    return digest.hexdigest() if names else None


def record(suite: Suite, counts: Counts, tree: str | None) -> None:
    """Records a pass, unless the files differ from those with which this run began. A failure ends an earlier pass."""
    path = os.path.join(PASSED, suite.name)
    if counts.failed:
        with contextlib.suppress(FileNotFoundError):
            os.remove(path)
    elif tree and tree == tree_digest():
        os.makedirs(PASSED, exist_ok=True)
        with open(suite.log, 'rb') as log, open(path + '.new', 'wb') as f:
            f.write(f'{tree}\n'.encode() + log.read())
        os.replace(path + '.new', path)


def earlier_pass(name: str, tree: str | None) -> Counts | None:
    """The suite's recorded result on this tree. It is void if a test that was skipped then could run now."""
    counts = Counts(name)
    with contextlib.suppress(FileNotFoundError), open(os.path.join(PASSED, name), errors='replace') as f:
        if f.readline().strip() == tree:
            counts.read(f.read().splitlines())
    return counts if counts.passed + counts.skipped and not counts.failed else None


def choose(args):
    names = [a for a in args if not a.startswith('--')]
    return [r for r in table('suites.tsv') if (r[0] in names if names else r[1] != 'long' or '--long' in args)]


def remaining(rows: list[list[str]], tree: str | None, total: Counts) -> list[list[str]]:
    """Returns the rows that have not passed on this tree. Prints the others' results, and adds them to the total."""
    if not tree:
        sys.exit('./check: --resume needs a git checkout to tell whether the files have changed; omit it')
    left = []
    for row in rows:
        if counts := earlier_pass(row[0], tree):
            print(f'Passed earlier on these files: {row[0]:22} {counts}')
            total.add(counts)
        else:
            left.append(row)
    return left


def print_skips(skips):
    for (reason, remedy), group in itertools.groupby(sorted(skips), key=lambda skip: skip[:2]):
        print(f'Skipped: {reason}; {remedy}'.rstrip('; '), *('    ' + test for _, _, test in group), sep='\n')


def main(args):
    rows, total, before = choose(args), Counts(), git_status()
    os.makedirs(LOGS, exist_ok=True)
    start, tree = time.monotonic(), tree_digest()
    if '--resume' in args:
        rows = remaining(rows, tree, total)
    print('Running ' + (' '.join(row[0] for row in rows) or 'no suite') + '; the logs are in build/log/', flush=True)
    for i, suite in enumerate(finished(rows), 1):
        took, counts = suite.took(), suite.finish()
        record(suite, counts, tree)
        overrun = f'   (its budget is {suite.budget} s)' * (took > suite.budget)
        print(f'[{i}/{len(rows)}] {suite.name:14} {took:6.1f} s   {counts}{overrun}',
              *('    ' + note for note in counts.notes), sep='\n', flush=True)
        total.add(counts)
    print_skips(total.skips)
    if before == '' and git_status() != '':
        total.failed += 1
        print('The tree is not as it was:\n' + git_status())
    used = os.times()
    print(f'{time.monotonic() - start:,.0f} s in all, {used.children_user + used.children_system:,.0f} s of CPU time'
          ' (detached daemons not counted)')
    print(total, flush=True)
    sys.exit(total.failed > 0)


signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
try:
    main(sys.argv[1:])
except KeyboardInterrupt:
    sys.exit(130)
finally:
    for each in itertools.chain(*LANES.values()):
        kill_leftovers(each)
