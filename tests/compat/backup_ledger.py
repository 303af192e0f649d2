#!/usr/bin/python3
"""The ledgers of a folder of backups, and the date of a needed one, as commit 04beab88 stored them. TAP.

    backup_ledger.py            opens 0.4.0/backup-ledger.tar.gz
    backup_ledger.py --write    wrote it, with the programs of that commit; never write it again

The older backup is the last one with the first version of a key.
"""
import glob
import json
import os
import subprocess
import sys
import time

from harness.e2e_scene import ok, play, work
from harness.gnupg import Holder, keyring, stop_agents
from released import Commands, Folder

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "0.4.0", "backup-ledger.tar.gz")
BACK_UP = "constellation", "backup", "backups", "--keep", "1"


def write(c):
    custodians = keyring(c.path("custodians.asc"), Holder("Dee"), Holder("Eli"))
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", custodians)
    c.must("dev", "up", "--vaults", "2")
    c.must("key", "create", "--type", "aes256_gcm", "--name", "data", "--replicas", "2")
    c.must(*BACK_UP)
    c.must("key", "rotate", "--key", "data")
    c.must("key", "rotate", "--key", "data", "--min-version", "2")
    c.must(*BACK_UP)
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    def kept():
        return sorted(glob.glob(f.path("backups", "2*")))

    needed, covered = kept()
    f.must("dev", "up")
    told = f.must(*BACK_UP).stderr
    ok("the ledgers show which of the two is still needed", kept()[:-1] == [needed] and covered not in kept(), kept())
    ok("its date is read, so nothing is reported again", b"stays until" not in told, told)


if sys.argv[1:] == ["--write"]:
    try:
        with Commands(work, os.environ["PLEIAD"]) as commands:
            write(commands)
    finally:
        stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
