#!/usr/bin/python3
"""The index, the rehearsal, and which backups stay after failures. With --long, also while vaults are down."""
import glob
import hashlib
import json
import os
import shutil
import sys
from pathlib import Path

from harness.disaster import (PLEIAD, Custodian, ann, appoint, create, deploy, desks, end, files, lose, ok, play,
                              pleiad, read, refused, roster, run, said, stop, until, verify)
from harness.reference import constellation
from stepped import once, take

NAME = 'release-signing-7f3a'


def kept(folder='backups'):
    return sorted(glob.glob(folder + '/2*'))


def rehearse(folder='backups', member='ben'):
    return desks.at(member, 'constellation', 'backup', '--rehearse', folder)


def flip(path, at):
    data = bytearray(Path(path).read_bytes())
    data[at] ^= 1
    Path(path).write_bytes(data)


def copy_of(path):
    shutil.rmtree('copy', ignore_errors=True)
    return shutil.copytree(path, 'copy', copy_function=shutil.copyfile)


def unsaved():
    return json.loads(ann('status', '--json').stdout)['not_backed_up']


def index(good, other):
    ok('the index hides the names', NAME.encode() not in Path(good, 'index').read_bytes() and
       NAME in pleiad('constellation', 'backup', '--verify', '--verbose', good))
    for part, at in ('head', 62), ('body', -1):
        flip(copy_of(good) + '/index', at)
        refused(f'anybody notices damage to its {part}', verify('copy'), 'BACKUP_DAMAGED', 'copy/index')
    data = Path('copy/index').read_bytes()
    head = data[:95] + hashlib.sha256(data[159:]).digest()
    Path('copy/index').write_bytes(head + hashlib.sha256(head).digest() + data[159:])
    ok('only a member notices it if the checksums fit', verify('copy').returncode == 0 and
       'BACKUP_DAMAGED' in ann('constellation', 'backup', '--verify', 'copy').stderr)
    shutil.copy(other + '/index', 'copy')
    refused("another backup's index is refused", verify('copy'), 'BACKUP_MIXED')
    os.remove('copy/index')
    refused('so is a copy that has lost its own', verify('copy'), 'lacks the file index')
    no_files = b'pleiad-backup-contents-1\n'
    Path('copy/contents').write_bytes(no_files + hashlib.sha256(no_files).digest())
    done = verify('copy')
    ok('without one, completeness is unknown', done.returncode == 0 and 'completeness unknown' in done.stdout and
       'is complete' not in done.stdout, said(done))


def rehearsal(good):
    done = rehearse(good)
    ok('another member rehearses a backup', done.returncode == 0 and done.stdout.count('  vault ') == 4, said(done))
    flip(files(copy_of(good))[0], -5000)
    refused('but not a damaged one', rehearse('copy'), 'BACKUP_REHEARSAL', 'BACKUP_DAMAGED', '3 of the 4')
    vault, other = roster()['vaults'][:2]
    page = json.loads(read(f'{good}/{vault["vault_id"]}.backup').splitlines()[2])
    pleiad('team', 'invite', '--out', 'invitation.json')
    desks.join('stranger')
    for what, at, member, change, code in [
        ('a caller who is no member', vault, 'stranger', {}, 'denied'),
        ("another vault's page", other, 'ann', {}, 'backup-damaged'),
        ('an altered page', vault, 'ann', {'page': {**page, 'data': page['data'][4:]}}, 'backup-damaged'),
        ('a batch without its start', vault, 'ann', {'continued': True}, 'backup-partial'),
    ]:
        answer = desks.http(at['endpoint'], '/v1/backup/rehearse', {'continued': False, 'page': page, **change}, 'POST',
                            member)
        ok(f'a vault refuses {what}', answer.get('code') == code, answer)


def failures(good):
    create('newer')
    for _ in range(2):
        taken = take(keep=1, stored=lambda: 'fail')
    ok('failed uploads leave the good backup and the newest', taken.error == 'FILE_IO' and taken.good == good and
       len(kept()) == 2, taken, kept())
    for _ in range(2):
        take(keep=1, stored=lambda: 'kill')
    ok('so do killed ones', kept()[0] == good and len(kept()) == 2, kept())
    for _ in range(2):
        taken = take(keep=1, rehearse=lambda: flip(files('backups/.unfinished')[0], -100))
    ok('a backup that fails its rehearsal is not uploaded', taken.error == 'BACKUP_REHEARSAL' and
       'stored' not in taken.steps and taken.good == good and len(kept()) == 3, taken, kept())
    before = sorted(os.listdir('backups'))
    done = run('sh', '-c', 'trap "" XFSZ; ulimit -f 200; exec "$@"', 'sh', PLEIAD, 'constellation', 'backup', 'backups',
               '--keep', '1')
    ok('a file that cannot grow leaves the folder as it was', done.returncode != 0 and '.backup' in done.stderr and
       sorted(os.listdir('backups')) == before, said(done))
    ok('none of them got a receipt', unsaved() == 1)
    taken = take(keep=1, stored=lambda: shutil.copytree(kept()[-1], 'remote/' + os.path.basename(kept()[-1])))
    ok('the next good backup does, and removes them all', unsaved() == 0 and
       os.listdir('backups') == [os.path.basename(taken.good)], taken, os.listdir('backups'))
    ok('its uploaded copy is good too', take('remote', stored=lambda: 'fail').good == kept('remote')[0])


def days():
    made = [take('days', keep=2, keep_days=4, days_ago=ago).good for ago in (9, 2, 2, 1, 0, 0, 0)]
    if len({path[:len('days/20260101')] for path in made}) == 4:  # unless midnight has passed
        ok('the last backup of each recent day stays', kept('days') == [made[i] for i in (2, 3, 5, 6)], made)
    take('ahead', days_ago=-30)
    ok('a backup with a wrong date hides no later one', take('ahead', keep=1).good == kept('ahead')[0])


def outage(dee, eli):
    good = take(keep=1).good
    last = roster()['vaults'][-1]['vault_id']
    taken = take(keep=1, changes=once(lambda: stop(last)))
    ok('a vault that fails midway leaves a backup without an index', taken.error == 'BACKUP_PARTIAL' and
       'stored' not in taken.steps and not os.path.exists(kept()[-1] + '/index'), taken)
    for _ in range(2):
        taken = take(keep=1)
    ok('while it is down, backups that lack no item are uploaded', taken.error == 'BACKUP_PARTIAL' and
       'stored' in taken.steps and taken.good == good and len(kept()) == 2, taken, kept())
    pleiad('dev', 'up')
    until(lambda: ann('constellation', 'status').returncode == 0)
    create('single', 'ed25519', '--replicas', '1')
    older, newer = take().good, take().good
    holder, = constellation.holders('single')
    stop(holder)
    ok('one that lacks an item is not', 'stored' not in take().steps)
    done = rehearse(newer)
    ok('a rehearsal that only lacks a vault may succeed later', done.returncode == 3, said(done))
    flip(f'{newer}/{holder}.backup', -5000)
    done = rehearse(newer)
    ok("but not if that vault's file is damaged", done.returncode == 1 and 'BACKUP_DAMAGED' in done.stderr, said(done))
    lose([holder])
    taken = take(keep=1)
    ok('a key that the vaults have lost fails no backup, but is named', taken.error == 'OK' and
       'cannot restore single: it was lost' in rehearse(member='ann').stderr, taken)
    ok("a damaged backup does not displace the lost vault's last intact one", older in kept(), kept())
    appoint(dee, eli, Custodian('Gus'))
    ok('after a change of custodians, a rehearsal asks for a new backup',
       until(lambda: 'BACKUP_EXPIRED' in rehearse(member='ann').stderr))


def test():
    dee, eli, _ = deploy()
    create(NAME)
    if '--long' in sys.argv:
        days()
        return outage(dee, eli)
    for i in range(3):  # a batch then has several pages
        pleiad('key', 'split', '--name', f'large-{i}', '-k', '2', '-n', '4', input='x' * 60000)
    good = take().good
    index(good, take('other').good)
    rehearsal(good)
    failures(good)


play(test, end)
