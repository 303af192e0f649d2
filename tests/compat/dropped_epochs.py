#!/usr/bin/python3
"""A membership of format 3, and the times at which members have retired epochs. TAP.

    dropped_epochs.py            opens 0.6.0/dropped-epochs.tar.gz
    dropped_epochs.py --write    wrote it; never write it again

The key has eight members and so room for 16 epochs. It has dropped version 1, and has retired versions 2 and 3.
"""
import json
import os
import sys
import time

from packing import Writer
from released import Folder, fixture
from harness.e2e_scene import ok, play, work

ARCHIVE = fixture("0.6.0", "dropped-epochs")
KEY = "--key", "ca"


def write(c):
    c.must("dev", "up", "--vaults", "8")
    c.must("key", "create", "--type", "ed25519", "--name", "ca", "--threshold", "2", "-n", "8")
    for _ in range(15):
        c.must("key", "rotate", *KEY, "--fresh")
    c.write("message", b"a message")
    c.write("signature", c.must("sign", *KEY, "--key-version", "2", "message").stdout)
    c.must("key", "rotate", *KEY, "--min-version", "2")
    c.must("key", "rotate", *KEY, "--fresh")
    c.must("key", "rotate", *KEY, "--min-version", "4")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    c.pack()


def test():
    f.must("dev", "up")
    ok("the newest version signs", f.json("sign", *KEY, "message")["version"] == 17)
    ok("version 1 stays dropped", b"at least 2" in f.run("key", "rotate", *KEY, "--min-version", "1").stderr)
    f.must("key", "rotate", *KEY, "--min-version", "2")
    ok("version 2 comes back", f.run("verify", *KEY, "--signature", "signature", "message").returncode == 0)
    f.must("key", "rotate", *KEY, "--min-version", "3")
    ok("the key rotates", f.json("key", "rotate", *KEY, "--fresh")["version"] == 18)


if sys.argv[1:] == ["--write"]:
    with Writer(work, os.environ["PLEIAD"], ARCHIVE) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
