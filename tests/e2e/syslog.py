#!/usr/bin/python3
"""What happens to a key reaches a syslog server over TLS, by logger(1) and a real rsyslog under the configuration of the
manual page: as messages of RFC 5424, and no server of another name."""
import json, os, re, shutil, socket, ssl, subprocess, threading

from callers import SOURCE, main, ok, path, pleiad
from scene import until, work

KEY = ["--anchor", "anchor.json", "--descriptor", "key"]
NAME = "logs.example.org"
PRINTED = r"[!-~]{1,%d}"
DATA = r'-|(?:\[[!#-<>-\\^-~]{1,32}(?: [!#-<>-\\^-~]{1,32}="(?:[^"\\\]]|\\["\\\]])*")*\])+'
MESSAGE = re.compile(r"<(?:\d|[1-9]\d|1[0-8]\d|19[01])>1 \d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,6})?(?:Z|[+-]\d\d:\d\d) " +
                     " ".join(PRINTED % n for n in (255, 48, 128, 32)) + f" (?:{DATA}) (.*)\n?")


def openssl(*args):
    subprocess.run(["openssl", *args], cwd=work, check=True, capture_output=True)


def certificates():
    new = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    openssl("req", "-x509", *new, "-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=ca")
    for name in NAME, "other.example.org":
        openssl("req", "-x509", *new, "-keyout", name + ".key", "-out", name + ".pem", "-subj", "/CN=" + name, "-CA", "ca.pem",
                "-CAkey", "ca.key", "-addext", "subjectAltName=DNS:" + name, "-addext", "basicConstraints=critical,CA:FALSE")


class Server:
    """Reads frames of RFC 5425, from whoever comes."""

    def __init__(self, name):
        self.frames, self.met = [], 0
        self.tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        self.tls.load_cert_chain(path(name + ".pem"), path(name + ".key"))
        self.socket = socket.create_server(("127.0.0.1", 0))
        self.port = self.socket.getsockname()[1]
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        while True:
            plain = self.socket.accept()[0]
            try:
                with self.tls.wrap_socket(plain, server_side=True) as s, s.makefile("rb") as f:
                    while size := b"".join(iter(lambda: f.read(1).strip(), b"")):
                        self.frames.append(f.read(int(size)).decode("ascii"))
            except OSError:
                pass
            self.met += 1


class Rsyslog:
    """As the manual page has it, but for places."""

    def __init__(self, server):
        page = open(os.path.join(SOURCE, "docs/man/pleiad-audit.1")).read()
        text = page.split(".Bd -literal -offset indent\n")[1].split(".Ed\n")[0]
        with socket.create_server(("127.0.0.1", 0)) as s:
            self.port = s.getsockname()[1]
        for old, new in (('port="514"', f'port="{self.port}"'), ('port="6514"', f'port="{server.port}"'),
                         (f'target="{NAME}"', 'target="127.0.0.1"'), ("/etc/ssl/certs/ca-certificates.crt", path("ca.pem"))):
            assert text.count(old) == 1, old
            text = text.replace(old, new)
        with open(path("rsyslog.conf"), "w") as f:
            f.write(f'global(workDirectory="{work}")\n{text}')
        daemon = shutil.which("rsyslogd", path=os.environ["PATH"] + ":/usr/sbin")
        self.p = subprocess.Popen([daemon, "-n", "-f", path("rsyslog.conf"), "-i", path("rsyslog.pid")], stderr=open(path("rsyslog.log"), "a"))
        until(self.listens)

    def listens(self):
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", self.port)) == 0


def told(server, frames):
    """All that happened to the key, and so many frames or one refusal later, what came of it."""
    relay = Rsyslog(server)
    try:
        lines = follow()
        subprocess.run(["logger", "-t", "pleiad", "--rfc5424", "-S", "8KiB", "-n", "127.0.0.1", "-P", str(relay.port), "-T", "--octet-count"],
                       input=lines, check=True)
        until(lambda: server.met or len(server.frames) >= frames)
    finally:
        relay.p.kill()
        relay.p.wait()
    return lines.decode().splitlines()


def follow():
    return pleiad("audit", "follow", "--once", "--as", "owner", *KEY).stdout


def test():
    certificates()
    pleiad("dev", "up", "--sole-owner", "--vaults", "3")
    pleiad("identity", "anchor", "--out", "anchor.json")
    pleiad("key", "split", "-n", "3", "-k", "2", "--policy", os.path.join(SOURCE, "tests", "e2e", "disk.json"), "--name", "key", *KEY, input=b"s3cret")
    until(lambda: follow().count(b"\n") >= 6)
    other, server = Server("other.example.org"), Server(NAME)
    told(other, 1)
    ok("a server of another name gets nothing", other.met and not other.frames, other.frames, open(path("rsyslog.log")).read())
    lines = told(server, 6)
    found = [MESSAGE.fullmatch(f) for f in server.frames]
    ok("the right one gets messages of RFC 5424", found and all(found), *server.frames)
    ok("with each line as it was", [m[1] for m in found if m] == lines and
       sorted(json.loads(line)["kind"] for line in lines) == 3 * ["ACTIVATE"] + 3 * ["CREATE"], lines, *server.frames)


main(test)
