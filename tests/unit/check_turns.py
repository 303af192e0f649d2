#!/usr/bin/python3
"""The turns of .ci/run, in a small repository. TAP."""
import os
import re
import subprocess
from pathlib import Path

from small_repository import ENV, GUARANTEES, commit, expect, git, ok, play, write

PROTECTED = {'guarantee': 400, 'history': 400}
SCENARIOS = {f'scenario{number}': 10 + 10 * number for number in range(40)}
NAMES = [*PROTECTED, 'new', *SCENARIOS]
PROJECT = f'''project('small', 'c')
executable('main', 'main.c', install: true)
foreach name : {NAMES}
  test(name, find_program('step'), args: name, protocol: 'tap', suite: 'plain')
endforeach
'''
SUITES = 'first\tcheck\t900\tnone\t./step first\nsecond\tlong\t900\tnone\tci/meson.py tier long gcc\teach\n'


def turns_py(*words, **more):
    return subprocess.run(['ci/turns.py', *words], env=ENV, check=True, capture_output=True, text=True, **more).stdout


def turns():
    return [line.split() for line in re.findall(r'^Turn \d+: .* s:(.*)', turns_py(), re.M)]


def run_of(turn):
    """Returns all that has to run in this turn."""
    dealt = turns()
    return ['first', *(set(NAMES) - set(sum(dealt, []))), *dealt[turn - 1]]


def dealing():
    dealt = turns()
    in_turns = sum(dealt, [])
    ok('only the most expensive scenarios take turns, and each has one',
       0 < len(in_turns) < len(SCENARIOS) and sorted(in_turns) == sorted(list(SCENARIOS)[-len(in_turns):]), dealt)
    totals = [sum(map(SCENARIOS.get, names)) for names in dealt]
    ok('no turn exceeds another by more than its own cheapest test',
       all(total - min(map(SCENARIOS.get, names)) <= min(totals) for total, names in zip(totals, dealt)), totals)
    expect('.ci/run runs a given turn, with the cheap and unmeasured tests, the guarantees and the histories',
           run_of(2), says='This run has turn 2 ', command='.ci/run 2')
    expect('without --turn, ./check runs all turns, whatever the environment says', ['first', *NAMES],
           env={'CHECK_TURN': '1'}, command='./check first second')
    for word in '0', str(len(dealt) + 1), 'all':
        expect(f'there is no turn {word}', [], 2, 'There is no turn', f'.ci/run {word}')
    expect('./check refuses that too', [], 2, 'There is no turn', './check --long --turn 0')
    expect('and a turn without a number', [], 2, 'needs a number', './check --turn')
    write({'docs/review/SOUNDNESS.md': GUARANTEES + '| It is safe. | [scenario38](a), [scenario39](b) |\n'})
    ok('the table of guarantees decides which tests take no turns',
       set(sum(turns(), [])) & {'guarantee', 'scenario38', 'scenario39'} == {'guarantee'}, turns())
    write({'docs/review/SOUNDNESS.md': '## Another heading\n'})
    expect('a page without that table is refused', ['first'], 1, 'lacks the table', '.ci/run')


def choosing():
    git('init')
    seen = set()
    commit({'docs/review/SOUNDNESS.md': GUARANTEES + '| It is safe. | [guarantee](a) |\n'})
    count = len(turns())
    while len(seen) < count and int(git('rev-list', '--count', 'HEAD')) < 40 * count:
        commit({})
        seen.add(int(turns_py('--choose')))
    ok('commits reach every turn', seen == set(range(1, count + 1)), seen)
    turn = int(turns_py('--choose'))
    git('clone', '--depth=1', 'file://' + os.getcwd(), 'build/shallow')
    ok('a shallow clone has the same turn', int(turns_py('--choose', cwd='build/shallow')) == turn, turn)
    write({'main.c': 'int main(void) { return 1; }\n'})
    expect(".ci/run runs the commit's turn, also after an edit", run_of(turn),
           says=f'has turn {turn} ', command='.ci/run', env={'CHECK_TURN': str(turn % count + 1)})


def measuring():
    write({'build/times': 'Time of new: 1.0 s, 900.5 s of CPU time\nTime of gone: 1.0 s, 900.5 s of CPU time\n'})
    turns_py('--update', 'build/times')
    ok('a test takes turns once it is known to be expensive', set(sum(turns(), [])) - set(SCENARIOS) == {'new'},
       Path('ci/costs.tsv').read_text())
    turns_py('--update')
    ok("by default, the times come from the log of gcc-long", 'new\t0.2\n' in Path('ci/costs.tsv').read_text(),
       Path('ci/costs.tsv').read_text())


play({'meson.build': PROJECT, 'ci/suites.tsv': SUITES, 'ci/tiers.txt': f'long {" ".join(NAMES)}\nalways history\n',
      'ci/costs.tsv': ''.join(f'{name}\t{seconds}\n' for name, seconds in {**PROTECTED, **SCENARIOS}.items()),
      'build/log/gcc-long.log': 'Time of new: 1.0 s, 0.2 s of CPU time\n',
      'docs/review/SOUNDNESS.md': GUARANTEES + '| It is safe. | [guarantee](a) |\n'},
     dealing, choosing, measuring)
