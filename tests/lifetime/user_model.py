"""What the users were told. The checks compare the product with this, and never with the product's own files."""
from collections import defaultdict
from collections.abc import Callable
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import NamedTuple

# A spoiled thing has broken an invariant. It is left alone from then on, so that one fault is reported once.
ACTIVE, FROZEN, DELETED, LOST, SPOILED = 'active', 'frozen', 'deleted', 'lost', 'spoiled'
STRANDED = 'stranded'  # Forced replacements have left a customer's secret dormant or lost.
EVERYTHING = 'all'  # what `team suspend --all` suspends
# One failure of these blocks a release, and even the clients of an earlier release must keep them.
SAFETY = 'lost', 'order', 'ended', 'quorum', 'log', 'forked', 'crash'
TOLERATED = 2  # Three replicas, and two of four shares, survive the loss of this many vaults.


class Violation(Exception):
    """README.md lists the names of the invariants."""

    def __init__(self, invariant, thing, text):
        super().__init__(f'{thing.name}: {text}' if thing else text)
        self.invariant, self.thing = invariant, thing


class Restriction(NamedTuple):
    """One that was acknowledged. The same is noted of a widening."""
    event: str
    time: float
    repeat: Callable  # gets the administrator
    hosts: set  # those that were running, and so may know of it


class Saved(NamedTuple):
    """What had been acknowledged about a thing when a backup was taken."""
    state: str
    results: tuple
    restrictions: int
    widenings: int
    changes: object  # its mark
    header: str | None  # a copy of a disk


@dataclass
class Backup:
    things: dict  # the Saved of each thing that it has
    is_outdated: bool = False  # A restore would undo a later event.


@dataclass(eq=False)
class Promises:
    """What was acknowledged about one thing."""
    kind: str
    name: str
    user: str
    state: str = ACTIVE
    results: list = field(default_factory=list)  # ciphertexts, signatures or values, which must stay valid
    unsaved: list = field(default_factory=list)  # those results that were newer than a restored backup
    guests: list = field(default_factory=list)  # administrators who were allowed to use it
    old_builds: list = field(default_factory=list)  # earlier builds that are not yet retired
    barred: list = field(default_factory=list)  # people and builds whose right has ended
    retired: list = field(default_factory=list)  # results of versions that nobody may use any more
    old_files: list = field(default_factory=list)  # copies of its earlier descriptors
    restrictions: list = field(default_factory=list)
    widenings: list = field(default_factory=list)
    to_repeat: list = field(default_factory=list)  # those of them that its restored copies may lack
    kept: tuple = ()  # a target, a parcel that an administrator keeps for it, and the guests of that time
    repetition: Callable | None = None  # makes its last restriction again, if that needs the quorum
    promotion: Callable | None = None  # repeats the command of a promotion that has not finished
    missing: int = 0  # vaults that have left since its last repair
    behind: bool = False  # A member that was down lacks its newest version, or any share, until a repair.
    had_hold: bool = False  # A vault has not confirmed one of its restrictions.
    is_from_backup: bool = False  # `pleiad key restore --from` has brought it back.
    reshared: bool = False  # since its last rotation, so a threshold key's next one is fresh
    uses: int = 0  # acknowledged since a vault's log was last destroyed
    version: int = 1  # the newest that a use has shown, or that the acknowledged rotations imply
    lagging_version: int = 0  # from before the rotations that some copy has not confirmed, or 0
    rotations: int = 0  # that anybody has asked for
    is_created: bool = False
    is_destroyed: bool = False  # It was deleted, and the vaults no longer keep it.
    was_restored: bool = False  # A restore has brought back a backup's copies of it, or may have.
    may_be_frozen: bool = False  # That backup lacked one of its changes, so it may wait for an unfreeze.
    is_unreadable: bool = False  # Its only user has lost the right to read it.
    is_busy: bool = False  # Somebody is changing it, or has left a change unfinished.
    is_in_doubt: bool = False  # That change concerns who may use it.
    maybe_guest: str | None = None  # The quorum has agreed to their right, but the change has failed.
    changes: int = 0  # how many such changes have begun
    past: list = field(default_factory=list)  # the events that concerned it alone, for waiting.tsv
    ends: dict = field(default_factory=dict)  # when each of those last ended in the crowd, or infinity

    def forget_misses(self):
        self.past[:] = [word for word in self.past if word != 'missed']

    def mark(self):
        """A value that differs from every later one if the rights to use it may have changed in between."""
        return object() if self.is_in_doubt else self.changes


@dataclass
class Standing:
    """What was acknowledged about one build of the application that has a list. Its changes must not overlap."""
    is_listed: bool | None = False  # and not retired; None during a change, and after one that has failed
    was_approved: bool = False  # A colleague has agreed to its promotion.
    may_be_held: bool = False  # A retirement has failed, so a promotion may not know of its hold.
    proposal: str | None = None  # its digest, while it is staged
    changes: int = 0

    def mark(self):
        """A value that differs from every later one unless the model knows the build's rights in between."""
        return object() if self.is_listed is None else self.changes

    def begin_change(self, aim):
        self.proposal = None
        if self.is_listed is not aim:
            self.is_listed = None
            self.changes += 1

    @contextmanager
    def promoting(self):
        self.begin_change(True)
        self.was_approved = True
        yield
        self.is_listed = None if self.may_be_held else True

    @contextmanager
    def retiring(self):
        self.begin_change(False)
        was_in_doubt, self.may_be_held = self.may_be_held, True
        yield
        self.is_listed, self.may_be_held = False, was_in_doubt


@dataclass
class Model:
    things: list = field(default_factory=list)  # those whose creation and first use were acknowledged
    begun: list = field(default_factory=list)  # every thing that somebody has tried to create
    unfinished: list = field(default_factory=list)  # each failed change, as its step and its thing
    shared: dict = field(default_factory=dict)  # the paths and Transit keys that both agents change at once
    past: list = field(default_factory=list)  # the events that concerned all things, for waiting.tsv
    ends: dict = field(default_factory=dict)  # when each of those last ended in the crowd, or infinity
    old_folders: list = field(default_factory=list)  # of leavers and of lost laptops
    keepsakes: list = field(default_factory=list)  # folders and disks from before a change of administrators
    suspended: set = field(default_factory=set)  # agents, and EVERYTHING
    maybe_suspended: set = field(default_factory=set)  # those, and the ones whose suspension has only begun
    groups: dict = field(default_factory=dict)  # requested ones: True if acknowledged, None if only approved
    builds: dict = field(default_factory=lambda: defaultdict(Standing))  # of the application that has a list
    old_records: list = field(default_factory=list)  # what the tamperer has read of waiting requests
    unrepaired: int = 0  # vaults that have left since the last repair
    backups: list = field(default_factory=list)  # all that were ever taken, the oldest first
    unfreezes_from: float = 0  # the time from which a survivor of a restore unfreezes restored copies
    unsaved_group: str | None = None  # one of `groups` that was added after the last upload
    informed: set = field(default_factory=set)  # the administrators whose folders have that group, and any 'survivor'
    spare_keys: dict = field(default_factory=dict)  # of the administrators who have lost their folders
    awaits_restore: bool = False
    is_spoiled: bool = False  # The deployment as a whole has broken an invariant, so the history ends.

    def having(self, *states):
        return [thing for thing in self.things if thing.state in states]

    def may_be_stopped(self, thing):
        return thing.is_teams and bool({EVERYTHING, *thing.users()} & self.maybe_suspended)

    def find(self, kind):
        return next((thing for thing in self.begun if thing.kind == kind and thing.state != DELETED), None)

    def named_in(self, text):
        return [thing for thing in self.begun if thing.is_named_in(text)]

    def note_backup(self):
        things = [thing for thing in self.having(ACTIVE, FROZEN, DELETED) if not thing.is_destroyed]
        self.backups.append(Backup({thing: Saved(thing.state, tuple(thing.results), len(thing.restrictions),
                                                 len(thing.widenings), thing.mark(), thing.copy_header())
                                    for thing in things}))

    def outdate_backups(self):
        for backup in self.backups:
            backup.is_outdated = True

    def has_current_backup(self):
        return any(not backup.is_outdated for backup in self.backups)

    def saved(self, thing):
        """What each backup has of the thing, the oldest first."""
        return [backup.things[thing] for backup in self.backups if thing in backup.things]

    def has_spoiled(self):
        return self.is_spoiled or any(thing.state == SPOILED for thing in self.begun)

    def missing(self):
        return max([self.unrepaired] + [thing.missing for thing in self.having(ACTIVE, FROZEN)])

    def repaired(self):
        self.unrepaired = 0
        for thing in self.having(ACTIVE, FROZEN):
            if thing.is_unlinkable and thing.state == FROZEN:
                continue
            thing.reshared |= thing.missing > 0
            thing.missing, thing.behind, thing.lagging_version = 0, False, 0

    def vaults_left(self, count):
        self.unrepaired += count
        for thing in self.things:
            thing.missing += count
