#!/usr/bin/python3
"""Peers open an updated vault, and nothing else. With --long: older copies, removed vaults, and kills."""
import glob
import os
import shutil
import signal
import subprocess
import sys

from harness.updates import REBOOT, accepted, all_serve, logged, new_build, states, status, update, vault

from harness.desks import (PLEIAD, Agent, at, b64u, change, does, end, found, http, key_of, ok, paused, play, pleiad,
                           read, refused, run, said, stop, until, vaults, write)
from harness.threshold_pair import Pair
from harness.application import Application
from harness.agents import events, free_port, start


def contents(*patterns):
    return {name: open(name, 'rb').read() for pattern in patterns for name in glob.glob(pattern)}


def released():
    return sum(len(logged(v['number'], 'part-released')) for v in vaults().values())


def keys_work(when):
    signature = pleiad('sign', '--key', 'signer', '--format', 'ssh', 'message')
    ok(f'{when}, the keys are the same',
       signature == read('signature') and pleiad('key', 'recover', '--key', 'db') == 'the secret')


def set_up():
    found('--witnesses', '--tee', 'sgx,sgx,sgx,snp')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'signer')
    pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'data')
    pleiad('key', 'split', '--name', 'db', '-k', '3', '-n', '4', input='the secret')
    write('signature', pleiad('sign', '--key', 'signer', '--format', 'ssh', write('message', 'text')))
    done = at('ann', 'audit', 'compare', '--key', 'signer')
    ok('the logs of replicas agree, although only one has the use', done.returncode == 0, said(done))
    ok('every vault has dealt its parts',
       [(v['opened_by'], v['parts']) for v in status()] == [('peers', 'current')] * 4,
       status())


def planned():
    joint = Pair('joint', '--threshold', '2') if '--long' in sys.argv else None
    before, old = contents('.pleiad/keys/*.key', '.pleiad/anchor.json'), accepted()
    ids, application = list(vaults()), Application(Agent('agent'))
    new = new_build()
    done = update('--build', 'next.profile', '--run', REBOOT, '--out', 'request.json', signer=None)
    ok('one administrator only writes a request, which names the build',
       new in done.stderr and 'updating' not in done.stderr and accepted() == old, said(done))
    does('ben', 'approval', 'sign', 'request.json', '--yes', '--out', 'signed.json')
    does('ben', 'team', 'apply', 'signed.json')
    done = update('--build', 'next.profile', '--run', f'{REBOOT} && kill -KILL $PPID', signer=None)
    ok('the update is killed after its first host', done.returncode == -signal.SIGKILL, said(done))
    done = update('--build', 'next.profile', '--run', REBOOT, signer=None)
    ok('repeated, it does the other three', done.returncode == 0 and done.stderr.count('updating') == 3, said(done))
    ok('the vaults keep their ids', [v['vault_id'] for v in status()] == ids and status()[0]['measurement'] == new)
    ok('peers opened each', all([e['by'] for e in logged(n, 'opened')] == ['peers'] for n in range(1, 5)))
    ok('no call has failed', application.goes_on() and application.end(), application.failures[:3])
    ok('no descriptor or anchor has changed', contents('.pleiad/keys/*.key', '.pleiad/anchor.json') == before)
    keys_work('afterwards')
    ok('one administrator has ended the previous builds', len(accepted()) == 2 and not old & accepted(), said(done))
    if joint:
        joint.is_healthy('threshold keys are the same too')
        joint.rotate()
        pleiad('key', 'reshare', '--key', joint.signer)
        joint.is_healthy('and the updated members rotate and reshare them')


def run_copy(directory, machine, program, endpoint=None, options=()):
    """Runs a copy of a vault's directory beside the constellation, and returns its process and log."""
    log = f'{directory}.log'
    with open(log, 'w') as out:
        process = start(PLEIAD, 'sim', 'run', '--as', 'vault', '--socket', f'.pleiad/machine-{machine}/simd.sock', '--',
                        program, '--dir', directory, '--listen', endpoint or f'127.0.0.1:{free_port()}',
                        '--workers', '1', '--collateral', '.pleiad/authority/collateral', *options, stderr=out)
    return process, log


def copy_of(number, name):
    with paused([vault(number)['vault_id']]):
        run('cp', '-a', '--sparse=always', f'.pleiad/vault-{number}', name)
    return name


def gets_nothing(name, directory, machine, program, code):
    before = released()
    process, log = run_copy(directory, machine, program)
    refusal = until(lambda: [e for e in events(read(log), 'part-refused') if e['code'] == code])
    process.terminate()
    ok(name, refusal and process.wait() == 0 and released() == before and not events(read(log), 'opened'), read(log))


def guards():
    current = read('.pleiad/program-vault')
    gets_nothing('a copy of the disk on another machine gets nothing', copy_of(1, 'moved'), 2, current,
                 'UNLOCK_MACHINE')
    gets_nothing('nor does the withdrawn build on the same machine', 'moved', 1, os.environ['VAULTD_SIM'],
                 'UNLOCK_BUILD')
    shutil.copy('first-root', 'moved/root.sealed')
    process, log = run_copy('moved', 1, os.environ['VAULTD_SIM'])
    ok('with its own sealed root, that build cannot read what was logged since',
       process.wait(30) == 1 and events(read(log), 'log') and not events(read(log), 'log-open'), read(log))


def surprise():
    new, before = new_build(), released()
    pleiad('dev', 'update', '2')
    until(lambda: [e for e in logged(2, 'part-refused') if e['code'] == 'UNLOCK_BUILD'])
    done = at('ann', 'constellation', 'status')
    ok('a host that was updated by surprise waits, and status says what to sign', done.returncode == 3
       and states()[1] == 'locked' and f'update --measurement {new}' in done.stderr and 'unverified' in done.stderr,
       said(done))
    keys_work('meanwhile')
    ok('its peers log that their witness is locked',
       until(lambda: any(e['code'] == 'VAULT_LOCKED' for n in (1, 3, 4) for e in logged(n, 'witness'))))
    request = http(vault(2)['endpoint'], '/v1/unlock')['request']
    holder = request['parts']['parts']['statement']['peers'][0]['holder']
    answer = http(vault(2)['endpoint'], '/v1/unlock/part', {'holder': holder, 'hybrid': False,
                                                            'sealed': b64u(os.urandom(80))}, 'POST')
    ok('it refuses an invented share', answer.get('code') == 'unlock-part', answer)
    refused('no other host is updated meanwhile', update('--reboot', '--run', REBOOT, wait=1), 'does not accept')
    done = update('--unverified', '--out', 'unverified.json', signer=None)
    ok('a request for its own measurement says that it is unverified', 'UNVERIFIED' in read('unverified.json'),
       said(done))
    ok('one administrator has opened nothing', states() == ['serving', 'locked', 'serving', 'serving']
       and released() == before)
    done = update('--measurement', new.upper(), vault(2)['endpoint'])
    ok('the quorum opens it', done.returncode == 0 and states() == ['serving'] * 4, said(done))
    return request


def altered_requests(request):
    """The request was genuine, and its build is accepted now."""
    def ask(**changes):
        return http(vault(1)['endpoint'], '/v1/unlock/request', {**request, **changes}, 'POST')
    ok('a replayed request gets a share that only the ended process could open', 'sealed' in ask(), ask())
    key = {**request['key'], 'statement': {**request['key']['statement'], 'public_key': b64u(os.urandom(32))}}
    ok('with another one-time key it gets none', ask(key=key).get('code') == 'unlock-request')
    parts = http(vault(3)['endpoint'], '/v1/unlock')['parts']
    ok("nor with another vault's parts", ask(parts=parts).get('code') == 'unlock-request')
    statement = {**request['parts']['parts']['statement'], 'machine': parts['parts']['statement']['machine']}
    forged = {**request['parts'], 'parts': {**request['parts']['parts'], 'statement': statement}}
    ok('nor with altered parts', ask(parts=forged).get('code') == 'unlock-parts')


def two_at_once():
    before = released()
    for number in 1, 3:
        os.rename(f'.pleiad/vault-{number}/root.sealed', f'sealed-{number}')
        write(f'.pleiad/vault-{number}/root.sealed', os.urandom(240))
    for number in 1, 3:
        stop(vault(number)['vault_id'])
    pleiad('dev', 'up')
    done = at('ann', 'constellation', 'status')
    ok('peers never open two vaults of four', states()[::2] == ['locked'] * 2 and 'no custodians' in done.stderr
       and until(lambda: states()[1] == 'waiting') and not logged(1, 'opened')[1:], said(done), released() - before)
    stop(vault(1)['vault_id'])
    os.rename('sealed-1', '.pleiad/vault-1/root.sealed')
    pleiad('dev', 'up')
    ok('with one of them back, they open the other, whose sealed root is damaged', all_serve(), states())
    keys_work('then')


# strace counts each system call by itself.
RENAMES = {'the resealed root': ('renameat', 1), 'the renewed root': ('renameat', 2),
           'the parts': ('rename', 1), 'the new segment': ('renameat', 3)}


def kill_at_rename(call, count):
    """Whether vault 1 was killed at this rename after it was opened."""
    new_build()
    pleiad('dev', 'update', '1')
    tracer = start('strace', '-f', '-o', '/dev/null', '-e', 'trace=/^rename', '-e',
                   f'inject={call}:signal=KILL:when={count}', '-p', str(vault(1)['vault_pid']),
                   stderr=subprocess.PIPE)
    if b'attached' not in tracer.stderr.readline():
        return None
    update('--build', 'next.profile', vault(1)['endpoint'], wait=0)
    killed = until(lambda: not vault(1)['vault_pid'] or states()[0] == 'serving') and not vault(1)['vault_pid']
    tracer.terminate()
    return killed


def kills():
    if not shutil.which('strace'):
        return ok('a vault is killed while it is opened # SKIP strace is not installed', True)
    for what, rename in RENAMES.items():
        killed = kill_at_rename(*rename)
        if killed is None:
            update('--build', 'next.profile', vault(1)['endpoint'])
            return ok('a vault is killed while it is opened # SKIP this user cannot trace it', True)
        new_build()
        pleiad('dev', 'update', '1')
        done = update('--build', 'next.profile', vault(1)['endpoint'])
        ok(f'killed at the rename of {what}, it survives the next update too',
           killed and done.returncode == 0, killed, said(done))
    keys_work('after the kills')


def rolled_back():
    """The host keeps the log from before Cy left, and combines it with a later root."""
    copy_of(3, 'older')
    change('remove', 'cy')
    until(lambda: contents('.pleiad/vault-3/root.sealed') != contents('older/root.sealed'))
    stop(vault(3)['vault_id'])
    pleiad('dev', 'up')
    for name in 'root.sealed', 'root.parts':
        shutil.copy(f'.pleiad/vault-3/{name}', 'older')
    before = contents('older/root.parts')
    process, log = run_copy('older', 3, read('.pleiad/program-3'))
    until(lambda: process.poll() is not None)
    process.terminate()
    process.wait()
    ok("a newer root is not dealt under an older roster, whose log lacks that generation's snapshot",
       'GENERATION_SNAPSHOT' in read(log) and contents('older/root.parts') == before, read(log))


def replaced():
    copy_of(2, 'removed')
    erase = '--erase', vault(2)['vault_id']
    pleiad('dev', 'up', '--drop', '2', '--add', '1', '--sign-with', key_of('ben'))
    ok('after a replacement, the parts follow the roster', until(lambda: {v['parts'] for v in status()} == {'current'}))
    start(os.environ['SIMD'], '--dir', '.pleiad/machine-2', '--authority', '.pleiad/authority',
          stderr=subprocess.DEVNULL)
    until(lambda: os.path.exists('.pleiad/machine-2/simd.sock'))
    write('removed/root.sealed', os.urandom(240))
    gets_nothing('a vault that has left the roster gets nothing', 'removed', 2, read('.pleiad/program-vault'),
                 'UNLOCK_UNLISTED')
    process, log = run_copy('removed', 2, read('.pleiad/program-vault'))
    ok('it learns that it is retired', until(lambda: events(read(log), 'retires')), read(log))
    process.terminate()
    ok('which erases nothing', process.wait() == 0 and os.path.exists('removed/root.parts'), read(log))
    process, log = run_copy('removed', 2, read('.pleiad/program-vault'), options=erase)
    ok('until its host asks for that', process.wait(60) == 0 and events(read(log), 'retired') and
       not os.path.exists('removed/root.parts'), read(log))
    new_build()
    done = update('--build', 'next.profile', '--run', REBOOT)
    ok('the new vault helps to open the others', done.returncode == 0 and len(logged(5, 'part-released')) >= 3,
       said(done))


def wrong_disk():
    endpoint = vault(3)['endpoint']
    copy_of(1, 'swapped')
    stop(vault(3)['vault_id'])
    process, log = run_copy('swapped', 3, read('.pleiad/program-vault'), endpoint)
    until(lambda: events(read(log), 'locked'))
    done = at('ann', 'constellation', 'status')
    ok("a host with another vault's disk is not shown as a locked member",
       'unreachable [VAULT_OTHER]' in done.stdout and 'the disk' in done.stderr, said(done))
    pleiad('constellation', 'init', '--dir', 'enroller')
    pleiad('image', 'settings', '--dir', 'enroller')
    done = at('ann', 'image', 'enrol', '--dir', 'enroller', '--fingerprint', '00' * 32, endpoint)
    ok('`image enrol` reports a locked vault', 'is locked' in done.stderr, said(done))
    process.terminate()
    process.wait()
    pleiad('dev', 'up')
    all_serve()


def test():
    set_up()
    shutil.copy('.pleiad/vault-1/root.sealed', 'first-root')
    planned()
    guards()
    altered_requests(surprise())
    if '--long' not in sys.argv:
        return
    wrong_disk()
    two_at_once()
    kills()
    done = update('--build', 'next.profile', '--run', REBOOT)
    ok('the other hosts follow', done.returncode == 0, said(done))
    write('.pleiad/program-3', read('.pleiad/program-vault'))
    rolled_back()
    os.remove('.pleiad/program-3')
    replaced()


play(test, end)
