#!/usr/bin/python3
"""The daemons as system services: settings files, defaults, notification, reloads and metrics."""
import os
import re
import shutil
import signal
import socket
import time
import urllib.request

from harness.production import PLEIAD, VAULTD, Machine, configure, desk, read, stop, stop_all, write
from harness.e2e_scene import WAIT_S, event, free_port, ok, path, play, until

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
REGISTRYD, WITNESSD = os.environ["REGISTRYD"], os.environ["WITNESSD"]
seen_metrics = {"up"}


class Service:
    """Does what systemd does for a unit: it names the folders and listens for notifications."""

    def __init__(self, name, program, prefix=()):
        os.makedirs(path(name, "etc"))
        self.name, self.program, self.prefix = name, program, prefix
        self.endpoint, self.metrics_at = (f"127.0.0.1:{free_port()}" for _ in range(2))
        self.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.manager.bind(path(name, "notify"))
        self.manager.settimeout(WAIT_S)
        os.mkdir(path(name, "state"), 0o700)
        self.host = Machine(CONFIGURATION_DIRECTORY=path(name, "etc"), STATE_DIRECTORY=path(name, "state"),
                            PLEIAD_UNIT_DIRECTORY=path(name, "units"), NOTIFY_SOCKET=path(name, "notify"),
                            PATH=path("bin") + ":" + os.environ["PATH"])

    def enable(self, kind, *options):
        return self.host.run(SOURCE + "/packaging/pleiad-service", "enable", kind, "--no-start",
                             "--listen", self.endpoint, "--metrics", self.metrics_at, *options)

    def start(self, *options):
        self.process = self.host.spawn(path(self.name, "log"), *self.prefix, self.program, "--system", *options)
        return self

    def notified(self, state):
        while state not in self.manager.recv(4096).decode():
            pass
        return True

    def event(self, name):
        return until(lambda: event(read(self.name + "/log"), name))

    def metrics(self):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://{self.metrics_at}/metrics") as page:
            found = {name: int(value) for name, value in re.findall(r"^(\w+) (\d+)$", page.read().decode(), re.M)}
        seen_metrics.update(found)
        return found

    def reload(self):
        self.process.send_signal(signal.SIGHUP)


def addresses():
    """Tries each option of each service that its help describes as an address."""
    for program, *needed in ((VAULTD, "--dir", "d"), (WITNESSD, "--dir", "d", "--logs", "l"),
                             (REGISTRYD, "--db", "d", "--collateral", "c")):
        names = re.findall(r"--([a-z-]+) HOST:PORT", desk.run(program, "--help").stdout)
        ok(f"{os.path.basename(program)} has addresses", "listen" in names, names)
        for name in names:
            def check(value):
                return desk.run(program, *needed, f"--{name}", value, "--check")
            ok(f"--{name} takes an address", check("127.0.0.1:443").returncode == 0)
            for value in "not an address", "127.0.0.1", "127.0.0.1:65536", "https://127.0.0.1:443", ":443", "[::1:443":
                done = check(value)
                ok(f"--check refuses --{name} {value}", done.returncode == 2 and f"--{name}: " in done.stderr, done)
        done = desk.run(program, "--lisen", "x")
        ok("a mistyped flag gets a suggestion", "(did you mean --listen?)" in done.stderr, done)


def settings_files():
    def check(content, *flags):
        with open(path("a.conf"), "wb") as f:
            f.write(content)
        return desk.run(VAULTD, "--settings", "a.conf", "--check", *flags)

    for name, content in {
        "a plain file": b"dir = d\nworkers = 3\n",
        "a BOM, CRLF and no final newline": b"\xef\xbb\xbfdir = d\r\n\r\nworkers = 3",
        "UTF-16": "dir = d\r\nworkers = 3\r\n".encode("utf-16"),
        "comments, tabs and quotes": b"# one\n\tdir=\"d # e\" # two\nworkers\t= 3 # three\nmetrics =\n",
    }.items():
        done = check(content)
        ok(f"settings: {name}", done.returncode == 0, done)
    for name, content, message in [
        ("an unknown option", b"dir = d\r\nlisen = x\r\n", r"a\.conf:2: lisen: no such setting"),
        ("a repeated option", b"dir = d\n\ndir = e\n", r"a\.conf:3: dir: already set on line 1"),
        ("a line without a value", b"[vault]\n", r"a\.conf:1: expected OPTION = VALUE"),
        ("an open quote", b"dir = \"d\n", r"a\.conf:1: dir: the quotes"),
        ("an empty address", b"listen =\n", r"a\.conf:1: listen: needs a value"),
        ("another settings file", b"settings = b.conf\n", "only for the command line"),
        ("a binary file", b"dir = d\n\0\1\2\xff\n", "save it as UTF-8"),
        ("a number out of range", b"dir = d\nworkers = 99\n", "workers takes a number from 1 to 16"),
        ("a mistyped option", b"dir = d\nlsiten = x\n", r"no such setting \(did you mean listen\?\)"),
        ("a Markdown fence", b"```ini\ndir = d\n```\n", r"a\.conf:1: remove the Markdown fence"),
        ("a quotation", b"> dir = d\n", r"a\.conf:1: the text is quoted"),
        ("a no-break space before a value", b"dir = \xc2\xa0d\n", r"a\.conf:1: replace this no-break space"),
        ("an unknown TEE", b"dir = d\ntee = sxg\n", r"a\.conf:2: tee: "),
        ("half a digest", b"dir = d\noperator = abcd\n", r"a\.conf:2: operator: "),
        ("half an id", b"dir = d\nerase = abcd\n", r"a\.conf:2: erase: "),
        ("metrics for everybody", b"dir = d\nmetrics = 0.0.0.0:9443\n", r"a\.conf:2: metrics: .*loopback"),
        ("more than 64 KiB", b"#" * 65537, r"a\.conf: .*large"),
    ]:
        done = check(content)
        ok(f"settings: {name} is refused", done.returncode == 2 and re.search(message, done.stderr), done)
    ok("a path keeps its no-break space", check("dir = a\u00a0b\n".encode()).returncode == 0)
    ok("a flag overrides the file", check(b"dir = d\nworkers = 99\n", "--workers", "2").returncode == 0)
    done = desk.run(VAULTD, "--settings", "missing.conf")
    ok("a named file must exist", done.returncode == 2 and "missing.conf" in done.stderr, done)


def enabling(vault, operator):
    file = vault.name + "/etc/vaultd.conf"
    done = vault.enable("vault", "--tee", "tpm")
    ok("a new vault is not enabled without an operator",
       done.returncode == 2 and "--operator" in done.stderr and not os.listdir(path(vault.name, "etc")), done)
    with open(path(file), "wb") as f:
        f.write("# \u00e9\r\nworkers = 1\r\n".encode("utf-16"))
    done = vault.enable("vault", "--tee", "tpm", "--operator", operator)
    ok("enabling converts UTF-16", read(file).startswith("# \u00e9\nworkers = 1\n"), done)
    write(file, "\ufeff# mine\r\nworkers = 1")
    done = vault.enable("vault", "--tee", "tpm", "--operator", operator, "--label=site=a #1")
    ok("enabling keeps earlier lines and links the drop-in",
       read(file).startswith("# mine\nworkers = 1\n") and 'label = "site=a #1"\n' in read(file)
       and "tss" in read(vault.name + "/units/pleiad-vaultd.service.d/tee.conf"), done)
    before = read(file)
    for options in ["--workers", "99"], ["--wrokers", "1"], ["--tee", "tdx"], ["--label", "a\nerase = 1"]:
        done = vault.enable("vault", *options)
        ok(f"{options!r} changes nothing", done.returncode == 2 and done.stderr and read(file) == before, done)


def vaults_as_services():
    desk.must("identity", "new")
    operator = desk.must("vault", "operator").strip()
    desk.spawn(path("simd.log"), os.environ["SIMD"], "--dir", path("machine"), "--authority", path("home/authority"))
    until(lambda: os.path.exists(path("machine/simd.sock")))
    prefix = [PLEIAD, "sim", "run", "--as", "vault", "--socket", path("machine/simd.sock"), "--"]
    vaults = [Service(f"vault{i}", VAULTD, prefix) for i in range(4)]
    first = vaults[0]
    enabling(first, operator)
    write("vault0/etc/vaultd.conf", "")
    ok("without an operator a vault exits with 78", first.start().process.wait(WAIT_S) == 78, read("vault0/log"))

    for v in vaults:
        write(v.name + "/etc/vaultd.conf",
              f"operator = {operator}\nlisten = {v.endpoint}\nmetrics = {v.metrics_at}\nworkers = 1\n")
        v.start()
    ok("with one it starts, although it has no configuration or collateral",
       all(v.notified("READY=1") and v.notified("first configuration") for v in vaults))
    configure(vaults)

    write("vault0/etc/config.json", "{}")
    first.reload()
    ok("a reload reports an invalid configuration, and the vault goes on",
       first.event("configuration")["what"].endswith("config.json") and first.metrics())
    for v in vaults:
        shutil.copy(path("config.json"), path(v.name, "etc"))
        v.reload()
    ok("a reload with a valid one asks for a restart", all(v.process.wait(WAIT_S) == 75 for v in vaults))
    ok("a vault is ready before its witnesses run, and its metrics say so",
       first.start().notified("READY=1") and first.metrics()["pleiad_witness_quorum_missing"] == 1)
    for v in vaults[1:]:
        v.start()
    ok("then all serve", all(v.notified("STATUS=Serving") for v in vaults))
    ok("and no witness lags", until(lambda: first.metrics()["pleiad_witnesses_failing"] == 0), first.metrics())

    ok("it reports its memory",
       0 < first.metrics()["pleiad_memory_peak_bytes"] < first.metrics()["pleiad_memory_size_bytes"])
    ok("there is no expiry without collateral", "pleiad_collateral_expiry_timestamp_seconds" not in first.metrics())
    shutil.copytree(path("home/authority/collateral"), path("vault0/etc/collateral"))
    first.reload()
    ok("a reload finds the first collateral and does not restart",
       first.event("collateral-renewed")
       and first.metrics()["pleiad_collateral_expiry_timestamp_seconds"] > time.time())
    write("vault0/etc/collateral/.renewed", "1970-01-02T00:00:00Z\n")
    dates = {kind: first.metrics()[f"pleiad_collateral_{kind}_timestamp_seconds"]
             for kind in ("expiry", "warning", "renewal")}
    ok("it reports the last renewal, and warns of Intel's collateral 14 days ahead",
       dates["renewal"] == 86400 and dates["expiry"] - dates["warning"] == 14 * 86400, dates)

    stop(vaults[3].process)
    stop(first.process)
    ok("a witness that is down is counted", first.start().notified("READY=1")
       and until(lambda: first.metrics()["pleiad_witnesses_failing"] == 1), read("vault0/log"))
    stop(first.process)
    shutil.copytree(path("vault0/state"), path("older"))
    vaults[3].start()
    first.start().event("ready")
    stop(first.process)
    ok("an older copy exits with 78", first.start("--dir", "older").process.wait(WAIT_S) == 78, read("vault0/log"))


def other_services():
    for kind, program, made in ("registry", REGISTRYD, "entries.db"), ("witness", WITNESSD, "witness.key"):
        service = Service(kind, program)
        done = service.enable(kind)
        ok(f"a {kind} starts with no file written by hand", done.returncode == 0
           and service.start().notified("READY=1") and os.path.exists(path(kind, "state", made)), done)
        metrics = service.metrics()
        ok("reports its disk", 0 < metrics["pleiad_disk_free_bytes"] <= metrics["pleiad_disk_size_bytes"])
        ok("and announces its end", stop(service.process) == 0 and service.notified("STOPPING=1"))
        option = "--collateral" if kind == "registry" else "--logs"
        ok(f"a missing {option} that was named is still an error",
           service.start(option, "no").process.wait(WAIT_S) == 1)


def environment_files():
    """In a network namespace of its own, because the default ports are fixed."""
    alone = ["unshare", "-rn" if os.geteuid() else "-n", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if desk.run(*alone, "true").returncode != 0:
        return ok("the default addresses # SKIP no network of its own can be made here", True)

    def listeners(service):
        service.start().notified("READY=1")
        with open(f"/proc/{service.process.pid}/net/tcp") as f:
            found = {row.split()[1] for row in f if row.split()[3] == "0A"}
        stop(service.process)
        return found

    witness = Service("earlier", WITNESSD, alone)
    found = listeners(witness)
    ok("a service without a settings file listens only on loopback", found == {f"0100007F:{8445:X}"}, found)
    write("earlier/etc/witnessd.conf", "")
    found = listeners(witness)
    ok("with one it is public and has a metrics page", found == {f"00000000:{8445:X}", f"0100007F:{9445:X}"}, found)


def test():
    os.mkdir(path("home"), 0o700)
    os.mkdir(path("machine"), 0o700)
    os.mkdir(path("bin"))
    for name, program in ("vaultd", VAULTD), ("registryd", REGISTRYD), ("witnessd", WITNESSD):
        os.symlink(program, path("bin/pleiad-" + name))
    desk.run(os.environ["SIMD"], "--new-authority", path("home/authority")).check_returncode()
    settings_files()
    addresses()
    vaults_as_services()
    other_services()
    environment_files()
    with open(SOURCE + "/packaging/prometheus/pleiad.rules.yml") as f:
        used = set(re.findall(r"\bpleiad_\w+", f.read().split("name: pleiad-agents")[0]))  # the first group
    ok("the alert rules use only metrics that exist", used and used <= seen_metrics, used - seen_metrics)


play(test, stop_all)
