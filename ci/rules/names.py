#!/usr/bin/python3
"""Names: files and functions that the documents name are there.

Each file or folder that a page names must exist (mentions.py has the forms of such names); in
ARCHITECTURE.md and the protocols an `identifier_like_this` must also stand in the code, in the file
that follows it in brackets if there is one."""
import functools
import os
import re
from mentions import mentions, without_code_blocks
from rule import Exceptions, Tap, code, files, text

ARCHITECTURE = ('docs/ARCHITECTURE.md', 'docs/review/UNSEALING.md', 'docs/review/protocols/')


def quoted(name):
    source = without_code_blocks(text(name))
    for m in re.finditer(r'`([^`\n]+)`', source):
        yield m[1], source.count('\n', 0, m.start()) + 1, source[m.end():]


def paths(name, exceptions):
    for line, path, _ in mentions(name, text(name)):
        if not os.path.exists(path) and not exceptions.allow(name, path):
            yield f'{name}:{line}: there is no {path}'


@functools.cache
def words_of_code():
    words = {n: set(re.findall(r'\w+', code(n))) for n in files('.c', '.h', '.def', whole=True)}
    return words, set().union(*words.values())


def identifiers(name):
    words, every = words_of_code()
    for word, line, rest in quoted(name):
        if not re.fullmatch(r'[a-z]\w*_[\w*]+|[A-Z]+_[A-Z_]+', word):
            continue
        where = re.match(r'\s+\(`([\w./-]+\.c)`', rest)
        within = words.get(where[1], set()) if where else every
        if word.endswith('*'):
            found = any(w.startswith(word[:-1]) for w in within)
        else:
            found = word in within or (word.isupper() and 'PL_' + word in every)
        if not found:
            yield f'{name}:{line}: there is no {word}' + (f' in {where[1]}' if where else '')


def main():
    tap = Tap()
    documents, exceptions = [f for f in files() if f.endswith('.md') or f.startswith('docs/man/')], Exceptions('names')
    tap.check('files that documents name exist', [v for f in documents for v in paths(f, exceptions)] + exceptions.errors())
    tap.check('functions and tests that ARCHITECTURE.md and the protocols name exist',
              [v for f in documents if f.startswith(ARCHITECTURE) for v in identifiers(f)])
    tap.end()


main()
