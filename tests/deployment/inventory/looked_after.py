#!/usr/bin/python3
"""Every item is tracked when it is created, and nobody removes a vault or signs without the checks."""
import json
import os
import sys

from harness.constellation import holders, stop, vaults
from harness.reference import (APP, PLEIAD, Reference, end, ok, play, pleiad, policy, read, refused, run, said, until,
                               works, write)

SECRET = 'a password'
# Each command creates an item whose descriptor is the file NAME.key, and the second one uses it.
SIGN, WRAP, RECOVER = ('sign', '--json'), ('wrap', '--json'), ('key', 'recover')
ITEMS = {
    'secret': (('key', 'split'), RECOVER),
    'replicas': (('key', 'create', '--type', 'p256'), SIGN),
    'members': (('key', 'create', '--type', 'ed25519', '--threshold', '2'), SIGN),
    'subkeys': (('key', 'create', '--type', 'aes256_gcm', '--threshold', '2'), WRAP),
    'imported': (('key', 'import', '--type', 'p256', 'private.pem'), SIGN),
}
SINGLE = {
    'single': (('key', 'create', '--type', 'p256', '--replicas', '1'), SIGN),
    'unlinkable': (('key', 'split', '--unlinkable'), RECOVER),
}


def spare():
    return json.loads(run(PLEIAD, 'dev', 'status', '--json').stdout)['spares'][0]['endpoint']


def create(at, items):
    run('openssl', 'genpkey', '-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256', '-out', 'private.pem')
    for name, (command, _) in items.items():
        done = at(*command, '--name', name, '--descriptor', name + '.key', input=SECRET)
        status = json.loads(at('status', '--json').stdout)
        ok(f'{name} is tracked', done.returncode == 0 and 'key track' not in done.stderr and not status['unaccounted'],
           said(done), status)


def taken_over(team):
    """The file would later follow the record back to the old holders."""
    team.does('ann', 'team', 'add', '--role', 'creator', 'dan=' + team.join('dan'), *team.quorum())
    document = json.loads(team.does('ann', 'policy', 'new', 'signing', '--client', 'dan'))
    document['mutability']['transfer']['by'].append('clients/*')
    team.does('dan', 'key', 'create', '--type', 'p256', '--name', 'dans', '--descriptor', 'dans.key', '--replicas', '2',
              '--policy', write('dans.json', json.dumps(document)))
    team.does('ann', 'key', 'track', '--name', 'taken', 'dans.key')
    before = read('dans.key')
    done = team.at('dan', 'key', 'replicate', '--key', './dans.key', '--replicas', '3')
    ok('a descriptor does not change without its record', 'RECORD_DENIED' in done.stderr and read('dans.key') == before,
       said(done))


def created():
    team = Reference('--spare', '3')
    create(lambda *args, **more: team.at('ann', *args, **more), ITEMS)
    team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', 'disk.img')
    ok('so is a disk', team.status()['unaccounted'] == 0)
    before = {name: read(name + '.key') for name in ITEMS}
    for old in list(vaults().values())[:3]:
        stop(old['vault_id'])
        team.does('ann', 'constellation', 'add', '--yes', spare(), '--replace', old['endpoint'], *team.quorum())
        done = team.at('maintainer', 'maintain', '--once', '--backup', 'backups')
    status = team.status()
    ok('the maintainer has repaired and saved all of them',
       (status['keys']['ok'], status['secrets']['ok'], status['disks']['ok'], status['not_backed_up']) == (4, 1, 1, 0),
       said(done), status)
    for name, (_, use) in ITEMS.items():
        done = team.at('ann', *use, '--key', f'./{name}.key', input='text')
        ok(f'the unchanged descriptor of {name} works', done.returncode == 0 and read(name + '.key') == before[name],
           said(done))
    works('such a descriptor is tracked again', team.at('ann', 'key', 'track', '--name', 'again', 'imported.key'))
    status = team.status()
    ok('which does not undo the repairs', (status['keys']['ok'], status['unaccounted']) == (4, 0), status)
    works('a key is frozen through it', team.at('ann', 'key', 'freeze', '--key', './members.key'))
    ok('and then does not sign', team.at('ann', *SIGN, '--key', './members.key', input='text').returncode == 1)
    works('a key is copied through it',
          team.at('ann', 'key', 'replicate', '--key', './replicas.key', '--replicas', '3'))
    create(lambda *args, **more: team.at('ann', *args, **more), SINGLE)
    taken_over(team)

    document = json.loads(team.does('ann', 'policy', 'render', '--key', './secret.key', '--json'))[0]['policy']
    del document['lifecycle']['recoverable']
    forgetful = write('forgetful.json', json.dumps(document))
    refused('a template must say whether backups have its keys',
            team.at('ann', 'team', 'add', '--policy', forgetful, 'forgetful', *team.quorum()), 'lifecycle.recoverable')
    team.does('ann', 'key', 'split', '--name', 'by-hand', '--policy', forgetful, input=SECRET)
    stored = json.loads(team.does('ann', 'policy', 'render', '--key', 'by-hand', '--json'))[0]['policy']
    ok("a member's key is in them unless its policy says otherwise", stored['lifecycle']['recoverable'], stored)


def sole():
    pleiad('dev', 'up', '--sole-owner', '-n', '5')
    create(lambda *args, **more: run(PLEIAD, *args, **more), {**ITEMS, **SINGLE})
    pleiad('key', 'reshare', '--key', './secret.key')
    ok('so are new shares', json.loads(run(PLEIAD, 'status', '--json').stdout)['unaccounted'] == 0)

    def hand_over(source, target, *options):
        return run(PLEIAD, 'key', 'hand-over', '--key', 'pair', '--from', source, '--to', target, *options)

    document = json.loads(pleiad('policy', 'render', '--key', './secret.key', '--json'))[0]['policy']
    document['vault_profiles'] = {'vaults': json.loads(read('.pleiad/vaults.profile'))}
    pleiad('key', 'split', '--name', 'pair', '-k', '2', '-n', '3', '--policy', write('pair.json', json.dumps(document)),
           input=SECRET)
    first, second, _ = own = holders('pair')
    one, other = vaults().keys() - set(own)
    for source, target in (first, one), (one, other):
        works('a share moves', hand_over(source, target))
        hand_over(source, target, '--destroy-source')
    for machine in first, one:
        refused('no other share follows it onto a machine', hand_over(second, machine), 'another share', 'reshare')


def guards():
    team = Reference('--spare', '1')
    team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', 'disk.img')
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'old')
    team.does('ann', 'key', 'delete', '--key', 'old', '--out', 'deletion')
    team.does('ann', 'team', 'remove', 'cy', '--out', 'dismissal')
    team.untrack('disk.img')
    dead, *others = vaults().values()
    stop(dead['vault_id'])
    replacement = 'constellation', 'add', '--yes', spare(), '--replace', dead['endpoint']
    team.does('ann', *replacement, '--accept-unaccounted', '--out', 'request')
    team.does('ben', 'approval', 'sign', 'request', '--yes', '--accept-unaccounted', '--out', 'signed')
    for name, who, command in (('replaced', 'ann', (*replacement, *team.quorum())),
                               ('replaced by force', 'ann', (*replacement, '--force', *team.quorum())),
                               ('given up by a signer', 'ben', ('approval', 'sign', 'request', '--yes')),
                               ('or by an approver', 'ben', ('approve', 'request', '--yes')),
                               ('or when the request is applied', 'cy', ('team', 'apply', 'signed'))):
        refused(f'while copies are unaccounted, a dead vault is not {name}', team.at(who, *command),
                '3 unaccounted copies', 'key track')
    team.does('ann', 'key', 'track', 'disk.img')
    works('once they are tracked, it is', team.at('ben', 'approval', 'sign', 'request', '--yes'))

    os.mkdir('empty')
    key = team.folder('ben') + '/identity.pem'
    for request in 'deletion', 'dismissal', 'request':
        done = team.at('empty', 'approval', 'sign', request, '--yes', '--identity', key)
        refused(f"without a member's folder, nobody signs the {request}", done, 'only a member can check')
    for vault in others[:2]:
        stop(vault['vault_id'])
    until(lambda: team.at('ben', 'status').returncode)
    for request in 'deletion', 'dismissal', 'request':
        done = team.at('ben', 'approval', 'sign', request, '--yes', '--out', 'unchecked')
        ok('nor without the vaults', done.returncode and 'it is unknown' in done.stderr and
           not os.path.exists('unchecked'), said(done))
    done = team.at('ben', 'approval', 'sign', 'dismissal', '--yes', '--force')
    ok('unless the signer accepts that', done.returncode == 0 and '--force overrides' in done.stderr, said(done))


play(globals()[sys.argv[1]], end)
