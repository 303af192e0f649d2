"""Does what `pleiad status` advises, word for word apart from its placeholders."""
import re
import shlex

from judge import Lapse, is_excused
from user_model import ACTIVE, DELETED
from harness.reference import ANCHOR, Failed, policy, said
from harness.waiting import CODE, approve

PIECES_MAX = 20
ABANDONED = ' (abandoned)'  # follows the name of a key whose creation was given up
SPLIT_LABEL = r'\S+-[0-9a-f]{8}\b'  # under which a split tracks itself


def remedies(life):
    return [piece for piece in life.team.status(life.admin())['advice'] if piece['command']]


def track_all(life):
    """The vaults cannot say whose copies are unaccounted."""
    for thing in life.model.having(ACTIVE):
        thing.follow_up(life.admin())


def carry_out(life, piece):
    """Returns what the command has said, if it was only one."""
    team, admin, words = life.team, life.admin(), shlex.split(piece['command'])[1:]
    if words[:2] == ['key', 'track']:
        return track_all(life)
    if words[:2] == ['team', 'resume']:
        return team.change_roster(admin, *words)
    if words[:2] == ['key', 'delete'] and ABANDONED in piece['text']:
        names = [item['name'] for item in team.status(admin)['items'] if item['name'].endswith(ABANDONED)]
        return team.by_quorum(admin, 'key', 'delete', '--yes', '--key', ','.join(names))
    if words[:2] == ['key', 'delete']:
        deleted = [thing.label for thing in life.model.having(DELETED) if thing.is_named_in(piece['text'])]
        words = [','.join(deleted) if word == 'NAME' and deleted else word for word in words]
    outside = [thing for thing in life.model.having(ACTIVE) if re.search(rf'\b{thing.label}\b', piece['text'])
               and {'DISK', 'DESCRIPTOR'} & set(words)]
    for thing in outside:
        values = {'DISK': thing.key, 'DESCRIPTOR': thing.key, 'ANCHOR': ANCHOR, 'POLICY': policy('disk')}
        team.does(thing.user if 'DISK' in words else admin, *[values.get(word, word) for word in words])
        thing.follow_up(admin)
    if not outside:  # A repair may fix this problem and fail for another, so the exit status says nothing.
        folder = team.new_name('advised')  # for the advice of release 0.3.0
        who = piece['as'] or admin
        output = said(team.at(who, *[folder if word == 'FOLDER' else word for word in words]))
        for code in CODE.findall(output):
            output += said(approve(team, team.colleague(who), code))
        return output


def delete_discarded_splits(life):
    for piece in life.team.status(life.admin())['advice']:
        labels, _, text = piece['text'].partition(': ')
        for label in re.findall(SPLIT_LABEL, labels) if 'a discarded split' in text else ():
            if any(thing.is_named_in(label) for thing in life.model.begun):
                life.team.by_quorum(life.admin(), 'key', 'delete', '--key', label)


def end_replaced_holds(life, things):
    held = [thing for thing in things if is_excused(Lapse.NEEDS_RESUME, life, thing)]
    for piece in remedies(life) if held else ():
        if piece['command'] == 'pleiad team resume --keys' and any(thing.is_named_in(piece['text']) for thing in held):
            carry_out(life, piece)
            return


def follow_status(life):
    left = remedies(life)
    for _ in range(PIECES_MAX):
        if not left:
            return
        piece = left[0]
        output = carry_out(life, piece)
        if piece in (left := remedies(life)):
            raise Failed(1, f'the status still says: {piece["text"]}\nIts command is "{piece["command"]}", '
                            f'which said: {output or "nothing"}')
    raise Failed(1, f'the advice does not end: {left}')
