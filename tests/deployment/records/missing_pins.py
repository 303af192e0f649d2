#!/usr/bin/python3
"""What one administrator can do, and what a backup lacks, where a holder has no pin of a name. TAP."""
import json

from naming import advice, new_folder, overwrite
from harness.reference import Reference, end, ok, play, policy, read, said
from harness.desks import paused


def missed_restore(team):
    """A holder is away while an agent ends a restore from Vault. Cy then gives it an earlier pin."""
    team.does('agent1', 'key', 'create', '--type', 'p256', '--name', 'legacy', '--policy', policy('transit'),
              '--descriptor', 'legacy.key')
    genuine = {'older': [{'key': 'legacy.vault-v1-00'}]}
    overwrite(team, 'legacy', 'legacy.key', transit='{"unfinished":"00"}', who='agent1')
    with paused([json.loads(read('legacy.key'))['vaults'][0]['vault_id']]):
        for version, options in (2, ()), (3, ('--pin',)):
            overwrite(team, 'legacy', 'legacy.key', *options, transit=json.dumps(genuine), version=version,
                      who='agent1')
    overwrite(team, 'legacy', 'legacy.key', '--pin-behind', transit='{"older":[{"key":"cys"}]}', version=2)
    folder = new_folder(team, 'ben')
    team.does(folder, 'key', 'list')
    taken = json.loads(read(folder + '/keys/legacy.transit'))
    ok("a reader takes the agent's versions", taken == genuine, taken)
    ok('status names the forged pin', advice(team, 'legacy: the name is pinned to forged contents'), team.status())


def unpinned_name(team):
    """The first record is written as release 0.2.0 would, without pins."""
    for who, file in ('ann', 'first.key'), ('cy', 'second.key'):
        team.does(who, 'key', 'create', '--type', 'p256', '--name', 'release', '--descriptor', file)
    overwrite(team, 'release', 'first.key', who='ann')
    team.does('ann', 'key', 'list')
    ok('status names a key without pins', advice(team, 'release: the name is not pinned'), team.status())
    overwrite(team, 'release', 'second.key', '--pin', version=2)
    done = team.at('ann', 'status')
    ok('a folder that knew the first key reports its replacement as a problem',
       done.returncode and 'gives this name to another key' in done.stdout, said(done))


def backup_during_restore(team):
    """The first backup has the key's material, but not yet its versions from Vault."""
    def check(name, is_at_risk):
        for moment in '', ', also after a restart':
            if moment:
                team.does('ann', 'dev', 'down')
                team.does('ann', 'dev', 'up')
            status = team.status()
            ok(name + moment, status['not_backed_up'] == is_at_risk, status)

    def write_record(version, settings, *options):
        overwrite(team, 'moved', 'moved.key', *options, transit=json.dumps(settings), version=version, who='agent1')

    team.does('agent1', 'key', 'create', '--type', 'p256', '--name', 'moved', '--policy', policy('transit'),
              '--descriptor', 'moved.key')
    write_record(1, {'unfinished': '00'})
    team.does('ann', 'constellation', 'backup', 'backups')
    complete = {'older': [{'key': 'moved.vault-v1-00'}]}
    with paused([json.loads(read('moved.key'))['vaults'][0]['vault_id']]):
        write_record(2, complete, '--pin')
    check("a holder that has missed the restore's end does not make the backup count", is_at_risk=True)
    write_record(3, complete, '--pin')
    check('a backup from before the end of the restore does not count', is_at_risk=True)
    team.does('ann', 'constellation', 'backup', 'backups')
    write_record(4, {**complete, 'deletion_allowed': True}, '--pin')
    check("the next one counts, although the key's settings have changed since", is_at_risk=False)


def test():
    team = Reference()
    backup_during_restore(team)
    unpinned_name(team)
    missed_restore(team)


play(test, end)
