#!/usr/bin/python3
"""Key sets and tokens in the shapes that Keycloak, Entra, Google and GitHub use, made here with a key of our own."""
import base64
import json
import os
import time
import uuid

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from harness.e2e_callers import main
from commands import must, owner_policy, run, save
from harness.e2e_scene import ok, path

TENANT, CONSUMERS = str(uuid.UUID(int=1)), str(uuid.UUID(int=2))
KEYCLOAK, ENTRA = "https://id.example/realms/main", f"https://login.microsoftonline.com/{TENANT}/v2.0"
GOOGLE, GITHUB = "https://accounts.google.com", "https://token.actions.githubusercontent.com"
GROUPS = [str(uuid.UUID(int=1000 + i)) for i in range(200)]
KEY = ["--anchor", "anchor.json", "--descriptor", "key"]
private = rsa.generate_private_key(65537, 2048)


def b64u(raw):
    return base64.urlsafe_b64encode(raw).rstrip(b"=").decode()


def jwk(kid, length=256, **more):
    n = private.public_key().public_numbers().n
    return {"kty": "RSA", "use": "sig", "kid": kid, "n": b64u(n.to_bytes(length, "big")), "e": "AQAB", **more}


def issuers(github_kid="s1"):
    sets = {
        KEYCLOAK: [jwk("e1", use="enc", alg="RSA-OAEP"), jwk("p1", alg="PS256"),
                   jwk("s1", alg="RS256", x5c=["MIIC/w=="]),
                   {"kty": "EC", "crv": "P-384", "kid": "c1", "x": "A" * 64, "y": "A" * 64}],
        ENTRA: [jwk("s1", issuer="https://login.microsoftonline.com/{tenantid}/v2.0", cloud_instance_name="example"),
                jwk("msa", issuer=f"https://login.microsoftonline.com/{CONSUMERS}/v2.0")],
        GOOGLE: [jwk("s1", length=257, alg="RS256")],
        GITHUB: [jwk(github_kid, alg="RS256", x5t="AAAA")],
    }
    return [{"keys": {"keys": keys}, "issuer": issuer, "audience": "pleiad", "roles_claim": "groups"}
            for issuer, keys in sets.items()]


def ask(iss, kid="s1", typ="JWT", **claims):
    now = int(time.time())
    claims = {"iss": iss, "aud": "pleiad", "sub": "u1", "iat": now, "exp": now + 300, "groups": [GROUPS[-1]], **claims}
    text = ".".join(b64u(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": kid, "typ": typ}, claims))
    token = text + "." + b64u(private.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))
    done = run("key", "status", *KEY, "--token", save("token", token))
    return done.returncode, done.stderr + done.stdout.decode()


def accepted(name, got):
    ok(name, got[0] == 0 and "active" in got[1] and "frozen" not in got[1], got)


def refused(name, got, code):
    ok(name, got[0] != 0 and code in got[1], got)


def tokens():
    now = int(time.time())
    accepted("GitHub: five minutes", ask(GITHUB, nbf=now - 600))
    accepted("with a minute left", ask(GITHUB, iat=now - 240, exp=now + 60))
    refused("not after its end", ask(GITHUB, iat=now - 301, exp=now - 1), "DENIED")
    accepted("Keycloak: null and object claims, fractions of seconds",
             ask(KEYCLOAK, typ="application/at+JWT", roles=None, realm_access={"roles": {}}, exp=now + 300.5))
    refused("an encryption key verifies nothing", ask(KEYCLOAK, kid="e1"), "DENIED")
    refused("nor does a key for another algorithm", ask(KEYCLOAK, kid="p1"), "DENIED")
    accepted("Entra: 200 groups and a backdated iat",
             ask(ENTRA, groups=GROUPS, iat=now - 300, auth_time=now, aio="x" * 1000))
    refused("199 groups without the right one", ask(ENTRA, groups=GROUPS[:-1]), "DENIED")
    refused("more roles than the limit", ask(ENTRA, groups=[str(i) for i in range(257)]), "JWT_LIMIT")
    refused("a key that the set reserves for another issuer", ask(ENTRA, kid="msa"), "DENIED")
    accepted("Google: iss without a scheme, modulus with a leading zero", ask("accounts.google.com"))
    done = run("key", "status", *KEY, "--token", save("empty.jwt", "\n"))
    ok("an empty token file is named", done.stderr.startswith("pleiad: empty.jwt: ") and "is empty" in done.stderr,
       done.stderr)


def reconfigure(changes):
    """Returns what the operator is told."""
    done = run("constellation", "set", "--with", save("changes.json", changes), "--yes", "--wait", "0")
    assert "CONSTELLATION_PENDING" in done.stderr, done.stderr  # No service manager restarts these vaults.
    must("dev", "down")
    must("dev", "up")
    must("constellation", "resume")
    os.remove(path("anchor.json"))
    must("identity", "anchor", "--out", "anchor.json")
    return done.stderr


def rotation():
    refused("a new key is unknown at first", ask(GITHUB, kid="s2"), "DENIED")
    told = reconfigure({"issuers": issuers("s2")})
    ok("a rotation announces no freeze", "frozen" not in told, told)
    accepted("the new key counts and nothing is frozen", ask(GITHUB, kid="s2"))
    refused("the dropped key does not", ask(GITHUB), "DENIED")
    changed = issuers("s2")
    changed[0]["audience"] = "other"
    told = reconfigure({"issuers": changed})
    done = run("key", "recover", "--as", "owner", *KEY)
    ok("another audience freezes the key",
       "will be frozen" in told and done.returncode and "frozen" in done.stderr.lower(), told, done.stderr)


def test():
    must("dev", "up", "--sole-owner", "-n", "2", "--issuers", save("issuers.json", issuers()))
    must("identity", "anchor", "--out", "anchor.json")
    policy = owner_policy()
    policy["principals"]["auditors"] = {
        f"staff-{i}": {"kind": "oidc", "issuer": issuer, "roles": [GROUPS[-1]], "bare_bearer": True}
        for i, issuer in enumerate((KEYCLOAK, ENTRA, GOOGLE, GITHUB))}
    policy["operations"].append({"id": "see", "allow": ["describe"], "to": ["auditors/*"]})
    must("key", "split", "-k", "2", "-n", "2", "--name", "k", "--policy", save("policy.json", policy), *KEY, stdin=b"x")
    tokens()
    rotation()


main(test)
