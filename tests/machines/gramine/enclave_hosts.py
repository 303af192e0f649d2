"""Vaults and applications under gramine-direct, with the quotes and sealing keys of simulated machines.

The simulated MRENCLAVE covers the manifest, and so the digests of the program and its libraries."""
import json
import os
import re
import shutil
import subprocess
import threading
from pathlib import Path

from harness import ROOT, outside, reference
from harness.agents import PLEIAD, free_port, must, path, play, pleiad, skip, start, write
from harness.vault_host import AUTHORITY, HOME, Host, program

mount_attestation = outside.load('bench/attestation_mount.py').mount_attestation
PACKAGED = os.path.join(ROOT, 'packaging/gramine')
QUOTING_HOST = os.environ['QUOTING_HOST']
INSTALLED = '/etc/pleiad/gramine'
SIGNED = 'pleiad-vaultd.manifest.sgx'

# A host has its own /etc and /var/lib, and then runs the command of the packaged unit.
BOOT = '''#!/bin/bash
set -e
[[ ${{1-}} == inside ]] || exec unshare {namespaces} "$0" inside
mount --bind {host}/enclave {host}{INSTALLED}
mount --rbind {host}/etc /etc
mount --bind {host}/lib /var/lib
echo $$ > {host}/pid
export PATH={host}/bin:$PATH STATE_DIRECTORY=/var/lib/pleiad-vaultd
exec env --default-signal {command}
'''


def unit_command():
    unit = Path(ROOT, 'packaging/systemd/pleiad-vaultd.service.d/gramine.conf').read_text()
    return re.search(r'^ExecStart=(.+)', unit, re.M)[1]


def build_enclave(folder, vault, *settings):
    """Returns the folder, whose manifest for gramine-direct has gained the attestation files."""
    must(PACKAGED + '/build-enclave', '--vault', program(vault), '--out', folder, *settings)
    mount_attestation(Path(folder, 'pleiad-vaultd.manifest'))
    return path(folder)


def measured(name, manifest):
    """The end of a `pleiad sim` command."""
    return '--as', name, '--measured', manifest, '--', QUOTING_HOST


def measurement_of(enclave):
    profile = json.loads(pleiad('sim', 'measure', *measured('vault', f'{enclave}/{SIGNED}')))
    return profile['measurements']['mrenclave'][0]


class EnclaveHost(Host):
    """Its files are in the folder `hosts/ENDPOINT`, where `enclave` links to the build that it starts next."""

    def __init__(self, number, enclave, endpoint=None):
        endpoint = endpoint or f'localhost:{free_port()}'
        self.files = host = Path(path('hosts', endpoint.replace(':', '-')))
        for folder in 'bin', 'lib', INSTALLED[1:]:
            (host / folder).mkdir(parents=True)
        (host / 'enclave').symlink_to(enclave)
        (host / 'bin/gramine-sgx').symlink_to(shutil.which('gramine-direct'))
        (host / 'etc/hosts').write_text('127.0.0.1 localhost\n')
        (host / 'etc/resolv.conf').write_text('nameserver 127.0.0.1\n')
        shutil.copytree(AUTHORITY + '/collateral', host / 'etc/pleiad/collateral')
        (host / 'etc/pleiad/vaultd.conf').write_text(
            f'listen = 127.0.0.1:{endpoint.split(":")[1]}\nmetrics = 127.0.0.1:{free_port()}\n'
            f'operator = {pleiad("vault", "operator")}')
        namespaces = '--mount' if os.getuid() == 0 else '--mount --map-root-user'
        boot = BOOT.format(host=host, INSTALLED=INSTALLED, command=unit_command(), namespaces=namespaces)
        write(host / 'boot', boot, 0o755)
        super().__init__(number, endpoint)
        if not self.events('ready'):
            raise RuntimeError('the vault did not start: ' + Path(self.log).read_text())

    def _spawn(self):
        with open(self.log, 'a') as log:
            self.process = subprocess.Popen(
                [PLEIAD, 'sim', 'run', '--socket', f'{HOME}/machine-{self.number}/simd.sock',
                 *measured('vault', self.files / 'enclave' / SIGNED)],
                stdout=log, stderr=log, env={**os.environ, 'ENCLAVE': str(self.files / 'boot')})
        threading.Thread(target=self._supervise, args=[self.process], daemon=True).start()

    def main_pid(self):
        """That of start-vault, which is the unit's main process."""
        return int((self.files / 'pid').read_text())

    def vault_id(self):
        return self.events('ready')[-1]['vault_id']


class EnclaveApplication:
    """A program and the production library, under the packaged template. `folder` is all that it can write to."""

    def __init__(self, name, source):
        self.name, self.directory, self.folder = name, Path(path(name)), path(name + '-folder')
        (self.directory / 'lib').mkdir(parents=True)
        self.program = shutil.copy(source, self.directory)
        self.manifest = self.directory / (name + '.manifest')
        for library in re.findall(r'=> (/\S+)', must('ldd', source)):
            shutil.copy(library, self.directory / 'lib')
        os.mkdir(self.folder, 0o700)
        shutil.copytree(AUTHORITY, self.folder + '/authority', ignore=shutil.ignore_patterns('*.key'))

    def build(self, files, *arguments, settings=()):
        """Returns the file of its profile."""
        copies = [shutil.copy(file, self.directory) for file in files]
        must('gramine-manifest', f'-Dprogram={self.program}', f'-Dlibraries={self.directory}/lib',
             f'-Dfolder={self.folder}', '-Darguments=' + ' '.join(arguments), '-Dmeasured=' + ':'.join(files),
             '-Ddigest=' + pleiad('tee', 'digest', *copies).strip(), *settings,
             PACKAGED + '/application.manifest.template', self.manifest,
             env={'LD_LIBRARY_PATH': f'{self.directory}/lib'})
        mount_attestation(self.manifest)
        return write(self.name + '.profile', pleiad('sim', 'measure', *measured(self.name, self.manifest)))

    def start(self):
        script = write(path(self.name + '-start'), f'#!/bin/sh\nexec gramine-direct {self.manifest.with_suffix("")}\n',
                       0o755)
        with open(self.name + '.log', 'w') as log:
            return start(PLEIAD, 'sim', 'run', '--socket', HOME + '/machine-0/simd.sock',
                         *measured(self.name, self.manifest), env={**os.environ, 'ENCLAVE': script},
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)


def begin_team(*options):
    os.mkdir(HOME, 0o700)
    must(program('pleiad-simd'), '--new-authority', AUTHORITY)
    pleiad('team', 'init', 'ann', '--threshold', '1', '--no-passphrase', *options)


def play_under_gramine(test):
    def skipped():
        skip('the real Gramine', 'there is no gramine-direct on PATH')
    play(test if shutil.which('gramine-direct') else skipped, reference.end)
