"""Counting the requests and syncs of a program."""
import collections
import fnmatch

from harness.reference import ok, path, read, skip, write
from harness.simulator_control import IS_SIMULATED


class Points:
    """The requests and syncs of the processes that have `env`. Only the simulator records them."""

    def __init__(self, name):
        self.file = path(write(name + '.points', ''))
        self.env = {'SIMULATION_POINTS': self.file}

    def reset(self):
        write(self.file, '')

    def count(self, pattern):
        return len(fnmatch.filter(read(self.file).splitlines(), pattern))

    def check(self, name, holds):
        if IS_SIMULATED:
            ok(name, holds(self.count), dict(collections.Counter(read(self.file).splitlines()).most_common(8)))
        else:
            skip(name, 'counting requests needs the simulator')


def run_counted(team, who, *args, **more):
    points = Points(team.new_name('command'))
    team.does(who, *args, env=points.env, **more)
    return points
