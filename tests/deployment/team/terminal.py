#!/usr/bin/python3
"""What a person sees on a terminal: the audit's sentences, and help and tables that fit."""
import re

from harness.reference import Reference, end, ok, play
from harness.waiting import Typed

LONG_PATH = 'secret/' + 'folder/' * 27 + 'name'


def screen(team, columns, *args):
    """The lines of standard output."""
    shell = 'sh', '-c', f'stty cols {columns}; NO_COLOR=1 "$@" 2> /dev/null', 'sh'
    typed = Typed(team, 'ann', *args, shell=shell)
    typed.ends()
    return typed.screen.splitlines()


def fits(lines, columns):
    return bool(lines) and max(map(len, lines)) <= columns


def letters(text):
    return re.sub(r'[\s\\]', '', text)


def audit(team):
    team.does('ann', 'sign', '--key', 'release', input='text')
    team.does('ann', 'key', 'freeze', '--key', 'release')
    for path in 'secret/db', LONG_PATH:
        team.does('agent1', 'kv', 'put', path, input='{"a": "b"}')
    for selection in ('--all',), ('--key', 'release'):
        lines = screen(team, 200, 'audit', 'read', *selection)
        told = [re.sub(r' \(.*', '', line[24:]) for line in lines if 'key release' in line and ' read the ' not in line]
        ok(f'{selection[0]} has one row for each event', told == [
            'ann created the key release', 'ann signed with the key release', 'ann froze the key release'], lines)
        ok('within 100 columns, and without doubts', fits(lines, 100) and '!' not in {line[0] for line in lines}, lines)
    lines = screen(team, 80, 'audit', 'read', '--all', '--verbose')
    ok('--verbose has the steps', any('ann took the step deal to generate the key' in line for line in lines), lines)
    ok('a long path is wrapped, and not cut', fits(lines, 80) and LONG_PATH in letters(''.join(lines)), lines)
    table = team.does('ann', 'audit', 'read', '--all')
    ok('a pipe gets the table, which a long path does not pad',
       table.startswith('WHEN ') and 'step deal' in table and not re.search('secret/db {50}', table), table)
    head, *rows = table.splitlines()
    at = head.index(' BY ')
    shifted = {row.split()[1] for row in rows if row[at - 1:at + 1] != '  '}
    ok('and only the rows of that path are shifted', shifted == {LONG_PATH}, shifted)


def tables(team):
    name = 'a-key-with-a-name-that-is-much-too-long-for-its-column'
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', name)
    for command in ('key', 'list'), ('key', 'describe'), ('key', 'describe', '--key', 'release'):
        lines = screen(team, 80, *command, '--verbose')
        cells = [word for line in team.does('ann', *command).splitlines()[1:] for word in line.split()]
        ok(f'{" ".join(command)} fits, with every cell',
           fits(lines, 80) and all(cell in letters(''.join(lines)) for cell in cells), lines)


def help_pages(team):
    nouns = re.findall(r'^  pleiad (\S+)', team.does('ann', '--help', '--all'), re.M)
    commands = [[], ['--all']] + [[noun] for noun in nouns]
    for noun in nouns:
        page = team.does('ann', noun, '--help')
        if not page.startswith('usage'):
            commands += [[noun, verb] for verb in re.findall(rf'^  pleiad {noun} (\S+)', page, re.M)]
    wrong = []
    for command in commands:
        args = ['--help', '--all'] if command == ['--all'] else [*command, '--help']
        lines = screen(team, 80, *args)
        if not fits(lines, 80) or letters(''.join(lines)) != letters(team.does('ann', *args)):
            wrong.append((command, max(lines, key=len)))
    ok('every page of help fits, and lacks nothing', len(commands) > 100 and not wrong, wrong)


def test():
    team = Reference()
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    audit(team)
    tables(team)
    help_pages(team)


play(test, end)
