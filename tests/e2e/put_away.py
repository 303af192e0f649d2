#!/usr/bin/python3
"""Old parts of a vault's log are put away when the configuration says so: a start does without them, readers are told,
and nobody else can take a part away."""
import os, shutil, signal, subprocess, time

import vaultd
from scene import event, ok, path, play, until, work
from vaultd import Client, Machine, Vault

DAY = 86400
CONFIG = '{"f":0,"list":[]},"limits":{"log_days":1,"archive_days":10}'
running = []


def start(*args):
    vault = Vault(*args)
    running.append(vault.p)
    return vault


def ahead(days):
    with open(path("clock.new"), "w") as f:
        f.write(f"+ {days * DAY}")
    os.rename(path("clock.new"), path("clock"))


def files(folder, begins):
    return sorted(f for f in os.listdir(folder) if f.startswith(begins))


def log(epoch):
    return "log.%016x" % epoch


def epochs(folder, begins):
    """Those in the files whose names begin so, packed or not."""
    ranges = [f.split(".")[1].split("-") for f in files(folder, begins)]
    return sorted({n for r in ranges for n in range(int(r[0], 16), int(r[-1], 16) + 1)})


def put_back(folder, archived):
    name = "log." + os.path.basename(archived).split(".")[1]
    os.rename(archived, os.path.join(folder, name))
    return name


def busy(vault, client, key):
    """Entries enough for another snapshot."""
    before = vault.text().count('"event":"snapshot"')
    return until(lambda: client.calls([("GET", f"{vault.url}keys/{key}", None)] * 20) and vault.text().count('"event":"snapshot"') > before)


def history(vault, client, key):
    entries, page = [], 0
    while page is not None:
        # Whoever was busy with the vault may have to wait for his turn.
        got = []
        until(lambda: got.append(client.call("GET", f"{vault.url}keys/{key}/audit?page={page}")) or got[-1][0] != 429)
        status, doc = got[-1]
        if status != 200:
            return status, doc
        entries += [e["kind"] for e in doc["entries"]]
        first = doc if page == 0 else first
        page = doc.get("next")
    return entries, first.get("put_away_before")


def refused(machine, folder, config, name, code="STORE_SEGMENT"):
    vault = start(machine, folder, config)
    said = vault.url is None and code in vault.text() and name in vault.text()
    vault.end(signal.SIGTERM)
    return said, vault.text()


def away(machine, folder, config, names, *more):
    """What a start without these files says; then they are back."""
    aside = path("aside")
    os.mkdir(aside)
    for name in names:
        shutil.move(os.path.join(folder, name), aside)
    vault = start(machine, folder, config, *more)
    said = vault.text()
    ok("it does not start without " + " ".join(names)[:60], vault.url is None and vault.end(signal.SIGTERM) == 1, said)
    for name in names:
        shutil.move(os.path.join(aside, name), folder)
    os.rmdir(aside)
    return said


def damaged_snapshot(machine, folder, config, client, key):
    """With the start of the log archived, only the older snapshot can stand in for a damaged one."""
    copy = path("backup")
    subprocess.run([vaultd.PLEIAD, "vault", "backup", folder, copy], check=True, capture_output=True)
    newest = files(copy, "snapshot.")[-1]
    os.truncate(os.path.join(copy, newest), os.path.getsize(os.path.join(copy, newest)) - 1)
    ok("a backup's damaged snapshot is refused", *refused(machine, copy, config, newest, "SNAPSHOT_"))
    os.unlink(os.path.join(copy, newest))
    vault = start(machine, copy, config)
    ok("without it, the backup serves the key",
       vault.url and client.call("POST", f"{vault.url}keys/{key}/export", {})[0] == 200, vault.text())
    vault.end(signal.SIGTERM)


def test():
    os.environ["PL_CLOCK"] = path("clock")
    ahead(0)
    subprocess.run([vaultd.SIMD, "--new-authority", path("authority")], check=True)
    machine, folder = Machine("machine", path("authority")), path("vault")
    running.append(machine.simd)
    client = Client("client", 72000, "0", CONFIG)
    vault = start(machine, folder, client.config)
    body = client.key()
    body["policy"]["operations"][0]["allow"] += ["audit"]
    made = client.call("POST", vault.url + "keys", body)
    if not ok("a key is made", made[0] == 201, made, vault.text()):
        return
    key = vaultd.handle_of(made[1])
    ok("a key is made", client.call("POST", f"{vault.url}keys/{key}/activate", {})[0] == 200 and busy(vault, client, key), vault.text())
    vault.end(signal.SIGTERM)
    early = path("early")
    vault = start(machine, folder, client.config)
    ok("two snapshots later", busy(vault, client, key) and busy(vault, client, key), vault.text())
    ok("all of the log is there, for it is of today", epochs(folder, "log.0") == [1, 2], files(folder, ""))
    vault.end(signal.SIGTERM)
    shutil.copytree(folder, early)
    os.chmod(early, 0o700)
    os.unlink(os.path.join(early, files(early, "log.0")[0]))
    ok("what a host takes away before that is missed", *refused(machine, early, client.config, log(1)))

    ahead(3)
    config, client = client.config, Client("later", 72000, "0", CONFIG, "host", client.dir, str(3 * DAY))
    vault = start(machine, folder, config)
    ok("three days later, after two snapshots", busy(vault, client, key) and busy(vault, client, key), vault.text())
    gone = until(lambda: epochs(folder, "archived") == [1])
    ok("what is older than a day is put away", gone and epochs(folder, "log.0") == [2, 3], files(folder, ""))
    kinds, before = history(vault, client, key)
    ok("readers are told until when", before and "CREATE" not in kinds and "DESCRIBE" in kinds, kinds, before)
    ok("the key serves", client.call("POST", f"{vault.url}keys/{key}/export", {})[0] == 200)
    vault.end(signal.SIGTERM)

    damaged_snapshot(machine, folder, config, client, key)
    away(machine, folder, config, files(folder, "snapshot.")[-1:] + files(folder, "log.0"))
    kept = shutil.move(os.path.join(folder, files(folder, "archived")[0]), work)
    vault = start(machine, folder, config)
    ok("a start does without it", vault.url and client.call("POST", f"{vault.url}keys/{key}/export", {})[0] == 200, vault.text())
    vault.end(signal.SIGTERM)
    put_back(folder, kept)
    vault = start(machine, folder, config)
    kinds, _ = history(vault, client, key)
    ok("put back, it is read again", "CREATE" in kinds, kinds, vault.text())
    ok("and put away again", busy(vault, client, key) and until(lambda: 1 not in epochs(folder, "log.0")), files(folder, ""))
    vault.end(signal.SIGTERM)

    ahead(6)
    client = Client("last", 72000, "0", CONFIG, "host", client.dir, str(6 * DAY))
    vault = start(machine, folder, config, "--reseal-every", "1")
    ok("log and snapshots get new keys", event(vault.text(), "resealed"), vault.text())
    kinds, _ = history(vault, client, key)
    ok("whoever reads the log of a key is told what the vault did with all of it", {"ARCHIVE", "RESEALED"} <= set(kinds), kinds)
    ok("under which all goes on", busy(vault, client, key) and busy(vault, client, key), vault.text())
    new = log(int(event(vault.text(), "resealed")["from_epoch"]))
    gone = until(lambda: files(folder, "log.0")[0] >= log(int(new[4:], 16) - 1))
    vault.end(signal.SIGTERM)
    ahead(9)
    client = Client("late", 72000, "0", CONFIG, "host", client.dir, str(9 * DAY))
    vault = start(machine, folder, config)
    ok("three days later no part of the log is older", busy(vault, client, key) and busy(vault, client, key)
       and until(lambda: files(folder, "log.0")[0] >= new), files(folder, ""))
    vault.end(signal.SIGTERM)
    vault = start(machine, folder, config)
    ok("the key serves", client.call("POST", f"{vault.url}keys/{key}/export", {})[0] == 200, vault.text())
    vault.end(signal.SIGTERM)
    older = max(f for f in files(folder, "archived") if "log" + f[8:] < new)
    back = [put_back(folder, os.path.join(folder, f)) for f in files(folder, "archived") if f >= older][0]
    ok("nobody reads the older ones again, with all that this vault has", *refused(machine, folder, config, back, "LOG_FORGOTTEN"))
    os.unlink(os.path.join(folder, back))

    archived = files(folder, "archived")
    ok("archived files are kept for their days", archived and not event(vault.text(), "log-removed"), archived)
    kept = archived[0].rpartition(".")[0]
    shutil.copy(os.path.join(folder, archived[0]), os.path.join(folder, kept))
    ahead(21)
    client = Client("removed", 72000, "0", CONFIG, "host", client.dir, str(21 * DAY))
    vault = start(machine, folder, config)
    removed = busy(vault, client, key) and until(lambda: not set(archived) & set(files(folder, "archived")))
    ok("then the vault removes them, except for a copy without a date", removed and kept in files(folder, "archived"), files(folder, ""))
    ok("the key serves", client.call("POST", f"{vault.url}keys/{key}/export", {})[0] == 200, vault.text())
    vault.end(signal.SIGTERM)

    os.unlink(os.path.join(folder, files(folder, "log.0")[0]))
    last = log(epochs(folder, "log.0")[0] - 1)
    ok("a part that it needs is missed", *refused(machine, folder, config, last))


def end():
    for p in running:
        if p.poll() is None:
            p.terminate()
            p.wait(30)


if __name__ == "__main__":
    play(test, end)
