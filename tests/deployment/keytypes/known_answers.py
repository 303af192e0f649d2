"""Published known answers through the API of a running vault. Every key arrives by a sealed import.

Vectors that have no private key are imported as public keys, which only verify. Each check yields
(name of the vector, what the vault answered, what it should have answered)."""
import csv
import json
import os
import sys

import hpke
from client import Client, outcome
from harness.siege_client import Tap, World

HERE = os.path.dirname(os.path.abspath(__file__))
VECTORS = os.path.join(os.environ.get("PL_SHARED") or os.path.join(HERE, "../../../../shared"), "vectors")
SECP256K1_P = 2**256 - 2**32 - 977
SECP256K1_SPKI = bytes.fromhex("3056301006072a8648ce3d020106052b8104000a03420004")
unhex = bytes.fromhex

# RFC 8032 section 7.1, tests 1 to 3: secret key, public key, message, signature.
RFC_8032 = [
    ("9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60",
     "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a", "",
     "e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e06522490155"
     "5fb8821590a33bacc61e39701cf9b46bd25bf5f0595bbe24655141438e7a100b"),
    ("4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb",
     "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c", "72",
     "92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da"
     "085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00"),
    ("c5aa8df43f9f837bedb7442f31dcb7b166d38535076f094b85ce3a2e0b4458f7",
     "fc51cd8e6218a1a38da47ed00230f0580816ed13ba3303ac5deb911548908025", "af82",
     "6291d657deec24024827e69c3abe01a30ce548a284743a445e3680d7db5ac3ac"
     "18ff9b538d16f290ae67f760984dc6594a7c15e9716ed28dc027beceea1ec40a"),
]

# RFC 4231 section 4, test cases 1 to 7: key, data, HMAC-SHA-256.
RFC_4231 = [
    (b"\x0b" * 20, b"Hi There", "b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7"),
    (b"Jefe", b"what do ya want for nothing?", "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"),
    (b"\xaa" * 20, b"\xdd" * 50, "773ea91e36800e46854db8ebd09181a72959098b3ef8c122d9635514ced565fe"),
    (bytes(range(1, 26)), b"\xcd" * 50, "82558a389a443c0ea4cc819899f2083a85f0faa3e578f8077a2e3ff46729665b"),
    (b"\x0c" * 20, b"Test With Truncation", "a3b6167473100ee06e0c796c2955552b"),
    (b"\xaa" * 131, b"Test Using Larger Than Block-Size Key - Hash Key First",
     "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54"),
    (b"\xaa" * 131, b"This is a test using a larger than block-size key and a larger than block-size data. "
     b"The key needs to be hashed before being used by the HMAC algorithm.",
     "9b09ffa71b942fcb27635fbcd5b0e944bfdc63644f0713938a7f51535c3a35e2"),
]


def load(name):
    with open(os.path.join(VECTORS, name)) as f:
        return json.load(f)


def groups(name):
    return load(f"wycheproof/{name}_test.json")["testGroups"]


def verdict(client, key, operation="verify", **members):
    """True, False, or the code of a refusal."""
    return outcome(lambda: client.use(key, operation, **members)["valid"])


class Keys(dict):
    """Imports each (type, bytes) once."""

    def __init__(self, client):
        super().__init__()
        self.client = client

    def __missing__(self, key):
        self[key] = self.client.load(*key)
        return self[key]


def rfc_8032(client):
    for number, row in enumerate(RFC_8032, 1):
        seed, public, message, signature = map(unhex, row)
        key = client.load("ed25519", seed)
        got = (client.public(key), client.use(key, "sign", data=message)["data"],
               verdict(client, key, data=message, signature=signature))
        yield number, got, (public, signature, True)


def rfc_4231(client):
    for number, (secret, data, tag) in enumerate(RFC_4231, 1):
        key = client.load("hmac_sha256", secret)
        got = (client.use(key, "mac", data=data)["data"].hex()[:len(tag)],
               verdict(client, key, "mac_verify", data=data, signature=unhex(tag)))
        yield number, got, (tag, True)


def bip_32(client):
    with open(os.path.join(HERE, "bip32.txt")) as f:
        rows = [line.split() for line in f if not line.startswith("#")]
    master = None
    for kind, *row in rows:
        if kind == "seed":
            master = client.load("bip32_seed", unhex(row[0]), exportable=True)
        elif kind == "invalid":
            yield row[0], outcome(client.load, "bip32_seed", unhex(row[0])), "KEY_VALUE"
        else:
            path, xpub, xprv = row
            ticket = client.call("POST", f"/v1/keys/{master}/derive", {"path": path, "keep": "bip32_seed"})["ticket"]
            child = client.create("bip32_seed", ticket=ticket, exportable=True)
            signed = client.use(master, "sign", data=b"message", path=path)
            got = (client.use(master, "derive", path=path)["xpub"], client.use(child, "export")["data"].hex(),
                   signed["public_key"], verdict(client, child, data=b"message", signature=signed["data"]))
            yield path, got, (xpub, xprv, client.public(child), True)


def bip_340(client):
    """The vault chooses aux_rand, so its own signatures are checked under the vector's public key."""
    with open(os.path.join(VECTORS, "bip340/test-vectors.csv")) as f:
        rows = list(csv.DictReader(f))
    for row in rows:
        x = int(row["public key"], 16)
        y = pow(x**3 + 7, (SECP256K1_P + 1) // 4, SECP256K1_P)
        key = outcome(client.load, "secp256k1", SECP256K1_SPKI + x.to_bytes(32, "big") + y.to_bytes(32, "big"))
        if row["comment"].startswith("public key"):  # not on the curve, or beyond the field
            yield row["index"], key, "KEY_VALUE"
            continue
        use = {"data": unhex(row["message"]), "scheme": "bip340"}
        got = [verdict(client, key, signature=unhex(row["signature"]), **use)]
        want = [row["verification result"] == "TRUE"]
        if row["secret key"]:
            signature = client.use(client.load("secp256k1", unhex(row["secret key"])), "sign", **use)["data"]
            got.append(verdict(client, key, signature=signature, **use))
            want.append(True)
        yield row["index"], got, want


def hpke_import(client):
    """A vault's import key cannot be chosen, so the vector pins the sender, and the vault must open what that seals."""
    vector = load("hpke/base-x25519-hkdfsha256-aes256gcm.json")[0]
    first = vector["encryptions"][0]
    recipient, info, ephemeral = (unhex(vector[name]) for name in ("pkRm", "info", "skEm"))
    sealed = hpke.seal(recipient, info, unhex(first["aad"]), unhex(first["pt"]), ephemeral)
    yield "the sender", sealed.hex(), vector["enc"] + first["ct"]
    members = client.sealed("hmac_sha256", unhex(first["pt"]), True, lambda *args: hpke.seal(*args, ephemeral))
    yield "other flags", outcome(client.create, "hmac_sha256", **{**members, "exportable": False}), "HPKE_OPEN"
    yield "the vault", client.use(client.create("hmac_sha256", **members), "export")["data"].hex(), first["pt"]
    points = {test["public"] for test in groups("x25519")[0]["tests"] if "ZeroSharedSecret" in test["flags"]}
    for point in sorted(points):
        members = client.sealed("aes256_gcm", bytes(32), seal=lambda *a: hpke.encrypt(bytes(32), unhex(point), *a))
        yield f"small order {point}", outcome(client.create, "aes256_gcm", **members), "HPKE_OPEN"


def wycheproof_aes_gcm(client):
    """The vectors with 256-bit keys. A raw wrap is compared with OpenSSL under the IV that the vault chose."""
    keys = Keys(client)
    for test in (test for group in groups("aes_gcm") if group["keySize"] == 256 for test in group["tests"]):
        secret, iv, aad, plain = (unhex(test[name]) for name in ("key", "iv", "aad", "msg"))
        key = keys["aes256_gcm", secret]
        opened = outcome(lambda: client.use(key, "unwrap", data=unhex(test["ct"] + test["tag"]), iv=iv,
                                            context=aad)["data"])
        expected = "JSON_LENGTH" if not 1 <= len(iv) <= 128 else plain if test["result"] == "valid" else "BLOB_CONTEXT"
        wrapped = client.use(key, "wrap", data=plain, context=aad, raw=True)
        yield test["tcId"], (opened, wrapped["data"]), (expected, hpke.gcm(secret, wrapped["iv"], aad, plain))


def wycheproof_hmac(client):
    keys = Keys(client)
    for test in (test for group in groups("hmac_sha256") for test in group["tests"]):
        key, data, tag = keys["hmac_sha256", unhex(test["key"])], unhex(test["msg"]), unhex(test["tag"])
        got = (verdict(client, key, "mac_verify", data=data, signature=tag),
               client.use(key, "mac", data=data)["data"].startswith(tag))
        yield test["tcId"], got, (test["result"] == "valid",) * 2


def wycheproof_ed25519(client):
    keys = Keys(client)
    for group in groups("ed25519"):
        key = keys["ed25519", unhex(group["publicKeyDer"])]
        for test in group["tests"]:
            signature = unhex(test["sig"])
            expected = test["result"] == "valid" if len(signature) == 64 else "SIGNATURE_SIZE"
            yield test["tcId"], verdict(client, key, data=unhex(test["msg"]), signature=signature), expected


def raw_signature(der):
    """r || s, or None unless this is strict DER of two integers below 2^256."""
    def element(tag, contents):
        return bytes([tag, len(contents)]) + contents

    r_end = 4 + der[3] if len(der) > 3 else 0
    numbers = [int.from_bytes(part, "big") for part in (der[4:r_end], der[r_end + 2:])]
    if max(numbers) >> 256:
        return None
    again = element(0x30, b"".join(element(2, n.to_bytes(n.bit_length() // 8 + 1, "big")) for n in numbers))
    return b"".join(n.to_bytes(32, "big") for n in numbers) if again == der else None


def wycheproof_p256(client):
    """The API takes r || s, so vectors that only test a DER parser cannot reach it."""
    keys = Keys(client)
    for group in groups("ecdsa_secp256r1_sha256"):
        key = keys["p256", unhex(group["publicKeyDer"])]
        for test in group["tests"]:
            signature, valid = raw_signature(unhex(test["sig"])), test["result"] == "valid"
            if signature or valid:
                yield test["tcId"], verdict(client, key, data=unhex(test["msg"]), signature=signature), valid


# The check, the least number of vectors that it must run, and whether it reads ../shared.
CHECKS = [(rfc_8032, 3, False), (rfc_4231, 7, False), (bip_32, 26, False), (bip_340, 19, True), (hpke_import, 10, True),
          (wycheproof_aes_gcm, 105, True), (wycheproof_hmac, 174, True), (wycheproof_ed25519, 151, True),
          (wycheproof_p256, 200, True)]


def main():
    tap = Tap()
    with World() as world:
        client = Client(world, world.vault("vault"))
        for check, least, shared in CHECKS:
            if shared and not os.path.isdir(VECTORS):
                tap.ok(True, f"{check.__name__} # SKIP no ../shared/vectors")
                continue
            results = list(check(client))
            wrong = [f"{name}: {got!r}, expected {want!r}" for name, got, want in results if got != want]
            tap.ok(not wrong and len(results) >= least, f"{check.__name__}: {len(results)} vectors", *wrong[:10])
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
