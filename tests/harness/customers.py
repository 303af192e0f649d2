"""An operator with sealed vaults, and its customers."""
import json
import os
import re
import shutil

from harness import vault_host
from harness.reference import Reference, ok, said, until, write
from harness.vault_host import HOME, Host


class Operator(Reference):
    def __init__(self):
        super().__init__('--sealed')

    def vaults(self):
        """The id at each address, once all vaults serve."""
        until(lambda: self.at('ann', 'constellation', 'status').returncode == 0)
        listed = json.loads(self.does('ann', 'constellation', 'status', '--json'))['vaults']
        return {vault['endpoint']: vault['vault_id'] for vault in listed}

    def take_over_hosts(self):
        super().take_over_hosts()
        self.vault_at = self.vaults()

    def new_host(self, place, sealed=True, build=None):
        """Puts an empty host at the address of this one."""
        old = self.hosts[place]
        old.switch_off()
        self.hosts[place] = Host(len(vault_host.hosts) + 1, old.endpoint, build, sealed=sealed)

    def add_host(self, place, *options):
        """Has the new host succeed the vault that was at its address. Returns the finished command."""
        endpoint = self.hosts[place].endpoint
        done = self.at('ann', 'constellation', 'add', '--yes', endpoint, '--replace', self.vault_at[endpoint],
                       *options, *self.quorum())
        if done.returncode == 0:
            self.vault_at = self.vaults()
        return done


def next_build(team, name='next'):
    """A vault program with another measurement, and the file of its profile."""
    build = os.path.abspath(shutil.copy(vault_host.program('pleiad-vaultd-sim'), name + '-vaultd'))
    with open(build, 'ab') as program:
        program.write(name.encode())
    return build, write(name + '.profile', team.does('ann', 'sim', 'measure', '--as', 'vault', '--', build))


def fails_with(what, done, *patterns):
    text = ' '.join(said(done).split())
    ok(what, done.returncode != 0 and all(re.search(pattern, text) for pattern in patterns), said(done))


class Customer:
    def __init__(self, operator, name):
        self.operator, self.name = operator, name
        self.folder, self.reply, self.anchor = name, name + '.json', name + '-anchor.json'

    def at(self, *args, **more):
        return self.operator.at(self.folder, *args, **more)

    def does(self, *args, **more):
        return self.operator.does(self.folder, *args, **more)

    def join(self, *options):
        invitation = write('invitation.json', self.operator.does('ann', 'team', 'invite', '--customer'))
        declines = () if '--recovery' in options else ('--recovery=none',)
        self.does('join', '--out', self.reply, invitation, *options, *declines)
        write(self.anchor, self.does('identity', 'anchor'))
        return self

    def admit(self, *options):
        self.join(*options)
        self.operator.does('ann', 'team', 'add', self.reply, *self.operator.quorum())
        return self

    def key(self):
        return self.does('identity', 'show').split()[1]

    def profile(self, build):
        """The file of the profile of a machine that has this customer's anchor."""
        return write(f'{self.name}-{build}.profile', self.operator.does(
            'ann', 'sim', 'measure', '--as', build, '--measured', self.anchor, '--', self.operator.program))

    def policy(self, kind, build, *options):
        return write(self.operator.new_name('policy'),
                     self.does('policy', 'new', kind, '--app', 'db=' + self.profile(build), *options))

    def grant(self, policy):
        return write(self.operator.new_name('grant'), self.does('grant', 'issue', '--policy', policy))

    def on_machine(self, build, *args, collateral=True, **more):
        """Runs a command on a machine that has just booted, and so has no files from earlier commands."""
        folder = self.operator.new_name('machine')
        os.makedirs(folder + '/authority/collateral', 0o700)
        shutil.copy(HOME + '/authority/root.pem', folder + '/authority')
        if collateral:
            shutil.copytree(HOME + '/authority/collateral', folder + '/authority/collateral', dirs_exist_ok=True)
        return self.operator.at(folder, 'sim', 'run', '--socket', HOME + '/machine-0/simd.sock', '--as', build,
                                '--measured', self.anchor, '--', self.operator.program, *args, '--anchor', self.anchor,
                                **more)

    def format(self, build, grant, name):
        return self.on_machine(build, 'luks', 'format', '--grant', grant, '--name', name, '--size', '17',
                               self.disk(name))

    def open(self, build, name, **more):
        return self.on_machine(build, 'luks', 'open', '--key', name, self.disk(name), **more)

    def disk(self, name):
        return f'{self.name}-{name}.img'

    def split(self, name, *options, text='a secret'):
        return self.at('key', 'split', '--name', name, *options, input=text)

    def reads(self, name, text='a secret'):
        done = self.at('key', 'recover', '--key', name)
        return done.returncode == 0 and done.stdout == text
