#!/usr/bin/python3
"""Files and arguments as people bring them give the same result, and an error names the right place."""
import base64
import copy
import json
import os
import shutil
import subprocess

from harness.e2e_callers import SOURCE, env, home, main
from commands import example, must, owner_policy, run, save
from harness.e2e_scene import ok, path

VECTOR = os.path.join(os.environ.get("PL_SHARED") or SOURCE + "/../shared", "vectors/sgx/teepot-v3-azure-00606a-swhard")
KEY = ["--anchor", "anchor.json", "--descriptor", "key"]


def load(name):
    with open(path(name), "rb") as f:
        return f.read()


def notepad(text):
    return text.replace("\n", "\r\n").encode("utf-16")


def reformatted(name):
    return save(name, notepad(json.dumps(json.loads(load(name)), indent=4, sort_keys=True).replace("/", "\\/")))


def refused(name, done, *words):
    ok(name, done.returncode != 0 and all(word in done.stderr for word in words), done.returncode, done.stderr)


def same(name, done, expected):
    ok(name, done.returncode == 0 and done.stdout == expected, done.stderr, done.stdout[:200])


def openssl(*args):
    return subprocess.run(["openssl", *args], cwd=path(""), check=True, capture_output=True).stdout


def billing(when=None):
    policy = example("disk.json")
    policy["profiles"]["billing-v1"]["measurements"]["mrenclave"] = ["ab" * 32]
    if when:
        policy["operations"][0]["when"] = when
    return policy


def policies():
    def check(policy):
        return run("policy", "check", save("p.json", policy))

    strict = billing({"all": [{"time": {"until": "2030-01-01T00:00:00Z"}},
                              {"not": {"time": {"hours": "06:00-22:00"}}}]})
    strict["profiles"]["billing-v1"]["collateral_max_age"] = "90m"
    loose = billing({"time": {"until": "2030-01-01T01:00:00+01:00", "hours": "22:00-6:00"}})
    loose["profiles"]["billing-v1"].update(collateral_max_age="1h30m", measurements={"mrenclave": ["0x" + "AB" * 32]})
    del loose["salt"], loose["principals"]["owner"]["me"]["spki_sha256"]
    same("a policy in loose spelling has the strict one's digest", check(notepad(json.dumps(loose, indent=2))),
         check(strict).stdout)
    hour = copy.deepcopy(strict)
    digests = set()
    for age in "60m", "1h":
        hour["profiles"]["billing-v1"]["collateral_max_age"] = age
        digests.add(check(hour).stdout)
    ok("a valid spelling is kept", len(digests) == 2)
    refused("a time without a zone", check(billing({"time": {"from": "2030-01-01 08:00"}})), "p.json:1:", "time zone")
    refused("a night on certain days", check(billing({"time": {"days": "fri", "hours": "22:00-06:00"}})), "ambiguous")


def private_keys():
    def owner(key):
        save("id/owner.pem", key)
        return run("identity", "show", "--dir", "id")

    must("identity", "new", "--dir", "id")
    save("ec.pem", openssl("ecparam", "-genkey", "-name", "prime256v1"))
    pkcs8, der = openssl("pkey", "-in", "ec.pem"), openssl("ec", "-in", "ec.pem", "-outform", "DER")
    expected = owner(pkcs8).stdout
    jwk = {"kty": "EC", "crv": "P-256", "d": base64.urlsafe_b64encode(der[7:39]).decode().rstrip("=")}
    for name, key in {"openssl ecparam": load("ec.pem"), "DER": der, "base64": base64.b64encode(pkcs8), "JWK": jwk,
                      "UTF-16": notepad(pkcs8.decode()), "one line": pkcs8.replace(b"\n", b"\\n")}.items():
        same("a private key: " + name, owner(key), expected)
    encrypted = openssl("pkey", "-in", "ec.pem", "-aes256", "-passout", "pass:sesame")
    env["PLEIAD_PASSPHRASE_FILE"] = save("passphrase", "sesame\r\n")
    same("an encrypted key", owner(encrypted), expected)
    same("PKCS#12", owner(openssl("pkcs12", "-export", "-nocerts", "-inkey", "ec.pem", "-passout", "pass:sesame")),
         expected)
    save("passphrase", "barley")
    refused("a wrong passphrase", owner(encrypted), "owner.pem: ", "IMPORT_PASSPHRASE")
    del env["PLEIAD_PASSPHRASE_FILE"]
    refused("a public key", owner(openssl("pkey", "-in", "ec.pem", "-pubout")), "owner.pem: ", "it is a public key")
    refused("a bare scalar", owner(der[7:39].hex()), "P-256 or Ed25519")
    refused("an RSA key",
            run("identity", "show", "--certificate", "--identity", save("rsa.pem", openssl("genrsa", "1024"))),
            "pleiad: rsa.pem: ", "it is RSA")


def collateral():
    def verify(evidence="c/quote.bin", folder="c", at="2023-05-15T15:41:43Z"):
        return run("attest", "verify", "--evidence", evidence, "--collateral", folder, "--at", at)

    if not os.path.isdir(VECTOR):
        ok("the forms of collateral # SKIP no ../shared/vectors", True)
        return
    shutil.copytree(VECTOR, path("c"), copy_function=shutil.copyfile)
    os.chmod(path("c"), 0o700)
    expected = verify().stdout
    same("a time with an offset", verify(at="2023-05-15T17:41:43+02:00"), expected)
    quote, renamed = load("c/quote.bin"), expected.replace(b"c/quote.bin", b"q")
    same("a quote in hex", verify(save("q", notepad("0x" + quote.hex() + "\n"))), renamed)
    same("a quote in an SDK's response", verify(save("q", {"quote": base64.b64encode(quote).decode()})), renamed)
    bundle = {n: load(f"c/{n}_issuer_chain.pem").decode() for n in ("tcb_info", "qe_identity")}
    bundle = {n + "_issuer_chain": chain for n, chain in bundle.items()}
    bundle.update(root_ca_crl=load("c/root_ca_crl.der").hex(), pck_crl=list(load("c/pck_crl.der")))
    for name, member in ("tcb_info", "tcbInfo"), ("qe_identity", "enclaveIdentity"):
        whole = json.loads(load(f"c/{name}.json"))
        bundle.update({name: json.dumps(whole[member], separators=(",", ":")), name + "_signature": whole["signature"]})
    same("collateral as one file", verify(folder=save("all.json", bundle)), expected)
    del bundle["pck_crl"]
    refused("which lacks a member", verify(folder=save("all.json", bundle)), "all.json, member pck_crl: ")
    info = json.loads(load("c/tcb_info.json"))
    save("c/tcb_info.json", notepad(json.dumps(info, indent=2)))
    save("c/root_ca_crl.der", load("c/root_ca_crl.der").hex() + "\0")
    save("c/pck_crl.der", openssl("crl", "-inform", "DER", "-in", "c/pck_crl.der"))
    same("indented TCB info and CRLs as text", verify(), expected)
    for name, damaged, words in (("tcb_info.json", json.dumps(info, sort_keys=True), ": .*exact bytes"),
                                 ("qe_identity.json", "{\n<html>", ":2:1: "), ("root_ca_crl.der", b"\x30\x82", ": "),
                                 ("qe_identity_issuer_chain.pem", "Not found.", ": ")):
        whole = load("c/" + name)
        save("c/" + name, damaged)
        first, *more = words.split(".*")
        refused("a damaged " + name, verify(), "c/" + name + first, *more)
        save("c/" + name, whole)


def blame():
    def split(option, file):
        return run("key", "split", "-k", "2", "-n", "2", "--name", "k", option, file, *KEY, stdin=b"secret")

    def grant():
        return run("grant", "issue", "--policy", "p.json", "--set", "profiles.billing-v1=@b.profile")

    text = json.dumps(billing(), indent=1)
    profile = billing()["profiles"]["billing-v1"]
    save("b.profile", profile)
    save("p.json", text.replace('"pleiad_policy": 1,', '"pleiad_policy": 1'))
    refused("a missing comma in grant issue", grant(), "pleiad: p.json:3:2: ", "comma")
    refused("and in key split", split("--policy", "p.json"), "pleiad: p.json:3:2: ")
    save("p.json", text.replace('"pleiad_policy": 1', '"pleiad_policy": 2'))
    refused("a wrong value", split("--policy", "p.json"), "pleiad: p.json:2:19: ")
    refused("a policy that nobody can use", split("--policy", save("p.json", owner_policy("sign"))),
            "pleiad: p.json:1:")
    refused("a missing policy", split("--policy", "none.json"), "pleiad: none.json: ")
    refused("a policy in place of a grant", split("--grant", "p.json"), "pleiad: p.json")
    save("p.json", text)
    save("b.profile", json.dumps({"tcbs": [], **profile}, indent=1))
    refused("a mistake in the profile of --set", grant(), "pleiad: b.profile:2:10: ")
    refused("a fraction in a change of configuration",
            run("constellation", "set", "--with", save("c.json", '{\n"x": 1.5}')),
            "pleiad: c.json:2:6: ")


def documents():
    listed = must("vault", "list")
    save(home + "/vaults", notepad(load(home + "/vaults").decode().replace("\n", " \n\t\n")))
    same("a list of vaults from Notepad", run("vault", "list"), listed)
    whole = load(home + "/vaults")
    save(home + "/vaults", "# vaults\nlocalhost\n")
    refused("a bad line in it", run("vault", "list"), "/vaults:2:1: ")
    save(home + "/vaults", whole)
    registry = ["vault", "list", "--json", "--registry", load(home + "/registry").decode().strip(), "--measurement"]
    measurement = json.loads(load(home + "/vaults.profile"))["measurements"]["mrenclave"][0]
    ok("a measurement with 0x matches", measurement.encode() in must(*registry, "0x" + measurement.upper()))
    refused("a measurement that is not hex", run("vault", "list", "--measurement", "latest"), "--measurement: ")
    must("key", "split", "-k", "2", "-n", "2", "--name", "k", *KEY, stdin=b"secret")
    reformatted("key")
    reformatted("anchor.json")
    same("a reformatted descriptor and anchor",
         run("key", "recover", "--as", "owner", "--name", "k", "--deadline", "30s", *KEY), b"secret")
    must("grant", "issue", "--policy", save("p.json", billing()), "--profile", "billing-v1", "--days", "1w",
         "--out", "g")
    shown = must("grant", "show", "g")
    same("a reformatted grant", run("grant", "show", reformatted("g")), shown)
    edited = json.loads(load("g"))
    edited["candidates"][0]["grant"]["statement"]["count"] = "16"
    refused("an edited grant", run("grant", "show", save("g", edited)), "pleiad: g: ", "a signature covers")
    refused("a confirmation from a pipe", run("key", "destroy", "--as", "owner", *KEY, stdin=b"yes\n"),
            "terminal", "--yes")
    anchor = json.loads(load("anchor.json"))
    anchor["vault_profiles"][0]["min_svn"] = "1"
    save("anchor.json", anchor)
    refused("a mistake in an anchor", run("key", "status", *KEY), "pleiad: anchor.json:1:", "/vault_profiles/0/min_svn")


def test():
    policies()
    private_keys()
    collateral()
    must("dev", "up", "--sole-owner", "--replicas", "1", "--threshold", "1", "-n", "2")
    must("identity", "anchor", "--out", "anchor.json")
    blame()
    documents()


main(test)
