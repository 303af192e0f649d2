#!/usr/bin/python3
"""Runs every command that talks to vaults, and counts its connections, rosters and signature checks.

The commands are those of the program's own table. Each must connect in a step of steps.txt, or be listed in
vaultless.txt."""
import os
import re
import subprocess
from collections import Counter, defaultdict
from pathlib import Path

from harness.reference import CUSTODIANS, HANG_S, PLEIAD, end, ok, path, play, run, said
from harness.simulator_control import IS_SIMULATED
from harness.vault_host import Host, start_machine

HERE = Path(__file__).resolve().parent
LOG = Path(path('counted'))
STEP = re.compile(r'(?P<who>\S+) +(?:\[(?P<marks>[a-z ,0-9]+)\] )?(?P<line>.*)')
vault_ports = set()


def lines_of(name):
    return [line for line in (HERE / name).read_text().replace('\\\n', '').splitlines() if line and line[0] != '#']


def all_commands():
    found = re.findall(r"^<->' (\S+ \S*)'", run(PLEIAD, 'completion', 'zsh').stdout, re.M)
    return {command.strip() for command in found}


def processes(commands):
    """Returns the command of each `pleiad` process, with a Counter for each kind of line that counting.c writes.

    Its `restarts` are those of the vaults to which it had connected before."""
    running, found = {}, []
    lines = LOG.read_text().splitlines()
    LOG.write_text('')
    for line in lines:
        pid, kind, first, second = line.split(' ', 3)
        if kind == 'starts':
            running[pid] = defaultdict(Counter)
            found.append((first if first in commands else f'{first} {second}', running[pid]))
        elif kind == 'listens':
            vault_ports.add(first)
            for counts in running.values():
                counts['restarts'][first] += counts['connects'][first] > 0
        elif pid in running and (kind != 'connects' or first in vault_ports):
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
    marks = {name: int(number or 1) for name, number in re.findall(r'([a-z]+) ?(\d*)', step['marks'] or '')}
    home = '.pleiad' if step['who'] == 'ann' else step['who'] if '/' in step['who'] else '.pleiad/' + step['who']
    env = {**os.environ, 'PLEIAD_HOME': os.path.abspath(home)}
    if step['who'] in CUSTODIANS:
        env['GNUPGHOME'] = env['PLEIAD_HOME'] + '/gnupg'
    done = subprocess.run(['bash', '-ec', step['line']], env=env, input='', text=True, errors='replace',
                          capture_output=True, timeout=HANG_S)
    counted = processes(commands)
    faults = [f'{command}: {fault}' for command, counts in counted for fault in faults_of(counts, marks)]
    ok(f'{step["who"]}: {step["line"]}', done.returncode == marks.get('fails', 0) and not faults, faults,
       done.returncode, said(done)[-600:])
    return {command for command, counts in counted if counts['connects'].total()}


def test():
    if not IS_SIMULATED:
        return ok('counting # SKIP an exact count needs the simulator', True)
    commands, connected = all_commands(), set()
    LOG.touch()
    os.environ.update(COUNTED=str(LOG), LD_PRELOAD=os.environ['COUNTING'], BASH_ENV=str(HERE / 'steps.sh'),
                      PATH=os.path.dirname(PLEIAD) + ':' + os.environ['PATH'])
    for line in lines_of('steps.txt'):
        if line.startswith('== '):
            os.mkdir(path(line[3:]))
            os.chdir(path(line[3:]))
        elif line.startswith('hosts '):
            start_machine(0)
            for number, endpoint in enumerate(line.split()[1].split(','), 1):
                Host(number, endpoint)
        else:
            connected |= take_step(STEP.fullmatch(line), commands)
    vaultless = {command for line in lines_of('vaultless.txt') for command in line.rstrip(',').split(', ')}
    ok('every command has connected in a step, or is listed as needing no vault', commands == connected | vaultless,
       sorted(commands ^ (connected | vaultless)))
    ok('no command that is listed so has connected', not connected & vaultless, connected & vaultless)


play(test, end)
