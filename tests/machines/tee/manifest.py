#!/usr/bin/python3
"""The Gramine manifests, rendered as gramine-manifest renders them."""
import os
import re
import subprocess
import tomllib

import jinja2

from harness.e2e_scene import ok, play

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
RUNTIME = "/usr/lib/x86_64-linux-gnu/gramine/runtime/glibc"


def text_of(name):
    with open(os.path.join(SOURCE, name)) as f:
        return f.read()


def ldd(_):
    """Gramine's function of this name, which here always looks at the vault that was built."""
    said = subprocess.run(["ldd", os.environ["VAULTD"]], capture_output=True, text=True, check=True).stdout
    return sorted(re.findall(r"=> (/\S+)", said))


def render(name="pleiad-vaultd", **settings):
    template = jinja2.Template(text_of(f"packaging/gramine/{name}.manifest.template"), undefined=jinja2.StrictUndefined)
    gramine = {"runtimedir": lambda: RUNTIME}
    return tomllib.loads(template.render(gramine=gramine, ldd=ldd, **settings))


def paths(manifest, kind):
    return [os.path.normpath(uri.removeprefix("file:")) for uri in manifest["sgx"][kind + "_files"]]


def under(path, folders):
    return any(os.path.commonpath([path, folder]) == folder for folder in folders)


def application(**settings):
    """Its manifest with the variables of docs/HARDWARE.md, and these."""
    documented = re.findall(r"-D(program|folder|libraries|digest)=(\S+)", text_of("docs/HARDWARE.md"))
    return render("application", **{**dict(documented), **settings})


def is_refused(manifest=render, **settings):
    try:
        manifest(**settings)
    except jinja2.UndefinedError as error:
        return next(iter(settings.values())) in str(error)
    return False


def test():
    built = {"vaultd": "/etc/pleiad/gramine/pleiad-vaultd", "libraries": "/etc/pleiad/gramine/lib"}
    for name, manifest in (("for an application", application()), ("by default", render()),
                           ("with the paths of build-enclave", render(**built))):
        allowed, trusted = paths(manifest, "allowed"), paths(manifest, "trusted")
        ok(f"{name}, no trusted file lies under an allowed path, which Gramine would not verify",
           len(trusted) > 2 and not any(under(path, allowed) for path in trusted), trusted, allowed)
        ok(f"{name}, only the loader and the C library of Gramine's runtime are trusted",
           {os.path.relpath(path, RUNTIME) for path in trusted if under(path, [RUNTIME])} - {"libm.so.6"} ==
           {"ld-linux-x86-64.so.2", "libc.so.6"}, trusted)
    linked, libraries = {os.path.basename(path) for path in ldd(None)}, built["libraries"]
    ok("each library that the vault links is trusted, except the C library, for which Gramine has its own",
       "libcrypto.so.3" in linked and {path for path in trusted if under(path, [libraries])} ==
       {f"{libraries}/{name}" for name in linked - {"libc.so.6", "libm.so.6"}}, trusted, linked)
    needed = ["/etc/pleiad/vaultd.conf", "/etc/pleiad/config.json", "/etc/pleiad/collateral/sgx/pck_crl.der",
              "/var/lib/pleiad-vaultd/root.sealed", "/etc/hosts"]
    mounts = [mount["path"] for mount in manifest["fs"]["mounts"]]
    ok("the service's files are mounted and allowed", all(under(p, allowed) and under(p, mounts) for p in needed))
    ok("the C library's arenas of 64 MiB take at most an eighth of the enclave",
       int(manifest["loader"]["env"]["MALLOC_ARENA_MAX"]) * 64 <= int(manifest["sgx"]["enclave_size"][:-1]) * 1024 / 8)
    default, chosen = render()["sgx"], render(enclave_size="1G", edmm="true")["sgx"]
    ok("the enclave's size and EDMM can be chosen",
       (default["enclave_size"], default.get("edmm_enable")) == ("2G", None) and
       (chosen["enclave_size"], chosen["edmm_enable"]) == ("1G", True), default, chosen)
    for name, manifest_of in ("the vault", render), ("an application", application):
        ok(f"for {name}, EDMM comes with EXINFO",
           manifest_of(edmm="true")["sgx"]["use_exinfo"] and "use_exinfo" not in manifest_of()["sgx"])
    loader = application(arguments='serve "it"')["loader"]
    ok("an application's arguments are measured", loader["argv"][1:] == ["serve", '"it"'] and
       not any(key.startswith("insecure") for key in loader), loader)
    for settings in ({"folder": "/opt/shop"}, {"folder": "/opt"}, {"folder": "/opt/shop/data"}, {"folder": "/usr"},
                     {"libraries": "/var/lib/shop/lib"}, {"program": "shop"}, {"folder": "/var/../opt"},
                     {"measured": "../../var/lib/shop/anchor.json"}, {"edmm": "yes"}):
        ok(f"for an application, {settings} is refused", is_refused(application, **settings))
    ok("DNS is configured", manifest["sys"]["enable_extra_runtime_domain_names_conf"])
    for settings in ({"libraries": "/var/lib/pleiad-vaultd/lib"}, {"libraries": "/etc/pleiad/collateral"},
                     {"vaultd": "/etc/pleiad/collateral/vaultd"}, {"state": "/usr"}, {"state": "/usr/lib/"},
                     {"libraries": "/opt/../var/lib/pleiad-vaultd"}, {"libraries": "/var//lib/pleiad-vaultd"},
                     {"state": "/usr/lib/x86_64-linux-gnu/glibc-hwcaps"}, {"libraries": "lib"},
                     {"enclave_size": "3G"}, {"edmm": "yes"}):
        ok(f"{settings} is refused", is_refused(**settings))
    ok("a name that only starts like an allowed one is not", render(libraries="/var/lib/pleiad-vaultd-libraries"))


play(test, lambda: None)
