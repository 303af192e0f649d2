#!/usr/bin/python3
"""Writes the share files of pleiad-share(1), as a program that is not ours would.

usage: share_files.py FOLDER K N [--plain] < SECRET
"""
import hmac
import os
import random
import sys


def times(a, b):
    product = 0
    for _ in range(8):
        product ^= a * (b & 1)
        a, b = a << 1 ^ (0x11b if a & 0x80 else 0), b >> 1
    return product


def packed(secret, head):
    key = os.urandom(32)
    text = secret + key + hmac.digest(key, head + len(secret).to_bytes(8, 'big') + secret, 'sha256') + b'\x80'
    return text + bytes(-len(text) % 32)


def write_shares(folder, k, n, secret, plain=False):
    head = os.urandom(16) + bytes([k, n])
    text = secret if plain else packed(secret, head)
    coefficients = [os.urandom(len(text)) for _ in range(k - 1)] + [text]
    os.makedirs(folder)
    for number, x in enumerate(range(1, n + 1) if plain else random.sample(range(1, 256), n), 1):
        times_x, y = bytes(times(byte, x) for byte in range(256)), bytes(len(text))
        for coefficient in coefficients:
            y = bytes(a ^ b for a, b in zip(y.translate(times_x), coefficient))
        with open(f'{folder}/share-{number}.share', 'wb') as f:
            f.write((b'' if plain else b'PLSHARE1' + head) + bytes([x]) + y)


if __name__ == '__main__':
    write_shares(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), sys.stdin.buffer.read(), '--plain' in sys.argv)
