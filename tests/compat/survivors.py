#!/usr/bin/env python3
"""Vaults that survived a lost quorum: `survivors` in their configuration and log, and `lost` in the roster. TAP.

    survivors.py            opens 0.2.0/survivors.tar.gz
    survivors.py --write    wrote it, in the formats of commit 58247a4f; never write it again
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "survivors.tar.gz")


def write(c):
    c.must("team", "init", "ann", "--no-passphrase")
    c.must("dev", "up", "--vaults", "2", "--witnesses")
    c.must("key", "create", "--type", "ed25519", "--name", "release", "--replicas", "2")
    c.write("signature", c.must("sign", "--key", "release", stdin=b"text").stdout)
    c.must("dev", "down")
    c.must("dev", "up", "--replace", "1")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    survivors = json.loads(f.read("home/config.json"))["config"]["survivors"]
    done = f.run("dev", "up")
    ok("the survivor and its new witness start", len(survivors) == 1 and done.returncode == 0, done.stderr)
    done = f.run("sign", "--key", "release", stdin=b"text")
    ok("the key signs as before", done.stdout == f.read("signature"), done.stderr)
    shown = f.must("team", "show", "--json").stdout
    ok("the roster still declares the loss", b'"lost"' in shown, shown)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
