"""The reference deployment with a few keys, whose administrators keep changing."""
import json
import os
import shutil
import sys

from harness.reference import CUSTODIANS, Failed, Reference, end, path, play, run, said, until, write

# Preloaded libraries are measured, so every program gets them. They do nothing until they are asked.
os.environ.update(LD_PRELOAD=os.environ['PRELOADS'], FAULT_DIR=path(), COMPAT_CLOCK_SHIFT='0')


class Team(Reference):
    def __init__(self):
        super().__init__()
        self.take_over_hosts()
        self.settle()
        self.guest_key, self.has_guest = self.join('dee'), False
        self.signatures = {}
        self.new_key()

    def eventually(self, who, *args):
        attempts = []
        if not until(lambda: attempts.append(self.at(who, *args)) or attempts[-1].returncode == 0):
            raise Failed(attempts[-1].returncode, said(attempts[-1]) + self.logs())
        return attempts[-1].stdout

    def logs(self):
        return run('tail', '-n', '8', *[host.log for host in self.hosts]).stdout

    def settle(self):
        """Waits until every vault serves, and could be opened by its peers."""
        self.eventually('ann', 'constellation', 'status')
        if not until(lambda: all(self.peers_with_parts(host) == len(self.hosts) - 1 for host in self.hosts)):
            raise Failed(1, 'parts are missing\n' + self.logs())

    @staticmethod
    def peers_with_parts(host):
        with open(host.disk + '/root.parts', 'rb') as parts:
            return parts.read().count(b'"endpoint":')

    def new_key(self):
        """Only Ben may use it, and every vault has it."""
        name = self.new_name('key')
        self.does('ben', 'key', 'create', '--type', 'ed25519', '--name', name, '--replicas', '4')
        self.signatures[name] = self.does('ben', 'sign', '--key', name, input='text')
        return name

    def is_whole(self):
        """Whether no vault has lost a key, and all of them can take another."""
        self.settle()
        first = next(iter(self.signatures))
        self.new_key()
        return (self.status()['keys']['ok'] >= len(self.signatures)
                and self.does('ben', 'sign', '--key', first, input='text') == self.signatures[first])

    def request(self):
        """Returns a signed request by which Dee joins or leaves the administrators."""
        change = ('remove', 'dee') if self.has_guest else ('add', '--role', 'admin', 'dee=' + self.guest_key)
        self.has_guest = not self.has_guest
        return self.approval('ann', 'team', *change)[1]

    def change(self):
        """Returns what the command said."""
        done = self.at('ann', 'team', 'apply', self.request())
        if done.returncode:
            raise Failed(done.returncode, said(done) + self.logs())
        return said(done)

    def serial(self):
        return json.loads(self.does('ann', 'team', 'show', '--json'))['roster']['serial']

    def advice(self, words):
        return [piece for piece in self.status()['advice'] if words in piece['text']]

    def new_build(self):
        build = os.path.abspath(shutil.copy(self.hosts[0].build, self.new_name('vaultd')))
        with open(build, 'a') as program:
            program.write(build)
        return build

    def profile(self, build):
        return write(self.new_name('profile'), self.does('ann', 'sim', 'measure', '--as', 'vault', '--', build))

    def accept_build(self):
        """Returns a build that the roster accepts beside the present one."""
        build = self.new_build()
        profile = self.profile(build)
        self.does('ann', 'team', 'apply', self.approval('ann', 'constellation', 'update', '--build', profile)[1])
        return build

    def call_custodians(self):
        for custodian in CUSTODIANS[:2]:
            self.join(custodian)
            self.at(custodian, 'constellation', 'recover', '--yes')

    def http(self, host, route, body=None, method='POST', who='ann'):
        key = self.folder(who) + '/identity.pem'
        run('openssl', 'req', '-x509', '-key', key, '-subj', '/CN=member', '-days', '1', '-out', 'member.crt')
        options = ['-X', method, '--json', '@-'] if body else []
        done = run('curl', '--silent', '--insecure', '--http2', '-m', '20', '--key', key, '--cert', 'member.crt',
                   *options, f'https://{host.endpoint}{route}',
                   input=json.dumps(body, sort_keys=True, separators=(',', ':'), ensure_ascii=False))
        return json.loads(done.stdout or '{}')


def restart(host, build=None):
    host.kill()
    host.build = build or host.build
    host.start()


def main(*scenarios):
    """Plays the scenarios that the command line names, in that order and with one team."""
    def test():
        team = Team()
        for name in sys.argv[1:]:
            {scenario.__name__: scenario for scenario in scenarios}[name](team)
    play(test, end)
