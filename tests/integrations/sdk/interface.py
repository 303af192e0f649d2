#!/usr/bin/python3
"""The installed headers, both shared libraries and libpleiad(3) have the same functions, which are all that the
guides, the bindings and the examples use.

    interface.py BUILD
"""
import re
import sys
from pathlib import Path

from harness.reference import ok, play, run

ROOT = Path(__file__).resolve().parents[3]
BUILD = Path(sys.argv[1]).resolve()
MOST_FUNCTIONS = 60
GUIDES = 'README.md', 'docs/TUTORIAL.md', 'docs/HARDWARE.md', 'docs/guides/*.md', 'sdk/*/README.md'
BINDINGS = 'sdk/go/**/*.go', 'sdk/rust/src/*.rs', 'sdk/python/**/*.py'
NAME = re.compile(r'\bpl_\w+')


def files(*patterns):
    return sorted(file for pattern in patterns for file in ROOT.glob(pattern))


def text(*patterns):
    return ''.join(file.read_text() for file in files(*patterns))


def compile_c11(*arguments):
    return run('gcc', '-std=c11', '-pedantic-errors', '-fsyntax-only', '-I', ROOT / 'include', *arguments)


def declared_functions():
    """The compiler lists them, so that a declaration without PL_API counts too."""
    names = set()
    for header in files('include/pleiad/*.h'):
        done = compile_c11('-aux-info', 'declared', '-xc', header)
        ok(f'{header.name} is valid C11 by itself', done.returncode == 0, done.stderr)
        names.update(re.findall(r'\b(pl_\w+) \((?!\*)', Path('declared').read_text()))
    return names


def exported_symbols(library):
    lines = run('nm', '--dynamic', '--defined-only', '--without-symbol-versions', library).stdout.splitlines()
    return {name for _, kind, name in map(str.split, lines) if kind != 'A'}  # A is the symbols' version


def same(what, names, declared):
    ok(f'{what} exactly the functions of the headers', names == declared, sorted(names ^ declared))


def test():
    declared = declared_functions()
    ok(f'the headers declare at most {MOST_FUNCTIONS} functions', 0 < len(declared) <= MOST_FUNCTIONS, len(declared))
    for name in 'libpleiad', 'libpleiad-sim':
        same(f'{name} exports', exported_symbols(BUILD / f'client/{name}.so.1'), declared)
    same('exports.map lists', set(NAME.findall(text('client/exports.map'))), declared)
    entries = re.findall(r'^\.It Fn .*', text('docs/man/libpleiad.3'), re.M)
    same('libpleiad(3) describes', set(NAME.findall(' '.join(entries))), declared)

    code = re.sub(r'/\*.*?\*/', '', text('include/pleiad/*.h'), flags=re.S)
    types = set(NAME.findall(code)) - declared
    queue = set(re.findall(r'^(?:static|extern|//export) [^(\n]*?\b(pl_\w+)', text(*BINDINGS), re.M))  # Go's own C
    for what, patterns in ('guides', GUIDES), ('bindings', BINDINGS), ('manual pages', ['docs/man/*']):
        used = set(NAME.findall(text(*patterns))) - types - queue
        ok(f'the {what} name only exported functions', used and used <= declared, sorted(used - declared))
    ok('no installed header includes a private one', 'private/' not in text('include/pleiad/*.h'))

    for example in files('examples/**/*.c'):
        done = compile_c11('-DSHOP_VERSION="1"', '-DNOTES_VERSION="1"', example)
        ok(f'{example.name} is valid C11', done.returncode == 0, done.stderr)


play(test, lambda: None)
