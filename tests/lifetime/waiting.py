"""Reads waiting.tsv, the histories that the product is known to fail."""
import fnmatch
import os
import re
from typing import NamedTuple

from life import happenings
from model import Step
from things import THINGS


class Row(NamedTuple):
    thing: str
    events: str
    check: str
    symptom: str
    reason: str

    def steps(self):
        kind = fnmatch.filter(THINGS, self.thing)[0]
        steps = [Step(event, kind, twist=twist)
                 for event, _, twist in (word.split('|')[0].partition(':') for word in self.events.split())]
        return steps if any(step.event == 'create' for step in steps) else [Step('create', kind), *steps]

    def explains(self, violation):
        return violation.check == self.check and re.search(self.symptom, str(violation))

    def is_completed_by(self, history, step):
        """A restore cannot be avoided once all vaults are lost, so the loss counts as the last event."""
        *earlier, last = [set(word.split('|')) for word in self.events.removesuffix(' restore').split()]
        past = iter(history)
        return last & happenings(step) and all(any(word & names for names in past) for word in earlier)


with open(os.path.join(os.path.dirname(os.path.abspath(__file__)), 'waiting.tsv')) as file:
    ROWS = [Row(*line.rstrip('\n').split('\t')) for line in file if not line.startswith('#')]


def blocks(life, step):
    """Whether the step would give some thing a history that is listed."""
    histories = {step.thing: [], **{thing.kind: thing.history for thing in life.concerned(step)}}
    return any(row.is_completed_by(histories[kind], step)
               for row in ROWS for kind in fnmatch.filter(histories, row.thing))


def excuses(kind, event):
    """Whether no history at all can cover this pair."""
    return any(fnmatch.fnmatch(kind, row.thing) and row.events in ('create', event) for row in ROWS)
