#!/usr/bin/python3
"""A key from before a team's upgrade has no provenance, but its age excuses no forged descriptor. TAP."""
import os
import subprocess

from harness.e2e_scene import ok, play, work
from stored_teams import TEAMS, open_folder, start

stored = TEAMS["0.2.0"]


def check(change):
    command = os.environ["MISDESCRIBED"], stored.agent, "orders", f.read("transit.json").decode(), change
    return subprocess.run(command, cwd=work, env=f.env, capture_output=True, text=True)


def test():
    start(f, stored)
    f.must("team", "upgrade", *stored.quorum)
    f.must("key", "list", "--dir", stored.agent)
    done = check("nothing")
    ok("an older key passes", done.returncode == 0, done)
    for change in "name", "type":
        done = check(change)
        ok(f"its age does not excuse another {change}",
           done.returncode == 1 and "differently from its descriptor" in done.stdout, done)


f = open_folder("0.2.0", stored)
play(test, lambda: f.run("dev", "down"))
