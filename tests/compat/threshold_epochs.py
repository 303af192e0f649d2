#!/usr/bin/env python3
"""Memberships of format 2 and derived versions, as commit 288d343b stores them. TAP.

    threshold_epochs.py            opens 0.3.0/threshold-epochs.tar.gz
    threshold_epochs.py --write    wrote it; never write it again

Each key has a vacancy and a rule on vendors. The Ed25519 and AES keys also have a derived version.
"""
import json
import os
import signal
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.3.0", "threshold-epochs.tar.gz")
TEXT = b"a message"
AGREE = "agree", "--key", "x25519", "peer.pem"


def write(c):
    c.must("dev", "up", "--tee", "sgx,snp,sgx,snp")
    os.kill(c.json("dev", "status")["vaults"][3]["vault_pid"], signal.SIGTERM)
    for kind in "ed25519", "aes256_gcm", "x25519", "rsa2048":
        c.must("key", "create", "--type", kind, "--name", kind, "--threshold", "2", "--diversity", "vendor:2")
    for kind in "ed25519", "aes256_gcm":
        c.must("key", "rotate", "--key", kind)
    c.write("blob", c.must("wrap", "--key", "aes256_gcm", stdin=TEXT).stdout)
    c.write("peer.pem", c.must("key", "public", "--key", "x25519").stdout)
    c.write("secret", c.must(*AGREE).stdout)
    c.write("rsa.sig", c.must("sign", "--key", "rsa2048", stdin=TEXT).stdout)
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    ok("a blob of a derived version opens", f.must("unwrap", "--key", "aes256_gcm", "blob").stdout == TEXT)
    ok("derived shares fit the stored public key", f.json("sign", "--key", "ed25519", "blob")["version"] == 2)
    ok("X25519 gives the same secret", f.must(*AGREE).stdout == f.read("secret"))
    ok("RSA gives the same signature", f.must("sign", "--key", "rsa2048", stdin=TEXT).stdout == f.read("rsa.sig"))
    ok("the vacancies are known", b"3 of 4 shares" in f.run("status").stdout)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
