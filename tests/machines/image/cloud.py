#!/usr/bin/python3
"""The image's disks on machines like the providers', one guest at a time. long.sh builds them into $IMAGES.

The team's other three vaults are processes on swtpm. Arguments select scenarios."""
import gzip
import json
import os
import re
import struct
import sys

from image_guest import GUEST, MOCK, PEERS, Guest, make_network
from machines import BLOCKS, EMULATOR, ENVIRONMENT, SOURCE, WAIT_S, make_people, must, run, wait, write
from rental import Rental
from harness.e2e_scene import events, ok, path, play
from wire import MTU

PATIENCE = f"--wait {WAIT_S:.0f}"
STATIC = f"address = {GUEST}/24\n"
guests = []


def machine(provider, bus, more=""):
    must(BLOCKS[1].partition("\\\n")[0])  # the guide begins the team; these machines have other addresses
    write("vault.conf", must("pleiad image settings") + more)
    guests.append(Guest(provider, bus, must("cat vault.conf")))
    return guests[-1]


def start_peers():
    """Each is restarted at a new configuration, as by its unit."""
    for n, peer in enumerate(PEERS, 1):
        must(f"""mkdir vault{n}; at=$PWD/vault{n}
            swtpm socket --tpm2 --tpmstate dir=$at --flags not-need-init,startup-clear --daemon --pid file=$at/pid \
                --server type=unixio,path=$at/tpm --ctrl type=unixio,path=$at/tpm.ctrl
            operator=$(pleiad vault operator)
            export PLEIAD_TPM=swtpm:path=$at/tpm PLEIAD_TPM_CERTIFICATE=$at/tpm.pem
            tpm2_pcrextend -T $PLEIAD_TPM 11:sha256={"ab" * 32}
            pleiad tpm key | pleiad tpm certify --out $at/tpm.pem
            pleiad tee profile > peer.profile
            set -m +e
            while {os.environ["VAULTD"]} --dir $at/vault --listen {peer}:8443 --workers 1 --operator $operator
                (($? == {os.EX_TEMPFAIL})); do :; done > $at/console 2>&1 &
            echo " -$!" >> $at/pid""")


def state():
    return next(v for v in json.loads(run("pleiad constellation status --json").stdout)["vaults"] if GUEST in str(v))


def serves(name, profile, vault_id):
    """The drill uses every copy, and so the guest's."""
    wait(lambda: run("pleiad constellation status").returncode == 0)
    predicted, seen = json.loads(must("cat " + profile))["measurements"]["pcr_digest"][0], state()
    done = run("pleiad drill --all; pleiad sign --key release vault.conf | cmp - signature")
    ok(name, (seen["vault_id"], seen["measurement"], done.returncode) == (vault_id, predicted, 0), seen, done)


def join(guest, image, *proof):
    start_peers()
    must(f"pleiad image enrol {GUEST} {PATIENCE} {' '.join(proof)}")
    must(f"pleiad constellation add {' '.join(PEERS)} {GUEST} --build peer.profile --build {image}/tpm.profile "
         f"{PATIENCE} --yes; pleiad key create --type ed25519 --name release --replicas 4;"
         "pleiad sign --key release vault.conf > signature")
    vault_id = guest.event("ready")["vault_id"]
    serves("it enrols and joins the team, with the predicted PCRs", f"{image}/tpm.profile", vault_id)
    return vault_id


def update(guest, image, vault_id):
    must(f": > update.log; set +e; (pleiad constellation update --build {image}/tpm.profile --build peer.profile;"
         " echo exit $?) >> update.log 2>&1 &")
    wait(lambda: re.search("update and reboot|exit", must("cat update.log")))
    guest.power_off()
    guest.install(image)
    if guest.bus == "virtio":
        guest.put("vault.conf", "vault.conf")
    guest.start()
    status = wait(lambda: re.search(r"exit (\d+)", must("cat update.log")))[1]
    ok("with a new boot disk, its peers open it without a new enrolment", status == "0" and
       guest.event("opened")["by"] == "peers" and "fingerprint" not in guest.console(), must("cat update.log"))
    serves("and it keeps its key", f"{image}/tpm.profile", vault_id)


def life(provider, bus, mtu):
    guest = machine(provider, bus, f"log = {MOCK}\nmetrics-from = 10.0.2.2\n")
    guest.metadata.faults = [b"HTTP/1.1 503 Busy\r\n\r\n"]
    guest.start()
    guest.event("enrolment")
    lease = guest.event("lease")
    ok(f"it boots from {bus}, leases its address, and asks a busy service again", (lease["address"], lease["mtu"]) ==
       (GUEST, mtu) and "503" in guest.event("metadata")["text"], guest.console())
    ok("only a machine on Azure reports that it is ready", guest.metadata.ready == (provider == "azure"))
    done = run(f"pleiad image enrol {GUEST} --image image2/vault.efi {' '.join(guest.tpm.options)}")
    ok("it is not enrolled as another image", done.returncode and "PCR" in done.stderr, done)
    done = run(f"pleiad image enrol {GUEST} --fingerprint {guest.event('enrolment')['fingerprint']}")
    ok("nor without its provider's name", done.returncode and "does not name" in done.stderr, done)
    vault_id = join(guest, "image", "--image image/vault.efi", *guest.tpm.options)
    size = re.search(r"^pleiad_disk_size_bytes (\d+)", must("curl -sS 127.0.0.1:9443/metrics"), re.M)[1]
    ok("its file system has grown to the disk's size", int(size) > 19 << 30, size)
    ok("its syslog events name the leased address", f" {GUEST} " in guest.wire.syslog[-1], guest.wire.syslog)
    guest.power_off()
    ok("the power button leaves a clean disk", run("e2fsck -fn vault4/data.raw").returncode == 0)
    if bus == "nvme":  # this OVMF does not find a boot disk at the second SCSI target
        guest.disks.reverse()
    guest.start()
    guest.event("ready")
    ok("after a restart, its seal opens", '"locked"' not in guest.console())
    serves("and it keeps its key", "image/tpm.profile", vault_id)
    update(guest, "image2", vault_id)
    return guest, vault_id


def aws():
    life("aws", "nvme", "9001")


def azure():
    life("azure", "scsi", "1500")


def google():
    guest, vault_id = life("google", "scsi", "1460")
    guest.wire.lease[MTU] = struct.pack(">H", 1400)
    wait(lambda: events(guest.console(), "lease")[-1]["mtu"] == "1400")
    ok("it renews its lease, and applies a change", guest.wire.renewals > 0 and not events(guest.console(), "dhcp"))
    serves("and still serves", "image2/tpm.profile", vault_id)
    guest.kill()
    guest.card = "virtio-net-pci,netdev=net"
    guest.start()
    ok("a new UEFI driver locks the vault", guest.event("locked")["vault_id"] == vault_id)
    predict = "pleiad image predict --events events.bin image2/vault.efi > driver.profile"
    done = run(f"curl -fsSk https://{GUEST}:8443/v1/enrolment/events > events.bin; {predict}")
    drivers = re.findall(r"refused in PCR 2: (\w+), a driver", done.stderr)
    ok("its event log shows the driver, which is refused", done.returncode and drivers, done)
    must(predict + "".join(" --accept-event " + digest for digest in drivers))
    must("pleiad constellation update --build driver.profile --build peer.profile")
    serves("and the team can accept it", "driver.profile", vault_id)


def released():
    """The machine is set up as that release's guide says. Its settings on the disk precede the provider's."""
    if not os.path.exists(path("released")):
        return ok("an update from release 0.2.0 # SKIP the history of git lacks that release", True)
    guest = machine("aws", "virtio", STATIC)
    guest.put("released/vault.efi")
    guest.put("vault.conf", "vault.conf")
    must("rm vault4/data.raw; mkfs.ext4 -q vault4/data.raw 1G")
    guest.start()
    update(guest, "image", join(guest, "released", "--fingerprint", guest.event("enrolment")["fingerprint"]))
    ok("it asks for neither a lease nor settings", not guest.wire.destinations & {MOCK, "255.255.255.255"})


def halts(guest, name, pattern, *more):
    before = os.stat(path("vault4/data.raw")).st_mtime_ns
    guest.start(*more)
    guest.event("halted")
    guest.kill()
    ok(name + ", and the data disk is not written", re.search(pattern, guest.console()) and
       os.stat(path("vault4/data.raw")).st_mtime_ns == before, guest.console())


def mistakes():
    guest = machine("azure", "nvme")
    good = guest.metadata.settings
    guest.metadata.settings = good + b"#" * 16384
    halts(guest, "oversized settings halt it", "larger than 16 KiB")
    ok("Azure has its report regardless", guest.metadata.ready)
    guest.metadata.settings = good + b"rate = fast\n"
    halts(guest, "so does a setting that only the vault checks", "rate")
    guest.metadata.settings = good
    must("cp image/data.raw vault4/second.raw")
    guest.disks.append("second")
    halts(guest, "so does a second data disk", r"both /dev/nvme\dn1 and /dev/nvme\dn1")


def confinement():
    """In this image, scripts take the place of the two helpers, and report their rights."""
    guest = machine("aws", "nvme")
    rights = ("$(echo $(/busybox id -u) $(/busybox id -G) /dev/* /proc/* /sys/* /data/*; test -t 2 && echo console;"
              " /busybox ip link set lo down && echo network; /busybox touch /a /run/a; echo /[a] /run/[a])")
    none = "/dev/console /proc/* /sys/* /data/*\n/[a] /run/[a]"  # only root can open that console
    must("mkdir root; objcopy -O binary -j .initrd image/vault.efi initrd; cd root; cp /bin/busybox .;"
         "zcat ../initrd | busybox cpio -i pleiad-lease; mv pleiad-lease real-lease")
    write("root/pleiad-fetch", f'#!/busybox sh\nprintf %s "{rights}"; exit {os.EX_CONFIG}\n', 0o755)
    write("root/pleiad-lease", f'#!/busybox sh\n[ "{rights}" = "101 101 {none}" ] && mtu=1300\n/real-lease $1\n', 0o755)
    must("cd root; ls | busybox cpio -o -H newc > ../more.cpio")
    with open(path("initrd"), "ab") as initrd, open(path("more.cpio"), "rb") as more:
        initrd.write(gzip.compress(more.read()))
    must("objcopy -R .initrd image/vault.efi probe.efi;"
         "objcopy --add-section .initrd=initrd --change-section-vma .initrd=0x2000000 probe.efi")
    guest.put("probe.efi")
    guest.start()
    ok("the DHCP client has its own user, and no TPM, disk or console", guest.event("lease")["mtu"] == "1300")
    ok("so has the fetching of settings", guest.event("metadata")["text"] == "102 102 " + none, guest.console())


def secure_boot():
    guest = machine("aws", "nvme")
    must("openssl rsa -in /usr/share/ovmf/PkKek-1-snakeoil.key -passin pass:snakeoil -out db.key;"
         "sbsign --key db.key --cert /usr/share/ovmf/PkKek-1-snakeoil.pem --output signed.efi image/vault.efi;"
         "cp /usr/share/OVMF/OVMF_VARS_4M.snakeoil.fd vault4/variables.fd")
    guest.put("signed.efi")
    guest.firmware = ("-machine smm=on -global driver=cfi.pflash01,property=secure,value=on "
                      "-drive if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.secboot.fd "
                      "-drive if=pflash,format=raw,file=variables.fd")
    guest.start()
    guest.event("enrolment")
    enrol = f"pleiad image enrol {GUEST} {PATIENCE} --image signed.efi {' '.join(guest.tpm.options)}"
    ok("under Secure Boot, the usual prediction fails", "PCR 4" in run(enrol).stderr)
    done = run(enrol + " --secure-boot")
    ok("and that of --secure-boot holds", done.returncode == 0, done)


def snp():
    """QEMU cannot emulate SEV-SNP, so this ends where the image looks for it. The table writes to a debug port."""
    guest = machine("aws", "virtio", STATIC)
    guest.put("vault.conf", "vault.conf")
    write("vault4/table.asl", r"""DefinitionBlock ("", "SSDT", 2, "TEST", "MARK", 1) { Device (\_SB.MARK) {
        Name (_HID, "PNP0C02") OperationRegion (PORT, SystemIO, 0xE9, 1)
        Field (PORT, ByteAcc, NoLock, Preserve) { CHAR, 8 } Method (_INI) { CHAR = 0x58 } } }""")
    must("iasl vault4/table.asl; objcopy -O binary -j .initrd image/vault-snp.efi initrd")
    files = must("zcat initrd | busybox cpio -t")
    ok("vault-snp.efi loads its driver's cipher first, and has no BusyBox",
       re.search("ghash_generic.*gcm.*sev_guest", files, re.S) and "udhcpc" not in files, files)
    table = "-acpitable file=table.aml -debugcon file:mark"
    halts(guest, "it reads its settings, and refuses a machine without SEV-SNP", "/dev/sev-guest", table,
          "-kernel ../image/vault-snp.efi")
    ok("it has not run the host's ACPI code", must("cat vault4/mark") == "")
    guest.start(table)
    ok("which vault.efi does run", wait(lambda: must("cat vault4/mark")) == "X")


def disks():
    """qemu-img, GNU tar and the checkers stand in for the providers' importers."""
    for name, script in [
        ("another clone builds the same bytes in every format", "diff -r image/ again/"),
        ("the data disk is the same for every commit", "cmp image/data.raw image2/data.raw; e2fsck -fn image/data.raw"),
        ("so is the partition table", "cmp -n 1M image/vault.raw image2/vault.raw; sfdisk --verify image/vault.raw"),
        ("the boot disk has the image", "mtype -i image/vault.raw@@1M ::EFI/BOOT/BOOTX64.EFI | cmp - image/vault.efi"),
        *[(f"{d}.tar.gz has the disk", f"tar -xOf image/{d}.tar.gz disk.raw | cmp - image/{d}.raw")
          for d in ("vault", "data")],
        *[(f"{d}.vhd has it too", f"qemu-img compare -f vpc -F raw image/{d}.vhd image/{d}.raw; "
           f"qemu-img info -f vpc image/{d}.vhd | grep '(1073741824 bytes)'") for d in ("vault", "data")],
    ]:
        done = run(script)
        ok(name, done.returncode == 0, done)


def self_test(arguments):
    """Returns the process, and each step's result from the report."""
    done = run(f"rm -rf report*; PATH=rental:$PATH {SOURCE}/packaging/selftest-image --image image --out report.tar "
               f"{PATIENCE} {arguments}")
    report = json.loads(run("tar -xf report.tar; cat report/report.json").stdout or '{"steps": []}')
    return done, {step["step"]: step["result"] for step in report["steps"]}


def rented_self_test():
    rental = Rental(machine("aws", "nvme"))
    arguments = "aws --zone test-1a --subnet subnet-1 --allow 192.0.2.1/32 --var network=vpc-1"
    done, _ = self_test(arguments)
    ok("the self-test rents nothing without consent", "--yes" in done.stderr and not rental.verbs, done)
    rental.failing = ["apply"]
    done, steps = self_test(arguments + " --yes")
    ok("after a failure, it cleans up and reports", done.returncode == 1 and "destroy" in rental.verbs and
       steps == {"create": "FAILED", "remove": "ok"}, done)
    rental.failing = ["apply", "destroy"]
    done, _ = self_test(arguments + " --yes")
    ok("if it cannot clean up, it keeps OpenTofu's folder", run("rm -r pleiad-selftest.*").returncode == 0 and
       "run `tofu destroy` in" in done.stderr, done)
    rental.failing = []
    done, steps = self_test(arguments + " --yes")
    ok("otherwise each step passes", done.returncode == 0 and steps == dict.fromkeys(
        "create boot predict enrol join sign reboot stop-and-start new-boot-disk remove".split(), "ok"), done)
    done = run("cd report; cmp default.profile used.profile; test -s enrolment/proof.bin;"
               "grep device reboot/console.txt; ! grep -r PRIVATE .")
    ok("the report has the proof and the consoles, and no key", done.returncode == 0, done)
    done = run("pleiad attest verify --evidence report/new-boot-disk/certificate.der --roots report/roots --json")
    ok("its evidence verifies offline", '"result":"ok"' in done.stdout, done)


def local_self_test():
    write("rental/qemu-system-x86_64", EMULATOR.replace("nice -n 15 ", ""), 0o700)
    write("rental/pleiad", '#!/bin/sh\nexec "$PLEIAD" "$@"\n', 0o700)
    done, steps = self_test("qemu")
    ok("the self-test passes on a local guest", done.returncode == 0 and steps["stop-and-start"] == "ok", done)


SCENARIOS = (disks, aws, google, azure, released, mistakes, confinement, secure_boot, snp, rented_self_test,
             local_self_test)


def end():
    while guests:
        guests.pop().kill()
    run("kill -KILL $(cat vault[123]/pid) || :; rm -rf vault[1-4] .pleiad")


def test():
    make_network()
    del ENVIRONMENT["PLEIAD_PASSPHRASE_FILE"]  # each command would spend a second on it
    make_people()
    must(f"ln -s {os.environ['IMAGES']}/{{image,again,image2,released}} .")
    for scenario in SCENARIOS:
        if scenario.__name__ in sys.argv[1:] or not sys.argv[1:]:
            print("#", scenario.__name__, flush=True)
            scenario()
            end()


play(test, end)
