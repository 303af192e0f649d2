"""An agent that serves a network over TLS, to hvac clients with tokens or certificates."""
import hashlib
import json
import signal
import time

import hvac

from harness.transit_api import HELLO
from harness.agents import PLEIAD, Agent, ok, read, run, until, write
from harness.certificates import certify

WRITER, READER = 'the-token-of-the-writer', 'the-token-of-the-reader'
TLS = ('--listen', '127.0.0.1:0', '--tls-cert', 'server.crt', '--tls-key', 'server.key')


def clients():
    def with_token(token, *operations):
        return {'token_sha256': hashlib.sha256(token.encode()).hexdigest(),
                'allow': [{'keys': ['net-*'], 'operations': operations}]}
    return {'writer': with_token(WRITER, 'encrypt'), 'reader': with_token(READER, 'decrypt', 'list'),
            'admin': {'certificate': 'admin', 'allow': [{'keys': ['net-*'], 'operations': ['create', 'encrypt']}]},
            'pod': {'certificate': 'spiffe://example.org/pod', 'allow': []}}


def save(named):
    return write('clients.json', '\ufeff' + json.dumps({'clients': named}, indent=1).replace('\n', '\r\n'))


def connect(agent, token='', cert=None):
    return hvac.Client('https://' + agent.events('listening')[0]['address'], token, cert=cert, verify='tls-ca.crt')


def allowed(call, *args):
    try:
        return call(*args)
    except hvac.exceptions.Forbidden:
        return None


def rights(agent, second):
    admin = connect(agent, cert=certify('admin')).secrets.transit
    writer, reader = connect(agent, WRITER).secrets.transit, connect(second, READER).secrets.transit
    ok('a client that may only encrypt creates no key', not allowed(writer.encrypt_data, 'net-a', HELLO))
    ok('one with a certificate and that right does', allowed(admin.encrypt_data, 'net-a', HELLO))
    sealed = writer.encrypt_data('net-a', HELLO)['data']['ciphertext']
    ok('a second agent decrypts for the reader', reader.decrypt_data('net-a', sealed)['data']['plaintext'] == HELLO)
    ok('encrypting and decrypting are separate rights',
       not allowed(writer.decrypt_data, 'net-a', sealed) and not allowed(reader.encrypt_data, 'net-a', HELLO))
    ok('so are keys and other operations', not allowed(writer.encrypt_data, 'orders', HELLO)
       and not allowed(admin.rotate_key, 'net-a') and reader.list_keys()['data']['keys'] == ['net-a'])
    served, denied = agent.events('served')[-1], agent.events('denied')[-1]
    ok('the log names the client', (served['client'], served['operation'], served['key'], served['address'])
       == ('writer', 'encrypt', 'net-a', '127.0.0.1') and denied['client'] == 'admin' and WRITER not in read(agent.log))


def identities(agent):
    def name(*args, **more):
        found = allowed(connect(agent, *args, **more).lookup_token)
        return found and found['data']['display_name']
    pod = certify('any', 'subjectAltName=URI:spiffe://example.org/pod')
    ok('a URI names a client, and a token goes before it',
       (name(cert=pod), name(READER, cert=pod)) == ('pod', 'reader'))
    ok('an IP address does not hide the common name',
       name(cert=certify('admin+address', 'subjectAltName=IP:127.0.0.1')) == 'admin')
    ok('a lookup returns the token, which `vault login` stores',
       connect(agent, READER).lookup_token()['data']['id'] == READER)
    ok("Vault's login with a certificate works",
       connect(agent, cert=pod).login('v1/auth/cert/login')['auth']['client_token'])
    found = connect(agent, READER).lookup_token()['data']
    ok('both have the type and lifetime that Vault Agent needs', (found['type'], found['ttl']) == ('service', 3600)
       and connect(agent, cert=pod).login('v1/auth/cert/login')['auth']['lease_duration'] == 3600, found)
    certify('tls-ca+other', issuer=None)
    for what, more in (('no credential', {}), ('a wrong token', {'token': WRITER + 'x'}),
                       ("a token's hash", {'token': clients()['writer']['token_sha256']}),
                       ('a certificate of another CA', {'cert': certify('admin+forged', issuer='tls-ca+other')}),
                       ("a server's certificate", {'cert': certify('admin+server', 'extendedKeyUsage=serverAuth')}),
                       ('a common name beside other names',
                        {'cert': certify('admin+san', 'subjectAltName=DNS:other')}),
                       ('a common name beside an empty directory name and a DNS name',
                        {'cert': certify('admin+empty', 'subjectAltName=DER:300ba402300082056f74686572')}),
                       ('a common name beside a URI that is too long to use',
                        {'cert': certify('admin+long', 'subjectAltName=URI:spiffe://example.org/' + 'a' * 500)})):
        ok(f'{what} is refused', name(**more) is None)
    ok('a load balancer needs none for the health',
       connect(agent).sys.read_health_status(method='GET')['sealed'] is False)


def reloading(agent):
    writer = connect(agent, WRITER).secrets.transit
    write('clients.json', '{"clients": {"a": {"token": "%s"}}}' % WRITER)
    agent.process.send_signal(signal.SIGHUP)
    ok('a faulty file leaves the clients as they were', until(lambda: agent.events('reload-failed'))
       and allowed(writer.encrypt_data, 'net-a', HELLO) and WRITER not in read(agent.log))
    time.sleep(0.3)
    ok('and is not logged as reloaded', not agent.events('reloaded'), read(agent.log))
    save({'reader': clients()['reader']})
    certify('server', 'subjectAltName=IP:127.0.0.1', issuer='tls-ca+other')
    agent.process.send_signal(signal.SIGHUP)
    ok('a removed client loses its rights on its open connection',
       until(lambda: not allowed(writer.encrypt_data, 'net-a', HELLO)))
    ok('and that reload is logged', until(lambda: agent.events('reloaded')))
    health = 'https://' + agent.events('listening')[0]['address'] + '/v1/sys/health'
    ok('new connections get the renewed certificate',
       until(lambda: run('curl', '-f', '--cacert', 'tls-ca+other.crt', health).returncode == 0))


def refusals():
    rule = {'keys': ['a'], 'operations': ['encrypt']}
    for name, words, named in (
            ('an unknown operation', 'client a: rule 1: there is no operation "decrpyt"',
             {'a': {'certificate': 'a', 'allow': [{**rule, 'operations': ['decrpyt']}]}}),
            ('an unknown member', '"deny" is unknown', {'a': {'certificate': 'a', 'allow': [], 'deny': [rule]}}),
            ('a shared credential', 'the same certificate', dict.fromkeys('ab', {'certificate': 'a', 'allow': []})),
            ('a client without one', 'give either', {'a': {'allow': [rule]}})):
        done = run(PLEIAD, 'agent', '--socket-dir', 'r', *TLS, '--clients', save(named))
        ok(f'the agent does not start with {name}', done.returncode and 'clients.json' in done.stderr
           and words in done.stderr, done.stderr)
    done = run(PLEIAD, 'agent', '--socket-dir', 'r', *TLS[:-1], 'admin.key')
    ok("nor with another certificate's key", done.returncode and 'admin.key' in done.stderr, done.stderr)


def test(_):
    certify('tls-ca', issuer=None)
    certify('server', 'subjectAltName=IP:127.0.0.1')
    agents = [Agent(name, *TLS, '--tls-client-ca', 'tls-ca.crt', '--clients', save(clients())) for name in ('net1',
                                                                                                            'net2')]
    until(lambda: all(agent.events('listening') for agent in agents))
    rights(*agents)
    identities(agents[0])
    reloading(agents[0])
    refusals()
    ok('both agents end cleanly', all(agent.stop() for agent in agents), read(agents[0].log))
