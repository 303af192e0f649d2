"""Draws the histories of `--customers`, which are short. A customer splits a secret and goes away. The team then makes
one change during faults, and a few more afterwards."""
from event_table import EVENTS
from history_text import CHECKED, SETUP, History
from plans import ADMINS, VAULTS, Drawing, main_kind
from troubles import KINDS

SECRET = 'customers-secret'
SUCCESSOR = f'vault-{len(VAULTS) + 1}'
TROUBLED = 'repair', 'lose', 'repair', 'replace', 'idle', 'join', 'lose'  # The faults meet one of these events.
REBUILDING = 'repair', 'idle'  # These follow a loss. In the second, only the maintainer rebuilds the share.
LATER = {'lose': 4, 'replace': 3, 'lose-two': 2, 'lose-unattended': 2, 'create-another': 3, 'kill': 1, 'silence': 1,
         'restart-all': 1, 'wait': 1, 'leave': 1, 'lose-laptop': 1}
# A running host's successor has a new address. The customer needs one of the invitation's, even while a vault is down.
MOVES_MAX = 2


class CustomerDrawing(Drawing):
    def add_event(self, lane, event, place=None):
        thing = SECRET if event in ('create', 'create-another', 'kill', 'silence') else ''
        if event.startswith(('lose', 'replace')) and event != 'lose-laptop':
            thing = place or self.dice.choice(VAULTS)
        person = self.dice.choice(ADMINS[1:]) if event in ('leave', 'lose-laptop') else 'ann'
        self.add(lane, event, thing, person, EVENTS[event].can_omit and self.dice.random() < 0.5)

    def draw_crowd(self, event):
        """Within the tolerance, the faults are at the place of the vault that leaves."""
        place = self.weak_vault
        if event in REBUILDING:
            self.add(SETUP, 'lose', place, 'ann', omits=True)
        if event in (*REBUILDING, 'lose') or (event == 'replace' and self.dice.random() < 0.5):
            self.weak_vault = SUCCESSOR
        self.add_event('ann', event, place)
        step = self.steps[-1]
        kinds = [main_kind(self.seed), *self.dice.choices(KINDS, k=self.dice.randint(1, 3))]
        self.steps[-1] = step._replace(faults=tuple(self.fault(kind, step, not i) for i, kind in enumerate(kinds)))
        for use in 'verify', 'status', 'verify':
            self.add('users', use, SECRET * (use == 'verify'), 'cy')

    def draw_later(self):
        """In every fifth history, no host that has had a share from the customer is left."""
        if self.seed % 5 == 0:
            for place in self.dice.sample(VAULTS, len(VAULTS)):
                self.add_event(CHECKED, 'lose-unattended', place)
        else:
            for _ in range(2):
                moves = sum(step.event == 'replace' for step in self.steps)
                self.add_event(CHECKED, self.pick(LATER if moves < MOVES_MAX else {**LATER, 'replace': 0}))

    def history(self):
        event = TROUBLED[self.seed % len(TROUBLED)]
        self.add_event(SETUP, 'create')
        for optional in 'create-another', 'repair':  # A repair stores the secret in the team's records.
            if self.dice.random() < 0.3:
                self.add_event(SETUP, optional)
        self.draw_crowd(event)
        self.draw_later()
        maintainer = 'first' if event == 'idle' else self.dice.choice(['first', 'late', 'never'])
        return History(tuple(self.steps), self.seed, self.pace, maintainer, checks='status', deployment='sealed',
                       agents='none', name=f'customers of seed {self.seed}')


def drawn(seed):
    return CustomerDrawing(seed).history()
