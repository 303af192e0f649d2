"""The deployment of docs/guides/deployment.md, founded with that guide's commands on the hosts of harness/hosts.py.

    hosts.isolate()
    ...
    make_site([*FOUR, *SERVICES], [AGENT])
    found()

Ann works in the test's folder, and each colleague in a directory of their own, whose `.pleiad` is also linked as `ben`
or `cy`.
"""
import glob
import os
import pty
import re
import shutil
import subprocess

from harness import ROOT
from harness.gnupg import Holder
from harness.hosts import put

FOUR, SERVICES = ['host1', 'host2', 'host3', 'host4'], ['keeper', 'shop']
AGENT = os.environ['PLEIAD'] + '-agent'
custodians = {}  # each administrator's GnuPG


def directory(who):
    return {'Ann': '.', 'Ben': 'bens-computer', 'Cy': 'cys-computer'}.get(who, who)


def command_of(who, script):
    """The arguments and the environment with which a person, or root on a service's machine, runs a script."""
    shell = ['bash', '-euo', 'pipefail', '-c', script]
    if who in custodians:
        env = {**os.environ, 'GNUPGHOME': custodians[who].home}
        env.pop('PLEIAD_HOME', None)
        return ['env', '-C', directory(who), *shell], env
    return ['env', '-C', who, 'machine', 'enter', 'env', '-u', 'PLEIAD_TPM', *shell], os.environ


def attempt(who, script):
    """Runs it at a terminal, where the user types yes when asked to. Returns its status and all that it printed."""
    arguments, env = command_of(who, script)
    keyboard, terminal = pty.openpty()
    process = subprocess.Popen(['setsid', '--ctty', '--wait', *arguments], env=env, stdin=terminal, stdout=terminal,
                               stderr=terminal)
    os.close(terminal)
    screen, answers = b'', 0
    try:
        while chunk := os.read(keyboard, 4096):
            screen += chunk
            if screen.count(b'Type yes') > answers:
                answers += 1
                os.write(keyboard, b'yes\n')
    except OSError:  # the last process has closed the terminal
        pass
    status = process.wait()  # closing the terminal before that would hang up on the process
    os.close(keyboard)
    return status, screen.decode(errors='replace').replace('\r\n', '\n')


def run(who, script):
    status, screen = attempt(who, script)
    if status:
        raise RuntimeError(f'{who}: {script}\n{screen}')
    return screen


def blocks(guide, section, tree=ROOT):
    with open(f'{tree}/docs/guides/{guide}.md') as f:
        text = re.search(rf'^## {section}\n(.*?)(^## |\Z)', f.read(), re.M | re.S)[1]
    return re.findall(r'^```sh\n(.*?)^```', text, re.M | re.S)


def steps(*texts):
    """Who runs each command, according to its comment, and the command."""
    lines = re.findall(r'^((?:.*\\\n)*.*)\n', ''.join(texts), re.M)
    return [(line.rpartition('# ')[2].removeprefix('root on '), line) for line in lines]


def upgrade_steps():
    """The steps() of each numbered section of UPGRADING.md, by its number."""
    return dict(enumerate(map(steps, blocks('../UPGRADING', 'From 0.6.0')), 1))


def follow(commands):
    """Sends each public key, invitation, reply and request to whoever needs it. Returns what each command printed."""
    screens = []
    for who, command in commands:
        for name in re.findall(r'[\w*]+\.(?:pem\.pub|json|reply)\b', re.sub(r'--(out|invite) \S+', '', command)):
            for sender in {*custodians, *filter(os.path.isdir, SERVICES)} - {who}:
                if (sender == 'Ann') == name.endswith('.json'):
                    for file in glob.glob(f'{directory(sender)}/{name}'):
                        shutil.copy(file, directory(who))
        status, screen = attempt(who, command)
        if status and 'waits until' not in screen:
            raise RuntimeError(f'{who}: {command}\n{screen}')
        screens.append(screen)
    return screens


def found(tree=ROOT):
    """Returns the commands of that source tree's guide as steps(), and what each printed."""
    put('passphrase', 'a long passphrase\n', 0o600)
    os.environ['PLEIAD_PASSPHRASE_FILE'] = os.path.abspath('passphrase')
    for who in 'Ann', 'Ben', 'Cy':
        custodians[who] = Holder(who)
        os.makedirs(directory(who), exist_ok=True)
    commands = steps(*blocks('deployment', 'Set up', tree))
    screens = follow(commands)
    for who in 'Ben', 'Cy':
        os.symlink(directory(who) + '/.pleiad', who.lower())
    return commands, screens
