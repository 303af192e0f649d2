"""The vault image's boot disk and empty data disk, in each provider's format. No byte depends on the time or chance."""
import gzip
import os
import shutil
import struct
import subprocess
import tarfile
import uuid
from pathlib import Path

TOOLS = ["dosfstools", "e2fsprogs", "fdisk", "mtools"]  # Debian's packages
SECTOR, MIB, DISK_BYTES = 512, 1 << 20, 1 << 30  # Google and AWS count in whole GiB
PARTITION_START, PARTITION_BYTES = MIB, 512 * MIB
TIME = "946684800"  # FAT has no dates before 1980, and mke2fs takes 0 for the present
# Complete, so that /etc/mke2fs.conf has no effect. With meta_bg, it can grow to any size while it is mounted.
EXT4_FEATURES = ("none,has_journal,ext_attr,dir_index,filetype,extent,64bit,flex_bg,meta_bg,sparse_super,large_file,"
                 "huge_file,dir_nlink,extra_isize,metadata_csum")


def identifier(name: str) -> uuid.UUID:
    return uuid.uuid5(uuid.NAMESPACE_URL, "pleiad:" + name)


def run(*argv: str | Path, text: str = "") -> None:
    environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C", "TZ": "UTC", "SOURCE_DATE_EPOCH": TIME,
                   "E2FSPROGS_FAKE_TIME": TIME, "MKE2FS_CONFIG": os.devnull, "HOME": os.devnull}
    subprocess.run(argv, input=text, text=True, env=environment, check=True, capture_output=True)


def blank(disk: Path) -> None:
    with disk.open("xb") as file:
        file.truncate(DISK_BYTES)


def write_boot(disk: Path, image: Path) -> None:
    """Every build has the same partition table, because some firmware measures it."""
    blank(disk)
    run("sfdisk", "--no-reread", "--no-tell-kernel", disk,
        text=f"label: gpt\nlabel-id: {identifier('disk')}\nstart={PARTITION_START // SECTOR}, "
             f"size={PARTITION_BYTES // SECTOR}, type=uefi, uuid={identifier('partition')}\n")
    run("mkfs.vfat", "--invariant", "-F", "32", "-n", "PLEIAD-BOOT", "--offset", str(PARTITION_START // SECTOR), disk,
        str(PARTITION_BYTES // 1024))
    run("mmd", "-i", f"{disk}@@{PARTITION_START}", "::EFI", "::EFI/BOOT")
    run("mcopy", "-i", f"{disk}@@{PARTITION_START}", image, "::EFI/BOOT/BOOTX64.EFI")


def write_data(disk: Path) -> None:
    blank(disk)
    run("mke2fs", "-F", "-b", "4096", "-I", "256", "-i", "65536", "-O", EXT4_FEATURES, "-J", "size=32",
        "-L", "pleiad-data", "-U", str(identifier("data")),
        "-E", f"hash_seed={identifier('hash')},root_owner=0:0,nodiscard,assume_storage_prezeroed=1", disk)


def wrap_for_google(disk: Path) -> None:
    member = tarfile.TarInfo("disk.raw")
    member.size = DISK_BYTES
    with disk.open("rb") as raw, gzip.GzipFile(disk.with_suffix(".tar.gz"), "xb", 1, mtime=0) as packed:
        packed.write(member.tobuf(tarfile.GNU_FORMAT))
        shutil.copyfileobj(raw, packed, MIB)
        packed.write(bytes(2 * tarfile.BLOCKSIZE))


def wrap_for_azure(disk: Path) -> None:
    """A fixed VHD is the disk and a footer. The largest geometry tells readers to use the exact size instead."""
    vhd = disk.with_suffix(".vhd")
    run("cp", "--sparse=always", disk, vhd)
    features, version, no_offset, fixed = 2, 0x10000, 2 ** 64 - 1, 2
    head = struct.pack(">8sIIQI4sI4sQQHBBI", b"conectix", features, version, no_offset, 0, b"plei", version, b"Wi2k",
                       DISK_BYTES, DISK_BYTES, 65535, 16, 255, fixed)
    tail = identifier(vhd.name).bytes
    with vhd.open("ab") as file:
        file.write((head + struct.pack(">I", ~sum(head + tail) & 0xFFFFFFFF) + tail).ljust(SECTOR, b"\0"))


def write_all(folder: Path) -> None:
    """The folder has vault.efi."""
    write_boot(folder / "vault.raw", folder / "vault.efi")
    write_data(folder / "data.raw")
    for name in "vault.raw", "data.raw":
        wrap_for_google(folder / name)
        wrap_for_azure(folder / name)
