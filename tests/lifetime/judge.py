"""Decides whether a call was allowed to fail. The model has not predicted a refusal of any call that gets here."""
import signal

from model import Violation
from operators import NO_ANSWER, node_of
from troubles import LOCAL_KINDS

TEMPORARY = 3, 4, 503, 504  # the statuses after which the manual expects a repetition
USES = 'use', 'verify', 'get'
UNANSWERED = -signal.SIGKILL, NO_ANSWER


def is_final(failure):
    return failure.status not in TEMPORARY + UNANSWERED


def verdict(troubles, step, needs_every_vault, thing, failure):
    """Returns the Violation, or None."""
    own_faults = troubles.on(node_of(failure.who or ''))
    if is_final(failure):
        return None if set(own_faults) & set(LOCAL_KINDS) else Violation('refusal', thing, failure)
    if 'DESCRIPTOR_BUSY' in failure.text and step.event not in USES and troubles.clients():
        return None  # The lease of a client that has stopped lasts for a minute.
    if own_faults or len(troubles.vaults()) > 1 or (needs_every_vault and troubles.vaults(but=step)):
        return None
    return Violation('available', thing, failure)
