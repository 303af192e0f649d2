"""Counts the results in a suite's TAP output, and decides which skipped tests are acceptable."""
import os
import re
import shutil
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
TIERS = 'check', 'long', 'release'
PARALLEL = 'parallel'  # in ci/suites.tsv, the second lane of the first tier
PROGRESS = 'Building: '  # begins the lines in which a build counts its steps
NOTE = '# Note: '  # begins the lines of a suite that ./check shows even after a pass


def table(name: str) -> list[list[str]]:
    lines = (ROOT / 'ci' / name).read_text().splitlines()
    return [line.split('\t') for line in lines if line.strip() and line[0] != '#']


def environment() -> dict[str, str]:
    """Returns the environment of every suite, which has none of the caller's other settings."""
    passed_on = 'CHECK_FULL', 'CHECK_SLOW', 'CI', 'PL_SHARED', 'TERM'
    folders = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin']
    gramine = shutil.which('gramine-direct')  # Debian has no package of it, so it may be anywhere
    if gramine and os.path.dirname(gramine) not in folders:
        folders.append(os.path.dirname(gramine))
    return {'PATH': ':'.join(folders), 'LC_ALL': 'C.UTF-8', 'TZ': 'UTC',
            'PYTHONDONTWRITEBYTECODE': '1', 'NODE_DISABLE_COMPILE_CACHE': '1',
            'GIT_CONFIG_COUNT': '1', 'GIT_CONFIG_KEY_0': 'safe.directory', 'GIT_CONFIG_VALUE_0': '*',
            **{name: os.environ[name] for name in passed_on if name in os.environ}}


def skip_remedy(suite: str, reason: str) -> str | None:
    """Returns what makes a skipped test run, or None unless ci/skips.txt has the reason and its condition holds."""
    for pattern, condition, *remedy in table('skips.txt'):
        if re.search(pattern, reason) and subprocess.run(['bash', '-c', condition], cwd=ROOT,
                                                         env={**environment(), 'SUITE': suite}).returncode == 0:
            return ''.join(remedy)
    return None


class Counts:
    def __init__(self) -> None:
        self.passed = self.failed = 0
        self.notes: list[str] = []
        self.skips: list[tuple[str, str, str]] = []  # reason, remedy and test

    def fail(self, note: str) -> None:
        self.failed += 1
        self.notes.append(note)

    def add(self, other: 'Counts') -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.skips += other.skips

    def is_pass(self) -> bool:
        return bool(self.passed or self.skips) and not self.failed

    def __str__(self) -> str:
        return f'{self.passed} passed, {self.failed} failed, {len(self.skips)} skipped'


def without_progress(lines: list[str]) -> list[str]:
    return [line for line in lines if not line.startswith(PROGRESS)]


def count(suite: str, lines: list[str]) -> Counts:
    """Counts TAP, and keeps the diagnostics that precede and follow a failure."""
    counts, failed = Counts(), False
    context: list[str] = []
    for line in without_progress(lines) + ['']:
        result = re.match(r'(not )?ok\b(?:[\s\d-]*(.*?)\s*# SKIP\s*(.*))?', line)
        if failed and not line.startswith('#'):
            counts.notes += context[:30]
            context, failed = [], False
        if result and result[1]:
            counts.notes += context[-30:]
            failed = True
            counts.fail(line)
        elif result and result[3] is not None:
            if (remedy := skip_remedy(suite, result[3])) is not None:
                counts.skips.append((result[3], remedy, result[2]))
            else:
                counts.fail(f'{line} (not in ci/skips.txt, or its condition does not hold)')
        elif result:
            counts.passed += 1
        context = [] if result else context + [line]
    return counts
