"""The events of undo.tsv that no other kind of history has."""
import signal
import time

import on_hosts
import on_things
from checks import hosts_of
from harness.reference import AGENTS
from on_things import restrict, unless_done
from undo_things import BYSTANDERS
from user_model import DELETED

TIDYING_S = 4


def disallow_user(life, thing, admin):
    with unless_done(life, on_things.SAME_POLICY):
        restrict(life, thing, admin, thing.disallow, thing.user)
    thing.is_unreadable = True


def withdraw_wrap(life, thing, admin):
    restrict(life, thing, admin, thing.withdraw_wrap)
    thing.retired = ['wrap']


def retire_kv_key(life, thing, admin):
    """This erases the first value, which alone is under the key's first version."""
    first = thing.written[0]
    if first in thing.results:
        thing.destroy_versions(admin, [1])
        thing.end_values([first])
    restrict(life, thing, admin, thing.retire_kv_key)
    thing.erased = [first]
    thing.recoverable = [value for value in thing.recoverable if value not in thing.erased]


def destroy(life, thing, admin):
    """Once the destruction has begun, the model expects nothing more of the vaults, or of later backups."""
    if thing.state != DELETED:
        thing.past.append('delete')
        on_things.delete(life, thing, admin)
    thing.is_destroyed = True
    with unless_done(life, r'\[(NAME_UNKNOWN|KEY_UNKNOWN)\]'):
        restrict(life, thing, admin, thing.destroy)


def take_name(life, old, admin):
    """The thing is deleted, and a new one gets its name."""
    if old.state != DELETED:
        old.past.append('delete')
        restrict(life, old, admin, old.free_name)
    new = old.successor(admin)
    on_things.create(life, new, admin)
    life.team.rest()  # until the other agent has looked the name up again
    life.model.begun.append(new)
    life.touched.append(new)
    old.state = DELETED
    old.lose_name(old.deleted_name(admin))


def remove_values(life, thing, admin):
    restrict(life, thing, admin, thing.remove)
    thing.end_values(thing.results)


def tidy(life, _, admin):
    """The agent frees the records of removed secrets now, as it otherwise does every ten minutes."""
    life.team.agents[AGENTS[0]].process.send_signal(signal.SIGHUP)
    time.sleep(TIDYING_S)


def destroy_value(life, thing, admin):
    """As a thief would, the agent first writes another value."""
    former = [*thing.results]
    on_things.use(life, thing, admin)
    if former:
        restrict(life, thing, admin, thing.destroy_versions, [version for _, version in former])
    thing.end_values(former)


def overwrite(life, thing, admin):
    value = thing.overwrite()
    thing.end_values(thing.results)
    thing.results.append(value)


def sole_holders(life):
    thing = life.model.find('sole-replica')
    return hosts_of(life.team, thing) if thing else []


def lose_host(life, admin, host, *options):
    """Nobody repairs."""
    life.omits = True
    on_hosts.destroy(life, admin, [host], *options)
    life.model.vaults_left(1)


def lose_copy(life, _, admin):
    """Unless a repair is due already, the host with copies of the most items is lost."""
    holders = [host for thing in life.model.things if thing.kind not in BYSTANDERS
               for host in hosts_of(life.team, thing)]
    if not life.model.unrepaired:
        hosts = [host for host in life.team.hosts if host not in sole_holders(life)]
        lose_host(life, admin, max(hosts, key=holders.count))


def recopy(life, thing, admin):
    """A repair makes the copy that a lost host had. Data owners' keys have no names."""
    life.team.does(admin, 'repair', *(('--key', thing.key) if thing.is_recorded else ('--all',)))
