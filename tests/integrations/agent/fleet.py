#!/usr/bin/python3
"""Agents that one request has set up: they share keys, and follow rotations that a vault has missed. TAP."""
import hashlib
import json
import os
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from harness.reference import Reference, constellation, end, ok, play, policy, read, said, until, write

FOLLOW_S = 5
KEYS = 'whole', 'joint'


def put(agent, path, **body):
    status, answer = agent.http('PUT', '/v1/' + path, json.dumps(body))[:2]
    answer = answer if isinstance(answer, dict) else json.loads(answer or '{}')
    return status, answer.get('data') or answer


def encrypt(agent, key):
    data = put(agent, 'transit/encrypt/' + key, plaintext='aGk=')[1]
    return data.get('ciphertext', str(data))


def due(key):
    return json.loads(read(f'web2/keys/{key}.key.wanted'))['wanted']['versions_due']


def retired_at_ann(team):
    team.does('ann', 'drill', '--key', 'whole')
    return json.loads(read(team.folder('ann') + '/keys/whole.key.wanted'))['wanted']['min_version']


def set_up(team):
    team.does('ann', 'team', 'remove', '--policy', 'kv', 'transit', *team.quorum())
    team.does('ann', 'team', 'remove', '--group', 'agents', 'agent1', 'agent2', *team.quorum())
    usual = {kind: json.loads(read(policy(kind))) for kind in ('kv', 'transit')}
    for kind in usual:
        os.remove(policy(kind))
    members = [f'{name}={team.join(name)}' for name in ('web1', 'web2')]
    for argument, cause in ('web1', 'NAME=FILE'), ('cy=web1/identity.pem.pub', 'already a member'):
        done = team.at('ann', 'team', 'agents', argument, *team.quorum())
        ok(f'{argument} is refused', done.returncode and cause in done.stderr, said(done))
    team.at('ann', 'team', 'agents', '--group=agents', *members, '--out', 'agents.json')
    team.does('ben', 'approval', 'sign', 'agents.json', '--yes', '--out', 'signed.json')
    applied = team.does('ann', 'team', 'apply', 'signed.json')
    ok('one request approves the usual policies', usual == {kind: json.loads(read(policy(kind))) for kind in usual})
    ok('repeating the command changes nothing',
       team.does('ann', 'team', 'agents', '--group=agents', *members) == applied)


def sharing(team, first, second):
    with ThreadPoolExecutor(4) as pool:
        made = list(pool.map(lambda agent: put(agent, 'transit/keys/raced'), (first, second) * 2))
        ok('both agents create one name at once', all(status == 200 for status, _ in made), made)
        ok('and have the same key', put(second, 'transit/decrypt/raced', ciphertext=encrypt(first, 'raced'))[0] == 200)
        for agent, key in zip((first, second), KEYS):
            put(agent, 'transit/keys/' + key)
        ok('one key has replicas, and one members', [len(constellation.holders(key, folder))
                                                     for key, folder in zip(KEYS, ('web1', 'web2'))] == [3, 4])
        rotated = list(pool.map(lambda agent: put(agent, 'transit/keys/whole/rotate'), (first, second)))
        ok('two rotations at once add two versions', encrypt(first, 'whole').startswith('vault:v3:'), rotated)
    ok("an agent configures the other's key", put(second, 'transit/keys/whole/config', deletion_allowed=True)[0] == 200)
    written = [put(agent, 'secret/data/db', data={'a': 'b'})[1] for agent in (first, second)]
    ok('and overwrites its secret', [answer.get('version') for answer in written] == [1, 2], written)
    team.does('ann', 'team', 'remove', '--group', 'pleiad.agents', 'agent1', *team.quorum())
    team.does('ann', 'team', 'add', '--group', 'agents', 'agent1', *team.quorum())
    refused = put(team.agent('agent1'), 'transit/keys/whole/config', deletion_allowed=False)
    ok('another creator does not', refused[0] == 403, refused)


def retiring(team, first):
    put(first, 'transit/keys/whole/config', min_decryption_version=2)
    ok("an administrator does not take a creator's word for a retirement", retired_at_ann(team) == 0)
    team.at('ann', 'repair', '--key', 'whole')
    ok('but that of the holders', retired_at_ann(team) == 2)


def dying(team, first):
    """The record's last write follows the response."""
    version = put(first, 'transit/keys/whole/rotate')[1]['latest_version']
    first.process.kill()
    first.process.wait()
    done = team.at('web1', 'key', 'rotate', '--key', 'whole')
    ok("a rotation adds a version after a killed agent's", f'version {version + 1}' in done.stdout, said(done))


def following(team, first, second):
    old = {key: encrypt(second, key) for key in KEYS}
    victim = constellation.holders('whole', 'web1')[0]
    constellation.stop(victim)
    newest = {key: put(first, f'transit/keys/{key}/rotate')[1].get('latest_version') for key in KEYS}
    ok('keys rotate while a vault is down', newest == {'whole': 4, 'joint': 2}, newest, read(first.log))
    put(first, 'transit/keys/whole/config', min_decryption_version=4)
    time.sleep(FOLLOW_S)
    encrypt(second, 'joint')
    ok('the record names the member that lags', due('joint') == [victim])
    team.does('ann', 'dev', 'up')
    ok('an idle agent refuses the retired version',
       put(second, 'transit/decrypt/whole', ciphertext=old['whole'])[0] == 400, read(second.log))
    for key in KEYS:
        ok(f'{key}: it uses the new version', encrypt(second, key).startswith(f'vault:v{newest[key]}:'))
        ok('and catches up the returned copy', until(lambda: encrypt(second, key) and not due(key)), read(second.log))
    ok("a creator's record leaves an administrator's number", retired_at_ann(team) == 2)
    done = team.at('ann', 'repair', '--all', '--dry-run')
    ok('no version is left for a repair', 'version' not in said(done), said(done))


def attributing(team):
    rule = {'keys': ['*'], 'operations': ['create', 'rotate', 'encrypt']}
    clients = {name: {'token_sha256': hashlib.sha256(name.encode() * 8).hexdigest(), 'allow': [rule]}
               for name in ('admin', 'alice')}
    write('clients.json', json.dumps({'clients': clients}))
    agent = team.agent('web2', '--listen', '127.0.0.1:0', '--clients', 'clients.json')
    until(lambda: agent.events('listening'))

    def put_as(name, path, **body):
        url = f'http://{agent.events("listening")[0]["address"]}/v1/transit/{path}'
        request = urllib.request.Request(url, json.dumps(body).encode(), {'X-Vault-Token': name * 8})
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).status == 200

    put_as('admin', 'keys/named')
    constellation.stop(constellation.holders('named', 'web2')[0])
    put_as('admin', 'keys/named/rotate')
    team.does('ann', 'dev', 'up')
    until(lambda: put_as('alice', 'encrypt/named', plaintext='aGk=') and not due('named'))
    done = team.at('ann', 'audit', 'compare', '--key', 'named')
    rotations = [line for line in done.stdout.splitlines() if 'rotate, version 2' in line]
    ok('a catch-up is logged for no client, and is no difference between the logs',
       done.returncode == 0 and sorted('for/' in line for line in rotations) == [False, True], said(done))


def test():
    team = Reference()
    set_up(team)
    agents = team.agent('web1', '--replicas', '3'), team.agent('web2')
    sharing(team, *agents)
    retiring(team, agents[0])
    following(team, *agents)
    attributing(team)
    dying(team, agents[0])


play(test, end)
