"""Draws the short histories. Each aims at one invariant, and has only the steps and checks that this needs.

short_turns.py gives each seed a row of AIMS, and the things and events for it."""
from event_table import EVENTS
from history_text import ALONE, CHECKED, HOLDER, SETUP, UNREPAIRED, Fault, History, Step
from harness.reference import AGENTS
from listed_things import ALL_THINGS, LISTED_THINGS, STEADY
from operators import node_of
from plans import APPROVED, VAULTS, Drawing
from restriction_plans import CROWD_MS, OUTAGES, RESTRICTIONS
from short_turns import Aim, Turn
from things import Served
from troubles import KINDS

# A vault waits two seconds for its disk, so it still answers if its syncs take this long.
SLOW_DISK_MS = 600, 1800
RESTART_S = 15  # after which daemons that have died serve again
DEATHS = 'kill', 'power-cut'
ABSENCES = *DEATHS, 'partition', 'pause'  # the outages in which a vault is sure to miss a restriction
CHANGING_POINTS = '@(send:*:[PD]*:/v1/keys*|send:*:P*:/v1/team/records/[!rl]*|file:rename:*)'
LAST_KV_REQUEST = {'when': AGENTS[0], 'at': 'send:*:POST:/v1/team/records/accept*'}
WRITES = 'use', 'create', 'rotate', 'reshare', 'rotate-fresh'
LONE_ATTEMPTS = 'widen-alone', 'replace-alone', 'destroy-alone'
# For a change that the quorum approves: the events that lead to it, that change, and the restriction that undoes it.
UNDONE = {'unfreeze': ('freeze', 'unfreeze', 'freeze'), 'allow': ('allow', 'disallow')}
INTERRUPTED = 'create', 'rotate', 'freeze', 'reshare', 'delete', 'rotate-fresh'


class ShortDrawing(Drawing):
    def __init__(self, seed):
        super().__init__(seed)
        self.turn = Turn(AIMS, seed)
        self.cases, self.kinds = self.turn.cases, [case.kind for case in self.turn.cases]
        self.is_tolerable, self.weak_vault = True, HOLDER
        self.main_kind = None  # of a fault that is sure to have an effect
        self.answered = []  # the steps that must succeed, or the history has nothing to check
        self.settings = {}

    def set_up(self):
        """Ann creates the things, and makes their restrictions possible."""
        if set(self.kinds) & set(LISTED_THINGS):
            self.add(SETUP, 'measure-builds')
            self.add(SETUP, 'promote-build', STEADY, 'ann')
        for kind, event, _ in self.cases:
            if event != 'create':
                self.add(SETUP, 'create', kind, 'ann')
            if event in RESTRICTIONS and RESTRICTIONS[event][1]:
                self.add(SETUP, RESTRICTIONS[event][1], kind, 'ann')

    def at_once(self, lane, event, thing='', person=''):
        self.steps.append(Step(lane, event, thing, person))

    def arm(self, *faults):
        """Adds faults to the latest step."""
        self.steps[-1] = self.steps[-1]._replace(faults=(*self.steps[-1].faults, *faults))

    def restart_vaults(self, lane):
        """Some or all vaults lose their memory, and the lane waits until they serve again."""
        kind = self.dice.choice(DEATHS)
        self.at_once(lane, 'idle')
        self.arm(*(Fault(kind, {'on': vault, 'for': self.between(10, 2000)})
                   for vault in self.dice.sample(VAULTS, self.dice.choice([1, 4, 4]))))
        self.steps.append(Step(lane, 'idle', delay=RESTART_S))

    def disturb(self, kind):
        """Gives one step of the crowd a fault of one vault, unless `kind` is None."""
        if not kind:
            return
        i = self.dice.choice([i for i, step in enumerate(self.steps) if step.lane not in ALONE])
        fault = self.fault(kind, self.steps[i], True)
        self.steps[i] = self.steps[i]._replace(faults=(*self.steps[i].faults, fault))

    def act(self, lane, case, person):
        self.add(lane, case.event, case.kind, person)
        self.answered.append(self.steps[-1])

    def cut_power_after_each(self, person):
        """Slow disks keep a step's writes from becoming durable by chance before the power fails. In some schedules,
        the answer to a KV overwrite waits for them anyway, so that is made three times."""
        self.pace, self.main_kind = self.dice.choice([50, 200]), 'slow-write'
        overwrites = [case for case in self.cases if (case.kind, case.event) == ('kv-secret', 'use')]
        for number, case in enumerate(2 * overwrites + self.cases):
            if number:
                self.steps.append(Step(person, 'idle', delay=RESTART_S))
            self.act(person, case, person)
            vaults = VAULTS if case.is_fixed else self.dice.sample(VAULTS, self.turn.take([4, 4, 3, 4, 2]))
            is_kv_write = ALL_THINGS[case.kind][0].shares_key and case.event in ('use', 'delete')
            point = LAST_KV_REQUEST if is_kv_write else {}
            self.arm(*(Fault('slow-write', {'on': vault, 'for': self.between(*SLOW_DISK_MS), **point})
                       for vault in vaults))
            self.at_once(person, 'idle')
            for vault in vaults:
                sectors = 0 if case.is_fixed else self.dice.choice([0, 0, 1])
                self.arm(Fault('power-cut', {'on': vault, 'for': self.between(10, 2000), 'keep': sectors}))

    # ---- The aims. Each returns the setting `checks`.

    def power_cut_after_use(self):
        for kind in self.dice.choices(self.kinds, k=self.dice.randint(0, 2)):
            self.add('ann', 'use', kind, 'ann')
        self.cut_power_after_each('ann')
        return 'log'

    def power_cut_after_write(self):
        self.cut_power_after_each('ann')
        return 'lost'

    def power_cut_after_restriction(self):
        self.cut_power_after_each('ben')
        return 'ended'

    def collision_on_path(self):
        for agent in AGENTS:
            for _ in range(self.dice.randint(12, 20)):
                self.at_once(agent, self.pick({'put': 5, 'get': 1}), 'path0', agent)
        self.disturb(self.turn.take([None, 'latency', 'pause', 'reset', 'kill', 'slow-write', 'partition']))
        return 'order'

    def collision_on_key(self):
        """Both agents create, rotate and use one Transit key, and an administrator rotates keys that are in use."""
        for kind in self.kinds:
            for lane, event in ('rotator', 'rotate'), ('first', 'use'), ('second', 'use'):
                for _ in range(2):
                    self.add(f'{lane}-{kind}', event, kind, 'ben')
        for agent in AGENTS:
            for _ in range(self.dice.randint(3, 5)):
                self.at_once(agent, self.pick({'rotate-shared': 1, 'encrypt': 1}), 'shared', agent)
        self.disturb(self.turn.take([None, 'latency', 'pause', None, 'reset', 'kill', None]))
        return 'order'

    def missed_restriction(self):
        outage = Fault(self.turn.take(ABSENCES if self.cases[0].is_fixed else OUTAGES), {'on': HOLDER, 'for': CROWD_MS})
        if outage.kind == 'partition':
            outage.fields[self.dice.choice(['to', 'from'])] = 'all'
        for case in self.cases:
            self.act('ben', case, 'ben')
            if case is self.cases[0]:
                self.arm(outage)
            self.add('ben', 'attempt', case.kind, 'ann')
        return 'ended'

    def repair_after_restriction(self):
        """A holder leaves, so a repair must copy the restricted things. Most repairs are killed on their way."""
        for case in self.cases:
            self.act(SETUP, case, 'ben')
        after_creation = {'when': 'all', 'at': 'send:ann:response:201'}
        after_request = {'nth': self.dice.randint(1, 6), 'at': CHANGING_POINTS}
        event, point = self.turn.take([(event, point) for event in ('lose', 'replace')
                                       for point in (None, after_creation, after_request)])
        self.add(SETUP, event, HOLDER, 'cy', omits=True)
        self.add('ann', 'repair', '', 'ann')
        if point:
            self.arm(Fault('kill', {'on': 'ann', 'for': 1, **point}))
        return 'ended'

    def reused_approval_of_use(self):
        """One approval is presented by two commands at once. Another is presented twice, and after a restart."""
        for kind in self.kinds:
            self.add(SETUP, 'approve-use', kind, 'ann')
            self.at_once('rival', 'present', kind, 'ann')
            self.at_once('ann', 'present', kind, 'ann')
        for kind in self.kinds:
            for event in 'present', 'approve-use', 'present', 'present':
                self.add('ann', event, kind, 'ann')
            self.add(UNREPAIRED, 'present', kind, 'ann')
        self.restart_vaults('ann')
        return 'quorum'

    def reused_approval_of_change(self):
        """The quorum's changes are undone, and somebody then presents their approvals again."""
        for case in self.cases:
            for event in UNDONE[case.event]:
                self.add(SETUP, event, case.kind, 'ben')
        self.settings['quorum'], restarts = self.turn.take([('files', True), ('requests', False), ('files', False),
                                                            ('requests', True)])
        if restarts:
            self.restart_vaults('ben')
        self.add('ben', 'approve-all-again', '', 'ben')
        return 'ended'

    def lone_administrator(self):
        for kind in self.kinds:
            events = [event for event in LONE_ATTEMPTS if EVENTS[event].concerns(kind)]
            for event in self.dice.sample(events, len(events)):
                self.add('cy', event, kind, 'cy')
        if kinds := [kind for kind in self.kinds if EVENTS['unfreeze-alone'].concerns(kind)]:
            self.add('cy', 'freeze', kind := self.turn.take(kinds), 'cy')
            self.add('cy', 'unfreeze-alone', kind, 'cy')
            self.at_once(CHECKED, 'unfreeze', kind, 'ann')  # so that `lost` tries it
        self.disturb(self.turn.take([None, 'kill', 'pause', None, 'partition']))
        return 'policy'

    def one_faulty_vault(self):
        """It aims at `refusal` and `available`, which every history checks."""
        self.main_kind = self.turn.take(KINDS)
        self.at_once(AGENTS[0], 'put', 'path0', AGENTS[0])
        self.arm(self.fault(self.main_kind, self.steps[-1], True))
        for event in 'get', 'put':
            self.add(AGENTS[0], event, 'path0', AGENTS[0])
        for kind in self.kinds:
            if EVENTS['present'].concerns(kind):
                events = 'approve-use', 'present'
            else:
                events = 'use', *self.dice.sample(['verify', 'rotate'], 2)
            for event in events:
                if EVENTS[event].concerns(kind):
                    self.add(kind, event, kind, 'ann')
        self.add('ann', 'status', '', 'ann')
        return 'order'

    def interrupted_change(self):
        """The caller dies in the middle of each change, and the healing must finish or undo it. That caller is an
        administrator or the thing's owner, so both get the fault."""
        for number, (kind, event, _) in enumerate(self.cases):
            self.steps.append(Step('ann', event, kind, 'ann', delay=RESTART_S if number else 0))
            admin = self.dice.choice(['ann', 'ben']) if event in APPROVED else 'ann'
            for node in dict.fromkeys([admin, node_of(ALL_THINGS[kind][0].owner or admin)]):
                self.arm(Fault(self.dice.choice(DEATHS), {'on': node, 'for': self.between(1, 300),
                                                          'nth': self.between(2, 24), 'at': CHANGING_POINTS}))
        self.settings['maintainer'] = self.turn.take(['never', 'late'])
        return 'restrictions'

    def needs_agents(self):
        return (any(step.person in AGENTS for step in self.steps) or
                any(issubclass(ALL_THINGS[kind][0], Served) for kind in self.kinds))

    def history(self):
        self.set_up()
        checks = self.turn.aim.draw(self)
        return History(tuple(self.steps), self.seed, self.pace, checks=checks,
                       agents='running' if self.needs_agents() else 'none',
                       name=f'seed {self.seed} ({self.turn.aim.name})', **self.settings)


def is_logged(thing, event):
    return bool(thing.logged_as)


def writes(thing, event):
    """The use of a KV secret overwrites it."""
    return event != 'use' or thing.shares_key


def can_be_resumed(thing, event):
    """The model cannot tell how far an interrupted creation has got if that includes a change of the roster."""
    return event != 'create' or not thing.needs_roster


AIMS = (
    Aim(ShortDrawing.collision_on_path, 2),
    Aim(ShortDrawing.missed_restriction, 4, ('retire-versions', 'freeze', 'disallow', 'delete', 'retire')),
    Aim(ShortDrawing.power_cut_after_write, 3, WRITES, writes),
    Aim(ShortDrawing.power_cut_after_use, 2, ('use',), is_logged),
    Aim(ShortDrawing.reused_approval_of_use, 1, ('present',)),
    Aim(ShortDrawing.repair_after_restriction, 3, tuple(RESTRICTIONS)),
    Aim(ShortDrawing.power_cut_after_restriction, 3, tuple(RESTRICTIONS)),
    Aim(ShortDrawing.one_faulty_vault, 3, ('use',)),
    Aim(ShortDrawing.collision_on_key, 2, ('rotate',)),
    Aim(ShortDrawing.reused_approval_of_change, 2, tuple(UNDONE)),
    Aim(ShortDrawing.lone_administrator, 2, ('destroy-alone',)),
    Aim(ShortDrawing.interrupted_change, 3, INTERRUPTED, can_be_resumed),
)


def finished(seed):
    drawing = ShortDrawing(seed)
    drawing.history()
    return drawing


def main_kind(seed):
    return finished(seed).main_kind


def answers(outcome):
    """For each step whose consequences the history checks, whether it has succeeded."""
    unanswered = outcome.report['failed'] + outcome.report['skipped']
    return [str(step) not in unanswered for step in finished(outcome.history.seed).answered]


def drawn(seed):
    return ShortDrawing(seed).history()
