"""The secret of a customer, who is away once they have split it. Only histories with sealed vaults have it."""
import json
import shutil

from harness import simulator_control as control
from harness.reference import read, write
from listed_things import ALL_THINGS
from operators import node_of
from things import Thing, decoded


class CustomersSecret(Thing):
    """Each has its own customer. No command runs in that customer's folder after the split."""
    is_rebuilt = names_its_vaults = needs_roster = is_customers = True
    is_teams = False

    def __init__(self, *args):
        super().__init__(*args)
        self.admitter, self.user = self.user, self.team.new_name('customer')

    def descriptor(self):
        return json.loads(read(f'{self.user}/keys/{self.name}.key'))['descriptor']

    def create(self):
        team, reply = self.team, self.user + '.json'
        invitation = write(team.new_name('invitation'), team.does(self.admitter, 'team', 'invite', '--customer'))
        team.does(self.user, 'join', invitation, '--out', reply)
        team.change_roster(self.admitter, 'team', 'add', reply)
        team.does(self.user, 'key', 'split', '--name', self.name, input=self.use())
        self.label = f'{self.user}/{self.name}-{decoded(self.descriptor()["split_id"]).hex()[:8]}'

    def follow_up(self, admin):
        """A colleague has completed the admission, so this administrator's folder has yet to get that roster."""
        self.team.does(admin, 'team', 'show')

    def use(self):
        return 'the secret of ' + self.name

    def returning(self):
        """A new copy of the customer's folder, which knows nothing that has happened since the split."""
        return shutil.copytree(self.user, self.team.new_name('returning'))

    def attempt(self, who, key=None):
        return self.team.does(who, 'key', 'recover', '--key', key or self.name)

    def verify(self, result):
        self.expect(self.attempt(self.returning()), result)

    def verify_halves(self, *halves):
        """The customer's own status must be well, and the secret must open without each of these lists of hosts.
        Those fall silent only once they are asked for a share, so that they still confirm the roster."""
        folder = self.returning()
        reader = node_of(folder)
        self.team.does(folder, 'status')
        for hosts in halves:
            for host in hosts:
                control.arm(f'partition on={host.node} to={reader} for=600000 when={reader} '
                            f'at=send:{host.node}:*:/v1/keys/*')
            try:
                self.expect(self.attempt(folder), self.results[0])
            finally:
                control.end_faults()


# The short histories draw from ALL_THINGS, and their vaults are unlockable.
KNOWN_THINGS = {**ALL_THINGS, 'customers-secret': (CustomersSecret, '')}
