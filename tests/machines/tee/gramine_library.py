#!/usr/bin/python3
"""Under gramine_host, an application notices what others do to its folder. The test starts this file again as that
application."""
import json
import os
import subprocess
import sys
import time

NOTICE_S = 1.5  # The library looks at a descriptor once a second.


def application(folder):
    import pleiad as sdk
    with sdk.Client(folder, as_owner=True, simulated=True, timeout=10) as client:
        key = client.open_key('release')
        for line in sys.stdin:
            try:
                if line == 'sign\n':
                    key.sign(b'text')
                else:
                    client.create_key('spare', 'ed25519').sign(b'text')
                    client.open_key('spare')
                print('done', flush=True)
            except sdk.Error as error:
                print(error.code, flush=True)


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '-n', '2')
    old, new = (vault['vault_id'] for vault in json.loads(pleiad('dev', 'status', '--json'))['vaults'])
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'release', '--vault', old)
    pleiad('profile', 'stage', '--all', '--vault', '--name', 'next', '.pleiad/vaults.profile')
    pleiad('profile', 'review', '--all', '--out', 'review.json', 'next')
    pleiad('profile', 'promote', '--all', '--reviewed', 'review.json', 'next')
    env = dict(os.environ, LD_LIBRARY_PATH=os.path.dirname(os.environ['LIBRARY']),
               PYTHONPATH=os.path.join(os.path.dirname(SELF), '../../../sdk/python'))
    hand_over = 'key', 'hand-over', '--key', 'release', '--from', old, '--to', new, '--yes'
    steps = [('signs', 'sign', None),
             ('follows a hand-over', 'sign', lambda: pleiad(*hand_over)),
             ('goes on when the old copy is destroyed', 'sign', lambda: pleiad(*hand_over, '--destroy-source')),
             ('creates a key', 'create', None),
             ('uses the name again after the owner has moved the file away', 'create',
              lambda: os.rename('.pleiad/keys/spare.key', 'spare.key'))]
    with subprocess.Popen([os.environ['GRAMINE_HOST'], sys.executable, SELF, '.pleiad'], env=env, text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as app:
        for name, action, change in steps:
            if change:
                change()
                time.sleep(NOTICE_S)
            print(action, file=app.stdin, flush=True)
            answer = app.stdout.readline().strip()
            ok('the application ' + name, answer == 'done', answer)


SELF = os.path.abspath(__file__)
if sys.argv[1:]:
    application(*sys.argv[1:])
else:
    from harness.constellation import ok, play, pleiad
    from harness.reference import end
    play(test, end)
