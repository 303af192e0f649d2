"""The check `log`: witnessed logs never fork, and contain every acknowledged use."""
import json
from collections import Counter

from user_model import ACTIVE, Violation
from harness.reference import Failed, said

AUDITOR = 'ann'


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


def logs_are_whole(life):
    things = [thing for thing in life.model.having(ACTIVE) if thing.logged_as]
    if not life.is_over or not things or AUDITOR not in life.team.admins:
        return
    follow(life)
    if life.troubles.has_lost_entries:  # A vault may forget the uses that no witness has seen.
        return
    logged = Counter()
    for act in entries(life.team, 'read', '--json'):
        if act.get('kind') == 'USE' and not act.get('reason'):
            logged[act['key'].split('@')[0], act['op']] += len(act['vaults'])
    for thing in things:
        entries_each = 1 if life.troubles.changed or not thing.holders() else thing.threshold()
        if (found := logged[thing.label, thing.logged_as]) < thing.uses * entries_each:
            raise Violation('log', thing, f'{thing.uses} uses were acknowledged, and the logs have {found} entries')
