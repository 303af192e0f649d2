"""Removes steps and faults from a history for as long as it fails in the same way."""
import fnmatch
import re
from dataclasses import replace

from harness import simulator_launch as launch
from history_text import SETUP

BUDGET_S = 240  # of processor time


def signature(violation):
    """What two violations must share to count as the same."""
    codes = re.findall(r'\b[A-Z]+(?:_[A-Z]+)+\b|(?<=\[)[A-Z]+(?=\])', violation['text'])
    return violation['invariant'], violation['step'], codes[-1:]


def same(outcome, violation):
    found = outcome.report['violations'] if outcome.report else []
    return next((each for each in found if signature(each) == signature(violation)), None)


class Shrinker:
    def __init__(self, runner, outcome, violation):
        self.runner, self.history, self.outcome, self.violation = runner, outcome.history, outcome, violation
        self.parts = self.history.parts()
        self.kept, self.spent_s, self.runs = list(range(len(self.parts))), 0, 0

    def step_of(self, number):
        return self.history.steps[self.parts[number][0]]

    def is_fault(self, number):
        return self.parts[number][1] is not None

    def drop(self, numbers):
        """Keeps the smaller history if it still fails. Returns whether it does."""
        steps = {self.parts[number][0] for number in numbers if not self.is_fault(number)}
        kept = [number for number in self.kept if number not in numbers and self.parts[number][0] not in steps]
        if kept == self.kept or self.spent_s > BUDGET_S:
            return False
        outcome = self.runner.run(self.history.only(kept))
        self.spent_s, self.runs = self.spent_s + outcome.run.processor_s, self.runs + 1
        if same(outcome, self.violation):
            self.kept, self.outcome = kept, outcome
        return self.kept == kept

    def is_idle(self, number):
        """Whether the part had done nothing before the violation. Without it, the run is the same until then."""
        report, step = self.outcome.report, self.step_of(number)
        if self.is_fault(number):
            return str(step.faults[self.parts[number][1]]) not in report['fired']
        return dict(reversed(report['began'])).get(str(step), 0) > same(self.outcome, self.violation)['time']

    def drop_by_halves(self, numbers):
        """The later half goes first, since that leaves what precedes it as it was."""
        numbers = [number for number in numbers if number in self.kept]
        if numbers and not self.drop(numbers) and len(numbers) > 1:
            self.drop_by_halves(numbers[len(numbers) // 2:])
            self.drop_by_halves(numbers[:len(numbers) // 2])

    def plain_steps(self, lanes):
        """Those without a fault that is still kept."""
        faulty = [self.parts[number][0] for number in self.kept if self.is_fault(number)]
        return [number for number in self.kept
                if self.step_of(number).lane in lanes and self.parts[number][0] not in faulty]

    def shrink(self):
        """Returns the numbers of the parts that are left."""
        self.drop([number for number in self.kept if self.is_idle(number)])
        self.drop_by_halves([number for number in self.kept if self.is_fault(number)])
        lanes = list(dict.fromkeys(step.lane for step in self.history.steps if step.lane != SETUP))
        for lane in reversed(lanes):
            self.drop(self.plain_steps([lane]))
        for lane in *reversed(lanes), SETUP:
            for number in reversed(self.plain_steps([lane])):
                self.drop([number])
        return self.kept


def general(point):
    """Replaces what differs from run to run in a point's name: the test's folder, handles, ids and queries."""
    return re.sub(r'/mnt/t/[^/]*|(?<=[/.])(?=[\w-]*[\dA-Z])[\w-]{16,}|\?.*', '*', point)


def with_named_points(runner, history):
    """Returns the history with each fault at the very request or file at which it has fired, and its outcome.
    Such a point stays the same in other builds, unlike the tenth request of a command."""
    outcome = runner.run(history, launch.POINTS)
    steps = tuple(step._replace(faults=tuple(named(fault, outcome.run.trace) for fault in step.faults))
                  for step in history.steps)
    return replace(history, steps=steps), outcome


def named(fault, trace):
    armed = next((i for i, line in enumerate(trace) if line.kind == 'armed' and line.text == str(fault)), None)
    fired = next((i for i, line in enumerate(trace)
                  if line.kind == 'fault' and line.text.startswith(f'{fault} (')), None)
    if 'at' not in fault.fields or fired is None:
        return fault
    point, node = trace[fired].text[len(str(fault)) + 2:-1], trace[fired].node
    pattern = general(point)
    nth = sum(line.kind == 'point' and line.node == node and fnmatch.fnmatchcase(line.text, pattern)
              for line in trace[armed:fired])
    return fault._replace(fields={**fault.fields, 'when': node, 'nth': nth, 'at': pattern})
