#!/usr/bin/python3
"""The events of the team's guide in a team with many keys: none takes a person more than three commands.
Usage: events.py KEYS"""
import collections
import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from harness.desks import Agent, at, change, does, end, holders, join, ok, play, policy_of, refused, said, until, write

KEYS = int(sys.argv[1])
NAMES = [f'key-{n}' for n in range(KEYS)]
commands = collections.Counter()


def types(person, *command, at_desk=None):
    commands[person] += 1
    began = time.monotonic()
    output = does(at_desk or person, *command)
    print(f'# {person}: pleiad {" ".join(command[:2])}: {time.monotonic() - began:.1f} s')
    return output


@contextmanager
def event(name):
    commands.clear()
    yield
    ok(f'{name}: at most three commands for each person', max(commands.values()) <= 3, commands)


def joins(person, desk=None):
    types(person, 'join', 'invitation.json', '--no-passphrase', at_desk=desk)


def enacts(person, request):
    types(person, 'approval', 'sign', request, '--yes', '--out', 'signed-' + request)
    types(person, 'team', 'apply', 'signed-' + request)


def signs(desk, name):
    return at(desk, 'sign', '--key', name, '--json', 'message').returncode == 0


def listed(desk):
    return sorted({copy['name'] for copy in json.loads(types('reader', 'key', 'list', '--json', at_desk=desk))})


def set_up():
    with event('founding'):
        types('ann', 'team', 'init', 'ann', '--threshold', '1', '--no-passphrase')
        types('ann', 'dev', 'up', '--witnesses')
        types('ann', 'team', 'invite', '--out', 'invitation.json')
    agent = Agent('ann')
    with ThreadPoolExecutor(8) as pool:
        statuses = collections.Counter(pool.map(lambda name: agent.put('keys/' + name, type='ed25519')[0], NAMES))
    ok(f'Ann creates {KEYS} keys', max(statuses) < 300 and agent.stop(), statuses)
    with event('three administrators'):
        joins('ben')
        joins('cy')
        types('ann', 'team', 'add', '--role', 'admin', '--quorum', '2', 'ben=ben/identity.pem.pub',
              'cy=cy/identity.pem.pub', '--out', 'admins.json')
        enacts('ben', 'admins.json')
    ok('a new administrator sees every key', listed('cy') == sorted(NAMES))


def agents():
    """The agent in the folders of a creator and a user, without options."""
    change('add', '--role', 'creator', join('dev'))
    change('add', join('job'))
    agent = Agent('creator', '--dir', 'dev')
    made = agent.put('keys/orders', type='aes256-gcm96')
    sealed = agent.put('encrypt/orders', plaintext='aGk=')[1]
    opened = agent.put('decrypt/orders', ciphertext=sealed.get('ciphertext'))[1]
    ok("a creator's agent makes a key and uses it", opened.get('plaintext') == 'aGk=', made, sealed, opened)
    principals = policy_of('orders')['principals']
    ok("the key has the team's default policy and replicas", principals['owner']['team']['kind'] == 'team'
       and list(principals['clients']) == ['dev'] and len(holders('orders')) == 3, principals)
    user = Agent('user', '--dir', 'job')
    ok("a user's agent neither makes a key nor uses that one",
       user.put('keys/other', type='aes256-gcm96')[0] == 403
       and user.put('decrypt/orders', ciphertext=sealed['ciphertext'])[0] >= 400 and user.stop())
    change('remove', 'dev')
    ok('a running agent loses the key when its member leaves',
       until(lambda: 'TEAM_MEMBER' in str(agent.put('decrypt/orders', ciphertext=sealed['ciphertext'])))
       and agent.stop())


def ci_job():
    allowing = ('key', 'allow', '--key', NAMES[-1], '--to', 'ci', '--op', 'sign')
    with event('a CI job'):
        joins('ci')
        types('ann', 'team', 'add', 'ci=ci/identity.pem.pub', '--out', 'ci.json')
        enacts('ben', 'ci.json')
        types('ann', *allowing, '--out', 'allow.json')
        types('ben', 'approval', 'sign', 'allow.json', '--yes', '--out', 'signed-allow.json')
        types('ann', *allowing, '--approval', 'signed-allow.json')
    ok('the job signs with its key, and with no other', signs('ci', NAMES[-1]) and not signs('ci', NAMES[0]))


def lost_laptop():
    with event('a lost laptop'):
        joins('ann', 'laptop')
        types('ben', 'team', 'add', 'ann=laptop/identity.pem.pub', '--out', 'laptop.json')
        enacts('cy', 'laptop.json')
    ok('the new laptop signs, and the lost one does not',
       all(signs('laptop', name) and not signs('ann', name) for name in NAMES[::KEYS // 5]))
    ok('it sees every key', listed('laptop') == sorted(NAMES + ['orders']))


def leaver():
    with event('an administrator leaves'):
        types('ann', 'team', 'remove', 'cy', '--out', 'leaver.json', at_desk='laptop')
        enacts('ben', 'leaver.json')
    refused('the leaver freezes no key', at('cy', 'key', 'freeze', '--key', NAMES[0]))
    ok('the others go on', signs('ci', NAMES[-1]) and signs('laptop', NAMES[0]))
    access = types('reader', 'key', 'access', '--all', at_desk='ben')
    ok('an administrator sees who can use each key', set(NAMES) <= set(access.replace(',', ' ').split()), access[:999])
    done = at('ben', 'repair', '--all', '--dry-run')
    ok('no key needs a repair', done.returncode == 0, said(done)[-999:])


def test():
    write('message', 'text')
    for case in set_up, agents, ci_job, lost_laptop, leaver:
        case()


play(test, end)
