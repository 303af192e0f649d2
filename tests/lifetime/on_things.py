"""Events that concern one thing. Each changes the model only after the product has acknowledged the change."""
from checks import must_refuse, outsider
from model import ACTIVE, DELETED, FROZEN
from reference import Build

SAME_POLICY = 'already in this state'


def create(life, thing, admin):
    if thing.shares_key and life.model.unrepaired:  # Other things may be beyond this repair.
        life.team.at(admin, 'repair', '--all')
    life.team.insist(thing.create, already='exists already|already exists')
    if not life.omits:
        life.team.insist(thing.follow_up, admin)
    use(life, thing, admin)
    life.model.things.append(thing)


def use(life, thing, admin):
    thing.results.append(life.team.insist(thing.use))


def rotate(life, thing, admin):
    life.team.insist(thing.rotate, admin)
    if thing.rotates_by_ceremony:
        life.model.backed_up = None
    thing.reshared = False
    use(life, thing, admin)


def rotate_fresh(life, thing, admin):
    life.team.insist(thing.rotate_fresh, admin)
    thing.reshared = False
    use(life, thing, admin)


def reshare(life, thing, admin):
    life.team.insist(thing.reshare, admin)
    thing.reshared = True
    if not life.omits:
        life.team.insist(thing.follow_up, admin)


def freeze(life, thing, admin):
    life.team.insist(thing.freeze, admin)
    thing.state = FROZEN


def unfreeze(life, thing, admin):
    life.team.insist(thing.unfreeze, admin)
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
    team.must(admin, *command, '--out', unsigned)
    must_refuse('quorum', thing, f'{admin} applies requests that nobody has signed',
                team.does, admin, *command, '--yes', '--approval', unsigned)
    life.check('ended')
    team.must(admin, *command, '--yes', *team.insist(team.approval, admin, *command))
    for key in keys:
        key.state = ACTIVE


def allow(life, thing, admin):
    guest = outsider(life, thing, admin)
    life.team.insist(thing.allow, admin, guest, already=SAME_POLICY)
    life.team.insist(thing.attempt, guest)
    thing.guests.append(guest)
    thing.barred = [who for who in thing.barred if who != guest]


def disallow(life, thing, admin):
    life.team.insist(thing.disallow, admin, thing.guests[-1], already=SAME_POLICY)
    thing.barred.append(thing.guests.pop())


def promote(life, thing, admin):
    build = Build(life.team.new_name('build'))
    life.team.insist(thing.stage, admin, build)
    must_refuse('quorum', thing, f'a build that only {admin} has staged uses it', thing.attempt, build)
    life.team.insist(thing.promote, admin, build)
    thing.old_builds.append(thing.user)
    thing.user = build


def retire(life, thing, admin):
    life.team.insist(thing.retire, admin, thing.old_builds[-1])
    thing.barred.append(thing.old_builds.pop())


def delete(life, thing, admin):
    life.team.insist(thing.delete, admin, already='it is deleted')
    thing.state = DELETED


def alone(method):
    """One administrator tries what needs the quorum. The checks then show that the refusal has changed nothing."""
    def happen(life, thing, admin):
        admin = outsider(life, thing, admin)
        must_refuse('quorum', thing, f'{admin} succeeds without the quorum', getattr(thing, method), admin)
    return happen
