"""Machines with a software TPM, and the production vault, $VAULTD, on one of them."""
import json
import os
import re
import subprocess
import threading

from harness.agents import free_port, pleiad, read, run, start, until, write

RESTART = 75  # the exit status with which a vault asks for that


def altered(request, change):
    """Returns a copy of a request that nobody has signed, with `change` applied to each vault profile."""
    document = json.loads(read(request))
    document['next']['proofs'] = []
    for profile in document['next']['roster']['vault_profiles']:
        change(profile)
    return write('altered.json', json.dumps(document))


def apply_without_lists(request):
    """Ann and Ben give their first vaults the profile that release 0.3.0 drafts, which accepts any TPM."""
    pleiad('approval', 'sign', altered(request, lambda profile: profile.update(platforms='any')), '--yes',
           '--out', 'signed-by-ann.json')
    pleiad('approval', 'sign', 'signed-by-ann.json', '--dir', 'ben', '--yes', '--out', 'signed-by-both.json')
    pleiad('team', 'apply', 'signed-by-both.json')
    pleiad('constellation', 'resume')


class Machine:
    def __init__(self, name, authority='.pleiad'):
        os.mkdir(name)
        self.name = name
        self.env = {'PLEIAD_TPM': f'swtpm:path={name}/tpm', 'PLEIAD_TPM_CERTIFICATE': f'{name}/tpm.pem'}
        self.switch_on()
        self.certify(authority)

    def switch_on(self):
        self.tpm = start('swtpm', 'socket', '--tpm2', '--tpmstate', f'dir={self.name}',
                         '--flags', 'not-need-init,startup-clear', '--server', f'type=unixio,path={self.name}/tpm',
                         '--ctrl', f'type=unixio,path={self.name}/tpm.ctrl', stderr=subprocess.DEVNULL)
        self.next_build()

    def switch_off(self):
        self.tpm.terminate()
        self.tpm.wait()

    def next_build(self):
        until(lambda: run('tpm2_pcrextend', '-T', self.env['PLEIAD_TPM'], '11:sha256=' + '1' * 64).returncode == 0)

    def certify(self, authority):
        pleiad('tpm', 'certify', '--dir', authority, '--out', f'{self.name}/tpm.pem',
               input=pleiad('tpm', 'key', env=self.env))


class Host(Machine):
    def __init__(self, name, authority='.pleiad', address=None):
        super().__init__(name, authority)
        self.address = address or f'127.0.0.1:{free_port()}'
        self.start()

    def supervise(self, operator):
        vaultd = os.environ['VAULTD']
        with open(self.name + '/log', 'a') as log:
            while not self.vault or self.vault.wait() == RESTART:
                self.vault = start(vaultd, '--dir', self.name + '/vault', '--workers', '1', '--listen', self.address,
                                   '--operator', operator, stdout=log, stderr=log,
                                   env={**os.environ, 'PLEIAD_RAM_DISK': 'yes', **self.env})

    def start(self):
        self.vault, log = None, write(self.name + '/log', '')
        self.supervisor = threading.Thread(target=self.supervise, args=[pleiad('vault', 'operator').strip()],
                                           daemon=True)
        self.supervisor.start()
        if not until(lambda: re.search('"(ready|locked|waiting-for-witnesses)"', read(log))):
            raise RuntimeError(read(log))

    def restart(self, authority=None, updates=False):
        self.vault.terminate()
        self.supervisor.join()
        if authority:
            self.certify(authority)
        if updates:
            self.next_build()
        self.start()
