"""The backups, losses and restores of the undo histories, and how whatever the model calls recoverable comes back."""
import contextlib
import json
import os
import re
import shutil
import time

import healing
import on_disasters
import on_hosts
import on_things
import on_undo
import status_advice as advice
import undo_table
from checks import must_refuse, must_work, succeeds, verdicts
from harness.reference import Failed, said
from judge import Lapse, is_excused
from on_disasters import FILE, Restore
from user_model import ACTIVE, DELETED, FROZEN, SPOILED, Violation

BACKUPS = 'backups'
DAY_S = 24 * 3600
FURTHER_BACKUPS = 8  # The maintainer keeps the last seven.
ADVICE_ROUNDS = 2
# A survivor's trust settings change in a restore. It unfreezes a restored copy only so much later.
ACCEPTANCE_S = 300
# Only whoever brings an item back decides to allow it again.
ALLOWING = re.compile('pleiad (key unfreeze|key restore|restore|team resume)')
# A restored copy keeps a state by itself. These restrictions must be made again before it is unfrozen.
REPEATED = 'narrow', 'retire'


def kv_things(model):
    return [thing for thing in model.having(ACTIVE, FROZEN) if hasattr(thing, 'recoverable')]


# ---- Backups and time

def save(life, _, admin):
    """One pass of the maintainer. It may leave a repair to people, but must have a backup of every key."""
    model = life.model
    with on_hosts.noting_backup(model):
        done = life.team.at('maintainer', 'maintain', '--once', *life.team.backup(BACKUPS))
    if not model.backups:
        raise Violation('maintained', None, f'the maintainer has taken no backup: {said(done)}')
    for thing in kv_things(model):
        thing.traced = [*thing.recoverable]
    if not life.attempts:
        model.repaired()


def save_often(life, _, admin):
    """Each rotation makes a backup due."""
    for _ in range(FURTHER_BACKUPS):
        on_things.rotate(life, life.model.find('live-bystander'), admin)
        save(life, None, admin)


def wait_nine_days(life, _, admin):
    on_hosts.wait(life, None, admin, 9 * DAY_S)
    for thing in life.model.having(DELETED):
        thing.is_destroyed = True


# ---- Restores

def copy_states(life, admin, thing):
    """The states that the vaults show for a deleted key's copies."""
    file = (thing.old_files or [thing.key])[-1]
    return set(re.findall(r'\b(?:active|frozen)\b', life.team.at(admin, 'key', 'status', '--key', file).stdout))


@contextlib.contextmanager
def changing_only(life, admin, things):
    """No item but these may appear or vanish, and no deleted key's copies may change."""
    deleted = [thing for thing in life.model.having(DELETED) if thing not in things and hasattr(thing, 'undelete')]
    dead = [thing for thing in deleted if not copy_states(life, admin, thing)]
    before = verdicts(life.team.status(admin))
    yield
    for thing in dead:
        if states := copy_states(life, admin, thing):
            life.spoil(Violation('ended', thing, f'it is deleted, and the restore of other items made it {states}'))
    changed = before.keys() ^ verdicts(life.team.status(admin)).keys()
    excepted = [*things, *life.model.having(SPOILED)]
    if others := [name for name in changed if not any(thing.name in name for thing in excepted)]:
        life.record(Violation('ended' if others[0] not in before else 'lost', None,
                              f'the restore of other items has added or removed {", ".join(sorted(others))}'))


def new_restore(life, admin):
    with contextlib.suppress(FileNotFoundError):
        os.remove(FILE)
    return Restore(life, admin, 0, life.team.colleague(admin))


def take_values_from(saved, thing, survivors):
    """The writes and removals that only lost vaults knew are lost. A survivor's removal outranks the backup."""
    is_removed = any(each.event == 'remove-values' and each.hosts & survivors
                     for each in thing.restrictions[saved.restrictions:])
    thing.results = [value for value in thing.results if value in saved.results]
    thing.retired = [value for value in thing.retired if is_removed or value not in saved.results]


def changes_to_repeat(thing, restrictions=0, widenings=0):
    """The changes of its policy and minimum version that came after so many of each kind, in their order."""
    narrowings = [each for each in thing.restrictions[restrictions:] if undo_table.column_of(each.event) in REPEATED]
    return sorted(narrowings + thing.widenings[widenings:], key=lambda each: each.time)


def note_later_restrictions(thing, saved):
    """Returns those that the backup of the thing's key lacks."""
    later = thing.restrictions[saved.restrictions:]
    thing.may_be_frozen = thing.mark() != saved.changes or not thing.is_teams
    thing.to_repeat = changes_to_repeat(thing, saved.restrictions, saved.widenings)
    return later


def take_from_backup(life, thing, survivors):
    """The thing is as the last backup has it, with every later restriction that a folder or a survivor knows."""
    model = life.model
    thing.was_restored = thing.reshared = thing.is_from_backup = True
    if not (saved := model.backups[-1].things.get(thing)):
        if thing.state != DELETED:  # It is newer than the backup.
            model.things.remove(thing)
        return
    if hasattr(thing, 'regain_name') and saved.state != DELETED:  # Any heir of its name is newer than the backup.
        thing.regain_name()
    if thing.state == DELETED and saved.state != DELETED:
        thing.past.append('unsaved-deletion')
    later = note_later_restrictions(thing, saved)
    if hasattr(thing, 'recoverable'):
        take_values_from(saved, thing, survivors)
    if saved.header and 'reshare' in thing.past:  # The manual has the user give up the shares of a later reshare.
        shutil.copy(saved.header, thing.key)
        life.team.at(life.admin(), 'repair', '--give-up', '--key', thing.label)
    if later and not thing.is_teams:
        life.team.at(life.admin(), 'grant', 'apply', thing.grant, '--descriptor', thing.key)


def forget_logs(model):
    """A value that has ended is then only in the maintainer's files."""
    for thing in kv_things(model):
        kept = [*thing.traced, *(value for saved in model.saved(thing) for value in saved.results)]
        thing.recoverable = [value for value in thing.recoverable if value in kept]


def lose_and_restore(count):
    """So many hosts are lost and replaced in turn. Only the team's records and the live bystander are repaired in
    between, so the other vaults keep serving. The first of those hosts has a sole replica."""
    def happen(life, _, admin):
        team, model = life.team, life.model
        first = on_undo.sole_holders(life)
        for host in (first + [host for host in team.hosts if host not in first])[:count]:
            on_undo.lose_host(life, admin, host, '--force')
            if count > 1:
                team.at(admin, 'repair', '--key', model.find('live-bystander').key)
        shown = verdicts(team.status(admin))
        lost = [thing for thing in model.having(ACTIVE, FROZEN)
                if thing.kind == 'sole-replica' or (count > 1 and shown.get(thing.label) == 'lost')]
        with changing_only(life, admin, lost):
            must_work('lost', None, new_restore(life, admin).lead, BACKUPS)
        for thing in lost:
            take_from_backup(life, thing, set())
        for thing in kv_things(model):  # One without values is not shown as lost, even if its key is.
            if thing not in lost and shown.get(thing.key) == 'lost' and thing in model.backups[-1].things:
                note_later_restrictions(thing, model.backups[-1].things[thing])
        if count > 1:
            forget_logs(model)
            for thing in model.having(DELETED):
                thing.is_destroyed = True
        follow_restore(life)
        life.check_every_way()
    return happen


def follow_restore(life):
    life.team.follow_restore()
    life.team.new_observer()
    time.sleep(on_disasters.FOLLOWING_S)
    life.model.repaired()


def burn_and_restore(life, _, admin):
    """All hosts are lost at once, except the one that the step names."""
    team, before = life.team, set(life.team.hosts)
    on_disasters.burn(life, None, admin)
    must_work('lost', None, new_restore(life, admin).lead, BACKUPS)
    team.learn_vaults(admin)
    if before & set(team.hosts):
        life.model.unfreezes_from = time.time() + ACCEPTANCE_S
    follow_restore(life)
    forget_logs(life.model)
    for thing in life.model.having(ACTIVE, FROZEN, DELETED):
        take_from_backup(life, thing, before & set(team.hosts))
    life.check_every_way()


# ---- Everything comes back

def follow_advice(life, _, admin):
    """Whatever this destroys is missed afterwards, and so counts as lost."""
    for _ in range(ADVICE_ROUNDS):
        healing.follow(life, [piece for piece in healing.problems(life) if not ALLOWING.match(piece['command'])])


def restore_from_backups(life, thing, admin):
    """The leader repeats the command once the custodians have opened the backup."""
    team, restore = life.team, new_restore(life, admin)
    command = 'key', 'restore', thing.label, '--from', BACKUPS
    before = verdicts(team.status(admin))
    restore.run(admin, *command)
    restore.open()
    stays_frozen = json.loads(restore.run(admin, *command, '--json'))['next'] == 'done'
    if not stays_frozen:
        restore.approve()
    if not thing.has_name:
        names = [name for name in verdicts(team.status(admin)) if name not in before]
        thing.lose_name(names[0] if names else thing.label)
        if not thing.label.startswith(getattr(thing, 'first_label', '')):
            raise Violation('lost', thing, f'it comes back as {thing.label}')
    thing.to_repeat = changes_to_repeat(thing, widenings=life.model.saved(thing)[-1].widenings)
    thing.may_be_frozen = any(undo_table.column_of(each.event) in ('freeze', 'request', *REPEATED)
                              for each in thing.restrictions) or 'unfreeze' in thing.past
    if stays_frozen and not thing.may_be_frozen and thing.is_teams:
        raise Violation('lost', thing, 'it comes back frozen, although nobody has restricted it')
    if (header := life.model.saved(thing)[-1].header) and 'reshare' in thing.past:
        shutil.copy(header, thing.key)
    thing.state, thing.is_from_backup = ACTIVE, True
    advice.end_replaced_holds(life, [thing])


def returns_after_restore(thing, admin):
    """A restore brings a deleted key back as deleted, or frozen if it was deleted after the backup, or not at all."""
    with contextlib.suppress(Failed):
        thing.undelete(admin)
    shown = thing.team.at(admin, 'key', 'status', '--key', thing.key).stdout
    return shown.count('frozen') > 1  # One may be the copy of a survivor that has missed the deletion.


def undelete(life, thing, admin):
    """Within seven days, the vaults and the backups must both be able to bring it back."""
    is_saved = bool(life.model.saved(thing))
    if not hasattr(thing, 'undelete') or (not is_saved and (thing.is_destroyed or thing.was_restored)):
        return
    with changing_only(life, admin, [thing]):
        if thing.was_restored and returns_after_restore(thing, admin):
            thing.state = FROZEN
        elif thing.was_restored or thing.is_destroyed or (is_saved and life.dice.random() < 0.2):
            restore_from_backups(life, thing, admin)
        else:
            thing.undelete(admin)
            thing.state = FROZEN
    if thing.state == FROZEN:
        thing.follow_up(admin)  # A deleted disk is no longer tracked.
    life.team.rest()  # until the agents have looked the name up again


def repeat_restrictions(thing, admin):
    """Keeps those that have failed. If that matters, the checks find the use that they were to end."""
    thing.to_repeat = [each for each in thing.to_repeat if not succeeds(each.repeat, admin)]


def unfreeze(life, thing, admin):
    """A survivor may lack the restored key. The command then says that the change is in force, and advises a repair."""
    time.sleep(max(0, life.model.unfreezes_from - time.time()))
    try:
        on_things.unfreeze(life, thing, admin)
    except Failed as failure:
        if not is_excused(Lapse.FAILED_BUT_DONE, life, thing, failure):
            raise
        thing.state = ACTIVE


def allow_again(life, thing, admin):
    """The restrictions that a backup lacks are made again before the unfreeze, but a frozen key takes no minimum
    version. A restored key gets no repair while it is frozen."""
    repeat_restrictions(thing, admin)
    if thing.state == FROZEN or (thing.may_be_frozen and not succeeds(verify_all, thing)):
        unfreeze(life, thing, admin)
        repeat_restrictions(thing, admin)
        advice.end_replaced_holds(life, [thing])
        if thing.was_restored or thing.may_be_frozen:
            life.team.at(admin, 'repair', '--all')
    thing.may_be_frozen = False
    if thing.is_unreadable:
        thing.allow(admin, thing.user)
        thing.is_unreadable = False


def verify_all(thing):
    """A KV secret without values shows whether its key works by taking a new one."""
    if not thing.results and thing.may_be_frozen:
        thing.results.append(thing.use())
    for result in thing.results:
        thing.verify(result)


def restore_value(thing, value):
    """If several secrets have had the path, the manual has the user go back until the value is the right one."""
    for earlier in range(1, [version for _, version in thing.written].count(value[1])):
        with contextlib.suppress(Failed):
            return thing.restore_value(value, BACKUPS, '--earlier', str(earlier))
    return thing.restore_value(value, BACKUPS)


def restore_values(thing):
    for value in thing.erased:
        must_refuse('ended', thing, 'an erased value is restored', restore_value, thing, value)
    for value in thing.recoverable:
        thing.results = [(value[0], restore_value(thing, value))]
        thing.retired = [other for other in thing.retired if other != value]


def return_to_use(life, thing, admin):
    if thing.state == DELETED:
        undelete(life, thing, admin)
    if thing.state == DELETED:
        return
    allow_again(life, thing, admin)
    verify_all(thing)
    if hasattr(thing, 'recoverable'):
        restore_values(thing)


def bring_back(life, thing, admin):
    must_work('lost', thing, return_to_use, life, thing, admin)
