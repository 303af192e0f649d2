#!/usr/bin/python3
"""Fresh versions of replicated keys, and the first rotation after a holder has left.

Usage: fresh.py SCENARIO
"""
import base64
import json
import os
import sys

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from harness.reference import CUSTODIANS, Reference, constellation, end, ok, play, refused, said

TYPES = 'aes256_gcm', 'hmac_sha256', 'p256', 'p384', 'ed25519', 'x25519', 'rsa2048', 'secp256k1', 'bip32_seed'


class SoleOwner(Reference):
    def set_up(self, *options):
        self.does('ann', 'dev', 'up', '--sole-owner', *options)

    def quorum(self, admin='ann'):
        return ()


def create(team, name, kind='aes256_gcm'):
    team.does('ann', 'key', 'create', '--name', name, '--type', kind, '--replicas', '3')


def rotate(team, key, *options):
    return team.at('ann', 'key', 'rotate', '--key', key, *options)


def kinds(team, key):
    """Returns what each replica says of its versions after the first: F for a fresh one, and d for a derived one.

    Replicas with the same material give one string."""
    described = json.loads(team.at('ann', 'key', 'describe', '--key', key, '--json').stdout)
    distinct = {tuple((version['seed'], version.get('public_key')) for version in copy['versions'][-2::-1])
                for copy in described if 'versions' in copy}
    return sorted(''.join('F' if base64.urlsafe_b64decode(seed + '==')[4:8] == b'frsh' else 'd' for seed, _ in versions)
                  for versions in distinct)


def wrap(team, key):
    return team.does('ann', 'wrap', '--key', key, input='text')


def opens(team, key, *blobs):
    return all(team.at('ann', 'unwrap', '--key', key, input=blob).stdout == 'text' for blob in blobs)


def replace(team, vault):
    team.does('ann', 'dev', 'up', '--replace', str(constellation.vaults()[vault]['number']), *team.quorum(),
              *(() if isinstance(team, SoleOwner) else ('--no-maintainer',)))


def departures(team):
    """Every holder is replaced in turn, so the blobs open only if each has passed on the same material."""
    create(team, 'data')
    blobs = [wrap(team, 'data')]
    for options in (), ('--fresh',), ():
        team.does('ann', 'key', 'rotate', '--key', 'data', *options)
        blobs.append(wrap(team, 'data'))
    ok('a rotation is derived unless it is to be fresh', kinds(team, 'data') == ['dFd'], kinds(team, 'data'))
    first, second, _ = constellation.holders('data')
    replace(team, first)
    team.does('ann', 'repair', '--all')
    for _ in range(2):
        team.does('ann', 'key', 'rotate', '--key', 'data')
        blobs.append(wrap(team, 'data'))
    ok('only the first one after a repair is fresh', kinds(team, 'data') == ['dFdFd'], kinds(team, 'data'))
    replace(team, second)
    done = rotate(team, 'data')
    ok('so is one before the repair', kinds(team, 'data') == ['dFdFdF'], said(done))
    team.does('ann', 'repair', '--all')
    done = rotate(team, 'data')
    ok('which then needs no second one', kinds(team, 'data') == ['dFdFdFd'], said(done))
    for vault in list(constellation.holders('data')):
        constellation.stop(vault)
        ok('the blobs open without any one replica', opens(team, 'data', *blobs))
        team.does('ann', 'dev', 'up', *(() if isinstance(team, SoleOwner) else ('--no-maintainer',)))


def exported(owner):
    """Whoever has exported a fresh version also knows the seed of the next one, which is public."""
    owner.does('ann', 'key', 'create', '--name', 'shown', '--type', 'aes256_gcm', '--exportable', '--replicas', '3')
    for options in ('--fresh',), ():
        owner.does('ann', 'key', 'rotate', '--key', 'shown', *options)
    fresh, following = (os.fsencode(owner.does('ann', 'key', 'export', '--key', 'shown', '--key-version', version))
                        for version in '23')
    newest = json.loads(owner.does('ann', 'key', 'describe', '--key', 'shown', '--json'))[0]['versions'][0]
    guess = HKDF(hashes.SHA256(), 32, base64.urlsafe_b64decode(newest['seed'] + '=='),
                 b'pleiad replica version 1' + (3).to_bytes(4, 'big')).derive(fresh)
    ok('an exported fresh version does not give the next one', len(following) == 32 and following != guess)


def sole_owner():
    owner = SoleOwner()
    for kind in TYPES:
        create(owner, kind, kind)
        done = [rotate(owner, kind, '--fresh'), rotate(owner, kind)]
        ok(f'{kind}: all replicas have the same fresh version, and derive the same next one',
           kinds(owner, kind) == ['Fd'], *map(said, done))
    exported(owner)
    departures(owner)
    constellation.stop(next(iter(constellation.holders('data'))))
    before = kinds(owner, 'data')
    done = rotate(owner, 'data', '--fresh')
    ok('a fresh version needs every replica', done.returncode == 3 and 'no version was added' in done.stderr and
       kinds(owner, 'data') == before, said(done))
    owner.does('ann', 'key', 'create', '--name', 'loose', '--type', 'aes256_gcm', '--exportable', '--replicas', '1')
    owner.does('ann', 'key', 'export', '--key', 'loose')
    owner.does('ann', 'key', 'rotate', '--key', 'loose')
    refused('one version does not pass for a rotated key', owner.at('ann', 'key', 'export', '--key', 'loose'),
            '--key-version')
    ok('unless it is named', owner.at('ann', 'key', 'export', '--key', 'loose', '--key-version', '2').returncode == 0)


def lagging(team):
    create(team, 'late')
    constellation.stop(next(iter(constellation.holders('late'))))
    done = [rotate(team, 'late', '--fresh'), rotate(team, 'late')]
    ok('a team goes on without one replica', [each.returncode for each in done] == [0, 0], *map(said, done))
    team.does('ann', 'dev', 'up', '--no-maintainer')
    done = team.at('maintainer', 'repair', '--all')
    ok('which gets both versions from the maintainer', kinds(team, 'late') == ['Fd'], said(done))


def agents(team):
    agent = team.agent()
    agent.put('keys/index', type='hmac')
    agent.put('keys/joint')
    team.does('ann', 'status')
    replace(team, next(iter(constellation.holders('index'))))
    done = rotate(team, 'joint')
    ok("a threshold key's rotation waits for the repair",
       done.returncode == 3 and 'after a member has left' in done.stderr, said(done))
    team.does('maintainer', 'repair', '--all')
    got = [agent.put('keys/index/rotate')[0] for _ in range(2)]
    ok("an agent's first rotation after a repair is fresh", got == [200] * 2 and kinds(team, 'index') == ['Fd'], got,
       kinds(team, 'index'))


def team():
    reference = Reference()
    departures(reference)
    lagging(reference)
    agents(reference)


def restore():
    """The backup has version 2, which is fresh. Version 3 is derived from it, and version 4 is fresh again."""
    team = Reference()
    create(team, 'data')
    team.does('ann', 'key', 'rotate', '--key', 'data', '--fresh')
    team.does('ann', 'constellation', 'backup', 'backups')
    blobs = [wrap(team, 'data')]
    for options in (), ('--fresh',):
        team.does('ann', 'key', 'rotate', '--key', 'data', *options)
        blobs.append(wrap(team, 'data'))
    team.does('ann', 'dev', 'up', *[word for number in '1234' for word in ('--replace', number)], '--no-maintainer')
    for custodian in CUSTODIANS[:2]:
        team.join(custodian)
        team.does(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
    team.join('ben')
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    done = team.at('ann', 'repair', '--all')
    ok('a repair derives what the backup covers, and invents no fresh version',
       kinds(team, 'data') == ['Fd'] and opens(team, 'data', *blobs[:2]), kinds(team, 'data'), said(done))
    status = team.at('ann', 'status')
    ok('the status names the loss and the remedy', status.returncode and 'rotate --fresh' in said(status), said(status))
    done = [rotate(team, 'data', '--fresh'), rotate(team, 'data')]
    ok('which lets the key go on', kinds(team, 'data') == ['FdFd'], kinds(team, 'data'), *map(said, done))


play(globals()[sys.argv[1]], end)
