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


def tracking(team):
    team.does('ann', 'key', 'split', '--name=disk', '--descriptor=./disk.key', input='a secret')
    team.does('ann', 'key', 'track', './disk.key', '--name=disk')
    done = team.at('maintainer', 'key', 'track', 'disk', '--out=copy', '--remove')
    ok('its command does not stop tracking', 'TEAM_ROLE' in done.stderr, said(done))


def test():
    team = Reference()
    team.does('ann', 'team', 'set', '--quorum=1', *team.quorum())
    for part in retirement, deletion, departure, tracking:
        part(team)


play(test, end)
