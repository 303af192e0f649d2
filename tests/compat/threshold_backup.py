#!/usr/bin/python3
"""A backup of threshold keys that release bbe2c74c made is restored, and the keys then derive versions. TAP.

    threshold_backup.py            opens 0.2.0/threshold-backup.tar.gz
    threshold_backup.py --write    wrote it, with the programs of that commit; never write it again

Both keys are 2 of 3, and that release has rotated them once. The archive also has the OpenPGP keys of the custodians.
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
ARCHIVE = os.path.join(HERE, "0.2.0", "threshold-backup.tar.gz")
NAMES, KEYS, TEXT = ("Dee", "Eli"), ("ed25519", "aes256_gcm"), b"a message"


def use(c, version):
    c.write(f"{version}.blob", c.must("wrap", "--key", "aes256_gcm", stdin=TEXT).stdout)
    c.write(f"{version}.sig", c.must("sign", "--key", "ed25519", stdin=TEXT).stdout)


def rotate(c, version):
    for key in KEYS:
        c.must("key", "rotate", "--key", key)
    use(c, version)


def write(c):
    custodians = [Holder(name) for name in NAMES]
    for custodian in custodians:
        c.write(custodian.name + ".asc", custodian.gpg("--export-secret-keys", "--armor").stdout)
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", keyring(c.path("custodians.asc"), *custodians))
    c.must("dev", "up", "--vaults", "3")
    for key in KEYS:
        c.must("key", "create", "--type", key, "--name", key, "--threshold", "2")
    use(c, 1)
    rotate(c, 2)
    c.must("constellation", "backup", "backups")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def work_up_to(last):
    return all(f.run("unwrap", "--key", "aes256_gcm", f"{version}.blob").stdout == TEXT and
               not f.run("verify", "--key", "ed25519", "--signature", f"{version}.sig", stdin=TEXT).returncode
               for version in range(1, last + 1))


def derived(key):
    described = f.json("key", "describe", "--key", key)[0]
    return sorted(version["version"] for version in described["versions"] if "seed" in version)


def test():
    f.must("dev", "up")
    f.must("dev", "up", *[word for number in "123" for word in ("--replace", number)])
    for name in NAMES:
        custodian = Home(name)
        custodian.gpg("--import", data=f.read(name + ".asc"))
        f.env["GNUPGHOME"] = custodian.home
        f.must("constellation", "recover", "--backup", "backups", "--yes")
    f.must("constellation", "confirm")
    ok("the restored keys have both versions", work_up_to(2))
    f.must("team", "upgrade")
    f.must("repair", "--all")
    for version in 3, 4:
        rotate(f, version)
    ok("the rotation after the repair is fresh, and the next one is derived", all(derived(key) == [4] for key in KEYS))
    ok("every version works", work_up_to(4))


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        try:
            write(commands)
        finally:
            stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: (f.run("dev", "down"), stop_agents()))
