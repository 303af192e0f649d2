#!/usr/bin/env python3
"""Guarded records on real vaults: who writes them, and that they outlive their hosts."""
import json
import os
import subprocess

from hosted import CUSTODIANS, Hosted, end, ok, play, policy, read, write

RECORDS = 70  # more than one page of a listing
LIMIT = 262144


def test():
    team = Hosted()
    approved, widened = (json.loads(read(policy('kv'))) for _ in range(2))
    widened['principals']['clients']['agents']['group'] = 'creators'

    def expect(name, result, who, action, text, under=approved):
        done = subprocess.run([os.environ['GUARDED_DESK'], team.folder(who), 'kv', action,
                               '1' if action == 'sweep' else str(RECORDS), text],
                              input=json.dumps(under), capture_output=True, text=True)
        ok(name, done.stdout.split()[:1] == [str(result)], done.stdout + done.stderr)

    room = LIMIT - RECORDS
    expect('an agent writes', room, 'agent1', 'put', 'one')
    expect('an administrator whom the policy does not name cannot', 'RECORD_WRITER', 'ben', 'put', 'x')
    expect('nor under a policy that is not approved', 'RECORD_WRITER', 'ben', 'put', 'x', widened)

    team.hosts[0].kill()
    expect('the other agent overwrites with a vault down', room, 'agent2', 'put', 'two')
    team.hosts[0].start()
    team.await_vaults()
    team.hosts[1].kill()
    expect('a reader who may not write copies what too few vaults have', room, 'ben', 'get', 'two')
    team.hosts[1].start()
    team.await_vaults()

    for _ in range(2):
        team.replace(team.hosts[0])
        team.does('ann', 'repair', '--all')
    expect('an administrator moves the records to new hosts', room, 'agent1', 'get', 'two')

    team.does('ann', 'team', 'add', '--policy', write('widened.json', json.dumps(widened)), 'kv', *team.quorum())
    expect('a policy that is no longer approved writes nothing', 'RECORD_WRITER', 'agent1', 'put', 'x')
    expect('the clients of its successor write', room, 'ann', 'put', 'three', widened)

    for host in team.hosts[:2]:
        host.switch_off()
    team.replace(*team.hosts[:2])
    team.does('ann', 'repair', '--all')
    expect('the records survive the loss of two vaults', room, 'ann', 'get', 'three')

    team.does('ann', 'constellation', 'backup', 'backups')
    for host in team.hosts:
        host.switch_off()
    team.replace(*team.hosts)
    for custodian in CUSTODIANS[:2]:
        team.join(custodian)
        # The test's records belong to no secret, and the team has no key.
        team.does(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes', '--force')
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    expect('a backup restores them', room, 'ann', 'get', 'three')
    expect('they can be removed', room, 'ann', 'put', '', widened)
    expect('and a sweep keeps those removals, since a backup has the values', room, 'ann', 'sweep', '', widened)

    former = team.hosts[0]
    former.kill()
    team.does('ann', 'constellation', 'remove', '--yes', '--force', team.ids[former.endpoint], *team.quorum())
    former.start()
    done = team.at('ann', 'constellation', 'add', '--yes', former.endpoint, *team.quorum())
    ok('a former vault, whose data could bring them back, is not added again',
       done.returncode == 1 and 'already initialised' in done.stderr, done.stderr)


play(test, end)
