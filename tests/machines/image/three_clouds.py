#!/usr/bin/python3
"""The commands of docs/guides/cloud.md, on the providers' mocks. A script gives OpenTofu's outputs."""
import json
import os
import re
import shlex
import time
from pathlib import Path

from harness.production import desk, read, refused, stop, write
from rented import Rented, boot_events, machines, open_clouds, stop_machines
from harness.e2e_scene import event, ok, path, play

GUIDE = Path(__file__).resolve().parents[3] / "docs/guides/cloud.md"
BLOCKS = re.findall(r"^```sh\n(.*?)^```", GUIDE.read_text(), re.M | re.S)
_, BEGIN, RENT, ENROL, FOUND, USE, UPDATE, REPLACE, *_ = BLOCKS
# `pleiad` adds the second signature, and confirms the removal.
PROGRAMS = {"tofu": '[ "$2" != output ] || cat "output.$4"',
            "pleiad": 'case $2 in add | found | update) set -- "$@" --sign-with ben.pem; esac;'
                      '[ "$4" != --replace ] || set -- "$@" --yes; exec "$PLEIAD" "$@"',
            "../cloud/update": 'touch "update-$PLEIAD_ENDPOINT"'}


def run(script):
    """Meanwhile, it exchanges boot disks on request, and starts the vaults as the image does."""
    shell = desk.spawn(path("script.log"), "bash", "-euc", script)
    while shell.poll() is None:
        for machine in machines:
            request = Path(path("update-" + machine.vault.endpoint))
            if request.exists():
                request.unlink()
                stop(machine.vault.process)
                machine.boot(boot_events("image2"))
                machine.start_vault()
            machine.supervise()
        time.sleep(0.05)
    if shell.returncode:
        ended = [f"{m.name} ended with {m.vault.process.returncode}: {read(m.vault.log)[-500:]}" for m in machines
                 if m.vault.process and m.vault.process.poll() is not None]
        raise RuntimeError("\n".join([script, read("script.log"), *ended]))
    return read("script.log")


def prepare():
    for folder in "bin", "gnupg", "cloud/three-clouds":
        os.makedirs(path(folder), 0o700)
    for name, text in PROGRAMS.items():
        write("bin/" + name, f"#!/bin/sh\n{text}\n")
        os.chmod(path("bin", name), 0o700)
    desk.env.update(PATH=path("bin") + ":" + os.environ["PATH"], GNUPGHOME=path("gnupg"), no_proxy="*")
    run("""trap 'gpgconf --kill all' EXIT
           for name in ben cy; do
               pleiad identity new --no-passphrase --out $name.pem
               gpg --batch --passphrase '' --quick-generate-key $name@example.org future-default
           done
           for image in image image2; do pleiad image predict --out $image/tpm.profile $image/vault.efi; done""")


def rent(clouds):
    commands = ""
    for cloud, count in zip(clouds, (2, 2, 1)):
        own = [Rented(cloud, f"{cloud.name}{n}", read("vault.conf")) for n in range(count)]
        named = [word for machine in own for word in (*machine.tpm.options[:2], machine.vault.endpoint)]
        commands += f"pleiad image enrol --image image/vault.efi {shlex.join(cloud.options + named)}\n"
    write("output.enrol", commands)
    write("output.addresses", " ".join(machine.vault.endpoint for machine in machines))


def update(azure):
    old, new = machines[-1], Rented(azure, "azure1", read("vault.conf"))
    new.boot(boot_events("image2"))
    ok("a machine with the next image enrols", *new.enrol("--image", "image2/vault.efi", *new.tpm.options))
    run(REPLACE.replace("NEW", new.vault.endpoint).replace("OLD", old.vault.endpoint) +
        "pleiad repair --all\n" + UPDATE)
    vaults = json.loads(desk.must("constellation", "status", "--json"))["vaults"]
    ok("after Azure's replacement and the others' update, all run that image",
       [v["measurement"] for v in vaults] == json.loads(read("image2/tpm.profile"))["measurements"]["pcr_digest"] * 5,
       vaults)
    said = run("pleiad sign --key release vault.conf > signature; pleiad drill --key release")
    ok("the key still signs, and has a member at Azure", "azure has 1" in said, said)


def providers_in(said):
    """The first word of each row `provider`. The warning about uncounted shares has that word too, in a sentence."""
    return re.findall(r"^provider +(\w+)", said, re.M)


def second_signer(add, new):
    """Ben's folder asks the vaults itself, so the requester's claim does not decide what it shows."""
    run(f'! "$PLEIAD" {add.removeprefix("pleiad")} --force --yes --out request.json;'
        "pleiad team invite > invitation; pleiad join invitation --dir ben --identity ben.pem")
    request = json.loads(read("request.json"))
    ok("the request names the new vault's provider, and its majority",
       re.search("is at aws. WARNING: aws will host a majority", request["reason"]), request["reason"])
    write("request.json", json.dumps({**request, "reason": "It is at azure."}))
    fingerprint = event(read(new.log), "enrolment")["fingerprint"]
    said = run(f"pleiad approval sign request.json --dir ben --tpm {fingerprint} --force --yes > /dev/null")
    ok("the second signer sees both, whatever the request claims",
       providers_in(said) == ["aws", "WARNING"] and "aws will host a majority" in said, said)
    stop(new.vault.process)
    said = run("pleiad approval show request.json --dir ben")
    ok("a vault that does not answer is shown as not verified", "provider   NOT VERIFIED for the vault" in said, said)
    new.vault.dir += "-other"
    new.start_vault()
    new.vault.ready()
    said = run("pleiad approval show request.json --dir ben")
    ok("so is another vault at its address", providers_in(said) == ["NOT"], said)
    said = run("pleiad approval show request.json --dir nowhere")
    ok("and every vault, without a team's folder", "NOT VERIFIED for any vault" in said, said)


def third_vault(aws):
    old, new = machines[-1], Rented(aws, "aws2", read("vault.conf"))
    new.boot(boot_events("image2"))
    new.enrol("--image", "image2/vault.efi", *new.tpm.options)
    old_id = json.loads(desk.must("vault", "status", "--json", old.vault.endpoint))["evidence"]["vault_id"]
    add = f"pleiad constellation add {new.vault.endpoint} --replace {old.vault.endpoint} --build image2/tpm.profile"
    said = run(f"! {add}")
    ok("a change that gives one provider a majority is refused", "aws will host a majority" in said, said)
    second_signer(add, new)
    said = run(f"{add} --force; ! pleiad repair --key db")
    ok("if it is forced, a repair does not give that provider a third share", "one cloud provider read" in said, said)
    said = desk.pleiad("drill", "--key", "release").stdout
    ok("a successor without a share is no member", "aws has 2 members" in said, said)
    said = run(f"pleiad key reshare --key db --replace {old_id}; pleiad drill --key db")
    ok("an explicit reshare does", "aws has 3 shares" in said, said)


def test():
    clouds = open_clouds()
    prepare()
    run(BEGIN + RENT)
    rent(clouds)
    said = run(ENROL)
    ok("five machines of three providers enrol", said.count(" is enrolled") == 5, said)
    ok("each is said to be unchecked for revocation, with the fingerprint of its console",
       re.findall(r"revocation.* (\w{64})", said) ==
       [event(read(machine.log), "enrolment")["fingerprint"] for machine in machines], said)
    run("""trap 'gpgconf --kill all' EXIT
           for name in ben cy; do
               pleiad join team.json --dir $name --identity $name.pem --custodian --openpgp $name@ --out $name.reply
           done\n""" + FOUND)
    said = run(USE)
    ok("the key's members are counted by provider",
       all(part in said for part in ("aws has 2", "google has 2", "azure has 1")), said)
    ok("no provider can use it alone", "alone can use" not in said, said)
    said = run("pleiad key create --type ed25519 --name weak --threshold 2 -n 5")
    ok("with a threshold of 2, the providers of two vaults can",
       set(re.findall(r"(\w+) alone can use", said)) == {"aws", "google"}, said)
    said = desk.pleiad("status").stdout
    ok("and the status says so", "aws alone can use" in said, said)
    run("pleiad key create --type ed25519 --name whole --replicas 5")
    said = desk.pleiad("status").stdout
    ok("one copy of a whole key is enough", "whole: azure alone can use" in said, said)
    refused("there is no fourth vendor",
            desk.pleiad("key", "create", "--type", "ed25519", "--name", "four",
                        "--diversity", "vendor:4"), "3 of the 4")
    said = run("echo hidden | pleiad key split --name db -k 3 -n 5 --diversity vendor:3;"
               "pleiad key recover --key db")
    ok("a split secret counts them too", "hidden" in said and "alone can" not in said, said)
    said = run("echo hidden | pleiad key split --name open")
    ok("the default split warns of a provider with two shares", "alone can read this secret" in said, said)
    said = desk.pleiad("status", "-v").stdout
    ok("the status has both, and lists them as notes",
       "db: aws has 2 shares, azure has 1, google has 2\n" in said and
       re.search(r" - open: \w+ alone can read", said) and
       re.search(r" - weak.*: aws alone can use", said), said)
    ok("a vault shows its provider",
       json.loads(desk.must("vault", "status", "--json",
                            machines[-1].vault.endpoint))["evidence"]["provider"] == "azure")
    update(clouds[-1])
    third_vault(clouds[0])


play(test, stop_machines)
