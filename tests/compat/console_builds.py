#!/usr/bin/python3
"""What commit 7efe9d24 stored after a shared console had retired an application's last build. TAP.

    console_builds.py            opens 0.4.0/console-builds.tar.gz
    console_builds.py --write    wrote it, with the programs of that commit; never write it again

It has a hold that a passkey signed, an annex with an empty `applications`, a proposal that the console has discarded,
and a waiting request for a given secret.
"""
import json
import os
import subprocess
import sys
import time
from pathlib import Path

from harness.console_user import Administrator, must
from harness.consoles import PLEIAD, Console, ok, play
from harness.passkeys import Passkey
from released import Commands, Folder

ARCHIVE = Path(__file__).resolve().parent / '0.4.0' / 'console-builds.tar.gz'
QUORUM = '--sign-with', 'ben.pem'
LIST = '--app', 'billing'


def found_team():
    must('identity', 'new', '--no-passphrase', '--out', 'ben.pem')
    must('team', 'init', 'ann', '--no-passphrase', '--admin', 'ben=ben.pem.pub')
    must('dev', 'up', '--vaults', '4', *QUORUM)
    must('team', 'invite', '--out', 'invitation.json')
    must('join', 'invitation.json', '--dir', 'server', '--no-passphrase')
    must('team', 'add', 'server=server/identity.pem.pub', '--group', 'auditors', *QUORUM)
    Path('anchor.json').write_text(Path('home/anchor.json').read_text())
    os.mkdir('app', 0o700)
    subprocess.run(['cp', '-RL', 'home/authority', 'app'], check=True)


def write():
    found_team()
    a = Administrator('--dir', 'server')
    passkey = Passkey(a, 'ann')
    must('team', 'add', 'ann', '--passkey', 'ann.json', *QUORUM)
    for name in 'retired', 'discarded':
        Path(name).write_text(must('sim', 'measure', '--as', name, '--', PLEIAD))
    must('profile', 'promote', *LIST, '--name', 'retired', 'retired', *QUORUM)
    must('profile', 'stage', *LIST, '--name', 'discarded', 'discarded')
    Commands('.', PLEIAD).run('key', 'split', '--application', 'billing', '--name', 'token', stdin=b'a given secret')
    staged, listed = ({key: build[key] for key in ('application', 'name', 'sha256')}
                      for build in a.api('builds')['builds'])
    assert a.api('builds/discard', staged) == {}
    draft, = a.api('builds/draft-retirement', listed)['drafts']
    answer = a.api('builds/retire', {**listed, 'statement': draft['statement'], **passkey.sign(draft['challenge'])})
    assert answer == {'note': ''}, answer
    a.console.stop()
    must('team', 'add', '--group', 'later', 'ben', *QUORUM)
    assert any(json.loads(file.read_text()).get('applications') == {} for file in Path('home').glob('annex.*.json'))
    must('dev', 'down')
    Path('manifest.json').write_text(json.dumps({'written': int(time.time())}))
    subprocess.run(['tar', '--sparse', '--sort=name', '--owner=0', '--group=0', '--numeric-owner', '--exclude=*.log',
                    '--exclude=tree.*', '--exclude=./run', '--exclude=./*/holds', '-czf', ARCHIVE, '.'], check=True)


def test():
    f = Folder(os.getcwd(), PLEIAD, str(ARCHIVE))
    os.environ.update(f.env)
    Console.address = f.address
    must('dev', 'up', *QUORUM)
    builds = [(build['name'], build['state'], build['by']) for build in f.json('profile', 'list', *LIST)]
    ok(builds == [('discarded', 'staged', 'ann'), ('retired', 'retired', 'ann')],
       "the vaults have the passkey's retirement, the proposal and an empty list", builds)
    a = Administrator('--dir', 'server')
    shown = [build['name'] for build in a.api('builds')['builds']]
    ok(shown == ['retired'], 'the console hides the proposal that it has discarded', shown)
    a.console.stop()

    f.write('present', f.app_profile())
    must('team', 'upgrade', *QUORUM)
    must('profile', 'promote', *LIST, '--name', 'present', 'present', *QUORUM)
    must('team', 'invite', '--out', 'new-invitation.json')
    must('join', 'new-invitation.json', '--dir', 'ben', '--identity', 'ben.pem')
    must('approve', f.json('approve', '--dir', 'ben')[0]['id'], '--yes', '--dir', 'ben')
    done = f.run(*f.app('key', 'recover', '--application', 'billing', '--name', 'token', '--anchor', 'anchor.json',
                        '--dir', 'app'))
    ok(done.stdout == b'a given secret', 'a colleague completes the request for the given secret', done.stderr)


play(write if sys.argv[1:] == ['--write'] else test)
