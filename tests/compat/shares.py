#!/usr/bin/python3
"""Split secrets in stored vaults and backups can be repaired without their reader. TAP.

    shares.py COMMIT            opens that commit's archive
    shares.py COMMIT --write    wrote it, with the programs of that commit; never write it again

Both secrets are 2 of 3, and only Cy may read them. Vault 2 has `early` in a snapshot. Those of bbe2c74c have no cards.
"""
import json
import os
import subprocess
import sys
import time

from harness.gnupg import Holder, Home, keyring, stop_agents
from released import Commands, Folder, secret
from harness.e2e_scene import ok, play, work
from write_fixture import snapshot

HERE = os.path.dirname(os.path.abspath(__file__))
COMMIT = sys.argv[1]
ARCHIVES = {"bbe2c74c": "0.2.0/shares.tar.gz", "b02bb76a": "0.3.0/shares.tar.gz"}
ARCHIVE = os.path.join(HERE, ARCHIVES[COMMIT])
CUSTODIANS, SECRETS = ("Dee", "Eli"), ("early", "late")


def invite(c):
    c.write("invitation.json", c.must("team", "invite").stdout)
    c.must("join", "invitation.json", "--dir", "cy", "--no-passphrase")


def write(c):
    custodians = [Holder(name) for name in CUSTODIANS]
    for custodian in custodians:
        c.write(custodian.name + ".asc", custodian.gpg("--export-secret-keys", "--armor").stdout)
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", keyring(c.path("custodians.asc"), *custodians))
    c.must("dev", "up", "--vaults", "3")
    invite(c)
    c.must("team", "add", "--role", "admin", "cy=cy/identity.pem.pub", "--quorum", "1")
    for name in SECRETS:
        c.must("key", "split", "--dir", "cy", "--name", name, "-k", "2", "-n", "3", stdin=secret(name))
        if name == "early":
            for _ in range(16):  # entries, so that a snapshot is due
                c.must("key", "describe", "--key", name)
            snapshot(c, 2, next(v for v in c.json("dev", "status")["vaults"] if v["number"] == 2))
    c.must("constellation", "backup", "backups")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def replace_oldest(count):
    numbers = sorted(vault["number"] for vault in f.json("dev", "status")["vaults"])[:count]
    f.must("dev", "up", *[word for number in numbers for word in ("--replace", str(number))])


def prepare(what):
    status = f.run("status").stdout
    ok(what + " have cards unless they are the release's",
       (b"early, late: the vaults are not yet prepared" in status) == (COMMIT == "bbe2c74c"), status)
    f.must("repair", "--all")


def rebuild(what):
    replace_oldest(1)
    done = f.run("repair", "--all", "--json")
    ok("Ann has the vaults rebuild " + what, done.returncode == 0 and done.stdout.count(b'"rebuild"') == 2, done)


def test():
    f.must("dev", "up")
    if COMMIT == "bbe2c74c":
        f.must("team", "upgrade")
    prepare("the stored shares")
    rebuild("a stored share")
    replace_oldest(3)
    for name in CUSTODIANS:
        custodian = Home(name)
        custodian.gpg("--import", data=f.read(name + ".asc"))
        f.env["GNUPGHOME"] = custodian.home
        f.must("constellation", "recover", "--backup", "backups", "--yes")
    f.must("constellation", "confirm")
    prepare("the restored shares")
    for ordinal in "first", "second":
        rebuild(f"the {ordinal} restored share")
    invite(f)
    for name in SECRETS:
        ok(f"Cy reads {name}, and Ann does not", f.run("key", "recover", "--key", name).returncode == 1 and
           f.must("key", "recover", "--dir", "cy", "--key", name).stdout == secret(name))


if sys.argv[2:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        try:
            write(commands)
        finally:
            stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: (f.run("dev", "down"), stop_agents()))
