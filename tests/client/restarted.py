"""A host restarts its vault with the collateral from before the application's machine was revoked."""
import shutil
import signal
import sys

from harness import client_world as w


class Hosts(w.World):
    options = ()

    def spawn(self, args, **more):
        return super().spawn([*args, *self.options] if self.vaultd in args else args, **more)

    def restart(self, *options):
        self.options = options
        for i, vault in enumerate(self.vaults):
            self.kill(vault, signal.SIGTERM)
            vault["process"].wait()
            self.vaults[i] = self.vault(vault["name"], vault["socket"])

    def all_say(self, event):
        return w.until(lambda: all(f'"{event}"' in open(vault["log"]).read() for vault in self.vaults))


def test(x, t):
    def refused(what):
        r = x.app("recover")
        t.ok(not r["secret"] and {vault["why"] for vault in r["vaults"]} == {"PCK_REVOKED"}, what, r)

    x.app("split")
    for _ in range(16):  # enough entries for a snapshot
        x.app("status")
    x.restart()
    r = x.app("recover")
    t.ok(r["exit"] == 0, "the application recovers its secret after a restart", r)

    collateral = x.path("A", "collateral")
    older = shutil.copytree(collateral, x.path("older"))
    x.machine_process["app"].terminate()
    x.machine_process["app"].wait()
    x.machine("app", "--revoked")
    for vault in x.vaults:
        x.kill(vault, signal.SIGHUP)
    t.ok(x.all_say("collateral-renewed"), "the vaults see the revocation")
    shutil.copytree(older, collateral, dirs_exist_ok=True)

    x.restart("--snapshot-every", "16")
    refused("a restart with the older files takes the revocation from the log")
    t.ok(x.all_say("snapshot"), "the vaults write snapshots")
    x.restart()
    refused("and the next one takes it from the snapshot")


tap, hosts = w.Tap(), Hosts()
try:
    test(hosts, tap)
finally:
    hosts.stop()
sys.exit(tap.end())
