"""An application of the reference deployment whose keys refer to its list of builds."""
import json

from harness.reference import ANCHOR, Build, write


class ListedApp:
    """The template of each kind is approved as NAME-KIND, and its builds are called NAME-v1, NAME-v2 and so on."""

    def __init__(self, team, name='shop', kinds=('secret', 'signing')):
        self.team, self.name = team, name
        for kind in kinds:
            team.does('ann', 'policy', 'new', kind, '--application', name, '--out', self.template(kind))
            team.does('ann', 'team', 'add', '--policy', self.template(kind), f'{name}-{kind}', *team.quorum())

    def template(self, kind):
        return f'{self.name}-{kind}.json'

    def build(self, version):
        return Build(f'{self.name}-v{version}')

    def profile(self, version):
        """Returns the file of that build's profile."""
        build = self.build(version)
        return write(build + '.profile', self.team.does(
            'ann', 'sim', 'measure', '--as', build, '--measured', ANCHOR, '--', self.team.program))

    def profile_command(self, who, verb, *args):
        return self.team.at(who, 'profile', verb, '--app', self.name, *args)

    def promote(self, version, admin='ann'):
        """Returns what the signers were shown."""
        done = self.profile_command(admin, 'promote', '--name', self.build(version), self.profile(version),
                                    *self.team.quorum(admin))
        assert done.returncode == 0, done.stderr
        return done.stderr

    def retire(self, version, admin='cy'):
        return self.profile_command(admin, 'retire', '--yes', self.build(version))

    def builds(self):
        return json.loads(self.team.does('ann', 'profile', 'list', '--app', self.name, '--json'))

    def states(self):
        return sorted((build['name'], build['state']) for build in self.builds())

    def store(self, version, name, value='text'):
        return self.team.at(self.build(version), 'key', 'split', '--name', name, '--grant', self.template('secret'),
                            input=value)

    def read(self, version, name):
        return self.team.at(self.build(version), 'key', 'recover', '--key', name)

    def create(self, version, name):
        return self.team.at(self.build(version), 'key', 'create', '--type', 'ed25519', '--name', name,
                            '--grant', self.template('signing'))

    def sign(self, version, name):
        return self.team.at(self.build(version), 'sign', '--key', name, '--json', input='text')
