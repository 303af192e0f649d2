#!/usr/bin/python3
"""Cy leaves with her whole folder, and the host of one vault is on her side. It keeps the new roster from that vault,
which it can do only by cutting the vault off from its witnesses."""
import json
import os
import shutil
import signal

from harness.desks import (at, change, does, end, found, holders, http, ok, paused, play, pleiad, policy_file,
                           policy_of, read, refused, said, send, serial_at, stop, until, vaults, write)

UNWITNESSED = 5
QUICK = ('--deadline', '400')


def set_up():
    found('--witnesses')
    write('message', 'text')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'usual', '--replicas', '4')
    policy = policy_of('usual')
    policy['lifecycle'] = {'replicas': 4, 'unwitnessed_max': 100}
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'model', '--replicas', '4', '--policy', policy_file(policy))
    policy['lifecycle'] = {'replicas': 4, 'unwitnessed_max': UNWITNESSED}
    policy['principals']['clients']['ann']['member'] = 'cy'
    does('cy', 'key', 'create', '--type', 'ed25519', '--name', 'hers', '--policy', policy_file(policy))
    does('cy', 'key', 'create', '--type', 'aes256_gcm', '--name', 'exportable', '--exportable', '--replicas', '4')
    does('cy', 'key', 'split', '--name', 'secret', '-k', '2', '-n', '4', input='the secret')
    ok('Cy uses her keys', signs() and does('cy', 'key', 'recover', '--key', 'secret') == 'the secret')
    shutil.copytree('cy/keys', 'kept')
    shutil.copy('.pleiad/keys/model.key', 'kept')
    narrower = policy_of('model')
    del narrower['operations'][0]
    os.rename(policy_file(narrower), 'narrower.json')


def signs(member='cy', key='cy/keys/hers.key'):
    return at(member, 'sign', '--key', key, '--json', *QUICK, 'message').returncode == 0


def handle_at(vault, name):
    return next(v['handle'] for v in json.loads(read(f'kept/{name}.key'))['vaults']
                if v['vault_id'] == vault['vault_id'])


def keys_at(vault):
    listed = http(vault['endpoint'], '/v1/keys', member='ann')['keys']
    return [(key['handle'], key['state'], key['policy_version']) for key in listed]


def attempts(when):
    """All that she could do before. None may be answered."""
    hers = ('--key', 'cy/keys/hers.key')
    for name, *command in [
        ('recover a secret', 'key', 'recover', '--key', 'cy/keys/secret.key'),
        ('export a key', 'key', 'export', '--key', 'cy/keys/exportable.key'),
        ('copy a key', 'key', 'replicate', *hers, '--replicas', '4'),
        ('rotate a key', 'key', 'rotate', *hers),
        ('change a policy', 'policy', 'set', '--yes', '--key', '.pleiad/keys/model.key', 'narrower.json'),
        ('create a key', 'key', 'create', '--type', 'ed25519', '--name', 'late', '--replicas', '1'),
        ('delete a key', 'key', 'delete', *hers),
        ('freeze a key', 'key', 'freeze', '--key', 'cy/keys/exportable.key'),
    ]:
        done = at('cy', *command, *QUICK)
        ok(f'{when}, she cannot {name}', done.returncode not in (0, 2) and 'the secret' not in done.stdout, said(done))


def while_cut_off(ally, others):
    creation = {'type': 'ed25519', 'policy': policy_of('hers')}
    ok('she can create a key at her vault', 'statement' in http(ally['endpoint'], '/v1/keys', creation, 'POST', 'cy'))
    before = keys_at(ally)
    with paused([ally['vault_id']]):
        change('remove', 'cy')
        for vault in others:
            stop(vault)
    ok('her vault does not know that she has left', serial_at(ally) == 3)
    answer = http(ally['endpoint'], '/v1/keys', creation, 'POST', 'cy')
    ok('it creates no key, even before it has missed its witnesses', answer.get('code') == 'witnesses-away', answer)
    uses = sum(signs() for _ in range(UNWITNESSED + 3))
    ok(f'it signs for her at most {UNWITNESSED} times', 0 < uses <= UNWITNESSED, uses)
    signing = f'/v1/keys/{handle_at(ally, "model")}/sign', {'data': ''}, 'POST', 'ann'
    ok('it still signs with a key that allows more', 'data' in http(ally['endpoint'], *signing))
    ok('but a client that has the new roster sends it nothing', not signs('ann', 'model'))
    answer = http(ally['endpoint'], f'/v1/keys/{handle_at(ally, "hers")}/freeze', {'statements': []}, 'POST', 'cy')
    ok('it freezes no key, and says when to try again', 'repeat the command' in answer.get('detail', ''), answer)
    ok('but the attempt suspends its keys, since she might be an administrator',
       'data' not in http(ally['endpoint'], *signing))
    attempts('while it is cut off')
    pleiad('dev', 'up')
    return before


def reconnected(ally, before):
    ok('the witnesses give it the roster', until(lambda: serial_at(ally) == 4))
    signing = f'/v1/keys/{handle_at(ally, "model")}/sign', {'data': ''}, 'POST', 'ann'
    ok('it signs for others again', until(lambda: 'data' in http(ally['endpoint'], *signing)))
    ok('but no more for her', not signs())
    attempts('afterwards')
    ok('it has the same keys as before, in the same states', keys_at(ally) == before, before, keys_at(ally))
    for name, *command in [('a policy', 'policy', 'render'), ('a log', 'audit', 'read')]:
        done = at('cy', *command, '--key', 'cy/keys/hers.key', *QUICK)
        ok(f'she cannot read {name}', done.returncode not in (0, 2), said(done))
    ok('no vault lists a key for her', 'ed25519' not in at('cy', 'key', 'list', '--json', *QUICK).stdout)
    refused('she cannot ask to return', at('cy', 'team', 'add', '--role', 'admin', 'cy=cy/identity.pem.pub'),
            'the team has removed')
    pleiad('identity', 'new', '--no-passphrase', '--out', 'friend')
    refused('she cannot sign a roster', at('cy', 'team', 'add', '--role', 'admin', 'friend=friend.pub'),
            '2 more of ann, ben')
    for name in 'hers', 'exportable', 'secret':
        done = at('ann', 'key', 'status', '--key', f'kept/{name}.key')
        ok(f'the key `{name}` is unharmed', done.returncode == 0 and 'active' in done.stdout
           and 'frozen' not in done.stdout and 'deleted' not in done.stdout, said(done))
    ok('the policy that she tried to change is too', len(policy_of('model')['operations']) == 2)


def rolled_back(ally, directory):
    send(signal.SIGKILL, ally)
    until(lambda: not vaults()[ally['vault_id']]['vault_pid'])
    shutil.rmtree(directory)
    os.rename('before', directory)
    at('ann', 'dev', 'up')
    ok('a copy of the vault from before she left does not sign for her', not signs())


def one_administrator():
    """Ben is an administrator, but no rule of these keys names him."""
    secret, key = ('--key', 'kept/secret.key'), ('--key', 'kept/exportable.key')
    refused('one administrator cannot recover a secret', at('ben', 'key', 'recover', *secret), 'denied')
    refused('nor export a key', at('ben', 'key', 'export', *key), 'denied')
    refused('nor reshare a secret', at('ben', 'key', 'reshare', '--key', 'secret', '-k', '2', '-n', '3'), 'denied')
    policy = policy_of('model')
    policy['operations'][0]['to'].append('managers/admins')
    refused('nor give himself a right', at('ben', 'policy', 'set', '--yes', '--key', '.pleiad/keys/model.key',
                                           policy_file(policy), '-v'), 'takes 2 administrators')
    refused('nor take the leaver\'s name', at('ben', 'team', 'add', 'cy=friend.pub'), 'the team has removed')
    refused('nor add a member', at('ben', 'team', 'add', 'friend=friend.pub'), '1 more of ann')
    refused('nor add a vault', at('ann', 'dev', 'up', '--add', '1'), 'ROSTER_QUORUM')
    refused('nor delete a key', at('ben', 'key', 'delete', *key, '-v'), 'takes 2 administrators')


def test():
    set_up()
    everyone = vaults()
    ally = everyone[holders('hers', 'cy')[0]]
    directory = f'.pleiad/vault-{ally["number"]}'
    with paused([ally['vault_id']]):
        shutil.copytree(directory, 'before')
    reconnected(ally, while_cut_off(ally, set(everyone) - {ally['vault_id']}))
    one_administrator()
    rolled_back(ally, directory)


play(test, end)
