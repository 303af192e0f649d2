#!/usr/bin/env python3
"""A disk's key is handed over and reshared, and the container opens throughout."""
import fcntl
import json
import os
import subprocess

from harness.upgrades import Constellation, ok, play, refused

c = Constellation()
RESHARE = ("reshare", "--grant", "grant.json")


def spare():
    return min(set(c.id) - c.holders("disk.img"))


def hand_over():
    c.up("--vaults", "3")
    c.format_disk(2)
    source, target = min(c.holders("disk.img")), spare()
    c.write("stale.key", c.must("luks", "descriptor", "disk.img").stdout)
    refused("the descriptor alone is not moved by accident",
            c.run("key", "hand-over", "--key", "stale.key", *c.between(source, target)), "luks hand-over")
    refused("nor reshared", c.run("key", "reshare", "--key", "stale.key"), "luks reshare")
    c.must("luks", "hand-over", *c.between(source, target), "disk.img")
    ok("a share moves, and both are needed to open the disk", target in c.holders("disk.img") and c.opens())
    refused("an outdated descriptor is not installed",
            c.run("luks", "set-descriptor", "disk.img", "stale.key"), "STATE")
    ok("the source is destroyed",
       c.json("luks", "hand-over", *c.between(source, target), "--destroy-source", "disk.img")["destroyed"] == 1)

    c.write("copy.key", c.must("luks", "descriptor", "disk.img").stdout)
    c.must("key", "hand-over", "--key", "copy.key", "--disk", *c.between(target, source))
    ok("after a hand-over of a copy, the token leads to a frozen share", not c.opens())
    c.must(*c.luks("set-descriptor", "copy.key"))
    ok("until the application installs that copy", c.opens())
    c.must("luks", "hand-over", *c.between(target, source), "--destroy-source", "disk.img")


def reshare():
    with open(c.path("disk.img.token0.lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        refused("two commands do not work on one token", c.run(*c.luks(*RESHARE)), "DESCRIPTOR_BUSY")
    refused("the owner may not export, and so not reshare", c.run("luks", "reshare", "disk.img"), "RECOVER_FEW")
    done = json.loads(c.must(*c.luks(*RESHARE, "-n", "3", "--json")).stdout)
    ok("the application adds a share", done["n"] == 3 and c.opens(), done)
    ok("and freezes the old ones", done["old_frozen"] == 2 and not done["old_recoverable"], done)
    refused("the old generation is not installed", c.run("luks", "set-descriptor", "disk.img", "copy.key"),
            "ANCHOR_COMMITMENT")
    ok("the owner deletes the old shares", c.json("luks", "reshare", "--retire", "disk.img")["old_left"] == 0)
    ok("the disk opens, and no file is left", c.opens() and not c.leftovers("disk.img"), c.leftovers("disk.img"))
    c.stop(1)
    c.must(*c.luks(*RESHARE, "--replace", c.id[1], "-n", "2"))
    ok("a dead vault is left out", c.holders("disk.img") == {2, 3} and c.opens())


def other_journal():
    os.mkdir(c.path("elsewhere"))
    c.must(*c.luks(*RESHARE, "--journal", "elsewhere/d[1]"))
    ok("--journal moves the records", len(os.listdir(c.path("elsewhere"))) == 1)
    c.must("luks", "reshare", "--retire", "--journal", "elsewhere/d[1]", "disk.img")
    ok("where --retire finds them", not os.listdir(c.path("elsewhere")))
    dump = subprocess.run(["cryptsetup", "luksDump", "--dump-json-metadata", c.path("disk.img")], capture_output=True)
    header = json.loads(dump.stdout)
    ok("cryptsetup sees one token and one keyslot", len(header["tokens"]) == len(header["keyslots"]) == 1)


play(c, hand_over, reshare, other_journal)
