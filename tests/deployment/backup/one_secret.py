#!/usr/bin/python3
"""`pleiad kv restore` brings one secret back from the maintainer's backups."""
import glob
import json
from pathlib import Path

from harness.reference import Reference, end, ok, play, policy, refused, works
from harness.waiting import ask, id_of, restore_secret

LARGE = 'ü0123456789' * 15000


def test():
    team = Reference()
    agent = team.agent()

    def request(method, route, **body):
        status, answer = agent.http(method, '/v1/secret/' + route, json.dumps(body) if body else None)
        assert status // 100 == 2, answer
        return answer and answer['data']

    def put(path, value, *options):
        team.does('agent1', 'kv', 'put', 'secret/' + path, '--field=v', *options, input=value)

    def get(path, *options):
        return team.at('agent1', 'kv', 'get', 'secret/' + path, '--field=v', *options).stdout

    def restore(path, *options, who='agent2', folder='backups'):
        return restore_secret(team, who, 'secret/' + path, '--from', folder, *options)

    for value in 'first', 'second', 'third':
        put('db', value)
    put('large', LARGE)
    put('plain', 'unversioned', '--unversioned')
    request('POST', 'metadata/large', custom_metadata={'owner': 'shop'}, cas_required=True)
    team.does('maintainer', 'maintain', '--once', '--backup=backups')
    request('POST', 'destroy/db', versions=[2])
    request('DELETE', 'metadata/large')
    team.does('ann', 'constellation', 'backup', 'backups')
    older, newer = sorted(glob.glob('backups/2*'))
    ok('the backup shows no path', b'secret/db' not in Path(older, 'secrets').read_bytes())

    refused('a secret that exists needs a version', restore('db'), '--version')
    command = 'kv', 'restore', 'secret/db', '--version=2', '--from=backups'
    code = ask(team, 'agent2', *command)
    shown = works('one administrator approves', team.at('ann', 'approve', id_of(team, 'ann', code), '--yes'))
    ok('and is told which value is wanted', 'version 2 of the KV secret secret/db' in shown, shown)
    ok('which is not enough', ask(team, 'agent2', *command) == code)
    team.does('cy', 'approve', id_of(team, 'cy', code), '--yes')
    ok("another writer cannot use the quorum's approval", ask(team, 'agent1', *command) != code)
    ok('the backup is named', older in works('one lost version returns', team.at('agent2', *command)))
    ok('only once', ask(team, 'agent2', *command) != code)
    ok('as a new one, beside the others',
       [get('db', f'--version={number}') for number in (1, 2, 3, 4)] == ['first', '', 'third', 'second'])
    works('a removed secret returns', restore('large'))
    about = request('GET', 'metadata/large')
    ok('with all its parts and its metadata', request('GET', 'data/large')['data'] == {'v': LARGE} and
       about['custom_metadata'] == {'owner': 'shop'} and about['cas_required'], about)
    put('plain', 'mistake')
    refused('an unversioned value is not overwritten', restore('plain', '--version=1'), '--force')
    ok('unless that is wanted', restore('plain', '--force').returncode == 0 and get('plain') == 'unversioned')

    refused('an unknown path', restore('other'), 'no backup in backups has this secret')
    refused('an unknown version', restore('db', '--version=9'), 'has this version')
    refused('a folder without backups', restore('other', folder='nowhere'), 'nowhere')
    for who in 'ann', 'maintainer':
        refused(f'{who} cannot open it', restore('db', '--version=2', '--policy', policy('kv'), who=who), 'DENIED')
    refused("the policy must be the secret's", restore('db', '--version=2', '--policy', policy('transit')),
            'under the policy kv')
    file = Path(newer, 'secrets')
    file.write_bytes(file.read_bytes()[:-1])
    refused('a damaged backup is named, and not passed over', restore('db', '--version=1'), str(file), 'DAMAGED')
    refused('verifying it finds that too', team.at('ann', 'constellation', 'backup', '--verify', newer), str(file))
    works('one backup can be named, and a value that the secret still has needs no approval',
          team.at('agent2', 'kv', 'restore', 'secret/db', '--version=1', '--from', older))

    key = json.loads(team.does('agent1', 'kv', 'migrate', 'secret', '--json'))['key']
    team.does('ann', 'key', 'rotate', '--fresh', '--key', key)
    team.does('ann', 'constellation', 'backup', 'later')
    team.does('agent1', 'kv', 'migrate', 'secret')
    retire = 'key', 'rotate', '--key', key, '--min-version=2'
    team.does('ann', *retire, *team.approval('ann', *retire))
    refused('a retired version of the key opens nothing', restore('db', '--version=2', folder=older), key)
    ok('no refusal has written anything', request('GET', 'metadata/db')['current_version'] == 5)
    agent.process.kill()


play(test, end)
