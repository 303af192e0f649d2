#!/usr/bin/env python3
"""Kills the commands on replicas after every message and before every change of a file, and drills vaults that
have lost their witnesses."""
import itertools
import json
import signal
import subprocess

from harness.upgrades import Constellation, ok, play
from harness.killing import CHANGES, MESSAGES, can_kill, kill

c = Constellation()
serial = itertools.count()


def sweep(title, case, patterns=(MESSAGES, CHANGES)):
    """`case` takes a key name. It yields a command, and then whether the repeated command has finished the job."""
    for points in patterns if can_kill(title, ok) else ():
        wrong, point = [], 0
        for point in itertools.count(1):
            steps = case(f"k{next(serial)}")
            command = next(steps)
            env = {**c.env, **kill(points, point)}
            first = subprocess.run([c.pleiad, *command], cwd=c.directory, capture_output=True, timeout=120, env=env)
            died = first.returncode == -signal.SIGKILL
            again = c.run(*command) if died else first
            if (again.returncode != 0 and b"NAME_TAKEN" not in again.stderr) or not next(steps):
                wrong.append((point, again.stderr))
            if not died or len(wrong) == 3:
                break
        ok(f"{title} survives a kill at {point - 1} points {points}", point > 3 and not wrong, wrong)


def create(name):
    return ["key", "create", "--type", "ed25519", "--name", name, "--replicas", "2"]


def healthy(name):
    """Both replicas are ready, and no other vault has an active copy."""
    drill = c.run("drill", "--key", name, "--json")
    if drill.returncode != 0:
        return False
    handle = json.loads(c.read(f"home/keys/{name}.key"))["vaults"][0]["handle"]
    active = [key for key in c.json("key", "list") if key["handle"] == handle and key["state"] == "active"]
    return json.loads(drill.stdout)["ready"] == len(active) == 2


def creation(name):
    yield create(name)
    yield healthy(name)


def replacement(name):
    old = c.json(*create(name))["vaults"][0]
    yield ["key", "replicate", "--key", name, "--replace", old]
    yield healthy(name) and old.encode() not in c.read(f"home/keys/{name}.key")


def rotation(name):
    c.must(*create(name))
    yield ["key", "rotate", "--key", name]
    yield healthy(name) and c.json("drill", "--key", name)["vaults"][0]["version"] >= 2


def kills():
    c.up("--vaults", "4", "--witnesses")
    sweep("key create --replicas", creation)
    sweep("key replicate --replace", replacement)
    sweep("key rotate", rotation, [MESSAGES])


def witnesses():
    c.split("db", 4)
    report = c.json("drill", "--key", "db")
    ok("the quorum of witnesses limits the margin", (report["ready"], report["margin"]) == (4, 1), report)
    c.stop(1)
    c.stop(2)
    drill = c.run("drill", "--key", "db")
    ok("two shares without witnesses are not enough", drill.returncode == 3, drill.stdout)
    ok("as a recovery confirms", not c.recovers("db"))


play(c, kills, witnesses)
