"""How long an operator waits for a status, a replacement, a repair, a backup and a restore."""
import json
import os
import sys
import time
from typing import Any

import deployment
import kv
from report import Row

KEYS, QUICK_KEYS = int(os.environ.get('BENCH_KEYS', 1000)), 3
SECRETS_PER_KEY, CONNECTIONS, ROUNDS, PATIENCE_S = 10, 64, 3, 4 * 3600
TYPES = 'aes256-gcm96', 'ed25519', *['ecdsa-p256'] * 18


def fill(w: Any, home: str, keys: range) -> None:
    with kv.agent(w, home, CONNECTIONS) as server:
        server.repeats = kv.PATIENT_REPEATS
        for first in keys[::500]:
            print(f'  {first:,} keys are stored', file=sys.stderr)
            last = min(first + 500, keys.stop)
            server.rate(lambda i, n: server.request(i, 'POST', f'transit/keys/key-{n}', {'type': TYPES[n % 20]}),
                        range(first, last))
            server.rate(server.write, range(first * SECRETS_PER_KEY, last * SECRETS_PER_KEY))


def seconds(w: Any, folder: str, *args: str) -> float:
    """Runs a command as the member who has this folder, and returns the elapsed time."""
    began = time.monotonic()
    w.run(['env', f'GNUPGHOME={folder}/gnupg', 'pleiad', *args, '--dir', folder], timeout=PATIENCE_S)
    elapsed = time.monotonic() - began
    print(f'  {" ".join(args[:3])}: {elapsed:.1f} s', file=sys.stderr)
    return elapsed


def restore(w: Any, home: str, backups: str) -> float:
    """Destroys all vaults, and returns the seconds that the commands of docs/guides/recover.md then take."""
    vaults = json.loads(w.run(['pleiad', 'dev', 'status', '--json', '--dir', home]))['vaults']
    w.run(['pleiad', 'dev', 'lose', *(str(vault['number']) for vault in vaults), '--dir', home])
    file = f'{home}.restore.json'
    lead = [home, 'restore', backups, '--out', file, '--wait', '3600']
    approve = [f'{home}/ben', 'approve', file]
    openings = [[f'{home}/custodian{n}', 'restore', '--open', file] for n in (1, 2)]
    return sum(seconds(w, *step, '--yes') for step in (lead, approve, *openings, lead, approve))


def require_restored(w: Any, home: str, keys: int) -> None:
    """Fails the row unless every signing key signs, and a sample of the secrets has the right values."""
    w.run(['pleiad', 'kv', 'get', 'secret/0/0', '--dir', f'{home}/agent1'])
    with kv.agent(w, home) as server:
        server.rate(lambda i, n: server.request(i, 'POST', f'transit/sign/key-{n}', {'input': 'aGk='}),
                    (n for n in range(keys) if not TYPES[n % len(TYPES)].startswith('aes')))
        server.rate(server.read, range(0, keys * SECRETS_PER_KEY, SECRETS_PER_KEY))


def measure(b: Any) -> Row:
    keys, rounds = (QUICK_KEYS, 1) if b.quick else (KEYS, ROUNDS)
    row = Row('maintain', f'{keys:,} keys and {keys * SECRETS_PER_KEY:,} secrets, on the reference deployment',
              ['pleiad status', 'pleiad dev up --replace 1', 'pleiad repair --all', 'pleiad constellation backup',
               'pleiad restore'])

    def put(name: str, times: int, folder: str, *args: str) -> None:
        row.put(name, 'pleiad', 's', [seconds(b.w, folder, *args) for _ in range(times)])
    with deployment.reference(b.w) as home:
        maintainer, backups = f'{home}/maintainer', f'{home}/backups'
        fill(b.w, home, range(keys))
        seconds(b.w, maintainer, 'repair', '--all')  # A running maintainer would have noted each key's policy.
        put("an administrator's first status", 1, f'{home}/ben', 'status')
        put('a repeated status', rounds, f'{home}/ben', 'status')
        put('repair with nothing to do', rounds, maintainer, 'repair', '--all')
        put('replacement of a lost vault', 1, home, 'dev', 'up', '--replace', '1')
        put('repair after the replacement', 1, maintainer, 'repair', '--all')
        put('backup', rounds, maintainer, 'constellation', 'backup', backups)
        put('rehearsal of the backup', 1, maintainer, 'constellation', 'backup', '--rehearse', backups)
        row.put('restore after the loss of all vaults', 'pleiad', 's', [restore(b.w, home, backups)])
        require_restored(b.w, home, keys)
    return row


ROWS = {'maintain': measure}
