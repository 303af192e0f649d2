#!/usr/bin/python3
"""Each part of a request is honoured, refused, or named in a warning.

    fields.py            the agent's answers
    fields.py --vault    also compares them with a real Vault's, and tries every parameter that Vault describes
"""
import http.client
import json
import re
import shutil
import sys

from harness.reference import Reference, end, ok, play, read, skip, until
from harness.agents import UnixHTTP, isolate, start

HI = 'aGk='
SET_UP = [('transit/keys/aes', {}), ('transit/keys/ed', {'type': 'ed25519'}),
          ('transit/keys/mac', {'type': 'hmac', 'key_size': 32}), ('secret/data/a', {'data': {'n': 1}}),
          ('secret/data/a', {'data': {'n': 2}})]
PLAIN, INPUT, VALUE = {'plaintext': HI}, {'input': HI}, {'data': {'n': 3}}
SIGNED = {**INPUT, 'signature': 'vault:v1:' + 'A' * 86 + '=='}
# A request, its body, the status, and the ignored names or a part of the error. Vault agrees with these.
AS_VAULT = [
    ('GET sys/health?activecode=299&standbyok=true', None, 299, ''),
    ('GET sys/health?sealedcode=x', None, 400, 'sealedcode'),
    ('GET secret/metadata/?list=T', None, 200, ''),
    ('GET secret/metadata/?list=yes', None, 400, 'true or false'),
    ('GET secret/metadata/?list=true&exclude_deleted=false', None, 200, ''),
    ('LIST secret/metadata/?after=a&limit=1', None, 200, 'after limit'),
    ('GET secret/data/a?version=1', None, 200, ''),
    ('GET secret/data/a?revision=1', None, 200, 'revision'),
    ('GET secret/data/a?version=1&version=2', None, 400, 'several values'),
    ('GET secret/data/a?read_snapshot_id=1', None, 400, 'read_snapshot_id'),
    ('GET secret/subkeys/a?version=1&depth=1', None, 200, ''),
    ('PUT secret/data/b', {**VALUE, 'cas': 7}, 200, 'cas'),
    ('PUT old/b?recover_snapshot_id=1', VALUE, 400, 'recover_snapshot_id'),
    ('PUT old/b', {'help': 'any', 'version': 1}, 204, ''),
    ('PUT transit/encrypt/aes', {**PLAIN, 'aad': HI}, 200, 'aad'),
    ('PUT transit/encrypt/aes', {**PLAIN, 'padding_scheme': 'pkcs1v15'}, 400, 'padding_scheme'),
    ('PUT transit/encrypt/aes', {**PLAIN, 'context': '', 'nonce': None, 'key_version': 0, 'iv': ''}, 200, ''),
    ('PUT transit/encrypt/aes', {'batch_input': [{**PLAIN, 'reference': 'r'}], 'plaintext': ''}, 200, ''),
    ('PUT transit/datakey/wrapped/aes', {'batch_input': [{'bits': 128}]}, 200, 'batch_input'),
    ('PUT transit/hmac/mac', {**INPUT, 'prehashed': True}, 200, 'prehashed'),
    ('PUT transit/hash', {**INPUT, 'hash_algorithm': 'sha2-512'}, 200, 'hash_algorithm'),
    ('PUT transit/keys/aes/rotate', {'type': 'ed25519'}, 200, 'type'),
    ('PUT auth/token/create', {'ttl': '1m', 'tll': '1s'}, 200, 'tll'),
]
# Vault honours these, or ignores them without a word.
OWN = [
    ('GET sys/health?activecode=100', None, 400, '200 to 599'),
    ('GET sys/seal-status?pretty=1', None, 200, 'pretty'),
    ('GET secret/data/a?help=1', None, 400, 'help'),
    ('GET secret/data/a', {'version': 1}, 200, 'version'),
    ('LIST secret/metadata/?exclude_deleted=true', None, 400, 'exclude_deleted'),
    ('PUT secret/data/b?cas=7', VALUE, 200, 'cas'),
    ('PUT secret/data/b', {**VALUE, 'options': {'cass': 7}}, 200, 'cass'),
    ('DELETE secret/data/a?version=1', None, 400, 'version'),
    ('DELETE secret/metadata/a', {'versions': [1]}, 400, 'versions'),
    ('DELETE transit/keys/aes?version=1', None, 400, 'support version'),
    ('PUT transit/keys/aes/rotate', {'managed_key_name': 'hsm'}, 400, 'managed_key_name'),
    ('PUT transit/encrypt/aes?associated_data=aGk', PLAIN, 200, 'associated_data'),
    ('PUT transit/encrypt/aes', {'batch_input': [PLAIN], 'associated_data': HI}, 200, 'associated_data'),
    ('PUT transit/encrypt/aes', {'batch_input': [{**PLAIN, 'aad': HI}] * 2}, 200, 'aad'),
    ('PUT transit/encrypt/aes', {'batch_input': [{**PLAIN, 'iv': HI}]}, 400, 'iv'),
    ('PUT transit/encrypt/aes', {'batch_input': [{**PLAIN, 'padding_scheme': 'pkcs1v15'}]}, 400, 'padding_scheme'),
    ('PUT transit/encrypt/aes', {**PLAIN, 'convergent_encryption': True}, 200, 'convergent_encryption'),
    ('PUT transit/sign/ed', {**INPUT, 'context': HI, 'algorithm': 'sha2-512'}, 200, 'algorithm context'),
    ('PUT transit/verify/ed', {**SIGNED, 'salt_length': 'auto'}, 200, ''),
    ('PUT transit/verify/ed', {**SIGNED, 'algorithm': 'sha2-512'}, 200, 'algorithm'),
    ('PUT transit/verify/mac', {**INPUT, 'hmac': SIGNED['signature'], 'algorithm': 'sha2-256'}, 200, ''),
    ('PUT transit/encrypt/aes', {'batch_input': [PLAIN, {}], 'partial_failure_response_code': 207}, 207, ''),
    ('PUT transit/encrypt/aes', {'batch_input': [PLAIN], 'partial_failure_response_code': 600}, 200,
     'partial_failure_response_code'),
    ('PUT transit/verify/ed', {**SIGNED, 'salt_length': 20}, 200, 'salt_length'),
    ('PUT transit/verify/ed', {**SIGNED, 'hmac': SIGNED['signature']}, 400, 'either'),
    ('PUT transit/verify/mac', {**INPUT, 'cmac': HI}, 400, 'cmac'),
    ('PUT transit/random', {'drbg': 'hmacdrbg', 'a name\n': 1}, 200, '... drbg'),
    ('PUT auth/token/create', {'meta': {'a': 'b'}, 'type': 'service'}, 200, 'meta type'),
    ('PUT auth/token/create', {'period': '1h'}, 400, 'period'),
]
HEADERS = [('X-Vault-Wrap-TTL', '60', 400), ('X-Vault-Wrap-TTL', '0', 200), ('X-Vault-Recover-Snapshot-Id', '1', 400),
           ('X-Vault-Recover-Source-Path', 'b', 400), ('X-Vault-Inconsistent', 'fail', 200)]
# Vault's description of a route, a request that succeeds, and the parameters that the agent takes without a word.
# Any other parameter in that description must be refused or named.
SIGNING = 'batch_input input hash_algorithm marshaling_algorithm prehashed signature_algorithm signature_context '
CIPHER = 'batch_input context associated_data nonce key_version padding_scheme partial_failure_response_code '
SETTINGS = 'max_versions cas_required delete_version_after '
DESCRIBED = [
    ('transit/encrypt/{name}', 'transit/encrypt/aes', PLAIN, CIPHER + 'plaintext type'),
    ('transit/decrypt/{name}', 'transit/decrypt/aes', None, CIPHER + 'ciphertext'),
    ('transit/rewrap/{name}', 'transit/rewrap/aes', None,
     CIPHER + 'ciphertext decrypt_padding_scheme encrypt_padding_scheme'),
    ('transit/datakey/{plaintext}/{name}', 'transit/datakey/wrapped/aes', {}, CIPHER + 'bits'),
    ('transit/sign/{name}', 'transit/sign/ed', INPUT, SIGNING + 'key_version salt_length'),
    ('transit/verify/{name}', 'transit/verify/ed', SIGNED, SIGNING + 'signature'),
    ('transit/hmac/{name}', 'transit/hmac/mac', INPUT, 'algorithm batch_input input key_version'),
    ('transit/hash', 'transit/hash', INPUT, 'algorithm format input'),
    ('transit/random', 'transit/random', {}, 'bytes format'),
    ('transit/keys/{name}', 'transit/keys/aes', {},
     'auto_rotate_period derived exportable key_size parameter_set type'),
    ('transit/keys/{name}/config', 'transit/keys/aes/config', {},
     'auto_rotate_period deletion_allowed min_decryption_version min_encryption_version'),
    ('transit/keys/{name}/rotate', 'transit/keys/aes/rotate', {}, ''),
    ('secret/data/{path}', 'secret/data/b', VALUE, 'data options'),
    ('secret/metadata/{path}', 'secret/metadata/b', {}, SETTINGS + 'custom_metadata'),
    ('secret/config', 'secret/config', {}, SETTINGS),
    ('auth/token/create', 'auth/token/create', {}, 'ttl explicit_max_ttl lease renewable no_default_policy'),
    ('sys/mounts/{path}', 'sys/mounts/transit', {'type': 'transit'}, 'type options'),
]


def send(connection, request, body=None, headers=None):
    method, route = request.split()
    connection.request(method, '/v1/' + route, None if body is None else json.dumps(body), headers or {})
    response = connection.getresponse()
    return response.status, json.loads(response.read() or '{}')


def ignored(answer):
    names = re.search(r'ignored these unrecognized parameters: \[(.*?)\]', str(answer.get('warnings')))
    return ' '.join(sorted(names[1].split())) if names else ''


def check(ask):
    for request, body, wanted, text in AS_VAULT + OWN:
        status, answer = ask(request, body)
        ok(f'{request} with {json.dumps(body)} gets {wanted}' + (f' and "{text}"' if text else ''),
           status == wanted and (text in json.dumps(answer) if wanted == 400 else ignored(answer) == text), answer)
    versions = ask('GET secret/metadata/a')[1]['data']['versions']
    ok('the refused deletions removed nothing', [v['deletion_time'] for v in versions.values()] == ['', ''], versions)
    for name, value, wanted in HEADERS:
        ok(f'{name}: {value} gets {wanted}', ask('GET secret/data/a', None, {name: value})[0] == wanted)
    answer = ask('PUT transit/keys/aes', {'type': 'ed25519'})[1]
    ok('creating a key that exists says so', 'already existed' in str(answer['warnings']), answer)
    names = ignored(ask('PUT transit/random', {f'name{i}': 1 for i in range(1000)})[1])
    ok('a long list of names is cut', names.startswith('... name0 ') and len(names) < 256, names)


def compare(ask, agent):
    def vault(request, body=None):
        return send(http.client.HTTPConnection('127.0.0.1', 8200), request, body, {'X-Vault-Token': 'root'})
    with open('vault.log', 'w') as log:
        start('vault', 'server', '-dev', '-dev-root-token-id=root', stdout=log, stderr=log)
    assert until(lambda: 'Development mode should NOT' in read('vault.log') and vault('GET secret/config')[0] == 200)
    for route, body in [('sys/mounts/transit', {'type': 'transit'}), ('sys/mounts/old', {'type': 'kv'})] + SET_UP:
        assert vault('PUT ' + route, body)[0] in (200, 204), route
    for request, body, wanted, text in AS_VAULT:
        status, answer = vault(request, body)
        ok(f'Vault agrees on {request} with {json.dumps(body)}',
           status == wanted and (wanted == 400 or ignored(answer) == text), status, answer)
    api = vault('GET sys/internal/specs/openapi')[1]
    encrypted = {'ciphertext': ask('PUT transit/encrypt/aes', PLAIN)[1]['data']['ciphertext']}
    for pattern, route, body, taken in DESCRIBED:
        body = encrypted if body is None else body
        schema = api['paths']['/' + pattern]['post']['requestBody']['content']['application/json']['schema']['$ref']
        silent = []
        for name in api['components']['schemas'][schema.split('/')[-1]]['properties'].keys() - set(taken.split()):
            status, answer = ask('PUT ' + route, {**body, name: '1'})
            logged = status == 204 and agent.events('parameters-ignored')[-1]['parameters'] == name
            silent += [] if status == 400 or ignored(answer) == name or logged else [name]
        ok(f'no parameter of {pattern} is ignored silently', ask('PUT ' + route, body)[0] < 300 and not silent, silent)


def test():
    with_vault = '--vault' in sys.argv
    if with_vault and not shutil.which('vault'):
        return skip('the comparison with Vault', 'there is no vault on PATH')
    if with_vault and not isolate():
        return skip('the comparison with Vault', 'no network of its own can be made here')
    agent = Reference().agent('agent1', '--kv-v1', 'old')

    def ask(*request):
        return send(UnixHTTP(agent.dir + '/transit.sock'), *request)
    for route, body in SET_UP:
        status, answer = ask('PUT ' + route, body)
        assert status == 200 and 'existed' not in str(answer['warnings']), answer
    check(ask)
    ok('what a response without a body ignores is logged', ask('PUT secret/metadata/a', {'max_version': 1})[0] == 204
       and agent.events('parameters-ignored')[-1]['parameters'] == 'max_version')
    ok('but no other name, which may be a misplaced secret', 'hunter2' in ignored(
        ask('PUT secret/data/b', {**VALUE, 'hunter2': 'x'})[1]) and 'hunter2' not in read(agent.log))
    if with_vault:
        compare(ask, agent)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))


play(test, end)
