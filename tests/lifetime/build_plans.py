"""Draws the histories of `--builds`. Builds of one application use and create its things, while others are staged,
promoted and retired. One vault is away meanwhile, and in some histories commands are killed."""
from history_text import SETUP, UNREPAIRED, Fault, History
from harness.reference import AGENTS
from listed_things import BUILDS, OLD, STEADY
from plans import ADMINS, CALLER_POINTS, VAULTS, Drawing
from restriction_plans import CROWD_MS
from troubles import OLD_DISK

NEW, RIVAL, LATE, UNAPPROVED = BUILDS[2:]
OUTAGES = 'kill', 'partition', 'pause', 'power-cut', OLD_DISK
HEALED = 8  # Only every eighth history goes on to the healing, which takes most of the time.
REPLICAS = 'listed-replicas'  # Only a replica shows what a single vault decides, so every history has one.
GIVEN = 'given-secret'  # Builds can only read it.
OTHER_THINGS = {'listed-secret': 3, 'listed-disk': 2, GIVEN: 2}
# What happens to OLD, as events with their builds.
RETIREMENT, RETURN = ('retire-build', OLD), ('promote-build', OLD)
FATES = {(RETIREMENT,): 6, (RETIREMENT, RETURN): 2, (RETIREMENT, ('stage-build', OLD), RETURN): 1,
         (RETIREMENT, RETURN, RETIREMENT): 1, (RETIREMENT, ('promote-late', OLD)): 2, (('promote-late', LATE),): 2}
AFTERWARDS = {'': 3, 'create-as': 3, 'regroup': 1.5, 'replace': 0.8, 'lose': 0.4, 'restart-all': 1, 'promote-build': 1}
CHANGES = 'stage-build', 'promote-build', 'promote-late', 'retire-build', 'regroup'


def main_kind(seed):
    return OUTAGES[seed % len(OUTAGES)]


class BuildDrawing(Drawing):
    def draw_things(self):
        """The things are older than STEADY, or younger."""
        self.kinds = [REPLICAS, self.pick(OTHER_THINGS)]
        first = self.dice.choice([OLD, OLD, STEADY])
        self.add(SETUP, 'measure-builds')
        self.add(SETUP, 'promote-build', first, 'ann')
        for kind in self.kinds:
            self.add(SETUP, 'create-as', kind, first)
        self.add(SETUP, 'promote-build', STEADY if first == OLD else OLD, 'ann')
        if self.kinds[1] != GIVEN and self.dice.random() < 0.3:
            self.add(SETUP, 'reshare-as', self.kinds[1], self.dice.choice([OLD, STEADY]), omits=True)

    def act(self, lane, build):
        """Whoever reshares a disk leaves its old shares in place."""
        kind = self.dice.choice(self.kinds)
        changes = {} if kind == GIVEN else {'create-as': 1.3, 'reshare-as': 1.5 * (kind != REPLICAS)}
        event = self.pick({'use-as': 4, **changes})
        if (event, kind) == ('create-as', REPLICAS):  # That would need every vault.
            kind = 'listed-key'
        self.add(lane, event, kind, build, omits=event == 'reshare-as')

    def change_list(self, lane, event, build, admin):
        """The build shows at once what the change has done."""
        self.add(lane, event, build, self.dice.choice(AGENTS) if event == 'stage-build' else admin)
        if event != 'stage-build':
            self.act(lane, OLD if event == 'promote-late' else build)

    def draw_changes(self):
        """One lane makes all changes of a build, so that the model knows their order."""
        fate = self.pick(FATES)
        for event, build in fate:
            self.change_list('cy', event, build, 'cy' if event == 'retire-build' else 'ben')
        # Requests take most of the time, and only one of several rivals succeeds.
        promotes = fate == (RETIREMENT,) or self.dice.random() < 0.25
        for event, chance in (('stage-build', 0.6), ('promote-build', 1), ('retire-build', 0.25)) if promotes else ():
            if self.dice.random() < chance:
                self.change_list('ann', event, NEW, 'ann')
        other = self.pick({'promote-build': 1.5, 'regroup': 1, 'promote-alone': 2, '': 5.5})
        if other == 'promote-alone':
            self.change_list('ben', 'stage-build', UNAPPROVED, '')
        if other == 'regroup':
            self.add('ben', other, person='ben')
        elif other:
            self.change_list('ben', other, UNAPPROVED if other == 'promote-alone' else RIVAL, 'ben')

    def draw_others(self):
        for lane, build, count in ('old', OLD, 1), ('steady', STEADY, 2):
            for _ in range(count):
                self.act(lane, build)
        event = self.pick(AFTERWARDS)
        if self.heals and self.dice.random() < 0.5:  # Only the healing finishes a replacement that has failed.
            self.add('hosts', 'replace', self.weak_vault, 'ann')
        elif event in ('replace', 'lose'):
            self.add(UNREPAIRED, event, self.dice.choice([self.weak_vault, *VAULTS]), 'ben')
        elif event == 'create-as':  # A split needs every vault.
            self.add(UNREPAIRED, event, self.kinds[1], STEADY)
        elif event:
            self.add(UNREPAIRED, event, self.dice.choice([OLD, RIVAL]) * (event == 'promote-build'), 'ben')

    def outage(self, step):
        """A partition either silences the vault, or leaves it reachable for the application alone."""
        kind = main_kind(self.seed)
        fields = {'on': self.weak_vault, 'for': CROWD_MS if self.dice.random() < 0.6 else self.between(50, 20_000)}
        if kind == 'partition' and self.dice.random() < 0.5:
            return [Fault(kind, {**fields, 'from': node}) for node in (*VAULTS, *ADMINS) if node != self.weak_vault]
        if kind == 'partition':
            fields[self.dice.choice(['to', 'from'])] = 'all'
        if kind != OLD_DISK and self.dice.random() < 0.3:
            fields.update(when=step.person, nth=self.dice.randint(1, 8), at='send:*:[A-Z]*')
        return [Fault(kind, fields)]

    def kill(self, step):
        """The colleague who approves a promotion makes most of its calls."""
        caller = 'app' if step.person in BUILDS else step.person
        if step.event.startswith('promote') and self.dice.random() < 0.6:
            caller = next(admin for admin in ADMINS if admin != step.person)
        point = self.dice.choice(['send:*:[A-Z]*', 'send:*:P*:/v1/team/*', 'file:*'])
        return Fault('kill', {'on': caller, 'for': self.between(1, 300), 'when': caller, 'at': point,
                              'nth': self.dice.randint(1, CALLER_POINTS[point])})

    def draw_faults(self):
        firsts = {step.lane: i for i, step in reversed(list(enumerate(self.steps))) if step.lane in ADMINS}
        first = min(firsts.values(), key=lambda i: self.steps[i].delay)
        faults = [(first, fault) for fault in self.outage(self.steps[first])]
        writing = [i for i, step in enumerate(self.steps) if step.lane not in (SETUP, UNREPAIRED) and
                   step.event in (*CHANGES, 'reshare-as')]
        for i in self.dice.sample(writing, min(2, len(writing))) if self.seed % 3 == 0 else ():
            faults.append((i, self.kill(self.steps[i])))
        for i, fault in faults:
            self.steps[i] = self.steps[i]._replace(faults=(*self.steps[i].faults, fault))

    def history(self):
        self.heals = self.seed % HEALED == 0
        self.draw_things()
        self.draw_changes()
        self.draw_others()
        self.draw_faults()
        lanes = [SETUP, *ADMINS, 'hosts', 'old', 'steady', UNREPAIRED]
        maintainer, checks = ('late', 'restrictions') if self.heals else ('never', 'ended')
        return History(tuple(sorted(self.steps, key=lambda step: lanes.index(step.lane))), self.seed, self.pace,
                       maintainer, checks=checks, agents='none', name=f'builds of seed {self.seed}')


def drawn(seed):
    return BuildDrawing(seed).history()
