#!/usr/bin/python3
"""What vaults and custodians refuse. The test sends some requests itself, and signs some rosters."""
import copy
import glob
import json
import os
import shutil

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils
from harness.disaster import (BEN, Custodian, ann, appoint, backup, create, deploy, desks, end, files, format_disk,
                              fresh_desk, lose, luks, ok, play, pleiad, read, recover, recovers, refused, roster, said,
                              signature, split, statuses, stop, until, untouched, vaults, verify)

MANIFEST = {'manifest': '00' * 32}


def post(vault, path, body, member=None):
    return desks.http(vault['endpoint'], path, body, 'POST', member)


def lines(path):
    return [json.loads(line) for line in read(path).splitlines()]


def enact(**changes):
    """Has Ann and Ben sign a roster that no command would write."""
    now = roster()
    text = {**now, 'serial': now['serial'] + 1, 'previous': [desks.digest(now)], 'new_basis': False,
            'basis': desks.digest(now) if now['new_basis'] else now['basis'], **changes}
    protected, proofs = desks.b64u(b'{"alg":"ES256","typ":"pleiad-roster-1"}'), []
    for key in map(desks.private_key, ('ann', 'ben')):
        signed = f'{protected}.{desks.b64u(desks.canonical(text).encode())}'.encode()
        r, s = utils.decode_dss_signature(key.sign(signed, ec.ECDSA(hashes.SHA256())))
        spki = key.public_key().public_bytes(serialization.Encoding.DER,
                                             serialization.PublicFormat.SubjectPublicKeyInfo)
        proofs.append({'jws': {'protected': protected, 'signature': desks.b64u(r.to_bytes(32) + s.to_bytes(32))},
                       'spki': desks.b64u(spki)})
    for vault in now['vaults']:
        desks.http(vault['endpoint'], '/v1/team/roster', {'roster': text, 'proofs': proofs})
    assert roster() == text


def taking(dee, eli, gus):
    """Gus replaces Fay."""
    vault, other = roster()['vaults'][:2]
    ok('a caller without a key gets no backup', post(vault, '/v1/backup', MANIFEST).get('code') == 'denied')
    after = {'after': post(vault, '/v1/backup', MANIFEST, 'ann')['pages'][0]['header']}
    ok('a member goes on with their own', 'pages' in post(vault, '/v1/backup', after, 'ann'))
    ok("but not with another's", post(vault, '/v1/backup', after, 'ben').get('code') == 'backup-expired')
    ok('or at another vault', post(other, '/v1/backup', after, 'ann').get('code') == 'backup-damaged')
    appoint(dee, eli, gus)
    ok('or once the custodians have changed', post(vault, '/v1/backup', after, 'ann').get('code') == 'backup-expired')
    with desks.paused([v['vault_id'] for v in roster()['vaults'][2:]]):
        ok('without witnesses nothing leaves a vault', 'parts' not in post(vault, '/v1/backup', MANIFEST, 'ann'))
    until(lambda: ann('constellation', 'status').returncode == 0)
    stop(other['vault_id'])
    done = ann('constellation', 'backup', 'partial')
    ok('a backup without one vault says so', done.returncode == 3 and '3 of 4 vaults' in done.stderr, said(done))
    refused('and so does its verification', verify('partial'), 'BACKUP_PARTIAL', other['vault_id'])
    pleiad('dev', 'up')


def successors(dee, path):
    first, second = (lines(file) for file in files(path)[:2])
    to = next(s['to'] for s in roster()['successors'] if s['from'] == first[0]['parts']['statement']['vault_id'])
    vault = next(v for v in roster()['vaults'] if v['vault_id'] == to)
    part = {'holder': roster()['custodians'][0]['key'], 'hybrid': False, 'sealed': desks.b64u(bytes(range(80))),
            'not_after': desks.http(vault['endpoint'], '/v1/import-key')['import_key']['statement']['not_after']}
    for name, route, body, code in [
        ('a vault takes no part of a backup that it does not succeed', 'part', {'part': part, 'parts': second[0]},
         'backup-successor'),
        ('nor a false part', 'part', {'part': part, 'parts': first[0]}, 'unlock-part'),
        ('nor a page before it has the key', 'page', first[1], 'backup-closed'),
    ]:
        answer = post(vault, '/v1/restore/' + route, body)
        ok(name, answer.get('code') == code, answer)

    accepted = roster()['vault_profiles']
    others = copy.deepcopy(accepted)
    for measurements in (profile['measurements'] for profile in others):
        for name, values in measurements.items():
            measurements[name] = ['1' * len(value) for value in values]
    enact(vault_profiles=others)
    refused('a build that the roster does not accept gets no part', recover(dee), 'PROFILE', 'nothing was sent')
    enact(vault_profiles=accepted)


def test():
    dee, eli, fay = deploy()
    gus = Custodian('Gus')
    create('signing', 'ed25519', '--replicas', '3')
    split('secret')
    split('reshared')
    format_disk()
    signed, old = signature('signing'), backup('old')
    shutil.copytree('.pleiad/keys', 'stale-keys')
    pleiad('key', 'reshare', '--key', 'secret')
    taking(dee, eli, gus)
    path = backup()
    pleiad('key', 'reshare', '--key', 'reshared')
    luks('reshare', '--grant', 'disk.json').check_returncode()
    desks.does('ben', 'key', 'list')
    for name in 'secret.key', '.records/secret':  # Ann's desk has missed the first reshare
        shutil.copy('stale-keys/' + name, '.pleiad/keys/' + name)
    for name in os.listdir('.pleiad/keys'):
        if name.startswith('secret.key.'):
            os.remove('.pleiad/keys/' + name)

    lose(list(vaults()), dee, eli, fay, gus)
    refused('a former custodian has no part of a later backup', recover(fay), 'UNLOCK_HOLDER')
    refused('nor a new one of an earlier backup', recover(gus, old), 'UNLOCK_HOLDER')
    refused('a partial backup is refused', recover(dee, 'partial'), 'BACKUP_PARTIAL', '--force')
    successors(dee, path)
    ok('none of that has reached a vault', untouched(), statuses())
    recover(fay, old)
    done = recover(gus)
    ok('parts of two backups do not add up', done.stdout.count('1 of 2 parts') == 4, said(done))
    shutil.copytree(path, 'worn')
    os.remove('worn/backup.json')
    os.truncate(files('worn')[0], 5000)
    done = recover(dee, 'worn', '--force')
    ok('those of one do, also from what is intact of a damaged copy', done.stdout.count('restored in') == 3 and
       done.stderr.count('BACKUP_PARTIAL') == 2, said(done))
    refused('a restore is not confirmed in part', ann('constellation', 'confirm', *BEN), 'further custodians')
    done = recover(dee)
    ok('an intact copy completes it', done.stdout.count('restored in') == 4, said(done))
    refused('a vault restores no second backup', recover(dee, old), 'BACKUP_RESTORED')

    reviewed = ann('constellation', 'confirm', '--out', 'unused.json')
    enact(restored=[{'date': '2030-01-01T00:00:00Z', 'log_size': status['log_size'], 'vault_id': vault['vault_id']}
                    for vault, status in zip(roster()['vaults'], statuses())])
    pleiad('dev', 'down')
    pleiad('dev', 'up')
    done = ann('key', 'unfreeze', '--all', '--yes')
    ok('a roster with a false date unfreezes nothing', not any(status['confirmed'] for status in statuses()) and
       not signature('signing') and 'constellation confirm' in said(done), said(done))
    done = ann('constellation', 'confirm', *BEN)
    ok('the true one does', done.returncode == 0 and signature('signing') == signed, said(done))
    ok("a desk's outdated descriptor gives way to the backup's", recovers('secret', fresh_desk('laptop')) and
       recovers('secret'), said(reviewed), said(done))
    ok('a secret that was reshared after the backup opens by its name', "backup's shares again" in reviewed.stderr and
       recovers('reshared') and recovers('reshared', 'laptop'), said(reviewed))
    done = desks.at('ben', 'repair', '--all')
    ok('and a desk that knew the newer shares follows', done.returncode == 0 and
       read('.pleiad/ben/keys/reshared.key') == read('.pleiad/keys/reshared.key'), said(done))
    refused('a disk that was reshared after the backup names the remedy', luks('open'), 'luks set-descriptor')
    ok('and so does the restore', 'luks set-descriptor' in reviewed.stdout + reviewed.stderr, said(reviewed))
    refused("it takes no other secret's descriptor", luks('set-descriptor', '.pleiad/keys/secret.key'))
    done = [luks('set-descriptor', *glob.glob('disk.img.token0.retired-*')), luks('open')]
    ok('but opens with its retired one', not any(d.returncode for d in done), *map(said, done))


play(test, end)
