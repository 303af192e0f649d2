"""The reference deployment on hosts that a test stops and replaces."""
import json
import time

from harness.reference import CUSTODIANS, Failed, Host, Reference, end, ok, play, policy, read, write  # noqa: F401
from harness import vault_host

ATTEMPTS = 5


class Hosted(Reference):
    def __init__(self):
        super().__init__()
        self.take_over_hosts()
        self.await_vaults()

    def insist(self, *command):
        """Repeats a command that a slow machine or a starting vault can fail."""
        for attempt in range(ATTEMPTS):
            try:
                return self.does(*command)
            except Failed as failure:
                print('#', str(failure).replace('\n', '\n# '), flush=True)
                time.sleep(2 ** attempt)
        return self.does(*command)

    def await_vaults(self):
        vaults = json.loads(self.insist('ann', 'constellation', 'status', '--json'))['vaults']
        self.ids = {vault['endpoint']: vault['vault_id'] for vault in vaults}

    def replace(self, *old):
        """The successor of a dead host has its address."""
        new = [Host(len(vault_host.hosts) + 1, None if host.process else host.endpoint) for host in old]
        self.insist('ann', 'constellation', 'add', '--yes', *[host.endpoint for host in new], *self.quorum(),
                    *[word for host in old for word in ('--replace', self.ids[host.endpoint])])
        for host in old:
            host.switch_off()
        self.hosts = [host for host in self.hosts if host not in old] + new
        self.await_vaults()
