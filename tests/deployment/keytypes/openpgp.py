#!/usr/bin/python3
"""OpenPGP signatures under GnuPG, Sequoia, apt and rpm. TAP."""
import hashlib
import os

from harness import pgp_packets
from harness.key_commands import contents, refused, to_file
from harness.agents import PLEIAD, end, must, ok, path, play, pleiad, run, write

GPG = ('gpg', '--batch', '--no-autostart', '--homedir', path('gnupg'))
USER_ID = 'Zoë <zoe@example.org>'
TEXT = 'first  \n- dash\r\n-----BEGIN PGP SIGNATURE-----\n\nFrom here\t\nlast'
SPEC = 'Name: app\nVersion: 1\nRelease: 1\nSummary: app\nLicense: none\nBuildArch: noarch\n%description\n%files\n'


def certificate(name, *options):
    return to_file(name + '.asc', 'key', 'public', '--key', name, '--format', 'openpgp', '--user-id', USER_ID, *options)


def sign(name, form, file, *options):
    return to_file('signed', 'sign', '--key', name, '--format', form, *options, file)


def gpg_verifies(*files):
    return '[GNUPG:] GOODSIG' in run(*GPG, '--status-fd', '1', '--verify', *files).stdout


def signatures(kind):
    pleiad('key', 'create', '--type', kind, '--name', kind)
    signature = sign(kind, 'openpgp', 'large')
    must(*GPG, '--import', certificate(kind))
    ok(f'{kind}: gpg verifies a large file', gpg_verifies(signature, 'large'))
    done = run('sqv', '--keyring', kind + '.asc', signature, 'large')
    ok('so does sqv, with a key that was exported later', done.returncode == 0, done.stderr)
    ok('but not another file', not gpg_verifies(signature, 'text'))
    ok('gpg verifies the binary form', gpg_verifies(sign(kind, 'openpgp-binary', 'text'), 'text'))
    done = run(*GPG, '--decrypt', sign(kind, 'openpgp-clear', 'text'))
    ok('and a clear text, which it restores', done.returncode == 0
       and done.stdout == ''.join(line.rstrip() + '\n' for line in TEXT.split('\n')), done.stdout, done.stderr)


def imports():
    owner = ('gpg', '--batch', '--homedir', path('owner'), '--pinentry-mode', 'loopback', '--passphrase-file', 'pw',
             '--faked-system-time', '20200101T000000!')

    def generate(*args):
        return must(*owner, '--status-fd', '1', *args, 'never').split('KEY_CREATED')[1].split()[1]

    def export(*args):
        must(*owner, '--yes', '--output', 'export', *args)
        return 'export'

    def command(kind, name, file, passphrase='pw'):
        return 'key', 'import', '--type', kind, '--name', name, '--passphrase-file', passphrase, file

    def moves(title, kind, name, file):
        done = run(PLEIAD, *command(kind, name, file))
        must(*GPG, '--import', input=must(*owner, '--armor', '--export'))
        ok(title + ' signs under its old certificate',
           done.returncode == 0 and gpg_verifies(sign(name, 'openpgp', 'text'), 'text'), done.stderr)
        return done.stderr

    os.mkdir('owner', 0o700)
    write('owner/gpg-agent.conf', 'disable-scdaemon\ns2k-count 65536\n')
    write('pw', '\n')
    first = generate('--quick-generate-key', 'Archive', 'ed25519', 'sign')
    generate('--quick-add-key', first, 'cv25519', 'encr')
    ok('the key for encryption is not dropped silently',
       'its other keys' in moves('an armored key', 'ed25519', 'old', export('--armor', '--export-secret-keys')))
    refused('another type is refused', 'it is ed25519, not p256', *command('p256', 'no', 'export'))
    for name, flags in ('encrypts', pgp_packets.ENCRYPTS), ('signs', pgp_packets.SIGNS):
        binding = pgp_packets.packet(2, b'\4\x18\x16\x08' + pgp_packets.area(flags) + bytes(70))
        with open(export('--export-secret-keys', first), 'ab') as f:
            f.write(pgp_packets.packet(7, pgp_packets.new_key(5, 8, 99)) + binding)
        os.rename('export', name)
    moves('a key with an unknown subkey for encryption', 'ed25519', 'newer', 'encrypts')
    refused('an unknown subkey that signs is named', f'{first[-16:].lower()}, (unsupported)',
            *command('ed25519', 'no', 'signs'))
    export('--armor', '--export-secret-keys')
    refused('half a file is refused', 'incomplete',
            *command('ed25519', 'no', write('half', contents('export')[:400])))
    refused('and a certificate', 'without a secret key', *command('ed25519', 'no', export('--export')))
    subkey = generate('--quick-add-key', first, 'rsa2048', 'sign')
    refused('two signing keys are named', f'{first[-16:]}, {subkey[-16:]}'.lower(),
            *command('ed25519', 'no', export('--export-secret-keys')))
    moves('an RSA subkey in binary', 'rsa2048', 'subkey', export('--export-secret-subkeys', subkey + '!'))
    refused('a name that is taken is refused', 'NAME_TAKEN', *command('rsa2048', 'old', 'export'))
    ok('and its key keeps its fingerprint', first in must(*GPG, '--show-keys', certificate('old')))
    pleiad('key', 'rotate', '--key', 'old')
    ok('a later version has the usual time',
       ':1704067200:' in must(*GPG, '--with-colons', '--show-keys', certificate('old', '--key-version', '2')))
    write('pw', 'open sesame\n')
    second = generate('--quick-generate-key', 'Release', 'ed25519', 'cert')
    generate('--quick-add-key', second, 'nistp384/ecdsa', 'sign')
    moves('the only signing subkey, with a passphrase,', 'p384', 'locked', export('--export-secret-keys', second))
    refused('a wrong passphrase is named', 'IMPORT_PASSPHRASE', *command('p384', 'no', 'export', 'text'))
    write('offer', pleiad('import', 'prepare', '--type', 'p384', '--name', 'no'))
    refused('a sealed import is refused', 'lose its fingerprint', 'import', 'seal', '--offer', 'offer',
            '--passphrase-file', 'pw', 'export')
    write('.pleiad/keys/old.transit', '{"openpgp": {"created": 1}}')
    refused('damaged settings are named', 'old.transit', 'sign', '--key', 'old', '--format', 'openpgp', 'text')


def edges():
    for text in ('', '\n', 'a\n\n', '-' * 19990):
        ok(f'a clear text of {len(text)} bytes verifies',
           gpg_verifies(sign('ed25519', 'openpgp-clear', write('t', text))))
    clear = ('sign', '--key', 'ed25519', '--format', 'openpgp-clear')
    refused('a longer line is refused', 'no line above', *clear, write('t', 'x' * 19991))
    refused('so is a time before the key', '2024', *clear, '--signed-at', '2020-01-01T00:00:00Z', 'text')
    refused('a key needs a user id', '--user-id', 'key', 'public', '--key', 'ed25519', '--format', 'openpgp')
    before = contents('ed25519.asc')
    pleiad('key', 'rotate', '--key', 'ed25519')
    ok('each version is a key of its own, and keeps its bytes',
       contents(certificate('ed25519')) == before != contents(certificate('ed25519', '--key-version', '2')))
    pleiad('key', 'create', '--type', 'secp256k1', '--name', 'coin')
    refused('secp256k1 is refused', 'FORMAT_TYPE', 'sign', '--key', 'coin', '--format', 'openpgp', 'text')


def approvals():
    for who in ('app', 'ann'):
        must('openssl', 'genpkey', '-algorithm', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-out', who + '.key')
        write(who + '.pub', must('openssl', 'pkey', '-in', who + '.key', '-pubout'))
    write('policy.json', pleiad('policy', 'new', 'signing', '--client', 'app.pub', '--approver', 'ann.pub'))
    pleiad('key', 'create', '--type', 'p256', '--name', 'guarded', '--policy', 'policy.json')
    request = ('approval', 'request', '--op', 'sign', '--key', 'guarded', '--requester', 'app.pub', '--format',
               'openpgp')

    def approved(name, *options):
        pleiad(*request, '--out', name + '.request', *options)
        pleiad('approval', 'sign', '--identity', 'ann.key', '--yes', '--out', name, name + '.request')
        return '--identity', 'app.key', '--approval', name

    must(*GPG, '--import', certificate('guarded', *approved('self', '--user-id', USER_ID)))
    when = ('--signed-at', '2025-01-01T00:00:00Z')
    ok('an approved signature verifies with an approved key',
       gpg_verifies(sign('guarded', 'openpgp', 'text', *when, *approved('file', *when, 'text')), 'text'))
    refused('its request needs the time', '--signed-at', *request, '--out', 'never', 'text')


def apt():
    for folder in ('repo', 'apt/etc/apt/apt.conf.d', 'apt/var/lib/apt/lists/partial', 'apt/var/cache/apt'):
        os.makedirs(folder)
    write('repo/Packages', '')
    write('Release', f'Date: Wed, 01 Jan 2025 00:00:00 UTC\nSHA256:\n {hashlib.sha256().hexdigest()} 0 Packages\n')
    os.rename(sign('rsa2048', 'openpgp-clear', 'Release'), 'repo/InRelease')
    write('apt.conf', f'Dir "{path("apt")}"; Dir::State::status "/dev/null"; APT::Sandbox::User "root";\n')

    def update(key):
        write('apt/etc/apt/sources.list', f'deb [signed-by={path(key)}] file:{path("repo")} ./\n')
        return run('apt-get', 'update', '--error-on=any', env={'APT_CONFIG': path('apt.conf')})

    ok('apt refuses the repository under another key', update('p384.asc').returncode)
    done = update('rsa2048.asc')
    ok('and accepts it under its own', done.returncode == 0, done.stdout, done.stderr)


def rpm():
    private = ('--define', '_topdir ' + path('rpm'), '--define', '_tmppath ' + path('rpm'), '--dbpath', path('rpm/db'))
    must('rpmbuild', *private, '-bb', write('app.spec', SPEC))
    package = 'rpm/RPMS/noarch/app-1-1.noarch.rpm'
    must('rpmsign', *private, '--addsign', '--define', '_gpg_name rsa2048', '--define', '__gpg_sign_cmd /bin/sh sh -c '
         f'\'{PLEIAD} sign --key %{{_gpg_name}} --format openpgp-binary > "$0"\' %{{__signature_filename}}', package)
    ok('rpm does not trust the package without the key', run('rpm', *private, '-K', package).returncode)
    must('rpm', *private, '--import', 'rsa2048.asc')
    done = run('rpm', *private, '-K', package)
    ok('and does with it', 'signatures OK' in done.stdout, done.stdout, done.stderr)


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '1')
    os.mkdir('gnupg', 0o700)
    write('large', os.urandom(3 << 20))
    write('text', TEXT)
    for kind in ('ed25519', 'p384', 'rsa2048'):
        signatures(kind)
    try:
        imports()
    finally:
        run('gpgconf', '--homedir', path('owner'), '--kill', 'gpg-agent')
    edges()
    approvals()
    apt()
    rpm()


play(test, end)
