#!/usr/bin/python3
"""A loss report of the first format, in a request that `pleiad constellation confirm` wrote, is still shown. TAP."""
import os

from released import Commands
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))


def test():
    done = Commands(work, os.environ["PLEIAD"]).run("approval", "show", f"{HERE}/0.3.0/confirmation.json")
    ok("the request names its loss", done.returncode == 0 and b"LOST      cards" in done.stdout + done.stderr, done)
    ok("and says that no signature covers it", b"DO NOT COVER" in done.stdout + done.stderr, done)
    done = Commands(work, os.environ["PLEIAD"]).run("approval", "show", f"{HERE}/0.4.0/confirmation.json")
    ok("a roster's group still matches the digest of its report",
       done.returncode == 0 and b"stands for the following report" in done.stdout + done.stderr, done)


play(test, lambda: None)
