"""An emulated UEFI machine whose boot loader is installed from within. It runs a root shell in place of an init."""
import contextlib
import os
import shutil
import time

import uefi_guest as guest
from harness.production import desk
from uefi_guest import ROOT, Line, put, sh
from harness.e2e_scene import path, until

OPTIONS = "console=ttyS0 quiet mitigations=off cryptomgr.notests"
INIT = """#!/busybox sh
/busybox mount -t devtmpfs dev /dev
until /busybox findfs LABEL=root > /device; do /busybox sleep 0.2; done
/busybox mount -t ext4 $(/busybox cat /device) /root
exec /busybox switch_root /root /shell
"""
SHELL = """#!/bin/sh
export PATH=/usr/sbin:/usr/bin PLEIAD_HOME=/etc/pleiad
mount -t devtmpfs dev /dev; mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t tmpfs run /run
ln -s /proc/self/fd /dev/fd
modprobe -a efivarfs vfat nls_cp437 nls_ascii virtio_pci virtio_net
mount -t efivarfs efivars /sys/firmware/efi/efivars; mount -t securityfs security /sys/kernel/security
mount LABEL=boot /boot && mount LABEL=ESP /boot/efi
busybox ip link set eth0 up; busybox ip address add 10.9.0.2/24 dev eth0
exec < /dev/ttyS1 > /dev/ttyS1 2>&1; stty raw -echo; echo shell is ready; cd /run; cat | bash
"""
PARTITION = """disk=/dev/$(basename "$(dirname "$(grep -l boot /sys/block/nvme*/device/serial)" | sed s,/device,,)")
printf 'label: gpt\\n,100M,U\\n,\\n' | sfdisk -q $disk && mkfs.vfat -n ESP ${disk}p1 &&
mke2fs -qt ext4 -L boot ${disk}p2 && mount ${disk}p2 /boot && mkdir /boot/efi && mount ${disk}p1 /boot/efi"""


def initramfs(name, mark):
    """Writes an archive that starts the shell from the root disk; `mark` distinguishes it from others."""
    shutil.rmtree(path("initramfs"), ignore_errors=True)
    for folder in "dev", "root", "proc":
        os.makedirs(path("initramfs", folder))
    shutil.copy(ROOT + "/bin/busybox", path("initramfs"))
    for file, text in ("init", INIT), ("mark", mark):
        with open(os.open(path("initramfs", file), os.O_CREAT | os.O_WRONLY, 0o755), "w") as f:
            f.write(text)
    sh("sh", "-ec", 'cd initramfs; find . | ./busybox cpio -o -H newc > "$0"', name)


def make_disks():
    put("/shell", SHELL)
    os.chmod(ROOT + "/shell", 0o755)
    sh("mke2fs", "-q", "-t", "ext4", "-L", "root", "-O", "^has_journal", "-d", ROOT, "root.img", "800M")


def reset(secure_boot):
    """Empties the boot disk and the firmware's variables."""
    with open(path("boot.img"), "wb") as f:
        f.truncate(300 << 20)
    shutil.copy(f"/usr/share/OVMF/OVMF_VARS_4M{'.ms' * secure_boot}.fd", path("variables"))


class Guest(guest.Guest):
    """One boot: from the boot disk, or of a kernel and an initramfs that QEMU supplies."""

    display = "none"  # with "std", GRUB shows its menu there and not on the console

    def __init__(self, kernel=None, initrd=None):
        self.began = time.monotonic()
        for name in "tpm.socket", "console", "shell":
            with contextlib.suppress(FileNotFoundError):
                os.remove(path(name))
        self.tpm = desk.spawn(path("guest-tpm.log"), "swtpm", "socket", "--tpm2", "--tpmstate", "dir=guest",
                              "--ctrl", "type=unixio,path=tpm.socket")
        until(lambda: os.path.exists(path("tpm.socket")))
        self.qemu = desk.spawn(
            path("qemu.log"), "qemu-system-x86_64", "-accel", "tcg", "-machine", "q35,smm=on", "-m", "768",
            "-cpu", "max,erms=off,la57=off", "-nodefaults", "-display", "none", "-no-reboot",
            "-vga", self.display, "-device", "virtio-rng-pci",
            "-global", "driver=cfi.pflash01,property=secure,value=on",
            "-drive", "if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.secboot.fd",
            "-drive", "if=pflash,format=raw,file=variables",
            *[word for name in ("boot", "root") for word in (
                "-drive", f"if=none,id={name},format=raw,cache=unsafe,file={name}.img",
                "-device", f"nvme,serial={name},drive={name}")],
            *(("-kernel", kernel, "-initrd", initrd, "-append", OPTIONS) if kernel else ()),
            "-netdev", "tap,id=net,ifname=tap0,script=no", "-device", "virtio-net-pci,netdev=net,romfile=",
            "-chardev", "socket,id=tpm,path=tpm.socket", "-tpmdev", "emulator,id=tpm,chardev=tpm",
            "-device", "tpm-crb,tpmdev=tpm", "-serial", "unix:console,server=on", "-serial", "unix:shell,server=on")
        self.console, self.shell = Line("console"), Line("shell")

    def up(self):
        self.shell.expect("shell is ready")
        print(f"# the system is up after {time.monotonic() - self.began:.0f} s", flush=True)
        return self

    def off(self):
        self.must("umount /boot/efi /boot; sync")
        self.stop()
