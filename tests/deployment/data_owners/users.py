"""An application on the reference deployment, and its users, who own their keys."""
import base64
import copy
import glob
import hashlib
import json
import os

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

from harness.reference import ANCHOR, PLEIAD, Build, Reference, constellation, read, write
from harness.parcel import Courier

V1, V2 = Build('notes'), Build('notes2')
RP_ID, ORIGIN = 'consent.example', 'https://consent.example'


def b64u(data):
    return base64.urlsafe_b64encode(data).rstrip(b'=').decode()


def canonical(document):
    return json.dumps(document, sort_keys=True, separators=(',', ':')).encode()


def use_fake_time():
    """The simulator measures a preloaded library, so it must be there from the start."""
    os.environ.update(LD_PRELOAD=glob.glob('/usr/lib/*/faketime/libfaketimeMT.so.1')[0], FAKETIME='+0d',
                      DONT_FAKE_MONOTONIC='1')


class Provider(Reference):
    """The team, which has approved the template `self.first` for the build V1."""

    def set_up(self, *options):
        super().set_up(*options)
        self.risks = () if '--sealed' in options else ('--unlockable',)
        for build in V1, V2:
            write(build + '.profile',
                  self.does('ann', 'sim', 'measure', '--as', build, '--measured', ANCHOR, '--', PLEIAD))
        self.first = self.template(V1)
        self.approve(self.first)

    def template(self, *builds):
        apps = [f'--app=notes={build}.profile' for build in builds]
        return self.file(self.does('ann', 'policy', 'new', 'encryption', '--data-owner', *self.risks, *apps))

    def file(self, content):
        return write(self.new_name('file'), content if isinstance(content, str) else json.dumps(content))

    def approve(self, template):
        self.does('ann', 'team', 'add', '--policy', template, 'notes', *self.quorum())

    def restart_after(self, days):
        self.does('ann', 'dev', 'down')
        os.environ['FAKETIME'] = f'+{days}d'
        self.does('ann', 'dev', 'up')

    def courier(self, who='ann'):
        return Courier(self, who, {vault: about['endpoint'] for vault, about in constellation.vaults().items()})


class User:
    """Signs with the `pleiad` command and a key file. `self.grant` is the file of their newest grant."""

    def __init__(self, team, name, template=None):
        self.team, self.name, self.descriptor = team, name, name + '.key'
        team.does(name, 'identity', 'new')
        self.grant = team.file(team.does(name, 'grant', 'issue', '--policy', template or team.first, '--name', 'note'))

    def create(self, build=V1, descriptor=None, env=None):
        return self.team.at(build, 'key', 'create', '--type', 'aes256_gcm', '--name', 'note', '--grant', self.grant,
                            '--descriptor', descriptor or self.descriptor, env=env)

    def enrol(self, env=None):
        done = self.create(env=env)
        assert done.returncode == 0, done.stderr
        self.told = done.stderr
        self.blob = self.team.does(V1, 'wrap', '--key', self.descriptor, '--anchor', self.grant, input=self.name)
        self.about = json.loads(read(self.descriptor))
        self.handle, self.holders = self.about['handle'], self.about['vaults']
        self.route = f'keys/{self.handle}.' + b64u(base64.urlsafe_b64decode(self.about['key_id'] + '=')[:16])
        return self

    def read(self, build=V1, first=None):
        """`first` is the vault that the descriptor asks the application to prefer."""
        descriptor = self.team.file({**self.about, 'vaults': [first]}) if first else self.descriptor
        return self.team.at(build, 'unwrap', '--key', descriptor, '--anchor', self.grant, input=self.blob)

    def readable(self, *args, **more):
        return self.read(*args, **more).stdout == self.name

    def amend(self, *options):
        self.grant = self.team.file(self.team.does(self.name, 'grant', 'amend', self.grant, *options))
        return self

    def relay(self, grant=None):
        """As somebody who is no member and no build."""
        return self.team.at(self.team.folder(V1), 'grant', 'apply', grant or self.grant, '--anchor', ANCHOR)

    def decides(self, *options, **terms):
        done = self.amend(*options, **terms).relay()
        assert done.returncode == 0, done.stderr

    def parcel(self, courier, source, target):
        return {**courier.seal(self.handle, source, target), 'source': courier.call(source, 'import-key')}

    def copy(self, courier, source, target):
        return courier.deliver(target, self.parcel(courier, source, target))['state']

    def spare(self, courier):
        return next(vault for vault in courier.endpoints if vault not in self.holders)


class PasskeyUser(User):
    """Writes and signs grants as docs/POLICY.md describes them, with a software authenticator."""

    def __init__(self, team, name, **terms):
        self.team, self.name, self.descriptor = team, name, name + '.key'
        self.key = ec.generate_private_key(ec.SECP256R1())
        point = self.key.public_key().public_numbers()
        cose = (bytes.fromhex('a5010203262001215820') + point.x.to_bytes(32, 'big')
                + bytes.fromhex('225820') + point.y.to_bytes(32, 'big'))
        self.credential = {'credential_id': b64u(name.encode()), 'public_key': b64u(cose)}
        self.terms = {'accepted': '2020-01-01T00:00:00Z', 'create_until': '2200-01-01T00:00:00Z', 'name': 'note',
                      'nonce': b64u(os.urandom(16)), 'serial': 1, 'state': 'active', 'type': 'aes256_gcm', **terms}
        self.grant = team.file(self.signed())

    def signed(self, template=None, origin=ORIGIN, **terms):
        grant = json.loads(read(template or self.team.first))
        grant['principals']['owner']['user'] = {'kind': 'passkey', 'rp_id': RP_ID, 'origins': [ORIGIN],
                                                **self.credential}
        grant['data_owner'].update(self.terms, **terms, proof='')
        statement = {'policy_sha256': hashlib.sha256(canonical({**grant, 'salt': ''})).hexdigest(),
                     'typ': 'pleiad-data-grant-1'}
        client = canonical({'type': 'webauthn.get', 'origin': origin,
                            'challenge': b64u(hashlib.sha256(canonical(statement)).digest())})
        data = hashlib.sha256(RP_ID.encode()).digest() + b'\x05' + bytes(4)
        signature = self.key.sign(data + hashlib.sha256(client).digest(), ec.ECDSA(hashes.SHA256()))
        grant['data_owner']['proof'] = {'passkey': {
            **self.credential, 'authenticator_data': b64u(data), 'client_data': b64u(client),
            'signature': b64u(signature)}}
        return grant

    def amend(self, template=None, **terms):
        self.terms.update(terms, serial=self.terms['serial'] + 1)
        self.grant = self.team.file(self.signed(template))
        return self

    def misdated(self):
        """The same owner without a descriptor, and with a first grant from a clock that is ahead."""
        twin = copy.copy(self)
        twin.descriptor = self.team.new_name('descriptor')
        twin.grant = self.team.file(self.signed(accepted='2100-01-01T00:00:00Z'))
        return twin
