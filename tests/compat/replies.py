#!/usr/bin/python3
"""Replies of the first format, from a user and from two custodians, still become a request. TAP."""
import json
import os

from released import Commands
from harness.e2e_scene import ok, play, work

FIXTURE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "0.4.0", "replies")


def test():
    commands, folder, request = Commands(work, os.environ["PLEIAD"]), f"--dir={work}/member", f"{work}/request.json"
    commands.run("join", f"{FIXTURE}/invitation.json", "--no-passphrase", folder)
    done = commands.run("team", "add", *(f"{FIXTURE}/{who}.reply" for who in ("dan", "dee", "eli")), folder,
                        "--out", request)
    ok("their signatures verify", done.returncode == 0, done)
    with open(request) as f:
        roster = json.load(f)["next"]["roster"]
    ok("the user and the custodians are in the next roster",
       [(m["name"], m["role"]) for m in roster["members"]][2:] == [("dan", "user")] and
       sorted(c["name"] for c in roster["custodians"]) == ["dee", "eli"], roster)


play(test, lambda: None)
