"""Changes of an application's list of builds, and what its builds do meanwhile.

The step of a change names the build in place of a thing. The step of a build names it in place of a person."""
import contextlib
import re

import on_things
from checks import must_refuse, must_refuse_build
from harness.listed_app import ListedApp
from harness.reference import Build, Failed
from history_text import SETUP
from listed_things import APPLICATION, BUILDS, OLD, STEADY
from judge import Lapse, is_excused
from user_model import ACTIVE, Violation


def profile_command(verb, *args):
    return 'profile', verb, '--app', APPLICATION, *args


def measure(life, _, admin):
    """Writes the profile of every build."""
    app = ListedApp(life.team, APPLICATION, kinds=())
    for version in range(1, len(BUILDS) + 1):
        app.profile(version)


# ---- Changes of the list

def stage(life, _, admin):
    """The step's person may be an agent, since those have the role `creator`."""
    build = Build(life.step.thing)
    told = life.team.does(life.step.person or admin, *profile_command('stage', '--name', build, build + '.profile'))
    found = re.search('[0-9a-f]{64}', told)  # A listed build needs no proposal.
    life.model.builds[build].proposal = found and found[0]


def promotion(life, build):
    """The command that promotes the proposal if there is one, and otherwise the file."""
    digest = life.model.builds[build].proposal
    words = ('--yes', '--seen', digest, build) if digest else ('--name', build, build + '.profile')
    return profile_command('promote', *words)


def request_promotion(life, build, admin):
    life.troubles.rivals += 1
    return life.team.ask(admin, *promotion(life, build))


def approve_promotion(life, build, admin, request):
    standing = life.model.builds[build]
    with standing.promoting():
        if request:
            life.team.approve(life.team.colleague(admin), request)


def promote(life, _, admin):
    build = Build(life.step.thing)
    if life.step.lane == SETUP:  # One command takes less time.
        with life.model.builds[build].promoting():
            life.team.change_roster(admin, *promotion(life, build), at_once=True)
    else:
        approve_promotion(life, build, admin, request_promotion(life, build, admin))


def promote_alone(life, _, admin):
    """Nobody approves this request, and its requester tries to complete it."""
    build = Build(life.step.thing)
    with contextlib.suppress(Failed):
        if request := life.team.ask(admin, *promotion(life, build)):
            must_refuse('quorum', None, f'{admin} alone promotes {build}', life.team.approve, admin, request)


def retire_build(life, build, admin):
    """Returns False if the list does not know the build, which is allowed unless it must have it."""
    standing = life.model.builds[build]
    was_listed = standing.is_listed
    try:
        with standing.retiring():
            life.team.does(admin, *profile_command('retire', '--yes', build))
    except Failed as failure:
        if not is_excused(Lapse.FAILED_RETIREMENT, life, failure=failure, detail=was_listed):
            raise
        return False
    return True


def retire(life, _, admin):
    retire_build(life, Build(life.step.thing), admin)


def promote_late(life, _, admin):
    """OLD is retired between the request and its approval. It must stay so, even if it is the promoted build."""
    build, team = Build(life.step.thing), life.team
    request = request_promotion(life, build, admin)
    if retire_build(life, OLD, team.admins[-1]) and build == OLD:
        if request:
            team.approve(team.colleague(admin), request)
    else:
        approve_promotion(life, build, admin, request)


# ---- What builds do

def as_build(life, thing, action):
    """A listed build must succeed, and any other must be refused."""
    build = Build(life.step.person)
    standing = life.model.builds[build]
    mark, is_listed = standing.mark(), standing.is_listed
    try:
        if is_listed is False:
            must_refuse_build(life, thing, build, f'succeeds in {life.step.event}', lambda: action(build))
        else:
            action(build)
    except (Failed, Violation) as error:
        is_certain = not is_excused(Lapse.WRONG_ANSWER_TO_BUILD, life, thing, detail=(standing, mark))
        if is_certain or getattr(error, 'invariant', '') in ('lost', 'order'):
            raise


@contextlib.contextmanager
def lent_to(thing, build):
    """Only one step at a time changes a thing, and the other steps of builds do not ask for its user."""
    thing.user = build
    try:
        yield
    finally:
        thing.user = STEADY


def create(life, thing, admin):
    def action(build):
        with lent_to(thing, build):
            on_things.create(life, thing, admin)

    if life.is_resuming:
        return action(STEADY)
    was_barred = life.model.builds[life.step.person].is_listed is False
    try:
        as_build(life, thing, action)
    finally:
        if thing not in life.model.things:
            life.touched = []
            thing.past += ['create:failed'] * (not was_barred)


def use(life, thing, admin):
    """The build takes any thing with this template, whoever has created it."""
    things = [each for each in life.model.having(ACTIVE) if getattr(each, 'template', None) == thing.template]
    thing = life.thing = life.dice.choice(things)
    as_build(life, thing, thing.attempt)


def reshare(life, thing, admin):
    def action(build):
        with lent_to(thing, build):
            on_things.reshare(life, thing, admin)

    as_build(life, thing, action)
