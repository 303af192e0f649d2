#!/usr/bin/python3
"""A member's successor is the second vault at one cloud provider, and two members can use the keys."""
import json

from harness.constellation import holders
from harness.reference import Reference, end, ok, play, until
from harness.rented import Rented

TYPES = 'ed25519', 'aes256_gcm'


def vaults(team):
    until(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
    return {vault['vault_id'] for vault in json.loads(team.does('ann', 'constellation', 'status', '--json'))['vaults']}


def rent(team, old):
    """Replaces this vault by one at the provider, and returns the new one's id."""
    new = Rented(team, 'ann')
    evidence = json.loads(team.does('ann', 'vault', 'status', '--json', new.endpoint))['evidence']
    before = vaults(team)
    team.does('ann', 'constellation', 'add', '--yes', new.endpoint, '--replace', old,
              '--measurement', evidence['main_measurement'], *team.quorum())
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
    second = rent(team, min(set.intersection(*map(members, TYPES)) - {first}))
    team.does('ann', 'repair', '--all')
    ok('a repair passes over the successor', members('ed25519') == vaults(team) - {second})
    ok('it takes the successor if there is no other vault', members('everywhere') == vaults(team))
    ok('or if another vault would need the quorum', second in members('aes256_gcm'))
    status = team.status()
    ok('all keys are healthy', status['keys']['ok'] == 3, status)
    warned = [piece['text'].partition(':')[0] for piece in status['advice'] if 'aws alone can' in piece['text']]
    ok('the status names only the exposed keys', warned == ['aes256_gcm, everywhere'], status['advice'])
    later = [f'later-{i}' for i in range(6)]
    for name in later:
        team.does(*create, '--type', 'ed25519', '--name', name, '-n', '3')
    ok('a creation gives the provider only one member', all(not {first, second} <= members(name) for name in later))


play(test, end)
