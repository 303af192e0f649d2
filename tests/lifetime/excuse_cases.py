"""The part of test_model.py that gives each row of judge.EXCUSES a case that it excuses, and some that it does not."""
from collections import defaultdict
from types import SimpleNamespace

import judge
from approved_things import Approval
from harness.reference import Failed, ok
from judge import EXCUSES, Lapse
from things import Thing
from user_model import ACTIVE, DELETED, FROZEN, LOST, Model, Standing


def call(text='key', code='', status=1, detail=None, faults=None, vaults=0, changes=(), commands=None, **attributes):
    """A failure of Ann's in a step of Ben's on key-1, or none if `text` is None. `faults` has the kinds of fault of
    each node. Each further argument replaces the attribute of that name in one of the stand-ins."""
    faults = faults or {}
    team = SimpleNamespace(new_name=str, commands=defaultdict(list, commands or {}), maintainer=None, exchange=None,
                           predecessors={}, program='new', program_of=lambda who: 'old' if who == 'ann' else 'new')
    things = [Thing(team, name, 'ann') for name in ('key-1', 'key-2')]
    troubles = SimpleNamespace(on=lambda node: faults.get(node, []), vaults=lambda but=None: set(range(vaults)),
                               clients=lambda: set(faults), changed=False, are_over=False,
                               rivals=0, has_lost_entries=False)
    life = SimpleNamespace(team=team, troubles=troubles, thing=things[0], model=Model(things, things),
                           step=SimpleNamespace(person='ben', event='use', lane='setup'), is_crowded=False,
                           is_resuming=False, overlapping_changes=lambda: changes,
                           names_unfinished=lambda text: 'disk-1' in text)
    for name, value in attributes.items():
        owner = next(each for each in (life, life.step, life.thing, life.model, troubles, team) if hasattr(each, name))
        setattr(owner, name, (lambda value=value: value) if callable(getattr(owner, name)) else value)
    return judge.Call(life, life.thing, text and Failed(status, f'ann: {text} [{code}]', 'ann'), detail)


def attempt(was_interrupted=False, has_rival=False):
    return SimpleNamespace(was_interrupted=was_interrupted, has_rival=has_rival)


ONE_LOST = 'constellation add\ndisk-1 would be lost\nbecause 1 key or secret would be lost;'
TWO_LOST = ONE_LOST.replace('because 1', 'because 2')
STOPPED = dict(status=3, event='rotate', faults={'cy': ['pause']}, commands={'cy': ['key rotate --key key-1']})
# The name of a condition, the arguments of a call that it excuses, and values of which each alone ends the excuse.
CASES = [
    ('needs_faulty_vault', dict(status=3, detail=True, vaults=1), dict(status=1, detail=False, vaults=0)),
    ('host_is_changing', dict(text='approve 1', changed=True), dict(changed=False, are_over=True, text='sign --key a')),
    ('host_is_changing', dict(text='import seal', changed=True), dict(changed=False, text='import offer')),
    ('narrowing_needs_quorum',
     dict(text='policy set cannot change its copies', event='disallow', disallows_by_quorum=True, status=3, vaults=1),
     dict(text='policy set', event='freeze', disallows_by_quorum=False, status=1, vaults=0)),
    ('roster_is_changing', dict(text='PUT secret/a', changes=['join']), dict(changes=['backup'], text='GET secret/a')),
    ('has_wrong_clock', dict(text='approve 1', faults={'ben': ['clock-skew']}), dict(faults={'cy': ['clock-skew']})),
    ('has_wrong_clock', dict(text='approval sign', faults={'ben': ['clock-skew']}), dict(faults={'ben': ['pause']})),
    ('meets_tamperer', dict(text='approve 1', changes=['tamper']), dict(changes=['join'], text='sign')),
    ('has_rival', dict(event='regroup', rivals=2), dict(rivals=1, event='unfreeze')),
    ('waits_for_stopped_client', STOPPED,
     dict(status=1, event='use', faults={'ben': ['pause']}, commands={'cy': ['key rotate --key key-2']})),
    ('waits_for_stopped_client', dict(STOPPED, commands={'cy': ['repair --all']}), dict(faults={})),
    ('waits_for_stopped_client', dict(STOPPED, faults={'maintainer': ['kill']}), dict(event='freeze')),
    ('running_host_has_last_pin', dict(text='approve 1', event='replace', vaults=1), dict(event='lose', vaults=0)),
    *(('running_host_has_unfinished_split', dict(text=ONE_LOST, event='replace'), dict(event='lose', text=text))
      for text in (ONE_LOST.replace('disk-1', 'disk-2'), TWO_LOST,
                   TWO_LOST.replace('because', 'disk-2 would be lost\nbecause'))),
    ('rivals_have_wasted_approval', dict(text='sign --key a', signers=3, detail=Approval((), is_contested=True)),
     dict(signers=2, detail=Approval(()))),
    ('host_has_deleted_key', dict(text='wait until it is destroyed', state=DELETED), dict(text='no', state=ACTIVE)),
    ('host_has_frozen_unlinkable_share', dict(text=None, is_unlinkable=True, missing=1, state=FROZEN),
     dict(text='no', is_unlinkable=False, missing=0, state=ACTIVE)),
    ('is_unfinished_split', dict(text='repair disk-1', is_crowded=True), dict(text='repair disk-2', is_crowded=False)),
    ('has_failed_change', dict(text='repair that takes 2 administrators', is_in_doubt=True, is_crowded=True),
     dict(text='repair [DENIED]', is_in_doubt=False, is_crowded=False)),
    ('has_failed_change', dict(text='repair differ on whether the key is frozen', is_in_doubt=True),
     dict(is_in_doubt=False)),
    ('has_missed_change_of_quorum', dict(text='repair', past=['missed'], state=DELETED), dict(past=[], state=FROZEN)),
    ('awaits_reader', dict(text='maintain `pleiad repair --all` as ann', is_unlinkable=True),
     dict(text='maintain `pleiad repair --all` as ben', is_unlinkable=False)),
    ('awaits_reader', dict(text='repair', code='STATE', is_unlinkable=True, state=FROZEN), dict(state=ACTIVE)),
    ('maintainer_cannot_freeze', dict(detail='it has missed `pleiad key freeze`'), dict(detail='it lacks a copy')),
    ('lacks_unlinkable_share', dict(is_unlinkable=True, missing=1), dict(is_unlinkable=False, missing=0)),
    ('replica_has_missed_rotation', dict(detail=(2, 2), threshold=1), dict(detail=(1, 2), threshold=2)),
    ('replica_has_missed_rotation', dict(detail=(3, 2), threshold=1), dict(detail=(3, 0))),
    ('has_unfinished_change_of_rights', dict(is_busy=True, is_in_doubt=True), dict(is_in_doubt=False)),
    ('is_newer_than_backup', dict(text='it was lost', unsaved=[2], detail=2), dict(text='it is absent', detail=1)),
    ('old_disk_has_served', dict(has_lost_entries=True), dict(has_lost_entries=False)),
    ('only_log_may_have_left', dict(detail=True, threshold=1), dict(detail=False, threshold=2)),
    ('is_kv_key', dict(shares_key=True), dict(shares_key=False)),
    ('kv_key_lacks_vaults', dict(shares_key=True, unrepaired=1), dict(shares_key=False, unrepaired=0, is_crowded=True)),
    ('had_hold_on_policy', dict(had_hold=True, past=['disallow']), dict(had_hold=False, past=['freeze'])),
    ('had_hold_before_return', dict(had_hold=True, is_from_backup=True), dict(had_hold=False, is_from_backup=False)),
    ('no_vault_has_annex', dict(text='copy the files annex.*.json'), dict(text='no')),
    ('creation_has_failed', dict(past=['create:failed']), dict(past=['create', 'reshare:failed'])),
    ('is_successor', dict(predecessors={5: {1}}, detail=5), dict(detail=2)),
    ('caller_cannot_work', dict(faults={'ann': ['full-disk']}), dict(faults={'ben': ['full-disk']})),
    ('caller_is_faulty', dict(status=3, faults={'ann': ['pause']}), dict(status=1, faults={'ben': ['pause']})),
    ('two_vaults_are_faulty', dict(status=3, vaults=2), dict(status=1, vaults=1)),
    ('reader_lacks_vaults', dict(vaults=2), dict(vaults=1)),
    ('reader_lacks_vaults', dict(faults={'cy': ['pause']}, detail='cy'), dict(detail='ben')),
    ('was_already_done', dict(text='it exists', detail='exists', is_resuming=True), dict(text='no', is_resuming=False)),
    ('build_may_be_unknown', dict(text='nothing was retired'), dict(text='no', detail=True)),
    ('rival_has_deleted_shares', dict(text='has no record of the copies', detail=2), dict(text='no', detail=1)),
    ('points_to_real_secret', dict(text="the team's secret of this name has other shares", event='substitute'),
     dict(text='no', event='delete-and-restore')),
    ('is_given_up', dict(state=LOST), dict(state=FROZEN)),
    ('rights_have_changed', dict(mark=2, detail=1), dict(detail=2)),
    ('standing_has_changed', dict(detail=(Standing(changes=2), 1)), dict(detail=(Standing(changes=2), 2))),
    ('may_be_suspended', dict(maybe_suspended={'ann'}), dict(maybe_suspended={'agent1'}, is_teams=False)),
    ('may_await_unfreeze', dict(may_be_frozen=True), dict(may_be_frozen=False)),
    ('survivor_lacks_restored_key', dict(text='IS IN FORCE at the copies', was_restored=True, is_destroyed=True),
     dict(text='no', was_restored=False, is_destroyed=False)),
    ('was_interrupted', dict(detail=attempt(was_interrupted=True)), dict(detail=attempt())),
    ('has_met_other_event', dict(detail=attempt(has_rival=True)), dict(detail=attempt())),
    ('may_be_gone', dict(past=['delete:failed']), dict(past=['freeze:failed', 'lose'])),
    ('may_be_guest', dict(maybe_guest='cy', detail='cy'), dict(detail='ben')),
    ('maintainer_may_finish', dict(event='heal', maintainer=True), dict(event='end', maintainer=None)),
    ('vault_may_be_away', dict(detail='old.key'), dict(detail=None)),
    ('vault_may_be_away', dict(unrepaired=1), dict(unrepaired=0)),
    ('copy_lags_without_healing', dict(past=['missed'], lane='undo'), dict(past=[], lane='checked')),
    ('signers_are_unknown', dict(changed=True, holders=[1]), dict(changed=False)),
    ('was_to_leave', dict(exchange=([1], [5]), detail=1), dict(exchange=None, detail=5)),
    ('restores_without_name', dict(event='delete-and-restore'), dict(event='substitute')),
    ('auditor_is_released', dict(detail='ann'), dict(detail='ben')),
    ('released_clients_owe_only_safety', dict(detail=('mixed', 'status')), dict(detail=('present', 'status'))),
    ('released_clients_owe_only_safety', dict(detail=('released', 'healed')), dict(detail=('released', 'lost'))),
]


def test_rows():
    """No other row may excuse a refused case either."""
    unused = list(CASES)
    for row in EXCUSES:
        name, code = row.condition.__name__, {'code': row.codes.partition(' ')[0]}
        cases = [case for case in CASES if case[0] == name and case[2] and row.fits(call(**code | case[1]))]
        unused = [case for case in unused if case not in cases]
        ok(f'{name} excuses a case of {row.lapse.name}', bool(cases))
        for _, arguments, wrong in cases:
            wrong = wrong | {'code': 'OTHER'} if row.codes else wrong
            excused = [field for field, value in wrong.items()
                       if judge.is_excused(row.lapse, *call(**code | arguments | {field: value}))]
            ok(f'but none that differs in one of: {", ".join(wrong)}', not excused, arguments, excused)
    ok('every case has a row that excuses it', not unused, *unused)
    ok('every lapse has a row', {row.lapse for row in EXCUSES} == set(Lapse))
