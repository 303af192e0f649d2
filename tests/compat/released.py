#!/usr/bin/env python3
"""Unpacks the files that release 49fe2ed wrote, and runs commands on them.

    released.py DIR     unpack into DIR; then: cd DIR && pleiad dev up --dir home

From Python:

    with Folder(work_dir, pleiad) as f:     # unpacks; `dev down` at the end
        f.must("dev", "up")
        f.new_anchor()
        f.must("key", "recover", *f.key("early-plain")).stdout == secret("early-plain")

The archive holds `home/` (a development folder with two vaults), NAME.key for each key, disk.img (a LUKS2
header), grant.json, old-anchor.json, approvals, share files, manifest.json, and in `witnessed/` a second
constellation. write_fixture.py made it and describes each key.

Certificates, grants, quotas and the time to restore a deleted key all expire, and descriptors name fixed
ports. Folder therefore preloads the library that COMPAT_PRELOAD names (preload.c; `compat_env` in
meson.build): programs run as if the fixture had been written ten minutes ago, on a loopback address of
their own. Start any other program with `env=f.env`. The command line above does neither.
"""
import base64
import contextlib
import hashlib
import http.client
import json
import lzma
import os
import random
import socket
import subprocess
import sys
import time

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "0.1.0", "initial", "stored.tar.gz")
INDEX = "packing.json"  # says how to restore the files of an archive that packing.py wrote


def fixture(release, name):
    """The path of a release's archive. Releases up to 0.6.0 have NAME.tar.gz, and packing.py writes NAME.tar.xz."""
    folder = os.environ.get("COMPAT_FIXTURES") or os.path.dirname(os.path.abspath(__file__))
    stem = os.path.join(folder, release, name)
    return stem + (".tar.gz" if os.path.exists(stem + ".tar.gz") else ".tar.xz")


def secret(name):
    """The secret that was split under this name."""
    return f"the secret of {name}".encode()


def apply_key_stream(data, key, nonce):
    """Encrypts or decrypts as AES-GCM does, whose counter begins at 2 (NIST SP 800-38D, section 7.1)."""
    from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes  # Older fixtures do not need it.
    cipher = Cipher(algorithms.AES(bytes.fromhex(key)), modes.CTR(bytes.fromhex(nonce) + (2).to_bytes(4, "big")))
    return cipher.encryptor().update(data)


def encode_layer(content, spans):
    """Takes the plain spans from the end of the content, and puts them back in their encoded form.

    A span is a list of its distance from the previous span and its plain length. A ciphertext's span continues with
    the key and the nonce, and any other span is base64url."""
    parts, gap_at, plain_at = [], 0, len(content) - sum(span[1] for span in spans)
    gaps = content[:plain_at]
    for distance, length, *cipher in spans:
        plain = content[plain_at:plain_at + length]
        parts += [gaps[gap_at:gap_at + distance],
                  apply_key_stream(plain, *cipher) if cipher else base64.urlsafe_b64encode(plain)]
        gap_at, plain_at = gap_at + distance, plain_at + length
    return b"".join(parts) + gaps[gap_at:]


def restore(path, size, sha256, layers):
    """Gives an unpacked file the bytes that the release wrote, and keeps its mode and dates."""
    stat = os.stat(path)
    os.chmod(path, 0o600)
    with open(path, "r+b") as file:
        content = file.read()
        for spans in reversed(layers):
            content = encode_layer(content, spans)
        if hashlib.sha256(content.ljust(size, b"\0")).hexdigest() != sha256:
            raise ValueError(f"{path} is not the file that was packed")
        file.seek(0)
        file.write(content)
        file.truncate(size)
    os.chmod(path, stat.st_mode)
    os.utime(path, ns=(stat.st_atime_ns, stat.st_mtime_ns))


def unpack(directory, archive=ARCHIVE):
    """Unpacks the fixture and returns its manifest."""
    os.makedirs(directory, exist_ok=True)
    tar = "tar", "--no-same-owner", "--warning=no-timestamp", "-C", directory, "-xpf"
    if str(archive).endswith(".xz"):
        with lzma.open(archive) as f:
            subprocess.run([*tar, "-"], input=f.read(), check=True)
        with open(os.path.join(directory, INDEX)) as f:
            for name, entry in json.load(f).items():
                restore(os.path.join(directory, name), **entry)
        os.remove(os.path.join(directory, INDEX))
    else:
        subprocess.run([*tar, archive], check=True)
    with open(os.path.join(directory, "manifest.json")) as f:
        return json.load(f)


class Commands:
    """Runs `pleiad` in a directory whose constellation is `home`."""

    def __init__(self, directory, pleiad):
        self.directory, self.pleiad = directory, pleiad
        self.env = dict(os.environ, PLEIAD_HOME=self.path("home"))
        self.env.pop("PLEIAD_SIM_SOCKET", None)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.run("dev", "down")

    def path(self, *parts):
        return os.path.join(self.directory, *parts)

    def read(self, name):
        with open(self.path(name), "rb") as f:
            return f.read()

    def write(self, name, data):
        with open(self.path(name), "wb") as f:
            f.write(data)

    def run(self, *args, stdin=b""):
        return subprocess.run([self.pleiad, *args], cwd=self.directory, env=self.env, input=stdin,
                              capture_output=True, timeout=120)

    def must(self, *args, stdin=b""):
        result = self.run(*args, stdin=stdin)
        if result.returncode != 0:
            raise RuntimeError(f"pleiad {' '.join(args)}: exit {result.returncode}: {result.stderr.decode()}")
        return result

    def json(self, *args):
        """The command's JSON document, or the list of them if it prints one on each of several lines."""
        documents = [json.loads(line) for line in self.must(*args, "--json").stdout.splitlines()]
        return documents[0] if len(documents) == 1 else documents

    @contextlib.contextmanager
    def agent(self, *options):
        """Runs an agent, and yields a function that sends it a request and returns the response's `data`."""
        def call(method, path, **body):
            connection = http.client.HTTPConnection("localhost")
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect(self.path("run/transit.sock"))
            connection.request(method, "/v1/" + path, json.dumps(body))
            return json.loads(connection.getresponse().read() or "{}").get("data")
        with subprocess.Popen([self.pleiad, "agent", "--socket-dir", "run", "--json", *options], cwd=self.directory,
                              env=self.env, stdout=subprocess.PIPE) as process:
            try:
                process.stdout.readline()
                call.send_signal = process.send_signal
                yield call
            finally:
                process.terminate()

    def new_anchor(self):
        self.write("anchor.json", self.must("identity", "anchor").stdout)

    def app(self, *args):
        """The arguments that run `pleiad ARGS` as the attested application."""
        return ["sim", "run", "--as", "billing", "--measured", "anchor.json", "--", self.pleiad, *args]

    def app_profile(self):
        return self.must("sim", "measure", "--as", "billing", "--measured", "anchor.json", "--", self.pleiad).stdout

    @staticmethod
    def key(name, as_owner=True):
        """The options that name a key by its descriptor."""
        return ["--anchor", "anchor.json", "--descriptor", name + ".key"] + ["--as", "owner"] * as_owner

    def promote(self, name, profile):
        """Reviews and promotes the staged profile of this name."""
        review = self.json("profile", "review", *self.key(name), profile)[0]
        proposal = self.staged(name, profile)
        self.must("profile", "promote", "--yes", "--seen", review["becomes"], *self.key(name), proposal)

    def staged(self, name, profile):
        pending = self.json("profile", "list", *self.key(name))[0]["pending"]
        return next(base64.urlsafe_b64decode(p["id"] + "=").hex() for p in pending if p["document"]["name"] == profile)


class Folder(Commands):
    """The unpacked fixture."""

    def __init__(self, directory, pleiad, archive=ARCHIVE):
        super().__init__(directory, pleiad)
        self.manifest = unpack(directory, archive)
        self.address = "127." + ".".join(str(random.SystemRandom().randint(1, 254)) for _ in range(3))
        self.env.update(LD_PRELOAD=os.environ["COMPAT_PRELOAD"], COMPAT_ADDRESS=self.address,
                        ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
        self.set_age(600)

    def set_age(self, seconds):
        """Programs started from now on see a time this long after the fixture was written."""
        self.env["COMPAT_CLOCK_SHIFT"] = str(self.manifest["written"] + seconds - int(time.time()))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: released.py DIR")
    unpack(sys.argv[1])
