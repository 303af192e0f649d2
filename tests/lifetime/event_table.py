"""The table of events. The tour of all pairs takes them in this order, so each row must be possible after the last."""
from typing import Callable, NamedTuple

import approved_things
import checks
import on_agents
import on_builds
import on_disasters
import on_hosts
import on_names
import on_people
import on_recovery
import on_requests
import on_restrictions
import on_things
import on_undo
import on_upkeep
import on_vault_builds
import renting
import smuggling
from customer_things import KNOWN_THINGS
from user_model import ACTIVE, FROZEN, STRANDED, TOLERATED


def active(model, thing):
    return thing.state == ACTIVE and not model.may_be_stopped(thing)


def unfrozen(model, thing):
    return thing.state == ACTIVE


def frozen(model, thing):
    return thing.state == FROZEN


def usable(model, thing):
    """A threshold key needs one more member to wrap, or to sign with P-256, than to survive."""
    return active(model, thing) and thing.missing < TOLERATED


def rotatable(model, thing):
    """After a member has left, a threshold key's rotation is fresh, and so waits for the repair."""
    return active(model, thing) and not ((thing.derives or thing.rotates_by_ceremony) and thing.missing)


def always(model, thing):
    return True


def spare(count):
    """Whether everything survives the loss of so many more vaults."""
    return lambda model, thing: model.missing() + count <= TOLERATED


def whole(model, thing):
    return not model.missing()


def movable(model, thing):
    return whole(model, thing) and active(model, thing)


def never(model, thing):
    return False


def has_ended(model, thing):
    return checks.ended_cases(model, thing)


def takes_no_hold(model, thing):
    """A data owner's decision must reach every copy, and so must a restriction of an unlinkable secret."""
    return not thing.is_teams or thing.is_unlinkable


def deletes_without_hold(model, thing):
    """An agent signs no hold, and only the quorum deletes a frozen key."""
    return takes_no_hold(model, thing) or (hasattr(thing, 'is_deleted_by_agent') and thing.state != FROZEN)


def has_one_user(model, thing):
    """Then no thing needs a new user when Ben or Cy leaves, so it may be frozen."""
    return all(each.user == 'ann' or each.owner for each in model.things)


def by_ceremony(model, thing):
    """A repair that the maintainer has made is a reshare too."""
    return thing.rotates_by_ceremony or (thing.derives and bool(model.unrepaired))


def names_its_vaults(model, thing):
    """Whoever asks for as many shares as there are vaults gets no fewer, and an import keeps to its first vault."""
    return thing.names_its_vaults


def is_announced(model, thing):
    return 'announce' in model.past


def must_answer(model, thing):
    return thing and thing.is_customers and thing.state in (ACTIVE, STRANDED) and not thing.has_answered()


def is_dormant(model, thing):
    return thing and thing.state == STRANDED and thing.has_recovery_key


class Event(NamedTuple):
    happen: Callable  # gets the Life, the thing and the administrator
    needs: str | None  # the attribute that the thing must have; None if the event concerns all things at once
    when: Callable = active  # whether the model allows it now
    needs_every_vault: Callable = never  # If so, it may fail with a temporary error while one is faulty.
    is_change: bool = False  # Nobody else changes the thing meanwhile.
    changes_rights: bool = False  # Meanwhile, and after a failure, the model cannot predict who may use the thing.
    is_resumed: bool = False  # If it fails in a crowd, somebody makes the change after the faults.
    is_shared: bool = False  # It concerns neither one thing of the model nor all of them.
    can_omit: bool = False
    includes: tuple = ()  # other events that are part of it, unless they are omitted
    keeps_backup: bool = False  # whether an earlier backup can be restored without repeating this event
    is_quiet: bool = False  # It changes neither the roster nor a host, so nobody needs time to notice it.
    follows_deletion: bool = False  # In an undo history, it must also succeed for a deleted thing.
    is_toured: bool = True

    def concerns(self, kind):
        return not self.needs or (kind in KNOWN_THINGS and bool(getattr(KNOWN_THINGS[kind][0], self.needs, None)))


def change(happen, needs, when=active, **more):
    return Event(happen, needs, when, is_change=True, **more)


def change_of_rights(happen, needs, when=active, **more):
    return change(happen, needs, when, changes_rights=True, is_resumed=True, **more)


def of_all(happen, when=always, **more):
    return Event(happen, None, when, needs_every_vault=always, **more)


def of_agents(kind, action, is_possible=always):
    return Event(on_agents.shared(kind, action), None, is_possible, is_shared=True, keeps_backup=True, is_toured=False)


def of_requests(happen):
    return Event(happen, None, always, is_shared=True, is_toured=False)


def of_list(happen, **more):
    return Event(happen, None, always, is_toured=False, **more)


def of_undo(happen, needs, when=always, **more):
    return change_of_rights(happen, needs, when, is_toured=False, **more)


def unless_frozen(model, thing):
    return thing.state != FROZEN


def is_ready(model, thing):
    """An outage concerns the thing of its step most."""
    return thing and whole(model, thing)


REPAIR = 'repair', 'reshare'
EVENTS = {
    'create': change(on_things.create, 'create', always, needs_every_vault=names_its_vaults, is_resumed=True,
                     keeps_backup=True),
    'create-another': change(on_things.create, 'create', always, is_resumed=True, keeps_backup=True, is_toured=False),
    'use': Event(on_things.unless_changed(on_things.use), 'use', usable, keeps_backup=True),
    'verify': Event(on_things.unless_changed(on_things.verify), 'verify', keeps_backup=True, is_toured=False),
    'attempt': Event(on_things.attempt, 'attempt', has_ended, keeps_backup=True, is_toured=False),
    'rotate': change(on_things.rotate, 'rotate', rotatable, needs_every_vault=by_ceremony, keeps_backup=True),
    'rotate-fresh': change(on_things.rotate_fresh, 'derives', movable, needs_every_vault=always),
    'rotate-in-outage': change(on_hosts.rotate_in_outage, 'derives',
                               lambda model, thing: movable(model, thing) and not thing.reshared),
    'create-in-outage': change(on_hosts.create_in_outage, 'derives', movable),
    'reshare': change(on_things.reshare, 'reshare', needs_every_vault=always),
    'hide-copy': change(smuggling.hide_copy, 'seal',
                        lambda model, thing: movable(model, thing) and not thing.has_hidden),
    'keep-parcel': change(smuggling.keep_parcel, 'seal', movable),
    'freeze': change_of_rights(on_things.freeze, 'freeze', unfrozen, needs_every_vault=takes_no_hold),
    'unfreeze': change_of_rights(on_things.unfreeze, 'unfreeze', frozen, needs_every_vault=always),
    'unfreeze-many': change(on_things.unfreeze_many, 'is_named', movable),
    'allow': change_of_rights(on_things.allow, 'allow', lambda model, thing: active(model, thing) and not thing.guests,
                              needs_every_vault=always),
    'disallow': change_of_rights(on_things.disallow, 'disallow', lambda model, thing: thing.guests,
                                 needs_every_vault=takes_no_hold),
    'promote': change_of_rights(on_things.promote, 'promote', needs_every_vault=always),
    'retire': change_of_rights(on_things.retire, 'retire', lambda model, thing: thing.old_builds,
                               needs_every_vault=takes_no_hold),
    'retire-versions': change_of_rights(on_things.retire_versions, 'retire_versions',
                                        lambda model, thing: unfrozen(model, thing) and thing.version > 1,
                                        is_toured=False),
    'approve-use': Event(approved_things.approve_use, 'approve_use', keeps_backup=True, is_toured=False),
    # An approval names the one replica at which it is valid.
    'present': Event(approved_things.present, 'approve_use', lambda model, thing: thing.approval,
                     needs_every_vault=always, keeps_backup=True, is_toured=False),
    'sabotage': Event(on_restrictions.sabotage, 'mischief', always, is_toured=False),
    'widen-alone': change(on_things.alone('widen_alone'), 'widen_alone', keeps_backup=True),
    'replace-alone': change(on_things.alone('replace_alone'), 'replace_alone', keeps_backup=True),
    'destroy-alone': change(on_things.alone('destroy_alone'), 'destroy_alone', keeps_backup=True),
    'unfreeze-alone': change(on_things.alone('unfreeze_alone'), 'unfreeze_alone', frozen, is_toured=False),
    'unfreeze-late': change(on_requests.unfreeze_late, 'unfreeze_alone', frozen, needs_every_vault=always,
                            is_toured=False),
    'delete-late': change_of_rights(on_requests.delete_late, 'delete', is_toured=False),
    'substitute': change(on_names.substitute, 'has_named_shares', movable),
    'plant': change(on_names.plant, 'is_created_on_demand', movable),
    'delete': change_of_rights(on_things.delete, 'delete', always, needs_every_vault=deletes_without_hold),

    'kill': of_all(on_hosts.outage(on_hosts.killed), is_ready),
    'silence': of_all(on_hosts.outage(on_hosts.silent), is_ready),
    'fill': of_all(on_hosts.outage(on_hosts.full), is_ready),
    'roll-back': of_all(on_hosts.outage(on_hosts.rolled_back), lambda *now: is_ready(*now) and active(*now)),
    'update': of_all(on_hosts.update, keeps_backup=True),
    'replace': of_all(on_hosts.replace, is_resumed=True, can_omit=True, includes=REPAIR),
    'lose': of_all(on_hosts.lose(1), spare(1), is_resumed=True, can_omit=True, includes=REPAIR),
    'lose-two': of_all(on_hosts.lose(2), spare(2), can_omit=True, includes=REPAIR),
    'repair': of_all(on_hosts.repair, includes=REPAIR),
    'lose-unattended': of_all(on_hosts.lose_unattended, spare(1), includes=('lose', *REPAIR)),
    'maintain': of_all(on_hosts.maintain, whole, includes=('backup',), keeps_backup=True),
    'backup': of_all(on_hosts.back_up, whole, keeps_backup=True),
    'lose-all': of_all(on_hosts.lose_all, whole, includes=('backup',), keeps_backup=True),
    'restore': of_all(on_hosts.restore, lambda model, thing: model.awaits_restore),
    'join': of_all(on_people.join, is_resumed=True),
    'leave': of_all(on_people.leave, lambda model, thing: not model.having(FROZEN)),
    'dismiss': of_all(on_people.leave, has_one_user, is_toured=False),
    'suspend': Event(on_restrictions.suspend, None, always, keeps_backup=True, is_toured=False),
    'resume': of_all(on_restrictions.resume, lambda model, thing: model.maybe_suspended, is_toured=False),
    'regroup': of_all(on_requests.regroup, is_toured=False),
    'regroup-several': of_requests(on_requests.regroup_several),
    'regroup-alone': of_requests(on_requests.regroup_alone),
    'approve-again': of_requests(on_requests.approve_again),
    'approve-all-again': of_requests(on_requests.approve_all_again),
    'tamper': of_all(on_requests.tamper, keeps_backup=True, is_toured=False),
    'restart-all': of_all(on_hosts.restart_all, keeps_backup=True, is_toured=False),
    'lose-laptop': of_all(on_people.lose_laptop),
    'restart-agent': of_all(on_hosts.restart_agents, keeps_backup=True),
    'wait': of_all(on_hosts.wait, keeps_backup=True),
    # `update` and `wait` know only simulated machines.
    'rent': of_all(renting.rent, whole, includes=REPAIR, is_toured=False),

    'go-away': of_all(on_disasters.go_away, is_toured=False),
    'upload': of_all(on_disasters.upload, is_toured=False),
    'regroup-late': of_all(on_disasters.regroup_late, is_toured=False),
    'burn': of_all(on_disasters.burn, is_toured=False),
    'burn-laptop': of_all(on_disasters.burn_laptop, is_toured=False),
    'lead-restore': of_all(on_disasters.lead_restore(0), is_toured=False),
    'lead-killed-restore': of_all(on_disasters.lead_restore(on_disasters.KILLS_MAX), is_toured=False),

    'delete-and-restore': change_of_rights(on_upkeep.delete_and_restore, 'lose_name', can_omit=True, is_toured=False),
    'lose-to-maintainer': of_all(on_upkeep.lose_to_maintainer, spare(1), is_toured=False),

    'disallow-user': of_undo(on_undo.disallow_user, 'is_read_by_creator',
                             lambda model, thing: not thing.is_unreadable, needs_every_vault=takes_no_hold),
    'withdraw-wrap': of_undo(on_undo.withdraw_wrap, 'withdraw_wrap', needs_every_vault=always),
    'retire-kv-key': of_undo(on_undo.retire_kv_key, 'retire_kv_key', unfrozen, needs_every_vault=always),
    'destroy': of_undo(on_undo.destroy, 'destroy', lambda model, thing: not thing.is_destroyed,
                       needs_every_vault=always, follows_deletion=True),
    'take-name': of_undo(on_undo.take_name, 'free_name', unless_frozen, needs_every_vault=always,
                         follows_deletion=True),
    'remove-values': of_undo(on_undo.remove_values, 'overwrite', unfrozen),
    'destroy-value': of_undo(on_undo.destroy_value, 'overwrite', unfrozen),
    'overwrite': of_undo(on_undo.overwrite, 'overwrite', unfrozen),
    'recopy': change(on_undo.recopy, 'verify', needs_every_vault=always, is_toured=False),
    'lose-copy': of_all(on_undo.lose_copy, is_toured=False),
    'tidy': of_all(on_undo.tidy, is_quiet=True, is_toured=False),
    'settle': of_all(lambda life, *_: life.settle(), is_quiet=True, is_toured=False),
    'save': of_all(on_recovery.save, is_quiet=True, is_toured=False),
    'save-often': of_all(on_recovery.save_often, is_quiet=True, is_toured=False),
    'wait-nine-days': of_all(on_recovery.wait_nine_days, is_toured=False),
    'lose-one-and-restore': of_all(on_recovery.lose_and_restore(1), is_toured=False),
    'lose-three-and-restore': of_all(on_recovery.lose_and_restore(3), is_toured=False),
    'lose-hosts-and-restore': of_all(on_recovery.burn_and_restore, is_toured=False),
    'follow-advice': of_all(on_recovery.follow_advice, is_quiet=True, is_toured=False),
    'bring-back': Event(on_recovery.bring_back, 'verify', always, is_toured=False),

    'measure-builds': of_list(on_builds.measure),
    'stage-build': of_list(on_builds.stage),
    'promote-build': of_list(on_builds.promote, is_resumed=True),
    'promote-alone': of_list(on_builds.promote_alone),
    'promote-late': of_list(on_builds.promote_late),
    'retire-build': of_list(on_builds.retire, is_resumed=True),
    'create-as': change(on_builds.create, 'create', always, needs_every_vault=names_its_vaults, is_resumed=True,
                        is_toured=False),
    'use-as': Event(on_builds.use, 'refers_to_list', is_toured=False),
    'reshare-as': change(on_builds.reshare, 'reshare', needs_every_vault=always, is_toured=False),

    'announce': of_all(on_vault_builds.announce, is_toured=False),
    'upgrade': of_all(on_vault_builds.upgrade(forces=False), is_announced, can_omit=True, is_toured=False),
    'force-upgrade': of_all(on_vault_builds.upgrade(forces=True), is_announced, can_omit=True, is_toured=False),
    'stop-and-upgrade': of_all(on_vault_builds.upgrade(forces=True, stops_host=True), is_announced, can_omit=True,
                               is_toured=False),
    'accept': of_all(on_vault_builds.accept, must_answer, can_omit=True, is_toured=False),
    'decline': of_all(on_vault_builds.decline, must_answer, is_toured=False),
    'revive': of_all(on_vault_builds.revive, is_dormant, is_toured=False),

    # It only arms its faults, which thus follow the lane's last answer at once.
    'idle': Event(lambda *_: None, None, always, is_shared=True, keeps_backup=True, is_toured=False),
    'status': Event(checks.status_is_true_in_a_crowd, None, always, is_shared=True, keeps_backup=True, is_toured=False),
    'put': of_agents(on_agents.SharedPath, on_agents.SharedPath.put),
    'get': of_agents(on_agents.SharedPath, on_agents.SharedPath.get),
    'encrypt': of_agents(on_agents.SharedKey, on_agents.SharedKey.encrypt),
    'rotate-shared': of_agents(on_agents.SharedKey, on_agents.SharedKey.rotate,
                               lambda model, thing: not model.unrepaired),
}
TOURED = {name: event for name, event in EVENTS.items() if event.is_toured}
