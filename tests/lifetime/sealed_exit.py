#!/usr/bin/python3
"""Keys leave the sealed vaults of an earlier release, as UPGRADING.md describes. TAP.

    sealed_exit.py customer LAST NEW       a customer's disk leaves the last release's vaults
    sealed_exit.py older OLDER LAST NEW    a team's keys leave vaults that are older still

The arguments are build folders, and the first one founds the team. released.sh runs both.
"""
import os
import sys

BUILDS = list(map(os.path.realpath, sys.argv[2:]))
os.environ['PLEIAD'] = BUILDS[0] + '/tools/pleiad'
sys.dont_write_bytecode = True
from harness.customers import Customer, Operator, fails_with  # noqa: E402
from harness.reference import end, ok, play, works, write  # noqa: E402
from harness.vault_host import Host  # noqa: E402

TYPES = 'ed25519', 'p256'  # a threshold key and replicas


class Team(Operator):
    """People run the programs of the build folder `installed`. A customer's machine keeps its measured program."""
    installed = BUILDS[0]

    def __init__(self):
        super().__init__()
        for kind in TYPES:
            self.does('ann', 'key', 'create', '--type', kind, '--name', kind)
        self.does('ann', 'key', 'split', '--name', 'db', input='a secret')
        self.public = {kind: self.does('ann', 'key', 'public', '--key', kind) for kind in TYPES}

    def program_of(self, who, *args):
        return self.installed + '/tools/pleiad'

    def vault_build(self, folder):
        program = folder + '/daemons/vaultd/pleiad-vaultd-sim'
        profile = self.does('ann', 'sim', 'measure', '--as', 'vault', '--', program)
        return program, write(self.new_name('profile'), profile)

    def move_host(self, place, build, profile):
        """The steps of the guide, for a sealed vault that still runs."""
        old, new = self.hosts[place], Host(max(host.number for host in self.hosts) + 1, build=build, sealed=True)
        source = self.vaults()[old.endpoint]
        self.does('ann', 'constellation', 'add', '--yes', new.endpoint, '--succeeds', source, '--build', profile,
                  *self.quorum())
        target = self.vaults()[new.endpoint]
        self.does('ann', 'key', 'hand-over', '--all', '--from', source, '--to', target)
        self.does('ann', 'constellation', 'remove', source, '--successor', target, '--yes', *self.quorum())
        old.switch_off()
        self.hosts[place] = new

    def check_keys(self, when):
        for kind in TYPES:
            signature = write('signature', os.fsencode(self.does('ann', 'sign', '--key', kind, input='text')))
            works(f'{when}, the {kind} key signs',
                  self.at('ann', 'verify', '--key', kind, '--signature', signature, input='text'))
            ok('and is the same key', self.does('ann', 'key', 'public', '--key', kind) == self.public[kind])
        ok('the secret opens', self.does('ann', 'key', 'recover', '--key', 'db') == 'a secret')


def customer(_, new):
    team = Team()
    bank = Customer(team, 'bank').admit('--recovery', 'recovery.pem')
    works('the customer gets a disk', bank.format('app', bank.grant(bank.policy('disk', 'app')), 'data'))
    team.does('maintainer', 'repair', '--all')
    team.take_over_hosts()
    team.installed = new
    team.check_keys('with the new programs')
    build, profile = team.vault_build(new)
    team.does('ann', 'constellation', 'update', '--build', profile, *team.quorum())
    works('the customer accepts the new build', bank.at('vault-list', 'accept', '--build', profile))
    for place in range(len(team.hosts)):
        team.new_host(place, build=build)
        works('the operator replaces a host', team.add_host(place))
        team.does('maintainer', 'repair', '--all')
        works(f'with {place + 1} new hosts, the unchanged machine opens its disk', bank.open('app', 'data'))
    team.check_keys('without any released vault')
    for who in 'ann', bank.folder:
        works(f'the status of {who} finds no problem', team.at(who, 'status'))


def older(oldest, last, new):
    team = Team()
    team.take_over_hosts()
    team.installed = new
    for command in ('status',), ('key', 'recover', '--key', 'db'), ('sign', '--key', 'p256'):
        fails_with(f'`{command[0]}` names the way forward', team.at('ann', *command, input='text'),
                   'vault is older than release 0.6.0', 'UPGRADING.md')
    team.installed = last
    for place in range(len(team.hosts)):
        team.move_host(place, *team.vault_build(last))
    team.installed = new
    team.check_keys('after the move')
    works('the new programs upgrade the team', team.at('ann', 'team', 'upgrade', *team.quorum()))
    for place in range(len(team.hosts)):
        team.move_host(place, *team.vault_build(new))
    team.check_keys('in the new vaults')
    team.installed = oldest
    for command in ('constellation', 'status'), ('key', 'recover', '--key', 'db'), ('sign', '--key', 'p256'):
        fails_with(f'an older `{command[0]}` learns the way forward', team.at('ann', *command, input='text'),
                   'program is older than release 0.6.0', 'UPGRADING.md')


play(lambda: {'customer': customer, 'older': older}[sys.argv[1]](*BUILDS), end)
