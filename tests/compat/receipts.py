#!/usr/bin/python3
"""Vaults still know which copies their last backup has, and which are older than a vault's removal. TAP.

    receipts.py            opens 0.3.0/receipts.tar.gz
    receipts.py --write    wrote it, with the programs of commit 9345131e; never write it again

Vault 1 has that knowledge in a snapshot, and vaults 2 and 3 in their logs.
"""
import base64
import hashlib
import json
import os
import subprocess
import sys
import time

from harness.gnupg import Holder, keyring, stop_agents
from released import Commands, Folder
from harness.e2e_scene import ok, play, work
from write_fixture import snapshot

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.3.0", "receipts.tar.gz")
NAMES = {"frozen", "rotated", "joint", "late"}


def write(c):
    custodians = keyring(c.path("custodians.asc"), Holder("Dee"), Holder("Eli"))
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", custodians)
    c.must("dev", "up", "--vaults", "4")
    create = "key", "create", "--type", "ed25519", "--name"
    c.must(*create, "frozen", "--replicas", "4")
    c.must("dev", "up", "--drop", "4")
    c.must(*create, "rotated", "--replicas", "3")
    c.must(*create, "joint", "--threshold", "2")
    c.must("constellation", "backup", "backups")
    c.run("key", "freeze", "--key", "frozen")  # the dropped vault cannot confirm it
    c.must("key", "rotate", "--key", "rotated")
    c.must(*create, "late", "--replicas", "3")
    snapshot(c, 1, c.json("dev", "status")["vaults"][0])
    c.must("dev", "down")
    subprocess.run(["openssl", "req", "-x509", "-key", "home/identity.pem", "-subj", "/CN=ann", "-days", "1",
                    "-out", "ann.crt"], cwd=c.directory, check=True)
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "--exclude=./backups", "--exclude=tree.*", "-czf", ARCHIVE, "."],
                   cwd=c.directory, check=True)


def digest(vault, name):
    handle = json.loads(f.read(f"home/keys/{name}.key"))["vaults"][0]["handle"]
    raw = hashlib.sha256(bytes.fromhex(vault["vault_id"]) + base64.urlsafe_b64decode(handle + "==")).digest()
    return base64.urlsafe_b64encode(raw).decode().rstrip("=")


def keys_with(flag, vault):
    address = f"https://{f.address}:{vault['endpoint'].rsplit(':', 1)[1]}/v1/holdings"
    page = json.loads(subprocess.check_output(["curl", "--silent", "--insecure", "--http2", "--noproxy", "*", "--key",
                                               "home/identity.pem", "--cert", "ann.crt", address], cwd=f.directory))
    flags = {copy["digest"]: copy[flag] for copy in page["copies"]}
    return {name for name in NAMES if flags[digest(vault, name)]}


def expect(what, flag, names):
    found = [keys_with(flag, vault) for vault in f.json("dev", "status")["vaults"]]
    ok(what, found == [names] * 3, found)


def test():
    f.must("dev", "up")
    expect("keys with no new material since the backup are backed up", "backed_up", {"frozen", "joint"})
    expect("one key is older than the removal", "vault_left", {"frozen"})
    f.must("constellation", "backup", "backups")
    expect("a new backup has every key", "backed_up", NAMES)
    f.must("team", "upgrade")
    f.must("key", "rotate", "--key", "joint", "--fresh")
    expect("but not a share from a later ceremony", "backed_up", NAMES - {"joint"})


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        try:
            write(commands)
        finally:
            stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
