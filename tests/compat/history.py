#!/usr/bin/env python3
"""Stored logs open with their whole audit history, before and after the vault packs them. TAP.

    history.py                      opens each of ARCHIVES
    history.py --write ARCHIVE      wrote that of 5eb86461, with the programs of that release
    history.py --age OLD ARCHIVE    wrote the other from it: packs, PLROOT02 and three log secrets
"""
import contextlib
import glob
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, until, work
from write_fixture import snapshots

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVES = {"5eb86461": "0.1.0/history.tar.gz", "b66d760": "0.2.0/history.tar.gz"}
DAY = 86400
MESSAGE = b"a message"
PLEIAD = os.environ["PLEIAD"]
stack = contextlib.ExitStack()


def history(c):
    """What was logged. Receipts are left out, because they lead to the newest checkpoint."""
    entries = c.json("audit", "read", "--key", "mac")[0]["entries"]
    return [{k: v for k, v in e.items() if k not in ("receipt", "proved")} for e in entries]


def segments(c):
    return glob.glob(c.path("home", "vault-*", "log." + "?" * 16))


def is_packed(c):
    return len(segments(c)) == len(glob.glob(c.path("home", "vault-*", "root.sealed")))


def use(c, times):
    return [c.must("mac", "--key", "mac", stdin=MESSAGE).stdout.hex() for _ in range(times)][-1]


def save(c, archive, mac, written):
    entries = history(c)
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": written, "mac": mac, "history": entries}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "-czf", os.path.abspath(archive), "home", "manifest.json"], cwd=c.directory, check=True)


def write(c, archive):
    """Four segments. The snapshot follows the second, so that a later start skips the first."""
    c.must("dev", "up", "--vaults", "1")
    c.must("key", "create", "--type", "hmac_sha256", "--name", "mac")
    use(c, 16)
    c.must("dev", "down")
    c.must("dev", "up")
    use(c, 4)
    snapshots(c)
    save(c, archive, use(c, 4), int(time.time()))


def age(f, archive):
    for days in 100, 200:
        f.set_age(days * DAY)
        f.must("dev", "up")
        mac = use(f, 2)
        assert until(lambda: is_packed(f))
        f.must("dev", "down")
    f.must("dev", "up")
    assert until(lambda: is_packed(f)) and f.read("home/vault-1/root.sealed").startswith(b"PLROOT02")
    save(f, archive, mac, f.manifest["written"] + 200 * DAY)


def check(name, f):
    stored = f.manifest["history"]
    ok(f"{name}: the key gives the same MAC", use(f, 1) == f.manifest["mac"])
    ok(f"{name}: its {len(stored)} entries are the same", len(stored) > 24 and history(f)[:len(stored)] == stored)


def test():
    folders = {}
    for commit, name in ARCHIVES.items():
        archive = os.path.join(HERE, name)
        f = folders[commit] = stack.enter_context(Folder(os.path.join(work, commit), PLEIAD, archive))
        f.must("dev", "up")
        check(commit, f)
    for commit, f in folders.items():
        ok(f"{commit}: its segments are packed", until(lambda: is_packed(f)), segments(f))
        f.must("dev", "down")
        f.must("dev", "up")
        check(commit + ", packed", f)
        done = f.run("audit", "verify", "--key", "mac")
        ok(f"{commit}: the log and the receipts verify", done.returncode == 0, done.stdout, done.stderr)


if sys.argv[1:2] == ["--write"]:
    with Commands(work, PLEIAD) as commands:
        write(commands, sys.argv[2])
elif sys.argv[1:2] == ["--age"]:
    with Folder(work, PLEIAD, sys.argv[2]) as folder:
        age(folder, sys.argv[3])
else:
    play(test, stack.close)
