#!/usr/bin/python3
"""The deployment guide's commands reach a signature, a running maintainer and an agent that serves.

With the argument `operators`, the hosts are enrolled without ssh. With `restore`, their successors are.
"""
import json
import re
import sys

from harness import hosts

hosts.isolate()
from harness.custodians import end, ok, play, read  # noqa: E402
from harness.founded import AGENT, FOUR, SERVICES, attempt, blocks, follow, found, run, steps  # noqa: E402
from harness.hosts import journal  # noqa: E402
from harness.maintainer import eventually  # noqa: E402

SECRET = '''api secret/data/shop/db -d '{"data": {"password": "correct horse"}}'; api secret/data/shop/db'''
ENCRYPT = '''api transit/encrypt/orders -d '{"plaintext": "aGVsbG8K"}' '''


def ask_agent(script):
    return attempt('shop', blocks('connect', 'In production')[1] + script)


def roster(who='Cy'):
    return json.loads(run(who, 'pleiad team show --json 2> /dev/null'))['roster']


def check_agent(what):
    ok(what + ' starts by itself', eventually(lambda: '"listening"' in journal('shop')), journal('shop'))
    answers = ask_agent(SECRET), ask_agent(ENCRYPT)
    ok(what + " stores the shop's secret and encrypts",
       'correct horse' in answers[0][1] and 'vault:v1:' in answers[1][1], answers, journal('shop'))


def check_maintainer(what):
    def is_backed_up():
        status = json.loads(attempt('Cy', 'pleiad status --json 2> /dev/null')[1])
        return status['status'] == 'ok' and status['not_backed_up'] == 0

    ok(what + ' backs up every key',
       eventually(lambda: 'is complete and rehearsed' in journal('keeper')) and eventually(is_backed_up),
       journal('keeper'), attempt('Cy', 'pleiad status'))
    listing = 'keeper', 'grep -l chained /var/lib/pleiad-backup/archive/*/*.jsonl'
    ok(what + ' archives the logs', eventually(lambda: attempt(*listing)[0] == 0), journal('keeper'))


def the_guide():
    commands, screens = found()
    ok(f'the guide has {len(commands)} commands, and joins none with another',
       len(commands) <= 14 and not any(re.search(r'[;|&`]|\$\(', command) for _, command in commands), commands)
    approval, = (screen for (_, command), screen in zip(commands, screens) if ' approve ' in command)
    ok('one approval brings the vaults into service', 'all 4 vaults serve' in approval, approval)
    summary = approval.partition('Approve this request?')[0]
    ok('the signer reads at most 30 lines', summary.count('\n') <= 30 and
       not re.search(r'0\.3\.0|parcel|annex|vouch', summary), summary)
    ok('which name every widening', all(word in summary for word in (
        'keeper-audit as a user, group auditors', 'QUORUM of 2', 'any 2 of the 3 custodians', 'pcr_digest',
        'host_readable', 'root certificate', 'host4',
        'Let shop create, use, rotate and destroy keys, under the standard transit policy, named transit.shop',
        'Let shop write, read and destroy KV secrets, under the standard kv policy')), summary)
    shown = re.findall(r'key (\w{40,64})', ' '.join(re.findall(r'^reply .*', ''.join(screens), re.M)))
    ok("the signer has seen every sender's fingerprints", len(shown) == 9 and all(one in approval for one in shown),
       shown, approval)
    ok('it took one round', (roster()['serial'], roster()['quorum']) == (2, 2), roster())
    ok('the key is a threshold key', 'a 2-of-4 threshold key' in screens[-2], screens[-2])
    run('Ann', 'pleiad verify --key release --signature signature team.json;'
               'pleiad key public --key release > release.pem; pleiad sign --key release --format raw team.json > raw')
    done = attempt('Ann', 'openssl pkeyutl -verify -pubin -inkey release.pem -rawin -in team.json -sigfile raw')
    ok('OpenSSL verifies its signature', done[0] == 0, done)
    check_agent('the agent')
    ok("it refuses a path that is not the shop's", ask_agent('api secret/data/bank')[1].count('403'))
    check_maintainer('the maintainer')
    done = attempt('Cy', 'pleiad constellation drill')
    ok('a custodian who has only replied can open their parts', done[0] == 0, done)
    run('Ann', blocks('deployment', 'Back up and monitor')[0])


def service_options():
    enable, before = 'pleiad-service enable agent ', read('shop/etc/pleiad/agent.env')
    for options, cause in [('--join team.json', 'both'), ('--join none.json --out a.reply', 'none.json'),
                           ('--join shop.reply --out a.reply', 'reply and not an invitation'),
                           ('--kv "a b"', 'space'),
                           ('--join team.json --out team.json', 'no reply'), ('--kw secret', '--kw'),
                           ('--dir other', 'leave out --dir'), ('--socket-dir /srv', 'sets --socket-dir itself'),
                           ('--out', 'needs a value')]:
        status, screen = attempt('shop', enable + options)
        ok(f'{options} is refused', status and cause in screen and read('shop/etc/pleiad/agent.env') == before, screen)
    status, screen = attempt('shop', 'pleiad-service enable maintainer')
    ok('a new service needs an invitation', status == 2 and '--join' in screen, screen)
    key = run('shop', 'cat /var/lib/pleiad-agent/identity.pem.pub')
    run('shop', enable + '--join team.json --out shop.reply --no-start')
    ok('joining again keeps the key and the options', read('shop/etc/pleiad/agent.env') == before and
       run('shop', 'cat /var/lib/pleiad-agent/identity.pem.pub') == key)
    hosts.put('shop/etc/pleiad/agent.env', 'PLEIAD_AGENT_OPTIONS=--fetch-policies \\\r\n    --kv old\r\nOTHER=stays')
    run('shop', enable + '--kv new --no-start')
    ok('new options replace the earlier ones, and nothing else', read('shop/etc/pleiad/agent.env') ==
       'OTHER=stays\nPLEIAD_AGENT_OPTIONS="--kv new --fetch-policies"\n', read('shop/etc/pleiad/agent.env'))


def reinstalled_services():
    """The other guides add the services to a running team, which here gives both a new key."""
    run('Ann', 'rm team.json; pleiad team invite --out team.json')
    for host, block, check in [('shop', blocks('connect', 'In production')[0], check_agent),
                               ('keeper', blocks('maintenance', 'Install the service')[0], check_maintainer)]:
        run(host, 'systemctl stop "pleiad-*"; rm -rf /var/lib/pleiad-{agent,backup} /etc/pleiad/*.env;'
                  'journalctl --rotate; rm /var/log/journal/*/*@*')
        follow(steps(block))
        check(f'the new service on {host}')


def separate_operators():
    for who in 'ben', 'cy':
        hosts.must(f'pleiad identity new --no-passphrase --out {who}.pem')
    hosts.must('pleiad team init ann --admin ben=ben.pem.pub --admin cy=cy.pem.pub --no-passphrase'
               f' --hosts {",".join(FOUR)} --invite team.json;'
               'pleiad join team.json --dir ben --identity ben.pem; pleiad join team.json --dir cy --identity cy.pem')
    for host in FOUR:
        hosts.must(f'console {host} pleiad tpm key | pleiad tpm certify --name {host} > {host}/etc/pleiad/tpm.pem;'
                   f'console {host} pleiad-service enable vault --operator $(pleiad vault operator); > {host}/logins')
    measurement = re.search(r'pcr_digest\W+(\w{64})', hosts.on(FOUR[:1], 'pleiad tee show'))[1]
    hosts.must(f'pleiad team found --measurement {measurement} --yes')
    tpms = ''.join(' --tpm ' + digest for digest in hosts.on(FOUR, 'pleiad tpm key --digest').split())
    done = hosts.shell('pleiad approve found.json --dir ben --yes' + tpms)
    ok('a colleague who joined before the enrolment completes the founding', 'all 4 vaults serve' in done.stderr, done)
    ok('nobody has logged in to a host', not any(read(host + '/logins') for host in FOUR))
    done = hosts.shell('pleiad key create --dir cy --type ed25519 --name release')
    ok('the third administrator finds the vaults', done.returncode == 0, done)


def enrol_by_hand(host):
    hosts.must(f'export PLEIAD_HOME=ben; console {host} pleiad tpm key |'
               f'pleiad tpm certify --personal --name {host} > {host}/etc/pleiad/tpm.pem;'
               f'console {host} pleiad-service enable vault --operator $(pleiad vault operator)')


def restore_by_operators():
    """All hosts are lost, and Ben leads from an empty laptop without logging in to the new ones."""
    found()
    run('Ben', 'pleiad constellation backup backups && rm -r .pleiad')
    team = json.loads(read('cy/team.json'))['team']
    hosts.lose(*FOUR[1:])
    hosts.put('archive', '1')
    hosts.lose('host1')
    status, screen = attempt('Ben', f'pleiad restore backups --team {team} --identity ben.pem')
    ok('the first command finds no vault', status == 3, status, screen)
    done = hosts.shell('console host1 pleiad tpm key | pleiad tpm certify --dir ben')
    ok('certify names the option that it needs', done.returncode == 1 and '--personal' in done.stderr, done)
    for host in FOUR:
        enrol_by_hand(host)
    status, screen = attempt('Ben', 'pleiad restore backups')
    ok('a measurement that the roster lacks is refused', status == 1 and 'CONFIG_PROGRAM' in screen, screen)
    hosts.put('archive', '0')
    hosts.lose('host1')
    enrol_by_hand('host1')
    run('Ben', 'pleiad restore backups')
    file = '../bens-computer/restore.json'
    tpms = [' --tpm ' + digest for digest in hosts.on(FOUR, 'pleiad tpm key --digest').split()]
    status, screen = attempt('Cy', f'pleiad approve {file} --tpm {"0" * 64}' + ''.join(tpms[1:]))
    ok('the signer still checks each TPM', status == 1 and 'Type yes' not in screen, screen)
    screen = run('Cy', f'pleiad approve {file}' + ''.join(tpms))
    ok('the signer learns which doubts are a reason to stop', 'STOP only if a vault' in screen and
       screen.count('NOT VERIFIED') == screen.count('no reason to stop') <= 1, screen)
    for who in 'Cy', 'Ben':
        run(who, f'pleiad restore --open {file}')
    run('Ben', 'pleiad restore backups')
    screen = run('Cy', f'pleiad approve {file}')
    ok('and again when confirming', 'STOP if there is a newer backup' in screen and 'UNCHECKED' not in screen, screen)
    status, screen = attempt('Ann', 'pleiad sign --key release team.json > restored.signature')
    ok('the restored key signs', status == 0, screen)
    run('Ann', 'console host1 pleiad tee profile > v1.profile')
    run('Ann', 'pleiad profile promote --app pay --name v1 v1.profile --yes --sign-with bens-computer/ben.pem')
    _, screen = attempt('Ann', 'echo token | pleiad key split --application pay --name token 2>&1 | cat')
    run('Cy', 'pleiad approve')
    ok('another administrator gives a secret to the vaults that Ben has enrolled',
       '"pay/token"' in attempt('Cy', 'pleiad status --json')[1], screen)


def test():
    if sys.argv[1:] == ['operators']:
        hosts.make_site(FOUR)
        return separate_operators()
    hosts.make_site([*FOUR, *SERVICES], [AGENT])
    if sys.argv[1:] == ['restore']:
        return restore_by_operators()
    the_guide()
    service_options()
    reinstalled_services()


play(test, end)
