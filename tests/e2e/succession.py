#!/usr/bin/python3
"""Vaults that get another configuration: signed by the authority of the one before, seen by its witnesses, and keys that
hang on what changed wait for their owner."""
import base64, json, os, shutil, signal, subprocess

import vaultd
from members import AGAIN, CONFIG, HOME, all_go_over, birth, next_config, root, run, succeeds
from put_away import history
from scene import event, free_port, ok, path, until
from vaultd import Client


def state(member, client, handle):
    return client.call("GET", f"{member.now.url}keys/{handle}")[1].get("state")


def new_key(member, client):
    wish = client.key()
    wish["policy"]["operations"][0]["allow"] += ["audit"]
    handle = vaultd.handle_of(client.call("POST", member.now.url + "keys", wish)[1])
    ok("a key is made", client.call("POST", f"{member.now.url}keys/{handle}/activate", {})[0] == 200)
    return handle


def one_by_one(members, client, handle):
    """Another name: nobody else is believed."""
    a = members[0]
    before = root(a)
    next_config("config.json", "second.json", {"name": "second"})
    for m in members:
        m.stop()
        ok("a vault goes over to it", succeeds(m, path("second.json")) and root(m) != before, m.now.text())
    ok("keys are as they were", state(a, client, handle) == "active", client.call("GET", f"{a.now.url}keys/{handle}"))
    a.stop()
    a.start(CONFIG)
    ok("the first one is refused now", a.now.has_said("CONFIG_OTHER") and a.stop() == 1, a.now.text())
    a.start(None)
    ok("without a file it goes on", a.now.serves(), a.now.text())


def nobody_saw_it(members, client, handle):
    """Its witnesses are away: the vault has neither the old configuration nor the next one."""
    a, b, c, d = members
    witnesses = json.load(open(path("second.json")))["config"]["witnesses"]
    next_config("second.json", "third.json", {"witnesses": {**witnesses, "w": 3}})
    for m in members:
        m.stop()
    a.save("before")
    a.start(path("third.json"))
    if not ok("a vault waits for the old witnesses", a.now.has_said("NET_CONNECT") and a.now.p.poll() is None, a.now.text()):
        raise SystemExit(1)
    got = client.call("GET", f"{a.now.url}keys/{handle}")
    ok("and serves nobody", got[0] != 200 and a.stop() == 0 and '"ready"' not in a.now.text(), got, a.now.text())
    a.start(path("second.json"))
    ok("there is no way back", a.now.has_said("CONFIG_OTHER") and a.stop() == 1, a.now.text())
    for m in (b, c, d):
        m.start(path("second.json"))
    ok("the others serve", all([m.now.serves() for m in (b, c, d)]), *[m.now.text() for m in (b, c, d)])
    ok("when they saw it, it serves under the next one", succeeds(a, None), a.now.text())


def older_copy(a):
    """From before the change, under the configuration from before."""
    a.stop()
    a.put_back("before", "after")
    a.start(path("second.json"))
    ok("an older copy does not serve under the old one", a.now.has_said('"rolled-back"') and a.stop() == 1 and
       '"ready"' not in a.now.text(), a.now.text())
    a.start(path("third.json"))
    ok("nor goes on to the next one", a.now.has_said('"rolled-back"') and a.stop() == 1 and
       "configuration-changed" not in a.now.text(), a.now.text())
    shutil.rmtree(a.folder)
    os.rename(path("after"), a.folder)
    a.start(path("third.json"))
    ok("the newest one does", a.now.serves(), a.now.text())


def owners_decide(a, client, handle):
    key = f"{a.now.url}keys/{handle}"
    ok("a key that hangs on what changed is frozen", state(a, client, handle) == "frozen", client.call("GET", key))
    kinds, _ = history(a.now, client, handle)
    ok("and its log says by what", [k for k in kinds if k.startswith("CONFIG")][-2:] == ["CONFIG_CHANGE", "CONFIG"], kinds)
    got = client.call("POST", key + "/export", {})
    ok("it is given to nobody", got[0] == 409 and "trust settings" in json.dumps(got[1]), got)
    got = client.call("POST", key + "/unfreeze", {})
    ok("until its owner says so", got[0] == 200 and client.call("POST", key + "/export", {})[0] == 200, got)
    a.now.end(signal.SIGKILL)
    a.start(path("third.json"))
    ok("also after a power cut", a.now.serves() and state(a, client, handle) == "active", a.now.text())


def other_hands(a):
    """Whoever is not the authority makes documents, and no vault takes them; and the authority hands over to another."""
    thief = path("thief")
    os.mkdir(thief, 0o700)
    subprocess.run(["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out",
                    thief + "/operator.pem"], check=True, capture_output=True)
    spki = subprocess.run(["openssl", "pkey", "-in", thief + "/operator.pem", "-pubout", "-outform", "DER"], capture_output=True).stdout
    theirs = {"authority": {"at_least": 1, "keys": [base64.urlsafe_b64encode(spki).decode().rstrip("=")]}}
    for file, changes, code in (("unsigned.json", {}, "CONFIG_SIGNATURES"), ("theirs.json", theirs, "CONFIG_AUTHORITY")):
        next_config("third.json", file, changes, [thief])
        a.stop()
        a.start(path(file))
        ok("a vault refuses it: " + code, a.now.has_said(code) and a.stop() == 1, a.now.text())
    believed = json.load(open(path("third.json")))["config"]["witnesses"]
    for what, change in (("other issuers", {"issuers": [{"audience": "pleiad", "issuer": "https://id.example", "keys": [
            {"crv": "Ed25519", "kty": "OKP", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}]}),
                         ("fewer witnesses", {"witnesses": {**believed, "list": believed["list"][:2]}}),
                         ("one witness enough", {"witnesses": {**believed, "w": 1}})):
        edited = json.load(open(path("third.json")))
        edited["config"].update(change)
        json.dump(edited, open(path("edited.json"), "w"))
        a.start(path("edited.json"))
        ok(f"a vault refuses {what}", a.now.has_said('"event":"configuration"') and a.stop() == 1 and '"ready"' not in a.now.text(), a.now.text())
    next_config("third.json", "fourth.json", theirs, [thief, HOME])
    ok("once the authority signs it too, it has handed over", succeeds(a, path("fourth.json")), a.now.text())


def next_places(old, new, moves):
    text = json.dumps(json.load(open(path(old)))["config"]["witnesses"])
    for was, now in moves.items():
        text = text.replace(was, now)
    next_config(old, new, {"witnesses": json.loads(text)}, [path("thief")])  # whose they are now


def moved(members):
    """All have other addresses now; and then somebody writes down wrong ones."""
    was = {m: m.at for m in members}
    for m in members:
        m.stop()
        m.move()
    next_places("fourth.json", "fifth.json", {was[m]: m.at for m in members})
    ok("all have moved, and go over together", all_go_over(members, path("fifth.json")), *[m.now.text() for m in members])
    nowhere = {m.at: f"127.0.0.1:{free_port()}" for m in members}
    next_places("fifth.json", "wrong.json", nowhere)
    for m in members:
        m.stop()
        m.start(path("wrong.json"))
    first = until(lambda: next((m for m in members if m.now.p.poll() == AGAIN), None)).start(path("wrong.json"))
    looked = first.has_said("NET_CONNECT", *sorted(at for was, at in nowhere.items() if was not in first.url))
    ok("nobody serves where witnesses are not", looked and not any('"ready"' in m.now.text() for m in members), first.text())
    next_places("wrong.json", "right.json", {now: at for at, now in nowhere.items()})
    ok("until it is put right", all_go_over(members, path("right.json")), *[m.now.text() for m in members])


def retired(members):
    """Two vaults end for good: they are witnesses of the others until these have gone over, and the others are theirs."""
    a, b, c, d = members
    key = lambda m: event(m.now.text(), "ready")["log_key"]
    next_config("right.json", "three.json", {}, [path("thief")], [key(d)])
    for last, others, file in (d, [a, b, c], "three.json"), (c, [a, b], "two.json"):
        last.stop()
        last.start(path(file))
        ok("it serves nobody any more", last.now.has_said('"retires"') and '"ready"' not in last.now.text(), last.now.text())
        ok("the others go over with its help", all_go_over(others, path(file)), *[m.now.text() for m in others])
        ident = event(last.now.text(), "retires")["vault_id"]
        last.stop()
        last.start(None, "--erase", "ab" * 32)
        ok("it does not end as another one", last.now.has_said('"retires"') and last.stop() == 0, last.now.text())
        last.start(None, "--erase", ident)
        ok("it ends", last.now.has_said('"retired"') and last.stop() == 0 and '"ready"' not in last.now.text(), last.now.text())
        head = open(last.folder + "/last-head").read()
        ok("and leaves its last head, cosigned", head.count("\n\u2014 ") >= 2, head)
        ok("its sealed root is gone", not any(n.startswith("root.sealed") for n in os.listdir(last.folder)))
        last.start(path(file))
        ok("it never starts again", last.now.has_said("STORE_RETIRED") and last.stop() == 1, last.now.text())
        if last is d:
            next_config(file, "two.json", {}, [path("thief")], [key(c)])


def test(members):
    client = Client("owner")
    birth(members)
    handle = new_key(members[0], client)
    one_by_one(members, client, handle)
    nobody_saw_it(members, client, handle)
    older_copy(members[0])
    owners_decide(members[0], client, handle)
    other_hands(members[0])
    for m in members[1:]:
        for file in ("third.json", "fourth.json"):
            m.stop()
            ok("the others follow, one step after the other", succeeds(m, path(file)), m.now.text())
    moved(members)
    retired(members)


run(test)
