#!/usr/bin/python3
"""A vault that has a delivered configuration, but has lost the roster which names it, still starts."""
import json
import os
import shutil

from harness.held_team import Team
from harness.reference import HOME, end, ok, play, read


def test():
    team = Team()
    behind = team.hosts[0]
    behind.kill()
    shutil.copytree(behind.disk, 'before')
    team.restart(behind)
    team.replace(team.hosts[3])
    root = json.loads(team.does('ann', 'team', 'show', '--json'))['roster']['config']
    configuration = f'{HOME}/configs/{root}.json'
    behind.kill()
    shutil.rmtree(behind.disk)
    os.rename('before', behind.disk)

    behind.options = ['--config', configuration]
    behind.start()
    ok("its operator's file with that configuration is refused",
       behind.wait() == 1 and behind.events('configuration')[-1]['code'] == 'CONFIG_AUTHORITY', read(behind.log))

    # This is the disk of a vault whose log failed before the roster, and which then stored the configuration.
    delivered = shutil.copy(configuration, behind.disk + '/delivered-config.json')
    behind.options = []
    behind.start()
    ok('a delivered one is dropped, and the vault goes on to ask its witnesses',
       behind.events('configuration-dropped') and behind.events('waiting-for-witnesses')
       and not os.path.exists(delivered), read(behind.log))


play(test, end)
