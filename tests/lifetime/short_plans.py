"""Draws the short histories. Each aims at one invariant, and has only the steps and checks that this needs.

Consecutive seeds take the rows of AIMS in turn."""
from event_table import EVENTS
from history_text import ALONE, CHECKED, SETUP, UNREPAIRED, Fault, History, Step
from approved_things import APPROVED_THINGS
from harness.reference import AGENTS
from plans import EVERYDAY_KEYS, VAULTS, Drawing
from restriction_plans import CROWD_MS, OUTAGES, REPLICATED, RESTRICTIONS
from things import THINGS, Served
from troubles import KINDS

# A vault waits two seconds for its disk, so it still answers if its syncs take this long.
SLOW_DISK_MS = 600, 1800
DEATHS = 'kill', 'power-cut'
CHANGING_POINTS = '@(send:*:[PD]*:/v1/keys*|send:*:P*:/v1/team/records/[!rl]*|file:rename:*)'
LOGGED = ('replicated-key', 'threshold-signer', 'imported-key', 'transit-key', 'threshold-agreer', 'threshold-cipher',
          'threshold-ecdsa')
# For each kind of thing, the events after which its users rely on something new.
WRITES = {'replicated-key': ('create', 'rotate'), 'kv-secret': ('create', 'use'), 'split-secret': ('create', 'reshare'),
          'threshold-cipher': ('create', 'rotate', 'rotate-fresh'), 'transit-key': ('create', 'rotate'),
          'threshold-signer': ('create', 'reshare'), 'imported-key': ('create',), 'application-key': ('create',),
          'unlinkable-secret': ('create', 'reshare'), 'threshold-ecdsa': ('create', 'rotate', 'reshare')}
SECRETS = 'split-secret', 'unlinkable-secret'
# Only a replica can serve alone, so most restrictions concern one.
RESTRICTED = {**dict.fromkeys(REPLICATED, 6), 'threshold-signer': 1, 'threshold-cipher': 1,
              'split-secret': 1, 'unlinkable-secret': 3, 'threshold-ecdsa': 1}
REPAIRED = 'freeze', 'freeze', 'disallow', 'delete', 'freeze', 'retire-versions', 'freeze'
LONE_ATTEMPTS = 'widen-alone', 'replace-alone', 'destroy-alone'
# The events that lead to a change which the quorum approves, that change, and the restriction that undoes it.
UNDONE = ('freeze', 'unfreeze', 'freeze'), ('allow', 'disallow')
INTERRUPTED = 'create', 'rotate', 'freeze', 'reshare', 'delete', 'rotate-fresh'


class ShortDrawing(Drawing):
    def __init__(self, seed):
        super().__init__(seed)
        self.round = (seed - 1) // len(AIMS)
        self.aim = AIMS[(seed - 1) % len(AIMS)]
        self.main_kind = None  # of a fault that is sure to have an effect
        self.answered = None  # a step that must succeed, or the history has nothing to check
        self.settings = {}

    def in_turn(self, choices):
        """The seeds of one aim take these one after another, so that a few seeds leave out none."""
        return list(choices)[self.round % len(choices)]

    def create(self, kind, lane=SETUP):
        self.users[kind] = THINGS[kind][0].owner or 'ann' if kind in THINGS else 'ann'
        self.add(lane, 'create', kind, 'ann')

    def at_once(self, lane, event, thing='', person=''):
        self.steps.append(Step(lane, event, thing, person))

    def arm(self, *faults):
        """Adds faults to the latest step."""
        self.steps[-1] = self.steps[-1]._replace(faults=(*self.steps[-1].faults, *faults))

    def cut_power_after_answer(self):
        """Slow disks keep the latest step's writes from becoming durable by chance before the power fails."""
        self.pace, self.main_kind = self.dice.choice([50, 200]), 'slow-write'
        self.answered = self.steps[-1]
        vaults = self.dice.sample(VAULTS, self.in_turn([4, 4, 3, 4, 2, 4, 4]))
        self.arm(*(Fault('slow-write', {'on': vault, 'for': self.between(*SLOW_DISK_MS)}) for vault in vaults))
        self.at_once(self.steps[-1].lane, 'idle')
        self.arm(*(Fault('power-cut', {'on': vault, 'for': self.between(10, 2000), 'keep': self.dice.choice([0, 0, 1])})
                   for vault in vaults))

    def restart_vaults(self, lane):
        """Some or all vaults lose their memory, and the lane waits until they serve again."""
        kind = self.dice.choice(DEATHS)
        self.at_once(lane, 'idle')
        self.arm(*(Fault(kind, {'on': vault, 'for': self.between(10, 2000)})
                   for vault in self.dice.sample(VAULTS, self.dice.choice([1, 4, 4]))))
        self.steps.append(Step(lane, 'idle', delay=15))

    def disturb(self, kinds):
        """Gives one step of the crowd a fault of one vault."""
        i = self.dice.choice([i for i, step in enumerate(self.steps) if step.lane not in ALONE])
        fault = self.fault(self.dice.choice(kinds), self.steps[i], True)
        self.steps[i] = self.steps[i]._replace(faults=(*self.steps[i].faults, fault))

    def restrict(self, event, lane):
        """Ann creates a thing, and Ben restricts it in this lane. Returns its kind."""
        kind = self.pick({kind: weight for kind, weight in RESTRICTED.items() if EVENTS[event].concerns(kind)})
        self.create(kind)
        if preparation := RESTRICTIONS[event][1]:
            self.add(SETUP, preparation, kind, 'ann')
        self.add(lane, event, kind, 'ben')
        self.answered = self.steps[-1]
        return kind

    # ---- The aims. Each returns the setting `checks`.

    def power_cut_after_use(self):
        kind = self.in_turn(LOGGED)
        self.create(kind)
        for _ in range(self.dice.randint(1, 3)):
            self.add('ann', 'use', kind, 'ann')
        self.cut_power_after_answer()
        return 'log'

    def power_cut_after_write(self):
        kind = self.in_turn(WRITES)
        event = self.dice.choice(WRITES[kind])
        if event != 'create':
            self.create(kind)
        self.add('ann', event, kind, 'ann')
        self.cut_power_after_answer()
        return 'lost'

    def power_cut_after_restriction(self):
        self.restrict(self.in_turn(RESTRICTIONS), 'ben')
        self.cut_power_after_answer()
        return 'ended'

    def collision_on_path(self):
        for agent in AGENTS:
            for _ in range(self.dice.randint(12, 20)):
                self.at_once(agent, self.pick({'put': 5, 'get': 1}), 'path0', agent)
        if self.round % 2:
            self.disturb(['latency', 'pause', 'reset', 'kill', 'slow-write', 'partition'])
        return 'order'

    def collision_on_key(self):
        """Both agents create, rotate and use one Transit key, or an administrator rotates a key that is in use."""
        if self.round % 3 == 2:
            self.create(kind := self.dice.choice(EVERYDAY_KEYS))
            for lane, event, count in ('ben', 'rotate', 2), ('first', 'use', 3), ('second', 'use', 3):
                for _ in range(count):
                    self.add(lane, event, kind, 'ben')
        else:
            for agent in AGENTS:
                for _ in range(self.dice.randint(3, 5)):
                    self.at_once(agent, self.pick({'rotate-shared': 1, 'encrypt': 1}), 'shared', agent)
        if self.dice.random() < 0.5:
            self.disturb(['latency', 'pause', 'reset', 'kill'])
        return 'order'

    def missed_restriction(self):
        kind = self.restrict(self.in_turn(RESTRICTIONS), 'ben')
        outage = Fault(self.in_turn(OUTAGES), {'on': self.weak_vault, 'for': CROWD_MS})
        if outage.kind == 'partition':
            outage.fields[self.dice.choice(['to', 'from'])] = 'all'
        self.arm(outage)
        self.add('ben', 'attempt', kind, 'ann')
        return 'ended'

    def repair_after_restriction(self):
        """A holder leaves, so a repair must copy the restricted thing. Most repairs are killed on their way."""
        kind = self.restrict(self.in_turn(REPAIRED), SETUP)
        self.add(SETUP, self.pick({'lose': 2, 'replace': 1}), kind, 'cy', omits=True)
        self.add('ann', 'repair', '', 'ann')
        after_creation = {'when': 'all', 'at': 'send:ann:response:201'}
        after_request = {'nth': self.dice.randint(1, 6), 'at': CHANGING_POINTS}
        if point := self.in_turn([None, after_creation, after_request]):
            self.arm(Fault('kill', {'on': 'ann', 'for': 1, **point}))
        return 'ended'

    def reused_approval_of_use(self):
        """An approval is presented by two commands at once, or again later, perhaps after a restart."""
        self.create(kind := self.in_turn(APPROVED_THINGS))
        self.add(SETUP, 'approve-use', kind, 'ann')
        self.at_once('ann', 'present', kind, 'ann')
        if self.dice.random() < 0.5:
            self.at_once('rival', 'present', kind, 'ann')
        self.add('ann', 'present', kind, 'ann')
        if self.dice.random() < 0.7:
            self.restart_vaults('ann')
        self.add(UNREPAIRED, 'present', kind, 'ann')
        return 'quorum'

    def reused_approval_of_change(self):
        """The quorum's change is undone, and somebody then presents its approval again."""
        self.create(kind := self.dice.choice(['replicated-key', *EVERYDAY_KEYS, *SECRETS]))
        for event in self.in_turn(UNDONE):
            self.add(SETUP, event, kind, 'ben')
        if self.dice.random() < 0.5:
            self.restart_vaults('ben')
        self.add('ben', 'approve-again', '', 'ben')
        self.settings['quorum'] = self.pick({'files': 2, 'requests': 1})
        return 'ended'

    def lone_administrator(self):
        self.create(kind := self.in_turn([*EVERYDAY_KEYS, *SECRETS, 'transit-key', 'application-replicas']))
        events = [event for event in LONE_ATTEMPTS if EVENTS[event].concerns(kind)]
        for event in self.dice.sample(events, 2):
            self.add('cy', event, kind, 'cy')
        if self.dice.random() < 0.5:
            self.add('cy', 'freeze', kind, 'cy')
            self.add('cy', 'unfreeze-alone', kind, 'cy')
            self.at_once(CHECKED, 'unfreeze', kind, 'ann')  # so that `lost` tries it
        if self.dice.random() < 0.5:
            self.disturb(['kill', 'pause', 'partition'])
        return 'policy'

    def one_faulty_vault(self):
        """It aims at `refusal` and `available`, which every history checks."""
        self.create(kind := self.dice.choice(['threshold-signer', 'threshold-cipher', 'threshold-ecdsa']))
        self.at_once('ann', 'use', kind, 'ann')
        self.main_kind = self.in_turn(KINDS)
        self.arm(self.fault(self.main_kind, self.steps[-1], True))
        for event in self.dice.sample(['use', 'verify', 'rotate', 'status'], 2):
            self.add('ann', event, kind * (event != 'status'), 'ann')
        for event in 'put', 'get', 'put':
            self.add(AGENTS[0], event, 'path0', AGENTS[0])
        return 'order'

    def interrupted_change(self):
        """The caller dies in the middle of a change, and the healing must finish or undo it."""
        event = self.in_turn(INTERRUPTED)
        kind = self.dice.choice([kind for kind in (*EVERYDAY_KEYS, *SECRETS) if EVENTS[event].concerns(kind)])
        if event != 'create':
            self.create(kind)
        self.add('ann', event, kind, 'ann')
        self.arm(Fault(self.dice.choice(DEATHS), {'on': self.caller(self.steps[-1]), 'for': self.between(1, 300),
                                                  'nth': self.between(2, 24), 'at': CHANGING_POINTS}))
        self.settings['maintainer'] = self.dice.choice(['never', 'late'])
        return 'restrictions'

    def needs_agents(self):
        return any(step.person in AGENTS or (step.thing in THINGS and issubclass(THINGS[step.thing][0], Served))
                   for step in self.steps)

    def history(self):
        self.is_tolerable = True
        checks = self.aim(self)
        return History(tuple(self.steps), self.seed, self.pace, checks=checks,
                       agents='running' if self.needs_agents() else 'none',
                       name=f'seed {self.seed} ({self.aim.__name__.replace("_", " ")})', **self.settings)


AIMS = (
    ShortDrawing.power_cut_after_use,
    ShortDrawing.collision_on_path,
    ShortDrawing.missed_restriction,
    ShortDrawing.reused_approval_of_use,
    ShortDrawing.repair_after_restriction,
    ShortDrawing.power_cut_after_restriction,
    ShortDrawing.power_cut_after_write,
    ShortDrawing.one_faulty_vault,
    ShortDrawing.collision_on_key,
    ShortDrawing.reused_approval_of_change,
    ShortDrawing.lone_administrator,
    ShortDrawing.interrupted_change,
)


def finished(seed):
    drawing = ShortDrawing(seed)
    drawing.history()
    return drawing


def main_kind(seed):
    return finished(seed).main_kind


def is_telling(outcome):
    """Whether the history had the answer whose consequences it checks, or None if it needs no answer."""
    step = finished(outcome.history.seed).answered
    return None if step is None else str(step) not in outcome.report['failed'] + outcome.report['skipped']


def drawn(seed):
    return ShortDrawing(seed).history()
