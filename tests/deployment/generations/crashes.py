#!/usr/bin/python3
"""Vaults fail at each rename and sync of a new generation. The arguments name the scenarios."""
import itertools
import os
import resource

from changing import main, restart
from harness.reference import ok, read, said, until, write

RENAMED = 'root.sealed', 'root.parts', 'snapshot.'


def interrupt(team, hosts, steps, fault='kill'):
    """Changes the administrators. Returns the request, and the call at which each host has failed, if it has."""
    request = team.request()
    files = [write(f'fault-{host.process.pid}', f'{step} {fault}') for host, step in zip(hosts, steps)]
    team.at('ann', 'team', 'apply', request)
    for host in hosts:
        host.kill()
    calls = [read(file).partition('\n')[2].strip() for file in files]
    for file in files:
        os.remove(file)
    return request, calls


def each_step(team, hosts, fault='kill'):
    """Yields while the hosts are down. The last round has no fault, because the generation has no further step."""
    seen = []
    for step in itertools.count(1):
        request, calls = interrupt(team, hosts, [step] * len(hosts), fault)
        seen.append(calls[0])
        yield request, f'step {step} ({calls[0] or "the end"})'
        if not any(calls):
            break
    # The log's own syncs shift the numbers from round to round, so a rename may have been passed over.
    for name in (name for name in RENAMED if not any(name in call for call in seen)):
        request, calls = interrupt(team, hosts, [1] * len(hosts), f'{fault} at {name}')
        seen.append(calls[0])
        yield request, calls[0]
    ok('those steps include the renames of the root, its parts and the snapshot',
       all(any(name in call for call in seen) for name in RENAMED), seen)


def kills(team):
    host = team.hosts[1]
    for _, step in each_step(team, [host]):
        host.start()
        ok(f'a vault that is killed at {step} loses nothing', team.is_whole() and not host.events('locked'))


def kills_and_updates(team):
    """Peers get parts of a new secret only after it is sealed. An update in between needs the custodians, or one more
    start of the previous build."""
    host = team.hosts[1]
    builds, with_custodians = itertools.cycle([team.accept_build(), host.build]), itertools.cycle([True, False])
    for _, step in each_step(team, [host]):
        previous, build, way = host.build, next(builds), 'its peers'
        has_parts = team.peers_with_parts(host) == 3
        restart(host, build)
        if not has_parts and next(with_custodians):
            way = 'the custodians'
            team.call_custodians()
        elif not has_parts:
            way = 'its peers, once its previous build has run'
            restart(host, previous)
            team.settle()
            restart(host, build)
        ok(f'killed at {step} and updated, it is opened by {way}', team.is_whole() and host.events('opened'))


def power_returns(team, request, when):
    for host in team.hosts:
        host.start()
    team.settle()
    team.does('ann', 'team', 'apply', request)
    ok(f'a power cut of all vaults at {when} loses nothing and needs no custodian',
       team.is_whole() and not any(host.events('locked') for host in team.hosts))


def power_cut(team):
    request, calls = interrupt(team, team.hosts, [2, 4, 6, 8])
    ok('each vault is killed within its generation', all(calls), calls)
    power_returns(team, request, 'different steps')


def power_cuts(team):
    for request, step in each_step(team, team.hosts):
        power_returns(team, request, step)


def full_disk(team):
    host = team.hosts[1]
    resource.prlimit(host.process.pid, resource.RLIMIT_FSIZE, (0, 0))
    ok('a change names the vault whose disk is full', host.endpoint in team.change())
    done = team.at('ben', 'key', 'create', '--type', 'ed25519', '--name', 'meanwhile', '--replicas', '3')
    ok('the others go on, and the status names it too',
       done.returncode == 0 and until(lambda: team.advice(host.endpoint)), said(done))
    restart(host)
    ok('it catches up once it has room', team.is_whole())
    for _, step in each_step(team, [host], 'full'):
        host.start()
        ok(f'a disk that is full from {step} loses nothing', team.is_whole() and not host.events('locked'))


main(kills, kills_and_updates, power_cut, power_cuts, full_disk)
