#!/usr/bin/python3
"""Certificates that do not qualify, the limits of the daemon's port, and what a holder refuses."""
import base64
import json
import os
import pty
import socket
import struct

from harness import pgp_packets as p, shard_sender as sender
import holders as w
from holders import Holder, Locksmith, fails, ok, rejected, secret, succeeds


def certificates(alice, bob):
    w.write('mixed.asc', alice.cert().encode() + bob.gpg('--export').stdout)
    fails('a binary key among armored ones is not dropped', secret('new', 'mixed.asc', '--threshold', '2'), '--armor')
    revoked = Holder('Revoked')
    revoked.gpg('--import', data=w.read(f'{revoked.home}/openpgp-revocs.d/{revoked.fingerprint}.rev')
                .replace(':-----', '-----').encode())
    bad = [(Holder('Expired', expires='1y'), 'has expired'), (revoked, 'is revoked'),
           (Holder('Signer', subkeys=0), 'has no valid encryption key'),
           (Holder('Reader', usage='cert'), 'has no valid signing key'), (alice, 'shares a key with certificate 1')]
    fails('every certificate that does not qualify is named',
          secret('new', w.keyring('bad.asc', alice, bob, *(h for h, _ in bad)), '-k', '2'),
          *(f'({h.fingerprint}), {why}' for h, why in bad))
    private = bob.gpg('--export-secret-keys', '--armor').stdout.decode()
    fails('a secret key', secret('new', w.write('bad.asc', alice.cert() + private), '-k', '2'), 'certificate 2',
          'secret key')
    fails('a truncated armor', secret('new', w.write('bad.asc', alice.cert() + bob.cert()[:200]), '-k', '2'),
          'no END line')
    both = w.keyring('keyring.asc', alice, bob)
    fails('a threshold above the holders', secret('new', both, '-k', '3'), 'QUORUM_PARAMETERS')
    fails('threshold 1', secret('new', both, '-k', '1'), '--insecure-single-holder')
    ok('nothing was generated', not os.path.exists('.caution'))
    text = w.read(both)
    for name, data in (('UTF-16 with CRLF', text.replace('\n', '\r\n').encode('utf-16')),
                       ('pasted with CR and no-break spaces', text.replace('\n', '\r').replace(' ', '\xa0')),
                       ('binary', b''.join(h.gpg('--export').stdout for h in (alice, bob))),
                       ('indented, without checksums', ''.join(
                           f'  {line} \n' for line in text.splitlines() if not line.startswith('=')))):
        succeeds(f'a keyring that is {name}', secret('new', w.write('variant', data), '-k', '2', '--out', name),
                 alice.fingerprint, bob.fingerprint)


def answer_to(enclave, data, attested=False):
    with enclave.session()[0] if attested else sender.connect(enclave.address) as connection:
        connection.sendall(data)
        return sender.read_frame(connection)


def frames(enclave, alice):
    rejected('a frame over 1 MiB is refused from its length alone',
             answer_to(enclave, struct.pack('>I', 2**20 + 1), True), 'SHARD_FRAME', '1048576')
    rejected('a frame of exactly 1 MiB is read', answer_to(enclave, sender.frame(b'{}'.ljust(2**20 - 32)), True),
             'expected signed_payload')
    for name, data, word in (('a large first frame', struct.pack('>I', 4097), '4096'),
                             ('a frame shorter than its hash', struct.pack('>I', 31), 'SHARD_FRAME'),
                             ('a wrong hash', sender.frame(b'{}')[:-1] + b']', 'hash'),
                             ('invalid JSON', sender.frame(b'{'), 'SHARD_MESSAGE'),
                             ('a short nonce', sender.frame(b'{"nonce":"00"}'), '24 or 64')):
        rejected(name, answer_to(enclave, data), word)
    connection, _ = enclave.session()
    with connection:
        payload = sender.compact({'encrypted_payload': '00' * 40, 'public_key': [0] * 32})
        rejected('an X25519 key of low order', sender.submit(connection, payload, sender.sign(alice.home, payload)),
                 'low order')


def limits(enclave, alice, bob):
    def blame_bob(signature):
        """Replaces the issuer in the unhashed area, which the signature does not cover."""
        head, found, tail = sender.dearmor(signature).rpartition(bytes.fromhex('0910' + alice.fingerprint[-16:]))
        assert found
        forged = base64.b64encode(head + bytes.fromhex('0910' + bob.fingerprint[-16:]) + tail).decode()
        return f'-----BEGIN PGP SIGNATURE-----\n\n{forged}\n-----END PGP SIGNATURE-----\n'

    share = enclave.shard(alice, 1)
    idle = [sender.connect(enclave.address) for _ in range(40)]
    answer = enclave.deliver(alice, share, edit=blame_bob)
    ok('40 idle connections do not lock a holder out', answer == {'Accepted': {'remaining': 1}}, answer)
    ok('the claimed issuer is ignored', [h['shard'] for h in enclave.status()['holders']] == ['received', 'missing'])
    reasons = [sender.read_frame(connection)['Rejected']['reason'] for connection in idle]
    ok('each is told why it ends', all('too many connections' in r or 'within 3 seconds' in r for r in reasons) and
       'within 3 seconds' in reasons[-1] and any('too many' in r for r in reasons), reasons)
    for connection in idle:
        connection.close()
    hello = sender.frame(sender.compact({'nonce': '0' * 64}))
    rejected('attestations are limited for each address',
             next((a for a in (answer_to(enclave, hello) for _ in range(2000)) if 'Rejected' in a), {}),
             'too many attestations')
    with socket.create_connection(('127.0.0.1', int(enclave.address.split(':')[1])), 60, ('127.0.0.2', 0)) as other:
        other.sendall(hello)
        ok('another address is still served', 'attestation' in sender.read_frame(other))


def pcr_files(enclave, alice):
    connection = sender.connect(enclave.address)
    with connection:
        connection.sendall(sender.frame(sender.compact({'nonce': '0' * 24})))
        pcrs = sender.verify_document(bytes(sender.read_frame(connection)['attestation']), w.ROOT)['pcrs']
    pcrs = {i: pcrs[i].hex() for i in range(3)}
    lines = ''.join(f'{v} PCR{i}\r\n' for i, v in pcrs.items())
    fails('a PCR file trusts only the root of AWS', enclave.send(alice, expect=w.write('pcrs', lines)), 'TEE nitro')
    for name, text, word in (
            ('all-zero PCRs', lines.replace(pcrs[0], '0' * 96), 'all zeros'),
            ('another PCR2', json.dumps({'pcr0': pcrs[0], 'pcr1': pcrs[1], 'pcr2': 'ab' * 48}), 'PROFILE_MEASUREMENT'),
            ('an expired set', json.dumps({'sets': [{'pcrs': pcrs, 'expires_at_unix_seconds': 1}]}), 'expired')):
        fails(name, enclave.send(alice, '--simulated', expect=w.write('pcrs', text)), word)
    ok('none of these sent a shard', not enclave.events('shard-accepted'))
    succeeds('a PCR file of a simulated enclave', enclave.send(alice, '--simulated', expect=w.write('pcrs', lines)),
             '1 more')


def confirmation(enclave, bob):
    args = ['pleiad', 'secret', 'send', '--to', enclave.address, '--profile', enclave.profile]
    fails('without a terminal or --yes nothing is sent', w.run(*args, holder=bob), 'SHARD_NOT_CONFIRMED')
    for typed, state in (b'n\n', 'locked'), (b'y\n', 'unlocked'):
        master, slave = pty.openpty()
        os.write(master, typed)
        done = w.subprocess.run(['setsid', '--ctty', '--wait', *args], stdin=slave, capture_output=True, timeout=120,
                                env={**os.environ, 'GNUPGHOME': bob.home})
        ok(f'after {typed} the enclave is {state}', b'[y/N]' in os.read(master, 4096) and b'pcr0' in done.stderr and
           enclave.status()['state'] == state, done.stderr)
        os.close(master)
        os.close(slave)


def newer_packets(alice, bob):
    """tests/deployment/custodians/keyrings.py has the table of such packets."""
    own = p.Owner(bob)
    subkey = own.bind(p.new_key(4, 35, 1216))
    newer = own.certificate(p.foreign_signature(p.CERTIFICATION, 5), subkey)
    bob.gpg('--import', data=own.certificate(at_end=subkey))
    succeeds('a certificate may have unknown packets', secret(
        'new', w.write('newer.gpg', alice.gpg('--export').stdout + newer), '-k', '2', '--out', 'newer.json'))
    enclave = Locksmith('--refresh', 'newer.gpg', bundle='newer.json')
    succeeds('and its holder sends a shard', enclave.send(bob), '1 more')
    enclave.stop()
    enclave = Locksmith('--refresh', w.write('revoked.gpg', newer + own.sign(p.REVOCATION)), bundle='newer.json')
    fails('but not after a revocation that follows them', enclave.send(bob), 'revoked')
    enclave.stop()


def settings(alice):
    """tests/deployment/custodians/keyrings.py has the table of such settings."""
    before = w.read(alice.home + '/gpg.conf')
    w.write(alice.home + '/gpg.conf', before + 'local-user gone@example.org\ndigest-algo SHA1\nlist-only\n')
    enclave = Locksmith()
    succeeds("a holder's gpg.conf makes no difference", enclave.send(alice), '1 more')
    enclave.stop()
    w.write(alice.home + '/gpg.conf', before)


def changed_keys(alice):
    """A holder's key changes after the bundle was made, and the error names a remedy that works."""
    later = '--faked-system-time', '20200601T000000!'

    def subkeys(holder):
        listing = holder.gpg('--with-colons', '--list-keys').stdout.decode().splitlines()
        return [line.split(':')[9] for line in listing if line.startswith('fpr:')][1:]

    def expire(holder, *subkey):
        holder.gpg(*later, '--quick-set-expire', holder.fingerprint, '1d', *subkey)

    def replace_subkey(holder):
        expire(holder, subkeys(holder)[-1])
        holder.generate('--quick-add-key', holder.fingerprint, 'ed25519', 'sign', 'never')

    rows = (('Lapsed', expire, ('has expired; extend it', '[GNUPG]')),
            ('Partly', lambda holder: expire(holder, subkeys(holder)[-1]), ('signing subkey of Partly', '[GNUPG]')),
            ('Moved', replace_subkey, ('signed with a subkey', '--refresh', '[HOLDER_UNKNOWN] [LOCKSMITH_REJECTED]')))
    for name, change, words in rows:
        holder, bundle = Holder(name, usage='cert'), name + '.json'
        holder.generate('--quick-add-key', holder.fingerprint, 'ed25519', 'sign', 'never')
        secret('new', w.keyring('changed.asc', alice, holder), '-k', '2', '--out', bundle)
        change(holder)
        enclave = Locksmith(bundle=bundle)
        done = enclave.send(holder)
        fails(f'{name} learns the cause', done, *words)
        if '--refresh' in words:
            enclave.stop()
            enclave = Locksmith('--refresh', w.keyring('changed.asc', holder), bundle=bundle)
        else:
            holder.gpg(*done.err.split('`')[1].split()[1:])
        succeeds('and sends a shard after the remedy', enclave.send(holder), '1 more')
        enclave.stop()


def test():
    w.machine()
    alice, bob = Holder('Alice'), Holder('Bob')
    certificates(alice, bob)
    succeeds('secret new', secret('new', 'keyring.asc', '-k', '2'))
    enclave = Locksmith()
    frames(enclave, alice)
    limits(enclave, alice, bob)
    enclave.stop()
    enclave = Locksmith()
    pcr_files(enclave, alice)
    confirmation(enclave, bob)
    enclave.stop()
    enclave = Locksmith(sim=['--socket', w.machine('debug', '--debug')])
    lenient = w.write('debug.profile', json.dumps({**json.loads(w.read(enclave.profile)), 'debug': True}))
    fails('an enclave in debug mode is refused under any profile', enclave.send(alice, expect=lenient), 'PROFILE_DEBUG')
    enclave.stop()
    settings(alice)
    changed_keys(alice)
    newer_packets(alice, bob)
    libraries = w.run('ldd', f'{w.BUILD}/tools/pleiad').out
    ok('pleiad loads neither GPGME, librnp nor libcurl',
       'libc.so' in libraries and not any(n in libraries for n in ('gpgme', 'librnp', 'libcurl')), libraries)


w.main(test)
