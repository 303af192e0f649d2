#!/usr/bin/python3
"""What the log says of a key: its owner reads it at every vault, each entry proved, and shows one to somebody who
believes nobody. A stranger cannot even tell whether there is a key. Then the logs of all its vaults together: what one
did alone is odd, and what happens is told line by line."""
import glob, json, os, re, shutil, signal, socket, subprocess, sys, threading

from callers import PLEIAD, SOURCE, Client, env, home, main, ok, path, pleiad, urls, work
from scene import until

sys.path.append(os.path.join(SOURCE, "tests", "ledger"))
import audit

KEY = ["--anchor", "anchor.json", "--descriptor"]


def set_up():
    pleiad("dev", "up", "--sole-owner", "--vaults", "3")
    pleiad("identity", "anchor", "--out", "anchor.json")
    for name in ("key", "other"):
        pleiad("key", "split", "-n", "2", "-k", "2", "--policy", os.path.join(SOURCE, "tests", "e2e", "disk.json"), "--name", name, *KEY, name, input=b"s3cret")
    pleiad("key", "describe", *KEY, "key")
    pleiad("key", "freeze", "--as", "owner", *KEY, "key")


def read(*more):
    return json.loads(pleiad("audit", "read", "--json", *KEY, "key", *more).stdout)


def proved():
    """Each look at the log is an entry too, which the next head will have."""
    vaults = read()
    return vaults if all("receipt" in e for v in vaults for e in v["entries"] if e["kind"] != "AUDIT") else None


def believes_nobody(policy, entry, salt, receipt):
    """By the specifications alone."""
    rules = audit.Policy(open(policy, "rb").read())
    first, index, *lines = open(receipt, "rb").read().split(b"\n")
    proof, note = audit.proof_lines(lines)
    _, size, root = rules.check(note)
    leaf = audit.leaf_hash(audit.sha256(bytes.fromhex(open(salt).read()), open(entry, "rb").read()))
    audit.check_inclusion(int(index.split()[1]), size, leaf, proof, root)


def shows_it():
    os.mkdir(path("saved"))
    read("--save", "saved")
    shown = 0
    for entry in sorted(glob.glob(path("saved", "*.entry"))):
        name, policy = entry[:-6], path("saved", os.path.basename(entry).split("-")[0] + ".policy")
        believes_nobody(policy, entry, name + ".salt", name + ".tlog-proof")
        pleiad("audit", "receipt", "--policy", policy, "--entry", entry, "--salt", open(name + ".salt").read(), name + ".tlog-proof")
        shown += 1
    ok("whoever has the files can check each entry", shown >= 8, shown)


def strangers(asked):
    """The same answer, whether there is a key or not."""
    told = []
    for url in asked, asked[:asked.rindex("/") + 1] + "A" * 22:
        status, body = Client("stranger-" + str(len(told))).calls([("GET", url + "/audit", "")])[0]
        body = json.loads(body)
        told.append((status, {k: v for k, v in body.items() if k != "request_id"}))
    ok("a stranger learns nothing", told[0] == told[1] and told[0][0] == 403, told)


def tells_of_strangers():
    """Once a minute, and when the vault ends."""
    pleiad("dev", "down")
    pleiad("dev", "up")
    text = pleiad("audit", "read", *KEY, "key").stdout.decode()
    ok("its owner learns of them", re.search(r"requests were refused, counted: [1-9][0-9]* from 127\.0\.0\.1, the last audit", text), text)


# ---- all vaults of a key together ----

def asked(verb, name, *more, **how):
    """(status, what it printed, what it said)."""
    r = subprocess.run([PLEIAD, *verb.split(), *KEY, name, *more], env=env, cwd=work, capture_output=True, text=True, **how)
    return r.returncode, r.stdout, r.stderr


def kill(*names):
    for name in names:
        with open(os.path.join(home, "run", name + ".pid")) as f:
            os.kill(int(f.read().split()[0]), signal.SIGKILL)


def odd(name):
    """What compare finds odd: what -> text."""
    status, out, _ = asked("audit compare", name, "--json")
    return status, {act["what"]: act["odd"] for act in json.loads(out) if "odd" in act}


def compares():
    policy = json.load(open(os.path.join(SOURCE, "tests", "e2e", "disk.json")))
    policy["operations"].append({"id": "mine", "allow": ["export", "describe"], "to": ["owner/*"]})
    json.dump(policy, open(path("own.json"), "w"))
    for name in "whole", "alone":
        pleiad("key", "split", "-n", "3", "-k", "2", "--policy", "own.json", "--name", name, *KEY, name, input=b"s3cret")
    asked("key recover --as owner", "whole")
    got = asked("audit compare", "whole")
    ok("vaults that tell the same", got[0] == 0 and re.search(r"a share was released +owner/me +[23] of 3", got[1]), got)
    kill("vault-2", "vault-3")
    recovered = asked("key recover --as owner", "alone", "--deadline", "1000")[0]
    frozen = asked("key freeze --as owner", "alone", "--deadline", "1000")[0]
    silent = odd("alone")
    pleiad("dev", "up")
    got = odd("alone")
    ok("a vault that is silent is not judged", recovered and frozen and silent == (3, {}), recovered, frozen, silent)
    ok("what one vault did alone is odd", got[0] == 1 and got[1].keys() == {"a share was released", "a key was frozen"} and
       got[1]["a share was released"] == "too few for a key" and
       re.fullmatch("not at [0-9a-f]{8} [0-9a-f]{8}", got[1]["a key was frozen"]), got)
    asked("key freeze --as owner", "alone")
    got = odd("alone")
    ok("what is done later is done", got[1].keys() == {"a share was released"}, got)


def lines(*more):
    status, out, said = asked("audit follow --once --state followed", "alone", "--as", "owner", *more)
    return [json.loads(line) for line in out.splitlines()], status, said


def follows():
    seen = []
    until(lambda: seen.extend(lines()[0]) or sum(e["kind"] == "FREEZE" for e in seen) >= 4)
    places = [(e["vault_id"], e["index"]) for e in seen]
    ok("each entry is told, once it is proved, and once", len(places) == len(set(places)) and
       {"CREATE", "ACTIVATE", "EXPORT", "FREEZE"} <= {e["kind"] for e in seen}, seen)
    asks = "audit follow --once --as owner"
    whole = [asked(asks, "whole")[1], asked(asks + " --state followed", "whole")[1], asked(asks + " --state followed", "whole")[1]]
    ok("two keys can share a state", whole[0] and whole == [whole[0], whole[0], ""] and not lines()[0], whole)
    kill("vault-3")
    silent, status, said = lines()
    ok("a vault that does not answer is a line too", status and [e.get("problem") for e in silent] == ["NET_CONNECT"], silent, said)
    pleiad("dev", "up")
    with open(path("followed"), "a") as f:
        f.write("nonsense\n")
    got = lines()
    ok("a damaged state is refused", got[:2] == ([], 1) and "followed: " in got[2] and "AUDIT_STATE" in got[2], got)
    set_back("vault-3", silent[0]["vault_id"])


def set_back(name, ident):
    """From a copy of before all that was followed; without witnesses it serves as if nothing had been."""
    text = open(path("followed")).read().replace("nonsense\n", "")
    open(path("followed"), "w").write(text)
    pleiad("vault", "backup", os.path.join(home, name), "older")
    pleiad("key", "status", "--as", "owner", *KEY, "alone")
    ok("what came last is told", until(lambda: [e for e in lines()[0] if e.get("kind") == "DESCRIBE" and e["vault_id"] == ident]))
    kill(name)
    shutil.rmtree(os.path.join(home, name))
    os.rename(path("older"), os.path.join(home, name))
    pleiad("dev", "up")
    looks = [lines() for _ in range(2)]  # other vaults may have told the status a little later
    told = [[e for e in seen if "problem" in e] for seen, _, _ in looks]
    ok("a vault that was set back is a line, at each look", told[0] == told[1] and len(told[0]) == 1 and looks[1][1]
       and told[0][0]["vault_id"] == ident and told[0][0]["problem"] in ("AUDIT_SMALLER", "AUDIT_FORKED"), looks)
    os.unlink(path("followed"))


def asks_again():
    """The key's own policy answers as it did; one without the owner's rule does not let him have what he had."""
    same = asked("policy simulate own.json --as owner", "whole")
    ok("the same policy answers the same", same[0] == 0 and re.match("all [0-9]+ requests would have the same result", same[1]), same)
    other = asked("policy simulate --json --as owner", "whole", os.path.join(SOURCE, "tests", "e2e", "disk.json"))
    now = [(g["now"], g["op"], g["principals"]) for g in json.loads(other[1] or "[]")]
    ok("another policy says whom it would refuse", other[0] == 1 and now == [("deny", "export", "owner/me")], other)
    policy = json.load(open(path("own.json")))
    for rule in policy["operations"]:
        rule["when"] = {"step_up": {"fresh_for": "15m"}}
    json.dump(policy, open(path("confirmed.json"), "w"))
    other = asked("policy simulate confirmed.json --as owner", "whole")
    ok("a plain key cannot confirm a request", other[0] == 1 and re.search("REFUSED +export", other[1]), other)


def relays():
    """As the manual page has it: to a syslog server, by logger(1)."""
    frames, server = [], socket.create_server(("127.0.0.1", 0))

    def serve():
        with server.accept()[0] as s, s.makefile("rb") as f:
            while size := b"".join(iter(lambda: f.read(1).strip(), b"")):
                frames.append(f.read(int(size)).decode())
    thread = threading.Thread(target=serve)
    thread.start()
    port = str(server.getsockname()[1])
    told = subprocess.Popen([PLEIAD, *"audit follow --once --as owner".split(), *KEY, "alone"], env=env, cwd=work, stdout=subprocess.PIPE)
    subprocess.run(["logger", "-t", "pleiad", "--rfc5424", "-S", "8KiB", "-n", "127.0.0.1", "-P", port, "-T", "--octet-count"],
                   stdin=told.stdout, check=True)
    thread.join()
    server.close()
    kinds = [json.loads(f[f.index("{"):])["kind"] for f in frames if f.isascii() and re.match(r"<\d+>1 \S+ \S+ pleiad ", f)]
    ok("syslog takes them", told.wait() == 0 and len(kinds) == len(frames) and kinds.count("CREATE") == 3, frames)


def test():
    set_up()
    vaults = until(proved)
    if not ok("its owner reads the log of a key, and all of it is proved", vaults, read()):
        return
    kinds = [[e["kind"] for e in v["entries"]] for v in vaults]
    ok("it says what happened, and nothing of other keys", len(kinds) == 2 and
       all(k[:4] == ["CREATE", "ACTIVATE", "DESCRIBE", "FREEZE"] and set(k[4:]) == {"AUDIT"} for k in kinds), kinds)
    got = [asked("audit read", "key", "--name", name) for name in ("key", "other")]
    ok("another key under its descriptor's name is noticed", [s for s, _, _ in got] == [0, 1] and "ANCHOR_KEY" in got[1][2], got)
    text = pleiad("audit", "read", *KEY, "key").stdout.decode()
    ok("in words, too", "a key was frozen" in text and "owner/" in text, text)
    shows_it()
    strangers(urls("key")[0])
    tells_of_strangers()
    compares()
    asks_again()
    follows()
    relays()


if __name__ == "__main__":
    main(test)
