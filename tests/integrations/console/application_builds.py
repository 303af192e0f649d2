#!/usr/bin/python3
"""Upgrades of an application at the console, with passkeys in software. The argument names a scenario."""
import glob
import hashlib
import json
import sys
import time

from harness import consoles, holds
from harness.console_user import DEADLINE_MS, Administrator, encode, until
from harness.desks import annex_entry, b64u, canonical
from harness.listed_app import ListedApp
from harness.passkeys import Passkey
from harness.reference import Reference, end, ok, play, read, refused, said, works, write
from harness.waiting import approve, ask, id_of, waiting

NOTE = '<img src=x> "Adds" carts'


class Browser(Administrator):
    """An administrator at the console of a member, who has the passkeys of several people. `server` shares it."""

    def __init__(self, team, member, *people):
        super().__init__('--dir', team.folder(member))
        if member == 'server':
            self.start = lambda port: consoles.Console(port, '--dir', team.folder(member), '--url', self.console.url,
                                                       deadline=DEADLINE_MS)
            self.restart()
        self.passkeys = {name: Passkey(self, name) for name in people}
        for name in people:
            team.does('ann', 'team', 'add', name, '--passkey', name + '.json', *team.quorum())

    def states(self):
        return sorted((build['name'], build['state']) for build in self.api('builds')['builds'])

    def build(self, name, state):
        return next(build for build in self.api('builds')['builds'] if (build['name'], build['state']) == (name, state))

    def act(self, action, build, **more):
        return self.api('builds/' + action, {**{key: build[key] for key in ('application', 'name', 'sha256')}, **more})

    def draft(self, who, build):
        return next(draft for draft in self.act('draft-retirement', build)['drafts'] if draft['member'] == who)

    def retire(self, who, build, draft, **more):
        return self.act('retire', build, statement=draft['statement'],
                        **self.passkeys[who].sign(draft['challenge'], **more))


def deployment(*options):
    """Version 1 has a key. The user `server` is an auditor."""
    team = Reference()
    team.does('ann', 'team', 'add', 'server=' + team.join('server'), '--group', 'auditors', *options, *team.quorum())
    app = ListedApp(team, kinds=['signing'])
    app.promote(1)
    works('version 1 creates a key', app.create(1, 'release'))
    return team, app


def stage(app, version, *options, name=None):
    works(f'version {version} is staged',
          app.profile_command('agent1', 'stage', '--name', name or app.build(version), *options, app.profile(version)))


def has_code(name, answer, code):
    ok(name, answer.get('code') == code, answer)


def promotion():
    team, app = deployment()
    b = Browser(team, 'server', 'ann', 'ben', 'server')
    stage(app, 3, name='shop-v2')
    replaced = b.build('shop-v2', 'staged')
    works('the deployer revokes it', app.profile_command('agent1', 'revoke', 'shop-v2'))
    stage(app, 2, '--note', NOTE, '--claim', 'commit=<b>1</b>')
    has_code('another build under the name that was shown is not promoted', b.act('promote', replaced), 'REVIEW')
    has_code('nor discarded', b.act('discard', replaced), 'REVIEW')
    staged = b.build('shop-v2', 'staged')
    ok('the list has the proposer, and their words unchanged',
       (staged['by'], staged['note'], staged['claims']) == ('agent1', NOTE, ['commit=<b>1</b>']), staged)
    has_code('a digest counts only for its application', b.act('promote', {**staged, 'application': 'till'}), 'REVIEW')

    approver = b.console.sign_in(team.does('server', 'console', '--invite', 'approver', '--name', 'ben'))
    ok('an approver reads the list, and a visitor does not',
       [b.console.send('/api/builds', None, secret)[0] for secret in (approver, '')] == [200, 401])
    for action in 'promote', 'discard', 'draft-retirement', 'retire':
        has_code(f'an approver may not {action}', b.console.send('/api/builds/' + action, staged, approver)[1], 'ROLE')

    request = b.act('promote', staged)['id']
    ok('discarding the proposal withdraws its request',
       b.act('discard', staged) == {} and b.state(request) == 'withdrawn')
    b.restart()
    ok('the console hides it, although the records keep it',
       b.states() == [('shop-v1', 'listed')] and ('shop-v2', 'staged') in app.states(), b.states())
    has_code('and does not promote it', b.act('promote', staged), 'REVIEW')
    time.sleep(2)
    stage(app, 2)

    request = b.act('promote', staged)['id']
    record = b.api('requests/' + request)
    ok('the request names the build and its digest, and nobody has signed it', record['summary']['missing'] == 2 and
       'build shop-v2' in record['text'] and staged['sha256'] in record['text'], record)
    ok('the list leads to it', b.build('shop-v2', 'staged').get('request') == request)
    b.passkeys['server'].tap(request)
    b.passkeys['ann'].tap(request)
    refused("the passkeys of a user and of one administrator give no access", app.sign(2, 'release'), 'denied')
    ok("a second administrator's completes it", b.passkeys['ben'].tap(request).get('state') == 'done')
    for version in 1, 2:
        works(f'version {version} signs', app.sign(version, 'release'))
    ok('both are listed', b.states() == [('shop-v1', 'listed'), ('shop-v2', 'listed')], b.states())

    works('Cy retires version 2 at a terminal', app.retire(2))
    has_code('a page from before that does not undo it', b.act('promote', staged), 'REVIEW')
    request = b.act('promote', b.build('shop-v2', 'retired'), retired=True)['id']
    ok('one that has shown it tells the signers', 'UNDO THE RETIREMENT' in b.api('requests/' + request)['text'])
    for who in 'ann', 'ben':
        b.passkeys[who].tap(request)
    works('who undo it', app.sign(2, 'release'))
    ok('the console ends cleanly', b.console.stop() == 0)


def redrafted(draft, without=(), **changes):
    statement = canonical({key: value for key, value in {**json.loads(draft['statement']), **changes}.items()
                           if key not in without})
    return {'statement': statement, 'challenge': encode(hashlib.sha256(statement.encode()).digest())}


def envelope(b, who, draft, **more):
    key = json.loads(read(who + '.json'))['public_key']
    return {'proof': {'passkey': {**b.passkeys[who].sign(draft['challenge'], **more), 'public_key': key}},
            'statement': json.loads(draft['statement'])}


def check_vault_refuses(team, b, draft):
    """The same guards without the console."""
    endpoint = json.loads(team.does('ann', 'team', 'show', '--json'))['roster']['vaults'][0]['endpoint']
    user = redrafted(draft, signer=b.passkeys['server'].spki_sha256())
    everything = redrafted(draft, ('application', 'build', 'profile'), subject='everything')
    altered = {**draft, 'statement': redrafted(draft, build='other')['statement']}
    for name, hold in (("a user's passkey", envelope(b, 'server', user)),
                       ("a passkey that is not the statement's signer", envelope(b, 'ben', draft)),
                       ("a passkey under the name of its holder's key",
                        envelope(b, 'ann', redrafted(draft, signer=holds.Signer(team, 'ann').credential))),
                       ('an assertion from another site', envelope(b, 'ann', draft, origin='https://other.example')),
                       ('an assertion for another statement', envelope(b, 'ann', altered)),
                       ("a passkey's hold on everything", envelope(b, 'ann', everything))):
        has_code(f'a vault refuses {name}', holds.deliver(endpoint, hold), 'hold-forged')
    ok('and has taken no hold', holds.count_at(endpoint) == 0)


def withdrawn_id(spki_sha256):
    """The first six bytes of FNV-1a over a key's hash and its kind."""
    value = 0xcbf29ce484222325
    for byte in *bytes.fromhex(spki_sha256), 2:
        value = (value ^ byte) * 0x100000001b3 % 2**64
    return b64u(value.to_bytes(8, 'little')[:6])


def check_signers_are_told(team, passkey):
    """A request that removes the passkey must keep its hold, or be shown as an undoing."""
    team.does('ann', 'team', 'set', '--replicas', '2', '--out', 'plain.json')
    request, now = json.loads(read('plain.json')), json.loads(read('plain.json'))['current']['roster']
    annex = next(policy['sha256'] for policy in now['policies'] if policy['name'] == 'pleiad.annex')
    request['policies'] = [document for document in request['policies'] if 'holds' not in document]
    request['policies'].append(json.loads(read(glob.glob(f'{team.folder("ann")}/annex.{annex[:8]}*.json')[0])))
    request['next']['proofs'] = []
    request['next']['roster']['policies'] = now['policies']
    shown = works('a roster that leaves the holds alone',
                  team.at('ben', 'approval', 'show', write('same.json', canonical(request))))
    ok('undoes nothing', 'UNDO' not in shown, shown)
    request['next']['roster']['passkeys'] = [each for each in now['passkeys'] if each['member'] != 'ann']
    request['policies'].append({**request['policies'][-1], 'withdrawn': withdrawn_id(passkey.spki_sha256())})
    request['next']['roster']['policies'] = [annex_entry(request['policies'][-1]) if policy['name'] == 'pleiad.annex'
                                             else policy for policy in now['policies']]
    request['next']['roster']['new_basis'] = True
    shown = said(team.at('ben', 'approval', 'show', write('without.json', canonical(request))))
    ok("unless it drops the signer's passkey, which its signers are told", 'UNDO' in shown, shown)


def retirement():
    team, app = deployment()
    app.promote(2)
    b = Browser(team, 'server', 'ann', 'ben', 'server')
    old, new = b.build('shop-v1', 'listed'), b.build('shop-v2', 'listed')
    ok("only administrators' passkeys are offered",
       sorted(draft['member'] for draft in b.act('draft-retirement', old)['drafts']) == ['ann', 'ben'])
    draft = b.draft('ann', old)
    has_code('a session alone retires nothing', b.act('retire', old), 'HOLD_FORGED')
    has_code("nor does a user's passkey",
             b.retire('server', old, redrafted(draft, signer=b.passkeys['server'].spki_sha256())), 'HOLD_FORGED')
    has_code('a digest that is not listed is refused', b.retire('ann', {**old, 'sha256': 'ab' * 32}, draft), 'REVIEW')
    has_code('and so is a statement about another build', b.retire('ann', new, draft), 'CALL_ARGUMENT')
    check_vault_refuses(team, b, draft)
    team.does('ann', 'team', 'add', '--group', 'late', 'ben', *team.quorum())
    has_code('a statement from before another roster is refused', b.retire('ann', old, draft), 'HOLD_STALE')
    works('none of that has stopped version 1', app.sign(1, 'release'))

    answer = b.retire('ann', old, b.draft('ann', old))
    ok("Ann's passkey retires it", answer == {'note': ''}, answer)
    refused('at once', app.sign(1, 'release'), 'retired the build shop-v1')
    works('version 2 goes on', app.sign(2, 'release'))
    ok('the commands name her too', [build['by'] for build in app.builds() if build['state'] == 'retired'] == ['ann'])
    check_signers_are_told(team, b.passkeys['ann'])
    team.does('ann', 'dev', 'down')
    team.does('ann', 'dev', 'up', '--team', '--no-maintainer')
    refused('the vaults keep the retirement over a restart', app.sign(1, 'release'), 'retired')
    team.does('ann', 'team', 'add', '--group', 'later', 'ben', *team.quorum())
    ok('and the next roster keeps the retirement', b.states() == [('shop-v1', 'retired'), ('shop-v2', 'listed')],
       b.states())


def own_key():
    """A console in an administrator's folder."""
    team, app = deployment()
    b = Browser(team, 'cy')
    stage(app, 2)
    staged = b.build('shop-v2', 'staged')
    record = b.api('requests/' + b.act('promote', staged)['id'])
    ok("it does not sign a promotion with Cy's key", record['summary']['missing'] == 2, record)
    ok('the command lists the request', waiting(team) == [record['summary']['code']])
    ok('it removes a proposal and its request from the records',
       b.act('discard', staged) == {} and app.states() == [('shop-v1', 'listed')] and waiting(team) == [])
    ok('it retires without a passkey', b.act('retire', b.build('shop-v1', 'listed')) == {'note': ''})
    refused('at once', app.sign(1, 'release'), 'retired')


def creator():
    """A shared console that may write records of its own."""
    team, app = deployment('--role', 'creator')
    b = Browser(team, 'server', 'ann', 'ben')
    stage(app, 2)
    staged = b.build('shop-v2', 'staged')
    first = b.act('promote', staged)['id']
    time.sleep(2)
    request = b.act('promote', staged)['id']
    ok('a second request replaces the first',
       waiting(team) == [b.api('requests/' + request)['summary']['code']] and
       b.state(first) == 'withdrawn', waiting(team))
    code = b.passkeys['ann'].tap(request)['summary']['code']
    b.restart()
    ok('the list leads to it', b.build('shop-v2', 'staged').get('request') == request)
    ok('the status names it', code in said(team.at('cy', 'status')))
    refused("one administrator's passkey gives no access", app.sign(2, 'release'), 'denied')
    works('the command adds the second signature', approve(team, 'cy', code))
    works('which completes it', app.sign(2, 'release'))

    team.does('ann', 'team', 'set', '--quorum', '3', *team.quorum(), '--sign-with', team.folder('cy') + '/identity.pem')
    code = ask(team, 'ann', 'team', 'add', 'dora=' + team.join('dora'))
    request = id_of(team, 'ann', code)
    until(lambda: 'summary' in b.api('requests/' + request))
    answer = b.passkeys['ben'].tap(request)
    ok("it keeps a signature for an administrator's request", answer.get('summary', {}).get('missing') == 1, answer)
    answer = b.api(f'requests/{request}/decline', {})
    ok('but may not remove that request',
       f'pleiad approve {code} --decline' in answer.get('note', '') and len(waiting(team)) == 1, answer)


def literal():
    """The disk and the secret of an application whose policy spells its builds out."""
    team = Reference()
    team.does('ann', 'team', 'add', 'server=' + team.join('server'), '--group', 'auditors', *team.quorum())
    b, app = Browser(team, 'server'), ListedApp(team, kinds=())
    team.does('ann', 'policy', 'new', 'disk', '--app', 'shop=' + app.profile(1), '--out', 'shop.json')
    team.does('ann', 'team', 'add', '--policy', 'shop.json', 'shop', *team.quorum())
    team.does(app.build(1), 'luks', 'format', '--grant', 'shop.json', '--name', 'data', 'disk.img')
    team.does(app.build(1), 'key', 'split', '--grant', 'shop.json', '--name', 'cookie', input='crumbs')
    team.does('ann', 'profile', 'stage', '--key', 'shop/*', '--app', 'shop', '--name', 'shop-v2', app.profile(2))
    listed = b.api('keys')
    names = {label.split('-')[0]: name for name, label in listed['labels'].items()}
    ok('both are listed under the names that commands use', sorted(names) == ['shop/cookie', 'shop/data'], listed)
    for label, name in names.items():
        ok(f'{label} has its staged build', 'shop-v2' in json.dumps(b.api('keys/' + name)))
        history = b.api(f'keys/{name}/history')
        ok('and a history that names the build',
           any(entry.get('build', '').startswith('shop-v1@')
               for log in history['vaults'] for entry in log['entries']),
           history)
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    team.does('ann', 'key', 'rotate', '--key', 'release')
    half = Browser(team, 'ben').api('keys/release').get('public_key', {})
    ok("an administrator's console shows a key's public half",
       half.get('pem') == team.does('ann', 'key', 'public', '--key', 'release'), half)
    disk = names['shop/data']
    answer = b.change(disk, 'promote', profile='shop-v2')
    ok("the shared console names the disk in an administrator's command",
       f'--key {listed["labels"][disk]} ' in answer.get('message', ''), answer)
    has_code('an unknown disk is refused', b.api('keys/tracked-' + 'ab' * 16), 'NAME_UNKNOWN')

    b = Browser(team, 'cy', 'ben')
    request = b.change(disk, 'promote', profile='shop-v2')['id']
    until(lambda: b.api('requests/' + request)['summary']['passkeys'])  # as the page does, it waits for the new roster
    answer = b.passkeys['ben'].tap(request)
    ok("an administrator's console promotes it, with a colleague's passkey", answer.get('state') == 'done', answer)
    works('version 2 opens the disk', team.at(app.build(2), 'luks', 'open', '--test', 'disk.img'))


def stop():
    for child in consoles.children:
        child.kill()
        child.wait()
    end()


play({part.__name__: part for part in (promotion, retirement, own_key, creator, literal)}[sys.argv[1]], stop)
