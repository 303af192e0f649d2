#!/usr/bin/python3
"""Nothing vanishes from a folder of backups. The argument names a part."""
import glob
import os
import shutil
import signal
import sys
import time
from pathlib import Path

from harness import simulator_control as control
from harness.constellation import vaults
from harness.reference import Reference, end, ok, play, policy, refused, said, skip, works
from harness.simulator_control import IS_SIMULATED
from stepped import take

HOUR_S = 3600


def kept(folder='backups'):
    return sorted(glob.glob(folder + '/2*'))


def back_up(team):
    """Returns what the command has said. Only its own backup stays for being new."""
    return said(team.at('ann', 'constellation', 'backup', 'backups', '--keep', '1'))


def create(team, name):
    team.does('agent1', 'key', 'create', '--type=aes256_gcm', '--name', name, '--policy', policy('transit'))


def damage(path, at):
    data = bytearray(Path(path).read_bytes())
    data[at] ^= 1
    Path(path).write_bytes(data)


def check_stays(team, what, change, cause):
    back_up(team)
    before = kept()
    change()
    told = back_up(team)
    ok(f'the last backup stays after {what}, and the command says why',
       kept()[:-1] == before and f'{before[-1]} stays until' in told and cause in told, told, kept())


def check_goes(team, what, change):
    back_up(team)
    before = kept()
    change()
    told = back_up(team)
    ok(f'the same backups stay after {what}', kept()[:-1] == before[:-1] and 'stays' not in told, told, kept())


def vanished(team):
    agent = team.agent()

    def request(method, route, body=None):
        status, answer = agent.http(method, '/v1/secret/' + route, body)
        assert status // 100 == 2, answer

    def write_secret():
        request('POST', 'data/db', '{"data": {"password": "x"}}')

    def request_key(name):
        status, answer = agent.http('POST', '/v1/transit/keys/' + name, '{}')
        assert status // 100 == 2, answer

    def replace_key():
        agent.http('POST', '/v1/transit/keys/orders/config', '{"deletion_allowed": true}')
        agent.http('DELETE', '/v1/transit/keys/orders')
        request_key('orders')

    def replace_secret():
        request('DELETE', 'metadata/db')
        write_secret()

    request_key('orders')
    write_secret()
    write_secret()
    check_goes(team, 'a new key', lambda: create(team, 'invoices'))
    check_goes(team, 'a rotation', lambda: team.does('agent1', 'key', 'rotate', '--key=invoices'))
    check_goes(team, 'a new version of a secret', write_secret)
    check_stays(team, 'a version is retired',
                lambda: team.does('agent1', 'key', 'rotate', '--key=invoices', '--min-version=2'), 'part of invoices')
    check_stays(team, 'a deletion', lambda: team.does('agent1', 'key', 'delete', '--key=invoices'), 'part of invoices')
    check_stays(team, 'a name is given to another key', replace_key, 'part of orders')
    check_stays(team, "a secret's version is destroyed", lambda: request('POST', 'destroy/db', '{"versions": [2]}'),
                'part of secret/db')
    check_stays(team, 'a secret is removed and written again', replace_secret, 'part of secret/db')
    check_goes(team, 'the new secret outgrows the removed one', lambda: [write_secret() for _ in range(4)])
    check_stays(team, 'a secret is removed and rewritten to a higher version',
                lambda: [replace_secret(), *(write_secret() for _ in range(6))], 'part of secret/db')

    team.does('ann', 'key', 'create', '--type=p256', '--name=outside', '--descriptor=outside.key')
    team.untrack('outside.key')
    deletion = 'key', 'delete', '--key', './outside.key'
    check_stays(team, 'an untracked key is deleted',
                lambda: team.does('ann', *deletion, *team.approval('ann', *deletion)), 'a key that no record names')
    check_stays(team, 'its ledger is damaged', lambda: damage(kept()[-1] + '/ledger', -1), 'cannot be compared')
    ok('the ledger hides the names', b'orders' not in Path(kept()[-1], 'ledger').read_bytes())
    agent.process.kill()


def full_disk(team):
    if not IS_SIMULATED:
        return skip('a full disk and a wrong clock', 'waiting for hours needs the simulator')

    def maintain():
        return said(team.at('maintainer', 'maintain', '--once', '--backup=backups', '--keep=1',
                            env=control.on_node('keeper')))

    create(team, 'orders')
    needed = take(days_ago=40).good
    team.does('agent1', 'key', 'delete', '--key=orders')
    maintain()
    create(team, 'invoices')
    since = time.gmtime(time.time() + 120 - 30 * 24 * HOUR_S)
    Path(needed, 'needed-since').write_text(time.strftime('%FT%TZ', since))
    control.arm('full-disk on=keeper for=900000')
    control.arm('clock-skew on=keeper by=240000 for=900000')
    told = maintain()
    ok("a full disk costs no backup that has expired only by the maintainer's clock",
       'DISK_FULL' in told and needed in kept(), told)
    time.sleep(180)
    told = maintain()
    ok("it goes once the vaults' clocks agree", needed not in kept() and len(kept()) == 1, told, kept())
    control.end_faults()


def off_site(team):
    def upload():
        team.at('maintainer', 'maintain', '--once', '--backup=backups', '--after=cp -r "$PLEIAD_BACKUP" off-site')

    def verify(folder='off-site'):
        return team.at('ann', 'constellation', 'backup', '--verify', folder)

    os.mkdir('off-site')
    create(team, 'orders')
    os.kill(next(iter(vaults().values()))['vault_pid'], signal.SIGKILL)
    upload()
    refused('the newest backup must have every vault', verify(), 'BACKUP_PARTIAL')
    team.does('ann', 'dev', 'up', '--no-maintainer')
    upload()
    works('an older one may lack a vault that was down, if it lacks no item', verify())
    shutil.move(glob.glob(kept('off-site')[0] + '/*.backup')[0], 'missing')
    refused('but not a file that it once had', verify(), 'BACKUP_PARTIAL', '1 of 2 backups')


PARTS = vanished, full_disk, off_site
play(lambda: {part.__name__: part for part in PARTS}[sys.argv[1]](Reference()), end)
