#!/usr/bin/python3
"""The small files that commit 9170f8e9 wrote still mean the same. TAP.

They belong to the constellation in 0.2.0/history.tar.gz, which has one vault and the key `mac`. Never write them
again. These commands made them:

    dropped, replicas     dev up --add 1; dev up --replace 2 --replicas 2
    review.json           profile review --all --out, of the archive's vaults.profile staged as `next`
    openpgp.asc           key public --format openpgp, of an Ed25519 key imported from SEED
    age-identity          key public --format age-identity, of an X25519 key imported from SEED, in WRITTEN_IN
    message.age           age, to that key
    config.json           a successor with post_quantum, log_days 30 and archive_days 7
    constellation.json    constellation add --tcb OutOfDate, in a folder of its own

0.2.0/min-tcb/constellation.json is from commit 553cf99c: constellation add --min-tcb tcb_snp=2.

clients.json was written for the agent of commit 9170f8e9. The token of each client is "the-token-of-" and its name.
"""
import glob
import http.client
import json
import os
import shutil
import signal
import ssl
import time

from released import Folder
from harness.agents import PLEIAD, Agent, b64, end, events, must, ok, play, read, run, start, until, work, write

HERE = os.path.dirname(os.path.abspath(__file__))
STORED = os.path.join(HERE, "0.2.0", "small-files")
SEED, MESSAGE, WRITTEN_IN, DAY = bytes(range(32)), "a message", b"/tmp/fixture", 86400
SNAPSHOT = "--snapshot-every", "16"
BECH32 = "QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L"
f = Folder(work, PLEIAD, os.path.join(HERE, "0.2.0", "history.tar.gz"))


def stored(name):
    return os.path.join(STORED, name)


def folder():
    """The folder lacks the replacement, as if the command that recorded it had been interrupted."""
    for name in "dropped", "replicas":
        shutil.copy(stored(name), "home")
    f.must("dev", "up")
    lost, vaults = read("home/dropped").split()[1], [line[:64] for line in read("home/vaults").split()]
    successors = f.json("vault", "list", "--signed")["statement"]["successors"]
    ok("dropped makes a new vault the successor of the lost one",
       len(vaults) == 2 and successors == [{"from": lost, "to": vaults[1]}], vaults, successors)
    for kind in "ed25519", "x25519":
        f.must("key", "import", "--type", kind, "--name", kind, "--threshold", "1", write("seed", SEED))
    f.must("key", "create", "--type", "p256", "--name", "new")
    ok("replicas puts a new key into both vaults", len(json.loads(read("home/keys/new.key"))["vaults"]) == 2)


def review(profile):
    f.must("profile", "stage", "--key", "mac", "--vault", "--name", "next", profile)
    done = f.run("profile", "promote", "--key", "mac", "--reviewed", stored("review.json"), "next")
    policy = f.json("policy", "render", "--key", "mac")[0]["policy"]
    ok("the review promotes its profile", done.returncode == 0 and "next" in policy["vault_profiles"], done.stderr)


def openpgp():
    exported = f.must("key", "public", "--key", "ed25519", "--format", "openpgp", "--user-id", "Release").stdout
    ok("the OpenPGP key is the same", exported.decode() == read(stored("openpgp.asc")), exported)
    write("signature", f.must("sign", "--key", "ed25519", "--format", "openpgp", "--signed-at", "2025-01-01T00:00:00Z",
                              write("message", MESSAGE)).stdout)
    done = run("sqv", "--keyring", stored("openpgp.asc"), "signature", "message")
    ok("the stored one verifies a new signature", done.returncode == 0, done.stderr)


def regroup(values, old, new):
    bits = "".join(f"{value:0{old}b}" for value in values)
    return [int(bits[i:i + new].ljust(new, "0"), 2) for i in range(0, len(bits), new)]


def relocate(identity):
    """The identity with its absolute path moved to this test's folder, in Bech32 (BIP-173) again."""
    prefix, data = identity.rsplit("1", 1)
    fields = bytes(regroup(map(BECH32.index, data[:-6]), 5, 8))[:len(data[:-6]) * 5 // 8]
    values = regroup(fields.replace(WRITTEN_IN, work.encode()), 8, 5)
    lower, check = prefix.lower().encode(), 1
    for value in [c >> 5 for c in lower] + [0] + [c & 31 for c in lower] + values + [0] * 6:
        top, check = check >> 25, (check & 0x1ffffff) << 5 ^ value
        for i, generator in enumerate((0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3)):
            check ^= generator * (top >> i & 1)
    return prefix + "1" + "".join(BECH32[value] for value in values + regroup([check ^ 1], 30, 5))


def age():
    write("identity", relocate(read(stored("age-identity")).split()[-1]))
    env = {**f.env, "PLEIAD_HOME": "elsewhere",
           "PATH": os.path.dirname(os.path.abspath(os.environ["AGE_PLUGIN"])) + ":" + os.environ["PATH"]}
    done = run("age", "-d", "-i", "identity", stored("message.age"), env=env)
    ok("the age identity finds its key, and opens a file", done.stdout == MESSAGE, done.stderr)


def clients():
    # The certificate is valid both at the fixture's time, for the agent, and today, for this program.
    must("faketime", "2020-01-01", "openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=billing",
         "-addext", "subjectAltName=DNS:billing,IP:" + f.address, "-days", "36500",
         "-keyout", "tls.key", "-out", "tls.crt")
    agent = Agent("run", "--listen", f.address + ":0", "--clients", stored("clients.json"), "--tls-cert", "tls.crt",
                  "--tls-key", "tls.key", "--tls-client-ca", "tls.crt", env=f.env)
    host, port = until(lambda: agent.events("listening"))[0]["address"].split(":")
    anonymous, certified = (ssl.create_default_context(cafile="tls.crt") for _ in range(2))
    certified.load_cert_chain("tls.crt", "tls.key")

    def status(client, route):
        connection = http.client.HTTPSConnection(host, port, context=certified if client == "billing" else anonymous)
        token = {} if client == "billing" else {"X-Vault-Token": "the-token-of-" + client}
        connection.request("POST", "/v1/transit/" + route, json.dumps({"input": b64(b"x")}), token)
        return connection.getresponse().status
    for client, expected in ("signer", [200, 403, 403]), ("billing", [403, 200, 403]), ("checker", [403, 403, 200]):
        got = [status(client, route) for route in ("sign/ed25519", "sign/new", "hmac/mac")]
        ok(f"the client {client} has its rights, and no others", got == expected, got)
    ok("the agent ends cleanly", agent.stop(), read(agent.log))


def record():
    f.must("constellation", "init", "--dir", "other")
    shutil.copy(stored("constellation.json"), "other")
    member = json.loads(read("other/constellation.json"))["vaults"][0]["endpoint"]
    f.run("constellation", "resume", "--dir", "other", "--skip", member)  # no vault confirms the list
    accepted = json.loads(read("other/vaults.profile"))["tcb"]
    ok("the record's TCB statuses reach the vault profile",
       sorted(accepted) == ["OutOfDate", "SWHardeningNeeded", "UpToDate"], accepted)
    f.must("constellation", "init", "--dir", "snp")
    shutil.copy(os.path.join(HERE, "0.2.0", "min-tcb", "constellation.json"), "snp")
    member = json.loads(read("snp/constellation.json"))["vaults"][0]["endpoint"]
    f.run("constellation", "resume", "--dir", "snp", "--skip", member)
    ok("and so does its minimum TCB", json.loads(read("snp/vaults.profile"))["min_tcb"] == {"tcb_snp": 2})


class Vault:
    """The first vault, run by hand because `dev up` cannot ask for a snapshot."""

    def __init__(self):
        status = f.json("dev", "status")["vaults"][0]
        self.endpoint = status["endpoint"].replace("127.0.0.1", f.address)
        self.command = read(f"/proc/{status['vault_pid']}/cmdline").split("\0")[:-1]
        self.process = None
        os.kill(status["vault_pid"], signal.SIGTERM)
        until(lambda: f.run("dev", "status").returncode != 0)

    def restart(self, *options):
        if self.process:
            self.process.terminate()
            self.process.wait()
        with open("vault.log", "w") as log:
            self.process = start(PLEIAD, "sim", "run", "--as", "vault", "--socket", "home/machine-1/simd.sock", "--",
                                 *self.command, *options, env=f.env, stdout=log, stderr=log)
        self.wait_for("ready")

    def wait_for(self, name):
        if not until(lambda: events(read("vault.log"), name)):
            raise RuntimeError(f"the vault did not report {name}: " + read("vault.log"))


def configuration(vault):
    """Only the log before the last two snapshots is archived. The vault is about to write the first."""
    vault.wait_for("snapshot")
    vault.restart()
    for _ in range(16):  # enough entries for the second
        f.must("mac", "--key", "mac")
    shutil.copy(stored("config.json"), "home")
    vault.restart(*SNAPSHOT)
    done = run("curl", "-sk", "--http2", "--curves", "X25519", f"https://{vault.endpoint}/v1/keys/{'A' * 22}")
    ok("post_quantum refuses a classical key exchange", "tls-post-quantum" in done.stdout, done.stdout, done.stderr)
    vault.wait_for("log-put-away")
    dates = {os.path.splitext(name)[1] for name in glob.glob("home/vault-1/archived.*")}
    ok("archive_days keeps archived files for a week",
       dates == {time.strftime(".%Y%m%d", time.gmtime(f.manifest["written"] + 7 * DAY))}, dates)


def test():
    profile = shutil.copy("home/vaults.profile", "next.profile")
    folder()
    vault = Vault()
    vault.restart(*SNAPSHOT)
    review(profile)
    openpgp()
    age()
    clients()
    record()
    configuration(vault)


def clean_up():
    end()
    f.run("dev", "down")


play(test, clean_up)
