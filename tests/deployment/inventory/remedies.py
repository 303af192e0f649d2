#!/usr/bin/env python3
"""For each kind of item, lost vault and missed change, the status advises a repair exactly when one helps."""
import json
import os
import re
import shlex
import sys

from harness.reference import ANCHOR, APP, Reference, constellation, end, ok, play, policy, said
from harness.waiting import CODE, approve

NEEDS_VAULT = re.compile(r'start or add (one|a vault)$')
# The options with which each item gets a copy in all four vaults.
KEYS = {
    'signer': ('create', '--type', 'ed25519', '--threshold', '2'),
    'wrapper': ('create', '--type', 'aes256_gcm', '--threshold', '2'),
    'ecdsa': ('create', '--type', 'p256', '--threshold', '2'),
    'rsa': ('create', '--type', 'rsa2048', '--threshold', '2'),
    'replicas': ('create', '--type', 'ed25519', '--replicas', '4'),
    'secret': ('split', '-k', '2', '-n', '4'),
    'unlinkable': ('split', '-k', '2', '-n', '4', '--unlinkable'),
}
FROZEN = {'frozen-signer': KEYS['signer'], 'frozen-replicas': KEYS['replicas']}


class SoleOwner(Reference):
    def set_up(self):
        self.does('ann', 'dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '-n', '4')


def make_items(deployment):
    is_team = not isinstance(deployment, SoleOwner)
    keys = {**KEYS, **FROZEN} if is_team else {name: KEYS[name] for name in KEYS if name != 'unlinkable'}
    for name, options in keys.items():
        deployment.does('ann', 'key', *options, '--name', name, input='a secret')
    if not is_team:
        return list(keys)
    deployment.does('ann', 'key', 'freeze', '--key', ','.join(FROZEN))
    deployment.does(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', 'disk.img')
    agent = deployment.agent()
    assert agent.http('PUT', '/v1/secret/data/db', json.dumps({'data': {'value': 'password'}}))[0] == 200
    assert agent.stop()
    return [item['name'] for item in deployment.status()['items']]


def problems(deployment):
    return [piece for piece in deployment.status()['advice'] if piece['status'] != 'ok']


def with_approval(deployment, who, *words):
    for code in set(CODE.findall(said(deployment.at(who, *words)))):
        approve(deployment, 'ben', code)
        deployment.at(who, *words)


def follow_advice(deployment):
    for piece in problems(deployment):
        values = {'DISK': 'disk.img', 'ANCHOR': ANCHOR, 'POLICY': policy('disk')}
        words = [values.get(word, word) for word in shlex.split(piece['command'])[1:]]
        assert '--grant' not in words or '--anchor' in words  # The harness would add a missing anchor.
        with_approval(deployment, APP if 'DISK' in piece['command'] else piece['as'] or 'ann', *words)


def repair_once(deployment, name):
    """Returns whether the drill has promised a repair, and the repair's own result."""
    report = json.loads(deployment.at('ann', 'drill', '--key', name, '--json').stdout)
    return report['repairable'], deployment.at('ann', 'repair', '--key', name)


def lacks_vault(deployment, items, when):
    deployment.at('ann', 'repair', '--all')  # It moves the team's records, and can do nothing else.
    status, found = deployment.status(), problems(deployment)
    ok(f'{when}, every item is degraded or unavailable', len(status['items']) >= len(items) and
       all(item['verdict'] in ('degraded', 'unavailable') for item in status['items'] if item['name'] in items), status)
    ok(f'{when}, the status asks only for a vault',
       found and all(not piece['command'] and NEEDS_VAULT.search(piece['text']) for piece in found), found)
    ok(f'{when}, the list of keys promises no repair', 'pleiad repair' not in said(deployment.at('ann', 'key', 'list')))
    causes = {piece['text'].rpartition('because ')[2] for piece in found}
    for name in sorted(items & {**KEYS, **FROZEN}.keys()):
        promised, done = repair_once(deployment, name)
        ok(f'{when}, the drill promises no repair of {name}, and the repair gives a cause that the status has',
           not promised and done.returncode and any(cause in said(done) for cause in causes), said(done), causes)


def heals(deployment, items, when):
    found = problems(deployment)
    ok(f'{when}, each problem has a command', found and all(piece['command'] for piece in found), found)
    follow_advice(deployment)
    left = [piece for piece in problems(deployment) if any(piece['text'].startswith(f'{name}:') or
                                                           f'{name},' in piece['text'] for name in items)]
    verdicts = {item['name']: item['verdict'] for item in deployment.status()['items'] if item['name'] in items}
    ok(f'{when}, those commands heal every item', not left and set(verdicts.values()) <= {'ok', 'suspended'}
       and verdicts.keys() == items, left, verdicts)
    planned = said(deployment.at('ann', 'repair', '--all', '--dry-run'))
    ok(f'{when}, a dry run then finds nothing to do', 'would: ' not in planned, planned)


def awaits_vault(deployment):
    constellation.stop(constellation.holders('signer')[0])
    found = [piece for piece in problems(deployment) if ' left' in piece['text']]
    waiting = [piece for piece in found if not piece['command']]
    ok('while a further vault is silent, the status names it for whatever needs every vault',
       waiting and all('does not answer' in piece['text'] for piece in waiting), found)
    for name in 'signer', 'wrapper', 'ecdsa', 'rsa', 'secret', 'replicas':
        promised, done = repair_once(deployment, name)
        ok(f'the drill promises a repair of {name} exactly if that does something',
           promised == ('done: ' in done.stdout) == (name == 'replicas'), promised, said(done))


def missed_changes():
    """Only the quorum gives a copy more access, so no repair finishes such a change."""
    team = Reference()
    operations = {'signer': 'sign', 'replicas': 'sign', 'secret': 'export'}
    changes = {}
    for kind, operation in operations.items():
        for change in 'unfreeze', 'restore', 'allow':
            name = f'{kind}-{change}'
            team.does('ann', 'key', *KEYS[kind], '--name', name, input='a secret')
            changes[name] = ['key', change, '--key', name, '--yes']
            if change == 'allow':
                changes[name] += ['--to', 'ben', '--op', operation]
    team.does('ann', 'key', 'freeze', '--key', '*-unfreeze', '--yes')
    with_approval(team, 'ann', 'key', 'delete', '--key', '*-restore', '--yes')
    constellation.stop(constellation.holders('signer-allow')[0])
    for words in changes.values():
        with_approval(team, 'ann', *words)
    team.does('ann', 'dev', 'up')
    found = problems(team)
    ok('the status says which change a vault has missed, and advises no repair',
       found and all('has missed' in piece['text'] and not piece['command'] for piece in found), found)
    wrong = {item['name'] for item in team.status()['items'] if item['verdict'] not in ('ok', 'suspended')}
    ok('that concerns every key', wrong == changes.keys(), wrong)
    done = said(team.at('ann', 'repair', '--all'))
    ok('a repair indeed finishes none of them', ' 0 repaired' in done, done)
    for words in changes.values():
        with_approval(team, 'ann', *words)
    ok('repeating the commands does', not problems(team), problems(team))


def earlier_shares():
    """An agent may reshare its own secret, but can neither freeze nor delete the old shares."""
    team = Reference()

    def is_noted(name):
        return any(name in piece['text'] and 'can still open it' in piece['text'] for piece in team.status()['advice'])

    for name in 'secret', 'unlinkable':
        team.does('agent1', 'key', *KEYS[name], '--name', name, input='a secret')
        ok(f'the status mentions no earlier shares of a new {name}', not is_noted(name))
        team.at('agent1', 'key', 'reshare', '--key', name)
        ok('it does after a reshare', is_noted(name), team.status()['advice'])
        command = re.search(r'`pleiad (key delete .*) --out FOLDER`', said(team.at('ann', 'repair', '--all')))[1]
        team.at('ann', *command.split(), '--out', name)
        team.does('ben', 'approval', 'sign', name, '--yes')
        team.does('ann', *command.split(), '--approval', name)
        os.remove(command.split()[-1])
        ok("the repair's advice removes them", not is_noted(name) and team.at('ann', 'repair', '--all').returncode == 0)
        ok('and the secret is intact', team.does('agent1', 'key', 'recover', '--key', name) == 'a secret')


def losses():
    deployment = SoleOwner() if sys.argv[1] == 'sole' else Reference()
    up = ['dev', 'up'] + ([] if sys.argv[1] == 'sole' else ['--team', '--no-maintainer'])
    items = set(make_items(deployment))
    constellation.replace(constellation.holders('signer')[3])
    awaits_vault(deployment)
    deployment.does('ann', *up)
    heals(deployment, items, 'after a replacement')
    deployment.does('ann', *up, '--drop', str(constellation.vaults()[constellation.holders('signer')[2]]['number']))
    lacks_vault(deployment, items, 'after a vault was dropped')
    deployment.does('ann', *up, '--add', '1')
    heals(deployment, items, 'after a vault was added')


play({'changes': missed_changes, 'shares': earlier_shares}.get(sys.argv[1], losses), end)
