#!/usr/bin/python3
"""An agent that cannot serve says so on every protocol and in its health, and recovers without a restart."""
import contextlib
import ctypes
import json
import os
import resource
import time

from harness.agents import PLEIAD, Agent, must
from harness.kms_client import Client
from harness.native_socket import MAC, UNAVAILABLE, listing
from harness.reference import end, ok, path, play, read, skip, until, write
from harness.workloads import SECRET, Site

CLONE_NEWNS = 0x20000
GRPC_DENIED, GRPC_UNAVAILABLE = 7, 14


def health(agent, route='health'):
    return agent.http('GET', '/v1/sys/' + route)[0]


def encrypt(agent, key):
    return agent.put('encrypt/' + key, plaintext='aGk=')


def is_own(answer, code):
    return answer[0] == 503 and f'[{code}]' in str(answer) and '/' not in str(answer)


def reports(name, agent, key, code):
    ok(f'{name}, the health fails', until(lambda: health(agent) == 503), read(agent.log))
    answer = encrypt(agent, key)
    ok(f'Transit answers 503 with {code}, and no path', is_own(answer, code), answer)
    ok('the probe of liveness passes', health(agent, 'init') == 200)


def recovers(agent, key):
    ok('afterwards the agent recovers', until(lambda: health(agent) == 200) and encrypt(agent, key)[0] == 200,
       read(agent.log))


def colleagues_key(site):
    name = site.new_name('key')
    assert encrypt(site.agents[1], name)[0] == 200
    return name


def folder(site, agent):
    home = path(site.folder('agent1'))
    key = colleagues_key(site)
    must('mount', '-o', 'remount,ro', home)
    reports('with a read-only folder', agent, key, 'FILE_ACCESS')
    ok('so does PKCS#11', agent.native(MAC, key)[0] == agent.native(*listing(key))[0] == UNAVAILABLE)
    ok('the log has the path', site.folder('agent1') in str(agent.events('unhealthy')), read(agent.log))
    must('mount', '-o', 'remount,rw', home)
    recovers(agent, key)

    key = colleagues_key(site)
    with contextlib.suppress(OSError), open(home + '/filler', 'wb', buffering=0) as filler:
        while filler.write(bytes(4096)):
            pass
    reports('with a full disk', agent, key, 'DISK_FULL')
    os.remove(home + '/filler')
    recovers(agent, key)

    os.chmod(home + '/keys', 0)
    reports('with an unreadable folder', agent, colleagues_key(site), 'FILE_ACCESS')
    answer = agent.get('keys?list=true')
    ok('which does not look empty', is_own(answer, 'FILE_ACCESS'), answer)
    os.chmod(home + '/keys', 0o700)
    recovers(agent, key)


def descriptors(site, agent):
    key, pid = colleagues_key(site), agent.process.pid
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    time.sleep(1)  # the agent closes the last connection
    used = {int(fd) for fd in os.listdir(f'/proc/{pid}/fd')}
    spare = max(fd for fd in used if os.path.realpath(f'/proc/{pid}/fd/{fd}') == os.path.realpath(agent.dir))
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (spare + 1, limits[1]))
    held = [Client(agent) for _ in set(range(spare)) - used]
    ok('without file descriptors, the health fails', until(lambda: health(agent) == 503), read(agent.log))
    answer = encrypt(agent, key)
    ok('and Transit answers 503', answer[0] == 503 and '/' not in str(answer), answer)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    for client in held:
        client.socket.close()
    recovers(agent, key)


def ousted(name, agent, code):
    reports(name, agent, 'orders', code)
    answer = agent.http('GET', '/v1/' + SECRET)
    ok('so do KV, PKCS#11 and KMS', is_own(answer, code) and agent.native(MAC, 'tag')[0] == UNAVAILABLE
       and Client(agent).call('Status')[0] == GRPC_UNAVAILABLE, answer)


def standing(site, agent):
    assert agent.put('keys/tag', type='hmac')[0] == 200
    site.does('ann', 'team', 'suspend', 'agent1')
    ousted('while the agent is suspended', agent, 'SUSPENDED')
    ok('its colleague stays healthy', health(site.agents[1]) == 200)
    site.does('ann', 'team', 'resume', 'agent1', *site.quorum())
    recovers(agent, 'orders')
    site.does('ann', 'team', 'suspend', '--all')
    ousted('while everything is suspended', agent, 'SUSPENDED')
    site.does('ann', 'team', 'resume', '--all', *site.quorum())
    recovers(agent, 'orders')
    site.does('ann', 'team', 'remove', 'agent1', *site.quorum())
    ousted('once the agent is removed', agent, 'TEAM_MEMBER')
    assert agent.stop(), read(agent.log)
    ousted('also after a restart', site.agent('agent1', '--kms-key', 'orders'), 'TEAM_MEMBER')


def kms_without_decryption(site):
    policy = json.loads(site.does('ann', 'policy', 'new', 'encryption', '--client', 'ann'))
    policy['operations'].append({'id': 'never', 'deny': ['unwrap'], 'to': ['*']})
    site.does('ann', 'key', 'create', '--type', 'aes256_gcm', '--name', 'one-way', '--policy',
              write('one-way.json', json.dumps(policy)))
    agent = Agent('kms', '--dir', site.folder('ann'), '--kms-key', 'one-way')
    ok('KMS is unhealthy with a key that only encrypts',
       encrypt(agent, 'one-way')[0] == 200 and Client(agent).call('Status')[0] == GRPC_DENIED, read(agent.log))


def without_vaults(site):
    site.does('ann', 'dev', 'down')
    assert site.agents[1].stop()
    agent = site.launch(1)
    ok("an agent with the chart's options starts without vaults, and is alive but not ready",
       (health(agent, 'init'), health(agent)) == (200, 503))


def test():
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        return skip("the agent's own trouble", 'nothing can be mounted here')
    must('mount', '--make-rprivate', '/')
    site = Site()
    site.start()
    assert site.agents[0].stop()
    home = site.folder('agent1')
    os.rename(home, 'moved')
    os.mkdir(home)
    must('mount', '-t', 'tmpfs', '-o', 'size=2m,mode=700', 'none', home)
    try:
        must('cp', '-aT', 'moved', home)
        agent = site.agent('agent1', '--kms-key', 'orders', command=(
            'setpriv', '--bounding-set=-dac_override,-dac_read_search', PLEIAD, 'agent'))
        ok('a new agent is healthy', health(agent) == 200 and encrypt(agent, 'orders')[0] == 200, read(agent.log))
        folder(site, agent)
        descriptors(site, agent)
        kms_without_decryption(site)
        standing(site, agent)
        without_vaults(site)
    finally:
        must('umount', '--lazy', home)


play(test, end)
