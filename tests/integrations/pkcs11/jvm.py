"""keytool and a Java program with SunPKCS11. openssl and python3-cryptography check what they produce."""
import glob
import hashlib
import os
import re
import shutil
import subprocess
import time

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from harness.transit_api import verifies
from harness.agents import PLEIAD, Agent, must, ok, pleiad, read, run, skip, start, write

CLIENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'Client.java')
QUICK_START = ('-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData')
HELLO = b'hello'.hex()


def keytool(*args, **more):
    return run('keytool', *('-J' + option for option in QUICK_START), '-keystore', 'NONE', '-storetype', 'PKCS11',
               '-storepass', 'unused', '-addprovider', 'SunPKCS11', '-providerarg', 'java.cfg', *args, **more)


def succeeds(name, *args, **more):
    done = keytool(*args, **more)
    ok(name, done.returncode == 0, done.stdout, done.stderr)


def entries():
    """The length of each alias's chain; 0 for a secret key."""
    parts = keytool('-list', '-rfc').stdout.split('Alias name: ')[1:]
    return {part.splitlines()[0]: part.count('BEGIN CERTIFICATE') for part in parts}


def certify(alias):
    keytool('-certreq', '-alias', alias, '-file', 'request.csr')
    leaf = must('openssl', 'x509', '-req', '-in', 'request.csr', '-CA', 'ca.crt', '-CAkey', 'ca.key')
    succeeds(f"keytool imports the CA's reply for {alias}", '-importcert', '-noprompt', '-alias', alias,
             '-file', write('reply.pem', leaf + read('ca.crt')))


def key_pairs():
    must('openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-subj', '/CN=ca',
         '-keyout', 'ca.key', '-out', 'ca.crt')
    succeeds('keytool generates a key pair', '-genkeypair', '-alias', 'first key', '-keyalg', 'EC', '-groupname',
             'secp256r1', '-dname', 'CN=first')
    certify('first key')
    pleiad('key', 'create', '--type', 'p256', '--name', 'web')
    write('web.pem', pleiad('key', 'public', '--key', 'web'))
    must('openssl', 'x509', '-new', '-subj', '/CN=web', '-force_pubkey', 'web.pem', '-key', 'ca.key',
         '-out', '.pleiad/keys/web.crt')
    certify('web')
    succeeds('it renames a key', '-changealias', '-alias', 'web', '-destalias', 'site')
    succeeds('and deletes one', '-delete', '-alias', 'first key')
    ok('the other keeps the issuer that they shared', entries() == {'site': 2})
    deleted, = glob.glob('.pleiad/keys/pkcs11-*.key.deleted-*[0-9]')
    ok('the vault has deleted the key, which can be restored',
       'deleted' in run(PLEIAD, 'key', 'status', '--key', deleted).stdout
       and run(PLEIAD, 'key', 'restore', '--key', deleted).returncode == 0)


def secret_keys():
    generate = '-genseckey', '-keyalg', 'AES', '-keysize', '256', '-alias', 'draft'
    succeeds('keytool stores an AES key of its own', *generate, env={'PLEIAD_PKCS11_IV': 'caller'})
    succeeds('and renames it', '-changealias', '-alias', 'draft', '-destalias', 'data')
    succeeds('a key that the vault generates can take the old alias', *generate, '-providername', 'SunPKCS11-pleiad')
    ok('which leaves two secret keys', entries() == {'site': 2, 'data': 0, 'draft': 0})
    succeeds('with that option it also generates an RSA key pair', '-providername', 'SunPKCS11-pleiad', '-genkeypair',
             '-alias', 'server', '-keyalg', 'RSA', '-keysize', '2048', '-dname', 'CN=server')


def program(agent):
    known = bytes(range(32))
    pleiad('key', 'import', write('known', known, 0o600), '--type', 'aes256_gcm_caller_iv', '--name', 'known')
    pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'strict')
    java = start('java', *QUICK_START, CLIENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(*words):
        print(*words, file=java.stdin, flush=True)
        return java.stdout.readline().split()

    for name, chosen in (('an IV of 12 bytes', '01' * 12), ("the provider's own IV", 'default')):
        iv, sealed = ask('encrypt', 'known', chosen, HELLO)
        ok(f'Java encrypts with {name}', AESGCM(known).encrypt(bytes.fromhex(iv), b'hello', b'header').hex() == sealed)
    iv, sealed = ask('encrypt', 'data', 'default', HELLO)
    ok("keytool's key decrypts what it encrypted", ask('decrypt', 'data', iv, sealed) == [iv, HELLO])
    for name, alias, iv in (('zeros', 'strict', '00' * 12), ('zeros', 'known', '00' * 12),
                            ('an IV', 'strict', '01' * 12)):
        answer = ask('encrypt', alias, iv, HELLO)
        ok(f'{name} for the key {alias} ends in an exception', re.search('InvalidAlgorithmParameter', str(answer)),
           answer)
    ok('a digest in progress is cloned', ask('digest', HELLO) == [hashlib.sha256(b'hello').hexdigest()] * 2)
    ok('random numbers differ', len({ask('random')[0], ask('random')[0], '00' * 32}) == 3)

    def signs():
        answer = ask('sign', 'site', HELLO)
        public = serialization.load_pem_public_key(read('web.pem').encode())
        return len(answer) == 1 and verifies(public, bytes.fromhex(answer[0]), b'hello', ec.ECDSA(hashes.SHA256()))

    ok('the renamed key signs', signs())
    agent.stop()
    time.sleep(0.1)  # SunPKCS11 checks for the token at most every 50 ms
    ok('but not while the agent is down', not signs())
    Agent('run')
    ok('the loaded key signs again after its restart', signs())
    java.stdin.close()
    ok('the JVM ends normally', java.wait() == 0)


def test():
    if not shutil.which('javac'):
        return skip('Java uses the module', 'there is no javac on PATH')
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '1')
    agent = Agent('run')
    os.environ.update(PLEIAD_AGENT=agent.env['PLEIAD_AGENT'])
    write('java.cfg',
          f'name = pleiad\nlibrary = {os.environ["MODULE"]}\nattributes(generate,*,*) = {{ CKA_TOKEN = true }}\n')
    key_pairs()
    secret_keys()
    program(agent)
