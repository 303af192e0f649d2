"""A team whose member `app`, a creator, runs agents with KV mounts."""
import json
import os
import shutil

from harness.desks import (PLEIAD, Agent, at, does, end, join, ok, paused, play, pleiad, read, run, said,  # noqa: F401
                           stop, until, vaults, write)
from harness.agents import UnixHTTP, must, path, skip, start  # noqa: F401

MOUNTS = '--kv', 'secret', '--kv', 'strict', '--kv-v1', 'old'
RECORDED = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'from-vault.json')


def found(*options):
    """`app` and `app2` are the folders of two hosts of that member."""
    pleiad('team', 'init', 'ann', '--threshold', '1', '--no-passphrase')
    pleiad('dev', 'up', *options)
    pleiad('team', 'invite', '--out', 'invitation.json')
    pleiad('team', 'add', '--role', 'creator', '--group', 'kv', join('app'))
    pleiad('policy', 'new', 'kv', '--client', 'kv', '--out', 'kv.json')
    pleiad('team', 'add', '--policy', 'kv.json', 'kv')
    does('app', 'team', 'show')
    shutil.copytree('app', 'app2')


class Store(Agent):
    def __init__(self, name, folder, *options, policy=('--kv-policy', 'kv.json'), mounts=MOUNTS, **more):
        super().__init__(name, '--dir', folder, *mounts, *policy, *options, **more)

    def send(self, method, route, body=None, headers=None):
        connection = UnixHTTP(self.dir + '/transit.sock')
        connection.request(method, route, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()

    def call(self, method, route, **body):
        """The status, and `data` or else the whole response."""
        status, response = self.http(method, '/v1/' + route, json.dumps(body) if body else None,
                                     {'Content-Type': 'application/merge-patch+json'} if method == 'PATCH' else {})
        return status, (response or {}).get('data') or response

    def store(self, name, value, **options):
        return self.call('PUT', 'secret/data/' + name, data={'value': value}, options=options)

    def value(self, name, version=0):
        status, data = self.call('GET', f'secret/data/{name}?version={version}')
        return data['data']['value'] if status == 200 else (status, data)

    def names(self, folder=''):
        status, data = self.call('LIST', 'secret/metadata/' + folder)
        return data['keys'] if status == 200 else [] if status == 404 else (status, data)


def differences(expected, got):
    return [f'{json.dumps(a)}\n#    {json.dumps(b)}' for a, b in zip(expected, got, strict=True) if a != b]
