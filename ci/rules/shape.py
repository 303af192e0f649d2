#!/usr/bin/python3
"""Shape: sizes of functions and files, complexity, parameters and #if.

ctags finds functions with their ends and parameters, pmccabe their complexity (each case counts).
"""
import json
import re
import subprocess
from rule import Exceptions, Tap, code, files

LINES, COMPLEXITY, FILE, PARAMETERS = 100, 15, 800, 6


def functions(names):
    """(file, name, first line, lines, parameters) of each function; of a TEST, the test's name."""
    out = subprocess.run(['ctags', '--output-format=json', '--languages=C', '--langmap=C:.c.h', '--kinds-C=f',
                          '--fields=+neS', '-L', '-', '-f', '-'], input='\n'.join(names), check=True,
                         capture_output=True, text=True).stdout
    for tag in map(json.loads, out.splitlines()):
        if 'end' in tag:
            signature = tag.get('signature', '()')
            name = signature[1:-1] if tag['name'] == 'TEST' else tag['name']
            yield tag['path'], name, tag['line'], tag['end'] - tag['line'] + 1, parameters(signature)


def parameters(signature):
    inner = signature.strip()[1:-1]
    if inner.strip() in ('', 'void'):
        return 0
    while re.search(r'\([^()]*\)', inner):  # parameters that are functions
        inner = re.sub(r'\([^()]*\)', '', inner)
    return inner.count(',') + 1


def complexities(names):
    out = subprocess.run(['pmccabe'] + names, stdin=subprocess.DEVNULL, capture_output=True, text=True).stdout
    for line in out.splitlines():
        modified, traditional, statements, first, length, where = line.split('\t', 5)
        if m := re.match(r'(.*)\((\d+)\): (\S+)', where):
            yield m[1], m[3], int(m[2]), int(traditional)


def conditionals(name):
    """Lines with #if and its kin that are no header guard."""
    source = code(name)
    guard = re.match(r'\s*#ifndef (\w+)\n#define \1\n', source)
    for m in re.finditer(r'^[ \t]*#[ \t]*(if|ifdef|ifndef|elif)\b', source, re.M):
        if not (guard and m.start() <= guard.end()):
            yield source.count('\n', 0, m.start()) + 1


def limit(rows, value, most, what, exceptions):
    return [f'{r[0]}:{r[2]}: {r[1]} has {r[value]} {what}, more than {most}' for r in rows
            if r[value] > most and not exceptions.allow(r[0], r[1])]


def main():
    tap, names = Tap(), files('.c', '.h')
    every = list(functions(names))
    own = [n for n in names if not n.startswith(('tests/', 'bench/'))]

    allowed = Exceptions('shape-lines')
    tap.check('functions have at most 100 lines',
              limit(every, 3, LINES, 'lines', allowed) + allowed.errors())
    allowed = Exceptions('shape-complexity')
    tap.check('functions have a complexity of at most 15',
              limit(list(complexities([n for n in own if n.endswith('.c')])), 3, COMPLEXITY,
                    'paths', allowed) + allowed.errors())
    allowed = Exceptions('shape-parameters')
    tap.check('functions have at most six parameters',
              limit(every, 4, PARAMETERS, 'parameters', allowed) + allowed.errors())
    sizes = [(n, 'the file', 1, code(n).count('\n')) for n in names]
    tap.check('files have at most 800 lines', limit(sizes, 3, FILE, 'lines', Exceptions('shape-file')))
    allowed = Exceptions('shape-if')
    tap.check('#if only where machines differ',
              [f'{n}:{line}: #if outside platform/' for n in names if not n.startswith(('platform/', 'bench/'))
               for line in conditionals(n) if not allowed.allow(n, '#if')] + allowed.errors())
    tap.end()


main()
