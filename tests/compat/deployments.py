#!/usr/bin/python3
"""A sole owner's and a team's folder that a release made keep working, with every kind of item in them. TAP.

    deployments.py COMMIT KIND            opens that commit's archive of KIND; KIND is owner, team, reference or full
    deployments.py COMMIT KIND --write    wrote it, with the programs of that commit; never write it again

All have four vaults, the keys of KEYS, the split secret `db`, and disk.img, which an attested application formatted.
The team's vaults witness each other. Ann and Ben administer it with a quorum of two, and its agent has stored a KV
secret and created a Transit key. The reference deployment is such a team from `pleiad dev up --team`. It also has
custodians and a backup, and its application has recorded the disk.

A full deployment is a reference deployment that also has the formats that its release introduced. For release 0.4.0,
full_deployment.py stores and uses them, and that deployment was once restored from a backup. For release 0.5.0,
formats_050.py does.
"""
import glob
import json
import os
import shutil
import subprocess
import sys
import time

import formats_050
import full_deployment
from packing import Writer
from released import Folder, fixture, secret
from full_deployment import check_archive, check_loss_report, restore_without_a_key
from harness.e2e_scene import ok, play, until, work
from write_fixture import HEADER_BYTES, POLICY

HERE = os.path.dirname(os.path.abspath(__file__))
COMMIT, KIND = sys.argv[1:3]
FOLDERS = {"bbe2c74c": "0.2.0", "b91f6dae": "0.3.0", "3709ba69": "0.4.0", "05ffe1e8": "0.4.0", "a4f3958b": "0.5.0",
           "91459db2": "0.5.0", "f73ebc0e": "0.6.0"}
ARCHIVE = fixture(FOLDERS[COMMIT], KIND)
IS_TEAM, IS_REFERENCE, IS_FULL = KIND != "owner", KIND in ("reference", "full"), KIND == "full"
FORMATS = {"05ffe1e8": full_deployment.FORMATS, "a4f3958b": formats_050.FORMATS}.get(COMMIT)
WAS_RESTORED = COMMIT == "05ffe1e8"
KEYS = {"signer": ("ed25519", "--replicas", "3"), "joint-signer": ("ed25519", "--threshold", "2"),
        "cipher": ("aes256_gcm", "--replicas", "3"), "joint-cipher": ("aes256_gcm", "--threshold", "2")}
SIGNERS, CIPHERS = ("signer", "joint-signer"), ("cipher", "joint-cipher")
AGENT_HOME, POLICIES, BEN = ("home/agent1", "home/policies/", "home/ben") if IS_REFERENCE else ("agent", "", "ben")
AGENT = ("--dir", AGENT_HOME, "--policy", POLICIES + "transit.json", "--kv", "secret",
         "--kv-policy", POLICIES + "kv.json")
QUORUM = ["--sign-with", BEN + "/identity.pem"] * IS_TEAM
NO_MAINTAINER = ["--team", "--no-maintainer"] * IS_REFERENCE
MESSAGE, PLAINTEXT, PASSWORD = b"a message", "aGVsbG8=", {"password": "correct horse"}


def found_team(c):
    c.must("team", "init", "ann", "--name", "acme", "--no-passphrase")
    c.must("dev", "up", "--witnesses")
    c.must("team", "invite", "--out", "invitation.json")
    for name in "agent", "ben":
        c.must("join", "invitation.json", "--dir", name, "--no-passphrase")
    c.must("team", "add", "--role", "creator", "--group", "agents", "agent=agent/identity.pem.pub")
    c.must("team", "add", "--group", "agents", "ann")
    for kind in "transit", "kv":
        c.must("policy", "new", kind, "--client", "agents", "--out", kind + ".json")
        c.must("team", "add", "--policy", kind + ".json", kind)


def format_disk(c):
    """Its policy accepts every program of the simulated signer, so that later builds may open it."""
    c.new_anchor()
    c.write("billing.profile", json.dumps(POLICY["profiles"]["billing-v1"]).encode())
    c.must("policy", "new", "disk", "--app", "billing.profile", "--out", "disk.json")
    if IS_TEAM:
        c.must("team", "add", "--policy", "disk.json", "disk", *QUORUM * IS_REFERENCE)
    else:
        c.must("grant", "issue", "--policy", "disk.json", "--out", "grant.json")
    c.must(*c.app("luks", "format", "--grant", "disk.json" if IS_TEAM else "grant.json", "--anchor", "anchor.json",
                  "--size", "17", "disk.img"))
    size = os.path.getsize(c.path("disk.img"))
    os.truncate(c.path("disk.img"), HEADER_BYTES)  # the rest is random filler
    os.truncate(c.path("disk.img"), size)


def pack_logs(c):
    """A restart closes each vault's log segment, which the vault then packs into a fraction of its size."""
    segments = glob.glob(c.path("home/vault-*/log." + "?" * 16))
    c.must("dev", "down")
    c.must("dev", "up", *NO_MAINTAINER)
    assert until(lambda: not any(map(os.path.exists, segments)))


def write(c):
    manifest = {}
    if KIND == "team":
        found_team(c)
    else:
        c.must("dev", "up", *NO_MAINTAINER)
    if WAS_RESTORED:
        restore_without_a_key(c)
    for name, options in KEYS.items():
        c.must("key", "create", "--name", name, "--type", *options)
    for name in SIGNERS:
        c.write(name + ".pem", c.must("key", "public", "--key", name, "--format", "pem").stdout)
    for name in CIPHERS:
        c.write(name + ".blob", c.must("wrap", "--key", name, stdin=secret(name)).stdout)
    c.must("key", "rotate", "--key", "cipher")
    c.must("key", "split", "--name", "db", "-k", "2", "-n", "4", stdin=secret("db"))
    format_disk(c)
    if IS_TEAM:
        with c.agent(*AGENT) as call:
            assert call("PUT", "secret/data/app/db", data=PASSWORD)
            manifest["ciphertext"] = call("PUT", "transit/encrypt/orders", plaintext=PLAINTEXT)["ciphertext"]
    if IS_FULL:
        for store, _ in FORMATS:
            store(c)
    elif IS_REFERENCE:
        c.must("repair", "--all")
        c.must("constellation", "backup", "backups")
    elif IS_TEAM:
        c.must("team", "add", "--role", "admin", "--quorum", "2", "ben=ben/identity.pem.pub", "--out", "request.json")
        c.must("approval", "sign", "request.json", "--dir", "ben", "--yes", "--out", "signed.json")
        c.must("team", "apply", "signed.json")
    pack_logs(c)
    if FORMATS is formats_050.FORMATS:
        formats_050.defer_pages(c)
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), **manifest}).encode())
    c.pack("./run")


def check_keys():
    f.write("message", MESSAGE)
    for name in SIGNERS:
        f.write("signature", f.must("sign", "--key", name, "message").stdout)
        done = subprocess.run(["openssl", "pkeyutl", "-verify", "-pubin", "-inkey", name + ".pem", "-rawin", "-in",
                               "message", "-sigfile", "signature"], cwd=work, capture_output=True)
        ok(f"{name} signs under the recorded public key", done.returncode == 0, done)
    for name in CIPHERS:
        blobs = f.read(name + ".blob"), f.must("wrap", "--key", name, stdin=secret(name)).stdout
        ok(f"{name} opens the recorded blob and a new one",
           all(f.must("unwrap", "--key", name, stdin=blob).stdout == secret(name) for blob in blobs))
    ok("the split secret is recovered", f.must("key", "recover", "--key", "db").stdout == secret("db"))
    done = f.run(*f.app("luks", "open", "--test", "--anchor", "anchor.json", "disk.img"))
    ok("the disk opens", done.returncode == 0, done)


def check_agent():
    with f.agent(*AGENT) as call:
        ok("the KV secret is read", call("GET", "secret/data/app/db")["data"] == PASSWORD)
        ok("and gets a second version", call("PUT", "secret/data/app/db", data={"n": 2})["version"] == 2)
        ok("the Transit key decrypts",
           call("PUT", "transit/decrypt/orders", ciphertext=f.manifest["ciphertext"])["plaintext"] == PLAINTEXT)


def check_status():
    status = f.json("status")
    expected = {*KEYS, "db", *["orders", "secret/app/db"] * IS_TEAM}
    ok("status finds every item healthy",
       {item["name"]: item["verdict"] for item in status["items"] if not item["name"].startswith("pleiad.kv.")}
       == dict.fromkeys(expected, "ok"), status)
    ok("but cannot account for the disk's shares", status["unaccounted"] == 4, status)
    if IS_TEAM:
        f.must("key", "track", "disk.img")
    else:  # the file that `key track` of commit c50669cb wrote for the same disk
        shutil.copytree(os.path.join(HERE, "0.3.0", "tracked"), f.path("home/keys"), dirs_exist_ok=True)
    status = f.json("status")
    ok("until the disk is tracked", (status["disks"]["ok"], status["unaccounted"]) == (1, 0), status)


def check_reference():
    status = f.json("status")
    ok("status finds every item healthy and accounted for",
       (status["keys"]["ok"], status["secrets"]["ok"], status["disks"]["ok"], status["unaccounted"])
       == (len(KEYS) + 2, 2, 1, 0), status)
    done = f.run("constellation", "backup", "--verify", "backups")
    ok("the backup verifies", done.returncode == 0, done)


def test():
    if WAS_RESTORED:
        check_archive(f)
    f.must("dev", "up", *NO_MAINTAINER, *QUORUM)  # the quorum accepts this build
    f.new_anchor()
    done = f.run("repair", "--all", "--json")
    ok("a repair finds nothing to do", done.returncode == 0 and not done.stdout, done)
    if WAS_RESTORED:
        check_loss_report(f)
    if IS_TEAM:
        f.must("team", "upgrade", *QUORUM)
    if KIND == "team":
        f.must("kv", "migrate", "secret", "--dir", AGENT_HOME)
    if IS_FULL:
        for _, check in reversed(FORMATS):
            check(f)
    elif IS_REFERENCE:
        check_reference()
    else:
        check_status()
    check_keys()
    if IS_TEAM:
        check_agent()


if sys.argv[3:] == ["--write"]:
    with Writer(work, os.environ["PLEIAD"], ARCHIVE) as commands:
        write(commands)
    shutil.rmtree(work)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
