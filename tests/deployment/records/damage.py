#!/usr/bin/python3
"""Damage to a member's folder stays there: in each kind of file that a record carries, and in the instance id."""
import json
import re
from pathlib import Path

from harness.reference import HOME, Reference, end, ok, play, read, run, said, works, write

TABLE = Path(__file__).resolve().parents[3] / 'client/store/files.def'
SUFFIXES = re.findall(r'^KEY_FILE\(\w+, "(.*)", true', TABLE.read_text(), re.M)
# An empty file of this kind is a valid lock.
MAY_BE_EMPTY = {'key.replicate'}


def files(who):
    """The files of the key that a record can carry."""
    return {file.name: file.read_bytes() for file in Path(HOME, who, 'keys').glob('orders.*')
            if file.name[len('orders.'):].rstrip('0123456789') in SUFFIXES}


def add_agents_files(team):
    keys = Path(HOME, 'cy/keys')
    run('openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=orders', '-keyout', 'unused.pem',
        '-out', keys / 'orders.crt').check_returncode()
    (keys / 'orders.id').write_bytes(b'0A1b\r\n')
    (keys / 'orders.labels').write_bytes('\ufeff{\r\n  "labels2": ["\u00e9"]\r\n}\r\n'.encode())
    (keys / 'orders.transit').write_text('{"auto_rotate_period": 3600}')
    team.does('cy', 'status')


def damaged_files(team):
    team.does('cy', 'key', 'create', '--type', 'aes256_gcm', '--name', 'orders')
    team.does('cy', 'key', 'rotate', '--key', 'orders')
    add_agents_files(team)
    intact = files('cy')
    team.does('ben', 'status')
    ok('files that a person has saved reach the team', files('ben') == intact and len(intact) == 6, sorted(intact))
    for suffix in SUFFIXES:
        # A folder reads a former descriptor only if the record has had it, or a command has just written it.
        is_former = suffix.endswith('-')
        file = Path(HOME, 'cy/keys', 'orders.' + suffix + '00000000' * is_former)
        whole = intact.get(file.name, b'{"a": 1}')
        damages = {'is cut': whole[:len(whole) // 2], 'has a changed byte': b'?' + whole[1:].replace(b'M', b'?', 1)}
        for how, damaged in (damages if suffix in MAY_BE_EMPTY else {**damages, 'is empty': b''}).items():
            file.write_bytes(damaged)
            done = team.at('cy', 'status')
            if is_former:
                file.unlink()
            ok(f'orders.{suffix} {how}, and gives way to the record', files('cy') == intact, said(done))
        team.does('ben', 'status')
        ok('and the team has noticed nothing', files('ben') == intact, sorted(files('ben')))
    kept = [file.read_bytes() for file in Path(HOME, 'cy/keys').glob('orders.id.kept-*')]
    ok('a damaged file is set aside', b'0A1' in kept, kept)


def damaged_instance(team):
    team.does('agent1', 'kv', 'put', 'secret/db', input='{"password": "a"}')
    anchor = json.loads(read(HOME + '/agent1/team.json'))
    anchor['instance_id'] = 'AB'[anchor['instance_id'][0] == 'A'] + anchor['instance_id'][1:]
    for who in 'agent1', 'cy':
        write(f'{HOME}/{who}/team.json', json.dumps(anchor, separators=(',', ':')))
    for who, *command in (('agent1', 'kv', 'get', 'secret/db'), ('agent1', 'kv', 'put', 'secret/db'),
                          ('agent1', 'kv', 'get', 'secret/'), ('cy', 'status'), ('cy', 'repair', '--all'),
                          ('cy', 'key', 'create', '--type', 'ed25519', '--name', 'new')):
        done = team.at(who, *command, input='{"password": "b"}')
        ok(' '.join(command[:3]) + ' blames the folder for its damaged instance id',
           done.returncode and 'team.json' in said(done) and 'replace the vault' not in said(done), said(done))
    team.does('cy', 'join', write('invitation.json', team.does('ann', 'team', 'invite')))
    works('a new invitation corrects it', team.at('cy', 'status'))


def test():
    team = Reference()
    damaged_files(team)
    damaged_instance(team)


play(test, end)
