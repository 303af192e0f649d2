#!/usr/bin/env python3
"""No repair touches a tracked descriptor's copies, or those of a damaged record."""
import hashlib
import json
import os
import subprocess

from harness.reference import HOME, PLEIAD, Reference, constellation, end, ok, play, read, run, said


def items(team, who='ann'):
    return {item['name']: (item['verdict'], item['spare']) for item in team.status(who)['items']}


def overwrite(name, payload, folder=HOME):
    subprocess.run([os.environ['OVERWRITE_RECORD'], folder, name], input=payload, check=True)


def vec(data):
    return len(data).to_bytes(4, 'big') + data


def tracked(team):
    team.does('ann', 'key', 'split', '--name', 'db', '--descriptor', 'db.key', input='secret')
    team.does('ann', 'key', 'track', 'db.key')
    constellation.replace(next(iter(constellation.vaults())))
    done = run(PLEIAD, 'repair', '--all')
    ok('a repair keeps a tracked descriptor valid', 'keys: ' in done.stdout.replace('key: ', 'keys: ')
       and items(team) == {'db.key': ('ok', 2)}
       and team.does('ann', 'key', 'recover', '--descriptor', 'db.key') == 'secret', said(done))
    approval = team.approval('ann', 'approval', 'request', '--op', 'delete', '--descriptor', 'db.key')
    team.does('ann', 'key', 'delete', '--descriptor', 'db.key', *approval)
    ok('the deletion ends its tracking', 'stop tracking' not in team.does('ann', 'repair', '--all'))
    team.does('ann', 'key', 'track', 'db.key')
    ok('once its copies are deleted, a repair stops tracking it', 'stop tracking' in team.does('ann', 'repair', '--all')
       and 'stop tracking' not in team.does('ann', 'repair', '--all') and items(team) == {})


def damaged(team):
    entry = 'kv-' + hashlib.sha256(b'secret/db').hexdigest()[:40]
    team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', 'release', '--replicas', '3')
    for name in 'release', entry:
        overwrite(name, b'damaged')
    status, before = team.status('cy'), items(team, 'cy')
    ok('damaged records are named', before.pop(entry)[0] == 'unknown'
       and any('release: the name is contested: ann' in piece['text'] for piece in status['advice'])
       and status['unreadable'] and status['status'] == 'degraded', status)
    ok("the pinned key is still judged",
       status['unaccounted'] == 0 and list(before.values()) == [('ok', 2)], status)
    for who in 'cy', 'agent1':
        done = team.at(who, 'repair', '--all')
        ok(f'the repair of {who} fails, and destroys nothing',
           done.returncode and before.items() <= items(team, 'cy').items(), said(done))
    ok("the pin has restored the key's record", items(team, 'cy')['release'] == ('ok', 2)
       and 'contested' not in team.at('cy', 'status').stdout)


def invented(team):
    """A creator's records cannot stop the inventory."""
    team.does('ann', 'team', 'remove', 'pleiad.agents', *team.quorum())  # whose members count as one maker
    folder = team.folder('agent2')
    overwrite('junk', b'junk', folder)
    ok("a junk record's maker is named", any("agent2's" in piece['text'] for piece in team.status()['advice']))
    team.does('ann', 'repair', '--give-up', '--key', 'junk')
    path = b'secret/\xff'
    overwrite('kv-' + hashlib.sha256(path).hexdigest()[:40],
              b'\1' + vec(path) + vec(b'') + b'\0\0\0\1\1\1' + bytes(8), folder)
    key = json.loads(read(team.folder('ben') + '/keys/release.key'))
    vault = {**key['vaults'][0], 'statement': {}}
    for i in range(17):
        key['vaults'] = [{**vault, 'vault_id': os.urandom(32).hex()} for _ in range(64)]
        payload = bytes(32) + vec(b'tracked') + vec(b'invented%d' % i) + vec(json.dumps(key).encode())
        overwrite(f'tracked-{i}', payload, folder)
    found = items(team)
    ok('it can be discarded, and neither a path that is no text nor 1,088 vaults hide the rest', 'junk' not in found
       and [found[name][0] for name in ('secret/?', 'invented0', 'release')] == ['lost', 'lost', 'ok'], found)


def test():
    team = Reference()
    tracked(team)
    damaged(team)
    invented(team)


play(test, end)
