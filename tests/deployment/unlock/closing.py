#!/usr/bin/python3
"""What an approval has replaced ends without a second one, whoever finishes the change."""
import json
import os

from harness.constellation import stop
from harness.desks import at, chain_at, digest, does, end, http, ok, play, pleiad, read, said, signed, until, write
from harness.updates import accepted, all_serve, logged, new_build, states, update, vault

RESUME = 'pleiad constellation resume'


def head():
    return chain_at(vault(1))[-1]


def configurations():
    return {root for profile in head()['roster']['vault_profiles'] for root in profile['config_root']}


def waiting():
    return json.loads(does('.pleiad/ben', 'approve', '--json'))[0]['id']


def approve():
    return does('.pleiad/ben', 'approve', '--yes', waiting())


def maintain():
    return at('.pleiad/maintainer', 'maintain', '--once', '--backup', '.pleiad/backups')


def successor(now, **fields):
    return {**now, 'serial': now['serial'] + 1, 'previous': [digest(now)], 'new_basis': False,
            'basis': digest(now) if now['new_basis'] else now['basis'], **fields}


def closing_without(build):
    """A closing roster that Ann signs alone."""
    now = head()['roster']
    profiles = [{**p, 'measurements': {'mrenclave': [m for m in p['measurements']['mrenclave'] if m != build]}}
                for p in now['vault_profiles']]
    return signed(successor(now, vault_profiles=profiles), 'ann')


def overridden(old):
    """The quorum's roster reaches one vault, when all vaults and Ann's folder have a closing one with its serial."""
    def all_have(roster):
        return until(lambda: all(chain_at(vault(number))[-1]['roster'] == roster for number in (1, 2, 3, 4)))

    closing, rival = closing_without(old), successor(head()['roster'], replicas=2)
    http(vault(1)['endpoint'], '/v1/team/roster', closing)
    ok('a closing roster spreads', all_have(closing['roster']) and old not in accepted())
    http(vault(2)['endpoint'], '/v1/team/roster', signed(rival, 'ann', '.pleiad/ben'))
    ok("so does the quorum's, which takes its place", all_have(rival))
    ok('also in a folder', old in accepted())


def interrupted_update():
    old, new = accepted(), new_build()
    update('--build', 'next.profile', signer=None)
    approve()
    done = at('ann', 'status')
    ok('an update that has not begun is reported', done.returncode != 0 and new[:16] in done.stdout, said(done))
    answer = http(vault(1)['endpoint'], '/v1/team/roster', closing_without(new))
    ok('a vault lets one signer withdraw only what was replaced', answer.get('code') == 'roster-quorum', answer)
    for number in '123':
        pleiad('dev', 'update', number)
        all_serve()
    maintain()
    ok('the old build stays while a vault runs it', accepted() == old | {new})
    at('ann', 'team', 'set', '--replicas', '4')
    approve()
    pleiad('dev', 'update', '4')
    all_serve()
    overridden(next(m for p in head()['roster']['vault_profiles'] for m in p['measurements'].get('mrenclave', [])
                    if m != new))
    done = at('ann', 'status')
    ok('once none does, the status says so',
       done.returncode != 0 and 'replaced vault build' in done.stdout and RESUME in done.stdout, said(done))
    done = maintain()
    ok('the maintainer ends it, after another roster', accepted() == {new} and len(head()['proofs']) == 1, said(done))
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'later')
    maintain()
    done = at('ann', 'status')
    ok('keys and records work under the closing roster', done.returncode == 0, said(done))
    history = pleiad('audit', 'read', '--all')
    ok('the history has that roster', 'Withdraw' in history, history)


def old_build_returns():
    program = read('.pleiad/program-vault')
    pleiad('dev', 'down')
    pleiad('dev', 'up', '--no-maintainer')
    pleiad('dev', 'build', '--program', os.environ['VAULTD_SIM'])
    pleiad('dev', 'update', '2')
    ok('restarted peers do not unlock the old build',
       until(lambda: [e for e in logged(2, 'part-refused') if e['code'] == 'UNLOCK_BUILD']) and states()[1] == 'locked')
    pleiad('dev', 'build', '--program', program)
    pleiad('dev', 'update', '2')
    ok('and unlock the present one', all_serve(), states())


def configuration():
    at('ann', 'constellation', 'set', '--with', write('limits.json', '{"limits":{"log_days":90}}'))
    approve()
    ok('the last signer ends the previous configuration', configurations() == {head()['roster']['config']}, head())


def closed_in_part():
    """One signer closes only once, so the quorum ends what that roster has left."""
    now = head()['roster']
    profiles = [{**p, 'debug': True, 'config_root': [*p['config_root'], 'f' * 64]} for p in now['vault_profiles']]
    opening = successor(now, vault_profiles=profiles)
    closing = successor(opening, vault_profiles=[{**p, 'debug': True} for p in now['vault_profiles']])
    for roster in signed(opening, 'ann', '.pleiad/ben'), signed(closing, 'ann'):
        http(vault(1)['endpoint'], '/v1/team/roster', roster)
    answer = http(vault(1)['endpoint'], '/v1/team/roster',
                  signed(successor(closing, vault_profiles=now['vault_profiles']), 'ann'))
    ok('no closing roster follows another', head()['roster'] == closing and answer.get('code') == 'roster-quorum',
       answer)
    ok('the status names the remedy', until(lambda: RESUME in at('ann', 'status').stdout))
    at('ann', 'constellation', 'resume')
    approve()
    ok('which asks the quorum', not any(p.get('debug') for p in head()['roster']['vault_profiles']), head())


def absent_vault():
    """A vault that returns locked cannot take a configuration, so its peers must still accept the one that it has."""
    previous = head()['roster']['config']
    at('ann', 'constellation', 'set', '--with', write('limits.json', '{"limits":{"log_days":80}}'))
    stop(vault(2)['vault_id'])
    at('.pleiad/ben', 'approve', '--yes', '--wait', '1', waiting())
    done = maintain()
    ok('the maintainer keeps the configuration of a vault that is down',
       head()['roster']['config'] != previous and previous in configurations(), said(done), head())


def test():
    pleiad('dev', 'up', '--team', '--no-maintainer')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'release')
    interrupted_update()
    old_build_returns()
    configuration()
    closed_in_part()
    absent_vault()


play(test, end)
