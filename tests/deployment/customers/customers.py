#!/usr/bin/python3
"""Customers keep secrets in the vaults of an operator whom they do not trust. The argument names a scenario."""
import hashlib
import json
import os
import shutil
import sys

from harness.customers import Customer, Operator, fails_with, next_build
from harness.reference import APP, HOME, end, ok, play, policy, read, refused, said, works, write


def digest(file):
    with open(file, 'rb') as f:
        return hashlib.sha256(f.read()).digest()


def config_root(team):
    return json.loads(team.does('ann', 'constellation', 'status', '--json'))['config_root']


def replace_all_hosts(team, bank):
    for place in range(4):
        team.new_host(place)
        fails_with(f"host {place + 1} dies, and the operator's status names both secrets", team.at('ann', 'status'),
                   r'bank/data-\w+, clinic/files-\w+: 3 of 4 shares, 2 needed; the operator must restart or replace')
        works('it is replaced', team.add_host(place))
        fails_with('the status fails until the repair', team.at('ann', 'status'),
                   r'bank/data-\w+, clinic/files-\w+: 3 of 4 shares, 2 needed; the maintainer rebuilds one')
        if place == 0:
            fails_with("so does the customer's", bank.at('status'),
                       r"data-\w+: 3 of 4 shares, 2 needed; the operator's maintainer rebuilds one")
        works('the maintainer rebuilds the shares', team.at('maintainer', 'repair', '--all'))
        works('and the status is well again', team.at('ann', 'status'))


def upgrade(team, bank):
    stage = 'profile', 'stage', '--key', 'bank/*', '--app', 'db', '--name', 'v2', bank.profile('db-v2')
    works('the operator stages version 2', team.at('ann', *stage))
    ok('which cannot open the disk', bank.open('db-v2', 'data').returncode != 0)
    team.does('ann', 'profile', 'review', '--key', 'bank/*', '--out', 'own-review.json', 'v2')
    fails_with('the operator cannot promote it',
               team.at('ann', 'profile', 'promote', '--key', 'bank/*', '--reviewed', 'own-review.json', 'v2'), 'DENIED')
    works('the customer reviews it', bank.at('profile', 'review', '--all', '--out', 'review.json', 'v2'))
    promote = 'profile', 'promote', '--all', '--reviewed', 'review.json', 'v2'
    bank.at(*promote, '--out', 'requests')
    ok('it is still refused without the manager', bank.open('db-v2', 'data').returncode != 0)
    bank.does('approval', 'sign', 'requests', '--identity', 'manager.pem', '--yes', '--out', 'signed')
    works('the customer and its manager promote it', bank.at(*promote, '--approval', 'signed'))
    works('and version 2 opens the disk', bank.open('db-v2', 'data'))
    log = works('the customer reads its log', bank.at('audit', 'read', '--key', 'data'))
    ok('which shows the promotion', 'promote' in log, log)


def with_manager(bank):
    bank.does('identity', 'new', '--out', 'manager.pem')
    return bank.policy('disk', 'db-v1', '--approver', 'manager=manager.pem.pub', '--unattended')


def story():
    team = Operator()
    root = config_root(team)
    bank = Customer(team, 'bank').admit()
    grant = bank.grant(with_manager(bank))
    works("bank's machine formats a disk", bank.format('db-v1', grant, 'data'))
    clinic = Customer(team, 'clinic').admit()
    ok('admissions change no configuration', config_root(team) == root)
    works('and stop no other customer', bank.open('db-v1', 'data'))
    works('clinic gets a disk', clinic.format('app', clinic.grant(clinic.policy('disk', 'app')), 'files'))
    shown = works('and checks its status', clinic.at('status'))
    ok('which has only its own disk', '1 healthy' in shown and 'data' not in shown, shown)
    works('the maintainer records both', team.at('maintainer', 'repair', '--all'))
    headers = digest(bank.disk('data')), digest(clinic.disk('files'))

    team.take_over_hosts()
    replace_all_hosts(team, bank)
    works("bank's disk opens on a machine without rosters or collateral", bank.open('db-v1', 'data', collateral=False))
    works("so does clinic's", clinic.open('app', 'files', collateral=False))
    ok('their headers are unchanged', headers == (digest(bank.disk('data')), digest(clinic.disk('files'))))
    works("bank's old grant formats another disk", bank.format('db-v1', grant, 'logs'))
    works("clinic's status is well when it returns", clinic.at('status'))
    upgrade(team, bank)
    works('a disk is deleted', clinic.at('key', 'delete', '--key', 'files', '--yes'))
    works('which is no loss', clinic.at('status'))
    works('and is restored by its name', clinic.at('key', 'restore', '--key', 'files'))


def renamed_reply(customer, name):
    customer.does('join', '--out', name + '.json', 'invitation.json')
    return name + '.json'


def admission():
    team = Operator()
    bank, other = Customer(team, 'bank').join(), Customer(team, 'other').join()
    instance = json.loads(read(HOME + '/team.json'))['instance_id']
    ok("the invitation lacks the team's instance id", instance not in read('invitation.json'))
    fails_with('a customer creates nothing before its admission', bank.split('db'), 'customer')
    fails_with('and its status says so', bank.at('status'), 'does not list you as a customer')
    team.does('ann', 'team', 'add', bank.reply, '--out', 'asked')
    ok('one administrator cannot admit it', 'bank' not in team.does('ann', 'team', 'show'))
    shown = works('the quorum can', team.at('ann', 'team', 'add', bank.reply, *team.quorum()))
    ok('and is told what it signs', 'Admit the customer bank' in shown, shown)
    works('the customer then splits a secret', bank.split('db'))
    key, anchor = read('bank/owner.pem'), read(bank.anchor)
    bank.join()
    ok('joining again keeps the key and the anchor', (key, anchor) == (read('bank/owner.pem'), read(bank.anchor)))
    for what, reply, cause in (
            ('a second name for one key', renamed_reply(bank, 'bank2'), 'customer bank'),
            ("another customer's name", 'taken/' + os.path.basename(bank.reply), 'has another key'),
            ("a member's name", renamed_reply(other, 'ben'), 'member, group or policy')):
        if reply.startswith('taken/'):
            os.mkdir('taken')
            other.does('join', '--recovery=none', '--out', reply, 'invitation.json')
        refused(f'a reply is refused for {what}', team.at('ann', 'team', 'add', reply, *team.quorum()), cause)
    team.does('owner', 'identity', 'new')
    for folder in 'ben', 'owner':
        refused(f"{folder}'s folder cannot become a customer's",
                team.at(folder, 'join', '--recovery=none', '--out', 'x.json', 'invitation.json'), 'needs a new key')
    invitation = json.loads(read('invitation.json'))
    invitation['files'].append({'content': 'AA', 'path': '/roots/own.pem'})
    refused("an invitation with the operator's own root is refused",
            team.at('new', 'join', '--recovery=none', '--out', 'x.json', write('rooted.json', json.dumps(invitation))),
            'invitation')

    team.does('ann', 'team', 'remove', 'bank', *team.quorum())
    fails_with('a removed customer creates nothing', bank.split('more'), 'customer')
    ok('but still reads its secret', bank.reads('db'))
    works("which does not fail the operator's status", team.at('ann', 'status'))


def edited(file, change):
    document = json.loads(read(file))
    change(document)
    return write('edited.json', json.dumps(document))


WEAK_POLICIES = (
    ('lets the operator read', 'may only list', lambda p: p['operations'][0]['to'].append('auditors/operator')),
    ('lets the operator change it', 'only in `transfer`',
     lambda p: [guard['by'].append('auditors/*') for name, guard in p['mutability'].items() if name != 'transfer']),
    ('is recoverable', 'recoverable', lambda p: p.update(lifecycle={'recoverable': True})),
    ('cannot be rebuilt', 'no lost share', lambda p: p['mutability'].pop('transfer')),
    ('hides it at times', 'no lost share',
     lambda p: p['operations'].append({'id': 'hide', 'deny': ['list'], 'to': ['*'],
                                       'when': {'time': {'from': '2099-01-01T00:00:00Z'}}})),
    ('hides it from its owner', 'could not see', lambda p: p['operations'][2]['allow'].remove('list')),
    ('accepts a debug build', 'debug', lambda p: p['profiles']['db-v1'].update(debug=True)),
    ('has other vault builds', 'accepted',
     lambda p: p['vault_profiles'].update(more=p['vault_profiles']['vault-1'])),
    ('is for another team', 'this customer and operator', lambda p: p['customer'].update(team='1' * 64)),
)


def refusals():
    team = Operator()
    bank = Customer(team, 'bank').admit()
    sound = bank.policy('secret', 'db-v1')
    for what, cause, change in WEAK_POLICIES:
        file = edited(sound, change)
        fails_with(f'no grant is issued for a policy that {what}', bank.at('grant', 'issue', '--policy', file), cause)
        fails_with('and no secret is split under it', bank.split('db', '--policy', file), cause)
    checked = [said(bank.at('policy', 'check', file)) for file in (sound, edited(sound, WEAK_POLICIES[0][2]))]
    ok('`policy check` warns of such a policy', ['warning' in text for text in checked] == [False, True], checked)
    for what, cause, done in (
            ('a secret without a spare share', 'one to spare', bank.split('db', '-k', '4', '-n', '4')),
            ('a secret of more than 1 KiB', '1 KiB', bank.split('db', text='x' * 1025)),
            ('an unlinkable secret', 'unlinkable', bank.split('db', '--unlinkable')),
            ('a typed key', 'only split secrets', bank.at('key', 'create', '--type', 'ed25519', '--name', 'k')),
            ('a policy for one', 'only split secrets', bank.at('policy', 'new', 'signing')),
            ('a grant for one', 'only split secrets',
             bank.at('grant', 'issue', '--policy', sound, '--type', 'ed25519'))):
        fails_with(f'a customer cannot have {what}', done, cause)
    ok('nothing has been created', team.status()['unaccounted'] == 0 and 'bank/' not in team.does('ann', 'status'))
    works('1 KiB fits', bank.split('db', text='x' * 1024))
    team.does('ann', 'dev', 'down')

    team.does('open', 'dev', 'up', '--team', '--no-maintainer')
    refused('unlockable vaults get no customers', team.at('open', 'team', 'invite', '--customer'), 'sealed')
    member = json.loads(team.does('open', 'team', 'invite'))
    forged = {'chain': member['chain'], 'sources': member['anchor']['sources'], 'team': member['anchor']['team'],
              'files': [file for file in member['files'] if file['path'].startswith('/authority/')],
              'typ': 'pleiad-customer-invitation-1'}
    fails_with('even if their operator writes the invitation by hand',
               team.at('victim', 'join', '--recovery=none', '--out', 'victim.json',
                       write('forged.json', json.dumps(forged))),
               'can open this vault')
    ok('and no key is left that has accepted them', not [name for name in os.listdir('victim') if 'owner' in name])
    team.does('open', 'dev', 'down')


def statuses():
    team = Operator()
    bank = Customer(team, 'bank').admit()
    for name in 'db', 'old':
        works('the customer splits a secret', bank.split(name))
    team.does('maintainer', 'repair', '--all')
    bank.does('key', 'delete', '--key', 'old', '--yes')
    fails_with('a deletion stays visible', bank.at('key', 'destroy', '--key', 'old', '--yes'), 'seven days')
    team.does('maintainer', 'repair', '--all')
    shown = works('a deleted secret is forgotten', team.at('ann', 'status', '--json'))
    ok('and the other is not', 'bank/db' in shown and 'bank/old' not in shown, shown)
    for verb in (('recover', '--key', 'bank/db'), ('delete', '--key', 'bank/db', '--yes'),
                 ('freeze', '--key', 'bank/db')):
        ok(f'the operator cannot {verb[0]} it', team.at('ann', 'key', *verb).returncode != 0 and bank.reads('db'))
    fails_with('and is told why', team.at('ann', 'key', 'recover', '--key', 'bank/db'), 'only that customer')

    team.take_over_hosts()
    build, profile = next_build(team)
    team.new_host(0, build=build)
    shown = works('a successor may have a new build while a spare share is left', team.add_host(0, '--build', profile))
    ok('and its signers are told of the secret', 'bank/db-' in shown and 'will have 3 shares' in shown, shown)
    ok('no repair gives it a share', team.at('maintainer', 'repair', '--all').returncode != 0)
    fails_with("the operator's status says why", team.at('ann', 'status'),
               r'bank/db-\w+: 3 of 4 shares, 2 needed; .* the customer must run `pleiad vault-list accept`')
    fails_with("the customer's does not count that vault", bank.at('status'), 'db: 3 of 4 shares, 2 needed; the vault')
    ok('the secret is still read', bank.reads('db'))
    team.new_host(1, sealed=False)
    fails_with('an unlockable successor is refused', team.add_host(1), 'can open this vault')
    team.new_host(1)
    works('a sealed one of the accepted build is taken', team.add_host(1))
    team.at('maintainer', 'repair', '--all')
    fails_with('and gets its share, although the other successor cannot', team.at('ann', 'status'), '3 of 4 shares')
    team.new_host(0)
    works('a vault of the accepted build takes its place', team.add_host(0))
    works('and gets the share', team.at('maintainer', 'repair', '--all'))
    works('so the status is well', team.at('ann', 'status'))

    for place in 0, 1, 2:
        team.new_host(place)
        works('a host is replaced without a repair', team.add_host(place, '--force'))
    for who in 'ann', bank.folder:
        fails_with(f'{who} sees the loss', team.at(who, 'status'), r'db\S*: LOST, with 1 of 4 shares')


def planted():
    """The operator controls the disks and the grants that a customer's machine is given."""
    team = Operator()
    bank, clinic = Customer(team, 'bank').admit(), Customer(team, 'clinic').admit()
    grant = bank.grant(bank.policy('secret', 'db-v1'))
    others_grant = clinic.grant(write('others.json', clinic.does(
        'policy', 'new', 'secret', '--app', 'db=' + bank.profile('db-v1'))))

    def split(build, given, file):
        return bank.on_machine(build, 'key', 'split', '--name', 'db', '--descriptor', file, '--grant', given,
                               input='own')

    works('the accepted build splits a secret', split('db-v1', grant, 'own.key'))
    for what, build, given in (('another build', 'evil', grant), ("another customer's grant", 'db-v1', others_grant),
                               ("the team's template", 'db-v1', policy('secret'))):
        ok(f'nothing is split with {what}',
           split(build, given, 'no.key').returncode != 0 and not os.path.exists('no.key'))

    own = json.loads(read('own.key'))
    readable = json.loads(read('others.json'))
    readable['principals']['auditors']['bank'] = {'kind': 'key', 'spki_sha256': bank.key()}
    readable['operations'].append({'id': 'show', 'allow': ['describe', 'list', 'read_policy'], 'to': ['auditors/bank']})
    clinic.does('key', 'split', '--name', 'db', '--policy', write('shown.json', json.dumps(readable)), input='planted')
    teams = json.loads(team.does('ann', 'policy', 'new', 'secret', '--app', 'db=' + bank.profile('db-v1')))
    ok('both policies let the machine read', teams['profiles'] == readable['profiles'])
    team.does('ann', 'team', 'add', '--policy', write('teams.json', json.dumps(teams)), 'planted', *team.quorum())
    team.does(APP, 'sim', 'run', '--socket', HOME + '/machine-0/simd.sock', '--as', 'db-v1', '--measured', bank.anchor,
              '--', team.program, 'key', 'split', '--name', 'db', '--descriptor', 'teams.key', '--grant', 'teams.json',
              '--anchor', write('teams-anchor.json', team.does('ann', 'team', 'anchor')), input='planted')
    for whose, file in ('the team', 'teams.key'), ('another customer', 'clinic/keys/db.key'):
        disguised = json.loads(read(file))
        disguised['descriptor']['key_id'] = own['descriptor']['key_id']
        for vault in disguised['descriptor']['vaults']:
            vault['certificate'] = own['descriptor']['vaults'][0]['certificate']
        for how, descriptor in ('as it is', file), ('in disguise', write('disguised.key', json.dumps(disguised))):
            done = bank.on_machine('db-v1', 'key', 'recover', '--descriptor', descriptor)
            ok(f'the machine refuses a secret of {whose} {how}', done.returncode != 0 and not done.stdout, said(done))
    ok("the team's application refuses a customer's secret",
       team.at(APP, 'key', 'recover', '--descriptor', 'clinic/keys/db.key').returncode != 0)
    shown = works("other owners' keys are not in the customer's status", bank.at('status', '--verbose'))
    ok('which has one secret', '1 healthy' in shown and 'unaccounted cop' not in shown.replace('no unaccounted', ''),
       shown)


def rollback():
    """The operator puts back the disks that its vaults had before a secret was split."""
    team = Operator()
    bank = Customer(team, 'bank').admit()
    team.does('ann', 'dev', 'down')
    shutil.copytree(HOME, 'earlier', symlinks=True, ignore=shutil.ignore_patterns('*.sock'))
    team.does('ann', 'dev', 'up', '--no-maintainer')
    bank.split('db')
    bank.format('app', bank.grant(bank.policy('disk', 'app')), 'data')
    works('the customer has a secret and a disk', bank.at('status'))
    team.does('ann', 'dev', 'down')
    shutil.rmtree(HOME)
    os.rename('earlier', HOME)
    team.does('ann', 'dev', 'up', '--no-maintainer')
    for _ in range(2):
        fails_with('its status reports the loss of both', bank.at('status'), r'db: LOST, with 0 of 4',
                   r'data-\w+: LOST')


SCENARIOS = rollback, story, admission, refusals, statuses, planted
play({each.__name__: each for each in SCENARIOS}[sys.argv[1]], end)
