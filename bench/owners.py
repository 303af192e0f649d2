"""Data owners enrol under one roster, go offline, and keep their keys through a lost host, an update and a restore."""
import collections
import contextlib
import json
import os
import shutil
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import deployment
import kv
from report import Row
from world import memory_kib

OWNERS = int(os.environ.get('BENCH_OWNERS', 100000))


class Run:
    """One deployment, which fills one column of the row."""

    def __init__(self, w: Any, home: str, row: Row, column: str, owners: int) -> None:
        self.w, self.home, self.row, self.column, self.owners = w, home, row, column, owners
        self.quorum = '--sign-with', home + '/ben/identity.pem'
        self.build = '--as', 'notes', '--measured', home + '/anchor.json', '--', 'bench_owners'
        self.peak_mib = 0.0

    def pleiad(self, *args: str, who: str = '.', tolerated: int = 0) -> str:
        """Returns the file that has the command's output, and notes its peak memory."""
        folder = os.path.normpath(f'{self.home}/{who}')
        with tempfile.NamedTemporaryFile(dir=self.w.dir, delete=False) as out, tempfile.TemporaryFile('w+') as log:
            process = self.w.start([*self.w.noting_peak(), 'env', 'PLEIAD_HOME=' + folder,
                                    f'GNUPGHOME={folder}/gnupg', 'pleiad', *args], stdout=out, stderr=log)
            if process.wait() not in (0, tolerated):
                log.seek(0)
                out.seek(0)
                raise RuntimeError(f'pleiad {" ".join(args[:2])}: {out.read()[-1000:]!r} {log.read()[-3000:]}')
        self.peak_mib = max(self.peak_mib, self.w.peak_mib())
        return out.name

    def ask(self, *args: str, tolerated: int = 0) -> Any:
        with open(self.pleiad(*args, '--json', tolerated=tolerated)) as f:
            return json.load(f)

    def vaults(self) -> list[Any]:
        return [vault for vault in self.ask('dev', 'status')['vaults'] if vault['vault_pid']]

    @contextlib.contextmanager
    def step(self, name: str) -> Iterator[None]:
        """The processor time lacks that of the vaults which end during the step."""
        before = {vault['vault_pid']: kv.cpu_s(vault['vault_pid']) for vault in self.vaults()}
        began, own = time.monotonic(), sum(os.times()[2:4])
        yield
        elapsed, own = time.monotonic() - began, sum(os.times()[2:4]) - own
        vaults = sum(kv.cpu_s(vault['vault_pid']) - before.get(vault['vault_pid'], 0) for vault in self.vaults())
        print(f'  {self.owners:,} owners, {name}: {elapsed:.1f} s, {own:.1f} + {vaults:.1f} processor seconds',
              file=sys.stderr)
        self.row.put(name, self.column, 's', [elapsed])
        self.row.put(name + ', processor time', self.column, 's', [own + vaults])

    def application(self, verb: str, *more: str) -> None:
        errors = self.pleiad('sim', 'run', *self.build, verb, self.home + '/app', self.home + '/anchor.json',
                             self.home + '/owners.db', str(self.owners), *more)
        with open(errors) as f:
            for name, calls in collections.Counter(f.read().split()).items():
                print(f'  {calls:,} calls were repeated after {name}', file=sys.stderr)

    def repair(self) -> None:
        try:
            self.pleiad('repair', '--all', who='maintainer')
        except RuntimeError as e:
            print(f'  the repair is repeated once: {e}', file=sys.stderr)
            self.pleiad('repair', '--all', who='maintainer')

    def require_healthy(self, tolerated: int = 0) -> None:
        status = self.ask('status', tolerated=tolerated)
        if status['data_owners']['notes']['ok'] != self.owners or status['unaccounted']:
            raise RuntimeError(f'not every key has all its replicas: {status["data_owners"]}')

    def enrol(self) -> None:
        profile = self.pleiad('sim', 'measure', *self.build)
        template = self.pleiad('policy', 'new', 'encryption', '--data-owner', '--unlockable',
                               '--app', 'notes=' + profile)
        self.pleiad('team', 'add', '--policy', template, 'notes', *self.quorum)
        roster = self.ask('team', 'show')['roster']
        with self.step('enrolment'):
            self.application('enrol', template)
        if self.ask('team', 'show')['roster'] != roster:
            raise RuntimeError('the enrolment has changed the roster')
        largest = max(memory_kib(vault['vault_pid']) for vault in self.vaults())  # type: ignore[no-untyped-call]
        print(f'  {self.owners:,} owners, largest vault: {largest / 1024:.0f} MiB', file=sys.stderr)
        self.row.put('memory of the largest vault', self.column, 'MiB', [largest / 1024])

    def restore(self) -> None:
        self.pleiad('dev', 'up', *(f'--replace={vault["number"]}' for vault in self.vaults()))
        invitation = self.pleiad('team', 'invite')
        for who in 'custodian1', 'custodian2':
            self.pleiad('join', invitation, '--no-passphrase', who=who)
            self.pleiad('constellation', 'recover', '--backup', self.home + '/backups', '--yes', who=who)
        self.pleiad('constellation', 'confirm', '--wait', '3600', *self.quorum)
        self.pleiad('join', self.pleiad('team', 'invite'), '--no-passphrase', who='app')

    def measure(self) -> None:
        self.enrol()
        with self.step('status'):
            self.require_healthy()
        with self.step('replacement of a lost host'):
            self.pleiad('dev', 'up', '--replace', '1')
        with self.step('repair'):
            self.repair()
        with self.step('update of all hosts'):
            self.pleiad('constellation', 'update', '--build', self.pleiad('dev', 'build'), *self.quorum,
                        '--run', 'pleiad dev update $PLEIAD_ENDPOINT')
        with self.step('backup'):
            self.pleiad('constellation', 'backup', self.home + '/backups')
        with self.step('restore after the loss of all hosts'):
            self.restore()
        self.require_healthy(tolerated=1)  # The status is degraded until every member has followed the restore.
        with self.step('one use of each key'):
            self.application('verify')
        self.row.put('memory of the largest command', self.column, 'MiB', [self.peak_mib])


def acceptance(b: Any) -> Row:
    """Each size has its own reference deployment, and `BENCH_OWNERS` sets the larger one. One attested process with 256
    threads signs each owner's grant with a new key, creates their key with three replicas, and wraps a value. The
    owners' signing keys are then discarded. Every step runs once. The row fails unless each key ends with all its
    replicas and unwraps its value. A call with a temporary error, or a repair that leaves keys, is repeated within the
    measured time, and the run prints that. Processor time is that of the commands and the vaults, without what a vault
    used before a restart within the step."""
    row = Row('data-owners', 'Data owners, each with a key of their own', ['bench_owners'],
              'every key survives; ten times the owners take at most 12 times the time and memory')
    for owners, prefix in [(128, 'pleiad, ')] if b.quick else [(OWNERS // 10, ''), (OWNERS, 'pleiad, ')]:
        with deployment.reference(b.w) as home:
            try:
                Run(b.w, home, row, f'{prefix}{owners:,} owners', owners).measure()
            except RuntimeError as e:
                kept = shutil.copytree(home + '/log', b.w.dir + '-logs')
                raise RuntimeError(f"{e}; the deployment's logs are in {kept}") from e
    return row


ROWS = {'data-owners': acceptance}
