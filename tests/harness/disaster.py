"""A team with custodians whose vaults get lost. Run the test with play(test, end) from here."""
import glob
import json
import os
import subprocess

from harness.custodians import (PLEIAD, Custodian, appoint, desks, end, key_of, ok, play, pleiad, read,  # noqa: F401
                                refused, roster, run, said, sign, three, until, write)
from harness.reference import CUSTODIANS, HOME, Reference

BEN = '--sign-with', HOME + '/ben/identity.pem'
APP = '--as', 'billing', '--measured', 'anchor.json', '--', PLEIAD
stop, vaults = desks.stop, desks.vaults


class ReferenceCustodian(Custodian):
    """Has the GnuPG and the folder that `pleiad dev up` made."""

    def __init__(self, name, fingerprint):
        self.name, self.fingerprint, self.folder = name, fingerprint, desks.folder(name)
        self.home = os.path.abspath(self.folder + '/gnupg')
        self.env = {'GNUPGHOME': self.home, 'PLEIAD_HOME': self.folder}


def deploy(*options, team=Reference):
    """Starts the reference deployment, and returns its three custodians."""
    desks.folders.update(team(*options).folders)
    fingerprints = {custodian['name']: custodian['fingerprint'] for custodian in roster()['custodians']}
    return [ReferenceCustodian(name, fingerprints[name]) for name in CUSTODIANS]


def ann(*args, **more):
    return run(PLEIAD, *args, **more)


def backup(folder='backups', *options):
    """Returns the path of the new backup."""
    return json.loads(pleiad('constellation', 'backup', folder, '--json', *options))[0]['backup']


def verify(folder):
    return run(PLEIAD, 'constellation', 'backup', '--verify', folder, env={'PLEIAD_HOME': 'nowhere'})


def files(path):
    return sorted(glob.glob(path + '/*.backup'))


def lose(vault_ids, *custodians):
    """Stops these vaults, and replaces them by new ones."""
    numbers = [str(vaults()[vault_id]['number']) for vault_id in vault_ids]
    for vault_id in vault_ids:
        stop(vault_id)
    pleiad('dev', 'up', *[word for number in numbers for word in ('--replace', number)],
           '--sign-with', key_of('ben'))
    for custodian in custodians:
        custodian.join()


def recover(custodian, folder='backups', *options, **more):
    return custodian.at('constellation', 'recover', '--backup', folder, '--yes', *options, **more)


def statuses():
    return [desks.http(vault['endpoint'], '/v1/restore') for vault in roster()['vaults']]


def untouched():
    return not any('parts' in status for status in statuses())


def create(name, kind='ed25519', *options):
    pleiad('key', 'create', '--type', kind, '--name', name, *options)


def split(name, *options):
    pleiad('key', 'split', '--name', name, '-k', '2', '-n', '3', *options, input='the secret of ' + name)


def signature(name, member='ann'):
    return desks.at(member, 'sign', '--key', name, '--json', input='text').stdout


def recovers(name, member='ann', key=None):
    return desks.at(member, 'key', 'recover', '--key', key or name).stdout == 'the secret of ' + name


def binary(*args, data):
    return subprocess.run([PLEIAD, *args], input=data, capture_output=True, timeout=120).stdout


def approved(op, name, *options):
    request = f'{op}-{os.path.basename(name)}-{len(os.listdir())}'
    pleiad('approval', 'request', '--op', op, '--key', name, *options, '--out', request)
    desks.does('ben', 'approval', 'sign', '--yes', request, '--out', request + '.signed')
    return '--approval', request + '.signed'


def fresh_desk(name):
    pleiad('join', write(name + '.json', pleiad('team', 'invite')), '--dir', name, '--identity', key_of('ann'))
    return name


def luks(verb, *args):
    return ann('sim', 'run', *APP, 'luks', verb, '--anchor', 'anchor.json', 'disk.img', *args)


def format_disk():
    pleiad('team', 'anchor', '--out', 'anchor.json')
    write('billing.profile', pleiad('sim', 'measure', *APP))
    desks.change('add', '--policy', write('disk.json', pleiad('policy', 'new', 'disk', '--app', 'billing.profile')),
                 'disk')
    ok('an application formats a disk', luks('format', '--grant', 'disk.json').returncode == 0)
