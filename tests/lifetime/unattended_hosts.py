"""Machines that run the commands of the packaged units, and a mock of Intel's service for them.

A Machine has its own /etc and /var/lib below the test's folder. It reads each command from its unit file, and ignores
the unit's user and sandbox, which tests/deployment/hosts tests under the real systemd."""
import glob
import http.server
import os
import re
import shlex
import shutil
import subprocess
import threading
import urllib.parse
from pathlib import Path

from harness.agents import PLEIAD, path, start, write
from harness.vault_host import AUTHORITY, start_machine

PACKAGING = Path(__file__).resolve().parents[2] / 'packaging'
PROGRAMS = os.path.dirname(PLEIAD)


class Vendor(http.server.BaseHTTPRequestHandler):
    """A PCCS that serves what the development authority has published last."""
    is_away = False
    FILES = {'tcb': ('tcb_info.json', 'TCB-Info', 'tcb.pem'),
             'identity': ('qe_identity.json', 'SGX-Enclave-Identity', 'tcb.pem'),
             'pckcrl': ('pck_crl.der', 'SGX-PCK-CRL', 'ca.pem'),
             'rootcacrl': ('root_ca_crl.der', 'Root', 'ca.pem')}

    def do_GET(self):
        if self.is_away:
            return self.send_error(503)
        name, header, issuer = self.FILES[self.path.split('?')[0].split('/')[-1]]
        body = Path(AUTHORITY, 'collateral', 'tdx' if self.path.startswith('/tdx/') else '', name).read_bytes()
        chain = Path(AUTHORITY, issuer).read_bytes() + Path(AUTHORITY, 'root.pem').read_bytes()
        self.send_response(200)
        self.send_header(header + '-Issuer-Chain', urllib.parse.quote(chain))
        self.send_header('Content-Length', len(body))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *args):
        pass

    @staticmethod
    def open():
        """Returns the options with which `pleiad collateral fetch` uses this service."""
        server = http.server.HTTPServer(('127.0.0.1', 0), Vendor)
        threading.Thread(target=server.serve_forever, kwargs={'poll_interval': 3600}, daemon=True).start()
        os.mkdir('roots')
        shutil.copy(AUTHORITY + '/root.pem', 'roots')
        return ['--url', f'http://127.0.0.1:{server.server_port}', '--roots', path('roots')]

    @staticmethod
    def publish():
        """A simulated machine has the authority publish at its start, unless it has done so that day."""
        machine = start_machine(99)
        machine.terminate()
        machine.wait()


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
