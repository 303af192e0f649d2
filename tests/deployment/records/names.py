#!/usr/bin/env python3
"""A name stays with its key, and an agent serves no planted key, on the reference deployment. TAP."""
import json
import re

from forging import canonical, forged, stated
from naming import advice, new_folder, overwrite, spare_vault
from harness.reference import Agent, Reference, b64, end, ok, play, policy, read, said, write

SIGN = 3  # in the protocol of the PKCS#11 module's socket


def delete(team, key):
    approval = team.approval('ann', 'approval', 'request', '--op', 'delete', '--key', key)
    team.does('ann', 'key', 'delete', '--key', key, *approval)


def contested(team):
    team.does('ben', 'key', 'split', '--name', 'db', input='original')
    team.does('ben', 'key', 'reshare', '--key', 'db')
    team.does('cy', 'key', 'split', '--name', 'db', '--descriptor', 'db.key', input='chosen')
    overwrite(team, 'db', 'db.key')
    for folder in 'ben', new_folder(team, 'ben'):
        team.does(folder, 'key', 'list')
        ok(f'{folder} recovers the pinned secret', team.does(folder, 'key', 'recover', '--key', 'db') == 'original')
    found = advice(team, 'db: the name is contested: cy')
    ok('status names the writer', len(found) == 1, team.status())
    team.at('ann', *found[0]['command'].split()[1:])
    ok('its remedy works', not advice(team, 'the name is'), team.status())
    team.does('ben', 'key', 'reshare', '--key', 'db')
    ok('other folders follow a reshare', team.does(folder, 'key', 'recover', '--key', 'db') == 'original')


def disputed(team):
    create = 'key', 'create', '--type', 'ed25519', '--name', 'release', '--replicas'
    team.does('ben', *create, '2')
    team.does('cy', *create, '3', '--descriptor', 'release.key')
    overwrite(team, 'release', 'release.key', '--pin')
    folder = new_folder(team, 'ben')
    done = team.at(folder, 'key', 'public', '--key', 'release')
    ok('a new folder takes neither of two pinned keys', done.returncode and 'ben and cy' in done.stderr, said(done))
    signature = team.does('ben', 'sign', '--key', 'release', input='text')
    file = re.search(r'cy \((\S+)\)', advice(team, 'disputed')[0]['text'])[1]
    delete(team, f'{team.folder("ann")}/keys/{file}')
    ok('the quorum settles that', team.does(folder, 'sign', '--key', 'release', input='text') == signature)


def unpinned(team):
    team.does('cy', 'key', 'create', '--type', 'ed25519', '--name', 'older', '--descriptor', 'older.key')
    overwrite(team, 'older', 'older.key')
    ok('status shows a name without pins', advice(team, 'older: the name is not pinned'), team.status())
    done = team.at('ann', 'constellation', 'backup', 'backups')
    ok('so does a backup', 'older: the name is not pinned' in done.stderr, said(done))
    vault = json.loads(read('older.key'))['vaults'][0]['vault_id']
    done = team.at('cy', 'constellation', 'remove', vault, '--yes', '--force', '--accept-unaccounted',
                   '--out', 'removal.json')
    signed = team.at('ben', 'approval', 'sign', 'removal.json', '--yes', '--out', 'removal.signed')
    ok('and both administrators hear of it before a vault leaves',
       all('older: the name is not pinned' in each.stderr for each in (done, signed)), said(done), said(signed))
    team.at('ann', 'repair', '--all')
    ok('a repair pins it', not advice(team, 'the name is'), team.status())


def copies(descriptor):
    return [{'deleted': False, 'endpoint': v['endpoints'][0], 'handle': v['handle'], 'vault_id': v['vault_id']}
            for v in descriptor['vaults']]


def forged_former(team, agent):
    """Cy lists one key's copies as former copies of another, whose user may delete both."""
    for name in 'victim', 'bait':
        team.does('agent1', 'key', 'create', '--type', 'aes256_gcm', '--name', name, '--replicas', '3',
                  '--policy', policy('transit'))
    ciphertext = agent.put('encrypt/victim', plaintext=b64(b'text'))[1]['ciphertext']
    team.does('cy', 'key', 'list')
    keys = team.folder('cy') + '/keys/'
    file = json.loads(read(keys + 'bait.key.wanted'))
    file['wanted']['formers'] = copies(json.loads(read(keys + 'victim.key')))
    write(keys + 'bait.key.wanted', json.dumps(file, separators=(',', ':')))
    team.does('cy', 'key', 'list')
    team.does('agent1', 'repair', '--key', 'bait')
    ok('a repair leaves the copies of another key alone', agent.put('decrypt/victim', ciphertext=ciphertext)[0] == 200)
    agent.put('keys/bait/config', deletion_allowed=True)
    deleted = agent.http('DELETE', '/v1/transit/keys/bait')
    ok("a deleted key's name is used again", deleted[0] < 300 and agent.put('keys/bait')[0] == 200, deleted)


def forged_former_share(team):
    """The same through a split secret, whose former shares do have other handles. The repair only tries a freeze."""
    for name in 'lure', 'prey':
        team.does('agent1', 'key', 'split', '--name', name, '--policy', policy('kv'), input='text')
    team.does('cy', 'key', 'list')
    keys = team.folder('cy') + '/keys/'
    wanted = {**json.loads(read(keys + 'victim.key.wanted'))['wanted'], 'copies': 0, 'version': 0,
              'id': json.loads(read(keys + 'lure.key'))['descriptor']['split_id'],
              'formers': copies(json.loads(read(keys + 'prey.key'))['descriptor'])}
    wanted.pop('policy', None)
    write(keys + 'lure.key.wanted', json.dumps({'typ': 'pleiad-wanted-1', 'wanted': wanted}, separators=(',', ':')))
    team.does('cy', 'key', 'list')
    done = team.at('agent1', 'repair', '--key', 'lure')
    states = team.at('ann', 'key', 'status', '--key', 'prey').stdout
    ok('nor does it delete them as former shares', states.count('active') == 4 and 'cannot freeze' in said(done),
       said(done), states)


def borrowed_provenance(team, agent):
    """Cy records an agent's key that has no record yet, and puts another public key before its copies."""
    for name in 'lent', 'chosen':
        team.does('agent2', 'key', 'create', '--type', 'p256', '--policy', policy('transit'), '--name', name,
                  '--descriptor', name + '.key')
    key, chosen = (json.loads(read(name + '.key')) for name in ('lent', 'chosen'))
    spare = spare_vault(key)
    invented = forged(key['vaults'][0], vault_id=spare, public_key=stated(chosen['vaults'][0])['public_key'])
    other = forged(key['vaults'][0], vault_id=spare, handle=chosen['vaults'][0]['handle'])
    mixed = [*key['vaults'], {**other, 'handle': stated(other)['handle']}]
    write('mixed.key', canonical({**key, 'vaults': mixed}))
    done = team.at('agent2', 'key', 'public', '--key', './mixed.key')
    ok('a descriptor whose entries have different handles is refused',
       done.returncode == 1 and 'entries are of different keys' in said(done), said(done))
    write('lent.key', canonical({**key, 'vaults': [invented, *key['vaults']]}))
    for name in 'lent', 'chosen':
        write(f'{team.folder("cy")}/keys/{name}.key', read(name + '.key'))
    team.does('cy', 'key', 'list')
    answers = [agent.http('GET', '/v1/transit/keys/' + name) for name in ('chosen', 'lent')]
    ok('an agent serves a genuine descriptor, but none with an invented public key',
       answers[0][0] == 200 and answers[1][0] != 200 and 'ANCHOR_STATEMENT' in str(answers[1]) + read(agent.log),
       answers)


def stale_trust(team):
    agent = team.agent('agent1')
    created = [agent.put('keys/' + name, type='ecdsa-p256')[0] for name in ('before-1', 'before-2')]
    document = json.loads(read(policy('transit')))
    document['operations'].append({'id': 'extra', 'to': ['owner/*'], 'allow': ['verify']})
    team.does('ann', 'team', 'add', '--policy', write('next.json', json.dumps(document)), 'transit', *team.quorum())
    status, response = agent.put('keys/after', type='ecdsa-p256')
    ok('an agent serves no new key under a policy that the team has replaced',
       created == [200, 200] and status == 403, [created, status, response])


def planted(team, agent):
    create = 'key', 'create', '--type', 'ed25519', '--policy'
    shared = team.policy_for_creators('cy', 'victim')
    team.does('cy', *create, shared, '--name', 'planted', '--replicas', '3')
    done = team.at('agent2', 'agent', '--socket-dir', 'unprotected', '--policy', shared)
    ok('an agent does not start with an unapproved policy',
       done.returncode == 1 and 'has not approved the --policy' in done.stderr, said(done))
    for who, file, name in ('cy', shared, 'joint'), ('agent2', policy('transit'), 'own'):
        team.does(who, *create, file, '--name', name, '--threshold', '2', '-n', '3')
        reshare = 'key', 'reshare', '--key', name, '-n', '4'
        team.does('cy', *reshare, '--request', name + '.request')
        team.does('ben', 'approval', 'sign', '--yes', name + '.request', '--out', name + '.signed')
        team.does('cy', *reshare, '--approval', name + '.signed')
    for name in 'planted', 'joint':
        answer = agent.put('sign/' + name, input=b64(b'text'))
        ok(f'no copy of {name} passes at Transit',
           answer[0] == 403 and name + ' was not created' in read(agent.log), answer)
    bare = Agent(team.new_name('run'), '--dir', team.folder('agent2'))
    answers = [bare.put('sign/' + name, input=b64(b'text'))[0] for name in ('planted', 'own')]
    ok('nor at an agent without a policy', answers == [403, 200], answers)
    ok("the module's socket serves only the agents' own key",
       [agent.native(SIGN, name, b'text')[0] == 0 for name in ('own', 'planted')] == [True, False])
    document = json.loads(team.does('ann', 'policy', 'render', '--key', 'planted', '--json'))[0]['policy']
    document['operations'].append({'id': 'extra', 'to': ['owner/*'], 'allow': ['verify']})
    file, key = write('accepted.json', json.dumps(document)), ('--key', 'planted')
    approval = team.approval('ann', 'approval', 'request', '--op', 'update-policy', '--policy', file, *key)
    shown = said(team.at('ben', 'approval', 'show', approval[1]))
    ok('the signer is told that this may accept the key', 'whoever created it' in shown, shown)
    team.does('ann', 'policy', 'set', '--yes', *key, *approval, file)
    ok('a change about something else does not', team.agent('agent2').put('sign/planted', input='')[0] == 403)
    team.does('cy', 'key', 'create', '--type', 'ed25519', '--name', 'allowed')
    allow = 'key', 'allow', '--yes', '--key=allowed', '--to=agents', '--op=sign'
    for change in allow, ('policy', 'set', '--yes', *key, policy('transit')):
        team.does('ann', *change, *team.approval('ann', *change))
    team.does('ann', 'dev', 'down')
    team.does('ann', 'dev', 'up')
    agent = team.agent('agent2')
    answers = [agent.put('sign/' + name, input=b64(b'text'))[0] for name in ('planted', 'allowed', 'own', 'joint')]
    ok('after a restart, the vaults know which keys the quorum has accepted', answers == [200, 200, 200, 403],
       answers)


def test():
    team = Reference()
    contested(team)
    disputed(team)
    unpinned(team)
    agent = team.agent()
    forged_former(team, agent)
    forged_former_share(team)
    borrowed_provenance(team, agent)
    planted(team, agent)
    stale_trust(team)


play(test, end)
