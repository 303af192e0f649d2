#!/usr/bin/python3
"""A freeze reaches the new shares of a reshare, wherever that was killed."""
import glob
import shutil
import time

from harness.killing import can_kill, kill
from harness.reference import Reference, end, ok, play, works

LEASE_S = 70
ACTIVATION = 'send:*:POST:/v1/keys/*/activate'
POINTS = (ACTIVATION, 1), (ACTIVATION, 4), ('file:remove:*.key.next.journal', 1)


def test():
    if not can_kill('killed reshares', ok):
        return
    team, names = Reference(), []
    for who, options in ('ann', ()), ('ann', ('--unlinkable',)), ('agent1', ()):
        for point in POINTS:
            names.append((who, name := team.new_name('secret')))
            team.does(who, 'key', 'split', '--name', name, *options, input='text')
            ok(f'the reshare of {name} is killed',
               team.at(who, 'key', 'reshare', '--key', name, env=kill(*point)).returncode < 0)
    time.sleep(LEASE_S)
    for who, name in names:
        files = [shutil.copy(file, team.new_name('kept') + '.key')
                 for file in glob.glob(f'{team.folder(who)}/keys/{name}.key*') if not file.endswith('journal')]
        works('Cy freezes it', team.at('cy', 'key', 'freeze', '--key', name))
        read = [file for file in files if team.at(who, 'key', 'recover', '--key', './' + file).stdout == 'text']
        ok(f'no descriptor of {name} yields it', len(files) > 1 and not read, files, read)


play(test, end)
