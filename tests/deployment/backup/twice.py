#!/usr/bin/python3
"""All vaults are lost, the timer backs up their successors, and one of those is lost too."""
import os
import shutil
import time

from harness.disaster import (BEN, ann, backup, create, deploy, end, lose, ok, play, recover, refused, said, signature,
                              untouched, vaults)


def test():
    dee, eli, fay = deploy()
    empty = backup('empty')
    for name in 'precious', 'second':
        create(name, 'ed25519', '--replicas', '4')
    signed, full = signature('precious'), backup()
    lose(list(vaults()))
    backup()
    create('later', 'ed25519', '--replicas', '4')
    time.sleep(1)  # A backup is named after its second.
    few = backup('few')
    lose(list(vaults())[:1], dee, fay)

    refused('files without keys or records are not restored', recover(dee, empty), 'neither keys nor records')
    shutil.copytree(full, 'few/' + os.path.basename(full))
    refused("a successor's few keys do not hide its predecessor's", recover(dee, 'few'), few, 'name one of them',
            'without a confirmed restore')
    ok('no successor has used up its restore', untouched())
    recover(dee)
    done = recover(fay)
    ok('the backup with the lost keys is chosen and named', done.returncode == 0 and
       done.stdout.count('restored in') == 4 and f'2 keys in {full}' in done.stderr, said(done))
    done = ann('constellation', 'confirm', *BEN)
    ok('and they work again', done.returncode == 0 and signature('precious') == signed, said(done))


play(test, end)
