#!/usr/bin/env python3
"""Derived and fresh versions, vacancies and the rule on vendors, on the reference deployment. TAP.

With --long, it also loses all vaults and restores them. With --last, it only takes a key to its last version.
"""
import json
import os
import sys

from harness import reference
from harness.reference import CUSTODIANS, Reference, constellation, ok, play, read, said, write
from harness.agents import must

KEYS = {'release': 'ed25519', 'orders': 'aes256_gcm'}


def versions(team, key):
    """Each version, and whether it is derived."""
    described = json.loads(team.does('ann', 'key', 'describe', '--key', key, '--json'))[0]
    return {version['version']: 'seed' in version for version in described['versions']}


def rotate(team, key, *options):
    return team.at('ben', 'key', 'rotate', '--key', key, *options)


def use(team):
    signature = team.new_name('signature')
    with open(signature, 'wb') as file:
        file.write(os.fsencode(team.does('ann', 'sign', '--key', 'release', input='text')))
    return signature, team.does('ann', 'wrap', '--key', 'orders', input='text')


def holds(team, result):
    return (team.at('ann', 'verify', '--key', 'release', '--signature', result[0], input='text').returncode == 0,
            team.at('ann', 'unwrap', '--key', 'orders', input=result[1]).stdout == 'text')


def status(team, who='ann'):
    return ' '.join(said(team.at(who, 'status')).split())


def stop(number):
    constellation.stop(next(id for id, vault in constellation.vaults().items() if vault['number'] == number))


def with_a_vault_down(team):
    stop(4)
    done = team.at('ann', 'key', 'create', '--type', 'ed25519', '--name', 'exact', '-n', '4')
    ok('an explicit number of members needs them all', 'SPLIT_FEW' in done.stderr, said(done))
    for key, kind in KEYS.items():
        done = team.at('ann', 'key', 'create', '--type', kind, '--name', key, '--diversity', 'vendor:2')
        ok(f'three vaults create {key}, with a warning', not done.returncode and '3 of its 4' in done.stderr,
           said(done))
        done = [rotate(team, key) for _ in range(2)][-1]
        ok('and derive two versions', versions(team, key) == {1: False, 2: True, 3: True}, said(done))
    result = use(team)
    ok('a fresh version needs every member', 'needs every member' in rotate(team, 'orders', '--fresh').stderr)
    team.does('ann', 'dev', 'up')
    ok('status names the vacancies', '3 of 4 shares' in status(team), status(team))
    listed = team.does('ann', 'key', 'list')
    ok('and so does the list of keys', '3 of 4' in listed and '(2 of 4)' in listed and 'degraded' in listed, listed)
    team.does('cy', 'repair', '--all')
    stop(2)
    ok('after one administrator has repaired, another vault may fail',
       all(holds(team, result) + holds(team, use(team))))
    done = rotate(team, 'orders')
    ok('filling a vacancy calls for no fresh version, which would need all', not done.returncode, said(done))
    team.does('ann', 'dev', 'up')
    team.does('cy', 'key', 'reshare', '--key', 'release')
    for key, options in ('release', ()), ('orders', ('--fresh',)):
        done = rotate(team, key, *options)
        ok(f'a fresh version of {key} needs a backup', 'no backup' in done.stderr, said(done))
    ok('the first rotation after a reshare is fresh', versions(team, 'release').get(4) is False)
    rotate(team, 'release', '--fresh')  # Both keys are now at version 5.
    return result


def lagging(team):
    team.does('ann', 'constellation', 'backup', 'backups')
    stop(3)
    for key in *KEYS, *KEYS:
        done = rotate(team, key)
        ok('a derived version needs no backup', not done.returncode and 'backup' not in done.stderr, said(done))
    team.does('ann', 'dev', 'up')
    ok('status names a member that lags', 'missed a rotation' in status(team), status(team))
    team.does('cy', 'repair', '--all')
    ok('a repair catches it up, and the backup is still complete', not team.at('ann', 'status').returncode,
       status(team))


def other_keys(team):
    must('openssl', 'genpkey', '-algorithm', 'ed25519', '-out', 'old.pem')
    team.does('ann', 'key', 'import', '--type', 'ed25519', '--name', 'old', 'old.pem')
    rotate(team, 'old')
    rotate(team, 'old')
    ok('nothing is derived from an imported key', versions(team, 'old') == {1: False, 2: False, 3: True})
    done = team.at('ben', 'key', 'reshare', '--key', 'orders', '--diversity', 'vendor:1')
    ok('one administrator cannot lower the rule on vendors',
       done.returncode and 'waits until 1 colleague' in done.stderr, said(done))


def restore(team, early):
    """The backup has version 5. Versions 6 and 7 are derived from it, 8 is fresh, and 9 is derived from that."""
    derived = use(team)
    for key in KEYS:
        rotate(team, key, '--fresh')
    lost = use(team)
    ok('status says that no backup has a fresh version', 'backup' in status(team) and 'orders' in status(team))
    for key in KEYS:
        rotate(team, key)
    team.does('ann', 'key', 'rotate', '--key', 'retiring')
    team.does('ann', 'key', 'rotate', '--key', 'retiring', '--min-version', '2')
    for who in 'ann', 'cy':
        team.at(who, 'repair', '--all')
    team.does('ann', 'dev', 'up', *[word for number in '1234' for word in ('--replace', number)])
    for custodian in CUSTODIANS[:2]:
        team.join(custodian)
        team.does(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
    done = team.at('ann', 'constellation', 'confirm', *team.quorum())
    ok('a folder that cannot find the new vaults signs no confirmation',
       done.returncode and 'nothing was signed' in said(done), said(done))
    advice = status(team, 'ben')
    ok('another folder is told to join again, and not to replace the vaults',
       '`pleiad join`' in advice and 'Run:' not in advice, advice)
    team.join('ben')
    done = team.at('ann', 'constellation', 'confirm', *team.quorum())
    ok('a key stays frozen if the backup allows versions that were retired',
       not done.returncode and 'retires versions' in said(done), said(done))
    done = team.at('ann', 'repair', '--all')
    ok('a backup has the versions that were derived later', all(holds(team, early) + holds(team, derived)), said(done))
    ok('status names the later epoch as lost', not any(holds(team, lost)) and
       all('lost versions 8 to 9' in status(team, who) for who in ('ann', 'ben')), status(team), status(team, 'ben'))
    for key in KEYS:
        request = team.approval('ann', 'approval', 'request', '--op', 'rotate', '--key', key)
        ok('an approval names the number to which a rotation skips', 'skip to version 10' in read(request[1]))
        done = team.at('ann', 'key', 'rotate', '--fresh', '--key', key, *request[:2 * (key == 'release')])
        ok('so no number is used again', sorted(versions(team, key)) == [*range(1, 8), 10], said(done))
    ok('the versions on both sides of the gap work', all(holds(team, derived) + holds(team, use(team))))
    keys = json.loads(team.does('ann', 'key', 'public', '--key', 'release', '--format', 'jwks'))['keys']
    ok('and are published', len(keys) == 8, keys)


def retire_again(team):
    team.does('ann', 'key', 'unfreeze', '--key', 'retiring',
              *team.approval('ann', 'approval', 'request', '--op', 'unfreeze', '--key', 'retiring'))
    team.does('ann', 'repair', '--key', 'retiring')
    command = 'key rotate --min-version 2 --key retiring'
    ok('once it is unfrozen, status asks for the retirement', command in status(team), status(team))
    team.does('ann', *command.split())
    ok('until that is repeated', 'retired' not in status(team), status(team))
    lowering = 'key', 'rotate', '--min-version', '1', '--key', 'retiring'
    team.does('ann', *lowering, *team.approval('ann', *lowering))
    ok('or withdrawn', 'retired' not in status(team), status(team))


def last_version(team):
    team.does('ann', 'key', 'create', '--type', 'aes256_gcm', '--name', 'busy')
    first = team.does('ann', 'wrap', '--key', 'busy', write('plain', 'text'))
    for version in range(2, 1025):
        team.does('ann', 'key', 'rotate', '--key', 'busy', *(['--fresh'] if version == 300 else []))
        if version in (767, 768):
            ok('status warns from version 768 of 1,024 on', ('no more than 1024' in status(team)) == (version == 768))
    last = team.does('ann', 'wrap', '--key', 'busy', 'plain')
    ok('the first and the last version work',
       [team.does('ann', 'unwrap', '--key', 'busy', input=blob) for blob in (first, last)] == ['text'] * 2)
    ok('the last has no successor', 'THRESHOLD_VERSIONS' in team.at('ann', 'key', 'rotate', '--key', 'busy').stderr)


def test():
    team = Reference('--tee', 'snp,sgx,snp,sgx')
    if '--last' in sys.argv:
        return last_version(team)
    early = with_a_vault_down(team)
    if '--long' in sys.argv:
        team.does('ann', 'key', 'create', '--type', 'aes256_gcm', '--name', 'retiring')
    lagging(team)
    if '--long' in sys.argv:
        other_keys(team)
        restore(team, early)
        retire_again(team)


play(test, reference.end)
