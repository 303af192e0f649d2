#!/usr/bin/python3
"""A creator copies a key only in its first hour. The vaults run with a clock that the test sets."""
import json
import os
import shutil

from harness.desks import (PLEIAD, does, end, holders, http, join, ok, play, pleiad, policy_file, policy_of, read, run,
                           said, vaults, write)


def set_clock(minutes):
    os.rename(write('clock.new', f'+ {60 * minutes}'), 'clock')


def start_vaults():
    """A development constellation accepts the vault program that lies beside the command."""
    os.mkdir('bin')
    shutil.copy(PLEIAD, 'bin')
    for name, variable in ('vaultd-sim', 'VAULTD'), ('simd', 'SIMD'), ('registryd', 'REGISTRYD'):
        os.symlink(os.environ[variable], 'bin/pleiad-' + name)
    set_clock(0)
    done = run('bin/pleiad', 'dev', 'up', env={'PL_CLOCK': os.path.abspath('clock')})
    ok('the vaults start', done.returncode == 0, said(done))


def test():
    pleiad('team', 'init', 'ann', '--threshold', '1', '--no-passphrase')
    start_vaults()
    pleiad('team', 'invite', '--out', 'invitation.json')
    pleiad('team', 'add', '--role', 'creator', join('dev'))
    does('dev', 'key', 'create', '--type', 'ed25519', '--name', 'model')
    policy = {**policy_of('model'), 'lifecycle': {'replicas': 4}}
    does('dev', 'key', 'create', '--type', 'ed25519', '--name', 'build', '--replicas', '1', '--policy',
         policy_file(policy))
    source, = holders('build', 'dev')
    handle = json.loads(read('dev/keys/build.key'))['vaults'][0]['handle']
    endpoint = {vault_id: vault['endpoint'] for vault_id, vault in vaults().items()}
    early, late, last = (vault for vault in endpoint if vault != source)

    def seal(member, target):
        body = {'offer': http(endpoint[target], '/v1/import-key'), 'vault_id': target}
        return http(endpoint[source], f'/v1/keys/{handle}/replicate', body, 'POST', member)

    def deliver(member, target, sealed):
        body = {name: sealed[name] for name in ('parcel', 'policy', 'type', 'voucher')}
        return http(endpoint[target], '/v1/keys', body, 'POST', member)

    kept = seal('dev', late)
    set_clock(55)
    answer = deliver('dev', early, seal('dev', early))
    ok('a creator copies a key in its first hour', answer.get('state') == 'active', answer)
    set_clock(75)  # the hour, and five minutes of doubt about the clock at each end
    answer = seal('dev', last)
    ok('afterwards they get no parcel', answer.get('code') == 'denied', answer)
    answer = deliver('dev', late, kept)
    ok('and one that they kept is refused', answer.get('code') in ('team-role', 'create-denied'), answer)
    answer = deliver('ann', late, kept)
    ok('an administrator can still deliver it', answer.get('state') == 'active', answer)
    answer = seal('ann', last)
    ok('and get another', 'parcel' in answer, answer)


play(test, end)
