#!/usr/bin/env python3
"""pleiad luks predict on swtpm, from events.bin: the event log of boot.py's guest (OVMF, systemd-boot 252, Linux 6.1).

boot.py shows that real boots have the predicted values. This test covers the input and the refusals."""
import hashlib
import json
import os
import shutil
import socket
import struct

from harness.production import Machine, desk, refused, stop_all, write
from harness.e2e_scene import ok, path, play, until

HERE = os.path.dirname(os.path.abspath(__file__))
HOLD = os.path.join(HERE, "../../../packaging/pleiad-hold")
TCTI = "swtpm:path=" + path("socket")
machine = Machine(PLEIAD_TPM=TCTI, TPM2TOOLS_TCTI=TCTI, PLEIAD_TPM_CERTIFICATE="tpm.pem")
with open(os.path.join(HERE, "events.bin"), "rb") as stored:
    LOG = stored.read()


def save(name, data):
    with open(path(name), "wb") as f:
        f.write(data)


def events():
    """Each event's PCR and digest, in a log that has only the SHA-256 bank."""
    at = 32 + struct.unpack_from("<I", LOG, 28)[0]
    while at < len(LOG):
        pcr, digest, size = struct.unpack_from("<I10x32sI", LOG, at)
        yield pcr, digest
        at += 50 + size


def kernel(checksum=0, code=b"code", signature=b""):
    """A PE32+ image with one section."""
    image = bytearray(512) + code.ljust(512, b"\0") + signature
    struct.pack_into("<2s58xI4s2xH12xH2xH", image, 0, b"MZ", 64, b"PE", 1, 240, 0x20b)
    struct.pack_into("<II40xI32xII", image, 148, 512, checksum, 16, 1024 if signature else 0, len(signature))
    struct.pack_into("<II", image, 344, 512, 512)
    return bytes(image)


def predict(*options):
    return machine.pleiad("luks", "predict", "--root", path(), "--event-log", "events", *options)


def pcrs(*options):
    done = predict(*options)
    if done.returncode:
        raise RuntimeError(done.stderr)
    return json.loads(done.stdout)["measurements"]


def differing(a, b):
    return [name for name in a if a[name] != b[name]]


def set_up():
    desk.spawn(path("log"), "swtpm", "socket", "--tpm2", "--tpmstate", "dir=" + path(),
               "--flags", "not-need-init,startup-clear", "--server", "type=unixio,path=" + path("socket"),
               "--ctrl", "type=unixio,path=" + path("socket.ctrl"))
    with socket.socket(socket.AF_UNIX) as s:
        until(lambda: s.connect_ex(path("socket.ctrl")) == 0)
    write("tpm.pem", desk.must("tpm", "certify", stdin=until(lambda: machine.pleiad("tpm", "key").stdout)))
    machine.run("tpm2_pcrextend", *[f"{pcr}:sha256={digest.hex()}" for pcr, digest in events()]).check_returncode()
    write("home/anchor.json", "{}")
    save("events", LOG)
    os.makedirs(path("esp/loader/entries"))
    for name, data in ("linux", kernel()), ("ucode", b"microcode"), ("initrd", b"initramfs"):
        save("esp/" + name, data)


def values():
    line = ("initrd=\\initrd root=/dev/mapper/root rw console=ttyS0 loglevel=4 systemd.show_status=1 mitigations=off "
            "net.ifnames=0 cryptomgr.notests systemd.unit=shell.service")
    same = json.loads(predict("--cmdline", line).stdout)
    machine.must("tpm", "measure", "home/anchor.json")
    now = json.loads(machine.must("tee", "profile"))
    ok("the same boot has this boot's profile", {**same, "platforms": "any"} == now, same, now)
    key = machine.run("sh", "-c", '"$0" tpm key | openssl pkey -pubin -outform DER | sha256sum', os.environ["PLEIAD"])
    ok("but names this machine", same["platforms"] == [key.stdout[:64]], same)
    ok("unless any machine is wanted", json.loads(predict("--cmdline", line, "--any-machine").stdout) == now)
    now, other = now["measurements"], pcrs("--kernel", "esp/linux")
    ok("a kernel changes PCR 4", differing(now, other) == ["pcr4"])
    ok("an initramfs changes PCR 9", differing(now, pcrs("--initrd", "esp/initrd")) == ["pcr9"])
    ok("a command line changes PCRs 9 and 12", differing(now, pcrs("--cmdline", "quiet")) == ["pcr9", "pcr12"])
    save("signed", kernel(checksum=7, signature=b"8 bytes."))
    save("patched", kernel(code=b"other"))
    ok("a kernel's signature is not measured, but its code is",
       pcrs("--kernel", "signed") == other != pcrs("--kernel", "patched"))
    write("esp/loader/entries/a.conf", "\ufefftitle A\r\n# options no\r\nlinux  /linux \r\ninitrd /ucode\r\n"
                                       "initrd\tinitrd\r\noptions quiet\r\noptions \"ro  x\"")
    save("both", b"microcodeinitramfs")
    ok("an entry gives the same as its parts", pcrs("--entry", "esp/loader/entries/a.conf") ==
       pcrs("--kernel", "esp/linux", "--initrd", "both", "--cmdline", "initrd=\\ucode initrd=\\initrd quiet ro  x"))


def build(*options):
    return json.loads(machine.must("luks", "predict", "--vault", "--root", path(), "--event-log", "events", *options))


def pcr_digest():
    """What a vault would show now."""
    return json.loads(machine.must("tee", "show", "--json"))["measurements"]["pcr_digest"]


def vault_build():
    ok("a vault's build is this boot's pcr_digest",
       build("--this-boot")["measurements"] == {"pcr_digest": [pcr_digest()]})
    refused("two kinds of input are refused for it too",
            machine.pleiad("luks", "predict", "--vault", "--this-boot", "--cmdline", "ro"), "only one of")


def package_hook():
    """pleiad-hold on a team's host whose default entry is a.conf."""
    root = path("host")
    for folder in "boot", "sys/kernel/security/tpm0", "var/lib/pleiad-vaultd", "var/lib/dpkg/updates", "etc/pleiad":
        os.makedirs(os.path.join(root, folder))
    save("host/sys/kernel/security/tpm0/binary_bios_measurements", LOG)
    for name in "var/lib/dpkg/status", "var/lib/pleiad-vaultd/root.parts", "var/lib/pleiad-vaultd/log.01":
        write("host/" + name, "")
    write("host/etc/pleiad/vaultd.env", f'# The TPM\r\nPLEIAD_TPM = "{TCTI}"\r\nPLEIAD_TPM_CERTIFICATE=tpm.pem\r\n')
    programs = [path("bin"), os.path.dirname(os.environ["PLEIAD"]), os.environ["PATH"]]
    host = Machine(DPKG_ROOT=root, PATH=":".join(programs))
    host.run(HOLD, "set", "tpm").check_returncode()
    write("host/boot/vmlinuz-6.2", "new")
    done, expected = host.run(HOLD, "check"), build("--entry", "esp/loader/entries/a.conf")
    ok("the package hook says that the vault will wait, and what to accept",
       done.returncode == 1 and "will wait, locked" in done.stderr
       and "update --measurement " + expected["measurements"]["pcr_digest"][0] in done.stderr, done)
    ok("and prints the next boot's profile", json.loads(done.stdout) == expected != build("--this-boot"), done)
    write("host/etc/pleiad/vaultd.env", f"PLEIAD_TPM={TCTI}\nPLEIAD_TPM_CERTIFICATE=tpm.pem\nPLEIAD_TPM_PCRS=0,7\n")
    done = host.run(HOLD, "check")
    ok("it is silent about files that the vault's PCRs do not cover", done.returncode == 0 and not done.stdout, done)
    os.utime(path("host/var/lib/pleiad-vaultd/log.01"), (0, 0))
    ok("unless the vault is locked already", "will wait, locked" in host.run(HOLD, "check").stderr)


def newer_systemd_boot():
    """After version 256, bootctl describes the partition, and the loader pads each initramfs."""
    os.makedirs(path("sys/firmware/efi/efivars"))
    os.mkdir(path("bin"))
    write("bin/bootctl", "#!/bin/sh\necho '        title: A (default)'\n"
                         f"echo '       source: {path('esp')}//loader/entries/a.conf (on the EFI System Partition)'\n")
    os.chmod(path("bin/bootctl"), 0o755)
    entry = ["--entry", "esp/loader/entries/a.conf"]
    done = machine.but(PATH=path("bin")).pleiad(*predict(*entry).args[1:-2])
    ok("the default entry is found", done.returncode == 0 and done.stdout == predict(*entry).stdout, done)
    save("sys/firmware/efi/efivars/LoaderInfo-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f",
         bytes(4) + "systemd-boot 257.9-1~deb13u1-and-more\0".encode("utf-16-le"))
    refused("an initramfs that it may pad is refused", predict(*entry), "ucode.*truncate -s %4")
    desk.run("truncate", "-s", "%4", "esp/ucode", "esp/initrd")
    ok("a padded one is predicted", predict(*entry).returncode == 0)


def devices():
    for word in "pleiad.root=unchecked", "resume=/dev/vda3":
        done = predict("--cmdline", "ro " + word)
        ok(f"{word} gets a warning", done.returncode == 0 and f"warning: {word} " in done.stderr, done.stderr)
    done = predict("--cmdline", "root=UUID=12 resume=/dev/mapper/swap resume=UUID=34")
    ok("devices that the initramfs checks get none", done.returncode == 0 and "warning" not in done.stderr, done.stderr)


def refusals():
    refused("two kinds of input are refused", predict("--uki", "esp/linux", "--cmdline", "ro"), "only one of")
    save("short", kernel()[:700])
    for name in "short", "esp/initrd":
        refused(f"{name} is no kernel", predict("--kernel", name), "EFI kernel image")
    write("esp/loader/entries/b.conf", "linux /linux\ninitrd /gone\n")
    refused("an entry's missing file is named", predict("--entry", "esp/loader/entries/b.conf"), "gone.*FILE_MISSING")
    shutil.copy(path("esp/loader/entries/a.conf"), path())
    refused("an entry outside a boot partition is refused", predict("--entry", "a.conf"), "loader/entries")
    refused("a change of the way to boot is refused", predict("--uki", "esp/linux"), "separate kernel.*unified")
    reboot()  # after which the log is that of another boot
    refused("a log that does not explain the PCRs is refused", predict("--cmdline", "ro"), "PCR 9.*EVENTLOG_MISMATCH")


def reboot():
    """The TPM starts again, and measures the same boot with another initramfs."""
    predicted = build("--initrd", "esp/initrd")["measurements"]["pcr_digest"]
    before, measured = pcr_digest(), list(events())
    initrd = max(at for at, (pcr, _) in enumerate(measured) if pcr == 9)
    with open(path("esp/initrd"), "rb") as f:
        measured[initrd] = 9, hashlib.sha256(f.read()).digest()
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(path("socket.ctrl"))
        s.sendall(struct.pack(">II", 2, 0))  # CMD_INIT
        s.recv(4)
    machine.run("tpm2_startup", "--clear").check_returncode()
    machine.run("tpm2_pcrextend", *[f"{pcr}:sha256={digest.hex()}" for pcr, digest in measured]).check_returncode()
    machine.must("tpm", "measure", "home/anchor.json")
    ok("after a reboot, a vault has the predicted build", [pcr_digest()] == predicted != [before])


def test():
    set_up()
    values()
    vault_build()
    newer_systemd_boot()
    package_hook()
    devices()
    refusals()


play(test, stop_all)
