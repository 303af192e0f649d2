#!/usr/bin/python3
"""The shares of an interrupted first split are accounted for, and each remedy that the status names works."""
import base64
import glob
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


def by_quorum(team, *command):
    team.does('ann', *command, *team.approval('ann', *command))


def delete(team, name, is_prepared=False):
    """The command fails for a prepared share, since that could still be activated."""
    command = 'key', 'delete', '--key', name
    done = team.at('ann', *command, *team.approval('ann', *command))
    is_true = done.returncode and 'it is prepared' in said(done) if is_prepared else done.returncode == 0
    ok(f'the quorum deletes {name}', is_true and not names(team, name) and not team.status()['unaccounted'], said(done))


def former_shares(team, who, name):
    return sorted(glob.glob(f'{team.folder(who)}/keys/{name}.key.*ed-*'))


def recovers(team, who, *key):
    return team.at(who, 'key', 'recover', *key).stdout == 'a secret'


def secrets(team):
    split(team, 'one', env=kill(ACTIVATION, 3))
    status = team.status()
    ok('a killed split is accounted for, and raises no alarm',
       not status['unaccounted'] and not names(team, 'one'), status)
    ok('the status names it', 'has not finished' in advice_on(team, 'one'))
    split(team, 'one', env=kill(ACTIVATION, 4))
    ok('its command discards it', split(team, 'one').returncode == 0 and not advises(team, 'has not finished'))
    ok('and leaves no unaccounted copy', not team.status()['unaccounted'])
    files = [shutil.copy(path, f'former-{i}') for i, path in enumerate(former_shares(team, 'cy', 'one'))]
    ok('both attempts are its former shares',
       [recovers(team, 'cy', '--descriptor', path) for path in files] == [True] * 2)
    team.does('ann', 'repair', '--all')
    ok('which a repair freezes', not any(recovers(team, 'cy', '--descriptor', path) for path in files))
    ok('while the secret stays', recovers(team, 'cy', '--key', 'one'))
    team.does('ann', 'key', 'freeze', '--key', 'one')
    by_quorum(team, 'key', 'unfreeze', '--key', '*')
    ok('no unfreeze brings them back', not any(recovers(team, 'cy', '--descriptor', path) for path in files))
    by_quorum(team, 'key', 'delete', '--key', 'one')
    ok('and they are deleted with the secret', 'former copies' not in advice_on(team, 'one'), advice_on(team, 'one'))
    ok('a split is killed once it is recorded',
       split(team, 'two', env=kill('file:rename:*/.records/two')).returncode < 0 and
       names(team, 'two') and not os.path.exists(team.folder('cy') + '/keys/two.key'))
    split(team, 'two')
    ok('a recorded split is never retired',
       not former_shares(team, 'cy', 'two') and recovers(team, 'cy', '--key', 'two'))
    copy = shutil.copy(team.folder('cy') + '/keys/two.key', team.folder('cy') + '/keys/two.key.claimed-00000000')
    done = team.at('cy', 'repair', '--key', 'two')
    ok('nobody is advised to delete its present shares', 'key delete' not in said(done), said(done))
    os.remove(copy)


def many_failures(team):
    for _ in range(7):
        split(team, 'often', env=kill(ACTIVATION))
    ok('many failures do not block a name', split(team, 'often').returncode == 0)
    ok('because only a few are listed',
       len(former_shares(team, 'cy', 'often')) == 4, former_shares(team, 'cy', 'often'))


def other_member(team):
    split(team, 'taken', env=kill(ACTIVATION, 4))
    time.sleep(LEASE_S)
    team.does('ben', 'key', 'split', '--name', 'taken', input='another secret')
    files = former_shares(team, 'ben', 'taken')
    ok("another member's shares are only claimed", len(files) == 1 and '.claimed-' in files[0], files)
    ok('and that member is told that the name is taken', 'NAME_TAKEN' in said(split(team, 'taken')))
    team.does('ann', 'key', 'freeze', '--key', 'taken')
    ok('a freeze reaches them', not recovers(team, 'cy', '--descriptor', shutil.copy(files[0], 'claimed')))


def creator(team):
    """An administrator does not act on the former shares of a member who is no administrator."""
    for name, point, has_shares in ('early', 'file:rename:*/early.key.new', False), ('later', ACTIVATION, True):
        command = 'agent1', 'key', 'split', '--name', name
        killed = team.at(*command, input='a secret', env=kill(point))
        team.does(*command, input='a secret')
        done = team.at('ann', 'repair', '--key', name)
        ok(f"a repair reports a creator's {name} attempt only if it has left a share",
           killed.returncode < 0 and ('former copies' in said(done)) == has_shares, said(done))


def replacement(team, vault, *options):
    """Only writes the request."""
    return team.at('ann', 'constellation', 'add', '--yes', team.spare.endpoint, '--replace', vault, *options,
                   '--out', 'replacement')


def first_holder(team, name):
    return json.loads(read(f'{team.folder("cy")}/keys/{name}.key.new'))['descriptor']['vaults'][0]['vault_id']


def partial(team):
    split(team, 'few', env=kill(ACTIVATION, 1))
    done = replacement(team, first_holder(team, 'few'))
    ok('the shares of a killed split stop no replacement', done.returncode == 0, said(done))
    os.remove('replacement')
    done = team.at('ann', 'constellation', 'backup', 'backups')
    ok('and no backup', done.returncode == 0, said(done))
    split(team, 'few')


def application(team):
    command = APP, 'key', 'split', '--grant', policy('secret'), '--name', 'token'
    shutil.copytree(team.folder(APP), 'elsewhere')
    team.at(*command, '--dir=elsewhere', input='a token', env=kill(ACTIVATION, 4))
    time.sleep(LEASE_S)
    team.does(*command, input='a token')
    ok("another machine takes an application's unfinished split over",
       not team.status()['unaccounted'] and not advises(team, 'has not finished'))
    team.does('ann', 'repair', '--all')
    reshare = APP, 'key', 'reshare', '--key', 'token'
    ok('a reshare is killed once its split is whole',
       team.at(*reshare, env=kill('file:remove:*.key.next.journal')).returncode < 0)
    done = team.at(*reshare)
    descriptor = json.loads(read(team.folder(APP) + '/keys/token.key'))['descriptor']
    ok('its repetition switches to those shares', not done.returncode and descriptor['generation'] == 1, said(done))


def disks(team):
    format_disk(team, 'gone', env=kill(ACTIVATION, 3))
    ok("a disk's unfinished split has a remedy", advises(team, 'repeat the command that created it'))
    delete(team, *names(team, 'disk/gone'), is_prepared=True)
    format_disk(team, 'again', env=kill(ACTIVATION, 3))
    discarded = write('discarded.key', read('again.img.pleiad.new'))
    format_disk(team, 'again')
    ok('a repeated format discards it', advises(team, 'a discarded split') and not advises(team, 'has not finished'))
    time.sleep(LEASE_S)
    team.does('ann', 'repair', '--all')
    ok('and its disk opens', team.at(APP, 'luks', 'open', 'again.img').returncode == 0)
    team.does('ann', 'key', 'track', discarded, '--name', 'clone')
    ok('tracking makes discarded shares an ordinary item',
       advises(team, 'clone: in the vault') and not advises(team, 'discarded'))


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


def false_label(team):
    split(team, 'db')
    named = read(team.folder('cy') + '/keys/db.key')
    vaults = json.loads(named)['descriptor']['vaults']
    vaults[0]['handle'] = 'A' * 22
    forge(team, named, 'imitation', altered(named, vaults=vaults))
    advice = advice_on(team, 'imitation')
    ok("nobody is advised to delete a named secret's shares", advice and 'delete' not in advice, advice)
    team.does('ann', 'key', 'track', '--remove', 'imitation', '--out', 'removed.key')


def false_stage(team):
    format_disk(team, 'bare', env=kill(ACTIVATION, 2))
    text = read('bare.img.pleiad.new')
    forge(team, text, 'forged', altered(text, k=3))
    ok('a false threshold does not make shares look harmless', item(team, 'forged')['verdict'] == 'lost')
    forge(team, text, 'forged', text)
    refusals = []
    for vault in json.loads(text)['descriptor']['vaults']:  # Any two of them have activated their shares.
        done = replacement(team, vault['vault_id'])
        if done.returncode:
            refusals.append(said(done))
        else:
            os.remove('replacement')
    ok('a removal protects shares that are called discarded',
       len(refusals) == 2 and all('forged would be lost' in each for each in refusals), refusals)
    ok('they need a backup', item(team, 'forged')['not_backed_up'])
    done = team.at('ann', 'key', 'freeze', '--key', '*', '--yes')
    ok('and a freeze of everything reaches them', item(team, 'forged')['margin'] == -2, said(done))
    delete(team, 'forged', is_prepared=True)


def needed_vault(team):
    """A split that needs all of its vaults could still finish while its lease runs."""
    split(team, 'all', '-k', '2', '-n', '2', env=kill(ACTIVATION, 2))
    replacement(team, first_holder(team, 'all'))
    team.does('ben', 'approval', 'sign', 'replacement', '--yes', '--out', 'replacement.signed')
    team.does('ann', 'team', 'apply', 'replacement.signed')
    done = team.at('ann', 'constellation', 'resume')
    ok('a running split keeps a vault that it needs',
       'was not retired' in said(done) and 'unaccounted' in said(done), said(done))


def test():
    if can_kill('interrupted splits', ok):
        team = Reference()
        team.spare = Host(5)
        for part in (false_label, partial, secrets, application, disks, other_member, creator, false_stage,
                     needed_vault, many_failures):
            part(team)


play(test, end)
