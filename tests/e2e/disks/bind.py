#!/usr/bin/env python3
"""pleiad luks bind, unbind, list and add-passphrase, and the token plugin, on containers of the real cryptsetup. TAP.

With "kills" as its argument, it kills bind and unbind before every change that they make to a file."""
import base64
import contextlib
import fcntl
import glob
import json
import os
import pty
import shutil
import signal
import subprocess
import sys
import tempfile
import zlib

from harness.killing import CHANGES, can_kill, kill
from harness.e2e_luks import EXAMPLES, PLEIAD, Header, app, beside, digest, ok, opens, run, said, tap, traced_changes

CRYPTSETUP = shutil.which("cryptsetup", path=os.environ["PATH"] + ":/usr/sbin:/sbin")
CHEAP = ("--pbkdf", "pbkdf2", "--pbkdf-force-iterations", "1001")
LIKE_A_SPLIT_KEY = ("--pbkdf-force-iterations", "1000")
DATA_AT, DATA = 3 << 20, b"plain data " * 5957 + b"123456789"
# The simulator predicts a measurement from what the loader maps, so all that cryptsetup loads later is preloaded.
PRELOAD = ":".join(
    [
        os.environ["PLUGIN_PATH_LIB"],
        os.environ["LIBPLEIAD_SIM"],
        os.environ["PLUGIN"],
        *glob.glob("/usr/lib/*/ossl-modules/legacy.so"),
    ]
)


def write(path, content):
    with open(path, "wb") as f:
        f.write(content)
    return path


def read(path):
    with open(path, "rb") as f:
        return f.read()


def cryptsetup(*args):
    return run(CRYPTSETUP, "--batch-mode", "--disable-external-tokens", *args)


def plugged(*args, name="billing", env=None):
    """cryptsetup with the plugin, as an attested program."""
    return run(
        PLEIAD,
        "sim",
        "run",
        "--as",
        name,
        "--measured",
        "anchor.json",
        "--",
        CRYPTSETUP,
        "--batch-mode",
        *args,
        env={"LD_PRELOAD": PRELOAD, **(env or {})},
    )


def plugin_opens(file, *more, **how):
    return plugged("open", "--test-passphrase", "--token-only", *more, file, **how)


def passphrase_opens(file, key_file="pass", *more):
    return cryptsetup("open", "--test-passphrase", "--key-file", key_file, *more, file).returncode == 0


def kill_keyslot(file, keyslot):
    subprocess.run([CRYPTSETUP, "--batch-mode", "luksKillSlot", file, keyslot], stdin=subprocess.DEVNULL, check=True)


def create(file, *more):
    """A container with cryptsetup's default 16 KiB of metadata, a passphrase and some bytes of data."""
    write(file, bytes(DATA_AT) + DATA)
    r = cryptsetup("luksFormat", *CHEAP, "--key-file", "pass", "--offset", str(DATA_AT // 512), *more, file)
    assert r.returncode == 0, r
    return file


def copy(source, target):
    shutil.copyfile(source, target)
    return target


def bind(file, *more, key_file="pass", grant="grant.json", n="3", env=None):
    return app(
        "bind", "--grant", grant, "--anchor", "anchor.json", "-n", n, "--key-file", key_file, *more, file, env=env
    )


def luks(*args, env=None):
    return run(PLEIAD, "luks", *args, env=env)


def listed(file, *more):
    """([(token, keyslots, name, state)], other keyslots)"""
    shown = json.loads(luks("list", "--json", *more, file).stdout)
    return [(t["token"], t["keyslots"], t["name"], t["state"]) for t in shown["tokens"]], shown["other_keyslots"]


def altered(source, change, target="altered.img"):
    h = Header(source)
    change(h.json)
    return h.save(target)


def setup():
    r = run(PLEIAD, "dev", "up", "--sole-owner", "--vaults", "3")
    assert r.returncode == 0, r
    run(PLEIAD, "identity", "anchor", "--out", "anchor.json")
    policy = json.loads(read(f"{EXAMPLES}/disk.json"))
    measurements = []
    for program, preload in (PLEIAD, ""), (CRYPTSETUP, PRELOAD):
        r = run(
            PLEIAD,
            "sim",
            "measure",
            "--as",
            "billing",
            "--measured",
            "anchor.json",
            "--",
            program,
            env={"LD_PRELOAD": preload},
        )
        measurements += json.loads(r.stdout)["measurements"]["mrenclave"]
    policy["profiles"]["billing-v1"]["measurements"]["mrenclave"] = sorted(measurements)
    for grant in "grant.json", "owner-exports.json":
        write("policy.json", json.dumps(policy).encode())
        r = run(
            PLEIAD,
            "grant",
            "issue",
            "--policy",
            "policy.json",
            "--profile",
            "billing-v1",
            "--count",
            "500",
            "--out",
            grant,
        )
        assert r.returncode == 0, r
        policy["operations"].append({"id": "rescue", "allow": ["export"], "to": ["owner/*"]})
    write("pass", b"correct horse")
    create("unbound.img")


def binding():
    before = Header(copy("unbound.img", "disk.img")).json
    r = bind("disk.img", "--json")
    ok(
        r.returncode == 0
        and json.loads(r.stdout) == {"bind": "new", "container": "disk.img", "keyslots": [1], "token": 0},
        "bind",
        r,
    )
    after = Header("disk.img").json
    ok(
        after["keyslots"]["0"] == before["keyslots"]["0"]
        and after["segments"] == before["segments"]
        and read("disk.img")[DATA_AT:] == DATA
        and not beside("disk.img"),
        "the data and the other keyslot are untouched",
    )
    ok(
        passphrase_opens("disk.img") and opens("disk.img").returncode == 0,
        "the passphrase and the split key both open it",
    )
    ok(listed("disk.img") == ([(0, [1], "disk", "bound")], [0]), "list", listed("disk.img"))
    stored = zlib.decompress(base64.urlsafe_b64decode(after["tokens"]["0"]["descriptor_zlib"] + "=="))
    ok(
        luks("descriptor", "disk.img").stdout.encode() == stored and "nonce" not in after["tokens"]["0"],
        "the token holds the descriptor in zlib's format, and no longer the nonce",
    )
    was = digest("disk.img")
    r = bind("disk.img", "--json", key_file=write("saved", b"\xef\xbb\xbfcorrect horse\r\n"))
    ok(
        r.returncode == 0 and json.loads(r.stdout)["bind"] == "resumed" and digest("disk.img") == was,
        "binding again changes nothing; the passphrase's file may have a byte order mark and a line end",
        r,
    )
    r = bind(copy("disk.img", "two.img"), "--name", "second", grant="owner-exports.json")
    ok(
        r.returncode == 0
        and opens("two.img", "--key", "second").returncode == 0
        and said(opens("two.img", "--key", "third"), "ANCHOR_KEY"),
        "a second key fits into a default header, and --key chooses it",
        r,
    )


def refusals():
    was = digest(copy("unbound.img", "refused.img"))
    r = bind("refused.img", key_file=write("wrong", b"wrong horse"))
    ok(said(r, "LUKS_PASSPHRASE") and digest("refused.img") == was, "a wrong passphrase", r)
    r = bind("refused.img", key_file="missing")
    ok(said(r, "FILE_MISSING") and "missing:" in r.stderr, "a missing key file is named", r)
    r = bind("refused.img", "--descriptor", "anchor.json")
    ok(said(r, "FILE_EXISTS") and digest("refused.img") == was, "--descriptor overwrites no file", r)
    with open("refused.img", "r+b") as f:
        fcntl.lockf(f, fcntl.LOCK_EX)
        r = bind("refused.img")
    ok(said(r, "LUKS_BUSY"), "two commands at once", r)
    for n, code, status in ("4", "SPLIT_FEW", 3), ("20", "LUKS_SPACE", 1):
        r = bind("refused.img", n=n)
        ok(
            said(r, code, status)
            and Header("refused.img").json == Header("unbound.img").json
            and not beside("refused.img"),
            f"{code} leaves the header as it was",
            r,
        )
    write("old.img", bytes(4 << 20))
    cryptsetup("luksFormat", "--type", "luks1", "--pbkdf-force-iterations", "1000", "--key-file", "pass", "old.img")
    r = bind("old.img")
    ok(
        said(r, "LUKS_HEADER") and "LUKS1" in r.stderr and "cryptsetup convert --type luks2 old.img" in r.stderr,
        "LUKS1 is named",
        r,
    )
    cryptsetup("convert", "--type", "luks2", "old.img")
    r = bind("old.img")
    ok(r.returncode == 0 and opens("old.img").returncode == 0, "and is bound once it is converted", r)


def detached():
    write("data.img", DATA)
    cryptsetup(
        "luksFormat", *CHEAP, "--key-file", "pass", "--luks2-keyslots-size", "1M", "--header", "data.hdr", "data.img"
    )
    header = ("--header", "data.hdr")
    r = bind("data.img", *header)
    ok(
        r.returncode == 0
        and read("data.img") == DATA
        and listed("data.img", *header) == ([(0, [1], "disk", "bound")], [0]),
        "a detached header is bound",
        r,
    )
    ok(
        opens("data.img", *header).returncode == 0 and plugin_opens("data.img", *header).returncode == 0,
        "and opens, with the plugin too",
    )
    r = luks("unbind", *header, "data.img")
    ok(
        r.returncode == 0 and listed("data.hdr") == ([], [0]) and passphrase_opens("data.img", "pass", *header),
        "and is unbound",
        r,
    )


def unbinding():
    r = luks("unbind", copy("two.img", "u.img"))
    ok(said(r, "LUKS_TOKEN") and "2 tokens" in r.stderr, "unbind does not guess between two tokens", r)
    kill_keyslot("u.img", "0")
    r = luks("unbind", "--key", "second", "u.img")
    ok(said(r, "LUKS_LAST") and "keyslot 1 has another split key" in r.stderr, "a key may have been deleted", r)
    cryptsetup("token", "remove", "--token-id", "0", copy("u.img", "orphan.img"))
    r = luks("unbind", "orphan.img")
    ok(said(r, "LUKS_LAST") and "keyslot 1 may be left" in r.stderr, "a keyslot whose token was removed is no way", r)
    r = luks("unbind", "--key", "second", "--force", "--json", "u.img")
    ok(
        r.returncode == 0
        and json.loads(r.stdout) == {"container": "u.img", "keyslots": [2], "token": 1}
        and listed("u.img") == ([(0, [1], "disk", "bound")], [])
        and opens("u.img").returncode == 0,
        "unbind by name",
        r,
    )
    was = digest("u.img")
    r = luks("unbind", "u.img")
    ok(said(r, "LUKS_LAST") and digest("u.img") == was, "the last way to open it stays", r)
    r = luks("unbind", "--force", "u.img")
    ok(
        r.returncode == 0 and not Header("u.img").json["keyslots"] and not Header("u.img").json["tokens"],
        "unless --force is given",
        r,
    )

    def only_a_stale_one_is_left(j):
        del j["keyslots"]["0"]
        j["digests"]["0"]["keyslots"].remove("0")
        j["tokens"]["1"]["descriptor_zlib"] = Header("old.img").json["tokens"]["0"]["descriptor_zlib"]

    r = luks("unbind", "--token-id", "0", altered("two.img", only_a_stale_one_is_left))
    ok(said(r, "LUKS_LAST"), "the keyslot of a stale token is no way to open it", r)
    ok(
        said(luks("unbind", "--force", "altered.img"), "LUKS_TOKEN"),
        "nor does unbind prefer a working token to a stale one",
    )
    kill_keyslot(copy("disk.img", "gone.img"), "1")
    r = opens("gone.img")
    ok(
        said(r, "LUKS_KEYSLOT") and listed("gone.img") == ([(0, [], "disk", "no-keyslot")], [0]),
        "a removed keyslot is named",
        r,
    )


def plugin():
    r = plugin_opens("disk.img")
    ok(r.returncode == 0, "cryptsetup open --token-only", r)
    r = plugged(
        "luksAddKey", *CHEAP, "--token-type", "pleiad", copy("disk.img", "added.img"), write("new", b"battery staple")
    )
    ok(r.returncode == 0 and passphrase_opens("added.img", "new"), "cryptsetup luksAddKey --token-type pleiad", r)
    r = plugged("luksDump", "disk.img")
    ok(
        "Key name:   disk" in r.stdout and "2-of-3" in r.stdout and r.stdout.count("Vault:") == 3,
        "cryptsetup luksDump",
        r,
    )
    r = plugin_opens("disk.img", name="another")
    ok(r.returncode != 0 and "[DENIED]" in r.stderr, "another program is refused, with the vaults' reasons", r)
    r = plugged("open", "--test-passphrase", "--key-file", "pass", "disk.img", name="another")
    ok(r.returncode == 0, "and falls back to the passphrase", r)
    write("home/luks.env", b"\xef\xbb\xbf# settings\r\n\r\nexport PLEIAD_LUKS_KEY = 'second' \r\n")
    ok(
        "[ANCHOR_KEY]" in plugin_opens("disk.img").stderr and plugin_opens("two.img").returncode == 0,
        "luks.env pins the key's name",
    )
    ok(plugin_opens("disk.img", env={"PLEIAD_LUKS_KEY": "disk"}).returncode == 0, "the environment overrides it")
    write("home/luks.env", b"\nLD_PRELOAD=x\n")
    r = plugin_opens("disk.img")
    ok(r.returncode != 0 and "luks.env:2:" in r.stderr, "a bad line is named", r)
    os.unlink("home/luks.env")
    r = plugin_opens("disk.img", env={"PLEIAD_LUKS_ANCHOR": "unmeasured.json"})
    ok(r.returncode != 0 and "measured input" in r.stderr, "the anchor must be measured", r)
    r = plugin_opens(
        "disk.img", env={"PLEIAD_LUKS_ANCHOR": "unmeasured.json", "PLEIAD_LUKS_INSECURE_ANCHOR": "anchor.json"}
    )
    ok(r.returncode == 0, "unless it is given as an insecure one", r)
    os.mkdir("public")
    os.chmod("public", 0o777)
    r = run(
        CRYPTSETUP,
        "open",
        "--test-passphrase",
        "--token-only",
        "disk.img",
        env={"LD_PRELOAD": PRELOAD, "PLEIAD_HOME": "public"},
    )
    ok(r.returncode != 0 and "other users can write" in r.stderr, "a folder that others can write to is refused", r)


def guards():
    """With every vault stopped, a refusal that names its cause shows that no vault was asked."""
    other = Header("old.img").json

    def null_segment(j):
        j["segments"]["0"]["encryption"] = "cipher_null-ecb"

    def null_keyslot(j):
        j["keyslots"]["1"]["area"]["encryption"] = "cipher_null-ecb"

    def swapped_segment(j):
        j["segments"]["0"]["offset"] = str(DATA_AT + 4096)

    def swapped_digest(j):
        j["digests"]["0"].update(salt=other["digests"]["0"]["salt"], digest=other["digests"]["0"]["digest"])

    def swapped_token(j):
        j["tokens"]["0"]["descriptor_zlib"] = other["tokens"]["0"]["descriptor_zlib"]

    def relabelled_token(j):
        ours, theirs = (json.loads(luks("descriptor", f).stdout) for f in ("disk.img", "old.img"))
        theirs["descriptor"]["bound"] = ours["descriptor"]["bound"]
        j["tokens"]["0"] = {
            "type": "pleiad",
            "keyslots": ["1"],
            "descriptor": base64.urlsafe_b64encode(json.dumps(theirs, separators=(",", ":")).encode())
            .decode()
            .rstrip("="),
        }

    def expanding_token(j):
        j["tokens"]["0"]["descriptor_zlib"] = (
            base64.urlsafe_b64encode(zlib.compress(bytes(4 << 20))).decode().rstrip("=")
        )

    pids = [int(read(f"home/run/vault-{i}.pid").split()[0]) for i in (1, 2, 3)]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        for change, code in (
            (null_segment, "ANCHOR_BOUND"),
            (null_keyslot, "LUKS_UNSAFE"),
            (swapped_segment, "ANCHOR_BOUND"),
            (swapped_digest, "ANCHOR_BOUND"),
            (swapped_token, "ANCHOR_BOUND"),
            (expanding_token, "DESCRIPTOR_FORM"),
        ):
            file = altered("disk.img", change)
            results = opens(file), plugin_opens(file), add_passphrase(file, "--passphrase-file", "pass")
            ok(
                all(r.returncode != 0 and f"[{code}]" in r.stderr for r in results),
                f"{change.__name__.replace('_', ' ')}: open, the plugin and add-passphrase refuse",
                results,
            )
        for change in null_segment, null_keyslot:
            r = bind(altered("disk.img", change), "--name", "other")
            ok(said(r, "LUKS_UNSAFE"), f"{change.__name__.replace('_', ' ')}: bind refuses", r)
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)
    results = opens(altered("disk.img", relabelled_token)), plugin_opens("altered.img")
    ok(
        all(r.returncode != 0 and "[ANCHOR_" in r.stderr for r in results),
        "a swapped token that claims this header is refused",
        results,
    )

    def foreign_token(j):
        j["tokens"]["5"] = {
            "type": "other",
            "keyslots": [],
            "k" * 200: '"digests": {',
            "deep": json.loads("[" * 20 + "]" * 20),
        }

    r = opens(altered("disk.img", foreign_token))
    ok(r.returncode == 0, "another program's token may be deeper than Pleiad's JSON", r)


def add_passphrase(file, *more):
    return app("add-passphrase", "--anchor", "anchor.json", *CHEAP, *more, file)


def passphrases():
    write("odd.img", b"")
    os.truncate("odd.img", (17 << 20) + 3584)
    r = app("format", "--grant", "grant.json", "--anchor", "anchor.json", "-n", "3", "odd.img")
    ok(
        r.returncode == 0
        and Header("odd.img").json["segments"]["0"]["sector_size"] == 512
        and plugin_opens("odd.img").returncode == 0,
        "a size that is no multiple of 4096 is formatted, and the plugin opens it",
        r,
    )
    r = add_passphrase("odd.img", "--json", "--passphrase-file", write("line", b"\xef\xbb\xbfbattery staple\r\n"))
    ok(
        r.returncode == 0 and json.loads(r.stdout)["keyslot"] == 1 and passphrase_opens("odd.img", "new"),
        "add-passphrase",
        r,
    )
    r = add_passphrase("odd.img", "--passphrase-file", write("binary", b"\0\1\n\2\n"))
    ok(r.returncode == 2 and "--new-key-file" in r.stderr, "what nobody can type is no passphrase", r)
    r = app(
        "add-passphrase",
        "--anchor",
        "anchor.json",
        "--new-key-file",
        "binary",
        "--pbkdf-force-iterations",
        "4",
        "--pbkdf-memory",
        "32",
        "odd.img",
    )
    ok(
        r.returncode == 0
        and passphrase_opens("odd.img", "binary")
        and Header("odd.img").json["keyslots"]["2"]["kdf"]["type"] == "argon2id",
        "but it is a key file; the default is Argon2id",
        r,
    )
    was = digest(copy("two.img", "owner.img"))
    r = luks("add-passphrase", *CHEAP, "--passphrase-file", "new", "--key", "disk", "owner.img")
    ok(
        r.returncode != 0 and "[DENIED]" in r.stderr and digest("owner.img") == was,
        "an owner who may not export the key adds none",
        r,
    )
    r = luks("add-passphrase", *CHEAP, "--passphrase-file", "new", "--key", "second", "owner.img")
    ok(r.returncode == 0 and passphrase_opens("owner.img", "new"), "one who may does", r)


def rebinding():
    uuid = cryptsetup("luksUUID", copy("disk.img", "clone.img")).stdout.strip()
    cryptsetup("luksUUID", "--uuid", "11111111-2222-4333-8444-555555555555", "clone.img")
    r = opens("clone.img")
    ok(
        said(r, "ANCHOR_BOUND") and f"luksUUID --uuid {uuid}" in r.stderr and listed("clone.img")[0][0][3] == "stale",
        "a changed UUID is refused, with both remedies",
        r,
    )
    r = bind("clone.img")
    ok(
        r.returncode == 0
        and listed("clone.img") == ([(1, [2], "disk", "bound")], [0])
        and opens("clone.img").returncode == 0,
        "bind replaces the stale token and its keyslot",
        r,
    )
    reencrypt = ("reencrypt", "--force-offline-reencrypt", "--key-file", "pass", copy("disk.img", "fresh.img"))
    r = cryptsetup(*reencrypt, *CHEAP, "--key-slot", "0", "--init-only")
    ok(r.returncode == 0 and said(bind("fresh.img"), "LUKS_UNSAFE"), "bind waits for a re-encryption to end", r)
    r = cryptsetup(*reencrypt, "--resume-only")
    ok(
        r.returncode == 0 and read("fresh.img")[DATA_AT:] != DATA and said(opens("fresh.img"), "ANCHOR_BOUND"),
        "after cryptsetup reencrypt the old key is refused",
        r,
    )
    r = bind("fresh.img")
    ok(
        r.returncode == 0
        and [t[3] for t in listed("fresh.img")[0]] == ["bound"]
        and plugin_opens("fresh.img").returncode == 0,
        "and bind makes a new one",
        r,
    )


def add_unbound(file):
    r = cryptsetup("luksAddKey", *CHEAP, "--unbound", "--key-size", "256", file, "pass")
    assert r.returncode == 0 and len(Header(file).json["digests"]) == 2, r
    return file


def unbound_keyslots():
    file = add_unbound(copy("disk.img", "spare.img"))
    ok(opens(file).returncode == 0 and plugin_opens(file).returncode == 0, "an unbound keyslot keeps the binding")
    kill_keyslot(file, "0")
    ok(said(luks("unbind", file), "LUKS_LAST"), "and is no way to open the container")

    def for_the_segment(j):
        j["digests"]["0"]["segments"], j["digests"]["1"]["segments"] = [], ["0"]

    r = opens(altered(file, for_the_segment))
    ok(said(r, "ANCHOR_BOUND"), "its digest cannot take over the segment", r)


def kept_descriptor():
    bind(copy("unbound.img", "kept.img"), "--descriptor", "kept.img.pleiad")
    kept = read("kept.img.pleiad")
    results = bind("kept.img", "--name", "second"), bind("kept.img")
    ok(
        all(r.returncode == 0 for r in results)
        and beside("kept.img") == ["kept.img.pleiad"]
        and read("kept.img.pleiad") == kept,
        "later binds leave a kept CONTAINER.pleiad alone",
        results,
    )


def as_descriptor():
    r = run(PLEIAD, "key", "status", "--key", "disk.img")
    ok(r.returncode == 0 and r.stdout.count("active") == 3, "key status --key CONTAINER", r)
    r = run(
        PLEIAD,
        "sim",
        "run",
        "--as",
        "billing",
        "--measured",
        "anchor.json",
        "--",
        PLEIAD,
        "key",
        "status",
        "--anchor",
        "anchor.json",
        "--descriptor",
        "disk.img",
    )
    ok(
        r.returncode == 0 and r.stdout.count("active") == 3,
        "reading the container does not change an app's measurement",
        r,
    )
    r = run(PLEIAD, "key", "status", "--key", "two.img")
    ok(said(r, "LUKS_TOKEN") and "luks descriptor" in r.stderr, "two keys are ambiguous", r)
    r = run(PLEIAD, "key", "freeze", "--key", "two.img", "--name", "second")
    ok(
        r.returncode == 0 and opens("two.img", "--key", "second").returncode != 0 and opens("two.img").returncode == 0,
        "key freeze --name stops one of them, and the other still opens it",
        r,
    )
    r = run(PLEIAD, "key", "status", "--key", "unbound.img")
    ok(said(r, "LUKS_TOKEN") and "unbound.img" in r.stderr, "a container without a token", r)


def typed(*args, lines):
    """Runs the app on a terminal, answers each prompt with a line, and returns its status and output."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.execve(
            PLEIAD,
            [PLEIAD, "sim", "run", "--as", "billing", "--measured", "anchor.json", "--", PLEIAD, "luks", *args],
            os.environ,
        )
    shown, lines = b"", list(lines)
    with open(terminal, "r+b", buffering=0) as f, contextlib.suppress(OSError):
        while more := f.read(4096):
            shown += more
            if lines and shown.endswith((b"passphrase: ", b"repeat it: ")):
                f.write(lines.pop(0) + b"\n")
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), shown


def prompts():
    common = ("--anchor", "anchor.json", copy("unbound.img", "typed.img"))
    status, shown = typed("bind", "--grant", "grant.json", "-n", "3", *common, lines=[read("pass")])
    ok(
        status == 0 and b"is bound" in shown and read("pass") not in shown,
        "bind asks for the passphrase, without echo",
        shown,
    )
    status, shown = typed("add-passphrase", *CHEAP, *common, lines=[read("new")] * 2)
    ok(status == 0 and passphrase_opens("typed.img", "new"), "add-passphrase asks twice", shown)


def replacing():
    copy("disk.img", "replaced.img")
    ours, theirs = (luks("descriptor", file).stdout.encode() for file in ("disk.img", "old.img"))
    moved = ours.replace(b"127.0.0.1", b"localhost")
    results = tuple(run(os.environ["REPLACE_DESCRIPTOR"], "replaced.img", theirs, moved, ours).stdout.split())
    ok(
        results == ("ANCHOR_BOUND", "OK", "LUKS_BUSY")
        and luks("descriptor", "replaced.img").stdout.encode() == moved != ours
        and listed("replaced.img") == listed("disk.img"),
        "a descriptor is replaced, but not with another container's and not from an outdated header",
        results,
    )


def libraries():
    needed = run("readelf", "-d", PLEIAD).stdout
    ok(
        "libcrypto.so" in needed and not any(name in needed for name in ("libcryptsetup", "libfido2", "libz.")),
        "the command does not link libcryptsetup, libfido2 or zlib",
        needed,
    )


def kill_points():
    """The numbers of the traced command's changes."""
    changes = traced_changes()
    os.unlink("trace")
    return range(1, len(changes) + 1)


def killed_binds():
    create("cheap.img", *LIKE_A_SPLIT_KEY)
    bind(copy("cheap.img", "k.img"), env={"SIMULATION_POINTS": "trace"})
    points, ways, bad = kill_points(), set(), []
    for n in points:
        killed = bind(copy("cheap.img", "k.img"), env=kill(CHANGES, n))
        intact = passphrase_opens(copy("k.img", "probe.img"))
        r = bind("k.img", "--json")
        if not (
            killed.returncode == -9
            and intact
            and r.returncode == 0
            and opens("k.img").returncode == 0
            and not beside("k.img")
            and listed("k.img") == ([(0, [1], "disk", "bound")], [0])
            and read("k.img")[DATA_AT:] == DATA
        ):
            bad.append((n, killed, intact, r, beside("k.img")))
            break
        ways.add(json.loads(r.stdout)["bind"])
    ok(
        not bad and ways == {"new", "anew", "resumed"},
        f"bind killed at {len(points)} points: the passphrase works, and a second bind completes it",
        (bad, ways),
    )


def killed_unbinds():
    luks("unbind", copy("disk.img", "k.img"), env={"SIMULATION_POINTS": "trace"})
    points, bad = kill_points(), []
    for n in points:
        killed = luks("unbind", copy("disk.img", "k.img"), env=kill(CHANGES, n))
        states = [t[3] for t in listed("k.img")[0]]
        honest = states != ["bound"] or opens("k.img").returncode == 0
        r = luks("unbind", "k.img")
        if not (
            killed.returncode == -9
            and honest
            and (r.returncode == 0 or not states)
            and listed("k.img") == ([], [0])
            and passphrase_opens("k.img")
        ):
            bad.append((n, killed, states, r))
    ok(
        len(points) > 3 and not bad,
        f"unbind killed at {len(points)} points: the passphrase works, and a second unbind completes it",
        bad,
    )


def main():
    os.environ.update(PLEIAD_HOME=os.path.abspath("home"), LC_ALL="C")
    os.environ.pop("PLEIAD_SIM_SOCKET", None)
    kills = sys.argv[1:] == ["kills"]
    try:
        setup()
        binding()
        for test in (
            ()
            if kills
            else (
                refusals,
                detached,
                unbinding,
                plugin,
                guards,
                passphrases,
                rebinding,
                unbound_keyslots,
                kept_descriptor,
                as_descriptor,
                prompts,
                replacing,
                libraries,
            )
        ):
            test()
        if kills and can_kill("interrupted changes", lambda name, good: ok(good, name)):
            killed_binds()
            killed_unbinds()
    finally:
        run(PLEIAD, "dev", "down")
    return tap.end()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="pleiad-bind.") as folder:
        os.chdir(folder)
        status = main()
        os.chdir("/")
    sys.exit(status)
