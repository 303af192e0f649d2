#!/usr/bin/python3
"""An audit archive of version 3, a waiting request for the use of a key, and its announcement. TAP.

    team_log.py            opens 0.6.0/team-log.tar.gz
    team_log.py --write    wrote it, with the programs of commit f73ebc0e; never write it again

Ann has added Bot and then suspended it, which the vaults' logs and the archive record. The job `ci` has asked for a
signature, which needs her approval. The maintainer has told a webhook of that request.
"""
import glob
import http.server
import json
import os
import sys
import threading
import time

from packing import Writer
from released import Folder, fixture
from harness.e2e_scene import ok, play, work
from harness.waiting import CODE

ARCHIVE = fixture("0.6.0", "team-log")
SIGN = "sign", "--key", "release", "--dir", "ci"
MAINTAIN = "maintain", "--once", "--dir", "keeper"


class Chat(http.server.BaseHTTPRequestHandler):
    posts = []

    def do_POST(self):
        self.posts.append(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["text"])
        self.send_response(200)
        self.end_headers()

    def log_message(self, *args):
        pass


def announced(c, address):
    """Returns the messages that one pass of the maintainer sends."""
    Chat.posts = []
    with http.server.HTTPServer((address, 0), Chat) as chat:
        threading.Thread(target=chat.serve_forever, daemon=True).start()
        c.write("webhook", f"http://127.0.0.1:{chat.server_port}/chat\n".encode())
        c.must(*MAINTAIN, "--webhook", "webhook")
        chat.shutdown()
    os.remove(c.path("webhook"))
    return Chat.posts


def write(c):
    c.must("team", "init", "--no-passphrase", "ann")
    c.must("dev", "up", "--vaults", "2")
    c.must("team", "invite", "--out", "team.json")
    c.must("join", "team.json", "--dir", "keeper", "--no-passphrase", "--role", "maintainer", "--out", "keeper.reply")
    c.must("team", "add", "keeper.reply")
    for name, role in ("ci", "creator"), ("bot", "user"):
        c.must("join", "team.json", "--dir", name, "--no-passphrase")
        c.must("team", "add", f"{name}={name}/identity.pem.pub", "--role", role)
    c.must("team", "suspend", "bot")
    c.must("policy", "new", "signing", "--client", "ci", "--approver", "ann", "--out", "policy.json")
    c.must("key", "create", "--type", "ed25519", "--name", "release", "--replicas", "2", "--policy", "policy.json")
    time.sleep(12)
    c.must(*MAINTAIN, "--archive", "archive")
    versions = {json.loads(c.read(file).splitlines()[0])["typ"] for file in glob.glob(c.path("archive/*/*.jsonl"))}
    assert versions == {"pleiad-audit-archive-3"}
    c.write("app.bin", b"a release")
    code = CODE.search(c.run(*SIGN, "app.bin").stderr.decode())[1]
    assert len(announced(c, "127.0.0.1")) == 1
    c.must("dev", "down")
    c.write("manifest.json", json.dumps({"written": int(time.time()), "code": code}).encode())
    c.pack("./bot")


def check_history(source, *options):
    """Without vaults, the command also reports that it lacks their newest entries, and so fails."""
    lines = f.run("audit", "read", "--all", "--json", *options).stdout.splitlines()
    acts = [act for act in map(json.loads, lines) if act.get("kind") in ("ROSTER", "HOLD")]
    for kind, words in ("ROSTER", "Add bot as a user"), ("HOLD", "suspended bot"):
        found = [(act["kind"], act["member"], len(act["vaults"])) for act in acts if words in act["text"]]
        ok(f'{source}: both vaults have logged "{words}" as an act of Ann', found == [(kind, "ann", 2)], acts)


def waiting_codes():
    return [request["code"] for request in json.loads(f.run("status", "--json").stdout)["requests"]]


def check_request():
    code = f.manifest["code"]
    ok("the maintainer does not announce the request again", announced(f, f.address) == [], Chat.posts)
    os.remove(f.path("keeper/announced"))
    posts = announced(f, f.address)
    ok("without its file, it does", len(posts) == 1 and code in posts[0], posts)
    request, = json.loads(f.must("approve", "--json").stdout)
    ok("the request still waits", (request["code"], request["requester"]) == (code, "ci"), request)
    f.must("approve", request["id"], "--yes")
    ok("its approval leaves the use to the job", waiting_codes() == [code])
    f.write("signature", f.must(*SIGN, "app.bin").stdout)
    done = f.run("verify", "--key", "release", "--signature", "signature", "--dir", "ci", "app.bin")
    ok("the job then signs", done.returncode == 0, done)
    ok("which ends the request", waiting_codes() == [])


def test():
    f.set_age(30)  # The request expires within minutes.
    check_history("the archive alone", "--archive", "archive")
    f.must("dev", "up")
    check_request()
    check_history("the logs alone")
    f.must(*MAINTAIN, "--archive", "archive")
    check_history("the continued archive", "--archive", "archive")


if sys.argv[1:] == ["--write"]:
    with Writer(work, os.environ["PLEIAD"], ARCHIVE) as commands:
        write(commands)
else:
    f = Folder(work, os.environ["PLEIAD"], ARCHIVE)
    play(test, lambda: f.run("dev", "down"))
