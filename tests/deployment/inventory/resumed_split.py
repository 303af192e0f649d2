#!/usr/bin/python3
"""A repeated split succeeds only once a majority has its record, so no single vault's absence can undo it."""
import itertools
import json
import shutil

from harness.killing import can_kill, kill
from harness.reference import Reference, end, ok, play, until

WRITE = 'send:*:POST:/v1/team/records/accept'


def test():
    if not can_kill('resumed splits', ok):
        return
    team, names = Reference(), []
    team.take_over_hosts()
    for nth in itertools.count(1):
        command = 'cy', 'key', 'split', '--name', f'secret-{nth}'
        if team.at(*command, input='a secret', env=kill(WRITE, nth)).returncode == 0:
            break
        team.does(*command, input='a secret')
        names.append(command[-1])
    ok('several writes of the record were interrupted', len(names) > 4, names)
    for number, host in enumerate(team.hosts, 1):
        host.kill()
        folder = shutil.copytree(team.folder('ben'), f'reader-{number}')
        status = json.loads(team.at('ben', 'status', '--json', '--dir=' + folder).stdout)
        missing = set(names) - {item['name'] for item in status['items']}
        ok(f'another member finds every secret without vault {number}', not missing, missing)
        host.start()
        until(lambda: team.at('ann', 'constellation', 'status').returncode == 0)


play(test, end)
