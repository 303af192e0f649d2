"""Does what `pleiad status` advises, word for word apart from its placeholders."""
import re

from model import ACTIVE
from reference import Failed, policy

PIECES_MAX = 20


def remedies(life):
    status = life.team.status(life.admin())
    if status['serving'] < len(life.team.hosts):
        raise Failed(3, 'a vault is slow')
    return [piece for piece in status['advice'] if piece['command']]


def track_all(life):
    """The vaults cannot say whose copies are unaccounted."""
    for thing in life.model.having(ACTIVE):
        life.team.insist(thing.follow_up, life.admin())


def carry_out(life, piece):
    team, admin, words = life.team, life.admin(), piece['command'].split()[1:]
    if words[:2] == ['key', 'track']:
        return track_all(life)
    outside = [thing for thing in life.model.having(ACTIVE) if re.search(rf'\b{thing.label}\b', piece['text'])
               and {'DISK', 'DESCRIPTOR'} & set(words)]
    for thing in outside:
        values = {'DISK': thing.key, 'DESCRIPTOR': thing.key, 'POLICY': policy('disk')}
        team.does(thing.user if 'DISK' in words else admin, *[values.get(word, word) for word in words])
        team.insist(thing.follow_up, admin)
    if not outside:  # A repair may fix this problem and fail for another, so the exit status says nothing.
        team.at(piece['as'] or admin, *[{'FOLDER': 'advised-backups'}.get(word, word) for word in words])


def follow(life, piece):
    """Returns the advice that is left."""
    carry_out(life, piece)
    left = remedies(life)
    if piece in left:
        raise Failed(1, f'after `{piece["command"]}`, the status still says: {piece["text"]}')
    return left


def follow_status(life):
    left = life.team.insist(remedies, life)
    for _ in range(PIECES_MAX):
        if not left:
            return
        left = life.team.insist(follow, life, left[0])
    raise Failed(1, f'the advice does not end: {left}')
