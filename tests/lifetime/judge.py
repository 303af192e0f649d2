"""Decides whether a call was allowed to fail. The model has not predicted a refusal of any call that gets here."""
import re
import signal
from typing import Any, Callable, NamedTuple

from user_model import DELETED, FROZEN, LOST, SPOILED, Violation
from operators import NO_ANSWER, node_of
from troubles import LOCAL_KINDS

TEMPORARY = 3, 4, 503, 504  # the statuses after which the manual expects a repetition
UNANSWERED = -signal.SIGKILL, NO_ANSWER
USES = 'use', 'verify', 'get'
# The changes of the roster that another may overtake, and how many of Troubles.rivals are their own.
RIVALS = {'regroup': 1, 'promote-build': 1, 'promote-late': 1, 'replace': 0}
# The events that publish a roster.
ROSTERS = {*RIVALS, 'update', 'lose', 'lose-two', 'join', 'leave', 'dismiss', 'resume', 'rent'}
CODE = re.compile(r'\[([A-Z_]+)\]')


def is_final(failure):
    """A suspended or removed agent answers 503, since only another agent may serve its client."""
    is_ousted = failure.status == 503 and bool({'SUSPENDED', 'TEAM_MEMBER'} & set(CODE.findall(failure.text)))
    return is_ousted or failure.status not in TEMPORARY + UNANSWERED


class Call(NamedTuple):
    """A failure, or one line of what a repair has left. `thing` is None unless it concerns just one."""
    life: Any
    thing: Any
    failure: Exception

    @property
    def troubles(self):
        return self.life.troubles

    @property
    def event(self):
        return self.life.step.event


class Excuse(NamedTuple):
    """Allows a failure with one of the `codes`, if `condition` holds for the Call. `command` is a regular expression
    for the start of its command line or HTTP request."""
    command: str
    codes: str
    condition: Callable

    def fits(self, call):
        text = call.failure.text
        return (re.match(rf'\S+: ({self.command})', text) and set(self.codes.split()) & set(CODE.findall(text)) and
                self.condition(call))


def host_is_changing(call):
    return call.troubles.changed and not call.troubles.are_over


def roster_is_changing(call):
    return ROSTERS & set(call.life.overlapping_changes())


def has_wrong_clock(call):
    return 'clock-skew' in call.troubles.on(node_of(call.life.step.person))


def meets_tamperer(call):
    return 'tamper' in call.life.overlapping_changes()


def has_rival(call):
    """An unfreeze has a roster if it ends a hold."""
    if call.event == 'unfreeze':
        return call.thing.had_hold and roster_is_changing(call)
    return call.event in RIVALS and call.troubles.rivals > RIVALS[call.event]


def waits_for_stopped_client(call):
    others = call.troubles.clients() - {node_of(call.failure.who or '')}
    needs_lease = call.event not in USES
    if call.event == 'freeze':
        needs_lease = call.thing.is_rebuilt or call.thing.is_unlinkable
    return not is_final(call.failure) and needs_lease and others


def running_host_has_last_pin(call):
    return call.event == 'replace' and call.troubles.vaults(but=call.life.step)


def running_host_has_unfinished_split(call):
    """Nothing else may be at stake."""
    text = call.failure.text
    lost = re.findall(r'(\S+) would be lost(?:; give it new copies|$)', text, re.M)
    is_all = re.search(f'(because|and) {len(lost)} key', text) or 'the old vault was not retired' in text
    return call.event == 'replace' and lost and is_all and all(map(call.life.names_unfinished, lost))


def is_unfinished_split(call):
    return (call.life.is_crowded or call.life.is_resuming) and call.life.names_unfinished(call.failure.text)


def has_failed_change(call):
    """Its command has failed, or is still running. A repair may be denied only what needs the quorum. After the
    crowd, it may leave only a freeze on which the vaults and the record differ."""
    text = call.failure.text
    if call.life.is_crowded:
        is_explained = '[DENIED]' not in text or 'that takes 2 administrators' in text
    else:
        is_explained = 'differ on whether the key is frozen' in text
    return call.thing and call.thing.is_in_doubt and is_explained


def has_missed_change_of_quorum(call):
    return call.thing and 'missed' in call.thing.past and (call.thing.state == DELETED or call.thing.repetition)


def awaits_reader(call):
    thing = call.thing
    return thing and thing.is_unlinkable and (thing.state == FROZEN if '[STATE]' in call.failure.text else
                                              f'`pleiad repair --all` as {thing.user}' in call.failure.text)


def is_given_up(call):
    return call.thing and call.thing.state in (LOST, SPOILED)


ANY, APPROVED, REPAIR = '', r'approve |.* --approval ', 'repair |maintain '
EXCUSES = [
    # docs/review/protocols/retries.md states each of these limits.
    Excuse(APPROVED, 'STATEMENT_TARGET', host_is_changing),
    Excuse('import seal', 'PROFILE_CONFIG_ROOT', host_is_changing),
    Excuse('PUT secret/', 'RECORD_OUTCOME', roster_is_changing),
    Excuse('approv', 'STATEMENT_EARLY STATEMENT_EXPIRED', has_wrong_clock),
    Excuse('approve ', 'APPROVAL_FILE NAME_UNKNOWN STATEMENT_SPENT', meets_tamperer),
    Excuse(ANY, 'ROSTER_STALE ROSTER_FORK', has_rival),
    Excuse(ANY, 'DESCRIPTOR_BUSY', waits_for_stopped_client),
    Excuse('constellation add|approve ', 'APPROVAL_REFUSED', running_host_has_last_pin),
    Excuse('constellation add|approve ', 'CONSTELLATION_MEMBER', running_host_has_unfinished_split),
]
# What a repair may leave to people. It has not failed if it has left nothing else.
LEFT_TO_PEOPLE = [
    Excuse(REPAIR, 'KEYS_SOME RECOVER_FEW', is_unfinished_split),
    Excuse(REPAIR, 'REPLICA_LAGS DENIED TEAM_ROLE DESCRIPTOR_BUSY', has_failed_change),
    Excuse(REPAIR, 'REPLICA_LAGS DENIED TEAM_ROLE', has_missed_change_of_quorum),
    Excuse(REPAIR, 'DENIED STATE', awaits_reader),
]


def is_left_to_people(life, thing, failure):
    """The model has predicted or reported the trouble of a thing that it has given up."""
    call = Call(life, thing, failure)
    return is_given_up(call) or any(row.fits(call) for row in LEFT_TO_PEOPLE)


def verdict(life, needs_every_vault, failure):
    """Returns the Violation, or None."""
    troubles, thing = life.troubles, life.thing
    own_faults = troubles.on(node_of(failure.who or ''))
    if any(row.fits(Call(life, thing, failure)) for row in EXCUSES):
        return None
    if is_final(failure):
        return None if set(own_faults) & set(LOCAL_KINDS) else Violation('refusal', thing, failure)
    if own_faults or len(troubles.vaults()) > 1 or (needs_every_vault and troubles.vaults(but=life.step)):
        return None
    return Violation('available', thing, failure)
