#!/usr/bin/env python3
"""The KV secrets that earlier agents stored still open, and old mounts are read-only until they are migrated. TAP.

    secrets_by_path.py [--new]            opens 0.2.0/kv.tar.gz, or the new mounts of 0.3.0/kv.tar.gz
    secrets_by_path.py [--new] --write    wrote it, with the first programs of that format; never write it again
"""
import glob
import json
import os
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from released import Commands, Folder
from harness.agents import UnixHTTP
from harness.e2e_scene import ok, play, until, work

HERE = os.path.dirname(os.path.abspath(__file__))
NEW = "--new" in sys.argv
ARCHIVE = os.path.join(HERE, "0.3.0" if NEW else "0.2.0", "kv.tar.gz")
LARGE = {"text": "two parts " * 6600}
AGENT = "--kv", "secret", "--kv-v1", "old", "--kv-policy", "kv.json"
FOLLOW_S = 2  # after which an agent looks for a newer roster again
CHANGES = [("PUT", "secret/data/app/db", {"data": {"n": 4}}), ("PUT", "secret/data/unused", {"data": {}}),
           ("PATCH", "secret/data/app/db", {"data": {"n": 4}}), ("DELETE", "secret/data/app/db", {}),
           *(("PUT", f"secret/{verb}/app/db", {"versions": [2]}) for verb in ("delete", "undelete", "destroy")),
           ("PUT", "secret/metadata/app/db", {"max_versions": 1}), ("DELETE", "secret/metadata/app/db", {}),
           ("PUT", "secret/config", {"max_versions": 1}), ("PUT", "old/note", {"text": "changed"}),
           ("DELETE", "old/note", {})]


def write(c):
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "3" if NEW else "2")
    c.must("policy", "new", "kv", "--client", "ann", "--out", "kv.json")
    c.must("team", "add", "--policy", "kv.json", "kv")
    for mount in ("secret", "old") if NEW else ():
        c.must("kv", "migrate", mount)
    with c.agent(*AGENT) as call:
        call("PUT", "secret/config", max_versions=7)
        for data in {"n": 1}, {"n": 2}, LARGE:
            call("PUT", "secret/data/app/db", data=data)
        call("PUT", "secret/destroy/app/db", versions=[1])
        call("PUT", "secret/delete/app/db", versions=[2])
        call("PUT", "secret/metadata/app/db", custom_metadata={"owner": "ann"})
        call("PUT", "old/note", text="kept")
        metadata = call("GET", "secret/metadata/app/db")
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "metadata": metadata}).encode())
    os.makedirs(os.path.dirname(ARCHIVE), exist_ok=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log",
                    "--exclude=./run", "-czf", ARCHIVE, "."], cwd=c.directory, check=True)


def send(method, route, **body):
    connection = UnixHTTP(f.path("run/transit.sock"))
    connection.request(method, "/v1/" + route, json.dumps(body), {"Content-Type": "application/merge-patch+json"})
    response = connection.getresponse()
    return response.status, response.read().decode()


def is_unchanged(call):
    return (call("GET", "secret/metadata/app/db") == f.manifest["metadata"]
            and call("GET", "secret/config")["max_versions"] == 7
            and call("LIST", "secret/metadata/app") == {"keys": ["db"]}
            and call("GET", "secret/data/app/db")["data"] == LARGE)


def refuse_changes(advice):
    for method, route, body in CHANGES:
        status, answer = send(method, route, **body)
        ok(f"{method} {route} asks for `{advice}`", status == 400 and advice in answer, status, answer)
    for command in ("put", "secret/app/db"), ("delete", "secret/app/db"), ("delete", "secret/app/db", "--all"):
        done = f.run("kv", *command, stdin=b"{}")
        ok(f"so does `kv {' '.join(command)}`", done.returncode == 1 and advice.encode() in done.stderr, done)


def read_until(stopped, call):
    values = []
    while not values or not stopped.is_set():
        values.append(call("GET", "secret/data/app/db")["data"])
    return values


def migrate(call):
    refuse_changes("pleiad kv migrate")
    status = json.loads(f.run("status", "--json").stdout)
    ok("the status is degraded, and names the command for each mount", status["status"] == "degraded" and
       {"pleiad kv migrate old/", "pleiad kv migrate secret/"} <= {piece["command"] for piece in status["advice"]},
       status)
    stopped = threading.Event()
    with ThreadPoolExecutor() as pool:
        reader = pool.submit(read_until, stopped, call)
        try:
            f.must("kv", "migrate", "secret")
        finally:
            stopped.set()
    ok("an agent reads throughout a migration", all(value == LARGE for value in reader.result()))


def replace_by_hand(call):
    """Follows pleiad-kv(1) for a secret that cannot be converted, here because its policy is another."""
    policy = json.loads(f.read("kv.json"))
    policy["operations"][0]["id"] = "other"
    f.write("other.json", json.dumps(policy).encode())
    f.must("team", "add", "--policy", "other.json", "other")
    other = "--policy", "other.json"
    done = f.run("kv", "migrate", "old", *other)
    ok("a migration skips a secret of another policy", done.returncode and b"old/note: it has another" in done.stderr,
       done)
    value = f.must("kv", "get", "old/note").stdout
    f.must("kv", "delete", "old/note", "--all", *other)
    f.must("kv", "put", "old/note", "--unversioned", *other, stdin=value)
    ok("it ends once that secret has been written again", f.run("kv", "migrate", "old", *other).returncode == 0)


def value_records():
    """A repair keeps a file for the record of each value in the old format."""
    return glob.glob(f.path("home/keys/kv-*.key"))


def written_paths():
    lines = f.run("audit", "read", "--all", "--json").stdout.splitlines()
    return {act.get("path") for act in map(json.loads, lines) if act.get("kind") == "SECRET"}


def await_locks(call):
    call.send_signal(signal.SIGHUP)
    ok("the agent writes every record again, so that its values are locked",
       until(lambda: {"secret/", "secret/app/db", "old/", "old/note"} <= written_paths()), written_paths())
    ok("which leaves nothing to a migration",
       json.loads(f.must("kv", "migrate", "secret", "--json").stdout)["changed"] == 0)


def test():
    f.must("dev", "up")
    with f.agent(*AGENT) as call:
        ok("the metadata, settings, paths and value are the same", is_unchanged(call))
        refuse_changes("pleiad team upgrade")
        f.must("team", "upgrade")
        f.must("team", "set", "--threshold", "1")  # Two vaults cannot have a threshold key.
        time.sleep(FOLLOW_S)
        if NEW:
            await_locks(call)
        else:
            migrate(call)
            replace_by_hand(call)
        ok("they still are", is_unchanged(call))
        call("PUT", "secret/undelete/app/db", versions=[1, 2])
        ok("the values are recovered", call("GET", "old/note") == {"text": "kept"} and
           [call("GET", f"secret/data/app/db?version={n}")["data"] for n in (1, 2, 3)] == [None, {"n": 2}, LARGE])
        ok("the same agent adds a version", call("PUT", "secret/data/app/db", data={"n": 4})["version"] == 4)
    done = f.run("repair", "--all")
    ok("a repair destroys nothing", done.returncode == 0 and b"destroy" not in done.stdout, done)
    status = json.loads(f.run("status", "--json").stdout)
    ok("nothing is left of the old format", (status["status"], status["unaccounted"]) == ("ok", 0)
       and not any("kv-" in json.dumps(piece) for piece in status["advice"] + status["items"]), status)
    before = value_records()
    f.must("dev", "down")
    f.set_age(8 * 86400)
    f.must("dev", "up")
    ok("a repair forgets the old values once the vaults have destroyed them",
       bool(before) != NEW and until(lambda: f.must("repair", "--all") and not value_records()),
       before, value_records())


if "--write" in sys.argv:
    with Commands(work, os.environ["PLEIAD"]) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
