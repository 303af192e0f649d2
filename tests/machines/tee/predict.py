#!/usr/bin/python3
"""pleiad image predict on firmware images that have OVMF's metadata and nothing else."""
import json
import struct
import uuid

from harness.production import desk, refused
from harness.e2e_scene import ok, path, play

SECTIONS = [(0x800000, 0x9000, 1), (0x80D000, 0x1000, 2), (0x80E000, 0x1000, 3), (0x80F000, 0x1000, 4),
            (0x810000, 0x1000, 16)]
# Computed by VirTEE's sev-snp-measure from firmware() and these files.
EXPECTED = "c503a75964201a06139aef68c1068400261f02ebe0a555ab662d7172189e97bf5a741c42fbc2e77dd0be9adb53d7acb3"
FILES = {"kernel": b"a kernel", "initrd": b"an initramfs"}
BOOT = ["kernel", "--initrd", "initrd", "--cmdline", "console=ttyS0 ro", "--vcpus", "2"]


def entry(guid, content):
    return content + struct.pack("<H", len(content) + 18) + uuid.UUID(guid).bytes_le


def firmware(sections=SECTIONS, hashes=0x810C00):
    metadata = struct.pack("<4sIII", b"ASEV", 16 + 12 * len(sections), 1, len(sections))
    metadata += b"".join(struct.pack("<III", *section) for section in sections)
    footer = entry("96b582de-1fb2-45f7-baea-a366c55a082d", b"".join([
        entry("dc886566-984a-4798-a75e-5585a7bf67cc", struct.pack("<I", 256)),
        entry("7255371f-3a3b-4b04-927b-1da6efa8d454", struct.pack("<II", hashes, 0x400)),
        entry("00f771de-1a7e-4fcb-890e-68c77e2fb44e", struct.pack("<I", 0x80B004))])) + bytes(32)
    return (metadata.ljust(256 - len(footer), b"\0") + footer).rjust(3 * 4096, b"c")


def predict(image, *options):
    for name, data in {**FILES, "OVMF.fd": image}.items():
        with open(path(name), "wb") as f:
            f.write(data)
    return desk.pleiad("image", "predict", "--firmware", "OVMF.fd", *options)


def test():
    for cpu in "EPYC-Genoa", "epyc-genoa-v1", "0xA10F10":
        done = predict(firmware(), *BOOT, "--cpu", cpu)
        ok(f"the measurement with --cpu {cpu}", json.loads(done.stdout)["measurements"] == {"measurement": [EXPECTED]},
           done)
    genoa = [*BOOT, "--cpu", "EPYC-Genoa"]
    done = predict(firmware(), *genoa, "--features", "0x21")
    ok("other features give another", done.returncode == 0 and EXPECTED not in done.stdout, done)
    done = predict(firmware(), "kernel", "--vcpus", "2", "--cpu", "EPYC-Genoa")
    ok("and so does a kernel alone", done.returncode == 0 and EXPECTED not in done.stdout, done)
    refused("--initrd needs --firmware", desk.pleiad("image", "predict", "kernel", "--initrd", "initrd"), "--firmware")
    for cpu in "host", "EPYC-Venice", "EPYC-Genoa-v", "0x", "0x1a10f1000":
        refused(f"--cpu {cpu} is refused", predict(firmware(), *BOOT, "--cpu", cpu), "EPYC-Milan")
    refused("features without SNP are refused", predict(firmware(), *genoa, "--features", "0x20"), "--features")
    for name, image in {
        "firmware that would not measure the kernel": firmware(SECTIONS[:-1]),
        "hashes outside their section": firmware(hashes=0x811000),
        "hashes across its end": firmware(hashes=0x810FF0),
        "an unknown section": firmware([(0, 0x1000, 9), SECTIONS[-1]]),
        "a huge section": firmware([(0, 0xFFFFF000, 1), SECTIONS[-1]]),
        "a truncated image": firmware()[:-1],
        "a file without metadata": bytes(4096),
        "an empty file": b"",
    }.items():
        refused(name + " is refused", predict(image, *genoa), "OVMF.fd.*AmdSev.*SNP_FIRMWARE")


play(test, lambda: None)
