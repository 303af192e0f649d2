#!/usr/bin/python3
"""A member's successor is the second vault at one cloud provider, and two members can use the keys."""
import json

from harness.constellation import holders
from harness.reference import Reference, end, ok, play, refused, said, until
from harness.rented import Rented

TYPES = 'ed25519', 'aes256_gcm'


def vaults(team):
    until(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
    return {vault['vault_id'] for vault in json.loads(team.does('ann', 'constellation', 'status', '--json'))['vaults']}


def rent(team, old, *options):
    """Replaces this vault by one at the provider, and returns the new one's id."""
    new = Rented(team, 'ann')
    evidence = json.loads(team.does('ann', 'vault', 'status', '--json', new.endpoint))['evidence']
    before = vaults(team)
    team.does('ann', 'constellation', 'add', '--yes', new.endpoint, '--replace', old,
              '--measurement', evidence['main_measurement'], *team.quorum(), *options)
    return (vaults(team) - before).pop()


def test():
    def members(name):
        return set(holders(name, team.folder('ann')))

    team = Reference()
    team.take_over_hosts()
    first = rent(team, min(vaults(team)))
    create = 'ann', 'key', 'create', '--threshold', '2'
    for name in TYPES:
        team.does(*create, '--type', name, '--name', name, '-n', '3')
        assert first in members(name)
    team.does(*create, '--type', 'ed25519', '--name', 'everywhere', '-n', '4')
    old = min(set.intersection(*map(members, TYPES)) - {first})
    second = rent(team, old, '--force')
    done = team.at('ann', 'repair', '--all')
    ok('a repair passes over the successor', members('ed25519') == vaults(team) - {second})
    ok('it does not take the successor if there is no other vault', second not in members('everywhere'))
    ok('nor if another vault would need the quorum', second not in members('aes256_gcm'))
    ok('and says why', done.returncode and 'would let one cloud provider use' in said(done), said(done))
    ok('no key is exposed', 'aws alone can' not in json.dumps(team.status()['advice']))
    leaving = min(members('ed25519') - {first})
    refused('a hand-over exposes none either',
            team.at('ann', 'key', 'hand-over', '--key', 'ed25519', '--from', leaving, '--to', second),
            'give aws enough')
    team.does('ann', 'key', 'reshare', '--key', 'everywhere')
    ok('a reshare accepts the exposure', members('everywhere') == vaults(team))
    later = [f'later-{i}' for i in range(6)]
    for name in later:
        team.does(*create, '--type', 'ed25519', '--name', name, '-n', '3')
    ok('a creation gives the provider only one member', all(not {first, second} <= members(name) for name in later))
    team.does('ann', 'key', 'reshare', '--key', 'aes256_gcm')
    team.at('ann', 'repair', '--all')
    third = rent(team, second)
    team.at('ann', 'repair', '--all')
    ok('a vault is replaced at its own provider', third in members('everywhere') & members('aes256_gcm'))


play(test, end)
