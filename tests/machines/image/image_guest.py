"""One vault image in QEMU, with one processor and 512 MiB, made to look like a provider's machine.

Its network is QEMU's restricted one, and its SMBIOS tables always replace the provider's addresses with the mock's.
This process needs its own network namespace, whose loopback device has the addresses of the guest and its peers."""
import os
import subprocess

from machines import WAIT_S, console, event, monitor, must, wait
from metadata import Metadata
from providers import Cloud
from harness.e2e_scene import path
from wire import GUEST, LEASES, ROUTER, Wire

N = 4  # its folder is vault4
PEERS, MOCK = ["10.0.2.11", "10.0.2.12", "10.0.2.13"], "10.0.2.100"
SMBIOS = {"aws": "type=1,manufacturer=Amazon EC2", "google": "type=1,product=Google Compute Engine",
          "azure": "type=3,asset=7783-7084-3265-9085-8269-3286-77"}
DISKS = {"nvme": "nvme,serial=vol-{}", "scsi": "scsi-hd,serial=disk-{}", "virtio": "virtio-blk-pci,serial=pleiad-{}"}


class Guest:
    def __init__(self, provider, bus, settings):
        self.provider, self.bus, self.disks, self.process = provider, bus, ["boot", "data"], None
        self.firmware, self.card = "-bios /usr/share/ovmf/OVMF.fd", "virtio-net-pci,netdev=net,romfile="
        self.metadata = Metadata(provider, settings.encode())
        self.tpm = Cloud(provider, path("vault4")).machine(path("vault4/tpm"))
        self.install("image")
        must("cp image/data.raw vault4; truncate -s 20G vault4/data.raw")

    def install(self, image):
        must(f"cp {image}/vault.raw vault4/boot.raw")

    def put(self, file, name="EFI/BOOT/BOOTX64.EFI"):
        must(f"mcopy -o -i vault4/boot.raw@@1M {file} ::{name}")

    def start(self, *more):
        self.tpm.start()
        self.wire = Wire(LEASES.get(self.provider, {}))
        forwards = {f"{MOCK}:80": self.metadata.address, **{f"{peer}:8443": f"{peer}:8443" for peer in PEERS}}
        network = f"user,id=net,restrict=on,hostfwd=tcp:{GUEST}:8443-:8443,hostfwd=tcp:127.0.0.1:9443-:9443" + "".join(
            f",guestfwd=tcp:{inner}-cmd:socat -lf /dev/null - tcp:{outer}" for inner, outer in forwards.items())
        words = ["-machine q35 -cpu max,erms=off,la57=off -m 512 -nodefaults -display none -device virtio-rng-pci",
                 self.firmware, "-serial file:console -monitor unix:monitor,server=on,wait=off", "-device", self.card,
                 f"-chardev socket,id=tpm,path={self.tpm.control} -tpmdev emulator,id=tpm,chardev=tpm",
                 "-device tpm-crb,tpmdev=tpm", "-device virtio-scsi-pci" * (self.bus == "scsi"),
                 f"-smbios type=11,value=pleiad.metadata={MOCK}:80", *self.wire.arguments, *more]
        for disk in self.disks:
            words += [f"-drive if=none,id={disk},format=raw,file={disk}.raw -device",
                      f"{DISKS[self.bus].format(disk)},drive={disk}" + ",bootindex=1" * (disk == "boot")]
        open(path("vault4/console"), "w").close()
        self.process = subprocess.Popen(
            ["/usr/bin/qemu-system-x86_64", "-smbios", SMBIOS[self.provider], "-netdev", network,
             *" ".join(words).split()], cwd=path("vault4"), pass_fds=[end.fileno() for end in self.wire.far_ends])
        for end in self.wire.far_ends:
            end.close()

    def console(self):
        return console(N)

    def event(self, name):
        """Waits for it, but not after the machine has halted."""
        wait(lambda: any(f'"event":"{e}"' in self.console() for e in (name, "halted")) or self.process.poll())
        if f'"event":"{name}"' not in self.console():
            raise RuntimeError(self.console())
        return event(N, name)

    def power_off(self):
        monitor(N, "system_powerdown")
        self.process.wait(WAIT_S)
        self.kill()

    def kill(self):
        self.tpm.stop()
        if self.process:
            self.process.kill()
            self.process.wait()
            strays = self.wire.destinations - {*PEERS, MOCK, ROUTER, "255.255.255.255"}
            assert not strays, f"the guest sent to {strays}"


def make_network():
    """Connections come from 127.0.0.1, which QEMU shows to the guest as its router."""
    assert os.getpid() == 1, "start this test as long.sh does"
    must("ip link set lo up; ip route add local 10.0.2.0/24 dev lo src 127.0.0.1")
