#!/usr/bin/env python3
"""A signer's summary leaves out no widening, for many changes of the sample policies and of random ones.

    summaries.py SUMMARY_DRIVER
"""
import copy
import glob
import json
import os
import random
import re
import subprocess
import sys

from changes import BASE, PAIRS, canonical, less
from world import Maker, b64u, key, named

HERE = os.path.dirname(os.path.abspath(__file__))
TEAM = key('77')
PIECES = {'passkey', 'oidc', 'ca', 'approvals', 'role', 'step_up', 'vault', 'staging', 'quotas', 'guard'}
SPKI = bytes.fromhex('302a300506032b6570032100d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a')
ROSTER = {'typ': 'pleiad-roster-1', 'name': 'acme', 'date': '2026-01-01T00:00:00Z', 'serial': 5, 'team': TEAM,
          'new_basis': False, 'basis': key('78'), 'previous': [key('79')], 'quorum': 1, 'replicas': 3,
          'members': [{'name': 'zoe', 'role': 'admin', 'key': b64u(SPKI)}], 'groups': [], 'passkeys': [],
          'policies': [], 'successors': [], 'vault_profiles': [], 'vaults': []}


def add_client(rng, p):
    """A member of this team or of another, whom a new rule, an old one or only a wildcard names."""
    p['principals'].setdefault('clients', {})['new'] = {'kind': 'team', 'member': 'zoe',
                                                        'team': rng.choice([TEAM, TEAM, key('88')])}
    if rng.random() < .5 or not p['operations']:
        p['operations'].append({'id': 'new', 'allow': ['export', 'describe'], 'to': ['clients/new']})
    elif rng.random() < .7:
        rng.choice(p['operations'])['to'].append('clients/new')


def add_to_rule(rng, p):
    for rule in rng.sample(p['operations'], min(1, len(p['operations']))):
        if rng.random() < .5:
            rule.get('allow', []).append(rng.choice(['export', 'audit', 'list', 'sign']))
        else:
            rule['to'].append(rng.choice(['clients/*', 'managers/*', 'owner/*', 'apps/*']))


def pairs(rng):
    for edit, _ in PAIRS.values():
        changed = copy.deepcopy(BASE)
        edit(changed)
        yield BASE, changed
    files = sorted(glob.glob(HERE + '/snapshots/*.json') + glob.glob(HERE + '/../../examples/*.json'))
    samples = [json.load(open(file)) for file in files if 'hostile' not in os.path.basename(file)]
    maker = Maker(rng, PIECES)
    for sample in samples * 4 + [maker.policy() for _ in range(600)]:
        was = {'profiles': {}, **sample, 'salt': BASE['salt']}
        changed = copy.deepcopy(was)
        for _ in range(rng.randint(1, 3)):
            rng.choice([less, add_client, add_to_rule])(rng, changed)
        yield was, changed
        yield changed, was


def update(was, now):
    return canonical({'owner': next(iter(was['principals']['owner']), ''), 'policy': now})


def people(p):
    return {f'{group}/{name}': who for group, members in p['principals'].items() for name, who in members.items()}


def rights(p, rule_id):
    """The principals and operations of an allow rule."""
    return {(who, op) for rule in p['operations'] if rule['id'] == rule_id for op in rule.get('allow', [])
            for who in named(people(p), rule['to']) if not who.startswith('platforms/')}


def tells(summary, p, rule_id, who, op):
    shown = 'zoe' if people(p)[who].get('team') == TEAM else who
    sentences = re.findall(rf'(?m)^  (.*) could then (.*) \(rule {re.escape(rule_id)}\)\.$', summary)
    return any(shown in re.split('[ ,]+', subject) and op in re.split('[ ,]+', ops) for subject, ops in sentences)


def is_in_plain_words(summary, was, now, pointer, display):
    """Only a rule's lists and a new member may be told so, and then with every right that is gained."""
    _, field, name, *rest = pointer.split('/') + ['']
    if field == 'operations' and rest[0] in ('', 'to', 'allow'):
        gained = [(name, *right) for right in rights(now, name) - rights(was, name)]
        condition = any(rule['id'] == name and 'when' in rule for rule in now['operations'])
        if not re.search(rf'{", if .*" * condition} \(rule {re.escape(name)}\)', summary):
            return False
    elif pointer == '/principals/clients/new' and people(now).get('clients/new', {}).get('team') == TEAM:
        gained = [(rule['id'], who, op) for rule in now['operations'] for who, op in rights(now, rule['id'])
                  if who == 'clients/new']
        # Everything else that the signed words say of the new member must be the subject of a rule.
        joins = display.split('Who joins is meant here:')[-1]
        if not gained or 'clients/new' in re.sub(r'\[[^]]*\] [^.]*? may ', '', joins):
            return False
    else:
        return False
    return all(tells(summary, now, *right) for right in gained)


def reworded(passage):
    """A signed passage as a person reads it."""
    passage = re.sub(r'^It WIDENS (\S*)\. Gone:', r'It removes \1, which may WIDEN access. The old policy says:',
                     passage)
    return passage.replace('each of which counts its own quotas',
                           'which divide its quotas (this number does not limit shares)')


def main():
    asked = list(pairs(random.Random(1)))
    lines = ''.join(f'{canonical(was)}\n{update(was, now)}\n' for was, now in asked)
    answers = subprocess.run([sys.argv[1], canonical({'proofs': [], 'roster': ROSTER})], input=lines, text=True,
                             stdout=subprocess.PIPE, check=True).stdout.splitlines()
    plain, signed, missing, invented = 0, 0, [], []
    for (was, now), answer in zip(asked, map(json.loads, answers)):
        if not answer:
            continue
        display, summary = answer[0]['display'], answer[1]
        passages = re.findall(r'(It WIDENS (/\S*)\.(?: .*?)??)(?= It WIDENS /| It takes | Who joins |$)', display)
        assert len(passages) == display.count('It WIDENS /'), display
        for passage, pointer in passages:
            if reworded(passage) in summary.replace('"', "'"):
                signed += 1
            elif is_in_plain_words(summary, was, now, pointer, display):
                plain += 1
            else:
                missing.append((pointer, display, summary))
        if not passages and 'could then' in summary:
            invented.append(summary)
    results = [(f'{signed} widenings appear in the signed words and {plain} in plain ones',
                signed > 200 and plain > 100 and len(answers) == len(asked), []),
               ('none is left out', not missing, missing[:1]),
               ('a change that only narrows gives nobody a right', not invented, invented[:1])]
    for number, (title, passed, examples) in enumerate(results, 1):
        print(f'{"ok" if passed else "not ok"} {number} - {title}', *(f'# {each!r}' for each in examples), sep='\n')
    print(f'1..{len(results)}')


main()
