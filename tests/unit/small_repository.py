"""A repository that has only the scripts of ./check and what a test adds, for the tests of those scripts."""
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
ENV = {'PATH': os.environ['PATH']}
RUNNER = ('check', '.ci/run', 'ci/check-gcc', 'ci/setup.sh', 'ci/lint', 'ci/*.py', 'ci/rules/*.py',
          'packaging/compiler')
# Each suite and test notes that it ran, and then runs build/NAME.action. Git ignores that file, so an outcome can
# change while the sources stay the same.
STEP = '''#!/bin/bash
cd "$(dirname "$0")"
echo "$1" >> build/ran
if [ -e "build/$1.action" ]; then . "build/$1.action"; else echo ok; fi
'''
MAIN = 'int main(void) { return 0; }\n'
OPTIONS = ''.join(f"option('{name}', type: 'boolean')\n" for name in ('ct_check', 'full_size', 'tests', 'benchmarks'))
GUARANTEES = '## The evidence for each guarantee\n\n| Guarantee | Tests |\n|---|---|\n'
FILES = {**dict.fromkeys(['ci/costs.tsv', 'ci/packages.txt', 'ci/skips.txt', 'ci/subjects.tsv', 'ci/tiers.txt'], ''),
         '.gitignore': '/build\n', 'build/ran': '', 'docs/man/small.1': '', 'docs/review/SOUNDNESS.md': GUARANTEES,
         'main.c': MAIN, 'meson_options.txt': OPTIONS, 'step': STEP}
results = []


def write(files):
    """A text that begins with #! becomes executable."""
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)
        Path(name).chmod(0o755 if text.startswith('#!') else 0o644)


def git(*words):
    return subprocess.run(['git', '-c', 'user.name=test', '-c', 'user.email=test@example.org', *words], env=ENV,
                          check=True, capture_output=True, text=True).stdout.strip()


def commit(files):
    """Commits these files and all other changes."""
    write(files)
    git('add', '--all')
    git('commit', '--allow-empty', '--message=change')


def use_suites(*rows):
    """A row is a name, a tier, and optionally how its pass is recorded."""
    Path('ci/suites.tsv').write_text(''.join(
        '\t'.join([name, tier, '9', 'none', f'./step {name}', *more]) + '\n' for name, tier, *more in rows))


def ok(what, condition, detail):
    assert isinstance(what, str) and what, 'the name comes first'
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


def play(files, *parts):
    """Runs the parts in a new folder with these files, whose path has more than 120 bytes."""
    for number in signal.SIGINT, signal.SIGHUP:  # The caller may have ignored them.
        signal.signal(number, signal.SIG_DFL)
    with tempfile.TemporaryDirectory() as work:
        os.mkdir(clone := Path(work, 'c' * 120))
        os.chdir(clone)
        for file in (file for pattern in RUNNER for file in SOURCE.glob(pattern)):
            file.relative_to(SOURCE).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, file.relative_to(SOURCE))
        write({**FILES, **files})
        for part in parts:
            part()
    print(f'1..{len(results)}')
    sys.exit(not all(results))
