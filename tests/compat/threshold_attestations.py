#!/usr/bin/python3
"""The attestations of threshold keys that commit 1f0bede0 wrote still verify. TAP.

Never write them again. They are from `dev up --tee sgx,snp,sgx`, whose anchor, root and collateral are beside them:

    generated, reshared   the 2-of-4 Ed25519 key `release`, before and after `key reshare`, with release.pub
    orders                a 2-of-4 AES key
    imported              the imported 2-of-4 Ed25519 key `old`
"""
import json
import os

from released import Folder
from harness.agents import PLEIAD, end, ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
f = Folder(work, PLEIAD, os.path.join(HERE, "0.2.0", "threshold-attestations.tar.gz"))


def verify(*arguments):
    return f.run("key", "verify-attestation", "--anchor", "anchor.json", "--dev-root", "root.pem", "--collateral",
                 "collateral", "--require-threshold", "2", "--json", *arguments)


def test():
    signer = "--require-generated", "--public-key", "release.pub"
    for file, options, expected in (("generated", signer, ("release", "generated", 1)),
                                    ("reshared", signer, ("release", "generated", 2)),
                                    ("orders", ["--require-generated"], ("orders", "generated", 1)),
                                    ("imported", [], ("old", "imported", 1))):
        done = verify(*options, file)
        report = json.loads(done.stdout) if done.returncode == 0 else None
        ok(f"{file} verifies", report and (report["name"], report["origin"], report["generation"]) == expected
           and len(report["members"]) == 4, done.stderr.decode())
    ok("the imported key is not generated", b"ATTESTATION_UNMET" in verify("--require-generated", "imported").stderr)


play(test, end)
