#!/usr/bin/python3
"""A backup whose records have pins is restored. TAP.

    backup_pins.py            opens 0.3.0/backup-pins.tar.gz
    backup_pins.py --write    wrote it, with OVERWRITE_RECORD set; never write it again

The record of the secret was overwritten, so only its pins have the descriptor. The archive also has the OpenPGP keys of
the two custodians.
"""
import json
import os
import subprocess
import sys
import time

from harness.gnupg import Holder, Home, keyring, stop_agents
from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.3.0", "backup-pins.tar.gz")
NAMES = "Dee", "Eli"


def write(c):
    custodians = [Holder(name) for name in NAMES]
    for custodian in custodians:
        c.write(custodian.name + ".asc", custodian.gpg("--export-secret-keys", "--armor").stdout)
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", keyring(c.path("custodians.asc"), *custodians))
    c.must("dev", "up", "--vaults", "2")
    c.must("key", "split", "--name", "secret", "-k", "2", "-n", "2", stdin=b"the secret")
    subprocess.run([os.environ["OVERWRITE_RECORD"], c.path("home"), "secret"], input=b"junk", check=True)
    c.must("constellation", "backup", "backups")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "--exclude=./home/keys", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up", "--replace", "1", "--replace", "2")
    for name in NAMES:
        custodian = Home(name)
        custodian.gpg("--import", data=f.read(name + ".asc"))
        f.env["GNUPGHOME"] = custodian.home
        f.must("constellation", "recover", "--backup", "backups", "--yes")
    f.must("constellation", "confirm")
    ok("the pins give the name its secret", f.must("key", "recover", "--key", "secret").stdout == b"the secret")


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        try:
            write(commands)
        finally:
            stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: (f.run("dev", "down"), stop_agents()))
