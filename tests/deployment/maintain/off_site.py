#!/usr/bin/python3
"""The guide's commands copy backups to an S3 server, and restore from there after the whole site is lost."""
import glob
import os
import re
import shutil

from harness import hosts, object_storage
from harness.object_storage import from_guide

if not object_storage.install():
    hosts.skip_all('micromamba is not installed')
from harness.reference import CUSTODIANS, Reference, end, ok, play, policy, said, skip  # noqa: E402
from harness.constellation import stop, vaults  # noqa: E402
from harness.maintainer import Service, eventually, is_safe  # noqa: E402
from harness.agents import isolate, must, start  # noqa: E402

ADDRESS = '127.0.0.1:9000'


def back_up(team):
    server = object_storage.serve(start, ADDRESS)
    team.does('agent1', 'kv', 'put', 'secret/db', '--policy', policy('kv'), input='{"password": "kept"}')
    service = Service(team, '--backup=backups', '--after', from_guide("^PLEIAD_AFTER='(.*?)'$"))
    ok('a backup is uploaded', eventually(lambda: is_safe(team)) and glob.glob('objects/*/*/*.backup'), service.log())
    server.kill()
    team.does('cy', 'key', 'split', '--name=db', input='a secret')
    team.does('ben', 'key', 'create', '--type=aes256_gcm', '--name=data')
    ok('new keys are at risk while the server is down', service.fails('upload') and not is_safe(team), service.log())
    object_storage.serve(start, ADDRESS)
    ok('they are uploaded when it returns', eventually(lambda: is_safe(team)), service.log())
    return service


def lose_site(team, service):
    """The disaster interrupts an upload."""
    service.kill()
    team.does('ann', 'constellation', 'backup', 'backups')
    last = max(glob.glob('backups/2*'))
    os.remove(glob.glob(last + '/*.backup')[0])
    must('rclone', 'copy', last, 'offsite:pleiad-backups/' + os.path.basename(last))
    shutil.rmtree('backups')
    for vault in vaults():
        stop(vault)
    team.does('ann', 'dev', 'up', *(f'--replace={number}' for number in range(1, 5)))


def restore(team):
    team.join('maintainer')
    service = Service(team, '--backup=later')
    ok('the maintainer waits for the restore',
       eventually(lambda: service.metric('maintain_awaiting_restore')) and not glob.glob('later/2*'), service.log())
    must('sh', '-c', from_guide('^(rclone copy offsite:.*?)$'))
    for custodian in CUSTODIANS[:2]:
        team.join(custodian)
        done = team.at(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
        older = re.search(r'--backup (backups/\w+)', done.stderr)
        ok('the half-uploaded backup is refused, and the last whole one is named', older, said(done))
        done = team.at(custodian, 'constellation', 'recover', '--backup', older[1], '--yes')
        ok(f'{custodian} restores that one', done.returncode == 0, said(done))
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    for who in 'ben', 'cy', 'agent1', 'agent2':
        team.join(who)
    team.follow_restore()
    ok('the maintainer does the rest', eventually(lambda: is_safe(team)), service.log())


def test():
    if not isolate():
        return skip('backups in object storage', 'no network of its own can be made here')
    object_storage.configure(ADDRESS)
    team = Reference()
    service = back_up(team)
    blob = team.does('ben', 'wrap', '--key=data', input='text')
    lose_site(team, service)
    restore(team)
    ok('everything opens', team.does('ben', 'unwrap', '--key=data', input=blob) == 'text' and
       team.does('cy', 'key', 'recover', '--key=db') == 'a secret' and
       'kept' in team.does('agent2', 'kv', 'get', 'secret/db'))


play(test, end)
