#!/usr/bin/python3
"""The supplements of an annex in a log, a snapshot, a folder and a request, in the format of 8bbf16eb. TAP.

    supplements.py            opens 0.4.0/supplements.tar.gz
    supplements.py --write    wrote it; never write it again
"""
import glob
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "0.4.0", "supplements.tar.gz")
QUORUM = "--sign-with", "ben.pem"
NAMES = [f"policy-{number}" for number in range(65)]


def logins(roles):
    return {"pleiad_logins": 2, "agents": "agents",
            "policies": {f"p{i}": [{"paths": [f"secret/{i}/*"], "operations": ["read"]}] for i in range(roles)},
            "mounts": {"approle": {"type": "approle", "roles": {
                f"r{i}": {"role_id": f"id-{i}", "policies": [f"p{i}"], "secret_ids": []} for i in range(roles)}}}}


def add_logins(c, roles, *options):
    c.write("logins.json", json.dumps(logins(roles)).encode())
    c.must("team", "add", "--logins", "logins.json", "main", *options)


def write(c):
    for name in "ben", "agent":
        c.must("identity", "new", "--no-passphrase", "--out", name + ".pem")
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "1")
    c.must("team", "add", "agent=agent.pem.pub", "--group", "agents")
    c.must("policy", "new", "secret", "--application", "billing", "--out", "billing.json")
    for name in NAMES:
        c.must("team", "add", "--policy", "billing.json", name)
    c.must("team", "add", "--role", "admin", "--quorum", "2", "ben=ben.pem.pub", *QUORUM)  # which writes a snapshot
    add_logins(c, 600, *QUORUM)
    add_logins(c, 601, "--out", "request.json")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=./run", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def has_everything():
    return ([entry["name"] for entry in f.json("team", "show")["policies"]] == NAMES and
            json.loads(f.must("team", "show", "--logins").stdout) == {"main": logins(600)})


def test():
    ok("the folder has the policies and the roles", has_everything())
    shown = f.must("approval", "show", "request.json").stdout.decode()
    ok("the request shows the role that it adds", "roles/r600 " in shown and "r599" not in shown, shown[:2000])
    for path in glob.glob(f.path("home/annex.*.json")):
        os.remove(path)
    f.must("dev", "up", *QUORUM)
    ok("the vault has them too", has_everything())


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
