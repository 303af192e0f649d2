#!/usr/bin/python3
"""Moves keys from a real Vault, and gives the same Transit requests to both. Each difference must be a known one, which
the manual states and, if it concerns a moved key, the move too. The arguments are a seed and a number of random
requests for each route. TAP.

Vault looks for cloud metadata, so all of this runs in a network namespace that has nothing but loopback.
"""
import base64
import collections
import http.client
import itertools
import json
import os
import random
import re
import shutil
import sys
from types import SimpleNamespace

from harness.agents import UnixHTTP, isolate, must, start
from harness.reference import PLEIAD, Reference, end, ok, play, read, run, said, skip, until, write
from transit_differences import DIFFERENCES
from transit_requests import HELLO, KEYS, NONSENSE, ONE, ROUTES, requests

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../../docs/man/pleiad-agent.1')
SEED, COUNT = map(int, sys.argv[1:])
REFUSED = 'refused'
# For each route that takes a result, the route that makes it, and its field.
MADE_BY = {'decrypt': ('encrypt', 'ciphertext'), 'rewrap': ('encrypt', 'ciphertext'), 'verify': ('sign', 'signature'),
           'verify-hmac': ('hmac', 'hmac')}
ITEM = 'plaintext', 'ciphertext', 'context', 'associated_data', 'nonce', 'input', 'signature', 'hmac'
DESCRIPTION = ('type', 'derived', 'exportable', 'allow_plaintext_backup', 'auto_rotate_period', 'deletion_allowed',
               'min_decryption_version', 'min_encryption_version')
names = itertools.count()


class Server:
    def __init__(self, connect):
        self.connect = connect

    def call(self, method, route, body=None):
        connection = self.connect()
        try:
            connection.request(method, '/v1/' + route, body and json.dumps(body), {'X-Vault-Token': 'root'})
        except BrokenPipeError:  # the response to an oversized body comes before its end
            pass
        try:
            response = connection.getresponse()
        except http.client.RemoteDisconnected:  # Vault's handler has panicked, as it does for some hashes
            assert self is vault, route
            return SimpleNamespace(status=500, data={}, whole={})
        answer = json.loads(response.read() or '{}')
        connection.close()
        return SimpleNamespace(status=response.status, data=answer.get('data') or {}, whole=answer)

    def use(self, route, key, parameters):
        body, verb = dict(parameters), route.removesuffix('-hmac')
        path = {'create': f'keys/{key}', 'rotate': f'keys/{key}/rotate', 'config': f'keys/{key}/config'}.get(route)
        kind = body.pop('plaintext', 'plaintext') if route == 'datakey' else ''
        last = [str(body.pop(name)) for name in ('source', 'urlbytes', 'urlalgorithm') if name in body]
        if isinstance(body.get('batch_input'), int):
            item = {name: body.pop(name) for name in ITEM if name in body}
            faulty = [{name: '*' for name in item}] if body['batch_input'] == 2 else []
            body['batch_input'] = [item] * (body['batch_input'] - len(faulty)) + faulty
        return self.call('PUT', 'transit/' + (path or '/'.join(filter(None, [verb, kind, key, *last]))), body)


vault = Server(lambda: http.client.HTTPConnection('127.0.0.1', 8300))


def complete(route, key, parameters):
    """Adds what the route cannot do without."""
    needed = {'plaintext': HELLO} if route == 'encrypt' else {}
    if route in ('sign', 'verify', 'hmac', 'verify-hmac', 'hash'):
        needed = {'input': HELLO}
    return {**needed, **({'context': ONE} if key == 'derived' else {}), **parameters}


def only(parameters, *wanted):
    return {name: parameters[name] for name in wanted if name in parameters}


def meaning(server, route, key, parameters, result):
    """What one result says, without its randomness. Vault verifies the signatures of both sides."""
    if result.get('error'):
        return REFUSED
    if route == 'sign':
        asked = {name: value for name, value in parameters.items() if name not in ('batch_input', 'key_version')}
        return result['key_version'], vault.use('verify', key, {**asked, **only(result, 'signature')}).data.get('valid')
    if 'ciphertext' in result:
        asked = {**only(parameters, 'context', 'associated_data', 'padding_scheme'), **only(result, 'ciphertext')}
        if 'encrypt_padding_scheme' in parameters:
            asked['padding_scheme'] = parameters['encrypt_padding_scheme']
        opened = server.use('decrypt', key, asked).data.get('plaintext')
        if route == 'datakey' and opened:
            opened = len(base64.b64decode(opened)), opened == result.get('plaintext')
        # A moved AES key has one more version, which is the latest.
        offset = server is not vault and key != 'rsa' and not parameters.get('key_version')
        return result['key_version'] - offset, opened
    if route == 'random':
        return len(result['random_bytes'])
    return result['hmac'] if route == 'hmac' else only(result, 'plaintext', 'valid', 'sum', *DESCRIPTION)


def outcome(server, route, key, parameters):
    answer = server.use(route, key, parameters)
    results = answer.data.get('batch_results')
    if results:
        said = [meaning(server, route, key, parameters, result) for result in results]
        answer.outcome = REFUSED if said.count(REFUSED) == len(said) else (answer.status, said)
    else:
        answer.outcome = meaning(server, route, key, parameters, answer.data) if answer.status == 200 else REFUSED
    return answer


def variants(agent, route, key, parameters):
    """Yields whether each side gets its own result, the request for Vault, and that for the agent. If the route takes
    a result, Vault makes one with the same parameters and one without them, and then each side makes its own."""
    if route not in MADE_BY:
        yield False, parameters, parameters
        return
    maker, field = MADE_BY[route]
    same = {name.removeprefix('decrypt_'): value for name, value in parameters.items()
            if name not in ('batch_input', 'key_version')}

    def made(server, asked):
        return server.use(maker, key, complete(maker, key, asked)).data.get(field)
    for text in filter(None, (made(vault, same), made(vault, {'key_version': 2}))):
        yield False, {field: text, **parameters}, {field: text, **parameters}
    yield True, {field: made(vault, {}), **parameters}, {field: made(agent, {}), **parameters}


def fresh_key(servers, route, key):
    """The key for a request that changes it."""
    name = f'new-{next(names)}'
    for server in servers if key else ():
        assert server.use('create', name, KEYS[key]).status == 200
        for _ in range(2 if route == 'config' else 0):
            assert server.use('rotate', name, {}).status == 200
    return name


def error_of(answer):
    return str(answer.whole.get('errors') or answer.data.get('batch_results', [{}])[0].get('error'))


def cases(agent):
    for route, key, chosen in requests(random.Random(SEED), COUNT):
        name = fresh_key((vault, agent), route, key) if route in ('create', 'rotate', 'config') else key
        for own, to_vault, to_agent in variants(agent, route, key, complete(route, key, chosen)):
            old, new = outcome(vault, route, name, to_vault), outcome(agent, route, name, to_agent)
            yield SimpleNamespace(route=route, key=key, chosen=chosen, own=own, old=old.outcome, new=new.outcome,
                                  status=new.status, warnings=str(new.whole.get('warnings')),
                                  refused=new.outcome == REFUSED, error=error_of(new), old_error=error_of(old))


def shown(case):
    return re.sub(r'A{40,}=*', lambda run: f'<{len(run[0]) * 3 // 4} bytes>', str(vars(case)))[:500]


def move_keys(agent):
    with open('vault.log', 'w') as log:
        start('vault', 'server', '-dev', '-dev-root-token-id=root', '-dev-listen-address=127.0.0.1:8300', stdout=log,
              stderr=log)
    until(lambda: 'Development mode should NOT' in read('vault.log'))
    assert vault.call('PUT', 'sys/mounts/transit', {'type': 'transit'}).status == 204
    for key, settings in KEYS.items():
        for route, body in (('create', settings), ('rotate', {}), ('rotate', {}),
                            ('config', {'min_decryption_version': 2})):
            assert vault.use(route, key, body).status == 200
    done = run(PLEIAD, 'move', '--from', 'http://127.0.0.1:8300', '--socket-dir', agent.dir, '--token-file',
               write('token', 'root'), '--yes', '--json', 'transit')
    assert done.returncode == 0, said(done)
    return [item for item in json.loads(done.stdout)['items'] if item['outcome'] == 'note']


def untried_parameters():
    """Those that Vault's own description gives for the routes of the comparison."""
    api = vault.call('GET', 'sys/internal/specs/openapi').whole
    paths = {'create': 'keys/{name}', 'rotate': 'keys/{name}/rotate', 'config': 'keys/{name}/config', 'hash': 'hash',
             'random': 'random', 'datakey': 'datakey/{plaintext}/{name}'}
    for route in ROUTES.keys() - {'verify-hmac'}:
        body = api['paths']['/transit/' + paths.get(route, route + '/{name}')]['post']['requestBody']
        schema = api['components']['schemas'][body['content']['application/json']['schema']['$ref'].split('/')[-1]]
        tried = {*ROUTES[route][1], *ROUTES.get(route + '-hmac', ((), ()))[1]}
        yield from (f'{route}: {name}' for name in schema['properties'].keys() - tried)


def request_text(answer):
    """What OpenSSL reads in a certificate request, without its signature, and whether that is valid."""
    done = run('openssl', 'req', '-noout', '-text', '-verify', input=answer.data['csr'])
    return {**answer.data, 'csr': done.stdout.split('Signature Value')[0]}, 'verify OK' in said(done)


def public_outcomes(server, key, template, chain):
    """A moved key has the same material at both servers, and so the same public keys."""
    gets = [('GET', f'export/public-key/{key}{version}', None)
            for version in ('', '/latest', '/0', '/1', '/2', '/v2', '/3', '/9', '/' + NONSENSE)]
    csrs = [('PUT', f'keys/{key}/csr', {**version, **csr}) for csr in ({}, {'csr': template}, {'csr': NONSENSE})
            for version in ({}, *({'version': number} for number in (0, 1, 2, '3', 9)))]
    sets = [('PUT', f'keys/{key}/set-certificate', body) for body in (
        {}, {'certificate_chain': NONSENSE}, {'certificate_chain': chain, 'version': 2}, {'certificate_chain': chain})]
    shown = [('GET', f'export/certificate-chain/{key}/{version}', None) for version in ('2', '3', 'latest')]
    for method, path, body in gets + csrs + sets + shown:
        answer = server.call(method, 'transit/' + path, body)
        said = REFUSED if answer.status != 200 else request_text(answer) if 'csr' in answer.data else answer.data
        yield path, str(body)[:80], said


def compare_public_routes(agent):
    must('openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-keyout', 'root.key', '-subj', '/CN=root', '-out',
         'root.pem')
    # Vault garbles the extensions of a template if one of them is critical, so this has none.
    template = must('openssl', 'req', '-new', '-key', 'root.key', '-subj', '/O=Example/CN=example.org', '-addext',
                    'subjectAltName=DNS:example.org', '-addext', 'keyUsage=digitalSignature')
    for key in KEYS:
        request = vault.call('PUT', f'transit/keys/{key}/csr', {'csr': template}).data.get('csr', template)
        chain = must('openssl', 'x509', '-req', '-CA', 'root.pem', '-CAkey', 'root.key', '-copy_extensions', 'copy',
                     input=request) + read('root.pem')
        both = zip(*(list(public_outcomes(server, key, template, chain)) for server in (vault, agent)))
        different = [side for old, new in both if old != new for side in (old, new)]
        ok(f'{key} has the same public keys, certificate requests and chains', not different, *different[:4])


def test():
    if not isolate() or not shutil.which('vault'):
        return skip('the comparison', 'there is no vault on PATH' if not shutil.which('vault') else
                    'no network of its own can be made here')
    agent = Reference().agent()
    notes = move_keys(agent)
    untried = list(untried_parameters())
    ok('every parameter of these routes is tried', not untried, *untried)
    tried = list(cases(Server(lambda: UnixHTTP(agent.dir + '/transit.sock'))))
    failed = [case for case in tried if case.status >= 500 and not case.chosen.get('partial_failure_response_code')]
    ok(f'none of {len(tried)} requests makes the agent fail', not failed, *map(shown, failed[:20]))
    silent = [case for case in tried for name, value in case.chosen.items()
              if value == NONSENSE and not case.refused and name not in case.warnings]
    ok('each parameter with a senseless value is refused or named in a warning', not silent, *map(shown, silent[:40]))
    found = collections.defaultdict(list)
    for case in tried:
        if case.old != case.new:
            found[next((known for known in DIFFERENCES if known.covers(case)), None)].append(case)
    ok('each difference is a known one', not found[None], *map(shown, found[None][:40]))
    manual = ' '.join(re.sub(r'^\.[A-Z][a-z] ', '', read(MANUAL), flags=re.M).split())
    for known in DIFFERENCES:
        unsaid = [case for case in found[known] if case.key and case.route not in ('rotate', 'config')
                  and case.old != REFUSED and not any(
                      known.note and known.note in note['reason']
                      and note['path'] in ('transit/', 'transit/keys/' + case.key) for note in notes)]
        ok(f'"{known.manual}" is true, and the manual and the move say so',
           found[known] and known.manual in manual and not unsaid, len(found[known]), *map(shown, unsaid[:3]))
    compare_public_routes(Server(lambda: UnixHTTP(agent.dir + '/transit.sock')))
    ok('the agent ends cleanly', agent.stop())


play(test, end)
