#!/usr/bin/python3
"""The image's three programs still read the disks of a vault image that was built from commit b2a7f388. TAP.

That image ran in QEMU as docs/guides/image.md says, as the only vault of a team. Never write the archive again. It has:

    boot/vault.conf    every setting of that commit
    data/              the files of the data disk, with their owners
    tpm/               swtpm's state
    home/, signature   the desk's folder, and the signature of "text" by its key `release`
    manifest.json      the vault's id, and the digests that its boot extended into the selected PCRs

Here those digests are extended again, so that the seal opens. tests/machines/image/boot.py boots today's image
from these disks.
"""
import json
import os
import socket
import subprocess

from released import Folder
from harness.e2e_scene import WAIT_S, event, ok, path, play, until, work

HERE = os.path.dirname(os.path.abspath(__file__))
f = Folder(work, os.environ["PLEIAD"], os.path.join(HERE, "0.2.0", "image.tar.gz"))
SETTINGS = dict(line.split(" = ") for line in f.read("boot/vault.conf").decode().splitlines() if line[0] != "#")
TPM, CERTIFICATE = "swtpm:path=" + path("socket"), "data/tpm/tpm.pem"
MACHINE = {"cwd": work, "env": {**f.env, "PLEIAD_TPM": TPM, "PLEIAD_TPM_PCRS": "4,9,11,12",
                                "PLEIAD_TPM_CERTIFICATE": CERTIFICATE}}
processes = []


def listens(name):
    with socket.socket(socket.AF_UNIX) as s:
        return s.connect_ex(path(name)) == 0


def start_tpm():
    processes.append(subprocess.Popen(
        ["swtpm", "socket", "--tpm2", "--tpmstate", "dir=tpm", "--flags", "not-need-init,startup-clear",
         "--server", "type=unixio,path=socket", "--ctrl", "type=unixio,path=socket.ctrl"], cwd=work))
    until(lambda: listens("socket") and listens("socket.ctrl"))
    subprocess.run(["tpm2_pcrextend", "--tcti", TPM, *f.manifest["measured"]], check=True)


def run(program, *options):
    return subprocess.run([os.environ[program], *options], capture_output=True, text=True, timeout=WAIT_S, **MACHINE)


def start_vault():
    """Returns its `ready` event."""
    passed_on = "operator workers rate allowed-rate work-rate advertise label registry".split()
    with open(path("vault.log"), "w") as log:
        processes.append(subprocess.Popen(
            [os.environ["VAULTD"], "--dir", "data/vault", "--tee", "tpm", "--listen", SETTINGS["advertise"],
             *[word for name in passed_on for word in ("--" + name, SETTINGS[name])]], stderr=log, **MACHINE))
    return until(lambda: event(f.read("vault.log").decode(), "ready")) or {}


def test():
    done = run("INIT", "--settings", "boot/vault.conf")
    ok("vault.conf is accepted", done.returncode == 0, done)
    printed = f.json("image", "settings")
    ok("the desk still prints its operator and authority",
       all(printed[name] == SETTINGS[name] for name in ("operator", "authority")), json.dumps(printed))
    start_tpm()
    done = run("ENROLD", "--listen", "127.0.0.1:0", "--authority", SETTINGS["authority"], "--certificate", CERTIFICATE)
    ok("the TPM is still enrolled", done.returncode == 0, done)
    ready = start_vault()
    ok("the same vault serves", (ready.get("vault_id"), ready.get("state")) == (f.manifest["vault_id"], "serving"),
       f.read("vault.log"))
    done = f.run("sign", "--key", "release", stdin=b"text")
    ok("its key signs as before", done.stdout == f.read("signature"), done.stderr)


def end():
    for process in reversed(processes):
        process.kill()
        process.wait()


play(test, end)
