#!/usr/bin/python3
"""A dead host costs one signed request: all four die in turn, with the production programs on software TPMs.

Both agents stay busy, nobody runs a repair, and a disk's machine is off throughout.
"""
import hashlib
import json
import os

os.environ['VAULTD'] = os.path.abspath(os.environ['VAULTD'])
from harness.reference import AGENTS, ANCHOR, HOME, Reference, end, ok, play, policy, said, write  # noqa: E402
from harness.application import HELLO, Application  # noqa: E402
from harness.gnupg import custodians_replies, stop_agents  # noqa: E402
from harness.tpm_host import Host, Machine  # noqa: E402
from harness.maintainer import Service, eventually, is_safe  # noqa: E402


class Production(Reference):
    def set_up(self):
        for who in 'ben', 'cy':
            os.makedirs(who, 0o700)
            self.folders[who] = who
            self.does(who, 'identity', 'new', '--no-passphrase', '--out', who + '/identity.pem')
        self.does('ann', 'team', 'init', 'ann', '--no-passphrase', '--quorum=2', '--admin=ben=ben/identity.pem.pub',
                  '--admin=cy=cy/identity.pem.pub')
        self.does('ann', 'team', 'add', *custodians_replies(self, 'Dee', 'Eli', 'Fay'), *self.quorum())
        self.hosts = [Host(self.new_name('host')) for _ in range(4)]
        self.does('ann', 'constellation', 'add', '--yes', *(host.address for host in self.hosts), *self.quorum())
        keys = {who: f'{who}={self.join(who)}' for who in ('ben', 'cy', 'maintainer', *AGENTS)}
        self.does('ann', 'team', 'agents', '--group=agents', *map(keys.get, AGENTS), *self.quorum())
        self.does('ann', 'team', 'add', '--role=maintainer', keys['maintainer'], *self.quorum())

    def replace(self, old):
        old.vault.kill()
        old.supervisor.join()
        old.switch_off()
        new, request = Host(self.new_name('host'), address=old.address), self.new_name('request')
        self.does('ann', 'constellation', 'add', '--yes', old.address, '--replace', old.address, '--out', request)
        tpm = self.does('ben', 'tpm', 'key', '--digest', env=new.env).strip()
        self.does('ben', 'approval', 'sign', request, '--tpm', tpm, '--yes', '--out', request + '.signed')
        self.does('ann', 'team', 'apply', request + '.signed')
        self.does('ann', 'constellation', 'resume')


class Workload(Application):
    """Also writes a KV secret and reads it back."""

    def call(self, route, **body):
        if route.startswith('sign/'):
            secret, data = f'/v1/secret/data/{self.name}', {'round': self.rounds}
            answers = self.agent.http('PUT', secret, json.dumps({'data': data})), self.agent.http('GET', secret)
            if any(status != 200 for status, _ in answers) or answers[1][1]['data']['data'] != data:
                self.failures.append(answers)
        return super().call(route, **body)


class Server(Machine):
    """Its disk opens only on this machine."""

    def boot(self, team):
        self.next_build()
        team.does('ann', 'tpm', 'measure', ANCHOR, env=self.env)

    def luks(self, team, *args):
        return team.at('server-folder', 'luks', *args, '--anchor', ANCHOR, 'disk.img',
                       env={**self.env, 'PLEIAD_MEASURED': ANCHOR})


def digest(file):
    with open(file, 'rb') as contents:
        return hashlib.file_digest(contents, 'sha256').digest()


def format_disk(team):
    server = Server('server')
    server.boot(team)
    os.mkdir('server-folder', 0o700)
    os.symlink(f'../{HOME}/roots', 'server-folder/roots')
    write('server.profile', team.does('ann', 'tee', 'profile', env={**server.env, 'PLEIAD_MEASURED': ANCHOR}))
    write(policy('disk'), team.does('ann', 'policy', 'new', 'disk', '--app=server.profile'))
    team.does('ann', 'team', 'add', '--policy', policy('disk'), 'disk', *team.quorum())
    done = server.luks(team, 'format', '--grant', policy('disk'), '--size=17')
    ok('the server formats its disk', done.returncode == 0, said(done))
    team.does('ann', 'key', 'track', 'disk.img')
    server.switch_off()
    return server


def test():
    team = Production()
    service, server = Service(team, '--backup=backups'), format_disk(team)
    header, agents = digest('disk.img'), [team.agent(who) for who in AGENTS]
    for name, kind in ('data', 'aes256-gcm96'), ('signer', 'ed25519'), ('replicas', 'ecdsa-p256'):
        agents[0].put('keys/' + name, type=kind)
    ciphertext = agents[0].put('encrypt/data', plaintext=HELLO)[1]['ciphertext']
    agents[0].http('PUT', '/v1/secret/data/idle', '{"data": {"password": "kept"}}')
    team.does('cy', 'key', 'split', '--name=db', input='a secret')
    ok('everything is backed up', eventually(lambda: is_safe(team)), service.log())
    loads = [Workload(agent, signers=('signer', 'replicas')) for agent in agents]
    for host in team.hosts:
        team.replace(host)
        ok(f'{host.name}: the maintainer restores every copy', eventually(lambda: is_safe(team, len(loads))),
           service.log())
        for load in loads:
            ok(f'{host.name}: no call has failed in {load.rounds} rounds', load.goes_on(), len(load.failures),
               *load.failures[:3])
            load.failures.clear()
    ok('what the agents stored on the first hosts opens',
       agents[1].put('decrypt/data', ciphertext=ciphertext)[1].get('plaintext') == HELLO and
       'kept' in str(agents[1].http('GET', '/v1/secret/data/idle')))
    ok('the agents have run throughout', all([load.end() for load in loads]))
    ok("an absent member's secret opens", team.does('cy', 'key', 'recover', '--key=db') == 'a secret')
    server.switch_on()
    server.boot(team)
    done = server.luks(team, 'open', '--key=disk')
    ok('the disk opens with its first header', done.returncode == 0 and digest('disk.img') == header, said(done))


play(test, lambda: (end(), stop_agents()))
