#!/usr/bin/python3
"""./check --changed, and the rule that its table is complete, in a small repository. TAP."""
import os
import shutil
from pathlib import Path

from small_repository import commit, expect, git, play, write

PROJECT = '''project('small', 'c')
executable('main', 'main.c', install: true)
foreach name, script : {'red': 'red', 'red_late': 'red', 'blue': 'blue', 'green': 'green', 'guide': 'green'}
  test(name, find_program('tests' / script / name + '.sh'), args: name, protocol: 'tap',
    suite: name == 'guide' ? ['plain', 'manual'] : ['plain'])
endforeach
'''
SCRIPT = '#!/bin/sh\ncd "$(dirname "$0")/../.." && exec ./step "$1"\n'
SUITES = '''first	check	900	none	ci/meson.py tier check gcc	each
second	long	900	none	ci/meson.py tier long gcc	each
third	release	900	none	ci/meson.py tier release gcc	each
site	long	900	none	./step site	manual
machine	release	900	none	./step machine
'''
SUBJECTS = '''base	main.c meson* step packaging lib/.	*	-
red	lib/red tests/red	-	-
blue	lib/blue tests/blue	gre*	-
green	tests/green	-	-
manual	*.md docs	+manual	site
runner	check .ci .gitignore ci	-	site
RELEASE	none
machine	lib/blue/boot*
'''
RED = ['red', 'red_late']
ALL = [*RED, 'blue', 'green', 'guide']


def changed(what, steps, files, words='', **more):
    """Makes the edits, runs without recorded passes, and returns to HEAD."""
    shutil.rmtree('build/passed', ignore_errors=True)
    write(files)
    expect(what, steps, command=f'./check --changed {words}', **more)
    git('reset', '--hard')
    git('clean', '-fd')


def changes():
    expect('outside a checkout, it refuses', [], 1, 'needs a git checkout', './check --changed')
    git('init', '--initial-branch=main')
    commit({})
    changed('without a change, nothing runs', [], {}, says='no upstream: 0\nNo test depends')
    changed("an edit runs its subject's tests of every tier", RED, {'lib/red/a': 'edit'}, says='subject red: lib/red/a')
    changed('a failure fails the run', RED, {'lib/red/a': 'edit'}, status=1, red_late='echo not ok')
    changed('--list runs nothing', [], {'lib/red/a': 'edit'}, '--list', says='2 meson tests.* first third\n')
    changed("an untracked file counts, and a subject's further tests run", ['blue', 'green'], {'lib/blue/new': ''})
    changed('a row of two columns adds its suite', ['blue', 'green', 'machine'], {'lib/blue/boot.c': ''})
    changed('what everything depends on runs all tests', ALL, {'lib/common': 'edit'})
    changed('so does a folder without a subject', ALL, {'lib/new/a': ''}, says='lib/new/a .which has no subject')
    changed('an edit of the manual runs only its readers', ['guide', 'site'], {'README.md': ''})
    os.remove('lib/red/a')
    changed('a deleted file counts', RED, {})
    git('mv', 'lib/red/a', 'lib/blue/moved')
    changed('a renamed file counts under both names', [*RED, 'blue', 'green'], {})
    write({'lib/red/a': 'staged'})
    git('add', 'lib/red/a')
    changed('a change that is only in the index counts', RED, {'lib/red/a': 'red'})
    for words in '--long', 'HEAD site', '--turn 1':
        changed(f'it refuses {words}', [], {}, words, status=2, says='takes no suite, tier or turn')


def bases():
    git('checkout', '-b', 'upstream')
    commit({'lib/blue/a': 'theirs'})
    git('checkout', 'main')
    commit({'lib/red/a': 'ours'})
    commit({})
    changed('without an upstream, commits do not count', [], {})
    changed('they do after a revision', RED, {}, 'HEAD~2')
    changed('an unknown revision is refused', [], {}, 'nowhere', status=1, says='nowhere is no revision')
    git('branch', '--set-upstream-to=upstream')
    changed("with an upstream, the branch's own commits count", RED, {}, says='merge base with upstream')
    git('branch', '--unset-upstream')


def references():
    commit({'tests/red/red.sh': SCRIPT + '. ./helper.py\n', 'tests/red/helper.py': 'from harness import shared\n',
            'tests/harness/shared.py': "load(ROOT / 'tests' / 'green' / 'data')  # not tests/blue/blue.sh\n",
            'tests/green/data': '', 'tests/blue/probe.c': '#include "../red/red.h"\n', 'tests/red/red.h': ''})
    changed('a test runs if its scripts reach a changed file', ['green', 'guide', 'red'], {'tests/green/data': 'edit'},
            says='tests that read tests/green/data: red\n')
    changed('a comment reaches nothing', ['blue', 'green'], {'tests/blue/blue.sh': SCRIPT + '\n'})
    changed('a header selects the subject of a test that includes it', [*RED, 'blue', 'green'],
            {'tests/red/red.h': '\n'}, says='through tests/blue/probe.c')


def passes():
    def again(what, steps, files, command='./check --changed', **more):
        write(files)
        expect(what, steps, command=command, **more)

    again('two subjects run', [*RED, 'blue', 'green'], {'lib/red/a': 'one', 'lib/blue/a': 'one'})
    again('they do not run again', [], {}, says='4 passed, 0 failed')
    again('a tier counts their passes', ['guide', 'site'], {}, './check --long')
    again("an edit in one subject repeats only that subject's tests", ['blue', 'green'], {'lib/blue/a': 'two'})
    again('a tier does not accept the passes that this has kept', ['red', 'guide', 'site'], {}, './check --long')
    again('an edit of a file that a script reaches repeats its test', ['green', 'guide', 'red'],
          {'tests/green/data': 'one'})
    again('and so does the next', ['green', 'guide', 'red'], {'tests/green/data': 'two'})
    again('a file without a subject repeats all', ALL, {'lib/new/a': 'one'})
    again('also when it is edited again', ALL, {'lib/new/a': 'two'})
    commit({})
    again('the manual is edited while a test runs', ['green', 'guide'], {'tests/green/new': ''},
          green='echo ok; touch README.md')
    os.remove('README.md')
    again('that pass does not count', ['green', 'guide'], {})
    git('reset', '--hard', 'HEAD~')
    git('clean', '-fd')


def rule():
    table = SUBJECTS + '\t'.join(['harness', 'tests/harness', '*', '-\n'])
    commit({'ci/subjects.tsv': table})
    expect('the rule accepts a complete table', [], command='ci/rules/tables.py')
    for what, files, says in [
            ('a new folder', {'lib/new/a': ''}, 'lib/new/a: add it'),
            ('a file that only a row of two columns has',
             {'ci/subjects.tsv': table + 'site\tlib/new\n', 'lib/new/a': ''}, 'lib/new/a: add it'),
            ('a test without a subject', {'ci/subjects.tsv': table.replace(' tests/red', '')}, '# red_late: add it'),
            ('a stale path', {'ci/subjects.tsv': table.replace('lib/red', 'lib/red gone')}, 'gone matches no file'),
            ('a stale test', {'ci/subjects.tsv': table.replace('gre*', 'grey*')}, r'grey\* matches no test'),
            ('a stale suite', {'ci/subjects.tsv': table + 'gone\tlib/red\n'}, 'there is no suite gone'),
            ('a path that git would misread', {'ci/subjects.tsv': table + 'site\tlib/.\n'}, 'git does not understand'),
            ('a subject that runs nothing', {'ci/subjects.tsv': table + 'idle\tlib/red\t-\t-\n'}, 'it runs nothing'),
            ('a row of three columns', {'ci/subjects.tsv': table + 'odd\tlib/red\t-\n'}, 'two or four columns'),
            ('a cost for a test of the first tier', {'ci/costs.tsv': 'red\t9\n'}, 'red: remove it'),
            ('"always" for a test of the release tier',
             {'ci/tiers.txt': Path('ci/tiers.txt').read_text() + 'always red_late\n'}, 'red_late: remove it')]:
        write(files)
        expect(f'it refuses {what}', [], 1, says, 'ci/rules/tables.py')
        git('reset', '--hard')
        git('clean', '-fd')


SCRIPTS = 'red/red', 'red/red_late', 'blue/blue', 'green/green', 'green/guide'
play({'meson.build': PROJECT, 'ci/suites.tsv': SUITES, 'ci/subjects.tsv': SUBJECTS, 'docs/page.md': '',
      'ci/tiers.txt': 'long blue\nrelease red_late\n', 'lib/common': '', 'lib/red/a': 'red', 'lib/blue/a': 'blue',
      'lib/blue/boot': '', **{f'tests/{name}.sh': SCRIPT for name in SCRIPTS}},
     changes, bases, references, passes, rule)
