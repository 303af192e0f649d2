#!/usr/bin/env python3
"""The KV secrets that earlier agents stored still open. TAP.

    secrets_by_path.py [--new]            opens 0.2.0/kv.tar.gz, or the new mounts of 0.3.0/kv.tar.gz
    secrets_by_path.py [--new] --write    wrote it, with the first programs of that format; never write it again
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
NEW = "--new" in sys.argv
ARCHIVE = os.path.join(HERE, "0.3.0" if NEW else "0.2.0", "kv.tar.gz")
LARGE = {"text": "two parts " * 6600}
AGENT = "--kv", "secret", "--kv-v1", "old", "--kv-policy", "kv.json"


def write(c):
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "3" if NEW else "2")
    c.must("policy", "new", "kv", "--client", "ann", "--out", "kv.json")
    c.must("team", "add", "--policy", "kv.json", "kv")
    for mount in ("secret", "old") if NEW else ():
        c.must("kv", "migrate", mount)
    with c.agent(*AGENT) as call:
        call("PUT", "secret/config", max_versions=7)
        for data in {"n": 1}, {"n": 2}, LARGE:
            call("PUT", "secret/data/app/db", data=data)
        call("PUT", "secret/destroy/app/db", versions=[1])
        call("PUT", "secret/delete/app/db", versions=[2])
        call("PUT", "secret/metadata/app/db", custom_metadata={"owner": "ann"})
        call("PUT", "old/note", text="kept")
        metadata = call("GET", "secret/metadata/app/db")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "metadata": metadata}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=./run", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    with f.agent(*AGENT) as call:
        ok("the metadata and settings are the same", call("GET", "secret/metadata/app/db") == f.manifest["metadata"]
           and call("GET", "secret/config")["max_versions"] == 7)
        ok("the paths are listed", call("LIST", "secret/metadata/app") == {"keys": ["db"]})
        call("PUT", "secret/undelete/app/db", versions=[1, 2])
        ok("the values are recovered", call("GET", "old/note") == {"text": "kept"} and
           [call("GET", f"secret/data/app/db?version={n}")["data"] for n in (1, 2, 3)] == [None, {"n": 2}, LARGE])
    done = f.run("repair", "--all")
    ok("a repair takes none for garbage", done.returncode == 0 and b"destroy" not in done.stdout, done.stdout,
       done.stderr)


if "--write" in sys.argv:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
