#!/usr/bin/env python3
"""`pleiad dev up` with another build of the vault: what it moves, what it refuses, how it fails. TAP."""
import glob
import json
import os
import shutil
import signal
import socket
import subprocess

from released import Commands, secret
from harness.e2e_scene import ok, path, play, work
from write_fixture import OWNER_EXPORTS, policy_file, split

BUILD = os.path.dirname(os.path.dirname(os.environ["PLEIAD"]))
VAULTD = "pleiad-vaultd-sim"


def install(name):
    """A build of its own, whose vault program differs from every other in its last bytes."""
    os.mkdir(path(name))
    shutil.copy(os.environ["PLEIAD"], path(name))
    for program in ("simd/pleiad-simd", "registryd/pleiad-registryd"):
        os.symlink(os.path.join(BUILD, "daemons", program), path(name, os.path.basename(program)))
    with open(shutil.copy(os.path.join(BUILD, "daemons", "vaultd", VAULTD), path(name)), "ab") as f:
        f.write(name.encode())
    return Commands(work, path(name, "pleiad"))


a, b, c = install("a"), install("b"), install("c")


def vaultd(build):
    return os.path.join(os.path.dirname(build.pleiad), VAULTD)


def measurement(build):
    profile = json.loads(build.must("sim", "measure", "--as", "vault", "--", vaultd(build)).stdout)
    return profile["measurements"]["mrenclave"][0]


def recovers(build):
    build.new_anchor()
    result = build.run("key", "recover", *build.key("db"))
    return result.stdout == secret("db"), result.stderr


def processes():
    """The pids of all processes whose command line names this test's constellation."""
    found = set()
    for name in glob.glob("/proc/[0-9]*/cmdline"):
        try:
            with open(name, "rb") as f:
                found |= {int(name.split("/")[2])} if os.path.realpath(path("home")).encode() in f.read() else set()
        except OSError:
            continue
    return found


def reseal(vault, to):
    return subprocess.run([path("a", "pleiad-simd"), "--dir", path("home", "machine-1"), "--authority",
                           path("home", "authority"), "--reseal", path("home", vault), "--builds",
                           path("home", "builds"), "--to", to], capture_output=True)


def kill(build, number):
    os.kill(build.json("dev", "status")["vaults"][number - 1]["vault_pid"], signal.SIGKILL)


def while_running():
    a.must("dev", "up", "--sole-owner", "--vaults", "2", "--witnesses")
    a.new_anchor()
    split(a, "db", policy_file(a, OWNER_EXPORTS))
    old = processes()
    ok("the same build restarts nothing", a.must("dev", "up").stderr == b"" and processes() == old)
    ok("a running vault is not sealed again", b"STORE_BUSY" in reseal("vault-1", measurement(b)).stderr)
    kill(a, 1)  # its entry stays at the registry
    moved = [vault.get("resealed_from") for vault in b.json("dev", "up")["vaults"]]
    ok("another build says in JSON where the vaults came from", moved == [measurement(a)] * 2, moved)
    ok("and has replaced every process", len(old) == len(processes()) == 8 and not old & processes())
    ok("the key is there", *recovers(b))


def outside_dev_up():
    kill(b, 1)
    b.run("dev", "status")  # waits until it has ended
    for name, build in (("an earlier", a), ("a later", c)):
        result = build.run("sim", "run", "--as", "vault", "--socket", path("home", "machine-1", "simd.sock"), "--",
                           vaultd(build), "--dir", path("home", "vault-1"), "--listen", "127.0.0.1:0")
        ok(f"outside dev up {name} build cannot open the directory", b"ROOT_SEAL" in result.stderr, result.stderr)
    b.must("dev", "down")
    ok("a machine does not move another machine's vault", b"ROOT_SEAL" in reseal("vault-2", measurement(c)).stderr)
    result = reseal("none", measurement(c))
    ok("nor create a directory", result.returncode == 1 and not os.path.exists(path("home", "none")))


def interrupted():
    """A directory in place of the second vault's log stops build c after it has moved the first."""
    log = path("home", "log", "vault-2.log")
    os.remove(log)
    os.mkdir(log)
    result = c.run("dev", "up")
    ok("a move stops halfway", result.returncode == 1 and result.stderr.count(b"moved all") == 1, result.stderr)
    os.rmdir(log)
    ok("only the list of builds knows who sealed the first vault",
       measurement(c).encode() not in a.read("home/vault-1/entry.json") + a.read("home/vaults.profile"))
    builds, root = a.read("home/builds"), a.read("home/vault-1/root.sealed")
    os.remove(path("home", "builds"))
    result = a.run("dev", "up")
    ok("without it the vault is refused", result.returncode == 1 and b"ROOT_SEAL" in result.stderr, result.stderr)
    ok("with a remedy", b"add the mrenclave" in result.stderr, result.stderr)
    ok("and is unchanged", a.read("home/vault-1/root.sealed") == root and not processes())
    a.write("home/builds", b"\xef\xbb\xbf\r\n" + builds.upper().replace(b"\n", b" \r\n").rstrip())
    a.write("home/vault-2/root.sealed.new", b"cut short")
    a.must("dev", "up")
    ok("with it, as an editor saves it, a third build finishes the move", *recovers(a))


def failures():
    endpoint = a.json("dev", "status")["vaults"][1]["endpoint"]
    kill(a, 2)
    a.run("dev", "status")
    others = processes()
    with socket.create_server(("127.0.0.1", int(endpoint.split(":")[1]))):
        result = a.run("dev", "up")
        ok("a port that is taken is reported", f"listen, {endpoint}".encode() in result.stderr, result.stderr)
        ok("what was running before keeps running", processes() == others)
        a.must("dev", "down")
        result = a.run("dev", "up")
        ok("what a failed start began is stopped", result.returncode == 1 and not processes(), result.stderr)
    subprocess.run(["cp", "-a", "--sparse=always", path("home", "vault-1"), path("older")], check=True)
    a.must("dev", "up")
    ok("after all that the key is there", *recovers(a))
    a.must("dev", "down")
    shutil.rmtree(path("home", "vault-1"))
    os.rename(path("older"), path("home", "vault-1"))
    result = a.run("dev", "up")
    ok("a vault that its witness refuses after it started is reported",
       result.returncode == 1 and b"vault-1.log" in result.stderr and b"rolled-back" in result.stderr, result.stderr)
    ok("not as a timeout, and nothing is left", b"in time" not in result.stderr and not processes(), result.stderr)


def registry_ends():
    """The script says that it is ready, and ends when the configuration is made."""
    with open(path("registry"), "w") as f:
        f.write("""#!/bin/sh
echo '{"event":"ready"}'
while [ ! -e second/config.json ]; do sleep 0.01; done
echo 'out of luck'
""")
    os.chmod(path("registry"), 0o700)
    result = a.run("dev", "up", "--sole-owner", "--dir", "second", "--vaults", "1",
                   "--program", "registry=" + path("registry"))
    ok("a registry that ends is reported",
       result.returncode == 1 and b"registry.log: out of luck" in result.stderr, result.stderr)


def test():
    while_running()
    outside_dev_up()
    interrupted()
    failures()
    registry_ends()


play(test, lambda: a.run("dev", "down"))
