#!/usr/bin/env python3
"""A team's vaults that have lost their quorum of witnesses. The argument names the scenario."""
import glob
import json
import os
import shutil
import subprocess
import sys
import time

from membership import SECRET, SIMD, c, changes, end, measurement, new_host, refused, usable
from harness.e2e_scene import ok, play, until

APP = ["--as", "billing", "--measured", "anchor.json", "--", c.pleiad]
BOTH = ["--sign-with", "ben/identity.pem"]


def roster(desk="home"):
    return json.loads(c.read(glob.glob(c.path(desk, "rosters.*.json"))[0]))["rosters"][-1]["roster"]


def config():
    return json.loads(c.read(f"home/configs/{roster()['config']}.json"))


def curl(host, path, body=None):
    put = ["-X", "PUT", "-H", "content-type: application/json", "--data-binary", "@-"] if body else []
    done = subprocess.run(["curl", "--silent", "--insecure", "--http2", *put, f"https://{host.endpoint}{path}"],
                          input=json.dumps(body or {}).encode(), capture_output=True)
    return json.loads(done.stdout or "{}")


def waits(host):
    return until(lambda: curl(host, "/log/checkpoint").get("code") == "witnesses-awaited")


def restart(*hosts):
    for host in hosts:
        host.kill()
    for host in hosts:
        host.start()
    for host in hosts:
        waits(host)


def found(*options):
    c.must("team", "init", "ann", "--threshold", "1", "--no-passphrase")
    operator = c.json("constellation", "init")["operator"]
    subprocess.run([SIMD, "--new-authority", c.path("home", "authority")], check=True, capture_output=True)
    four = [new_host(operator) for _ in range(4)]
    c.must("constellation", "add", *[h.endpoint for h in four], "--measurement", measurement(four[0]), "--yes",
           *options)
    c.must("key", "split", "--name", "db", "-k", "2", "-n", "4", stdin=SECRET)
    c.must("key", "create", "--type", "ed25519", "--name", "release", "--replicas", "4")
    c.must("team", "invite", "--out", "invitation.json")
    return four


def join(desk, *options):
    c.must("join", "invitation.json", "--dir", desk, "--no-passphrase", *options)


def add_ben():
    join("ben")
    c.must("team", "add", "--role", "admin", "ben=ben/identity.pem.pub", "--quorum", "2", *BOTH)


def lose(*hosts, keep_address=False):
    """Returns the new hosts, and the command that puts them in the place of these."""
    for host in hosts:
        host.kill()
    new = [new_host(h.operator, endpoint=h.endpoint if keep_address else None) for h in hosts]
    return new, ["add", *[h.endpoint for h in new], *[word for h in hosts for word in ("--replace", h.endpoint)]]


def holders(name):
    file = json.loads(c.read(f"home/keys/{name}.key"))
    return {v["vault_id"] for v in file.get("vaults") or file["descriptor"]["vaults"]}


def repaired(name, ids):
    """A rebuilt share leaves the descriptor unchanged, so a drill shows where the secret is."""
    done, drill = c.run("repair", "--all"), c.run("drill", "--key", "db")
    ok(name, done.returncode == 0 and holders("release") == set(ids) and b"4 of 4 vaults ready" in drill.stdout,
       done.stdout, done.stderr, drill.stdout)


def signs(*options):
    return c.run("sign", "--key", "release", *options, stdin=b"text")


def copy_of(host):
    """Copies the directory of a stopped vault, and returns a function that puts the copy back."""
    saved, own = f"{host.disk}.copy{time.monotonic_ns()}", host.disk
    subprocess.run(["cp", "-a", "--sparse=always", own, saved], check=True)

    def put_back():
        host.kill()
        shutil.rmtree(own)
        subprocess.run(["cp", "-a", "--sparse=always", saved, own], check=True)
        host.start()
        waits(host)
    return put_back


def application():
    """Splits a key for an application that has the team's anchor. Returns a function that recovers it."""
    c.must("team", "anchor", "--out", "anchor.json")
    c.write("billing.profile", c.must("sim", "measure", *APP).stdout)
    c.must("policy", "new", "secret", "--app", "billing.profile", "--out", "secret.json")
    c.must("key", "split", "--name", "app", "-k", "2", "-n", "4", "--policy", "secret.json", stdin=SECRET)
    shutil.copy(c.path("home/keys/app.key"), c.path("app.key"))
    return lambda: c.run("sim", "run", *APP, "key", "recover", "--anchor", "anchor.json", "--descriptor", "app.key")


# ---- Development vaults

def dev_vaults():
    return json.loads(c.run("dev", "status", "--json").stdout)["vaults"]


def dev_lose(*lost):
    c.must("dev", "down")
    for vault in lost:
        shutil.rmtree(c.path("home", f"vault-{vault['number']}"))
    return c.run("dev", "up", *[word for v in lost for word in ("--replace", str(v["number"]))])


def dev(*options):
    c.must("team", "init", "ann", "--threshold", "1", "--no-passphrase")
    c.must("dev", "up", *options)
    c.must("key", "split", "--name", "db", "-k", "2", "-n", "4", stdin=SECRET)
    recover = application()
    lost = dev_vaults()[:2]
    done = dev_lose(*lost)
    after = dev_vaults()
    ok("two lost vaults of four are replaced, at their addresses", done.returncode == 0 and
       [v["endpoint"] for v in after[2:]] == [v["endpoint"] for v in lost], done.stderr)
    ok("the roster declares them lost", roster()["lost"] == [v["vault_id"] for v in lost], roster())
    done = recover()
    ok("an application follows with the same measurement", done.stdout == SECRET, done.stderr)
    done = c.run("repair", "--all")
    ok("a repair has both shares rebuilt, also those that only the application may read",
       done.returncode == 0 and b"2 repaired" in done.stdout and
       all(f"lost share in vault {v['vault_id'][:8]}".encode() in done.stdout for v in after[2:]),
       done.stdout, done.stderr)
    usable("the secret is the same")
    done = dev_lose(*after)
    ok("all four are replaced", done.returncode == 0 and len(roster()["lost"]) == 6, done.stderr)
    done = c.run("key", "create", "--type", "ed25519", "--name", "release")
    ok("and the team creates keys again", done.returncode == 0 and signs().returncode == 0, done.stderr)


def spares():
    """`dev lose` leaves a spare vault, which can be lost in turn."""
    c.must("team", "init", "ann", "--threshold", "1", "--no-passphrase")
    c.must("dev", "up")
    for lost, replaced in (("2", "5"), ("2",)), (("1", "3"), ("1", "3")):
        for number in lost:
            c.must("dev", "lose", number)
        for change in ("--add", "1"), ("--drop", replaced[-1]), ("--replace", "4"):
            done = c.run("dev", "up", *change)
            ok(f"{change[0]} names a lost vault", done.returncode == 2 and
               f"add --replace {lost[0]}".encode() in done.stderr, done.stderr)
        done = c.run("dev", "up", *[word for number in replaced for word in ("--replace", number)])
        ok(f"the loss of {' and '.join(lost)} is repaired", done.returncode == 0 and len(roster()["vaults"]) == 4,
           done.stderr)


# ---- Hosts

def running():
    """Two vaults are lost, and the others keep running. Two administrators are the quorum."""
    four = found()
    policy = c.json("policy", "render", "--key", "release")[0]["policy"]
    policy["principals"]["owner"]["other"] = {"kind": "key", "spki_sha256": "ab" * 32}
    c.write("shared.json", json.dumps({**policy, "owner_quorum": 1}).encode())
    c.must("key", "create", "--type", "ed25519", "--name", "shared", "--replicas", "4")
    c.must("policy", "set", "--yes", "--key", "shared", "shared.json")
    add_ben()
    signature = signs().stdout
    new, command = lose(*four[:2])
    refused("replacing one of two lost vaults", "remove it too", "add", new[0].endpoint, "--replace", four[0].endpoint)
    refused("a removal", "add --replace", "remove", four[0].endpoint, four[1].endpoint, "--force", "--yes")
    refused("an unconfirmed loss", "lost their quorum", *command)
    asked = c.must("constellation", *command, "--yes", "--out", "request.json")
    ok("the request shows the loss", asked.stderr.count(b"LOST") == 2 and b"WITHOUT THEIR WITNESSES" in asked.stderr,
       asked.stderr)
    request = json.loads(c.read("request.json"))
    done = c.run("team", "apply", "request.json")
    ok("one administrator of two cannot apply it", b"ROSTER_QUORUM" in done.stderr and
       curl(four[2], "/v1/team/roster", request["next"]).get("code") == "roster-quorum", done.stderr)
    answer = curl(four[2], "/v1/config", {"config": request["configs"][0], "signatures": []})
    ok("a survivor refuses a configuration that its roster does not name", answer.get("code") == "config-authority",
       answer)
    c.must("approval", "sign", "request.json", "--dir", "ben", "--yes", "--out", "signed.json")
    c.must("team", "apply", "signed.json", "--dir", "ben")
    members = four[2:] + new
    changes("the desk that applied the request finishes the change", members, "resume", "--dir", "ben")
    serial = roster("ben")["serial"]
    changes("the command can be repeated", members, *command)
    ok("without another roster", roster()["serial"] == serial, roster())
    ok("a key of the team's signs as before", signs().stdout == signature)
    ok("a key with another owner is frozen", b"frozen" in c.run("key", "status", "--key", "shared").stdout)

    restart(*four[:2])
    done = c.run("vault", "status", four[0].endpoint)
    ok("lost vaults that come back do not serve", b"WITNESSES_AWAITED" in done.stderr and
       until(lambda: any(e["code"] == "WITNESS_ORIGIN" for e in four[0].events("witness"))),
       done.stderr)
    curl(four[0], "/v1/team/roster", json.loads(c.read("signed.json"))["next"])
    answer = curl(four[0], "/v1/config", config())
    ok("nor take the new configuration", answer.get("code") == "witnesses-awaited", answer)

    survivors = config()["config"]["survivors"]
    c.write("limits.json", b'{"limits": {"log_days": 90}}')
    changes("a later change works as usual", members, "set", "--with", "limits.json", *BOTH)
    ok("and repeats the survivors", config()["config"]["survivors"] == survivors, config())


def restarted():
    """The survivors were restarted and wait. Then three are lost, and then all."""
    four = found()
    signature = signs().stdout
    new, command = lose(*four[:2], keep_address=True)
    restart(*four[2:])
    done = c.run("vault", "status", four[2].endpoint)
    ok("a survivor that waits still refuses other clients", b"WITNESSES_AWAITED" in done.stderr, done.stderr)
    shown = json.loads(c.run("team", "show", "--json").stdout)
    ok("and confirms no roster", shown["confirmed"] is False, shown)
    members = four[2:] + new
    changes("survivors that wait go on", members, *command, "--yes")
    ok("under the new configuration alone",
       [p["config_root"] for p in roster()["vault_profiles"]] == [[roster()["config"]]], roster())
    repaired("a repair restores every copy", [h.id for h in members])
    usable("the secret is the same")

    new, command = lose(*members[:3])
    restart(members[3])
    members = members[3:] + new
    changes("one survivor goes on", members, *command, "--yes")
    done = c.run("repair", "--all")
    ok("a repair restores the replicas, and names the key that is lost",
       holders("release") == {h.id for h in members} and done.returncode != 0 and b"db" in done.stdout + done.stderr,
       done.stdout, done.stderr)
    join("fresh", "--identity", "home/identity.pem")
    done = signs("--dir", "fresh")
    ok("a new folder finds the key in the team's records", done.stdout == signature, done.stderr)

    join("last", "--identity", "home/identity.pem")
    c.must("team", "show", "--dir", "last")
    descriptor = c.read("home/keys/release.key")
    members, command = lose(*members, keep_address=True)
    changes("a folder with only the roster replaces all vaults", members, *command, "--yes", "--dir", "last")
    done = c.run("key", "create", "--type", "ed25519", "--name", "after")
    ok("another folder follows, and creates keys", done.returncode == 0, done.stderr)
    c.run("repair", "--all")
    ok("it keeps the descriptors of the lost keys for a restore", c.read("home/keys/release.key") == descriptor)


def pending():
    """The quorum is lost during a change, which one survivor has logged and the other has not."""
    four = found()
    add_ben()
    c.write("limits.json", b'{"limits": {"log_days": 90}}')
    c.must("constellation", "set", "--with", "limits.json", "--out", "request.json")
    c.must("approval", "sign", "request.json", "--dir", "ben", "--yes", "--out", "signed.json")
    c.must("team", "apply", "signed.json")
    new, command = lose(*four[:2])
    c.run("constellation", "resume", "--wait", "0", "--skip", four[3].endpoint)
    ok("one survivor waits with a pending configuration", four[2].events("configuration-delivered") and waits(four[2]))
    members = four[2:] + new
    changes("both go on", members, *command, "--yes", *BOTH)
    ok("with the settings of the unfinished change", config()["config"]["limits"] == {"log_days": 90}, config())
    for host in members:
        host.kill()
        host.start()
    changes("and start again from their logs", members, "resume")
    usable("the secret is the same")

    new, command = lose(*new)
    earlier = {h: h.events("quorum-recovered") for h in four[2:]}
    c.run("constellation", *command, "--yes", "--wait", "0", *BOTH)
    until(lambda: all(h.events("quorum-recovered") != earlier[h] for h in four[2:]))
    for host in new:
        host.kill()
    restart(*four[2:])
    new, command = lose(*new)
    changes("replacements that are lost at once are replaced again", four[2:] + new, *command, "--yes", *BOTH)
    usable("the secret is still the same")


def rolled_back():
    four = found()
    four[2].kill()
    old_copy = copy_of(four[2])
    four[2].start()
    c.must("constellation", "resume")
    c.must("key", "freeze", "--key", "release")
    new, command = lose(*four[:2])
    four[2].kill()
    newest_copy = copy_of(four[2])
    old_copy()
    refused("a survivor that was rolled back", four[2].endpoint + " lacks entries", *command, "--yes")
    newest_copy()
    add = c.run("constellation", *command, "--yes", "--wait", "0")
    ok("its newest copy is accepted", "lost" in roster(), add.stderr)
    old_copy()
    done = c.run("constellation", "resume")
    ok("an older copy refuses the signed configuration", b"CONFIG_SURVIVOR" in done.stderr, done.stderr)
    four[2].kill()
    c.write(four[2].disk + "/delivered-config.json", json.dumps(config()).encode())
    four[2].start()
    ok("also if its host provides the file", four[2].wait() == 1 and
       four[2].events("configuration")[-1]["code"] == "CONFIG_SURVIVOR")
    old_copy()
    last = new_host(four[2].operator)
    changes("the others have a quorum, and replace it", four[3:] + new + [last], "add", last.endpoint,
            "--replace", four[2].endpoint, "--force")
    ok("the freeze has survived", signs().returncode != 0 and
       b"frozen" in c.run("key", "status", "--key", "release").stdout)


def pinned():
    four = found("--pin-witnesses")
    new, command = lose(*four[:2])
    refused("a recovery with pinned witnesses", "CONFIG_PINNED", *command, "--yes")
    document = config()
    log = c.json("vault", "status", four[2].endpoint)["evidence"]["log_key"]
    document["config"].update(serial=9, vault_witnesses="rotating",
                              survivors=[{"log": log, "size": 1, "root": "00" * 32}])
    answer = curl(four[2], "/v1/config", document)
    ok("and so is its configuration at a survivor", answer.get("code") == "config-pinned", answer)
    more, rest = lose(*four[2:])
    changes("all vaults can still be replaced", new + more, *command, *rest[1:], "--yes")


def killed():
    """The command is killed later and later, and each time the survivors are killed too."""
    four = found()
    new, command = lose(*four[:2])
    for attempt in range(60):
        run = subprocess.Popen([c.pleiad, "constellation", *command, "--yes"], cwd=c.directory, env=c.env,
                               stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        try:
            said = run.communicate(timeout=0.02 * 1.25 ** attempt)[1]
        except subprocess.TimeoutExpired:
            run.kill()
            said = run.communicate()[1]
        if run.returncode == 0:
            break
        for host in four[2:]:
            host.kill()
            host.start()
        until(lambda: all(curl(h, "/v1/status") for h in four[2:] + new))
    ok(f"the command ends after {attempt} interruptions", run.returncode == 0 and attempt > 0, said)
    repaired("a repair restores every copy", [h.id for h in four[2:] + new])
    usable("the secret is the same")


def unsaved():
    """The waiting survivors have the roster, and the folder does not, as if the command was killed in between."""
    four = found()
    add_ben()
    new, command = lose(*four[:2])
    c.must("constellation", *command, "--yes", "--out", "request.json")
    c.must("approval", "sign", "request.json", "--dir", "ben", "--yes", "--out", "signed.json")
    c.must("team", "apply", "signed.json", "--dir", "ben")
    restart(*four[2:])
    changes("repeating the command finishes the change", four[2:] + new, *command, "--yes", *BOTH)
    usable("the secret is the same")


def stop():
    end()
    if os.path.exists(c.path("home", "run")):
        c.run("dev", "down")


SCENARIOS = {"dev": lambda: dev("--witnesses"), "dev_unwitnessed": dev, "running": running, "restarted": restarted,
             "pending": pending, "rolled_back": rolled_back, "pinned": pinned, "killed": killed, "unsaved": unsaved,
             "spares": spares}
play(SCENARIOS[sys.argv[1]], stop)
