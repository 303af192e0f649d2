#!/usr/bin/python3
"""Drills and attestations when one member's answers are changed; tests/lying/edit.c has the protocol."""
import json
import os
import socket
import threading

from members import PLEIAD, end, ok, play, pleiad, run, said, vaults, write

ANCHOR = ['--anchor', 'anchor.json', '--as', 'owner']
edits = {}  # 'answer' or 'sign' -> a function that changes the JSON object


def serve(listener):
    while True:
        with listener.accept()[0] as c:
            head, _, text = b''.join(iter(lambda: c.recv(1 << 20), b'')).partition(b'\n')
            _, kind, detail = head.decode().split(' ')[:3]
            if kind in edits and text.startswith(b'{'):
                document = json.loads(text)
                edits[kind](document)
                text = json.dumps(document, separators=(',', ':'), sort_keys=True).encode()
            c.sendall(b'%d\n' % (int(detail) if kind == 'answer' else 200) + text)


def while_editing(kind, edit, *command):
    edits[kind] = edit
    done = run(PLEIAD, *command, *ANCHOR)
    edits.clear()
    return done


def described(change):
    """Applies `change` to a key's description, and to the items of a list."""
    def edit(document):
        for key in document.get('keys', [document]):
            if 'membership' in key:
                change(key)
    return edit


def newer(key):
    key.update(membership='ab' * 32, generation=9)


def flip_data(document):
    for result in document.get('results', [document]):
        if 'data' in result and 'ticket' not in result:
            result['data'] = ('B' if result['data'][0] == 'A' else 'A') + result['data'][1:]


def unready(done):
    report = json.loads(done.stdout.splitlines()[0])
    errors = {v['vault_id']: v['error'] for v in report['vaults'] if not v['ready']}
    return errors, report['margin'], report['repairable']


def drills(faulty):
    for name, margin in ('signer', 1), ('cipher', 0):
        done = while_editing('answer', flip_data, 'drill', '--key', name, '--json')
        ok(f'a drill of {name} finds the member whose parts are wrong',
           unready(done)[:2] == ({faulty: 'THRESHOLD_PART'}, margin), said(done))
    for what, code, change in (
            ('has no share', 'NOT_A_MEMBER', lambda key: key.pop('member')),
            ('has voted', 'RESHARE_UNFINISHED', lambda key: key.update(voted=True)),
            ('alone has a newer generation', 'CEREMONY_STATE', newer)):
        for which in ['--key', 'cipher'], ['--all']:
            done = while_editing('answer', described(change), 'drill', *which, '--json')
            ok(f'drill {which[0]}: a member that {what} is not ready',
               unready(done) == ({faulty: code}, 0, True), said(done))
    done = while_editing('answer', described(newer), 'drill', '--key', 'signer')
    ok('the remedy is a repair', done.returncode == 1 and '`pleiad repair`' in done.stdout, said(done))
    done = while_editing('answer', described(newer), 'key', 'attest', '--key', 'signer')
    ok('no attestation is made meanwhile', done.returncode and '[CEREMONY_STATE]' in done.stderr, said(done))


def attestations():
    def verified(edit):
        made = while_editing('sign', lambda s: 'membership' in s and edit(s), 'key', 'attest', '--key', 'signer')
        return run(PLEIAD, 'key', 'verify-attestation', '--anchor', 'anchor.json', write('attestation', made.stdout))

    done = verified(lambda s: None)
    ok('true statements verify', done.returncode == 0, said(done))
    for member, value, words in (('threshold', 3, 'differently'), ('origin', 'imported', 'differently'),
                                 ('public_key', 'A' * 43, 'differently'), ('version', 2, 'differently'),
                                 ('exportable', True, 'differently'),
                                 ('members', ['ab' * 32] * 4, 'differently|number'),
                                 ('membership', 'ab' * 32, 'another generation'), ('custody', 'in_vault', 'not about')):
        done = verified(lambda s: s.update({member: value}))
        ok(f'a signed statement with another {member} is refused', '[ATTESTATION_MISMATCH]' in done.stderr
           and any(word in done.stderr for word in words.split('|')), said(done))
    done = verified(lambda s: s.pop('member'))
    ok('so is that of a vault without a share', 'holds no share' in done.stderr, said(done))


def policies():
    """Both files are genuine, and from the same generation."""
    def members():
        return json.loads(pleiad('key', 'attest', '--key', 'signer', *ANCHOR))['members']

    before = members()
    policy = json.loads(pleiad('policy', 'show', '--key', 'signer', '--json', *ANCHOR))[0]['policy']
    policy['operations'][0]['allow'].remove('rotate')
    pleiad('policy', 'set', '--key', 'signer', '--yes', *ANCHOR, write('policy.json', json.dumps(policy)))
    mixed = {'typ': 'pleiad-threshold-attestation-1', 'members': members()[:3] + before[3:]}
    done = run(PLEIAD, 'key', 'verify-attestation', '--anchor', 'anchor.json', write('mixed', json.dumps(mixed)))
    ok('members with different policies are refused', done.returncode and 'policy differs' in done.stderr, said(done))


def test():
    listener = socket.create_server(os.path.abspath('tell'), family=socket.AF_UNIX)
    threading.Thread(target=serve, args=[listener], daemon=True).start()
    pleiad('dev', 'up', '--program', '4=' + os.environ['LYING'], env={'PL_TELL': os.path.abspath('tell')})
    pleiad('identity', 'anchor', '--profile', '.pleiad/vaults.profile', '--profile', '.pleiad/vault-4.profile',
           '--out', 'anchor.json')
    for name, kind in ('signer', 'ed25519'), ('cipher', 'aes256_gcm'):
        pleiad('key', 'create', '--type', kind, '--name', name, '--threshold', '2', '-n', '4', *ANCHOR[:2])
    drills(next(vault_id for vault_id, vault in vaults().items() if vault['number'] == 4))
    attestations()
    policies()


play(test, end)
