#!/usr/bin/python3
"""A restriction always acts, and a quota or an approval counts once for its key. The argument names a scenario."""
import base64
import hashlib
import itertools
import json
import sys

from harness import simulator_control as control
from harness.desks import canonical
from harness.held_team import Team
from harness.parcel import Courier, copies
from harness.reference import Reference, end, ok, play, read, refused, said, works, write
from harness.waiting import ask

# For each kind of item: its template, how it is made, the operation that is limited, and the command for that.
KINDS = {
    'replicas': ('signing', ('create', '--type', 'p256'), 'sign', ('sign', '--json')),
    'mac': ('mac', ('create', '--type', 'hmac_sha256'), 'mac', ('mac',)),
    'signer': ('signing', ('create', '--type', 'ed25519', '--threshold', '2', '-n', '4'), 'sign', ('sign', '--json')),
    'cipher': ('encryption', ('create', '--type', 'aes256_gcm'), 'wrap', ('wrap',)),
    'secret': ('secret', ('split',), 'export', ('key', 'recover')),
}


def create(team, name, kind, *options, quota=None, clients=('--client', 'ann'), custody=()):
    template, making, op, _ = KINDS[kind]
    policy = json.loads(team.does('ann', 'policy', 'new', template, *clients, *options))
    if quota:
        policy['quotas'] = [{'id': 'daily', 'ops': [op], 'max': quota, 'per': '1d', 'by': 'key'}]
    file = write(name + '.json', json.dumps(policy))
    team.does('ann', 'key', *making, *custody, '--name', name, '--policy', file, input='text')


def use(team, name, kind, *options, who='ann'):
    return team.at(who, *KINDS[kind][3], '--key', name, *options, input='text')


def uses(team, name, kind, tries):
    return sum(use(team, name, kind).returncode == 0 for _ in range(tries))


def cut_off():
    team = Team()
    alone, others = team.hosts[0], team.hosts[1:]
    restrictions = {'freeze': ('key', 'freeze'), 'disallow': ('key', 'disallow', '--to', 'ann', '--op', 'sign')}
    for name in *restrictions, 'allowance':
        policy = json.loads(team.does('ann', 'policy', 'new', 'signing', '--client', 'ann'))
        policy['lifecycle'].update({'unwitnessed_max': 10} if name == 'allowance' else {})
        team.does('ann', 'key', 'create', '--type', 'p256', '--name', name, '--vault', team.id_of(alone),
                  '--replicas', '3', '--policy', write(name + '.json', json.dumps(policy)))
        ok(f'{name}: the replica signs while it has witnesses', team.signs_at(alone, name))
    team.does('cy', 'status')
    for host in others:
        control.arm(f'partition on={alone.node} to={host.node}')
    control.arm(f'partition on=cy to={alone.node}')
    for name, command in restrictions.items():
        works(f'{name} succeeds without that vault',
              team.at('cy', *command, '--key', name, env=control.on_node('cy', {})))
        ok('which then signs nothing', not team.signs_at(alone, name))
    ok('only a policy that asks for it lets such a vault sign', team.signs_at(alone, 'allowance'))


def quotas():
    team = Team()
    for kind, quota in *((kind, 2) for kind in KINDS), ('replicas', 1), ('replicas', 4):
        create(team, f'{kind}-{quota}', kind, quota=quota)
        works(f'{kind}-{quota} passes a drill', team.at('ann', 'drill', '--key', f'{kind}-{quota}'))
        ok(f'{kind}: a quota of {quota} allows that many uses', uses(team, f'{kind}-{quota}', kind, quota + 1) == quota)
        refused('and the refusal names it', use(team, f'{kind}-{quota}', kind), 'is used up')
    ok('no replica has any of it left', not team.signers('replicas-1') and not team.signers('replicas-4'))
    drill = team.at('ann', 'drill', '--key', 'replicas-4')
    ok('a drill fails once all of it is used', drill.returncode and 'quota' in said(drill), said(drill))
    team.hosts[0].kill()
    for kind in KINDS:
        ok(f'{kind}: an outage adds no use', uses(team, f'{kind}-2', kind, 1) == 0)


def replaced_replica():
    team = Team()
    moved_replicas(team)
    names = [f'key-{i}' for i in range(4)]
    for name in names:
        create(team, name, 'replicas', quota=1)
    for _ in range(2):
        team.replace(min(team.hosts, key=team.id_of))
        team.does('ann', 'repair', '--all')
    for name in names:
        ok('after two replacements, one replica has the only use', len(team.signers(name)) == 1)


def moved_replicas(team):
    """The vaults' ids decide which replica has the only use, so each of the three moves once."""
    for rank in range(3):
        name = f'moved-{rank}'
        create(team, name, 'replicas', quota=1)
        held = sorted(copies(f'{team.folder("ann")}/keys/{name}.key'))
        spare, = set(team.endpoints) - set(held)
        team.does('ann', 'key', 'hand-over', '--key', name, '--from', held[rank], '--to', spare)
        ok('after a hand-over, one replica has the only use', len(team.signers(name)) == 1)
    create(team, 'pair', 'replicas', quota=6, custody=('--replicas', '2'))
    held = set(copies(team.folder('ann') + '/keys/pair.key'))
    team.does('ann', 'key', 'hand-over', '--key', 'pair', '--from', min(held), '--to', min(set(team.endpoints) - held))
    ok('and the source keeps no part of a quota', uses(team, 'pair', 'replicas', 7) == 6)


def for_all_members(team, file, key, start):
    """Rewrites a request as a dishonest requester could, so that it names every member."""
    def encoded(data):
        return base64.urlsafe_b64encode(data).rstrip(b'=').decode()

    def decoded(text):
        return base64.urlsafe_b64decode(text + '==')

    request = json.loads(read(file))
    nonce = start + decoded(request['statement']['nonce'])[len(start):]
    courier = Courier(team, 'ann', team.endpoints)
    request['vaults'] = [{'vault_id': vault, 'handle': handle, 'policy_version': 1,
                          'policy': courier.call(vault, f'keys/{handle}/policy')['policy']}
                         for vault, handle in copies(f'{team.folder("ann")}/keys/{key}.key').items()]
    targets = [hashlib.sha256(b'pleiad target 1' + nonce + bytes.fromhex(v['vault_id']) + decoded(v['handle']) +
                              v['policy_version'].to_bytes(8, 'big') +
                              hashlib.sha256(canonical(v['policy']).encode()).digest() +
                              hashlib.sha256(b'{}').digest()).digest() for v in request['vaults']]
    targets += [hashlib.sha256(b'pleiad fill 1' + decoded(request['fill']) + bytes([i])).digest() for i in range(4, 8)]
    request['statement'].update(nonce=encoded(nonce), targets=[encoded(target) for target in sorted(targets)])
    return write(team.new_name('request'), canonical(request))


def signers_in_log(team, key):
    logs = json.loads(team.does('ann', 'audit', 'read', '--key', key, '--json'))
    return [entry for log in logs for entry in log['entries'] if entry['op'] == 'sign' and 'error' not in entry]


def approvals():
    team = Team()

    def approval(name, kind):
        return team.approval('ann', 'approval', 'request', '--op', KINDS[kind][2], '--key', name, input='text')

    for kind in 'signer', 'cipher':
        create(team, kind, kind, '--approver', 'ben')
    for number, start in enumerate((bytes(4), b'\x80\0\0\0', b'\xff' * 4), 1):
        team.does('ann', 'approval', 'request', '--op', 'sign', '--key', 'signer', '--out', f'one-{number}',
                  input='text')
        team.does('ben', 'approval', 'sign', for_all_members(team, f'one-{number}', 'signer', start), '--yes',
                  '--out', f'all-{number}')
        works('an approval that names all four members works',
              use(team, 'signer', 'signer', '--approval', f'all-{number}'))
        ok('at three of them, so no two pairs can each use it', len(signers_in_log(team, 'signer')) == 3 * number)

    for kind in 'replicas', 'signer':
        create(team, kind + '-counted', kind, '--approver', 'ben', quota=3)
        made = [use(team, kind + '-counted', kind, *approval(kind + '-counted', kind)) for _ in range(3)]
        ok(f'{kind}: approved uses get the whole quota', all(done.returncode == 0 for done in made), *map(said, made))
    refused('a request beyond it is refused', team.at('ann', 'approval', 'request', '--op', 'sign', '--key',
                                                      'replicas-counted', '--out', 'late', input='text'), 'quota')

    for host in sorted(team.hosts, key=team.id_of)[::3]:
        host.kill()
        for kind in 'signer', 'cipher':
            signed = approval(kind, kind)
            works(f'{kind}: an approved use works while a member is down', use(team, kind, kind, *signed))
            ok('once', use(team, kind, kind, *signed).returncode != 0)
        host.start()
        team.await_vaults()


def repetitions():
    team = Reference()
    deletion = 'key', 'delete', '--yes'
    profile = write('build.profile', team.does('ann', 'sim', 'measure', '--as', 'build', '--', team.program))

    # For each restriction: its command, and the change that an earlier approval would make.
    allow = 'key', 'allow', '--to', 'cy', '--op', 'sign'
    table = {
        'disallow': (lambda name: ('key', 'disallow', '--to', 'cy', '--op', 'sign'), lambda name: allow),
        'policy': (lambda name: ('policy', 'set', name + '.json', '--yes'), lambda name: allow),
        'retire': (lambda name: ('profile', 'retire', 'gone-v1', '--yes'), lambda name: allow),
        'freeze': (lambda name: ('key', 'freeze'), lambda name: ('key', 'unfreeze')),
        'delete': (lambda name: deletion, lambda name: ('key', 'restore')),
        'versions': (lambda name: ('key', 'rotate', '--min-version', '2'),
                     lambda name: ('key', 'rotate', '--min-version', '1')),
    }
    # Giving the key twice makes a list of keys, which takes another path through the command.
    for (how, (restriction, undoing)), (kind, is_list) in itertools.product(table.items(),
                                                                            (('replicas', False), ('signer', True))):
        name = f'{how}-{kind}'
        create(team, name, kind)
        if how == 'retire':
            policy = team.does('ann', 'policy', 'new', 'signing', '--client', 'ann', '--app', 'gone=' + profile)
            admit = 'policy', 'set', write(name + '.json', policy), '--yes', '--key', name
            team.does('ann', *admit, *team.approval('ann', *admit))
        if how == 'versions':
            team.does('ann', 'key', 'rotate', '--key', name)
        command = *restriction(name), '--key', name
        team.does('ben', *command, *(team.approval('ben', *command) if how == 'delete' else ()))
        change = *undoing(name), '--key', name
        earlier = team.approval('ann', *change)
        works(f'{name}: the restriction can be repeated', team.at('ben', *command, *(('--key', name) * is_list)))
        ok('which voids an earlier approval', team.at('ann', *change, *earlier).returncode == 1)
        works('but not a later one', team.at('ann', *change, *team.approval('ann', *change)))

    create(team, 'declined', 'signer')
    earlier = team.approval('ann', *allow, '--key', 'declined')
    team.does('ben', 'approve', '--decline', ask(team, 'ann', *allow, '--key', 'declined'))
    ok('declining a request voids the approvals of that key',
       team.at('ann', *allow, '--key', 'declined', *earlier).returncode == 1)
    earlier = team.approval('ann', *allow, '--key', 'declined')
    team.does('ben', 'key', 'allow', '--key', 'declined', '--to', 'ann', '--op', 'sign')
    works('repeating a widening voids nothing', team.at('ann', *allow, '--key', 'declined', *earlier))
    removal = team.approval('ann', *deletion, '--key', 'declined')
    team.does('ben', 'key', 'disallow', '--key', 'declined', '--to', 'ben', '--op', 'sign')
    works('and no repetition voids a deletion', team.at('ann', *deletion, '--key', 'declined', *removal))


class SoleOwner(Reference):
    def set_up(self):
        self.does('ann', 'dev', 'up', '--sole-owner')


def sole_owner():
    team = SoleOwner()
    for who in 'manager', 'client':
        team.does('ann', 'identity', 'new', '--out', who + '.pem', '--no-passphrase')
    create(team, 'release', 'replicas', '--approver', 'manager.pem.pub', clients=('--client', 'client.pem.pub'),
           custody=('--replicas', '1'))
    unfreeze = 'key', 'unfreeze', '--key', 'release', '--as', 'owner', '--identity', 'client.pem'
    team.does('ann', 'key', 'freeze', '--key', 'release', '--as', 'owner')

    def approval():
        file = team.new_name('request')
        team.does('ann', *unfreeze, '--out', file)
        team.does('ann', 'approval', 'sign', file, '--identity', 'manager.pem', '--yes', '--out', file + '.signed')
        return *unfreeze, '--approval', file + '.signed'

    earlier = approval()
    team.does('ann', 'key', 'freeze', '--key', 'release', '--as', 'owner')
    team.does('ann', 'dev', 'down')
    team.does('ann', 'dev', 'up')
    refused('a repeated freeze voids an approval, also after a restart', team.at('ann', *earlier), 'STATEMENT_TARGET')
    works('a later approval works', team.at('ann', *approval()))


if __name__ == '__main__':
    play(globals()[sys.argv[1]], end)
