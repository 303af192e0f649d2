#!/usr/bin/python3
"""Keys without a record stay frozen if the one surviving vault shows a later change."""
import glob

from harness.disaster import (BEN, ann, approved, backup, create, deploy, desks, end, format_disk, lose, luks, ok, play,
                              pleiad, recover, recovers, refused, roster, said, signature, vaults)


def test():
    dee, eli, fay = deploy()
    format_disk()
    for name in 'same', 'frozen', 'deleted', 'narrowed', 'retired':
        create(name, 'ed25519', '--replicas', '4', '--descriptor', name + '.key')
    for name in 'one', 'twin':
        pleiad('key', 'split', '--name', name, '-k', '2', '-n', '4', '--descriptor', name + '.key',
               input='the secret of ' + name)
    for file in 'disk.img', *glob.glob('*.key'):
        pleiad('key', 'track', file)
        pleiad('key', 'track', file, '--remove', '--out', file + '.untracked')
    pleiad('key', 'rotate', '--key', 'retired.key')
    backup()
    desks.does('ben', 'key', 'freeze', '--key', 'disk.img')  # Ann's folder would remember her own freeze.
    for key in 'frozen.key', 'one.key':
        pleiad('key', 'freeze', '--key', key)
    pleiad('key', 'delete', '--key', 'deleted.key', *approved('delete', 'deleted.key'))
    pleiad('key', 'disallow', '--to', 'ann', '--op', 'sign', '--key', 'narrowed.key')
    pleiad('key', 'rotate', '--key', 'retired.key', '--min-version', '2')
    survivor = next(iter(vaults()))
    lose([v for v in vaults() if v != survivor], dee, fay)
    recover(dee)
    recover(fay)

    done = ann('constellation', 'confirm', *BEN)
    refused('shares that cannot be told apart stop the confirmation', done, 'may be of the same secret', '--force')
    ok('so the roster has none', 'restored' not in roster())
    for cause in 'is frozen', 'is deleted', 'has another policy', 'has retired versions':
        ok(f'the copies of a key that {cause} are named',
           sum('because the replica' in line and cause in line for line in done.stderr.splitlines()) == 3, said(done))
    ok("so are the disk's shares", 'stays frozen, because the matching share' in done.stderr, said(done))
    pleiad('key', 'freeze', '--key', 'one.key')
    done = ann('constellation', 'confirm', '--force', *BEN)
    ok('--force confirms the restore', done.returncode == 0, said(done))
    refused('the disk stays frozen', luks('open'))
    for name in 'frozen', 'deleted', 'narrowed':
        ok(f'the key "{name}" does not sign', not signature(name + '.key'))
    ok('the secret that was frozen again stays so', not recovers('one', key='one.key'))
    with desks.paused([survivor]):
        ok('the restored copies of the others work', signature('same.key') and recovers('twin', key='twin.key'))
    for name in 'narrowed', 'retired':
        ann('key', 'unfreeze', '--key', name + '.key', *approved('unfreeze', name + '.key'))
    with desks.paused([survivor]):
        ok('an unfreeze does not bring the earlier policy back', not signature('narrowed.key'))
        done = ann('sign', '--key', 'retired.key', '--key-version', '1', '--json', input='text')
        ok('nor a retired version', signature('retired.key') and done.returncode, said(done))


play(test, end)
