#!/usr/bin/env python3
"""Whom `pleiad dev up` gives a folder to, for each kind of folder and each option that concerns the choice."""
import os
import re
from pathlib import Path

from harness.constellation import PLEIAD, end, ok, play, pleiad, run, said, write

TEAM_OPTIONS = {'--team': [], '--no-maintainer': [], '--sealed': [], '--sign-with': ['colleague.pem']}
OPTIONS_OF_BOTH = {'--vaults', '--add', '--spare', '--drop', '--replace', '--successor', '--replicas', '--threshold',
                   '--tee', '--program', '--label', '--witnesses', '--issuers'}
SMALL = '--vaults', '1'
NOT_FOR_OWNERS = {option: "is a sole owner's folder; leave out " + option for option in TEAM_OPTIONS}
NOT_FOR_TEAMS = {'--sole-owner': "is a team's folder; leave out --sole-owner"}


def interrupt_founding(folder):
    os.mkdir(folder, 0o700)
    write(folder + '/founding', '')


# A folder's name, what prepares it, the options of its first start, whose it must be, and the options that it refuses.
FOLDERS = [
    ('new', None, [], 'reference', NOT_FOR_TEAMS),
    ('new-team', None, ['--team', *SMALL], 'reference', NOT_FOR_TEAMS),
    ('new-owner', None, ['--sole-owner', *SMALL], 'sole owner', NOT_FOR_OWNERS),
    ('interrupted', interrupt_founding, SMALL, 'reference', NOT_FOR_TEAMS),
    ('owner', lambda folder: pleiad('identity', 'new', '--dir', folder), SMALL, 'sole owner', NOT_FOR_OWNERS),
    ('own-team', lambda folder: pleiad('team', 'init', 'ann', '--no-passphrase', '--dir', folder), SMALL, 'team',
     {**NOT_FOR_TEAMS, '--team': 'has another team; leave out --team'}),
]


def up(folder, *options):
    return run(PLEIAD, 'dev', 'up', '--dir', folder, *options)


def options_of(verb):
    return set(re.findall(r'^ +(?:-\w, )?(--[\w-]+)', pleiad('dev', verb, '--help'), re.M))


def with_value(option):
    return option, *TEAM_OPTIONS.get(option, [])


def kind(folder):
    if os.path.exists(folder + '/team.json'):
        return 'reference' if os.path.exists(folder + '/reference') else 'team'
    return 'sole owner' if os.path.exists(folder + '/owner.pem') else 'nobody'


def contents(folder):
    return {path: path.read_bytes() for path in Path(folder).rglob('*') if path.is_file() and path.name != 'lock'}


def refuses(name, folder, options, words):
    """The further options would each write a file if the refusal came too late."""
    before = contents(folder)
    done = up(folder, *options, '--tee', 'sgx', '--replicas', '1', '--program', '1=' + PLEIAD)
    ok(name, done.returncode == 2 and words in done.stderr and contents(folder) == before, said(done))


def check_refusals(folder, refused, when):
    for option, words in refused.items():
        refuses(f'{folder}: {option} is refused {when}, and changes nothing', folder, with_value(option), words)


def check_folder(folder, prepare, first, whose, refused):
    if prepare:
        prepare(folder)
        check_refusals(folder, refused, 'before the first start')
    done = up(folder, *first)
    ok(f'{folder}: the first start gives a {whose}', done.returncode == 0 and kind(folder) == whose, said(done))
    ok(f'{folder}: only a new team is introduced', ('You are ann' in done.stdout) == (whose == 'reference'), said(done))
    pleiad('key', 'create', '--type', 'hmac_sha256', '--name', 'kept', '--dir', folder)
    mac = 'mac', '--json', '--key', 'kept', '--dir', folder
    first_mac = pleiad(*mac, input='a message')
    pleiad('dev', 'down', '--dir', folder)
    check_refusals(folder, refused, 'later')
    accepted = [with_value(option) for option in ('--sole-owner', *TEAM_OPTIONS) if option not in refused]
    for options in (), *accepted:
        done = up(folder, *options)
        ok(f'{folder}: it stays a {whose} with {options[0] if options else "no option"}',
           done.returncode == 0 and kind(folder) == whose, said(done))
    ok(f'{folder}: its key is kept', pleiad(*mac, input='a message') == first_mac)


def test():
    listed = options_of('up') - options_of('down')
    ok('every option is of one kind of folder, or of both', listed == {'--sole-owner', *TEAM_OPTIONS, *OPTIONS_OF_BOTH},
       listed)
    pleiad('identity', 'new', '--no-passphrase', '--out', 'colleague.pem')
    for option in TEAM_OPTIONS:
        refuses(f'{option} contradicts --sole-owner', 'unused', ['--sole-owner', *with_value(option)],
                option + ' is for a team')
    for row in FOLDERS:
        try:
            check_folder(*row)
        finally:
            run(PLEIAD, 'dev', 'down', '--dir', row[0])


play(test, end)
