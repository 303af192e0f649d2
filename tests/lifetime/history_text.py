"""A history says who does what, and which faults happen meanwhile. README.md describes its text."""
import re
from dataclasses import dataclass, field, replace
from typing import NamedTuple

SETUP, CHECKED = 'setup', 'checked'  # the lanes that run alone, before and after all others
UNREPAIRED = 'unrepaired'  # It runs alone too, after the faults and before anybody follows the status.
UNDO = 'undo'  # It runs alone after the set-up. A step that its fault stalls stays open while the next ones run.
WITHOUT_FAULTS = SETUP, UNREPAIRED, CHECKED
ALONE = *WITHOUT_FAULTS, UNDO
OMITTED = 'omitted'
HOLDER = 'holder'  # stands for a vault that has copies of the most things, which no plan can know
INTERRUPTED = 'interrupted'  # the node of the commands of a step in the lane UNDO, if that step has faults
NODE_FIELDS, NUMBER_FIELDS = ('on', 'when', 'to', 'from'), ('for', 'by', 'keep', 'nth')


class Checking(NamedTuple):
    """What a value of the setting `checks` stands for."""
    invariants: tuple  # those of checks.CHECKS that apply
    heals: bool = False  # whether the healing follows the crowd
    finishes: bool = True  # whether the invariants are checked after the last step


CHECKING = {
    'all': Checking(('lost', 'ended', 'quorum', 'status', 'judged', 'order', 'log', 'healed'), heals=True),
    'undo': Checking(('lost', 'ended', 'repairable')),
    'upkeep': Checking(('lost', 'ended', 'judged')),
    'status': Checking(('lost', 'status', 'healed'), heals=True),
    'restrictions': Checking(('lost', 'ended'), heals=True),
    'ended': Checking(('lost', 'ended'), finishes=False),
    'quorum': Checking(('ended', 'quorum')),
    'policy': Checking(('lost', 'ended', 'quorum')),
    'lost': Checking(('lost',)),
    'order': Checking(('lost', 'order')),
    'log': Checking(('log',)),
}


def whole_number(name, text):
    if not re.fullmatch(r'-?\d+', text):
        raise ValueError(f'{name} takes a whole number')
    return int(text)


class Fault(NamedTuple):
    kind: str
    fields: dict

    def __str__(self):
        return ' '.join([self.kind, *(f'{name}={value}' for name, value in self.fields.items())])

    @property
    def node(self):
        return self.fields['on']

    @classmethod
    def parse(cls, text):
        kind, *fields = text.split()
        fault = cls(kind, dict(word.partition('=')[::2] for word in fields))
        for name, value in fault.fields.items():
            if name not in (known := (*NODE_FIELDS, *NUMBER_FIELDS, 'at')):
                raise ValueError(f'there is no field {name}; the fields are {", ".join(known)}')
            if name in NUMBER_FIELDS:
                whole_number(name, value)
        if 'on' not in fault.fields:
            raise ValueError('a fault needs the field "on"')
        return fault


class Step(NamedTuple):
    lane: str
    event: str
    thing: str = ''  # a kind of thing, a host, or a name that the agents share
    person: str = ''
    omits: bool = False  # Nobody does what the guide asks for next.
    delay: float = 0  # after the lane's previous step, in seconds
    faults: tuple = ()  # armed when the step begins

    @property
    def word(self):
        return ':'.join([self.event, self.thing, self.person, OMITTED * self.omits]).rstrip(':').replace('::o', ':o')

    def __str__(self):
        return f'{self.lane} {f"+{self.delay:g} " * bool(self.delay)}{self.word}'

    @classmethod
    def parse(cls, lane, word, delay=0):
        parts = word.split(':')
        omits = parts[-1] == OMITTED
        if len(parts) - omits > 3:
            raise ValueError(f'{word} is not EVENT:THING:PERSON')
        return cls(lane, *parts[:len(parts) - omits], omits=omits, delay=delay)


@dataclass(frozen=True)
class History:
    steps: tuple = ()
    seed: int = 1
    pace: int = 200  # microseconds for each step of the scheduler
    maintainer: str = 'never'  # it starts first, after the faults (`late`), before the set-up (`archiving`), or never
    clients: str = 'present'  # or `released`, or `mixed`
    checks: str = 'all'  # or another row of CHECKING
    deployment: str = 'reference'  # or `sealed`
    failures: str = 'judged'  # or `none`, if every call must succeed
    quorum: str = 'requests'  # or `files`
    agents: str = 'running'  # or `none`
    name: str = field(default='', compare=False)

    SETTINGS = {'seed': int, 'pace': int, 'maintainer': ('never', 'first', 'late', 'archiving'),
                'clients': ('present', 'released', 'mixed'), 'checks': tuple(CHECKING),
                'deployment': ('reference', 'sealed'), 'failures': ('judged', 'none'),
                'quorum': ('requests', 'files'), 'agents': ('running', 'none')}

    def __str__(self):
        lines = [f'{name} {getattr(self, name)}' for name in self.SETTINGS
                 if getattr(self, name) != getattr(History, name)]
        for step in self.steps:
            lines += [str(step), *(f'    {fault}' for fault in step.faults)]
        return '\n'.join(lines) + '\n'

    @property
    def checking(self):
        return CHECKING[self.checks]

    def lane(self, name):
        return [step for step in self.steps if step.lane == name]

    def crowd(self):
        """The names of the lanes that run at the same time."""
        return list(dict.fromkeys(step.lane for step in self.steps if step.lane not in ALONE))

    def parts(self):
        """Each step as (its index, None), followed by each of its faults as (that index, the fault's index)."""
        return [(i, j) for i, step in enumerate(self.steps) for j in (None, *range(len(step.faults)))]

    def only(self, numbers):
        """Keeps the parts with these numbers. A fault goes with its step."""
        kept = {part for number, part in enumerate(self.parts()) if number in numbers}
        return replace(self, steps=tuple(
            step._replace(faults=tuple(fault for j, fault in enumerate(step.faults) if (i, j) in kept))
            for i, step in enumerate(self.steps) if (i, None) in kept))

    def calm(self):
        """The same without faults, and without the checked steps, some of which need the simulator."""
        return replace(self, steps=tuple(step._replace(faults=()) for step in self.steps if step.lane != CHECKED))

    @classmethod
    def parse(cls, text, name='', check_step=lambda step: None):
        """`check_step` raises ValueError for a step that the deployment does not have."""
        settings, steps = {}, []
        for number, line in enumerate(text.removeprefix('\ufeff').splitlines(), 1):
            try:
                known = len(steps)
                cls.read_line(line.partition('#')[0].rstrip(), settings, steps)
                for step in steps[max(known - 1, 0):]:  # A fault changes the step before it.
                    check_step(step)
            except (ValueError, IndexError) as error:
                raise ValueError(f'{name}, line {number}: "{line.strip()}": {error}; see tests/lifetime/README.md')
        return cls(tuple(steps), name=name, **settings)

    @classmethod
    def read_line(cls, line, settings, steps):
        if not line:
            return
        first, *words = line.split()
        if first in cls.SETTINGS:
            allowed, (value,) = cls.SETTINGS[first], words
            if allowed is not int and value not in allowed:
                raise ValueError('the value must be one of ' + ', '.join(allowed))
            settings[first] = whole_number(first, value) if allowed is int else value
        elif '=' in line:
            if not steps or steps[-1].lane in WITHOUT_FAULTS:
                raise ValueError(f'a fault must follow a step whose lane is none of {", ".join(WITHOUT_FAULTS)}')
            steps[-1] = steps[-1]._replace(faults=(*steps[-1].faults, Fault.parse(line)))
        else:
            delay = float(words.pop(0)) if words[0].startswith('+') else 0
            steps += [Step.parse(first, word, delay) for word in words]
