#!/usr/bin/env python3
"""The keys that the agent of commit f8128cb4 took over from HashiCorp Vault still serve. TAP.

    from_vault.py            opens 0.2.0/transit.tar.gz
    from_vault.py --write    wrote it, with the programs of that commit; never write it again
"""
import contextlib
import http.client
import json
import os
import socket
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "transit.tar.gz")
HELLO, ROW = "aGVsbG8=", "cm93"


@contextlib.contextmanager
def agent(c):
    def call(path, **body):
        connection = http.client.HTTPConnection("localhost")
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(c.path("run/transit.sock"))
        connection.request("PUT", "/v1/transit/" + path, json.dumps(body))
        response = json.loads(connection.getresponse().read())
        return response.get("data", response)
    with subprocess.Popen([c.pleiad, "agent", "--socket-dir", "run", "--json"], cwd=c.directory, env=c.env,
                          stdout=subprocess.PIPE) as process:
        try:
            process.stdout.readline()
            yield call
        finally:
            process.terminate()


def write(c):
    with open(os.path.join(HERE, "..", "harness", "vault_keys.json")) as file:
        made = json.load(file)
    c.must("dev", "up", "--vaults", "2")
    with agent(c) as call:
        for name in "aes", "ed25519":
            call("restore", backup=made[name]["backup"])
        own = call("encrypt/aes", plaintext=HELLO, associated_data=ROW)["ciphertext"]
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "signatures": made["ed25519"]["results"][1:],
                                         "ciphertexts": made["aes"]["results"][1:] + [own]}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=./run", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    with agent(f) as call:
        opened = [call("decrypt/aes", ciphertext=text, associated_data=ROW) for text in f.manifest["ciphertexts"]]
        ok("Vault's ciphertexts and the key's own decrypt", opened == [{"plaintext": HELLO}] * 3, opened)
        verdicts = [call("verify/ed25519", input=HELLO, signature=text) for text in f.manifest["signatures"]]
        ok("Vault's signatures verify", verdicts == [{"valid": True}] * 2, verdicts)
        os.remove(f.path("home/keys/aes.transit"))
        ok("the descriptor says that the key needs its settings",
           "aes.transit is missing" in str(call("encrypt/aes", plaintext=HELLO)))


if sys.argv[1:] == ["--write"]:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
