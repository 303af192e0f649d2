"""A vault moves to a cloud provider."""
import json
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

import on_hosts
from harness import vault_host
from user_model import Violation
from harness.reference import Host, path, read, until
from harness.agents import events, must, start

PROVIDER, INSTANCE = 'aws', 'i-0123456789abcdef0'
OBJECTIONS = {2: 'keys of the default threshold alone', 3: 'another provider, or give --force'}  # of four vaults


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
        return ['env', f'PLEIAD_TPM=swtpm:path={self.folder}/tpm', f'PLEIAD_TPM_CERTIFICATE={self.folder}/tpm.pem']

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


def rent(life, thing, admin):
    """Replaces one of the team's own hosts. Giving the provider a majority must need --force."""
    team = life.team
    old = next(host for host in on_hosts.victims(life, thing, len(team.hosts)) if not host.provider)
    new = Rented(team, admin)
    evidence = json.loads(team.does(admin, 'vault', 'verify', '--json', new.endpoint))
    options = '--measurement', evidence['main_measurement']
    hosted = 1 + sum(bool(host.provider) for host in team.hosts)
    if hosted in OBJECTIONS:  # Without a second signature, the command changes nothing.
        done = team.at(admin, 'constellation', 'add', '--yes', new.endpoint, '--replace', old.endpoint, *options)
        if OBJECTIONS[hosted] not in done.stderr:
            raise Violation('status', None, f'{PROVIDER} gets {hosted} vaults without an objection: {done.stderr}')
    options += ('--force',) * (2 * hosted > len(team.hosts))
    for other in team.admins if hosted == 1 else ():
        if other != admin:
            team.join(other, admin)  # Only an invitation gives them the root of the new enrolment authority.
    on_hosts.exchange(life, admin, [old], [new], options, approving=('--tpm', new.tpm))
    on_hosts.finish_exchange(life, admin, 1)
