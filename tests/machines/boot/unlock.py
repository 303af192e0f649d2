#!/usr/bin/env python3
"""pleiad luks unlock on simulated machines: the table, retries, approvals, revocation and the fallback."""
import json
import os
import pty
import re
import shutil
import subprocess
import urllib.request

from harness.e2e_luks import Header
from harness.compat_released import Commands
from harness.e2e_scene import ok, path, play, until, work

HERE = os.path.dirname(os.path.abspath(__file__))
c = Commands(work, os.environ["PLEIAD"])
CRYPTSETUP = shutil.which("cryptsetup", path=os.environ["PATH"] + ":/usr/sbin:/sbin")
UNLOCKED, TYPED = "unlocked with the vaults' key", "unlocked with a passphrase"
running = []


def on(machine):
    return ["sim", "run", "--as", machine, "--measured", "anchor.json", "--", c.pleiad, "luks"]


def table(*lines):
    c.write("home/lukstab", "".join(line.replace("@", work + "/") + "\n" for line in lines).encode())


class Unlock:
    """The command in the background, with a terminal as its input."""

    def __init__(self, machine="web1", askpass="right"):
        self.keyboard, terminal = pty.openpty()
        with open(path("log"), "w") as log:
            self.process = subprocess.Popen(
                [c.pleiad, *on(machine), "unlock", "--test", "--requests", "requests", "--askpass", "./" + askpass],
                cwd=work,
                env=c.env,
                stdin=terminal,
                stdout=log,
                stderr=log,
            )
        os.close(terminal)
        running.append(self.process)

    @property
    def log(self):
        return c.read("log").decode()

    def says(self, pattern):
        until(lambda: re.search(pattern, self.log) or self.process.poll() is not None)
        return re.search(pattern, self.log)

    def type(self, keys):
        os.write(self.keyboard, keys)

    def ends(self, name, pattern, status=0):
        until(lambda: self.process.poll() is not None)
        ok(name, self.process.poll() == status and re.search(pattern, self.log, re.S), self.log)
        self.process.kill()
        os.close(self.keyboard)


def bind(machine, policy):
    c.write(machine + ".json", json.dumps(policy).encode())
    c.write("profile", c.must("sim", "measure", "--as", machine, "--measured", "anchor.json", "--", c.pleiad).stdout)
    c.must(
        "grant",
        "issue",
        "--policy",
        machine + ".json",
        "--set",
        "profiles.first-boot=@profile",
        "--set",
        "profiles.install=@profile",
        "--out",
        machine + ".grant",
    )
    c.write(machine + ".img", bytes(3 << 20))
    subprocess.run(
        [
            CRYPTSETUP,
            "-q",
            "luksFormat",
            "--pbkdf",
            "pbkdf2",
            "--pbkdf-force-iterations",
            "1000",
            "--offset",
            "4096",
            "--key-file",
            "-",
            path(machine + ".img"),
        ],
        input=b"sesame",
        check=True,
        stdout=subprocess.DEVNULL,
    )
    c.must(
        *on(machine),
        "bind",
        "--anchor",
        "anchor.json",
        "--grant",
        machine + ".grant",
        "-n",
        "3",
        "--name",
        machine,
        "--key-file",
        "-",
        machine + ".img",
        stdin=b"sesame",
    )


def manager(name):
    subprocess.run(
        ["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", path(name + ".pem")],
        check=True,
    )
    digest = subprocess.check_output(
        ["sh", "-c", 'openssl pkey -in "$0" -pubout -outform DER | sha256sum', path(name + ".pem")]
    )
    return {"kind": "key", "spki_sha256": digest[:64].decode()}


def set_up():
    c.must("dev", "up", "--sole-owner", "--vaults", "3")
    shutil.copy(path("home/anchor.json"), work)
    for name, text in ("right", "sesame"), ("wrong", "barley"):
        c.write(name, f'#!/bin/sh\necho "$1" >&2; echo {text}\n'.encode())
        os.chmod(path(name), 0o700)
    with open(os.path.join(HERE, "../../../examples/boot/machine.json")) as f:
        policy = json.load(f)
    bind("web1", policy)
    policy["principals"]["managers"] = {name: manager(name) for name in ("ann", "ben")}
    policy["operations"][0]["when"] = {"approvals": {"of": ["managers/*"], "at_least": 2, "fresh_for": "15m"}}
    bind("web2", policy)


def tables():
    text = '# disks\r\n\r\n root\tUUID="12"  key  initramfs, discard  # why\r\ndata /dev/x key header=/h,wait=1m'
    for encoding in "utf-8-sig", "utf-16":
        c.write("home/lukstab", text.encode(encoding))
        ok(f"a table in {encoding} with CRLF is read", c.run("luks", "unlock", "--list").stdout == b"root\ndata /h\n")
    ok("--initramfs selects its disks", c.run("luks", "unlock", "--list", "--initramfs").stdout == b"root\n")
    ok("an unknown name is refused", b"no disk called swap" in c.run("luks", "unlock", "swap").stderr)
    for line, why in [
        ("b /dev/b", "NAME DEVICE KEY"),
        ("b sdb key", "absolute path"),
        ("a /dev/b key", "earlier line"),
        ("../b /dev/b key", "/dev/mapper"),
        ("b /dev/b key luks", "the options are"),
        ("b /dev/b key wait=soon", "wait=forever"),
    ]:
        table("a /dev/a key", line)
        done = c.run("luks", "unlock", "--list")
        ok(
            f"`{line}` is refused with its place",
            done.returncode == 2 and re.search(f"lukstab:2: .*{why}", done.stderr.decode()),
            done.stderr,
        )


def files():
    def listed(settings):
        c.write("home/luks.env", settings.encode())
        return c.run("luks", "unlock", "--list-files", "--initramfs").stdout.decode().split()

    table("root /dev/a key initramfs,header=/h", "swap /dev/b key initramfs,header=/dev/c", "x /dev/d key header=/i")
    for name, settings, expected in [
        ("an anchor of any name and a header file", "PLEIAD_LUKS_ANCHOR=owner.json", [path("home/owner.json")]),
        ("every measured file, but no client key", "PLEIAD_MEASURED=/a:/b\nPLEIAD_LUKS_IDENTITY=/key", ["/a", "/b"]),
        ("an anchor that is not measured", "PLEIAD_LUKS_INSECURE_ANCHOR=/a", ["/a"]),
    ]:
        found = listed(settings)
        ok("the initramfs gets " + name, found == expected + ["/h"], found)
    os.remove(path("home/luks.env"))


def fallback():
    table("root @web1.img web1")
    Unlock("other").ends(
        "another program is refused, told why, and asked", f"DENIED.*refuse this machine.*Passphrase.*{TYPED}"
    )
    Unlock("other", "wrong").ends("three wrong passphrases end it", r"\A(.*?LUKS_PASSPHRASE){3}\]\n\Z", 1)
    table("root @web1.img web1 no-passphrase")
    Unlock("other").ends("no-passphrase does not ask", "stays locked", 1)
    table("root @web1.img web1", "data @web2.img web1")
    Unlock().ends(
        "if one disk has another key, none gets the vaults' key", rf"\A(?!.*{UNLOCKED}).*LUKS_TOKEN.*root: {TYPED}"
    )
    table("root @web1.img web1 initramfs")
    done = subprocess.run(
        [c.pleiad, "luks", "unlock", "--initramfs", "--askpass", path("right")],
        env={**c.env, "PLEIAD_TPM": "swtpm:path=" + path("absent")},
        capture_output=True,
    )
    ok(
        "the initramfs does not ask while it cannot invalidate the TPM",
        done.returncode == 1 and b"pleiad.tpm=broken" in done.stderr and b"Passphrase" not in done.stderr,
        done.stderr,
    )
    header = Header(path("web1.img"))
    header.json["keyslots"]["0"]["area"]["encryption"] = "cipher_null-ecb"
    header.save(path("null.img"))
    table("root @null.img web1")
    Unlock().ends(
        "nobody is asked for the passphrase of a header with a null cipher", r"\A(?!.*Passphrase for).*LUKS_UNSAFE", 1
    )


def sign(name, request, out):
    c.must("approval", "sign", request, "--identity", name + ".pem", "--yes", "--out", out)


def approvals():
    table("root @web2.img web2")
    unlock = Unlock("web2")
    unlock.says("press r")
    shutil.copy(path("requests/root/request.json"), path("old.json"))
    unlock.type(b"p")
    unlock.ends("p ends the wait for an approval", TYPED)

    unlock = Unlock("web2")
    unlock.says("press r")
    sign("ann", "old.json", "requests/root/old.json")
    ok("an approval of an earlier boot is not used", unlock.says("old.json.*the waiting request is"), unlock.log)
    sign("ann", "requests/root/request.json", "requests/root/ann.json")
    ok("one of two approvals is not enough", unlock.says("waiting for more"), unlock.log)
    unlock.type(b"r")
    c.write("printed.json", unlock.says(r"\n(\{.*\})\n")[1].encode())
    sign("ben", "printed.json", "ben.json")
    unlock.type(b'{"wrong": "}"}')
    ok("a wrong paste is reported", unlock.says("the pasted approval"), unlock.log)
    unlock.type(re.sub(b"(.{80})", b"\\1\r\n", c.read("ben.json")))
    unlock.ends("the second, pasted with line breaks, opens the disk", UNLOCKED)
    ok("and the request is removed", not os.listdir(path("requests")))


def call(url, secret, body=None):
    origin = {} if "/inbox" in url else {"Origin": url[: url.index("/api")]}
    request = urllib.request.Request(url, body, {"Authorization": "Bearer " + secret, **origin})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        return response.read()


def inbox():
    running.append(
        subprocess.Popen(
            [c.pleiad, "console", "--listen", "127.0.0.1:0", "--json"],
            cwd=work,
            env=c.env,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
    )
    hello = json.loads(running[-1].stdout.readline())
    url, token = hello["url"], c.read("home/console/token").decode().strip()
    c.write("home/luks.env", f"PLEIAD_LUKS_CONSOLE={url}\n".encode())
    unlock = Unlock("web2")
    ok("a missing token of the console is named", unlock.says("console-token"), unlock.log)
    unlock.type(b"p")
    unlock.ends("and the boot went on waiting", TYPED)

    c.write("home/console-token", token.encode())
    unlock = Unlock("web2")
    c.write("posted.json", call(f"{url}/inbox/{unlock.says('approve it at .*([0-9a-f]{64})')[1]}", token))
    for name in "ann", "ben":
        sign(name, "posted.json", name + "-posted.json")
        call(url + "/inbox", token, c.read(name + "-posted.json"))
    unlock.ends("approvals arrive through the console", UNLOCKED)

    unlock = Unlock("web2")
    invitation = json.dumps({"invitation": hello["link"].rsplit("/", 1)[1]}).encode()
    session = json.loads(call(url + "/api/session", "none", invitation))["session"]
    call(f"{url}/api/requests/{unlock.says('approve it at .*([0-9a-f]{64})')[1]}/decline", session, b"{}")
    unlock.ends("declining ends the wait", f"was declined.*{TYPED}")
    os.remove(path("home/luks.env"))


def revocation():
    c.must("key", "freeze", "--key", "web2.img")
    table("root @web2.img web2")
    Unlock("web2").ends(
        "a machine whose key is frozen is refused", rf"\A(?!.*approval of).*refuse this machine.*{TYPED}"
    )
    table("root @web1.img web1")
    Unlock().ends("while the other machine boots", UNLOCKED)


def waiting():
    table("root @late.img web1")
    stopped = [int(c.read(f"home/run/vault-{i}.pid").split()[0]) for i in (1, 2)]
    unlock = Unlock()
    ok("it waits for the device", unlock.says("waiting for the device"), unlock.log)
    os.link(path("web1.img"), path("late.img"))
    unlock.ends("and opens it when it appears", UNLOCKED)
    table("spare @gone.img spare nofail,wait=0s\nroot @web1.img web1")
    Unlock().ends("a missing nofail disk keeps no other locked", f"spare: going on without.*{UNLOCKED}")
    table("spare @gone.img spare nofail,wait=0s")
    Unlock().ends("but the only disk is never skipped", "gave up waiting for the device", 1)
    for pid in stopped:
        os.kill(pid, 9)
    table("root @web1.img web1 wait=0s")
    Unlock().ends("without vaults it gives up after its wait", f"gave up waiting for .*vaults.*{TYPED}")
    table("root @web1.img web1")
    unlock = Unlock()
    unlock.says("waiting for .*vaults")
    c.must("dev", "up")
    unlock.ends("and goes on if they come back in time", UNLOCKED)


def test():
    set_up()
    for part in tables, files, fallback, approvals, inbox, revocation, waiting:
        part()


def end():
    for process in running:
        process.kill()
    c.run("dev", "down")


play(test, end)
