#!/usr/bin/python3
"""The names that the guides mention in their prose, but that none of their commands use, exist. TAP."""
import fnmatch
import json
import os

from harness import ROOT
from harness.reference import HOME, Reference, end, ok, play, pleiad, read

OWNER_FILES = ['owner.pem', 'operator.pem', '.pleiad/anchor.json', '.pleiad/vaults.profile']


def check(guide, name, exists):
    ok(f'{guide}.md names {name}, which exists', exists and name in read(f'{ROOT}/docs/guides/{guide}.md'))


def check_file(guide, name, folder=HOME):
    check(guide, name, os.path.exists(os.path.join(folder, name.removeprefix('.pleiad/'))))


def check_agent(team):
    """An agent with its own keys has policies and a KV key that are named after it."""
    team.does('ann', 'team', 'invite', '--out', 'invitation.json')
    team.does('shop', 'join', 'invitation.json', '--role', 'agent', '--no-passphrase', '--out', 'shop.reply')
    team.does('ann', 'team', 'add', 'shop.reply', *team.quorum())
    policies = [each['name'] for each in json.loads(team.does('ann', 'team', 'show', '--json'))['roster']['policies']]
    for name in 'kv.NAME', 'transit.NAME':
        check('incident', name, name.replace('NAME', 'shop') in policies)
    team.does('shop', 'kv', 'put', 'secret/db', input='{"password": "correct horse"}')
    keys = [item['name'] for item in team.status()['items']]
    for guide, pattern in (('incident', 'pleiad.kv.*'), ('incident', 'pleiad.kv.kv.NAME.*'),
                           ('connect', 'pleiad.kv.kv.shop.*')):
        check(guide, pattern, bool(fnmatch.filter(keys, pattern.replace('NAME', 'shop'))))
    for name in '.pleiad/policies/transit.json', '.pleiad/policies/kv.json':
        check_file('kubernetes', name)


def check_sole_owner():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '1', '--dir', 'alone')
    try:
        for name in OWNER_FILES:
            check_file('sole-owner', name, 'alone')
    finally:
        pleiad('dev', 'down', '--dir', 'alone')


def test():
    team = Reference()
    check_file('deployment', '.pleiad/identity.pem')
    check_file('recover', '.pleiad/custodian1/gnupg')
    check_agent(team)
    check_sole_owner()


play(test, end)
