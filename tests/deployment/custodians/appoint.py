#!/usr/bin/python3
"""Setting, replacing and renewing a team's custodians. The team has one administrator and no vaults."""
import hashlib
import hmac
import json

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from harness.custodians import (PLEIAD, Custodian, desks, end, keyring, ok, play, pleiad, refused, roster, run, said,
                                write)

dee, eli, fay = Custodian('Dee'), Custodian('Eli', kind='rsa'), Custodian('Fáy', kind='nist', subkeys=2)
gus = Custodian('Gus')


def entries():
    return {entry['fingerprint']: entry for entry in roster()['custodians']}


def seed_of(custodian):
    return custodian.gpg('--decrypt', data=desks.unb64u(entries()[custodian.fingerprint]['sealed'])).stdout


def signing_key(seed):
    secret = hmac.digest(hmac.digest(b'', seed, hashlib.sha256), b'pleiad holder signing key 1\1', hashlib.sha256)
    return Ed25519PrivateKey.from_private_bytes(secret).public_key().public_bytes(Encoding.Raw, PublicFormat.Raw).hex()


def custodians(*args):
    return run(PLEIAD, 'team', 'custodians', *args)


def founding():
    init = PLEIAD, 'team', 'init', 'ann', '--no-passphrase'
    refused("a member's name is a login name",
            run(PLEIAD, 'team', 'init', 'ผู้ดูแล', '--no-passphrase', '--dir', 'thai'), 'a-z')
    run(*init, '--hosts', '127.0.0.1:1').check_returncode()
    refused("an administrator generates nobody's recovery key", custodians(keyring('three.asc', dee, eli, fay)),
            dee.fingerprint, 'pleiad join --custodian')
    done = run(PLEIAD, 'team', 'add', dee.reply(), eli.reply(), fay.reply())
    shown = pleiad('team', 'show')
    ok('their replies make them custodians', done.returncode == 0 and 'Any 2 of these 3' in shown
       and 'Fáy' in shown and 'example.org' not in json.dumps(roster()) and 'could have' not in done.stderr, said(done))
    ok('gpg decrypts the seed of each, which gives the listed key',
       all(signing_key(seed_of(c)) == entries()[c.fingerprint]['signing_key'] for c in (dee, eli, fay)))


def guards():
    before = roster()
    expired, signer = Custodian('Old', expires='1y'), Custodian('Signer', subkeys=0)
    refused('a quorum of one is refused', custodians('--quorum', '1'), '--quorum')
    refused('so is one above the number of custodians', custodians('--quorum', '4'), 'there would be 3')
    refused('a single custodian', custodians(keyring('one.asc', dee)), 'there would be 1')
    refused('the same custodian twice', custodians('one.asc', keyring('two.asc', eli, dee)), 'Dee', 'shares a key')
    refused('an expired certificate', custodians(keyring('old.asc', dee, expired)), 'old.asc', 'Old', 'has expired')
    refused('one that cannot encrypt', custodians(keyring('s.asc', dee, signer)), 'Signer', 'no valid encryption key')
    refused('a secret key', custodians('two.asc', write('secret.gpg', gus.gpg('--export-secret-keys').stdout)),
            'secret.gpg', 'secret key')
    refused('a file that is no keyring', custodians(write('notes.txt', 'Dee, Eli\n')), 'notes.txt')
    refused('a renewal by a stranger', gus.at('team', 'custodians', '--renew', '--dir', '.pleiad'), 'CUSTODIAN_UNKNOWN')
    ok('none of them changes the roster', roster() == before)


def replacing():
    before = roster()
    binary = write('binary.gpg', b''.join(c.gpg('--export').stdout for c in (fay, dee)))
    windows = write('windows.asc', eli.cert().replace('\n', '\r\n').encode('utf-16'))
    ok('the same custodians in another order and encoding change nothing',
       custodians(binary, windows).returncode == 0 and roster() == before)
    kept = entries()
    refused('nor that of a further custodian', custodians(keyring('next.asc', dee, eli, gus)), gus.fingerprint)
    pleiad('team', 'add', gus.reply())
    done = custodians('next.asc')
    ok('the difference names who leaves', 'Remove the custodian' in done.stderr and fay.fingerprint in done.stderr
       and dee.fingerprint not in done.stderr, said(done))
    ok('those who stay keep their keys, under a new basis', roster()['new_basis']
       and set(entries()) == {c.fingerprint for c in (dee, eli, gus)}
       and all(entries()[c.fingerprint] == kept[c.fingerprint] for c in (dee, eli)))
    refused('a former custodian cannot renew', fay.at('team', 'custodians', '--renew', '--dir', '.pleiad'),
            'not one of the present custodians')
    done = custodians('--quorum', '3')
    ok('the quorum changes alone, with a warning', roster()['custodian_quorum'] == 3 and 'is lost' in done.stderr)


def renewing():
    old = seed_of(eli)
    done = eli.at('team', 'custodians', '--renew', '--dir', '.pleiad')
    ok('a custodian renews their key', 'signed by that custodian' in done.stderr and seed_of(eli) != old
       and 'the custodian' in pleiad('team', 'show'), said(done))
    entry = entries()[eli.fingerprint]
    signature = write('entry.sig', desks.unb64u(entry.pop('signature')))
    text = f'pleiad-custodian-1\n{roster()["team"]}\n{desks.canonical(entry)}\n'
    ok('gpg verifies their signature',
       not eli.gpg('--verify', signature, '-', data=text.encode(), check=False).returncode)
    ok('so does a change of the custodians', custodians('next.asc', '--quorum', '2').returncode == 0)

    eli.gpg('--import', data=gus.gpg('--export-secret-keys').stdout)
    renew = 'team', 'custodians', '--renew', '--dir', '.pleiad'
    refused("GnuPG with two custodians' keys needs a choice", eli.at(*renew), 'choose one with --custodian')
    ok('which --custodian makes', eli.at(*renew, '--custodian', 'gus').returncode == 0
       and 'signature' in entries()[gus.fingerprint])


def scripts():
    """Hindi, Thai, Persian with a non-joiner, a decomposed accent, and a character that reverses the text."""
    name = 'संरक्षक ผู้ดูแล علی\u200cرضا Zoe\u0308'
    fay.gpg('--utf8-strings', '--quick-add-uid', fay.fingerprint, name + '\u202e')
    fay.gpg('--utf8-strings', '--quick-set-primary-uid', fay.fingerprint, name + '\u202e')
    done = run(PLEIAD, 'team', 'add', fay.reply())
    ok('a name in any script is shown as it is written, apart from invisible characters',
       done.returncode == 0 and name.replace('\u200c', '?') + '?' in pleiad('team', 'show'), said(done))
    ok('and is escaped in the roster, and in the ASCII text that administrators sign', r'Add \u{938' in done.stderr
       and entries()[fay.fingerprint]['name'].startswith(r'\u{938 902 930 915 94d'))


def test():
    for case in founding, guards, replacing, renewing, scripts:
        case()


play(test, end)
