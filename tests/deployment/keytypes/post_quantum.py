#!/usr/bin/python3
"""The hybrid channel, hybrid sealing and ML-DSA, with OpenSSL 3.5 at run time beside the system's older one. TAP.

    post_quantum.py UNIT_TEST...    also runs these programs with OpenSSL 3.5
"""
import base64
import hashlib
import json
import os
import sys

UNITS = [os.path.abspath(name) for name in sys.argv[1:]]

from harness import configuration, openssl35  # noqa: E402
from harness.cryptoki import mechanism, result, second_token, words  # noqa: E402
from harness.key_commands import MESSAGE, contents, public, refused, to_file  # noqa: E402
from harness.agents import PLEIAD, Agent, b64, end, must, ok, play, pleiad, read, run, skip, work, write  # noqa: E402

HERE = os.getcwd()
OLD = {'LD_LIBRARY_PATH': ''}
KIND = 'ml_dsa_65'


def endpoint():
    return json.loads(pleiad('dev', 'status', '--json'))['vaults'][0]['endpoint']


def status(env=None):
    """Whether the connection is hybrid, the vault has the algorithms, and it requires them."""
    found = json.loads(pleiad('vault', 'status', '--json', endpoint(), env=env))
    return found['post_quantum'], found['status']['post_quantum_keys'], found['status']['post_quantum_required']


def restart(env=None):
    pleiad('dev', 'down')
    pleiad('dev', 'up', env=env)


def succeeds(title, *args, **more):
    done = run(PLEIAD, *args, **more)
    ok(title, done.returncode == 0, done.stdout, done.stderr)


def unb64u(text):
    return base64.urlsafe_b64decode(text + '==')


def channel(openssl):
    sign = ('sign', '--json', '--key', 'rsa')
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '2', env=OLD)
    pleiad('key', 'create', '--type', 'rsa2048', '--name', 'rsa')
    ok('a new client falls back at an old vault', status() == (False, False, False) and pleiad(*sign))
    refused('which has no ML-DSA', 'NO_POST_QUANTUM', 'key', 'create', '--type', KIND, '--name', 'no')
    refused('and imports none', 'NO_POST_QUANTUM', 'key', 'import', '--type', KIND, '--name', 'no',
            write('seed', '11' * 32, 0o600))
    restart()
    ok('two new ones use the hybrid group', status() == (True, True, False) and pleiad(*sign))
    ok('an old client still works', status(OLD) == (False, True, False) and pleiad(*sign, env=OLD))
    done = run(openssl, 's_client', '-alpn', 'h2', '-connect', endpoint(), '-groups', 'X25519:X25519MLKEM768',
               errors='replace')
    ok("the vault's preference wins over s_client's", 'group: X25519MLKEM768' in done.stdout, done.stdout)


def verifies(openssl, name, signature, message='message'):
    return run(openssl, 'pkeyutl', '-verify', '-rawin', '-pubin', '-inkey', public(name), '-in', message,
               '-sigfile', signature).returncode == 0


def command_line(openssl):
    pleiad('key', 'create', '--type', KIND, '--name', 'pq', '--replicas', '2', '--fault-check')
    sign, verify = ('sign', '--key', 'pq'), ('verify', '--key', 'pq', '--signature')
    ok('OpenSSL verifies an ML-DSA signature', verifies(openssl, 'pq', to_file('one.sig', *sign, 'message')))
    largest = write('largest', os.urandom(128 * 1024))
    ok('also of the longest message', verifies(openssl, 'pq', to_file('two.sig', *sign, largest), largest))
    refused('a longer one is refused', 'checksums', *sign, write('long', bytes(128 * 1024 + 1)))
    refused('another message does not verify', 'SIGNATURE', *verify, 'one.sig', largest)
    refused('a digest is refused', 'SIGN_SCHEME', *sign, '--digest', write('digest', bytes(32)))
    for form in ('der', 'ssh', 'openpgp'):
        refused(f'there is no {form} format', 'FORMAT_TYPE', *sign, '--format', form, 'message')
    succeeds('a client with the older OpenSSL uses the key', *verify, 'one.sig', 'message', env=OLD)

    token = pleiad(*sign, '--format', 'jws', write('claims', '{}')).strip()
    signed, signature = token.rsplit('.', 1)
    jwk = json.loads(pleiad('key', 'public', '--key', 'pq', '--format', 'jwks'))['keys'][0]
    canonical = json.dumps({name: jwk[name] for name in ('alg', 'kty', 'pub')}, separators=(',', ':'))
    ok('a token names its key in the set', jwk['kty'] == 'AKP'
       and json.loads(unb64u(token.split('.')[0])) == {'alg': 'ML-DSA-65', 'kid': jwk['kid']}
       and unb64u(jwk['kid']) == hashlib.sha256(canonical.encode()).digest()
       and verifies(openssl, 'pq', write('jws.sig', unb64u(signature)), write('signed', signed)))
    succeeds('and verifies', *verify, write('token', token), '--format', 'jws', 'claims')

    pleiad('key', 'attest', '--key', 'pq', '--out', 'pq.attestation')
    for env in (None, OLD):
        succeeds('an attestation names the public key', 'key', 'verify-attestation', '--public-key', public('pq'),
                 'pq.attestation', env=env)
    before = read(public('pq'))
    pleiad('key', 'rotate', '--key', 'pq')
    descriptor = json.loads(read('.pleiad/keys/pq.key'))
    seen = {pleiad('key', 'public', '--key', write('alone.key', json.dumps({**descriptor, 'vaults': [vault]})))
            for vault in descriptor['vaults']}
    ok('both replicas rotate to the same new key', len(descriptor['vaults']) == 2 and len(seen) == 1
       and before not in seen, seen)
    ok('an old signature still verifies', 'version 1' in pleiad(*verify, 'one.sig', 'message'))
    succeeds('the drill passes', 'drill', '--key', 'pq')


def imports(openssl):
    def written(name, *options):
        must(openssl, 'pkey', '-in', 'outside.pem', *options, '-out', name)
        return name

    def only(form):
        return written(form, '-provparam', 'ml-dsa.output_formats=' + form)

    seed, new = os.urandom(32), ('key', 'import', '--type', KIND, '--name')
    must(openssl, 'genpkey', '-algorithm', 'ML-DSA-65', '-pkeyopt', 'hexseed:' + seed.hex(), '-out', 'outside.pem')
    must(openssl, 'pkeyutl', '-sign', '-rawin', '-inkey', 'outside.pem', '-in', 'message', '-out', 'outside.sig')
    expected = read(written('public', '-pubout'))
    jwk = {'kty': 'AKP', 'alg': 'ML-DSA-65', 'priv': base64.urlsafe_b64encode(seed).decode().rstrip('=')}
    files = ['outside.pem', only('seed-only'), written('der', '-outform', 'der'), 'public',
             write('hex', seed.hex(), 0o600), write('jwk', json.dumps(jwk), 0o600)]
    for number, file in enumerate(files):
        name = f'imported{number}'
        pleiad(*new, name, '--exportable', file)
        ok(f"{file} imports, and verifies OpenSSL's signature", read(public(name)) == expected
           and pleiad('verify', '--key', name, '--signature', 'outside.sig', 'message'))
    ok('an export is the seed', contents(to_file('exported', 'key', 'export', '--key', 'imported0')) == seed)
    pleiad(*new, 'again', to_file('public.jwk', 'key', 'public', '--key', 'imported0', '--format', 'jwk'))
    ok('a public JWK imports as the same key', read(public('again')) == expected)
    pleiad('key', 'replicate', '--key', 'again', '--replicas', '2', '--update-policy')
    succeeds('a public key replicates', 'drill', '--key', 'again')
    refused('a key without its seed is named', 'without its seed', *new, 'no', only('priv-only'))
    must(openssl, 'genpkey', '-algorithm', 'ML-DSA-44', '-out', 'smaller.pem')
    refused('so is another parameter set', 'it is ML-DSA-44, not ml_dsa_65', *new, 'no', 'smaller.pem')
    refused('and another type', 'it is ml_dsa_65, not p256', 'key', 'import', '--type', 'p256', '--name', 'no',
            'outside.pem')
    done = run(PLEIAD, *new, 'no', 'outside.pem', env=OLD)
    ok('a client with the older OpenSSL says why it cannot read the file', 'OpenSSL 3.5' in done.stderr, done.stderr)
    succeeds('but imports the seed', *new, 'by-old-client', 'hex', env=OLD)


def transit(openssl, agent):
    ok('Transit refuses another parameter set', agent.put('keys/transit', type='ml-dsa', parameter_set='44')[0] == 400)
    code, key = agent.put('keys/transit', type='ml-dsa', parameter_set='65')
    raw = contents(to_file('raw', 'key', 'public', '--key', 'transit', '--format', 'raw'))
    ok('and creates a key with 65', code == 200 and key['keys']['1']['public_key'] == b64(raw), key)
    results = agent.put('sign/transit', batch_input=[{'input': b64(MESSAGE)}] * 300)[1]['batch_results']
    signature = results[299]['signature']
    ok('it signs a long batch, and verifies',
       verifies(openssl, 'transit', write('transit.sig', base64.b64decode(signature.split(':')[2])))
       and agent.put('verify/transit', input=b64(MESSAGE), signature=signature)[1] == {'valid': True})
    ok('but no digest', agent.put('sign/transit', input=b64(bytes(32)), prehashed=True)[0] == 400)


def pkcs11(openssl):
    with second_token() as s:
        def generate(parameter_set):
            s.pair(mechanism('ML_DSA_KEY_PAIR_GEN'), {'PARAMETER_SET': parameter_set},
                   {'TOKEN': True, 'LABEL': b'token'})

        def sign(parameter=None):
            s.SignInit(mechanism('ML_DSA', parameter), private_key)
            return s.output('Sign', MESSAGE)

        def verify(text):
            s.VerifyInit(mechanism('ML_DSA'), public_key)
            s.Verify(text, len(text), signature, len(signature))

        ok('C_GenerateKeyPair takes only CKP_ML_DSA_65',
           [result(generate, 1), result(generate, 2)] == ['ATTRIBUTE_VALUE_INVALID', 'OK'])
        public_key, private_key = (s.find(CLASS=kind, LABEL=b'token') for kind in ('CKO_PUBLIC_KEY', 'CKO_PRIVATE_KEY'))
        raw = contents(to_file('raw', 'key', 'public', '--key', 'token', '--format', 'raw'))
        ok('CKA_VALUE shows the public key only', s.attribute(public_key, 'VALUE') == raw
           and result(s.attribute, private_key, 'VALUE') == 'ATTRIBUTE_SENSITIVE')
        signature = sign()
        ok('OpenSSL verifies C_Sign', verifies(openssl, 'token', write('token.sig', signature)))
        ok('so does C_Verify', [result(verify, text) for text in (MESSAGE, b'x')] == ['OK', 'SIGNATURE_INVALID'])
        ok('an empty context is accepted, and no other', [result(sign, words(0, context, len(context)))
           for context in (b'', b'x')] == ['OK', 'MECHANISM_PARAM_INVALID'])


def seal(name, env=None):
    return run(PLEIAD, 'import', 'seal', '--offer', name + '.offer', '--out', name + '.sealed', 'hex', env=env)


def prepare(name):
    pleiad('import', 'prepare', '--type', 'ed25519', '--name', name, '--out', name + '.offer')


def is_sealed_hybrid(name):
    return json.loads(pleiad('import', 'seal', '--dry-run', '--offer', name + '.sealed', '--json'))['hybrid']


def sealing():
    for name in ('hybrid', 'classic', 'late'):
        prepare(name)
        seal(name, None if name == 'hybrid' else OLD)
    ok('an import is hybrid if both ends can', is_sealed_hybrid('hybrid') and not is_sealed_hybrid('classic'))
    for name in ('hybrid', 'classic'):
        succeeds(f'the {name} one loads', 'import', 'load', name + '.sealed')
    offer = json.loads(read('hybrid.offer'))
    del offer['terms']['offer']['import_key']['statement']['hybrid_key']
    write('stripped.offer', json.dumps(offer))
    ok('whoever carries an offer cannot remove its hybrid key', 'IMPORT_ALTERED' in seal('stripped').stderr)


def required():
    old = configuration.load('.pleiad/config.json')
    configuration.write('.pleiad/config.json', configuration.successor(old, {'post_quantum': True}), '.pleiad')
    restart()
    sign = ('sign', '--json', '--key', 'rsa')
    ok('once it is required, a new client signs', status() == (True, True, True) and pleiad(*sign))
    done = run(PLEIAD, *sign, env=OLD)
    ok('an old one is told why it cannot', 'TLS_POST_QUANTUM' in done.stderr, done.stderr)
    done = run('curl', '-sk', '--http2', f'https://{endpoint()}/v1/keys/{"A" * 22}', env=OLD)
    ok('so is one that starts no session', 'tls-post-quantum' in done.stdout, done.stdout)
    refused('a key that was sealed with X25519 alone does not load', 'HYBRID_REQUIRED', 'import', 'load', 'late.sealed')
    prepare('strict')
    ok('and is not sealed any more', 'HYBRID_REQUIRED' in seal('strict', OLD).stderr)
    succeeds('an import and its parcel are hybrid', 'key', 'import', '--type', 'ed25519', '--name', 'both',
             '--replicas', '2', 'hex')


def test():
    installed = openssl35.install(work)
    if not installed:
        return skip('post-quantum keys and channels', openssl35.MISSING)
    openssl, libraries = installed
    os.environ.update(libraries)
    for unit in UNITS:
        done = run(unit, cwd=HERE)
        ok(f'{os.path.basename(unit)} passes', done.returncode == 0, done.stdout, done.stderr)
    write('message', MESSAGE)
    channel(openssl)
    command_line(openssl)
    imports(openssl)
    agent = Agent('run')
    os.environ['PLEIAD_AGENT'] = agent.env['PLEIAD_AGENT']
    transit(openssl, agent)
    pkcs11(openssl)
    ok('the agent ends cleanly', agent.stop(), read(agent.log))
    sealing()
    required()


play(test, end)
