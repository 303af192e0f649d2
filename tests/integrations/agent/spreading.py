#!/usr/bin/python3
"""A busy key's calls spread over its replicas, and a replica that has missed a change gives no result.

Each vault logs the uses that it performs, so the audit logs show where the calls went.
"""
import json
import os
import signal
import time

from harness.agents import Agent, UnixHTTP, b64, end, ok, play, pleiad, read, until, write

HELLO = {'plaintext': b64(b'hello')}
WARM = 100


def replica(name, i):
    """A descriptor with which a command reaches only that replica."""
    descriptor = json.loads(read(f'.pleiad/keys/{name}.key'))
    descriptor['vaults'] = [descriptor['vaults'][i]]
    return write(f'{name}-{i}.key', json.dumps(descriptor))


def wraps(name, what='used: wrap'):
    log = pleiad('audit', 'read', '--key', name).splitlines()
    return [sum(line.startswith(holder['vault_id'][:8]) and what in line for line in log)
            for holder in json.loads(read(f'.pleiad/keys/{name}.key'))['vaults']]


def calls(agent, n, route, body=HELLO):
    connection, results = UnixHTTP(agent.dir + '/transit.sock'), []
    for _ in range(n):
        connection.request('PUT', '/v1/transit/' + route, json.dumps(body))
        response = connection.getresponse()
        results.append((response.status, json.load(response).get('data')))
    return results


def burst(agent, n, route):
    """The statuses of calls that are all sent before the first response is read."""
    connections = [UnixHTTP(agent.dir + '/transit.sock') for _ in range(n)]
    for connection in connections:
        connection.request('PUT', '/v1/transit/' + route, json.dumps(HELLO))
    return [connection.getresponse().status for connection in connections]


def succeed(results):
    return all(status == 200 for status, _ in results)


def spreads(agent, name):
    """Makes calls until every replica has performed some more."""
    before = wraps(name)
    return until(lambda: succeed(calls(agent, WARM, 'encrypt/' + name))
                 and all(now >= then + 10 for now, then in zip(wraps(name), before)))


def create(name, *options):
    pleiad('key', 'create', '--type', 'aes256_gcm', '--name', name, '--replicas', '3', *options)


def policy_of(name):
    return json.loads(pleiad('key', 'attest', '--key', name))['policy']


def healthy(agent):
    create('busy')
    ok('a few calls stay with the first replica', succeed(calls(agent, 20, 'encrypt/busy'))
       and wraps('busy') == [20, 0, 0], wraps('busy'))
    ok('many calls reach every replica', spreads(agent, 'busy'), wraps('busy'))
    before = sum(wraps('busy'))
    ok('each is performed once', succeed(calls(agent, 60, 'encrypt/busy')) and sum(wraps('busy')) == before + 60)

    quota = {'id': 'all', 'ops': ['wrap'], 'max': 2 * WARM, 'per': '1d', 'by': 'key'}
    create('counted', '--policy', write('counted.json', json.dumps({**policy_of('busy'), 'quotas': [quota]})))
    results = calls(agent, 2 * WARM + 5, 'encrypt/counted')
    ok('with a quota they stay with one replica', wraps('counted')[1:] == [0, 0], wraps('counted'))
    ok('so that the quota is exact', [status == 200 for status, _ in results] == [True] * 2 * WARM + [False] * 5)


def silent(agent):
    holder = json.loads(read('.pleiad/keys/busy.key'))['vaults'][1]['vault_id']
    vaults = json.loads(pleiad('dev', 'status', '--json'))['vaults']
    pid = next(v['vault_pid'] for v in vaults if v['vault_id'] == holder)
    os.kill(pid, signal.SIGSTOP)
    try:
        ok('a silent second replica fails no call', succeed(calls(agent, WARM, 'encrypt/busy')))
    finally:
        os.kill(pid, signal.SIGCONT)


def lagging(agent):
    for name in 'rotated', 'retired', 'frozen', 'thawed':
        create(name)
    ok('a key spreads before its rotation', spreads(agent, 'rotated'))
    pleiad('key', 'rotate', '--key', replica('rotated', 0))
    versions = [data and data['key_version'] for _, data in calls(agent, WARM, 'encrypt/rotated')]
    ok('replicas that missed a rotation encrypt nothing', versions[2:] == [2] * (WARM - 2), versions)

    old = calls(agent, 1, 'encrypt/retired')[0][1]
    pleiad('key', 'rotate', '--key', 'retired')
    pleiad('key', 'rotate', '--key', replica('retired', 0), '--min-version', '2')
    new = calls(agent, 1, 'encrypt/retired')[0][1]
    ok('a retired version stays retired although other replicas would use it',
       all(succeed(calls(agent, n, 'decrypt/retired', new)) and not succeed(calls(agent, 1, 'decrypt/retired', old))
           for n in (WARM, 1, 2, 3, 4)))

    ok('a key spreads before its freeze', spreads(agent, 'frozen'))
    pleiad('key', 'freeze', '--key', replica('frozen', 0))
    statuses = [status for status, _ in calls(agent, 30, 'encrypt/frozen')]
    ok('the first replica\'s freeze stops the calls to the others', 200 not in statuses[2:], statuses)

    pleiad('key', 'freeze', '--key', replica('thawed', 1))
    results = []
    refused = until(lambda: results.extend(calls(agent, WARM, 'encrypt/thawed')) or wraps('thawed', 'refused')[1])
    ok('a refusal by another replica fails no call', refused and succeed(results), wraps('thawed'))


def paused(agent):
    create('paused')
    ok('a key spreads before a pause', spreads(agent, 'paused'))
    pleiad('key', 'freeze', '--key', replica('paused', 0))
    before = wraps('paused')[1:]
    time.sleep(0.5)  # the client's trust in the first replica's last response ends
    statuses = burst(agent, 48, 'encrypt/paused')
    ok('a freeze during a pause lets no call reach the others', 200 not in statuses and wraps('paused')[1:] == before,
       statuses, before, wraps('paused'))


def main():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '3')
    agent = Agent('run')
    healthy(agent)
    lagging(agent)
    paused(agent)
    ok('calls still spread', spreads(agent, 'busy'))
    silent(agent)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))


if __name__ == '__main__':
    play(main, end)
