#!/usr/bin/env python3
"""An application with one anchor and its first descriptors outlives the upgrade of all its vaults."""
import glob
import json
import os
import shutil

from harness.compat_released import Commands
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
SECRET = b"the secret"
c = Commands(work, os.environ["PLEIAD"])


def app(*args, stdin=b""):
    """Runs as the attested application, in a folder that has only the simulator's root."""
    return c.run(*c.app(*args, "--anchor", "anchor.json", "--dir", "app"), stdin=stdin)


def works(name):
    recovered, signed = app("key", "recover", "--descriptor", "db.key"), app("sign", "--key", "signer.key", "message")
    ok(name, recovered.stdout == SECRET and signed.stdout == c.read("signature"), recovered.stderr, signed.stderr)


def refused(name, done, code):
    ok(name, done.returncode != 0 and not done.stdout and code.encode() in done.stderr, done.stderr)


def show(anchor="anchor.json"):
    return c.run("vault", "list", "--signed", "--json", "--dir", "app", "--anchor", anchor)


def serial(done):
    return done.returncode == 0 and json.loads(done.stdout)["statement"]["serial"]


def forget():
    """Removes the list that the application has saved."""
    for saved in glob.glob(c.path("app", "vault-list.*.seen")):
        os.remove(saved)


def vaults():
    return {v["number"]: v for v in c.json("dev", "status")["vaults"]}


def policy(operation):
    with open(os.path.join(HERE, "..", "disk.json")) as f:
        document = json.load(f)
    document["profiles"]["billing-v1"] = json.loads(c.app_profile())
    document["operations"][0]["allow"] = [operation, "describe"]
    document["staging"] = {"by": ["owner/*"]}
    c.write(operation + ".json", json.dumps(document).encode())
    return operation + ".json"


def create_keys():
    c.must("dev", "up", "--sole-owner", "--replicas", "1", "--threshold", "1", "--vaults", "2")
    os.mkdir(c.path("app"), 0o700)
    os.symlink(c.path("home", "authority"), c.path("app", "authority"))
    shutil.copy(c.path("home", "anchor.json"), c.directory)
    c.write("message", b"a message")
    c.must("key", "split", "--name", "db", "-k", "2", "-n", "2", "--policy", policy("export"), stdin=SECRET)
    c.must("key", "create", "--type", "ed25519", "--name", "signer", "--policy", policy("sign"),
           "--vault", vaults()[1]["vault_id"])
    for name in "db", "signer":
        shutil.copy(c.path("home", "keys", name + ".key"), c.directory)
    c.write("signature", app("sign", "--key", "signer.key", "message").stdout)
    ok("the application signs", c.read("signature"))
    works("it obtains the list from the vaults, and uses both keys")
    c.must("grant", "issue", "--policy", "export.json", "--profile", "billing-v1", "--out", "grant.json")
    done = app("key", "split", "--name", "own", "-k", "2", "-n", "2", "--grant", "grant.json",
               "--descriptor", "own.key", stdin=SECRET)
    ok("it creates a key in the listed vaults", done.returncode == 0, done.stderr)


def listed(folder):
    return [v["vault_id"] for v in c.json("vault", "list", "--dir", folder)]


def one_reader():
    everything = listed("home")
    os.mkdir(c.path("copy"), 0o700)
    for name in "authority", "owner.pem", "instance", "vault-list.json":
        os.symlink(c.path("home", name), c.path("copy", name))
    done = c.run("key", "create", "--dir", "copy", "--type", "ed25519", "--name", "k", "--vault", everything[3])
    ok("the signed list alone gives a folder its vaults and profiles",
       listed("copy") == everything and done.returncode == 0, done.stderr)
    c.write("copy/vaults", everything[0].encode() + b"@moved:1\n")
    ok("the file `vaults` changes an address, but removes no signed vault",
       listed("copy") == everything and c.json("vault", "list", "moved", "--dir",
                                               "copy")[0]["vault_id"] == everything[0])
    ok("a host selects all its vaults", len(c.json("vault", "list", "127.0.0.1")) == 4)
    refused("and the start of its name selects none", c.run("vault", "list", "127.0.0"), "none of the folder's")
    os.remove(c.path("copy", "vault-list.json"))
    ok("a folder without a list has the vaults of that file", listed("copy") == everything[:1])


def upgrade():
    with open(os.environ["VAULTD_SIM"], "rb") as f:
        c.write("second-build", f.read() + b"2\n")
    os.chmod(c.path("second-build"), 0o700)
    c.must("dev", "up", "--add", "2", "--program", "3=second-build", "--program", "4=second-build")
    shutil.copy(c.path("home", "vault-3.profile"), c.path("home", "vaults-next.profile"))
    shutil.copy(c.path("home", "vault-list.json"), c.path("old.json"))
    current = serial(c.run("vault-list", "sign", "--json"))
    ok("signing the same list again keeps its serial", serial(c.run("vault-list", "sign", "--json")) == current == 3)
    c.write("pinned.json", c.must("identity", "anchor").stdout)
    done = c.run("key", "create", "--type", "ed25519", "--name", "new", "--vault", vaults()[3]["vault_id"],
                 "--anchor", "pinned.json")
    ok("an anchor that is written again has the new build", done.returncode == 0, done.stderr)
    one_reader()
    c.key = lambda name: ["--key", name]
    for name in "db", "signer":
        c.must("profile", "stage", "--key", name, "--vault", "--name", "next", "home/vaults-next.profile")
        c.promote(name, "next")
    v = vaults()
    os.remove(c.path("home", "keys", "new.key"))
    c.must("key", "hand-over", "--all", "--from", v[1]["vault_id"], "--to", v[3]["vault_id"])
    c.must("vault-list", "sign", "--successor", v[1]["vault_id"][:8] + "=" + v[3]["vault_id"][:8])
    ok("a vault with a successor is no longer the folder's", v[1]["vault_id"] not in listed("home"))
    works("its old descriptors lead to the successor of a vault")
    c.env["PLEIAD_VAULT_LIST"] = "old.json"
    ok("an older list in its file is superseded", serial(show()) == 4, show())
    del c.env["PLEIAD_VAULT_LIST"]
    c.must("key", "hand-over", "--all", "--from", v[2]["vault_id"], "--to", v[4]["vault_id"])
    c.must("dev", "up", "--drop", "1", "--successor", "2=4")
    ok("dropped vaults are gone, and the others keep their numbers", list(vaults()) == [3, 4])
    works("with every first vault gone, it goes on with the list that it saved")
    forget()
    c.env["PLEIAD_VAULT_LIST"] = v[4]["endpoint"]
    works("without that, one unmeasured address is enough")
    forget()
    c.env["PLEIAD_VAULT_LIST"] = "old.json"
    works("and so is an older list that names a current vault")
    del c.env["PLEIAD_VAULT_LIST"]


def refusals():
    forget()
    v = vaults()
    text = c.read("home/vault-list.json")
    c.write("app/vault-list.json", b"\xef\xbb\xbf" + json.dumps(json.loads(text), indent=2).encode() + b"\r\n")
    ok("a list may be reformatted", serial(show()) == 5, show())
    c.write("later.json", c.must("identity", "anchor", "--follow", "--min-serial", "6").stdout)
    refused("an anchor's minimum serial is enforced", show("later.json"), "VAULT_LIST_OLD")
    c.write("sourceless.json", json.dumps(dict(json.loads(c.read("anchor.json")), sources=[])).encode())
    c.write("app/vault-list.json", text.replace(b'"serial":5', b'"serial":9'))
    refused("an edited list is refused", show("sourceless.json"), "VAULT_LIST_FORM")
    c.must("identity", "new", "--dir", "other")
    for name in "vaults", "vaults-next.profile", "vaults.profile":
        shutil.copy(c.path("home", name), c.path("other"))
    c.must("vault-list", "sign", "--dir", "other", "--offline")
    shutil.copy(c.path("other", "vault-list.json"), c.path("app"))
    refused("as is another owner's", show("sourceless.json"), "VAULT_LIST_FORM")
    refused("a successor must be listed", c.run("vault-list", "sign", "--successor", v[3]["vault_id"] + "=" + "0" * 64),
            "one of the listed")

    lines = c.read("home/vaults")
    c.write("home/vaults", lines.splitlines(True)[0])
    c.must("vault-list", "sign")
    c.write("app/vault-list.json", c.read("home/vault-list.json"))
    refused("a vault that left the list is not used", app("key", "recover", "--descriptor", "home/keys/db.key"),
            "VAULT_UNLISTED")
    c.write("home/vault-list.json", text)
    c.write("home/vaults", lines)
    refused("a vault refuses an older list", c.run("vault-list", "sign"), "VAULT_LIST_OLD")
    c.write("home/vault-list.json", b"")
    c.env["PLEIAD_VAULT_LIST"] = v[3]["endpoint"]
    c.write("home/vault-list.json", c.must("vault", "list", "--signed", "--anchor", "anchor.json", "--json").stdout)
    del c.env["PLEIAD_VAULT_LIST"]
    ok("a lost list is restored from the vaults", serial(c.run("vault-list", "sign", "--json")) == 7)
    os.remove(c.path("home", "vaults-next.profile"))
    c.must("vault-list", "sign", "--offline")
    c.write("app/vault-list.json", c.read("home/vault-list.json"))
    refused("a list that its vaults do not satisfy is not confirmed", show("sourceless.json"), "VAULT_LIST_UNCONFIRMED")


def test():
    create_keys()
    upgrade()
    refusals()


play(test, lambda: c.run("dev", "down"))
