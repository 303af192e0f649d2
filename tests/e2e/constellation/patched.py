#!/usr/bin/env python3
"""A team patches four SGX hosts that Intel rates out of date, by the steps of docs/RUNBOOK.md."""
import os
import subprocess

from membership import SECRET, SIMD, c, changes, end, new_host, refused, usable
from harness.e2e_scene import ok, play, until

# It names the host to this test, and waits for the answer.
ASK = 'echo "$PLEIAD_ENDPOINT"; read -r _ < patched'


def states():
    return [line.split()[4] for line in c.run("constellation", "status").stdout.decode().splitlines()[1:5]]


def patch(host):
    """New microcode changes the sealing key. The simulator's stays, so the sealed root is spoiled instead."""
    host.kill()
    c.write(host.disk + "/root.sealed", os.urandom(240))
    host.rate("UpToDate")


def update(hosts):
    os.mkfifo(c.path("patched"))
    command = subprocess.Popen([c.pleiad, "constellation", "update", "--reboot", "--run", ASK, "--wait", "120"],
                               cwd=c.directory, env=c.env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    by_address, output = {host.endpoint: host for host in hosts}, []
    for line in command.stdout:
        output.append(line)
        if line.strip() in by_address:
            patch(by_address[line.strip()])
            c.write("patched", b"\n")
    ok("the update passes through every host", command.wait() == 0, *output)


def test():
    c.must("team", "init", "ann", "--no-passphrase")
    operator = c.json("constellation", "init")["operator"]
    subprocess.run([SIMD, "--new-authority", c.path("home", "authority")], check=True, capture_output=True)
    hosts = [new_host(operator) for _ in range(4)]
    c.must("constellation", "add", *[host.endpoint for host in hosts], "--yes")
    c.must("key", "split", "--name", "db", "-k", "3", "-n", "4", stdin=SECRET)
    for host in hosts:
        host.rate("OutOfDate")
    ok("clients refuse all four", until(lambda: states() == ["unaccepted"] * 4), states())
    changes("the team accepts the rating", hosts, "set", "--tcb", "OutOfDate")
    refused("the default before the hosts are patched", "--tcb OutOfDate", "set", "--tcb", "UpToDate")
    update(hosts)
    opened = [host.events("opened") for host in hosts]
    ok("peers opened each, although some were out of date", all(e and e[-1]["by"] == "peers" for e in opened), opened)
    changes("the team returns to the default", hosts, "set", "--tcb", "UpToDate")
    usable("the key is usable")


play(test, end)
