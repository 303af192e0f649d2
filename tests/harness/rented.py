"""A vault's host at a cloud provider."""
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness import vault_host
from harness.agents import events, must, start
from harness.reference import Host, path, read, until

PROVIDER, INSTANCE = 'aws', 'i-0123456789abcdef0'


class Rented(Host):
    """A host with a software TPM, which an administrator enrols by its fingerprint."""
    provider = PROVIDER

    def __init__(self, team, admin):
        self.team, self.admin = team, admin
        with ThreadPoolExecutor() as self.pool:
            super().__init__(len(vault_host.hosts) + 1, admin_folder=team.folder(admin))
            self.enrolment.result()

    def switch_on(self):
        self.folder = folder = path(f'tpm-{self.number}')
        os.mkdir(folder)
        tpm = start('swtpm', 'socket', '--tpm2', '--tpmstate', 'dir=' + folder,
                    '--server', f'type=unixio,path={folder}/tpm', '--ctrl', f'type=unixio,path={folder}/tpm.ctrl',
                    '--seccomp', 'action=none',  # Its filter would end it at a system call of the simulator.
                    '--flags', 'not-need-init,startup-clear', stderr=subprocess.DEVNULL)
        until(lambda: os.path.exists(folder + '/tpm') and os.path.exists(folder + '/tpm.ctrl'))
        must('tpm2_pcrextend', '-T', f'swtpm:path={folder}/tpm', '11:sha256=' + 'ab' * 32)
        self.enrol(folder)
        return tpm

    def launcher(self):
        return ['env', 'PLEIAD_RAM_DISK=yes', f'PLEIAD_TPM=swtpm:path={self.folder}/tpm',
                f'PLEIAD_TPM_CERTIFICATE={self.folder}/tpm.pem']

    def enrol(self, folder):
        """The command goes on until the vault has started."""
        authority = re.search('authority = (.*)', self.team.does(self.admin, 'image', 'settings'))[1]
        with open(folder + '/console', 'w') as console:
            server = start(*self.launcher(), vault_host.program('pleiad-enrold', 'image'), '--listen', self.endpoint,
                           '--authority', authority, '--certificate', folder + '/tpm.pem', '--provider', PROVIDER,
                           stdout=console, stderr=console)
        until(lambda: events(read(console.name), 'enrolment'))
        self.tpm = events(read(console.name), 'enrolment')[0]['fingerprint']
        self.enrolment = self.pool.submit(self.team.does, self.admin, 'image', 'enrol', self.endpoint,
                                          '--' + PROVIDER, INSTANCE, '--fingerprint', self.tpm)
        server.wait(vault_host.START_S)
