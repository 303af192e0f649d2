#!/usr/bin/python3
"""A vault with witnesses that are deployed as public ones are. Each is a pleiad-witnessd behind a front end of this
test's own, which needs SNI and the right authority, has a certificate of a test CA and forwards only add-checkpoint."""
import contextlib
import datetime
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time

import h2.config
import h2.connection
import h2.events
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from harness import e2e_vaultd as vaultd
from commands import save
from harness.e2e_scene import event, ok, path, play
from harness.witness_client import Witnessd, request
from harness.e2e_witnesses import Vault, birth, make_keys, operator

UNKNOWN_NAME = ssl.ALERT_DESCRIPTION_UNRECOGNIZED_NAME
machines = []


def certificate(name, key, issuer, issuer_key):
    def named(text):
        return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, text)])
    now, day = datetime.datetime.now(), datetime.timedelta(days=1)
    made = x509.CertificateBuilder(named(issuer), named(name), key.public_key(), x509.random_serial_number(), now - day,
                                   now + 90 * day)
    return made.sign(issuer_key, hashes.SHA384()).public_bytes(Encoding.PEM)


class Front:
    def __init__(self, name, key, with_chain, other_paths):
        ca = ec.generate_private_key(ec.SECP384R1())
        pem = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
        pem += certificate("localhost", key, "test CA", ca) + certificate("test CA", ca, "test root", ca) * with_chain
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(path(save(name + ".pem", pem)))
        self.tls.set_alpn_protocols(["h2"])
        self.tls.sni_callback = lambda _, sni, __: None if sni == "localhost" else UNKNOWN_NAME
        self.witness, self.other_paths = Witnessd(name), other_paths
        self.refusals, self.posts = [], []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.authority = f"localhost:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            threading.Thread(target=self.serve, args=self.listener.accept()[:1], daemon=True).start()

    def answer(self, headers, body):
        if (headers[":authority"], headers[":path"]) != (self.authority, "/w/add-checkpoint"):
            return self.other_paths
        self.posts.append(time.monotonic())
        if self.refusals:
            return self.refusals.pop(0)
        with contextlib.closing(self.witness.connect()) as connection:
            status, body = request(connection, "POST", "/add-checkpoint", body)
        return (409, b"", []) if status == 422 and self.other_paths[0] == 302 else (status, body, [])

    def serve(self, plain):
        with contextlib.suppress(OSError), self.tls.wrap_socket(plain, server_side=True) as s:
            c = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False, header_encoding="utf-8"))
            c.initiate_connection()
            while data := s.recv(65536):
                for e in c.receive_data(data):
                    if isinstance(e, h2.events.RequestReceived):
                        headers, body = dict(e.headers), b""
                    elif isinstance(e, h2.events.DataReceived):
                        body += e.data
                        c.acknowledge_received_data(e.flow_controlled_length, e.stream_id)
                    elif isinstance(e, h2.events.StreamEnded):
                        status, body, more = self.answer(headers, body)
                        c.send_headers(e.stream_id, [(":status", str(status)), *more])
                        c.send_data(e.stream_id, body, end_stream=True)
                s.sendall(c.data_to_send())

    def kept(self):
        """The checkpoint that the witness holds, without signatures."""
        folder = self.witness.log.removesuffix(".log")
        name, = (n for n in os.listdir(folder) if n.endswith(".checkpoint"))
        with open(os.path.join(folder, name)) as f:
            return f.read().partition("\n\n")[0]


class DisputedVault(Vault):
    awaited = '"rolled-back"'

    def keeps_asking(self, fronts):
        asked = [len(f.posts) for f in fronts]
        return vaultd.until(lambda: all(len(f.posts) > n + 1 for f, n in zip(fronts, asked))) and self.p.poll() is None


def configure(fronts):
    client, kit = vaultd.Client("owner"), path("kit")
    listed = [{"key": f.witness.key, "url": f"https://{f.authority}/w" + "/" * (i == 0)} for i, f in enumerate(fronts)]
    os.mkdir(kit)
    subprocess.run([vaultd.KIT, kit, "72000", "0", json.dumps({"f": 1, "list": listed, "w": 3}, separators=(",", ":")),
                    "witnessed", operator(), "0"], check=True)
    client.config = kit + "/config.json"
    return client


def copy(folder, name):
    os.chmod(shutil.copytree(folder, path(name)), 0o700)
    return path(name)


def test():
    subprocess.run([vaultd.SIMD, "--new-authority", path("authority")], check=True, stdout=subprocess.DEVNULL)
    machine, folder = vaultd.Machine("machine", path("authority")), path("vault")
    machines.append(machine)
    birth(machine, folder)
    fronts = [Front("rsa", rsa.generate_private_key(65537, 2048), True, (302, b"", [("location", "/")])),
              Front("p384", ec.generate_private_key(ec.SECP384R1()), True, (200, b"<html></html>", [])),
              Front("alone", ec.generate_private_key(ec.SECP256R1()), False, (404, b"not found", []))]
    client = configure(fronts)
    fronts[0].refusals = [(429, b"slow down", [("retry-after", "2")])]
    fronts[1].refusals = [(403, b"unknown log", [])]
    vault = Vault(machine, folder, client.config)
    ok("it serves once all three have cosigned", vault.url and make_keys(vault, client, 1), vault.text())
    ok("Retry-After is honoured", fronts[0].posts[1] - fronts[0].posts[0] >= 1.99, fronts[0].posts)
    ok("429 and 403 are told for what they are", "WITNESS_BUSY" in vault.text() and "WITNESS_FORBIDDEN" in vault.text(),
       vault.text())
    vault.end(signal.SIGTERM)

    old = copy(folder, "old")
    fronts[2].refusals = [(409, b"1000000\n", [])] * 2
    vault = Vault(machine, folder, client.config)
    ok("one witness's unsigned claim does not stop a start",
       vault.url and "WITNESS_DISPUTE" in vault.text() and make_keys(vault, client, 5), vault.text())
    vault.end(signal.SIGTERM)

    for front in fronts:
        front.refusals = [(409, b"1000000\n", [])] * 1000
    vault = DisputedVault(machine, folder, client.config)
    ok("forged claims of all witnesses do not end a start", vault.keeps_asking(fronts), vault.text())
    for front in fronts:
        front.refusals = []
    ok("the vault serves once they stop", vaultd.until(lambda: '"ready"' in vault.text()), vault.text())
    vault.end(signal.SIGTERM)

    before = [f.kept() for f in fronts]
    vault = DisputedVault(machine, old, client.config)
    said = event(vault.text(), "rolled-back")
    ok("an older copy reports the rollback once, and waits without serving",
       said and "(unsigned)" in said["what"] and vault.keeps_asking(fronts) and '"ready"' not in vault.text()
       and vault.text().count('"rolled-back"') == 1, vault.text())
    vault.end(signal.SIGTERM)
    ok("it has moved no witness", [f.kept() for f in fronts] == before)
    vault = Vault(machine, folder, client.config)
    ok("the newest copy still serves", vault.url and make_keys(vault, client, 1), vault.text())


def end():
    for vault in Vault.started:
        vault.end(signal.SIGTERM)
    for machine in machines:
        machine.end()
    Witnessd.end_all()


play(test, end)
