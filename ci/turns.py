#!/usr/bin/python3
"""Divides the expensive scenarios of the long tier into turns, of which .ci/run runs one.

    ci/turns.py                   the tests and the processor time of each turn
    ci/turns.py --choose [TURN]   checks and prints this turn, or else prints the turn of HEAD
    ci/turns.py --update [LOG...] copies the times in these logs, or in build/log/gcc-long.log, to ci/costs.tsv

Every turn has the tests of each guarantee, those that ci/tiers.txt labels `always`, and those that ci/costs.tsv lacks.
It also has the cheapest other tests, until these and the first two kinds make up ALWAYS_SHARE of all costs. The
remaining tests take turns."""
import math
import re
import sys
from pathlib import Path

sys.dont_write_bytecode = True
from changes import commit_of  # noqa: E402
from counts import ROOT, table  # noqa: E402
from tiers import labels  # noqa: E402

# These two values set the time of .ci/run, which has ALWAYS_SHARE + (1 - ALWAYS_SHARE) / TURNS of all costs.
TURNS = 10
ALWAYS_SHARE = 0.24


def evidence() -> dict[str, list[str]]:
    """Maps each guarantee in the table of SOUNDNESS.md to the names of its tests."""
    page = (ROOT / 'docs/review/SOUNDNESS.md').read_text()
    rows = re.search(r'^## The evidence for each guarantee\n[^|]*((?:\|.*\n)+)', page, re.M)
    if not rows:
        raise SystemExit('not ok - docs/review/SOUNDNESS.md lacks the table "The evidence for each guarantee"')
    cells = (line.strip('| ').split(' | ') for line in rows[1].splitlines()[2:])
    return {row[0]: re.findall(r'\[(\w+)\]\(', row[-1]) for row in cells}


def costs() -> dict[str, float]:
    return {row[0]: float(row[1]) for row in table('costs.tsv')}


def expensive(seconds: dict[str, float]) -> list[str]:
    """Returns the tests that take turns, the most expensive first."""
    guarantees = {name for names in evidence().values() for name in names}
    free = [name for name in seconds if name not in guarantees and 'always' not in labels().get(name, ())]
    excess = (1 - ALWAYS_SHARE) * math.fsum(seconds.values())
    found = []
    for name in sorted(free, key=lambda name: (-seconds[name], name)):
        if excess > 0:
            found.append(name)
            excess -= seconds[name]
    return found


def turns() -> list[list[str]]:
    """Returns the tests of each turn. The most expensive test that is left always goes to the cheapest turn."""
    seconds = costs()
    dealt: list[list[str]] = [[] for _ in range(TURNS)]
    for name in expensive(seconds):
        min(dealt, key=lambda turn: math.fsum(seconds[each] for each in turn)).append(name)
    return dealt


def left_out(turn: int) -> set[str]:
    """Returns the tests of the other turns. The first turn has the number 1."""
    return {name for number, names in enumerate(turns(), 1) if number != turn for name in names}


def choose(words: list[str]) -> int:
    """A commit's id is the same in every clone, whereas its number in the history depends on the clone's depth."""
    if not words:
        return int(commit_of('HEAD') or '0', 16) % TURNS + 1
    if len(words) > 1 or words[0] not in map(str, range(1, TURNS + 1)):
        sys.exit(f'There is no turn "{" ".join(words)}"; give a number from 1 to {TURNS}.')
    return int(words[0])


def update(logs: list[Path]) -> None:
    """Keeps the cost of a test that the logs lack, and drops a test that has left the long tier."""
    file = ROOT / 'ci/costs.tsv'
    rows = {row[0]: row for row in table('costs.tsv')}
    for log in logs:
        times = re.findall(r'^Time of (\S+): .*, ([\d.]+) s of CPU time$', log.read_text(errors='replace'), re.M)
        rows.update((name, [name, seconds]) for name, seconds in times)
    lines = [line for line in file.read_text().splitlines() if line.startswith('#')]
    lines += ['\t'.join(row) for name, row in sorted(rows.items()) if 'long' in labels().get(name, ())]
    file.write_text('\n'.join(lines) + '\n')


def describe() -> None:
    seconds, dealt = costs(), turns()
    always = seconds.keys() - {name for names in dealt for name in names}
    print(f'Every turn: {len(always)} measured tests, {sum(seconds[name] for name in always):.0f} s')
    for number, names in enumerate(dealt, 1):
        print(f'Turn {number}: {len(names)} more, {sum(seconds[name] for name in names):.0f} s:', *sorted(names))


if __name__ == '__main__':
    match sys.argv[1:]:
        case []:
            describe()
        case ['--choose', *given]:
            print(choose(given))
        case ['--update', *given]:
            update([Path(name) for name in given] or [ROOT / 'build/log/gcc-long.log'])
        case _:
            sys.exit(__doc__)
