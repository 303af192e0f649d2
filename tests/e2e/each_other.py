#!/usr/bin/python3
"""Four vaults, each a witness of the others, and nobody else: they come up together, one may be away, and none serves an
older copy of itself, or vouches for one of another."""
import hashlib, os, shutil, signal, subprocess, time

import vaultd
from members import CONFIG, Running, first_config, make_keys, run
from scene import event, ok, path, until
from vaultd import Client


def curl(url, *more):
    return subprocess.run(["curl", "--silent", "--insecure", "--http2", *more, url], capture_output=True, text=True).stdout


def kept(witness, of):
    """What one of them shows of the other's log: the head that it cosigned last."""
    page = hashlib.sha256(of.log_key.partition("+")[0].encode()).hexdigest()
    return curl(f"https://{witness.at}/witness/{page}/checkpoint")


def birth(members):
    """Each shows its keys before it has a configuration: one document is made of them."""
    for m in members:
        m.start(None)
    ok("unborn vaults show who they are", all([m.now.serves() for m in members]), *[m.now.text() for m in members])
    for m in members:
        m.log_key = event(m.now.text(), "ready")["log_key"]
    first_config(members)
    for m in members:
        m.stop()


def stranger(members):
    other = Running(members[0].machine, path("stranger"), 0, CONFIG)
    ok("a vault that it does not name is not born under it", other.has_said("CONFIG_VAULTS") and other.end(signal.SIGTERM) == 1,
       other.text())


def together(members, when):
    began = time.monotonic()
    for m in members:
        m.start()
    up = all([m.now.serves() for m in members])
    print("# all serve after %.1f s" % (time.monotonic() - began))
    ok("all start at once, and serve: " + when, up, *[m.now.text() for m in members])


def quiet(members, client):
    """What a vault cosigned is an entry of its log, but asks for no cosignature itself."""
    a, b, c = members[:3]
    for _ in range(3):  # once in a minute there is a new head in any case
        before = kept(c, b)
        if make_keys(a, client, 5) and before and kept(c, b) == before:
            return ok("to have cosigned asks for no cosignature", True)
    ok("to have cosigned asks for no cosignature", False, before, kept(c, b))


def strangers_ask(members, client):
    """Whoever asks proves nothing about himself: the log's signature counts, and what is public already changes nothing."""
    a, b = members[:2]
    ok("also a witness whom the quorum did not need cosigns", until(lambda: kept(b, a).startswith("pleiad/vault/")), kept(b, a))
    size_of = lambda page: page.split("\n")[1]
    as_sent = lambda page: page.split("\n\n")[0] + "\n\n" + page.split("\n\n")[1].split("\n")[0] + "\n"
    ask = lambda note, old: curl(f"https://{b.at}/witness/add-checkpoint", "--data-binary", f"old {old}\n\n{note}",
                                 "--write-out", "%{http_code}")
    older = kept(b, a)
    ok("and keeps up with the log", until(lambda: make_keys(a, client) and kept(b, a) != older), older)
    a.now.p.send_signal(signal.SIGSTOP)  # a running vault may send a newer head at any time
    for _ in range(2):  # one may be on its way
        page = kept(b, a)
        good, size = as_sent(page), size_of(page)
        answers = [ask(good, size) for _ in range(9)]
        if kept(b, a) == page:
            break
    ok("a head that it knows is answered as before", answers == [page.split("\n")[-2] + "\n200"] * 9, page, *answers)
    answer = ask(as_sent(older), size_of(older))
    ok("an older head is refused", answer.endswith("409"), answer)
    forged = good.replace(f"\n{size}\n", "\n999999\n")
    ok("a head that the log did not sign is refused", ask(forged, 0).endswith("403"), ask(forged, 0))
    ok("so is a log that is not in the configuration", ask(good.replace("pleiad/vault/", "pleiad/vaults/"), size).endswith("404"))
    ok("and its own", ask(curl(f"https://{b.at}/log/checkpoint"), size).endswith("404"))
    ok("what they sent has changed nothing", kept(b, a) == page)
    a.now.p.send_signal(signal.SIGCONT)


def some_away(members, client):
    a, b, c, d = members
    d.stop()
    ok("one may be away", make_keys(a, client, 3), a.now.text())
    handle = vaultd.handle_of(client.call("POST", a.now.url + "keys", client.key())[1])
    c.stop()
    away = until(lambda: client.call("POST", a.now.url + "keys", client.key())[1].get("code") == "witnesses-away")
    ok("without a second one no keys are made", away, a.now.text())
    got = [client.call(m, a.now.url + p)[0] for m, p in (("GET", "keys"), ("DELETE", "keys/" + handle))]
    ok("it still shows, and what takes away is done, and told as pending", got == [200, 202], got)
    c.start()
    ok("whoever comes back serves, and lets the others go on", c.now.serves() and until(lambda: make_keys(a, client)),
       c.now.text())
    d.start()
    ok("the last one, too", d.now.serves(), d.now.text())


def older_copy(members, client):
    a = members[0]
    a.stop()
    a.save("older")
    a.start()
    ok("a vault grows", a.now.serves() and make_keys(a, client, 5), a.now.text())
    a.stop()
    a.put_back("older", "newer")
    a.start()
    said = a.now.has_said('"rolled-back"') and event(a.now.text(), "rolled-back")["what"]
    ok("its older copy does not serve, and says why", a.stop() == 1 and '"ready"' not in a.now.text() and said, a.now.text())
    saw, has = [int(w) for w in said.replace(",", "").split() if w.isdigit()]
    ok("with both sizes", saw > has > 0, said)
    shutil.rmtree(a.folder)
    os.rename(path("newer"), a.folder)
    a.start()
    ok("the newest one does", a.now.serves(), a.now.text())


def spoiled_tree(members, client):
    """Its disk loses what growth is proved with: the vault ends, and mends it at the next start."""
    a = members[0]
    for name in (n for n in os.listdir(a.folder) if n.startswith("tree.")):
        with open(f"{a.folder}/{name}", "r+b") as f:
            f.write(b"\x55" * os.path.getsize(f.name))
    got = client.call("POST", a.now.url + "keys", client.key())
    ok("a vault that cannot prove how its log grew makes nothing, and ends", got[0] != 201 and a.now.has_said('"tree-spoiled"')
       and a.stop() == 1, got, a.now.text())
    a.start()
    ok("the next start goes on", a.now.serves() and make_keys(a, client), a.now.text())


def two_at_once(members, client):
    """Its host stops it in the middle of its life, lets a copy go on, and then the first one, too."""
    a, first = members[0], members[0].now
    first.p.send_signal(signal.SIGSTOP)
    a.save("copy")
    second = Running(a.machine, path("copy"), 0, CONFIG)
    ok("a copy that took over serves", second.serves(), second.text())
    port = event(second.text(), "ready")["port"]
    made = client.call("POST", f"https://127.0.0.1:{port}/v1/keys", client.key())
    ok("it makes keys", made[0] == 201, made)
    first.p.send_signal(signal.SIGCONT)
    got = client.call("POST", first.url + "keys", client.key())
    ok("the one that was overtaken makes none", got[0] != 201, got)
    ok("and stops by itself", until(lambda: first.p.poll() is not None) and event(first.text(), "rolled-back"), first.text())
    a.start()
    ok("for good", a.now.has_said('"rolled-back"') and a.stop() == 1, a.now.text())
    second.end(signal.SIGTERM)
    shutil.rmtree(a.folder)
    os.rename(path("copy"), a.folder)
    a.start()
    ok("the other one goes on", a.now.serves(), a.now.text())


def forgetful_witness(members, client):
    """A vault and one of its witnesses are set back together, so that the witness does not know what it cosigned."""
    a, b, c, d = members
    for m in (a, b):
        m.stop()
        m.save("older-%d" % m.port)
    for m in (a, b):
        m.start()
    ok("a vault grows under its witnesses", a.now.serves() and b.now.serves() and make_keys(a, client, 5), a.now.text())
    for m in members:
        m.stop()
    for m in (a, b):
        m.put_back("older-%d" % m.port, "newer-%d" % m.port)
        m.start()
    alone = until(lambda: all(m.now.text().count('"code":"NET_') >= 2 for m in (a, b)))
    time.sleep(1)  # they look for each other ten times a second
    ok("neither gets a cosignature from the other", alone and not any('"it cosigns"' in m.now.text() for m in (a, b)),
       a.now.text(), b.now.text())
    for m in (c, d):
        m.start()
    stopped = [m.now.has_said('"rolled-back"') and m.stop() == 1 for m in (a, b)]
    ok("the others tell both", all(stopped) and not any('"it cosigns"' in m.now.text() for m in (a, b)), a.now.text(), b.now.text())
    for m in (a, b):
        shutil.rmtree(m.folder)
        os.rename(path("newer-%d" % m.port), m.folder)
        m.start()
    ok("with their own disks all serve", all([m.now.serves() for m in members]), *[m.now.text() for m in members])


def test(members):
    client = Client("owner")
    birth(members)
    stranger(members)
    together(members, "the first time")
    strangers_ask(members, client)
    quiet(members, client)
    some_away(members, client)
    older_copy(members, client)
    spoiled_tree(members, client)
    two_at_once(members, client)
    forgetful_witness(members, client)
    for m in members:
        m.now.end(signal.SIGKILL)
    together(members, "after a power cut")
    ok("and end when told", [m.stop() for m in members] == [0] * 4)


run(test)
