#!/usr/bin/python3
"""Removing hosts from development folders: what is refused, what is named, and how `dev` follows."""
import json
import os
import sys

from harness.reference import APP, HOME, PLEIAD, Reference, end, ok, play, pleiad, policy, read, run, said, until, write


def hosts(kind='vaults'):
    return {v['number']: v for v in json.loads(run(PLEIAD, 'dev', 'status', '--json').stdout)[kind]}


def says(name, done, status, *words):
    ok(name, done.returncode == status and all(word in done.stderr for word in words), said(done))


def replace(team, old, *options, who='ann'):
    new = hosts('spares')[min(hosts('spares'))]
    return team.at(who, 'constellation', 'add', '--yes', new['endpoint'], '--replace', hosts()[old]['endpoint'],
                   *(() if '--out' in options else team.quorum(who)), *options)


def single_copy(name, number):
    pleiad('key', 'create', '--type', 'ed25519', '--name', name, '--vault', hosts()[number]['vault_id'])


def guards():
    team = Reference('--spare', '3')
    says('a member\'s folder starts no vaults', team.at('ben', 'dev', 'up'), 2, 'were not started from')
    agent = team.agent()
    agent.http('PUT', '/v1/secret/data/db', '{"data": {"value": "password"}}')
    team.does('ann', 'key', 'create', '--type', 'aes256_gcm', '--name', 'data', '--threshold', '2')
    team.does(APP, 'luks', 'format', '--grant', policy('disk'), 'disk.img')
    team.untrack('disk.img')
    says('an untracked disk prevents a removal', replace(team, 1), 1, '1 unaccounted copy', 'key track')
    says('unless that is accepted', replace(team, 1, '--accept-unaccounted', who='ben'), 0, 'will lack a copy')
    ok('dev follows a change from another folder', (list(hosts()), list(hosts('spares'))) == ([2, 3, 4, 5], [6, 7]))
    team.does('ann', 'key', 'track', 'disk.img')
    says('what stops working is named', replace(team, 2), 0, 'data will be unavailable for wrapping')
    names = 'secret/db', 'disk.img', 'data'
    says('accepting unaccounted copies loses nothing else', replace(team, 3, '--accept-unaccounted'), 1,
         *(name + ' would be lost' for name in names))
    replace(team, 3, '--force', '--out', 'forced')
    ok('the second signer reads of a forced loss',
       'LOSES 4' in said(team.at('ben', 'approval', 'sign', 'forced', '--yes', '--out', 'signed')))
    ok('so the secret is still there', until(lambda: 'password' in str(agent.http('GET', '/v1/secret/data/db'))))
    says('dev forces the change, and names each loss', team.at('ann', 'dev', 'up', '--replace', '3'), 0,
         *(name + ' is lost' for name in names))
    ok('and the vaults keep their numbers', (list(hosts()), list(hosts('spares'))) == ([4, 5, 6, 8], [7]))


def late():
    """A key is created while the request for a replacement waits for its second signature."""
    team = Reference('--spare', '1')
    says('a harmless replacement is requested', replace(team, 1, '--out', 'request'), 0)
    team.does('ben', 'approval', 'sign', 'request', '--yes', '--out', 'signed')
    team.does('ann', 'key', 'split', '--name', 'outside', '--descriptor', 'outside.key', input='secret')
    team.untrack('outside.key')
    says('a later untracked secret stops it', team.at('cy', 'team', 'apply', 'signed'), 1, '1 unaccounted copy')
    single_copy('late', 1)
    single_copy('other', 2)
    says('the request is judged again', team.at('cy', 'team', 'apply', 'signed'), 1, 'late would be lost')
    says('somebody who sees no records cannot apply it',
         team.at('custodian1', 'team', 'apply', 'signed', '--accept-unaccounted'), 1, 'no member')
    team.does('ann', 'sign', '--key', 'late')
    says('--force accepts only the known loss', team.at('ann', 'team', 'apply', 'signed', '--force'), 1,
         '--accept-unaccounted')
    accepting = '--force', '--accept-unaccounted'
    says('unless it is forced', team.at('ann', 'team', 'apply', 'signed', *accepting), 0, 'late is lost')
    says('the vault is judged again', team.at('ann', 'constellation', 'resume'), 1, 'late would be lost', 'not retired')
    ok('so the change is unfinished', json.loads(team.at('ann', 'constellation', 'status', '--json').stdout)['pending'])
    says('--force names the loss', team.at('ann', 'constellation', 'resume', *accepting), 0, 'late is lost',
         'serves no more')
    write('next.profile', team.does('ann', 'dev', 'build'))
    done = team.at('ann', 'constellation', 'update', '--build', 'next.profile', *team.quorum(),
                   '--run', f'"{PLEIAD}" dev update $PLEIAD_ENDPOINT')
    says('an update names what it interrupts', done, 0, f'other will be unavailable while {hosts()[2]["endpoint"]}')
    ok('only for that host', done.stderr.count('unavailable') == 1, done.stderr)
    team.does('ann', 'dev', 'down')
    team.does('ann', 'dev', 'up', '--add', '3')
    status = json.loads(team.does('ann', 'constellation', 'status', '--json'))
    ok('seven vaults tolerate two failures', (status['serving'], status['may_fail']) == (7, 2), status)
    single_copy('stranded', 3)
    team.does('ann', 'dev', 'down')
    done = team.at('ann', 'dev', 'up', '--replace', '3', '--replace', '4', '--replace', '5')
    says('a loss is named after a lost quorum too', done, 0, 'lost their quorum', 'stranded is lost')
    ok('but not a survivor\'s key', 'other is lost' not in done.stderr, done.stderr)


def sole_owner(*options):
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--spare', '1', *options)
    pleiad('dev', 'down')
    pleiad('dev', 'up')
    single_copy('only', 1)
    config = read(HOME + '/config.json')
    pleiad('constellation', 'add', hosts('spares')[5]['endpoint'])
    ok('only witnesses need another configuration', (read(HOME + '/config.json') != config) == bool(options))

    def remove(number):
        return run(PLEIAD, 'constellation', 'remove', '--yes', hosts()[number]['endpoint'])

    says('a key\'s only vault stays', remove(1), 1, 'only would be lost')
    os.rename(HOME + '/keys/only.key', 'only.key')
    write(HOME + '/keys/only.key', '{')
    says('also if its descriptor is damaged', remove(1), 1, 'only', '--accept-unaccounted')
    os.rename('only.key', HOME + '/keys/only.key')
    says('another vault is removed', remove(2), 0)
    pleiad('constellation', 'set', '--with', write('limits.json', '{"limits": {"log_days": 90}}'))
    pleiad('dev', 'up')
    ok('dev stops its host', list(hosts()) == [1, 3, 4, 5] and not os.path.exists(HOME + '/run/machine-2.pid'))
    says('and the key is available', run(PLEIAD, 'drill', '--key', 'only'), 0)
    if options:
        keeps_terms()
        keeps_platforms()


def keeps_terms():
    terms = {'tcb': ['UpToDate'], 'collateral_max_age': '90d'}
    write(HOME + '/vaults.profile', json.dumps({**json.loads(read(HOME + '/vaults.profile')), **terms}))
    pleiad('vault-list', 'sign')
    pleiad('dev', 'up', '--replace', '3')
    profiles = json.loads(pleiad('vault', 'list', '--signed', '--json'))['statement']['vault_profiles']
    ok("a replacement keeps the profile's terms", all(terms.items() <= p.items() for p in profiles), profiles)


def keeps_platforms():
    platforms = [json.loads(pleiad('vault', 'status', v['endpoint'],
                                   '--json'))['evidence']['platform'] for v in hosts().values()]
    profile = json.loads(read(HOME + '/vaults.profile'))
    for name, some in ('vaults', platforms[:2]), ('vaults-next', platforms[2:]):
        write(f'{HOME}/{name}.profile', json.dumps({**profile, 'platforms': some}))
    pleiad('vault-list', 'sign')
    says("a change keeps the machines of a second profile",
         run(PLEIAD, 'constellation', 'set', '--with', write('limits.json', '{"limits": {"log_days": 60}}')), 0)
    kept = json.loads(read(HOME + '/vaults.profile'))['platforms']
    ok('and accepts no others', sorted(kept) == sorted(platforms), kept)


CASES = {'guards': guards, 'late': late, 'owner': sole_owner, 'owner_witnessed': lambda: sole_owner('--witnesses')}
play(CASES[sys.argv[1]], end)
