#!/usr/bin/env python3
"""A roster with a default threshold, and a member that joined a key later, as commit e393324a stored them. TAP.

    threshold_team.py            opens 0.2.0/threshold-team.tar.gz
    threshold_team.py --write    wrote it, with the programs of that commit; never write it again
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "threshold-team.tar.gz")


def descriptor(c, name):
    return json.loads(c.read(f"home/keys/{name}.key"))


def write(c):
    """Both members that generated the key are replaced, one after the other."""
    c.must("team", "init", "ann", "--no-passphrase", "--threshold", "2")
    c.must("dev", "up", "--vaults", "3")
    c.must("key", "create", "--type", "ed25519", "--name", "moved", "-n", "2")
    for founder in descriptor(c, "moved")["vaults"]:
        c.must("key", "reshare", "--key", "moved", "--replace", founder["vault_id"])
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    f.must("key", "attest", "--key", "moved", "--out", "attestation")
    done = f.run("key", "verify-attestation", "--require-generated", "attestation")
    ok("members that joined later do not vouch for the origin", b"no present member took" in done.stderr, done.stderr)
    f.write("signature", f.must("sign", "--key", "moved", stdin=b"a message").stdout)
    done = f.run("verify", "--key", "moved", "--signature", "signature", stdin=b"a message")
    ok("but they sign", done.returncode == 0, done.stderr)
    f.must("team", "upgrade")
    f.must("key", "create", "--type", "ed25519", "--name", "new")
    ok("a new key has the roster's threshold", descriptor(f, "new").get("threshold") == 2)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
