"""One administrator keeps a parcel, or delivers it without recording the copy."""
import json

from user_model import ACTIVE, Violation
from harness.reference import Failed, write
from harness.parcel import Courier, copies


class Smuggled:
    """Makes a replicated key one whose policy has room for further replicas."""
    has_hidden = False  # A target takes only one parcel from each source, so a copy is hidden once.

    def create(self):
        policy = json.loads(self.team.does(self.user, 'policy', 'new', 'signing', '--client', self.user))
        policy.setdefault('lifecycle', {})['replicas'] = 8
        self.team.does(self.user, 'key', 'create', '--name', self.name, *self.options,
                       '--policy', write(self.name + '.json', json.dumps(policy)))

    def courier(self, admin):
        return Courier(self.team, admin, self.team.endpoints)

    def seal(self, admin, holder):
        """Returns a holder, a vault without a copy, and a parcel from the one to the other."""
        self.team.does(admin, 'key', 'status', '--key', self.key)  # which fetches the descriptor
        held = copies(f'{self.team.folder(admin)}/keys/{self.name}.key')
        source, self.handle = list(held.items())[holder]
        target = next(vault for vault in self.team.endpoints if vault not in held)
        return source, target, self.courier(admin).seal(self.handle, source, target)


def keep_parcel(life, thing, admin):
    thing.kept = *thing.seal(admin, 0)[1:], list(thing.guests)


def hide_copy(life, thing, admin):
    """A colleague freezes the key. After the check, the quorum unfreezes it and destroys the hidden copy."""
    team, thing.has_hidden = life.team, True
    source, target, parcel = thing.seal(admin, -1)
    thing.courier(admin).deliver(target, parcel)
    thing.freeze(team.colleague(admin))
    no_copy_is_active(life, thing)
    thing.unfreeze(admin)
    remove = 'key', 'hand-over', '--key', thing.key, '--from', target, '--to', source, '--destroy-source'
    for _ in 'delete', 'destroy':
        team.does(admin, *remove, *team.approval(admin, *remove, option='--request'))


def no_copy_is_active(life, thing):
    """Part of the check `ended`, for a key that is frozen or deleted."""
    courier = thing.courier(life.admin())
    for vault in life.team.endpoints:
        if courier.state(vault, thing.handle) == ACTIVE:
            raise Violation('ended', thing, f'vault {vault[:8]} still has an active copy')


def parcel_is_useless(life, thing):
    """Part of the check `quorum`: delivers the kept parcel once the key has lost some access."""
    target, parcel, guests = thing.kept
    if target not in life.team.endpoints or (thing.state == ACTIVE and set(guests) <= set(thing.guests)):
        return
    try:
        thing.courier(life.admin()).deliver(target, parcel)
    except Failed:
        return
    raise Violation('quorum', thing, f'{life.admin()} alone revives its earlier state with a kept parcel')
