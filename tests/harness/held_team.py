"""The reference deployment with hosts of its own, in which a test asks each vault whether it signs."""
import json
import signal
import time

from harness import simulator_control as control
from harness import vault_host
from harness.killing import kill
from harness.parcel import Courier, copies
from harness.reference import Failed, Host, Reference, said, until

REST_S = 15  # by when the vaults have dialled one that has returned


class Team(Reference):
    def set_up(self):
        super().set_up()
        self.take_over_hosts()
        self.await_vaults()

    def await_vaults(self):
        until(lambda: all(host.events('ready') for host in self.hosts))
        time.sleep(REST_S * control.IS_SIMULATED)
        listed = json.loads(self.does('ann', 'constellation', 'status', '--json'))['vaults']
        self.endpoints = {vault['vault_id']: vault['endpoint'] for vault in listed}

    def id_of(self, host):
        return next(vault for vault, endpoint in self.endpoints.items() if endpoint == host.endpoint)

    def create(self, name, who='ann', at=0):
        """The host with the index `at` has a replica."""
        self.does(who, 'key', 'create', '--type', 'ed25519', '--name', name, '--replicas', '3',
                  '--vault', self.id_of(self.hosts[at]))

    def sign(self, name, who='ann'):
        return self.at(who, 'sign', '--key', name, '--json', input='text')

    def handle(self, name, who='ann'):
        return next(iter(copies(f'{self.folder(who)}/keys/{name}.key').values()))

    def signs_at(self, host, name, who='ann'):
        """Whether this vault alone signs."""
        try:
            Courier(self, who, self.endpoints).call(self.id_of(host), f'keys/{self.handle(name, who)}/sign',
                                                    {'data': 'dGV4dA'})
        except Failed as failure:
            if failure.status not in (403, 409, 503) or 'code' not in failure.text:
                raise
            return False
        return True

    def signers(self, name, who='ann'):
        return [host.number for host in self.hosts if self.signs_at(host, name, who)]

    def advice(self):
        return ' '.join(f'{piece["text"]} `{piece["command"]}`' for piece in self.status()['advice'])

    def restart(self, *hosts):
        for host in hosts:
            host.kill()
        for host in hosts:
            host.start()
        self.await_vaults()

    def replace(self, *old, build=None, options=(), killed_at=None):
        """A host that is off is replaced at its address. The command may be killed at this fault point."""
        new = [Host(len(vault_host.hosts) + 1, None if host.process else host.endpoint, build) for host in old]
        done = self.at('ann', 'constellation', 'add', '--yes', *[host.endpoint for host in new], *options,
                       *self.quorum(), *[word for host in old for word in ('--replace', self.id_of(host))],
                       env=killed_at and kill(killed_at))
        if done.returncode != (-signal.SIGKILL if killed_at else 0):
            raise Failed(done.returncode, said(done), 'ann')
        self.told = said(done)
        self.hosts = [host for host in self.hosts if host not in old] + new
        self.await_vaults()
        return new
