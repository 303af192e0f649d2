"""Draws the histories of `--undo` from undo.tsv. The seed decides the rows, the pair of columns and the ending by
turns, so that consecutive seeds cover the table. All other choices are random."""
from customer_things import KNOWN_THINGS
from event_table import EVENTS
from harness.reference import AGENTS
from history_text import HOLDER, INTERRUPTED, SETUP, UNDO, Fault, History, Step
from plans import ADMINS, VAULTS, Drawing
from restriction_plans import CROWD_MS
from undo_table import CELLS, COLUMNS, ITEMS, PAIRED
from undo_things import BYSTANDERS

GROUPS = [list(ITEMS)[rows] for rows in (slice(3), slice(3, 7), slice(7, None))]  # A history has the items of one.
ENDINGS = 'none', 'partial', 'total', 'total with a survivor'
MANNERS = {'complete': 2, 'kill': 1, 'pause': 1, 'waiting': 1}
# The writes at which a command is interrupted, with about as many of each as it makes.
WRITES = {'send:*:@(POST|PUT|DELETE):/v1/keys*': 10, 'send:*:POST:*/records/@(prepare|accept)': 8,
          'file:rename:*': 6}
PREPARATIONS = {'disallow': 'allow', 'retire': 'promote', 'retire-versions': 'rotate', 'retire-kv-key': 'rotate'}
BY_QUORUM = 'delete', 'destroy', 'allow', 'unfreeze'
BY_AGENT = 'delete', 'remove-values', 'destroy-value', 'overwrite'
# These are drawn only if the thing has no other event of their column.
SUBSTITUTES = 'recopy',


def main_kind(seed):
    return None


def columns_of(seed):
    """The distance between the two changes every seven seeds, so that the seeds 1 to 12 already have every cell."""
    count = len(PAIRED)
    return PAIRED[seed % count], PAIRED[(seed + 1 + 2 * (seed // count)) % count]


def events_for(kind, column):
    events = [event for event in COLUMNS[column] if EVENTS[event].concerns(kind)]
    return [event for event in events if event not in SUBSTITUTES] or events


class UndoDrawing(Drawing):
    def __init__(self, seed):
        super().__init__(seed)
        self.columns, self.ending = columns_of(seed), ENDINGS[seed % len(ENDINGS)]
        self.creator, self.actors = self.dice.choice(ADMINS), self.dice.sample(ADMINS, 2)
        self.manner, self.has_outage = self.pick(MANNERS), self.dice.random() < 0.35
        position = self.dice.choice(['before', 'between', 'after'])
        self.backups = {position, *['before'] * (self.dice.random() < 0.5)}
        self.pairs = dict(map(self.draw_pair, GROUPS[seed % len(GROUPS)]))

    def draw_pair(self, item):
        """Returns a kind of thing, and its two events. One is None where the table has no cell."""
        columns = [column if (item, column) in CELLS else None for column in self.columns]
        kind = self.dice.choice([kind for kind in ITEMS[item]['things'].split()
                                 if all(events_for(kind, column) for column in columns if column)])
        return kind, [column and self.dice.choice(events_for(kind, column)) for column in columns]

    def undo(self, event, thing='', person='', omits=False, faults=()):
        self.steps.append(Step(UNDO, event, thing, person or self.creator, omits, faults=faults))

    def prepare(self, lane, kind, event):
        if (preparation := PREPARATIONS.get(event)) and EVENTS[preparation].concerns(kind):
            self.steps.append(Step(lane, preparation, kind, self.creator))

    def draw_setup(self):
        for kind, events in self.pairs.items():
            self.add(SETUP, 'create', kind, self.creator)
            for event in dict.fromkeys(events) if 'rotate' in map(PREPARATIONS.get, events) else events:
                self.prepare(SETUP, kind, event)
        for kind in self.bystanders():
            self.add(SETUP, 'create', kind, self.creator)

    def draw_bystanders(self):
        """Mostly a backup has them from before they ended."""
        is_saved_first = self.dice.random() < 0.75
        if is_saved_first:
            self.save('before')
        self.undo(self.dice.choice(['delete', 'destroy']), 'deleted-bystander')
        self.undo('remove-values', 'removed-bystander')
        if self.dice.random() < 0.6:
            self.undo('tidy')
        if not is_saved_first:
            self.save('before')

    def save(self, position):
        """Without a rotation, the maintainer's pass may find that no backup is due."""
        if position in self.backups:
            if position != 'before' and self.dice.random() < 0.5:
                self.undo('rotate', 'live-bystander')
            self.undo('save')

    def bystanders(self):
        return [kind for kind in BYSTANDERS if kind != 'sole-replica' or self.ending == 'partial']

    def interruption(self, kind, event):
        """An agent is only killed, since the second event may need it."""
        if self.manner not in ('kill', 'pause') or event == 'take-name':
            return ()
        point = self.dice.choice(list(WRITES))
        fields = {'nth': self.dice.randint(1, WRITES[point]), 'at': point}
        if KNOWN_THINGS[kind][0].owner in AGENTS and event in BY_AGENT:
            return Fault('kill', {'on': AGENTS[0], 'for': 1, **fields}),
        return Fault(self.manner, {'on': INTERRUPTED, 'for': CROWD_MS if self.manner == 'pause' else 1, **fields}),

    def draw_events(self, kinds, place):
        """The first or the second event of each of these things."""
        events = {kind: self.pairs[kind][place] for kind in kinds if self.pairs[kind][place]}
        if 'recopy' in events.values():
            self.undo('lose-copy')
        for kind, event in events.items():
            if place and self.pairs[kind][0] == 'take-name':
                self.prepare(UNDO, kind, event)
            if event == 'unfreeze':
                self.undo('freeze', kind)
        if place and self.has_outage:
            self.undo('idle', faults=(Fault('kill', {'on': HOLDER, 'for': CROWD_MS}),))
        for kind, event in events.items():
            waits = event in COLUMNS['request'] or (not place and self.manner == 'waiting' and event in BY_QUORUM)
            faults = () if place or waits else self.interruption(kind, event)
            self.undo(event, kind, self.actors[place], waits, faults)

    def draw_pairs(self):
        """In some histories the things take turns. They must if commands stall, since all faults end together."""
        kinds = self.dice.sample(list(self.pairs), len(self.pairs))
        turns = [[kind] for kind in kinds] if self.manner == 'pause' or self.dice.random() < 0.2 else [kinds]
        saved_turn = self.dice.choice(turns)
        for kinds in turns:
            self.draw_events(kinds, 0)
            if kinds is saved_turn:
                self.save('between')
            self.draw_events(kinds, 1)
            self.undo('settle')
        self.save('after')

    def draw_ending(self):
        """The maintainer keeps a backup for a deleted key, so the bystander's last value ends when no key does."""
        if self.dice.random() < 0.25:
            if 'kv-values' not in self.pairs:
                self.undo('use', 'removed-bystander')
                self.undo('rotate', 'live-bystander')
                self.undo('save')
                self.undo('destroy-value', 'removed-bystander')
            self.undo('save-often')
            self.undo('wait-nine-days')
            self.undo('save')
        leader = self.dice.choice(ADMINS)
        if self.ending == 'partial':
            self.undo(self.dice.choice(COLUMNS['partial']), person=leader)
        elif self.ending != 'none':
            self.undo(*COLUMNS['total'], self.dice.choice(VAULTS) * (self.ending != 'total'), leader)
        self.undo('follow-advice')
        self.undo('save')
        for kind, events in self.pairs.items():
            for _ in range(1 + events.count('take-name')):
                self.undo('bring-back', kind, leader)
        for kind in 'deleted-bystander', 'removed-bystander':
            self.undo('bring-back', kind, leader)

    def history(self):
        self.draw_setup()
        self.draw_bystanders()
        self.draw_pairs()
        self.draw_ending()
        return History(tuple(self.steps), self.seed, self.pace, checks='undo',
                       name=f'undo of seed {self.seed} ({", ".join([*self.columns, self.ending])})')


def drawn(seed):
    return UndoDrawing(seed).history()
