"""Which documents do not load, and why: a second loader, from the text.

refusals(document) is the set of codes that are right for it; empty: it loads. A document with more
than one thing wrong may be refused for any of them."""
import copy, json, re
from model import DAYS, EVER, MIGRATE, duration, seconds
from world import A, B, COSE, GROUPS, b64u, by_ca, by_key, gather, key, named, oidc, passkey, profile, spki, tee

NAME = re.compile(r"[A-Za-z0-9_.-]{1,31}$")
OPERATIONS = """create activate import export sign verify wrap unwrap mac mac_verify derive describe list read_policy
    update_policy stage promote retire revoke rotate replicate hand_over receive freeze unfreeze delete restore destroy
    audit""".split()
RULED_BY_RULES = """export sign verify wrap unwrap mac mac_verify derive describe list read_policy rotate audit""".split()
USES = "export sign verify wrap unwrap mac mac_verify derive".split()
FIELDS = "pleiad_policy salt profiles vault_profiles principals owner_quorum operations staging quotas lifecycle mutability".split()
WIDENING = [f"principals.{g}" for g in GROUPS] + ["owner_quorum", "profiles", "vault_profiles", "operations", "staging",
                                                  "quotas", "lifecycle", "mutability"]
DEFAULT = [f for f in WIDENING if f not in ("principals.owner", "owner_quorum", "mutability")]
CONDITIONS = ("attested", "approvals", "time", "role", "step_up", "vault", "all", "any", "not")
WITHHELD = ("attested", "approvals", "role", "step_up")
HOUR = 3600


class Reader:
    def __init__(self, document):
        self.doc, self.codes = document, set()
        self.people, self.guards = {}, []
        self.words, self.kinds = 0, {}   # texts that are kept; conditions of each kind

    def no(self, code):
        self.codes.add(code)

    def members(self, o, must, may=()):
        """An object with these members and no others."""
        if not isinstance(o, dict):
            self.no("JSON_TYPE")
            return False
        if set(o) - set(must) - set(may): self.no("JSON_UNKNOWN")
        if set(must) - set(o): self.no("JSON_MISSING")
        return not (set(o) - set(must) - set(may)) and not (set(must) - set(o))

    def whole(self, v, lowest, highest, code="POLICY_VALUE"):
        number = isinstance(v, int) and not isinstance(v, bool)
        if number and lowest <= v <= highest: return True
        self.no(code if number else "JSON_TYPE")
        if number and not 0 <= v < 2**32: self.no("JSON_RANGE")
        return False

    def few(self, items, most):
        if not 1 <= len(items) <= most: self.codes |= {"POLICY_VALUE", "POLICY_LIMIT"}

    def text(self, *texts, most=255):
        """Texts that the vault keeps: none empty, none long, not too many."""
        self.words += len(texts)
        if any(not 1 <= len(t) <= most for t in texts): self.no("POLICY_VALUE")
        if self.words > 256: self.no("POLICY_LIMIT")

    def span(self, v, most):
        good = isinstance(v, str) and re.match(r"[1-9][0-9]{0,8}[smhd]$", v) and duration(v) <= most
        if not good: self.no("POLICY_VALUE")
        return bool(good)

    # -- principals

    def principal(self, name, p):
        kind = p.get("kind") if isinstance(p, dict) else None
        if not kind: return self.no("JSON_MISSING")
        if kind == "key":
            if "ca_sha256" in p:
                if self.members(p, ("kind", "ca_sha256", "san")):
                    self.text(p["san"])
                    if not re.match(r"(dns|uri|email):.", p["san"]): self.no("POLICY_VALUE")
            else: self.members(p, ("kind", "spki_sha256"))
        elif kind == "passkey":
            if self.members(p, ("kind", "rp_id", "origins", "credential_id", "public_key"), ("strict_counter",)):
                self.few(p["origins"], 8)
                self.text(*p["origins"])
                self.text(p["rp_id"], most=253)
                if not p["credential_id"]: self.no("POLICY_VALUE")
                if len(p["credential_id"]) * 3 // 4 > 1023: self.no("JSON_LENGTH")
                if spki(p["public_key"]) is None: self.no("POLICY_VALUE")
        elif kind == "oidc":
            if self.members(p, ("kind", "issuer"), ("sub", "roles", "bare_bearer")):
                if ("sub" in p) == ("roles" in p): self.no("JSON_UNKNOWN" if "sub" in p else "JSON_MISSING")
                if "roles" in p: self.few(p["roles"], 16)
                self.text(p["issuer"], *p.get("roles", [p.get("sub", "-")]))
        elif kind == "tee":
            if self.members(p, ("kind", "profiles")):
                self.once(p["profiles"])
                if any(x not in self.doc.get("profiles", {}) for x in p["profiles"]): self.no("POLICY_NAME")
        else:
            self.no("POLICY_NAME")

    def same(self, p):
        """What may not stand under two names."""
        if p["kind"] == "key": return [(p.get("spki_sha256"),)] if "spki_sha256" in p else [(p["ca_sha256"], p["san"])]
        if p["kind"] == "passkey": return [(spki(p["public_key"]),), (p["rp_id"], "passkey", p["credential_id"])]
        if p["kind"] == "oidc": return [(p["issuer"], p["sub"])] if "sub" in p else []
        return []

    def principals(self):
        groups = self.doc["principals"]
        for g, ps in groups.items():
            if g not in GROUPS: self.no("POLICY_NAME")
            for n, p in ps.items():
                if not NAME.match(n): self.no("POLICY_VALUE")
                self.principal(f"{g}/{n}", p)
                self.people[f"{g}/{n}"] = p
        if len(self.people) > 64: self.no("POLICY_LIMIT")
        if any(len(self.doc.get(f, {})) > 32 for f in ("profiles", "vault_profiles")): self.no("POLICY_LIMIT")
        if any(not p.get("config_root") for p in self.doc.get("vault_profiles", {}).values()): self.no("POLICY_VALUE")
        if not groups.get("owner"): self.no("POLICY_UNUSABLE")
        if not self.codes:
            seen = set()
            for p in self.people.values():
                for what in self.same(p):
                    if what in seen: self.no("POLICY_TWICE")
                    seen.add(what)

    # -- references and conditions

    def once(self, names):
        if len(set(names)) < len(names): self.no("POLICY_TWICE")

    def refs(self, refs, platforms=False):
        good = True
        self.once(refs)
        for r in refs:
            if r == "*": continue
            m = re.match(r"([a-z]+)/(\*|.+)$", r)
            if not m or m[1] not in GROUPS or (m[2] != "*" and r not in self.people):
                self.no("POLICY_NAME")
                good = False
            elif m[1] == "platforms" and not platforms:
                self.no("POLICY_VALUE")
                good = False
        return good

    def approvals(self, a):
        if not self.members(a, ("of", "at_least", "fresh_for"), ("per_issuer", "self")): return
        good = self.whole(a["at_least"], 1, 16) & self.span(a["fresh_for"], HOUR)
        good &= self.whole(a.get("per_issuer", 1), 1, 16)
        good &= self.refs(a["of"])
        if not good: return
        names = named(self.people, a["of"])
        if any(self.people[n]["kind"] == "tee" or "ca_sha256" in self.people[n] for n in names): self.no("POLICY_VALUE")
        elif gather(self.people, names, a.get("per_issuer", 1)) < a["at_least"]: self.no("POLICY_UNUSABLE")

    def time(self, t):
        if not self.members(t, (), ("from", "until", "days", "hours")): return
        if not t: return self.no("JSON_MISSING")
        if "from" in t and "until" in t and seconds(t["from"]) >= seconds(t["until"]): self.no("POLICY_VALUE")
        for part in t.get("days", "mon").split(","):
            ends = part.split("-")
            if any(x not in DAYS for x in ends) or len(ends) > 2 or DAYS.index(ends[0]) > DAYS.index(ends[-1]): self.no("POLICY_VALUE")
        if "hours" in t:
            m = re.match(r"(\d\d):(\d\d)-(\d\d):(\d\d)$", t["hours"])
            if not m: return self.no("POLICY_VALUE")
            a, b, c, d = map(int, m.groups())
            if b > 59 or d > 59 or c * 60 + d > 1440 or a * 60 + b >= c * 60 + d: self.no("POLICY_VALUE")

    def role(self, r):
        if "of" in r:
            if "oidc" in r: self.no("JSON_MISSING")
            if self.members(r, ("of",)):
                if any(g not in GROUPS for g in r["of"]): self.no("POLICY_NAME")
                elif "platforms" in r["of"]: self.no("POLICY_VALUE")
        elif self.members(r, ("oidc", "issuer")):
            self.few(r["oidc"], 16)
            self.text(r["issuer"], *r["oidc"])
            self.one_more("role")

    def step_up(self, a):
        if self.members(a, ("fresh_for",), ("amr",)):
            self.span(a["fresh_for"], HOUR)
            if "amr" in a: self.few(a["amr"], 8)
            self.text(*a.get("amr", []))
            self.one_more("step_up")

    def vault(self, v):
        if self.members(v, (), ("vendor", "label")):
            self.text("-", "-")
            self.one_more("vault")
            if not v: self.no("JSON_MISSING")
            if not re.match("[^=]+=", v.get("label", "a=b")) or not 3 <= len(v.get("label", "a=b")) <= 128: self.no("POLICY_VALUE")
            if v.get("vendor", "intel") not in ("intel", "amd", "aws", "google", "azure", "tpm", "sim"): self.no("POLICY_NAME")

    def attested(self, a):
        if self.members(a, ("profile",)) and a["profile"] not in self.doc.get("profiles", {}): self.no("POLICY_NAME")

    def one_more(self, kind, most=32):
        self.kinds[kind] = self.kinds.get(kind, 0) + 1
        if self.kinds[kind] > most: self.no("POLICY_LIMIT")

    def condition(self, c, plain, depth=0, lists=0):
        self.one_more("all together", 256)
        if set(c) - set(CONDITIONS): self.no("POLICY_NAME")
        if len(c) != 1: return self.no("JSON_MISSING" if not c else "POLICY_VALUE")
        (word, args), = c.items()
        if word not in CONDITIONS: return self.no("POLICY_NAME")
        if word in WITHHELD and not plain: return self.no("POLICY_VALUE")
        if word in ("all", "any", "not") and depth >= 5 or word in ("all", "any") and lists >= 3:
            self.codes |= {"POLICY_LIMIT", "JSON_DEPTH"}
            return
        if word in ("all", "any"):
            if not args: return self.no("POLICY_VALUE")
            for x in args: self.condition(x, plain, depth + 1, lists + 1)
        elif word == "not": self.condition(args, False, depth + 1, lists)
        else: getattr(self, word)(args)

    # -- rules, quotas, guards

    def operation_list(self, ops, deny, counted=False):
        for op in ops:
            if op not in OPERATIONS: self.no("POLICY_NAME")
            elif not deny and op not in RULED_BY_RULES or counted and op == "list": self.no("POLICY_VALUE")
            elif deny and op == "read_policy": self.no("POLICY_VALUE")

    def rules(self):
        ids = set()
        if len(self.doc["operations"]) > 64: self.no("POLICY_LIMIT")
        for r in self.doc["operations"]:
            if not self.members(r, ("id", "to"), ("allow", "deny", "when")): continue
            if r["id"] in ids: self.no("POLICY_TWICE")
            ids.add(r["id"])
            if not NAME.match(r["id"]): self.no("POLICY_VALUE")
            if ("allow" in r) == ("deny" in r): self.no("POLICY_VALUE")
            else:
                self.once(r.get("allow", r.get("deny")))
                self.operation_list(r.get("allow", r.get("deny")), "deny" in r)
            self.refs(r["to"])
            if "deny" in r and r["to"] != ["*"]: self.no("POLICY_VALUE")
            if "when" in r: self.condition(r["when"], "deny" not in r)

    def staging(self, by):
        if "*" in by: self.no("POLICY_WEAK")
        self.refs(by, platforms=True)

    def quotas(self):
        ids = set()
        if len(self.doc["quotas"]) > 16: self.no("POLICY_LIMIT")
        for q in self.doc["quotas"]:
            if not self.members(q, ("id", "ops", "max", "per", "by")): continue
            if q["id"] in ids: self.no("POLICY_TWICE")
            ids.add(q["id"])
            if not NAME.match(q["id"]): self.no("POLICY_VALUE")
            if not q["ops"]: self.no("POLICY_VALUE")
            self.operation_list(q["ops"], False, True)
            self.whole(q["max"], 1, 2**32 - 1)
            self.span(q["per"], 366 * 86400)
            if q["by"] not in ("key", "principal"): self.no("POLICY_VALUE")

    def guard(self, field, g):
        if field not in WIDENING + ["lifecycle_acts", "narrow", "transfer"]: return self.no("POLICY_NAME")
        if not self.members(g, ("by",), ("approvals",)): return
        if "*" in g["by"]: self.no("POLICY_WEAK")
        if not self.refs(g["by"]): return
        if "approvals" in g: self.approvals(g["approvals"])
        by = frozenset(named(self.people, g["by"]))
        # A quorum nobody can meet; that too few owners stand there may also be called weak.
        if 0 < sum(n.startswith("owner/") for n in by) < self.quorum: self.codes |= {"POLICY_UNUSABLE", "POLICY_WEAK"}
        # Never a manager alone: with approvals that he cannot give himself.
        if field == "lifecycle_acts" and any(n.startswith("managers/") for n in by) and g.get("approvals", {"self": True}).get("self"):
            self.no("POLICY_WEAK")
        if field in WIDENING: self.guards.append((by, approvals_asked(self.people, g.get("approvals"))))

    def lifecycle(self, life):
        if not self.members(life, (), ("expires", "recoverable", "replicas", "sealed", "time", "unlock", "unwitnessed_max", MIGRATE)): return
        if MIGRATE in life: self.releases(life[MIGRATE])
        if not 1 <= life.get("replicas", 1) <= 16: self.no("POLICY_VALUE")
        most = life.get("unwitnessed_max", 0)
        if isinstance(most, bool) or not isinstance(most, int): self.no("JSON_TYPE")
        elif not 0 <= most <= 1000: self.no("JSON_RANGE")
        if life.get("time", "host") not in ("host", "witnessed"): self.no("POLICY_VALUE")
        if any(not isinstance(life.get(f, True), bool) for f in ("recoverable", "sealed")): self.no("JSON_TYPE")
        if not re.match(r"never$|\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$", life.get("expires", "never")): self.no("TIME_FORMAT")

    def releases(self, r):
        """New builds without the owner: by keys that stage, and not at once."""
        if not self.members(r, ("after", "by")): return
        if self.span(r["after"], 14 * 86400) and duration(r["after"]) < HOUR: self.no("POLICY_VALUE")
        if not r["by"]: self.no("JSON_MISSING")
        if "*" in r["by"]: self.no("POLICY_WEAK")
        if not self.refs(r["by"], platforms=True): return
        stage = named(self.people, self.doc.get("staging", {}).get("by", []))
        if any("spki_sha256" not in self.people[n] or n not in stage for n in named(self.people, r["by"])): self.no("POLICY_VALUE")

    def alive(self, names):
        """Those that something could ever match."""
        return [n for n in names if self.people[n].get("profiles") != []]

    def possible(self, by):
        """Can these ever agree?"""
        owners = [n for n in self.alive(by) if n.startswith("owner/")]
        return len(self.alive(by)) > len(owners) or len(owners) >= self.quorum

    def met(self, by, demands):
        """Is there one who may ask, and beside him enough others who approve? His own approval does not count."""
        owners = [n for n in self.alive(by) if n.startswith("owner/")]
        def enough(n, a):
            others = [m for m in named(self.people, a["of"]) if m != n or a.get("self") or "roles" in self.people[m]]
            return gather(self.people, others, a.get("per_issuer", 1)) >= a["at_least"]
        return any(all(enough(n, a) for a in demands) for n in self.alive(by) if n not in owners or len(owners) >= self.quorum)

    def never_met(self):
        """A guard that names somebody can be satisfied; and so can those that stand for unfreezing and deleting where nothing
        is listed: an owner with all that asks for the most approvals."""
        guards, every = self.doc.get("mutability", {}), list(demands(self.doc["operations"])) + list(demands(self.doc.get("mutability", {})))
        most = max((a["at_least"] for a in every), default=0)
        asked = [(named(self.people, g["by"]), [g["approvals"]] if "approvals" in g else []) for g in guards.values() if g["by"]]
        if not {"profiles", "lifecycle_acts"} <= set(guards): asked.append((named(self.people, ["owner/*"]), [a for a in every if a["at_least"] == most]))
        return not all(self.met(*one) for one in asked)

    def stoppable(self, can_end):
        """Of releases: each owner alone can object, somebody can end them, and no app has a say about the policy."""
        guards = self.doc.get("mutability", {})
        narrow = guards.get("narrow", {"by": ["owner/*"]})
        owners = set(named(self.people, ["owner/*"]))
        denied = {op for r in self.doc["operations"] for op in r.get("deny", [])}
        asked = {n for g in guards.values() for n in named(self.people, g["by"] + g.get("approvals", {"of": []})["of"])}
        if self.quorum > 1 or not owners <= set(named(self.people, narrow["by"])) or "approvals" in narrow: self.no("POLICY_WEAK")
        if denied & {"revoke", "retire", "freeze"} or not can_end or any(n.startswith("apps/") for n in asked): self.no("POLICY_WEAK")

    def whole_policy(self):
        if self.never_met(): self.no("POLICY_UNUSABLE")
        d = self.doc
        sealed = d.get("lifecycle", {}).get("sealed", False)
        if "mutability" in d:
            if len(set(self.guards)) > 1: self.no("POLICY_WEAK")
            changeable = [f for f in d["mutability"] if f in WIDENING and self.possible(named(self.people, d["mutability"][f]["by"]))]
        else:
            changeable = [] if sealed or not self.possible(named(self.people, ["owner/*"])) else DEFAULT
        never = {op for r in d["operations"] if "when" not in r for op in r.get("deny", [])}
        if "update_policy" in never: changeable = []
        if MIGRATE in d.get("lifecycle", {}): self.stoppable("lifecycle" in changeable)
        if "staging" in d and not {"profiles", "vault_profiles"} & set(changeable): self.no("POLICY_UNUSABLE")
        if sealed:
            if any(f in WIDENING for f in d.get("mutability", {})): self.no("POLICY_VALUE")
            return
        if not changeable: self.no("POLICY_UNUSABLE")
        usable = any(set(r.get("allow", [])) & set(USES) - never and self.alive(named(self.people, r["to"])) for r in d["operations"])
        # What is staged and counted makes nothing usable.
        if not usable and not set(changeable) - {"staging", "quotas"}: self.no("POLICY_UNUSABLE")

    def read(self):
        d = self.doc
        if not self.members(d, ("pleiad_policy", "salt", "principals", "operations"), FIELDS): return
        if d["pleiad_policy"] != 1: self.no("POLICY_VALUE")
        if not re.match(r"[A-Za-z0-9_-]{21}[AQgw]$", d["salt"]): self.codes |= {"JSON_LENGTH", "ENCODING"}
        self.principals()
        if self.codes: return
        self.quorum = d.get("owner_quorum", len(d["principals"]["owner"]))
        if not self.whole(self.quorum, 1, len(d["principals"]["owner"]), "POLICY_UNUSABLE"): return
        # One caller could be two owners.
        single = all(p["kind"] == "passkey" or "spki_sha256" in p or "sub" in p for n, p in self.people.items() if n.startswith("owner/"))
        if self.quorum > 1 and not single: return self.no("POLICY_WEAK")
        self.rules()
        if "staging" in d and self.members(d["staging"], ("by",)): self.staging(d["staging"]["by"])
        if "quotas" in d: self.quotas()
        self.lifecycle(d.get("lifecycle", {}))
        for field, g in d.get("mutability", {}).items(): self.guard(field, g)
        if not self.codes: self.whole_policy()

def demands(x):
    """Each set of approvals that is asked for."""
    if isinstance(x, dict):
        if "at_least" in x: yield x
        x = list(x.values())
    for v in x if isinstance(x, list) else (): yield from demands(v)

def approvals_asked(people, a):
    if a is None: return None
    return (frozenset(named(people, a["of"])), a["at_least"], duration(a["fresh_for"]), a.get("per_issuer", 1), a.get("self", False))

def refusals(document):
    r = Reader(document)
    r.read()
    return r.codes

# ---- What is read ---------------------------------------------------------------------------------

def durations(x):
    """Each fresh_for of conditions and guards."""
    if isinstance(x, dict):
        if isinstance(x.get("fresh_for"), str): yield duration(x["fresh_for"])
        x = list(x.values())
    for v in x if isinstance(x, list) else (): yield from durations(v)

def told(d):
    """What the C says of a document that loads."""
    life = {"expires": "never", **d.get("lifecycle", {})}
    return " ".join([
        "ok", *[f"{g}/{n}" for g, ps in sorted(d["principals"].items()) for n in sorted(ps)], "|", *sorted(d.get("profiles", {})), "|",
        str(d.get("owner_quorum", len(d["principals"]["owner"]))), str(EVER[1] if life["expires"] == "never" else seconds(life["expires"])),
        str(int(life.get("recoverable", False))), str(int(life.get("sealed", False))), str((None, "host", "witnessed").index(life.get("time"))),
        str(min([*durations(d["operations"]), *durations(d.get("mutability", {}))], default=0)), str(life.get("unwitnessed_max", 1000)),
        str(duration(life.get(MIGRATE, {"after": "0s"})["after"])), "|",
        *[f"{q['id']}/{q['max']}/{duration(q['per'])}" for q in d.get("quotas", [])], "|", *sorted(d.get("vault_profiles", {}))])

def agree(document, why, answer):
    """Is this answer of the C right? why: the codes for which the document may be refused."""
    return answer.split()[0] == "no" and answer.split()[1] in why if why else answer == told(document)

# ---- Documents with something wrong ---------------------------------------------------------------

A1 = {"of": ["managers/*"], "at_least": 1, "fresh_for": "5m"}

def base():
    return {"pleiad_policy": 1, "salt": "A" * 22, "owner_quorum": 1,
            "principals": {"owner": {"me": by_key("11"), "you": by_key("22")}, "managers": {"ann": by_key("33"), "ben": by_key("55")},
                           "apps": {"one": tee("p")}, "clients": {"ci": by_key("44")}, "platforms": {"dep": by_key("66")}},
            "profiles": {"p": profile("aa")},
            "operations": [{"id": "r", "allow": ["export"], "to": ["apps/one"], "when": {"time": {"days": "mon-fri"}}},
                           {"id": "d", "deny": ["export"], "to": ["*"], "when": {"time": {"from": "2030-01-01T00:00:00Z"}}}],
            "mutability": {"profiles": {"by": ["owner/*"]}, "operations": {"by": ["owner/*"]}}}

def at(path, value):
    """An edit: the member or element at path becomes value; None: it goes."""
    def edit(d):
        *way, last = path.split("/")
        for step in way: d = d[int(step) if isinstance(d, list) else step]
        if value is None: del d[last]
        elif isinstance(d, list): d[int(last)] = value
        else: d[last] = value
    return edit

def when(c, rule=0): return at(f"operations/{rule}/when", c)
def who(p, name="clients/x"): return at("principals/" + name, p)
def guards(field="profiles", **more): return at(f"mutability/{field}", {"by": ["owner/*"], **more})
def both(*edits):
    def edit(d):
        for e in edits: e(d)
    return edit

def many(n, c): return when({"any": [c] * n})
def crowd(n, *more): return both(*[who(oidc(A, roles=[f"{i}-{k}" for k in range(16)]), f"clients/x{i}") for i in range(n)], *more)
def nested(depth): return {"time": {"days": "mon"}} if depth == 0 else {"all": [nested(depth - 1)]}
def nots(depth): return {"time": {"days": "mon"}} if depth == 0 else {"not": nots(depth - 1)}
def approvals(**more): return {k: v for k, v in {**A1, **more}.items() if v is not None}
def quota(**more): return {k: v for k, v in {"id": "q", "ops": ["export"], "max": 1, "per": "1h", "by": "key", **more}.items() if v is not None}
def life(**more): return at("lifecycle", more)
def rules(*some): return at("operations", [{"id": f"r{i}", "to": ["*"], **r} for i, r in enumerate(some)])
# Whoever may change no more than this can make nothing usable.
def only_quotas(*edits): return both(at("mutability", {"quotas": {"by": ["owner/*"]}}), *edits)
def full(*edits): return both(at("principals/auditors", {f"a{i}": by_key(f"{i + 128:02x}") for i in range(57)}), *edits)
def owners(ps, quorum, **more):
    """Nobody else stands before them."""
    return both(at("principals", {"owner": ps}), at("owner_quorum", quorum), at("profiles", None), rules({"allow": ["export"], "to": ["owner/*"], **more}))
def counted(ps, **more): return both(at("principals/auditors", ps), when({"approvals": approvals(of=["auditors/*"], **more)}))
def tap(**more): return {k: v for k, v in {**passkey(0, "cred-0"), **more}.items() if v is not None}

EDITS = {
    "key": [
        at("pleiad_policy", 2), at("pleiad_policy", None), at("salt", None), at("salt", "A" * 21), at("salt", "A" * 23), at("more", 1), at("principals/owner", {}), at("principals/owner", None),
        at("principals/bosses", {}), at("principals", None), at("operations", None), at("operations", []), at("mutability", None), at("mutability", {}),
        who(by_key("44")), who(by_key("66")), who(by_key("77")), who({"kind": "key"}), who({"kind": "kee"}), who({"spki_sha256": "77" * 32}), who({**by_key("77"), "more": 1}),
        who(by_key("77"), "clients/a b"), who(by_key("77"), "clients/" + "n" * 31), who(by_key("77"), "clients/" + "n" * 32), who(tee("p", "z")), who(tee("p")),
        at("owner_quorum", 0), at("owner_quorum", 2), at("owner_quorum", 3), at("profiles/z", profile("bb")),
        at("operations/0/id", "d"), at("operations/0/id", "a b"), at("operations/0/more", 1), at("operations/0/id", None), at("operations/0/allow", None), at("operations/0/allow", []),
        at("operations/0/deny", ["export"]), at("operations/0/allow", ["exprot"]), *[at("operations/0/allow", [op]) for op in OPERATIONS],
        *[at("operations/1/deny", [op]) for op in OPERATIONS], at("operations/0/allow", ["export", "export"]),
        at("operations/0/to", None), at("operations/0/to", ["*"]), at("operations/0/to", ["apps"]), at("operations/0/to", [""]), at("operations/0/to", ["/"]), at("operations/0/to", ["apps/two"]), at("operations/0/to", ["bosses/*"]),
        at("operations/0/to", ["platforms/dep"]), at("operations/0/to", ["platforms/*"]), at("operations/0/to", []), at("operations/0/to", ["auditors/*"]),
        at("operations/1/to", ["owner/*"]), at("operations/1/to", []), at("operations/1/when", None), when({}), when({"thyme": {}}), when({"time": {}}), when({"all": []}), when({"any": []}),
        when({"time": {"days": "fri-mon"}}), when({"time": {"days": "sun"}}), when({"time": {"days": "mon,tue-sat"}}), when({"time": {"hours": "22:00-06:00"}}), when({"time": {"hours": "00:00-24:00"}}),
        when({"time": {"hours": "00:00-24:01"}}), when({"time": {"hours": "08:60-09:00"}}), when({"time": {"hours": "08:00-08:00"}}), when({"time": {"hours": "23:59-24:00"}}),
        when({"time": {"from": "2026-01-01T00:00:00Z", "until": "2026-01-01T00:00:00Z"}}), when({"time": {"from": "2026-01-01T00:00:00Z", "until": "2026-01-01T00:00:01Z"}}),
        when({"attested": {"profile": "p"}}), when({"attested": {"profile": "z"}}), when({"attested": {}}), when({"not": {"attested": {"profile": "p"}}}), when({"attested": {"profile": "p"}}, 1),
        when({"not": {"any": [{"attested": {"profile": "p"}}]}}), when({"any": [{"not": {"time": {"days": "mon"}}}, {"attested": {"profile": "p"}}]}), when({"not": {"not": {"attested": {"profile": "p"}}}}),
        when({"all": [{"any": [{"attested": {"profile": "p"}}]}]}, 1),
        guards(by=["*"]), guards(by=["owner/me"]), guards(by=["owner/me", "owner/you"]), guards(by=[]), guards(by=["owner/*", "managers/*"]), guards("apps"), guards(""), guards("unfreeze"), guards("principals.apps"), guards("mutability"),
        guards("principals.owner", by=["managers/*"]), guards("narrow", by=["managers/*"]), guards("narrow", by=[]), guards("narrow", by=["*"]), guards("narrow", by=["platforms/dep"]),
        guards("lifecycle_acts", by=["managers/ann"]), guards("lifecycle_acts", by=["managers/*", "owner/*"]), guards("lifecycle_acts"), guards("lifecycle_acts", by=["*"]),
        guards("profiles", more=1), guards("profiles", by=["nobody/x"]), at("lifecycle", {"sealed": True}), both(at("lifecycle", {"sealed": True}), at("mutability", {})),
        both(at("lifecycle", {"sealed": True}), at("mutability", {"narrow": {"by": ["owner/*"]}})), both(at("lifecycle", {"sealed": True}), at("mutability", None)),
        both(at("owner_quorum", 2), guards(by=["owner/me"]), guards("operations", by=["owner/me"])), both(at("operations", []), at("mutability", {"staging": {"by": ["owner/*"]}})),
        both(at("operations", []), at("mutability", {"profiles": {"by": ["owner/*"]}})), both(at("operations", []), at("mutability", {"profiles": {"by": ["auditors/*"]}})),
        both(at("mutability", {}), at("lifecycle", {"sealed": False})), at("operations", [{"id": f"r{i}", "allow": ["export"], "to": ["owner/me"]} for i in range(64)]),
        at("operations", [{"id": f"r{i}", "allow": ["export"], "to": ["owner/me"]} for i in range(65)]),
        at("principals/auditors", {f"a{i}": by_key(f"{i + 128:02x}") for i in range(57)}), at("principals/auditors", {f"a{i}": by_key(f"{i + 128:02x}") for i in range(58)}),
    ],
    "forms": [
        *[who(by_key("77"), "clients/" + n) for n in ("a_z.A-Z0.9", "`", "{", "@", "[", ":", "a`", "a{", "a@", "a[", "a:")],
        when({"attested": {"profile": "p", "more": 1}}), when(nested(3)), when(nested(4)), when(nested(5)), when(nested(6)), when(nots(5)), when(nots(6)), who(by_key("77"), "clients/" + "n" * 30), at("principals/clients/", by_key("77")),
        when({"time": {"hours": "0800-0900"}}), when({"time": {"hours": "08:00-9:00"}}), when({"time": {"hours": "08:00-09:00:00"}}), when({"time": {"days": "mon,"}}), when({"time": {"days": "monday"}}),
        many(254, {"time": {"days": "mon"}}), many(255, {"time": {"days": "mon"}}), when({"time": {"hours": "08:00-29:59"}}), when({"time": {"hours": "0a:00-09:00"}}), when({"time": {"hours": "08:00-09:6"}}),
        when({"time": {"days": "sun-sun"}}), when({"time": {"days": "sun-son"}}), when({"time": {"days": "mon-"}}), when({"time": {"days": "m"}}), when({"time": {"days": ""}}), when({"time": {"days": "mon;tue"}}),
        when({"time": {"days": "mon"}, "all": [nested(0)]}), when({"time": {"days": "mon"}, "": {}}), when({"": {}}), when({"time": {"until": "1970-01-01T00:00:00Z"}}), who({"kind": "k"}), who({"kind": ""}), at("profiles/z", {**profile("bb"), "collateral_max_age": "3660d"}),
        *[when({"time": {"hours": h}}) for h in ("/9:00-10:00", "0/:00-10:00", "0::00-10:00", "09/00-10:00", "09;00-10:00", "09:00,10:00", "09:00.10:00", "09:00-10:0:", "20:59-21:59", "19:00-20:00", "30:00-31:00")],
        when({"time": {"hours": "07:59-08:00"}}), when({"time": {"more": 1}}), guards("narrow", more=1), at("mutability/narrow", {}), at("owner_quorum", 2**32)],
    "tables": [
        at("profiles", {"p": profile("aa"), **{f"p{i}": profile("bb") for i in range(31)}}), at("profiles", {"p": profile("aa"), **{f"p{i}": profile("bb") for i in range(32)}}),
        *[at("vault_profiles", {f"v{i}": {**profile("bb"), "config_root": ["cc" * 32]} for i in range(n)}) for n in (32, 33)], at("vault_profiles", {"v": profile("bb")}),
        only_quotas(rules(*[{"allow": ["describe"]}] * 64)), full(at("operations/0/to", ["auditors/zoe"])), full(at("owner_quorum", 2), guards("operations"), when({"approvals": A1})),
        full(at("principals/auditors/a0", oidc(A, sub="s")), when({"approvals": approvals(of=["auditors/*"], at_least=16)}))],
    "lifecycle": [life(**{f: v}) for f, some in {"expires": ("never", "2030-01-01T00:00:00Z", "soon"), "recoverable": (True, False, 1), "replicas": (0, 1, 2), "sealed": (False, 1), "time": ("host", "witnessed", "now", ""),
                                                 "more": (1,), "unwitnessed_max": (0, 1, 1000, 1001, "1", True), "auto_migrate_to_next_attestation_profile": (True,)}.items() for v in some],
    "releases": [both(at("staging", {"by": ["platforms/dep", "owner/*", "managers/ann"]}), guards("lifecycle"), *more, at("lifecycle", {MIGRATE: {k: v for k, v in {"after": "3d", "by": ["platforms/dep"], **r}.items() if v is not None}}))
                 for more, r in [([], r) for r in (
                     {}, {"after": "1h"}, {"after": "3599s"}, {"after": "3600s"}, {"after": "14d"}, {"after": "15d"}, {"after": "1209601s"}, {"after": "soon"}, {"after": None}, {"by": None}, {"by": []}, {"by": ["*"]},
                     {"by": ["platforms/*"]}, {"by": ["owner/*"]}, {"by": ["owner/*", "managers/ann", "platforms/dep"]}, {"by": ["managers/*"]}, {"by": ["clients/ci"]}, {"by": ["platforms/x"]}, {"by": ["apps/one"]}, {"more": 1})]
                 + [([at("staging", None)], {}), ([at("staging", None)], {"by": []}), ([at("staging/by", ["owner/*"])], {}), ([who(tap(), "managers/ann")], {"by": ["managers/ann"]}), ([at("principals/platforms/dep", by_ca("aa", "dns:a"))], {}),
                    ([at("mutability/profiles", None)], {}), ([at("mutability", None)], {}), ([at("owner_quorum", 2)], {}), ([at("mutability/lifecycle", None)], {}),
                    ([rules({"allow": ["export"]}, {"deny": ["freeze"]})], {}), ([rules({"deny": ["freeze"]}, {"allow": ["export"]})], {}), ([rules({"deny": ["revoke"]}, {"allow": ["export"]}, {"deny": ["sign"]})], {}), ([rules({"allow": ["export"]}, {"deny": ["promote"]})], {}), ([rules({"allow": ["export"]}, {"deny": ["retire"], "when": {"time": {"days": "mon"}}})], {}),
                    *[([at("mutability/narrow", g)], {}) for g in ({"by": ["owner/*"]}, {"by": ["owner/me"]}, {"by": ["owner/*", "managers/*"]}, {"by": ["owner/*", "apps/one"]}, {"by": ["owner/*"], "approvals": A1})],
                    *[([at("mutability", {f: {"by": ["owner/*", *more]} for f in ("profiles", "lifecycle", "operations")})], {}) for more in ([], ["apps/one"], ["managers/ann"])]]],
    "usable": [
        *[only_quotas(rules(*some)) for some in (
            [{"allow": ["export"]}], [{"allow": ["describe"]}], [{"allow": ["describe"]}, {"allow": ["export"]}], [{"deny": ["sign"]}, {"allow": ["export"]}], [{"allow": ["export"]}, {"deny": ["export"]}],
            [{"allow": ["export"]}, {"deny": ["export"]}, {"deny": ["sign"]}], [{"allow": ["export"]}, {"deny": ["sign"]}, {"deny": ["export"]}], [{"allow": ["export", "sign"]}, {"deny": ["export"]}],
            [{"allow": ["export"]}, {"deny": ["update_policy"]}], [{"allow": ["export"]}, {"deny": ["sign"]}, {"deny": ["update_policy"]}], [{"allow": ["export"], "to": ["apps/one"]}],
            [{"allow": ["export"], "to": []}, {"allow": ["sign"]}])],
        *[both(at("principals/apps/one", tee()), e) for e in (
            only_quotas(rules({"allow": ["export"], "to": ["apps/one"]})), only_quotas(rules({"allow": ["export"], "to": ["apps/one"]}, {"allow": ["export"], "to": ["clients/ci"]})),
            at("mutability", {"profiles": {"by": ["apps/one"]}}), at("mutability", {"profiles": {"by": ["apps/one", "owner/*"]}}), both(at("staging", {"by": ["owner/*"]}), at("mutability", {"profiles": {"by": ["apps/one"]}})))],
        *[both(at("mutability", {f: {"by": ["owner/*"]}}), at("lifecycle", {"sealed": s})) for f in ("principals.owner", "mutability", "narrow", "lifecycle_acts", "transfer") for s in (False, True)],
        both(at("principals/owner/me", tee()), at("mutability", None)), both(at("principals/owner", {"me": tee()}), at("mutability", None)), both(at("staging", {"by": ["owner/*"]}), rules({"deny": ["update_policy"]}))],
    "approvals": [when({"approvals": approvals(**more)}) for more in (
        {}, {"at_least": 0}, {"at_least": None}, {"at_least": -1}, {"at_least": 2}, {"at_least": 3}, {"at_least": 17}, {"at_least": "1"}, {"fresh_for": None}, {"fresh_for": "0s"}, {"fresh_for": "1h"}, {"fresh_for": "60m"},
        {"fresh_for": "61m"}, {"fresh_for": "3601s"}, {"fresh_for": "3600s"}, {"fresh_for": "1d"}, {"fresh_for": "5"}, {"fresh_for": "m"}, {"of": []}, {"of": None}, {"of": ["auditors/*"]}, {"of": ["apps/one"]},
        {"of": ["apps/*", "managers/*"]}, {"of": ["*"]}, {"of": ["managers/zoe"]}, {"of": ["platforms/dep"]}, {"of": ["managers/ann"], "at_least": 2}, {"of": ["managers/ann", "managers/*"], "at_least": 2},
        {"per_issuer": 0}, {"per_issuer": 1}, {"per_issuer": 16}, {"per_issuer": 17}, {"per_issuer": 2, "at_least": 3}, {"self": True}, {"self": False}, {"more": 1}, {"of": ["clients/ci"], "at_least": 1})]
        + [when({"not": {"approvals": A1}}), when({"approvals": A1}, 1), when({"all": [{"approvals": A1}, {"time": {"days": "mon"}}]}), when({"any": [{"not": {"approvals": A1}}]})],
    "guard": [guards(approvals=A1), both(guards(approvals=A1), guards("operations", approvals=A1)), both(guards(approvals=A1), guards("operations", approvals=approvals(at_least=2))),
              both(guards(approvals=approvals(fresh_for="300s")), guards("operations", approvals=A1)), both(guards(approvals=A1), guards("operations", approvals=approvals(self=True))),
              both(guards(approvals=A1), guards("operations", approvals=approvals(of=["managers/ann", "managers/ben"]))), both(guards(approvals=A1), guards("operations", approvals=approvals(of=["managers/ann"]))),
              both(guards(approvals=A1), guards("operations", approvals=approvals(per_issuer=2))), both(guards(approvals=A1), guards("operations", approvals=approvals(per_issuer=1, self=False))),
              guards("narrow", approvals=A1), guards("lifecycle_acts", approvals=A1), guards("lifecycle_acts", by=["managers/ann"], approvals=A1), guards("lifecycle_acts", by=["managers/ann"], approvals=approvals(self=True)), guards("narrow", approvals=approvals(at_least=0)),
              guards("lifecycle_acts", approvals=approvals(at_least=3)), *[both(guards("lifecycle_acts"), when({"approvals": approvals(at_least=n)})) for n in (2, 3)], both(guards(approvals=A1), guards("operations", approvals=A1), guards("principals.managers", approvals=A1)),
              both(guards(approvals=A1), guards("operations", approvals=A1), guards("principals.managers")),
              # Whether those who may ask leave enough others.
              *[both(at("mutability", {f: {"by": by, "approvals": approvals(**a)} for f in fields}), *more) for fields in (("profiles",), ("operations", "narrow"), ("quotas", "lifecycle_acts")) for by, a in (
                  (["owner/*"], {"of": ["owner/*"]}), (["owner/*"], {"of": ["owner/*"], "at_least": 2}), (["owner/*"], {"of": ["owner/*"], "at_least": 2, "self": True}), (["owner/*", "managers/ann"], {"of": ["owner/*"], "at_least": 2}),
                  (["owner/me", "owner/you"], {"of": ["owner/me"]}), (["managers/ann"], {"of": ["managers/ann"]}), (["managers/ann", "managers/ben"], {"of": ["managers/ann"]}), (["managers/ann"], {"of": ["managers/*"]}),
                  (["clients/x"], {"of": ["clients/x"], "per_issuer": 2}), (["clients/x"], {"of": ["clients/x"], "at_least": 2, "per_issuer": 2}), (["clients/x"], {"of": ["clients/x"], "at_least": 2}))
                for more in ([who(oidc(A, roles=["r"]))], [who(oidc(A, sub="s"))], [who(oidc(A, roles=["r"])), at("owner_quorum", 2)])],
              *[both(when({"any": [{"approvals": approvals(of=of, at_least=n)}, {"approvals": A1}]}), at("mutability", m), *more) for of, n in ((["owner/*"], 1), (["owner/*"], 2), (["owner/me"], 1), (["managers/*"], 2), (["owner/*", "managers/ann"], 2))
                for m in (None, {"profiles": {"by": ["owner/*"]}}, {"operations": {"by": ["owner/*"]}}, {"operations": {"by": ["owner/*"]}, "lifecycle_acts": {"by": ["owner/*"]}}, {"profiles": {"by": ["owner/*"]}, "lifecycle_acts": {"by": ["owner/*"]}},
                          {"profiles": {"by": ["owner/*"]}, "lifecycle_acts": {"by": []}}, {"operations": {"by": ["owner/*"]}, "narrow": {"by": ["owner/*"], "approvals": approvals(at_least=2)}})
                for more in ([], [at("principals/owner/you", None)], [at("owner_quorum", 2)], [at("lifecycle", {"sealed": True})])]],
    "passkey": [who(tap(**more)) for more in ({}, {"rp_id": "r" * 253}, {"rp_id": "r" * 254}, {"rp_id": ""}, {"origins": [""]}, {"origins": ["o" * 256]}, {"rp_id": None}, {"origins": None}, {"origins": []}, {"origins": [f"https://o{i}.example" for i in range(8)]}, {"origins": [f"https://o{i}.example" for i in range(9)]},
                {"public_key": "AAAA"}, {"public_key": None}, {"credential_id": None}, {"strict_counter": True}, {"strict_counter": False}, {"credential_id": ""}, {"more": 1})]
               + [both(who(tap(), "clients/x"), who(tap(credential_id=b64u(b"other")), "clients/y")), both(who(tap(), "clients/x"), who(tap(public_key=COSE[1][0]), "clients/y")),
                  both(who(tap(), "clients/x"), who(passkey(1, "cred-1"), "clients/y")), both(who(tap(), "clients/x"), who({"kind": "key", "spki_sha256": COSE[0][1]}, "clients/y")),
                  both(who({"kind": "key", "spki_sha256": COSE[0][1]}, "clients/a"), who(tap(), "clients/b")), both(who(tap(), "clients/x"), who(tap(rp_id="b.example", public_key=COSE[1][0]), "clients/y")),
                  # Long ones that differ at their end, or not at all.
                  *[both(who(passkey(0, "c" * 300), "clients/x"), who(passkey(1, last), "clients/y"), who(passkey(2, "z"), "clients/z")) for last in ("c" * 300, "c" * 299 + "d", "c" * 299, "c" * 44, "c" * 1023, "c" * 1024)]],
    "oidc": [who(oidc(A, sub="s" * 255)), who(oidc(A, sub="s" * 256)), who(oidc("i" * 255, sub="s")), who(oidc("i" * 256, sub="s")), who(oidc("", sub="s")), who(oidc(A, roles=["r" * 256])), who(oidc(A, roles=[""])),
             crowd(15, who(by_ca("aa", "dns:a"))), crowd(15, who(oidc(A, sub="s"))), who(oidc(A, sub="s")), who(oidc(A, roles=["r"])), who(oidc(A)), who(oidc(A, sub="s", roles=["r"])), who(oidc(A, roles=[])), who(oidc(A, roles=[f"r{i}" for i in range(16)])),
             who(oidc(A, roles=[f"r{i}" for i in range(17)])), who({"kind": "oidc", "sub": "s"}), who(oidc(A, sub="s", bare_bearer=True)), who(oidc(A, sub="s", more=1)),
             both(who(oidc(A, sub="s")), who(oidc(A, sub="s"), "clients/y")), both(who(oidc(A, sub="s")), who(oidc(B, sub="s"), "clients/y")), both(who(oidc(A, roles=["a", "b"])), who(oidc(A, roles=["b", "a"]), "clients/y")),
             both(who(oidc(A, roles=["a"])), who(oidc(A, roles=["a", "b"]), "clients/y"))]
            + [owners({"a": p, "b": by_key("11")}, n) for n in (1, 2) for p in (oidc(A, roles=["r"]), oidc(A, sub="s"), by_key("22"))]
            + [owners({"a": by_key("22"), "b": by_key("11")}, 1, when={"approvals": approvals(of=["owner/*"], at_least=n)}) for n in (2, 3)]
            + [owners({"a": oidc(A, sub="s"), "b": by_key("11")}, 1, when={"approvals": approvals(of=["owner/*"], at_least=n)}) for n in (2, 3)]
            + [both(who(oidc(A, sub="z")), counted({"a": oidc(A, sub="s")}, per_issuer=2, at_least=n)) for n in (1, 2)]
            + [counted(ps, per_issuer=each, at_least=n) for ps in ({"a": oidc(A, sub="s")}, {"a": oidc(A, sub="s"), "b": oidc(A, sub="t")}, {"a": oidc(A, roles=["r"])}, {"a": oidc(A, sub="s"), "b": oidc(A, roles=["r"])},
                                                                   {"a": oidc(A, sub="s"), "b": oidc(B, sub="s")}, {"a": oidc(A, sub="s"), "b": oidc(A + "/b", sub="s")},
                                                                   {"a": oidc(A, sub="s"), "b": by_key("77")}, {"a": oidc(A, sub="s"), "b": oidc(B, roles=["r"]), "c": by_key("77")}) for each in (1, 2, 3) for n in range(1, 6)]
            + [both(at("owner_quorum", n), who(p, "owner/x")) for n in (1, 2, None) for p in (oidc(A, roles=["r"]), oidc(A, sub="s"), tee("p"))],
    "ca": [who(by_ca("aa", "dns:" + "a" * 251)), who(by_ca("aa", "dns:" + "a" * 252)), who(by_ca("aa", "ci.example")), who(by_ca("aa", "dns:")), who(by_ca("aa", "uri:a")), who(by_ca("aa", "email:a@b")), who(by_ca("aa", "dns:a.example")), who({"kind": "key", "ca_sha256": key("aa")}), who({"kind": "key", "san": "dns:a.example"}), who({**by_ca("aa", "dns:a.example"), "spki_sha256": key("77")}),
           both(who(by_ca("aa", "dns:a.example")), who(by_ca("aa", "dns:b.example"), "clients/y")), both(who(by_ca("aa", "dns:a.example")), who(by_ca("aa", "dns:a.example"), "clients/y")),
           both(who(by_ca("aa", "dns:a.example")), who(by_ca("ab", "dns:a.example"), "clients/y"))],
    "role": [when({"role": r}) for r in ({"of": ["managers"]}, {"of": ["platforms"]}, {"of": []}, {"of": ["bosses"]}, {"of": ["managers/*"]}, {"oidc": ["a"], "issuer": A}, {"oidc": [], "issuer": A}, {"oidc": ["a"]}, {"issuer": A}, {},
             {"of": ["owner"], "oidc": ["a"], "issuer": A}, {"of": ["owner"], "more": 1}, {"oidc": ["a"], "issuer": "i" * 255}, {"oidc": ["a"], "issuer": "i" * 256}, {"oidc": ["a"] * 16, "issuer": A}, {"oidc": ["a"] * 17, "issuer": A}, {"of": ["owner", "auditors", "apps", "clients"]})]
            + [many(n, {"role": {"oidc": ["a"], "issuer": A}}) for n in (32, 33)] + [when({"role": {"of": ["owner"]}}, 1), when({"not": {"role": {"of": ["owner"]}}})],
    "step_up": [when({"step_up": s}) for s in ({"fresh_for": "5m"}, {}, {"fresh_for": "2h"}, {"fresh_for": "1h", "amr": ["hwk"]}, {"fresh_for": "1h", "amr": []}, {"fresh_for": "1h", "amr": ["a"] * 8}, {"fresh_for": "1h", "amr": ["a"] * 9}, {"fresh_for": "5m", "more": 1}, {"amr": ["hwk"]})]
               + [many(n, {"step_up": {"fresh_for": "5m"}}) for n in (32, 33)]
               + [when({"step_up": {"fresh_for": "5m"}}, 1), when({"not": {"step_up": {"fresh_for": "5m"}}})],
    "vault": [when({"vault": v}, i) for i in (0, 1) for v in ({"vendor": "intel"}, {"label": "a=b"}, {"vendor": "intel", "label": "a=b"}, {"vendor": "amd", "label": "a=b"}, {}, {"vendor": ""}, {"vendor": "none"}, {"label": ""}, {"label": "ab="}, {"label": "ab"}, {"label": "a="}, {"label": "=ab"}, {"label": "=a=b"}, {"label": "a=b"}, {"label": "a=" + "b" * 126},
                                                        {"label": "a=" + "b" * 127}, {"vendor": "acme"}, {"vendor": "sim"}, {"vendor": "google"}, {"more": 1})] + [when({"not": {"vault": {"vendor": "amd"}}})]
             + [many(n, {"vault": {"vendor": "amd"}}) for n in (32, 33)] + [crowd(15, when({"vault": {"vendor": "amd"}})), crowd(14, when({"vault": {"vendor": "amd"}})),
                *[crowd(14, who(oidc(A, roles=[f"r{i}" for i in range(n)])), when({"vault": {"vendor": "amd"}})) for n in (15, 16)],
                *[crowd(14, who(oidc(A, roles=[f"r{i}" for i in range(n)])), many(2, {"vault": {"vendor": "amd"}})) for n in (13, 14)]],
    "staging": [at("staging", s) for s in ({"by": ["owner/*"]}, {"by": ["platforms/dep"]}, {"by": ["platforms/*", "managers/ann"]}, {}, {"by": ["platforms/x"]}, {"by": ["owner/*"], "more": 1}, {"by": []}, {"by": ["*"]})]
               + [both(at("staging", {"by": ["owner/*"]}), at("mutability/profiles", None)), both(at("staging", {"by": ["owner/*"]}), at("mutability", None)),
                  both(at("staging", {"by": ["owner/*"]}), at("mutability", None), at("lifecycle", {"sealed": True}))],
    "quotas": [at("quotas", [quota(**more)]) for more in ({}, {"max": 0}, {"max": 2**32 - 1}, {"max": 2**32}, {"per": "0s"}, {"per": "1s"}, {"per": "366d"}, {"per": "31622401s"}, {"per": "367d"}, {"by": "principal"}, {"by": "owner"}, {"ops": []},
               {"ops": ["exprot"]}, {"ops": ["delete"]}, {"ops": ["create"]}, {"ops": ["list"]}, {"ops": ["describe"]}, {"ops": ["stage"]}, {"id": None}, {"id": "a b"}, {"more": 1}, {"max": None}, {"per": None}, {"by": None}, {"ops": None})]
              + [at("quotas", []), at("quotas", [quota(), quota(id="s")]), at("quotas", [quota(), quota()]), at("quotas", [quota(id=f"q{i}") for i in range(16)]), at("quotas", [quota(id=f"q{i}") for i in range(17)])],
}

ALWAYS = ("key", "forms", "tables", "lifecycle", "releases", "usable")

def check(d, pieces, write):
    """Each edit alone: documents for which the C and the second loader differ, and how many there were."""
    wrong, count = [], 0
    for piece, edits in EDITS.items():
        for i, edit in enumerate(edits if piece in ALWAYS or piece in pieces else ()):
            document = copy.deepcopy(base())
            edit(document)
            why, answer = refusals(document), d.load(document)
            count += 1
            write("P " + json.dumps(document), " ".join(answer.split(" ")[:3]) if why else answer)
            if not agree(document, why, answer):
                wrong.append((piece, i, sorted(why), answer, document))
    return wrong, count
