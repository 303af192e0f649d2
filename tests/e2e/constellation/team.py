#!/usr/bin/env python3
"""`pleiad constellation` for a team: several desks, a quorum of two, and desks that are stale or lost."""
import glob
import json
import os
import shutil
import subprocess

from membership import SECRET, SIMD, c, changes, end, measurement, new_host, refused, usable
from harness.e2e_scene import ok, play, until


def roster(desk="home"):
    with open(glob.glob(c.path(desk, "rosters.*.json"))[0]) as f:
        return json.load(f)["rosters"][-1]["roster"]


def accepted_configurations(desk="home"):
    return {root for profile in roster(desk)["vault_profiles"] for root in profile["config_root"]}


def config(desk):
    return json.loads(c.read(f"{desk}/configs/{roster(desk)['config']}.json"))["config"]


def join(desk, *options):
    c.must("join", "invitation.json", "--dir", desk, "--no-passphrase", *options)


def agree(signer, desk, *args):
    """Leaves a request at `desk`, which `signer` signs and applies at their own."""
    for name in "request.json", "signed.json":
        if os.path.exists(c.path(name)):
            os.remove(c.path(name))
    asked = c.must("constellation", *args, "--dir", desk, "--out", "request.json")
    c.must("approval", "sign", "request.json", "--dir", signer, "--yes", "--out", "signed.json")
    c.must("team", "apply", "signed.json", "--dir", signer)
    return asked


def set_up():
    c.must("team", "init", "ann", "--threshold", "1", "--no-passphrase")
    operator = c.json("constellation", "init")["operator"]
    refused("a setting for the folder", "team set", "init", "--replicas", "2")
    subprocess.run([SIMD, "--new-authority", c.path("home", "authority")], check=True, capture_output=True)
    four = [new_host(operator, tee) for tee in ("sgx", "sgx", "sgx", "snp")]
    trusted = ["--measurement", measurement(four[0]), "--measurement", measurement(four[3])]
    stranger = new_host("ab" * 32)
    refused("another operator's vault", "CONFIG_OPERATOR", "add", *[h.endpoint for h in four + [stranger]], *trusted)
    stranger.kill()
    refused("a set-up without custodians, unless that is confirmed", "can destroy every key", "add",
            *[h.endpoint for h in four], *trusted)
    changes("a team of one sets up its vaults", four, "add", *[h.endpoint for h in four], *trusted, "--yes")
    changes("which can be repeated", four, "add", *[h.endpoint for h in four])
    ok("with one roster", roster()["serial"] == 2, roster())
    ok("and without a sole owner's files", not {"owner.pem", "operator.pem", "vault-list.json", "constellation.json",
                                                "vaults"} & set(os.listdir(c.path("home"))))
    c.must("key", "split", "--name", "db", "-k", "2", "-n", "4", stdin=SECRET)
    policy = c.json("policy", "render", "--key", "db")[0]["policy"]
    policy["principals"]["owner"]["other"] = {"kind": "key", "spki_sha256": "ab" * 32}
    c.write("shared.json", json.dumps({**policy, "owner_quorum": 1}).encode())
    c.must("key", "split", "--name", "shared", "-k", "2", "-n", "4", stdin=SECRET)
    c.must("policy", "set", "--yes", "--key", "shared", "shared.json")
    c.write("limits.json", b'{"limits": {"log_days": 90}}')
    changes("one administrator changes a setting", four, "set", "--with", "limits.json")
    ok("and the roster then accepts only the new configuration", accepted_configurations() == {roster()["config"]})
    for args, instead in ((["vault-list", "sign"], "pleiad constellation"),
                          (["vault", "list", "--signed"], "team show"),
                          (["identity", "anchor", "--follow"], "team anchor"), (["identity", "new"], "--out"),
                          (["grant", "issue", "--policy", "limits.json"], "team add --policy")):
        done = c.run(*args)
        ok(f"{' '.join(args[:2])} names what a team uses instead",
           done.returncode == 2 and instead.encode() in done.stderr, done.stderr)
    c.must("team", "invite", "--out", "invitation.json")
    join("ben")
    c.must("team", "add", "--role", "admin", "ben=ben/identity.pem.pub", "--quorum", "2", "--sign-with",
           "ben/identity.pem")
    return operator, four


def replace(operator, four):
    four[0].kill()
    new = new_host(operator)
    members, command = four[1:] + [new], ["add", new.endpoint, "--replace", four[0].endpoint]
    before = roster()["serial"]
    done = c.run("constellation", *command, "--dir", "ben")
    ok("one of two administrators gets a request", done.returncode == 1 and b"roster-" in done.stderr, done.stderr)
    ok("and the vaults are as they were", b"unborn" in c.run("vault", "status", new.endpoint).stdout and
       roster("ben")["serial"] == before)
    asked = agree("home", "ben", *command)
    ok("the request shows the change", b"Add the vault " + new.id.encode() in asked.stderr, asked.stderr)
    usable("keys are usable before the vaults have the configuration")
    join("fresh", "--identity", "ben/identity.pem")
    changes("the same command goes on after the request is applied", members, *command, "--dir", "ben")
    ok("the setting from the other desk stays", config("ben")["limits"] == {"log_days": 90}, config("ben"))
    ok("the new vault is the successor", roster("ben")["successors"] == [{"from": four[0].id, "to": new.id}])
    usable("no key is frozen")
    ok("one administrator has ended the previous configuration", accepted_configurations() == {roster()["config"]})
    return members


def upgrade(operator, members):
    """The desk `fresh` has seen none of the configurations, and has a sole owner's stale files."""
    for name in "vaults", "vaults.profile", "config.json", "constellation.json", "constellation.next.json":
        c.write("fresh/" + name, b"{}")
    old, new = members[0], new_host(operator)
    changes("a desk that only joined adds a vault", members + [new], "add", new.endpoint, "--succeeds", old.endpoint,
            "--dir", "fresh", "--sign-with", "home/identity.pem")
    ok("and keeps the settings", config("fresh")["limits"] == {"log_days": 90})
    done = c.run("key", "hand-over", "--key", "db", "--from", old.id, "--to", new.id, "--allow-unreachable")
    ok("one administrator hands a share over to the named successor", done.returncode == 0, done.stderr)
    c.must("key", "create", "--type", "ed25519", "--name", "only", "--replicas", "1", "--vault", members[1].id)
    done = c.run("constellation", "remove", members[1].endpoint, "--yes", "--dir", "fresh")
    ok("a key that another desk made is not lost with its vault",
       b"only would be lost" in done.stderr and done.returncode, done)
    agree("home", "fresh", "remove", old.endpoint, "--yes")
    shutil.rmtree(c.path("fresh"))
    members = members[1:] + [new]
    changes("the desk that applied a removal finishes it", members, "resume")
    ok("and retires the vault", until(lambda: old.events("retires")))
    usable("the key is still usable")
    return members


def settings(members):
    c.write("limits.json", b'{"limits": {"log_days": 30}}')
    agree("home", "ben", "set", "--with", "limits.json")
    changes("a repeated `set` needs no second request", members, "set", "--with", "limits.json", "--dir", "ben")
    serial = config("ben")["serial"]
    c.write("limits.json", b'{"limits": {"log_days": 60}}')
    agree("home", "ben", "set", "--with", "limits.json")
    join("last", "--identity", "ben/identity.pem")
    refused("a desk that lacks the configuration", "team apply", "resume", "--dir", "last")
    changes("a configuration that is lost with its desk is replaced", members, "resume", "--force", "--dir", "last",
            "--sign-with", "home/identity.pem")
    ok("by one with the earlier settings",
       (config("last")["serial"], config("last")["limits"]) == (serial + 1, {"log_days": 30}), config("last"))
    both = ["--sign-with", "ben/identity.pem"]
    members[0].rate("OutOfDate")
    until(lambda: b"unaccepted" in c.run("constellation", "status").stdout)
    changes("a TCB status is accepted", members, "set", "--tcb", "OutOfDate", *both)
    changes("and stays so when another desk sets the replicas", members, "set", "--replicas", "2", "--dir", "last",
            "--sign-with", "home/identity.pem")
    ok("in the roster", roster("last")["replicas"] == 2)
    changes("the quorum changes whom the vaults trust", members, "set", "--pin-witnesses", "--yes", *both)
    usable("which freezes no key that only the team owns")
    ok("but one with a second owner", b"frozen" in c.run("key", "status", "--key", "shared").stdout)


def test():
    operator, four = set_up()
    settings(upgrade(operator, replace(operator, four)))


play(test, end)
