"""Rented machines without QEMU: a provider's TPM, in which the test measures a small image as the firmware would."""
import os
import struct

import providers
from harness.production import Machine, Vault, desk, read, stop_all
from harness.e2e_scene import event, path, until

machines = []


def application(**sections):
    """A PE32+ image with these sections."""
    image = bytearray(1024)
    struct.pack_into("<2s58xI4s2xH12xH2xH", image, 0, b"MZ", 64, b"PE", len(sections), 240, 0x20b)
    struct.pack_into("<II40xI", image, 148, 1024, 0, 16)
    for i, (name, data) in enumerate(sections.items()):
        struct.pack_into("<8sI4xII", image, 328 + 40 * i, b"." + name.encode(), len(data), len(data), len(image))
        image += data
    return bytes(image)


PCRS = "2,4,9,11,12"
COMMAND_LINE = f"quiet PLEIAD_TPM_PCRS={PCRS} PLEIAD_IMAGE=tpm"
ACTION, SEPARATOR, APPLICATION, TAG, IPL = 0x80000007, 4, 0x80000003, 6, 13


def build(folder):
    """An image, which differs for each folder, and its measured sections."""
    sections = {"linux": application(text=b"code"), "cmdline": COMMAND_LINE.encode(), "initrd": folder.encode()}
    return application(sdmagic=b"systemd-stub 252", **sections), sections


def boot_events(folder="image", programs_pcr=4):
    """Each event's PCR, type and measured bytes. Google's firmware for TDX measures programs into PCR 2."""
    image, sections = build(folder)
    return [(4, ACTION, b"Calling EFI Application from Boot Option"),
            (2, SEPARATOR, bytes(4)), (4, SEPARATOR, bytes(4)),
            (programs_pcr, APPLICATION, authenticated(image)),
            *[(11, IPL, part) for name, data in sections.items() for part in (f".{name}\0".encode(), data)],
            (programs_pcr, APPLICATION, authenticated(sections["linux"])),
            (9, TAG, (COMMAND_LINE + "\0").encode("utf-16-le")), (9, TAG, sections["initrd"])]


def authenticated(image):
    """What Authenticode covers: all but the checksum and the signatures' directory entry."""
    return image[:152] + image[156:232] + image[240:]


def open_clouds():
    for folder in "image", "image2":
        os.mkdir(path(folder))
        with open(path(folder, "vault.efi"), "wb") as f:
            f.write(build(folder)[0])
    return [providers.Cloud(name, path()) for name in ("aws", "google", "azure")]


class Rented(Machine):
    """Runs the enrolment server and then the vault on one port, as the image does."""

    def __init__(self, cloud, name, settings):
        self.name, self.tpm = name, cloud.machine(path(name))
        self.settings = dict(line.split(" = ") for line in settings.splitlines())
        super().__init__(PLEIAD_TPM=self.tpm.tcti, PLEIAD_TPM_PCRS=PCRS, PLEIAD_TPM_CERTIFICATE=name + ".pem")
        self.vault = Vault(self, name + "-vault")
        machines.append(self)
        self.boot(boot_events())
        self.await_enrolment()

    def boot(self, events):
        self.tpm.start(powered=True)
        for pcr, _, data in events:
            self.tpm.measure(pcr, data)

    def await_enrolment(self):
        self.log = path(self.name + ".log")
        self.server = self.spawn(self.log, os.environ["ENROLD"], "--listen", self.vault.endpoint,
                                 "--authority", self.settings["authority"], "--certificate", self.name + ".pem",
                                 "--provider", self.tpm.cloud.name)
        until(lambda: event(read(self.log), "enrolment"))

    def supervise(self):
        if self.server.poll() == 0 and (not self.vault.process or self.vault.process.poll() == os.EX_TEMPFAIL):
            self.start_vault()

    def start_vault(self):
        self.vault.start("--operator", self.settings["operator"])

    def enrol(self, *options):
        """Returns whether it was enrolled and its vault runs, and what the command printed."""
        command = desk.spawn(path("enrol.log"), os.environ["PLEIAD"], "image", "enrol", self.vault.endpoint, *options)
        until(lambda: self.server.poll() is not None or command.poll() is not None)
        if self.server.poll() == 0:
            self.start_vault()
        return command.wait() == 0 and bool(self.vault.ready()), read("enrol.log")


def stop_machines():
    stop_all()
    for machine in machines:
        machine.tpm.stop()
