#!/usr/bin/python3
"""Kills each ceremony of a sole owner at every STEP-th message and file change, and sometimes all vaults with it.

    kills.py STEP TYPE...
"""
import itertools
import os
import signal
import sys

from joint_keys import PLEIAD, Key, end, ok, play, pleiad, run, said, stop, stray_files, vaults
from harness.killing import CHANGES, MESSAGES, can_kill, kill

STEP = int(sys.argv[1])


def kills(command):
    """Yields after each kill of command(), until it is not killed any more."""
    for points in MESSAGES, CHANGES:
        for n, at in enumerate(itertools.count((STEP + 1) // 2, STEP)):
            done = run(PLEIAD, *command(), env=kill(points, at))
            if n % 5 == 2:
                for vault in vaults():
                    stop(vault)
                pleiad('dev', 'up')
            yield n, f'{points} {at}'
            if done.returncode != -signal.SIGKILL:
                if done.returncode:
                    raise RuntimeError(said(done))
                break


def judge(what, outcomes):
    outcomes = list(outcomes)
    failures = [failure for failure in outcomes if failure]
    ok(f'{what} loses nothing at {len(outcomes) - 2} kills', len(outcomes) > 2 and not failures, *failures[:3])


def generation(kind):
    names = []

    def command():
        names.append(f'{kind}-{len(names)}')
        return ['key', 'create', '--type', kind, '--name', names[-1], '--threshold', '2']

    for _, at in kills(command):
        done = run(PLEIAD, 'key', 'create', '--type', kind, '--name', names[-1], '--threshold', '2')
        made = os.path.exists(f'.pleiad/keys/{names[-1]}.key')
        yield not (made and Key(names[-1], kind, create=False).is_whole()) and f'{at}: {said(done)}'


def reshare(key):
    """The key serves throughout, or else once the command is repeated or a repair has run."""
    order = []

    def command():
        order[:] = ['key', 'reshare', '--key', key.name, '--replace', key.members()[0]]
        return order

    for n, at in kills(command):
        done = run(PLEIAD, *order) if n % 2 else key.call('repair')
        if n % 2:
            key.call('repair')
        replaced = order[-1] not in key.members()
        yield not (done.returncode == 0 and key.is_whole() and (replaced or not n % 2)) and f'{at}: {said(done)}'


def rotation(key):
    for n, at in kills(lambda: ['key', 'rotate', '--key', key.name]):
        done = key.call('key', 'rotate') if n % 4 == 1 else key.call('repair')
        yield not (done.returncode == 0 and key.is_whole()) and f'{at}: {said(done)}'
        if n % 30 == 29:  # the number of versions is limited
            key.__init__(key.name + '-', key.kind)


def test():
    if not can_kill('interrupted ceremonies', ok):
        return
    pleiad('dev', 'up', '--sole-owner', '-n', '5', '--tee', 'sgx,snp')
    for kind in sys.argv[2:]:
        judge(f'the generation of a key of type {kind}', generation(kind))
        key = Key(kind, kind)
        judge('its reshare', reshare(key))
        judge('its rotation', rotation(key))
    run(PLEIAD, 'repair', '--all')
    left = [name for name in stray_files() if name.endswith(('.pending', '.next'))]
    ok('nothing is left unfinished', not left, left)


play(test, end)
