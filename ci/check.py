#!/usr/bin/python3
"""Runs the suites of ci/suites.tsv and adds up their results; see ./check.

The suites of one lane run one after another. The rows `check` and `parallel` have a lane each, and run at the same
time. The other tiers follow in two lanes, of which the first that is free takes the next suite."""
import argparse
import contextlib
import itertools
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Generator, Iterator
from pathlib import Path

from changes import git
from counts import NOTE, PARALLEL, PROGRESS, ROOT, TIERS, Counts, count, environment, table, without_progress
from passes import SOURCES, Record, confirm, sources
from supervisor import SLOW, Command, Job, ended, lines_of

LOGS = ROOT / 'build' / 'log'
# A lane is named after its TMPDIR, in the folder of temporary_root().
LATER_LANES = ['l', 'm']
LANES = {TIERS[0]: ['c'], PARALLEL: ['p'], **dict.fromkeys(TIERS[1:], LATER_LANES)}
QUIET_S = 30  # after which the progress is printed, unless a terminal shows it all the time
SIZE = 'size() { if [[ $CHECK_FULL ]]; then echo "$2"; else echo "$1"; fi; }; '  # see ci/suites.tsv


class Suite:
    """A row of ci/suites.tsv. Exceeding its budget is only reported; far beyond that it is taken to hang."""

    def __init__(self, row: list[str]) -> None:
        self.name, self.tier, budget, groups, self.command = row[:5]
        self.budget, self.log = int(budget), LOGS / f'{self.name}.log'
        self.is_later = LANES[self.tier] == LATER_LANES
        # Suites that install packages share the Debian roots and the packages in build/, so they run one at a time.
        self.uses_roots = 'install' in groups.split(',')
        self.records_each_test, self.reads_manual = row[5:] == ['each'], row[5:] == ['manual']
        self.lane = ''

    def record(self) -> Record:
        """The record of the suite as one test, with the programs that are built now."""
        programs = [str(link) for link in (ROOT / 'build' / 'bin').glob('*')]
        return Record(self.name, 'whole', self.tree, self.reads_manual, programs)

    def begin(self, resume: bool) -> list[str] | None:
        """Notes the state of the sources. Returns the output of an earlier pass, if that makes a run unnecessary."""
        self.tree = sources()
        return self.record().earlier_pass() if resume and not self.records_each_test else None

    def start(self, temporary: Path, options: argparse.Namespace) -> Job:
        self.lane = temporary.name
        self.record().forget()
        env = {**environment(), 'PL_PLANTED_LIMIT': f'{300 * SLOW:.0f}', 'CHECK_SLOW': f'{SLOW:g}',
               'PLEIAD_RAM_DISK': 'yes'}  # The lanes may be on a tmpfs.
        if self.records_each_test:
            env.update(CHECK_RECORD=self.name, CHECK_RESUME='1' if options.resume else '',
                       CHECK_SELECTED='1' if options.selected else '', CHECK_TURN=options.turn)
        limit_s = SLOW * max(600, 4 * self.budget) * (10 if os.environ.get('CHECK_FULL') else 1)
        shutil.rmtree(temporary, ignore_errors=True)
        return Job(Command(['bash', '-c', SIZE + self.command], ROOT, env, temporary, limit_s, self.log, self.log))

    def progress(self, job: Job) -> str:
        """Says how long the suite has run, and what its log shows of its build or its tests."""
        log = self.log.read_bytes()
        building = re.search(PROGRESS.encode() + rb'(\d+ of \d+)\n\Z', log[-100:])
        results = log.count(b'\nok') + log.count(b'\nnot ok')
        state = f'building {building[1].decode()}' if building else f'{results} results'
        return f'{self.name} {time.monotonic() - job.start:.0f} s, {state}'

    def finish(self, job: Job) -> tuple[str, Counts]:
        """Returns a line for the summary, and the results."""
        outcome, lines = job.outcome(), lines_of(self.log)
        counts = count(self.name, lines)
        if outcome.status and not counts.failed:
            counts.notes += without_progress(lines)[-30:]
            counts.fail(f'status {outcome.status}: {self.command}')
        elif outcome.status == 0 and not counts.failed and not counts.is_pass():
            counts.fail('ran no test')
        for problem in outcome.problems:
            counts.fail(problem)
        if counts.failed:
            counts.notes.append(f'The whole output is in {self.log.relative_to(ROOT)}.')
        if counts.is_pass() and not self.records_each_test:
            self.record().keep(lines)
            confirm([self.record()])
        counts.notes += [line for line in lines if line.startswith(('Passed earlier: ', '# Search: ', NOTE))]
        overrun = f'   (its budget is {self.budget} s)' * (outcome.seconds > self.budget)
        return f'{outcome.seconds:6.1f} s {outcome.processor_seconds:5.0f} s CPU   {counts}{overrun}', counts


def free_lane(suite: Suite, waiting: list[Suite], running: list[Suite]) -> str | None:
    """Returns the lane in which the suite may start now."""
    if suite.is_later and not all(other.is_later for other in waiting + running):
        return None
    if suite.uses_roots and any(other.uses_roots for other in running):
        return None
    return next((lane for lane in LANES[suite.tier] if all(other.lane != lane for other in running)), None)


def show_progress(text: str) -> None:
    """On a terminal, the next line takes its place."""
    if sys.stdout.isatty():
        print(text[:shutil.get_terminal_size().columns - 1], end='\033[K\r', flush=True)
    else:
        print('Running: ' + text, flush=True)


@contextlib.contextmanager
def temporary_root(in_memory: bool) -> Iterator[Path]:
    """A new folder for the lanes. Tests make sockets below it, and a socket's path has at most 107 bytes, so the folder
    is in /tmp wherever the clone and TMPDIR are. `in_memory` requires a mount namespace of this process's own."""
    with tempfile.TemporaryDirectory(prefix='pl.', dir='/tmp', ignore_cleanup_errors=True) as folder:
        os.chmod(folder, 0o755)  # Some tests act as another user.
        mount = ['mount', '-t', 'tmpfs', '-o', 'huge=within_size,mode=755', 'tmpfs', folder]
        try:
            if in_memory:
                subprocess.run(mount, stderr=subprocess.DEVNULL)
            yield Path(folder)
        finally:
            if os.path.ismount(folder):
                subprocess.run(['umount', '--lazy', folder])


def results(suites: list[Suite], root: Path,
            options: argparse.Namespace) -> Generator[tuple[Suite, str, Counts], None, None]:
    """Runs the suites, and yields each when it is over. Meanwhile it shows the progress of those that run."""
    waiting = list(suites)
    running: dict[Job, Suite] = {}
    told_at = time.monotonic()
    try:
        while waiting or running:
            for suite in list(waiting):
                if lane := free_lane(suite, waiting, list(running.values())):
                    waiting.remove(suite)
                    if lines := suite.begin(options.resume):
                        counts = count(suite.name, lines)
                        yield suite, f'{"passed earlier":>20}   {counts}', counts
                    else:
                        running[suite.start(root / lane, options)] = suite
            if running and (sys.stdout.isatty() or time.monotonic() > told_at + QUIET_S):
                show_progress('; '.join(suite.progress(job) for job, suite in running.items()))
                told_at = time.monotonic()
            for job in ended(running, 1 if running else 0):
                suite = running.pop(job)
                yield suite, *suite.finish(job)
    finally:
        for job in running:
            job.stop()


def print_skips(skips: list[tuple[str, str, str]]) -> None:
    """Prints a line for each reason. Only the log names the tests."""
    (LOGS / 'skipped.log').write_text(''.join(f'{reason}: {test}\n' for reason, _, test in sorted(skips)))
    for (reason, remedy), group in itertools.groupby(sorted(skips), key=lambda skip: skip[:2]):
        print(f'Skipped {len(list(group))}: {reason}; {remedy}'.rstrip('; '))


def git_status() -> str:
    return git('status', '--porcelain', *SOURCES)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('suites', nargs='*')
    parser.add_argument('--resume', action='store_true', help='count the recorded passes')
    parser.add_argument('--selected', action='store_true', help='run the meson tests that ci/selection.py has chosen')
    parser.add_argument('--turn', default='', help='leave out the tests of the other turns of ci/turns.py')
    parser.add_argument('--in-memory', action='store_true', help='mount a tmpfs for the temporary files')
    return parser.parse_args()


def main(options: argparse.Namespace) -> int:
    suites = [Suite(row) for row in table('suites.tsv') if row[0] in options.suites]
    start, total, before = time.monotonic(), Counts(), git_status()
    LOGS.mkdir(parents=True, exist_ok=True)
    if options.resume and not sources():
        print('This is not a git checkout, so passes are not recorded and every test runs.')
    print('Running ' + ' '.join(suite.name for suite in suites) + '; the logs are in build/log/', flush=True)
    with temporary_root(options.in_memory) as root, contextlib.closing(results(suites, root, options)) as finished:
        for number, (suite, summary, counts) in enumerate(finished, 1):
            print('\033[K' * sys.stdout.isatty() + f'[{number}/{len(suites)}] {suite.name:14} {summary}',
                  *('    ' + note for note in counts.notes), sep='\n', flush=True)
            total.add(counts)
    print_skips(total.skips)
    if before == '' and git_status() != '':
        total.failed += 1
        print('The tree is not as it was:\n' + git_status())
    # This process was the shell of ./check, so its times include the installation of packages.
    print(f'{time.monotonic() - start:,.0f} s in all, {sum(os.times()[:4]):,.0f} s of CPU time')
    print(total, flush=True)
    return int(total.failed > 0)


if __name__ == '__main__':
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # as it is under nohup
        signal.signal(signal.SIGHUP, lambda *_: sys.exit(1))
    try:
        sys.exit(main(parse_options()))
    except KeyboardInterrupt:
        sys.exit(130)
