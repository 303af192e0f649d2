#!/usr/bin/env python3
"""A customer's guest boots from its encrypted disk, before and after the operator replaces the vaults' hosts.

long.sh starts it with the guest's files in $ROOT. The guest's evidence is simulated. Its initramfs has the packaged
hooks and the anchor, but no roster, and no collateral for verifying the vaults."""
import os
import shutil

from harness import ROOT as TREE
from harness.customers import Customer, Operator
from harness.production import desk, stop, stop_all
from harness.reference import HOME, PLEIAD, end, ok, play, read, works, write
from harness.vault_host import program
from uefi_guest import ROOT, Line, encrypted_disk, file_system, in_root, put, sh, small_system

HOOKS = {"initramfs-contents": "pleiad/initramfs-contents",
         "initramfs-tools/hook": "initramfs-tools/hooks/pleiad",
         "initramfs-tools/local-top": "initramfs-tools/scripts/local-top/pleiad",
         "initramfs-tools/init-bottom": "initramfs-tools/scripts/init-bottom/pleiad",
         "initramfs-tools/root-check": "initramfs-tools/scripts/pleiad-root-check"}
# The vaults listen on loopback addresses, which QEMU's network leads to this namespace.
OPTIONS = "root=/dev/mapper/root ro console=ttyS0 loglevel=4 mitigations=off cryptomgr.notests " \
          "sysctl.net.ipv4.conf.default.route_localnet=1 sysctl.net.ipv4.conf.all.route_localnet=1"
ATTESTED = "--as db --measured /etc/pleiad/anchor.json -- /usr/bin/pleiad"
UNLOCKED = "unlocked with the vaults' key"

# The simulated hardware. The hooks find this `pleiad` first, since /sbin leads their PATH.
HARDWARE = {
    "hooks/simulator": """. /usr/share/initramfs-tools/hook-functions
        copy_exec /usr/bin/pleiad-simd
        cp -a /simulator "$DESTDIR"
        cp -a /etc/pleiad/authority "$DESTDIR/etc/pleiad"
        cp /simulator/pleiad "$DESTDIR/sbin"
        """,
    # With a second disk, the guest first formats its own and copies the system to it.
    "scripts/init-premount/simulator": """. /scripts/functions
        mkfifo /run/ready
        pleiad-simd --dir /simulator/machine --authority /simulator/authority --ready-fd 1 > /run/ready &
        head -c 1 /run/ready > /dev/null
        wait_for_udev 10
        [ -e /dev/vdb ] || exit 0
        modprobe dm-crypt
        mkdir -p /run/cryptsetup
        configure_networking
        mkdir -m 700 /run/installer && cp -a /etc/pleiad/authority /run/installer
        own="--dir /run/installer --anchor anchor.json --deadline 60000"
        pleiad luks format $own --grant /simulator/grant.json --name root /dev/vda &&
            pleiad luks open $own --name new /dev/vda && dd if=/dev/vdb of=/dev/mapper/new bs=1M conv=fsync &&
            echo the system is installed
        poweroff -f
        """,
}


def script(name, text):
    put(name, '#!/bin/sh\n[ "${1-}" != prereqs ] || exit 0\n' + text)
    os.chmod(ROOT + name, 0o755)


def make_image(bank):
    for source, name in HOOKS.items():
        sh("install", "-D", f"{TREE}/packaging/boot/{source}", f"{ROOT}/usr/share/{name}")
    sh("install", "-s", PLEIAD, program("pleiad-simd"), ROOT + "/usr/bin")
    put("/etc/pleiad/anchor.json", read(bank.anchor))
    put("/etc/pleiad/authority/root.pem", read(HOME + "/authority/root.pem"))
    put("/etc/pleiad/luks.env", "PLEIAD_LUKS_DEADLINE=20000\n")
    put("/etc/pleiad/lukstab", "root /dev/vda root initramfs\n")
    write("db.profile", in_root("pleiad sim measure " + ATTESTED))
    policy = write("disk.json", bank.does("policy", "new", "disk", "--app", "db=db.profile"))

    put("/simulator/grant.json", read(bank.grant(policy)))
    shutil.copytree(HOME + "/authority", ROOT + "/simulator/authority")
    os.mkdir(ROOT + "/simulator/machine", 0o700)
    script("/simulator/pleiad", f'exec /usr/bin/pleiad sim run --socket /simulator/machine/simd.sock {ATTESTED} "$@"\n')
    for name, text in HARDWARE.items():
        script("/etc/initramfs-tools/" + name, text)
    put("/etc/initramfs-tools/conf.d/small", "MODULES=list\nCOMPRESS=lz4\n")
    put("/etc/initramfs-tools/modules", "virtio_pci\nvirtio_blk\nvirtio_net\nvirtio-rng\next4\n")
    in_root("ln -s vmlinuz-$(ls /lib/modules) /boot/linux; mkinitramfs -o /boot/customer $(ls /lib/modules)")


def boot(last_words, *disks):
    """Returns what the console has shown, once the guest has printed these words or stopped."""
    qemu = desk.spawn(
        "qemu.log", "qemu-system-x86_64", "-accel", "tcg", "-machine", "q35", "-m", "768",
        "-cpu", "max,erms=off,la57=off", "-nodefaults", "-display", "none", "-no-reboot", "-device", "virtio-rng-pci",
        "-kernel", ROOT + "/boot/linux", "-initrd", ROOT + "/boot/customer", "-append", OPTIONS,
        "-netdev", "user,id=net", "-device", "virtio-net-pci,netdev=net,romfile=", "-serial", "unix:console,server=on",
        *[word for disk in disks for word in ("-drive", f"if=virtio,format=raw,file={disk}")])
    console = Line("console")
    console.expect(last_words + "|Rebooting automatically|Passphrase for|reboot: ")
    stop(qemu)
    return console.text


def starts(when):
    shown = boot("the system is up", "root.img")
    ok(f"{when}, the guest boots from its disk", UNLOCKED in shown and "the customer's system" in shown, shown)


def test():
    sh("ip", "link", "set", "lo", "up")
    team = Operator()
    bank = Customer(team, "bank").admit()
    make_image(bank)
    small_system("own", 'echo "the customer\'s system"')
    file_system("system.img", 16, "-d", "own")
    sh("truncate", "-s", "32M", "root.img")
    shown = boot("the system is installed", "root.img", "system.img")
    ok("the guest formats its disk", "the system is installed" in shown, shown)
    starts("with the first hosts")

    team.take_over_hosts()
    for place in range(3):
        team.new_host(place)
        works("a host is replaced", team.add_host(place))
        works("and the maintainer rebuilds its share", team.at("maintainer", "repair", "--all"))
    starts("with only one of the first shares left")

    small_system("planted", "echo planted")
    encrypted_disk("planted.img", "11111111-1111-4111-8111-111111111111", 16, "-d", "planted")
    shown = boot("the system is up", "planted.img")
    ok("with the operator's disk, it reboots instead of asking for a passphrase",
       "takes no passphrase" in shown and "Rebooting automatically" in shown, shown)


play(test, lambda: (stop_all(), end()))
