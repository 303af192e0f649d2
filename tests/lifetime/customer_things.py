"""The secret of a customer, who is away once they have split it. Only histories with sealed vaults have it."""
import json
import shutil

from harness import simulator_control as control
from harness.reference import read, write
from listed_things import ALL_THINGS
from operators import node_of
from things import Thing, decoded
from undo_things import UNDO_THINGS
from user_model import ACTIVE, STRANDED


class CustomersSecret(Thing):
    """Each has its own customer. After the split, that customer's folder is used only to answer an announcement."""
    is_rebuilt = names_its_vaults = needs_roster = is_customers = True
    is_teams = False

    def __init__(self, *args):
        super().__init__(*args)
        self.admitter, self.user = self.user, self.team.new_name('customer')
        self.has_recovery_key = '--recovery' in self.options
        self.recovery = ('--recovery', self.user + '-recovery.pem') if self.has_recovery_key else ('--recovery=none',)
        self.accepted, self.hosts = set(), set()  # vault builds, and the hosts that have a share
        self.addresses = set()  # those of the customer's invitation

    def descriptor(self):
        return json.loads(read(f'{self.user}/keys/{self.name}.key'))['descriptor']

    def invitation(self):
        team = self.team
        admin = self.admitter if self.admitter in team.admins else team.admins[0]
        return write(team.new_name('invitation'), team.does(admin, 'team', 'invite', '--customer'))

    def create(self):
        team, reply = self.team, self.user + '.json'
        team.does(self.user, 'join', self.invitation(), '--out', reply, *self.recovery)
        self.accepted, self.addresses = team.listed_builds(), {host.endpoint for host in team.hosts}
        team.change_roster(self.admitter, 'team', 'add', reply)
        team.does(self.user, 'key', 'split', '--name', self.name, input=self.use())
        self.note_split()

    def note_split(self):
        self.state, self.hosts = ACTIVE, set(self.team.hosts)
        self.label = f'{self.user}/{self.name}-{decoded(self.descriptor()["split_id"]).hex()[:8]}'

    def follow_up(self, admin):
        """A colleague has completed the admission, so this administrator's folder has yet to get that roster."""
        self.team.does(admin, 'team', 'show')

    def use(self):
        return 'the secret of ' + self.name

    def returning(self):
        """A new copy of the customer's folder, which knows nothing that has happened since they last used it."""
        return self.connected(shutil.copytree(self.user, self.team.new_name('returning')))

    def at_home(self):
        return self.connected(self.user)

    def connected(self, folder):
        """A customer needs a new invitation once no vault runs at an address of the old one."""
        if not self.addresses & {host.endpoint for host in self.team.hosts if host.process}:
            self.team.does(folder, 'join', self.invitation())
        return folder

    def accepted_hosts(self):
        return {host for host in self.team.hosts if host.build in self.accepted}

    def has_answered(self):
        return self.team.listed_builds() <= self.accepted

    def is_whole(self):
        return self.hosts == set(self.team.hosts)

    def lose_share(self, host):
        self.hosts.discard(host)
        if len(self.hosts) < self.threshold():
            self.state = STRANDED

    def accept(self):
        profiles = [word for profile in self.team.announced.values() for word in ('--build', profile)]
        self.team.does(self.at_home(), 'vault-list', 'accept', *profiles)
        self.accepted |= self.team.listed_builds()

    def revive(self):
        self.team.does(self.user, 'key', 'reshare', '--key', self.name, *self.recovery)
        self.note_split()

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
KNOWN_THINGS = {**ALL_THINGS, **UNDO_THINGS, 'customers-secret': (CustomersSecret, ''),
                'recoverable-secret': (CustomersSecret, '--recovery')}
