#!/usr/bin/python3
"""The commands that create, import and grant use all that they are given or say so, and say why a key is whole.

Usage: creation.py SCENARIO
"""
import base64
import datetime
import glob
import json
import os
import re
import shutil
import sys

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PrivateFormat, PublicFormat

from harness.reference import HOME, Reference, b64, end, ok, play, policy, read, run, said, skip, write

MAKERS = {'p256': lambda: ec.generate_private_key(ec.SECP256R1()),
          'p384': lambda: ec.generate_private_key(ec.SECP384R1()),
          'ed25519': ed25519.Ed25519PrivateKey.generate,
          'rsa2048': lambda: rsa.generate_private_key(65537, 2048)}


def save(name, *parts):
    with open(name, 'wb') as f:
        f.write(b''.join(part.encode() if isinstance(part, str) else part for part in parts))
    return name


def private(key, encoding=Encoding.PEM):
    return key.private_bytes(encoding, PrivateFormat.PKCS8, serialization.NoEncryption())


def public(key):
    return key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()


def pem(*chain):
    return b''.join(certificate.public_bytes(Encoding.PEM) for certificate in chain).decode()


def certify(subject, key, issuer, signer):
    names = (x509.Name.from_rfc4514_string('CN=' + name) for name in (issuer, subject))
    return x509.CertificateBuilder(*names, key.public_key(), x509.random_serial_number(), datetime.datetime(2026, 1, 1),
                                   datetime.datetime(2036, 1, 1)).sign(signer, hashes.SHA256())


def openssl(*args):
    done = run('openssl', *args)
    assert done.returncode == 0, said(done)
    return done.stdout


def jwk(key, **fields):
    number = key.private_numbers().private_value.to_bytes(32, 'big')
    return json.dumps({'kty': 'EC', 'crv': 'P-256', 'd': base64.urlsafe_b64encode(number).decode(), **fields})


def warnings(done):
    """Those that are not about the key's custody."""
    return re.findall('warning: (.+)', re.sub('this key (is|will be) whole[^;\\n]*(; for a threshold.*|; )?', '',
                                              done.stderr))


def online(team, name, kind, file, *options):
    return team.at('ann', 'key', 'import', '--name', name, '--type', kind, file, *options)


def seal(team, name, kind, file, *options):
    team.does('ann', 'import', 'prepare', '--name', name, '--type', kind, '--threshold', '1', '--out', name + '.offer')
    return team.at('ann', 'import', 'seal', '--offer', name + '.offer', '--out', name + '.sealed', file, *options)


def offline(team, name, kind, file, *options):
    sealed = seal(team, name, kind, file, *options)
    loaded = team.at('ann', 'import', 'load', name + '.sealed')
    loaded.stderr = sealed.stderr + loaded.stderr
    return loaded


def stored(name, folder=HOME):
    path = f'{folder}/keys/{name}.crt'
    return read(path) if os.path.exists(path) else None


def certificates():
    team = Reference()
    root_key, issuing_key, key = (MAKERS['p256']() for _ in range(3))
    root, issuing = certify('root', root_key, 'root', root_key), certify('issuing', issuing_key, 'root', root_key)
    leaf, other = certify('leaf', key, 'issuing', issuing_key), certify('other', root_key, 'other', root_key)
    chain, der = pem(leaf, issuing, root), [c.public_bytes(Encoding.DER) for c in (leaf, issuing, root)]
    for name, more in ('new.p12', ()), ('old.p12', ('-legacy',)):
        openssl('pkcs12', '-export', '-inkey', save('key.pem', private(key)), '-in', save('chain.pem', chain),
                '-passout', 'file:' + write('pass', 'sesame\n'), '-out', name, *more)
    request = openssl('req', '-new', '-key', 'key.pem', '-subj', '/CN=leaf')
    ssh = key.private_bytes(Encoding.PEM, PrivateFormat.OpenSSH, serialization.NoEncryption())
    for title, parts, wanted, warning in (
            ('PKCS#12', 'new.p12', chain, None),
            ('PKCS#12 with RC2', 'old.p12', chain, None),
            ('PEM in any order, with a repetition', (pem(root, leaf, root), private(key), pem(issuing)), chain, None),
            ('PEM on one line', ((private(key).decode() + chain).replace('\n', '\\n'),), chain, None),
            ('PEM in base64', (base64.b64encode(private(key) + chain.encode()),), chain, None),
            ('a public key', (public(key), chain), chain, None),
            ('OpenSSH', (ssh, chain), chain, None),
            ('DER', (private(key, Encoding.DER), *der), chain, None),
            ('a JWK', (jwk(key, x5c=[b64(c) for c in der]),), chain, None),
            ('a further certificate', (private(key), chain, pem(other)), chain, 'left out 1 certificate '),
            ("other keys' certificates", (private(key), pem(issuing, root)), None, 'left out 2 certificates'),
            ('a damaged certificate', (private(key), pem(leaf).replace('MII', 'MI')), None, 'a damaged certificate'),
            ('a request', (private(key), request), None, 'the PEM block CERTIFICATE REQUEST'),
            ('another public key', (private(key), public(root_key)), None, 'the PEM block PUBLIC KEY'),
            ('PEM and a JWK', (private(key), jwk(root_key)), None, 'a JSON Web Key'),
            ('DER with a tail', (private(key, Encoding.DER), b'tail'), None, 'the data after the key'),
            ('a JWK with other fields', (jwk(key, kid='1', colour='red'),), None, 'the field kid, the field colour')):
        is_store = isinstance(parts, str)
        arguments = (parts, '--passphrase-file', 'pass') if is_store else (save('bundle', *parts),)
        for way in online, offline:
            name = team.new_name('key')
            done = way(team, name, 'p256', *arguments)
            ok(f'{title}, {way.__name__}', done.returncode == 0 and stored(name) == wanted and
               [warning in line for line in warnings(done)] == [True] * bool(warning), said(done))
    for kind, make in MAKERS.items():
        own = make()
        text = pem(certify(kind, own, 'root', root_key), root)
        done = online(team, kind, kind, save('bundle', private(own), text))
        team.does('ben', 'key', 'list')
        ok(f'a colleague gets the chain of a {kind} key', stored(kind, team.folder('ben')) == text, said(done))
    done = online(team, 'outside', 'p256', save('bundle', private(key), chain), '--descriptor', 'outside.key')
    ok('a descriptor outside the folder has no certificates', done.returncode == 0 and
       'certificates were not stored' in done.stderr and not glob.glob('outside*.crt'), said(done))
    seal(team, 'altered', 'p256', 'bundle')
    swapped = base64.urlsafe_b64encode(other.public_bytes(Encoding.DER)).decode().rstrip('=')
    done = team.at('ann', 'import', 'load',
                   input=json.dumps({**json.loads(read('altered.sealed')), 'certificates': swapped}))
    ok("a sealed import cannot bring another key's certificate",
       done.returncode == 0 and stored('altered') is None and 'left out 1' in done.stderr, said(done))


def bind(algorithm, **fields):
    lines = {'Private-key-format': 'v1.3', 'Algorithm': algorithm, **fields}
    return ''.join(f'{name}: {value}\n' for name, value in lines.items())


def dnssec(team):
    if not shutil.which('dnssec-keygen'):
        return skip("BIND's own files", 'dnssec-keygen is not installed')
    for algorithm, kind in (('RSASHA256', 'rsa2048'), ('RSASHA512', 'rsa2048'), ('ECDSAP256SHA256', 'p256'),
                            ('ECDSAP384SHA384', 'p384'), ('ED25519', 'ed25519')):
        stem = run('dnssec-keygen', '-q', '-a', algorithm, '-b', '2048', 'example.org').stdout.strip()
        published = base64.b64decode(''.join(read(stem + '.key').splitlines()[-1].split()[6:]))
        done = online(team, algorithm, kind, stem + '.private')
        der = os.fsencode(team.at('ann', 'key', 'public', '--key', algorithm, '--format', 'der').stdout)
        ok(f'a BIND key for {algorithm} has the public key of its DNSKEY record',
           published[4:] in der and 'the field Activate' in done.stderr, said(done))
    done = online(team, 'no', 'hmac_sha256', stem + '.key')
    ok('the public file is named', done.returncode == 1 and '.private' in done.stderr, said(done))


def armor(label):
    return f'-----BEGIN {label}-----\nAAAA\n-----END {label}-----\n'


def formats():
    team = Reference()
    dnssec(team)
    key, large = MAKERS['p256'](), MAKERS['rsa2048']()
    scalar = b64(key.private_numbers().private_value.to_bytes(32, 'big'))
    zone = bind('13 (ECDSAP256SHA256)', PrivateKey=scalar)
    done = online(team, 'zone', 'p256', save('zone', zone.replace('\n', '\r\n')))
    ok('a BIND key is read', team.at('ann', 'key', 'public', '--key', 'zone').stdout == public(key), said(done))
    openssl('req', '-x509', '-newkey', 'rsa-pss', '-nodes', '-keyout', 'pss', '-subj', '/CN=pss', '-out', 'pss.crt')
    done = online(team, 'pss', 'rsa2048', save('bundle', read('pss'), read('pss.crt')))
    ok('so is a key for RSA-PSS', 'restriction to RSA-PSS' in done.stderr and stored('pss') == read('pss.crt'),
       said(done))
    save('rsa.pem', private(large))
    for form, more in ('PVK', ['-pvk-none']), ('PVK', ['-pvk-strong', '-passout', 'pass:sesame']), ('MSBLOB', []):
        openssl('rsa', '-provider', 'default', '-provider', 'legacy', '-in', 'rsa.pem', '-outform', form, '-out', 'ms',
                *more)
        done = online(team, 'no', 'rsa2048', 'ms')
        advice = re.search('`openssl (.*)`', done.stderr)[1].replace('FILE', 'ms').replace('NEW.pem', '-')
        ok(f'the advice for {form} converts it',
           openssl(*advice.split(), '-passin', 'pass:sesame') == read('rsa.pem'), said(done))
    p521 = ec.generate_private_key(ec.SECP521R1())
    unsupported = ', not p256, and Pleiad supports no such key; generate'
    for words, contents in (
            ('secp521r1' + unsupported, private(p521)),
            ('nistp521' + unsupported, p521.private_bytes(Encoding.PEM, PrivateFormat.OpenSSH,
                                                          serialization.NoEncryption())),
            ('P-521' + unsupported, jwk(key, crv='P-521')),
            ('brainpoolP256r1' + unsupported, private(ec.generate_private_key(ec.BrainpoolP256R1()))),
            ('ED448' + unsupported, openssl('genpkey', '-algorithm', 'ed448')),
            ('RSA with 1024 bits' + unsupported, private(rsa.generate_private_key(65537, 1024))),
            ('algorithm 16' + unsupported, bind('16 (ED448)', PrivateKey=scalar)),
            ('it is ed25519, not p256', bind('15 (ED25519)', PrivateKey=scalar)),
            ('several private keys', zone + zone),
            ('several private keys', zone + f'PrivateKey: {scalar}\n'),
            ('several private keys', zone + private(key).decode()),
            ('incomplete or damaged', bind('13', PrivateKey=scalar[:-4].rstrip('=')[:36])),
            ('incomplete or damaged', bind('8', Modulus=scalar)),
            ('--from-pkcs11', bind('13', Label='b2JqZWN0')),
            ('--format base64', bind('163 (HMAC_SHA256)', Key=scalar)),
            ('certificate request', openssl('req', '-new', '-key', 'rsa.pem', '-subj', '/CN=a')),
            ('PKCS#7', openssl('crl2pkcs7', '-nocrl', '-certfile', 'pss.crt'))):
        done = online(team, 'no', 'p256', save('file', contents))
        ok(f'refused: {words}', done.returncode == 1 and words in done.stderr and scalar[:20] not in done.stderr,
           said(done))
    for words, start in (('JCEKS', b'\xce\xce\xce\xce\0\0\0\2'), ('.snk', b'\7\2\0\0\0\x24\0\0RSA2'),
                         ('Dropbear', b'\0\0\0\x0bssh-ed25519'), ('Dropbear', b'\0\0\0\x13ecdsa-sha2-nistp256'),
                         ('pk12util', b'SQLite format 3\0'), ('gpg-agent', 'Created: 1\nKey: (private-key (ecc'),
                         ('cosign', armor('ENCRYPTED SIGSTORE PRIVATE KEY')),
                         ('TPM', armor('TSS2 PRIVATE KEY')), ('age -d', 'age-encryption.org/v1\n'),
                         ('minisign', 'untrusted comment: key\n'), ('.NET', '<RSAKeyValue><Modulus>'),
                         ('Ethereum', '{"crypto": {"kdfparams": '), ('Tink', '{"primaryKeyId": 1'),
                         ('TSIG', 'key "a" {\n\talgorithm hmac-sha256;\n'), ('not hmac_sha256', zone)):
        done = online(team, 'no', 'hmac_sha256', save('file', start))
        ok(f'not even an HMAC key is made of a file for which the error says "{words}"',
           done.returncode == 1 and words in done.stderr, said(done))


def types(team, *command):
    return re.search('takes one of ([a-z0-9_,]+)', team.at('ann', *command, '--type', '?').stderr)[1].split(',')


# Every option of these commands is in EFFECTIVE, or in a case of options().
COMMANDS = ('key create', 'key import', 'key split', 'key allow', 'import prepare', 'import seal', 'import load',
            'grant issue', 'grant amend', 'grant apply')
# These options always have their effect, or the command refuses them.
EFFECTIVE = """type name policy exportable replicas threshold grant descriptor kek context anchor insecure-anchor
    identity token deadline dir format from-pkcs11 module pin-file application k min-vaults unlinkable generate
    registry key all to yes out minutes reason file-name approval console console-token console-ca as offer rosters
    collateral dev-root profile count days details dry-run only state json verbose help""".split()


def options():
    team = Reference()
    key = save('key.pem', private(MAKERS['ed25519']()))
    team.does('ann', 'key', 'create', '--name', 'kek', '--type', 'aes256_gcm', '--threshold', '1')
    team.does('ann', 'key', 'create', '--name', 'signer', '--type', 'ed25519')
    save('blob', os.fsencode(team.does('ann', 'wrap', '--key', 'kek', input='text')))
    write('own.json', team.does('ann', 'policy', 'new', 'signing', '--client=ann'))
    profile = write('app.profile', json.dumps(next(iter(json.loads(read(policy('signing')))['profiles'].values()))))
    new = {'key create --type ed25519', f'key import --type ed25519 {key}',
           'import prepare --type ed25519 --threshold 1', 'key split --generate 32'}
    blob = 'key create --type wrapped_blob --kek kek blob'
    cases = [(command, option) for command in sorted(new) for option in ('--owner bob', '--auto-migrate')] + [
        ('key create --type ed25519 --policy own.json', '--owner bob'),
        ('key create --type ed25519', '--fault-check'), ('key create --type hmac_sha256', '--fault-check'),
        ('import prepare --type x25519 --threshold 1', '--fault-check'),
        (f'key import --type ed25519 {key}', '--passphrase-file ' + write('pass', 'sesame')),
        (blob, '-n 3'), (blob, '--diversity vendor:2'), (blob, '--vault ffff'),
        ('key split --generate 32 --application absent', '--anew'),
        ('key split --generate 32 --application absent', '--report'),
        (f'key create --type ed25519 --policy own.json --set profiles.a=@{profile}', f'--set profiles.a=@{profile}'),
        ('grant amend absent --state frozen', f'--set profiles.a=@{profile}'),
        ('team add --policy own.json own --out change', '--drop-passkeys'),
        ('team set --replicas 2 --out setting', '--to-token absent'),
        ('team set --replicas 2 --out s', '--to-ca absent'),
        ('key allow --key signer --to ben --yes --out request', '--op sign,wrap')]
    for command, option in cases:
        name = () if re.match('key allow|grant|team', command) else ('--name', team.new_name('key'))
        done = team.at('ann', *command.split(), *option.split(), *name)
        ok(f'{command} warns of {option}', [line.split()[0] for line in warnings(done)] == [option.split()[0]],
           said(done))
    for command in ('key create --name checked --type p384 --fault-check',
                    'key allow --key signer --key kek --to ben --op sign,wrap --yes --out requests'):
        done = team.at('ann', *command.split())
        ok(f'{command} has nothing to warn of', done.returncode == 0 and not warnings(done), said(done))
    known = {*EFFECTIVE, *(option.split()[0].lstrip('-') for _, option in cases)}
    for command in COMMANDS:
        listed = set(re.findall(r'(?m)^ +(?:-\w, )?--([\w-]+)', team.does('ann', *command.split(), '--help')))
        ok(f'each option of {command} has been examined', 'help' in listed and listed <= known, listed - known)


def reasons():
    team = Reference()
    team.does('ann', 'team', 'set', '--p256', 'threshold', '--sign-with', team.folder('ben') + '/identity.pem')
    key = MAKERS['p256']()
    vault = json.loads(team.does('ann', 'key', 'create', '--name', 'first', '--type', 'p256', '--json'))['vault_id']
    secret = save('secret', b'\1' * 32)
    for command, reason in (
            ('create --type p256', None), (f'import --type p256 {secret}', None),
            ('create --type p256 --threshold 1', 'a whole key was requested\n'),
            ('create --type p256 --replicas 2', 'a whole key was requested with --replicas'),
            (f'create --type ed25519 --vault {vault}', 'a whole key was requested with --vault'),
            ('create --type p256 --exportable', 'it is exportable'),
            ('create --type p256 --fault-check', 'only a whole P-256 key can check'),
            ('create --type x25519', None),
            ('create --type rsa2048', 'its type makes threshold keys only with --threshold'),
            ('create --type p384', 'its type has no threshold form'),
            (f'import --type aes256_gcm --threshold 1 {secret}', 'an imported AES key cannot be split'),
            (f'import --type p256 {save("p256.pub", public(key))}', 'it is only a public key'),
            (f'import --type ed25519 {save("ed.pub", public(MAKERS["ed25519"]()))}', 'it is only a public key')):
        done = team.at('ann', 'key', *command.split(), '--name', team.new_name('key'))
        ok(f'{command}: {(reason or "a threshold key").strip()}', done.returncode == 0 and
           (f'because {reason}' in done.stderr if reason else 'threshold key' in done.stdout), said(done))
    splittable = {'ed25519', 'p256', 'x25519', 'rsa2048', 'rsa3072', 'rsa4096'}
    for kind in types(team, 'import', 'prepare'):
        reason = ('an offline import cannot split it' if kind in splittable else
                  'an imported AES key cannot be split' if kind == 'aes256_gcm' else 'its type has no threshold form')
        done = team.at('ann', 'import', 'prepare', '--name', kind, '--type', kind, '--threshold', '1', '--out', kind)
        if 'NO_POST_QUANTUM' in done.stderr:
            skip(kind, 'OpenSSL is older than 3.5')
            continue
        shown = team.does('ann', 'import', 'seal', '--dry-run', '--offer', kind)
        ok(f'prepare and show say why an offline {kind} key will be whole',
           f'will be whole in each of its vaults, because {reason}' in done.stderr and reason in shown, said(done))
    sealed = seal(team, 'root', 'p256', secret)
    loaded = team.at('ann', 'import', 'load', 'root.sealed')
    ok('so do seal and load', re.search('whole because +an offline import', sealed.stdout) and
       'because an offline import' in loaded.stderr, said(sealed) + said(loaded))


play(globals()[sys.argv[1]], end)
