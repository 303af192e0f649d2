"""Says which C files continuous integration must give to clang-tidy.

tidied.txt names a commit in which every file has passed, and only `ci/lint --record` writes it. The comparison is with
that commit's files, so it does not matter how many commits have followed, or which of them CI has seen."""
import os
import sys
from pathlib import Path

from rule import ROOT

sys.path.append(ROOT + '/ci')
from changes import changed_since, commit_of, differing, git, tree_files  # noqa: E402
from counts import NOTE, table  # noqa: E402
from references import C_SOURCES, References  # noqa: E402

RECORD = Path('ci/rules/tidied.txt')
UNLINTED = 'ci/rules/unlinted.txt'
CONFIGURATION = 'ci/rules/linters.py', 'ci/rules/tidy_scope.py', '.clang-tidy'  # the last may be in any folder


def affected(base: str) -> set[str]:
    """Returns the files whose text, includes or macros may differ from the base, or that were not linted there."""
    changed, files = changed_since(base), tree_files()
    sources = {name for name in files if name.endswith(C_SOURCES)}
    includers = References(sources, files | changed).readers_of(changed)
    folders = tuple(name.removesuffix('meson.build') for name in differing(base, "-G'-[DIU]")
                    if os.path.basename(name) == 'meson.build')
    return {*changed, *includers, *(name for name in sources if name.startswith(folders)),
            *git('show', f'{base}:{UNLINTED}').splitlines()}


def due(names: list[str]) -> list[str]:
    """Returns those of the linted files that have to be checked, and prints the reason."""
    recorded = [row[0] for row in table('rules/tidied.txt')]
    base = commit_of(recorded[0]) if recorded else None
    if not base:
        chosen, why = names, f'this clone lacks the commit of {RECORD}'
    elif any(name.endswith(CONFIGURATION) for name in changed_since(base)):
        chosen, why = names, f'its configuration has changed since {base[:9]}'
    else:
        chosen, why = sorted(affected(base).intersection(names)), f'the others are as in {base[:9]}'
    advice = '; ci/lint --record makes later runs shorter' if 4 * len(chosen) > len(names) else ''
    print(f'{NOTE}clang-tidy checks {len(chosen)} of {len(names)} files, because {why}{advice}.', flush=True)
    return chosen


def clean_head() -> str:
    """Returns the commit that the working tree equals, or exits."""
    head = commit_of('HEAD')
    if not head or changed_since(head) - {str(RECORD)}:
        sys.exit('ci/lint: --record names a commit, so commit your changes first')
    return head


def record(commit: str) -> None:
    """Call this once the due files have passed. `commit` is what clean_head() returned before they were checked."""
    if clean_head() != commit:
        sys.exit('ci/lint: HEAD has changed during the check, so run it again')
    RECORD.write_text(f'# In this commit, every file has passed clang-tidy. ci/lint --record writes it.\n{commit}\n')
    print(f'# {RECORD} now names {commit[:9]}; commit that file.')
