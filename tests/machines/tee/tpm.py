#!/usr/bin/python3
"""No simulator anywhere: three pleiad-vaultd and an application, each on its own swtpm."""
import base64
import hashlib
import json
import os
import re
import shutil
import socket
import time
import urllib.request

from harness.production import KEY, SECRET, Machine, Vault, desk, grant, initialise, read, refused, split_and_recover
from harness.production import stop, stop_all, write
from harness.e2e_scene import events, free_port, ok, path, play, until

SIGNING_KEY = ["--anchor", "anchor.json", "--key", "signer.key"]
STORED = os.path.join(os.path.dirname(os.path.abspath(__file__)), "stored")
EXPIRING = "caller-certificate-expiring"
UPDATE = "4:sha256=" + "ee" * 32  # another boot loader


class Tpm(Machine):
    def __init__(self, name, image, state=None):
        tcti = "swtpm:path=" + path(name, "socket")
        super().__init__(PLEIAD_TPM=tcti, TPM2TOOLS_TCTI=tcti, PLEIAD_TPM_CERTIFICATE=name + ".pem")
        self.name, self.image = name, image
        os.mkdir(path(name))
        if state:
            shutil.copy(state, path(name))
        self.boot()

    def boot(self):
        """Powers the TPM on, and measures the image as firmware would."""
        at = path(self.name, "socket")
        self.process = desk.spawn(path(self.name, "log"), "swtpm", "socket", "--tpm2",
                                  "--tpmstate", "dir=" + path(self.name), "--flags", "not-need-init,startup-clear",
                                  "--server", f"type=unixio,path={at}", "--ctrl", f"type=unixio,path={at}.ctrl")
        until(lambda: listens(at) and listens(at + ".ctrl"))
        if self.image:
            self.tool("pcrextend", "11:sha256=" + hashlib.sha256(self.image.encode()).hexdigest())

    def reboot(self):
        stop(self.process)
        self.boot()

    def tool(self, name, *argv):
        done = self.run("tpm2_" + name, *argv)
        if done.returncode:
            raise RuntimeError(done.stderr)
        return done.stdout

    def enrol(self):
        write(self.name + ".pem", desk.must("tpm", "certify", "--name", self.name, stdin=self.must("tpm", "key")))


def listens(at):
    with socket.socket(socket.AF_UNIX) as s:
        return s.connect_ex(at) == 0


def enrolment(machines):
    first = machines[0]
    refused("a machine that is not enrolled says so", first.pleiad("tee", "show"), "enrol this machine")
    for machine in machines:
        machine.enrol()
    done = desk.run("openssl", "verify", "-CAfile", "home/roots/tpm/tpm.pem", "tpm0.pem")
    ok("OpenSSL accepts the certificate of an attestation key", done.returncode == 0, done)
    refused("another machine's certificate is noticed",
            first.but(PLEIAD_TPM_CERTIFICATE="tpm1.pem").pleiad("tee", "show"), "another TPM")
    refused("a PCR that can be reset is not accepted", first.but(PLEIAD_TPM_PCRS="0,23").pleiad("tee", "show"),
            "PLEIAD_TPM_PCRS")
    refused("a TPM that does not answer is named",
            first.but(PLEIAD_TPM="swtpm:path=" + path("absent")).pleiad("tee", "show"), "absent")
    refused("certify takes only a public key", desk.pleiad("tpm", "certify", "tpm0.pem"), "KEY_FORMAT")
    saved = "\ufeffWelcome to host0\r\n" + first.must("tpm", "key").replace("\n", "\r\n")
    write("tpm0.pem", "\ufeff" + desk.must("tpm", "certify", stdin=saved).replace("\n", "\r\n"))
    shown = json.loads(first.must("tee", "show", "--json"))
    ok("PEM files may have a banner, a BOM and CRLF", shown["memory"] == "host_readable", shown)
    ok("the PCRs are those that tpm2-tools reads",
       shown["measurements"]["pcr11"].upper() in first.tool("pcrread", "sha256:11"))
    first.must("tee", "show", "--report-data", "c0ffee", "--evidence", "evidence.bin")
    first.must("tee", "profile", "--out", "first.profile")
    verify = ["attest", "verify", "--evidence", "evidence.bin", "--json"]
    done = desk.pleiad(*verify, "--roots", "home/roots/tpm", "--profile", "first.profile")
    ok("its evidence verifies offline, and fits its drafted profile",
       done.returncode == 0 and "c0ffee00" in done.stdout, done)
    done = desk.pleiad(*verify, "--roots", "home/roots/tpm")
    ok("it is not accepted unless a profile allows readable memory",
       done.returncode == 1 and "PROFILE_MEMORY" in done.stdout, done)
    done = desk.pleiad(*verify, "--profile", "first.profile")
    ok("or without the authority", done.returncode == 1 and "UNTRUSTED_ROOT" in done.stdout, done)


def measured_input(machine):
    app = machine.but(PLEIAD_MEASURED="anchor.json")
    refused("an anchor that was not measured is refused", app.pleiad("tee", "show"), "TEE_UNMEASURED")
    app.must("tpm", "measure", "anchor.json")
    app.must("tpm", "measure", "anchor.json")
    refused("other input cannot be measured on top", app.pleiad("tpm", "measure", "config.json"), "already holds")
    shown = json.loads(app.must("tee", "show", "--json"))
    ok("measuring it, even twice, makes it measured input", shown["measured_input"] == ["anchor.json"], shown)
    return app


def signs(name, app):
    done = app.pleiad("sign", *SIGNING_KEY, "--format", "der", "--json", "message")
    if done.returncode == 0:
        with open(path("signature"), "wb") as f:
            f.write(base64.urlsafe_b64decode(json.loads(done.stdout)["signature"] + "=="))
        done = desk.run("openssl", "dgst", "-sha256", "-verify", "signer.pem", "-signature", "signature", "message")
    ok(name, done.returncode == 0, done)


def typed_key(app, vault):
    write("message", "a message to sign")
    desk.must("grant", "issue", "--type", "p256", "--policy", "policy.json", "--profile", "billing-v1",
              "--out", "p256.grant")
    app.must("key", "create", "--type", "p256", "--name", "signer", "--grant", "p256.grant", "--anchor", "anchor.json",
             "--vault", vault.event("ready")["vault_id"], "--descriptor", "signer.key")
    write("signer.pem", app.must("key", "public", *SIGNING_KEY))
    signs("the application signs with a key in a vault, and OpenSSL verifies", app)
    for options in ["--json"], []:
        done = app.pleiad("key", "describe", *SIGNING_KEY, *options)
        ok(" ".join(["key describe", *options, "shows that the host can read it"]),
           "host_readable" in done.stdout, done)


def persistent_key(machine):
    """As the virtual TPMs of clouds have."""
    machine.tool("createprimary", "-C", "e", "-G", "rsa2048:rsassa-sha256:null", "-c", "ak.context",
                 "-a", "fixedtpm|fixedparent|sensitivedataorigin|userwithauth|restricted|sign")
    machine.tool("evictcontrol", "-c", "ak.context", "0x81000003")
    machine.tool("flushcontext", "-t")
    cloud = machine.but(PLEIAD_TPM_KEY="0x81000003", PLEIAD_TPM_CERTIFICATE="cloud.pem", PLEIAD_MEASURED="anchor.json")
    desk.must("tpm", "certify", "--out", "cloud.pem", stdin=cloud.must("tpm", "key"))
    done = cloud.pleiad("key", "recover", *KEY)
    ok("a persistent RSA attestation key works too", done.stdout == SECRET, done)


def expiring_certificate(vault, app):
    def days_left():
        page = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}/metrics").read()
        return [round((int(at) - time.time()) / 86400)
                for at in re.findall(rb"^pleiad_caller_certificate_expiry_timestamp_seconds (\d+)$", page, re.M)]

    def for_five_days(machine):
        write("short.pem", desk.must("tpm", "certify", "--days", "5", stdin=machine.must("tpm", "key")))
        return machine.but(PLEIAD_TPM_CERTIFICATE="short.pem")

    address = f"127.0.0.1:{free_port()}"
    stop(vault.process)
    vault.start("--metrics", address).ready()
    other = Tpm("unapproved", "another image")
    other.enrol()
    other.must("tpm", "measure", "anchor.json")
    other = for_five_days(other).but(PLEIAD_MEASURED="anchor.json")
    refused("a machine with another image cannot sign", other.pleiad("sign", *SIGNING_KEY, "message"), "DENIED")
    other.pleiad("key", "list", "--anchor", "anchor.json")
    ok("and the vault does not report its certificate", not days_left() and not vault.event(EXPIRING), read(vault.log))
    for _ in range(2):
        for_five_days(app).must("sign", *SIGNING_KEY, "--json", "message")
    ok("it reports that of an authorised machine, and names the machine once", days_left() == [5] and
       [e["caller"] for e in events(read(vault.log), EXPIRING)] == app.must("tpm", "key", "--digest").split(),
       days_left(), read(vault.log))
    app.must("sign", *SIGNING_KEY, "--json", "message")
    ok("until the machine has a longer one", days_left() == [3650], days_left())


def application_refusals(machine, app):
    write("stranger.pem", desk.must("tpm", "certify", "--dir", "other", stdin=app.must("tpm", "key")))
    refused("a TPM that another authority certified is refused",
            app.but(PLEIAD_TPM_CERTIFICATE="stranger.pem").pleiad("key", "recover", *KEY), "UNTRUSTED_ROOT")
    machine.tool("pcrextend", UPDATE)
    refused("after a PCR of the application changes, it cannot recover", app.pleiad("key", "recover", *KEY), "DENIED")
    refused("or sign", app.pleiad("sign", *SIGNING_KEY, "message"), "DENIED")
    machine.reboot()
    machine.must("tpm", "measure", "anchor.json")
    ok("after a reboot into the approved image it can", app.pleiad("key", "recover", *KEY).stdout == SECRET)
    signs("and it can sign", app)


def vault_refusals(vaults, app):
    vault, machine, vault_id = vaults[0], vaults[0].machine, vaults[0].event("ready")["vault_id"]
    stop(vault.process)
    machine.tool("pcrextend", UPDATE)
    vault.start().refuses("after a PCR of a vault changes, it does not unseal", "ROOT_SEAL")
    vault.machine = vaults[1].machine
    stop(vaults[1].process)
    vault.start().refuses("nor on another TPM with the right PCRs", "ROOT_SEAL")
    vault.machine = machine
    machine.reboot()
    vault.start(), vaults[1].start()
    ok("after a reboot into the approved image it does",
       (vault.ready() or {}).get("vault_id") == vault_id and vaults[1].ready(), read(vault.log))
    ok("and the secret is still there", app.pleiad("key", "recover", *KEY).stdout == SECRET)
    signs("as is the signing key", app)
    stop(vault.process)
    ok("nothing stays loaded in the TPM",
       not machine.tool("getcap", "handles-transient") + machine.tool("getcap", "handles-loaded-session"))


def stored_machine():
    """stored/ has the state of an swtpm, its attestation key, and the root that a vault sealed on it."""
    machine = Tpm("stored", "vault image", os.path.join(STORED, "tpm2-00.permall"))
    ok("a TPM keeps the attestation key that earlier builds derived",
       machine.must("tpm", "key") == read(os.path.join(STORED, "key.pem")))
    machine.enrol()
    vault = Vault(machine, "stored-vault")
    os.mkdir(vault.dir, 0o700)
    shutil.copy(os.path.join(STORED, "root.sealed"), vault.dir)
    vault.start().refuses("and the sealing key: the root opens, and only the log is missing", "STORE_LOG_MISSING")


def unsafe_boots():
    machine = Tpm("unsafe", None)
    machine.enrol()
    vault, operator = Vault(machine, "unsafe-vault"), ["--operator", "11" * 32]
    vault.start(*operator).refuses("no vault is created on PCRs of zeros", "measured boot.*TEE_WEAK_SEALING")
    ok("and tee show says so", "TEE_WEAK_SEALING" in str(machine.must("tee", "show")))
    machine.must("tpm", "measure", "anchor.json")
    vault.start(*operator).refuses("measured input does not make up for them", "TEE_WEAK_SEALING")
    machine.tool("pcrextend", UPDATE)
    vault.start(*operator).refuses("nor is one created on input that it cannot explain", "PCR 13.*TEE_UNREPEATABLE")
    vault.machine = machine.but(PLEIAD_MEASURED="anchor.json")
    ok("with PLEIAD_MEASURED it is", vault.start(*operator).ready() and not vault.event("unsafe-sealing"),
       read(vault.log))
    stop(vault.process)
    machine.tool("pcrextend", "13:sha256=" + os.urandom(32).hex())
    Vault(vault.machine, "passphrase-vault").start("--insecure-sealing", *operator).refuses(
        "after a boot by passphrase it never is", "passphrase.*TEE_UNREPEATABLE")
    done = vault.machine.but(PLEIAD_MEASURED="").pleiad("tee", "profile")
    ok("and a profile drafted then comes with a warning", done.returncode == 0 and "passphrase" in done.stderr, done)


def test():
    machines = [Tpm(f"tpm{i}", "vault image" if i < 3 else "application image") for i in range(4)]
    enrolment(machines)
    vaults = [Vault(machines[i], f"vault{i}") for i in range(3)]
    initialise(vaults)
    ok("a vault warns that its host can read it", vaults[0].event("host-readable"))
    done = desk.pleiad("vault", "status")
    ok("`vault status` shows it", done.returncode == 0 and done.stdout.count("host_readable") >= 3, done)
    done = desk.pleiad("vault", "list", "--file", "vault0/entry.json", "--json")
    ok("its registry entry verifies and shows it", done.returncode == 0 and "host_readable" in done.stdout, done)
    machines[0].must("tee", "profile", "--config", "config.json", "--out", "home/vaults.profile")
    desk.must("identity", "anchor", "--out", "anchor.json")

    app = measured_input(machines[3])
    grant(json.loads(app.must("tee", "profile")), ["export", "describe", "sign"])
    split_and_recover(app)
    typed_key(app, vaults[0])
    expiring_certificate(vaults[0], app)
    persistent_key(machines[3])
    application_refusals(machines[3], app)
    vault_refusals(vaults, app)
    stored_machine()
    unsafe_boots()


if __name__ == "__main__":
    play(test, stop_all)
