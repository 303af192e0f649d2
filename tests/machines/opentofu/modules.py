#!/usr/bin/python3
"""Runs OpenTofu on a copy of the named modules, or of all. long.sh starts it without a network."""
import os
import re
import shutil
import socket
import subprocess
import sys
from pathlib import Path

from harness.e2e_scene import ok, path, play

HERE, PREFIX = Path(__file__).resolve().parent, Path(os.environ["TOFU_PREFIX"])
MACHINES = {"aws": "aws_instance", "google": "google_compute_instance", "azure": "azurerm_linux_virtual_machine"}


def tofu(module, *arguments):
    return subprocess.run([PREFIX / "bin/tofu", *arguments, "-no-color"], cwd=path("modules", module), text=True,
                          env={"HOME": path(), "TMPDIR": path(), "PATH": path("bin")},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def passes(module, *arguments):
    done = tofu(module, *arguments)
    ok(f"{module}: tofu {arguments[0]}", done.returncode == 0, done.stdout[:1900], done.stdout)
    return done.stdout


def write_test(module, *parts):
    Path(path("modules", module, "main.tftest.hcl")).write_text("".join((HERE / f"{p}.hcl").read_text() for p in parts))


def prepare():
    shutil.copytree(HERE / "../../../integrations/opentofu", path("modules"))
    shutil.copytree(PREFIX / "plugins/registry.terraform.io", path("plugins/registry.opentofu.org"),
                    copy_function=os.symlink)
    for image in "image", "ann's image":
        os.mkdir(path(image))
        Path(path(image, "vault.efi")).write_text(image)
    Path(path("vault.conf")).write_text(f"operator = {'1' * 64}\nauthority = {'2' * 64}\n")
    os.mkdir(path("bin"))
    Path(path("bin/az")).write_text(f'#!/bin/sh\necho "$*" >> {path("az.log")}\n')
    os.chmod(path("bin/az"), 0o700)


def check_locks():
    calls = Path(path("az.log")).read_text()
    locked = re.findall(r"^lock create .*CanNotDelete --resource \S*/(\w+)/[^/]+$", calls, re.M)
    ok("azure: `az` locks each machine and data disk", sorted(locked) == ["disks"] * 2 + ["virtualMachines"] * 2, calls)


def test():
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "run long.sh instead"
    prepare()
    passes(".", "fmt", "-check", "-recursive")
    for module in sys.argv[1:] or [*MACHINES, "three-clouds"]:
        passes(module, "init", "-plugin-dir", path("plugins"))
        if module in MACHINES:
            write_test(module, f"{module}-mock", module, "common")
            said = passes(module, "test")
            ok(f"{module}: the test's own clean-up cannot destroy a machine",
               re.search(rf'{MACHINES[module]}.vault\["two"\]\s+has\s+\S*prevent_destroy', said), said)
            if module == "azure":
                check_locks()
        else:
            ok("it and its modules use nothing deprecated", "Warning" not in passes(module, "validate"))
            write_test(module, *[f"{name}-mock" for name in MACHINES], module)
            passes(module, "test")


play(test, lambda: None)
