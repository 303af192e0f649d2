"""Searches what vaults have recorded (tests/client/witness.c) for anything that names one key at two of them."""
import base64
import os
import re

GRAM, PIECE = 12, 4  # bytes: a handle has 16, a digest 32, a serial 16
PARTS = "headers", "bodies", "leaf", "entries"  # what came is in .raw too, with headers packed bit by bit
TOKEN = re.compile(rb"[A-Za-z0-9_-]{16,}")
# Moments, in the forms of certificates, statements and entries, and the lengths in front of DER integers.
MOMENT = re.compile(
    rb"20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ|\d{12}Z|\x00{4}[\x60-\x7f]...|\x30[\x43-\x46]\x02[\x1e-\x21]\x00?", re.S)


def recorded_at(stem):
    names = {part: f"{stem}.{part}" for part in PARTS}
    return {part: open(f, "rb").read() if os.path.exists(f) else b"" for part, f in names.items()}


def grams(view):
    """Every run of bytes, as it came and as what its text stands for."""
    texts = [MOMENT.sub(b"", view[part]) for part in PARTS]
    for part in "bodies", "headers":
        for token in TOKEN.findall(view[part]):
            texts.append(MOMENT.sub(b"", base64.urlsafe_b64decode(token[:len(token) // 4 * 4])))
    return {text[i:i + GRAM] for text in texts for i in range(len(text) - GRAM + 1)}


def pieces(g):
    return {s[i:i + PIECE] for s in g for i in (0, PIECE, 2 * PIECE)}


def only(both, others):
    """What none of the others has, not even in pieces: else it is known text with a random letter at its end."""
    rest = set().union(*map(pieces, others))
    return {g for g in both.difference(*others) if not pieces([g]) & rest}
