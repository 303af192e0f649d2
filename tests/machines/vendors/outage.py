#!/usr/bin/env python3
"""While a vendor is down and its collateral has expired, releases go on as far as profiles allow. TAP."""
import json
import os
import signal
import time

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

from harness.compat_released import Commands
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
POLICY = os.path.join(HERE, "..", "..", "..", "examples", "disk.json")
IMAGE = ["--tee", "tdx", "--as", "billing", "--measured", "anchor.json", "--", os.environ["PLEIAD"]]
AGES = {"default": {}, "week": {"collateral_max_age": "7d"}, "quarter": {"collateral_max_age": "90d"}}
f = Commands(work, os.environ["PLEIAD"])


def app(*args, stdin=b""):
    return f.run("sim", "run", *IMAGE, *args, "--anchor", "anchor.json", stdin=stdin)


def days_ago(days):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - days * 86400))


def expire_tdx_collateral():
    """The vaults run on SGX, so only the application's evidence is affected."""
    name = "home/authority/collateral/tdx/tcb_info.json"
    info = {**json.loads(f.read(name))["tcbInfo"], "issueDate": days_ago(40), "nextUpdate": days_ago(10)}
    signed = json.dumps(info, separators=(",", ":")).encode()
    key = serialization.load_pem_private_key(f.read("home/authority/tcb.key"), None)
    r, s = utils.decode_dss_signature(key.sign(signed, ec.ECDSA(hashes.SHA256())))
    f.write(name, b'{"tcbInfo":%s,"signature":"%064x%064x"}' % (signed, r, s))


def recovers(name):
    return app("key", "recover", "--descriptor", name + ".key").stdout == name.encode()


def test():
    vaults = f.json("dev", "up", "--sole-owner")["vaults"]
    f.new_anchor()
    profile = json.loads(f.must("sim", "measure", *IMAGE).stdout)
    for name, age in AGES.items():
        f.write("app.profile", json.dumps({**profile, **age}).encode())
        f.must("grant", "issue", "--policy", POLICY, "--set", "profiles.billing-v1=@app.profile", "--out", name)
        result = app("key", "split", "--name", name, "-k", "2", "--grant", name, "--descriptor", name + ".key",
                     stdin=name.encode())
        ok(f"{name}: recovers with current collateral", recovers(name), result.stderr)
    expire_tdx_collateral()
    for vault in vaults:
        os.kill(vault["vault_pid"], signal.SIGHUP)
    deadline = time.monotonic() + 60
    while recovers("default") and time.monotonic() < deadline:
        time.sleep(0.2)
    ok("expired collateral is refused by default", not recovers("default"))
    ok("and when it is older than the profile allows", not recovers("week"))
    ok("a profile that allows its age still releases", recovers("quarter"))


play(test, lambda: f.run("dev", "down"))
