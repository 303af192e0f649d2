#!/usr/bin/python3
"""Threshold keys in a team whose quorum is two: who uses, reshares and repairs them."""
import json
from base64 import b64decode, b64encode

from harness.desks import (Agent, at, change, does, end, found, holders, join, key_of, ok, paused, play, pleiad,
                           refused, said, stop, vaults, write)
from harness.threshold_pair import MESSAGE, Pair, binary, reshare_by_quorum, threshold_of

BEN = '--sign-with', key_of('ben')


def roster():
    shown = json.loads(pleiad('team', 'show', '--json'))
    return shown.get('roster', shown)


def second_desk(name):
    pleiad('join', 'invitation.json', '--dir', name, '--identity', key_of('ann'))
    return name


def agent_uses(agent, keys):
    text = b64encode(MESSAGE).decode()
    signed = agent.put('sign/' + keys.signer, input=text)[1]
    sealed = agent.put('encrypt/' + keys.data, plaintext=text)[1]
    opened = agent.put('decrypt/' + keys.data, ciphertext=sealed.get('ciphertext', ''))[1]
    return keys.verifies(b64decode(signed.get('signature', '').split(':')[-1])) and opened.get('plaintext') == text


def reshare(name, *options, member='ann'):
    return at(member, 'key', 'reshare', '--key', name, *options)


def creation():
    change('add', '--role', 'creator', join('app'))
    change('add', join('user'))
    ours, theirs = Pair('ann', '--threshold', '2'), Pair('app', '--threshold', '2', member='app')
    for keys in ours, theirs:
        ok(f'{keys.member} creates and uses both kinds', keys.works() and
           {threshold_of(name, keys.member) for name in keys.names} == {2})
        keys.rotate()
        ok('and rotates them', keys.public[0] != keys.public[1] and keys.works())
    refused('a user creates none', at('user', 'key', 'create', '--type', 'ed25519', '--name', 'x', '--threshold', '2'),
            'TEAM_ROLE')
    refused('another administrator does not use them', at('ben', 'sign', '--key', ours.signer, '--json'), 'denied')
    theirs.rotate('ben')
    ok('but rotates them', theirs.works())
    return ours, theirs


def reshares(ours, theirs, agent):
    name, spare = ours.signer, next(v for v in vaults() if v not in holders(ours.signer))
    before = holders(name)
    done = reshare(name, member='ben')
    ok('one administrator refreshes a key', done.returncode == 0 and 'is now' in done.stdout, said(done))
    ok('and the other desks and the agent go on', ours.signs() and ours.signs('laptop') and agent_uses(agent, ours))
    refused('a creator does not', reshare(theirs.signer, member='app'), 'denied')
    for what, key, *options in [('change the threshold', name, '--threshold', '3'),
                                ('add a member', name, '-n', '5', '--to', spare),
                                ('drop a member', name, '-n', '3', '--replace', before[0]),
                                ('exchange a member', name, '--replace', before[0]),
                                ('exchange one of an encryption key', ours.data, '--replace', holders(ours.data)[0])]:
        refused(f'one administrator cannot {what}', reshare(key, *options, '-v'), 'takes 2 administrators',
                '--request')
    ours.is_healthy('and the refusals leave nothing unfinished')
    for key in ours.names:
        leaving = holders(key)[0]
        done = reshare_by_quorum(key, '--replace', leaving)
        ok(f'the quorum exchanges a member of {key}', done.returncode == 0 and leaving not in holders(key), said(done))
    done = reshare_by_quorum(name, '--threshold', '3')
    ok('and raises the threshold', done.returncode == 0 and threshold_of(name) == 3, said(done))
    ok('a running agent follows', agent_uses(agent, ours))
    ok('and so does another desk', ours.works('laptop'))
    does('laptop', 'key', 'list')
    ok('which then takes the new descriptor', holders(name, 'laptop') == holders(name))
    done = reshare_by_quorum(name, '--threshold', '2')
    ok('the quorum lowers it again', done.returncode == 0 and threshold_of(name) == 2, said(done))


def defaults():
    ok('a roster has no threshold unless one is set', 'threshold' not in roster())
    at('ann', 'team', 'set', '--threshold', '2', '--out', 'default.json')
    shown = said(at('ben', 'approval', 'show', 'default.json'))
    ok('those who sign a default are shown it', 'threshold keys that 2 vaults' in shown, shown)
    does('ben', 'approval', 'sign', '--yes', 'default.json', '--out', 'default.signed')
    pleiad('team', 'apply', 'default.signed')
    ok('and so is everybody', 'any 2 members' in does('cy', 'team', 'show') and
       json.loads(at('ann', 'constellation', 'status', '--json').stdout)['default_threshold'] == 2)
    keys = Pair('default', member='app')
    ok('new keys of both kinds follow it', keys.works() and {threshold_of(name, 'app') for name in keys.names} == {2})
    for name, *options in [('p256', '--type', 'p256'), ('kek', '--type', 'aes256_gcm', '--threshold', '1'),
                           ('portable', '--type', 'ed25519', '--exportable')]:
        pleiad('key', 'create', '--name', name, *options)
        ok(f'{name} is whole, with three replicas', not threshold_of(name) and len(holders(name)) == 3)
    write('blob', binary('ann', 'wrap', '--key', 'kek', data=bytes(32)))
    keeping = 'key', 'create', '--type', 'wrapped_blob', '--name', 'kept', 'blob', '--kek'
    refused('a threshold key keeps no blob, and names the remedy', at('ann', *keeping, 'ann-data'), '--threshold 1')
    done = at('ann', *keeping, 'kek')
    ok('a whole key does', done.returncode == 0, said(done))
    pleiad('policy', 'new', 'kv', '--client', 'ann', '--out', 'kv.json')
    change('add', '--policy', 'kv.json', 'kv')
    agent = Agent('kv', '--kv', 'secret', '--kv-policy', 'kv.json')
    stored = agent.http('PUT', '/v1/secret/data/db', json.dumps({'data': {'password': 'swordfish'}}))
    ok('KV secrets still work', 'swordfish' in str(agent.http('GET', '/v1/secret/data/db')) and agent.stop(), stored)
    done = at('ann', 'team', 'set', '--threshold', '1', *BEN)
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'whole')
    ok('the default is withdrawn', 'threshold' not in roster() and not threshold_of('whole'), said(done))


def lose(vault_ids):
    numbers = [str(vaults()[vault_id]['number']) for vault_id in vault_ids]
    for vault_id in vault_ids:
        stop(vault_id)
    pleiad('dev', 'up', *[word for number in numbers for word in ('--replace', number)], *BEN)


def losses(pairs, agent):
    beside = Agent('beside')
    ok("an agent serves in Ann's own folder", agent_uses(beside, pairs[0]))
    for count in 1, 2:
        common = set.intersection(*[set(holders(name)) for name in pairs[0].names])
        lose(sorted(common)[:count])
        done = at('cy', 'repair', '--all')
        ok(f'one administrator repairs the loss of {count}', done.returncode == 0, said(done))
        for keys in pairs:
            keys.is_healthy(f'{keys.signer} and {keys.data} are as before')
        ok('the agent follows', agent_uses(agent, pairs[0]))
        ok('so does one that has the new descriptors before the vault list', agent_uses(beside, pairs[0]))
    beside.stop()


def forcing(keys):
    absent = holders(keys.signer)[:2]
    options = '--force', '-n', '2', '--replace', absent[0], '--replace', absent[1]
    with paused(absent):
        refused('one administrator forces no reshare', reshare(keys.signer, *options, '-v'), 'takes 2 administrators')
    ok('and the key is unharmed', keys.signs())
    with paused(absent):
        done = reshare_by_quorum(keys.signer, *options)
    ok('the quorum does', done.returncode == 0 and 'WARNING' in done.stderr and keys.signs(), said(done))


def test():
    found('--vaults', '5')
    ours, theirs = creation()
    ok('a desk without the descriptors uses them', ours.works(second_desk('laptop')))
    agent = Agent('agent', '--dir', second_desk('server'))
    ok('and so does an agent', agent_uses(agent, ours))
    reshares(ours, theirs, agent)
    losses([ours, theirs], agent)
    forcing(ours)
    defaults()
    ok('the agent ends cleanly', agent.stop())


play(test, end)
