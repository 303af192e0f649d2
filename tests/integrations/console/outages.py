#!/usr/bin/python3
"""The console while a vault is silent, and once it returns. TAP.

The console's deadline is far longer than the time limit of this test's requests, so a request that waits for a stopped
vault fails the test."""
import contextlib
import json
import os
import re
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.consoles import ok, play, pleiad
from harness.console_user import Administrator, PASSKEY, errors, has_profile, must, split, stage, states, until


def pid_of(number):
    return int(re.search(rf'vault-{number} .*?pid (\d+)', must('dev', 'status'))[1])


@contextlib.contextmanager
def stopped(*pids):
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


ONE_SILENT = ['', '', '', 'NET_DEADLINE']


def check_reading(a, vault):
    request = must('approval', 'request', '--op', 'sign', '--key', 'lone', 'v1.profile')
    with stopped(vault), ThreadPoolExecutor(8) as pool:
        reads = [pool.submit(a.api, 'keys/disk') for _ in range(6)]
        freeze = pool.submit(a.change, 'lone', 'freeze')
        posted = a.console.send('/inbox', request, a.console.token)
        ok(freeze.result() == {'note': ''} and posted[0] == 200 and not any(read.done() for read in reads),
           'a freeze and a request end while every reader waits for a silent vault', (freeze.result(), posted))
        ok(all(errors(read.result()) == ONE_SILENT for read in reads), 'the reads end without that vault')
        ok(len(a.down()) == 1 and a.down()[0].startswith('Vault 4 ('), 'it is named as not answering', a.down())
        ok(errors(a.api('keys/disk/history')) == ONE_SILENT, 'the history has the other vaults')
        ok(until(lambda: errors(a.api('overview')) == ONE_SILENT), 'the overview marks it')
        ok(a.api('keys/lost').get('code') == 'NOT_ANSWERING', 'a key that only it holds says so', a.api('keys/lost'))
    ok(a.settles() and errors(a.api('keys/disk')) == [''] * 4, 'it is read again once it returns')
    ok(until(lambda: errors(a.api('overview')) == [''] * 4), 'and the overview shows it')


def check_finishing(a, vault):
    for build in 'v2', 'v3':
        stage('disk', build)
    a.api('passkeys', {'name': 'bob', 'credential_id': 'A' * 22, 'public_key': PASSKEY})
    with stopped(vault):
        stage('disk', 'v4')
        notes = [a.change(key, action, **more) for key, action, more in [
            ('plain', 'freeze', {}), ('disk', 'promote', {'profile': 'v2'}), ('disk', 'drop', {'profile': 'v3'}),
            ('disk', 'promote', {'profile': 'v4'}), ('people', 'add_passkey', {'passkey': 'bob', 'group': 'managers'})]]
        ok(all(re.match(r'3 of 4 vaults made the change\. Vault 4 \(.*does not answer', each.get('note', ''))
               for each in notes), 'each kind of change names the vault that lacks it', notes)
        ok(a.change('lost', 'freeze').get('note', '').startswith('0 of 1'), 'a freeze that no vault heard is kept')
        a.restart()
        ok(len(a.unfinished('waiting')) == 6, 'unfinished changes outlast a crash', a.unfinished())
    ok(a.settles(), 'they are finished when the vault returns', a.unfinished())
    ok(states('plain') == ['frozen'] * 4 and states('lost') == ['frozen'], 'the keys are frozen', states('plain'))
    ok(all(has_profile('disk', 'v2')), 'the build is promoted')
    ok(all(has_profile('disk', 'v4')), 'so is a second one, whose staging the vault had missed too')
    staged = [each['document']['name'] for vault in a.api('keys/disk')['vaults'] for each in vault['staged']]
    ok('v3' not in staged, 'the other build is dropped', staged)
    ok(all('bob' in vault['policy']['principals']['managers'] for vault in a.api('keys/people')['vaults'])
       and not a.unfinished(), 'the passkey is added, and nothing is unfinished')
    resumed = [pleiad('policy', 'set', '--key', key, '--resume').stderr for key in ('disk', 'people')]
    wanted = json.loads(Path('home/keys/plain.key.wanted').read_text())['wanted']
    ok(all('FILE_MISSING' in each for each in resumed) and not wanted['state_due'],
       'the wanted states count no vault as lagging', (resumed, wanted))


def check_undone(a, vault):
    with stopped(vault):
        a.change('people', 'freeze')
        a.change('people', 'unfreeze')
        ok([each['action'] for each in a.unfinished()] == ['unfreeze'], 'unfreezing replaces a freeze', a.unfinished())
        a.change('disk', 'retire', profile='v2')
        a.change('plain', 'unfreeze')
        pleiad('key', 'freeze', '--key', 'plain', '--deadline', '10000')
    ok(until(lambda: len(a.unfinished()) == 1 and a.unfinished('stopped')), 'a change that was undone stops',
       a.unfinished())
    ok(states('plain') == ['frozen'] * 4, 'so a key that was frozen again stays frozen', states('plain'))
    ok(states('people') == ['active'] * 4 and not any(has_profile('disk', 'v2')), 'the others are finished')
    ok(a.api(f'unfinished/{a.unfinished()[0]["id"]}/dismiss', {})['unfinished'] == [], 'it can be dismissed')


def check_approvals(a, vault):
    for build in 'v2', 'v3', 'v4':
        stage('guarded', build)
    early = a.change('guarded', 'promote', profile='v2')['id']
    with stopped(vault):
        record = a.approve(early)
        ok(record['state'] == 'partial' and 'Vault 4' in record['note'], 'a request that 3 of 4 applied is not done',
           record.get('note'))
    ok(until(lambda: a.state(early) == 'done') and all(has_profile('guarded', 'v2')),
       'its approval finishes it when the vault returns', a.unfinished())
    with stopped(vault):
        late = a.change('guarded', 'promote', profile='v3')['id']
        a.approve(late)
    asked = until(lambda: a.unfinished('approval'))
    ok(asked and a.state(late) == 'partial', 'an approval that left the vault out is requested again', a.unfinished())
    ok(a.approve(asked[0]['asked'])['state'] == 'done' and a.state(late) == 'done' and a.settles()
       and all(has_profile('guarded', 'v3')), 'and then both requests are done', a.unfinished())
    with stopped(vault):
        a.approve(a.change('guarded', 'promote', profile='v4')['id'])
    a.api(f'requests/{until(lambda: a.unfinished("approval"))[0]["asked"]}/decline', {})
    ok(until(lambda: a.unfinished('stopped')), 'if that request is declined, the console stops')
    a.api(f'unfinished/{a.unfinished()[0]["id"]}/retry', {})
    a.approve(a.unfinished('approval')[0]['asked'])
    ok(a.settles() and all(has_profile('guarded', 'v4')), 'an administrator can take it up again', a.unfinished())


def check_ended_vault(a, vault):
    os.kill(vault, signal.SIGKILL)
    ok(until(lambda: 'NET_CONNECT' in errors(a.api('overview'))), 'a vault that refuses connections shows as down')
    ok(a.change('plain', 'unfreeze').get('note', '').startswith('3 of 4'), 'a change goes on without it')
    must('dev', 'up', '--add', '1')
    ok(a.settles() and states('plain') == ['active'] * 4, 'it gets the change after its restart', a.unfinished())
    ok(until(lambda: errors(a.api('overview')) == [''] * 5), 'a new vault appears without a restart of the console')
    must('key', 'split', '--name', 'wide', '-k', '2', '-n', '5', '--generate', '32')
    ok(errors(a.api('keys/wide')) == [''] * 5, 'and its keys can be read')


def check_all():
    must('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '4')
    must('identity', 'new', '--dir', 'ann')
    ids = [vault['vault_id'] for vault in json.loads(must('dev', 'status', '--json'))['vaults']]
    for name in 'disk', 'plain', 'people':
        split(name)
    split('guarded', '--approver', 'ann')
    must('key', 'create', '--name', 'lone', '--type', 'p256', '--vault', ids[0])
    must('key', 'create', '--name', 'lost', '--type', 'p256', '--vault', ids[3])
    a, vault = Administrator(), pid_of(4)
    until(lambda: 'taken' in a.api('overview'))
    for check in check_reading, check_finishing, check_undone, check_approvals, check_ended_vault:
        check(a, vault)
    with stopped(pid_of(4)):
        a.change('plain', 'freeze')
        ok(a.console.stop() == 0, 'the console ends cleanly while a vault is silent')


if __name__ == '__main__':
    play(check_all)
