#!/usr/bin/python3
"""A vault whose disk came back older than its witnesses know serves no more. Its operator ends it, and another vault on
the same machine takes over what its owners let be in backups: frozen, until they say so."""
import json, os, shutil, signal, subprocess

import vaultd
from members import CONFIG, Member, Running, all_go_over, birth, next_config, run
from scene import event, free_port, ok, path
from vaultd import Client


class Heir(Member):
    """Another vault on the machine of a member."""
    def __init__(self, of):
        self.machine, self.folder = of.machine, path("vault-heir")
        self.move()


def new_key(member, client, recoverable, size=40):
    wish = client.key(size)
    wish["policy"]["lifecycle"] = {"recoverable": recoverable}
    wish["policy"]["quotas"] = [{"id": "q", "ops": ["export"], "max": 2, "per": "1d", "by": "key"}]
    made = client.call("POST", member.now.url + "keys", wish)
    handle = vaultd.handle_of(made[1])
    ok("a key is made", client.call("POST", f"{member.now.url}keys/{handle}/activate", {})[0] == 200, made)
    return handle, wish["share"]


def lost_tail(a, client):
    """Its volume failed over to one that missed the last seconds."""
    for copy in ("oldest", "older"):
        a.stop()
        a.save(copy)
        a.start()
        ok("it serves", a.now.serves(), a.now.text())
        new_key(a, client, True, 65000)
    a.now.end(signal.SIGKILL)
    a.put_back("older", "newer")
    shutil.rmtree(path("newer"))
    a.start()
    ok("a vault whose disk lost its last entries does not serve", a.now.has_said('"rolled-back"') and a.stop() == 1, a.now.text())
    found = event(a.now.text(), "log-open")
    return {"size": int(found["entries"]), "root": found["root"]}


def backup(folder, copy):
    return subprocess.run([vaultd.PLEIAD, "vault", "backup", folder, copy], capture_output=True, text=True)


def older_than_named(a, heir):
    """Whoever starts the vault on an older copy makes its log longer, though it serves nobody."""
    for _ in range(3):
        v = Running(a.machine, path("oldest"), free_port(), CONFIG)
        ok("it finds that it is older", v.has_said('"rolled-back"') and v.end(signal.SIGTERM) == 1, v.text())
    heir.start(path("next.json"), "--restore", path("oldest"))
    ok("which makes the copy no newer", heir.now.has_said("BACKUP_OLD") and heir.stop() == 1, heir.now.text())


def test(members):
    a, *others = members
    client = Client("owner")
    birth(members)
    log = event(a.now.text(), "ready")["log_key"]
    (handle, share), (other, _) = new_key(a, client, True), new_key(a, client, False)
    ok("it is released once", client.call("POST", f"{a.now.url}keys/{handle}/export", {})[0] == 200)
    head = lost_tail(a, client)

    heir = Heir(a)
    heir.start(None)
    ok("another vault is started", heir.now.serves(), heir.now.text())
    backups = [{"log": log, **head}]
    next_config("config.json", "next.json", {"backups": backups}, retire=[log], joining=[heir])
    next_config("config.json", "no.json", {"backups": backups})
    others[0].stop()
    refusal = others[0].start(path("no.json"))
    ok("only of a vault that is retired", refusal.has_said("CONFIG_BACKUP") and others[0].stop() == 1, refusal.text())
    ok("the others go over", all_go_over(others, path("next.json")), *[m.now.text() for m in others])
    heir.stop()

    copy, empty = path("backup"), path("empty")
    made = backup(a.folder, copy)
    ok("its directory is copied", made.returncode == 0, made.stderr)
    made = backup(a.folder, copy)
    ok("not over another one", made.returncode == 1 and "FILE_EXISTS" in made.stderr, made.stderr)
    os.mkdir(empty, 0o700)
    for folder, code in ((path("nothing"), "FILE_MISSING"), (empty, "STORE_ROOT_MISSING")):
        heir.start(path("next.json"), "--restore", folder)
        ok("a copy must be one: " + code, heir.now.has_said(code) and heir.stop() == 1 and '"ready"' not in heir.now.text(), heir.now.text())
    older_than_named(a, heir)
    heir.start(path("next.json"), "--restore", copy)
    ok("it takes the keys over", heir.now.serves() and event(heir.now.text(), "restored")["keys"] == "2", heir.now.text())

    key = f"{heir.now.url}keys/{handle}"
    ok("not what is not to be in backups", client.call("GET", f"{heir.now.url}keys/{other}")[0] == client.call("GET", heir.now.url + "keys/" + "A" * 22)[0] != 200)
    ok("they are frozen", client.call("GET", key)[1].get("state") == "frozen", client.call("GET", key))
    ok("and are given to nobody", client.call("POST", key + "/export", {})[0] == 409, client.call("POST", key + "/export", {}))
    ok("until their owner says so", client.call("POST", key + "/unfreeze", {})[0] == 200)
    got = client.call("POST", key + "/export", {})
    ok("it is the same share", got[0] == 200 and got[1]["share"] == share, got)
    ok("and what was used of a quota stays used", client.call("POST", key + "/export", {})[0] == 403)
    heir.now.end(signal.SIGKILL)
    shutil.rmtree(copy)
    heir.start(path("next.json"), "--restore", copy)
    ok("a later start needs no copy", heir.now.serves() and client.call("GET", key)[1].get("state") == "active", heir.now.text())


run(test)
