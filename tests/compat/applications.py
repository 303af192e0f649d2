#!/usr/bin/env python3
"""An application's record of 6ac567fa, and the tracked generations and the template's text of 9f9f70f5. TAP.

    applications.py COMMIT            opens that commit's archive; that of 15b55c0f also has a retirement's record
    applications.py COMMIT --write    wrote it; never write it again
"""
import json
import os
import shutil
import subprocess
import sys
import time

from released import Commands, Folder, secret
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVES = {"9f9f70f5": "0.3.0/applications.tar.gz", "15b55c0f": "0.3.0/retirement.tar.gz"}
ARCHIVE = os.path.join(HERE, ARCHIVES[sys.argv[1]])
PLEIAD = os.environ["PLEIAD"]


def names(status):
    return sorted(item["name"] for item in status["items"])


def read_status(c):
    return json.loads(c.run("status", "--json").stdout)


def write(c):
    """The owner may read the secrets too, since the application's measurement changes with every build."""
    def application(*args, **more):
        c.must(*c.app("key", *args, "--dir", "app", "--anchor", "anchor.json"), **more)
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "3")
    c.new_anchor()
    c.write("billing.profile", c.app_profile())
    template = json.loads(c.must("policy", "new", "secret", "--app", "billing.profile").stdout)
    template["operations"][0]["to"].append("owner/*")
    c.write("template.json", json.dumps(template).encode())
    c.must("team", "add", "--policy", "template.json", "billing")
    shutil.copytree(c.path("home/authority"), c.path("app/authority"))
    for name, *where in ["named"], ["outside", "--descriptor", "outside.key"]:
        application("split", "--grant", "template.json", "-n", "3", "--name", name, *where, stdin=secret(name))
    c.write("outside.old", c.read("outside.key"))
    application("reshare", "--key", "outside.key")
    c.must("profile", "retire", "--key", "billing/named", "--yes", "billing-v1")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "names": names(read_status(c))}).encode())
    c.must("dev", "down")
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=./run", "--exclude=./home/keys", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    status = read_status(f)
    ok("the records name the secret and both generations", names(status) == f.manifest["names"], status)
    ok("the template's record names the retired build",
       any("admits the retired build billing-v1" in piece["text"] for piece in status["advice"]), status)
    if sys.argv[1] != "9f9f70f5":
        ok("the retirement's record shows which secret still admits that build",
           any("retire --key billing/outside" in piece["text"] for piece in status["advice"]), status)
    ok("the application's record leads to its secret",
       f.must("key", "recover", "--key", "billing/named", "--as", "owner").stdout == secret("named"))
    f.must("repair", "--all")
    ok("the history lets a repair freeze only the replaced generation",
       [f.run("key", "recover", "--key", file, "--as", "owner").stdout for file in ("outside.old", "outside.key")]
       == [b"", secret("outside")])


if "--write" in sys.argv:
    with Commands(work, PLEIAD) as commands:
        write(commands)
else:
    f = Folder(work, PLEIAD, ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
