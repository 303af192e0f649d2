#!/usr/bin/python3
"""Applications whose keys and templates name their builds, and keys that refer to the list instead.

usage: literal_builds.py PART
"""
import json
import os
import re
import shutil
import sys

from harness.reference import (ANCHOR, HOME, Build, Reference, end, ok, play, read, refused,
                               said, works, write)

KEYS = '--key', 'shop*/*'


class Shop:
    """It has the templates `shop` for signing keys and `shop-secrets`."""

    def __init__(self, team):
        self.team = team
        for name, kind in ('shop', 'signing'), ('shop-secrets', 'secret'):
            self.approve(name, team.does('ann', 'policy', 'new', kind, '--app', 'shop=' + self.profile(1)))
        assert not self.create(1, 'orders').returncode and not self.store(1, 'token').returncode

    def approve(self, name, text):
        return self.team.at('ann', 'team', 'add', '--policy', write(name + '.json', text), name, *self.team.quorum())

    def machine(self, version):
        return '--as', f'shop-v{version}', '--measured', ANCHOR, '--', self.team.program

    def profile(self, version):
        return write(f'v{version}.profile', self.team.does('ann', 'sim', 'measure', *self.machine(version)))

    def at(self, version, *args, where=None):
        return self.team.at('ann', 'sim', 'run', f'--socket={HOME}/machine-0/simd.sock', *self.machine(version), *args,
                            '--anchor', ANCHOR, '--dir', where or self.team.folder(Build()), input='text')

    def create(self, version, name, template='shop.json', **more):
        return self.at(version, 'key', 'create', '--type=ed25519', '--name', name, '--grant', template, **more)

    def store(self, version, name, template='shop-secrets.json'):
        return self.at(version, 'key', 'split', '--name', name, '--grant', template)

    def signs(self, version, name='orders'):
        return self.at(version, 'sign', '--key', name).returncode == 0

    def reads(self, version, name='token'):
        return self.at(version, 'key', 'recover', '--key', name).stdout == 'text'

    def request_promotion(self, version, keys=KEYS):
        name = f'shop-v{version}'
        self.team.does('ann', 'profile', 'stage', *keys, '--app', 'shop', '--name', name, self.profile(version))
        self.team.does('ann', 'profile', 'review', *keys, '--out', 'review', name)
        return self.team.at('ann', 'profile', 'promote', *keys, '--reviewed', 'review', name)

    def promote(self, version, keys=KEYS):
        """Returns what the approver has seen."""
        self.request_promotion(version, keys)
        return works(f'version {version} is promoted', self.approve_waiting())

    def approve_waiting(self):
        request, = json.loads(self.team.does('ben', 'approve', '--json'))
        return self.team.at('ben', 'approve', request['id'], '--yes')

    def retire(self, version, keys=KEYS, *options):
        return self.team.at('cy', 'profile', 'retire', *keys, *options, '--yes', f'shop-v{version}')

    def list_build(self, version):
        self.team.does('ann', 'profile', 'promote', '--app', 'shop', '--name', f'shop-v{version}',
                       self.profile(version), *self.team.quorum())

    def listed(self):
        builds = json.loads(self.team.does('ann', 'profile', 'list', '--app', 'shop', '--json'))
        return [build['name'] for build in builds if build['state'] == 'listed']

    def profiles_of(self, key):
        return sorted(self.policy_of(key)['profiles'])

    def policy_of(self, key):
        return json.loads(self.team.does('ann', 'policy', 'render', '--key', key, '--json'))[0]['policy']

    def versions(self, name='shop'):
        line = re.search(rf'policy  {name} is approved(, in (\d+) versions)?', self.team.does('ann', 'team', 'show'))
        return int(line[2] or 1) if line else 0

    def notes(self):
        return [piece['text'] for piece in self.team.status()['advice'] if 'build' in piece['text']]


def new_template(name='shop'):
    """Keeps the file that ann's last request has drafted."""
    return shutil.copy(f'{HOME}/{name}.template', f'{name}-{len(os.listdir())}.json')


def new_machine(name):
    os.mkdir(name, 0o700)
    shutil.copytree(HOME + '/authority', name + '/authority')
    return name


def check_both_work(shop):
    works('version 1 creates a key with its old file', shop.create(1, 'later'))
    works('and finds its first key on a new machine', shop.create(1, 'orders', where=new_machine('second')))
    ok('both versions use the existing keys', all(shop.signs(v) and shop.reads(v) for v in (1, 2)))


def promotion():
    shop = Shop(Reference())
    team = shop.team
    shown = shop.promote(2)
    ok('the signer sees that templates are added, and none withdrawn',
       shown.count('The present one stays approved') == 2 and 'Withdraw' not in shown and shop.versions() == 2, shown)
    check_both_work(shop)
    works('a build is retired from one key', team.at('ann', 'profile', 'retire', '--key', 'shop/orders', 'shop-v1'))
    ok('which leaves its draft beside the approved file',
       list(json.loads(read(f'{HOME}/shop.draft-1.template'))['profiles']) == ['shop-v2'])
    works('version 2 creates one with the new file', shop.create(2, 'newest', new_template()))
    ok("the status names the key of the old template's builds",
       [note.split(':')[0] for note in shop.notes() if 'retired' not in note] == ['shop/later'], shop.notes())
    first = shutil.copy('shop.json', 'first.json')
    done = shop.approve('shop', read(new_template()))
    ok('`team add` withdraws the other template', shop.versions() == 1 and re.search(
        'Withdraw the approval of version [0-9a-f]{8} of the policy shop; another version', done.stderr), said(done))
    refused('so that its file no longer serves', shop.create(1, 'refused', first), 'present template')
    team.does('ann', 'team', 'remove', '--policy', 'shop-secrets', *team.quorum())
    ok('`team remove` withdraws all of a name', shop.versions('shop-secrets') == 0)


def retirement():
    shop = Shop(Reference())
    team = shop.team
    shop.promote(2)
    both = new_template('shop-secrets')
    shop.retire(1, ('--key', 'shop/ord*'))
    ok('a pattern for some keys leaves the others alone', not shop.signs(1) and shop.reads(1)
       and shop.create(1, 'spared').returncode == 0)
    works('--out only writes requests', shop.retire(1, KEYS, '--out', 'requests'))
    refused('and so does nothing without consent', team.at('cy', 'profile', 'retire', *KEYS, 'shop-v1'))
    ok('neither retires the build', shop.reads(1) and shop.store(1, 'kept').returncode == 0)
    done = works('one administrator retires it', shop.retire(1))
    ok('with a hold for each template, and no further step',
       done.count('the vaults now refuse') == 2 and 'team add' not in done, done)
    works('version 2 keeps its file', shop.store(2, 'after', both))
    ok('the retired build does not read the new secret', shop.reads(2, 'after') and not shop.reads(1, 'after'))
    refused('nor create one', shop.store(1, 'planted', both))
    notes = [note for note in shop.notes() if 'cannot use it' not in note]
    ok('the status only names the retirement', notes and all(re.match(
        'shop.*: the vaults refuse the build shop-v1, which cy retired', note) for note in notes), notes)
    ok('it can be repeated', 'retired already' in works('without an error', shop.retire(1)))
    refused('a mistyped name is refused', shop.retire(9), 'no record of retiring')
    shop.promote(3)
    ok('the next template omits the retired build',
       sorted(json.loads(read(new_template()))['profiles']) == ['shop-v2', 'shop-v3'])
    shop.promote(1, ('--key', 'shop/orders', '--key', 'shop-secrets/token'))
    ok('promoting it again ends the retirement', shop.signs(1) and shop.reads(1)
       and not any('vaults refuse' in note for note in shop.notes()), shop.notes())


def template_only():
    shop = Shop(Reference())
    team = shop.team
    shop.approve('idle', team.does('ann', 'policy', 'new', 'mac', '--app', 'idle=' + shop.profile(2)))
    retire = 'profile', 'retire', '--key', 'idle/*'
    refused('a template without keys does not excuse a mistyped name', team.at('cy', *retire, '--yes', 'idle-v7'),
            'no selected template has')
    refused('nor a mistyped pattern', team.at('cy', *retire, '--key', 'idel/*', '--yes', 'idle-v1'), 'NAME_UNKNOWN')
    refused('the retirement asks although no key changes', team.at('cy', *retire, 'idle-v1'), 'only the quorum')
    create = 'key', 'create', '--type=hmac_sha256', '--grant', 'idle.json', '--name=first'
    works('a build is retired from a template that has no key', team.at('cy', *retire, '--yes', 'idle-v1'))
    refused('and creates none', shop.at(2, *create))
    ok('another application is not concerned', shop.signs(1))
    works('--all signs holds too', team.at('cy', 'profile', 'retire', '--all', '--yes', 'shop-v1'))
    refused('so that the build creates nothing', shop.create(1, 'planted'))


def reference():
    """A key that was created with literal builds has been given a reference to the list in their place."""
    shop = Shop(Reference())
    team = shop.team
    shop.list_build(1)
    document = shop.policy_of('shop/orders')
    document['profiles'] = json.loads(team.does('ann', 'policy', 'new', 'signing', '--application', 'shop'))['profiles']
    document['principals']['apps']['shop']['profiles'] = ['shop']
    change = 'policy', 'set', '--key=shop/orders', '--yes', write('referring.json', json.dumps(document))
    team.does('ann', *change, *team.approval('ann', *change))
    ok('the key serves the listed build alone',
       shop.profiles_of('shop/orders') == ['shop'] and shop.signs(1) and not shop.signs(2))
    shop.list_build(2)
    ok('it follows the list, unlike a key with literal builds', shop.signs(2) and not shop.reads(2))
    note, = shop.notes()
    ok('the status names that key and a remedy', note.startswith('shop-secrets/token: the build shop-v2')
       and '`pleiad profile stage --key shop-secrets/token' in note, note)
    shop.promote(2, ('--key', 'shop-secrets/token'))
    ok('which works', shop.reads(2) and not shop.notes(), shop.notes())
    works('a listed build is retired', shop.retire(1))
    ok('from all keys', not shop.signs(1) and not shop.reads(1) and shop.signs(2) and shop.listed() == ['shop-v2'])


def sole_administrator():
    shop = Shop(Reference())
    team = shop.team
    team.does('ann', 'team', 'set', '--quorum', '1', *team.quorum())
    works('with a quorum of one, a promotion adds the templates at once', shop.request_promotion(2))
    check_both_work(shop)
    works('and a key that it has missed is promoted later', shop.request_promotion(2, ('--key', 'shop/later')))


play(globals()[sys.argv[1]], end)
