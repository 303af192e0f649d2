#!/usr/bin/python3
"""Runs every command that talks to vaults, and counts its connections, rosters and signature checks.

The commands are those of the program's own table. Each must connect in a step of steps.txt, or be listed in
vaultless.txt."""
import os
import re
import subprocess
import sys
from collections import Counter, defaultdict
from pathlib import Path

from harness.reference import CUSTODIANS, HANG_S, PLEIAD, end, ok, path, play, run, said
from harness.simulator_control import IS_SIMULATED

HERE = Path(__file__).resolve().parent
STEP = re.compile(r'(?P<who>\S+) +(?:\[(?P<marks>[a-z ,0-9]+)\] )?(?P<line>.*)')


def lines_of(name):
    return [line for line in (HERE / name).read_text().replace('\\\n', '').splitlines() if line and line[0] != '#']


def all_commands():
    found = re.findall(r"^<->' (\S+ \S*)'", run(PLEIAD, 'completion', 'zsh').stdout, re.M)
    return {command.strip() for command in found}


def processes(log, commands):
    """Returns the command of each `pleiad` process, with a Counter for each kind of line that counting.c writes.

    Its `restarts` are those of the vaults to which it had connected before."""
    running, found = {}, []
    for line in log.read_text().splitlines():
        pid, kind, first, second = line.split(' ', 3)
        if kind == 'starts':
            running[pid] = defaultdict(Counter)
            found.append((first if first in commands else f'{first} {second}', running[pid]))
        elif kind == 'listens':
            for counts in running.values():
                counts['restarts'][first] += counts['connects'][first] > 0
        elif pid in running:  # The maintainer of an earlier step may still be running.
            running[pid][kind][first] += 1
    return found


def faults_of(counts, marks):
    connections = max((counts['connects'] - counts['restarts']).values(), default=0)
    if connections > marks.get('connects', 1) and 'polls' not in marks:
        yield f'{connections} connections to one vault'
    if counts['receives'] and 'rosters' not in marks:
        yield f'{counts["receives"].total()} rosters that it had'
    if repeated := sum(n - 1 for n in counts['verifies'].values()):
        yield f'{repeated} signatures verified again'


def take_step(step, commands):
    """Returns the commands that have connected."""
    log = Path(path('counted'))
    log.write_text('')
    marks = {mark.split()[0]: int(mark.split()[-1]) if ' ' in mark else 1 for mark in (step['marks'] or '').split(', ') if mark}
    home = {'ann': '.pleiad'}.get(step['who'], step['who'] if step['who'].startswith('./') else '.pleiad/' + step['who'])
    env = {**os.environ, 'PLEIAD_HOME': os.path.abspath(home), 'COUNTED': str(log), 'BASH_ENV': str(HERE / 'steps.sh'),
           'PATH': os.path.dirname(PLEIAD) + ':' + os.environ['PATH'], 'LD_PRELOAD': os.environ['COUNTING']}
    if step['who'] in CUSTODIANS:
        env['GNUPGHOME'] = env['PLEIAD_HOME'] + '/gnupg'
    done = subprocess.run(['bash', '-ec', step['line']], env=env, input='', text=True, errors='replace',
                          capture_output=True, timeout=HANG_S)
    counted = processes(log, commands)
    faults = [f'{command}: {fault}' for command, counts in counted for fault in faults_of(counts, marks)]
    ok(f'{step["who"]}: {step["line"]}', done.returncode == marks.get('fails', 0) and not faults, faults,
       done.returncode, said(done)[-600:])
    return {command for command, counts in counted if counts['connects'].total()}


def test():
    if not IS_SIMULATED:
        return ok('counting # SKIP an exact count needs the simulator', True)
    commands, connected = all_commands(), set()
    for line in lines_of('steps.txt'):
        if line.startswith('== '):
            run(PLEIAD, 'dev', 'down')
            os.mkdir(path(line[3:]))
            os.chdir(path(line[3:]))
        else:
            connected |= take_step(STEP.fullmatch(line), commands)
    vaultless = {command for line in lines_of('vaultless.txt') for command in line.rstrip(',').split(', ')}
    ok('every command has connected in a step, or is listed as needing no vault', commands == connected | vaultless,
       sorted(commands ^ (connected | vaultless)))
    ok('no command that is listed so has connected', not connected & vaultless, connected & vaultless)


play(test, end)
