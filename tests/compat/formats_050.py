"""The formats that release 0.5.0 introduced, as its full deployment of deployments.py has them.

FORMATS is as in full_deployment.py. The unlinkable secret and the chained archive have their own fixtures."""
import glob
import hashlib
import itertools
import json
import os
import subprocess

from cryptography.hazmat.primitives.serialization import load_pem_public_key

from full_deployment import AGENT, AGENT_HOME, MESSAGE, QUORUM, printed
from released import secret
from harness.cosignatures import is_cosigned
from harness.e2e_scene import ok
from harness.ecdsa_keys import THRESHOLD, is_ecdsa_signature
from harness.waiting import CODE

VERSIONS = {"generated": ("1", "2"), "imported": ("1",), "late": ("1",)}
OWN_AGENT = "--dir", "web", "--fetch-policies", "--kv", "secret"


def store_p256(c):
    """A new administrator causes a snapshot, so the members of `late` are only in the entries after it."""
    def remember(name, version):
        c.write(f"{name}.{version}.pem", c.must("key", "public", "--key", name).stdout)

    subprocess.run(["openssl", "ecparam", "-genkey", "-name", "prime256v1", "-noout", "-out", c.path("whole.pem")],
                   check=True)
    c.must("key", "import", *THRESHOLD, "--name", "imported", "whole.pem")
    os.remove(c.path("whole.pem"))
    c.must("key", "create", *THRESHOLD, "--name", "generated")
    remember("generated", 1)
    c.must("key", "rotate", "--key", "generated")
    c.must("identity", "new", "--no-passphrase", "--out", "dora.pem")
    c.must("team", "add", "--role", "admin", "--quorum", "2", "dora=dora.pem.pub", *QUORUM)
    c.must("key", "create", *THRESHOLD, "--name", "late")
    for name, versions in VERSIONS.items():
        remember(name, versions[-1])


def check_p256(f):
    def signs(name, version):
        signature = f.must("sign", "--key", name, "--key-version", version, stdin=MESSAGE).stdout
        return is_ecdsa_signature(load_pem_public_key(f.read(f"{name}.{version}.pem")), signature, MESSAGE)

    for name, versions in VERSIONS.items():
        ok(f"each version of {name} signs under its recorded public key", all(signs(name, each) for each in versions))
        drill = f.json("drill", "--key", name)
        ok("all four members take part", [vault["exercised"] for vault in drill["vaults"]] == [True] * 4, drill)
    f.must("key", "reshare", "--key", "generated")
    ok("the versions outlive a reshare", all(signs("generated", each) for each in VERSIONS["generated"]))


def store_p256_default(c):
    c.must("team", "set", "--p256", "threshold", *QUORUM)
    assert any(b'"threshold_p256":true' in c.read(annex) for annex in glob.glob(c.path("home/annex.*.json")))


def check_p256_default(f):
    f.must("key", "create", "--type", "p256", "--name", "chosen")
    ok("the annex makes a new P-256 key a threshold key", json.loads(f.read("home/keys/chosen.key"))["threshold"] == 2)


def store_deleted_key(c):
    c.must("key", "create", "--type", "aes256_gcm", "--name", "cards", "--policy", "home/policies/transit.json",
           "--dir", AGENT_HOME)
    c.must("key", "delete", "--key", "cards", "--dir", AGENT_HOME)


def check_strict_rules(f):
    done = f.run("key", "destroy", "--key", "cards", "--yes", "--verbose", "--dir", AGENT_HOME)
    ok("the strict rules keep an agent from destroying a key", "before its seven days are over" in printed(done), done)


def store_own_keys(c):
    c.must("team", "invite", "--out", "invitation.json")
    c.must("join", "invitation.json", "--dir", "web", "--no-passphrase", "--role", "agent", "--out", "web.reply")
    c.must("team", "add", "--own-keys", "web.reply", *QUORUM)
    with c.agent(*OWN_AGENT) as call:
        c.write("web.ciphertext", call("PUT", "transit/encrypt/carts", plaintext="d2Vi")["ciphertext"].encode())
        assert call("PUT", "secret/data/web", data={"of": "web"})


def check_own_keys(f):
    def results(agent):
        with f.agent(*agent) as call:
            return (call("PUT", "transit/decrypt/carts", ciphertext=f.read("web.ciphertext").decode()),
                    call("GET", "secret/data/web"))

    decrypted, read = results(OWN_AGENT)
    ok("an agent uses its own key and secret", (decrypted["plaintext"], read["data"]) == ("d2Vi", {"of": "web"}))
    ok("and another agent cannot", results(AGENT) == (None, None))


def ask_to_add(c, name):
    """Returns what the command has printed."""
    c.must("identity", "new", "--no-passphrase", "--out", name + ".pem")
    return printed(c.run("team", "add", f"{name}={name}.pem.pub"))


def store_request(c):
    c.write("request.code", CODE.search(ask_to_add(c, "eve"))[1].encode())
    assert os.listdir(c.path("home/own-requests"))


def check_request(f):
    """The roster that accepts a later build ends the stored request, so its mark only has to be read."""
    said = ask_to_add(f, "fay")
    ok("a folder that has marked a request as its own makes another", CODE.search(said), said)


def store_backup(c):
    c.must("repair", "--all")
    c.must("maintain", "--once", "--dir", "home/maintainer", "--backup", "backups")
    listings = glob.glob(c.path("home/**/keys/.records/.guarded"), recursive=True)
    assert any(b"pleiad-listing-3" in c.read(listing) for listing in listings)


def check_backup(f):
    done = f.run("constellation", "backup", "--verify", "backups")
    ok("a backup with these keys verifies", done.returncode == 0, done)
    done = f.run("maintain", "--once", "--dir", "home/maintainer", "--backup", "backups")
    ok("the maintainer works with its kept listings", done.returncode == 0, done)


def defer_pages(c):
    """The witnesses defer their cosignatures in the rounds of KV writes, which the log then has.

    The writer repeats this just before the vaults stop, so that they start with deferred pages."""
    for _ in range(3):
        c.must("kv", "put", "secret/last", "--field", "v", "--dir", AGENT_HOME, stdin=secret("last"))


def check_pages(f):
    ok("the secret whose cosignatures were deferred is read",
       f.must("kv", "get", "secret/last", "--field", "v", "--dir", AGENT_HOME).stdout == secret("last"))
    endpoints = {vault["vault_id"]: vault["endpoint"] for vault in f.json("dev", "status")["vaults"]}
    vaults = [vault["evidence"] for vault in f.json("vault", "status")]
    pages = []
    for witness, log in itertools.permutations(vaults, 2):
        origin = hashlib.sha256(log["log_key"].partition("+")[0].encode()).hexdigest()
        url = f'https://{endpoints[witness["vault_id"]]}/witness/{origin}/checkpoint'
        page = subprocess.run(["curl", "--silent", "--insecure", "--http2", "--noproxy", "*", url], env=f.env,
                              capture_output=True, text=True, check=True).stdout
        pages.append(is_cosigned(page, witness["witness_key"]))
    ok("each witness shows a valid cosignature for each peer", pages == [True] * 12, pages)


FORMATS = [(store_p256, check_p256), (store_p256_default, check_p256_default), (store_deleted_key, check_strict_rules),
           (store_own_keys, check_own_keys), (store_backup, check_backup), (store_request, check_request),
           (defer_pages, check_pages)]
