"""The reference deployment, with agents that serve KV mounts."""
import json

from harness.reference import Reference, end, ok, play, policy, read, said, until, write  # noqa: F401
from store import Store


class Team(Reference):
    def store(self, who='agent1', file=None, **more):
        return Store(self.new_name('run'), self.folder(who), policy=('--kv-policy', file or policy('kv')), **more)

    def migrate(self, mount='secret', who='agent1'):
        return json.loads(self.does(who, 'kv', 'migrate', mount, '--json'))

    def back_up(self):
        self.does('ann', 'constellation', 'backup', self.new_name('backup'))

    def advice(self):
        return '\n'.join(piece['text'] for piece in self.status()['advice'])

    def follow_advice(self, words):
        """Runs the command that status gives for this problem, with the quorum's approval."""
        command = next(piece['command'] for piece in self.status()['advice'] if words in piece['text'])
        args = command.removesuffix(' --out FOLDER').split()[1:]
        self.does('ann', *args, '--yes', *self.approval('ann', *args))

    def refuses(self, what, words, who, *args, **more):
        done = self.at(who, *args, **more)
        ok(what, done.returncode != 0 and words in said(done), said(done))
