#!/usr/bin/python3
"""Holds in a vault's snapshot and log, in a folder and in a request, as commit COMMIT stored them. TAP.

    holds.py            opens COMMIT/holds.tar.gz
    holds.py --write    wrote it, with the programs of that commit; never write it again

Everything exists twice: `early` is in the snapshot that a new administrator causes, and `late` in the entries after it.
"""
import json
import os
import subprocess
import sys
import time
from types import SimpleNamespace

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "COMMIT", "holds.tar.gz")
QUORUM = "--sign-with", "ben.pem"
TIMES = "early", "late"


def hold_keys(c, when):
    """A single vault misses no freeze, so this signs the hold itself. One key then makes the change, and undoes it."""
    from harness import holds
    from harness.desks import b64u, unb64u
    team = SimpleNamespace(does=lambda _, *args: c.must(*args).stdout, folder=lambda _: c.path("home"))
    tags = []
    for name in f"{when}-held", f"{when}-freed":
        c.must("key", "create", "--type", "ed25519", "--name", name)
        tags.append(unb64u(json.loads(c.read(f"home/keys/{name}.key"))["vaults"][0]["handle"])[:8])
    hold = holds.Signer(team, "ann").hold("frozen", keys=b64u(b"".join(sorted(tags))))
    assert holds.deliver(c.json("dev", "status")["vaults"][0]["endpoint"], hold) == {"enough": 1}
    key = "--key", f"{when}-freed"
    c.must("key", "freeze", *key)
    time.sleep(2)
    c.must("key", "unfreeze", *key, "--out", c.path(when))
    c.must("approval", "sign", c.path(when), "--yes", "--identity", "ben.pem")
    c.must("key", "unfreeze", *key, "--approval", c.path(when))


def write(c):
    for name in "ben", "cy", *TIMES:
        c.must("identity", "new", "--no-passphrase", "--out", name + ".pem")
    c.must("team", "init", "ann", "--no-passphrase", "--admin", "ben=ben.pem.pub")
    c.must("dev", "up", "--vaults", "1", *QUORUM)
    c.must("team", "set", "--replicas", "1", *QUORUM)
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
                    "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    done = f.run("approval", "show", "resumption.json")
    ok("the request shows whom it resumes", b"RESUME late" in done.stdout + done.stderr, done.stderr)
    ok("the folder has holds", len(os.listdir(f.path("home/holds"))) == 4)
    f.must("dev", "up", *QUORUM)
    advice = " ".join(piece["text"] for piece in json.loads(f.run("status", "--json").stdout)["advice"])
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
