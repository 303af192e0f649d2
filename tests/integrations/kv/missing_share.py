#!/usr/bin/python3
"""A vault restarts during a write to an old mount, and so never activates its share of the value. TAP."""
import os

from harness.reference import Host
from writers import Older, end, ok, play, policy, said, until


def await_vaults(team):
    ok('all vaults serve', until(lambda: team.at('ann', 'constellation', 'status').returncode == 0))


def write_with_restart(team, name):
    host = team.hosts[0]
    agent = team.store(command=(os.environ['CUTTING_AGENT'],), env={**os.environ, 'VICTIM_PID': str(host.process.pid)})
    answer = agent.store(name, name)
    ok(f'{name}: the write succeeds without that vault', answer[0] == 200 and agent.stop(), answer)
    host.kill()
    host.start()
    await_vaults(team)


def is_whole(team, reader, name):
    return team.status()['status'] == 'ok' and reader.value(name) == name


def spare_share(team, reader):
    write_with_restart(team, 'spare')
    done = team.at('ann', 'repair', '--all')
    ok("an administrator's repair succeeds, and mentions the value",
       done.returncode == 0 and 'lacks a share but has a spare one' in said(done), said(done))
    team.back_up()
    advice = [(piece['command'], piece['as']) for piece in team.status()['advice'] if '3 of 4' in piece['text']]
    ok("status asks for the writer's repair", advice == [('pleiad repair --all', 'agent1')], team.advice())
    done = team.at('agent1', 'repair', '--all', '--dry-run')
    ok('a dry run changes nothing', 'reshare a value' in said(done) and '3 of 4' in team.advice(), said(done))
    team.does('agent1', 'repair', '--all')
    ok('that repair gives it all its shares', is_whole(team, reader, 'spare'), team.advice())


def no_spare_share(team, reader):
    write_with_restart(team, 'bare')
    old = team.hosts.pop()
    old.switch_off()
    team.hosts.append(Host(5, old.endpoint))
    team.does('ann', 'constellation', 'add', '--yes', old.endpoint, '--replace', old.endpoint, *team.quorum())
    team.refuses("once another share is lost, an administrator's repair fails and names the writer",
                 '`pleiad repair --all` as agent1', 'ann', 'repair', '--all')
    team.does('agent1', 'repair', '--all')
    ok('whose repair replaces both shares', is_whole(team, reader, 'bare'), team.advice())


def migration(team, reader):
    write_with_restart(team, 'migrated')
    command = 'kv', 'migrate', 'secret', '--policy', policy('kv')
    team.refuses('a migration waits for a backup', 'constellation backup', 'agent1', *command)
    team.back_up()
    team.does('agent1', *command)
    ok('and then converts such a value', is_whole(team, reader, 'migrated'), team.advice())
    done = team.at('ann', 'repair', '--all')
    ok('which leaves nothing to repair', done.returncode == 0 and 'a value' not in said(done), said(done))


def test():
    team = Older()
    team.keep_mount_old()
    team.take_over_hosts()
    await_vaults(team)
    reader = team.store('agent2')
    for part in spare_share, no_spare_share, migration:
        part(team, reader)


play(test, end)
