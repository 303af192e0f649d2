"""A team on a development constellation, and its members' folders."""
import glob
import hashlib
import hmac
import json
import os
import re
import struct
import subprocess
from base64 import urlsafe_b64decode

BY_NAME = os.path.abspath(os.environ.get('BY_NAME', ''))
from harness.constellation import (PLEIAD, Agent, end, ok, play, pleiad, read, replace, run, said,  # noqa: E402,F401
                                   start, stop, until, vaults, write)


class Desk:
    """A member's folder. The founder's is also that of the development vaults."""

    def __init__(self, folder):
        self.folder, self.env = folder, {'PLEIAD_HOME': os.path.abspath(folder)}

    def run(self, *args, env=None, **more):
        return run(PLEIAD, *args, env={**self.env, **(env or {})}, **more)

    def must(self, *args, **more):
        return pleiad(*args, env=self.env, **more)

    def start(self, *args, env=None):
        return start(PLEIAD, *args, env={**os.environ, **self.env, **(env or {})}, text=True,
                     stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def file(self, name):
        return f'{self.folder}/keys/{name}'

    def files(self, pattern='*'):
        return sorted(os.path.basename(f) for f in glob.glob(self.file(pattern)))

    def holders(self, name):
        file = json.loads(read(self.file(name + '.key')))
        return [v['vault_id'] for v in file.get('descriptor', file)['vaults']]

    def public(self, name):
        return self.run('key', 'public', '--key', name).stdout

    def create(self, name, *options):
        return self.must('key', 'create', '--type', 'ed25519', '--name', name, *options)

    def signs(self, name):
        return self.run('sign', '--key', name, '--json', input='text').returncode == 0


class Application:
    """by_name.c, with the founder's identity."""

    def __init__(self, name):
        os.makedirs('server', exist_ok=True)
        anchor = write('server/anchor.json', pleiad('team', 'anchor'))
        self.process = start(BY_NAME, anchor, '.pleiad/authority/root.pem', '.pleiad/authority/collateral',
                             '.pleiad/identity.pem', name, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.opened = self.process.stdout.readline().strip()

    def sign(self, how='blocking'):
        print(how, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()


def found(*options):
    pleiad('team', 'init', '--no-passphrase', 'ann', '--threshold', '1')
    pleiad('dev', 'up', *options)
    return Desk('.pleiad')


def join(name, role=None):
    """A new member with this role, or without one another folder of the founder."""
    desk = Desk(name)
    write('invitation.json', pleiad('team', 'invite'))
    desk.must('join', 'invitation.json', *(['--no-passphrase'] if role else ['--identity', '.pleiad/identity.pem']))
    if role:
        pleiad('team', 'add', '--role', role, f'{name}={name}/identity.pem.pub')
    return desk


def address(name, vault_id):
    anchor = json.loads(read('.pleiad/team.json'))
    instance = urlsafe_b64decode(anchor['instance_id'] + '=')
    extracted = hmac.digest(bytes.fromhex(anchor['team']), instance, hashlib.sha256)
    key = hmac.digest(extracted, b'pleiad records 1\0' + bytes.fromhex(vault_id) + b'\1', hashlib.sha256)
    return hmac.digest(key, hmac.digest(instance, name.encode(), hashlib.sha256), hashlib.sha256)


def memory(vault_id):
    """The start and the bytes of each writable mapping of a vault."""
    pid = vaults()[vault_id]['vault_pid']
    with open(f'/proc/{pid}/mem', 'rb', 0) as mem:
        for line in read(f'/proc/{pid}/maps').splitlines():
            low, high = (int(x, 16) for x in line.split()[0].split('-'))
            if line.split()[1].startswith('rw') and high - low < 1 << 28:
                mem.seek(low)
                yield low, mem.read(high - low)


def alter(name, vault_id):
    """Flips a bit of the record and of its pin in the vault's memory, where they follow their `struct cell`."""
    wanted, found_at = address(name, vault_id), []
    tail = struct.Struct('Q72xQ32x')  # of the struct, from its member `value` on
    for low, data in memory(vault_id):
        for match in re.finditer(re.escape(wanted), data):
            for at in range(match.start(), min(match.start() + 256, len(data) - tail.size), 8):
                value, pinned = tail.unpack_from(data, at)
                if value == low + at + tail.size:
                    found_at += {value, pinned or value}
    with open(f'/proc/{vaults()[vault_id]["vault_pid"]}/mem', 'r+b', 0) as mem:
        for at in found_at:
            mem.seek(at + 100)
            byte = mem.read(1)[0]
            mem.seek(at + 100)
            mem.write(bytes([byte ^ 1]))
    return bool(found_at)
