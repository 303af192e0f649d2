"""Decides whether a call was allowed to fail. The model has not predicted a refusal of any call that gets here."""
import re
import signal

from user_model import Violation
from operators import NO_ANSWER, node_of
from troubles import LOCAL_KINDS

TEMPORARY = 3, 4, 503, 504  # the statuses after which the manual expects a repetition
USES = 'use', 'verify', 'get'
UNANSWERED = -signal.SIGKILL, NO_ANSWER


def is_final(failure):
    return failure.status not in TEMPORARY + UNANSWERED


def is_overtaken(troubles, changes, failure):
    """An approval names its vaults, so it does not fit a copy that has moved since. Nor does an import's offer fit
    another configuration. And the ballots of two rosters do not show whether a record was written and dropped in
    between."""
    if re.search(r'\[STATEMENT_TARGET\]|: import seal .*\[PROFILE_CONFIG_ROOT\]', failure.text, re.S):
        return bool(troubles.changed) and not troubles.are_over
    return bool(changes) and 'the record no longer shows what became of it' in failure.text


def verdict(troubles, step, needs_every_vault, changes, thing, failure):
    """Returns the Violation, or None. `changes` are those of the team or its hosts that have overlapped the step."""
    own_faults = troubles.on(node_of(failure.who or ''))
    if is_overtaken(troubles, changes, failure):
        return None
    if '[STATEMENT_EARLY]' in failure.text and 'clock-skew' in troubles.on(node_of(step.person)):
        return None  # A colleague refuses to sign a request from a computer whose clock is ahead.
    if is_final(failure):
        return None if set(own_faults) & set(LOCAL_KINDS) else Violation('refusal', thing, failure)
    if 'DESCRIPTOR_BUSY' in failure.text and step.event not in USES and troubles.clients():
        return None  # The lease of a client that has stopped lasts for a minute.
    if 'could not verify the one at' in failure.text and '[RATLS_EXPIRED]' in failure.text and troubles.vaults():
        return None  # A vault with a wrong clock could not follow a change of the team, so that is not made.
    if own_faults or len(troubles.vaults()) > 1 or (needs_every_vault and troubles.vaults(but=step)):
        return None
    return Violation('available', thing, failure)
