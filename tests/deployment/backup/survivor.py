#!/usr/bin/python3
"""Three of four vaults are lost. What changed after the backup stays frozen, and all else works as before."""
import json
import os

from harness.disaster import (BEN, ann, approved, backup, create, deploy, desks, end, files, format_disk, fresh_desk,
                              lose, luks, ok, play, pleiad, read, recover, recovers, refused, roster, said, signature,
                              split, vaults, write)

EVERYWHERE = 'ed25519', '--replicas', '4'


def states(name):
    return sorted(v['state'] for v in json.loads(ann('drill', '--key', name, '--json').stdout)['vaults'])


def change_keys():
    pleiad('key', 'freeze', '--key', 'frozen')
    pleiad('key', 'freeze', '--descriptor', write('unrecorded.key', read('.pleiad/keys/unrecorded.key')))
    pleiad('key', 'freeze', '--key', 'elsewhere')
    for name in 'deleted', 'destroyed':
        pleiad('key', 'delete', '--key', name, *approved('delete', name))
    pleiad('key', 'destroy', '--yes', '--key', 'destroyed', *approved('destroy', 'destroyed'))
    pleiad('key', 'disallow', '--to', 'ann', '--op', 'sign', '--key', 'narrowed')
    pleiad('key', 'rotate', '--key', 'rotated')


def test():
    dee, eli, fay = deploy()
    format_disk()
    for name in 'same', 'frozen', 'unrecorded', 'deleted', 'destroyed', 'narrowed', 'rotated', 'before':
        create(name, *EVERYWHERE)
    create('elsewhere', 'ed25519', '--replicas', '1')
    split('secret')
    pleiad('key', 'freeze', '--key', 'before')
    policy = desks.policy_of('same')
    policy['lifecycle'] = {'recoverable': False, 'replicas': 1}
    create('fleeting', 'ed25519', '--replicas', '1', '--policy', desks.policy_file(policy))
    done = ann('constellation', 'backup', 'backups')
    ok('a backup says how many keys it leaves out', done.returncode == 0 and ', 1 keys left out' in done.stdout and
       'lifecycle.recoverable' in done.stderr, said(done))
    signed = signature('same')
    change_keys()
    rotated = signature('rotated')

    lost = desks.holders('elsewhere') + desks.holders('fleeting')
    survivor = next(v for v in vaults() if v not in lost)
    lose([v for v in vaults() if v != survivor], eli, fay)
    first = sorted(os.listdir('backups'))[0]
    for _ in range(2):
        last = backup('backups', '--keep', '1')
    ok('backups of the empty successors do not displace the last full one', len(files(last)) == 4 and
       sorted(os.listdir('backups')) == [first, os.path.basename(last)], os.listdir('backups'))
    recover(eli)
    done = recover(fay)
    ok('only the lost vaults are restored', done.returncode == 0 and done.stdout.count('restored in') == 3, said(done))
    refused('a member who is no administrator confirms nothing', desks.at(eli.folder, 'constellation', 'confirm'),
            'TEAM_ROLE')
    with desks.paused([survivor]):
        refused('nor does anybody while the survivor is silent', ann('constellation', 'confirm', *BEN), 'later changes')
    ok('so the roster has no confirmation', 'restored' not in roster())

    done = desks.at(fresh_desk('laptop'), 'constellation', 'confirm', *BEN)
    ok('a desk that knew no key confirms the restore', done.returncode == 0, said(done))
    for name, cause in [('frozen', 'surviving vault'), ('unrecorded', 'surviving vault'), ('deleted', 'deleted it'),
                        ('narrowed', 'another policy'), ('elsewhere', "team's record"), ('destroyed', '')]:
        line = next((line for line in done.stderr.splitlines() if f' {name} stays frozen' in line), None)
        ok(f'the key "{name}" stays frozen', line and cause in line and not signature(name), line)
    ok('in every vault', all('active' not in states(name) for name in ('frozen', 'unrecorded', 'deleted', 'elsewhere'))
       and states('narrowed') == ['active'] + ['frozen'] * 3, states('narrowed'))
    ok('so does one that was frozen before the backup', states('before') == ['frozen'] * 4, states('before'))
    ok('the others work', states('same') == ['active'] * 4 and signature('same') == signed and recovers('secret'))
    done = luks('open')
    ok('a LUKS token finds the successors', done.returncode == 0, said(done))
    ok('a key that was not recoverable is lost', not signature('fleeting'))
    refused('a key that exists cannot be given up', ann('repair', '--key', 'same', '--give-up'), 'may still have')
    refused('a repair says how to give up a lost one', ann('repair', '--key', 'fleeting'), '--give-up')
    done = [ann('repair', '--key', 'fleeting', '--give-up'),
            ann('key', 'create', '--type', 'p256', '--name', 'fleeting')]
    ok('which frees its name', not any(d.returncode for d in done), *map(said, done))
    done = ann('key', 'unfreeze', '--key', 'frozen', *approved('unfreeze', 'frozen'))
    ok('the quorum approves acts on restored copies', done.returncode == 0 and states('frozen') == ['active'] * 4,
       said(done))
    done = ann('repair', '--key', 'rotated')
    ok('a repair gives the restored copies a later version', done.returncode == 0 and
       signature('rotated') == rotated and
       {v['version'] for v in json.loads(pleiad('drill', '--key', 'rotated', '--json'))['vaults']} == {2}, said(done))

    lose([next(v for v in vaults() if v != survivor)])
    done = [ann('repair', '--key', name) for name in ('same', 'secret')]
    ok('restored keys survive the next loss too', not any(d.returncode for d in done) and
       states('same') == ['active'] * 4 and recovers('secret'), *map(said, done))


play(test, end)
