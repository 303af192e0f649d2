"""The same deployment, set up with the commands of release 0.2.0, which has neither `dev up --team` nor `key track`."""
import os
import shutil

from operators import Operators
from harness.reference import AGENTS, ANCHOR, APP, HOME, PLEIAD, Host, policy, write
from harness.vault_host import program, start_machine
from harness.agents import must


class ByHand(Operators):
    """It has no custodians, and so no backups."""
    rebuilds = False

    def set_up(self):
        self.does('ann', 'team', 'init', 'ann', '--no-passphrase')
        must(program('pleiad-simd'), '--new-authority', HOME + '/authority')
        start_machine(0)
        self.hosts = [Host(number) for number in range(1, 5)]
        self.does('ann', 'constellation', 'add', '--yes', *[host.endpoint for host in self.hosts])
        self.does('ann', 'team', 'add', '--role', 'creator', '--group', 'agents', *self.members(*AGENTS))
        for folder in self.folder(APP), HOME + '/policies':
            os.mkdir(folder, 0o700)
        shutil.copytree(HOME + '/authority', self.folder(APP) + '/authority')
        write('billing.profile', self.does('ann', 'sim', 'measure', '--as', APP, '--measured', ANCHOR, '--', PLEIAD))
        agents, app = ('--client', 'agents'), ('--app', 'billing.profile')
        for kind, users in ('kv', agents), ('transit', agents), ('disk', app), ('encryption', app):
            write(policy(kind), self.does('ann', 'policy', 'new', kind, *users))
            self.does('ann', 'team', 'add', '--policy', policy(kind), kind)
        self.does('ann', 'team', 'add', '--role', 'admin', '--quorum', '2', *self.members('ben', 'cy'), *self.quorum())
        self.await_vaults()

    def members(self, *names):
        return [f'{name}={self.join(name)}' for name in names]

    def track(self, admin, *what):
        """This release cannot be told about a descriptor that is kept elsewhere."""
