#!/usr/bin/python3
"""Holds, a KV secret's audit entry and deleted keys, as commit 51bea3ed stored them. TAP.

    holds.py            opens 0.4.0/holds.tar.gz
    holds.py --write    wrote it, with the programs of that commit; never write it again

Each hold exists twice: `early` is in the snapshot that a new administrator causes, and `late` in the entries after it.
"""
import json
import os
import subprocess
import sys
import time
from types import SimpleNamespace

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "0.4.0", "holds.tar.gz")
QUORUM = "--sign-with", "ben.pem"
TIMES = "early", "late"


def after_freeze(c, change, name):
    command, requests = ("key", change, "--key", name), c.path(name)
    c.must("key", "freeze", "--key", name)
    time.sleep(2)
    c.must(*command, "--out", requests)
    c.must("approval", "sign", requests, "--yes", "--identity", "ben.pem")
    c.must(*command, "--approval", requests)


def hold_keys(c, when):
    """This signs the hold itself. One key then makes its change, and undoes that."""
    from harness import holds
    from harness.desks import b64u, unb64u
    team = SimpleNamespace(does=lambda _, *args: c.must(*args).stdout, folder=lambda _: c.path("home"))
    tags = []
    for name in f"{when}-held", f"{when}-freed":
        c.must("key", "create", "--type", "ed25519", "--name", name)
        tags.append(unb64u(json.loads(c.read(f"home/keys/{name}.key"))["vaults"][0]["handle"])[:8])
    hold = holds.Signer(team, "ann").hold("frozen", keys=b64u(b"".join(sorted(tags))))
    for vault in c.json("dev", "status")["vaults"]:
        assert holds.deliver(vault["endpoint"], hold) == {"enough": 3}
    after_freeze(c, "unfreeze", f"{when}-freed")


def delete_keys(c):
    c.must("key", "create", "--type", "ed25519", "--name", "frozen-first")
    after_freeze(c, "delete", "frozen-first")
    for kind in "kv", "transit":
        c.must("policy", "new", kind, "--client", "ann", "--out", kind + ".json")
        c.must("team", "add", "--policy", kind + ".json", kind, *QUORUM)
    with c.agent("--kv", "secret", "--kv-policy", "kv.json", "--policy", "transit.json") as call:
        call("PUT", "secret/data/db", data={"n": 1})
        call("PUT", "transit/keys/given-up", type="hmac")
        call("PUT", "transit/keys/given-up/config", deletion_allowed=True)
        call("DELETE", "transit/keys/given-up")


def write(c):
    for name in "ben", "cy", *TIMES:
        c.must("identity", "new", "--no-passphrase", "--out", name + ".pem")
    c.must("team", "init", "ann", "--no-passphrase", "--admin", "ben=ben.pem.pub")
    c.must("dev", "up", "--vaults", "3", *QUORUM)
    delete_keys(c)
    c.must("team", "add", "--role", "creator", *(f"{when}={when}.pem.pub" for when in TIMES), *QUORUM)
    for when in TIMES:
        hold_keys(c, when)
        c.must("team", "suspend", when)
        if when == "early":
            c.must("team", "add", "--role", "admin", "cy=cy.pem.pub", *QUORUM)
    c.must("team", "resume", "late", "--out", "resumption.json")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=tree.*", "--exclude=./run", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    done = f.run("approval", "show", "resumption.json")
    ok("the request shows whom it resumes", b"RESUME late" in done.stdout + done.stderr, done.stderr)
    ok("the folder has holds", len(os.listdir(f.path("home/holds"))) == 4)
    f.must("dev", "up", *QUORUM)
    advice = " ".join(piece["text"] for piece in json.loads(f.run("status", "--json").stdout)["advice"])
    ok("the key that an agent has deleted is listed", "given-up" in advice, advice)
    ok("the frozen one is still deleted", b"deleted" in f.run("key", "status", "--key", "frozen-first").stdout)
    ok("the audit has the secret's path", b"secret/db" in f.run("audit", "read", "--all").stdout)
    for when in TIMES:
        ok(f"{when} is still suspended", f"ann suspended {when}" in advice, advice)
        done = f.run("sign", "--key", f"{when}-held", stdin=b"text")
        ok(f"{when}-held does not sign", b"missed a freeze" in done.stderr, done.stderr)
        done = f.run("sign", "--key", f"{when}-freed", stdin=b"text")
        ok(f"{when}-freed signs", done.returncode == 0, done.stderr)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
