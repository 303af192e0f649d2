#!/usr/bin/python3
"""Each guarantee of THREATS.md has tests in SOUNDNESS.md, and continuous integration always runs them. TAP.

usage: guarantees.py BUILD"""
import json
import re
import sys
from pathlib import Path

from harness import ROOT
from harness.e2e_scene import ok, play
from harness.outside import load

load('ci/counts.py')
load('ci/changes.py')
tiers, turns = load('ci/tiers.py'), load('ci/turns.py')


def table(page, heading):
    """Returns the cells of the first table below this heading, without its header."""
    section = Path(ROOT, page).read_text().split(f'\n## {heading}\n')[1]
    lines = re.search(r'(^\|.*\n)+', section, re.M)[0].splitlines()
    return [line.strip('| ').split(' | ') for line in lines[2:]]


def gaps(names, tier_of):
    """Says why these tests do not guard a guarantee in continuous integration."""
    if not names:
        return ['SOUNDNESS.md names no test; give the guarantee a row that begins with its words']
    return [f'{name} is no test of the first two tiers; see ci/tiers.txt'
            for name in names if tier_of.get(name) not in ('check', 'long')]


def test():
    defined = json.loads(Path(sys.argv[1], 'meson-info/intro-tests.json').read_text())
    tier_of = {each['name']: tiers.tier_of(each) for each in defined}
    evidence = turns.evidence()
    in_turns = {name for turn in turns.turns() for name in turn}.intersection(sum(evidence.values(), []))
    ok('no test of a guarantee takes turns', not in_turns, *in_turns)
    for row in table('docs/THREATS.md', 'Guarantees'):
        guarantee = re.match(r'\*\*(.*?)[.,]?\*\*', row[0])[1] + '.'
        found = gaps(evidence.pop(guarantee, []), tier_of)
        ok(guarantee, not found, *found)
    ok('SOUNDNESS.md has no row besides those', not evidence, *evidence)
    for what, names in ('no test', []), ('an unknown test', ['gone']), ("a release's test", ['early', 'late']):
        ok(f'a row with {what} is refused', gaps(names, {'early': 'long', 'late': 'release'}))


play(test, lambda: None)
