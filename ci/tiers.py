"""Says which tier has a meson test, and which build runs it.

A test runs in the tier that ci/tiers.txt gives it. The first two tiers use sanitizers, and the last gcc's build. The
release tier repeats the first tier's sanitized tests in gcc's build. A test's meson suites can say otherwise:

    plain     It runs in gcc's build, and never under a sanitizer.
    sweep     In the check tier, it runs in gcc's build.
    promise   It belongs to no tier, and `ci/meson.py promises` runs it. So do the tests named compat_*.
    ct        It belongs to no tier, and ci/ct.py runs it.
    manual    It reads the manual, so an edit of the manual voids its recorded pass.

Sanitizers triple the cost of starting a process, and the simulator cannot run them. The end-to-end suites therefore
count as `scenario`, which runs in gcc's build, except for the tests in ALWAYS_SANITIZED. So does every test that needs
the `pleiad` command, which saves building the command and its servers twice.
A test that the sanitizers' build does not define also runs in gcc's."""
import functools
from typing import Any

from counts import TIERS, table

LABELS = *TIERS[1:], 'sample', 'always'  # of ci/tiers.txt
END_TO_END = {'e2e', 'story', 'client', 'registry', 'sim', 'siege'}
ALWAYS_SANITIZED = {'client_combine', 'registryd', 'witnessd'}
MesonTest = dict[str, Any]  # as in meson's intro-tests.json


@functools.cache
def labels() -> dict[str, set[str]]:
    """Maps each test that ci/tiers.txt names to its labels."""
    found: dict[str, set[str]] = {}
    for row in table('tiers.txt'):
        label, *names = ' '.join(row).split()
        if label not in LABELS:
            raise SystemExit(f'not ok - ci/tiers.txt: a line begins with "{label}"; use one of {", ".join(LABELS)}')
        for name in names:
            found.setdefault(name, set()).add(label)
            if len(found[name].intersection(TIERS)) > 1:
                raise SystemExit(f'not ok - ci/tiers.txt: {name} is in two tiers; keep it in one')
    return found


def unknown_tests(tests: list[MesonTest]) -> list[str]:
    return sorted(labels().keys() - {test['name'] for test in tests})


def suites(test: MesonTest) -> set[str]:
    """Returns the test's meson suites, those that follow from them, and its labels."""
    names = {suite.split(':')[-1] for suite in test['suite']} | labels().get(test['name'], set())
    if test['name'].startswith('compat_'):
        names.add('promise')
    is_end_to_end = names & END_TO_END and test['name'] not in ALWAYS_SANITIZED
    if is_end_to_end or any(target.endswith('@@pleiad@exe') for target in test['depends']):
        names.add('scenario')
    return names


def tier_of(test: MesonTest) -> str | None:
    if suites(test) & {'promise', 'ct'}:
        return None
    return next((tier for tier in TIERS if tier in suites(test)), 'check')


def is_sanitized(test: MesonTest) -> bool:
    if tier_of(test) == 'check':
        return not suites(test) & {'plain', 'scenario', 'sweep'}
    return tier_of(test) == 'long' and not suites(test) & {'plain', 'scenario'}
