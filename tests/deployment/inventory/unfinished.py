#!/usr/bin/python3
"""The shares of an interrupted first split are accounted for, and each remedy that the status names works."""
import base64
import json
import os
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


def split(team, name, *options, env=None):
    return team.at('cy', 'key', 'split', '--name', name, *options, input='a secret', env=env)


def format_disk(team, name, *options, env=None):
    return team.at(APP, 'luks', 'format', '--grant', policy('disk'), '--name', name, '--size', '17', *options,
                   name + '.img', env=env)


def delete(team, name):
    """The command also reports the refusal of each vault that has no active share."""
    command = 'key', 'delete', '--key', name
    done = team.at('ann', *command, *team.approval('ann', *command))
    ok(f'the quorum deletes {name}', not names(team, name) and not team.status()['unaccounted'], said(done))


def secrets(team):
    split(team, 'one', env=kill(ACTIVATION, 3))
    ok('a killed split is accounted for', not team.status()['unaccounted'] and advises(team, 'has not finished'))
    ok('its command discards it', split(team, 'one').returncode == 0 and not advises(team, 'has not finished'))
    ok('and leaves no unaccounted copy', not team.status()['unaccounted'])
    split(team, 'two', env=kill(ACTIVATION, 2))
    split(team, 'two')
    ok('a discarded split costs no tolerance', advises(team, 'discarded split') and team.status()['may_fail'] == 1)
    team.does('cy', 'key', 'reshare', '--key', 'two')
    delete(team, *names(team, 'two.unfinished-'))
    ok('and the secret stays', team.does('cy', 'key', 'recover', '--key', 'two') == 'a secret')
    split(team, 'three', env=kill(CARDS))
    ok('a recorded secret is only one item', names(team, 'three') == ['three'])
    ok('its command can be repeated once', split(team, 'three').returncode == 0)
    ok('and then the name is taken', 'NAME_TAKEN' in said(split(team, 'three')))


def removal(team):
    split(team, 'all', '-k', '2', '-n', '2', env=kill(ACTIVATION, 2))
    with open(team.folder('cy') + '/keys/all.key.journal') as journal:
        holder = json.loads(journal.readline())['vault_id']
    done = team.at('ann', 'constellation', 'add', '--yes', Host(5).endpoint, '--replace', holder, *team.quorum())
    ok('a vault stays if a split may yet depend on it',
       done.returncode and f'{names(team, "all")[0]} would be lost' in said(done), said(done))


def disks(team):
    format_disk(team, 'gone', env=kill(ACTIVATION, 3))
    ok("a disk's unfinished split has a remedy", advises(team, 'if it is in use'))
    delete(team, *names(team, 'disk/gone'))
    format_disk(team, 'again', env=kill(ACTIVATION, 3))
    discarded = write('discarded.key', read('again.img.pleiad.new'))
    format_disk(team, 'again')
    ok('a repeated format ends the problem', not advises(team, 'has not finished'))
    time.sleep(LEASE_S)
    team.does('ann', 'repair', '--all')
    ok('and its disk opens', team.at(APP, 'luks', 'open', 'again.img').returncode == 0)
    team.does('ann', 'key', 'track', discarded, '--name', 'clone')
    ok('tracking makes discarded shares an ordinary item', advises(team, 'clone: in the vault'))


def false_stage(team):
    format_disk(team, 'used', '--descriptor', 'used.key')
    text = read('used.key')
    fields = b'tracked', b'forged', text.encode()
    payload = bytes(32) + b''.join(struct.pack('>I', len(field)) + field for field in fields)
    name = 'tracked-' + base64.urlsafe_b64decode(json.loads(text)['descriptor']['split_id'] + '==').hex()
    subprocess.run([os.environ['OVERWRITE_RECORD'], team.folder('ann'), name], check=True,
                   input=payload + struct.pack('>B32xQ', ABANDONED, int(time.time())))
    ok('a record cannot make a complete split count as discarded',
       names(team, 'forged') and not names(team, 'disk/used') and not advises(team, 'discarded split'))


def test():
    if can_kill('interrupted splits', ok):
        team = Reference()
        for part in false_stage, secrets, disks, removal:
            part(team)


play(test, end)
