#!/usr/bin/env python3
"""A data owner's grants, descriptor and frozen key, in the formats of 399396a2. TAP.

    data_owners.py            opens 0.3.0/data-owners.tar.gz
    data_owners.py --console  also opens 0.4.0/note.declined, the later record of a refusal of its template
    data_owners.py --write    wrote it; never write it again
"""
import json
import os
import shutil
import subprocess
import sys
import time

from released import Commands, Folder
from harness.consoles import Console
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.3.0", "data-owners.tar.gz")
PLEIAD = os.environ["PLEIAD"]
APP = "sim", "run", "--as", "notes", "--", PLEIAD
OWNER = "--key", "alice.key", "--identity", "alice/owner.pem", "--anchor"


def decide(c, previous, state):
    c.must("grant", "amend", previous, "--dir", "alice", "--state", state, "--out", state + ".grant")
    c.must("grant", "apply", state + ".grant", "--descriptor", "alice.key")


def write(c):
    """The owner may use the key too, since the application's measurement changes with every build."""
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "1")
    c.write("notes.profile", c.must("sim", "measure", *APP[2:]).stdout)
    template = json.loads(c.must("policy", "new", "encryption", "--data-owner", "--app", "notes.profile").stdout)
    template["operations"][0]["to"].append("owner/*")
    c.write("template.json", json.dumps(template).encode())
    c.must("team", "add", "--policy", "template.json", "notes")
    c.must("identity", "new", "--dir", "alice")
    c.must("grant", "issue", "--dir", "alice", "--policy", "template.json", "--name", "note", "--out", "first.grant")
    c.must(*APP, "key", "create", "--type", "aes256_gcm", "--name", "note", "--grant", "first.grant",
           "--descriptor", "alice.key")
    c.write("note", b"secret of alice")
    c.write("note.blob", c.must("wrap", "note", *OWNER, "first.grant").stdout)
    decide(c, "first.grant", "frozen")
    c.must("dev", "down")
    shown = json.loads(c.must("grant", "show", "frozen.grant", "--json").stdout)
    c.write("manifest.json", json.dumps({"written": int(time.time()), "grant": shown}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=./run", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    shown = json.loads(f.must("grant", "show", "frozen.grant", "--json").stdout)
    ok("the grant verifies, and has the same digests",
       all(shown[name] == f.manifest["grant"][name] for name in ("key_id", "statement_sha256", "template_sha256")))
    f.must("dev", "up")
    ok("the key is still frozen", b"frozen by its owner" in f.run("unwrap", "note.blob", *OWNER, "first.grant").stderr)
    decide(f, "frozen.grant", "active")
    ok("the next grant opens its data", f.must("unwrap", "note.blob", *OWNER, "active.grant").stdout == f.read("note"))
    if "--console" in sys.argv:
        declined()


def declined():
    """The console's file for an owner who has declined this template, which has only its digest.

    Release 0.6.0 stores the same digest under another suffix if the owner has declined only the new vaults."""
    os.makedirs(f.path("data/bob"))
    shutil.copy(f.path("template.json"), f.path("data/note.template"))
    shutil.copy(os.path.join(HERE, "0.4.0", "note.declined"), f.path("data/bob"))
    os.makedirs(f.path("data/dora"))
    shutil.copy(f.path("data/bob/note.declined"), f.path("data/dora/note.vaults-declined"))
    os.environ.update(f.env)
    Console.address = f.address
    console = Console(0, "--dir", f.path("home"), "--data-owners", f.path("data"))
    try:
        for name in "bob", "carol", "dora":
            link = f.must("console", "--invite", "data-owner", "--name", name).stdout.decode()
            answer = console.send("/api/own/grants/note/deliver", {}, console.sign_in(link))[1]
            ok(f"the console knows whether {name} has declined", answer["declined"] == (name != "carol"))
    finally:
        console.stop()


if "--write" in sys.argv:
    with Commands(work, PLEIAD) as commands:
        write(commands)
else:
    f = Folder(work, PLEIAD, ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
