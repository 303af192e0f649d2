#!/usr/bin/python3
"""A policy under which a key would be lost is refused before anything is stored."""
import json
import os

from harness.e2e_callers import main
from commands import example, must, owner_policy, run, save
from harness.e2e_scene import ok, path

KEY = ["--anchor", "anchor.json", "--descriptor", "key"]


def split(policy, *more):
    return run("key", "split", "-k", "2", "-n", "2", "--name", "k", "--policy", save("policy.json", policy), *KEY,
               *more, stdin=b"secret")


def refused(name, done, *words):
    ok(name, done.returncode == 1 and all(word in done.stderr for word in words), done.returncode, done.stderr)


def with_app(name):
    policy = example(name)
    policy["profiles"]["billing-v1"]["measurements"]["mrenclave"] = ["ab" * 32]
    return policy


def at_creation():
    save("billing.profile", with_app("disk.json")["profiles"]["billing-v1"])
    grant = ["grant", "issue", "--policy", save("disk.json", example("disk.json")), "--out", "grant.json"]
    refused("a misspelt --set", run(*grant, "--set", "profiles.biling-v1=@billing.profile"),
            "POLICY_UNUSED", "no principal uses profile `biling-v1`", "`billing-v1` still has its all-zero measurement")
    refused("a grant for a template", run(*grant, "--profile", "billing-v1"), "POLICY_PLACEHOLDER", "billing-v1")
    refused("a split under a template", split(example("disk-sealed.json")), "POLICY_PLACEHOLDER", "billing-v1")
    refused("a typed key under a template",
            run("key", "create", "--name", "signer", "--type", "ed25519", "--policy", "disk.json"),
            "POLICY_PLACEHOLDER")
    refused("a share that may only sign", split(owner_policy("sign")), "POLICY_UNUSABLE", "/operations")
    policy = owner_policy("sign")
    policy["mutability"] = {"operations": {"by": ["owner/*"]}}
    policy.pop("lifecycle", None)
    refused("even if its rules could be changed later", split(policy), "POLICY_UNUSABLE", "nobody read the secret")
    refused("a signing key that may only wrap",
            run("key", "create", "--name", "signer", "--type", "ed25519", "--policy",
                save("wrap.json", owner_policy("wrap"))),
            "POLICY_UNUSABLE")
    policy = owner_policy()
    policy["operations"].append({"id": "never", "deny": ["export"], "to": ["*"]})
    refused("a rule that always denies export", split(policy), "POLICY_UNUSABLE")
    policy = owner_policy()
    policy["principals"]["clients"] = {"ci": {"kind": "key", "spki_sha256": "0" * 64}}
    policy["principals"]["owner"]["me"]["spki_sha256"] = "1" * 64
    policy["operations"][0]["to"] = ["clients/ci"]
    refused("a placeholder as the only user", split(policy), "POLICY_UNUSABLE", "placeholder principals")
    ok("nothing was written", not os.path.exists(path("key")) and not os.path.exists(path("grant.json")))
    ok("the right --set is accepted", run(*grant, "--set", "profiles.billing-v1=@billing.profile").returncode == 0)


def checking():
    done = run("policy", "check", "disk.json")
    ok("policy check passes a template with a warning", done.returncode == 0 and "all-zero" in done.stderr, done.stderr)
    policy = with_app("disk.json")
    done = run("policy", "check", save("policy.json", policy))
    ok("and a complete policy without one", done.returncode == 0 and not done.stderr, done.stderr)
    policy["profiles"]["billing-v1"] = {"tee": "sim-tdx", "measurements": {"mrtd": ["ab" * 48], "rtmr3": ["00" * 48]},
                                        "tcb": ["UpToDate"], "platforms": "any"}
    done = run("policy", "check", save("policy.json", policy))
    ok("an unused register may be zero", done.returncode == 0 and not done.stderr, done.stderr)


def at_change():
    policy = with_app("disk.json")
    done = split(policy)
    ok("a complete policy is accepted", done.returncode == 0, done.stderr)
    before = must("policy", "render", "--json", *KEY)
    refused("policy set with a template", run("policy", "set", "--yes", *KEY, "disk.json"), "POLICY_PLACEHOLDER")
    policy["profiles"]["spare"] = json.loads(json.dumps(policy["profiles"]["billing-v1"]).replace("ab", "cd"))
    refused("policy set with an unused profile", run("policy", "set", "--yes", *KEY, save("policy.json", policy)),
            "POLICY_UNUSED", "spare")
    ok("the policy is unchanged", must("policy", "render", "--json", *KEY) == before)


def test():
    must("dev", "up", "--sole-owner", "--replicas", "1", "--threshold", "1", "-n", "2")
    must("identity", "anchor", "--out", "anchor.json")
    at_creation()
    checking()
    at_change()


main(test)
