#!/usr/bin/python3
"""interpreters.py BUILD: the simulator measures an interpreter with threads or generated code, but no child of it."""
import os
import sys

from harness.outside import load
from harness.reference import ANCHOR, Reference, end, ok, play, said, write

Toolchains = load('ci/rules/bindings.py').Toolchains
os.environ.update(Toolchains(sys.argv[1]).run_env)
APP = '''
import mmap, os, threading, time, pleiad
from concurrent.futures import ThreadPoolExecutor

def connect(_=None):
    return pleiad.Client('.pleiad/app', anchor='anchor.json', attested=True, simulated=True)

def churn():
    while True:
        with mmap.mmap(-1, 4096):
            time.sleep(0.001)

code = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE, mmap.PROT_WRITE | mmap.PROT_EXEC)
threading.Thread(target=churn, daemon=True).start()
with ThreadPoolExecutor(3) as pool:
    clients = list(pool.map(connect, range(3)))
if os.fork() == 0:
    try:
        connect()
    except pleiad.Error as e:
        print(e, flush=True)
    os._exit(0)
os.wait()
clients[0].create_secret('token', b'recovered', grant=open('app.json').read())
print(clients[1].recover_secret('token'))
'''


def test():
    team, app = Reference(), ('/usr/bin/python3', write('app.py', APP))

    def sim(verb, *words):
        return team.at('ann', 'sim', verb, '--as=app', '--tee=tdx', '--measured', ANCHOR, *words)
    wrapped = '--generated-code', '--', 'sh', '-c', '"$@"; exit', 'sh', *app
    for what, done, cause in (
        ('a program that never opens its TEE', sim('measure', '--run', '--', 'echo', 'text'), 'did not open'),
        ('a missing program', sim('measure', '--run', '--', './missing'), 'LAUNCH_PROGRAM'),
        ('generated code, in a trial', sim('measure', '--run', '--', *app), '--generated-code'),
        ('generated code, on a machine', sim('run', '--', *app), 'cannot measure this program'),
        ('a child, in a trial', sim('measure', '--run', *wrapped), 'children are not measured'),
        ('a child, on a machine', sim('run', *wrapped), 'children of the process'),
    ):
        ok('refused with its cause: ' + what, done.returncode and not done.stdout and cause in done.stderr, said(done))
    plain, generating = (sim('measure', *option, '--', 'true').stdout for option in ([], ['--generated-code']))
    ok('allowing generated code changes the measurement', plain and generating and plain != generating)

    write('app.profile', sim('measure', '--run', '--generated-code', '--', *app).stdout)
    team.does('ann', 'policy', 'new', 'secret', '--app=app.profile', '--out=app.json')
    team.does('ann', 'team', 'add', '--policy=app.json', 'app', *team.quorum())
    done = sim('run', '--generated-code', '--', *app)
    ok('threads open the TEE at once, and the program splits and recovers a secret',
       done.returncode == 0 and 'recovered' in done.stdout, said(done))
    ok('its forked child is refused', 'children of the process' in done.stdout, said(done))


play(test, end)
