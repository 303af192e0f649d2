#!/usr/bin/env python3
"""A key with two owners, whose certificates name its handle, and a request with a reason and a file name. TAP.

    co_owners.py            opens 0.2.0/co-owners.tar.gz
    co_owners.py --write    wrote it, with the programs of commit 6a6721f2; never write it again
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "co-owners.tar.gz")
POLICY = {"pleiad_policy": 1, "owner_quorum": 1,
          "principals": {"owner": {"me": {"kind": "key"}, "ben": {"kind": "key", "spki_sha256": "ab" * 32}}},
          "operations": [{"id": "use", "to": ["owner/me"], "allow": ["sign", "describe", "read_policy"]}]}


def write(c):
    c.must("dev", "up", "--vaults", "1")
    c.write("policy.json", json.dumps(POLICY).encode())
    c.must("key", "create", "--type", "ed25519", "--name", "shared", "--policy", "policy.json")
    c.write("release.txt", b"text")
    c.write("signature", c.must("sign", "--key", "shared", "release.txt").stdout)
    c.must("approval", "request", "--op", "sign", "--key", "shared", "--reason", "the first release", "--minutes", "55",
           "--out", "request.json", "release.txt")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    certificate = json.loads(f.read("home/keys/shared.key"))["vaults"][0]["certificate"]
    done = f.run("sign", "--key", "shared", "release.txt")
    ok("the key signs as before", "handle" in certificate["statement"] and done.stdout == f.read("signature"),
       done.stderr)
    shown = f.must("approval", "show", "request.json").stdout
    ok("the request shows its claims", b"the first release" in shown and b"release.txt" in shown, shown)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
