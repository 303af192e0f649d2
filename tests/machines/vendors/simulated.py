#!/usr/bin/env python3
"""Vaults and applications on every simulated TEE, and diversity of vendors. TAP."""
import json
import os
import shutil

from harness.compat_released import Commands
from harness.e2e_scene import ok, play, work

HERE = os.path.dirname(os.path.abspath(__file__))
SECRET = b"a secret on the hardware of two vendors"
POLICY = os.path.join(HERE, "..", "..", "..", "examples", "disk.json")
f = Commands(work, os.environ["PLEIAD"])


def refused(result, text):
    return result.returncode != 0 and not result.stdout and text.encode() in result.stderr, result.stderr


def image(tee, name="billing"):
    return ["--tee", tee, "--as", name, "--measured", "anchor.json", "--", f.pleiad]


def app(tee, *args, name="billing", stdin=b""):
    return f.run("sim", "run", *image(tee, name), *args, "--anchor", "anchor.json", stdin=stdin)


def split(tee, name, *more):
    f.write("app.profile", f.must("sim", "measure", *image(tee)).stdout)
    f.must("grant", "issue", "--policy", POLICY, "--set", "profiles.billing-v1=@app.profile", "--out", name + ".grant")
    return app(tee, "key", "split", "--name", name, "-k", "2", "--grant", name + ".grant",
               "--descriptor", name + ".key", *more, stdin=SECRET)


def recover(tee, key, *more, name="billing"):
    return app(tee, "key", "recover", "--descriptor", key + ".key", *more, name=name)


def recovers(tee, key, *more):
    result = recover(tee, key, *more)
    return result.returncode == 0 and result.stdout == SECRET, result.stderr


def starting():
    ok("an unknown TEE is refused", *refused(f.run("dev", "up", "--tee", "sgx,sev"), "sgx, tdx, snp and nitro"))
    ok("so are more TEEs than vaults", *refused(f.run("dev", "up", "-n", "1", "--tee", "sgx,snp"), "--vaults"))
    status = f.json("dev", "up", "--sole-owner", "--tee", "sgx,tdx,snp,nitro")
    names = ["sim-sgx", "sim-tdx", "sim-snp", "sim-nitro"]
    ok("each vault runs on its TEE", [v["tee"] for v in status["vaults"]] == names, status)
    listed = f.must("vault", "list", "--json", "--registry", status["registry"]["endpoint"]).stdout.decode()
    ok("the registry lists them with verified evidence", all(f'"{name}"' in listed for name in names), listed)
    ok("a second start leaves them running", f.json("dev", "up", "--tee", "sgx,tdx,snp,nitro") == status)
    ok("their TEEs cannot change", *refused(f.run("dev", "up", "--tee", "snp"), "sgx,tdx,snp,nitro"))
    f.new_anchor()


def untrusted():
    """Without the development root, no simulated vault's evidence verifies."""
    f.must("identity", "new", "--dir", "elsewhere")
    for i in (2, 3, 4):
        f.write("entries.json", b'{"entries":[' + f.read(f"home/vault-{i}/entry.json") + b"]}")
        result = f.run("vault", "list", "--dir", "elsewhere", "--file", "entries.json")
        rejected = b"UNTRUSTED_ROOT" in result.stderr or b"COLLATERAL_MISSING" in result.stderr
        ok(f"vendors' roots do not accept vault {i}", rejected and b"sim-" not in result.stdout, result)


def applications():
    for tee, other in (("tdx", "snp"), ("snp", "nitro"), ("nitro", "tdx")):
        result = split(tee, tee, "--diversity", "vendor:3")
        ok(f"an application on {tee} splits across three vendors", result.returncode == 0, result.stderr)
        ok("and recovers", *recovers(tee, tee, "--diversity", "vendor:3"))
        ok("another application there is refused", *refused(recover(tee, tee, name="other"), "DENIED"))
        ok(f"and so is the same one on {other}", *refused(recover(other, tee), "DENIED"))
    ok("four TEEs are not four vendors", *refused(split("sgx", "four", "--diversity", "vendor:4"), "SPLIT_FEW"))


def diversity():
    vaults = f.json("dev", "status")["vaults"]
    for vault in vaults[2:]:
        os.kill(vault["vault_pid"], 9)
    ok("SGX and TDX vaults hold enough shares", *recovers("tdx", "tdx"))
    ok("but both are Intel's", *refused(recover("tdx", "tdx", "--diversity", "vendor:2"), "RECOVER_FEW"))


def another_build():
    vaultd = f.path("vaultd")
    shutil.copy(os.environ["VAULTD"], vaultd)
    with open(vaultd, "ab") as program:
        program.write(b"\n")
    vaults = f.json("dev", "up", "--program", "3=" + vaultd)["vaults"]
    moved = [v["tee"] for v in vaults if "resealed_from" in v]
    ok("an SNP vault moves to a new build", moved == ["sim-snp"], vaults)
    ok("whose profile is for SNP", json.loads(f.read("home/vault-3.profile"))["tee"] == "sim-snp")
    ok("with Nitro back, two vendors answer", *recovers("tdx", "tdx", "--diversity", "vendor:2"))


def test():
    starting()
    untrusted()
    applications()
    diversity()
    another_build()


play(test, lambda: f.run("dev", "down"))
