"""Writes a fixture as a small archive, from which released.py unpacks the same bytes.

    with Writer(work, os.environ["PLEIAD"], ARCHIVE) as c:
        ...                     # commands, and then `dev down` and manifest.json
        c.pack("gnupg-*")       # tar's patterns for further files to leave out

README.md explains the archive's format.
"""
import base64
import hashlib
import io
import json
import os
import re
import struct
import subprocess
import sys
import tarfile
import tempfile

from released import INDEX, Commands, apply_key_stream

RECORD = struct.Struct("=32s12s16sI")  # see recorder.c
START_BYTES = 16
BASE64 = re.compile(rb"[-\w]{256,}")
LEFT_OUT = "*.log", "tree.*"  # the daemons' messages, and a cache that a vault rebuilds


def ciphertexts(content, messages):
    """Yields the start, end, plaintext, key and nonce of each recorded message that the content has in full."""
    start = 0
    while start < len(content):
        message = messages.get(content[start:start + START_BYTES])
        if message and (end := start + message[0]) <= len(content):
            yield start, end, apply_key_stream(content[start:end], *message[1:]), *message[1:]
            start = end
        else:
            start += 1


def base64_runs(content):
    """Yields the start, end and bytes of each long run of base64url."""
    for run in BASE64.finditer(content):
        end = run.end() - len(run[0]) % 4
        yield run.start(), end, base64.urlsafe_b64decode(content[run.start():end])


def decode(content, messages):
    """Returns the content in its compressible form, and the layers that released.py encodes again.

    Each layer moves its plain spans to the end. That joins the chunks of a packed log, so the next layer also finds a
    message that crosses from one chunk into another."""
    layers = []
    while found := list(ciphertexts(content, messages)) or list(base64_runs(content)):
        gaps, plains, spans, previous = [], [], [], 0
        for start, end, plain, *cipher in found:
            gaps.append(content[previous:start])
            plains.append(plain)
            spans.append([start - previous, len(plain), *cipher])
            previous = end
        content = b"".join([*gaps, content[previous:], *plains])
        layers.append(spans)
    return content, layers


def pack(directory, archive, messages, left_out=()):
    """Writes a new archive. `messages` maps the start of a ciphertext to its length, key and nonce."""
    index, packed = {}, io.BytesIO()
    tar = ["tar", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--warning=no-file-ignored",
           *("--exclude=" + pattern for pattern in (*LEFT_OUT, *left_out)), "-c", "."]
    plain = io.BytesIO(subprocess.run(tar, cwd=directory, stdout=subprocess.PIPE, check=True).stdout)
    with tarfile.open(fileobj=plain) as source, tarfile.open(fileobj=packed, mode="w:xz", preset=9) as target:
        for member in source:
            if not member.isreg():
                target.addfile(member)
                continue
            original = source.extractfile(member).read()
            content, layers = decode(original.rstrip(b"\0"), messages)
            if content != original:
                index[member.name] = {"size": member.size, "sha256": hashlib.sha256(original).hexdigest(),
                                      "layers": layers}
            member.size = len(content)
            target.addfile(member, io.BytesIO(content))
        member, text = tarfile.TarInfo(INDEX), json.dumps(index).encode()
        member.size = len(text)
        target.addfile(member, io.BytesIO(text))
    os.makedirs(os.path.dirname(archive), exist_ok=True)
    with open(archive, "xb") as out:
        out.write(packed.getvalue())


class Writer(Commands):
    """Runs the commands that make a fixture. Start any other program of Pleiad with `env=c.env`."""

    def __init__(self, directory, pleiad, archive):
        if os.path.exists(archive):
            sys.exit(f"{archive} exists, and a fixture is never written again. "
                     "To write a copy, name another folder in COMPAT_FIXTURES.")
        if not os.path.isfile(recorder := os.environ.get("COMPAT_RECORDER", "")):
            sys.exit("Set COMPAT_RECORDER to the path of tests/compat/libcompat_recorder.so in the build folder.")
        super().__init__(directory, pleiad)
        self.archive = archive
        # A test's private folder may be the directory for temporary files, and the records must not be packed.
        self.records = tempfile.NamedTemporaryFile(prefix="records.", suffix=".log")
        self.env.update(LD_PRELOAD=os.path.abspath(recorder), COMPAT_RECORDS=self.records.name)

    def __exit__(self, *_):
        super().__exit__()
        self.records.close()

    def pack(self, *left_out):
        """Packs the directory, without the files that match LEFT_OUT or these patterns of tar's --exclude."""
        self.records.seek(0)
        messages = {start: (length, key.hex(), nonce.hex())
                    for key, nonce, start, length in RECORD.iter_unpack(self.records.read())}
        pack(self.directory, self.archive, messages, left_out)
