#!/usr/bin/python3
"""An operator moves to a new vault build, which its customers accept, or miss. The argument names a scenario."""
import base64
import json
import os
import shutil
import sys

from harness import constellation, vault_host
from harness.customers import Customer, Operator, fails_with, next_build
from harness.reference import end, ok, play, read, said, works, write
from harness.vault_host import Host


def announce(team, profile):
    works('the operator announces a build',
          team.at('ann', 'constellation', 'update', '--build', profile, *team.quorum()))


def holders(team, name):
    """The addresses of the vaults that show the operator a share of this secret."""
    lines = team.at('ann', 'key', 'status', '--key', name).stdout.splitlines()
    return {line.split()[1] for line in lines if ' active ' in line}


def with_disk(team, name, disk, *options):
    customer = Customer(team, name).admit('--recovery', name + '-recovery.pem')
    customer.rules = customer.policy('disk', 'app', *options)
    works(f'{name} gets a disk', customer.format('app', customer.grant(customer.rules), disk))
    works('and checks its status', customer.at('status'))
    return customer


def move_all_hosts(team, bank, build):
    for place in range(4):
        team.new_host(place, build=build)
        if place in (1, 2):
            fails_with(f'replacement {place + 1} is refused because of clinic', team.add_host(place),
                       r'clinic/files-\w+')
        shown = works(f'host {place + 1} gets the build', team.add_host(place, *['--force'] * (place > 0)))
        ok("which does not concern bank's disk", 'bank/' not in shown, shown)
        ok("and names clinic's while that can be read", ('clinic/files-' in shown) == (place < 3), shown)
        works("bank's machine boots before the repair", bank.open('app', 'data'))
        team.at('maintainer', 'repair', '--all')
        works('and after it', bank.open('app', 'data'))
        works("bank's status is well", bank.at('status'))


def force_descriptor(team, disk, file):
    """No vault tests a forced descriptor, so the command itself must refuse one that cannot open this disk."""
    force = 'ann', 'luks', 'set-descriptor', '--force', disk
    for field, source, cause in ('bound', 'key_id', 'ANCHOR_BOUND'), ('key_id', 'bound', 'ANCHOR_KEY'):
        other = json.loads(read(file))
        other['descriptor'][field] = other['descriptor'][source]
        fails_with(f'a descriptor with another {field} is not written',
                   team.at(*force, write('other.key', json.dumps(other))), cause)
    ok('and both are refused before any file is written', not os.path.exists('other.key.replaced'))
    works('the operator writes the descriptor', team.at(*force, file))
    fails_with('and cannot put the dormant one back', team.at(*force, file + '.replaced'), 'ANCHOR_COMMITMENT')


def story():
    team = Operator()
    team.does('ann', 'identity', 'new', '--out', 'manager.pem')
    bank = with_disk(team, 'bank', 'data', '--approver', 'manager=manager.pem.pub', '--unattended')
    clinic = with_disk(team, 'clinic', 'files')
    team.does('maintainer', 'repair', '--all')
    team.take_over_hosts()
    build, profile = next_build(team)
    announce(team, profile)
    shown = ' '.join(works("the operator's status stays well", team.at('ann', 'status')).split())
    ok('and says who has not answered', 'bank/data-' in shown and 'clinic/files-' in shown and 'not accepted' in shown,
       shown)
    fails_with("bank's status asks for an answer", bank.at('status'), 'announced a vault build', 'vault-list accept')
    fails_with('which needs a person or a profile, and says what declining costs', bank.at('vault-list', 'accept'),
               'If you decline, 1 secret stops working', 'recovery key can restore 1', 'nothing was accepted')
    fails_with('another profile accepts nothing',
               bank.at('vault-list', 'accept', '--build', next_build(team, 'other')[1]),
               'other builds')
    bank.at('vault-list', 'accept', '--build', profile, '--out', 'requests')
    fails_with("the disk's policy waits for the manager", bank.at('status'),
               r'data-\w+: its policy lacks a vault build')
    bank.does('approval', 'sign', 'requests', '--identity', 'manager.pem', '--yes', '--out', 'signed')
    works('bank accepts with its manager', bank.at('vault-list', 'accept', '--approval', 'signed'))
    shown = works('the operator sees that', team.at('ann', 'status'))
    ok('and waits only for clinic', 'bank/' not in shown and 'clinic/' in shown, shown)

    move_all_hosts(team, bank, build)
    for who in 'ann', clinic.folder:
        fails_with(f"{who} calls clinic's disk dormant", team.at(who, 'status'), r'files-\w+: dormant, with 0 of 4',
                   '1 dormant')
    ok("the new vaults have only bank's shares",
       (len(holders(team, 'bank/data')), holders(team, 'clinic/files')) == (4, set()))
    ok("clinic's machine does not boot", clinic.open('app', 'files').returncode != 0)
    works("a new grant under bank's old policy formats a disk", bank.format('app', bank.grant(bank.rules), 'logs'))

    revive = 'key', 'reshare', '--key', 'files', '--recovery', 'clinic-recovery.pem', '--policy', clinic.rules
    fails_with('clinic returns, and must accept first', clinic.at(*revive), 'vault-list accept')
    works('it accepts', clinic.at('vault-list', 'accept', '--build', profile))
    works('and splits the key again', clinic.at(*revive))
    force_descriptor(team, clinic.disk('files'), 'files.key')
    works("clinic's unchanged machine opens the old disk", clinic.open('app', 'files'))
    team.does('maintainer', 'repair', '--all')
    for who in 'ann', clinic.folder:
        works(f"{who}'s status is well", team.at(who, 'status'))


def late():
    """Customers answer after hosts have been replaced."""
    team = Operator()
    bank, clinic = Customer(team, 'bank').admit(), Customer(team, 'clinic').admit('--recovery', 'recovery.pem')
    careless = Customer(team, 'careless')
    join = 'join', '--out', careless.reply, 'invitation.json'
    fails_with('a customer does not join without a recovery key', careless.at(*join),
               'lost for good', '--recovery none')
    ok('and gets no folder', not os.path.exists(careless.folder + '/owner.pem'))
    works('unless it refuses one', careless.at(*join, '--recovery=none'))
    fails_with('it cannot add one later',
               careless.at('join', '--out', careless.reply, 'invitation.json', '--recovery', 'late.pem'),
               'without this recovery key')
    team.does('ann', 'team', 'add', careless.reply, *team.quorum())
    for customer in bank, clinic, careless:
        works(f'{customer.name} splits a secret', customer.split('db'))
    team.does('maintainer', 'repair', '--all')
    team.take_over_hosts()
    build, profile = next_build(team)
    announce(team, profile)
    for place in 0, 1:
        team.new_host(place, build=build)
        works('a host gets the build', team.add_host(place, '--force'))
        team.at('maintainer', 'repair', '--all')
    ok('and no share', holders(team, 'bank/db') == {host.endpoint for host in team.hosts[2:4]})
    works('a late answer suffices while k shares remain', bank.at('vault-list', 'accept', '--build', profile))
    team.at('maintainer', 'repair', '--all')
    works('so the shares are rebuilt', bank.at('status'))

    team.new_host(2, build=build)
    works('the operator forces a third host', team.add_host(2, '--force'))
    team.at('maintainer', 'repair', '--all')
    fails_with('its status tells a dormant secret from a lost one', team.at('ann', 'status'),
               r'clinic/db-\w+: dormant, with 1 of 4', r'careless/db-\w+: LOST, with 1 of 4',
               '1 healthy, 1 LOST, 1 dormant')
    for customer in clinic, careless:
        works(f'{customer.name} accepts too late', customer.at('vault-list', 'accept', '--build', profile))
    revive = 'key', 'reshare', '--key', 'db', '--recovery', 'recovery.pem'
    fails_with('there is no way back without a recovery copy', careless.at(*revive), 'no recovery copy')
    works('the other secret comes back', clinic.at(*revive))
    ok('under its name', clinic.reads('db'))
    works('and the share that was left is no problem', clinic.at('status'))
    team.at('maintainer', 'repair', '--all')
    shown = said(team.at('ann', 'status'))
    ok('for the operator either', 'dormant' not in shown and '1 LOST' in shown, shown)


def guards():
    """What the operator's signers and the customer are told when the steps come in another order."""
    team = Operator()
    bank = Customer(team, 'bank').admit()
    works('the customer splits a secret', bank.split('db'))
    team.does('maintainer', 'repair', '--all')
    team.take_over_hosts()
    build, profile = next_build(team)
    announce(team, profile)
    strict = write('strict.profile', json.dumps({**json.loads(read(profile)), 'min_svn': 7}))
    fails_with('a build is not accepted on weaker terms than the given ones',
               bank.at('vault-list', 'accept', '--build', strict), 'other builds or terms')
    team.new_host(0)
    shown = works('a host is replaced with the old build', team.add_host(0))
    ok('which withdraws the announcement', 'withdraws a build' in shown, shown)
    fails_with('so the customer cannot accept it', bank.at('vault-list', 'accept', '--build', profile), 'not announced')

    announce(team, profile)
    team.new_host(1, build=build)
    fails_with('a share that awaits its rebuild is no spare', team.add_host(1), 'will have 2 shares', 'is refused')
    endpoint = team.hosts[1].endpoint
    team.at('ann', 'constellation', 'add', '--yes', endpoint, '--replace', team.vault_at[endpoint], '--force',
            '--out', 'request.json')
    shown = ' '.join(said(team.at('ben', 'approval', 'sign', 'request.json', '--yes', '--out', 'signed.json')).split())
    ok('a signer of the forced change reads which secret',
       'NO SPARE SHARE for 1 secret of customers: bank/db-' in shown,
       shown)


def majority():
    """Vaults without a share matter too, because a booting machine has half of all vaults confirm the roster."""
    team = Operator()
    bank = Customer(team, 'bank').admit('--recovery', 'recovery.pem')
    for name in 'db', 'stopped':
        works('the customer splits a secret', bank.split(name))
    bank.does('key', 'freeze', '--key', 'stopped')
    team.does('maintainer', 'repair', '--all')
    team.take_over_hosts()
    build, profile = next_build(team)
    announce(team, profile)
    team.new_host(0, build=build)
    endpoint = team.hosts[0].endpoint
    team.at('ann', 'constellation', 'add', '--yes', endpoint, '--replace', team.vault_at[endpoint], '--out',
            'first.json')
    team.does('ben', 'approval', 'sign', 'first.json', '--yes', '--out', 'signed.json')
    works('one of four may have the build, also for a later signer', team.at('ben', 'team', 'apply', 'signed.json'))
    team.does('ann', 'constellation', 'resume')
    team.vaults()
    further = [Host(len(vault_host.hosts) + 1, build=build, sealed=True).endpoint for _ in range(3)]
    add = 'constellation', 'add', '--yes', *team.quorum()
    for endpoint in further[:2]:
        works('the team adds a vault', team.at('ann', *add, endpoint))
        team.vaults()
    fails_with('a fourth of seven is refused', team.at('ann', *add, further[2]), 'will not boot', 'is refused')
    team.vault_at = team.vaults()
    for place in 1, 2:
        team.new_host(place, build=build)
        if place == 1:
            fails_with('and so is a fourth of six', team.add_host(place), 'will not boot', 'is refused')
        shown = works('a replacement is forced', team.add_host(place, '--force'))
    ok('which leaves the secrets dormant', "to its customer's recovery key" in shown, shown)
    works('the customer accepts', bank.at('vault-list', 'accept', '--build', profile))
    works('its frozen secret comes back', bank.at('key', 'reshare', '--key', 'stopped', '--recovery', 'recovery.pem'))
    fails_with('and is still frozen', bank.at('key', 'recover', '--key', 'stopped'), 'frozen')
    bank.does('key', 'unfreeze', '--key', 'stopped')
    ok('until the customer unfreezes it', bank.reads('stopped'))


def moved():
    """Every vault moves to another address while a customer is away."""
    team = Operator()
    bank, clinic = Customer(team, 'bank').admit(), Customer(team, 'clinic').admit()
    works('the customer splits a secret', bank.split('db'))
    team.does('maintainer', 'repair', '--all')
    team.take_over_hosts()
    for place in range(4):
        old = team.hosts[place]
        team.hosts[place] = Host(len(vault_host.hosts) + 1, sealed=True)
        shown = works('a vault moves', team.at('ann', 'constellation', 'add', '--yes', team.hosts[place].endpoint,
                                               '--replace', team.vault_at[old.endpoint], *team.quorum()))
        ok('and the operator is warned', f'no vault takes over the address {old.endpoint}' in shown, shown)
        team.vaults()
        team.does('maintainer', 'repair', '--all')
        old.switch_off()
        if place < 3:
            works('another customer follows the vaults', clinic.at('status'))
    fails_with('and learns that its machines are stranded', clinic.at('status'), 'your machines cannot boot')
    fails_with("the first one's status says how to find the vaults", bank.at('status'), 'ask it for a new invitation')
    invitation = write('new.json', team.does('ann', 'team', 'invite', '--customer'))
    fails_with('a new folder needs a reply', team.at('stranger', 'join', invitation), 'needs --out')
    works("the customer's folder needs none", bank.at('join', invitation))
    ok('and reads its secret', bank.reads('db'))
    works('and its status is well', bank.at('status'))


def forged():
    """Anybody can encrypt a secret to a customer's recovery key."""
    team = Operator()
    bank = Customer(team, 'bank').admit('--recovery', 'recovery.pem')
    works('the customer splits a secret', bank.split('db'))
    rules = write('rules.json', bank.does('policy', 'new', 'secret'))
    recovery = '--recovery', 'recovery.pem'
    done = bank.at('key', 'recover', '--key', 'db', *recovery)
    ok('its recovery key opens that without a warning', (done.stdout, done.stderr) == ('a secret', ''), said(done))
    fails_with('but splits no secret again that has its shares',
               bank.at('key', 'reshare', '--key', 'db', *recovery, '--policy', rules), 'not dormant')
    Customer(team, 'other').join('--recovery', 'other.pem')
    for file, cause in ('other.pem', 'not the recovery key of this secret'), ('bank/owner.pem', 'is no recovery key'):
        fails_with(f'{file} opens nothing', bank.at('key', 'recover', '--key', 'db', '--recovery', file), cause)

    shutil.copytree('bank', 'forger')  # This stands for a program that writes the same descriptor without any key.
    os.remove('forger/keys/db.key')
    team.does('forger', 'key', 'split', '--name', 'db', input='planted')
    planted = shutil.copy('forger/keys/db.key', 'planted.key')
    team.does('forger', 'key', 'delete', '--key', 'db', '--yes')
    fails_with('a forged descriptor cannot be tracked', bank.at('key', 'track', '--name', 'x', planted),
               'need not track')
    fails_with('its copy is not split again', bank.at('key', 'reshare', '--key', planted, *recovery, '--policy', rules),
               'never confirmed')
    done = bank.at('key', 'recover', '--key', planted, *recovery)
    ok('and is output only with a warning', done.stdout == 'planted' and 'may have chosen' in done.stderr, said(done))
    moved = json.loads(read('bank/keys/db.key'))
    moved['descriptor']['recovery'] = json.loads(read(planted))['descriptor']['recovery']
    fails_with('a copy does not open in another descriptor',
               bank.at('key', 'recover', '--key', write('moved.key', json.dumps(moved)), *recovery), 'was altered')


def change_secrets(team, bank):
    """Each secret gets its last policy or state in another way."""
    bank.does('identity', 'new', '--out', 'manager.pem')
    first = bank.policy('secret', 'v1')
    for name in 'promoted', 'set', 'elsewhere', 'frozen', 'frozen-elsewhere', 'thawed', 'deleted', 'unknown', 'forced':
        works(f'the customer splits {name}', bank.split(name, '--policy', first))
    stale_share(team, bank, first)
    shutil.copytree(bank.folder, 'laptop')
    for folder, name in (bank.folder, 'promoted'), ('laptop', 'elsewhere'):
        team.does(folder, 'profile', 'stage', '--key', name, '--app', 'db', '--name', 'v2', bank.profile('v2'))
        team.does(folder, 'profile', 'review', '--key', name, '--out', name + '.review', 'v2')
        team.does(folder, 'profile', 'promote', '--key', name, '--reviewed', name + '.review', 'v2')
        team.does(folder, 'profile', 'retire', '--key', name, '--yes', 'db-v1')
        if folder == 'laptop':
            team.does(folder, 'key', 'freeze', '--key', 'frozen-elsewhere')
    bank.does('key', 'freeze', '--key', 'thawed')
    shutil.copytree(bank.folder + '/last-known', 'before-status')
    bank.at('status')
    # What follows is known only from the commands themselves.
    bank.does('key', 'unfreeze', '--key', 'thawed')
    bank.does('key', 'freeze', '--key', 'frozen')
    bank.does('key', 'delete', '--key', 'deleted', '--yes')
    bank.does('policy', 'set', '--key', 'set', '--yes', bank.policy('secret', 'v2'))
    shutil.copy('before-status/' + saved_as(bank, 'promoted'), bank.folder + '/last-known')
    os.remove(f'{bank.folder}/last-known/{saved_as(bank, "unknown")}')
    return first


def saved_as(bank, name):
    descriptor = json.loads(read(f'{bank.folder}/keys/{name}.key'))['descriptor']
    ids = descriptor['split_id'], descriptor['vaults'][0]['handle']
    return '-'.join(base64.urlsafe_b64decode(each + '==').hex() for each in ids) + '.json'


def readers(bank, name):
    key = f'{bank.folder}/keys/{name}.key'
    return [build for build in ('v1', 'v2') if bank.on_machine(build, 'key', 'recover', '--key', key).returncode == 0]


def stale_share(team, bank, first):
    """The folder has saved no policy yet, and one vault misses the retirement."""
    works('the customer splits stale', bank.split('stale', '--policy', first))
    bank.does('profile', 'stage', '--key', 'stale', '--app', 'db', '--name', 'v2', bank.profile('v2'))
    bank.does('profile', 'review', '--key', 'stale', '--out', 'stale.review', 'v2')
    bank.does('profile', 'promote', '--key', 'stale', '--reviewed', 'stale.review', 'v2')
    saved = f'{bank.folder}/last-known/{saved_as(bank, "stale")}'
    os.remove(saved)
    constellation.stop(next(iter(constellation.holders('stale', bank.folder))))
    bank.at('profile', 'retire', '--key', 'stale', '--yes', 'db-v1')
    retired = json.loads(read(saved))['policy']
    team.does('ann', 'dev', 'up', '--no-maintainer')
    bank.at('status')
    ok("that vault's share does not bring back the earlier policy",
       'db-v1' not in json.dumps(retired) and json.loads(read(saved))['policy'] == retired, read(saved))


def last_known():
    """A recovery uses the last policy and state, also when no share is left."""
    team = Operator()
    bank = Customer(team, 'bank').admit('--recovery', 'recovery.pem')
    first = change_secrets(team, bank)
    team.take_over_hosts()
    build, profile = next_build(team)
    announce(team, profile)
    for place in range(4):
        team.new_host(place, build=build)
        works('the operator forces a host', team.add_host(place, '--force'))
        team.at('maintainer', 'repair', '--all')
    bank.at('vault-list', 'accept', '--build', profile)

    def revive(name, *options):
        return bank.at('key', 'reshare', '--key', name, '--recovery', 'recovery.pem', *options)

    fails_with('an earlier policy is refused, with its builds', revive('promoted', '--policy', first),
               'admits db-v1, and drops v2')
    fails_with('so are other rules', revive('forced', '--policy', bank.policy(
        'secret', 'v1', '--auditor', 'manager.pem.pub')), 'same builds, but other rules')
    for name, builds in {'promoted': ['v2'], 'set': ['v2'], 'elsewhere': ['v2'], 'thawed': ['v1'], 'frozen': [],
                         'frozen-elsewhere': []}.items():
        shown = works(f'{name} comes back', revive(name))
        ok(f'for the builds {builds}', readers(bank, name) == builds and ('is frozen' in shown) == (not builds), shown)
    shown = works('another policy needs a decision',
                  revive('forced', '--policy', bank.policy('secret', 'v2'), '--force'))
    ok('which is shown', 'admits db-v1, and drops db-v1' in shown and readers(bank, 'forced') == ['v2'], shown)
    fails_with('a policy that is not known is not guessed', revive('unknown'), 'does not know')
    fails_with('nor is a given one taken unseen', revive('unknown', '--policy', first), 'admits db-v1')
    works('with a decision that secret comes back', revive('unknown', '--policy', first, '--force'))
    ok('frozen', readers(bank, 'unknown') == [])
    fails_with('a deleted secret stays deleted', revive('deleted'), 'STATE')


def guarded():
    """A customer's private keys are encrypted, and its approvers guard uses as a team's do."""
    team = Operator()
    os.environ['PLEIAD_PASSPHRASE_FILE'] = write('passphrase', 'a long passphrase\n')
    bank = Customer(team, 'bank').admit('--recovery', 'recovery.pem')
    bank.does('identity', 'new', '--out', 'manager.pem', '--no-passphrase')
    approver = '--approver', 'manager.pem.pub'
    for name, options, builds in ('guarded', approver, []), ('unattended', (*approver, '--unattended'), ['v1']):
        works(f'the customer splits {name}', bank.split(name, '--policy', bank.policy('secret', 'v1', *options)))
        ok(f'which the builds {builds} read without an approval', readers(bank, name) == builds)
    for folder in bank.folder, 'ann', 'nobody':
        for kind in 'disk', 'secret':
            rules = json.loads(team.does(folder, 'policy', 'new', kind, '--app', bank.profile('v1'), *approver))
            ok(f'{folder}: the approver of a {kind} guards uses and changes',
               rules['operations'][0]['when']['approvals'] == rules['mutability']['lifecycle_acts']['approvals'],
               rules)

    recover = 'key', 'recover', '--key', 'bank/keys/guarded.key', '--recovery', 'recovery.pem'
    ok('the passphrase opens the recovery key', bank.does(*recover) == 'a secret')
    fails_with('another does not', bank.at(*recover, env={'PLEIAD_PASSPHRASE_FILE': write('wrong', 'wrong')}),
               'recovery.pem', 'passphrase')
    write('bank/owner.pem', 'Bag Attributes\n    friendlyName: the key of the bank\nKey Attributes: <No Attributes>\n' +
          read('bank/owner.pem'))
    bank.at('key', 'delete', '--key', 'guarded', '--out', 'requests')
    Customer(team, 'plain').join('--recovery', 'plain.pem', '--no-passphrase')
    for folder, options in ('sole', ()), ('plain-sole', ('--no-passphrase',)):
        team.does(folder, 'constellation', 'init', *options)
        team.does(folder + '-user', 'identity', 'new', *options)
    for file in ('bank/owner.pem', 'recovery.pem', 'bank/requester.pem', 'sole/owner.pem', 'sole/operator.pem',
                 'sole-user/owner.pem'):
        ok(f'{file} is encrypted', '-----BEGIN ENCRYPTED PRIVATE KEY' in read(file))
    for file in ('plain/owner.pem', 'plain.pem', 'plain-sole/owner.pem', 'plain-sole/operator.pem',
                 'plain-sole-user/owner.pem'):
        ok(f'--no-passphrase leaves {file} in clear', read(file).startswith('-----BEGIN PRIVATE KEY'))


SCENARIOS = story, late, guards, majority, moved, forged, last_known, guarded
play({each.__name__: each for each in SCENARIOS}[sys.argv[1]], end)
