#!/usr/bin/python3
"""`constellation add --ssh` on hosts with swtpm and sshd: what it refuses, what it keeps, and how it is repeated."""
import json
import os

from harness import hosts

hosts.isolate()
from harness.agents import events  # noqa: E402
from harness.desks import at, end, ok, play, pleiad, read, refused, said, write  # noqa: E402
from harness.hosts import journal, make_site, must, on  # noqa: E402
from harness.updates import all_serve, status  # noqa: E402

FOUR = ['host1', 'host2', 'host3', 'host4']


def add(*args):
    return at('ann', 'constellation', 'add', '--ssh', '--yes', *args)


def roster():
    return json.loads(pleiad('team', 'show', '--json'))['roster']


def identity(host):
    """What must outlast any --ssh: the certificate, the settings and the vault's root."""
    return must(f'cat {host}/etc/pleiad/{{tpm.pem,vaultd.conf}} {host}/state/root.sealed | sha256sum')


def invocation(host):
    return on([host], 'systemctl show -p InvocationID pleiad-vaultd')


def is_untouched(host):
    return not must(f'find {host}/etc/pleiad {host}/state ! -type d')


def bad_names():
    for name in '-Fconfig', '-v', 'host2;id', 'root@host2', 'host2 id', '$(id)':
        refused(f'the name {name} is refused', add('--', 'host1', name), name)
    ok('before any login', not os.path.exists('host1/logins'))


def bad_logins():
    known = read('.ssh/known_hosts')
    write('.ssh/known_hosts', 'host1 ' + read('host2/host_key.pub'))
    refused("ssh's check of the host key counts", add(*FOUR), 'Host key verification failed', 'host1: ssh could not')
    write('.ssh/known_hosts', known)
    for script, cause in [('exit 127', 'pleiad-vault'), ('echo nonsense; exit', 'no public key'),
                          ('head -c 100000 /dev/zero; exit', 'printed too much')]:
        write('host1/on-login', script)
        refused(f'a host that answers with `{script}` is named', add(*FOUR), 'host1', cause)
    ok('and is left as it was', is_untouched('host1'))
    write('host1/on-login', 'echo "Welcome to {host1}"')


def interruptions():
    """The connection to host3 is lost after each step of the command that changes it."""
    for step in 'sync', 'ln', 'rm', 'pleiad-service':
        os.makedirs('host3/cut', exist_ok=True)
        cut = write(f'host3/cut/{step}', f'#!/bin/sh\nPATH=${{PATH#*:}}\n{step} "$@"\nkill -9 $LOGIN $PPID\n', 0o700)
        write('host3/on-login', 'export LOGIN=$$ PATH=$PWD/cut:$PATH')
        if step == 'rm':
            os.remove('host3/etc/pleiad/tpm.pem')
        refused(f'an interruption after {step} is reported', add(*FOUR), 'host3: ssh could not', 'repeat')
        os.remove(cut)
    started = [events(journal(host), 'ready')[-1]['vault_id'] for host in FOUR[:3]]
    done = add(*FOUR)
    ok('the same command then founds the constellation', done.returncode == 0 and all_serve(), said(done))
    ok('with the vaults that it had started', [vault['vault_id'] for vault in status()[:3]] == started)
    ok('although one host booted another system, nobody typed a measurement',
       len(roster()['vault_profiles'][0]['measurements']['pcr_digest']) == 2, roster())
    profile, = roster()['vault_profiles']
    ok("the roster lists the four TPMs, under Ann's own authority", profile['tee'].startswith('custom-personal-') and
       profile['platforms'] == on(FOUR, 'pleiad tpm key --digest').split(), profile)
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'release')


def existing_vaults():
    before = roster(), [identity(host) for host in FOUR], invocation('host1')
    done = add(*FOUR)
    ok('repeating it changes nothing, and restarts no vault', done.returncode == 0 and
       before == (roster(), [identity(host) for host in FOUR], invocation('host1')), said(done))
    vault = status()[1]['vault_id']
    on(['host2'], 'systemctl stop pleiad-vaultd')
    done = add('host2', '--replace', 'host2')
    ok('a vault that was only stopped is started, and not replaced', done.returncode == 0 and all_serve() and
       status()[1]['vault_id'] == vault and identity('host2') == before[1][1], said(done))

    pleiad('team', 'init', 'zoe', '--threshold', '1', '--dir', 'zoe', '--no-passphrase')
    for state in 'running', 'stopped':
        if state == 'stopped':
            on(['host2'], 'systemctl stop pleiad-vaultd')
        refused(f'another team cannot take a host whose vault is {state}',
                at('zoe', 'constellation', 'add', '--ssh', '--yes', '--force', 'host2'), 'host2', 'does not know')
        ok('and that vault serves on', all_serve() and identity('host2') == before[1][1])

    on(['host2'], 'power-off TERM; mv chip old-chip; mkdir chip; power-on')
    refused("a vault's disk beside another TPM is refused", add('host2', '--replace', 'host2'), 'not for this host')
    on(['host2'], 'power-off TERM; rm -r chip; mv old-chip chip; power-on')
    ok('and works again with its own', all_serve() and identity('host2') == before[1][1])
    pleiad('sign', '--key', 'release', '--json', 'archive')


def disagreements():
    before = roster()
    write('spare/on-login',
          f'case $2 in *"tee show"*) sh "$@" | sed \'s/"pcr_digest":"[^"]*/"pcr_digest":"{"0" * 64}/\';'
          ' exit; esac')
    refused('a measurement that differs from the evidence is refused', add('spare'), 'shows the measurement')
    os.remove('spare/on-login')
    config = read('.ssh/config')
    write('.ssh/config', config + 'Host spare\nHostName host1\n')
    refused('so is a vault on another machine than the one that ssh reaches', add('spare'), 'shows the TPM')
    write('.ssh/config', config)
    refused('and one that differs from --measurement', add('spare', '--measurement', '0' * 64), 'not a build that you')
    ok('none of them changes the roster', roster() == before)


def test():
    make_site([*FOUR, 'spare'])
    write('archive', 'another installation')
    on(['host4'], 'power-off TERM; apt-get && power-on')
    pleiad('team', 'init', 'ann', '--threshold', '1', '--no-passphrase')
    for part in bad_names, bad_logins, interruptions, existing_vaults, disagreements:
        part()


play(test, end)
