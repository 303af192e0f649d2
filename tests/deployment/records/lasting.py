#!/usr/bin/python3
"""Pins outlast one administrator's changes to Transit's files, and their moves of copies. TAP."""
import json
import os
import shutil

from naming import advice, at_console, new_folder, overwrite
from harness.reference import Reference, b64, constellation, end, ok, play, read, said, write
from harness.vault_keys import RECORDED as FROM_VAULT
from harness.desks import paused


def older_versions(team):
    made, agent = json.loads(read(FROM_VAULT))['chacha'], team.agent()
    restored = agent.put('restore/legacy', backup=made['backup'])
    ok('a restored key is pinned', restored[0] == 200 and not advice(team, 'the name is'), restored)
    keys = team.folder('agent1') + '/keys/legacy'
    descriptor, genuine = shutil.copy(keys + '.key', 'legacy.key'), json.loads(read(keys + '.transit'))

    def decrypts(at):
        return at.put('decrypt/legacy', ciphertext=made['results'][-1], context=b64(b'tenant'))[0] == 200

    for what, text in {'no file': None,
                       'other versions': json.dumps({**genuine, 'older': genuine['older'][::-1]}),
                       'a second list of versions': json.dumps(genuine)[:-1] + ', "older": []}',
                       'other HMAC keys': json.dumps({**genuine, 'hmac': genuine['hmac'][::-1]}),
                       'no derivation': json.dumps({**genuine, 'derived': False}),
                       'an unfinished restore': json.dumps({**genuine, 'unfinished': '00'})}.items():
        overwrite(team, 'legacy', descriptor, '--pin', transit=text, version=1000)
        folders = new_folder(team, 'ben'), team.folder('agent1')
        for folder in folders:
            team.does(folder, 'key', 'list')
        ok(f'a record with {what} is ignored',
           all(json.loads(read(folder + '/keys/legacy.transit')) == genuine for folder in folders))
    ok('an agent that never had the key decrypts', decrypts(team.agent('agent2')))
    ok('status names the writer', advice(team, 'legacy: the name is contested: cy'), team.status())
    done = team.at(new_folder(team, 'ann'), 'repair', '--all')
    ok('a repair from a new folder restores the record', not advice(team, 'the name is'), said(done))
    changed = agent.put('keys/legacy/config', deletion_allowed=True)
    ok('settings still change', changed[0] == 200 and decrypts(agent) and not advice(team, 'the name is'), changed)
    team.does('cy', 'key', 'list')
    edited = write(team.folder('cy') + '/keys/legacy.transit', '{}')
    done = team.at('cy', 'repair', '--all')
    ok('an edited file is not uploaded', 'differs from the pinned file' in said(done), said(done))
    os.remove(edited)
    team.does('cy', 'key', 'list')
    ok('and returns once it is removed', json.loads(read(edited))['older'] == genuine['older'])

    agent.put('keys/native', type='ed25519')
    overwrite(team, 'native', team.folder('agent1') + '/keys/native.key', transit='{"older":[{"key":"cys"}]}')
    ok('no versions are added to another key', advice(team, 'native: the name is contested: cy'), team.status())
    team.does('ann', 'repair', '--all')


def unpinned_move(team):
    """Cy moves the only copy, and then asks to get rid of the former holder's pin."""
    source, target, *_ = constellation.vaults()
    team.does('cy', 'key', 'create', '--type', 'ed25519', '--name', 'mover', '--replicas', '1', '--vault', source,
              '--descriptor', 'mover.key')
    shutil.copy('mover.key', 'before.key')
    os.mkdir('requests')
    team.does('cy', 'approval', 'request', '--op', 'delete', '--key', './before.key', '--minutes', '30',
              '--out', 'requests/former.json')
    team.does('cy', 'key', 'hand-over', '--key', './mover.key', '--from', source, '--to', target)
    overwrite(team, 'mover', 'before.key', '--pin')
    spare, = json.loads(team.at('ann', 'dev', 'status', '--json').stdout)['spares']
    remove = 'constellation', 'add', spare['endpoint'], '--replace', source, '--yes'
    team.at('cy', *remove, '--force', '--out', 'removal.json')

    def sign(request, *options):
        out = team.new_name('signed')
        return said(team.at('ben', 'approval', 'sign', request, '--yes', '--out', out, *options)), os.path.exists(out)

    text, signed = sign('removal.json')
    ok('after an unrecorded move, the signer refuses the removal', not signed and 'mover would be lost' in text, text)
    text, signed = sign('removal.json', '--force')
    ok('it would end the only pin too', 'the name `mover`' in text and 'hand that key over' in text, text)
    overwrite(team, 'mover', 'mover.key', version=2)
    for request in 'removal.json', 'requests/former.json', 'requests':
        text, signed = sign(request)
        ok(f'after an unpinned move, the signer refuses {request}', not signed and 'the name `mover`' in text, text)
    with paused([target]):
        for request in 'removal.json', 'requests/former.json':
            text, signed = sign(request)
            ok(f'and {request} while the new holder is silent', not signed and 'does not answer' in text, text)
    done = team.at('ann', *remove, '--accept-unaccounted', '--out', 'honest.json')
    ok('so does a requester', 'the name `mover`' in done.stderr and not os.path.exists('honest.json'), said(done))
    tap = dict.fromkeys(('credential_id', 'authenticator_data', 'client_data', 'signature'), 'AAAA')
    answer = at_console(team.folder('ben'), 'removal.json', 'approve', tap)[1]
    ok('and the console', answer.get('code') == 'APPROVAL_REFUSED' and 'the name `mover`' in str(answer), answer)
    text, signed = sign('removal.json', '--force')
    ok('--force overrides that', signed and 'the name `mover`' in text, text)
    done = team.at('ben', 'repair', '--all')
    ok('a repair pins the key at its new holder', not advice(team, 'mover: the name is'), said(done))
    for request in 'removal.json', 'requests':
        text, signed = sign(request)
        ok(f'after a repair, {request} is signed', signed, text)
    overwrite(team, 'mover', 'before.key', version=1000)
    done = team.at(new_folder(team, 'cy'), 'sign', '--key', 'mover', input='text')
    ok('a record of the frozen source alone is ignored', done.returncode == 0, done.stderr)


def unfinished_restore(team):
    team.does('cy', 'key', 'create', '--type', 'ed25519', '--name', 'open', '--descriptor', 'open.key')
    overwrite(team, 'open', 'open.key', transit='{"unfinished":"00"}')
    ok('status names a key that an unfinished restore leaves without pins',
       advice(team, 'open: the name is not pinned'), team.status())


def test():
    team = Reference('--spare', '1')
    older_versions(team)
    unpinned_move(team)
    unfinished_restore(team)


play(test, end)
