#!/usr/bin/python3
"""A team's console and its backups, both run by a plain user, agree with an administrator's `pleiad status`. TAP."""
import json
import re

from harness import consoles as guards
from harness.reference import APP, Reference, constellation, end, ok, play, policy, said, until, write

TOTALS = ('status', 'serving', 'may_fail', 'keys', 'secrets', 'disks', 'unaccounted', 'backup_time', 'not_backed_up')


def overview(serving=4):
    """On a busy machine, a snapshot can miss a vault. A later one then has it."""
    console = guards.Console(0, '--dir', 'server')
    try:
        session = console.sign_in(console.link)
        until(lambda: console.send('/api/overview', None, session)[1].get('summary', {}).get('serving') == serving)
        return console.send('/api/overview', None, session)[1]
    finally:
        console.stop()


def agrees(name, team):
    status = team.status()
    page = overview(status['serving'])
    ok(name, all(page['summary'][total] == status[total] for total in TOTALS), page['summary'], status)
    return page


def back_up(team, who='server'):
    """Returns the finished command, and the items that it says the backup cannot restore."""
    done = team.at(who, 'constellation', 'backup', 'backups')
    return done, set(re.findall(r'cannot restore (\S+):', done.stderr))


def populate(team):
    create = 'key', 'create', '--type', 'ed25519', '--name'
    team.does('ann', *create, 'joint', '--threshold', '2')
    team.does('ann', *create, 'single', '--replicas', '1')
    document = json.loads(team.does('ann', 'policy', 'new', 'signing', '--client', 'ann'))
    document['lifecycle']['recoverable'] = False
    team.does('ann', *create, 'excluded', '--replicas', '3',
              '--policy', write('excluded.json', json.dumps(document)))
    agent = team.agent()
    assert agent.http('POST', '/v1/secret/data/db', '{"data": {"password": "x"}}')[0] == 200
    agent.stop()
    team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', 'disk.img')
    team.does('ann', 'key', 'track', 'disk.img')


def test():
    team = Reference()
    team.does('ann', 'team', 'add', 'console=' + team.join('server'), '--group', 'auditors', *team.quorum())
    populate(team)
    page = agrees("the overview has an administrator's totals", team)
    ok('it counts new keys, the KV secret with its key, and the disk',
       [page['summary'][kind]['ok'] for kind in ('keys', 'secrets', 'disks')] == [4, 1, 1], page)
    kv_key = next(key['name'] for key in page['keys'] if key['name'].startswith('pleiad.kv.'))
    ok('only named keys have pages',
       {key['name'] for key in page['keys'] if key['named']} == {'joint', 'single', 'excluded', kv_key}, page)
    ok('it advises a backup', page['summary']['not_backed_up'] == 5 and
       any('constellation backup' in advice['command'] for advice in page['summary']['advice']), page)

    team.does('ann', 'team', 'remove', 'console', '--group', 'auditors', *team.quorum())
    done, named = back_up(team)
    ok('a complete backup names only what a policy leaves out', done.returncode == 0 and named == {'excluded'},
       said(done))
    ok("a user's backup is not counted, and the command says why",
       team.status()['not_backed_up'] == 5 and 'administrator or maintainer' in done.stderr, said(done))
    back_up(team, 'ann')
    page = overview()
    ok("an administrator's covers the rest",
       page['summary']['backup_time'] and page['summary']['not_backed_up'] == 0, page)
    ok('a threshold key that the console may not describe is unknown',
       page['counts'] == {'ok': 2, 'at_risk': 1, 'unknown': 3, 'degraded': 0, 'unavailable': 0}, page)

    team.does('ann', 'team', 'add', 'console', '--group', 'auditors', *team.quorum())
    team.does('ann', 'key', 'rotate', '--fresh', '--key', 'joint')
    constellation.stop(*constellation.holders('single'))
    done, named = back_up(team)
    ok('a backup without one vault is written, and names the key that only that vault has',
       done.returncode == 3 and done.stdout.count(' records') == 3 and named == {'excluded', 'single'}, said(done))
    back_up(team, 'ann')
    page = agrees('the totals also agree while that vault is down', team)
    ok('a partial backup gets no receipts',
       next(key for key in page['keys'] if key['name'] == 'joint')['not_backed_up'], page)
    team.does('cy', 'team', 'suspend', 'agent1')
    page = overview(3)
    ok('it shows a suspension', any('cy suspended agent1' in advice['text'] for advice in page['summary']['advice']),
       page['summary'])


play(test, end)
