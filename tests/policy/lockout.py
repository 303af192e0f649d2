#!/usr/bin/env python3
"""Whoever may only take away locks nobody out and makes nobody indispensable, himself included: a search
over sequences of what one principal may do alone.

    lockout.py DRIVER EXAMPLES [POLICIES [STATES]]

In each policy that loads, all its people together can unfreeze the key, delete it, and change what somebody
may change. Then each of them who cannot widen anything alone retires every profile, and tries every change that
sequence.py knows, alone. Wherever he gets, what all could do before they still can, and what all could do
without one of them, too; and all together can put back what he took away."""
import base64, json, random, sys
from engine import Driver
from evaluator import probe
from model import NEVER_TOLD
from sequence import ALL_FIELDS, edited, edits
from world import GROUPS, NOBODY, NOON, Maker, by_key, key, named, profile, spki, tee

ACTS = {"unfreeze": (), "delete": (), "promote": (), **{f: (f,) for f in ALL_FIELDS}}
MOST = 16   # approvals that count

# ---- What people can do together ------------------------------------------------------------------

def asks(p, doc):
    """How a principal asks."""
    if p["kind"] == "tee":
        return {"claims": (doc["profiles"][p["profiles"][0]]["measurements"]["mrenclave"][0], -2**63, 2**63 - 1)} if p["profiles"] else {}
    if "ca_sha256" in p: return {"key": key("ee"), "ca": (p["ca_sha256"],), "san": (p["san"],)}
    return {"requests": signs(p)[:1]}

def signs(p):
    """Who signs approvals as this principal: one, or anybody with a role."""
    if p["kind"] == "tee" or "ca_sha256" in p: return ()
    if p["kind"] == "passkey": return (("passkey", spki(p["public_key"]), p["rp_id"], base64.urlsafe_b64decode(p["credential_id"] + "==").decode(), p["origins"][0], NOON),)
    if p["kind"] == "key": return (("jws", p["spki_sha256"], NOON),)
    subjects = [p["sub"]] if "sub" in p else [f"one of {len(p['roles'])} {i}".replace(" ", "-") for i in range(4)]
    return tuple(("oidc", p["issuer"], s, tuple(p.get("roles", ())), (), NEVER_TOLD, False, NOON) for s in subjects)

class Company:
    """Those whom a policy names, what they can do together, and what some of them can. Who is left out of a later
    policy is still there, with all that he has."""

    def __init__(self, driver, doc):
        self.d, self.first, self.tries = driver, doc, {}
        self.people = {f"{g}/{n}": p for g, ps in doc["principals"].items() for n, p in ps.items() if g != "platforms"}
        asked = [n for a in approvals(doc) for n in named(self.people, a["of"])]
        self.signers = [n for n in self.people if n in asked or n.startswith("owner/")]
        self.tried = [(absent, act, [driver.line(s) for s in self.situations("update_policy" if changes else act, changes, absent)])
                      for absent in (None, *self.people) for act, changes in ACTS.items()]
        self.before = self.could()
        self.tried = [one for one in self.tried if one[1] in self.before[one[0]]]

    def situations(self, op, changes, absent=None):
        people = [n for n in self.people if n != absent]
        for n in people:
            mine = asks(self.people[n], self.first)
            own = mine.get("requests", ())
            others = [x for m in self.signers if m in people for x in signs(self.people[m]) if x not in own]
            yield dict(NOBODY, op=op, changes=changes, approvals=(*others, *own)[:MOST], **mine)

    def may(self, cases): return any(a[0] == "A" for a in self.d.ask([self.d.line(s) for s in cases]))

    def could(self):
        """What all can do together (None), and all but one; later only what they could at first."""
        answers, out = iter(self.d.ask([line for _, _, lines in self.tried for line in lines])), {n: set() for n in (None, *self.people)}
        for absent, act, lines in self.tried:
            if any([next(answers)[0] == "A" for _ in lines]): out[absent].add(act)
        return out

    def alone(self, who, op, **more): return dict(NOBODY, op=op, **asks(self.people[who], self.first), **more)

    def differences(self, policies):
        """Of each the fields that it changes, and does it only take away? None of what does not load."""
        for told in self.d.ask(["C " + json.dumps(p) for p in policies]):
            narrows, changes, *_ = told.split()
            yield ((), False) if narrows == "no" else (tuple(f for i, f in enumerate(ALL_FIELDS) if int(changes) >> (i + 1) & 1), narrows == "1")

    def back(self, was):
        """Can all together make the policy again what it was? What an app was known by is given back by a promotion, too."""
        (fields, _), = self.differences([was])
        if "staging" in was: fields = tuple(f for f in fields if f != "principals.apps" or "profiles" not in fields)
        return self.may(self.situations("update_policy", fields))

def approvals(x):
    if isinstance(x, dict):
        if "at_least" in x: yield x
        x = list(x.values())
    for v in x if isinstance(x, list) else (): yield from approvals(v)

# ---- The search -----------------------------------------------------------------------------------

def expected(doc):
    """What somebody must be able to do under a policy that loads: nobody may delete only where that is written."""
    guards, denied = doc.get("mutability"), {op for r in doc["operations"] for op in r.get("deny", ())}
    out = {"unfreeze", "delete"} | {f for f, g in (guards or {}).items() if f in ACTS and g["by"]}
    if guards and guards.get("lifecycle_acts", {"by": 1})["by"] == []: out -= {"delete"}
    if "update_policy" in denied: out &= {"unfreeze", "delete"}
    return out - denied

def changes(company, doc, rng, most):
    """Some changes of a policy, with the fields that they change; the same whoever tries."""
    text = json.dumps(doc)
    if text not in company.tries:
        tried = list(edits(doc))
        tried = [(name, edited(doc, edit)) for name, edit in rng.sample(tried, min(len(tried), most))]
        tried = [(name, new) for name, new in tried if new is not None]
        found = zip(tried, company.differences([new for _, new in tried]))
        company.tries[text] = [(one, c, n) for one, (c, n) in found if c]
    return company.tries[text]

def steps(company, doc, who, rng, most):
    """Where he gets at once, alone."""
    if company.may([company.alone(who, "retire")]):
        for p in doc["profiles"]:
            answer = company.d.ask(["R " + p])[0]
            if answer.startswith("ok "): yield f"retire {p}", json.loads(answer[3:])
    tried = changes(company, doc, rng, most)
    asked = [company.d.line(company.alone(who, "update_policy", changes=c, narrows=n)) for _, c, n in tried]
    yield from (one for (one, _, _), answer in zip(tried, company.d.ask(asked)) if answer[0] == "A")

def lost(company, was):
    """What they could do before and cannot now: all, or all but one."""
    if not company.back(was): return ["all together", "put it back"]
    for absent, acts in company.could().items():
        gone = company.before[absent] - acts
        if gone: return [f"without {absent}" if absent else "all together", sorted(gone)]
    return None

def play(company, doc, who, rng, states, most):
    """Everywhere he gets alone; the first way on which the others lose something."""
    seen, open_ = {json.dumps(doc, sort_keys=True)}, [([], doc)]
    while open_:
        way, at = open_.pop(rng.randrange(len(open_)))
        company.d.load(at)
        for name, new in list(steps(company, at, who, rng, most)):
            text = json.dumps(new, sort_keys=True)
            if text in seen or len(seen) >= states: continue
            seen.add(text)
            company.d.load(new)
            gone = lost(company, at)
            if gone: return len(seen), [who, way + [name], *gone]
            open_.append((way + [name], new))
    return len(seen), None

def search(driver, doc, rng, states, most=1000):
    """(how many states, what is wrong); None: it does not load."""
    if not driver.load(doc).startswith("ok"): return None
    company = Company(driver, doc)
    never = expected(doc) - company.before[None]
    if never: return 1, ["nobody can", sorted(never)]
    count = 1
    for who in company.people:
        driver.load(doc)
        if company.may([company.alone(who, "update_policy", changes=(f,)) for f in ALL_FIELDS]): continue
        reached, wrong = play(company, doc, who, rng, states, most)
        count += reached - 1
        if wrong: return count, wrong
    return count, None

# ---- Policies to begin with -----------------------------------------------------------------------

MANAGERS = {"ann": by_key("33"), "bea": by_key("34"), "cem": by_key("35")}
def demand(of, n): return {"of": of, "at_least": n, "fresh_for": "5m"}
def small(guards, owner=None, rule=None, managers=MANAGERS):
    return {"pleiad_policy": 1, "salt": "A" * 22, "owner_quorum": 1,
            "principals": {"owner": owner or {"me": by_key("11")}, "managers": managers, "auditors": {"acme": by_key("55"), "bolt": by_key("56"), "cole": by_key("57")},
                           "apps": {"one": tee("p"), "gate": tee("p", "q"), "door": tee("r")}, "clients": {"ci": by_key("44")}},
            "profiles": {"p": profile("aa"), "q": profile("bb"), "r": profile("cc")},
            "operations": [{"id": "use", "allow": ["export"], "to": ["apps/*", "clients/ci"], **({"when": {"approvals": rule}} if rule else {})}],
            **({"mutability": guards} if guards is not None else {})}

NARROW = {"narrow": {"by": ["owner/*", "managers/*"]}}
GUARDED = {"by": ["owner/*"], "approvals": demand(["managers/*"], 2)}
def listed(guard, *more): return {f: guard for f in ("operations", "principals.managers", "principals.apps", *more)}
TRAPS = {   # each once loaded, and led there
    "his own approval to unfreeze": small(None, rule=demand(["owner/me"], 1)),
    "the other owner's own approval": small(listed({"by": ["owner/*"], "approvals": demand(["owner/*"], 2)}, "profiles", "lifecycle_acts"), owner={"me": by_key("11"), "you": by_key("22")}),
    "a profile that nobody can add again": small({**listed(GUARDED, "lifecycle_acts"), **NARROW}),
    "an owner who is a program": small({**listed(GUARDED, "profiles", "lifecycle_acts"), **NARROW}, owner={"me": by_key("11"), "mill": tee("q")}),
    "a guard that is a program": small({**listed({"by": ["apps/gate", "apps/door"], "approvals": demand(["managers/*"], 1)}, "profiles", "lifecycle_acts"), **NARROW}),
    "friends who may take away": None,
    "whoever asks removes the others who ask": small({**listed({"by": ["managers/*"], "approvals": demand(["auditors/*"], 1)}, "profiles", "lifecycle_acts"), "narrow": {"by": ["managers/*"]}}, managers={"ann": by_key("33"), "bea": by_key("34")}),
    "an unlisted act by a rule's approvals": small({**listed(GUARDED, "profiles"), **NARROW}, rule=demand(["auditors/*"], 2)),
    "an app that nobody can give a profile again": small({"operations": GUARDED, "profiles": GUARDED, "lifecycle_acts": GUARDED, **NARROW}),
}

def friends(examples):
    doc = json.load(open(examples + "/secret-of-friends.json"))
    doc["profiles"], doc["mutability"]["narrow"] = {}, {"by": ["owner/*", "managers/*"]}
    return doc

def made(maker):
    """Many may take away, few may change."""
    p = maker.policy()
    for g in GROUPS: p["principals"].setdefault(g, {})
    if "mutability" in p and maker.rng.random() < .8: p["mutability"]["narrow"] = {"by": [maker.rng.choice(["managers/*", "apps/*", "managers/ann"])]}
    return p

def main():
    driver, rng = Driver(sys.argv[1]), random.Random(2026)
    policies, states = (int(x) for x in (sys.argv[3:] + ["40", "30"][len(sys.argv) - 3:])[:2])
    number = failed = 0
    def say(wrong, text):
        nonlocal number, failed
        number, failed = number + 1, failed + bool(wrong)
        print(f"{'not ok' if wrong else 'ok'} {number} - {text}" + (f"\n# {json.dumps(wrong)}" if wrong else ""), flush=True)
    for name, doc in TRAPS.items():
        found = search(driver, doc or friends(sys.argv[2]), rng, states)
        say(found and found[1], f"no trap: {name} ({f'{found[0]} states' if found else 'refused'})")
    maker, loaded, reached, wrong = Maker(rng, probe(driver)[0]), 0, 0, None
    while loaded < policies and not wrong:
        doc = made(maker)
        found = search(driver, doc, rng, states, 100)
        loaded, reached = loaded + bool(found), reached + (found[0] if found else 0)
        wrong = found and found[1] and [*found[1], doc]
    say(wrong, f"nor in policies made at random ({loaded}, {reached} states)")
    say(reached < 2 * loaded, "there is much that one may take away alone")
    print(f"1..{number}")
    sys.exit(1 if failed else 0)

main()
