#!/usr/bin/python3
"""Gives generated JWTs, key sets, roles, rules and paths to an agent and to a real Vault, with documents of version 2.

    against_vault.py [SEED...]

The agent must never allow what Vault refuses. It may refuse more only for a cause that pleiad-logins(5) names. A seed
decides everything but the key material. The issuer and Kubernetes' TokenReview are doubles.
"""
import base64
import collections
import concurrent.futures
import http.client
import json
import os
import random
import re
import shutil
import ssl
import sys
import time

from harness.agents import UnixHTTP, isolate, start
from harness.issuers import ABSENT, CURVES, RSA_ALGORITHMS, Handler, Key, KeyServer
from harness.reference import Reference, end, ok, play, read, skip, until, write
from harness.workloads import ISSUER

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../../docs/man/pleiad-logins.5')
NAMESPACE, ACCOUNT = '{{service_account_namespace}}', '{{service_account_name}}'

# The manual's words for each cause.
DENIAL = 'lets a more specific pattern override a denial'
ROUTES = 'has separate rules for the routes'
LEEWAY = 'accepts a JWT for a minute after its expiry'
ENDLESS = 'accepts a JWT without an expiry'
OLD = 'one that was issued more than a day ago'
PURPOSE = 'accepts a JWT of any type'
HOLDER = 'one that is bound to a key'
SALT = 'a PSS salt of any length'
ENTRY = 'uses the entries of a key set that the agent skips'
PINNED = 'does not limit a key to the algorithm in its'
INDEX = 'select an element of a list by its index'
CASE = "ignores the case of a role's name"
CAUSES = DENIAL, ROUTES, LEEWAY, ENDLESS, OLD, PURPOSE, HOLDER, SALT, ENTRY, PINNED, INDEX, CASE
UNREADABLE = 'Vault refuses a whole key set if it cannot parse one entry'

In = collections.namedtuple('In', 'seconds')  # a date, counted from the login
# `jwt` is a function that signs one, and `causes` are those for which only Vault may allow it.
Login = collections.namedtuple('Login', 'mount role jwt causes about')


def send(connection, method, route, body, token):
    connection.request(method, '/v1/' + route, None if body is None else json.dumps(body), {'X-Vault-Token': token})
    response = connection.getresponse()
    answer = response.status, json.loads(response.read() or '{}')
    connection.close()
    return answer


def vault(method, route, body=None, token='root'):
    return send(http.client.HTTPConnection('127.0.0.1', 8200), method, route, body, token)


def configure(route, **body):
    status, answer = vault('PUT', route, body)
    assert status < 300, (route, body, answer)


def signer(key, header=None, **claims):
    """Signs only when a login needs the JWT, so that a slow machine does not change a verdict."""
    return lambda: key.jwt(header, **{name: int(time.time()) + value.seconds if isinstance(value, In) else value
                                      for name, value in claims.items()})


class Reviewer(Handler):
    """Confirms every token, as a cluster does while the token's pod exists."""

    def do_POST(self):
        spec = json.loads(self.rfile.read(int(self.headers['Content-Length'])))['spec']
        sub = json.loads(base64.urlsafe_b64decode(spec['token'].split('.')[1] + '=='))['sub']
        self.answer(json.dumps({'status': {'authenticated': True, 'audiences': spec['audiences'],
                                           'user': {'username': sub, 'uid': sub}}}).encode())


class Round:
    """One document, and the same configuration of Vault."""

    def __init__(self, seed, server, keys):
        self.seed, self.random, self.server, self.keys = seed, random.Random(seed), server, keys
        self.mounts, self.policies, self.logins = {}, {'none': []}, []

    def add_jwt_mount(self, name, entries, for_vault=None):
        name = f'{name}-{self.seed}'
        self.mounts[name] = {'type': 'jwt', 'issuer': ISSUER, 'default_role': 'job', 'roles': {},
                             **self.server.publish(name, entries)}
        url = self.server.publish(name + '-vault', entries if for_vault is None else for_vault)['jwks_url']
        configure('sys/auth/' + name, type='jwt')
        configure(f'auth/{name}/config', jwks_url=url, jwks_ca_pem=self.server.ca, bound_issuer=ISSUER,
                  default_role='job', jwt_supported_algs=[*RSA_ALGORITHMS, *CURVES, 'EdDSA'])
        self.add_jwt_role(name, 'job', {'sub': ['job-*']})
        return name

    def add_jwt_role(self, mount, name, claims):
        self.mounts[mount]['roles'][name] = {'audience': 'pleiad', 'claims': claims, 'policies': ['none']}
        configure(f'auth/{mount}/role/{name}', role_type='jwt', user_claim='sub', bound_audiences=['pleiad'],
                  bound_claims=claims, bound_claims_type='glob' if '*' in json.dumps(claims) else 'string')

    def add_cluster(self):
        self.cluster = f'cluster-{self.seed}'
        key = self.keys['RS256']
        self.mounts[self.cluster] = {'type': 'kubernetes', 'issuer': ISSUER, 'keys': [key.jwk], 'roles': {}}
        configure('sys/auth/' + self.cluster, type='kubernetes')
        configure(f'auth/{self.cluster}/config', kubernetes_host=self.server.origin, pem_keys=[key.pem],
                  kubernetes_ca_cert=self.server.ca, disable_local_ca_jwt=True)
        self.accessor = vault('GET', 'sys/auth')[1]['data'][self.cluster + '/']['accessor']

    def add_pod_role(self, name, account, policies):
        self.mounts[self.cluster]['roles'][name] = {'audience': 'pleiad', 'service_accounts': [account],
                                                    'policies': policies}
        namespace, account = account.split('/')
        configure(f'auth/{self.cluster}/role/{name}', audience='pleiad', bound_service_account_names=[account],
                  bound_service_account_namespaces=[namespace], token_policies=policies)

    def pod(self, namespace, name):
        sub = f'system:serviceaccount:{namespace}:{name}'
        return signer(self.keys['RS256'], sub=sub, aud=['pleiad'], **{'kubernetes.io': {
            'namespace': namespace, 'serviceaccount': {'name': name, 'uid': sub}}})

    def word(self, letters, most=3):
        return ''.join(self.random.choices(letters, k=self.random.randint(1, most)))


# ---- JWTs and key sets ----

def variations(r):
    """Changes of a JWT's header and claims, each with its cause or None."""
    jwk = r.keys['ES256'].jwk
    chain = [base64.b64encode(ssl.PEM_cert_to_DER_cert(r.server.ca)).decode()]
    headers = {
        'alg': ['none', 'HS256', 'rs256', 'ES256', 'ES384', 'RS256', 'PS384', 'EdDSA', 'Ed25519', ABSENT, 7],
        'kid': ['', ABSENT, None, 'other', 7], 'typ': ['JWT', 'JOSE', 'at+jwt', ''], 'cty': ['JWT'], 'x5t': ['AA'],
        'jku': [r.server.origin + '/linked'], 'x5u': [r.server.origin + '/linked'], 'nonce': ['a', 7],
        'jwk': [jwk, {}, {**jwk, 'd': 'AA'}], 'x5c': [chain, ['AA=='], 'a'], 'crit': [['exp']], 'b64': [False]}
    claims = {
        'iss': [ISSUER + '/', ISSUER.upper(), ISSUER.removeprefix('https://'), ABSENT, [ISSUER]],
        'aud': [['pleiad'], ['a', 'pleiad'], ['pleiad', 7], ['a'], [], 'pleiad/', 'Pleiad', ABSENT, None],
        'sub': ['job-', 'job-*', '*', 'Job-1', 'job-é', ABSENT, 7, ['job-1']], 'jti': ['a', 7, None], 'azp': ['other'],
        'exp': [In(3600.5), In(-900), '4000000000', -1], 'iat': [In(30), In(900), ABSENT, None, 'a'],
        'nbf': [In(-5), In(30), In(900), 0, None, 'a'], 'auth_time': [In(900)], 'roles': [{'a': [7]}]}
    return [*(({name: value}, {}, None) for name, values in headers.items() for value in values),
            *(({}, {name: value}, None) for name, values in claims.items() for value in values),
            ({}, {'iat': ABSENT, 'exp': In(200)}, None), ({}, {'iat': ABSENT, 'nbf': In(0)}, None),
            ({}, {'exp': In(-1)}, LEEWAY), ({}, {'exp': ABSENT}, ENDLESS), ({}, {'exp': None}, ENDLESS),
            ({}, {'iat': In(-90000)}, OLD), ({}, {'iat': ABSENT, 'nbf': 1}, OLD), ({}, {'cnf': {}}, HOLDER),
            ({'typ': 'logout+jwt'}, {}, PURPOSE), ({'alg': 'PS256'}, {'salt': 20}, SALT)]


def generate_jwts(r):
    sound = [key for name, key in r.keys.items() if name != 'weak']
    mount, changes = r.add_jwt_mount('tokens', [key.jwk for key in sound]), variations(r)
    cases = [(r.keys['RS256'], [change]) for change in changes] + [(key, []) for key in sound]
    cases += [(r.keys['RS256'], [({'alg': alg}, {}, None)]) for alg in RSA_ALGORITHMS]
    cases += [(r.keys['EdDSA'], [({'alg': 'Ed25519'}, {}, None)])]
    cases += [(r.random.choice(sound), r.random.sample(changes, r.random.randint(1, 2))) for _ in range(150)]
    for key, chosen in cases:
        header = {name: value for change in chosen for name, value in change[0].items()}
        claims = {name: value for change in chosen for name, value in change[1].items()}
        r.logins.append(Login(mount, r.random.choice(['job', 'job', '']), signer(key, header, **claims),
                              {change[2] for change in chosen}, (key.alg, header, claims)))
    for role in 'job ', ' ', 'other', 7, None, 'JOB':
        r.logins.append(Login(mount, role, signer(sound[0]), {CASE} if role == 'JOB' else set(), role))


def generate_key_sets(r):
    unreadable = [{'kty': 'RSA'}, {**r.keys['ES256'].jwk, 'y': r.keys['ES256'].jwk['x']}, {'kty': 'AKP'}, 7]
    forms = [({}, None), ({'use': 'sig', 'x-own': [1]}, None), ({'kid': ''}, None), ({'kid': 'shared'}, None),
             ({'use': 'enc'}, ENTRY), ({'issuer': 'https://other.test'}, ENTRY), ({'alg': 'RSA-OAEP'}, ENTRY)]
    for i in range(8):
        listed = [(key, *r.random.choice(forms)) for key in r.random.choices(list(r.keys.values()), k=5)]
        listed.append((r.keys['RS256'], {'alg': 'RS256', 'kid': 'pinned'}, PINNED))
        entries = [{**key.jwk, **change} for key, change, _ in listed]
        mixed = entries + r.random.sample(unreadable, r.random.randint(0, 2))
        r.random.shuffle(mixed)
        mount = r.add_jwt_mount(f'set{i}', mixed, [entry for entry in mixed if entry not in unreadable])
        for key in r.keys.values():
            for kid in key.kid, '', 'shared', 'pinned':
                header = {'kid': kid, 'alg': r.random.choice(RSA_ALGORITHMS) if key.kid == 'key-RS256' else key.alg}
                causes = {cause for other, change, cause in listed
                          if other is key and kid in ('', change.get('kid', key.kid))}
                r.logins.append(Login(mount, 'job', signer(key, header), {ENTRY} if key.kid == 'weak' else causes,
                                      (key.kid, header, [(other.kid, change) for other, change, _ in listed])))


# ---- Claims and service accounts ----

def generate_roles(r):
    key = r.keys['ES256']
    mount = r.add_jwt_mount('claims', [key.jwk])
    typed = [True, False, 7, 'true', '7', 'a']
    places = {'c': lambda v: {'c': v}, '/n/c': lambda v: {'n': {'c': v}}, '/a~1b': lambda v: {'a/b': v},
              'a/b': lambda v: {'a/b': v}, '/l/0': lambda v: {'l': [v]}}
    for i in range(15):
        name = list(places)[i % len(places)]
        allowed = r.random.sample(typed, 2) if i % 3 == 0 else [
            r.word('a*', 2) + r.random.choice('a/:?+') + r.word('a*', 2) for _ in range(2)]
        r.add_jwt_role(mount, f'r{i}', {name: allowed})
        near = [re.sub(r'\*', lambda _: r.random.choice(['', 'a', '/', 'a:a']), v) if isinstance(v, str) else v
                for v in allowed]
        for value in *near, near[:1], [None, near[1]], *r.random.sample(typed, 3), r.word('a/:?+*', 4), '*', None, {}:
            r.logins.append(Login(mount, f'r{i}', signer(key, **places[name](value)),
                                  {INDEX} if name == '/l/0' else set(), (name, allowed, value)))
    for i in range(12):
        account = r.word('ab**') + '/' + r.word('ab**')
        r.add_pod_role(f'a{i}', account, ['none'])
        for pod in [(r.word('ab'), r.word('ab')) for _ in range(7)] + [account.replace('*', 'a').split('/')]:
            r.logins.append(Login(r.cluster, f'a{i}', r.pod(*pod), set(), (account, pod)))


def log_in(ask, login):
    status, answer = ask('PUT', f'auth/{login.mount}/login', {'role': login.role, 'jwt': login.jwt()}, '')
    return answer['auth']['client_token'] if status == 200 else None


# ---- Rules ----

# Vault's routes and capabilities for each operation.
WRITE = 'create update patch'
OPERATIONS = {
    'secret': {'read': {'data': 'read', 'subkeys': 'read'}, 'write': {'data': WRITE}, 'list': {'metadata': 'list read'},
               'delete': {'data': 'delete', 'delete': 'update', 'undelete': 'update'}, 'configure': {'metadata': WRITE},
               'destroy': {'metadata': 'delete', 'destroy': 'update'}},
    'old': {'read': {'': 'read'}, 'write': {'': WRITE}, 'delete': {'': 'delete'}, 'list': {'': 'list'}},
    'transit': {'read': {'keys': 'read'}, 'delete': {'keys': 'delete'}, 'sign': {'sign': 'update'},
                'decrypt': {'decrypt': 'update'}}}
# A method, a route, and a body that stores nothing. Vault checks the types in a body before the rights.
REQUESTS = {
    'secret': [('GET', 'data', None), ('PUT', 'data', {}), ('DELETE', 'data', None), ('GET', 'subkeys', None),
               ('LIST', 'metadata', None), ('LIST', 'metadata', None), ('GET', 'metadata', None),
               ('DELETE', 'metadata', None), ('PUT', 'metadata', {'custom_metadata': {'': 'a'}}),
               ('PUT', 'delete', {}), ('PUT', 'undelete', {}), ('PUT', 'destroy', {})],
    'old': [('GET', '', None), ('PUT', '', {}), ('DELETE', '', None), ('LIST', '', None)],
    'transit': [('GET', 'keys', None), ('DELETE', 'keys', None), ('PUT', 'sign', {'input': 'aGk='}),
                ('PUT', 'decrypt', {'ciphertext': 'vault:v1:aGk='})]}


def generate_pattern(r, mount):
    if mount == 'transit':
        return r.random.choice(['', 'a', 'ab', NAMESPACE]) + '*' if r.random.random() < 0.6 else r.word('ab', 2)
    segments = r.random.choices(['a', 'a', 'b', 'ab', '+', '+', NAMESPACE, ACCOUNT], k=r.random.randint(0, 3))
    ends = ['*'] if not segments else ['', '/', '/*', '/*'] + ['*'] * (segments[-1] != '+')
    return '/'.join(segments) + r.random.choice(ends)


def add_policy(r, name, mount, rules):
    """`rules` has pairs of a pattern below the mount and its operations."""
    r.policies[name] = [{'keys': [pattern], 'operations': operations} if mount == 'transit' else
                        {'paths': [f'{mount}/{pattern}'], 'operations': operations} for pattern, operations in rules]
    paths, table = collections.defaultdict(set), OPERATIONS[mount]
    for pattern, operations in rules:
        pattern = pattern.replace('{{', '{{identity.entity.aliases.%s.metadata.' % r.accessor)
        for operation in table if operations == ['deny'] else operations:
            for route, capabilities in table[operation].items():
                paths['/'.join(filter(None, (mount, route, pattern)))].update(
                    operations if operations == ['deny'] else capabilities.split())
    configure('sys/policies/acl/' + name, policy=json.dumps({'path': {
        path: {'capabilities': sorted(capabilities)} for path, capabilities in paths.items()}}))


def generate_rules(r):
    """Returns each role's name, mount and rules."""
    roles = []
    for i in range(36):
        mount, rules = ('secret', 'secret', 'old', 'transit')[i % 4], []
        for name in f'p{r.seed}-{i}a', f'p{r.seed}-{i}b':
            some = [(generate_pattern(r, mount), ['deny'] if r.random.random() < 0.12 else
                     r.random.sample(list(OPERATIONS[mount]), r.random.randint(1, 3))) for _ in range(3)]
            add_policy(r, name, mount, some)
            rules += some
        r.add_pod_role(f'r{i}', '*/*', [f'p{r.seed}-{i}a', f'p{r.seed}-{i}b'])
        roles.append((f'r{i}', mount, rules))
    return roles


def matches(pattern, path, pod):
    filled = pattern.replace(NAMESPACE, pod[0]).replace(ACCOUNT, pod[1])
    expression = filled.replace('*', '.*').replace('+', '[^/]*')
    return re.fullmatch(expression, path) or re.fullmatch(expression, path.removesuffix('/'))


def causes_of(rules, route, path, pod):
    matching = [operations for pattern, operations in rules if matches(pattern, path, pod)]
    competes = len(matching) > 1 and route in ('subkeys', 'delete', 'undelete', 'destroy')
    return {DENIAL} if ['deny'] in matching else {ROUTES} if competes else set()


def compare_rules(r, servers, roles):
    for role, mount, rules in roles:
        pod = r.word('ab', 2), r.word('ab', 2)
        tokens = [log_in(ask, Login(r.cluster, role, r.pod(*pod), None, None)) for ask in servers]
        assert all(tokens), (role, tokens)
        for _ in range(60):
            method, route, body = r.random.choice(REQUESTS[mount])
            segments = r.random.choices(['a', 'a', 'b', 'ab', *pod], k=r.random.randint(method != 'LIST', 3))
            path = r.word('ab') if mount == 'transit' else '/'.join(segments + [''] * (method == 'LIST'))
            url = '/'.join(filter(None, (mount, route))) + '/' + path
            statuses = [ask(method, url, body, token)[0] for ask, token in zip(servers, tokens)]
            assert statuses[0] < 500, (method, url, statuses)
            yield *(status != 403 for status in statuses), causes_of(rules, route, path, pod), (method, url, pod, rules)


# ---- Comparing ----

def judge(what, results, seen):
    """Each result says whether the agent and Vault allow a case, and has its causes and its description."""
    results = list(results)
    wider = [about for agent, in_vault, _, about in results if agent and not in_vault]
    narrower = [(causes - {None}, about) for agent, in_vault, causes, about in results if in_vault and not agent]
    unexplained = [about for causes, about in narrower if not causes]
    seen.update(*(causes for causes, _ in narrower if len(causes) == 1))
    both = collections.Counter(agent for agent, in_vault, _, _ in results if agent == in_vault)
    ok(f'{what}: the agent allows nothing that Vault refuses', not wider, *wider[:10])
    ok(f'{what}: each further refusal has a cause in the manual', not unexplained, *unexplained[:10])
    ok(f'{what}: both allow and both refuse a tenth of the cases', min(both[True], both[False]) > len(results) / 10,
       both)
    print(f'# {len(results)} cases: both allow {both[True]}, both refuse {both[False]}, only Vault {len(narrower)}')


def play_round(team, r, seen):
    r.add_cluster()
    roles = generate_rules(r)
    generate_roles(r)
    generate_key_sets(r)
    generate_jwts(r)
    team.does('ann', 'team', 'add', '--logins', write('logins.json', json.dumps({
        'pleiad_logins': 2, 'agents': 'agents', 'policies': r.policies, 'mounts': r.mounts})), 'main', *team.quorum())
    agent = team.agent('agent1', '--logins', 'main', '--kv-v1', 'old')
    servers = [lambda *request: send(UnixHTTP(agent.dir + '/transit.sock'), *request), vault]
    with concurrent.futures.ThreadPoolExecutor(16) as pool:  # the agent delays each refusal
        results = pool.map(lambda login: (*(bool(log_in(ask, login)) for ask in servers), login.causes, login.about),
                           r.logins)
        judge(f'seed {r.seed}, logins', results, seen)
    judge(f'seed {r.seed}, rules', compare_rules(r, servers, roles), seen)
    ok('the agent ends cleanly', agent.stop(), read(agent.log)[-2000:])


def test():
    if not shutil.which('vault'):
        return skip('the comparison with Vault', 'there is no vault on PATH')
    if not isolate():
        return skip('the comparison with Vault', 'no network of its own can be made here')
    with open('vault.log', 'w') as log:
        start('vault', 'server', '-dev', '-dev-root-token-id=root', '-log-level=error', stdout=log, stderr=log)
    team, server, seen = Reference(), KeyServer(Reviewer), set()
    assert until(lambda: 'Development mode should NOT' in read('vault.log') and vault('GET', 'secret/config')[0] == 200)
    configure('sys/mounts/transit', type='transit')
    configure('sys/mounts/old', type='kv')
    keys = {alg: Key(alg, 'key-' + alg) for alg in ('RS256', *CURVES, 'EdDSA')} | {'weak': Key('RS256', 'weak', 1024)}
    for seed in map(int, sys.argv[1:] or ['1']):
        play_round(team, Round(seed, server, keys), seen)
    manual = ' '.join(read(MANUAL).split())
    for cause in CAUSES:
        ok(f'Vault "{cause}", as the manual says', cause in seen and cause in manual, cause in seen)
    ok('the manual says why Vault was not given malformed entries', UNREADABLE in manual)


play(test, end)
