"""Waiting requests that are rivals, come late, are approved twice, or are tampered with."""
import contextlib
import json

from checks import must_refuse
from harness import simulator_control as control
from harness.reference import Failed
from harness.waiting import Records
from on_things import UNCONFIRMED
from operators import node_of
from user_model import DELETED, Violation


def request_group(life, admin):
    """Returns a new group's name, and the request that adds it to the roster."""
    group = life.team.new_name('group').replace('-', '')
    life.model.groups[group] = False
    return group, life.team.ask(admin, 'team', 'add', '--group', group, admin)


def regroup(life, _, admin):
    """A change of the roster that another lane may overtake."""
    team, colleague = life.team, life.team.colleague(admin)
    life.troubles.rivals += 1
    group, request = request_group(life, admin)
    life.model.groups[group] = None
    team.approve(colleague, request)
    life.model.groups[group] = True


def regroup_several(life, _, admin):
    """Three changes wait for a colleague, who declines one and approves the others at once."""
    team, colleague = life.team, life.team.colleague(admin)
    asked = [request_group(life, admin) for _ in range(3)]
    _, declined = asked.pop(life.dice.randrange(3))
    team.does(colleague, 'approve', '--decline', declined)
    joint = [each['joint']['code'] for each in json.loads(team.does(colleague, 'approve', '--json')) if 'joint' in each]
    if not joint:
        raise Violation('status', None, 'the remaining changes cannot be approved together')
    life.model.groups.update((group, None) for group, _ in asked)
    team.approve(colleague, joint[0])
    life.model.groups.update((group, True) for group, _ in asked)


def regroup_alone(life, _, admin):
    """Nobody approves this request, and its requester tries to complete it."""
    with contextlib.suppress(Failed):
        group, request = request_group(life, admin)
        must_refuse('quorum', None, f'{admin} alone adds {group}', life.team.approve, admin, request)


def unfreeze_late(life, thing, admin):
    """The key is frozen again between the request and its approval, so it must stay frozen."""
    team = life.team
    request = team.ask(admin, 'key', 'unfreeze', '--key', thing.key)
    thing.freeze(team.admins[-1])
    must_refuse('ended', thing, 'a request from before the last freeze unfreezes it',
                team.approve, team.colleague(admin), request)


def delete_late(life, thing, admin):
    """A repair makes a further copy between the request and its approval. The status's command must delete it."""
    team = life.team
    request = team.ask(admin, 'key', 'delete', '--key', thing.key)
    team.does(team.admins[-1], 'repair', '--all')
    team.approve(team.colleague(admin), request)
    if not team.has_said(UNCONFIRMED):
        raise Violation('status', thing, 'the approval does not say that a copy is not deleted')
    thing.state = DELETED


def approve_again(life, _, admin):
    """Somebody repeats an approval from their shell's history. The tamperer may have put its request back."""
    if life.team.finished:
        life.team.at(admin, 'approve', life.dice.choice(life.team.finished), '--yes')
    if life.team.presented:
        life.team.at(*life.dice.choice(life.team.presented))


def approve_all_again(life, _, admin):
    """The newest approval comes first, so that a repeated restriction cannot hide a repeated widening."""
    for request in reversed(life.team.finished):
        life.team.at(admin, 'approve', request, '--yes')
    for command in reversed(life.team.presented):
        life.team.at(*command)


# ---- The tamperer. Each function gets the records of waiting requests, and returns those to write.

def heads(records):
    return [name for name in records if name.count('.') == 2]


def manifest_end(head):
    return 13 + int.from_bytes(head[9:13], 'big')


def erase(life, records):
    return {life.dice.choice(list(records)): b''}


def alter(life, records):
    name = life.dice.choice(list(records))
    at = life.dice.randrange(len(records[name]))
    altered = bytearray(records[name])
    altered[at] ^= 1 << life.dice.randrange(7)
    return {name: bytes(altered)}


def exchange_bodies(life, records):
    """Each head gets another request's contents, under the digest that it expects."""
    parts = [name for name in records if name not in heads(records)]
    others = life.dice.sample(parts, len(parts))
    return {name: records[name][:32] + records[other][32:] for name, other in zip(parts, others)}


def move_signatures(life, records):
    """Each request gets every signature that the tamperer has ever seen, twice."""
    seen = [old[name] for old in life.model.old_records for name in heads(old)]
    proofs = b''.join(dict.fromkeys(head[manifest_end(head):] for head in seen))
    return {name: records[name][:manifest_end(records[name])] + 2 * proofs for name in heads(records)}


def take_places(life, records):
    """One request, such as the tamperer's own, takes the slots of all others."""
    chosen = life.dice.choice(heads(records))
    return {head + name.removeprefix(chosen): contents for head in heads(records) for name, contents in records.items()
            if name == chosen or name.startswith(chosen + '.')}


def put_back(life, records):
    return {name: contents for old in life.model.old_records for name, contents in old.items()}


def tamper(life, _, admin):
    """An administrator writes the records directly. Their own failures do not matter."""
    store = Records(life.team, admin, control.on_node(node_of(admin)))
    with contextlib.suppress(Failed):
        records = store.read()
        life.model.old_records.append(records)
        acts = [erase, alter, exchange_bodies, move_signatures, take_places] if heads(records) else []
        act = life.dice.choice([*acts, put_back, put_back])
        life.team.note(f'{admin} tampers with waiting requests: {act.__name__}')
        store.write({name: contents for name, contents in act(life, records).items() if records.get(name) != contents})
