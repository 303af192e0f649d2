#!/usr/bin/python3
"""A list of builds, a retirement, a proposal and a given secret, as commit 64dcfee5 stored them. TAP.

    build_lists.py            opens 0.4.0/build-lists.tar.gz
    build_lists.py --write    wrote it, with the programs of that commit; never write it again

The application is the `pleiad` command, whose measurement changes, so the test promotes the present one.
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "0.4.0", "build-lists.tar.gz")
QUORUM = "--sign-with", "ben.pem"
LIST = "--app", "billing"


def as_app(c, *args, stdin=b""):
    return c.run(*c.app(*args, "--anchor", "anchor.json", "--dir", "app"), stdin=stdin)


def promote_present(c, name):
    c.write(name, c.app_profile())
    c.must("profile", "promote", *LIST, "--name", name, name, *QUORUM)


def write(c):
    c.must("identity", "new", "--no-passphrase", "--out", "ben.pem")
    c.must("team", "init", "ann", "--no-passphrase", "--admin", "ben=ben.pem.pub")
    c.must("dev", "up", "--vaults", "4", *QUORUM)
    c.write("anchor.json", c.read("home/anchor.json"))
    os.mkdir(c.path("app"), 0o700)
    subprocess.run(["cp", "-RL", "home/authority", "app"], cwd=c.directory, check=True)
    c.write("invitation.json", c.must("team", "invite").stdout)
    c.must("join", "invitation.json", "--dir", "ben", "--identity", "ben.pem")
    c.must("policy", "new", "secret", "--application", "billing", "--out", "billing.json")
    c.must("team", "add", "--policy", "billing.json", "billing", *QUORUM)
    for name in "retired", "staged":
        c.write(name, c.must("sim", "measure", "--as", name, "--", c.pleiad).stdout)
    c.must("profile", "promote", *LIST, "--name", "retired", "retired", *QUORUM)
    promote_present(c, "first")
    done = as_app(c, "key", "split", "--name", "own", "--grant", "billing.json", stdin=b"its own secret")
    assert done.returncode == 0, done.stderr
    c.run("key", "split", "--application", "billing", "--name", "token", stdin=b"a given secret")
    c.must("approve", c.json("approve", "--dir", "ben")[0]["id"], "--yes", "--dir", "ben")
    c.must("profile", "stage", *LIST, "--name", "staged", "--note", "Adds carts", "staged")
    c.must("profile", "retire", *LIST, "--yes", "retired")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=tree.*", "--exclude=./run", "--exclude=./home/holds", "-czf", ARCHIVE, "."],
                   cwd=c.directory, check=True)


def test():
    f.must("dev", "up", *QUORUM)
    builds = f.json("profile", "list", *LIST)
    ok("the vaults have the list, the retirement and the proposal",
       [(build["name"], build["state"], build.get("note")) for build in builds] ==
       [("staged", "staged", "Adds carts"), ("first", "listed", None), ("retired", "retired", None)], builds)
    log = f.must("audit", "read", "--key", "billing/own").stdout.decode()
    ok("the log names the build", f"(build first@{builds[1]['sha256'][:14]})" in log, log)
    f.must("team", "upgrade", *QUORUM)
    promote_present(f, "present")
    done = as_app(f, "key", "recover", "--key", "own")
    ok("a build that is promoted now reads the secret with the reference", done.stdout == b"its own secret",
       done.stderr)
    done = as_app(f, "key", "recover", "--application", "billing", "--name", "token")
    ok("and the given secret", done.stdout == b"a given secret", done.stderr)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
