#!/usr/bin/python3
"""Secrets and keys change while a backup is taken, and everything is restored from it.

    writes.py          at chosen steps of the backup
    writes.py --load   all the time
"""
import contextlib
import itertools
import json
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from harness.disaster import (BEN, HOME, ann, backup, binary, create, deploy, desks, end, fresh_desk, lose, ok, play,
                              pleiad, recover, recovers, refused, said, signature, split, stop, untouched, vaults,
                              verify)
from harness.reference import PLEIAD, Agent, policy
from stepped import once, take

SIZES = {'kv/small': 1, 'kv/large': 700_000}
RESHARE = 'key', 'reshare', '--key', 'secret'
numbers = itertools.count(1)
latest = {}


def start_agent():
    return Agent(f'run-{next(numbers)}', '--dir', HOME + '/agent1', '--kv', 'kv', '--kv-policy', policy('kv'))


def send(agent, route, **body):
    status, answer = agent.http('PUT', '/v1/' + route, json.dumps(body))
    assert status in (200, 204), (route, status, answer)


def overwrite(agent, *paths):
    for path in paths or SIZES:
        number = next(numbers)
        send(agent, path.replace('/', '/data/'), data={'number': number, 'fill': 'x' * SIZES[path]})
        latest[path] = number


def number_in(agent, path):
    status, answer = agent.http('GET', '/v1/' + path.replace('/', '/data/'))
    data = answer['data']['data'] if status == 200 else {}
    return data['number'] if data.get('fill') == 'x' * SIZES[path] else 0


def populate():
    agent = start_agent()
    send(agent, 'kv/config', max_versions=1)
    overwrite(agent)
    create('replicated', 'aes256_gcm', '--replicas', '3')
    create('joint', 'aes256_gcm', '--threshold', '2')
    create('signer', 'ed25519', '--threshold', '2')
    split('secret')
    return agent


def change_keys():
    pleiad('key', 'rotate', '--key', 'replicated')
    pleiad('key', 'rotate', '--key', 'joint', '--fresh')
    pleiad('key', 'reshare', '--key', 'signer')
    pleiad(*RESHARE)


def wrap():
    return {name: binary('wrap', '--key', name, data=b'text') for name in ('replicated', 'joint')}


def in_steps(agent):
    def hot():
        overwrite(agent, 'kv/small')

    def everything():
        change_keys()
        create('later')
        overwrite(agent)

    good = take('outrun').good
    taken = take('outrun', keep=1, late_changes=hot, keys=hot)
    ok('a secret that outruns every attempt is named', taken.error == 'BACKUP_INCOMPLETE' and
       'kv/small' in taken.detail and taken.steps.count('keys') == 8, taken)
    ok('that backup is not uploaded, and the good one stays', 'stored' not in taken.steps and taken.good == good, taken)
    refused('anybody can see that it is incomplete', verify('outrun'), 'BACKUP_INCOMPLETE')
    done = ann('constellation', 'backup', '--verify', 'outrun')
    ok('and a member sees what it lacks', done.returncode == 1 and done.stderr.count('this backup') == 1 and
       'cannot restore kv/small: it kept changing' in done.stderr, said(done))

    taken = take(late_first=everything, late_changes=once(hot), keys=lambda: pleiad(*RESHARE))
    ok('a backup follows keys and secrets that change after most vaults were read', taken.error == 'OK', taken)
    shown = pleiad('constellation', 'backup', '--verify', '--verbose', 'backups')
    ok('its index has the new versions', all(f'  {name}  version {version}\n' in shown for name, version in [
        ('replicated', 2), ('joint', 2), ('later', 1), ('kv/large', 2)]), shown)
    return dict(latest), wrap()


def under_load(agent):
    def repeat(action, *args):
        while not ended.is_set():
            with contextlib.suppress(TimeoutError):  # the writers compete for the processors
                action(*args)

    blobs, ended = wrap(), threading.Event()
    with ThreadPoolExecutor(len(SIZES) + 1) as pool:
        writers = [pool.submit(repeat, overwrite, agent, path) for path in SIZES] + [pool.submit(repeat, change_keys)]
        try:
            for _ in range(2):
                before = dict(latest)
                # In the agent's session, Linux would give it little processor time.
                done = subprocess.run([PLEIAD, 'constellation', 'backup', 'backups', '--dir', HOME + '/ben'],
                                      capture_output=True, text=True, start_new_session=True)
                ok('a backup under load lacks nothing', done.returncode == 0 and 'cannot restore' not in done.stderr,
                   said(done))
        finally:
            ended.set()
    for writer in writers:
        writer.result()
    return before, blobs


def test():
    dee, eli, _ = deploy()
    agent = populate()
    laptop, load = fresh_desk('laptop'), '--load' in sys.argv
    at_least, blobs = (under_load if load else in_steps)(agent)
    done = ann('constellation', 'backup', '--rehearse', 'backups')
    ok('the vaults rehearse it', done.returncode == 0, said(done))
    agent.stop()

    lose(list(vaults()), dee, eli)
    if not load:
        refused('an incomplete backup is not restored unawares', recover(dee, 'outrun'), 'lacks items', '--force')
        ok('so the successors can still take another', untouched())
    for custodian in dee, eli:
        recover(custodian).check_returncode()
    for vault_id in vaults():  # they replay the entries that replace a key's earlier copy
        stop(vault_id)
    pleiad('dev', 'up')
    desks.does(fresh_desk(laptop), 'constellation', 'confirm', *BEN)
    agent = start_agent()
    for path, number in at_least.items():
        ok(f'{path} is restored', number_in(agent, path) >= number)
    for name, blob in blobs.items():
        ok(f'so is {name}', binary('unwrap', '--key', name, '--dir', laptop, data=blob) == b'text')
    ok('and what was reshared', recovers('secret', laptop) and signature('signer', laptop))
    if not load:
        ok('or created', signature('later', laptop))
        ok('the restored vaults have a complete backup too', verify(backup('again')).returncode == 0)


play(test, end)
