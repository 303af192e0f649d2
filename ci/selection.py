#!/usr/bin/python3
"""Chooses the tests and suites of ./check --changed, says why, and writes them to build/selection.

usage: selection.py [REVISION]

A changed file selects its subjects of ci/subjects.tsv. It also selects each test and suite whose scripts refer to it,
so that the table need not list what one folder of tests/ takes from elsewhere. A file without a subject selects every
subject that runs all tests."""
import json
import re
import sys
from collections import defaultdict
from dataclasses import asdict

from changes import changed_since, commit_of, git, tree_files
from counts import table
from meson import introspect, tests_of_command
from passes import SELECTION, digest, is_manual, sources
from references import References
from subjects import Subject, files_of, subjects, without_subject
from tiers import MesonTest


def base_of(revision: str | None) -> tuple[str, str]:
    """Returns the commit at which the change begins, and its description."""
    head = commit_of('HEAD')
    if not head:
        sys.exit('./check: --changed needs a git checkout with a commit; run ./check --long instead')
    if revision is None and not commit_of('@{upstream}'):
        return head, 'HEAD, since this branch has no upstream'
    revision = revision or git('rev-parse', '--abbrev-ref', '@{upstream}').strip()
    base = git('merge-base', commit_of(revision) or '', head).strip()
    if not base:
        sys.exit(f'./check: {revision} is no revision that shares a commit with HEAD')
    return base, f'the merge base with {revision}'


def some(names: set[str]) -> str:
    return ', '.join(sorted(names)[:3]) + (f' and {len(names) - 3} more' if len(names) > 3 else '')


class Selection:
    def __init__(self, changed: set[str], tests: list[MesonTest]) -> None:
        self.changed, self.defined, self.files, self.subjects = changed, tests, tree_files(), subjects()
        self.references = References((name for name in self.files if name.startswith('tests/')), self.files | changed)
        self.tests: set[str] = set()
        self.suites: set[str] = set()
        readers = self.references.readers_of(changed)
        reasons = self.reasons_of_subjects(readers)
        for subject in self.subjects:
            if reasons[subject.name]:
                print(f'  subject {subject.name}: {some(reasons[subject.name])}')
                self.tests |= subject.all_tests(tests)
                self.suites.update(subject.suites)
        self.add_readers({**readers, **{name: name for name in changed}})

    def reasons_of_subjects(self, readers: dict[str, str]) -> dict[str, set[str]]:
        """Maps each subject to the changes that select it. It is unknown which tests are built from a C source, so a
        source that includes a changed file selects its own subject too."""
        reasons = defaultdict(set)
        built = {reader: name for reader, name in readers.items() if reader.endswith('.c')}
        for reader, named in self.references.named_by.items():
            if reader.endswith('meson.build'):
                built.update((reader, name) for name in sorted(named & self.changed) if not is_manual(name))
        unknown = without_subject(self.changed & self.files, self.subjects)
        for subject in self.subjects:
            found = set(filter(subject.has_path, self.changed))
            if subject.is_general():
                found |= {f'{name} (which has no subject, so all tests run; add it to ci/subjects.tsv)'
                          for name in unknown}
            elif not found and not subject.is_one_suite:
                found = {f'{name} (through {reader})' for reader, name in built.items() if subject.has_path(reader)}
            reasons[subject.name] = found
        return reasons

    def add_readers(self, reached: dict[str, str]) -> None:
        """Adds the tests and suites whose commands name one of these files."""
        commands = [('test', test['name'], files_of(test), self.tests) for test in self.defined]
        commands += [('suite', row[0], re.findall(r'tests/[\w./-]+', row[4]), self.suites)
                     for row in table('suites.tsv')]
        added: dict[tuple[str, str], set[str]] = defaultdict(set)
        for kind, name, paths, chosen in commands:
            if name not in chosen and (causes := [reached[path] for path in paths if path in reached]):
                chosen.add(name)
                added[kind, min(causes)].add(name)
        for (kind, cause), names in sorted(added.items()):
            print(f'  {kind}s that read {cause}: {some(names)}')

    def scopes(self) -> dict[str, str]:
        """Maps each chosen test to a digest of its command and of all files whose change would choose it."""
        def subject_digest(subject: Subject) -> str:
            return digest(filter(subject.has_path, self.files))

        of_subjects = [(subject.all_tests(self.defined), subject_digest(subject)) for subject in self.subjects]
        unknown = digest(without_subject(self.files, self.subjects))
        return {test['name']: digest(self.references.reached_from(self.files.intersection(files_of(test))), unknown,
                                     [value for names, value in of_subjects if test['name'] in names],
                                     test['cmd'], test['env'])
                for test in self.defined if test['name'] in self.tests}

    def all_suites(self) -> list[str]:
        """Returns the chosen suites, and those that run the chosen tests."""
        return [row[0] for row in table('suites.tsv')
                if row[0] in self.suites or self.tests and self.tests & tests_of_command(row[4])]


def main(revision: str | None) -> None:
    base, description = base_of(revision)
    tree, changed = sources(), changed_since(base)
    print(f'Changed files since {base[:9]}, which is {description}: {len(changed)}', flush=True)
    selection = Selection(changed, introspect('gcc', 'tests') if changed else [])
    suites = selection.all_suites()
    SELECTION.mkdir(parents=True, exist_ok=True)
    (SELECTION / 'suites').write_text(''.join(suite + '\n' for suite in suites))
    (SELECTION / 'tests.json').write_text(json.dumps({'tree': tree and asdict(tree), 'scopes': selection.scopes()},
                                                     indent=1))
    if suites:
        print(f'Chosen: {len(selection.tests)} meson tests, listed in build/selection, and the suites', *suites)
    else:
        print('No test depends on that. To include earlier commits, name a revision, as in ./check --changed HEAD~1.')


if __name__ == '__main__':
    main(sys.argv[1] if sys.argv[1:] else None)
