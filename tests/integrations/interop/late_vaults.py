#!/usr/bin/python3
"""A refused connection is tried again until the deadline, unless enough other vaults have answered."""
import os
import signal
import subprocess
import time

from harness.e2e_callers import PLEIAD, env, home, main
from commands import must, owner_policy, run, save
from harness.e2e_scene import WAIT_S, ok, until, work

KEY = ["--anchor", "anchor.json", "--descriptor", "key"]
FOR_EVER = ["--deadline", "600000"]  # a command that waited for it would time the test out
DEFAULT_DEADLINE_S = 5


def stop(*names):
    for name in names:
        with open(os.path.join(home, "run", name + ".pid")) as f:
            pid = int(f.read().split()[0])
        os.kill(pid, signal.SIGTERM)
        until(lambda: ended(pid))


def ended(pid):
    try:
        with open(f"/proc/{pid}/stat") as f:
            return f.read().rpartition(")")[2].split()[0] == "Z"
    except OSError:
        return True


def start(*args):
    with open(os.path.join(work, "secret"), "rb") as stdin:
        return subprocess.Popen([PLEIAD, *args], env=env, cwd=work, stdin=stdin, stdout=subprocess.PIPE)


def test():
    must("dev", "up", "--sole-owner", "--replicas", "1", "--threshold", "1", "-n", "3")
    must("identity", "anchor", "--out", "anchor.json")
    save("secret", b"s3cret")
    split = ["key", "split", "-k", "2", "--policy", save("policy.json", owner_policy()), "--anchor", "anchor.json"]
    must(*split, "-n", "3", "--name", "k", "--descriptor", "key", stdin=b"s3cret")
    must("key", "create", "--name", "signer", "--type", "ed25519")
    recover = ["key", "recover", "--as", "owner", *KEY]

    stop("vault-1")
    done = run(*recover, *FOR_EVER, "--linger", "60000")
    ok("recover does not wait for a vault that it does not need", done.stdout == b"s3cret", done.stderr)
    done = run("key", "status", "--as", "owner", *KEY, *FOR_EVER)
    ok("nor does status, which names it", "NET_CONNECT" in done.stderr + done.stdout.decode(), done.stderr)
    done = run(*split, "-n", "2", "--name", "two", "--descriptor", "two", *FOR_EVER, stdin=b"s3cret")
    ok("nor does a split over fewer vaults", done.returncode == 0, done.stderr)

    stop("vault-2", "vault-3", "registry-0")
    with open(os.path.join(home, "vaults")) as f:
        endpoint = f.read().split()[-1].rpartition("@")[2]
    done = run("vault", "status", endpoint, "--deadline", "100")
    ok("vault status reports the refusal at its deadline", done.returncode == 3 and "NET_CONNECT" in done.stderr,
       done.stderr)
    done = run(*recover, "--deadline", "500")
    ok("at the deadline the refusal is reported", done.returncode == 3 and "NET_CONNECT" in done.stderr, done.stderr)
    waiting = {
        "recover": start(*recover, *FOR_EVER),
        "split": start(*split, "-n", "3", "--name", "late", "--descriptor", "late", *FOR_EVER),
        "sign": start("sign", "--key", "signer", *FOR_EVER),
        "vault status": start("vault", "status", endpoint, *FOR_EVER),
    }
    time.sleep(DEFAULT_DEADLINE_S + 1)
    ok("commands wait while the vaults are down", all(p.poll() is None for p in waiting.values()))
    must("dev", "up")
    for name, p in waiting.items():
        out = p.communicate(timeout=WAIT_S)[0]
        ok(f"{name} succeeds once they are back", p.returncode == 0 and (name != "recover" or out == b"s3cret"))


main(test)
