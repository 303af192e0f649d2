#!/usr/bin/python3
"""A running agent follows each restriction, expiry and schedule within the time that its manual states."""
import json
import os
import signal
import ssl
import time
from datetime import datetime, timedelta, timezone

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from harness import constellation, native_socket as native, vault_keys
from harness.agents import LATER, free_port
from harness.certificates import certify
from harness.reference import IS_SIMULATED, end, ok, play, read, skip, write
from harness.workloads import SECRET, SELF, STATIC, Site
from tcp_client import Connection

FOLLOW_S = 5.5
RECORDED = json.loads(read(vault_keys.RECORDED))


def after_following(request, is_busy=False):
    for _ in range(10):
        time.sleep(FOLLOW_S / 10)
        if is_busy:
            request()
    return request()


def settings(first, second, is_busy):
    """The vaults know nothing of these settings, so only the second agent can refuse."""
    name = 'busy' if is_busy else 'idle'
    old = {'ciphertext': RECORDED['aes']['results'][1], **vault_keys.ASSOCIATED}
    assert first.put('restore/' + name, backup=RECORDED['aes']['backup'])[0] == 200
    for setting, route, body in (('min_encryption_version', 'hmac', {'input': '', 'key_version': 2}),
                                 ('min_decryption_version', 'decrypt', old)):
        def status():
            return second.put(f'{route}/{name}', **body)[0]
        before = status()
        first.put(f'keys/{name}/config', **{setting: 3})
        ok(f"another agent's {setting} applies to a key that is {name}",
           (before, after_following(status, is_busy)) == (200, 400), read(second.log))


def replaced_keys(first, second):
    first.put('keys/reused', type='hmac', deletion_allowed=True)
    old = second.put('hmac/reused', input='')
    ok('a deletion that names a version deletes nothing', all(
        first.http('DELETE', f'/v1/transit/keys/reused?{field}=1')[0] == 400
        for field in ('version', 'versions', 'key_version')))
    first.put('keys/reused/config', deletion_allowed=False)
    ok('a withdrawn permission to delete applies at once', second.http('DELETE', '/v1/transit/keys/reused')[0] == 400)
    first.put('keys/reused/config', deletion_allowed=True)
    first.http('DELETE', '/v1/transit/keys/reused')
    ok('so does a deletion', old[0] == 200 and second.put('hmac/reused', input='')[0] != 200)
    first.put('keys/reused', type='hmac')
    ok('the name then stands for its new key',
       old != first.put('hmac/reused', input='') == after_following(lambda: second.put('hmac/reused', input='')))


def frozen_key(site, agent):
    def served():
        return (agent.put('hmac/idle', input='')[0] == 200, 'idle' in agent.get('keys?list=true')[1]['keys'],
                bool(agent.native(*native.listing('idle'))[2]))
    before = served()
    site.does('ann', 'key', 'freeze', '--key', 'idle')
    ok('a frozen key leaves the listings, and its HMAC keys stop', all(before) and not any(after_following(served)))


def expiring_client(lifetime_s):
    file, key = certify('client')
    old = x509.load_pem_x509_certificate(read(file).encode())
    now = datetime.now(timezone.utc)
    new = (x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), 1)
           .not_valid_before(now - timedelta(seconds=1)).not_valid_after(now + timedelta(seconds=lifetime_s))
           .sign(serialization.load_pem_private_key(read('tls-ca.key').encode(), None), hashes.SHA256()))
    tls = ssl.create_default_context(cafile='server.crt')
    tls.load_cert_chain(write(file, new.public_bytes(serialization.Encoding.PEM)), key)
    return tls


def certificates(site):
    def status(connection, token=''):
        return connection.sender(token)('GET', '/v1/' + SELF)[0]
    port, clients = free_port(), json.loads(read('clients.json'))
    clients['clients']['client'] = {'certificate': 'client', 'allow': []}
    certify('tls-ca', issuer=None)
    certify('server', 'subjectAltName=IP:127.0.0.1', issuer=None)
    agent = site.agent('agent1', '--listen', f'127.0.0.1:{port}', '--tls-cert', 'server.crt', '--tls-key', 'server.key',
                       '--tls-client-ca', 'tls-ca.crt', '--clients', write('tls.json', json.dumps(clients)))
    connection = Connection(port, expiring_client(10))
    before = status(connection)
    time.sleep(11)
    ok("a client's certificate expires on its open connection", (before, status(connection)) == (200, 403))
    tls = expiring_client(3600)
    before = status(Connection(port, tls))
    certify('tls-ca', issuer=None)
    time.sleep(62)
    connection = Connection(port, tls)
    ok('a replaced authority ends within a minute', (before, status(connection)) == (200, 403))
    before = status(connection, STATIC)
    write('tls.json', '{"clients": {}}')
    os.chmod('server.key', 0o604)
    agent.process.send_signal(signal.SIGHUP)
    time.sleep(1)
    ok('a key that others can read is refused, and does not delay the removal of a client',
       (before, status(connection, STATIC)) == (200, 403) and 'closed to other users' in read(agent.log))
    agent.stop()


def suspension(site):
    kept, ended = (site.token('jwt', i, role='deploy', jwt=site.issuer.jwt()) for i in (0, 1))
    tokens = kept, ended, site.child(ended)
    assert all(site.statuses(token, SECRET) == [200, 200] for token in tokens)
    assert site.statuses('', 'sys/health') == [200, 200]
    site.does('cy', 'team', 'suspend', 'agent2')
    ok('a suspended agent serves no secret that it has read before', site.ask(1, SECRET, STATIC)[0] != 200)
    ok('the other agent refuses its tokens and their children',
       after_following(lambda: [site.ask(0, SECRET, token)[0] for token in tokens]) == [200, 403, 403])
    ok('it reports itself as unavailable',
       site.statuses('', 'sys/health') == site.statuses(STATIC, SECRET) == [200, 503])


def schedule(site):
    """A vault dates a version by the earliest time that it can prove, so the period counts from that date."""
    time.sleep(300)
    dates = site.agents[0].put('keys/hourly/rotate')[1]['keys']
    assert dates['2'] > dates['1'] + 10, dates
    shift_s = dates['2'] + 3600 - 10 - int(time.time())
    agent = site.agent(command=(LATER,), env={**os.environ, 'CALENDAR_SHIFT_S': str(shift_s)})

    def version_after(seconds):
        time.sleep(seconds)
        return agent.put('encrypt/hourly', plaintext='')[1].get('key_version')
    versions = [version_after(0)]
    agent.put('keys/hourly/config', auto_rotate_period='1h')
    versions += [version_after(seconds) for seconds in (0, 11)]
    ok('a key rotates when its newest version is as old as its present period', versions == [2, 2, 3], versions)


def lost_vaults(site):
    statuses = []
    for vault in list(constellation.vaults())[:2]:
        constellation.stop(vault)
        statuses.append(after_following(lambda: site.ask(0, 'sys/health')[0]))
    ok('an agent with KV is healthy with three vaults of four, but not with two', statuses == [200, 503], statuses)


def test():
    if not IS_SIMULATED:
        return skip('an agent follows changes in time', 'waiting for hours needs the simulator')
    site = Site()
    site.start()
    site.agents[0].put('keys/hourly', auto_rotate_period='1d')
    for is_busy in False, True:
        settings(*site.agents, is_busy)
    replaced_keys(*site.agents)
    frozen_key(site, site.agents[1])
    certificates(site)
    suspension(site)
    schedule(site)
    lost_vaults(site)


play(test, end)
