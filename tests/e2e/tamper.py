#!/usr/bin/python3
"""Whoever has a vault's disk deletes, empties, cuts, bends or exchanges any of its files: the next start is refused and
names it, or says that it was made anew, and no key is lost by that. What no start reads is noticed by who reads it: an
older segment by the scrub, the older snapshot by a start without the newest, a tile by whoever asks for it
(tests/ledger/live.py)."""
import os, shutil, signal, subprocess

import vaultd
from scene import event, ok, path, play, until
from vaultd import Client, Machine, Vault, handle_of, lost

TOLD = "snapshot-missing", "tree-made"


def fill(vault, client, acked):
    """Keys enough for two snapshots."""
    for done in (1, 2):
        bodies = [client.key() for _ in range(25)]
        handles = [handle_of(doc) for _, doc in client.calls([("POST", vault.url + "keys", b) for b in bodies])]
        client.calls([("POST", f"{vault.url}keys/{h}/activate", {}) for h in handles])
        acked.update({h: (client, "active", b["share"]) for h, b in zip(handles, bodies)})
        until(lambda: vault.text().count('"event":"snapshot"') >= done)


def written(file):
    return len(open(file, "rb").read().rstrip(b"\0"))


def flip(file):
    at = written(file) // 2
    with open(file, "r+b") as f:
        f.seek(at)
        byte = f.read(1)[0]
        f.seek(at)
        f.write(bytes([byte ^ 1]))


def exchange(a, b):
    os.rename(a, a + "-")
    os.rename(b, a)
    os.rename(a + "-", b)


def changes(folder, whole, other):
    """(what is done, how) for each file, alone and with its like."""
    names = sorted(os.listdir(whole))
    kind = lambda name: name.split(".")[0]
    for name in names:
        file = os.path.join(folder, name)
        yield name + " deleted", lambda f=file: os.unlink(f)
        yield name + " emptied", lambda f=file: os.truncate(f, 0)
        yield name + " cut", lambda f=file: os.truncate(f, max(4096, written(f) // 2 // 4096 * 4096))
        yield name + " bent", lambda f=file: flip(f)
        for like in [n for n in names if n != name and kind(n) == kind(name)][:1]:
            yield f"{name} exchanged for {like}", lambda f=file, n=like: exchange(f, os.path.join(folder, n))
        for like in [n for n in sorted(os.listdir(other)) if kind(n) == kind(name)][-1:]:
            yield f"{name} of another vault", lambda f=file, n=like: shutil.copy(os.path.join(other, n), f)
    for begins in ("snapshot.", "tree."):
        yield f"all {begins}* deleted", lambda b=begins: [os.unlink(os.path.join(folder, n)) for n in names if n.startswith(b)]


def judge(vault, acked, spare):
    """What is wrong with this start; nothing when it was refused with a place, or noticed and without harm."""
    text = vault.text()
    if not vault.url:
        return [] if '"level":"error"' in text and '"code"' in text else ["it says nothing"]
    told = spare or event(text, "log-open")["tail_cut"] != "0" or any(event(text, name) for name in TOLD)
    told = told or until(lambda: event(vault.text(), "log-damaged"))
    return lost(vault, acked) + ([] if told else ["nobody is told"])


def main():
    subprocess.run([vaultd.SIMD, "--new-authority", path("authority")], check=True, stdout=subprocess.DEVNULL)
    machine = Machine("machine", path("authority"))

    def test():
        owner, acked = Client("owner"), {}
        folder, whole, other = path("vault"), path("whole"), path("other")
        for place, keys, starts in ((folder, acked, 3), (other, {}, 1)):
            for _ in range(starts):
                vault = Vault(machine, place, owner.config)
                fill(vault, owner, keys)
                vault.end(signal.SIGTERM)
        shutil.copytree(folder, whole)
        unread = "tree.", sorted(n for n in os.listdir(whole) if n.startswith("snapshot."))[0]
        for what, change in [*changes(folder, whole, other), ("all of it as it was", lambda: None)]:
            shutil.rmtree(folder)
            shutil.copytree(whole, folder)
            os.chmod(folder, 0o700)
            change()
            vault = Vault(machine, folder, owner.config)
            bad = judge(vault, acked, what.startswith((*unread, "all of it")))
            ok(what, not bad, bad[:3], vault.text())
            vault.end(signal.SIGTERM)

    play(test, machine.end)


main()
