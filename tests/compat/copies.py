#!/usr/bin/env python3
"""What vaults of commit cf63db5 recorded about replicas and kept children is still in force. TAP.

    copies.py            opens 0.2.0/copies.tar.gz
    copies.py --write    wrote it, with the programs of that commit; never write it again

Keys named early-* are loaded from a snapshot, and those named late-* are replayed from the log.
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work
from write_fixture import snapshots

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "copies.tar.gz")
TRUST = ["--anchor", "anchor.json", "--dev-root", "home/authority/root.pem",
         "--collateral", "home/authority/collateral"]


def make_keys(c, when, vaults):
    for name in f"{when}-pair", f"{when}-replaced":
        c.must("key", "create", "--type", "ed25519", "--name", name, "--vault", vaults[0])
        c.must("key", "replicate", "--key", name, "--to", vaults[1], "--update-policy")
    c.must("key", "replicate", "--key", f"{when}-replaced", "--replace", vaults[1], "--to", vaults[2])
    descriptor = json.loads(c.read(f"home/keys/{when}-pair.key"))
    for role, entry in zip(("source", "target"), descriptor["vaults"]):
        c.write(f"{when}-{role}.key", json.dumps({**descriptor, "vaults": [entry]}).encode())
    c.must("key", "create", "--type", "bip32_seed", "--name", f"{when}-wallet")
    c.must("derive", "--key", f"{when}-wallet", "--path", "m/0h", "--name", f"{when}-child")


def write(c):
    c.must("dev", "up", "--vaults", "3")
    vaults = [v["vault_id"] for v in c.json("dev", "status")["vaults"]]
    make_keys(c, "early", vaults)
    for _ in range(16):  # enough entries for a snapshot
        c.must("key", "list")
    snapshots(c)
    make_keys(c, "late", vaults)
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "vaults": vaults}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    f.new_anchor()
    vaults = f.manifest["vaults"]
    for when in "early", "late":
        for role in "source", "target":
            done = f.run("key", "replicate", "--key", f"{when}-{role}.key", "--to", vaults[2], "--update-policy")
            ok(f"the {role} of {when}-pair counts the other replica", b"REPLICA_LIMIT" in done.stderr, done.stderr)
        log = f.must("audit", "read", "--key", f"{when}-replaced").stdout.decode()
        ok(f"the log of {when}-replaced has its declaration", f"gone at {vaults[1][:8]}" in log, log)
        f.write("attestation", f.must("key", "attest", "--key", f"{when}-wallet").stdout)
        report = f.json("key", "verify-attestation", *TRUST, "attestation")
        ok(f"{when}-wallet attests its kept child", report["children_kept"] == "yes", report)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
