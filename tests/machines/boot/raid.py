#!/usr/bin/env python3
"""A guest with a missing disk still boots: LUKS2 on a degraded RAID 1, under both generators of an initramfs.

long.sh starts it with the guest's files in $ROOT. The disks are not bound, so they open with their passphrase.
Arguments choose among the generators."""
import os
import struct
import sys

from harness.production import desk, stop, stop_all
from uefi_guest import PASSPHRASE, ROOT, Line, encrypted_disk, in_root, put, small_system
from harness.e2e_scene import ok, path, play

DISK, ARRAY, ABSENT = "11111111-1111-4111-8111-111111111111", "22222222" * 4, "33333333-3333-4333-8333-333333333333"
MODULES = "virtio_pci virtio_blk virtio-rng raid1 ext4"
DRACUT = "systemd-initrd dracut-systemd base fs-lib rootfs-block udev-rules kernel-modules network-legacy mdraid pleiad"
OPTIONS = "root=/dev/mapper/root rw console=ttyS0 loglevel=4 mitigations=off cryptomgr.notests rd.neednet=0"
MIB, SECTOR = 1 << 20, 512


def mirror_half(name, contents):
    """The first of two members of a RAID 1, with a version 1.2 superblock (Linux's md_p.h)."""
    with open(path(contents), "rb") as f:
        data = f.read()
    sectors, block = len(data) // SECTOR, bytearray(260)
    struct.pack_into("<4I16s32s", block, 0, 0xA92B4EFC, 1, 0, 0, bytes.fromhex(ARRAY), b"any:0")
    struct.pack_into("<IIQII", block, 72, 1, 0, sectors, 0, 2)  # level, layout, size, chunk, members
    struct.pack_into("<QQQ", block, 128, MIB // SECTOR, sectors, 8)  # where the data and this block are
    struct.pack_into("<16s", block, 168, b"the first member")
    struct.pack_into("<QQII", block, 200, 1, 2**64 - 1, 0, 2)  # events, in sync, checksum, roles
    struct.pack_into("<HH", block, 256, 0, 1)
    total = sum(struct.unpack("<65I", block))
    struct.pack_into("<I", block, 216, (total + (total >> 32)) & 0xFFFFFFFF)
    with open(path(name), "wb") as f:
        f.write((bytes(4096) + block).ljust(MIB, b"\0") + data)


def system():
    small_system("small", "/bin/cat /proc/mdstat")
    encrypted_disk("root.img", DISK, 16, "-d", "small")
    mirror_half("member.img", "root.img")


def boot(generator, version):
    if generator == "dracut":
        in_root(f"dracut --quiet --force --no-hostonly --compress 'lz4 -l' --drivers '{MODULES}' --modules '{DRACUT}' "
                f"/boot/raid {version}")
    else:
        in_root(f"mkinitramfs -o /boot/raid {version}")
    qemu = desk.spawn(
        path("qemu.log"), "qemu-system-x86_64", "-accel", "tcg", "-machine", "q35", "-m", "768",
        "-cpu", "max,erms=off,la57=off", "-nodefaults", "-display", "none", "-no-reboot", "-device", "virtio-rng-pci",
        "-kernel", f"{ROOT}/boot/vmlinuz-{version}", "-initrd", ROOT + "/boot/raid",
        "-append", f"{OPTIONS} rd.md.uuid={ARRAY}" + ("" if generator == "dracut" else " ip=off"),
        "-drive", "if=virtio,format=raw,snapshot=on,file=member.img", "-serial", f"unix:{generator},server=on")
    console = Line(generator)
    console.expect("Passphrase for root")
    ok(f"{generator}: the boot goes on without a nofail disk, and asks for the passphrase of the degraded array",
       "spare: going on without" in console.text, console.text)
    console.type_secret(PASSPHRASE)
    console.expect("the system is up")
    ok(f"{generator}: the system starts from it", "[U_]" in console.text, console.text)
    stop(qemu)


def test():
    system()
    put("/etc/pleiad/anchor.json", "{}")
    put("/etc/pleiad/lukstab", f"spare UUID={ABSENT} spare-key initramfs,nofail,wait=1s\n"
                               f"root UUID={DISK} root-key initramfs\n")
    put("/etc/mdadm/mdadm.conf", f"ARRAY /dev/md0 UUID={ARRAY}\n")
    put("/etc/initramfs-tools/conf.d/small", "MODULES=list\nCOMPRESS=lz4\n")
    put("/etc/initramfs-tools/modules", MODULES.replace(" ", "\n") + "\n")
    for generator in sys.argv[1:] or ("initramfs-tools", "dracut"):
        boot(generator, os.listdir(ROOT + "/lib/modules")[0])


play(test, stop_all)
