#!/usr/bin/python3
"""All four vaults are lost, and two of three custodians restore them."""
import json
import os
import shutil

from harness.disaster import (ann, backup, binary, create, desks, end, files, fresh_desk, lose, ok, play, pleiad, read,
                              recover, recovers, refused, roster, said, sign, signature, split, three, until, untouched,
                              vaults, verify, write)

SIGNING, SECRET = 'release-signing-7f3a', 'database-password-91c2'


def rewrite(path, change):
    write(path, ''.join(change(read(path).splitlines(True))))


def flipped(lines):
    page = lines[2]
    at = len(page) // 4
    return lines[:2] + [page[:at] + ('B' if page[at] == 'A' else 'A') + page[at + 1:]] + lines[3:]


def faulty(good, other):
    """Copies of a backup with one fault each, and the error that names it."""
    name = os.path.basename(files(good)[0])
    theirs = read(f'{other}/{name}').splitlines(True)
    for what, code, spoil in [
        ('an altered page', 'DAMAGED', lambda path: rewrite(path, flipped)),
        ('a truncated file', 'PARTIAL', lambda path: os.truncate(path, os.path.getsize(path) - 100)),
        ('a missing last page', 'PARTIAL', lambda path: rewrite(path, lambda lines: lines[:-1])),
        ('a missing first page', 'PARTIAL', lambda path: rewrite(path, lambda lines: lines[:1] + lines[2:])),
        ('a missing vault', 'PARTIAL', os.remove),
        ("another backup's file", 'MIXED', lambda path: write(path, ''.join(theirs))),
        ("another backup's page", 'MIXED', lambda path: rewrite(path, lambda lines: lines[:-1] + theirs[-1:])),
        ("another vault's file", 'MIXED', lambda path: shutil.copy(files(good)[1], path)),
        ('an altered root of trust', 'DAMAGED', lambda path: write('faulty/authority/root.pem', 'x')),
    ]:
        shutil.rmtree('faulty', ignore_errors=True)
        shutil.copytree(good, 'faulty')
        spoil(f'faulty/{name}')
        yield what, 'BACKUP_' + code


def test():
    desks.found('--witnesses')
    refused('without custodians there is no backup', ann('constellation', 'backup', 'backups'), 'BACKUP_CUSTODIANS')
    dee, eli, fay = three()
    create(SIGNING)
    create('data', 'aes256_gcm')
    split(SECRET)
    signed, blob = signature(SIGNING), binary('wrap', '--key', 'data', data=b'earlier')
    desks.join('stranger')
    refused('a caller who is no member gets none', desks.at('stranger', 'constellation', 'backup', 'stolen'),
            'TEAM_MEMBER')
    earlier, newest = backup(), backup()
    done = verify('backups')
    ok('backups verify without a folder or a vault', done.returncode == 0 and done.stdout.count('  vault ') == 8,
       said(done))
    everything = ''.join(read(os.path.join(top, name)) for top, _, names in os.walk(newest) for name in names
                         if name.endswith(('.json', '.backup', '.pem')))
    instance = json.loads(read('.pleiad/team.json'))['instance_id']
    ok('they have the rosters and the configuration, and no name or secret', 'pleiad_config' in everything and
       'pleiad-roster-1' in everything and not any(s in everything for s in (SIGNING, SECRET, instance, 'PRIVATE KEY')))
    for what, code in faulty(newest, earlier):
        refused(f'{what} is named', verify('faulty'), code, 'faulty/')
    refused('nothing is restored while the vaults are listed', recover(dee), 'BACKUP_SUCCESSOR')

    lose(list(vaults()), dee, fay)
    for name in 'abc':
        create(name)
    backup('backups', '--keep', '1')
    ok('new keys in the successors do not displace the last backup of the lost vaults',
       os.path.exists(newest) and not os.path.exists(earlier), os.listdir('backups'))
    refused('a faulty backup is not restored', recover(dee, 'faulty'), 'BACKUP_DAMAGED')
    ok('and no vault has heard of it', untouched())
    done = recover(dee)
    ok('one custodian is too few', done.returncode == 0 and done.stdout.count('1 of 2 parts') == 4, said(done))
    refused('so there is nothing to confirm', ann('constellation', 'confirm'), 'BACKUP_UNRESTORED')
    done = recover(fay)
    ok('the second restores each vault', done.returncode == 0 and done.stdout.count('restored in') == 4, said(done))
    refused('the keys are frozen', ann('sign', '--key', SIGNING, '--json'), 'frozen', 'constellation confirm')

    done = ann('constellation', 'confirm', '--out', 'confirm.json')
    dates = {json.loads(read(path).splitlines()[0])['parts']['statement']['date'] for path in files(newest)}
    shown = said(desks.at('ben', 'approval', 'show', 'confirm.json')).split('In full:')[0]
    ok("the quorum is shown the backup's date", done.returncode == 0 and shown.count('UNFREEZE') == 4 and
       all(date in shown for date in dates), said(done), shown)
    ok('one administrator unfreezes nothing', 'restored' not in roster() and not signature(SIGNING))
    pleiad('team', 'apply', sign('confirm.json'))
    done = ann('constellation', 'confirm')
    ok('the quorum does', done.returncode == 0 and until(lambda: signature(SIGNING) == signed), said(done))
    ok('earlier ciphertexts and secrets open', binary('unwrap', '--key', 'data', data=blob) == b'earlier' and
       recovers(SECRET))
    advice = json.loads(ann('status', '--json').stdout)['advice']
    ok('their names are pinned before any repair', not any('the name is' in piece['text'] for piece in advice), advice)
    laptop = fresh_desk('laptop')
    ok('a fresh desk finds the keys by name', signature(SIGNING, laptop) == signed and recovers(SECRET, laptop))
    done, drilled = ann('repair', '--all'), ann('drill', '--all')
    ok('a repair leaves every key healthy', done.returncode == drilled.returncode == 0, said(done), said(drilled))
    backup('backups', '--keep', '1')
    ok('once it is restored, that backup is removed', not os.path.exists(newest), os.listdir('backups'))


play(test, end)
