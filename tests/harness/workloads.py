"""The reference deployment with approved logins, its two agents on TCP, and an issuer of JWTs."""
import base64
import hashlib
import http.client
import json
import time

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from harness.reference import AGENTS, Reference, read, until, write
from harness.agents import free_port

ISSUER = 'https://issuer.test'
DENIED = 403, {'errors': ['permission denied']}
SECRET, SELF = 'secret/data/shop/db', 'auth/token/lookup-self'
STATIC = 'the-token-of-a-static-client'
READER = [{'paths': ['secret/shop/*'], 'operations': ['read']}]


def b64u(data):
    return base64.urlsafe_b64encode(data).rstrip(b'=').decode()


class Issuer:
    def __init__(self, kid='first'):
        self.key = Ed25519PrivateKey.generate()
        self.jwk = {'kty': 'OKP', 'crv': 'Ed25519', 'kid': kid,
                    'x': b64u(self.key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw))}

    def jwt(self, alg='EdDSA', **changes):
        """A claim that is None is left out."""
        now = int(time.time())
        claims = {'iss': ISSUER, 'aud': 'pleiad', 'sub': 'job-1', 'repository': 'acme/shop', 'iat': now,
                  'exp': now + 3600, **changes}
        parts = {'alg': alg, 'kid': self.jwk['kid']}, {k: v for k, v in claims.items() if v is not None}
        text = '.'.join(b64u(json.dumps(part).encode()) for part in parts)
        return text + '.' + b64u(self.key.sign(text.encode()))


class Site(Reference):
    """Change `document`, or its `mounts`, before start() or approve()."""

    def __init__(self):
        super().__init__()
        self.issuer, self.ports, self.agents = Issuer(), [free_port(), free_port()], []
        self.secret_id, entry = self.new_secret_id('host-1')
        self.mounts = {
            'kubernetes': {'type': 'kubernetes', 'issuer': ISSUER, 'keys': [self.issuer.jwk], 'roles': {
                'shop': {'audience': 'pleiad', 'service_accounts': ['prod/shop'], 'policies': ['shop']}}},
            'jwt': {'type': 'jwt', 'issuer': ISSUER, 'keys': [self.issuer.jwk], 'roles': {
                'deploy': {'audience': 'pleiad', 'claims': {'repository': ['acme/shop']}, 'policies': ['shop']}}},
            'approle': {'type': 'approle', 'roles': {
                'nightly': {'role_id': 'nightly-id', 'secret_ids': [entry], 'policies': ['shop']}}}}
        self.document = {'pleiad_logins': 1, 'agents': 'agents', 'mounts': self.mounts, 'policies': {
            'shop': [*READER, {'keys': ['orders*'], 'operations': ['encrypt']}]}}
        write('clients.json', json.dumps({'clients': {'backup': {
            'token_sha256': hashlib.sha256(STATIC.encode()).hexdigest().upper(), 'allow': READER}}}))

    def new_secret_id(self, name):
        entry = json.loads(self.does('nobody', 'team', 'secret-id', name, '--days', '1', '--out', name))
        return read(name).strip(), entry

    def approve(self):
        """Returns once the running agents use the document."""
        seen = [len(agent.events('logins')) for agent in self.agents]
        self.does('ann', 'team', 'add', '--logins', write('logins.json', json.dumps(self.document)), 'main',
                  *self.quorum())
        assert until(lambda: all(len(agent.events('logins')) > n for agent, n in zip(self.agents, seen)))

    def launch(self, i):
        return self.agent(AGENTS[i], '--logins', 'main', '--listen', f'127.0.0.1:{self.ports[i]}',
                          '--clients', 'clients.json')

    def start(self):
        self.approve()
        self.agents = [self.launch(0), self.launch(1)]
        self.store('first')

    def restart(self):
        for i, agent in enumerate(self.agents):
            assert agent.stop(), read(agent.log)
            self.agents[i] = self.launch(i)

    def store(self, password):
        status, answer = self.agents[0].http('PUT', '/v1/' + SECRET, json.dumps({'data': {'password': password}}))
        assert status == 200, answer

    def ask(self, i, route, token='', body=None, headers=None):
        connection = http.client.HTTPConnection('127.0.0.1', self.ports[i])
        connection.request('GET' if body is None else 'POST', '/v1/' + route,
                           None if body is None else json.dumps(body), {'X-Vault-Token': token, **(headers or {})})
        response = connection.getresponse()
        return response.status, json.loads(response.read())

    def statuses(self, token, route=SELF):
        return [self.ask(i, route, token)[0] for i in (0, 1)]

    def log_in(self, mount, i=0, **body):
        return self.ask(i, f'auth/{mount}/login', body=body)

    def token(self, mount, i=0, **body):
        status, answer = self.log_in(mount, i, **body)
        assert status == 200, read(self.agents[i].log)
        return answer['auth']['client_token']

    def child(self, parent, **body):
        return self.ask(0, 'auth/token/create', parent, body)[1]['auth']['client_token']

    def reason(self):
        return self.agents[0].events('denied')[-1]['reason']
