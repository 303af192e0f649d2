#!/usr/bin/python3
"""story.py BUILD LANGUAGE [TEST...]: a binding on the reference deployment.

The example of its README creates a key in a simulated enclave, and its next build is refused. The binding's own tests
then act as the administrators, and one of them promotes that build. Another agrees, as a data owner, to the next build
of the example `notes`. The example `mailer` reads a secret that the team gives it. TEST selects among those of Python.
EXAMPLES_TREE may name another source tree to take the examples from.
"""
import json
import os
import shutil
import subprocess
import sys

from harness.outside import load
from harness.reference import ANCHOR, HANG_S, Reference, constellation, end, ok, play, read, run, said, write
from harness.waiting import approve, ask

HERE = os.path.dirname(os.path.abspath(__file__))
Toolchains = load('ci/rules/bindings.py').Toolchains
TOOLS, LANGUAGE = Toolchains(sys.argv[1], os.environ.get('EXAMPLES_TREE')), sys.argv[2]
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


def builds(name):
    """The arguments of `sim run` for two builds of an example."""
    program = TOOLS.example(LANGUAGE, name)
    if LANGUAGE != 'python':
        return [['--as', build, '--measured', ANCHOR, '--', *program] for build in (name, name + '-v2')]
    os.makedirs('next', exist_ok=True)
    scripts = program[1], write(f'next/{name}.py', read(program[1]) + 'print("version 2")\n')
    return [['--as', name, '--measured', ANCHOR, '--measured', s, '--', program[0], s] for s in scripts]


def approve_notes(team, build, template):
    write('notes.profile', team.does('ann', 'sim', 'measure', '--run', *build))
    team.does('ann', 'policy', 'new', 'encryption', '--data-owner', '--unlockable', '--app=notes.profile',
              '--out', template)
    team.does('ann', 'team', 'add', '--policy', template, 'notes', *team.quorum())


def give_token(team, build):
    """Lists the first build of the example `mailer`, and gives that application its token."""
    write('mailer-v1.profile', team.does('ann', 'sim', 'measure', '--run', *build))
    for command in (('profile', 'promote', '--app=mailer', '--name=mailer-v1', 'mailer-v1.profile'),
                    ('key', 'split', '--application=mailer', '--name=api-token')):
        approve(team, 'ben', ask(team, 'ann', *command, input='a\0b'))


def test():
    (v1, v2), (notes1, notes2), tests = builds('billing'), builds('notes'), own_tests()
    mailer1, mailer2 = builds('mailer')
    os.environ.update(TOOLS.run_env)
    team = Reference()
    write('billing.profile', team.does('ann', 'sim', 'measure', '--run', *v1))
    write('v2.profile', team.does('ann', 'sim', 'measure', '--run', *v2))
    # This policy names the build itself, so that the bindings' tests can promote the next one for a single key.
    team.does('ann', 'policy', 'new', 'encryption', '--app=billing.profile', '--out=billing-encryption.json')

    def enclave(what, build, expected, works):
        done = team.at('ann', 'sim', 'run', *build)
        ok(what, done.returncode == (0 if works else 1) and expected in said(done), said(done))
    enclave('the application creates no key before its policy is approved', [*v1, 'create'], 'TEAM_CONSENT', False)
    team.does('ann', 'team', 'add', '--policy=billing-encryption.json', 'billing', *team.quorum())
    enclave('then it creates its key and uses it', [*v1, 'create'], 'two coffees', True)
    first = json.loads(read(ORDERS))
    shutil.rmtree(os.path.dirname(ORDERS))
    enclave('a machine without the descriptor creates the same name', [*v1, 'create'], 'two coffees', True)
    ok("and gets the key in the team's record", json.loads(read(ORDERS)) == first)
    enclave('its next build is refused', v2, 'DENIED', False)
    approve_notes(team, notes1, 'notes-v1.json')
    team.join('alice')
    team.does('alice', 'grant', 'issue', '--policy=notes-v1.json', '--name=note', '--out=alice.grant')
    enclave('an application keeps a note under a key that Alice owns', [*notes1, 'enrol'], 'dear diary', True)
    approve_notes(team, notes2, 'notes-v2.json')
    enclave("the quorum's approval does not let its next build read that", notes2, 'DENIED', False)
    give_token(team, mailer1)
    enclave('an application reads the secret that the team has given it', mailer1, 'has 3 bytes', True)
    enclave('which its next build cannot', mailer2, 'DENIED', False)
    write('mailer-v2.profile', team.does('ann', 'sim', 'measure', '--run', *mailer2))
    prepare(team)
    done = subprocess.run(tests, capture_output=True, text=True, timeout=HANG_S)
    ok("the binding's tests pass", done.returncode == 0, said(done))
    enclave('the next build works after the quorum has promoted it', v2, 'two coffees', True)
    enclave('the note opens for the build that Alice has agreed to', notes2, 'dear diary', True)
    if LANGUAGE == 'python':
        enclave('the build that the binding has listed reads the given secret', mailer2, 'has 3 bytes', True)
        enclave('and the one that it has retired does not', mailer1, 'DENIED', False)
    if LANGUAGE == 'go':
        https(team)


play(test, end)
