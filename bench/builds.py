"""The row for an application's list of builds. BENCH_KEYS sets the larger number of keys."""
import collections
import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import deployment
from report import Row
from tally import Tally

MANY_KEYS, QUICK_KEYS = int(os.environ.get('BENCH_KEYS', 1000)), 5
ROUNDS = 3
QUIET_S = 1  # A vault may log a change after the command has ended.
APPLICATION = 'shop'
# Entries about the log itself depend on the time that has passed, and the others record reads.
NO_CHANGES = 'COSIGNED', 'BLANK', 'SNAPSHOT', 'DESCRIBE', 'LIST', 'READ_POLICY'
CHANGES, WRITES, REQUESTS = 'changes in the logs', 'writing requests', 'requests'
Counts = collections.Counter[str]


class Application:
    """An application whose template refers to its list, and which has one listed build at a time."""

    def __init__(self, w: Any, home: str) -> None:
        self.w, self.home, self.template = w, home, f'{home}/{APPLICATION}.json'
        self.requests: Counts = collections.Counter()
        self.pleiad('ann', 'policy', 'new', 'signing', '--application', APPLICATION, '--out', self.template)
        self.pleiad('ann', 'team', 'add', '--policy', self.template, APPLICATION,
                    '--sign-with', f'{home}/ben/identity.pem')

    def pleiad(self, who: str, *args: str, status: int = 0) -> str:
        """Counts the command's requests, and returns its output."""
        env = {**self.w.env, 'PLEIAD_HOME': self.home if who == 'ann' else f'{self.home}/{who}'}
        tally = Tally(self.w)
        done = subprocess.run([*tally.prefix, 'pleiad', *args], env=env, cwd=self.w.dir, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True)
        if done.returncode != status:
            raise RuntimeError(f'pleiad {" ".join(args)}: status {done.returncode}\n{done.stderr[-3000:]}')
        counted = tally.take()
        self.requests.update({WRITES: counted.writes, REQUESTS: counted.requests})
        return done.stdout

    def identity(self, version: int) -> list[str]:
        """The end of a `pleiad sim` command, which names the build."""
        return ['--as', f'v{version}', '--measured', f'{self.home}/anchor.json', '--', 'pleiad']

    def run(self, version: int, *args: str) -> None:
        self.w.run(['env', f'PLEIAD_HOME={self.home}/app', 'pleiad', 'sim', 'run',
                    '--socket', f'{self.home}/machine-0/simd.sock', *self.identity(version), *args,
                    '--anchor', f'{self.home}/anchor.json'], input='text')

    def stage(self, version: int) -> str:
        """Returns the build's digest."""
        profile = Path(self.home, f'v{version}.profile')
        profile.write_text(self.w.run(['pleiad', 'sim', 'measure', *self.identity(version)]))
        builds = json.loads(self.pleiad('agent1', 'profile', 'stage', '--app', APPLICATION, '--name', f'v{version}',
                                        str(profile), '--json'))
        return next(str(build['sha256']) for build in builds if build['state'] == 'staged')

    def promote(self, digest: str) -> None:
        self.pleiad('ann', 'profile', 'promote', '--app', APPLICATION, '--yes', digest, status=1)  # It waits for Ben.
        request, = json.loads(self.pleiad('ben', 'approve', '--json'))
        self.pleiad('ben', 'approve', request['id'], '--yes')

    def retire(self, version: int) -> None:
        self.pleiad('cy', 'profile', 'retire', '--app', APPLICATION, '--yes', f'v{version}')

    def create_keys(self, version: int, count: int) -> None:
        print(f'  creating {count:,} keys', file=sys.stderr)
        for number in range(count):
            self.run(version, 'key', 'create', '--type', 'ed25519', '--name', f'key-{number}', '--grant', self.template)
        deployment.require_custody(self.w, self.home, '*key-*', deployment.THRESHOLD)

    def can_sign(self, version: int, key: str) -> bool:
        try:
            self.run(version, 'sign', '--key', key, '--json')
        except RuntimeError as error:
            if '[DENIED]' not in str(error):
                raise
            return False
        return True

    def logged_changes(self) -> Counts:
        """The entries of all vaults by their kinds, once no further one has followed for a while."""
        last = None
        while True:
            text = ''.join(log.read_text() for log in Path(self.home, 'log').glob('vault-*.log'))
            found = collections.Counter(kind for kind in re.findall(r'"event":"entry","kind":"(\w+)"', text)
                                        if kind not in NO_CHANGES)
            if found == last:
                return found
            last = found
            time.sleep(QUIET_S)

    def count(self, name: str, change: Callable[[Any], None], subject: Any) -> Counts:
        before = self.logged_changes()
        self.requests.clear()
        change(subject)
        entries = self.logged_changes() - before
        if not entries:
            raise RuntimeError(f'the vaults have printed no entry for {name}')
        print(f'  {name}: ' + ', '.join(f'{n} {kind}' for kind, n in sorted(entries.items())), file=sys.stderr)
        return self.requests + collections.Counter({CHANGES: entries.total()})


def upgrade(app: Application, keys: int, rounds: int) -> dict[str, list[Counts]]:
    """Each round promotes the next version and retires the last, and checks both with the first and the last key."""
    found = collections.defaultdict(list)
    app.promote(app.stage(0))
    app.create_keys(0, keys)
    for old in range(rounds):
        found['a promotion'].append(app.count('a promotion', app.promote, app.stage(old + 1)))
        found['a retirement'].append(app.count('a retirement', app.retire, old))
        for key in 'key-0', f'key-{keys - 1}':
            if app.can_sign(old, key) or not app.can_sign(old + 1, key):
                raise RuntimeError(f'{key} has not followed the upgrade from version {old}')
    return found


def measure(b: Any) -> Row:
    """An application creates threshold keys under a template that refers to its list. In each of three rounds, one
    administrator asks for the promotion of a staged build, a second lists and approves the request, and a third retires
    the previous build. The first and the last key must then accept only the new one. The vaults are linked with a
    counter of their log entries. The changes are the entries of all four vaults, except for reads, cosignatures,
    padding and snapshots. Requests are those of the commands. They count as writing unless they use GET, open a
    session, or read records."""
    row = Row('builds', "An application's list of builds, on the reference deployment",
              ['pleiad profile promote --app shop DIGEST', 'pleiad approve', 'pleiad profile retire --app shop NAME'],
              'as many changes with 1,000 keys as with one')
    many, program = QUICK_KEYS if b.quick else MANY_KEYS, deployment.install_vault(b.w, 'bench/bench_vaultd')
    for contender, keys in ('pleiad', many), ('with 1 key', 1):
        with deployment.reference(b.w, program) as home:
            found = upgrade(Application(b.w, home), keys, 1 if b.quick else ROUNDS)
        for name, rounds in found.items():
            for unit in CHANGES, WRITES, REQUESTS:
                row.put(f'{name} with {many:,} keys', contender, unit, [counts[unit] for counts in rounds])
    return row


ROWS = {'builds': measure}
