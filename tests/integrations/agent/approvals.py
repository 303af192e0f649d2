"""Operations that wait for approvals, as the owner and as an attested caller."""
import hashlib
import http.client
import json
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness.agents import (AGENT, EXAMPLES, PLEIAD, Agent, UnixHTTP, b64, must, ok, pleiad, read, run, start, until,
                            write)

DENIED = (403, {'errors': ['permission denied']})


def create(name, caller, needed, condition=lambda approvals: approvals):
    policy = json.loads(read(EXAMPLES + '/release-enclave.json'))
    for manager, entry in policy['principals']['managers'].items():
        entry['spki_sha256'] = read(manager + '.id')
    policy['operations'][0]['to'] = [caller]
    policy['operations'][0]['when']['approvals']['at_least'] = needed
    policy['operations'][0]['when'] = condition(policy['operations'][0]['when'])
    pleiad('key', 'create', '--type', 'ed25519', '--name', name, '--policy', write('policy.json', json.dumps(policy)),
           '--set', 'profiles.ci-v1=@agent.profile')


def waiting(agent):
    return until(lambda: [f'{agent.dir}/approvals/{name}' for name in os.listdir(agent.dir + '/approvals')
                          if len(name) == 17])[0]


def approve(request, manager, source=None):
    pleiad('approval', 'sign', source or request, '--identity', manager + '/owner.pem', '--yes', '--out',
           f'{request}.{manager}')


def reason(agent):
    return until(lambda: agent.events('denied'))[-1]['reason']


def two_managers(agent):
    write('tag.pub', pleiad('key', 'public', '--key', 'tag', '--format', 'ssh'))
    write('release.tar', 'release')
    signer = start('ssh-keygen', '-q', '-Y', 'sign', '-n', 'file', '-f', 'tag.pub', 'release.tar',
                   env={**os.environ, **agent.env})
    request = waiting(agent)
    listed = pleiad('approval', 'show', env=agent.env)
    ok('approval show shows what waits', listed.splitlines()[1].split()[:3] == [request, 'sign', 'tag'], listed)
    write(request + '.junk', 'not an approval')
    ok('a file that is no approval is ignored', until(lambda: agent.events('approval-ignored')))
    approve(request, 'ann')
    ok('one approval is not enough', until(lambda: agent.events('approval-incomplete')) and signer.poll() is None)
    ok('other requests are served meanwhile', agent.put('encrypt/orders', plaintext='')[0] == 200)
    approve(request, 'ben', request + '.ann')
    ok('with the second, ssh-keygen gets its signature', signer.wait(30) == 0 and run(
        'ssh-keygen', '-Y', 'check-novalidate', '-n', 'file', '-s', 'release.tar.sig', input='release').returncode == 0,
        read(agent.log))
    ok('the files are removed', os.listdir(agent.dir + '/approvals') == [])


def other_endings(agent, pool):
    inputs = [b'%d' % i for i in range(256)]
    batch = pool.submit(agent.put, 'sign/tag', batch_input=[{'input': b64(data)} for data in inputs])
    request = waiting(agent)
    sign = [PLEIAD, 'approval', 'sign', '--identity', 'cem/owner.pem', '--yes']
    pleiad('identity', 'new', '--dir', 'cem')
    shown = run(*sign, request).stderr
    digests = [hashlib.sha256(data).hexdigest() for data in inputs]
    ok('an approver sees every digest of a batch', re.findall(r'(?m)^item .* (\w{64})$', shown) == digests, shown)
    forged = run(*sign, write('forged.json', read(request).replace(digests[-1], digests[0])))
    ok('and is shown no other', 'APPROVAL_FILE' in forged.stderr and digests[0] not in forged.stderr, forged.stderr)
    approve(request, 'ann')
    approve(request, 'ben')
    ok('separate approvals release a batch', batch.result()[0] == 200, batch.result())
    call = pool.submit(agent.put, 'sign/tag', input='')
    os.remove(waiting(agent))
    ok('removing a request refuses it', call.result() == DENIED and 'was removed' in reason(agent))
    signer = start('ssh-add', '-T', 'tag.pub', env={**os.environ, **agent.env}, stderr=subprocess.DEVNULL)
    request = waiting(agent)
    signer.kill()
    ok('a client that hangs up withdraws its request', until(lambda: not os.path.exists(request)))
    ok('a denial that no approval lifts is immediate', agent.put('sign/build', input='') == DENIED
       and 'apps/ci may sign' in reason(agent), reason(agent))
    policy = json.loads(pleiad('key', 'attest', '--key', 'tag'))['policy']
    hasty = Agent('hasty', '--approval-wait', '1', '--policy', write('new.json', json.dumps(policy)))
    ok('a client creates a key under --policy', hasty.put('keys/hasty', type='ed25519')[0] == 200, read(hasty.log))
    ok('the wait ends at the stated time', hasty.put('sign/hasty', input='') == DENIED
       and 'not approved within 1 s' in reason(hasty) and hasty.stop(), read(hasty.log))


def among_conditions(agent, pool):
    ended = {'time': {'until': '2025-01-01T00:00:00Z'}}
    create('either', 'owner/*', 1, lambda approvals: {'any': [ended, approvals]})
    create('both', 'owner/*', 1, lambda approvals: {'all': [approvals, ended]})
    call = pool.submit(agent.put, 'sign/either', input='')
    approve(waiting(agent), 'ann')
    ok('an approval is requested although another condition comes first', call.result()[0] == 200, call.result())
    asked = len(agent.events('approval-needed'))
    ok('and none is if it would not suffice', agent.put('sign/both', input='') == DENIED
       and len(agent.events('approval-needed')) == asked, read(agent.log))


def crowded():
    """TCP clients count as a user of their own."""
    agent = Agent('queue', '--listen', '127.0.0.1:0')
    local = [UnixHTTP(agent.dir + '/transit.sock') for _ in range(128)]
    for connection in local:
        connection.request('PUT', '/v1/transit/sign/tag', '{"input":""}')
    until(lambda: len(agent.events('approval-needed')) == 128)
    ok("one user's waiting requests are limited", agent.put('sign/tag', input='') == DENIED
       and 'waiting already' in reason(agent), reason(agent))
    other = http.client.HTTPConnection(agent.env['VAULT_ADDR'].removeprefix('http://'))
    other.request('PUT', '/v1/transit/sign/tag', '{"input":""}', {'X-Vault-Token': read('queue/token').strip()})
    ok("and leave room for another's", until(lambda: len(agent.events('approval-needed')) == 129) and agent.stop())


def attested(pool):
    must('openssl', 'genpkey', '-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256', '-out', 'agent.pem')
    pleiad('grant', 'issue', '--type', 'p256', '--policy', 'policy.json', '--set', 'profiles.ci-v1=@agent.profile',
           '--out', 'grant.json')
    agent = Agent('enclave', '--anchor', 'anchor.json', '--identity', 'agent.pem', '--grant', 'grant.json',
                  command=(PLEIAD, 'sim', 'run', '--as', 'ci', '--measured', 'anchor.json', '--', AGENT))
    call = pool.submit(agent.put, 'sign/build', input='')
    approve(waiting(agent), 'ann')
    ok('inside a TEE the agent is the attested caller', call.result()[0] == 200, read(agent.log))
    ok("and has none of the owner's rights", agent.put('encrypt/orders', plaintext='') == DENIED)
    made = agent.put('keys/granted', type='ecdsa-p256')
    ok('it creates keys under a grant', made[0] == 200, read(agent.log))
    call = pool.submit(agent.put, 'sign/build', input='')
    waiting(agent)
    ok('stopping it refuses what waits', agent.stop() and call.result() == DENIED, read(agent.log))


def test(agent):
    for manager in ('ann', 'ben'):
        write(manager + '.id', json.loads(pleiad('identity', 'new', '--json', '--dir', manager))['owner_spki_sha256'])
    pleiad('identity', 'anchor', '--out', 'anchor.json')
    write('agent.profile', pleiad('sim', 'measure', '--as', 'ci', '--measured', 'anchor.json', '--', AGENT))
    create('tag', 'owner/*', 2)
    create('build', 'apps/ci', 1)
    two_managers(agent)
    pool = ThreadPoolExecutor(2)
    other_endings(agent, pool)
    among_conditions(agent, pool)
    crowded()
    attested(pool)
