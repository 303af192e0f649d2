#!/usr/bin/python3
"""What a signer reads first. The argument names the part to run."""
import hashlib
import json
import re
import shutil
import sys

from harness.reference import HOME, PLEIAD, Reference, constellation, end, ok, play, policy, read, write

team = None


def create(*names, options=(), who='ann'):
    for name in names:
        team.does(who, 'key', 'create', '--type', 'ed25519', '--name', name, *options)


def ask(*command, **more):
    request = team.new_name('request')
    team.does('ann', *command, '--out', request, **more)
    return request


def shown(request, *options, who='ben'):
    done = team.at(who, 'approval', 'sign', request, '--yes', '--out', team.new_name('signed'), *options)
    assert done.returncode == 0, done.stderr
    return done.stderr


def reads(title, text, *parts, lines=12):
    ok(title, all(part in text for part in parts) and len(text.splitlines()) <= lines, text)


def many_keys():
    names = [f'key-{i:02}' for i in range(20)]
    create(*names)
    create('prod', who='cy')
    team.does('cy', 'key', 'freeze', '--key', 'key-*', '--yes')
    request = ask('key', 'unfreeze', '--key', 'key-*')
    text = shown(request)
    reads('unfreezing twenty keys takes a few lines', text, 'ann asks to unfreeze 20 keys.', *names, lines=9)
    ok('which say who could use them', re.search(r'(?m)^  ann could then sign.* again', text), text)
    detailed = {'--details': shown(request, '--details'), 'show': team.does('ben', 'approval', 'show', request)}
    for title, whole in detailed.items():
        ok(f'{title} adds the policy and the vaults', whole.startswith(text.split('expires')[0])
           and 'may be changed by' in whole and 'vaults ' in whole and 'may be changed by' not in text, whole)
    shutil.copy(ask('approval', 'request', '--op', 'destroy', '--key', 'prod'), request + '/a.json')
    reads('a small group stays in sight', shown(request).split('In short:\n')[1],
          'ann asks to unfreeze 20 keys.\nann asks to destroy the key prod.\n', lines=3)


def one_key():
    create('a', options=('--replicas', '3'))
    for op, *parts in (('freeze', 'Nobody can use'), ('delete', 'seven days'), ('restore', 'is frozen'),
                       ('destroy', 'CANNOT BE UNDONE'), ('export', 'the secret itself'), ('rotate',)):
        reads(op, shown(ask('approval', 'request', '--op', op, '--key', 'a')), f'ann asks to {op} the key a.',
              'a, as verified by your folder', *parts, lines=6)
    request = ask('approval', 'request', '--op', 'sign', '--key', 'a', write('file', 'text'))
    reads('a use shows its data', shown(request), 'ann asks to sign with the key a.',
          hashlib.sha256(b'text').hexdigest(), 'the requester claims: file', lines=7)
    spare, = set(constellation.vaults()) - set(constellation.holders('a'))
    request = ask('key', 'allow', '--key', 'a', '--to', 'cy', '--op', 'sign')
    text = shown(request)
    reads('a new right names the member', text, 'ann asks to let cy sign with the key a.',
          '\n  cy could then sign', lines=8)
    request = ask('key', 'allow', '--key', 'a', '--to', 'pleiad.agents', '--op', 'sign')
    reads('so does a right of a group', shown(request), 'the group pleiad.agents (now agent1, agent2) could then sign')

    document = json.loads(team.does('ann', 'policy', 'render', '--key', 'a', '--json'))[0]['policy']
    others = json.loads(json.dumps(document))
    others['principals']['managers']['admins']['group'] = 'pleiad.agents'
    reads("another group in a manager's place gets the manager's acts",
          shown(ask('policy', 'set', '--key', 'a', write('others.json', json.dumps(others)))),
          '(now agent1, agent2) could then freeze', '(now agent1, agent2) could then copy', lines=14)
    document['principals']['clients']['ben'] = {'kind': 'key', 'spki_sha256': 'ab' * 32}
    document['operations'].append({'id': 'more', 'allow': ['sign'], 'to': ['clients/ben']})
    document['mutability']['transfer'] = {'by': ['owner/*']}
    app = json.loads(read(policy('signing')))
    document['principals']['apps'], document['profiles'] = app['principals']['apps'], app['profiles']
    change = 'policy', 'set', '--key', 'a', write('policy.json', json.dumps(document))
    reads("a stranger with a member's name is shown by their key, and the rest as it is signed", shown(ask(*change)),
          'clients/ben (see below) could then sign', 'ab' * 32, 'It WIDENS /mutability.', lines=16)
    team.does('ann', *change, '--yes', *team.approval('ann', *change))
    reads('a copy names its vault', shown(ask('key', 'replicate', '--key', 'a', '--to', spare)),
          'ann asks to replicate the key a.', spare)
    profile = write('v2', team.does('ann', 'sim', 'measure', '--as', 'v2', '--', PLEIAD))
    team.does('ann', 'profile', 'stage', '--key', 'a', '--app', *app['principals']['apps'], '--name', 'v2', profile)
    reads('a new build', shown(ask('profile', 'promote', '--key', 'a', 'v2')), 'ann asks to admit a new build',
          'It WIDENS /profiles/v2.', *json.loads(read(profile))['measurements']['mrenclave'])
    reads('an operation without plain words has the signed ones', shown(ask('profile', 'revoke', '--key', 'a', 'v2')),
          'ann asks for `revoke` on the key a.', 'Pleiad approval 1: revoke', '\nproposal  ')
    hostile_text()
    threshold_key()


def threshold_key():
    create('c')
    reads('a reshare is not called a hand-over', shown(ask('key', 'reshare', '--key', 'c', '--threshold', '3')),
          'ann asks to reshare the key c.', 'new shares of the same key', 'any 3 of these vaults')
    team.does('ann', 'policy', 'new', 'signing', '--client', 'ben', '--out', 'signing.json')
    text = shown(ask('policy', 'set', '--key', 'c', 'signing.json'))
    for unclear, plain in (('each of which counts', 'does not limit shares'),
                           ('Who joins', 'about the principals that it adds: [use]'),
                           ('Gone:', 'It removes /principals/managers/admins, which may WIDEN access.'),
                           ('removes    1 from', 'replaces   /lifecycle/replicas, which was 1')):
        ok(f'"{unclear}" is said plainly', plain in text and unclear not in text, text)


def hostile_text():
    request = ask('approval', 'request', '--op', 'delete', '--key', 'a', '--reason', 'Grüße\nben asks\x1b[2J\x9b')
    reads('a reason stays one line of text', shown(request), 'the requester claims: Grüße?ben asks?[2J?\n', lines=7)
    renamed = write('renamed.json', json.dumps({**json.loads(read(request)), 'name': 'b", as verified by your folder'}))
    text = shown(renamed, '--identity', HOME + '/ben/identity.pem', who='nowhere')
    reads('an unverified name stays within its quotes, and is marked', text, 'whose name is NOT VERIFIED',
          '''"b', as verified by your folder", as named by the requester; NOT VERIFIED''')
    ok('without the roster, the requester is a key',
       re.match('The client with key [0-9a-f]{64} asks to delete', text), text)


def rosters():
    dan = team.join('dan')
    request = ask('team', 'add', 'dan=' + dan, '--reason', 'x\nRemove cy')
    reads('a new member', shown(request), 'ann asks to add the member dan.', 'Add dan as a user',
          'the requester claims: x?Remove cy')
    unsigned = json.loads(read(request))
    unsigned['next']['proofs'] = []
    reads('nobody is named without a signature', shown(write('unsigned.json', json.dumps(unsigned))),
          'Somebody who has NOT SIGNED the request asks')
    ok("nor without the team's folder", team.does('nowhere', 'approval', 'show', request).startswith('The client with'))

    request = ask('team', 'add', '--role', 'admin', 'dan=' + dan)
    reads('an administrator reads only what a new one changes', shown(request), 'Add dan as an ADMINISTRATOR')
    ok('and the rest on request', 'WHOLE' in shown(request, '--details'))
    ok('the new one reads the whole roster', 'Add cy as an ADMINISTRATOR' in shown(request, who='dan'))
    ok("also in another's folder", 'WHOLE' in shown(request, '--identity', 'dan/identity.pem'))
    ok('so do the signers of a higher quorum', 'WHOLE' in shown(ask('team', 'set', '--quorum', '3')))
    reads('a leaver', shown(ask('team', 'remove', 'cy')), 'Remove cy, an ADMINISTRATOR')
    team.does('cy', 'team', 'suspend', 'agent1')
    reads('a resumption', shown(ask('team', 'resume', 'agent1')), 'RESUME agent1')

    reads("a policy of the team's own", shown(ask('team', 'add', 'more', '--policy', policy('transit'))),
          'Let the group agents (now agent1, agent2) create, use, rotate and destroy keys, under the standard transit')
    reads('which scripts still get spelt out', team.does('ben', 'approval', 'show', ask(
        'team', 'add', 'more', '--policy', policy('transit'))).split('approved   key')[0],
          "ann asks to change the team's roster.", 'the group agents (now agent1, agent2) could then',
          'only its quorum can widen', 'could then DELETE and destroy', lines=14)
    document = json.loads(read(policy('signing')))
    for rule in document['operations']:
        rule['id'] += '-own'
    request = ask('team', 'add', 'more', '--policy', write('own.json', json.dumps(document)))
    text, whole = shown(request), shown(request, '--details')
    sentences = re.findall(r'(?m)^\d+\. (`[^`]*`|.*)', whole)
    ok('a policy that is not standard keeps every sentence', len(sentences) > 20 and all(s in text for s in sentences)
       and text.count('may be changed by') == 1, text, whole)


def test():
    global team
    team = Reference()
    {'many_keys': many_keys, 'one_key': one_key, 'rosters': rosters}[sys.argv[1]]()


play(test, end)
