#!/usr/bin/env python3
"""What commit 70870e05 stored with OpenSSL 3.5: an ML-DSA key, and an import that is sealed to a hybrid key. TAP.

    post_quantum_keys.py           opens 0.2.0/post-quantum.tar.gz with the system's OpenSSL
    post_quantum_keys.py --both    and then with OpenSSL 3.5
    post_quantum_keys.py --write   wrote it, with the programs of that commit; never write it again
"""
import json
import os
import subprocess
import sys
import time

from harness import openssl35
from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "post-quantum.tar.gz")
SEED = bytes(range(32))


def outputs(c):
    """What follows from the stored files alone. A rotation of a replicated key is one such thing."""
    c.must("dev", "up")
    c.must("verify", "--key", "lattice", "--signature", "signature", "seed")
    c.write("again", c.must("sign", "--key", "lattice", "seed").stdout)
    c.must("verify", "--key", "lattice", "--signature", "again", "seed")
    c.must("key", "rotate", "--key", "lattice")
    c.must("import", "load", "sealed")
    return {name: c.must("key", "public", "--key", name).stdout.decode() for name in ("lattice", "sealed")}


def write(c):
    tar = ["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log"]
    c.env.update(openssl35.install(work)[1])
    c.must("dev", "up", "--vaults", "2")
    c.write("seed", SEED.hex().encode())
    c.must("key", "import", "--type", "ml_dsa_65", "--name", "lattice", "--replicas", "2", "--exportable", "seed")
    c.write("signature", c.must("sign", "--key", "lattice", "seed").stdout)
    c.must("key", "create", "--type", "ed25519", "--name", "other", "--replicas", "2")
    c.must("import", "prepare", "--type", "ed25519", "--name", "sealed", "--out", "offer")
    c.must("import", "seal", "--offer", "offer", "--out", "sealed", "seed")
    c.must("dev", "down")
    subprocess.run([*tar, "-cf", "all.tar", "home", "seed", "signature", "sealed"], cwd=c.directory, check=True)
    c.write("manifest.json", json.dumps({"written": int(time.time()), "outputs": outputs(c)}).encode())
    c.must("dev", "down")
    subprocess.run([*tar, "-rf", "all.tar", "manifest.json"], cwd=c.directory, check=True)
    with open(ARCHIVE, "wb") as out:
        subprocess.run(["gzip", "-nc", "all.tar"], cwd=c.directory, stdout=out, check=True)


def without_the_algorithms():
    for args in (("sign", "--key", "lattice", "seed"), ("key", "rotate", "--key", "lattice"),
                 ("drill", "--key", "lattice"), ("import", "load", "sealed")):
        done = f.run(*args)
        said = done.stdout + done.stderr
        ok(f"{' '.join(args)}: names what is missing", done.returncode and b"OpenSSL 3.5" in said, said)


def test():
    f.must("dev", "up")
    ok("the vaults start, and serve their other key", f.run("sign", "--key", "other", "seed").returncode == 0)
    ok("the ML-DSA key exports", f.must("key", "export", "--key", "lattice").stdout == SEED)
    capable = b'"post_quantum_keys":true' in f.must("vault", "status", "--json").stdout
    if not capable:
        without_the_algorithms()
    if not capable and sys.argv[1:] == ["--both"]:
        installed = openssl35.install(work)
        if not installed:
            return ok(f"with OpenSSL 3.5 # SKIP {openssl35.MISSING}", True)
        f.must("dev", "down")
        f.env.update(installed[1])
        capable = True
    for name, output in outputs(f).items() if capable else ():
        ok(f"{name}: the same as that commit made", output == f.manifest["outputs"][name], output)


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
