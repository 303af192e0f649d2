"""Draws the histories of `--customers`, which are short. A customer splits a secret and goes away. The team then makes
one change during faults, and a few more afterwards. In every second hundred of seeds, the vaults' build
changes instead."""
import plans
from event_table import EVENTS
from history_text import CHECKED, SETUP, History
from plans import ADMINS, VAULTS, Drawing
from troubles import KINDS

SECRET = 'customers-secret'
SUCCESSOR = f'vault-{len(VAULTS) + 1}'
TROUBLED = 'repair', 'lose', 'repair', 'replace', 'idle', 'join', 'lose'  # The faults meet one of these events.
REBUILDING = 'repair', 'idle'  # These follow a loss. In the second, only the maintainer rebuilds the share.
LATER = {'lose': 4, 'replace': 3, 'lose-two': 2, 'lose-unattended': 2, 'create-another': 3, 'kill': 1, 'silence': 1,
         'restart-all': 1, 'wait': 1, 'leave': 1, 'lose-laptop': 1}
# A running host's successor has a new address. The customer needs one of the invitation's, even while a vault is down.
MOVES_MAX = 2
RECOVERABLE = 'recoverable-secret'
UPGRADES = {'upgrade': 2, 'force-upgrade': 4, 'stop-and-upgrade': 2}
ANSWERS = {'early': 2, 'late': 3, 'decline': 2, 'away': 2}


def changes_builds(seed):
    return (seed - 1) // 100 % 2 == 1


def main_kind(seed):
    return None if changes_builds(seed) else plans.main_kind(seed)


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


class BuildDrawing(Drawing):
    """Each step gets a moment, by which it is sorted. The hosts are replaced at the moments 1 to 4."""

    def at(self, moment, event, thing=''):
        self.moments.append(moment)
        self.add(CHECKED, event, thing, 'ann', EVENTS[event].can_omit and self.dice.random() < 0.4)

    def draw_customer(self, secret):
        dice, answer = self.dice, self.pick(ANSWERS)
        self.at(dice.uniform(0, 2) if dice.random() < 0.1 else -1, 'create', secret)
        if answer == 'decline':
            self.at(dice.uniform(0, 3), 'decline', secret)
        elif answer != 'away':
            self.at(dice.uniform(0, 1) if answer == 'early' else dice.uniform(1, 4), 'accept', secret)
        if dice.random() < 0.6:
            self.at(dice.uniform(3, 5), 'revive' if secret == RECOVERABLE else 'accept', secret)

    def history(self):
        self.moments = []
        self.at(0, 'announce')
        for moment, place in enumerate(self.dice.sample(VAULTS, len(VAULTS)), 1):
            self.at(moment, self.pick(UPGRADES), place)
        if self.dice.random() < 0.25:  # A third build follows before every host has the second.
            self.at(self.dice.uniform(1, 3), 'announce')
        for secret in SECRET, RECOVERABLE:
            self.draw_customer(secret)
        creations = [i for i, step in enumerate(self.steps) if step.event == 'create']
        self.moments[min(creations, key=self.moments.__getitem__)] = -1  # Only a team with customers announces.
        steps = [step for _, step in sorted(zip(self.moments, self.steps), key=lambda pair: pair[0])]
        return History(tuple(steps), self.seed, self.pace, checks='lost', deployment='sealed', agents='none',
                       name=f'customers and builds of seed {self.seed}')


def drawn(seed):
    return (BuildDrawing if changes_builds(seed) else CustomerDrawing)(seed).history()
