#!/usr/bin/python3
"""Rounds for KV writes skip signatures and tiles, and still give what other rounds give."""
import glob
import hashlib
import itertools
import json
import os
import shutil

from changing import main, restart
from harness.reference import Failed, ok, run, until
from harness.cosignatures import is_cosigned


def write_secrets(team, agent):
    for n in range(5):
        status, response = agent.http('PUT', '/v1/secret/data/' + team.new_name('path'), json.dumps({'data': {'n': n}}))
        if status != 200:
            raise Failed(status, f'{response}\n{team.logs()}')


def pages(team):
    write_secrets(team, team.agent())
    vaults = [json.loads(line)['evidence'] for line in team.does('ann', 'vault', 'status', '--json').splitlines()]
    endpoints = {host.events('ready')[0]['vault_id']: host.endpoint for host in team.hosts}
    for witness, log in itertools.permutations(vaults, 2):
        origin = hashlib.sha256(log['log_key'].partition('+')[0].encode()).hexdigest()
        page = run('curl', '--silent', '--insecure', '--http2',
                   f'https://{endpoints[witness["vault_id"]]}/witness/{origin}/checkpoint').stdout
        ok('a witness shows its last checkpoint with a valid cosignature',
           is_cosigned(page, witness['witness_key']), page)


def old_disk(team):
    host, agent = team.hosts[0], team.agent()
    write_secrets(team, agent)
    older = host.keep_disk('older')
    write_secrets(team, agent)
    host.kill()
    os.rename(host.disk, 'newer')
    os.rename(older, host.disk)
    for witness in team.hosts[1:]:
        restart(witness)
    host.start()
    ok('restarted witnesses stop a disk that lacks only KV writes',
       host.wait() and host.events('rolled-back'), team.logs())
    shutil.rmtree(host.disk)
    os.rename('newer', host.disk)
    host.start()
    ok('the newest disk serves again', team.is_whole())


def damaged_tree(team):
    host, agent = team.hosts[0], team.agent()
    write_secrets(team, agent)
    for name in glob.glob(host.disk + '/tree.*'):
        with open(name, 'r+b') as tiles:
            tiles.write(b'\x55' * os.path.getsize(name))
    write_secrets(team, agent)
    team.at('ben', 'key', 'create', '--type', 'ed25519', '--name', 'after-the-damage')
    ok('a vault notices damage to its tree', until(lambda: host.events('tree-spoiled')) and host.wait(), team.logs())
    host.start()
    ok('its next start rebuilds the tree', team.is_whole())


main(pages, old_disk, damaged_tree)
