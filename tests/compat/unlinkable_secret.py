#!/usr/bin/python3
"""A team's unlinkable secret still opens, and stays unlinkable. TAP.

    unlinkable_secret.py            opens 0.5.0/unlinkable.tar.gz
    unlinkable_secret.py --write    wrote it, with the programs of commit 1c86ce10; never write it again
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder, secret
from harness.e2e_scene import ok, play, work

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "0.5.0", "unlinkable.tar.gz")
TYP = "pleiad-unlinkable-1"


def write(c):
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "3")
    c.must("key", "split", "--name", "db", "-n", "3", "--unlinkable", stdin=secret("db"))
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def check(when):
    ok(f"{when}, it opens", f.must("key", "recover", "--key", "db").stdout == secret("db"))
    ok("and has its type", json.loads(f.read("home/keys/db.key"))["descriptor"]["typ"] == TYP)


def test():
    f.must("dev", "up")
    check("as it was stored")
    f.write("ordinary.key", f.read("home/keys/db.key").replace(TYP.encode(), b"pleiad-descriptor-1"))
    done = f.run("key", "recover", "--descriptor", "ordinary.key")
    ok("the MAC covers the type", done.returncode and b"DESCRIPTOR_MAC" in done.stderr, done.stderr)
    f.must("key", "reshare", "--key", "db")
    check("after a reshare")


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
