"""EXCUSES, the table of every exception that the model makes to its invariants, and the verdict on a failed call."""
import re
import signal
from enum import Enum, auto
from typing import Any, Callable, NamedTuple

from harness.reference import AGENTS
from history_text import UNDO
from user_model import DELETED, FROZEN, LOST, SAFETY, SPOILED, Violation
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


class Lapse(Enum):
    """What would break an invariant without an excuse. A comment names the `detail` of its Call, if that has one."""
    FAILED_CALL = auto()  # in a crowd; whether its event needs every vault
    FAILED_USE = auto()  # or a status that shows the thing as unusable; its mark before the call
    FAILED_PAIR = auto()  # one of the two events of an undo history; its Attempt
    FAILED_PRESENTATION = auto()  # the Approval
    FAILED_BUT_DONE = auto()  # The model takes the change as made.
    FAILED_REPETITION = auto()  # a regular expression for the refusal which shows that the change was made
    FAILED_RETIREMENT = auto()  # whether the build was listed
    FAILED_CLEANUP = auto()  # how many requests to delete these former shares have not failed
    HOST_STAYS = auto()  # The model gives up a refused replacement.
    LEFT_BY_REPAIR = auto()
    REPEATED_BY_MAINTAINER = auto()  # the line that it has printed
    UNCHECKED_RIGHTS = auto()  # `lost`, `ended` and `judged` leave the thing out.
    UNCHECKED_USE = auto()  # `lost` leaves the thing out.
    UNCHECKED_SURVIVAL = auto()  # `lost` leaves a spoiled thing out.
    UNCHECKED_OUTSIDER = auto()  # the administrator
    UNCHECKED_BUILDS = auto()  # Nobody tries the builds whose last change has failed.
    OLD_VERSION = auto()  # the version that a command has used, and the thing's `lagging_version` before that
    INVALID_RESULT = auto()  # the result
    TEMPORARY_REFUSAL = auto()  # the old descriptor, if the caller uses one
    USE_AFTER_END = auto()  # the thing's mark before the use
    WRONG_ANSWER_TO_BUILD = auto()  # its Standing, and the mark of that before the call
    MISSING_REPLICA = auto()  # the host
    UNLOGGED_USE = auto()  # whether the audit lacks the logs of vaults that have left
    USE_LOGGED_ONCE = auto()  # Each of its vaults should have logged it.
    UNNAMED_LEAVER = auto()  # the auditor
    SHOWN_UNAVAILABLE = auto()  # the administrator who reads the status
    IDLE_VAULT = auto()  # its host
    NEEDS_UNFREEZE = auto()  # before the healing
    NEEDS_REPAIR = auto()  # before the thing's creation
    NEEDS_RESUME = auto()  # after a repair or restore
    NEEDS_ANNEX = auto()  # before a replacement
    NEEDS_DELETION = auto()  # of discarded splits, after the healing
    ANY_VIOLATION = auto()  # the history's setting `clients`, and the invariant


class Call(NamedTuple):
    """The circumstances of a Lapse. `thing` is None unless it concerns just one, and `failure` unless a call has
    failed."""
    life: Any
    thing: Any
    failure: Any
    detail: Any

    @property
    def troubles(self):
        return self.life.troubles

    @property
    def event(self):
        return self.life.step.event


class Excuse(NamedTuple):
    """Allows the lapse if `condition` holds for its Call. If there is a `command`, which is a regular expression, the
    failed command line or HTTP request must start with it. If there are `codes`, the failure must have one of them."""
    lapse: Lapse
    condition: Callable
    command: str = ''
    codes: str = ''

    def fits(self, call):
        if self.command and not re.match(rf'\S+: ({self.command})', call.failure.text):
            return False
        if self.codes and not set(self.codes.split()) & set(CODE.findall(call.failure.text)):
            return False
        return bool(self.condition(call))


# ---- Calls that fail

def caller_cannot_work(call):
    return set(call.troubles.on(node_of(call.failure.who or ''))) & set(LOCAL_KINDS)


def caller_is_faulty(call):
    return not is_final(call.failure) and call.troubles.on(node_of(call.failure.who or ''))


def two_vaults_are_faulty(call):
    """Their faults need not overlap, since a vault lacks the copies and versions that it has missed until a repair."""
    return not is_final(call.failure) and len(call.troubles.vaults()) > 1


def needs_faulty_vault(call):
    return not is_final(call.failure) and call.detail and call.troubles.vaults(but=call.life.step)


def host_is_changing(call):
    return call.troubles.changed and not call.troubles.are_over


def narrowing_needs_quorum(call):
    """The request then waits, but the command advises making it again when every holder answers."""
    return (call.event == 'disallow' and call.thing.disallows_by_quorum and call.failure.status == 3 and
            call.troubles.vaults() and 'cannot change its copies' in call.failure.text)


def roster_is_changing(call):
    return ROSTERS & set(call.life.overlapping_changes())


def has_wrong_clock(call):
    return 'clock-skew' in call.troubles.on(node_of(call.life.step.person))


def meets_tamperer(call):
    return 'tamper' in call.life.overlapping_changes()


def has_rival(call):
    return call.event in RIVALS and call.troubles.rivals > RIVALS[call.event]


def may_have_lease(call, node):
    """A daemon may work on any key, and so may a command that names none."""
    named = map(call.life.model.named_in, call.life.team.commands[node])
    return node in (*AGENTS, 'maintainer') or any(not call.thing or not each or call.thing in each for each in named)


def waits_for_stopped_client(call):
    others = call.troubles.clients() - {node_of(call.failure.who or '')}
    needs_lease = call.event not in (*USES, 'freeze')
    return not is_final(call.failure) and needs_lease and any(may_have_lease(call, node) for node in others)


def running_host_has_last_pin(call):
    return call.event == 'replace' and call.troubles.vaults(but=call.life.step)


def running_host_has_unfinished_split(call):
    """Nothing else may be at stake."""
    text = call.failure.text
    lost = re.findall(r'(\S+) would be lost(?:; give it new copies|$)', text, re.M)
    is_all = re.search(f'(because|and) {len(lost)} key', text) or 'the old vault was not retired' in text
    return call.event == 'replace' and lost and is_all and all(map(call.life.names_unfinished, lost))


def rights_have_changed(call):
    return call.thing.mark() != call.detail


def was_interrupted(call):
    return call.detail.was_interrupted


def has_met_other_event(call):
    """The other one was unfinished when this one began, or has begun while this one waited."""
    return call.detail.has_rival


def rivals_have_wasted_approval(call):
    """Each of two commands can spend it at two of a P-256 key's four members, and three must sign."""
    return call.thing.signers() == 3 and call.detail.is_contested


def restores_without_name(call):
    """With that error, release 0.4.0 restores the key all the same."""
    return call.event == 'delete-and-restore'


def points_to_real_secret(call):
    return call.event == 'substitute' and "the team's secret of this name has other shares" in call.failure.text


def survivor_lacks_restored_key(call):
    """It has destroyed its copy since the backup. The test repairs, as the command advises, and then uses the key."""
    return call.thing.was_restored and call.thing.is_destroyed and 'IS IN FORCE at the copies' in call.failure.text


def was_already_done(call):
    return call.life.is_resuming and re.search(call.detail, call.failure.text)


def build_may_be_unknown(call):
    return not call.detail and 'nothing was retired' in call.failure.text


def rival_has_deleted_shares(call):
    """If two lanes ask at once, the first approval ends the shares' record, and so overtakes the other request."""
    return call.detail > 1 and 'has no record of the copies' in call.failure.text


def host_has_deleted_key(call):
    return call.failure and 'wait until it is destroyed' in call.failure.text and call.life.model.having(DELETED)


def host_has_frozen_unlinkable_share(call):
    """The advice of the status has been followed, so there is no failure to judge."""
    return not call.failure and any(thing.is_unlinkable and thing.missing for thing in call.life.model.having(FROZEN))


# ---- What a repair leaves to people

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
    """The model has already predicted or reported the trouble of such a thing."""
    return call.thing and call.thing.state in (LOST, SPOILED)


def maintainer_cannot_freeze(call):
    return 'has missed `pleiad key freeze`' in call.detail


def is_kv_key(call):
    """The status counts a frozen KV key as a problem."""
    return call.thing.shares_key


def lacks_unlinkable_share(call):
    return call.thing.is_unlinkable and call.thing.missing


def kv_key_lacks_vaults(call):
    return call.thing.shares_key and call.life.model.unrepaired and not call.life.is_crowded


def had_hold_before_return(call):
    """The hold of a deletion that a vault has missed also stops the copies from a backup."""
    return call.thing.had_hold and call.thing.is_from_backup


def had_hold_on_policy(call):
    """Only a roster ends a hold. An unfreeze has one, but a change of policy has none, and may need no quorum. A hold
    on a policy that was replaced again therefore stops the thing's new or restored copies after a disaster."""
    return call.thing.had_hold and {'disallow', 'retire'} & set(call.thing.past)


def no_vault_has_annex(call):
    return 'copy the files annex.*.json' in call.failure.text


def creation_has_failed(call):
    return 'create:failed' in call.thing.past


# ---- What the checks leave out or accept

def has_unfinished_change_of_rights(call):
    return call.thing.is_in_doubt


def may_be_suspended(call):
    return call.life.model.may_be_stopped(call.thing)


def may_await_unfreeze(call):
    return call.thing.may_be_frozen


def may_be_gone(call):
    return any(word.startswith(('delete', 'promote', 'lose-')) for word in call.thing.past + call.life.model.past)


def may_be_guest(call):
    return call.detail == call.thing.maybe_guest


def maintainer_may_finish(call):
    return call.event == 'heal' and call.life.team.maintainer


def is_newer_than_backup(call):
    return call.detail in call.thing.unsaved and ' lost' in call.failure.text


def vault_may_be_away(call):
    """The vaults of an old descriptor may have left."""
    return call.detail or call.event == 'heal' or call.life.is_crowded or call.life.model.missing()


def copy_lags_without_healing(call):
    """A vault that has missed a restriction refuses with a temporary error, and undo histories have no healing."""
    return call.thing and 'missed' in call.thing.past and call.life.step.lane == UNDO


def replica_has_missed_rotation(call):
    """A new process asks one replica, and does not know the newest version."""
    used, lagging = call.detail
    return 0 < lagging <= used and call.thing.threshold() == 1


def standing_has_changed(call):
    standing, mark = call.detail
    return standing.mark() != mark


def is_successor(call):
    """A new vault may lack its copy until a repair."""
    return call.detail in call.life.team.predecessors


def old_disk_has_served(call):
    """A vault may forget the uses that no witness has seen."""
    return call.troubles.has_lost_entries


def only_log_may_have_left(call):
    return call.detail and call.thing.threshold() == 1


def signers_are_unknown(call):
    return call.troubles.changed or not call.thing.holders()


def auditor_is_released(call):
    return call.life.team.program_of(call.detail) != call.life.team.program


def reader_lacks_vaults(call):
    return len(call.troubles.vaults()) > 1 or call.troubles.on(call.detail)


def was_to_leave(call):
    """A host that an unfinished replacement was to remove may be dead."""
    return call.life.team.exchange and call.detail in call.life.team.exchange[0]


def released_clients_owe_only_safety(call):
    clients, invariant = call.detail
    return clients != 'present' and invariant not in SAFETY


ANY, APPROVED, REPAIR = '.*', r'approve |.* --approval ', 'repair |maintain '
REPLACEMENT = 'constellation add|approve '
EXCUSES = [
    # Limits of the product, which docs/review/protocols/retries.md states.
    Excuse(Lapse.FAILED_CALL, needs_faulty_vault),
    Excuse(Lapse.FAILED_CALL, narrowing_needs_quorum, 'policy set'),
    Excuse(Lapse.FAILED_CALL, host_is_changing, APPROVED, 'STATEMENT_TARGET'),
    Excuse(Lapse.FAILED_CALL, host_is_changing, 'import seal', 'PROFILE_CONFIG_ROOT'),
    Excuse(Lapse.FAILED_CALL, roster_is_changing, 'PUT secret/', 'RECORD_OUTCOME'),
    Excuse(Lapse.FAILED_CALL, has_wrong_clock, 'approv', 'STATEMENT_EARLY STATEMENT_EXPIRED'),
    Excuse(Lapse.FAILED_CALL, meets_tamperer, 'approve ', 'APPROVAL_FILE NAME_UNKNOWN STATEMENT_SPENT'),
    Excuse(Lapse.FAILED_CALL, has_rival, ANY, 'ROSTER_STALE ROSTER_FORK'),
    Excuse(Lapse.FAILED_CALL, waits_for_stopped_client, ANY, 'DESCRIPTOR_BUSY'),
    Excuse(Lapse.FAILED_CALL, running_host_has_last_pin, REPLACEMENT, 'APPROVAL_REFUSED'),
    Excuse(Lapse.FAILED_CALL, running_host_has_unfinished_split, REPLACEMENT, 'CONSTELLATION_MEMBER'),
    Excuse(Lapse.FAILED_PRESENTATION, rivals_have_wasted_approval, 'sign ', 'STATEMENT_SPENT'),
    Excuse(Lapse.HOST_STAYS, host_has_deleted_key),
    Excuse(Lapse.HOST_STAYS, host_has_frozen_unlinkable_share),
    Excuse(Lapse.LEFT_BY_REPAIR, is_unfinished_split, REPAIR, 'KEYS_SOME RECOVER_FEW'),
    Excuse(Lapse.LEFT_BY_REPAIR, has_failed_change, REPAIR, 'REPLICA_LAGS DENIED TEAM_ROLE DESCRIPTOR_BUSY'),
    Excuse(Lapse.LEFT_BY_REPAIR, has_missed_change_of_quorum, REPAIR, 'REPLICA_LAGS DENIED TEAM_ROLE'),
    Excuse(Lapse.LEFT_BY_REPAIR, awaits_reader, REPAIR, 'DENIED STATE'),
    Excuse(Lapse.REPEATED_BY_MAINTAINER, maintainer_cannot_freeze),
    Excuse(Lapse.NEEDS_UNFREEZE, lacks_unlinkable_share),

    # Limits of the guarantees, which docs/THREATS.md states.
    Excuse(Lapse.OLD_VERSION, replica_has_missed_rotation),
    Excuse(Lapse.UNCHECKED_RIGHTS, has_unfinished_change_of_rights),
    Excuse(Lapse.INVALID_RESULT, is_newer_than_backup),
    Excuse(Lapse.UNLOGGED_USE, old_disk_has_served),
    Excuse(Lapse.UNLOGGED_USE, only_log_may_have_left),

    # Further steps that the product asks of people.
    Excuse(Lapse.NEEDS_UNFREEZE, is_kv_key),
    Excuse(Lapse.NEEDS_REPAIR, kv_key_lacks_vaults),
    Excuse(Lapse.NEEDS_RESUME, had_hold_on_policy),
    Excuse(Lapse.NEEDS_RESUME, had_hold_before_return),
    Excuse(Lapse.NEEDS_ANNEX, no_vault_has_annex),
    Excuse(Lapse.NEEDS_DELETION, creation_has_failed),
    Excuse(Lapse.UNCHECKED_USE, may_await_unfreeze),
    Excuse(Lapse.FAILED_BUT_DONE, survivor_lacks_restored_key),
    Excuse(Lapse.MISSING_REPLICA, is_successor),

    # More faults than the product tolerates.
    Excuse(Lapse.FAILED_CALL, caller_cannot_work),
    Excuse(Lapse.FAILED_CALL, caller_is_faulty),
    Excuse(Lapse.FAILED_CALL, two_vaults_are_faulty),
    Excuse(Lapse.SHOWN_UNAVAILABLE, reader_lacks_vaults),

    # Errors that leave nothing to do.
    Excuse(Lapse.FAILED_REPETITION, was_already_done),
    Excuse(Lapse.FAILED_RETIREMENT, build_may_be_unknown),
    Excuse(Lapse.FAILED_CLEANUP, rival_has_deleted_shares),
    Excuse(Lapse.FAILED_BUT_DONE, points_to_real_secret),
    Excuse(Lapse.LEFT_BY_REPAIR, is_given_up),

    # Outcomes that the model cannot predict.
    Excuse(Lapse.FAILED_USE, rights_have_changed),
    Excuse(Lapse.FAILED_PAIR, was_interrupted),
    Excuse(Lapse.FAILED_PAIR, has_met_other_event),
    Excuse(Lapse.USE_AFTER_END, rights_have_changed),
    Excuse(Lapse.WRONG_ANSWER_TO_BUILD, standing_has_changed),
    Excuse(Lapse.UNCHECKED_USE, may_be_suspended),
    Excuse(Lapse.UNCHECKED_SURVIVAL, may_be_gone),
    Excuse(Lapse.UNCHECKED_OUTSIDER, may_be_guest),
    Excuse(Lapse.UNCHECKED_BUILDS, maintainer_may_finish),
    Excuse(Lapse.TEMPORARY_REFUSAL, vault_may_be_away),
    Excuse(Lapse.TEMPORARY_REFUSAL, copy_lags_without_healing),
    Excuse(Lapse.USE_LOGGED_ONCE, signers_are_unknown),
    Excuse(Lapse.IDLE_VAULT, was_to_leave),

    # Programs of earlier releases.
    Excuse(Lapse.FAILED_BUT_DONE, restores_without_name, codes='NAME_TAKEN'),
    Excuse(Lapse.UNNAMED_LEAVER, auditor_is_released),
    Excuse(Lapse.ANY_VIOLATION, released_clients_owe_only_safety),
]


def is_excused(lapse, life=None, thing=None, failure=None, detail=None):
    return any(row.lapse is lapse and row.fits(Call(life, thing, failure, detail)) for row in EXCUSES)


def verdict(life, needs_every_vault, failure):
    """Returns the Violation for a call in a crowd whose failure the model has not predicted, or None."""
    if is_excused(Lapse.FAILED_CALL, life, life.thing, failure, needs_every_vault):
        return None
    return Violation('refusal' if is_final(failure) else 'available', life.thing, failure)
