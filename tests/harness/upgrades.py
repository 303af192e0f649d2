"""What the tests of upgrades share: a constellation, its keys and a disk."""
import base64
import glob
import json
import os
import signal
import time

from harness import e2e_scene as scene
from harness.compat_released import Commands, Folder, secret
from harness.compat_writer import POLICY
from harness.e2e_scene import ok, work

__all__ = ["Constellation", "Folder", "SECRET", "ok", "play", "refused", "secret", "unb64u", "work"]
SECRET = b"the secret"


def unb64u(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def play(commands, *parts):
    """Runs the parts of a test, stops the constellation and exits."""
    scene.play(lambda: [part() for part in parts], lambda: commands.run("dev", "down"))


def refused(name, done, words):
    ok(name, done.returncode != 0 and words.encode() in done.stderr, done.stderr)


class Constellation(Commands):
    """Vaults of one build, which its policies accept as targets. Vaults are numbered from 1."""

    def __init__(self):
        super().__init__(work, os.environ["PLEIAD"])
        self.vault, self.id = {}, {}

    def up(self, *args):
        self.must("dev", "up", "--sole-owner", "--replicas", "1", "--threshold", "1", *args)
        self.vault = {v["number"]: v for v in self.json("dev", "status")["vaults"]}
        self.id = {n: v["vault_id"] for n, v in self.vault.items()}

    def stop(self, number):
        pid = self.vault[number]["vault_pid"]
        os.kill(pid, signal.SIGTERM)
        while self.is_running(pid):
            time.sleep(0.02)

    @staticmethod
    def is_running(pid):
        try:
            with open(f"/proc/{pid}/stat") as f:
                return f.read().rpartition(") ")[2][0] != "Z"
        except (FileNotFoundError, ProcessLookupError):
            return False

    def policy(self, operation, to=("owner/*", "apps/billing"), **fields):
        use = {"id": "use", "allow": [operation, "describe"], "to": list(to)}
        self.write("policy.json", json.dumps({
            **POLICY, "operations": [use, POLICY["operations"][1]],
            "vault_profiles": {"first": json.loads(self.read("home/vaults.profile"))},
            "mutability": {**POLICY["mutability"], "vault_profiles": {"by": ["owner/*"]}}, **fields}).encode())
        return "policy.json"

    def create(self, name, vault, **fields):
        """Creates a signing key, and returns its signature of the file `message`."""
        self.write("message", b"a message")
        self.must("key", "create", "--type", "ed25519", "--name", name, "--vault", self.id[vault],
                  "--policy", self.policy("sign", **fields))
        return self.sign(name).stdout

    def sign(self, name):
        return self.run("sign", "--key", name, "message")

    def split(self, name, n):
        self.must("key", "split", "--name", name, "-n", str(n), "--policy", self.policy("export"), stdin=SECRET)

    def recovers(self, name):
        return self.run("key", "recover", "--key", name).stdout == SECRET

    def format_disk(self, n):
        """Only the application may export this key."""
        self.new_anchor()
        self.must("grant", "issue", "--policy", self.policy("export", ["apps/billing"]), "--profile", "billing-v1",
                  "--count", "2000", "--out", "grant.json")
        self.must(*self.luks("format", "--grant", "grant.json", "-n", str(n), "--size", "17"))

    def luks(self, verb, *args):
        """The arguments with which the application works on disk.img."""
        return self.app("luks", verb, "--anchor", "anchor.json", "disk.img", *args)

    def opens(self):
        return self.run(*self.luks("open", "--test")).returncode == 0

    def holders(self, key):
        """The numbers of the vaults at which a key, or a disk's key, is active."""
        active = {v["vault_id"] for v in self.json("key", "status", "--key", key) if v["state"] == "active"}
        return {n for n, vault_id in self.id.items() if vault_id in active}

    def between(self, source, target):
        return ["--from", self.id[source], "--to", self.id[target]]

    def leftovers(self, prefix):
        """Files beside a descriptor or disk, except its wanted state and the temporary file of a killed write."""
        names = glob.glob(self.path(prefix) + ".*")
        return [name for name in names if len(name.rpartition(".")[2]) != 16 and not name.endswith(".wanted")]
