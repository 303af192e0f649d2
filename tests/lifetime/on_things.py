"""Events that concern one thing. Each changes the model only after the product has acknowledged the change."""
import time
from contextlib import contextmanager

from checks import ended_cases, must_refuse, outsider
from judge import Lapse, is_excused
from user_model import ACTIVE, DELETED, FROZEN, Restriction, Violation
from harness.reference import Build, Failed

SAME_POLICY = r'already in this state|approval sign .*\n.*FILE_MISSING'  # No request is written if nothing changes.
UNCONFIRMED = 'has not confirmed this'


@contextmanager
def unless_done(life, refusal):
    """A change that is resumed after the faults may get this refusal, which shows that it had taken effect."""
    try:
        yield
    except Failed as failure:
        if not is_excused(Lapse.FAILED_REPETITION, life, failure=failure, detail=refusal):
            raise


def note_miss(life, things):
    """Returns whether the last change has succeeded without some vault."""
    has_missed = life.team.has_said(UNCONFIRMED)
    for thing in things if has_missed else ():
        thing.past.append('missed')
        thing.had_hold = True
    return has_missed


def acknowledged(life, repeat):
    return Restriction(life.step.event, time.time(), repeat, life.troubles.running_hosts())


def restrict(life, thing, admin, restriction, *args, needs_quorum=False):
    """A repair must finish it at a vault that has missed it, unless it needs the quorum."""
    restriction(admin, *args)
    note_miss(life, [thing])
    thing.deletion = None
    made = acknowledged(life, lambda other: restriction(other, *args))
    thing.restrictions.append(made)
    thing.repetition = made.repeat if needs_quorum else None


def create(life, thing, admin):
    if is_excused(Lapse.NEEDS_REPAIR, life, thing):  # Other things may be beyond this repair.
        life.team.at(admin, 'repair', '--all')
    if not thing.is_created:
        with unless_done(life, 'exists already|already exists'):
            thing.create()
        thing.is_created = True
    if not life.omits:
        thing.follow_up(admin)
    use(life, thing, admin)
    life.model.things.append(thing)


def use(life, thing, admin):
    thing.results.append(thing.use())
    thing.uses += 1


def unless_changed(action):
    """For a step that does not keep others from changing the thing. They may then have it refused."""
    def happen(life, thing, admin):
        mark = thing.mark()
        try:
            action(life, thing, admin)
        except Failed:
            if not is_excused(Lapse.FAILED_USE, life, thing, detail=mark):
                raise
    return happen


def verify(life, thing, admin):
    thing.verify(life.dice.choice(thing.results))


def attempt(life, thing, admin):
    """Somebody whose right has ended tries a use."""
    mark, cases = thing.mark(), ended_cases(life.model, thing)
    try:
        must_refuse('ended', thing, 'it is used after its right has ended', life.dice.choice(cases).try_on, thing)
    except Violation:
        if not is_excused(Lapse.USE_AFTER_END, life, thing, detail=mark):
            raise


@contextmanager
def rotating(thing):
    least = thing.version + 1
    thing.rotations += 1
    thing.lagging_version = thing.lagging_version or thing.version
    yield
    if not thing.team.has_said('lacks the new version'):
        thing.lagging_version = 0
    thing.version = max(thing.version, least)


def rotate(life, thing, admin):
    with rotating(thing):
        thing.rotate(admin)
    if thing.rotates_by_ceremony or thing.reshared or thing.missing:  # Replicas then get a fresh version too.
        life.model.outdate_backups()
    thing.reshared = False
    use(life, thing, admin)


def rotate_fresh(life, thing, admin):
    with rotating(thing):
        thing.rotate_fresh(admin)
    thing.reshared = False
    use(life, thing, admin)


def reshare(life, thing, admin):
    thing.reshared = True
    thing.reshare(admin)
    if not life.omits:
        thing.follow_up(admin)


def freeze(life, thing, admin):
    restrict(life, thing, admin, thing.freeze)
    thing.state = FROZEN


def unfreeze(life, thing, admin):
    thing.unfreeze(admin)
    thing.state = ACTIVE


def unfreeze_many(life, thing, admin):
    """Every active key with a name is frozen, and one folder of requests unfreezes them all."""
    team = life.team
    keys = [key for key in life.model.having(ACTIVE) if getattr(key, 'is_named', False)]
    for key in keys:
        freeze(life, key, admin)
    # A pattern selects the form for many keys even if there is only one.
    command = 'key', 'unfreeze', '--key', ','.join(f'[{key.name[0]}]{key.name[1:]}' for key in keys)
    unsigned = team.new_name('unsigned')
    team.does(admin, *command, '--out', unsigned)
    must_refuse('quorum', thing, f'{admin} applies requests that nobody has signed',
                team.does, admin, *command, '--yes', '--approval', unsigned)
    life.check('ended')
    team.by_quorum(admin, *command, '--yes', request=command)
    for key in keys:
        key.state = ACTIVE if key.state == FROZEN else key.state


def allow(life, thing, admin):
    guest = outsider(life, thing, admin)
    thing.barred = [who for who in thing.barred if who != guest]
    try:
        with unless_done(life, SAME_POLICY):
            thing.allow(admin, guest)
        thing.widenings.append(acknowledged(life, lambda other: thing.allow(other, guest)))
        if note_miss(life, [thing]):  # A whole new policy gets a hold, since it may also restrict.
            thing.repetition = thing.widenings[-1].repeat
        thing.attempt(guest)
    except Failed:
        thing.maybe_guest = guest if life.team.has_approved() else None
        raise
    thing.maybe_guest = None
    thing.guests.append(guest)


def disallow(life, thing, admin):
    with unless_done(life, SAME_POLICY):
        restrict(life, thing, admin, thing.disallow, thing.guests[-1], needs_quorum=thing.disallows_by_quorum)
    thing.barred.append(thing.guests.pop())


def promote(life, thing, admin):
    build = Build(life.team.new_name('build'))
    thing.stage(admin, build)
    must_refuse('quorum', thing, f'a build that only {admin} has staged uses it', thing.attempt, build)
    thing.promote(admin, build)
    thing.old_builds.append(thing.user)
    thing.user = build


def retire(life, thing, admin):
    restrict(life, thing, admin, thing.retire, thing.old_builds[-1])
    thing.barred.append(thing.old_builds.pop())


def retire_versions(life, thing, admin):
    """The first result is from the first version, and the last from the newest."""
    restrict(life, thing, admin, thing.retire_versions)
    thing.retired, thing.results = thing.retired or thing.results[:1], thing.results[-1:]


def delete(life, thing, admin):
    with unless_done(life, 'it is deleted'):
        restrict(life, thing, admin, thing.delete, needs_quorum=True)
    thing.state = DELETED


def alone(method):
    """One administrator tries what needs the quorum. The checks then show that the refusal has changed nothing."""
    def happen(life, thing, admin):
        admin = outsider(life, thing, admin)
        must_refuse('quorum', thing, f'{admin} succeeds without the quorum', getattr(thing, method), admin)
    return happen
