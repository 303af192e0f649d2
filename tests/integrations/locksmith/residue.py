#!/usr/bin/python3
"""After an unlock and after a rotation, the daemon's memory holds neither the root nor a shard."""
import os
import sys

if os.geteuid() != 0:
    print('1..0 # SKIP only root may look into a hardened process')
    sys.exit(0)

from harness import shard_sender as sender
import holders as w


def found(pid, needles):
    names = set()
    with open(f'/proc/{pid}/mem', 'rb', 0) as memory:
        for line in w.read(f'/proc/{pid}/maps').splitlines():
            start, end = (int(n, 16) for n in line.split()[0].split('-'))
            if line.split()[1].startswith('rw'):
                memory.seek(start)
                data = memory.read(end - start)
                names |= {name for name, needle in needles.items() if needle in data}
    return names


def test():
    w.machine()
    holders = w.Holder('Alice'), w.Holder('Bob')
    w.succeeds('secret new', w.secret('new', w.keyring('keyring.asc', *holders), '-k', '2'))
    enclave = w.Locksmith()
    shares = [enclave.shard(holder, i) for i, holder in enumerate(holders, 1)]
    needles = {'root': w.combine(*shares)}
    for share in shares:
        needles |= {f'share {share[0]}': share[1:], f'text of share {share[0]}': sender.compact(list(share))[8:-1]}
    enclave.send(holders[0])
    left = found(enclave.process.pid, needles)
    w.ok('the search finds a shard that waits', left == {'share 1'}, left)
    w.succeeds('unlocked', enclave.send(holders[1]), 'unlocked')
    left = found(enclave.process.pid, needles)
    w.ok('nothing is left after the unlock', not left, left)
    for holder in holders:
        done = enclave.send(holder, 'keyring.asc', '-k', '2', '--out', 'new.json', verb='rotate-holders')
    w.succeeds('rotated', done, 'epoch 1')
    enclave.bundle = 'new.json'
    needles |= {f'new share {i}': enclave.shard(holder, i)[1:] for i, holder in enumerate(holders, 1)}
    left = found(enclave.process.pid, needles)
    w.ok('nothing is left after a rotation', not left, left)
    enclave.stop()


w.main(test)
