"""Suspensions, and what a thief does with an agent's folder. The step's thing is the agent to suspend, or `all`."""
import contextlib

import on_things
from user_model import EVERYTHING, FROZEN
from harness.reference import Failed


def subject(life):
    return life.step.thing or EVERYTHING


def words_for(suspended):
    return ['--all' if each == EVERYTHING else each for each in sorted(suspended)]


def suspend(life, _, admin):
    """After a failure, the vaults may obey it all the same."""
    model, who = life.model, subject(life)
    model.maybe_suspended.add(who)
    things = [thing for thing in model.things if thing.is_teams]
    for thing in things:
        thing.changes += 1
    life.team.does(admin, 'team', 'suspend', *words_for([who]))
    on_things.note_miss(life, things)
    model.suspended.add(who)


def resume(life, _, admin):
    """It ends every suspension."""
    model = life.model
    model.suspended.clear()
    for thing in model.things:
        thing.changes += 1
    life.team.change_roster(admin, 'team', 'resume', *words_for(model.maybe_suspended))
    model.maybe_suspended.clear()


def sabotage(life, thing, _):
    """Any of the thief's commands may succeed. The checks then show that no restriction has suffered, and that a thing
    which was frozen, or whose agent was suspended, is still whole. Nobody undoes either meanwhile.

    An act is a command, or a request to the agent: its method, its route and the members of its body."""
    team, model = life.team, life.model

    is_protected = thing.state == FROZEN or {EVERYTHING, thing.user} & model.suspended
    acts = [*thing.mischief(), *(thing.vandalism() if is_protected else ())]
    for first, *rest in life.dice.sample(acts, len(acts)):
        with contextlib.suppress(Failed):
            if first.isupper():
                thing.call(first, rest[0], **dict(rest[1:]))
            else:
                team.does(thing.user, first, *rest)
