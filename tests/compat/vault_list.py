#!/usr/bin/env python3
"""The anchor, vault list and constellation record that commit c7bb088 wrote still work. TAP.

The anchor and the list belong to the owner in the fixture of 49fe2ed. Never write these files again.
"""
import json
import os
import shutil

from released import Folder, secret
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
STORED = os.path.join(HERE, "0.1.0", "vault-list")
f = Folder(work, os.environ["PLEIAD"])


def test():
    shutil.copy(os.path.join(STORED, "anchor.json"), work)
    shutil.copy(os.path.join(STORED, "vault-list.json"), f.path("home"))
    stored = json.loads(f.read("home/vault-list.json"))["statement"]
    f.must("dev", "up")
    current = f.json("vault", "list", "--signed", "--anchor", "anchor.json")["statement"]
    kept = all(current[m] == stored[m] for m in ("successors", "not_after"))
    ok("the list for this build continues the stored one", current["serial"] >= stored["serial"] and kept, current)
    done = f.run("key", "recover", *f.key("early-plain"))
    ok("the anchor opens a key of the release", done.stdout == secret("early-plain"), done.stderr)
    f.must("vault-list", "sign", "--days", "1")
    f.set_age(2 * 86400)
    done = f.run("vault", "list", "--signed", "--anchor", "anchor.json")
    ok("an expired list is refused", b"VAULT_LIST_OLD" in done.stderr, done.stderr)

    shutil.copy(os.path.join(STORED, "constellation.json"), f.path("home"))
    member = json.loads(f.read("home/constellation.json"))["vaults"][3]["endpoint"]
    done = f.run("constellation", "remove", member, "--successor", member)
    ok("the record is read, with its vaults", b"must be another vault" in done.stderr, done.stderr)


play(test, lambda: f.run("dev", "down"))
