#!/usr/bin/python3
"""A random history of a typed key and a split secret, with the real programs. Commands are killed at random
moments, while vaults stop, return and are replaced. Usage: histories.py STEPS [SEED]

The keys belong to a sole owner. The lifetime test has the histories of a team."""
import json
import random
import sys
from base64 import urlsafe_b64decode

from harness.constellation import (PLEIAD, copies, end, holders, ok, play, pleiad, replace, run, said, stop,
                                   stray_files, vaults, write)
from harness.killing import CHANGES, MESSAGES, can_kill, kill

STEPS = int(sys.argv[1])
SEED = int(sys.argv[2]) if len(sys.argv) > 2 else 1
dice = random.Random(SEED)
history = []


def command(*args):
    """Runs it, and sometimes kills it before a change of a file or after a message."""
    moments = [1, 2, 3, 4, 6, 9, 14, 20, 28]
    fault = kill(dice.choice([CHANGES, MESSAGES]), dice.choice(moments)) if dice.random() < 0.5 else {}
    done = run(PLEIAD, *args, env=fault)
    history.append(f'{" ".join(args)} {fault}: {done.returncode} {said(done)[-200:]!r}')
    return done.returncode


class Key:
    """What the owner may rely on, given the commands that have answered."""

    def __init__(self, name):
        self.name, self.frozen, self.rules, self.move = name, False, 0, None
        self.policy = json.loads(pleiad('policy', 'render', '--key', name, '--json'))[0]['policy']
        self.asked = 0

    def freeze(self):
        self.frozen |= command('key', 'freeze', '--key', self.name) in (0, 3)

    def unfreeze(self):
        self.frozen = False
        command('key', 'unfreeze', '--key', self.name)

    def policies(self):
        shown = run(PLEIAD, 'policy', 'render', '--key', self.name, '--json').stdout
        return [v['policy'] for v in json.loads(shown or '[]') if v.get('policy')]

    def set_policy(self):
        """Each policy has one rule more than the one before."""
        policy = dict((self.policies() or [self.policy])[0])
        self.asked += 1
        policy['operations'] = self.policy['operations'] + [
            {'id': f'rule{i}', 'allow': ['describe'], 'to': ['owner/*']} for i in range(self.asked)]
        if command('policy', 'set', '--yes', '--key', self.name, write('policy.json', json.dumps(policy))) == 0:
            self.rules = self.asked

    def hand_over(self):
        listed = sorted(vaults(), key=lambda v: vaults()[v]['number'])
        source = dice.choice(holders(self.name))
        command('key', 'hand-over', '--key', self.name, '--from', source,
                '--to', dice.choice([v for v in listed if v not in holders(self.name)]))

    def check_repaired(self):
        """What a repair that leaves nothing promises."""
        held = copies(self.name)
        states = {v['state'] for v in held}
        rules = {len(p['operations']) - len(self.policy['operations']) for p in self.policies()}
        return (len(held) == 3 and set(holders(self.name)) <= set(vaults()) and len(states) == 1
                and (states == {'frozen'} or not self.frozen) and len(rules) == 1 and min(rules) >= self.rules)


class Typed(Key):
    def __init__(self):
        pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'data', '--replicas', '3')
        super().__init__('data')
        self.version, self.rotations, self.blobs = 1, 0, {}

    def rotate(self):
        self.rotations += 1
        command('key', 'rotate', '--key', self.name)

    def use(self):
        text = f'text {len(history)}'
        done = run(PLEIAD, 'wrap', '--key', self.name, '--deadline', '300', '--json', input=text)
        if done.returncode == 0:
            blob = json.loads(done.stdout)
            self.blobs[text] = blob
            self.version = max(self.version, blob['version'])
        return done.returncode == 0

    def check_repaired(self):
        versions = {v['version'] for v in copies(self.name)}
        return super().check_repaired() and len(versions) == 1 and self.version <= min(versions) <= 1 + self.rotations


class Secret(Key):
    def __init__(self):
        pleiad('key', 'split', '--name', 'secret', '-k', '2', '-n', '3', input='the secret')
        super().__init__('secret')

    def use(self):
        return run(PLEIAD, 'key', 'recover', '--key', self.name, '--deadline', '300').stdout == 'the secret'


def disturb(keys):
    """Only a vault that no key needs is lost for good."""
    victim = dice.choice(holders(dice.choice(keys).name))
    is_whole = all(set(holders(key.name)) <= set(vaults()) for key in keys)
    event = dice.choice(['stop', 'stop', 'return', 'return', 'replace' if is_whole else 'return'])
    history.append(f'{event} {victim[:8]}')
    if event == 'stop' and victim in vaults():
        stop(victim)
    elif event == 'replace':
        replace(victim)
    else:
        pleiad('dev', 'up')


def repair(key):
    if command('repair', '--key', key.name) == 0:
        ok(f'step {len(history)}: a repair that leaves nothing has given {key.name} all that was acknowledged',
           key.check_repaired(), *history[-12:], copies(key.name))


def settle(key):
    """What a person does at the end: the key is to be active, and under the last policy."""
    run(PLEIAD, 'repair', '--key', key.name)
    key.frozen = False
    run(PLEIAD, 'key', 'unfreeze', '--key', key.name)
    done = run(PLEIAD, 'repair', '--key', key.name)
    if 'policy set' in done.stdout:  # it fails at the successor of a lost vault, which has no copy yet
        run(PLEIAD, 'policy', 'set', '--yes', '--key', key.name, write('policy.json', json.dumps(
            max(key.policies(), key=lambda p: len(p['operations'])))))
        done = run(PLEIAD, 'repair', '--key', key.name)
    ok(f'in the end {key.name} is whole', done.returncode == 0 and key.check_repaired() and key.use(),
       *history[-30:], said(done))


def test():
    if not can_kill('a random history', ok):
        return
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '-n', '5')
    data, secret = keys = Typed(), Secret()
    for _ in range(STEPS):
        key = dice.choice([data, data, secret])
        dice.choice([key.freeze, key.unfreeze, key.unfreeze, key.set_policy, key.hand_over, data.rotate, data.rotate,
                     lambda: disturb(keys), lambda: disturb(keys), lambda key=key: repair(key),
                     lambda key=key: repair(key)])()
        data.use()
    pleiad('dev', 'up')
    for key in keys:
        settle(key)
    for vault in holders('data')[1:]:
        stop(vault)
    opened = {text: run(PLEIAD, 'unwrap', '--key', 'data', write('blob', urlsafe_b64decode(blob['blob'] + '=='))).stdout
              for text, blob in data.blobs.items()}
    ok('one replica opens all that was ever wrapped', opened and all(a == b for a, b in opened.items()), opened)
    pleiad('dev', 'up')
    stray = stray_files()
    ok('no stray file is left', not stray, stray)
    for key in keys:
        pleiad('key', 'delete', '--key', key.name)
        pleiad('key', 'destroy', '--yes', '--key', key.name)
    left = json.loads(pleiad('key', 'list', '--json'))
    ok('no vault has a copy after the destruction', not left, *history[-30:], left)


print(f'# seed {SEED}')
play(test, end)
