"""Deleted keys that return, and what the maintainer must achieve when nobody else repairs."""
import json
import re

import healing
import on_hosts
import on_things
from judge import Lapse, is_excused
from user_model import ACTIVE, FROZEN, TOLERATED, Violation
from harness.reference import Failed


def reuse_name(life, old, admin):
    """Another key takes the name that an agent's deletion has freed. The status then gives the first a new one."""
    new = type(old)(life.team, old.kind, admin, ' '.join(old.options))
    new.name = new.key = new.label = old.name
    life.model.begun.append(new)
    on_things.create(life, new, admin)
    advice = ' '.join(piece['text'] for piece in life.team.status(admin)['advice'])
    shown = re.search(rf'{re.escape(old.name)}\.deleted-[0-9a-f]{{8}}', advice)
    if not shown:
        raise Violation('judged', old, 'it is deleted, and the status has no name for it')
    old.lose_name(shown[0])


def delete_and_restore(life, thing, admin):
    """Unless that is omitted, another key takes its name in between. It returns frozen."""
    on_things.delete(life, thing, admin)
    if not life.omits:
        reuse_name(life, thing, admin)
    try:
        thing.by_quorum(admin, 'restore', thing.key)
    except Failed as failure:
        if not is_excused(Lapse.FAILED_BUT_DONE, life, thing, failure):
            raise
    thing.state = FROZEN


def repair_lines(life):
    """The steps that a pass has taken or tried. A maintainer may not freeze, and only reports a missed freeze."""
    done = life.team.at('maintainer', 'maintain', '--once', '--json', '--verbose', *life.team.backup('backups'))
    lines = [json.loads(line) for line in done.stdout.splitlines() if line.startswith('{')]
    return [line['text'] for line in lines if line['event'] in ('repaired', 'left') and
            not is_excused(Lapse.REPEATED_BY_MAINTAINER, life, detail=line['text'])]


def lose_to_maintainer(life, thing, admin):
    """A host is lost. One pass of the maintainer must restore every copy, and the next one must find nothing to do."""
    team, model = life.team, life.model
    healing.resume(life, lambda step, _: step.event == 'create')
    life.omits = True  # Otherwise the last signer of the replacement would repair.
    on_hosts.destroy(life, admin, on_hosts.victims(life, thing, 1))
    model.vaults_left(1)
    team.join('maintainer', admin)
    first = repair_lines(life)
    if repeated := set(first) & set(repair_lines(life)):
        raise Violation('maintained', None, 'the maintainer repeats: ' + '; '.join(sorted(repeated)))
    items = {item['name']: item for item in team.status(admin)['items']}
    for each in model.having(ACTIVE, FROZEN):
        item = items.get(each.label)
        if item and (item['spare'] < TOLERATED or item['not_backed_up']):
            life.spoil(Violation('maintained', each, f'the maintainer has left it as {item}, and said: {first}'))
    model.repaired()
