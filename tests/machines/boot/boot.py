#!/usr/bin/env python3
"""A Debian guest boots its root from LVM inside LUKS2, attested by its TPM, with four production vaults on swtpm.

long.sh starts it in new mount, network and PID namespaces, with the guest's files in $ROOT. The guest finds the vaults
by DHCP and DNS, over a tap device. Arguments choose among the LATER scenarios."""
import glob
import json
import os
import re
import shutil
import ssl
import sys
import time
import urllib.request

from harness.production import VAULTD, Machine, desk, read, stop, stop_all, write
from uefi_guest import ROOT, SHELL_UNIT, Guest, encrypt, encrypted_disk, file_system, in_root, put, sh
from lvm import MIB, volume_group
from harness.e2e_scene import ok, path, play, until

HERE = os.path.dirname(os.path.abspath(__file__))
UUIDS = {"root": "11111111-1111-4111-8111-111111111111", "data": "22222222-2222-4222-8222-222222222222"}
ROOT_UUID, USR_UUID = "33333333-3333-4333-8333-333333333333", "44444444-4444-4444-8444-444444444444"
LVM = "root=/dev/mapper/vg-root resume=/dev/mapper/vg-swap "
OPTIONS = "rw console=ttyS0 loglevel=4 systemd.show_status=1 mitigations=off " \
          "net.ifnames=0 cryptomgr.notests systemd.unit=shell.service"
MODULES = "virtio_pci virtio_blk virtio_net virtio-rng"
DRACUT = "systemd-initrd dracut-systemd base fs-lib rootfs-block udev-rules kernel-modules network-legacy " \
         "lvm resume pleiad"
# The guest has no network manager.
NETWORK = "ip link set eth0 up; ip address replace 10.9.0.2/24 dev eth0"
CONSOLE = "https://console.test:8780"
ANCHOR = "--anchor /etc/pleiad/owner.json --insecure-anchor"
UNLOCKED = "unlocked with the vaults' key"


def enrolled_tpm(name):
    os.mkdir(path(name))
    sh("swtpm_setup", "--tpm2", "--tpmstate", path(name), "--pcr-banks", "sha256")
    at = path(name, "socket")
    process = desk.spawn(path(name, "log"), "swtpm", "socket", "--tpm2", "--tpmstate", "dir=" + path(name),
                         "--flags", "not-need-init,startup-clear", "--server", f"type=unixio,path={at}",
                         "--ctrl", f"type=unixio,path={at}.ctrl")
    machine = Machine(PLEIAD_TPM="swtpm:path=" + at, PLEIAD_TPM_CERTIFICATE=name + ".pem")
    key = until(lambda: machine.pleiad("tpm", "key").stdout)
    write(name + ".pem", desk.must("tpm", "certify", "--name", name, stdin=key))
    return machine, process


class Vault:
    def __init__(self, number, operator):
        self.name, self.port, self.operator = f"vault{number}", 8440 + number, operator
        self.address = f"{self.name}.test:{self.port}"
        self.machine, _ = enrolled_tpm(self.name)
        sh("tpm2_pcrextend", "-T", self.machine.env["PLEIAD_TPM"], "11:sha256=" + "11" * 32)
        self.start()

    def start(self):
        """It is restarted after exit status 75, as its unit does."""
        self.process = self.machine.spawn(
            path(self.name + ".log"), "setsid", "sh", "-c", 'while "$@"; [ $? = 75 ]; do :; done', "sh", VAULTD,
            "--dir", path(self.name, "data"), "--listen", f"10.9.0.1:{self.port}", "--workers", "1",
            "--operator", self.operator)

    def kill(self):
        os.killpg(self.process.pid, 9)
        self.process.wait()


def network():
    vaults = " ".join(f"vault{i}.test" for i in range(1, 5))
    write("hosts", f"127.0.0.1 localhost\n10.9.0.1 console.test {vaults}\n")
    sh("sh", "-ec", """mount --bind hosts /etc/hosts; ip link set lo up; ip tuntap add tap0 mode tap
       ip address add 10.9.0.1/24 dev tap0; ip link set tap0 up""")
    desk.spawn(path("dnsmasq.log"), "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-ping",
               "--local=/test/", "--leasefile-ro", "--dhcp-range=10.9.0.10,10.9.0.99")


def constellation():
    operator = json.loads(desk.must("constellation", "init", "--json"))["operator"]
    vaults = [Vault(i, operator) for i in range(1, 5)]
    until(lambda: all('"ready"' in read(v.name + ".log") for v in vaults))
    desk.must("constellation", "add", "--yes", *[v.address for v in vaults])
    return vaults


def console():
    sh("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
       "-subj", "/CN=console.test", "-addext", "subjectAltName=DNS:console.test", "-keyout", "console.key",
       "-out", "console.pem")
    desk.spawn(path("console-server.log"), ROOT + "/usr/bin/pleiad-console", "--listen", "10.9.0.1:8780",
               "--as-owner", "--url", CONSOLE, "--tls-cert", "console.pem", "--tls-key", "console.key")
    if not until(lambda: CONSOLE in read("console-server.log")):
        raise RuntimeError(read("console-server.log"))


def entry(name, kernel, initrd, options):
    write(f"esp/loader/entries/{name}.conf", f"title {name}\nlinux /{kernel}\ninitrd /{initrd}\noptions {options}\n")


def boot_partition():
    """The first entry, two with other command lines, and one with another kernel and dracut's initramfs."""
    version = os.listdir(ROOT + "/lib/modules")[0]
    put("/etc/initramfs-tools/conf.d/small", "MODULES=list\nCOMPRESS=lz4\n")
    put("/etc/initramfs-tools/modules", MODULES.replace(" ", "\n") + "\n")
    in_root(f"""mkinitramfs -o /boot/initrd {version}
        dracut --quiet --no-hostonly --compress 'lz4 -l' --drivers '{MODULES}' --modules '{DRACUT}' \
            /boot/dracut {version}""")
    for folder in "EFI/BOOT", "loader/entries":
        os.makedirs(path("esp", folder))
    shutil.copy(ROOT + "/usr/lib/systemd/boot/efi/systemd-bootx64.efi", path("esp/EFI/BOOT/BOOTX64.EFI"))
    for old, new in ("initrd", "initrd"), ("dracut", "dracut"), ("vmlinuz-" + version, "linux"):
        shutil.move(f"{ROOT}/boot/{old}", path("esp", new))
    with open(path("esp/linux"), "rb") as old, open(path("esp/linux2"), "wb") as new:
        new.write(old.read().replace(b"Use a boot loader", b"Use a boot LOADER"))
    entry("first", "linux", "initrd", LVM + OPTIONS)
    entry("changed", "linux", "initrd", f"root=UUID={ROOT_UUID} {OPTIONS}")
    entry("broken", "linux", "initrd", LVM + OPTIONS + " pleiad.tpm=broken")
    entry("update", "linux2", "dracut",
          f"root=UUID={ROOT_UUID} resume=/dev/mapper/vg-swap rd.lvm.vg=vg ip=eth0:dhcp {OPTIONS}")


def disks():
    """The root, a data disk, a plain copy of the root with the same names, and a plain /usr."""
    volumes = {"root": int(sh("du", "-sm", ROOT).split()[0]) + 64, "swap": 4}
    file_system("root.img", volumes["root"], "-U", ROOT_UUID, "-E", f"lazy_itable_init=0,offset={MIB}", "-d", ROOT)
    os.truncate(path("root.img"), (1 + volumes["root"]) * MIB)
    sh("sh", "-ec", "truncate -s 4M swap; mkswap swap; cat swap >> root.img; cp root.img copy.img")
    for image in "root.img", "copy.img":
        volume_group(path(image), "vg", volumes, free=64)
    encrypt("root.img", UUIDS["root"])
    encrypted_disk("data.img", UUIDS["data"], 16)
    file_system("usr.img", 8, "-U", USR_UUID)


def install():
    stop(enrolled_tpm("guest")[1])
    shutil.copytree(path("home/roots"), ROOT + "/etc/pleiad/roots")
    put("/etc/pleiad/tpm.pem", read("guest.pem"))
    put("/etc/pleiad/owner.json", read("home/anchor.json"))
    put("/etc/pleiad/luks.env", "PLEIAD_LUKS_ANCHOR=owner.json\nPLEIAD_MEASURED=/etc/pleiad/owner.json\n"
                                f"PLEIAD_LUKS_DEADLINE=20000\nPLEIAD_LUKS_CONSOLE={CONSOLE}\n")
    put("/etc/pleiad/console-token", read("home/console/token"))
    put("/etc/pleiad/console-ca.pem", read("console.pem"))
    put("/etc/default/keyboard", "XKBMODEL=pc105\nXKBLAYOUT=de\n")
    put("/etc/pleiad/lukstab", f"root UUID={UUIDS['root']} root-key initramfs,discard\n"
                               f"data UUID={UUIDS['data']} data-key\n")
    put("/etc/pleiad/private.pem", "not for the initramfs")
    put("/etc/hosts", "127.0.0.1 localhost\n")
    put("/etc/resolv.conf", "nameserver 10.9.0.1\n")
    put("/etc/fstab", "/dev/mapper/data /srv ext4 _netdev 0 0\n")
    put("/etc/systemd/system/shell.service", SHELL_UNIT)
    in_root("""systemctl -q enable pleiad-unlock@data; setupcon --save-only
        systemctl -q mask systemd-journal-catalog-update ldconfig keyboard-setup console-setup lvm2-monitor""")
    boot_partition()
    listing = sh("sh", "-c", "chroot $0 lz4 -dc < esp/initrd | chroot $0 cpio -t", ROOT)
    ok("the initramfs has the anchor, and no other file of the folder",
       "etc/pleiad/owner.json" in listing and "private.pem" not in listing, listing)
    other = sh("sh", "-c", "chroot $0 lz4 -dc < esp/dracut | chroot $0 cpio -t", ROOT)
    modules = "serpent_generic.ko", "algif_skcipher.ko", "legacy.so"
    ok("both have the modules of other ciphers", all(name in listing and name in other for name in modules))
    for pattern in ["var/lib/apt", "var/cache/*", "srv/*", "usr/lib/*/perl*", "usr/lib/*/gconv", "usr/share/perl*",
                    "usr/lib/modules/*/kernel/net/*/"]:
        for found in glob.glob(f"{ROOT}/{pattern}"):
            if "core" not in found:
                shutil.rmtree(found)
    disks()


def promote(name, key):
    review = desk.must("profile", "review", "--key", key, name)
    desk.must("profile", "promote", "--key", key, *re.search(r"--yes .*", review)[0].split())


def first_boot():
    """The steps of docs/guides/unlock-at-boot.md, from a boot with the passphrase."""
    g = Guest("first")
    g.console.expect("LUKS_TOKEN")
    g.type_passphrase("root", "a typing error")
    g.console.expect("LUKS_PASSPHRASE")
    g.type_passphrase("root")
    g.up()
    ok("a disk that is not bound yet opens with its passphrase", "/dev/mapper/vg-root" in g.must("findmnt /"))
    g.must(NETWORK)
    g.must("pleiad tee profile --out install.profile")
    g.must("pleiad luks predict --entry /boot/loader/entries/first.conf --out boot.profile")
    g.fetch("install.profile")
    g.fetch("boot.profile")
    g.fetch("/sys/kernel/security/tpm0/binary_bios_measurements")
    desk.must("grant", "issue", "--policy", os.path.join(HERE, "../../../examples/boot/machine.json"),
              "--set", "profiles.install=@install.profile", "--set", "profiles.first-boot=@boot.profile",
              "--out", "grant.json")
    g.send("grant.json")
    for disk, uuid in UUIDS.items():
        g.must(f"printf 'open sesame' | pleiad luks bind {ANCHOR} "
               f"--key-file - --grant grant.json --name {disk}-key --descriptor {disk}.key /dev/disk/by-uuid/{uuid}")
        g.fetch(disk + ".key")
    check(g, "a system that was started with a passphrase gets no key, although its images are approved",
          f"! pleiad luks open {ANCHOR} /dev/vdb", "DENIED")
    g.off()


def check(g, name, script, pattern=""):
    status, output = g.run(script)
    ok(name, status == 0 and re.search(pattern, output), output)


def slow_unlock(g):
    """systemd gives a device 90 seconds by default."""
    folder = "/run/systemd/system/pleiad-unlock@data.service.d"
    g.must(f"mkdir {folder} && printf '[Service]\\nExecStartPre=sleep 100\\n' > {folder}/slow.conf &&"
           " systemctl daemon-reload")
    check(g, "a disk that takes 100 seconds to open is still mounted",
          "systemctl start pleiad-unlock@data srv.mount && cat /srv/file", "written")
    g.must(f"systemctl stop srv.mount pleiad-unlock@data && rm -r {folder} && systemctl daemon-reload")


def plugin(g):
    device = "/dev/disk/by-uuid/" + UUIDS["data"]
    check(g, "cryptsetup maps a disk through the plugin",
          f"cryptsetup open --token-only {device} data && mount /srv && cat /srv/file && umount /srv", "written")
    check(g, "it resizes it", "cryptsetup resize --token-only --size 16384 data && blockdev --getsz /dev/mapper/data",
          "^16384$")
    check(g, "and resumes it", "cryptsetup luksSuspend data && cryptsetup luksResume --token-only data && "
          "! cryptsetup status data | grep suspended && blkid /dev/mapper/data && cryptsetup close data", "ext4")
    check(g, "systemd-cryptsetup maps it through the plugin",
          f"/lib/systemd/systemd-cryptsetup attach data {device} none headless && blkid /dev/mapper/data && "
          "cryptsetup close data", "ext4")


def check_hook(g, name):
    check(g, name + " tried to resume from the encrypted swap volume",
          "[ $(cat /sys/power/resume) = $(stat -Lc %Hr:%Lr /dev/mapper/vg-swap) ]")
    check(g, "and loaded the keymap", "dumpkeys -C /dev/tty1 | grep 'keycode  21 ='", r"21 = \+?(z|U\+007a)")


def table_options(g):
    device = "/dev/disk/by-uuid/" + UUIDS["data"]
    g.must(f"""cryptsetup luksHeaderBackup {device} --header-backup-file header
        cryptsetup open --token-only --persistent --allow-discards --perf-no_read_workqueue --header header {device} x
        cryptsetup close x && echo "detached {device} data-key readonly,header=/run/header" >> /etc/pleiad/lukstab""")
    check(g, "a disk is mapped read-only with a detached header, whose flags cannot allow discards",
          "pleiad luks unlock detached && blkid /dev/mapper/detached && cryptsetup status detached",
          r"(?s)ext4.*readonly\s+flags:\s+no_read_workqueue$")
    g.must("cryptsetup close detached && sed -i /^detached/d /etc/pleiad/lukstab")


def other_stacks(g):
    """The check on what the kernel really puts into sysfs."""
    passes, fails = "pleiad luks check-root /mnt", "! pleiad luks check-root /mnt"
    g.must("""lvcreate -qq -L 32M -n a vg && lvcreate -qq -L 32M -n b vg && truncate -s 32M plain &&
        plain=$(losetup -f --show plain) && mkfs.btrfs -q --mixed /dev/vg/a /dev/vg/b && mount /dev/vg/a /mnt""")
    check(g, "btrfs on two encrypted volumes passes the check", passes)
    check(g, "but not with a plain third device", "btrfs -q device add $plain /mnt && " + fails, "reads from loop")
    g.must("umount /mnt && losetup -d $plain && rm plain && lvremove -qq -y vg/a vg/b")
    g.must("""mke2fs -q -b 4096 sealed 1M && veritysetup format --root-hash-file hash sealed tree &&
        veritysetup open sealed sealed tree $(cat hash) && mount -o ro /dev/mapper/sealed /mnt &&
        echo roothash=$(cat hash) > cmdline""")
    named = f"unshare -m sh -c 'mount --bind cmdline /proc/cmdline && {passes}'"
    check(g, "dm-verity passes only if the command line has its root hash", f"{fails} && {named}", "reads from loop")
    check(g, "and not if it ignores corruption", "umount /mnt && veritysetup close sealed && "
          "veritysetup open --ignore-corruption sealed sealed tree $(cat hash) && "
          f"mount -o ro /dev/mapper/sealed /mnt && ! {named}", "reads from loop")
    g.must("umount /mnt && veritysetup close sealed")


def degraded_boot(vaults):
    """Two of four vaults cannot serve, since they lack witnesses; the boot must wait for the slow one."""
    dead, slow = vaults[:2]
    dead.kill()
    slow.kill()
    g = Guest("first")
    g.console.expect("root: waiting for .*vault[12].test[^\\n]*NET_CONNECT")
    ok("the console says what the boot waits for", "Passphrase" not in g.console.text, g.console.text)
    time.sleep(3)
    slow.start()
    ok("the root disk opens with one vault dead and one slow to start",
       g.console.expect(f"{UNLOCKED}|Passphrase for")[0] == UNLOCKED, g.console.text)
    g.up()
    check(g, "it is mapped with its options", "findmnt / && cryptsetup status root",
          "(?s)/dev/mapper/vg-root.*discards")
    check_hook(g, "initramfs-tools")
    check(g, "the initramfs took its network down", "! ip address show eth0 | grep 10.9.0")
    g.must(NETWORK)
    check(g, "the unit opens and mounts a data disk",
          "systemctl start remote-fs.target && findmnt /srv && echo written > /srv/file", "/dev/mapper/data")
    check(g, "and closes it", "systemctl stop srv.mount pleiad-unlock@data && test ! -e /dev/mapper/data")
    slow_unlock(g)
    plugin(g)
    table_options(g)
    other_stacks(g)
    dead.start()
    until(lambda: desk.pleiad("constellation", "status").returncode == 0)
    staged = [json.loads(g.must(f"pleiad luks predict --stage --entry /boot/loader/entries/{name}.conf --json 2> err"
                                " || { cat err; false; }"))
              for name in ("changed", "update")]
    ok("the machine stages its next boots for both disks", [row["disk"] for row in staged[0]] == list(UUIDS), staged)
    g.off()
    return [rows[0]["name"] for rows in staged]


def changed_command_line(name):
    g = Guest("changed")
    ok("with another command line, staged but not promoted, the vaults refuse the machine",
       "refuse" in g.console.expect(f"{UNLOCKED}|the vaults refuse this machine")[0], g.console.text)
    g.type_passphrase("root")
    ok("and the passphrase opens the disk", g.console.expect("unlocked with a passphrase"))
    g.stop()
    promote(name, "root.key")

    g = Guest("changed")
    ok("after stage and promote it boots, with root=UUID=",
       g.console.expect(f"{UNLOCKED}|Passphrase for")[0] == UNLOCKED, g.console.text)
    g.up()
    check(g, "and keeps its measurements", f"{NETWORK}; pleiad luks open {ANCHOR} /dev/vdb")
    g.off()


def require_approval():
    sh("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", "ann.pem")
    ann = sh("sh", "-c", "openssl pkey -in ann.pem -pubout -outform DER | sha256sum")[:64]
    policy = json.loads(desk.must("policy", "render", "--key", "root.key", "--json"))[0]["policy"]
    policy["principals"]["managers"] = {"ann": {"kind": "key", "spki_sha256": ann}}
    policy["operations"][0]["when"] = {"approvals": {"of": ["managers/*"], "at_least": 1, "fresh_for": "15m"}}
    write("policy.json", json.dumps(policy))
    desk.must("policy", "set", "--key", "root.key", "--yes", "policy.json")


def kernel_update():
    g = Guest("update")
    code = g.console.expect(r"approval of request (\S+),")[1]
    g.console.expect("press r")
    g.console.type("r")
    write("request.json", g.console.expect(r"\n(\{[^\n]*\})\r")[1])
    ok("the console shows the request and its code", code in desk.pleiad("approval", "show", "request.json").stdout)
    desk.must("approval", "sign", "request.json", "--identity", "ann.pem", "--yes", "--out", "signed.json")
    g.console.type(read("signed.json"))
    ok("the predicted kernel and dracut initramfs boot once the approval is pasted",
       g.console.expect(f"{UNLOCKED}|Passphrase for")[0] == UNLOCKED, g.console.text)
    g.up()
    check(g, "that system runs on the encrypted root", "findmnt / && cat /proc/cmdline",
          "(?s)/dev/mapper/vg-root.*dracut")
    check_hook(g, "dracut")
    g.off()


def approve_in_inbox(g):
    request = g.console.expect("approve it at [^\\n]*([0-9a-f]{64})")[1]
    opener = urllib.request.build_opener(
        urllib.request.ProxyHandler({}),
        urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=path("console.pem"))))
    opener.addheaders = [("Authorization", "Bearer " + read("home/console/token").strip())]
    write("posted.json", opener.open(f"{CONSOLE}/inbox/{request}").read().decode())
    desk.must("approval", "sign", "posted.json", "--identity", "ann.pem", "--yes", "--out", request)
    opener.open(CONSOLE + "/inbox", read(request).encode())
    return g.console.expect(f"{UNLOCKED}|Passphrase for")[0] == UNLOCKED


def substituted_root():
    """The copy's volume group is active by the time that the approval arrives, so it wins the names."""
    for name in "first", "update":
        g = Guest(name, ("root", "data", "copy"))
        ok(f"{name}: an approval through the console's inbox opens the disk", approve_in_inbox(g), g.console.text)
        started = g.console.expect("starts without keys|must not start")[0] == "starts without keys"
        lines = "not resuming from .*reads from vdd", "for / is not trusted: it reads from vdd"
        ok("a plain disk with the same volume group and UUID is noticed",
           all(re.search(line, g.console.text) for line in lines), g.console.text)
        if not started:  # LVM may have reached the real disk too, and then holds it open
            end = g.console.expect("Rebooting automatically|reboot: Restarting|Welcome to .{0,20}Debian")[0]
            ok("the real disk is in use, so the system is not started",
               "cannot lock it again" in g.console.text and "Debian" not in end, g.console.text)
            g.stop()
            continue
        g.up()
        check(g, "its system did not resume, and finds the real disk locked",
              "! dmsetup table | grep -w crypt && cat /sys/power/resume", "^0:0$")
        check(g, "and gets no key", f"{NETWORK}; ! pleiad luks open {ANCHOR} /dev/vdc", "DENIED")
        g.stop()


def broken_tpm():
    g = Guest("broken", tpm=False)
    g.type_passphrase("root")
    g.up()
    check(g, "without its TPM, the machine boots with pleiad.tpm=broken and the passphrase",
          "test ! -e /dev/tpm0 && findmnt /", "vg-root")
    g.must(f"echo UUID={USR_UUID} /usr ext4 defaults 0 0 >> /etc/fstab")
    g.off()


def plain_usr():
    """broken_tpm has put it into fstab. The root is mounted, so its disk cannot be locked again."""
    for name, end in ("first", "Rebooting automatically"), ("update", "reboot: Restarting"):
        g = Guest(name, ("root", "data", "usr"))
        approve_in_inbox(g)
        g.console.expect(f"{end}|Welcome to .{{0,20}}Debian")
        said = g.console.text
        ok(f"{name}: with /usr on a plain disk, the system is not started",
           re.search(f"(?s)for /usr is not trusted.*will refuse this machine.*must not start.*{end}", said), said)
        g.stop()


LATER = kernel_update, substituted_root, broken_tpm, plain_usr


def test():
    network()
    vaults = constellation()
    console()
    install()
    first_boot()
    changed, update = degraded_boot(vaults)
    if not sys.argv[1:]:
        changed_command_line(changed)
    promote(update, "root.key")
    require_approval()
    for scenario in LATER:
        if scenario.__name__ in sys.argv[1:] or not sys.argv[1:]:
            scenario()


play(test, stop_all)
