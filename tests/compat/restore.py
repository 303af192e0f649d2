#!/usr/bin/python3
"""`pleiad restore` restores a backup that an earlier commit took, from an empty laptop and into today's vaults. TAP.

    restore.py COMMIT             opens that commit's archive
    restore.py 52b3173b --write   wrote that archive, with the programs of that commit; never write it again

That one is the first backup with the instance id. It also has waiting.json, a restore file whose vaults are gone.
"""
import json
import os
import re
import shutil
import subprocess
import sys
import time

from harness.e2e_scene import ok, play, work
from harness.gnupg import Holder, Home, keyring, stop_agents
from released import Commands, Folder, secret

COMMIT, NAMES = sys.argv[1], ("Dee", "Eli")
# The archive, its vaults, a second administrator's key, and a key with a blob and its plaintext.
NAME, VAULTS, BEN, KEY, BLOB, TEXT = {
    "bbe2c74c": ("threshold-backup", "123", None, "aes256_gcm", "2.blob", b"a message"),
    "b91f6dae": ("reference", "1234", "home/ben/identity.pem", "joint-cipher", "joint-cipher.blob",
                 secret("joint-cipher")),
    "52b3173b": ("restore", "12", "ben.pem", "data", "blob", b"a message"),
}[COMMIT]
FOLDERS = {"bbe2c74c": "0.2.0", "b91f6dae": "0.3.0", "52b3173b": "0.4.0"}
ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), FOLDERS[COMMIT], NAME + ".tar.gz")
QUORUM = ("--sign-with", BEN) if BEN else ()


def laptop(c, name):
    return "--dir", name, "--team", json.loads(c.read("home/team.json"))["team"], "--yes"


def write(c):
    custodians = [Holder(name) for name in NAMES]
    for custodian in custodians:
        c.write(custodian.name + ".asc", custodian.gpg("--export-secret-keys", "--armor").stdout)
    c.must("identity", "new", "--no-passphrase", "--out", BEN)
    c.must("team", "init", "--no-passphrase", "ann", f"--admin=ben={BEN}.pub", "--quorum=2",
           "--custodians", keyring(c.path("custodians.asc"), *custodians))
    c.must("dev", "up", "--vaults", "2", *QUORUM)
    c.must("key", "create", "--type", "aes256_gcm", "--name", KEY, "--replicas", "2")
    c.write(BLOB, c.must("wrap", "--key", KEY, stdin=TEXT).stdout)
    c.must("constellation", "backup", "backups")
    c.must("dev", "down")
    subprocess.run(["cp", "-a", "home", "before"], cwd=c.directory, check=True)
    c.must("dev", "lose", *VAULTS)
    c.must("restore", "backups", "--yes", "--out", "waiting.json")
    c.must("dev", "down")
    shutil.rmtree(c.path("home"))
    os.rename(c.path("before"), c.path("home"))
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "--exclude=./home/vault-?", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def gnupg_of(number):
    if NAME == "reference":
        return f.path(f"home/custodian{number + 1}/gnupg")
    custodian = Home(NAMES[number])
    custodian.gpg("--import", data=f.read(NAMES[number] + ".asc"))
    return custodian.home


def test():
    if NAME == "restore":
        f.must("join", "waiting.json", "--dir", "bens", "--identity", BEN)
        done = f.run("approve", "waiting.json", "--dir", "bens")
        ok("the restore file makes a folder, and shows its request", b"made by ann" in done.stderr, done)
    f.must("dev", "lose", *VAULTS)
    lead = "restore", "backups", *laptop(f, "laptop"), "--identity", "home/identity.pem", *QUORUM
    build = re.search(rb"it runs (\w{64})", f.run(*lead, "--measurement", "0" * 64).stderr)[1].decode()
    ok("the new vaults wait for the custodians", f.json(*lead, "--measurement", build) == {"next": "open"})
    for number in range(2):
        f.env["GNUPGHOME"] = gnupg_of(number)
        f.must("restore", "--open", "restore.json", *laptop(f, f"custodian{number}"))
    if NAME != "restore":
        done = f.run(*lead)
        ok("an older backup needs an invitation", done.returncode == 1 and b"invitation" in done.stderr, done)
        lead += "--from", "home/invitation.json" if NAME == "reference" else "home"
    ok("the restore ends", f.json(*lead) == {"next": "done"})
    ok("the key is back", f.must("unwrap", "--dir", "laptop", "--key", KEY, BLOB).stdout == TEXT)
    ok("and repaired", f.must("wrap", "--dir", "laptop", "--key", KEY, stdin=TEXT).stdout)


if sys.argv[2:] == ["--write"]:
    try:
        with Commands(work, os.environ["PLEIAD"]) as commands:
            write(commands)
    finally:
        stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: (f.run("dev", "down"), stop_agents()))
