#!/usr/bin/python3
"""A loss report of the first format, in a request that `pleiad constellation confirm` wrote, is still shown. TAP."""
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "e2e"))
from released import Commands  # noqa: E402
from scene import ok, play, work  # noqa: E402


def test():
    done = Commands(work, os.environ["PLEIAD"]).run("approval", "show", f"{HERE}/015163d8/confirmation.json")
    ok("the request names its loss", done.returncode == 0 and b"LOST      cards" in done.stdout + done.stderr, done)


play(test, lambda: None)
