#!/usr/bin/python3
"""The shares of an interrupted first split are accounted for, and each remedy that the status names works."""
import base64
import json
import os
import shutil
import struct
import subprocess
import time

from harness.killing import can_kill, kill
from harness.reference import APP, Reference, end, ok, play, policy, read, said, write
from harness.vault_host import Host

LEASE_S = 61
ABANDONED = 2  # PL_SPLIT_ABANDONED
ACTIVATION = 'send:*:POST:/v1/keys/*/activate'
CARDS = 'send:*:POST:/v1/keys/*/rebuild'


def names(team, prefix):
    return sorted(item['name'] for item in team.status()['items'] if item['name'].startswith(prefix))


def advises(team, text):
    return any(text in piece['text'] for piece in team.status()['advice'])


def advice_on(team, name):
    return ' '.join(piece['text'] for piece in team.status()['advice'] if name in piece['text'].partition(': ')[0])


def item(team, prefix):
    return next(each for each in team.status()['items'] if each['name'].startswith(prefix))


def split(team, name, *options, env=None):
    return team.at('cy', 'key', 'split', '--name', name, *options, input='a secret', env=env)


def format_disk(team, name, *options, env=None):
    return team.at(APP, 'luks', 'format', '--grant', policy('disk'), '--name', name, '--size', '17', *options,
                   name + '.img', env=env)


def delete(team, name, is_prepared=False):
    """The command fails for a prepared share, since that could still be activated."""
    command = 'key', 'delete', '--key', name
    done = team.at('ann', *command, *team.approval('ann', *command))
    is_true = done.returncode and 'it is prepared' in said(done) if is_prepared else done.returncode == 0
    ok(f'the quorum deletes {name}', is_true and not names(team, name) and not team.status()['unaccounted'], said(done))


def secrets(team):
    split(team, 'one', env=kill(ACTIVATION, 3))
    ok('a killed split is accounted for', not team.status()['unaccounted'] and advises(team, 'has not finished'))
    ok('its command discards it', split(team, 'one').returncode == 0 and not advises(team, 'has not finished'))
    ok('and leaves no unaccounted copy', not team.status()['unaccounted'])
    split(team, 'two', env=kill(ACTIVATION, 2))
    split(team, 'two')
    ok('a discarded split is an ordinary item', advises(team, 'discarded split') and team.status()['may_fail'] == 0)
    delete(team, *names(team, 'one.unfinished-'))
    team.does('cy', 'key', 'reshare', '--key', 'two')
    delete(team, *names(team, 'two.unfinished-'))
    ok('and the secret stays', team.does('cy', 'key', 'recover', '--key', 'two') == 'a secret')
    split(team, 'three', env=kill(CARDS))
    ok('a recorded secret is only one item', names(team, 'three') == ['three'])
    ok('its command can be repeated once', split(team, 'three').returncode == 0)
    ok('and then the name is taken', 'NAME_TAKEN' in said(split(team, 'three')))
    write(team.folder('cy') + '/keys/three.key.lock', '')
    ok('also if another command has left its lock', 'NAME_TAKEN' in said(split(team, 'three')))


def replacement(team, vault, *options):
    """Only writes the request."""
    return team.at('ann', 'constellation', 'add', '--yes', team.spare.endpoint, '--replace', vault, *options,
                   '--out', 'replacement')


def partial(team):
    split(team, 'few', env=kill(ACTIVATION, 1))
    ok('too few shares are neither lost nor unavailable',
       item(team, 'few')['verdict'] == team.status()['status'] == 'degraded', team.status())
    with open(team.folder('cy') + '/keys/few.key.journal') as journal:
        done = replacement(team, json.loads(journal.readline())['vault_id'])
    ok('they stop no replacement', done.returncode == 0, said(done))
    os.remove('replacement')
    done = team.at('ann', 'constellation', 'backup', 'backups')
    ok('and no backup', done.returncode == 0, said(done))
    split(team, 'few')
    delete(team, *names(team, 'few.unfinished-'))


def application(team):
    command = APP, 'key', 'split', '--grant', policy('secret'), '--name', 'token'
    shutil.copytree(team.folder(APP), 'elsewhere')
    team.at(*command, '--dir=elsewhere', input='a token', env=kill(ACTIVATION, 4))
    time.sleep(LEASE_S)
    team.does(*command, input='a token')
    team.does('ann', 'key', 'freeze', '--key', 'secret/token')
    ok("a freeze of an application's secret reaches its earlier split",
       item(team, 'secret/token.unfinished-')['verdict'] == 'suspended')


def disks(team):
    format_disk(team, 'gone', env=kill(ACTIVATION, 3))
    ok("a disk's unfinished split has a remedy", advises(team, 'pleiad key track FILE'))
    delete(team, *names(team, 'disk/gone'), is_prepared=True)
    format_disk(team, 'again', env=kill(ACTIVATION, 3))
    discarded = write('discarded.key', read('again.img.pleiad.new'))
    format_disk(team, 'again')
    ok('a repeated format ends the problem', not advises(team, 'has not finished'))
    time.sleep(LEASE_S)
    team.does('ann', 'repair', '--all')
    ok('and its disk opens', team.at(APP, 'luks', 'open', 'again.img').returncode == 0)
    team.does('ann', 'key', 'track', discarded, '--name', 'clone')
    ok('tracking makes discarded shares an ordinary item', advises(team, 'clone: in the vault'))


def split_id(text):
    return base64.urlsafe_b64decode(json.loads(text)['descriptor']['split_id'] + '==').hex()


def forge(team, replaced, label, text):
    """Overwrites the tracked record of the descriptor `replaced`, and calls its split discarded."""
    fields = b'tracked', label.encode(), text.encode()
    payload = bytes(32) + b''.join(struct.pack('>I', len(field)) + field for field in fields)
    subprocess.run([os.environ['OVERWRITE_RECORD'], team.folder('ann'), 'tracked-' + split_id(replaced)], check=True,
                   input=payload + struct.pack('>B32xQ', ABANDONED, int(time.time())))


def altered(text, **members):
    document = json.loads(text)
    document['descriptor'].update(members)
    return json.dumps(document, separators=(',', ':'), sort_keys=True)


def false_labels(team):
    split(team, 'db')
    named = read(team.folder('cy') + '/keys/db.key')
    forge(team, named, 'db.unfinished-00000000', named)
    advice = advice_on(team, 'db.unfinished-')
    ok("nobody is advised to delete a named secret's shares", 'must stay' in advice and 'delete' not in advice, advice)
    team.does('ann', 'key', 'track', '--remove', 'db.unfinished-00000000', '--out', 'removed.key')
    format_disk(team, 'used', '--descriptor', 'used.key')
    disk, label = read('used.key'), 'db.unfinished-' + split_id(named)[:8]
    forge(team, disk, label, altered(disk, name='db', split_id=json.loads(named)['descriptor']['split_id']))
    team.at('ann', 'repair', '--all')
    ok("a named secret's id hides no disk", names(team, label) and not team.status()['unaccounted'])
    team.does('ann', 'key', 'track', 'used.key', '--name', 'used')
    split(team, 'local', env=kill('file:remove:*/local.key.journal'))
    advice = ' '.join(piece['text'] for piece in team.status('cy')['advice'])
    ok('nobody is advised to delete a secret that only their folder had', 'key delete' not in advice, advice)
    split(team, 'local')


def false_stage(team):
    format_disk(team, 'bare', env=kill(ACTIVATION, 2))
    text = read('bare.img.pleiad.new')
    forge(team, text, 'forged', altered(text, k=3))
    ok('a false threshold does not make shares look harmless', item(team, 'forged')['verdict'] == 'lost')
    forge(team, text, 'forged', text)
    holder = json.loads(text)['descriptor']['vaults'][0]['vault_id']
    done = replacement(team, holder)
    ok('a removal protects shares that are called discarded',
       done.returncode and 'forged would be lost' in said(done), said(done))
    ok('they need a backup', item(team, 'forged')['not_backed_up'])
    done = team.at('ann', 'key', 'freeze', '--key', '*', '--yes')
    ok('and a freeze of everything reaches them', item(team, 'forged')['margin'] == -2, said(done))
    forced_resumption(team, holder)


def forced_resumption(team, holder):
    replacement(team, holder, '--force')
    team.does('ben', 'approval', 'sign', 'replacement', '--yes', '--out', 'replacement.signed')
    team.at('ann', 'team', 'apply', 'replacement.signed', '--force')
    done = team.at('cy', 'constellation', 'resume', '--force')
    ok('--force accepts no loss in a folder that lacks the configuration',
       done.returncode and 'was not retired' in said(done) and 'will be frozen' not in said(done), said(done))
    done = team.at('cy', 'constellation', 'resume', '--force')
    ok('until it is repeated', 'forged is lost with this change' in said(done), said(done))


def test():
    if can_kill('interrupted splits', ok):
        team = Reference()
        team.spare = Host(5)
        for part in false_labels, partial, secrets, disks, application, false_stage:
            part(team)


play(test, end)
