#!/usr/bin/python3
"""Names: files and functions that the documents name are there.

In README.md, CONTRIBUTING.md and docs/ a `path/with.ext` or `folder/` in backticks must exist; in
ARCHITECTURE.md and the protocols an `identifier_like_this` must also stand in the code, in the file
that follows it in brackets if there is one."""
import functools
import os
import re
from rule import Tap, code, files, text

TOP = ('core/', 'platform/', 'daemons/', 'client/', 'tools/', 'integrations/', 'tests/', 'bench/', 'ci/', 'docs/',
       'include/', 'examples/')
ARCHITECTURE = ('docs/ARCHITECTURE.md', 'docs/review/protocols/')


def quoted(name):
    source = re.sub(r'^```.*?^```', lambda m: '\n' * m[0].count('\n'), text(name), flags=re.M | re.S)
    for m in re.finditer(r'`([^`\n]+)`', source):
        yield m[1], source.count('\n', 0, m.start()) + 1, source[m.end():]


def paths(name):
    for word, line, _ in quoted(name):
        if word.startswith(TOP) and re.fullmatch(r'[\w./-]+', word) and not os.path.exists(word):
            yield f'{name}:{line}: there is no {word}'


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
    documents = [f for f in files('.md') if f in ('README.md', 'CONTRIBUTING.md') or f.startswith('docs/')]
    tap.check('files that documents name exist', [v for f in documents for v in paths(f)])
    tap.check('functions and tests that ARCHITECTURE.md and the protocols name exist',
              [v for f in documents if f.startswith(ARCHITECTURE) for v in identifiers(f)])
    tap.end()


main()
