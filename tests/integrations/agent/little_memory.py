#!/usr/bin/env python3
"""A pod's commands work where little memory can be locked, unless there is unencrypted swap. A vault refuses."""
import base64
import json
import os
import signal

from harness.reference import HOME, PLEIAD, Reference, end, ok, play, read, until, write
from harness.agents import AGENT, run


def limited(kib):
    """Root is above the limit while it has CAP_IPC_LOCK."""
    unprivileged = ('setpriv', '--bounding-set=-ipc_lock', '--inh-caps=-ipc_lock') if os.geteuid() == 0 else ()
    return 'prlimit', f'--memlock={kib * 1024}', *unprivileged


def serves(agent, name):
    secret = {'a': base64.b64encode(os.urandom(60000)).decode()}
    agent.http('PUT', '/v1/secret/data/' + name, json.dumps({'data': secret}))
    return (agent.http('GET', '/v1/secret/data/' + name)[1].get('data', {}).get('data') == secret
            and agent.put('encrypt/' + name, plaintext='aGk=')[0] == 200)


def pod(team, kib):
    done = run(*limited(kib), PLEIAD, 'join', '--no-passphrase', '--json', '--dir', f'pod{kib}', 'invitation.json')
    ok(f'{kib} KiB: a pod joins', done.returncode == 0 and json.loads(done.stdout), done)
    agent = team.agent('agent1', command=(*limited(kib), AGENT))
    ok(f'{kib} KiB: the agent serves a key and a large secret', serves(agent, f'before{kib}'), read(agent.log))
    agent.process.send_signal(signal.SIGHUP)
    ok(f'{kib} KiB: also after a reload', until(lambda: agent.events('reloaded')) and serves(agent, f'after{kib}'))
    ok(f'{kib} KiB: it ends cleanly, and its log is all JSON',
       agent.stop() and all(json.loads(line) for line in read(agent.log).splitlines()), read(agent.log))


def with_swap():
    if run('unshare', '-m', 'true').returncode:
        return ok('unencrypted swap # SKIP nothing can be mounted here', True)
    swaps = write('swaps', 'Filename Type\n/dev/unencrypted partition\n')
    machine = 'unshare', '-m', 'sh', '-ec', 'mount --bind $0 /proc/swaps; mount -t tmpfs none /sys/fs; exec "$@"', swaps
    done = run(*machine, *limited(0), PLEIAD, 'identity', 'new', '--out', 'swapped.pem')
    ok('with unencrypted swap, a command that cannot lock memory makes no key',
       'MEMLOCK' in done.stderr and not os.path.exists('swapped.pem'), done)
    done = run(*machine, *limited(8192), PLEIAD, 'identity', 'new', '--out', 'locked.pem')
    ok('and one that can does', done.returncode == 0, done)


def test():
    team = Reference()
    write('invitation.json', team.does('ann', 'team', 'invite'))
    for kib in 8192, 64, 0:
        pod(team, kib)
    with_swap()
    done = run(*limited(64), PLEIAD, 'sim', 'run', '--socket', HOME + '/machine-0/simd.sock', '--as', 'vault', '--',
               os.environ['VAULTD'], '--dir', 'vault', '--listen', '127.0.0.1:0', '--operator', '11' * 32)
    ok('a vault refuses to start', done.returncode and 'MEMLOCK' in done.stderr, done)


play(test, end)
