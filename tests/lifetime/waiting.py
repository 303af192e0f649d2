"""Reads waiting.tsv, the histories that the product is known to fail."""
import os
import re
from typing import NamedTuple

from life import happenings
from model import Step


class Row(NamedTuple):
    thing: str
    events: str
    check: str
    symptom: str
    reason: str

    def steps(self):
        steps = [Step(event, self.thing, twist=twist)
                 for event, _, twist in (word.partition(':') for word in self.events.split())]
        return steps if any(step.event == 'create' for step in steps) else [Step('create', self.thing), *steps]

    def explains(self, violation):
        return violation.check == self.check and re.search(self.symptom, str(violation))

    def is_completed_by(self, history, step):
        """A restore cannot be avoided once all vaults are lost, so the loss counts as the last event."""
        *earlier, last = self.events.removesuffix(' restore').split()
        past = iter(history)
        return last in happenings(step) and all(any(word in names for names in past) for word in earlier)


with open(os.path.join(os.path.dirname(os.path.abspath(__file__)), 'waiting.tsv')) as file:
    ROWS = [Row(*line.rstrip('\n').split('\t')) for line in file if not line.startswith('#')]


def blocks(life, step):
    """Whether the step would give some thing a history that is listed."""
    histories = {step.thing: [], **{thing.kind: thing.history for thing in life.concerned(step)}}
    return any(row.is_completed_by(histories[row.thing], step) for row in ROWS if row.thing in histories)


def excuses(kind, event):
    """Whether no history at all can cover this pair."""
    return any(row.thing == kind and row.events in ('create', event) for row in ROWS)
