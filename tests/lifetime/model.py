"""What the users were told. The checks compare the product with this, and never with the product's own files."""
from dataclasses import dataclass, field
from typing import NamedTuple

ACTIVE, FROZEN, DELETED, LOST = 'active', 'frozen', 'deleted', 'lost'
KILLED, CONCURRENT, OMITTED = TWISTS = 'killed', 'concurrent', 'omitted'
TOLERATED = 2  # Three replicas, and two of four shares, survive the loss of this many vaults.


class Violation(Exception):
    """`check` names the check that failed, or is `command` if a command failed that should have worked."""

    def __init__(self, check, thing, text):
        super().__init__(f'{thing.name}: {text}' if thing else text)
        self.check, self.thing = check, thing


class Step(NamedTuple):
    """Written as EVENT:THING:PERSON:TWIST, of which the last two are optional."""
    event: str
    thing: str
    person: str = ''
    twist: str = ''

    def __str__(self):
        return ':'.join(filter(None, self))

    @classmethod
    def parse(cls, text):
        words = text.split(':')
        twist = words.pop() if words[-1] in TWISTS else ''
        return cls(*words, twist=twist)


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
    old_files: list = field(default_factory=list)  # copies of its earlier descriptors
    kept: tuple = ()  # a target, a parcel that an administrator keeps for it, and the guests of that time
    missing: int = 0  # vaults that have left since its last repair
    behind: bool = False  # A member that was down lacks its newest version, or any share, until a repair.
    reshared: bool = False  # since its last rotation, so a threshold key's next one is fresh
    history: list = field(default_factory=list)  # for each step that concerned it, the names of what happened


@dataclass
class Model:
    things: list = field(default_factory=list)
    old_folders: list = field(default_factory=list)  # of leavers and of lost laptops
    keepsakes: list = field(default_factory=list)  # folders and disks from before a change of administrators
    unrepaired: int = 0  # vaults that have left since the last repair
    backed_up: dict | None = None  # each thing's state and number of results in the last backup, while that is usable
    awaits_restore: bool = False

    def having(self, *states):
        return [thing for thing in self.things if thing.state in states]

    def find(self, kind):
        return next((thing for thing in self.having(ACTIVE, FROZEN, LOST) if thing.kind == kind), None)

    def missing(self):
        return max([self.unrepaired] + [thing.missing for thing in self.having(ACTIVE, FROZEN)])

    def repaired(self):
        """A frozen key is sure to get a new copy only if the vaults rebuild it."""
        self.unrepaired = 0
        for thing in self.having(ACTIVE) + [thing for thing in self.having(FROZEN) if thing.is_rebuilt]:
            thing.reshared |= thing.missing > 0
            thing.missing, thing.behind = 0, False

    def vaults_left(self, count):
        self.unrepaired += count
        for thing in self.things:
            thing.missing += count
