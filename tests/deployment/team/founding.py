#!/usr/bin/python3
"""A team that is founded with all its administrators, each of whom signs in their own folder."""
import json
import os

from harness.reference import HOME, Host, Reference, end, ok, play, read, said, write
from harness.vault_host import program, start_machine
from harness.agents import must

INIT = 'team', 'init', 'ann', '--threshold', '1', '--no-passphrase'
BEN, CY = '--admin=ben=ben.pem.pub', '--admin=cy=cy.pem.pub'
WITNESSES = "as each other's witnesses with f 0; w 2"


class Founders(Reference):
    def set_up(self):
        self.folders = {'ann': HOME}
        for who in 'ben', 'cy':
            self.does(who, 'identity', 'new', '--no-passphrase', '--out', who + '.pem')

    def roster(self, who='ann'):
        return json.loads(self.does(who, 'team', 'show', '--json'))['roster']


def bad_input(team):
    for cause, *options in [('NAME=KEY', '--admin=ben'), ('none.pub', '--admin=ben=none.pub'),
                            ('named twice', BEN, BEN), ('named twice', '--admin=ann=ben.pem.pub'),
                            ('has this key already', BEN, '--admin=cy=ben.pem.pub'), ('a-z', '--admin=b n=ben.pem.pub'),
                            ('quorum of 3', BEN, '--quorum=3'), ('quorum of 2', '--quorum=2'),
                            ('after --adopt', BEN, '--adopt')]:
        done = team.at('ann', *INIT, *options)
        ok(f'{" ".join(options)} founds no team',
           done.returncode and cause in done.stderr and not os.path.exists(HOME + '/team.json'), said(done))


def first_vaults(team):
    team.does('ann', *INIT, BEN, CY)
    first = team.roster()
    ok('the first roster has the quorum', (first['serial'], first['quorum'], len(first['members'])) == (1, 2, 3))
    must(program('pleiad-simd'), '--new-authority', HOME + '/authority')
    start_machine(0)
    team.hosts = [Host(number) for number in range(1, 5)]
    team.does('ann', 'constellation', 'add', '--yes', '--out', 'vaults.json', *[host.endpoint for host in team.hosts])
    ok('the founder alone adds no vault', team.roster() == first)
    team.does('ben', 'join', write('first.json', team.does('ann', 'team', 'invite')), '--identity', 'ben.pem')
    done = team.at('ben', 'approval', 'sign', 'vaults.json', '--yes', '--out', 'signed.json')
    ok('the second signer sees who else is in the team', 'Add cy as an ADMINISTRATOR' in done.stderr, said(done))
    team.does('ann', 'team', 'apply', 'signed.json')
    team.does('ann', 'constellation', 'resume')
    team.join('ben')
    second = team.roster('ben')
    ok('the first roster names the annex, and the one with the first vaults keeps it', second['serial'] == 2
       and [policy['name'] for policy in first['policies']] == ['pleiad.annex']
       and second['policies'] == first['policies'], first, second)
    team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    done = team.at('ann', 'team', 'suspend', '--all')
    ok('it takes suspensions without an upgrade', done.returncode == 0 and team.roster() == second, said(done))


def new_administrator(team):
    team.does('ann', 'team', 'add', '--role', 'admin', 'dan=' + team.join('dan'), '--out', 'dan.json')
    write('bare.json', json.dumps({**json.loads(read('dan.json')), 'configs': []}))
    done = team.at('dan', 'approval', 'sign', 'bare.json', '--yes')
    ok('a configuration that the request lacks comes from the vaults', WITNESSES in done.stderr, said(done))
    for host in team.hosts:
        host.kill()
    done = team.at('dan', 'approval', 'sign', 'bare.json', '--yes')
    ok('without it, a new administrator does not sign', done.returncode and 'must see' in done.stderr, said(done))
    done = team.at('dan', 'approval', 'sign', 'dan.json', '--yes')
    ok('the request as it was written has it', done.returncode == 0 and WITNESSES in done.stderr, said(done))


def test():
    team = Founders()
    for case in bad_input, first_vaults, new_administrator:
        case(team)


play(test, end)
