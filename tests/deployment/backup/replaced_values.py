#!/usr/bin/python3
"""Every KV value that has vanished comes back for 30 days, even if no backup has ever had it."""
import glob
import json
import os
import shutil
import sys
import time
from pathlib import Path

from harness.constellation import Agent, replace, stop, vaults
from harness.reference import Reference, end, ok, play, refused, said, until, works
from harness.waiting import restore_secret

LARGE = 'ü0123456789' * 15000
GIB = 1 << 30


class Team(Reference):
    def start_agent(self, who):
        return Agent(self.new_name('run'), '--dir', self.folder(who), '--fetch-policies', '--kv', 'secret',
                     '--kv-v1', 'plain')

    def put(self, path, value):
        self.does('agent1', 'kv', 'put', path, '--field=v', input=value)

    def lose_value(self, path):
        """Writes a secret whose value is its path, and removes it."""
        self.put(path, path)
        self.does('agent1', 'kv', 'delete', '--all', path)

    def back_up(self, who='ann'):
        return works(f'{who} takes a backup', self.at(who, 'constellation', 'backup', 'backups'))

    def maintain(self, *options):
        """The maintainer finds no backup of its own, so one is due."""
        Path('backups/.maintained').unlink(missing_ok=True)
        return self.at('maintainer', 'maintain', '--once', '--backup=backups', *options)

    def check_status(self, name, cause=None):
        """The status is degraded by this cause alone, or else says nothing about replaced values."""
        status = self.status()
        found = [(piece['status'], cause in piece['text'], piece['command']) for piece in status['advice']
                 if cause and 'destroyed KV values' in piece['text']]
        expected = [('degraded', True, 'pleiad constellation backup FOLDER')] if cause else []
        ok(name, found == expected and status['status'] == ('degraded' if cause else 'ok'), status['advice'])

    def restore(self, path, *options, who='agent2', folder='backups'):
        return restore_secret(self, who, path, '--from', folder, *options)

    def check_returns(self, name, path, *options, value=None, who='agent2', folder='backups'):
        done = self.restore(path, *options, who=who, folder=folder)
        ok(name, done.returncode == 0 and self.at(who, 'kv', 'get', path, '--field=v').stdout == (value or path),
           said(done))


def backups():
    return sorted(glob.glob('backups/2*'))


def keep_only_newest():
    for backup in backups()[:-1]:
        shutil.rmtree(backup)


class Secret:
    """One path, and the requests that make its first value vanish."""

    def __init__(self, team, agent, path):
        self.team, self.agent, self.path = team, agent, path
        self.mount, self.name = path.split('/')

    def request(self, method, route='', **body):
        status, answer = self.agent.http(method, f'/v1/{self.mount}/{route}{self.name}',
                                         json.dumps(body) if body else None)
        assert status // 100 == 2, (self.path, answer)
        return answer and answer['data']

    def write(self, value='later'):
        if self.mount == 'plain':
            return self.request('PUT', v=value)
        return self.request('PUT', 'data/', data={'v': value})

    def remove(self):
        self.request('DELETE', '' if self.mount == 'plain' else 'metadata/')

    def destroy(self):
        self.request('PUT', 'destroy/', versions=[1])

    def push_out(self):
        for _ in range(12):
            self.write()

    def lower_limit(self):
        self.request('PUT', 'metadata/', max_versions=1)
        self.write()

    def patch(self):
        self.request('PUT', 'metadata/', max_versions=1)
        status, answer = self.agent.http('PATCH', f'/v1/secret/data/{self.name}', '{"data": {"v": null, "w": 1}}',
                                         {'Content-Type': 'application/merge-patch+json'})
        assert status == 200, answer

    def hide_and_destroy(self):
        self.request('DELETE', 'data/')
        self.destroy()

    def reuse_path(self):
        for _ in range(2):
            self.remove()
            self.write()

    def remove_by_command(self):
        self.team.does('agent1', 'kv', 'delete', '--all', self.path)

    def overwrite_by_command(self):
        self.team.put(self.path, 'later')


# The mount, what makes the value vanish, the options that bring it back, and what differs from the usual secret.
WAYS = [
    ('secret', Secret.push_out, ['--version=1'], None),
    ('secret', Secret.lower_limit, ['--version=1'], None),
    ('secret', Secret.patch, ['--version=1'], None),
    ('secret', Secret.destroy, [], None),
    ('secret', Secret.hide_and_destroy, [], None),
    ('secret', Secret.remove, [], None),
    ('secret', Secret.remove_by_command, [], None),
    ('secret', Secret.reuse_path, ['--version=1', '--earlier=2'], None),
    ('plain', Secret.write, ['--force', '--earlier=1'], None),
    ('plain', Secret.overwrite_by_command, ['--force', '--version=1'], None),
    ('plain', Secret.remove, [], None),
    ('secret', Secret.destroy, [], 'large'),
    ('secret', Secret.remove, [], 'large'),
    ('plain', Secret.write, ['--force', '--earlier=1'], 'large'),
    ('secret', Secret.remove, [], 'own-keys'),
]


def ways():
    team = Team()
    team.does('ann', 'team', 'agents', 'web=' + team.join('web'), *team.quorum())
    team.join('web')
    shared, own = team.start_agent('agent1'), team.start_agent('web')
    cells = []
    for age in 'backed-up', 'recent':
        for mount, vanish, options, kind in WAYS:
            secret = Secret(team, own if kind == 'own-keys' else shared,
                            f'{mount}/{age}-{kind or "usual"}-{vanish.__name__}')
            value = secret.path + (2 * LARGE if kind == 'large' else '')  # Together, they need several pages.
            secret.write(value)
            cells.append((secret, vanish, options, value, 'web' if kind == 'own-keys' else 'agent2'))
        if age == 'backed-up':
            team.back_up()
            ok('nothing is kept while nothing has vanished', not os.path.exists('backups/replaced'))
    described, several = Secret(team, shared, 'secret/described'), Secret(team, shared, 'secret/several')
    described.write('secret/described')
    described.request('PUT', 'metadata/', custom_metadata={'owner': 'shop'})
    described.remove()
    for value in 'first', 'second':
        several.write(value)
    several.request('PUT', 'destroy/', versions=[2])
    for secret, vanish, *_ in cells:
        vanish(secret)
    refused('before the next backup, the command says what to run', team.restore('secret/described'),
            'pleiad constellation backup backups')
    team.back_up()
    keep_only_newest()
    file, = glob.glob('backups/replaced/*')
    ok('the file shows no path', b'secret/' not in Path(file).read_bytes())
    refused("no agent gets another's value",
            team.restore('secret/recent-own-keys-remove'), 'restore it as a writer of that policy')
    refused('there is no value before the first', team.restore('secret/described', '--earlier=1'), 'only 1 such value')
    for secret, _, options, value, who in cells:
        team.check_returns(secret.path + ' returns', secret.path, *options, value=value, who=who)
    team.check_returns('a destroyed version comes before an older one', several.path, value='second')
    team.check_returns('a removed secret returns', described.path)
    ok('with its last metadata', described.request('GET', 'metadata/')['custom_metadata'] == {'owner': 'shop'})

    several.write('unsaved')
    several.request('PUT', 'destroy/', versions=[4])
    ok('an older value comes with a warning', 'no backup has version 4 yet' in team.restore(several.path).stderr)
    team.back_up()
    several.remove()
    ok('so does one from before a removal', 'pleiad constellation backup' in team.restore(several.path).stderr)


def reused_paths():
    """Another agent uses the path of a removed secret."""
    team = Team()
    team.does('ann', 'team', 'agents', 'web=' + team.join('web'), *team.quorum())
    team.join('web')
    cells = [(f'secret/{owner}-{age}', owner, other, age) for owner, other in (('web', 'agent1'), ('agent1', 'web'))
             for age in ('recent', 'backed-up', 'live')]
    for path, owner, *_ in cells:
        team.does(owner, 'kv', 'put', path, '--field=v', input=path)
    team.back_up()
    for path, owner, other, age in cells:
        team.does(owner, 'kv', 'delete', '--all', path)
        team.does(other, 'kv', 'put', path, '--field=v', input='other')
        if age == 'recent':
            team.does(other, 'kv', 'delete', '--all', path)
    team.back_up()
    for path, owner, other, age in cells:
        if age == 'live':
            refused(f'{path} is taken', team.restore(path, who=owner), 'belongs to an agent',
                    f'`pleiad kv delete --all {path}`')
        if age != 'recent':
            team.does(other, 'kv', 'delete', '--all', path)
        for options in [], ['--version=1']:
            for who, value in (owner, path), (other, 'other'):
                team.check_returns(f'{who} gets its own value of {path} with {options}', path, *options, value=value,
                                   who=who)
                team.does(who, 'kv', 'delete', '--all', path)


def outages():
    team = Team()
    team.put('secret/kept', 'kept')
    team.lose_value('secret/first')
    team.back_up()
    team.check_returns("a folder's first backup reads the logs", 'secret/first')

    team.lose_value('secret/by-agent')
    ok("an agent's backup warns of nothing", 'warning' not in team.back_up('agent1'))
    refused('but may not read the logs', team.restore('secret/by-agent'), 'no backup')
    team.back_up()
    team.check_returns("the next administrator's does", 'secret/by-agent')

    team.lose_value('secret/unsent')
    refused('an upload fails', team.maintain('--after=false'), 'BACKUP_UPLOAD')
    team.lose_value('secret/by-hand')
    team.back_up()
    os.mkdir('off-site')
    upload = '--after=cp -r "$PLEIAD_BACKUP" off-site'
    works('the next one succeeds', team.maintain(upload))
    for path in 'secret/unsent', 'secret/by-hand':
        team.check_returns(f'and has {path}', path, folder='off-site')
    works('there is a further upload', team.maintain(upload))
    ok('which repeats nothing', len(glob.glob('off-site/*/replaced')) == 1)

    away, replaced, *_ = vaults()
    stop(away)
    team.lose_value('secret/away')
    team.at('ann', 'constellation', 'backup', 'backups')
    team.check_returns('a vault may be away', 'secret/away')
    team.does('ann', 'dev', 'up')
    team.lose_value('secret/before')
    replace(replaced)
    until(lambda: team.at('ann', 'repair', '--all').returncode == 0)
    team.lose_value('secret/after')
    team.back_up()
    for path in 'secret/before', 'secret/after':
        team.check_returns(f'or be replaced: {path}', path)


def filler(days_ago, size):
    """A file that was set aside takes room, and is never read."""
    path = time.strftime('backups/replaced/%Y%m%dT%H%M%SZ.damaged', time.gmtime(time.time() - days_ago * 86400))
    with open(path, 'wb') as file:
        file.truncate(size)
    return path


def limits():
    team = Team()
    team.put('secret/kept', 'kept')
    team.does('agent1', 'kv', 'put', 'plain/saved', '--unversioned', '--field=v', input='plain/saved')
    works('the maintainer takes a backup', team.maintain())
    Path('backups/replaced').write_text('')
    team.lose_value('secret/blocked')
    refused('a folder that cannot be written fails the pass', team.maintain(), 'backups/replaced')
    team.check_status('and degrades the status', 'has not kept')
    os.remove('backups/replaced')
    works('the next pass succeeds', team.maintain())
    team.check_status('which ends that')
    team.check_returns('and has the value', 'secret/blocked')

    used = sum(map(os.path.getsize, glob.glob('backups/replaced/*')))
    recent, expired = filler(29, GIB - used - 8000), filler(31, GIB)
    team.lose_value('secret/oldest')
    team.put('secret/flood', LARGE)
    team.does('agent1', 'kv', 'delete', '--all', 'secret/flood')
    team.lose_value('secret/newest')
    done = team.maintain('--metrics=metrics')
    refused('the limit fails the pass', done, 'backups/replaced has reached its limit')
    ok('and shows in the metrics', 'pleiad_maintain_failing{step="replaced"} 1' in Path('metrics').read_text())
    ok('the backup itself is good', 'is complete and rehearsed' in said(done), said(done))
    team.check_status('the status is degraded', 'is full')
    team.does('ann', 'constellation', 'backup', 'elsewhere')
    team.check_status('even after a backup into another folder', 'is full')
    os.truncate(recent, GIB)
    team.put('plain/saved', 'overwritten')
    team.maintain('--keep=1')
    team.maintain('--keep=1')
    team.check_status('or one before which nothing has vanished', 'is full')
    hidden = shutil.move('backups/replaced', 'hidden')
    team.check_returns('the backup with an overwritten value has stayed', 'plain/saved', '--force', '--version=1')
    shutil.move(hidden, 'backups/replaced')
    for vault in vaults():
        stop(vault)
    team.does('ann', 'dev', 'up')
    until(lambda: 'is complete and rehearsed' in said(team.maintain()))
    team.check_status('or a restart of all vaults and a further backup', 'is full')
    ok('only an expired file is removed', os.path.exists(recent) and not os.path.exists(expired))
    team.put('secret/flood', LARGE)
    team.does('agent1', 'kv', 'delete', '--all', 'secret/flood')
    ok('a backup by hand warns', 'has reached its limit' in team.back_up())
    os.remove(recent)
    works('there is room again', team.maintain())
    team.check_status('so the status is well')
    team.check_returns('the oldest value has stayed', 'secret/oldest')
    team.check_returns('and the newest has waited in the logs', 'secret/newest')


def erasing():
    """The steps of ERASING in pleiad-kv(1)."""
    team = Team()
    team.put('secret/kept', 'kept')
    team.back_up()
    team.lose_value('secret/leaked')
    team.back_up()
    shutil.copytree('backups/replaced', 'stolen/replaced')
    key = json.loads(team.does('agent1', 'kv', 'migrate', 'secret', '--json'))['key']
    refused('an administrator cannot read a replaced value',
            team.restore('secret/leaked', '--policy', '.pleiad/policies/kv.json', who='ann'), 'DENIED')
    team.does('cy', 'key', 'freeze', '--key', key)
    refused('nor can a client while the key is frozen', team.restore('secret/leaked', folder='stolen'), 'frozen')
    unfreeze = 'key', 'unfreeze', '--key', key
    team.does('ann', *unfreeze, *team.approval('ann', *unfreeze))
    team.check_returns('otherwise the quorum and a copy of the folder are enough', 'secret/leaked', folder='stolen')
    team.does('agent1', 'kv', 'delete', '--all', 'secret/leaked')

    team.does('ann', 'key', 'rotate', '--fresh', '--key', key)
    team.back_up()
    team.does('agent1', 'kv', 'migrate', 'secret')
    retire = 'key', 'rotate', '--key', key, '--min-version=2'
    team.does('ann', *retire, *team.approval('ann', *retire))
    refused('a retired version ends that', team.restore('secret/leaked', folder='stolen'), 'version 1 of the key')
    team.back_up()
    team.check_returns('a re-encrypted value comes before its former self', 'secret/kept', '--version=1', value='kept')
    shutil.rmtree('backups/replaced')
    team.back_up()
    keep_only_newest()
    refused('later backups do not collect the value again', team.restore('secret/leaked'), 'no backup')


play(globals()[sys.argv[1]], end)
