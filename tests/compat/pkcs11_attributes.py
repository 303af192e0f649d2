#!/usr/bin/python3
"""The PKCS#11 attributes and the policy with unwrap_pkcs1 that commit f1595e12 stored still apply. TAP.

    pkcs11_attributes.py            opens 0.4.0/pkcs11.tar.gz
    pkcs11_attributes.py --write    wrote it, with the programs of that commit; never write it again
"""
import json
import os
import subprocess
import sys
import time

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.padding import PKCS1v15

from harness import native_socket as native
from released import Commands, Folder
from harness.agents import Agent, end, ok, play, vec, work

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "0.4.0", "pkcs11.tar.gz")
RSA2048, NO_SIGN, PKCS1_SCHEME = 7, b"\1", 14 << 4
LABEL, MECHANISMS = b"two\nlines", (1).to_bytes(4, "big")


def write(c):
    c.must("dev", "up", "--vaults", "1")
    agent = Agent("run", env=c.env)
    wanted = (bytes([RSA2048, native.COMPLETE | native.DETAILED]) + bytes(4) + vec(b"") * 3 + vec(LABEL) + vec(b"") * 2
              + NO_SIGN + vec(MECHANISMS) + vec(b"") * 3)
    assert agent.native(native.CREATE_OBJECT, data=wanted)[0] == native.OK
    name, = native.entries(agent.native(*native.listing())[2])
    public = serialization.load_pem_public_key(c.must("key", "public", "--key", name).stdout)
    manifest = {"written": int(time.time()), "name": name, "sealed": public.encrypt(b"hello", PKCS1v15()).hex()}
    assert agent.stop()
    c.must("dev", "down")
    c.write("manifest.json", json.dumps(manifest).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "-czf", ARCHIVE, "home", "manifest.json"], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    agent, name = Agent("run", env=f.env), f.manifest["name"]
    found = agent.native(native.LIST, "", native.BY_LABEL + LABEL, b"\1", version=RSA2048)[2]
    ok("its label finds it, with its restrictions", vec(LABEL) in found and NO_SIGN + vec(MECHANISMS) in found)
    ok("it does not sign", agent.native(native.SIGN, name, b"hello")[0] == native.DENIED)
    opened = agent.native(native.DECRYPT, name, bytes.fromhex(f.manifest["sealed"]), flags=PKCS1_SCHEME, version=1)
    ok("it decrypts with PKCS#1 v1.5", opened == (native.OK, 1, b"hello"), opened)


def clean_up():
    end()
    f.run("dev", "down")


if sys.argv[1:] == ["--write"]:
    f = Commands(work, os.environ["PLEIAD"])
    try:
        write(f)
    finally:
        clean_up()
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, clean_up)
