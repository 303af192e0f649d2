#!/usr/bin/python3
"""./check and .ci/run, in a repository that has only the runner, trivial suites and a small meson project. TAP."""
import os
import re
import shutil
import subprocess
from pathlib import Path

from small_repository import ENV, MAIN, STEP, expect, ok, play, use_suites, write

PROJECT = '''project('small', 'c')
executable('main', 'main.c', install: true)
if get_option('tests')
  executable('probe', 'tests/probe.c')
endif
subdir('tools')
program = custom_target(output: 'program', command: ['touch', '@OUTPUT@'])
step = find_program('step')
test('one', step, args: 'one', protocol: 'tap', is_parallel: false, suite: 'plain', depends: program)
test('two', step, args: 'two', protocol: 'tap', is_parallel: false, timeout: 10)
test('guide', step, args: 'guide', protocol: 'tap', is_parallel: false, suite: ['manual', 'plain'])
'''
SKIPS = 'no tool\t! test -e build/tool\nno vectors\t! test -d "$PL_SHARED"\n'
TESTS = ['one', 'two', 'guide']


def interruption(signal='TERM'):
    """An action that stops ./check, which is the ancestor that this process started."""
    return '''echo ok
    pid=$$
    while [ "$pid" != %d ]; do top=$pid pid=$(sed -n 's/^PPid:\\s*//p' "/proc/$pid/status"); done
    kill -%s "$top"; sleep 60''' % (os.getpid(), signal)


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
    expect('CHECK_FULL=1 runs the same suites', ['first', 'second', 'third'],
           command='./check --release', env={'CHECK_FULL': '1'})


def subjects():
    def release(what, steps, **more):
        shutil.rmtree('build/passed')
        expect(what, ['first', *steps], command='./check --release', **more)

    use_suites(('first', 'check'), ('machine', 'release'))
    Path('ci/subjects.tsv').write_text('RELEASE\treleased\nmachine\tdocs :!docs/*.txt\n')
    release('a suite runs if git lacks the last release', ['machine'])
    for command in 'add docs', '-c user.name=test -c user.email=test@example.org commit -qm release', 'tag released':
        subprocess.run(['git', *command.split()], env=ENV, check=True)
    release('it is left out while its subject is as in that release', [], says='Left out, .*: machine\n')
    expect('but runs when it is named', ['machine'], command='./check machine')
    release('CHECK_FULL=1 does not add it', [], env={'CHECK_FULL': '1'})
    Path('docs/new').touch()
    release('a new file changes its subject', ['machine'])
    os.remove('docs/new')
    Path('docs/page.1').write_text('edited')
    release('and so does an edit', ['machine'])
    Path('ci/subjects.tsv').write_text('RELEASE\treleased\nmachine\trenamed\n')
    release('a suite also runs if a path of its subject does not exist', ['machine'])


def whole_suites():
    every = ['first', 'second', 'reader']
    use_suites(('first', 'check'), ('reader', 'check', 'manual'), ('second', 'long'))
    expect('a run is interrupted', every, 1, second=interruption())
    expect('only the interrupted suite is repeated', ['second'], says='3 passed, 0 failed')
    subprocess.run(['git', 'add', 'source'], env=ENV, check=True)
    write({'tests/fuzz/campaigns.tsv': 'more'})
    expect("git's index and the fuzzers' totals do not matter", [], says='3 passed, 0 failed')
    expect('a suite fails by its status', ['second'], 1, command='./check second', second='echo ok; exit 1')
    expect('a failure ends an earlier pass', ['second'],
           second='echo "ok - it # SKIP no tool"; echo "ok - another # SKIP no tool"')
    expect('earlier skips are reported, in one line', [], says=r'\nSkipped 2: no tool\n.* in all')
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


def tiers_of_tests():
    Path('ci/suites.tsv').write_text('tests\tcheck\t9000\tnone\tci/meson.py tier long gcc\teach\n')
    for what, table, steps, says in [
            ('a tier has the tests that ci/tiers.txt gives it', 'long one guide\nrelease two', ['one', 'guide'], ''),
            ('a test that does not exist is refused', 'long one three', [], 'does not define: three'),
            ('so is a test in two tiers', 'long one\nrelease one', [], 'one is in two tiers'),
            ('and a tier that no release runs', 'full one', [], 'begins with "full"')]:
        Path('ci/tiers.txt').write_text(table)
        expect(what, steps, int(not steps), says, './check')
    Path('ci/tiers.txt').write_text('')


def one_build():
    """./demo builds with `ci/meson.py only`."""
    shutil.rmtree('build/gcc')
    expect('a story builds its own targets', [], command='ci/meson.py only tools/tool')
    built = os.stat('build/gcc/tools/tool').st_mtime_ns
    ok('build/bin has them, and nothing else is built',
       os.listdir('build/bin') == ['tool'] and not os.path.exists('build/gcc/main'), os.listdir('build/bin'))
    expect('a later story can need a target of the tests', [], command='ci/meson.py only probe')
    expect('the first story then configures and compiles nothing', [], 0, r'\A\Z', 'ci/meson.py only tools/tool')
    ok('its program has stayed', os.stat('build/gcc/tools/tool').st_mtime_ns == built, built)
    Path('ci/suites.tsv').write_text('product\tcheck\t9000\tnone\tci/meson.py product gcc\teach\n')
    Path('main.c').write_text('static int unused;\n' + MAIN)
    expect("a compiler's warning does not stop the demo", [], 0, 'unused', 'ci/meson.py only main')
    built = os.stat('build/gcc/main').st_mtime_ns
    expect('it fails ./check', [], 1, r'unused(.|\n)*the compiler has warned', './check')
    expect('also at the full size', [], 1, 'the compiler has warned', './check', {'CHECK_FULL': '1'})
    ok("both have used the demo's program", os.stat('build/gcc/main').st_mtime_ns == built, built)
    Path('main.c').write_text(MAIN)
    expect('./check passes once the warning is fixed', [], command='./check')
    expect('the demo then compiles nothing', [], 0, r'\A\Z', 'ci/meson.py only main')
    Path('tests/probe.c').write_text('static int unused;\n' + MAIN)
    expect('a warning in a test fails its build', [], 1, 'the compiler has warned', 'ci/meson.py build gcc')
    Path('tests/probe.c').write_text(MAIN)
    expect("once it is fixed, it does not fail the product's", [], command='./check')


def processor_time():
    """The daemon works until it has used one second, and holds a pipe open so that the suite waits for it."""
    use_suites(('first', 'check'))
    said = expect('a suite starts a detached daemon', ['first'], command='./check', first='''echo ok
        setsid -f python3 -c 'import time\nwhile time.process_time() < 1: pass' | cat''')
    used = re.search(r'(\d+) s CPU.*\n.* (\d+) s of CPU time', said)
    ok('its processor time is counted', used and int(used[1]) >= 1 and int(used[2]) >= 1, said)


def continuous_integration():
    every = ['first', 'rules', 'lint', 'other']
    use_suites(('first', 'check'), *((name, 'long') for name in every[1:]), ('later', 'release'))
    expect('.ci/run adds up two whole tiers', every, 0, r'\n4 passed, 0 failed, 0 skipped\n\Z', '.ci/run')
    expect('it goes on after a failure, and fails', every, 1, r'\n3 passed, 1 failed, 0 skipped\n\Z', '.ci/run',
           first='echo "not ok"')
    use_suites(('first', 'check'), ('vectors', 'check'), *((name, 'long') for name in every[1:]))
    expect('it hides the vectors at first, and then repeats only what needs them', [*every, 'vectors', 'vectors'], 0,
           r'1 skipped\n(.|\n)*\n5 passed, 0 failed, 0 skipped\n\Z', '.ci/run', {'PL_SHARED': os.getcwd()},
           vectors='if [ -d "$PL_SHARED" ]; then echo ok; else echo "ok # SKIP no vectors"; fi')
    expect('a failure without the vectors counts', [*every, 'vectors', 'vectors'], 1,
           r'\n5 passed, 1 failed, 0 skipped\n\Z', '.ci/run', {'PL_SHARED': os.getcwd()},
           vectors='if [ -d "$PL_SHARED" ]; then echo ok; else echo "not ok"; fi')
    Path('ci/suites.tsv').write_text('first\tcheck\t9\tnone\t./step first\nbroken\tlong\n')
    expect('a part that cannot start is a failure', ['first'], 1, r'\n1 passed, 1 failed, 0 skipped\n\Z', '.ci/run')


def temporary_folders():
    def lane_of(what, status=0, action='echo ok', **more):
        expect(what, ['first'], status, command='./check', first=f'echo "$TMPDIR" > build/lane; {action}', **more)
        return Path(Path('build/lane').read_text().strip())

    use_suites(('first', 'check'))
    bind = 'import socket, sys; socket.socket(socket.AF_UNIX).bind(sys.argv[1])'
    lane = lane_of('a suite has room for sockets, however long the paths of the clone and of TMPDIR are',
                   action=f'python3 -c "{bind}" "$TMPDIR/{"s" * 80}" && rm "$TMPDIR"/s* && echo ok',
                   env={'TMPDIR': os.getcwd()})
    ok("the lanes' folder is removed afterwards", not lane.parent.exists(), lane)
    for name in 'TERM', 'INT', 'HUP':
        other = lane_of(f'SIG{name} interrupts a run', 130 if name == 'INT' else 1, interruption(name))
        ok('it had a folder of its own, and has removed it', other != lane and not other.parent.exists(), other)
    lane_of('a file that a suite leaves there fails it', 1, 'echo ok; touch "$TMPDIR/litter"', says='behind: litter')


play({'ci/skips.txt': SKIPS, 'source': 'one', 'docs/page.1': 'one', 'build/bin/pleiad': 'one', 'tests/probe.c': MAIN,
      'meson.build': PROJECT, 'tools/meson.build': "executable('tool', 'tool.c', install: true)",
      'tools/tool.c': MAIN},
     tiers, subjects, whole_suites, single_tests, tiers_of_tests, one_build, processor_time, continuous_integration,
     temporary_folders)
