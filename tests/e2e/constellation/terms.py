#!/usr/bin/env python3
"""A change withdraws `debug` and the machines that no vault needs from the vault profiles."""
import glob
import json
import subprocess

from membership import SIMD, c, changes, end, new_host
from harness.e2e_scene import ok, play

STANDBY = "5b" * 16


def machines(hosts):
    return [c.json("vault", "status", host.endpoint)["evidence"]["platform"] for host in hosts]


def owners_profile():
    return json.loads(c.read("home/vaults.profile"))


def teams_profile():
    roster = json.loads(c.read(glob.glob(c.path("home", "rosters.*.json"))[0]))["rosters"][-1]["roster"]
    profile, = roster["vault_profiles"]
    return profile


def set_terms(**terms):
    c.write("home/vaults.profile", json.dumps({**owners_profile(), **terms}).encode())
    c.must("vault-list", "sign")


def replace_first(who, hosts, operator):
    members = hosts[1:] + [new_host(operator)]
    changes(who + " replaces a running vault", members, "add", members[-1].endpoint, "--replace", hosts[0].endpoint,
            "--yes")
    return members


def sole_owner():
    operator = c.json("constellation", "init")["operator"]
    subprocess.run([SIMD, "--new-authority", c.path("home", "authority")], check=True, capture_output=True)
    hosts = [new_host(operator) for _ in range(4)]
    c.must("constellation", "add", *[host.endpoint for host in hosts], "--yes")
    set_terms(debug=True, platforms=[STANDBY] + machines(hosts))
    hosts = replace_first("a sole owner", hosts, operator)
    profile = owners_profile()
    ok("which drops only that machine", profile["platforms"] == [STANDBY] + machines(hosts), profile)
    ok("and debug mode", not profile.get("debug"), profile)
    return hosts


def test():
    hosts = sole_owner()
    c.must("team", "init", "ann", "--adopt", "--no-passphrase")
    hosts = replace_first("a team", hosts, c.json("constellation", "init")["operator"])
    ok("which leaves the machines of its vaults", teams_profile()["platforms"] == machines(hosts), teams_profile())


play(test, end)
