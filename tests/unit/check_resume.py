#!/usr/bin/python3
"""`./check --long --resume`, in a repository that has only the runner and trivial suites. TAP."""
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
ENV = {'PATH': os.environ['PATH']}
BOTH = ['first', 'second']
# The second suite runs build/action, which git ignores, so that its outcome can change on the same tree.
SUITES = ('first\tcheck\t9\tnone\techo first >> build/ran; echo ok\n'
          'second\tlong\t9\tnone\techo second >> build/ran; . build/action\n')
results = []


def set_up():
    for folder in 'ci', 'build', 'tests/fuzz':
        os.makedirs(folder)
    for name in 'check', 'ci/check.py', 'ci/setup.sh':
        shutil.copy(SOURCE / name, name)
    for name, text in {'ci/suites.tsv': SUITES, 'ci/skips.txt': 'no tool\t! test -e build/tool\n',
                       'ci/packages.txt': '', '.gitignore': '/build\n', 'source': 'one'}.items():
        Path(name).write_text(text)


def expect(what, suites, status=0, says='', action='echo ok', args=('--long', '--resume'), **env):
    Path('build/ran').write_text('')
    Path('build/action').write_text(action)
    done = subprocess.run(['./check', *args], env={**ENV, **env}, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    ran = Path('build/ran').read_text().split()
    results.append(ran == suites and done.returncode == status and says in done.stdout)
    print(f'{"ok" if results[-1] else "not ok"} - {what}')
    if not results[-1]:
        print(f'# ran {ran}, status {done.returncode}: {done.stdout!r}')


def test():
    expect('outside a checkout, resuming is refused', [], 1, 'needs a git checkout')
    subprocess.run(['git', 'init', '-q'], env=ENV, check=True)
    expect('a run is interrupted', BOTH, 1, action='echo ok; kill $PPID; sleep 60', args=['--long'])
    expect('only the interrupted suite is repeated', ['second'], says='2 passed, 0 failed')
    subprocess.run(['git', 'add', 'source'], env=ENV, check=True)
    Path('tests/fuzz/campaigns.tsv').write_text('more')
    expect("git's index and the fuzzers' totals do not matter", [], says='2 passed, 0 failed')
    expect('without --resume, every suite runs', BOTH, 1, action='echo ok; exit 1', args=['--long'])
    expect('a failure ends an earlier pass', ['second'], action='echo "ok - it # SKIP no tool"')
    expect('an earlier skip is reported', [], says='Skipped: no tool')
    Path('build/tool').touch()
    expect('a suite is repeated once its skipped test can run', ['second'])
    Path('source').write_text('two')
    expect('an edit repeats all suites', BOTH, action='echo ok; touch untracked')
    os.remove('untracked')
    expect('a pass does not count if a file was added meanwhile', ['second'])
    expect('a pass at the small size does not count for the full size', BOTH, CHECK_FULL='1')


with tempfile.TemporaryDirectory() as work:
    os.chdir(work)
    set_up()
    test()
print(f'1..{len(results)}')
sys.exit(not all(results))
