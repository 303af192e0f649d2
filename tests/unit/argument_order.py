#!/usr/bin/python3
"""Every function that reports a named check refuses its name and its condition in the other order. TAP.

A name is always true, so a swapped check would otherwise always pass. A false condition is never a text with content,
so it is enough that each function requires such a text as the name."""
import ast
from pathlib import Path

from harness import ROOT
from harness.e2e_scene import ok, play

CONDITIONS = {'good', 'ok', 'condition', 'passed'}
NAMES = {'name', 'what', 'text', 'title'}
FALSE_VALUES = False, None, 0, '', b'', []


def parameters(function):
    return {each.arg for each in function.args.args}


def reporters():
    """Yields each function of the tests that is called `ok`, or that prints the result of a condition."""
    for file in sorted(Path(ROOT, 'tests').rglob('*.py')):
        text = file.read_text()
        for node in ast.walk(ast.parse(text)) if 'not ok' in text or 'def ok(' in text else ():
            if isinstance(node, ast.FunctionDef):
                if node.name == 'ok' or (parameters(node) & CONDITIONS and 'not ok' in ast.unparse(node)):
                    yield f'{file.relative_to(ROOT)}:{node.lineno}', node


def refuses_swap(function, condition):
    """Calls the function without its module, since importing a test would run it."""
    scope = {}
    exec(ast.unparse(function).replace('nonlocal ', 'global '), scope)
    try:
        scope[function.name](**{each: condition if each in NAMES else 'a name' for each in parameters(function)})
    except Exception as error:
        return isinstance(error, AssertionError)
    return False


def test():
    found = dict(reporters())
    ok("the search finds this test's own function", any(place.startswith('tests/e2e/scene.py') for place in found))
    for place, function in found.items():
        ok(f'{place} refuses swapped arguments', all(refuses_swap(function, each) for each in FALSE_VALUES))
    ok('a missing guard is noticed', not refuses_swap(ast.parse('def ok(name, good): pass').body[0], False))


play(test, lambda: None)
