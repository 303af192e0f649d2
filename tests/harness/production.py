"""The production vault and the command line on machines that a test provides."""
import json
import os
import re
import subprocess

from harness import configuration
from harness.e2e_scene import WAIT_S, event, free_port, ok, path, until

PLEIAD, VAULTD = os.environ["PLEIAD"], os.environ["VAULTD"]
processes = []


class Machine:
    """A command prefix and an environment. The plain one is the operator's desk."""

    def __init__(self, prefix=(), **env):
        self.prefix, self.env = list(prefix), env

    def command(self, *argv):
        inherited = {k: v for k, v in os.environ.items() if not k.startswith("PLEIAD_")}
        return {"args": self.prefix + list(argv), "cwd": path(),
                "env": {**inherited, "PLEIAD_HOME": path("home"), "PLEIAD_RAM_DISK": "yes", **self.env}}

    def but(self, **env):
        return Machine(self.prefix, **{**self.env, **env})

    def run(self, *argv, stdin=""):
        return subprocess.run(**self.command(*argv), input=stdin, capture_output=True, text=True, timeout=2 * WAIT_S)

    def pleiad(self, *argv, stdin=""):
        return self.run(PLEIAD, *argv, stdin=stdin)

    def must(self, *argv, stdin=""):
        """The output of a command that the rest of the test depends on."""
        done = self.pleiad(*argv, stdin=stdin)
        if done.returncode:
            raise RuntimeError(f"pleiad {' '.join(argv)}: {done.stderr}")
        return done.stdout

    def spawn(self, log, *argv):
        with open(log, "w") as out:
            processes.append(subprocess.Popen(**self.command(*argv), stdout=out, stderr=out))
        return processes[-1]


desk = Machine()


def read(name):
    with open(path(name)) as f:
        return f.read()


def write(name, text):
    with open(path(name), "w", newline="") as f:
        f.write(text)


def stop(process):
    process.terminate()
    return process.wait(WAIT_S)


def stop_all():
    for process in reversed(processes):
        process.kill()
        process.wait()


def refused(name, done, pattern):
    return ok(name, done.returncode != 0 and not done.stdout and re.search(pattern, done.stderr), done)


class Vault:
    def __init__(self, machine, name):
        self.machine, self.dir, self.log = machine, path(name), path(os.path.basename(name) + ".log")
        self.endpoint = f"127.0.0.1:{free_port()}"
        self.process = None

    def start(self, *options):
        self.process = self.machine.spawn(self.log, VAULTD, "--dir", self.dir, "--listen", self.endpoint,
                                          "--workers", "1", *options)
        return self

    def event(self, name):
        return event(read(self.log), name)

    def ready(self):
        """The `ready` event, or None if the vault exits instead."""
        until(lambda: self.process.poll() is not None or self.event("ready"))
        return self.event("ready")

    def refuses(self, name, pattern):
        ok(name, not self.ready() and self.process.wait(WAIT_S) == 1 and re.search(pattern, read(self.log)),
           read(self.log))


def note_keys(vault):
    """The verifier keys of a vault's log and witness, from its identity."""
    url = f"https://{vault.endpoint}/v1/identity"
    identity = json.loads(subprocess.check_output(["curl", "-sSk", "--noproxy", "*", "--http2", url]))
    return {use + "_key": configuration.verifier_key(identity, use) for use in ("log", "witness")}


def configure(vaults):
    """Writes config.json, under which these running vaults witness each other."""
    listed = [configuration.witness(v.endpoint, note_keys(v)) for v in vaults]
    configuration.write(path("config.json"), configuration.first(path("home"), listed), path("home"))


def initialise(vaults, *options):
    """Starts new vaults, signs one configuration for them, restarts them under it, and writes anchor.json."""
    desk.must("identity", "new")
    operator = desk.must("vault", "operator").strip()
    for vault in [v.start("--operator", operator) for v in vaults]:
        if not vault.ready():
            raise RuntimeError(read(vault.log))
    write("home/vaults", "".join(f"{v.event('ready')['vault_id']}@{v.endpoint}\n" for v in vaults))
    configure(vaults)
    ok("the vaults exit cleanly on SIGTERM", all(stop(v.process) == 0 for v in vaults))
    for vault in vaults:
        vault.start("--config", "config.json", "--advertise", vault.endpoint, *options)
    ok("and serve under their configuration", all((v.ready() or {}).get("state") == "serving" for v in vaults),
       *[read(v.log) for v in vaults])


def grant(profile, operations):
    """Writes policy.json and grant.json for an application with this profile."""
    with open(os.path.join(os.path.dirname(__file__), "../../examples/disk.json")) as f:
        policy = json.load(f)
    policy["profiles"]["billing-v1"] = profile
    policy["operations"][0]["allow"] = operations
    write("policy.json", json.dumps(policy))
    desk.must("grant", "issue", "--policy", "policy.json", "--profile", "billing-v1", "--out", "grant.json")


SECRET = "a secret of the application"
KEY = ["--anchor", "anchor.json", "--descriptor", "disk.key"]


def split_and_recover(app):
    done = app.pleiad("key", "split", "--name", "disk", "-k", "2", "-n", "3", "--grant", "grant.json", *KEY,
                      stdin=SECRET)
    ok("the application splits a secret, with its anchor as measured input",
       done.returncode == 0 and "not measured" not in done.stderr, done)
    done = app.pleiad("key", "recover", *KEY)
    ok("and recovers it", done.stdout == SECRET, done)
