#!/usr/bin/python3
"""Takes the reference deployment through histories of events, and checks after each what its users were told."""
import argparse
import os
import re
import shlex
import shutil
import sys
from collections import Counter
from contextlib import contextmanager
from functools import partial

HERE = os.path.dirname(os.path.abspath(__file__))
parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument('steps', nargs='*', metavar='EVENT:THING[:PERSON][:TWIST]', help='a history to replay')
parser.add_argument('--seeds', nargs=2, type=int, metavar=('FIRST', 'LAST'), help='draw a history from each seed')
parser.add_argument('--length', type=int, default=5, help='the number of steps that each seed draws')
parser.add_argument('--pairs', action='store_true', help='cover every pair of a thing and an event')
parser.add_argument('--waiting', nargs='?', const='.', metavar='REGEX', help='run these histories of waiting.tsv')
parser.add_argument('--release', metavar='BIN', help='use the programs and set-up of 0.2.0, and only the first check')
parser.add_argument('--expect-loss', action='store_true', help="pass only if the last step loses that step's thing")
parser.add_argument('--build', default=HERE + '/../../build/gcc', help='the build folder')
parser.add_argument('--patience', type=int, default=180, metavar='SECONDS', help='how long to repeat a command')
parser.add_argument('--verbose', action='store_true', help='print every command')
options = parser.parse_args()

BUILD = os.path.abspath(options.build)
PRELOADS = [f'{BUILD}/tests/{name}.so'
            for name in ('e2e/libkill_at', 'e2e/upgrade/libkill_at_message', 'compat/libcompat_preload')]
if not all(map(os.path.exists, PRELOADS)):
    parser.error(f'build the test first: ninja -C {BUILD} lifetime')
# Preloaded libraries are measured, so every program gets them. They do nothing until a variable asks.
os.environ.update(PLEIAD=os.path.realpath((options.release or BUILD + '/tools') + '/pleiad'),
                  LD_PRELOAD=':'.join(PRELOADS))
sys.dont_write_bytecode = True
sys.path[:0] = HERE, HERE + '/../fixture'
from reference import end, ok, path, play, skip  # noqa: E402

import plans  # noqa: E402
import waiting  # noqa: E402
from by_hand import ByHand  # noqa: E402
from checks import CHECKS  # noqa: E402
from events import PLANNED  # noqa: E402
from life import Life  # noqa: E402
from model import Step, Violation  # noqa: E402
from operators import Operators  # noqa: E402
from things import THINGS  # noqa: E402

covered, totals = set(), Counter()


@contextmanager
def new_life():
    os.environ['COMPAT_CLOCK_SHIFT'] = '0'
    team = (ByHand if options.release else Operators)(options.patience, options.verbose)
    life = Life(team, ['lost'] if options.release else list(CHECKS))
    try:
        yield life
    finally:
        life.load.stop()
        end()
    for entry in os.scandir(path()):
        (shutil.rmtree if entry.is_dir(follow_symlinks=False) else os.remove)(entry)


def live(life, steps, finish=True):
    """Returns the first violation, or None."""
    try:
        for step in steps:
            if options.verbose or sys.stdout.isatty():
                print('#', step, flush=True)
            life.take(step)
        if finish:
            life.finish()
    except Violation as violation:
        return violation
    except Exception:
        print('#', replay(life))
        raise


def replay(life):
    release = ['--release', options.release] if options.release else []
    return 'replay: ' + shlex.join(['tests/lifetime/lifetime.py', '--verbose', *release, *map(str, life.steps)])


def explain(life, violation):
    if not violation:
        return 'no check has failed', replay(life)
    return (f'after {life.steps[-1]}, the check "{violation.check}" fails:',
            *str(violation).encode(errors='replace').decode().splitlines(), replay(life))


def must_pass(name, plan):
    with new_life() as life:
        violation = live(life, plan(life))
        ok(f'{name}: {len(life.steps)} steps', not violation, *explain(life, violation))
        covered.update(life.covered)
        totals.update(life.twists, steps=len(life.steps), answers=life.load.answers)


def must_fail(name, steps, is_expected):
    """Returns the violation if it is the expected one, at the last step. Otherwise the test fails."""
    with new_life() as life:
        violation = live(life, plans.given(life, steps[:-1]), finish=False)
        if not violation:
            life.expects_failure = True
            violation = live(life, plans.given(life, steps[-1:]))
            if violation and is_expected(violation):
                return violation
        ok(name, False, *explain(life, violation))


def print_coverage():
    """Returns the pairs that are neither covered nor waiting."""
    marks = {(kind, name): ' ' if not event.concerns(kind) else 'x' if (kind, name) in covered else
             'w' if waiting.excuses(kind, name) else '.' for kind in THINGS for name, event in PLANNED.items()}
    for column, kind in enumerate(THINGS):
        print(f'# {"":14}{"| " * column}{kind}')
    for name in PLANNED:
        print(f'# {name:14}' + ' '.join(marks[kind, name] for kind in THINGS))
    count = Counter(marks.values())
    print(f'# Pairs: {count["x"]} covered (x), {count["w"]} waiting (w), {count["."]} not tried (.)')
    print('# {steps} steps: {killed} killed, {concurrent} concurrent, {omitted} with an omission; '
          '{answers} answers under load'.format_map(totals))
    return [pair for pair, mark in marks.items() if mark == '.']


def test():
    steps = [Step.parse(text) for text in options.steps]
    if options.expect_loss:
        name = f'the first check finds the lost {steps[-1].thing}'
        if loss := must_fail(name, steps, lambda found: found.check == 'lost' and found.thing.kind == steps[-1].thing):
            ok(name, True)
            print('#', str(loss).strip().replace('\n', '\n# '))
    elif steps:
        must_pass('the given history', partial(plans.given, steps=steps))
    for seed in range(options.seeds[0], options.seeds[1] + 1) if options.seeds else ():
        must_pass(f'seed {seed}', partial(plans.drawn, seed=seed, length=options.length))
    for row in waiting.ROWS:
        name = f'{row.thing}: {row.events}'
        if not options.waiting or not re.search(options.waiting, name):
            continue
        if must_fail(name + ' fails as waiting.tsv says; remove its row if it passes', row.steps(), row.explains):
            skip(name, 'known fault: ' + row.reason)
    if options.pairs:
        must_pass('the events that concern all things', plans.common_events)
        must_pass('the events that concern one thing', plans.own_events)
        untried = print_coverage()
        ok('every pair is covered or waiting', not untried, untried)
    elif options.seeds:
        print_coverage()


play(test, end)
