"""Hostile peers against a real vault, and an honest one beside them whose every request must be answered
within its deadline. Attackers come from many addresses (all of 127/8 is here), since one address has its
share. Memory stays within what core/api/limit.def allows; each limit answers with its own code.

    hostile.py [--long]     the long run has 10,000 connections and the attacks that take 20 seconds"""
import contextlib
import itertools
import json
import multiprocessing
import os
import resource
import shutil
import signal
import socket
import ssl
import struct
import sys
import time
import traceback

from siege import (CONTINUATION, DATA, END_HEADERS, END_STREAM, GOAWAY, HEADERS, PING, PREFACE, RESET, SETTINGS, Gone,
                   Link, Tap, World, b64, context, files_limit, frame, head, literal, raw, share, statement, until)

DEADLINE_S = 10  # of an honest request
MIB = 1 << 20
WORKERS = 2
POOL = 64 * MIB  # bodies held by one worker
IDLE = 64 * 1024  # an idle connection
ROOM = 24 * MIB  # the allocator's
CALM = 11  # ENHANCE_YOUR_CALM
LONG = "--long" in sys.argv
FULL = LONG and bool(os.environ.get("CHECK_FULL"))  # repeats the expensive attacks more often
PLACES = 10000  # connections to a vault
LOG = 4 * 1024
FILES = 600
ATTACK_S = 1500 if LONG else 240  # at most


def address(i):
    return f"127.{1 + i // 62500 % 200}.{i // 250 % 250}.{1 + i % 250}"


# ---- the honest client, a process of its own -----------------------------------------------------


def honest(port, who, pipe, stop):
    """Creates, activates, exports; now and then connects anew. Tells (latency in ms, what went wrong)."""
    link, keys, n = None, [], 0
    while not stop.is_set():
        n += 1
        begin = time.monotonic()
        try:
            if link is None or n % 10 == 0:
                if link:
                    link.close()
                link = Link(port, who, timeout=DEADLINE_S)
            why = patient_call(link, who, keys, n)
        except (Gone, OSError) as e:
            why, link = f"{type(e).__name__}: {e}", None
        pipe.send((1000 * (time.monotonic() - begin), why))
        time.sleep(0.005)
    pipe.send(None)


def patient_call(link, who, keys, n):
    """A stream that was refused was not looked at: any client asks again (RFC 9113 8.7), here for a second."""
    end = time.monotonic() + 1
    while True:
        try:
            return honest_call(link, who, keys, n)
        except Gone as e:
            if str(e) != "stream reset: 7" or time.monotonic() > end:
                raise
            time.sleep(0.02)


def honest_call(link, who, keys, n):
    if n % 7 == 0:
        status, doc = link.call("GET", "/v1/status")
        return None if status == 200 else f"status {status} {doc}"
    if n % 5 == 1:
        body = share(who)
        status, doc = link.call("POST", "/v1/keys", body)
        if status != 201:
            return f"create {status} {doc}"
        handle = statement(doc)["handle"]
        status, doc = link.call("POST", f"/v1/keys/{handle}/activate", {})
        keys.append((handle, body["share"]))
        return None if status == 200 else f"activate {status} {doc}"
    handle, expected = keys[n % len(keys)]
    status, doc = link.call("POST", f"/v1/keys/{handle}/export", {})
    return None if status == 200 and doc["share"] == expected else f"export {status} {doc}"


class Beside:
    """The honest client during one attack, and the vault's memory."""

    def __init__(self, vault, who):
        self.vault, self.before, self.peak = vault, vault.rss(), 0
        self.out, into = multiprocessing.Pipe(False)
        self.stop = multiprocessing.Event()
        self.p = multiprocessing.Process(target=honest, args=(vault.port, who, into, self.stop))
        self.p.start()
        self.seen, self.bad, self.done = [], [], False

    def look(self):
        """Takes what was told until now; True once it told anything."""
        self.peak = max(self.peak, self.vault.rss())
        while not self.done and self.out.poll():
            told = self.out.recv()
            if told is None:
                self.done = True
                break
            self.seen.append(told[0])
            self.bad += [told[1]] if told[1] or told[0] > 1000 * DEADLINE_S else []
        return bool(self.seen)

    def end(self):
        self.stop.set()
        while self.p.is_alive():
            self.look()
            self.p.join(0.02)
        self.look()
        self.bad += [] if self.done else ["the honest client died"]
        self.seen.sort()
        return self.seen[len(self.seen) * 99 // 100] if self.seen else float("inf")


def attack(tap, vault, who, name, work, grows=ROOM):
    """work(port) in another process, until it returns what is wrong (None: nothing). The vault is this attack's alone:
    in what an earlier one left of the heap, nobody would see it grow."""
    assert vault.port, vault.text()
    beside = Beside(vault, who)
    until(beside.look)
    out, into = multiprocessing.Pipe(False)
    p = multiprocessing.Process(target=lambda: into.send(guarded(work, vault.port)))
    p.start()
    told = until(lambda: (beside.look(), p.exitcode is not None and not out.poll() or out.poll())[1], ATTACK_S)
    said = out.recv() if told and out.poll() else "the attacker died, or did not come to an end"
    p.join()
    p99 = beside.end()
    grown = beside.peak - beside.before
    tap.note(f"{name}: {len(beside.seen)} honest requests, p99 {p99:.1f} ms, memory +{grown / MIB:.1f} MiB")
    alive = vault.p.poll() is None
    tap.ok(alive and said is None, f"{name}: its limit holds", said, "" if alive else vault.text())
    tap.ok(beside.seen and not beside.bad, f"{name}: an honest client is answered", *beside.bad[:3])
    tap.ok(grown <= grows, f"{name}: memory stays within {grows / MIB:.0f} MiB", f"+{grown / MIB:.1f} MiB")
    status, said = vault.end(), vault.text()
    tap.ok(status == 0 and len(said) < LOG, f"{name}: the vault says little, and ends cleanly", status, len(said), said[-500:])
    shutil.rmtree(vault.folder)


def guarded(work, port):
    try:
        return work(port)
    except Exception as e:
        return traceback.format_exc(limit=-3)


# ---- connections ---------------------------------------------------------------------------------


def ended(sockets, seconds):
    """How many of these the peer closed, waiting for all."""
    def closed(s):
        s.setblocking(False)
        try:
            while s.recv(65536):
                pass
            return True
        except BlockingIOError:
            return False
        except OSError:
            return True
    left = list(sockets)
    def look():
        left[:] = [s for s in left if not closed(s)]
        return not left
    until(look, seconds, step=0.1)
    return len(sockets) - len(left)


def one_address(port):
    """One address has a quarter of the connections; the others are closed at once, not as handshakes
    that never ended: before the first of those would be."""
    for _ in range(5):
        end = time.monotonic() + 4
        conns = [raw(port, address(7)) for _ in range(2600)]
        late = time.monotonic() > end
        gone = until(lambda: ended(conns, 0.01) >= 100, end - time.monotonic())
        for c in conns:
            c.close()
        if gone and not late:
            return None
        if not late:
            return "more than 2500 of 2600 connections from one address are open"
    return "too slow to tell"


def half_open(port):
    """Handshakes that stop: nothing said, a part of a hello, a hello and no more."""
    n = 1000 if LONG else 400
    hello = ssl.MemoryBIO()
    context(None).wrap_bio(ssl.MemoryBIO(), hello, server_hostname="vault")
    c = context(None).wrap_bio(ssl.MemoryBIO(), out := ssl.MemoryBIO(), server_hostname="vault")
    try:
        c.do_handshake()
    except ssl.SSLWantReadError:
        pass
    hello, conns = out.read(), []
    for i in range(n):
        s = raw(port, address(i // 20))
        s.sendall((b"", hello[:40], hello)[i % 3])
        conns.append(s)
    gone = ended(conns, 20)
    return None if gone == n else f"{n - gone} of {n} half-open handshakes never ended"


def boasting(port):
    """Eleven bytes each: a hello that will be 128 KiB long, it says. Refused before the handshake's time is over."""
    conns = [raw(port, address(20 + i // 500)) for i in range(1000)]
    for s in conns:
        s.sendall(b"\x16\x03\x01\x02\x00\x01\x01\xff\x00\x03\x03")
    gone = ended(conns, 4)
    return None if gone == len(conns) else f"{len(conns) - gone} of {len(conns)} were waited for"


def hung_up(port):
    """Whoever begins handshakes again and again, and ends none, is hardly listened to any more."""
    for turn in range(8):  # how many come back meanwhile hangs on how fast this machine is
        for _ in range(6000 if turn == 0 else 3000):
            raw(port, address(903)).close()
        gone = ended([raw(port, address(903)) for _ in range(100)], 3)
        if gone > 30:
            return None
    return f"after 27,000 that were hung up {100 - gone} of 100 are waited for"


def idle(port, who, n):
    """Connections that do nothing; those who come later get in all the same."""
    conns = []
    for i in range(n):
        try:
            conns.append(Link(port, who if i % 2 else None, address(i // 500)))
        except (OSError, ssl.SSLError) as e:
            return f"connection {i}: {e}"
    link = Link(port, who, address(9999))
    status, doc = link.call("GET", "/v1/status")
    return None if status == 200 else f"with {n} idle connections: {status} {doc}"


def full_house(port, who):
    """All places taken by callers with certificates who do nothing: whoever was idle for longest goes."""
    conns = [Link(port, who, address(i // 500)) for i in range(PLACES)]
    for i in range(50):
        status, doc = Link(port, who, address(9999)).call("GET", "/v1/status")
        if status != 200:
            return f"with {len(conns)} idle connections: {status} {doc}"
    for c in conns:
        c.close()
    return None


def more_than_files(port, who, pid):
    """Where a process may open few files: the log keeps some, whoever was idle for longest makes room."""
    conns = []
    for i in range(2 * FILES):
        conns.append(Link(port, who if i % 2 or i > FILES else None, address(1000 + i // 20)))
        conns[-1].call("GET", "/v1/status")
    used = len(os.listdir(f"/proc/{pid}/fd"))
    return None if FILES // 2 < used < FILES - 100 else f"{used} of {FILES} files are open"


# ---- floods on one connection --------------------------------------------------------------------


def flooded(link, feed, most):
    """Sends feed(i) until the connection ends: it must, with ENHANCE_YOUR_CALM, before `most`."""
    link.s.settimeout(10)
    try:
        for i in range(0, most, 50):
            link.write(b"".join(feed(j) for j in range(i, i + 50)))
        while True:
            link.read()
    except Gone:
        pass
    except TimeoutError:
        return "the connection is still open"
    try:
        while not link.ended:
            link.read()
    except Gone:
        pass
    return None if link.goaway in (CALM, None) else f"GOAWAY says {link.goaway}"


def rapid_reset(i):
    stream = 2 * i + 1
    return frame(HEADERS, END_HEADERS | END_STREAM, stream, head("GET", "/v1/keys")) + \
        frame(RESET, 0, stream, struct.pack(">I", 8))


def bomb(i):
    """A name of 3,800 bytes that is remembered, then named by a byte 3,000 times."""
    big = b"\x40\x01x\x7f" + bytes([(3800 - 127) % 128 | 128, (3800 - 127) // 128]) + b"a" * 3800
    return frame(HEADERS, END_HEADERS | END_STREAM, 2 * i + 1, head("GET", "/v1/keys") + big + b"\xbe" * 3000)


FLOODS = {
    "rapid reset": (rapid_reset, 3000),
    "PING flood": (lambda i: frame(PING, 0, 0, b"12345678"), 3000),
    "SETTINGS flood": (lambda i: frame(SETTINGS, 0, 0, struct.pack(">HI", 4, 65535 + i)), 2000),
    "CONTINUATION flood": (lambda i: frame(CONTINUATION, 0, 1, literal("x", "y" * 100)) if i else
                           frame(HEADERS, END_STREAM, 1, head("GET", "/v1/keys")), 4000),
    "header bomb": (bomb, 100),
    "frames of no known type": (lambda i: frame(0xfa, 0, 0, b""), 3000),
    "empty DATA": (lambda i: frame(DATA, 0, 1, b"") if i else frame(HEADERS, END_HEADERS, 1, head("POST", "/v1/keys")),
                   6000),
}


def floods(port, who):
    for turn in range(20 if FULL else 4):
        for name, (feed, most) in FLOODS.items():
            link = Link(port, (who, None)[turn % 2], address(100 + turn))
            bad = flooded(link, feed, most)
            link.close()
            if bad:
                return f"{name}: {bad}"
    return None


# ---- what is answered with a code ------------------------------------------------------------------


def deep(n):
    return b'{"policy":{"a":' + b"[" * n + b"]" * n + b"}}"


def answered(port, who, big):
    """(what, request, status, code); each must be answered so, on one connection after another."""
    twice = json.dumps(share(who))[:-1].encode() + b',"type":"raw_share"}'
    many = b"{" + b",".join(b'"k%d":0' % i for i in range(600)) + b"}"
    policy = share(who)
    policy["policy"]["x"] = "y" * 70000
    rows = [
        ("a body of 300 KiB", ("POST", "/v1/keys", b"x" * 300 * 1024), 413, None),
        ("JSON 17 deep", ("POST", "/v1/keys", deep(15)), 400, "json-depth"),
        ("JSON 100,000 deep", ("POST", "/v1/keys", deep(120000)), 400, "json-depth"),
        ("a key twice", ("POST", "/v1/keys", twice), 400, "json-duplicate"),
        ("600 keys", ("POST", "/v1/keys", many), 400, None),
        ("a policy of 70 KB", ("POST", "/v1/keys", policy), 400, "json-length"),
        ("headers of 20 KB", ("GET", "/v1/keys", None, [("x", "y" * 12000), ("z", "y" * 8000)]), 431, None),
        ("an Idempotency-Key of 65", ("POST", "/v1/keys", share(who), [("idempotency-key", "k" * 65)]), 400,
         "idempotency-key"),
        ("no JSON", ("POST", "/v1/session", b"\xff" * 2000), 400, "json-syntax"),
    ]
    for what, ask, status, code in rows:
        link = Link(port, who, address(3), timeout=DEADLINE_S)
        stream = link.ask(*ask)
        while stream not in link.answers:
            link.read()
        got, body = link.answers[stream]
        if got != status or (code and json.loads(body)["code"] != code):
            return f"{what}: {got} {body[:300]}"
        link.close()
    for i in range(100 if LONG else 20):  # certificates that are long, and too long
        Link(port, big[0], address(4 + i % 3)).close()
        try:
            link = Link(port, big[1], address(4 + i % 3))
            link.call("GET", "/v1/status")
            return "a certificate of 64 KiB was accepted"
        except (Gone, OSError):
            pass
    return None


def bodies(port, who):
    """20 streams a connection, each with 96 KiB of a body that does not end: more than all workers may hold."""
    links, limited = [], 0
    for i in range(100):
        link = Link(port, who, address(300 + i), timeout=DEADLINE_S)
        until(lambda: link.settings_seen or link.read())
        while link.window < 2 * MIB - 65536:
            link.read()
        with contextlib.suppress(Gone):  # who holds most gives way
            for stream in range(1, 41, 2):
                link.write(frame(HEADERS, END_HEADERS, stream, head("POST", "/v1/keys")) +
                           b"".join(frame(DATA, 0, stream, b" " * 16384) for _ in range(6)))
        links.append(link)
    for link in links:
        try:
            while not link.parts and not link.answers and not link.resets:
                link.read()
            limited += any(a[0] == 429 for a in list(link.answers.values()) + [tuple(p) for p in link.parts.values()])
        except (Gone, OSError):
            limited += 1
    return None if limited == len(links) else f"{limited} of {len(links)} connections were limited"


# ---- evidence ------------------------------------------------------------------------------------


def ask_evidence(port, sources):
    """A connection from each of these addresses, all at once, each asking for the vault's evidence."""
    links = [Link(port, None, a, timeout=DEADLINE_S) for a in sources]
    asked = [(link, link.ask("POST", "/v1/session", {})) for link in links]
    out = [link.answer(stream) for link, stream in asked]
    for link in links:
        link.close()
    return [(status, doc.get("code")) for status, doc in out]


def strangers(port):
    """Everybody wants the vault's evidence, and the hardware takes 50 ms for a quote. Each is answered
    200, or 429 when its address had its share or the queue is full."""
    seen = set(ask_evidence(port, [address(8)] * 90))
    if seen != {(200, None), (429, "peer-budget")} and seen != {(200, None), (429, "peer-budget"), (429, "quote-queue-full")}:
        return f"one address: {seen}"
    for turn in range(60 if LONG else 8):
        seen |= set(ask_evidence(port, [address(1000 + 150 * turn + i) for i in range(150)]))
    wanted = {(200, None), (429, "quote-queue-full"), (429, "peer-budget")}
    return None if wanted == seen else f"answers: {seen}"


# ---- signatures ----------------------------------------------------------------------------------


def signed_by_nobody():
    """A request in good form, by the generator of P-256, whose signature is none."""
    at = lambda s: time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + s))
    canonical = lambda o: json.dumps(o, sort_keys=True, separators=(",", ":"))
    what = {"typ": "pleiad-request-1", "op": "export", "nonce": b64(os.urandom(16)), "iat": at(0), "exp": at(600),
            "targets": [b64(bytes([i]) * 32) for i in range(8)], "params_sha256": "0" * 64, "requester": "0" * 64,
            "display": "export"}
    spki = bytes.fromhex("3059301306072a8648ce3d020106082a8648ce3d030107034200046b17d1f2e12c4247f8bce6e563a440f277037d81"
                         "2deb33a0f4a13945d898c2964fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5")
    head = b64(canonical({"alg": "ES256", "typ": what["typ"]}).encode())
    proof = {"jws": {"protected": head, "signature": b64(b"\1" * 64)}, "spki": b64(spki)}
    return canonical({"proof": proof, "statement": what})


def signatures(port, who):
    """One address, many connections; in each request 16 signatures to verify, or a policy to sort. Each address
    has its share of that."""
    policy = b'{"policy":{"a":[' + b",".join([b'{"b":1,"a":2}'] * 4000) + b"]}}"
    signed = ('{"statements":[' + ",".join([signed_by_nobody()] * 16) + "]}").encode()
    for at, body, ask, refused in ((9, signed, ("POST", "/export"), (400, "signature")),
                                   (10, policy, ("PUT", "/policy"), (403, "denied"))):
        links, seen = [Link(port, who, address(at)) for _ in range(40)], set()
        for _ in range(8):
            asked = [(l, l.ask(ask[0], f"/v1/keys/{b64(os.urandom(16))}{ask[1]}", body)) for l in links for _ in range(4)]
            seen |= {(status, doc.get("code")) for status, doc in (l.answer(stream) for l, stream in asked)}
        if seen != {refused, (429, "peer-budget")}:
            return f"answers: {seen}"
    link = Link(port, who, address(11))
    for _ in range(400):
        if 429 in [link.answer(stream)[0] for stream in [link.ask("GET", "/v1/keys") for _ in range(90)]]:
            return None
    return "36,000 pages that show nothing are free"


# ---- slow ones -----------------------------------------------------------------------------------


def slow_senders(port, who):
    """A byte of a body every second: 408 after 20 seconds."""
    links = [Link(port, who, address(500 + i // 20)) for i in range(200)]
    for link in links:
        link.write(frame(HEADERS, END_HEADERS, 1, head("POST", "/v1/keys", 5000)))
    end = time.monotonic() + 30
    while time.monotonic() < end and not all(l.answers for l in links):
        for link in links:
            try:
                link.s.settimeout(0.001)
                if not link.answers:
                    link.write(frame(DATA, 0, 1, b" "))
                    link.read()
            except (TimeoutError, ssl.SSLWantReadError, Gone):
                pass
        time.sleep(0.5)
    late = [l for l in links if not l.answers or l.answers[1][0] != 408]
    return None if not late else f"{len(late)} of {len(links)} slow requests were not answered 408"


def slow_readers(port, who, n, long_ones):
    """100 answers asked for on each of n connections, so many of them long, and no window to send them: together
    more than there is room for. Others find room all the same; each of these ends after 20 seconds."""
    links = [Link(port, who, address(700 + i if long_ones > 9 else 700), hello=False) for i in range(n)]
    for link in links:
        try:
            link.write(PREFACE + frame(SETTINGS, 0, 0, struct.pack(">HIHI", 1, 0, 4, 0)) +
                       b"".join(frame(HEADERS, END_HEADERS | END_STREAM, 2 * k + 1,
                                      head("GET", "/v1/openapi.json" if k < long_ones else "/v1/status")) for k in range(100)))
        except Gone:
            pass
    open_ = set(links)
    def look():
        for link in list(open_):
            try:
                link.s.settimeout(0.001)
                while True:
                    link.read()
            except (TimeoutError, ssl.SSLWantReadError):
                if len(link.resets) == 100:  # the vault holds no answer for it, so it is only idle
                    open_.discard(link)
            except Gone:
                open_.discard(link)
        return not open_
    until(look, 60 if LONG else 3, step=0.2)
    kept = [(len(link.parts), len(link.resets)) for link in open_]
    return None if not kept or not LONG else f"{len(kept)} of {len(links)} readers that do not read were kept; (begun, reset): {kept[:5]}"


def bursts(port, pid):
    """Many short requests at once, all answered: for a moment they take what memory there is, and nobody else pays.
    The vault stands still until all are there."""
    links = [Link(port, None, address(920 + i // 20)) for i in range(240)]  # each address within its rate
    other = Link(port, None, address(901))  # waits for a quote meanwhile
    for _ in range(12 if FULL else 4):
        quote = other.ask("POST", "/v1/session", {})
        os.kill(pid, signal.SIGSTOP)
        try:
            for link in links:
                link.write(b"".join(frame(HEADERS, END_HEADERS | END_STREAM, link.next + 2 * i, head("GET", "/")) for i in range(100)))
                link.next += 200
        finally:
            os.kill(pid, signal.SIGCONT)
        for link in links:
            while len(link.answers) + len(link.resets) < 100:
                link.read()
            link.answers, link.resets = {}, {}
        try:
            other.answer(quote)
        except Gone as e:
            return f"who waited for a quote: {e}"
    return None


def looks(port, who):
    """Whoever only looks at keys of his pays for that, too, once it is much: their policies are long."""
    link, managers = Link(port, who, address(901)), {f"m{i}": {"kind": "key", "spki_sha256": f"{i:064x}"} for i in range(60)}
    rules = [{"id": f"r{i}", "allow": ["describe", "list"], "to": ["managers/*"], "when": {"role": {"of": ["managers"]}}} for i in range(60)]
    for _ in range(200):
        body = share(who)
        body["policy"]["principals"]["managers"] = managers
        body["policy"]["operations"] = rules + body["policy"]["operations"]
        status, made = link.call("POST", "/v1/keys", body)
        if status != 201:
            return f"create {status} {made}"
        link.call("POST", f"/v1/keys/{statement(made)['handle']}/activate", {})
    for _ in range(12000):
        answers = [link.answer(stream) for stream in [link.ask("GET", "/v1/keys") for _ in range(15)]]
        if "peer-budget" in [doc.get("code") for _, doc in answers]:
            return None
    return "180,000 looks at keys are free"


def repeats(port, who):
    """Whoever sends what was answered before is told again, and pays for it."""
    link, body = Link(port, who, address(906)), share(who)
    body["policy"]["principals"]["managers"] = {f"m{i}": {"kind": "key", "spki_sha256": f"{i:064x}"} for i in range(60)}
    for _ in range(6000):
        answers = [link.answer(stream) for stream in [link.ask("POST", "/v1/keys", body, [("idempotency-key", "same")]) for _ in range(15)]]
        if "peer-budget" in [doc.get("code") for _, doc in answers]:
            return None
    return "90,000 answers that are told again are free"


def refusals(port, who):
    """Whoever asks again and again for what his key's long policy refuses pays for being told why: once that is much he
    hears the verdict alone. Neither he nor his neighbours are kept from what they may do."""
    link, neighbour, never = Link(port, who, address(904)), Link(port, who, address(904)), {"time": {"until": "2022-01-01T00:00:00Z"}}
    body, plain = share(who), share(who)
    body["policy"]["operations"] = [{"id": f"r{i}", "deny": ["export"], "to": ["*"], "when": {"any": [never] * 3}} for i in range(60)] + \
        [{"id": "look", "allow": ["describe"], "to": ["owner/*"]}]
    handles = [statement(link.call("POST", "/v1/keys", b)[1])["handle"] for b in (body, plain)]
    for handle in handles:
        link.call("POST", f"/v1/keys/{handle}/activate", {})
    for _ in range(4000):
        answers = [link.answer(stream) for stream in [link.ask("POST", f"/v1/keys/{handles[0]}/export", {}) for _ in range(90)]]
        for who_may in link, neighbour:
            status, doc = who_may.call("POST", f"/v1/keys/{handles[1]}/export", {})
            if status != 200 and doc.get("code") != "net-rate":  # that is for all of an address, however cheap
                return f"who may export is told {status} {doc}"
        if [doc for _, doc in answers if "reason is withheld" in doc.get("detail", "")]:
            return None
    return "360,000 refusals are explained for free"


def crowded_site(port, who):
    """Many behind one address who do little, beside a few who take all memory: those give way."""
    site = [Link(port, who, address(905)) for _ in range(300)]
    for _ in range(6 if FULL else 3):
        takers = [Link(port, None, address(910 + i), hello=False) for i in range(100)]
        waiting = [(link, link.ask("POST", "/v1/session", {})) for link in site[:4]]
        for link in takers:
            try:
                link.write(PREFACE + frame(SETTINGS, 0, 0, struct.pack(">HIHI", 1, 0, 4, 0)) + b"".join(
                    frame(HEADERS, END_HEADERS | END_STREAM, 2 * k + 1, head("GET", "/v1/openapi.json")) for k in range(20)))
            except Gone:
                pass
        try:
            for link, stream in waiting:
                link.answer(stream)
        except Gone as e:
            return f"somebody of the site: {e}"
        for link in takers:
            link.close()
    return None


def hoarded(port, who):
    """Long answers that wait for a slow disk: one address leaves room for those of others, whatever it gets itself."""
    link, seen = Link(port, who, address(902)), set()
    handle = statement(link.call("POST", "/v1/keys", share(who, 65000))[1])["handle"]
    link.call("POST", f"/v1/keys/{handle}/activate", {})
    for _ in range(20 if FULL else 3):
        links = [Link(port, who, address(902)) for _ in range(8)]
        asked = [(l, l.ask("POST", f"/v1/keys/{handle}/export", {})) for l in links for _ in range(95)]
        for l, stream in asked:
            try:
                seen.add(l.answer(stream)[0])
            except Gone:  # who holds most of the memory gives way
                seen.add("closed")
        for l in links:
            l.close()
    return None if 429 in seen and seen <= {200, 429, 503, "closed"} else f"answers: {seen}"


def main():
    tap = Tap()
    files_limit(20000)
    with World(quote_ms=50) as world:
        me, other, looker = world.caller(), world.caller(), world.caller()
        big = world.caller(9000), world.caller(65536)
        numbers = itertools.count()
        fresh = lambda *options: world.vault(f"vault-{next(numbers)}", "--workers", str(WORKERS), *options)
        run = lambda name, work, grows=ROOM: attack(tap, fresh(), me, name, work, grows)
        # On a busy machine, an attacker is too slow to exceed the default rate of work.
        run_costly = lambda name, work: attack(tap, fresh("--work-rate", "64"), me, name, work)
        idlers = PLACES - 500 if LONG else 600
        run("nothing but one's own requests", lambda port: time.sleep(1))
        run_costly("one who looks at his keys all the time", lambda port: looks(port, looker))
        run(f"{idlers} idle connections", lambda port: idle(port, other, idlers), ROOM + idlers * IDLE)
        run("half-open handshakes", half_open, ROOM + 1000 * IDLE)
        run("hellos that boast", boasting)
        run("handshakes that are hung up", hung_up)
        run("2,600 connections from one address", one_address, ROOM + 2500 * IDLE)
        run("floods of frames", lambda port: floods(port, other))
        run("malformed and oversized", lambda port: answered(port, other, big))
        run("bodies that do not end", lambda port: bodies(port, other), ROOM + WORKERS * POOL)
        run("strangers who ask for evidence", strangers)
        run("strangers who sign for nothing", lambda port: signatures(port, other))
        run("readers who do not read", lambda port: slow_readers(port, other, 200, 100), ROOM + WORKERS * POOL + 200 * IDLE)
        run("short answers that a stranger does not read", lambda port: slow_readers(port, None, 600, 4), ROOM + WORKERS * POOL + 600 * IDLE)
        run_costly("one who asks for what he is refused", lambda port: refusals(port, other))
        run_costly("one who asks again for what he was told", lambda port: repeats(port, other))
        run("a crowded site beside hoarders", lambda port: crowded_site(port, other), ROOM + WORKERS * POOL)
        vault = fresh()
        attack(tap, vault, me, "bursts of short requests", lambda port: bursts(port, vault.p.pid), ROOM + WORKERS * POOL + 250 * IDLE)
        if LONG:
            run("a full house", lambda port: full_house(port, other), ROOM + PLACES * IDLE)
            run("slow senders", lambda port: slow_senders(port, other))
        few = world.vault("few", how={"preexec_fn": lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (FILES // 2, FILES))})
        attack(tap, few, me, f"more connections than the {FILES} files of a vault", lambda port: more_than_files(port, other, few.p.pid))
        world.vaultd = os.environ["FAULTY"]
        slow = world.vault("slow", "--workers", str(WORKERS), PL_SLOW="400")  # slower than the slowest processor fills the room
        attack(tap, slow, me, "long answers that wait for a slow disk", lambda port: hoarded(port, other), ROOM + 2 * WORKERS * POOL)
    return tap.end()


sys.exit(main())
