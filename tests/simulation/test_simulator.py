#!/usr/bin/python3
"""Tests the simulator itself with small programs: that runs repeat, and that each fault does what it says."""
import json
import os
import re
import shutil
import sys
import tempfile
from unittest import mock

import keep_deployment
from harness import simulator_launch as launch
from harness.e2e_scene import ok, path, play

HERE = os.path.dirname(os.path.abspath(__file__))
SIMULATOR = os.path.abspath(sys.argv[1])
NOBODY = 65534
EXPECTED = {
    'long_sleep': [124, 3600],
    'pause': [2.0, 2.0],
    'latency': [0.3, 0.6],
    'partition_in': [2.0, 2.0],
    'partition_out': [0.0, 2.0],
    'partition_elsewhere': [0.0, 0.0],
    'held_stream': True,
    'reset': ['', 1, 1],
    'slow_write': '030',
    'full_disk': [True, 'False', 'False'],
    'clock_skew': [-7200, 0],
    'kill': [-9, 0, 60],
    'kill_at_point': [-9, {'a': 'a', 'b': ''}, ['file:create:/a', 'file:write:/a', 'file:create:/b', 'file:write:/b']],
    'kill_at_either_point': [-9, {'a': '', 'b': ''}],
    'terminal': ['name: ', 3],
    'named_pipe': [3, 'text', 0, 3, 4, 0],
    'power_cut': [-9, {'old': 'before', 'empty': '', 'durable': 'data', 'new': 'data', 'replaced': 'before',
                       'removed': 'before'}],
    'links': '21210',
    'torn_write': True,
    'crash': [-6, 1],
    'bad_faults': 9,
}


def probe(name, folder=HERE, simulator=SIMULATOR, **more):
    """Returns what the probe saw, and the run."""
    folders = {'built': os.path.dirname(simulator), 'tests': os.path.dirname(folder)}
    run = launch.simulate(simulator, '/usr/bin/python3', '-S', '/mnt/tests/simulation/probes.py', name,
                          folders=folders, **more)
    return json.loads(run.output.splitlines()[-1]) if run.status == 0 else None, run


def test_repetition():
    seen, run = probe('chance')
    os.chmod(path(), 0o755)
    copy = shutil.copytree(HERE, path('a-folder-with-another-name/simulation'), symlinks=True)
    shutil.copytree(HERE + '/harness', path('a-folder-with-another-name/harness'))
    for name in 'simulate', 'libsimulation.so':
        shutil.copy(os.path.join(os.path.dirname(SIMULATOR), name), path())
    again, other = probe('chance', copy, path('simulate'))
    ok('a seed gives the same run, wherever the programs are', seen and (seen, run.hash) == (again, other.hash),
       run.output, other.output)
    different, other = probe('chance', seed=2)
    ok('another seed gives another schedule and other entropy',
       different and run.hash != other.hash and all(a != b for a, b in zip(seen[:3], different)), other.output)


def test_ordinary_user():
    """The user gets a copy of the simulator, since they may not be able to enter the clone."""
    more = {'user': NOBODY, 'group': NOBODY, 'extra_groups': []} if os.geteuid() == 0 else {}
    if launch.measured(['unshare', '--user', 'true'], launch.ENVIRONMENT, **more)[0]:
        return ok('an ordinary user can run it # SKIP users cannot make namespaces here, as in a chroot', True)
    with tempfile.TemporaryDirectory(dir='/tmp') as folder:
        os.chmod(folder, 0o755)
        for name in 'simulate', 'libsimulation.so':
            os.chmod(shutil.copy(path(name), folder), 0o755)
        status, output, _ = launch.measured([folder + '/simulate', 'sh', '-c', 'id -u; date +%Y; echo $$'],
                                            launch.ENVIRONMENT, **more)
    wanted = [str(more.get('user', os.geteuid())), '2027', '2']
    ok('an ordinary user can run it', status == 0 and output.split()[:3] == wanted, output)


def test_endings():
    for name, command, more, status, text in [
            ("the program's status is passed on", 'exit 7', {}, 7, ''),
            ('a deadlock is named', 'sleep infinity', {'limit_s': 1000}, 124, 'simulate: '),
            ('the limit ends a run', 'while :; do sleep 1; done', {'limit_s': 20}, 124, 'has reached --limit'),
            ('a wrong SIMULATION_FAULT is refused', 'SIMULATION_FAULT=flood /bin/true', {}, 125, 'kind is unknown'),
            ('so is a mistyped point', 'SIMULATION_FAULT="kill at=filee:*" /bin/true', {}, 125, 'a point begins with'),
            ('and a mistyped field', 'SIMULATION_FAULT="kill nht=2 at=file:*" /bin/true', {}, 125, 'field is unknown')]:
        run = launch.simulate(SIMULATOR, 'sh', '-c', command, **more)
        ok(name, run.status == status and text in run.output, run.status, run.output)


def test_kept_deployment():
    """The shell stands for the command. A package keeps the dates of its files, and so does this update of libc."""
    os.makedirs(path('build/tools'))
    shutil.copy('/bin/sh', path('build/tools/pleiad'))
    with open('/proc/self/maps') as maps:
        libc = re.search(r'/\S*/libc\.so\.6', maps.read())[0]
    shutil.copy2(libc, path('libc.so.6'))
    shutil.copy2(libc, path('update'))
    with mock.patch.dict(os.environ, LD_LIBRARY_PATH=path()):
        before = keep_deployment.inputs(SIMULATOR, path('build'))
        ok('the kept deployment stays current', keep_deployment.inputs(SIMULATOR, path('build')) == before)
        os.replace(path('update'), path('libc.so.6'))
        ok('until a library is updated', keep_deployment.inputs(SIMULATOR, path('build')) != before, before)


def test():
    test_kept_deployment()
    if reason := launch.obstacle(SIMULATOR):
        ok('the simulator # SKIP ' + reason, True)
        return
    test_repetition()
    test_ordinary_user()
    test_endings()
    for name, wanted in EXPECTED.items():
        seen, run = probe(name)
        ok(f'the probe {name} sees what it should', seen == wanted, run.output)
    written, run = probe('short_write')
    ok('a short write takes some of the bytes', written and written < 9000, run.output)


play(test, lambda: None)
