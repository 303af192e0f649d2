#!/usr/bin/python3
"""A customer's invitation, folder, anchor, grant and secrets, and its operator's vaults. TAP.

    customers.py            opens 0.6.0/customers.tar.gz
    customers.py --write    wrote it, with the programs of commit 2f0963bf; never write it again
"""
import json
import os
import shutil
import sys
import time

from packing import Writer
from released import Folder, fixture, secret
from harness.e2e_scene import ok, play, work

ARCHIVE = fixture("0.6.0", "customers")
BANK = "--dir", "bank"


def write(c):
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "3", "--sealed")
    c.must("team", "invite", "--customer", "--out", "invitation.json")
    c.must("join", "invitation.json", "--out", "bank.json", "--recovery", "recovery.pem", *BANK)
    c.must("team", "add", "bank.json")
    c.must("key", "split", "--name", "db", "-n", "3", *BANK, stdin=secret("db"))
    c.write("anchor.json", c.must("identity", "anchor", *BANK).stdout)
    c.write("app.profile", c.app_profile())
    c.must("policy", "new", "disk", "--app", "app.profile", "--out", "disk.json", *BANK)
    c.must("grant", "issue", "--policy", "disk.json", "--out", "grant.json", *BANK)
    c.must(*c.app("key", "split", "--anchor", "anchor.json", "--grant", "grant.json", "--name", "data", "-n", "3",
                  "--descriptor", "data.key"), stdin=secret("data"))
    c.must("status", *BANK)
    c.must("repair", "--all")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()),
                                         "grant": c.json("grant", "show", "grant.json")}).encode())
    c.pack()


def follow_present_build():
    """The stored anchor pins the measurement of the vaults' program, which changes with every build."""
    anchor = json.loads(f.read("bank/customer.json"))
    present = f.json("team", "show")["roster"]["vault_profiles"]
    anchor["vault_profiles"] = {f"vault-{i}": {name: value for name, value in profile.items() if name != "config_root"}
                                for i, profile in enumerate(present, 1)}
    f.write("bank/customer.json", json.dumps(anchor).encode())


def test():
    shown = f.json("grant", "show", "grant.json")
    ok("the grant verifies", all(shown[name] == value for name, value in f.manifest["grant"].items()), shown)
    ok("the folder has the same anchor", f.must("identity", "anchor", *BANK).stdout == f.read("anchor.json"))
    f.must("grant", "issue", "--policy", "disk.json", *BANK)
    f.must("join", "invitation.json", "--out", "bank.json", *BANK)
    ok("its acceptance verifies, and the invitation leaves it as it is",
       f.must("identity", "anchor", *BANK).stdout == f.read("anchor.json"))
    status = f.run("status", "--json", *BANK).stdout
    ok("without vaults, the folder remembers its application's secret", b'"name":"data' in status, status)
    for key, name in ("db", "db"), ("data.key", "data"):
        ok(f"and its recovery key opens the copy of {name}",
           f.must("key", "recover", "--key", key, "--recovery", "recovery.pem", *BANK).stdout == secret(name))
    f.must("dev", "up")
    ok("the annex lists the customer", [each["name"] for each in f.json("team", "show")["customers"]] == ["bank"])
    status = f.run("status", "--json").stdout
    ok("the operator finds both secrets", b"bank/db-" in status and b"bank/data-" in status, status)
    repair = f.must("repair", "--all", "--dry-run").stdout
    ok("and has them in its records", b"track" not in repair, repair)
    follow_present_build()
    ok("the secret opens", f.must("key", "recover", "--key", "db", *BANK).stdout == secret("db"))
    shutil.rmtree(f.path("bank", "keys"))
    # The status fails, because the stored policies name the old build.
    items = json.loads(f.run("status", "--json", *BANK).stdout)["items"]
    names = sorted(item["name"].split("-")[0] for item in items)
    ok("the shares' cards have both descriptors", names == ["data", "db"], names)


if sys.argv[1:] == ["--write"]:
    with Writer(work, os.environ["PLEIAD"], ARCHIVE) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
