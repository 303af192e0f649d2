#!/usr/bin/python3
"""A change that takes an item's last repairer away warns, and the status then names the item.

The argument names a scenario."""
import json
import re
import sys

from harness.listed_app import ListedApp
from harness.reference import APP, Reference, constellation, end, ok, play, policy, said, works, write
from harness.waiting import approve, ask

WARNED = re.compile(r'nobody could repair (\S+) if')
NAMED = ': nobody could repair it'
KEYS = {
    'replicas': ('create', '--type', 'p256', '--replicas', '3'),
    'signer': ('create', '--type', 'ed25519', '--threshold', '2'),
    'wrapper': ('create', '--type', 'aes256_gcm', '--threshold', '2'),
    'secret': ('split',),
    'unlinkable': ('split', '--unlinkable'),
}


class Team(Reference):
    def named(self):
        texts = [piece['text'] for piece in self.status()['advice'] if NAMED in piece['text']]
        return {name for text in texts for name in text.split(NAMED)[0].split(', ')}

    def check(self, what, change, *expected):
        """`change` returns what its commands have said."""
        before = self.named()
        text = change()
        ok(f'{what} warns of {", ".join(expected) or "nothing"}', set(WARNED.findall(text)) == set(expected), text)
        ok('and the status agrees', self.named() - before == set(expected), self.status()['advice'])

    def edit(self, name, change):
        document = json.loads(self.does('ann', 'policy', 'render', '--key', name, '--json'))[0]['policy']
        document['lifecycle']['unlock'] = {'team': '0' * 64}  # Otherwise the vaults refuse to keep a key in place.
        change(document)
        command = 'policy', 'set', '--key', name, write(self.new_name('policy'), json.dumps(document))
        done = self.at('ann', *command, '--yes')
        found = re.search(r'request (\S+) waits', done.stderr)
        works('the policy changes', approve(self, 'ben', found[1]) if found else done)
        return said(done)

    def change_roster(self, *change):
        """Both the requester and the signer are warned."""
        asked = said(self.at('ann', 'team', *change, '--out', file := self.new_name('roster')))
        signed = works('Ben signs', self.at('ben', 'approve', file, '--yes'))
        ok('with the same warnings', WARNED.findall(asked) == WARNED.findall(signed), asked, signed)
        return asked

    def add(self, name, *options):
        self.folders[name] = name
        self.does('ann', 'team', 'add', '--role', 'creator', *options, f'{name}={self.join(name)}', *self.quorum())

    def unlinkable(self, who, name, *readers):
        clients = [word for reader in readers for word in ('--client', reader)]
        file = write(self.new_name('policy'), self.does('ann', 'policy', 'new', 'secret', *clients))
        self.does(who, 'key', 'split', '--name', name, '--unlinkable', '--policy', file, input='text')


def forbid(*operations):
    return lambda document: document['operations'].append({'id': operations[0], 'deny': operations, 'to': ['*']})


def policies():
    team = Team()
    for name, command in KEYS.items():
        team.does('ann', 'key', *command, '--name', name, input='text')
    team.does('agent1', 'kv', 'put', 'secret/db', input='{}')
    team.agent().put('keys/transit')
    team.does(APP, 'key', 'create', '--type', 'ed25519', '--name', 'own', '--grant', policy('signing'))
    team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', '--name', 'disk', 'disk.img')
    items = {item['name'] for item in team.status()['items']} - {'secret/db'}
    ok('at first, every item has a repairer', len(items) == len(KEYS) + 4 and not team.named(), items, team.named())
    split = {name for name in items if re.search('secret|unlinkable|disk', name)}
    for name in sorted(items - split):
        team.check(f'forbidding copies of {name}', lambda: team.edit(name, forbid('replicate', 'hand_over')), name)
    for name in sorted(split):
        team.check(f'forbidding moves of {name}', lambda: team.edit(name, forbid('hand_over')))
        team.check('and then reading', lambda: team.edit(name, forbid('export')), name)
    team.does('ann', 'key', *KEYS['replicas'], '--name', 'limited')
    team.check('allowing fewer replicas', lambda: team.edit('limited', lambda p: p['lifecycle'].update(replicas=1)),
               'limited')

    team.unlinkable('ann', 'shared', 'ann', 'cy', 'agent1')
    team.does('cy', 'key', 'split', '--name', 'ordinary', input='text')
    for name, reader, *expected in ('shared', 'ann'), ('shared', 'cy', 'shared'), ('ordinary', 'cy'):
        team.check(f'disallowing {reader} to read {name}', lambda: works('it is made', team.at(
            'ann', 'key', 'disallow', '--key', name, '--to', reader, '--op', 'export', '--yes')), *expected)
    approve(team, 'ben', ask(team, 'ann', 'key', 'allow', '--key', 'shared', '--to', 'ann', '--op', 'export', '--yes'))
    ok('the remedy works', 'shared' not in team.named(), team.named())

    expected = team.named()
    team.does('ann', 'dev', 'up', '--team', '--no-maintainer', '--replace', '1')
    done = team.at('ann', 'repair', '--all')
    left = {item['name'] for item in team.status()['items'] if item['verdict'] != 'ok'} - {'secret/db'}
    ok('after a loss, only items that were named stay unrepaired', left and left <= expected, left, expected,
       said(done))


def members():
    team = Team()
    changes = {
        'leaves': lambda who: team.change_roster('remove', who),
        'demoted': lambda who: team.change_roster('add', '--role', 'user', who),
        'ungrouped': lambda who: team.change_roster('remove', '--group', 'of-' + who, who),
        'suspended': lambda who: works('it is suspended', team.at('ann', 'team', 'suspend', who)),
    }
    for who, change in changes.items():
        team.add(who, '--group', 'of-' + who)
        team.unlinkable(who, who + '-only', 'of-' + who)
        team.unlinkable(who, who + '-too', 'of-' + who, 'ben')
        team.does(who, 'key', 'split', '--name', who + '-ordinary', input='text')
        team.check(f'a maker who is {who}', lambda: change(who), who + '-only')
    team.unlinkable('agent1', 'agents', 'agents')
    team.check('one of two agents who leaves', lambda: team.change_roster('remove', 'agent1'))
    team.check('the other', lambda: team.change_roster('remove', 'agent2'), 'agents')
    team.check('withdrawing a policy', lambda: team.change_roster('remove', '--policy', 'secret'))
    team.check('removing the maintainer', lambda: team.change_roster('remove', 'maintainer'))
    team.unlinkable('ann', 'cys', 'ann', 'cy')
    team.does('ann', 'key', 'disallow', '--key', 'cys', '--to', 'ann', '--op', 'export')
    team.check('demoting the administrator who reads',
               lambda: team.change_roster('add', '--role', 'creator', 'cy'), 'cys')
    team.does('ann', 'key', 'freeze', '--key', 'leaves-too')
    ok('the status names a frozen unlinkable secret', 'leaves-too' in team.named(), team.named())


def freezes():
    """Only a secret that must be read to be reshared loses its repairers by a freeze."""
    team = Team()
    kinds = {**KEYS, 'unmoved': KEYS['secret']}
    for form in 'one', 'many':
        for kind, command in kinds.items():
            team.does('ann', 'key', *command, '--name', f'{form}-{kind}', input='text')
        team.edit(form + '-unmoved', forbid('hand_over'))

    def freeze(name):
        return lambda: works('it is frozen', team.at('cy', 'key', 'freeze', '--key', name, '--yes'))

    affected = 'unlinkable', 'unmoved'
    for kind in kinds:
        team.check('freezing one-' + kind, freeze('one-' + kind), *['one-' + kind] * (kind in affected))
    team.check('freezing by a pattern', freeze('*'), *('many-' + kind for kind in affected))
    approve(team, 'ben', ask(team, 'ann', 'key', 'unfreeze', '--key', 'one-unlinkable'))
    ok('the remedy works', 'one-unlinkable' not in team.named(), team.named())
    constellation.stop(constellation.holders('one-unlinkable')[0])
    text = said(team.at('cy', 'key', 'freeze', '--key', 'one-unlinkable'))
    ok('it also warns while a vault is down', WARNED.findall(text) == ['one-unlinkable'], text)


def builds():
    """An application can reshare its own secrets, but not those that it was given."""
    team = Team()
    app = ListedApp(team, 'shop')
    app.promote(1)
    approve(team, 'ben', ask(team, 'ann', 'key', 'split', '--application', 'shop', '--name', 'given', input='text'))
    for name in 'usual', 'own':
        team.does(app.build(1), 'key', 'split', '--name', name, '--grant', app.template('secret'), input='text')
    team.check('forbidding moves of a given secret', lambda: team.edit('shop/given', forbid('hand_over')), 'shop/given')
    team.check('and of its own', lambda: team.edit('shop-secret/own', forbid('hand_over')))
    team.check('retiring the last build', lambda: works('it is retired', app.retire(1)), 'shop-secret/own')


def lost():
    """One share of a secret is left, and two are needed."""
    team = Team()
    team.does('ann', 'key', 'split', '--name', 'db', '-k', '2', '-n', '3', '--unlinkable', input='text')
    for holder in constellation.holders('db')[:2]:
        number = str(constellation.vaults()[holder]['number'])
        team.does('ann', 'dev', 'up', '--team', '--no-maintainer', '--replace', number)

    def advice():
        return next(piece['text'] for piece in team.status()['advice'] if piece['text'].startswith('db: lost'))

    ok('the advice begins with a restore', 'pleiad key restore' in advice(), advice())
    ok('without a backup, it ends with a deletion', 'key delete' in advice(), advice())
    team.at('ann', 'repair', '--all')
    team.does('ann', 'constellation', 'backup', 'backups')
    ok('in a team that has a backup, it does not', 'key delete' not in advice(), advice())


play({each.__name__: each for each in (policies, members, freezes, builds, lost)}[sys.argv[1]], end)
