#!/usr/bin/python3
"""Vault directories with pins and provenance, in the formats of commit 5e861090, still open. TAP.

    pins.py            opens that fixture
    pins.py --write    wrote it, with OVERWRITE_RECORD set; never write it again

The names that end in `snapshot` are in the vaults' snapshots, and those that end in `log` only in later entries.
The first secret was reshared. The records of both were overwritten, so only their pins have their descriptors.
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, until, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.3.0", "pins.tar.gz")
AGENT = "--dir", "home/agent1"
POLICY = "--policy", "home/policies/transit.json"


def write_names(place):
    create = "key", "create", "--type", "ed25519", "--replicas", "1", "--name"
    f.must(*create, "own-" + place, *AGENT, *POLICY)
    document = f.json("policy", "render", "--key", "own-" + place)[0]["policy"]
    document["principals"]["clients"]["agents"]["group"] = "creators"
    for guard in document["mutability"].keys() - {"narrow", "transfer"}:
        document["mutability"][guard] = {"by": ["owner/*"]}
    f.write("shared.json", json.dumps(document).encode())
    f.must(*create, "planted-" + place, "--policy", "shared.json")
    f.must("key", "split", "-k", "2", "-n", "2", "--name", "secret-" + place, stdin=place.encode())
    if place == "snapshot":
        f.must("key", "reshare", "--key", "secret-" + place)
    subprocess.run([os.environ["OVERWRITE_RECORD"], f.path("home/ben"), "secret-" + place], input=b"junk", check=True)


def write():
    f.must("dev", "up", "--team")
    write_names("snapshot")
    f.must("team", "remove", "cy", "--sign-with", "home/ben/identity.pem")  # a generation begins with a snapshot
    f.must("team", "show", "--dir", "home/ben")
    write_names("log")
    f.must("dev", "down")
    f.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    left_out = ["*.log", "*.kept-*", "*.sock", "custodian[123]", "agent2", "cy", "keys"]
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
                    *["--exclude=" + pattern for pattern in left_out], "-czf", ARCHIVE, "."], cwd=work, check=True)
    ok("written", os.path.exists(ARCHIVE))


def test():
    f.must("dev", "up")
    ok("the vaults serve", until(lambda: f.run("constellation", "status").returncode == 0))
    advice = [piece["text"] for piece in json.loads(f.run("status", "--json").stdout)["advice"]]
    with f.agent(*AGENT, *POLICY) as call:
        for place in "snapshot", "log":
            name = "secret-" + place
            ok(f"a pin in the {place} has its descriptor and the record's writer",
               f.must("key", "recover", "--key", name).stdout == place.encode()
               and any(name in text and "contested: ben" in text for text in advice), advice)
            f.must("sign", "--key", "planted-" + place, *AGENT, stdin=b"text")
            served = [bool(call("PUT", f"transit/sign/{key}-{place}", input="dGV4dA==")) for key in ("own", "planted")]
            ok(f"provenance in the {place} tells the agent's key from a planted one", served == [True, False], served)


writes = sys.argv[1:] == ["--write"]
f = Commands(work, os.environ["PLEIAD"]) if writes else Folder(work, os.environ["PLEIAD"], ARCHIVE)
play(write if writes else test, lambda: f.run("dev", "down"))
