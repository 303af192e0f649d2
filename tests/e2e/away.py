#!/usr/bin/python3
"""Files of a vault's directory are away for one start: moved by somebody, or a restore that is half done. It says so and
stops, and with them put back it serves all keys, also where that start was the one to draw new keys for the log."""
import os, shutil, signal, ssl, subprocess, time

import vaultd
from put_away import DAY, ahead, away, busy, end, files, running, start
from scene import event, ok, path, play, until
from vaultd import Client, Machine

CONFIG = '{"f":0,"list":[]},"limits":{"reseal_days":30}'


def dated(vault, days):
    """Does the clock stand within the life of the vault's certificate?"""
    pem = ssl.get_server_certificate(("127.0.0.1", int(vault.url.split(":")[2].split("/")[0])))
    said = subprocess.run(["openssl", "x509", "-noout", "-dates"], input=pem, check=True, capture_output=True, text=True).stdout
    begin, end = (ssl.cert_time_to_seconds(line.partition("=")[2]) for line in said.splitlines())
    return begin <= time.time() + days * DAY <= end


def later(first, days):
    """The same owner, whose certificate would have ended."""
    ahead(days)
    return Client("owner-%d" % days, 72000, "0", CONFIG, "host", first.dir, str(days * DAY))


def test():
    os.environ["PL_CLOCK"] = path("clock")
    ahead(0)
    subprocess.run([vaultd.SIMD, "--new-authority", path("authority")], check=True, stdout=subprocess.DEVNULL)
    machine, folder = Machine("machine", path("authority")), path("vault")
    running.append(machine.simd)
    owner = Client("owner", 72000, "0", CONFIG)
    config = owner.config

    vault = start(machine, folder, config)
    made = owner.call("POST", vault.url + "keys", owner.key())
    key = vaultd.handle_of(made[1])
    ok("a key is made", owner.call("POST", f"{vault.url}keys/{key}/activate", {})[0] == 200, made)
    vault.end(signal.SIGTERM)
    said = away(machine, folder, config, [f for f in os.listdir(folder) if f != "root.sealed"])
    ok("a sealed root alone is no first start", "STORE_LOG_MISSING" in said, said)

    vault = start(machine, folder, config)
    ok("there is a snapshot", vault.url and busy(vault, owner, key), vault.text())
    vault.end(signal.SIGTERM)
    now = later(owner, 40)
    said = away(machine, folder, config, files(folder, "log.0")[-1:])
    ok("the log ends before its snapshot", "STORE_LOG_SHORT" in said or "SNAPSHOT_CHAIN" in said, said)

    vault = start(machine, folder, config)
    renewed = event(vault.text(), "resealed")
    ok("put back, it starts, and log and snapshots get new keys", vault.url and renewed and busy(vault, now, key), vault.text())
    vault.end(signal.SIGTERM)
    said = away(machine, folder, config, [f for f in files(folder, "log.0") if int(f[4:20], 16) < int(renewed["from_epoch"])])
    ok("it names what is missing", "STORE_SEGMENT" in said, said)

    vault = start(machine, folder, config)
    got = now.call("POST", f"{vault.url}keys/{key}/export", {}) if vault.url else None
    ok("with all of it back the key is served", got and got[0] == 200, got, vault.text())
    vault.end(signal.SIGTERM)

    ahead(38)  # its machine's clock, two days late, is set right while it serves
    vault = start(machine, folder, config)
    ahead(40)
    ok("a certificate that the clock has left is replaced", until(lambda: dated(vault, 40)), vault.text())
    vault.end(signal.SIGTERM)


play(test, end)
