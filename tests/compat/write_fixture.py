#!/usr/bin/env python3
"""Writes the fixture of stored files with the programs of a release.

    write_fixture.py BIN ARCHIVE     BIN is build/bin of a checkout of that release

ARCHIVE is stored.tar.gz in the folder of the release, as in 0.1.0/stored.tar.gz.

Each key below exists twice. early-NAME was made before the vaults wrote a snapshot, so its state is loaded
from the snapshot; late-NAME was made afterwards, so its state is replayed from log entries.

    plain      the owner may export it
    frozen     frozen
    deleted    deleted, and not yet destroyed
    destroyed  deleted and destroyed
    changed    its second policy lets the owner export it; its first did not
    staged     profile billing-v2 was promoted, billing-v3 is staged
    quota      two of three exports a day are used
    approved   export needs a manager: NAME.spent was used, NAME.unused was not

Two more keys belong to an application. `disk` is the key of disk.img; it was made under grant.json, whose
profile accepts every program of the simulated signer. `pinned` accepts only the measurement of the
released program with the old anchor.

The subdirectory `witnessed` has a constellation of its own, whose vaults cosign each other's logs, and the
keys early-plain and late-plain. It is separate because each cosignature adds 4 KiB to the archive.
"""
import copy
import hashlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import time

from released import Commands, secret

VAULTS = 2
HEADER_BYTES = 2 * 262144 + 258048  # both copies of the LUKS2 header, and the key slot
SIGNER = {"mrsigner": hashlib.sha256(b"pleiad development signer 1").hexdigest(), "isv_prod_id": 0}
BY_OWNER = {"by": ["owner/*"]}
OWNER_EXPORTS = {"id": "mine", "allow": ["export"], "to": ["owner/*"]}
POLICY = {
    "pleiad_policy": 1, "salt": "A" * 22, "owner_quorum": 1,
    "principals": {"owner": {"me": {"kind": "key", "spki_sha256": "0" * 64}},
                   "apps": {"billing": {"kind": "tee", "profiles": ["billing-v1"]}}},
    "profiles": {"billing-v1": {"tee": "sim-sgx", "measurements": {"signer": [SIGNER]}, "min_svn": 1,
                                "tcb": ["UpToDate"], "platforms": "any"}},
    "operations": [{"id": "boot", "allow": ["export", "describe"], "to": ["apps/billing"]},
                   {"id": "look", "allow": ["describe", "list", "read_policy", "audit"], "to": ["owner/*"]}],
    "staging": BY_OWNER,
    "mutability": {field: BY_OWNER for field in ("profiles", "operations", "lifecycle_acts", "narrow")},
}


def policy_file(c, rule=None, **fields):
    policy = copy.deepcopy({**POLICY, **fields})
    policy["operations"] += [rule] if rule else []
    c.write("policy.json", json.dumps(policy).encode())
    return "policy.json"


def split(c, name, policy):
    c.must("key", "split", "-n", str(VAULTS), "--name", name, "--policy", policy, *c.key(name, False),
           stdin=secret(name))


def stage(c, name, profile):
    other = {**POLICY["profiles"]["billing-v1"],
             "measurements": {"mrenclave": [hashlib.sha256(profile.encode()).hexdigest()]}}
    c.write("other.profile", json.dumps(other).encode())
    c.must("profile", "stage", *c.key(name), "--app", "billing", "--name", profile, "--claim", "commits=a1..b2",
           "--note", "a new build", "other.profile")


def approved_key(c, name):
    manager = {"kind": "key", "spki_sha256": c.json("identity", "show", "--dir", "manager")["owner_spki_sha256"]}
    rule = {**OWNER_EXPORTS, "when": {"approvals": {"of": ["managers/*"], "at_least": 1, "fresh_for": "1h"}}}
    split(c, name, policy_file(c, rule, principals={**POLICY["principals"], "managers": {"ann": manager}}))
    asker = [*c.key(name), "--identity", "asker.pem"]
    for use in ("spent", "unused"):
        c.must("approval", "request", "--op", "export", "--minutes", "50", *asker, "--out", "request")
        c.must("approval", "sign", "request", "--identity", "manager/owner.pem", "--yes", "--out", f"{name}.{use}")
        os.remove(c.path("request"))
    c.must("key", "recover", "--linger", "5000", *asker, "--approval", name + ".spent")


def owner_keys(c, when):
    for kind in ("plain", "frozen", "deleted", "destroyed", "staged"):
        split(c, f"{when}-{kind}", policy_file(c, OWNER_EXPORTS))
    for verb, kind in (("freeze", "plain"), ("unfreeze", "plain"), ("freeze", "frozen"), ("delete", "deleted"),
                       ("delete", "destroyed")):
        c.must("key", verb, *c.key(f"{when}-{kind}"))
    c.must("key", "destroy", "--yes", *c.key(f"{when}-destroyed"))
    split(c, f"{when}-changed", policy_file(c))
    assert c.run("key", "recover", *c.key(f"{when}-changed")).returncode != 0  # a refusal in the log
    c.must("policy", "set", "--yes", *c.key(f"{when}-changed"), policy_file(c, OWNER_EXPORTS))
    stage(c, f"{when}-staged", "billing-v2")
    c.promote(f"{when}-staged", "billing-v2")
    stage(c, f"{when}-staged", "billing-v3")
    quota = {"id": "daily", "ops": ["export"], "max": 3, "per": "1d", "by": "key"}
    split(c, f"{when}-quota", policy_file(c, OWNER_EXPORTS, quotas=[quota]))
    for _ in range(2):
        c.must("key", "recover", "--linger", "5000", *c.key(f"{when}-quota"))
    approved_key(c, f"{when}-approved")


def application_keys(c):
    c.must("grant", "issue", "--policy", policy_file(c), "--profile", "billing-v1", "--count", "2", "--days", "365",
           "--out", "grant.json")
    c.must(*c.app("luks", "format", "--grant", "grant.json", "--anchor", "anchor.json", "-n", str(VAULTS),
                  "--size", "17", "--descriptor", "disk.key", "disk.img"))
    size = os.path.getsize(c.path("disk.img"))
    os.truncate(c.path("disk.img"), HEADER_BYTES)  # the rest is random filler
    os.truncate(c.path("disk.img"), size)
    split(c, "pinned", policy_file(c, profiles={"billing-v1": json.loads(c.app_profile())}))


def snapshot(c, number, vault):
    """`dev up` has no option for it, so the vault is run by hand until it has written one."""
    with open(f"/proc/{vault['vault_pid']}/cmdline") as f:
        command = f.read().split("\0")[:-1]
    os.kill(vault["vault_pid"], signal.SIGTERM)
    while c.run("dev", "status").returncode == 0:
        time.sleep(0.05)
    with subprocess.Popen(["timeout", "15", c.pleiad, "sim", "run", "--as", "vault", "--socket",
                           c.path("home", f"machine-{number}", "simd.sock"), "--", *command, "--snapshot-every", "16"],
                          stderr=subprocess.PIPE) as process:
        assert any(b'"event":"snapshot"' in line for line in process.stderr)
        process.terminate()
    c.must("dev", "up")


def snapshots(c):
    for number, vault in enumerate(c.json("dev", "status")["vaults"], 1):
        snapshot(c, number, vault)


def outputs(c, commands):
    return [[command, c.json(*command)] for command in commands]


def queries(c):
    names = sorted(f[:-4] for f in os.listdir(c.directory) if f.endswith(".key") and "destroyed" not in f)
    commands = [["key", "status", *c.key(name)] for name in names]
    commands += [["policy", "show", *c.key(name)] for name in names if name.endswith(("changed", "staged", "disk"))]
    commands += [["profile", "list", *c.key(name)] for name in names if name.endswith("staged")]
    return commands + [["key", "list", "--anchor", "anchor.json"], ["key", "describe", "--anchor", "anchor.json"],
                       ["grant", "show", "grant.json"], ["identity", "show"], ["vault", "list"], ["vault", "status"],
                       ["dev", "status"], ["approval", "verify", "late-approved.unused"]]


def write_witnessed(c):
    c.must("dev", "up", "--vaults", str(VAULTS), "--witnesses")
    c.new_anchor()
    split(c, "early-plain", policy_file(c, OWNER_EXPORTS))
    for _ in range(16):  # enough entries for a snapshot
        c.must("key", "status", *c.key("early-plain"))
    snapshots(c)
    split(c, "late-plain", policy_file(c, OWNER_EXPORTS))


def write_main(c, stored):
    """Copies the files to `stored`. Returns what the release prints about them, by command line."""
    c.must("dev", "up", "--vaults", str(VAULTS), "--label", "site=fixture")
    c.new_anchor()
    c.must("identity", "new", "--dir", "manager")
    c.must("share", "split", "-k", "2", "-n", "3", "--out-dir", "shares", stdin=secret("shares"))
    application_keys(c)
    owner_keys(c, "early")
    snapshots(c)
    owner_keys(c, "late")
    printed = outputs(c, [["audit", "read", *c.key(f"{when}-{kind}")]
                          for when in ("early", "late") for kind in ("changed", "staged", "approved")])
    c.must("dev", "down")
    subprocess.run(["cp", "-a", "--sparse=always", c.directory, stored], check=True)
    os.rename(os.path.join(stored, "anchor.json"), os.path.join(stored, "old-anchor.json"))
    c.must("dev", "up")  # queries are logged too, and would only make the archive larger
    return json.loads(json.dumps(printed + outputs(c, queries(c))).replace(c.directory, "DIR"))


def main(binaries, archive):
    pleiad = os.path.join(os.path.abspath(binaries), "pleiad")
    with tempfile.TemporaryDirectory() as work:
        stored, live = os.path.join(work, "stored"), os.path.join(work, "live")
        os.makedirs(os.path.join(live, "witnessed"))
        with Commands(os.path.join(live, "witnessed"), pleiad) as c:
            write_witnessed(c)
        with Commands(live, pleiad) as c:
            printed = write_main(c, stored)
        with open(os.path.join(stored, "manifest.json"), "w") as f:
            json.dump({"written": int(time.time()), "outputs": printed}, f)
        subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
                        "--exclude=*.log", "--exclude=policy.json", "--exclude=other.profile", "-czf",
                        os.path.abspath(archive), *sorted(os.listdir(stored))], cwd=stored, check=True)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
