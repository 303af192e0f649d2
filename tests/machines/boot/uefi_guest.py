"""An emulated UEFI machine with a TPM, its disks, and its two serial lines: the console, and a root shell."""
import base64
import os
import re
import socket
import subprocess
import threading
import time

from harness.production import desk, stop
from harness.e2e_scene import path, until

ROOT = os.environ["ROOT"]
WAIT_S = float(os.environ.get("GUEST_BOOT_S", "600"))
PASSPHRASE = "open sesame"
SHELL_UNIT = """[Unit]
Wants=basic.target
After=basic.target
[Service]
ExecStart=/bin/sh -c 'exec < /dev/ttyS1 > /dev/ttyS1 2>&1; stty raw -echo; echo shell is ready; cat | bash'
"""


def sh(*argv, **options):
    done = subprocess.run(argv, cwd=path(), capture_output=True, text=True, **options)
    if done.returncode:
        raise RuntimeError(f"{argv}: {done.stdout}{done.stderr}")
    return done.stdout


def in_root(script):
    return sh("bash", "-c", '. "$0"; in_root "$@"', os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                                                 "../packaging/root.sh"), ROOT, "sh", "-ec", script)


def put(name, text):
    """Writes a file of the guest's root, before its disk is made."""
    os.makedirs(os.path.dirname(ROOT + name), exist_ok=True)
    with open(ROOT + name, "w") as f:
        f.write(text)


def file_system(name, mib, *options):
    sh("mke2fs", "-q", "-t", "ext4", "-O", "^has_journal", "-b", "4096", "-E", "lazy_itable_init=0", *options,
       name, f"{mib}M")


def small_system(folder, command):
    """Writes the files of a system whose init runs one command, and then prints "the system is up"."""
    sh("sh", "-ec", r"""mkdir "$1"; cd "$1"; mkdir bin sbin etc dev proc run sys
        cp "$0/bin/busybox" bin/sh; ln -s sh bin/cat; ln -s sh bin/sleep; touch etc/os-release
        for library in $(chroot "$0" ldd /bin/busybox | grep -o '/[^ ]*'); do
            install -D "$0$library" ".$library"
        done
        printf '#!/bin/sh\n%s; echo the system is up; /bin/sleep 600\n' "$2" > sbin/init
        chmod +x sbin/init""", ROOT, folder, command)


def encrypted_disk(name, uuid, mib, *contents):
    """An ext4 file system in a LUKS2 container."""
    file_system(name, mib, *contents)
    encrypt(name, uuid)


def encrypt(name, uuid):
    """Turns an image into a LUKS2 container with a passphrase, without device-mapper."""
    os.truncate(path(name), os.path.getsize(path(name)) + (8 << 20))
    sh("cryptsetup", "reencrypt", "--encrypt", "--batch-mode", "--reduce-device-size", "8M", "--uuid", uuid,
       "--resilience", "none", "--sector-size", "4096", "--key-file", "-", "--pbkdf", "pbkdf2",
       "--pbkdf-force-iterations", "1000", "--force-offline-reencrypt", name, input=PASSPHRASE)


class Line:
    """A serial line. Everything that the guest writes is kept in `text`."""

    def __init__(self, name):
        self.socket, self.text, self.at = socket.socket(socket.AF_UNIX), "", 0
        if not until(lambda: self.socket.connect_ex(path(name)) == 0):
            raise RuntimeError("QEMU did not start")
        self.reader = threading.Thread(target=self.read, args=[name], daemon=True)
        self.reader.start()

    def read(self, name):
        with open(path(name + ".log"), "ab", buffering=0) as log:
            while data := self.socket.recv(65536):
                log.write(data)
                self.text += data.decode("ascii", "replace")

    def expect(self, pattern):
        """The next match; it fails if the guest stops first."""
        end, running = time.monotonic() + WAIT_S, True
        while not (found := re.compile(pattern, re.S).search(self.text, self.at)):
            if time.monotonic() > end or not running:
                raise RuntimeError(f"no {pattern!r} after:\n{self.text[-4000:]}")
            time.sleep(0.1)
            running = self.reader.is_alive()  # before the search, which then sees the guest's last words
        self.at = found.end()
        return found

    def type(self, text):
        self.socket.sendall(text.encode())

    def type_secret(self, text):
        time.sleep(1)  # the prompt discards earlier input
        self.type(text + "\n")


class Guest:
    """One boot, of this entry of the boot partition."""

    def __init__(self, entry, disks=("root", "data"), tpm=True):
        with open(path("esp/loader/loader.conf"), "w") as f:
            f.write(f"default {entry}.conf\ntimeout 0\n")
        self.began = time.monotonic()
        self.tpm = desk.spawn(path("guest-tpm.log"), "swtpm", "socket", "--tpm2", "--tpmstate", "dir=guest",
                              "--ctrl", "type=unixio,path=tpm.socket")
        until(lambda: os.path.exists(path("tpm.socket")))
        self.qemu = desk.spawn(
            path("qemu.log"), "qemu-system-x86_64", "-accel", "tcg", "-machine", "q35", "-m", "768",
            "-cpu", "max,erms=off,la57=off",  # these two are slow to emulate
            "-nodefaults", "-display", "none", "-no-reboot", "-device", "virtio-rng-pci",
            "-drive", "if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE.fd",
            "-drive", "if=pflash,format=raw,snapshot=on,file=/usr/share/OVMF/OVMF_VARS.fd",
            "-drive", "if=none,id=esp,format=raw,readonly=on,file=fat:esp",
            "-device", "virtio-blk-pci,drive=esp,bootindex=0",
            *[word for name in disks for word in (
                "-drive", f"if=none,id={name},format=raw,cache=unsafe,file={name}.img",
                "-device", f"virtio-blk-pci,drive={name}")],
            "-netdev", "tap,id=net,ifname=tap0,script=no", "-device", "virtio-net-pci,netdev=net,romfile=",
            "-chardev", "socket,id=tpm,path=tpm.socket", "-tpmdev", "emulator,id=tpm,chardev=tpm",
            *(["-device", "tpm-crb,tpmdev=tpm"] if tpm else []),
            "-serial", "unix:console,server=on", "-serial", "unix:shell,server=on")
        self.console, self.shell = Line("console"), Line("shell")

    def type_passphrase(self, disk, passphrase=PASSPHRASE):
        self.console.expect(f"Passphrase for {disk}")
        self.console.type_secret(passphrase)

    def up(self):
        try:
            self.shell.expect("shell is ready")
        except RuntimeError:
            raise RuntimeError("the system did not start:\n" + self.console.text[-4000:]) from None
        print(f"# the system is up after {time.monotonic() - self.began:.0f} s", flush=True)
        self.must("mount -o ro /dev/vda1 /boot; cd /run; export PLEIAD_HOME=/etc/pleiad")

    def run(self, script):
        """The exit status and the output."""
        self.shell.type(f"{{ {script}\n}} < /dev/null; echo \"status $?.\"\n")
        start = self.shell.at
        found = self.shell.expect(r"status (\d+)\.")
        return int(found[1]), self.shell.text[start:found.start()].strip()

    def must(self, script):
        status, output = self.run(script)
        if status:
            raise RuntimeError(f"{script[:200]}: {output}")
        return output

    def fetch(self, name):
        with open(path(os.path.basename(name)), "wb") as f:
            f.write(base64.b64decode(self.must(f"base64 {name}")))

    def send(self, name):
        with open(path(name), "rb") as f:
            self.must(f"base64 -d > {name} << 'END'\n{base64.encodebytes(f.read()).decode()}END")

    def off(self):
        self.must("sync")
        self.stop()

    def stop(self):
        stop(self.qemu)
        stop(self.tpm)
