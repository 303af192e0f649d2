#!/usr/bin/python3
"""The production vault and the command line under gramine_host, which answers system calls as Gramine does."""
import glob
import json
import os
import socket
import ssl
import tempfile
import time

from harness.production import (KEY, SECRET, PLEIAD, Machine, Vault, desk, grant, initialise, read, refused,
                                split_and_recover)
from harness.production import stop, stop_all, write
from harness.e2e_scene import event, ok, path, play, until

CHECKPOINT_S = 60
SETTINGS, PING, ACK = 4, 6, 1


def enclave(machine, program, **env):
    """Runs commands on a new simulated SGX machine. `program` stands in for the manifest in the measurement."""
    os.mkdir(path(machine), 0o700)
    address = path(machine, "simd.sock")
    desk.spawn(path(machine + ".out"), os.environ["SIMD"], "--dir", path(machine),
               "--authority", path("home/authority"))
    until(lambda: os.path.exists(address))
    return Machine([PLEIAD, "sim", "run", "--as", program, "--socket", address, "--", os.environ["GRAMINE_HOST"]],
                   **env)


def profile_of(machine, *options):
    return {**json.loads(machine.must("tee", "profile", "--tee", "gramine", *options)), "tee": "sim-sgx"}


def unsynced(trace, action):
    """The names that `action` was applied to, without a later sync of that name. Writes are those to the log."""
    left = set()
    for what, name in (line.split(" ", 1) for line in read(trace).splitlines()):
        if what == "sync":
            left.discard(name)
        elif what == action and (what == "rename" or name.startswith("log.0")):
            left.add(name)
    return left


def launcher():
    """packaging/gramine/start-vault, with a script in place of gramine-sgx."""
    script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../packaging/gramine/start-vault")
    os.mkdir(path("bin"))
    write("bin/gramine-sgx", '#!/bin/sh\necho "started $*"\nexec sleep 600\n')
    os.chmod(path("bin/gramine-sgx"), 0o755)
    host = Machine(PATH=path("bin") + ":" + os.environ["PATH"], PLEIAD_VAULTD_OPTIONS="--workers 1")
    with tempfile.TemporaryDirectory(dir="/dev/shm", prefix="pleiad-test.") as folder:
        refused("the launcher creates no vault on a RAM disk",
                host.but(PLEIAD_RAM_DISK="").run(script, "app", folder), "is in memory")
        first = host.spawn(path("launcher.log"), script, "app", folder, "--erase", "ID")
        until(lambda: first.poll() is not None or "started" in read("launcher.log"))
        said = read("launcher.log")
        ok("the launcher passes its options on",
           f"started app --tee gramine --dir {folder} --workers 1 --erase ID" in said, said)
        ok("warns about a RAM disk", "is in memory" in said, said)
        refused("and keeps a second enclave out of the directory", host.run(script, "app", folder), "in use")
        stop(first)


def watched(host):
    """For each epoll set of the vault under this gramine_host, the number of its descriptors."""
    vault = read(f"/proc/{host.pid}/task/{host.pid}/children").strip()
    sets = [link for link in glob.glob(f"/proc/{vault}/fd/*") if "eventpoll" in os.path.realpath(link)]
    return sorted(read(link.replace("/fd/", "/fdinfo/")).count("tfd:") for link in sets)


def frame(kind, flags, body=b""):
    return len(body).to_bytes(3, "big") + bytes([kind, flags, 0, 0, 0, 0]) + body


def connect(port, number):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    tls.set_alpn_protocols(["h2"])
    connection = tls.wrap_socket(socket.create_connection(("127.0.0.1", port), 60, (f"127.9.0.{1 + number}", 0)))
    connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0) + frame(SETTINGS, ACK))
    return connection


def answers(connection, text):
    received = b""
    connection.sendall(frame(PING, 0, text))
    while frame(PING, ACK, text) not in received and (more := connection.recv(4096)):
        received += more
    return frame(PING, ACK, text) in received


def workers_and_idle_connections():
    """Gramine polls every descriptor of a set at each wait, so a worker's set must stay small."""
    machine = enclave("machine4", "vault", GRAMINE_CORES="3")
    host = machine.spawn(path("busy.log"), os.environ["VAULTD"], "--dir", path("busy"), "--listen", "127.0.0.1:0",
                         "--operator", "1" * 64)
    until(lambda: event(read("busy.log"), "ready"))
    port, workers = int(event(read("busy.log"), "ready")["port"]), watched(host)[1:]
    ok("a vault starts a worker for each core, whatever the limit on locked memory says", len(workers) == 3, workers)
    connections = [connect(port, number) for number in range(240)]
    for round_, text in ("first", b"12345678"), ("second", b"abcdefgh"):
        ok(f"each of many connections is answered a {round_} time", all(answers(c, text) for c in connections))
        time.sleep(1)
        for busy in connections[:3]:
            answers(busy, text[::-1])
        until(lambda: watched(host)[-2] <= 1 + 8)
        ok("and the quiet ones leave their workers' sets", watched(host)[-2] <= 1 + 8, watched(host))
    for connection in connections[40:]:
        connection.close()
    until(lambda: watched(host)[-1] <= 1 + 40)
    ok("the vault notices that quiet connections close", watched(host)[-1] <= 1 + 40, watched(host))
    ok("and stops cleanly beside the others", stop(host) == 0)


def disks(app):
    reason = "disks are not supported under Gramine"
    options = ["--grant", "grant.json", "--anchor", "anchor.json"]
    refused("a new disk is refused with its reason", app.pleiad("luks", "format", *options, "new.img"), reason)
    ok("and leaves no file", not glob.glob(path("new.img*")))
    with open(path("old.img"), "wb") as image:
        image.truncate(32 << 20)
    refused("and so is an existing one", app.pleiad("luks", "format", *options, "old.img"), reason)
    ok("which stays", os.path.exists(path("old.img")))


def avoid_checkpoint():
    """All vaults write a checkpoint at each full minute of the machine's clock, and then log each other's. On a broken
    disk, those writes would lock the logs before the request arrives."""
    before_s, after_s = 15, 5
    into_window_s = (time.monotonic() + before_s) % CHECKPOINT_S
    time.sleep(max(0, before_s + after_s - into_window_s))


def test():
    launcher()
    os.mkdir(path("home"), 0o700)
    desk.run(os.environ["SIMD"], "--new-authority", path("home/authority")).check_returncode()
    workers_and_idle_connections()
    vaults = [Vault(enclave(f"machine{i}", "vault", GRAMINE_TRACE=f"trace{i}", GRAMINE_BROKEN_DISK="broken"),
                    f"vault{i}") for i in range(3)]
    options = ["--collateral", "home/authority/collateral"]
    initialise(vaults, *options)
    ok("through the Gramine back end", vaults[0].event("ready")["tee"] == "sgx")
    write("key", "8 secret bytes=!")
    refused("a file that the host names as the settings is not quoted, since it could be the sealing key",
            vaults[0].machine.run(os.environ["VAULTD"], "--settings", "key"), "key:1: no such setting")
    ok("without relying on O_DSYNC", vaults[0].event("log-open")["direct"] == "no")
    write("home/vaults.profile", json.dumps(profile_of(vaults[0].machine, "--config", "config.json")))
    desk.must("identity", "anchor", "--out", "anchor.json")

    app = enclave("machine3", "app", GRAMINE_TRACE="trace3", PLEIAD_MEASURED="anchor.json",
                  PLEIAD_MEASURED_DIGEST=desk.must("tee", "digest", "anchor.json").strip())
    grant(profile_of(app), ["export", "describe"])
    split_and_recover(app)
    refused("an anchor with another digest is refused",
            app.but(PLEIAD_MEASURED_DIGEST="00" * 32).pleiad("key", "recover", *KEY), "TEE_UNMEASURED")
    refused("a new file replaces none, although renameat2 and link are missing",
            app.pleiad("tee", "profile", "--out", "disk.key"), "FILE_EXISTS")
    disks(app)
    refused("the agent says that it does not run there",
            app.run(PLEIAD + "-agent", "--socket-dir", "sockets"), "does not run under Gramine; run it in")

    ok("a vault exits cleanly", stop(vaults[0].process) == 0)
    ok("it synced every write to its log", "write log.0" in read("trace0") and not unsynced("trace0", "write"))
    for trace, name in ("trace0", "root.sealed"), ("trace3", "disk.key"):
        ok(f"every renamed file was synced, {name} too",
           f"rename {name}\n" in read(trace) and not unsynced(trace, "rename"), unsynced(trace, "rename"))
    ok("the vault unseals again", vaults[0].start(*options).ready(), read(vaults[0].log))
    ok("and the secret is still there", app.pleiad("key", "recover", *KEY).stdout == SECRET)
    avoid_checkpoint()
    write("broken", "")
    refused("no share leaves while its log entry cannot be synced",
            app.pleiad("key", "recover", "--deadline", "2000", *KEY), "OUTCOME_UNKNOWN")


play(test, stop_all)
