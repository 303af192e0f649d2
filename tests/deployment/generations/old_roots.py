#!/usr/bin/python3
"""Vaults whose secrets somebody else may know get nothing new. The arguments name the scenarios."""
import json
import shutil

from changing import main, restart
from harness.reference import HOME, Host, ok, read, said, until


def vault_id(team, host):
    vaults = json.loads(team.does('ann', 'team', 'show', '--json'))['roster']['vaults']
    return next(vault['vault_id'] for vault in vaults if vault['endpoint'] == host.endpoint)


def parcel(team, key, target_id, offer):
    """Any administrator may ask a holder for a replica."""
    handle = json.loads(read(f'{team.folder("ben")}/keys/{key}.key'))['vaults'][0]['handle']
    return team.http(team.hosts[1], f'/v1/keys/{handle}/replicate', {'offer': offer, 'vault_id': target_id})


def swap_disks(team, suffix):
    for host in team.hosts:
        host.kill()
    for host in team.hosts:
        host.disk = f'{HOME}/vault-{host.number}{suffix}'
        host.start()


def old_disks(team):
    """Ann was a quorum by herself, and has kept her folder and all disks from that time, so that they can run."""
    first = team.hosts[0]
    first_id = vault_id(team, first)
    team.does('ann', 'team', 'add', '--quorum', '1', f'ann={HOME}/identity.pem.pub', *team.quorum())
    ok('the status warns about a quorum of one', [piece['status'] for piece in team.advice('quorum is 1')] == ['ok'])
    for host in team.hosts:
        host.keep_disk(host.disk + '.old')
    shutil.copytree(HOME, 'early', ignore=shutil.ignore_patterns('vault-*', 'machine-*', 'custodian*'))
    old_offer = team.http(first, '/v1/import-key')
    team.does('ann', 'team', 'add', '--quorum', '2', f'ann={HOME}/identity.pem.pub', *team.quorum())
    key = team.new_key()
    answer = parcel(team, key, first_id, old_offer)
    ok("an import key of Ann's time gets no parcel", answer.get('cause') == 'generation_stale', answer)
    sealed = parcel(team, key, first_id, team.http(first, '/v1/import-key'))
    ok('the present one does', 'parcel' in sealed, sealed)

    swap_disks(team, '.old')
    team.eventually('early', 'constellation', 'status')
    answer = team.http(first, '/v1/keys', {name: sealed[name] for name in ('parcel', 'policy', 'type', 'voucher')})
    ok('an old disk cannot open that parcel', answer.get('code') == 'parcel', answer)
    done = team.at('ben', 'key', 'split', '--name', 'diverted', input='secret')
    ok('a client with the new roster sends old disks no secret',
       done.returncode != 0 and 'under the present administrators' in said(done), said(done))
    ok('and the status says why',
       [piece['command'] for piece in team.advice('date from before')] == ['pleiad team apply'], team.status())
    team.does('ann', 'team', 'apply')
    team.settle()
    forked_offer = team.http(first, '/v1/import-key')
    ok('given the public rosters, they start generations of their own', first.events('generation'))

    swap_disks(team, '')
    team.settle()
    answer = parcel(team, key, first_id, forked_offer)
    ok('such a generation gets no parcel',
       answer.get('cause') == 'generation_awaited', answer)
    first.disk += '.old'
    restart(first)
    ok('nor a cosignature, so it never serves',
       until(lambda: not first.process or team.advice('older copy')) and not first.events('ready'), team.logs())
    first.disk = first.disk.removesuffix('.old')
    restart(first)
    ok('the real vault is not shut out by that', team.is_whole())


def wrong_disk(team):
    """A host misses a change, and is started from an older copy while too few peers run to tell it so."""
    host, others = team.hosts[3], team.hosts[1:3]
    host.keep_disk(host.disk + '.old')
    team.new_key()
    host.kill()
    team.change()
    for other in others:
        other.kill()
    host.disk += '.old'
    restart(host)
    team.at('ann', 'team', 'apply')
    ok('the older copy begins a generation', until(lambda: host.events('generation')), team.logs())
    for other in others:
        other.start()
    ok('and then finds out what it is', until(lambda: host.events('rolled-back')), team.logs())
    host.disk = host.disk.removesuffix('.old')
    restart(host)
    ok('the right disk serves', until(lambda: host.events('ready')) and team.is_whole(), team.logs())


def unaccepted_root(team):
    """The program that made the newcomer's root never shows itself to the peers. Its host then starts their build."""
    accepted, newcomer = team.hosts[0].build, Host(5, build=team.new_build())
    request = team.approval('ann', 'constellation', 'add', '--yes', newcomer.endpoint,
                            '--build', team.profile(accepted), '--build', team.profile(newcomer.build))[1]
    team.does('ann', 'team', 'apply', request)
    listed, newcomer.endpoint = newcomer.endpoint, newcomer.endpoint.replace('127.0.0.1', '127.0.0.2')
    restart(newcomer)
    team.at('ann', 'constellation', 'resume', '--wait', '1')
    answer = team.http(newcomer, '/v1/config', {'config': json.loads(read(request))['configs'][0], 'signatures': []},
                       'PUT')
    if not ok('the newcomer starts a generation unseen', until(lambda: newcomer.events('generation')), answer):
        return
    newcomer.endpoint = listed
    restart(newcomer, accepted)
    ok('under the accepted build, no peer can open it',
       newcomer.events('locked') and not team.peers_with_parts(newcomer))
    team.call_custodians()  # A host that knows the root could write such parts itself.
    done = team.at('ann', 'constellation', 'resume', '--wait', '3000')
    ok('once it is open, the command says why its peers refuse it, and stops waiting',
       done.returncode != 0 and 'GENERATION_ORIGIN' in done.stderr, said(done))
    ok('so does the status', team.advice('root was not generated by'), team.status())
    offer = team.http(newcomer, '/v1/import-key')
    answer = offer if 'code' in offer else parcel(team, next(iter(team.signatures)), vault_id(team, newcomer), offer)
    ok('it offers no import key that gets a parcel', 'code' in answer and 'parcel' not in answer, answer)
    ok('it never serves, and gets no part of another root',
       not newcomer.events('ready') and all(team.peers_with_parts(host) == 3 for host in team.hosts), team.logs())


main(old_disks, wrong_disk, unaccepted_root)
