"""Machines that run the commands of the packaged units.

A Machine has its own /etc and /var/lib below the test's folder. It reads each command from its unit file, and ignores
the unit's user and sandbox, which tests/deployment/hosts tests under the real systemd."""
import glob
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

from harness.agents import PLEIAD, path, start, write

PACKAGING = Path(__file__).resolve().parents[2] / 'packaging'
PROGRAMS = os.path.dirname(PLEIAD)


def copy_member(source, folder):
    """Under a development authority, clients read authority/collateral. The link gives it its usual name."""
    shutil.copytree(source, folder, ignore=shutil.ignore_patterns('tdx'), dirs_exist_ok=True)
    os.chmod(folder, 0o700)
    os.symlink('authority/collateral', folder + '/collateral')
    return folder


class Machine:
    def __init__(self, name, fetch_options):
        self.name, self.root, self.timers = name, path(name), []
        for folder in 'etc/pleiad', 'run', '.config/pleiad':
            os.makedirs(f'{self.root}/{folder}')
        for folder in 'etc', '.config':
            write(f'{self.root}/{folder}/pleiad/collateral.env',
                  'PLEIAD_COLLATERAL_OPTIONS=' + shlex.quote(' '.join(fetch_options)))

    def settings(self, unit):
        """Returns the unit's (name, value) pairs, with this machine's paths."""
        template, instance = re.sub(r'@.*\.', '@.', unit), ''.join(re.findall(r'@(.*)\.', unit))
        text = (PACKAGING / 'systemd' / template).read_text().replace('\\\n', ' ')
        text = re.sub(r'(?=/etc/pleiad|/var/lib/|/run/)', self.root, text).replace('/usr/bin/', PROGRAMS + '/')
        for specifier, value in ('%i', instance), ('%h', self.root), ('%E', self.root + '/.config'):
            text = text.replace(specifier, value)
        return re.findall(r'^(\w+)=(.*)$', text, re.M)

    def values(self, unit, name):
        return [value for key, value in self.settings(unit) if key == name]

    def command(self, unit, setting):
        """Returns the arguments of subprocess.Popen for this setting's command."""
        env = dict(word.split('=', 1) for line in self.values(unit, 'Environment') for word in shlex.split(line))
        for file in self.values(unit, 'EnvironmentFile'):
            if os.path.exists(file.lstrip('-')):
                env.update(word.split('=', 1) for word in shlex.split(Path(file.lstrip('-')).read_text()))
        words = []
        for word in shlex.split(self.values(unit, setting)[0]):
            variable = re.fullmatch(r'\$(\w+)|\$\{(\w+)\}', word)
            if variable:
                words += shlex.split(env.get(variable[1], '')) if variable[1] else [env[variable[2]]]
            else:
                words.append(word.replace('$$', '$'))
        return {'args': words, 'cwd': (self.values(unit, 'WorkingDirectory') or [self.root])[0],
                'env': {**os.environ, **env, 'SIMULATION_NODE': self.name}}

    def meets_conditions(self, unit):
        """Of the conditions that start with a bar, one is enough."""
        folders = self.values(unit, 'ConditionDirectoryNotEmpty')
        assert all(folder.startswith('|') for folder in folders), unit
        if self.values(unit, 'ExecCondition'):
            return subprocess.run(**self.command(unit, 'ExecCondition')).returncode == 0
        return any(glob.glob(folder[1:] + '/*') for folder in folders)

    def start_service(self, unit, options=''):
        """Starts the unit's command, and the timers that the unit wants."""
        file, = self.values(unit, 'EnvironmentFile')
        variable, = re.findall(r'PLEIAD_\w+_OPTIONS', self.values(unit, 'ExecStart')[0])
        write(file.lstrip('-'), f'{variable}={shlex.quote(options)}')
        self.timers += [wanted for wanted in ' '.join(self.values(unit, 'Wants')).split() if wanted.endswith('.timer')]
        command = self.command(unit, 'ExecStart')
        with open(self.name + '.log', 'a') as log:
            start(*command.pop('args'), **command, stdout=log, stderr=log)

    def run_timers(self):
        """Returns whether this machine has a timer, and each has run with success."""
        statuses = []
        for timer in self.timers:
            assert self.values(timer, 'OnCalendar'), timer
            service = timer.replace('.timer', '.service')
            if self.meets_conditions(service):
                with open(self.name + '.log', 'a') as log:
                    statuses.append(subprocess.run(**self.command(service, 'ExecStart'), stdout=log, stderr=log))
        return bool(statuses) and not any(done.returncode for done in statuses)


class Pod:
    """The chart's containers that are scripts."""
    name = 'pod'

    def __init__(self, fetch_options):
        self.folder, self.options = path('pod'), fetch_options

    def container(self, script, *words, folder=None, stdout=subprocess.PIPE):
        env = {**os.environ, 'PLEIAD_HOME': folder or self.folder, 'PATH': PROGRAMS + ':' + os.environ['PATH']}
        return start(PACKAGING / 'kubernetes' / script, *words, *self.options, text=True, env=env, stdout=stdout,
                     stderr=subprocess.STDOUT, start_new_session=True)

    def run_timers(self):
        """A skip of the clock ends no sleep, so the container is started for each renewal."""
        with self.container('pleiad-pod-collateral') as container:
            line = next(line for line in container.stdout if 'valid' in line or 'FETCH_' in line)
            os.killpg(container.pid, 9)
        return 'FETCH_' not in line
