#!/usr/bin/python3
"""Threads of one application create the same secret or key, under a seccomp filter that lacks the calls that Gramine
lacks. Gramine itself does not run here. The test starts this file again as that application."""
import errno
import itertools
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness.seccomp import fail_call

ROUNDS, THREADS = 8, 3
GET_DUMPABLE = 3


def lose_calls():
    for name in 'flock', 'link', 'linkat', 'renameat2':
        fail_call(name, errno.ENOSYS)
    # The library recognises Gramine by this prctl. The simulated TEE needs the others.
    fail_call('prctl', errno.ENOSYS, GET_DUMPABLE)


def application(folder, anchor):
    def race(create, step):
        def one(thread):
            time.sleep(thread * step * 0.003)
            try:
                return create() or 'created'
            except pleiad.Error as error:
                return error.code
        with ThreadPoolExecutor(THREADS) as pool:
            return sorted(pool.map(one, range(THREADS)))

    def create_secret(name, policy, arrivals):
        """With `arrivals`, all threads but the first begin while its split is under way."""
        is_late, deadline = arrivals and next(arrivals), time.monotonic() + 60
        while is_late and not any(os.path.exists(f'{folder}/keys/{name}.key{end}') for end in ('.journal', '')):
            assert time.monotonic() < deadline, 'the first thread has not begun'
            time.sleep(0.0005)
        return client.create_secret(name, b'value', grant=policy)

    def recovered(name):
        try:
            return client.recover_secret(name).decode()
        except pleiad.Error as error:
            return error.code

    def public(key):
        return key.public_key().decode()

    lose_calls()
    import pleiad
    with pleiad.Client(folder, anchor=anchor, attested=True, simulated=True, parallel_secrets=THREADS) as client:
        with open('secret.json') as secret, open('key.json') as key:
            secret_policy, key_policy = secret.read(), key.read()
        for n in range(ROUNDS):
            arrivals = itertools.count() if n % 2 else None
            print(json.dumps({
                'secret': race(lambda: create_secret(f's{n}', secret_policy, arrivals), n),
                'value': recovered(f's{n}'),
                'key': race(lambda: public(client.create_key(f'k{n}', 'ed25519', grant=key_policy)), n),
                'stored': public(client.open_key(f'k{n}'))}))


def test():
    team = Reference()
    os.environ.update(LD_LIBRARY_PATH=os.path.dirname(os.environ['LIBRARY']),
                      PYTHONPATH=os.path.join(os.path.dirname(SELF), '../../../sdk/python'))
    app = '--as', 'threads', '--measured', ANCHOR, '--', sys.executable, SELF, HOME + '/app', ANCHOR
    profile = write('profile', team.does('ann', 'sim', 'measure', '--run', *app))
    for name, kind in ('secret', 'secret'), ('key', 'signing'):
        policy = write(name + '.json', team.does('ann', 'policy', 'new', kind, '--app', 'threads=' + profile))
        team.does('ann', 'team', 'add', '--policy', policy, 'threads-' + name, *team.quorum())
    rounds = [json.loads(line) for line in team.does('ann', 'sim', 'run', *app).splitlines()]
    ok('every round has run', len(rounds) == ROUNDS, rounds)
    ok('one thread creates each secret, and the others are told that its name is taken',
       all(r['secret'] == ['NAME_TAKEN'] * (THREADS - 1) + ['created'] for r in rounds),
       [r['secret'] for r in rounds])
    ok('all threads get the one key that is stored', all(r['key'] == [r['stored']] * THREADS for r in rounds), rounds)
    ok('each secret can be recovered', all(r['value'] == 'value' for r in rounds), rounds)


SELF = os.path.abspath(__file__)
if sys.argv[1:]:
    application(*sys.argv[1:])
else:
    from harness.reference import ANCHOR, HOME, Reference, end, ok, play, write
    play(test, end)
