"""Decides whether a call was allowed to fail. The model has not predicted a refusal of any call that gets here."""
import re
import signal
from typing import Any, Callable, NamedTuple

from user_model import Violation
from operators import NO_ANSWER, node_of
from status_advice import SPLIT_LABEL
from troubles import LOCAL_KINDS

TEMPORARY = 3, 4, 503, 504  # the statuses after which the manual expects a repetition
USES = 'use', 'verify', 'get'
# The changes of the roster that another may overtake, and how many of Troubles.rivals are their own.
RIVALS = {'regroup': 1, 'promote-build': 1, 'promote-late': 1, 'replace': 0}
UNANSWERED = -signal.SIGKILL, NO_ANSWER


def is_final(failure):
    return failure.status not in TEMPORARY + UNANSWERED


class Call(NamedTuple):
    troubles: Any
    step: Any
    changes: list
    failure: Exception


class Excuse(NamedTuple):
    """Allows a failure of `command` (None is any) whose text has `code`, if `condition` holds for the Call."""
    command: str | None
    code: str
    condition: Callable

    def fits(self, failure):
        command = f': {re.escape(self.command)} .*' if self.command else ''
        return re.search(command + re.escape(self.code), failure.text, re.S)


def has_changed(call):
    return call.troubles.changed and not call.troubles.are_over


def overlaps_change(call):
    """A failure that also names an outdated statement is judged by that row alone."""
    return call.changes and not any(row.fits(call.failure) for row in EXCUSES if row.condition is has_changed)


def has_wrong_clock(call):
    return 'clock-skew' in call.troubles.on(node_of(call.step.person))


def meets_tamperer(call):
    return 'tamper' in call.changes


def has_rival(call):
    return call.step.event in RIVALS and call.troubles.rivals > RIVALS[call.step.event]


def waits_for_stopped_client(call):
    return not is_final(call.failure) and call.step.event not in USES and call.troubles.clients()


def meets_faulty_vault(call):
    return not is_final(call.failure) and 'could not verify the one at' in call.failure.text and call.troubles.vaults()


def may_lack_pins(call):
    return call.step.event in ('replace', 'lose') and call.troubles.vaults(but=call.step)


EXCUSES = [
    # An approval names its vaults, so it does not fit a copy that has moved since.
    Excuse(None, '[STATEMENT_TARGET]', has_changed),
    # An import's offer does not fit another configuration.
    Excuse('import seal', '[PROFILE_CONFIG_ROOT]', has_changed),
    # The ballots of two rosters do not show whether a record was written and dropped in between.
    Excuse(None, 'the record no longer shows what became of it', overlaps_change),
    # A colleague refuses to sign a request from a computer whose clock is ahead.
    Excuse(None, '[STATEMENT_EARLY]', has_wrong_clock),
    # A colleague takes a request from a computer whose clock is far behind for an expired one.
    Excuse('approve', 'expired', has_wrong_clock),
    # Any administrator can erase or damage a waiting request.
    *(Excuse('approve', code, meets_tamperer) for code in ('[APPROVAL_FILE]', '[NAME_UNKNOWN]', '[STATEMENT_SPENT]')),
    # Of two requests for the same roster, only one comes into force.
    *(Excuse(None, code, has_rival) for code in ('[ROSTER_STALE]', '[ROSTER_FORK]')),
    # The lease of a client that has stopped lasts for a minute.
    Excuse(None, 'DESCRIPTOR_BUSY', waits_for_stopped_client),
    # A vault with a wrong clock could not follow a change of the team, so that is not made.
    Excuse(None, '[RATLS_EXPIRED]', meets_faulty_vault),
    # A faulty vault can miss the pin of a new name, and no vault may leave before a repair has added that.
    Excuse(None, 'first run `pleiad repair --all`, which pins it', may_lack_pins),
]


def protects_unfinished_split(step, failure, is_unfinished):
    """A split that has activated just enough shares can spare none of their vaults."""
    lost = re.findall(r'(\S+) would be lost; give it new copies', failure.text)
    is_all = f'because {len(lost)} key' in failure.text or 'the old vault was not retired' in failure.text
    return (step.event in ('replace', 'lose') and lost and is_all and
            all(re.fullmatch(SPLIT_LABEL, label) and is_unfinished(label) for label in lost))


def verdict(troubles, step, needs_every_vault, changes, thing, failure):
    """Returns the Violation, or None. `changes` are those of the team or its hosts that have overlapped the step."""
    own_faults = troubles.on(node_of(failure.who or ''))
    if any(row.fits(failure) and row.condition(Call(troubles, step, changes, failure)) for row in EXCUSES):
        return None
    if is_final(failure):
        return None if set(own_faults) & set(LOCAL_KINDS) else Violation('refusal', thing, failure)
    if own_faults or len(troubles.vaults()) > 1 or (needs_every_vault and troubles.vaults(but=step)):
        return None
    return Violation('available', thing, failure)
