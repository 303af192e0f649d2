#!/usr/bin/python3
"""A backup with a deleted key is restored, wholly and as a single item. TAP.

    backup_deleted.py            opens 0.6.0/backup-deleted.tar.gz
    backup_deleted.py --write    wrote it; never write it again

The archive also has the OpenPGP keys of the two custodians.
"""
import json
import os
import sys
import time

from harness.e2e_scene import ok, play, work
from harness.gnupg import Holder, Home, keyring, stop_agents
from packing import Writer
from released import Folder, fixture

ARCHIVE = fixture("0.6.0", "backup-deleted")
NAMES = "Dee", "Eli"


def write(c):
    custodians = [Holder(name) for name in NAMES]
    for custodian in custodians:
        c.write(custodian.name + ".asc", custodian.gpg("--export-secret-keys", "--armor").stdout)
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", keyring(c.path("custodians.asc"), *custodians))
    c.must("dev", "up", "--vaults", "2")
    c.must("key", "split", "--name", "secret", "-k", "2", "-n", "2", stdin=b"the secret")
    c.must("key", "delete", "--key", "secret", "--yes")
    c.must("constellation", "backup", "backups")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    c.pack("gnupg-*")


def each_custodian(homes, *command):
    for home in homes:
        f.env["GNUPGHOME"] = home.home
        f.must(*command, "--yes")


def test():
    homes = [Home(name) for name in NAMES]
    for home in homes:
        home.gpg("--import", data=f.read(home.name + ".asc"))
    f.must("dev", "up", "--replace", "1", "--replace", "2")
    each_custodian(homes, "constellation", "recover", "--backup", "backups")
    f.must("constellation", "confirm")
    states = [vault["state"] for vault in f.json("key", "status", "--key", "secret")]
    ok("a whole restore leaves the secret deleted", states == ["deleted", "deleted"], states)
    f.must("team", "upgrade")
    f.must("key", "destroy", "--key", "secret", "--yes")
    f.must("key", "restore", "secret", "--from", "backups")
    each_custodian(homes, "restore", "--open", "restore.json")
    f.must("key", "restore", "secret", "--from", "backups")
    ok("the same backup brings it back", f.must("key", "recover", "--key", "secret").stdout == b"the secret")


if sys.argv[1:] == ["--write"]:
    with Writer(work, os.environ["PLEIAD"], ARCHIVE) as commands:
        try:
            write(commands)
        finally:
            stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: (f.run("dev", "down"), stop_agents()))
