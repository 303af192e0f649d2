#!/usr/bin/python3
"""Programs fetch only what has changed, and give the same results as if they had fetched everything."""
import concurrent.futures
import contextlib
import json
import os
import subprocess
import sys
import time

from harness import simulator_control
from harness.constellation import replace, stop, vaults
from harness.killing import can_kill, kill
from harness.parcel import Courier, copies
from harness.points import Points, run_counted
from harness.reference import Reference, b64, end, ok, play, read, said, write
from harness.simulator_control import IS_SIMULATED

IDLE_S, ROSTER_S = 6, 6
KEPT = '.plain', '.guarded'
LIST, READ = 'send:*:POST:/v1/team/records/list', 'send:*:POST:/v1/team/records/read'
POLL = 'send:*:GET:/v1/team/changes'
PROBE = 'send:*:GET:/v1/[si]*'  # the status and the import offer
TEXT = b64(b'text')


def counted_agent(team, who):
    points = Points(who)
    return team.agent(who, env={**os.environ, **points.env}), points


def put_secret(agent, name, size=8):
    status, response = agent.http('POST', '/v1/secret/data/' + name, json.dumps({'data': {'v': 'x' * size}}))
    assert status == 200, response


def create(agent, name, **more):
    status, response = agent.put('keys/' + name, **more)
    assert status == 200, response


# ---- Listings ----

def kept_file(team, who, name):
    return f'{team.folder(who)}/keys/.records/{name}'


@contextlib.contextmanager
def without_kept(team, who):
    files = list(filter(os.path.exists, (kept_file(team, who, name) for name in KEPT)))
    assert files, who + ' has kept no listing'
    for file in files:
        os.rename(file, file + '.aside')
    yield
    for file in files:
        os.rename(file + '.aside', file)


def items(status):
    return status['items'], status['keys'], status['secrets'], status['unaccounted']


def findings(team):
    """The status without its times, and the secrets' names."""
    status = team.status('ann')
    return (items(status), status['status'], sorted(piece['command'] for piece in status['advice']),
            said(team.at('agent2', 'kv', 'get', 'secret/')))


def agrees(team, event):
    continued = findings(team)
    with without_kept(team, 'ann'), without_kept(team, 'agent2'):
        whole = findings(team)
    ok(f'{event}, a continued listing shows what a whole one does', continued == whole, continued, whole)
    return json.dumps(continued)


def listing(team):
    agent = team.agent('agent1')
    for number in range(70):  # more than a page
        put_secret(agent, f'many/{number}', 4000)
    for name in 'kept', 'deleted':
        create(agent, name, type='ecdsa-p256')
    first, second = (run_counted(team, 'ann', 'status') for _ in range(2))
    second.check('a repeated status needs fewer pages', lambda count: count(LIST) < first.count(LIST))
    ok("the folder does not keep the secrets' values", os.path.getsize(kept_file(team, 'ann', '.guarded')) < 70 * 1000)
    size = os.path.getsize(kept_file(team, 'ann', '.plain'))
    create(agent, 'further')
    team.status('ann')
    growth = os.path.getsize(kept_file(team, 'ann', '.plain')) - size
    ok('nor whole descriptors', 0 < growth < os.path.getsize(team.folder('ann') + '/keys/further.key') / 2, growth)
    metadata = {'custom_metadata': {str(number): 'x' * 500 for number in range(20)}}
    assert agent.http('POST', '/v1/secret/metadata/many/1', json.dumps(metadata))[0] == 204
    size = os.path.getsize(kept_file(team, 'ann', '.guarded'))
    agrees(team, 'after a change of metadata')
    ok('nor their metadata', os.path.getsize(kept_file(team, 'ann', '.guarded')) < size + 1000)

    put_secret(agent, 'new')
    agent.http('DELETE', '/v1/secret/metadata/many/0')
    agent.put('keys/kept/rotate')
    shown = agrees(team, 'after a write, a removal and a rotation')
    ok('and it has those changes', 'secret/new' in shown and '"secret/many/0"' not in shown, shown)

    descriptor = team.folder('ann') + '/keys/kept.key'
    text = read(descriptor)
    write(descriptor, text.replace('"name"', '"nome"'))
    ok('a damaged descriptor in the folder is replaced', agrees(team, 'after that damage') == shown and
       read(descriptor) == text)
    holder, handle = next(iter(copies(descriptor).items()))
    endpoints = {vault: facts['endpoint'] for vault, facts in vaults().items()}
    Courier(team, 'ann', endpoints).call(holder, f'keys/{handle}/freeze', {})
    ok('a change of one copy is noticed without its record', agrees(team, 'after that change') != shown)
    team.does('ann', 'key', 'unfreeze', '--key', 'kept', *team.approval('ann', 'key', 'unfreeze', '--key', 'kept'))

    old = write('deleted.key', read(team.folder('agent1') + '/keys/deleted.key'))
    agent.put('keys/deleted/config', deletion_allowed=True)
    ok('the agent deletes a key', agent.http('DELETE', '/v1/transit/keys/deleted')[0] == 204)
    agrees(team, 'after a deletion')
    revived = '--descriptor', './' + old
    team.does('ann', 'key', 'restore', *revived, *team.approval('ann', 'key', 'restore', *revived))
    agrees(team, 'after its copies are restored')

    away = next(iter(vaults()))
    stop(away)
    agrees(team, 'while a vault is down')
    put_secret(agent, 'missed')
    agent.put('keys/kept/rotate')
    agent.stop()
    team.does('ann', 'dev', 'up')
    agrees(team, 'after that vault has missed writes')
    team.at('ann', 'repair', '--all')
    agrees(team, 'after a repair has dropped records')
    replace(away)
    before = agrees(team, 'under a new roster')

    for name in KEPT:
        with open(kept_file(team, 'ann', name), 'r+b') as file:
            file.seek(100)
            file.write(b'damage')
    ok('a damaged file is ignored', agrees(team, 'after damage') == before)


# ---- Idle keys ----

def uses(team, name):
    logs = json.loads(team.does('ann', 'audit', 'read', '--key', name, '--json'))
    return sum(entry['op'] == 'sign' for log in logs for entry in log['entries'])


def idle_keys(team):
    (idle, points), other = counted_agent(team, 'agent1'), team.agent('agent2')
    for name in 'same', 'rotated', 'limited':
        create(idle, name, type='ecdsa-p256')
    create(idle, 'derived', derived=True)
    status, _ = other.put('keys/rotated/rotate')
    other.put('keys/limited/rotate')
    ok('another agent changes two keys',
       status == other.put('keys/limited/config', min_encryption_version=2)[0] == 200)
    os.remove(team.folder('agent1') + '/keys/derived.transit')
    for name in 'recreated', 'redescribed', 'vacant', 'gone':
        create(idle, name)
        other.put(f'keys/{name}/config', deletion_allowed=True)
        ok(f'another agent deletes the key {name}', other.http('DELETE', f'/v1/transit/keys/{name}')[0] == 204)
    create(other, 'recreated')
    create(other, 'redescribed', type='ed25519')
    ciphertext = other.put('encrypt/recreated', plaintext=TEXT)[1]['ciphertext']
    time.sleep(IDLE_S)

    points.reset()
    ok('an idle key signs', idle.put('sign/same', input=TEXT)[0] == 200)
    points.check('with one read of its record at each vault', lambda count: count(READ) == len(vaults()))
    ok('and one use in its log', uses(team, 'same') == 1)
    ok("the first use after another agent's rotation has the new version",
       idle.put('sign/rotated', input=TEXT)[1].get('key_version') == 2)
    status, response = idle.put('sign/limited', input=TEXT, key_version=1)
    ok('a signature that the new settings forbid is withheld',
       status == 400 and 'min_encryption_version' in str(response), response)
    status, response = idle.put('encrypt/derived', plaintext=TEXT)
    ok('settings that the folder has lost come back before the use', status == 400 and 'context' in str(response),
       response)
    status, response = idle.put('decrypt/recreated', ciphertext=ciphertext)
    ok("the first use of a name that has passed to another key has that key",
       status == 200 and response['plaintext'] == TEXT, response)
    status, response = idle.http('GET', '/v1/transit/keys/redescribed')
    ok('and so has its first description', status == 200 and 'ed25519' in str(response), response)
    status, response = idle.put('encrypt/vacant', plaintext=TEXT)
    ok("the first encryption under a deleted key's name creates a key", status == 200, response)
    status, response = idle.put('decrypt/gone', ciphertext=ciphertext)
    ok('and the first decryption finds none', status == 400 and 'not found' in str(response), response)

    time.sleep(IDLE_S)
    team.does('ann', 'key', 'freeze', '--key', 'same')
    ok('a freeze stops an idle key', idle.put('sign/same', input=TEXT)[0] in (400, 403))

    idle.stop()
    restarted, points = counted_agent(team, 'agent1')
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        signed = list(pool.map(lambda _: restarted.put('sign/rotated', input=TEXT)[0], range(8)))
    ok('concurrent first requests all succeed', set(signed) == {200}, signed)
    points.check('and open the key once', lambda count: 1 <= count('send:*:GET:/v1/keys/*provenance') <= 3)


class Follower:
    """An agent with enough keys in use to follow the changes, and another agent that makes those."""

    def __init__(self, team):
        (self.idle, self.points), self.other = counted_agent(team, 'agent1'), team.agent('agent2')
        self.names = [f'plain-{number}' for number in range(16)]
        for name in *self.names, 'rotated':
            create(self.idle, name)

    def version(self, name, **more):
        return self.idle.put('encrypt/' + name, plaintext=TEXT, **more)[1].get('key_version')

    def use_after_pause(self, event, checks_all):
        """The first uses make the agent poll, so that the uses after this function find a recent answer."""
        time.sleep(IDLE_S)
        self.points.reset()
        ok(f'{event}, every key encrypts', all(map(self.version, self.names)))
        half = len(self.names) * len(vaults()) // 2
        self.points.check('and the agent checks their records' if checks_all else 'and the agent checks few records',
                          lambda count: (count(READ) > half) == checks_all)

    def notices_rotation(self, event, before=None, after=None, checks_all=False):
        """The agent is idle while `before`, the rotation and `after` take place."""
        if before:
            before()
        newest = self.other.put('keys/rotated/rotate')[1]['latest_version']
        if after:
            after()
        self.use_after_pause(event, checks_all)
        return self.version('rotated') == newest

    def settle(self, *names):
        """Afterwards the feed covers all the keys, including these."""
        for _ in range(2):
            time.sleep(IDLE_S)
            assert all(map(self.version, [*self.names, 'rotated', *names]))


def followed_keys(team):
    follower = Follower(team)
    idle, points, other = follower.idle, follower.points, follower.other
    version, use_after_pause, notices_rotation = follower.version, follower.use_after_pause, follower.notices_rotation
    for name in 'limited', 'recreated':
        create(idle, name)
    create(idle, 'derived', derived=True)

    use_after_pause('after their creation', checks_all=True)
    for name in 'rotated', 'limited', 'recreated', 'derived':
        version(name, context=TEXT if name == 'derived' else '')
    time.sleep(IDLE_S)
    points.reset()
    time.sleep(IDLE_S)
    version('rotated')
    time.sleep(IDLE_S)
    points.check('an agent with rare requests does not poll', lambda count: count(READ) and not count(POLL))

    other.put('keys/limited/rotate')
    other.put('keys/limited/config', min_encryption_version=2)
    other.put('keys/recreated/config', deletion_allowed=True)
    other.http('DELETE', '/v1/transit/keys/recreated')
    create(other, 'recreated')
    ciphertext = other.put('encrypt/recreated', plaintext=TEXT)[1]['ciphertext']
    os.remove(team.folder('agent1') + '/keys/derived.transit')
    put_secret(other, 'unrelated')
    ok('it notices a rotation', notices_rotation('after changes of other keys'))
    ok('new settings', not version('limited', key_version=1))
    ok('another key under a name', idle.put('decrypt/recreated', ciphertext=ciphertext)[1].get('plaintext') == TEXT)
    ok('and a lost file', not version('derived') and version('derived', context=TEXT))
    time.sleep(IDLE_S)
    version('limited')
    with open(team.folder('agent1') + '/keys/limited.transit', 'w') as file:
        json.dump({'deletion_allowed': True}, file)
    use_after_pause('after a file was edited in place', checks_all=False)
    version('limited')
    time.sleep(IDLE_S)
    ok('the team gets that file', other.http('GET', '/v1/transit/keys/limited')[1]['data']['deletion_allowed'])

    away = next(iter(vaults()))
    events = {'a vault has restarted': lambda: (stop(away), team.does('ann', 'dev', 'up')),
              'the roster has changed': lambda: (team.does('ann', 'team', 'add', 'guest=' + team.join('guest'),
                                                           *team.quorum()), time.sleep(ROSTER_S)),
              'a vault has stopped': lambda: stop(away)}
    for event, cause in events.items():
        cause()
        use_after_pause('after ' + event, checks_all=True)
        version('rotated')
        ok('it still notices a rotation', notices_rotation('after the next pause'))


def vault_folders(team):
    return [f'{team.folder("ann")}/vault-{facts["number"]}' for facts in vaults().values()]


def broken_feed(team):
    """In each case, a vault's list since the agent's last poll would not show the change."""
    follower = Follower(team)
    other = follower.other

    def create_keys(count):
        for _ in range(count):
            create(other, team.new_name('filler'), type='ecdsa-p256')

    def notices(event, **steps):
        follower.settle()
        ok('it notices the rotation', follower.notices_rotation('after ' + event, checks_all=True, **steps))

    notices('more than a page of changes', before=lambda: create_keys(70))

    create(other, 'dropped')
    other.put('keys/dropped/config', deletion_allowed=True)
    ciphertext = other.put('encrypt/dropped', plaintext=TEXT)[1]['ciphertext']
    follower.settle('dropped')
    assert other.http('DELETE', '/v1/transit/keys/dropped')[0] == 204
    for _ in range(2):
        team.does('ann', 'repair', '--all')
    follower.use_after_pause('after a record was dropped', checks_all=True)
    status, response = follower.idle.put('decrypt/dropped', ciphertext=ciphertext)
    ok('it notices the deletion', status == 400 and 'not found' in str(response), response)

    notices('a vault was replaced', after=lambda: (replace(next(iter(vaults()))), team.does('ann', 'repair', '--all')))

    def with_vaults_down(*command):
        team.does('ann', 'dev', 'down')
        subprocess.run(command, check=True)
        team.does('ann', 'dev', 'up')

    folders = vault_folders(team)
    with_vaults_down('tar', '-cSPf', 'disks.tar', *folders)
    create_keys(2)
    # The further keys make the logs grow again after the rotation.
    notices('all vaults were set back', after=lambda: create_keys(3),
            before=lambda: with_vaults_down('tar', '--recursive-unlink', '-xpPf', 'disks.tar'))


# ---- Commands ----

def commands(team):
    agent, points = counted_agent(team, 'agent1')
    create(agent, 'threshold', type='ed25519')
    points.reset()
    create(agent, 'replicated', type='ecdsa-p256')
    points.check('a creation syncs at most eight times', lambda count: 0 < count('sync:*') <= 8)
    points.reset()
    status, created = agent.put('keys/described', type='ecdsa-p256')
    points.check('a later creation asks for no description',
                 lambda count: count('send:*:POST:/v1/keys') and not count('send:*:GET:/v1/keys/*'))
    described = agent.http('GET', '/v1/transit/keys/described')[1]['data']
    ok('and responds as a read of the key does', status == 200 and created == described, [created, described])
    agent.put('keys/replicated/rotate')
    ok('the creation of a key that exists shows all of its versions',
       set(agent.put('keys/replicated', type='ecdsa-p256')[1]['keys']) == {'1', '2'})
    names = [f'together-{number}' for number in range(6)]
    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        list(pool.map(lambda name: create(agent, name, type='ecdsa-p256'), names))
    ok('simultaneous creations, whose parcels follow their activations, each get three replicas',
       all(len(copies(f'{team.folder("agent1")}/keys/{name}.key')) == 3 for name in names))
    # The check of the roster waits for half of the vaults, and closes its other connections.
    run_counted(team, 'agent1', 'sign', '--key', 'threshold', input='text').check(
        'a command keeps the connections on which vaults have confirmed the roster',
        lambda count: count('send:*:POST:/v1/session') <= len(vaults()) + len(vaults()) // 2)

    time.sleep(IDLE_S)
    points.reset()
    create(agent, 'first', type='ecdsa-p256')
    points.check('after a pause, a creation asks the vaults whether they serve', lambda count: count(PROBE) > 2)
    points.reset()
    create(agent, 'second', type='ecdsa-p256')
    points.check("the next one lacks at most the offer of the first one's source", lambda count: count(PROBE) <= 1)
    away = next(iter(vaults()))
    stop(away)
    for number in range(4):
        create(agent, f'later-{number}', type='ecdsa-p256')
    holders = [copies(f'{team.folder("agent1")}/keys/later-{number}.key') for number in range(4)]
    ok('but not the answer of a vault that has stopped', all(len(at) == 3 and away not in at for at in holders))


# ---- Repairs ----

def repairs(team):
    def repair():
        points = Points(team.new_name('repair'))
        return said(team.at('ann', 'repair', '--all', '--jobs', '1', env=points.env)), points

    def surveys(event, *wanted):
        told, points = repair()
        points.check(event, lambda count: {name for name, handle in handles.items()
                                           if count(f'send:*:GET:/v1/keys/{handle}*')} == set(wanted))
        return told

    def descriptor(name):
        return f'{team.folder("ann")}/keys/{name}.key'

    def is_shared(name):
        team.does('ben', 'key', 'list')
        return read(descriptor(name)) == read(f'{team.folder("ben")}/keys/{name}.key')

    agent = team.agent('agent1')
    create(agent, 'whole', type='ecdsa-p256')
    create(agent, 'joint', type='ed25519')
    team.does('ann', 'key', 'list')
    handles = {name: next(iter(copies(descriptor(name)).values())) for name in ('whole', 'joint')}
    surveys('the first repair surveys every key', *handles)
    surveys('so does the second, since the first has noted their policies in their files', *handles)
    told = surveys('the third surveys none')
    ok('and counts them all the same', '2 as wanted' in told, told)
    agent.put('keys/joint/rotate')
    agent.stop()
    surveys('a rotated key is surveyed again', 'joint')
    write(kept_file(team, 'ann', '.surveyed'), 'damage' * 11)
    surveys('all are if the file is damaged', *handles)
    team.does('ann', 'team', 'add', 'guest=' + team.join('guest'), *team.quorum())
    surveys('or under another roster', *handles)
    write(descriptor('whole') + '.lapsed', '')
    surveys('a further file in the folder causes a survey', 'whole')

    first, second, third = copies(descriptor('whole'))
    replace(first)
    team.does('ann', 'repair', '--key', 'joint')
    _, points = repair()
    points.check('a lost replica takes two writes of the record',
                 lambda count: count('send:*:POST:/v1/team/records/accept') == 2 * len(vaults()))
    points.check('and syncs the folder only for the descriptor', lambda count: count('sync:*/keys/') == 1)
    ok('after which a colleague has its descriptor', is_shared('whole'))
    if can_kill('a repair that is killed before its second write', ok):
        replace(third)
        team.at('ann', 'repair', '--key', 'whole', env=kill('sync:*/keys/', 1))
        ok('a repair is killed before its second write', not is_shared('whole'))
        team.does('ann', 'repair', '--key', 'whole')
        ok('its repetition makes that write', is_shared('whole'))
    for _ in range(2):
        repair()
    surveys('repaired keys are left alone again')
    endpoints = {vault: facts['endpoint'] for vault, facts in vaults().items()}
    Courier(team, 'ann', endpoints).call(second, f'keys/{handles["whole"]}/freeze', {})
    for which in 'next', 'following':
        told = surveys(f'the {which} repair surveys a key that has changed only at one vault', 'whole')
        ok('and reports it', '1 with something left' in told, told)
    if IS_SIMULATED:
        simulator_control.skip(24 * 3600)
    surveys('on the next day, every key is surveyed', *handles)


# ---- An agent on many cores ----

def count_threads(agent):
    return len(os.listdir(f'/proc/{agent.process.pid}/task'))


def threads(team):
    preload = f'{os.environ.get("LD_PRELOAD", "")} {sys.argv[2]}'.strip()
    agent = team.agent('agent1', env={**os.environ, 'LD_PRELOAD': preload})
    names = [f'key-{number}' for number in range(8)]

    def encrypt_all():
        return [agent.put('encrypt/' + name, plaintext=TEXT)[1] for name in names]
    other = team.agent('agent2', preexec_fn=lambda: os.sched_setaffinity(0, [min(os.sched_getaffinity(0))]))
    ok('the locked memory allows two more I/O threads than one core does',
       count_threads(agent) == count_threads(other) + 2, count_threads(agent), count_threads(other))
    before = encrypt_all()
    for name in names:
        other.put(f'keys/{name}/rotate')
    replace(next(iter(vaults())))
    team.does('ann', 'repair', '--all')
    time.sleep(IDLE_S)
    after = encrypt_all()
    ok('all its keys follow a rotation and a replacement', all(got.get('key_version') == 2 for got in after), after)
    ok('and open what they have encrypted',
       all(agent.put('decrypt/' + name, ciphertext=got['ciphertext'])[1].get('plaintext') == TEXT
           for name, got in zip(names, before)))
    ok('it ends cleanly', agent.stop())


def main(name):
    parts = listing, idle_keys, followed_keys, broken_feed, commands, repairs, threads
    team = Reference()
    {part.__name__: part for part in parts}[name](team)


play(lambda: main(sys.argv[1]), end)
