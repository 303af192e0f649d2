"""Takes the steps of the lane `undo`. An event of undo.tsv is tried whatever the model says of it, and may stay open
while later steps run: its command is killed or stalled, or its request waits. The step `settle` ends all of that."""
import copy
import glob
import shutil
import threading
import time

import checks
import judge
import undo_table
from checks import CHECKS, Ended, hosts_of, main_holder, succeeds
from event_table import EVENTS
from harness import simulator_control as control
from harness.reference import Failed, read
from history_text import HOLDER, INTERRUPTED, UNDO
from judge import Lapse, is_excused
from life import Life
from operators import Broken
from user_model import ACTIVE, DELETED, FROZEN, SPOILED, Violation

LEASE_S = 65
POLL_S = 0.05
DELETIONS = 'delete', 'destroy'
OF_VALUES = 'remove-values', 'destroy-value'  # These restrict no key.


def aim_of(event, thing):
    """The use that this restriction is to end, if that works now and one person can try it."""
    people = {'disallow': thing.guests, 'retire': thing.old_builds,
              **dict.fromkeys(('freeze', 'delete', 'disallow-user'), [thing.user])}.get(event)
    return Ended(people[-1], None) if people and thing.state == ACTIVE and not thing.is_unreadable else None


class Attempt:
    """One event, in a thread of its own."""

    def __init__(self, life):
        self.life, self.thing, self.event = copy.copy(life), life.thing, EVENTS[life.step.event]
        self.faults = [number for _, number in life.troubles.armed[::-1][:len(life.step.faults)]]
        self.aim, self.was_in_force = aim_of(life.step.event, self.thing), False
        self.has_rival, self.has_failed, self.is_waiting = self.thing.is_busy, False, False
        self.approval, self.thread = threading.Event(), threading.Thread(target=self.run)
        self.restrictions = len(self.thing.restrictions)

    @property
    def was_interrupted(self):
        return any(map(control.fired, self.faults))

    def is_stalled(self):
        return self.was_interrupted and any(fault.kind == 'pause' for fault in self.life.step.faults)

    def is_open(self):
        return self.thread.is_alive() or self.has_failed

    def is_ending(self):
        event = self.life.step.event
        return undo_table.cell(self.thing.kind, event) in undo_table.ENDING_LETTERS and not self.is_widening()

    def is_deleting(self):
        return self.life.step.event in DELETIONS

    def is_widening(self):
        return undo_table.column_of(self.life.step.event) == 'request'

    def is_due(self):
        """Otherwise the model predicts a refusal, and accepts a success."""
        thing = self.thing
        if thing.is_unreadable and self.life.step.event == 'reshare':
            return False
        return (thing.state != DELETED or self.event.follows_deletion) and self.event.when(self.life.model, thing)

    def start(self):
        """Returns when the event has ended, is stalled, or waits for its approval."""
        self.thread.start()
        while self.thread.is_alive() and not self.is_waiting and not self.is_stalled():
            time.sleep(POLL_S)

    def await_approval(self):
        self.is_waiting, self.restrictions = True, len(self.thing.restrictions)
        self.approval.wait()
        self.approvals = len(self.life.team.finished)

    def run(self):
        life, last = self.life, self.life.team.last
        last.node = self.faults and INTERRUPTED
        if life.step.omits and not life.is_resuming:
            last.before_approval = self.await_approval
        life.omits = False
        try:
            self.happen()
        except Broken as error:
            life.spoil(Violation('crash', self.thing, error))
        except Violation as violation:
            life.spoil(violation)

    def happen(self):
        life, thing, is_due = self.life, self.thing, self.is_due()
        thing.changes += self.event.changes_rights
        try:
            self.event.happen(life, thing, life.admin())
        except Failed as failure:
            thing.past.append(life.step.event + ':failed')
            life.failed.append(str(life.step))
            self.has_failed = bool(is_due)
            if is_due and not is_excused(Lapse.FAILED_PAIR, life, thing, failure, self):
                if violation := judge.verdict(life, self.event.needs_every_vault(life.model, thing), failure):
                    raise violation from None
        if any(each.event in DELETIONS for each in thing.restrictions) and thing.state != SPOILED:
            thing.state = DELETED  # No later event undoes that.

    def later_restrictions(self):
        return [each.event for each in self.thing.restrictions[self.restrictions:] if each.event not in OF_VALUES]

    def is_repeated(self):
        """An approval does not cover the copies that were made while its request waited."""
        return self.is_ending() or (self.life.step.event == 'allow' and self.thing.maybe_guest and
                                    not self.later_restrictions())

    def finish(self):
        """A restriction voids a request that would widen something."""
        life, thing = self.life, self.thing
        later, state = self.later_restrictions(), thing.state
        self.approval.set()
        self.thread.join()
        if self.is_waiting and self.is_widening() and later and len(life.team.finished) > self.approvals:
            thing.past.append('approved-late')
            life.record(Violation('ended', thing, f'a request from before `{later[-1]}` is approved after it'))
            if later[-1] == 'freeze' and thing.state != SPOILED:
                thing.state = state

    def observe(self):
        """After a failure, somebody tries whether the restriction has taken effect all the same."""
        if self.has_failed and self.aim:
            self.was_in_force = not succeeds(self.aim.try_on, self.thing)

    def answers(self):
        """Whether the use works, when asked of all vaults and of each replica alone."""
        thing = self.thing
        yield succeeds(self.aim.try_on, thing)
        holders = replica_hosts(self.life, thing)
        for host in holders:
            with checks.reaching_only(host, holders, self.aim.who):
                yield succeeds(self.aim.try_on, thing)

    def check_failure(self):
        """A restriction that has failed is in force, is absent everywhere, or is named by the status."""
        life, thing = self.life, self.thing
        answers = set(self.answers())
        is_unclear = True in answers and (False in answers or self.was_in_force)
        if is_unclear and not checks.is_named_by(life.team.status(life.admin()), thing):
            what = 'is in force at some replicas' if False in answers else 'was in force, and is forgotten'
            raise Violation('ended', thing, f'the failed `{life.step.event}` {what}, and the status is silent')
        if self.was_in_force and not self.was_interrupted and not self.has_rival:  # Only an absent vault has missed it.
            no_vault_gives_a_share(life, thing, [self.aim.who])


def replica_hosts(life, thing):
    return hosts_of(life.team, thing) if thing.holders() and not life.model.missing() and thing.threshold() == 1 else []


def no_vault_gives_a_share(life, thing, people):
    for who in sorted(set(people) & set(life.team.admins)) if hasattr(thing, 'gives_share') and thing.has_name else ():
        if thing.gives_share(who):
            raise Violation('ended', thing, f'a vault still gives a share to {who}, whose right has ended')


def keep_every_descriptor(team, thing):
    """That includes the files which interrupted commands have left in anybody's folder."""
    if not getattr(thing, 'is_named', False) or getattr(thing, 'earlier', None):  # Then some are the earlier one's.
        return
    known = set(map(read, thing.old_files))
    files = [file for folder in team.folders.values() for file in glob.glob(f'{folder}/keys/{thing.name}.key*')]
    for file in sorted(files):
        if '.wanted' not in file and '"vaults"' in (text := read(file)) and text not in known:
            known.add(text)
            thing.old_files.append(shutil.copy(file, team.new_name('./old') + '.key'))


class UndoLife(Life):
    def __init__(self, *args):
        super().__init__(*args)
        self.attempts, self.brought_back = [], []
        self.team.new_observer()

    def thing_of(self, step):
        """The newest thing of that kind, even if it is deleted."""
        things = [thing for thing in self.model.things if thing.kind == step.thing and thing not in self.brought_back]
        return things[-1] if things else None

    def is_possible(self, step):
        event, thing = EVENTS[step.event], self.thing_of(step)
        if self.model.is_spoiled or event.needs in (None, 'create'):
            return not self.model.is_spoiled
        has_target = step.event not in ('disallow', 'retire') or (thing and event.when(self.model, thing))
        return bool(thing and thing.state != SPOILED and has_target)

    def take(self, step):
        if not self.is_possible(step):
            step = step._replace(faults=())
        if step.faults:
            self.troubles.are_over = False
        if any(fault.node == HOLDER for fault in step.faults):
            self.troubles.holder = main_holder(self).node
        super().take(step)
        if step.event == 'bring-back':
            self.brought_back.append(self.thing)
        if step.lane == UNDO and not self.model.is_spoiled and step.event != 'idle':
            self.check_step(EVENTS[step.event])

    def check_step(self, event):
        """A step that concerns every thing and changes none is checked on two of them, which saves time."""
        if not event.needs:
            things = self.model.having(ACTIVE, FROZEN, DELETED)
            self.touched = self.dice.sample(things, min(len(things), 2)) if event.is_quiet else things
        self.check(*CHECKS)

    def carry_out(self):
        if self.step.lane != UNDO or undo_table.column_of(self.step.event) not in undo_table.PAIRED:
            return super().carry_out()
        self.touched = [self.thing]
        self.covered.add((self.thing.kind, self.step.event))
        self.thing.past.append(self.step.event)
        attempt = self.attempt()
        if self.step.faults and not attempt.is_stalled():
            control.end_faults()
            if attempt.was_interrupted and self.step.faults[0].node in self.team.agent_services:
                self.team.rest()  # until the agent has started again
        if not any(other.is_ending() for other in self.attempts if other.thing is self.thing and other is not attempt):
            attempt.observe()
        return not attempt.is_open()

    def attempt(self):
        thing, attempt = self.thing, Attempt(self)
        for other in self.attempts:
            other.has_rival |= other.thing is thing
        attempt.start()
        keep_every_descriptor(self.team, thing)
        if attempt.is_open():
            self.attempts.append(attempt)
            thing.is_busy = True
            thing.is_in_doubt |= not (attempt.is_waiting and attempt.is_widening())
        return attempt

    def settle(self):
        """The faults end, and the colleagues approve. Each restriction that has failed is then repeated."""
        had_outage = self.troubles.vaults()
        self.troubles.end()
        if had_outage:
            self.team.await_vaults()
        attempts, self.attempts = self.attempts, []
        for attempt in attempts:
            attempt.finish()
            keep_every_descriptor(self.team, attempt.thing)
        failed = [attempt for attempt in attempts if attempt.has_failed]
        time.sleep(LEASE_S * bool(failed))
        for attempt in failed:
            if attempt.aim and attempt.thing.state == ACTIVE:
                attempt.life.spoil_if_broken(attempt.check_failure)
        for attempt in attempts:
            attempt.thing.is_busy = attempt.thing.is_in_doubt = False
        for attempt in sorted(failed, key=Attempt.is_deleting, reverse=True):  # The others may be refused after it.
            self.repeat(attempt)
        self.check_every_way()

    def repeat(self, failed):
        step = failed.life.step._replace(faults=())
        if failed.thing.state != SPOILED and failed.is_repeated():
            lane = copy.copy(self)
            lane.begin(step, failed.thing)
            lane.is_resuming = True
            control.note('step', f'{step.word}, which had failed')
            attempt = Attempt(lane)
            attempt.run()

    def check_every_way(self):
        """Before anybody repairs, whoever has lost a right tries every descriptor, every replica and every share."""
        last = copy.copy(self)
        last.is_over, last.sampled, last.excused = True, [], []
        last.check('ended')
        self.excused += last.excused
        for thing in self.model.having(ACTIVE, FROZEN, DELETED):
            self.spoil_if_broken(self.check_each_vault, thing)

    def spoil_if_broken(self, check, *args):
        try:
            check(*args)
        except Violation as violation:
            self.spoil(violation)

    def check_each_vault(self, thing):
        cases = checks.ended_cases(self.model, thing)
        if cases and replica_hosts(self, thing):
            checks.no_replica_serves(self, thing)
        no_vault_gives_a_share(self, thing, [case.who for case in cases])
