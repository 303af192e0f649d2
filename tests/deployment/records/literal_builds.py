#!/usr/bin/python3
"""Applications whose keys and templates name their builds: upgrading one, and moving it to its list of builds.

usage: literal_builds.py PART | PLEIAD    PLEIAD is the command of release 0.3.0, which then plays the application.
"""
import json
import os
import re
import shlex
import shutil
import signal
import sys
import threading

ARGUMENT = sys.argv[1] if sys.argv[1].isidentifier() else os.path.realpath(sys.argv[1])
from harness.reference import (ANCHOR, HOME, Build, Reference, end, ok, play, read, refused,  # noqa: E402
                               said, works, write)
from harness.constellation import vaults  # noqa: E402

KEYS = '--key', 'shop*/*'
MOVE = 'policy', 'set', *KEYS, '--application', 'shop', '--yes'


class Shop:
    """It has the templates `shop` for signing keys and `shop-secrets`. Version 1 runs `program`."""

    def __init__(self, team, program=None):
        self.team, self.programs = team, {1: program or team.program}
        for name, kind in ('shop', 'signing'), ('shop-secrets', 'secret'):
            self.approve(name, team.does('ann', 'policy', 'new', kind, '--app', 'shop=' + self.profile(1)))
        assert not self.create(1, 'orders').returncode and not self.store(1, 'token').returncode

    def approve(self, name, text):
        return self.team.at('ann', 'team', 'add', '--policy', write(name + '.json', text), name, *self.team.quorum())

    def machine(self, version):
        return '--as', f'shop-v{version}', '--measured', ANCHOR, '--', self.programs.get(version, self.team.program)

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
        return json.loads(self.team.does('ann', 'policy', 'show', '--key', key, '--json'))[0]['policy']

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


class Traffic:
    """Has version 1 use its keys in each of several threads, for as long as the block runs."""

    def __init__(self, shop):
        self.calls, self.failures, self.stop = 0, [], threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(shop, *call))
                        for call in (('sign', '--key=orders'), ('key', 'recover', '--key=token'))]

    def run(self, shop, *call):
        while not self.stop.is_set():
            done = shop.at(1, *call)
            self.calls += 1
            self.failures += [done.stderr] * (done.returncode != 0)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        for thread in self.threads:
            thread.join()


def move_with_traffic(shop):
    refused('the move leaves one request', shop.team.at('ann', *MOVE), '2 waiting for approval', 'shop-v1 (')
    with Traffic(shop) as traffic:
        shown = works('one approval completes it', shop.approve_waiting())
    ok('no call of the application fails meanwhile', traffic.calls > 2 and not traffic.failures, traffic.failures)
    ok('no template is withdrawn', 'Withdraw' not in shown, shown)
    ok('the keys refer to the list',
       shop.profiles_of('shop/orders') == shop.profiles_of('shop-secrets/token') == ['shop'])


def move():
    shop = Shop(Reference())
    team = shop.team
    move_with_traffic(shop)
    ok('which has their build', shop.listed() == ['shop-v1'] and not shop.signs(2) and not shop.notes(), shop.notes())
    template = new_template()
    works('the application still reshares', shop.at(1, 'key', 'reshare', '--key=token'))
    shop.list_build(2)
    check_both_work(shop)
    works('a listed build creates keys with the new template', shop.create(2, 'newest', template))
    note, = shop.notes()
    ok('the status names the key of the old template', note.startswith('shop/later: the listed build shop-v2')
       and not shop.signs(2, 'later'), note)
    refused('and a retirement warns of such keys', team.at('cy', 'profile', 'retire', '--app=shop', 'shop-v1'),
            'keys from an earlier template')
    refused('its remedy says what the key gains', team.at('ann', *shlex.split(re.search('`pleiad (.*)`', note)[1]),
            '--yes'), 'ALSO shop-v2', '1 waiting for approval')
    works('and needs one approval', shop.approve_waiting())
    ok('it works', shop.signs(2, 'later') and not shop.notes(), shop.notes())
    ok('a repetition changes nothing', '4 already done' in works('and succeeds', team.at('ann', *MOVE)))
    works('the released form retires a listed build', shop.retire(1))
    ok('from all keys', not shop.signs(1) and not shop.reads(1) and shop.signs(2) and shop.listed() == ['shop-v2'])


def move_guards():
    shop = Shop(Reference())
    team = shop.team
    refused('a move needs a list or a build',
            team.at('ann', 'policy', 'set', '--key=disk/*', '--application=x', '--yes'), 'first list a build')
    ok('it takes no file', team.at('ann', *MOVE, 'shop.json').returncode == 2)
    shop.promote(2, ('--key', 'shop/orders'))
    refused('keys with different builds are named', team.at('ann', *MOVE), 'different builds', 'shop/orders',
            'shop-secrets/token', 'shop-v2 (')
    ok('and nothing is requested', team.does('ben', 'approve', '--json').strip() == '[]')
    shop.promote(2, ('--key', 'shop-secrets/token'))
    shop.create(1, 'old')
    shop.promote(2, ('--key', 'shop/old'))
    guarded = json.loads(read('shop.json'))
    guarded['principals']['managers'] = {'cy': {**guarded['principals']['owner']['team'], 'member': 'cy'}}
    for guard in guarded['mutability'].keys() - {'narrow', 'transfer'}:
        guarded['mutability'][guard]['approvals'] = {'of': ['managers/*'], 'at_least': 1, 'fresh_for': '15m'}
    works('a template has a manager', shop.approve('shop-guarded', json.dumps(guarded)))
    works('and a key', shop.create(1, 'guarded', 'shop-guarded.json'))
    narrow = json.loads(read('shop.json'))
    narrow['profiles']['shop'] = narrow['profiles'].pop('shop-v1')
    narrow['principals']['apps']['shop']['profiles'] = ['shop']
    narrow['operations'][0]['when'] = {'attested': {'profile': 'shop'}}
    works('a rule requires the build that is named like the application', shop.approve('narrow', json.dumps(narrow)))
    works('for one key', shop.create(1, 'narrow', 'narrow.json'))
    done = team.at('ann', 'policy', 'set', '--key=narrow/*', '--application=shop', '--yes')
    ok('which does not move, since the rule would then admit every build',
       'rules has a profile named shop' in said(done) and team.does('ben', 'approve', '--json').strip() == '[]',
       said(done))
    signed = team.approval('ann', *MOVE)
    os.rename(signed[1] + '/templates.json', 'templates.json')
    refused('no key changes before the list is in force', team.at('ann', *MOVE, *signed), 'no key was changed')
    ok('so the application goes on', shop.signs(1) and shop.profiles_of('shop/orders') == ['shop-v1', 'shop-v2'])
    os.rename('templates.json', signed[1] + '/templates.json')
    done = works('a folder of requests moves the keys', team.at('ann', *MOVE, *signed))
    ok("it names the manager's key, which keeps working",
       re.search('quorum alone may not.*\n.*shop-guarded/guarded', done) and shop.signs(1, 'guarded')
       and shop.signs(2) and shop.listed() == ['shop-v1', 'shop-v2'], done)
    shop.create(1, 'third')
    shop.promote(3, ('--key', 'shop/third'))
    refused("a key's further build does not get into the list", team.at('ann', *MOVE), 'the list lacks', 'shop/third')


def move_after_retirement():
    shop = Shop(Reference())
    team = shop.team
    shop.promote(2)
    both = new_template()
    shop.retire(1)
    shop.create(2, 'after', both)
    pid = next(iter(vaults().values()))['vault_pid']
    team.at('ann', *MOVE)
    os.kill(pid, signal.SIGSTOP)
    done = shop.approve_waiting()
    os.kill(pid, signal.SIGCONT)
    ok('a move that misses a vault says what is left', done.returncode and 'keep working' in done.stderr, said(done))
    ok('the application goes on', shop.signs(2) and shop.reads(2) and shop.signs(2, 'after'))
    refused('the repeated command asks for the rest', team.at('ann', *MOVE), '3 waiting for approval')
    works('which one approval completes', shop.approve_waiting())
    ok('so that nothing is left', '3 already done' in said(team.at('ann', *MOVE)))
    ok('the retired build is not listed', shop.listed() == ['shop-v2'] and not shop.signs(1, 'after'))


def move_keeps_retirement():
    shop = Shop(Reference())
    team = shop.team
    shop.promote(2)
    for version in 1, 2:
        shop.list_build(version)
    works("version 1 is retired under the secrets' name alone", shop.retire(1, ('--key', 'shop-secrets/*')))
    ok('so it still signs, and reads nothing', shop.signs(1) and not shop.reads(1))
    refused('the secret does not move to a list that has that build', team.at('ann', *MOVE),
            'would undo the retirement of shop-v1 from shop-secrets', '`pleiad profile retire --app shop shop-v1`',
            'the template shop-secrets gets no reference')
    works('the signing key moves', shop.approve_waiting())
    ok('and the retirement stands', shop.profiles_of('shop/orders') == ['shop'] and not shop.reads(1) and shop.reads(2))
    team.does('cy', 'profile', 'retire', '--app', 'shop', '--yes', 'shop-v1')
    team.at('ann', *MOVE)
    works('after the advised retirement, the secret moves too', shop.approve_waiting())
    ok('and only version 2 reads it',
       shop.profiles_of('shop-secrets/token') == ['shop'] and not shop.reads(1) and shop.reads(2))


def move_keeps_other_principals_retired():
    """A key without a template obeys every application's retirements only until it has a reference."""
    shop = Shop(Reference())
    team = shop.team
    document = json.loads(read('shop.json'))
    document['profiles']['shop-v2'] = json.loads(read(shop.profile(2)))
    document['principals']['apps']['batch'] = {**document['principals']['apps']['shop'], 'profiles': ['shop-v2']}
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=loose')
    change = 'policy', 'set', '--key=loose', '--yes', write('loose.json', json.dumps(document))
    team.does('ann', *change, *team.approval('ann', *change))
    team.does('ann', 'profile', 'promote', '--app', 'other', '--name', 'shop-v2', shop.profile(2), *team.quorum())
    team.does('cy', 'profile', 'retire', '--app', 'other', '--yes', 'shop-v2')
    move = 'policy', 'set', '--key=loose', '--application=shop', '--yes'
    refused('the key does not move', team.at('ann', *move), 'would undo the retirement of shop-v2 from other')
    team.does('cy', 'profile', 'retire', '--key=loose', '--yes', 'shop-v2')
    team.at('ann', *move)
    works('until that build is removed from it', shop.approve_waiting())
    ok('so that it has only the reference', shop.profiles_of('loose') == ['shop'])


def sole_administrator():
    shop = Shop(Reference())
    team = shop.team
    team.does('ann', 'team', 'set', '--quorum', '1', *team.quorum())
    works('with a quorum of one, a promotion adds the templates at once', shop.request_promotion(2))
    check_both_work(shop)
    works('and a key that it has missed is promoted later', shop.request_promotion(2, ('--key', 'shop/later')))
    with Traffic(shop) as traffic:
        works('a move takes one command', team.at('ann', *MOVE))
    ok('and fails no call', not traffic.failures and shop.versions() == 3
       and shop.profiles_of('shop/later') == ['shop'], traffic.failures)


def released():
    shop = Shop(Reference(), ARGUMENT)
    shop.promote(2)
    check_both_work(shop)
    works('the release also takes the second template of a name', shop.create(1, 'both', new_template()))
    shop.promote(2, ('--key', 'shop/later'))
    shop.team.at('ann', *MOVE)
    with Traffic(shop) as traffic:
        works('its application is moved', shop.approve_waiting())
    ok('without a failed call', not traffic.failures, traffic.failures)
    works('it creates a key under its first template', shop.create(1, 'last'))
    works('and under the one with the reference', shop.create(1, 'referring', new_template()))
    works('it finds a moved key on a new machine', shop.create(1, 'orders', where=new_machine('third')))
    works('and reshares a moved secret', shop.at(1, 'key', 'reshare', '--key=token'))


play(globals()[ARGUMENT] if ARGUMENT.isidentifier() else released, end)
