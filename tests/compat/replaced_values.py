#!/usr/bin/python3
"""A folder of backups with replaced KV values and positions in the vaults' logs. TAP.

    replaced_values.py            opens 0.6.0/replaced.tar.gz
    replaced_values.py --write    wrote it, with the first programs of those formats; never write it again

No backup has had the secrets. The secret `late` was removed after the last backup in the folder, and before a backup
into another folder, so only the stored positions lead to it.
"""
import json
import os
import shutil
import sys
import time

from harness.e2e_scene import ok, play, work
from harness.gnupg import Holder, keyring, stop_agents
from packing import Writer
from released import Folder, fixture

ARCHIVE = fixture("0.6.0", "replaced")
VALUES = {"small": b"a password", "large": b"one part " * 4000, "late": b"only in the logs"}


def lose(c, name):
    c.must("kv", "put", "secret/" + name, "--field=v", stdin=VALUES[name])
    c.must("kv", "delete", "--all", "secret/" + name)


def write(c):
    custodians = keyring(c.path("custodians.asc"), Holder("Dee"), Holder("Eli"))
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", custodians)
    c.must("dev", "up", "--vaults", "2")
    c.must("policy", "new", "kv", "--client", "ann", "--out", "kv.json")
    c.must("team", "add", "--policy", "kv.json", "kv")
    for name in "small", "large":
        lose(c, name)
    c.must("constellation", "backup", "backups")
    lose(c, "late")
    c.must("constellation", "backup", "other")
    shutil.rmtree(c.path("other"))
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    c.pack("gnupg-*")


def returns(name):
    f.must("kv", "restore", "secret/" + name, "--from", "backups")
    return f.must("kv", "get", "secret/" + name, "--field=v").stdout == VALUES[name]


def test():
    f.must("dev", "up")
    f.must("team", "upgrade")
    ok("the replaced values return", returns("small") and returns("large"))
    f.must("constellation", "backup", "backups")
    ok("the next backup continues at the stored positions", returns("late"))


if sys.argv[1:] == ["--write"]:
    try:
        with Writer(work, os.environ["PLEIAD"], ARCHIVE) as commands:
            write(commands)
    finally:
        stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
