"""Keys that an agent deletes, which frees their names. Tours and full histories lack them."""
import os
from contextlib import contextmanager
from functools import partial

from harness.reference import AGENTS, Failed
from operators import NO_ANSWER
from things import Cipher, TransitKey


class AgentsKey(Cipher):
    """The agent creates and deletes it. Commands use it, since no agent serves a key that has lost its name."""
    owner, is_deleted_by_agent = AGENTS[0], True
    allow, set_guests = TransitKey.allow, TransitKey.set_guests
    disallow, disallows_by_quorum = TransitKey.disallow, True

    @contextmanager
    def agent(self):
        """It runs only while it is needed, which saves time, and meanwhile takes the place of the usual one."""
        agents, usual = self.team.agents, self.team.agents.get(self.user)
        try:
            agent = agents[self.user] = self.team.agent(self.user, *self.options)
        except RuntimeError as error:
            raise Failed(NO_ANSWER, str(error), self.user) from None
        try:
            yield partial(self.team.request, self.user)
        finally:
            if agents[self.user] is agent:
                agents[self.user] = usual
            agent.stop()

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
        """The agent's deletion removes the file."""
        file = super().descriptor()
        return file if self.has_name and (os.path.exists(file) or not self.old_files) else self.old_files[-1]


RESTORED_THINGS = {'agents-threshold-key': (AgentsKey, ''), 'agents-replicas': (AgentsKey, '--replicas 3')}
