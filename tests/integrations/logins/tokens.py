#!/usr/bin/python3
"""Logins of each kind, their tokens at both agents, and what is refused."""
import base64
import copy
import hashlib
import json
import re
import signal
import time
from urllib.parse import quote

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, utils
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_private_key

from harness.reference import HOME, end, ok, play, policy, read, said, until, write
from harness.workloads import DENIED, SECRET, SELF, STATIC, Issuer, Site, b64u
from harness.agents import take_vec, vec

POD = 'system:serviceaccount:prod:shop'
NAMES = 'प्रिया', 'Zoe\u0308', '𑄌𑄋𑄴', 'DOMAIN\\ursula'
MISTAKES = [  # a place in the document, its value, and a part of the message
    ('agents', 'admins', 'each administrator alone'),
    ('agents', 'creators', 'each administrator alone'),
    ('agents', 'agnets', 'no such group'),
    ('mounts/jwt/roles/deploy/claims', {'aud': ['pleiad']}, "all of the issuer's users"),
    ('mounts/jwt/roles/deploy/claims/repository', ['*'], 'a longer value'),
    ('mounts/jwt/roles/deploy/claims/repository', ['\\u{93e}' * 86], '255 bytes'),
    ('mounts/jwt/roles/deploy/bound_cidrs', [], 'no such member'),
    ('mounts/jwt/roles/deploy/ttl', '25h', '1s to 24h'),
    ('mounts/jwt/roles/deploy/policies', ['root'], 'no such policy'),
    ('mounts/jwt/keys', [{**Issuer().jwk, 'd': 'AA'}], 'public'),
    ('mounts/kubernetes/roles/shop/service_accounts', ['shop'], 'NAMESPACE/NAME'),
    ('policies/shop', [{'paths': ['a/*'], 'operations': ['encrypt']}], 'the operations are'),
]


def mistakes(site):
    for place, value, message in MISTAKES:
        document = parent = copy.deepcopy(site.document)
        *steps, last = place.split('/')
        for step in steps:
            parent = parent[step]
        parent[last] = value
        done = site.at('ann', 'team', 'add', '--logins', write('bad.json', json.dumps(document)), 'bad', *site.quorum())
        ok(f'a mistake at {place} is named', done.returncode == 1
           and all(part in done.stderr for part in ('bad.json', place, message)), said(done))


def spellings(site):
    for name in NAMES:
        path = 'secret/data/' + quote(name) + '/db'
        token = site.token('jwt', role='people', jwt=site.issuer.jwt(name=name))
        ok(f'a role names {ascii(name)} in a claim and a path', site.ask(1, path, token)[0] == (
            403 if '\\' in name else 404)
           and site.log_in('jwt', role='people', jwt=site.issuer.jwt(name=name[:-1])) == DENIED)
    shown = json.loads(site.does('cy', 'team', 'show', '--logins'))
    ok('another member sees the approved document', json.loads(re.sub(
        r'\\\\u\{(\w+)\}', lambda m: chr(int(m[1], 16)), json.dumps(shown))) == {'main': site.document})
    shown['main']['policies']['copied'] = [
        {'paths': ['secret/data/shop/*', 'secret/+/db', '/secret/*', 'secret/मोहन'], 'operations': ['read']},
        {'keys': ['transit/orders'], 'operations': ['encrypt']}]
    done = site.at('ann', 'team', 'add', '--logins', write('shown.json', json.dumps(shown, ensure_ascii=False)), 'main',
                   '--out', 'copied')
    ok("that output is taken back, with a warning for each rule in Vault's style",
       len(re.findall('^pleiad: .* may never match', done.stderr, re.M)) == 4, said(done))


def logins(site):
    jwt = site.issuer.jwt
    for mount, body in (('kubernetes', {'role': 'shop', 'jwt': jwt(sub=POD) + '\n'}),
                        ('jwt', {'role': 'deploy', 'jwt': jwt()}),
                        ('approle', {'role_id': 'nightly-id', 'secret_id': site.secret_id})):
        token = site.token(mount, **body)
        ok(f"the other agent serves a login by {mount}, within its role's rights",
           site.ask(1, SECRET, token)[1]['data']['data'] == {'password': 'first'}
           and site.ask(1, 'secret/data/other', token) == site.ask(1, SECRET, token, {'data': {}}) == DENIED)
    body = {'role': 'nested', 'jwt': jwt(groups=['a', 'ops-eu'], run={'protected': True})}
    ok('a namespace prefixes the mount, and claims may be lists, prefixes, nested or boolean',
       site.ask(0, 'auth/ci/login', body=body, headers={'X-Vault-Namespace': 'prod'})[0] == 200)
    ok('a field that a login ignores is named', '[name]' in site.log_in('prod/ci', **body, name='a')[1]['warnings'][0])
    ok('a login of more than 16 KiB gets 413', site.log_in('jwt', role='deploy', jwt='a' * 16384)[0] == 413)
    return token


def refusals(site, expired):
    jwt, now = site.issuer.jwt, int(time.time())
    for mount, role, credential, reason in (
            ('jwt', 'deploy', jwt(repository='acme/shop2'), 'claim repository'),
            ('jwt', 'deploy', jwt(repository=None), 'claim repository'),
            ('prod/ci', 'nested', jwt(groups=['ops-eu'], run={'protected': False}), 'claim /run/protected'),
            ('jwt', 'deploy', jwt(aud='other'), 'JWT_AUDIENCE: the role deploy needs the audience pleiad'),
            ('jwt', 'deploy', jwt(iss='https://other.test'), 'JWT_ISSUER: the role deploy needs the issuer'),
            ('jwt', 'deploy', jwt(exp=now - 1), 'JWT_EXPIRED'),
            ('jwt', 'deploy', jwt(exp=None), 'JWT_CLAIM'),
            ('jwt', 'deploy', jwt(iat=now - 90000), 'a day ago'),
            ('jwt', 'deploy', jwt(alg='none'), 'JWT_ALG'),
            ('jwt', 'deploy', Issuer().jwt(), 'JWT_SIGNATURE'),
            ('other', 'deploy', jwt(), 'no such mount'),
            ('kubernetes', 'shop', jwt(sub=POD + '2'), 'lacks the service account'),
            ('kubernetes', 'shop', jwt(sub='prod/shop'), 'not a service account'),
            ('approle', 'nightly', site.secret_id, 'no such role'),
            ('approle', 'nightly-id', '', 'at least 32'),
            ('approle', 'nightly-id', expired, 'has expired')):
        fields = ('role_id', 'secret_id') if mount == 'approle' else ('role', 'jwt')
        ok(f'a login gets 403, and only the log says "{reason}"',
           site.log_in(mount, **dict(zip(fields, (role, credential)))) == DENIED and reason in site.reason(),
           site.reason())


def children(site, token):
    about = site.ask(1, SELF, token)[1]['data']
    renewed = site.ask(1, 'auth/token/renew-self', token, {'increment': '9h'})[1]['auth']
    ok('renewing gives the same token and no more time', about['type'] == 'batch' and about['policies'] == ['shop']
       and renewed['client_token'] == token and 0 < renewed['lease_duration'] <= about['ttl'] <= 3600)
    child = site.ask(1, 'auth/token/create', token, {'renewable': True})[1]['auth']
    login = site.log_in('jwt', role='deploy', jwt=site.issuer.jwt())[1]['auth']
    ok('so no answer calls a token renewable', [a['renewable'] for a in (login, about, renewed, child)] == [False] * 4)
    ok('a child ends with its parent',
       site.ask(1, SELF, site.child(token, ttl='9h'))[1]['data']['expire_time'] == about['expire_time'])
    ok('a revocation and an unsupported restriction are refused', all(
        site.ask(0, 'auth/token/' + route, token, body)[0] == 400
        for route, body in (('revoke-self', {}), ('create', {'num_uses': 1}), ('create', {'policies': ['a']}))))
    brief = site.child(token, ttl='1h', explicit_max_ttl='2s')
    ok('an expired token gets 403', until(lambda: site.statuses(brief) == [403, 403]) and 'expired' in site.reason())
    child = site.child(STATIC)
    ok("a static client's child has its rights", site.ask(1, SECRET, child)[0] == 200
       and site.ask(1, 'secret/data/other', child) == DENIED)
    digest = hashlib.sha256(STATIC.encode()).hexdigest()
    ok("and does not show its parent's digest",
       digest[:9].encode() not in base64.urlsafe_b64decode(child.removeprefix('plt1.') + '==').lower())
    write('clients.json', read('clients.json').lower().replace(digest, digest[::-1]))
    site.agents[1].process.send_signal(signal.SIGHUP)
    ok("it ends when that token is replaced", until(lambda: site.statuses(child) == [200, 403]))
    local = site.agents[0].http('PUT', '/v1/auth/token/create')[1]['auth']['client_token']
    ok("a local user's child does not work over the network", site.statuses(local) == [403, 403]
       and site.agents[0].http('GET', '/v1/' + SELF, headers={'X-Vault-Token': local})[0] == 200)


def one_administrator(site, token):
    raw = base64.urlsafe_b64decode(token.removeprefix('plt1.') + '==')

    def signed_by(who, document=b'main', expires=raw[-72:-64], ancestors=b''):
        key = load_pem_private_key(read(site.folder(who) + '/identity.pem').encode(), None)
        body = vec(key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))
        body += take_vec(raw[:-72])[1] + expires + ancestors
        team = bytes.fromhex(json.loads(read(HOME + '/team.json'))['team'])
        der = key.sign(b'pleiad agent token 1\0' + team + vec(document) + body, ec.ECDSA(hashes.SHA256()))
        return 'plt1.' + b64u(body + b''.join(half.to_bytes(32, 'big') for half in utils.decode_dss_signature(der)))
    ok('a token in the documented format works if an agent signs it', site.statuses(signed_by('agent2')) == [200, 200])
    ok('but not if an administrator does', site.statuses(signed_by('ann')) == [403, 403])
    ok('or if it is for another document', site.statuses(signed_by('agent2', b'other')) == [403, 403])
    ok('or if it lasts two days', site.statuses(signed_by(
        'agent2', expires=(int(time.time()) + 2 * 86400).to_bytes(8, 'big'))) == [403, 403]
       and 'a day' in site.reason())
    first = hashlib.sha256(take_vec(raw)[0]).digest()
    ok('or if it descends from an agent that the team does not have',
       site.statuses(signed_by('agent2', ancestors=first + bytes(32))) == [403, 403] and 'ancestor' in site.reason())
    crowded = signed_by('agent2', ancestors=first * 8)
    ok('a token with the most ancestors works, but has no child at a further agent',
       site.statuses(crowded) == [200, 200] and site.ask(0, 'auth/token/create', crowded, {}) == DENIED)
    ok('no byte of a token can be changed', all(
        site.ask(1, SELF, 'plt1.' + b64u(raw[:i] + bytes([raw[i] ^ 1]) + raw[i + 1:])) == DENIED
        for i in range(len(raw))))
    done = site.at('ann', 'agent', '--socket-dir', 'own', '--logins', 'main')
    ok("an administrator's own agent does not start", 'not among the agents' in done.stderr, said(done))
    secret, entry = site.new_secret_id('of-ann')
    site.mounts['approle']['roles']['nightly']['secret_ids'].append(entry)
    site.at('ann', 'team', 'add', '--logins', write('own.json', json.dumps(site.document)), 'main', '--out', 'request')
    ok('their own secret id needs the quorum', 'ROSTER_QUORUM' in site.at('ann', 'team', 'apply', 'request').stderr
       and site.log_in('approle', role_id='nightly-id', secret_id=secret) == DENIED)
    shown = said(site.at('ben', 'approval', 'sign', 'request', '--yes', '--out', 'signed'))
    ok('whose signers see it', entry['sha256'] in shown and 'Whoever generated a secret id' in shown
       and 'ISSUE TOKENS' not in shown, shown)
    site.does('ann', 'team', 'add', '--group', 'agents', 'ann', *site.quorum())
    done = site.at('ann', 'agent', '--socket-dir', 'own', '--logins', 'main')
    ok("an administrator is no agent even in the agents' group", 'a member of its own' in done.stderr, said(done))


def removed_agent(site):
    tokens = [site.token('jwt', i, role='deploy', jwt=site.issuer.jwt()) for i in (0, 1)]
    kept, child = [site.child(token) for token in tokens]
    ended = tokens[1], child, site.child(child), site.child(site.ask(
        1, 'auth/token/create', tokens[0], {})[1]['auth']['client_token'])
    assert all(site.statuses(token) == [200, 200] for token in ended)
    site.does('ann', 'team', 'remove', '--group', 'agents', 'agent2', *site.quorum())
    ok('removing an agent ends every token that descends from one of its own',
       until(lambda: all(site.ask(0, SELF, token) == DENIED for token in ended)) and site.ask(0, SELF, kept)[0] == 200)
    ok('and that agent no longer reports itself ready', until(lambda: site.statuses('', 'sys/health') == [200, 503]))
    site.at('ann', 'team', 'add', '--group', 'agents', 'agent2', '--out', 'again')
    shown = said(site.at('ben', 'approval', 'sign', 'again', '--yes', '--out', 'signed-again'))
    ok("signers are told what the agents' group allows", shown.count('ISSUE TOKENS') == 1
       and 'Let agent2 ISSUE TOKENS for every role of the logins main.' in shown, shown)


def vaults_log(site):
    token = site.token('jwt', role='deploy', jwt=site.issuer.jwt(sub='Zoë,owners/team'))
    name = 'for/jwt/deploy/Zo%C3%AB%2Cowners/team#' + site.ask(0, SELF, token)[1]['data']['accessor']
    for key, *custody in ('orders', '--replicas', '3'), ('orders-joint', '--threshold', '2'):
        site.does('agent1', 'key', 'create', '--type', 'aes256_gcm', '--name', key, '--policy', policy('transit'),
                  *custody)
        answer = site.ask(1, 'transit/encrypt/' + key, token, {'batch_input': [{'plaintext': 'aGk='}] * 2})
        log = site.at('ann', 'audit', 'read', '--key', key, '--by', name.partition('#')[0])
        ok(f"the vaults' log of {key} names the workload",
           any(name in line and 'wrap' in line for line in log.stdout.splitlines()), answer, said(log))
    ok("a rule for orders* does not reach the keys that hold Vault's versions",
       site.ask(0, 'transit/encrypt/orders.vault-v1-00', token, {'plaintext': 'aGk='})[0] == 403
       and 'version from Vault' in site.reason(), site.reason())
    site.ask(1, SECRET, token)
    key = next(item['name'] for item in site.status()['items'] if item['name'].startswith('pleiad.kv.'))
    log = said(site.at('ann', 'audit', 'read', '--key', key))
    ok('and so does that of the KV key', name in log, log)


def test():
    site = Site()
    expired, entry = site.new_secret_id('old')
    site.mounts['approle']['roles']['nightly']['secret_ids'].append({**entry, 'expires': '2020-01-01T00:00:00Z'})
    site.mounts['prod/ci'] = {**site.mounts['jwt'], 'roles': {'nested': {
        'audience': 'pleiad', 'claims': {'groups': ['ops-*'], '/run/protected': ['true']}, 'policies': ['shop']}}}
    site.mounts['jwt']['roles']['people'] = {'audience': 'pleiad', 'claims': {'name': list(NAMES)}, 'policies': ['own']}
    site.document['policies']['own'] = [{'paths': [f'secret/{name}/*' for name in NAMES[:3]], 'operations': ['read']}]
    mistakes(site)
    site.start()
    spellings(site)
    token = logins(site)
    refusals(site, expired)
    children(site, token)
    one_administrator(site, token)
    vaults_log(site)
    removed_agent(site)
    for agent in site.agents:
        ok('the agent ends cleanly, and has logged no credential', agent.stop()
           and not any(start in read(agent.log) for start in ('plt1.', 'pls1.', 'eyJ')), read(agent.log))


play(test, end)
