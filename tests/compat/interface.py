#!/usr/bin/env python3
"""Everything that the releases offered to programs is still there. TAP.

    interface.py BUILD                      compare this tree and its build folder with their records
    interface.py --record SOURCE BUILD      print the record of a release

The record has one fact on each line: kind, subject and value, separated by tabs. Additions pass, and so do
wider limits. The JSON output of the commands is compared in stored.py.
"""
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
SOURCE = os.path.dirname(os.path.dirname(HERE))
# The commit of each record, and its folder.
RELEASES = {"49fe2ed": "0.1.0/initial", "5eb86461": "0.1.0", "bbe2c74c": "0.2.0", "b91f6dae": "0.3.0",
            "05ffe1e8": "0.4.0", "91459db2": "0.5.0", "f73ebc0e": "0.6.0"}
DAEMONS = ["daemons/vaultd/pleiad-vaultd", "daemons/vaultd/pleiad-vaultd-sim", "daemons/registryd/pleiad-registryd",
           "daemons/witnessd/pleiad-witnessd", "daemons/simd/pleiad-simd", "integrations/locksmith/pleiad-locksmithd",
           "integrations/locksmith/pleiad-keymakerd", "integrations/locksmith/pleiad-locksmith-oneshot"]
LIBRARIES = ["client/libpleiad.so.0", "client/libpleiad-sim.so.0", "integrations/pkcs11/pleiad-pkcs11.so",
             "integrations/luks/plugin/libcryptsetup-token-pleiad.so"]
# Callers get these one at a time through a pointer, so they may grow. So may a struct that begins with its size.
LIBRARY_OWNED = ("pl_admin_plan", "pl_admin_vault", "pl_approval_info", "pl_approval_signature", "pl_approval_target",
                 "pl_audit_entry", "pl_audit_position", "pl_backup_event", "pl_health_expiries", "pl_holder_health",
                 "pl_key_health", "pl_recovery_info", "pl_repair_event", "pl_team_info", "pl_advice")
LOWER_BOUNDS = ("minimum", "minLength")
UPPER_BOUNDS = ("maximum", "maxLength", "maxItems", "x-max-bytes")
CC = shlex.split(os.environ.get("CC", "cc"))


def output(*command, stdin=None):
    return subprocess.run(command, input=stdin, check=True, capture_output=True, text=True).stdout


# ---- facts: each function yields (subject, value) ----

def exports(build):
    for library in LIBRARIES:
        for line in output("nm", "-D", "--defined-only", os.path.join(build, library)).splitlines():
            if line.split()[1] == "A":  # only some linkers list the versions themselves
                continue
            name, _, version = line.split()[-1].replace("@@", "@").partition("@")
            yield from ((f"{os.path.basename(library)} {symbol}", "yes")
                        for symbol in (name, f"{name}@{version}".rstrip("@")))


def options(command, text):
    required = []
    for letter, name, argument, rest in re.findall(r"^ +(?:-(\w), )?(--[\w-]+)( [^ ]+)? +(.*)$", text, re.M):
        subject = f"{command} {name}"
        yield subject, "value" if argument else "flag"
        if letter:
            yield subject + " letter", letter
        if "; may be repeated" in rest:
            yield subject + " repeats", "yes"
        if re.search(r"(; required( without --[\w-]+)?|\(required\))$", rest):
            required.append(name)
        for low, high in re.findall(r" \((\d+) to (\d+)\)(?:;|$)", rest):
            yield subject + " minimum", low
            yield subject + " maximum", high
        for choices in re.findall(r" \(((?!pleiad)[\w,-]+)\)(?:;|$)", rest if " " in command else ""):
            yield from ((f"{subject} choice {choice}", "yes") for choice in choices.split(","))
    # A released command line satisfies a newer required option with the option that replaces it.
    instead = {new: old for old, new in re.findall(r"(--[\w-]+) [^ ]+ +instead of (--[\w-]+):", text)}
    yield command + " needs", " ".join(sorted(instead.get(name, name) for name in required))


def flags(build):
    pleiad = os.path.join(build, "tools", "pleiad")
    for noun in re.findall(r"^  pleiad ([\w-]+) ", output(pleiad, "--help", "--all"), re.M):
        text = output(pleiad, noun, "--help")
        if text.startswith("usage:"):
            yield from options(f"pleiad {noun}", text)
        for verb in [] if text.startswith("usage:") else re.findall(rf"^  pleiad {noun} ([\w-]+) ", text, re.M):
            yield from options(f"pleiad {noun} {verb}", output(pleiad, noun, verb, "--help"))
    for daemon in DAEMONS:
        text = output(os.path.join(build, daemon), "--help")
        yield from options(os.path.basename(daemon), text)
        yield from ((f"{os.path.basename(daemon)} names {name}", "yes") for name in re.findall(r"--[\w-]+", text))


def errors(source):
    with open(os.path.join(source, "core/base/err.def")) as f:
        for name, *properties in re.findall(r"^PL_ERR\((\w+), *(\w+), *(\d+), *(\d),", f.read(), re.M):
            yield name, " ".join(properties)


def flatten(at, node, required_as):
    """The facts of a part of an OpenAPI document. `required_as` names the fact of required members."""
    if node.get("type") == "object":
        yield f"{at} {required_as}", " ".join(sorted(node.get("required", [])))
    for name, value in node.items():
        if name == "properties":
            for field, schema in value.items():
                yield f"{at}.{field}", "yes"
                yield from flatten(f"{at}.{field}", schema, required_as)
        elif name == "parameters":
            yield f"{at} needs", " ".join(sorted(p["name"] for p in value if p["required"]))
            yield from ((f"{at} parameter {p['name']}", p["in"]) for p in value)
        elif name == "enum":
            yield from ((f"{at} word {word}", "yes") for word in value)
        elif isinstance(value, dict):
            yield from flatten(f"{at} {name}", value, "promises" if name == "responses" else required_as)
        elif name not in ("description", "summary", "required", "additionalProperties"):
            yield f"{at} {name}", str(value)


def documents(source):
    for server, name in (("vault", "openapi.json"), ("registry", "openapi-registry.json")):
        with open(os.path.join(source, "docs", name)) as f:
            yield server, json.load(f)


def routes(source):
    for server, document in documents(source):
        for path, methods in document["paths"].items():
            for method, operation in methods.items():
                yield from flatten(f"{server} {method.upper()} {path}", operation, "needs")


def referenced(node):
    return set(re.findall(r"#/components/schemas/(\w+)", json.dumps(node)))


def fields(source):
    """A response keeps its required members. A request or a file gets no further ones."""
    for server, document in documents(source):
        schemas = document["components"]["schemas"]
        responses = referenced([op["responses"] for path in document["paths"].values() for op in path.values()])
        for _ in schemas:
            responses |= referenced([schemas[name] for name in responses])
        for name, schema in schemas.items():
            yield from flatten(f"{server} {name}", schema, "promises" if name in responses else "needs")


def facts(source, build):
    return {"export": dict(exports(build)), "flag": dict(flags(build)), "route": dict(routes(source)),
            "field": dict(fields(source)), "error": dict(errors(source))}


def holds(subject, old, new):
    last = subject.split()[-1]
    if new is None:
        return last in LOWER_BOUNDS + UPPER_BOUNDS  # no limit any more
    if last in LOWER_BOUNDS:
        return int(new) <= int(old)
    if last in UPPER_BOUNDS:
        return int(new) >= int(old)
    if last == "needs":
        return set(new.split()) <= set(old.split())
    if last == "promises":
        return set(new.split()) >= set(old.split())
    return new == old


def broken(old, new):
    return [f"{subject}: was `{value}`, is " + (f"`{new[subject]}`" if subject in new else "gone")
            for subject, value in old.items() if not holds(subject, value, new.get(subject))]


# ---- the public headers: their declarations are recorded, and the compiler compares them ----

def includes(source):
    return "".join(f"#include <pleiad/{name}>\n" for name in sorted(os.listdir(os.path.join(source, "include/pleiad"))))


def declarations(source):
    include = "-I" + os.path.join(source, "include")
    headers = includes(source)
    pieces = re.split(r'^# \d+ "(.*)".*$', output(*CC, include, "-E", "-xc", "-", stdin=headers), flags=re.M)
    text = " ".join(" ".join(piece for name, piece in zip(pieces[1::2], pieces[2::2]) if "/pleiad/" in name).split())
    text = re.sub(r'__attribute__\(\(visibility\("default"\)[^)]*\)\) ', "", text)
    found = {"struct": {}}
    while innermost := re.search(r"(struct (\w+)) \{ ([^{}]*) \}", text):
        found["struct"][innermost[2]] = innermost[3]
        text = text.replace(innermost[0], innermost[1])
    callbacks = re.findall(r"(typedef [\w *(]+?\b(pl_\w+)\)?\([^;]*\));", text)
    found["typedef"] = {name: whole for whole, name in callbacks}
    text = re.sub(r"typedef [^;]*;", "", text)
    macros = output(*CC, include, "-E", "-dM", "-xc", "-", stdin=headers)
    found["macro"] = dict.fromkeys(sorted(re.findall(r"^#define (PL_\w+)(?<!_H)\b", macros, re.M)), "")
    found["function"] = {name: f"{result.strip()} {name}({parameters})" for result, name, parameters
                         in re.findall(r"([\w *]+?)\b(pl_\w+)\(([^;]*)\);", text)}
    names = [item.split()[0] for body in re.findall(r"enum \w* ?\{([^}]*)\}", text) for item in body.split(",")
             if item.strip()]
    prints = "".join(f'printf("%d\\n", (int){name});' for name in names)
    with tempfile.TemporaryDirectory() as work:
        output(*CC, include, "-xc", "-", "-o", work + "/values",
               stdin=f"{headers}#include <stdio.h>\nint main(void) {{ {prints} }}")
        found["enum"] = dict(zip(names, output(work + "/values").split()))
    return found


def struct_assertions(name, body):
    old, new = f"struct released_{name}", f"struct {name}"
    yield f"{old} {{ {body} }};"
    may_grow = body.startswith("size_t size;") or name in LIBRARY_OWNED
    yield f'_Static_assert(sizeof({old}) {"<=" if may_grow else "=="} sizeof({new}), "size of {name}");'
    members = re.sub(r"\(\*(\w+)\)\([^;]*\)", r"\1", body)  # a function pointer's parameters are no members
    for member in re.findall(r"(\w+)(?:\[[^;,]*\]|\)\[[^;,]*\])? ?[;,]", members):
        a, b = (f"__typeof__(&(({struct} *)0)->{member})" for struct in (old, new))
        yield (f"_Static_assert(offsetof({old}, {member}) == offsetof({new}, {member}) && "
               f'__builtin_types_compatible_p({a}, {b}), "{name}.{member}");')


def assertions(kind, recorded):
    for name, value in recorded.items():
        if kind == "struct":
            yield from struct_assertions(name, value)
        elif kind == "enum":
            yield f'_Static_assert({name} == {value}, "value of {name}");'
        elif kind == "macro":
            yield f"#ifndef {name}\n#error {name} is gone\n#endif"
        else:  # the name is still declared, and with the same type
            yield f"typedef __typeof__({name}) *declared_{name}; {value};"


def compiler_errors(kind, recorded):
    result = subprocess.run([*CC, "-std=c11", "-fsyntax-only", "-I" + os.path.join(SOURCE, "include"), "-xc", "-"],
                            input=includes(SOURCE) + "\n".join(assertions(kind, recorded)),
                            capture_output=True, text=True)
    return [line for line in result.stderr.splitlines() if "error" in line] or ["no compiler"] * bool(result.returncode)


# ---- the test ----

def read_record(release):
    record = {}
    with open(os.path.join(HERE, RELEASES[release], "interface.txt")) as f:
        for line in f:
            kind, subject, *value = line.rstrip("\n").split("\t")
            record.setdefault(kind, {})[subject] = "".join(value)
    return record


def follow_renames(record, today):
    """A schema's name is not on the wire: where another took its place, that one must have its fields."""
    for kind in ("route", "field"):
        for subject, old in list(record[kind].items()):
            new = today[kind].get(subject, old)
            if subject.endswith("$ref") and new != old:
                was, now = (f"{subject.split()[0]} {ref.split('/')[-1]}" for ref in (old, new))
                record[kind][subject] = new
                record["field"].update({now + field[len(was):]: value for field, value in record["field"].items()
                                        if re.match(re.escape(was) + "[. ]", field)})


def checks(build):
    """Yields (name, problems)."""
    today = facts(SOURCE, build)
    for release in RELEASES:
        record = read_record(release)
        follow_renames(record, today)
        for kind, old in record.items():
            yield (f"{len(old)} {kind} facts of release {release} hold",
                   broken(old, today[kind]) if kind in today else compiler_errors(kind, old))
    breaks = {
        "a removed name": broken({"pl_gone": "yes"}, today["export"]),
        "a changed status": broken({"DENIED": "DENIED 200 0"}, today["error"]),
        "a narrower limit": broken({"x maximum": "9"}, {"x maximum": "8"}),
        "a new required option": broken({"x needs": "--a"}, {"x needs": "--a --b"}),
        "a response field that became optional": broken({"x promises": "a b"}, {"x promises": "a"}),
        "a moved member": compiler_errors("struct", {"pl_secret": "uint8_t *p; size_t mapped, n;"}),
        "a struct that grew": compiler_errors("struct", {"pl_secret": "uint8_t *p; size_t n;"}),
        "another enum value": compiler_errors("enum", {"PL_STEP_NONE": "1"}),
        "another parameter": compiler_errors("function", {"pl_app_close": "void pl_app_close(int app)"}),
        "another callback": compiler_errors("typedef", {"pl_progress": "typedef void pl_progress(void *arg)"}),
        "another callback in a struct": compiler_errors("struct", {"pl_descriptor_slot": (
            "const void *descriptor; size_t descriptor_bytes; pl_err (*save)(void *arg); void *arg;")}),
        "a removed macro": compiler_errors("macro", {"PL_GONE": ""}),
        "an undeclared function": compiler_errors("function", {"pl_gone": "void pl_gone(void)"}),
    }
    for name, noticed in breaks.items():
        yield f"{name} is noticed", [] if noticed else ["it passed"]


def main(args):
    if len(args) == 3 and args[0] == "--record":
        for kind, found in {**declarations(args[1]), **facts(args[1], args[2])}.items():
            for subject, value in found.items():
                print(f"{kind}\t{subject}\t{value}".rstrip("\t"))
        return 0
    if len(args) != 1:
        return __doc__
    results = list(checks(args[0]))
    for number, (name, problems) in enumerate(results, 1):
        print(f"{'not ok' if problems else 'ok'} {number} - {name}", *problems, sep="\n#   ")
    print(f"1..{len(results)}")
    return int(any(problems for _, problems in results))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
