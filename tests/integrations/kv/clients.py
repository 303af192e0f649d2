#!/usr/bin/python3
"""KV beside a real Vault server, with the `vault` command and MariaDB. With --record, this also renews the answers
that the short test reads. TAP.

Vault looks for cloud metadata, so all of this runs in a network namespace that has nothing but loopback.
"""
import http.client
import json
import os
import shutil
import subprocess
import sys

import comparison
from store import RECORDED, Store, differences, end, found, must, ok, path, play, read, run, skip, start, until, write
from harness.agents import isolate

VAULT = {'VAULT_ADDR': 'http://127.0.0.1:8200', 'VAULT_TOKEN': 'root'}


def send_to_vault(method, route, body, headers):
    connection = http.client.HTTPConnection('127.0.0.1', 8200)
    connection.request(method, route, body, {'X-Vault-Token': 'root', **headers})
    response = connection.getresponse()
    return response.status, response.read().decode()


def beside_vault(agent):
    with open('dev.log', 'w') as log:
        start('vault', 'server', '-dev', '-dev-root-token-id=root', stdout=log, stderr=subprocess.STDOUT)
    until(lambda: run('vault', 'secrets', 'enable', '-path=strict', 'kv-v2', env=VAULT).returncode == 0)
    must('vault', 'secrets', 'enable', '-path=old', 'kv', env=VAULT)
    until(lambda: all(send_to_vault('GET', f'/v1/{m}/config', None, {})[0] == 200 for m in ('secret', 'strict')))
    expected = list(comparison.answers(send_to_vault))
    if '--record' in sys.argv:
        write(RECORDED, '[\n' + ',\n'.join(json.dumps(a, separators=(',', ':')) for a in expected) + '\n]\n')
    wrong = differences(expected, list(comparison.answers(agent.send)))
    ok(f'{len(expected)} requests get the same answers from Vault and from the agent', not wrong, *wrong[:12])


def vault_command(agent):
    def kv(*args):
        return must('vault', 'kv', *args, env=agent.env).strip()

    def metadata():
        return json.loads(kv('metadata', 'get', '-format=json', 'secret/app/db'))['data']
    must('vault', 'secrets', 'enable', '-path=secret', '-version=2', 'kv', env=agent.env)
    kv('put', 'secret/app/db', 'user=web', 'password=one')
    kv('put', '-mount=secret', '-cas=1', 'app/db', 'user=web', 'password=two')
    ok('vault kv put and get', kv('get', '-field=password', 'secret/app/db') == 'two'
       and 'one' in kv('get', '-version=1', 'secret/app/db').split())
    ok('a stale check-and-set fails',
       'did not match' in run('vault', 'kv', 'put', '-cas=1', 'secret/app/db', 'a=b', env=agent.env).stderr)
    kv('patch', '-remove-data=user', 'secret/app/db', 'host=db1')
    kv('patch', '-method=rw', 'secret/app/db', 'port=5432')
    ok('patch', json.loads(kv('get', '-format=json', 'secret/app/db'))['data']['data']
       == {'password': 'two', 'host': 'db1', 'port': '5432'})
    kv('rollback', '-version=1', 'secret/app/db')
    ok('rollback and list', kv('get', '-field=password', 'secret/app/db') == 'one'
       and json.loads(kv('list', '-format=json', 'secret/app')) == ['db'] and 'app/' in kv('list', 'secret').split())
    kv('delete', 'secret/app/db')
    kv('delete', '-versions=2,3', 'secret/app/db')
    kv('undelete', '-versions=3', 'secret/app/db')
    kv('destroy', '-versions=1', 'secret/app/db')
    states = [(bool(v['deletion_time']), v['destroyed']) for v in metadata()['versions'].values()]
    ok('delete, undelete and destroy', states == [(False, True), (True, False), (False, False), (False, False),
                                                  (True, False)], states)
    kv('metadata', 'put', '-max-versions=3', '-delete-version-after=24h', '-custom-metadata=a=b', 'secret/app/db')
    kv('metadata', 'patch', '-custom-metadata=c=d', '-remove-custom-metadata=a', 'secret/app/db')
    ok('metadata put and patch', (metadata()['max_versions'], metadata()['custom_metadata']) == (3, {'c': 'd'}))
    kv('metadata', 'delete', 'secret/app/db')
    ok('metadata delete', 'No value found' in run('vault', 'kv', 'get', 'secret/app/db', env=agent.env).stderr)
    kv('put', 'old/app', 'password=plain')
    ok('and version 1', kv('get', '-field=password', 'old/app') == 'plain' and 'app' in kv('list', 'old').split())


def mariadb(_):
    """The server has no network and no accounts, so it needs no system tables."""
    prefix = os.path.dirname(os.path.dirname(shutil.which('mariadbd')))
    options = '--listen', '127.0.0.1:8300', '--listen-token', 'mariadb.token', '--kv', 'mariadb'
    agent = Store('for-mariadb', 'app', *options)
    os.mkdir('tables')
    for key in 1, 2:
        agent.call('PUT', f'mariadb/data/{key}', data={'data': os.urandom(32).hex()})

    def sql(text):
        return run('mariadb', '--no-defaults', '--socket', path('db.sock'), '--skip-column-names', input=text)

    def boot():
        with open('mariadb.log', 'w') as log:
            server = start('mariadbd', '--no-defaults', '--user=root', '--basedir', prefix, '--datadir', path('tables'),
                           '--socket', path('db.sock'), '--skip-networking', '--skip-grant-tables',
                           '--innodb-log-file-size=8M', '--plugin-dir', prefix + '/lib/mysql/plugin',
                           '--plugin-load-add=hashicorp_key_management', '--hashicorp-key-management=FORCE',
                           '--hashicorp-key-management-vault-url=http://127.0.0.1:8300/v1/mariadb',
                           stdout=log, stderr=log, env={**os.environ, 'VAULT_TOKEN': read('mariadb.token').strip()})
        until(lambda: server.poll() is not None or sql('SELECT 1').returncode == 0)
        return server

    def halt(server):
        server.terminate()
        server.wait()
    server = boot()
    done = sql('CREATE DATABASE shop; USE shop; CREATE TABLE plain (card TEXT); '
               'CREATE TABLE cards (card TEXT) ENCRYPTED=YES ENCRYPTION_KEY_ID=2; '
               "INSERT INTO cards VALUES ('4111-secret'); INSERT INTO plain VALUES ('4111-secret')")
    halt(server)
    ok('MariaDB encrypts a table with a key from the agent', done.returncode == 0 and
       [run('grep', '-q', '4111-secret', f'tables/shop/{t}.ibd').returncode for t in ('plain', 'cards')] == [0, 1],
       done.stderr, read('mariadb.log'))
    agent.call('PUT', 'mariadb/data/2', data={'data': os.urandom(32).hex()})
    agent.stop()
    agent = Store('for-mariadb', 'app2', *options)
    server = boot()
    ok('and reads it after a rotation and a restart, through another agent',
       sql('SELECT card FROM shop.cards').stdout == '4111-secret\n', read('mariadb.log'))
    halt(server)
    agent.call('PUT', 'mariadb/destroy/2', versions=[1])
    server = boot()
    ok('but not once that version of the key is destroyed', sql('SELECT 1').returncode == 0
       and sql('SELECT card FROM shop.cards').returncode != 0, read('mariadb.log'))
    halt(server)
    ok('that agent ends cleanly', agent.stop(), read(agent.log))


def test():
    if not isolate():
        return skip("KV's clients", 'no network of its own can be made here')
    found()
    agent = Store('run', 'app')
    for program, part in ('vault', beside_vault), ('vault', vault_command), ('mariadbd', mariadb):
        if shutil.which(program):
            part(agent)
        else:
            skip(part.__name__, f'there is no {program} on PATH')
    ok('the agent ends cleanly', agent.stop(), read(agent.log))


play(test, end)
