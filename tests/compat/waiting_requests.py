#!/usr/bin/python3
"""Requests that wait in a team's records and in a file, as commit 88da67b4 stored them. TAP.

    waiting_requests.py            opens 0.4.0/waiting.tar.gz
    waiting_requests.py --write    wrote it, with the programs of that commit; never write it again

All three administrators must agree. Ann has made each request, and Ben has signed it. Starting the vaults with a
new build takes a new roster, so the request for a roster can only be read and refused.
"""
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "0.4.0", "waiting.tar.gz")
QUORUM = "--sign-with", "ben.pem", "--sign-with", "cy.pem"


def ask(c, *command):
    code = re.search(r"request (\S+) waits", c.run(*command).stderr.decode())[1]
    return next(request["id"] for request in c.json("approve") if request["code"] == code)


def write_file(c, stored):
    """A request goes into a file once all slots are taken. The stored vaults are from before that."""
    c.must("dev", "up", *QUORUM)
    for i in range(30):
        ask(c, "team", "add", "--group", f"group{i}", "ben")
    c.run("key", "delete", "--key", "unused")
    file, = glob.glob(c.path("request-*.json"))
    c.must("approve", file, "--yes", "--dir", "ben")
    shutil.copy(file, os.path.join(stored, "deletion.json"))


def write(c):
    for name in "ben", "cy", "dora":
        c.must("identity", "new", "--no-passphrase", "--out", name + ".pem")
    c.must("team", "init", "ann", "--no-passphrase", "--admin", "ben=ben.pem.pub", "--admin", "cy=cy.pem.pub",
           "--quorum", "3")
    c.must("dev", "up", "--vaults", "3", *QUORUM)
    c.must("team", "invite", "--out", "invitation.json")
    c.must("join", "invitation.json", "--dir", "ben", "--identity", "ben.pem")
    for name in "release", "unused":
        c.must("key", "create", "--type", "p256", "--name", name)
    c.must("key", "freeze", "--key", "release")
    for command in ("key", "unfreeze", "--key", "release"), ("team", "add", "dora=dora.pem.pub"):
        time.sleep(2)
        c.must("approve", ask(c, *command), "--yes", "--dir", "ben")
    c.must("dev", "down")
    with tempfile.TemporaryDirectory() as stored:
        shutil.copytree(c.directory, stored, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("run", "ben", "roster-*"))
        write_file(c, stored)
        with open(os.path.join(stored, "manifest.json"), "w") as manifest:
            json.dump({"written": int(time.time())}, manifest)
        os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
        subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
                        "--exclude=*.log", "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=stored, check=True)


def cy_approves(request):
    done = f.run("approve", request, "--yes", "--dir", "cy")
    return b"is complete" in done.stdout, done.stderr


def test():
    f.must("dev", "up", *QUORUM)
    f.must("team", "upgrade", *QUORUM)
    f.must("team", "add", "--group", "later", "ben", *QUORUM)
    f.must("team", "invite", "--out", "new-invitation.json")
    f.must("join", "new-invitation.json", "--dir", "cy", "--identity", "cy.pem")
    listed = f.json("approve")
    ok("both requests are listed", [(r["requester"], r["keys"], r["roster"], r["error"]) for r in listed] ==
       [("ann", 1, False, ""), ("ann", 0, True, "ROSTER_STALE")], listed)
    ok("the key is frozen", f.run("sign", "--key", "release", stdin=b"text").returncode == 1)
    ok("a third signature completes the unfreeze", *cy_approves(listed[0]["id"]))
    ok("the key then signs", f.run("sign", "--key", "release", stdin=b"text").returncode == 0)
    ok("a third signature completes the file's deletion", *cy_approves("deletion.json"))
    ok("that key is then deleted", b"deleted" in f.run("key", "status", "--key", "unused").stdout)
    done = f.run("approve", "--dir", "cy")
    ok("the overtaken request is refused", b"overtaken" in done.stderr, done.stderr)
    ok("and stays until its requester knows", b"overtaken" in f.run("approve").stderr)
    ok("nothing waits any more", f.json("approve") == [])


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
