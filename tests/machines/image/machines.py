"""Vault images in QEMU, started by the shell functions of docs/guides/image.md.

This process must be the first of new PID, mount and network namespaces. Their bridge has a name server, a syslog server
and a router. QEMU's arguments are the guide's, except that the processor is emulated."""
import json
import os
import re
import shutil
import socket
import subprocess
import tempfile
import threading
import time

from harness.e2e_scene import path

SOURCE = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
WAIT_S = float(os.environ.get("GUEST_BOOT_S", "900"))
EMULATOR = """#!/bin/bash
set -- "${@/#kvm/tcg}"
exec nice -n 15 /usr/bin/qemu-system-x86_64 "${@/#host/max,erms=off,la57=off}" ${CLOCK:+-rtc base=$CLOCK}
"""
# Emulated vaults on a busy machine can miss the deadline for a response. The remedy is to repeat the command.
# It also adds the second administrator's signature.
PATIENT = """#!/bin/bash
[[ "$1 $2" =~ ^(constellation.(add|update)|team.found)$ ]] && set -- "$@" --sign-with ben.pem
[[ "$1 $2" == "image settings" && $WORK_RATE ]] && echo "work-rate = $WORK_RATE"
[[ $1 == key || $1 == sign ]] || exec "$PLEIAD" "$@"
for _ in 1 2 3 4 5; do
    { errors=$("$PLEIAD" "$@" < /dev/stdin 2>&1 >&3); } 3>&1 && exit
    echo "$errors" >&2
    [[ $errors =~ OUTCOME_UNKNOWN|NET_DEADLINE ]] || break
    sleep 5
done
exit 1
"""
with open(os.path.join(SOURCE, "docs/guides/image.md")) as guide:
    BLOCKS = re.findall(r"^```sh\n(.*?)^```", guide.read(), re.M | re.S)
FUNCTIONS = "".join(re.findall(r"^\w+\(\) \{\n.*?^\}\n", "".join(BLOCKS), re.M | re.S))
ENVIRONMENT = {"PATH": path("bin") + ":/usr/sbin:/usr/bin:/sbin:/bin", "PLEIAD_PASSPHRASE_FILE": path("passphrase"),
               "PLEIAD": os.path.abspath(os.environ["PLEIAD"])}
syslog = []


def write(name, text, mode=0o600):
    os.makedirs(os.path.dirname(path(name)), exist_ok=True)
    with open(os.open(path(name), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode), "w") as f:
        f.write(text)


def run(script):
    """Its output goes through files, because the processes that it leaves would keep a pipe open."""
    with tempfile.TemporaryFile("w+") as out, tempfile.TemporaryFile("w+") as err:
        status = subprocess.run(["bash", "-euo", "pipefail", "-c", FUNCTIONS + script], cwd=path(), env=ENVIRONMENT,
                                stdin=subprocess.DEVNULL, stdout=out, stderr=err, timeout=4 * WAIT_S).returncode
        out.seek(0)
        err.seek(0)
        return subprocess.CompletedProcess(script, status, out.read(), err.read())


def must(script):
    done = run(script)
    if done.returncode:
        raise RuntimeError(f"{script}: {done.stdout}{done.stderr}{run('tail -n 8 vault*/console').stdout}")
    return done.stdout


def console(n):
    with open(path(f"vault{n}/console"), errors="replace") as f:
        return f.read()


def wait(what):
    end = time.monotonic() + WAIT_S
    while not (found := what()):
        if time.monotonic() > end:
            raise RuntimeError(run("tail -n 20 vault*/console").stdout)
        time.sleep(0.5)
    return found


def event(n, name):
    """Waits for this event on a machine's console."""
    return json.loads(wait(lambda: re.search(rf'\{{"time.*"event":"{name}".*\}}(?=\n)', console(n)))[0])


def monitor(n, command):
    must(f"echo {command} | socat - unix:vault{n}/monitor")


def collect_syslog(server):
    while True:
        syslog.append(server.recv(65536).decode())


def make_people():
    write("bin/pleiad", PATIENT, 0o700)
    write("passphrase", "a long passphrase\n")
    must("for who in ben cy; do pleiad identity new --out $who.pem; done")
    must("mkdir -m 700 gnupg; export GNUPGHOME=$PWD/gnupg; for name in dee eli fay; do"
         " gpg --batch --passphrase '' --quick-generate-key $name@example.org future-default; done")


def collect_replies():
    must("export GNUPGHOME=$PWD/gnupg; for name in dee eli fay; do"
         " pleiad join team.json --dir $name --custodian --openpgp $name@ --out $name.reply; done")


def make_site():
    # A vault limits each address's processor time. An emulated guest counts the time for which its host runs other
    # work, so on a busy host the rounds of one threshold key's creation exceed the default, with PEER_BUDGET.
    ENVIRONMENT["WORK_RATE"] = "100000"
    make_people()
    write("bin/qemu-system-x86_64", EMULATOR, 0o700)
    write("etc/qemu/bridge.conf", "allow br0\n")
    write("etc/nsswitch.conf", "hosts: files\n")
    write("etc/hosts", "".join(f"192.0.2.{n} vault{n}\n" for n in range(1, 6)))
    write("etc/swtpm-localca.conf", "".join(f"{name} = {path('issuer', file)}\n" for name, file in (
        ("statedir", ""), ("signingkey", "key.pem"), ("issuercert", "issuercert.pem"), ("certserial", "serial"))))
    for name in "ld.so.cache passwd group mke2fs.conf swtpm_setup.conf swtpm-localca.options".split():
        shutil.copy("/etc/" + name, path("etc"))
    must("mount --bind etc /etc; ip link set lo up; ip link add br0 address 52:54:00:00:02:ff type bridge;"
         "ip address add 192.0.2.100/24 dev br0; ip address add 192.0.2.254/24 dev br0; ip link set br0 up;"
         "dnsmasq --no-resolv --bind-interfaces --listen-address=192.0.2.254 --user=root --pid-file=")
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("", 514))
    threading.Thread(target=collect_syslog, args=[server], daemon=True).start()
