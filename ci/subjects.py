"""The subjects of ci/subjects.tsv, whose first lines describe its columns."""
import fnmatch
import os
import re
from collections.abc import Iterable
from dataclasses import dataclass

from counts import ROOT, table
from tiers import MesonTest, suites

SIMULATOR = 'tests/simulation/scenario'  # starts a test, and says nothing about its subject


def path_pattern(paths: Iterable[str]) -> re.Pattern[str]:
    """Returns a pattern whose match() accepts the files that these paths of the table cover."""
    choices = [re.escape(path[:-1]) + r'[^/]+\Z' if path.endswith('/.') else
               fnmatch.translate(path) + '|' + re.escape(path + '/') for path in paths]
    return re.compile('|'.join(choices) or '(?!)')


def files_of(test: MesonTest) -> list[str]:
    """Returns the paths in a test's command and environment, relative to the tree. A built file is given as if it were
    in the source folder that defines it."""
    words = [*test['cmd'], *test['env'].values()]
    paths = [os.path.relpath(word, ROOT) for word in words if word.startswith(f'{ROOT}/')]
    return [re.sub(r'^build/[^/]+/', '', path) for path in paths]


def home_of(test: MesonTest) -> str:
    """Returns the test's own script or program."""
    return next((path for path in files_of(test) if path.startswith('tests/') and path != SIMULATOR), '')


def is_named(test: MesonTest, word: str) -> bool:
    return word[1:] in suites(test) if word[0] == '+' else fnmatch.fnmatchcase(test['name'], word)


@dataclass
class Subject:
    name: str
    paths: list[str]
    tests: list[str]
    suites: list[str]
    is_one_suite: bool  # the row has only two columns

    def __post_init__(self) -> None:
        self.included = path_pattern(path for path in self.paths if not path.startswith(':!'))
        self.excluded = path_pattern(path[2:] for path in self.paths if path.startswith(':!'))

    def has_path(self, name: str) -> bool:
        return bool(self.included.match(name)) and not self.excluded.match(name)

    def is_general(self) -> bool:
        return '*' in self.tests

    def own_tests(self, tests: list[MesonTest]) -> set[str]:
        """Returns the names of the tests that are in the subject's folders."""
        return set() if self.is_one_suite else {test['name'] for test in tests if self.has_path(home_of(test))}

    def all_tests(self, tests: list[MesonTest]) -> set[str]:
        return self.own_tests(tests) | {test['name'] for test in tests for word in self.tests if is_named(test, word)}


def subjects() -> list[Subject]:
    found = []
    for name, *columns in table('subjects.tsv'):
        words = [[] if column == '-' else column.split() for column in columns]
        if len(words) == 3:
            found.append(Subject(name, words[0], words[1], words[2], is_one_suite=False))
        elif len(words) != 1:
            raise SystemExit(f'not ok - ci/subjects.tsv: the row {name} must have two or four columns')
        elif name != 'RELEASE':
            found.append(Subject(name, words[0], [], [name], is_one_suite=True))
    return found


def without_subject(names: Iterable[str], known: list[Subject]) -> set[str]:
    """A row of two columns does not count, since it runs only one suite."""
    return {name for name in names if not any(each.has_path(name) for each in known if not each.is_one_suite)}
