#!/usr/bin/python3
"""A running vault closes, packs and scrubs its segments. Auditors read the same entries afterwards,
and damage to an old file is reported without stopping the keys."""
import os
import shutil
import signal
import subprocess
import urllib.request

import vaultd
from put_away import busy, end, files, running, start
from scene import event, events, free_port, ok, path, play, until
from vaultd import Client, Machine

DAY = 86400
USES = 400
PACK = "log.%016x-%016x" % (1, 1)
elapsed = 0


def wait(seconds):
    """Moves the vault's monotonic clock on."""
    global elapsed
    elapsed += seconds
    with open(path("monotonic.new"), "w") as f:
        f.write(f"+ {elapsed}")
    os.rename(path("monotonic.new"), path("monotonic"))


def history(vault, client, key):
    """The index, salt and payload of each entry; or the status that ended the reading."""
    entries, page = [], 0
    while page is not None:
        url = f"{vault.url}keys/{key}/audit?page={page}"
        status, doc = until(lambda: (got := client.call("GET", url))[0] != 429 and got)
        if status != 200:
            return status
        entries += [(e["index"], e["salt"], e["payload"]) for e in doc["entries"]]
        page = doc.get("next")
    return entries


def begins_with(entries, before):
    return isinstance(entries, list) and entries[:len(before)] == before


def damaged(port):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as page:
        return b"\npleiad_log_damaged 1\n" in page.read()


def flip(file, at):
    with open(file, "r+b") as f:
        f.seek(at)
        byte = f.read(1)[0]
        f.seek(at)
        f.write(bytes([byte ^ 1]))


def test():
    os.environ["PL_MONOTONIC"] = path("monotonic")
    wait(0)
    subprocess.run([vaultd.SIMD, "--new-authority", path("authority")], check=True, stdout=subprocess.DEVNULL)
    machine, folder = Machine("machine", path("authority")), path("vault")
    running.append(machine.simd)
    client = Client("client")
    vault = start(machine, folder, client.config)
    body = client.key()
    body["policy"]["operations"][0]["allow"] += ["audit"]
    key = vaultd.handle_of(client.call("POST", vault.url + "keys", body)[1])
    client.call("POST", f"{vault.url}keys/{key}/activate", {})

    def serves():
        return vault.url and client.call("POST", f"{vault.url}keys/{key}/export", {})[1].get("share") == body["share"]

    client.calls([("POST", f"{vault.url}keys/{key}/export", {})] * USES)
    before = history(vault, client, key)
    ok("each use is in the history", len(before) > USES, len(before))
    wait(DAY + 10)
    packed = until(lambda: serves() and files(folder, "log.0")[0] == PACK)
    if not ok("after a day, the segment is closed and packed", packed, files(folder, ""), vault.text()):
        return
    now = history(vault, client, key)
    ok("the history is the same", begins_with(now, before))
    size = os.path.getsize(os.path.join(folder, PACK))
    ok("a use takes at most 300 bytes, with its hash in the tree", size / len(before) + 32 <= 300, size, len(before))

    ok("a snapshot follows", busy(vault, client, key), vault.text())
    backup = subprocess.run([vaultd.PLEIAD, "vault", "backup", folder, path("backup")], capture_output=True)
    vault.end(signal.SIGKILL)
    vault = start(machine, path("backup"), client.config)
    ok("a backup has the pack", serves() and begins_with(history(vault, client, key), before), backup, vault.text())
    ok("its start does not read the pack", int(event(vault.text(), "log-open")["frames"]) < USES, vault.text())
    vault.end(signal.SIGTERM)

    port = free_port()
    flip(os.path.join(folder, PACK), size // 2)
    vault = start(machine, folder, client.config, "--metrics", f"127.0.0.1:{port}")
    ok("with a damaged pack, the key is served", serves(), vault.text())
    ok("its history is refused", history(vault, client, key) == 500)
    told = until(lambda: wait(1) or event(vault.text(), "log-damaged"))
    ok("the scrub names the file", told and PACK in told["what"] and damaged(port), vault.text())
    shutil.copy(path("backup", PACK), folder)
    scrubbed = until(lambda: wait(600) or events(vault.text(), "log-scrubbed"))
    ok("once it is restored, the alert ends", scrubbed and not damaged(port), vault.text())
    ok("and the history is whole", begins_with(history(vault, client, key), before))
    ok("it stops cleanly", vault.end(signal.SIGTERM) == 0, vault.text())

    os.unlink(os.path.join(folder, PACK))
    vault = start(machine, folder, client.config)
    ok("without the pack, it does not start", vault.url is None and "STORE_SEGMENT" in vault.text(), vault.text())
    ok("and says that a pack may be missing", "or the pack" in vault.text(), vault.text())


play(test, end)
