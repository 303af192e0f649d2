"""One deployment, which takes the steps of a history and collects what breaks an invariant."""
import copy
import math
import random
import threading
import time
from collections import Counter

from harness import simulator_control as control
import judge
import logs
import waiting
from checks import CHECKS, main_holder
from customer_things import KNOWN_THINGS
from event_table import EVENTS
from history_text import CHECKED, HOLDER, SETUP, Step
from user_model import ACTIVE, FROZEN, LOST, SAFETY, SPOILED, Model, Violation
from operators import Broken
from harness.reference import Failed
from troubles import Troubles

AFTERMATH_S = 10  # for which clients may still have the earlier roster


class Life:
    """Each lane has a shallow copy, which shares everything but the attributes of its present step."""

    def __init__(self, team, checks, seed, allows_failures=True):
        self.seed, self.allows_failures = seed, allows_failures
        self.excused = []  # the things that a known or lesser fault has spoiled, and that must not be lost
        self.team, self.checks, self.model, self.troubles = team, checks, Model(), Troubles(team)
        self.violations, self.covered, self.skipped, self.began, self.labels = [], set(), [], [], Counter()
        self.failed = []  # the steps that have not succeeded
        self.is_over = self.is_crowded = self.is_resuming = self.is_checking_safety = False
        self.begin(Step(SETUP, 'start'))

    def begin(self, step, thing=None):
        """Every random choice depends on the seed and the step alone, so that dropping another step changes little."""
        self.labels[str(step)] += 1
        self.step, self.label = step, f'{step} {self.labels[str(step)]}'
        self.start = control.now()
        self.thing, self.touched, self.sampled, self.omits = thing, [], [], step.omits
        control.reseed(self.label)
        self.roll('event')

    def roll(self, purpose):
        self.dice = random.Random(f'{self.seed} {self.label} {purpose}')

    def admin(self):
        """The person of this step, unless they have just left."""
        return self.step.person if self.step.person in self.team.admins else self.team.admins[0]

    def sample(self, cases, thing):
        """Two cases for the step's thing, one for any other that it concerned, and all the others at the end."""
        count = 2 if thing is self.thing else thing in self.touched
        cases = [case for case in cases if (thing, case) not in self.sampled]
        chosen = cases if self.is_over else self.dice.sample(cases, min(len(cases), count))
        self.sampled += [(thing, case) for case in chosen]
        return chosen

    # ---- Violations

    def overlapping_changes(self, *things):
        """Those of the team, its hosts and these things."""
        return [event for each in (self.model, *things) for event, end in each.ends.items()
                if self.start < end + AFTERMATH_S]

    def unfinished_things(self):
        """Those whose creation has failed, or has overlapped this step."""
        return [thing for thing in self.model.begun
                if 'create:failed' in thing.past or self.start < thing.ends.get('create', 0)]

    def names_unfinished(self, label):
        return any(thing.is_named_in(label) for thing in self.unfinished_things())

    def record(self, violation):
        things = [violation.thing] if violation.thing else self.model.named_in(str(violation))
        past = [*self.model.past, *(word for thing in things for word in thing.past), *self.troubles.words()]
        past += [f'during:{event}' for event in self.overlapping_changes(*things)]
        past += [f'unfinished:{thing.kind}' for thing in self.unfinished_things()]
        kind = violation.thing.kind if violation.thing else self.step.thing
        self.violations.append({'invariant': violation.invariant, 'step': f'{self.step.event}:{kind}'.rstrip(':'),
                                'past': sorted(set(past)), 'text': str(violation), 'time': control.now()})
        control.note('broken', f'the invariant "{violation.invariant}" is broken: {str(violation).splitlines()[0]}')

    def spoil(self, violation):
        self.record(violation)
        is_known = waiting.row_of(self.violations[-1])
        things = [violation.thing] if violation.thing else self.model.named_in(str(violation))
        is_lesser = violation.invariant not in SAFETY
        if things and is_lesser:
            self.check_safety()
        self.give_up(things, is_known or is_lesser)

    def give_up(self, things, is_excused):
        """No later step uses these things. At the end, `lost` tries the excused ones, whatever their state is."""
        for thing in things:
            if is_excused and thing.state != SPOILED:
                self.excused.append(thing)
            thing.state = SPOILED

    def check_safety(self):
        """Nobody checks what is spoiled, so a lesser violation could hide one that blocks a release. Call this before
        such a violation spoils anything, if the model still knows the deployment's state."""
        if not self.is_crowded and not self.is_checking_safety:
            last = copy.copy(self)
            last.is_over = last.is_checking_safety = True
            last.sampled = []
            last.check(*(name for name in CHECKS if name in SAFETY))

    def is_cut_short(self):
        """Whether a lesser violation has kept later steps or checks from looking for one that blocks a release."""
        return self.model.has_spoiled() and not any(each['invariant'] in SAFETY for each in self.violations)

    def judge(self, failure):
        event = EVENTS[self.step.event]
        needs_every_vault = event.needs_every_vault(self.model, self.thing)
        if not self.allows_failures or not self.is_crowded:
            self.record(Violation('refusal' if judge.is_final(failure) else 'available', self.thing, failure))
        elif violation := judge.verdict(self, needs_every_vault, failure):
            self.record(violation)

    def has_check(self, name):
        """After a lesser violation, every history looks for a loss."""
        return name in self.checks or (name == 'lost' and (self.is_checking_safety or bool(self.excused)))

    def check(self, *names):
        """A check that finds a broken thing goes on with the others."""
        for name in names:
            while self.has_check(name) and not self.model.is_spoiled:
                self.roll(name)
                try:
                    CHECKS[name](self)
                except Failed as failure:
                    self.spoil(Violation(name, None, failure))
                except Violation as violation:
                    self.spoil(violation)
                    if violation.thing:
                        continue
                break

    # ---- Steps

    def thing_of(self, step):
        return self.model.find(step.thing)

    def is_possible(self, step):
        event, model = EVENTS[step.event], self.model
        thing = self.thing_of(step)
        if model.is_spoiled or (model.having(LOST) and step.event != 'restore'):  # No backup undoes every loss.
            return False
        if step.omits and 'backup' in event.includes and not model.has_current_backup():
            return False
        if event.needs == 'create':
            return not thing or step.event != 'create'
        if event.needs and (thing not in model.having(ACTIVE, FROZEN, LOST) or (event.is_change and thing.is_busy)):
            return False
        return event.concerns(step.thing) and bool(event.when(model, thing))

    def take(self, step):
        """Faults are armed even if the step is skipped."""
        time.sleep(step.delay)
        self.begin(step, self.thing_of(step))
        self.began.append((str(step), control.now()))
        control.note('step', step)
        for fault in step.faults:
            self.troubles.arm(fault)
        if not self.is_possible(step):
            self.skipped.append(str(step))
            self.team.note(f'{step.word} is not possible now')
            return
        if EVENTS[step.event].needs == 'create':
            kind, options = KNOWN_THINGS[step.thing]
            self.thing = kind(self.team, step.thing, self.admin(), options)
            self.model.begun.append(self.thing)
        if self.carry_out() and step.lane == CHECKED:
            self.check(*CHECKS)

    def resume(self, step, thing):
        """After the faults, somebody makes a change that had failed."""
        lane = copy.copy(self)
        lane.begin(step, thing)
        lane.is_resuming = True
        control.note('step', f'{step.word}, which had failed')
        if not thing or thing.state != SPOILED:
            lane.carry_out()

    def carry_out(self):
        """Returns whether the step has succeeded."""
        event, thing, model = EVENTS[self.step.event], self.thing, self.model
        self.touched = [thing] if event.needs else [] if event.is_shared else model.having(ACTIVE, FROZEN, LOST)
        self.covered.update((each.kind, self.step.event) for each in self.touched)
        past = thing.past if event.needs else [] if event.is_shared else model.past
        past.append(self.step.event)
        if event.is_change:
            thing.is_busy, thing.is_in_doubt = True, event.changes_rights
            thing.changes += event.changes_rights
        ends = {} if not self.is_crowded else model.ends if past is model.past else thing.ends if event.needs else {}
        ends[self.step.event] = math.inf
        has_worked = self.happen(event)
        ends[self.step.event] = control.now()
        if not has_worked:
            past.append(self.step.event + ':failed')
            self.failed.append(str(self.step))
        if not has_worked and self.is_crowded and event.is_resumed:
            model.unfinished.append((self.step, thing if event.needs else None))
        elif event.is_change:
            thing.is_busy = thing.is_in_doubt = False
        if not event.keeps_backup:
            model.outdate_backups()
        for each in self.touched:
            if has_worked and each.state == ACTIVE and not each.is_busy:
                each.keep_descriptor()
        if not event.needs and not self.is_crowded and not event.is_quiet:
            self.team.rest()
        return has_worked

    def happen(self, event):
        """Outside the crowd, the model does not go on from a call with an unknown outcome."""
        try:
            event.happen(self, self.thing, self.admin())
            return True
        except Failed as failure:
            self.judge(failure)
            if self.is_crowded:
                return False
            self.check_safety()
            if event.needs:
                self.give_up([self.thing], True)
        except Broken as error:
            self.record(Violation('crash', self.thing, error))
        except Violation as violation:
            self.spoil(violation)
        if event.needs:
            self.thing.state = SPOILED
        elif not event.is_shared:
            self.model.is_spoiled = True
        return False

    def run(self, steps):
        for step in steps:
            self.take(step)

    def run_crowd(self, history):
        faults = [fault for step in history.steps for fault in step.faults]
        if any(fault.node == HOLDER for fault in faults):
            self.troubles.holder = main_holder(self).node
        self.troubles.keep_disks(faults, lambda: logs.witness_before_rollback(self))
        self.team.commands.clear()
        threads = []
        for name in history.crowd():
            lane = copy.copy(self)
            lane.is_crowded = True
            threads.append(threading.Thread(target=lane.run, args=[history.lane(name)]))
            threads[-1].start()
        for thread in threads:
            thread.join()

    def finish(self):
        self.begin(Step(CHECKED, 'end'))
        self.is_over = True
        self.check(*CHECKS)
        if not self.allows_failures and (count := self.team.status(self.admin())['unaccounted']):
            self.record(Violation('status', None, f'repeated attempts have left {count} unaccounted copies'))
