"""The TPMs of AWS, Google Cloud and Azure, as swtpm behind a proxy, under test roots.

They follow the providers' own descriptions, and share no code with Pleiad:

  aws     nitro-tpm-attest in aws/NitroTPM-Tools, and the members of a recorded document. AWS's tool authorizes the
          vendor command with an HMAC session; lockboot/vaportpm, which made the recording, uses the empty password.
  google  gceInstanceInfo in google/go-tpm-tools, and the extensions of a recorded endorsement certificate.
  azure   Microsoft's "Confidential VM guest attestation design detail", the NV indices that microsoft/openvmm
          allocates, and a recorded certificate.

The proxy keeps the providers' NV indices itself, because swtpm has none above 2 KiB.
"""
import base64
import contextlib
import dataclasses
import datetime
import hashlib
import http.server
import json
import os
import secrets
import socket
import struct
import subprocess
import threading
import time
import uuid

import cbor2
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

DER, PEM = serialization.Encoding.DER, serialization.Encoding.PEM
USAGES = ("digital_signature", "content_commitment", "key_encipherment", "data_encipherment", "key_agreement",
          "key_cert_sign", "crl_sign", "encipher_only", "decipher_only")
# TPM 2.0 Library, part 2.
NV_UNDEFINE, NV_DEFINE, NV_WRITE, NV_READ, NV_READ_PUBLIC = 0x122, 0x12a, 0x137, 0x14e, 0x169
GET_CAPABILITY, PCR_READ, PCR_EXTEND = 0x17a, 0x17e, 0x182
AUTHWRITE, OWNERREAD, AUTHREAD, WRITTEN, PLATFORMCREATE = 1 << 2, 1 << 17, 1 << 18, 1 << 29, 1 << 30
RC_NV_RANGE, RC_NV_AUTHORIZATION, RC_NV_DEFINED = 0x146, 0x149, 0x14c
OWNER, SHA256, SHA384 = 0x40000001, 0x0b, 0x0c
PASSWORD = struct.pack(">IIHBH", 9, 0x40000009, 0, 0, 0)
SET_DATA_FD = struct.pack(">I", 16)  # swtpm's control command, with which QEMU passes its channel


def sized(data):
    return struct.pack(">H", len(data)) + data


def message(code, body=b"", sessions=False):
    return struct.pack(">HII", 0x8001 + sessions, 10 + len(body), code) + body


def authorized(parameters=b""):
    return message(0, struct.pack(">I", len(parameters)) + parameters + b"\0\0\1\0\0", sessions=True)


def receive(channel):
    header = channel.recv(6, socket.MSG_WAITALL)
    return header and header + channel.recv(int.from_bytes(header[2:], "big") - 6, socket.MSG_WAITALL)


def connect(at):
    channel = socket.socket(socket.AF_UNIX)
    deadline = time.monotonic() + 60
    while channel.connect_ex(at):
        if time.monotonic() > deadline:
            raise TimeoutError(at)
        time.sleep(0.01)
    return channel


def background(function, *arguments):
    def run():
        with contextlib.suppress(OSError):  # the machine has stopped
            function(*arguments)
    threading.Thread(target=run, daemon=True).start()


def der(tag, *parts):
    contents = b"".join(parts)
    assert len(contents) < 128
    return bytes([tag, len(contents)]) + contents


class Authority:
    """A CA, whose certificate is published at `url`."""

    def __init__(self, name, parent=None, url=None):
        self.name, self.url, self.key = name, url, ec.generate_private_key(ec.SECP384R1())
        self.certificate = (parent or self).issue(name, self.key.public_key(), ["key_cert_sign", "crl_sign"])

    def issue(self, name, key, usages, extensions=(), age_s=3600):
        start = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(seconds=age_s)
        issuer, subject = (x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, n)]) for n in (self.name, name))
        builder = x509.CertificateBuilder(issuer, subject, key, x509.random_serial_number(), start,
                                          start + datetime.timedelta(days=2))
        builder = builder.add_extension(x509.BasicConstraints("key_cert_sign" in usages, None), True)
        builder = builder.add_extension(x509.KeyUsage(**{usage: usage in usages for usage in USAGES}), True)
        if self.url:
            where = x509.AccessDescription(x509.OID_CA_ISSUERS, x509.UniformResourceIdentifier(self.url))
            extensions = [*extensions, x509.AuthorityInformationAccess([where])]
        for extension in extensions:
            builder = builder.add_extension(extension, False)
        return builder.sign(self.key, hashes.SHA384()).public_bytes(DER)


class Mirror(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append(self.path)
        self.send_response(200 if self.path in self.server.files else 404)
        self.end_headers()
        self.wfile.write(self.server.files.get(self.path, b""))

    def log_message(self, *_):
        pass


class Cloud:
    """A provider's authorities. `options` make enrolment trust them, and fetch only from a mirror on loopback."""

    def __init__(self, name, folder):
        self.name, self.kind = name, {"aws": Aws, "google": Google, "azure": Azure}[name]
        self.mirror = http.server.HTTPServer(("127.0.0.1", 0), Mirror)
        self.mirror.files, self.mirror.requests = {}, []
        self.url = f"http://127.0.0.1:{self.mirror.server_port}"
        background(self.mirror.serve_forever)
        self.chain = [Authority(name + " test root")]
        for n, origin in enumerate(self.kind.INTERMEDIATES):
            self.chain.append(Authority(f"{name} test CA {n}", self.chain[-1], origin and f"{origin}/{n}/ca.crt"))
            self.mirror.files[f"/{n}/ca.crt"] = self.chain[-1].certificate
        roots = os.path.join(folder, name + "-roots")
        os.makedirs(roots)
        with open(os.path.join(roots, "root.pem"), "wb") as f:
            f.write(x509.load_der_x509_certificate(self.chain[0].certificate).public_bytes(PEM))
        self.options = ["--roots", roots, "--url", self.url]

    def machine(self, folder):
        return self.kind(self, folder)


@dataclasses.dataclass
class Index:
    data: bytes
    attributes: int = PLATFORMCREATE | WRITTEN | OWNERREAD | AUTHREAD | AUTHWRITE
    has_password: bool = False


class Tpm:
    """QEMU connects to `control`, and tpm2-tss to `tcti`. `options` enrol the machine."""

    def __init__(self, cloud, folder):
        self.cloud, self.folder, self.indices = cloud, os.path.abspath(folder), {}
        self.inner, self.outer = os.path.join(self.folder, "swtpm"), os.path.join(self.folder, "proxy")
        self.control, self.tcti = self.outer + ".ctrl", "swtpm:path=" + self.outer
        self.process, self.listeners = None, []
        os.makedirs(folder, exist_ok=True)
        self.start(powered=True)
        try:
            self.tool("pcrallocate", "sha1:none+sha256:all+sha384:all+sha512:none")
            self.id = self.provision()
            self.tool("shutdown", "-c")
        finally:
            self.stop()
        self.options = ["--" + cloud.name, self.id, *cloud.options]

    def start(self, powered=False):
        """`powered` starts the TPM up, as the firmware would."""
        self.stop()
        self.process = subprocess.Popen(
            ["swtpm", "socket", "--tpm2", "--tpmstate", "dir=" + self.folder,
             "--server", f"type=unixio,path={self.inner}", "--ctrl", f"type=unixio,path={self.inner}.ctrl",
             *["--flags", "not-need-init,startup-clear"] * powered], stderr=subprocess.DEVNULL)
        for at, serve in (self.outer, self.serve_commands), (self.control, self.serve_control):
            listener = socket.socket(socket.AF_UNIX)
            listener.bind(at)
            listener.listen()
            self.listeners.append(listener)
            background(self.accept, listener, serve)

    def stop(self):
        while self.listeners:
            with self.listeners.pop() as listener:
                os.unlink(listener.getsockname())
                listener.shutdown(socket.SHUT_RDWR)
        if self.process:
            self.process.kill()
            self.process.wait()

    def tool(self, name, *arguments):
        subprocess.run(["tpm2_" + name, "-Q", "-T", self.tcti, *arguments], cwd=self.folder, check=True)

    def public_key(self, handle):
        self.tool("readpublic", "-c", handle, "-f", "der", "-o", "key.der")
        with open(os.path.join(self.folder, "key.der"), "rb") as f:
            return serialization.load_der_public_key(f.read())

    def measure(self, pcr, data):
        digests = struct.pack(">IH32sH48s", 2, SHA256, hashlib.sha256(data).digest(),
                              SHA384, hashlib.sha384(data).digest())
        response = self.forward(message(PCR_EXTEND, struct.pack(">I", pcr) + PASSWORD + digests, sessions=True))
        assert response == authorized(), response

    @staticmethod
    def accept(listener, serve):
        while True:
            background(serve, listener.accept()[0])

    def serve_control(self, channel):
        with channel, connect(self.inner + ".ctrl") as inner:
            while True:
                request, passed, _, _ = socket.recv_fds(channel, 4096, 1)
                if not request:
                    return
                if request == SET_DATA_FD:
                    background(self.serve_commands, socket.socket(fileno=passed[0]))
                    channel.sendall(bytes(4))
                else:
                    inner.sendall(request)
                    channel.sendall(inner.recv(4096))

    def serve_commands(self, channel):
        with channel:
            while command := receive(channel):
                channel.sendall(self.answer(int.from_bytes(command[6:10], "big"), command[10:]) or
                                self.forward(command))

    def forward(self, command):
        with connect(self.inner) as inner:
            inner.sendall(command)
            return receive(inner)

    def answer(self, code, body):
        """The response to a command on one of the provider's indices, or None."""
        first, second = struct.unpack(">II", body[:8].ljust(8, b"\0"))
        if code == NV_READ_PUBLIC and first in self.indices:
            index = self.indices[first]
            public = struct.pack(">IHIHH", first, SHA256, index.attributes, 0, len(index.data))
            return message(0, sized(public) + sized(struct.pack(">H", SHA256) + hashlib.sha256(public).digest()))
        if code != NV_READ or second not in self.indices:
            return None
        index, (size, offset) = self.indices[second], struct.unpack(">HH", body[-4:])
        needed = WRITTEN | (OWNERREAD if first == OWNER else AUTHREAD)
        if needed & ~index.attributes or (first != OWNER and index.has_password):
            return message(RC_NV_AUTHORIZATION)
        if size > 1024 or offset + size > len(index.data):
            return message(RC_NV_RANGE)
        return authorized(sized(index.data[offset:offset + size]))


class Aws(Tpm):
    INTERMEDIATES = [None] * 3  # the document carries them
    NSM_REQUEST = 0x20000001
    clock_ahead_s = 0

    def provision(self):
        return "i-0" + secrets.token_hex(8)

    def pcr(self, n):
        return self.forward(message(PCR_READ, struct.pack(">IHB", 1, SHA384, 3) + (1 << n).to_bytes(3, "little")))[-48:]

    def payload(self, fields):
        return {"module_id": self.id + "-tpm" + "0" * 16, "digest": "SHA384",
                "timestamp": int((time.time() + self.clock_ahead_s) * 1000),
                "nitrotpm_pcrs": {n: self.pcr(n) for n in range(24)},
                "cabundle": [authority.certificate for authority in self.cloud.chain],
                **{name: fields[name] for name in ("public_key", "user_data", "nonce")}}

    def nsm(self, request):
        key = ec.generate_private_key(ec.SECP384R1())
        leaf = self.cloud.chain[-1].issue(self.id, key.public_key(), ["digital_signature"],
                                          age_s=3 - self.clock_ahead_s)
        protected = cbor2.dumps({1: -35})
        payload = cbor2.dumps({**self.payload(request["Attestation"]), "certificate": leaf})
        signature = key.sign(cbor2.dumps(["Signature1", protected, b"", payload]), ec.ECDSA(hashes.SHA384()))
        raw = b"".join(n.to_bytes(48, "big") for n in utils.decode_dss_signature(signature))
        return {"Attestation": {"document": cbor2.dumps([protected, {}, payload, raw])}}

    def answer(self, code, body):
        first, second = struct.unpack(">II", body[:8].ljust(8, b"\0"))
        if code == GET_CAPABILITY and body == struct.pack(">III", 6, 0x106, 1):
            return message(0, struct.pack(">BIII4s", 1, 6, 1, 0x106, b"Nitr"))
        if code == NV_DEFINE and first == OWNER:
            handle, _, attributes, _, size = struct.unpack(">IHIHH", body[-14:])
            if handle in self.indices:
                return message(RC_NV_DEFINED)
            self.indices[handle] = Index(b"\xff" * size, attributes)
            return authorized()
        if code == NV_UNDEFINE and first == OWNER and self.indices.pop(second, None):
            return authorized()
        if code not in (NV_WRITE, self.NSM_REQUEST) or second not in self.indices:
            return super().answer(code, body)
        index = self.indices[second]
        if first != second or not index.attributes & AUTHWRITE or (code != NV_WRITE and body[8:] != PASSWORD):
            return message(RC_NV_AUTHORIZATION)
        data = body[8 + len(PASSWORD) + 2:-2] if code == NV_WRITE else cbor2.dumps(self.nsm(cbor2.loads(index.data)))
        if len(data) > len(index.data):
            return message(RC_NV_RANGE)
        index.data, index.attributes = data + index.data[len(data):], index.attributes | WRITTEN
        return authorized()


class Google(Tpm):
    INTERMEDIATES = ["http://privateca-content-0.storage.googleapis.com"]
    CERTIFICATE = 0x01c00002

    def provision(self):
        self.number = 1 << 62 | secrets.randbits(62)
        self.tool("createek", "-G", "rsa", "-c", "key.context")
        self.key = self.public_key("key.context")
        self.certify()
        return f"example.org:vaults/{self.number}"

    def certify(self, key=None, usage="key_encipherment", production=True):
        properties = der(0x30, der(0xa0, der(2, b"\0")), der(0xa1, der(1, b"\xff" if production else b"\0")))
        instance = der(0x30, der(12, b"us-central1-a"), der(2, b"\x12\x34"), der(12, b"example.org:vaults"),
                       der(2, self.number.to_bytes(8, "big")), der(12, b"vault"), der(0xa0, properties))
        extension = x509.UnrecognizedExtension(x509.ObjectIdentifier("1.3.6.1.4.1.11129.2.1.21"), instance)
        certificate = self.cloud.chain[-1].issue(str(self.number), key or self.key, [usage], [extension])
        self.indices[self.CERTIFICATE] = Index(certificate)


class Azure(Tpm):
    INTERMEDIATES = ["http://primary-cdn.pki.core.windows.net"] * 2
    REPORT, CERTIFICATE, KEY = 0x01400001, 0x01c101d0, "0x81000003"
    SNP, TDX = 2, 4

    def provision(self):
        self.id = str(uuid.uuid4())
        self.tool("createprimary", "-C", "e", "-G", "rsa2048:rsassa-sha256:null", "-c", "key.context",
                  "-a", "fixedtpm|fixedparent|sensitivedataorigin|userwithauth|noda|restricted|sign")
        self.tool("evictcontrol", "-c", "key.context", self.KEY)
        self.key = self.public_key(self.KEY)
        self.certify()
        self.report()
        return self.id

    def certify(self, key=None, kind="ConfidentialVM"):
        purposes = x509.ExtendedKeyUsage(map(x509.ObjectIdentifier, ["1.3.6.1.4.1.311.10.3.12", "2.23.133.8.3"]))
        certificate = self.cloud.chain[-1].issue(f"0123456789ab.{kind}.Azure.windows.net", key or self.key,
                                                 ["digital_signature"], [purposes])
        self.indices[self.CERTIFICATE] = Index(certificate.ljust(4096, b"\0"), has_password=True)

    def report(self, hardware=SNP, persisted=True):
        """The hardware's own report is left blank, since enrolment does not read it."""
        modulus = base64.urlsafe_b64encode(self.key.public_numbers().n.to_bytes(256, "big")).decode().rstrip("=")
        claims = json.dumps({
            "keys": [{"kid": "HCLAkPub", "key_ops": ["sign"], "kty": "RSA", "e": "AQAB", "n": modulus}],
            "vm-configuration": {"console-enabled": True, "secure-boot": False, "tpm-enabled": True,
                                 "tpm-persisted": persisted, "vmUniqueId": self.id.upper()},
            "user-data": "0" * 128}).encode()
        report = struct.pack("<4sIII16x1184x5I", b"HCLA", 2, 1184 if hardware == self.SNP else 1024, 2,
                             20 + len(claims), 1, hardware, 1, len(claims)) + claims
        self.indices[self.REPORT] = Index(report.ljust(2600, b"\0"), has_password=True)
