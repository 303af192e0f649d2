#!/usr/bin/python3
"""Vaults still know a revocation that their collateral folder lacks. TAP.

    collateral.py            opens 0.3.0/collateral.tar.gz
    collateral.py --write    wrote it, with the programs of commit 594f60f2; never write it again

Vault 1 has the revocation in a snapshot, and vault 2 in its log.
"""
import json
import os
import shutil
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work
from write_fixture import snapshot

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.3.0", "collateral.tar.gz")


def write(c):
    c.must("dev", "up", "--vaults", "2")
    c.new_anchor()
    c.must("key", "split", "--name", "secret", "-k", "2", "-n", "2", stdin=b"secret")
    for _ in range(16):  # enough entries for a snapshot
        c.must("key", "status", "--key", "secret")
    c.must("dev", "down")
    shutil.copytree(c.path("home/authority"), c.path("older"))
    shutil.copytree(c.path("home/machine-0"), c.path("twin"))
    with subprocess.Popen([os.environ["SIMD"], "--dir", "twin", "--authority", "home/authority", "--revoked",
                           "--ready-fd", "1"], cwd=c.directory, stdout=subprocess.PIPE) as machine:
        machine.stdout.read(1)
        machine.terminate()
    c.must("dev", "up")
    snapshot(c, 1, c.json("dev", "status")["vaults"][0])
    c.must("dev", "down")
    shutil.rmtree(c.path("home/authority"))
    os.rename(c.path("older"), c.path("home/authority"))
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=./twin", "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    f.new_anchor()
    ok("the owner recovers the secret", f.must("key", "recover", "--key", "secret").stdout == b"secret")
    done = f.run(*f.app("key", "status", *f.key("home/keys/secret", as_owner=False)))
    ok("both vaults refuse the revoked machine", b"all 2 vaults: Intel revoked" in done.stderr, done.stderr)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
