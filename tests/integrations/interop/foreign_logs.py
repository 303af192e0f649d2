#!/usr/bin/python3
"""pleiad-witnessd serves logs whose origin is not their key's name, and logs with ECDSA keys, over HTTP/1.1."""
import base64
import hashlib
import re

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from commands import save
from harness.e2e_scene import ok, play
from harness.witness_client import Witnessd, request, unverified


def b64(raw):
    return base64.b64encode(raw).decode()


class Log:
    def __init__(self, name, origin, ecdsa=False):
        self.name, self.origin = name, origin
        if ecdsa:
            private = ec.generate_private_key(ec.SECP256R1())
            spki = private.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
            key, self.id = b"\2" + spki, hashlib.sha256(spki).digest()[:4]
            self.sign = lambda text: private.sign(text, ec.ECDSA(hashes.SHA256()))
        else:
            private = ed25519.Ed25519PrivateKey.generate()
            key = b"\1" + private.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
            self.id, self.sign = hashlib.sha256(name.encode() + b"\n" + key).digest()[:4], private.sign
        self.line = f"{name}+{self.id.hex()}+{b64(key)} {origin}"

    def text(self, extension=""):
        return f"{self.origin}\n1\n{b64(bytes(32))}\n{extension}"

    def add(self, old, text, signed=None):
        return f"old {old}\n\n{text}\n— {self.name} {b64(self.id + self.sign((signed or text).encode()))}\n".encode()


def cosigns(witness, got, text):
    if got[0] != 200:
        return False
    raw = base64.b64decode(got[1].split()[-1])
    key = ed25519.Ed25519PublicKey.from_public_bytes(base64.b64decode(witness.key.split("+", 2)[2])[1:])
    try:
        key.verify(raw[12:], f"cosignature/v1\ntime {int.from_bytes(raw[4:12], 'big')}\n{text}".encode())
    except InvalidSignature:
        return False
    return True


def statuses(witness, *pieces):
    """Sends raw bytes and reads until the witness closes the connection."""
    connection = witness.connect()
    connection.connect()
    for piece in pieces:
        connection.sock.sendall(piece)
    got = connection.sock.makefile("rb").read()
    connection.close()
    return [int(status) for status in re.findall(rb"HTTP/1\.1 (\d+)", got)]


def framing(witness, log):
    body, post = log.add(1, log.text()), b"POST /add-checkpoint HTTP/1.1\r\nHost: w\r\n"
    whole = post + b"content-length: %d\r\n\r\n" % len(body) + body
    last = b"GET /nothing HTTP/1.1\r\nConnection: close\r\n\r\n"
    for name, pieces, want in [
        ("pipelined requests", [whole + whole + last], [200, 200, 404]),
        ("a request in small pieces", [whole[i:i + 7] for i in range(0, len(whole), 7)] + [last], [200, 404]),
        ("Expect", [post + b"Expect: 100-continue\r\nContent-Length: %d\r\n\r\n" % len(body), body, last],
         [100, 200, 404]),
        ("HTTP/1.0", [b"GET /nothing HTTP/1.0\r\n\r\n"], [404]),
        ("a chunked body", [post + b"Transfer-Encoding: chunked\r\n\r\n"], [411]),
        ("two lengths", [post + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\n"], [400]),
        ("a body over the limit", [post + b"Content-Length: 49153\r\n\r\n"], [413]),
        ("headers over the limit", [post + b"X: " + b"x" * 9000], [431]),
        ("a malformed request line", [b"hello\r\n\r\n"], [400]),
    ]:
        got = statuses(witness, *pieces)
        ok(f"{name}: {want}", got == want, got)


def test():
    sumdb, rekor = Log("sum.example", "example checksum tree"), Log("rekor.example", "rekor.example - 1234", ecdsa=True)
    save("logs", f"\ufeff# logs\r\n{sumdb.line}\r\n\r\n{rekor.line} \r\n")
    witness = Witnessd("w")
    with_alpn = unverified()
    with_alpn.set_alpn_protocols(["http/1.1"])
    for log, connection in (sumdb, witness.connect()), (rekor, witness.connect(with_alpn)):
        def add(*args, **more):
            return request(connection, "POST", "/add-checkpoint", log.add(*args, **more))
        ok(f"{log.name}: a wrong signature is refused", add(0, log.text(), signed="other\n")[0] == 403)
        ok(f"{log.name}: cosigned", cosigns(witness, add(0, log.text()), log.text()))
        ok(f"{log.name}: a stale size gets the right one", add(0, log.text()) == (409, b"1\n"))
        extended = log.text("extension\n")
        ok(f"{log.name}: another extension line is signed again", cosigns(witness, add(1, extended), extended))
        ok(f"{log.name}: the key's name is no origin", add(0, log.text().replace(log.origin, log.name))[0] == 404)
        page = request(connection, "GET", f"/{hashlib.sha256(log.origin.encode()).hexdigest()}/checkpoint")
        ok(f"{log.name}: its page has its signature", page[1].startswith(f"{extended}\n— {log.name} ".encode()), page)
    got = request(witness.connect(), "POST", "/add-checkpoint", sumdb.add(1, rekor.text()))
    ok("one log's key does not sign for another", got[0] == 403, got)
    framing(witness, sumdb)


play(test, Witnessd.end_all)
