#!/usr/bin/env python3
"""`pleiad collateral` against a local server that serves the vectors as a PCCS and AMD's KDS do.

Every fetch goes through fetch() or preview(), which pass an address for each vendor, so none is ever contacted. TAP."""
import base64
import http.server
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
from datetime import datetime
from pathlib import Path

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

pleiad = os.environ["PLEIAD"]
vectors = Path(os.environ.get("PL_SHARED") or sys.argv[1]) / "vectors"
env = {k: v for k, v in os.environ.items() if not k.lower().endswith("_proxy")}
checks = failures = 0


def check(ok, name, why=""):
    global checks, failures
    assert isinstance(name, str) and name, "the condition comes first"
    checks += 1
    failures += not ok
    print(f"{'ok' if ok else 'not ok'} {checks} - {name}{'' if ok else ': ' + repr(why)}")


class Service(http.server.BaseHTTPRequestHandler):
    routes = {}   # path -> (body, headers)
    before = []   # (status, headers) of the next answers
    asked = []
    throttled = None  # a path

    def do_GET(self):
        self.asked.append(self.path)
        path = re.sub("^/(pccs|kds)", "", self.path.split("?")[0])
        if self.path.endswith("update=early") and path + "?early" in self.routes:
            path += "?early"
        body, headers = self.routes.get(path, (b"", {}))
        status = 200 if path in self.routes else 404
        if path == self.throttled:
            status = 429
        if self.before:
            body, (status, headers) = b"busy", self.before.pop(0)
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        try:
            self.wfile.write(body)
        except ConnectionError:
            pass  # the client refuses an oversized answer

    def log_message(self, *args):
        pass


def serve_intel(folder, tee):
    def with_chain(name, header, chain):
        return (folder / name).read_bytes(), {header: urllib.parse.quote((folder / chain).read_bytes())}
    Service.routes.update({
        f"/{tee}/certification/v4/tcb":
            with_chain("tcb_info.json", "TCB-Info-Issuer-Chain", "tcb_info_issuer_chain.pem"),
        f"/{tee}/certification/v4/qe/identity":
            with_chain("qe_identity.json", "sgx-enclave-identity-issuer-chain", "qe_identity_issuer_chain.pem"),
        "/sgx/certification/v4/pckcrl":
            with_chain("pck_crl.der", "SGX-PCK-CRL-Issuer-Chain", "pck_crl_issuer_chain.pem"),
        "/sgx/certification/v4/rootcacrl": ((folder / "root_ca_crl.der").read_bytes().hex().encode(), {})})
    Service.asked.clear()
    return json.loads((folder / "expected.json").read_text())


def run(*args):
    r = subprocess.run([pleiad, *map(str, args)], capture_output=True, text=True, env=env)
    return r.returncode, r.stdout, r.stderr


def fetch(folder, *args, url=None):
    return run("collateral", "fetch", "--url", url or f"http://127.0.0.1:{server.server_port}",
               "--collateral", folder, *args)


def preview(*args):
    return run("collateral", "fetch", "--preview", "--url", f"http://127.0.0.1:{server.server_port}", *args)


def verify(evidence, folder, at, *args):
    out = run("attest", "verify", "--evidence", evidence, "--collateral", folder, "--at", at, "--json", *args)[1]
    return json.loads(out)


def contents(folder):
    return {p: p.read_bytes() for p in folder.rglob("*") if p.is_file()}


def renewed_by(action, folder):
    """Returns the action's result, and the families whose time of renewal it has written."""
    for stamp in folder.glob("*/.renewed"):
        stamp.unlink()
    return action(), {stamp.parent.name[:9] for stamp in folder.glob("*/.renewed")}


def intel(work):
    store = work / "intel"
    for tee, name in (("sgx", "phala-v3-00a067-cfg-swhard"), ("tdx", "phala-v4-b0c06f-uptodate")):
        source = vectors / tee / name
        want = serve_intel(source, tee)
        got = fetch(store, "--evidence", source / "quote.bin")
        check(got[0] == 0 and f"fmspc={want['fmspc']}&update=standard" in Service.asked[0], f"fetch for {tee}", got)
        got = verify(source / "quote.bin", store, want["verification_time"])
        check(got.get("tcb_status") == want["tcb_status"], f"the {tee} quote verifies with it", got)
    check("ca=platform" in Service.asked[2], "the quote chooses the CRL", Service.asked)
    Service.asked.clear()
    got = fetch(store, "--tee", "tdx", "--update", "early")
    check(got[0] == 0 and len(Service.asked) == 4 and "update=early" in Service.asked[0], "renew one TEE", got)
    got = fetch(store)
    check(got[0] == 1 and len(Service.asked) == 12, "one family that fails does not stop the other", got)

    one = work / "one"
    got = fetch(one, "--tee", "tdx", "--fmspc", want["fmspc"].upper(),
                url=f"http://127.0.0.1:{server.server_port}/sgx/certification/v4/")
    check(got[0] == 0, "by FMSPC, with the URL as Intel's configuration writes it", got)
    for at, more, code, state in ((want["verification_time"], [], 0, "valid"),
                                  (want["verification_time"], ["--days", 40], 1, "expiring"),
                                  ("2040-01-01T00:00:00Z", [], 1, "expired")):
        got = run("collateral", "status", "--collateral", one, "--at", at, "--json", *more)
        row = json.loads(got[1])["collateral"][0]
        check((got[0], row["state"], row["family"]) == (code, state, want["fmspc"]), f"status: {state}", got)
    failures_keep_the_folder(one, source)


def failures_keep_the_folder(store, source):
    tcb = "/tdx/certification/v4/tcb"
    stored, (body, headers) = contents(store), Service.routes[tcb]
    for name, route, error in (("a changed document", (body.replace(b"OutOfDate", b"UpToDate"), headers),
                                "TCB_INFO_SIG"),
                               ("no issuer chain", (body, {}), "FETCH_ANSWER"),
                               ("an oversized answer", (b" " * 300000, headers), "FETCH_ANSWER")):
        Service.routes[tcb] = route
        got = fetch(store)
        check(got[0] == 1 and error in got[2], f"refuses {name}", got)
    serve_intel(source, "tdx")
    got = fetch(store, "--tee", "tdx", "--fmspc", "00806f050000")
    check(got[0] == 1 and "FMSPC_MISMATCH" in got[2], "refuses another family's collateral", got)
    for status, headers, more, code in ((404, {}, [], 1), (302, {"Location": "/"}, [], 1),
                                        (503, {}, ["--retries", 0], 3), (429, {"Retry-After": 3600}, [], 3)):
        Service.before[:] = [(status, headers)]
        Service.asked.clear()
        got = fetch(store, *more)
        check(got[0] == code and len(Service.asked) == 1, f"gives up on {status} {headers}", got)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        got = fetch(store, "--retries", 0, url=f"http://127.0.0.1:{closed.getsockname()[1]}")
    check(got[0] == 3 and "FETCH_UNREACHABLE" in got[2], "a service that is down", got)
    check(contents(store) == stored, "the folder is unchanged after every failure")
    Service.before[:] = [(503, {}), (429, {"Retry-After": 3})]
    began = time.monotonic()
    got = fetch(store)
    check(got[0] == 0 and time.monotonic() - began >= 4, "retries, and waits as Retry-After asks", got)


def rollback(work):
    """Into a folder that an operator filled by hand."""
    store = work / "by-hand"
    shutil.copytree(vectors / "tdx/flashbots-v4-gcp-00806f05-uptodate", store, copy_function=shutil.copyfile)
    store.chmod(0o755)
    stored = contents(store)
    serve_intel(vectors / "tdx/teepot-v4-00806f05-uptodate-2024", "tdx")
    got = fetch(store)
    check(got[0] == 1 and "COLLATERAL_ROLLBACK" in got[2] and contents(store) == stored, "refuses older", got)
    serve_intel(vectors / "tdx/flashbots-v4-gcp-00806f05-uptodate", "tdx")
    got = fetch(store)
    check(got[0] == 0 and contents(store).keys() == {*stored, store / ".renewed"}, "renews in place", got)


def der(pem):
    return base64.b64decode("".join(pem.read_text().strip().splitlines()[1:-1]))


def own_root_with_crl(work):
    """The vectors have no CRL of AMD's, and only AMD can sign one."""
    def openssl(*args):
        subprocess.run(["openssl", *args], cwd=work, check=True, capture_output=True)
    (work / "roots").mkdir()
    (work / "index").touch()
    (work / "number").write_text("01\n")
    (work / "ca.cnf").write_text("[ca]\ndefault_ca=c\n[c]\ndatabase=index\ncrlnumber=number\ndefault_md=sha256\n")
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key",
            "-out", "roots/own.pem", "-subj", "/CN=own", "-addext", "keyUsage=keyCertSign,cRLSign")
    openssl("ca", "-gencrl", "-config", "ca.cnf", "-keyfile", "key", "-cert", "roots/own.pem", "-crldays", "30",
            "-out", "crl.pem")
    shutil.copyfile(vectors / "snp/roots/ark_genoa.pem", work / "roots/ark.pem")
    return der(work / "crl.pem")


def amd(work):
    source, store = vectors / "snp/genoa-v5-oak", work / "amd"
    want = json.loads((source / "expected.json").read_text())
    want["verification_time"] = "2026-06-20T00:00:00Z"
    vcek = f"/vcek/v1/Genoa/{want['chip_id']}"
    Service.routes.update({"/vcek/v1/Genoa/cert_chain": ((source / "chain.pem").read_bytes(), {}),
                           "/vcek/v1/Genoa/crl": (own_root_with_crl(work), {}),
                           vcek: (der(vectors / "snp/genoa-v3-veraison/vcek.pem"), {})})
    report = shutil.copyfile(source / "report.bin", work / "report.bin")
    args = ["--evidence", report, "--at", want["verification_time"]]
    got = fetch(store, *args)
    check(got[0] == 1 and "ROOT_CRL_SIG" in got[2], "refuses a CRL that no trusted root signed", got)
    args += ["--roots", work / "roots"]
    got = fetch(store, *args)
    check(got[0] == 1 and not list(store.glob("*/vcek.pem")), "refuses another chip's VCEK", got)
    shutil.rmtree(store)
    Service.throttled = vcek
    got = fetch(store, *args, "--retries", 0)
    check(got[0] == 3 and {p.name for p in contents(store)} == {"chain.pem", "crl.der"},
          "a throttled request for the VCEK keeps the chain and the CRL, but is no renewal", got)
    Service.throttled = None
    Service.routes[vcek] = (der(source / "vcek.pem"), {})
    got = fetch(store, *args, "--json")
    check(got[0] == 0 and json.loads(got[1])["vceks"] == 1, "fetch for SEV-SNP", got)
    check(f"snpSPL={want['reported_tcb']['snp']}" in Service.asked[-1], "asks for the reported TCB", Service.asked)
    Service.asked.clear()
    got = fetch(store, *args)
    check(got[0] == 0 and len(Service.asked) == 2, "a stored VCEK is not fetched again", Service.asked)
    next(store.glob("*/vcek.pem")).write_text((vectors / "snp/genoa-v3-veraison/vcek.pem").read_text())
    got = fetch(store, *args)
    check(got[0] == 0 and Service.asked[-1].startswith(vcek), "unless it is wrong", Service.asked)
    Service.asked.clear()
    got = fetch(store, "--roots", work / "roots")
    check(got[0] == 0 and len(Service.asked) == 2, "renews chain and CRL", got)
    own = work / "own"
    own.mkdir()
    shutil.copyfile(report, own / "machine.evidence")
    got = fetch(own, *args[2:])
    check(got[0] == 0 and (own / "snp-Genoa-140d5ad4162427f1/vcek.pem").exists(),
          "renewing fetches the machine's own VCEK to where its back end looks", (got, list(own.iterdir())))
    stored_vcek = own / "snp-Genoa-140d5ad4162427f1/vcek.pem"
    kept, Service.throttled = stored_vcek.rename(work / "kept.pem"), vcek
    got, renewed = renewed_by(lambda: fetch(own, *args[2:], "--retries", 0), own)
    check(got[0] == 3 and not renewed, "without that VCEK, the machine's product does not count as renewed", got)
    Service.throttled = None
    kept.rename(stored_vcek)
    (store / "snp-Genoa/crl.der").unlink()
    got = verify(report, store, want["verification_time"])
    check(got.get("accepted"), "the bare report verifies with the folder", got)


def vlek(work):
    """After amd(), whose root and CRL it uses."""
    source = vectors / "snp/milan-v3-vlek-trustee"
    shutil.copyfile(vectors / "snp/roots/ark_milan.pem", work / "roots/milan.pem")
    Service.routes.update({"/vcek/v1/Milan/cert_chain": ((vectors / "snp/milan-v3-oak/chain.pem").read_bytes(), {}),
                           "/vlek/v1/Milan/cert_chain": ((source / "chain.pem").read_bytes(), {}),
                           "/vcek/v1/Milan/crl": Service.routes["/vcek/v1/Genoa/crl"]})
    got = fetch(work / "vlek", "--evidence", source / "report.bin", "--roots", work / "roots")
    check(got[0] == 0 and (work / "vlek/snp-Milan/asvk.pem").exists(), "a VLEK's report fetches its chain", got)


def both_vendors(work):
    """After vlek(), whose roots and routes it uses."""
    source, store, url = vectors / "snp/milan-v2-virtee", work / "both", f"http://127.0.0.1:{server.server_port}"
    quote = vectors / "sgx/phala-v3-00a067-cfg-swhard/quote.bin"
    family = serve_intel(quote.parent, "sgx")["fmspc"]
    root = (quote.parent / "tcb_info_issuer_chain.pem").read_text().split("-----BEGIN")[-1]
    (work / "roots/intel.pem").write_text("-----BEGIN" + root)
    args = ["--roots", work / "roots", "--at", "2026-06-20T00:00:00Z"]
    fetch(store, "--evidence", quote, *args)
    fetch(store, "--product", "Genoa", *args)
    intel_url, amd_url = ["--intel-url", url + "/pccs"], ["--amd-url", url + "/kds"]
    for options, pccs, kds in ((intel_url + amd_url, "/pccs", "/kds"), (["--url", url] + intel_url, "/pccs", ""),
                               (["--url", url] + amd_url, "", "/kds")):
        Service.asked.clear()
        got = run("collateral", "fetch", "--collateral", store, *options, *args)
        check(got[0] == 0 and [re.split("/sgx|/vcek", path)[0] for path in Service.asked] == [pccs] * 4 + [kds] * 2,
              f"each vendor has its address with {options[::2]}", (got, Service.asked))
    for option in "--intel-url", "--amd-url":
        check(f"{option} starts with" in fetch(store, option, "cache")[2], f"{option} must be a URL")

    shutil.copyfile(source / "report.bin", store / "machine.evidence")
    Service.routes["/vcek/v1/Milan/" + (source / "report.bin").read_bytes()[0x1a0:0x1e0].hex()] = (
        der(source / "vcek.pem"), {})
    got = fetch(store, *args)
    check(got[0] == 1 and "give --product" in got[2], "a report of version 2 needs its product", got)
    sgx, amds = {f"sgx-{family}"[:9]}, {"snp-Genoa", "snp-Milan"}
    for options, renews, vceks in ((["--product", "Milan"], sgx | amds, 1),
                                   (["--product", "Milan", "--tee", "snp"], amds, 1),
                                   (["--tee", "sgx"], sgx, 0),
                                   (["--evidence", quote], sgx, 0),
                                   (["--tee", "sgx", "--fmspc", family, "--ca", "processor"], sgx, 0)):
        for folder in store.glob("snp-Milan-*"):
            shutil.rmtree(folder)
        got, renewed = renewed_by(lambda: fetch(store, *options, *args), store)
        check((got[0], renewed, len(list(store.glob("*/vcek.pem")))) == (0, renews, vceks)
              and got[2].count("was not renewed") == len((sgx | amds) - renews),
              f"{options[::2]} renews what it selects, and names the rest", (got, renewed))
    Service.throttled = "/vcek/v1/Genoa/crl"
    got, renewed = renewed_by(lambda: fetch(store, "--product", "Milan", "--retries", 0, *args), store)
    check(got[0] == 3 and renewed == sgx | {"snp-Milan"}, "a family that fails is not recorded as renewed", got)
    Service.throttled = None
    rows = json.loads(run("collateral", "status", "--collateral", store, "--json", *args)[1])["collateral"]
    days = [(datetime.fromisoformat(row["valid_to"]) - datetime.fromisoformat(row["warning_from"])).days
            for row in rows]
    check(days == [14, 5, 5], "each vendor has its own warning", rows)


def recorded_ratings(work):
    source = vectors / "sgx/phala-v3-00a067-cfg-swhard"
    want = serve_intel(source, "sgx")
    args = ["--evidence", source / "quote.bin", "--at", want["verification_time"], "--collateral", work / "unused"]
    got = preview(*args)
    check(got[0] == 1 and "current collateral refuse" in got[2] and "--tcb " + want["tcb_status"] in got[2],
          "a preview names a status that clients refuse", got)
    got = preview(*args, "--tcb", want["tcb_status"], "--evidence", vectors / "snp/genoa-v5-oak/report.bin", "--json")
    check(got[0] == 0 and [row["early"]["rating"] for row in json.loads(got[1])] == [want["tcb_status"], "NotRated"]
          and not (work / "unused").exists(), "unless it is accepted; AMD rates nothing, and nothing is stored", got)
    check(preview(*args, "--tcb", "Revoked")[0] == 2, "Revoked cannot be accepted")


def announce(authority, status):
    """The early stream gives this status to the platforms that are up to date."""
    route = "/sgx/certification/v4/tcb"
    document, headers = Service.routes[route]
    body = document[document.index(b"{", 1):document.rindex(b',"signature"')].replace(b"UpToDate", status.encode())
    key = serialization.load_pem_private_key((authority / "tcb.key").read_bytes(), None)
    r, s = utils.decode_dss_signature(key.sign(body, ec.ECDSA(hashes.SHA256())))
    Service.routes[route + "?early"] = b'{"tcbInfo":%s,"signature":"%064x%064x"}' % (body, r, s), headers


def coming_ratings(work, home, address):
    metrics = work / "ratings.prom"
    args = ["--roots", work / "dev-roots", "--metrics", metrics, *home]
    accepted = 'pleiad_rating_accepted{vault="%s",stream="%s"} %d\n'
    got = preview(*args)
    check(got[0] == 0 and accepted % (address, "early", 1) in metrics.read_text(), "a team's vault is rated", got)
    announce(work / "home/authority", "OutOfDate")
    got, written = preview(*args), metrics.read_text()
    check(got[0] == 1 and f"will refuse {address}" in got[2] and accepted % (address, "early", 0) in written
          and accepted % (address, "standard", 1) in written, "the next rating raises a warning", (got, written))
    rules = (Path(__file__).parents[2] / "packaging/prometheus/pleiad.rules.yml").read_text()
    check(all(f"\n{name}" in written for name in re.findall(r"pleiad_rating_\w+", rules)), "for the alert rules")
    Service.before[:] = [(503, {})]
    got = preview(*args, "--retries", 0)
    check(got[0] == 3 and metrics.read_text() == written, "an outage of the service does not end the alert", got)
    check(preview(*args, "--tcb", "OutOfDate")[0] == 0, "accepting that status does")
    announce(work / "home/authority", "Revoked")
    got = preview(*args, "--tcb", "OutOfDate")
    check(got[0] == 1 and "another host" in got[2], "a coming revocation has no such remedy", got)


def running_vault(work):
    home = ["--dir", work / "home"]
    run("team", "init", "ann", "--no-passphrase", *home)
    run("dev", "up", "--vaults", 1, *home)
    try:
        address = json.loads(run("dev", "status", "--json", *home)[1])["vaults"][0]["endpoint"]
        served = shutil.copytree(work / "home/authority/collateral", work / "served")
        (served / "expected.json").write_text("{}")
        (served / "pck_crl_issuer_chain.pem").write_bytes(
            b"".join((work / "home/authority" / name).read_bytes() for name in ("ca.pem", "root.pem")))
        serve_intel(served, "sgx")
        (work / "dev-roots").mkdir()
        shutil.copy(work / "home/authority/root.pem", work / "dev-roots")
        got = fetch(work / "for-vault", "--vault", address, "--roots", work / "dev-roots")
        check(got[0] == 0 and [p.read_bytes() for p in (work / "for-vault").glob("sgx-*/tcb_info.json")] ==
              [(served / "tcb_info.json").read_bytes()], "fetch for a running vault", got)
        coming_ratings(work, home, address)
    finally:
        run("dev", "down", *home)
    got = fetch(work / "for-vault", "--vault", address, "--roots", work / "dev-roots")
    check(got[0] == 3 and address in got[2], "a vault that is down is named", got)


if not vectors.is_dir():
    print("1..0 # SKIP no ../shared/vectors")
    sys.exit(0)
server = http.server.HTTPServer(("127.0.0.1", 0), Service)
threading.Thread(target=server.serve_forever, daemon=True).start()
with tempfile.TemporaryDirectory() as directory:
    intel(Path(directory))
    rollback(Path(directory))
    amd(Path(directory))
    vlek(Path(directory))
    both_vendors(Path(directory))
    recorded_ratings(Path(directory))
    running_vault(Path(directory))
print(f"1..{checks}")
sys.exit(failures > 0)
