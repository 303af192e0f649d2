"""The things of an application whose policies refer to its list of builds. Tours and full histories lack them."""
import json
import os

from harness.reference import Build, write
from approved_things import APPROVED_THINGS
from restored_things import RESTORED_THINGS
from things import THINGS, ApplicationKey, Disk, Secret, Thing

APPLICATION = 'shop'
BUILDS = [Build(f'{APPLICATION}-v{version}') for version in range(1, 7)]
# A late promotion meets the retirement of OLD. Nobody retires STEADY, which the model takes for the things' user.
OLD, STEADY = BUILDS[:2]


class Listed:
    """The first thing of each template has the quorum approve that."""
    owner = STEADY
    promote = retire = replace_alone = None
    refers_to_list = needs_roster = True
    is_read_by_creator = False

    def __init__(self, team, kind, admin, options=''):
        self.template = f'{APPLICATION}-{self.policy_kind}'
        super().__init__(team, kind, admin, f'{options} --grant {self.template}.json')

    def approve_template(self):
        """It lets every vault have a replica."""
        team, admin = self.team, self.team.admins[0]
        document = json.loads(team.does(admin, 'policy', 'new', self.policy_kind, '--application', APPLICATION))
        if 'replicas' in document['lifecycle']:
            document['lifecycle']['replicas'] = len(team.hosts)
        file = write(self.template + '.json', json.dumps(document))
        team.change_roster(admin, 'team', 'add', '--policy', file, self.template, at_once=True)

    def create(self):
        if not os.path.exists(self.template + '.json'):
            self.approve_template()
        super().create()


class ListedKey(Listed, ApplicationKey):
    policy_kind = 'encryption'

    def __init__(self, *args):
        super().__init__(*args)
        self.key = self.label = f'{self.template}/{self.name}'


class ListedReplicas(ListedKey):
    names_its_vaults = True


class ListedSecret(Listed, Secret):
    policy_kind = 'secret'

    def __init__(self, *args):
        super().__init__(*args)
        self.key = self.label = f'{self.template}/{self.name}'

    def reshare(self, admin):
        self.team.does(self.user, 'key', 'reshare', '--key', self.name)


class ListedDisk(Listed, Disk):
    policy_kind = 'disk'


class GivenSecret(Secret):
    """An administrator stores it, and a colleague approves. Builds read it by its name, and nobody can reshare it."""
    owner, refers_to_list, template = STEADY, True, 'given'
    reshare, needs_roster, is_read_by_creator = None, True, False
    holders, threshold, keep_descriptor = Thing.holders, Thing.threshold, Thing.keep_descriptor

    def __init__(self, team, kind, admin, options=''):
        super().__init__(team, kind, admin, options)
        self.giver = admin
        self.key = self.label = f'{APPLICATION}/{self.name}'

    def create(self):
        team = self.team
        request = team.ask(self.giver, 'key', 'split', '--application', APPLICATION, '--name', self.name,
                           input=self.use())
        team.approve(team.colleague(self.giver), request)

    def attempt(self, who, key=None):
        return self.team.does(who, 'key', 'recover', '--application', APPLICATION, '--name', self.name)

    def replace_alone(self, admin):
        self.team.does(admin, 'key', 'split', '--application', APPLICATION, '--name', self.name,
                       input='chosen by ' + admin)


LISTED_THINGS = {
    'listed-replicas': (ListedReplicas, '--type aes256_gcm --replicas 4'),
    'listed-key': (ListedKey, '--type aes256_gcm'),
    'listed-secret': (ListedSecret, ''),
    'listed-disk': (ListedDisk, ''),
    'given-secret': (GivenSecret, ''),
}
ALL_THINGS = {**THINGS, **LISTED_THINGS, **APPROVED_THINGS, **RESTORED_THINGS}
