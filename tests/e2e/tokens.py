#!/usr/bin/python3
"""People whom an issuer of OpenID Connect vouches for, at running vaults: one approves by signing in, one asks with
tokens bound to his certificate, one looks with a bare token. Forged, old, early and foreign tokens, and good ones
somewhere else, get nothing. The issuer is this test; flow.py of tests/oidc does the same with a real one."""
import base64, hashlib, hmac, json, os, subprocess, time

from callers import PLEIAD, SOURCE, Client, compact, env, main, nothing, ok, path, pleiad, urls, work

ISS, FOREIGN = "https://id.example", "https://other.example"


def b64u(raw):
    return base64.urlsafe_b64encode(raw).rstrip(b"=").decode()


class Issuer:
    """An Ed25519 key, and tokens with any header and claims."""

    def __init__(self, iss, name):
        self.iss, self.pem = iss, path(name + ".pem")
        subprocess.run(["openssl", "genpkey", "-algorithm", "ed25519", "-out", self.pem], check=True)
        self.spki = subprocess.run(["openssl", "pkey", "-in", self.pem, "-pubout", "-outform", "DER"], check=True, capture_output=True).stdout

    def jwk(self):
        return {"kty": "OKP", "crv": "Ed25519", "x": b64u(self.spki[-32:]), "kid": "one"}

    def row(self):
        return {"issuer": self.iss, "audience": "pleiad", "keys": [self.jwk()]}

    def token(self, header=None, sign=None, **claims):
        now = int(time.time())
        claims = {"iss": self.iss, "aud": "pleiad", "iat": now, "exp": now + 3600, **claims}
        head = {"alg": "EdDSA", "kid": "one", **(header or {})}
        text = b64u(compact(head).encode()) + "." + b64u(compact(claims).encode())
        return text + "." + b64u((sign or self.sign)(text.encode()))

    def sign(self, text):
        open(path("to-sign"), "wb").write(text)
        return subprocess.run(["openssl", "pkeyutl", "-sign", "-rawin", "-inkey", self.pem, "-in", path("to-sign")], check=True, capture_output=True).stdout


def run(*args, **more):
    return subprocess.run([PLEIAD, *args], env=env, cwd=work, capture_output=True, **more)


def save(name, text):
    open(path(name), "w").write(text)
    return name


def set_up(issuer, foreign):
    pleiad("dev", "up", "--sole-owner", "--replicas", "1", "--threshold", "1", "--vaults", "4",
           "--issuers", save("issuers.json", json.dumps([issuer.row(), foreign.row()])))
    pleiad("identity", "anchor", "--out", "anchor.json")
    asker, mallory = Client("asker"), Client("mallory")
    policy = json.load(open(os.path.join(SOURCE, "tests", "e2e", "disk.json")))
    person = lambda sub, **more: {"kind": "oidc", "issuer": ISS, "sub": sub, **more}
    policy["principals"]["managers"] = {"alice": person("alice")}
    policy["principals"]["auditors"] = {"carol": person("carol", bare_bearer=True)}
    policy["principals"]["clients"] = {"asker": {"kind": "key", "spki_sha256": asker.spki}, "bob": person("bob")}
    one = {"approvals": {"of": ["managers/*"], "at_least": 1, "fresh_for": "1h"}}
    policy["operations"] += [{"id": "with-alice", "allow": ["export"], "to": ["clients/asker"], "when": one},
                             {"id": "hand", "allow": ["export"], "to": ["clients/bob"]},
                             {"id": "read", "allow": ["describe", "read_policy"], "to": ["clients/*", "auditors/*"]}]
    save("policy.json", json.dumps(policy))
    for name in ("key", "other"):
        pleiad("key", "split", "-n", "4", "--anchor", "anchor.json", "--policy", "policy.json", "--name", name, "--descriptor", name, input=b"s3cret")
    return asker, mallory


def recover(*who):
    return run("key", "recover", "--anchor", "anchor.json", "--descriptor", "key", "--linger", "3000", *who)


def all_say(done, code):
    """Whether all four vaults gave this reason."""
    return any("all 4 vaults: " in line and f"[{code}]" in line for line in done.stderr.decode().splitlines())


# ---- signing in as an approval --------------------------------------------------------------------


def ask(asker, name):
    pleiad("approval", "request", "--identity", asker.key, "--anchor", "anchor.json", "--descriptor", "key", "--minutes", "50", "--out", name)
    shown = pleiad("approval", "show", "--details", name)
    return json.load(open(path(name)))["statement"], shown


def forged(issuer, foreign, nonce):
    """(why it must be refused, code, token): each for the right statement, but for the one thing."""
    now = int(time.time())
    good = {"sub": "alice", "nonce": nonce}
    secret = lambda key: lambda text: hmac.new(key, text, hashlib.sha256).digest()
    pem = subprocess.run(["openssl", "pkey", "-in", issuer.pem, "-pubout"], check=True, capture_output=True).stdout
    yield "signed by another", "jwt-signature", issuer.token(sign=foreign.sign, **good)
    yield "by an issuer that nobody pinned", "jwt-issuer", issuer.token(**good, iss="https://id.example.evil")
    yield "by another issuer's alice", "denied", foreign.token(**good)
    yield "of somebody else", "denied", issuer.token(**{**good, "sub": "carol"})
    yield "expired", "jwt-expired", issuer.token(**good, iat=now - 7200, exp=now - 3600)
    yield "of the future", "jwt-early", issuer.token(**good, iat=now + 3600, exp=now + 7200)
    yield "not good yet", "jwt-early", issuer.token(**good, nbf=now + 3600)
    yield "for another audience", "jwt-audience", issuer.token(**good, aud="somebody")
    yield "for another statement", "jwt-nonce", issuer.token(sub="alice", nonce=b64u(hashlib.sha256(b"x").digest()))
    yield "alg none", "jwt-alg", issuer.token(header={"alg": "none"}, sign=lambda text: b"", **good)
    yield "alg none, signed", "jwt-alg", issuer.token(header={"alg": "none"}, **good)
    for what, key in ("raw", issuer.spki[-32:]), ("SPKI", issuer.spki), ("PEM", pem):
        yield f"HS256 with the public key, {what}", "jwt-alg", issuer.token(header={"alg": "HS256"}, sign=secret(key), **good)
    yield "with a key of its own", "jwt-own-key", issuer.token(header={"jwk": foreign.jwk()}, sign=foreign.sign, **good)
    yield "under a key that is not pinned", "jwt-key", issuer.token(header={"kid": "two"}, **good)
    yield "with what must be understood", "jwt-crit", issuer.token(header={"crit": ["exp"]}, **good)


def refused(asker, statement, tokens):
    """Each of them, at each running vault."""
    at = urls("key")
    body = [compact({"statements": [{"proof": {"oidc": {"token": t}}, "statement": statement}]}) for _, _, t in tokens]
    got = [asker.calls([("POST", u + "/export", b) for b in body]) for u in at]
    for i, (what, code, _) in enumerate(tokens):
        said = [json.loads(g[i][1]).get("code") for g in got]
        ok(f"{what}: refused by four vaults", said == [code] * 4 and not nothing([g[i] for g in got]), said)


def approvals(issuer, foreign, asker):
    statement, shown = ask(asker, "ask.json")
    nonce = b64u(hashlib.sha256(json.dumps(statement, separators=(",", ":"), sort_keys=True, ensure_ascii=False).encode()).digest())
    ok("the nonce is the statement's digest", f"\nnonce      {nonce}\n" in shown.stdout.decode(), shown.stdout)
    ok("whoever asks for it reads what it is for", b"export this key by rule" in shown.stdout and b"managers/alice" in shown.stdout, shown.stdout)
    refused(asker, statement, list(forged(issuer, foreign, nonce)))

    save("late.jwt", issuer.token(sub="alice", nonce=b64u(bytes(32))))
    late = run("approval", "sign", "ask.json", "--token", "late.jwt", "--yes")
    ok("a token for something else is no approval", late.returncode == 1 and b"JWT_NONCE" in late.stderr and not late.stdout, late.stderr)
    save("alice.jwt", issuer.token(sub="alice", nonce=nonce) + "\n")
    pleiad("approval", "sign", "ask.json", "--token", "alice.jwt", "--yes", "--out", "alice.json")
    again = run("approval", "sign", "alice.json", "--token", "alice.jwt", "--yes")
    ok("one twice stands there once: anybody may have written the first",
       again.returncode == 0 and len(json.loads(again.stdout)["approvals"]) == 1, again.stderr)
    seen = json.loads(pleiad("approval", "show", "--json", "alice.json").stdout)
    by = seen["approvals"][0]
    ok("the file says whose token it is, and claims no more", (seen["state"], by["form"], by["iss"], by["sub"]) == ("claimed", "oidc", ISS, "alice"), seen)

    got = recover("--identity", asker.key, "--approval", "ask.json")
    ok("without her nobody exports", got.returncode == 1 and not got.stdout, got.stderr)
    got = recover("--identity", asker.key, "--approval", "alice.json")
    ok("alice signed in: the secret", got.returncode == 0 and got.stdout == b"s3cret", got.stderr)
    got = recover("--identity", asker.key, "--approval", "alice.json")
    ok("once, as each of four vaults says", got.returncode == 1 and not got.stdout and all_say(got, "STATEMENT_SPENT"), got.stderr)


# ---- tokens as callers ----------------------------------------------------------------------------


def certified(client):
    """A key with a certificate behind it, and what tokens say of that."""
    key = client.key
    pem = pleiad("identity", "show", "--certificate", "--identity", key).stdout
    open(key, "ab").write(pem)
    der = subprocess.run(["openssl", "x509", "-outform", "DER"], input=pem, check=True, capture_output=True).stdout
    return key, {"x5t#S256": b64u(hashlib.sha256(der).digest())}


def held(issuer, asker):
    bob, holder = certified(Client("bob"))
    eve, _ = certified(Client("eve"))
    vaults = [v["vault_id"] for v in json.load(open(path("key")))["descriptor"]["vaults"]]
    tokens = [issuer.token(sub="bob", aud=v, cnf=holder) for v in vaults]
    save("bob.jwt", "\n".join(tokens) + "\n")
    got = recover("--identity", bob, "--token", "bob.jwt")
    ok("bob's tokens, one for each vault: the secret", got.returncode == 0 and got.stdout == b"s3cret", got.stderr)
    got = recover("--identity", eve, "--token", "bob.jwt")
    ok("over another certificate they are good for nothing", got.returncode == 1 and not got.stdout and all_say(got, "DENIED"), got.stderr)
    key, holder = certified(asker)
    save("one.jwt", issuer.token(sub="bob", aud=vaults[0], cnf=holder))
    got = run("key", "status", "--identity", key, "--token", "one.jwt", "--anchor", "anchor.json", "--descriptor", "key")
    ok("the token for one vault is shown to no other, which would refuse it", got.returncode == 0 and got.stdout.count(b"active") == 4, got.stderr)
    save("bare.jwt", issuer.token(sub="bob"))
    got = recover("--identity", bob, "--token", "bare.jwt")
    ok("a bare token exports nothing", got.returncode == 1 and not got.stdout, got.stderr)
    return tokens


def replayed(mallory, tokens):
    """A vault that received one asks the others, or itself."""
    at = urls("key")
    got = mallory.calls([("POST", u + "/export", "{}", t) for u in at for t in tokens])
    ok("whoever received them gets nothing by them anywhere", len(got) == 16 and not nothing(got), nothing(got))


def looking(issuer):
    save("carol.jwt", issuer.token(sub="carol"))
    who = ("--as", "app", "--token", "carol.jwt", "--anchor", "anchor.json", "--descriptor", "key")
    got = run("key", "status", *who)
    ok("carol's bare token lets her look", got.returncode == 0 and got.stdout.count(b"active") == 4, got.stderr)
    got = run("policy", "render", "--json", *who)
    ok("and read the policy", got.returncode == 0 and got.stdout.count(b'"sub":"carol"') == 4, got.stderr)
    got = recover("--token", "carol.jwt")
    ok("no more", got.returncode == 1 and not got.stdout, got.stderr)
    save("dave.jwt", issuer.token(sub="dave"))
    got = run("key", "status", "--token", "dave.jwt", "--anchor", "anchor.json", "--descriptor", "key")
    ok("dave's does not", got.returncode == 1, got.stdout)


def test():
    issuer, foreign = Issuer(ISS, "id"), Issuer(FOREIGN, "foreign")
    asker, mallory = set_up(issuer, foreign)
    approvals(issuer, foreign, asker)
    tokens = held(issuer, asker)
    replayed(mallory, tokens)
    looking(issuer)


main(test)
