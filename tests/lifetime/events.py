"""The table of events. The tour of all pairs takes them in this order, so each row must be possible after the last."""
from typing import Callable, NamedTuple

import on_hosts
import on_names
import on_people
import on_things
import renting
import smuggling
from model import ACTIVE, CONCURRENT, FROZEN, KILLED, OMITTED, TOLERATED
from things import THINGS


def active(model, thing):
    return thing.state == ACTIVE


def usable(model, thing):
    """A threshold key needs one more member to wrap than to survive."""
    return active(model, thing) and thing.missing < TOLERATED


def rotatable(model, thing):
    return (usable if thing.derives else active)(model, thing) and not (thing.rotates_by_ceremony and thing.missing)


def always(model, thing):
    return True


def spare(count):
    """Whether everything survives the loss of so many more vaults."""
    return lambda model, thing: model.missing() + count <= TOLERATED


def whole(model, thing):
    return not model.missing()


def movable(model, thing):
    return whole(model, thing) and active(model, thing)


class Event(NamedTuple):
    happen: Callable  # gets the Life, the thing and the administrator
    needs: str | None  # the attribute that the thing must have; None if the event concerns all things at once
    when: Callable = active  # whether the model allows it now
    twists: tuple = ()
    weight: float = 1
    includes: tuple = ()  # other events that are part of it, unless they are omitted
    keeps_backup: bool = False  # whether an earlier backup can be restored without repeating this event

    def concerns(self, kind):
        return not self.needs or bool(getattr(THINGS[kind][0], self.needs, None))


DISTURBED = KILLED, CONCURRENT
ANY = KILLED, CONCURRENT, OMITTED
REPAIR = 'repair', 'reshare'
EVENTS = {
    'create': Event(on_things.create, 'create', always, DISTURBED, 3, keeps_backup=True),
    'use': Event(on_things.use, 'use', usable, DISTURBED, keeps_backup=True),
    'rotate': Event(on_things.rotate, 'rotate', rotatable, DISTURBED, 2, keeps_backup=True),
    'rotate-fresh': Event(on_things.rotate_fresh, 'derives', movable, DISTURBED),
    'rotate-in-outage': Event(on_hosts.rotate_in_outage, 'derives',
                              lambda model, thing: movable(model, thing) and not thing.reshared, (KILLED,)),
    'create-in-outage': Event(on_hosts.create_in_outage, 'derives', movable, (KILLED,)),
    'reshare': Event(on_things.reshare, 'reshare', active, DISTURBED, 2),
    'hide-copy': Event(smuggling.hide_copy, 'seal', lambda model, thing: movable(model, thing) and not thing.has_hidden,
                       weight=2),
    'keep-parcel': Event(smuggling.keep_parcel, 'seal', movable, weight=4),
    'freeze': Event(on_things.freeze, 'freeze', active, DISTURBED, 2),
    'unfreeze': Event(on_things.unfreeze, 'unfreeze', lambda model, thing: thing.state == FROZEN, DISTURBED, 4),
    'unfreeze-many': Event(on_things.unfreeze_many, 'is_named', movable),
    'allow': Event(on_things.allow, 'allow', lambda model, thing: active(model, thing) and not thing.guests,
                   DISTURBED, 2),
    'disallow': Event(on_things.disallow, 'disallow', lambda model, thing: thing.guests, DISTURBED, 4),
    'promote': Event(on_things.promote, 'promote', active, DISTURBED, 2),
    'retire': Event(on_things.retire, 'retire', lambda model, thing: thing.old_builds, DISTURBED, 4),
    'widen-alone': Event(on_things.alone('widen_alone'), 'widen_alone', keeps_backup=True),
    'replace-alone': Event(on_things.alone('replace_alone'), 'replace_alone', keeps_backup=True),
    'destroy-alone': Event(on_things.alone('destroy_alone'), 'destroy_alone', keeps_backup=True),
    'substitute': Event(on_names.substitute, 'has_named_shares', lambda *now: whole(*now) and active(*now)),
    'plant': Event(on_names.plant, 'is_created_on_demand', lambda *now: whole(*now) and active(*now)),
    'delete': Event(on_things.delete, 'delete', always, DISTURBED),

    'kill': Event(on_hosts.outage(on_hosts.killed), None, whole),
    'silence': Event(on_hosts.outage(on_hosts.silent), None, whole, weight=0.3),
    'fill': Event(on_hosts.outage(on_hosts.full), None, whole, weight=0.5),
    'roll-back': Event(on_hosts.outage(on_hosts.rolled_back), None, lambda *now: whole(*now) and active(*now)),
    'update': Event(on_hosts.update, None, always, weight=0.5, keeps_backup=True),
    'replace': Event(on_hosts.replace, None, always, ANY, 1.5, REPAIR),
    'lose': Event(on_hosts.lose(1), None, spare(1), ANY, 1, REPAIR),
    'lose-two': Event(on_hosts.lose(2), None, spare(2), ANY, 0.5, REPAIR),
    'repair': Event(on_hosts.repair, None, always, DISTURBED, 1, REPAIR),
    'lose-unattended': Event(on_hosts.lose_unattended, None, spare(1), DISTURBED, 1, ('lose', *REPAIR)),
    'maintain': Event(on_hosts.maintain, None, whole, DISTURBED, includes=('backup',), keeps_backup=True),
    'backup': Event(on_hosts.back_up, None, whole, DISTURBED, keeps_backup=True),
    'lose-all': Event(on_hosts.lose_all, None, whole, ANY, 0.5, ('backup',), keeps_backup=True),
    'restore': Event(on_hosts.restore, None, lambda model, thing: model.awaits_restore, (KILLED,)),
    'join': Event(on_people.join, None, always, DISTURBED, 0.5),
    'leave': Event(on_people.leave, None, lambda model, thing: not model.having(FROZEN), DISTURBED),
    'lose-laptop': Event(on_people.lose_laptop, None, always, DISTURBED),
    'restart-agent': Event(on_hosts.restart_agents, None, always, keeps_backup=True),
    'wait': Event(on_hosts.wait, None, always, weight=0.5, keeps_backup=True),
    # `update` and `wait` know only simulated machines.
    'rent': Event(renting.rent, None, whole, ANY, 0, REPAIR),
}
# Seeds and the tour take these. An event without a weight happens only in a history that names it.
PLANNED = {name: event for name, event in EVENTS.items() if event.weight}
