"""The steps that year.py takes, on a development constellation."""
from harness.updates import REBOOT, new_build

from harness.desks import does, join, pleiad, stop, vaults, write


def send_parts(first, second, *options):
    for custodian in first, second:
        custodian.join()
        custodian.does('constellation', 'recover', '--yes', *options)


def replace(count):
    lost = list(vaults().values())[:count]
    for vault in lost:
        stop(vault['vault_id'])
    pleiad('dev', 'up', *[word for vault in lost for word in ('--replace', str(vault['number']))])


class Simulator:
    def set_up(self, custodians):
        pleiad('team', 'init', 'ann', '--no-passphrase')
        pleiad('dev', 'up', '--witnesses')
        pleiad('team', 'add', *(custodian.reply() for custodian in custodians))
        write('invitation.json', pleiad('team', 'invite'))
        pleiad('team', 'add', '--role', 'admin', '--quorum', '1', join('ben'), join('cy'))
        for custodian in custodians:
            custodian.join()

    def change_team(self, admin, *args):
        does(admin, 'team', *args)

    def update(self):
        new_build()
        self.accept()

    def power_cut(self):
        for vault_id in vaults():
            stop(vault_id)
        pleiad('dev', 'up')

    def surprise(self, count):
        new_build()
        pleiad('dev', 'update', *[vault['endpoint'] for vault in vaults().values()][:count])

    def accept(self):
        pleiad('constellation', 'update', '--build', 'next.profile', '--run', REBOOT)

    def open_locked(self, first, second):
        pleiad('constellation', 'update', '--build', 'next.profile', '--out', 'roster.json')
        send_parts(first, second, '--roster', 'roster.json')

    def new_laptop(self):
        """The folder holds the simulated machines, so it stays."""

    def replace_one(self):
        replace(1)
        pleiad('repair', '--all')

    def replace_two(self):
        replace(2)
        pleiad('repair', '--all')

    def back_up(self):
        pleiad('constellation', 'backup', 'backups')

    def restore(self, first, second):
        replace(4)
        send_parts(first, second, '--backup', 'backups')
        pleiad('constellation', 'confirm')
        pleiad('repair', '--all')

    def check_end(self):
        """The simulator has nothing of its own to check."""
