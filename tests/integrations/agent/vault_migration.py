"""Keys from HashiCorp Vault. check() takes what a real Vault produced: live, or as the harness has recorded it."""
import base64
import hmac
import json
import os

from harness.transit_api import HELLO, refused
from harness.agents import b64, ok, pleiad, read, until, write
from harness.vault_keys import ASSOCIATED, CONTEXT, KEYS, RECORDED, accepts, use_of


def check(agent, recorded):
    for name, made in recorded.items():
        status, key = agent.put('restore', backup=made['backup'])
        latest = 4 if use_of(name)[0] == 'encrypt' else 3
        ok(f"Vault's backup of {name} is restored with its versions", status == 200 and key['latest_version'] == latest
           and set(key['keys']) == {str(v) for v in range(2, latest + 1)}, key)
        ok('a retired version stays retired',
           [accepts(agent, name, name, r) for r in made['results']] == [False, True, True])
        agent.put(f'keys/{name}/config', min_decryption_version=1)
        ok('until it is allowed again', accepts(agent, name, name, made['results'][0]))
        status, key = agent.put(f'restore/{name}-export', export=json.dumps({'data': made['export']}),
                                derived=KEYS[name][0].get('derived', False))
        ok('its export serves as well', all(accepts(agent, name + '-export', name, r) for r in made['results']), key)
    for name, route, field in ('ed25519', 'sign', 'signature'), ('hmac', 'hmac', 'hmac'):
        results = [agent.put(f'{route}/{name}', input=HELLO, key_version=v)[1].get(field) for v in (1, 2, 0)]
        ok(f'{name} gives the same results as in Vault', results == recorded[name]['results'], results)


def hmac_keys(agent, recorded):
    def tag(name, version):
        archive = json.loads(base64.b64decode(recorded[name]['backup']))['archived_keys']['keys']
        return f'vault:v{version}:' + b64(hmac.digest(base64.b64decode(archive[version]['hmac_key']),
                                                      base64.b64decode(HELLO), 'sha256'))
    for name in 'aes', 'ed25519':
        tags = [agent.put(f'hmac/{name}', input=HELLO, key_version=v)[1].get('hmac') for v in (1, 2, 0)]
        ok(f"{name} computes Vault's HMACs", tags == [tag(name, v) for v in (1, 2, 3)], tags)
    given = tag('p256', 3), tag('p256', 1), tag('aes', 3), tag('p256', 3).replace('v3', 'v4', 1)
    results = agent.put('verify/p256', batch_input=[{'input': HELLO, 'hmac': text} for text in given])[1]
    ok('a batch verifies each with its own version',
       [item['valid'] for item in results['batch_results']] == [True, True, False, False], results)
    pleiad('key', 'freeze', '--key', 'aes')
    ok('a frozen key computes and verifies no HMAC', until(lambda: agent.put('hmac/aes', input=HELLO)[0] == 403)
       and agent.put('verify/aes', input=HELLO, hmac=tag('aes', 3))[0] == 403)
    pleiad('key', 'unfreeze', '--key', 'aes')
    ok('until it is unfrozen', agent.put('hmac/aes', input=HELLO)[1].get('hmac') == tag('aes', 3))
    for route, body in ('config', '{"min_decryption_version": 4}'), ('rotate', '{}'):
        answer = agent.http('PUT', '/v1/transit/keys/aes128/' + route, body)[1]
        ok(f'{route} warns that the HMAC key stays in use', 'stays in use' in str(answer['warnings']), answer)
    refused('a retired version has no HMAC', agent.put('hmac/aes128', input=HELLO, key_version=2), 'retired')
    ok("but Vault's last keeps it", agent.put('hmac/aes128', input=HELLO)[1].get('hmac') == tag('aes128', 3))


def moving_on(agent, recorded):
    old = [{'ciphertext': text, **CONTEXT} for text in recorded['chacha']['results']]
    new = agent.put('rewrap/chacha', batch_input=old + [{'ciphertext': old[0]['ciphertext'], 'context': HELLO}])[1]
    *new, wrong = new['batch_results']
    ok('rewrap moves ciphertexts to a version of the vaults', [item['key_version'] for item in new] == [4] * 3
       and 'error' in wrong, new, wrong)
    agent.put('keys/chacha/rotate')
    key = agent.put('keys/chacha/config', min_decryption_version=4)[1]
    ok("Vault's versions can then be retired", (key['min_decryption_version'], list(key['keys'])) == (4, ['4', '5'])
       and not accepts(agent, 'chacha', 'chacha', old[2]['ciphertext'])
       and all(accepts(agent, 'chacha', 'chacha', item['ciphertext']) for item in new), key)
    ok('the listing hides the keys of older versions',
       not [k for k in agent.get('keys?list=true')[1]['keys'] if '.vault' in k])
    agent.put('keys/p256/config', deletion_allowed=True)
    agent.http('DELETE', '/v1/transit/keys/p256')
    ok('deleting a key deletes them too', not [f for f in os.listdir('.pleiad/keys')
                                               if f.startswith('p256.') and f.endswith('.key')])


def guards(agent, recorded):
    aes = recorded['aes']
    stored = read('.pleiad/keys/aes.transit')
    ok("no version's key is stored or logged",
       not [k for k in aes['export']['keys'].values() if k in stored + read(agent.log)])
    for fields in {}, {'associated_data': b64(b'\0transit context\0\xff\xff\xff\xfe\0\0\0\1')}:
        refused('nor can a client decrypt one', agent.put('decrypt/aes', **fields, ciphertext='vault:v4:' + json.loads(
            stored)['older'][0]['blob']), 'authentication failed')
    refused('a restore replaces no key', agent.put('restore', backup=aes['backup'], force=True), 'already exists')
    backup = json.loads(base64.b64decode(aes['backup']))
    for name, change, words in (('a convergent key', {'convergent_encryption': True}, 'convergent'),
                                ('P-521', {'type': 7}, 'unknown key type'),
                                ('a missing version', {'latest_version': 9}, '0 bytes')):
        changed = b64(json.dumps({**backup, 'policy': {**backup['policy'], **change}}).encode())
        refused(f'{name} is refused', agent.put('restore/refused', backup=changed), words)
    refused('so is a shortened backup', agent.put('restore/refused', backup=aes['backup'][:400]), 'is not what')
    ok('and nothing is left of them', not [f for f in os.listdir('.pleiad/keys') if f.startswith('refused')])


def interruption(agent, recorded):
    """The descriptor of an older version cannot be written, which ends the restore halfway."""
    made = recorded['hmac']
    blocked = json.loads(read('.pleiad/keys/hmac.transit'))['older'][1]['key'].replace('hmac', '.pleiad/keys/half', 1)
    write(blocked + '.key.pending', 'damaged')
    ok('a restore can fail halfway', agent.put('restore/half', backup=made['backup'])[0] != 200)
    refused('the key then serves nothing', agent.put('hmac/half', input=HELLO), 'unfinished')
    refused('and takes no other backup', agent.put('restore/half', backup=recorded['aes']['backup']), 'already exists')
    os.remove(blocked + '.key.pending')
    agent.put('restore/half', backup=made['backup'])
    ok('the same request finishes it', all(accepts(agent, 'half', 'hmac', result) for result in made['results'][1:]))


def wrong_exports(agent, recorded):
    """Vault's export of HMAC keys has 32 bytes for each version, and names the type of the key."""
    def of_hmac_keys(name):
        return {**recorded[name]['export'], 'keys': recorded['hmac']['export']['keys']}

    def warnings(name, **fields):
        return agent.http('PUT', '/v1/transit/restore/' + name, json.dumps(fields))[1]['warnings']
    for name in 'ed25519', 'p256':
        refused(f'the HMAC keys of {name} are refused', agent.put('restore/wrong', export=of_hmac_keys(name)),
                'export signing-key')
    derived = {'export': recorded['chacha']['export'], 'ciphertext': recorded['chacha']['results'][0], **CONTEXT}
    plain = {'export': recorded['aes']['export'], 'ciphertext': recorded['aes']['results'][0], **ASSOCIATED}
    for name, fields in (('those of an AES key', {**plain, 'export': of_hmac_keys('aes')}),
                         ('a derived key that is not said to be', derived),
                         ('a missing version', {**plain, 'ciphertext': 'vault:v9:' + HELLO})):
        refused(f'a ciphertext exposes {name}', agent.put('restore/wrong', **fields), 'does not decrypt')
    ok('and the name stays free for the right export, which warns that it has no HMAC keys',
       ['HMAC' in text for text in warnings('wrong', **plain)] == [True])
    ok('a derived export warns that it is not convergent',
       ['convergent' in text for text in warnings('warned', **derived, derived=True)] == [True, False])
    ok('and one without a ciphertext that it is unchecked', 'unchecked' in warnings('bare', export=plain['export'])[0])


def lost_settings(agent, recorded):
    sealed = agent.put('encrypt/aes', plaintext=HELLO)[1]
    for name, route in ('aes', 'encrypt'), ('ed25519', 'sign'):
        file = f'.pleiad/keys/{name}.transit'
        os.rename(file, 'held.transit')
        refused(f'without its settings, a key from Vault does not {route}',
                agent.put(f'{route}/{name}', plaintext=HELLO, input=HELLO), f'{name}.transit is missing')
        os.rename('held.transit', file)
    kept = read('.pleiad/keys/aes.transit')
    write('.pleiad/keys/aes.transit', '{}')
    ok('with empty ones it keeps its numbers', agent.put('encrypt/aes', plaintext=HELLO)[1]['key_version'] == 4
       and agent.put('decrypt/aes', **sealed) == (200, {'plaintext': HELLO})
       and not accepts(agent, 'aes', 'aes', recorded['aes']['results'][2]))
    write('.pleiad/keys/aes.transit', kept)


def name_taken(agent, recorded):
    """A restore fails before its key exists, and somebody else then creates one of that name."""
    for name, other in ('ed25519', 'ed25519'), ('aes', 'hmac_sha256'):
        key, made = 'taken-' + name, recorded[name]
        blocker = write(f'.pleiad/keys/{key}.key.pending', 'damaged')
        first, _ = agent.put('restore/' + key, backup=made['backup'])
        os.remove(blocker)
        pleiad('key', 'create', '--name', key, '--type', other)
        status, response = agent.put('restore/' + key, backup=made['backup'])
        ok(f"a repeated restore does not take that key for Vault's {name}", first == status == 400
           and 'another key' in str(response), first, response)


def test(agent):
    recorded = json.loads(read(RECORDED))
    check(agent, recorded)
    guards(agent, recorded)
    interruption(agent, recorded)
    wrong_exports(agent, recorded)
    lost_settings(agent, recorded)
    name_taken(agent, recorded)
    hmac_keys(agent, recorded)
    moving_on(agent, recorded)
