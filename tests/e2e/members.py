"""Vaults that are each other's witnesses, each on a machine of its own: started, stopped, set back, copied."""
import json, os, shutil, signal, subprocess

import vaultd
from harness import configuration
from scene import event, free_port, ok, path, play, until
from vaultd import Machine

PLEIAD, HOME = vaultd.PLEIAD, path("home")
CONFIG, ENV = path("config.json"), {**os.environ, "PLEIAD_HOME": HOME}
AGAIN = 75  # EX_TEMPFAIL: start it again


def operator():
    return subprocess.run([PLEIAD, "vault", "operator"], env=ENV, capture_output=True, text=True, check=True).stdout.strip()


class Running(vaultd.Vault):
    """A vault that may not come to serve: nobody waits for it here."""
    all = []

    def __init__(self, machine, folder, port, config, *more):
        self.log = path("log-%d" % len(Running.all))
        command = [PLEIAD, "sim", "run", "--as", "vault", "--socket", machine.socket, "--", vaultd.VAULTD, "--dir", folder,
                   "--listen", "127.0.0.1:%d" % port, "--snapshot-every", "40"] + (["--config", config] if config else ["--operator", operator()]) + list(more)
        self.p = subprocess.Popen(command, stdout=open(self.log, "w"), stderr=subprocess.STDOUT)
        self.url = "https://127.0.0.1:%d/v1/" % port
        Running.all.append(self)

    def serves(self):
        until(lambda: '"ready"' in self.text() or self.p.poll() is not None)
        return '"ready"' in self.text()

    def has_said(self, *words):
        return until(lambda: all(w in self.text() for w in words))


class Member:
    def __init__(self, name):
        self.machine, self.folder = Machine("machine-" + name, HOME + "/authority"), path("vault-" + name)
        self.move()

    def move(self):
        self.port = free_port()
        self.at = "127.0.0.1:%d" % self.port

    def start(self, config=CONFIG, *more):
        self.now = Running(self.machine, self.folder, self.port, config, *more)
        return self.now

    def stop(self):
        return self.now.end(signal.SIGTERM)

    def save(self, name):
        """A copy of its directory, as its host can make one at any time."""
        shutil.copytree(self.folder, path(name))
        os.chmod(path(name), 0o700)

    def put_back(self, name, aside):
        os.rename(self.folder, path(aside))
        os.rename(path(name), self.folder)


def make_keys(member, client, n=1):
    made = client.calls([("POST", member.now.url + "keys", client.key()) for _ in range(n)])
    return len(made) == n and all(status == 201 for status, _ in made)


def witness(member):
    shown = subprocess.run([PLEIAD, "vault", "status", "--json", member.at], env=ENV, capture_output=True, check=True).stdout
    return configuration.witness(member.at, json.loads(shown)["evidence"])


def first_config(members):
    configuration.write(CONFIG, configuration.first(HOME, [witness(m) for m in members]), HOME)


def birth(members):
    for m in members:
        m.start(None)
    ok("vaults are born", all([m.now.serves() for m in members]))
    first_config(members)
    for m in members:
        m.stop()
        m.start()
    ok("and serve", all([m.now.serves() for m in members]), *[m.now.text() for m in members])


def next_config(old, new, changes, signers=(HOME,), retire=(), joining=()):
    was = configuration.load(path(old))
    if retire:
        changes = {**changes, **configuration.retiring(was, retire, [witness(m) for m in joining])}
    configuration.write(path(new), configuration.successor(was, changes), *signers)


def all_go_over(members, file):
    """At once, each started again when it ends for that."""
    for m in members:
        m.stop()
        m.start(file)

    def done():
        for m in members:
            if m.now.p.poll() == AGAIN:
                m.start(file)
        return all('"ready"' in m.now.text() for m in members)
    return until(done)


def succeeds(member, file):
    """It adopts the next one, ends, and serves under it when it is started again, as its service manager does."""
    member.start(file)
    until(lambda: member.now.p.poll() is not None or '"ready"' in member.now.text())
    changed = event(member.now.text(), "configuration-changed")
    return member.now.p.returncode == AGAIN and member.start(file).serves() and root(member) == changed["config_root"]


def root(member):
    return event(member.now.text(), "ready")["config_root"]


def run(test, names="abcd"):
    """test(members), and nothing is left of them."""
    os.mkdir(HOME, 0o700)
    subprocess.run([vaultd.SIMD, "--new-authority", HOME + "/authority"], check=True, stdout=subprocess.DEVNULL)
    members = []

    def begin():
        members.extend(Member(name) for name in names)
        test(members)

    def end():
        for v in Running.all:
            v.end(signal.SIGKILL)
        for m in members:
            m.machine.end()

    play(begin, end)
