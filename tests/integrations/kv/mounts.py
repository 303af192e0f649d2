#!/usr/bin/python3
"""New mounts: Vault's answers, large values, `pleiad kv`, and what an administrator cannot do. TAP."""
import contextlib
import json
import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import comparison
from store import RECORDED, differences
from writers import Team, end, ok, play, policy, read, until, write


def first_writes(agents):
    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda n: agents[n % 2].store('raced', n), range(8)))
    stored = {data['version']: n for n, (status, data) in enumerate(answers) if status == 200}
    ok('simultaneous first writes agree on a key, and each gets its own version',
       stored == {version: agents[0].value('raced', version) for version in range(1, 9)}, answers)
    agents[0].call('DELETE', 'secret/metadata/raced')


def values(one, two):
    wrong = differences(json.loads(read(RECORDED)), list(comparison.answers(one.send)))
    ok(f'{len(comparison.REQUESTS)} requests get the answers that Vault gave', not wrong, *wrong[:12])
    one.store('db', 'first')
    first = two.value('db')
    one.store('db', 'second')
    ok('a cached data key never gives an outdated value', (first, two.value('db')) == ('first', 'second'))
    texts = [letter * size for letter, size in zip('abcd', (20000, 20000, 140000, 5))]
    stored = [agent.store('large', text)[0] for agent, text in zip((one, two) * 2, texts)]
    ok('two members write values in a record and beyond it', [two.value('large', n) for n in (1, 2, 3, 4)] == texts,
       stored)


@contextlib.contextmanager
def repeating(job):
    """Yields the results of the job, which four threads repeat meanwhile."""
    results, ending = [], threading.Event()

    def repeat(n):
        while not ending.is_set():
            results.append(job(n))
    with ThreadPoolExecutor(4) as pool:
        threads = pool.map(repeat, range(4))
        try:
            until(lambda: len(results) > 8)
            yield results
        finally:
            ending.set()
        list(threads)


def busy(team, one, two):
    statuses, seen = [], []
    with repeating(lambda n: one.store(f'busy-{n}', 'x')):
        for required in (True, False) * 3:
            two.call('POST', 'secret/config', cas_required=required)
            statuses.append(one.store('busy', 'x')[0])
    ok("concurrent writes follow another agent's change of the settings at once", statuses == [400, 200] * 3, statuses)
    vaults = json.loads(team.at('ann', 'dev', 'status', '--json').stdout)['vaults']
    with repeating(lambda _: one.value('db')) as results:
        for n, vault in enumerate(vaults):
            os.kill(vault['vault_pid'], signal.SIGSTOP)
            try:
                two.store('busy', n)
                seen.append(one.value('busy'))
            finally:
                os.kill(vault['vault_pid'], signal.SIGCONT)
    ok('a busy agent reads the newest value whichever vault falls silent',
       seen == [0, 1, 2, 3] and set(results) == {two.value('db')}, seen, set(results))


def commands(team, agent):
    text = '{"n":12345678901234567890.50,"value":"é\\n"}'
    team.does('agent1', 'kv', 'put', 'secret/cli/db', input='\ufeff' + text + '\r\n')
    ok('get prints what put stored, and an agent serves it',
       team.does('agent2', 'kv', 'get', 'secret/cli/db') == text + '\n' and agent.value('cli/db') == 'é\n')
    team.does('agent2', 'kv', 'put', 'secret/cli/db', '--field', 'value', '--cas', '1', input='"007"')
    ok('a field stays text', team.does('agent1', 'kv', 'get', 'secret/cli/db', '--field', 'value') == '"007"')
    for words, given, *more in (('check-and-set', '{}', '--cas', '1'), ('check-and-set', '{}', '--cas', '0'),
                                ('line 1', '{"a": hunter2}'), ('empty', '')):
        team.refuses(f'put refuses with "{words}"', words, 'agent1', 'kv', 'put', 'secret/cli/db', *more, input=given)
    for command in ('put', 'secret/unreadable'), ('migrate', 'unreadable'):
        team.refuses(f'{command[0]} refuses a policy under which nobody can read', 'nobody could read', 'agent1', 'kv',
                     *command, '--policy', policy('transit'), input='{}')
    ok('any member lists paths', team.does('cy', 'kv', 'get', 'secret/cli/') == 'db\n')
    ok('an empty folder has no names', team.does('cy', 'kv', 'get', 'secret/none/') == '')
    for more in (), ('--json',):
        done = team.at('cy', 'kv', 'get', 'secrte/cli/', *more)
        ok('a mistyped mount gets a warning', done.returncode == 0 and 'no mount secrte' in done.stderr, done.stderr)
    team.does('agent1', 'kv', 'put', 'emptied/db', input='{"a": 1}')
    team.does('agent1', 'kv', 'delete', 'emptied/db', '--all')
    ok('a mount outlasts its last secret', team.at('cy', 'kv', 'get', 'emptied').stderr == '')
    team.does('agent1', 'kv', 'delete', 'secret/cli/db')
    ok('delete hides one version', agent.value('cli/db')[0] == 404 and agent.value('cli/db', 1) == 'é\n')
    team.does('agent1', 'kv', 'delete', 'secret/cli/db', '--all')
    ok('with --all it removes the path', agent.names('cli') == [])


def restores(agent):
    time = '2020-01-01T00:00:00Z'

    def restore(first, value=None, version=1):
        """`first` describes version 1 of two, or is None once that is too old to be kept."""
        versions = {'2': {'created_time': time}} | ({} if first is None else {'1': {'created_time': time, **first}})
        metadata = {'created_time': time, 'updated_time': time, 'current_version': 2,
                    'oldest_version': int(min(versions)), 'versions': versions}
        return agent.call('PUT', 'secret/restore/moved', metadata=metadata,
                          **({'version': version, 'data': {'value': value}} if value else {}))[0]
    deleted, destroyed = {'deletion_time': time}, {'destroyed': True}
    answers = [restore(deleted), restore({}, 'first')]
    ok('a deleted version gets its value later', answers == [204] * 2 and agent.value('moved', 1) == 'first', answers)
    answers = [restore(destroyed), restore(destroyed, 'second', 2), restore({}, 'other'), restore({}), restore(deleted),
               restore(None), restore({}, 'other')]
    ok('a destroyed or dropped one never gets another', answers == [204, 204, 400, 400, 400, 204, 400] and
       agent.value('moved', 1)[0] == 404 and agent.value('moved') == 'second', answers)


def administrator(team, agent):
    team.refuses('an administrator reads no secret', 'DENIED', 'cy', 'kv', 'get', 'secret/db')
    own = team.store('cy')
    answers = own.store('db', 'chosen')[0], own.call('DELETE', 'secret/metadata/db')[0], own.store('unused', 'x')[0]
    ok('nor writes or removes one', answers == (403, 403, 403) and agent.value('db') == 'second', answers)
    status = team.status('cy')
    keys = [item['name'] for item in status['items'] if item['name'].startswith('pleiad.kv.')]
    ok('status shows healthy secrets under one key', len(keys) == 1 and status['secrets']['ok'] > 2 and
       all(item['verdict'] == 'ok' for item in status['items']), status)
    ok('they are in no backup', status['not_backed_up'] == len(status['items']), status)
    team.back_up()
    ok('after one, all is well', 'all is well' in team.does('ann', 'status'), team.advice())
    answer = agent.put('encrypt/' + keys[0], plaintext='aGk=')
    ok('Transit does not serve that key', answer[0] >= 400, answer)


def custom_policy(team):
    document = json.loads(team.does('ann', 'policy', 'new', 'kv', '--client', 'agent2'))
    document['operations'][0]['id'] = 'own'
    team.does('ann', 'team', 'add', '--policy', write('own.json', json.dumps(document)), 'own', *team.quorum())
    team.does('agent2', 'kv', 'put', 'secret/own/db', '--policy', 'own.json', input='{}')
    team.refuses('put does not choose between a usual and a custom policy', 'kv or own', 'agent2', 'kv', 'put',
                 'secret/own/next', input='{}')
    done = team.at('agent1', 'kv', 'put', 'secret/usual', input='{}')
    ok("another member's custom policy is not in the way", done.returncode == 0, done.stderr)


def room(team, agent):
    before = team.status()['secret_records']
    agent.call('DELETE', 'secret/metadata/large')
    ok('a removed secret and its parts keep their records', team.status()['secret_records'] == before)
    ok('the path can be used again', agent.store('large', 'again')[1]['version'] == 1 and 'large' in agent.names())


def test():
    team = Team()
    one, two = team.store('agent1'), team.store('agent2')
    first_writes((one, two))
    values(one, two)
    commands(team, one)
    restores(one)
    administrator(team, one)
    room(team, two)
    busy(team, one, two)
    custom_policy(team)
    done = team.at('ann', 'team', 'remove', 'agent1', 'agent2', '--out', 'removal.json')
    ok('no warning says that the secrets need their writers', done.returncode == 0 and
       'has written' not in done.stderr, done.stderr)
    ok('both agents end cleanly', one.stop() and two.stop(), read(one.log), read(two.log))


play(test, end)
