#!/usr/bin/python3
"""What the status and a repair say of keys that their creator has deleted, when a vault is down or replaced."""
import os

from harness.reference import Reference, constellation, end, ok, play, policy, read, said, works


def verdicts(team):
    return {item['name']: item['verdict'] for item in team.status()['items']}


def is_called_partial(team):
    return any('only some of its vaults' in piece['text'] for piece in team.status()['advice'])


def is_recorded(name):
    wanted = f'.pleiad/keys/{name}.key.wanted'
    return os.path.exists(wanted) and 'deleted' in read(wanted)


def test():
    team = Reference()
    for name, kind in ('shared', 'ed25519'), ('whole', 'p256'), ('missed', 'p256'):
        team.does('agent1', 'key', 'create', '--type', kind, '--name', name, '--policy', policy('transit'))
    for name in 'shared', 'whole':
        team.does('agent1', 'key', 'delete', '--key', name, '--yes')
    whole, missed = (set(constellation.holders(name, team.folder('agent1'))) for name in ('whole', 'missed'))
    constellation.stop(min(whole & missed))
    ok('a stopped vault does not make complete deletions look partial',
       verdicts(team) == {'shared': 'suspended', 'whole': 'suspended', 'missed': 'degraded'} and
       not is_called_partial(team), team.status())
    ok('a deletion that misses the vault fails',
       team.at('agent1', 'key', 'delete', '--key', 'missed', '--yes').returncode)
    team.does('ann', 'dev', 'up')
    ok('and is reported once that vault shows its copy', is_called_partial(team) and
       verdicts(team)['missed'] != 'suspended', team.status())
    team.at('agent1', 'key', 'delete', '--key', 'missed', '--yes')  # The vaults that have deleted it refuse.
    ok('a repetition completes it', not is_called_partial(team), team.status())
    constellation.replace(min(whole & missed))
    works('a repair leaves the deleted keys alone after a replacement', team.at('ann', 'repair', '--all'))
    ok('and the next one reports no work', works('it succeeds', team.at('ann', 'repair', '--all', '--json')) == '')
    silent = min(whole - {min(whole & missed)})
    constellation.stop(silent)
    told = said(team.at('ann', 'constellation', 'remove', '--yes', '--force', silent, '--out', 'removal.json'))
    ok('the loss of a further vault loses no deleted key',
       os.path.exists('removal.json') and 'LOSES' not in told, told)
    team.does('ann', 'dev', 'up')
    team.does('ann', 'key', 'restore', '--key', 'shared', *team.approval('ann', 'key', 'restore', '--key', 'shared'))
    team.does('ann', 'key', 'unfreeze', '--key', 'shared', *team.approval('ann', 'key', 'unfreeze', '--key', 'shared'))
    team.does('ann', 'repair', '--all')
    ok('a key that the quorum restores is repaired', verdicts(team)['shared'] == 'ok', team.status())
    team.does('agent1', 'key', 'create', '--type=p256', '--name=single', '--replicas=1', '--policy', policy('transit'))
    team.does('agent1', 'key', 'delete', '--key', 'single', '--yes')
    team.at('ann', 'repair', '--all')
    ok("a repair records no deletion on one vault's word", is_recorded('whole') and not is_recorded('single'))


play(test, end)
