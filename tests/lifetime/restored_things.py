"""Keys that an agent deletes, which frees their names. Only the histories of `--upkeep` have them."""
from contextlib import contextmanager
from functools import partial

from harness.reference import AGENTS
from things import Cipher


class AgentsKey(Cipher):
    """The agent creates and deletes it. Commands use it, since no agent serves a key that has lost its name."""
    owner = AGENTS[0]
    has_name = True

    @contextmanager
    def agent(self):
        """It runs only while it is needed, which saves time."""
        self.team.agents[self.user] = self.team.agent(self.user, *self.options)
        yield partial(self.team.request, self.user)
        self.team.agents.pop(self.user).stop()

    def create(self):
        with self.agent() as call:
            call('PUT', 'transit/keys/' + self.name, type='aes256-gcm96')

    def delete(self, admin):
        with self.agent() as call:
            call('PUT', f'transit/keys/{self.name}/config', deletion_allowed=True)
            call('DELETE', 'transit/keys/' + self.name)

    def lose_name(self, label):
        self.name = self.key = self.label = label
        self.has_name = False

    def descriptor(self):
        return super().descriptor() if self.has_name else self.old_files[-1]


RESTORED_THINGS = {'agents-threshold-key': (AgentsKey, ''), 'agents-replicas': (AgentsKey, '--replicas 3')}
