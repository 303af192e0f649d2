#!/usr/bin/python3
"""Keys are destroyed and two hosts are replaced between two backups, so the older one has more keys."""
import json
import os
import shutil

from harness.disaster import (BEN, ann, approved, backup, create, deploy, end, lose, ok, play, pleiad, read, recover,
                              refused, said, signature, untouched, vaults)


def beside(older, folder):
    shutil.copytree(older, os.path.join(folder, os.path.basename(older)))
    return folder


def test():
    dee, eli, _ = deploy()
    for name in 'kept', 'first', 'second':
        create(name, 'ed25519', '--replicas', '4')
    create('single', 'ed25519', '--replicas', '1')
    signed, older = signature('kept'), backup()
    for name in 'first', 'second':
        pleiad('key', 'delete', '--key', name, *approved('delete', name))
        pleiad('key', 'destroy', '--key', name, '--yes', *approved('destroy', name))
    holder = json.loads(read('.pleiad/keys/single.key'))['vaults'][0]['vault_id']
    lose([holder, next(vault for vault in vaults() if vault != holder)])
    ann('repair', '--all', '--accept-loss')
    backup('lacking')
    pleiad('repair', '--give-up', '--key', 'single')
    newest = backup()
    shutil.copytree(newest, 'unindexed/' + os.path.basename(newest), ignore=shutil.ignore_patterns('index'))
    lose(list(vaults()), dee, eli)

    refused('a backup that lacks a lost key does not hide the one that has it', recover(dee, beside(older, 'lacking')),
            older[len('backups'):], 'lacks items that the team had not deleted', 'name one of them')
    refused('nor does one that cannot show what it lacks', recover(dee, beside(older, 'unindexed')),
            'no readable index', 'name one of them')
    ok('no successor has used up its restore', untouched())
    recover(dee)
    done = recover(eli)
    ok('otherwise the newest backup is restored', done.returncode == 0 and done.stdout.count('restored in') == 4 and
       done.stderr.count(f'1 keys in {newest}') == 4 and os.path.isdir(older), said(done))
    done = ann('constellation', 'confirm', *BEN)
    ok('and its key works', 'The restore of 4 vaults is confirmed' in done.stdout and signature('kept') == signed,
       said(done))


play(test, end)
