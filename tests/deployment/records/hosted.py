"""The reference deployment on hosts that a test stops and replaces."""
import json

from harness.reference import CUSTODIANS, Failed, Host, Reference, end, ok, play, policy, read, write  # noqa: F401
from harness import vault_host
from harness.e2e_scene import until


class Hosted(Reference):
    def __init__(self):
        super().__init__()
        self.take_over_hosts()
        self.await_vaults()

    def await_vaults(self):
        until(lambda: self.at('ann', 'constellation', 'status').returncode == 0)
        vaults = json.loads(self.does('ann', 'constellation', 'status', '--json'))['vaults']
        self.ids = {vault['endpoint']: vault['vault_id'] for vault in vaults}

    def replace(self, *old):
        """The successor of a dead host has its address."""
        new = [Host(len(vault_host.hosts) + 1, None if host.process else host.endpoint) for host in old]
        self.does('ann', 'constellation', 'add', '--yes', *[host.endpoint for host in new], *self.quorum(),
                  *[word for host in old for word in ('--replace', self.ids[host.endpoint])])
        for host in old:
            host.switch_off()
        self.hosts = [host for host in self.hosts if host not in old] + new
        self.await_vaults()
