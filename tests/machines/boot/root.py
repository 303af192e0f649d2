#!/usr/bin/env python3
"""pleiad luks check-root, on sysfs trees and mount tables that the test makes. boot.py runs it on real ones."""
import os
import subprocess

from harness.e2e_scene import ok, path, play, until

ENV = {"PLEIAD_HOME": path("home"), "PLEIAD_TPM": "swtpm:path=" + path("tpm")}
RECORD = "run/initramfs/pleiad-opened"
LUKS = "CRYPT-LUKS2-11111111111141118111111111111111-"
folders, numbers, running = {}, {}, []


def write(name, text):
    os.makedirs(os.path.dirname(path(name)), exist_ok=True)
    with open(path(name), "w") as f:
        f.write(text)


def link(name, target):
    os.makedirs(os.path.dirname(path(name)), exist_ok=True)
    os.symlink(os.path.relpath(path(target), os.path.dirname(path(name))), path(name))


def device(name, *slaves, dm=None, partition_of=None):
    """`dm` is a mapping's name and UUID."""
    folder = folders[name] = f"{folders.get(partition_of, 'sys/devices/block')}/{name}"
    numbers[name] = f"250:{len(numbers)}"
    write("dev/" + name, "")
    write(folder + "/dev", numbers[name] + "\n")
    link("sys/dev/block/" + numbers[name], folder)
    link("sys/class/block/" + name, folder)
    if partition_of:
        write(folder + "/partition", "1\n")
    else:
        os.mkdir(path(folder, "slaves"))
    for slave in slaves:
        link(f"{folder}/slaves/{slave}", folders[slave])
    for attribute, value in zip(("name", "uuid"), dm or ()):
        write(f"{folder}/dm/{attribute}", value + "\n")


def mount(*mounts):
    """Each is a device or None, a mount point and a type."""
    lines = [f"{i} 1 {numbers.get(name, '0:31')} / {point} rw shared:1 - {kind} /dev/mapper/one rw\n"
             for i, (name, point, kind) in enumerate([(None, "/", "rootfs"), *mounts])]
    write("proc/self/mountinfo", "".join(lines))


def check(*args, **env):
    return subprocess.run([os.environ["PLEIAD"], "luks", "check-root", "--system", path(), *args], env={**ENV, **env},
                          capture_output=True, text=True)


def expect(name, why, *args, **env):
    """The check passes silently if `why` is None, and otherwise fails with these words."""
    done = check(*args or ["/root"], **env)
    ok(name, (done.returncode, done.stderr) == (0, "") if why is None else done.returncode == 1 and why in done.stderr,
       done)


def set_up():
    os.mkdir(path("home"), 0o700)
    write("proc/cmdline", "root=UUID=12 not.pleiad.root=unchecked roothash=00\n")
    write(RECORD, "one\ntwo\nvg-one\n")
    for disk in "vda", "vdb", "vdc":
        device(disk)
    device("vda1", partition_of="vda")
    device("dm-0", "vda1", dm=("one", LUKS + "one"))
    device("dm-1", "vdb", dm=("two", LUKS + "two"))


def stacks():
    expect("without a list of mounts it fails", "cannot be read")
    device("dm-2", "dm-0", "dm-1", dm=("vg-root", "LVM-a"))
    device("md0", "dm-0", "dm-1")
    device("md0p1", partition_of="md0")
    device("dm-3", "dm-0", dm=("one1", "part1-" + LUKS + "one"))
    device("dm-4", "dm-0", "vdc", dm=("vg-wide", "LVM-b"))
    device("md1", "dm-1", "dm-4")
    device("md1p1", partition_of="md1")
    device("dm-5", "vdc", dm=("other", LUKS + "other"))
    device("dm-6", "vdc", dm=("vg-one", "LVM-c"))
    device("dm-7", dm=("vg-empty", "LVM-d"))
    device("dm-8", "vdc", dm=("sealed", "CRYPT-VERITY-1-sealed"))
    device("md2")
    link(folders["md2"] + "/slaves/md2", folders["md2"])
    device("md3", "dm-0")
    link(folders["md3"] + "/slaves/gone", "sys/devices/block/gone")
    for name, what, why in [
        ("dm-0", "an unlocked disk passes", None),
        ("dm-2", "so does a logical volume on two of them", None),
        ("md0p1", "a partition of their RAID", None),
        ("dm-3", "and a partition of a mapping", None),
        ("vdc", "a plain disk fails", "reads from vdc "),
        ("vda1", "so does the partition below a mapping", "reads from vda "),
        ("dm-4", "a logical volume that is partly on a plain disk", "reads from vdc "),
        ("md1p1", "a RAID with such a member", "reads from vdc "),
        ("dm-5", "a LUKS mapping that something else opened", "reads from vdc "),
        ("dm-6", "a logical volume with the name of a disk", "reads from vdc "),
        ("dm-7", "a mapping without devices", "reads from dm-7 "),
        ("dm-8", "a verity mapping whose table cannot be read", "reads from vdc "),
        ("md2", "a cycle", "stacked more than"),
        ("md3", "a member that has gone", "gone"),
        (None, "and a device that sysfs lacks", "0:31"),
    ]:
        mount((name, "/root", "ext4"))
        expect(what, why)


def mounts():
    root = "dm-2", "/root", "ext4"
    mount(root, ("dm-1", "/root/usr", "xfs"), ("vdc", "/root/boot", "vfat"), ("vdc", "/rootless/usr", "ext4"))
    expect("a separate /usr passes, and other mounts do not matter", None)
    expect("a folder without a mount fails", "no file system is mounted", "/sysroot")
    mount(root, ("vdc", "/root/usr", "ext4"))
    expect("/usr on a plain disk fails", "for /usr is not trusted")
    mount(root, ("vdc", "/root", "ext4"))
    expect("so does a mount over the root", "for / is not trusted")
    mount(("dm-0", "/root", "bcachefs"))
    expect("and a type whose devices are unknown", "type bcachefs")
    write("proc/self/mountinfo", "1 1 - ext4\n")
    expect("and a malformed list", "malformed")
    mount((None, "/root", "btrfs"))
    expect("btrfs without known devices fails", "no device of a btrfs")
    for name in "dm-0", "dm-1":
        link("sys/fs/btrfs/12-34/devices/" + name, folders[name])
    expect("btrfs on two unlocked disks passes", None)
    link("sys/fs/btrfs/12-34/devices/vdc", folders["vdc"])
    expect("but not with a third, plain one", "reads from vdc ")


def resuming():
    link("dev/disk/by-uuid/12", "dev/dm-2")
    done = check("--resume", path("dev/disk/by-uuid/12"))
    ok("a resume device is resolved to its node",
       (done.returncode, done.stdout) == (0, os.path.realpath(path("dev/dm-2")) + "\n"), done)
    expect("a plain one is refused", "not resuming", "--resume", path("dev/vdc"))
    write("dev/mapper/dm-0", "")
    expect("and so is a node that is only named like an unlocked disk", "not a device in /dev", "--resume",
           path("dev/mapper/dm-0"))


def measure_again():
    done = subprocess.run([os.environ["PLEIAD"], "tpm", "measure", path("proc/cmdline")], env=ENV, capture_output=True)
    return done.stderr.decode()


def withdrawing():
    booting = "--initramfs", "/root"
    mount(("dm-0", "/root", "ext4"))
    os.remove(path(RECORD))
    expect("without a record, no disk counts as unlocked", "reads from vda ")
    expect("the system must not start if the TPM does not answer", "must not start", *booting)
    expect("or if another TEE attests it", "without a TPM", *booting, PLEIAD_TPM="")
    os.mkdir(path("state"))
    running.append(subprocess.Popen(
        ["swtpm", "socket", "--tpm2", "--tpmstate", "dir=" + path("state"), "--flags", "not-need-init,startup-clear",
         "--server", "type=unixio,path=" + path("tpm"), "--ctrl", "type=unixio,path=" + path("tpm.ctrl")],
        stderr=subprocess.DEVNULL))
    until(lambda: os.path.exists(path("tpm")) and os.path.exists(path("tpm.ctrl")))
    done = check(*booting)
    started = done.returncode == 0 and "starts without keys" in done.stderr
    ok("it may start once the measurements are spoilt", started and "holds something else" in measure_again(), done)
    expect("after which nothing is left to check", None)
    write(RECORD, "two\n")
    expect("but not while a disk stays open", "two: cannot lock it", *booting)
    write("proc/cmdline", "ro pleiad.root=unchecked\n")
    expect("the kernel command line can turn the check off", None, *booting)


def test():
    for part in set_up, stacks, mounts, resuming, withdrawing:
        part()


def end():
    for process in running:
        process.terminate()
        process.wait()


play(test, end)
