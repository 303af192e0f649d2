"""Shares the key `load` of PLEIAD_HOME between 64 threads, for bench/run.

For each number on its input, every thread wraps so many times, and then it prints a line.
"""
import os
import sys
from concurrent.futures import ThreadPoolExecutor

import pleiad

key = pleiad.Client(os.environ['PLEIAD_HOME'], as_owner=True, simulated=True).open_key('load')


def work(calls: int) -> None:
    for _ in range(calls):
        key.wrap(bytes(32))


for line in sys.stdin:
    with ThreadPoolExecutor(64) as pool:
        list(pool.map(work, [int(line)] * 64))
    print('done', flush=True)
