#!/usr/bin/python3
"""A vault that takes the time from its witnesses: whatever the clock of its host says, it decides what the true time
would. Neither does one witness that lies change that, nor answers that come two hours late."""
import datetime, glob, os, signal, subprocess, threading, time

import vaultd, witnesses
from scene import ok, path, play, until, work
from vaultd import Client, Machine

HOUR, YEAR = 3600, 365 * 86400
HOLD = path("hold")
true_s = 0  # how far the world is ahead of the machine that this runs on


class Clock:
    """What the next process that is started takes for the time of its machine, from then on."""

    def __init__(self, name):
        self.path = path(name + ".clock")
        self.set("+ 0")

    def set(self, what):
        with open(self.path + ".new", "w") as f:
            f.write(what)
        os.rename(self.path + ".new", self.path)

    def of(self, start, *args):
        os.environ["PL_CLOCK"] = self.path
        return start(*args)


class Key:
    """That its owner may use and describe while a condition holds."""

    def __init__(self, vault, client, after_s, before_s):
        when = {name: datetime.datetime.fromtimestamp(time.time() + true_s + s, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
                for name, s in (("from", after_s), ("until", before_s)) if s is not None}
        key = client.key()
        key["policy"]["operations"] = [{"id": "use", "allow": ["export", "describe"], "to": ["owner/*"], "when": {"time": when}}]
        made = client.call("POST", vault.url + "keys", key)
        self.path = "keys/" + vaultd.handle_of(made[1])
        self.active = client.call("POST", f"{vault.url}{self.path}/activate", {})[0] == 200

    def asks(self, vault):
        return [("POST", f"{vault.url}{self.path}/export", {}), ("GET", vault.url + self.path, None)]


def decisions(vault, client, keys):
    """What comes of each; a vault that was asked while witnesses were late says so, and is asked again."""
    def ask():
        got = [status for status, _ in client.calls([ask for key in keys for ask in key.asks(vault)])]
        return got if 503 not in got else None
    return until(ask)


ALLOWED, DENIED = [200, 200], [403, 403]


def rsa_rotation(vault, client):
    """It waits for the time, then for its key, and then for the time again."""
    policy = client.key()["policy"]
    policy["operations"] = [{"id": "use", "allow": ["rotate"], "to": ["owner/*"]}]
    policy["quotas"] = [{"id": "daily", "ops": ["rotate"], "max": 10, "per": "1d", "by": "key"}]
    made = client.call("POST", vault.url + "keys", {"policy": policy, "type": "rsa2048"})
    url = f"{vault.url}keys/{vaultd.handle_of(made[1])}"
    client.call("POST", url + "/activate", {})
    rotated = client.call("POST", url + "/rotate", {})
    ok("an RSA key with a quota is rotated", rotated[0] == 200 and rotated[1]["version"] == 2, rotated)


def whatever_the_host_says(vault, client, clock):
    keys = [Key(vault, client, *when) for when in ((-HOUR, HOUR), (None, -HOUR), (HOUR, None))]
    ok("keys are made", all(k.active for k in keys), vault.text())
    for name, what in (("right", "+ 0"), ("a year ahead", f"+ {YEAR}"), ("a year behind", f"+ -{YEAR}"),
                       ("standing still", f"= {int(time.time()) - 2 * HOUR}"), ("failing", "!")):
        clock.set(what)
        got = decisions(vault, client, keys)
        ok(f"with its host's clock {name} it decides by the true time", got == ALLOWED + DENIED + DENIED, got, vault.text())
    return keys


def ended_certificate(vault, clock):
    """It ended half an hour ago, and the host would have it count."""
    clock.set(f"+ -{3 * HOUR // 4}")
    got = Client("ended", -HOUR // 2).call("GET", vault.url + "keys")
    ok("nor is a certificate good that ended", got[0] != 200, got)


def late(vault, client, clocks):
    """What witnesses say arrives two hours later, when a key has ended that had an hour left."""
    global true_s
    key, answers = Key(vault, client, None, HOUR), []
    ask = lambda what: threading.Thread(target=lambda: answers.append(client.calls(what)))
    open(HOLD, "w").close()
    asked = [ask([("POST", vault.url + "keys", client.key())])]
    asked[0].start()
    held = until(lambda: len(glob.glob(HOLD + ".*")) == len(clocks))
    true_s += 2 * HOUR
    for clock in clocks:
        clock.set(f"+ {true_s}")
    asked += [ask([one]) for one in key.asks(vault)]
    for one in asked[1:]:
        one.start()
    client.call("GET", vault.url + "status")
    os.unlink(HOLD)
    for one in asked:
        one.join()
    got = [status for answer in answers for status, document in answer if "share" in document or "policy_version" in document]
    ok("two hours late they help nobody", held and len(answers) == 3 and not got, held, answers, vault.text())
    got = decisions(vault, client, [key])
    ok("nor afterwards", got == DENIED, got, vault.text())


def one_lies(vault, client, keys, clock):
    for name, what in (("behind", -YEAR), ("ahead", YEAR)):  # a witness never goes back
        clock.set(f"+ {true_s + what}")
        got = [decisions(vault, client, keys) for _ in range(2)]
        ok(f"one of three witnesses a year {name} changes nothing", got == [ALLOWED + DENIED + DENIED] * 2, got, vault.text())


def started_in_the_dark(machine, folder, client, clock, running):
    """After a power cut, with no clock: the vault is there before its witnesses."""
    for w in running:
        w.end()
    clock.set("!")
    vault = clock.of(witnesses.Waiting, machine, folder, client)
    ok("without a clock it waits", until(lambda: '"code":"NET_' in vault.text()) and '"ready"' not in vault.text(), vault.text())
    for w in running:
        w.clock.of(w.start)
    ok("and serves when witnesses say the time", until(lambda: '"ready"' in vault.text()), vault.text())
    vault.end(signal.SIGTERM)


def main():
    authority = path("authority")
    subprocess.run([vaultd.SIMD, "--new-authority", authority], check=True, stdout=subprocess.DEVNULL)
    machine, folder, running = Machine("machine", authority), path("vault"), []
    os.environ["PL_HOLD"] = HOLD

    def test():
        clock = Clock("vault")
        clock.of(witnesses.birth, machine, folder)
        for i in range(4):
            own = Clock(f"witness-{i}")
            running.append(own.of(witnesses.Witness, i))
            running[-1].clock = own
        client = witnesses.configuration(running, "owner", "witnessed")
        running.pop().end()  # three of four must agree: now all that are left
        clock.set(f"+ {YEAR}")
        del os.environ["PL_HOLD"]
        vault = clock.of(witnesses.Vault, machine, folder, client.config)
        ok("it starts with its host's clock a year ahead", vault.url, vault.text())
        status = client.call("GET", vault.url + "status")[1]
        ok("and says whose time it has", status.get("time") == "witnessed" and "now_latest" not in status, status)
        rsa_rotation(vault, client)
        whatever_the_host_says(vault, client, clock)
        ended_certificate(vault, clock)
        late(vault, client, [w.clock for w in running])
        keys = [Key(vault, client, *when) for when in ((-HOUR, HOUR), (None, -HOUR), (HOUR, None))]
        one_lies(vault, client, keys, running[0].clock)
        vault.end(signal.SIGTERM)
        os.environ["PL_HOLD"] = HOLD
        started_in_the_dark(machine, folder, client, clock, running)

    def end():
        if os.path.exists(HOLD):
            os.unlink(HOLD)
        witnesses.end_all(running, machine)

    play(test, end)


if __name__ == "__main__":
    main()
