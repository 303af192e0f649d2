"""One deployment, which takes steps and is checked after each."""
import random
import signal
from concurrent.futures import ThreadPoolExecutor

from checks import CHECKS
from events import EVENTS
from load import Load
from model import ACTIVE, CONCURRENT, FROZEN, KILLED, LOST, OMITTED, Model, Violation
from operators import Broken
from reference import Failed
from things import THINGS


def happenings(step):
    """The names under which a step enters the history of each thing that it concerns."""
    included = () if step.twist == OMITTED else EVENTS[step.event].includes
    return {step.event, f'{step.event}:{step.twist}', *included}


class Life:
    def __init__(self, team, checks):
        self.team, self.checks, self.model = team, checks, Model()
        self.steps, self.covered, self.twists = [], set(), []
        self.is_over = self.expects_failure = False
        self.load = Load(team, self.model)

    def concerned(self, step):
        return [thing for thing in self.model.having(ACTIVE, FROZEN, LOST)
                if thing.kind == step.thing or not EVENTS[step.event].needs]

    def admin(self):
        """The person of this step, unless they have just left."""
        return self.steps[-1].person if self.steps[-1].person in self.team.admins else self.team.admins[0]

    def sample(self, cases, thing):
        """Two cases for the step's thing, one for any other that it concerned, and all the others at the end."""
        count = 2 if thing is self.thing else thing in self.touched
        cases = [case for case in cases if (thing, case) not in self.sampled]
        chosen = cases if self.is_over else self.dice.sample(cases, min(len(cases), count))
        self.sampled += [(thing, case) for case in chosen]
        return chosen

    def roll(self, purpose):
        """Every choice depends on the steps alone, so their list is enough for a replay."""
        self.dice = random.Random(f'{self.steps} {purpose}')

    def take(self, step):
        self.steps.append(step)
        self.roll('event')
        event, admin, self.touched = EVENTS[step.event], self.admin(), self.concerned(step)
        self.thing, self.omits = self.model.find(step.thing), step.twist == OMITTED
        if step.event == 'create':
            kind, options = THINGS[step.thing]
            self.thing = kind(self.team, step.thing, admin, options)
            self.touched = [self.thing]
        self.team.disturb = {KILLED: self.kill, CONCURRENT: self.compete}.get(step.twist)
        try:
            event.happen(self, self.thing, admin)
            self.team.disturb = None
            self.check(*CHECKS)
        except (Failed, Broken) as failure:
            raise Violation('command', self.thing if event.needs else None, failure) from None
        self.twists += [OMITTED] * self.omits
        if not event.keeps_backup:
            self.model.backed_up = None
        for thing in self.touched:
            thing.history.append(happenings(step))
            self.covered.add((thing.kind, step.event))
            if thing.state == ACTIVE:
                thing.keep_descriptor()

    def check(self, *names):
        if self.load.violation:
            raise self.load.violation
        if not self.is_over:
            self.sampled = []
        for name in names:
            if name in self.checks:
                self.roll(name)
                CHECKS[name](self)

    def finish(self):
        self.is_over = True
        self.check(*CHECKS)

    def kill(self, command):
        """Kills it before a change of a file or after a message. Its user then repeats it, as the manual says."""
        point = {self.dice.choice(['KILL_AT', 'KILL_AT_MESSAGE', 'KILL_AT_MESSAGE']):
                 str(self.dice.choice([2, 4, 6, 9, 14, 20, 28, 40, 60]))}
        self.team.note(f'the next command has {point}')
        try:
            return command(point)
        except Failed as failure:
            self.twists += [KILLED] * (failure.status == -signal.SIGKILL)
            raise

    def compete(self, command):
        """Another administrator repairs everything at the same time, which may fail."""
        self.twists.append(CONCURRENT)
        with ThreadPoolExecutor() as pool:
            rival = pool.submit(self.team.at, self.team.colleague(self.admin()), 'repair', '--all')
            try:
                return command()
            finally:
                rival.result()
