#!/usr/bin/python3
"""Takes the reference deployment through histories in the simulator, and checks what its users were told.
README.md in this folder describes the histories and the invariants."""
import argparse
import glob
import importlib
import os
import signal
import sys
from collections import Counter
from dataclasses import replace
from typing import NamedTuple

HERE = os.path.dirname(os.path.abspath(__file__))
BUILD = os.path.realpath(HERE + '/../../build/gcc')


class Kind(NamedTuple):
    """A kind of drawn history."""
    plans: str  # the module with drawn(seed), and with main_kind(seed) for the fault that is sure to have an effect
    help: str
    released: tuple = ()  # With --released, every so many seeds get this value of the setting `clients`.


KINDS = {
    'short': Kind('short_plans', 'that each aim at one invariant, which is the default'),
    'full': Kind('plans', 'in which everybody works at once, with all checks', (10, 'released')),
    'restrictions': Kind('restriction_plans', 'in which a vault misses restrictions', (5, 'mixed')),
    'requests': Kind('request_plans', 'with rival requests and a tamperer'),
    'builds': Kind('build_plans', 'in which a list of builds changes'),
    'upkeep': Kind('upkeep_plans', 'in which deleted keys return, and only the maintainer repairs'),
    'disasters': Kind('disaster_plans', 'that end with a restore'),
    'undo': Kind('undo_plans', 'from undo.tsv, in which items are restricted, ended and brought back'),
    'customers': Kind('customer_plans', 'in which customers stay away or answer while hosts and builds change'),
}


def numbers(text):
    return [int(word) for word in text.split(',') if word]


def seeds(text):
    first, _, last = text.partition('-')
    return range(int(first), int(last or first) + 1) or int('an empty range')


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument('scenarios', nargs='*', type=os.path.abspath, metavar='FILE',
                    help='run this history, or all in this folder')
parser.add_argument('--seeds', type=seeds, metavar='FIRST[-LAST]', help='draw a history from each seed')
kind_options = parser.add_mutually_exclusive_group()
for name, row in KINDS.items():
    kind_options.add_argument('--' + name, dest='kind', action='store_const', const=name, default='short',
                              help='draw histories ' + row.help)
parser.add_argument('--search', action='store_true',
                    help='fail only for the invariants that block a release, and report the rates of the others')
parser.add_argument('--sweep', metavar='all|NAME[/kill|delay/N]', help='kill or delay a change at each of its requests')
parser.add_argument('--stride', type=int, default=1, metavar='N', help='let sweeps take only every Nth request')
parser.add_argument('--tour', metavar='all|THING', help='take things through every event, without faults')
parser.add_argument('--only', type=numbers, metavar='N,N...', help='keep only these steps and faults, counted from 0')
parser.add_argument('--timeline', action='store_true', help='print each history with its calls, faults and logs')
parser.add_argument('--shrink', type=int, metavar='N', help='shrink N failures; by default 1, or 0 with --timeline')
parser.add_argument('--repeat', type=int, default=20, metavar='N', help='run every Nth history twice, or none if 0')
parser.add_argument('--resume', action='store_true', help='use the saved results of the same programs and tests')
parser.add_argument('--jobs', type=int, default=len(os.sched_getaffinity(0)), metavar='N', help='histories at once')
parser.add_argument('--build', type=os.path.realpath, default=BUILD, metavar='FOLDER', help='the build folder')
parser.add_argument('--programs', type=os.path.realpath, metavar='FOLDER', help="test another build folder's product")
parser.add_argument('--released', type=os.path.realpath, metavar='FOLDER',
                    help="give some seeds the commands and agents of this release's build folder")
parser.add_argument('--calm', action='store_true', help='draw histories without faults')
parser.add_argument('--unscheduled', action='store_true', help='run those in real time, outside the simulator')
options = parser.parse_args()
if not (options.scenarios or options.seeds or options.sweep or options.tour):
    parser.error('name a scenario, or give --seeds, --sweep or --tour')
if options.jobs < 1 or options.stride < 1:
    parser.error('--jobs and --stride must be at least 1')
KIND = KINDS[options.kind]
if options.released and options.seeds and not KIND.released:
    parser.error('--released needs ' + ' or '.join('--' + name for name, row in KINDS.items() if row.released))
if options.search and (options.scenarios or options.tour):
    parser.error('--search works only with --seeds and --sweep')
if options.unscheduled:
    if options.scenarios or options.sweep or options.tour or options.kind != 'full':
        parser.error('--unscheduled works only with --full --seeds')
    options.calm, options.resume, options.repeat, options.shrink, options.jobs = True, False, 0, 0, 1
if options.shrink is None:
    options.shrink = int(not options.timeline)
if options.timeline:
    options.resume, options.repeat = False, 0
for folder in options.programs or options.build, *filter(None, [options.released]):
    if not os.path.exists(folder + '/tools/pleiad'):
        parser.error(f'{folder}/tools/pleiad is missing; build it with: ninja -C {folder} lifetime')

os.environ['PLEIAD'] = options.build + '/tools/pleiad'  # The tables of things and events import the fixtures.
sys.dont_write_bytecode = True
CALLED_FROM = os.getcwd()
from harness.reference import ok, play, skip  # noqa: E402

from harness import simulator_launch as launch  # noqa: E402
import plans  # noqa: E402
import sweeps  # noqa: E402
import vocabulary  # noqa: E402
import waiting  # noqa: E402
from campaign import Campaign, comment  # noqa: E402
from event_table import TOURED  # noqa: E402
from history_text import History  # noqa: E402
from runner import Runner  # noqa: E402
from things import THINGS  # noqa: E402

kind_plans = importlib.import_module(KIND.plans)


def short(path):
    return os.path.relpath(path, CALLED_FROM) if path.startswith(os.path.dirname(os.path.dirname(HERE))) else path


def program():
    folders = {'--build': options.build != BUILD and options.build, '--programs': options.programs,
               '--released': options.released}
    return [short(os.path.join(HERE, 'lifetime.py')),
            *(word for option, folder in folders.items() if folder for word in (option, short(folder)))]


def scenario(path):
    try:
        with open(path, encoding='utf-8', errors='replace') as file:
            history = History.parse(file.read(), short(path), vocabulary.check_step)
    except (OSError, ValueError) as error:
        raise SystemExit(str(error)) from None
    if not history.steps or (history.clients != 'present' and not options.released):
        raise SystemExit(f'{short(path)} ' + ('needs --released' if history.steps else 'has no step'))
    return history


def drawn(seed):
    history = kind_plans.drawn(seed)
    if options.released:
        period, clients = KIND.released
        if seed % period == 0:
            history = replace(history, clients=clients)
    return history.calm() if options.calm else history


def swept(runner):
    name = options.sweep.split('/')[0]
    if name not in ('all', *sweeps.SWEEPS):
        raise SystemExit(f'There is no sweep {name}; the sweeps are {", ".join(sweeps.SWEEPS)}.')
    cases = [case for each in sweeps.SWEEPS if name in ('all', each)
             for case in sweeps.cases(runner, each, options.stride)]
    return [case for case in cases if name == 'all' or (case.name + '/').startswith(options.sweep + '/')]


def check_scenario(outcome):
    """A scenario that is named after a known fault must show it."""
    history, report = outcome.history, outcome.report
    name = os.path.splitext(os.path.basename(history.name))[0]
    if any(row.name == name for row in waiting.ROWS):
        ok(f'{history.name} shows its known fault',
           any(row and row.name == name for row in map(waiting.row_of, report['violations'])),
           'If the fault is fixed, remove its row from waiting.tsv, and keep the scenario.')
    elif not options.only:
        planned = Counter(str(fault) for step in history.steps for fault in step.faults)
        unfired = list(planned - Counter(report['fired']))
        ok(f'{history.name} takes every step and has every fault', not report['skipped'] + unfired,
           *(f'The model found this step impossible: {step}' for step in report['skipped']),
           *(f'This fault never fired; correct its point or its count: {fault}' for fault in unfired))


def check_pairs(outcomes):
    """A known fault spoils its thing, which then misses the rest of its tour."""
    covered = {tuple(pair) for outcome in outcomes for pair in outcome.report['covered']}
    excused = {tuple(reversed(step.split()[1].split(':')[:2])) for outcome in outcomes if outcome.report['violations']
               for step in outcome.report['skipped']}
    spoiled = {each['step'].partition(':')[2] for each in outcomes[-1].report['violations']}
    marks = {(kind, name): ' ' if not event.concerns(kind) else 'x' if (kind, name) in covered else
             'w' if (kind, name) in excused or (kind in spoiled and not event.needs) else '.'
             for kind in THINGS for name, event in TOURED.items()}
    comment(*(f'{"":18}{"| " * column}{kind}' for column, kind in enumerate(THINGS)),
            *(f'{name:18}' + ' '.join(marks[kind, name] for kind in THINGS) for name in TOURED))
    count = Counter(marks.values())
    ok(f'{count["x"]} pairs are covered (x), and {count["w"]} follow a fault (w)', not count['.'])


def interrupt(*_):
    launch.interrupt()
    raise SystemExit('Interrupted. With --resume, the same command skips the histories that have ended.')


def test():
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, interrupt)
    runner = Runner(options.build, options.programs, options.released, options.resume, not options.unscheduled)
    if os.uname().machine == 'x86_64' and not os.path.exists(runner.simulator):
        raise SystemExit(f'The simulator is missing; build it with: ninja -C {short(options.build)} lifetime')
    if reason := launch.obstacle(runner.simulator):
        return skip('the lifetime test', reason)
    scenarios = [scenario(path) for given in options.scenarios
                 for path in (sorted(glob.glob(given + '/*.history')) if os.path.isdir(given) else [given])]
    try:
        runner.prepare(not scenarios or any(history.deployment == 'reference' for history in scenarios))
    except PermissionError as error:
        raise SystemExit(f'{error.filename} cannot be written; use a tree and a build folder of your own.') from None
    tours = [(history, name) for history in plans.tours() for name in [history.name.removeprefix('tour of ')]
             if options.tour in ('all', name)]
    flags = ['--' + options.kind] * (options.kind != 'short') + ['--calm'] * options.calm
    cases = [*((history, [history.name]) for history in scenarios),
             *((drawn(seed), ['--seeds', str(seed), *flags]) for seed in options.seeds or ()),
             *((history, ['--sweep', history.name]) for history in (swept(runner) if options.sweep else ())),
             *((history, ['--tour', name]) for history, name in tours)]
    if not cases:
        raise SystemExit('Nothing has that name. The things are ' + ', '.join(THINGS) + '.' if options.tour else
                         'That sweep has no such case.')
    if options.only is not None:
        only = ['--only', ','.join(map(str, options.only))]
        cases = [(history.only(options.only), words + only) for history, words in cases]
    campaign = Campaign(runner, options, program())
    campaign.run(cases)
    for outcome in campaign.outcomes:
        if outcome.history.name in [history.name for history in scenarios]:
            check_scenario(outcome)
    if options.sweep and options.only is None:
        idle = [each.history.name for each in campaign.outcomes if not each.report['fired']]
        ok('the fault of each case has fired', not idle, *idle)
    if options.seeds and len(options.seeds) > 1 and options.only is None and not options.calm:
        if fault_kinds := list(dict.fromkeys(filter(None, map(kind_plans.main_kind, options.seeds)))):
            campaign.require_faults(fault_kinds)
        if options.kind == 'short':  # Their power cuts exceed the tolerated faults on purpose.
            campaign.require_answers(kind_plans.answers)
        else:
            campaign.require_tolerance()
    if options.tour == 'all' and len(campaign.outcomes) == len(cases):
        check_pairs(campaign.outcomes)
    campaign.sum_up()


play(test, lambda: None)
