#!/usr/bin/python3
"""The reference deployment on simulated SGX goes through 400 days in which nobody logs in, and then loses its vendor.

unattended.py runs this under the simulator, and gives the metrics of each week to the packaged alert rules. TAP."""
import datetime
import json
import os
import re
import shutil
import socket
import ssl
import time
import urllib.request

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from harness import simulator_control
from harness.agents import UnixHTTP, free_port, start
from harness.reference import PLEIAD, Reference, b64, end, ok, path, play, policy, read, until, write
from harness.vault_host import AUTHORITY
from harness.vendor import Vendor
from unattended_hosts import Machine, Pod, copy_member

DAY_S = 86400
WEEKS = int(os.environ.get('WEEKS', 58))
SETTLE_S = 310  # Services run this long in each week. A vault reads its collateral every ten minutes.


def issue_certificate(name, days):
    """Replaces NAME.crt and NAME.key, as cert-manager or certbot would. Returns the certificate's DER."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.datetime.utcnow()
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, 'localhost')])
    certificate = x509.CertificateBuilder(subject, subject, key.public_key(), 1, now,
                                          now + datetime.timedelta(days=days)).sign(key, hashes.SHA256())
    write(name + '.key', key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8,
                                           serialization.NoEncryption()), 0o600)
    write(name + '.crt', certificate.public_bytes(serialization.Encoding.PEM))
    return certificate.public_bytes(serialization.Encoding.DER)


def tls_options(name):
    return ['--tls-cert', path(name + '.crt'), '--tls-key', path(name + '.key')]


def served_certificate(port):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with context.wrap_socket(socket.create_connection(('127.0.0.1', port))) as connection:
        return connection.getpeercert(True)


class Deployment:
    def __init__(self):
        self.team, self.day, self.pages, self.machines = Reference(), 0, {}, []
        self.invitation = write('first-invitation.json', self.team.does('ann', 'team', 'invite'))
        self.fetch_options = Vendor.open()
        self.start_vaults()
        self.team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', 'release')
        self.start_members()
        self.ciphertext = self.ask(self.sockets[0], 'transit/encrypt/orders', plaintext=b64(b'order'))['ciphertext']

    def machine(self, name):
        self.machines.append(Machine(name, self.fetch_options))
        return self.machines[-1]

    def metrics_option(self, instance):
        self.pages[instance] = f'127.0.0.1:{free_port()}'
        return ['--metrics', self.pages[instance]]

    def start_vaults(self):
        """A simulated vault needs its launcher, so only its host's timer is taken from a unit."""
        self.team.take_over_hosts()
        for host in self.team.hosts:
            machine = self.machine(f'host-{host.number}')
            machine.timers.append('pleiad-collateral.timer')
            host.kill()
            host.collateral = shutil.copytree(AUTHORITY + '/collateral', machine.root + '/etc/pleiad/collateral',
                                              ignore=shutil.ignore_patterns('tdx'))
            host.options = self.metrics_option(machine.name)
            host.start()
        assert until(lambda: all(host.events('ready') for host in self.team.hosts))

    def start_members(self):
        """Their folders are as every release's `pleiad join` has left them."""
        folder, serving = self.team.folder, ['--policy', path(policy('transit')), '--kv', 'secret',
                                             '--kv-policy', path(policy('kv'))]
        keeper, agent, console, laptop = map(self.machine, ('maintainer', 'agent', 'console', 'laptop'))
        copy_member(folder('maintainer'), keeper.root + '/var/lib/pleiad-backup/member')
        self.maintainer_file = keeper.root + '/var/lib/pleiad-backup/maintain.prom'
        keeper.start_service('pleiad-maintain.service', '--interval 120')

        copy_member(folder('agent1'), agent.root + '/var/lib/pleiad-agent')
        agent.start_service('pleiad-agent.service', ' '.join(serving + self.metrics_option('agent')))

        self.team.join('joined')
        copy_member('joined', console.root + '/var/lib/pleiad-console')
        issue_certificate('console', 7 * WEEKS + 33)
        address = f'127.0.0.1:{free_port()}'
        console.start_service('pleiad-console.service', ' '.join(
            ['--listen', address, '--url', 'https://localhost', *tls_options('console'),
             *self.metrics_option('console')]))

        self.laptop = copy_member(folder('ben'), laptop.root + '/.pleiad')
        laptop.timers.append('user/pleiad-collateral.timer')

        self.pod, self.pod_port = Pod(self.fetch_options), free_port()
        self.machines.append(self.pod)
        copy_member(folder('agent2'), self.pod.folder)
        self.pod_certificate = issue_certificate('pod', 90)
        with open('pod.log', 'w') as log:
            start(PLEIAD, 'agent', '--socket-dir', 'pod-run', '--dir', self.pod.folder, *serving, *tls_options('pod'),
                  '--listen', f'127.0.0.1:{self.pod_port}', *self.metrics_option('pod'), stdout=log, stderr=log)
        self.sockets = [agent.root + '/run/pleiad-agent/transit.sock', 'pod-run/transit.sock']
        assert until(lambda: all('"listening"' in read(name + '.log') for name in ('agent', 'pod'))
                     and 'https://localhost' in read('console.log')), self.logs()

    def logs(self):
        return [read(name + '.log')[-700:] for name in ('agent', 'pod', 'maintainer', 'console', 'vault-1')]

    @staticmethod
    def ask(agent, route, **body):
        """Returns the response's data, or nothing if the request has failed."""
        connection = UnixHTTP(agent)
        connection.sock.settimeout(None)
        connection.request('PUT' if body else 'GET', '/v1/' + route, json.dumps(body) if body else None)
        response = connection.getresponse()
        return json.load(response)['data'] if response.status == 200 else {}

    def metrics(self):
        pages = {name: urllib.request.urlopen(f'http://{address}/metrics').read().decode()
                 for name, address in self.pages.items()}
        pages['maintainer'] = read(self.maintainer_file)
        return {name: dict(re.findall(r'^(pleiad_.*) (\S+)$', page, re.M)) for name, page in pages.items()}

    def failures(self, began):
        """Returns the names of the things that do not work."""
        maintainer, secret = self.metrics()['maintainer'], {'day': str(self.day)}
        works = {
            'signing': self.team.at(self.laptop, 'sign', '--key', 'release').returncode == 0,
            'writing': self.ask(self.sockets[0], 'secret/data/day', data=secret),
            'reading': self.ask(self.sockets[1], 'secret/data/day').get('data') == secret,
            'decrypting': all(self.ask(agent, 'transit/decrypt/orders', ciphertext=self.ciphertext).get('plaintext')
                              == b64(b'order') for agent in self.sockets),
            'the renewed certificate': served_certificate(self.pod_port) == self.pod_certificate,
            # The maintainer counts a backup as good only after it has rehearsed it.
            'a rehearsed backup': int(maintainer['pleiad_maintain_backup_timestamp_seconds']) >= began}
        return [name for name in works if not works[name]]

    def pass_week(self):
        """Returns the machines whose renewal has failed, and the things that do not work."""
        simulator_control.skip(7 * DAY_S)
        self.day, began = self.day + 7, int(time.time())
        Vendor.publish()
        if self.day % 56 == 0:
            self.pod_certificate = issue_certificate('pod', 90)
        unrenewed = [machine.name for machine in self.machines if not machine.run_timers()]
        time.sleep(SETTLE_S)
        now, metrics, failures = time.time(), self.metrics(), self.failures(began)
        print('# week', json.dumps({'day': self.day, 'now': now, 'vendor': not Vendor.is_away, 'works': not failures,
                                    'metrics': metrics}))
        return unrenewed, failures


def late_replica(deployment):
    folder = path('late-pod')
    os.mkdir(folder, 0o700)
    os.symlink('authority/collateral', folder + '/collateral')
    with open('late-pod.log', 'w') as log:
        container = deployment.pod.container('pleiad-pod-join', deployment.invitation, folder=folder, stdout=log)
    assert until(lambda: 'Waiting' in read(log.name)), read(log.name)
    deployment.team.does('ann', 'team', 'agents', '--group=agents', f'late={folder}/identity.pem.pub',
                         *deployment.team.quorum())
    ok("a new pod joins with the first day's invitation",
       until(lambda: container.poll() == 0) and '"member":"late"' in read(log.name), read(log.name))
    done = deployment.team.at(folder, 'collateral', 'status', '--roots', 'roots')
    ok('and the invitation does not undo the renewal', done.returncode == 0, done.stdout, done.stderr)


def outage(deployment):
    Vendor.is_away = True
    for week in range(1, 6):
        unrenewed, failures = deployment.pass_week()
        ok(f'in week {week} without the vendor, ' + ('everything works' if week < 5 else 'the keys stop'),
           len(unrenewed) == len(deployment.machines) and ('decrypting' in failures if week == 5 else not failures),
           unrenewed, failures, *deployment.logs())
        if week == 3:
            status = deployment.team.at(deployment.laptop, 'status')
            ok('the status warns of it', 'collateral expires' in status.stdout, status.stdout, status.stderr)
    Vendor.is_away = False
    outcome = [deployment.pass_week() for _ in range(3)][-1]  # The vaults read the collateral in the first two.
    ok('once the vendor is back, everything works again without a command', outcome == ([], []), outcome,
       *deployment.logs())


def test():
    assert simulator_control.IS_SIMULATED  # Its network has nothing but loopback.
    deployment = Deployment()
    for _ in range(WEEKS):
        outcome = deployment.pass_week()
        if not ok(f'on day {deployment.day}, each machine has renewed, keys serve and a backup is rehearsed',
                  outcome == ([], []), outcome, *deployment.logs()):
            return
    late_replica(deployment)
    outage(deployment)


play(test, end)
