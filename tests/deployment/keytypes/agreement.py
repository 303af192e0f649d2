#!/usr/bin/python3
"""Key agreement against OpenSSL, its approvals, and age with the plugin. TAP."""
import json
import os
import signal

os.environ['PATH'] = os.path.dirname(os.path.abspath(os.environ['AGE_PLUGIN'])) + ':' + os.environ['PATH']

from harness.cryptoki import derive_x25519  # noqa: E402
from harness.key_commands import PKCS11_TOOL, contents, public, refused, to_file  # noqa: E402
from harness.agents import PLEIAD, Agent, end, must, ok, play, pleiad, read, run, write  # noqa: E402

TYPES = {'x25519': ('x25519',), 'p256_ecdh': ('ec', '-pkeyopt', 'ec_paramgen_curve:P-256'),
         'p384_ecdh': ('ec', '-pkeyopt', 'ec_paramgen_curve:P-384')}


def outside_key(name, kind):
    must('openssl', 'genpkey', '-algorithm', *TYPES[kind], '-out', name + '.key')
    return write(name + '.pub', must('openssl', 'pkey', '-in', name + '.key', '-pubout'))


def agrees_with_openssl(name, *options):
    must('openssl', 'pkeyutl', '-derive', '-inkey', 'peer.key', '-peerkey', public(name, *options), '-out', 'theirs')
    return contents(to_file('ours', 'agree', '--key', name, *options, 'peer.pub')) == contents('theirs')


def agreement(kind):
    outside_key('peer', kind)
    pleiad('key', 'create', '--type', kind, '--name', kind, '--replicas', '2')
    ok(f'{kind}: the secret is the one that OpenSSL derives', agrees_with_openssl(kind))
    pleiad('key', 'rotate', '--key', kind)
    ok('also for each version after a rotation',
       agrees_with_openssl(kind) and agrees_with_openssl(kind, '--key-version', '1'))
    ok('the drill passes', run(PLEIAD, 'drill', '--key', kind).returncode == 0)
    pleiad('key', 'attest', '--key', kind, '--out', kind + '.attestation')
    ok('an attestation names the key',
       pleiad('key', 'verify-attestation', '--public-key', public(kind), kind + '.attestation'))
    own = outside_key('own', kind)
    pleiad('key', 'import', '--type', kind, '--name', kind + '-imported', 'own.key')
    ok('an imported key agrees', agrees_with_openssl(kind + '-imported')
       and read(public(kind + '-imported')) == read(own))
    point = contents(to_file('point', 'key', 'public', '--key', kind, '--format', 'raw'))
    invalid = bytes(32) if kind == 'x25519' else point[:-1] + bytes([point[-1] ^ 1])
    refused('an invalid point is refused', 'AGREE_PEER', 'agree', '--key', kind, write('point', invalid))
    refused('so is a private key as the peer', 'not a public key', 'agree', '--key', kind, 'peer.key')
    refused('the key cannot sign', 'cannot sign', 'sign', '--key', kind, 'point')


def approvals():
    for who in ('app', 'ann'):
        outside_key(who, 'p256_ecdh')
    policy = pleiad('policy', 'new', 'signing', '--client', 'app.pub', '--approver', 'ann.pub')
    write('policy.json', policy.replace('"sign"', '"agree"').replace('"verify"', '"describe"'))
    pleiad('key', 'create', '--type', 'x25519', '--name', 'guarded', '--policy', 'policy.json')
    pleiad('approval', 'request', '--op', 'agree', '--key', 'guarded', '--requester', 'app.pub', '--out', 'request',
           outside_key('peer', 'x25519'))
    pleiad('approval', 'sign', '--identity', 'ann.key', '--yes', '--out', 'approved', 'request')
    agree = ('agree', '--key', 'guarded', '--identity', 'app.key', '--json', '--approval', 'approved')
    refused('an approval is not valid for another peer', 'STATEMENT_PARAMS', *agree, outside_key('other', 'x25519'))
    ok('but for the one that it names', json.loads(pleiad(*agree, 'peer.pub'))['secret'])
    pleiad('key', 'create', '--type', 'p256', '--name', 'signing')
    refused('a signing key cannot agree', 'cannot agree', 'agree', '--key', 'signing', 'app.pub')


def age():
    def recipient(name):
        return pleiad('key', 'public', '--key', name, '--format', 'age').strip()

    def decrypt(name, file):
        write('identity', pleiad('key', 'public', '--key', name, '--format', 'age-identity'))
        return run('age', '-d', '-i', 'identity', '-o', 'plain', file)

    data = os.urandom(1 << 20)
    must('age-keygen', '-o', 'age.key')
    stranger = must('age-keygen', '-y', 'age.key').strip()
    must('age', '-r', stranger, '-r', recipient('x25519'), '-o', 'both.age', write('data', data))
    must('age', '-r', stranger, '-o', 'other.age', 'data')
    done = decrypt('x25519', 'both.age')
    ok('age decrypts a file with two recipients', done.returncode == 0 and contents('plain') == data, done.stderr)
    done = run('age', '-e', '-i', 'identity', '-o', 'again.age', 'data')
    ok('encrypting to the identity says what to do instead', done.returncode and '`age -r`' in done.stderr, done.stderr)
    pleiad('key', 'rotate', '--key', 'x25519')
    ok('age decrypts after a rotation', decrypt('x25519', 'both.age').returncode == 0)
    ok('but no file for another recipient', 'no identity matched' in decrypt('x25519', 'other.age').stderr)
    pleiad('key', 'rotate', '--key', 'x25519', '--min-version', '3')
    ok('nor one for a retired version', 'no identity matched' in decrypt('x25519', 'both.age').stderr)
    pleiad('key', 'import', '--type', 'x25519', '--name', 'moved', 'age.key')
    ok("age-keygen's identity imports, and opens its files",
       recipient('moved') == stranger and decrypt('moved', 'other.age').returncode == 0)
    pleiad('key', 'freeze', '--key', 'moved')
    done = run('age', '-d', '-i', 'identity', '-o', 'plain', 'other.age')
    ok("age shows the vault's refusal", done.returncode and 'frozen' in done.stderr, done.stderr)
    write('identities', read('identity') + read('age.key'))
    ok('and goes on to the next identity',
       run('age', '-d', '-i', 'identities', '-o', 'plain', 'other.age').returncode == 0)
    damaged = read('age.key').rstrip()[:-1] + ('P' if read('age.key').rstrip().endswith('Q') else 'Q')
    refused('a damaged identity is named', 'checksum', 'key', 'import', '--type', 'x25519', '--name', 'no',
            write('damaged', damaged))
    refused('age needs X25519', 'x25519', 'key', 'public', '--key', 'p256_ecdh', '--format', 'age')


def age_with_passphrase():
    """The passphrase is longer than one line of the plugin protocol."""
    owner, secret = '.pleiad/owner.pem', 'open sesame ' * 8 + 'now'
    must('age', '-r', pleiad('key', 'public', '--key', 'x25519', '--format', 'age').strip(), '-o', 'note.age',
         write('note', 'the note'))
    write('identity', pleiad('key', 'public', '--key', 'x25519', '--format', 'age-identity'))
    plain = read(owner)
    write(owner, must('openssl', 'pkcs8', '-topk8', '-in', owner, '-passout', 'file:' + write('passphrase', secret)))
    command = 'age -d -i identity note.age'
    for file, expected in ('passphrase', 'the note'), ('note', 'IMPORT_PASSPHRASE'), ('absent', '/absent'):
        done = run(*command.split(), env={'PLEIAD_PASSPHRASE_FILE': file})
        ok(f'the passphrase file "{file}" gives {expected}', expected in done.stdout + done.stderr, done.stderr)
    shown = must('script', '-qec', command, '/dev/null', input=secret + '\n')
    ok('without a file, age asks once', shown.count('Passphrase of') == 1 and 'the note' in shown, shown)
    write(owner, plain)


def lagging_replica():
    """The first replica misses a rotation, and the client does not know of it either."""
    first = json.loads(pleiad('dev', 'status', '--json'))['vaults'][0]
    for kind in 'x25519', 'rsa2048':
        pleiad('key', 'create', '--type', kind, '--name', 'lag-' + kind, '--replicas', '2',
               '--vault', first['vault_id'])
    os.kill(first['vault_pid'], signal.SIGKILL)
    for kind in 'x25519', 'rsa2048':
        run(PLEIAD, 'key', 'rotate', '--key', 'lag-' + kind, '--deadline', '1500')
    write('short', 'text')
    must('age', '-r', pleiad('key', 'public', '--key', 'lag-x25519', '--format', 'age').strip(),
         '-o', 'lag.age', 'short')
    must('openssl', 'pkeyutl', '-encrypt', '-pubin', '-inkey', public('lag-rsa2048'), '-in', 'short', '-out', 'lag.rsa',
         '-pkeyopt', 'rsa_padding_mode:oaep', '-pkeyopt', 'rsa_oaep_md:sha256')
    pleiad('dev', 'up')
    to_file('lag.sig', 'sign', '--key', 'lag-rsa2048', 'short')
    done = run(PLEIAD, 'verify', '--key', 'lag-rsa2048', '--signature', 'lag.sig', 'short')
    ok('a signature verifies although the first replica lacks its version', 'version 2' in done.stdout, done.stderr)
    for kind in 'x25519', 'rsa2048':
        os.remove(f'.pleiad/keys/lag-{kind}.key.wanted')
    done = run(PLEIAD, 'unwrap', '--key', 'lag-rsa2048', 'lag.rsa')
    ok('an RSA ciphertext opens although the first replica lacks its version', done.stdout == 'text', done.stderr)
    write('identity', pleiad('key', 'public', '--key', 'lag-x25519', '--format', 'age-identity'))
    done = run('age', '-d', '-i', 'identity', 'lag.age')
    ok('so does an age file', done.stdout == 'text', done.stderr)
    refused('a wrong one is still called that', 'BLOB_CONTEXT', 'unwrap', '--key', 'lag-rsa2048', '--context', 'other',
            'lag.rsa')


def pkcs11():
    agent = Agent('run')
    os.environ['PLEIAD_AGENT'] = agent.env['PLEIAD_AGENT']
    for kind, curve, number in (('p256_ecdh', 'prime256v1', '01'), ('p384_ecdh', 'secp384r1', '02')):
        must(*PKCS11_TOOL, '--keypairgen', '--key-type', 'EC:' + curve, '--usage-derive', '--label', curve,
             '--id', number)
        must('openssl', 'pkey', '-pubin', '-in', outside_key('peer', kind), '-outform', 'der', '-out', 'peer.der')
        must(*PKCS11_TOOL, '--derive', '--id', number, '-m', 'ECDH1-DERIVE', '-i', 'peer.der', '-o', 'token')
        ok(f'pkcs11-tool generates a {kind} key and derives', agrees_with_openssl(curve)
           and contents('token') == contents('theirs'))
    must('openssl', 'pkey', '-pubin', '-in', outside_key('peer', 'x25519'), '-outform', 'der', '-out', 'peer.der')
    ok('C_DeriveKey works with X25519', agrees_with_openssl('x25519')
       and derive_x25519(b'x25519', contents('peer.der')[-32:]) == ('OK', contents('theirs')))
    ok('and refuses a point of small order', derive_x25519(b'x25519', bytes(32))[0] == 'MECHANISM_PARAM_INVALID')
    ok('Transit neither lists nor reads such a key', 'x25519' not in str(agent.http('LIST', '/v1/transit/keys'))
       and agent.get('keys/x25519')[0] == 400)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '2')
    for kind in TYPES:
        agreement(kind)
    approvals()
    age()
    age_with_passphrase()
    pkcs11()
    lagging_replica()


play(test, end)
