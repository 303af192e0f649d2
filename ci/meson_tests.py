"""Runs the tests that meson defines, prints their results as TAP, and records each pass as soon as it is known.

`meson test` cannot do this, because it gives all tests one environment. Here each has a temporary folder and a file for
sanitizer reports of its own, so that a report or a leftover process fails the test that caused it.

./check sets CHECK_RECORD to the suite's name if passes are to be recorded, and CHECK_RESUME if earlier ones count.
It sets CHECK_SELECTED for --changed, and CHECK_TURN for --turn. No test inherits these variables."""
import itertools
import math
import os
import re
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from passes import Record, Sources, confirm, selected_scopes
from supervisor import SLOW, Command, Job, Outcome, ended, lines_of

SKIP_STATUS = 77
RUNNER_VARIABLES = 'CHECK_RECORD', 'CHECK_RESUME', 'CHECK_SELECTED', 'CHECK_TURN'
CONFIRM_EVERY_S = 15  # looking for edited sources takes longer than many tests


@dataclass
class Test:
    name: str
    words: list[str]
    folder: Path
    env: dict[str, str]
    timeout_s: float  # zero or less for no limit
    speaks_tap: bool
    runs_alone: bool
    reads_manual: bool
    programs: list[str]  # the built files that it needs
    reports: Path  # sanitizers append a dot and their process id to this name

    def sanitizer_reports(self) -> list[Path]:
        return list(self.reports.parent.glob(self.reports.name + '.[0-9]*'))


def failures(test: Test, outcome: Outcome, output: list[str]) -> list[str]:
    """Returns the reasons for which the test has failed, other than a `not ok` of its own."""
    found = list(outcome.problems)
    results = [line for line in output if re.match(r'(not )?ok\b', line)]
    if not any(line.startswith('not') for line in results):
        if outcome.status and (test.speaks_tap or outcome.status != SKIP_STATUS):
            found.append(f'status {outcome.status}')
        if test.speaks_tap:
            plans = [int(plan[1]) for line in output if (plan := re.match(r'1\.\.(\d+)', line))]
            found += [f'planned {plan} results, and gave {len(results)}' for plan in plans if plan != len(results)]
            found += [line for line in output if line.startswith('Bail out!')]
    return found


def tap(test: Test, outcome: Outcome, output: list[str], errors: list[str]) -> list[str]:
    """Returns the test's own results under its name, or one result for the whole program."""
    lines = [re.sub(r'^((?:not )?ok) *\d* *-? *', rf'\1 - {test.name}: ', line)
             for line in output if re.match(r'(not )?ok\b|#', line)]
    if any(line.startswith('not ok') for line in lines):
        lines += ['# ' + line for line in errors[-40:]]
    if reasons := failures(test, outcome, output):
        lines += ['# ' + line for line in (output + errors)[-40:]] + [f'not ok - {test.name}: ' + '; '.join(reasons)]
    for report in test.sanitizer_reports()[:5]:
        lines += ['# ' + line for line in lines_of(report)[:30]] + [f'not ok - {test.name}: a sanitizer wrote {report}']
    if all(line.startswith('#') for line in lines):
        reason = re.search(r'^1\.\.0 # SKIP (.*)', '\n'.join(output), re.M)
        skip = f' # SKIP {reason[1] if reason else "by meson"}'
        lines.append(f'ok - {test.name}' + (skip if test.speaks_tap or outcome.status == SKIP_STATUS else ''))
    return lines


def new_temporary_folder() -> Path:
    """Its name is short, because tests make sockets below it."""
    for number in itertools.count():
        folder = Path(tempfile.gettempdir(), str(number))
        try:
            folder.mkdir()
            break
        except FileExistsError:
            continue
    return folder


def start(test: Test, logs: Path) -> Job:
    for report in test.sanitizer_reports():
        report.unlink()
    env = {name: value for name, value in os.environ.items() if name not in RUNNER_VARIABLES}
    limit_s = 4 * SLOW * test.timeout_s if test.timeout_s > 0 else math.inf  # it only has to catch a hang
    return Job(Command(test.words, test.folder, {**env, **test.env}, new_temporary_folder(), limit_s,
                       logs / f'{test.name}.out', logs / f'{test.name}.err'))


def not_passed(tests: list[Test], records: dict[str, Record]) -> list[Test]:
    """Prints the results of the tests that have passed earlier, and returns the others."""
    left = []
    for test in tests:
        if lines := records[test.name].earlier_pass():
            print(*lines, sep='\n')
        else:
            left.append(test)
    if len(left) < len(tests):
        print(f'Passed earlier: {len(tests) - len(left)} of {len(tests)} tests')
    return left


def has_room(test: Test, running: list[Test]) -> bool:
    """Tests also wait, so two more run than there are processors."""
    if any(each.runs_alone for each in (test, *running)):
        return not running
    return len(running) < len(os.sched_getaffinity(0)) + 2


def run_all(config: str, tests: list[Test], logs: Path, tree: Sources | None) -> bool:
    """Returns whether all have passed. `tree` describes the sources from which the programs were built."""
    suite = os.environ.get('CHECK_RECORD')
    scopes = selected_scopes(tree) if os.environ.get('CHECK_SELECTED') else {}
    records = {test.name: Record(suite, f'{config}.{test.name}', tree, test.reads_manual, test.programs,
                                 scopes.get(test.name, ''))
               for test in tests} if suite else {}
    waiting = not_passed(tests, records) if suite and os.environ.get('CHECK_RESUME') else list(tests)
    running: dict[Job, Test] = {}
    unconfirmed: list[Record] = []
    all_passed, confirmed_at = True, time.monotonic()
    logs.mkdir(parents=True, exist_ok=True)
    try:
        while waiting or running:
            while waiting and has_room(waiting[0], list(running.values())):
                test = waiting.pop(0)
                if suite:
                    records[test.name].forget()
                running[start(test, logs)] = test
            for job in ended(running):
                outcome, test = job.outcome(), running.pop(job)
                lines = tap(test, outcome, lines_of(job.command.output), lines_of(job.command.errors))
                all_passed &= not any(line.startswith('not ok') for line in lines)
                if suite:
                    records[test.name].keep(lines)
                    unconfirmed.append(records[test.name])
                print(*lines, f'Time of {test.name}: {outcome.seconds:.1f} s, '
                      f'{outcome.processor_seconds:.1f} s of CPU time', sep='\n', flush=True)
            if unconfirmed and (not (waiting or running) or time.monotonic() > confirmed_at + CONFIRM_EVERY_S):
                confirm(unconfirmed)
                unconfirmed, confirmed_at = [], time.monotonic()
    finally:
        for job in running:
            job.stop()
    return all_passed
