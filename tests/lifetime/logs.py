"""The check `log`: witnessed logs never fork, and contain every acknowledged use."""
import json
import os
from collections import Counter

from judge import Lapse, is_excused
from user_model import ACTIVE, Violation
from harness.reference import Failed, said

AUDITOR = 'ann'
ARCHIVE = 'archive'


def entries(team, *command):
    """The output may report a missing part of the history, with status 1, and still have all the rest."""
    done = team.at(AUDITOR, 'audit', *command, '--all')
    if done.returncode and not done.stdout:
        raise Failed(done.returncode, said(done), AUDITOR)
    lines = [json.loads(line) for line in done.stdout.splitlines()]
    for line in lines:
        if line.get('problem') in ('AUDIT_FORKED', 'AUDIT_SMALLER', 'AUDIT_ROOT', 'AUDIT_TILE'):
            raise Violation('log', None, f'a log has forked or is damaged: {line}')
    return lines


def follow(life):
    """Each call compares the vaults' checkpoints with those of the previous one."""
    if AUDITOR in life.team.admins and any(thing.logged_as for thing in life.model.having(ACTIVE)):
        entries(life.team, 'follow', '--once', '--state', 'audit.state')


def witness_before_rollback(life):
    """Only a checkpoint that is newer than an old disk can show that its vault has forked."""
    try:
        follow(life)
    except Failed:
        pass  # The auditor has faults too.
    except Violation as violation:
        life.record(violation)


def start_archive(life):
    life.team.start_maintainer('--archive', ARCHIVE)
    life.team.rest()


def check_departed_are_named(life, lines):
    """Returns the vaults that have left."""
    team = life.team
    departed = set().union(*(team.predecessors.get(host, ()) for host in team.hosts))
    unnamed = departed - {line['vault_id'] for line in lines if line.get('problem') == 'LEFT'}
    if unnamed and not is_excused(Lapse.UNNAMED_LEAVER, life, detail=AUDITOR):
        raise Violation('log', None, f'the history does not say that it lacks the vaults {sorted(unnamed)}')
    return departed


def logs_are_whole(life):
    things = [thing for thing in life.model.having(ACTIVE) if thing.logged_as]
    if not life.is_over or not things or AUDITOR not in life.team.admins:
        return
    follow(life)
    if is_excused(Lapse.UNLOGGED_USE, life):
        return
    logged = Counter()
    archive = ('--archive', ARCHIVE) if os.path.isdir(ARCHIVE) else ()
    lines = entries(life.team, 'read', '--json', *archive)
    lacks_vaults = check_departed_are_named(life, lines) and not archive
    for act in lines:
        if act.get('kind') == 'USE' and not act.get('reason'):
            logged[act['key'].split('@')[0], act['op']] += len(act['vaults'])
    for thing in things:
        if is_excused(Lapse.UNLOGGED_USE, life, thing, detail=lacks_vaults):
            continue
        entries_each = 1 if is_excused(Lapse.USE_LOGGED_ONCE, life, thing) else thing.signers()
        if (found := logged[thing.label, thing.logged_as]) < thing.uses * entries_each:
            raise Violation('log', thing, f'{thing.uses} uses were acknowledged, and the logs have {found} entries')
