#!/usr/bin/python3
"""A vault serves neither with a root that its host has invented, nor with a log that is not its team's."""
import json
import os
import re

from harness.updates import vault

from harness.desks import PLEIAD, end, http, ok, play, pleiad, read, run, stop, unb64u, until, write
from harness.agents import events, free_port, start

NO_ROOT = 'x' * 240


def launch(machine, directory, operator):
    endpoint, log = f'127.0.0.1:{free_port()}', f'{directory}.log'
    with open(log, 'w') as out:
        process = start(PLEIAD, 'sim', 'run', '--as', 'vault', '--socket', f'.pleiad/machine-{machine}/simd.sock', '--',
                        os.environ['VAULTD_SIM'], '--dir', directory, '--listen', endpoint, '--workers', '1',
                        '--operator', operator, stderr=out)
    return process, endpoint, log


def gets_nowhere(name, directory, operator):
    os.mkdir(directory, 0o700)
    tool = os.environ['INVENTED_ROOT'], operator, f'{directory}/root.parts'
    run(*tool).check_returncode()
    write(f'{directory}/root.sealed', NO_ROOT)
    process, endpoint, log = launch(1, directory, operator)
    until(lambda: events(read(log), 'locked'))
    key = unb64u(http(endpoint, '/v1/unlock')['request']['key']['statement']['public_key'])
    for share in run(*tool, key.hex()).stdout.splitlines():
        run('curl', '--silent', '--insecure', '--http2', '--json', share, f'https://{endpoint}/v1/unlock/part')
    until(lambda: process.poll() is not None or events(read(log), 'ready'))
    process.terminate()
    ok(name, process.wait() != 0 and 'UNLOCK_PARTS' in read(log) and not events(read(log), 'ready'), read(log))
    with open(f'{directory}/root.sealed', 'rb') as sealed:
        ok('and it is not sealed for the next start', sealed.read() == NO_ROOT.encode())


def operator_of(number):
    return http(vault(number)['endpoint'], '/v1/identity')['key_list']['statement']['operator']


def resealed(operator):
    """Starts vault 2 by its seal, with this operator in its root. Returns whether it served, and its messages."""
    measurement = json.loads(read('.pleiad/vaults.profile'))['measurements']['mrenclave'][0]
    run(os.environ['INVENTED_ROOT'], operator, '.pleiad/vault-2/root.sealed', '.pleiad/machine-2/device.secret',
        measurement).check_returncode()
    process, _, log = launch(2, '.pleiad/vault-2', operator)
    until(lambda: process.poll() is not None or events(read(log), 'ready'))
    process.terminate()
    process.wait()
    return bool(events(read(log), 'ready')), read(log)


def foreign_log():
    pleiad('dev', 'up', '--add', '1', '--sealed')
    own = operator_of(2)
    stop(vault(2)['vault_id'])
    served, log = resealed('ab' * 24 + b'UNLOCK01'.hex())
    ok("an unlockable vault refuses a log with another team's configuration",
       not served and re.search(r'\bCONFIG_OPERATOR\b', log), log)
    ok('the same directory starts when it is resealed with its own operator', *resealed(own))


def test():
    pleiad('team', 'init', 'ann', '--threshold', '1', '--no-passphrase')
    pleiad('dev', 'up', '--vaults', '1')
    team = operator_of(1)
    gets_nowhere("an invented root does not become a team's vault", 'of-team', team)
    gets_nowhere('nor a sealed vault', 'sealed', 'ab' * 32)
    foreign_log()


play(test, end)
