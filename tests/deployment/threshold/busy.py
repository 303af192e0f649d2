#!/usr/bin/env python3
"""Runs test_busy.c on the reference deployment, and freezes a key that is busy."""
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor

PROGRAM = os.path.abspath(sys.argv[1])
from harness.reference import Reference, constellation, end, ok, play, policy, run, until, write  # noqa: E402

AES = 'aes256_gcm'
QUOTA = {'id': 'daily', 'ops': ['wrap'], 'max': 10000, 'per': '1d', 'by': 'key'}


def create_keys(team):
    usual = policy('transit')
    for name, kind in {'release': 'ed25519', 'orders': AES, 'invoices': AES, 'counted': AES}.items():
        team.does('agent1', 'key', 'create', '--name', name, '--type', kind, '--threshold', '2', '--policy', usual)
    document = json.loads(team.does('ann', 'policy', 'render', '--key', 'counted', '--json'))[0]['policy']
    file = write('counted.json', json.dumps({**document, 'quotas': [QUOTA]}))
    approval = team.approval('ann', 'approval', 'request', '--key', 'counted', '--op', 'update-policy',
                             '--policy', file)
    team.does('ann', 'policy', 'set', '--key', 'counted', '--yes', *approval, file)


def freeze_under_load(team):
    agent, statuses = team.agent(), []

    def encrypt():
        return agent.put('encrypt/orders', plaintext='aGk=')[0]

    def load():
        while set(statuses) <= {200}:
            statuses.append(encrypt())
    with ThreadPoolExecutor() as pool:
        for _ in range(4):
            pool.submit(load)
        until(lambda: len(statuses) > 20)
        team.at('ann', 'key', 'freeze', '--key', 'orders')
        after = encrypt()
        statuses.append(403)
    ok('a busy key stops as soon as it is frozen', after == 403 and set(statuses) == {200, 403}, (after, set(statuses)))
    ok('the agent ends cleanly', agent.stop())


def test():
    team = Reference()
    create_keys(team)
    pids = ' '.join(str(vault['vault_pid']) for vault in constellation.vaults().values())
    done = run(PROGRAM, env={'FOLDER': team.folder('agent1'), 'VAULT_PIDS': pids})
    ok('calls ask fewer members and share requests', done.returncode == 0 and 'not ok' not in done.stdout,
       done.stdout + done.stderr)
    freeze_under_load(team)


play(test, end)
