#!/usr/bin/env python3
"""The state directory that the console of commit 8f3c2a0 stored still works, and a newer one is refused. TAP.

    console.py            opens 0.1.0/console.tar.gz
    console.py --write    wrote it, with the programs of that commit; never write it again
"""
import json
import os
import subprocess
import sys
import time
from pathlib import Path

from harness.consoles import PLEIAD, Console, ok, play, pleiad
from harness.console_user import PASSKEY, Administrator, must, states, until
from released import Folder

HERE = Path(__file__).resolve().parent
ARCHIVE = HERE / '0.1.0' / 'console.tar.gz'
OPTIONS = '--data-owners', 'data'
KEPT = 'home/console/principal.json', 'home/console/token', 'data/console.json'


def post(a, minutes):
    request = must('approval', 'request', '--op', 'sign', '--key', 'guarded', '--minutes', str(minutes), 'policy.json')
    return a.console.send('/inbox', request, a.console.token, Pleiad_From='builder')[1]


def write():
    must('dev', 'up', '--vaults', '1')
    must('identity', 'new', '--dir', 'ann')
    policy = json.loads(must('policy', 'new', 'signing', '--approver', 'ann'))
    policy['mutability']['narrow'] = policy['mutability']['profiles']
    Path('policy.json').write_text(json.dumps(policy))
    must('key', 'create', '--name', 'guarded', '--type', 'p256', '--policy', 'policy.json')
    must('key', 'create', '--name', 'plain', '--type', 'p256')
    a = Administrator(*OPTIONS)
    c = a.console
    m = {'session': a.session, 'link': must('console', '--invite', 'data-owner', '--name', 'dana'),
         'bob': c.sign_in(must('console', '--invite', 'approver', '--name', 'bob')),
         'waiting': post(a, 30), 'declined': post(a, 31), 'own': a.change('guarded', 'freeze')['id']}
    c.send('/api/passkeys', {'name': 'bob', 'credential_id': 'A' * 22, 'public_key': PASSKEY}, m['bob'])
    a.api(f'requests/{m["declined"]["id"]}/decline', {'reason': 'not today'})
    a.approve(m['waiting']['id'])
    a.api(f'requests/{m["waiting"]["id"]}/check', {})
    must('dev', 'down')
    a.change('plain', 'freeze')
    m |= {path: a.api(path) for path in ('requests', 'passkeys')}
    m |= {'shown': a.api(f'requests/{m["waiting"]["id"]}'), 'files': [Path(name).read_text() for name in KEPT]}
    c.stop()
    Path('manifest.json').write_text(json.dumps({'written': int(time.time()), **m}))
    subprocess.run(['tar', '--sparse', '--sort=name', '--owner=0', '--group=0', '--numeric-owner', '--exclude=*.log',
                    '-czf', ARCHIVE, 'home', 'ann', 'data', 'manifest.json'], check=True)


def contains(new, old):
    """Whether `new` has everything that `old` has, apart from the present time."""
    if isinstance(old, dict):
        return isinstance(new, dict) and all(name == 'now' or contains(new.get(name), old[name]) for name in old)
    if isinstance(old, list):
        return isinstance(new, list) and all(any(contains(other, item) for other in new) for item in old)
    return new == old


def check_records(m):
    a = Administrator(*OPTIONS)
    c, a.session, waiting = a.console, m['session'], m['waiting']
    ok([Path(name).read_text() for name in KEPT] == m['files'], "the console's keys and its token are the same")
    for path in 'requests', 'passkeys':
        ok(contains(a.api(path), m[path]), f'an old session reads the same {path}', a.api(path))
    ok(contains(a.api(f'requests/{waiting["id"]}'), m['shown']), 'a request has its signature and its check')
    ok(c.send('/api/session', None, m['bob'])[1]['name'] == 'bob', "an approver's session has its name")
    ok(c.send('/api/session', None, c.sign_in(m['link']))[1]['role'] == 'data-owner', 'an unused link works')
    ok('not today' in c.send(f'/inbox/{m["declined"]["id"]}', None, c.token)[1]['message'], 'a refusal has its reason')
    closed = c.send(f'/inbox/{waiting["id"]}', {'outcome': 'collected', 'receipt': waiting['receipt']}, c.token)
    ok(closed[0] == 200, "a sender's receipt closes its request", closed)
    ok(until(lambda: not a.unfinished()) and states('plain') == ['frozen'], 'an unfinished freeze is finished')
    ok(a.approve(m['own'])['state'] == 'done' and states('guarded') == ['frozen'],
       "the console's own request is approved and applied")
    c.stop()


def check_versions():
    def files():
        return {path: path.is_file() and path.read_bytes() for path in Path('home/console').rglob('*')}

    for text, said in ('{"pleiad_console_state":2}', 'has version 2'), ('{"pleiad_cons', 'is damaged'):
        Path('home/console/version').write_text(text)
        before = files()
        for options in ('--listen', '127.0.0.1:0'), ('--sign-out-all',):
            refused = pleiad('console', *options)
            ok(refused.returncode == 1 and said in refused.stderr and 'CONSOLE_STATE' in refused.stderr
               and files() == before, f'{options[0]} leaves a directory alone that {said}', refused.stderr)


def test():
    f = Folder(os.getcwd(), PLEIAD, str(ARCHIVE))
    f.set_age(60)
    os.environ.update(f.env)
    Console.address = f.address
    must('dev', 'up')
    check_records(f.manifest)
    check_versions()


play(write if sys.argv[1:] == ['--write'] else test)
