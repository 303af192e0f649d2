#!/usr/bin/python3
"""`pleiad kv migrate` in a new mount, and who may do what with a KV key. tests/compat has the old mounts. TAP."""
import json
import os
import subprocess
from hashlib import sha256

from writers import Team, end, ok, play, policy, read, write

TEXTS = {f'app/{n}': [f'{n}-first', f'{n}-second'] for n in range(6)} | {'large': ['x' * 70000, 'small']}


def is_intact(agent):
    return all(agent.value(name, n) == text for name in TEXTS for n, text in enumerate(TEXTS[name], 1))


def fill(team, agent):
    for name, texts in TEXTS.items():
        for text in texts:
            agent.store(name, text)
    write('own.json', team.does('cy', 'policy', 'new', 'secret', '--client', 'creators'))
    command = 'kv', 'migrate', 'secret'
    team.refuses('only a writer migrates', 'RECORD_WRITER', 'cy', *command, '--policy', policy('kv'))
    team.refuses('only under an approved policy', 'not approved', 'cy', *command, '--policy', 'own.json')
    team.refuses('it waits for a backup of the key', 'constellation backup', 'agent1', *command)
    team.back_up()
    ok('it changes nothing in a new mount', team.migrate()['changed'] == 0 and is_intact(agent))


def erasing(team, agent):
    key = '--key', team.migrate()['key']
    team.refuses('the key is never exported', 'export', 'agent1', 'key', 'export', *key, '--out', 'exported')
    team.refuses('an administrator cannot wrap', 'DENIED', 'cy', 'wrap', *key, input='x')
    kept = team.does('agent1', 'wrap', *key, input='a data key')
    team.does('cy', 'key', 'freeze', *key)
    status, body = agent.value('app/0')
    ok('a freeze stops reads, despite the cache, and the agent says why', status == 403 and 'is frozen' in str(body),
       body)
    team.follow_advice('the KV key is frozen')
    ok('the advice of status ends that', is_intact(agent) and 'frozen' not in team.advice())
    access = team.does('cy', 'key', 'access', *key)
    ok('only the quorum is shown to delete the key', access.count('delete') == 1, access)
    team.does('cy', 'key', 'rotate', '--fresh', *key)
    team.back_up()
    retire = 'key', 'rotate', *key, '--min-version', '2'
    team.does('ann', *retire, '--out', 'retirement')
    sign = 'approval', 'sign', 'retirement', '--yes', '--out'
    team.refuses('a signer refuses to retire a version that a secret needs', 'still needs', 'ben', *sign, 'refused')
    team.does('ben', *sign, 'retirement.signed', '--force')
    approval = '--approval', 'retirement.signed'
    team.refuses('no version is retired while a secret needs it', 'still needs', 'ann', *retire, *approval)
    team.does('ann', 'approval', 'request', '--op', 'delete', *key, '--out', 'deletion')
    sign = 'approval', 'sign', 'deletion', '--yes', '--out', 'deletion.signed'
    team.refuses("nor is the key's deletion signed", 'still needs', 'ben', *sign)
    team.does('ben', *sign, '--force')
    team.refuses('or carried out', 'still needs', 'ann', 'key', 'delete', *key, '--approval', 'deletion.signed')
    team.does('ann', 'approval', 'request', '--op', 'destroy', *key, '--out', 'destruction')
    team.refuses('nor is its destruction signed', 'still needs', 'ben', 'approval', 'sign', 'destruction', '--yes',
                 '--out', 'destruction.signed')
    ok('a migration moves every secret to the newest version', team.migrate()['changed'] == len(TEXTS))
    for who in 'cy', 'agent1':
        team.refuses(f'{who} alone retires nothing', 'DENIED', who, *retire, '--verbose')
    team.does('ann', *retire, *team.approval('ann', *retire))
    team.refuses('a kept copy no longer opens', 'RETIRED', 'agent1', 'unwrap', *key, input=kept)
    ok('the secrets do', is_intact(agent))


def plant(team, who, path, metadata, values=b''):
    """Writes a record in the old format."""
    payload = b'\1' + b''.join(len(part).to_bytes(4, 'big') + part for part in (path, metadata)) + values
    subprocess.run([os.environ['OVERWRITE_RECORD'], team.folder(who), 'kv-' + sha256(path).hexdigest()[:40]],
                   input=payload, check=True)


def plain_settings(team):
    """The mount `deep` is migrating. The settings of `deep/er` are still plain, so an administrator could set them."""
    mounts = '--kv', 'deep/er'
    settings = {'format': 1, 'created': 0, 'updated': 0, 'current': 0, 'oldest': 0, 'max_versions': 1,
                'delete_after': 3600, 'cas_required': False, 'unversioned': False, 'custom': None, 'versions': []}
    plant(team, 'cy', b'deep/er/', json.dumps(settings).encode())
    team.refuses("an administrator's settings are not converted", 'skipped', 'agent1', 'kv', 'migrate', 'deep')
    agent = team.store(mounts=mounts)
    status, answer = agent.http('PUT', '/v1/deep/er/data/db', json.dumps({'data': {'a': 1}}))
    ok('a write neither ignores them nor lets them destroy versions', status == 400 and 'not migrated' in str(answer),
       answer)
    agent.stop()


def digest_of(team, name):
    return next(p['sha256'] for p in json.loads(team.does('ann', 'team', 'show', '--json'))['roster']['policies']
                if p['name'] == name)


def other_policies(team):
    document = json.loads(read(policy('kv')))
    document['lifecycle']['expires'] = '2999-01-01T00:00:00Z'
    team.does('ann', 'team', 'add', '--policy', write('ends.json', json.dumps(document)), 'ends', *team.quorum())
    team.refuses('a policy with an expiry gets no mount', 'an expiry', 'agent1', 'kv', 'migrate', 'other',
                 '--policy', 'ends.json')
    counted, approved = json.loads(read(policy('kv'))), json.loads(read(policy('kv')))
    counted['quotas'] = [{'id': 'reads', 'ops': ['export'], 'max': 1000, 'per': '1h', 'by': 'key'}]
    approved['operations'][0]['when'] = {'approvals': {'of': ['auditors/admins'], 'at_least': 1, 'fresh_for': '1h'}}
    for term, document in ('quotas', counted), ('approvals', approved):
        team.does('ann', 'team', 'add', '--policy', write('ends.json', json.dumps(document)), 'ends', *team.quorum())
        team.refuses(f'nor does one with {term}', 'has ' + term, 'agent1', 'kv', 'migrate', 'other',
                     '--policy', 'ends.json')
    write('second.json', team.does('ann', 'policy', 'new', 'kv', '--client', 'agent2'))
    shown = team.at('ann', 'team', 'add', '--policy', 'second.json', 'second', '--out', 'second.request').stderr
    ok('signers read who deletes a KV key', 'only its owner deletes it' in shown, shown)
    team.does('ann', 'team', 'add', '--policy', 'second.json', 'second', *team.quorum())
    name = f'pleiad.kv.second.{digest_of(team, "second")[:8]}-'
    create = 'key', 'create', '--type', 'aes256_gcm', '--name', name + '1', '--policy'
    team.refuses('only a writer creates a KV key', 'TEAM_CONSENT', 'cy', *create, 'second.json')
    team.refuses('and no exportable one', 'USE_MEMBER', 'agent2', *create, 'second.json', '--exportable')
    team.does('agent1', *create, policy('kv'))
    done = json.loads(team.does('agent2', 'kv', 'migrate', 'other', '--policy', 'second.json', '--json'))
    ok('a key of another policy under the expected name is passed over', done['key'] == name + '2', done)
    team.refuses('a writer cannot delete the key', 'DENIED', 'agent2', 'key', 'delete', '--key', done['key'], '-v')


def claimed_mount(team):
    """The mount `other` is new by the word of agent 2's policy, and has a record in the old format."""
    plant(team, 'agent2', b'other/old', b'{}', b'\0\0\0\1\1\1' + bytes(8))  # version 1, split, in one part
    own, other = (team.store('agent2', 'second.json', mounts=('--kv', 'other')),
                  team.store('agent1', mounts=('--kv', 'other')))
    answers = [own.call('GET', 'other/data/old'), other.call('GET', 'other/data/old'),
               *(agent.call('PUT', 'other/data/old', data={'a': 1}) for agent in (own, other))]
    ok('no agent serves, hides or overwrites it',
       other.call('LIST', 'other/metadata/')[1] == {'keys': ['old']} and
       all('pleiad kv migrate' in str(answer) for answer in answers), answers)
    team.refuses("the mount's record does not choose the policy of a value", '--policy', 'agent1', 'kv', 'put',
                 'other/implied', input='{}')
    own.call('PUT', 'other/config', max_versions=1, delete_version_after='1h')
    answer = other.call('PUT', 'other/data/kept', data={'a': 0})
    ok("one policy's limits are not ignored by another's writer", answer[0] == 400 and 'another policy' in str(answer),
       answer)
    other.call('PUT', 'other/metadata/kept', max_versions=1, delete_version_after='1h')
    written = [other.call('PUT', 'other/data/kept', data={'a': n})[1] for n in range(2)]
    ok('who can accept them for a secret',
       other.call('GET', 'other/data/kept?version=1')[0] == 404 and written[1]['deletion_time'] != '', written)
    own.stop(), other.stop()


def replaced_policy(team):
    """Agent 2 knows the policy that will exclude it, and prepares a key for that under its present one."""
    write('third.json', team.does('ann', 'policy', 'new', 'kv', '--client', 'agent1'))
    team.does('ann', 'team', 'add', '--policy', 'third.json', 'third', *team.quorum())
    name = f'pleiad.kv.second.{digest_of(team, "third")[:8]}-'
    team.does('ann', 'team', 'remove', '--policy', 'third', *team.quorum())
    team.does('agent2', 'kv', 'put', 'other/earlier', '--policy', 'second.json', input='{"a":1}')
    team.does('agent2', 'key', 'create', '--type', 'aes256_gcm', '--name', name + '1', '--policy', 'second.json')
    team.does('ann', 'team', 'add', '--policy', 'third.json', 'second', *team.quorum())
    team.does('agent1', 'kv', 'put', 'other/later', '--policy', 'third.json', input='{"a":2}')
    team.refuses('a former writer cannot read later secrets with a key that it made beforehand', 'DENIED',
                 'agent2', 'kv', 'get', 'other/later')
    ok('both policies read their own values', [team.does(who, 'kv', 'get', 'other/' + path) for who, path in
       (('agent2', 'earlier'), ('agent1', 'later'))] == ['{"a":1}\n', '{"a":2}\n'])


def two_vaults(team):
    team.does('small', 'team', 'init', 'dan', '--threshold', '1', '--no-passphrase')
    try:
        team.does('small', 'dev', 'up', '--vaults', '2')
        team.does('small', 'team', 'add', '--role', 'creator', 'job=' + team.join('job', 'small'))
        team.does('small', 'team', 'add', '--policy',
                  write('job.json', team.does('small', 'policy', 'new', 'kv', '--client', 'job')), 'kv')
        team.does('job', 'kv', 'put', 'secret/db', input='{"a":1}')
        first = team.migrate(who='job')
        copies = json.loads(team.does('small', 'drill', '--key', first['key'], '--json'))['vaults']
        ok('two vaults hold replicas of the key', first['changed'] == 0 and len(copies) == 2, first, copies)
        team.does('small', 'dev', 'up', '--add', '2')
        second = team.migrate(who='job')
        team.does('small', 'key', 'delete', '--key', first['key'])
        ok('four get a new key, and the old one can go', second['key'] != first['key'] and
           team.does('job', 'kv', 'get', 'secret/db') == '{"a":1}\n', second)
    finally:
        team.at('small', 'dev', 'down')


def test():
    team = Team()
    agent = team.store()
    fill(team, agent)
    erasing(team, agent)
    plain_settings(team)
    other_policies(team)
    claimed_mount(team)
    replaced_policy(team)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))
    two_vaults(team)


play(test, end)
