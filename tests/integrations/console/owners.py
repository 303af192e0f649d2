#!/usr/bin/python3
"""Promotions at the console without a browser: data owners with passkeys in software, the reasons for
denials, and requests that lie. TAP."""
import base64
import hashlib
import json
import os
import shutil
import sys
from pathlib import Path

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

sys.dont_write_bytecode = True
from forge import forge  # noqa: E402
from harness.consoles import Console, ok, play, pleiad  # noqa: E402
from harness.console_user import encode  # noqa: E402

TEMPLATE = Path(__file__).resolve().parents[3] / 'examples/notes/policy-passkey.json'
KEY = '/api/own/keys/note'


def read(path):
    return json.loads(Path(path).read_text())


def profile(build):
    return {'tee': 'sim-sgx', 'measurements': {'mrenclave': [hashlib.sha256(build.encode()).hexdigest()]},
            'tcb': ['UpToDate'], 'platforms': 'any'}


def must(*words):
    done = pleiad(*words)
    assert done.returncode == 0, done.stderr
    return done.stdout


class Person:
    """A data owner's session and passkey, and their key in the folder of its owner."""

    def __init__(self, console, name, folder):
        self.console, self.name = console, name
        self.session = console.sign_in(must('console', '--invite', 'data-owner', '--name', name))
        self.private = ec.generate_private_key(ec.SECP256R1())
        point = self.private.public_key().public_numbers()
        cose = (bytes.fromhex('a5010203262001215820') + point.x.to_bytes(32, 'big') +
                bytes.fromhex('225820') + point.y.to_bytes(32, 'big'))
        self.passkey = {'credential_id': encode(os.urandom(16)), 'public_key': encode(cose)}
        self.send('/api/own/passkey', self.passkey)
        self.key = '--dir', folder, '--key', f'{name}-note'

    def send(self, path, body=None):
        return self.console.send(path, body, self.session)[1]

    def refuses(self, name, code, path, body=None):
        self.console.refuses(name, code, path, body, self.session)

    def make_key(self):
        policy = read(TEMPLATE)
        policy['principals']['managers']['user'] = read(f'data/{self.name}/passkey.json')
        policy['principals']['clients']['console'] = read('data/console.json')
        policy['profiles']['notes-v1'] = profile('v1')
        policy['operations'][0]['allow'] = ['export']
        Path('policy.json').write_text(json.dumps(policy))
        must('key', 'split', *self.key[:2], '--name', self.key[3], '-n', '2', '--generate', '32',
             '--policy', 'policy.json')
        shutil.copy(f'{self.key[1]}/keys/{self.key[3]}.key', f'data/{self.name}/note.key')

    def stage(self, build):
        Path('build.profile').write_text(json.dumps(profile(build)))
        must('profile', 'stage', *self.key, '--app', 'notes', '--name', f'notes-{build}', 'build.profile')
        staged = self.send(KEY)['vaults'][0]['staged']
        found = next(each['id'] for each in staged if each['document']['name'] == f'notes-{build}')
        return base64.urlsafe_b64decode(found + '=').hex()

    def builds(self):
        return {name for vault in self.send(KEY)['vaults'] for name in vault['policy']['profiles']}

    def sign(self, challenge):
        client = json.dumps({'type': 'webauthn.get', 'challenge': challenge, 'origin': self.console.url}).encode()
        data = hashlib.sha256(b'localhost').digest() + b'\x05' + bytes(4)
        signature = self.private.sign(data + hashlib.sha256(client).digest(), ec.ECDSA(hashes.SHA256()))
        return {**self.passkey, 'authenticator_data': encode(data), 'client_data': encode(client),
                'signature': encode(signature)}

    def begin(self, build, answer):
        return self.send(f'{KEY}/begin', {'id': build, 'answer': answer})['challenge']


def check_access(c, alice, bob):
    admin = c.sign_in(c.link)
    for name in '', '..', '../bob', 'Alice':
        c.refuses(f'a data owner cannot be named {name!r}', 'CALL_ARGUMENT', '/api/invitations',
                  {'role': 'data-owner', 'name': name}, admin)
    for path in 'requests', 'overview', 'keys', 'keys/alice-note', 'keys/alice-note/history', 'passkeys':
        alice.refuses(f'a data owner cannot read {path}', 'ROLE', f'/api/{path}')
    for path in 'invitations', 'passkeys', 'keys/alice-note/change', f'requests/{"0" * 64}/decline':
        alice.refuses(f'nor post to {path[:24]}', 'ROLE', f'/api/{path}', {})
    c.refuses('the page of a data owner needs a session', 'SESSION', '/api/own')
    namesake = c.sign_in(must('console', '--invite', 'approver', '--name', 'alice'))
    c.refuses('an approver of the same name is not that data owner', 'ROLE', KEY, None, namesake)
    shutil.copy('data/bob/note.key', 'data/bob/diary.key')
    ok([sorted(each.send('/api/own')['keys']) for each in (alice, bob)] == [['note'], ['diary', 'note']],
       'each is shown their own keys')
    for name in 'diary', '..%2Fbob%2Fdiary', 'alice-note':
        alice.refuses(f'{name} is not among her keys', 'NOT_FOUND', f'/api/own/keys/{name}')
    alice.refuses('a passkey cannot be replaced', 'NAME_TAKEN', '/api/own/passkey', bob.passkey)
    Path('data/bob/diary.key').write_text('{}')
    answer = bob.send('/api/own/keys/diary')
    ok('operator' in answer['message'] and 'data/' not in answer['message'], 'an error names no file', answer)


def check_vaults(alice, bob, build):
    """Presents requests with the console's own key, so that only the vaults can refuse them."""
    caller = '--key', 'alice-note', '--identity', 'home/console/consent.pem'
    becomes = json.loads(must('profile', 'review', *alice.key, '--json', build))[0]['becomes']

    def promote(signer, *who):
        file = json.loads(must('approval', 'request', '--op', 'promote', '--profile', build, *who))
        statement = json.dumps(file['statement'], sort_keys=True, separators=(',', ':')).encode()
        proof = signer and {'passkey': signer.sign(encode(hashlib.sha256(statement).digest()))}
        file['approvals'] = [{'proof': proof, 'statement': file['statement']}] if signer else []
        Path('approval.json').write_text(json.dumps(file))
        return pleiad('profile', 'promote', *who, '--approval', 'approval.json', '--yes', '--seen', becomes, build)

    for name, signer, who in [('the console alone', None, caller), ("bob's consent", bob, caller),
                              ("the key's owner alone", None, (*caller, '--as', 'owner'))]:
        refused = promote(signer, *who)
        ok(refused.returncode == 1 and 'DENIED' in refused.stderr, f'the vaults refuse {name}', refused.stderr)
    ok(alice.builds() == {'notes-v1'}, 'and the build has no access')
    granted = promote(alice, *caller)
    ok(alice.builds() == {'notes-v1', 'notes-v2'}, 'the same request with her passkey is granted', granted.stderr)


def check_reasons(c, alice):
    admin = c.sign_in(must('console', '--invite', 'administrator'))
    reason = 'approvals are missing or too old (0 of 1)'
    for name, vaults in [('the page', c.send('/api/keys/alice-note/history', None, admin)[1]['vaults']),
                         ('audit read', json.loads(must('audit', 'read', *alice.key, '--json')))]:
        found = [each['reason'] for each in vaults[0]['entries'] if each['kind'] == 'REFUSED']
        ok(found == [reason] * 3, f'{name} gives the reason for those denials', found)
    ok(must('audit', 'read', *alice.key).count(reason) == 6, 'so does its table')


def check_claims(c, alice, bob):
    def post(file):
        return c.send(f'/api/requests/{c.send("/inbox", file, c.token)[1]["id"]}/check', {})[1]

    def ask(person, identity):
        return must('approval', 'request', '--op', 'promote', '--profile', 'notes-v4', *person.key,
                    '--as', 'owner', '--identity', identity)

    alice.stage('v4')
    bob.stage('v4')
    check = post(ask(alice, 'home/console/consent.pem'))['check']
    ok((check['state'], check['requester_name']) == ('confirmed', 'clients/console'),
       'an honest request is confirmed, with the name that the vaults know', check)
    record = post(forge(ask(alice, 'stranger.pem')))
    summary, check = record['summary'], record['check']
    ok(summary['requester_name'] == 'clients/console' and summary['current']['notes-v1'] != profile('v1'),
       'a request can lie about its requester and the present build', summary)
    ok((check['state'], check['requester_name'], check['current']['notes-v1']) == ('differs', None, profile('v1')),
       'the check says so, and has the true values', check)
    check = post(ask(bob, 'stranger.pem'))['check']
    ok(check['state'] == 'unknown' and 'current' not in check, 'nothing is confirmed for an unknown key', check)


def check_decisions(alice, bob):
    build, finish = alice.stage('v3'), f'{KEY}/finish'
    ok(bob.stage('v3') == build, 'one build is staged on both keys')
    alice.refuses('a build is named by its whole id', 'DECISION', f'{KEY}/begin',
                  {'id': build[:8], 'answer': 'consent'})
    alice.refuses('an answer is consent or decline', 'DECISION', f'{KEY}/begin', {'id': build, 'answer': 'yes'})
    alice.refuses('it must be staged', 'STAGED_NONE', f'{KEY}/begin', {'id': '0' * 64, 'answer': 'consent'})
    alice.refuses("another person's passkey is refused", 'FIDO2_PERSON', finish,
                  bob.sign(alice.begin(build, 'consent')))
    declining = alice.sign(alice.begin(build, 'decline'))
    alice.begin(build, 'consent')
    alice.refuses('a signature that declines does not consent', 'PASSKEY_CHALLENGE', finish, declining)
    consent = alice.sign(alice.begin(build, 'consent'))
    bob.refuses('nobody finishes the decision of another', 'DECISION', finish, consent)
    answers = alice.send(finish, consent), bob.send(finish, bob.sign(bob.begin(build, 'decline')))
    ok(answers == ({'done': 2, 'vaults': 2},) * 2, 'alice consents, and bob declines', answers)
    ok('notes-v3' in alice.builds() and bob.builds() == {'notes-v1'}, 'only her key admits the build')
    ok(not any(vault['staged'] for vault in bob.send(KEY)['vaults']), 'and it no longer waits for him')
    alice.refuses('a consent cannot be sent again', 'DECISION', finish, consent)


def check_all():
    must('dev', 'up', '--sole-owner', '--vaults', '2')
    c = Console(0, '--data-owners', 'data')
    # Bob's key has another owner than the console's folder, and so an anchor of its own.
    must('identity', 'new', '--dir', 'other')
    for name in 'vaults', 'vaults.profile':
        shutil.copy(f'home/{name}', 'other')
    shutil.copytree('home/authority', 'other/authority')
    alice, bob = Person(c, 'alice', 'home'), Person(c, 'bob', 'other')
    must('identity', 'anchor', '--dir', 'other', '--out', 'data/bob/anchor.json')
    alice.make_key()
    bob.make_key()
    check_access(c, alice, bob)
    check_vaults(alice, bob, alice.stage('v2'))
    check_reasons(c, alice)
    check_decisions(alice, bob)
    check_claims(c, alice, bob)
    ok(c.stop() == 0, 'the console ends cleanly')
    Console().refuses('without --data-owners their sessions read nothing', 'NOT_FOUND', KEY, None, alice.session)


if __name__ == '__main__':
    play(check_all)
