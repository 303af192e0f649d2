#!/usr/bin/python3
"""Administrators repair secrets that they may not read. The argument names a scenario."""
import hashlib
import json
import os
import re
import shutil
import sys

from rebuilding import Courier, Run, Team, refused
from harness import vault_host
from harness.vault_host import Host
from harness.reference import APP, CUSTODIANS, end, ok, play, policy, read, said, write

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
    agent = team.agent()
    agent.http('PUT', '/v1/secret/data/db', '{"data": {"a": "b"}}')
    agent.stop()

    def check(when):
        ok(when + ', the first descriptor recovers', team.does('cy', 'key', 'recover', '--key', './first.key') ==
           'a secret' and read('first.key') == read(team.folder('cy') + '/keys/db.key'))
        ok('so does the largest secret', team.does('cy', 'key', 'recover', '--key', 'largest') == LARGEST)
        ok("and the application's", team.does(APP, 'key', 'recover', '--descriptor', 'token.key') == 'a token')
        done = team.at(APP, 'luks', 'open', '--key', 'disk', 'disk.img')
        ok('the unchanged disk opens', done.returncode == 0 and digest('disk.img') == header, said(done))
        reader = team.agent('agent2')
        status, answer = reader.http('GET', '/v1/secret/data/db')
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
    for follower in 'cy', 'maintainer', 'keeper':
        team.join(follower)
        team.at(follower, 'status')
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
    warning = team.at('ann', 'team', 'remove', 'cy', '--out', 'removal.json').stderr
    ok("their maker's removal warns only of that one", re.findall(r'nobody could repair (\S+)', warning) == ['guarded'],
       warning)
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


def moved(team):
    """The other holders do not hear of a hand-over, so status says that they lack its target's machine."""
    team.split('db')
    team.does('ben', 'repair', '--all')
    source, target = team.vault_at(team.hosts[0].endpoint), Host(len(vault_host.hosts) + 1)
    team.does('ann', 'constellation', 'add', '--yes', target.endpoint, *team.quorum())
    team.await_vaults()
    move = 'key', 'hand-over', '--key', 'db', '--from', source, '--to', team.vault_at(target.endpoint)
    team.does('ann', *move, *team.approval('ann', *move))
    ok('after a hand-over to another vault than a successor, status asks for a reshare',
       [piece for piece in team.advice('db') if 'a machine that the other holders do not know' in piece['text']],
       team.advice('db'))
    team.does('cy', 'key', 'reshare', '--key', 'db', '--yes')
    team.does('ben', 'repair', '--all')
    ok('which ends the warning', not team.advice('db'), team.advice('db'))
    source = json.loads(read(team.folder('cy') + '/keys/db.key'))['descriptor']['vaults'][0]['vault_id']
    target = Host(len(vault_host.hosts) + 1)
    team.does('ann', 'constellation', 'add', '--yes', target.endpoint, '--succeeds', source, *team.quorum())
    team.await_vaults()
    team.does('ann', 'key', 'hand-over', '--key', 'db', '--from', source, '--to', team.vault_at(target.endpoint))
    team.does('ann', 'constellation', 'remove', '--yes', source, *team.quorum())
    team.await_vaults()
    ok('after a hand-over to a successor, status asks for a repair',
       [piece for piece in team.advice('db') if 'could be given a second share' in piece['text']], team.advice('db'))
    repair(team, 'the other holders note the machine')


def install_faulty_vault(team, fault):
    liar = os.environ['LYING_VAULT']
    os.environ['PL_LIE'] = fault
    profile = write('liar.profile', team.does('ann', 'sim', 'measure', '--as', 'vault', '--', liar))
    team.lose(1, build=liar, options=('--build', profile))


def faulty_helper(team):
    install_faulty_vault(team, 'term')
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


def faulty_parcel(team):
    os.environ['PL_FAULT'] = fault = os.path.abspath('fault')
    install_faulty_vault(team, 'parcel')
    while min((1, 2, 3), key=(split := team.split(team.new_name('db'), k=3)).position_at) != 1:
        pass  # until a repair has the faulty vault seal the parcel
    name, other, cy = split.descriptor['name'], team.split('other'), Courier(team, 'cy', team.endpoints)
    before = other.call(other.position_at(0), 'export', {}, cy)['share']
    team.lose(0)
    for omitted in 'notes', 'cards':
        write(fault, omitted)
        done = team.at('ben', 'repair', '--key', name)
        ok(f'a parcel without {omitted} fails the repair', done.returncode and 'contribution was wrong' in said(done)
           and split.state(split.position_at(0)) is None, said(done))
    ok('status still reports the loss', '3 of 4 shares left' in said(team.at('ann', 'status')))
    run = Run(other, (0, 2, 1, 3))
    for changed in 'tag', 'policy', 'salt', 'provenance':
        write(fault, changed)
        refused('the offers expose another ' + changed, 'parcel', run.deliver, run.seal())
    write(fault, 'notes')
    refused('the tag is checked in a hand-over too', 'share-tag', run.deliver,
            {k: v for k, v in run.seal().items() if k != 'ceremony'})
    write(fault, 'state')
    run.deliver(run.seal())
    key = cy.call(other.vault(run.lost), 'keys/' + other.handles[run.lost])
    ok('the offers decide the state and age', key['state'] == 'active' and key['created_earliest'] > '2020', key)
    ok('and the share is identical', other.call(run.lost, 'export', {}, cy)['share'] == before)


def faulty_counts(team):
    os.environ['PL_FAULT'] = fault = os.path.abspath('fault')
    install_faulty_vault(team, 'parcel')
    document = json.loads(team.does('cy', 'policy', 'new', 'secret', '--client', 'cy'))
    splits, cy = {}, Courier(team, 'cy', team.endpoints)
    for by in 'key', 'principal':
        document['quotas'] = [{'id': 'reads', 'ops': ['export'], 'max': 3, 'per': '1d', 'by': by}]
        team.does('ann', 'team', 'add', '--policy', write('policy.json', json.dumps(document)), by, *team.quorum())
        for lie in 'period', 'counter':
            splits[lie, by] = team.split(f'{lie}-{by}', '--policy', 'policy.json')
    team.lose(0)
    for (lie, by), split in splits.items():
        write(fault, lie)
        run = Run(split, (0, 2, 1, 3))
        for position in run.a, run.a, run.b:
            split.call(position, 'export', {}, cy)
        run.deliver(run.seal())
        split.call(run.lost, 'export', {}, cy)
        refused(f'a false {lie} does not reset a quota by {by}', 'denied', split.call, run.lost, 'export', {}, cy)


SCENARIOS = in_turn, unprepared, machines, moved, faulty_helper, faulty_parcel, faulty_counts
scenario = {each.__name__: each for each in SCENARIOS}[sys.argv[1]]
play(lambda: scenario(Team()), end)
