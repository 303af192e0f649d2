#!/usr/bin/python3
"""A peer from before release 0.6.0 gets one refusal, which names the way forward."""
import json
import os
import re
import subprocess

from harness.constellation import vaults
from harness.reference import HOME, Host, WithVaults, end, ok, play, said, works, write
from harness.vault_host import start_machine

HEADER_OF_0_5_0 = ('causes, health, shown, frozen-terms, dealer-policy, key-changes, holds, secret-log, known-value, '
                   'supplements, early-cards, threshold-p256, chained-receipts')
NO_USER_AGENT = 'User-Agent:'


def ask(endpoint, method, path, *headers):
    command = ['curl', '-sS', '--noproxy', '*', '--insecure', '--http2', '-X', method, f'https://{endpoint}{path}']
    command += [word for header in headers for word in ('-H', header)] + ['--json', '{}'] * (method == 'POST')
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def is_refusal(answer):
    return '"client-release"' in answer and 'UPGRADING.md' in answer


def older_clients(endpoint):
    paths = json.loads(ask(endpoint, 'GET', '/v1/openapi.json'))['paths']
    routes = [(method.upper(), re.sub(r'\{\w+\}', 'A' * 22, path)) for path in paths for method in paths[path]
              if method in ('get', 'put', 'post', 'delete')]
    served = [route for route in routes if not is_refusal(ask(endpoint, *route, 'Pleiad-Features: ' + HEADER_OF_0_5_0))]
    ok('every route refuses the protocol of 0.5.0', len(routes) > 70 and not served, served)
    ok('a program that names no protocol gets no session',
       is_refusal(ask(endpoint, 'POST', '/v1/session', NO_USER_AGENT)))
    ok('another HTTP client gets one', '"evidence"' in ask(endpoint, 'POST', '/v1/session'))
    ok('a witness, which names no protocol either, is served',
       '"serving"' in ask(endpoint, 'GET', '/v1/status', NO_USER_AGENT))


def restart_as_older(team, which):
    team.does('ann', 'dev', 'down')
    for vault in which:
        write(f'{HOME}/vault-{vault["number"]}/older', '')
    return team.at('ann', 'dev', 'up')


def names_the_way(done):
    return done.returncode != 0 and 'older than release 0.6.0' in said(done) and 'UPGRADING.md' in said(done)


def older_vaults(team, listed):
    team.does('ann', 'key', 'create', '--type', 'p256', '--name', 'whole')
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'shared')
    team.does('ann', 'key', 'split', '--name', 'secret', input='value')
    write('message', 'text')
    restart_as_older(team, listed[:1])
    for key in 'whole', 'shared':
        works(f'the other vaults serve the key {key}', team.at('ann', 'sign', '--key', key, 'message'))
    done = team.at('ann', 'status')
    ok('the status names the older vault', names_the_way(done) and listed[0]['endpoint'] in said(done), said(done))
    for command in ('remove', listed[0]['endpoint'], '--yes'), ('update', '--run', 'false', '--reboot'):
        done = team.at('ann', 'constellation', *command, *team.quorum())
        ok(f'`constellation {command[0]}` does not take it for a dead one', names_the_way(done), said(done))

    restart_as_older(team, listed)
    for command in (('status',), ('vault', 'status', listed[0]['endpoint']), ('sign', '--key', 'whole', 'message'),
                    ('sign', '--key', 'shared', 'message'), ('key', 'recover', '--key', 'secret'),
                    ('key', 'create', '--type', 'p256', '--name', 'new'), ('key', 'freeze', '--key', 'whole'),
                    ('key', 'split', '--name', 'split'), ('repair', '--all'), ('audit', 'read', '--all'),
                    ('constellation', 'backup', 'backups'), ('team', 'remove', 'cy')):
        done = team.at('ann', *command, input='text')
        ok(f'`{" ".join(command[:2])}` names the way forward', names_the_way(done), said(done))


def waiting_vault(team, vault):
    """An older vault starts alone, and so waits for its witnesses."""
    team.stop_for_hosts()
    start_machine(0)
    host = Host(vault['number'], vault['endpoint'], os.path.abspath('bin/pleiad-vaultd-sim'))
    done = team.at('ann', 'vault', 'status', host.endpoint)
    ok('a vault that awaits its witnesses is named as older too',
       host.events('waiting-for-witnesses') and names_the_way(done), said(done))


def test():
    team = WithVaults(os.environ['OLDER_VAULTD'])
    listed = list(vaults().values())
    older_clients(listed[0]['endpoint'])
    older_vaults(team, listed)
    waiting_vault(team, listed[0])


play(test, end)
