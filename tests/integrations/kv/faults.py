#!/usr/bin/python3
"""KV with concurrent writers, large values, killed agents, and vaults that are down or lost. TAP."""
import contextlib
import http.client
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from store import Store, at, end, found, ok, paused, play, pleiad, read, said, stop, until, vaults
from harness.agents import LATER


def together(job, n):
    with ThreadPoolExecutor(n) as pool:
        return list(pool.map(job, range(n)))


def concurrent(agents):
    results = together(lambda i: agents[i % 2].store('race', i, cas=0), 8)
    winners = [i for i, (status, _) in enumerate(results) if status == 200]
    ok('of eight writers with check-and-set, one wins', len(winners) == 1 and agents[1].value('race') == winners[0]
       and sorted(status for status, _ in results) == [200] + [400] * 7, results)
    results = together(lambda i: agents[i % 2].store('many', i), 8)
    ok('without it, each gets a version of its own',
       [agents[0].value('many', data.get('version', 99)) for _, data in results] == list(range(8)), results)
    results = together(lambda i: agents[i % 2].call('PATCH', 'secret/data/race', data={str(i): i})[0], 4)
    ok('no concurrent patch is lost',
       set(agents[0].call('GET', 'secret/data/race')[1]['data']) == {'value', '0', '1', '2', '3'}, results)
    agents[0].call('PUT', 'old/busy', n=0)
    results = together(lambda i: [agents[i % 2].call('PUT', 'old/busy', n=n)[0] if i == 0 else
                                  agents[i % 2].call('GET', 'old/busy')[0] for n in range(8 if i == 0 else 60)], 3)
    ok('readers always get a value that is being replaced', set(sum(results, [])) == {200, 204}, results)
    agents[0].call('DELETE', 'old/busy')


def large(agents):
    text = random.randbytes(500000).hex()
    ok('a value of a million bytes reaches the other agent',
       agents[0].store('large', text)[0] == 200 and agents[1].value('large') == text)
    ok('a patch that makes it too large is refused',
       agents[0].call('PATCH', 'secret/data/large', data={'more': text})[0] == 400)
    agents[0].call('DELETE', 'secret/metadata/large')
    ok('the other agent no longer lists it', 'large' not in agents[1].names())


def killed(survivor):
    """The victims' calendar is behind, so what they leave already counts as abandoned."""
    acknowledged = {}
    for n in range(12):
        victim = Store(f'victim{n}', 'app', command=(LATER,), env={**os.environ, 'CALENDAR_SHIFT_S': '-600'})
        started = time.monotonic()
        acknowledged[f'killed/{n}/warm'] = n, victim.store(f'killed/{n}/warm', n)[1]['version']
        threading.Timer((time.monotonic() - started) * n / 12, victim.process.kill).start()
        with contextlib.suppress(OSError, http.client.HTTPException):
            for i in range(100):
                acknowledged[f'killed/{n}/{i}'] = i, victim.store(f'killed/{n}/{i}', i)[1]['version']
        victim.process.wait()
    done = at('app2', 'repair', '--all')
    ok('killed agents leave nothing that fails a repair', done.returncode == 0, said(done))
    ok('no acknowledged version is lost',
       all(survivor.value(name, version) == value for name, (value, version) in acknowledged.items()))
    listed = [f'killed/{folder}{name}' for folder in survivor.names('killed')
              for name in survivor.names('killed/' + folder)]
    ok('every listed secret is whole', set(acknowledged) <= set(listed)
       and all(isinstance(survivor.value(name), int) for name in listed), listed)
    for name in listed:
        survivor.call('DELETE', 'secret/metadata/' + name)


def vault_down(agents):
    victim = next(iter(vaults()))
    agents[0].store('doomed', 'x')
    stop(victim)
    ok('with a vault down, secrets are written, read and listed', agents[0].store('down', 'three')[0] == 200
       and agents[1].value('down') == 'three' and 'down' in agents[1].names(), read(agents[0].log))
    ok('a destroyed version is gone', agents[0].call('PUT', 'secret/destroy/doomed', versions=[1])[0] == 204
       and agents[1].value('doomed')[0] == 404, read(agents[0].log))
    pleiad('dev', 'up')
    done = at('ann', 'repair', '--all')
    ok('a repair completes what the vault has missed', done.returncode == 0, said(done))
    with paused(list(vaults())[:2]):
        results = together(lambda i: (agents[0].value('down'), agents[1].names())[i][0], 2)
        ok('an agent with KV is unhealthy without a majority', agents[0].http('GET', '/v1/sys/health')[0] == 503)
    ok('without a majority nothing stale is served', results == [503, 503], results)
    ok('and afterwards they go on', until(lambda: agents[0].value('down') == 'three'))


def vaults_lost(agents):
    expected = {version: agents[0].value('many', version) for version in range(1, 9)}
    for n, victim in enumerate(list(vaults())[:3]):
        if n == 1:
            pleiad('team', 'add', '--group', 'kv', 'ann')
        stop(victim)
        pleiad('dev', 'up', '--replace', str(vaults()[victim]['number']))
        done = at('ann', 'repair', '--all')
        ok('after a lost vault, an administrator repairs the values, with or without the right to read them',
           done.returncode == 0, said(done))
    ok('running agents read every version after three of the four vaults were lost',
       all(agent.value('many', version) == value for agent in agents for version, value in expected.items()),
       read(agents[0].log), read(agents[1].log))
    ok('and write and list', agents[0].store('many', 'more')[0] == 200 and 'many' in agents[1].names())


def emptied(agents):
    for name in agents[0].names():
        agents[0].call('DELETE', 'secret/metadata/' + name)
    ok('with every secret removed, no path is listed', agents[0].names() == agents[1].names() == [], agents[1].names())


def test():
    found()
    agents = Store('first', 'app'), Store('second', 'app2')
    for part in concurrent, large, lambda both: killed(both[1]), vault_down, vaults_lost, emptied:
        part(agents)
    ok('both agents end cleanly', agents[0].stop() and agents[1].stop(), read(agents[0].log))


play(test, end)
