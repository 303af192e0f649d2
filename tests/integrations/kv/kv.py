#!/usr/bin/python3
"""Vault's KV engine in the agent: answers as recorded from a real Vault, hvac, several agents, and rights. TAP."""
import glob
import hashlib
import http.client
import json
import os
import re

import hvac

import comparison
from harness import vault_keys
from store import (PLEIAD, RECORDED, Store, at, differences, does, end, found, join, ok, play, pleiad, read,
                   run, said, until, write)

RIGHTS = 'read', 'list', 'write', 'delete', 'destroy', 'configure'
NO_DELETE, RESTORER = 'write-destroy-configure', 'write-delete-destroy-configure'


def token(right):
    return 'the-token-with-the-right-' + right


def clients(**rule):
    return write('clients.json', json.dumps({'clients': {right: {
        'token_sha256': hashlib.sha256(token(right).encode()).hexdigest(),
        'allow': [rule or {'paths': ['secret/web/*', 'old/web, too'], 'operations': right.split('-')},
                  {'keys': ['*'], 'operations': ['read', 'list', 'delete', 'configure']}]}
        for right in (*RIGHTS, NO_DELETE, RESTORER)}}))


def attempt(call, *args, **more):
    try:
        return call(*args, **more) or True
    except hvac.exceptions.Forbidden:
        return False


def rights(agent, second):
    def client(right):
        return hvac.Client('http://' + agent.events('listening')[0]['address'], token(right))
    uses = {'write': lambda kv, name: kv.create_or_update_secret(name, {'value': 'hunter2'}),
            'read': lambda kv, name: kv.read_secret_version(name),
            'list': lambda kv, name: kv.list_secrets(os.path.dirname(name)) and kv.read_secret_metadata(name),
            'configure': lambda kv, name: kv.update_metadata(name, max_versions=5),
            'delete': lambda kv, name: kv.delete_latest_version_of_secret(name),
            'destroy': lambda kv, name: kv.destroy_secret_versions(name, [1])}
    for needed, use in uses.items():
        allowed = [right for right in RIGHTS if attempt(use, client(right).secrets.kv.v2, 'web/db')]
        ok(f'only the right `{needed}` allows that, and only on its paths', allowed == [needed]
           and not attempt(use, client(needed).secrets.kv.v2, 'website/db'), allowed)
        if needed == 'write':
            ok('a second agent reads and lists what hvac has written', second.value('web/db') == 'hunter2'
               and second.names('web') == ['db'], second.value('web/db'))
    served = agent.events('served')[-1]
    ok('the log has the client and the path, and no value', 'hunter2' not in read(agent.log)
       and (served['client'], served['operation'], served['key']) == ('destroy', 'destroy', 'secret/web/db'), served)
    client('write').secrets.kv.v1.create_or_update_secret('web, too', {'a': 'b'}, method='POST', mount_point='old')
    ok('hvac uses version 1', client('read').secrets.kv.v1.read_secret('web, too', 'old')['data'] == {'a': 'b'})
    ok("a mount's settings need a right to the whole mount", not attempt(client('configure').secrets.kv.v2.configure))
    anonymous = hvac.Client(client('read').url, 'no-such-token-exists')
    ok('an unknown client learns nothing of the mounts', not attempt(anonymous.read, 'sys/internal/ui/mounts/secret')
       and not attempt(anonymous.read, 'sys/mounts/secret/tune'))


def restores(agent, second):
    """The route of `pleiad move`, whose whole path move.py tests."""
    def restore(name, version, **changes):
        return agent.call('PUT', 'secret/restore/' + name, metadata={**history, **changes}, version=version,
                          data={'value': version})[0]
    time = '2020-02-03T04:05:06.700000Z'
    live = {'created_time': time, 'deletion_time': '', 'destroyed': False}
    history = {'created_time': time, 'updated_time': time, 'current_version': 7, 'oldest_version': 5,
               'versions': {'5': {**live, 'destroyed': True}, '6': live, '7': live}}
    ok('a restore keeps numbers and times', [restore('moved', v) for v in (7, 6)] == [204, 204]
       and [second.value('moved', v) for v in (0, 6)] == [7, 6]
       and second.call('GET', 'secret/metadata/moved')[1]['versions'] == history['versions'])
    refused = [restore('moved', 5), restore('moved', 8), restore('moved', 7, created_time='2021-01-01T00:00:00Z'),
               restore('unused', 7, updated_time='soon'), restore('unused', 7, current_version=6), restore('web/db', 7)]
    ok('it refuses impossible histories, and other secrets', refused == [400] * 6, refused)
    ok('it never replaces the value of a version', agent.call(
        'PUT', 'secret/restore/moved', metadata=history, version=6, data={'value': 'other'})[0] == 400
       and second.value('moved', 6) == 6)
    second.call('DELETE', 'secret/data/moved')
    ok('and one that a client has changed', restore('moved', 7) == 400 and agent.value('moved')[0] == 404)
    url = 'http://' + agent.events('listening')[0]['address']
    ok('it needs all rights to change a secret', [right for right in (*RIGHTS, NO_DELETE, RESTORER) if attempt(
        hvac.Client(url, token(right)).write, 'secret/restore/web/new', metadata=history)] == [RESTORER])
    ok('and no network client marks a version for deletion in Vault', not attempt(
        hvac.Client(url, token(RESTORER)).write, 'secret/restore/web/new', metadata=history, undeleting=5))
    agent.call('DELETE', 'secret/metadata/web/new')
    agent.call('DELETE', 'secret/metadata/moved')


def bad_input(agent):
    for name in 'web/../x', 'web/%2e%2e/x', 'web//x', 'web/.', 'a%00b', 'a%0ab', 'a%', 'a%zz', '%ff', 'x' * 1020, '':
        ok(f'the path "{name[:20]}" is refused', agent.store(name, 1)[0] == 400, agent.store(name, 1))
    ok('so is a path that would be the settings of a mount', agent.call('DELETE', 'secret/metadata/')[0] == 400)
    ok('so are malformed JSON and too many versions', agent.send('PUT', '/v1/secret/data/x', '{"data":{')[0] == 400
       and 'at most 1000' in str(agent.call('PUT', 'secret/metadata/x', max_versions=1001)))
    text = '{"n":123456789012345678901234567890,"f":1.50,"s":"1 \\" 2"}'
    agent.send('PUT', '/v1/secret/data/exact', ('\ufeff{"data":\r\n' + text + '}').encode())
    agent.call('PATCH', 'secret/data/exact', data={'more': -1})
    ok('numbers keep their digits, also in a patch',
       text[:-1] + ',"more":-1}' in agent.send('GET', '/v1/secret/data/exact')[1])
    grown = [agent.call('PATCH', 'secret/data/exact', data={name: [{}] * 3000}) for name in 'ab']
    ok('patches do not grow a secret past what a request may hold', grown[0][0] == 200
       and 'JSON values' in str(grown[1]), grown)
    ok('only the mounts of the options can be enabled',
       [agent.call('PUT', 'sys/mounts/' + name, type=kind)[0] for name, kind in
        (('secret', 'kv-v2'), ('old', 'kv'), ('secret', 'kv'), ('new', 'kv'))] == [204, 204, 400, 400])


def namespaces(agent):
    def get(space, route, server=agent):
        return server.http('GET', '/v1/' + route, None, {'X-Vault-Namespace': space})
    route = 'secret/data/target'
    agent.send('PUT', '/v1/' + route, '{"data":{"value":"of prod"}}', {'X-Vault-Namespace': 'prod'})
    values = [get(*where)[1]['data']['data']['value'] for where in
              (('/prod/', route), ('', 'prod/' + route), ('root', route + '?v%65rsion=%31'))]
    ok('a namespace is the start of the path', values == ['of prod', 'of prod', 'kept'], values)
    ok('it has only its own mounts', list(get('prod', 'sys/mounts')[1]['data']) == ['secret/']
       and get('prod', 'sys/internal/ui/mounts/secret/x')[1]['data']['path'] == 'secret/')
    for where in ('staging', route), ('pro', route), ('old', route), ('prod', 'transit/keys/x'), ('x' * 600, route):
        ok(f'{where[0][:8]} has no {where[1]}', 'no such mount' in str(get(*where)), get(*where))
    agent.call('DELETE', 'prod/secret/metadata/target')
    flat = Store('flat', 'app2', '--ignore-namespaces')
    ok('--ignore-namespaces serves it all the same', get('staging', route, flat)[0] == 200 and flat.stop())


def anonymous_addresses(agent):
    def get(route, headers):
        connection = http.client.HTTPConnection(agent.events('listening')[0]['address'])
        connection.request('GET', route, headers=headers)
        response = connection.getresponse()
        return response.status, json.load(response)
    ok('an escape does not make a path public', get('/v1/sys/%6dounts', {})[0] == 403)
    ok('nor does a namespace lead from a public path to a mount',
       get('/v1/sys/x', {'X-Vault-Namespace': 'prod'}) == (404, {'errors': ['unsupported path']}))


def key_names(agent):
    agent.store('target', 'kept')
    name = 'kv-' + hashlib.sha256(b'secret/target').hexdigest()[:40]
    status, _ = agent.put('encrypt/' + name, plaintext='')
    done = at('app', 'key', 'create', '--type', 'ed25519', '--name', name)
    ok("no key takes the name of a secret's record", status == 400 and 'another name' in said(done)
       and agent.value('target') == 'kept', status, said(done), agent.value('target'))


def options():
    def refusal(*more):
        return said(run(PLEIAD, 'agent', '--socket-dir', 'refused', *more))
    ok('mounts must not overlap', 'overlaps' in refusal('--kv', 'a', '--kv-v1', 'a/b')
       and 'overlaps' in refusal('--kv', 'transit'))
    ok('a rule for paths takes only their operations', 'no operation "sign"' in refusal(
        '--listen', '127.0.0.1:0', '--clients', clients(paths=['secret/*'], operations=['sign'])))
    ok('another file is not taken for a policy', 'no policy' in refusal('--kv', 'a', '--kv-policy', 'clients.json'))
    ok('the policy of values needs a client', 'kv needs --client' in said(run(PLEIAD, 'policy', 'new', 'kv')))
    reader = Store('reader', 'app2', policy=())
    ok('an agent without a policy reads, and says why it does not write',
       reader.call('GET', 'secret/data/a')[0] == 200 and '--kv-policy' in str(reader.store('b', 1)) and reader.stop())
    swapped = Store('swapped', 'app2', '--kv-v1', 'mixed')
    swapped.call('PUT', 'mixed/a', value='plain')
    upgraded = Store('upgraded', 'app', '--kv', 'mixed')
    ok('a mount of version 1 can become one of version 2',
       upgraded.call('PATCH', 'mixed/data/a', data={'b': 1})[1].get('version') == 2
       and upgraded.call('GET', 'mixed/data/a?version=1')[1]['data'] == {'value': 'plain'})
    ok('after which version 1 does not drop the history', swapped.call('PUT', 'mixed/a', value='x')[0] == 400
       and swapped.call('DELETE', 'mixed/a')[0] == 400 and swapped.stop() and upgraded.stop())


def other_members(agent):
    admin = Store('admin', '.pleiad')
    ok('an administrator outside the group sees paths, but reads no value',
       'exact' in admin.names() and admin.value('exact')[0] == 403 and admin.stop())
    pleiad('team', 'add', '--role', 'creator', join('other'))
    other = Store('others', 'other')
    ok('another creator writes none', other.store('new', 1)[0] == 403 and 'new' not in agent.names(),
       read(other.log))
    ok("nor removes the member's secrets", other.call('DELETE', 'secret/metadata/exact')[0] == 403 and other.stop()
       and 'exact' in agent.names(), read(other.log))


def transit_keys():
    """Two folders of the member, under the policy for Transit."""
    made = json.loads(read(vault_keys.RECORDED))
    old = {'ciphertext': made['aes']['results'][2], 'associated_data': 'cm93'}
    pleiad('policy', 'new', 'transit', '--client', 'kv', '--out', 'transit.json')
    pleiad('team', 'add', '--policy', 'transit.json', 'transit')
    one, two = (Store('transit-' + desk, desk, '--policy', 'transit.json') for desk in ('app', 'app2'))
    restored = [one.put('restore/' + name, backup=made[name]['backup']) for name in ('aes', 'ed25519')]
    ok("a creator's agent restores keys with their replicas", [status for status, _ in restored] == [200, 200]
       and len(json.loads(read('app/keys/aes.key'))['vaults']) == 3, restored, read(one.log))
    two.put('decrypt/aes', **old)
    os.remove('app2/keys/aes.transit')
    ok('settings that a folder has lost come back from the record',
       two.put('encrypt/aes', plaintext='')[1].get('key_version') == 4, read(two.log))
    os.remove('app2/keys/aes.transit')
    does('app2', 'key', 'list')
    one.put('keys/aes/config')
    ok('and their loss is not passed on', one.put('decrypt/aes', **old)[0] == two.put('decrypt/aes', **old)[0] == 200)
    pleiad('team', 'add', '--group', 'kv', 'other')
    other = Store('transit-other', 'other')
    ok('another member of the group uses the key', other.put('decrypt/aes', **old)[0] == 200, read(other.log))
    ok('but a change that the record refuses does not apply at its agent either',
       other.put('keys/aes/config', deletion_allowed=True)[0] == 403
       and other.get('keys/aes')[1]['deletion_allowed'] is False, read(other.log))
    for name in 'aes', 'ed25519':
        one.put(f'keys/{name}/config', deletion_allowed=True)
        ok(f'the agents delete their {name} key', two.http('DELETE', '/v1/transit/keys/' + name)[0] == 204,
           read(two.log))
    deleted, = glob.glob('app2/keys/aes.key.deleted-*[0-9]')
    done = [at('ann', 'key', change, '--key', os.path.abspath(deleted)) for change in ('restore', 'unfreeze')]
    for file in glob.glob('app2/keys/aes.*.deleted-*'):
        os.rename(file, re.sub(r'\.deleted-\d+', '', file))
    done.append(at('app2', 'key', 'list'))
    ok('with its files renamed back, it is restored for all agents',
       until(lambda: one.put('decrypt/aes', **old)[0] == 200), *map(said, done), read(one.log))
    one.http('DELETE', '/v1/transit/keys/aes')
    ok('a deletion frees the name', one.put('restore/aes', backup=made['aes']['backup'])[0] == 200
       and one.put('hmac/aes', input='')[0] == 200, read(one.log))
    ok('those agents end cleanly', one.stop() and two.stop() and other.stop(), read(one.log), read(two.log))


def test():
    found()
    agent = Store('first', 'app', '--listen', '127.0.0.1:0', '--clients', clients(), '--kv-v1', 'prod/sys')
    second = Store('second', 'app2', '--kv', 'prod/secret')
    wrong = differences(json.loads(read(RECORDED)), list(comparison.answers(agent.send)))
    ok(f'{len(comparison.REQUESTS)} requests get the answers that Vault gave', not wrong, *wrong[:12])
    rights(agent, second)
    restores(agent, second)
    bad_input(second)
    key_names(second)
    namespaces(second)
    anonymous_addresses(agent)
    options()
    other_members(agent)
    transit_keys()
    ok('both agents end cleanly', agent.stop() and second.stop(), read(agent.log))


play(test, end)
