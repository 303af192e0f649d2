#!/usr/bin/env python3
"""RSA and P-384 keys that commit d134e40 stored still work, and rotate to the version that it made. TAP.

    rsa_keys.py            opens 0.2.0/rsa.tar.gz
    rsa_keys.py --write    wrote it, with the programs of that commit; never write it again
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "rsa.tar.gz")
TYPES = "rsa2048", "p384"


def outputs(c):
    """What follows from the stored keys alone. A rotation of a replicated key is one such thing."""
    c.must("dev", "up")
    found = {"signature": c.must("sign", "--key", "rsa2048", stdin=b"a message").stdout.hex()}
    for kind in TYPES:
        c.must("key", "rotate", "--key", kind)
        found[kind] = c.must("key", "public", "--key", kind, "--format", "jwks").stdout.decode()
    return found


def write(c):
    tar = ["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log"]
    c.must("dev", "up", "--vaults", "2")
    for kind in TYPES:
        c.must("key", "create", "--type", kind, "--name", kind, "--replicas", "2")
    c.must("key", "rotate", "--key", "rsa2048")
    c.must("dev", "down")
    subprocess.run([*tar, "-cf", "rsa.tar", "home"], cwd=c.directory, check=True)
    c.write("manifest.json", json.dumps({"written": int(time.time()), "outputs": outputs(c)}).encode())
    c.must("dev", "down")
    subprocess.run([*tar, "-rf", "rsa.tar", "manifest.json"], cwd=c.directory, check=True)
    with open(ARCHIVE, "wb") as out:
        subprocess.run(["gzip", "-nc", "rsa.tar"], cwd=c.directory, stdout=out, check=True)


def test():
    for name, output in outputs(f).items():
        ok(f"{name}: the same as that commit made", output == f.manifest["outputs"][name], output)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
