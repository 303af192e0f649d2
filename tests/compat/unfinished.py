#!/usr/bin/env python3
"""Changes that earlier programs recorded and left unfinished are finished by today's. TAP.

    unfinished.py                   opens both archives
    unfinished.py --write-wanted    wrote 0.2.0/wanted.tar.gz, with the programs of commit 35b00c69
    unfinished.py --write-journals  wrote 0.1.0/journals.tar.gz, with the programs of commit 5eb86461, and with
                                    KILL_LIBS as in tests/e2e/upgrade/meson.build of commit 56b98f55
"""
import contextlib
import glob
import itertools
import json
import os
import signal
import subprocess
import sys
import time

from harness.upgrades import Constellation
from released import Folder
from harness.e2e_scene import ok, path, play
from write_fixture import SIGNER

HERE = os.path.dirname(os.path.abspath(__file__))
WANTED = os.path.join(HERE, "0.2.0", "wanted.tar.gz")
JOURNALS = os.path.join(HERE, "0.1.0", "journals.tar.gz")
MESSAGE = b"a message"
NEW_RULE = "renamed"
stack = contextlib.ExitStack()


def sign(c, name):
    return c.run("sign", "--key", name, stdin=MESSAGE).stdout.hex()


def states(c, name):
    """The key's state at each vault that its descriptor names."""
    return {v["vault_id"]: v["state"] for v in json.loads(c.run("key", "status", "--key", name, "--json").stdout)}


def has_new_rule(c, name):
    """Whether each vault has the changed policy."""
    return [v["policy"]["operations"][0]["id"] == NEW_RULE for v in c.json("policy", "render", "--key", name)]


def files(c, *suffixes):
    return sorted(os.path.basename(p) for suffix in suffixes for p in glob.glob(c.path("home/keys/*" + suffix)))


def change_policy(c, name):
    shown = json.loads(c.run("policy", "render", "--key", name, "--json").stdout)
    policy = next(v["policy"] for v in shown if "policy" in v)
    policy["operations"][0]["id"] = NEW_RULE
    c.write("policy.json", json.dumps(policy).encode())
    c.run("policy", "set", "--yes", "--key", name, "policy.json")


def save(c, archive, **manifest):
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "vaults": [*c.id.values()], **manifest}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "-czf", archive, "home", "manifest.json"], cwd=c.directory, check=True)


def write_wanted(c):
    """Vault 3 misses three changes, and vault 2 keeps the former copy of a key that was handed over."""
    c.up("--vaults", "3")
    for name in "frozen", "rotated", "changed":
        c.must("key", "create", "--type", "ed25519", "--name", name, "--replicas", "3")
    c.must("key", "create", "--type", "ed25519", "--name", "moved", "--vault", c.id[1])
    c.must("key", "replicate", "--key", "moved", "--to", c.id[2], "--update-policy")
    c.must("key", "hand-over", "--key", "moved", *c.between(2, 3))
    c.stop(3)
    c.run("key", "freeze", "--key", "frozen")
    c.run("key", "rotate", "--key", "rotated")
    change_policy(c, "changed")
    save(c, WANTED, signatures={name: sign(c, name) for name in ("rotated", "moved")})


def interrupt(c, command, variable, reached):
    """Kills the command at later and later points, until it has got as far as wanted."""
    for point in itertools.count(1):
        env = {**c.env, "LD_PRELOAD": os.environ["KILL_LIBS"], variable: str(point)}
        done = subprocess.run([c.pleiad, *command], cwd=c.directory, env=env, capture_output=True, timeout=120)
        if done.returncode != -signal.SIGKILL:
            raise RuntimeError(f"{command} ended before the wanted point: {done.stderr}")
        if reached():
            return


def write_journals(c):
    """Keys named *-early are not yet at vault 2. Those named *-late are, but their descriptors do not say so."""
    def keys_at_target():
        return sum(key["vault_id"] == c.id[2] for key in c.json("key", "list"))

    def has_target(name):
        return any(c.id[2].encode() in c.read("home/keys/" + n) for n in files(c, ".replicate") if n.startswith(name))

    c.up("--vaults", "2")
    # The vaults that finish these transfers are of a later build, so the profile names the signer.
    profile = {**json.loads(c.read("home/vaults.profile")), "measurements": {"signer": [SIGNER]}}
    policy = c.policy("sign", lifecycle={"replicas": 2}, vault_profiles={"any": profile})
    signatures = {}
    for name in "moved-early", "moved-late", "copied-early", "copied-late":
        c.must("key", "create", "--type", "ed25519", "--name", name, "--vault", c.id[1], "--policy", policy,
               "--auto-migrate")
        signatures[name] = sign(c, name)
    move = ["key", "hand-over", *c.between(1, 2), "--key"]
    copy = ["key", "replicate", "--to", c.id[2], "--key"]
    interrupt(c, [*move, "moved-early"], "KILL_AT_MESSAGE", lambda: states(c, "moved-early")[c.id[1]] == "frozen")
    interrupt(c, [*copy, "copied-early"], "KILL_AT", lambda: has_target("copied-early"))
    interrupt(c, [*move, "moved-late"], "KILL_AT", lambda: keys_at_target() == 1)
    interrupt(c, [*copy, "copied-late"], "KILL_AT", lambda: keys_at_target() == 2)
    c.must("key", "create", "--type", "ed25519", "--name", "changed", "--replicas", "2")
    c.stop(2)
    change_policy(c, "changed")
    save(c, JOURNALS, signatures=signatures)


def start(name, archive):
    f = stack.enter_context(Folder(path(name), os.environ["PLEIAD"], archive))
    f.must("dev", "up")
    return f, f.manifest["vaults"]


def repair(f):
    """Its exit status, and (key, status, action or error, vault) for each line."""
    done = f.run("repair", "--all", "--json")
    return done.returncode, sorted((e["key"], e["status"], e["action"] or e["error"], e["vault_id"])
                                   for e in map(json.loads, done.stdout.splitlines()))


def confirmed(f, *args):
    """Runs a command at a terminal, and answers its question with yes."""
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", 0) as typed, open(terminal, "rb") as stdin:
        typed.write(b"yes\n")
        return subprocess.run([f.pleiad, *args], cwd=f.directory, env=f.env, stdin=stdin, capture_output=True,
                              timeout=120)


def signs_at(f, name, vault):
    """Whether this vault alone makes the signature that the fixture's programs got."""
    descriptor = json.loads(f.read(f"home/keys/{name}.key"))
    descriptor["vaults"] = [v for v in descriptor["vaults"] if v["vault_id"] == vault]
    f.write("alone.key", json.dumps(descriptor).encode())
    return sign(f, "./alone.key") == f.manifest["signatures"][name]


def wanted():
    f, (_, second, third) = start("wanted", WANTED)
    status, events = repair(f)
    ok("a repair does what pleiad-wanted-1 records, and nothing else", (status, events) == (0, [
        ("changed", "done", "set_policy", third), ("frozen", "done", "freeze", third),
        ("moved", "done", "delete", second), ("rotated", "done", "rotate", third)]), status, events)
    ok("every replica is frozen", [*states(f, "frozen").values()] == ["frozen"] * 3)
    ok("every replica has the new policy", has_new_rule(f, "changed") == [True] * 3)
    for name in "rotated", "moved":
        ok(f"{name} signs as before at the third vault", signs_at(f, name, third))
    ok("a second repair has nothing to do", repair(f) == (0, []))


def journals():
    f, (source, target) = start("journals", JOURNALS)
    status, events = repair(f)
    ok("a repair finishes the release's transfers", files(f, ".hand-over", ".replicate") == [], status, events)
    for name in f.manifest["signatures"]:
        holders = [target] if name.startswith("moved") else [source, target]
        found = states(f, name)
        ok(f"{name} has the intended holders", found == dict.fromkeys(holders, "active"), found)
        ok(f"{name} signs as before at the target", signs_at(f, name, target))
    ok("a repair leaves the release's change of policy for review",
       ("changed", "left", "KEYS_SOME") in [e[:3] for e in events] and
       sorted(has_new_rule(f, "changed")) == [False, True], events)
    done = confirmed(f, "policy", "set", "--resume", "--key", "changed")
    ok("policy set --resume finishes it and removes its journal",
       done.returncode == 0 and has_new_rule(f, "changed") == [True, True] and not files(f, ".change"), done.stderr)


if sys.argv[1:]:
    with Constellation() as constellation:
        {"--write-wanted": write_wanted, "--write-journals": write_journals}[sys.argv[1]](constellation)
else:
    play(lambda: (wanted(), journals()), stack.close)
