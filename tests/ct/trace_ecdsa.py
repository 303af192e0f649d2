#!/usr/bin/python3
"""Threshold P-256 runs the same instructions, at the same addresses, for all secrets of trace_ecdsa.c.

    trace_ecdsa.py PROGRAM

OpenSSL promises none of this, so the result holds only for the installed version, and for Valgrind's processor.
"""
import hashlib
import itertools
import re
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

LACKEY = ['valgrind', '-q', '--tool=lackey', '--basic-counts=no', '--trace-mem=yes']
SECTIONS = ['round 2', 'round 3', 'a wrong tag', 'the dealer', 'the receiver']
SAMPLES = 8


def trace(samples, *mode):
    """Maps each section to the digest and the number of instructions of its trace, for each sample."""
    traces = defaultdict(list)
    with tempfile.TemporaryFile() as given, tempfile.TemporaryDirectory() as logs:
        given.write(samples)
        given.seek(0)
        # Each process has its own log. In a shared one, a delayed parent would write into its child's first section.
        subprocess.run([*LACKEY, f'--log-file={logs}/%p', sys.argv[1], 'run', *mode], stdin=given, check=True)
        for log in Path(logs).iterdir():
            whole = log.read_bytes()
            for start, end in itertools.pairwise(re.finditer(rb'\*\*\d+\*\* @(.*)\n', whole)):
                text = whole[start.end():end.start()]
                traces[start[1].decode()].append((hashlib.sha256(text).digest(), text.count(b'I')))
    return traces


def results():
    samples = subprocess.check_output([sys.argv[1], 'prepare'])
    padded = trace(samples)
    plain = trace(samples[:2 * len(samples) // SAMPLES], 'plain')
    for name in SECTIONS:
        counts = sorted({count for _, count in padded[name]})
        is_constant = len(padded[name]) == SAMPLES and len(set(padded[name])) == 1 and counts[0] > 1000
        yield f'{name} has one trace for {SAMPLES} sets of secrets; instructions: {counts}', is_constant
        if name != 'a wrong tag':  # It loads no scalar.
            yield f'with a plain BN_bin2bn, {name} shows a leading zero byte', len(set(plain[name])) == 2


outcomes = list(results())
print(f'1..{len(outcomes)}')
for number, (text, passed) in enumerate(outcomes, 1):
    print(f'{"ok" if passed else "not ok"} {number} - {text}')
sys.exit(not all(passed for _, passed in outcomes))
