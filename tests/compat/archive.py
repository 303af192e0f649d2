#!/usr/bin/python3
"""An audit archive, its record, and a backup's KV secrets, as earlier commits stored them. TAP.

    archive.py RELEASE            opens RELEASE/archive.tar.gz
    archive.py RELEASE --write    wrote it, with the programs of its commit; never write it again

The secret was removed after the backup. The archive of 0.4.0 is from commit 97004085. That of 0.5.0 is from commit
4e99fc92, and has chained receipts.
"""
import json
import os
import pathlib
import subprocess
import sys
import time

from harness.e2e_scene import ok, play, work
from harness.gnupg import Holder, keyring, stop_agents
from released import Commands, Folder

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), sys.argv[1], "archive.tar.gz")


def write(c):
    custodians = keyring(c.path("custodians.asc"), Holder("Dee"), Holder("Eli"))
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", custodians)
    c.must("dev", "up", "--vaults", "2")
    c.must("team", "invite", "--out", "team.json")
    for name, role in ("keeper", "maintainer"), ("shop", "agent"):
        c.must("join", "team.json", "--dir", name, "--no-passphrase", "--role", role, "--out", name + ".reply")
        c.must("team", "add", name + ".reply")
    c.must("key", "create", "--type", "p256", "--name", "ca", "--replicas", "2")
    c.must("kv", "put", "secret/db", "--field", "v", "--dir", "shop", stdin=b"saved")
    time.sleep(12)
    c.must("maintain", "--once", "--dir", "keeper", "--backup", "backups", "--archive", "archive")
    c.must("kv", "delete", "secret/db", "--all", "--dir", "shop")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def alter_receipts():
    """In the first format, each line has an entry with its own receipt."""
    file = max(pathlib.Path(f.path("archive")).glob("*/*.jsonl"), key=lambda file: file.stat().st_size)
    lines = file.read_text().splitlines(keepends=True)
    entry = json.loads(lines[2])
    signature = entry["receipt"].split("\n\n")[2].split()[2]
    forged = signature[:20] + ("B" if signature[20] == "A" else "A") + signature[21:]
    for what, fields in (("another salt", {"salt": "A" * 43}), ("another caller", {"principals": "clients/eve"}),
                         ("no receipt", {"receipt": None}),
                         ("a forged signature", {"receipt": entry["receipt"].replace(signature, forged)})):
        altered = {name: value for name, value in {**entry, **fields}.items() if value is not None}
        file.write_text("".join([*lines[:2], json.dumps(altered) + "\n", *lines[3:]]))
        done = f.run("audit", "read", "--all", "--archive", "archive")
        ok(f"an entry with {what} is named", done.returncode != 0 and b"line 3" in done.stderr, done)
    file.write_text("".join(lines))


def test():
    done = f.run("audit", "read", "--key", "ca", "--archive", "archive")
    ok("the archive verifies without a vault", b"created" in done.stdout and b"AUDIT_TILE" not in done.stderr, done)
    if sys.argv[1] == "0.4.0":
        alter_receipts()
    f.must("dev", "up")
    f.must("team", "upgrade")
    f.must("team", "add", "keeper.reply")
    f.must("kv", "restore", "secret/db", "--from", "backups", "--dir", "shop")
    ok("the secret returns", f.must("kv", "get", "secret/db", "--field", "v", "--dir", "shop").stdout == b"saved")
    done = f.run("maintain", "--once", "--dir", "keeper", "--archive", "archive")
    ok("the maintainer continues the archive", done.returncode == 0, done)
    done = f.run("audit", "read", "--key", "ca", "--archive", "archive")
    ok("the old and the new entries verify together", done.returncode == 0 and b"[GAP]" not in done.stderr, done)


if sys.argv[2:] == ["--write"]:
    try:
        with Commands(work, os.environ["PLEIAD"]) as commands:
            write(commands)
    finally:
        stop_agents()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
