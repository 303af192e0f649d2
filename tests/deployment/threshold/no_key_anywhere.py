#!/usr/bin/python3
"""Imports a known Ed25519 key as a threshold key, uses and reshares it, and searches for it: in the memory of the
vaults and of an agent, in all files, and in all requests and responses as they are inside TLS. The same searches
then find a key that was imported whole. The search is that of siege/memory.py, and the vaults are those of
lying/edit.c, which show their traffic to the test. TAP."""
import base64
import hashlib
import json
import os
import socket
import sys
import threading

LYING = os.path.abspath(os.environ['LYING'])
os.environ['SEARCH'] = os.path.abspath(os.environ['SEARCH'])

if os.geteuid() != 0:
    print('1..0 # SKIP only root may look into a hardened process')
    sys.exit(0)

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey  # noqa: E402
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat  # noqa: E402

from harness.agents import PLEIAD, Agent, b64, end, must, ok, path, play, pleiad, read, work, write  # noqa: E402
from harness.siege_memory import Search  # noqa: E402

GROUP_ORDER = 2**252 + 27742317777372353535851937790883648493
PATIENT = '--deadline', '100000'  # a vault does not answer while it is searched
MESSAGE = b'A message to sign.\n'


class Tap:
    """Records the vaults' traffic. A vault waits while `on_answer` runs, with that answer in its memory."""

    def __init__(self):
        self.traffic, self.on_answer = open(path('traffic'), 'wb', 0), None
        self.s = socket.socket(socket.AF_UNIX)
        self.s.bind(path('tell'))
        self.s.listen(64)
        os.environ['PL_TELL'] = path('tell')
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            with self.s.accept()[0] as c:
                data = b''.join(iter(lambda: c.recv(1 << 20), b''))
                self.traffic.write(data)
                if self.on_answer and data.split(b' ')[1:2] == [b'answer']:
                    self.on_answer(int(data.split(b' ')[0]), data)


def look_for(search, name, seed):
    """The seed, and whatever else would sign. Base64 may begin at any of three offsets before a value."""
    expanded = hashlib.sha512(seed).digest()
    clamped = int.from_bytes(expanded[:32], 'little') & (2**254 - 8) | 2**254
    values = {'seed': seed, 'hash': expanded[:32], 'prefix': expanded[32:], 'clamped': clamped.to_bytes(32, 'little'),
              'reduced': (clamped % GROUP_ORDER).to_bytes(32, 'little')}
    for kind, value in values.items():
        search.add_key(f'{name}-{kind}', value)
        for skipped in 1, 2:
            search.add(f'{name}-{kind}', value[skipped:], ['base64', 'base64url'])


def vault_pids():
    return [v['vault_pid'] for v in json.loads(pleiad('dev', 'status', '--json'))['vaults']]


def in_memory(search, *pids):
    return [hit for pid in pids for hit in search.run('pid', str(pid))[0]]


def in_files(search):
    files = [os.path.join(folder, name) for folder, _, names in os.walk(work) for name in names]
    programs = [name for name in files if os.access(name, os.X_OK)]
    skipped = {search.path, path('traffic'), *programs}
    return search.run('files', *(name for name in files if os.path.isfile(name) and name not in skipped))[0]


def expect_none(where, hits):
    """The public key is known to be there, and shows that the right place was searched."""
    keys = [hit for hit in hits if hit[0].startswith('joint')]
    ok(f'the key is not {where}', not keys and any(hit[0].startswith('public') for hit in hits), len(hits), *keys[:12])


def expect_whole(where, hits):
    ok(f'a whole key is found {where}', any(hit[0].startswith('whole') for hit in hits), hits[:12])


def start_constellation():
    pleiad('dev', 'up', '--vaults', '4', *(f'--program={i}={LYING}' for i in range(1, 5)))
    profile = json.loads(read('.pleiad/vaults.profile'))
    profile['measurements'] = json.loads(pleiad('sim', 'measure', '--as', 'vault', '--', LYING))['measurements']
    write('.pleiad/vaults.profile', json.dumps(profile))


def to_file(name, *args):
    """Runs pleiad with its output in a file, and returns that."""
    must('sh', '-c', 'exec "$@" > "$0"', name, PLEIAD, *args, *PATIENT)
    with open(name, 'rb') as f:
        return f.read()


def load(name, seed, *options):
    pleiad('key', 'import', '--type', 'ed25519', '--name', name, '--format', 'hex', *options, *PATIENT,
           input=seed.hex())


def sign(agent, public):
    """With the command and through the agent. Raises unless the signatures are the imported key's."""
    public.verify(to_file('signature', 'sign', '--key', 'joint', '--format', 'raw', 'message'), MESSAGE)
    status, data = agent.put('sign/joint', input=b64(MESSAGE))
    assert status == 200, data
    public.verify(base64.b64decode(data['signature'].split(':')[2]), MESSAGE)


def test():
    tap, search, joint, whole = Tap(), Search(path('patterns')), os.urandom(32), os.urandom(32)
    public = Ed25519PrivateKey.from_private_bytes(joint).public_key()
    look_for(search, 'joint', joint)
    look_for(search, 'whole', whole)
    search.add('public', public.public_bytes(Encoding.Raw, PublicFormat.Raw))
    start_constellation()
    vaults = vault_pids()
    write('message', MESSAGE)

    hits, watched = [], vaults[:1]

    def search_vault(pid, answer):
        """At each step of a ceremony, before other work overwrites what it has left."""
        if pid in watched and b'"data":' in answer:
            hits.extend(in_memory(search, pid))

    tap.on_answer = search_vault
    load('joint', joint, '--threshold', '2')
    tap.on_answer = None
    agent = Agent('agent')
    sign(agent, public)
    expect_none('in the vaults after the import and signatures', in_memory(search, *vaults))
    tap.on_answer = search_vault
    pleiad('key', 'reshare', '--key', 'joint', *PATIENT)
    tap.on_answer = None
    expect_none('in a vault that imports or reshares', hits)
    sign(agent, public)
    expect_none('in the vaults after the reshare and further signatures', in_memory(search, *vaults))
    expect_none('in the agent', in_memory(search, agent.process.pid))
    expect_none('in any file', in_files(search))
    expect_none('in any request or response', search.run('files', path('traffic'))[0])

    load('whole', whole, '--exportable')
    hits, watched = [], vaults
    tap.on_answer = search_vault
    to_file('exported', 'key', 'export', '--key', 'whole')
    expect_whole('in the vault that exports it', hits)
    expect_whole('in the file that it is exported to', in_files(search))
    expect_whole('in the response that exports it', search.run('files', path('traffic'))[0])


play(test, end)
