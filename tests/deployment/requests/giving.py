#!/usr/bin/python3
"""An administrator gives an application a secret. The argument names a scenario."""
import base64
import glob
import hashlib
import json
import os
import shutil
import sys

from harness import disaster
from harness.reference import ANCHOR, Build, Reference, end, ok, play, read, refused, said, until, works, write
from harness.waiting import Typed, approve, ask, waiting

V1, V2 = Build('shop-v1'), Build('shop-v2')
TOKEN = 'shop/api-token'


class Shop(Reference):
    """A team that lists one build of the application `shop`."""

    def set_up(self, *options):
        super().set_up(*options)
        shutil.copytree(self.folder(V1), 'image', symlinks=True)
        self.promote(V1)

    def promote(self, build, application='shop'):
        profile = self.does('ann', 'sim', 'measure', '--as', build, '--measured', ANCHOR, '--', self.program)
        self.agree('profile', 'promote', '--app', application, '--name', build, '--yes', write(build, profile))

    def agree(self, *command, who='ann', **more):
        return works('a colleague approves ' + ' '.join(command[:2]),
                     approve(self, self.colleague(who), ask(self, who, *command, **more)))

    def offer(self, value, *options, who='ann', name='api-token'):
        return ask(self, who, 'key', 'split', '--application', 'shop', '--name', name, *options, input=value)

    def give(self, value, *options, who='ann', name='api-token'):
        return self.agree('key', 'split', '--application', 'shop', '--name', name, *options, who=who, input=value)

    def reading(self, build=V1, name='api-token'):
        """The build runs on a new machine, whose folder has only what it takes to verify simulated hardware."""
        machine = shutil.copytree('image', self.new_name('machine'), symlinks=True)
        return self.at(build, 'key', 'recover', '--application', 'shop', '--name', name, env={'PLEIAD_HOME': machine})

    def reads(self, what, value, build=V1):
        done = self.reading(build)
        ok(what, done.returncode == 0 and done.stdout == value, said(done))

    def is_well(self, what, who='cy'):
        done = self.at(who, 'status')
        ok(what, done.returncode == 0 and 'requested-' not in done.stdout, said(done))

    def add_template(self):
        self.does('ann', 'policy', 'new', 'secret', '--application', 'shop', '--out', 'shop.json')
        self.does('ann', 'team', 'add', '--policy', 'shop.json', 'shop', *self.quorum())

    def policy_of(self, key):
        return json.loads(self.does('ann', 'policy', 'show', '--key', key, '--json'))[0]['policy']


def files_with(text):
    forms = text.encode(), text.encode().hex().encode(), base64.urlsafe_b64encode(text.encode())[:-4]
    found = []
    for folder, _, names in os.walk('.'):
        for path in filter(os.path.isfile, (os.path.join(folder, name) for name in names)):
            with open(path, 'rb') as file:
                contents = file.read(1 << 24)
            found += [path] * any(form in contents for form in forms)
    return found


def giving():
    team = Shop()
    value = 'sk-live-4f7c0a91d2e6b835\n'
    code = team.offer(value)
    ok('the request waits, and no file has the secret', waiting(team) == [code] and not files_with(value))
    refused('the application cannot read it yet', team.reading(), 'NAME_UNKNOWN', 'pleiad approve')
    approve(team, 'ann', code)
    refused("nor after its requester's own approval", team.reading(), 'NAME_UNKNOWN')
    shown = works('a colleague approves', approve(team, 'ben', code))
    ok('who was told what it means', 'ann asks to give the application shop the secret api-token' in shown, shown)
    team.reads('a new machine reads it', value)
    ok('and keeps no descriptor', not glob.glob('machine-*/keys/*'))
    refused('an unlisted build does not', team.reading(V2), 'DENIED')
    for who in 'ann', 'ben':
        refused(f'nor does {who}', team.at(who, 'key', 'recover', '--key', TOKEN), 'DENIED')
    team.is_well('the status is well')
    ok('and lists it by name', [item['name'] for item in team.status('cy')['items']] == [TOKEN], team.status('cy'))

    team.promote(V2)
    team.reads('a later build reads it', value, V2)
    team.does('cy', 'profile', 'retire', '--app', 'shop', '--yes', V1)
    refused('a retired one does not', team.reading(), 'DENIED')
    team.does('cy', 'key', 'freeze', '--key', TOKEN)
    refused('a freeze stops the application', team.reading(V2), 'frozen')


def refusals():
    team = Shop()
    give = 'key', 'split', '--application'
    refused('an application without builds', team.at('ann', *give, 'shpo', '--name', 'a', input='x'), 'no build')
    refused('a caller who is no administrator', team.at('agent1', *give, 'shop', '--name', 'a', input='x'), 'TEAM_ROLE')
    refused('an empty secret', team.at('ann', *give, 'shop', '--name', 'a'), 'SECRET_EMPTY')
    refused('a name with a slash', team.at('ann', *give, 'shop', '--name', 'a/b', input='x'), 'NAME_FORM')
    done = team.at('ann', *give, 'shop', '--name', 'a', '--policy', ANCHOR, input='x')
    ok("a policy of the caller's choice", done.returncode == 2 and '--policy does not go' in done.stderr, said(done))
    ok('nothing was stored or requested', not team.status()['items'] and not waiting(team))

    team.add_template()
    team.does(V1, 'key', 'split', '--name', 'cookie', '--grant', 'shop.json', input='own')
    refused("the name of the application's own secret",
            team.at('ann', *give, 'shop', '--name', 'cookie', input='x'), 'NAME_TAKEN')
    refused('which does not pose as a given one', team.reading(name='cookie'), 'RECORD_OTHER_KEY')
    team.give('given')
    refused("a given one does not pose as the application's own", team.at(V1, 'key', 'recover', '--key', TOKEN),
            'RECORD_OTHER_KEY')
    refused('not even when it creates that name',
            team.at(V1, 'key', 'split', '--name', 'api-token', '--grant', 'shop.json', input='own'), 'RECORD_OTHER_KEY')
    given = team.policy_of(TOKEN)
    approve(team, 'ben', ask(team, 'ann', 'policy', 'set', '--key', 'shop/cookie', '--yes', marked(given, 'cookie')))
    ok("the quorum can give its own a given secret's policy",
       team.policy_of('shop/cookie')['principals'] == json.loads(read('cookie.policy'))['principals'])
    refused('but it stays its own', team.reading(name='cookie'), 'RECORD_OTHER_KEY')


def marked(policy, name):
    """A file with the policy that shop/NAME would have as a given secret."""
    mark = 'given-' + hashlib.sha256(b'pleiad given secret 1\0app.shop..' + name.encode()).hexdigest()[:24]
    return write(name + '.policy', json.dumps(policy).replace(next(iter(policy['principals']['apps'])), mark))


def planting():
    """What one administrator can do alone, or with an approval for something else."""
    team = Shop()
    team.give('genuine')
    given = team.policy_of(TOKEN)
    ok('the mark has its documented form', json.loads(read(marked(given, 'api-token'))) == given, given)
    done = team.at('cy', 'key', 'split', '--name', 'app.shop..planted', '--policy', marked(given, 'planted'), input='x')
    refused('nobody creates a secret under that policy alone', done, 'TEAM_CONSENT')
    team.does('cy', 'key', 'split', '--name', 'app.shop..planted', input='planted')
    ok('nor sets it alone', team.at('cy', 'policy', 'set', '--key', 'shop/planted', '--yes', '--out', 'unsigned',
                                    'planted.policy').returncode == 0 and
       team.at('cy', 'policy', 'set', '--key', 'shop/planted', '--yes', '--approval', 'unsigned',
               'planted.policy').returncode == 1)
    refused("an administrator's own secret is not read", team.reading(name='planted'), 'DENIED')
    team.add_template()
    team.agree('policy', 'set', '--key', 'shop/planted', '--yes', 'shop.json', who='cy')
    refused('nor after the quorum has given it the template', team.reading(name='planted'), 'RECORD_OTHER_KEY')
    shown = team.agree('policy', 'set', '--key', 'shop/planted', '--yes', marked(given, 'api-token'), who='cy')
    ok("a signer is warned of another secret's mark", 'ANOTHER NAME' in shown, shown)
    refused('which does not fit this name', team.reading(name='planted'), 'RECORD_OTHER_KEY')
    code = team.offer('replaced', who='cy')
    approve(team, 'cy', code)
    team.reads('one administrator replaces nothing', 'genuine')


def replacing():
    team = Shop()
    team.give('first')
    first = team.offer('mistyped')
    second = team.offer('second', who='cy')
    ok('a new request withdraws the earlier one', waiting(team) == [second] and first != second)
    team.reads('the old value serves while it waits', 'first')
    shown = works('a colleague approves', approve(team, 'ben', second))
    ok('who is told of the deletions', 'asks to delete' in shown, shown)
    team.reads('the application gets the new value', 'second')
    for who in 'ann', 'ben', 'cy':
        works(f"{who}'s folder follows", team.at(who, 'key', 'status', '--key', TOKEN))
    team.is_well('the status is well')
    works('a repair has nothing to object to', team.at('ann', 'repair', '--all'))
    team.reads('and leaves the new value', 'second')

    ann = Typed(team, 'ann', 'key', 'split', '--application', 'shop', '--name', 'api-token', '--generate', '16')
    ann.shows('waiting for that')
    ben = Typed(team, 'ben', 'approve', typing='yes\n')
    ok('at a terminal, the command waits for the colleague',
       ben.ends() == 0 and ann.ends() == 0 and 'can now read ' + TOKEN in ann.screen, ann.screen, ben.screen)
    ok('and the value is the generated one', len(os.fsencode(team.reading().stdout)) == 16)

    team.agree('key', 'delete', '--key', TOKEN)
    refused('a deleted secret is not read', team.reading(), 'deleted')
    team.give('again')
    team.reads('and its name takes a value again', 'again')

    team.does('ann', 'team', 'set', '--quorum', '1', *team.quorum())
    works('a quorum of one needs no colleague',
          team.at('ann', 'key', 'split', '--application', 'shop', '--name', 'api-token', input='alone'))
    team.reads('and replaces the value at once', 'alone')


def outage():
    team = Shop()
    team.take_over_hosts()
    until(lambda: team.at('ann', 'constellation', 'status').returncode == 0)

    def restart(host):
        host.start()
        until(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
    team.hosts[0].kill()
    team.give('first')
    team.reads('a secret is given and read while a vault is down', 'first')
    restart(team.hosts[0])

    code = team.offer('second')
    team.hosts[1].kill()
    done = approve(team, 'ben', code)
    ok('an approval waits for every holder', done.returncode == 3 and waiting(team) == [code] and
       'start or replace that vault' in said(done), done.returncode, said(done))
    team.reads('which still serves', 'first')
    done = team.at('cy', 'key', 'split', '--application', 'shop', '--name', 'api-token', input='third')
    ok('a new request names that vault', done.returncode == 3 and team.hosts[1].endpoint in done.stderr, said(done))
    restart(team.hosts[1])
    works('the same approval then succeeds', approve(team, 'ben', code))
    team.reads('and the application gets the new value', 'second')
    team.is_well('the status is well')


def losses():
    team = Shop()
    custodians = disaster.deploy(team=lambda: team)
    team.give('precious')
    for lost in list(disaster.vaults())[:3]:
        disaster.lose([lost], *custodians)
        works('a repair rebuilds a lost share', team.at('ann', 'repair', '--all'))
    team.reads('it is read after three of its vaults were replaced', 'precious')
    disaster.backup()
    disaster.lose(list(disaster.vaults()), *custodians)
    for custodian in custodians[:2]:
        disaster.recover(custodian)
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    team.does('ann', 'repair', '--all')
    team.reads('and after a restore of all vaults', 'precious')
    team.join('ben')
    team.give('later')
    team.reads('after which it takes a new value', 'later')


play({test.__name__: test for test in (giving, refusals, planting, replacing, outage, losses)}[sys.argv[1]], end)
