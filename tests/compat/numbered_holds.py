#!/usr/bin/python3
"""Numbered holds in vaults and in a backup, and approvals that name restrictions. TAP.

    numbered_holds.py            opens 0.6.0/numbered-holds.tar.gz
    numbered_holds.py --write    wrote it; never write it again

Everything exists twice: `early` is in the snapshot that a new administrator causes, and `late` in the entries after it.
Each secret was frozen after the only backup that has it, and then destroyed. The archive also has the OpenPGP keys of
the two custodians.
"""
import glob
import json
import os
import sys
import time

from harness.e2e_scene import ok, play, work
from harness.gnupg import Holder, Home, keyring, stop_agents
from packing import Writer
from released import Folder, fixture

ARCHIVE = fixture("0.6.0", "numbered-holds")
NAMES = "Dee", "Eli"
TIMES = "early", "late"
QUORUM = "--sign-with", "ben.pem"


def approval(c, folder, *command):
    c.must(*command, "--out", folder)
    c.must("approval", "sign", folder, "--yes", "--identity", "ben.pem")
    return "--approval", folder


def restrict(c, when):
    c.must("key", "freeze", "--key", when + "-secret")
    for verb in "delete", "destroy":
        command = "key", verb, "--key", when + "-secret", "--yes"
        c.must(*command, *approval(c, f"{when}-{verb}", *command))
    for request in "void", "valid":
        c.must("key", "freeze", "--key", when)
        approval(c, f"{when}-{request}", "key", "unfreeze", "--key", when)


def write(c):
    custodians = [Holder(name) for name in NAMES]
    for custodian in custodians:
        c.write(custodian.name + ".asc", custodian.gpg("--export-secret-keys", "--armor").stdout)
    for name in "ben", "cy":
        c.must("identity", "new", "--no-passphrase", "--out", name + ".pem")
    c.must("team", "init", "--no-passphrase", "ann", "--admin", "ben=ben.pem.pub",
           "--custodians", keyring(c.path("custodians.asc"), *custodians))
    c.must("dev", "up", "--vaults", "2", *QUORUM)
    for when in TIMES:
        c.must("key", "create", "--type", "ed25519", "--name", when)
        c.must("key", "split", "--name", when + "-secret", "-k", "2", "-n", "2", stdin=b"the secret")
        c.must("key", "reshare", "--key", when + "-secret")
    c.must("constellation", "backup", "backups")
    restrict(c, "early")
    c.must("team", "add", "--role", "admin", "cy=cy.pem.pub", *QUORUM)
    restrict(c, "late")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    c.pack("gnupg-*")


def restore(homes, name):
    command = "key", "restore", name, "--from", "backups", "--yes", *QUORUM
    f.run(*command)
    for home in homes:
        f.env["GNUPGHOME"] = home.home
        f.must("restore", "--open", "restore.json", "--yes")
    done = f.run(*command)
    return done.stdout + done.stderr


def test():
    homes = [Home(name) for name in NAMES]
    for home in homes:
        home.gpg("--import", data=f.read(home.name + ".asc"))
    f.must("dev", "up", *QUORUM)
    for when in TIMES:
        void, valid = (f.run("key", "unfreeze", "--key", when, "--approval", f"{when}-{each}")
                       for each in ("void", "valid"))
        ok(f"{when}: the approval from before the second freeze is void",
           void.returncode and b"after the request" in void.stdout, void.stdout)
        ok("and the later one works", valid.returncode == 0, valid.stderr)
    for when in TIMES:
        text = restore(homes, when + "-secret")
        ok(f"{when}: the secret returns frozen", b"it was frozen after the backup" in text, text)
    stored = [f.read(name) for name in glob.glob(f.path("backups/*/holds/numbered"))]
    ok("the folder has taken the backup's holds", stored and len(f.read("home/holds/numbered")) >= len(stored[0]))


if sys.argv[1:] == ["--write"]:
    with Writer(work, os.environ["PLEIAD"], ARCHIVE) as commands:
        try:
            write(commands)
        finally:
            stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: (f.run("dev", "down"), stop_agents()))
