#!/usr/bin/python3
"""Unsealing: docs/review/UNSEALING.md lists every function of the vault that opens sealed material.

That page is the only list. A function needs a row there if it uses a name from the section "Ciphers", or from any row's
column "Calls". No chain of direct calls may lead from an undecided request to a function that needs a permit.
"""
import re
from collections.abc import Iterator

from rows import section_of
from rule import Tap, code, files, text

PAGE = 'docs/review/UNSEALING.md'
FOLDERS = 'core/vault/', 'daemons/vaultd/'
PERMITTED = 'Under a permit'
UNDECIDED = 'pl_turn_begin', 'pl_turn_prepare', 'pl_turn_commit'
ROW = re.compile(r'^\| `(\w+)` \(`(\S+)`\) \| (.*?) \| *(.*?) *\|$', re.M)
FUNCTION = re.compile(r'^(?:\w[\w \t*]*[ *])?(\w+)\([^;{}]*\)\s*(\{[^\n]*\}$|\{.*?^\})', re.M | re.S)
PROTOTYPE = re.compile(r'^\w[\w \t*]*[ *]\w+\([^;{}=]*\);', re.M)
OUTSIDE = 'a table or macro'

Place = tuple[str, str]  # a file and a function


def uses(sources: dict[str, str]) -> dict[Place, set[str]]:
    """Finds the names in each function's body, and those outside all functions. A call also gives "NAME("."""
    found = {}
    for file, source in sources.items():
        rest = PROTOTYPE.sub('', FUNCTION.sub('', source))
        for name, body in [*FUNCTION.findall(source), (OUTSIDE, rest)]:
            words = set(re.findall(r'(?<!\.)(?<!->)\b\w+\(?', body))
            found[file, name] = words | {word.rstrip('(') for word in words}
    return found


def rows_of(page: str) -> dict[Place, set[str]]:
    return {(file, name): set(re.findall(r'`(\w+)`', calls)) for name, file, calls, _ in ROW.findall(page)}


def differences(page: str, graph: dict[Place, set[str]]) -> Iterator[str]:
    listed = rows_of(page)
    ciphers = set(re.findall(r'`(pl_\w+)`', section_of(page, 'Ciphers')))
    openers = ciphers.union(*listed.values())
    yield from (f'{PAGE}: the section "{s}" is missing' for s in ('Ciphers', PERMITTED) if not section_of(page, s))
    for file, name in sorted({*graph, *listed}):
        made, shown = graph.get((file, name), set()) & openers, listed.get((file, name), set())
        yield from (f'{file}: {name} uses {used}; list it with its guard in {PAGE}' for used in sorted(made - shown))
        yield from (f'{PAGE}: {file} has no {name} that uses {used}' for used in sorted(shown - made))
    yield from (f'{PAGE}: {name} has no guard' for name, _, _, guard in ROW.findall(page) if not guard)


def early_calls(page: str, graph: dict[Place, set[str]]) -> Iterator[str]:
    permitted = rows_of(section_of(page, PERMITTED))
    exported = {name: (file, name) for file, name in graph if name.startswith('pl_')}
    chains = {exported[name]: name for name in UNDECIDED}
    todo = list(chains)
    for file, name in todo:
        for used in sorted(word[:-1] for word in graph[file, name] if word.endswith('(')):
            callee = (file, used) if (file, used) in graph else exported.get(used)
            if callee and callee not in chains:
                chains[callee] = f'{chains[file, name]} > {used}'
                todo.append(callee)
    yield from (f'{place[0]}: {chains[place]} opens a key without a permit' for place in permitted if place in chains)


def vault_code() -> dict[str, str]:
    return {file: code(file) for file in files('.c', '.h', '.def', whole=True) if file.startswith(FOLDERS)}


if __name__ == '__main__':
    tap, names = Tap(), uses(vault_code())
    tap.check('the page lists each function that unseals', list(differences(text(PAGE), names)))
    tap.check('no request calls one that needs a permit before it has one', list(early_calls(text(PAGE), names)))
    tap.end()
