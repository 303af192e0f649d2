#!/usr/bin/python3
"""A backup of the first format is restored, and a vault that had restored one still awaits its confirmation. TAP.

    backup.py            opens 0.2.0/backup.tar.gz
    backup.py --write    wrote it, with the programs of commit 58247a4f; never write it again

The backup has vaults 1 and 2. Vault 3 has restored the first, and has that in a snapshot. The archive also has the
OpenPGP keys of the two custodians.
"""
import json
import os
import subprocess
import sys
import time

from harness.gnupg import Holder, Home, keyring, stop_agents
from released import Commands, Folder
from harness.e2e_scene import ok, play, work
from write_fixture import snapshot

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "backup.tar.gz")
NAMES = "Dee", "Eli"


def restore(c, number, custodians):
    c.must("dev", "up", "--replace", str(number))
    for custodian in custodians:
        c.env["GNUPGHOME"] = custodian.home
        c.must("constellation", "recover", "--backup", "backups", "--yes")


def write(c):
    custodians = [Holder(name) for name in NAMES]
    for custodian in custodians:
        c.write(custodian.name + ".asc", custodian.gpg("--export-secret-keys", "--armor").stdout)
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", keyring(c.path("custodians.asc"), *custodians))
    c.must("dev", "up", "--vaults", "2")
    c.must("key", "split", "--name", "secret", "-k", "2", "-n", "2", stdin=b"the secret")
    c.must("key", "create", "--type", "aes256_gcm", "--name", "data", "--replicas", "2")
    c.write("blob", c.must("wrap", "--key", "data", stdin=b"version 1").stdout)
    c.must("key", "rotate", "--key", "data")
    c.must("constellation", "backup", "backups")
    restore(c, 1, custodians)
    snapshot(c, 3, next(v for v in c.json("dev", "status")["vaults"] if v["number"] == 3))
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "--exclude=./home/keys", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    done = f.run("constellation", "backup", "--verify", "backups")
    ok("the backup verifies", done.returncode == 0 and done.stdout.count(b"2 keys, 2 records") == 2, done)
    custodians = [Home(name) for name in NAMES]
    for custodian in custodians:
        custodian.gpg("--import", data=f.read(custodian.name + ".asc"))
    f.must("dev", "up")
    restore(f, 2, custodians)
    ok("its keys wait for the quorum", f.run("key", "recover", "--key", "secret").returncode != 0)
    f.must("constellation", "confirm")
    ok("both shares are restored", f.must("key", "recover", "--key", "secret").stdout == b"the secret")
    ok("and every version", f.must("unwrap", "--key", "data", stdin=f.read("blob")).stdout == b"version 1" and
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
