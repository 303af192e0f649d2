#!/usr/bin/python3
"""`pleiad image predict` on a tiny image: the selection of PCRs, Secure Boot, and the events of a log."""
import functools
import hashlib
import json
import os
import re
import shutil
import struct
import sys
from pathlib import Path

from harness.production import PLEIAD, desk, refused
from harness.e2e_scene import ok, path, play

SEPARATOR, IPL, PROGRAM, DRIVER, ACTION = 4, 13, 0x80000003, 0x80000004, 0x80000007
CALL = b"Calling EFI Application from Boot Option"
SOURCE = Path(__file__).resolve().parents[3]
VECTORS = Path(os.environ.get("PL_SHARED", SOURCE.parent / "shared"), "vectors/cloud").resolve()


def sha256(data):
    return hashlib.sha256(data).digest()


def application(name, **sections):
    """Writes a PE32+ file, and returns its Authenticode digest."""
    file = bytearray(1024)
    struct.pack_into("<2s58xI4s2xH12xH2xH", file, 0, b"MZ", 64, b"PE", len(sections), 240, 0x20b)
    struct.pack_into("<II40xI", file, 148, 1024, 0, 16)
    for i, (section, data) in enumerate(sections.items()):
        struct.pack_into("<8sI4xII", file, 328 + 40 * i, b"." + section.encode(), len(data), len(data), len(file))
        file += data
    Path(path(name)).write_bytes(file)
    return sha256(file[:152] + file[156:232] + file[240:])


def image(name, options):
    return application(name, sdmagic=b"systemd-stub 252", linux=Path(path("linux")).read_bytes(), initrd=b"archive",
                       cmdline=f"quiet {options} PLEIAD_COMMIT=0".encode())


def log(*events):
    """Each event has the data of a separator, except the firmware's call."""
    header = struct.pack("<16sI4BIHHB", b"Spec ID Event03", 0, 0, 2, 0, 2, 1, 11, 32, 0)
    file = struct.pack("<II20xI", 0, 3, len(header)) + header
    for pcr, kind, digest in events:
        data = CALL if digest == sha256(CALL) else bytes(4)
        file += struct.pack("<IIIH32sI", pcr, kind, 1, 11, digest, len(data)) + data
    Path(path("events")).write_bytes(file)
    return "--events", "events"


def extended(*digests):
    return [functools.reduce(lambda value, digest: sha256(value + digest), digests, bytes(32)).hex()]


def predict(*arguments):
    return desk.pleiad("image", "predict", *arguments)


def pcrs(*arguments):
    return json.loads(desk.must("image", "predict", *arguments))["measurements"]


def recordings(ours, end):
    if not VECTORS.exists():
        return ok("Google's recorded logs # SKIP no ../shared/vectors", True)
    folder = VECTORS / "google-tdx-uki-eventlog"
    events = "--events", str(folder / "eventlog.bin")
    table = bytes.fromhex(re.search(r"PCR 2: (\w+), a partition table", predict("new.efi", *events).stderr)[1])
    got, recorded = pcrs("new.efi", *events), json.loads((folder / "expected.json").read_text())["sha256"]
    ok("on Google's TDX, the image is in PCR 2, and PCR 4 is as recorded",
       (got["pcr2"], got["pcr4"]) == (extended(end, table, *ours), [recorded["4"]]), got)
    refused("so an older image is refused there", predict("old.efi", *events), "did not measure the image")
    recorded = json.loads((VECTORS / "google-snp-eventlog/expected.json").read_text())["sha256"]
    ok("on Google's SEV-SNP, PCR 2 has the default value", pcrs("new.efi")["pcr2"] == [recorded["2"]])


def build_with(image):
    """The last step of build-image. The profile of old.efi is what release 0.2.0 predicts for any image."""
    out = Path(path("built-" + image))
    out.mkdir()
    shutil.copy(path(image), out / "vault.efi")
    script = ("import argparse, pathlib, runpy, sys; runpy.run_path(sys.argv[1])['write_profiles']"
              "(argparse.Namespace(out=pathlib.Path(sys.argv[2]), firmware=None))")
    done = desk.but(PYTHONPATH=str(SOURCE / "packaging"), PATH=os.path.dirname(PLEIAD)).run(
        sys.executable, "-c", script, SOURCE / "packaging/build-image", out)
    return done, (out / "tpm.profile").exists()


def test():
    kernel = application("linux", text=b"code")
    new = image("new.efi", "PLEIAD_IMAGE=tpm PLEIAD_TPM_PCRS=2,4,9,11,12")
    for name, options in ("old", ""), ("later", "PLEIAD_TPM_PCRS=2,4,7"), ("snp", "PLEIAD_IMAGE=snp"):
        image(name + ".efi", options)
    call, end, other = sha256(CALL), sha256(bytes(4)), sha256(b"other")
    usual = pcrs("new.efi")
    ok("no driver is assumed", (usual["pcr2"], usual["pcr4"]) == (extended(end), extended(call, end, new, kernel)))
    ok("an older image keeps its selection", set(usual) ^ set(pcrs("old.efi")) == {"pcr2"})
    ok("Secure Boot omits the kernel", pcrs("new.efi", "--secure-boot")["pcr4"] == extended(call, end, new))
    start = [(4, ACTION, call), (2, SEPARATOR, end), (4, SEPARATOR, end)]
    program, stub = (4, PROGRAM, other), (11, IPL, other)
    boot = [*start, program, stub, program]
    ok("the log of another image gives this image's profile", pcrs("new.efi", *log(*boot)) == usual)
    accept = "--accept-event", other.hex().upper()
    for name, kind, described in ("a driver", DRIVER, "a driver"), ("a false separator", SEPARATOR, "unexplained"):
        events = log((2, kind, other), *boot)
        for options in (), ("--accept-event", new.hex()):
            done = predict("new.efi", *events, *options)
            ok(f"{name} is refused, and named", done.returncode and not done.stdout and "--accept-event" in done.stderr
               and f"refused in PCR 2: {other.hex()}, {described}" in done.stderr, done)
        ok("its own digest accepts it", pcrs("new.efi", *events, *accept)["pcr2"] == extended(other, end))
    refused("one digest does not accept a second event",
            predict("new.efi", *log((2, DRIVER, other), (4, ACTION, new), *boot), *accept), "1 of its events")
    refused("--accept-event needs a log", predict("new.efi", *accept), "needs --events")
    for name, events, pattern in [("a boot loader", [program, *boot], "another program"),
                                  ("a program after the kernel", [*boot, program], "another program"),
                                  ("no stub", [*start, program], "another program"),
                                  ("an unmeasured image", [*start, stub, program], "did not measure"),
                                  ("the image in another PCR", [*start, (3, PROGRAM, other), stub], "did not measure"),
                                  ("an outside command line", [*boot, (12, IPL, other)], "from outside")]:
        refused(f"a log with {name} is refused", predict("new.efi", *log(*events)), "events: .*" + pattern)
    refused("so is a file that is no log", predict("new.efi", "--events", "linux"), "linux.*EVENTLOG")
    refused("a log excludes --secure-boot", predict("new.efi", "--secure-boot", *log(*boot)), "omit")
    refused("an unknown selection is refused", predict("later.efi"), "cannot predict")
    refused("the image for SEV-SNP has no PCRs", predict("snp.efi"), "only on SEV-SNP")
    refused("the other one has no launch measurement",
            predict("new.efi", "--firmware", "linux", "--vcpus", "1", "--cpu", "EPYC-Genoa"), "vault-snp.efi")
    recordings([new, kernel], end)
    done, written = build_with("old.efi")
    ok("build-image refuses a profile without PCR 2",
       done.returncode and "too old" in done.stderr and not written, done)
    ok("and writes one that has it", *reversed(build_with("new.efi")))


play(test, lambda: None)
