#!/usr/bin/python3
"""Whoever carries approvals to vaults, or receives them as one vault of four, is hostile: edits each field of each
message in turn, drops, repeats, reorders, replays at other vaults, keys, operations and connections. She has all
that passes; not the keys of the approvers, and of the asker's only what a connection of his lets her say."""
import copy, json, os, re, time

from callers import SOURCE, Client, compact, main, nothing, ok, path, pleiad, urls


class Patient(Client):
    def calls(self, requests):
        """A vault asks an address with many failing requests to wait, and has then not judged the request at all."""
        got = super().calls(requests)
        while waiting := [i for i, (status, text) in enumerate(got) if status == 429 and "peer-budget" in text]:
            time.sleep(1)
            for i, answer in zip(waiting, super().calls([requests[i] for i in waiting]), strict=True):
                got[i] = answer
        return got


def other_char(c):
    return {"a": "b", "0": "1", "A": "B"}.get(c, "a" if c.islower() else "0" if c.isdigit() else "A")


def edits(value, at=""):
    """Every field in turn: (where and what, the whole with this one edit)."""
    if isinstance(value, str):
        for i in sorted({0, len(value) // 2, len(value) - 1}):
            yield f"{at}[{i}]", value[:i] + other_char(value[i]) + value[i + 1:]
        yield f"{at} empty", ""
    if isinstance(value, dict):
        for k in value:
            yield f"{at}/{k} dropped", {n: v for n, v in value.items() if n != k}
            for name, v in edits(value[k], f"{at}/{k}"):
                yield name, {**value, k: v}
        yield f"{at} one more", {**value, "zz": 1}
    if isinstance(value, list):
        yield f"{at} one dropped", value[1:]
        yield f"{at} one twice", value[:1] + value
        yield f"{at} reordered", value[::-1]
        for i, item in enumerate(value):
            for name, v in edits(item, f"{at}/{i}"):
                yield name, value[:i] + [v] + value[i + 1:]


def set_up():
    pleiad("dev", "up", "--sole-owner", "--vaults", "4")
    pleiad("identity", "anchor", "--out", "anchor.json")
    policy = json.load(open(os.path.join(SOURCE, "tests", "e2e", "disk.json")))
    people = {}
    for who in ("alice", "bob"):
        told = json.loads(pleiad("identity", "new", "--json", "--dir", who).stdout)
        people[who] = {"kind": "key", "spki_sha256": told["owner_spki_sha256"]}
    asker, mallory = Patient("asker"), Patient("mallory")
    policy["principals"]["managers"] = people
    policy["principals"]["clients"] = {"asker": {"kind": "key", "spki_sha256": asker.spki}}
    two = {"approvals": {"of": ["managers/*"], "at_least": 2, "fresh_for": "1h"}}
    policy["operations"] += [{"id": "two", "allow": ["export"], "to": ["clients/asker"], "when": two},
                             {"id": "read", "allow": ["describe", "read_policy"], "to": ["clients/asker"]}]
    policy["staging"] = {"by": ["owner/*"]}
    for field in ("operations", "profiles", "vault_profiles", "narrow"):
        policy["mutability"][field] = {"by": ["owner/*", "clients/asker"], "approvals": two["approvals"]}
    json.dump(policy, open(path("two.json"), "w"))
    for name in ("key", "other"):
        pleiad("key", "split", "-n", "4", "--anchor", "anchor.json", "--policy", "two.json", "--name", name, "--descriptor", name, input=b"s3cret")
    return asker, mallory


def approve(asker, out, *what):
    """What alice and bob agree to, as the carriers that vaults are sent."""
    pleiad("approval", "request", *what, "--identity", asker.key, "--anchor", "anchor.json", "--descriptor", "key", "--minutes", "50", "--out", out + ".ask")
    pleiad("approval", "sign", out + ".ask", "--identity", "alice/owner.pem", "--yes", "--out", out + ".one")
    pleiad("approval", "sign", out + ".one", "--identity", "bob/owner.pem", "--yes", "--out", out)
    return json.load(open(path(out)))["approvals"]


def edited(asker, at, carriers):
    """A relay that sits on the asker's own connection, and changes what he says."""
    tried = [(n, {"statements": s}) for n, s in edits(carriers) if not re.fullmatch(r" (one twice|reordered)", n)]
    for i, url in enumerate(at):
        got = asker.calls([("POST", url + "/export", compact(b)) for _, b in tried])
        gave = [(tried[k][0], s, b) for k, s, b in nothing(got)]
        ok(f"vault {i}: each of {len(tried)} edits is refused", len(got) == len(tried) > 150 and not gave, gave[:5], len(got))


def fewer(asker, at, carriers):
    one, two = carriers
    forged = copy.deepcopy(two)
    forged["proof"] = one["proof"]
    bodies = [{}, {"statements": [one]}, {"statements": [two]}, {"statements": [one, one]}, {"statements": [one] * 16},
              {"statements": [one, forged]}, {"statements": [one, two] * 9}]
    for i, url in enumerate(at):
        got = asker.calls([("POST", url + "/export", compact(b)) for b in bodies])
        ok(f"vault {i}: none, one, the same twice, a proof of another, too many: refused", len(got) == len(bodies) and not nothing(got), nothing(got))


def elsewhere(asker, mallory, at, other, carriers):
    """A vault that got them asks the others; or uses them for something else."""
    body = compact({"statements": carriers})
    for i, url in enumerate(at):
        got = mallory.calls([("POST", u + "/export", body) for u in at] + [("POST", u + "/export", body) for u in other])
        if not ok(f"vault {i} gets nothing from any by what it was sent", len(got) == 8 and not nothing(got), nothing(got)):
            return
    acts = [("DELETE", ""), ("POST", "/freeze"), ("POST", "/unfreeze"), ("POST", "/activate")]
    got = asker.calls([(m, u + rest, body) for u in at for m, rest in acts])
    ok("for another operation they are good at no vault", len(got) == 16 and not nothing(got), nothing(got))
    got = asker.calls([("POST", u + "/export", body) for u in other])
    ok("nor for another key", len(got) == 4 and not nothing(got), nothing(got))
    swapped = [u.rsplit("/", 1)[0] + "/" + at[(i + 1) % 4].rsplit("/", 1)[1] for i, u in enumerate(at)]
    got = asker.calls([("POST", u + "/export", body) for u in swapped])
    ok("nor for the handle of another vault", len(got) == 4 and not nothing(got), nothing(got))


def mixed(asker, at, carriers, later):
    """Parts of two requests that are both good."""
    a, b = copy.deepcopy(carriers[0]), copy.deepcopy(later[0])
    cross = [{**a, "proof": b["proof"]}, {**a, "statement": b["statement"]}]
    for k in a["statement"]:
        if a["statement"][k] != b["statement"][k]:
            cross.append({**a, "statement": {**a["statement"], k: b["statement"][k]}})
    got = asker.calls([("POST", at[0] + "/export", compact({"statements": [c, carriers[1]]})) for c in cross])
    ok(f"parts of two, mixed in {len(cross)} ways, are none", len(got) == len(cross) >= 4 and not nothing(got), nothing(got))


def used(asker, at, carriers):
    """None of all that used anything up; then each is good once, in either order."""
    body = [compact({"statements": s}) for s in (carriers, carriers[::-1])]
    for i, url in enumerate(at):
        got = asker.calls([("POST", url + "/export", body[i % 2])] + [("POST", url + "/export", b) for b in body])
        ok(f"vault {i}: good, once", [s for s, _ in got] == [200, 403, 403] and '"share"' in got[0][1] and "statement-spent" in got[1][1], got)


def restarted(asker, carriers):
    pleiad("dev", "down")
    pleiad("dev", "up")
    body = compact({"statements": carriers})
    got = asker.calls([("POST", u + "/export", body) for u in urls("key")])
    ok("and after a restart not again", [s for s, _ in got] == [403] * 4 and all("statement-spent" in b for _, b in got), got)


def with_rule(policy, rule):
    """As it stands at a vault, with one rule more."""
    return {**policy, "operations": policy["operations"] + [rule]}


def another_policy(asker, mallory):
    """The same, for a new policy: what alice and bob read is one rule more, for the owner."""
    agreed = {"id": "mine", "allow": ["describe"], "to": ["owner/*"]}
    wanted = {"id": "mine", "allow": ["export"], "to": ["clients/asker"]}
    json.dump(with_rule(json.load(open(path("two.json"))), agreed), open(path("mine.json"), "w"))
    carriers = approve(asker, "update", "--op", "update-policy", "--policy", "mine.json")
    shown = carriers[0]["statement"]["display"]
    ok("what is signed says what changes", " It WIDENS /operations/mine. [mine] owner/me may describe." in shown, shown)
    at, other = urls("key"), urls("other")
    stand = [json.loads(b)["policy"] for _, b in asker.calls([("GET", u + "/policy", "{}") for u in at + other])]

    def put(i, rule, statements=carriers, version=1, url=None):
        body = {"policy": with_rule(stand[i], rule), "statements": statements}
        return ("PUT", (url or (at + other)[i]) + "/policy", compact(body), version)

    good = json.loads(put(0, agreed)[2])
    tried = [(n, b) for n, b in edits(good) if b != good and not re.fullmatch(r"/statements (one twice|reordered)", n)]
    got = asker.calls([("PUT", at[0] + "/policy", compact(b), 1) for _, b in tried])
    gave = [(tried[i][0], s, b) for i, s, b in nothing(got)]
    ok(f"a new policy: each of {len(tried)} edits is refused", len(got) == len(tried) > 400 and not gave, gave[:5], len(got))
    got = asker.calls([put(i, wanted) for i in range(4)])
    ok("for another new policy they are good at no vault", len(got) == 4 and not nothing(got) and all("statement-params" in b for _, b in got), got)
    got = asker.calls([put(i, agreed) for i in range(4, 8)])
    ok("nor for another key", len(got) == 4 and not nothing(got) and all("statement-target" in b for _, b in got), got)
    got = mallory.calls([put(i, agreed) for i in range(4)])
    ok("nor by whoever received them", len(got) == 4 and not nothing(got), got)
    got = asker.calls([put(i, agreed, carriers[:1]) for i in range(4)] + [put(i, agreed, carriers, 2) for i in range(4)])
    ok("one alone is too few, another version is another", len(got) == 8 and not nothing(got), got)
    got = asker.calls([("POST", u + "/export", compact({"statements": carriers})) for u in at])
    ok("and they release nothing", len(got) == 4 and not nothing(got), got)
    got = asker.calls([put(i, agreed) for i in range(4)])
    ok("none of that used them up: each vault changes", [s for s, _ in got] == [200] * 4, got)
    got = asker.calls([put(i, agreed) for i in range(4)] + [put(i, agreed, carriers, 2) for i in range(4)])
    ok("once", len(got) == 8 and not nothing(got), got)
    back = [("PUT", u + "/policy", compact({"policy": stand[i], "statements": carriers}), 2) for i, u in enumerate(at)]
    got = asker.calls(back)
    ok("nor do they take it back", len(got) == 4 and not nothing(got), got)


def waiting(name):
    """The id of a proposed profile."""
    listed = json.loads(pleiad("profile", "list", "--json", "--anchor", "anchor.json", "--descriptor", "key").stdout)
    return {p["id"] for v in listed for p in v["pending"] if p["document"]["name"] == name}.pop()


def other_acts(asker):
    """The same, for what else is done to a key: another build of the app, which goes again; and an end to all use."""
    profile = json.load(open(path("two.json")))["profiles"]["billing-v1"]
    json.dump({**profile, "measurements": {"mrenclave": ["11" * 32]}}, open(path("v2.profile"), "w"))
    pleiad("profile", "stage", "--anchor", "anchor.json", "--descriptor", "key", "--app", "billing", "--name", "v2", "v2.profile")
    at, named = urls("key"), ["--profile", "v2"]
    version = json.loads(asker.calls([("GET", at[0] + "/policy", "{}")])[0][1])["version"]
    for op, tail, more, said, asked in (("promote", f"/profiles/{waiting('v2')}/promote", {}, [version], named),
                                        ("retire", "/retire", {"profile": "v2"}, [version + 1], named), ("freeze", "/freeze", {}, [], [])):
        good = {**more, "statements": approve(asker, op, "--op", op, *asked)}
        tried = [(n, b) for n, b in edits(good) if b != good and not re.fullmatch(r"/statements (one twice|reordered)", n)]
        got = asker.calls([("POST", at[0] + tail, compact(b), *said) for _, b in tried])
        gave = [(tried[i][0], s, b) for i, s, b in nothing(got)]
        ok(f"{op}: each of {len(tried)} edits is refused", len(got) == len(tried) > 150 and not gave, gave[:5], len(got))
        got = asker.calls([("POST", u + tail, compact(good), *said) for u in at])
        ok(f"{op}: as it was signed it is good at each vault", [s for s, _ in got] == [200] * 4, got)


def test():
    asker, mallory = set_up()
    carriers, later = approve(asker, "now"), approve(asker, "later")
    at, other = urls("key"), urls("other")
    edited(asker, at, carriers)
    fewer(asker, at, carriers)
    elsewhere(asker, mallory, at, other, carriers)
    mixed(asker, at, carriers, later)
    used(asker, at, carriers)
    restarted(asker, carriers)
    another_policy(asker, mallory)
    other_acts(asker)


main(test)
