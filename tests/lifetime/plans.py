"""Sources of steps. They consult only the model, so the same seed gives the same steps on any machine."""
import random

import waiting
from events import EVENTS, PLANNED
from model import LOST, OMITTED, Step
from things import THINGS, Served

KINDS_IN_A_SEED = 3


def is_possible(life, step):
    event, model = EVENTS[step.event], life.model
    thing = model.find(step.thing)
    if not event.concerns(step.thing) or (step.event == 'create') == bool(thing):
        return False
    if model.having(LOST) and step.event != 'restore':  # A history ends with a loss that no backup undoes.
        return False
    if step.twist == OMITTED and 'backup' in event.includes and model.backed_up is None:
        return False
    return bool(event.when(model, thing))


def is_open(life, step):
    return is_possible(life, step) and not waiting.blocks(life, step)


def drawn(life, seed, length):
    """Creates a few things, of which the agents serve at least one, and then takes `length` random steps."""
    dice = random.Random(seed)
    kinds = [kind for kind in THINGS if not waiting.excuses(kind, 'create')]
    served = dice.choice([kind for kind in kinds if issubclass(THINGS[kind][0], Served)])
    kinds = [served, *dice.sample([kind for kind in kinds if kind != served], KINDS_IN_A_SEED - 1)]

    def draw(name, kind):
        twists = EVENTS[name].twists + (OMITTED,) * (name in THINGS[kind][0].omissions)
        step = Step(name, kind, dice.choice(life.team.admins), dice.choice(('', '', *twists)))
        return step if is_open(life, step) else step._replace(twist='')

    for kind in kinds:
        yield draw('create', kind)
    while len(life.steps) < len(kinds) + length or life.model.awaits_restore:
        steps = [step for name in PLANNED for kind in kinds if is_open(life, step := draw(name, kind))]
        if not steps:
            return
        yield dice.choices(steps, [EVENTS[step.event].weight for step in steps])[0]


def own_events(life):
    """Takes each thing through the events that concern it alone."""
    steps = [Step(name, kind) for kind in THINGS for name, event in PLANNED.items() if event.needs]
    return (step for step in steps if is_open(life, step))


def common_events(life):
    """Takes one thing of each kind through the events that concern them all."""
    steps = [Step('create', kind) for kind in THINGS]
    steps += [Step(name, steps[0].thing) for name, event in PLANNED.items() if not event.needs]
    return (step for step in steps if is_open(life, step))


def given(life, steps):
    for step in steps:
        if step.event not in EVENTS or step.thing not in THINGS or not is_possible(life, step):
            raise SystemExit(f'{step} is not possible here; see the tables in events.py and things.py')
        yield step
