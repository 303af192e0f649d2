"""How long an operator waits for a status, a replacement, a repair, a backup and a restore, and how long applications
wait meanwhile. BENCH_KEYS sets the number of keys."""
import contextlib
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any, NamedTuple

import deployment
import kv
import transit
from application import SECRETS_PER_KEY, Application
from report import Row

KEYS, QUICK_KEYS = int(os.environ.get('BENCH_KEYS', 1000)), 3
CONNECTIONS, ROUNDS, PATIENCE_S, FURTHER_REPAIRS = 64, 3, 4 * 3600, 2


class Cost(NamedTuple):
    """The elapsed time of one or several commands, and the peak memory of the largest."""
    seconds: float
    mib: float


def total(costs: list[Cost]) -> Cost:
    return Cost(sum(cost.seconds for cost in costs), max(cost.mib for cost in costs))


class Operator:
    """Runs commands on one deployment, and puts their costs into the row."""

    def __init__(self, w: Any, home: str, row: Row) -> None:
        self.w, self.home, self.row = w, home, row
        self.backups = f'{home}/backups'
        self.memory: dict[str, list[float]] = {}

    def run(self, member: str, *args: str) -> Cost:
        folder = os.path.normpath(f'{self.home}/{member}')
        began = time.monotonic()
        self.w.run([*self.w.noting_peak(), 'env', f'GNUPGHOME={folder}/gnupg', 'pleiad', *args, '--dir', folder],
                   timeout=PATIENCE_S)
        cost = Cost(time.monotonic() - began, self.w.peak_mib())
        words = ' '.join(arg for arg in args if '/' not in arg)
        print(f'  {words}: {cost.seconds:.1f} s, {cost.mib:.1f} MiB', file=sys.stderr)
        return cost

    def step(self, name: str, times: int, member: str, *args: str) -> list[Cost]:
        costs = [self.run(member, *args) for _ in range(times)]
        self.row.put(name, 'pleiad', 's', [cost.seconds for cost in costs])
        self.memory[name] = [cost.mib for cost in costs]
        return costs

    def redundancy(self) -> dict[str, object]:
        """What the status says about the vaults, and about the copies of each item.

        Its exit status would not do, because it also fails while some member has yet to follow a restore."""
        done = subprocess.run(['pleiad', 'status', '--json', '--dir', f'{self.home}/ben'], env=self.w.env,
                              capture_output=True, text=True, timeout=PATIENCE_S)
        if not done.stdout:
            raise RuntimeError(f'pleiad status: {done.stderr[-3000:]}')
        status = json.loads(done.stdout)
        return {**{field: status[field] for field in ('serving', 'may_fail', 'awaiting_restore', 'unreadable')},
                'advised repairs': [advice['text'] for advice in status['advice'] if 'repair' in advice['command']],
                **{f'item {item["name"]}': [item[field] for field in ('custody', 'margin', 'spare')]
                   for item in status['items']}}

    def complete(self, wanted: dict[str, object]) -> list[Cost]:
        """Repairs until the status shows this redundancy, and returns the costs of any repairs that this needed."""
        costs: list[Cost] = []
        while (found := self.redundancy()) != wanted:
            differences = str({name: found.get(name) for name in found | wanted if found.get(name) != wanted.get(name)})
            print(f'  the redundancy is not back: {differences[:1000]}', file=sys.stderr)
            if len(costs) == FURTHER_REPAIRS:
                raise RuntimeError(f'the redundancy is not back after {len(costs)} more repairs: {differences[:1000]}')
            costs.append(self.run('maintainer', 'repair', '--all'))
        return costs

    def replace(self) -> list[Cost]:
        return [*self.step('replacement of a lost vault', 1, '.', 'dev', 'up', '--replace', '1'),
                *self.step('repair after the replacement', 1, 'maintainer', 'repair', '--all')]

    def lose_all_vaults(self) -> None:
        vaults = json.loads(self.w.run(['pleiad', 'dev', 'status', '--json', '--dir', self.home]))['vaults']
        self.w.run(['pleiad', 'dev', 'lose', *(str(vault['number']) for vault in vaults), '--dir', self.home])

    def restore(self) -> list[Cost]:
        """Runs the commands of docs/guides/recover.md."""
        file = f'{self.home}.restore.json'
        lead, approve = ['.', 'restore', self.backups, '--out', file, '--wait', '3600'], ['ben', 'approve', file]
        openings = [[f'custodian{n}', 'restore', '--open', file] for n in (1, 2)]
        steps = {'restore, replacing the vaults': [lead, approve], 'restore, opening the backup': openings,
                 'restore, sending the backup': [lead], 'restore, confirming it': [approve]}
        costs = {name: total([self.run(*command, '--yes') for command in commands]) for name, commands in steps.items()}
        self.memory |= {name: [cost.mib] for name, cost in costs.items()}
        return list(costs.values())

    def recover(self, name: str, commands: Callable[[], list[Cost]], application: Application,
                redundancy: dict[str, object]) -> None:
        """The status cannot hasten the service, nor the last check the repair, because each comes afterwards."""
        with application.watching() as served:
            costs = commands()
        costs += self.complete(redundancy)
        application.require_everything()
        self.row.put(f'{name}, until applications are served', 'pleiad', 's', [served.result()])
        self.row.put(f'{name}, until all redundancy is back', 'pleiad', 's', [total(costs).seconds])


def measure_pleiad(w: Any, row: Row, keys: int, rounds: int, connections: int) -> None:
    with deployment.reference(w) as home, kv.agent(w, home, connections) as agent:
        application, operator = Application(agent, keys), Operator(w, home, row)
        del agent.pids[1:]  # the vaults' processes will be replaced
        # A running maintainer would have noted each key's policy, and filled any place that a busy vault has missed.
        operator.run('maintainer', 'repair', '--all')
        deployment.require_custody(w, f'{home}/agent1', 'key-*', deployment.THRESHOLD)
        operator.step("an administrator's first status", 1, 'ben', 'status')
        operator.step('a repeated status', rounds, 'ben', 'status')
        operator.step('repair with nothing to do', rounds, 'maintainer', 'repair', '--all')
        redundancy = operator.redundancy()
        operator.recover('replacement and repair', operator.replace, application, redundancy)
        operator.step('backup', rounds, 'maintainer', 'constellation', 'backup', operator.backups)
        operator.step('rehearsal of the backup', 1, 'maintainer', 'constellation', 'backup', '--rehearse',
                      operator.backups)
        operator.lose_all_vaults()
        operator.recover('restore', operator.restore, application, redundancy)
        for name, mib in operator.memory.items():
            row.put(f'peak memory, {name}', 'pleiad', 'MiB', mib)


def measure_vault(w: Any, row: Row, keys: int) -> None:
    with contextlib.closing(transit.Transit(w, None)) as peer:
        application = Application(peer.client(CONNECTIONS), keys)
        snapshot, node = peer.snapshot(), peer.nodes[0]
        node.lose()
        application.server.pids = [node.process.pid]
        with application.watching() as served:
            peer.restore(snapshot)
        application.require_everything()
        row.put('restore, until applications are served', peer.name, 's', [served.result()])


def measure(b: Any) -> Row:
    keys, rounds, connections = (QUICK_KEYS, 1, 4) if b.quick else (KEYS, ROUNDS, CONNECTIONS)
    row = Row('maintain', f'{keys:,} default keys and {keys * SECRETS_PER_KEY:,} secrets, on the reference deployment',
              ['pleiad status', 'pleiad dev up --replace 1', 'pleiad repair --all', 'pleiad constellation backup',
               'pleiad restore'])
    measure_pleiad(b.w, row, keys, rounds, connections)
    if transit.may_run(b.quick):
        measure_vault(b.w, row, keys)
    return row


ROWS = {'maintain': measure}
