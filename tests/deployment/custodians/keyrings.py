#!/usr/bin/python3
"""Every reader of a custodian's certificate, against all that a certificate or a keyring can gain.

A key of GnuPG 2.5 is made if that is the `gpg` on PATH, and a key of Sequoia if `sq` is there.
"""
import json
import re
import shutil
import time
from pathlib import Path

from harness import pgp_packets as p
from harness.custodians import (PLEIAD, Custodian, appoint, desks, end, ok, play, pleiad, read, refused, run, said,
                                sign, unsign, write)
from harness.gnupg import Home
from harness.pgp_packets import Owner, foreign_signature, new_key, packet
from surprises import recover, surprise

STORED = {file.name: file.read_bytes() for file in Path(__file__).with_name('keys').glob('*.asc')}
# What enrolment says about each stored key. None: it is accepted.
ENROLMENT = {
    'gnupg-2.5.18-default.asc': None,
    'gnupg-2.5.18-extended.asc': None,
    'gnupg-2.5.18-ed448.asc': 'GnuPG ed448 <ed448@example.org>: the primary key, of version 5 .* is unsupported',
    'gnupg-2.5.18-pqc.asc': 'GnuPG pqc .* has an unsupported subkey and no other valid encryption key',
    'sq-0.27.0-cv25519.asc': None,
    'sq-0.27.0-rsa3k.asc': None,
}
ML_KEM = new_key(4, 35, 32 + 1184)
ED448_REVOKER = p.subpacket(12, b'\x80\x16' + bytes(range(32))) + p.subpacket(7, b'\0')
dee, eli, fay = Custodian('Dee'), Custodian('Eli'), Custodian('Fay')
own, colleague, stranger = Owner(dee), Owner(eli), Owner(Custodian('Sam'))
serial = iter(range(10000))


def harmless():
    """Dee's certificate after each change that must make no difference."""
    far = p.subpacket(9, b'\x7f\0\0\0')
    flood = b''.join(foreign_signature(p.CERTIFICATION, size=4400) for _ in range(1000))
    assert len(flood) > 4 << 20, 'it is larger than a keyring of the locksmith may be'
    mentions = b''.join(foreign_signature(p.CERTIFICATION, subpackets=p.subpacket(kind, b'\4' + own.fingerprint) +
                                          p.UNKNOWN_AND_CRITICAL) for kind in (33, 100))
    mentions += packet(p.SIGNATURE, bytes([3, 5, p.CERTIFICATION]) + p.LATER + stranger.fingerprint[-8:] +
                       bytes([99, 8, 0, 0]) + own.fingerprint)
    return {
        'an ML-KEM subkey of version 4': own.certificate(at_end=own.bind(ML_KEM)),
        'subkeys of versions 5 and 6 before the usable one':
            own.certificate(own.bind(new_key(5, 8, 1265)) + own.bind(new_key(6, 25, 32))),
        'a revoked unknown subkey':
            own.certificate(at_end=own.bind(ML_KEM) + own.sign(p.SUBKEY_REVOCATION, p.framed(ML_KEM))),
        'certifications of versions 5 and 6':
            own.certificate(foreign_signature(p.CERTIFICATION, 5) + foreign_signature(p.CERTIFICATION, 6)),
        "strangers' unreadable certifications that mention the owner": own.certificate(mentions),
        "strangers' revocations":
            own.certificate(at_end=foreign_signature(p.REVOCATION, 5) + foreign_signature(p.REVOCATION)),
        "a revocation by somebody other than the designated revoker": own.certificate(
            at_end=own.sign(p.DIRECT, subpackets=p.subpacket(12, b'\x80\x16' + colleague.fingerprint)) +
            stranger.sign(p.REVOCATION)),
        'an Ed448 revoker': own.certificate(at_end=own.sign(p.DIRECT, subpackets=ED448_REVOKER)),
        'a flood of certifications': own.certificate(flood),
        'a large photo': own.certificate(own.photo(1100000)),
        'a large photo that repeats the expiry': own.certificate(own.certify(far) + own.photo(1100000, far)),
        'padding and unknown packets': own.certificate(packet(p.PADDING, bytes(9)), packet(50, b'?')),
        "a hundred of a stranger's subkeys": own.certificate(at_end=stranger.tail + b''.join(
            packet(p.SUBKEY, b'\4\0\0\0' + bytes([i]) + stranger.subkey[5:]) + stranger.binding for i in range(99))),
        "a stranger's subkey with the binding of an unknown one": own.certificate(
            at_end=packet(p.SUBKEY, stranger.subkey) + packet(p.SUBKEY, ML_KEM) +
            own.sign(p.BINDING, p.framed(ML_KEM), p.ENCRYPTS)),
        "a stranger's subkey with a copy of the owner's binding":
            own.certificate(at_end=packet(p.SUBKEY, stranger.subkey) + own.binding),
    }


def disqualifying():
    """Dee's certificate after each change that pruning must not hide, and what enrolment says about it."""
    unknown, unreadable = own.bind(ML_KEM), 'may be a revocation or an expiry'
    subkey = p.framed(own.subkey)
    revoker = own.sign(p.DIRECT, subpackets=p.subpacket(12, b'\x80\x16' + stranger.fingerprint))
    return {
        'a revocation after an unknown subkey':
            (own.certificate(at_end=unknown + own.sign(p.REVOCATION)), 'is revoked'),
        'a revocation that names no issuer':
            (own.certificate(at_end=own.sign(p.REVOCATION, names_issuer=False)), 'is revoked'),
        "a designated revoker's revocation":
            (own.certificate(at_end=revoker + stranger.sign(p.REVOCATION)), 'is revoked'),
        'a revocation by the first of two revokers': (own.certificate(
            at_end=own.sign(p.DIRECT, subpackets=b''.join(
                p.subpacket(12, b'\x80\x16' + one.fingerprint) for one in (stranger, colleague))) +
            stranger.sign(p.REVOCATION)), 'is revoked'),
        "a designated revoker's revocation of the subkey": (own.certificate(
            at_end=stranger.sign(p.SUBKEY_REVOCATION, subkey) + revoker), 'no valid encryption key'),
        'an unreadable revocation':
            (own.certificate(at_end=own.sign(p.REVOCATION, subpackets=p.UNKNOWN_AND_CRITICAL)), unreadable),
        'an unreadable revocation, where another key may revoke':
            (own.certificate(at_end=revoker + foreign_signature(p.REVOCATION, 5)), unreadable),
        'a revocation by an Ed448 revoker': (own.certificate(
            at_end=own.sign(p.DIRECT, subpackets=ED448_REVOKER) + foreign_signature(p.REVOCATION, 5)), unreadable),
        'an expiry in the signature that names an Ed448 revoker':
            (own.certificate(at_end=own.sign(p.DIRECT, subpackets=ED448_REVOKER + p.EXPIRED)), unreadable),
        'a revocation that names an Ed448 revoker':
            (own.certificate(at_end=own.sign(p.REVOCATION, subpackets=ED448_REVOKER)), unreadable),
        "the subkey's revocation after unknown packets": (own.certificate(
            at_end=foreign_signature(p.BINDING, 6) + packet(50, b'?') + own.sign(p.SUBKEY_REVOCATION, subkey) +
            unknown), 'no other valid encryption key'),
        "the subkey's unreadable revocation":
            (own.certificate(at_end=own.sign(p.SUBKEY_REVOCATION, subkey, p.UNKNOWN_AND_CRITICAL)), unreadable),
        "the subkey's unreadable expiry": (own.certificate(
            at_end=own.sign(p.BINDING, subkey, p.ENCRYPTS + p.EXPIRED + p.UNKNOWN_AND_CRITICAL)), unreadable),
        'an expiry after a certification of version 5':
            (own.certificate(foreign_signature(p.CERTIFICATION, 5) + own.certify(p.EXPIRED)), 'has expired'),
        'an unreadable expiry': (own.certificate(own.certify(p.EXPIRED + p.UNKNOWN_AND_CRITICAL)), unreadable),
        'an expiry that only a photo states': (own.certificate(own.photo(100, p.EXPIRED)), 'has expired'),
        'a revocation after an expiry':
            (own.certificate(own.certify(just_expired()), own.sign(p.REVOCATION)), 'is revoked'),
    }


def just_expired():
    """An expiry that has passed, but is later than Dee's signature on the recovery key."""
    time.sleep(3)  # That signature may have been made in this very second.
    return p.subpacket(9, (int(time.time()) - 2 - int.from_bytes(own.primary[1:5], 'big')).to_bytes(4, 'big'))


def only_expired():
    """Dee's certificate after each change that disqualifies a new custodian, but not one who stays."""
    return {
        'a recent expiry': (own.certificate(own.certify(just_expired())), 'has expired'),
        "the subkey's expiry": (own.certificate(
            at_end=own.sign(p.BINDING, p.framed(own.subkey), p.ENCRYPTS + p.EXPIRED)), 'no valid encryption key'),
    }


def unsupported():
    return {f'a primary key of version {version} with algorithm {algorithm}':
            packet(p.PRIMARY, new_key(version, algorithm, 32)) + packet(p.USER_ID, b'Newton') +
            foreign_signature(p.CERTIFICATION, 6) for version, algorithm in ((6, 27), (4, 30))}


def neighbours():
    """Other certificates that Dee's keyring may have."""
    return {
        "a colleague's unknown subkey": [colleague.certificate(at_end=colleague.bind(ML_KEM))],
        "a colleague's expired and revoked key":
            [colleague.certificate(colleague.certify(p.EXPIRED), colleague.sign(p.REVOCATION))],
        "a colleague's damaged key": [colleague.certificate(packet(p.SIGNATURE, b'\4\x13' + colleague.fingerprint))],
        "a key that claims Dee's as its subkey": [stranger.certificate(at_end=stranger.bind(own.primary))],
        'keys of other programs and versions':
            [*unsupported().values(), *(dee.gpg('--dearmor', data=armor).stdout for armor in STORED.values())],
    }


def settings():
    """The lines of a gpg.conf that must make no difference. Dee's GnuPG also has Sam's secret key."""
    other = stranger.fingerprint.hex()
    return [f'local-user {other}', 'local-user gone@example.org', 'default-key gone@example.org', 'digest-algo SHA1',
            'armor\ntextmode\nthrow-keyids', f'encrypt-to {other}\nhidden-recipient {other}',
            'sig-notation !critical@example.org=1', 'default-sig-expire seconds=1', 'compliance de-vs',
            'faked-system-time 20190101T000000!', 'list-only', 'dry-run', 'use-embedded-filename', 'max-output 8',
            'disable-cipher-algo AES256', 'export-options export-minimal,export-dane',
            'export-filter drop-subkey=usage=~e']


# ---- The readers

def new_file(content=None):
    name = f'file-{next(serial)}'
    return name if content is None else write(name, content)


def computer(person, secret, *certificates):
    """The same custodian and folder, with a GnuPG that has imported as much of these as it accepts."""
    other = Custodian.__new__(Custodian)
    other.home = Home(str(next(serial))).home
    other.fingerprint, other.folder = person.fingerprint, person.folder
    other.env = {**person.env, 'GNUPGHOME': other.home}
    other.gpg('--import', data=secret)
    for certificate in certificates:
        other.gpg('--import', data=certificate, check=False)
    return other


def configured_computers():
    """Dee's computer with each of the settings, and with the certificate in a keyring that gpg.conf names."""
    computers = {}
    for lines in settings():
        custodian = computers[f'{lines!r} in gpg.conf'] = computer(dee, own.secret, stranger.secret)
        Path(custodian.home, 'gpg.conf').write_text(f'disable-dirmngr\n{lines}\n')
    moved = computers['a keyring that gpg.conf names'] = computer(dee, own.secret)
    Path(moved.home, 'pubring.kbx').rename(Path(moved.home, 'other.kbx'))
    Path(moved.home, 'gpg.conf').write_text('disable-dirmngr\nkeyring other.kbx\ndigest-algo SHA1\n')
    unattended = computers['a passphrase that gpg.conf supplies'] = computer(dee, own.secret)
    phrase = Path(unattended.home, 'phrase')
    phrase.write_text('correct horse\n')
    Path(unattended.home, 'gpg.conf').write_text(f'disable-dirmngr\npinentry-mode loopback\npassphrase-file {phrase}\n')
    unattended.gpg('--passwd', dee.fingerprint)
    with open(Path(unattended.home, 'gpg-agent.conf'), 'a') as file:
        file.write('default-cache-ttl 0\npinentry-program /bin/false\n')
    run('gpgconf', '--homedir', unattended.home, '--kill', 'gpg-agent')
    return computers


def in_turn(*steps):
    """The result of the first step that fails, or else of the last."""
    for step in steps:
        done = step()
        if done.returncode:
            break
    return done


def replace_custodians(cert):
    return run(PLEIAD, 'team', 'custodians', new_file(cert + colleague.cert), '--quorum', '2', '--out', new_file())


def make_bundle(cert):
    bundle = new_file()
    return in_turn(lambda: run(PLEIAD, 'secret', 'new', new_file(cert + colleague.cert), '-k', '2', '--out', bundle),
                   lambda: run(PLEIAD, 'secret', 'inspect', '--bundle', bundle))


def sign_request(request, *options):
    return desks.at('ben', 'approval', 'sign', '--yes', '--out', new_file(), request, *options)


def verify_with_file(keyring):
    return sign_request('without-certificate.json', '--custodians', new_file(keyring))


def renew(custodian, request=None):
    request = request or new_file()
    return in_turn(lambda: custodian.at('team', 'custodians', '--renew', '--out', request),
                   lambda: sign_request(request))


def reply(custodian):
    return custodian.at('join', 'invitation.json', '--dir', new_file(), '--no-passphrase', '--custodian',
                        '--name', 'new', '--openpgp', custodian.fingerprint, '--out', new_file())


def drill(custodian):
    return custodian.at('constellation', 'drill')


def check(reader, change, done, refusal=None):
    passed = done.returncode in (1, 2) and re.search(refusal, said(done)) if refusal else done.returncode == 0
    ok(f'{reader.__name__} {"refuses" if refusal else "accepts"} {change}', passed, done.returncode, said(done))


def recipients(request):
    entries = json.loads(read(request))['next']['roster']['custodians']
    sealed = next(entry['sealed'] for entry in entries if entry['fingerprint'] == dee.fingerprint)
    return re.findall(rb'ENC_TO (\w+)', dee.gpg('--status-fd', '1', '--list-only', '--decrypt',
                                                data=desks.unb64u(sealed)).stdout)


def files():
    for change, cert in harmless().items():
        for reader in replace_custodians, verify_with_file:
            check(reader, change, reader(cert))
        check(make_bundle, change, make_bundle(cert), 'the limit is 4194304 bytes' if len(cert) > 4 << 20 else None)
    for change, certs in neighbours().items():
        check(verify_with_file, change, verify_with_file(b''.join(certs) + own.cert))
    ok('each stored key has a row', STORED.keys() == ENROLMENT.keys(), STORED.keys())
    rows = [*((change, cert, 'Dee.*' + why) for change, (cert, why) in disqualifying().items()),
            *((change, cert, 'Newton: .* is unsupported') for change, cert in unsupported().items()),
            *((name, dee.gpg('--dearmor', data=STORED[name]).stdout, why) for name, why in ENROLMENT.items())]
    for change, cert, refusal in rows:
        check(make_bundle, change, make_bundle(cert), refusal)
        check(replace_custodians, change, replace_custodians(cert), refusal or 'is not a custodian yet')
    for change, (cert, why) in only_expired().items():
        check(make_bundle, change, make_bundle(cert), 'Dee.*' + why)
        done = replace_custodians(cert)
        check(replace_custodians, change, done)
        ok('and warns of it', re.search('a key of Dee.* has expired', said(done)), said(done))
    check(replace_custodians, "a new custodian's expiry",
          replace_custodians(own.cert + stranger.certificate(stranger.certify(p.EXPIRED))), 'Sam.*has expired')


# ---- Keys that the installed programs make

def with_key_from(name, *command, **more):
    """A custodian whose GnuPG gets its key from this command."""
    custodian = Custodian.__new__(Custodian)
    Home.__init__(custodian, name.lower())
    status = custodian.gpg('--status-fd', '1', '--passphrase', '', *command, **more).stdout.decode()
    custodian.fingerprint = re.search(r'(?:IMPORT_OK|KEY_CREATED) \w+ (\w+)', status)[1]
    custodian.folder = name.lower()
    custodian.env = {'GNUPGHOME': custodian.home, 'PLEIAD_HOME': custodian.folder}
    return custodian


def generated(name, algorithm):
    return with_key_from(name, '--quick-generate-key', name, algorithm)


def of_sequoia():
    """Later releases of sq have other options."""
    if not shutil.which('sq') or not run('sq', '--version').stdout.startswith('sq 0.27.'):
        ok('a key of Sequoia # SKIP there is no sq 0.27 on PATH', True)
        return {}
    run('sq', 'key', 'generate', '--userid', 'Sequoia <sq@example.org>', '--export', 'sq.key').check_returncode()
    return {'a key of Sequoia': with_key_from('Sequoia', '--import', 'sq.key')}


def of_new_gnupg():
    if b'Kyber' not in dee.gpg('--version').stdout:
        ok('keys of version 5 # SKIP GnuPG is older than 2.5', True)
        return {}
    new, certifier = computer(dee, own.secret), generated('Newton', 'ed448')
    check(reply, 'an Ed448 key', reply(certifier), 'Newton: .* version 5 .* is unsupported')
    quantum = generated('Quentin', 'pqc')
    check(reply, 'a post-quantum key', reply(quantum), 'Quentin.* has an unsupported subkey and no other')
    certifier.gpg('--import', data=own.cert)
    certifier.gpg('--quick-sign-key', dee.fingerprint)
    new.gpg('--import', data=certifier.gpg('--export').stdout)
    for algorithm, usage in ('kyber', 'encr'), ('cv448', 'encr'), ('ed448', 'sign'):
        new.gpg('--passphrase', '', '--quick-add-key', dee.fingerprint, algorithm, usage, 'never')
    return {'subkeys and a certification of version 5 from GnuPG': new}


# ---- A team's life

def set_up(*others):
    desks.found('--witnesses')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'signer')
    appoint(dee, eli, fay, *others, quorum=3)
    dee.does('team', 'custodians', '--renew', '--out', 'renewal.json')
    pleiad('team', 'apply', sign('renewal.json'))
    for custodian in eli, fay, *others:
        custodian.join()
        unsign(custodian)
    for custodian in dee, eli, fay, *others:
        custodian.join()
    desks.does('ben', 'join', write('ben-invitation.json', pleiad('team', 'invite')))
    dee.does('team', 'custodians', '--renew', '--out', 'next-renewal.json')
    request = json.loads(read('next-renewal.json'))
    request['policies'] = [each for each in request['policies'] if 'certificate' not in each]
    refused('without a certificate, no signer takes the renewal',
            sign_request(write('without-certificate.json', json.dumps(request))), '--custodians')


def open_vaults(computers):
    request = sign(surprise(1, 2, 3, 4))
    for change, custodian in computers.items():
        check(recover, change, recover(custodian, request))
    for custodian in eli, fay:
        recover(custodian, request).check_returncode()
    ok('two more custodians then open the vaults', desks.until(lambda: not run(PLEIAD, 'drill', '--all').returncode))


def open_backup(computers):
    def restore(custodian):
        return custodian.at('restore', '--open', 'restore.json', '--yes')

    # A vault that has just been opened may still wait for its witnesses.
    desks.until(lambda: not run(PLEIAD, 'constellation', 'backup', new_file()).returncode)
    pleiad('constellation', 'backup', 'backups')
    pleiad('dev', 'lose', '1', '2', '3', '4')
    run(PLEIAD, 'restore', 'backups', '--yes')
    desks.does('ben', 'approve', 'restore.json', '--yes')
    for change, custodian in computers.items():
        check(restore, change, restore(custodian))
    done = in_turn(lambda: restore(eli), lambda: restore(fay))
    ok('two more custodians then open the backup', 'The backup is open' in said(done), said(done))


def test():
    sequoia = of_sequoia()
    set_up(*sequoia.values())
    files()
    computers = {**{change: computer(dee, own.secret, cert) for change, cert in harmless().items()},
                 **{change: computer(dee, own.secret, *certs) for change, certs in neighbours().items()},
                 **configured_computers(), **sequoia, **of_new_gnupg()}
    for change, size in ('a flood of certifications', 4 << 20), ('a large photo', 1 << 20), \
            ('an ML-KEM subkey of version 4', len(ML_KEM)):
        ok(f'GnuPG has kept {change}', len(computers[change].gpg('--export').stdout) > size)
    run('gpgconf', '--kill', 'gpg-agent', env=computers['an ML-KEM subkey of version 4'].env).check_returncode()
    for change, custodian in computers.items():
        request = new_file()
        check(renew, change, renew(custodian, request))
        if custodian.fingerprint == dee.fingerprint:
            ok("and encrypts to Dee's subkey alone", recipients(request) == recipients('renewal.json') != [])
        for reader in reply, drill:
            check(reader, change, reader(custodian))
    revoked = computer(dee, own.secret, own.sign(p.REVOCATION))
    expired = computer(dee, own.secret, own.certificate(own.certify(p.EXPIRED)))
    for change, custodian, refusal in ('a revocation', revoked, 'is revoked'), ('an expiry', expired, 'has expired'):
        check(renew, change, renew(custodian), 'Dee.*' + refusal)
        computers[change] = custodian
    check(renew, 'a revocation, and advises a new key', renew(revoked), 'is revoked; create a new OpenPGP key')
    superseded = computer(dee, own.secret, own.certificate(at_end=own.sign(p.SUBKEY_REVOCATION, p.framed(own.subkey))))
    lapsed = computer(dee, own.secret, own.certificate(own.certify(just_expired())))
    for change, custodian, refusal, warning in (
            ('a revocation', revoked, 'no longer count; create a new', 'is revoked, and .*create a new OpenPGP key'),
            ("the subkey's revocation", superseded, None, 'subkey that is revoked.*--renew'),
            ('a recent expiry', lapsed, None, None), ('no change', dee, None, None)):
        done = drill(custodian)
        check(drill, change, done, refusal)
        ok('and warns of a revocation alone',
           re.search(warning, said(done)) if warning else 'revoked' not in said(done), said(done))
    eli_revoked = computer(eli, colleague.secret, colleague.sign(p.REVOCATION))
    done = drill(eli_revoked)
    ok('a drill passes with that warning if the recovery key has no signature',
       not done.returncode and 'is revoked' in said(done) and '--renew' not in said(done), said(done))
    open_vaults(computers)
    open_backup(computers)


play(test, end)
