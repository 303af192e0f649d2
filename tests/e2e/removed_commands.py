#!/usr/bin/python3
"""Each row of tools/cli/removed.def is refused with a successor that exists, and nothing else names it. TAP."""
import os
import re
import subprocess
import sys
from pathlib import Path

from scene import ok, play, work

SOURCE, PLEIAD = Path(__file__).resolve().parents[2], os.environ['PLEIAD']
sys.path.insert(0, str(SOURCE / 'tests/unit'))
from man_docs import read_commands  # noqa: E402

COMMANDS_MAX = 155
TABLE = SOURCE / 'tools/cli/removed.def'
FOLDERS = 'bench ci client core daemons debian demos docs examples include integrations packaging platform sdk tools'
# The upgrade page tells the users of earlier releases what has changed.
EXEMPT = {TABLE, SOURCE / 'docs/UPGRADING.md'}


def texts():
    paths = [SOURCE / 'README.md', *(path for folder in FOLDERS.split() for path in (SOURCE / folder).rglob('*'))]
    return {path: path.read_text(errors='replace') for path in paths if path.is_file() and path not in EXEMPT}


def mention(noun, words):
    """Matches the command in a sentence, a manual page, a C string of several lines or a list of arguments."""
    gap = r"""(?:[\s"',]|\bCm\b)+"""
    verb, _, option = words.partition(' ')
    command = rf"""(?:pleiad{gap}|[`'"]){noun}{gap}{verb}(?![\w-])""" if verb != 'id' else rf'pleiad{gap}{noun} id\b'
    return re.compile(command + (rf'[^`\n]*{option}' if option else ''))


def test():
    commands, files = read_commands(PLEIAD), texts()
    rows = re.findall(r'^REMOVED\("(.*?)", "(.*?)", "(.*?)"\)$', TABLE.read_text(), re.M)
    ok('every row is read', rows and len(rows) == TABLE.read_text().count('\nREMOVED('))
    ok(f'there are {len(commands)} commands, and at most {COMMANDS_MAX}', len(commands) <= COMMANDS_MAX)
    for noun, words, successor in rows:
        old = f'pleiad {noun} {words}'
        done = subprocess.run([PLEIAD, noun, *words.split()], capture_output=True, text=True, cwd=work,
                              stdin=subprocess.DEVNULL)
        ok(f'{old} names its successor', done.returncode == 2 and f'use `pleiad {successor}`' in done.stderr, done)
        name = ' '.join(re.findall(r'(?<!\S)[a-z][a-z-]*', successor))
        ok('which exists, with its options',
           name in commands and set(re.findall(r' -(-[a-z-]+)', successor)) <= commands[name].options.keys(), name)
        pattern = mention(noun, words)
        named = [str(path) for path, text in files.items() if words.split()[-1] in text and pattern.search(text)]
        ok('no program or page names it', pattern.search(old) and not named, named)


play(test, lambda: None)
