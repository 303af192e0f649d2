#!/usr/bin/python3
"""Every command that leaves a request says only that. The argument names a part of the table."""
import json
import re
import sys

from harness.constellation import holders, vaults
from harness.reference import APP, Reference, end, ok, play, policy, read, said, write
from harness.waiting import CODE, Typed, approve, ask

# These commands leave no request in the team's records. `*` is a noun that is a command by itself.
NEVER = {
    'agent': '*', 'approval': 'request sign show export', 'approve': '*', 'attest': 'verify',
    'audit': 'compare follow read verify receipt', 'collateral': 'fetch status',
    'completion': '*',
    'console': '*', 'constellation': 'init recover drill status backup', 'dev': 'build update lose status down',
    'drill': '*', 'grant': 'issue amend apply show', 'identity': 'new show anchor',
    'image': 'settings enrol predict', 'import': 'prepare seal load', 'join': '*',
    'key': 'create import access track attest verify-attestation status list describe',
    'kv': 'get put delete restore migrate',
    'luks': 'format open bind unbind reshare hand-over set-descriptor list descriptor add-passphrase unlock check-root '
            'predict',
    'maintain': '*', 'move': '*', 'policy': 'new check render diff simulate explain',
    'profile': 'stage list review', 'repair': '*', 'restore': '*',
    'secret': 'new add inspect send rotate-holders status derive exec', 'share': 'combine',
    'sim': 'run measure', 'status': '*', 'team': 'init suspend apply show secret-id invite anchor',
    'tee': 'show profile launch digest', 'tpm': 'key certify measure',
    'vault': 'list status operator backup', 'vault-list': 'sign', 'wrap': '*',
    'mac': '*', 'mac-verify': '*'}
# These need hosts, custodians, a restore or an older team before they ask, and then ask as the rows of `roster` do.
ASK_AS_ROSTER = {'constellation': 'add update resume confirm', 'dev': 'up', 'team': 'found custodians upgrade'}
# These ask as the rows of `keys` do, in cases that the reference deployment does not have.
ASK_AS_KEYS = {'vault-list': 'accept', 'key': 'replicate'}

# A policy's explanation has "is denied", and the totals for a script have "0 failed".
NOISE = re.compile(r'(?<!is )denied|refused|(?<! 0 )failed|\[[A-Z_]{4,}\]|^VAULT |approval (request|sign)', re.M)
DISK = 'disk.img'
ITEMS = 'whole', 'threshold', 'secret', 'disk/data', DISK, 'shop/given', 'whole,secret', 'thr*'
SIGNERS = 'whole', 'threshold', 'thr*'
DELETED = 'whole', 'threshold', 'secret', 'shop/given', 'whole,secret'  # A deleted disk's request needs files.
GUARDED = 'guarded-whole', 'guarded-threshold'
team = None


def for_each(items, *command):
    return [(*command, '--key', item) for item in items]


def member(name):
    return f'{name}={team.join(name)}'


def spare_vault(key):
    return next(vault for vault in vaults() if vault not in holders(key))


def guarded_policy(*operations, guards=('narrow',)):
    """Ann needs Ben's approval for these operations, and for every change."""
    document = json.loads(team.does('ann', 'policy', 'new', 'signing', '--client', 'ann', '--approver', 'ben'))
    use = document['operations'][0]
    use['allow'] = list(operations)
    document['operations'] = [rule for rule in document['operations'] if rule['id'] != 'verify']
    for guard in guards:
        document['mutability'][guard] = {'by': ['auditors/admins'], 'approvals': use['when']['approvals']}
    return write(team.new_name('policy'), json.dumps(document))


def create(name, kind, *options):
    team.does('ann', 'key', 'create', '--type', kind, '--name', name, *options)


def build(name):
    return write(name + '.profile', team.does('ann', 'sim', 'measure', '--as', name, '--', team.program))


def complete(*command):
    approve(team, 'ben', ask(team, 'ann', *command))


def make_items():
    create('whole', 'p256')
    create('threshold', 'ed25519')
    team.does('ann', 'key', 'split', '--name', 'secret', '-n', '3', '--generate', '32')
    team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--name', 'data', DISK)
    team.does('ann', 'profile', 'promote', '--app', 'shop', '--name', 'v1', build('shop'), *team.quorum())
    complete('key', 'split', '--application', 'shop', '--name', 'given', '--generate', '32')


def changed_policy(key):
    document = json.loads(team.does('ann', 'policy', 'render', '--key', key, '--json'))[0]['policy']
    document['operations'].append({'id': 'more', 'allow': ['describe'], 'to': ['owner/*']})
    return write(team.new_name('policy'), json.dumps(document))


def after(preparation, items, *command):
    """Prepares every item once, for the rows that follow."""
    def rows():
        preparation()
        return for_each(items, *command)
    return rows


def change_all(verb):
    return lambda: complete('key', verb, '--key', 'whole,threshold,secret,disk/data,shop/given', '--yes')


def freeze_all():
    team.does('cy', 'key', 'freeze', '--key', 'whole,threshold,secret,disk/data,shop/given', '--yes')


def make_guarded():
    make_items()
    create(GUARDED[0], 'p256', '--replicas', '1', '--policy', guarded_policy('sign', guards=('narrow', 'transfer')))
    create(GUARDED[1], 'ed25519', '--policy', guarded_policy('sign'))
    team.does('ann', 'team', 'add', member('dora'), *team.quorum())


def staged():
    team.does('ann', 'profile', 'stage', '--key', 'own', '--app', 'till', '--name', 'v2', build('v2'))
    team.does('ann', 'profile', 'review', '--key', 'own', 'v2', '--out', 'seen')
    return [('profile', 'promote', '--key', 'own', 'v2', '--reviewed', 'seen'),
            ('profile', 'promote', '--app', 'shop', '--name', 'v2', 'v2.profile')]


def make_application_key():
    document = json.loads(team.does('ann', 'policy', 'new', 'mac', '--app', 'till=' + build('v1')))
    document['mutability']['narrow'] = {'by': ['owner/*']}
    team.does('ann', 'team', 'add', '--policy', write('own.json', json.dumps(document)), 'own', *team.quorum())
    create('own', 'hmac_sha256', '--policy', 'own.json')


def suspended():
    team.does('ann', 'team', 'suspend', 'agent2')
    return [('team', 'resume', 'agent2')]


def uses_of(operation, kinds, *command, before=lambda key: ()):
    """One row for each of the key's kinds, which are the options of `key create`."""
    def rows():
        for kind in kinds:
            key = team.new_name(operation)
            operations = ('sign', 'verify') if operation == 'verify' else (operation,)
            create(key, *kind.split(), '--policy', guarded_policy(*operations))
            yield *command, '--key', key, *before(key)
    return rows


def signature_by(key):
    sign = 'sign', '--key', key, 'message'
    complete(*sign)
    return '--signature', write_bytes('signature', team.does('ann', *sign)), 'message'


def write_bytes(path, text):
    with open(path, 'w', errors='surrogateescape', newline='') as file:
        file.write(text)
    return path


def wrapped():
    for kind in 'aes256_gcm --threshold 1', 'aes256_gcm':
        key, document = team.new_name('kek'), json.loads(read(guarded_policy('unwrap')))
        document['operations'].append({'id': 'wrap', 'allow': ['wrap'], 'to': ['clients/*']})
        create(key, *kind.split(), '--policy', write(key + '.json', json.dumps(document)))
        yield 'unwrap', '--key', key, write_bytes('blob', team.does('ann', 'wrap', '--key', key, 'message'))


def peer(key):
    return [write('peer.pem', team.does('ann', 'key', 'public', '--key', key))]


def split_guarded():
    team.does('ann', 'key', 'split', '--name', 'guarded', '--generate', '32', '--policy', guarded_policy('export'))


# Each part has its preparation, and for each command the function that gives its command lines.
PARTS = {
    'states': (make_items, {
        'key unfreeze': after(freeze_all, ITEMS, 'key', 'unfreeze', '--yes'),
        'key delete': lambda: for_each(ITEMS, 'key', 'delete', '--yes'),
        'key restore': after(change_all('delete'), DELETED, 'key', 'restore', '--yes'),
        'key destroy': lambda: for_each(DELETED, 'key', 'destroy', '--yes')}),
    'keys': (make_guarded, {
        'key allow': lambda: [*for_each(SIGNERS, 'key', 'allow', '--yes', '--to', 'dora', '--op', 'sign'),
                              ('key', 'allow', '--key', 'secret', '--to', 'dora', '--op', 'export')],
        'key disallow': lambda: for_each(GUARDED, 'key', 'disallow', '--to', 'ann', '--op', 'sign'),
        'key freeze': lambda: for_each((*GUARDED, 'guarded-*'), 'key', 'freeze', '--yes'),
        'key rotate': lambda: for_each((*GUARDED, 'guarded-*'), 'key', 'rotate', '--yes'),
        'key reshare': lambda: for_each(('threshold', 'thr*'), 'key', 'reshare', '--threshold', '3', '--yes'),
        'key hand-over': lambda: [('key', 'hand-over', '--key', key, '--from', holders(key)[0],
                                   '--to', spare_vault(key)) for key in (GUARDED[0], 'secret')],
        'key split': lambda: [('key', 'split', '--application', 'shop', '--name', 'other', '--generate', '32')],
        'policy set': lambda: [('policy', 'set', '--yes', '--key', key, changed_policy(key)) for key in ITEMS[:6]]}),
    'roster': (make_application_key, {
        'profile promote': staged,
        'profile revoke': lambda: [('profile', 'revoke', '--key', 'own', 'v2')],
        'profile retire': lambda: for_each(('own', 'ow*'), 'profile', 'retire', '--yes',
                                           *json.loads(read('own.json'))['profiles']),
        'team add': lambda: [('team', 'add', member('dora')), ('team', 'add', '--group', 'builders', 'cy')],
        'team agents': lambda: [('team', 'agents', member('web'))],
        'team remove': lambda: [('team', 'remove', 'agent1')],
        'team set': lambda: [('team', 'set', '--replicas', '2')],
        'team resume': suspended,
        'constellation set': lambda: [('constellation', 'set', '--tcb', 'SWHardeningNeeded')],
        'constellation remove': lambda: [('constellation', 'remove', spare_vault('own'), '--yes', '--force')]}),
    'uses': (lambda: write('message', 'text'), {
        'sign': uses_of('sign', ('p256', 'ed25519', 'p256 --threshold 2'), 'sign', 'message'),
        'verify': uses_of('verify', ('p256',), 'verify', before=signature_by),
        'unwrap': wrapped,
        'derive': uses_of('derive', ('bip32_seed',), 'derive', '--path', "m/0'"),
        'agree': uses_of('agree', ('p256_ecdh', 'x25519'), 'agree', before=peer),
        'key public': uses_of('sign', ('ed25519',), 'key', 'public', '--format', 'openpgp', '--user-id', 'A <a@b>'),
        'key export': uses_of('export', ('p256 --exportable',), 'key', 'export'),
        'key recover': after(split_guarded, ['guarded'], 'key', 'recover')}),
}


def product_commands():
    for noun in set(re.findall(r'^  pleiad (\S+)', team.does('ann', '--help', '--all'), re.M)):
        text = team.does('ann', noun, '--help')
        verbs = [] if text.startswith('usage') else re.findall(rf'^  pleiad {noun} (\S+)', text, re.M)
        yield from [f'{noun} {verb}' for verb in verbs] or [noun]


def check_table():
    rows = {f'{noun} {verb}'.removesuffix(' *') for table in (NEVER, ASK_AS_ROSTER, ASK_AS_KEYS)
            for noun, verbs in table.items() for verb in verbs.split()}
    rows.update(*(commands for _, commands in PARTS.values()))
    differing = rows ^ set(product_commands())
    ok('every command has a row, and every row a command', not differing, sorted(differing))


def check(command, is_use):
    """A use is also approved and repeated, since nothing else shows that its request is the right one."""
    done = team.at('ann', *command)
    found = CODE.search(done.stderr)
    ok(f'`{" ".join(command)}` says only that its request waits',
       done.returncode == 1 and found and not NOISE.search(said(done)) and not (is_use and done.stdout), said(done))
    if found and is_use:
        approve(team, 'ben', found[1])
        done = team.at('ann', *command)
        ok('and it is carried out after the approval', done.returncode == 0 or 'MAC_MISMATCH' in done.stderr,
           said(done))
    elif found:
        team.does('ann', 'approve', '--decline', found[1])


def check_other_forms():
    delete = 'key', 'delete', '--key', 'threshold', '--yes'
    done = team.at('ann', *delete, '--json')
    ok('--json has the answer of each vault',
       done.returncode == 1 and [vault['error'] for vault in json.loads(done.stdout)] == ['DENIED'] * 4, said(done))
    ok('--verbose has their reason', 'takes 2 administrators' in team.at('ann', *delete, '--verbose').stderr)
    for key in 'threshold', 'thr*':
        ann = Typed(team, 'ann', 'key', 'delete', '--key', key, '--yes')
        ok(f'a terminal shows no totals for {key}', ann.ends() == 1 and 'already done' not in ann.screen and
           re.search(r'request \S+ waits until 1 colleague runs `pleiad approve`\s*$', ann.screen), ann.screen)


def main():
    global team
    team, part = Reference(), sys.argv[1]
    prepare, commands = PARTS[part]
    prepare()
    for name, rows in commands.items():
        for command in rows():
            assert ' '.join(command).startswith(name), command
            check(command, part == 'uses')
    if part == 'keys':
        check_other_forms()
    if part == 'roster':
        check_table()


play(main, end)
