#!/usr/bin/python3
"""Threshold X25519 keys on the reference deployment, with age, OpenSSL and PKCS#11 on the other side."""
import json
import os

os.environ['PATH'] = os.path.dirname(os.path.abspath(os.environ['AGE_PLUGIN'])) + ':' + os.environ['PATH']

from harness.disaster import (BEN, ann, approved, backup, binary, deploy, desks, end, lose, ok, play,  # noqa: E402
                              pleiad, read, recover, refused, run, said, stop, vaults, write)
from harness.cryptoki import derive_x25519  # noqa: E402
from harness.threshold_pair import reshare_by_quorum  # noqa: E402
from harness.key_commands import contents  # noqa: E402
from harness.agents import Agent, must  # noqa: E402

THRESHOLD = '--type', 'x25519', '--threshold', '2'


def public(name, form):
    return pleiad('key', 'public', '--key', name, '--format', form)


def encrypt(name, text):
    """Returns the file, whose name is its plaintext."""
    write(name + '.identity', public(name, 'age-identity'))
    must('age', '-r', public(name, 'age').strip(), '-o', text, input=text)
    return text


def decrypt(name, file):
    return run('age', '-d', '-i', name + '.identity', file)


def opens(what, name, *files):
    done = [decrypt(name, file) for file in files]
    ok(what, [d.stdout for d in done] == list(files), *map(said, done))


def new_peer(name):
    """Returns a public key, and the secret that OpenSSL derives for it."""
    must('openssl', 'genpkey', '-algorithm', 'x25519', '-out', 'peer.key')
    must('openssl', 'pkey', '-in', 'peer.key', '-pubout', '-outform', 'der', '-out', 'peer.der')
    must('openssl', 'pkeyutl', '-derive', '-inkey', 'peer.key', '-peerkey', write('ours.pem', public(name, 'pem')),
         '-out', 'secret')
    return contents('peer.der')[-32:], contents('secret')


def attest(name, *options):
    return ann('key', 'verify-attestation', '--require-threshold', '2', '--public-key',
               write('attested.pem', public(name, 'pem')), *options,
               write('attestation', pleiad('key', 'attest', '--key', name)))


def uses():
    made = json.loads(pleiad('key', 'create', '--type', 'x25519', '--name', 'default', '--json'))
    ok('without --threshold, the key is a threshold key', 'threshold' in made, made)
    made = json.loads(pleiad('key', 'create', '--type', 'x25519', '--name', 'whole', '--threshold', '1', '--json'))
    ok('with --threshold 1, it is whole', 'threshold' not in made, made)
    pleiad('key', 'create', *THRESHOLD, '--name', 'files')
    peer, secret = new_peer('files')
    ok('the secret is the one that OpenSSL derives', binary('agree', '--key', 'files', data=peer) == secret)
    refused('a point of the twist is refused', ann('agree', '--key', 'files', write('twist', b'\2' + bytes(31))),
            'AGREE_PEER')
    agent = Agent('run')
    os.environ['PLEIAD_AGENT'] = agent.env['PLEIAD_AGENT']
    ok('C_DeriveKey gives the same secret', derive_x25519(b'files', peer) == ('OK', secret))
    ok('the agent ends cleanly', agent.stop(), read(agent.log))
    done = attest('files', '--require-generated')
    ok('an attestation shows that the key was generated jointly', done.returncode == 0, said(done))
    report = json.loads(pleiad('drill', '--key', 'files', '--json'))
    ok('a drill tries every member', [v.get('exercised') for v in report['vaults']] == [True] * 4, report)


def approvals():
    policy = pleiad('policy', 'new', 'signing', '--client=ann', '--approver=ben')
    write('policy.json', policy.replace('"sign"', '"agree"').replace('"verify"', '"describe"'))
    pleiad('key', 'create', *THRESHOLD, '--name', 'guarded', '--policy', 'policy.json')
    (peer, secret), (other, _) = new_peer('guarded'), new_peer('guarded')
    agree = 'agree', '--key', 'guarded', *approved('agree', 'guarded', write('peer', peer))
    refused('an approval is not valid for another peer', ann(*agree, '--json', write('other', other)),
            'STATEMENT_PARAMS')
    ok('but for the one that it names', binary(*agree, data=peer) == secret)
    refused('and only once', ann(*agree, '--json', 'peer'), 'STATEMENT_')


def imports():
    must('age-keygen', '-o', 'age.key')
    must('age', '-r', must('age-keygen', '-y', 'age.key').strip(), '-o', 'earlier', input='earlier')
    pleiad('key', 'import', *THRESHOLD, '--name', 'moved', 'age.key')
    opens("age-keygen's identity imports, and opens its files", 'moved', 'earlier', encrypt('moved', 'later'))
    ok('its attestation verifies', attest('moved').returncode == 0)
    refused('but not as that of a generated key', attest('moved', '--require-generated'), 'import')


def outages(file):
    for number, vault_id in enumerate(vaults(), 1):
        stop(vault_id)
        opens(f'age decrypts while vault {number} is stopped', 'files', file)
        if number == 4:
            pleiad('key', 'create', *THRESHOLD, '--name', 'hasty')
            opens('also with a key that is created meanwhile', 'hasty', encrypt('hasty', 'in haste'))
            done = ann('key', 'rotate', '--key', 'files', '--deadline', '3000')
            ok('a rotation needs every member', done.returncode != 0, said(done))
        pleiad('dev', 'up')
    pleiad('repair', '--all')
    ok('a repair completes the new key', attest('hasty').returncode == 0)


def changes(first):
    pleiad('key', 'rotate', '--key', 'files')
    files = first, encrypt('files', 'second')
    opens('age decrypts for both versions after a rotation', 'files', *files)
    done = reshare_by_quorum('files', '--threshold', '3')
    ok('the quorum raises the threshold', done.returncode == 0, said(done))
    lose(list(vaults())[:1])
    done = ann('repair', '--all')
    ok('a repair replaces a lost member', done.returncode == 0 and set(desks.holders('files')) == set(vaults()),
       said(done))
    opens('both files still open', 'files', *files)
    return files


def restore(custodians, files):
    backup()
    pleiad('key', 'rotate', '--key', 'files')
    unsaved = encrypt('files', 'third')
    lose(list(vaults()), *custodians)
    done = [recover(custodian) for custodian in custodians] + [ann('constellation', 'confirm', *BEN)]
    ok('all vaults are restored', not any(d.returncode for d in done), *map(said, done))
    ann('repair', '--all')
    done = ann('status')
    ok('status names the lost version', 'files: its members have lost version 3' in done.stdout, said(done))
    opens("the backup opens its versions' files", 'files', *files)
    opens('and that of the imported key', 'moved', 'earlier')
    ok('but none of a later version', 'no identity matched' in decrypt('files', unsaved).stderr)
    for text in 'fourth', 'fifth':
        pleiad('key', 'rotate', '--key', 'files', '--fresh')
        files += encrypt('files', text),
    opens('age finds the versions on both sides of the lost one', 'files', *files)


def test():
    custodians = deploy()[1:]
    uses()
    imports()
    first = encrypt('files', 'first')
    outages(first)
    restore(custodians, changes(first))
    approvals()


play(test, end)
