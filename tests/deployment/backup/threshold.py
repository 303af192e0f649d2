#!/usr/bin/python3
"""Backups of threshold keys: of all vaults or some, and also older than a rotation or reshare."""
from harness.disaster import (BEN, ann, backup, deploy, desks, end, lose, ok, play, pleiad, recover, refused, said,
                              vaults, verify)
from harness.threshold_pair import Pair, reshare_by_quorum

FRESH = '--fresh',


def restore(vault_ids, custodians, folder):
    lose(vault_ids, *custodians)
    done = [recover(custodian, folder) for custodian in custodians] + [ann('constellation', 'confirm', *BEN)]
    ok(f'{len(vault_ids)} vaults are restored and confirmed', not any(d.returncode for d in done) and
       done[1].stdout.count('restored in') == len(vault_ids) and 'stays frozen' not in done[2].stderr, *map(said, done))


def repair(pairs):
    done = ann('repair', '--all')
    ok('a repair succeeds', done.returncode == 0, said(done))
    for keys in pairs:
        keys.is_healthy(f'{keys.signer} and {keys.data} are as before')


def all_lost(custodians, same, changed):
    same.rotate()
    done = verify(backup('all'))
    ok('a backup has every member', done.returncode == 0 and done.stdout.count(' 4 keys') == 4, said(done))
    changed.rotate()  # This version is derived, so the repair brings it back.
    restore(list(vaults()), custodians, 'all')
    ok('restored members sign, wrap and unwrap at once', same.works())
    repair([same, changed])


def some_outdated(count, custodians, rotated, reshared):
    """Enough members survive with the newest shares."""
    backup(f'of-{count}')
    rotated.rotate(options=FRESH)
    pleiad('key', 'reshare', '--key', reshared.signer)
    restore(list(vaults())[:count], custodians, f'of-{count}')
    ok('the keys stay usable', reshared.signs() and rotated.unwraps() and (count > 1 or rotated.signs()))
    for name in *rotated.names, reshared.signer:
        done = ann('drill', '--key', name)
        ok(f'a drill of {name} reports them', done.returncode != 0 and 'repair' in said(done), said(done))
    repair([rotated, reshared])


def survivor_ahead(custodians, keys):
    backup('of-3')
    keys.rotate(options=FRESH)
    restore(list(vaults())[:3], custodians, 'of-3')
    keys.forget_rotation()
    for name in keys.names:
        refused('a repair gives up no share that is newer', ann('repair', '--key', name), 'newer share', '--force')
        refused('nor does one administrator', ann('key', 'reshare', '--key', name, '--force', '-v'),
                'takes 2 administrators')
        done = reshare_by_quorum(name, '--force')
        ok('the quorum does', done.returncode == 0, said(done))
    keys.rotate()
    repair([keys])
    for vault_id in list(vaults()):
        desks.stop(vault_id)
    pleiad('dev', 'up')
    keys.is_healthy('they rotate again, and survive a restart')


def all_outdated(custodians, keys):
    """The descriptors are newer than anything that the vaults have."""
    pleiad('dev', 'up', '--add', '1', *BEN)
    backup('of-5')
    keys.rotate(options=FRESH)
    keys.forget_rotation()
    done = [reshare_by_quorum(name, '--replace', desks.holders(name)[0]) for name in keys.names]
    done.append(reshare_by_quorum(keys.signer, '--threshold', '3'))
    ok('the members and the threshold change after a backup', not any(d.returncode for d in done), *map(said, done))
    restore(list(vaults()), custodians, 'of-5')
    done = ann('repair', '--all')
    reports = ''.join(line for line in done.stdout.splitlines() if "lack the key's last version" in line)
    ok('a repair reports the lost versions', all(name in reports for name in keys.names), said(done))
    ok('the earlier ones work', keys.works())
    keys.rotate()
    repair([keys])


def retired(custodians):
    """The backup is older than the retirements, and a replica has missed a rotation since."""
    counts = {'single': '1', 'pair': '2'}
    for name, count in counts.items():
        pleiad('key', 'create', '--type', 'p256', '--name', name, '--replicas', count)
        pleiad('key', 'rotate', '--key', name)
    backup('unretired')
    for name in counts:
        pleiad('key', 'rotate', '--key', name, '--min-version', '2')
    pleiad('key', 'rotate', '--key', 'single')
    desks.stop(desks.holders('pair')[1])
    refused('a rotation misses a replica', ann('key', 'rotate', '--key', 'pair'), 'REPLICA_LAGS')
    lose(list(vaults()), *custodians)
    done = [recover(custodian, 'unretired') for custodian in custodians] + [ann('constellation', 'confirm', *BEN)]
    frozen = ''.join(line for line in said(done[-1]).splitlines() if 'retires versions' in line)
    for name in counts:
        ok(f'{name} stays frozen, since its backup allows a retired version', name in frozen, *map(said, done))


def test():
    custodians = deploy('--threshold', '2')[1:]
    first, second = Pair('first'), Pair('second')
    all_lost(custodians, first, second)
    for count in 1, 2:
        some_outdated(count, custodians, first, second)
    survivor_ahead(custodians, first)
    all_outdated(custodians, second)
    retired(custodians)


play(test, end)
