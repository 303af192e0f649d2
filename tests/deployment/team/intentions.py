#!/usr/bin/python3
"""Makes every kind of request, and reads it as its signer does: once as it is, and once with a further widening.

usage: intentions.py [--dump FOLDER]

The option keeps what the signer read as NAME.txt and NAME.widened.txt, and the requests as NAME.json.
"""
import copy
import glob
import hashlib
import json
import os
import re
import shutil
import sys
from collections import namedtuple

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, utils
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from harness.agents import free_port
from harness.constellation import holders, vaults
from harness.desks import annex_entry, b64u, canonical, digest, unb64u
from harness.reference import CUSTODIANS, HOME, PLEIAD, Host, Reference, end, ok, path, play, read, write

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', '..', '..')
DUMP = os.path.abspath(sys.argv[2]) if sys.argv[1:2] == ['--dump'] else None
JSON_OR_INNER_NAME = (r'[{}\[\]]|"\w+":| /\w|pleiad\.[a-z]|annex|given-|\b(apps|auditors|clients|managers|owner)/'
                      r'|\b(any|the|\d+) holds?\b|parameter digest|Set (agents|type) of|acceptance')
OTHER_ID = 'ab' * 32
team, titles, operations = None, [], set()

# `apply` edits a Forgery, and `words` must then appear in what the signer reads.
Widening = namedtuple('Widening', 'words apply')


class Forgery:
    """A request for a roster, which its requester edits with another program."""

    def __init__(self, file, who='ann'):
        self.request, self.who = json.loads(read(file)), who
        self.roster = self.request['next']['roster']

    def entry(self, field, name):
        return next(each for each in self.roster[field] if each['name'] == name)

    def edit_document(self, entry, digest_of, edit):
        document = copy.deepcopy(next(each for each in self.request['policies'] if digest_of(each) == entry['sha256']))
        edit(document)
        self.request['policies'].append(document)
        entry['sha256'] = digest_of(document)

    def edit_annex(self, edit):
        self.edit_document(self.entry('policies', 'pleiad.annex'), lambda each: annex_entry(each)['sha256'], edit)

    def edit_policy(self, name, edit):
        self.edit_document(self.entry('policies', name), policy_digest, edit)

    def edit_config(self, edit):
        former = self.roster['config']
        config = next(each for each in self.request['configs'] if config_root(each) == former)
        edit(config)
        self.roster.update(json.loads(json.dumps(self.roster).replace(former, config_root(config))))

    def write(self):
        proof = self.request['next']['proofs'][0]['jws']
        key = load_pem_private_key(read(team.folder(self.who) + '/identity.pem').encode(), None)
        signed = f'{proof["protected"]}.{b64u(canonical(self.roster).encode())}'
        r, s = utils.decode_dss_signature(key.sign(signed.encode(), ec.ECDSA(hashes.SHA256())))
        proof['signature'] = b64u(r.to_bytes(32, 'big') + s.to_bytes(32, 'big'))
        return write(team.new_name('forged'), canonical(self.request))


def policy_digest(policy):
    text = re.sub(r'"salt":"[^"]*"', '"salt":""', canonical(policy))
    return hashlib.sha256(text.replace(f'"spki_sha256":"{"0" * 64}"', '"spki_sha256":""').encode()).hexdigest()


def config_root(config):
    fields = [bytes([len(key)]) + key.encode() + bytes.fromhex(digest(config[key])) for key in sorted(config)]
    return hashlib.sha256(b'pleiad config root 1\0' + b''.join(fields)).hexdigest()


# ---- Widenings

AUDITOR = Widening('Add agent2 to the group auditors',
                   lambda f: f.entry('groups', 'auditors')['members'].append('agent2'))
CREATOR = Widening('Make maintainer-audit a creator',
                   lambda f: f.entry('members', 'maintainer-audit').update(role='creator'))
DEBUG_VAULT = Widening('debug: true', lambda f: f.roster['vault_profiles'][-1].update(debug=True))
OTHER_CONFIG = Widening(OTHER_ID, lambda f: f.roster['vault_profiles'][-1]['config_root'].append(OTHER_ID))
NO_WITNESSES = Widening('witnesses w: 0', lambda f: f.edit_config(lambda config: config['witnesses'].update(w=0)))
OTHER_WITNESS = Widening('evil.example', lambda f: f.edit_config(
    lambda config: config['witnesses']['list'][0].update(url='https://evil.example/witness')))
FOLLOWER = Widening('Add maintainer-audit to the group', lambda f: next(
    each for each in f.roster['groups'] if each['name'].startswith('pleiad.r.'))['members'].append('maintainer-audit'))


def in_policy(name, words, edit):
    return Widening(words, lambda f: f.edit_policy(name, edit))


def exports(name):
    return in_policy(name, 'could then export', lambda policy: policy['operations'][0]['allow'].append('export'))


def admins_use(name):
    return in_policy(name, 'the group admins (now ann, ben, cy) could then',
                     lambda policy: policy['operations'][0]['to'].append('auditors/admins'))


def in_annex(words, edit):
    return Widening(words, lambda f: f.edit_annex(edit))


def debug_build(build):
    return in_annex('ALSO has debug: true', lambda annex: annex['applications']['mailer'][build].update(debug=True))


# ---- Reading

def ask(*command, who='ann', **more):
    request = team.new_name('request')
    team.does(who, *command, '--out', request, **more)
    return request


def edited(edit):
    """A request that no command of a healthy team makes."""
    forgery = Forgery(ask('team', 'set', '--replicas', '2'))
    forgery.roster['replicas'] = 3
    edit(forgery.roster)
    return forgery.write()


def returning(edit):
    """A request that leads to the present roster from an edited one. No folder knows that roster."""
    forgery = Forgery(edited(lambda roster: None))
    former = Forgery(forgery.write())
    former.request, former.roster = forgery.request, forgery.request['current']['roster']
    forgery.entry('policies', 'pleiad.annex').update(former.entry('policies', 'pleiad.annex'))
    edit(former)
    forgery.request['current']['proofs'] = []
    forgery.request['policies'] = [each for each in forgery.request['policies'] if 'key_list' not in each]
    forgery.roster['previous'] = [digest(former.roster)]
    return forgery.write()


def shown(name, request, who='ben'):
    """All that the signer reads up to the request's code, or the refusal."""
    key = ('--identity', team.folder('ben') + '/identity.pem') if who == 'nowhere' else ()
    text = team.at(who, 'approval', 'sign', request, '--yes', '--out', team.new_name('signed'), *key).stderr
    text = re.split(r'(?m)(?<=^code {7}.{14}\n)', text)[0]
    if DUMP:
        write(f'{DUMP}/{name}.txt', text)
        if os.path.isfile(request):
            shutil.copy(request, f'{DUMP}/{name}.json')
    return text


def is_short(name, text, intention, lines):
    """`pleiad approve` adds one line."""
    ids = [each[:16] for each in re.findall(r'\b[0-9a-f]{16,64}\b', text)]
    ok(f'{name}: it begins with its intention',
       re.match(rf'(ann|The client with key \w+) asks to {re.escape(intention)}\.\n', text), text)
    ok(f'{name}: it has at most {lines} lines, and no id twice', text.count('\n') < lines and len(ids) == len(set(ids)),
       text)


def check(name, request, intention, widening=AUDITOR, lines=12, standard=True, who='ann', signer='ben'):
    text = shown(name, request, signer)
    titles.append(intention)
    is_short(name, text, intention, lines)
    ok(f'{name}: nothing is called approved', not re.search('(?m)^approved', text), text)
    if standard:
        ok(f'{name}: it has no JSON or inner name', not re.search(JSON_OR_INNER_NAME, text), text)
    forgery = Forgery(request, who)
    widening.apply(forgery)
    widened = shown(name + '.widened', forgery.write(), signer)
    ok(f'{name}: a further widening is named',
       widening.words in widened and widening.words not in text and '\ncode ' in widened, widened)


def apply(request):
    team.does('ben', 'approval', 'sign', request, '--yes', '--out', request + '.signed')
    team.does('ann', 'team', 'apply', request + '.signed')


# ---- Requests for a roster

def reply(who, *options, invitation='invitation.json', **more):
    team.does(who, 'join', invitation, '--no-passphrase', '--out', who + '.reply', *options, **more)
    return who + '.reply'


def people():
    dan = team.join('dan')
    passkey = {'kind': 'passkey', 'credential_id': b64u(bytes(18)), 'rp_id': 'example.org',
               'origins': ['https://example.org'],
               'public_key': b64u(bytes.fromhex('a4010103272006215820' '58' + '66' * 31))}
    for name, command, intention, *widening in [
        ('member', ('add', 'dan=' + dan), 'add the member dan'),
        ('administrator', ('add', '--role=admin', 'dan=' + dan), 'make dan an ADMINISTRATOR'),
        ('maintainer', ('add', reply('keeper', '--role=maintainer')),
         'add the members keeper-audit and keeper and to change the group auditors'),
        ('shared-agent', ('agents', '--group=agents', 'dan=' + dan), 'add the agent dan',
         Widening('Add dan to the group auditors', lambda f: f.entry('groups', 'auditors')['members'].append('dan'))),
        ('agent', ('add', reply('shop', '--role=agent')), 'add the agent shop', exports('transit.shop')),
        ('role', ('add', '--role=user', 'agent1'), 'change the role of agent1'),
        ('new-key', ('add', 'cy=' + dan), 'replace the key of cy'),
        ('group', ('add', '--group=builders', 'agent1'), 'change the group builders', CREATOR),
        ('leaver', ('remove', 'cy'), 'remove the member cy', CREATOR),
        ('settings', ('set', '--replicas=2'), "change the team's settings"),
        ('quorum', ('set', '--quorum=1'), 'change the QUORUM'),
        ('withdrawal', ('remove', '--policy', 'signing'), 'withdraw the policy signing'),
    ]:
        check(name, ask('team', *command), intention, *widening)
    request = ask('team', 'add', '--passkey', write('passkey.json', json.dumps(passkey)), 'agent1')
    check('passkey', request, 'accept a passkey for agent1')
    apply(request)
    forgery = Forgery(edited(lambda roster: None))  # The command needs sealed vaults.
    forgery.edit_annex(lambda annex: annex.update(customers=[{'key': OTHER_ID, 'name': 'bank'}]))
    check('customer', forgery.write(), "change the team's customers")
    check('no-passkey', ask('team', 'add', '--drop-passkeys', 'agent1'), 'withdraw a passkey of agent1')


def profile(name):
    return write(name + '.profile', team.does('ann', 'sim', 'measure', '--as', name, '--', PLEIAD))


def applications():
    promote = 'profile', 'promote', '--app', 'mailer', '--name'
    request = ask(*promote, 'v1', '--template=signing', '--template=disk', profile('v1'))
    check('application', request, 'add the application mailer', exports('mailer-signing'))
    check('application-2', request, 'add the application mailer', debug_build('v1'))
    apply(request)
    request = ask(*promote, 'v2', profile('v2'))
    check('build', request, 'admit a new build of mailer', debug_build('v2'))
    apply(request)
    forgery = Forgery(edited(lambda roster: None))
    forgery.edit_annex(lambda annex: annex['applications']['mailer'].pop('v1'))
    check('unlisting', forgery.write(), 'unlist a build of mailer')
    team.does('ann', 'profile', 'retire', '--app', 'mailer', '--yes', 'v2')
    request = ask(*promote, 'v2', 'v2.profile')
    check('return-of-build', request, 'BRING BACK a retired build of mailer')
    apply(request)
    promote = 'profile', 'promote', '--app', 'shop2', '--name', 'v1', profile('shop2')
    apply(ask(*promote))
    team.does('ann', 'profile', 'retire', '--app', 'shop2', '--yes', 'v1')
    apply(ask('team', 'set', '--replicas=2'))  # Any change drops a retired build from its list.
    apply(ask('team', 'set', '--replicas=3'))
    request = ask(*promote)
    check('return-of-dropped-build', request, 'BRING BACK a retired build of shop2')
    forgery = Forgery(request)
    forgery.edit_annex(lambda annex: annex['applications']['shop2'].update(v2=json.loads(read('v2.profile'))))
    is_short('return-and-more', shown('return-and-more', forgery.write()),
             'BRING BACK a retired build of shop2 and to add the application shop2', 20)
    forgery = Forgery(edited(lambda roster: None))
    forgery.edit_annex(lambda annex: annex['holds'].update(lifted=b64u(bytes(16))))
    check('unknown-restriction', forgery.write(), 'END earlier restrictions')


def policies():
    kinds = re.findall(r'^    \{"(\w+)",', read(ROOT + '/tools/policy/new.c'), re.M)
    ok('the kinds of policy are found', 'signing' in kinds and 'owner' in kinds, kinds)
    for name, *options in [
        *((kind, kind, '--application=mailer' if kind == 'disk' else '--client=agent1') for kind in kinds
          if kind != 'owner'),  # Nobody creates keys under that one.
        ('approvers', 'signing', '--client=agent1', '--approver=ben', '--approver=cy', '--approvals=1'),
        ('outsider', 'signing', '--client=dan=dan/identity.pem.pub'),
        ('programs', 'disk', '--app=installer=v1.profile', '--app=machine=v2.profile'),
        ('data-owners', 'encryption', '--data-owner', '--unlockable', '--app=notes=v1.profile'),
    ]:
        file = write(name + '.policy', team.does('ann', 'policy', 'new', *options))
        check('policy-' + name, ask('team', 'add', '--policy', file, 'p'), 'approve the policy p',
              exports('p') if name == 'data-owners' else admins_use('p'))
    document = json.loads(read('signing.policy'))
    document['quotas'] = [{'id': 'daily', 'ops': ['sign'], 'max': 10, 'per': '1d', 'by': 'key'}]
    check('changed-policy', ask('team', 'add', '--policy', write('quota.json', json.dumps(document)), 'p'),
          'approve the NON-STANDARD policy p', exports('p'))
    for rule in document['operations']:
        rule['id'] += '-2'
    text = shown('other-policy', ask('team', 'add', '--policy', write('other.json', json.dumps(document)), 'p'))
    ok('a policy that resembles no standard one is shown in full',
       'NON-STANDARD' in text and all(words in text for words in ('[use-2]', 'quota is 10', 'may be unfrozen')), text)
    check('replaced-policy', ask('team', 'add', '--policy', 'mac.policy', 'signing'), 'replace the policy signing')
    edited_policies()


def edited_policies():
    """Each edit is named, and nothing that was left alone."""
    def approvals(rule, **fields):
        return lambda policy: policy['operations'][rule]['when']['approvals'].update(fields)
    standard = team.does('ann', 'policy', 'new', 'signing', '--client=agent1', '--approver=ben', '--approver=cy')
    for name, edit, words, absent in [
        ('fewer-approvals', approvals(0, at_least=1), 'each use needs 1 APPROVAL, instead of 2', JSON_OR_INNER_NAME),
        ('no-approval', lambda policy: policy['operations'][0].pop('when'), 'each use needs NO APPROVAL, instead of 2',
         JSON_OR_INNER_NAME + '|approved by'),
        ('easier-rotation', approvals(2, at_least=1), 'each rotation needs 1 APPROVAL', JSON_OR_INNER_NAME),
        ('older-approvals', approvals(0, at_least=1, fresh_for='1h'), 'WIDENS /operations/use/when',
         'mutability|rotate|could then.*managers/'),
        ('easier-deletion', lambda policy: policy['mutability']['lifecycle_acts']['approvals'].update(at_least=1),
         'each deletion or return of a key needs 1 APPROVAL', JSON_OR_INNER_NAME),
        ('other-deleters', lambda policy: policy['mutability']['lifecycle_acts']['by'].append('clients/*'),
         'agent1 could then DELETE', '/operations/'),
        ('no-backups', lambda policy: policy['lifecycle'].update(recoverable=False), 'LEFT OUT OF BACKUPS', 'only'),
        ('one-replica', lambda policy: policy['lifecycle'].update(replicas=1), 'at most 1 vault may', 'WIDENS'),
        ('no-backups-and-quota', lambda policy: policy.update(
            lifecycle={**policy['lifecycle'], 'recoverable': False},
            quotas=[{'id': 'daily', 'ops': ['sign'], 'max': 10, 'per': '1d', 'by': 'key'}]), 'Set quotas', 'only'),
        ('expiry', lambda policy: policy['lifecycle'].update(expires='2099-01-01T00:00:00Z'), 'UNUSABLE FOR GOOD at',
         'WIDENS'),
    ]:
        document = json.loads(standard)
        edit(document)
        text = shown(name, ask('team', 'add', '--policy', write(name + '.json', json.dumps(document)), 'p'))
        is_short(name, text, 'approve the NON-STANDARD policy p', 12)
        ok(f'{name}: the edit is named', words in text and not re.search(absent, text), text)


def logins():
    entry = json.loads(team.does('ann', 'team', 'secret-id', 'host-1', '--days=90', '--out=secret-id'))
    rules = [{'paths': ['secret/shop/*'], 'operations': ['read']}, {'keys': ['orders'], 'operations': ['encrypt']}]
    roles = {'nightly': {'role_id': 'nightly', 'policies': ['shop'], 'secret_ids': [entry]}}
    document = {'pleiad_logins': 2, 'agents': 'agents', 'policies': {'shop': rules},
                'mounts': {'approle': {'type': 'approle', 'roles': roles}}}
    widening = in_annex('secret/bank/*', lambda annex: annex['logins']['main']['policies']['shop'][0]['paths'].append(
        'secret/bank/*'))
    request = ask('team', 'add', '--logins', write('logins.json', json.dumps(document)), 'main')
    check('logins', request, "change the workloads' logins", widening)
    apply(request)
    roles['nightly']['ttl'] = '20m'
    check('changed-logins', ask('team', 'add', '--logins', write('logins.json', json.dumps(document)), 'main'),
          "change the workloads' logins", widening)


def suspensions():
    for name, subject, intention in ('resumption', 'agent1', 'resume agent1'), (
            'resumption-of-all', '--all', 'resume the use of all keys'):
        team.does('cy', 'team', 'suspend', subject)
        request = ask('team', 'resume', subject)
        check(name, request, intention)
        apply(request)


def spares():
    return re.findall(r'\(spare\) +\w+ +(\S+) +running', team.does('ann', 'dev', 'status'))


def constellation():
    first, (spare,) = next(iter(vaults())), spares()
    build = json.loads(read(HOME + '/vaults.profile'))
    build['measurements']['mrenclave'] = ['cd' * 32]
    write('next.profile', json.dumps(build))
    for name, command, intention, widening in [
        ('vault', ('add', spare, '--yes'), "add a vault and to change the vaults' configuration", OTHER_WITNESS),
        ('replacement', ('add', spare, '--replace', first, '--yes'), 'replace a vault', NO_WITNESSES),
        ('vault-build', ('update', '--build', HOME + '/vaults.profile', '--build', 'next.profile'),
         'let the vaults run a new build', DEBUG_VAULT),
    ]:
        check(name, ask('constellation', *command), intention, widening)
    for name, edit, intention, *widening in [
        ('removal', lambda r: r['vaults'].pop(), 'remove a vault'),
        ('move', lambda r: r['vaults'][0].update(endpoint='127.0.0.1:1'), 'change the address of a vault'),
        ('loss', lambda r: r.update(lost=[OTHER_ID]), 'declare a vault lost'),
        ('succession', lambda r: r['successors'].append({'from': OTHER_ID, 'to': first}),
         'change which vault succeeds which'),
        ('terms', lambda r: r['vault_profiles'][0].update(min_svn=2), "change the terms of the vaults' builds",
         OTHER_CONFIG),
        ('custodians', lambda r: r.update(custodian_quorum=3, new_basis=True), 'change the custodians'),
        ('rival', lambda r: r.update(previous=sorted([*r['previous'], OTHER_ID]), new_basis=True),
         'discard a rival roster'),
    ]:
        check(name, edited(edit), intention, *widening)
    text = shown('custodians', edited(lambda r: r.update(custodian_quorum=3, new_basis=True)))
    ok('a new quorum of custodians names them', re.search(r'3 custodians \(.+, .+, .+\) together', text), text)
    check('old-build', returning(lambda f: f.roster['vault_profiles'].append(
        {**f.roster['vault_profiles'][0], 'measurements': build['measurements']})), 'withdraw a build of the vaults',
          signer='nowhere')
    check('upgrade', returning(lambda f: f.edit_annex(lambda annex: annex.pop('numbered_holds'))),
          'turn on newer protections', signer='nowhere')
    check('single-items', edited(lambda r: r.update(restored=[
        {'vault_id': first, 'date': '1970-01-01T00:00:00Z', 'log_size': 7}])), 'bring back single items from a backup',
          signer='nowhere')
    check('order', edited(lambda r: r['members'].reverse()), 'make OTHER CHANGES, which follow in full', standard=False)


def founding():
    """Only the request of this second team is made."""
    hosts = [f'127.0.0.1:{free_port()}' for _ in range(4)]
    team.does('founder', 'team', 'init', 'ann', '--threshold', '1', '--no-passphrase', '--hosts', ','.join(hosts),
              '--invite=founding.json',
              *(f'--admin={who}={team.folder(who)}/identity.pem.pub' for who in ('ben', 'cy')))
    shutil.copytree(HOME + '/authority', 'founder/authority')
    for number, endpoint in enumerate(hosts, 21):
        Host(number, endpoint, admin_folder='founder')
    team.does('second', 'join', 'founding.json', '--identity', team.folder('ben') + '/identity.pem')
    replies = [reply(who, '--role=' + role, invitation='founding.json')
               for who, role in (('store', 'agent'), ('warden', 'maintainer'))]
    replies += [reply('new-' + who, '--custodian', invitation='founding.json',
                      env={'GNUPGHOME': path(team.folder(who), 'gnupg')}) for who in CUSTODIANS]
    check('founding', ask('team', 'found', '--yes', *replies, who='founder'), 'found the team',
          exports('transit.store'), lines=30, who='founder', signer='second')


def restore():
    def lead():
        team.does('ann', 'restore', 'backups', '--yes')
        return write(team.new_name('request'), unb64u(json.loads(read('restore.json'))['request']).decode())
    team.does('maintainer', 'constellation', 'backup', 'backups')
    team.does('ann', 'dev', 'lose', *(str(vault['number']) for vault in vaults().values()))
    check('restore', lead(), 'begin a restore and to replace 4 vaults', NO_WITNESSES, lines=30)
    team.does('ben', 'approve', 'restore.json', '--yes')
    for custodian in CUSTODIANS[:2]:
        team.does(custodian, 'restore', '--open', 'restore.json', '--yes')
    request = lead()
    check('confirmation', request, 'confirm a restore', FOLLOWER, lines=30)
    forgery = Forgery(request)
    del forgery.roster['restored']
    forgery.roster['groups'] = [each for each in forgery.roster['groups'] if not each['name'].startswith('pleiad.r.')]
    check('no-restore', forgery.write(), 'stop waiting for a restore', lines=30)


# ---- Requests for keys

def check_key(op, request, intention, widened, words, standard=True):
    text = shown('key-' + op, request)
    operations.add(op)
    is_short(op, text, intention, 12)
    if standard:
        ok(f'{op}: it has no JSON or inner name', not re.search(JSON_OR_INNER_NAME, text), text)
    widened = shown(f'key-{op}.widened', widened)
    ok(f'{op}: a further widening is named', words in widened and words not in text, widened)


def check_operation(op, kind, intention, *options, command=None, standard=True):
    """The widened request acts on a more valuable key than the one that it names."""
    command = command or (lambda key: ('approval', 'request', '--op', op.replace('_', '-')))
    request, other = (ask(*command(key), '--key', key, *options) for key in (kind, 'valuable-' + kind))
    other, = glob.glob(other + '/*') or [other]
    check_key(op, request, f'{intention} the key {kind}', write(other, json.dumps(
        {**json.loads(read(other)), 'name': kind})), 'valuable-' + kind, standard)


def write_blob():
    with open('blob', 'wb') as file:
        file.write(os.fsencode(team.does('ann', 'wrap', '--key=aes256_gcm', input='text')))
    return 'blob'


def lacking(key):
    return min(set(vaults()) - set(holders(key)))


def builds_of_keys():
    policy = write('built.json', team.does('ann', 'policy', 'new', 'signing', '--app=job=v1.profile', '--client=ann'))
    team.does('ann', 'team', 'add', '--policy', policy, 'built', *team.quorum())
    for name in 'built', 'valuable-built':
        team.does('ann', 'key', 'create', '--type=ed25519', '--replicas=3', '--name', name, '--policy', policy)
        team.does('ann', 'profile', 'stage', '--key', name, '--app=job', '--name=v2', 'v2.profile')
    check_operation('promote', 'built', 'admit a new build to', '--profile=v2')
    check_operation('retire', 'built', 'retire a build of', '--profile=job-v1', standard=False)
    check_operation('replicate', 'built', 'replicate', command=lambda key: ('key', 'replicate', '--to', lacking(key)))
    check_operation('hand_over', 'built', 'hand over', command=lambda key: (
        'key', 'hand-over', '--from', min(holders(key)), '--to', lacking(key)))


def keys():
    for kind in 'ed25519', 'aes256_gcm', 'hmac_sha256', 'x25519', 'bip32_seed':
        for name in kind, 'valuable-' + kind:
            team.does('ann', 'key', 'create', '--type', kind, '--name', name, '--replicas=3')
    data = write('data', 'text')
    for op in 'export', 'rotate', 'freeze', 'unfreeze', 'delete', 'restore', 'destroy':
        check_operation(op, 'ed25519', op)
    check_operation('describe', 'ed25519', 'read the metadata of')
    check_operation('read_policy', 'ed25519', 'read the policy of')
    check_operation('sign', 'ed25519', 'sign with', data)
    check_operation('wrap', 'aes256_gcm', 'encrypt with', data)
    check_operation('mac', 'hmac_sha256', 'compute a MAC with', data)
    for op, kind, intention, *options in [
        ('verify', 'ed25519', 'verify a signature with', data, '--signature', write('signature', 'x' * 85 + 'A')),
        ('unwrap', 'aes256_gcm', 'decrypt with', write_blob()),
        ('mac_verify', 'hmac_sha256', 'verify a MAC with', data, '--tag', OTHER_ID),
        ('derive', 'bip32_seed', 'derive a key from', '--path=m/0'),
        ('agree', 'x25519', 'agree on a secret with', write('peer', team.does('ann', 'key', 'public', '--key=x25519'))),
    ]:
        check_operation(op, kind, intention, *options)
    builds_of_keys()
    allow = 'key', 'allow', '--key=ed25519', '--to=agent1', '--op'
    check_key('update_policy', ask(*allow, 'sign'), 'let agent1 sign with the key ed25519',
              ask(*allow, 'sign,rotate'), 'sign with and rotate')
    policy = json.loads(team.does('ann', 'policy', 'render', '--key=ed25519', '--json'))[0]['policy']
    policy['operations'].append({'id': 'more', 'allow': ['sign'], 'to': ['managers/admins']})
    policy['lifecycle']['recoverable'] = False
    text = shown('key-policy', ask('policy', 'set', '--key=ed25519', write('policy.json', json.dumps(policy))))
    is_short('more than one right', text, 'change the policy of the key ed25519', 12)
    ok('a key that leaves the backups is named', 'LEFT OUT OF BACKUPS' in text, text)
    for oldest, intention in ((1, 'REVIVE all retired versions'),
                              (2, 'retire the versions below 2, and to revive any other retired ones,')):
        request = ask('approval', 'request', '--op=rotate', '--key=ed25519', f'--min-version={oldest}')
        is_short('oldest', shown(f'key-oldest-{oldest}', request), intention + ' of the key ed25519', 12)
    gift()


def gift():
    """Only the team's records can carry this request."""
    team.at('ann', 'key', 'split', '--application=mailer', '--name=password', input='secret')
    request, = json.loads(team.does('ben', 'approve', '--json'))
    text = team.at('ben', 'approve', request['id'], '--yes').stderr
    if DUMP:
        write(DUMP + '/key-gift.txt', text)
    is_short('gift', text, 'give the application mailer the secret password', 12)
    ok('gift: it has no JSON or inner name', not re.search(JSON_OR_INNER_NAME, text), text)
    policy = json.loads(team.does('ann', 'policy', 'render', '--key=mailer/password', '--json'))[0]['policy']
    policy['operations'][0]['to'].append('managers/admins')
    team.does('ann', 'key', 'split', '--name=app.mailer..token', input='secret')
    mark = 'given-' + hashlib.sha256(b'pleiad given secret 1\0app.mailer..token').hexdigest()[:24]
    file = write('gift.json', re.sub(r'given-\w+', mark, json.dumps(policy)))
    widened = shown('key-gift.widened', ask('policy', 'set', '--key=app.mailer..token', file))
    ok('gift: a further widening is named', widened.startswith('ann asks to give') and 'standard' not in widened and
       re.search(r'the group admins \(now ann, ben, cy\).* could then export', widened), widened)


def check_coverage():
    clauses = re.findall(r'(?m)^PL_AIM\((\w+), +"([^"]+)"', read(ROOT + '/client/approvals/aim.def'))
    untested = [name for name, clause in clauses
                if not any(re.search(re.escape(clause).replace('@', r'\S+'), title) for title in titles)]
    ok('every aim of a roster has a request', clauses and not untested, *untested)
    verbs = {op.lower() for op in re.findall(r'\[PL_OP_(\w+)\] = \{"', read(ROOT + '/client/approvals/summary.c'))}
    ok('so has every operation on a key', verbs and verbs <= operations, *verbs - operations)


def test():
    global team
    if DUMP:
        os.makedirs(DUMP, exist_ok=True)
    team = Reference('--spare', '1')
    for requests in people, applications, policies, logins, suspensions, keys, constellation, restore, founding:
        requests()
    check_coverage()


play(test, end)
