#!/usr/bin/python3
"""The packaged units run the guide's deployment, with the manual's settings, through failures and reboots.

usage: services.py CONSOLE REGISTRYD WITNESSD

No host has SGX or SEV-SNP. A script takes the place of Gramine, and the vault for SEV-SNP is only seen to fail.
units.py runs the units that need a TEE's device.
"""
import hashlib
import json
import os
import re
import sys

from harness import ROOT, hosts
from unit_table import IN_DEPLOYMENT

PROGRAMS = [os.path.abspath(name) for name in sys.argv[1:]]
hosts.isolate()
from harness.custodians import end, ok, play, read  # noqa: E402
from harness.founded import AGENT, FOUR, SERVICES, attempt, found, run  # noqa: E402
from harness.hosts import journal, must, on, put, shell  # noqa: E402
from harness.maintainer import eventually  # noqa: E402
from harness.vault_host import program  # noqa: E402
from harness.vendor import Vendor  # noqa: E402

MACHINES = [*FOUR, *SERVICES]
ENABLE_AGENT = "pleiad-service enable agent --kv secret --manage 'www-data=orders,secret/shop/*' "
LISTEN = '--listen 0.0.0.0:8200 --tls-cert /etc/pleiad/tls.crt --tls-key /etc/pleiad/tls.key '
CURL = 'curl -fsS -m 30 --noproxy "*" --cacert tls.crt '
SHOP_TOKEN = 'the-token-of-the-shop'
AS_ANN = 'runuser -u ann -- env XDG_RUNTIME_DIR=/run/ann '
# It starts slowly, and then runs the vault without a way to notify systemd.
GRAMINE = '''#!/bin/bash
sleep 2
[ ! -e /etc/pleiad/no-aesmd ] || exit 1
exec env -u NOTIFY_SOCKET pleiad-vaultd "${@:2}" --tee tpm 9<&-
'''


def shows(host, unit, name):
    return run(host, f'systemctl show --value -p {name} {unit} | cat').strip()


def succeeds(who, script):
    return attempt(who, script)[0] == 0


def starts(what, host, command):
    status, screen = attempt(host, command)
    ok(what, status == 0 and 'is running' in screen, screen, journal(host))


def does_not_start(what, host, command):
    status, screen = attempt(host, command)
    ok(what + ' is reported', status == 1 and 'did not start' in screen and 'is running' not in screen, screen)


def encrypts(token):
    """Asks from another machine, and touches none of the agent's Unix sockets."""
    return 'vault:v1:' in shell(f'{CURL} -H "X-Vault-Token: {token}" https://shop:8200/v1/transit/encrypt/orders'
                                ''' -d '{"plaintext": "aGVsbG8K"}' ''').stdout


def agent_token():
    return run('shop', 'cat /run/pleiad-agent/token').strip()


def is_safe():
    status = json.loads(attempt('Cy', 'pleiad status --json 2> /dev/null')[1])
    return status['status'] == 'ok' and status['not_backed_up'] == 0


def install_certificate(host, user):
    run(host, f'install -m 644 ../tls.crt /etc/pleiad; install -m 600 -o {user} ../tls.key /etc/pleiad')


def set_up():
    hosts.make_site(MACHINES, [AGENT, *PROGRAMS])
    found()
    must('openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=acme'
         ' -addext subjectAltName=DNS:shop,DNS:keeper -keyout tls.key -out tls.crt')
    install_certificate('shop', 'pleiad-agent')
    starts('the agent starts with a port', 'shop', ENABLE_AGENT + LISTEN)
    ok('and serves there', eventually(lambda: encrypts(agent_token())), journal('shop'))
    token, options = agent_token(), run('shop', 'cat /etc/pleiad/agent.env')
    does_not_start('a public address without TLS', 'shop', ENABLE_AGENT + '--listen 0.0.0.0:8200')
    ok('and the agent serves on with its earlier options',
       eventually(lambda: encrypts(token)) and run('shop', 'cat /etc/pleiad/agent.env') == options, journal('shop'))


def other_services():
    for service in 'registry', 'witness':
        starts(f'a {service} starts', 'keeper', 'pleiad-service enable ' + service)
    install_certificate('keeper', 'pleiad-console')
    run('keeper', 'install -d -o pleiad-console /var/lib/pleiad-console; install team.json /var/lib/pleiad-console/in;'
                  'runuser -u pleiad-console -- env -C /var/lib/pleiad-console pleiad join in --dir . --no-passphrase;'
                  'cp /var/lib/pleiad-console/identity.pem.pub ../console.pub')
    run('Ann', 'pleiad team add console=console.pub --group auditors --sign-with bens-computer/ben.pem')
    put('keeper/etc/pleiad/console.env', 'PLEIAD_CONSOLE_OPTIONS="--url https://keeper --listen 0.0.0.0:443'
        ' --tls-cert /etc/pleiad/tls.crt --tls-key /etc/pleiad/tls.key"\n')
    ok('a console starts on port 443', succeeds('keeper', 'systemctl enable --now pleiad-console'), journal('keeper'))
    run('keeper', 'systemctl enable pleiad-backup.timer')


def check_all(after, token):
    ok(f'{after}, the agent serves over TCP with the same token', eventually(lambda: encrypts(token)), journal('shop'))
    ok(f'{after}, the console serves', eventually(lambda: shell(CURL + 'https://keeper/').returncode == 0),
       journal('keeper', 'pleiad-console'))
    for port, name in (9444, 'registry'), (9445, 'witness'):
        ok(f'{after}, the {name} has its metrics',
           eventually(lambda: succeeds('keeper', f'curl -fsS http://127.0.0.1:{port}/metrics')), journal('keeper'))
    run('Ann', f'pleiad key create --type p256 --name {after.replace(" ", "-")}')
    ok(f'{after}, the maintainer backs up a new key', eventually(is_safe), attempt('Cy', 'pleiad status'),
       journal('keeper', 'pleiad-maintain'))
    failed = on(MACHINES, 'systemctl list-units --failed --no-legend "pleiad-*"')
    ok(f'{after}, no unit has failed', not failed, failed)


def reboots_and_crashes():
    token = agent_token()
    ok('only the socket of the agent is enabled, as 0.4.0 left it',
       must('find shop/units -name "pleiad-agent*" -printf "%P"') == 'sockets.target.wants/pleiad-agent.socket')
    on(MACHINES, 'power-off TERM')
    hosts.power_on(*SERVICES)
    hosts.power_on(*FOUR)
    check_all('after a reboot', token)
    ok('the maintainer takes the place of the backup timer',
       shows('keeper', 'pleiad-backup.timer', 'ActiveState') == 'inactive')
    ok("the hold's timer runs", shows('host1', 'pleiad-hold.timer', 'ActiveState') == 'active')

    crashing = [('host1', 'vaultd'), ('shop', 'agent'),
                *(('keeper', name) for name in ('maintain', 'console', 'registryd', 'witnessd'))]
    for host, name in crashing:
        run(host, f'systemctl kill --signal KILL pleiad-{name}')
    for host, name in crashing:
        ok(f'pleiad-{name} restarts after a crash', eventually(lambda: shows(host, 'pleiad-' + name, 'NRestarts') == '1'
           and shows(host, 'pleiad-' + name, 'ActiveState') == 'active'), journal(host))
    for host, name in crashing[:2] + crashing[-2:]:
        run(host, f'systemctl reload pleiad-{name}')
    check_all('after crashes and reloads', token)

    run('shop', 'rm /run/pleiad-agent/token; systemctl restart pleiad-agent')
    new = agent_token()
    on(MACHINES, 'power-off KILL')
    hosts.power_on(*MACHINES)
    check_all('after a power cut', new)
    ok('a token that was removed stays invalid', not encrypts(token))
    run('shop', 'rm /run/pleiad-agent/token')
    on(['shop'], 'power-off TERM; power-on')
    ok('also if a reboot follows its removal', eventually(lambda: encrypts(agent_token())) and not encrypts(new))


def failed_starts():
    for option in '--listen 192.0.2.1:8200', '--allow nobody-here=orders', LISTEN + '--clients /etc/pleiad/none.json':
        does_not_start('an agent with ' + option.split('--')[-1], 'shop', ENABLE_AGENT + option)
    run('shop', 'for _ in {1..6}; do systemctl restart pleiad-agent || true; done')
    starts('the corrected command starts it', 'shop', ENABLE_AGENT + LISTEN)
    does_not_start('an agent that would first wait for the team, and lacks its certificate,', 'host2',
                   'pleiad-service enable agent --join ../team.json --out other.reply ' + LISTEN)
    run('host2', 'systemctl disable --now pleiad-agent pleiad-agent.socket')

    put('keeper/etc/pleiad/maintain.env', 'PLEIAD_MAINTAIN_OPTIONS=--kept 3\n')
    does_not_start('a maintainer with a wrong option in its file', 'keeper', 'pleiad-service enable maintainer')
    ok('and it does not restart', shows('keeper', 'pleiad-maintain', 'ActiveState') == 'failed')
    does_not_start('a witness whose port is taken', 'keeper', 'pleiad-service enable witness --listen 0.0.0.0:8444')


def oneshots():
    before = run('keeper', 'ls /var/lib/pleiad-backup/backups')
    ok("the backup timer's service writes a backup",
       succeeds('keeper', 'systemctl start pleiad-backup.timer pleiad-backup') and
       run('keeper', 'ls /var/lib/pleiad-backup/backups') != before, journal('keeper', 'pleiad-backup'))
    run('host1', 'mkdir -p /var/lib/prometheus/node-exporter')
    for differs, change in (1, 'touch /boot/vmlinuz'), (0, 'rm /boot/vmlinuz'):
        run('host1', change)
        ok(f"after `{change}`, the hold's check has the right result and metric",
           succeeds('host1', 'systemctl start pleiad-hold') != differs and
           f'differs {differs}' in read('host1/var/lib/prometheus/node-exporter/pleiad-hold.prom'),
           journal('host1', 'pleiad-hold'))


def valid_to(host, folder):
    status = run(host, f'pleiad collateral status --json --collateral {folder} --roots /etc/pleiad/mock-roots')
    return json.loads(status)['collateral'][0]['valid_to']


def publish_again():
    must('sleep 1; find vendor/collateral -type f -exec touch -d "2 days ago" {} +')
    Vendor.publish()


def collateral():
    """The mock of the vendor listens on the site's own network, which has no route out."""
    Vendor.authority = 'vendor'
    must(f'{program("pleiad-simd")} --new-authority vendor')
    options = ' '.join(Vendor.open('203.0.113.100')[:2]) + ' --roots /etc/pleiad/mock-roots --retries 0'
    for host, unit, user, folder in [
            ('host1', 'collateral', 'collateral', '/etc/pleiad'),
            ('shop', 'collateral@pleiad-agent', 'agent', '/var/lib/pleiad-agent'),
            ('keeper', 'collateral@pleiad-backup', 'backup', '/var/lib/pleiad-backup/member'),
            ('keeper', 'collateral@pleiad-console', 'console', '/var/lib/pleiad-console')]:
        folder, unit = folder + '/collateral', 'pleiad-' + unit
        timer = shows(host, unit + '.timer', 'ActiveState')
        run(host, f'systemctl stop {unit}.timer {unit}')  # At its random time, the timer would replace the status.
        put(host + '/etc/pleiad/collateral.env', f'PLEIAD_COLLATERAL_OPTIONS={options}\n')
        run(host, 'install -D -m 644 -t /etc/pleiad/mock-roots ../roots/root.pem;'
                  f'runuser -u pleiad-{user} -- pleiad collateral fetch --collateral {folder} {options}'
                  ' --tee sgx --fmspc 0053494d0000')
        before, Vendor.is_away = valid_to(host, folder), True
        ok(f"{unit}'s timer runs, and its service fails while the vendor is away",
           timer == 'active' and not succeeds(host, 'systemctl start ' + unit) and
           shows(host, unit + '.service', 'ExecMainStatus') == '3', journal(host, 'pleiad-collateral*'))
        publish_again()
        Vendor.is_away = False
        ok('and renews the collateral when the vendor is back',
           succeeds(host, 'systemctl start ' + unit) and valid_to(host, folder) > before,
           journal(host, 'pleiad-collateral*'))
        run(host, f'rm -r {folder}/sgx-*; systemctl start {unit}.timer')


def agent_settings():
    clients = {'shop': {'token_sha256': hashlib.sha256(SHOP_TOKEN.encode()).hexdigest(),
                        'allow': [{'keys': ['orders'], 'operations': ['encrypt']}]}}
    put('shop/etc/pleiad/clients.json', json.dumps({'clients': clients}))
    run('shop', 'chmod 644 /etc/pleiad/clients.json')
    starts('the agent starts with clients and a key for Kubernetes', 'shop',
           ENABLE_AGENT + LISTEN + '--clients /etc/pleiad/clients.json --kms-key orders --allow root=orders')
    put('shop/etc/pleiad/tpm.pem', must('console shop pleiad tpm key | pleiad tpm certify --name shop'))
    on(['shop'], 'power-off KILL; chmod 644 etc/pleiad/tpm.pem; power-on')
    ok('after a power cut, it serves them, although its sandbox hides the enrolled TPM',
       eventually(lambda: encrypts(SHOP_TOKEN)) and succeeds('shop', 'test -S /run/pleiad-agent/kms.sock'),
       journal('shop'))
    for name, settings in ('vm', ''), ('tpm', f'PLEIAD_TPM={hosts.TPM}'):
        run('shop', f'echo {settings} >> /etc/pleiad/agent.env; cd /etc/systemd/system;'
                    'mkdir -p pleiad-agent.service.d;'
                    f'ln -sf /usr/share/pleiad/agent/{name}.conf pleiad-agent.service.d/tee.conf')
        starts(f'it starts with the drop-in {name}.conf', 'shop', 'pleiad-service enable agent')
        ok('and serves', eventually(lambda: encrypts(SHOP_TOKEN)), journal('shop'))
    put('shop/etc/pleiad/clients.json', '{"clients": {}}')
    run('shop', 'systemctl reload pleiad-agent')
    ok('a reload removes a client', eventually(lambda: not encrypts(SHOP_TOKEN)), journal('shop'))


def user_units():
    """The test's own service starts Ann's service manager at boot, as logind does for a user who lingers."""
    hosts.add_service('keeper', 'ann', 'Type=notify\nUser=ann\nDelegate=yes\nRuntimeDirectory=ann\n'
                      f'Environment=XDG_RUNTIME_DIR=/run/ann\nExecStart={hosts.SYSTEMD} --user')
    run('keeper', '''echo 'u ann 1000 - /home/ann' | systemd-sysusers -
        install -d -o ann /home/ann/.config/pleiad /var/lib/prometheus/node-exporter
        cp -a ../.pleiad ../passphrase /home/ann
        for unit in agent drill ratings; do
            echo PLEIAD_PASSPHRASE_FILE=/home/ann/passphrase > /home/ann/.config/pleiad/$unit.env
        done
        echo 'PLEIAD_AGENT_OPTIONS=--listen 127.0.0.1:8200' >> /home/ann/.config/pleiad/agent.env
        chown -R ann /home/ann; systemctl daemon-reload; systemctl start ann''')
    run('keeper', AS_ANN + 'systemctl --user enable pleiad-agent.service pleiad-{drill,ratings}.timer')
    on(['keeper'], 'power-off TERM; power-on')
    ok("after a reboot, a user's agent has its port",
       eventually(lambda: succeeds('keeper', 'curl -fsS -m 30 http://127.0.0.1:8200/v1/sys/init')),
       journal('keeper', '*'))
    ok('and its sockets', succeeds(
        'keeper', AS_ANN + 'curl -fsS --unix-socket /run/ann/pleiad-agent/transit.sock http://localhost/v1/sys/init'))
    for name, metrics in ('drill', 'pleiad'), ('ratings', 'pleiad-ratings'):
        ok(f"the user's {name} timer runs, and its service writes metrics", succeeds(
            'keeper', f'{AS_ANN} systemctl --user is-active pleiad-{name}.timer; {AS_ANN} systemctl --user start '
            f'pleiad-{name}; grep pleiad_ /var/lib/prometheus/node-exporter/{metrics}.prom'), journal('keeper', '*'))
    run('keeper', f'''cp /etc/pleiad/collateral.env /home/ann/.config/pleiad
        {AS_ANN} pleiad collateral fetch --collateral /home/ann/.pleiad/collateral \\
            $(cut -d = -f 2- /etc/pleiad/collateral.env) --tee sgx --fmspc 0053494d0000
        chown -R ann /home/ann''')
    before = valid_to('keeper', '/home/ann/.pleiad/collateral')
    publish_again()
    ok("the user's service renews the collateral",
       succeeds('keeper', AS_ANN + 'systemctl --user start pleiad-collateral') and
       valid_to('keeper', '/home/ann/.pleiad/collateral') > before, journal('keeper', '*'))


def every_unit():
    for file, host in IN_DEPLOYMENT.items():
        field = 'USER_UNIT' if '/user/' in file else 'UNIT'
        jobs = must(f'journalctl -q -D {host}/var/log/journal -o json JOB_TYPE=start JOB_RESULT=done').splitlines()
        ran = {re.sub(r'@.*\.', '@.', job.get(field, '')) for job in map(json.loads, jobs)
               if re.match('Started|Finished|Listening', job['MESSAGE'])}
        ok(f'{file} has run on {host}', os.path.basename(file) in ran, ran)


def other_tees():
    enable = f'pleiad-service enable vault --operator {must("pleiad vault operator").strip()} --tee '
    os.mkdir('shop/local/bin')
    put('shop/local/bin/gramine-sgx', GRAMINE)
    run('shop', 'chmod -R a+rx /usr/local/bin; install -D -t /etc/pleiad/gramine /usr/share/pleiad/gramine/*;'
                'echo m pleiad tss | systemd-sysusers -; touch /etc/pleiad/no-aesmd')
    does_not_start('an enclave that fails after a while', 'shop', enable + 'gramine')
    run('shop', 'rm /etc/pleiad/no-aesmd')
    starts('one that loads is awaited', 'shop', enable + 'gramine && curl -fsS http://127.0.0.1:9443/metrics')
    does_not_start('a vault for SEV-SNP without that hardware', 'shop', enable + 'snp')


def removal():
    for host, packages in ('keeper', ['pleiad-console', 'pleiad-registry', 'pleiad-witness', 'pleiad']), \
            ('shop', ['pleiad-agent', 'pleiad-vault', 'pleiad']):
        for package in packages:
            put(host + '/prerm', read(f'{ROOT}/debian/{package}.prerm'))
            run(host, 'sh prerm remove')
        left = on([host], 'systemctl list-units --state active,activating --no-legend "pleiad-*"')
        ok(f'removing the packages of {host} stops all their units', not left, left)


def test():
    for part in (set_up, other_services, reboots_and_crashes, collateral, failed_starts, oneshots, agent_settings,
                 user_units, every_unit, other_tees, removal):
        part()


play(test, end)
