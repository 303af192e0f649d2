#!/usr/bin/python3
"""share combine gives the right secret or refuses, whatever form the shares have."""
import base64
import codecs
import hashlib
import json

from commands import must, run, save
from harness.e2e_scene import ok, path, play
from harness.share_files import times, write_shares

SECRET, SLOPE = b"0123456789abcdefghijklmnopqrstuv", hashlib.sha256(b"slope").digest()


def y_at(x):
    return bytes(s ^ times(m, x) for s, m in zip(SECRET, SLOPE))


def files(encode):
    return [save(f"share.{x}", encode(y_at(x) + bytes([x]))) for x in (201, 17)]


def refused(done, *words):
    return done.returncode == 1 and not done.stdout and all(word in done.stderr for word in words)


def vault_shares():
    forms = {
        "hex": lambda raw: raw.hex() + "\n",
        "upper-case hex with a BOM and CRLF": lambda raw: codecs.BOM_UTF8 + raw.hex().upper().encode() + b"\r\n",
        "base64": base64.b64encode,
        "base64 in UTF-16": lambda raw: (base64.b64encode(raw).decode() + "\r\n").encode("utf-16"),
        "hex in UTF-16 without a mark": lambda raw: raw.hex().encode("utf-16-le"),
        "hex in UTF-32": lambda raw: raw.hex().encode("utf-32"),
        "hex that ends in a NUL": lambda raw: raw.hex() + "\n\0",
        "a line of vault operator init": lambda raw: b"Unseal Key 1: " + base64.b64encode(raw) + b"\n",
    }
    for name, encode in forms.items():
        done = run("share", "combine", "--format", "vault", *files(encode))
        ok(f"--format vault reads {name}", done.stdout == SECRET, done.stderr)
        done = run("share", "combine", "--plain", *files(encode))
        ok(f"--plain refuses {name}", refused(done, "SHARE_FORMAT", "share.201", "--format vault"), done.stderr)
    pasted = {"a no-break space": "{}\u00a0{}\n", "colour codes": "{}\x1b[0m{}\n", "curly quotes": "{}\u201d{}\n"}
    for name, form in pasted.items():
        for flags in ["--plain"], ["--format", "vault"]:
            shares = [save(f"pasted.{x}", form.format(y_at(x).hex(), x).encode()) for x in (1, 2)]
            done = run("share", "combine", *flags, *shares)
            ok(f"{flags} refuses text with {name}", refused(done, "SHARE_FORMAT", "pasted.1"), done.stderr)
    ok("--format vault reads binary", run("share", "combine", "--format", "vault", *files(bytes)).stdout == SECRET)
    plain = files(lambda raw: raw[-1:] + raw[:-1])
    ok("--plain reads binary x || y", run("share", "combine", "--plain", *plain).stdout == SECRET)
    done = run("share", "combine", "--plain", plain[0], save("text", "11" * 16 + "\n"))
    ok("--plain refuses one text among binary shares", refused(done, "SHARE_FORMAT", "text:"), done.stderr)


def other_formats():
    ssss = [save(f"ssss.{i}", f"{i}-{y_at(i).hex()}\n") for i in (1, 2)]
    for flags in [], ["--plain"], ["--format", "vault"]:
        done = run("share", "combine", *flags, *ssss)
        ok(f"shares of ssss are named with {flags}", refused(done, "ssss-combine"), done.stderr)
    for flags in ["--plain"], ["--format", "vault"]:
        done = run("share", "combine", *flags, "a/share-1.share", "a/share-2.share")
        ok(f"Pleiad's own files are named with {flags}", refused(done, "a Pleiad share file"), done.stderr)
    ok("an unknown format is a usage error", run("share", "combine", "--format", "ssss", *ssss).returncode == 2)


def bad_beside_good():
    with open(path("a/share-1.share"), "rb") as f:
        good = f.read()
    spare = ["a/share-2.share", "a/share-3.share"]
    bad = [save("newline", good + b"\n"), save("cut", good[:-5]), save("empty", b""), "missing", "b/share-1.share",
           save("flipped", good[:-1] + bytes([good[-1] ^ 1])), save("other-k", good[:24] + b"\3" + good[25:])]
    for name in bad:
        done = run("share", "combine", name, *spare)
        ok(f"{name} is named and passed over", done.stdout == SECRET and f"{name}: " in done.stderr, done.stderr)
        ok(f"{name} does not stand in for a good share", refused(run("share", "combine", name, spare[0])))
    report = json.loads(must("share", "combine", "--json", "--out", "secret", *spare, *bad))
    ok("--json lists them all", report["wrong"] == bad, report)
    done = run("share", "combine", *spare, "b/share-1.share", "b/share-2.share")
    ok("two whole splits are ambiguous", refused(done, "SHARE_SPLIT"), done.stderr)


def test():
    for folder, secret in ("a", SECRET), ("b", SECRET[::-1]):
        write_shares(path(folder), 2, 3, secret)
    vault_shares()
    other_formats()
    bad_beside_good()


play(test, lambda: None)
