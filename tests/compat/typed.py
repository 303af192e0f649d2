#!/usr/bin/env python3
"""Typed keys and handed-over keys that earlier programs stored still work. TAP.

    typed.py COMMIT            opens that commit's archive
    typed.py COMMIT --write    wrote it, with the programs of that commit; never write it again

The archive of c95443a has no replicated key.
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVES = {"c95443a": "0.1.0/typed-unreplicated.tar.gz", "5eb86461": "0.1.0/typed.tar.gz"}
ARCHIVE = os.path.join(HERE, ARCHIVES[sys.argv[1]])
MESSAGE = b"a message"
# Commands whose output is the same every time, with MESSAGE as their input.
REPEATABLE = [["sign", "--key", "ed25519"], ["mac", "--key", "hmac_sha256"],
              ["derive", "--key", "bip32_seed", "--path", "m/44'/0'"], ["key", "recover", "--key", "split"],
              ["key", "public", "--key", "p256"], ["key", "public", "--key", "secp256k1"],
              ["sign", "--key", "replicated"], ["key", "public", "--key", "replicated"]]


def hand_over(c, name, source, target):
    c.must("profile", "stage", "--key", name, "--vault", "--name", "next", c.path("home", "vaults.profile"))
    review = c.json("profile", "review", "--key", name, "next")[0]
    c.key = lambda name: ["--key", name]
    c.must("profile", "promote", "--key", name, "--yes", "--seen", review["becomes"], c.staged(name, "next"))
    c.must("key", "hand-over", "--key", name, "--from", source, "--to", target)


def write(c):
    c.must("dev", "up", "--vaults", "2")
    c.must("key", "split", "--name", "split", "-k", "2", "-n", "2", stdin=MESSAGE)
    c.must("dev", "up", "--add", "1")
    first, _, third = (v["vault_id"] for v in c.json("dev", "status")["vaults"])
    for kind in "ed25519", "p256", "secp256k1", "hmac_sha256", "bip32_seed", "aes256_gcm":
        c.must("key", "create", "--type", kind, "--name", kind, "--vault", first)
    c.must("key", "create", "--type", "ed25519", "--name", "replicated", "--replicas", "3")
    c.must("key", "rotate", "--key", "replicated")
    blobs = [c.must("wrap", "--key", "aes256_gcm", "--context", "c", stdin=MESSAGE).stdout.hex()]
    c.must("key", "rotate", "--key", "aes256_gcm")
    blobs.append(c.must("wrap", "--key", "aes256_gcm", "--context", "c", stdin=MESSAGE).stdout.hex())
    for name in "ed25519", "split":
        hand_over(c, name, first, third)
    outputs = [c.must(*command, stdin=MESSAGE).stdout.hex() for command in REPEATABLE]
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "blobs": blobs, "outputs": outputs}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "-czf", ARCHIVE, "home", "manifest.json"], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    for command, output in zip(REPEATABLE, f.manifest["outputs"]):
        done = f.run(*command, stdin=MESSAGE)
        ok(" ".join(command) + " prints the same", done.stdout.hex() == output, done.stderr)
    for version, blob in enumerate(f.manifest["blobs"], 1):
        done = f.run("unwrap", "--key", "aes256_gcm", "--context", "c", stdin=bytes.fromhex(blob))
        ok(f"a blob of version {version} opens", done.stdout == MESSAGE, done.stderr)
    for name in "p256", "secp256k1":
        f.write("signature", f.must("sign", "--key", name, stdin=MESSAGE).stdout)
        done = f.run("verify", "--key", name, "--signature", "signature", stdin=MESSAGE)
        ok(f"the {name} key signs", done.returncode == 0, done.stderr)


if sys.argv[2:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
