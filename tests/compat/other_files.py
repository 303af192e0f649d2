#!/usr/bin/python3
"""The remaining kinds of file that release 5eb86461 stored still work. TAP.

    other_files.py            opens 0.1.0/other.tar.gz
    other_files.py --write    wrote it, with the programs of that release and the KILL_LIBS of commit 56b98f55;
                              never write it again

It has a key attestation, an import offer, a sealed import, interrupted splits and reshares, a witness's store, and a
locksmith's bundle with its holders' test keys.
"""
import base64
import contextlib
import glob
import hashlib
import json
import os
import subprocess
import sys
import time

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from harness.gnupg import Holder, Home, keyring, stop_agents
from released import Commands, Folder, secret
from harness.e2e_scene import event, ok, path, play, until, work
from harness.witness_client import Witnessd, request

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.1.0", "other.tar.gz")
SEED, ORIGIN, HOLDERS = bytes(range(32)), "log.example", ("Dee", "Eli")
KEY = Ed25519PrivateKey.from_private_bytes(SEED)
PUBLIC = KEY.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
KEY_ID = hashlib.sha256(ORIGIN.encode() + b"\n\1" + PUBLIC).digest()[:4]
stack = contextlib.ExitStack()


def b64(raw):
    return base64.b64encode(raw).decode()


def add_first_checkpoint(witness):
    text = f"{ORIGIN}\n1\n{b64(bytes(32))}\n"
    body = f"old 0\n\n{text}\n— {ORIGIN} {b64(KEY_ID + KEY.sign(text.encode()))}\n"
    return request(witness.connect(), "POST", "/add-checkpoint", body.encode())


def beside(name):
    """The files beside a key's descriptor, by their suffixes."""
    descriptor = path("home", "keys", name + ".key")
    return sorted({p[len(descriptor):].partition("-")[0] for p in glob.glob(descriptor + ".*")} - {".wanted"})


def split(name):
    return ["key", "split", "--name", name, "-k", "2", "-n", "2"]


def write_unfinished(c):
    """Each command is killed before a change to a file. Their numbers are those of the release."""
    def interrupt(point, name, *command):
        env = {**c.env, "LD_PRELOAD": os.environ["KILL_LIBS"], "KILL_AT": str(point)}
        subprocess.run([c.pleiad, *command], cwd=c.directory, env=env, input=secret(name), timeout=120)

    for name, point, left in ("split-early", 8, [".journal"]), ("split-late", 14, [".journal", ".new"]):
        interrupt(point, name, *split(name))
        assert beside(name) == left
    for name, point, left in ("reshare-early", 16, [".next"]), ("reshare-late", 24, [".next", ".retired"]):
        c.must(*split(name), stdin=secret(name))
        interrupt(point, name, "key", "reshare", "--key", name)
        assert beside(name) == left


def write(c):
    c.must("dev", "up", "--vaults", "2")
    c.write("seed", SEED.hex().encode())
    c.must("key", "create", "--type", "ed25519", "--name", "attested")
    c.must("key", "attest", "--key", "attested", "--out", "attestation")
    c.write("attested.pem", c.must("key", "public", "--key", "attested").stdout)
    for name in "offered", "sealed":
        c.must("import", "prepare", "--type", "ed25519", "--name", name, "--out", name + ".offer")
    c.must("import", "seal", "--offer", "sealed.offer", "--out", "sealed.import", "seed")
    write_unfinished(c)
    c.must("dev", "down")

    holders = [Holder(name) for name in HOLDERS]
    c.must("secret", "new", keyring(path("holders.asc"), *holders), "--threshold", "2")
    c.must("secret", "add", "password", stdin=secret("password"))
    for holder in holders:
        c.write(holder.name + ".gpg", holder.gpg("--export-secret-keys").stdout)
    stop_agents()

    c.write("logs", f"{ORIGIN}+{KEY_ID.hex()}+{b64(bytes([1]) + PUBLIC)}\n".encode())
    witness = Witnessd("witness")
    assert add_first_checkpoint(witness)[0] == 200
    Witnessd.end_all()
    c.write("manifest.json", json.dumps({"written": int(time.time()), "witness": witness.key}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=gnupg-*", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def attestation_and_imports():
    """The offline steps come first, while the folder still names the build that made these files."""
    done = f.run("key", "verify-attestation", "--require-generated", "--public-key", "attested.pem", "attestation")
    ok("the key attestation verifies", done.returncode == 0, done.stderr)
    f.must("import", "seal", "--offer", "offered.offer", "--out", "offered.import", "seed")
    f.must("dev", "up")
    for name in "offered", "sealed":
        done = f.run("import", "load", name + ".import")
        signature = f.run("sign", "--key", name, stdin=b"a message").stdout
        ok(f"the {name} key is imported", signature == KEY.sign(b"a message"), done.stderr)


def unfinished():
    for name in "split-early", "split-late":  # neither has an active share
        done = f.run(*split(name), stdin=secret(name))
        ok(f"{name} is begun again", b"was discarded" in done.stderr and not beside(name), done.stderr)
    for name in "reshare-early", "reshare-late":
        successor = f.read(f"home/keys/{name}.key.next")
        done = f.run("key", "reshare", "--key", name)
        ok(f"{name} is finished with its new shares", done.returncode == 0 and not beside(name) and
           f.read(f"home/keys/{name}.key") == successor, done.stderr, beside(name))
    for name in "split-early", "split-late", "reshare-early", "reshare-late":
        done = f.run("key", "recover", "--key", name)
        ok(f"{name} is recovered", done.stdout == secret(name), done.stderr)


def locksmith():
    enclave = "--tee", "nitro", "--as", "app", "--", os.environ["LOCKSMITHD"]
    f.write("app.profile", f.must("sim", "measure", *enclave).stdout)
    with open(path("enclave.log"), "w") as log:
        daemon = stack.enter_context(subprocess.Popen(
            [f.pleiad, "sim", "run", *enclave, "--bundle", ".caution/secrets/bundle.json", "--listen", "127.0.0.1:0",
             "--socket", "keys.sock"], cwd=work, env=f.env, stderr=log))
    stack.callback(daemon.terminate)
    address = until(lambda: event(f.read("enclave.log").decode(), "ready"))["listen"]
    for name in HOLDERS:
        home = Home(name)
        home.gpg("--import", path(name + ".gpg"))
        f.env["GNUPGHOME"] = home.home
        f.must("secret", "send", "--to", address, "--profile", "app.profile", "--yes")
    done = f.run("secret", "exec", "--socket", "keys.sock", "--secrets", ".caution/secrets", "--", "printenv",
                 "password")
    ok("the bundle's holders unlock its secret", done.stdout == secret("password") + b"\n", done.stderr)


def witness_store():
    witness = Witnessd("witness")
    ok("the witness has its key", witness.key == f.manifest["witness"], witness.key)
    ok("and knows what it has cosigned", add_first_checkpoint(witness) == (409, b"1\n"))


def test():
    attestation_and_imports()
    unfinished()
    locksmith()
    witness_store()


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = stack.enter_context(Folder(work, os.environ["PLEIAD"], ARCHIVE))
    stack.callback(stop_agents)
    stack.callback(Witnessd.end_all)
    play(test, stack.close)
