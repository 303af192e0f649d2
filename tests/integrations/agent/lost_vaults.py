"""Vaults that are replaced or lost while the agent runs."""
import itertools
import json
import os
import shutil
import signal
import time
import urllib.request

from harness.agents import AGENT, PLEIAD, Agent, b64, free_port, ok, pleiad, read, run, until, write

HELLO = b64(b'hello')


def succession(agent, old, new):
    """The agent's descriptor stays stale, as it would on another machine."""
    policy = json.loads(pleiad('key', 'attest', '--key', 'twice'))['policy']  # it has the vaults' profiles
    policy['operations'][0]['allow'] = ['mac']
    pleiad('key', 'create', '--type', 'hmac_sha256', '--name', 'moved', '--vault', old, '--policy',
           write('movable.json', json.dumps(policy)))
    tag, stale = agent.put('hmac/moved', input=HELLO), read('.pleiad/keys/moved.key')
    pleiad('key', 'hand-over', '--key', 'moved', '--from', old, '--to', new)
    ok('an open key follows its rewritten descriptor at once', agent.put('hmac/moved', input=HELLO) == tag)
    write('.pleiad/keys/moved.key', stale)
    ok('a stale one leads to the old vault', until(lambda: agent.put('hmac/moved', input=HELLO)[0] != 200))
    pleiad('vault-list', 'sign', '--successor', f'{old}={new}')
    ok('and at once to its successor', agent.put('hmac/moved', input=HELLO) == tag, read(agent.log))


def failover(vaults):
    agent = Agent('replicated', '--replicas', '2')
    sealed = agent.put('encrypt/twice', plaintext=HELLO)[1]
    ok('a replicated key rotates', agent.put('keys/twice/rotate')[1].get('latest_version') == 2, read(agent.log))
    first = json.loads(read('.pleiad/keys/twice.key'))['vaults'][0]['vault_id']
    pid = next(vault['vault_pid'] for vault in vaults if vault['vault_id'] == first)
    os.kill(pid, signal.SIGSTOP)
    try:
        opened = agent.put('decrypt/twice', **sealed)
    finally:
        os.kill(pid, signal.SIGCONT)
    ok('it decrypts while its first vault is silent', opened == (200, {'plaintext': HELLO}), opened)
    lose(vault_of('twice', 0))
    status, response = agent.http('PUT', '/v1/transit/keys/twice/rotate')
    ok('a rotation that misses a replica succeeds with a warning', status == 200
       and response['data']['latest_version'] == 3 and 'replica lacks' in response['warnings'][0], response)
    ok('but the next, which adds no version, fails', agent.put('keys/twice/rotate')[0] == 503)
    ok('one vault is enough for the health', agent.http('GET', '/v1/sys/health')[0] == 200)
    pleiad('dev', 'up')
    ok('that agent ends cleanly', agent.stop(), read(agent.log))


def lose(vault):
    os.kill(vault['vault_pid'], signal.SIGKILL)
    until(lambda: run(PLEIAD, 'dev', 'status').returncode)


def vault_of(name, i):
    holder = json.loads(read(f'.pleiad/keys/{name}.key'))['vaults'][i]['vault_id']
    return next(v for v in json.loads(pleiad('dev', 'status', '--json'))['vaults'] if v['vault_id'] == holder)


def reload(agent):
    before = len(agent.events('reloaded'))
    agent.process.send_signal(signal.SIGHUP)
    return until(lambda: len(agent.events('reloaded')) > before)


def lagging(main):
    """The first replica of two keys misses a rotation, and new agents ask it first."""
    pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'behind', '--replicas', '2')
    for i in itertools.count():
        signer = f'behind-{i}'
        pleiad('key', 'create', '--type', 'ed25519', '--name', signer, '--replicas', '2')
        if vault_of(signer, 0) == vault_of('behind', 0):
            break

    def both():
        return main.put('encrypt/behind', plaintext=HELLO)[1], main.put('sign/' + signer, input=HELLO)[1]
    old, old_signature = both()
    for name in 'behind', signer:
        descriptor = json.loads(read(f'.pleiad/keys/{name}.key'))
        del descriptor['vaults'][0]
        pleiad('key', 'rotate', '--key', write('second.key', json.dumps(descriptor)))
    lose(vault_of('behind', 0))
    new, new_signature = both()
    pleiad('dev', 'up')
    ok('one replica has a newer version', new['key_version'] == new_signature['key_version'] == 2, new, new_signature)

    agent = Agent('lagging', '--deadline', '1000')
    missing = {'ciphertext': 'vault:v2:' + HELLO}
    results = agent.put('decrypt/behind', batch_input=[old, new, missing, new])[1]['batch_results']
    ok('a batch decrypts what any replica can', [r.get('plaintext') for r in results] == [HELLO, HELLO, None, HELLO],
       results)
    items = [{'input': HELLO, 'signature': s['signature']} for s in (new_signature, old_signature)]
    items.append({**items[0], 'input': b64(b'other')})
    results = agent.put('verify/' + signer, batch_input=items)[1]['batch_results']
    ok('and verifies likewise', [r['valid'] for r in results] == [True, True, False], results)
    results = agent.put('sign/' + signer, batch_input=[{'input': HELLO}] * 2)[1]['batch_results']
    ok('it then signs with the newer version', [r['signature'] for r in results] == [new_signature['signature']] * 2)
    ok('a reload does not bring the old one back',
       reload(agent) and agent.put('encrypt/behind', plaintext=HELLO)[1]['key_version'] == 2)
    other = Agent('rewrapping')
    ok('rewrap does not go back either',
       other.put('rewrap/behind', ciphertext=new['ciphertext'])[1]['key_version'] == 2)
    lose(vault_of('behind', 1))
    ok('not even when only the lagging replica is up', agent.put('encrypt/behind', plaintext=HELLO)[0] == 503)
    ok('which still decrypts what it can', agent.put('decrypt/behind', **old) == (200, {'plaintext': HELLO}))
    pleiad('dev', 'up')
    ok('those agents end cleanly', agent.stop() and other.stop(), read(agent.log), read(other.log))


def attested():
    """An agent in a TEE, which creates keys under a grant."""
    shutil.copy('.pleiad/anchor.json', 'measured.json')
    app = ['--as', 'app', '--measured', 'measured.json', '--', AGENT]
    owner = {'kind': 'key', 'spki_sha256': '0' * 64}
    write('attested.json', json.dumps({
        'pleiad_policy': 1, 'salt': 'A' * 22, 'owner_quorum': 1,
        'principals': {'owner': {'me': owner}, 'apps': {'app': {'kind': 'tee', 'profiles': ['v1']}}},
        'profiles': {'v1': json.loads(pleiad('sim', 'measure', *app))},
        'operations': [{'id': 'use', 'allow': ['wrap', 'unwrap', 'describe'], 'to': ['apps/app']}],
        'mutability': {'operations': {'by': ['owner/*']}, 'lifecycle_acts': {'by': ['owner/*']}}}))
    issue = ['grant', 'issue', '--profile', 'v1', '--policy']
    write('readable.json', read('attested.json').replace('"wrap"', '"export", "wrap"'))
    write('grant.json', pleiad(*issue, 'readable.json'))
    metrics = f'127.0.0.1:{free_port()}'
    agent = Agent('attested', '--anchor', 'measured.json', '--grant', 'grant.json', '--metrics', metrics,
                  command=(PLEIAD, 'sim', 'run', *app))
    page = urllib.request.urlopen(f'http://{metrics}/metrics').read().decode()
    expiry = int(page.split('\npleiad_grant_expiry_timestamp_seconds ')[1].split()[0])
    ok('its metrics say that the grant expires in a day', round((expiry - time.time()) / 86400) == 1, page)
    ok('a grant for split keys creates no typed key', agent.put('encrypt/enclave', plaintext=HELLO)[0] != 200)
    write('grant.json', pleiad(*issue, 'attested.json', '--type', 'aes256_gcm'))
    write('measured.json', 'not what was measured')
    ok('a reload reads the grant again, and keeps the identity and the measured anchor',
       reload(agent) and agent.put('encrypt/enclave', plaintext=HELLO)[0] == 200, read(agent.log))
    os.remove('grant.json')
    ok('a grant that is gone stays in use',
       reload(agent) and agent.put('encrypt/enclave-2', plaintext=HELLO)[0] == 200 and agent.events('grant-kept'))
    ok('the attested agent ends cleanly', agent.stop(), read(agent.log))


def test(main):
    attested()
    lagging(main)
    vaults = json.loads(pleiad('dev', 'status', '--json'))['vaults']
    failover(vaults)
    succession(main, *(vault['vault_id'] for vault in vaults))
    agent = Agent('impatient', '--deadline', '200')
    pleiad('dev', 'down')
    status, response = agent.put('decrypt/twice', ciphertext='vault:v1:' + HELLO)
    ok('without a vault the status is 503', status == 503 and 'NET_' in response['errors'][0], status, response)
    status, response = agent.http('GET', '/v1/sys/health')
    ok('also that of the health', status == 503 and response['sealed'], status, response)
    pleiad('dev', 'up')
    ok('which recovers without another request', until(lambda: agent.http('GET', '/v1/sys/health')[0] == 200))
