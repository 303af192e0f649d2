#!/usr/bin/python3
"""Giving and taking away the right to use a key, and what a request tells its approvers."""
import json
import os
import re

from harness.desks import (PLEIAD, at, change, end, found, join, ok, play, pleiad, policy_file, policy_of, read,
                           refused, run, said, write)

OPERATIONS = os.path.join(os.path.dirname(os.path.realpath(__file__)), '../../../core/key/op.def')


def signs(member, key):
    return at(member, 'sign', '--json', '--key', f'.pleiad/keys/{key}.key', input='message').returncode == 0


def access(verb, who, *options, op='sign'):
    return run(PLEIAD, 'key', verb, '--to', who, '--op', op, *options)


def one_key():
    before = policy_of('a')
    done = access('allow', 'ci', '--key', 'a', '--reason', 'new\njob \x1b[2J')
    request = next((name for name in os.listdir() if name.startswith('allow-')), '')
    refused('one administrator gets a request, and the next steps', done, 'runs `pleiad approve`',
            'a copy of it is in ' + request)
    ok('and nothing changes', policy_of('a') == before and not signs('ci', 'a'))
    shown = pleiad('approval', 'show', request)
    ok('the reason is a claim, and stays text', 'the requester claims: new?job ?[2J' in shown, shown)
    at('ben', 'approval', 'sign', request, '--yes', '--out', 'ben.json')
    reason = json.loads(pleiad('approval', 'show', '--json', 'ben.json'))['reason']
    ok('it survives signing', reason == 'new\njob \x1b[2J', reason)
    done = access('allow', 'ci', '--key', 'a', '--approval', 'ben.json')
    ok('with the approval the member signs, with that key only', signs('ci', 'a') and not signs('ci', 'b'), said(done))
    ok('repeating it needs nobody', '1 already done' in access('allow', 'ci', '--key', 'a').stdout)
    done = access('disallow', 'ci', '--key', 'a')
    ok('one administrator restores the policy', not done.returncode and policy_of('a') == before, said(done))
    refused('an unknown name is refused', access('disallow', 'cj', '--key', 'a'), 'cj')
    refused('also for all keys', access('disallow', 'cj', '--all', '--yes'), 'cj')
    refused('so is an act that no rule governs', access('allow', 'ci', '--key', 'a', op='delete'), 'mutability')


def all_keys():
    access('allow', 'jobs', '--all', '--yes', '--out', 'requests')
    done = at('cy', 'approval', 'sign', 'requests', '--yes', '--details')
    ok('an approver sees one change for all keys', done.stderr.count('Pleiad approval 1') == 1, said(done))
    done = access('allow', 'jobs', '--all', '--approval', 'requests')
    ok('a group gets every key that can sign', signs('ci', 'a') and signs('ci', 'b')
       and '2 allowed, 0 already done, 1 not concerned' in done.stdout, said(done))
    view = json.loads(pleiad('key', 'access', '--key', 'a', '--who', 'ci', '--json'))[0]['rights']
    ok('the view expands the group',
       [(right['members'], right['can']) for right in view] == [(['ci'], ['sign', 'describe', 'list'])], view)
    text = pleiad('key', 'access', '--all')
    ok('and names the quorum', "2 of the team's administrators: ann, ben, cy" in text, text)
    refused('a right that comes through a group is not reported as removed', access('disallow', 'ci', '--key', 'a'),
            'STILL sign', 'jobs')
    done = access('disallow', 'jobs', '--key', 'a', '--key', 'b')
    ok('the group loses both keys', not done.returncode and not signs('ci', 'a') and not signs('ci', 'b'), said(done))


def every_operation():
    """Each operation that rules govern can be given and taken for a type that has it."""
    types = {'rsa2048': 'sign verify wrap unwrap unwrap_pkcs1 export rotate describe list read_policy audit',
             'hmac_sha256': 'mac mac_verify', 'x25519': 'agree', 'bip32_seed': 'derive'}
    tried = {'keep'}
    for kind, operations in types.items():
        pleiad('key', 'create', '--type', kind, '--name', kind)
        for op in operations.split():
            before = policy_of(kind)
            given = access('allow', 'eve.pub', '--key', kind, op=op)
            is_given = policy_of(kind) != before
            taken = access('disallow', 'eve.pub', '--key', kind, op=op)
            ok(f'{op} is given and taken', is_given and not given.returncode and not taken.returncode, said(given),
               said(taken))
            tried.add(op)
    for verb in 'allow', 'disallow':
        refused(f'{verb} leaves keep to a whole policy', access(verb, 'eve.pub', '--key', 'bip32_seed', op='keep'),
                'pleiad policy set')
        before = policy_of('bip32_seed')
        done = access(verb, 'eve.pub', '--key', 'bip32_seed', op='derive,keep')
        ok(f'{verb} skips keep in a list, and warns of it', not done.returncode and '--op keep' in done.stderr
           and policy_of('bip32_seed') != before, said(done))
    refused('a type without the padding is refused', access('allow', 'eve.pub', '--key', 'x25519', op='unwrap_pkcs1'),
            'cannot do that')
    governed = set(re.findall(r'^PL_OP\(\w+, +"(\w+)".* OPERATIONS,', read(OPERATIONS), re.MULTILINE))
    ok('that was every such operation', tried == governed, tried ^ governed)


def attestation():
    pleiad('key', 'attest', '--key', 'a', '--out', 'a.attestation')
    report = pleiad('key', 'verify-attestation', 'a.attestation')
    ok('an attestation names the quorum', "2 of the team's administrators, by accepting a build" in report, report)


def eve_signs():
    return run(PLEIAD, 'sign', '--json', '--key', 'own', '--identity', 'eve', input='message').returncode == 0


def sole_owner():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '-n', '2')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'own', '--replicas', '2')
    run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', 'eve')
    before = policy_of('own')
    done = access('allow', 'eve.pub', '--key', 'own')
    ok("a sole owner allows a colleague's OpenSSH key", eve_signs(), said(done))
    ok('and changes nothing else',
       {k for k, v in policy_of('own').items() if v != before[k]} == {'principals', 'operations'})
    access('disallow', 'eve.pub', '--key', 'own')
    ok('and takes it away', not eve_signs() and policy_of('own') == before)
    before['principals']['clients'] = {'other': {'kind': 'key', 'spki_sha256': 'ab' * 32}}
    before['operations'].append({'id': 'all', 'to': ['clients/*'], 'allow': ['sign', 'rotate']})
    pleiad('policy', 'set', '--yes', '--key', 'own', policy_file(before))
    refused('a wildcard that would give more is refused', access('allow', 'eve.pub', '--key', 'own'), 'wildcard')


def claims():
    ask = 'approval', 'request', '--key', 'own', '--op'
    write('notes.txt', 'text')
    pleiad(*ask, 'sign', './notes.txt', '--out', 'named.json')
    ok('a request to sign a file names it', 'claims: notes.txt' in pleiad('approval', 'show', 'named.json'))
    pleiad(*ask, 'sign', 'notes.txt', '--file-name', '', '--out', 'bare.json')
    ok('without claims a file has no new member',
       set(json.loads(read('bare.json'))) == {'approvals', 'document', 'fill', 'name', 'statement', 'typ', 'vaults'})
    refused('a reason has a limit', run(PLEIAD, *ask, 'freeze', '--reason', 'x' * 1025), '1024')


def test():
    found('-n', '3')
    change('add', '--group', 'jobs', join('ci'))
    for name, kind in ('a', 'ed25519'), ('b', 'p256'), ('c', 'aes256_gcm'):
        pleiad('key', 'create', '--type', kind, '--name', name)
    for case in one_key, all_keys, attestation:
        case()
    pleiad('dev', 'down')
    os.rename('.pleiad', 'team')
    sole_owner()
    every_operation()
    claims()


play(test, end)
