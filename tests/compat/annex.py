#!/usr/bin/env python3
"""A vault's log with an annex, and a request with a custodian's certificate, as commit 4edcbbe2 stored them. TAP.

    annex.py            opens 0.3.0/annex.tar.gz
    annex.py --write    wrote it, with the programs of that commit; never write it again
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.3.0", "annex.tar.gz")


def write(c):
    os.mkdir(os.environ["GNUPGHOME"], 0o700)
    for name in "Doris", "Elias":
        subprocess.run(["gpg", "--batch", "--passphrase", "", "--quick-generate-key", name, "future-default", "default",
                        "never"], check=True, capture_output=True)
    c.write("custodians.gpg", subprocess.check_output(["gpg", "--export"]))
    c.must("identity", "new", "--no-passphrase", "--out", "ben.pem")
    c.must("team", "init", "ann", "--no-passphrase", "--admin", "ben=ben.pem.pub", "--custodians", "custodians.gpg")
    c.must("dev", "up", "--vaults", "1", "--sign-with", "ben.pem")
    c.must("team", "set", "--replicas", "1", "--sign-with", "ben.pem")
    c.must("team", "custodians", "--renew", "--custodian", "Doris", "--out", "renewal.json")
    c.must("dev", "down")
    subprocess.run(["gpgconf", "--kill", "gpg-agent"], check=True)
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=tree.*", "--exclude=gnupg", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    done = f.run("approval", "sign", "renewal.json", "--yes", "--identity", "ben.pem")
    ok("the request's certificate verifies the custodian's signature", done.returncode == 0, done.stderr)
    f.must("dev", "up", "--sign-with", "ben.pem")
    shown = json.loads(f.must("team", "show", "--json").stdout)
    ok("the vault has its roster, with the annex",
       shown["confirmed"] and [policy["name"] for policy in shown["roster"]["policies"]] == ["pleiad.annex"], shown)


if sys.argv[1:] == ["--write"]:
    os.environ["GNUPGHOME"] = os.path.join(work, "gnupg")
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
