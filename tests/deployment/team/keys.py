#!/usr/bin/python3
"""Who creates, widens and moves a team's keys."""
import glob
import json

from harness.desks import (PLEIAD, Agent, at, change, does, end, folder, found, holders, http, join, key_of, ok, play,
                           pleiad, policy_file, policy_of, read, refused, run, said, vaults, write)

ZEROS = '0' * 64
KEYS = '.pleiad/keys/'


def create(member, name, *options):
    return at(member, 'key', 'create', '--type', 'ed25519', '--name', name, *options)


def signs(member, name, *options):
    return at(member, 'sign', '--key', f'{KEYS}{name}.key', '--json', *options, 'message').returncode == 0


def approved(op, name, *options):
    """Ann asks, and Ben agrees."""
    request = f'{op}-{name}'
    pleiad('approval', 'request', '--op', op, '--key', name, *options, '--out', request)
    does('ben', 'approval', 'sign', '--yes', request, '--out', request + '.signed')
    return '--approval', request + '.signed'


def roles():
    change('add', '--group', 'jobs', join('ci'))
    change('add', '--role', 'creator', join('dev'))
    refused('a user creates no key', create('ci', 'mine'), 'TEAM_ROLE')
    join('stranger')
    refused('nor does somebody who has only the invitation', create('stranger', 'mine'), 'TEAM_MEMBER')
    done = create('dev', 'build')
    ok('a creator does, with three replicas', done.returncode == 0 and len(holders('build', 'dev')) == 3, said(done))
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'release')
    ok('only its creator uses a new key', signs('ann', 'release') and not signs('ben', 'release'))


def groups():
    policy = policy_of('release')
    policy['principals']['clients']['jobs'] = {'kind': 'team', 'group': 'jobs', 'team': ZEROS}
    policy['operations'].append({'id': 'jobs', 'to': ['clients/jobs'], 'allow': ['sign']})
    setting = ('policy', 'set', '--yes', '--key', 'release', policy_file(policy))
    refused('a wider policy needs the quorum', at('ann', *setting, '-v'), 'takes 2 administrators')
    done = at('ben', 'drill', '--key', 'release')
    ok('and the refusal leaves nothing unfinished', 'unfinished' not in said(done) and 'DEGRADED' not in said(done),
       said(done))
    pleiad(*setting, *approved('update-policy', 'release', '--policy', 'policy.json'))
    ok('with it, a group signs', signs('ci', 'release') and not signs('dev', 'release'))
    change('remove', '--group', 'jobs', 'ci')
    change('add', '--group', 'jobs', 'dev')
    ok('the roster decides who is in it', signs('dev', 'release') and not signs('ci', 'release'))
    policy['operations'].pop()
    does('cy', 'policy', 'set', '--yes', '--key', KEYS + 'release.key', policy_file(policy))
    ok('one administrator takes a right away', not signs('dev', 'release'))
    does('cy', 'key', 'freeze', '--key', KEYS + 'release.key')
    refused('or freezes a key, but does not unfreeze it', at('ann', 'key', 'unfreeze', '--key', 'release', '-v'),
            'takes 2 administrators')
    pleiad('key', 'unfreeze', '--key', 'release', *approved('unfreeze', 'release'))
    ok('the quorum does', signs('ann', 'release'))


def lost_key():
    pleiad('join', 'invitation.json', '--dir', 'laptop', '--no-passphrase')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'shared', '--policy', policy_file(member_policy('dev')))
    switching = ('join', 'invitation.json', '--identity', key_of('laptop'))
    refused('a folder does not give up a member\'s key for an unlisted one', at('dev', *switching),
            'acts as dev', 'team add dev=KEY')
    ok('and keeps working', signs('dev', 'shared'))
    change('add', f'dev={key_of("laptop")}.pub')
    does('stranger', 'join', 'invitation.json', '--dir', 'spare', '--identity', key_of('ben'))
    done = at('spare', *switching)
    ok('it says so if it becomes another member\'s', done.returncode == 0 and 'no longer as ben' in done.stderr,
       said(done))
    ok('a member\'s rights follow their new key', signs('laptop', 'shared') and not signs('dev', 'shared'))


def member_policy(member):
    policy = policy_of('release')
    policy['principals']['clients']['ann']['member'] = member
    return policy


def consent():
    policy = policy_of('release')
    policy['mutability'] = {guard: {'by': ['clients/ann']} for guard in policy['mutability']}
    refused('one administrator cannot create a key that they could widen alone',
            create('ann', 'own', '--policy', policy_file(policy)), 'TEAM_CONSENT')
    policy = policy_of('release')
    outsider = json.loads(pleiad('join', 'invitation.json', '--dir', 'stranger', '--json'))['spki_sha256']
    policy['principals']['clients']['ann'] = {'kind': 'key', 'spki_sha256': outsider}
    refused('nor one for a key that no roster could revoke', create('ann', 'own', '--policy', policy_file(policy)),
            'TEAM_CONSENT')
    policy = member_policy('ci')
    policy['principals']['clients']['outsider'] = {'kind': 'key', 'spki_sha256': outsider}
    policy['operations'][0]['to'].append('clients/outsider')
    policy['lifecycle'] = {'recoverable': False, 'replicas': 1}
    change('add', '--policy', policy_file(policy), 'job')
    options = ('--policy', 'policy.json', '--replicas', '1')
    refused('an approved policy is not for an administrator', create('ann', 'job', *options), 'TEAM_CONSENT')
    done = create('ci', 'job', *options)
    ok('but for its own clients', done.returncode == 0, said(done))
    change('remove', '--policy', 'job')
    ok('until the approval is withdrawn', create('ci', 'job2', *options).returncode != 0)
    change('remove', 'ci')
    ok('no roster affects a principal that names a key',
       at('stranger', 'sign', '--key', 'ci/keys/job.key', '--json', 'message').returncode == 0)


def vouchers():
    """Anybody can seal a parcel to a vault, so one administrator's word is not enough."""
    policy = policy_of('release')
    policy['lifecycle'] = {'replicas': 3}
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'single', '--replicas', '1', '--policy', policy_file(policy))
    held, = json.loads(read(KEYS + 'single.key'))['vaults']
    source, target = vaults()[held['vault_id']], next(v for v in vaults().values() if v['vault_id'] != held['vault_id'])

    def post(vault, path, body, member='ann'):
        return http(vault['endpoint'], path, body, 'POST', member)

    def seal():
        offer = http(target['endpoint'], '/v1/import-key')
        return post(source, f'/v1/keys/{held["handle"]}/replicate', {'offer': offer, 'vault_id': target['vault_id']})

    other, sealed = seal(), seal()
    ok('a vault vouches for the parcel that it seals', 'voucher' in sealed, sealed)
    bare = {member: sealed[member] for member in ('parcel', 'policy', 'type')}
    for name, more, member in [('without a voucher', {}, 'ann'), ('with that of another', other, 'ann'),
                               ('from a user', sealed, 'ci')]:
        answer = post(target, '/v1/keys', {**bare, **({'voucher': more['voucher']} if more else {})}, member)
        ok(f'a vault refuses a parcel {name}', answer.get('code') in ('parcel', 'create-denied'), answer)
    answer = post(target, '/v1/keys', {**bare, 'voucher': sealed['voucher']})
    ok('and accepts it with its own', answer.get('state') == 'active', answer)


def second_lines():
    """A copy that no descriptor names would escape a later freeze."""
    def seal(member, name, op, source, target):
        handle = json.loads(read(f'{folder(member)}/keys/{name}.key'))['vaults'][0]['handle']
        body = {'offer': http(vaults()[target]['endpoint'], '/v1/import-key'), 'vault_id': target}
        return http(vaults()[source]['endpoint'], f'/v1/keys/{handle}/{op}', body, 'POST', member)

    does('laptop', 'key', 'create', '--type', 'ed25519', '--name', 'young', '--replicas', '2')
    spare = next(v for v in vaults() if v not in holders('young', 'laptop'))
    answer = seal('laptop', 'young', 'hand_over', holders('young', 'laptop')[0], spare)
    ok('a creator hands no key over', answer.get('code') == 'denied', answer)

    pleiad('key', 'create', '--type', 'ed25519', '--name', 'moved', '--replicas', '2')
    source, (first, second) = holders('moved')[0], [v for v in vaults() if v not in holders('moved')]
    pleiad('key', 'hand-over', '--key', 'moved', '--from', source, '--to', first)
    sealed = seal('ann', 'moved', 'hand_over', source, second)
    ok("one administrator's hand-over has deleted the source's copy", 'it is deleted' in sealed.get('detail', ''),
       sealed)

    pleiad('key', 'create', '--type', 'ed25519', '--name', 'only', '--replicas', '1')
    source, = holders('only')
    first, second = [v for v in vaults() if v != source][:2]
    pleiad('key', 'hand-over', '--key', 'only', '--from', source, '--to', first)
    sealed = seal('ann', 'only', 'hand_over', source, second)
    parcel = {member: sealed.get(member) for member in ('parcel', 'policy', 'type', 'voucher')}
    answer = http(vaults()[second]['endpoint'], '/v1/keys', parcel, 'POST', 'ann')
    ok('the source of an only copy stays, and its copies are frozen', answer.get('state') == 'frozen', sealed, answer)


def fewer_replicas():
    refused('one administrator does not give up a replica',
            at('ben', 'key', 'replicate', '--key', 'release', '--replace', holders('release')[0], '--replicas', '2'),
            'TEAM_ROLE')
    does('ben', 'key', 'split', '--name', 'his', '-k', '2', '-n', '3', input='his secret')
    done = at('ben', 'key', 'reshare', '--key', 'his', '-k', '2', '-n', '4')
    ok('a desk that has only joined reshares', len(holders('his', 'ben')) == 4 and 'no such' not in done.stderr,
       said(done))


def hidden_key():
    policy = member_policy('ann')
    del policy['principals']['managers'], policy['staging'], policy['operations'][1], policy['lifecycle']
    policy['mutability'].update(narrow={'by': ['owner/*']}, transfer={'by': ['owner/*']})
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'private', '--policy', policy_file(policy))
    done = at('ben', 'key', 'destroy', '--yes', '--key', 'private')
    ok('a key that excludes an administrator is not taken for gone',
       done.returncode and holders('private', 'ben') == holders('private'), said(done))


def shares():
    pleiad('key', 'split', '--name', 'secret', '-k', '2', '-n', '3', input='the secret')
    source, spare = holders('secret')[0], next(v for v in vaults() if v not in holders('secret'))
    moving = ('key', 'hand-over', '--key', 'secret', '--from', source, '--to', spare)
    refused('one administrator cannot choose where a share goes', at('ann', *moving, '-v'), 'takes 2 administrators')
    at('ann', *moving, '--abort')
    ok('the secret is unharmed', pleiad('key', 'recover', '--key', 'secret') == 'the secret')


def lost_vault():
    lost = next(v for v in holders('secret') if v in holders('release'))
    pleiad('dev', 'up', '--replace', str(vaults()[lost]['number']), '--sign-with', key_of('ben'))
    done = at('ann', 'repair', '--key', 'release')
    ok('one administrator replaces a replica in a vault that the roster has dropped',
       done.returncode == 0 and len(set(holders('release')) & set(vaults())) == 3, said(done))
    does('ben', 'key', 'list')
    before = read('ben/keys/secret.key')
    done = at('ann', 'key', 'reshare', '--key', 'secret', '--replace', lost)
    does('ben', 'key', 'list')
    ok('another desk keeps the descriptor of the former shares',
       [read(name) for name in glob.glob('ben/keys/secret.key.kept-*')] == [before])
    ok('whoever may export a secret replaces its lost share', done.returncode == 0
       and set(holders('secret')) <= set(vaults()) and pleiad('key', 'recover', '--key', 'secret') == 'the secret',
       said(done))


def former_shares():
    retired, = glob.glob(KEYS + 'secret.key.retired-*')
    at('ann', 'approval', 'request', '--op', 'delete', '--key', retired, '--out', 'former')
    does('ben', 'approval', 'sign', '--yes', 'former', '--out', 'former.signed')
    done = at('ann', 'key', 'delete', '--key', retired, '--approval', 'former.signed')
    ok('the quorum deletes the former shares', done.stdout.count('deleted') == 2, said(done))
    ok('and the secret stays', pleiad('key', 'recover', '--key', 'secret') == 'the secret')


def templates():
    pleiad('policy', 'new', 'signing', '--client', 'jobs', '--client', 'ben', '--out', 'signing.json')
    done = create('ann', 'templated', '--policy', 'signing.json')
    ok('a starting policy names members and groups, and gives replicas', len(holders('templated')) == 3
       and signs('ben', 'templated') and signs('laptop', 'templated') and not signs('ann', 'templated'), said(done))
    pleiad('team', 'anchor', '--out', 'anchor.json')
    app = ('--as', 'billing', '--measured', 'anchor.json', '--', PLEIAD)
    write('billing.profile', pleiad('sim', 'measure', *app))
    for kind in 'disk', 'encryption':
        pleiad('policy', 'new', kind, '--app', 'billing.profile', '--out', kind + '.json')
    formatting = ('sim', 'run', *app, 'luks', 'format', '--grant', 'disk.json', '--anchor', 'anchor.json', 'disk.img')
    ok('an application creates no key before its policy is approved', at('ann', *formatting).returncode != 0)
    for kind in 'disk', 'encryption':
        change('add', '--policy', kind + '.json', kind)
    pleiad(*formatting)
    change('remove', 'cy')
    done = at('ann', 'sim', 'run', *app, 'luks', 'open', '--anchor', 'anchor.json', 'disk.img')
    ok('afterwards it formats a disk, and opens it under other administrators', done.returncode == 0, said(done))
    done = at('ann', 'sim', 'run', *app, 'key', 'create', '--type', 'aes256_gcm', '--name', 'orders', '--grant',
              'encryption.json', '--anchor', 'anchor.json', '--descriptor', 'orders.key')
    ok('and creates a typed key', done.returncode == 0, said(done))


def ssh_keys():
    agent = Agent('untold')
    ok('a member\'s agent offers no key over SSH by default',
       'release' not in run('ssh-add', '-L', env=agent.env).stdout and agent.events('ssh-keys-unset') and agent.stop())
    agent = Agent('told', '--ssh-keys', 'release')
    ok('but those that it is told to', 'release' in run('ssh-add', '-L', env=agent.env).stdout and agent.stop())


def test():
    found()
    write('message', 'text')
    for case in (roles, groups, lost_key, vouchers, second_lines, fewer_replicas, hidden_key, consent, shares,
                 lost_vault, former_shares, templates, ssh_keys):
        case()


play(test, end)
