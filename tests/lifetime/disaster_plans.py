"""Draws the histories of `--disasters`. One administrator is away while the team changes, the maintainer uploads a
backup, the team changes again, and most hosts are lost. Anybody leads the restore, whose commands may be killed."""
from event_table import EVENTS
from history_text import SETUP, History
from plans import ADMINS, THING_WEIGHTS, Drawing

KINDS = {**THING_WEIGHTS, 'kv-secret': 3}
CHANGES = {(): 3, ('use',): 1, ('rotate',): 2, ('freeze',): 2, ('allow', 'disallow'): 1, ('delete',): 0.5,
           ('rotate', 'retire-versions'): 1, ('promote', 'retire'): 2, ('reshare',): 1}
TEAM_CHANGES = {'regroup': 3, 'join': 1.5, 'replace': 0.5, '': 2}


def main_kind(seed):
    return 'kill'


class DisasterDrawing(Drawing):
    def draw_things(self):
        """Returns those that stay active. One is left for the backup, since an empty one is not restored."""
        active = []
        for kind in dict.fromkeys(self.pick(KINDS) for _ in range(2)):
            self.add(SETUP, 'create', kind, self.dice.choice(ADMINS))
            events = self.pick({events: weight for events, weight in CHANGES.items()
                                if all(EVENTS[event].concerns(kind) for event in events) and
                                (active or 'delete' not in events)})
            for event in events:
                self.add(SETUP, event, kind, self.dice.choice(ADMINS))
            active += [kind] * (not {'freeze', 'delete'} & set(events))
        return active

    def draw_late_freeze(self, active, participants):
        """No backup has it, so it must come from a participant's folder. Only its owner freezes a data owner's key."""
        kinds = [kind for kind in active if EVENTS['freeze'].concerns(kind) and kind != 'data-owners-key']
        if kinds and participants and self.dice.random() < 0.4:
            self.add(SETUP, 'freeze', self.dice.choice(kinds), self.dice.choice(participants))

    def history(self):
        away, *present = self.dice.sample(ADMINS, 3)
        leader, approver = self.dice.sample(ADMINS, 2)
        has_laptop = self.dice.random() < 0.5
        active = self.draw_things()
        self.add(SETUP, 'go-away', person=away)
        if event := self.pick(TEAM_CHANGES):
            self.add(SETUP, event, person=present[0])
        self.add(SETUP, 'upload', person=present[0])
        self.draw_late_freeze(active, [who for who in present if who == approver or (who == leader and has_laptop)])
        if self.dice.random() < 0.5:
            self.add(SETUP, 'regroup-late', person=present[0])
        self.add(SETUP, 'burn', self.weak_vault * (self.dice.random() < 0.35), present[0])
        if not has_laptop:
            self.add(SETUP, 'burn-laptop', person=leader)
        self.add(SETUP, 'lead-restore' if self.seed % 3 == 0 else 'lead-killed-restore', approver, leader)
        return History(tuple(self.steps), self.seed, self.pace, checks='restrictions',
                       name=f'disaster of seed {self.seed}')


def drawn(seed):
    return DisasterDrawing(seed).history()
