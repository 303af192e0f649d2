#!/usr/bin/python3
"""Recomputes every byte of the offers, dealings, boxes and stored secrets of P-256 ceremonies, except signatures.

    layouts.py PROGRAM

It checks the recorded vector, and what PROGRAM (print_ceremonies.c) prints now. Both have a line with the terms of each
ceremony. For each participant, they then have its inputs (the vault's record key and the opening's random value), its
offer, its dealing, and its secret for each epoch afterwards. This file shares no code with the product.
"""
import hashlib
import hmac
import json
import math
import runpy
import subprocess
import sys
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric import ec

TESTS = Path(__file__).resolve().parents[3]
VECTOR = TESTS / 'kat/vectors/ecdsa/ceremonies.txt'
hpke = runpy.run_path(str(TESTS / 'deployment/keytypes/hpke.py'))
x25519, BASE_POINT = hpke['x25519'], hpke['BASE_POINT']
Q = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
SIGNATURE_BYTES = 64


def sha256(*parts):
    return hashlib.sha256(b''.join(parts)).digest()


def be(number, size):
    return number.to_bytes(size, 'big')


def vec(data):
    return be(len(data), 4) + data


def points(line):
    public = [ec.derive_private_key(f, ec.SECP256R1()).public_key().public_numbers() for f in line]
    return b''.join(be(p.x, 32) + be(p.y, 32) for p in public)


def hpke_private_key(seed):
    """DeriveKeyPair of RFC 9180, section 7.1.3."""
    return hpke['expand'](hpke['KEM'], hpke['extract'](hpke['KEM'], b'', b'dkp_prk', seed), b'sk', b'', 32)


class Participant:
    def __init__(self, role, terms_digest):
        self.member, self.dealer = role.get('member'), role.get('dealer')
        self.terms_digest = terms_digest
        self.printed = {'record_key': [], 'random': [], 'offer': [], 'dealing': [], 'secret': []}

    def derive(self, label):
        text = b'pleiad round 1' + self.printed['random'][0] + self.terms_digest + b'\0' + label
        return hmac.digest(self.printed['record_key'][0], text, 'sha256')

    def coefficient(self, run, degree):
        labels = (b'ecdsa line' + be(run, 4) + bytes([degree, counter]) for counter in range(256))
        return next(f for label in labels if 0 < (f := int.from_bytes(self.derive(label), 'big')) < Q)

    def pair_public(self):
        return x25519(self.derive(b'ecdsa pair'), BASE_POINT)

    def channel_public(self):
        return x25519(hpke_private_key(self.derive(b'x25519 key')), BASE_POINT)


class Ceremony:
    """`before` maps each old member's number to its secret for each epoch."""

    def __init__(self, text, before):
        terms_text, *lines = text.splitlines()
        terms = json.loads(terms_text)
        self.kind, self.digest, self.before = terms['kind'], sha256(terms_text.encode()), before
        self.participants = [Participant(role, self.digest) for role in terms['participants']]
        remaining = iter(self.participants)
        for name, value in map(str.split, lines):
            if name == 'record_key':
                participant = next(remaining)
            participant.printed[name].append(bytes.fromhex(value))
        self.members = sorted((p for p in self.participants if p.member), key=lambda p: p.member)
        self.dealers = [p for p in self.participants if p.dealer]
        self.runs = range(1, 1 + (len(before[1]) if self.kind == 'reshare' else 1))
        self.session = sha256(b'pleiad ceremony session 1')
        for p in self.participants:
            self.session = sha256(self.session, p.printed['offer'][0])

    def line(self, p, run):
        if self.kind == 'reshare':
            return int.from_bytes(self.before[p.dealer][run - 1][:32], 'big'), p.coefficient(run, 1)
        return p.coefficient(run, 0), p.coefficient(run, 1)

    def dealt(self, dealer, run, member):
        f0, f1 = self.line(dealer, run)
        return (f0 + member.member * f1) % Q

    def offer(self, p):
        promise = bytes(32)
        if self.kind != 'reshare':
            promise = sha256(b'pleiad ecdsa promise 1', self.digest, bytes([p.dealer]), points(self.line(p, 1)))
        return vec(p.pair_public() + promise + p.channel_public()) + vec(b'')

    def box(self, dealer, member):
        info = b'pleiad dealing 1' + self.digest + self.session + bytes([dealer.dealer, member.member])
        shares = b''.join(be(self.dealt(dealer, run, member), 32) for run in self.runs)
        return b'\0' + hpke['seal'](member.channel_public(), info, b'', shares, hpke_private_key(dealer.derive(info)))

    def dealing(self, p):
        boxes = b''.join(vec(self.box(p, member)) for member in self.members)
        return b''.join(points(self.line(p, run)) for run in self.runs) + boxes

    def weight(self, dealer):
        if self.kind != 'reshare':
            return 1
        return math.prod(p.dealer * pow(p.dealer - dealer.dealer, -1, Q) for p in self.dealers if p is not dealer)

    def pair_key(self, p, other, run):
        text = b'pleiad ecdsa pair 1' + sha256(self.digest, self.session) + be(run, 4)
        agreed = x25519(p.derive(b'ecdsa pair'), other.pair_public())
        return hmac.digest(agreed, text + bytes(sorted([p.member, other.member])), 'sha256')

    def secret(self, p, run):
        share = sum(self.weight(dealer) * self.dealt(dealer, run, p) for dealer in self.dealers) % Q
        return be(share, 32) + b''.join(self.pair_key(p, other, run) for other in self.members if other is not p)

    def compare(self):
        """Yields each kind of message, and whether all of that kind are as computed."""
        yield 'offers', all(p.printed['offer'][0][:-SIGNATURE_BYTES] == self.offer(p) for p in self.participants)
        yield 'dealings', all(p.printed['dealing'][0][:-SIGNATURE_BYTES] == self.dealing(p) for p in self.dealers)
        kept = self.before if self.kind == 'rotate' else {}
        yield 'secrets', all(p.printed['secret'] == kept.get(p.member, []) + [self.secret(p, run) for run in self.runs]
                             for p in self.members)


def check(source, text):
    secrets = {}
    for part in text.split('terms ')[1:]:
        ceremony = Ceremony(part, secrets)
        for what, equal in ceremony.compare():
            yield f'{source}: the {what} of the ceremony "{ceremony.kind}"', equal
        secrets = {p.member: p.printed['secret'] for p in ceremony.members}


printed = subprocess.check_output(sys.argv[1:], text=True)
results = [*check('the vector', VECTOR.read_text()), *check('the vaults', printed)]
print('1..18')
for number, (name, passed) in enumerate(results, 1):
    print(f'{"ok" if passed else "not ok"} {number} - {name}')
sys.exit(len(results) != 18 or not all(passed for _, passed in results))
