#!/usr/bin/env python3
"""Threshold keys that commit 72eab004 stored still sign, unwrap, rotate and reshare. TAP.

    threshold_keys.py            opens 0.2.0/threshold.tar.gz
    threshold_keys.py --write    wrote it, with the programs of that commit; never write it again

Keys named early-* are loaded from a snapshot, and those named late-* are replayed from the log. Each was generated for
three of the four vaults, rotated, and reshared to the fourth in place of one of them.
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
ARCHIVE = os.path.join(HERE, "0.2.0", "threshold.tar.gz")
TEXT = b"a message"


def public_keys(c, name):
    return c.must("key", "public", "--key", name, "--format", "jwks").stdout


def make_keys(c, when):
    for kind, use in ("ed25519", ["sign"]), ("aes256_gcm", ["wrap", "--context", when]):
        name = f"{when}-{use[0]}"
        c.must("key", "create", "--type", kind, "--name", name, "--threshold", "2", "-n", "3")
        c.write(f"{name}.1", c.must(*use, "--key", name, stdin=TEXT).stdout)
        c.must("key", "rotate", "--key", name)
        first = json.loads(c.read(f"home/keys/{name}.key"))["vaults"][0]["vault_id"]
        c.must("key", "reshare", "--key", name, "--replace", first)
        c.write(f"{name}.2", c.must(*use, "--key", name, stdin=TEXT).stdout)
    c.write(f"{when}.jwks", public_keys(c, f"{when}-sign"))


def write(c):
    c.must("dev", "up")
    make_keys(c, "early")
    snapshots(c)
    make_keys(c, "late")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=tree.*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def verifies(name, signature):
    return f.run("verify", "--key", name, "--signature", signature, stdin=TEXT).returncode == 0


def check_keys(when, state):
    signing, wrapping = f"{when}-sign", f"{when}-wrap"
    ok(f"{signing} {state} has its public keys", public_keys(f, signing) == f.read(f"{when}.jwks"))
    f.write("signature", f.must("sign", "--key", signing, stdin=TEXT).stdout)
    ok(f"{signing} {state} signs, and verifies both versions",
       all(verifies(signing, name) for name in ("signature", f"{signing}.1", f"{signing}.2")))
    ok(f"{wrapping} {state} opens the blobs of both versions",
       all(f.must("unwrap", "--key", wrapping, "--context", when, f"{wrapping}.{v}").stdout == TEXT for v in (1, 2)))


def test():
    f.must("dev", "up")
    for when in "early", "late":
        check_keys(when, "as stored")
    log = f.must("audit", "read", "--key", "late-sign").stdout
    ok("the log's ceremony entries can be read", b"ceremony" in log.lower(), log)
    refused = f.run("key", "reshare", "--key", "early-sign")
    ok("a reshare needs the policy to accept the vaults' new build", b"TRANSFER_PROFILE" in refused.stderr,
       refused.stderr)
    f.must("profile", "stage", "--key", "early-sign", "--vault", "--name", "new", "home/vaults.profile")
    f.must("profile", "review", "--key", "early-sign", "--out", "review.json", "new")
    f.must("profile", "promote", "--key", "early-sign", "--reviewed", "review.json", "new")
    ok("a reshare continues the generations", f.json("key", "reshare", "--key", "early-sign")["generation"] == 4)
    f.must("key", "rotate", "--key", "early-wrap")
    check_keys("early", "after a new ceremony")
    for name in "early-sign", "early-sign", "early-wrap":
        f.must("key", "rotate", "--key", name)
    ok("after one fresh rotation, both keys derive their versions",
       all(["seed" in v for v in f.json("key", "describe", "--key", name)[0]["versions"]] == [True, False, False, False]
           for name in ("early-sign", "early-wrap")))


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
