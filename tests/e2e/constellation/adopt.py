#!/usr/bin/env python3
"""`pleiad team init --adopt`: a team takes over a sole owner's hosts and keys."""
import glob
import json
import os
import shutil
import subprocess

from membership import SECRET, SIMD, c, changes, end, new_host, usable
from harness.e2e_scene import ok, play, until

ADOPT = ["team", "init", "ann", "--adopt", "--no-passphrase", "--json"]


def outcomes(done):
    return {row["key"]: row["outcome"] for row in json.loads(done.stdout or "[]")}


def policy(name):
    return c.json("policy", "render", "--key", name)[0]["policy"]


def key_of(person):
    return {"kind": "key", "spki_sha256": c.json("identity", "new", "--out", person + ".pem")["spki_sha256"]}


def signs(key, *options):
    return c.run("sign", "--key", key, *options, "message").returncode == 0


def make_keys():
    c.write("message", b"release 1.0")
    c.must("key", "split", "--name", "db", "-k", "2", "-n", "4", stdin=SECRET)
    c.must("key", "create", "--type", "ed25519", "--name", "plain")
    shared = policy("plain")
    shared["principals"].update(clients={"ci": key_of("ci")}, managers={"mia": key_of("mia")})
    shared["operations"] += [
        {"id": "ci", "to": ["clients/*"], "allow": ["sign", "describe"]},
        {"id": "gated", "to": ["clients/ci"], "allow": ["rotate"],
         "when": {"approvals": {"of": ["managers/*"], "at_least": 1, "fresh_for": "15m"}}}]
    fixed = policy("plain")
    del fixed["mutability"]["principals.owner"]
    for name, document in ("shared", shared), ("fixed", fixed):
        c.write("policy.json", json.dumps(document).encode())
        c.must("key", "create", "--type", "ed25519", "--name", name, "--policy", "policy.json")


def old_application():
    """It has the anchor and the descriptor from before the adoption, and nothing else."""
    return signs("shared.key", "--dir", "app", "--anchor", "old-anchor.json", "--identity", "ci.pem")


def terms(hosts):
    return {"min_svn": 1, "tcb": ["UpToDate"], "collateral_max_age": "90d",
            "platforms": [c.json("vault", "status", host.endpoint)["evidence"]["platform"] for host in hosts]}


def has_terms(name, profiles, wanted):
    ok(name, [{term: profile.get(term) for term in wanted} for profile in profiles] == [wanted], profiles)


def narrow_profile(four):
    c.write("home/vaults.profile", json.dumps({**json.loads(c.read("home/vaults.profile")), **terms(four)}).encode())
    c.must("vault-list", "sign")
    c.write("limits.json", b'{"limits": {"log_days": 60}}')
    c.must("constellation", "set", "--with", "limits.json")
    has_terms("a sole owner's change keeps the profile's terms",
              c.json("vault", "list", "--signed")["statement"]["vault_profiles"], terms(four))


def set_up():
    operator = c.json("constellation", "init", "--replicas", "2", "--threshold", "1")["operator"]
    done = c.run(*ADOPT)
    ok("a folder without vaults is not adopted", done.returncode == 2 and b"cannot be" in done.stderr, done.stderr)
    subprocess.run([SIMD, "--new-authority", c.path("home", "authority")], check=True, capture_output=True)
    four = [new_host(operator) for _ in range(4)]
    c.must("constellation", "add", *[h.endpoint for h in four], "--yes")
    narrow_profile(four)
    make_keys()
    os.mkdir(c.path("app"), 0o700)
    os.symlink(c.path("home", "authority"), c.path("app", "authority"))
    c.write("old-anchor.json", c.read("home/anchor.json"))
    c.write("shared.key", c.read("home/keys/shared.key"))
    ok("a team is not founded there without --adopt", b"--adopt" in c.run("team", "init", "ann").stderr)
    four[3].kill()
    done = c.run(*ADOPT)
    ok("a vault that is down stops the adoption before it begins",
       b"must serve" in done.stderr and not os.path.exists(c.path("home", "team.json")), done.stderr)
    four[3].start()
    until(lambda: c.run("constellation", "status").returncode == 0)
    return four


def adopt(four):
    four[0].restarts_on_request = False
    with subprocess.Popen([c.pleiad, *ADOPT], env=c.env, cwd=c.directory, stderr=subprocess.DEVNULL) as first:
        four[0].wait()
        first.kill()
    four[0].restarts_on_request = True
    four[0].start()
    ok("an unfinished adoption allows no other change", b"--adopt" in c.run("constellation", "resume").stderr)
    descriptor = c.read("home/keys/plain.key")
    os.rename(c.path("home", "keys"), c.path("keys"))
    c.must(*ADOPT)
    shutil.copytree(c.path("keys"), c.path("home", "keys"), dirs_exist_ok=True)
    four[1].kill()
    done = c.run(*ADOPT)
    ok("a key whose vault is down is left for later", done.returncode == 3 and outcomes(done)["db"] == "failed", done)
    four[1].start()
    until(lambda: c.run("constellation", "status").returncode == 0)
    done = c.run(*ADOPT)
    ok("the same command finishes it, and names the key whose owner cannot change", done.returncode == 0 and
       outcomes(done)["db"] == "changed" and outcomes(done)["fixed"] == "skipped", done)
    done = c.run(*ADOPT)
    ok("it can be repeated", done.returncode == 0 and
       outcomes(done) == {"db": "already", "plain": "already", "shared": "already", "fixed": "skipped"}, done)
    ok("descriptors stay as they were", c.read("home/keys/plain.key") == descriptor)
    usable("the member recovers a split key")
    ok("and signs", signs("plain"))
    ok("an application with the old anchor signs", old_application())
    ok("owner.pem has lost its power over adopted keys", not signs("plain", "--dir", "home/former-owner"))
    ok("and keeps the other", signs("fixed", "--dir", "home/former-owner"))
    rules = {rule["id"]: rule for rule in policy("shared")["operations"]}
    ok("wildcards do not take in the team",
       rules["ci"]["to"] == ["clients/ci"] and rules["gated"]["when"]["approvals"]["of"] == ["managers/mia"], rules)
    c.must("key", "create", "--type", "ed25519", "--name", "new")
    ok("new keys have the folder's number of replicas", len(json.loads(c.read("home/keys/new.key"))["vaults"]) == 2)


def maintain(members):
    os.remove(c.path("home", "operator.pem"))
    operator = c.json("constellation", "init")["operator"]
    c.must("team", "invite", "--out", "invitation.json")
    c.must("join", "invitation.json", "--dir", "other", "--identity", "home/identity.pem")
    holder = json.loads(c.read("home/keys/plain.key"))["vaults"][0]["vault_id"]
    lost, new = next(h for h in members if h.id == holder), new_host(operator)
    lost.kill()
    members = [h for h in members if h is not lost] + [new]
    changes("the team replaces a vault", members, "add", new.endpoint, "--replace", lost.endpoint)
    roster = json.loads(c.read(glob.glob(c.path("home", "rosters.*.json"))[0]))["rosters"][-1]["roster"]
    has_terms("which keeps them too, with the new machine for the lost one", roster["vault_profiles"], terms(members))
    ok("the old anchor follows", old_application())
    ok("and the new vault has the owner's list",
       any(n.startswith("vault-list.") for n in os.listdir(new.disk)))
    done = c.run("repair", "--key", "plain")
    ok("an adopted key is repaired", done.returncode == 0 and new.id.encode() in c.read("home/keys/plain.key"), done)
    c.write("limits.json", b'{"limits": {"log_days": 90}}')
    done = c.must("constellation", "set", "--with", "limits.json", "--dir", "other")
    ok("a desk without owner.pem says that old anchors need it", b"owner.pem" in done.stderr and not old_application())
    changes("resume at the other desk signs the list", members, "resume")
    ok("and the old anchor works again", old_application())
    os.remove(c.path("home", "owner.pem"))
    c.must("join", "invitation.json", "--dir", "ben", "--no-passphrase")
    c.must("team", "add", "--role", "admin", "ben=ben/identity.pem.pub", "--quorum", "2", "--sign-with",
           "ben/identity.pem")
    ok("without owner.pem, and with a quorum of two, the member still signs", signs("plain"))
    done = c.run("key", "freeze", "--key", "plain", "--dir", "ben")
    ok("and any administrator finds the key by name, and freezes it", done.returncode == 0 and not signs("plain"), done)


def test():
    four = set_up()
    adopt(four)
    maintain(four)


play(test, end)
