#!/usr/bin/python3
"""A maintainer cannot borrow an administrator's rights by forging what is wanted of a key."""
import json

from harness.reference import Reference, end, ok, play, read, said, write
from harness.constellation import vaults
from harness.parcel import Courier, copies
from harness.agents import must


def forge(team, name, **members):
    """Any command that lists keys uploads the folder's changes. Returns an administrator's next repair."""
    team.does('maintainer', 'key', 'list')
    file = f'{team.folder("maintainer")}/keys/{name}.key.wanted'
    document = json.loads(read(file))
    document['wanted'].update(members)
    write(file, json.dumps(document, sort_keys=True, separators=(',', ':')))
    team.does('maintainer', 'key', 'list')
    return said(team.at('ann', 'repair', '--key', name))


def retirement(team):
    team.does('ann', 'key', 'create', '--type=aes256_gcm', '--name=data', '--replicas=3')
    blob = team.does('ann', 'wrap', '--key=data', input='text')
    team.does('ann', 'key', 'rotate', '--key=data')
    repair = forge(team, 'data', min_version=2, versions_due=list(copies('.pleiad/keys/data.key')))
    ok('a forged retirement is left to a person', 'decide with `pleiad key rotate --min-version`' in repair, repair)
    ok('the first version still decrypts', team.does('ann', 'unwrap', '--key=data', input=blob) == 'text')
    team.does('ann', 'key', 'rotate', '--key=data', '--min-version=1')
    ok('that command ends the problem', team.at('ann', 'repair', '--key=data').returncode == 0)


def deletion(team):
    """One copy is deleted already, and so seems to confirm the record."""
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=release', '--replicas=3')
    descriptor = json.loads(read('.pleiad/keys/release.key'))
    first, *others = descriptor['vaults']
    courier = Courier(team, 'ann', {name: vault['endpoint'] for name, vault in vaults().items()})
    must('curl', '-sSf', '--noproxy', '*', '--insecure', '--http2', '--key', courier.key, '--cert', courier.certificate,
         '-X', 'DELETE', f'https://{courier.endpoints[first["vault_id"]]}/v1/keys/{first["handle"]}')
    repair = forge(team, 'release', state='delete', state_due=[other['vault_id'] for other in others])
    states = [courier.state(other['vault_id'], other['handle']) for other in others]
    ok('a forged deletion only freezes', states == ['frozen', 'frozen'], states, repair)


def departure(team):
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=kept', '--replicas=3')
    repair = forge(team, 'kept', leaving=next(iter(copies('.pleiad/keys/kept.key'))), copies=1)
    ok('a forged departure costs no replica', len(copies('.pleiad/keys/kept.key')) == 3, repair)
    done = team.at('ann', 'team', 'remove', 'pleiad.maintainers')
    ok('the group that causes these doubts stays', 'only its members' in done.stderr, said(done))


def states(team, name):
    return {row['state'] for row in json.loads(team.does('ann', 'key', 'status', '--key', name, '--json'))}


def versions(team, name):
    return {row['version'] for row in json.loads(team.at('ann', 'drill', '--key', name, '--json').stdout)['vaults']}


def freeze(team):
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=used', '--replicas=3')
    repair = forge(team, 'used', state='freeze', state_due=list(copies('.pleiad/keys/used.key')))
    ok('a forged freeze stops no copy', states(team, 'used') == {'active'}, repair)
    advice = [piece for piece in team.status()['advice'] if piece['text'].startswith('used: ')]
    ok('status leaves it to a person', [piece['kind'] for piece in advice] == ['repeat'], advice)
    team.at('ann', 'key', 'unfreeze', '--key=used')
    done = team.at('ann', 'repair', '--key=used')
    ok('an unfreeze withdraws it', done.returncode == 0, said(done))


def rotation(team):
    team.does('ann', 'key', 'create', '--type=aes256_gcm', '--name=whole', '--replicas=3')
    team.does('ann', 'key', 'create', '--type=aes256_gcm', '--name=joint', '--threshold=2')
    team.does('ann', 'key', 'rotate', '--key=joint')
    derived_up_to_4 = 3 << 43
    for name, version, members in ('whole', 1, {}), ('joint', 2, {'serial': derived_up_to_4}):
        repair = forge(team, name, version=4, versions_due=list(copies(f'.pleiad/keys/{name}.key')), **members)
        ok(f'a forged rotation adds no version to the key {name}', versions(team, name) == {version}, repair)
        done = team.at('ann', 'repair', '--key', name)
        ok('and leaves no problem', done.returncode == 0, said(done))


def moves(team):
    for name, members in ('handed', {'moves': True}), ('replaced', {}):
        team.does('ann', 'key', 'create', '--type=ed25519', '--name', name, '--replicas=3')
        before = copies(f'.pleiad/keys/{name}.key')
        spare, = vaults().keys() - before.keys()
        repair = forge(team, name, leaving=next(iter(before)), incoming=spare, **members)
        ok(f'a forged transfer moves no copy of the key {name}',
           copies(f'.pleiad/keys/{name}.key') == before and states(team, name) == {'active'}, repair)


def tracking(team):
    team.does('ann', 'key', 'split', '--name=disk', '--descriptor=./disk.key', input='a secret')
    team.does('ann', 'key', 'track', './disk.key', '--name=disk')
    done = team.at('maintainer', 'key', 'track', 'disk', '--out=copy', '--remove')
    ok('its command does not stop tracking', 'TEAM_ROLE' in done.stderr, said(done))


def test():
    team = Reference()
    team.does('ann', 'team', 'set', '--quorum=1', *team.quorum())
    for part in retirement, deletion, departure, freeze, rotation, moves, tracking:
        part(team)


play(test, end)
