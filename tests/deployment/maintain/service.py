#!/usr/bin/python3
"""The maintainer backs up what is new, and no failure costs the last good backup or goes unreported."""
import ctypes
import glob
import os
import shutil

from harness.reference import Reference, end, ok, play, policy, read, run, said, skip, write
from harness.maintainer import Service, eventually, is_safe
from harness.agents import must

CLONE_NEWNS = 0x20000


def backups(folder='backups'):
    return sorted(glob.glob(folder + '/2*'))


def create(team):
    team.does('ben', 'key', 'create', '--type=ed25519', '--name', team.new_name('key'))


def verifies(team, backup):
    return team.at('ann', 'constellation', 'backup', '--verify', backup).returncode == 0


def in_development(team):
    team.start_maintainer()
    create(team)
    ok('dev up --team backs up a new key', eventually(lambda: is_safe(team)), read('.pleiad/log/maintainer.log'))
    team.does('ann', 'dev', 'up', '--replace=2')
    ok('it repairs after a replacement', eventually(lambda: is_safe(team)), read('.pleiad/log/maintainer.log'))
    team.does('ann', 'dev', 'up', '--no-maintainer')


def uploads(team):
    options = '--backup=backups', '--keep=1', '--wait=3', '--after=. ./upload'
    works = 'test "$1" = "$PLEIAD_BACKUP" && echo "$1" >> uploaded'
    write('upload', works)
    service = Service(team, *options)
    ok('a new folder gets a backup', eventually(lambda: service.metric('maintain_backup_timestamp_seconds')),
       service.log())
    good, = backups()
    service.kill()
    service = Service(team, *options)
    team.does('ben', 'sign', '--key=key-1', input='text')
    service.await_passes(3)
    ok('neither a restart nor a use causes another', read('uploaded').split() == backups() == [good], service.log())
    service.kill()
    team.does('ann', 'constellation', 'backup', 'backups')
    service = Service(team, *options)
    ok("a person's backup does not take the place of an uploaded one",
       eventually(lambda: 'complete and rehearsed' in service.log()) and len(read('uploaded').split()) == 2)
    good = backups()
    for script, cause in ('exit 7', 'status 7'), ('sleep 600', 'within 3 s'):
        write('upload', script)
        create(team)
        ok(f'an upload with `{script}` is reported',
           eventually(lambda: cause in service.log()) and service.fails('upload'), service.log())
    ok('the new keys count as at risk', team.status()['not_backed_up'] == 2)
    write('upload', 'echo backups/2* > during; echo "$1" >> during; mv during listed; exit 1')
    create(team)
    eventually(lambda: os.path.exists('listed'))
    *present, attempt = read('listed').split()
    ok('the good backups stay, and of the attempts only the last',
       verifies(team, good[-1]) and present == [*good, attempt], good, present)
    write('upload', works)
    ok('the service recovers by itself',
       eventually(lambda: service.metric('maintain_failing', 'upload') == 0) and is_safe(team), service.log())
    if shutil.which('promtool'):
        done = run('promtool', 'check', 'metrics', input=read(service.file))
        ok('Prometheus accepts the metrics', done.returncode == 0, said(done))
    service.kill()


def damage(team):
    damaged = backups()[-1]
    with open(glob.glob(damaged + '/*.backup')[0], 'r+b') as file:
        file.seek(-2000, os.SEEK_END)
        file.write(b'AAAAAAAA')
    done = team.at('maintainer', 'maintain', '--once', '--backup=backups', '--metrics=once')
    ok('a damaged backup is reported', done.returncode == 1 and 'total{step="verify"} 1' in read('once'), said(done))
    ok('it is replaced at once', backups()[-1] != damaged and verifies(team, backups()[-1]), said(done))
    write(backups()[-1] + '/backup.json', '')
    done = team.at('maintainer', 'maintain', '--once', '--backup=backups', '--metrics=once')
    ok('so is one that cannot be read at all',
       'total{step="verify"} 1' in read('once') and verifies(team, backups()[-1]), said(done))


def full_disk(team):
    if ctypes.CDLL(None).unshare(CLONE_NEWNS):
        return skip('a full disk', 'nothing can be mounted here')
    must('sh', '-ec', 'mount --make-rprivate /; mkdir small; mount -t tmpfs -o size=4m tmpfs small')
    service = Service(team, '--backup=small', '--keep=1')
    eventually(lambda: service.metric('maintain_backup_timestamp_seconds'))
    good, = backups('small')
    ok('scarce room is reported before anything fails', 'has room for only' in service.log() and
       0 < service.metric('maintain_room_backups') < 100 and not service.metric('maintain_disk_full_total'),
       service.log())
    run('cp', '/dev/zero', 'small/filler')
    os.truncate('small/filler', os.path.getsize('small/filler') - 32768)
    create(team)
    ok('a full disk is reported', service.fails('backup') and 'DISK_FULL' in service.log(), service.log())
    ok('it does not cost the last backup', verifies(team, good) and team.status()['not_backed_up'] == 1)
    os.remove('small/filler')
    ok('backups resume when there is room', eventually(lambda: is_safe(team)), service.log())
    service.kill()
    must('mount', '-o', 'remount,size=32m', 'small')
    shutil.rmtree('small', ignore_errors=True)
    makes_room(team)
    must('umount', 'small')


def makes_room(team):
    def maintain(*options):
        return team.at('maintainer', 'maintain', '--once', '--backup=small', *options)

    team.does('agent1', 'key', 'create', '--type=aes256_gcm', '--name=orders', '--policy', policy('transit'))
    maintain()
    team.does('agent1', 'key', 'delete', '--key=orders')
    ok('the maintainer says which backup is the last with a key', 'lack all or part of orders' in said(maintain()))
    for _ in range(2):
        create(team)
        maintain()
    needed, *_, newest = backups('small')
    run('cp', '/dev/zero', 'small/filler')
    create(team)
    done = maintain('--metrics=once', '--archive=small/archive')
    ok('a full disk costs only the backups of which a later one has everything',
       'DISK_FULL' in said(done) and backups('small') == [needed, newest], said(done), backups('small'))
    ok('it is counted for an alert', 'disk_full_total 1' in read('once'))
    ok('the archive does not take that room', 'leaves the rest of its disk' in said(done), said(done))
    ok('which makes room for the next', maintain().returncode == 0 and is_safe(team))


def test():
    team = Reference()
    for part in in_development, uploads, damage, full_disk:
        part(team)
    team.does('ann', 'dev', 'down')
    done = team.at('maintainer', 'maintain', '--once', '--backup=backups', '--metrics=once')
    ok('an outage is reported', done.returncode == 3 and 'failing{step="vaults"} 1' in read('once'), said(done))


play(test, end)
