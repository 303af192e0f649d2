"""Draws the histories of `--restrictions`: one vault misses a restriction, returns, and is not repaired.

Ann owns the things. Ben and Cy restrict them, and one of them may then leave the team."""
import math

from event_table import EVENTS
from history_text import SETUP, UNREPAIRED, Fault, History, Step
from harness.reference import AGENTS
from plans import ADMINS, THING_WEIGHTS, VAULTS, Drawing
from things import THINGS
from troubles import OLD_DISK
from user_model import EVERYTHING

# Each restriction of a thing, with its weight and the step that makes it possible.
RESTRICTIONS = {'freeze': (4, None), 'delete': (2, None), 'disallow': (3, 'allow'), 'retire': (3, 'promote'),
                'retire-versions': (3, 'rotate')}
OUTAGES = 'kill', 'partition', 'pause', 'power-cut', 'full-disk', OLD_DISK
AFTERWARDS = {'': 4, 'dismiss': 2, 'replace': 3, 'lose': 1, 'restart-all': 1.5, 'join': 1, 'backup': 1, 'repair': 1}
CROWD_MS = 600_000  # Faults end with the crowd.
# Only a replica can serve alone, so these show a vault that ignores a restriction.
REPLICATED = 'replicated-key', 'imported-key', 'application-replicas'


def main_kind(seed):
    """Consecutive seeds have different outages. The shift lets every kind of thing meet each of them."""
    return OUTAGES[(seed + (seed - 1) // math.lcm(len(THINGS), len(OUTAGES))) % len(OUTAGES)]


class RestrictionDrawing(Drawing):
    def restrict(self, kind, admin):
        weights = {event: weight for event, (weight, _) in RESTRICTIONS.items() if EVENTS[event].concerns(kind)}
        event = self.pick(weights)
        self.add(SETUP, 'create', kind, 'ann')
        if RESTRICTIONS[event][1]:
            self.add(SETUP, RESTRICTIONS[event][1], kind, 'ann')
        self.add(admin, event, kind, admin)

    def draw_things(self):
        """Consecutive seeds take every kind in turn."""
        first = list(THINGS)[self.seed % len(THINGS)]
        second = self.pick({kind: 1 + 4 * (kind in REPLICATED) for kind in THING_WEIGHTS
                            if kind != first and not (first.startswith('kv-') and kind.startswith('kv-'))})
        self.kinds = [first, second]
        is_served = any(THINGS[kind][0].owner in AGENTS for kind in self.kinds)
        suspended = self.pick({'': 5, EVERYTHING: 3, AGENTS[0]: 4 * is_served})
        # An agent cannot delete a secret during a suspension.
        secrets = [kind for kind in self.kinds if kind.startswith('kv-')]
        spared = suspended and self.dice.choice(secrets or self.kinds)
        for kind, admin in zip(self.kinds, ADMINS[1:]):
            if kind == spared:
                self.add(SETUP, 'create', kind, 'ann')
                self.add(admin, 'suspend', suspended, admin)
            else:
                self.restrict(kind, admin)

    def draw_others(self):
        for kind in self.kinds:
            if EVENTS['sabotage'].concerns(kind):
                self.add('thief', 'sabotage', kind, AGENTS[0])
                self.add(UNREPAIRED, 'sabotage', kind, AGENTS[0])
            self.add('users', self.pick({'verify': 1, 'attempt': 3}), kind, 'ann')
        if main_kind(self.seed) == 'full-disk':  # That vault writes its log again only after a restart.
            self.add(UNREPAIRED, 'restart-all')
        for event in filter(None, dict.fromkeys(self.pick(AFTERWARDS) for _ in range(2))):
            if event in ('replace', 'lose'):
                self.add(UNREPAIRED, event, self.dice.choice([self.weak_vault, *VAULTS]), 'ben', omits=True)
                break
            if event == 'dismiss' and self.dice.random() < 0.5:  # while the vault is still away
                self.steps.append(Step('cy', event, '', 'cy', delay=30))
            else:
                self.add(UNREPAIRED, event, '', {'dismiss': 'cy', 'repair': 'ann'}.get(event, 'ben'))

    def draw_faults(self):
        """The vault fails with the first restriction, and in most histories stays away until the last one has ended."""
        kind = main_kind(self.seed)
        fields = {'on': self.weak_vault, 'for': CROWD_MS if self.dice.random() < 0.7 else self.between(50, 20_000)}
        if kind == 'partition':
            fields[self.dice.choice(['to', 'from'])] = 'all'
        firsts = [next(i for i, step in enumerate(self.steps) if step.lane == admin) for admin in ADMINS[1:]]
        i = min(firsts, key=lambda i: self.steps[i].delay)
        if kind != OLD_DISK and self.dice.random() < 0.3:
            fields.update(when=self.steps[i].person, nth=self.dice.randint(1, 8), at='send:*:[A-Z]*')
        self.steps[i] = self.steps[i]._replace(faults=(Fault(kind, fields),))
        for i, step in enumerate(self.steps):
            if step.lane == 'thief' and self.dice.random() < 0.5:  # It keeps a lease.
                self.steps[i] = step._replace(faults=(Fault('pause', {
                    'on': AGENTS[0], 'for': self.between(2000, 40_000), 'nth': self.dice.randint(1, 16),
                    'at': 'send:*:P*:/v1/team/*'}),))

    def history(self):
        self.draw_things()
        self.draw_others()
        self.draw_faults()
        lanes = [SETUP, *ADMINS, 'users', 'thief', UNREPAIRED]
        # Healing costs as much as all the rest, but only it shows what a thief has destroyed.
        heals = self.dice.random() < 0.15 or any(step.lane == 'thief' for step in self.steps)
        return History(tuple(sorted(self.steps, key=lambda step: lanes.index(step.lane))), self.seed, self.pace,
                       checks='restrictions' if heals else 'ended', name=f'restrictions of seed {self.seed}')


def drawn(seed):
    return RestrictionDrawing(seed).history()
