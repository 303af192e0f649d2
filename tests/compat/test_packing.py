#!/usr/bin/python3
"""An archive of packing.py is small, and unpacks to the files that the programs wrote. TAP."""
import base64
import hashlib
import json
import lzma
import os
import time
import zlib
from pathlib import Path

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from packing import Writer, pack
from released import Folder, secret, unpack
from harness.e2e_scene import ok, path, play

PLEIAD = os.environ["PLEIAD"]


def listing(directory):
    """Maps each file and link to what unpacking must preserve."""
    def described(file):
        if file.is_symlink():
            return os.readlink(file)
        stat = file.stat()
        return hashlib.sha256(file.read_bytes()).hexdigest(), stat.st_mode, int(stat.st_mtime), stat.st_nlink
    return {str(file.relative_to(directory)): described(file)
            for file in Path(directory).rglob("*") if file.is_symlink() or file.is_file()}


def refusal(kind, function, *args):
    try:
        function(*args)
    except kind as error:
        return str(error)
    return ""


def test_deployment():
    archive = path("release", "deployment.tar.xz")
    os.mkdir(path("written"))
    with Writer(path("written"), PLEIAD, archive) as c:
        c.must("dev", "up", "--sole-owner", "--vaults", "2")
        c.must("key", "split", "--name", "db", "-k", "2", "-n", "2", stdin=secret("db"))
        c.must("dev", "down")
        c.write("manifest.json", json.dumps({"written": int(time.time())}).encode())
        c.write("scratch", b"")
        c.pack("./scratch")
        written = {name: facts for name, facts in listing(c.directory).items()
                   if name != "scratch" and not name.endswith(".log") and "/tree." not in name}
    f = Folder(path("unpacked"), PLEIAD, archive)
    ok("a deployment unpacks to the same files, without those that were left out", listing(f.directory) == written,
       set(listing(f.directory).items()) ^ set(written.items()))
    sealed = sum(len(zlib.compress(file.read_bytes().rstrip(b"\0"))) for file in Path(f.path("home")).glob("*/log.*"))
    ok("the whole archive is smaller than half of the vaults' encrypted logs", os.path.getsize(archive) < sealed / 2,
       os.path.getsize(archive), sealed)
    with f:
        f.must("dev", "up")
        ok("its vaults start and have the secret", f.must("key", "recover", "--key", "db").stdout == secret("db"))
    ok("a fixture is not written again", "exists" in refusal(SystemExit, Writer, path("written"), PLEIAD, archive))


def test_files():
    """The file `nested` has a message in base64url, which is split between two further messages."""
    def seal(plaintext):
        nonce = os.urandom(12)
        ciphertext = AESGCM(key).encrypt(nonce, plaintext, None)
        messages[ciphertext[:16]] = len(plaintext), nonce.hex()
        return ciphertext

    key, messages, folder = os.urandom(32), {}, Path(path("files"))
    sealed = seal(b"a message " * 100)
    text = b'{"inner":"' + base64.urlsafe_b64encode(seal(b"inside " * 100)) + b'"}'
    folder.mkdir()
    for name, content in {"manifest.json": b"{}", "empty": b"", "zeros": bytes(5000), "cut short": sealed[:500],
                          "sealed": b"header" + sealed + sealed + bytes(5000),
                          "nested": seal(text[:401]) + seal(text[401:])}.items():
        (folder / name).write_bytes(content)
    (folder / "sealed").chmod(0o400)
    os.link(folder / "sealed", folder / "second name")
    (folder / "link").symlink_to("sealed")
    for name, recorded in ("right", key), ("wrong", bytes(32)):
        pack(folder, path(name + ".tar.xz"),
             {start: (length, recorded.hex(), nonce) for start, (length, nonce) in messages.items()})
        unpack(path(name), path(name + ".tar.xz"))
        ok(f"contents, modes, dates and links survive with the {name} key", listing(path(name)) == listing(folder),
           listing(path(name)), listing(folder))
    stored = lzma.decompress(Path(path("right.tar.xz")).read_bytes())
    ok("the archive has the plaintext of each whole message", stored.count(b"a message ") == 200)
    ok("and of the nested one", stored.count(b"inside ") == 100)
    for name, old, new in ("content", b"a message", b"a massage"), ("key", key.hex().encode(), b"0" * 64):
        Path(path("altered.tar.xz")).write_bytes(lzma.compress(stored.replace(old, new, 1), preset=0))
        ok(f"an archive with an altered {name} is refused",
           "is not the file that was packed" in refusal(ValueError, unpack, path(name), path("altered.tar.xz")))


def test():
    test_files()
    test_deployment()


play(test, lambda: None)
