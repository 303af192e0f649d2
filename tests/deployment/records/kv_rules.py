#!/usr/bin/env python3
"""KV secrets obey a freeze, appear in the audit, and never get the old format. The argument names a scenario."""
import json
import os
import signal
import subprocess
import sys
import time
from hashlib import sha256

from harness import held_team, simulator_control
from harness.constellation import stop, vaults
from harness.killing import can_kill
from harness.reference import (CUSTODIANS, Agent, Reference, end, ok, play, policy, read, said, skip, until,
                               works, write)

FROZEN = 'frozen or deleted'
CHECKPOINT_S = 30
ROUND_TRIP_S = 0.2


class Team(Reference):
    def put(self, path, *options, who='agent1', value='a'):
        return self.at(who, 'kv', 'put', path, '--field', 'value', *options, input=value)

    def get(self, path):
        return self.at('agent2', 'kv', 'get', path, '--field', 'value')

    def remove(self, path, *options):
        return self.at('agent2', 'kv', 'delete', '--all', path, *options)

    def kv_keys(self):
        return sorted(item['name'] for item in self.status()['items'] if item['name'].startswith('pleiad.kv.'))

    def by_quorum(self, verb, key):
        command = 'key', verb, '--key', key
        return self.at('ann', *command, '--yes', *self.approval('ann', *command))

    def approve(self, name, change):
        """Approves a variant of the agents' policy, and returns its file."""
        document = json.loads(read(policy('kv')))
        change(document)
        file = write(self.new_name('policy'), json.dumps(document))
        self.does('ann', 'team', 'add', '--policy', file, name, *self.quorum())
        return file

    def changes(self, *options, who='ann'):
        lines = self.at(who, 'audit', 'read', '--all', '--json', *options).stdout.splitlines()
        return [act for act in map(json.loads, lines) if act.get('kind') == 'SECRET']

    def desk(self, action, text='', who='agent1', **environment):
        """A writer that uses the guarded record r0 directly, and so logs no path."""
        with open(policy('kv')) as file:
            return subprocess.Popen([os.environ['GUARDED_DESK'], self.folder(who), 'kv', action, '1', text],
                                    stdin=file, stdout=subprocess.PIPE, text=True, env={**os.environ, **environment})

    def plant(self, path, who='cy'):
        """Writes a record of the old format with one value, as a program of an earlier release would."""
        payload = b'\1' + b''.join(len(part).to_bytes(4, 'big') + part for part in (path.encode(), b'{}'))
        name = 'kv-' + sha256(path.encode()).hexdigest()[:40]
        subprocess.run([os.environ['OVERWRITE_RECORD'], self.folder(who), name], check=True,
                       input=payload + b'\0\0\0\1\1\1' + bytes(8))


class OnHosts(held_team.Team, Team):
    pass


def refused(what, done, words=FROZEN):
    ok(what, done.returncode == 1 and words in said(done), done.returncode, said(done))


def renamed_rule(name):
    return lambda document: document['operations'][0].update(id=name)


def call(agent, method, route, **body):
    return agent.http(method, '/v1/secret/' + route, json.dumps(body) if body else None)


def frozen():
    team = Team()
    agent = team.agent()
    for path in 'db', 'db', 'removed':
        team.put('secret/' + path)
    team.remove('secret/removed')
    key, = team.kv_keys()
    other = team.approve('other', renamed_rule('other'))
    late = team.desk('put', 'late', PAUSE='prepared')
    until(lambda: os.path.exists('prepared'))
    team.does('cy', 'key', 'freeze', '--key', key)
    os.rmdir('prepared')
    ok('a write that was prepared before the freeze is refused for certain', late.communicate()[0].startswith('STATE'))
    refused('the command removes no secret', team.remove('secret/db'))
    refused('and writes none', team.put('secret/next', '--policy', policy('kv')))
    for method, route, body in (('DELETE', 'metadata/db', {}), ('DELETE', 'data/db', {}),
                                ('PUT', 'destroy/db', {'versions': [1]}), ('PUT', 'metadata/db', {'max_versions': 1}),
                                ('PUT', 'config', {'max_versions': 1}), ('PUT', 'data/db', {'data': {'a': 1}})):
        answer = call(agent, method, route, **body)
        ok(f'the agent refuses {method} {route}', answer[0] == 403 and 'frozen' in str(answer), answer)
    records = team.status()['secret_records']
    swept = team.desk('sweep').communicate()[0]
    ok('a sweep drops nothing, and does not fail', swept[0].isdigit() and team.status()['secret_records'] == records,
       swept)
    works("another policy's secrets can be written", team.put('other/db', '--policy', other))
    team.does('agent1', 'key', 'create', '--type', 'aes256_gcm', '--name', key[:-1] + '2', '--policy', policy('kv'))
    refused('a further KV key does not help a thief', team.remove('secret/db'))

    for number in '1', '2':
        team.does('ann', 'dev', 'up', '--replace', number)
        works('a repair copies the records to a new vault', team.at('ann', 'repair', '--all'))
    team.does('ann', 'dev', 'down')
    team.does('ann', 'dev', 'up', '--team', '--no-maintainer')
    refused('new and restarted vaults refuse too', team.remove('secret/db'))
    works('the quorum unfreezes the key', team.by_quorum('unfreeze', key))
    versions = call(agent, 'GET', 'metadata/db')[1]['data']['versions']
    ok('the secret is as it was', team.get('secret/db').stdout == 'a' and len(versions) == 2 and
       not any(version['destroyed'] or version['deletion_time'] for version in versions.values()), versions)
    works('and can be removed', team.remove('secret/db'))
    records = team.status()['secret_records']
    agent.process.send_signal(signal.SIGHUP)
    ok("the refused write's room is then freed", until(lambda: team.status()['secret_records'] < records))


def round_trips(request):
    """Gives every message the same latency, so that the simulator's clock counts the round trips."""
    time.sleep(ROUND_TRIP_S)
    simulator_control.arm(f'latency on=test for=60000 by={round(500 * ROUND_TRIP_S)}')
    begun = simulator_control.now()
    status = request()[0]
    trips = round((simulator_control.now() - begun) / ROUND_TRIP_S)
    simulator_control.end_faults()
    return trips if status == 200 else None


def overwritten():
    if not simulator_control.IS_SIMULATED:
        return skip("a secret's last writer saves a round trip", 'counting them needs the simulator')
    team = Team()
    agent = team.agent()

    def put(path='db', **options):
        return call(agent, 'PUT', 'data/' + path, data={'value': 'a'}, options=options)
    put('other')
    trips = [round_trips(put) for _ in range(3)]
    ok("a first write takes four round trips, and the same writer's next ones three", trips == [4, 3, 3], trips)
    team.put('secret/db', who='agent2')
    ok("a check-and-set sees another writer's version", put(cas=3)[0] == 400 and put(cas=4)[0] == 200)
    key, = team.kv_keys()
    team.does('cy', 'key', 'freeze', '--key', key)
    answer = call(agent, 'DELETE', 'data/db')
    ok('a freeze stops the last writer', answer[0] == 403 and 'frozen' in str(answer), answer)
    works('the quorum unfreezes the key', team.by_quorum('unfreeze', key))
    ok('and the secret is as it was', call(agent, 'GET', 'data/db')[1]['data']['metadata']['version'] == 5)


def survivor():
    team = Team()
    for path in 'secret/kept', 'secret/removed':
        team.put(path)
    team.does('ann', 'constellation', 'backup', 'backups')
    records = team.status()['secret_records']
    team.remove('secret/removed')
    swept = team.desk('sweep').communicate()[0]
    ok('a sweep leaves a recent removal, and does not fail',
       swept[0].isdigit() and team.status()['secret_records'] == records, swept)
    _, *lost = vaults().values()
    for vault in lost:
        stop(vault['vault_id'])
    team.at('ann', 'dev', 'up', *(f'--replace={vault["number"]}' for vault in lost))
    for who in CUSTODIANS[:2]:
        team.join(who)
        team.does(who, 'constellation', 'recover', '--backup', 'backups', '--yes')
    team.does('ann', 'constellation', 'confirm', '--backup', 'backups', *team.quorum())
    ok("the survivor's removal outranks the backup's value",
       team.get('secret/kept').stdout == 'a' and team.get('secret/removed').returncode == 1)


def replaced():
    team = Team()
    team.put('secret/db')
    former, = team.kv_keys()
    newer = team.approve('kv', renamed_rule('newer'))
    works('a replaced policy gets its own key', team.put('secret/next', '--policy', newer))
    team.does('cy', 'key', 'freeze', '--key', former)
    refused('the former key still protects its secrets', team.remove('secret/db', '--policy', newer))
    team.by_quorum('unfreeze', former)
    for path in 'db', 'next':
        works(f'secret/{path} is removed after the unfreeze', team.remove('secret/' + path, '--policy', newer))
    works('the quorum deletes the former key', team.by_quorum('delete', former))
    works('which stops nothing', team.put('secret/db', '--policy', newer))
    team.remove('secret/db', '--policy', newer)

    key, = set(team.kv_keys()) - {former}
    works("the quorum deletes the policy's only key", team.by_quorum('delete', key))
    team.does('agent1', 'key', 'create', '--type', 'aes256_gcm', '--name', key[:-1] + '2', '--policy', newer)
    migration = 'agent1', 'kv', 'migrate', 'secret', '--policy', newer
    refused('that stops its writers, despite a key that they create afterwards', team.at(*migration))
    works('until the quorum destroys it', team.by_quorum('destroy', key))
    works('the mount then moves to the other key', team.at(*migration))


def partly_removed():
    team = Team()
    team.put('secret/db')
    key, = team.kv_keys()
    team.does('ann', 'approval', 'request', '--op', 'delete', '--key', key, '--out', 'deletion')
    team.does('ben', 'approval', 'sign', 'deletion', '--yes', '--force', '--out', 'signed')
    deletion = 'ann', 'key', 'delete', '--key', key, '--yes', '--approval', 'signed'
    first, *others = vaults()
    desk = team.desk('put', RECORD='kv-' + sha256(b'secret/db').hexdigest()[:40], PAUSE='paused')
    until(lambda: os.path.exists('paused'))
    for vault in others:
        stop(vault)
    os.rmdir('paused')
    ok('a removal fails that reaches only the first vault', desk.wait() != 0, desk.stdout.read())
    team.does('ann', 'dev', 'up')
    refused("the other vaults' value still needs its key", team.at(*deletion), 'still needs')
    signing = 'cy', 'approval', 'sign', 'deletion', '--yes', '--out', 'signed.again'
    refused('a signer refuses for the same reason', team.at(*signing), 'secret/db still needs')
    team.put('secret/db')
    stop(first)
    works('a removal succeeds that misses only the first vault', team.remove('secret/db'))
    team.does('ann', 'dev', 'up')
    works("that vault's value no longer keeps a signer from signing", team.at(*signing))
    works('nor does it prevent the deletion', team.at(*deletion))


def held():
    team = Team()
    for path in 'first', 'second':
        team.put('secret/' + path)
    key, = team.kv_keys()
    away = next(iter(vaults()))
    stop(away)
    works('a freeze succeeds while a vault is down', team.at('cy', 'key', 'freeze', '--key', key))
    refused('the others refuse a removal', team.remove('secret/first'))
    team.by_quorum('unfreeze', key)
    team.does('ann', 'dev', 'up', '--team', '--no-maintainer')
    works('they accept it after an unfreeze', team.remove('secret/second'))
    takers = [vault['vault_id'] for act in team.changes('--by', 'agent2') for vault in act['vaults']]
    ok('the vault whose copy is held has taken no part', sorted(takers) == sorted(vaults().keys() - {away}), takers)
    team.does('cy', 'team', 'suspend', 'agent2')
    refused('a suspended writer is told so', team.remove('secret/first'), 'suspended')


def audited():
    team = Team()
    team.put('secret/db')
    team.put('secret/large', value='x' * 40000)
    team.remove('secret/db')
    team.desk('put', 'text').communicate()
    key, = team.kv_keys()
    acts = team.changes()
    told = [(act['member'], act['op'], act.get('path')) for act in acts if not act.get('part')]
    ok('the history has each write and removal once, with its path',
       [act for act in told if act[2] == 'secret/db'] ==
       [('agent1', 'write', 'secret/db'), ('agent2', 'remove', 'secret/db')], told)
    ok("it tells a large value's part from its secret",
       [act['path'] for act in acts if act.get('part')] == ['secret/large'], acts)
    ok('a writer who gives no path is shown with the record', ('agent1', 'write', None) in told, told)
    text = team.does('ann', 'audit', 'read', '--all', '--by', 'agent2')
    ok('--by selects one member', 'secret/db' in text and 'removed' in text and 'written' not in text, text)
    ok('a repair adds nothing', team.at('ann', 'repair', '--all').returncode == 0 and len(team.changes()) == len(acts))
    ok('a member without the right to audit sees none', team.changes(who='agent1') == [])

    def entries():
        return [entry for vault in json.loads(team.does('ann', 'audit', 'read', '--key', key, '--json'))
                for entry in vault['entries'] if entry['kind'] == 'SECRET']
    while not all('receipt' in entry for entry in entries()):
        time.sleep(CHECKPOINT_S)
    proved = entries()
    ok("the KV key's log proves them, with their paths but no value",
       'secret/db' in [entry.get('path') for entry in proved] and
       all(len(entry['payload']) < 1000 for entry in proved), proved)
    followed = team.does('ann', 'audit', 'follow', '--all', '--once')
    ok('a follower gets them', '"op":"remove"' in followed and '"path":"secret/db"' in followed, followed)
    works('the logs verify', team.at('ann', 'audit', 'verify', '--key', key))
    works('and agree', team.at('ann', 'audit', 'compare', '--key', key))


def new_mounts():
    team = Team()
    team.does('ann', 'team', 'remove', 'pleiad.agents', *team.quorum())
    team.does('ann', 'policy', 'new', 'secret', '--client', 'cy', '--out', 'own.json')
    refused('an unapproved policy starts no mount', team.put('secret/first', '--policy', 'own.json', who='cy'),
            'has not approved')
    ends = team.approve('ends', lambda document: document['lifecycle'].update(expires='2999-01-01T00:00:00Z'))
    refused('nor does one with an expiry', team.put('secret/first', '--policy', ends), 'an expiry')
    bare = Agent(team.new_name('run'), '--dir', team.folder('agent1'), '--kv', 'secret')
    answer = call(bare, 'PUT', 'config', max_versions=5)
    ok('settings come first, from an agent without a policy', answer[0] == 204, answer)
    team.plant('planted/first')
    refused('a record in the old format makes its mount read-only', team.put('planted/db', '--policy', policy('kv')),
            '`pleiad kv migrate planted`')
    team.does('ann', 'constellation', 'backup', 'backups')
    done = team.at('agent1', 'kv', 'migrate', 'planted', '--policy', policy('kv'))
    ok('a migration skips it', done.returncode and '1 secret was skipped' in said(done), said(done))
    cy = Agent(team.new_name('run'), '--dir', team.folder('cy'), '--kv', 'secret', '--kv', 'planted',
               '--kv-policy', 'own.json')
    for mount in 'secret', 'planted':
        works(f'{mount}: an agent stores a secret',
              team.put(mount + '/db', '--policy', policy('kv'), '--unversioned'))
        answer = cy.http('DELETE', f'/v1/{mount}/metadata/db')
        ok('an administrator cannot remove it', answer[0] >= 400 and team.get(mount + '/db').stdout == 'a', answer)
    answer = cy.http('PUT', '/v1/planted/data/second', '{"data": {"a": 1}}')
    ok('nor add a secret in the old format', answer[0] == 400 and 'has not approved' in str(answer), answer)


def foreign_lifetime():
    """The lifetime in a mount's settings applies to another policy's secrets only if their writers accept it."""
    team = Team()
    options = '--dir', team.folder('agent1'), '--kv', 'secret'
    own, other = (Agent(team.new_name('run'), *options, '--kv-policy', file)
                  for file in (policy('kv'), team.approve('other', renamed_rule('other'))))
    bare = Agent(team.new_name('run'), *options)
    call(own, 'PUT', 'data/first', data={'a': 1})
    call(other, 'PUT', 'data/other', data={'a': 1})
    call(other, 'DELETE', 'data/other')
    call(own, 'PUT', 'config', delete_version_after=3600)
    bodies = {'data': {'data': {'a': 1}}, 'undelete': {'versions': [1]}}
    for route, body in bodies.items():
        answer = call(other, 'PUT', route + '/other', **body)
        ok(f"another policy's request for {route} is refused", answer[0] == 400 and 'another policy' in str(answer),
           answer)
    call(other, 'PUT', 'metadata/other', delete_version_after=3600)
    for what, agent, route, path in (
            ('a write gets the lifetime', own, 'data', 'own'),
            ('so does an undeletion', own, 'undelete', 'own'),
            ('also at an agent without a policy', bare, 'undelete', 'own'),
            ("and another policy's, once it is accepted", other, 'undelete', 'other'),
            ('like its write', other, 'data', 'other')):
        answer = call(agent, 'PUT', f'{route}/{path}', **bodies[route])
        status, read_back = call(agent, 'GET', 'data/' + path)
        ok(what, status == 200 and read_back['data']['metadata']['deletion_time'], answer, read_back)
        call(agent, 'DELETE', 'data/' + path)


def declared():
    """Cy declares each new vault complete, and restores the KV key's members there but no secret."""
    if not can_kill('vaults that are only declared complete', ok):
        return
    team = OnHosts()
    team.put('secret/db')
    key, = team.kv_keys()
    for old in team.hosts[:2]:
        old.switch_off()
        team.replace(old, killed_at='send:*:POST:/v1/team/records/accept*')  # before it copies a record
        desk = team.desk('declare', who='cy')
        ok(f'the successor of vault {old.number} is declared complete', desk.wait() == 0, desk.stdout.read())
        team.at('cy', 'repair', '--key', key)
        status = team.status()
        ok("a colleague's status asks for a repair of the secret", status['status'] != 'ok' and any(
            'secret/db' in piece['text'] and piece['command'] == 'pleiad repair --all' for piece in status['advice']),
           status['advice'])
        done = team.get('secret/db')
        ok('which does not read as absent', done.stdout.strip() == 'a' or 'RECORD_LOST' in said(done), said(done))
    done = team.at('ann', 'repair', '--all')
    ok('without a majority of its vaults, a person must decide', done.returncode and '--accept-loss' in said(done),
       said(done))
    works('the repair then continues from the remaining copies', team.at('ann', 'repair', '--all', '--accept-loss'))
    ok('and the secret is read', team.get('secret/db').stdout.strip() == 'a', team.status()['advice'])


SCENARIOS = (frozen, overwritten, survivor, replaced, partly_removed, held, audited, new_mounts, foreign_lifetime,
             declared)
play({each.__name__: each for each in SCENARIOS}[sys.argv[1]], end)
