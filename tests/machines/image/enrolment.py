#!/usr/bin/python3
"""Enrolment by the proofs of AWS, Google Cloud and Azure, with one refusal for each check."""
import hashlib
import json
import os
import re
import shutil
import struct
import time
from unittest import mock

from cryptography import x509

import providers
from harness.production import PLEIAD, desk, read, refused, stop, write
from rented import ACTION, APPLICATION, Rented, boot_events, machines, open_clouds, stop_machines
from harness.e2e_scene import event, ok, path, play

IMAGE = "--image", "image/vault.efi"


def refuses(machine, name, pattern, *options):
    done = desk.pleiad("image", "enrol", machine.vault.endpoint, "--wait", "5", *IMAGE,
                       *(options or machine.tpm.options))
    ok(f"{machine.name}: {name} is refused", done.returncode > 0 and re.search(pattern, done.stderr) and
       not os.path.exists(path(machine.name + ".pem")), done)


def enrols(machine, name, *options):
    ok(f"{machine.name}: {name}", *machine.enrol(*options))
    subject = x509.load_pem_x509_certificate(read(machine.name + ".pem").encode()).subject.rfc4514_string()
    ok("its certificate names the provider", subject.endswith(",OU=pleiad provider " + machine.tpm.cloud.name), subject)
    stop(machine.vault.process)
    os.remove(path(machine.name + ".pem"))
    machine.await_enrolment()


def usage():
    instance = "--aws", "i-0123456789abcdef0"
    for options, pattern in [
        (instance, "--aws needs --image"),
        ((*IMAGE, *instance, "--google", "p/1"), "command of their own"),
        ((*IMAGE, *instance, "--aws", "vault1"), "like i-.*vault1"),
        ((*IMAGE, "--google", "project/vault1"), "numeric id"),
        ((*IMAGE, "--azure", "/subscriptions/1"), "vmId"),
        ((*IMAGE, "--fingerprint", "00" * 32), "--image is for a provider's proof"),
        (("--image", "missing.efi", *instance), "missing.efi"),
    ]:
        refused(" ".join(options)[:70], desk.pleiad("image", "enrol", "127.0.0.1:1", *options), pattern)


def another_provider(machine):
    return ("--google", "project/1") if machine.name == "aws" else ("--aws", "i-0123456789abcdef0")


def when_running(machine):
    enrol = "image", "enrol", machine.vault.endpoint, *IMAGE
    ok("its running vault is skipped", "does not ask" in desk.must(*enrol, *machine.tpm.options))
    refused("but not as another provider's", desk.pleiad(*enrol, *another_provider(machine)), "azure instead of aws")


def form_constellation():
    for machine in machines:
        machine.vault.dir += "-member"
        machine.boot(boot_events())
        ok(f"{machine.name} enrols", *machine.enrol(*IMAGE, *machine.tpm.options))
    desk.must("image", "predict", "--out", "tpm.profile", "image/vault.efi")
    add = desk.spawn(path("add.log"), PLEIAD, "constellation", "add", *[m.vault.endpoint for m in machines],
                     "--build", "tpm.profile", "--force", "--yes")
    while add.poll() is None:
        for machine in machines:
            machine.supervise()
        time.sleep(0.05)
    ok("they form a constellation", add.returncode == 0 and "custom-tpm at google" in read("add.log"), read("add.log"))


def policies(machine):
    """The profile has the PCRs that this TPM shows, as its provider could make it show those of any application."""
    profile = json.loads(machine.must("tee", "profile"))
    desk.must("identity", "anchor", "--out", "anchor.json")
    shutil.copytree(path("home/roots"), path("other/roots"))
    caller = machine.but(PLEIAD_HOME=path("other"))

    def signs(name, platforms, **condition):
        write("app.profile", json.dumps({**profile, "platforms": platforms}))
        policy = json.loads(desk.must("policy", "new", "disk", "--app", "app.profile"))
        policy["operations"][0].update(allow=["sign", "describe"], **condition)
        write("policy.json", json.dumps(policy))
        desk.must("key", "create", "--type", "ed25519", "--name", name, "--policy", "policy.json", "--threshold", "2",
                  "-n", "3")
        return caller.pleiad("sign", "--anchor", "anchor.json", "--key", f"home/keys/{name}.key", "--json",
                             "tpm.profile")

    def outside(*vendors):
        return {"all": [{"not": {"vault": {"vendor": vendor}}} for vendor in vendors]}

    listed = [json.loads(desk.must("vault", "status", "--json", machine.vault.endpoint))["evidence"]["platform"]]
    refused("a provider cannot pose as an application", signs("any", "any"), "DENIED")
    done = signs("listed", listed, when=outside("intel", "amd"))
    ok("unless the profile lists its machine", done.returncode == 0, done)
    refused("a policy can exclude providers' vaults", signs("outside", listed, when=outside("aws", "google")), "DENIED")


def on_every_cloud(machine):
    tpm, option = machine.tpm, machine.tpm.options[0]
    other = tpm.id[:-1] + ("1" if tpm.id[-1] == "0" else "0")
    refuses(machine, "another machine", f"^(?!.*{tpm.id}).*none of the machines", option, other, *tpm.cloud.options)
    refuses(machine, "without --roots, the mock", "UNTRUSTED_ROOT", option, tpm.id, "--url", tpm.cloud.url)
    for pcr in 13, 2:
        tpm.measure(pcr, b"another program")
        refuses(machine, f"a change of PCR {pcr}", f"PCR {pcr} is not the one predicted")
    program = b"MZ\0another program"
    boots_with_log(machine, [(4, ACTION, program), *boot_events()])
    digest = hashlib.new("sha384" if option == "--aws" else "sha256", program).hexdigest()
    refuses(machine, "a log with another program", f"(?s)refused in PCR 4: {digest}.*--accept-event",
            *tpm.options, "--events", "events.bin")
    machine.vault.dir += "-accepted"
    enrols(machine, "its digest accepts it", *IMAGE, *tpm.options, "--events", "events.bin", "--accept-event", digest)
    machine.vault.dir += "-not"
    machine.boot(boot_events())
    fingerprint = "--fingerprint", event(read(machine.log), "enrolment")["fingerprint"]
    for name, named in ("no provider", ()), ("another provider", another_provider(machine)):
        done = desk.pleiad("image", "enrol", machine.vault.endpoint, *fingerprint, *named)
        ok(f"{machine.name}: its fingerprint with {name} is refused",
           "does not name" in done.stderr and not os.path.exists(path(machine.name + ".pem")), done)


def on_aws(machine):
    tpm, nsm, payload = machine.tpm, machine.tpm.nsm, machine.tpm.payload
    responses = []
    with mock.patch.object(tpm, "nsm", lambda request: responses.append(nsm(request)) or {"Error": "InternalError"}):
        refuses(machine, "an error of the module", "no proof.*console")
    ok("the console names it, and no index is left", "InternalError" in read(machine.log) and not tpm.indices)
    with mock.patch.object(tpm, "nsm", lambda _: responses[0]):
        refuses(machine, "an earlier document", "REPORT_DATA")
    with mock.patch.object(tpm, "payload", lambda f: {k.removeprefix("nitrotpm_"): v for k, v in payload(f).items()}):
        refuses(machine, "an enclave's document", "EVIDENCE_UNKNOWN")
    with mock.patch.object(tpm, "payload", lambda fields: {**payload(fields), "pcrs": {}}):
        refuses(machine, "a document of both kinds", "EVIDENCE_UNKNOWN")
    tpm.clock_ahead_s = 3600
    refuses(machine, "a document from the future", "CHAIN_EXPIRED")
    tpm.clock_ahead_s = 100
    tpm.indices[0x01000e50] = providers.Index(b"an interrupted request")
    enrols(machine, "it enrols, despite a leftover index and a small clock error", *IMAGE, *tpm.options)
    refused("a wrong fingerprint is not saved by the provider's name",
            desk.pleiad("image", "enrol", machine.vault.endpoint, "--aws", tpm.id, "--fingerprint", "00" * 32),
            "none of")
    enrols(machine, "it enrols by its fingerprint", "--aws", tpm.id,
           "--fingerprint", event(read(machine.log), "enrolment")["fingerprint"])


def binds_its_own_key(machine):
    def request(body):
        return desk.run("sh", "-c", 'curl -sk --noproxy "*" -d "$1" "$0" | tr -cd A-Z_',
                        f"https://{machine.vault.endpoint}/v1/enrolment/proof", body).stdout

    for body in "", "n" * 32, "n" * 32 + "ibm", "n" * 32 + "aws and a key":
        ok("a malformed request is refused", request(body) == "TPM_FORMAT")
    key = providers.serialization.load_pem_public_key(machine.must("tpm", "key").encode())
    spki = key.public_bytes(providers.DER, providers.serialization.PublicFormat.SubjectPublicKeyInfo)
    with mock.patch.object(machine.tpm, "payload", wraps=machine.tpm.payload) as payload:
        request("n" * 32 + "aws")
    ok("the document covers the nonce and the machine's own key",
       payload.call_args.args[0]["user_data"] == hashlib.sha512(b"pleiad enrolment 1\0" + b"n" * 32 + spki).digest())


def boots_with_log(machine, events):
    machine.boot(events)
    header = struct.pack("<16sI4BIHHHHB", b"Spec ID Event03", 0, 0, 2, 0, 2, 2, providers.SHA256, 32,
                         providers.SHA384, 48, 0)
    with open(path("events.bin"), "wb") as f:
        f.write(struct.pack("<II20xI", 0, 3, len(header)) + header)
        for pcr, kind, data in events:
            shown = b"" if kind == APPLICATION else data
            f.write(struct.pack("<IIIH32sH48sI", pcr, kind, 2, providers.SHA256, hashlib.sha256(data).digest(),
                                providers.SHA384, hashlib.sha384(data).digest(), len(shown)) + shown)


def intermediates(machine):
    """Each address leads to the mirror, whether or not it is refused."""
    tpm, cloud = machine.tpm, machine.tpm.cloud
    cloud.mirror.requests.clear()
    for url in cloud.url + "/0/ca.crt", cloud.url.replace("//", "//a.storage.googleapis.com@") + "/0/ca.crt", None:
        with mock.patch.object(cloud.chain[-1], "url", url):
            tpm.certify()
        refuses(machine, "an issuer that the provider does not publish", "give it with --issuer")
    ok("nothing was fetched", not cloud.mirror.requests, cloud.mirror.requests)
    with open(path("issuers.der"), "wb") as f:
        f.write(b"".join(authority.certificate for authority in cloud.chain))
    refuses(machine, "a root in --issuer", "UNTRUSTED_ROOT", *tpm.options[:2], "--url", cloud.url,
            "--issuer", "issuers.der")
    enrols(machine, "--issuer completes the path", *IMAGE, *tpm.options, "--issuer", "issuers.der")
    tpm.certify()
    with mock.patch.object(cloud.mirror, "files", {}):
        refuses(machine, "a failed download", "ca.crt: HTTP status 404\n.*--issuer")


def on_google(machine, other_key):
    tpm = machine.tpm
    refuses(machine, "asking it for AWS's proof", "no proof.*TEE_NONE", "--aws", "i-0123456789abcdef0")
    refuses(machine, "another project", "none of the machines", "--google", f"other/{tpm.number}", *tpm.cloud.options)
    intermediates(machine)
    for name, defect, pattern in [("another TPM's certificate", {"key": other_key}, "not in the TPM"),
                                  ("a TPM that is not for production", {"production": False}, "production"),
                                  ("a signing key's certificate", {"usage": "digital_signature"}, "another purpose")]:
        tpm.certify(**defect)
        refuses(machine, name, pattern)
    refused("also by --issuer alone", desk.pleiad("image", "enrol", machine.vault.endpoint, "--issuer", "issuers.der"),
            "not marked")
    tpm.certify()
    refused("a genuine certificate is not enough, since anybody can rent one",
            desk.pleiad("image", "enrol", machine.vault.endpoint, "--issuer", "issuers.der"), "anybody.*--google")
    boots_with_log(machine, boot_events(programs_pcr=2))
    refuses(machine, "without --events, the boot of a TDX machine", "PCR 2 .*--events")
    machine.vault.dir += "-tdx"
    enrols(machine, "it enrols on TDX", *IMAGE, *tpm.options, "--events", "events.bin")


def on_azure(machine, other_key):
    tpm = machine.tpm
    for name, defect, pattern in [("another TPM's certificate", {"key": other_key}, "TPM_SIGNATURE"),
                                  ("a Trusted Launch VM", {"kind": "TrustedVM"}, "not a confidential VM")]:
        tpm.certify(**defect)
        refuses(machine, name, pattern)
    tpm.certify()
    tpm.indices[tpm.REPORT].attributes &= ~providers.PLATFORMCREATE
    refuses(machine, "a report that a guest wrote", "no proof.*TEE_SETUP")
    tpm.report(tpm.TDX, persisted=False)
    refuses(machine, "a TPM that does not persist", "forgets its keys.*VMGuestStateOnly")
    for name, hardware in ("SEV-SNP", tpm.SNP), ("TDX", tpm.TDX):
        tpm.report(hardware)
        enrols(machine, "it enrols on " + name, *IMAGE, *tpm.options)


def test():
    desk.env["no_proxy"] = "*"
    desk.must("team", "init", "ann", "--threshold", "1")
    settings = desk.must("image", "settings")
    aws, google, azure = [Rented(cloud, cloud.name, settings) for cloud in open_clouds()]
    usage()
    for machine in aws, google, azure:
        on_every_cloud(machine)
    binds_its_own_key(aws)
    on_aws(aws)
    on_google(google, azure.tpm.key)
    on_azure(azure, google.tpm.key)
    form_constellation()
    when_running(azure)
    policies(azure)


play(test, stop_machines)
