#!/usr/bin/python3
"""A roster with two custodians, of whom one has renewed their key, and a vault with their drills. TAP.

    custodians.py            opens 0.2.0/custodians.tar.gz, which also has their test keys for gpg
    custodians.py --write    wrote it, with the programs of commit 58247a4f; never write it again
"""
import json
import os
import subprocess
import sys
import time

from harness.gnupg import Holder, Home, keyring, stop_agents
from released import Commands, Folder
from harness.e2e_scene import ok, path, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "custodians.tar.gz")


def write(c):
    dee, eli = Holder("Dee"), Holder("Eli", kind="rsa")
    c.must("team", "init", "ann", "--no-passphrase", "--custodians", keyring(path("custodians.asc"), dee, eli))
    c.must("dev", "up", "--vaults", "1")
    c.env["GNUPGHOME"] = dee.home
    c.must("team", "custodians", "--renew")
    for custodian in dee, eli:
        c.env["GNUPGHOME"] = custodian.home
        c.must("constellation", "drill")
        c.write(custodian.name + ".gpg", custodian.gpg("--export-secret-keys").stdout)
    c.must("dev", "down")
    stop_agents()
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    rows = json.loads(f.run("constellation", "status", "--json").stdout)["custodians"]
    ok("the vault still has both drills",
       {(row["name"], row["renewed"], row["drill_vaults"]) for row in rows} == {("Dee", True, 1), ("Eli", False, 1)}
       and all(row["drill_age_s"] >= 600 for row in rows), rows)
    for name, words in ("Dee", b"your own signature"), ("Eli", b"An administrator generated"):
        home = Home(name)
        home.gpg("--import", f.path(name + ".gpg"))
        f.env["GNUPGHOME"] = home.home
        done = f.run("constellation", "drill")
        ok(f"the stored seed gives {name} the same keys", done.returncode == 0 and words in done.stderr, done.stderr)


def end():
    f.run("dev", "down")
    stop_agents()


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, end)
