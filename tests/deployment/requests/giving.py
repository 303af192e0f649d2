#!/usr/bin/python3
"""An administrator gives an application a secret. The argument names a scenario."""
import base64
import glob
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import time

from harness import disaster, held_team, lying
from harness.reference import ANCHOR, PLEIAD, Build, Reference, end, ok, play, read, refused, said, until, works, write
from harness.simulator_control import IS_SIMULATED
from harness.waiting import CODE, Typed, approve, ask, waiting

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
        return json.loads(self.does('ann', 'policy', 'render', '--key', key, '--json'))[0]['policy']

    def records(self, *args):
        program = os.path.dirname(PLEIAD) + '/../tests/deployment/requests/descriptor_records'
        return subprocess.run([program, self.folder('cy'), *args], stdout=subprocess.PIPE, text=True, check=True).stdout

    def tracked(self):
        return [json.loads(line) for line in self.records().splitlines() if line]

    def descriptor(self):
        self.does('cy', 'key', 'status', '--key', TOKEN)
        return json.loads(read(self.folder('cy') + '/keys/app.shop..api-token.key'))

    def forge(self, descriptor):
        """Cy writes it directly into the record of its split."""
        self.records(write(self.new_name('forged'), json.dumps(descriptor)))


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


def with_other_mac(descriptor):
    return {**descriptor, 'mac': '01'[descriptor['mac'][0] == '0'] + descriptor['mac'][1:]}


def with_outer_vaults(descriptor):
    """The MAC does not cover the outer list of vaults."""
    return {**descriptor, 'vaults': descriptor['descriptor']['vaults']}


def altered():
    """One administrator rewrites the descriptor of a value that another has requested."""
    team = Shop()
    team.give('first')
    for alter in with_other_mac, with_outer_vaults:
        before = team.tracked()
        code = team.offer('second')
        team.forge(alter(next(each for each in team.tracked() if each not in before)))
        refused(f'a request {alter.__name__} is not approved', approve(team, 'ben', code), 'CHANGE_OVERTAKEN',
                "differs from the requester's")
        team.reads('and the old value still serves', 'first')
    team.give('third')
    team.reads('a repeated request replaces it', 'third')
    team.is_well('and leaves nothing behind')


def taken_over():
    if not IS_SIMULATED:
        return ok('a request is taken over # SKIP waiting for an hour needs the simulator', True)
    team = Shop()
    team.give('first')

    def take_over(value):
        code = team.offer(value)
        time.sleep(3700)
        return CODE.search(works('a colleague takes an expired request over', approve(team, 'ben', code)))[1]
    works('which another one approves', approve(team, 'ann', take_over('second')))
    code = take_over('third')
    team.forge(with_other_mac(*team.tracked()))
    refused('but not with an altered descriptor', approve(team, 'ann', code), "differs from the requester's")
    team.reads('the application has the approved value', 'second')


def liar():
    class Team(Shop, held_team.Team):
        pass
    os.environ.update(lying.listen())
    team, build = Team(), os.environ['LYING_VAULT']
    profile = write('liar.profile', team.does('ann', 'sim', 'measure', '--as', 'vault', '--', build))
    team.hosts[3].switch_off()
    team.replace(team.hosts[3], build=build, options=('--build', profile))
    team.give('first')

    vouchers = []
    lying.edits['answer'] = lambda answer: vouchers.append(answer.get('voucher')) if 'policy' in answer else None
    done = team.at(V1, 'key', 'reshare', '--descriptor', write('given.key', json.dumps(team.descriptor())))
    refused('its reader cannot reshare a given secret', done, 'TEAM_CONSENT')
    ok('for which a holder shows the policy, but gives no voucher', vouchers and not any(vouchers), vouchers)

    code = team.offer('second')
    lying.edits['answer'] = lambda answer: answer.update(state='active') if answer.get('state') == 'deleted' else None
    done = approve(team, 'ben', code)
    lying.edits.clear()
    ok('a vault that keeps reporting the earlier value is named',
       done.returncode and 'still reports the earlier value' in said(done) and team.hosts[-1].endpoint in said(done),
       said(done))
    works('without its lie, the same approval finishes', approve(team, 'ben', code))
    team.reads('and the application gets the new value', 'second')


def mixed():
    """A descriptor has two shares of an earlier gift, and otherwise those of an administrator's own value."""
    team = Shop()
    team.add_template()
    team.give('genuine')
    genuine = {entry['vault_id']: entry for entry in team.descriptor()['descriptor']['vaults']}
    team.agree('key', 'delete', '--key', TOKEN)
    team.does('cy', 'key', 'split', '--name', 'app.shop..api-token', '--descriptor', 'planted.key', '-k', '2',
              '-n', '4', input='planted')
    change = 'policy', 'set', '--descriptor', 'planted.key', '--yes', 'shop.json'
    team.does('cy', *change, *team.approval('cy', *change))
    team.untrack('planted.key')
    planted = json.loads(read('planted.key'))
    own = planted['descriptor']['vaults']
    team.forge({**planted, 'vaults': [genuine[entry['vault_id']] for entry in own[:2]] + own[2:]})
    refused('the application does not read it', team.reading(), 'RECORD_OTHER_KEY')


def overtaken():
    """The application takes the name while the command waits for the value."""
    team = Shop()
    team.add_template()
    ann = Typed(team, 'ann', 'key', 'split', '--application', 'shop', '--name', 'cookie')
    ann.shows('ecret')
    team.does(V1, 'key', 'split', '--name', 'cookie', '--grant', 'shop.json', input='own')
    os.write(ann.keyboard, b'given\n')
    ann.shows('repeat it')
    os.write(ann.keyboard, b'given\n')
    ann.shows('NAME_TAKEN')
    ok('nothing is stored or requested', ann.ends() == 1 and not waiting(team) and not team.tracked(), ann.screen)


def policies():
    """Changes of the application's keys leave a given secret as it is."""
    team = Shop()
    team.add_template()
    team.give('given')
    given = team.policy_of(TOKEN)
    team.does(V1, 'key', 'split', '--name', 'cookie', '--grant', 'shop.json', input='own')
    for keys in TOKEN, 'shop/*':
        refused(f'{keys} does not get the template',
                team.at('ann', 'policy', 'set', '--key', keys, '--yes', 'shop.json'), 'would no longer accept')
    ok('nothing has changed or waits', team.policy_of(TOKEN) == given and not waiting(team))
    team.reads('and the application reads it', 'given')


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
    for options in (), ('--since', '2020-01-01'):
        done = team.at('cy', 'audit', 'read', '--key', TOKEN, *options)
        earlier = re.findall(r'earlier value .* --key (\S+)`', done.stderr)
        ok('its audit names the earlier value, which has the earlier reads',
           any('share was released' in team.does('cy', 'audit', 'read', '--key', name) for name in earlier), said(done))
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


def restricted():
    """A new value must not undo a later restriction of the present one. Cy's folder always knows an earlier value."""
    team = Shop()
    team.give('first')
    for verbs in 'freeze', 'delete', 'freeze delete', 'delete destroy':
        code = team.offer('second')
        for verb in verbs.split():
            done = team.at('cy', 'key', verb, '--key', TOKEN, *['--yes'] * (verb != 'freeze'))
            waits = done.returncode and CODE.search(done.stderr)
            works(f'Cy can {verb} the present value', approve(team, 'ben', waits[1]) if waits else done)
        done = approve(team, 'ben', code)
        ok('that voids the request', done.returncode == 1 and 'CHANGE_OVERTAKEN' in said(done), said(done))
        ok('so the application reads nothing', team.reading().returncode != 0)
        team.give('third')
        team.reads('a later request works', 'third')


SCENARIOS = (giving, refusals, planting, altered, taken_over, liar, mixed, overtaken, policies, replacing, outage,
             losses, restricted)
play({test.__name__: test for test in SCENARIOS}[sys.argv[1]], end)
