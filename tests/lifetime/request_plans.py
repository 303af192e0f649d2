"""Draws the histories of `--requests`. Ann and Ben approve each other's changes, some of which are rivals. Cy leaves
requests that nobody approves, and tampers with the records. Meanwhile commands and a vault are killed."""
from event_table import EVENTS
from history_text import CHECKED, SETUP, Fault, History
from plans import CALLER_POINTS, Drawing

KEYS = 'replicated-key', 'threshold-signer', 'threshold-cipher', 'split-secret'
FAULTS = 'kill', 'pause', 'partition', 'power-cut'
HEALED = 5  # Only every fifth history goes on to the healing, which takes most of the time.
# For each state of a key: what happens to it, with its weight and the state that follows.
CHANGES = {
    'active': {'freeze': (5, 'frozen'), 'allow': (3, 'lent'), 'widen-alone': (2, 'active'),
               'destroy-alone': (2, 'active'), 'delete': (1, 'deleted')},
    'frozen': {'unfreeze': (5, 'active'), 'unfreeze-alone': (2, 'frozen'), 'unfreeze-late': (3, 'frozen')},
    'lent': {'disallow': (1, 'active')},
}


def main_kind(seed):
    return FAULTS[seed % len(FAULTS)]


class RequestDrawing(Drawing):
    def draw_things(self):
        for admin, kind in zip(('ann', 'ben'), self.dice.sample(KEYS, 2)):
            self.add(SETUP, 'create', kind, 'ann')
            state = self.dice.choice(['active', 'frozen'])
            if state == 'frozen':
                self.add(SETUP, 'freeze', kind, 'cy')
            for _ in range(3):
                if state in CHANGES:
                    event = self.pick({event: weight for event, (weight, _) in CHANGES[state].items()
                                       if EVENTS[event].concerns(kind)})
                    state = CHANGES[state][event][1]
                    self.add(admin, event, kind, 'cy' if event.endswith('-alone') else admin)

    def draw_others(self):
        for lane, admin in ('first', 'ann'), ('rival', 'ben'):
            self.add(lane, 'regroup', person=admin)
            self.add(lane, 'approve-again', person=admin)
        self.add('cy', 'regroup-alone', person='cy')
        for _ in range(self.dice.randint(3, 6)):
            self.add('cy', 'tamper', person='cy')
        # Whatever is left in the records must keep nobody from making a change, and must undo none.
        for event, admin in ('tamper', 'cy'), ('approve-again', 'ben'), ('regroup', 'ann'):
            self.add(CHECKED, event, person=admin)

    def draw_faults(self):
        """The first fault is a vault's, and the others kill a requester or an approver."""
        changes = [i for i, step in enumerate(self.steps) if step.lane in ('ann', 'ben', 'first', 'rival')]
        first = min((next(i for i in changes if self.steps[i].lane == lane) for lane in ('ann', 'ben')),
                    key=lambda i: self.steps[i].delay)
        faults = [(first, self.fault(main_kind(self.seed), self.steps[first], True))]
        for i in self.dice.sample(changes, 0 if self.is_tolerable else self.dice.randint(1, 3)):
            caller, point = self.caller(self.steps[i]), self.dice.choice(list(CALLER_POINTS))
            faults.append((i, Fault('kill', {'on': caller, 'for': self.between(1, 300), 'when': caller, 'at': point,
                                             'nth': self.dice.randint(1, 4 * CALLER_POINTS[point])})))
        for i, fault in faults:
            self.steps[i] = self.steps[i]._replace(faults=(*self.steps[i].faults, fault))

    def history(self):
        self.is_tolerable = self.seed // len(FAULTS) % 2 == 0
        self.draw_things()
        self.draw_others()
        self.draw_faults()
        lanes = [SETUP, 'ann', 'ben', 'first', 'rival', 'cy', CHECKED]
        maintainer, checks = ('first', 'all') if self.seed % HEALED == 1 else ('never', 'quorum')
        return History(tuple(sorted(self.steps, key=lambda step: lanes.index(step.lane))), self.seed, self.pace,
                       maintainer, checks=checks, name=f'requests of seed {self.seed}')


def drawn(seed):
    return RequestDrawing(seed).history()
