#!/usr/bin/python3
"""Unlockable vaults and the parts of their roots, as commit 58247a4f wrote them, still open. TAP.

    unlock.py            opens that fixture
    unlock.py --write    wrote it, with the programs of that commit; never write it again

The first vault was opened by its peers, whose logs record that.
"""
import json
import os
import subprocess
import sys
import time

from harness.gnupg import Holder, Home, keyring, stop_agents
from released import Commands, Folder
from harness.e2e_scene import ok, play, until, work
from write_fixture import snapshot

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.2.0", "unlock.tar.gz")
NAMES = "dee", "eli"


def as_custodians(c, people, *args):
    c.write("invitation.json", c.must("team", "invite").stdout)
    for person in people:
        c.env["GNUPGHOME"] = person.home
        c.must("join", "invitation.json", "--dir", person.name, "--no-passphrase")
        c.must("constellation", *args, "--dir", person.name)


def all_serve(c):
    return until(lambda: c.run("constellation", "status").returncode == 0)


def write(c):
    people = [Holder(name) for name in NAMES]
    for person in people:
        c.write(person.name + ".asc", person.gpg("--export-secret-keys", "--armor").stdout)
    c.must("team", "init", "--no-passphrase", "ann", "--custodians", keyring(c.path("custodians.asc"), *people))
    c.must("dev", "up", "--witnesses")
    c.must("key", "create", "--type", "ed25519", "--name", "signer")
    c.must("key", "split", "--name", "secret", "-k", "2", "-n", "4", stdin=b"the secret")
    c.write("signature", c.must("sign", "--key", "signer", stdin=b"text").stdout)
    c.write("home/vault-1/root.sealed", os.urandom(240))
    snapshot(c, 1, c.json("dev", "status")["vaults"][0])
    assert all_serve(c) and b'"part-released"' in c.read("home/log/vault-2.log")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    left_out = ["*.log", "*.kept-*", "gnupg-*", "*.sock"]
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
                    *["--exclude=" + pattern for pattern in left_out], "-czf", ARCHIVE, "."], cwd=work, check=True)


def test():
    people = [Home(name) for name in NAMES]
    for person in people:
        person.gpg("--import", f.path(person.name + ".asc"))
    f.write("next.profile", f.must("dev", "build").stdout)
    f.run("dev", "update", "1", "2", "3", "4")
    f.run("dev", "up")
    ok("a new build finds the vaults locked",
       until(lambda: f.run("constellation", "status", "--json").stdout.count(b'"state":"locked"') == 4))
    f.must("constellation", "update", "--build", "next.profile", "--out", "roster.json")
    as_custodians(f, people, "recover", "--yes", "--roster", "roster.json")
    ok("the custodians' parts open them", all_serve(f))
    ok("they have the keys", f.must("sign", "--key", "signer", stdin=b"text").stdout == f.read("signature")
       and f.must("key", "recover", "--key", "secret").stdout == b"the secret")


def end():
    f.run("dev", "down")
    stop_agents()


if sys.argv[1:] == ["--write"]:
    f = Commands(work, os.environ["PLEIAD"])
    play(lambda: ok("written", write(f) is None), end)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, end)
