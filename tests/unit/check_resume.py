#!/usr/bin/python3
"""./check and .ci/run, in a repository that has only the runner, trivial suites and a small meson project. TAP."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
ENV = {'PATH': os.environ['PATH']}
RUNNER = ('check', '.ci/run', 'ci/check-gcc', 'ci/check.py', 'ci/counts.py', 'ci/meson.py', 'ci/meson_tests.py',
          'ci/passes.py', 'ci/setup.sh', 'ci/supervisor.py')
# Each suite and test notes that it ran, and then runs build/NAME.action. Git ignores that file, so an outcome can
# change while the sources stay the same.
STEP = '''#!/bin/bash
cd "$(dirname "$0")"
echo "$1" >> build/ran
if [ -e "build/$1.action" ]; then . "build/$1.action"; else echo ok; fi
'''
PROJECT = '''project('small')
program = custom_target(output: 'program', command: ['touch', '@OUTPUT@'])
step = find_program('step')
test('one', step, args: 'one', protocol: 'tap', is_parallel: false, depends: program)
test('two', step, args: 'two', protocol: 'tap', is_parallel: false, timeout: 10)
test('guide', step, args: 'guide', protocol: 'tap', is_parallel: false, suite: 'manual')
'''
OPTIONS = "option('ct_check', type: 'boolean')\n"
TESTS = ['one', 'two', 'guide']
results = []


def set_up():
    for folder in '.ci', 'ci', 'build/bin', 'docs', 'tests/fuzz':
        os.makedirs(folder)
    for name in RUNNER:
        shutil.copy(SOURCE / name, name)
    for name, text in {'ci/skips.txt': 'no tool\t! test -e build/tool\n', 'ci/packages.txt': '', 'step': STEP,
                       '.gitignore': '/build\n', 'source': 'one', 'docs/page.1': 'one', 'build/bin/pleiad': 'one',
                       'meson.build': PROJECT, 'meson_options.txt': OPTIONS}.items():
        Path(name).write_text(text)
    os.chmod('step', 0o755)


def use_suites(*rows):
    """A row is a name, a tier, and optionally how its pass is recorded."""
    Path('ci/suites.tsv').write_text(''.join(
        '\t'.join([name, tier, '9', 'none', f'./step {name}', *more]) + '\n' for name, tier, *more in rows))


def ok(what, condition, detail):
    results.append(bool(condition))
    print(f'{"ok" if condition else "not ok"} - {what}')
    if not condition:
        print(f'# {detail!r}')


def expect(what, steps, status=0, says='', command='./check --long', env=None, **actions):
    Path('build/ran').write_text('')
    for name, action in actions.items():
        Path(f'build/{name}.action').write_text(action)
    done = subprocess.run(command.split(), env={**ENV, **(env or {})}, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    for name in actions:
        os.remove(f'build/{name}.action')
    ran = Path('build/ran').read_text().split()
    ok(what, sorted(ran) == sorted(steps) and done.returncode == status and re.search(says, done.stdout),
       (ran, done.returncode, done.stdout))
    return done.stdout


def interruption():
    """An action that stops ./check, which is the ancestor that this process started."""
    return '''echo ok
    pid=$$
    while [ "$pid" != %d ]; do top=$pid pid=$(sed -n 's/^PPid:\\s*//p' "/proc/$pid/status"); done
    kill "$top"; sleep 60''' % os.getpid()


def tiers():
    use_suites(('first', 'check'), ('second', 'long'), ('third', 'release'))
    expect('outside a checkout, every test runs', ['first', 'second'], says='not a git checkout')
    expect('and nothing is recorded', ['first', 'second'])
    subprocess.run(['git', 'init', '-q'], env=ENV, check=True)
    expect('./check runs the first tier', ['first'], command='./check')
    expect('and does not resume', ['first'], command='./check')
    expect('--long adds the second', ['second'], says='2 passed, 0 failed')
    expect('--release adds the third', ['third'], command='./check --release', says='3 passed, 0 failed')
    expect('a named suite runs again', ['third'], command='./check third')
    expect('except with --resume', [], command='./check --resume third')
    expect('--long accepts --resume', [], command='./check --long --resume')


def whole_suites():
    every = ['first', 'second', 'reader']
    use_suites(('first', 'check'), ('reader', 'check', 'manual'), ('second', 'long'))
    expect('a run is interrupted', every, 1, second=interruption())
    expect('only the interrupted suite is repeated', ['second'], says='3 passed, 0 failed')
    subprocess.run(['git', 'add', 'source'], env=ENV, check=True)
    Path('tests/fuzz/campaigns.tsv').write_text('more')
    expect("git's index and the fuzzers' totals do not matter", [], says='3 passed, 0 failed')
    expect('a suite fails by its status', ['second'], 1, command='./check second', second='echo ok; exit 1')
    expect('a failure ends an earlier pass', ['second'], second='echo "ok - it # SKIP no tool"')
    expect('an earlier skip is reported', [], says='Skipped: no tool')
    Path('build/tool').touch()
    expect('a suite is repeated once its skipped test can run', ['second'])
    Path('docs/page.1').write_text('two')
    expect('an edit of the manual repeats only its reader', ['reader'])
    Path('build/bin/pleiad').write_text('two')
    expect('a changed program repeats all suites', every)
    Path('source').write_text('two')
    expect('so does an edit of the sources', every, second='echo ok; touch untracked')
    os.remove('untracked')
    expect('a pass does not count if a file was added meanwhile', ['second'])
    expect('a pass at the small size does not count for the full size', every, env={'CHECK_FULL': '1'})


def single_tests():
    Path('ci/suites.tsv').write_text('tests\tlong\t9000\tnone\tci/meson.py test gcc\teach\n')
    expect('a suite is interrupted in its second test', ['one', 'two'], 1, two=interruption())
    expect('it resumes with that test', ['two', 'guide'], says=r'3 passed, 0 failed.*\n.*earlier: 1 of 3 tests')
    Path('docs/page.1').write_text('three')
    expect('an edit of the manual repeats only the test that reads it', ['guide'])
    Path('build/gcc/program').write_text('changed')
    expect('a changed program repeats the test that runs it', ['one'])
    Path('step').write_text(STEP + '# changed\n')
    expect('a changed test runs again', TESTS, 1, 'not ok - two: it', two='echo "not ok - it"')
    for what, says, action in [
            ('its status', 'status 3', 'echo ok; exit 3'),
            ('its plan', 'planned 2 results', 'echo 1..2; echo ok'),
            ('a skip that is not listed', 'not in ci/skips.txt', 'echo "ok # SKIP too lazy"'),
            ('its silence', 'not in ci/skips.txt', ':'),
            ('a file that it leaves', 'left files behind: litter', 'echo ok; touch "$TMPDIR/litter"'),
            ('a daemon that it leaves', 'left processes behind: sleep', 'echo ok; env -i setsid -f sleep 600'),
            ('a hang', 'stopped after', 'echo ok; sleep 600'),
            ('a sanitizer report', 'a sanitizer wrote', 'echo ok; echo leak > build/gcc/meson-logs/report.two.1')]:
        impatient = {'CHECK_SLOW': {'a hang': '0.05', 'a daemon that it leaves': '0.3'}.get(what, '2')}
        expect(f'a test fails by {what}, and is the only one to be repeated', ['two'], 1, says, env=impatient,
               two=action)
    expect('no failure was recorded as a pass', ['two'], says='3 passed, 0 failed', two='echo ok; touch untracked')
    os.remove('untracked')
    expect("a test's pass does not count if a file was added meanwhile", ['two'])


def processor_time():
    """The daemon works until it has used one second, and holds a pipe open so that the suite waits for it."""
    use_suites(('first', 'check'))
    said = expect('a suite starts a detached daemon', ['first'], command='./check', first='''echo ok
        setsid -f python3 -c 'import time\nwhile time.process_time() < 1: pass' | cat''')
    used = re.search(r'(\d+) s CPU.*\n.* (\d+) s of CPU time', said)
    ok('its processor time is counted', used and int(used[1]) >= 1 and int(used[2]) >= 1, said)


def continuous_integration():
    every = ['first', 'rules', 'lint', 'promises']
    use_suites(('first', 'check'), *((name, 'long') for name in [*every[1:], 'other']))
    expect('.ci/run ends with the total of its parts', every, 0, r'\n4 passed, 0 failed, 0 skipped\n\Z', '.ci/run')
    expect('it goes on after a failure, and fails', every, 1, r'\n3 passed, 1 failed, 0 skipped\n\Z', '.ci/run',
           first='echo "not ok"')
    use_suites(('first', 'check'), ('promises', 'long'))
    expect('a part that cannot start is a failure', ['first', 'promises'], 1, r'\n2 passed, 1 failed, 0 skipped\n\Z',
           '.ci/run')


with tempfile.TemporaryDirectory() as work:
    os.chdir(work)
    set_up()
    for part in tiers, whole_suites, single_tests, processor_time, continuous_integration:
        part()
print(f'1..{len(results)}')
sys.exit(not all(results))
