#!/usr/bin/python3
"""A team's members find, change and lose nothing of its keys, with the real programs."""
import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.vault_keys import RECORDED as FROM_VAULT
from team_folders import (Agent, Application, alter, end, found, join, memory, ok, play, pleiad, read, replace, run,
                          said, stop, until, vaults, write)
from harness.killing import CHANGES, can_kill, kill

NAME, SECRET = 'release-signing-7f3a', 'database-password-91c2'


def stamps(desk):
    return {os.path.join(top, f): os.stat(os.path.join(top, f)).st_mtime_ns
            for top, _, files in os.walk(desk.file('')) for f in files}


def contents(desk):
    """Even a command that fails gives the descriptor a new time, so that an agent looks at the key again."""
    return {name: Path(name).read_bytes() for name in stamps(desk)}


def finding(ann, laptop):
    ann.create(NAME)
    ann.must('key', 'split', '--name', SECRET, '-k', '2', '-n', '3', input='the secret')
    ok('an empty folder uses a key by its name', laptop.signs(NAME) and laptop.public(NAME) == ann.public(NAME))
    ok('and recovers a secret', laptop.run('key', 'recover', '--key', SECRET).stdout == 'the secret')
    done = laptop.run('key', 'status', '--key', 'absent')
    ok('an unknown name is reported as such', 'NAME_UNKNOWN' in done.stderr, said(done))
    shutil.rmtree(laptop.file(''))
    listed = laptop.must('key', 'list')
    ok('a listing rebuilds keys/', NAME in listed and SECRET in listed and laptop.files() == ann.files(), listed,
       laptop.files(), ann.files())
    laptop.run('status')  # the folder keeps its first listing
    listed = stamps(laptop)
    laptop.must('repair', '--all')
    before = stamps(laptop)
    written = [os.path.basename(file) for file in before if before[file] != listed.get(file)]
    ok('the first repair of unchanged keys only notes that it has surveyed them', written == ['.surveyed'], written)
    done = laptop.run('repair', '--all')
    laptop.must('key', 'list')
    ok('repairing and listing unchanged keys writes nothing', done.returncode == 0 and stamps(laptop) == before,
       said(done))
    os.remove(laptop.file(NAME + '.key'))
    ok('a removed file returns', NAME in laptop.must('key', 'list'))
    app = Application(NAME)
    ok('an application with only an anchor opens a key by name', app.opened == app.sign() == 'OK', app.opened)
    ok('or learns that there is none', Application('absent').opened == 'NAME_UNKNOWN')


def following(ann, laptop):
    ann.create('mover', '--replicas', '1')
    laptop.signs('mover')
    source = ann.holders('mover')[0]
    blocking, asynchronous = Application('mover'), Application('mover')
    ann.must('key', 'hand-over', '--key', 'mover', '--from', source, '--to', next(v for v in vaults() if v != source))
    ok('a desk follows a key that another has moved', laptop.signs('mover') and
       laptop.holders('mover') == ann.holders('mover'))
    ok('so does a running application without a folder', blocking.sign() == 'OK')
    ok('even if it never blocks', until(lambda: asynchronous.sign('async') == 'OK'))
    ann.must('key', 'reshare', '--key', SECRET)
    ok('and a reshared secret', laptop.run('key', 'recover', '--key', SECRET).stdout == 'the secret')
    shutil.copy(ann.file(SECRET + '.key'), 'copy.key')
    done = ann.run('key', 'reshare', '--descriptor', 'copy.key')
    ok('a copy of a recorded descriptor cannot be reshared', done.returncode and f'--key {SECRET}' in done.stderr,
       said(done))

    first = ann.public('mover')
    ann.must('key', 'delete', '--key', 'mover')
    ann.must('key', 'destroy', '--yes', '--key', 'mover')
    ann.create('mover')
    laptop.must('key', 'list')
    ok('the name of a destroyed key is free, and other desks take the new key',
       laptop.public('mover') == ann.public('mover') != first and laptop.files('mover.key.kept-*'), laptop.files())


def racing(ann, laptop, ben):
    def race(name, *desks):
        running = [desk.start('key', 'create', '--type', kind, '--name', name) for desk, kind in desks]
        return [(p.communicate()[0], p.returncode) for p in running]

    before = len(json.loads(ann.must('key', 'list', '--json')))
    done = race('shared', (ann, 'ed25519'), (laptop, 'ed25519'))
    ok('two desks that create one name end with one key', [code for _, code in done] == [0, 0] and
       ann.public('shared') == laptop.public('shared') and
       len(json.loads(ann.must('key', 'list', '--json'))) == before + 3, done)
    done = race('typed', (ann, 'ed25519'), (laptop, 'p256'))
    ok('the loser fails if it asked for another type', sorted(code > 0 for _, code in done) == [False, True] and
       any('another type' in text for text, _ in done), done)
    done = race('personal', (ann, 'ed25519'), (ben, 'ed25519'))
    ok('or may not use the key', sorted(code > 0 for _, code in done) == [False, True] and
       any('NAME_TAKEN' in text for text, _ in done), done)


def two_desks(ann, laptop):
    ann.must('key', 'create', '--type', 'aes256_gcm', '--name', 'data')
    running = [desk.start('key', 'rotate', '--key', 'data') for desk in (ann, laptop, ann, laptop)]
    done = [(p.communicate()[0], p.returncode) for p in running]
    versions = {v['version'] for v in json.loads(ann.must('drill', '--key', 'data', '--json'))['vaults']}
    ok('rotations from two desks take turns', versions == {1 + sum(code == 0 for _, code in done)} != {1} and
       all(code == 0 or 'DESCRIPTOR_BUSY' in text for text, code in done), done, versions)


def local_files(ann, laptop):
    ann.must('key', 'create', '--type', 'ed25519', '--name', 'adopted', '--descriptor', 'adopted.key')
    shutil.copy('adopted.key', ann.file('adopted.key'))
    write(ann.file('adopted.id'), '0102\n')
    ann.must('key', 'list')
    ok('files that only one folder has are uploaded', laptop.signs('adopted') and
       read(laptop.file('adopted.id')) == '0102\n')
    write(ann.file('adopted.id'), '03\n')
    write(laptop.file('adopted.id'), '04\n')
    ann.must('key', 'list')
    laptop.must('key', 'list')
    ok('of two changes the later gives way, and is kept', read(laptop.file('adopted.id')) == '03\n' and
       [read(laptop.file(f)) for f in laptop.files('adopted.id.kept-*')] == ['04\n'], laptop.files())

    ann.must('key', 'create', '--type', 'ed25519', '--name', 'adopted', '--descriptor', 'other.key')
    shutil.copy('other.key', laptop.file('adopted.key'))
    os.remove(laptop.file('.records/adopted'))
    done = laptop.run('key', 'unfreeze', '--key', 'adopted')
    ok('a record that names another key is refused', done.returncode and 'RECORD_OTHER_KEY' in done.stderr and
       'out of the folder' in done.stderr and read(laptop.file('adopted.key')) == read('other.key'), said(done))
    os.remove(laptop.file('adopted.key'))
    ok('until the desk gives up its own', laptop.public('adopted') == ann.public('adopted'))
    shutil.copy('other.key', ann.file('adopted.key'))
    ann.must('key', 'list')
    ok('a descriptor that was replaced by hand does not replace the record',
       read(ann.file('adopted.key')) == read(laptop.file('adopted.key')) and ann.files('adopted.key.kept-*'))


def creators(ann, ben):
    ben.create('bens')
    file = json.loads(read(ben.file('bens.key.wanted')))
    file['wanted'].update(state='delete', state_due=ben.holders('bens'))
    write(ben.file('bens.key.wanted'), json.dumps(file, sort_keys=True, separators=(',', ':')))
    shutil.copy(ben.file('bens.key'), ben.file('bens.key.removed-00000000'))
    ben.must('key', 'list')
    done = ann.run('repair', '--key', 'bens')
    ok("a creator's record makes no administrator delete", 'no administrator recorded' in done.stdout and
       'delete' not in read(ann.file('bens.key.wanted')) and ann.files('bens.key.claimed-*') and
       {v['state'] for v in json.loads(ann.must('drill', '--key', 'bens', '--json'))['vaults']} == {'active'},
       said(done), ann.files('bens*'))
    os.remove(ann.file(ann.files('bens.key.claimed-*')[0]))
    ann.must('key', 'list')
    done = ben.run('key', 'reshare', '--key', SECRET)
    ok("nor can a creator change another member's", done.returncode and ben.holders(SECRET) == ann.holders(SECRET),
       said(done))


def restores(one, two):
    made = json.loads(read(FROM_VAULT))['aes']
    old = {'ciphertext': made['results'][2], 'associated_data': 'cm93'}
    for name in 'abc':
        with ThreadPoolExecutor() as pool:
            encrypted = pool.submit(two.put, f'encrypt/raced-{name}', plaintext='dGV4dA==')
            status, _ = one.put(f'restore/raced-{name}', backup=made['backup'])
        text = encrypted.result()[1].get('ciphertext')
        ok('a restore that races with the creation of its key leaves every ciphertext readable', all(
            (not text or agent.put(f'decrypt/raced-{name}', ciphertext=text)[0] == 200)
            and (status != 200 or agent.put(f'decrypt/raced-{name}', **old)[0] == 200) for agent in (one, two)),
           status, encrypted.result())
    one.put('restore/moved', backup=made['backup'])
    before, _ = two.put('decrypt/moved', **old)
    one.put('keys/moved/config', min_decryption_version=4)
    ok("an agent follows the other's retirement of Vault's versions", before == 200
       and until(lambda: 'retired' in str(two.put('decrypt/moved', **old))))


def agents(ann, laptop):
    one, two = (Agent(name, env={**os.environ, **desk.env}) for name, desk in (('one', ann), ('two', laptop)))
    one.put('keys/orders', derived=True)
    status, data = one.put('encrypt/orders', plaintext='dGV4dA==', context='Yw==')
    opened = two.put('decrypt/orders', ciphertext=data.get('ciphertext'), context='Yw==')
    ok("an agent finds another's key and its settings", opened == (200, {'plaintext': 'dGV4dA=='}), data, opened)
    one.put('keys/later')
    ok('and lists it', until(lambda: 'later' in two.get('keys?list=true')[1]['keys']))
    one.put('keys/later/config', deletion_allowed=True)
    two.put('keys/later/config', min_encryption_version=1)
    one.put('keys/later/config', deletion_allowed=False)
    refusal = two.http('DELETE', '/v1/transit/keys/later')
    ok('it deletes no key that the other has just protected', 'not allowed' in str(refusal), refusal)
    two.put('keys/later/config', deletion_allowed=True)
    deleted = one.http('DELETE', '/v1/transit/keys/later')
    ok('until it is deleted', until(lambda: 'later' not in two.get('keys?list=true')[1]['keys']), deleted)
    restores(one, two)
    ok('both agents end cleanly', one.stop() and two.stop(), read(one.log), read(two.log))


def faulty_vaults(ann, laptop):
    if os.geteuid():
        return ok("what a vault's memory holds # SKIP only root may look into a hardened process", True)
    for vault in vaults():
        images = [data for _, data in memory(vault)]
        images += [open(os.path.join(top, f), 'rb').read() for top, _, files in os.walk('.pleiad') for f in files
                   if f'vault-{vaults()[vault]["number"]}' in top and os.path.isfile(os.path.join(top, f))]
        ok(f"vault {vaults()[vault]['number']} has no key's name", any(bytes.fromhex(vault) in i for i in images) and
           any(i.startswith(b'PLROOT') for i in images) and
           not any(name.encode() in image for image in images for name in (NAME, SECRET)))
    first, *others = vaults()
    shutil.rmtree(laptop.file(''))
    ok('one altered record is outvoted', alter(NAME, first) and laptop.signs(NAME))
    os.remove(ann.file('.records/.plain'))  # A folder lists unchanged records only once a day.
    done = ann.run('repair', '--all')
    ok('and replaced by a repair that lists all records', done.returncode == 0 and 'records' in done.stdout, said(done))
    before = contents(laptop)
    for vault in vaults():
        alter(NAME, vault)
    done = laptop.run('key', 'unfreeze', '--key', NAME)
    ok('a record that every vault has altered is refused, and changes nothing', done.returncode and
       'RECORD_ALTERED' in done.stderr and contents(laptop) == before and laptop.signs(NAME), said(done))
    for vault in vaults():
        alter(NAME, vault)


def no_majority(ann, laptop):
    survivor = laptop.holders(NAME)[0]
    for vault in set(vaults()) - {survivor}:
        stop(vault)
    ok('one vault serves a key that the folder knows', laptop.signs(NAME))
    shutil.rmtree(ann.file(''))
    done = ann.run('key', 'public', '--key', NAME)
    ok('but cannot say which key has a new name', 'RECORD_FEW' in done.stderr, said(done))
    done = laptop.run('key', 'delete', '--key', NAME)
    ok('but without a majority nothing is changed', 'RECORD_FEW' in done.stderr and laptop.signs(NAME), said(done))
    laptop.run('key', 'freeze', '--key', NAME)
    ok('except by a freeze', not laptop.signs(NAME))
    pleiad('dev', 'up')
    laptop.must('key', 'list')
    ann.must('repair', '--key', NAME)
    ok('which another desk finishes later', not ann.signs(NAME))
    ann.must('key', 'unfreeze', '--key', NAME)


def leases(ann, laptop):
    """The command is killed at ever later moments, until it has taken the lease."""
    if not can_kill('the lease of a desk that has crashed', ok):
        return
    for moment in range(1, 60):
        ann.run('key', 'rotate', '--key', 'data', env=kill(CHANGES, moment))
        done = laptop.run('key', 'replicate', '--key', 'data')
        if done.returncode:
            break
    ok('the lease of a desk that has crashed keeps others out', 'its lease ends in' in done.stderr, said(done))
    ok('but not from using the key', laptop.run('wrap', '--key', 'data', '--json', input='x').returncode == 0)
    ann.must('key', 'rotate', '--key', 'data')
    ok('and the same folder takes it over', laptop.run('key', 'replicate', '--key', 'data').returncode == 0)


def rollback(ann, laptop):
    pleiad('dev', 'down')
    folders = [f for f in os.listdir('.pleiad') if f.startswith('vault-') and os.path.isdir('.pleiad/' + f)]
    run('tar', '-cSf', 'before.tar', '-C', '.pleiad', *folders)
    pleiad('dev', 'up')
    write(laptop.file(NAME + '.id'), '05\n')
    laptop.must('key', 'list')
    pleiad('dev', 'down')
    for folder in folders:
        shutil.rmtree('.pleiad/' + folder)
    run('tar', '-xpf', 'before.tar', '-C', '.pleiad')
    pleiad('dev', 'up')
    done = laptop.run('key', 'unfreeze', '--key', NAME)
    ok('vaults that were set back are refused', 'RECORD_ROLLBACK' in done.stderr and laptop.files(NAME + '.id'),
       said(done))
    done = laptop.run('repair', '--all', '--accept-loss')
    ann.must('key', 'list')
    ok('until the desk with the newer record accepts that', ann.files(NAME + '.id'), said(done))


def new_vaults(ann, laptop):
    public = ann.public(NAME)
    for vault in list(vaults()):
        replace(vault)
        done = laptop.run('repair', '--all')
    fresh = join('fresh')
    ok('after every vault was replaced, a new folder has the keys', fresh.public(NAME) == public and fresh.signs(NAME)
       and fresh.run('key', 'recover', '--key', SECRET).stdout == 'the secret', said(done))
    ok('and an old one follows them', ann.signs(NAME) and ann.run('key', 'recover', '--key', SECRET).returncode == 0)


def test():
    ann = found('-n', '4')
    laptop, ben = join('laptop'), join('ben', 'creator')
    finding(ann, laptop)
    racing(ann, laptop, ben)
    two_desks(ann, laptop)
    faulty_vaults(ann, laptop)
    following(ann, laptop)
    local_files(ann, laptop)
    creators(ann, ben)
    agents(ann, laptop)
    no_majority(ann, laptop)
    leases(ann, laptop)
    rollback(ann, laptop)
    new_vaults(ann, laptop)


play(test, end)
