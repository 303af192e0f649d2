"""Gives each seed of the short histories its aim, its things and their events.

The aims repeat after ROUND seeds, and the kinds of thing after CYCLE seeds. It therefore does not matter at which seed
a run of that length begins."""
import math
import random
from typing import Callable, NamedTuple

from event_table import EVENTS
from listed_things import ALL_THINGS
from restriction_plans import REPLICATED

ROUND, CYCLE = 30, 120


class Case(NamedTuple):
    kind: str
    event: str
    is_fixed: bool  # Every cycle has this event with this kind.


def clash(kind, other):
    """A step names its thing by the kind, and the freeze of a KV key stops every secret in the mount."""
    return kind == other or (ALL_THINGS[kind][0].shares_key and ALL_THINGS[other][0].shares_key)


class Aim(NamedTuple):
    """It applies to each kind of thing that takes part in one of its events."""
    draw: Callable  # adds the steps, and returns the setting `checks`
    share: int  # of the seeds in a round
    events: tuple = ()
    allows: Callable = lambda thing, event: True  # gets the thing's class

    @property
    def name(self):
        return self.draw.__name__.replace('_', ' ')

    @property
    def turns(self):
        return self.share * CYCLE // ROUND

    def events_of(self, kind):
        return [event for event in self.events
                if EVENTS[event].concerns(kind) and self.allows(ALL_THINGS[kind][0], event)]

    def cases(self, cycle):
        """Each event has a fixed case, if possible with a replica, since only that can serve alone. Each kind takes its
        other events in successive cycles. Their order changes, so that it keeps step with no other rotation."""
        cases = [Case(next(kind for kind in (*REPLICATED, *ALL_THINGS) if event in self.events_of(kind)), event, True)
                 for event in self.events]
        for kind in ALL_THINGS:
            if events := [event for event in self.events_of(kind) if Case(kind, event, True) not in cases]:
                random.Random(f'{self.name} {kind} {cycle // len(events)}').shuffle(events)
                cases.append(Case(kind, events[cycle % len(events)], False))
        return cases

    def deal(self, cycle):
        """Returns the cases of each turn. If there are fewer cases than turns, the first ones come again."""
        cases, hands = self.cases(cycle), [[] for _ in range(self.turns)]
        for case in (cases * self.turns)[:max(len(cases), self.turns)]:
            min((hand for hand in hands if not any(clash(case.kind, each.kind) for each in hand)), key=len).append(case)
        return hands


class Turn:
    """One seed's place among those of its aim."""

    def __init__(self, aims, seed):
        order = [aim for lap in range(ROUND) for aim in aims if aim.share > lap] * (CYCLE // ROUND)
        assert len(order) == CYCLE, f'the shares of the aims must add up to {ROUND}'
        self.cycle, place = divmod(seed - 1, CYCLE)
        self.aim = order[place]
        self.number = order[:place].count(self.aim)
        self.cases = self.aim.deal(self.cycle)[self.number]

    def take(self, choices):
        """The turns take these one after another. A cycle advances by a number that is coprime to theirs, so that each
        turn meets every choice, and by no more than its turns, so that none is passed over."""
        stride = max(n for n in range(1, self.aim.turns + 1) if math.gcd(n, len(choices)) == 1)
        return choices[(self.number + self.cycle * stride) % len(choices)]
