"""Writes an LVM2 physical volume into a file. The real tools would need a loop device and device-mapper."""
import secrets
import struct
import zlib

MIB = 1 << 20
METADATA_AT = 4096


def checksum(data):
    return struct.pack("<I", zlib.crc32(data, 0xF597A6CF ^ 0xFFFFFFFF) ^ 0xFFFFFFFF)


def metadata(group, pv, mib, volumes):
    text, start = "", 0
    for name, extents in volumes.items():
        text += f"""{name} {{ id = "{secrets.token_hex(16)}" status = ["READ", "WRITE", "VISIBLE"] segment_count = 1
            segment1 {{ start_extent = 0 extent_count = {extents} type = "striped" stripe_count = 1
            stripes = ["pv0", {start}] }} }}\n"""
        start += extents
    return f"""{group} {{ id = "{secrets.token_hex(16)}" seqno = 1 format = "lvm2"
        status = ["READ", "WRITE"] extent_size = 2048 max_lv = 0 max_pv = 0
        physical_volumes {{ pv0 {{ id = "{pv}" status = ["ALLOCATABLE"] dev_size = {mib * 2048} pe_start = 2048
        pe_count = {mib - 1} }} }}
        logical_volumes {{ {text} }} }}
        contents = "Text Format Volume Group" version = 1\n\0""".encode()


def volume_group(file, group, volumes, free=0):
    """`volumes` gives each logical volume's size in MiB. They follow each other from the file's second MiB."""
    pv, mib = secrets.token_hex(16), 1 + sum(volumes.values()) + free
    area = struct.pack("<2Q", METADATA_AT, MIB - METADATA_AT)
    label = (struct.pack("<I8s32s5Q", 32, b"LVM2 001", pv.encode(), mib * MIB, MIB, 0, 0, 0) + area + bytes(16) +
             struct.pack("<2I", 2, 1)).ljust(492, b"\0")
    text = metadata(group, pv, mib, volumes)
    header = (b" LVM2 x[5A%r0N*>" + struct.pack("<I", 1) + area + struct.pack("<2Q", 512, len(text)) +
              checksum(text)).ljust(508, b"\0")
    with open(file, "r+b") as f:
        f.truncate(mib * MIB)
        f.seek(512)
        f.write(b"LABELONE" + struct.pack("<Q", 1) + checksum(label) + label)
        f.seek(METADATA_AT)
        f.write(checksum(header) + header + text)
