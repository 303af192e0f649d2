#!/usr/bin/python3
"""Applications keep working while vaults are replaced. With --long, every vault is replaced in turn."""
import json
import os
import shutil
import sys

from harness.application import HELLO, Application
from harness.agents import PLEIAD, WAIT_S, Agent, end, ok, play, pleiad, read, run, write

# Without a deadline, a call gives up after an outage of four seconds, and a busy machine can take longer to restart.
PATIENT = '--deadline', str((WAIT_S - 5) * 1000)


def numbers():
    return {v['vault_id']: v['number'] for v in json.loads(pleiad('dev', 'status', '--json'))['vaults']}


def holders(name):
    return [v['vault_id'] for v in json.loads(read(f'.pleiad/keys/{name}.key'))['vaults']]


def successors():
    return {s['from']: s['to'] for s in json.loads(pleiad('vault', 'list', '--signed',
                                                          '--json'))['statement']['successors']}


def replace(lost):
    """Returns the id of the new vault."""
    before = numbers()
    pleiad('dev', 'up', '--replace', str(before[lost]))
    new, = set(numbers()) - set(before)
    ok('the new vault is the successor', successors().get(lost) == new and lost not in numbers(), successors())
    ok('and the old one is gone',
       not any(os.path.exists(f'.pleiad/{kind}-{before[lost]}') for kind in ('vault', 'machine')))
    return new


def repair():
    for command in 'repair', 'drill':
        done = run(PLEIAD, command, '--all')
        ok(f'{command} finds nothing left', done.returncode == 0, done.stdout + done.stderr)


def application_folder():
    """It has the anchor and the descriptors, and nothing that names a later vault."""
    os.mkdir('app', 0o700)
    for name in 'authority', 'keys', 'owner.pem':
        os.symlink(os.path.abspath('.pleiad/' + name), 'app/' + name)
    shutil.copy('.pleiad/anchor.json', '.')
    return ['--dir', 'app', '--anchor', 'anchor.json', '--as', 'owner']


def without_repair(sign):
    signature = pleiad(*sign)
    lost = holders('signer')[0]
    new = replace(lost)
    if '--long' in sys.argv:
        ok('the successor of a successor stands for the first vault', replace(new) == successors()[lost])
    ok('the other replicas sign', pleiad(*sign) == signature)
    ok('the other shares recover', pleiad('key', 'recover', '--key', 'db') == 'secret')
    run(PLEIAD, 'key', 'freeze', '--key', 'third')
    ok('the other replicas are frozen', 'STATE' in run(PLEIAD, 'mac', '--key', 'third', 'message').stderr)
    run(PLEIAD, 'key', 'unfreeze', '--key', 'third')
    ok('and unfrozen', pleiad('mac', '--key', 'third', '--json', 'message'))


def default_replicas():
    def count(name, *options):
        pleiad('key', 'create', '--type', 'ed25519', '--name', name, *options)
        n = len(holders(name))
        os.rename(f'.pleiad/keys/{name}.key', name + '.key')  # so that no repair looks for it
        return n

    def with_policy(name, **lifecycle):
        policy = json.loads(pleiad('key', 'attest', '--key', 'signer'))['policy']
        del policy['lifecycle']['replicas']
        policy['lifecycle'].update(lifecycle)
        return count(name, '--policy', write('policy.json', json.dumps(policy)))
    ok("the folder's default applies", len(holders('signer')) == 3 == with_policy('more', replicas=4))
    ok('but not to an explicit number or vault',
       count('one', '--replicas', '1') == 1 == count('placed', '--vault', holders('signer')[0]))
    ok('a policy can allow fewer', with_policy('fewer', replicas=2) == 2 and with_policy('unstated') == 3)
    ok('it cannot exceed the vaults', 'exceeds' in run(PLEIAD, 'dev', 'up', '--replicas', '5').stderr)
    write('.pleiad/replicas', 'three')
    done = run(PLEIAD, 'key', 'create', '--type', 'ed25519', '--name', 'none')
    ok('a damaged setting creates nothing', done.returncode and '/replicas must hold' in done.stderr, done.stderr)
    write('.pleiad/replicas', '\ufeff 3\r\n')


def test():
    pleiad('dev', 'up', '--sole-owner', '--threshold', '1', '--replicas', '3', *set(sys.argv) & {'--witnesses'})
    first = set(numbers())
    for name, kind in ('signer', 'ed25519'), ('data', 'aes256_gcm'):
        pleiad('key', 'create', '--type', kind, '--name', name)
    pleiad('key', 'create', '--type', 'hmac_sha256', '--name', 'third', '--replicas', '4')
    default_replicas()
    pleiad('key', 'split', '--name', 'db', '-k', '2', '-n', '4', input='secret')
    sign = ['sign', '--key', 'signer', '--format', 'jws', write('message', 'hello')]
    following = application_folder()
    applications = {"the owner's agent": Application(Agent('owner', *PATIENT)),
                    'an agent that follows the list': Application(Agent('follower', *PATIENT, *following))}
    applications["the owner's agent"].call('encrypt/made', plaintext=HELLO)
    ok('the agent creates keys with the default number of replicas', len(holders('made')) == 3)
    without_repair(sign)
    repair()
    for lost in first & set(numbers()) if '--long' in sys.argv else []:
        replace(lost)
        repair()
        pleiad(*sign, *following)
    for name, application in applications.items():
        ok(f'{name} fails no call', application.goes_on(), application.failures[:3])
        ok('and ends cleanly', application.end(), read(application.agent.log))
    ok('the first anchor still works', run(PLEIAD, *sign, *following).returncode == 0)


play(test, end)
