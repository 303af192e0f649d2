#!/usr/bin/env python3
"""The compressed LUKS2 token that commit 98901dc wrote into cryptsetup's default header is still read. TAP.

So is one of commit dbfaed2, whose binding includes the digest of an unbound keyslot. Each fixture is the first 32 KiB
of a container after `pleiad luks bind`. Never write them again.
"""
import gzip
import hashlib
import os

from released import Commands
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
DESCRIPTOR_SHA256 = "35c82957c8a55cc8656d84c6301d776b948b5757ab0c4345df9072b193d67154"
c = Commands(work, os.environ["PLEIAD"])


def test():
    with gzip.open(os.path.join(HERE, "0.1.0", "luks-header.gz")) as f:
        c.write("disk.img", f.read().ljust(3 << 20, b"\0"))
    token = c.json("luks", "list", "disk.img")["tokens"][0]
    ok("the token is bound to its header and keyslot", (token["state"], token["keyslots"]) == ("bound", [1]), token)
    descriptor = c.must("luks", "descriptor", "disk.img").stdout
    ok("its descriptor is whole", hashlib.sha256(descriptor).hexdigest() == DESCRIPTOR_SHA256, descriptor)
    with gzip.open(os.path.join(HERE, "0.1.0", "luks-unbound-header.gz")) as f:
        c.write("unbound.img", f.read().ljust(3 << 20, b"\0"))
    token = c.json("luks", "list", "unbound.img")["tokens"][0]
    ok("a token that was bound beside an unbound keyslot stays bound", token["state"] == "bound", token)


play(test, lambda: None)
