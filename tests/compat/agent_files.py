#!/usr/bin/python3
"""What the agent of commit 3a76c412 stored, and what it gave its clients to store, still works. TAP.

    agent_files.py            opens 0.2.0/agent.tar.gz
    agent_files.py --write    wrote it, with the programs of that commit; never write it again
"""
import json
import os
import subprocess
import sys
import time

from harness import vault_keys as migration
from harness import native_socket as native
from released import Commands, Folder
from harness.agents import Agent, b64, end, ok, play, read, vec, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "agent.tar.gz")
FROM_VAULT = {name: made for name, made in json.loads(read(migration.RECORDED)).items() if name in ("chacha", "p256")}
LARGE = b64(bytes(64 * 1024 + 1))  # the smallest plaintext that takes an envelope
CALLER_IV_TYPE, IV, LABEL = b"\x0a", vec(b"an iv of 12."), b"A label / with spaces"


def labelled(agent):
    return native.entries(agent.native(*native.listing("", native.BY_LABEL + LABEL))[2])


def write(c):
    c.must("dev", "up", "--vaults", "1")
    agent = Agent("run", env=c.env)
    for made in FROM_VAULT.values():
        status, response = agent.put("restore", backup=made["backup"])
        assert status == 200, response
    key = native.entries(agent.native(*native.creation("gcm", CALLER_IV_TYPE))[2])["gcm"]
    assert agent.native(native.SET, "gcm", native.SET_LABEL + LABEL, vec(key["identity"]) + vec(b"gcm"))[0] == native.OK
    manifest = {"written": int(time.time()),
                "large": agent.put("encrypt/chacha", plaintext=LARGE, **migration.CONTEXT)[1]["ciphertext"],
                "gcm": agent.native(native.ENCRYPT, "gcm", IV + b"hello", flags=native.CALLER_IV)[2].hex()}
    assert agent.stop()
    c.must("dev", "down")
    c.write("manifest.json", json.dumps(manifest).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "-czf", ARCHIVE, "home", "manifest.json"], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    agent = Agent("run", env=f.env)
    for name, made in FROM_VAULT.items():
        ok(f"{name} has the versions that came from Vault, the first retired",
           [migration.accepts(agent, name, name, result) for result in made["results"]] == [False, True, True])
    ok("an envelope opens", agent.put("decrypt/chacha", ciphertext=f.manifest["large"], **migration.CONTEXT)
       == (200, {"plaintext": LARGE}))
    ok("a key is found by its label",
       [(name, key["label"]) for name, key in labelled(agent).items()] == [("gcm", LABEL)])
    opened = agent.native(native.DECRYPT, "gcm", IV + bytes.fromhex(f.manifest["gcm"]), flags=native.CALLER_IV)
    ok("a text under the caller's IV opens", opened == (native.OK, 1, b"hello"), opened)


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
