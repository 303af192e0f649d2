#!/usr/bin/python3
"""A team whose roster lists no TPMs replaces its TPM enrolment authority, with the production vault on software TPMs.

An application keeps an agent busy meanwhile, and the hosts are updated afterwards.
"""
import hashlib
import json
import os
import shutil
import subprocess

os.environ['VAULTD'] = os.path.abspath(os.environ['VAULTD'])
from harness.updates import all_serve, states  # noqa: E402

from harness.application import Application  # noqa: E402
from harness.desks import (PLEIAD, Agent, at, change, does, end, join, key_of, ok, play, pleiad, refused,  # noqa: E402
                           said, write)
from harness.tpm_host import Host, apply_without_lists  # noqa: E402
from harness.agents import must, start  # noqa: E402

QUORUM = '--sign-with', key_of('ben')
WITHDRAW = 'constellation', 'set', '--yes', '--withdraw-authority'
SIGNERS = ['signer', 'joint']


def roster():
    shown = json.loads(pleiad('team', 'show', '--json'))
    return shown.get('roster', shown)


def accepted():
    return sorted(profile['tee'] for profile in roster()['vault_profiles'])


def go_through(hosts, *options, **restart):
    """Runs `constellation update`, and restarts each host when it asks for that."""
    command = start(PLEIAD, 'constellation', 'update', '--wait', '120', *options, *QUORUM,
                    *(host.address for host in hosts), text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    lines = []
    for line in command.stdout:
        lines.append(line)
        for host in hosts:
            if f'reboot the host of {host.address} now' in line:
                host.restart(**restart)
    if command.wait():
        raise RuntimeError(''.join(lines))


def set_up():
    for admin in 'ben', 'cy':
        os.mkdir(admin, 0o700)
        pleiad('identity', 'new', '--no-passphrase', '--out', key_of(admin))
    pleiad('team', 'init', 'ann', '--no-passphrase', '--threshold', '1',
           *(f'--admin={admin}={key_of(admin)}.pub' for admin in ('ben', 'cy')))
    hosts = [Host(f'host{number}') for number in range(1, 5)]
    pleiad('constellation', 'add', '--yes', '--out', 'vaults.json', *(host.address for host in hosts))
    write('invitation.json', pleiad('team', 'invite'))
    join('ben')
    apply_without_lists('vaults.json')
    write('invitation.json', pleiad('team', 'invite'))
    for admin in 'ben', 'cy':
        join(admin)
    change('add', join('app'))
    shutil.copytree('app', 'absent')
    for purpose in 'signing', 'encryption':
        write(purpose, pleiad('policy', 'new', purpose, '--client', 'app'))
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'signer', '--policy', 'signing')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'joint', '--policy', 'signing', '--threshold', '2')
    pleiad('key', 'create', '--type', 'aes256_gcm', '--name', 'data', '--policy', 'encryption')
    pleiad('key', 'split', '--name', 'db', '-k', '2', '-n', '4', input='a secret')
    return hosts


def leaver(_):
    status = pleiad('status')
    ok('status names the authority, and no former keeper while no administrator has left',
       'whoever has the key of the TPM authority' in status and 'enrolment' not in status, status)
    done = at('ann', 'team', 'remove', 'cy', *QUORUM)
    ok('team remove names the steps', done.returncode == 0 and '--withdraw-authority tpm' in done.stderr, said(done))
    status = does('ben', 'status')
    ok('status names the authority and the leaver', 'authority tpm is older' in status and "cy's" in status, status)


def addition(_):
    refused('another administrator learns where the enrolment key is', at('ben', 'tpm', 'certify', '--self'),
            'the first host')
    refused('set needs something to do', at('ann', 'constellation', 'set'), 'roots/tpm')
    path = write('.pleiad/roots/tpm/next.pem', 'no certificate')
    refused('a damaged certificate is named', at('ann', 'constellation', 'set'), 'next.pem')
    pleiad('tpm', 'certify', '--self', '--dir', 'next', '--out', path)
    at('ann', 'constellation', 'set', '--yes', '--out', 'request.json')
    ok('one administrator adds no authority', accepted() == ['custom-tpm'])
    write('next.pub', must('openssl', 'x509', '-in', path, '-noout', '-pubkey'))
    spki = subprocess.check_output('openssl pkey -pubin -in next.pub -outform DER'.split())
    shown = said(at('ben', 'approval', 'sign', 'request.json', '--yes', '--out', 'signed.json'))
    ok('the signer sees its fingerprint, and what is frozen',
       hashlib.sha256(spki).hexdigest() in shown and 'freezes every key' in shown, shown)
    pleiad('team', 'apply', 'signed.json')
    pleiad('constellation', 'set')
    ok('the quorum does', accepted() == ['custom-next', 'custom-tpm'], accepted())


def move(hosts):
    go_through(hosts[:3], '--reboot', authority='next')
    before = roster()
    refused('an authority stays while a vault needs it', at('ann', *WITHDRAW, 'tpm', *QUORUM), hosts[3].address,
            'still needs')
    refused('an unknown authority is named', at('ann', *WITHDRAW, 'other', *QUORUM), 'no enrolment authority other')
    ok('neither changes the roster', roster() == before)
    does('ben', 'key', 'create', '--type', 'ed25519', '--name', 'between', '--threshold', '2')
    go_through(hosts[3:], '--reboot', authority='next')
    ok("a host's profile has the new name",
       json.loads(pleiad('tee', 'profile', env=hosts[0].env))['tee'] == 'custom-next')


def withdrawal(_):
    basis = roster()['basis']
    does('ben', *WITHDRAW, 'tpm', '--sign-with', key_of('ann'))
    ok('a folder without the new file withdraws the old authority', accepted() == ['custom-next'], accepted())
    ok('that is a new basis', roster()['basis'] != basis)
    ok('status names no former keeper any more', 'enrolment' not in pleiad('status'))
    before = roster()
    pleiad(*WITHDRAW, 'tpm', *QUORUM)
    refused('its file does not bring it back', at('ann', 'constellation', 'set', '--yes', *QUORUM), 'roots/tpm')
    ok('and repeating the withdrawal changes nothing', roster() == before)
    done = at('absent', 'sign', '--json', '--key', 'signer', 'signing')
    ok('a client that has missed all of it goes on', done.returncode == 0, said(done))
    shutil.rmtree('absent/roots')
    refused('but not one that trusts no enrolment authority', at('absent', 'sign', '--key', 'signer', 'signing'),
            'a root that is not trusted')


def outsider(hosts):
    spare = Host('spare')
    refused('a host under the withdrawn authority cannot join',
            at('ann', 'constellation', 'add', '--yes', spare.address, *QUORUM), 'has withdrawn')
    spare.restart('unknown')
    refused('nor can one under an unknown authority',
            at('ann', 'constellation', 'add', '--yes', spare.address, *QUORUM), 'UNTRUSTED_ROOT')
    spare.vault.terminate()
    hosts.append(spare)


def relapse(hosts):
    for authority, cause in ('.pleiad', 'PROFILE_TEE'), ('unknown', 'UNTRUSTED_ROOT'):
        hosts[1].restart(authority)
        refused(f'clients refuse a listed vault under the authority in {authority}', at('ben', 'status'), cause)
    hosts[1].restart('next')


def update(hosts):
    spare = hosts.pop()
    spare.next_build()
    go_through(hosts, '--build', write('next.profile', pleiad('tee', 'profile', env=spare.env)), updates=True)
    does('ben', 'key', 'rotate', '--key', 'data')
    does('ben', 'key', 'reshare', '--key', 'joint')
    ok('the split secret opens', pleiad('key', 'recover', '--key', 'db') == 'a secret')
    for command in ('drill', '--all'), ('audit', 'verify', '--key', 'signer'):
        done = at('ben', *command)
        ok(f'{command[0]} succeeds', done.returncode == 0, said(done))


def mistake(hosts):
    """A host gets another authority and another build at once."""
    host = hosts[0]
    pleiad('tpm', 'certify', '--self', '--dir', 'third', '--out', '.pleiad/roots/tpm/third.pem')
    pleiad('constellation', 'set', '--yes', *QUORUM)
    host.restart('third', updates=True)
    build = write('next.profile', pleiad('tee', 'profile', env=host.env))
    refused('it stays locked, and the remedy is named',
            at('ben', 'constellation', 'update', '--build', build, '--wait', '20', '--sign-with', key_of('ann')),
            'previous TPM certificate')
    host.restart('next')


def test():
    hosts = set_up()
    application = Application(Agent('agent', '--dir', 'app'), signers=SIGNERS)
    for step in leaver, addition, move, withdrawal, outsider, relapse, update, mistake:
        step(hosts)
        ok(f'{step.__name__}: all vaults serve', all_serve(), states())
        ok(f'{step.__name__}: the application has had no failed call', application.goes_on(),
           len(application.failures), *application.failures[:3])
        application.failures.clear()
    ok(f'the agent has served {application.rounds} rounds without a restart', application.end())


play(test, end)
