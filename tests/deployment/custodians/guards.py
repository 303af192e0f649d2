#!/usr/bin/python3
"""What a custodian refuses to open."""
import json
import os
import shutil

from harness.custodians import Custodian, change, desks, end, ok, play, pleiad, read, refused, said, sign, write
from surprises import is_in_force, new_build, received, recover, set_up, surprise, survived, update, vault


def swap(a, b):
    os.rename(a, 'swapped')
    os.rename(b, a)
    os.rename('swapped', b)


def forks(dee, eli, fay):
    """Returns a signed request that accepts the next build, but lost against another change."""
    new_build()
    update('--build', 'next.profile', '--out', 'rival.json', signer=None).check_returncode()
    change('set', '--replicas', '2')
    dee.join()
    change('custodians', '--quorum', '3')
    change('custodians', '--quorum', '2')
    eli.join()
    pleiad('dev', 'update', '1', '2', '3', '4')
    rival = sign_elsewhere('rival.json', fay)
    refused('a fork of the roster is refused', recover(dee, rival), 'ROSTER_FORK', 'for a new request')
    refused('so is an outdated request', recover(eli, rival), 'ROSTER_STALE', 'for a new request')
    refused('a folder that is older than the vaults cannot be shown that fork', recover(fay, rival), 'UNLOCK_ROSTER')
    update('--build', 'next.profile', '--out', 'accept.json', signer=None).check_returncode()
    refused('an administrator whose folder is out of date is told to join again',
            desks.at('cy', 'approval', 'sign', 'accept.json', '--yes', '--out', 'cy.json'), 'pleiad join')
    request = sign('accept.json')
    refused('nor can it verify a later request', recover(fay, request), 'UNLOCK_ROSTER', 'pleiad join')
    altered = json.loads(read(request))
    altered['next']['roster']['replicas'] = 1
    refused('an altered request is refused', recover(eli, write('altered.json', json.dumps(altered))), 'ROSTER_FORGED')
    stranger = Custodian('Sam')
    refused('a stranger has no part', recover(stranger, request, '--dir', eli.folder), 'CUSTODIAN_UNKNOWN', 'Sam')
    ok('no vault has received anything', received() == [0] * 4, received())
    fay.join()
    ok('with a new invitation, that folder sends its parts', recover(fay, request).returncode == 0
       and received() == [1] * 4)
    return request


def sign_elsewhere(request, custodian):
    """Ben signs in a folder that is as old as the custodian's."""
    shutil.copytree(custodian.folder, 'old-desk')
    pleiad('approval', 'sign', request, '--yes', '--dir', 'old-desk', '--identity', desks.key_of('ben'), '--out',
           'signed-' + request)
    return 'signed-' + request


def other_machine(eli, fay, request):
    """The directory of vault 1 runs at its address, but on the machine of vault 2, and conversely."""
    pleiad('dev', 'down')
    swap('.pleiad/machine-1', '.pleiad/machine-2')
    pleiad('dev', 'up')
    ok('vaults that restart forget the parts', received() == [0] * 4)
    for custodian in eli, fay:
        done = recover(custodian, request)
    ok('a disk on another machine gets nothing, and the other vaults are opened', done.returncode == 1
       and done.stderr.count('UNLOCK_MACHINE') == 2 and received() == [0, 0] and 'not in force' in done.stderr,
       said(done), received())
    pleiad('dev', 'down')
    swap('.pleiad/machine-1', '.pleiad/machine-2')
    pleiad('dev', 'up')
    desks.stop(vault(1)['vault_id'])
    for custodian in eli, fay:
        done = recover(custodian, request)
    ok('three open vaults take the roster, and the dead one is named', done.returncode == 3 and is_in_force(request)
       and vault(1)['endpoint'] in done.stderr, said(done))
    pleiad('dev', 'up')
    survived('its peers open the fourth')


def expired(dee, eli):
    dee.gpg('--faked-system-time', '20200601T000000!', '--passphrase', '', '--quick-set-expire', dee.fingerprint, '1d')
    refused('a custodian cannot renew under an expired certificate',
            dee.at('team', 'custodians', '--renew'), 'has expired')
    request = sign(surprise(1, 2))
    recover(dee, request)
    done = recover(eli, request)
    ok('but can still recover', done.returncode == 0 and is_in_force(request), said(done))
    survived('the keys are the same')


def test():
    dee, eli, fay = set_up()
    other_machine(eli, fay, forks(dee, eli, fay))
    expired(dee, eli)


play(test, end)
