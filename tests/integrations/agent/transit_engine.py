"""Transit's settings, mounts and tools, through hvac where it has the call."""
import hashlib
import os

import hvac

from harness.transit_api import HELLO, refused
from harness.agents import LATER, PLEIAD, Agent, b64, ok, read, run, write


def tools(client):
    transit = client.secrets.transit
    ok('hvac finds the agent initialised', client.sys.is_initialized() and client.is_authenticated())
    mounts = client.sys.list_mounted_secrets_engines()
    ok('and lists its mounts',
       set(mounts['data']) == {'transit/', 'shop/keys/'} and mounts['transit/']['type'] == 'transit')
    ok('enabling one succeeds', client.sys.enable_secrets_engine('transit', path='shop/keys').status_code == 204)
    random = [transit.generate_random_bytes(20, 'hex')['data']['random_bytes'] for _ in range(2)]
    ok('random bytes differ', len(random[0]) == 40 and random[0] != random[1], random)
    ok('it hashes', transit.hash_data(HELLO, 'sha2-512')['data']['sum'] == hashlib.sha512(b'hello').hexdigest())


def mounts(agent, client):
    transit = client.secrets.transit
    for name in 'abc':
        transit.create_key(name, mount_point='shop/keys')
    sealed = transit.encrypt_data('a', HELLO, mount_point='shop/keys')['data']['ciphertext']
    ok("a mount's keys have its prefix in the folder",
       agent.put('decrypt/shop-a', ciphertext=sealed) == (200, {'plaintext': HELLO})
       and transit.read_key('a', mount_point='shop/keys')['data']['name'] == 'a')
    pages = [agent.http('GET', f'/v1/shop/keys/keys?list=true&limit=2&after={after}') for after in ('', 'b', 'c')]
    ok('its listing is paged', [page.get('data', status) for status, page in pages]
       == [{'keys': ['a', 'b']}, {'keys': ['c']}, 404], pages)
    refused('no other engine is enabled', agent.http('PUT', '/v1/sys/mounts/pki', '{"type": "pki"}'),
            'only the engines')
    refused('random bytes are limited', agent.put('random/131073'), 'bytes must be')
    ok('a mount cannot hide sys', run(PLEIAD, 'agent', '--socket-dir', 'r', '--mount', 'sys/x').returncode == 2)


def settings(agent, client):
    transit = client.secrets.transit
    transit.create_key('tenants', derived=True, exportable=True)
    refused('a derived key needs a context', agent.put('encrypt/tenants', plaintext=HELLO), 'missing context')
    sealed = transit.encrypt_data('tenants', HELLO, context=b64(b'one'))['data']['ciphertext']
    refused('and the same one', agent.put('decrypt/tenants', ciphertext=sealed, context=b64(b'two')), 'authentication')
    ok('creating it again keeps its settings', agent.put('keys/tenants')[1]['derived'] is True)
    refused('a signing key is not derived', agent.put('keys/x', type='ed25519', derived=True), 'only an AES key')
    transit.update_key_configuration('tenants', deletion_allowed=True, exportable=True)
    transit.delete_key('tenants')
    ok('a key is deleted once that is allowed', agent.get('keys/tenants')[0] == 404)
    ok('a new key of its name starts afresh', agent.put('keys/tenants')[1]['deletion_allowed'] is False)
    refused('and cannot become exportable', agent.put('keys/tenants/config', exportable=True), 'is fixed')

    transit.create_key('releases', key_type='ed25519')
    refused('min_encryption_version must exist', agent.put('keys/releases/config', min_encryption_version=2), 'above')
    transit.rotate_key('releases')
    transit.update_key_configuration('releases', min_encryption_version=2)
    refused('an older version then does not sign', agent.put('sign/releases', input=HELLO, key_version=1), 'below')
    write('.pleiad/keys/releases.transit', read('.pleiad/keys/releases.transit')[:-3])
    refused('damaged settings are not ignored', agent.put('sign/releases', input=HELLO), 'releases.transit is damaged',
            503)
    os.remove('.pleiad/keys/releases.transit')


def schedule(agent):
    refused('a rotation period is at least an hour', agent.put('keys/hourly', auto_rotate_period='59m'), 'an hour')
    ok('it may have units', agent.put('keys/hourly', auto_rotate_period='1h30m')[1]['auto_rotate_period'] == 5400)
    ok('a new key is not rotated', agent.put('encrypt/hourly', plaintext=HELLO)[1]['key_version'] == 1)
    later = Agent('later', command=(LATER,))
    versions = [later.put('encrypt/hourly', plaintext=HELLO)[1].get('key_version') for _ in range(3)]
    ok('an old one is, once, before it encrypts', versions == [2, 2, 2], versions, read(later.log))
    later.stop()


def test(_):
    agent = Agent('engine', '--listen', '127.0.0.1:0', '--mount', '/shop/keys/=shop-')
    client = hvac.Client(agent.env['VAULT_ADDR'], read('engine/token').strip())
    tools(client)
    mounts(agent, client)
    settings(agent, client)
    schedule(agent)
    ok('that agent ends cleanly', agent.stop(), read(agent.log))
