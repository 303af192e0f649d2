"""The part of test_model.py that reads from the steps of short histories what consecutive seeds cover."""
from collections import defaultdict
from functools import cache
from itertools import product

import short_plans
from event_table import EVENTS
from harness.reference import ok
from history_text import HOLDER, SETUP
from listed_things import ALL_THINGS
from plans import VAULTS
from restriction_plans import OUTAGES, REPLICATED, RESTRICTIONS
from troubles import KINDS

# The aims and kinds repeat after 120 seeds, and no rotation of faults takes more than eleven times as many.
SEEDS = range(1, 13 * 120 + 1)


def pairs(*events, having=None):
    return {(kind, event) for kind, event in product(ALL_THINGS, events)
            if EVENTS[event].concerns(kind) and (not having or getattr(ALL_THINGS[kind][0], having))}


CHANGES = pairs('create', 'rotate', 'rotate-fresh', 'reshare')
EXPECTED = {
    'power cut after use': pairs('use', having='logged_as'),
    'missed restriction': pairs(*RESTRICTIONS),
    'power cut after write': CHANGES | pairs('use', having='shares_key'),
    'collision on path': {('path0', 'put')},
    'reused approval of use': pairs('present'),
    'repair after restriction': pairs(*RESTRICTIONS),
    'power cut after restriction': pairs(*RESTRICTIONS),
    'one faulty vault': (pairs('use') - {(kind, 'use') for kind, _ in pairs('present')}) | pairs('present'),
    'collision on key': pairs('rotate') | {('shared', 'rotate-shared')},
    'reused approval of change': pairs('unfreeze', 'allow'),
    'lone administrator': pairs('widen-alone', 'replace-alone', 'destroy-alone', 'unfreeze-alone'),
    'interrupted change': (CHANGES | pairs('freeze', 'delete')) - pairs('create', having='needs_roster'),
}


def nodes_with(step, kind, **fields):
    return {fault.node for fault in step.faults if fault.kind == kind and fields.items() <= fault.fields.items()}


def is_aimed_at(aim, step, following):
    if aim.startswith('power cut'):
        return nodes_with(step, 'slow-write') & nodes_with(following, 'power-cut') and not following.delay
    if aim == 'interrupted change':
        return step.faults
    return step.lane != SETUP or aim in ('repair after restriction', 'reused approval of change')


def facts(history):
    """Each is a tuple, which names an aim and what it has met."""
    aim, outages = history.name.partition('(')[2].rstrip(')'), set()
    yield aim,
    for step, following in zip(history.steps, history.steps[1:] + history.steps[:1]):
        outages |= {fault.kind for fault in step.faults if fault.node == HOLDER}
        if (step.thing, step.event) not in EXPECTED[aim] or not is_aimed_at(aim, step, following):
            continue
        yield from ((aim, step.thing), (aim, step.event), (aim, step.thing, step.event))
        for outage in outages:
            yield from ((aim, outage), (aim, step.thing, outage))
        if step.thing in REPLICATED:
            yield aim, 'replica', step.event
            if outages & set(short_plans.ABSENCES):
                yield aim, 'absent replica', step.event
        slowed = nodes_with(step, 'slow-write', **short_plans.LAST_KV_REQUEST)
        if slowed == nodes_with(following, 'power-cut', keep=0) == set(VAULTS):
            yield aim, 'unsynced record', step.event


@cache
def seeds_by_fact():
    found = defaultdict(list)
    for seed in SEEDS:
        for fact in set(facts(short_plans.drawn(seed))):
            found[fact].append(seed)
    return found


def longest_wait(fact):
    seeds = [SEEDS.start - 1, *seeds_by_fact()[fact], SEEDS.stop]
    return max(later - earlier for earlier, later in zip(seeds, seeds[1:]))


def every_window(length, what, wanted):
    missing = [fact for fact in wanted if longest_wait(fact) > length]
    ok(f'any {length} consecutive seeds have {what}', not missing, *missing)


def test_windows():
    ok('each aim has its expected things', set(EXPECTED) == {aim.name for aim in short_plans.AIMS})
    every_window(30, 'every aim', product(EXPECTED))
    for aim, expected in EXPECTED.items():
        kinds, events = map(set, zip(*expected))
        every_window(120, f'"{aim}" with {len(kinds)} kinds and {len(events)} events', product([aim], kinds | events))
    every_window(120, 'a power cut and a faulty vault for every kind of the model',
                 product(['power cut after write', 'one faulty vault'], ALL_THINGS))
    every_window(120, 'each restriction missed by a replica',
                 product(['missed restriction'], ['absent replica'], RESTRICTIONS))
    every_window(120, 'each restriction of a replica before a repair and a power cut',
                 product(['repair after restriction', 'power cut after restriction'], ['replica'], RESTRICTIONS))
    every_window(120, 'a power cut that loses what a KV overwrite has not synced',
                 [('power cut after write', 'unsynced record', 'use')])
    every_window(120, 'each outage during a restriction', product(['missed restriction'], OUTAGES))
    every_window(120, 'each fault of one vault', product(['one faulty vault'], KINDS))


def test_rotations():
    """Two rotations that kept step would leave some of these out for ever."""
    every_window(11 * 120, 'each aim with each event of each kind',
                 [(aim, *pair) for aim, expected in EXPECTED.items() for pair in expected])
    every_window(11 * 120, 'each kind with each fault', product(['one faulty vault'], ALL_THINGS, KINDS))
    every_window(6 * 120, 'each kind with each absence during a restriction',
                 product(['missed restriction'], dict(pairs(*RESTRICTIONS)), short_plans.ABSENCES))
