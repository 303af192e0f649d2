#!/usr/bin/python3
"""Tables: ci/subjects.tsv covers every file and meson test, and neither it nor ci/costs.tsv has a stale entry."""
import sys

from rule import ROOT, Tap

sys.path.insert(0, ROOT + '/ci')
from changes import tree_files  # noqa: E402
from counts import table  # noqa: E402
from meson import introspect  # noqa: E402
from subjects import Subject, is_named, path_pattern, subjects, without_subject  # noqa: E402
from tiers import MesonTest, labels, tier_of  # noqa: E402
from turns import costs  # noqa: E402


def stale_words(subject: Subject, files: set[str], tests: list[MesonTest]) -> list[str]:
    suites = {row[0] for row in table('suites.tsv')}
    stale = [f'the path {path} matches no file' for path in subject.paths
             if files and not any(map(path_pattern([path.removeprefix(':!')]).match, files))]
    stale += [f'{word} matches no test' for word in subject.tests if not any(is_named(test, word) for test in tests)]
    stale += [f'there is no suite {name}' for name in subject.suites if name not in suites]
    if subject.is_one_suite and any(path.endswith('/.') for path in subject.paths):
        stale.append('git does not understand FOLDER/.')
    if not subject.suites and not subject.all_tests(tests):
        stale.append('it runs nothing')
    return [f'ci/subjects.tsv: {subject.name}: {what}' for what in stale]


def main() -> None:
    tap, known, files, tests = Tap(), subjects(), tree_files(), introspect('gcc', 'tests')
    # Outside a git checkout there is no list of files, and ./check --changed cannot run.
    tap.check('every file has a subject',
              [f'{name}: add it or its folder to ci/subjects.tsv' for name in sorted(without_subject(files, known))])
    placed = {name for each in known for name in (each.own_tests if each.is_general() else each.all_tests)(tests)}
    tap.check('every test has a subject', [f'{test["name"]}: add it or its folder to ci/subjects.tsv'
                                           for test in tests if test['name'] not in placed])
    tap.check('no subject is stale', [line for subject in known for line in stale_words(subject, files, tests)])
    long_tier = {test['name'] for test in tests if tier_of(test) == 'long'}
    planned = costs().keys() | {name for name, own in labels().items() if 'always' in own}
    tap.check('only tests of the long tier have a cost or the label "always"',
              [f'{name}: remove it from ci/costs.tsv, or from the line "always" of ci/tiers.txt'
               for name in sorted(planned - long_tier)])
    tap.end()


if __name__ == '__main__':
    main()
