#!/usr/bin/python3
"""Approvals, quotas, versions and batches with threshold keys."""
import base64
import json
import os

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from joint_keys import (MESSAGE, PLEIAD, Agent, Key, both, end, ok, play, pleiad, refused, replace, run, said, stop,
                        vaults, write)

CLIENT = ['--identity', 'ci.pem']


def person(name):
    key = ec.generate_private_key(ec.SECP256R1())
    write(name + '.pem', key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8,
                                           serialization.NoEncryption()), 0o600)
    return write(name + '.pub', key.public_key().public_bytes(serialization.Encoding.PEM,
                                                              serialization.PublicFormat.SubjectPublicKeyInfo))


def signed(request):
    pleiad('approval', 'sign', request, '--identity', 'ann.pem', '--yes', '--out', request + '.signed')
    return ['--approval', request + '.signed']


def approval(name, key, op, *arguments):
    pleiad('approval', 'request', '--key', key.name, '--op', op, *CLIENT, '--out', name, *arguments)
    return [*CLIENT, *signed(name)]


def guarded(kind):
    return write(kind + '.json', pleiad('policy', 'new', kind, '--client', 'ci.pub', '--approver', 'ann.pub'))


def approved_signature():
    key = Key('release', 'ed25519', '--policy', guarded('signing'))
    sign = ['sign', '--json', write('message', MESSAGE)]
    ok('without an approval nothing is signed', refused(key.call(*sign, *CLIENT), 'DENIED'))
    granted = approval('first', key, 'sign', 'message')
    done = key.call('sign', '--json', write('other', 'another message'), *granted)
    ok('an approval binds the message', done.returncode, said(done))
    done = key.call(*sign, *granted)
    ok('one approval covers all members', key.has_signed(done), said(done))
    ok('and all of them have spent it', key.call(*sign, *granted).returncode)
    done = key.call('sign', '--json', 'message', *approval('ssh', key, 'sign', '--format', 'ssh', 'message'),
                    '--format', 'ssh')
    ok('so does one for an SSH signature', done.returncode == 0, said(done))
    granted = approval('second', key, 'sign', 'message')
    stop(key.members()[0])
    done = key.call(*sign, *granted)
    ok('it serves with a member down', key.has_signed(done), said(done))
    pleiad('dev', 'up')
    ok('and that member alone cannot serve it again', key.call(*sign, *granted).returncode)
    return key


def approved_reshare(key):
    order = ['--replace', key.members()[0], '--to', key.spare()]
    done = key.reshare(*order)
    ok('a reshare needs the approval that the policy asks for', refused(done, 'DENIED'), said(done))
    done = key.reshare(*order, '--identity', 'owner.pem', '--request', 'reshare')
    shown = pleiad('approval', 'show', 'reshare') if done.returncode == 0 else said(done)
    ok('the request names the new member', order[3][:8] in shown, shown)
    granted = ['--identity', 'owner.pem', *signed('reshare')]
    done = key.reshare(*order, '--threshold', '3', *granted)
    ok('it is for that threshold', done.returncode, said(done))
    done = key.reshare(*order, *granted)
    ok('and is then carried out', done.returncode == 0 and order[3] in key.members(), said(done))
    done = key.call('sign', '--json', 'message', *approval('third', key, 'sign', 'message'))
    ok('the new members have the policy', key.has_signed(done), said(done))


def approved_unwrap():
    policy = json.loads(pleiad('policy', 'new', 'encryption', '--client', 'ci.pub', '--approver', 'ann.pub'))
    policy['operations'].insert(0, {'id': 'own', 'allow': ['wrap'], 'to': ['owner/*']})
    key = Key('sealed', 'aes256_gcm', '--policy', write('sealed.json', json.dumps(policy)))
    ok('the right to wrap is not the right to unwrap', key.blob and not key.opens(key.blob))
    granted = approval('unwrap', key, 'unwrap', write('blob', key.blob))
    ok('an approval binds the blob', key.call('unwrap', write('other', key.wrapped()), *granted).returncode)
    done = key.call('unwrap', 'blob', *granted)
    ok('which it opens', done.stdout == MESSAGE, said(done))


def changed_policy():
    key = Key('changed', 'ed25519')
    sign = ['sign', '--json', write('message', MESSAGE), *CLIENT]
    pleiad('key', 'allow', '--key', key.name, '--to', 'ci.pub', '--op', 'sign', '--yes')
    ok('a client is allowed to sign', key.has_signed(key.call(*sign)))
    missed = key.members()[0]
    stop(missed)
    key.call('key', 'disallow', '--to', 'ci.pub', '--op', 'sign', '--yes')
    pleiad('dev', 'up')
    ok('one member that has missed the withdrawal does not keep it allowed', refused(key.call(*sign), 'DENIED'))
    done = key.reshare('--replace', key.members()[1])
    ok('a reshare first gives it the policy', done.returncode == 0 and key.is_whole(), said(done))


def approved_rotation():
    policy = json.loads(pleiad('policy', 'new', 'signing', '--client', 'ci.pub', '--approver', 'ann.pub'))
    policy['operations'][0]['allow'].append('rotate')
    key = Key('turning', 'ed25519', '--policy', write('turning.json', json.dumps(policy)))
    ok('a client does not rotate without an approval', refused(key.call('key', 'rotate', *CLIENT), 'DENIED'))
    done = key.call('key', 'rotate', *approval('rotation', key, 'rotate'))
    ok('and does with one', 'version 2' in done.stdout, said(done))


def quotas():
    policy = json.loads(pleiad('policy', 'new', 'owner'))
    policy['operations'].insert(0, {'id': 'sign', 'allow': ['sign'], 'to': ['owner/*']})
    policy['quotas'] = [{'id': 'few', 'ops': ['sign'], 'max': 3, 'per': '1d', 'by': 'key'}]
    key = Key('counted', 'ed25519', '--policy', write('counted.json', json.dumps(policy)))
    ok('a quota counts each signature once', [key.works() for _ in range(4)] == [True] * 3 + [False])
    key.reshare()
    ok('and outlasts a refresh', not key.works())
    policy['quotas'][0]['max'] = 5
    pleiad('policy', 'set', '--key', key.name, '--yes', write('counted.json', json.dumps(policy, indent=1)))
    done = key.reshare()
    ok('a policy without vault profiles keeps those of the key', done.returncode == 0 and key.works(), said(done))


def b64(text):
    return base64.b64encode(text.encode()).decode()


def versions_and_batches():
    signer, cipher = both('busy')
    for key in signer, cipher:
        pleiad('key', 'rotate', '--key', key.name)
    ok('old versions serve after a rotation', signer.works() and cipher.works())
    ok('a new version has another public key', not signer.has_signed(signer.call('sign', '--json', 'message')))
    done = cipher.call('unwrap', '--context', 'other', write('blob', cipher.blob))
    ok('a blob is bound to its context', done.returncode and not done.stdout, said(done))
    damaged = [cipher.blob[:i] + bytes([cipher.blob[i] ^ 1]) + cipher.blob[i + 1:] for i in range(0, len(cipher.blob),
                                                                                                  29)]
    outcomes = [cipher.call('unwrap', write('blob', blob)) for blob in damaged + [cipher.blob[:-1], cipher.blob[:40]]]
    ok('a damaged blob is refused, and no member is blamed for it',
       all(done.returncode and 'wrong part' not in done.stderr and 'THRESHOLD' not in done.stderr for done in outcomes),
       *{done.stderr for done in outcomes})
    agent = Agent('agent')
    texts = [b64(f'item {i}') for i in range(150)]
    signatures = agent.put('sign/busy-sign', batch_input=[{'input': text} for text in texts])[1]['batch_results']
    checks = [{'input': text, 'signature': s['signature']} for text,
              s in zip(texts, signatures[:1] + signatures[:0:-1])]
    valid = [r['valid'] for r in agent.put('verify/busy-sign', batch_input=checks)[1]['batch_results']]
    ok('a batch is signed item by item', [i for i, good in enumerate(valid) if good] == [0, 75], valid)
    blobs = agent.put('encrypt/busy-wrap', batch_input=[{'plaintext': text} for text in texts])[1]['batch_results']
    blobs[1] = {'ciphertext': blobs[1]['ciphertext'][:-8] + 'AAAAAAA='}
    blobs[2] = {'ciphertext': 'vault:v1:' + b64('no blob')}
    opened = agent.put('decrypt/busy-wrap', batch_input=[{'ciphertext': b['ciphertext']} for b in blobs])[1]
    ok('bad items of a batch fail alone', [r.get('plaintext') or None for r in opened['batch_results']]
       == texts[:1] + [None, None] + texts[3:], str(opened)[:600])
    ok('the agent ends cleanly', agent.stop())
    pleiad('key', 'rotate', '--key', cipher.name, '--min-version', '2')
    pleiad('key', 'reshare', '--key', cipher.name, '--replace', cipher.members()[0])
    done = run(PLEIAD, 'unwrap', '--key', cipher.name, write('blob', cipher.blob))
    ok('a retired version stays retired at new members', refused(done, 'KEY_VERSION_RETIRED'), said(done))
    pleiad('key', 'rotate', '--key', cipher.name, '--min-version', '1')
    for vault in cipher.members()[1:3]:
        stop(vault)
    ok('which have it nonetheless', cipher.opens(cipher.blob))


def approved_repair():
    """With witnesses, a replacement changes the configuration that the key's vault profiles name."""
    pleiad('dev', 'down')
    os.rename('.pleiad', 'earlier')
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--witnesses')
    key, owner = Key('kept', 'ed25519', '--policy', 'signing.json'), ['--as', 'owner', '--identity', 'owner.pem']
    replace(key.members()[0])
    done = [key.call('repair') for _ in range(2)][1]
    ok('a repair asks for the approval, and leaves no change unfinished',
       'approval' in done.stdout and 'unfinished' not in done.stdout, said(done))
    key.call('profile', 'stage', '--vault', '--name', 'now', '.pleiad/vaults.profile')
    key.call('approval', 'request', '--op', 'promote', '--profile', 'now', *owner, '--out', 'promotion')
    key.call('profile', 'review', '--out', 'review.json', 'now')
    steps = [key.call('profile', 'promote', '--reviewed', 'review.json', *owner, *signed('promotion'), 'now'),
             key.reshare('--identity', 'owner.pem', '--request', 'replacement')]
    steps.append(key.reshare('--identity', 'owner.pem', *signed('replacement')))
    ok('with approvals, the member is replaced', steps[2].returncode == 0 and set(key.members()) == set(vaults()),
       *map(said, steps))


def test():
    for name in 'ann', 'ci', 'owner':
        person(name)
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '-n', '5')
    approved_reshare(approved_signature())
    approved_unwrap()
    changed_policy()
    approved_rotation()
    quotas()
    versions_and_batches()
    approved_repair()


play(test, end)
