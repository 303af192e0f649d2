"""Applications that change the same KV paths and Transit keys through both agents at once. The step's thing is the
name, and its person is the agent."""
import judge
from user_model import Violation
from harness.reference import AGENTS, Failed, b64
from versions import Versions


class SharedPath(Versions):
    def __init__(self, team, name):
        super().__init__('secret/' + name)
        self.team, self.route = team, 'secret/data/' + name

    def put(self, agent):
        value = self.team.new_name('value')
        least = self.begin_write(value)
        try:
            version = self.team.request(agent, 'PUT', self.route, data={'value': value})['version']
        except Failed as failure:
            if judge.is_final(failure) and failure.status < 500:
                self.refuse(value)
            raise
        self.saw(version, value, least)

    def get(self, agent, version=0):
        least = version or self.newest
        try:
            found = self.team.request(agent, 'GET', f'{self.route}?version={version}')
        except Failed as failure:
            if failure.status != 404:
                raise
            return self.saw_nothing(least)
        self.saw(found['metadata']['version'], found['data']['value'], least)

    def check(self):
        """A mount keeps ten versions. Those that nobody has seen must come from writes with an unknown outcome."""
        for agent in AGENTS:
            self.get(agent)
        for version in range(max(1, self.newest - 9), self.newest):
            self.get(AGENTS[version % 2], version)


class SharedKey:
    def __init__(self, team, name):
        self.team, self.name, self.route = team, name, 'transit/keys/' + name
        self.exists, self.ciphertexts = False, []
        self.rotations = self.possible_rotations = 0

    def encrypt(self, agent):
        """Both agents may create the name at once, and must get the same key."""
        if not self.exists:
            self.team.request(agent, 'PUT', self.route, type='aes256-gcm96')
            self.exists = True
        text = b64(self.team.new_name('text').encode())
        sealed = self.team.request(agent, 'PUT', 'transit/encrypt/' + self.name, plaintext=text)['ciphertext']
        self.ciphertexts.append((AGENTS[agent == AGENTS[0]], sealed, text))

    def rotate(self, agent):
        if not self.exists:
            return self.encrypt(agent)
        self.possible_rotations += 1
        self.team.request(agent, 'PUT', self.route + '/rotate')
        self.rotations += 1

    def check(self):
        self.encrypt(AGENTS[0])
        for agent, sealed, text in self.ciphertexts:
            if self.team.request(agent, 'PUT', 'transit/decrypt/' + self.name, ciphertext=sealed)['plaintext'] != text:
                raise Violation('lost', None, f'{self.name} decrypts {sealed} to another text')
        for agent in AGENTS:
            latest = self.team.request(agent, 'GET', self.route)['latest_version']
            if not self.rotations <= latest - 1 <= self.possible_rotations:
                raise Violation('order', None, f'{self.name} has version {latest} at {agent}, after {self.rotations} '
                                               f'acknowledged rotations of {self.possible_rotations}')


def shared(kind, action):
    def happen(life, _, admin):
        name = life.step.thing
        if name not in life.model.shared:
            life.model.shared[name] = kind(life.team, name)
        action(life.model.shared[name], life.step.person or AGENTS[0])
    return happen
