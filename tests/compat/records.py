#!/usr/bin/env python3
"""The records that a team's vaults of commit 07bd20f5 kept, and that commit's cache of them, still open. TAP.

    records.py            opens 0.2.0/records.tar.gz
    records.py --write    wrote it, with the programs of that commit; never write it again

Records named early-* are loaded from a snapshot, and those named late-* are replayed from the log.
"""
import json
import os
import shutil
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work
from write_fixture import snapshots

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "records.tar.gz")
LATER = os.path.join(HERE, "0.2.0", "roster")  # what commit 15d13268 wrote for the same team


def make_keys(c, when):
    for name in f"{when}-key", f"{when}-destroyed":
        c.must("key", "create", "--type", "ed25519", "--name", name)
    c.must("key", "split", "--name", f"{when}-secret", "-k", "2", "-n", "2", stdin=when.encode())
    c.must("key", "delete", "--key", f"{when}-destroyed")
    c.must("key", "destroy", "--yes", "--key", f"{when}-destroyed")
    c.write(f"home/keys/{when}-key.id", b"01\n")
    c.must("repair", "--all")  # it uploads that file, and drops the removed record


def write(c):
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "2")
    make_keys(c, "early")
    snapshots(c)
    make_keys(c, "late")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=*.kept-*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def files():
    return {name: f.read("home/keys/" + name) for name in os.listdir(f.path("home/keys")) if name[0] != "."}


def test():
    f.must("dev", "up")
    cached = files()
    done = f.run("repair", "--all")
    ok("the cache agrees with the records", done.returncode == 0 and files() == cached, done.stdout, done.stderr)
    shutil.rmtree(f.path("home/keys"))
    f.must("key", "list")
    ok("the records rebuild it", files() == cached and len(cached) == 8, sorted(files()), sorted(cached))
    f.must("team", "upgrade")
    for when in "early", "late":
        ok(f"{when}-secret is recovered", f.must("key", "recover", "--key", f"{when}-secret").stdout == when.encode())
        done = f.run("key", "create", "--type", "p256", "--name", f"{when}-destroyed")
        ok(f"the name {when}-destroyed is free", done.returncode == 0, done.stderr)
    f.must("join", os.path.join(LATER, "invitation.json"), "--dir", "joined", "--identity", "home/identity.pem")
    done = f.run("key", "recover", "--key", "early-secret", "--dir", "joined")
    ok("the invitation leads to the same keys", done.stdout == b"early", done.stderr)
    done = f.run("approval", "show", os.path.join(LATER, "request.json"), "--dir", "none")
    ok("the request for a roster is shown", b"Add ben" in done.stdout and b"team/ann" in done.stdout, done.stderr)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
