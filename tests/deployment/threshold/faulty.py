#!/usr/bin/python3
"""Drills, attestations and uses when one member's answers are changed; tests/lying/edit.c has the protocol."""
import itertools
import json
import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness.lying import NO_ANSWER, edits, listen
from joint_keys import PLEIAD, Agent, end, holders, ok, play, pleiad, run, said, stop, vaults, write

ANCHOR = ['--anchor', 'anchor.json', '--as', 'owner']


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
        if 'data' in result and 'sharing' not in result:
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
    policy = json.loads(pleiad('policy', 'render', '--key', 'signer', '--json', *ANCHOR))[0]['policy']
    policy['operations'][0]['allow'].remove('rotate')
    pleiad('policy', 'set', '--key', 'signer', '--yes', *ANCHOR, write('policy.json', json.dumps(policy)))
    mixed = {'typ': 'pleiad-threshold-attestation-1', 'members': members()[:3] + before[3:]}
    done = run(PLEIAD, 'key', 'verify-attestation', '--anchor', 'anchor.json', write('mixed', json.dumps(mixed)))
    ok('members with different policies are refused', done.returncode and 'policy differs' in done.stderr, said(done))


def key_led_by(faulty, stem):
    """A new key whose first member is the faulty one."""
    for name in (f'{stem}{i}' for i in itertools.count()):
        pleiad('key', 'create', '--type', 'ed25519', '--name', name, '--threshold', '2', '-n', '4', *ANCHOR[:2])
        if holders(name)[0] == faulty:
            return name


def replacement(faulty):
    done = while_editing('answer', described(lambda key: key.update(min_version=2)), 'key', 'reshare', '--key',
                         key_led_by(faulty, 'led'), '--replace', faulty, '-n', '3')
    ok('a first member does not prevent its replacement with a false description', done.returncode == 0, said(done))


def withholding(faulty):
    """Two members pause, so that the faulty one is asked to sign. Further calls keep its connection busy."""
    name, agent = key_led_by(faulty, 'busy'), Agent('agent', *ANCHOR[:2])

    def sign():
        return agent.put('sign/' + name, input='YQ==')[0]

    sign()
    edits['answer'] = lambda answer: NO_ANSWER if 'data' in answer and 'sharing' not in answer else None
    paused = [vaults()[v]['vault_pid'] for v in holders(name)[2:]]
    with ThreadPoolExecutor(400) as pool:
        calls = []
        for i in range(400):
            for pid in paused if i in (0, 3) else ():
                os.kill(pid, signal.SIGCONT if i else signal.SIGSTOP)
            calls.append(pool.submit(sign))
            time.sleep(0.1)
            if i >= 3 and calls[0].done():
                break
    edits.clear()
    ok('a signer that withholds its share is passed over under load',
       len(calls) < 400 and all(call.result() == 200 for call in calls), [call.result() for call in calls])
    agent.stop()


def descriptions(faulty):
    name = key_led_by(faulty, 'set')
    pleiad('key', 'rotate', '--key', name, *ANCHOR)
    pleiad('key', 'rotate', '--key', name, '--min-version', '2', *ANCHOR)
    for vault in holders(name)[2:]:
        stop(vault)
    command = ['key', 'public', '--key', name, '--format', 'jwks']
    done = while_editing('answer', described(lambda key: None), *command)
    ok('two members give the key set', done.stdout.count('"kid"') == 1, said(done))
    done = while_editing('answer', described(lambda key: key.update(min_version=1)), *command)
    ok('one does not put a retired version into it', '[THRESHOLD_FEW]' in done.stderr, said(done))
    done = while_editing('answer', described(lambda key: key.update(commitment='A' * 43)), *command)
    ok('a description of another key counts against that member only', f'{faulty[:8]} refuses' in done.stderr,
       said(done))


def last_two(faulty, led):
    """Only the faulty member and one other are left, so each call needs its answer."""
    def answering(change, *command):
        return while_editing('answer', lambda answer: 'data' in answer and change(answer), *command, '--json',
                             '--deadline', '3000')

    agree = 'agree', '--key', 'files', '--key-version', '1', write('peer', b'\x09' + bytes(31))
    ok('two members compute a secret', answering(lambda a: None, *agree).returncode == 0)
    for what, change in (('part', lambda a: a.update(data=a['data'][::-1])),
                         ('length', lambda a: a.update(data=a['data'][4:])),
                         ('version', lambda a: a.update(version=2)),
                         ('number', lambda a: a.update(member=9)),
                         ('sharing', lambda a: a.pop('sharing'))):
        done = answering(change, *agree)
        ok(f'a wrong {what} gives no secret, and its sender is named',
           done.returncode and '"secret"' not in done.stdout and f'{faulty[:8]} sent a wrong part' in said(done),
           said(done))
    for what, change in ('a wrong', lambda a: a.update(ticket='A' * 43)), ('no', lambda a: a.pop('ticket')):
        done = answering(lambda a: 'sharing' in a or change(a), 'sign', '--key', led, 'peer')
        ok(f'a signer that states {what} group commitment does not prevent the signature', done.returncode == 0,
           said(done))


def rsa_parts(faulty):
    def wrong(field):
        """Changes the second power, or the remainder."""
        def edit(answer):
            if 'sharing' in answer:
                text = answer[field]
                answer[field] = text[:400] + text[400:440].swapcase() + text[440:]
        return edit

    pleiad('key', 'create', '--type', 'rsa2048', '--name', 'rsa', '--threshold', '2', '-n', '4', *ANCHOR[:2])
    command = 'sign', '--key', 'rsa', '--json', write('message', 'text')
    expected = json.loads(pleiad(*command, *ANCHOR))['signature']
    done = while_editing('answer', wrong('data'), 'drill', '--key', 'rsa', '--json')
    ok('a drill finds the member whose RSA parts are wrong', unready(done)[0] == {faulty: 'THRESHOLD_PART'}, said(done))
    honest = [vault for vault in holders('rsa') if vault != faulty]
    stop(honest[0])
    for field in 'data', 'sharing':
        done = while_editing('answer', wrong(field), *command)
        ok(f'wrong {field}: two other members make the signature', expected in done.stdout, said(done))
    stop(honest[1])
    for field in 'data', 'sharing':
        done = while_editing('answer', wrong(field), *command)
        ok(f'wrong {field}: with one other, the call fails and names both', done.returncode and all(
            word in said(done) for word in ('THRESHOLD_PART', faulty[:8], honest[2][:8])), said(done))


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--program',
           '4=' + os.environ['LYING'], env=listen())
    pleiad('identity', 'anchor', '--profile', '.pleiad/vaults.profile', '--profile', '.pleiad/vault-4.profile',
           '--out', 'anchor.json')
    for name, kind in ('signer', 'ed25519'), ('cipher', 'aes256_gcm'):
        pleiad('key', 'create', '--type', kind, '--name', name, '--threshold', '2', '-n', '4', *ANCHOR[:2])
    faulty = next(vault_id for vault_id, vault in vaults().items() if vault['number'] == 4)
    if '--rsa' in sys.argv:
        return rsa_parts(faulty)
    if '--long' in sys.argv:
        replacement(faulty)
        withholding(faulty)
        pleiad('key', 'create', '--type', 'x25519', '--name', 'files', '--threshold', '2', *ANCHOR[:2])
        led = key_led_by(faulty, 'first')
        descriptions(faulty)
        return last_two(faulty, led)
    drills(faulty)
    attestations()
    policies()


play(test, end)
