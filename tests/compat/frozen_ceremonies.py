#!/usr/bin/env python3
"""Ceremonies on a team's frozen keys, as commit 482014d0 logged them. TAP.

    frozen_ceremonies.py            opens 0.4.0/frozen-ceremonies.tar.gz
    frozen_ceremonies.py --write    wrote it, with the programs of that commit and its tests/custody/interrupted.c as
                                    $INTERRUPTED; never write it again

`midway` was frozen after the first vote of a reshare, which was then finished. `lagging` was frozen before its reshare,
in which one dealer has missed a change of policy. That reshare has its votes, but no commit.
"""
import json
import os
import signal
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.4.0", "frozen-ceremonies.tar.gz")
KEYS = "midway", "lagging"


def members(c, key):
    return [vault["vault_id"] for vault in json.loads(c.read(f"home/keys/{key}.key"))["vaults"]]


def repair_until(c, key, step, fault):
    env = {**c.env, "AT": f'"step":"{step}"', "FAULT": fault}
    subprocess.run([os.environ["INTERRUPTED"], "repair", "--dir", "keeper", "--key", key], cwd=c.directory, env=env,
                   check=False)


def write(c):
    c.must("team", "init", "ann", "--no-passphrase", "--threshold", "2")
    c.must("dev", "up", "--vaults", "4")
    c.write("invitation.json", c.must("team", "invite").stdout)
    c.must("join", "invitation.json", "--dir", "keeper", "--no-passphrase")
    c.must("team", "add", "--role", "maintainer", "keeper=keeper/identity.pem.pub")
    for key in KEYS:
        c.must("key", "create", "--type", "ed25519", "--name", key)
        c.write(key + ".signature", c.must("sign", "--key", key, stdin=b"a message").stdout)
    away, lost = c.json("dev", "status")["vaults"][:2]
    policy = c.json("policy", "render", "--key", "lagging")[0]["policy"]
    for rule in policy["operations"]:
        rule["allow"] = [op for op in rule["allow"] if op != "rotate"]
    policy["operations"] = [rule for rule in policy["operations"] if rule["allow"]]
    c.write("narrow.json", json.dumps(policy).encode())
    os.kill(away["vault_pid"], signal.SIGKILL)
    c.run("policy", "set", "--key", "lagging", "narrow.json", "--yes")
    c.must("dev", "up")
    c.must("key", "freeze", "--key", "lagging")
    c.must("dev", "up", "--replace", str(lost["number"]))
    repair_until(c, "midway", "vote", "cut 1")
    c.run("key", "freeze", "--key", "midway")
    c.must("repair", "--key", "midway")
    repair_until(c, "lagging", "commit", "cut 0")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "lost": lost["vault_id"]}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    ok("only one reshare is finished",
       [f.manifest["lost"] in members(f, key) for key in KEYS] == [False, True])
    policies = {json.dumps(copy["policy"]["operations"]) for copy in f.json("policy", "render", "--key", "lagging")}
    ok("the members of the other have two policies", len(policies) == 2, policies)
    done = f.run("repair", "--all")
    ok("a repair finishes the other", done.returncode == 0, done.stderr)
    f.must("team", "upgrade")
    for key in KEYS:
        states = [copy["state"] for copy in f.json("key", "status", "--key", key)]
        ok(f"{key} has four frozen members",
           states == ["frozen"] * 4 and f.manifest["lost"] not in members(f, key), states)
        done = f.run("audit", "read", "--key", key)
        ok("its log shows the reshare", done.returncode == 0 and b"reshare" in done.stdout, done.stderr)
        f.must("key", "unfreeze", "--key", key)
        f.write("signature", f.must("sign", "--key", key, stdin=b"a message").stdout)
        done = [f.run("verify", "--key", key, "--signature", file, stdin=b"a message")
                for file in ("signature", key + ".signature")]
        ok("once it is unfrozen, it is the same key", not any(d.returncode for d in done), *(d.stderr for d in done))


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
