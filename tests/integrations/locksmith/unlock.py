#!/usr/bin/python3
"""From a keyring to an unlocked enclave and its rotation, with Ed25519, RSA and NIST keys."""
import json
import os
import time

from harness import shard_sender as sender
import holders as w
from holders import Holder, Locksmith, fails, ok, rejected, secret, succeeds


def gpg_opens_shardfile(holders):
    bundle = json.loads(w.read(w.V0))
    ok('the bundle has exactly the fields of V0',
       sorted(bundle) == ['keyring', 'keyring_hash', 'label', 'necroproof', 'public_key', 'shardfile'], list(bundle))
    parts = sender.messages(bundle['shardfile'])
    key_ids = [[body[1:9] for tag, _, body in sender.packets(part) if tag == 1] for part in parts]
    ok('there is an anonymous recipient for each encryption key',
       key_ids == [[bytes(8)] * n for n in (5, 1, 1, 1, 2)], key_ids)
    shares = []
    for position, holder in enumerate(holders, 1):
        metadata = holder.gpg('--try-all-secrets', '--decrypt', data=parts[0], check=False).stdout
        holder.gpg('--import', data=b''.join(whole for _, whole, _ in list(sender.packets(metadata[2:]))[:3]))
        done = holder.gpg('--try-all-secrets', '--status-fd', '2', '--decrypt', data=parts[position], check=False)
        status = done.stderr.decode()
        ok(f'gpg alone opens the metadata and the signed share of {holder.name}',
           metadata[:2] == b'\1\2' and len(done.stdout) == 33 and done.stdout[0] == position and
           all(word in status for word in ('GOODSIG', 'keyfork-sss', 'DECRYPTION_INFO 2 9', 'PLAINTEXT 62',
                                           ' 22 10 00 ')),
           status)
        shares.append(done.stdout)
    ok('a holder cannot open the share of another',
       not holders[0].gpg('--try-all-secrets', '--decrypt', data=parts[4], check=False).stdout)
    ok('any two shares give the same root', w.combine(*shares[:2]) == w.combine(*shares[2:]))
    return shares


def refusals(enclave, alice, bob, eve, shares):
    fails('a fifth key is named by the sender', enclave.send(eve), 'HOLDER_UNKNOWN', eve.fingerprint)
    rejected('and by the enclave', enclave.deliver(eve, shares[0]), 'HOLDER_UNKNOWN', eve.fingerprint[-16:])
    fails('another measurement is refused', enclave.send(alice, expect=w.profile(app='other')), 'PROFILE_MEASUREMENT',
          json.loads(w.read(enclave.profile))['measurements']['pcr0'][0])
    rejected('a corrupt shard is rejected alone', enclave.deliver(bob, sender.corrupt(shares[1])), 'SHARD_CORRUPT',
             'Bob')
    rejected("x must be the signer's position", enclave.deliver(alice, shares[1]), 'SHARD_CORRUPT', 'holds shard 1')
    rejected("the threshold must be the bundle's", enclave.deliver(alice, shares[0], 1), 'threshold 1')
    for offset in -3600, 3600:
        options = '--faked-system-time', str(int(time.time()) + offset)
        rejected(f'a signature that is {offset} seconds off', enclave.deliver(alice, shares[0], options=options),
                 'HOLDER_SIGNATURE', 'Alice', 'clocks')
    (first, key), (second, _) = enclave.session(), enclave.session()
    with first, second:
        payload = sender.seal(key, shares[0], 2)
        signature = sender.sign(alice.home, payload)
        rejected('a replay on another connection', sender.submit(second, payload, signature), "connection's key")
        rejected('a payload changed after signing', sender.submit(first, payload + b' ', signature), 'HOLDER_UNKNOWN')


def rotation(enclave, holders, eve):
    alice, bob, carol, dave = holders
    proposal = w.keyring('new.asc', eve, carol, dave), '--threshold', '3', '--out', 'new.json'
    other = 'new.asc', '--threshold', '2', '--out', 'new.json'
    succeeds('one holder approves a rotation', enclave.send(alice, *proposal, verb='rotate-holders'), '1 more', 'Eve')
    succeeds('an approval of another proposal does not count', enclave.send(dave, *other, verb='rotate-holders'),
             '1 more')
    ok('there is no new bundle yet', not os.path.exists('new.json'))
    succeeds('the second approval returns it', enclave.send(bob, *proposal, verb='rotate-holders'), '3 of 3', 'epoch 1')
    ok('the public key is kept', json.loads(w.read('new.json'))['public_key'] == json.loads(w.read(w.V0))['public_key'])
    fails('the new bundle is not overwritten', enclave.send(carol, *proposal, verb='rotate-holders'), 'FILE_EXISTS')
    after = Locksmith(bundle='new.json', tee='sgx')
    fails('a removed holder cannot unlock', after.send(alice), 'HOLDER_UNKNOWN')
    fails('SGX evidence binds the bundle', after.send(carol, bundle=w.V0), 'ENCLAVE_BINDING')
    for holder, said in (eve, '2 more shards'), (carol, '1 more shard'), (dave, 'unlocked'):
        succeeds(f'{holder.name} sends a new shard to simulated SGX', after.send(holder), 'sim-sgx', 'mrenclave', said)
    succeeds('the old secret still decrypts', after.oneshot(), 'postgres://db/app')
    after.stop()


def test():
    w.machine()
    holders = alice, bob, carol, _ = Holder('Alice'), Holder('Bob', 'rsa'), Holder('Carol', 'nist'), Holder('Dave',
                                                                                                            subkeys=2)
    eve = Holder('Eve')
    for expires in '1y', 'never':  # an expired signing subkey comes before the one that Alice uses
        alice.generate('--quick-add-key', alice.fingerprint, 'ed25519', 'sign', expires)
    succeeds('secret new', secret('new', w.keyring('keyring.asc', *holders), '--threshold', '2'), '2 of 4',
             bob.fingerprint)
    before = w.read(w.V0)
    fails('an existing bundle is refused', secret('new', 'keyring.asc', '--threshold', '3'), 'FILE_EXISTS', w.V0)
    ok('and is unchanged', w.read(w.V0) == before)
    succeeds('secret add', secret('add', 'database_url', data=b'postgres://db/app\n'))
    shares = gpg_opens_shardfile(holders)

    enclave = Locksmith()
    waiting = w.start(['pleiad-locksmith-oneshot', '--socket', enclave.socket, '--secrets', '.caution/secrets'],
                      'oneshot.log', stdout=w.subprocess.PIPE)
    refusals(enclave, alice, bob, eve, shares)
    fails('a locked enclave does not rotate',
          enclave.send(alice, 'keyring.asc', '-k', '3', '--out', 'x.json', verb='rotate-holders'), 'unlock it first')
    carol.gpg('--passphrase', '', '--quick-add-key', carol.fingerprint, 'ed25519', 'sign')
    succeeds('the first shard, though its holder has added a signing key',
             enclave.send(carol), enclave.address, 'pcr0', 'bundle hash', '1 more shard is needed')
    fails('a repeated shard is named', enclave.send(carol), 'SHARD_REPEATED', 'Carol')
    ok('the one-shot waits for the quorum', waiting.poll() is None)
    answer = enclave.deliver(bob, enclave.shard(bob, 2), options=['--textmode'])
    ok('the independent sender completes the quorum', answer == {'Accepted': {'remaining': 0}}, answer)
    ok('the one-shot prints the secret', waiting.communicate()[0] == b"export database_url='postgres://db/app'\n")
    fails('a late shard is refused', enclave.send(alice), 'already unlocked')
    status = enclave.status()
    ok('the status says who unlocked', status['state'] == 'unlocked' and
       [h['shard'] for h in status['holders']] == ['missing', 'used', 'used', 'missing'], status)
    ok('so does the log', [e['holder'].split()[0] for e in enclave.events('shard-accepted')] == ['Carol', 'Bob'] and
       any('Bob' in e['holder'] and e['code'] == 'SHARD_CORRUPT' for e in enclave.events('shard-rejected')))
    rotation(enclave, holders, eve)
    enclave.stop()


w.main(test)
