#!/usr/bin/python3
"""What the vault image needs no machine for: its settings, its enrolment on swtpm, and the errors of a prediction."""
import json
import os
import re
import shutil
import socket

from fleet import Machine, Vault, desk, read, refused, stop, stop_all, write
from scene import event, ok, path, play, until

INIT, ENROLD = os.environ["INIT"], os.environ["ENROLD"]
EK_PURPOSE, EK_INDEX = "2.23.133.8.1", "0x01c00002"


def must(machine, *argv):
    done = machine.run(*argv)
    if done.returncode:
        raise RuntimeError(f"{argv}: {done.stderr}")
    return done.stdout


def settings(lines):
    write("vault.conf", lines + "address = 192.0.2.1/24, 2001:db8::1/64\r\ndns = 192.0.2.7 192.0.2.8\r\n")
    done = desk.run(INIT, "--settings", "vault.conf")
    ok("the settings of `pleiad image settings` are accepted", done.returncode == 0, done)
    good = lines + "address = 192.0.2.1/24\n"
    for text, pattern in [
        (lines, "address: it is missing"),
        ("address = 192.0.2.1/24\n", "operator: .*pleiad image settings"),
        (good.replace("authority = ", "authority = 0"), "authority: "),
        *[(lines + f"address = 192.0.2.1{end}\n", "address: .*prefix") for end in ("", "/33", "/0", "x/8")],
        (lines + "address = 192.0.2.1/24, 192.0.2.2/24\n", "one IPv4 and one IPv6"),
        (good + "log = loghost:514\n", "log: .*numeric"),
        (good + "dns = ::1,::2,::3,::4\n", "at most three"),
        (good + "mtu = 9\n", "mtu"),
        *[(good + f"{name} = yes\n", "vault.conf:4: .*no such setting") for name in ("insecure-sealing", "restore")],
    ]:
        write("vault.conf", text)
        done = desk.run(INIT, "--settings", "vault.conf")
        refused("settings are refused: " + text.splitlines()[-1][:40], done, pattern)


def listens(at):
    with socket.socket(socket.AF_UNIX) as s:
        return s.connect_ex(at) == 0


class Image(Machine):
    """Runs the enrolment server and then the vault on one port, as the image does."""

    def __init__(self, name, authority):
        at = path(name, "socket")
        super().__init__(PLEIAD_TPM="swtpm:path=" + at, TPM2TOOLS_TCTI="swtpm:path=" + at,
                         PLEIAD_TPM_CERTIFICATE=name + ".pem")
        self.name, self.authority, self.vault = name, authority, Vault(self, name + "-vault")
        self.endpoint = self.vault.endpoint
        os.mkdir(path(name))
        desk.spawn(path(name, "log"), "swtpm", "socket", "--tpm2", "--tpmstate", "dir=" + path(name),
                   "--flags", "not-need-init,startup-clear", "--server", f"type=unixio,path={at}",
                   "--ctrl", f"type=unixio,path={at}.ctrl")
        until(lambda: listens(at) and listens(at + ".ctrl"))
        must(self, "tpm2_pcrextend", "11:sha256=" + "ab" * 32)

    def boot(self):
        """The fingerprint that it shows, or None if it is enrolled."""
        log = path(self.name + ".log")
        self.server = self.spawn(log, ENROLD, "--listen", self.endpoint, "--authority", self.authority,
                                 "--certificate", self.name + ".pem")
        until(lambda: event(read(log), "enrolment") or self.server.poll() is not None)
        return (event(read(log), "enrolment") or {}).get("fingerprint")

    def enrol(self, *options):
        return desk.pleiad("image", "enrol", self.endpoint, *options)

    def request(self, name, *options):
        return must(desk, "curl", "-sk", "--noproxy", "*", *options, f"https://{self.endpoint}/v1/enrolment/{name}")

    def enrols(self, name, *options):
        command = desk.spawn(path("enrol.log"), os.environ["PLEIAD"], "image", "enrol", self.endpoint, *options)
        until(lambda: self.server.poll() is not None or command.poll() is not None)
        self.vault.start("--operator", "11" * 32)
        ok(name, command.wait() == 0 and self.server.poll() == 0 and self.vault.ready(), read("enrol.log"))

    def endorse(self, key, issuer, purpose=EK_PURPOSE):
        """Stores an endorsement certificate for a key, followed by padding as in some TPMs."""
        write("extensions", f"extendedKeyUsage={purpose}\nkeyUsage=critical,keyEncipherment\n")
        must(desk, "openssl", "x509", "-new", "-subj", "/CN=TPM", "-force_pubkey", key, "-CA", issuer + ".pem",
             "-CAkey", issuer + ".key", "-extfile", "extensions", "-outform", "DER", "-out", "ek.der")
        os.truncate(path("ek.der"), 1000)
        self.run("tpm2_nvdefine", EK_INDEX, "-s", "1000", "-a", "ownerwrite|authread|no_da")
        must(self, "tpm2_nvwrite", EK_INDEX, "-C", "o", "-i", "ek.der")


def by_fingerprint(authority):
    image = Image("first", authority)
    fingerprint = image.boot()
    refused("enrolment needs a proof", image.enrol(), "--fingerprint")
    done = image.enrol("--fingerprint", "00" * 32)
    refused("another fingerprint is refused, without the right one", done, f"^(?!.*{fingerprint}).*none of the")
    desk.must("team", "init", "eve", "--dir", "other")
    refused("a desk without the authority is told so", image.enrol("--fingerprint", fingerprint, "--dir", "other"),
            "tpm-ca.key.*desk that first ran")
    other = json.loads(desk.must("image", "settings", "--json", "--dir", "other"))["authority"]
    refused("the image refuses another team's certificate", image.enrol("--fingerprint", fingerprint, "--dir", "other"),
            "UNTRUSTED_ROOT")
    write("foreign.pem", desk.must("tpm", "certify", "foreign.pub"))
    answer = image.request("certificate", "-XPUT", "--data-binary", "@foreign.pem")
    ok("and its own team's certificate for another key", answer == "TPM_KEY", answer)
    image.enrols("the right fingerprint enrols it, and its vault starts", "--fingerprint", fingerprint.upper())
    done = image.enrol("--fingerprint", fingerprint)
    ok("the command can be repeated", done.returncode == 0 and "does not ask" in done.stdout, done)
    stop(image.vault.process)
    ok("the next boot needs no enrolment", image.boot() is None and image.server.wait() == 0)
    image.authority = other
    ok("a boot with another authority does, and fails if it is stopped", image.boot() and stop(image.server) == 1)
    refused("a machine that does not answer is named", image.enrol("--fingerprint", fingerprint, "--wait", "0"),
            image.endpoint + ".*console")


def by_endorsement(authority):
    image = Image("second", authority)
    image.boot()
    refused("a TPM without a certificate is refused", image.enrol("--issuer", "maker.pem"), "--fingerprint")
    must(image, "tpm2_createek", "-G", "rsa", "-c", "ek.context", "-f", "pem", "-u", "ek.pub")
    must(image, "tpm2_flushcontext", "-t")
    for name, certificate, pattern in [
        ("another issuer's certificate", ("ek.pub", "forger"), "no --issuer vouches"),
        ("a certificate for another purpose", ("ek.pub", "maker", "serverAuth"), "not marked"),
        ("another TPM's certificate", ("foreign.pub", "maker"), "not in the TPM"),
    ]:
        image.endorse(*certificate)
        refused(name + " is refused", image.enrol("--issuer", "maker.pem"), pattern)
    for body in "", "x" * 900:
        answer = image.request("credential", "-d", body)
        ok("a malformed credential is refused", answer == "TPM_FORMAT", answer)
    image.endorse("ek.pub", "maker")
    refused("a file of issuers must have certificates", image.enrol("--issuer", "maker.key"), "maker.key")
    image.enrols("its own certificate enrols it", "--issuer", "forger.pem", "--issuer", "maker.pem")


def prepared_twice():
    """Without a terminal, mkfs.ext4 formats a used disk without asking."""
    with open(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../docs/guides/image.md")) as guide:
        prepare = re.search(r"^prepare\(\) \{\n.*?^\}\n", guide.read(), re.M | re.S)[0]
    os.mkdir(path("vault1"))
    write("vault1/data.img", "a vault")
    stand_ins = 'install() { :; }; pleiad() { :; }; swtpm_setup() { :; }; mkfs.ext4() { : > "$2"; }\n'
    done = desk.run("bash", "-c", stand_ins + prepare + "prepare 1")
    ok("the guide does not prepare a machine again", done.returncode and read("vault1/data.img") == "a vault", done)


def profiles():
    shutil.copy(INIT, path("vault.efi"))
    refused("a file that is no image has no prediction", desk.pleiad("image", "predict", "vault.efi"), "vault.efi.*EFI")
    refused("--vcpus needs a firmware", desk.pleiad("image", "predict", "--vcpus", "2", "vault.efi"), "--firmware")
    for text in '{"tee":"tpm"}', '{"measurements":{"pcr_digest":[]}}', '{"measurements":{"pcr_digest":[7]}}', "[]":
        write("bad.profile", text)
        refused(f"the profile {text} names no build",
                desk.pleiad("constellation", "add", "host", "--build", "bad.profile"), "bad.profile")
    refused("the metrics' readers must be addresses",
            desk.run(os.environ["VAULTD"], "--dir", "none", "--metrics-from", "192.0.2.1,host", "--check"), "IPv4")


def test():
    write("passphrase", "a long passphrase\n")
    os.chmod(path("passphrase"), 0o600)
    desk.env["PLEIAD_PASSPHRASE_FILE"] = path("passphrase")
    desk.must("team", "init", "ann")
    lines = desk.must("image", "settings")
    for name in "maker", "forger":
        must(desk, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
             "-subj", "/CN=" + name, "-keyout", name + ".key", "-out", name + ".pem")
    must(desk, "sh", "-c", "openssl genrsa 2048 | openssl rsa -pubout > foreign.pub")
    ok("the settings name the team's operator", lines.split()[2] == desk.must("vault", "operator").strip(), lines)
    settings(lines)
    by_fingerprint(lines.split()[-1])
    by_endorsement(lines.split()[-1])
    prepared_twice()
    profiles()


play(test, stop_all)
