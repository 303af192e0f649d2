"""People with their own GnuPG and real keys, in the test's private folder."""
import os
import subprocess

from harness import shard_sender as sender
from harness.e2e_scene import path

LONG_AGO = ('--faked-system-time', '20200101T000000!')
ALGORITHMS = {'ed25519': ('ed25519', 'cv25519'), 'rsa': ('rsa2048', 'rsa2048'), 'nist': ('nistp256', 'nistp256')}
homes = []


def write(name, data):
    os.makedirs(os.path.dirname(name) or '.', exist_ok=True)
    with open(name, 'wb') as f:
        f.write(data if isinstance(data, bytes) else data.encode())
    return name


class Home:
    """An empty GnuPG."""

    def __init__(self, name):
        self.name, self.home = name, path('gnupg-' + name)
        os.mkdir(self.home, 0o700)
        write(self.home + '/gpg.conf', 'disable-dirmngr\ntrust-model always\n')
        write(self.home + '/gpg-agent.conf', 'disable-scdaemon\ns2k-count 65536\n')
        homes.append(self.home)

    def gpg(self, *args, **more):
        return sender.gpg(self.home, *args, **more)


class Holder(Home):
    """A key made in 2020, with `subkeys` for encryption."""

    def __init__(self, name, kind='ed25519', expires='never', subkeys=1, usage='sign'):
        super().__init__(name)
        made = self.generate('--quick-generate-key', f'{name} <{name.lower()}@example.org>', ALGORITHMS[kind][0], usage,
                             expires)
        self.fingerprint = made.stdout.decode().split('KEY_CREATED')[1].split()[1]
        for _ in range(subkeys):
            self.generate('--quick-add-key', self.fingerprint, ALGORITHMS[kind][1], 'encr', 'never')

    def generate(self, *args):
        return self.gpg(*LONG_AGO, '--status-fd', '1', '--passphrase', '', *args)

    def cert(self):
        return self.gpg('--export', '--armor', self.fingerprint).stdout.decode()


def keyring(name, *holders):
    return write(name, ''.join(h.cert() for h in holders))


def stop_agents():
    for home in homes:
        subprocess.run(['gpgconf', '--homedir', home, '--kill', 'gpg-agent'])
        subprocess.run(['gpgconf', '--homedir', home, '--remove-socketdir'], capture_output=True)


def custodians_replies(team, *names):
    """Each of these people gets a GnuPG, and answers a Reference's invitation as a custodian. Returns the files."""
    invitation = write('invitation.json', team.does('ann', 'team', 'invite'))
    for name in names:
        team.does(name.lower(), 'join', invitation, '--no-passphrase', '--custodian', '--out', name.lower() + '.reply',
                  env={'GNUPGHOME': Holder(name).home})
    return [name.lower() + '.reply' for name in names]
