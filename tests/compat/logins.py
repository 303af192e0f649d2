#!/usr/bin/env python3
"""A logins document in a roster, and an agent's tokens, in the formats of 69f25020 and b8f6195e. TAP.

A static token's child names its parent as later commits do, by the client's name.

    logins.py            opens 0.3.0/logins.tar.gz
    logins.py --write    wrote it; never write it again
"""
import hashlib
import http.client
import json
import os
import socket
import subprocess
import sys
import time

from released import Commands, Folder
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
ARCHIVE = os.path.join(HERE, "0.3.0", "logins.tar.gz")
AGENT = "--dir", "agent", "--logins", "main", "--clients", "clients.json", "--listen", "127.0.0.1:18200"
STATIC = "the-token-of-a-static-client"
RULES = [{"keys": ["orders"], "operations": ["encrypt"]}]
JWK = {"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}


def ask(address, route, token="", **body):
    connection = http.client.HTTPConnection("localhost")
    connection.sock = socket.create_connection((address, 18200))
    connection.request("POST" if body else "GET", "/v1/auth/" + route, json.dumps(body), {"X-Vault-Token": token})
    return json.loads(connection.getresponse().read())


def log_in(c, address):
    return ask(address, "approle/login", role_id="nightly-id", secret_id=c.read("secret-id").decode())


def write(c):
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "1")
    c.write("invitation.json", c.must("team", "invite").stdout)
    c.must("join", "invitation.json", "--no-passphrase", "--dir", "agent")
    c.must("team", "agents", "agent=agent/identity.pem.pub")
    entry = json.loads(c.must("team", "secret-id", "host-1", "--days", "90", "--out", "secret-id").stdout)
    role = {"audience": "pleiad", "policies": ["shop"]}
    c.write("logins.json", json.dumps({"pleiad_logins": 1, "agents": "agents", "policies": {"shop": RULES}, "mounts": {
        "approle": {"type": "approle", "roles": {
            "nightly": {"role_id": "nightly-id", "secret_ids": [entry], "policies": ["shop"], "ttl": "2h"}}},
        "prod/ci": {"type": "jwt", "issuer": "https://ci.test", "jwks_url": "https://ci.test/keys", "roles": {
            "deploy": {**role, "claims": {"repository": ["acme/*"]}}}},
        "kubernetes": {"type": "kubernetes", "issuer": "https://cluster.test", "keys": {"keys": [JWK]}, "roles": {
            "shop": {**role, "service_accounts": ["prod/shop"]}}}}}).encode())
    c.must("team", "add", "--logins", "logins.json", "main")
    c.write("clients.json", json.dumps({"clients": {"backup": {
        "token_sha256": hashlib.sha256(STATIC.encode()).hexdigest(), "allow": RULES}}}).encode())
    with c.agent(*AGENT):
        tokens = {"a login's token": log_in(c, "127.0.0.1")["auth"]["client_token"]}
        for name, parent in ("its child", tokens["a login's token"]), ("a static token's child", STATIC):
            tokens[name] = ask("127.0.0.1", "token/create", parent, ttl="1h")["auth"]["client_token"]
        details = {name: ask("127.0.0.1", "token/lookup-self", token)["data"] for name, token in tokens.items()}
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "tokens": details}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=./run", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def test():
    f.must("dev", "up")
    ok("the roster has the document",
       json.loads(f.must("team", "show", "--logins").stdout) == {"main": json.loads(f.read("logins.json"))})
    with f.agent(*AGENT):
        ok("the secret id logs in", log_in(f, f.address)["auth"]["policies"] == ["shop"])
        for name, then in f.manifest["tokens"].items():
            now = ask(f.address, "token/lookup-self", then["id"]).get("data", {})
            ok(f"{name} means the same", all(now.get(member) == then[member] for member in (
                "accessor", "display_name", "expire_time", "meta", "path", "policies")), now)


if "--write" in sys.argv:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
