"""Searches a vault's memory, files and traffic for its typed keys and for secrets derived from them.

    no_key_in_clear.py [OPERATIONS]      10,000 by default

Each type is imported, generated and rotated. The test learns generated keys by exporting them;
all other traffic is searched, as plaintext inside TLS. Locked memory is searched too,
since a key may be open only during an operation. The search and its encodings are those of siege/memory.py."""
import hashlib
import hmac
import itertools
import os
import sys

from client import Client, outcome
from harness.siege_memory import Search, of_process
from harness.siege_client import Link, Tap, World, unb64

TYPES = "aes256_gcm", "ed25519", "p256", "secp256k1", "hmac_sha256", "bip32_seed"
SECP256K1_N = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141
PATH, BATCH = "m/44'/0'", 16


class RecordedLink(Link):
    """Keeps what it sends and receives while `recording`."""

    def __init__(self, *args):
        self.sent, self.received, self.recording = bytearray(), bytearray(), True
        super().__init__(*args)

    def write(self, data):
        self.sent += data if self.recording else b""
        super().write(data)

    def take(self, kind, flags, stream, payload):
        self.received += payload if self.recording else b""
        super().take(kind, flags, stream, payload)


def scalars(scalar):
    """BIP-340 may sign with the negation."""
    return [scalar, (SECP256K1_N - int.from_bytes(scalar, "big")).to_bytes(32, "big")]


def bip32_secrets(raw):
    """The private keys along PATH, from a seed or a serialized xprv."""
    master = hmac.digest(b"Bitcoin seed", raw, "sha512")
    key, chain_code = (raw[46:], raw[13:45]) if len(raw) == 78 else (master[:32], master[32:])
    found = scalars(key) + ([] if len(raw) == 78 else [raw])
    for component in PATH.split("/")[1:]:
        step = hmac.digest(chain_code, b"\0" + key + (2**31 + int(component[:-1])).to_bytes(4, "big"), "sha512")
        number = (int.from_bytes(step[:32], "big") + int.from_bytes(key, "big")) % SECP256K1_N
        key, chain_code = number.to_bytes(32, "big"), step[32:]
        found += scalars(key)
    return found


def secrets(kind, raw):
    """The key, and whatever else would serve as well."""
    if kind == "bip32_seed":
        return bip32_secrets(raw)
    if kind == "secp256k1":
        return scalars(raw)
    if kind == "ed25519":
        expanded = hashlib.sha512(raw).digest()
        return [raw, expanded[1:31], expanded[32:]]  # clamping changes the scalar's first and last byte
    if kind == "p256":
        return [raw]
    pads = [bytes(byte ^ pad for byte in raw) for pad in (0x36, 0x5c)]
    return [raw, *pads, hmac.digest(raw, b"pleiad wrap 1", "sha256")]


def make_keys(client, search):
    """[(type, handle)]"""
    def look_for(name, kind, raw):
        if len(raw) == 78:  # the part of an exported xprv in which base64url encodes the key
            search.add(f"{name}-xprv", raw[45:], ["base64url"])
        for i, secret in enumerate(secrets(kind, raw)):
            search.add_key(f"{name}-{kind}-{i}", secret)

    keys = []
    for kind in TYPES:
        raw = b"\x7f" + os.urandom(31)  # a valid scalar on both curves
        imported, generated = client.load(kind, raw), client.create(kind, exportable=True)
        look_for("imp", kind, raw)
        assert isinstance(outcome(client.use, imported, "export"), str), "a key that is not exportable was exported"
        client.call("POST", f"/v1/keys/{generated}/rotate", {})
        client.link.recording = False
        for version in 1, 2:
            look_for(f"v{version}", kind, client.use(generated, "export", version=version)["data"])
        client.link.recording = True
        keys += [(kind, imported), (kind, generated)]
        if kind == "bip32_seed":
            ticket = client.call("POST", f"/v1/keys/{imported}/derive", {"path": PATH, "keep": "secp256k1"})["ticket"]
            keys.append(("secp256k1", client.create("secp256k1", ticket=ticket)))
    return keys


def exercise(client, kind, key, n):
    """2n operations, singly if n is 1: n that produce something and n that check it."""
    def run(operation, items):
        return client.batch(key, operation, items) if n > 1 else [client.use(key, operation, **items[0])]

    items = [{"data": os.urandom(32)} for _ in range(n)]
    if kind == "aes256_gcm":
        opened = run("unwrap", [{"data": result["data"]} for result in run("wrap", items)])
        assert [result["data"] for result in opened] == [item["data"] for item in items]
        return
    for item in items:
        if kind in ("secp256k1", "bip32_seed"):
            item["scheme"] = "bip340" if item["data"][0] & 1 else "ecdsa"
        if kind == "bip32_seed":
            item["path"] = PATH
    make, check = ("mac", "mac_verify") if kind == "hmac_sha256" else ("sign", "verify")
    checked = run(check, [{**item, "signature": result["data"]} for item, result in zip(items, run(make, items))])
    assert all(result["valid"] for result in checked), checked


def expect_none(tap, where, hits, size):
    """A public value that is known to be there shows that the search works."""
    keys = [hit for hit in hits if not hit[0].startswith("control")]
    tap.ok(not keys and len(keys) < len(hits), f"no key {where} ({size >> 10} KiB searched)",
           f"{len(keys)} keys and {len(hits) - len(keys)} controls found", *keys[:12])


def main():
    wanted, tap = int(sys.argv[1]) if len(sys.argv) > 1 else 10000, Tap()
    if os.geteuid() != 0:
        tap.ok(True, "memory # SKIP only root may look into a hardened process")
        return tap.end()
    with World() as world:
        vault, search = world.vault("vault"), Search(world.path("patterns"))
        client = Client(world, vault, RecordedLink)
        keys = make_keys(client, search)
        control = unb64(keys[0][1])
        search.add("control", control)
        expect_none(tap, "in memory after import, generation, rotation and export", *of_process(search, vault.p))

        # Directly after each operation that uses the private key, before other work overwrites what it left.
        hits, size = [], 0
        for kind, key in dict(keys).items():
            operation = {"aes256_gcm": "wrap", "hmac_sha256": "mac"}.get(kind, "sign")
            client.use(key, operation, data=b"message", **({"path": PATH} if kind == "bip32_seed" else {}))
            found, searched = of_process(search, vault.p)
            hits, size = hits + found, size + searched
        expect_none(tap, "in memory after one operation of each type", hits, size)

        done, work = 0, itertools.cycle(itertools.product((1, BATCH), keys))
        while done < wanted:
            n, (kind, key) = next(work)
            exercise(client, kind, key, n)
            done += 2 * n
        expect_none(tap, f"in memory after {done} operations", *of_process(search, vault.p))

        client.link.close()
        tap.ok(vault.end() == 0, "the vault stops cleanly", vault.text())
        with open(world.path("traffic"), "wb") as f:
            f.write(client.link.sent + client.link.received)
        expect_none(tap, "in requests and responses", *search.run("files", world.path("traffic")))
        with open(os.path.join(vault.folder, "control"), "wb") as f:  # the vault's own files are all encrypted
            f.write(control)
        files = [os.path.join(folder, name) for folder, _, names in os.walk(vault.folder) for name in names]
        files = [name for name in files if os.path.isfile(name)] + [vault.log_path]
        expect_none(tap, "in the vault's files and output", *search.run("files", *files))
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
