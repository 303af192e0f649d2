#!/usr/bin/python3
"""Each policy in examples/ governs a key of the reference deployment, with only its placeholders filled in."""
import json
import time
from pathlib import Path

from harness.reference import ANCHOR, PLEIAD, Build, Reference, end, ok, play, refused, said, works, write

EXAMPLES = Path(__file__).resolve().parents[3] / 'examples'
BUILD = Build('example')
NEEDS_APPROVAL = {'disk-passkey-approval', 'disk-two-vendors', 'release-enclave'}


def fill(team, path):
    """Writes the example with this deployment's build, and with a contract that runs until next year."""
    year = time.gmtime().tm_year
    text = path.read_text()
    if path.stem == 'contractor':
        text = text.replace('2026-03', f'{year - 1}-03').replace('2026-', f'{year + 1}-')
    policy = json.loads(text)
    profile = json.loads(team.does('ann', 'sim', 'measure', '--as', BUILD, '--measured', ANCHOR, '--', PLEIAD))
    for name in policy.get('profiles', ()):
        policy['profiles'][name] = profile
    policy.setdefault('lifecycle', {}).setdefault('recoverable', False)
    return policy, write(path.name, json.dumps(policy))


def signs(policy):
    return any('sign' in rule.get('allow', ()) for rule in policy['operations'])


def approve(team, name, file, *options):
    return team.at('ann', 'team', 'add', '--policy', file, name, *team.quorum(), *options)


def for_application(team, name, policy, file):
    confirmation = ('--auto-migrate',) * (name == 'disk-released')
    if confirmation:
        refused('automatic promotion needs confirmation', approve(team, name, file), 'add --auto-migrate')
    approve(team, name, file, *confirmation).check_returncode()
    create = ('create', '--type', 'ed25519') if signs(policy) else ('split', '--generate', '32')
    works(f'the application creates a key under {name}',
          team.at(BUILD, 'key', *create, '--name', name, '--grant', file))
    use = ('sign', '--json') if signs(policy) else ('key', 'recover')
    done = team.at(BUILD, *use, '--key', name, input='text')
    if name in NEEDS_APPROVAL:
        refused('and needs an approval to use it', done, 'approv')
    else:
        works('and uses it', done)


def for_people(team, name, policy, file):
    create = ('create', '--type', 'ed25519', '--threshold', '1') if signs(policy) else ('split',)
    team.does('ann', 'key', *create, '--name', name, input='secret')
    command = 'policy', 'set', '--yes', '--key', name, file
    works(f'the quorum gives a key the policy {name}', team.at('ann', *command, *team.approval('ann', *command)))
    done = team.at('ann', *(('sign', '--json') if signs(policy) else ('key', 'recover')), '--key', name, input='text')
    ok('which then keeps its creator from using it', done.returncode == 1, said(done))


def test():
    team = Reference()
    for path in sorted(EXAMPLES.glob('*.json')):
        policy, file = fill(team, path)
        if path.stem == 'unextractable':  # unextractable.py takes it through sealed vaults
            refused('the policy for sealed vaults is refused',
                    team.at('ann', 'key', 'create', '--type', 'p256', '--name', 'fixed', '--policy', file),
                    'use a sealed vault')
        elif len(policy['principals']['owner']) > 1:
            ok('only one example has several owners', path.stem == 'disk-two-of-three-owners')
            refused("a team's quorum takes their place", approve(team, path.stem, file), "the policy's only owner")
        else:
            (for_application if 'apps' in policy['principals'] else for_people)(team, path.stem, policy, file)


play(test, end)
