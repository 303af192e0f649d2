"""A workload's role: it logs in at one agent, and uses a Transit key at the other."""
import json

from harness.reference import AGENTS, b64, read, write


class Role:
    """The methods of a served thing. It is deleted by removing the role."""

    def approve(self, admin, role, is_alone=False):
        approved = json.loads(self.team.does(admin, 'team', 'show', '--logins'))
        roles = approved['main']['mounts']['approle']['roles'] if approved else {}
        roles = {name: each for name, each in {**roles, self.name: role}.items() if each}
        file = write(self.team.new_name('logins'), json.dumps({
            'pleiad_logins': 1, 'agents': 'agents', 'mounts': {'approle': {'type': 'approle', 'roles': roles}},
            'policies': {name: [{'keys': [name], 'operations': ['encrypt', 'decrypt']}] for name in roles}}))
        command = admin, 'team', 'add', '--logins', file, 'main'
        if is_alone:  # Writing a request succeeds, and changes nothing.
            self.team.does(*command, '--out', file + '.request')
            self.team.does(admin, 'team', 'apply', file + '.request')
        else:
            self.team.change_roster(*command)
        self.team.rest()  # until the agents have fetched the roster

    def new_role(self, who):
        """Returns a new secret id, and a role that admits it."""
        file = self.team.new_name('secret-id')
        entry = json.loads(self.team.does(who, 'team', 'secret-id', 'host', '--out', file))
        return read(file), {'role_id': self.name, 'secret_ids': [entry], 'policies': [self.name]}

    def put(self, agent, route, token='', **body):
        response = self.team.http(agent, 'PUT', route, {'X-Vault-Token': token}, **body)
        return response['auth'] or response['data']

    def log_in(self, secret):
        return self.put(self.user, 'auth/approle/login', role_id=self.name, secret_id=secret)['client_token']

    def create(self):
        team, admin = self.team, self.team.admins[0]
        self.call('PUT', 'transit/keys/' + self.name, type='aes256-gcm96')
        self.secret, role = self.new_role(self.user)
        self.approve(admin, role)
        if not team.agent_options:
            team.agent_options = '--logins', 'main'
            for who in AGENTS:
                team.restart_agent(who)

    def use(self):
        self.token, text = self.log_in(self.secret), b64(self.team.new_name('text').encode())
        return text, self.put(self.reader, 'transit/encrypt/' + self.name, self.token, plaintext=text)['ciphertext']

    def decrypt(self, token, result, agent=None):
        return self.put(agent or self.reader, 'transit/decrypt/' + self.name, token, ciphertext=result[1])['plaintext']

    def verify(self, result):
        self.expect(self.decrypt(self.log_in(self.secret), result), result[0])

    def attempt(self, who, key=None):
        """The workload has its last token, and a person only a secret id of their own."""
        if who in AGENTS:
            self.decrypt(self.token, self.results[0], who)
        else:
            self.decrypt(self.log_in(self.new_role(who)[0]), self.results[0])

    def delete(self, admin):
        """An interrupted attempt may have removed the role already."""
        if f'"{self.name}"' in self.team.does(admin, 'team', 'show', '--logins'):
            self.approve(admin, None)

    def replace_alone(self, admin):
        self.approve(admin, self.new_role(admin)[1], is_alone=True)

    def destroy_alone(self, admin):
        self.approve(admin, None, is_alone=True)
