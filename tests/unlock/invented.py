#!/usr/bin/python3
"""A host writes its own root.parts and brings the shares. The vault must not serve with that root."""
import os

from updates import vault

from desks import PLEIAD, end, http, ok, play, pleiad, read, run, unb64u, until, write
from world import events, free_port, start

NO_ROOT = 'x' * 240


def gets_nowhere(name, directory, operator):
    os.mkdir(directory, 0o700)
    tool = os.environ['INVENTED_ROOT'], operator, f'{directory}/root.parts'
    run(*tool).check_returncode()
    write(f'{directory}/root.sealed', NO_ROOT)
    endpoint, log = f'127.0.0.1:{free_port()}', f'{directory}.log'
    with open(log, 'w') as out:
        process = start(PLEIAD, 'sim', 'run', '--as', 'vault', '--socket', '.pleiad/machine-1/simd.sock', '--',
                        os.environ['VAULTD_SIM'], '--dir', directory, '--listen', endpoint, '--workers', '1',
                        '--operator', operator, stderr=out)
    until(lambda: events(read(log), 'locked'))
    key = unb64u(http(endpoint, '/v1/unlock')['request']['key']['statement']['public_key'])
    for share in run(*tool, key.hex()).stdout.splitlines():
        run('curl', '--silent', '--insecure', '--http2', '--json', share, f'https://{endpoint}/v1/unlock/part')
    until(lambda: process.poll() is not None or events(read(log), 'ready'))
    process.terminate()
    ok(name, process.wait() != 0 and 'UNLOCK_PARTS' in read(log) and not events(read(log), 'ready'), read(log))
    with open(f'{directory}/root.sealed', 'rb') as sealed:
        ok('and it is not sealed for the next start', sealed.read() == NO_ROOT.encode())


def test():
    pleiad('team', 'init', 'ann', '--no-passphrase')
    pleiad('dev', 'up', '--vaults', '1')
    team = http(vault(1)['endpoint'], '/v1/identity')['key_list']['statement']['operator']
    gets_nowhere("an invented root does not become a team's vault", 'of-team', team)
    gets_nowhere('nor a sealed vault', 'sealed', 'ab' * 32)


play(test, end)
