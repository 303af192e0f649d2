#!/usr/bin/env python3
"""Runs the shell blocks of docs/guides/deployment.md as they stand, with the production programs.

Each host has its own network and mount namespaces and its own swtpm. `ssh` and `systemctl` are stand-ins:
the first enters a host's namespaces, and the second restarts the vault after exit status 75, as its unit does.
Everything runs in new PID, mount and network namespaces, which end with the test.
"""
import json
import os
import pty
import re
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.join(HERE, "..", "..", "..")
if os.getpid() != 1:
    isolate = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child", "--mount-proc", "--net"]
    if subprocess.run([*isolate, "true"]).returncode:
        print("1..0 # SKIP this user cannot create namespaces")
        sys.exit(0)
    os.execvp("unshare", [*isolate, sys.executable, *sys.argv])
sys.path.insert(0, os.path.join(HERE, ".."))
from scene import ok, path, play, until  # noqa: E402

HOSTS = [f"host{i}" for i in range(1, 7)]
STAND_INS = {
    "ssh": '''host=$SCENE/$1; shift
exec nsenter -t "$(cat "$host/pid")" -n -m env -C "$host" PLEIAD_TPM="swtpm:path=$host/tpm" \\
    STATE_DIRECTORY="$host/state" sh -c "$*"''',
    "systemctl": '''case "$*" in
restart\\ pleiad-vaultd*)
    (while sh -c 'echo $$ > vault.pid; exec pleiad-vaultd --system'; [ $? = 75 ]; do :; done) \\
        < /dev/null >> vault.log 2>&1 &
    for _ in $(seq 300); do grep -qs '"ready"' vault.log && exit; sleep 0.1; done
    exit 1 ;;
disable\\ --now\\ pleiad-vaultd) kill -KILL "$(cat vault.pid)" && ip link set eth0 down ;;
esac''',
    "systemd-sysusers": "",
    "systemd-tmpfiles": "",
}
env = {"PATH": path("bin") + ":/usr/sbin:/usr/bin:/sbin:/bin", "SCENE": path(),
       "PLEIAD_PASSPHRASE_FILE": path("passphrase")}


def run(command, **options):
    return subprocess.run(["bash", "-euo", "pipefail", "-c", command], cwd=path("desk"), env=env, text=True,
                          capture_output=True, timeout=500, **options)


def must(command):
    done = run(command)
    if done.returncode:
        raise RuntimeError(f"{command}: {done.stderr}")
    return done.stdout


def write(name, text):
    with open(name, "w") as f:
        f.write(text)


def make_desk():
    for folder in "bin", "desk", "etc", "etc/pleiad":
        os.mkdir(path(folder))
    for name, body in STAND_INS.items():
        write(path("bin", name), "#!/bin/sh\n" + body + "\n")
        os.chmod(path("bin", name), 0o700)
    for program in os.environ["PLEIAD"], os.environ["VAULTD"], os.path.join(ROOT, "packaging", "pleiad-service"):
        os.symlink(os.path.abspath(program), path("bin", os.path.basename(program)))
    write(path("passphrase"), "a long passphrase\n")
    os.chmod(path("passphrase"), 0o600)
    shutil.copy("/etc/ld.so.cache", path("etc"))
    write(path("etc", "nsswitch.conf"), "hosts: files\n")
    write(path("etc", "hosts"), "".join(f"192.0.2.{i} {host}\n" for i, host in enumerate(HOSTS, 1)))
    must(f"mount --bind {path('etc')} /etc; ip link set lo up; ip link add lan type bridge;"
         "ip address add 192.0.2.100/24 dev lan; ip link set lan up")


def make_host(number, host, image):
    home = path(host)
    shutil.copytree(path("etc"), home + "/etc")
    os.mkdir(home + "/state", 0o700)
    holder = subprocess.Popen(["unshare", "--net", "--mount", "sh", "-ec", f"mount --bind {home}/etc /etc;"
                               f"mount -t tmpfs run /run; mkdir -p /run/systemd/system; echo $$ > {home}/pid;"
                               "exec sleep infinity"], env=env)
    subprocess.Popen(["swtpm", "socket", "--tpm2", "--tpmstate", f"dir={home}",
                      "--flags", "not-need-init,startup-clear",
                      "--server", f"type=unixio,path={home}/tpm", "--ctrl", f"type=unixio,path={home}/tpm.ctrl"],
                     env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    until(lambda: run(f"test -s {home}/pid; tpm2_pcrread -T swtpm:path={home}/tpm sha256:11").returncode == 0)
    must(f"tpm2_pcrextend -T swtpm:path={home}/tpm 11:sha256={image * 64};"
         f"ip link add {host} type veth peer name eth0 netns {holder.pid}; ip link set {host} master lan up;"
         f"ssh {host} 'ip link set lo up && ip address add 192.0.2.{number}/24 dev eth0 && ip link set eth0 up'")


def follow_guide():
    with open(os.path.join(ROOT, "docs", "guides", "deployment.md")) as f:
        blocks = re.findall(r"^```sh\n(.*?)^```", f.read(), re.M | re.S)
    keyboard, terminal = pty.openpty()
    os.write(keyboard, b"yes\nyes\n")  # to the measurement, and to the removal
    done = run("".join(f"{block}cp .pleiad/anchor.json anchor-{i}\n" for i, block in enumerate(blocks)), stdin=terminal)
    logs = run("tail -n 5 ../host*/vault.log").stdout
    for i, block in enumerate(blocks):
        if not ok(f"block {i + 1} works: {block.splitlines()[-1]}", os.path.exists(path("desk", f"anchor-{i}"))):
            raise RuntimeError(logs + done.stderr)
    ok("it asked for both confirmations", done.stderr.count("Type yes") == 2, done.stderr)


def check_result():
    status = json.loads(must("pleiad constellation status --json"))
    ok("hosts 3 to 6 serve", [(v["endpoint"], v["state"]) for v in status["vaults"]] ==
       [(host + ":8443", "serving") for host in HOSTS[2:]], status)
    done = run("pleiad drill --all; pleiad key recover --key db | cmp - secret")
    ok("both keys have all their vaults again", done.returncode == 0, done)
    done = run("pleiad key public --key release > release.pem; pleiad sign --key release --format raw secret > raw;"
               "openssl pkeyutl -verify -pubin -inkey release.pem -rawin -in secret -sigfile raw")
    ok("OpenSSL verifies a signature", done.returncode == 0, done)
    done = run("cmp anchor-0 .pleiad/anchor.json; mkdir -m 700 app; cp -r .pleiad/roots app;"
               "pleiad sign --dir app --anchor anchor-0 --identity .pleiad/identity.pem --key .pleiad/keys/release.key"
               " secret | cmp - signature")
    ok("the first anchor finds the current vaults", done.returncode == 0, done)
    before = must("cat .pleiad/*.json")
    for address in "host2", "host3:1", "host7":
        done = run("pleiad constellation add " + address)
        ok(f"the wrong address {address} is named, and changes nothing",
           done.returncode and address in done.stderr and must("cat .pleiad/*.json") == before, done)
    must("ssh host2 'ip link set eth0 up; systemctl restart pleiad-vaultd'")
    until(lambda: run("pleiad vault status host2:8443 2>&1 | grep WITNESSES_AWAITED").stdout)
    refusals = until(lambda: run("grep '\"witness\"' ../host2/vault.log | tail -n 3 | grep -v cosigns").stdout)
    done = run("pleiad vault status host2:8443")
    ok("the lost host does not serve when it comes back", refusals and "WITNESSES_AWAITED" in done.stderr, done)


def test():
    make_desk()
    for number, host in enumerate(HOSTS, 1):
        make_host(number, host, "b" if host == "host6" else "a")
    follow_guide()
    check_result()


def end():
    """Nothing: the kernel ends every process of a PID namespace with its first one."""


play(test, end)
