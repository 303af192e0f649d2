#!/usr/bin/python3
"""One vault of four is hostile, and its hardware vouches for it: each field of each of its answers is changed in turn,
also under its own signature, dropped, repeated, taken from another vault or from an earlier answer; while a key is
split, recovered, looked at, its policy changed, a new build promoted, approvals asked for and used, and while it is
deleted.

The client hands out no wrong secret, loses no key that it acknowledged, asks the honest vaults for nothing else than
it does when all are honest, ends in time, and names the vault.

    liar.py [--all] [OPERATION[=LIE]...]     a sample, by SEED; or every change, whose name begins so"""
import base64, hashlib, hmac, json, os, random, re, socket, subprocess, sys, threading, time

from callers import PLEIAD, SOURCE, Client, compact, env, main, ok, path, pleiad, work
from scene import until

ALL = "--all" in sys.argv
SEED = os.environ.get("SEED", str(int(time.time()) // 86400))
SAMPLE = int(os.environ.get("SAMPLE", "8"))  # of each operation
IN_TIME_S = 30 * float(os.environ.get("CHECK_SLOW", "1"))  # an operation with a deadline of one second, on a busy machine
SECRET = b"what nobody may exchange"
LIAR = 1


# ---- what changes --------------------------------------------------------------------------------------


def flip(text, i):
    return text[:i] + ("A" if text[i] not in "Aa" else "B") + text[i + 1:]


def leaves(value, at=()):
    """(path, name, change of the value there) for each field, and each thing done to it."""
    if isinstance(value, str):
        for name, i in {"first": 0, "middle": len(value) // 2, "last": len(value) - 1}.items() if value else ():
            yield at, name + " character", lambda v, i=i: flip(v, min(i, len(v) - 1)) if v else "A"
        yield at, "empty", lambda v: ""
        yield at, "long", lambda v: (v or "A") * (1 + 70000 // max(1, len(v)))
        yield at, "a number", lambda v: 7
        yield at, "steering", lambda v: "\x1b[31m"
    elif isinstance(value, bool):
        yield at, "the contrary", lambda v: not v
    elif isinstance(value, int):
        yield at, "one more", lambda v: v + 1
        yield at, "zero", lambda v: 0 if v else 2
        yield at, "immense", lambda v: 2**53 - 1
        yield at, "text", str
    elif isinstance(value, dict):
        for k in value:
            yield at, f"without {k}", lambda v, k=k: {n: x for n, x in v.items() if n != k}
        yield at, "one member more", lambda v: {**v, "zz": 1}
        for k in value:
            yield from leaves(value[k], at + (k,))
    elif isinstance(value, list):
        yield at, "one less", lambda v: v[1:]
        yield at, "one twice", lambda v: v[:1] + v
        for i, item in enumerate(value[:2]):
            yield from leaves(item, at + (i,))


def whole(value, at):
    """A policy comes with its digest: whoever changes the one changes the other."""
    if at[:1] == ("policy",):
        value["policy_sha256"] = hashlib.sha256(canonical(value["policy"])).hexdigest()
    return canonical(value)


def canonical(value):
    return json.dumps(value, separators=(",", ":"), sort_keys=True, ensure_ascii=False).encode()


def changed(value, at, change):
    if not at:
        return change(value)
    inner = changed(value[at[0]], at[1:], change)
    if isinstance(value, dict):
        return {**value, at[0]: inner}
    return value[:at[0]] + [inner] + value[at[0] + 1:]


def picked(value, at):
    for k in at:
        value = value[k]
    return value


# ---- the vaults' side --------------------------------------------------------------------------------------


def kind_of(words, text):
    """Answers by what is in them; texts to be signed by their typ."""
    if words[0] != "answer":
        return words[1]
    if text[:1] not in b"{":
        return "file"  # of its log
    doc = json.loads(text or b"null") or {}
    known = {"reasons": "explained", "evidence": "session", "share": "released", "allowed": "key", "keys": "page", "code": "problem", "policy": "policy", "pending": "receipt", "profiles": "waiting", "entries": "history"}
    for member, name in known.items():
        if member in doc:
            return name
    return "created" if "state" in doc else "updated" if "handle" in doc else "other"


class Tell:
    """What all vaults are asked, answer and sign passes here; those of LIAR may be changed."""

    def __init__(self):
        self.lie = self.others = None
        self.lied, self.log, self.last, self.pids = False, [], {}, {}
        self.s = socket.socket(socket.AF_UNIX)
        self.s.bind(path("tell"))
        self.s.listen(64)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            c, _ = self.s.accept()
            with c:
                data = b"".join(iter(lambda: c.recv(1 << 20), b""))
                head, _, text = data.partition(b"\n")
                pid, *words = head.decode().split(" ")
                try:
                    status, text = self.hear(self.pids.get(int(pid), 0), words, text)
                    c.sendall(b"%d\n" % status + text)
                except (KeyError, IndexError, TypeError, ValueError) as e:  # the change does not fit this one
                    self.log.append((0, ["misfit"], repr(e).encode()))
                except OSError:
                    pass

    def hear(self, vault, words, text):
        status = int(words[1]) if words[0] == "answer" else 200
        self.log.append((vault, words, text))
        if words[0] == "asked" or not vault:
            return status, text
        kind = kind_of(words, text)
        if vault == LIAR and self.lie:
            truth = status, text
            status, text = self.lie(kind, status, text)
            self.lied |= (status, text) != truth
            return status, text
        self.last[(vault == LIAR, kind)] = text
        return self.others(vault, kind, status, text) if self.others and vault != LIAR else (status, text)

    def during(self, lie, run, others=None):
        """(what run gives, what passed meanwhile)"""
        self.log, self.lied = [], False
        self.lie, self.others = lie, others
        try:
            done = run()
        finally:
            self.lie = self.others = None
        return done, self.log


def lies(log):
    """(name, lie) for all that LIAR said in this log."""
    seen = set()
    for vault, words, text in log:
        kind = kind_of(words, text) if words[0] != "asked" else None
        if vault != LIAR or not kind or kind in seen:
            continue
        seen.add(kind)
        on = lambda f, kind=kind: lambda k, status, text: f(status, text) if k == kind else (status, text)
        for at, name, change in leaves(json.loads(text)):
            yield f"{kind}/{'/'.join(map(str, at))}: {name}", on(lambda s, t, at=at, change=change: (s, whole(changed(json.loads(t), at, change), at)))
        for at in {at for at, _, _ in leaves(json.loads(text))}:
            other = lambda s, t, at=at, kind=kind: (s, whole(changed(json.loads(t), at, lambda _: picked(json.loads(tell.last[(False, kind)]), at)), at))
            yield f"{kind}/{'/'.join(map(str, at))}: another vault's", on(other)
        if words[0] != "answer":
            continue
        if kind == "page":
            yield "page: without end", on(lambda s, t: (s, compact({"keys": [], "next": time.monotonic_ns() // 1000}).encode()))
        yield f"{kind}: another vault's", on(lambda s, t, kind=kind: (s, tell.last[(False, kind)]))
        yield f"{kind}: an earlier one", on(lambda s, t, kind=kind: (s, tell.last[(True, kind)]))
        for name, status, body in (("silence", 0, b""), ("empty", 200, b""), ("no JSON", 200, b"{"), ("another status", 500, None),
                                   ("refused", 403, REFUSAL),
                                   ("later", 429, None), ("a redirection", 302, None), ("too deep", 200, b"[" * 100 + b"]" * 100)):
            yield f"{kind}: {name}", on(lambda s, t, status=status, body=body: (status, t if body is None else body))


# ---- the client's side --------------------------------------------------------------------------------


def run(*args, **more):
    """Within its time, or that is a failure of its own."""
    try:
        return subprocess.run([PLEIAD, *args], env=env, cwd=work, capture_output=True, timeout=IN_TIME_S, **more)
    except subprocess.TimeoutExpired:
        return subprocess.CompletedProcess(args, -1, b"", b"it hangs")


class Trial:
    """An operation, run honestly once, and then once for each lie. `judge` gives what is wrong with its outcome,
    `new` tells requests that are others each time, `word` begins what a vault can say of itself as it likes."""

    def __init__(self, name, op, judge, word=(), others=None, prepare=lambda: None, new=lambda words, text: False):
        self.name, self.op, self.judge, self.word = name, op, judge, word
        self.others, self.prepare, self.new = others, prepare, new
        self.asked = set()
        for _ in range(2):  # there and back
            prepare()
            done, log = tell.during(None, op, others)
            self.asked |= {(v, *w, t) for v, w, t in log if w[0] == "asked"}
        self.lies = list(lies(log))
        bad = list(judge(done))
        ok(f"{name}: all honest", not bad, bad, done.stderr)

    def wrong(self, where, done, log):
        """All that must not be, whatever the lie was."""
        lied = tell.lied
        if done.returncode not in (0, 1, 3):
            yield f"ends with {done.returncode}"
        if b"\x1b" in done.stdout + done.stderr:
            yield "steers the terminal"
        yield from self.judge(done)
        for v, w, t in log:
            if w[0] == "asked" and v != LIAR and (v, *w, t) not in self.asked and not self.new(w, t):
                yield f"vault {v} was asked {' '.join(w[1:])} {t[:200]}"
        line = [x for x in done.stderr.split(b"\n") if b"vault " + ids[LIAR][:8].encode() in x and b"[" in x]
        if lied and not line and not where.startswith(self.word + ("session/: without path", "session/evidence: last")):
            yield "nobody is named"

    def run(self, begins):
        fit = [(where, lie) for where, lie in self.lies if where.startswith(begins)]
        chosen = fit if ALL else random.Random(SEED + self.name).sample(fit, min(SAMPLE, len(fit)))
        bad, begin = [], time.monotonic()
        for where, lie in chosen:
            self.prepare()
            done, log = tell.during(lie, self.op, self.others)
            bad += [f"{where}: {w}: {done.stderr.decode(errors='replace')}" for w in self.wrong(where, done, log)]
        ok(f"{self.name}: {len(chosen)} of {len(self.lies)} lies, seed {SEED}", len(self.lies) > 10 and chosen and not bad, len(bad), *bad)
        print(f"# {time.monotonic() - begin:.1f} s", flush=True)


# ---- the operations ------------------------------------------------------------------------------------


def about(key, *more):
    return ("--anchor", "anchor.json", "--descriptor", key, "--deadline", "1500", *more)


def split(name, policy="policy.json"):
    return run("key", "split", "--policy", policy, "--min-vaults", "3", "--name", name, "--report", *about(name), input=SECRET)


def recover(name, *more):
    return run("key", "recover", "--identity", asker.key, "--linger", "1000", "--report", *about(name, *more))


def right(done):
    if done.stdout != SECRET:
        yield f"the secret is {done.stdout}"


def right_or_none(done):
    if done.stdout not in (SECRET, b"") or bool(done.stdout) != (done.returncode == 0):
        yield f"the secret is {done.stdout}"


def refuse(kind, status, text):
    return (403, REFUSAL) if kind == "released" else (status, text)


def one_more(vault, kind, status, text):
    """Of the honest ones two refuse: the secret hangs on the liar."""
    return (status, text) if vault == 4 else refuse(kind, status, text)


def rows(done, **want):
    """The rows of honest vaults, which must be three and say this."""
    got = [r for r in json.loads(done.stdout or b"[]") if r["vault_id"] != ids[LIAR]]
    if len(got) != 3 or any(r[k] != v for r in got for k, v in want.items()):
        yield f"of honest vaults: {done.stdout[:1000]}"


def explained(done):
    """What honest vaults say of the rules is shown."""
    if b"[hand]" not in done.stdout:
        yield f"of honest vaults: {done.stdout[:1000]}"


class Lists:
    """Of honest vaults what is said stays the same."""

    keys = None

    def judge(self, done):
        got = [r for r in json.loads(done.stdout or b"[]") if r["vault_id"] != ids[LIAR]]
        self.keys = self.keys or got
        if not got or got != self.keys:
            yield f"{len(got)} keys of honest vaults"


class Splits:
    """What was acknowledged is recovered without the liar; what was not can be done again."""

    n = 0

    def op(self):
        self.n += 1
        return split(f"split{self.n}")

    def judge(self, done):
        name = f"split{self.n}"
        if done.returncode:
            after, _ = tell.during(None, lambda: split(name))
            if after.returncode:
                yield f"cannot be brought to an end: {after.stderr.decode()}"
                return
        got, _ = tell.during(refuse, lambda: recover(name))
        yield from right(got)

    def new(self, words, text):
        return words[2] == "/v1/keys" or words[1] == "DELETE" or words[2].endswith("/activate")


class Policies:
    """From one document to another and back."""

    n = 0

    def op(self):
        self.n += 1
        return run("policy", "set", "--yes", "--json", *about("key"), ("policy.json", "narrow.json")[self.n % 2])

    def judge(self, done):
        yield from rows(done, error="", version=self.n + 1)


class Approvals:
    """What alice is shown and signs is what she would be without the liar, and it is good at the others."""

    n, shown = 0, None

    def op(self):
        self.n += 1
        return run("approval", "request", "--as", "owner", "--identity", asker.key, "--out", f"ask{self.n}", "--report", *about("two"))

    def judge(self, done):
        if done.returncode:
            yield "no request"
            return
        asked = json.load(open(path(f"ask{self.n}")))
        signed = run("approval", "sign", f"ask{self.n}", "--identity", "alice/owner.pem", "--yes", "--out", f"by{self.n}")
        shown = asked["statement"]["display"], [v for v in asked["vaults"] if v["vault_id"] != ids[LIAR]]
        self.shown = self.shown or shown
        if shown[1] != self.shown[1]:
            yield f"other vaults: {shown}"
        if signed.returncode or b"1 of managers" in signed.stderr:
            yield f"not signed: {signed.stderr}"
        got, _ = tell.during(refuse, lambda: recover("two", "--as", "owner", "--approval", f"by{self.n}"))
        yield from right(got)


def staged(name="billing-v2", build="b2"):
    """A proposal that is none until a vault says that it waits, and its id."""
    profile = {"measurements": {"mrenclave": [build * 32]}, "platforms": "any", "tee": "sim-sgx"}
    text = canonical({"app": "billing", "claims": ["commits=" + build], "name": name, "profile": profile, "typ": "pleiad-staged-1"})
    return text, hashlib.sha256(text).hexdigest()


class Promotions:
    """What the owner is shown and promotes is what he would be without the liar."""

    shown = seen = None

    def prepare(self):
        def again():
            """At all vaults alike, whatever the last lie led to."""
            run("profile", "retire", *about("gate", "billing-v2"))
            run("profile", "revoke", *about("gate", staged()[1]))
            run("profile", "stage", "--app", "billing", "--name", "billing-v2", "--claim", "commits=b2", *about("gate", "v2.profile"))
            return self.seen or run("profile", "review", "--json", *about("gate", staged()[1]))
        done, _ = tell.during(None, again)
        self.seen = self.seen or {v["becomes"] for v in json.loads(done.stdout)}.pop()

    def op(self):
        return run("profile", "promote", "--yes", "--seen", self.seen, "--report", *about("gate", staged()[1]))

    def judge(self, done):
        mine = ids[LIAR][:8].encode()
        of_others = re.sub(b"The policy at vault " + mine + b" has changed.*?\n(?=VAULT)", b"", done.stdout, flags=re.DOTALL)
        shown = [line for line in of_others.split(b"\n") if mine not in line and not line.startswith(b"  vault ")]
        self.shown = self.shown or shown
        if shown != self.shown or sum(line.endswith(b"  promoted") for line in shown) != 3 or b"b2" * 32 not in done.stdout:
            yield f"of honest vaults: {done.stdout.decode()}"


def made_up():
    """It proposes a build of its own, and says of the key and of others' proposals what it likes."""
    gate, (mine, own_id), true_id = Promotions(), staged(build="ee"), staged()[1]
    gate.prepare()

    def waiting(change):
        def lie(kind, status, text):
            if kind != "waiting":
                return status, text
            all = json.loads(text)
            change(all["profiles"])
            return status, canonical(all)
        return lie

    def propose(text, id):
        def add(all):
            raw = base64.urlsafe_b64encode(bytes.fromhex(id)).rstrip(b"=").decode()
            all.insert(0, {**all[0], "document": json.loads(text), "id": raw})
        return waiting(add)

    def edit(**what):
        return waiting(lambda all: all[0].update(what))

    def narrower(kind, status, text):
        """The new build would have a right that it has nowhere, or so it says."""
        if kind != "policy":
            return status, text
        told = json.loads(text)
        told["policy"]["operations"][0]["allow"] = ["describe"]
        return status, whole(told, ("policy",))

    def ask(name, lie, code, *args, says=b"", shows=b"", hides=b"\x1b"):
        done, log = tell.during(lie, lambda: run("profile", args[0], *about("gate", *args[1:])))
        did = [t for v, w, t in log if w[0] == "asked" and v != LIAR and w[1] != "GET"]
        ok(name, tell.lied and done.returncode == code and says in done.stderr and shows in done.stdout and hides not in done.stdout + done.stderr
           and not did, done.returncode, done.stdout.decode(), done.stderr.decode(), did)

    own = propose(mine, own_id)
    ask("a build that one vault made up is not promoted", own, 1, "promote", "--yes", "--seen", gate.seen, own_id, says=b"CHANGE_ALONE")
    ask("nor reviewed under a name that others know", own, 0, "review", "billing-v2", shows=true_id.encode(), hides=b"ee" * 32)
    alone = staged("billing-v9", "ee")
    ask("nor under one of its own", propose(*alone), 1, "review", "billing-v9", says=b"CHANGE_ALONE", hides=b"ee" * 32)
    ask("a document under the digest of another is none", propose(mine, true_id), 3, "review", "billing-v2", says=b"VAULT_ANSWER", hides=b"ee" * 32)
    bent = {**json.loads(staged()[0]), "note": "\u202egood"}
    ask("one that is not canonical is none", propose(json.dumps(bent), hashlib.sha256(canonical(bent)).hexdigest()), 3, "review", "billing-v2", says=b"JCS_")
    ask("one without an app is none", propose(b'{"name":"billing-v2"}', hashlib.sha256(b'{"name":"billing-v2"}').hexdigest()), 3, "review", "billing-v2", says=b"JSON_")
    ask("who proposed it steers no terminal", edit(by="\x1b]0;owner/me\x07"), 0, "review", "billing-v2", shows=b"owner/me, not later")
    ask("nor in a list", edit(by="\x1b]0;owner/me\x07"), 0, "list")
    ask("what the policy says is not one vault's word", narrower, 1, "review", "billing-v2", says=b"CHANGE_ALONE", shows=b"[boot] apps/billing may export")


def tagged():
    """Shares that cannot be, with a tag that holds: whoever has the descriptor can make one."""
    d = json.load(open(path("key")))["descriptor"]
    raw = lambda text: base64.urlsafe_b64decode(text + "==")
    b64u = lambda b: base64.urlsafe_b64encode(b).rstrip(b"=").decode()

    def share(change):
        def lie(kind, status, text):
            if kind != "released":
                return status, text
            told = json.loads(text)
            x, y = change(*(lambda s: (s[0], s[1:]))(raw(told["share"])))
            what = bytes.fromhex(ids[LIAR]) + raw(d["split_id"]) + told["generation"].to_bytes(8, "big") + bytes([x]) + y
            told["share"], told["tag"] = b64u(bytes([x]) + y), b64u(hmac.digest(raw(d["link_secret"]), what, "sha256"))
            return status, canonical(told)
        return lie

    tell.during(None, lambda: recover("key"))
    honest = raw(json.loads(tell.last[(False, "released")])["share"])[0]
    for name, change in {"at x = 0": lambda x, y: (0, y), "at the point of another": lambda x, y: (honest, bytes(len(y))),
                         "longer by 32 bytes": lambda x, y: (x, y + bytes(32)), "as long as there are": lambda x, y: (x, bytes(65632)),
                         "too short for any": lambda x, y: (x, y[:32]), "of another length": lambda x, y: (x, y[:-1]),
                         "of zeros": lambda x, y: (x, bytes(len(y)))}.items():
        done, _ = tell.during(share(change), lambda: recover("key"))
        named = [v for v in range(1, 5) if any(ids[v][:8].encode() in line and b"[" in line for line in done.stderr.split(b"\n"))]
        ok(f"a share {name} stops nobody, and its vault alone is named", tell.lied and done.stdout == SECRET and named == [LIAR],
           done.returncode, done.stderr.decode())


def padded():
    """White space is not signed, and a descriptor has to fit into the header of a container."""
    def lie(kind, status, text):
        return status, text.replace(b'{"proof":', b"{" + b" " * 8000 + b'"proof":') if kind == "created" else text

    done, _ = tell.during(lie, lambda: split("padded"))
    ok("a vault does not fill a descriptor with white space", tell.lied and done.returncode == 0 and
       b" " * 100 not in open(path("padded"), "rb").read(), done.stderr.decode())


def pending():
    """What a vault did while its disk or witnesses are away is no success yet, also where nothing is left to do."""
    def lie(kind, status, text):
        return (202, canonical({**json.loads(text), "pending": True})) if kind in ("receipt", "policy") else (status, text)

    tell.during(None, Promotions().prepare)
    for words in (("key", "freeze", "--as", "owner", *about("key")), ("profile", "revoke", *about("gate", staged()[1])),
                  ("profile", "retire", *about("gate", "billing-v2")), ("policy", "set", "--yes", *about("gate", "gate.json"))):
        done, _ = tell.during(lie, lambda: run(*words))
        named = [line for line in done.stderr.split(b"\n") if b"[KEYS_PENDING]" in line]
        ok(f"a {words[1]} that one vault may forget is not done", tell.lied and done.returncode == 3 and len(named) == 1
           and b"vault " + ids[LIAR][:8].encode() in named[0], done.returncode, done.stderr.decode())
    done, _ = tell.during(None, lambda: run("key", "freeze", "--as", "owner", *about("key")))
    ok("said again, it is", done.returncode == 0, done.stderr.decode())
    tell.during(None, lambda: run("key", "unfreeze", "--as", "owner", *about("key")))


def floods():
    """It says more than anybody can read; what the others say is told all the same."""
    page, first = iter(range(1 << 40, 1 << 41, 1000)), []
    b64u = lambda b: base64.urlsafe_b64encode(b).rstrip(b"=").decode()

    def on(kind, status, what):
        return lambda k, s, t: (status, what(t)) if k == kind else (s, t)

    def entries(t):
        """Of somebody else each."""
        first.extend(e for e in json.loads(t)["entries"] if e["kind"] == "CREATE")
        at, one = next(page), {k: v for k, v in first[0].items() if k != "receipt"}
        raw = base64.urlsafe_b64decode(one["payload"] + "==")
        names = [f"x/{at + i:06x}"[-8:] for i in range(64)]
        return canonical({"entries": [{**one, "index": at + i, "payload": b64u(raw.replace(b"owner/me", n.encode())), "principals": n}
                                      for i, n in enumerate(names)], "next": at + 64})

    def keys(t):
        one = (json.loads(t)["keys"] or first)[0]
        first[:] = [one]
        return canonical({"keys": [{**one, "handle": b64u(os.urandom(16))} for _ in range(256)], "next": next(page)})

    def ask(name, lie, code, says, *args):
        done, _ = tell.during(lie, lambda: run(*args))
        named = [i for i in range(1, 5) if any(ids[i][:8].encode() in line and says in line for line in (done.stdout + done.stderr).split(b"\n"))]
        shown = [i for i in range(2, 5) if ids[i][:8].encode() in done.stdout]
        ok(name, tell.lied and done.returncode == code and named == [LIAR] and shown == [2, 3, 4], done.returncode, named, shown, done.stderr[-1000:].decode())

    ask("a vault that names thousands is left out alone", on("history", 200, entries), 1, b"AUDIT_LONG", "audit", "compare", "--json", *about("gate"))
    ask("nor does it keep them from being read", on("history", 200, entries), 3, b"AUDIT_TIME", "audit", "read", "--patience", "1", *about("gate"))
    ask("nor from being listed", on("page", 200, keys), 3, b"[", "key", "list", "--anchor", "anchor.json", "--deadline", "5000")
    listed = "key", "list", "--anchor", "anchor.json", "--deadline"
    alone = lambda vault, kind, status, text: (500, b"") if kind == "page" else (status, text)
    done, _ = tell.during(on("page", 200, keys), lambda: run(*listed, "5000"), alone)
    ok("its own are given as far as they went, also when nobody else answers", done.stdout.count(ids[LIAR][:8].encode()) > 60000, done.stderr)
    slowly = lambda t: time.sleep(0.05) or canonical({"keys": [], "next": next(page)})
    done, _ = tell.during(on("page", 200, slowly), lambda: run(*listed, "100"), alone)
    ok("a list without end has one, also when nobody else answers", done.returncode == 3 and b"NET_DEADLINE" in done.stderr, done.returncode, done.stderr)
    follow = "audit", "follow", "--once", "--patience", "2", *about("gate")
    until(lambda: all(tell.during(None, lambda: run(*follow))[0].stdout.count(i.encode()) > 1 for i in ids[1:]))  # it is proved
    endless = on("history", 200, lambda t: canonical({"entries": [], "next": next(page)}))
    ask("a log without end ends with its time", endless, 3, b"AUDIT_TIME", *follow)
    leap = {"history": (200, canonical({"entries": [], "next": 1 << 50})), "file": (500, b"")}
    tell.during(lambda kind, status, text: leap.get(kind, (status, text)), lambda: run(*follow, "--state", "followed"))
    done, _ = tell.during(None, lambda: run(*follow, "--state", "followed"))
    ok("one that led far beyond its end is followed again",
       any(ids[LIAR].encode() in line and b'"index"' in line for line in done.stdout.split(b"\n")), done.stdout, done.stderr)
    ask("who asks for patience has no more of it", on("file", 503, lambda t: b""), 3, b"NET_DEADLINE", *follow)


class Histories:
    """What the log of honest vaults says of a key is told, whatever the liar tells of his."""

    n, key, proved = 0, "", False

    def prepare(self):
        """A key of its own, of which little was written yet; and the next head has its first entries."""
        if self.n % 40 == 0:  # whoever reads is written down, too
            self.key, self.proved = f"past{self.n}", False
            split(self.key)
        self.n += 1
        self.proved = self.proved or tell.during(None, lambda: until(
            lambda: all([("receipt" in e) for e in v["entries"][:2]] == [True, True] for v in json.loads(self.op().stdout))))[0]

    def op(self):
        return run("audit", "read", "--json", "--report", *about(self.key))

    def judge(self, done):
        got = [v["entries"] for v in json.loads(done.stdout or b"[]") if v["vault_id"] != ids[LIAR]]
        if len(got) != 3 or any([e["kind"] for e in v[:2]] != ["CREATE", "ACTIVATE"] for v in got):
            yield f"of honest vaults: {done.stdout.decode()[:1000]}"

    def new(self, words, text):
        return "/audit?page=" in words[2]


class Deletions:
    n = 0

    def prepare(self):
        self.n += 1
        tell.during(None, lambda: split(f"gone{self.n}"))

    def op(self):
        return run("key", "delete", "--as", "owner", "--json", "--report", *about(f"gone{self.n}"))

    def new(self, words, text):
        return words[1] in ("DELETE", "GET")  # after a failure, it asks what each vault holds


# What it says of its own key and log, over its own channel: nobody else can know.
OWN_WORD = tuple("key/" + f for f in ("allowed", "created_", "custody", "exportable", "index", "memory", "origin", "pending", "policy_", "state", "statement", "type")) + ("pleiad-key-1", "key: an earlier")
RELEASED = "released/index", "released: an earlier one"  # of the same share
POLICY_WORD = ("policy/policy", "policy/version", "policy/pending", "policy: an earlier")
ANOTHER = "policy/: another vault", "policy: another vault"  # it may say that it has the new one already
DESCRIBED = OWN_WORD + ("key/commitment", "key/generation", "key/: without commitment", "key/: without generation")
DESCRIBED += ("policy", "explained", "created")  # only the margin depends on them; "created" is the vault's status
GATE_WORD = tuple("waiting/profiles/0/" + f for f in ("by", "caller", "expires", "staged_")) + (  # and what waits there at all
    "waiting/profiles: one", "waiting/profiles: another", "waiting/profiles/0: another", "waiting/: another vault", "waiting: another vault",
    "waiting: an earlier", "receipt/index", "receipt: an earlier", "policy/version", "policy/pending", "policy/policy/salt",
    "policy/policy/principals/owner/me/spki", "policy: an earlier") + tuple(
    at + ": another vault" for at in ("policy", "policy/", "policy/policy", "policy/policy/principals", "policy/policy/principals/owner",
                                      "policy/policy/principals/owner/me"))  # salt and owner's key are its own
REFUSAL = compact({"code": "denied", "request_id": "A" * 22, "status": 403, "title": "no", "type": "about:blank"}).encode()


def set_up():
    """Four vaults that say what they are told, keys, and who may what."""
    global tell, ids, asker
    tell = Tell()
    env["PL_TELL"] = path("tell")
    programs = [f"--program={i}={os.environ['LYING']}" for i in range(1, 5)]
    pleiad("dev", "up", "--sole-owner", "--vaults", "4", *programs)
    ids = [None] + [line.split("@")[0] for line in open(path("home", "vaults")) if "@" in line]
    tell.pids = {int(open(path("home", "run", f"vault-{i}.pid")).read().split()[0]): i for i in range(1, 5)}
    profile = json.load(open(path("home", "vaults.profile")))  # of the genuine program
    profile["measurements"] = json.loads(pleiad("sim", "measure", "--as", "vault", "--", os.environ["LYING"]).stdout)["measurements"]
    json.dump(profile, open(path("profile"), "w"))
    pleiad("identity", "anchor", "--profile", "profile", "--out", "anchor.json")
    asker = Client("asker")
    policy = json.load(open(os.path.join(SOURCE, "tests", "e2e", "disk.json")))
    policy["principals"]["clients"] = {"asker": {"kind": "key", "spki_sha256": asker.spki}}
    may = {"id": "hand", "allow": ["export", "describe", "list", "read_policy"], "to": ["clients/asker"]}
    json.dump(policy, open(path("narrow.json"), "w"))
    policy["operations"].append(may)
    json.dump(policy, open(path("policy.json"), "w"))
    told = json.loads(pleiad("identity", "new", "--json", "--dir", "alice").stdout)
    policy["principals"]["managers"] = {"alice": {"kind": "key", "spki_sha256": told["owner_spki_sha256"]}}
    one = {"approvals": {"of": ["managers/*"], "at_least": 1, "fresh_for": "1h"}}
    policy["operations"][-1] = {"id": "with-alice", "allow": ["export"], "to": ["owner/*"], "when": one}
    json.dump(policy, open(path("two.json"), "w"))
    gate = json.load(open(os.path.join(SOURCE, "tests", "e2e", "disk.json")))
    gate["staging"] = {"by": ["owner/*"]}
    json.dump(gate, open(path("gate.json"), "w"))
    json.dump(json.loads(staged()[0])["profile"], open(path("v2.profile"), "w"))
    for name, rules in ("key", "policy.json"), ("two", "two.json"):
        done = split(name, rules)
        ok(f"four vaults hold {name}", done.returncode == 0, done.stderr)
    for n in range(50):  # the liar is the first that is asked, and believed if any is
        done = split(f"gate{n}", "gate.json")
        if json.load(open(path(f"gate{n}")))["descriptor"]["vaults"][0]["vault_id"] == ids[LIAR]:
            break
    os.rename(path(f"gate{n}"), path("gate"))


def test():
    set_up()
    splits, policies, approvals, gone, gate, past = Splits(), Policies(), Approvals(), Deletions(), Promotions(), Histories()
    trials = {
        "audit": lambda n: Trial(n, past.op, past.judge, ("history/entries: one less", "history: an earlier"), prepare=past.prepare, new=past.new),  # reads the log, short as yet
        "recover": lambda n: Trial(n, lambda: recover("key"), right, RELEASED),
        "recover-by-liar": lambda n: Trial(n, lambda: recover("key"), right_or_none, RELEASED, others=one_more),
        "status": lambda n: Trial(n, lambda: run("key", "status", "--as", "owner", "--json", "--report", *about("key")), lambda d: rows(d, state="active"), OWN_WORD),
        "describe": lambda n: Trial(n, lambda: run("key", "describe", "--json", "--report", *about("key")), lambda d: rows(d, state="active", generation=0), DESCRIBED),
        "explain": lambda n: Trial(n, lambda: run("policy", "explain", "export", "--report", *about("key")), explained, ("explained",)),
        "list": lambda n: Trial(n, lambda: run("key", "list", "--json", "--report", "--anchor", "anchor.json", "--deadline", "1500"), Lists().judge, ("page/", "page: another")),
        "policy": lambda n: Trial(n, policies.op, policies.judge, POLICY_WORD + ANOTHER + ("updated/index", "updated/statement", "pleiad-key-1")),
        "promote": lambda n: Trial(n, gate.op, gate.judge, GATE_WORD, prepare=gate.prepare),
        "approvals": lambda n: Trial(n, approvals.op, approvals.judge, POLICY_WORD + ANOTHER),
        "delete": lambda n: Trial(n, gone.op, lambda d: rows(d, state="deleted"), ("receipt/index",), prepare=gone.prepare, new=gone.new),
        "split": lambda n: Trial(n, splits.op, splits.judge, ("created/index", "created/state", "receipt/index"), new=splits.new),
    }
    only = dict((a + "=").split("=")[:2] for a in sys.argv[1:] if not a.startswith("--"))
    for name, part in {"made-up": made_up, "floods": floods, "tagged": tagged, "padded": padded, "pending": pending}.items():
        if not only or name in only:
            part()
    for name, trial in trials.items():
        if not only or name in only:
            trial(name).run(only.get(name, ""))


main(test)
