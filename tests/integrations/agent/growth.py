#!/usr/bin/python3
"""One operation costs the vaults the same however many other keys there are, and writes to no other key's log.

The vaults log every request about a key, so the audit logs count the requests. Usage: growth.py KEYS
"""
import json
import os
import shutil
import signal
import sys
import time

from harness.native_socket import BY_ID, BY_LABEL, entries, listing
from harness.agents import Agent, UnixHTTP, end, must, ok, play, pleiad, read, run, until, write

DESCRIPTION_S = 5


def create(agent, names, kind):
    connection = UnixHTTP(agent.dir + '/transit.sock')
    for name in names:
        connection.request('PUT', '/v1/transit/keys/' + name, json.dumps({'type': kind}))
        assert json.load(connection.getresponse())['data']['name'] == name


def requests(name):
    """How many requests about the key its vault has logged, besides those that read the log."""
    return sum('the log of a key was read' not in line for line in pleiad('audit', 'read', '--key', name).splitlines())


def operations(agent):
    signed = run('ssh-keygen', '-Y', 'sign', '-U', '-f', 'a-login.pub', '-n', 'file', env=agent.env)
    return (signed.returncode == 0, list(entries(agent.native(*listing('', BY_LABEL + b'a-label'))[2])),
            list(entries(agent.native(*listing('', BY_ID + b'a-label'))[2])),
            agent.put('encrypt/a-data', plaintext='')[0])


def cost(agent, others):
    names = ('a-login', 'a-label', 'a-data', *others)
    must('ssh-add', '-L', env=agent.env)  # the first listing describes each signing key once
    time.sleep(DESCRIPTION_S + 0.1)
    before = [requests(name) for name in names]
    results = operations(agent)
    ok('the operations succeed', results == (True, ['a-label'], ['a-label'], 200), results)
    return [requests(name) - earlier for name, earlier in zip(names, before)]


def changes(agent):
    """What the ssh socket offers follows the folder at once, without asking about every key."""
    def offered(name):
        return [line + '\n' for line in must('ssh-add', '-L', env=agent.env).splitlines() if line.endswith(' ' + name)]

    def newest(name):
        return [pleiad('key', 'public', '--key', name, '--format', 'ssh')]

    pleiad('key', 'rotate', '--key', 'a-login')
    ok('a rotation in this folder shows at once', offered('a-login') == newest('a-login'))
    pleiad('key', 'freeze', '--key', 'a-login')
    frozen = offered('a-login')
    pleiad('key', 'unfreeze', '--key', 'a-login')
    ok('so do freezing and unfreezing', (frozen, offered('a-login')) == ([], newest('a-login')))
    pleiad('key', 'rotate', '--key', shutil.copy('.pleiad/keys/a-login.key', 'elsewhere.key'))
    agent.process.send_signal(signal.SIGHUP)
    ok('a rotation elsewhere shows after SIGHUP', until(lambda: offered('a-login') == newest('a-login')))
    write('.pleiad/keys/a-label.id', '\ufeff0102\r\n')
    ok('an id that was written by hand is found',
       list(entries(agent.native(*listing('', BY_ID + b'\1\2'))[2])) == ['a-label'])
    os.rename('.pleiad/keys/a-login.key', 'a-login.key')
    ok('a removed descriptor is not offered', offered('a-login') == [])
    os.rename('a-login.key', '.pleiad/keys/a-login.key')
    write('a-login.pub', newest('a-login')[0])


def prepare(agent):
    create(agent, ['a-login', 'a-label', 'b-signs'], 'ed25519')
    create(agent, ['a-data', 'b-encrypts'], 'aes256-gcm96')
    write('a-login.pub', pleiad('key', 'public', '--key', 'a-login', '--format', 'ssh'))
    few = cost(agent, ['b-signs', 'b-encrypts'])
    ok('each operation asks only about its own key', few == [2, 1, 1, 0, 0], few)
    return few


def test(agent):
    prepare(agent)
    changes(agent)


def settle(agent, names):
    """On a busy machine a listing does not wait for every key, and later listings ask about the rest."""
    counts = None
    for _ in range(10):
        must('ssh-add', '-L', env=agent.env)
        time.sleep(DESCRIPTION_S + 0.1)
        if counts == (counts := [requests(name) for name in names]):
            return


def many():
    keys = int(sys.argv[1])
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '1')
    agent = Agent('run')
    few = prepare(agent)
    create(agent, [f'k{n:04}' for n in range(2500)], 'ed25519')
    create(agent, [f'k{n:04}' for n in range(2500, keys - 5)], 'aes256-gcm96')
    sample = [f'k{n:04}' for n in range(0, keys - 5, 500)]
    settle(agent, sample)
    counts = cost(agent, ['b-signs', 'b-encrypts', *sample])
    ok(f'{keys:,} keys cost the same', counts == few + [0] * len(sample), counts)
    listed = must('ssh-add', '-L', env=agent.env).splitlines()
    warning = agent.events('ssh-list-truncated')[-1]
    ok('the ssh socket lists as many keys as OpenSSH takes, and logs the rest',
       (len(listed), warning['listed'], warning['keys']) == (2048, '2048', '2503'), warning)
    write('last.pub', pleiad('key', 'public', '--key', 'k2499', '--format', 'ssh'))
    ok('a key beyond the list still signs', run('ssh-add', '-T', 'last.pub', env=agent.env).returncode == 0)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))


if __name__ == '__main__':
    play(many, end)
