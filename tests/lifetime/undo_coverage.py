"""The part of test_model.py that checks undo.tsv, and reads from the steps of undo histories what their seeds cover."""
from collections import defaultdict
from itertools import product

import undo_plans
import undo_table
from customer_things import KNOWN_THINGS
from event_table import EVENTS
from harness.reference import ok
from history_text import UNDO
from undo_table import CELLS, PAIRED, RESTORES, column_of, row_of
from undo_things import BYSTANDERS

SAMPLE = 12
# The groups of rows, the pairs of columns and the endings repeat after 588 seeds.
SEEDS = range(1, 2 * 588 + 1)


def test_table():
    found = list(undo_table.gaps(KNOWN_THINGS, EVENTS))
    ok('every kind of thing and every event has its cells in undo.tsv', not found, *found)
    ok('a new thing and a new event have none',
       list(undo_table.gaps([*KNOWN_THINGS, 'token'], [*EVENTS, 'melt'])) == [*found, 'token is in 0 rows',
                                                                              'melt is in 0 rows'])


def facts(history):
    """The cells, the pairs of columns and the pairs of each item. A step of the history's creator prepares another."""
    steps = [step for step in history.steps if step.lane == UNDO]
    restores = {column_of(step.event) for step in steps} & set(RESTORES)
    for kind in {step.thing for step in steps if step.event == 'bring-back'} - set(BYSTANDERS):
        item = row_of(kind)['item']
        columns = [column_of(step.event) for step in steps if step.thing == kind and column_of(step.event) in PAIRED]
        yield from (('cell', item, column) for column in {*columns, *restores})
        for i, first in enumerate(columns):
            yield from (fact for second in columns[i + 1:] for fact in (('pair', first, second), (item, first, second)))


def test_windows():
    seeds = defaultdict(list)
    for seed in SEEDS:
        for fact in set(facts(undo_plans.drawn(seed))):
            seeds[fact].append(seed)

    def every_window(length, what, wanted):
        bounds = {fact: [SEEDS.start - 1, *seeds[fact], SEEDS.stop] for fact in wanted}
        missing = [fact for fact, each in bounds.items() if any(b - a > length for a, b in zip(each, each[1:]))]
        ok(f'any {length} consecutive seeds of --undo have {what}', not missing, *missing)

    missing = [cell for cell in CELLS if seeds[('cell', *cell)][0] > SAMPLE]
    ok(f'the seeds 1 to {SAMPLE} of --undo, which the long tier runs, have every cell', not missing, *missing)
    every_window(21, f'all {len(CELLS)} cells', [('cell', *cell) for cell in CELLS])
    every_window(49, 'every ordered pair of events', product(['pair'], PAIRED, PAIRED))
    every_window(147, 'every ordered pair for each kind of item',
                 [(item, first, second) for (item, first), second in product(CELLS, PAIRED)
                  if first in PAIRED and (item, second) in CELLS])
