#!/usr/bin/python3
"""Takes the signing types of TYPES through every interface, with other people's programs on the other side. TAP.

    programs.py TYPE...
"""
import base64
import json
import os
import pwd
import struct
import sys
from collections import namedtuple

import jwt
from cryptography.hazmat.primitives import serialization

from harness.agents import (PLEIAD, Agent, b64, connect, end, must, ok, play, pleiad, read, receive_frame, run, vec,
                            write)
from harness.key_commands import MESSAGE, MODULE, PKCS11_TOOL, contents, public, refused, to_file

# The arguments of `openssl genpkey`, the default hash, the format that OpenSSL verifies, and the names in JOSE,
# Transit and pkcs11-tool.
Type = namedtuple('Type', 'genpkey hash format jws transit pkcs11 mechanism')
TYPES = {
    'p384': Type(('ec', 'ec_paramgen_curve:P-384'), 'sha384', 'der', 'ES384', 'ecdsa-p384', 'EC:secp384r1',
                 'ECDSA-SHA384'),
    **{f'rsa{bits}': Type(('rsa', f'rsa_keygen_bits:{bits}'), 'sha256', 'raw', 'RS256', f'rsa-{bits}', f'rsa:{bits}',
                          'SHA256-RSA-PKCS') for bits in (2048, 3072, 4096)},
}
CA_CONFIG = """[ca]
default_ca = ca
database = index.txt
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_days = 1
default_crl_days = 1
policy = any
[any]
commonName = supplied
"""


def openssl_verifies(name, digest, signature, *options):
    return run('openssl', 'dgst', '-' + digest, *options, '-verify', public(name), '-signature', signature,
               'message').returncode == 0


def command_line(kind, t):
    pleiad('key', 'create', '--type', kind, '--name', kind, '--replicas', '2', '--fault-check')
    sign = ('sign', '--key', kind, '--format', t.format)
    verify = ('verify', '--key', kind, '--format', t.format, '--signature')
    ok(f'{kind}: OpenSSL verifies a signature', openssl_verifies(kind, t.hash, to_file('one.sig', *sign, 'message')))
    must('openssl', 'dgst', '-' + t.hash, '-binary', '-out', 'digest', 'message')
    ok('and one of a digest', openssl_verifies(kind, t.hash, to_file('two.sig', *sign, '--digest', 'digest')))
    refused('a digest of another size is refused', 'DIGEST_SIZE', *sign, '--digest', write('short', bytes(20)))
    refused('another message does not verify', 'SIGNATURE', *verify, 'one.sig', 'digest')
    token = pleiad('sign', '--key', kind, '--format', 'jws', input='{"sub":"u1"}')
    key = jwt.PyJWK(json.loads(pleiad('key', 'public', '--key', kind, '--format', 'jwk')), t.jws).key
    ok('PyJWT verifies a token', jwt.decode(token.strip(), key, algorithms=[t.jws]) == {'sub': 'u1'})
    write('signers', 'dev ' + pleiad('key', 'public', '--key', kind, '--format', 'ssh'))
    to_file('ssh.sig', 'sign', '--key', kind, '--format', 'ssh', 'message')
    done = run('ssh-keygen', '-Y', 'verify', '-f', 'signers', '-I', 'dev', '-n', 'file', '-s', 'ssh.sig',
               input=MESSAGE.decode())
    ok('ssh-keygen verifies a file', done.returncode == 0, done.stderr)
    write('anchor.json', pleiad('identity', 'anchor'))
    pleiad('key', 'attest', '--key', kind, '--out', kind + '.attestation')
    done = run(PLEIAD, 'key', 'verify-attestation', '--public-key', public(kind), kind + '.attestation')
    ok('an attestation names the public key', done.returncode == 0, done.stderr)


def replicas(kind, t):
    before = read(public(kind))
    pleiad('key', 'rotate', '--key', kind)
    descriptor, seen = json.loads(read(f'.pleiad/keys/{kind}.key')), set()
    for vault in descriptor['vaults']:
        alone = write('alone.key', json.dumps({**descriptor, 'vaults': [vault]}))
        seen.add(pleiad('key', 'public', '--key', alone))
    ok(f'{kind}: both replicas rotate to the same new key', len(descriptor['vaults']) == 2 and len(seen) == 1
       and before not in seen, seen)
    done = run(PLEIAD, 'verify', '--key', kind, '--format', t.format, '--signature', 'one.sig', 'message')
    ok('an old signature still verifies', 'version 1' in done.stdout, done.stderr)
    done = run(PLEIAD, 'drill', '--key', kind)
    ok('the drill passes', done.returncode == 0, done.stdout, done.stderr)


def imports(kind, t):
    must('openssl', 'genpkey', '-algorithm', t.genpkey[0], '-pkeyopt', t.genpkey[1], '-out', 'outside.pem')
    must('openssl', 'dgst', '-' + t.hash, '-sign', 'outside.pem', '-out', 'outside.sig', 'message')
    key = serialization.load_pem_private_key(contents('outside.pem'), None)
    expected = must('openssl', 'pkey', '-in', 'outside.pem', '-pubout')
    encoding, form, plain = serialization.Encoding, serialization.PrivateFormat, serialization.NoEncryption()
    forms = {'pkcs8': contents('outside.pem'), 'public': expected,
             'traditional': key.private_bytes(encoding.DER, form.TraditionalOpenSSL, plain),
             'jwk': jwt.algorithms.get_default_algorithms()[t.jws].to_jwk(key),
             'openssh': key.private_bytes(encoding.PEM, form.OpenSSH, plain)}
    for name, data in forms.items():
        imported = f'{kind}-{name}'
        pleiad('key', 'import', '--type', kind, '--name', imported, '--exportable', write('file', data, 0o600))
        done = run(PLEIAD, 'verify', '--key', imported, '--format', t.format, '--signature', 'outside.sig', 'message')
        ok(f"{kind}: the {name} form imports, and verifies OpenSSL's signature",
           read(public(imported)) == expected and done.returncode == 0, done.stderr)
    for source, form in (('public', ('key', 'public', '--format', 'jwk')), ('pkcs8', ('key', 'export'))):
        to_file('file', *form, '--key', f'{kind}-{source}')
        pleiad('key', 'import', '--type', kind, '--name', f'{kind}-{source}-again', 'file')
        ok(f'`key {form[1]}` imports as the same key', read(public(f'{kind}-{source}-again')) == expected)
    refused('the file does not import as another type', f'it is {kind}, not p256', 'key', 'import', '--type', 'p256',
            '--name', 'wrong', 'outside.pem')
    for name in ('pkcs8', 'public'):
        pleiad('key', 'replicate', '--key', f'{kind}-{name}', '--replicas', '2', '--update-policy')
        ok(f'the {name} form replicates', run(PLEIAD, 'drill', '--key', f'{kind}-{name}').returncode == 0)


def transit(agent, kind, t):
    name = 'transit-' + kind
    status, key = agent.put('keys/' + name, type=t.transit)
    ok(f'{kind}: Transit creates a key', status == 200 and key['keys']['1']['public_key'] == read(public(name)), key)
    for bits in ('256', '384', '512'):
        request = {'input': b64(MESSAGE), 'hash_algorithm': 'sha2-' + bits, 'signature_algorithm': 'pkcs1v15'}
        signature = agent.put('sign/' + name, **request)[1]['signature']
        write('transit.sig', base64.b64decode(signature.split(':')[2]))
        ok(f'it signs and verifies with SHA-{bits}', openssl_verifies(name, 'sha' + bits, 'transit.sig')
           and agent.put('verify/' + name, signature=signature, **request)[1] == {'valid': True})


def ssh_agent(kind):
    write('ca.pub', pleiad('key', 'public', '--key', kind, '--format', 'ssh'))
    must('ssh-keygen', '-U', '-s', 'ca.pub', '-I', 'dev', '-n', pwd.getpwuid(os.geteuid()).pw_name, 'ca.pub')
    ok(f'{kind}: ssh-keygen signs a certificate through the agent', run('ssh-keygen', '-Lf', 'ca-cert.pub').stdout)
    must('ssh-keygen', '-Y', 'sign', '-f', 'ca.pub', '-n', 'file', write(kind + '.txt', MESSAGE))
    done = run(PLEIAD, 'verify', '--key', kind, '--format', 'ssh', '--signature', kind + '.txt.sig', 'message')
    ok("and a file, which pleiad verifies", done.returncode == 0, done.stderr)


def pkcs11(agent, kind, t):
    name, number = 'token-' + kind, '01' + kind.encode().hex()
    must(*PKCS11_TOOL, '--keypairgen', '--key-type', t.pkcs11, '--label', name, '--id', number)
    must(*PKCS11_TOOL, '--sign', '--id', number, '-m', t.mechanism, '--signature-format', 'openssl', '-i', 'message',
         '-o', 'token.sig')
    ok(f'{kind}: pkcs11-tool generates a key and signs', openssl_verifies(name, t.hash, 'token.sig'))
    engine = ('-engine', 'pkcs11', '-keyform', 'engine')
    uri = f'pkcs11:token=pleiad;object={name};type=private'
    must('openssl', 'req', *engine, '-key', uri, '-x509', '-sha384', '-subj', '/CN=Root', '-out', kind + '.crt')
    must('openssl', 'req', '-new', '-key', 'outside.pem', '-subj', '/CN=Leaf', '-out', 'leaf.csr')
    write('index.txt', '')
    ca = ('openssl', 'ca', '-config', write('ca.cnf', CA_CONFIG), '-batch', *engine, '-keyfile', uri, '-cert',
          kind + '.crt', '-md', 'sha256')
    must(*ca, '-in', 'leaf.csr', '-out', 'leaf.crt')
    must(*ca, '-gencrl', '-out', 'root.crl')
    done = run('openssl', 'verify', '-check_ss_sig', '-CAfile', kind + '.crt', '-crl_check', '-CRLfile', 'root.crl',
               'leaf.crt')
    ok('openssl ca issues a certificate and a CRL', done.returncode == 0, done.stderr)
    must('p11tool', '--provider', MODULE, '--write', '--load-certificate', kind + '.crt', '--label', name,
         'pkcs11:token=pleiad')
    ok('the certificate is stored beside its key', read(f'.pleiad/keys/{name}.crt') == read(kind + '.crt'))
    ok('a module that does not know the type is not shown the key',
       name.encode() not in agent.native(1)[2] and name.encode() in agent.native(1, version=255)[2])


def rsa_signatures(agent, kind):
    for bits in ('256', '384', '512'):
        pss = ('-sigopt', 'rsa_padding_mode:pss', '-sigopt', 'rsa_pss_saltlen:digest')
        for padding, options, jws in (('pkcs1', (), 'RS'), ('pss', pss, 'PS')):
            sign = ('sign', '--key', kind, '--scheme', f'{padding}_sha{bits}')
            token = write('token', pleiad(*sign, '--format', 'jws', write('claims', '{}')))
            ok(f'{kind}: OpenSSL and PyJWT verify {padding} with SHA-{bits}',
               openssl_verifies(kind, 'sha' + bits, to_file('rsa.sig', *sign, 'message'), *options)
               and jwt.decode(read(token).strip(), read(public(kind)), algorithms=[jws + bits]) == {}
               and pleiad('verify', '--key', kind, '--format', 'jws', '--signature', token, 'claims'))
    refused('another scheme does not verify', 'SIGNATURE', 'verify', '--key', kind, '--signature', 'rsa.sig', 'message')
    refused('an ECDSA scheme is refused', 'SIGN_SCHEME', 'sign', '--key', kind, '--scheme', 'bip340', 'message')
    results = agent.put('sign/' + kind, batch_input=[{'input': b64(MESSAGE)}] * 40)[1]['batch_results']
    write('rsa.sig', base64.b64decode(results[39]['signature'].split(':')[2]))
    ok('Transit signs a long batch, with PSS by default', openssl_verifies(kind, 'sha256', 'rsa.sig', *pss))
    token = (*PKCS11_TOOL, '--sign', '--id', '01' + kind.encode().hex(), '-i', 'message', '-o', 'rsa.sig', '-m')
    must(*token, 'SHA384-RSA-PKCS-PSS')
    ok('pkcs11-tool signs with PSS', openssl_verifies('token-' + kind, 'sha384', 'rsa.sig', *pss))
    ok('but neither bare data nor SHA-1', all(run(*token, m).returncode for m in ('RSA-PKCS', 'RSA-X-509',
                                                                                  'SHA1-RSA-PKCS')))
    with connect(agent.env['SSH_AUTH_SOCK']) as s:
        blob = base64.b64decode(pleiad('key', 'public', '--key', kind, '--format', 'ssh').split()[1])
        answers = []
        for flags in (0, 2, 4):
            s.sendall(vec(b'\x0d' + vec(blob) + vec(MESSAGE) + flags.to_bytes(4, 'big')))
            answers.append(receive_frame(s)[9:21])
    ok('ssh-agent signs with the hash that is asked for, but not SHA-1',
       answers == [b'', b'rsa-sha2-256', b'rsa-sha2-512'], answers)


def encrypted(name, *options, version=()):
    must('openssl', 'pkeyutl', '-encrypt', '-pubin', '-inkey', public(name, *version), '-in', 'message', '-out',
         'sealed', *(word for option in options for word in ('-pkeyopt', option)))
    return 'sealed'


def rsa_decryption(agent, kind):
    oaep, unwrap = 'rsa_padding_mode:oaep', ('unwrap', '--key', kind)
    for digest in ('sha1', 'sha256', 'sha384', 'sha512'):
        sealed = encrypted(kind, oaep, 'rsa_oaep_md:' + digest, 'rsa_oaep_label:6462')
        ok(f"{kind}: OpenSSL's OAEP with {digest} and a label decrypts",
           pleiad(*unwrap, '--scheme', 'oaep_' + digest, '--context', 'db', sealed) == MESSAGE.decode())
    refused('but not with another label', 'BLOB_CONTEXT', *unwrap, '--scheme', 'oaep_sha512', sealed)
    refused('PKCS#1 v1.5 does not', 'BLOB_CONTEXT', *unwrap, encrypted(kind, 'rsa_padding_mode:pkcs1'))
    sealed = encrypted(kind, oaep, 'rsa_oaep_md:sha256', version=('--key-version', '1'))
    ok('an older version is found', json.loads(pleiad(*unwrap, '--json', sealed))['version'] == 1)
    ok('Transit decrypts it', agent.put('decrypt/' + kind, ciphertext='vault:v1:' + b64(contents(sealed)))[1]
       == {'plaintext': b64(MESSAGE)})
    ok('and refuses v1.5', agent.put('encrypt/' + kind, plaintext='', padding_scheme='pkcs1v15')[0] == 400)
    pleiad('key', 'rotate', '--key', kind, '--min-version', '2')
    refused('a retired version does not decrypt', 'BLOB_CONTEXT', *unwrap, sealed)
    refused('a long plaintext is refused', 'at most', 'wrap', '--key', kind, write('long', bytes(600)))
    ours = to_file('ours', 'wrap', '--key', kind + '-public', 'message')
    ok('OpenSSL decrypts what a public key wrapped', MESSAGE.decode() == must(
        'openssl', 'pkeyutl', '-decrypt', '-inkey', 'outside.pem', '-in', ours, '-pkeyopt', oaep, '-pkeyopt',
        'rsa_oaep_md:sha256'))
    must(*PKCS11_TOOL, '--decrypt', '--id', '01' + kind.encode().hex(), '-m', 'RSA-PKCS-OAEP', '--hash-algorithm',
         'SHA256', '-i', encrypted('token-' + kind, oaep, 'rsa_oaep_md:sha256'), '-o', 'plain')
    ok('pkcs11-tool decrypts', contents('plain') == MESSAGE)


def efi_image():
    """A PE32+ application with one section."""
    coff = b'PE\0\0' + struct.pack('<HHIIIHH', 0x8664, 1, 0, 0, 0, 240, 0x22)
    optional = struct.pack('<HBBIIIIIQIIHHHHHHIIIIHHQQQQII', 0x20b, 0, 0, 512, 0, 0, 4096, 4096, 0, 4096, 512,
                           *[0] * 7, 8192, 512, 0, 10, *[0] * 6, 16) + bytes(128)
    section = struct.pack('<8sIIIIIIHHI', b'.text', 1, 4096, 512, 512, 0, 0, 0, 0, 0x60000020)
    headers = b'MZ'.ljust(60, b'\0') + struct.pack('<I', 64) + coff + optional + section
    return headers.ljust(512, b'\0') + b'\xc3'.ljust(512, b'\0')


def secure_boot(kind):
    must('sbsign', '--engine', 'pkcs11', '--key', f'pkcs11:token=pleiad;object=token-{kind};type=private', '--cert',
         kind + '.crt', '--output', 'signed.efi', write('app.efi', efi_image()))
    done = run('sbverify', '--cert', kind + '.crt', 'signed.efi')
    ok(f'{kind}: sbverify accepts what sbsign signed', 'verification OK' in done.stdout, done.stderr)


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '2')
    write('message', MESSAGE)
    agent = Agent('run')
    os.environ.update(PLEIAD_AGENT=agent.env['PLEIAD_AGENT'], SSH_AUTH_SOCK=agent.env['SSH_AUTH_SOCK'],
                      PKCS11_MODULE_PATH=MODULE)
    for kind in sys.argv[1:]:
        t = TYPES[kind]
        command_line(kind, t)
        ssh_agent(kind)
        replicas(kind, t)
        imports(kind, t)
        transit(agent, kind, t)
        pkcs11(agent, kind, t)
        if kind.startswith('rsa'):
            rsa_signatures(agent, kind)
            rsa_decryption(agent, kind)
            secure_boot(kind)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))


if __name__ == '__main__':
    play(test, end)
