#!/usr/bin/python3
"""Imports a known key as a threshold key, uses and reshares it, and searches for it: in the memory of the
servers and of an agent, in all files, and in all requests and responses as they are inside TLS. The same searches
then find a key that was imported whole. The search is that of siege/memory.py, and the vaults are those of
lying/edit.c, which show their traffic to the test. TAP.

usage: no_key_anywhere.py ed25519|p256     With p256, it also searches for the nonce of each signature.
"""
import base64
import contextlib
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

from cryptography.hazmat.primitives.asymmetric import ec, utils  # noqa: E402
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey  # noqa: E402
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat  # noqa: E402

from harness.agents import PLEIAD, Agent, b64, end, must, ok, path, play, pleiad, read, work, write  # noqa: E402
from harness.ecdsa_keys import ORDER, SHA256, halves  # noqa: E402
from harness.siege_memory import Search  # noqa: E402

GROUP_ORDER = 2**252 + 27742317777372353535851937790883648493
TYPE = sys.argv[1]
PATIENT = '--deadline', '100000'  # a vault does not answer while it is searched
STEP = 1 << 16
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


def look_for(search, name, values):
    """Base64 may begin at any of three offsets before a value."""
    for kind, value in values.items():
        search.add_key(f'{name}-{kind}', value)
        for skipped in 1, 2:
            search.add(f'{name}-{kind}', value[skipped:], ['base64', 'base64url'])


class Ed25519:
    def __init__(self, search, name):
        """Looks for the seed, and for whatever else would sign."""
        self.secret = os.urandom(32)
        self.public = Ed25519PrivateKey.from_private_bytes(self.secret).public_key()
        self.public_bytes = self.public.public_bytes(Encoding.Raw, PublicFormat.Raw)
        expanded = hashlib.sha512(self.secret).digest()
        clamped = int.from_bytes(expanded[:32], 'little') & (2**254 - 8) | 2**254
        look_for(search, name, {'seed': self.secret, 'hash': expanded[:32], 'prefix': expanded[32:],
                                'clamped': clamped.to_bytes(32, 'little'),
                                'reduced': (clamped % GROUP_ORDER).to_bytes(32, 'little')})

    def verify(self, signature):
        self.public.verify(signature, MESSAGE)


class P256:
    def __init__(self, search, name):
        key = ec.generate_private_key(ec.SECP256R1())
        self.search, self.name, self.x = search, name, key.private_numbers().private_value
        self.secret, self.public = self.x.to_bytes(32, 'big'), key.public_key()
        self.public_bytes = self.public.public_numbers().x.to_bytes(32, 'big')
        self.look_for('key', self.x)

    def look_for(self, kind, number):
        """With either sign, also in Montgomery form. The search adds the order of OpenSSL's little-endian words."""
        look_for(self.search, self.name, {
            f'{kind}{sign:+}-{form}': (sign * number * factor % ORDER).to_bytes(32, 'big')
            for sign in (1, -1) for form, factor in (('plain', 1), ('montgomery', 2**256))})

    def verify(self, signature):
        """From now on, the search also finds this signature's nonce."""
        r, s = halves(signature)
        self.public.verify(utils.encode_dss_signature(r, s), MESSAGE, ec.ECDSA(SHA256()))
        nonce = (int.from_bytes(hashlib.sha256(MESSAGE).digest(), 'big') + r * self.x) * pow(s, -1, ORDER) % ORDER
        assert ec.derive_private_key(nonce, ec.SECP256R1()).public_key().public_numbers().x % ORDER == r
        self.look_for('nonce', nonce)
        self.look_for('inverse', pow(nonce, -1, ORDER))


def server_pids():
    """Those of the vaults, and those of the machines and the registry."""
    status = json.loads(pleiad('dev', 'status', '--json'))
    return ([v['vault_pid'] for v in status['vaults']],
            [v['machine_pid'] for v in status['vaults']] + [status['registry']['pid']])


def copy_memory(out, pid):
    """Appends the writable pages that are not empty."""
    with open(f'/proc/{pid}/mem', 'rb', 0) as memory:
        for span, rights, *_ in map(str.split, read(f'/proc/{pid}/maps').splitlines()):
            start, stop = (int(address, 16) for address in span.split('-'))
            for at in range(start, stop, STEP) if rights.startswith('rw') else ():
                with contextlib.suppress(OSError):  # another thread has unmapped it
                    data = os.pread(memory.fileno(), min(STEP, stop - at), at)
                    out.write(data if data != bytes(len(data)) else b'')


def in_memory(search, *pids):
    return [hit for pid in pids for hit in search.run('pid', str(pid))[0]]


def in_files(search):
    files = [os.path.join(folder, name) for folder, _, names in os.walk(work) for name in names]
    programs = [name for name in files if os.access(name, os.X_OK)]
    skipped = {search.path, path('traffic'), path('rounds'), *programs}
    return search.run('files', *(name for name in files if os.path.isfile(name) and name not in skipped))[0]


def expect_none(where, hits):
    """The public key is known to be there, and shows that the right place was searched."""
    keys = [hit for hit in hits if hit[0].startswith('joint')]
    ok(f'no secret is {where}', not keys and any(hit[0].startswith('public') for hit in hits), len(hits), *keys[:12])


def expect_whole(where, hits):
    ok(f'a whole key is found {where}', any(hit[0].startswith('whole') for hit in hits), hits[:12])


def start_constellation():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '4',
           *(f'--program={i}={LYING}' for i in range(1, 5)))
    profile = json.loads(read('.pleiad/vaults.profile'))
    profile['measurements'] = json.loads(pleiad('sim', 'measure', '--as', 'vault', '--', LYING))['measurements']
    write('.pleiad/vaults.profile', json.dumps(profile))


def to_file(name, *args):
    """Runs pleiad with its output in a file, and returns that."""
    must('sh', '-c', 'exec "$@" > "$0"', name, PLEIAD, *args, *PATIENT)
    with open(name, 'rb') as f:
        return f.read()


def load(name, seed, *options):
    pleiad('key', 'import', '--type', TYPE, '--name', name, '--format', 'hex', *options, *PATIENT,
           input=seed.hex())


def sign(agent, key):
    """With the command and through the agent. Raises unless the signatures are the imported key's."""
    key.verify(to_file('signature', 'sign', '--key', 'joint', '--format', 'raw', 'message'))
    status, data = agent.put('sign/joint', input=b64(MESSAGE), marshaling_algorithm='jws')
    assert status == 200, data
    key.verify(base64.urlsafe_b64decode(data['signature'].split(':')[2] + '=='))


def during_rounds(tap, search, agent, key):
    """A nonce is known only from its signature, so each signer's memory is copied while it answers a round."""
    copies = []

    def copy(pid, answer):
        if b'"data":' in answer and b'"sharing":' not in answer:
            copies.append(pid)
            copy_memory(out, pid)
            copy_memory(out, agent.process.pid)

    with open(path('rounds'), 'wb') as out:
        tap.on_answer = copy
        sign(agent, key)
        tap.on_answer = None
    ok('three members have answered two further rounds of both signatures', len(copies) >= 12, copies)
    expect_none('in a signer or the agent during a round', search.run('files', path('rounds'))[0])


def test():
    tap, search = Tap(), Search(path('patterns'))
    joint, whole = ({'ed25519': Ed25519, 'p256': P256}[TYPE](search, name) for name in ('joint', 'whole'))
    search.add('public', joint.public_bytes)
    start_constellation()
    vaults, other_servers = server_pids()
    write('message', MESSAGE)

    hits, watched = [], vaults[:1]

    def search_vault(pid, answer):
        """At each step of a ceremony, before other work overwrites what it has left."""
        if pid in watched and b'"data":' in answer:
            hits.extend(in_memory(search, pid))

    tap.on_answer = search_vault
    load('joint', joint.secret, '--threshold', '2')
    tap.on_answer = None
    agent = Agent('agent')
    sign(agent, joint)
    expect_none('in the vaults after the import and signatures', in_memory(search, *vaults))
    tap.on_answer = search_vault
    pleiad('key', 'reshare', '--key', 'joint', *PATIENT)
    tap.on_answer = None
    expect_none('in a vault that imports or reshares', hits)
    sign(agent, joint)
    if TYPE == 'p256':
        during_rounds(tap, search, agent, joint)
    expect_none('in any server after the reshare and further signatures', in_memory(search, *vaults, *other_servers))
    expect_none('in the agent', in_memory(search, agent.process.pid))
    expect_none('in any file', in_files(search))
    expect_none('in any request or response', search.run('files', path('traffic'))[0])

    load('whole', whole.secret, '--exportable')
    hits, watched = [], vaults
    tap.on_answer = search_vault
    to_file('exported', 'key', 'export', '--key', 'whole')
    expect_whole('in the vault that exports it', hits)
    expect_whole('in the file that it is exported to', in_files(search))
    expect_whole('in the response that exports it', search.run('files', path('traffic'))[0])


play(test, end)
