#!/usr/bin/python3
"""A logins document of version 2 in a roster, and a pod's JWT and token, in the format of 40d56fe9. TAP.

    roles.py            opens 0.4.0/roles.tar.gz
    roles.py --write    wrote it; never write it again
"""
import json
import os
import subprocess
import sys
import time

from released import Commands, Folder
from harness.agents import UnixHTTP
from harness.e2e_scene import ok, play, work
from harness.issuers import Key

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "0.4.0", "roles.tar.gz")
AGENT = "--dir", "agent", "--logins", "main", "--kv", "secret"
RULES = [{"paths": ["secret/+/dev/*", "secret/{{service_account_namespace}}/*"], "operations": ["read"]},
         {"paths": ["secret/+/dev/root"], "operations": ["deny"]},
         {"paths": ["secret/shop/dev/inbox/*"], "operations": ["write"]},
         {"keys": ["{{service_account_name}}_*"], "operations": ["read"]}]
STATUSES = {"secret/data/shop/dev/a": 404, "secret/data/pr-7/a": 404, "transit/keys/shop_a": 404,
            "secret/data/shop/prod/dev/a": 403, "secret/data/pr-8/a": 403, "secret/data/pr-7/dev/root": 403,
            "secret/data/shop/dev/inbox/a": 403, "transit/keys/other_a": 403}


def ask(c, route, token="", **body):
    connection = UnixHTTP(c.path("run/transit.sock"))
    connection.request("POST" if body else "GET", "/v1/" + route, json.dumps(body), {"X-Vault-Token": token})
    response = connection.getresponse()
    return response.status, json.loads(response.read())


def log_in(c, jwt):
    return ask(c, "auth/kubernetes/login", jwt=jwt)[1]["auth"]["client_token"]


def write(c):
    key = Key("ES384", "first")
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "1")
    c.write("invitation.json", c.must("team", "invite").stdout)
    c.must("join", "invitation.json", "--no-passphrase", "--dir", "agent")
    c.must("team", "agents", "agent=agent/identity.pem.pub")
    c.write("logins.json", json.dumps({"pleiad_logins": 2, "agents": "agents", "policies": {"shop": RULES}, "mounts": {
        "kubernetes": {"type": "kubernetes", "issuer": "cluster.test", "keys": [key.jwk], "default_role": "shop",
                       "roles": {"shop": {"audience": "pleiad", "service_accounts": ["pr-*/shop"],
                                          "policies": ["shop"]}}}}}).encode())
    c.must("team", "add", "--logins", "logins.json", "main")
    jwt = key.jwt(iss="cluster.test", sub="system:serviceaccount:pr-7:shop")
    with c.agent(*AGENT):
        token = log_in(c, jwt)
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "jwt": jwt, "token": token}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=./run", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    ok("the roster has the document",
       json.loads(f.must("team", "show", "--logins").stdout) == {"main": json.loads(f.read("logins.json"))})
    with f.agent(*AGENT):
        for name, token in ("the stored token", f.manifest["token"]), ("a new login", log_in(f, f.manifest["jwt"])):
            statuses = {route: ask(f, route, token)[0] for route in STATUSES}
            ok(f"{name} has the same rights", statuses == STATUSES, statuses)


if "--write" in sys.argv:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
