#!/usr/bin/python3
"""`pleiad move` from a double of OpenBao, which pages its listings and numbers its key types as OpenBao's source does.
The double encrypts with libsodium. No real OpenBao takes part. TAP."""
import base64
import ctypes
import hmac
import http.server
import json
import os
import threading
from unittest.mock import patch
from urllib.parse import parse_qsl, unquote, urlsplit

from harness.reference import PLEIAD, Agent, Reference, b64, end, ok, play, policy, run, write

PAGE, HELLO, TIME = 5, b64(b'hello'), '2025-01-02T03:04:05.123456789Z'
SECRETS = {f's{i:02}' for i in range(12)} | {f'a b&c=%/{name}' for name in 'abcdefg'} | {'s04/below', 'strict'}
POLICIES = [f'p{i}' for i in range(7)]
VERSION = {'created_time': TIME, 'deletion_time': '', 'destroyed': False}
SETTINGS = {'max_versions': 0, 'cas_required': False, 'metadata_cas_required': False, 'delete_version_after': '0s'}
XCHACHA, HMAC = {'type': 'xchacha20-poly1305'}, {'type': 'hmac', 'key_size': 32}
MOVABLE = {'long-nonce': XCHACHA, 'derived': {**XCHACHA, 'derived': True, 'kdf': 'hkdf_sha256'}, 'mac': HMAC}
# Each with words of the reason why it stays behind.
UNMOVABLE = {'x-deleted': ({**XCHACHA, 'soft_deleted': True}, 'soft-deleted'),
             'x-external': ({'type': 'external-key'}, 'external-key'),
             'x-counter': ({**XCHACHA, 'derived': True, 'kdf': 'hmac-sha256-counter'}, 'HKDF'),
             'x-rotated': ({**XCHACHA, 'latest_version': 1000}, 'too many'),
             'x-large': ({'type': 'rsa-4096', 'latest_version': 60}, 'too many')}
KEYS = {name: {'name': name, 'latest_version': 1, 'min_decryption_version': 1, 'exportable': False,
               'allow_plaintext_backup': False, 'supports_encryption': 'chacha' in about['type'], **about}
        for name, about in {**MOVABLE, **{name: about for name, (about, _) in UNMOVABLE.items()}}.items()}
MATERIAL = {name: {'key': os.urandom(32), 'hmac_key': os.urandom(32)} for name in KEYS}
MATERIAL['mac']['hmac_key'] = MATERIAL['mac']['key']
MOUNTS = {'kv/': {'type': 'kv', 'options': {'version': '2'}}, 'transit/': {'type': 'transit'}}
# The mounts `history` and `flat` have one secret each.
HISTORY = {**SETTINGS, 'created_time': TIME, 'updated_time': TIME, 'current_version': 3, 'oldest_version': 0,
           'versions': {'1': {**VERSION, 'deletion_time': TIME}, '2': {**VERSION}, '3': {**VERSION}}}
VALUES = {'1': 'first', '2': 'second', '3': 'third'}


def encrypt(name, plaintext, context='', associated_data=''):
    key, nonce = MATERIAL[name]['key'], os.urandom(24)
    text, associated = base64.b64decode(plaintext), base64.b64decode(associated_data)
    if context:  # one block of HKDF
        key = hmac.digest(hmac.digest(bytes(32), key, 'sha256'), base64.b64decode(context) + b'\1', 'sha256')
    sealed = ctypes.create_string_buffer(len(text) + 16)
    ctypes.CDLL('libsodium.so').crypto_aead_xchacha20poly1305_ietf_encrypt(
        sealed, None, text, ctypes.c_ulonglong(len(text)), associated, ctypes.c_ulonglong(len(associated)), None, nonce,
        key)
    return 'vault:v1:' + b64(nonce + sealed.raw)


def tag(name, text):
    return 'vault:v1:' + b64(hmac.digest(MATERIAL[name]['hmac_key'], base64.b64decode(text), 'sha256'))


def backup(name):
    version = {field: b64(value) for field, value in MATERIAL[name].items()}
    policy = {**KEYS[name], 'type': 10 if name == 'mac' else 11, 'kdf': 1, 'keys': {'1': version}}
    return b64(json.dumps({'policy': policy, 'archived_keys': {'keys': [{}, version]}}).encode())


def listing(path):
    if path.startswith('kv/metadata/'):
        folder = path.removeprefix('kv/metadata/')
        return {''.join(name.removeprefix(folder).partition('/')[:2]) for name in SECRETS if name.startswith(folder)}
    return {'transit/keys': KEYS, 'sys/policies/acl': POLICIES, 'history/metadata/': ['db'],
            'flat/': ['db']}.get(path, [])


def transit(route, name, body):
    if route == 'keys':
        KEYS[name].update(body)
        return KEYS[name]
    if route == 'backup':
        return KEYS[name]['exportable'] and {'backup': HELLO if Double.damages_backups else backup(name)}
    if route == 'encrypt':
        return {'ciphertext': encrypt(name, body['plaintext'], body.get('context'))}
    return {'hmac': tag(name, body['input'])} if route == 'hmac' else {}


def history(route, query, body):
    for number in body.get('versions', ()):
        Double.changes.append((route, number))
        HISTORY['versions'][str(number)]['deletion_time'] = TIME if route == 'delete' else ''
    if route != 'data':
        return SETTINGS if route == 'config' else HISTORY
    number = query['version']
    is_readable = VALUES[number] and HISTORY['versions'][number]['deletion_time'] != TIME
    return is_readable and {'data': {'value': VALUES[number]}, 'metadata': {**VERSION, 'version': int(number)}}


def answer(path, query, body):
    """The data of a response; empty for an unused path, and False for a bad request."""
    if 'list' in query:
        if 'limit' not in query or query.get('after') == Double.refused_after:
            return False
        page = sorted(name for name in listing(path) if name > query.get('after', ''))[:PAGE]
        return {'keys': page} if page else {}
    if path.startswith('transit/'):
        return transit(*path.split('/')[1:3], body)
    if path.startswith('kv/metadata/'):
        return {**SETTINGS, 'metadata_cas_required': path.endswith('strict'), 'created_time': TIME,
                'updated_time': TIME, 'current_version': 1, 'oldest_version': 0, 'versions': {'1': VERSION}}
    if path.startswith('history/'):
        return history(path.split('/')[1], query, body)
    if path.startswith('kv/data/'):
        return {'data': {'value': path}, 'metadata': {**VERSION, 'version': 1}}
    return {'kv/config': SETTINGS, 'sys/seal-status': {'type': 'shamir'}, 'sys/mounts': MOUNTS,
            'flat/db': VALUES}.get(path, {})


class Double(http.server.BaseHTTPRequestHandler):
    refused_after, damages_backups, changes = '', False, []

    def do_GET(self):
        url, body = urlsplit(self.path), self.rfile.read(int(self.headers['Content-Length'] or 0))
        data = answer(unquote(url.path[4:]), dict(parse_qsl(url.query)), json.loads(body or '{}'))
        self.send_response(200 if data else 400 if data is False else 404)
        self.end_headers()
        errors = ['the double refuses this'] if data is False else []
        self.wfile.write(json.dumps({'data': data} if data else {'errors': errors}).encode())

    do_POST = do_GET

    def log_message(self, *args):
        pass


def run_move(agent, port, *more):
    return run(PLEIAD, 'move', '--from', f'http://127.0.0.1:{port}', '--socket-dir', agent.dir, '--token-file',
               write('token', 'unused'), '--json', *more)


def move(agent, port, *more):
    done = run_move(agent, port, *more)
    found = {word: {} for word in ('same', 'moved', 'differs', 'left', 'note')}
    for item in json.loads(done.stdout)['items']:
        found.setdefault(item['outcome'], {})[item['path']] = item.get('reason')
    return {'status': done.returncode, **found}


def unlocked():
    return {name for name, key in KEYS.items() if key['exportable']}


def differing_keys(agent, port):
    def differing():
        found = move(agent, port, 'transit')
        return {path.split('/')[-1] for path in found['differs']}
    for setting in ({'latest_version': 2}, {'min_encryption_version': 1}, {'deletion_allowed': True},
                    {'auto_rotate_period': 3600}):
        with patch.dict(KEYS['mac'], setting):
            ok(f'a key differs with {setting}', differing() == {'mac'})
    with patch.dict(MATERIAL['long-nonce'], key=bytes(32)), patch.dict(MATERIAL['derived'], hmac_key=bytes(32)):
        ok('and with another key or HMAC key', differing() == {'long-nonce', 'derived'})
    agent.put('keys/derived/config', min_decryption_version=2)
    ok('and with a retired version', differing() == {'derived'})


def deleted_versions(agent, port):
    MOUNTS.update({'history/': MOUNTS['kv/'], 'flat/': {'type': 'kv', 'options': {'version': '1'}}})
    with patch.dict(SETTINGS, max_versions=5):
        move(agent, port, '--dry-run', '--undelete', 'history', 'flat')
    ok('a dry run writes nothing', not Double.changes
       and agent.http('GET', '/v1/history/metadata/db')[0] == agent.http('GET', '/v1/flat/db')[0] == 404
       and agent.http('GET', '/v1/history/config')[1]['data']['max_versions'] == 0)
    found = move(agent, port, '--yes', 'history', 'flat')
    ok('a deleted version is named, and stays behind without --undelete', not Double.changes and found['status'] == 1
       and set(found['left']) == {'history/db'} and not found['differs'], found)
    with patch.dict(VALUES, {'1': False}):
        found = move(agent, port, '--undelete', 'history')
    ok('it is deleted again even if it cannot be read', found['status'] == 1
       and Double.changes == [('delete', 1), ('undelete', 1), ('delete', 1)], found, Double.changes)
    found = move(agent, port, '--undelete', 'history')
    ok('once it has moved, it is deleted on both sides', found['status'] == 0 and Double.changes[-1] == ('delete', 1)
       and agent.http('GET', '/v1/history/data/db?version=1')[0] == 404, found)


def differing_secrets(agent, port):
    for number in '23':
        with patch.dict(VALUES, {number: 'other'}):
            found = move(agent, port, 'history', 'flat')
        ok(f'another value of version {number} is reported, and replaces nothing', found['status'] == 1
           and set(found['differs']) == {'history/db', 'flat/db'}
           and agent.http('GET', '/v1/flat/db')[1]['data'] == VALUES, found)
    for part, change in ((HISTORY, {'cas_required': True}), (HISTORY, {'delete_version_after': '1h'}),
                         (HISTORY, {'max_versions': 5}), (HISTORY, {'custom_metadata': {'a': 'b'}}),
                         (HISTORY['versions']['3'], {'deletion_time': '2999-01-01T00:00:00Z'}),
                         (HISTORY['versions']['2'], {'deletion_time': TIME}),
                         (HISTORY['versions']['2'], {'destroyed': True})):
        part.update(change)
        ok(f'a repeated move follows {change}', 'history/db' in move(agent, port, 'history')['moved'])
    agent.http('DELETE', '/v1/history/data/db')
    agent.http('PUT', '/v1/history/config', '{"max_versions": 7}')
    ok('it undoes no change at the agent', set(move(agent, port, 'history')['differs'])
       == {'history/db', 'history/config'} and agent.http('GET', '/v1/history/data/db')[0] == 404)


def separate_mounts(team, port):
    agent = team.agent('agent1', '--kv-v1', 'renamed', '--mount', 'one=same-', '--mount', 'two=same-',
                       '--mount', 'own=own-')
    for words, *more in (('takes one of', 'flat=sys'), ('no mount', 'fla=renamed'), ('both', 'flat=kv'),
                         ('twice', 'flat=a', '--rename', 'flat/=b')):
        done = run_move(agent, port, '--rename', *more)
        ok(f'--rename {more[0]} is refused', done.returncode == 2 and words in done.stderr, done.stderr)
    found = move(agent, port, '--yes', '--rename', 'transit=two', 'transit')
    ok('no key moves to a mount that shares its prefix', not found['moved']
       and 'the same keys' in found['left']['transit/'], found)
    found = move(agent, port, '--yes', '--rename', 'transit=own', '--rename', 'flat=renamed', 'transit', 'flat')
    ok('keys and secrets move to their renamed mounts', [agent.http('GET', '/v1/' + path)[0] for path in (
        'own/keys/mac', 'renamed/db', 'two/keys/mac')] == [200, 200, 404], found)


def test():
    server = http.server.HTTPServer(('127.0.0.1', 0), Double)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    team = Reference()
    agent, port = team.agent('agent1', '--kv', 'kv', '--kv', 'history', '--kv-v1', 'flat'), server.server_port

    Double.refused_after = 's07'
    found = move(agent, port, 'kv')
    ok('a folder is left behind if one of its pages is refused', found['status'] == 1 and 'kv/' in found['left'], found)
    Double.refused_after = ''

    for options in (), ('--yes', '--dry-run'):
        found = move(agent, port, *options, 'transit')
        ok(f'no key becomes exportable with the options {options}', not unlocked() and not found['moved'], found)

    team.does('ann', 'team', 'add', 'dan=' + team.join('dan'), *team.quorum())
    denied = Agent('denied', '--dir', team.folder('dan'), '--policy', policy('transit'))
    found = move(denied, port, '--yes', 'transit')
    ok('an agent that may not create keys costs only one key its settings', len(unlocked()) == 1 and not found['moved']
       and 'unchanged in Vault' in found['left']['transit/keys/mac'], found['left'])

    move(denied, port, '--yes', 'transit')
    ok('and a repetition costs no further one', len(unlocked()) == 1)
    for key in KEYS.values():
        key.update(exportable=False, allow_plaintext_backup=False)
    Double.damages_backups = True
    found = move(agent, port, '--yes', 'transit')
    ok('nor do backups that the agent cannot read', len(unlocked()) == 1 and not found['moved'], found['left'])
    Double.damages_backups = False

    found = move(agent, port, '--yes')
    ok('the secrets of all pages are moved', {'kv/' + name for name in SECRETS} <= set(found['moved'])
       and agent.http('GET', '/v1/kv/data/s11')[1]['data']['data'] == {'value': 'kv/data/s11'}, found['moved'])
    ok('the policies of all pages are named', all('sys/policies/acl/' + name in found['note'] for name in POLICIES))
    ok('metadata_cas_required is left behind', 'metadata_cas_required' in found['left'].pop('kv/strict'))
    ok('keys that cannot be moved are named, and keep their settings', unlocked() == set(MOVABLE)
       and not found['differs'] and len(found['left']) == len(UNMOVABLE)
       and all(words in found['left']['transit/keys/' + name] for name, (_, words) in UNMOVABLE.items()), found)
    ok('an HMAC key stays one', agent.get('keys/mac')[1]['type'] == 'hmac'
       and agent.put('hmac/mac', input=HELLO)[1] == {'hmac': tag('mac', HELLO)})
    for name, fields in ('long-nonce', {'associated_data': HELLO}), ('derived', {'context': HELLO}):
        sealed = encrypt(name, HELLO, **fields)
        ok(f'the XChaCha20 key {name} decrypts', agent.put('decrypt/' + name, ciphertext=sealed, **fields)
           == (200, {'plaintext': HELLO}))
        raw = base64.b64decode(sealed[9:])
        altered = [raw[:at] + bytes([raw[at] ^ 1]) + raw[at + 1:] for at in (0, 23, 24, len(raw) - 1)] + [raw[:39]]
        ok('but nothing that was altered or cut', all(
            agent.put('decrypt/' + name, ciphertext='vault:v1:' + b64(text), **fields)[0] == 400 for text in altered))
    managed = json.loads(base64.b64decode(backup('long-nonce')))
    managed['policy']['type'] = 10
    ok("Vault's managed key, which has the number of OpenBao's HMAC key, is refused",
       'managed_key' in str(agent.put('restore/managed', backup=b64(json.dumps(managed).encode()))))
    for check in differing_keys, deleted_versions, differing_secrets:
        check(agent, port)
    ok('the agent ends cleanly', agent.stop())
    separate_mounts(team, port)


play(test, end)
