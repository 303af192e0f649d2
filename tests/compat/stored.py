#!/usr/bin/env python3
"""What a release stored opens today, whole. write_fixture.py describes the keys. TAP.

    stored.py COMMIT
"""
import json
import os
import sys

from released import Commands, Folder, secret
from harness.e2e_scene import ok, play, work

YEAR = 365 * 86400
# The fixture names the commands of its own release.
SUCCESSORS = {("policy", "show"): ("policy", "render"), ("approval", "verify"): ("approval", "show")}
# For these commands only the fields and their types are compared: the values describe running processes.
FIELDS_ONLY = (["dev", "status"], ["vault", "list"], ["vault", "status"])
# Likewise for these fields: a receipt ends with the newest checkpoint.
VOLATILE = {"receipt"}
ARCHIVES = {"49fe2ed": "0.1.0/initial/stored.tar.gz", "5eb86461": "0.1.0/stored.tar.gz"}
f = Folder(work, os.environ["PLEIAD"], os.path.join(os.path.dirname(__file__), ARCHIVES[sys.argv[1]]))


def losses(old, new, values, at=""):
    """Where `new` lacks something that `old` has. Objects and arrays may have grown."""
    if type(old) is not type(new):
        return [f"{at}: was {old!r:.80}, is {new!r:.80}"]
    if isinstance(old, dict):
        return [loss for name in old for loss in (
            losses(old[name], new[name], values and name not in VOLATILE, f"{at}/{name}") if name in new
            else [f"{at}/{name}: missing"])]
    if isinstance(old, list):
        nearest = [min((losses(item, other, values, f"{at}/{i}") for other in new), key=len,
                       default=[f"{at}/{i}: missing"]) for i, item in enumerate(old)]
        return [loss for found in nearest for loss in found]
    return [f"{at}: was {old!r:.80}, is {new!r:.80}"] if values and old != new else []


def recovers(name, *more):
    result = f.run("key", "recover", *f.key(name), *more)
    return result.returncode == 0 and result.stdout == secret(name), result.stderr


def refuses(name, reason, *more):
    result = f.run("key", "recover", *f.key(name), *more)
    status = 3 if reason.startswith("PROFILE") else 1  # no acceptable vault, or a denial
    return result.returncode == status and not result.stdout and reason.encode() in result.stderr, result.stderr


def migration():
    before = f.read("home/vaults")
    result = f.must("dev", "up")
    ok("dev up says which vaults it moved", result.stderr.count(b"moved all its keys") == 2, result.stderr)
    ok("and what to do next", b"pleiad identity anchor" in result.stdout, result.stdout)
    ok("the vaults keep their identities", f.read("home/vaults") == before)
    opened = [json.loads(line) for line in f.read("home/log/vault-1.log").splitlines() if b'"log-open"' in line][-1]
    ok("a snapshot was loaded, and entries after it", 0 < int(opened["from_snapshot"]) < int(opened["entries"]), opened)
    f.write("anchor.json", f.read("old-anchor.json"))
    ok("the old anchor is read, and does not accept the new build", *refuses("late-plain", "PROFILE_MEASUREMENT"))
    f.new_anchor()


def same_outputs():
    ok("the comparison notices a lost field, element and value",
       len(losses({"a": 1, "b": [2], "c": 3}, {"b": [], "c": 4, "d": 5}, True)) == 3)
    for command, old in f.manifest["outputs"]:
        today = SUCCESSORS.get(tuple(command[:2]), command[:2])
        lost = losses(old, f.json(*today, *command[2:]), command not in FIELDS_ONLY)
        ok(f"`{' '.join(command)}` prints what it did", not lost, *lost[:10])


def owner_keys(when):
    for kind in ("plain", "changed", "staged"):
        ok(f"{when}-{kind} is recovered", *recovers(f"{when}-{kind}"))
    ok(f"{when}-destroyed stays destroyed", *refuses(f"{when}-destroyed", "DENIED"))
    ok(f"{when}-frozen stays frozen", *refuses(f"{when}-frozen", "it is frozen"))
    ok(f"{when}-deleted stays deleted", *refuses(f"{when}-deleted", "it is deleted"))
    f.must("key", "restore", *f.key(f"{when}-deleted"))
    for kind in ("frozen", "deleted"):
        f.must("key", "unfreeze", *f.key(f"{when}-{kind}"))
        ok(f"{when}-{kind} can be brought back", *recovers(f"{when}-{kind}"))
    ok(f"{when}-quota has one export left", *recovers(f"{when}-quota", "--linger", "5000"))
    ok("and no more", *refuses(f"{when}-quota", "is used up"))
    approved = f"{when}-approved"
    asker = ["--identity", "asker.pem", "--approval"]
    ok(f"{approved}: a spent approval stays spent", *refuses(approved, "SPENT", *asker, approved + ".spent"))
    ok("an unused one is accepted", *recovers(approved, *asker, approved + ".unused"))
    f.promote(f"{when}-staged", "billing-v3")
    profiles = [vault["profiles"] for vault in f.json("profile", "list", *f.key(f"{when}-staged"))]
    ok("the staged profile is promoted", profiles == [["billing-v1", "billing-v2", "billing-v3"]] * 2, profiles)


def opens_disk():
    result = f.run(*f.app("luks", "open", "--test", "--anchor", "anchor.json", "disk.img"))
    return result.returncode == 0, result.stderr


def application_keys():
    ok("the LUKS header opens", *opens_disk())

    def split(name):
        return f.run(*f.app("key", "split", "-n", "2", "--name", name, "--grant", "grant.json", *f.key(name, False)),
                     stdin=secret(name))

    def recover(name):
        return f.run(*f.app("key", "recover", *f.key(name, False)))

    made = split("granted")
    ok("the old grant makes a new key", recover("granted").stdout == secret("granted"), made.stderr)
    made = split("third")
    ok("and its earlier use still counts", made.returncode == 1 and b"GRANT" in made.stderr, made.stderr)
    ok("a policy that pins the old application refuses the new one", recover("pinned").returncode == 1)
    f.write("new.profile", f.app_profile())
    f.must("profile", "stage", *f.key("pinned"), "--app", "billing", "--name", "billing-v2", "new.profile")
    f.promote("pinned", "billing-v2")
    ok("until its owner promotes that", recover("pinned").stdout == secret("pinned"))


def witnessed():
    with Commands(f.path("witnessed"), f.pleiad) as w:
        w.env = {**f.env, "PLEIAD_HOME": w.path("home")}
        w.must("dev", "up")
        w.new_anchor()
        for name in ("early-plain", "late-plain"):
            result = w.run("key", "recover", *w.key(name))
            ok(f"vaults that witness each other return {name}", result.stdout == secret(name), result.stderr)


def years_later():
    f.must("dev", "down")
    f.set_age(5 * YEAR)
    for name in os.listdir(f.path("home/authority/collateral")):  # file times do not follow the shifted clock
        os.utime(f.path("home/authority/collateral", name), (0, 0))
    result = f.must("dev", "up")
    ok("a second start moves nothing", b"moved" not in result.stderr + result.stdout.lower(), result.stderr)
    for name in ("early-plain", "late-deleted"):
        ok(f"five years later {name} is recovered from a log of both builds", *recovers(name))
    ok("and the LUKS header opens", *opens_disk())


def test():
    migration()
    same_outputs()
    owner_keys("early")
    owner_keys("late")
    application_keys()
    shares = f.run("share", "combine", "shares/share-1.share", "shares/share-3.share")
    ok("share files combine", shares.stdout == secret("shares"), shares.stderr)
    witnessed()
    years_later()


play(test, lambda: f.run("dev", "down"))
