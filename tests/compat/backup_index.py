#!/usr/bin/python3
"""A backup's index is read, and a key that the backup has twice is restored. TAP.

    backup_index.py            opens 0.3.0/backup-index.tar.gz
    backup_index.py --write    wrote it, with TAKE_BACKUP set; never write it again

The key was rotated while the backup was taken. The archive also has the OpenPGP keys of the two custodians.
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
ARCHIVE = os.path.join(HERE, "0.3.0", "backup-index.tar.gz")
NAMES = "Dee", "Eli"


def write(c):
    custodians = [Holder(name) for name in NAMES]
    for custodian in custodians:
        c.write(custodian.name + ".asc", custodian.gpg("--export-secret-keys", "--armor").stdout)
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", keyring(c.path("custodians.asc"), *custodians))
    c.must("dev", "up", "--vaults", "2")
    c.must("key", "create", "--type", "aes256_gcm", "--name", "data", "--replicas", "2")
    with subprocess.Popen([os.environ["TAKE_BACKUP"], c.path("home"), c.path("backups"), "1", "0", "0"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as taking:
        for step in taking.stdout:
            if step == "changes\n":
                c.must("key", "rotate", "--key", "data")
            if "\t" not in step:
                print(file=taking.stdin, flush=True)
    c.write("blob", c.must("wrap", "--key", "data", stdin=b"version 2").stdout)
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "--exclude=./home/keys", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    os.rename(f.path("home", "identity.pem"), f.path("identity.pem"))
    shown = f.must("constellation", "backup", "--verify", "--verbose", "backups").stdout
    ok("the index is read without a vault or the member's key", b"  data  version 2\n" in shown, shown)
    os.rename(f.path("identity.pem"), f.path("home", "identity.pem"))
    f.must("dev", "up", "--replace", "1", "--replace", "2")
    for name in NAMES:
        custodian = Home(name)
        custodian.gpg("--import", data=f.read(name + ".asc"))
        f.env["GNUPGHOME"] = custodian.home
        f.must("constellation", "recover", "--backup", "backups", "--yes")
    f.must("constellation", "confirm")
    ok("the later copy is restored", f.must("unwrap", "--key", "data", stdin=f.read("blob")).stdout == b"version 2" and
       {v["version"] for v in f.json("drill", "--key", "data")["vaults"]} == {2})


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        try:
            write(commands)
        finally:
            stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: (f.run("dev", "down"), stop_agents()))
