#!/usr/bin/python3
"""Which commands a team takes before its upgrade, and that it can still upgrade after losing a vault. TAP.

    gate.py RELEASE    opens that release's team; see stored_teams.py

The team of 0.2.0 lacks every protection, and that of 0.5.0 only the last one.
"""
import json
import os
import re
import shlex
import signal
import subprocess
import sys

from harness.e2e_scene import ok, play, until, work
from stored_teams import TEAMS, open_folder, serial, start, status_of

RELEASE = sys.argv[1]
stored = TEAMS[RELEASE]
ADVICE = b"`pleiad team upgrade`"
NOUNS = "team", "constellation", "key", "import", "policy", "profile", "kv", "luks"
# APP runs the command as the attested application. QUORUM and AGENT stand for their options.
REFUSED = """
team add dan=dan.pem.pub QUORUM
team add --role maintainer dan=dan.pem.pub QUORUM
team add --policy signing.json more QUORUM
team add --logins logins.json main QUORUM
team agents dan=dan.pem.pub QUORUM
team remove --group agents {agent} QUORUM
team remove --policy disk QUORUM
team set --replicas 2 QUORUM
team set --p256 whole QUORUM
team suspend {agent}
team resume --all QUORUM
team invite --customer
constellation set --replicas 2 QUORUM
key create --type ed25519 --name new
key create --type ed25519 --name new --threshold 1 --replicas 1
key import --type ed25519 --name new key.pem
key split --name new --generate 32
key rotate --key cipher
key rotate --key joint-cipher --fresh
key rotate --key cipher --min-version 2 --out request
key allow --key signer --to ben --op sign --out request
key disallow --key signer --to admins --op sign
key delete --key signer --out request
key delete --key orders AGENT
key destroy --key orders --yes AGENT
key unfreeze --key joint-signer --out request
import prepare --type ed25519 --name new --out offer.json
import load /dev/null
policy set --key signer narrower.json --yes
profile stage --key signer --app shop --name v1 shop.profile
profile promote --app shop --name v1 shop.profile QUORUM
kv put secret/app/db AGENT --policy {policies}kv.json
kv delete secret/app/db AGENT
kv migrate secret AGENT
APP luks format --grant {disk} --anchor anchor.json --size 17 new.img
APP key create --type ed25519 --name new --grant {disk} --anchor anchor.json --descriptor new.key
"""
ALLOWED = """
status
drill --key signer
repair --all
team show
team invite
team upgrade --out upgrade.json
key list
key public --key signer
key recover --key db
key replicate --key signer --replicas 3
key reshare --key joint-cipher
key reshare --key db
key track disk.img
kv get secret/app/db AGENT
kv get secret
APP luks open --test --anchor anchor.json disk.img
constellation resume
key freeze --key cipher --out freeze-request
key freeze --key cipher
"""
REFUSED_WITH_CUSTODIANS = "team custodians --quorum 3 home/custodians.asc QUORUM"
ALLOWED_WITH_CUSTODIANS = "constellation backup backups"
OTHERS = {
    # These change neither a team nor a key of it.
    "team anchor", "team secret-id", "constellation status", "constellation drill", "key access", "key attest",
    "key describe", "key export", "key show", "key status", "key verify-attestation", "import seal",
    "policy check", "policy diff", "policy explain", "policy new", "policy render", "policy simulate",
    "profile list", "profile review", "luks add-passphrase", "luks check-root", "luks descriptor",
    "luks list", "luks predict", "luks set-descriptor", "luks unbind", "luks unlock",
    # These are for a team that does not exist yet, or apply a request that has passed the gate.
    "team init", "team found", "constellation init", "team apply",
    # These keep vaults and copies. `dev up` and upgrades.py run the first five.
    "constellation add", "constellation remove", "constellation update", "constellation recover",
    "constellation confirm", "key hand-over", "luks hand-over", "luks reshare",
    # These need what only a refused command makes, or make the same call as one.
    "key restore", "profile retire", "profile revoke", "kv restore", "luks bind",
}


def lines(table, with_custodians):
    return table.strip().splitlines() + [with_custodians] * bool(stored.custodians)


def command_of(line):
    return " ".join(line.removeprefix("APP ").split()[:2])


def run(line):
    line = line.replace("QUORUM", shlex.join(stored.quorum)).replace("AGENT", "--dir " + stored.agent)
    words = shlex.split(line.format(agent=os.path.basename(stored.agent), policies=stored.policies, disk="disk.json"))
    return f.run(*(f.app(*words[1:]) if words[0] == "APP" else words), stdin=b'{"a": "b"}')


def check_table():
    listed = re.findall(r"^<->' (\S+ \S*)'", f.must("completion", "zsh").stdout.decode(), re.M)
    commands = {command for command in listed if command.split()[0] in NOUNS}
    rows = [*REFUSED.splitlines(), *ALLOWED.splitlines(), REFUSED_WITH_CUSTODIANS, ALLOWED_WITH_CUSTODIANS]
    missing = commands - OTHERS - set(map(command_of, rows))
    ok("the table has every command about a team or its keys", commands and not missing, sorted(missing))


def prepare():
    f.must("key", "freeze", "--key", "joint-signer")
    f.must("identity", "new", "--no-passphrase", "--out", "dan.pem")
    f.must("policy", "new", "signing", "--client", "ben", "--out", "signing.json")
    f.write("shop.profile", f.must("sim", "measure", "--as", "shop", "--", "/bin/true").stdout)
    f.write("logins.json", b'{"pleiad_logins": 2, "agents": "agents", "policies": {}, "mounts": {}}')
    subprocess.run(["openssl", "genpkey", "-algorithm", "ed25519", "-out", "key.pem"], cwd=work, check=True)
    policy = f.json("policy", "render", "--key", "signer")[0]["policy"]
    policy["lifecycle"]["expires"] = "2999-01-01T00:00:00Z"
    f.write("narrower.json", json.dumps(policy).encode())


def state():
    status = status_of(f)
    return serial(f), status["items"], status["unaccounted"], f.json("policy", "render", "--key", "signer")[0]["policy"]


def check_agent():
    with f.agent(*stored.agent_options) as call:
        call("PUT", "transit/keys/new")
        call("PUT", "transit/keys/orders/rotate")
        ok("an agent neither creates nor rotates a key",
           not call("GET", "transit/keys/new") and call("GET", "transit/keys/orders")["latest_version"] == 1)


def lose_vaults():
    """One vault is replaced, and another is down during the upgrade."""
    f.must("dev", "up", "--replace", "1", *stored.up, *stored.quorum)
    done = f.run("repair", "--all")
    ok("the team replaces a vault", 5 in [vault["number"] for vault in f.json("dev", "status")["vaults"]], done)
    os.kill(f.json("dev", "status")["vaults"][0]["vault_pid"], signal.SIGTERM)
    assert until(lambda: f.run("dev", "status").returncode)
    done = f.run("team", "upgrade", *stored.quorum)
    ok("and is upgraded although another one is down", done.returncode == 0, done)
    done = run(REFUSED.strip().splitlines()[0])
    ok("after which it takes a change", done.returncode == 0, done)


def test():
    check_table()
    start(f, stored)
    prepare()
    before = state()
    for line in lines(REFUSED, REFUSED_WITH_CUSTODIANS):
        done = run(line)
        ok("refused: " + line, done.returncode == 1 and ADVICE in done.stderr + done.stdout, done)
    check_agent()
    ok("those have changed nothing", state() == before and not os.path.exists(f.path("request")), before, state())
    for line in lines(ALLOWED, ALLOWED_WITH_CUSTODIANS):
        done = run(line)
        ok("allowed: " + line, done.returncode == (line == "status"), done)  # such a team is degraded
    ok("the freeze has stopped its key", f.run("wrap", "--key", "cipher", stdin=b"text").returncode == 1)
    lose_vaults()


f = open_folder(RELEASE, stored)
play(test, lambda: f.run("dev", "down"))
