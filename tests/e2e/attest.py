#!/usr/bin/env python3
"""`pleiad attest verify` on every Intel vector, and its options on each TEE: JSON and exit code against expected.json. TAP."""
import base64
import json
import os
import shutil
import subprocess
import sys
import tempfile
import urllib.parse
from datetime import datetime, timedelta

pleiad = os.environ["PLEIAD"]
shared = os.environ.get("PL_SHARED") or sys.argv[1]
vectors = os.path.join(shared, "vectors")
synthetic = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "kat", "vectors", "dcap-synthetic")
checks = failures = 0


def check(ok, name, why=""):
    global checks, failures
    assert isinstance(name, str) and name, "the condition comes first"
    checks += 1
    failures += not ok
    print(f"{'ok' if ok else 'not ok'} {checks} - {name}{'' if ok else ': ' + why}")


def run(*args):
    r = subprocess.run([pleiad, "attest", "verify", *args, "--json"], capture_output=True, text=True)
    try:
        return r.returncode, json.loads(r.stdout)
    except ValueError:
        return r.returncode, {"result": "no JSON", "stderr": r.stderr}


def floor(want):
    service_td = want.get("mrservicetd", "").strip("0")
    return want["tcb_status"] in ("UpToDate", "SWHardeningNeeded") and not want["debug"] and not service_td


def same(got, want):
    c = got.get("claims", {})
    pairs = [("tcb_status", got.get("tcb_status")), ("advisory_ids", got.get("advisory_ids")),
             ("tcb_date", got.get("tcb_date")), ("debug", c.get("debug")), ("fmspc", c.get("fmspc")),
             ("mrenclave", c.get("mrenclave")), ("mrsigner", c.get("mrsigner")),
             ("isvprodid", c.get("isv_prod_id")), ("isvsvn", c.get("isv_svn")),
             ("attributes", c.get("attributes")), ("report_data", c.get("report_data")),
             ("mrtd", c.get("mrtd")), ("rtmr", [c.get(f"rtmr{i}") for i in range(4)]),
             ("tdattr", c.get("td_attributes")), ("xfam", c.get("xfam")), ("mrseam", c.get("mr_seam")),
             ("mrconfigid", c.get("mr_config_id")), ("mrowner", c.get("mr_owner")),
             ("mrownerconfig", c.get("mr_owner_config")), ("mrservicetd", c.get("mr_service_td")),
             ("tee_tcb_svn", c.get("tee_tcb_svn")), ("tee_tcb_svn2", c.get("tee_tcb_svn2"))]
    return [k for k, v in pairs if k in want and want[k] != v]


def quote(folder, roots, tee):
    want = json.load(open(f"{folder}/expected.json"))
    args = ["--evidence", f"{folder}/quote.bin", "--collateral", folder,
            "--at", want.get("verification_time", "2026-01-01T00:00:00Z")]
    code, got = run(*args, *(["--roots", roots] if roots else []))
    ok = want["result"] == "ok"
    wrong = [] if got["result"] == want["result"] else ["result"]
    if ok and not wrong:
        wrong = same(got, want)
        if code != (0 if floor(want) else 1) or got["accepted"] != floor(want):
            wrong.append("exit code")
        if got["claims"]["tee"] != tee:
            wrong.append("tee")
    elif code != 1:
        wrong.append("exit code")
    check(not wrong, os.path.basename(folder), f"{wrong} {got.get('code', '')}")
    if roots:
        code, got = run(*args)
        check(code == 1 and got["result"] == "error", os.path.basename(folder) + " without its root")


def profile(folder, work):
    """The profile decides instead of the default policy, both ways."""
    want = json.load(open(f"{folder}/expected.json"))
    base = {"tee": "sgx", "measurements": {"mrenclave": [want["mrenclave"]]}, "platforms": "any",
            "tcb": [want["tcb_status"]]}
    other = dict(base, measurements={"mrenclave": ["00" * 32]})
    sim = dict(base, tee="sim-sgx")
    for body, exit_code, reason in ((base, 0, None), (other, 1, "PROFILE_MEASUREMENT"),
                                    (sim, 1, "PROFILE_TEE"), (dict(base, x=1), 1, "load")):
        with open(f"{work}/profile.json", "w") as f:
            json.dump(body, f)
        code, got = run("--evidence", f"{folder}/quote.bin", "--collateral", folder, "--at",
                        want["verification_time"], "--profile", f"{work}/profile.json")
        if reason == "load":
            check(code != 0 and got["result"] == "no JSON", "a profile with an unknown field")
        else:
            check(code == exit_code and got.get("reason") == reason,
                  f"profile: {reason or 'accepted'}", str(got)[:200])


def certificate(folder):
    want = json.load(open(f"{folder}/expected.json"))
    code, got = run("--evidence", f"{folder}/cert.der")
    result = "binding" if want["result"] == "ok" else "error"
    check(code == 1 and got["result"] == result, os.path.basename(folder), str(got)[:200])
    if "with_collateral" in want:
        collateral, at = want["with_collateral"].split(" at ")
        code, got = run("--evidence", f"{folder}/cert.der", "--at", at,
                        "--collateral", f"{vectors}/{collateral}")
        verdict = want["quote_verdict"]
        wrong = same(got, verdict) if got["result"] == "ok" else [got.get("code")]
        check(code == 1 and not wrong, os.path.basename(folder) + " with collateral", str(wrong))


def draft(name, work):
    """The drafted profile accepts its evidence, and not once a measurement differs."""
    folder = f"{vectors}/{name}"
    known = json.load(open(f"{folder}/expected.json")) if os.path.exists(f"{folder}/expected.json") else {}
    args = ["--evidence", folder, "--at", known.get("verification_time", "2026-06-20T00:00:00Z")]
    code, body = run(*args, "--draft-profile")
    for reason in (None, "PROFILE_MEASUREMENT"):
        with open(f"{work}/profile.json", "w", encoding="utf-8-sig", newline="\r\n") as f:
            json.dump(body, f, indent=1)
        _, got = run(*args, "--profile", f"{work}/profile.json")
        check(code == 0 and got["result"] == "ok" and got.get("reason") == reason,
              f"draft of {name}: {reason or 'accepted'}", str(got)[:200])
        for values in list(body.get("measurements", {}).values())[-1:]:
            values[0] = "ab" * (len(values[0]) // 2)


def outage(work):
    """Expired collateral serves for as long as the profile allows."""
    folder = f"{vectors}/tdx/phala-v4-b0c06f-uptodate"
    want = json.load(open(f"{folder}/expected.json"))
    late = (datetime.fromisoformat(want["valid_to"]) + timedelta(days=5)).strftime("%Y-%m-%dT%H:%M:%SZ")
    base = {"tee": "tdx", "measurements": {"mrtd": [want["mrtd"]]}, "platforms": "any"}
    for more, exit_code in (({}, 1), ({"collateral_max_age": "32d"}, 1), ({"collateral_max_age": "40d"}, 0)):
        with open(f"{work}/profile.json", "w") as f:
            json.dump({**base, **more}, f)
        code, got = run("--evidence", folder, "--at", late, "--profile", f"{work}/profile.json")
        check(code == exit_code, f"five days after expiry with {more}", str(got)[:200])


def event_log(work):
    folder = f"{vectors}/tpm/tdx-ccel-gcp-cos113"
    want = json.load(open(f"{folder}/expected.json"))
    _, got = run("--evidence", folder)
    check(got.get("ccel") == {"events": want["events"], "replayed": want["rtmr"][:3]}, "CCEL replay", str(got))
    log = bytearray(open(f"{folder}/ccel_data.bin", "rb").read())
    log[80] ^= 1  # in the digest of the first event
    for name, data, error in (("changed", log, "CCEL_REPLAY"), ("cut", log[:1000], "EVENTLOG_FORMAT")):
        open(f"{work}/ccel", "wb").write(data)
        _, got = run("--evidence", f"{folder}/td_quote.bin", "--ccel", f"{work}/ccel")
        check(got.get("code") == error, f"a {name} CCEL", str(got))


def saved_forms(work):
    """Collateral as services send it and editors save it gives the same answer."""
    source, folder = f"{vectors}/tdx/phala-v4-b0c06f-uptodate", f"{work}/forms"
    at = json.load(open(f"{source}/expected.json"))["verification_time"]
    shutil.copytree(source, folder, copy_function=shutil.copyfile)
    os.chmod(folder, 0o755)

    def change(name, how):
        open(f"{folder}/{name}", "wb").write(how(open(f"{source}/{name}", "rb").read()))
    change("tcb_info.json", lambda b: b"\xef\xbb\xbf" + b + b"\r\n")
    change("tcb_info_issuer_chain.pem", lambda b: urllib.parse.quote(b).encode() + b"\n")
    change("qe_identity_issuer_chain.pem", lambda b: b"\xef\xbb\xbf" + b.replace(b"\n", b"\r\n"))
    change("root_ca_crl.der", lambda b: b.hex().upper().encode() + b"\n")
    change("pck_crl.der", lambda b: b"-----BEGIN X509 CRL-----\n%s-----END X509 CRL-----\n" % base64.encodebytes(b))
    got = run("--evidence", folder, "--at", at)
    check(got[0] == 0 and got == run("--evidence", source, "--at", at), "other forms of collateral", str(got)[:200])
    check(run("--evidence", folder, "--at", at, "--tee", "sgx")[0] == 1, "--tee refuses another TEE")
    change("qe_identity.json", lambda b: b[:-9])
    _, got = run("--evidence", folder, "--at", at)
    check(got.get("file") == f"{folder}/qe_identity.json", "an error names the file at fault", str(got))


def folders(group, prefix=""):
    base = os.path.join(vectors, group)
    return [f"{base}/{d}" for d in sorted(os.listdir(base))
            if d.startswith(prefix) and os.path.isdir(f"{base}/{d}")]


for f in folders(synthetic):
    quote(f, synthetic, "custom-test_root")
if not os.path.isdir(vectors):
    check(True, "the published vectors # SKIP no ../shared/vectors")
    print(f"1..{checks}")
    sys.exit(failures > 0)
for tee in ("sgx", "tdx"):
    for f in folders(tee):
        own = os.path.exists(f"{f}/test_root.pem")
        quote(f, f if own else None, "custom-test_root" if own else tee)
with tempfile.TemporaryDirectory() as d:
    profile(f"{vectors}/sgx/cmc-v3-c0806f-outofdate", d)
    for vector in ("sgx/oe-v3-00906ed5-swhard-debug", "tdx/oe-v5-00806f05-outofdate", "snp/turin-v5-oak",
                   "nitro/prod-dstack-2025", "tpm/gce-cos-85-nonce9009", "tpm/azure-snp-genoa",
                   "tpm/azure-tdx-ak-chain"):
        draft(vector, d)
    outage(d)
    event_log(d)
    saved_forms(d)
for f in folders("ratls"):
    certificate(f)
print(f"1..{checks}")
sys.exit(failures > 0)
