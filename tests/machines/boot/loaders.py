#!/usr/bin/env python3
"""Predictions against real boots: Debian 12's GRUB, systemd-boot and systemd-stub on OVMF, with swtpm.

loaders.sh starts it with the guest's files in $ROOT. Its arguments select scenarios. With RECORD=DIR it also saves the
event logs and configurations that recorded.py reads."""
import base64
import json
import lzma
import os
import re
import shutil
import struct
import sys

from harness.production import PLEIAD, VAULTD, Machine, desk, read, stop, stop_all, write
from uefi_guest import ROOT, in_root, put, sh
from harness.e2e_scene import ok, path, play, until
from uefi import OPTIONS, PARTITION, Guest, initramfs, make_disks, reset

HERE = os.path.dirname(os.path.abspath(__file__))
OLD, NEW = sh("ls", "-v", ROOT + "/lib/modules").split()
LOG = "/sys/kernel/security/tpm0/binary_bios_measurements"
PROFILE = "{ pleiad tpm measure /etc/pleiad/anchor.json && pleiad tee profile; } 2> /dev/null | sed -n '/^{/,$p'"
CUSTOM = """#!/bin/sh
exec tail -n +3 $0
menuentry "Ann's \\"own\\" entry" --id own {
# GRUB does not measure this comment,
    # but it measures this one, and the empty line }

    for word in a b; do echo "${word}"; done
}
"""


def install(source, target):
    os.makedirs(os.path.dirname(ROOT + target), exist_ok=True)
    shutil.copy(source, ROOT + target)


def unified_image(name, version, line, **more):
    sections = {"osrel": ROOT + "/usr/lib/os-release", "cmdline": "cmdline", **more}
    write("cmdline", line)
    places = {section: 0x20000 + 0x10000 * i for i, section in enumerate(sections)}
    sections.update(linux=f"{ROOT}/new/vmlinuz-{version}", initrd=f"{ROOT}/new/initrd.img-{version}")
    places.update(linux=0x2000000, initrd=0x3000000)
    sh("objcopy", *[word for section, file in sections.items() for word in (
        "--add-section", f".{section}={file}", "--change-section-vma", f".{section}={places[section]}")],
       ROOT + "/usr/lib/systemd/boot/efi/linuxx64.efi.stub", f"{ROOT}/new/{name}")


def enrol_tpm(name):
    """A machine with a new TPM, and the TPM's process."""
    os.mkdir(path(name))
    sh("swtpm_setup", "--tpm2", "--tpmstate", path(name), "--pcr-banks", "sha256")
    tpm = desk.spawn(path(name, "log"), "swtpm", "socket", "--tpm2", "--tpmstate", "dir=" + name,
                     "--flags", "not-need-init,startup-clear", "--server", f"type=unixio,path={name}/s",
                     "--ctrl", f"type=unixio,path={name}/s.ctrl")
    machine = Machine(PLEIAD_TPM="swtpm:path=" + path(name, "s"), PLEIAD_TPM_CERTIFICATE=name + ".pem")
    write(name + ".pem", desk.must("tpm", "certify", stdin=until(lambda: machine.pleiad("tpm", "key").stdout)))
    return machine, tpm


def constellation():
    """Two production vaults, which the guest reaches over a tap device."""
    sh("sh", "-ec", "ip link set lo up; ip tuntap add tap0 mode tap; ip address add 10.9.0.1/24 dev tap0; "
       "ip link set tap0 up")
    operator = json.loads(desk.must("constellation", "init", "--json"))["operator"]
    vaults = {"vault1": "10.9.0.1:8441", "vault2": "10.9.0.1:8442"}
    for name, address in vaults.items():
        machine = enrol_tpm(name)[0]
        sh("tpm2_pcrextend", "-T", machine.env["PLEIAD_TPM"], "11:sha256=" + "11" * 32)
        machine.spawn(path(name + ".log"), "sh", "-c", 'while "$@"; [ $? = 75 ]; do :; done', "sh", VAULTD,
                      "--dir", path(name, "data"), "--listen", address, "--workers", "1", "--operator", operator)
    until(lambda: all('"ready"' in read(name + ".log") for name in vaults))
    desk.must("constellation", "add", "--yes", "--force", *vaults.values())


def set_up():
    """The images wait in /new until a scenario installs them."""
    constellation()
    stop(enrol_tpm("guest")[1])
    shutil.copytree(path("home/roots"), ROOT + "/etc/pleiad/roots")
    put("/etc/pleiad/tpm.pem", read("guest.pem"))
    put("/etc/pleiad/anchor.json", read("home/anchor.json"))
    put("/etc/pleiad/luks.env", "PLEIAD_MEASURED=/etc/pleiad/anchor.json\nPLEIAD_LUKS_DEADLINE=60000\n")
    os.rename(ROOT + "/boot", ROOT + "/new")
    os.mkdir(ROOT + "/boot")
    install(PLEIAD, "/usr/bin/pleiad")
    source = os.path.join(HERE, "../../../")
    install(source + "packaging/stage/stage-next-boot", "/usr/share/pleiad/stage-next-boot")
    install(source + "packaging/stage/initramfs-expiry", "/usr/share/pleiad/initramfs-expiry")
    install(source + "packaging/stage/kernel-hook", "/etc/kernel/postinst.d/zzz-pleiad")
    for version in OLD, NEW:
        initramfs(f"{ROOT}/new/initrd.img-{version}", version)
    with open(f"{ROOT}/new/initrd.img-{NEW}", "ab") as f:
        f.write(b"\0")  # the stub pads it
    initramfs(ROOT + "/new/microcode.cpio", "early")
    write("signature", '{"sha256":[]}')
    write("key", "a public key")
    unified_image("1.efi", OLD, OPTIONS)
    unified_image("2.efi", NEW, OPTIONS + "\taudit=0 \n", pcrsig="signature", pcrpkey="key")
    put("/etc/grub.d/40_custom", CUSTOM)
    put("/etc/default/grub.d/test.cfg", f'GRUB_TIMEOUT=0\nGRUB_CMDLINE_LINUX="{OPTIONS}"\n')
    put("/etc/kernel/cmdline", OPTIONS + "\n")
    for script in "20_linux_xen", "30_os-prober":  # they are slow to find nothing
        os.remove(f"{ROOT}/etc/grub.d/{script}")


def installed(script, secure_boot=False):
    """The first boot of a new machine, on which the script has installed a boot loader."""
    make_disks()
    reset(secure_boot)
    g = Guest(f"{ROOT}/new/vmlinuz-{OLD}", f"{ROOT}/new/initrd.img-{OLD}").up()
    g.must(f"{PARTITION} && {script}")
    g.off()
    return Guest().up()


def record(g, name, *files):
    for file in files if "RECORD" in os.environ else ():
        with lzma.open(f"{os.environ['RECORD']}/{name}.{'log' if file == LOG else 'cfg'}.xz", "wb") as f:
            f.write(base64.b64decode(g.must(f"base64 {file}")))


def predict(g, options=""):
    return json.loads(g.must(f"pleiad luks predict {options} 2> err || {{ cat err; false; }}"))["measurements"]


def unmatched(g, predicted):
    """The registers whose present values the prediction does not list."""
    now = json.loads(g.must(PROFILE))
    return [name for name, [value] in now["measurements"].items() if value not in predicted[name]]


def reboot(g, name):
    """Predicts the default entry, boots it, and compares the registers."""
    predicted = predict(g)
    before = unmatched(g, predicted)
    g.off()
    g = Guest().up()
    after = unmatched(g, predicted)
    ok(name, before and not after, before, after)
    return g


def refused(g, name, pattern):
    status, output = g.run("pleiad luks predict")
    ok(name, status and pattern in output, output)


def grub_settings(g, *lines):
    g.must(f"cat >> /etc/default/grub.d/test.cfg << 'END'\n{chr(10).join(lines)}\nEND")


def bind(g):
    """Gives the machine a disk whose key only this boot may recover."""
    write("profile", g.must(PROFILE))
    desk.must("grant", "issue", "--policy", os.path.join(HERE, "../../../examples/boot/machine.json"),
              "--set", "profiles.install=@profile", "--set", "profiles.first-boot=@profile", "--out", "grant.json")
    g.send("grant.json")
    g.must("PLEIAD_MEASURED=/etc/pleiad/anchor.json pleiad luks format -n 2 --deadline 60000 --size 17 --name disk "
           "--grant grant.json --anchor anchor.json --descriptor disk.key /srv/disk.img")
    g.must("echo disk /srv/disk.img disk no-passphrase > /etc/pleiad/lukstab")
    g.fetch("disk.key")


def promote(staged):
    """Promotes the profile that this output of `luks predict --stage` names, and returns its review."""
    name = re.search(r"promote --key KEY (boot-\w+)", staged)[1]
    review = desk.must("profile", "review", "--key", "disk.key", name)
    desk.must("profile", "promote", "--key", "disk.key", *re.search(r"--yes .*", review)[0].split())
    return review


def update_with_hook(g):
    """Runs the hooks of a kernel package, and promotes what they stage."""
    output = g.must(f"cp /new/*{NEW} /boot; DEB_MAINT_PARAMS=configure "
                    f"run-parts --exit-on-error --arg={NEW} --arg=/boot/vmlinuz-{NEW} /etc/kernel/postinst.d")
    if ok("the hook stages the next boot, and prints how to promote it", "pleiad profile promote" in output, output):
        review = promote(output)
        ok("the owner sees the new kernel in the proposal", "vmlinuz-" + NEW in review, review)
        status, output = g.run("pleiad luks predict --stage")
        ok("staging it again is no error", status == 0, output)


def shim():
    g = installed(f"cp /new/*{OLD} /boot && grub-install && update-grub", secure_boot=True)
    record(g, "shim-before", LOG)
    bind(g)
    grub_settings(g, "GRUB_CMDLINE_LINUX_DEFAULT='x=\"a b\"'", "GRUB_TIMEOUT=1", "GRUB_DEFAULT=saved")
    update_with_hook(g)
    g = reboot(g, "GRUB with shim and Secure Boot: a new kernel, initramfs, command line and timeout")
    record(g, "shim-after", LOG, "/boot/grub/grub.cfg")
    status, output = g.run("pleiad luks unlock --test")
    ok("the vaults give that boot its key", status == 0, output)
    g.must(f"grub-reboot '1>Debian GNU/Linux, with Linux {OLD}'")
    ok("a boot that rewrites grubenv gets a warning", "holds for one boot" in g.must("pleiad luks predict"))
    promote(g.must("pleiad luks predict --stage"))
    g = reboot(g, "an entry of a submenu, chosen with grub-reboot")
    ok("which is the old kernel", g.must("uname -r") == OLD)
    g.must("sed -i s/timeout=1/timeout=-1/ /boot/grub/grub.cfg")
    predicted = predict(g)
    promote(g.must("pleiad luks predict --stage"))
    g.off()

    g = Guest()
    g.console.expect("command-line")
    g.console.type("c")
    g.console.expect("grub> ")
    g.console.type("insmod gzio\r")
    g.console.expect("grub> ")
    g.console.type("\x1b")
    g.console.expect("command-line")
    g.console.type("\r")
    ok("a command that is typed at GRUB's prompt changes PCR 8 alone", unmatched(g.up(), predicted) == ["pcr8"])
    status, output = g.run("pleiad luks unlock --test")
    ok("the vaults refuse that boot", status and "refuse" in output, output)
    refused(g, "and that boot is no basis for a prediction", "insmod gzio")
    g.off()


def without_secure_boot(name, options, settings="true"):
    """The steps of pleiad-unlock(8), and then a kernel update with early microcode."""
    g = installed(r"sed -i 's/^\t\(linux\|initrd\)\t/\t\1efi\t/' /etc/grub.d/10_linux && "
                  f"{settings} && cp /new/*{OLD} /boot && grub-install {options} && update-grub")
    record(g, name + "-before", *[LOG] * (name == "modular"))
    g.must(f"cp /new/*{NEW} /new/microcode.cpio /boot && update-grub")
    g = reboot(g, f"{name} GRUB without Secure Boot: a new kernel and two initramfs files")
    record(g, name + "-after", *[LOG, "/boot/grub/grub.cfg"] * (name == "modular"))
    return g


def signed():
    """A desktop's settings: a screen, a background, a language, and a default that follows the last choice."""
    Guest.display = "std"
    settings = "GRUB_BACKGROUND=/usr/share/black.tga GRUB_DEFAULT=saved GRUB_SAVEDEFAULT=true LANG=de_DE.UTF-8"
    with open(ROOT + "/usr/share/black.tga", "wb") as f:
        f.write(struct.pack("<2xB9xHHBx", 2, 2, 2, 24) + bytes(12))
    g = without_secure_boot("signed", "", f"echo 'export {settings}' >> /etc/default/grub.d/test.cfg")
    Guest.display = "none"
    found = g.must(f"grep -aoE 'black.tga|set lang=de|save_env saved_entry' {LOG} | sort -u | wc -l")
    ok("that boot had a background, a language and a saved entry", found == "3", found)
    g.must(r"sed -i 's/\t\(linux\|initrd\)efi\t/\t\1\t/' /boot/grub/grub.cfg")
    g.off()
    g = Guest().up()
    refused(g, "GRUB's command linux leaves no log without Secure Boot", "linuxefi")
    g.off()


def modular():
    g = without_secure_boot("modular", "--no-uefi-secure-boot --modules=tpm")
    g.must("grub-install --no-uefi-secure-boot")
    refused(g, "a replaced boot loader is refused", "was replaced")
    g.off()
    g = Guest().up()
    refused(g, "and so is a GRUB that measures nothing", "module tpm")
    g.off()


def unified():
    g = installed("bootctl install && cp /new/1.efi /boot/efi/EFI/Linux")
    record(g, "unified", LOG)
    g.must("cp /new/2.efi /boot/efi/EFI/Linux")
    g = reboot(g, "systemd-boot: a new unified kernel image with a signature and a key")
    predicted = predict(g)
    for phase in "sysinit", "ready":
        g.must("/lib/systemd/systemd-pcrphase " + phase)
        ok(f"the profile holds in the phase {phase}", not unmatched(g, predicted) and predict(g) == predicted)
    g.must("cp /new/1.efi /boot/efi/linux.efi && efibootmgr -qc -d $(findmnt -no SOURCE /boot/efi | sed s/p1$//) "
           "-l /linux.efi")
    refused(g, "a changed boot order is refused", "boot options changed")
    g.off()
    g = Guest().up()
    g.must("cp /new/2.efi /boot/efi/linux.efi")
    reboot(g, "the firmware: a replaced unified kernel image").off()


def entries():
    add = "kernel-install add {0} /new/vmlinuz-{0} /new/initrd.img-{0}"
    g = installed("systemd-machine-id-setup; bootctl install --make-entry-directory=yes && " + add.format(OLD))
    g.must(add.format(NEW))
    reboot(g, "systemd-boot: the default entry after kernel-install").off()


def hooks():
    """Which calls of the hooks try to stage. The root has no TPM, so each attempt fails."""
    install(os.path.join(HERE, "../../../packaging/stage/post-update-hook"), "/new/post-update")
    put("/etc/pleiad/lukstab", "disk /srv/disk.img disk\n")
    kernel = "/etc/kernel/postinst.d/zzz-pleiad"
    for hook, action, tries in [(kernel, "remove", True), (kernel, "purge", False), (kernel, "upgrade 6.1", False),
                                ("/new/post-update", "", True), ("/new/post-update", "configure", False)]:
        output = in_root(f"DEB_MAINT_PARAMS='{action}' PLEIAD_TPM=swtpm:path=/none {hook} 6.1 2>&1")
        ok(f"{hook} {'tries to stage' if tries else 'does nothing'} on '{action}', and succeeds",
           ("NOT staged" in output) == tries, output)
    os.remove(ROOT + "/etc/pleiad/lukstab")


def test():
    set_up()
    for scenario in hooks, shim, signed, modular, unified, entries:
        if scenario.__name__ in sys.argv or len(sys.argv) == 1:
            scenario()


play(test, stop_all)
