#!/usr/bin/python3
"""A team whose vaults and applications all run under gramine-direct, from the packaged manifests.

The vaults are pleiad-vaultd-sim, because a verifier refuses a vault that states `sgx` and has simulated evidence.
That program has the objects of pleiad-vaultd, and states `sim-sgx` here.
The applications use the production library."""
import json
import os
import select

from enclave_hosts import (EnclaveApplication, EnclaveHost, begin_team, build_enclave, measurement_of,
                           play_under_gramine)
from harness.agents import free_port, ok, path, read, until
from harness.reference import HANG_S, HOME, Reference, said, works
from harness.vault_host import start_machine


class Team(Reference):
    def set_up(self):
        self.admins, self.folders = ['ann', 'ben'], {'ann': HOME}
        self.enclave = build_enclave('first', 'pleiad-vaultd-sim')
        endpoints = [f'localhost:{free_port()}' for _ in range(4)]
        self.does('ben', 'identity', 'new', '--no-passphrase', '--out', 'ben.pem')
        begin_team('--admin=ben=ben.pem.pub', '--hosts', ','.join(endpoints), '--invite', 'team.json')
        self.does('ben', 'join', 'team.json', '--identity', 'ben.pem', '--out', 'ben.reply')
        start_machine(0)
        self.hosts = [EnclaveHost(number, self.enclave, endpoint) for number, endpoint in enumerate(endpoints, 1)]

    def quorum(self, admin='ann'):
        return '--sign-with', 'ben.pem'

    def approved(self, name, *request, **more):
        """Ann asks, and Ben approves."""
        asked = self.at('ann', *request, **more)
        waiting = json.loads(self.does('ben', 'approve', '--json'))
        if ok(name + ': Ann asks', len(waiting) == 1, said(asked), waiting):
            works(name + ': Ben approves', self.at('ben', 'approve', waiting[0]['id'], '--yes'))

    def spare(self):
        self.hosts.append(EnclaveHost(len(self.hosts) + 1, self.enclave))
        return self.hosts[-1]

    def vaults(self):
        return json.loads(self.at('ann', 'constellation', 'status', '--json').stdout)['vaults']

    def all_serve(self):
        return until(lambda: [vault['state'] for vault in self.vaults()] == ['serving'] * 4)


def signs(name, signer):
    signer.stdin.write('\n')
    signer.stdin.flush()
    line = signer.stdout.readline() if select.select([signer.stdout], [], [], HANG_S)[0] else 'no answer'
    ok(name, line.split() == ['signed', 'signed'], line, read('app.log'))


def found(team):
    team.does('ann', 'team', 'found', '--yes', 'ben.reply', '--measurement', measurement_of(team.enclave))
    works('two administrators found a team', team.at('ben', 'approve', 'found.json', '--yes'))
    ok('its four vaults serve, and find each other by name', team.all_serve(), team.vaults())
    team.does('ann', 'team', 'anchor', '--out', 'anchor.json')


def admit(team, application, *arguments):
    name, template = application.name, application.name + '-signing.json'
    team.does('ann', 'policy', 'new', 'signing', '--application', name, '--out', template)
    team.does('ann', 'team', 'add', '--policy', template, name + '-signing', *team.quorum())
    profile = application.build(['anchor.json', template], *arguments)
    team.does('ann', 'profile', 'promote', '--app', name, '--name', name + '-v1', profile, *team.quorum())


def example(team):
    shop = EnclaveApplication('shop', os.environ['SHOP'])
    admit(team, shop, 'serve', shop.folder)
    team.approved("the shop's secret", 'key', 'split', '--application', 'shop', '--name', 'api-token', input='token')
    printed = shop.start().communicate('order-1\n', HANG_S)[0]
    ok('examples/shop.c serves an order', 'order-1 has a key and a receipt, and the token has 5 bytes' in printed,
       printed, read('shop.log'))
    with open(shop.directory / 'anchor.json', 'a') as anchor:
        anchor.write('\n')
    altered = shop.start()
    printed = altered.communicate('order-2\n', HANG_S)[0]  # Gramine sends the standard error here too
    ok('but not with an anchor that its host has altered',
       altered.returncode == 1 and 'anchor.json' in printed and 'order-2' not in printed, printed, read('shop.log'))


def replace(team, lost, signer):
    lost.switch_off()
    signs('it signs while a vault is lost', signer)
    team.approved('a replacement', 'constellation', 'add', team.spare().endpoint, '--replace', lost.endpoint)
    ok('four vaults serve again', team.all_serve(), team.vaults())
    signs('it signs after the replacement', signer)


def hand_over(team, old, signer):
    """Returns the host of the successor."""
    new = team.spare()
    source, target = old.vault_id(), new.vault_id()
    team.approved('a successor', 'constellation', 'add', new.endpoint, '--succeeds', source)
    moved = works('the keys are handed over', team.at('ann', 'key', 'hand-over', '--all', '--from', source,
                                                      '--to', target))
    ok('and none has failed', '0 failed' in moved and not moved.startswith('0 moved'), moved)
    signs('it signs after the hand-over', signer)
    team.approved('the removal of the old vault', 'constellation', 'remove', source, '--successor', target, '--yes')
    old.switch_off()
    signs('and without the old vault', signer)
    return new


def update(team, signer):
    """Each host gets another enclave, and is then killed and started again."""
    second = build_enclave('second', 'pleiad-vaultd-sim', '-Denclave_size=1G', '-Dedmm=true')
    hosts = [host for host in team.hosts if host.process]
    ids = [host.vault_id() for host in hosts]
    for host in hosts:
        host.restarts_after_failure = True
    reboot = f'cd {path("hosts")}/$(echo "$PLEIAD_ENDPOINT" | tr : -) && ln -sfn {second} enclave && kill -9 $(cat pid)'
    works('the hosts are updated in place', team.at('ann', 'constellation', 'update', '--run', reboot,
                                                    '--measurement', measurement_of(second), *team.quorum()))
    ok('each vault was locked, and its peers opened it', team.all_serve() and
       all(host.events('locked') for host in hosts) and [host.vault_id() for host in hosts] == ids, team.vaults())
    signs('it signs after the update', signer)


def test():
    team = Team()
    found(team)
    application = EnclaveApplication('app', os.environ['SIGNER'])
    admit(team, application, application.folder, team.hosts[0].vault_id())
    signer = application.start()
    signs('an application signs with a threshold key and a whole key', signer)
    replace(team, team.hosts[1], signer)
    # The first hand-over makes the descriptors longer. The second keeps their size, which is all that Gramine reports.
    hand_over(team, hand_over(team, team.hosts[0], signer), signer)
    update(team, signer)
    signer.communicate('', HANG_S)
    ok('it has run all the time, and exits cleanly', signer.returncode == 0, read('app.log'))
    example(team)
    works('all keys pass the drill', team.at('ann', 'drill', '--all'))


play_under_gramine(test)
