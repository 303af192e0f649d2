#!/usr/bin/python3
"""Ben and Cy replace hosts without the founder, and an enrolment authority alone admits no vault."""
import json
import os
import pty
import shutil

from harness import hosts

hosts.isolate()
from site_team import FOUR, approve, ask, check_health, create_keys, init, invite, profiles, roster  # noqa: E402

from harness.agents import events  # noqa: E402
from harness.application import Application  # noqa: E402
from harness.desks import (PLEIAD, Agent, at, does, end, ok, play, pleiad, policy_file, policy_of,  # noqa: E402
                           read, refused, said, until, write)
from harness.hosts import journal, lose, make_site, must, on  # noqa: E402
from harness.tpm_host import altered  # noqa: E402

REPLACE = 'constellation', 'add', '--ssh'


def tpms(*of):
    return on(of, 'pleiad tpm key --digest').split()


def authority(folder):
    """The TEE name of the personal authority whose key is in this folder."""
    return 'custom-personal-' + must(f'openssl pkey -in {folder}/personal-ca.key -pubout -outform DER | sha256sum')[:12]


def lists(*folders):
    expected = {authority(folder): sorted(tpms(*FOUR)) for folder in folders}
    return {tee: sorted(listed) for tee, listed in profiles().items()} == expected


def set_up():
    make_site([*FOUR, 'spare'])
    init()
    pleiad(*REPLACE, *FOUR, '--yes', '--sign-with', 'ben.pem')
    invite()
    create_keys()
    for secret in 'personal-ca.key', 'tpm-ca.key':
        os.rename('.pleiad/' + secret, secret)


def dead_host():
    old, = tpms('host2')
    lose('host2')
    code = ask('ben', *REPLACE, 'host2', '--replace', 'host2')
    os.remove('host2/logins')
    done = approve('cy', code)
    ok('one command from Ben and one from Cy replace a dead host', done.returncode == 0, said(done))
    ok('Cy sees the new TPM and authority, and the old TPM', all(text in said(done) for text in (
        'Accept the TPM ' + tpms('host2')[0], 'Drop the TPM ' + old,
        'Accept the enrolment authority ' + authority('ben')[-12:])) and 'BUILD' not in said(done), said(done))
    logins = [line.rpartition("sh 'PATH=")[2].partition('; ')[2] for line in read('host2/logins').splitlines()]
    ok('and has read its key there', logins == ["pleiad tpm key'"], read('host2/logins'))
    ok("the roster has Ann's and Ben's authorities, for the four present TPMs", lists('.', 'ben'), profiles())


def bad_requests():
    lose('host2')
    write('archive', 'a newer installation')
    on(['host2'], 'power-off TERM; apt-get && power-on')
    at('cy', *REPLACE, 'host2', '--replace', 'host2', '--yes', '--out', 'request.json')
    before, new = roster(), tpms('host2')[0]
    for command in ['approve'], ['approval', 'sign']:
        refused(f'{command[0]} refuses a personal authority without a list',
                at('ben', *command, altered('request.json', lambda p: p.update(platforms='any')), '--yes'), 'any TPM')
    renamed = altered('request.json', lambda p: p.update(platforms='any', tee=p['tee'].replace('personal', 'shared')))
    refused('also under another name', approve('ben', renamed), 'any TPM', 'custom-shared-')
    for command in ['approve'], ['approval', 'sign']:
        invented = altered('request.json', lambda p: p['platforms'].append('ab' * 32))
        refused(f'{command[0]} refuses a TPM that no host has', at('ben', *command, invented, '--yes'), 'not confirmed')
    at('cy', 'key', 'delete', '--key', '*', '--out', 'requests')
    shutil.copy(invented, 'requests/templates.json')
    refused('also in a folder of requests', at('ben', 'approval', 'sign', 'requests', '--yes'), 'not confirmed')

    config = read('.ssh/config')
    write('.ssh/config', config + 'Host host2\nHostName spare\n')
    refused("so is one whose key differs over the signer's ssh", approve('ben', 'request.json'), 'does NOT list')
    write('.ssh/config', config + 'Host host2\nPort 1\n')
    refused('without ssh, the signer is told to ask the operator', approve('ben', 'request.json'), '--tpm')
    refused('a wrong digest is refused', approve('ben', 'request.json', '--tpm', tpms('spare')[0]), 'does not list')
    done = at('ben', 'approval', 'sign', 'request.json', '--tpm', new, '--yes', '--out', 'checked.json')
    ok("approval sign takes the operator's digest", done.returncode == 0, said(done))
    ok('a wrong digest that is typed is refused', 'does NOT list' in approve_at_terminal(tpms('spare')[0]))

    document = json.loads(read(altered('request.json', lambda _: None)))
    document['next']['roster']['vaults'][-1]['endpoint'] = '-Fconfig:8443'
    refused('a host name that looks like an option does not reach ssh',
            approve('ben', write('altered.json', json.dumps(document))), 'not a host name')
    ok('none of them changes the roster', roster() == before)
    shown = approve_at_terminal(new.upper())
    ok("the operator's digest is accepted", lists('.', 'cy'), shown, profiles())
    ok("and Ben's authority is dropped with its last host", 'Drop the enrolment authority' in shown, shown)
    ok("the new host's build is shown as new", 'Accept a BUILD' in shown, shown)
    write('.ssh/config', config)


def approve_at_terminal(digest):
    """Ben types the digest and `yes`, each when he is asked. Returns what he sees."""
    pid, terminal = pty.fork()
    if not pid:
        os.execve(PLEIAD, [PLEIAD, 'approve', 'request.json'], {**os.environ, 'PLEIAD_HOME': 'ben'})
    shown, answers = '', {'host2:8443: ': digest, 'Type yes: ': 'yes'}
    try:
        while text := os.read(terminal, 4096).decode():
            shown += text
            for question, answer in answers.items():
                if shown.endswith(question):
                    os.write(terminal, answer.encode() + b'\n')
    except OSError:  # the command has ended
        pass
    os.close(terminal)
    os.waitpid(pid, 0)
    return shown


def separate_operator():
    """Nobody uses ssh, and the old vault still runs."""
    old = tpms('host4')
    certificate = does('ben', 'tpm', 'certify', '--personal', input=on(['spare'], 'pleiad tpm key'))
    write('spare/etc/pleiad/tpm.pem', certificate)
    on(['spare'], 'pleiad-service enable vault --operator ' + does('ben', 'vault', 'operator').strip())
    code = ask('ben', 'constellation', 'add', 'spare', '--replace', 'host4')
    config = read('.ssh/config')
    write('.ssh/config', 'Port 1\n')
    done = approve('cy', code, '--tpm', tpms('spare')[0])
    write('.ssh/config', config)
    ok("a host is enrolled by hand, and Ben's authority returns", done.returncode == 0 and
       authority('ben') in profiles() and 'serves no more' in said(done), said(done), profiles())
    FOUR[3] = 'spare'
    ok("the same approval drops the retired host's TPM", lists('.', 'ben', 'cy'), old, profiles())


def refusals(host):
    return [event['code'] for event in events(journal(host), 'peer-refused')]


def unlisted_tpm():
    """The vault stays the same, but shows another attestation key, which Ben has certified."""
    on(['host3'], 'systemctl stop pleiad-vaultd; tpm2_changeeps -T $PLEIAD_TPM')
    key = on(['host3'], 'pleiad tpm key')
    write('host3/etc/pleiad/tpm.pem', does('ben', 'tpm', 'certify', '--personal', input=key))
    on(['host3'], 'pleiad-service enable vault')
    ok('clients refuse a vault on a TPM that is only certified',
       until(lambda: 'PROFILE_PLATFORM' in said(at('cy', 'status'))), said(at('cy', 'status')))
    ok('no vault has refused a listed TPM', not any('TRANSFER_PROFILE' in refusals(host) for host in FOUR))
    # After a change of administrators, the vaults verify each other again.
    on(['host3'], 'systemctl stop pleiad-vaultd')
    pleiad('identity', 'new', '--no-passphrase', '--out', 'dee.pem')
    does('ben', 'team', 'add', '--role', 'admin', 'dee=dee.pem.pub', '--sign-with', 'cy.pem')
    on(['host3'], 'pleiad-service enable vault')
    for host in 'host1', 'host2':
        ok(f'{host} refuses it too', until(lambda: 'TRANSFER_PROFILE' in refusals(host)),
           refusals(host))
    refused('another change does not list it unasked',
            at('ben', 'constellation', 'set', '--replicas', '4', '--sign-with', 'cy.pem'), 'host3', 'does not list')
    code = ask('ben', 'constellation', 'add', 'host3')
    done = approve('cy', code)
    ok('the quorum can list it', done.returncode == 0 and lists('.', 'ben', 'cy'), said(done), profiles())


def policies():
    policy = policy_of('whole')
    profile = {'tee': authority('ben'), 'roots': ['cd' * 32], 'measurements': {'pcr_digest': ['ab' * 32]},
               'memory': 'host_readable', 'platforms': 'any'}
    policy['profiles'] = {'forged': profile}
    policy['principals']['apps'] = {'forged': {'kind': 'tee', 'profiles': ['forged']}}
    change = 'policy', 'set', '--key', 'whole'
    refused("nobody can ask for a policy with a personal authority and no list",
            at('ben', *change, policy_file(policy), '--yes'), 'any TPM')
    does('ben', 'approval', 'request', '--op', 'update-policy', '--key', 'whole', '--policy', 'policy.json',
         '--requester', 'ben.pem.pub', '--out', 'policy-request.json')
    refused('nor sign such a request', at('cy', 'approval', 'sign', 'policy-request.json', '--yes'), 'any TPM')
    refused("nor approve it as an application's template",
            at('ben', 'team', 'add', '--policy', 'policy.json', 'shop', '--sign-with', 'cy.pem'), 'any TPM')
    profile['platforms'] = tpms('host1')
    done = approve('cy', ask('ben', *change, policy_file(policy)))
    ok('with a list it can', done.returncode == 0, said(done))


def update():
    write('archive', 'an update')
    on(['host4'], 'systemctl disable pleiad-vaultd')
    on(['host4'], 'power-off TERM; apt-get && power-on')
    on(['host4'], 'systemctl enable pleiad-vaultd')
    write('next.profile', on(['host4'], 'pleiad tee profile'))
    before = profiles()
    done = at('cy', 'constellation', 'update', '--build', 'next.profile', '--sign-with', 'ben.pem',
              '--run', 'ssh $PLEIAD_HOST "apt-get && reboot"')
    ok('vaults under three authorities unlock each other after an update', done.returncode == 0, said(done))
    ok('which keeps the lists', profiles() == before, profiles())


def two_dead_hosts():
    """Ben has a new computer, so his authority is new too."""
    os.remove('ben/personal-ca.key')
    shutil.rmtree('ben/roots/tpm')
    invite()
    lose('host1', 'spare')
    at('ben', *REPLACE, 'host1', 'spare', '--replace', 'host1', '--replace', 'spare', '--yes', '--out', 'two.json')
    done = approve('cy', 'two.json')
    ok('two dead hosts are replaced under a new authority', done.returncode == 0 and authority('ben') in profiles(),
       said(done), profiles())


def test():
    set_up()
    application = Application(Agent('agent', '--dir', 'app'), ['data'], ['joint', 'whole'])
    for step in dead_host, bad_requests, separate_operator, unlisted_tpm, update, two_dead_hosts:
        step()
        check_health(step.__name__)
        if step == two_dead_hosts:
            application.failures.clear()
        ok(f'{step.__name__}: the agent has had no failed call', application.goes_on(), *application.failures[:3])
    application.end()
    policies()


play(test, end)
