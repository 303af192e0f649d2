"""Draws a history from a seed, and plans the tours of all pairs of a thing and an event.

A plan only guesses which steps will be possible. The model skips a step that is not."""
import math
import random

from event_table import EVENTS, TOURED
from history_text import ALONE, CHECKED, SETUP, Fault, History, Step
from harness.reference import AGENTS, APP
from things import THINGS, Served
from troubles import KINDS, OLD_DISK

ADMINS = 'ann', 'ben', 'cy'
VAULTS = [f'vault-{number}' for number in range(1, 5)]
# The others take too long to create, or have events that assume that nothing else happens.
THING_WEIGHTS = {'replicated-key': 3, 'threshold-signer': 3, 'threshold-cipher': 3, 'transit-key': 2, 'split-secret': 2,
                 'kv-secret': 1, 'threshold-agreer': 1, 'imported-key': 1, 'disk': 1, 'application-key': 1,
                 'application-replicas': 1, 'data-owners-key': 1, 'unlinkable-secret': 1, 'threshold-ecdsa': 2}
# For each state of a thing: the changes that it allows, with their weights and the state that follows.
CHANGES = {
    'active': {'rotate': (4, 'active'), 'freeze': (5, 'frozen'), 'reshare': (2, 'active'),
               'rotate-fresh': (1, 'active'), 'allow': (2, 'lent'), 'promote': (3, 'promoted'),
               'delete': (1.5, 'absent'), 'widen-alone': (0.3, 'active'), 'replace-alone': (0.3, 'active'),
               'destroy-alone': (0.3, 'active')},
    'frozen': {'attempt': (3, 'frozen'), 'unfreeze': (2, 'active'), 'delete': (0.5, 'absent')},
    'lent': {'disallow': (1, 'active')},
    'promoted': {'retire': (1, 'active')},
    'absent': {'create': (1, 'active')},
}
CHANGES_ROSTER = 'create', 'promote'  # for a data owner's key, so only the operator's lane could have them
OPERATIONS = {'replace': 4, 'lose': 1.5, 'update': 2, 'join': 2, 'repair': 4, 'backup': 1, 'status': 2}
APPROVED = 'unfreeze', 'allow', 'promote', 'delete', 'replace', 'lose', 'join', 'regroup'
PLANNED_CHANGES = 'replace', 'update', 'join'
EVERYDAY_KEYS = 'threshold-signer', 'threshold-cipher', 'replicated-key', 'threshold-ecdsa'
REQUESTS = {'put': 4, 'get': 4, 'encrypt': 2, 'rotate-shared': 1.5}
EPILOGUES = [['lose-all', 'restore'], ['lose-two'], ['leave'], ['lose-laptop'], ['wait'], ['lose-unattended']]
# Points of a step's caller, with about as many of each as a command passes.
CALLER_POINTS = {'send:*:[A-Z]*': 40, 'send:*:POST:/v1/keys*': 16, 'send:*:P*:/v1/team/*': 16, 'file:*': 12}
# A fault of these kinds has an effect only if its node does this.
OWN_POINTS = {'slow-write': 'sync:*', 'power-cut': 'sync:*', 'full-disk': 'file:write:*', 'reset': 'send:*',
              'short-write': 'send:*'}
ON_CALLERS = [kind for kind in KINDS if kind not in (OLD_DISK, 'slow-write')]


def main_kind(seed):
    """Each history is sure to have a fault of this kind."""
    return KINDS[seed % len(KINDS)]


class Drawing:
    def __init__(self, seed):
        self.seed, self.dice = seed, random.Random(seed)
        self.is_tolerable = seed % 2 == 0 or self.dice.random() < 0.2
        self.weak_vault, self.pace = self.dice.choice(VAULTS), self.dice.choice([50, 200, 200, 1000])
        self.states, self.users, self.steps = {}, {}, []

    def pick(self, weights):
        return self.dice.choices(list(weights), list(weights.values()))[0]

    def between(self, least, most):
        """Each order of magnitude is equally likely."""
        return round(math.exp(self.dice.uniform(math.log(least), math.log(most))))

    def add(self, lane, event, thing='', person='', omits=False):
        delay = 0 if lane in ALONE else self.between(10, 400 if self.dice.random() < 0.8 else 9000) / 1000
        self.steps.append(Step(lane, event, thing, person, omits, delay))

    def change(self, lane, kind, admin):
        allowed = {event: weight for event, (weight, _) in CHANGES[self.states[kind]].items()
                   if EVENTS[event].concerns(kind) and
                   not (kind == 'data-owners-key' and event in CHANGES_ROSTER and lane != SETUP)}
        if allowed:
            event = self.pick(allowed)
            self.states[kind] = CHANGES[self.states[kind]][event][1]
            if event == 'create':
                self.users[kind] = THINGS[kind][0].owner or admin
            self.add(lane, event, kind, admin)

    def draw_things(self):
        """Ben and Cy each look after one thing that exists, and one that they create in the crowd."""
        weights = dict(THING_WEIGHTS)
        for admin in ADMINS[1:]:
            kinds = []
            for _ in range(2):
                kinds.append(self.pick(weights))
                del weights[kinds[-1]]
                self.states[kinds[-1]] = 'absent'
            self.change(SETUP, kinds[0], admin)
            for kind in self.dice.sample([kinds[0], kinds[1], self.dice.choice(kinds)], 3):
                self.change(admin, kind, admin)

    def create_meanwhile(self):
        """A change of the team or its hosts has short phases, which a single creation would rarely meet."""
        start = sum(step.delay for step in self.steps if step.lane == 'ann') + self.dice.random() * self.pace / 400
        for number in range(self.dice.choice([0, 2, 4]) * all(step.lane != 'creator' for step in self.steps)):
            self.steps.append(Step('creator', 'create-another', self.dice.choice(EVERYDAY_KEYS), 'cy',
                                   delay=0 if number else round(start, 3)))

    def draw_others(self):
        for _ in range(self.dice.choice([1, 1, 2])):
            # An update changes one vault after another, so a fault at any vault is beyond the tolerance.
            event = self.pick({**OPERATIONS, 'update': 0} if self.is_tolerable else OPERATIONS)
            vault = self.weak_vault if self.is_tolerable else self.dice.choice(VAULTS)
            can_omit = EVENTS[event].can_omit
            self.add('ann', event, vault * can_omit, 'ann', can_omit and self.dice.random() < 0.5)
            if event == 'lose':
                self.steps[-1] = self.steps[-1]._replace(delay=round(self.steps[-1].delay + 0.5, 3))
            if event in PLANNED_CHANGES:
                self.create_meanwhile()
            if can_omit or event == 'update':
                break
        for _ in range(4):
            event = self.pick({'use': 3, 'verify': 3, 'status': 1})
            self.add('users', event, self.dice.choice(list(self.users)) * (event != 'status'), self.dice.choice(ADMINS))
        for agent in AGENTS:
            for _ in range(6):
                event = self.pick(REQUESTS)
                self.add(agent, event, f'path{self.dice.randrange(2)}' if event in ('put', 'get') else 'shared', agent)

    def caller(self, step):
        """The colleague who approves a change makes most of its calls."""
        if step.event in APPROVED and not step.omits and self.dice.random() < 0.6:
            return next(admin for admin in ADMINS if admin != step.person)
        user = self.users.get(step.thing)
        is_served = user and issubclass(THINGS[step.thing][0], Served) and step.event in ('rotate', 'delete')
        if user and (step.event in ('create', 'use', 'verify', 'attempt') or is_served):
            return 'app' if user == APP else user
        return step.person

    def fault(self, kind, step, is_sure):
        dice, caller = self.dice, self.caller(step)
        # Vaults that are rolled back together vouch for each other, and lose what they had acknowledged.
        node = self.weak_vault if self.is_tolerable or kind == OLD_DISK else dice.choice(VAULTS)
        if kind in ON_CALLERS and not is_sure:
            node = dice.choice([node] * 5 + ['maintainer'] + [caller] * 4 * (not self.is_tolerable))
        fields = {'on': node, 'for': self.between(100, 2000) if dice.random() < 0.3 else self.between(2000, 40000)}
        if kind == 'reset' or (kind in ('kill', 'power-cut') and node not in VAULTS):
            fields['for'] = self.between(1, 300)
        if kind == 'reset' and is_sure:  # It begins after a send, and must last until the next one.
            fields['for'] = 300
        if kind == 'latency':
            fields['by'] = self.between(5, 1500)
        if kind == 'clock-skew':
            fields['by'] = dice.choice([-1, 1]) * self.between(10_000, 7_200_000)
        if kind == 'partition':
            others = ['all', 'all', *[caller, dice.choice(VAULTS)] * (not is_sure)]
            fields[dice.choice(['to', 'from'])] = dice.choice([other for other in others if other != node])
        if kind == 'power-cut':
            fields['keep'] = dice.choice([0, 0, 1, 3])
        if kind in OWN_POINTS and (is_sure or dice.random() < 0.5):
            fields.update(nth=dice.randint(1, 4), at=OWN_POINTS[kind])
        elif kind != OLD_DISK and not is_sure and (node == caller or dice.random() < 0.7):
            point = dice.choice(list(CALLER_POINTS))
            fields.update(when=caller, nth=dice.randint(1, dice.randint(1, CALLER_POINTS[point])), at=point)
        return Fault(kind, fields)

    def draw_faults(self):
        """The first goes with the earliest change, before a host can have left. Changes get more than uses do."""
        kinds = [main_kind(self.seed), *(kind for kind in KINDS if self.dice.random() < 0.3)]
        weights = {i: 4 if step.lane in ADMINS else 1 for i, step in enumerate(self.steps) if step.lane != SETUP}
        firsts = [next(i for i in weights if self.steps[i].lane == admin) for admin in ADMINS[1:]]
        for number in range(self.between(4, 20)):
            i = self.pick(weights) if number else min(firsts, key=lambda i: self.steps[i].delay)
            fault = self.fault(self.dice.choice(kinds) if number else kinds[0], self.steps[i], number == 0)
            self.steps[i] = self.steps[i]._replace(faults=(*self.steps[i].faults, fault))

    def history(self):
        self.draw_things()
        self.draw_others()
        self.draw_faults()
        for event in self.dice.choice(EPILOGUES) if self.dice.random() < 0.1 else ():
            self.add(CHECKED, event, person=self.dice.choice(ADMINS[1:]))
        lanes = [SETUP, *ADMINS, 'creator', 'users', *AGENTS, CHECKED]
        return History(tuple(sorted(self.steps, key=lambda step: lanes.index(step.lane))), self.seed, self.pace,
                       'first', name=f'seed {self.seed}')


def drawn(seed):
    return Drawing(seed).history()


def tours():
    """One history for each thing with the events that concern it alone, and one with those that concern all."""
    for kind in THINGS:
        yield History(tuple(Step(CHECKED, name, kind) for name, event in TOURED.items()
                            if event.needs and event.concerns(kind)), name='tour of ' + kind)
    yield History((*(Step(SETUP, 'create', kind) for kind in THINGS),
                   *(Step(CHECKED, name, next(iter(THINGS))) for name, event in TOURED.items() if not event.needs)),
                  name='tour of all things')
