#!/usr/bin/python3
"""The maintainer's savings lose nothing, and a slow backup does not hold up a repair."""
import glob
import json
import os
import time
from pathlib import Path

from harness.maintainer import Service, eventually
from harness.reference import Reference, end, ok, play, said, write

CHECKPOINT_S, REST_S = 65, 20


def create(team, name):
    team.does('ben', 'key', 'create', '--type=p256', '--name', name)


def inventories(team):
    """An inventory rewrites the folder's listing of the secrets if any of them has changed."""
    listing = Path(team.folder('maintainer'), 'keys/.records/.guarded')
    team.does('agent1', 'kv', 'put', 'secret/first', input='{"a": "b"}')
    service = Service(team, '--archive=archive')
    service.await_passes(2)
    time.sleep(CHECKPOINT_S + REST_S)
    before = listing.read_bytes()
    team.does('agent1', 'kv', 'put', 'secret/second', input='{"a": "b"}')
    time.sleep(CHECKPOINT_S + REST_S)
    ok('a write of a secret causes no inventory', listing.read_bytes() == before, service.log())
    create(team, 'named')
    ok('a new key does', eventually(lambda: listing.read_bytes() != before), service.log())
    for _ in range(3):
        team.does('ben', 'sign', '--key=named', input='text')
    time.sleep(2 * CHECKPOINT_S + REST_S)
    ok('the archive has its name', any('named' in path.read_text() for path in Path('archive/keys').iterdir()))
    service.kill()


def forge_last_note():
    """Alters the log's signature in a file's last page, and returns its line."""
    file = next(file for file in glob.glob('archive/*/*.jsonl') if len(Path(file).read_text().splitlines()) > 2)
    lines = Path(file).read_text().splitlines()
    signature = json.loads(lines[-1])['checkpoint'].split('\n\n')[1].split()[2]
    forged = signature[:20] + ('B' if signature[20] == 'A' else 'A') + signature[21:]
    lines[-1] = lines[-1].replace(signature, forged)
    write(file, '\n'.join(lines) + '\n')
    return len(lines)


def receipts(team):
    def read():
        return team.at('ann', 'audit', 'read', '--all', '--archive=archive')

    ok('the archive verifies', read().returncode == 0)
    line = forge_last_note()
    done = read()
    ok('the reader refuses exactly that line',
       done.returncode != 0 and f'does not verify from line {line} on' in said(done), said(done))


def repair_during_upload(team):
    service = Service(team, '--backup=backups', '--after=touch begun; until test -e finish; do sleep 1; done')
    ok('an upload is under way', eventually(lambda: os.path.exists('begun')), service.log())
    for number in '1', '2':  # one of them has a replica
        team.does('ann', 'dev', 'up', '--replace', number)
        ok(f'the keys are repaired meanwhile, after replacement {number}',
           eventually(lambda: team.status()['may_fail'] == 1), service.log())
    ok('the upload has not ended', 'repaired' in service.log() and 'complete and rehearsed' not in service.log(),
       service.log())
    write('finish', '')
    ok('the new vaults are backed up afterwards',
       eventually(lambda: (status := team.status())['status'] == 'ok' and not status['not_backed_up']), service.log())
    service.kill()


def test():
    team = Reference()
    for part in inventories, receipts, repair_during_upload:
        part(team)


play(test, end)
