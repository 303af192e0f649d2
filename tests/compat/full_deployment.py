"""The formats that release 0.4.0 introduced, as the full deployment of deployments.py has them.

FORMATS pairs the function that stores each of them with the one that uses it. The first gets the commands of that
release, and the second the unpacked folder."""
import glob
import json
import os
import re
import shutil
import signal
import time

from released import secret
from harness import holds, native_socket as native
from harness.agents import Agent, UnixHTTP, vec
from harness.e2e_scene import ok, until
from harness.issuers import Key

AGENT_HOME, BEN = "home/agent1", "home/ben"
AGENT = ("--dir", AGENT_HOME, "--policy", "home/policies/transit.json", "--kv", "secret",
         "--kv-policy", "home/policies/kv.json")
QUORUM = "--sign-with", BEN + "/identity.pem"
NO_MAINTAINER = "--team", "--no-maintainer"
MESSAGE = b"a message"
SHOP = "--app", "shop"
AS_MAINTAINER = "--dir", "home/maintainer"
ALLOW_BEN = "--key", "narrowed", "--to", "ben", "--op", "sign"
LABEL, NO_SIGN = b"two\nlines", b"\1"  # either needs `labels2`


def printed(done):
    return (done.stdout + done.stderr).decode()


def restore_without_a_key(c):
    """Loses all vaults, and with them a key that is newer than the backup."""
    c.must("key", "create", "--name", "saved", "--type", "ed25519", "--replicas", "3")
    c.must("constellation", "backup", "restored")
    c.must("key", "create", "--name", "unsaved", "--type", "ed25519", "--replicas", "3")
    c.must("dev", "lose", "1", "2", "3", "4")
    lead = "restore", "restored", "--yes", *QUORUM
    assert c.json(*lead) == {"next": "open"}
    for custodian in "home/custodian1", "home/custodian2":
        c.env["GNUPGHOME"] = c.path(custodian, "gnupg")
        c.must("restore", "--open", "restore.json", "--yes", "--dir", custodian)
    del c.env["GNUPGHOME"]
    assert c.json(*lead) == {"next": "done"}
    c.must("repair", "--give-up", "--key", "unsaved")
    shutil.rmtree(c.path("restored"))


def check_loss_report(f):
    status = json.loads(f.run("status", "--json").stdout)
    losses = [(item["name"], item["kind"]) for item in status["losses"]["items"]]
    ok("the report of losses names the lost key", losses == [("unsaved", "lost")], status)
    awaited = "".join(piece["text"].split(":")[0] for piece in status["advice"] if "followed" in piece["text"])
    ok("the maintainer has followed the restore, and Cy has not",
       "cy" in awaited and "maintainer" not in awaited, status)
    done = f.run("sign", "--key", "unsaved", "--dir", "home/cy", stdin=MESSAGE)
    ok("Cy gets the report from the vaults", "unsaved was lost with the vaults" in printed(done), done)
    done = f.run("sign", "--key", "saved", stdin=MESSAGE)
    ok("the restored key signs", done.returncode == 0, done)


def store_ended_hold(c):
    """The first vault misses a widening and its undoing, so only the hold keeps it from taking the approval."""
    away = c.json("dev", "status")["vaults"][0]
    c.must("key", "create", "--name", "narrowed", "--type", "ed25519", "--replicas", "3", "--vault", away["vault_id"])
    c.must("key", "allow", *ALLOW_BEN, "--out", "widening")
    c.must("approval", "sign", "widening", "--yes", "--dir", BEN, "--out", "widening.signed")
    os.kill(away["vault_pid"], signal.SIGTERM)
    assert until(lambda: c.run("dev", "status").returncode)
    c.run("key", "allow", *ALLOW_BEN, "--approval", "widening.signed")
    time.sleep(2)
    c.must("key", "disallow", *ALLOW_BEN)
    c.must("dev", "up", *NO_MAINTAINER)
    assert until(lambda: holds.count_at(away["endpoint"]) == 1)
    c.must("team", "resume", "--keys", *QUORUM)
    assert holds.count_at(away["endpoint"]) == 0


def check_ended_hold(f):
    done = f.run("key", "allow", *ALLOW_BEN, "--approval", "widening.signed")
    ok("a hold that has ended still voids an older approval", "STATEMENT_FROZEN" in printed(done), done)


def logins(jwk):
    """The document is too large for the annex, so it becomes a supplement."""
    idle = {f"idle-{i}": {"role_id": f"id-{i}", "policies": ["reader"], "secret_ids": []} for i in range(800)}
    pods = {"audience": "pleiad", "service_accounts": ["pr-*/shop"], "policies": ["reader"]}
    rules = [{"paths": ["secret/+/*"], "operations": ["read"]}, {"paths": ["secret/app/root"], "operations": ["deny"]}]
    return {"pleiad_logins": 2, "agents": "agents", "policies": {"reader": rules}, "mounts": {
        "approle": {"type": "approle", "roles": idle},
        "kubernetes": {"type": "kubernetes", "issuer": "cluster.test", "keys": [jwk], "default_role": "shop",
                       "roles": {"shop": pods}}}}


def store_logins(c):
    key = Key("ES256", "first")
    c.write("logins.json", json.dumps(logins(key.jwk)).encode())
    c.write("pod.jwt", key.jwt(iss="cluster.test", sub="system:serviceaccount:pr-7:shop").encode())
    c.must("team", "add", "--logins", "logins.json", "main", *QUORUM)
    assert any(b"logins_sha256" in c.read(annex) for annex in glob.glob(c.path("home/annex.*.json")))


def check_logins(f):
    def ask(method, route, token="", **body):
        connection = UnixHTTP(f.path("run/transit.sock"))
        connection.request(method, "/v1/" + route, json.dumps(body), {"X-Vault-Token": token})
        response = connection.getresponse()
        return response.status, json.loads(response.read())

    ok("the supplement has the logins",
       json.loads(f.must("team", "show", "--logins").stdout) == {"main": json.loads(f.read("logins.json"))})
    with f.agent(*AGENT, "--logins", "main"):
        token = ask("POST", "auth/kubernetes/login", jwt=f.read("pod.jwt").decode())[1]["auth"]["client_token"]
        statuses = [ask("GET", "secret/data/app/" + name, token)[0] for name in ("db", "root")]
    ok("a pod logs in with the default role, whose rules apply", statuses == [200, 403], statuses)


def store_labels(c):
    agent = Agent("run", *AGENT, env=c.env)
    wanted = (native.P256 + bytes([native.COMPLETE | native.DETAILED]) + bytes(4) + vec(b"") * 3 + vec(LABEL)
              + vec(b"") * 2 + NO_SIGN + vec(b"") * 4)
    try:
        assert agent.native(native.CREATE_OBJECT, data=wanted)[0] == native.OK
    finally:
        agent.stop()
    file, = glob.glob(c.path(AGENT_HOME, "keys/*.labels"))
    assert b"labels2" in c.read(file)


def check_labels(f):
    file, = glob.glob(f.path(AGENT_HOME, "keys/*.labels"))
    name = os.path.basename(file).removesuffix(".labels")
    agent = Agent("run", *AGENT, env=f.env)
    try:
        found = agent.native(native.LIST, "", native.BY_LABEL + LABEL, b"\1", version=native.P256[0])[2]
        ok("a PKCS#11 key is found by its label", vec(name.encode()) in found and vec(LABEL) in found, found)
        ok("and is still restricted", agent.native(native.SIGN, name, MESSAGE)[0] == native.DENIED)
    finally:
        agent.stop()


def give(c, name):
    """Asks the quorum to give the application a secret, and returns the request's code."""
    done = c.run("key", "split", "--application", "shop", "--name", name, stdin=secret(name))
    return re.search(r"request (\S+) waits", printed(done))[1]


def approve(c, code):
    request = next(request["id"] for request in c.json("approve", "--dir", BEN) if request["code"] == code)
    c.must("approve", request, "--yes", "--dir", BEN)


def given_secret(f, name):
    return f.run(*f.app("key", "recover", "--application", "shop", "--name", name, "--anchor", "anchor.json",
                        "--dir", "home/app"))


def store_builds(c):
    """The build `signed` is every program of the simulated signer, so that later builds are on the list too."""
    c.must("policy", "new", "secret", "--application", "shop", "--out", "shop.json")
    c.must("team", "add", "--policy", "shop.json", "shop", *QUORUM)
    for name in "retired", "staged":
        c.write(name + ".profile", c.must("sim", "measure", "--as", name, "--", c.pleiad).stdout)
    c.must("profile", "promote", *SHOP, "--name", "retired", "retired.profile", *QUORUM)
    c.must("profile", "promote", *SHOP, "--name", "signed", "billing.profile", *QUORUM)
    c.must("profile", "stage", *SHOP, "--name", "staged", "--note", "Adds carts", "staged.profile")
    c.must("profile", "retire", *SHOP, "--yes", "retired")
    approve(c, give(c, "token"))


def check_builds(f):
    builds = [(build["name"], build["state"], build.get("note")) for build in f.json("profile", "list", *SHOP)]
    ok("the application has its staged, listed and retired builds",
       builds == [("staged", "staged", "Adds carts"), ("signed", "listed", None), ("retired", "retired", None)], builds)
    done = given_secret(f, "token")
    ok("a listed build reads the given secret", done.stdout == secret("token"), done)


def store_suspensions(c):
    """A new administrator causes a snapshot, so one hold is in the snapshot and one in the entries after it."""
    for name in "dora", "early", "late":
        c.must("identity", "new", "--no-passphrase", "--out", name + ".pem")
    c.must("team", "add", "--role", "creator", "early=early.pem.pub", "late=late.pem.pub", *QUORUM)
    c.must("team", "suspend", "early")
    c.must("team", "add", "--role", "admin", "--quorum", "2", "dora=dora.pem.pub", *QUORUM)
    c.must("team", "suspend", "late")


def check_suspensions(f):
    for name in "early", "late":
        done = f.run("key", "create", "--name", name, "--type", "ed25519", "--identity", name + ".pem")
        ok(f"the member {name} is still suspended", done.returncode == 1 and "suspended" in printed(done), done)


def store_reply(c):
    c.must("team", "invite", "--out", "invitation.json")
    c.must("join", "invitation.json", "--dir", "keeper", "--no-passphrase", "--role", "maintainer",
           "--out", "keeper.reply")
    shutil.rmtree(c.path("keeper"))


def check_reply(f):
    f.must("team", "add", "keeper.reply", "--out", "request.json")
    roster = json.loads(f.read("request.json"))["next"]["roster"]
    groups = {group["name"]: group["members"] for group in roster["groups"]}
    ok("a maintainer's reply proposes the maintainer and their auditor",
       "keeper" in groups["pleiad.maintainers"] and "keeper-audit" in groups["auditors"], groups)


def store_request(c):
    c.write("request.code", give(c, "pending").encode())


def check_request(f):
    ok("a secret whose request waits cannot be read", given_secret(f, "pending").returncode == 1)
    approve(f, f.read("request.code").decode())
    done = given_secret(f, "pending")
    ok("a second signature completes that request", done.stdout == secret("pending"), done)


def store_backups(c):
    """Only the older of two backups has a KV secret. The maintainer takes the newer one, and begins the archive."""
    c.must("repair", "--all")
    c.must("kv", "put", "secret/removed", "--field", "v", "--dir", AGENT_HOME, stdin=secret("removed"))
    c.must("constellation", "backup", "backups")
    c.must("kv", "delete", "secret/removed", "--all", "--dir", AGENT_HOME)
    c.must("maintain", "--once", *AS_MAINTAINER, "--backup", "backups", "--archive", "archive")
    assert len(glob.glob(c.path("backups/2*"))) == 2


def check_backups(f):
    done = f.run("constellation", "backup", "--verify", "backups")
    ok("the backups verify", done.returncode == 0, done)
    needed, _ = sorted(glob.glob(f.path("backups/2*")))
    f.must("constellation", "backup", "backups", "--keep", "1")
    kept = sorted(glob.glob(f.path("backups/2*")))
    ok("their ledgers show that only the older one is still needed", kept[:-1] == [needed], kept)
    f.must("kv", "restore", "secret/removed", "--from", "backups", "--dir", AGENT_HOME)
    ok("its KV secret returns",
       f.must("kv", "get", "secret/removed", "--field", "v", "--dir", AGENT_HOME).stdout == secret("removed"))
    done = f.run("maintain", "--once", *AS_MAINTAINER, "--archive", "archive")
    ok("the maintainer continues the audit archive", done.returncode == 0, done)


def check_archive(f):
    """No vault runs yet, so the entries can only come from the archive."""
    done = f.run("audit", "read", "--key", "signer", "--archive", "archive")
    ok("the audit archive verifies", b"created" in done.stdout and b"AUDIT_TILE" not in done.stderr, done)


# The backups are stored last and checked first, so that they differ from a new one only by the removed secret.
FORMATS = [(store_ended_hold, check_ended_hold), (store_logins, check_logins), (store_labels, check_labels),
           (store_builds, check_builds), (store_suspensions, check_suspensions), (store_reply, check_reply),
           (store_request, check_request), (store_backups, check_backups)]
