#!/usr/bin/env python3
"""pleiad luks predict for GRUB and unified kernel images, and the hook, from the boots that loaders.py recorded.

The large files of those boots are replaced by small ones, in the folder that --root names and in the logs."""
import hashlib
import json
import lzma
import os
import re
import shutil
import socket
import struct

from harness.production import PLEIAD, Machine, desk, read, refused, stop, stop_all, write
from harness.e2e_scene import ok, path, play, until

HERE = os.path.dirname(os.path.abspath(__file__))
TCTI = "swtpm:path=" + path("socket")
machine = Machine(PLEIAD_TPM=TCTI, TPM2TOOLS_TCTI=TCTI, PLEIAD_TPM_CERTIFICATE="tpm.pem")
APPLICATION, IPL = 0x80000003, 13
GRUBENV = b"# GRUB Environment Block\n####"
CONFIG = "root/boot/grub/grub.cfg"
tpm = None


def sha256(data):
    return hashlib.sha256(data).digest()


def recorded(name):
    with lzma.open(os.path.join(HERE, "recorded", name + ".xz")) as f:
        return f.read()


def save(name, data):
    os.makedirs(os.path.dirname(path(name)), exist_ok=True)
    with open(path(name), "wb") as f:
        f.write(data)


def application(**sections):
    """A PE32+ image with these sections."""
    image = bytearray(1024)
    struct.pack_into("<2s58xI4s2xH12xH2xH", image, 0, b"MZ", 64, b"PE", len(sections), 240, 0x20b)
    struct.pack_into("<II40xI", image, 148, 1024, 0, 16)
    for i, (name, data) in enumerate(sections.items()):
        struct.pack_into("<8sI4xII", image, 328 + 40 * i, b"." + name.encode(), len(data), len(data), len(image))
        image += data
    return bytes(image)


def authenticode(image):
    return sha256(image[:152] + image[156:232] + image[240:])


def read_log(name):
    """The header and the events of a log that has only the SHA-256 bank."""
    log = recorded(name + ".log")
    at = start = 32 + struct.unpack_from("<I", log, 28)[0]
    events = []
    while at < len(log):
        pcr, kind, digest, size = struct.unpack_from("<II6x32sI", log, at)
        events.append([pcr, kind, digest, log[at + 50:at + 50 + size]])
        at += 50 + size
    return log[:start], events


def with_small_files(name):
    """Reads a log of GRUB, and writes a small file for each that GRUB loaded from /boot but its configuration."""
    header, events = read_log(name)
    kernel = None
    for event in events:
        file = re.fullmatch(rb"(\(hd0,gpt2\))?(/.*)\0", event[3]) if event[:2] == [9, IPL] else None
        if file and not file[2].endswith(b"grub.cfg"):
            data = GRUBENV if file[2].endswith(b"grubenv") else application(text=file[2])
            kernel = data if b"vmlinuz" in file[2] else kernel
            save("root/boot" + file[2].decode(), data)
            event[2] = sha256(data)
        elif kernel and event[:2] == [4, APPLICATION]:
            event[2] = authenticode(kernel)
    return header, events


def boot(header, events):
    """Starts the TPM again, with the registers of this log."""
    global tpm
    if tpm:
        stop(tpm)
    tpm = desk.spawn(path("log"), "swtpm", "socket", "--tpm2", "--tpmstate", "dir=" + path(),
                     "--flags", "not-need-init,startup-clear", "--server", "type=unixio,path=" + path("socket"),
                     "--ctrl", "type=unixio,path=" + path("socket.ctrl"))
    with socket.socket(socket.AF_UNIX) as s:
        until(lambda: s.connect_ex(path("socket.ctrl")) == 0)
    if not os.path.exists(path("tpm.pem")):
        write("tpm.pem", desk.must("tpm", "certify", stdin=until(lambda: machine.pleiad("tpm", "key").stdout)))
        write("home/anchor.json", "{}")
    machine.run("tpm2_pcrextend", *[f"{event[0]}:sha256={event[2].hex()}" for event in events]).check_returncode()
    save("events", header + b"".join(struct.pack("<IIIH32sI", pcr, kind, 1, 11, digest, len(data)) + data
                                     for pcr, kind, digest, data in events))


def predict(*options, **env):
    return machine.but(**env).pleiad("luks", "predict", "--root", "root", "--event-log", "events", *options)


def predicts(name, events, *options):
    values = {}
    for pcr, _, digest, _ in events:
        values[f"pcr{pcr}"] = sha256(values.get(f"pcr{pcr}", bytes(32)) + digest)
    done = predict(*options)
    predicted = json.loads(done.stdout or "{}").get("measurements", {})
    wrong = [pcr for pcr in predicted if pcr != "pcr13" and values.get(pcr, bytes(32)).hex() != predicted[pcr][0]]
    ok(name, predicted and not wrong, wrong, done.stderr)


def grub(name):
    shutil.rmtree(path("root"), ignore_errors=True)
    boot(*with_small_files(name + "-before"))
    save(CONFIG, recorded(name + "-after.cfg"))
    predicts(f"the registers of the next boot of GRUB ({name})", with_small_files(name + "-after")[1])


def grub_refusals():
    config = recorded("shim-after.cfg")
    for name, old, new, pattern in [
        ("another module", b"insmod gzio", b"insmod xzio", r"other.cfg:\d+: .*insmod xzio.*insmod gzio.*passphrase"),
        ("a changed branch of loadfont", b"set gfxmode", b"true; set gfxmode", "this boot ran `set gfxmode"),
        ("a variable of GRUB's own", b" ro ", b" $cmdpath ", r"\$cmdpath"),
        ("a loop", b"set timeout=1", b"for a in b; do true; done", "`for`"),
        ("a theme", b"set timeout=1", b"set theme=/t", "GRUB_THEME"),
        ("endless recursion", b"set timeout=1", b"function f { f; }; f", "nest deeper"),
        ("an entry without an initramfs", b"\tinitrd\t", b"\techo\t", "no kernel and initramfs"),
        ("a missing kernel", b"/vmlinuz-", b"/gone-", "gone-.*FILE_MISSING"),
        ("a truncated file", config[config.index(b"\tlinux\t"):], b"", "no closing brace"),
        ("a byte order mark", config, b"\xef\xbb\xbf" + config, "byte order mark"),
    ]:
        save("other.cfg", config.replace(old, new))
        refused(name + " is refused", predict("--grub-config", "other.cfg"), pattern)
    save("other.cfg", config.replace(b"\n", b"\r\n"))
    crlf, lf = (json.loads(predict("--grub-config", file).stdout)["measurements"] for file in ("other.cfg", CONFIG))
    ok("carriage returns change the file's digest, but no command", [n for n in lf if lf[n] != crlf[n]] == ["pcr9"])
    refused("a profile without GRUB's commands is refused", predict(PLEIAD_TPM_PCRS="4,9"), "needs PCR 8")
    for file, data, pattern in [
        ("boot/grub/custom.cfg", b"", "40_custom"),
        ("boot/efi/EFI/debian/grub.cfg", b"other", "another version of this file"),
        ("boot/efi/EFI/debian/grubx64.efi", application(text=b"new"), "grubx64.efi.*was replaced"),
    ]:
        save("root/" + file, data)
        refused(f"a new {file} is refused", predict(), pattern)
    os.remove(path("root", file))
    for name, value in ("BootCurrent", 3), ("BootNext", 9):
        save(f"root/sys/firmware/efi/efivars/{name}-8be4df61-93ca-11d2-aa0d-00e098032b8c", struct.pack("<IH", 7, value))
    refused("another option of the firmware is refused", predict(), "boot options changed")


def unified():
    shutil.rmtree(path("root"))
    header, events = read_log("unified")
    boot(header, events)
    kernel, name = application(text=b"code"), "root/efi/EFI/Linux/new.efi"
    sections = {"linux": kernel, "osrel": b"ID=debian\n", "cmdline": b"ro\tquiet\n", "initrd": b"archive"}
    stub = {"sdmagic": b"#### LoaderInfo: systemd-stub 252.39 ####"}
    save(name, application(**stub, **sections))
    line = sha256("ro quiet\0".encode("utf-16-le"))
    digests = {4: [None, None, None, authenticode(application(**stub, **sections)), authenticode(kernel)],
               9: [line, sha256(b"archive")], 12: [line, line],
               11: [sha256(part) for key, data in sections.items() for part in (f".{key}\0".encode(), data)]}
    after = [[pcr, kind, digests.get(pcr, [None]).pop(0) or digest, data] for pcr, kind, digest, data in events]
    predicts("the registers of a new unified kernel image", after, "--uki", name)
    machine.run("tpm2_pcrextend", "11:sha256=" + sha256(b"sysinit").hex()).check_returncode()
    predicts("also once systemd has measured a phase", after, "--uki", name)
    for title, image, pattern in [
        ("another version of the stub", application(sdmagic=b"systemd-stub 257", **sections), "252.*--this-boot"),
        ("a plain kernel", kernel, "not a unified kernel image"),
    ]:
        save("other.efi", image)
        refused(title + " is refused", predict("--uki", "other.efi"), pattern)
    machine.run("tpm2_pcrextend", "13:sha256=" + os.urandom(32).hex()).check_returncode()
    predicts("after a passphrase and a later phase, --this-boot gives this boot's registers", events, "--this-boot")
    repeated, next_boot = (json.loads(predict(*options).stdout) for options in (["--this-boot"], ["--uki", name]))
    ok("with the anchor in PCR 13, for this machine only",
       repeated["measurements"]["pcr13"] == next_boot["measurements"]["pcr13"] and repeated["platforms"] != "any")
    save("root/efi/loader/credentials/a.cred", b"secret")
    refused("a credential is refused", predict("--uki", name), "a.cred")
    machine.run("tpm2_pcrextend", "11:sha256=" + sha256(b"other").hex()).check_returncode()
    refused("a measurement that is no phase is refused", predict("--uki", name), "PCR 11.*EVENTLOG_MISMATCH")
    os.remove(path("root/efi/loader/credentials/a.cred"))
    phases = [f"11:sha256={sha256(phase).hex()}" for phase in (b"sysinit", b"ready")]
    boot(header, events)
    machine.run("tpm2_pcrextend", *phases).check_returncode()
    build = json.loads(machine.must("luks", "predict", "--vault", "--root", "root", "--event-log", "events", "--uki",
                                    name))
    boot(header, after)
    machine.run("tpm2_pcrextend", *phases).check_returncode()
    shown = json.loads(machine.must("tee", "show", "--json"))["measurements"]["pcr_digest"]
    ok("a vault that starts after the last phase has the predicted build",
       build["measurements"]["pcr_digest"] == [shown], build, shown)


def hook():
    def run(*options):
        return machine.but(PATH=os.path.dirname(PLEIAD) + ":" + os.environ["PATH"], PLEIAD_TPM="swtpm:path=none",
                           DPKG_ROOT=path("root"), RUNTIME_DIRECTORY=path()).run(
            os.path.join(HERE, "../../../packaging/stage/stage-next-boot"), *options)

    for name, table in ("no table", None), ("an empty table", "# nothing\n"):
        if table:
            write("home/lukstab", table)
        done = run()
        ok("the hook is silent with " + name, (done.returncode, done.stdout, done.stderr) == (0, "", ""), done)
    write("home/lukstab", f"disk {path('disk.img')} key\n")
    done = run()
    ok("it reports a failure, but succeeds", done.returncode == 0 and "NOT staged" in done.stderr, done)
    save("root/boot/initrd.img-6.1", b"as booted")
    os.utime(path("root/boot/initrd.img-6.1"), (0, 0))
    ok("after apt it is silent while the initramfs is that of the boot", run("--if-changed").stderr == "")
    save("root/boot/initrd.img-6.1", b"rebuilt")
    ok("it stages a rebuilt one", "NOT staged" in run("--if-changed").stderr)
    write("pleiad-staged", "")
    ok("unless another hook has done so", run("--if-changed").stderr == "")


def generator():
    os.makedirs(path("units/remote-fs.target.wants"))
    os.symlink("/lib/systemd/system/pleiad-unlock@.service",
               path("units/remote-fs.target.wants/pleiad-unlock@web-data.service"))
    desk.but(PLEIAD_UNIT_DIRECTORY=path("units")).run(
        os.path.join(HERE, "../../../packaging/boot/pleiad-unlock-generator"), path("generated")).check_returncode()
    device = read("generated/dev-mapper-web\\x2ddata.device.d/40-pleiad.conf")
    ok("a data disk's device waits as long as its unlock",
       "Requires=pleiad-unlock@web-data.service" in device and "JobRunningTimeoutSec=infinity" in device, device)


def test():
    grub("modular")
    grub("shim")
    grub_refusals()
    unified()
    hook()
    generator()


play(test, stop_all)
