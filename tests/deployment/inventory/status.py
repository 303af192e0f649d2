#!/usr/bin/env python3
"""Status, drill, metrics and repair agree on every kind of item, from healthy to lost."""
import concurrent.futures
import json
import os
import shlex
import threading

from harness.reference import ANCHOR, APP, HOME, Reference, constellation, end, ok, play, policy, read, said, write

DISK = 'a "disk"\\\x1b'
KV_KEY = 'pleiad.kv.'
NAMES = ['data', 'release', 'secret/db', 'split', KV_KEY, DISK]


def verdicts(status):
    return {KV_KEY if item['name'].startswith(KV_KEY) else item['name']: item['verdict'] for item in status['items']}


def advice(status, word):
    return next(piece for piece in status['advice'] if word in piece['text'])


def drill(team):
    done = team.at('ann', 'drill', '--all', '--json', '--metrics', 'metrics')
    return done.returncode, verdicts({'items': map(json.loads, done.stdout.splitlines())})


def put(agent, name, value):
    status, response = agent.http('PUT', '/v1/secret/data/' + name, json.dumps({'data': {'value': value}}))
    assert status == 200, response


def forbid_rebuilding(team):
    """Only its reader can then repair the disk. tests/deployment/rebuild covers the other case."""
    document = json.loads(read(policy('disk')))
    del document['mutability']['transfer']
    team.does('ann', 'team', 'add', '--policy', write(policy('disk'), json.dumps(document)), 'disk', *team.quorum())


def tracking(team):
    made = team.at(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', 'disk.img')
    ok('an application records its disk', 'key track' not in made.stderr and team.status()['unaccounted'] == 0)
    team.untrack('disk.img')
    status = team.status()
    ok('without that it is unaccounted, which is a warning',
       (status['unaccounted'], status['stale'], status['status']) == (4, 0, 'ok'), status)
    team.does('ben', 'key', 'track', 'disk.img', '--name', DISK)
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release', '--replicas', '4')
    forged = write('forged.key', read(HOME + '/keys/release.key').replace('"release"', '"other"'))
    for why, args, word in [('a forged descriptor', [forged], 'ANCHOR_'),
                            ('a named key', [HOME + '/keys/release.key'], 'needs no tracking'),
                            ('a long name', ['disk.img', '--name', 'x' * 256], '255'),
                            ('the removal of what is not tracked', ['--remove', 'release'], 'no readable'),
                            ('to forget a descriptor', ['--remove', DISK], '--out'),
                            ("another item's name", ['disk.img', '--name', 'release'], 'NAME_TAKEN'),
                            ('another kind of file', [HOME + '/anchor.json'], 'neither')]:
        done = team.at('ann', 'key', 'track', *args)
        ok('tracking refuses ' + why, done.returncode and word in done.stderr, said(done))


def healthy(team):
    status = team.status('cy')
    ok('another administrator sees everything', verdicts(status) == dict.fromkeys(NAMES, 'ok')
       and (status['may_fail'], status['unaccounted'], status['not_backed_up']) == (1, 0, 6), status)
    ok('the drill sees the same', drill(team) == (0, verdicts(status)))
    ok('a name stays text', '{key="a \\"disk\\"\\\\\x1b",status="ok"} 1' in read('metrics')
       and '\x1b' not in team.does('ann', 'status'), read('metrics'))
    hidden = team.status('agent2')
    ok('a threshold key that a member may not describe is unknown',
       verdicts(hidden) == {**verdicts(status), 'data': 'unknown'} and hidden['status'] == 'ok', hidden)
    done = team.at('custodian1', 'status')
    ok('somebody outside the team is not told that all is well', done.returncode == 3 and 'no member' in said(done),
       said(done))
    team.does('ann', *shlex.split(advice(status, 'AT RISK')['command'])[1:])
    left = [piece['text'] for piece in team.status()['advice'] if 'former quorum' not in piece['text']]
    ok("after the advised backup, only the disk's policy is left", len(left) == 1 and 'cannot rebuild' in left[0], left)
    team.does('ann', 'team', 'custodians', '--quorum', '3', HOME + '/custodians.asc', *team.quorum())
    ok('until the custodians change', team.status()['not_backed_up'] == 6)
    team.does('ann', 'constellation', 'backup', 'backups')


def busy(team, agent):
    agent.http('PUT', '/v1/secret/metadata/busy', '{"max_versions": 1}')
    stop = threading.Event()

    def overwrite():
        while not stop.is_set():
            put(agent, 'busy', 'value')

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(overwrite)
        try:
            seen = [team.status() for _ in range(4)]
        finally:
            stop.set()
        writer.result()
    wrong = [status['advice'] for status in seen if status['status'] != 'ok' or status['unaccounted']]
    ok('a secret that is being overwritten is neither missing nor unaccounted', not wrong, wrong)
    agent.http('DELETE', '/v1/secret/metadata/busy')


def degraded(team):
    constellation.stop(constellation.holders('release')[0])
    status = team.status()
    ok('a silent vault is the one problem, and its copies may exist', status['may_fail'] == 0
       and [piece['command'] for piece in status['advice'] if 'former quorum' not in piece['text']] ==
       ['pleiad dev up', '']
       and advice(status, 'cannot rebuild') and all(item['spare'] >= 2 for item in status['items']), status)
    constellation.replace(constellation.holders('release')[0])
    status = team.status()
    ok('after its replacement everything is degraded', drill(team) == (1, dict.fromkeys(NAMES, 'degraded'))
       and 'pleiad_drill_secrets{mount="secret/",status="degraded"} 1' in read('metrics'), status)
    ok('the encryption key needs all three of its members', status['may_fail'] == 0, status)
    done = team.at('ann', 'repair', '--all')
    ok('a repair names what others must do', done.returncode == 1 and 'luks reshare' in done.stdout, said(done))
    team.does('ann', 'key', 'track', '--remove', DISK, '--out', 'disk.key')
    ok('stale copies alone fail the drill', drill(team) == (1, dict.fromkeys(NAMES[:-1], 'ok'))
       and 'pleiad_stale_copies 3' in read('metrics'), read('metrics'))
    team.does('ann', 'key', 'track', 'disk.img', '--name', DISK)
    command = advice(status, DISK)['command'].replace('DISK', 'disk.img').replace('POLICY', policy('disk'))
    team.does(APP, *shlex.split(command.replace('ANCHOR', ANCHOR))[1:])
    ok('the reshare has frozen the earlier shares', verdicts(team.status())[DISK + '@0'] == 'suspended')
    status = team.status()
    ok('the advice restores everything', drill(team) == (0, {**dict.fromkeys(NAMES, 'ok'), DISK + '@0': 'suspended'})
       and (status['may_fail'], status['unaccounted']) == (1, 0), status)


def damaged(team):
    file = write(HOME + '/keys/tracked-0.tracked', 'damaged')
    status = team.status()
    ok('a damaged file is named, and the rest is judged',
       'tracked-0' in status['unreadable'] and status['may_fail'] == 0
       and verdicts(status) == {**dict.fromkeys(NAMES, 'ok'), DISK + '@0': 'suspended', 'tracked-0': 'unknown'}, status)
    os.remove(file)
    team.does('stranger', 'dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '1')
    team.does('stranger', 'key', 'create', '--type', 'ed25519', '--name', 'theirs')
    team.does('stranger', 'dev', 'down')
    file = write(HOME + '/keys/theirs.key', read('stranger/keys/theirs.key'))
    status = team.status()
    ok("another owner's descriptor is named, and is no lost key", 'theirs' not in verdicts(status) and
       advice(status, 'theirs: its descriptor in keys/ belongs to another') and
       (status['status'], status['may_fail']) == ('ok', 1), status)
    done = team.at('ann', 'repair', '--all')
    ok('no repair gives it to the team', 'theirs' not in str(team.status('cy')), said(done))
    os.remove(file)


def lost(team):
    team.does('ann', 'key', 'freeze', '--key', 'split')
    status = team.status()
    ok('a frozen secret needs no attention',
       (verdicts(status)['split'], status['status']) == ('suspended', 'ok'), status)
    for vault in constellation.holders('release')[:3]:
        constellation.replace(vault)
    done = team.at('ann', 'status')
    ok('after three forced replacements, each loss is named', done.returncode == 3
       and 'secret/db: lost' in done.stdout
       and drill(team) == (3, {**dict.fromkeys(NAMES, 'lost'), 'release': 'degraded', DISK + '@0': 'lost'}),
       said(done))


def test():
    team = Reference()
    forbid_rebuilding(team)
    tracking(team)
    team.does('ann', 'key', 'create', '--type', 'aes256_gcm', '--name', 'data', '--threshold', '2')
    team.does('ann', 'key', 'split', '--name', 'split', input='secret')
    agent = team.agent()
    put(agent, 'db', 'password')
    healthy(team)
    busy(team, agent)
    for part in degraded, damaged, lost:
        part(team)


play(test, end)
