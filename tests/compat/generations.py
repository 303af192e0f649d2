#!/usr/bin/python3
"""Vault directories with generations, in the formats of commit 0b5f6c35, still open. TAP.

    generations.py            opens that fixture
    generations.py --write    wrote it; never write it again

Each has a PLROOT04, authenticated parts, and entries 43 and 44. The fourth vault has missed the last change.
"""
import json
import os
import signal
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import events, ok, play, until, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.3.0", "generations.tar.gz")
BEN = "--sign-with", "home/ben/identity.pem"


def all_serve():
    return until(lambda: f.run("constellation", "status").returncode == 0)


def write():
    f.must("dev", "up", "--team")
    f.must("key", "create", "--type", "ed25519", "--name", "signer", "--replicas", "4")
    f.write("signature", f.must("sign", "--key", "signer", stdin=b"text").stdout)
    f.must("team", "remove", "cy", *BEN)
    f.must("key", "split", "--name", "secret", "-k", "2", "-n", "4", stdin=b"the secret")
    os.kill(f.json("dev", "status")["vaults"][3]["vault_pid"], signal.SIGKILL)
    f.must("team", "add", "--role", "admin", "cy=home/cy/identity.pem.pub", *BEN)
    f.must("dev", "down")
    f.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    left_out = ["*.log", "*.kept-*", "*.sock", "custodian[123]", "agent[12]"]
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
                    *["--exclude=" + pattern for pattern in left_out], "-czf", ARCHIVE, "."], cwd=work, check=True)
    ok("written", all(f.read(f"home/vault-{n}/root.sealed").startswith(b"PLROOT04") for n in range(1, 5)))


def test():
    f.must("dev", "up")
    ok("the vaults serve", all_serve())
    begun = [len(events(f.read(f"home/log/vault-{n}.log").decode(), "generation")) for n in range(1, 5)]
    ok("three continue their generations, and the fourth begins its next", begun == [0, 0, 0, 1], begun)
    f.must("team", "upgrade", *BEN)
    f.must("team", "remove", "cy", *BEN)
    ok("they follow another change, and have the keys of both earlier generations",
       all_serve() and f.must("sign", "--key", "signer", stdin=b"text").stdout == f.read("signature")
       and f.must("key", "recover", "--key", "secret").stdout == b"the secret")
    ok("their logs are readable across the generations", b"create" in f.must("audit", "read", "--key", "signer").stdout)


writes = sys.argv[1:] == ["--write"]
f = Commands(work, os.environ["PLEIAD"]) if writes else Folder(work, os.environ["PLEIAD"], ARCHIVE)
play(write if writes else test, lambda: f.run("dev", "down"))
