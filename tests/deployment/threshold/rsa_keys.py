#!/usr/bin/python3
"""Threshold RSA keys on the reference deployment. With --long: every size, the agent, losses and the last version."""
import json
import sys

from joint_keys import decoded, refused
from harness.reference import PLEIAD, Agent, Reference, b64, end, ok, play, pleiad, read, run, said, write
from harness.constellation import holders, replace, stop, vaults
from harness.agents import must

MESSAGE = 'a message'


def create(name, kind='rsa2048', k='2'):
    return run(PLEIAD, 'key', 'create', '--type', kind, '--name', name, '--threshold', k)


def verifies(name, signature, scheme, version=1):
    padding, digest = scheme.split('_')
    write('public.pem', pleiad('key', 'public', '--key', name, '--key-version', str(version)))
    options = ['-sigopt', 'rsa_padding_mode:pss', '-sigopt', 'rsa_pss_saltlen:digest'] if padding == 'pss' else []
    return run('openssl', 'dgst', '-' + digest, *options, '-verify', 'public.pem',
               '-signature', write('signature', signature), 'message').returncode == 0


def sign(name, *options):
    return decoded(json.loads(pleiad('sign', '--key', name, '--json', *options, 'message'))['signature'])


def signs(name, version=1, schemes=('pkcs1_sha256', 'pss_sha256')):
    return all(verifies(name, sign(name, '--scheme', scheme, '--key-version', str(version)), scheme, version)
               for scheme in schemes)


def attested(name, *options):
    return run(PLEIAD, 'key', 'verify-attestation', *options,
               write('attestation', pleiad('key', 'attest', '--key', name)))


def generated():
    done = create('web')
    dealer = holders('web')[0]
    ok('creation names the vault that had the key whole', f'vault {dealer[:8]} had' in done.stderr, said(done))
    ok('OpenSSL verifies both paddings', signs('web'))
    done = run(PLEIAD, 'verify', '--key', 'web', '--scheme', 'pss_sha256', '--signature', 'signature', 'message')
    ok('and so do the members', done.returncode == 0, said(done))
    for verb in 'wrap', 'unwrap':
        done = run(PLEIAD, verb, '--key', 'web', 'message')
        ok(f'{verb} is refused', refused(done, 'KEY_THRESHOLD') and 'OAEP' in done.stderr, said(done))
    done = attested('web', '--require-threshold', '2')
    ok('the attestation names the dealer', f'YES: in vault {dealer}' in done.stdout, said(done))
    report = json.loads(attested('web', '--json').stdout)
    ok('also as JSON', (report['origin'], report['dealer']) == ('dealt', dealer), report)
    done = attested('web', '--require-generated')
    ok('and does not pass for a key that was never whole', refused(done, 'ATTESTATION_UNMET'), said(done))


def imported():
    must('openssl', 'genpkey', '-algorithm', 'rsa', '-out', 'old.pem')
    must('openssl', 'dgst', '-sha256', '-sign', 'old.pem', '-out', 'expected', 'message')
    must('openssl', 'pkey', '-in', 'old.pem', '-pubout', '-out', 'old.pub')
    command = PLEIAD, 'key', 'import', '--type', 'rsa2048', '--name', 'old', '--threshold', '2'
    done = run(*command, 'old.pub')
    ok('a public key is not dealt', refused(done, 'KEY_PUBLIC_ONLY'), said(done))
    must(*command, 'old.pem')
    with open('expected', 'rb') as expected:
        ok("an imported key gives OpenSSL's signature", sign('old') == expected.read())
    ok('its attestation says so', 'had it whole, and imported it' in attested('old').stdout)
    pleiad('key', 'rotate', '--key', 'old')
    ok('a vault deals its next version', signs('old', 2) and not verifies('old', sign('old'), 'pkcs1_sha256')
       and 'YES: in vault' in attested('old').stdout)


def sizes():
    schemes = [f'{padding}_sha{bits}' for padding in ('pkcs1', 'pss') for bits in (256, 384, 512)]
    for kind, k in ('rsa3072', '2'), ('rsa4096', '3'):
        ok(f'{kind}, {k} of 4, signs with every scheme',
           not create(kind, kind, k).returncode and signs(kind, 1, schemes))
    ok('4 of 4 is refused', refused(create('all', k='4'), 'SUBKEY_PARAMS'))
    pleiad('key', 'create', '--type', 'rsa2048', '--name', 'whole')
    ok('without --threshold the key is whole', 'threshold' not in json.loads(read('.pleiad/keys/whole.key')))


def through_the_agent():
    agent = Agent('run', '--ssh-keys', 'web')
    for algorithm, scheme in ('pss', 'pss_sha256'), ('pkcs1v15', 'pkcs1_sha256'):
        status, data = agent.put('sign/web', signature_algorithm=algorithm,
                                 batch_input=[{'input': b64(MESSAGE.encode())}] * 3)
        ok(f'Transit signs a batch with {algorithm}', status == 200 and [
            verifies('web', decoded(item['signature'].split(':')[2]), scheme)
            for item in data['batch_results']] == [True] * 3, data)
    status, data = agent.put('encrypt/web', plaintext='YQ==')
    ok('Transit neither offers nor performs encryption',
       status == 400 and not agent.get('keys/web')[1]['supports_encryption'], data)
    write('web.pub', pleiad('key', 'public', '--key', 'web', '--format', 'ssh'))
    must('ssh-keygen', '-Y', 'sign', '-n', 'file', '-f', 'web.pub', 'message', env=agent.env)
    done = run('ssh-keygen', '-Y', 'check-novalidate', '-n', 'file', '-s', 'message.sig', input=MESSAGE)
    ok('OpenSSH signs through the agent', done.returncode == 0, said(done))
    agent.stop()


def versions():
    for _ in range(15):
        pleiad('key', 'rotate', '--key', 'web')
    moduli = {key['n'] for key in json.loads(pleiad('key', 'public', '--key', 'web', '--format', 'jwks'))['keys']}
    done = run(PLEIAD, 'key', 'rotate', '--key', 'web')
    ok('there are 16 independent versions, and no more', len(moduli) == 16 and refused(done, 'THRESHOLD_VERSIONS'),
       said(done))


def losses():
    dealer = holders('web')[0]
    stop(dealer)
    done = create('late')
    ok('a key is created and signs while a vault is down', done.returncode == 0 and signs('late'), said(done))
    replace(dealer)
    pleiad('repair', '--all')
    for name in 'web', 'late', 'old', 'rsa4096':
        report = json.loads(pleiad('drill', '--key', name, '--json'))
        ok(f'after a repair, every member of {name} signs',
           {v['vault_id'] for v in report['vaults'] if v['exercised']} == set(vaults()), report)
    ok('the attestation still names the lost dealer', f'YES: in vault {dealer}' in attested('web').stdout)
    stop(holders('web')[1])
    ok('the first and the last version sign', signs('web') and signs('web', 16))


def test():
    Reference()
    write('message', MESSAGE)
    generated()
    if '--long' in sys.argv:
        imported()
        sizes()
        through_the_agent()
        versions()
        losses()


play(test, end)
