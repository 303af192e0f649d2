#!/usr/bin/python3
"""The small files and fields that release 0.6.0 added to a team's folders. TAP.

    additions.py            opens 0.6.0/additions.tar.gz
    additions.py --write    wrote it, with the programs of commit f73ebc0e; never write it again

FORMATS has a function that stores each of them, and one that checks its meaning.
"""
import datetime
import http.server
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import threading
import time
import urllib.parse

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from packing import Writer
from released import Folder, fixture
from harness.e2e_scene import ok, play, work

ARCHIVE = fixture("0.6.0", "additions")
COLLATERAL = "home/authority/collateral"
MINIMUMS = {"Milan.tcb_snp": 24, "Genoa.tcb_snp": 22, "current_mitigations": 11}
SETTINGS = {"web": 3, "mail": 5}


def store_pinning(c):
    """The folder loses its file after version 2, so it is like one that an earlier release has used until then."""
    c.must("key", "create", "--type", "ed25519", "--name", "login")
    c.must("key", "rotate", "--key", "login")
    os.remove(c.path("home/keys/.pinned-since"))
    time.sleep(5)
    c.must("key", "rotate", "--key", "login")
    assert int(c.read("home/keys/.pinned-since")) > 0


def check_pinning(f):
    """A time of 0 would pin version 1, and the present time would pin version 3."""
    with f.agent("--ssh-keys", "login"), socket.socket(socket.AF_UNIX) as ssh:
        ssh.connect(f.path("run/ssh.sock"))
        ssh.sendall(b"\0\0\0\1\x0b")  # SSH_AGENTC_REQUEST_IDENTITIES
        identities = ssh.recv(int.from_bytes(ssh.recv(4, socket.MSG_WAITALL), "big"), socket.MSG_WAITALL)
    names = re.findall(rb"login(?:@\d)?", identities)
    ok("the key's name means the version of the stored time", names == [b"login", b"login@3", b"login@1"], names)


def store_import(c):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=imported", "-keyout",
                    "whole.pem", "-out", "certificate.pem"], cwd=c.directory, check=True, capture_output=True)
    c.must("import", "prepare", "--type", "ed25519", "--name", "imported", "--out", "offer")
    c.must("import", "seal", "--offer", "offer", "--out", "sealed.import",
           stdin=c.read("whole.pem") + c.read("certificate.pem"))
    assert "certificates" in json.loads(c.read("sealed.import"))
    for name in "whole.pem", "offer":
        os.remove(c.path(name))


def check_import(f):
    f.must("import", "load", "sealed.import")
    certificate = x509.load_pem_x509_certificate(f.read("certificate.pem"))
    ok("the sealed import has the certificate's key",
       f.must("key", "public", "--key", "imported", "--format", "pem").stdout ==
       certificate.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo))
    ok("and the certificate", x509.load_pem_x509_certificate(f.read("home/keys/imported.crt")) == certificate)


def store_minimums(c):
    profile = {"tee": "snp", "platforms": "any", "measurements": {"measurement": ["1" * 96]}, "min_tcb": MINIMUMS}
    c.write("shop.profile", json.dumps(profile).encode())
    c.must("policy", "new", "signing", "--app", "shop.profile", "--out", "shop.json")
    c.must("key", "create", "--type", "ed25519", "--name", "shop", "--policy", "shop.json")


def check_minimums(f):
    policy = f.json("policy", "render", "--key", "shop")[0]["policy"]
    profile, = policy["profiles"].values()
    ok("the vault's policy has the minimums", profile["min_tcb"] == MINIMUMS, profile)
    f.write("shown.json", json.dumps(policy).encode())
    words = " ".join(f.must("policy", "render", "shown.json").stdout.decode().split())
    for meaning in ("on Milan, its tcb_snp is at least 24", "on Genoa, its tcb_snp is at least 22",
                    "its current_mitigations include all bits of 11", "no other processor line is accepted"):
        ok(f"they mean that {meaning}", meaning in words, words)


def store_renewal(c):
    """A local server offers the development authority's collateral as Intel's service would."""
    def file(name):
        return c.read(f"{COLLATERAL}/{name}")

    class Service(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body, header, chain = routes[self.path.split("?")[0].rpartition("/")[2]]
            self.send_response(200)
            if header:
                self.send_header(header, urllib.parse.quote(chain))
            self.end_headers()
            self.wfile.write(body)

    authority = c.read("home/authority/ca.pem") + c.read("home/authority/root.pem")
    routes = {"tcb": (file("tcb_info.json"), "TCB-Info-Issuer-Chain", file("tcb_info_issuer_chain.pem")),
              "identity": (file("qe_identity.json"), "SGX-Enclave-Identity-Issuer-Chain",
                           file("qe_identity_issuer_chain.pem")),
              "pckcrl": (file("pck_crl.der"), "SGX-PCK-CRL-Issuer-Chain", authority),
              "rootcacrl": (file("root_ca_crl.der").hex().encode(), None, None)}
    os.mkdir(c.path("roots"))
    shutil.copy(c.path("home/authority/root.pem"), c.path("roots"))
    with http.server.HTTPServer(("127.0.0.1", 0), Service) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        c.must("collateral", "fetch", "--url", f"http://127.0.0.1:{server.server_port}", "--tee", "sgx",
               "--collateral", COLLATERAL, "--roots", "roots")
        server.shutdown()
    shutil.rmtree(c.path("roots"))


def check_renewal(f):
    renewed = datetime.datetime.strptime(f.read(COLLATERAL + "/.renewed").decode(), "%Y-%m-%dT%H:%M:%S%z\n")
    f.must("drill", "--all", "--metrics", "metrics")
    metrics = f.read("metrics").decode()
    ok("the metrics have the time of the stored renewal",
       f"\npleiad_collateral_renewal_timestamp_seconds {int(renewed.timestamp())}\n" in metrics, metrics)


def own_agent(c, name):
    return c.agent("--dir", name, "--fetch-policies", "--kv", "secret")


def store_settings(c):
    """The mount's record belongs to its first writer, `web`. So `mail` has its settings in a record of its own."""
    c.must("team", "invite", "--out", "team.json")
    for name, versions in SETTINGS.items():
        c.must("join", "team.json", "--dir", name, "--no-passphrase", "--role", "agent", "--out", name + ".reply")
        c.must("team", "add", "--own-keys", name + ".reply")
        with own_agent(c, name) as call:
            call("PUT", "secret/config", max_versions=versions)


def check_settings(f):
    for name, versions in SETTINGS.items():
        with own_agent(f, name) as call:
            settings = call("GET", "secret/config")
        ok(f"the agent {name} has its own settings of the shared mount", settings["max_versions"] == versions, settings)


def store_listings(c):
    c.must("repair", "--all")
    c.run("status")
    assert all(b"pleiad-listing-4" in c.read("home/keys/.records/" + name) for name in (".plain", ".guarded"))


def check_listings(f):
    status = json.loads(f.run("status", "--json").stdout)
    verdicts = {item["name"].rpartition(".")[0] or item["name"]: item["verdict"] for item in status["items"]}
    ok("with its kept listings, the folder finds each key healthy, and both records of settings",
       verdicts == dict.fromkeys(["login", "shop", "pleiad.kv.kv.web", "pleiad.kv.kv.mail"], "ok") and
       (status["secret_records"], status["unaccounted"]) == (2, 0), status)


FORMATS = [(store_import, check_import), (store_pinning, check_pinning), (store_minimums, check_minimums),
           (store_renewal, check_renewal), (store_settings, check_settings), (store_listings, check_listings)]


def write(c):
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "2")
    for store, _ in FORMATS:
        store(c)
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
    c.pack("./run")


def test():
    f.must("dev", "up")
    for _, check in reversed(FORMATS):
        check(f)


if sys.argv[1:] == ["--write"]:
    with Writer(work, os.environ["PLEIAD"], ARCHIVE) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
