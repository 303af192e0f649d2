#!/usr/bin/python3
"""Custodians are replaced and renew their keys, and the vaults' parts and the drills follow."""
import json
import shutil
import time

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from harness.custodians import (Custodian, appoint, desks, end, ok, play, pleiad, read, refused, roster, said, sign,
                                until, write)
from surprises import all_serve, drills, is_in_force, received, recover, set_up, status, surprise, survived, vault

TYP = 'pleiad-custodian-drill-1'


def drill(custodian, *options):
    return custodian.at('constellation', 'drill', *options)


def drill_key(custodian):
    entry, = [e for e in roster()['custodians'] if e['fingerprint'] == custodian.fingerprint]
    seed = custodian.gpg('--decrypt', data=desks.unb64u(entry['sealed'])).stdout
    secret = HKDF(hashes.SHA256(), 32, None, b'pleiad holder signing key 1').derive(seed)
    return Ed25519PrivateKey.from_private_bytes(secret)


def put_drill(key, days_ago, **changes):
    """Gives vault 1 a statement that this test has signed."""
    statement = {'date': time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(time.time() - days_ago * 86400)),
                 'team': roster()['team'], 'typ': TYP, 'vaults': [vault(1)['vault_id'], 'ab' * 32], **changes}
    header, body = (desks.b64u(desks.canonical(part).encode()) for part in ({'alg': 'EdDSA', 'typ': TYP}, statement))
    spki = key.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    proof = {'jws': {'protected': header, 'signature': desks.b64u(key.sign(f'{header}.{body}'.encode()))},
             'spki': desks.b64u(spki)}
    return desks.http(vault(1)['endpoint'], '/v1/team/drills', {'proof': proof, 'statement': statement})


def statements(dee):
    key = drill_key(dee)
    answer = put_drill(key, 40)
    ok("one vault's statement is enough for the age",
       '40 days ago' in pleiad('constellation', 'status') and drills()['Dee']['drill_vaults'] == 1, answer)
    ok('an older one does not replace it', put_drill(key, 50) == answer)
    for name, answer in (("a stranger's", put_drill(Ed25519PrivateKey.generate(), 0)),
                         ('one from the future', put_drill(key, -1)),
                         ("another team's", put_drill(key, 0, team='ab' * 32))):
        ok(f'{name} is refused', answer.get('code') == 'custodian-drill', answer)
    path = '.pleiad/vault-1/drills.json'
    write(path, read(path).replace(json.loads(read(path))['drills'][0]['statement']['date'][:4], '2001'))
    ok('a statement that the host has altered does not count', 'drill_age_s' not in drills()['Dee'], drills())
    write(path, 'damaged')
    ok('the next drill replaces a damaged file', drill(dee).returncode == 0 and json.loads(read(path))['drills'])


def absent_vault(dee, eli, fay):
    gus = Custodian('Gus', kind='rsa')
    done = drill(fay)
    ok('a drill that follows many others succeeds', done.returncode == 0, said(done))
    desks.stop(vault(4)['vault_id'])
    done = drill(eli)
    ok('a drill names a vault that does not answer, and records the others', done.returncode == 3
       and vault(4)['endpoint'] in done.stderr and drills()['Eli']['drill_vaults'] == 3, said(done))
    appoint(dee, eli, gus)
    ok('custodians who stay keep their drills', {name: row['drill_vaults'] for name, row in drills().items()} ==
       {'Dee': 4, 'Eli': 3, 'Gus': 0}, drills())
    refused('a former custodian has no drill', drill(fay), 'former custodian')

    request = sign(surprise(4))
    done = drill(gus, '--json')
    errors = {v['vault_id']: v['error'] for v in json.loads(done.stdout) if 'error' in v}
    ok('a drill finds the vault whose parts are for the former custodians',
       done.returncode == 1 and errors == {vault(4)['vault_id']: 'CUSTODIAN_PARTS'}, said(done))
    done = recover(fay, request)
    ok('a former custodian still has a part of that one', done.returncode == 0 and is_in_force(request), said(done))
    ok('it then follows the roster', all_serve() and until(lambda: {v['parts'] for v in status()} == {'current'}))
    return gus


def renewed(dee, fay, gus):
    shutil.copytree(dee.folder, 'stale')
    dee.renew()
    ok('a new recovery key has had no drill', drills()['Dee'] ==
       {'name': 'Dee', 'fingerprint': dee.fingerprint, 'renewed': True, 'drill_vaults': 0}, drills())
    done = drill(dee)
    ok('its drill verifies the signature', done.returncode == 0 and 'your own signature' in done.stderr, said(done))
    fay.join()

    request = sign(surprise(2, 3))
    refused('a former custodian has no part', recover(fay, request), 'UNLOCK_HOLDER')
    done = recover(dee, request, '--dir', 'stale', '--json')
    ok('the renewed key opens parts, of the two locked vaults only', done.returncode == 0 and received() == [1, 1]
       and sorted(v['state'] for v in json.loads(done.stdout)) == ['locked'] * 2 + ['open'] * 2, said(done))
    done = recover(gus, request)
    ok('the new custodian completes the quorum', done.returncode == 0 and is_in_force(request), said(done))
    survived('the keys are the same')


def forged(dee, eli):
    """A quorum signs rosters whose entries somebody has altered, as release 0.2.0 would."""
    def alter(change):
        request = f'altered-{roster()["serial"]}.json'
        eli.does('team', 'custodians', '--renew', '--out', request)
        file = json.loads(read(request))
        entries = {entry['name']: entry for entry in file['next']['roster']['custodians']}
        change(entries['Eli'], entries['Dee'], next(e for e in roster()['custodians'] if e['name'] == 'Eli'))
        file['next'] = desks.signed(file['next']['roster'], 'ann', 'ben')
        pleiad('team', 'apply', write(request, json.dumps(file)))

    alter(lambda entry, other, _: entry.update(signature=other['signature']))
    refused('a drill exposes a signature that the custodian did not make', drill(eli), 'CUSTODIAN_SIGNATURE')
    refused('so does the keyring', desks.at('ann', 'team', 'custodians', 'custodians.asc'),
            'CUSTODIAN_SIGNATURE', 'Eli')
    alter(lambda entry, _, old: (entry.pop('signature'), entry.update(sealed=old['sealed'])))
    refused('and a seed that is not that of the listed key', drill(eli), 'CUSTODIAN_KEY')
    eli.renew()
    ok('a renewal repairs that', drill(eli).returncode == 0)
    subkey = [line.split(':')[9] for line in dee.gpg('--list-keys', '--with-colons').stdout.decode().splitlines()
              if line.startswith('fpr')][1]
    dee.gpg('--yes', '--delete-secret-keys', subkey + '!')
    refused('a drill fails once the decryption key is lost', drill(dee), 'GNUPG', 'Dee')


def test():
    dee, eli, fay = set_up()
    statements(dee)
    gus = absent_vault(dee, eli, fay)
    renewed(dee, fay, gus)
    forged(dee, eli)


play(test, end)
