#!/usr/bin/python3
"""Four vault images form a team's constellation as docs/guides/image.md says. long.sh builds them into $IMAGES."""
import gzip
import json
import os
import re
import time

from machines import BLOCKS, SOURCE, collect_replies, console, event, make_site, monitor, must, run, syslog, wait
from harness.e2e_scene import ok, path, play

IMAGES = os.environ["IMAGES"]
BOOT_FILE = "boot/EFI/BOOT/BOOTX64.EFI"
SIGNS = ("pleiad sign --key release image/packages.txt > again && for s in signature again; do "
         "pleiad verify --key release --signature $s image/packages.txt || exit; done")


def read(*parts):
    with open(path(*parts), "rb") as f:
        return f.read()


def predicted(image):
    return json.loads(read(image, "tpm.profile"))["measurements"]["pcr_digest"][0]


def vaults():
    return json.loads(run("pleiad constellation status --json").stdout)["vaults"]


def all_serve():
    return wait(lambda: run("pleiad constellation status").returncode == 0)


def metric(n, name, *options):
    found = re.search(rf"^{name} (\d+)", run(f"curl -s {' '.join(options)} vault{n}:9443/metrics").stdout, re.M)
    return found and int(found[1])


def the_file():
    must(f"cp -r {IMAGES}/image {IMAGES}/image2 .; objcopy -O binary -j .initrd image/vault.efi initrd")
    image = read("image/vault.efi")
    ok("another clone, with other settings, builds the same bytes", image == read(IMAGES, "again/vault.efi"))
    ok("the image has at most 64 MiB", len(image) <= 64 << 20, len(image))
    with open(path("initrd.cpio"), "wb") as f:
        f.write(gzip.decompress(read("initrd")))
    files = [line.split()[-1] for line in must("busybox cpio -tv < initrd.cpio").splitlines() if line[0] == "-"]
    programs = [name for name in files if not re.search(r"\.ko$|\.so\.\d+$", name)]
    ok("it has six programs and no other file",
       programs == ["init", "pleiad-enrold", "pleiad-fetch", "pleiad-lease", "pleiad-vaultd", "udhcpc"], files)


def the_guide():
    must(BLOCKS[1])
    collect_replies()
    must(BLOCKS[2])
    must(BLOCKS[3])
    must("pleiad key create --type ed25519 --name release; pleiad sign --key release image/packages.txt > signature")
    seen = vaults()
    ok("four vaults serve, each with the predicted PCRs",
       [(v["state"], v["measurement"]) for v in seen] == [("serving", predicted("image"))] * 4, seen)
    done = run("pleiad key public --key release > release.pem; pleiad sign --key release --format raw signature > raw;"
               "openssl pkeyutl -verify -pubin -inkey release.pem -rawin -in signature -sigfile raw")
    ok("OpenSSL verifies their signature", done.returncode == 0, done)


def logs_and_metrics():
    senders = {line.split()[2] for line in syslog if line.startswith("<30>1 ") and '"state":"serving"' in line}
    ok("the syslog server has each vault's events", senders == {f"192.0.2.{n}" for n in range(1, 5)}, syslog[-5:])
    ok("the listed address reads the metrics", metric(1, "pleiad_keys", "--interface 192.0.2.100") == 1)
    ok("another address does not", metric(1, "pleiad_keys", "--interface 192.0.2.254") is None)


def change_one_byte(n):
    """The byte is in the image's name, so the image still boots."""
    image = read("image/vault.efi")
    at = image.index(b'NAME="Pleiad vault"') + len('NAME="')
    with open(path(f"vault{n}", BOOT_FILE), "wb") as f:
        f.write(image[:at] + b"p" + image[at + 1:])


def changed_image():
    must("stop 4")
    ok("the power button stops the vault, and leaves a clean disk",
       '"stopping"' in console(4) and run("e2fsck -fn vault4/data.img").returncode == 0, console(4))
    change_one_byte(4)
    must("start 4")
    event(4, "locked")
    refusal = wait(lambda: re.search(r'"part-refused".*"code":"(UNLOCK_\w+)"', console(4)))
    ok("with one changed byte, its seal does not open, and its peers refuse it", refusal[1] == "UNLOCK_BUILD", refusal)
    ok("so it serves no key, and the others sign",
       vaults()[3]["state"] == "locked" and run(SIGNS).returncode == 0 and '"opened"' not in console(4), console(4))
    must("stop 4")


def stranger():
    """This machine also has IPv6, and a syslog server behind its gateway."""
    must("prepare 5; ip address add 2001:db8::100/64 dev br0 nodad; ip address add 198.51.100.1/32 dev lo;"
         r"sed -i 's|^address.*|&, 2001:db8::5/64|; s|^gateway.*|&, 2001:db8::100|; s|^log.*|log = 198.51.100.1|;"
         r"s/$/\r/' vault5/boot/vault.conf")
    change_one_byte(5)
    done = run("start 5; pleiad image enrol '[2001:db8::5]:8443' --issuer issuer/issuercert.pem --wait 900")
    ok("a fifth machine enrols over IPv6, by swtpm's endorsement certificate", done.returncode == 0, done, console(5))
    ok("its events pass the gateway", any(" 192.0.2.5 " in line for line in syslog))
    done = run("pleiad constellation add vault5 --replace vault4 --build image/tpm.profile --yes")
    ok("it is not added, because its image has one changed byte", "CONFIG_PROGRAM" in done.stderr, done)
    monitor(5, "stop")
    time.sleep(10)
    monitor(5, "cont")
    ok("after a pause, it sets its clock", wait(lambda: re.search(r'"clock-set","seconds":"(9|\d\d+)"', console(5))))
    must("stop 5; head -c 16M /dev/urandom | tee noise > vault5/data.img; start 5")
    event(5, "halted")
    ok("a data disk without a file system is named, and not changed",
       "mkfs.ext4" in event(5, "disk")["text"] and run("stop 5; cmp noise vault5/data.img").returncode == 0)


def original_image():
    must(f"cp image/vault.efi vault4/{BOOT_FILE}; truncate -s 30G vault4/data.img; start 4")
    all_serve()
    ok("the original image opens the vault again, with no new enrolment", "fingerprint" not in console(4), console(4))
    ok("and uses its enlarged disk", metric(4, "pleiad_disk_size_bytes") > 28 << 30)


def update():
    before = vaults()
    must("echo 'a secret' > secret; pleiad key split --name db -k 2 -n 4 < secret")
    must(BLOCKS[4])
    after = vaults()
    ok("the same four vaults serve after the update, each with the PCRs predicted for the second image",
       [(v["vault_id"], v["state"], v["measurement"]) for v in after] ==
       [(v["vault_id"], "serving", predicted("image2")) for v in before] and predicted("image2") != predicted("image"),
       before, after)
    ok("their peers opened them, with no new enrolment",
       all(event(n, "opened")["by"] == "peers" and "fingerprint" not in console(n) for n in range(1, 5)))
    done = run(SIGNS + "; pleiad key recover --key db | cmp - secret; pleiad drill --all")
    ok("no key or share is lost", done.returncode == 0, done)
    must("kill -KILL $(cat vault1/pid); sleep 2; start 1")
    event(1, "ready")
    ok("after a power cut, a vault opens with its new seal", all_serve() and '"locked"' not in console(1), console(1))


def earlier_disks():
    """The machine of tests/compat/image_disks.py gets today's image. Its clock is set back to when it was enrolled."""
    must(f"mkdir vault6; tar -C vault6 --numeric-owner -xf {SOURCE}/tests/compat/0.2.0/image.tar.gz;"
         f"install -D image/vault.efi vault6/{BOOT_FILE}; mkfs.ext4 -q -d vault6/data vault6/data.img 1G")
    manifest = json.loads(read("vault6/manifest.json"))
    must(f"CLOCK=$(date -ud @{manifest['written']} +%FT%T) start 6")
    ok("on the disks of an earlier image, the vault waits to be opened, with no new enrolment",
       event(6, "locked")["vault_id"] == manifest["vault_id"] and "fingerprint" not in console(6), console(6))
    must("stop 6")


def test():
    make_site()
    the_file()
    the_guide()
    logs_and_metrics()
    changed_image()
    stranger()
    original_image()
    update()
    earlier_disks()


def end():
    """Nothing: the kernel ends every process of a PID namespace with its first one."""


play(test, end)
