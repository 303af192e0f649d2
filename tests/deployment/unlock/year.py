#!/usr/bin/python3
"""A year in operation: updates, a power cut, lost people and lost hosts, while an application keeps an agent busy.

usage: year.py simulator|hosts KEYS UPDATES

With `hosts`, it follows the deployment guide in new PID, mount and network namespaces, which end with the test.
As in that guide, two administrators are the quorum, and a maintainer does the repairs and takes the backups.
"""
import base64
import os
import shutil
import sys
from contextlib import contextmanager

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.serialization import load_pem_public_key

from harness import hosts

ON_HOSTS, KEYS, UPDATES = sys.argv[1] == 'hosts', int(sys.argv[2]), int(sys.argv[3])
if ON_HOSTS:
    hosts.isolate()
os.environ['VAULTD'] = os.path.abspath(os.environ['VAULTD'])
from guide_hosts import Hosts  # noqa: E402
from harness.custodians import Custodian, end, keyring, ok, play, pleiad, refused, said, until, write  # noqa: E402
from simulator import Simulator  # noqa: E402
from harness.updates import all_serve, states  # noqa: E402

from harness.application import HELLO, Application  # noqa: E402
from harness.desks import Agent, at, does, join, key_of  # noqa: E402


class Estate:
    """The keys, what they produced on the first day, and the application that uses them."""

    def __init__(self):
        typed = range(KEYS * 9 // 20)
        self.signers, self.ciphers = [f'signer-{i}' for i in typed], [f'data-{i}' for i in typed]
        self.secrets = [f'secret-{i}' for i in range(KEYS - 2 * len(typed))]
        for purpose, kind, names in ('signing', 'ed25519', self.signers), ('encryption', 'aes256_gcm', self.ciphers):
            write('policy.json', pleiad('policy', 'new', purpose, '--client', 'app'))
            for name in names:
                pleiad('key', 'create', '--type', kind, '--name', name, '--policy', 'policy.json')
        for name in self.secrets:
            pleiad('key', 'split', '--name', name, '-k', '2', '-n', '4', input=name)
        self.agent = Agent('agent', '--dir', 'app')
        self.public = {name: load_pem_public_key(pleiad('key', 'public', '--key', name).encode())
                       for name in self.signers}
        ok('the application signs with every key', all(map(self.signs, self.signers)))
        self.ciphertexts = [self.agent.put('encrypt/' + name, plaintext=HELLO)[1]['ciphertext']
                            for name in self.ciphers]
        self.application = Application(self.agent, self.ciphers, self.signers)

    def signs(self, name):
        """A threshold key's signatures differ each time, so this verifies one with the first day's public key."""
        signature = self.agent.put('sign/' + name, input=HELLO)[1].get('signature', '')
        try:
            self.public[name].verify(base64.b64decode(signature.split(':')[-1]), base64.b64decode(HELLO))
        except InvalidSignature:
            return False
        return True

    def damage(self):
        drill = at('ann', 'drill', '--all')
        return [name for name in self.signers if not self.signs(name)] + \
            [name for name, text in zip(self.ciphers, self.ciphertexts)
             if self.agent.put('decrypt/' + name, ciphertext=text)[1].get('plaintext') != HELLO] + \
            [name for name in self.secrets if at('ann', 'key', 'recover', '--key', name).stdout != name] + \
            ([said(drill)] if drill.returncode else [])

    @contextmanager
    def event(self, name, outage=False):
        """Calls may fail only in an outage, in which fewer than three vaults run."""
        yield
        ok(f'{name}: all vaults serve', all_serve(), states())
        failures = self.application.failures
        if outage:
            until(self.application.has_recovered)
        ok(f'{name}: the application ' + ('goes on by itself' if outage else 'has had no failed call'),
           self.application.goes_on(), len(failures), *failures[:3])
        failures.clear()
        damage = self.damage()
        ok(f'{name}: every key works and has all its copies', not damage, damage)


def leaver(site):
    site.change_team('ann', 'remove', 'cy')
    refused('the leaver can change nothing', at('cy', 'key', 'freeze', '--key', 'signer-0'))


def lost_laptop(site):
    shutil.copytree('.pleiad', 'found', ignore=shutil.ignore_patterns('*.sock', 'vault-*'))
    if ON_HOSTS:
        shutil.rmtree('.pleiad')
    else:
        for name in key_of('ann'), key_of('ann') + '.pub':
            os.remove(name)
    pleiad('join', write('invitation.json', does('ben', 'team', 'invite')), '--no-passphrase')
    site.change_team('ben', 'add', f'ann={key_of("ann")}.pub')
    site.new_laptop()
    refused('the finder of the laptop gets nothing', at('found', 'key', 'recover', '--key', 'secret-0'))


def test():
    dee, eli, fay = custodians = Custodian('Dee'), Custodian('Eli'), Custodian('Fay')
    keyring('custodians.asc', *custodians)
    site = Hosts() if ON_HOSTS else Simulator()
    site.set_up(custodians)
    site.change_team('ann', 'add', join('app'))
    estate = Estate()
    others = [
        ('a power cut', True, site.power_cut),
        ('a surprise update of one host', False, lambda: surprise(site, 1, site.accept)),
        ('a surprise update of all hosts', True, lambda: surprise(site, 4, lambda: site.open_locked(dee, eli))),
        ('a dead host', False, site.replace_one),
        ('a lost laptop', False, lambda: lost_laptop(site)),  # while Ben and Cy can still form a quorum
        ('a leaver', False, lambda: leaver(site)),
        ('two dead hosts', True, site.replace_two),
        ('a restore', True, lambda: (site.back_up(), site.restore(fay, dee))),
    ]
    updates = [(f'update {month + 1}', False, site.update) for month in range(UPDATES)]
    while updates or others:
        for name, outage, happen in [events.pop(0) for events in (updates, others) if events]:
            with estate.event(name, outage):
                happen()
    ok(f'the agent has served {estate.application.rounds} rounds without a restart', estate.application.end())
    for command in ('audit', 'verify'), ('key', 'describe'):
        done = at('ann', *command, '--key', 'signer-0')
        ok(f'{" ".join(command)} finds the restored copies', done.returncode == 0, said(done))
    site.check_end()


def surprise(site, count, remedy):
    site.surprise(count)
    ok(f'{count} of the vaults are locked', until(lambda: states().count('locked') == count), states())
    remedy()


play(test, end)
