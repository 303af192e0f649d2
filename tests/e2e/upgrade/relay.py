#!/usr/bin/env python3
"""Whoever carries a hand-over cannot alter, repeat or redirect it, and learns nothing from it.

The first relay is a TCP proxy on loopback. The second is a client with the owner's connections, which sees the parcel.
"""
import base64
import ctypes
import json
import os
import select
import shutil
import socket
import subprocess
import threading
import time

from harness.outside import load
from harness.upgrades import Constellation, ok, play, refused, unb64u

sdk = load("sdk/python/pleiad")
c = Constellation()
SOURCE, TARGET, OTHER, UNAPPROVED = 1, 2, 3, 4
SEED = bytes(range(101, 133))


def address(number):
    host, port = c.vault[number]["endpoint"].split(":")
    return host, int(port)


class Proxy:
    """Takes one vault's address in the folder, forwards to `to`, and flips a bit at `flip` = (direction, offset)."""

    def __init__(self, stands_for, to, flip=None):
        self.to, self.flip, self.flipped, self.streams = address(to), flip, False, []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.listed = c.read("home/vaults")
        own = f"127.0.0.1:{self.listener.getsockname()[1]}"
        c.write("home/vaults", self.listed.replace(c.vault[stands_for]["endpoint"].encode(), own.encode()))
        threading.Thread(target=self.accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        c.write("home/vaults", self.listed)

    def accept(self):
        try:
            while True:
                threading.Thread(target=self.forward, args=(self.listener.accept()[0],), daemon=True).start()
        except OSError:
            pass

    def forward(self, client):
        seen = [bytearray(), bytearray()]  # to the vault, and from it
        self.streams.append(seen)
        with client, socket.create_connection(self.to) as vault:
            ends = [client, vault]
            try:
                while True:
                    side = ends.index(select.select(ends, [], [])[0][0])
                    data = bytearray(ends[side].recv(65536))
                    if not data:
                        return
                    if self.flip and self.flip[0] == side and 0 <= self.flip[1] - len(seen[side]) < len(data):
                        data[self.flip[1] - len(seen[side])] ^= 1
                        self.flipped = True
                    seen[side] += data
                    ends[1 - side].sendall(data)
            except OSError:
                pass


def move(name, target=TARGET):
    return c.run("key", "hand-over", "--key", name, "--deadline", "3000", *c.between(SOURCE, target))


def copies(name):
    """The state of the key at each vault that has it."""
    handle = json.loads(c.read(f"home/keys/{name}.key"))["vaults"][0]["handle"]
    number = {vault_id: n for n, vault_id in c.id.items()}
    return {number[k["vault_id"]]: k["state"] for k in c.json("key", "list") if k["handle"] == handle}


def import_known_key(name):
    c.write("known.der", bytes.fromhex("302e020100300506032b657004220420") + SEED)
    c.must("key", "import", "--type", "ed25519", "--name", name, "--vault", c.id[SOURCE], "--policy", c.policy("sign"),
           "known.der")


def start():
    c.write("other-build", open(os.environ["VAULTD_SIM"], "rb").read() + b"2")
    os.chmod(c.path("other-build"), 0o755)
    c.up("--vaults", "3")
    c.up("--add", "1", "--program", "4=" + c.path("other-build"))
    shutil.copy(c.path("home/vault-4.profile"), c.path("home/vaults-next.profile"))


def redirecting_proxy():
    signature = c.create("redirected", SOURCE)
    for to in OTHER, UNAPPROVED:
        with Proxy(TARGET, to) as proxy:
            done = move("redirected")
        ok(f"a connection that is redirected to vault {to} is refused", done.returncode != 0 and proxy.streams and
           copies("redirected") == {SOURCE: "active"} and c.sign("redirected").stdout == signature, done.stderr)


def editing_proxy():
    for vault in SOURCE, TARGET:
        c.create(f"recorded{vault}", SOURCE)
        with Proxy(vault, vault) as proxy:
            ok(f"an honest proxy of vault {vault} carries a hand-over", move(f"recorded{vault}").returncode == 0)
        recorded = proxy.streams[0]
        before = len(c.json("key", "list"))
        with socket.create_connection(address(vault), timeout=10) as s:
            s.sendall(recorded[0])
            try:
                while s.recv(65536):
                    pass
            except ConnectionResetError:
                pass
        ok("its replay makes no key", len(c.json("key", "list")) == before)
        wrong, edits = [], 0
        for side, part in ((side, part) for side in (0, 1) for part in (0.1, 0.5, 0.7, 0.8, 0.9, 0.95)):
            name = f"edited{vault}-{side}-{part}"
            signature = c.create(name, SOURCE)
            with Proxy(vault, vault, (side, int(len(recorded[side]) * part))) as proxy:
                move(name)
            edits += proxy.flipped
            again = move(name)
            if again.returncode or copies(name) != {SOURCE: "frozen", TARGET: "active"} or \
                    c.sign(name).stdout != signature:
                wrong.append((name, again.stderr, copies(name)))
        ok(f"{edits} edits only delay the move", edits >= 8 and not wrong, wrong)


class Carrier:
    """Sends any request as the owner, through the library."""

    def __init__(self):
        ctypes.CDLL(os.environ["LIBPLEIAD"])  # The binding then finds it by its soname.
        self.client = sdk.Client(c.path("home"), as_owner=True, simulated=True)

    def ask(self, number, path, document=None):
        """Returns the response, or the name of the error."""
        body = json.dumps(document, separators=(",", ":")) if document else None
        try:
            return self.client.manage("vault.call", vault=f"{c.id[number]}@{c.vault[number]['endpoint']}", path=path,
                                      method="POST" if body else "GET", body=body)["body"]
        except sdk.Error as error:
            return error.code


def b64u(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def owner_at(number):
    c.must("key", "hand-over", "--key", "known", *c.between(SOURCE, number), "--request", f"ask{number}")
    return json.loads(c.read(f"ask{number}"))["document"]["owner"]


def hostile_carrier():
    import_known_key("known")
    carrier, owner = Carrier(), {n: owner_at(n) for n in (TARGET, OTHER, UNAPPROVED)}
    path = f"/v1/keys/{json.loads(c.read('home/keys/known.key'))['vaults'][0]['handle']}/hand_over"
    offer = {n: carrier.ask(n, "/v1/import-key") for n in owner}

    def seal(number, with_offer):
        return carrier.ask(SOURCE, path, {"offer": with_offer, "owner": owner[number], "owner_name": "me",
                                          "vault_id": c.id[number]})

    def expect(name, answer, error):
        ok(name, answer == error, answer)

    expect("an unapproved build gets no parcel", seal(UNAPPROVED, offer[UNAPPROVED]), "TRANSFER_PROFILE")
    expect("nor under an approved vault's name", seal(TARGET, offer[UNAPPROVED]), "TRANSFER_TARGET")
    expect("nor with its key in an approved vault's offer",
           seal(TARGET, {**offer[TARGET], "import_key": offer[UNAPPROVED]["import_key"]}), "TRANSFER_TARGET")
    ok("the key is still active", copies("known") == {SOURCE: "active"})

    sealed = seal(TARGET, offer[TARGET])
    create = {name: sealed[name] for name in ("parcel", "policy", "type")}
    parcel = unb64u(sealed["parcel"])
    ok("the parcel does not show the key", not any(SEED[i:i + 8] in parcel for i in range(25)))
    edited = [parcel[:i] + bytes([parcel[i] ^ 1]) + parcel[i + 1:] for i in range(7, len(parcel), 40)]
    answers = {carrier.ask(TARGET, "/v1/keys", {**create, "parcel": b64u(one)}) for one in edited}
    expect("an edited parcel is refused", answers, {"PARCEL"})
    wider = json.loads(json.dumps(create["policy"]))
    wider["operations"][0]["allow"].append("rotate")
    expect("so is an edited policy", carrier.ask(TARGET, "/v1/keys", {**create, "policy": wider}), "PARCEL")
    expect("and a flag that would allow export",
           carrier.ask(TARGET, "/v1/keys", {**create, "exportable": True}), "USE_MEMBER")
    for number in OTHER, UNAPPROVED:
        expect(f"vault {number} cannot open it", carrier.ask(number, "/v1/keys", create), "PARCEL")
    ok("the target accepts the original", "statement" in carrier.ask(TARGET, "/v1/keys", create))
    replay = carrier.ask(TARGET, "/v1/keys", create)
    ok("but only once", replay in ("KEY_EXISTS", "IMPORT_USED"), replay)
    c.write("home/keys/known.key.hand-over", f"{c.id[SOURCE]} {c.id[TARGET]}\n".encode())
    ok("the move completes", move("known").returncode == 0 and copies("known") == {SOURCE: "frozen", TARGET: "active"})
    c.must("key", "delete", "--key", "known")
    c.must("key", "destroy", "--yes", "--key", "known")
    expect("a replay does not revive a destroyed key", carrier.ask(TARGET, "/v1/keys", create), "IMPORT_USED")


def dead_target():
    """The source has sealed the key when the target stops."""
    signature = c.create("stranded", SOURCE)
    before = c.read("home/keys/stranded.key")
    move("stranded")
    c.write("home/keys/stranded.key", before)
    c.write("home/keys/stranded.key.hand-over", f"{c.id[SOURCE]} {c.id[TARGET]}\n".encode())
    c.stop(TARGET)
    refused("a hand-over to a dead target says how to go on", move("stranded"), "--abort")
    c.must("key", "hand-over", "--key", "stranded", "--deadline", "1000", "--abort", *c.between(SOURCE, TARGET))
    ok("after --abort the key signs", c.sign("stranded").stdout == signature)
    ok("and moves elsewhere", move("stranded", OTHER).returncode == 0 and c.sign("stranded").stdout == signature)
    c.up()
    c.must("key", "hand-over", "--key", "stranded", "--destroy-source", *c.between(TARGET, OTHER))
    ok("the copy at the target that came back is deleted", copies("stranded").get(TARGET) in (None, "deleted"))


def shared_machine():
    """A new vault runs on the machine of a vault that holds a share."""
    c.split("db", 2)
    first, second = sorted(c.holders("db"))
    with open(f"/proc/{c.vault[OTHER]['vault_pid']}/cmdline") as f:
        command = f.read().split("\0")[:-1]
    with socket.create_server(("127.0.0.1", 0)) as s:
        endpoint = f"127.0.0.1:{s.getsockname()[1]}"
    vaultd = [command[0], "--dir", c.path("twin"), "--listen", endpoint]
    for option in "--config", "--operator", "--collateral", "--dev-root":
        vaultd += [option, command[command.index(option) + 1]] if option in command else []
    machine = c.path(f"home/machine-{second}/simd.sock")
    with subprocess.Popen([c.pleiad, "sim", "run", "--as", "vault", "--socket", machine, "--", *vaultd],
                          stderr=subprocess.DEVNULL) as twin:
        try:
            while (shown := c.run("vault", "status", "--json", endpoint)).returncode and twin.poll() is None:
                time.sleep(0.05)
            c.id[5] = json.loads(shown.stdout)["evidence"]["vault_id"]
            c.write("home/vaults", c.read("home/vaults") + f"{c.id[5]}@{endpoint}\n".encode())
            refused("a share does not move to the machine of another",
                    c.run("key", "hand-over", "--key", "db", *c.between(first, 5)), "PLATFORM_TWICE")
            c.must("key", "hand-over", "--key", "db", *c.between(second, 5))
            ok("the share that is there may", c.recovers("db"))
        finally:
            twin.terminate()


play(c, start, redirecting_proxy, editing_proxy, hostile_carrier, dead_target, shared_machine)
