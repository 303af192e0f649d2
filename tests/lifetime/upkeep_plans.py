"""Draws the histories of `--upkeep`, which are short. A key is deleted and restored, mostly after another has taken its
name. A second thing is restricted or created during a fault. Hosts are then lost, and only the maintainer repairs."""
from history_text import SETUP, UNREPAIRED, Fault, History
from plans import VAULTS, Drawing
from restored_things import RESTORED_THINGS
from restriction_plans import CROWD_MS, RESTRICTIONS

# The second thing, and the event that meets the fault.
TROUBLES = (('split-secret', 'freeze'), ('split-secret', 'create'), ('replicated-key', 'disallow'), ('disk', 'freeze'),
            ('split-secret', 'disallow'), ('disk', 'create'), ('threshold-cipher', 'retire-versions'),
            ('threshold-signer', 'freeze'), ('replicated-key', 'retire-versions'), ('threshold-cipher', 'create'),
            ('replicated-key', 'freeze'))
OUTAGES = 'kill', 'pause', 'power-cut'


def main_kind(seed):
    return None


class UpkeepDrawing(Drawing):
    def draw_restored(self):
        kind = list(RESTORED_THINGS)[self.seed % len(RESTORED_THINGS)]
        self.add(SETUP, 'create', kind, 'ann')
        self.add(SETUP, 'delete-and-restore', kind, 'ann', omits=self.seed % 5 == 0)
        if self.dice.random() < 0.7:
            self.add(SETUP, 'unfreeze', kind, 'ann')

    def draw_trouble(self):
        kind, event = TROUBLES[self.seed % len(TROUBLES)]
        fields = {'on': self.weak_vault, 'for': CROWD_MS}
        if event == 'create':
            fields.update({'for': self.between(100, 40_000), 'when': self.weak_vault, 'nth': self.dice.randint(1, 6),
                           'at': 'send:*:response:20?'})
        else:
            # A frozen copy takes a narrower policy on other conditions than an active one.
            is_frozen = event == 'disallow' and self.dice.random() < 0.5
            for earlier in filter(None, ['create', RESTRICTIONS[event][1], 'freeze' * is_frozen]):
                self.add(SETUP, earlier, kind, 'ann')
        self.add('crowd', event, kind, 'ann' if event == 'create' else 'ben')
        self.steps[-1] = self.steps[-1]._replace(faults=(Fault(self.dice.choice(OUTAGES), fields),))

    def history(self):
        self.draw_restored()
        self.draw_trouble()
        for vault in self.dice.sample(VAULTS, self.dice.choice([1, 1, 1, 1, 1, 2])):
            self.add(UNREPAIRED, 'lose-to-maintainer', vault, 'ann')
        steps = sorted(self.steps, key=lambda step: [SETUP, 'crowd', UNREPAIRED].index(step.lane))
        return History(tuple(steps), self.seed, self.pace, checks='upkeep', agents='none',
                       name=f'upkeep of seed {self.seed}')


def drawn(seed):
    return UpkeepDrawing(seed).history()
