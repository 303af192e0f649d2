#!/usr/bin/python3
"""Which files .ci/run gives to clang-tidy, in a small repository. TAP."""
import os
from pathlib import Path

from small_repository import ENV, commit, expect, git, ok, play, write

# Takes the place of clang-tidy: it notes its sources, and reports those that contain "fault".
LINTER = '''#!/bin/bash
status=0
for word; do
    [[ $word == *.c ]] || continue
    echo "$word" >> build/ran
    ! grep fault "$word" || status=1
done
exit $status
'''
SOURCES = {'lib/inner.h': '', 'lib/rows.def': '', 'lib/outer.h': '#include "inner.h"\n#include "lib/rows.def"\n',
           'lib/a.c': '#include "inner.h"\n', 'app/b.c': '#include <lib/outer.h>\n', 'app/c.c': '', 'app/old.c': '',
           'app/meson.build': '', 'build/gcc/compile_commands.json': '[]', 'build/tools/clang-tidy-19': LINTER}
ALL = ['app/b.c', 'app/c.c', 'lib/a.c', 'main.c']
RECORD, UNLINTED = Path('ci/rules/tidied.txt'), Path('ci/rules/unlinted.txt')


def lints(what, sources, status=0, says='', command='ci/rules/linters.py --quick'):
    expect(what, sources, status, says, command,
           {'PATH': f'{os.getcwd()}/build/tools:{ENV["PATH"]}', 'PYTHONDONTWRITEBYTECODE': '1'})


def recording():
    git('init')
    commit({RECORD: 'f' * 40 + '\n',
            UNLINTED: ''.join(f'{name}\n' for name in ['app/old.c', *Path().glob('ci/**/*.py')])})
    lints('if the recorded commit is unknown, all files are checked', ALL, says='lacks the commit.*--record')
    write({'app/c.c': 'fault'})
    lints('uncommitted changes cannot be recorded', [], 1, 'commit your changes', 'ci/lint --record')
    commit({})
    lints('a commit with a finding fails', ALL, 1, 'fault', 'ci/lint --record')
    ok('and is not recorded', RECORD.read_text() == 'f' * 40 + '\n', RECORD.read_text())
    commit({'app/c.c': ''})
    lints('a commit that passes is recorded', ALL, command='ci/lint --record')
    commit({})
    lints('no file is then checked again', [], says='checks 0 of')
    lints('except by the release tier', ALL, command='ci/rules/linters.py --deep')


def changes():
    base = git('rev-parse', 'HEAD')
    for what, files, sources in [
            ('a changed source is checked', {'app/c.c': '\n'}, ['app/c.c']),
            ('so is a new one', {'app/d.c': ''}, ['app/d.c']),
            ('a header brings all that include it, also through others', {'lib/inner.h': '\n'}, ['lib/a.c', 'app/b.c']),
            ('so does a table', {'lib/rows.def': '\n'}, ['app/b.c']),
            ("a new macro brings its folder", {'app/meson.build': "args = '-DNEW'\n"}, ['app/b.c', 'app/c.c']),
            ('another edit of the build brings nothing', {'app/meson.build': "files('c.c')\n"}, []),
            ('a file that leaves unlinted.txt is checked', {UNLINTED: UNLINTED.read_text().replace('app/old.c\n', '')},
             ['app/old.c']),
            ('a new configuration brings all files', {'app/.clang-tidy': ''}, ALL)]:
        commit(files)
        commit({})
        lints(what, sources)
        git('reset', '--hard', base)
    os.remove('lib/inner.h')
    write({'app/d.c': ''})
    lints('a deleted header and an untracked source count', ['lib/a.c', 'app/b.c', 'app/d.c'])


play(SOURCES, recording, changes)
