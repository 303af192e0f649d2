#!/usr/bin/env python3
"""`pleiad constellation` on simulated SGX and SEV-SNP hosts: refusals, interruptions, and changes of members.

With --long it also changes settings and removes vaults. With --ratings it tests TCB statuses instead.
"""
import glob
import json
import os
import re
import shutil
import subprocess
import sys

from harness.compat_released import Commands
from harness.e2e_scene import ok, play, until, work
from harness.vault_host import Host, hosts

SIMD = os.environ["SIMD"]
SECRET = b"the secret"
c = Commands(work, os.environ["PLEIAD"])


def new_host(operator, tee="sgx", endpoint=None, tcb="UpToDate"):
    """A host whose empty vault is ready, and has the id `host.id`."""
    host = Host(len(hosts) + 1, endpoint, operator=operator, authority=c.path("home", "authority"), tee=tee, tcb=tcb)
    host.id = host.events("ready")[-1]["vault_id"]
    return host


def end():
    for host in hosts:
        host.switch_off()


def files():
    return {p: c.read(p) for p in glob.glob(c.path("home", "*")) if os.path.isfile(p) and not p.endswith("lock")}


def refused(name, pattern, *args):
    before = files()
    done = c.run("constellation", *args)
    ok(name + " is refused, and changes nothing",
       done.returncode != 0 and pattern.encode() in done.stderr and files() == before, done.stderr)


def changes(name, members, *args):
    done = c.run("constellation", *args, "--json")
    listed = done.returncode == 0 and [v["vault_id"] for v in json.loads(done.stdout)["vaults"]]
    ok(name, listed == [h.id for h in members], done.stdout, done.stderr)


def usable(name):
    done = c.run("key", "recover", "--key", "db")
    ok(name, done.stdout == SECRET, done.stderr)


def measurement(host):
    return c.json("vault", "status", host.endpoint)["evidence"]["main_measurement"]


def set_up():
    refused("a folder without init", "constellation init", "status")
    operator = c.json("constellation", "init")["operator"]
    ok("init can be repeated", c.json("constellation", "init")["operator"] == operator)
    subprocess.run([SIMD, "--new-authority", c.path("home", "authority")], check=True, capture_output=True)
    four = [new_host(operator, tee) for tee in ("sgx", "sgx", "sgx", "snp")]
    addresses = [h.endpoint for h in four]
    trusted = ["--measurement", measurement(four[0]), "--measurement", measurement(four[3])]
    stranger = new_host("ab" * 32)
    refused("another operator's vault", stranger.endpoint + ": ", "add", *addresses, stranger.endpoint, *trusted)
    stranger.kill()
    refused("a malformed address", "not an address", "add", "a b", *trusted)
    refused("an unexpected measurement", four[3].endpoint + ": ", "add", *addresses, *trusted[:2])
    refused("a mix of builds without --measurement", "CONFIG_PROGRAM", "add", *addresses, "--yes")
    refused("an unconfirmed measurement", "--yes", "add", *addresses[:3], "--force")
    refused("a set of three", "fewer than 4", "add", *addresses[:3], *trusted)

    four[2].restarts_on_request = False
    done = c.run("constellation", "add", *addresses, *trusted, "--wait", "0")
    ok("an interrupted set-up says how to go on", done.returncode == 3 and b"resume" in done.stderr, done.stderr)
    four[2].wait()
    four[2].restarts_on_request = True
    four[2].start()
    changes("the same command finishes it", four, "add", *addresses, *trusted)
    before = files()
    changes("and can be repeated", four, "add", *addresses)
    ok("without effect", files() == before)
    return operator, four


def settings(four):
    c.must("identity", "new", "--dir", "other")
    for name in "vaults", "vaults.profile", "vaults-snp.profile":
        shutil.copy(c.path("home", name), c.path("other"))
    os.symlink(c.path("home", "authority"), c.path("other", "authority"))
    create = ["key", "create", "--dir", "other", "--type", "ed25519", "--name", "k", "--vault", four[0].id]
    ok("another owner cannot create keys", b"CREATE_DENIED" in c.run(*create).stderr)
    ok("or store a vault list", b"DENIED" in c.run("vault-list", "sign", "--dir", "other").stderr)
    theirs = c.json("vault-list", "sign", "--dir", "other", "--offline")["statement"]["vaults"][0]["owner"]
    refused("another owner, unless that owner accepts rotating witnesses,", "agreed", "set", "--allow", theirs)
    changes("until the operator allows it", four, "set", "--allow", theirs, "--yes")
    for name in "vaults.profile", "vaults-snp.profile":
        shutil.copy(c.path("home", name), c.path("other"))
    done = c.run(*create)
    ok("and then can", done.returncode == 0, done.stderr)
    refused("more replicas than vaults", "exceeds", "set", "--replicas", "5")
    c.must("constellation", "set", "--replicas", "2")
    c.must("key", "create", "--type", "p256", "--name", "pair")
    ok("set gives new keys replicas", len(json.loads(c.read("home/keys/pair.key"))["vaults"]) == 2)
    c.must("key", "delete", "--key", "pair")
    os.remove(c.path("home", "keys", "pair.key"))
    c.must("constellation", "set", "--replicas", "1")
    limits = json.loads(c.read("home/constellation.json"))["config"]["config"]["limits"]
    ok("the retention of a new constellation outlasts its changes", limits == {"log_days": 365, "archive_days": 30})
    c.write("time.json", b'{"time": "witnessed"}')
    refused("an unconfirmed change that freezes keys", "will be frozen", "set", "--with", "time.json")
    c.must("constellation", "init", "--dir", "pinned", "--pin-witnesses")
    ok("init can pin the witnesses", json.loads(c.read("pinned/constellation.json"))["pin_witnesses"])
    refused("pinning them later without confirmation", "all keys will be frozen", "set", "--pin-witnesses")
    c.write("witnesses.json", b'{"witnesses": null}')
    refused("a change of a managed member", "witnesses", "set", "--with", "witnesses.json")


def replace(operator, four):
    anchor, old_list = c.read("home/anchor.json"), c.read("home/vault-list.json")
    four[0].kill()
    rebuilt = new_host(operator, endpoint=four[0].endpoint)
    done = c.run("constellation", "status", "--json")
    ok("status shows a lost vault", done.returncode == 3 and json.loads(done.stdout)["may_fail"] == 0, done.stdout)
    refused("a new vault at a member's address", "--replace", "add", rebuilt.endpoint)
    members = four[1:] + [rebuilt]
    for name in "a rebuilt host replaces its vault", "which is not undone by a repetition":
        changes(name, members, "add", rebuilt.endpoint, "--replace", rebuilt.endpoint)
    usable("no key is frozen")
    successors = c.json("vault", "list", "--signed")["statement"]["successors"]
    ok("the new vault is the successor", successors == [{"from": four[0].id, "to": rebuilt.id}], successors)

    for host in members:  # as a host can, to replay an older list
        for stored in glob.glob(host.disk + "/vault-list.*"):
            os.remove(stored)
    os.mkdir(c.path("app"), 0o700)
    os.symlink(c.path("home", "authority"), c.path("app", "authority"))
    c.write("app/vault-list.json", old_list)
    show = ["vault", "list", "--signed", "--dir", "app", "--anchor", "home/anchor.json"]
    ok("an older list is refused even if every host withholds the new one",
       b"VAULT_LIST_UNCONFIRMED" in c.run(*show).stderr)
    changes("resume publishes the list again", members, "resume")
    ok("and the first anchor follows it",
       rebuilt.id.encode() in c.run(*show).stdout and c.read("home/anchor.json") == anchor)
    return members


def remove(operator, members):
    fifth = new_host(operator)
    c.must("key", "create", "--type", "ed25519", "--name", "only", "--vault", members[0].id)
    refused("an unknown vault", "no vault of this", "remove", "0123456789")
    refused("losing a key", "would be lost", "add", fifth.endpoint, "--replace", members[0].endpoint, "--yes")
    sixth = new_host(operator)
    refused("a quorum that needs new vaults", "one vault at a time", "add", fifth.endpoint, sixth.endpoint)
    sixth.kill()
    changes("a fifth vault joins", members + [fifth], "add", fifth.endpoint)
    members[0].kill()
    refused("losing a key to a vault that is only restarting", "would be lost", "remove", members[0].endpoint)
    members[0].start()
    changes("which is still a member when it is back", members + [fifth], "resume")
    fifth.restarts_on_request = False
    c.run("constellation", "set", "--allow", "cd" * 32, "--yes", "--wait", "0")
    fifth.wait()
    done = c.run("constellation", "resume", "--skip", fifth.endpoint, "--json")
    status = json.loads(done.stdout)
    ok("a change finishes without a vault that died during it", not status["pending"] and status["serving"] == 4, done)
    refused("a further change while it is down", "must answer", "set", "--disallow", "cd" * 32)
    fifth.restarts_on_request = True
    fifth.start()
    changes("it catches up when it is back", members + [fifth], "resume")
    for name in "deleted", "destroyed":  # neither holds up the removal of its only vault
        c.must("key", "create", "--type", "ed25519", "--name", name, "--vault", members[1].id)
        c.must("key", "delete", "--key", name)
    c.must("key", "destroy", "--key", "destroyed", "--yes")
    refused("an unconfirmed removal", "--yes", "remove", members[1].id[:8])
    for sources in members[:2], members[1:2]:
        options = [word for host in sources for word in ("--source", host.endpoint)]
        c.write("home/anchor.json", c.must("identity", "anchor", "--follow", *options).stdout)
        warned = b"last address" in c.run("constellation", "remove", members[1].id[:8]).stderr
        ok(f"it warns only if an anchor's last address goes, of {len(sources)}", warned == (len(sources) == 1))
    removal = ["remove", members[1].id[:8], "--yes"]
    c.run("constellation", *removal, "--wait", "0")
    unfinished = c.read("home/constellation.next.json")
    changes("a running vault is removed", members[:1] + members[2:] + [fifth], *removal)
    until(lambda: members[1].events("retires"))
    ok("and serves no more", c.run("vault", "status", members[1].endpoint).returncode != 0)
    usable("the key is still usable")
    c.write("home/constellation.next.json", unfinished)
    done = c.run("constellation", "resume", "--skip", members[0].endpoint, "--skip", fifth.endpoint)
    ok("a vault that only waits for witnesses is not reported as retired",
       done.returncode == 0 and b"did not confirm" in done.stderr, done.stderr)
    c.must("constellation", "set", "--pin-witnesses", "--yes")
    done = c.run("key", "recover", "--key", "db")
    ok("pinning the witnesses freezes the keys", done.returncode != 0 and b"frozen" in done.stderr.lower(), done)
    done = c.run("key", "unfreeze", "--all", "--yes")
    ok("one command accepts that for all keys, and names the one with a share at the removed vault",
       b"Unfreezing accepts" in done.stdout and b"\n  db\n1 unfrozen" in done.stdout, done)
    usable("and the key is usable again")


def outage(members):
    for host in members[2:]:
        host.kill()
    said = c.run("constellation", "status").stderr.decode()
    ok("status names a lost quorum, and the vaults to start",
       "lost their quorum" in said and all(host.endpoint in said for host in members[2:]), said)
    for host in members[2:]:
        host.start()
    until(lambda: set(states()) == {"serving"})


def states():
    return [v["state"] for v in json.loads(c.run("constellation", "status", "--json").stdout)["vaults"]]


def ratings():
    """A TCB recovery makes every host out of date, and a key moves to a patched one."""
    operator = c.json("constellation", "init")["operator"]
    subprocess.run([SIMD, "--new-authority", c.path("home", "authority")], check=True, capture_output=True)
    bios = "ConfigurationAndSWHardeningNeeded"
    old = [new_host(operator, tcb=bios), new_host(operator)]
    first = ["add", *[h.endpoint for h in old], "--yes", "--force"]
    refused("a host with BIOS settings that Intel warns of", "--tcb " + bios, *first)
    refused("the status Revoked", "other than Revoked", *first, "--tcb", "Revoked")
    changes("it joins with --tcb", old, *first, "--tcb", bios)
    c.must("key", "split", "--name", "db", "-k", "2", "-n", "2", stdin=SECRET)
    for host in old:
        host.rate("OutOfDate")
    ok("status reports hosts that became out of date", until(lambda: states() == ["unaccepted"] * 2), states())
    ok("and clients refuse them", b"PROFILE_TCB" in c.run("key", "recover", "--key", "db").stderr)
    new = new_host(operator)
    refused("a change that leaves them unusable", "--tcb OutOfDate", "add", new.endpoint, "--force")
    changes("set --tcb accepts them", old, "set", "--tcb", "OutOfDate")
    usable("so that the key is usable")
    changes("a patched host joins, and the choice stays", old + [new], "add", new.endpoint, "--force")
    c.must("profile", "stage", "--key", "db", "--vault", "--name", "patched", c.path("home", "vaults.profile"))
    review = c.run("profile", "review", "--key", "db", "patched").stdout.decode()
    c.must("profile", "promote", "--key", "db", *re.search("--yes .*", review)[0].split())
    done = c.run("key", "hand-over", "--key", "db", "--from", old[0].id, "--to", new.id)
    ok("an out-of-date vault hands its share over", done.returncode == 0, done.stderr)
    usable("and the key is still usable")
    refused("the default while a member is out of date", "--tcb OutOfDate", "set", "--tcb", "UpToDate")


def minimum(team):
    """The simulator gives an SEV-SNP machine lower versions when it is rated out of date."""
    if team:
        c.must("team", "init", "ann", "--threshold", "1", "--no-passphrase")
    operator = c.json("constellation", "init")["operator"]
    subprocess.run([SIMD, "--new-authority", c.path("home", "authority")], check=True, capture_output=True)
    two, old = [new_host(operator, "snp"), new_host(operator)], new_host(operator, "snp", tcb="OutOfDate")
    version = c.json("vault", "status", two[0].endpoint)["evidence"]["tcb_snp"]
    option, force = ["--min-tcb", f"tcb_snp={version}"], ["--yes", "--force"]
    for text in "24", "vmpl=1", "tcb_snp", "tcb_snp=", "tcb_snp=256", "Venice.tcb_snp=1", "current_mitigations=0xg":
        refused("--min-tcb " + text, "as in tcb_snp=24", "set", "--min-tcb", text)
    refused("a minimum without SEV-SNP", "no vault runs on it", "add", two[1].endpoint, *option, *force)
    trusted = [word for host in two for word in ("--measurement", measurement(host))]
    changes("vaults join with a minimum", two, "add", *[h.endpoint for h in two], *option, *trusted, *force)
    c.must("key", "split", "--name", "db", "-k", "2", "-n", "2", stdin=SECRET)
    refused("a minimum above a member", f"tcb_snp={version}, below", "set", "--min-tcb", f"tcb_snp={version + 1}")
    changes("another component is set", two, "set", "--min-tcb", "tcb_tee=1")
    refused("a mitigation that a member lacks", "without all bits of 11", "set", "--min-tcb", "launch_mitigations=0x0b")
    refused("a minimum for other lines only", "a Genoa processor", "set", "--min-tcb", "Milan.tcb_microcode=219")
    refused("a minimum above a member's line", "minimum of 255", "set", "--min-tcb", "Genoa.tcb_microcode=255")
    changes("each line gets its minimum", two, "set", "--min-tcb", "Milan.tcb_microcode=219",
            "--min-tcb", "Genoa.tcb_bootloader=1")
    refused("they are kept", "a Genoa processor", "set", "--min-tcb", "Genoa.tcb_bootloader=0")
    refused("a new vault below the first minimum", f"minimum of {version}", "add", old.endpoint, *force)
    two[0].rate("OutOfDate")
    ok("status reports older firmware", until(lambda: states() == ["unaccepted", "serving"]), states())
    done = c.run("key", "recover", "--key", "db")
    ok("and clients refuse it", done.returncode and b"PROFILE_" in done.stderr, done.stderr)
    changes("the minimum is removed", two, "set", "--min-tcb", "tcb_snp=0")
    usable("so that the key is usable")


def test():
    if "--minimum" in sys.argv:
        return minimum("--team" in sys.argv)
    if "--ratings" in sys.argv:
        return ratings()
    operator, four = set_up()
    c.must("key", "split", "--name", "db", "-k", "2", "-n", "4", stdin=SECRET)
    members = replace(operator, four)
    if "--long" in sys.argv:
        outage(members)
        settings(members)
        remove(operator, members)


if __name__ == "__main__":
    play(test, end)
