#!/usr/bin/python3
"""story.py BUILD LANGUAGE [TEST...]: a binding on the reference deployment.

The example of its README creates a key in a simulated enclave, and its next build is refused. The binding's own tests
then act as the administrators, and one of them promotes that build. TEST selects among those of Python.
"""
import json
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE + '/../../ci/rules')
from bindings import Toolchains  # noqa: E402
from reference import ANCHOR, HANG_S, Reference, constellation, end, ok, play, read, run, said, write  # noqa: E402

TOOLS, LANGUAGE = Toolchains(sys.argv[1]), sys.argv[2]
ORDERS = '.pleiad/app/keys/orders.key'


def own_tests():
    if LANGUAGE == 'go':
        subprocess.run(TOOLS.go('test', '-c', '-race', '-vet=off', '-o', TOOLS.out / 'go.test'), check=True)
        return ['env', 'GODEBUG=cgocheck=2', TOOLS.out / 'go.test']
    if LANGUAGE == 'rust':
        lines = subprocess.check_output(TOOLS.cargo('build', '--test=team', '--message-format=json')).splitlines()
        return [next(filter(None, (json.loads(line).get('executable') for line in lines))), '--test-threads=1']
    return ['/usr/bin/python3', '-X', 'faulthandler', HERE + '/binding.py', *sys.argv[3:]]


def prepare(team):
    """Makes what the binding's tests expect: a key with which Ann signs if Ben approves, and a threshold key."""
    team.does('ann', 'policy', 'new', 'signing', '--client=ann', '--approver=ben', '--out', 'guarded.json')
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=guarded', '--policy=guarded.json')
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=www', '--threshold=2')
    write('vault-pids.json', json.dumps([vault['vault_pid'] for vault in constellation.vaults().values()]))


def https(team):
    server = constellation.start(*TOOLS.example('go', 'https'), stdout=subprocess.PIPE, text=True)
    curl = 'curl', '-sS', '--noproxy', '*', '--cacert', 'www.crt', server.stdout.readline().strip()
    done = run(*curl)
    ok('a Go server serves curl with a threshold key', 'signed this handshake' in done.stdout, said(done))
    team.does('ann', 'key', 'freeze', '--key=www')
    ok('its handshakes fail once the key is frozen', run(*curl).returncode == 35 and server.poll() is None)


def test():
    program, tests = TOOLS.example(LANGUAGE, 'billing'), own_tests()
    os.environ.update(TOOLS.run_env)
    if LANGUAGE == 'python':  # the builds differ in their scripts
        os.mkdir('next')
        scripts = program[1], write('next/billing.py', read(program[1]) + 'print("version 2")\n')
        v1, v2 = (['--as=billing', '--measured', ANCHOR, '--measured', s, '--', program[0], s] for s in scripts)
    else:
        v1, v2 = (['--as', name, '--measured', ANCHOR, '--', *program] for name in ('billing', 'billing-v2'))
    team = Reference()
    write('billing.profile', team.does('ann', 'sim', 'measure', '--run', *v1))
    write('v2.profile', team.does('ann', 'sim', 'measure', '--run', *v2))
    team.does('ann', 'policy', 'new', 'encryption', '--app=billing.profile', '--out=billing.json')

    def enclave(what, build, expected, works):
        done = team.at('ann', 'sim', 'run', *build)
        ok(what, done.returncode == (0 if works else 1) and expected in said(done), said(done))
    enclave('the application creates no key before its policy is approved', [*v1, 'create'], 'TEAM_CONSENT', False)
    team.does('ann', 'team', 'add', '--policy=billing.json', 'billing', *team.quorum())
    enclave('then it creates its key and uses it', [*v1, 'create'], 'two coffees', True)
    team.does('ann', 'key', 'track', ORDERS)
    os.rename(ORDERS, 'orders.saved')
    enclave('without its descriptor it fails', v1, 'NAME_UNKNOWN', False)
    enclave('and cannot create a second key with that name', [*v1, 'create'], 'its descriptor is missing', False)
    os.rename('orders.saved', ORDERS)
    enclave('its next build is refused', v2, 'DENIED', False)
    prepare(team)
    done = subprocess.run(tests, capture_output=True, text=True, timeout=HANG_S)
    ok("the binding's tests pass", done.returncode == 0, said(done))
    enclave('the next build works after the quorum has promoted it', v2, 'two coffees', True)
    if LANGUAGE == 'go':
        https(team)


play(test, end)
