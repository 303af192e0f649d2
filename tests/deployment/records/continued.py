#!/usr/bin/python3
"""A repair and a restore continue the folder's listing. At each of their steps, it must say what a whole one does."""
import collections
import json
import os
import subprocess
import sys

from harness.constellation import stop, vaults
from harness.killing import can_kill, kill
from harness.points import run_counted
from harness.reference import CUSTODIANS, Reference, b64, end, ok, play, read, said, until

RECORDS = 'send:*:POST:/v1/team/records/'
SECRETS, KEYS = 70, 6  # The secrets fill more than a page.
TEXT = b64(b'text')


def listings(team, *args):
    return subprocess.check_output([os.environ['LISTINGS'], team.folder('ann'), *args], text=True).splitlines()


def agrees(team, event, *shown):
    """Compares twice, since what is fresh for the first listing comes from the file for the second."""
    whole = collections.Counter(listings(team, 'whole'))
    for source in 'the changes', 'the file':
        continued = collections.Counter(listings(team, 'continued'))
        ok(f'{event}, a listing that continues from {source} is right', continued == whole,
           sorted(continued - whole)[:4], sorted(whole - continued)[:4])
    for text in shown:
        ok(f'and has "{text}"', any(text in line for line in whole), sorted(whole)[:8])
    return '\n'.join(whole)


def fill(team):
    agent = team.agent('agent1')
    for number in range(SECRETS):
        assert agent.http('POST', f'/v1/secret/data/{number}', json.dumps({'data': {'n': number}}))[0] == 200
    for number in range(KEYS):
        assert agent.put(f'keys/key-{number}', type=('ed25519', 'ecdsa-p256', 'aes256-gcm96')[number % 3])[0] == 200
    return agent


def change(team, verb, key):
    command = 'key', verb, '--key', key, *(['--yes'] if verb != 'restore' else [])
    team.does('ann', *command, *team.approval('ann', *command[:4]))


def spares(team):
    return [spare['vault_id'] for spare in json.loads(team.does('ann', 'dev', 'status', '--json'))['spares']]


def repairs(team):
    agent = fill(team)
    agrees(team, 'at first')
    for _ in range(2):
        team.does('ann', 'repair', '--all')
    idle = run_counted(team, 'ann', 'repair', '--all')
    for number in range(SECRETS, 3 * SECRETS):
        assert agent.http('POST', f'/v1/secret/data/{number}', json.dumps({'data': {'n': number}}))[0] == 200
    team.does('ann', 'repair', '--all')
    run_counted(team, 'ann', 'repair', '--all').check(
        'a repair with nothing to do makes no more requests for three times the secrets',
        lambda count: count(RECORDS + '*') == idle.count(RECORDS + '*'))

    for which in 'first', 'second':  # The second raises a promise, which no vault lists as a change.
        listings(team, 'promise', 'unwritten')
        team.status('ann')
        agrees(team, f'after a {which} promise', 'stray')
    team.does('ann', 'repair', '--all')
    ok('a repair drops a promise that a status has listed before it', 'stray' not in agrees(team, 'after that'))

    change(team, 'delete', 'key-1')
    agrees(team, 'after a deletion')
    change(team, 'restore', 'key-1')
    agrees(team, 'after that key is restored')
    agent.put('keys/key-4/config', deletion_allowed=True)
    assert agent.http('DELETE', '/v1/transit/keys/key-4')[0] == 204
    team.status('ann')
    listings(team, 'promise', 'key-4')
    agrees(team, 'after a promise for a removed record', 'name key-4 ')
    for _ in range(2):
        team.does('ann', 'repair', '--all')
    ok('repairs drop that record', 'name key-4 ' not in agrees(team, 'after that'))

    away = next(iter(vaults()))
    stop(away)
    agent.put('keys/key-1/rotate')
    assert agent.http('POST', '/v1/secret/data/0', json.dumps({'data': {'n': 'missed'}}))[0] == 200
    agent.stop()
    agrees(team, 'while a vault is down')
    team.does('ann', 'dev', 'up')
    team.status('ann')
    before = agrees(team, 'after that vault has missed writes')
    team.does('ann', 'repair', '--all')
    after = agrees(team, 'after the repair')
    ok('which has given it what only the file showed as missing',
       before.count(' holders f ') < before.count(' holders ') and
       after.count(' holders f ') == after.count(' holders '))
    number = vaults()[away]['number']
    team.does('ann', 'dev', 'up', '--spare', '1')
    unrelated = spares(team)
    team.does('ann', 'dev', 'lose', str(number))
    team.does('ann', 'dev', 'up', '--replace', str(number))
    ok('the spare of a lost vault replaces it', len(vaults()) == 4 and away not in vaults(), vaults())
    ok('and another spare stays one', len(unrelated) == 1 and spares(team) == unrelated, spares(team))
    agrees(team, 'after a replacement')


def restore(team):
    def step(who, *args):
        points = run_counted(team, who, *args, '--yes')
        steps.append(points)

    steps = []
    agent = fill(team)
    team.does('ann', 'repair', '--all')
    change(team, 'delete', 'key-1')
    team.status('ben')
    team.does('maintainer', 'constellation', 'backup', 'backups')
    team.does('ann', 'dev', 'lose', *(str(vault['number']) for vault in vaults().values()))
    step('ann', 'restore', 'backups')
    step('ben', 'approve', 'restore.json')
    for custodian in CUSTODIANS[:2]:
        step(custodian, 'restore', '--open', 'restore.json')
    team.does('ann', 'join', 'restore.json')
    agrees(team, "before the backup's pages")
    step('ann', 'restore', 'backups')
    agrees(team, 'before the confirmation', 'inherited key-0 ', 'inherited key-1 ')
    descriptor = read(team.folder('ben') + '/keys/key-2.key')
    killed = team.at('ben', 'approve', 'restore.json', '--yes', env=kill('send:*:POST:/v1/keys/*/ceremony', 1))
    if can_kill('a restore that ends before its repair', ok):
        ok('the last command is killed before it repairs a key', killed.returncode == -9 and
           read(team.folder('ben') + '/keys/key-2.key') == descriptor, said(killed))
    ok('the agent serves again', until(lambda: agent.http('GET', '/v1/secret/data/1')[0] == 200))
    uses = {'sign/key-0': 'input', 'sign/key-4': 'input', 'encrypt/key-2': 'plaintext', 'encrypt/key-5': 'plaintext'}
    results = {use: agent.put(use, **{field: TEXT}) for use, field in uses.items()}
    ok('it signs and encrypts before the repair', all(status == 200 for status, _ in results.values()), results)
    ok('and writes secrets', agent.http('POST', '/v1/secret/data/1', json.dumps({'data': {'n': 'new'}}))[0] == 200)
    verdicts = {item['name']: item['verdict'] for item in team.status('ann')['items']}
    ok('the status calls nothing unavailable', 'key-2' in verdicts and 'unavailable' not in verdicts.values(), verdicts)
    step('ben', 'approve', 'restore.json')
    team.does('ann', 'repair', '--all')
    ok("afterwards the backup's records are dropped", 'inherited' not in agrees(team, 'after the restore'))
    steps[-1].check('the steps of a restore have fetched fewer than 60 pages from each vault',
                    lambda _: sum(points.count(RECORDS + 'list') for points in steps) < 4 * 60)
    opened = agent.put('decrypt/key-2', ciphertext=results['encrypt/key-2'][1]['ciphertext'])
    ok('what was encrypted before the repair opens after it', opened[1].get('plaintext') == TEXT, opened)
    ok('and every secret is back', all(agent.http('GET', f'/v1/secret/data/{number}')[0] == 200
                                       for number in range(SECRETS)))


play(lambda: {'repairs': repairs, 'restore': restore}[sys.argv[1]](Reference()), end)
