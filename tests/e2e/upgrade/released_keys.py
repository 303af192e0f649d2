#!/usr/bin/env python3
"""Keys that release 49fe2ed stored are reshared and handed over, as far as their policies allow."""
import json
import os

from harness.upgrades import Folder, ok, play, refused, secret, work

f = Folder(work, os.environ["PLEIAD"])
ids = []


def reshare(name, *args):
    return f.run("key", "reshare", *f.key(name), *args)


def recovers(name):
    return f.run("key", "recover", *f.key(name)).stdout == secret(name)


def hand_over(name):
    return f.run("key", "hand-over", "--key", name + ".key", "--from", ids[0], "--to", ids[2])


def reshared():
    f.must("dev", "up", "--add", "1")
    f.new_anchor()
    ids.extend(v["vault_id"] for v in f.json("dev", "status")["vaults"])
    for name in "early-plain", "late-changed", "early-staged", "late-quota":
        done = reshare(name, "-n", "3", "--json")
        ok(f"{name} is reshared", done.returncode == 0 and json.loads(done.stdout)["old_left"] == 0 and recovers(name),
           done.stderr)
    ok("a promoted profile is kept",
       "billing-v2" in f.json("policy", "render", *f.key("early-staged"))[0]["policy"]["profiles"])
    refused("early-frozen is not", reshare("early-frozen"), "STATE")
    for name in "late-deleted", "late-approved", "pinned":
        refused(f"{name} is not", reshare(name), "RECOVER_FEW")
    done = reshare("late-approved", "--identity", "asker.pem", "--approval", "late-approved.unused")
    ok("an approval of the release allows a reshare", done.returncode == 0, done.stderr)
    done = f.run(*f.app("luks", "reshare", "--grant", "grant.json", "--anchor", "anchor.json", "disk.img"))
    opened = f.run(*f.app("luks", "open", "--test", "--anchor", "anchor.json", "disk.img"))
    ok("the disk is reshared under its old grant", done.returncode == opened.returncode == 0,
       done.stderr, opened.stderr)


def handed_over():
    """No policy of the fixture lists `vault_profiles` as changeable, so its keys reach new vaults by reshare."""
    refused("a key without vault profiles is not handed over", hand_over("late-plain"), "DENIED")
    policy = {**f.json("policy", "render", *f.key("late-plain"))[0]["policy"],
              "vault_profiles": {"next": json.loads(f.read("home/vaults.profile"))}}
    f.write("policy.json", json.dumps(policy).encode())
    refused("nor can it be given any",
            f.run("policy", "set", "--yes", *f.key("late-plain"), "policy.json"), "vault_profiles")
    ok("it still works", recovers("late-plain"))


play(f, reshared, handed_over)
