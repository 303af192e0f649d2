#!/usr/bin/env python3
"""Threshold keys as a constellation's default: a sole owner's, which a team adopts, and hosts that die or leave."""
import json
import subprocess

from membership import SIMD, c, changes, end, new_host, refused
from harness.e2e_scene import ok, play

KEYS = {"signer": "ed25519", "data": "aes256_gcm"}
TEXT = b"release 1.0"
BEN = "--sign-with", "ben/identity.pem"


def descriptor(name):
    return json.loads(c.read(f"home/keys/{name}.key"))


def default():
    return c.json("constellation", "status")["default_threshold"]


def keys_work(name, members):
    signature = c.run("sign", "--key", "signer", "--format", "raw", stdin=TEXT)
    c.write("signature", signature.stdout)
    verified = subprocess.run(["openssl", "pkeyutl", "-verify", "-pubin", "-inkey", "public.pem", "-rawin", "-in",
                               "message", "-sigfile", "signature"], cwd=c.directory, capture_output=True)
    wrapped = c.run("wrap", "--key", "data", stdin=TEXT)
    opened = [c.run("unwrap", "--key", "data", stdin=blob) for blob in (c.read("blob"), wrapped.stdout)]
    held = [{vault["vault_id"] for vault in descriptor(key)["vaults"]} for key in KEYS]
    ok(name, verified.returncode == 0 and [done.stdout for done in opened] == [TEXT] * 2 and
       held == [{host.id for host in members}] * 2, signature, wrapped.stderr, *opened, held)


def sole_owner():
    operator = c.json("constellation", "init", "--threshold", "3")["operator"]
    subprocess.run([SIMD, "--new-authority", c.path("home", "authority")], check=True, capture_output=True)
    four = [new_host(operator) for _ in range(4)]
    c.must("constellation", "add", *[host.endpoint for host in four], "--yes")
    ok("init sets the default", default() == 3)
    refused("a default that leaves no vault to spare", "needs 5 vaults", "set", "--threshold", "4")
    c.must("constellation", "set", "--threshold", "2")
    ok("set changes it, and status shows it", b"any 2 members" in c.must("constellation", "status").stdout)
    for name, kind in KEYS.items():
        c.must("key", "create", "--type", kind, "--name", name)
    ok("new keys follow it", [descriptor(name).get("threshold") for name in KEYS] == [2, 2])
    c.write("message", TEXT)
    c.write("public.pem", c.must("key", "public", "--key", "signer").stdout)
    c.write("blob", c.must("wrap", "--key", "data", stdin=TEXT).stdout)
    return four


def adoption(four):
    done = c.run("team", "init", "ann", "--adopt", "--no-passphrase", "--json")
    ok("a team adopts the keys, and the default", done.returncode == 0 and default() == 2 and
       [row["outcome"] for row in json.loads(done.stdout)] == ["changed"] * 2, done)
    keys_work("its member uses them", four)
    c.must("team", "invite", "--out", "invitation.json")
    c.must("join", "invitation.json", "--dir", "ben", "--no-passphrase")
    c.must("team", "add", "--role", "admin", "ben=ben/identity.pem.pub", "--quorum", "2", *BEN)
    c.must("constellation", "set", "--threshold", "1", *BEN)
    ok("the quorum withdraws the default", default() == 1)


def loss(members, count):
    operator = c.json("constellation", "init")["operator"]
    new = [new_host(operator) for _ in range(count)]
    for host in members[:count]:
        host.kill()
    lost = [word for host in members[:count] for word in ("--replace", host.endpoint)]
    members = members[count:] + new
    changes(f"{count} of four are replaced", members, "add", *[host.endpoint for host in new], *lost, "--yes", *BEN)
    done = c.run("repair", "--all", "--dir", "ben")
    ok("one administrator repairs the keys", done.returncode == 0, done)
    c.must("key", "list")
    keys_work("which have four members again", members)
    return members


def drain(members):
    fifth = new_host(c.json("constellation", "init")["operator"])
    c.must("constellation", "add", fifth.endpoint, "--succeeds", members[0].endpoint, *BEN)
    done = c.run("key", "hand-over", "--all", "--from", members[0].id, "--to", fifth.id)
    ok("one administrator drains a vault into its successor", done.returncode == 0, done)
    members, drained = members[1:] + [fifth], members[0]
    changes("which is then removed", members, "remove", drained.endpoint, "--yes", *BEN)
    keys_work("and the keys have four members", members)
    return members


def removal(members):
    """An AES key's place passes only to a successor, unless the quorum agrees."""
    fifth = new_host(c.json("constellation", "init")["operator"])
    c.must("constellation", "add", fifth.endpoint, *BEN)
    c.must("constellation", "remove", members[0].endpoint, "--yes", *BEN)
    done = c.run("repair", "--all")
    ok("without a successor, one administrator repairs only the signing key",
       b"done: signer" in done.stdout and b"key reshare --request" in done.stdout, done)
    c.must("key", "reshare", "--key", "data", "--request", "request.json")
    c.must("approval", "sign", "request.json", "--dir", "ben", "--yes", "--out", "signed.json")
    c.must("key", "reshare", "--key", "data", "--approval", "signed.json")
    keys_work("and the quorum the other", members[1:] + [fifth])


def test():
    members = sole_owner()
    adoption(members)
    for count in 1, 2:
        members = loss(members, count)
    removal(drain(members))


play(test, end)
