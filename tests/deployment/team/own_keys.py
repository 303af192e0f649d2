#!/usr/bin/python3
"""Agents with keys of their own do not affect each other. The argument names a scenario."""
import json
import sys

from harness.reference import Agent, Reference, b64, end, ok, play, refused, said, works, write
from harness.waiting import approve, ask

MOUNTS = 'secret', 'nested/mount'
DEFAULTS = {'cas_required': False, 'delete_version_after': '0s', 'max_versions': 0}
# Each setting, and what the second of two writes of a secret then shows.
SETTINGS = {
    'max_versions': (1, lambda status, versions: list(versions) == ['2']),
    'delete_version_after': ('1h0m0s', lambda status, versions: bool(versions['2']['deletion_time'])),
    'cas_required': (True, lambda status, versions: status == 400),
}


class Team(Reference):
    """web and mail have keys of their own, and agent1 has those that agents share."""

    def set_up(self):
        super().set_up()
        for name in 'web', 'mail':
            self.folders[name] = name
            self.does('ann', 'team', 'agents', f'{name}={self.join(name)}', *self.quorum())
        mounts = [word for mount in MOUNTS for word in ('--kv', mount)]
        self.agents = {name: Agent(self.new_name('run'), '--dir', self.folder(name), '--fetch-policies', *mounts)
                       for name in ('web', 'mail', 'agent1')}

    def call(self, who, method, route, **body):
        status, answer = self.agents[who].http(method, '/v1/' + route, json.dumps(body) if body else None)
        return status, (answer.get('data', answer) if answer else None)

    def by_quorum(self, *command):
        return self.at('ann', *command, '--yes', *self.approval('ann', *command))

    def retire_first_version(self, key):
        command = 'key', 'rotate', '--key', key, '--min-version', '2'
        return self.at('ann', *command, *self.approval('ann', *command))

    def has_effect(self, who, mount, setting, path):
        self.call(who, 'PUT', f'{mount}/data/{path}', data={'a': 1}, options={'cas': 0})
        status = self.call(who, 'PUT', f'{mount}/data/{path}', data={'a': 2})[0]
        versions = self.call(who, 'GET', f'{mount}/metadata/{path}')[1]['versions']
        return SETTINGS[setting][1](status, {'2': {'deletion_time': ''}, **versions} if status != 200 else versions)


def settings():
    team = Team()
    ok('the table has every setting', team.call('web', 'GET', 'secret/config')[1].keys() == SETTINGS.keys())
    for mount in MOUNTS:  # web is the first writer of both.
        for setter in team.agents:
            for setting, (value, _) in SETTINGS.items():
                answer = team.call(setter, 'PUT', mount + '/config', **{**DEFAULTS, setting: value})
                shown = [who for who in team.agents if team.call(who, 'GET', mount + '/config')[1] != DEFAULTS]
                obey = [who for who in team.agents if team.has_effect(who, mount, setting, team.new_name(who))]
                ok(f"{setter}'s {setting} of {mount} is its alone", answer[0] == 204 and shown == obey == [setter],
                   answer, shown, obey)
            team.call(setter, 'PUT', mount + '/config', **DEFAULTS)
    for who in team.agents:
        for setting, (value, _) in SETTINGS.items():
            path = team.new_name(who)
            team.call(who, 'PUT', 'secret/metadata/' + path, **{setting: value})
            ok(f"the {setting} of {who}'s secret applies", team.has_effect(who, 'secret', setting, path))
    team.call('mail', 'PUT', 'secret/config', delete_version_after='1h')
    team.does('mail', 'kv', 'put', 'secret/mail-typed', input='{}')
    ok('a command applies the same settings',
       team.call('mail', 'GET', 'secret/data/mail-typed')[1]['metadata']['deletion_time'])
    for who in team.agents:
        listed = team.call(who, 'LIST', 'secret/metadata/')[1]['keys']
        ok(f'{who} lists only its own secrets', listed == team.does(who, 'kv', 'get', 'secret').split() and
           {name.split('-')[0] for name in listed} == {who}, listed)
    ok('an administrator lists all',
       {name.split('-')[0] for name in team.does('ann', 'kv', 'get', 'secret').split()} == set(team.agents))


def histories():
    """In another's mount, an agent keeps ten versions too, but cuts no longer history until it sets a limit."""
    team = Team()
    team.call('web', 'PUT', 'secret/data/web', data={})

    def kept_after(who, writes):
        for _ in range(writes):
            team.call(who, 'PUT', 'secret/data/' + who, data={})
        return len(team.call(who, 'GET', 'secret/metadata/' + who)[1]['versions'])

    ok('the first writer keeps ten', kept_after('web', 12) == 10)
    for who in 'mail', 'agent1':
        ok(f'so does {who}', kept_after(who, 12) == 10)
        team.call(who, 'PUT', 'secret/config', max_versions=12)
        ok('unless it asks for more', kept_after(who, 3) == 12)
        team.call(who, 'PUT', 'secret/config', max_versions=0)
        for route, body, kept in (('config', {'delete_version_after': '1h'}, 13), ('config', DEFAULTS, 14),
                                  ('metadata/' + who, {'max_versions': 5}, 5),
                                  ('metadata/' + who, {'max_versions': 0}, 6), ('config', {'max_versions': 3}, 3)):
            team.call(who, 'PUT', 'secret/' + route, **body)
            ok(f'after {route} has got {body}, it keeps {kept}', kept_after(who, 1) == kept)


def metadata():
    team = Team()
    for owner in team.agents:
        for state in 'live', 'deleted', 'empty':
            path = f'{owner}/{state}'
            team.call(owner, 'PUT', 'secret/metadata/' + path, custom_metadata={'note': 'private'})
            if state != 'empty':
                team.call(owner, 'PUT', 'secret/data/' + path, data={'a': 1})
            if state == 'deleted':
                team.call(owner, 'DELETE', 'secret/data/' + path)
        team.call(owner, 'PUT', 'transit/keys/' + owner, auto_rotate_period='48h')
    for owner, other in ('web', 'mail'), ('mail', 'web'), ('web', 'agent1'), ('agent1', 'mail'):
        answers = [team.call(other, 'GET', f'secret/{route}/{owner}/{state}')
                   for route in ('metadata', 'data', 'subkeys', 'restore') for state in ('live', 'deleted', 'empty')]
        answers += [team.call(other, 'PUT', f'secret/metadata/{owner}/live', custom_metadata={'note': 'changed'}),
                    team.call(other, 'GET', 'transit/keys/' + owner),
                    team.call(other, 'PUT', f'transit/keys/{owner}/config', auto_rotate_period='1h')]
        ok(f"{other} neither reads nor writes {owner}'s metadata",
           all(400 <= status < 500 for status, _ in answers) and 'private' not in str(answers), answers)
        ok('which is as it was',
           team.call(owner, 'GET', f'secret/metadata/{owner}/live')[1]['custom_metadata'] == {'note': 'private'} and
           team.call(owner, 'GET', 'transit/keys/' + owner)[1]['auto_rotate_period'] == 48 * 3600)
        listed = team.call(other, 'LIST', 'transit/keys')
        ok('nor does it list that key', listed[1]['keys'] == [other], listed)
    team.does('ann', 'constellation', 'backup', 'backups')
    for who in team.agents:
        works(f'{who} migrates only its own secrets', team.at(who, 'kv', 'migrate', 'secret'))
    key = next(item['name'] for item in team.status()['items'] if item['name'].startswith('pleiad.kv.kv.web.'))
    both = write('both.json', team.does('ann', 'policy', 'new', 'kv', '--client', 'web', '--client', 'mail'))
    approve(team, 'ben', ask(team, 'ann', 'policy', 'set', '--key', key, both, '--yes'))
    works('the quorum can let another agent read them', team.at('mail', 'kv', 'get', 'secret/web/live'))


def steps_against_web(team, key):
    def roster(*change):
        return lambda: team.at('ann', 'team', *change, *team.quorum())

    def both(verb, *options):
        return lambda: max((team.at('ann', 'key', verb, '--key', name, *options) for name in (key, 'web')),
                           key=lambda done: done.returncode)

    return {
        'suspend': lambda: team.at('ann', 'team', 'suspend', 'web'),
        'rotate': both('rotate'),
        'retire': lambda: team.at('ann', 'key', 'rotate', '--key', 'web', '--min-version', '2'),
        'retire kv': lambda: team.retire_first_version(key),
        'narrow': lambda: team.at('ann', 'key', 'disallow', '--key', key, '--to', 'web', '--op', 'export'),
        'freeze': both('freeze'),
        'remove': roster('remove', 'web'),
        'withdraw kv': roster('remove', '--policy', 'kv.web'),
        'withdraw transit': roster('remove', '--policy', 'transit.web'),
        'delete': lambda: team.by_quorum('key', 'delete', '--key', key),
        'destroy': lambda: team.by_quorum('key', 'destroy', '--key', key),
    }


def theft(*order):
    team = Team()
    for who in team.agents:
        team.call(who, 'PUT', f'secret/data/{who}', data={'of': who})
        team.call(who, 'PUT', 'secret/config', max_versions=2)
        team.call(who, 'PUT', 'transit/keys/' + who)
    key = next(item['name'] for item in team.status()['items'] if item['name'].startswith('pleiad.kv.kv.web.'))
    refused("the key of an agent that is in the team is kept", team.at('ann', 'key', 'delete', '--key', key),
            'still needs', 'remove that agent')
    steps = steps_against_web(team, key)
    ok('the order has every step, except one that a freeze rules out', steps.keys() - {'retire kv'} <= set(order))
    for step in order:
        works(step, steps[step]())
        for who in 'mail', 'agent1':
            answers = [team.call(who, 'PUT', f'secret/data/{who}', data={'after': step}),
                       team.call(who, 'GET', f'secret/data/{who}'), team.call(who, 'GET', 'secret/config'),
                       team.call(who, 'PUT', 'transit/encrypt/' + who, plaintext=b64(b'text'))]
            done = team.at(who, 'kv', 'put', f'secret/{who}', input='{}')
            ok(f'{who} works as before', all(status == 200 for status, _ in answers) and not done.returncode and
               answers[1][1]['data'] == {'after': step} and answers[2][1]['max_versions'] == 2, answers, said(done))
        status = team.status()
        ok('the status reports no outage, and advises no unfreezing',
           status['status'] != 'unavailable' and 'unfreeze' not in str(status['advice']), status['advice'])
    works('the quorum deletes its other key', team.by_quorum('key', 'delete', '--key', 'web'))
    team.does('ann', 'dev', 'up', '--team', '--no-maintainer', '--replace', '1')
    team.at('ann', 'repair', '--all')
    ok('the team has no problem left, even after the loss of a vault', team.status()['status'] == 'ok', team.status())
    ok('the status names the path', any('secret/web' in piece['text'] for piece in team.status()['advice']))
    file = write('cleaner.json', team.does('ann', 'policy', 'new', 'kv', '--client', 'ann'))
    team.does('ann', 'team', 'add', '--policy', file, 'kv.web', *team.quorum())
    works('an administrator removes the secret',
          team.at('ann', 'kv', 'delete', '--all', 'secret/web', '--policy', file))
    ok('which frees its path', team.call('mail', 'PUT', 'secret/data/web', data={})[0] == 200)


def theft_by_the_guide():
    theft('suspend', 'rotate', 'retire', 'narrow', 'freeze', 'remove', 'withdraw transit', 'withdraw kv', 'delete',
          'destroy')


def theft_withdrawn_first():
    theft('withdraw kv', 'rotate', 'retire', 'retire kv', 'freeze', 'suspend', 'narrow', 'delete', 'withdraw transit',
          'destroy', 'remove')


def theft_frozen_first():
    theft('rotate', 'retire', 'freeze', 'narrow', 'suspend', 'remove', 'delete', 'destroy', 'withdraw transit',
          'withdraw kv')


def replaced_policy():
    """A frozen key goes on protecting its secrets from the policy that has taken them over."""
    team = Team()
    for who in team.agents:
        team.call(who, 'PUT', f'secret/data/{who}', data={'of': who})
    file = write('next.json', team.does('ann', 'policy', 'new', 'kv', '--client', 'ann'))
    team.does('ann', 'key', 'freeze', '--key', 'pleiad.kv.kv.web.*', '--yes')
    team.does('ann', 'team', 'add', '--policy', file, 'kv.web', *team.quorum())
    refused('its new client cannot remove them',
            team.at('ann', 'kv', 'delete', '--all', 'secret/web', '--policy', file), 'frozen')
    shared = next(item['name'] for item in team.status()['items']
                  if item['name'].startswith('pleiad.kv.kv.') and item['name'].count('.') == 3)
    team.does('ann', 'key', 'freeze', '--key', shared)
    team.does('ann', 'team', 'remove', '--policy', 'kv', *team.quorum())
    file = write('others.json', team.does('ann', 'policy', 'new', 'kv', '--client', 'ben'))
    team.does('ann', 'team', 'add', '--policy', file, 'others', *team.quorum())
    refused("a group's frozen key stops the writers who may have succeeded it",
            team.at('ben', 'kv', 'put', 'other/db', '--policy', file, input='{}'), 'frozen')
    works('the frozen key of the other agents does not stop mail',
          team.at('mail', 'kv', 'put', 'secret/mail', input='{}'))


SCENARIOS = (settings, histories, metadata, theft_by_the_guide, theft_withdrawn_first, theft_frozen_first,
             replaced_policy)
play({each.__name__: each for each in SCENARIOS}[sys.argv[1]], end)
