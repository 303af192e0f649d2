#!/usr/bin/python3
"""Administrators repair secrets that they may not read. The argument names a scenario."""
import hashlib
import json
import os
import shutil
import sys

from shares import Run, Team, refused
from reference import APP, CUSTODIANS, end, ok, play, policy, read, said, write

LARGEST = 'x' * 65536


def digest(file):
    with open(file, 'rb') as f:
        return hashlib.sha256(f.read()).digest()


def repair(team, what, who='ben'):
    done = team.at(who, 'repair', '--all')
    ok(f'{what}: a repair by {who} succeeds without a reshare', done.returncode == 0 and 'reshare' not in said(done),
       said(done))
    status = team.at('ann', 'status')
    ok('and leaves nothing to repair', status.returncode == 0 and 'pleiad repair' not in status.stdout, said(status))
    return said(done)


def in_turn(team):
    team.does('ann', 'team', 'add', '--role', 'maintainer', 'keeper=' + team.join('keeper'), *team.quorum())
    team.split('db')
    team.split('largest', k=3, text=LARGEST)
    shutil.copy(team.folder('cy') + '/keys/db.key', 'first.key')
    team.does(APP, 'luks', 'format', '--name', 'disk', '--grant', policy('disk'), '--size', '17', 'disk.img')
    team.does(APP, 'key', 'split', '--name', 'token', '--descriptor', 'token.key', '--grant', policy('secret'),
              input='a token')
    for file in 'disk.img', 'token.key':
        team.does('ann', 'key', 'track', file)
    header = digest('disk.img')
    team.keep_mount_old()
    agent = team.agent()
    agent.http('PUT', '/v1/secret/data/old', '{"data": {"a": "b"}}')
    agent.stop()

    def check(when):
        ok(when + ', the first descriptor recovers', team.does('cy', 'key', 'recover', '--key', './first.key') ==
           'a secret' and read('first.key') == read(team.folder('cy') + '/keys/db.key'))
        ok('so does the largest secret', team.does('cy', 'key', 'recover', '--key', 'largest') == LARGEST)
        ok("and the application's", team.does(APP, 'key', 'recover', '--descriptor', 'token.key') == 'a token')
        done = team.at(APP, 'luks', 'open', '--key', 'disk', 'disk.img')
        ok('the unchanged disk opens', done.returncode == 0 and digest('disk.img') == header, said(done))
        reader = team.agent('agent2')
        status, answer = reader.http('GET', '/v1/secret/data/old')
        ok('the KV value is served', status == 200 and answer['data']['data'] == {'a': 'b'}, answer)
        reader.stop()
        ok('Ben cannot read', team.at('ben', 'key', 'recover', '--key', 'db').returncode == 1)

    for place, who in enumerate(('ann', 'ben', 'keeper', 'keeper')):
        team.lose(place)
        if place == 0:
            advice = {(piece['command'], piece['as']) for piece in team.status()['advice'] if 'left' in piece['text']}
            ok('status advises only a repair, by anybody', advice == {('pleiad repair --all', '')}, advice)
            planned = said(team.at('ann', 'repair', '--all', '--dry-run'))
            ok('a dry run shows each share', 'rebuild the lost share' in planned and '5 to repair' in planned, planned)
        repair(team, f'host {place + 1} is lost', who)
    check('after all four hosts')

    team.does('ann', 'constellation', 'backup', 'backups')
    team.lose(0, 1, 2, 3)
    for custodian in CUSTODIANS[:2]:
        team.join(custodian)
        team.does(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    for place in range(3):
        team.lose(place)
        repair(team, f'restored host {place + 1} is lost', 'ann')
    check('after a restore')


def unprepared(team):
    document = json.loads(team.does('cy', 'policy', 'new', 'secret', '--client', 'cy'))
    del document['mutability']['transfer']
    guarded = team.split('guarded', '--policy', write('policy.json', json.dumps(document)))
    team.split('db')
    ok('status names a secret whose policy forbids it', not team.advice('db') and
       'cannot rebuild' in str(team.advice('guarded')), team.status()['advice'])
    team.lose(0, 1)
    refused('the vaults do refuse', 'denied', Run, guarded)
    ok('status names its reader', ('pleiad repair --all', 'cy') in
       [(piece['command'], piece['as']) for piece in team.advice('guarded')], team.advice('guarded'))
    done = team.at('ann', 'repair', '--all')
    ok('and so does a repair', done.returncode and 'as cy' in said(done), said(done))
    ok('which rebuilds two shares of the other', not team.advice('db'), said(done), team.advice('db'))
    done = team.at('cy', 'repair', '--all')
    ok('the reader reshares it', done.returncode == 0 and 'reshare' in said(done), said(done))


def machines(team):
    split, first = team.split('db'), team.hosts[0]

    def return_first_machine(place):
        first.switch_off()
        shutil.rmtree(first.disk)
        team.lose(place, machine=first.number)
    return_first_machine(0)
    repair(team, 'a machine takes its own position again')
    for place in 0, 2, 3:  # Only rebuilt shares then remember it.
        team.lose(place)
        team.does('ben', 'repair', '--all')
    return_first_machine(1)
    done = team.at('ben', 'repair', '--all')
    ok('it never gets another share', done.returncode and 'has had another share' in said(done) and
       split.state(split.position_at(1)) is None, said(done))
    ok('status then names the reader', [piece['as'] for piece in team.advice('db')] == ['cy'], team.advice('db'))
    done = team.at('cy', 'repair', '--all')
    ok('who reshares the secret', done.returncode == 0 and not team.advice('db'), said(done))


def faulty_helper(team):
    liar = os.environ['LYING_VAULT']
    os.environ['PL_LIE'] = 'term'
    profile = write('liar.profile', team.does('ann', 'sim', 'measure', '--as', 'vault', '--', liar))
    team.lose(1, build=liar, options=('--build', profile))
    needs_all = team.split('needs-all', k=3)
    while (split := team.split(team.new_name('db'))).position_at(1) > 1:
        pass  # until the faulty vault is among the first helpers
    name = split.descriptor['name']
    team.lose(0)
    done = team.at('ben', 'repair', '--key', name)
    ok('a repair tries other helpers, and names those that failed',
       done.returncode == 0 and split.vault(split.position_at(1))[:8] in said(done), said(done))
    done = team.at('cy', 'drill', '--key', name)
    ok('all shares are there', done.returncode == 0, said(done))
    done = team.at('ben', 'repair', '--key', 'needs-all')
    ok('without other helpers, it fails and stores nothing', done.returncode and 'contribution was wrong' in said(done)
       and needs_all.state(needs_all.position_at(0)) is None, said(done))


play(lambda: {each.__name__: each for each in (in_turn, unprepared, machines, faulty_helper)}[sys.argv[1]](Team()), end)
