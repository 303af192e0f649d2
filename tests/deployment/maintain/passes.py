#!/usr/bin/python3
"""Which changes in real vaults make the maintainer take a backup, and when an upload counts."""
import glob
import time

from harness.reference import Reference, end, ok, play, policy, refused, said, skip
from harness.simulator_control import IS_SIMULATED


def maintain(team, *options):
    return team.at('maintainer', 'maintain', '--once', '--backup=backups', *options)


def takes_backup(team):
    return 'complete and rehearsed' in said(maintain(team))


def uploads(team):
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=release')
    for what, command in ('is killed', 'kill -KILL $$'), ('takes too long', 'exec sleep 600'):
        refused(f'an upload that {what} fails', maintain(team, '--wait=3', '--after=' + command), 'BACKUP_UPLOAD')
    ok('the key does not count as backed up', team.status()['not_backed_up'] == 1)
    ok('until a backup succeeds', takes_backup(team) and team.status()['not_backed_up'] == 0)


def changes(team):
    for what, *command in (
            ('a new key', 'agent1', 'key', 'create', '--type=aes256_gcm', '--name=old', '--policy', policy('transit')),
            ('a derived version', 'agent1', 'key', 'rotate', '--key=old'),
            ('a retired version', 'agent1', 'key', 'rotate', '--key=old', '--min-version=2'),
            ('a deletion', 'agent1', 'key', 'delete', '--key=old'),
            ('a withdrawn right', 'ann', 'key', 'disallow', '--key=release', '--to=ann', '--op=sign'),
            ('a freeze', 'ann', 'key', 'freeze', '--key=release'),
            ('a suspension', 'ann', 'team', 'suspend', 'agent2')):
        team.does(*command)
        ok(f'{what} causes one backup', takes_backup(team) and not takes_backup(team))


def secrets(team):
    if not IS_SIMULATED:
        return skip('hourly backups', 'waiting for hours needs the simulator')
    team.does('agent1', 'kv', 'put', 'secret/db', input='{"password": "first"}')
    maintain(team)
    team.does('agent1', 'kv', 'put', 'secret/db', input='{"password": "second"}')
    ok('a changed secret causes no backup at once', not takes_backup(team))
    hourly = max(glob.glob('backups/2*'))
    time.sleep(3600)
    ok('but it does after an hour', takes_backup(team))
    team.does('ann', 'constellation', 'backup', 'backups', '--keep=1')
    ok("a person's backup in that folder keeps the last one of each hour", hourly in glob.glob('backups/2*'))


def test():
    team = Reference()
    for part in uploads, changes, secrets:
        part(team)


play(test, end)
