#!/usr/bin/python3
"""Linters: clang-tidy, flake8, eslint, tsc and, outside tests/, mypy --strict, on all that unlinted.txt omits.

The bindings also pass gofmt, go vet, rustfmt and clippy.
With --quick, as in .ci/run, clang-tidy runs without clang's analyzer, on the files that tidy_scope.py chooses. With
--record, only that runs, and a pass is recorded. With --deep, as in the suite lint-long, only clang-tidy runs, with the
analyzer and on every file.
"""
import json
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tidy_scope
from bindings import Toolchains
from rule import Tap, files

BUILD = Path('build/gcc').absolute()
# For headers, and for sources that only another configuration compiles.
DEFAULT_FLAGS = ['-I.', '-Icore', '-Iinclude', '-Itests', '-D_GNU_SOURCE', '-DPL_VERSION=""', '-DPL_SOURCE_ROOT=""']
# Starting clang-tidy costs as much as checking a header, so a quick run gives each process several files.
QUICK_FILES = 12
QUICK_OPTIONS = ['--checks=-clang-analyzer-*']


def run(command: list[str]) -> list[str]:
    """Returns the output of a command that fails, and nothing for one that succeeds."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors='replace')
    if done.returncode == 0:
        return []
    return done.stdout.splitlines() or [f'{command[0]} exited with status {done.returncode}']


def concise(lines: list[str]) -> list[str]:
    """Leaves out the source excerpts and macro expansions that clang-tidy prints around its diagnostics."""
    diagnostics = [line.removeprefix(os.getcwd() + '/') for line in lines
                   if re.match(r'/.*:\d+:\d+: (error|note): (?!expanded from macro)', line)]
    return diagnostics or lines


def compile_flags() -> dict[str, list[str]]:
    """Maps each source file to the include folders and macros that the gcc build gives it."""
    database = BUILD / 'compile_commands.json'
    if not database.exists():
        if failure := run(['/usr/bin/python3', 'ci/meson.py', 'build', 'gcc', 'build.ninja']):
            sys.exit('\n'.join(failure))
    flags: dict[str, list[str]] = {}
    for entry in json.loads(database.read_text()):
        words = shlex.split(entry['command'].replace(' -isystem ', ' -isystem'))
        flags.setdefault(os.path.relpath(BUILD / entry['file']), [
            f'-I{BUILD / word[2:]}' if word.startswith('-I') else word
            for word in words if word.startswith(('-I', '-D', '-isystem'))])
    return flags


def included(sources: list[str]) -> set[str]:
    """Returns the project's headers that these sources name."""
    found = set()
    for source in sources:
        for name in re.findall(r'^#include ["<](.*?)[">]', Path(source).read_text(), re.M):
            paths = (os.path.join(folder, name) for folder in (os.path.dirname(source), '', 'core', 'include', 'tests'))
            found.add(next(filter(os.path.exists, paths), ''))
    return found


def clang_tidy(names: list[str], quick: bool) -> list[list[str]]:
    flags = compile_flags()
    # A header may need the include folders of any library.
    libraries = sorted({flag for own in flags.values() for flag in own if flag.startswith('-I/usr/')})
    groups: dict[tuple[str, ...], list[str]] = {}
    # A quick run checks a header as part of the sources that include it, instead of parsing it once more.
    covered = included([name for name in names if name.endswith('.c')]) if quick else set()
    headers = sorted(name for name in names if name.endswith('.h') and name in covered)
    for name in sorted(set(names) - set(headers)):
        groups.setdefault(tuple(flags.get(name, DEFAULT_FLAGS + libraries)), []).append(name)
    size, options = (QUICK_FILES, QUICK_OPTIONS) if quick else (1, [])
    if headers:
        options = [*options, f'--header-filter=(^|/)({"|".join(headers)})$']
    return [['clang-tidy-19', '--quiet', *options, *group[at:at + size],
             '--', '-xc', '-std=gnu23', '-w', '-fno-caret-diagnostics', *own]
            for own, group in groups.items() for at in range(0, len(group), size)]


def is_python(name: str) -> bool:
    with open(name, 'rb') as file:
        first = file.readline(100)
    return name.endswith('.py') or first.startswith(b'#!') and b'python' in first


def mypy(names: list[str]) -> list[list[str]]:
    """One command for each folder, since scripts in different folders may share a module name."""
    return [['/usr/bin/python3', '-m', 'mypy', '--config-file=mypy.ini', '--strict', '--scripts-are-modules',
             *(name for name in names if os.path.dirname(name) == folder)]
            for folder in sorted({os.path.dirname(name) for name in names})]


def web(names: list[str]) -> dict[str, list[list[str]]]:
    """The console's modules import each other, so they are checked together."""
    console = 'integrations/console'
    wanted = any(name.startswith(console + '/') and name.endswith(('.js', '.ts', '.json')) for name in names)
    # Only Debian's own build of Node.js looks in this folder by itself.
    eslint = ['env', 'NODE_PATH=/usr/share/nodejs', 'DISABLE_V8_COMPILE_CACHE=1',
              '/usr/bin/eslint', '--format=unix', console + '/web']
    return {'eslint': [eslint] if wanted else [], 'tsc': [['/usr/bin/tsc', '--project', console]] if wanted else []}


def bindings(names: list[str]) -> dict[str, list[list[str]]]:
    """Each binding is checked as a whole. go vet and clippy check types too, and need no built library."""
    go, rust, python = ([name for name in names if name.startswith('sdk/') and name.endswith(suffix)]
                        for suffix in ('.go', '.rs', '.py'))
    tools = Toolchains(BUILD)
    quickly = ['-toolexec', os.path.abspath('ci/rules/go_tool.sh')] if '--quick' in sys.argv else []
    gofmt = ['sh', '-c', '! /usr/bin/gofmt -d "$@" 2>&1 | grep .', 'gofmt', *go]
    return {
        'gofmt and go vet': [gofmt, tools.go('vet', *quickly, './...')] if go else [],
        'rustfmt and clippy': [['/usr/bin/rustfmt', '--check', '--edition=2021', *rust],
                               tools.cargo('clippy', '--all-targets', '--', '--deny=warnings')] if rust else [],
        'mypy --strict on the binding': mypy(['sdk/python']) if python else [],
    }


def other_linters(names: list[str]) -> dict[str, list[list[str]]]:
    python = [name for name in names if is_python(name)]
    return {
        'flake8': [['/usr/bin/python3', '-m', 'flake8', '--jobs=1', *python]] if python else [],
        'mypy --strict': mypy([name for name in python if not name.startswith(('tests/', 'sdk/'))]),
        **bindings(names),
        **web(names),
    }


def main() -> None:
    commit = tidy_scope.clean_head() if '--record' in sys.argv else None
    unlinted = set(Path(tidy_scope.UNLINTED).read_text().splitlines())
    names = [name for name in files() if name not in unlinted]
    c = [name for name in names if name.endswith(('.c', '.h'))]
    quick = bool(commit) or '--quick' in sys.argv
    linters = {'clang-tidy': clang_tidy(tidy_scope.due(c) if quick else c, quick)}
    if not commit and '--deep' not in sys.argv:
        linters.update(other_linters(names))
    os.environ['GLIBC_TUNABLES'] = 'glibc.malloc.hugetlb=1'  # saves clang-tidy a fifth of its time, in page faults
    tap = Tap()
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for linter, commands in linters.items():
            # The runs of mypy share a cache, so they go one after another.
            results = map(run, commands) if linter.startswith('mypy') else pool.map(run, commands)
            tap.check(linter, [line for lines in results for line in concise(lines)])
            sys.stdout.flush()
    if commit and not tap.failed:
        tidy_scope.record(commit)
    tap.end()


if __name__ == '__main__':
    main()
