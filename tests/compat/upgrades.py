#!/usr/bin/python3
"""Each release's team and backup opens with today's programs, is upgraded in one step, and serves every item. TAP.

    upgrades.py RELEASE team      starts the stored vaults
    upgrades.py RELEASE backup    restores the stored backup into new vaults

stored_teams.py has the table of both.
"""
import glob
import os
import re
import subprocess
import sys

from harness.e2e_scene import ok, play, work
from harness.gnupg import stop_agents
from released import secret
from stored_teams import BACKUPS, TEAMS, advised, gnupg_home, open_folder, serial, start, status_of

RELEASE, KIND = sys.argv[1:]
stored = {"team": TEAMS, "backup": BACKUPS}[KIND][RELEASE]
PASSWORD, PLAINTEXT = {"password": "correct horse"}, "aGVsbG8="
UPGRADE = "pleiad team upgrade"


def restore():
    numbers = sorted(folder.rsplit("-", 1)[1] for folder in glob.glob(f.path("home/vault-?")))
    f.must("dev", "lose", *numbers)
    lead = "restore", "backups", "--yes", *stored.quorum
    build = re.search(rb"it runs (\w{64})", f.run(*lead).stderr)[1].decode()
    lead += "--measurement", build  # no stored roster accepts today's build
    ok("the new vaults wait for the custodians", f.json(*lead) == {"next": "open"})
    for custodian in stored.custodians:
        f.env["GNUPGHOME"] = gnupg_home(f, custodian)
        folder = () if custodian.endswith(".asc") else ("--dir", custodian)
        f.must("restore", "--open", "restore.json", "--yes", *folder)
    ok("the restore ends", f.json(*lead) == {"next": "done"})


def signs(name, public_key):
    f.write("message", b"a message")
    f.write("signature", f.must("sign", "--key", name, "message").stdout)
    if not public_key:
        return not f.run("verify", "--key", name, "--signature", "signature", "message").returncode
    return not subprocess.run(["openssl", "pkeyutl", "-verify", "-pubin", "-inkey", public_key, "-rawin", "-in",
                               "message", "-sigfile", "signature"], cwd=work, capture_output=True).returncode


def serve(when):
    """Uses each item, and returns their names."""
    served = {name: signs(name, public_key) for name, public_key in stored.signers.items()}
    for name, (blob, plaintext) in stored.blobs.items():
        served[name] = f.must("unwrap", "--key", name, blob).stdout == plaintext
    if stored.agent:
        served["db"] = f.must("key", "recover", "--key", "db").stdout == secret("db")
        served["the disk"] = not f.run(*f.app("luks", "open", "--test", "--anchor", "anchor.json",
                                              "disk.img")).returncode
        with f.agent(*stored.agent_options) as call:
            served["secret/app/db"] = call("GET", "secret/data/app/db?version=1")["data"] == PASSWORD
            served["orders"] = call("PUT", "transit/decrypt/orders",
                                    ciphertext=f.manifest["ciphertext"])["plaintext"] == PLAINTEXT
    ok(f"{when}, every item serves", all(served.values()), served)
    return set(served)


def upgrade():
    before = serial(f)
    done = f.run("team", "upgrade")
    if stored.ben:
        request, = f.json("approve", "--dir", stored.ben)
        done = f.run("approve", request["id"], "--yes", "--dir", stored.ben)
    ok("one request and one approval upgrade the team", done.returncode == 0 and serial(f) == before + 1, done)
    done = f.run("team", "upgrade")
    ok("nothing is left for another", b"upgraded already" in done.stderr and UPGRADE not in advised(f), done)


def change():
    f.must("key", "create", "--type", "ed25519", "--name", "later")
    ok("the team creates a key", signs("later", None))
    if stored.agent:
        with f.agent(*stored.agent_options) as call:
            ok("and its KV secret gets another version", call("PUT", "secret/data/app/db", data={"n": 2})
               and call("GET", "secret/data/app/db")["data"] == {"n": 2})


def test():
    releases = {os.path.basename(folder) for folder in glob.glob(os.path.dirname(__file__) + "/[0-9]*.*.*")}
    ok("the table has every release since the first with teams", set(TEAMS) == set(BACKUPS) == releases - {"0.1.0"})
    if KIND == "backup":
        restore()
    start(f, stored)
    serve("before the upgrade")
    ok("the status advises the upgrade", UPGRADE in advised(f))
    upgrade()
    ok("and the migration of an old mount", ("pleiad kv migrate secret/" in advised(f)) == stored.has_old_mount)
    if stored.has_old_mount:
        serve("before the migration")
        f.must("kv", "migrate", "secret/", "--dir", stored.agent)
    f.must("repair", "--all")
    served = serve("afterwards")
    status = status_of(f)
    others = [item for item in status["items"]
              if item["name"] not in served and not item["name"].startswith("pleiad.kv.")]
    ok("the team has no other item than its disk, and all are healthy",
       len(others) == status["disks"]["ok"] and all(item["verdict"] == "ok" for item in status["items"]), status)
    change()


f = open_folder(RELEASE, stored)
play(test, lambda: (f.run("dev", "down"), stop_agents()))
