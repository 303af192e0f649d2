#!/usr/bin/python3
"""pleiad repair, as its manual describes it. With --long, 200 keys and 12 more replacements of a vault."""
import json
import os
import shutil
import sys

from harness.constellation import (PLEIAD, Agent, Application, copies, end, holders, ok, play, pleiad, read, replace,
                                   run, said, stop, stray_files, vaults, write)

LONG = '--long' in sys.argv
TYPES = ['aes256_gcm', 'ed25519', 'p256', 'secp256k1', 'hmac_sha256', 'bip32_seed', 'p384', 'rsa2048',
         'aes256_gcm_caller_iv', 'split']


def create(name, kind, *options):
    if kind == 'split':
        pleiad('key', 'split', '--name', name, '-k', '2', '-n', '4', input=name)
    else:
        pleiad('key', 'create', '--type', kind, '--name', name, *options)
    return name


def repair(*options):
    return run(PLEIAD, 'repair', *(options or ['--all']))


def files():
    return {name: read('.pleiad/keys/' + name) for name in os.listdir('.pleiad/keys')}


def forget(name):
    for file in files():
        if file.startswith(name + '.key'):
            os.remove('.pleiad/keys/' + file)


def lost_vault():
    names = [create(f'key{i}', TYPES[i % len(TYPES)]) for i in range(200 if LONG else len(TYPES))]
    pleiad('key', 'import', '--type', 'hmac_sha256', '--name', 'imported', '--format', 'hex',
           write('key.hex', 'a7' * 32))
    names += ['imported', create('data', 'aes256_gcm'), create('signer', 'ed25519')]
    application = Application(Agent('agent'))
    lost = holders('data')[0]
    harmed = {name for name in names if lost in holders(name)}
    replace(lost)
    ok('the drill finds the loss', run(PLEIAD, 'drill', '--all').returncode != 0)
    before = files()
    planned = {json.loads(line)['key'] for line in repair('--all', '--dry-run', '--json').stdout.splitlines()}
    ok('a dry run names the keys, and changes nothing', planned == harmed and files() == before, planned ^ harmed)
    done = repair()
    ok('one command repairs them', done.returncode == 0 and f' {len(harmed)} repaired' in done.stdout, said(done))
    ok('every key has its copies again', all(
        set(holders(name)) <= set(vaults()) and len(holders(name)) >= 3 for name in names))
    ok('the drill passes', run(PLEIAD, 'drill', '--all').returncode == 0)
    ok('the secret is the same', pleiad('key', 'recover', '--key', 'key9') == 'key9')
    ok('no stray file is left', not stray_files(), stray_files())
    before = files()
    ok('a second repair does nothing', f'{len(names)} as wanted' in repair().stdout and files() == before)
    ok('the application has failed no call', application.goes_on(), application.failures[:3])
    application.end()
    for name in names[len(TYPES):-2]:
        forget(name)


def missed_changes():
    create('late', 'aes256_gcm')
    stop(holders('late')[0])
    run(PLEIAD, 'key', 'rotate', '--key', 'late')
    done = repair('--key', 'late')
    ok('a silent vault is named', done.returncode == 3 and holders('late')[0][:8] in done.stdout, said(done))
    pleiad('dev', 'up')
    ok('it catches up when it returns',
       repair('--key', 'late').returncode == 0 and [v['version'] for v in copies('late')] == [2] * 3)
    stop(holders('late')[0])
    run(PLEIAD, 'key', 'freeze', '--key', 'late')
    pleiad('dev', 'up')
    ok('and gets the freeze that it missed',
       repair('--key', 'late').returncode == 0 and [v['state'] for v in copies('late')] == ['frozen'] * 3)


def left_to_a_person():
    create('single', 'ed25519', '--vault', holders('late')[0])
    replace(holders('late')[0])
    done = repair()
    left = {line.split(': ')[1]: line for line in done.stdout.splitlines() if line.startswith('left: ')}
    ok('a frozen key is not copied, and a lost key is reported',
       done.returncode == 1 and set(left) == {'late', 'single'} and 'unfreeze' in left['late']
       and 'RECOVER_FEW' in left['single'], said(done))
    done = run(PLEIAD, 'key', 'unfreeze', '--key', 'late')
    ok('the remedy works although the successor is empty', done.returncode == 0, said(done))
    forget('single')
    ok('and the repair then finishes', repair().returncode == 0)


def former_copy():
    source = holders(create('moved', 'ed25519', '--replicas', '1'))[0]
    target = min(set(vaults()) - {source})
    pleiad('profile', 'stage', '--key', 'moved', '--vault', '--name', 'now', '.pleiad/vaults.profile')
    pleiad('profile', 'review', '--key', 'moved', '--out', 'review.json', 'now')
    pleiad('profile', 'promote', '--key', 'moved', '--reviewed', 'review.json', 'now')
    pleiad('key', 'hand-over', '--key', 'moved', '--from', source, '--to', target)
    done = repair('--key', 'moved')
    ok("one vault's word does not delete a former copy", done.returncode == 1 and 'former copy' in done.stdout
       and 'done:' not in done.stdout, said(done))
    pleiad('key', 'replicate', '--key', 'moved', '--replicas', '2', '--update-policy')
    done = repair('--key', 'moved')
    ok('the word of two does', done.returncode == 0 and source[:8] in done.stdout, said(done))


def foreign_record():
    """Whoever can write to the folder must not be able to make the owner's repair act for them."""
    path = '.pleiad/keys/late.key.wanted'
    shutil.copy(path, 'genuine')
    record = json.loads(read(path))
    record['wanted'].update(state='delete', state_due=holders('late')[1:])
    for name, forged in ('an altered', record), ('an unsigned', {k: v for k, v in record.items() if k != 'signature'}):
        write(path, json.dumps(forged))
        done = repair('--key', 'late')
        ok(f'{name} record deletes nothing', 'done:' not in done.stdout
           and ('late.key.wanted' in said(done)) == ('signature' in forged), said(done))
    shutil.copy('genuine', path)
    ok('the key is active', [v['state'] for v in copies('late')] == ['active'] * 3)


def many_replacements():
    for name in [file[:-4] for file in files() if file.endswith('.key') and file not in ('data.key', 'key9.key')]:
        forget(name)
    failures = []
    for _ in range(12):
        replace(min(holders('data'), key=lambda v: vaults()[v]['number']))
        done = repair()
        failures += [said(done)] if done.returncode else []
    ok('repairs follow a series of replacements', not failures, *failures[:2])
    policy = json.loads(pleiad('policy', 'render', '--key', 'data', '--json'))[0]['policy']
    ok('the policy collects no vault profiles', len(policy['vault_profiles']) == 1, policy)


def test():
    pleiad('dev', 'up', '--sole-owner', '--threshold', '1', '--replicas', '3')
    lost_vault()
    missed_changes()
    left_to_a_person()
    former_copy()
    foreign_record()
    if LONG:
        many_replacements()


play(test, end)
