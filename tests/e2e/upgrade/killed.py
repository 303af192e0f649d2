#!/usr/bin/env python3
"""Kills each command that spans vaults after every STEP-th message and before every STEP-th change of a file.

After each kill the key must work, or its error must name the command. The same command must then finish the job.
Usage: killed.py STEP
"""
import itertools
import json
import os
import signal
import subprocess
import sys

from harness.upgrades import Constellation, ok, play
from harness.killing import CHANGES, MESSAGES, can_kill, kill

c = Constellation()
POINTS = {MESSAGES: "messages", CHANGES: "file changes"}
STEP = int(sys.argv[1])
serial = itertools.count()
sweeps = itertools.count()  # each one starts at another point


def sweep(name, case):
    """`case` yields a command, then what is wrong after it was killed, then what is wrong after it was repeated."""
    for points, what in POINTS.items():
        wrong, killed, survived = [], 0, 0
        for point in itertools.chain([1], itertools.count(2 + next(sweeps) % STEP, STEP)):
            steps = case()
            command = next(steps)
            first = subprocess.run([c.pleiad, *command], cwd=c.directory, capture_output=True, timeout=120,
                                   env={**c.env, **kill(points, point)})
            died = first.returncode == -signal.SIGKILL
            between = next(steps)
            again = c.run(*command) if died else first
            problem = between or (again.returncode != 0 and again.stderr) or next(steps)
            wrong += [(point, problem)] if problem else []
            killed, survived = killed + died, 0 if died else survived + 1
            if survived == 2 or len(wrong) == 3:  # the number of messages varies a little
                break
        ok(f"{name} is killed at {killed} {what}", killed > 0 and not wrong, wrong)


def names_the_command(done):
    return b"key hand-over" in done.stderr


def typed_hand_over():
    name = f"k{next(serial)}"
    signature = c.create(name, 1)
    yield ["key", "hand-over", "--key", name, *c.between(1, 2)]
    signed = c.sign(name)
    yield signed.stdout != signature and not names_the_command(signed) and signed.stderr
    yield (c.sign(name).stdout != signature or c.holders(name) != {2}) and "not moved" or \
        c.leftovers(f"home/keys/{name}.key")


def aborted_hand_over():
    """The target is down after the source has acted."""
    name = f"k{next(serial)}"
    signature = c.create(name, 1)
    path = f"home/keys/{name}.key"
    before = c.read(path)
    c.must("key", "hand-over", "--key", name, *c.between(1, 2))
    c.write(path, before)
    c.write(path + ".hand-over", f"{c.id[1]} {'0' * 64}\n".encode())
    yield ["key", "hand-over", "--key", name, "--from", c.id[1], "--to", "0" * 8, "--abort"]
    yield None
    yield c.sign(name).stdout != signature and "it does not sign" or c.leftovers(path)


def share_hand_over(key, command, works):
    source, target = min(c.holders(key)), min(set(c.id) - c.holders(key))
    yield [*command, *c.between(source, target)]
    yield not works() and "unusable after the kill"
    holders = c.holders(key)
    destroyed = c.json(*command, *c.between(source, target), "--destroy-source")["destroyed"]
    yield not (works() and len(holders) == 3 and target in holders and destroyed == 1) and "not moved"


def active_keys():
    return sum(key["state"] == "active" for key in c.json("key", "list"))


def reshare(key, command, works, prefix, retire):
    source, active = min(c.holders(key)), active_keys()
    yield [*command, "--replace", c.id[source]]
    yield not works() and "unusable after the kill"
    left = c.json(*retire, "--retire")["old_left"]
    holders = c.holders(key)
    yield not (works() and len(holders) == 3 and source not in holders) and "not replaced" or \
        (left or active_keys() != active) and "old shares are active" or c.leftovers(prefix)


def replicate():
    name = f"k{next(serial)}"
    signature = c.create(name, 1, lifecycle={"replicas": 2})
    yield ["key", "replicate", "--key", name, "--to", c.id[2]]
    yield c.sign(name).stdout != signature and "unusable after the kill"
    yield (c.sign(name).stdout != signature or c.holders(name) != {1, 2}) and "not replicated" or \
        c.leftovers(f"home/keys/{name}.key")


def split_keys():
    c.up("--vaults", "4")
    c.split("db", 3)
    command = ["key", "reshare", "--key", "db"]
    sweep("key reshare", lambda: reshare("db", command, lambda: c.recovers("db"), "home/keys/db.key", command))
    sweep("the hand-over of a share",
          lambda: share_hand_over("db", ["key", "hand-over", "--key", "db"], lambda: c.recovers("db")))


def disks():
    c.format_disk(3)
    sweep("luks reshare", lambda: reshare("disk.img", c.luks("reshare", "--grant", "grant.json"), c.opens, "disk.img",
                                          ["luks", "reshare", "disk.img"]))
    sweep("luks hand-over", lambda: share_hand_over("disk.img", ["luks", "hand-over", "disk.img"], c.opens))


def typed_keys():
    sweep("the hand-over of a signing key", typed_hand_over)
    sweep("--abort", aborted_hand_over)
    sweep("key replicate", replicate)


def frozen_meanwhile():
    """New shares that an interrupted reshare left must not undo a freeze."""
    c.split("cold", 3)
    subprocess.run([c.pleiad, "key", "reshare", "--key", "cold"], cwd=c.directory, capture_output=True, timeout=120,
                   env={**c.env, **kill("file:remove:*.key.next.journal")})
    ok("a killed reshare leaves its new shares", os.path.exists(c.path("home/keys/cold.key.next")))
    c.must("key", "freeze", "--key", "cold")
    done = c.run("key", "reshare", "--key", "cold")
    ok("a resumed reshare does not undo a freeze", done.returncode != 0 and not c.recovers("cold"), done.stderr)
    c.must("key", "unfreeze", "--key", "cold")
    done = json.loads(c.must("key", "reshare", "--key", "cold", "--json").stdout)
    ok("its shares are deleted later", done["old_left"] == 0 and not c.leftovers("home/keys/cold.key"), done)


play(c, *[split_keys, frozen_meanwhile, disks, typed_keys] if can_kill("interrupted commands", ok) else [])
