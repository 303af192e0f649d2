#!/usr/bin/python3
"""An administrator's restriction reaches the key and its record, whatever leases, creators and outdated folders do."""
import glob
import json
import sys
import time

from harness.constellation import holders, replace, stop, vaults
from harness.killing import can_kill, kill
from harness.parcel import Courier, copies
from harness.reference import Failed, Reference, end, ok, play, policy, read, said, write

NEW_KEY = 'key', 'create', '--type=p256', '--replicas=3'


def create(team, name, *options):
    """An agent's key, which the agents use and rotate."""
    team.does('agent1', *NEW_KEY, '--name', name, '--policy', policy('transit'), *options)
    team.does('ann', 'key', 'list')


def signs(team, name, who='agent2'):
    return team.at(who, 'sign', '--key', name, input='text').returncode == 0


def wanted(team, who, name):
    team.does(who, 'key', 'list')
    return json.loads(read(f'{team.folder(who)}/keys/{name}.key.wanted'))['wanted']


def states(team, name):
    return sorted(row['state'] for row in json.loads(team.at('ann', 'key', 'status', '--key', name, '--json').stdout))


def problems(team):
    return [piece for piece in team.status()['advice'] if piece['status'] != 'ok']


def leave_lease(team, who, name):
    """Kills a rotation after it has taken the lease."""
    team.at(who, 'key', 'rotate', '--key', name, env=kill('send:*:POST:/v1/keys/*/rotate'))
    record = open(f'{team.folder(who)}/keys/.records/{name}', 'rb').read()
    ok(f'{who} has died with a lease on {name}', any(record[89:97]))


def creators_leases(team):
    for name in 'narrowed', 'frozen', 'retired', 'deleted':
        create(team, name)
    team.does('agent1', 'key', 'rotate', '--key=retired')
    approval = team.approval('ann', 'key', 'delete', '--key=deleted')
    leave_lease(team, 'agent1', 'narrowed')
    done = team.at('ann', 'key', 'rotate', '--key=narrowed', '--deadline=3000')
    ok('a change that takes nothing away waits for it', 'its lease ends' in done.stderr, said(done))
    done = team.at('ann', 'key', 'disallow', '--key=narrowed', '--to=agents', '--op=sign')
    ok('it does not keep its own right', done.returncode == 0 and not signs(team, 'narrowed'), said(done))

    leave_lease(team, 'agent1', 'frozen')
    done = team.at('agent2', 'key', 'rotate', '--key=frozen', '--min-version=2', '--deadline=3000')
    ok('another creator cannot override it', 'its lease ends' in done.stderr, said(done))
    done = team.at('ann', 'key', 'freeze', '--key=frozen')
    ok('a freeze is recorded despite it',
       done.returncode == 0 and wanted(team, 'cy', 'frozen').get('state') == 'freeze', said(done))

    leave_lease(team, 'agent1', 'retired')
    done = team.at('ann', 'key', 'rotate', '--key=retired', '--min-version=2')
    ok('so is a retirement', done.returncode == 0 and wanted(team, 'cy', 'retired')['min_version'] == 2, said(done))

    leave_lease(team, 'agent1', 'deleted')
    done = team.at('ann', 'key', 'delete', '--key=deleted', *approval)
    ok('and a deletion', done.returncode == 0 and wanted(team, 'cy', 'deleted').get('state') == 'delete', said(done))


def administrators_lease(team):
    team.does('ben', *NEW_KEY, '--name=busy')
    leave_lease(team, 'ben', 'busy')
    done = team.at('ann', 'key', 'freeze', '--key=busy')
    ok("a freeze writes over another administrator's lease", done.returncode == 0 and not signs(team, 'busy', 'ben') and
       wanted(team, 'cy', 'busy').get('state') == 'freeze', said(done))
    ok('after it has signed a hold',
       any('"frozen"' in read(name) for name in glob.glob(team.folder('ann') + '/holds/*')))
    team.does('ben', *NEW_KEY, '--name=leased')
    team.does('ben', 'key', 'rotate', '--key=leased')
    leave_lease(team, 'ben', 'leased')
    done = team.at('ann', 'key', 'rotate', '--key=leased', '--min-version=2', '--deadline=4000')
    ok('another restriction waits for that lease',
       done.returncode == 3 and 'DESCRIPTOR_BUSY' in done.stderr, said(done))


def write_wanted(team, who, name, state):
    write(f'{team.folder(who)}/keys/{name}.key.wanted',
          json.dumps({'typ': 'pleiad-wanted-1', 'wanted': state}, sort_keys=True, separators=(',', ':')))


def creators_writes(team):
    away = next(iter(vaults()))
    for name in 'gone', 'stopped', 'limited', 'older':
        create(team, name, '--vault', away)
    team.does('agent1', 'key', 'rotate', '--key=older')
    approval = team.approval('ann', 'key', 'delete', '--key=gone')
    stop(away)
    team.does('ann', 'key', 'delete', '--key=gone', *approval)
    team.does('ann', 'key', 'freeze', '--key=stopped')
    team.does('ann', 'key', 'disallow', '--key=limited', '--to=agents', '--op=sign')
    team.does('ann', 'key', 'rotate', '--key=older', '--min-version=2')
    team.does('ann', 'dev', 'up')

    log = said(team.at('maintainer', 'repair', '--all', '--dry-run'))
    ok('the maintainer asks nobody to decide what is recorded', 'decide' not in log and
       all(name in log for name in ('gone', 'stopped', 'limited', 'older')), log)

    team.does('ann', 'key', 'list')
    for name in 'gone', 'limited':
        team.at('agent1', 'key', 'rotate', '--key', name)
    ok("an agent's rotation leaves a recorded deletion", wanted(team, 'ann', 'gone').get('state') == 'delete')
    ok('and a recorded change of policy', wanted(team, 'ann', 'limited')['reviewed'])

    for name in 'gone', 'stopped', 'limited', 'older':
        erased = {key: value for key, value in wanted(team, 'agent1', name).items()
                  if key not in ('state', 'change', 'policy')}
        erased.update(state_due=[], versions_due=[], min_version=0, reviewed=False)
        write_wanted(team, 'agent1', name, erased)
        team.does('agent1', 'key', 'list')
    repair = said(team.at('cy', 'repair', '--all'))
    ok('a repair recalls a deletion that an agent has left out of the record',
       states(team, 'gone') == ['deleted', 'deleted', 'frozen'] and
       wanted(team, 'ben', 'gone').get('state') == 'delete', repair)
    team.does('ann', 'key', 'delete', '--key=gone', *team.approval('ann', 'key', 'delete', '--key=gone'))
    ok('and the other restrictions', states(team, 'stopped') == ['frozen'] * 3 and not signs(team, 'limited') and
       not problems(team), repair, problems(team))


def refused_unfreeze(team):
    """The copy that has missed the freeze is still active, as if the unfreeze had reached it."""
    away = next(iter(vaults()))
    create(team, 'cold', '--vault', away)
    stop(away)
    team.does('ann', 'key', 'freeze', '--key=cold')
    team.does('ann', 'dev', 'up')
    done = team.at('ben', 'key', 'unfreeze', '--key=cold')
    ok("one administrator's unfreeze leaves the freeze in the record",
       done.returncode == 1 and wanted(team, 'cy', 'cold').get('state') == 'freeze', said(done))
    if can_kill('an interrupted unfreeze', ok):
        done = team.at('ben', 'key', 'unfreeze', '--key=cold', env=kill('send:*:POST:/v1/keys/*/unfreeze'))
        ok('so does one that is killed', done.returncode < 0 and wanted(team, 'cy', 'cold').get('state') == 'freeze')
    done = team.at('ben', 'repair', '--all')
    ok('a repair finishes the freeze', done.returncode == 0 and states(team, 'cold') == ['frozen'] * 3, said(done))


def approved_unfreeze(team):
    """Every copy is frozen, but the record says that none has confirmed it."""
    away = next(iter(vaults()))
    create(team, 'thawed', '--vault', away)
    team.does('ann', 'key', 'freeze', '--key=thawed')
    stale = {**wanted(team, 'ann', 'thawed'), 'state_due': sorted(holders('thawed'))}
    write_wanted(team, 'ann', 'thawed', stale)
    time.sleep(10)
    approval = team.approval('ann', 'key', 'unfreeze', '--key=thawed')
    ok('the freeze is recorded as due everywhere', len(wanted(team, 'ann', 'thawed')['state_due']) == 3)
    stop(away)
    done = team.at('ann', 'key', 'unfreeze', '--key=thawed', *approval)
    team.does('ann', 'dev', 'up')
    ok("the quorum's unfreeze stands although it misses a vault",
       wanted(team, 'cy', 'thawed').get('state') == 'unfreeze', said(done))


def tracked_secret(team):
    team.does('ann', 'key', 'split', '--name=outside', '--descriptor=./outside.key', input='a secret')
    team.does('ann', 'key', 'track', './outside.key', '--name=outside')
    stop(next(iter(copies('outside.key'))))
    team.does('cy', 'key', 'disallow', '--key=outside', '--to=ann', '--op=export')
    team.does('ann', 'dev', 'up')
    found = problems(team)
    ok('status advises a repair of a tracked secret that has missed a change of policy',
       [piece['command'] for piece in found] == ['pleiad repair --all'], found)
    done = team.at('ben', 'repair', '--all')
    ok('which finishes it', done.returncode == 0 and not problems(team), said(done), problems(team))


def interrupted_freeze(team):
    """It has reached only some vaults, and no record."""
    courier = Courier(team, 'ann', {name: vault['endpoint'] for name, vault in vaults().items()})
    for name, reached in ('few', 1), ('most', 2):
        team.does('ann', *NEW_KEY, '--name', name)
        for vault, handle in list(copies(f'.pleiad/keys/{name}.key').items())[:reached]:
            courier.call(vault, f'keys/{handle}/freeze', {})
    done = team.at('ben', 'repair', '--all', '--deadline=3000')
    ok('a repair finishes the one that most copies have', states(team, 'most') == ['frozen'] * 3, said(done))
    ok("one vault's word freezes no other copy, and may be a freeze under way", done.returncode == 3 and
       states(team, 'few').count('frozen') == 1 and 'still running' in done.stdout, said(done))
    found = problems(team)
    ok('status says to repeat it', [piece['kind'] for piece in found] == ['repeat'], found)
    team.does('ben', 'key', 'freeze', '--key=few')
    ok('which finishes it', not problems(team), problems(team))


def outdated_folder(team):
    team.does('ann', 'key', 'create', '--type=p256', '--name=moved', '--replicas=2')
    team.does('ann', 'key', 'split', '--name=reshared', input='a secret')
    team.does('cy', 'key', 'list')
    before = holders('moved')
    for source, target in zip(before, vaults().keys() - set(before)):
        team.does('ann', 'key', 'hand-over', '--key=moved', '--from', source, '--to', target)
    team.does('ann', 'key', 'reshare', '--key=reshared')
    done = team.at('cy', 'key', 'freeze', '--key=reshared')
    ok('a folder that knows only earlier shares freezes the present ones',
       done.returncode == 0 and set(states(team, 'reshared')) == {'frozen'}, said(done))
    for vault in before:
        replace(vault)
        team.at('ann', 'repair', '--all')
    done = team.at('cy', 'key', 'freeze', '--key=moved')
    ok('one that knows only replaced vaults freezes the key', done.returncode == 0 and not signs(team, 'moved', 'ann'),
       said(done))


def kv_keys(team):
    def reads():
        return team.at('agent2', 'kv', 'get', 'secret/db').returncode == 0

    def selected(*command):
        done = team.at('ann', 'key', *command, '--json')
        if not done.stdout:
            raise Failed(done.returncode, said(done))
        return any(row['key'].startswith('pleiad.kv.') for row in json.loads(done.stdout))

    team.does('agent1', 'kv', 'put', 'secret/db', '--policy', policy('kv'), input='{"password": "first"}')
    team.does('ann', *NEW_KEY, '--name=release')
    ok('the rights of an agent include the KV key', selected('access', '--all', '--who=agent2'))
    ok('a pattern does not delete it', not selected('delete', '--key=*', '--out=deletions'))
    ok('nor destroy it', not selected('destroy', '--key=*', '--out=destructions'))
    ok('nor give anybody a right to it',
       not selected('allow', '--all', '--to=cy', '--op=sign', '--out=rights', '--yes'))
    ok('a restriction of all keys includes it', selected('disallow', '--all', '--to=cy', '--op=unwrap', '--yes'))
    team.does('cy', 'key', 'freeze', '--key=rel*', '--yes')
    ok('a pattern that does not match it leaves the secrets readable', reads())
    team.does('cy', 'key', 'freeze', '--key=*', '--yes')
    ok('freezing all keys stops them', not reads())
    ok('--all finds the frozen KV key', selected('unfreeze', '--all', '--yes'))
    team.does('ann', 'key', 'unfreeze', '--key=*', '--out=thaw')
    team.does('ben', 'approval', 'sign', 'thaw', '--yes')
    team.does('ann', 'key', 'unfreeze', '--key=*', '--approval=thaw')
    ok('the same pattern unfreezes it', reads())


def leases(team):
    if can_kill('the leases of clients that have died', ok):
        creators_leases(team)
        administrators_lease(team)


PARTS = {'selection': (kv_keys, tracked_secret), 'missed': (creators_writes, interrupted_freeze), 'leases': (leases,),
         'outdated': (outdated_folder,), 'refused': (refused_unfreeze, approved_unfreeze)}


def test():
    team = Reference()
    for part in PARTS[sys.argv[1]]:
        part(team)


play(test, end)
