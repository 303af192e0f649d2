#!/usr/bin/python3
"""What vaults let a maintainer do, also if it calls them directly and a policy names it."""
import json

from harness.reference import Failed, Reference, end, ok, play, policy, said, write
from harness.constellation import stop, vaults
from harness.parcel import Courier, copies

ROLE = 'a maintainer may only'


def refused(name, cause, action, *args, **more):
    try:
        ok(name, False, action(*args, **more))
    except Failed as failure:
        ok(name, cause in failure.text, failure)


def generous_policy(team, kind):
    """It gives the maintainer, and every administrator, all uses."""
    text = team.does('ann', 'policy', 'new', kind, '--client', 'maintainer', '--client', 'creators')
    return write(kind + '.json', text)


def set_up(team):
    team.does('ann', 'team', 'add', '--group', 'agents', 'maintainer', *team.quorum())
    for name, options in ('whole', '--replicas=3'), ('other', '--replicas=3'), ('joint', '--threshold=2'):
        team.does('ann', 'key', 'create', '--type=ed25519', '--name', name, options,
                  '--policy', generous_policy(team, 'signing'))
    team.does('ann', 'key', 'split', '--name', 'db', '--policy', generous_policy(team, 'secret'), input='a secret')
    team.does('agent1', 'kv', 'put', 'secret/db', '--policy', policy('kv'), input='{"password": "first"}')


def commands(team):
    seen, expected = team.status('maintainer'), team.status('ann')
    ok('it sees what an administrator sees', len(seen['items']) == 6 and seen['items'] == expected['items'], seen)
    for words in (('sign', '--key=whole'), ('sign', '--key=joint'), ('key', 'recover', '--key=db'),
                  ('key', 'rotate', '--key=whole'), ('key', 'rotate', '--key=joint', '--fresh'),
                  ('key', 'reshare', '--key=joint', '-k', '3'), ('key', 'reshare', '--key=db'),
                  ('key', 'freeze', '--key=whole'), ('key', 'delete', '--key=whole'),
                  ('key', 'create', '--type=ed25519', '--name=new'),
                  ('key', 'create', '--type=ed25519', '--name=new', '--policy=signing.json'),
                  ('kv', 'get', 'secret/db'), ('kv', 'put', 'secret/db', '--policy', policy('kv')),
                  ('kv', 'delete', 'secret/db', '--policy', policy('kv')), ('repair', '--all', '--accept-loss'),
                  ('team', 'remove', 'cy', '--sign-with', team.folder('ben') + '/identity.pem')):
        done = team.at('maintainer', *words, input='{"password": "second"}')
        ok('it cannot run ' + ' '.join(words[:4]), done.returncode == 1, done.returncode, said(done))
    repair = team.does('ben', 'repair', '--all')
    # A write ends once a majority has the record, so a slow vault may get it only now.
    actions = repair.replace("done: (records): give the team's records to the vaults that lack them", '')
    ok("its attempts leave nothing for an administrator's repair to carry out", 'done:' not in actions, repair)
    ok('the secret is unchanged', 'first' in team.does('agent2', 'kv', 'get', 'secret/db'))


def routes(courier):
    (vault, handle), *_ = copies('.pleiad/keys/whole.key').items()
    spare, = courier.endpoints.keys() - copies('.pleiad/keys/whole.key').keys()
    for route, body in (('freeze', {}), ('destroy', {}), ('rotate', {'version': 2}), ('rotate', {'min_version': 1}),
                        ('sign', {'data': 'AA'}), ('audit', None)):
        refused(f'a vault refuses it {route} {body}', ROLE, courier.call, vault, f'keys/{handle}/{route}', body)
    refused('it cannot move a key', ROLE, courier.seal, handle, vault, spare, 'hand_over')
    refused('it cannot exceed the number of replicas', 'replica-limit', courier.seal, handle, vault, spare)
    (vault, handle), *_ = copies('.pleiad/keys/db.key').items()
    refused('it cannot export a share', ROLE, courier.call, vault, f'keys/{handle}/export', {})


def missed_versions(team, courier):
    held, others = copies('.pleiad/keys/whole.key'), copies('.pleiad/keys/other.key')
    ahead = next(iter(held.keys() & others.keys()))
    behind = next(iter(held.keys() - {ahead}))
    stop(behind)
    for name in 'whole', 'other', 'joint':
        team.at('ann', 'key', 'rotate', '--key', name)
    team.does('ann', 'dev', 'up')
    rotate = behind, f'keys/{held[behind]}/rotate'
    proof = {'version': 2, 'shown': courier.call(ahead, 'keys/' + held[ahead])['statement'],
             'shown_by': courier.call(ahead, 'identity')['key_list']}
    foreign = courier.call(ahead, 'keys/' + others[ahead])['statement']
    for name, change in (("another key's version", {'shown': foreign}),
                         ("another vault's keys", {'shown_by': courier.call(behind, 'identity')['key_list']}),
                         ('a seed of its choice', {'seed': 'A' * 22})):
        refused(f'it cannot add a version with {name}', ROLE, courier.call, *rotate, {**proof, **change})
    ok('the returned vault lags', team.status()['status'] == 'degraded')
    done = team.at('maintainer', 'maintain', '--once', '--backup', 'backups')
    ok('one pass gives it the versions, and backs them up', done.returncode == 0 and not team.status()['advice'],
       said(done), team.at('ann', 'status').stdout)
    refused('the same proof gives no further version', ROLE, courier.call, *rotate, {**proof, 'version': 3})


def new_record(team, courier):
    """A key's record is completed after its creation. For a key from Vault, it then gets the older versions."""
    def changes():
        return [courier.call(vault, 'team/changes') for vault in courier.endpoints]

    agent = team.agent()
    agent.put('keys/recorded', type='aes256-gcm96')
    created = changes()
    ok("a key's complete record calls for a backup", all(c['material'] == c['changed'] for c in created), created)
    agent.put('keys/recorded/config', deletion_allowed=True)
    ok('a change of its settings does not', [c['material'] for c in changes()] == [c['material'] for c in created] and
       changes() != created, changes())
    agent.stop()


def role(team, courier):
    team.does('ann', 'team', 'add', '--role', 'user', 'maintainer', *team.quorum())
    done = team.at('maintainer', 'maintain', '--once')
    ok('the service refuses a user', done.returncode == 1 and '--role maintainer' in said(done), said(done))
    ok('a user has what the policy gives', json.loads(team.does('maintainer', 'sign', '--key=whole', '--json')))
    team.does('ann', 'team', 'add', '--role', 'maintainer', 'maintainer', '--out', 'request')
    shown = said(team.at('ben', 'approval', 'sign', 'request', '--yes', '--out', 'signed'))
    ok('a signer is told of the role', 'a maintainer, who repairs' in shown, shown)
    outsider = Courier(team, 'custodian1', courier.endpoints)
    refused('only members learn of changes', 'denied', outsider.call, next(iter(courier.endpoints)), 'team/changes')


def test():
    team = Reference()
    set_up(team)
    courier = Courier(team, 'maintainer', {name: vault['endpoint'] for name, vault in vaults().items()})
    commands(team)
    routes(courier)
    missed_versions(team, courier)
    new_record(team, courier)
    role(team, courier)


play(test, end)
