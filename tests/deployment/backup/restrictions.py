#!/usr/bin/python3
"""A restore undoes no restriction that anybody in it has seen, and the status says what is left to do."""
import glob
import hashlib
import json
import os
import re
import shutil
import struct
import subprocess
import sys
import time

from losses import Team
from harness import holds
from harness.constellation import holders, stop, vaults
from harness.desks import canonical
from harness.killing import can_kill, kill
from harness.reference import APP, CUSTODIANS, end, ok, play, policy, read, refused, said, until, works, write


def signs(team, key):
    return team.at('ann', 'sign', '--key', key, input='text').returncode == 0


def by_quorum(team, admin, *command):
    file = team.new_name('request')
    team.does(admin, *command, '--out', file)
    team.does('ben' if admin == 'cy' else 'cy', 'approval', 'sign', file, '--yes', '--out', file + '.signed')
    return team.at(admin, *command, '--approval', file + '.signed', *['--yes'] * ('destroy' in command))


def laptop(team, admin):
    """A folder that `pleiad dev` does not know, and so never consults."""
    return shutil.copytree(team.folder(admin), team.new_name(admin), ignore=shutil.ignore_patterns('machine-*', 'S.*'))


def lose_all(team):
    team.lose(list(vaults()))
    team.recover()


def finish(team, *options):
    shown = works('the restore is confirmed', team.confirm(*options))
    team.at('ann', 'repair', '--all')
    return shown


def problems(team, who='ann'):
    return '\n'.join(piece['text'] for piece in team.status(who)['advice'] if piece['status'] != 'ok')


def ends_well(team):
    team.follow_restore()
    team.at('ann', 'repair', '--all')
    works('all is well', team.at('ann', 'status'))


def overwrite(team, name, files, *options):
    parts = [text.encode() for file in files.items() for text in file]
    payload = struct.pack('>Q24x', 1000) + b''.join(struct.pack('>I', len(part)) + part for part in parts)
    subprocess.run([os.environ['OVERWRITE_RECORD'], team.folder('cy'), name, *options], input=payload, check=True)


def participants(team):
    """The leader's folder is empty, and only the signer's knows of the changes. Its files look old."""
    for key in 'frozen', 'narrowed', 'retired', 'rotated', 'destroyed', 'same':
        team.create('ann', key)
    team.does('ann', 'key', 'rotate', '--key', 'retired')
    team.back_up()
    cy = laptop(team, 'cy')
    team.does(cy, 'key', 'freeze', '--key', 'frozen')
    team.does(cy, 'key', 'disallow', '--key', 'narrowed', '--to', 'ann', '--op', 'sign')
    team.does(cy, 'key', 'rotate', '--key', 'retired', '--min-version', '2')
    team.does(cy, 'key', 'rotate', '--key', 'rotated', '--fresh')
    for verb in 'delete', 'destroy':
        command = 'key', verb, '--key', 'destroyed'
        team.does(cy, *command, '--yes', *team.approval(cy, *command))
    team.does(cy, 'team', 'suspend', 'agent1')
    shutil.rmtree(team.folder('ann') + '/keys')
    for file in glob.glob(cy + '/keys/*'):
        os.utime(file, (0, 0))
    lose_all(team)
    team.does('ann', 'constellation', 'confirm', '--out', 'request')
    shown = works('Cy approves', team.at(cy, 'approve', 'request', '--yes'))
    for key in 'frozen', 'narrowed', 'retired', 'destroyed':
        ok(f'the key that was {key} stays frozen', f'{key} stays frozen' in shown and not signs(team, key), shown)
    ok('an unchanged key signs', signs(team, 'same'))
    ok('the hold is listed', 'cy suspended agent1' in shown, shown)
    refused('and in force', team.at('agent1', 'kv', 'get', 'secret/'), 'suspended')
    ok('neither a signer nor a suspended agent is awaited', awaited(team) == {'ben', 'agent2', 'maintainer'},
       problems(team))
    shown = said(team.at('ann', 'key', 'rotate', '--key', 'rotated', '--fresh', '--json'))
    ok('the lost number gets no second key', re.search('"version": ?3', shown), shown)


def awaited(team):
    found = re.search('(.*): not known to have followed', problems(team))
    return set(found[1].split(', ')) if found else set()


def stale(team):
    """The leader and the signer have missed the last changes before the backup."""
    for key in 'thawed', 'widened', 'relabelled', 'reused':
        team.create('ann', key)
    team.does('ann', 'key', 'split', '--name', 'secret', input='text')
    for key in 'thawed', 'relabelled', 'secret':
        team.does('ann', 'key', 'freeze', '--key', key)
    team.status('ben')
    for who in 'ann', 'ben':
        shutil.copytree(team.folder(who) + '/keys', who + '.keys')
    time.sleep(10)
    for *command, key in (('unfreeze', 'thawed'), ('unfreeze', 'relabelled'), ('unfreeze', 'secret'),
                          ('allow', '--to=ben', '--op=sign', 'widened'), ('delete', 'reused'), ('destroy', 'reused')):
        works(f'{command[0]} {key}', by_quorum(team, 'ann', 'key', *command, '--key', key))
    team.create('ann', 'reused')
    team.back_up()
    for who in 'ann', 'ben':
        shutil.rmtree(team.folder(who) + '/keys')
        shutil.copytree(who + '.keys', team.folder(who) + '/keys', copy_function=shutil.copy)
    lose_all(team)
    for note in range(4):  # This record gets a higher version than the backup's.
        write(team.folder('ann') + '/keys/relabelled.labels', json.dumps({'labels': [str(note)]}))
        team.status()
    shown = finish(team)
    for key in 'thawed', 'widened', 'relabelled', 'reused':
        ok(f'{key} signs', signs(team, key), shown)
    works('the secret opens', team.at('ann', 'key', 'recover', '--key', 'secret'))
    ends_well(team)


def distrusted(team):
    """An agent writes the records last, so the folders that fetch them keep only their serials."""
    def retire_version(key):
        team.does('agent1', 'key', 'rotate', '--key', key)
        team.does('agent1', 'key', 'rotate', '--key', key, '--min-version', '2')

    def narrow(who, key, op):
        team.does(who, 'key', 'disallow', '--key', key, '--to', 'agents', '--op', op)

    for key in 'narrowed', 'saved', 'retired', 'pleiad.followed.ann':
        team.create('agent1', key, 'ed25519', '--policy', policy('transit'))
    team.create('ann', 'ended')
    cy = laptop(team, 'cy')
    team.at(cy, 'repair', '--all')
    stale_files = shutil.copytree(cy + '/keys', 'stale-keys')
    narrow('ann', 'saved', 'verify')
    retire_version('saved')
    for options in (), (), ('--min-version', '2'):
        team.does('ann', 'key', 'rotate', '--key', 'retired', *options)
    team.back_up()
    team.does(cy, 'key', 'rotate', '--key', 'retired', '--min-version', '3')
    for options in (), ('--min-version', '4'):
        team.does('agent1', 'key', 'rotate', '--key', 'retired', *options)
    narrow(cy, 'narrowed', 'sign')
    for file in 'saved.key.wanted', '.records/saved':
        shutil.copy(f'{stale_files}/{file}', f'{cy}/keys/{file}')
    retire_version('narrowed')
    team.does('ann', 'key', 'freeze', '--key', 'ended')
    works('a freeze ends', by_quorum(team, 'ann', 'key', 'unfreeze', '--key', 'ended'))
    team.status()
    requester, ben = laptop(team, 'ann'), laptop(team, 'ben')
    for verb in 'delete', 'destroy':
        works(verb, by_quorum(team, ben, 'key', verb, '--key', 'ended'))
    for who in team.admins:
        shutil.rmtree(team.folder(who) + '/keys', ignore_errors=True)
    lose_all(team)
    team.at('ann', 'repair', '--all')
    for folder in *(laptop(team, ben) for _ in range(5)), requester:
        team.join(folder)
        team.status(folder)
    works("a key with the name of Ann's record stops nothing",
          team.at(requester, 'constellation', 'confirm', '--out', 'request'))
    shown = works('Cy approves', team.at(cy, 'approve', 'request', '--yes'))
    ok("a higher serial without a policy does not undo the signer's", 'narrowed stays frozen' in shown, shown)
    ok("nor one with the folder's own, older minimum version", 'retired stays frozen' in shown, shown)
    ok('an earlier unfreeze does not undo a destruction', not signs(team, 'ended'), shown)
    works('an outdated policy freezes nothing', team.at('agent1', 'sign', '--key', 'saved', input='text'))


def from_laptops(team):
    """The signers have empty folders, and restore the older of two backups. Ann only runs the status."""
    def step(who, *command):
        return works(' '.join(command[:2]), team.at(who, *command, '--yes'))

    for key, kind in ('cold', 'aes256_gcm'), ('late', 'ed25519'):
        team.create('ann', key, kind)
    team.does('ann', 'key', 'freeze', '--key', 'cold')
    team.does('agent1', 'kv', 'put', 'secret/db', '--policy', policy('kv'), input='{"a": "b"}')
    team.back_up()
    older, = glob.glob('backups/2*')
    team.does('agent1', 'kv', 'put', 'secret/newer', '--policy', policy('kv'), input='{"a": "b"}')
    time.sleep(2)
    team.back_up()
    team.does('ann', 'key', 'freeze', '--key', 'late')
    team.does('ann', 'dev', 'lose', *'1234')
    lead = ('restore', older, '--team', json.loads(read(team.folder('ann') + '/team.json'))['team'],
            '--identity', team.folder('cy') + '/identity.pem')
    step('cys', *lead)
    team.does('bens', 'join', 'restore.json', '--identity', team.folder('ben') + '/identity.pem')
    step('bens', 'approve', 'restore.json')
    ok('the status names the same procedure', 'pleiad restore' in problems(team))
    for custodian in CUSTODIANS[:2]:
        step(custodian, 'restore', '--open', 'restore.json')
    step('cys', *lead)
    shown = step('bens', 'approve', 'restore.json')
    ok("Ann's freeze counts", 'late stays frozen' in shown and not signs(team, 'late'), shown)
    ok('the report has what only the newer backup has', 'LOST      secret/newer' in shown, shown)
    works('frozen keys leave nothing to repair', team.at('ann', 'repair', '--all'))
    ends_well(team)
    works('the quorum unfreezes one', by_quorum(team, 'ann', 'key', 'unfreeze', '--key', 'cold'))
    team.does('ann', 'repair', '--all')
    works('which is then repaired', team.at('ann', 'wrap', '--key', 'cold', input='data'))


def late(team):
    """Cy, the maintainer and the agents take no part."""
    agent = team.agent()
    for key in 'frozen', 'narrowed':
        team.create('ann', key)
    agent.http('POST', '/v1/transit/keys/tokens', '{"type": "ed25519"}')
    team.back_up()
    cy = laptop(team, 'cy')
    team.does(cy, 'key', 'freeze', '--key', 'frozen')
    team.does(cy, 'key', 'disallow', '--key', 'narrowed', '--to', 'ann', '--op', 'sign')
    team.does('maintainer', 'maintain', '--once')
    first = agent.http('POST', '/v1/transit/keys/tokens/rotate', '{}')[1]['data']['keys']['2']['public_key']
    lose_all(team)
    finish(team)
    until(lambda: 'agent1' not in awaited(team))
    ok('a running agent follows by itself', awaited(team) == {'cy', 'agent2', 'maintainer'}, problems(team))
    ok('the status is not well', team.at('ann', 'status').returncode == 1)
    response = agent.http('POST', '/v1/transit/keys/tokens/rotate', '{}')
    ok('a version that only the agent knew gets no second key',
       response[0] == 200 and response[1]['data']['keys'].get('2', {}).get('public_key') in (first, None), response)
    group = re.search('--group ([^ ]+)', problems(team))[1]
    overwrite(team, 'pleiad.followed.agent2', {'labels': group})
    ok("another member's record does not count", 'agent2' in awaited(team))
    team.does('ann', 'team', 'remove', '--group', group, 'agent2', *team.quorum())
    for version in '234':  # The record gets a higher serial than the freeze has.
        team.does('ann', 'key', 'rotate', '--key', 'frozen')
        team.does('ann', 'key', 'rotate', '--key', 'frozen', '--min-version', version)
    team.at('maintainer', 'maintain', '--once')
    ok('the maintainer follows, and the quorum excuses', awaited(team) == {'cy'}, problems(team))
    team.at('ann', 'repair', '--all')
    ok('what the maintainer has seen is a problem',
       'frozen, narrowed: its record has a restriction' in problems(team), problems(team))
    team.does('ann', 'key', 'freeze', '--key', 'frozen')
    works('which can also be dismissed', team.at('ann', 'key', 'unfreeze', '--key', 'narrowed'))
    works('after the last folder, all is well', team.at(cy, 'status'))
    ok('and the freeze is in force', not signs(team, 'frozen'))


def late_versions(team):
    """Cy has retired more versions than the team, which has made fewer, as many or more decisions since the backup."""
    later = {'fewer': '', 'equal': '3', 'more': '345'}
    for key in later:
        team.create('ann', key)
        for _ in range(5):
            team.does('ann', 'key', 'rotate', '--key', key)
        team.does('ann', 'key', 'rotate', '--key', key, '--min-version', '2')
    team.back_up()
    cy = laptop(team, 'cy')
    for key in later:
        team.does(cy, 'key', 'rotate', '--key', key, '--min-version', '6')
    lose_all(team)
    finish(team)
    for key, versions in later.items():
        for version in versions:
            team.does('ann', 'key', 'rotate', '--key', key, '--min-version', version)
    team.status(cy)
    team.at('ann', 'repair', '--all')
    for key in later:
        ok(f'the key with {key} decisions is frozen', not signs(team, key), problems(team))
        works('the quorum unfreezes it', by_quorum(team, 'ann', 'key', 'unfreeze', '--key', key))
        done = team.at('ann', 'sign', '--key', key, '--key-version', '5', input='text')
        ok('which retires the versions', signs(team, key) and 'retired' in done.stderr, said(done))


def late_disk(team):
    """Only Cy's laptop knows that the disk is frozen."""
    team.does(APP, 'luks', 'format', '--name', 'data', '--grant', policy('disk'), '--size', '17', 'data.img')
    team.does('ann', 'key', 'track', 'data.img', '--name', 'data')
    team.back_up()
    cy = laptop(team, 'cy')
    team.does(cy, 'key', 'freeze', '--key', 'data.img')
    lose_all(team)
    finish(team)
    works('the restore has undone the freeze', team.at(APP, 'luks', 'open', '--key', 'data', 'data.img'))
    team.status(cy)
    refused('Cy makes it again', team.at(APP, 'luks', 'open', '--key', 'data', 'data.img'), 'frozen')


def late_lease(team):
    """Cy returns while Ann has the lease of a key that Cy has frozen."""
    if not can_kill('following a restore during a lease', ok):
        return
    team.create('ann', 'frozen')
    team.back_up()
    cy = laptop(team, 'cy')
    team.does(cy, 'key', 'freeze', '--key', 'frozen')
    lose_all(team)
    finish(team)
    team.at('ann', 'key', 'rotate', '--key', 'frozen', env=kill('send:*:POST:/v1/keys/*/ceremony'))
    ok('Cy has not followed yet', re.search(r'\bcy\b.*: not known to have followed', problems(team, cy)))
    time.sleep(61)
    team.status(cy)
    ok('but does after the lease', 'cy' not in awaited(team), problems(team))
    ok('and freezes the key again', not signs(team, 'frozen') and 'frozen' not in problems(team), problems(team))


def report(team):
    team.create('ann', 'saved')
    team.back_up()
    cy = laptop(team, 'cy')
    team.create(cy, 'unsaved')
    time.sleep(1)
    team.does(cy, 'constellation', 'backup', 'newer')
    lose_all(team)
    team.does('ann', 'constellation', 'confirm', '--backup', 'newer', '--out', 'request')
    request = json.loads(read('request'))
    losses, = (document for document in request['policies'] if 'omitted' in document)
    others = [document for document in request['policies'] if document is not losses]
    for how, documents in ('changed', [{**losses, 'items': []}]), ('removed', []):
        done = team.at('ben', 'approval', 'sign', '--yes',
                       write(how, json.dumps({**request, 'policies': others + documents})))
        ok(f'nobody signs if the report is {how}', done.returncode and 'report of losses' in done.stderr, said(done))
    write('mailed', '\ufeff' + json.dumps(request, indent=1).replace('\n', '\r\n'))
    team.does('ben', 'approval', 'sign', 'mailed', '--yes', '--out', 'signed')
    shown = works('Ann stores another report', team.at('ann', 'constellation', 'confirm', '--out', 'unsigned'))
    ok('which omits the loss', 'unsaved' not in shown, shown)
    team.does('ann', 'team', 'apply', 'signed')
    team.does('ann', 'constellation', 'confirm')
    ok('the status has the signed one', 'LOST      unsaved' in team.at('ben', 'status').stdout)
    overwrite(team, re.search('--group ([^ ]+)', problems(team, 'ben'))[1], {'labels': canonical(losses)[:-1]})
    ok('its removal is a problem', 'removed the report' in problems(team, 'cy'), problems(team, 'cy'))
    team.status('ben')
    ok('until a folder gives it back', 'LOST      unsaved' in team.at('cy', 'status').stdout)
    ends_well(team)


def pinned(team):
    """A program that pins a new key during the wait does not take the name either."""
    team.create('ann', 'release')
    public = team.does('ann', 'key', 'public', '--key', 'release')
    team.back_up()
    shutil.rmtree(team.folder('ann') + '/keys')
    lose_all(team)
    team.create('cy', 'release')
    overwrite(team, 'release', {'key': read(team.folder('cy') + '/keys/release.key')}, '--pin')
    done = team.confirm()
    ok('nothing is confirmed', done.returncode and 'pinned to this name' in done.stderr, said(done))
    team.does('cy', 'constellation', 'confirm', '--force', '--out', 'forced')
    refused('nor signed', team.at('ben', 'approve', 'forced', '--yes'), 'pinned to this name')
    works('the quorum deletes the new key', by_quorum(team, 'ann', 'key', 'delete', '--key', 'release'))
    finish(team)
    works('and unfreezes the restored one', by_quorum(team, 'ann', 'key', 'unfreeze', '--key', 'release'))
    ends_well(team)
    ok('which has its name', team.does('cy', 'key', 'public', '--key', 'release') == public and signs(team, 'release'))


def lapsed(team, signer_leaves=False):
    """The backup is older than a retirement, which a roster has since ended to make room."""
    def retire(name, digest, **more):
        hold = holds.Signer(team, 'cy').hold('build', application='billing', build=name, profile=digest, **more)
        for vault in vaults().values():
            holds.deliver(vault['endpoint'], hold)

    def reads():
        return team.at(APP, 'key', 'recover', '--descriptor', 'cookie.key')

    team.does(APP, 'key', 'split', '--name=cookie', '--descriptor=cookie.key', '--grant', policy('secret'), input='a')
    works('the build reads its secret', reads())
    team.back_up()
    for verb in 'delete', 'destroy':
        works(verb, by_quorum(team, 'ann', 'key', verb, '--descriptor', 'cookie.key'))
    team.does('ann', 'team', 'remove', '--policy', 'disk', 'secret', 'signing', 'encryption', *team.quorum())
    profile = json.loads(read(policy('secret')))['profiles']['billing-v1']
    retire('billing-v1', hashlib.sha256(canonical(profile).encode()).hexdigest(),
           date=time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(time.time() - 31 * 24 * 3600)))
    for number in range(64):
        retire(f'recent-{number}', os.urandom(32).hex())
    shown = said(team.at('ann', 'team', 'add', 'guest=' + team.join('guest'), *team.quorum()))
    ok('the retirement lapses', 'END the old retirement of the build billing-v1' in shown, shown)
    if signer_leaves:
        team.does('ann', 'team', 'remove', 'cy', *team.quorum())
    team.back_up('newer')
    lose_all(team)
    for who in team.admins:
        shutil.rmtree(team.folder(who) + '/holds', ignore_errors=True)
    if signer_leaves:
        done = team.confirm('--backup', 'newer')
        return ok('a person decides', done.returncode and 'former administrator' in done.stderr and
                  'is retired again' not in done.stderr, said(done))
    shown = finish(team, '--backup', 'newer')
    ok('the confirmation renews it once', shown.count('billing-v1 of billing is retired again') == 1, shown)
    refused('the build reads nothing', reads(), 'retired')


def lapsed_leaver(team):
    lapsed(team, signer_leaves=True)


def disk(team, survivors=0):
    team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', 'disk.img')
    team.back_up()
    team.does(APP, 'luks', 'reshare', 'disk.img')
    if not survivors:
        team.does('ben', 'key', 'status', '--key', 'disk.img')
    before = list(vaults())
    team.lose(before[survivors:])
    team.recover()
    finish(team)
    team.follow_restore()
    advice = problems(team)
    ok('the status says that the disk needs its earlier descriptor', 'luks set-descriptor' in advice, advice)
    name, earlier = re.search('(.*): its present shares.* remain as ([^,;]+)', advice).groups()
    if 'must unfreeze' in advice:
        works('the quorum unfreezes those shares', by_quorum(team, 'ann', 'key', 'unfreeze', '--key', earlier))
    refused('the lost shares cannot be deleted', team.at('ann', 'key', 'delete', '--key', name), 'only ones left')
    if survivors:
        stop(next(vault for vault in vaults() if vault not in before))
        done = by_quorum(team, 'ann', 'key', 'delete', '--key', name)
        ok('not even by the quorum, while a vault is silent', done.returncode and 'only ones left' in said(done),
           said(done))
        team.does('ann', 'dev', 'up')
    team.does(APP, 'luks', 'set-descriptor', 'disk.img', *glob.glob('disk.img.token0.retired-*'))
    team.does('ann', 'repair', '--give-up', '--key', name)
    ends_well(team)
    works('and the disk opens', team.at(APP, 'luks', 'open', '--test', 'disk.img'))


def stale_disk(team):
    for image in 'thawed.img', 'frozen.img', 'doubted.img':
        team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', image)
        team.does('ann', 'key', 'freeze', '--key', image)
        works('Ben unfreezes a disk', by_quorum(team, 'ben', 'key', 'unfreeze', '--key', image))
    team.back_up()
    team.does('ann', 'key', 'freeze', '--key', 'frozen.img')
    os.truncate(*glob.glob(team.folder('ann') + '/disks/doubted*.position'), 80)  # Only one vault has answered.
    for vault in vaults():
        stop(vault)
    ok('without vaults, the status names the restore', 'pleiad restore' in team.at('ann', 'status').stdout)
    team.does('ann', 'dev', 'up', *(f'--replace={number}' for number in '1234'))
    team.recover()
    finish(team)
    works('an earlier freeze stays undone', team.at(APP, 'luks', 'open', '--test', 'thawed.img'))
    refused("but not on one vault's word", team.at(APP, 'luks', 'open', '--test', 'doubted.img'), 'frozen')
    refused('a later one is in force', team.at(APP, 'luks', 'open', '--test', 'frozen.img'), 'frozen')


def disk_survivor(team):
    disk(team, survivors=1)


def creator(team, survives=False):
    """A creator retires a version after the backup. Any survivor has its record, but no copy."""
    team.create('agent1', 'cards', 'aes256_gcm', '--replicas=3', '--policy', policy('transit'))
    blob = team.does('agent1', 'wrap', '--key', 'cards', input='data')
    team.does('agent1', 'key', 'rotate', '--key', 'cards')
    team.status()
    team.back_up()
    team.does('agent1', 'key', 'rotate', '--key', 'cards', '--min-version', '2')
    team.lose(list(holders('cards') if survives else vaults()))
    team.recover()
    shown = finish(team)
    if survives:
        ok('the key stays frozen', 'its creator has retired versions' in shown, shown)
    else:
        team.follow_restore()
        done = team.at('agent2', 'wrap', '--key', 'cards', input='data')
        ok('the creator freezes it', done.returncode == 1 and 'frozen' in done.stderr, said(done))
        works('the quorum unfreezes it', by_quorum(team, 'ann', 'key', 'unfreeze', '--key', 'cards'))
        ends_well(team)
    done = team.at('agent2', 'unwrap', '--key', 'cards', input=blob)
    ok('the retired version decrypts nothing', done.returncode == 1, said(done), problems(team))


def creator_survivor(team):
    creator(team, survives=True)


play(lambda: globals()[sys.argv[1]](Team()), end)
