#!/usr/bin/python3
"""Every command is killed at ever later moments and repeated, and so are the vaults. Keys span several pages."""
import itertools
import json
import os
import subprocess

from harness.disaster import (BEN, ann, backup, binary, create, deploy, desks, end, files, fresh_desk, lose, ok, play,
                              pleiad, read, recover, recovers, said, signature, split, statuses, stop, until, vaults,
                              verify)
from harness.killing import CHANGES, MESSAGES, can_kill, kill
from harness.reference import HOME

LARGE = 'x' * 60000


def killed(command, points, step=1):
    """Runs the command until it is no longer killed. Yields after each run that was."""
    for moment in itertools.count(1, step):
        done = command(kill(points, moment))
        if done.returncode != -9:
            ok(f'after {moment // step} interruptions the command succeeds', done.returncode == 0 and moment > 1,
               said(done))
            return
        yield


def restart():
    for vault_id in vaults():
        stop(vault_id)
    pleiad('dev', 'up')


def record_names():
    return set(subprocess.check_output([os.environ['RECORD_NAMES'], HOME], text=True).split())


def taking():
    def take(env):
        return ann('constellation', 'backup', 'backups', '--keep', '1', env=env)

    backup()
    for points, step in (CHANGES, 2), (MESSAGES, 5):
        ok('a killed backup always leaves a whole one', all([verify('backups').returncode == 0
                                                             for _ in killed(take, points, step)]))
    ok('and the next one removes what it left', len(os.listdir('backups')) == 1, os.listdir('backups'))
    path = backup()
    ok('batches of several pages occur', '"continues":true' in read(files(path)[0]))


def restoring(dee, eli):
    recover(dee)
    restart()
    done = recover(eli)
    ok('a restart forgets the parts', done.stdout.count('1 of 2 parts') == 4, said(done))
    restarted = False
    for _ in killed(lambda env: recover(dee, env=env), MESSAGES, 4):
        if not restarted and any(status['pages'] > 1 and not status['complete'] for status in statuses()):
            restart()
            restarted = recover(eli).returncode == 0
    ok('a vault that restarts between pages goes on', restarted and all(s['complete'] for s in statuses()), statuses())
    restart()
    ok('repeating a finished restore changes nothing', recover(eli).stdout.count('restored in') == 4)


def test():
    if not can_kill('interrupted backups', ok):
        return
    dee, eli, _ = deploy()
    create('signing', 'ed25519', '--replicas', '3')
    create('data', 'aes256_gcm')
    split('secret')
    for i in range(12):
        pleiad('key', 'split', '--name', f'large-{i}', '-k', '2', '-n', '4', input=LARGE)
    blob = binary('wrap', '--key', 'data', data=b'first')
    pleiad('key', 'rotate', '--key', 'data')
    pleiad('key', 'reshare', '--key', 'secret')
    signed = signature('signing')
    taking()
    pleiad('key', 'freeze', '--key', 'large-1')
    before = record_names()

    lose(list(vaults()), dee, eli)
    restoring(dee, eli)
    for _ in killed(lambda env: ann('constellation', 'confirm', *BEN, env=env), MESSAGES, 41):
        pass
    restart()
    ok('every vault has unfrozen its keys, and remembers that', until(lambda: all(s['confirmed'] for s in statuses())))
    laptop = fresh_desk('laptop')
    ok('they work', signature('signing', laptop) == signed and recovers('secret', laptop) and
       desks.at(laptop, 'key', 'recover', '--key', 'large-11').stdout == LARGE and
       binary('unwrap', '--key', 'data', data=blob) == b'first')
    ok('apart from one that only the wanted state shows as frozen',
       'frozen' in ann('key', 'recover', '--key', 'large-1').stderr)
    done = ann('repair', '--all')
    ok('nothing is left to repair', done.returncode == 0, said(done))
    counts = json.loads(pleiad('constellation', 'backup', 'later', '--json'))
    after = record_names()
    reports = {name for name in after if name.startswith('pleiad.r.')}  # attempts to confirm differ in their date
    ok('the restore has added only its own records', reports and
       after == before | reports | {'pleiad.losses', 'pleiad.followed.ann', 'pleiad.followed.ben'}, before ^ after)
    ok("and the predecessors' records are gone", {vault['records'] for vault in counts} == {len(after)}, counts, after)


play(test, end)
