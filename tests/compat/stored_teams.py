"""A stored team and a stored backup of each release that had teams, for upgrades.py and gate.py."""
import json
import os
from dataclasses import dataclass, field

from harness.e2e_scene import work
from harness.gnupg import Home
from released import Folder, fixture, secret

SIGNERS = {name: name + ".pem" for name in ("signer", "joint-signer")}
BLOBS = {name: (name + ".blob", secret(name)) for name in ("cipher", "joint-cipher")}


@dataclass(frozen=True)
class Stored:
    """The defaults are those of a reference deployment; see deployments.py."""
    archive: str
    has_old_mount: bool = False
    ben: str | None = "home/ben"  # the folder of the second administrator, if the quorum is two
    agent: str | None = "home/agent1"  # with a KV secret and a Transit key; its team also has a disk and a split secret
    policies: str = "home/policies/"
    custodians: tuple = ("home/custodian1", "home/custodian2")  # their folders, or the files of their OpenPGP keys
    up: tuple = ("--no-maintainer",)
    signers: dict = field(default_factory=lambda: SIGNERS)  # each with the file of its public key, if there is one
    blobs: dict = field(default_factory=lambda: BLOBS)  # for each cipher, a file and its plaintext

    @property
    def quorum(self):
        return ("--sign-with", self.ben + "/identity.pem") if self.ben else ()

    @property
    def agent_options(self):
        return ("--dir", self.agent, "--policy", self.policies + "transit.json", "--kv", "secret",
                "--kv-policy", self.policies + "kv.json")


LATER = dict.fromkeys(("0.3.0", "0.4.0", "0.5.0", "0.6.0"), Stored("reference"))
TEAMS = {"0.2.0": Stored("team", has_old_mount=True, ben="ben", agent="agent", policies="", custodians=(), up=()),
         **LATER}
BACKUPS = {"0.2.0": Stored("threshold-backup", ben=None, agent=None, custodians=("Dee.asc", "Eli.asc"), up=(),
                           signers={"ed25519": None}, blobs={"aes256_gcm": ("2.blob", b"a message")}),
           **LATER}


def open_folder(release, stored):
    return Folder(work, os.environ["PLEIAD"], fixture(release, stored.archive))


def start(f, stored):
    """The quorum accepts today's build, and the vaults restart with it."""
    f.must("dev", "up", *stored.up, *stored.quorum)
    f.new_anchor()


def gnupg_home(f, custodian):
    if not custodian.endswith(".asc"):
        return f.path(custodian, "gnupg")
    home = Home(custodian.removesuffix(".asc"))
    home.gpg("--import", data=f.read(custodian))
    return home.home


def status_of(f):
    return json.loads(f.run("status", "--json").stdout)


def advised(f):
    return [piece["command"] for piece in status_of(f)["advice"]]


def serial(f):
    return f.json("team", "show")["roster"]["serial"]
